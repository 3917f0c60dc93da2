//! The lines of the table. Outages that do the same to all settings share one.

use std::mem::discriminant;

use quorate_databases::topology::{Domain, Outage, Topology};
use quorate_harness::support::wording::{list, plural, some_of};

use super::outcome::Outcome;

#[derive(Debug, Clone)]
pub(super) struct Line {
    /// All of one kind.
    pub(super) outages: Vec<Outage>,
    /// The region that the clients have moved to.
    pub(super) seen_from: Option<String>,
    /// By setting; `None` if its cluster has no such outage.
    pub(super) outcomes: Vec<Option<Outcome>>,
    /// Whether it also stands for the single nodes of its racks.
    pub(super) includes_nodes: bool,
}

fn region_of(outage: &Outage) -> &str {
    match outage {
        Outage::Node { region } | Outage::Rack { region } | Outage::Region(region) => region,
        _ => "",
    }
}

impl Line {
    pub(super) fn is_of_kind(&self, other: &Self) -> bool {
        discriminant(&self.outages[0]) == discriminant(&other.outages[0])
    }

    fn all_are(&self, other: &Self, related: fn(&Outcome, &Outcome) -> bool) -> bool {
        self.outcomes.iter().zip(&other.outcomes).all(|pair| match pair {
            (Some(own), Some(others)) => related(own, others),
            (_, others) => others.is_none(),
        })
    }

    /// Such as "eu is lost, seen from us".
    pub(super) fn label(&self, topology: &Topology) -> String {
        self.event(topology)
            + &self.seen_from.as_ref().map_or_default(|region| format!(", seen from {region}"))
    }

    /// What is lost, as a clause.
    pub(super) fn event(&self, topology: &Topology) -> String {
        let regions: Vec<&str> = self.outages.iter().map(region_of).collect();
        let mut all = topology.zones(Domain::Region).names;
        all.retain(|name| !topology.lost_regions.contains(name));
        let is_any = all.iter().all(|name| regions.contains(&&**name));
        let within = if is_any { String::new() } else { format!(" in {}", list(&regions)) };
        match self.outages[0] {
            Outage::Nothing => as_it_is(topology),
            Outage::Node { .. } => format!("a node{within} is lost"),
            Outage::Leader => "the leader is lost".to_owned(),
            Outage::Nodes(count) => format!("{count} nodes are lost"),
            Outage::Rack { .. } if self.includes_nodes => format!("a node or rack{within} is lost"),
            Outage::Rack { .. } => format!("a rack{within} is lost"),
            Outage::Region(_) if is_any && all.len() > 1 => "a region is lost".to_owned(),
            Outage::Region(_) => format!("{} is lost", list(&regions)),
        }
    }
}

fn as_it_is(topology: &Topology) -> String {
    let nodes = topology
        .nodes
        .iter()
        .filter(|node| node.is_down && !topology.lost_regions.contains(&node.region));
    let down: Vec<&String> =
        topology.lost_regions.iter().chain(nodes.map(|node| &node.name)).collect();
    if down.is_empty() {
        "healthy".to_owned()
    } else {
        format!("{} {} down", some_of(&down), plural(down.len() as u64, "is", "are"))
    }
}

/// Takes a line for each outage, the smallest first.
pub(super) fn merged(mut lines: Vec<Line>, topology: &Topology) -> Vec<Line> {
    for place in (0..lines.len()).rev() {
        let Outage::Node { region } = lines[place].outages[0].clone() else { continue };
        let is_whole_region = topology.members(&region).len() == 1;
        let includes = |larger: &Line| match &larger.outages[0] {
            Outage::Rack { region: own } => {
                *own == region && larger.all_are(&lines[place], Outcome::is_like)
            }
            Outage::Region(own) => {
                *own == region && is_whole_region && larger.all_are(&lines[place], Outcome::covers)
            }
            _ => false,
        };
        if let Some(larger) = lines.iter().position(includes) {
            lines[larger].includes_nodes = true;
            lines.remove(place);
        }
    }
    let mut all: Vec<Line> = Vec::new();
    for line in lines {
        let is_same = |other: &&mut Line| {
            other.is_of_kind(&line)
                && other.seen_from == line.seen_from
                && other.all_are(&line, Outcome::is_like)
                && line.all_are(other, Outcome::is_like)
        };
        match all.iter_mut().find(is_same) {
            Some(other) => {
                other.includes_nodes &= line.includes_nodes;
                other.outages.extend(line.outages);
            }
            None => all.push(line),
        }
    }
    // The loss of the clients' own region comes last.
    all.sort_by_key(|line| line.seen_from.is_some());
    all
}
