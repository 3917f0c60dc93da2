//! Transactions on registers. A read identifies the write that it observed if written values are distinct. The
//! order of versions is unknown.

use rustc_hash::FxHashMap;

use super::accesses::{Accesses, Collector, Found, INITIAL, Read};
use super::history::{Act, TransactionHistory};
use super::local_anomalies::LocalAnomaly;
use crate::call::Outcome;
use crate::linear::NilRead;
use crate::model::MultiRegister;
use crate::value::{Value, ValueId};

/// The index of no write.
const NONE: u32 = u32::MAX;

/// A write of a value to a key.
#[derive(Debug, Clone, Copy)]
struct Written {
    /// Index of the transaction.
    by: u32,
    /// Whether it is the transaction's last write to the key.
    is_last: bool,
    /// The previously recorded write of the same value to the same key, by index, or [`NONE`].
    next: u32,
}

/// The value that a transaction read from a key before writing it.
#[derive(Debug, Clone, Copy)]
struct Observed {
    reader: u32,
    key: u32,
    value: ValueId,
    /// The last recorded write of this value, by index, or [`NONE`].
    written: u32,
    by_predicate: bool,
}

/// The last value that a transaction read from a key, and the last one that it wrote there.
#[derive(Debug, Clone, Copy)]
struct Seen {
    reader: u32,
    found: Option<ValueId>,
    own: Option<ValueId>,
}

struct Registers<'h> {
    history: &'h TransactionHistory,
    /// Initial values by key; other keys are initially null.
    initial: FxHashMap<u32, ValueId>,
    nil: ValueId,
    nil_read: NilRead,
    allows_internal: bool,
    written: Vec<Written>,
    /// The last recorded write of each value to each key, by index.
    first: FxHashMap<(u32, ValueId), u32>,
    observed: Vec<Observed>,
    local_anomalies: Vec<LocalAnomaly>,
}

/// Maximum number of writes that all reads together may have observed, to limit the memory.
const SOURCES_MAX: usize = 50_000_000;

/// Determines the reads-from relations and the anomalies that are immediately apparent. O(steps) if values are
/// distinct. Fails if the reads may have observed too many writes.
pub(super) fn accesses(
    history: &TransactionHistory,
    registers: &MultiRegister,
    allows_internal: bool,
) -> Result<(Accesses, Vec<LocalAnomaly>), &'static str> {
    let find = |value| history.values.find(value).unwrap_or(ValueId::NONE);
    let initial = registers.initial.iter();
    let initial = initial.filter_map(|(key, value)| Some((history.keys.find(key)?.0, find(value))));
    let mut registers = Registers {
        history,
        initial: initial.collect(),
        nil: find(&Value::Nil),
        nil_read: registers.nil_read,
        allows_internal,
        written: Vec::new(),
        first: FxHashMap::default(),
        observed: Vec::new(),
        local_anomalies: Vec::new(),
    };
    registers.find_writes();
    let nothing = Seen { reader: u32::MAX, found: None, own: None };
    let mut seen = vec![nothing; history.keys.len()];
    for number in history.numbers().filter(|n| history.of(*n).op.outcome == Outcome::Ok) {
        registers.observe(number, &mut seen);
    }
    // The largest table is freed before the accesses are built.
    registers.first = FxHashMap::default();
    registers.resolve()
}

impl Registers<'_> {
    /// The initial value of a key; [`ValueId::NONE`] if it does not occur in the history.
    fn initial(&self, key: u32) -> ValueId {
        self.initial.get(&key).copied().unwrap_or(self.nil)
    }

    fn find_writes(&mut self) {
        let count = self.history.steps.iter().filter(|step| step.act.leaves().is_some()).count();
        self.written.reserve_exact(count);
        self.first.reserve(count);
        self.observed.reserve_exact(self.history.steps.len() - count);
        // The last write to each key.
        let mut last: Vec<Option<usize>> = vec![None; self.history.keys.len()];
        for by in self.history.numbers() {
            for step in self.history.steps(by) {
                let Act::Write(value) = step.act else { continue };
                let place = self.written.len();
                if let Some(earlier) = last[step.key as usize].replace(place)
                    && self.written[earlier].by == by
                {
                    self.written[earlier].is_last = false;
                }
                let next = self.first.insert((step.key, value), place as u32).unwrap_or(NONE);
                self.written.push(Written { by, is_last: true, next });
            }
        }
    }

    /// A write and all earlier ones of the same value to the same key.
    fn writes(&self, written: u32) -> impl Iterator<Item = Written> + '_ {
        let get = |written: u32| self.written.get(written as usize).copied();
        std::iter::successors(get(written), move |written| get(written.next))
    }

    /// Records what a completed transaction read, and checks its reads against each other and its own writes. `seen`
    /// has an entry for each key, which may be of an earlier transaction.
    fn observe(&mut self, reader: u32, seen: &mut [Seen]) {
        for step in self.history.steps(reader) {
            let key = step.key;
            let seen = &mut seen[key as usize];
            if seen.reader != reader {
                *seen = Seen { reader, found: None, own: None };
            }
            let Seen { found, own, .. } = seen;
            let value = match step.act {
                Act::Write(value) => {
                    *own = Some(value);
                    continue;
                }
                Act::Read(value) if value != self.nil || self.nil_read == NilRead::Value => value,
                Act::Unmatched { value, .. } => value,
                _ => continue,
            };
            if *own == Some(value) {
                continue;
            }
            let written = self.first.get(&(key, value)).copied().unwrap_or(NONE);
            if own.is_some() && !self.allows_internal {
                let is_known = value == self.initial(key) || written != NONE;
                self.local_anomalies.push(if is_known {
                    LocalAnomaly::Internal { reader, key }
                } else {
                    LocalAnomaly::Phantom { reader, key, value }
                });
                continue;
            }
            if let Act::Unmatched { .. } = step.act {
                self.observed.push(Observed { reader, key, value, written, by_predicate: true });
                continue;
            }
            match *found {
                // Another read in between may have made a newer value visible.
                Some(found) if found == value => {
                    let last = self.observed.last();
                    if last.is_some_and(|last| {
                        (last.reader, last.key, last.by_predicate) == (reader, key, false)
                    }) {
                        continue;
                    }
                }
                Some(_) => self.local_anomalies.push(LocalAnomaly::Unrepeatable { reader, key }),
                None => {}
            }
            *found = Some(value);
            self.observed.push(Observed { reader, key, value, written, by_predicate: false });
        }
    }

    /// The transactions whose write a read may have observed, or [`INITIAL`].
    fn sources(&self, observed: Observed) -> impl Iterator<Item = u32> + '_ {
        let Observed { reader, key, value, written, .. } = observed;
        let is_source = move |written: &Written| {
            written.is_last
                && written.by != reader
                && self.history.of(written.by).op.outcome != Outcome::Fail
        };
        let initial = (value == self.initial(key)).then_some(INITIAL);
        let writes = self.writes(written).filter(is_source).map(|written| written.by);
        initial.into_iter().chain(writes)
    }

    /// The anomaly of a read without a possible source.
    fn explain(&self, Observed { reader, key, value, written, .. }: Observed) -> LocalAnomaly {
        let other = |failed: bool| {
            let mut writes = self.writes(written).filter(|written| written.by != reader);
            let is_failed = |by: u32| self.history.of(by).op.outcome == Outcome::Fail;
            writes.find(|written| is_failed(written.by) == failed).map(|written| written.by)
        };
        if let Some(writer) = other(false) {
            LocalAnomaly::Intermediate { reader, writer, key, value }
        } else if let Some(writer) = other(true) {
            LocalAnomaly::Dirty { reader, writer, key, value }
        } else if written != NONE {
            LocalAnomaly::Internal { reader, key }
        } else {
            LocalAnomaly::Phantom { reader, key, value }
        }
    }

    fn resolve(mut self) -> Result<(Accesses, Vec<LocalAnomaly>), &'static str> {
        let observed = std::mem::take(&mut self.observed);
        let mut seen = vec![false; self.history.transactions.len()];
        let mut left = SOURCES_MAX;
        for read in &observed {
            let count = self.writes(read.written).count();
            left = left.checked_sub(count).ok_or("the same values are written too often")?;
            let mut has_source = false;
            for source in self.sources(*read) {
                has_source = true;
                if source != INITIAL {
                    seen[source as usize] = true;
                }
            }
            if !has_source {
                let local = self.explain(*read);
                self.local_anomalies.push(local);
            }
        }
        let mut collector = Collector::new(self.history, false, |number| seen[number as usize]);
        let mut observed = observed.into_iter().peekable();
        collector.read(|collector, number, reads| {
            while let Some(read) = observed.next_if(|read| read.reader == number) {
                let mut writes = self.sources(read).filter_map(|source| match source {
                    INITIAL => Some(INITIAL),
                    number => collector.write(number, read.key),
                });
                let found = match (writes.next(), writes.next()) {
                    (None, _) => continue,
                    (Some(write), None) => Found::Write(write),
                    (Some(first), second) => {
                        Found::OneOf([first].into_iter().chain(second).chain(writes).collect())
                    }
                };
                reads.push(Read { key: read.key, found, by_predicate: read.by_predicate });
            }
        });
        Ok((collector.finish(), self.local_anomalies))
    }
}
