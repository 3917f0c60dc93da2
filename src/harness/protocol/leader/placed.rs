//! A leader that the user has placed.
//!
//! Such a cluster is there to be timed. So its leader also does what real ones do to save round trips: it sends new entries
//! before earlier ones are acknowledged, and confirms a read without waiting for a regular heartbeat.

use crate::protocol::prelude::*;
use crate::protocol::setting::{Cluster, Value};
use crate::quorum::Formula;
use crate::support::time::show_duration;
use crate::support::wording::list;

/// The node that leads the first term, without an election.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PlacedLeader {
    pub node: NodeId,
    /// Takes the place of the protocol's own rule.
    pub(in crate::protocol) waits_for: Option<Awaited>,
}

/// The nodes that a leader waits for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(in crate::protocol) struct Awaited {
    pub(super) to_commit: Formula,
    /// Before it answers a read that must be linearizable.
    pub(super) to_confirm: Formula,
}

impl PlacedLeader {
    pub fn new(node: NodeId) -> Self {
        Self { node, waits_for: None }
    }
}

impl Value for Option<PlacedLeader> {
    fn read(&mut self, value: &toml::Value, cluster: &Cluster<'_>) -> Result<(), String> {
        let place = cluster.names.iter().position(|name| Some(name.as_str()) == value.as_str());
        let node =
            place.ok_or_else(|| format!("found {value}; expected {}", list(cluster.names)))?;
        *self = Some(PlacedLeader::new(node as NodeId));
        Ok(())
    }

    fn show(&self, names: &[String]) -> Option<String> {
        let name = names.get(usize::from(self.as_ref()?.node))?;
        Some(toml::Value::from(name.as_str()).to_string())
    }

    fn valid(&self, _: &Cluster<'_>) -> String {
        "the name of a node".to_owned()
    }
}

impl Configuration {
    /// Whether one node orders all writes, until the others elect another one.
    pub fn has_leader(&self) -> bool {
        self.protocol.has(Setting::LEADER)
    }

    /// What is left of this cluster after an outage, once `leader` leads the `n` remaining replicas. A commit waits for the
    /// `holders`, and for as many further replicas as this protocol would wait for.
    ///
    /// A database may go on without a majority of its replicas, if other nodes elect its leader. So no election is simulated,
    /// and the result only holds until the next fault.
    #[must_use]
    pub fn led_by(&self, leader: NodeId, n: u16, holders: Formula) -> Self {
        let at_least = |count: u16| Formula::at_least(count.min(n).into(), 0..usize::from(n));
        let waits_for = Awaited {
            to_commit: holders.and(usize::from(leader).into()).and(at_least(self.awaited_copies())),
            to_confirm: at_least(self.majority()),
        };
        Self {
            reads: self.reads,
            durability: self.durability,
            leader: Some(PlacedLeader { node: leader, waits_for: Some(waits_for) }),
            ..Self::new(Protocol::Primary, n, n / 2 + 1, n / 2 + 1)
        }
    }

    /// Whether each node answers reads from its own copy.
    pub fn reads_locally(&self) -> bool {
        matches!(self.reads, Reads::Any | Reads::AnyUncommitted | Reads::AnyReplayed)
    }
}

/// What the failovers of Quorate's own nodes rest on if clients have this timeout, as a clause.
pub fn election_timeouts(timeout: Nanos) -> String {
    let least = timeout / super::TICKS * Nanos::from(super::STICKINESS);
    format!(
        "simulated nodes elect another leader after {} to {} without one. A product has timeouts of its own, which --system measures",
        show_duration(least),
        show_duration(2 * least)
    )
}
