//! The outages that a design review asks about. Each stands for some sets of nodes that are down.

use std::collections::BTreeMap;

use quorate_harness::support::wording::all_of;

use super::{Domain, Node, Topology};

/// More sets of nodes than this are not tried for one outage.
pub const SETS_MAX: usize = 500;

/// What is lost, besides the nodes that are down already.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outage {
    Nothing,
    /// Any one node of a region, apart from the leader.
    Node {
        region: String,
    },
    Leader,
    /// Any so many nodes, but at least two.
    Nodes(usize),
    /// Any one rack of a region.
    Rack {
        region: String,
    },
    Region(String),
}

/// One set of nodes that are lost together.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Lost {
    /// The name of the zone, or the names of the nodes.
    pub name: String,
    pub nodes: Vec<usize>,
    /// Set if it is a whole region, whose clients then move to another one.
    pub region: Option<String>,
}

impl Outage {
    /// The outages of a cluster, the smallest first. They include `failures` nodes at once.
    pub fn all(topology: &Topology, failures: usize, has_leader: bool) -> Vec<Self> {
        let mut regions = topology.zones(Domain::Region).names;
        let has_regions = !regions.is_empty();
        regions.retain(|name| !topology.lost_regions.contains(name));
        let places = if has_regions { regions.clone() } else { vec![String::new()] };
        let has_racks = topology.zones(Domain::Rack).names.len() > 1;
        let mut all = vec![Self::Nothing];
        // Whatever survives a rack also survives a node of it.
        if failures > 0 || !has_racks {
            all.extend(places.iter().map(|region| Self::Node { region: region.clone() }));
        }
        all.extend(has_leader.then_some(Self::Leader));
        all.extend((failures > 1).then_some(Self::Nodes(failures)));
        if has_racks {
            all.extend(places.into_iter().map(|region| Self::Rack { region }));
        }
        all.extend(regions.into_iter().map(Self::Region));
        all
    }

    /// Whether it is among the losses of so many nodes, or of one zone of these kinds.
    pub fn is_among(&self, failures: usize, zones: &[Domain]) -> bool {
        match self {
            Self::Nothing => true,
            Self::Node { .. } | Self::Leader => failures > 0,
            Self::Nodes(count) => *count <= failures,
            Self::Rack { .. } => zones.contains(&Domain::Rack),
            Self::Region(_) => zones.contains(&Domain::Region),
        }
    }

    /// The sets that it stands for, with one of those that only differ in the names of their nodes. `is_alike` says whether
    /// two nodes of one rack and role are also alike in everything else. The list ends once it has more than [`SETS_MAX`].
    pub fn sets(
        &self,
        topology: &Topology,
        leader: Option<usize>,
        is_alike: &dyn Fn(usize, usize) -> bool,
    ) -> Vec<Lost> {
        let of_nodes = |nodes: Vec<usize>| {
            let names: Vec<String> =
                nodes.iter().map(|node| topology.nodes[*node].name.clone()).collect();
            Lost { name: all_of(&names), nodes, region: None }
        };
        let is_in =
            |node: usize, region: &str| region.is_empty() || topology.nodes[node].region == region;
        match self {
            Self::Nothing => vec![Lost::default()],
            Self::Leader => Vec::from_iter(leader.map(|node| of_nodes(vec![node]))),
            Self::Node { region } => {
                let firsts = classes(topology, leader, is_alike).into_iter().map(|class| class[0]);
                let others = firsts.filter(|node| Some(*node) != leader && is_in(*node, region));
                others.map(|node| of_nodes(vec![node])).collect()
            }
            Self::Nodes(count) => {
                let mut sets = Vec::new();
                let classes = classes(topology, leader, is_alike);
                let count = (*count).min(classes.iter().map(Vec::len).sum());
                choose(&classes, count, &mut Vec::new(), &mut sets);
                sets.into_iter().map(of_nodes).collect()
            }
            Self::Rack { region } => {
                let racks = topology.zones(Domain::Rack);
                let mut nodes: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
                for (node, rack) in
                    racks.of.iter().enumerate().filter(|(node, _)| is_in(*node, region))
                {
                    nodes.entry(*rack).or_default().push(node);
                }
                let lost = |(rack, nodes): (usize, _)| Lost {
                    name: racks.names[rack].clone(),
                    nodes,
                    region: None,
                };
                nodes.into_iter().take(SETS_MAX + 1).map(lost).collect()
            }
            Self::Region(name) => vec![Lost {
                name: name.clone(),
                nodes: topology.such(|node| node.region == *name),
                region: Some(name.clone()),
            }],
        }
    }
}

/// The live nodes, in groups whose members can stand for each other. The leader is a group of its own.
fn classes(
    topology: &Topology,
    leader: Option<usize>,
    is_alike: &dyn Fn(usize, usize) -> bool,
) -> Vec<Vec<usize>> {
    fn kind(node: &Node) -> impl PartialEq + '_ {
        (node.location(), &node.roles, node.weight, &node.group)
    }
    let mut all: Vec<Vec<usize>> = Vec::new();
    for node in topology.such(|node| !node.is_down) {
        let is_same = |class: &&mut Vec<usize>| {
            ![class[0], node].iter().any(|one| Some(*one) == leader)
                && kind(&topology.nodes[class[0]]) == kind(&topology.nodes[node])
                && is_alike(class[0], node)
        };
        match all.iter_mut().find(is_same) {
            Some(class) => class.push(node),
            None => all.push(vec![node]),
        }
    }
    all
}

/// Adds each way to take `count` more nodes from these classes.
fn choose(
    classes: &[Vec<usize>],
    count: usize,
    chosen: &mut Vec<usize>,
    sets: &mut Vec<Vec<usize>>,
) {
    if count == 0 {
        return sets.push(chosen.clone());
    }
    let Some((class, others)) = classes.split_first() else { return };
    let least = count.saturating_sub(others.iter().map(Vec::len).sum());
    for taken in (least..=count.min(class.len())).rev() {
        if sets.len() <= SETS_MAX {
            chosen.extend(&class[..taken]);
            choose(others, count - taken, chosen, sets);
            chosen.truncate(chosen.len() - taken);
        }
    }
}
