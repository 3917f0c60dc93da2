//! Sequential specifications.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::hash::Hash;

use super::Amount;
use crate::anomaly::Anomaly;
use crate::budget::Budget;
use crate::call::{Call, Outcome};
use crate::error::ReadError;
use crate::event::Event;
use crate::hierarchy::Hierarchy;
use crate::tested::ReadAfterWrite;
use crate::value::Value;
use crate::verdict::Engine;

/// The events of an operation.
#[derive(Debug, Clone, Copy)]
pub struct Operation<'e> {
    /// The invocation, with the argument.
    pub invocation: &'e Event,
    /// The completion, with the result; `None` if the operation was open at the end of the history.
    pub completion: Option<&'e Event>,
    /// The outcome.
    pub outcome: Outcome,
}

impl<'e> Operation<'e> {
    /// The name of the function.
    pub fn f(&self) -> &'e str {
        &self.invocation.f
    }

    /// The completion, if the operation definitely took effect.
    pub fn result(&self) -> Option<&'e Event> {
        self.completion.filter(|_| self.outcome == Outcome::Ok)
    }

    /// `op`, unless the operation definitely failed.
    pub fn unless_failed<T>(&self, op: T) -> Option<T> {
        (self.outcome != Outcome::Fail).then_some(op)
    }
}

/// The sequential specification of an object.
pub trait Model {
    /// An operation with its argument and result.
    type Op: Clone + Eq + Hash + Debug;
    /// The state of the object.
    type State: Clone + Eq + Hash + Debug;

    /// The state before the first operation.
    fn initial(&self) -> Self::State;

    /// Parses an operation. `None` if it has no bearing on the object, such as a failed operation.
    fn op(&self, operation: &Operation) -> Result<Option<Self::Op>, ReadError>;

    /// The state after the operation, or the reason why the operation is impossible in this state.
    fn step(&self, state: &Self::State, op: &Self::Op) -> Result<Self::State, String>;

    /// Like [`step`](Self::step), but in place. Worth implementing if copying a state takes long.
    fn advance(&self, state: &mut Self::State, op: &Self::Op) -> Result<(), String> {
        *state = self.step(state, op)?;
        Ok(())
    }

    /// Whether the operation never changes the state.
    fn is_read_only(&self, op: &Self::Op) -> bool;

    /// Whether [`is_read_only`](Self::is_read_only) only tells what the steps so far have shown. Searches then do not
    /// rely on it.
    #[doc(hidden)]
    fn learns_reads(&self) -> bool {
        false
    }

    /// For such a model, whether no operation with this one's function has changed a state so far. It only decides what a
    /// search tries first.
    #[doc(hidden)]
    fn seems_to_read(&self, _op: &Self::Op) -> bool {
        false
    }

    /// Whether the operation's result depends on the state, so that it may contradict other operations. `true` by
    /// default.
    fn observes(&self, _op: &Self::Op) -> bool {
        true
    }

    /// Whether some result among these calls could have contradicted the others. By default, this takes an operation
    /// that observes after another one has changed the state.
    fn is_tested(&self, calls: &[Call<Self::Op>]) -> bool {
        ReadAfterWrite::is_among(calls, |op| (self.observes(op), !self.is_read_only(op)))
    }

    /// Describes the operation so that the text can follow "process 3's", such as "read of 7".
    fn describe(&self, op: &Self::Op) -> String;

    /// The elements that the operation refers to: members of a set, values in a queue, registers. Empty for objects
    /// that are not collections.
    fn elements(&self, _op: &Self::Op) -> Vec<Value> {
        Vec::new()
    }

    /// Restricts the operation to these elements; `None` if nothing remains.
    ///
    /// For any elements, restricting a legal sequence of operations must give a legal sequence, possibly after
    /// removing some operations of unknown outcome. Restricting twice must equal restricting to the intersection.
    /// So if a restricted history is invalid, the whole history is; this keeps counterexamples small.
    fn restrict(&self, op: &Self::Op, _elements: &BTreeSet<Value>) -> Option<Self::Op> {
        Some(op.clone())
    }

    /// Hints from the whole history about when its operations took effect. None by default.
    fn hints(&self, calls: &[Call<Self::Op>]) -> Hints {
        Hints { seen: vec![Some(0); calls.len()], in_order: false }
    }

    /// How far a state is from one that explains a read-only operation, such as the number of parts that differ; 0 if it may. Searches
    /// try moves that come closer first. `None` by default, or if it cannot be told.
    fn distance(&self, _state: &Self::State, _op: &Self::Op) -> Option<u32> {
        None
    }

    /// For an object whose state is one number: what the operation adds to it and has found, relative to the initial
    /// state. This allows a much quicker search. `None` by default.
    fn amount(&self, _op: &Self::Op) -> Option<Amount> {
        None
    }

    /// Decides without a search if the operations reveal their order, for instance by versions. `None` by default,
    /// or if undecided, as when the check is cancelled.
    fn version_order(&self, _calls: &[Call<Self::Op>], _budget: Budget) -> Option<VersionOrder> {
        None
    }

    /// The engine name and the reason for a decision by [`version_order`](Self::version_order).
    fn without_search(&self) -> (Engine, &'static str) {
        (Engine::VersionOrder, "every operation that took effect names its version")
    }

    /// The anomaly of an invalid history, as far as it can be determined within the budget.
    fn anomaly(&self, _calls: &[Call<Self::Op>], _budget: Budget) -> Anomaly {
        Anomaly::Contradiction
    }

    /// Checks consistency models weaker than linearizability, as far as they are defined for the object. `settled` is
    /// the position of the `settled` event, if there is one. Models are undecided once the budget is used up.
    fn hierarchy(
        &self,
        _calls: &[Call<Self::Op>],
        _settled: Option<u32>,
        _budget: Budget,
    ) -> Hierarchy {
        Vec::new()
    }

    /// Approximate size of a state in bytes, excluding data shared with other states.
    fn bytes(&self, _state: &Self::State) -> usize {
        200
    }

    /// Whether elements are independent: a sequence of operations is legal if its restriction to each single
    /// element is. A `CallBuilder` then separates elements unless an operation acts on several of them.
    fn is_local(&self) -> bool {
        false
    }
}

/// When operations appear to have taken effect. Trying them in this order finds a linearization sooner, if there is
/// one.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Hints {
    /// For each operation, a position on any scale by which its effect has been observed. `None` if it was never
    /// observed and a linearization remains valid without it; if its outcome is unknown too, the search ignores it.
    pub seen: Vec<Option<u32>>,
    /// Whether operations must take effect in the order in which they were observed, like appends to a list.
    pub in_order: bool,
}

/// The result of [`Model::version_order`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum VersionOrder {
    /// An order of the operations that explains all of them.
    Linearization(Vec<u32>),
    /// The same, if the model has found it with a beam search of its own.
    Searched(Vec<u32>),
    /// The history restricted to these elements is invalid.
    Contradiction(BTreeSet<Value>),
}
