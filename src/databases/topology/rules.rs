//! What a system states about one replica set.

use quorate_harness::quorum::Formula;

use super::{Node, ReplicaSet, Role, Topology};

/// The rule of a system, for the keys on one replica set and the clients in one region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Rules {
    /// Which live nodes can serve reads.
    pub reads: Formula,
    /// Which live nodes can serve writes.
    pub writes: Formula,
    /// Which nodes may be the only ones to hold an acknowledged write, so that it is lost with them.
    pub holders: Formula,
}

impl Rules {
    /// Reads and writes need this quorum, and a write is on the nodes that have acknowledged it.
    pub fn of_quorum(quorum: Formula) -> Self {
        Self { reads: quorum.clone(), writes: quorum.clone(), holders: quorum }
    }
}

/// What a rule is asked about.
#[derive(Debug, Clone, Copy)]
pub struct Replicas<'a> {
    /// All nodes.
    pub topology: &'a Topology,
    /// The members of the replica set.
    pub set: &'a ReplicaSet,
    /// The region of the client; empty if there is only one.
    pub client: &'a str,
    /// The nodes of a service beside the replicas, such as controllers.
    pub separate: &'a [usize],
}

impl Replicas<'_> {
    /// The members with a property.
    pub fn such(&self, has: impl Fn(&Node) -> bool) -> Vec<usize> {
        self.set.replicas.iter().copied().filter(|node| has(&self.topology.nodes[*node])).collect()
    }

    /// The members that hold data.
    pub fn data(&self) -> Vec<usize> {
        self.such(Node::has_data)
    }

    /// The members that vote.
    pub fn voters(&self) -> Vec<usize> {
        self.such(Node::votes)
    }

    /// The members that may become the primary.
    pub(crate) fn electable(&self) -> Vec<usize> {
        self.such(Node::may_lead)
    }

    /// The present primary: the first member that may be it, unless one is named.
    pub(crate) fn primary(&self) -> Option<usize> {
        self.such(|node| node.is(Role::Primary)).into_iter().chain(self.electable()).next()
    }

    /// The members that hold data and are in sync.
    pub(crate) fn in_sync(&self) -> Vec<usize> {
        self.data().into_iter().filter(|node| !self.set.lagging.contains(node)).collect()
    }

    /// How many of these nodes are up.
    pub fn count_up(&self, nodes: &[usize]) -> usize {
        nodes.iter().filter(|node| !self.topology.nodes[**node].is_down).count()
    }

    /// The names of those of these nodes that are down.
    pub fn names_down(&self, nodes: &[usize]) -> String {
        let down = nodes.iter().map(|node| &self.topology.nodes[*node]).filter(|node| node.is_down);
        quorate_harness::support::wording::some_of(&down.map(|node| &node.name).collect::<Vec<_>>())
    }

    /// Says that too few of these nodes are up for a majority; `None` if there are enough, or none at all.
    pub(crate) fn no_majority(&self, nodes: &[usize], what: &str) -> Option<String> {
        let (up, all) = (self.count_up(nodes), nodes.len());
        (all > 0 && up <= all / 2).then(|| format!("{up} of {all} {what} is no majority"))
    }

    /// More than half of the weight of these nodes.
    pub(crate) fn weighted_majority(&self, nodes: &[usize]) -> Formula {
        let weight = |node: &usize| u64::from(self.topology.nodes[*node].weight);
        let all: u64 = nodes.iter().map(weight).sum();
        Formula::weighted(all / 2 + 1, nodes.iter().map(|node| (weight(node), node.into())))
    }

    /// A majority of the service beside the replicas. If its nodes are unknown, it is assumed to be up.
    pub(crate) fn separate_quorum(&self) -> Formula {
        if self.separate.is_empty() {
            Formula::constant(true)
        } else {
            Formula::majority(self.separate)
        }
    }

    /// The nodes of a quorum that hold what it has acknowledged: arbiters have only voted.
    pub(crate) fn holders_in(&self, quorum: &Formula) -> Formula {
        let has_data = |node: usize| self.topology.nodes[node].has_data();
        let holders = quorum
            .replace(&|node| if has_data(node) { node.into() } else { Formula::constant(true) });
        holders.and(Formula::any(self.data()))
    }
}
