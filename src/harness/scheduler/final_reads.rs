//! Final reads for a cluster that a script has left in some state. They tell a lost write from one that is on its way.

use super::{Scheduler, Step};
use crate::client::{Action, Operation, Response};
use crate::protocol::{Key, NodeId, Value};
use crate::support::time::SECOND;
use crate::world::Completion;

/// How often each node has its timers fire at most, as for an election.
const TURNS: u16 = 3;
/// Nodes that never stop sending get this many steps.
const STEPS_MOST: usize = 10_000;

/// What each node that answers returns for each of some keys.
pub(crate) type Answers = Vec<Vec<(NodeId, Option<Value>)>>;

/// The reads of a healed cluster.
#[derive(Debug)]
pub struct ReadsAfterScript {
    /// The reads before each turn of timers, and last those after all of them.
    pub rounds: Vec<Answers>,
    /// For each key, the values that its replicas keep as siblings in the end.
    pub siblings: Vec<Vec<Value>>,
    /// Whether every node that answers has returned a new write, so that none lags any more.
    pub has_caught_up: bool,
}

impl Scheduler {
    /// Restarts all nodes, delivers everything, and reads these keys through every node until all have caught up.
    pub fn read_finally(mut self, keys: &[Key]) -> ReadsAfterScript {
        let n = self.node_count();
        // Each of these steps is impossible if it is not needed.
        for node in 0..n {
            let _ = self.take(&Step::Restart { node });
        }
        for request in self.requests().collect::<Vec<_>>() {
            let _ = self.take(&Step::Arrive { request });
        }
        self.deliver_all();
        let mut new_key = keys.iter().max().map_or(0, |key| key.saturating_add(1));
        let mut rounds = Vec::new();
        for turn in 0..=TURNS * n {
            let write = Operation { key: new_key, action: Action::Write(1) };
            let is_written = (0..n).any(|node| {
                matches!(self.call(node, write), Some(Response::Written | Response::WrittenAt(_)))
            });
            let shown = self.read_everywhere(new_key);
            rounds.push(keys.iter().map(|key| self.read_everywhere(*key)).collect());
            if is_written && !shown.is_empty() && shown.iter().all(|(_, value)| value.is_some()) {
                return ReadsAfterScript {
                    rounds,
                    siblings: self.siblings(keys),
                    has_caught_up: true,
                };
            }
            new_key = new_key.saturating_add(1);
            self.fire_timers(turn % n);
        }
        ReadsAfterScript { rounds, siblings: self.siblings(keys), has_caught_up: false }
    }

    fn siblings(&self, keys: &[Key]) -> Vec<Vec<Value>> {
        let nodes = || (0..self.node_count()).filter_map(|node| self.node(node));
        keys.iter().map(|key| nodes().flat_map(|node| node.siblings(*key)).collect()).collect()
    }

    fn fire_timers(&mut self, node: NodeId) {
        self.pass(SECOND);
        let timers = self.timers.iter().filter(|(owner, _)| *owner == node);
        for (node, timer) in timers.copied().collect::<Vec<_>>() {
            let _ = self.take(&Step::Timer { node, timer });
            self.deliver_all();
        }
    }

    fn read_everywhere(&mut self, key: Key) -> Vec<(NodeId, Option<Value>)> {
        let read = Operation { key, action: Action::Read };
        let answers = (0..self.node_count()).filter_map(|node| match self.call(node, read)? {
            Response::Value(value) | Response::ValueAt(value, _) => Some((node, value)),
            _ => None,
        });
        answers.collect()
    }

    /// The response to an operation of a new process; `None` if it needs more than messages and syncs.
    fn call(&mut self, node: NodeId, operation: Operation) -> Option<Response> {
        let process = self.begun.len() as u32;
        self.pass(1);
        let mut completions = self.take(&Step::Begin { process, node, operation }).ok()?;
        completions.append(&mut self.deliver_all());
        completions.into_iter().find(|done| done.process == process).map(|done| done.response)
    }

    /// Syncs every write and delivers every message, including those that this causes.
    fn deliver_all(&mut self) -> Vec<Completion> {
        let mut completions = Vec::new();
        for _ in 0..STEPS_MOST {
            let unsynced = (0..self.node_count()).find(|node| self.unsynced(*node) > 0);
            let step = unsynced.map(|node| Step::Sync { node });
            let Some(step) = step.or_else(|| self.wire.first().cloned().map(Step::Deliver)) else {
                break;
            };
            let Ok(mut done) = self.take(&step) else { break };
            completions.append(&mut done);
        }
        completions
    }
}
