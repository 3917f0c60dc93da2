//! What an operation costs in a database, where that differs from the protocol which models its guarantee.
//!
//! Only runs that are timed pay this. So the histories of other runs stay the same for each seed.

use std::sync::Arc;

use super::{Configuration, NodeId, Protocol};
use crate::support::time::Nanos;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Cost {
    /// Whether a read only asks as many replicas as it needs, the nearest first.
    pub nearest_reads: bool,
    /// Whether Paxos reads the value in a round trip of its own.
    pub read_round: bool,
    /// Whether a write of Paxos waits until a quorum has learned its result.
    pub commit_round: bool,
}

/// The median delay of a message from each node to each other one. A real coordinator learns these from its replies.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Distances(Arc<[Vec<Nanos>]>);

impl Distances {
    pub fn new(n: u16, delay: impl Fn(NodeId, NodeId) -> Nanos) -> Self {
        Self(
            (0..n)
                .map(|from| (0..n).map(|to| if from == to { 0 } else { delay(from, to) }).collect())
                .collect(),
        )
    }
}

impl Configuration {
    pub fn add_cost(&mut self, cost: Cost, distances: Distances) {
        match self.protocol {
            Protocol::Lww if cost.nearest_reads => self.own.lww.read_nearest(distances),
            Protocol::CasPaxos => self.own.caspaxos.add_rounds(cost),
            _ => {}
        }
    }

    /// 0 if the distances are unknown.
    pub(super) fn round_trip(&self, one: NodeId, other: NodeId) -> Nanos {
        let (one, other) = (usize::from(one), usize::from(other));
        self.own
            .lww
            .distances
            .as_ref()
            .map_or(0, |Distances(all)| all[one][other] + all[other][one])
    }
}
