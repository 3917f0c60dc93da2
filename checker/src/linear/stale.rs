//! Reads that are wrong on their own: they returned a value whose write had not begun, or missed a write that had
//! completed before they began.
//!
//! Without such reads, the register is at least weakly regular. They are the most informative violations, and are
//! found in O(n log n) even if the search took long to find any violation.

use std::collections::hash_map::Entry;

use rustc_hash::FxHashMap;

use super::item::{Action, Item};
use crate::value::ValueId;

/// A read, and an acknowledged write that it missed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Stale {
    pub(crate) read: u32,
    pub(crate) missed: u32,
}

/// Finds the first stale read of a register.
pub(crate) fn find(mut items: impl Iterator<Item = Item> + Clone) -> Option<Stale> {
    let index = Index::new(items.clone());
    items.find_map(|item| index.stale(&item))
}

/// Finds the first observer that ended before any write of its value began.
pub(crate) fn find_sourceless(
    items: impl Iterator<Item = Item> + Clone,
    initial: ValueId,
) -> Option<u32> {
    let sources = Sources::new(items.clone(), initial);
    items.into_iter().find(|item| sources.lack(item)).map(|item| item.op)
}

/// The call of the first write of each value.
pub(crate) struct Sources {
    initial: ValueId,
    first_call: FxHashMap<ValueId, u32>,
}

impl Sources {
    pub(crate) fn new(items: impl Iterator<Item = Item>, initial: ValueId) -> Self {
        let mut first_call: FxHashMap<ValueId, u32> = FxHashMap::default();
        for item in items {
            if let Some(value) = item.action.leaves() {
                first_call.entry(value).or_insert(item.call);
            }
        }
        Self { initial, first_call }
    }

    /// Whether an operation certainly observed a value before any write of it began.
    pub(crate) fn lack(&self, item: &Item) -> bool {
        item.action.observes().is_some_and(|value| {
            value != self.initial
                && !item.is_optional()
                && self.first_call.get(&value).is_none_or(|call| *call > item.ret)
        })
    }
}

/// An index of writes and reads by value and time that detects stale reads.
pub(crate) struct Index {
    /// Writers of each value by call, with the latest return so far.
    writers: FxHashMap<ValueId, Vec<(u32, u32)>>,
    /// Acknowledged writes by return, with the latest call so far, its operation and value.
    acknowledged: Vec<(u32, (u32, u32, ValueId))>,
    /// The latest call of an observer of each value.
    observed: FxHashMap<ValueId, u32>,
}

impl Index {
    pub(crate) fn new(items: impl Iterator<Item = Item> + Clone) -> Self {
        let mut observed: FxHashMap<ValueId, u32> = FxHashMap::default();
        for item in items.clone().filter(|item| !item.is_optional()) {
            if let Some(value) = item.action.observes() {
                let call = observed.entry(value).or_default();
                *call = (*call).max(item.call);
            }
        }
        let mut writers: FxHashMap<ValueId, Vec<(u32, u32)>> = FxHashMap::default();
        let mut acknowledged = Vec::new();
        for item in items {
            let Some(value) = item.action.leaves() else { continue };
            match writers.entry(value) {
                Entry::Occupied(mut entry) => {
                    let latest = entry.get().last().map_or(0, |(_, ret)| *ret);
                    entry.get_mut().push((item.call, latest.max(item.ret)));
                }
                Entry::Vacant(entry) => drop(entry.insert(vec![(item.call, item.ret)])),
            }
            if !item.is_optional() {
                acknowledged.push((item.ret, (item.call, item.op, value)));
            }
        }
        acknowledged.sort_unstable_by_key(|(ret, _)| *ret);
        for i in 1..acknowledged.len() {
            acknowledged[i].1 = acknowledged[i].1.max(acknowledged[i - 1].1);
        }
        Self { writers, acknowledged, observed }
    }

    /// The acknowledged write that this read missed, if any.
    pub(crate) fn stale(&self, read: &Item) -> Option<Stale> {
        let (_, (_, missed, _)) = self.missed(read)?;
        Some(Stale { read: read.op, missed })
    }

    /// The last acknowledged write that had returned before this read, if the read missed it.
    fn missed(&self, read: &Item) -> Option<(u32, (u32, u32, ValueId))> {
        let (Action::Read(value) | Action::Cas(value, _)) = read.action else { return None };
        if read.is_optional() {
            return None;
        }
        let before = self.acknowledged.partition_point(|(ret, _)| *ret < read.call);
        let missed = *self.acknowledged.get(before.checked_sub(1)?)?;
        // The initial value may have no writer; other values without a writer are a different anomaly.
        let writers = self.writers.get(&value).map_or(&[][..], Vec::as_slice);
        let candidates = writers.partition_point(|(call, _)| *call < read.ret);
        let latest_return = candidates.checked_sub(1).map_or(0, |last| writers[last].1);
        let (_, (missed_call, ..)) = missed;
        (latest_return <= missed_call).then_some(missed)
    }

    /// Whether a value is observed by an operation that begins after `position`.
    pub(crate) fn is_seen_after(&self, value: ValueId, position: u32) -> bool {
        self.observed.get(&value).is_some_and(|call| *call > position)
    }
}
