//! A log with its state machine. On disk, a snapshot of the state machine replaces the entries that it covers.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::log::{Command, Entry, Log, Position};
use super::store::{Call, Store};
use crate::protocol::prelude::*;

/// The minimum number of entries between snapshots. It is twice the number of registers if that is more, so that
/// snapshots have a constant cost per entry.
const SNAPSHOT_LEAST: u64 = 64;
/// The maximum number of entries between snapshots.
const SNAPSHOT_MOST: u64 = 1 << 15;
/// The number of entries kept before the snapshot, for nodes that lag slightly.
const KEPT: u64 = 32;
/// The number of slots that entries on disk reuse: more than there are ever entries without a snapshot.
const RING: u64 = 1 << 16;

/// The maximum number of entries that are not applied. Beyond it no requests are accepted, so that a cluster that
/// cannot commit does not run out of memory.
const UNSETTLED_MOST: u64 = 4096;

const ENTRIES: u8 = 1;
const SNAPSHOT: u8 = 2;

/// A record on disk.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(in crate::protocol) enum Record {
    /// An entry, its index, and the term of the entry before it, by which a restart detects entries that were removed
    /// from the log.
    Entry { index: u64, before: u64, entry: Entry },
    /// The state machine after the entries up to a position.
    Snapshot { at: Position, store: Store },
}

/// A record and its location.
pub(in crate::protocol) type Save<R> = (RecordId, R);

/// Why entries cannot be appended to a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(in crate::protocol) enum Mismatch {
    /// The log is not known to match where they begin.
    Gap,
    /// The log has applied conflicting entries.
    Conflict,
}

/// A log and its state machine.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub(in crate::protocol) struct Ledger {
    pub(in crate::protocol) log: Log,
    /// The state after the applied entries.
    pub(in crate::protocol) store: Store,
    applied: u64,
    snapshot: u64,
}

impl Ledger {
    /// Recovers the snapshot on disk and the entries that follow it without a gap.
    pub(in crate::protocol) fn recover(records: impl Iterator<Item = Record>) -> Self {
        let (mut ledger, mut entries) = (Self::default(), BTreeMap::new());
        for record in records {
            match record {
                Record::Snapshot { at, store } => ledger.become_snapshot(at, store),
                Record::Entry { index, before, entry } => {
                    entries.insert(index, (before, entry));
                }
            }
        }
        loop {
            let last = ledger.log.last();
            match entries.remove(&(last.index + 1)) {
                Some((before, entry)) if before == last.term => ledger.log.push(entry),
                _ => return ledger,
            }
        }
    }

    fn become_snapshot(&mut self, at: Position, store: Store) {
        *self = Self { log: Log::new(at), store, applied: at.index, snapshot: at.index };
    }

    /// The index of the last applied entry.
    pub(in crate::protocol) fn applied(&self) -> u64 {
        self.applied
    }

    /// The requests in the log that are not yet applied.
    pub(in crate::protocol) fn unsettled(&self) -> impl Iterator<Item = (NodeId, u64)> {
        let indices = self.applied + 1..=self.log.last().index;
        indices.filter_map(|index| match &self.log.get(index)?.command {
            Command::Execute(call) => Some((call.origin, call.serial)),
            Command::Begin | Command::Insync(_) => None,
        })
    }

    /// Whether to append a request: there is room for it, and it is neither executed nor among the `proposed` ones, to
    /// which it is added.
    pub(in crate::protocol) fn admits(
        &self,
        call: &Call,
        proposed: &mut BTreeSet<(NodeId, u64)>,
    ) -> bool {
        self.log.last().index - self.applied < UNSETTLED_MOST
            && !self.store.is_over(call)
            && proposed.insert((call.origin, call.serial))
    }

    /// The value of a register after the entry `to`, or after the last one, provided that these entries are not
    /// replaced.
    pub(in crate::protocol) fn uncommitted(&self, key: Key, to: u64) -> Option<Value> {
        let mut executed = BTreeSet::new();
        let mut value = self.store.read(key);
        for index in self.applied + 1..=self.log.last().index.min(to) {
            let Some(Entry { command: Command::Execute(call), .. }) = self.log.get(index) else {
                continue;
            };
            let is_new = !self.store.is_over(call) && executed.insert((call.origin, call.serial));
            if call.key != key || !is_new {
                continue;
            }
            match call.request {
                Request::Write(new) => value = Some(new),
                Request::Cas { expected, new } if expected == value => value = Some(new),
                _ => {}
            }
        }
        value
    }

    /// Appends an entry.
    pub(in crate::protocol) fn push(&mut self, entry: Entry) -> Save<Record> {
        let before = self.log.last().term;
        self.log.push(entry.clone());
        let index = self.log.last().index;
        let slot = RecordId { kind: ENTRIES, number: index % RING };
        (slot, Record::Entry { index, before, entry })
    }

    /// Appends entries that follow `before` in the leader's log. Replaces conflicting entries, unless it `keeps` them.
    /// Returns the records to save.
    pub(in crate::protocol) fn follow(
        &mut self,
        mut before: Position,
        mut entries: Vec<Entry>,
        keeps: bool,
    ) -> Result<Vec<Save<Record>>, Mismatch> {
        let base = self.log.base();
        if before.index < base.index {
            let forgotten = (base.index - before.index) as usize;
            match entries.get(forgotten - 1) {
                None => return Err(Mismatch::Gap),
                Some(entry) if entry.term != base.term => return Err(Mismatch::Conflict),
                Some(_) => entries.drain(..forgotten),
            };
            before = base;
        }
        if self.log.position(before.index) != Some(before) {
            let is_applied = before.index <= self.applied;
            return Err(if is_applied { Mismatch::Conflict } else { Mismatch::Gap });
        }
        let mut saves = Vec::new();
        for (entry, index) in entries.into_iter().zip(before.index + 1..) {
            match self.log.get(index) {
                Some(own) if own.term == entry.term || keeps => continue,
                Some(_) if index <= self.applied => return Err(Mismatch::Conflict),
                _ => self.log.truncate(index - 1),
            }
            saves.push(self.push(entry));
        }
        Ok(saves)
    }

    /// Applies entries up to this index. Returns the requests among them, with the replies to those that were executed
    /// now.
    pub(in crate::protocol) fn apply_to(&mut self, index: u64) -> Vec<(Call, Option<ClientReply>)> {
        let mut executed = Vec::new();
        while self.applied < index
            && let Some(entry) = self.log.get(self.applied + 1)
        {
            self.applied += 1;
            match &entry.command {
                Command::Begin => {}
                Command::Insync(nodes) => self.store.insync = Some(*nodes),
                Command::Execute(call) => executed.push((call.clone(), self.store.execute(call))),
            }
        }
        executed
    }

    /// The position of the last applied entry.
    pub(in crate::protocol) fn applied_position(&self) -> Position {
        self.log.position(self.applied).unwrap_or_else(|| self.log.base())
    }

    /// Replaces the log and the state machine by another node's snapshot.
    pub(in crate::protocol) fn install_snapshot(
        &mut self,
        at: Position,
        store: Store,
    ) -> Save<Record> {
        self.become_snapshot(at, store.clone());
        (RecordId { kind: SNAPSHOT, number: 0 }, Record::Snapshot { at, store })
    }

    /// Takes a snapshot if one is due, and discards old entries.
    pub(in crate::protocol) fn snapshot_if_due(&mut self) -> Option<Save<Record>> {
        let every = (2 * self.store.len() as u64).clamp(SNAPSHOT_LEAST, SNAPSHOT_MOST);
        if self.applied - self.snapshot < every {
            return None;
        }
        let at = self.applied_position();
        self.snapshot = at.index;
        self.log.forget(at.index.saturating_sub(KEPT));
        let store = self.store.clone();
        Some((RecordId { kind: SNAPSHOT, number: 0 }, Record::Snapshot { at, store }))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn begin(term: u64) -> Entry {
        Entry { term, command: Command::Begin }
    }

    #[test]
    fn entries_that_were_dropped_do_not_come_back_with_a_restart() {
        let (mut disk, mut ledger) = (BTreeMap::<RecordId, Record>::new(), Ledger::default());
        for term in [1, 1, 2, 2] {
            disk.extend([ledger.push(begin(term))]);
        }
        let before = Position { term: 1, index: 1 };
        let saves = ledger.follow(before, vec![begin(3)], false).expect("nothing is applied");
        disk.extend(saves);
        assert_eq!(ledger.log.last(), Position { term: 3, index: 2 });
        let found = Ledger::recover(disk.into_values());
        assert_eq!(found.log.last(), Position { term: 3, index: 2 });
    }

    #[test]
    fn what_is_applied_is_never_replaced() {
        let mut ledger = Ledger::default();
        for _ in 0..3 {
            ledger.push(begin(1));
        }
        ledger.apply_to(2);
        let before = Position { term: 1, index: 1 };
        assert_eq!(ledger.follow(before, vec![begin(2)], false), Err(Mismatch::Conflict));
        let before = Position { term: 2, index: 9 };
        assert_eq!(ledger.follow(before, Vec::new(), false), Err(Mismatch::Gap));
        assert_eq!(ledger.log.last(), Position { term: 1, index: 3 });
    }

    #[test]
    fn a_snapshot_takes_the_place_of_what_it_has_in_it() {
        let (mut disk, mut ledger) = (BTreeMap::<RecordId, Record>::new(), Ledger::default());
        for index in 1..=1000 {
            disk.extend([ledger.push(begin(1))]);
            ledger.apply_to(index);
            disk.extend(ledger.snapshot_if_due());
            let kept = ledger.log.last().index - ledger.log.base().index;
            assert!(kept <= SNAPSHOT_LEAST + KEPT, "{kept} entries are kept");
        }
        let found = Ledger::recover(disk.into_values());
        assert_eq!(found.log.last(), ledger.log.last());
        assert_eq!(found.applied(), 1000 / SNAPSHOT_LEAST * SNAPSHOT_LEAST);
    }
}
