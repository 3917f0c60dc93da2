//! Whether clients find a quorum at every step of a runbook at which they work.

use super::{Function, Runbook, State, Step, Work};
use crate::nemesis::{FaultAction, StoreEvent};
use crate::protocol::{ClientGroup, Configuration, Key, NodeId, NodeSet, Retries};

/// A step during which operations fail.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Outage {
    pub step: String,
    pub stops_reads: bool,
    pub stops_writes: bool,
}

impl Runbook {
    /// The first outage of a cluster with these quorums.
    pub fn outage(&self, config: &Configuration) -> Option<Outage> {
        self.outages(config).next()
    }

    pub fn outages(&self, config: &Configuration) -> impl Iterator<Item = Outage> {
        self.service(config).filter_map(|(step, [reads, writes])| {
            let stops_reads = !reads && (step.serves || step.does(Function::Read));
            let stops_writes = !writes && step.has_clients() && !step.does(Function::Read);
            (!step.may_fail() && (stops_reads || stops_writes)).then(|| Outage {
                step: step.text.clone(),
                stops_reads,
                stops_writes,
            })
        })
    }

    /// Each step, and whether all its clients can read, and can write, from its start to its end. Clients that pause count too.
    pub fn service<'r>(
        &'r self,
        config: &Configuration,
    ) -> impl Iterator<Item = (&'r Step, [bool; 2])> {
        let (start, steps) = self.start();
        let before = [start].into_iter().chain(steps.iter().map(|step| step.state));
        steps.iter().zip(before).map(move |(step, before)| {
            let keys = match &step.work {
                Work::Operate { keys, .. } => keys.clone(),
                _ => 0..Key::MAX,
            };
            let mut states = vec![during(step), step.state];
            // What was wrong before a step only counts if clients work at its start.
            states.extend(step.serves.then_some(before));
            states.dedup();
            let in_state = |mut state: State| {
                state.ring.reads_all = step.reads_all;
                let mut served = [true; 2];
                for (group, nodes) in step.clients(&state) {
                    // Keys that differ by the number of nodes have the same replicas.
                    for key in keys.clone().take(self.ring.n.into()) {
                        let [reads, writes] = serves(config, &state, (group, nodes), key);
                        served = [served[0] && reads, served[1] && writes];
                    }
                }
                served
            };
            let of_removal = while_removing(step, before)
                .map(|[reading, writing]| [in_state(reading)[0], in_state(writing)[1]]);
            let all = states.into_iter().map(in_state).chain(of_removal);
            let served = all.fold([true; 2], |all, own| [all[0] && own[0], all[1] && own[1]]);
            (step, served)
        })
    }
}

/// A node is down while it is replaced, emptied or restored.
fn during(step: &Step) -> State {
    let mut state = step.state;
    for fault in step.faults() {
        if let FaultAction::Event(StoreEvent::LoseDisk(node, _) | StoreEvent::Restore(node)) =
            fault.change
        {
            state.down.insert(node);
        }
    }
    state
}

/// The cluster as reads and as writes see it while a dead node is removed. Its old replicas count until the end. A write also
/// waits for the new owner, so a driver that lowers the level to the nodes that are up still asks for one too many.
fn while_removing(step: &Step, mut before: State) -> Option<[State; 2]> {
    before.down.insert(step.faults().iter().find_map(|fault| match fault.change {
        FaultAction::Event(StoreEvent::RemoveDead(node)) => Some(node),
        _ => None,
    })?);
    let mut writing = before;
    writing.groups_mut().iter_mut().for_each(|group| group.retries = Some(Retries::None));
    Some([before, writing])
}

/// Whether a group can read a key through one of its nodes, and whether it can write it.
fn serves(
    config: &Configuration,
    state: &State,
    (group, nodes): (ClientGroup, NodeSet),
    key: Key,
) -> [bool; 2] {
    let through = |node: NodeId| {
        let reached = state.reach(node);
        let [reads, writes] = match config.system.as_deref().filter(|_| config.levels.is_none()) {
            Some(system) => {
                [system.is_read_quorum(reached.nodes()), system.is_write_quorum(reached.nodes())]
            }
            None => group.least_quorums(config, state.ring, node, key).map(|it| it.is_met(reached)),
        };
        [
            reads && (writes || !config.reads_always_write()),
            writes && (reads || !config.writes_read_first()),
        ]
    };
    state
        .distinct(nodes)
        .map(through)
        .fold([false; 2], |any, own| [any[0] || own[0], any[1] || own[1]])
}
