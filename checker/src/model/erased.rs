//! Models without their types, so that one copy of the search, the minimiser, the explanations and the verifier serves
//! all of them.

use std::borrow::Cow;
use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::{Amount, CallBuilder, CallHistory, Hints, Model, VersionOrder};
use crate::anomaly::Anomaly;
use crate::budget::Budget;
use crate::call::{Call, OPEN};
use crate::datum::Datum;
use crate::error::ReadError;
use crate::hierarchy::Hierarchy;
use crate::plain::{Batches, for_each};
use crate::value::Value;
use crate::verdict::Engine;

/// A history of objects of any model.
pub(crate) struct ModelHistory {
    pub(crate) keys: Vec<Option<Datum>>,
    pub(crate) event_count: u32,
    /// Position of the `settled` event, if there is one.
    pub(crate) settled: Option<u32>,
    /// Notes on how the history was read, one clause each.
    pub(crate) notes: Vec<String>,
    /// Whether a write that the last reads missed may still arrive.
    pub(crate) is_open: bool,
    /// If the model only checks a rule of its own: the same keys under a model that checks linearizability, or why
    /// there is none.
    pub(crate) exact: Option<Result<Box<Self>, &'static str>>,
    objects: Box<dyn Objects>,
}

impl ModelHistory {
    /// Reads a history of `model` objects.
    pub(super) fn read<M>(model: M, batches: Batches) -> Result<Self, ReadError>
    where
        M: Model<Op: Send + Sync + 'static> + Send + Sync + 'static,
    {
        let (history, notes) = read_calls(&model, batches)?;
        Ok(Self::new(model, history, notes))
    }

    pub(super) fn new<M>(model: M, history: CallHistory<M::Op>, notes: Vec<String>) -> Self
    where
        M: Model<Op: Send + Sync + 'static> + Send + Sync + 'static,
    {
        let CallHistory { keys, event_count, settled } = history;
        let (keys, calls) = keys.into_iter().unzip();
        Self {
            keys,
            event_count,
            settled,
            notes,
            is_open: false,
            exact: None,
            objects: Box::new(TypedObjects { model, calls }),
        }
    }

    /// The operations on the object with this key, given by its index.
    pub(crate) fn part(&self, key: usize) -> Box<dyn Part + '_> {
        self.objects.part(key)
    }
}

/// Reads the operations of a model's objects, by key, with notes on how they were read.
pub(crate) fn read_calls<M: Model>(
    model: &M,
    batches: Batches,
) -> Result<(CallHistory<M::Op>, Vec<String>), ReadError> {
    let mut builder = CallBuilder::new(model);
    for_each(batches, &mut |entry| builder.push(&entry.whole()))?;
    let notes = builder.successors().into_iter().collect();
    Ok((builder.finish()?, notes))
}

trait Objects: Send + Sync {
    fn part(&self, key: usize) -> Box<dyn Part + '_>;
}

struct TypedObjects<M: Model> {
    model: M,
    calls: Vec<Vec<Call<M::Op>>>,
}

impl<M: Model<Op: Send + Sync> + Send + Sync> Objects for TypedObjects<M> {
    fn part(&self, key: usize) -> Box<dyn Part + '_> {
        Box::new(Typed::new(&self.model, &self.calls[key]))
    }
}

/// Some operations on one object of any model, in the order of their calls. They are identified by their indices.
pub(crate) trait Part {
    /// When the operations ran.
    fn calls(&self) -> Vec<Call>;
    /// The operations that are called before `until`, restricted to some elements (`None` for the whole object), and
    /// their indices. Operations that return later are open.
    fn rest(
        &self,
        ops: &[u32],
        elements: Option<&BTreeSet<Value>>,
        until: u32,
    ) -> (Vec<u32>, Box<dyn Part + '_>);
    /// Whether restricting the operations before `until` to these elements changes any of them.
    fn is_restricted_by(&self, elements: &BTreeSet<Value>, until: u32) -> bool;
    /// For each operation, the first one that equals it.
    fn first_equal(&self) -> Vec<u32>;
    /// The states of the object.
    fn states(&self) -> Box<dyn States + '_>;
    /// Applies one operation after another. Only the latest state is kept: all states of a growing string would take
    /// quadratic memory.
    fn in_sequence(&self) -> Box<dyn FnMut(u32) -> Result<(), String> + '_>;

    /// See [`Model::describe`].
    fn describe(&self, op: u32) -> String;
    /// See [`Model::is_read_only`].
    fn is_read_only(&self, op: u32) -> bool;
    /// See [`Model::learns_reads`].
    fn learns_reads(&self) -> bool;
    /// See [`Model::seems_to_read`].
    fn seems_to_read(&self, op: u32) -> bool;
    /// See [`Model::is_tested`].
    fn is_tested(&self) -> bool;
    /// See [`Model::elements`].
    fn elements(&self, op: u32) -> Vec<Value>;
    /// Whether the operation refers to all elements, such as a read of the whole object.
    fn is_of_all(&self, op: u32) -> bool;
    /// See [`Model::hints`].
    fn hints(&self) -> Hints;
    /// See [`Model::amount`].
    fn amounts(&self) -> Option<Vec<Call<Amount>>>;
    /// See [`Model::version_order`].
    fn version_order(&self, budget: Budget) -> Option<VersionOrder>;
    /// See [`Model::without_search`].
    fn without_search(&self) -> (Engine, &'static str);
    /// See [`Model::anomaly`].
    fn anomaly(&self, budget: Budget) -> Anomaly;
    /// See [`Model::hierarchy`].
    fn hierarchy(&self, settled: Option<u32>, budget: Budget) -> Hierarchy;
}

/// The states of an object that were reached so far, by number. The initial state is 0.
pub(crate) trait States {
    /// The state after an operation, or the reason why it is impossible.
    fn step(&mut self, state: u32, op: u32) -> Result<u32, String>;
    /// See [`Model::distance`].
    fn distance(&self, state: u32, op: u32) -> Option<u32>;
    /// Approximate size in bytes.
    fn bytes(&self) -> usize;
}

/// Operations with their model.
pub(crate) struct Typed<'a, M: Model> {
    model: &'a M,
    calls: Cow<'a, [Call<M::Op>]>,
}

impl<'a, M: Model> Typed<'a, M> {
    pub(crate) fn new(model: &'a M, calls: &'a [Call<M::Op>]) -> Self {
        Self { model, calls: calls.into() }
    }

    fn op(&self, op: u32) -> &M::Op {
        &self.calls[op as usize].op
    }
}

impl<M: Model> Part for Typed<'_, M> {
    fn calls(&self) -> Vec<Call> {
        self.calls.iter().map(|call| call.with(())).collect()
    }

    fn rest(
        &self,
        ops: &[u32],
        elements: Option<&BTreeSet<Value>>,
        until: u32,
    ) -> (Vec<u32>, Box<dyn Part + '_>) {
        let (mut numbers, mut calls) = (Vec::new(), Vec::new());
        for number in ops {
            let call = &self.calls[*number as usize];
            let op = match elements {
                _ if call.call >= until => None,
                Some(elements) => self.model.restrict(&call.op, elements),
                None => Some(call.op.clone()),
            };
            if let Some(op) = op {
                let ret = if call.ret > until { OPEN } else { call.ret };
                numbers.push(*number);
                calls.push(Call { ret, ..call.with(op) });
            }
        }
        (numbers, Box::new(Typed { model: self.model, calls: calls.into() }))
    }

    fn is_restricted_by(&self, elements: &BTreeSet<Value>, until: u32) -> bool {
        let mut before = self.calls.iter().filter(|call| call.call < until);
        before.any(|call| self.model.restrict(&call.op, elements).as_ref() != Some(&call.op))
    }

    fn first_equal(&self) -> Vec<u32> {
        let mut first = FxHashMap::default();
        (0..).zip(&*self.calls).map(|(n, call)| *first.entry(&call.op).or_insert(n)).collect()
    }

    fn states(&self) -> Box<dyn States + '_> {
        let initial = self.model.initial();
        Box::new(Reached {
            part: self,
            bytes: self.model.bytes(&initial),
            numbers: FxHashMap::from_iter([(initial.clone(), 0)]),
            states: vec![initial],
        })
    }

    fn in_sequence(&self) -> Box<dyn FnMut(u32) -> Result<(), String> + '_> {
        let mut state = self.model.initial();
        Box::new(move |op| self.model.advance(&mut state, self.op(op)))
    }

    fn describe(&self, op: u32) -> String {
        self.model.describe(self.op(op))
    }

    fn is_read_only(&self, op: u32) -> bool {
        self.model.is_read_only(self.op(op))
    }

    fn learns_reads(&self) -> bool {
        self.model.learns_reads()
    }

    fn seems_to_read(&self, op: u32) -> bool {
        self.model.seems_to_read(self.op(op))
    }

    fn is_tested(&self) -> bool {
        self.model.is_tested(&self.calls)
    }

    fn elements(&self, op: u32) -> Vec<Value> {
        self.model.elements(self.op(op))
    }

    fn is_of_all(&self, op: u32) -> bool {
        self.model.restrict(self.op(op), &BTreeSet::new()).is_some()
    }

    fn hints(&self) -> Hints {
        self.model.hints(&self.calls)
    }

    fn amounts(&self) -> Option<Vec<Call<Amount>>> {
        self.calls.iter().map(|call| Some(call.with(self.model.amount(&call.op)?))).collect()
    }

    fn version_order(&self, budget: Budget) -> Option<VersionOrder> {
        self.model.version_order(&self.calls, budget)
    }

    fn without_search(&self) -> (Engine, &'static str) {
        self.model.without_search()
    }

    fn anomaly(&self, budget: Budget) -> Anomaly {
        self.model.anomaly(&self.calls, budget)
    }

    fn hierarchy(&self, settled: Option<u32>, budget: Budget) -> Hierarchy {
        self.model.hierarchy(&self.calls, settled, budget)
    }
}

struct Reached<'a, M: Model> {
    part: &'a Typed<'a, M>,
    states: Vec<M::State>,
    numbers: FxHashMap<M::State, u32>,
    bytes: usize,
}

impl<M: Model> States for Reached<'_, M> {
    fn step(&mut self, state: u32, op: u32) -> Result<u32, String> {
        let model = self.part.model;
        let next = model.step(&self.states[state as usize], self.part.op(op))?;
        if let Some(number) = self.numbers.get(&next) {
            return Ok(*number);
        }
        let number = self.states.len() as u32;
        self.bytes += model.bytes(&next);
        self.states.push(next.clone());
        self.numbers.insert(next, number);
        Ok(number)
    }

    fn distance(&self, state: u32, op: u32) -> Option<u32> {
        self.part.model.distance(&self.states[state as usize], self.part.op(op))
    }

    fn bytes(&self) -> usize {
        self.bytes
    }
}
