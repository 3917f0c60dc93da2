//! Draws from the seed which nodes or links a fault affects.

use rand::RngExt as _;
use rand::seq::{IndexedRandom as _, SliceRandom as _};

use super::FaultKind;
use super::change::{Damage, DamageKind, FaultAction, Link, MessageAction, Staleness};
use super::directions::{Directions, NodeRole};
use crate::protocol::{Configuration, NodeId, NodeSet};
use crate::support::rng::Rng;

/// The nodes that a fault affects, or the shape of a partition.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Targets {
    /// One node.
    One,
    /// The largest minority.
    Minority,
    /// The smallest majority.
    Majority,
    /// All nodes.
    All,
    /// The leader.
    Leader,
    /// All nodes of one data centre.
    DataCentre,
    /// A partition into two halves, the larger of which has a majority.
    Halves,
    /// A partition in which every node reaches a majority, but no two nodes reach the same one: a ring of overlapping
    /// neighbourhoods.
    MajorityRing,
    /// A partition into two halves, connected only through one node that reaches both.
    Bridge,
    /// Messages from one half to the other are lost, but not the reverse.
    OneWay,
}

impl Targets {
    /// All that are nodes.
    pub(super) const NODES: &[Self] =
        &[Self::One, Self::Minority, Self::Majority, Self::All, Self::Leader, Self::DataCentre];

    /// Those of `targets` that a cluster has which may report its leader, and may have several data centres.
    pub fn of(targets: &[Self], has_leader: bool, has_data_centres: bool) -> Vec<Self> {
        let is_there = |targets: &Self| match targets {
            Self::Leader => has_leader,
            Self::DataCentre => has_data_centres,
            _ => true,
        };
        targets.iter().copied().filter(is_there).collect()
    }

    /// The name used in workload files.
    pub fn name(self) -> &'static str {
        match self {
            Self::One => "one",
            Self::Minority => "minority",
            Self::Majority => "majority",
            Self::All => "all",
            Self::Leader => "leader",
            Self::DataCentre => "data-centre",
            Self::Halves => "halves",
            Self::MajorityRing => "majority-ring",
            Self::Bridge => "bridge",
            Self::OneWay => "one-way",
        }
    }

    /// The number of nodes affected. Reorders `nodes` if necessary, so that the affected ones come first.
    pub(super) fn count(self, config: &Configuration, nodes: &mut [NodeId]) -> usize {
        let n = nodes.len();
        match self {
            Self::One | Self::Leader => 1,
            Self::Minority => (n - 1) / 2,
            Self::Majority => n / 2 + 1,
            Self::All => n,
            Self::Halves | Self::MajorityRing | Self::Bridge | Self::OneWay => n / 2,
            Self::DataCentre => {
                let hit = config.data_centre(nodes[0]);
                nodes.sort_by_key(|node| config.data_centre(*node) != hit);
                nodes.partition_point(|node| config.data_centre(*node) == hit)
            }
        }
    }
}

/// The state from which a fault is drawn.
pub(crate) struct Draw<'a> {
    pub(super) kind: &'static FaultKind,
    pub(super) config: &'a Configuration,
    pub(super) rng: &'a mut Rng,
    /// Returns the current leader, if known; a random node takes its place otherwise.
    pub(super) leader: &'a mut dyn FnMut() -> Option<NodeId>,
    /// The node to choose first, if any.
    pub(super) first: Option<NodeId>,
    /// Nodes to choose only if there are no others.
    pub(super) last: NodeSet,
    /// The possible targets.
    pub(super) targets: &'a [Targets],
    /// The value of the fault's setting.
    pub(super) value: u64,
    pub(super) directions: &'a Directions,
    /// The only nodes that may be affected; `None` for all.
    pub(super) candidates: Option<NodeSet>,
    /// The node that catches up, if the fault hits the one that feeds it.
    pub(super) fed: Option<NodeId>,
    /// The targets drawn.
    pub(super) drawn: Targets,
    /// The nodes drawn.
    pub(super) hit: NodeSet,
}

impl Draw<'_> {
    /// Damage to a file on some nodes, which are either killed or shut down first.
    pub(super) fn damage(&mut self, kind: DamageKind) -> FaultAction {
        let (nodes, files) = (self.nodes(), self.directions.files.clone());
        let (seed, is_shut_down) = (self.rng.random(), self.rng.random_ratio(1, 2));
        FaultAction::Damage(nodes, Damage { kind, files, seed, is_shut_down })
    }

    pub(super) fn node(&mut self) -> NodeId {
        self.order(|_, _, _| true).0[0]
    }

    /// Draws the affected nodes, in ascending order.
    pub(super) fn nodes(&mut self) -> Vec<NodeId> {
        let (mut nodes, count) = self.order(|_, _, count| count > 0);
        nodes.truncate(count);
        nodes.sort_unstable();
        nodes
    }

    /// Draws the affected nodes, and returns all links from and to them.
    pub(super) fn links(&mut self) -> Vec<Link> {
        let (hit, n) = (self.nodes(), self.config.n);
        let pairs = (0..n).flat_map(|from| (0..n).map(move |to| (from, to)));
        pairs.filter(|(from, to)| from != to && (hit.contains(from) || hit.contains(to))).collect()
    }

    /// Draws the affected nodes, and makes the messages from and to them stale.
    pub(super) fn stale_messages(&mut self, staleness: Staleness) -> FaultAction {
        FaultAction::Messages(MessageAction { staleness, links: self.links(), is_on: true })
    }

    /// Draws one of the targets that `affects` any part of this cluster: two nodes have no minority to crash, for
    /// example. If none does, draws any. Returns all nodes in random order, the affected ones first, and the number of
    /// the latter.
    pub(super) fn order(
        &mut self,
        affects: impl Fn(Targets, &[NodeId], usize) -> bool,
    ) -> (Vec<NodeId>, usize) {
        let mut nodes: Vec<NodeId> = (0..self.config.n).collect();
        nodes.shuffle(self.rng);
        for preferred in self.directions.prefer.iter().rev() {
            nodes.sort_by_key(|node| node != preferred);
        }
        nodes.sort_by_key(|node| (self.last.contains(*node), Some(*node) != self.first));
        let is_able = |targets: &Targets| {
            let mut nodes = nodes.clone();
            let count = targets.count(self.config, &mut nodes);
            affects(*targets, &nodes, count)
        };
        let able: Vec<Targets> = self.targets.iter().copied().filter(is_able).collect();
        let choices = if able.is_empty() { self.targets } else { &able };
        self.drawn = *choices.choose(self.rng).expect("a fault has targets");
        if self.drawn == Targets::Leader
            || matches!(self.directions.role, Some(NodeRole::Leader | NodeRole::Feeder))
        {
            let leader = (self.leader)();
            nodes.sort_by_key(|node| Some(*node) != leader);
        }
        let mut count = self.drawn.count(self.config, &mut nodes);
        if let Some(candidates) = self.candidates {
            nodes.sort_by_key(|node| !candidates.contains(*node));
            count = count.min(candidates.len().into());
        }
        self.hit = nodes[..count].iter().copied().collect();
        (nodes, count)
    }
}
