//! How far the user's nodes are from each other.

use std::collections::BTreeMap;

use quorate_databases::topology::{Node, Topology};
use quorate_harness::latency::{Latency, LatencyMatrix};
use quorate_harness::protocol::NodeId;
use quorate_harness::support::time::Nanos;
use quorate_harness::support::wording::some_of;
use quorate_workload::{BETWEEN, Workload};

/// What the user has said about distances.
#[derive(Debug, Clone, Copy)]
pub enum RoundTrips<'m> {
    /// Nothing but the network of the workload.
    OfWorkload,
    /// One time: that between regions, or without them, that of all links.
    One(&'m LatencyMatrix),
    Table(&'m LatencyMatrix),
}

#[derive(Debug, Clone)]
pub struct Links {
    /// By node, where its clients are: its region, or else its name in a table of latencies. It may be empty.
    zones: Vec<String>,
    /// By node. Nodes of one place are equally far from all others.
    places: Vec<usize>,
    /// By the places of both ends. Other links have the usual latency.
    times: BTreeMap<[usize; 2], Latency>,
    usual: Latency,
    /// Whether the distance between regions is only a default.
    pub is_assumed: bool,
}

/// The name of each node in a table. Without regions, a table may also have zones among which the nodes take turns.
fn names_in(table: &LatencyMatrix, topology: &Topology) -> Result<Vec<String>, String> {
    let known = |node: &Node| {
        let names = [
            node.name.clone(),
            format!("{}/{}", node.region, node.rack),
            node.rack.clone(),
            node.region.clone(),
        ];
        names.into_iter().find(|name| table.knows(name))
    };
    let (nodes, all) = (&topology.nodes, table.names());
    if nodes.iter().all(|node| node.region.is_empty() && known(node).is_none()) {
        return Ok(all.into_iter().cycle().take(nodes.len()).map(str::to_owned).collect());
    }
    let name = |node: &Node| match known(node) {
        None if node.has_data() => {
            let place = if node.region.is_empty() { &node.name } else { &node.region };
            Err(format!("has no times for {place}, only for {}", some_of(&all)))
        }
        name => Ok(name.unwrap_or_default()),
    };
    nodes.iter().map(name).collect()
}

impl Links {
    /// `workload` simulates the replicas of one key, or has the real nodes.
    ///
    /// # Errors
    /// If a table lacks a node with data, or the time between two regions.
    pub fn new(
        topology: &Topology,
        given: RoundTrips<'_>,
        workload: &Workload,
    ) -> Result<Self, String> {
        let (nodes, network) = (&topology.nodes, &workload.sim.network);
        let has_regions = nodes.iter().any(|node| node.region != nodes[0].region);
        let table = match given {
            RoundTrips::Table(table) if table.has_names() => Some(table),
            _ => None,
        };
        let has_own_links =
            !has_regions && matches!(given, RoundTrips::OfWorkload) && !network.links.is_empty();
        let names = match table {
            Some(table) => names_in(table, topology)?,
            None if has_own_links => nodes.iter().map(|node| node.name.clone()).collect(),
            None => vec![String::new(); nodes.len()],
        };
        let (mut firsts, mut places) = (BTreeMap::new(), Vec::new());
        for (index, (node, name)) in nodes.iter().zip(&names).enumerate() {
            places.push(*firsts.entry((&node.region, name)).or_insert(index));
        }
        let centre = |node| workload.config.data_centre(node);
        let of_file = network
            .links
            .iter()
            .find(|(from, to, _)| centre(*from) != centre(*to))
            .map(|link| link.2);
        let is_delayed = workload.real().is_none_or(|real| real.spec().delays_links);
        let mut times = BTreeMap::new();
        for [from, to] in firsts
            .values()
            .flat_map(|from| firsts.values().map(|to| [*from, *to]))
            .filter(|_| is_delayed)
        {
            let [here, there] = [from, to].map(|node| &nodes[node].region);
            let time = match given {
                RoundTrips::Table(table) => {
                    table.between(&names[from], &names[to]).or_else(|| table.between(here, there))
                }
                RoundTrips::One(time) => {
                    time.between("", "").filter(|_| here != there || !has_regions)
                }
                RoundTrips::OfWorkload if has_own_links => {
                    let ends = (from as NodeId, to as NodeId);
                    network.links.iter().rfind(|link| (link.0, link.1) == ends).map(|link| link.2)
                }
                RoundTrips::OfWorkload => (here != there).then(|| of_file.unwrap_or(BETWEEN)),
            };
            if time.is_none() && here != there && nodes[from].has_data() && nodes[to].has_data() {
                return Err(format!(
                    "no time between {here} and {there}; expected a time for every two zones that have nodes"
                ));
            }
            times.extend(time.map(|time| ([from, to], time)));
        }
        let zone = |(node, name): (&Node, &String)| match table {
            Some(_) if !has_regions => name.clone(),
            _ => node.region.clone(),
        };
        Ok(Self {
            zones: nodes.iter().zip(&names).map(zone).collect(),
            is_assumed: has_regions
                && is_delayed
                && matches!(given, RoundTrips::OfWorkload)
                && of_file.is_none_or(|time| time == BETWEEN),
            places,
            times,
            usual: network.latency,
        })
    }

    pub fn zone(&self, node: usize) -> &str {
        &self.zones[node]
    }

    /// The first node of a zone.
    pub fn node_in(&self, zone: &str) -> Option<usize> {
        self.zones.iter().position(|own| own == zone)
    }

    pub(super) fn place(&self, node: usize) -> usize {
        self.places[node]
    }

    /// `None` for the usual latency.
    pub(super) fn between(&self, from: usize, to: usize) -> Option<Latency> {
        self.times.get(&[self.places[from], self.places[to]]).copied()
    }

    /// What clients beside one node pay to use the other; nothing within a zone.
    pub fn round_trip(&self, one: usize, other: usize) -> Nanos {
        let one_way = |from, to| self.between(from, to).unwrap_or(self.usual).middle();
        if self.zones[one] == self.zones[other] {
            0
        } else {
            one_way(one, other) + one_way(other, one)
        }
    }
}
