//! The interface to the keys of a history of any object. Operations are identified by event positions.

use super::{Decision, Finding, KeyResult};
use crate::call::{Call, OPEN};
use crate::certificate::{CitedCall, KeyCertificate};
use crate::datum::Datum;
use crate::gap::Gap;
use crate::hierarchy::Consistency;
use crate::staleness::Staleness;
use crate::transactions::Isolation;
use crate::verdict::{Budget, Verdict};
use crate::verify::Rejection;

pub(super) const NO_REGISTER: &str = "the object is not a register";
pub(super) const OWN_RULE: &str = "the object's own rule holds, but more cannot be checked";

/// The keys of a history of any object.
pub(super) trait Keys: Send + Sync {
    /// Stops taking the reads after a `settled` event for final ones.
    fn forget_final_reads(&mut self) {}
    /// What the model has noted about the history.
    fn notes(&self) -> &[String] {
        &[]
    }

    fn name(&self, number: usize) -> Datum;
    fn op_count(&self, number: usize) -> usize;
    /// The gap that the checks so far have revealed.
    fn gap_of_check(&self) -> Option<Gap> {
        None
    }
    /// Whether any operation could reveal a violation.
    fn could_fail(&self) -> bool {
        true
    }
    /// Whether any operation could reveal a violation of a weaker consistency model.
    fn could_violate(&self, _: Consistency) -> bool {
        true
    }
    /// Whether a session guarantee holds on some key only if the writes of a process took effect out of order.
    fn needs_reordered_writes(&self, _: Consistency) -> bool {
        false
    }
    /// Whether the counterexample of a key is a read of deleted data.
    fn is_zombie_read(&self, _number: usize, _: &Finding) -> bool {
        false
    }
    fn check(&self, keys: Vec<usize>, budget: Budget) -> Box<dyn Iterator<Item = KeyResult> + '_>;
    /// Checks the consistency models weaker than linearizability that are defined for the object, at least the wanted.
    fn hierarchy(
        &self,
        _number: usize,
        _wanted: &[Consistency],
        _linearizable: Verdict,
        _: Budget,
    ) -> Vec<(Consistency, Decision)> {
        Vec::new()
    }
    /// Checks a key that keeps the rule of its object for linearizability.
    fn linearizability(&self, _number: usize, _: Budget) -> Decision {
        Decision::Undecided(OWN_RULE)
    }
    /// Checks transactions against an isolation level; `None` for other objects.
    fn at_level(&self, _: Isolation, _: Budget) -> Option<KeyResult> {
        None
    }
    /// Verifies a proof for an isolation level.
    fn verify_level(&self, _: Isolation, _: &KeyCertificate) -> Result<(), Rejection> {
        Err(Rejection::NoTransactions)
    }
    /// Measures the staleness of a register's reads, or returns the reason why it is undefined.
    fn staleness(&self, _number: usize, _: Budget) -> Result<Staleness, &'static str> {
        Err(NO_REGISTER)
    }
    fn verify(&self, number: usize, key: &KeyCertificate) -> Result<(), Rejection>;
}

/// Finds an operation by the position of its invocation. The operations must be in the order of their invocations.
pub(super) fn called_at<O>(
    ops: &[O],
    call: u32,
    position: impl Fn(&O) -> u32,
) -> Result<u32, Rejection> {
    let found = ops.binary_search_by_key(&call, position);
    found.map(|op| op as u32).map_err(|_| Rejection::NoSuchOperation(call))
}

/// Cites these operations, given by their indices, by the positions of their invocations.
pub(super) fn cite<O>(calls: &[Call<O>], ops: &[u32]) -> Vec<CitedCall> {
    ops.iter().map(|op| CitedCall { call: calls[*op as usize].call, as_write: false }).collect()
}

/// The position of the last return of these operations; [`OPEN`] if none of them returned.
pub(super) fn last_return<O>(calls: &[Call<O>], ops: &[u32]) -> u32 {
    let returns = ops.iter().map(|op| calls[*op as usize].ret).filter(|ret| *ret != OPEN);
    returns.max().unwrap_or(OPEN)
}
