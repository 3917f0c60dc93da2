//! Records the completions of operations, and what they show of the cluster.

use quorate_checker::EventKind;
use quorate_harness::client::{Action, LockAction, Operation, Response, classify};
use quorate_harness::protocol::NodeId;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::Completion;

use super::{AnyWorld, RECONNECT, Runner, Stage, Worker, real};
use crate::evidence::VersionedOp;
use crate::record::RecordError;

/// Fraction (1/n) of the timeout for which a client holds a lock. If it released it at once, no history could show two
/// holders.
const HOLD_SHARE: Nanos = 10;

/// An operation that has completed.
#[derive(Debug, Clone, Copy)]
pub(super) struct Completed {
    pub(super) worker: u32,
    pub(super) operation: Operation,
    pub(super) node: NodeId,
    pub(super) begun: Nanos,
    pub(super) now: Nanos,
    pub(super) kind: EventKind,
    /// Whether the state of its object did not allow it. That shows the state, like a read.
    is_rejected: bool,
    /// Whether that rejection shows that the store takes writes, so that it ends a downtime.
    pub(super) is_correct_refusal: bool,
}

impl Completed {
    pub(super) fn is_ok(&self) -> bool {
        self.kind == EventKind::Ok
    }

    /// Whether the cluster has served it, even if only with a rejection.
    pub(super) fn is_answered(&self) -> bool {
        self.is_ok() || self.is_rejected
    }

    /// Whether it reads its object, and whether it may have changed that.
    pub(super) fn reads_and_changes(&self) -> (bool, bool) {
        let (reads, writes) = self.operation.action.reads_and_writes();
        (reads, writes && !self.is_rejected)
    }
}

impl<W: AnyWorld> Runner<'_, W> {
    /// Records a completion, and frees or pauses its worker.
    pub(super) fn complete(
        &mut self,
        now: Nanos,
        completion: &Completion,
    ) -> Result<EventKind, RecordError> {
        let Completion { process, ref response } = *completion;
        let is_initial =
            self.clients.initial_value.is_some() && response.found() == self.clients.initial_value;
        let response = if is_initial { &Response::Value(None) } else { response };
        let worker = process % self.clients.workers.len() as u32;
        let Worker { operation, due, node, call, .. } = self.clients.workers[worker as usize];
        let classified = classify(&operation, response);
        real::name_node(self, node);
        real::note_error_text(self, worker, now, response);
        self.recorder.complete(now, process, &operation, &classified)?;
        if let Some(name) = classified.error {
            real::note_error(self, name, response);
        }
        if let Some(version) = classified.version
            && let Some((value, is_write)) =
                VersionedOp::value_of(operation.action, classified.read)
        {
            let ret = self.recorder.position();
            let op = VersionedOp { process, node, is_write, value, version, call, ret, at: now };
            self.evidence.versions.complete(&self.workload, worker, operation.key, op);
        }
        if self.supervision.stage == Stage::FinalReads && response.missing_container().is_some() {
            self.evidence.denied.get_or_insert(operation.key);
        }
        self.evidence.seen.add(operation.action, response);
        self.note(worker, now, classified.kind, response);
        match classified.kind {
            EventKind::Ok => {
                self.evidence.timing.add(operation.action, now - due);
                self.evidence.served.insert(node);
                if let (Action::Poll(_), Some(offset)) = (operation.action, classified.version) {
                    self.clients.offsets.insert((worker, operation.key), offset + 1);
                }
            }
            EventKind::Info => self.clients.replace_process(worker),
            EventKind::Invoke | EventKind::Fail => {}
        }
        let is_contending = self.supervision.stage == Stage::Faults
            && matches!(operation.action, Action::Lock(LockAction::Acquire));
        let is_refused = match response {
            Response::Error(_) if *response == Response::REJECTED => is_contending,
            Response::Refused | Response::Unavailable => true,
            Response::Error(error) => error.is_definite(),
            _ => false,
        };
        if is_refused {
            self.clients.resting.insert((now + RECONNECT, worker));
        } else if is_contending && classified.kind == EventKind::Ok {
            self.clients.resting.insert((now + self.workload.sim.timeout / HOLD_SHARE, worker));
        } else {
            self.clients.release(worker);
        }
        Ok(classified.kind)
    }

    /// Counts a completion as evidence of what the cluster served, and of the faults.
    fn note(&mut self, worker: u32, now: Nanos, kind: EventKind, response: &Response) {
        let Worker { operation, begun, node, .. } = self.clients.workers[worker as usize];
        // A delete that found no key is neither a service nor an outage.
        if operation.action == Action::Delete && *response == Response::REJECTED {
            return;
        }
        let is_rejected =
            matches!(response, Response::Differs(_)) || *response == Response::REJECTED;
        let (_, may_write) = operation.action.reads_and_writes();
        let is_correct_refusal =
            may_write && self.evidence.refusals.add(operation.key, response, kind == EventKind::Ok);
        let completed = Completed {
            worker,
            operation,
            node,
            begun,
            now,
            kind,
            is_rejected,
            is_correct_refusal,
        };
        self.evidence.note_completion(&completed, response);
        if kind != EventKind::Fail || is_rejected {
            self.faults.meet(begun, now);
        }
        real::note_completion(self, &completed, response);
    }
}
