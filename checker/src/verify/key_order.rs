//! Verifies that no transaction reads or writes an older version of a register than an earlier transaction did.

use std::collections::{BTreeMap, HashMap};

use super::Rejection;
use super::replay::Effect;
use crate::model::KeyOrder;
use crate::transactions::TransactionHistory;

/// The invocation or completion of a transaction that read or wrote a version.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Event {
    /// The key, and the process if only its order counts.
    group: (u32, Option<u32>),
    position: u32,
    is_completion: bool,
    number: u32,
    /// `None` for the initial value.
    writer: Option<u32>,
}

/// The versions that transactions accessed, by key and time. Empty if the history has no key order.
pub(super) struct Accessed(Vec<Event>);

impl Accessed {
    pub(super) fn new(
        history: &TransactionHistory,
        effects: &BTreeMap<u32, Effect>,
    ) -> Result<Self, Rejection> {
        let Some(order) = history.key_order else { return Ok(Self(Vec::new())) };
        let mut writers: HashMap<_, Vec<u32>> = HashMap::new();
        for (number, effect) in effects {
            for (key, values) in &effect.written {
                writers.entry((*key, values)).or_default().push(*number);
            }
        }
        let mut events = Vec::new();
        for (&number, effect) in effects {
            let mut versions: Vec<_> =
                effect.written.iter().map(|(key, _)| (*key, Some(number))).collect();
            for found in &effect.found {
                let writers = writers.get(&(found.key, &found.values)).into_iter().flatten();
                let others =
                    writers.filter(|writer| **writer != number).map(|writer| Some(*writer));
                let mut sources = others.chain(found.is_initial.then_some(None));
                versions.extend(sources.next().map(|writer| (found.key, writer)));
                if sources.next().is_some() {
                    let why = "it read a value that was written twice".to_owned();
                    return Err(Rejection::Impossible { op: number, why });
                }
            }
            let transaction = history.of(number);
            for (key, writer) in versions {
                let group = (key, (order == KeyOrder::Sequential).then_some(transaction.process));
                for (position, is_completion) in
                    [(transaction.call, false), (transaction.ret, true)]
                {
                    events.push(Event { group, position, is_completion, number, writer });
                }
            }
        }
        events.sort_unstable();
        Ok(Self(events))
    }

    /// The transactions from which others read.
    pub(super) fn sources(&self) -> impl Iterator<Item = u32> {
        self.0.iter().filter_map(|event| event.writer.filter(|writer| *writer != event.number))
    }

    /// Checks a prefix of a commit order, given the position of each transaction in it.
    pub(super) fn check(&self, place: impl Fn(u32) -> Option<usize>) -> Result<(), Rejection> {
        for events in self.0.chunk_by(|one, other| one.group == other.group) {
            let mut newest = None;
            for event in events {
                let version = event.writer.map(|writer| place(writer).unwrap_or(usize::MAX));
                if event.is_completion {
                    newest = newest.max(version);
                } else if version < newest {
                    return Err(Rejection::OutOfOrder(event.number));
                }
            }
        }
        Ok(())
    }
}
