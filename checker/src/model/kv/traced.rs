//! The store with gets that know their origins, so that a counterexample can be restricted to a few written values.
//!
//! [`Kv`] itself cannot do that: which pieces a string consists of depends on everything that was written to the key.

use std::collections::BTreeSet;

use super::origin::{Origin, Pieces, trace};
use super::{Kv, KvOp, order};
use crate::budget::Budget;
use crate::call::Call;
use crate::error::ReadError;
use crate::model::{HistoryOptions, Model, ModelHistory, Operation, VersionOrder, read_calls};
use crate::plain::Batches;
use crate::value::Value;
use crate::verdict::Engine;

/// Up to this many elements, comparing a piece with each is faster than copying it for a lookup.
const FEW: usize = 8;

/// Reads the history of a store, and traces its gets.
pub(in crate::model) fn read(
    reading: &HistoryOptions,
    batches: Batches,
) -> Result<ModelHistory, ReadError> {
    reading.no_initial()?;
    let (mut history, notes) = read_calls(&Traced, batches)?;
    for (_, calls) in &mut history.keys {
        let origins = trace(calls.iter().map(|call| &call.op.0));
        for (call, origin) in calls.iter_mut().zip(origins) {
            call.op.1 = origin;
        }
    }
    Ok(ModelHistory::new(Traced, history, notes))
}

/// [`Kv`], whose elements are the values that were put or appended.
pub(super) struct Traced;

impl Model for Traced {
    type Op = (KvOp, Origin);
    type State = String;

    fn initial(&self) -> String {
        Kv.initial()
    }

    fn op(&self, operation: &Operation) -> Result<Option<Self::Op>, ReadError> {
        Ok(Kv.op(operation)?.map(|op| (op, Origin::Unknown)))
    }

    fn step(&self, state: &String, op: &Self::Op) -> Result<String, String> {
        match op {
            (KvOp::Get(found), Origin::Nowhere(end)) if **found != **state => {
                Err(format!("no puts and appends explain its end, {:?}", &found[*end..]))
            }
            (op, _) => Kv.step(state, op),
        }
    }

    fn is_read_only(&self, (op, _): &Self::Op) -> bool {
        Kv.is_read_only(op)
    }

    fn observes(&self, (op, _): &Self::Op) -> bool {
        Kv.observes(op)
    }

    fn describe(&self, (op, _): &Self::Op) -> String {
        Kv.describe(op)
    }

    /// A get only names the element without which its restriction is nothing.
    fn elements(&self, op: &Self::Op) -> Vec<Value> {
        let element = match op {
            (KvOp::Put(value) | KvOp::Append(value), _) => Some(&**value),
            (KvOp::Get(found), Origin::Nowhere(_)) => Some(&**found),
            (KvOp::Get(found), Origin::Only(pieces)) => pieces.put(found),
            (KvOp::Get(_), Origin::Unknown) => None,
        };
        element.map(Value::text).into_iter().collect()
    }

    /// In a legal order, the writes before a get end with its put and its appends. So if that put is kept, the get
    /// still returns the put and those appends that are kept. Of other gets nothing is known.
    fn restrict(&self, op: &Self::Op, elements: &BTreeSet<Value>) -> Option<Self::Op> {
        let is_kept = |value: &str| {
            if elements.len() > FEW {
                return elements.contains(&Value::text(value));
            }
            elements.iter().any(|element| matches!(element, Value::Text(text) if **text == *value))
        };
        match op {
            (KvOp::Put(value) | KvOp::Append(value), _)
            | (KvOp::Get(value), Origin::Nowhere(_)) => is_kept(value).then(|| op.clone()),
            (KvOp::Get(found), Origin::Only(pieces)) if pieces.put(found).is_none_or(is_kept) => {
                let mut rest = pieces.put(found).unwrap_or_default().to_owned();
                let ends = pieces.appends(found).filter(|end| is_kept(end)).map(|end| {
                    rest.push_str(end);
                    rest.len()
                });
                let pieces = Pieces { ends: ends.collect(), ..*pieces };
                Some((KvOp::Get(rest.into()), Origin::Only(pieces)))
            }
            (KvOp::Get(_), _) => None,
        }
    }

    fn version_order(&self, calls: &[Call<Self::Op>], _: Budget) -> Option<VersionOrder> {
        let calls: Vec<_> = calls.iter().map(|call| call.with((&call.op.0, &call.op.1))).collect();
        order::decide(&calls)
    }

    fn without_search(&self) -> (Engine, &'static str) {
        Kv.without_search()
    }

    fn bytes(&self, state: &String) -> usize {
        Kv.bytes(state)
    }
}
