//! The log: entries in order, of which the oldest are discarded.

use std::collections::VecDeque;

use serde::{Deserialize, Serialize};

use super::store::Call;
use crate::protocol::prelude::*;

/// A position in a log. Logs that have the same position are identical up to it. Of two logs, the one with the higher
/// last position is more up to date.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
pub(in crate::protocol) struct Position {
    /// The term of the entry; 0 before the first.
    pub(in crate::protocol) term: u64,
    /// The index of the entry, from 1.
    pub(in crate::protocol) index: u64,
}

/// The content of an entry.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(in crate::protocol) enum Command {
    /// No operation: the first entry of a leader.
    Begin,
    /// A client's request.
    Execute(Call),
    /// The in-sync replicas from here on.
    Insync(NodeSet),
}

/// One entry of a log.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(in crate::protocol) struct Entry {
    /// The term of the leader that created it.
    pub(in crate::protocol) term: u64,
    /// The content.
    pub(in crate::protocol) command: Command,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub(in crate::protocol) struct Log {
    /// The last discarded position.
    base: Position,
    entries: VecDeque<Entry>,
}

impl Log {
    /// An empty log that continues after `base`.
    pub(super) fn new(base: Position) -> Self {
        Self { base, entries: VecDeque::new() }
    }

    /// The last discarded position.
    pub(in crate::protocol) fn base(&self) -> Position {
        self.base
    }

    /// The last position.
    pub(in crate::protocol) fn last(&self) -> Position {
        let term = self.entries.back().map_or(self.base.term, |entry| entry.term);
        Position { term, index: self.base.index + self.entries.len() as u64 }
    }

    /// The entry at this index, if the log has it.
    pub(in crate::protocol) fn get(&self, index: u64) -> Option<&Entry> {
        self.entries.get(index.checked_sub(self.base.index + 1)? as usize)
    }

    /// The position at this index, if the log has it.
    pub(in crate::protocol) fn position(&self, index: u64) -> Option<Position> {
        if index == self.base.index {
            return Some(self.base);
        }
        self.get(index).map(|entry| Position { term: entry.term, index })
    }

    /// The entries after the index `after` and up to `to`, at most `most` of them.
    pub(in crate::protocol) fn between(&self, after: u64, to: u64, most: usize) -> Vec<Entry> {
        let from = after.saturating_sub(self.base.index) as usize;
        let to = (to.saturating_sub(self.base.index) as usize).min(self.entries.len());
        let to = to.min(from.saturating_add(most));
        if from >= to { Vec::new() } else { self.entries.range(from..to).cloned().collect() }
    }

    pub(super) fn push(&mut self, entry: Entry) {
        self.entries.push_back(entry);
    }

    /// Removes all entries after this index.
    pub(super) fn truncate(&mut self, index: u64) {
        self.entries.truncate(index.saturating_sub(self.base.index) as usize);
    }

    /// Discards all entries up to this index.
    pub(super) fn forget(&mut self, index: u64) {
        let Some(base) = self.position(index) else { return };
        self.entries.drain(..(index - self.base.index) as usize);
        self.base = base;
    }
}
