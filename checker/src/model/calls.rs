//! Histories of objects other than registers: operations grouped by key.

use std::collections::HashMap;

use rustc_hash::FxHashMap;

use super::check::split;
use super::{Model, Operation};
use crate::call::{Call, Outcome};
use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::{Event, EventKind};
use crate::pair::Pairing;

/// The operations of one key, or of a part of a key.
pub type KeyCalls<O> = (Option<Datum>, Vec<Call<O>>);

/// The operations of each key, in the order of their invocations.
#[derive(Debug, Clone, PartialEq)]
pub struct CallHistory<O> {
    /// Keys in the order of their first invocations; `None` if the history has no keys. A part of a key is named by
    /// an element, or by `[key, element]`.
    pub keys: Vec<KeyCalls<O>>,
    /// Number of events, including those of the nemesis.
    pub event_count: u32,
    /// Position of the last `settled` event, with which the harness marks the end of all faults and writes.
    pub settled: Option<u32>,
}

/// An operation with its key.
type Keyed<O> = (Option<Datum>, Call<O>);

/// Builds a [`CallHistory`] from a sequence of events.
pub struct CallBuilder<'m, M: Model> {
    model: &'m M,
    /// The open operations, with their indices in `done`.
    open: Pairing<(usize, Call<Event>)>,
    /// All operations with their keys, in the order of their invocations; `None` for those that are still open or have
    /// no bearing on the object.
    done: Vec<Option<Keyed<M::Op>>>,
}

impl<'m, M: Model> CallBuilder<'m, M> {
    /// A builder without events.
    pub fn new(model: &'m M) -> Self {
        Self { model, open: Pairing::default(), done: Vec::new() }
    }

    /// Adds the next event. Nemesis events only count as positions, except for `settled`.
    pub fn push(&mut self, event: &Event) -> Result<(), ReadError> {
        let done = &mut self.done;
        let completed = self.open.push(event, |call| {
            done.push(None);
            Ok((done.len() - 1, call.with(event.clone())))
        })?;
        // Maelstrom marks the final reads, which follow a quiet period.
        if event.kind == EventKind::Invoke && event.extra("final?") == Some(&Datum::Bool(true)) {
            self.open.settled.get_or_insert(self.open.position - 1);
        }
        completed.map_or(Ok(()), |(call, outcome)| self.add(call, Some(event), outcome))
    }

    /// Describes the processes that continued after an operation of unknown outcome, if any did.
    pub(crate) fn successors(&self) -> Option<String> {
        self.open.successors()
    }

    /// Returns the history, grouped by key and, if the model is [local](Model::is_local), by element. Operations
    /// without a completion stay open.
    pub fn finish(mut self) -> Result<CallHistory<M::Op>, ReadError> {
        let open = std::mem::take(&mut self.open);
        let (event_count, settled) = (open.position, open.settled);
        for call in open.into_open() {
            self.add(call, None, Outcome::Info)?;
        }
        let mut keys: Vec<KeyCalls<M::Op>> = Vec::new();
        let mut places: HashMap<Option<String>, usize> = HashMap::new();
        // Keys are equal if they are printed alike, which is too slow to ask for every operation.
        let mut seen: FxHashMap<Option<Datum>, usize> = FxHashMap::default();
        for (key, call) in self.done.into_iter().flatten() {
            let place = seen.get(&key).copied().unwrap_or_else(|| {
                let place = *places.entry(key.as_ref().map(Datum::to_string)).or_insert(keys.len());
                *seen.entry(key.clone()).or_insert(place)
            });
            if place == keys.len() {
                keys.push((key, Vec::new()));
            }
            keys[place].1.push(call);
        }
        let keys = keys.into_iter().flat_map(|(key, calls)| split(self.model, key, calls));
        Ok(CallHistory { keys: keys.collect(), event_count, settled })
    }

    fn add(
        &mut self,
        (number, mut call): (usize, Call<Event>),
        completion: Option<&Event>,
        outcome: Outcome,
    ) -> Result<(), ReadError> {
        let operation = Operation { invocation: &call.op, completion, outcome };
        if let Some(op) = self.model.op(&operation)? {
            call.complete(outcome, self.open.position, completion.and_then(|event| event.time));
            self.done[number] = Some((call.op.key.clone(), call.with(op)));
        }
        Ok(())
    }
}
