//! Which nodes hold the replicas of a key.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use super::{Node, Topology};

/// Where replicas are.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub enum Placement {
    /// On these nodes, for each partition.
    Listed(Vec<ReplicaSet>),
    /// On any nodes within these limits. With many tokens or placement groups, some key is on each such set.
    Spread(Spread),
}

/// The nodes that hold a partition.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct ReplicaSet {
    /// The name of the partition, such as `orders-3`; empty if it has none.
    pub name: String,
    /// The indices of its nodes in the topology.
    pub replicas: Vec<usize>,
    /// Those of them that are not in sync.
    pub lagging: Vec<usize>,
}

/// How a system spreads the replicas of a key over racks. Without racks, regions count as such.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Spread {
    /// It ignores them.
    Anywhere,
    /// They are in at least two.
    TwoRacks,
    /// It uses as many as it can, and puts the remaining replicas anywhere.
    Racks,
    /// It uses as many as it can, and puts equally many replicas in each.
    Evenly,
}

impl ReplicaSet {
    /// Replicas that are all in sync.
    pub fn new(name: impl Into<String>, replicas: Vec<usize>) -> Self {
        Self { name: name.into(), replicas, lagging: Vec::new() }
    }
}

impl Spread {
    /// A possible replica set with as many nodes that are down as any, and then with as many `preferred` ones. `counts`
    /// has the number of replicas by region, where an empty name stands for all.
    pub(super) fn worst(
        self,
        topology: &Topology,
        counts: &[(String, u16)],
        is_down: &[bool],
        is_preferred: &dyn Fn(&Node) -> bool,
    ) -> Vec<usize> {
        let mut chosen = Vec::new();
        for (region, count) in counts {
            let mut nodes = topology.members(region);
            let mut sizes: BTreeMap<(&str, &str), usize> = BTreeMap::new();
            for node in &nodes {
                *sizes.entry(topology.nodes[*node].location()).or_default() += 1;
            }
            // The largest racks first, since they can take the most replicas.
            nodes.sort_by_cached_key(|index| {
                let node = &topology.nodes[*index];
                (
                    !is_down[*index],
                    !is_preferred(node),
                    Reverse(sizes[&node.location()]),
                    node.location(),
                )
            });
            let count = usize::from(*count).min(nodes.len());
            let (racks, most) = self.limits(count, &sizes.into_values().collect::<Vec<_>>());
            // Sets within these limits form a matroid, so the greedy choice is the best.
            let (mut repeats, end) = (count - racks, chosen.len() + count);
            let mut used: BTreeMap<(&str, &str), usize> = BTreeMap::new();
            for index in nodes {
                let there = used.entry(topology.nodes[index].location()).or_default();
                if chosen.len() < end && (*there == 0 || (repeats > 0 && *there < most)) {
                    repeats -= usize::from(*there > 0);
                    *there += 1;
                    chosen.push(index);
                }
            }
        }
        chosen.sort_unstable();
        chosen
    }

    /// The least number of racks that `count` replicas use, and the most replicas in one, if racks have these sizes.
    pub(super) fn limits(self, count: usize, sizes: &[usize]) -> (usize, usize) {
        let all = sizes.len().min(count);
        let fits = |most: &usize| sizes.iter().map(|size| size.min(most)).sum::<usize>() >= count;
        match self {
            Self::Anywhere => (all.min(1), count),
            Self::TwoRacks => (all.min(2), count),
            Self::Racks => (all, count),
            Self::Evenly => (all, (1..count).find(fits).unwrap_or(count)),
        }
    }
}
