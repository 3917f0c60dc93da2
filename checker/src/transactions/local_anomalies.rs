//! Anomalies that one or two transactions prove on their own, regardless of the commit order.

use rustc_hash::FxHashMap;

use super::accesses::{Accesses, Found};
use crate::anomaly::Anomaly;
use crate::value::ValueId;

/// An anomaly that one or two transactions prove on their own. Transactions are indices in the history.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum LocalAnomaly {
    /// No transaction wrote the value that was read.
    Phantom { reader: u32, key: u32, value: ValueId },
    /// The transaction that wrote the value had failed.
    Dirty { reader: u32, writer: u32, key: u32, value: ValueId },
    /// The transaction that wrote the value later overwrote it.
    Intermediate { reader: u32, writer: u32, key: u32, value: ValueId },
    /// A transaction did not see its own earlier write, or saw one that it made only later.
    Internal { reader: u32, key: u32 },
    /// A transaction read a key twice and saw two versions.
    Unrepeatable { reader: u32, key: u32 },
    /// Two lists read from the same key are incompatible: neither is a prefix of the other.
    Incompatible { first: u32, second: u32, key: u32 },
    /// A list contains an element, but not the one that the same transaction had appended before it.
    Reordered { reader: u32, writer: u32, key: u32, value: ValueId },
    /// A list contains an element twice that was appended once.
    Duplicate { reader: u32, key: u32, value: ValueId },
    /// Two transactions read the same version of a key, and both overwrote it.
    LostUpdate { first: u32, second: u32, key: u32 },
}

impl LocalAnomaly {
    pub(crate) fn anomaly(self) -> Anomaly {
        match self {
            Self::Phantom { .. } => Anomaly::UnwrittenValue,
            Self::Dirty { .. } => Anomaly::DirtyRead,
            Self::Intermediate { .. } => Anomaly::IntermediateRead,
            Self::Internal { .. } => Anomaly::InternalRead,
            Self::Unrepeatable { .. } => Anomaly::UnrepeatableRead,
            Self::Incompatible { .. } | Self::Reordered { .. } => Anomaly::IncompatibleOrder,
            Self::Duplicate { .. } => Anomaly::DuplicateElement,
            Self::LostUpdate { .. } => Anomaly::LostUpdate,
        }
    }

    /// The key concerned.
    pub(crate) fn key(self) -> u32 {
        match self {
            Self::Phantom { key, .. }
            | Self::Dirty { key, .. }
            | Self::Intermediate { key, .. }
            | Self::Internal { key, .. }
            | Self::Unrepeatable { key, .. }
            | Self::Incompatible { key, .. }
            | Self::Reordered { key, .. }
            | Self::Duplicate { key, .. }
            | Self::LostUpdate { key, .. } => key,
        }
    }

    /// The transactions that prove it.
    pub(crate) fn transactions(self) -> Vec<u32> {
        match self {
            Self::Phantom { reader, .. }
            | Self::Internal { reader, .. }
            | Self::Unrepeatable { reader, .. }
            | Self::Duplicate { reader, .. } => vec![reader],
            Self::Dirty { reader, writer, .. }
            | Self::Intermediate { reader, writer, .. }
            | Self::Reordered { reader, writer, .. } => vec![writer, reader],
            Self::Incompatible { first, second, .. } | Self::LostUpdate { first, second, .. } => {
                vec![first, second]
            }
        }
    }
}

/// Finds the first two transactions that read the same version of a key and both overwrote it.
pub(super) fn lost_update(accesses: &Accesses) -> Option<LocalAnomaly> {
    let mut updated = FxHashMap::default();
    for place in accesses.places() {
        let writes = accesses.writes_of(place);
        // What the last read of each written key found.
        let mut last = vec![None; writes.len()];
        for read in accesses.reads_of(place).iter().filter(|read| !read.by_predicate) {
            if let Ok(write) = writes.binary_search_by_key(&read.key, |write| write.key) {
                last[write] = Some(&read.found);
            }
        }
        for (write, found) in writes.iter().zip(last) {
            let Some(Found::Write(found)) = found else { continue };
            if let Some(first) = updated.insert((write.key, *found), place) {
                let number = |place| accesses.of(place).number;
                let (first, second) = (number(first), number(place));
                return Some(LocalAnomaly::LostUpdate { first, second, key: write.key });
            }
        }
    }
    None
}
