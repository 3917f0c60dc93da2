//! The result of a probe: what is declared, beside what was measured.

use quorate_engine::runs::probe::{Observation, Probed};
use quorate_engine::support::wording::counted;
use serde_json::{Value as Json, json};

use super::Document;
use super::layout::{items, wrap};

/// The rows of the table, each with its label, the declared value and the measured one.
fn rows(probed: &Probed) -> Vec<[String; 3]> {
    let count = |count: Option<usize>| count.map_or("-".to_owned(), |count| count.to_string());
    let sizes = probed.sizes().map(|(operation, size)| {
        [format!("replicas that a {operation} needs"), count(size.declared), count(size.measured())]
    });
    let properties = probed.properties.iter().filter_map(|property| {
        let measured = match property.observation {
            Observation::Held => "yes",
            Observation::Violated(_) => "no",
            _ => return None,
        };
        let declared = if property.is_declared { "yes" } else { "-" };
        Some([property.experiment.property(), declared, measured].map(str::to_owned))
    });
    sizes.into_iter().chain(properties).collect()
}

pub fn probe_text(probed: &Probed) -> String {
    let nodes = counted(
        probed.nodes as u64,
        if probed.is_simulated { "simulated node" } else { "real node" },
    );
    let mut body = format!("\n{}\n", wrap(&format!("{}, on {nodes}", probed.workload), 0, 2));
    let head = ["", "declared", "measured"].map(str::to_owned);
    for [label, declared, measured] in [head].into_iter().chain(rows(probed)) {
        body += &format!("{label:36}{declared:>9}{measured:>10}\n");
    }
    body.push('\n');
    if let Some(table) = probed.quorums_table() {
        body += &format!(
            "If the store has no leader, this table can replace `promise` in its file:\n\n{table}\n"
        );
    }
    items(&mut body, "found", &probed.counterexamples());
    items(&mut body, "allowed", &probed.allowed());
    Document::new(&probed.headline(), &probed.caveats()).with_body(&body).text()
}

pub fn probe_json(probed: &Probed) -> Json {
    let mut json = json!(probed);
    for (field, size) in [("reads", &probed.reads), ("writes", &probed.writes)] {
        json[field]["measured"] = json!(size.measured());
    }
    json["headline"] = json!(probed.headline());
    json["not_tested"] = json!(probed.caveats().not_tested);
    json
}
