//! Old items whose paths lead to other items today. The crate `quorate-checker-dff405d` has them at these paths.

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::hash::Hash;

use crate::model::{self, Hints, Operation, VersionOrder};
use crate::{
    Anomaly, Budget, Call, Event, KeyHistory, Outcome, ReadError, RegisterOptions, Staleness,
    Value, Values,
};

#[deprecated = "use `staleness` of quorate-checker, which takes a budget"]
pub fn staleness(
    key: &KeyHistory,
    values: &Values,
    rules: &RegisterOptions,
) -> Result<Staleness, &'static str> {
    crate::staleness(key, values, rules, Budget::GENEROUS)
}

/// [`model::Model`], with the events of an operation as three parameters, and without budgets.
#[deprecated = "use `model::Model` of quorate-checker"]
pub trait Model {
    type Op: Clone + Eq + Hash + Debug;
    type State: Clone + Eq + Hash + Debug;

    fn initial(&self) -> Self::State;

    fn op(
        &self,
        invocation: &Event,
        completion: Option<&Event>,
        outcome: Outcome,
    ) -> Result<Option<Self::Op>, ReadError>;

    fn step(&self, state: &Self::State, op: &Self::Op) -> Result<Self::State, String>;

    fn is_read_only(&self, op: &Self::Op) -> bool;

    fn describe(&self, op: &Self::Op) -> String;

    fn elements(&self, _op: &Self::Op) -> Vec<Value> {
        Vec::new()
    }

    fn restrict(&self, op: &Self::Op, _elements: &BTreeSet<Value>) -> Option<Self::Op> {
        Some(op.clone())
    }

    fn hints(&self, calls: &[Call<Self::Op>]) -> Hints {
        Hints { seen: vec![Some(0); calls.len()], in_order: false }
    }

    fn version_order(&self, _calls: &[Call<Self::Op>]) -> Option<VersionOrder> {
        None
    }

    fn anomaly(&self, _calls: &[Call<Self::Op>]) -> Anomaly {
        Anomaly::Contradiction
    }

    fn bytes(&self, _state: &Self::State) -> usize {
        200
    }

    fn is_local(&self) -> bool {
        false
    }
}

#[doc(hidden)]
#[diagnostic::do_not_recommend]
impl<M: Model> model::Model for M {
    type Op = M::Op;
    type State = M::State;

    fn initial(&self) -> M::State {
        Model::initial(self)
    }

    fn op(&self, operation: &Operation) -> Result<Option<M::Op>, ReadError> {
        Model::op(self, operation.invocation, operation.completion, operation.outcome)
    }

    fn step(&self, state: &M::State, op: &M::Op) -> Result<M::State, String> {
        Model::step(self, state, op)
    }

    fn is_read_only(&self, op: &M::Op) -> bool {
        Model::is_read_only(self, op)
    }

    fn describe(&self, op: &M::Op) -> String {
        Model::describe(self, op)
    }

    fn elements(&self, op: &M::Op) -> Vec<Value> {
        Model::elements(self, op)
    }

    fn restrict(&self, op: &M::Op, elements: &BTreeSet<Value>) -> Option<M::Op> {
        Model::restrict(self, op, elements)
    }

    fn hints(&self, calls: &[Call<M::Op>]) -> Hints {
        Model::hints(self, calls)
    }

    fn version_order(&self, calls: &[Call<M::Op>], _: Budget) -> Option<VersionOrder> {
        Model::version_order(self, calls)
    }

    fn anomaly(&self, calls: &[Call<M::Op>], _: Budget) -> Anomaly {
        Model::anomaly(self, calls)
    }

    fn bytes(&self, state: &M::State) -> usize {
        Model::bytes(self, state)
    }

    fn is_local(&self) -> bool {
        Model::is_local(self)
    }
}
