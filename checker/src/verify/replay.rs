//! Verifies a commit order of transactions step by step against an isolation level.
//!
//! At every level, each read must match a version of its key written by an earlier transaction. Levels differ in
//! which later writes to the key the reader may miss.

use std::collections::{BTreeMap, BTreeSet, HashMap};

use super::Rejection;
use crate::anomaly::Scope;
use crate::call::{OPEN, Outcome};
use crate::transactions::{Isolation, TransactionHistory, Visible};
use crate::value::ValueId;

/// The reads and writes of a transaction.
#[derive(Debug, Default)]
pub(super) struct Effect {
    /// The result of each read, without the transaction's own writes.
    pub(super) found: Vec<Found>,
    /// For each key, the elements appended, or the last value written.
    pub(super) written: Vec<(u32, Vec<ValueId>)>,
}

#[derive(Debug)]
pub(super) struct Found {
    pub(super) key: u32,
    pub(super) values: Vec<ValueId>,
    /// Whether this is the initial value of the key.
    pub(super) is_initial: bool,
    /// Whether it is a predicate read that did not return the key.
    pub(super) by_predicate: bool,
    /// The whole result, if it contradicts the transaction's own writes.
    pub(super) contradicting: Option<Vec<ValueId>>,
}

/// The type of the keys' values.
#[derive(Debug, Clone)]
pub(super) enum Known {
    /// Registers with a single value.
    Registers,
    /// Lists, which show all earlier appends, with the required order of each key's writers if it does not
    /// follow from the reads. No transaction may take the place of one whose appends are not adjacent.
    Lists(HashMap<u32, Vec<Option<u32>>>),
}

/// The writes to a key so far.
#[derive(Debug, Clone, Default)]
struct Key {
    written: Vec<ValueId>,
    /// For each transaction that wrote the key: its position, and the number of values written up to it.
    versions: Vec<(usize, usize)>,
    /// The timestamp of the last writer that has one.
    timestamp: Option<i64>,
}

/// A transaction in the order, with the positions of the transactions visible to it.
#[derive(Debug, Clone)]
struct Placed {
    process: u32,
    ret: u32,
    /// For each read, the transactions whose writes it shows.
    read: Vec<Vec<usize>>,
    /// The transactions whose versions it overwrote.
    replaced: Vec<usize>,
    /// The previous transaction of its process.
    before: Option<usize>,
}

/// A prefix of a commit order.
#[derive(Clone)]
pub(super) struct Replay<'a> {
    history: &'a TransactionHistory,
    level: Isolation,
    known: Known,
    /// The remaining transactions, if only some are considered.
    left: BTreeMap<u32, &'a Effect>,
    placed: Vec<Placed>,
    places: BTreeMap<u32, usize>,
    keys: HashMap<u32, Key>,
    latest_call: u32,
    /// For each process, the latest invocation and the last completed transaction.
    processes: HashMap<u32, (u32, Option<usize>)>,
}

impl<'a> Replay<'a> {
    pub(super) fn new(history: &'a TransactionHistory, level: Isolation, known: Known) -> Self {
        Self {
            history,
            level,
            known,
            left: BTreeMap::new(),
            placed: Vec::new(),
            places: BTreeMap::new(),
            keys: HashMap::new(),
            latest_call: 0,
            processes: HashMap::new(),
        }
    }

    /// Considers only these transactions.
    pub(super) fn of(self, cited: &'a BTreeMap<u32, Effect>) -> Self {
        let left = cited.iter().map(|(number, effect)| (*number, effect)).collect();
        Self { left, ..self }
    }

    /// The position of a transaction in the order.
    pub(super) fn position(&self, number: u32) -> Option<usize> {
        self.places.get(&number).copied()
    }

    /// The remaining transactions.
    pub(super) fn left(&self) -> Vec<(u32, &'a Effect)> {
        self.left.iter().map(|(number, effect)| (*number, *effect)).collect()
    }

    /// Whether each remaining transaction can still be placed, now or later.
    pub(super) fn is_possible(&self) -> bool {
        self.left.iter().all(|(number, effect)| self.fit(*number, effect, true).is_ok())
    }

    /// Whether placing a transaction next cannot obstruct the remaining ones: no other one writes its keys, and
    /// those that read them require its writes.
    pub(super) fn is_free(&self, number: u32, effect: &Effect) -> bool {
        let others = || self.left.iter().filter(|(other, _)| **other != number);
        effect.written.iter().all(|(key, _)| {
            others().all(|(_, other)| {
                let mut found = other.found.iter().filter(|found| found.key == *key);
                other.written.iter().all(|(written, _)| written != key)
                    && found.all(|found| self.version(found, self.placed.len()).is_none())
            })
        })
    }

    /// Appends a transaction to the order.
    pub(super) fn place(&mut self, number: u32, effect: &Effect) -> Result<(), Rejection> {
        let transaction = self.history.of(number);
        if transaction.op.outcome == Outcome::Fail {
            return Err(Rejection::UnknownOperation(number));
        }
        if self.places.insert(number, self.placed.len()).is_some() {
            return Err(Rejection::Twice(number));
        }
        let placed = self.fit(number, effect, false)?;
        let place = self.placed.len();
        for (number_of_key, values) in &effect.written {
            let key = self.keys.entry(*number_of_key).or_default();
            if let Known::Lists(known) = &self.known
                && let Some(next) = known.get(number_of_key).and_then(|k| k.get(key.versions.len()))
                && *next != Some(number)
            {
                return Err(Rejection::OutOfOrder(number));
            }
            if let Some(timestamp) = self.history.timestamps.get(&number)
                && key.timestamp.replace(*timestamp) > Some(*timestamp)
            {
                return Err(Rejection::OutOfOrder(number));
            }
            key.written.extend(values);
            key.versions.push((place, key.written.len()));
        }
        let (latest_call, last) = self.processes.entry(transaction.process).or_default();
        *latest_call = transaction.call.max(*latest_call);
        if transaction.ret != OPEN {
            *last = Some(place);
        }
        self.latest_call = self.latest_call.max(transaction.call);
        self.placed.push(placed);
        self.left.remove(&number);
        Ok(())
    }

    /// Checks whether a transaction may come next, or at `any_time` from now on, and returns what is visible to it
    /// then.
    fn fit(&self, number: u32, effect: &Effect, any_time: bool) -> Result<Placed, Rejection> {
        let transaction = self.history.of(number);
        let scope = self.level.scope();
        let process = self.processes.get(&transaction.process);
        let is_late = transaction.op.outcome == Outcome::Ok
            && process.is_some_and(|(latest, _)| *latest > transaction.call);
        if (scope == Scope::RealTime && transaction.ret < self.latest_call)
            || (scope >= Scope::Process && is_late)
        {
            return Err(Rejection::OutOfOrder(number));
        }
        let reads = if self.level.visible() == Visible::Nothing { &[] } else { &effect.found[..] };
        // If values were written repeatedly, assume that all reads observed the same moment.
        let mut versions = self.versions_at_once(reads);
        if versions.contains(&None) && self.level.visible() != Visible::Snapshot {
            versions = reads.iter().map(|read| self.version(read, self.placed.len())).collect();
        }
        let shown = |(found, version): (&Found, &Option<usize>)| {
            version.map_or_else(Vec::new, |version| self.shown(found.key, version))
        };
        let last = |(key, _): &(u32, Vec<ValueId>)| Some(self.keys.get(key)?.versions.last()?.0);
        let placed = Placed {
            process: transaction.process,
            ret: transaction.ret,
            read: reads.iter().zip(&versions).map(shown).collect(),
            replaced: effect.written.iter().filter_map(last).collect(),
            before: process.and_then(|(_, last)| *last).filter(|_| scope >= Scope::Process),
        };
        for (read, (found, version)) in reads.iter().zip(&versions).enumerate() {
            let fits = version.is_some_and(|version| {
                !self.misses(transaction.call, effect, &placed, (read, found.key, version))
            });
            if !(fits || any_time && self.may_hold(found, *version)) {
                let key = self.history.keys.get(ValueId(found.key));
                let why = format!("its read of key {key} matches no version visible to it");
                return Err(Rejection::Impossible { op: number, why });
            }
        }
        Ok(placed)
    }

    /// For each read, the latest matching version, as the number of earlier writers of the key; all versions are
    /// from the same moment, if possible.
    fn versions_at_once(&self, reads: &[Found]) -> Vec<Option<usize>> {
        let mut end = self.placed.len();
        loop {
            let versions: Vec<_> = reads.iter().map(|found| self.version(found, end)).collect();
            let next = |(found, version): (&Found, &Option<usize>)| {
                Some(self.keys.get(&found.key)?.versions.get((*version)?)?.0)
            };
            match reads.iter().zip(&versions).filter_map(next).min().filter(|next| *next < end) {
                Some(earlier) => end = earlier,
                None => return versions,
            }
        }
    }

    fn holds_lists(&self) -> bool {
        matches!(self.known, Known::Lists(_))
    }

    /// The latest version that matches a read, among those written by the first `end` transactions.
    fn version(&self, found: &Found, end: usize) -> Option<usize> {
        let empty = Key::default();
        let key = self.keys.get(&found.key).unwrap_or(&empty);
        let count = key.versions.partition_point(|(place, _)| *place < end);
        let holds = |version: &usize| match version.checked_sub(1) {
            None => found.is_initial,
            Some(last) if self.holds_lists() => key.written[..key.versions[last].1] == found.values,
            Some(last) => found.values == key.written[last..=last],
        };
        (0..=count).rev().find(holds)
    }

    /// Whether a later version of a key may match a read.
    fn may_hold(&self, found: &Found, version: Option<usize>) -> bool {
        if self.holds_lists() {
            let written = self.keys.get(&found.key).map_or(&[][..], |key| &key.written);
            return version.is_none() && found.values.starts_with(written);
        }
        let mut written = self.left.values().flat_map(|effect| &effect.written);
        written.any(|(key, values)| *key == found.key && *values == found.values)
    }

    /// The transactions whose writes are visible in a version of a key.
    fn shown(&self, key: u32, version: usize) -> Vec<usize> {
        let versions = self.keys.get(&key).map_or(&[][..], |key| &key.versions[..version]);
        let from = if self.holds_lists() { 0 } else { version.saturating_sub(1) };
        versions[from..].iter().map(|(place, _)| *place).collect()
    }

    /// Whether a read misses a later version of the key that should be visible to it.
    fn misses(
        &self,
        call: u32,
        effect: &Effect,
        placed: &Placed,
        (read, key, version): (usize, u32, usize),
    ) -> bool {
        let later = self.keys.get(&key).and_then(|key| key.versions.get(version..));
        let later = later.unwrap_or_default();
        let Some((first, _)) = later.first().copied() else { return false };
        let is_later = |place: &usize| later.iter().any(|(later, _)| later == place);
        match self.level.visible() {
            _ if effect.found[read].by_predicate && self.level.allows_phantoms() => false,
            Visible::Nothing | Visible::Read => false,
            Visible::Everything => true,
            Visible::Replaced => {
                effect.found[read + 1..].iter().all(|later| later.key != key || later.by_predicate)
                    && effect.written.iter().any(|(written, _)| *written == key)
            }
            Visible::Earlier => placed.read[..read].iter().flatten().any(is_later),
            Visible::Snapshot => {
                let completed = || self.placed.iter().rposition(|placed| placed.ret < call);
                let is_real_time = self.level.scope() == Scope::RealTime;
                let in_time = is_real_time.then(completed).flatten();
                let contained = placed.read.iter().flatten().chain(&placed.replaced).copied();
                contained.chain(in_time).chain(placed.before).any(|place| place >= first)
            }
            Visible::Conflicts => {
                let written = effect.written.iter().filter_map(|(key, _)| self.keys.get(key));
                let mut writers = written.flat_map(|key| {
                    key.versions
                        .iter()
                        .rev()
                        .map(|(place, _)| place)
                        .take_while(|place| **place >= first)
                });
                writers.any(is_later) || self.visible(placed, first).iter().any(is_later)
            }
            Visible::Sources | Visible::Causes | Visible::Dependencies => {
                self.visible(placed, first).iter().any(is_later)
            }
        }
    }

    /// The transactions visible through other transactions, as far as they do not precede `first`.
    fn visible(&self, reader: &Placed, first: usize) -> BTreeSet<usize> {
        let level = self.level.visible();
        let (mut visible, mut work) = (BTreeSet::new(), vec![(reader, true)]);
        while let Some((at, is_reader)) = work.pop() {
            let is_followed = is_reader || matches!(level, Visible::Causes | Visible::Dependencies);
            let read = at.read.iter().flatten().filter(|_| is_followed);
            let replaced = at.replaced.iter().filter(|_| level == Visible::Dependencies);
            let is_own = is_followed || at.process == reader.process;
            let before = at.before.iter().filter(|_| is_own);
            for place in read.chain(replaced).chain(before).filter(|place| **place >= first) {
                if visible.insert(*place) {
                    work.push((&self.placed[*place], false));
                }
            }
        }
        visible
    }
}
