//! Whether clients find a quorum at every step of a runbook at which they work.

use super::{Function, Runbook, State, Step, Work};
use crate::model::nemesis::{Change, StoreEvent};
use crate::model::protocol::{Configuration, Key, NodeId, Protocol, Ring};

/// A step during which operations fail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Outage {
    pub(crate) step: String,
    pub(crate) stops_reads: bool,
    pub(crate) stops_writes: bool,
}

impl Runbook {
    /// The first outage of a cluster with these quorums.
    pub(crate) fn outage(&self, config: &Configuration) -> Option<Outage> {
        let (mut before, steps) = self.start();
        for step in steps {
            let mut outage =
                Outage { step: step.text.clone(), stops_reads: false, stops_writes: false };
            let (keys, through) = match &step.work {
                // Operations through an isolated node are meant to fail.
                Work::Operate { through, .. }
                    if through.is_some() && *through == step.state.isolated =>
                {
                    (0..0, None)
                }
                Work::Operate { keys, through, .. } => (keys.clone(), *through),
                _ if step.serves => (0..Key::MAX, None),
                _ => (0..0, None),
            };
            // Keys that differ by the number of nodes have the same replicas.
            for key in keys.take(self.ring.n.into()) {
                for mut state in [before, during(step), step.state] {
                    state.ring.reads_all = step.reads_all;
                    let (reads, writes) = serves(config, state, key, through);
                    outage.stops_reads |= !reads && (step.serves || step.does(Function::Read));
                    outage.stops_writes |= !writes && !step.does(Function::Read);
                }
            }
            if outage.stops_reads || outage.stops_writes {
                return Some(outage);
            }
            before = step.state;
        }
        None
    }
}

/// A node is down while it is replaced, emptied or restored.
fn during(step: &Step) -> State {
    let mut state = step.state;
    for fault in step.faults() {
        if let Change::Event(StoreEvent::LoseDisk(node, _) | StoreEvent::Restore(node)) =
            fault.change
        {
            state.down.insert(node);
        }
    }
    state
}

/// Whether a key can be read, and whether it can be written: through this node, or else through some node.
fn serves(config: &Configuration, state: State, key: Key, through: Option<NodeId>) -> (bool, bool) {
    let connected = state.connected();
    let replicas = state.ring.replicas(key);
    let reached = replicas.difference(replicas.difference(connected));
    let home = through.and_then(|node| {
        config.data_centres.iter().position(|zone| zone.nodes.contains(node.into()))
    });
    let local = home.and_then(|place| config.quorums_in(place));
    let (reads, writes) = match local.as_ref().or(config.system.as_deref()) {
        Some(system) => {
            (system.is_read_quorum(reached.nodes()), system.is_write_quorum(reached.nodes()))
        }
        None if config.protocol == Protocol::Sloppy => {
            let (pr, pw) = config.own.sloppy.primaries();
            (
                connected.len() >= config.r && reached.len() >= pr,
                connected.len() >= config.w && reached.len() >= pw,
            )
        }
        None => {
            let (r, w) = Ring::quorums(state.ring, config);
            (reached.len() >= r, reached.len() >= w)
        }
    };
    (
        reads && (writes || !config.reads_always_write()),
        writes && (reads || !config.writes_read_first()),
    )
}
