//! The result of a probe: what is declared, beside what was measured.

use maud::{Markup, html};
use quorate_harness::support::wording::counted;
use quorate_knowledge::workloads::Caveats;
use quorate_runs::judge::Headline;
use quorate_runs::probe::{Observation, Probed};
use serde_json::{Value as Json, json};

use super::ci::suite;
use super::layout::{items, wrap};
use super::nights::{document, tone};
use super::{Document, Rank, Required, Screen, command_entry};

const TABLE_ABOUT: &str = "The file declares no quorums, so the rows follow from its `promise`, which is linearizable by default. If the store has no leader, put this table in its place:";

/// The probes of one command, one for each setting.
pub struct ProbeReport<'p> {
    pub headline: Headline,
    probes: &'p [Probed],
    planned: usize,
}

impl<'p> ProbeReport<'p> {
    pub fn new(probes: &'p [Probed], planned: usize) -> Self {
        Self { headline: Probed::overall(probes, planned), probes, planned }
    }

    /// What no setting was tested for is only said once, at the end.
    fn details(&self) -> Screen {
        let mut all: Vec<Caveats> = self.probes.iter().map(Probed::caveats).collect();
        let mut shared = all.first().map(|first| first.not_tested.clone()).unwrap_or_default();
        shared.retain(|line| all.iter().all(|caveats| caveats.not_tested.contains(line)));
        let mut screen = Screen::default();
        for (probed, caveats) in self.probes.iter().zip(&mut all) {
            caveats.not_tested.retain(|line| !shared.contains(line));
            let headline = probed.headline();
            let own =
                if self.planned > 1 { wrap(&headline.to_string(), 0, 2) } else { String::new() };
            let body = body(probed, &own);
            let caveats =
                Document::new(&headline, caveats).with_body(&body.whole()).caveats_screen();
            screen.append(body);
            screen.append(caveats);
        }
        if self.planned > 1 {
            *screen.part() += "\nFor all settings:\n";
        }
        screen.caveats("not tested", &shared, Rank::Important);
        for (place, probed) in self.probes.iter().enumerate() {
            command_entry(screen.part(), if place == 0 { "stored" } else { "" }, &probed.stored);
        }
        screen
    }

    pub fn screen(&self, required: Option<&Required>) -> Screen {
        let mut screen = Screen::from(wrap(&self.headline.to_string(), 0, 2));
        if let Some(required) = required {
            *screen.part() += &format!("\n{}", required.after_test(self.headline.as_expected));
        }
        screen.append(self.details());
        screen
    }

    pub fn markdown(&self) -> String {
        Document::new(&self.headline, Caveats::NONE).with_body(&self.details().whole()).markdown()
    }

    pub fn json(&self) -> Json {
        json!({ "headline": self.headline, "probes": self.probes.iter().map(json_of).collect::<Vec<_>>() })
    }

    /// A test for each setting, and one for all that were not reached.
    pub fn junit(&self) -> String {
        let case = |name: &str, headline: &Headline, caveats: &Caveats, body: &str| {
            Document::new(headline, caveats).with_body(body).test_case(
                ("probe", name),
                0.0,
                &headline.to_string(),
            )
        };
        let probed = self.probes.iter().map(|probed| {
            case(&probed.workload, &probed.headline(), &probed.caveats(), &body(probed, "").whole())
        });
        let missing = (self.probes.len() < self.planned)
            .then(|| case("all settings", &self.headline, Caveats::NONE, ""));
        suite("probe", &probed.chain(missing).collect::<Vec<_>>())
    }

    pub fn page(&self) -> String {
        document(
            "probe",
            &html! {
                header class=(tone(&self.headline)) {
                    h1 { (self.headline) }
                    p.note { "A dash means that the settings guarantee nothing. “Yes” means that the experiment showed no violation, which is no proof." }
                }
                @for probed in self.probes { (section(probed, self.planned > 1)) }
            },
        )
    }
}

fn section(probed: &Probed, has_headline: bool) -> Markup {
    let headline = probed.headline();
    html! { section {
        h2 { (subject(probed)) }
        @if has_headline { p.outcome.(tone(&headline)) { (headline) } }
        table.narrow {
            thead { tr { td {} th.number { "declared" } th.number { "measured" } } }
            tbody { @for ([label, declared, measured], is_wrong) in rows(probed) {
                tr {
                    th scope="row" { (label) }
                    td.number { (declared) }
                    td.number { @if is_wrong { span.badge.bad { "✗ " (measured) } } @else { (measured) } }
                }
            } }
        }
        dl {
            @for (label, stories) in [("found", probed.counterexamples()), ("allowed", probed.allowed())] {
                @if !stories.is_empty() { dt { (label) } dd { @for story in stories { p { (story) } } } }
            }
            @if let Some(table) = probed.quorums_table() { dt { "quorums" } dd { (TABLE_ABOUT) pre { (table) } } }
            (Document::new(&headline, &probed.caveats()).markup())
            dt { "stored" } dd { code { (probed.stored) } }
        }
    } }
}

/// The rows of the table, each with its label, the declared value and the measured one, and whether these contradict each other.
fn rows(probed: &Probed) -> Vec<([String; 3], bool)> {
    let count = |count: Option<usize>| count.map_or("-".to_owned(), |count| count.to_string());
    let sizes = probed.sizes().map(|(operation, size)| {
        (
            [
                format!("replicas that a {operation} needs"),
                count(size.declared),
                count(size.measured()),
            ],
            size.is_contradicted(),
        )
    });
    let properties = probed.properties.iter().filter_map(|property| {
        let measured = match property.observation {
            Observation::Held => "yes",
            Observation::Violated(_) => "no",
            _ => return None,
        };
        let declared = if property.is_declared { "yes" } else { "-" };
        Some((
            [property.experiment.property(), declared, measured].map(str::to_owned),
            property.is_declared && property.observation != Observation::Held,
        ))
    });
    sizes.into_iter().chain(properties).collect()
}

fn subject(probed: &Probed) -> String {
    let nodes = counted(
        probed.nodes as u64,
        if probed.is_simulated { "simulated node" } else { "real node" },
    );
    format!("{}, on {nodes}", probed.workload)
}

fn body(probed: &Probed, headline: &str) -> Screen {
    let mut body = format!("\n{}{headline}\n", wrap(&subject(probed), 0, 2));
    let head = ["", "declared", "measured"].map(str::to_owned);
    for [label, declared, measured] in
        [head].into_iter().chain(rows(probed).into_iter().map(|(cells, _)| cells))
    {
        body += &format!("{label:36}{declared:>9}{measured:>10}\n");
    }
    body.push('\n');
    if let Some(table) = probed.quorums_table() {
        body += &format!("{}\n{table}\n", wrap(TABLE_ABOUT, 0, 0));
    }
    let mut screen = Screen::from(body);
    // The table marks every flaw, so one proof is enough.
    let found = probed.counterexamples();
    items(screen.part(), "found", &found);
    items(screen.shorter(Rank::Important), "found", &found[..found.len().min(1)]);
    let allowed = probed.allowed();
    items(screen.part(), "allowed", &allowed);
    items(screen.shorter(Rank::Background), "allowed", &allowed[..allowed.len().min(1)]);
    screen.shorter(Rank::Helpful);
    screen
}

fn json_of(probed: &Probed) -> Json {
    let mut json = json!(probed);
    for (field, size) in [("reads", &probed.reads), ("writes", &probed.writes)] {
        json[field]["measured"] = json!(size.measured());
    }
    json["headline"] = json!(probed.headline());
    json["not_tested"] = json!(probed.caveats().not_tested);
    json["quorums"] = json!(probed.quorums_table());
    json
}
