//! What a run collects besides its history. It shows the judge what was tested, and the final reads what to wait for.

use std::collections::BTreeSet;

use quorate_harness::client::{Action, Operation, Response};
use quorate_harness::protocol::{Key, NodeSet};
use quorate_workload::Workload;

use super::acknowledged::Acknowledged;
use super::awaited::Awaited;
use super::completions::Completed;
use super::refusals::Refusals;
use super::versions::Versions;
use super::written_once::WrittenOnce;
use crate::evidence::StoreEvidence;
use crate::ledgers::Ledgers;
use crate::runner::ResponseCounts;
use crate::timing::Timing;

#[derive(Clone)]
pub(super) struct Evidence {
    /// The latencies, and when the cluster served clients.
    pub(super) timing: Timing,
    pub(super) store: StoreEvidence,
    pub(super) seen: ResponseCounts,
    /// The nodes through which an operation succeeded.
    pub(super) served: NodeSet,
    /// The objects that clients have used.
    pub(super) keys: BTreeSet<Key>,
    pub(super) versions: Versions,
    pub(super) refusals: Refusals,
    /// An object of which a node said in the final reads that its table or stream does not exist.
    pub(super) denied: Option<Key>,
    /// These three are `None` unless the run looks for lost writes in their way.
    pub(super) written_once: Option<WrittenOnce>,
    pub(super) acknowledged: Option<Acknowledged>,
    pub(super) awaited: Option<Awaited>,
}

impl Evidence {
    pub(super) fn new(workload: &Workload) -> Self {
        let mut timing = Timing::default();
        timing.service.split(0);
        Self {
            timing,
            store: StoreEvidence { ledgers: Ledgers::new(workload), ..StoreEvidence::default() },
            seen: ResponseCounts::default(),
            served: NodeSet::EMPTY,
            keys: BTreeSet::new(),
            versions: Versions::default(),
            refusals: Refusals::new(workload),
            denied: None,
            written_once: WrittenOnce::new(workload),
            acknowledged: Acknowledged::new(workload),
            awaited: Awaited::new(workload),
        }
    }

    /// Whether any operation has succeeded.
    pub(super) fn has_succeeded(&self) -> bool {
        !self.timing.is_empty()
    }

    #[inline]
    pub(super) fn note_invocation(&mut self, worker: u32, operation: Operation) {
        self.versions.begin(worker, operation.key);
        self.keys.insert(operation.key);
        if let Action::Transact(transaction) = operation.action {
            self.keys.extend(transaction.other_keys());
        }
    }

    /// Counts a completion as a service or an outage, and remembers what it has written.
    #[inline]
    pub(super) fn note_completion(&mut self, completed: &Completed, response: &Response) {
        let Completed { worker, operation, node, begun, now, kind, .. } = *completed;
        let (reads, changes) = completed.reads_and_changes();
        self.timing.service.add(begun, node, (reads, changes), completed.is_answered());
        if changes || completed.is_correct_refusal {
            self.timing.service.add_write(&(begun..now), completed.is_answered());
        }
        if let Some(once) = &mut self.written_once {
            once.complete(worker, operation.action, completed.is_ok());
        }
        if let Some(acknowledged) = &mut self.acknowledged {
            acknowledged.add(operation, kind, begun, now);
        }
        if let Some(ledgers) = &mut self.store.ledgers {
            ledgers.add(operation, kind, response);
        }
        if let Some(awaited) = &mut self.awaited {
            awaited.add(operation, kind, response, begun..now);
        }
    }
}
