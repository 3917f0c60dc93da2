//! What a page needs to stand alone in a design review: a picture of the cluster, the version and the command.

use std::fmt::Write as _;

use quorate_compare::outages::Links;
use quorate_databases::topology::{Node, Role, Topology};
use quorate_harness::support::wording::{counted, millis};
use quorate_run::answer::Content;

use super::diagram::boxes::grouped;

/// A larger rack is only counted, and so are the racks of a region that has more.
const LISTED: usize = 8;

/// A text as a label of Mermaid.
fn label(text: &str) -> String {
    let plain = |letter: char| {
        if letter.is_alphanumeric() || " .,-()".contains(letter) {
            letter.to_string()
        } else {
            format!("#{};", letter as u32)
        }
    };
    text.chars().map(plain).collect()
}

fn name_of(node: &Node) -> String {
    let roles = node.roles.iter().filter(|role| **role != Role::Voter).map(|role| role.name());
    match roles.chain(node.is_down.then_some("down")).collect::<Vec<_>>().join(", ") {
        notes if notes.is_empty() => label(&node.name),
        notes => label(&format!("{} ({notes})", node.name)),
    }
}

/// A box for each rack, within one for its region. Lines have the round trips between regions.
fn picture(topology: &Topology, links: Option<&Links>) -> String {
    let mut out = "flowchart LR\n".to_owned();
    let regions = grouped(topology, &topology.such(|_| true), |node| &node.region);
    for (place, (region, nodes)) in regions.iter().enumerate() {
        let title =
            if region.is_empty() { counted(nodes.len() as u64, "node") } else { label(region) };
        let _ = writeln!(out, "  subgraph r{place}[\"{title}\"]");
        let racks = grouped(topology, nodes, |node| &node.rack);
        for (rack, nodes) in racks.iter().filter(|_| racks.len() <= LISTED) {
            let mut lines = Vec::from_iter((!rack.is_empty()).then(|| label(rack)));
            if nodes.len() > LISTED {
                lines.push(counted(nodes.len() as u64, "node"));
            } else {
                lines.extend(nodes.iter().map(|node| name_of(&topology.nodes[*node])));
            }
            let _ = writeln!(out, "    b{}[\"{}\"]", nodes[0], lines.join("<br>"));
        }
        if racks.len() > LISTED {
            let _ = writeln!(
                out,
                "    b{}[\"{} nodes in {} racks\"]",
                nodes[0],
                nodes.len(),
                racks.len()
            );
        }
        out += "  end\n";
    }
    let has_data = |nodes: &[usize]| nodes.iter().any(|node| topology.nodes[*node].has_data());
    for (one, (_, here)) in regions
        .iter()
        .enumerate()
        .filter(|(_, (_, nodes))| regions.len() <= LISTED && has_data(nodes))
    {
        for (other, (_, there)) in
            regions.iter().enumerate().skip(one + 1).filter(|(_, (_, nodes))| has_data(nodes))
        {
            if let Some(time @ 1..) = links.map(|links| links.round_trip(here[0], there[0])) {
                let _ = writeln!(out, "  r{one} ---|\"{} ms\"| r{other}", millis(time as f64, 0));
            }
        }
    }
    out
}

/// `links` are those of the figures, if there are any.
pub fn review(topology: &Topology, links: Option<&Links>, command: &str) -> Content {
    Content::Review {
        picture: picture(topology, links),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        command: command.to_owned(),
    }
}
