//! What the runner does for stores in the style of Dynamo: it follows siblings, and knows which keys such a store can read.

use std::ops::DerefMut;

use quorate_checker::EventKind;

use super::{Runner, Worker};
use crate::model::client::{Action, Response};
use crate::model::promise::Condition;
use crate::model::protocol::Key;
use crate::runs::siblings::{Completed, Current, Verdict};
use crate::worlds::{Completion, World};

impl<W: DerefMut<Target: World>> Runner<'_, W> {
    /// Takes the siblings that an operation has seen. For all other checks, a read returns the latest of them.
    pub(super) fn note_siblings(&mut self, completion: &mut Completion) {
        let Some(siblings) = &mut self.siblings else { return };
        let Worker { operation, node, call, .. } =
            self.workers[completion.process as usize % self.workers.len()];
        let seen =
            self.world.servers().and_then(|servers| servers.take_siblings(completion.process));
        let kind = crate::model::client::classify(&operation, &completion.response).kind;
        match (operation.action, &seen) {
            (Action::Read, Some(all)) if kind == EventKind::Ok && all.len() > 1 => {
                completion.response = Response::Value(siblings.latest(operation.key, all));
                self.recorder.with_values("siblings", all);
            }
            (Action::Write(_), Some(all)) => self.recorder.with_values("replaces", all),
            _ => {}
        }
        siblings.add(Completed {
            operation,
            node,
            kind,
            call,
            ret: self.recorder.position() + 1,
            seen,
        });
    }

    /// After a round of final reads, notes the siblings that they could not return.
    pub(super) fn note_stored_siblings(&mut self) {
        if !self.workload.reads_pick_a_sibling() {
            return;
        }
        let of_key = |key: &Key| Some((key.to_string(), self.world.stored_siblings(*key)?));
        let all: Option<_> = self.keys.iter().map(of_key).collect();
        self.timing.service.store.stored_siblings.extend(all);
    }

    /// `settled` is the position from which replicas must have converged, if there is one.
    pub(super) fn check_siblings(&self, settled: Option<u32>) -> Option<Verdict> {
        // A write in flight has yet to say what it replaces.
        let is_idle = self.free.len() + self.resting.len() == self.workers.len();
        let siblings = self.siblings.as_ref().filter(|_| is_idle)?;
        let condition = self.workload.promise().condition;
        Some(siblings.check(match settled {
            _ if condition.implies(Condition::WeaklyRegular) => Current::Always,
            Some(position) if condition.implies(Condition::Eventual) => Current::From(position),
            _ => Current::Never,
        }))
    }

    /// Whether the reads from this position on have wrong siblings that may still be repaired.
    pub(super) fn are_siblings_unsettled(&self, from: u32) -> bool {
        let is_wrong = |verdict| matches!(verdict, Verdict::Unsettled | Verdict::Violated(_));
        self.check_siblings(Some(from)).is_some_and(is_wrong)
            && !self.check_siblings(None).is_some_and(is_wrong)
    }

    /// False if the key may be missing, and the store answers that with an error.
    pub(super) fn is_readable(&self, key: Key) -> bool {
        self.written_keys.as_ref().is_none_or(|written| written.contains(&key))
    }

    /// The final reads would wait for them in vain.
    pub(super) fn forget_unreadable_keys(&mut self) {
        if let Some(written) = self.written_keys.as_ref().filter(|written| !written.is_empty()) {
            self.keys.clone_from(written);
        }
    }
}
