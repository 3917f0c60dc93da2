//! Jepsen's test for anti-dependency cycles through predicates (G2 in Adya, "Weak consistency", MIT 1999): insert.

use super::events::unknown_function;
use super::{Call, Model, Object, Operation};
use crate::anomaly::Anomaly;
use crate::budget::Budget;
use crate::call::Outcome;
use crate::error::ReadError;

/// The rows that match a predicate, initially none. Each `insert` is a transaction that selects them, fails if there
/// are any, and inserts one otherwise. In a serializable store, at most one commits.
#[derive(Debug, Clone, Copy)]
pub struct AdyaG2;

impl Model for AdyaG2 {
    /// Whether the insert committed. One that failed is always legal, but shows that the store was put to the test.
    type Op = bool;
    /// Whether a row matches.
    type State = bool;

    fn initial(&self) -> bool {
        false
    }

    fn op(&self, operation: &Operation) -> Result<Option<bool>, ReadError> {
        match (operation.f(), operation.outcome) {
            ("insert", Outcome::Info) => Ok(None),
            ("insert", outcome) => Ok(Some(outcome == Outcome::Ok)),
            _ => Err(unknown_function(operation.invocation, Object::AdyaG2)),
        }
    }

    fn step(&self, has_row: &bool, committed: &bool) -> Result<bool, String> {
        if *has_row && *committed {
            return Err("a row already matches its predicate".to_owned());
        }
        Ok(*has_row || *committed)
    }

    fn is_read_only(&self, committed: &bool) -> bool {
        !committed
    }

    fn is_tested(&self, calls: &[Call<bool>]) -> bool {
        calls.len() > 1 && calls.iter().any(|call| call.op)
    }

    fn describe(&self, committed: &bool) -> String {
        if *committed { "insert" } else { "failed insert" }.to_owned()
    }

    fn anomaly(&self, _: &[Call<bool>], _: Budget) -> Anomaly {
        Anomaly::G2
    }
}
