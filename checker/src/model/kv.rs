//! A key-value store of strings: get, put and append, as in Porcupine's test data.

mod blocks;
mod order;
mod origin;
#[cfg(test)]
mod tests;
mod traced;
mod writers;

pub(super) use traced::read;

use super::events::{unknown_function, wrong_value};
use super::{Model, Object, Operation, VersionOrder};
use crate::budget::Budget;
use crate::call::Call;
use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::Event;
use crate::verdict::Engine;

/// One key of a string store. Keys are checked separately, so the state is a single string, initially empty.
///
/// If the gets show the order of the writes, a valid history needs no search. In a
/// [`LoadedHistory`](crate::LoadedHistory) an invalid one needs none either, and its counterexample is restricted to a
/// few values.
#[derive(Debug, Clone, Copy)]
pub struct Kv;

/// An operation of a [`Kv`] store.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum KvOp {
    /// Returns the string.
    Get(Box<str>),
    /// Replaces the string.
    Put(Box<str>),
    /// Appends to the string.
    Append(Box<str>),
}

impl KvOp {
    /// The value that is put or appended.
    fn written(&self) -> Option<&str> {
        match self {
            Self::Get(_) => None,
            Self::Put(value) | Self::Append(value) => Some(value),
        }
    }

    fn is_empty_append(&self) -> bool {
        matches!(self, Self::Append(end) if end.is_empty())
    }
}

impl Model for Kv {
    type Op = KvOp;
    type State = String;

    fn initial(&self) -> String {
        String::new()
    }

    fn op(&self, operation: &Operation) -> Result<Option<KvOp>, ReadError> {
        let text = |event: &Event| match &event.value {
            Datum::Text(text) => Ok(text.clone()),
            other => Err(wrong_value(event, other, "a string")),
        };
        let op = match operation.f() {
            "get" => {
                let Some(completion) = operation.result() else { return Ok(None) };
                KvOp::Get(text(completion)?)
            }
            "put" => KvOp::Put(text(operation.invocation)?),
            "append" => KvOp::Append(text(operation.invocation)?),
            _ => return Err(unknown_function(operation.invocation, Object::Kv)),
        };
        Ok(operation.unless_failed(op))
    }

    fn step(&self, state: &String, op: &KvOp) -> Result<String, String> {
        match op {
            KvOp::Get(found) if **found == **state => Ok(state.clone()),
            KvOp::Get(_) => Err(format!("the string is {state:?}")),
            KvOp::Put(new) => Ok(new.to_string()),
            KvOp::Append(end) => Ok(format!("{state}{end}")),
        }
    }

    fn is_read_only(&self, op: &KvOp) -> bool {
        matches!(op, KvOp::Get(_))
    }

    fn observes(&self, op: &KvOp) -> bool {
        matches!(op, KvOp::Get(_))
    }

    fn describe(&self, op: &KvOp) -> String {
        match op {
            KvOp::Get(found) => format!("get of {found:?}"),
            KvOp::Put(new) => format!("put of {new:?}"),
            KvOp::Append(end) => format!("append of {end:?}"),
        }
    }

    fn version_order(&self, calls: &[Call<KvOp>], _: Budget) -> Option<VersionOrder> {
        let origins = origin::trace(calls.iter().map(|call| &call.op));
        let traced = calls.iter().zip(&origins).map(|(call, origin)| call.with((&call.op, origin)));
        // This model has no elements, so only a search can prove a contradiction.
        order::decide(&traced.collect::<Vec<_>>())
            .filter(|decided| matches!(decided, VersionOrder::Linearization(_)))
    }

    fn without_search(&self) -> (Engine, &'static str) {
        (Engine::VersionOrder, "the gets show the order of the puts and appends")
    }

    fn bytes(&self, state: &String) -> usize {
        // Each state is stored twice.
        2 * (state.len() + 100)
    }
}
