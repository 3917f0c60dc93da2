//! Notices times that contradict the order of the lines.

use std::collections::{BTreeMap, BTreeSet};

use super::Gap;
use crate::event::{EventKind, NO_TIME, Process};
use crate::plain::Entry;

/// Threads that record events at the same moment, and clocks that are adjusted, make time go back by less.
const JITTER_NS: i64 = 5_000_000;
/// The unit of time is unknown, so jitter is also less than so many operations take.
const JITTER_OPERATIONS: i64 = 50;
/// The duration of an operation is the mean of so many.
const SAMPLES: i64 = 100;

/// Checks that event times increase from line to line, as they do unless several logs were concatenated.
#[derive(Debug, Clone, Default)]
pub(super) struct Clock {
    first: Option<i64>,
    latest: i64,
    late: Late,
    /// The longest step back.
    longest: Option<Back>,
    /// The first place where a process is late twice in a row. One that only records an event at the same moment as
    /// another has a later time when it continues.
    repeated: Option<Back>,
    durations: Durations,
    /// By process, an open invocation that was recorded too late. That does not matter if a read, write or
    /// transaction then fails, as when Jepsen cannot connect a client. Other failures may be results.
    pending: BTreeMap<u32, Back>,
}

/// The events since the latest time.
#[derive(Debug, Clone, Default)]
struct Late {
    latest: i64,
    /// The line and the time of the first.
    first: (u64, i64),
    processes: BTreeSet<u32>,
}

/// A place where time goes backwards.
#[derive(Debug, Clone)]
struct Back {
    line: u64,
    from: i64,
    to: i64,
    /// Whether its process was also late with its previous event.
    is_repeated: bool,
}

/// How long the first successful operations took.
#[derive(Debug, Clone, Default)]
struct Durations {
    /// By process, when it invoked its last operation.
    invoked: BTreeMap<u32, i64>,
    sum: i64,
    count: i64,
}

impl Durations {
    fn add(&mut self, kind: EventKind, process: u32, time: i64) {
        if kind == EventKind::Invoke {
            self.invoked.insert(process, time);
        } else if let (Some(from), EventKind::Ok) = (self.invoked.remove(&process), kind) {
            self.sum = self.sum.saturating_add(time.saturating_sub(from).max(0));
            self.count += 1;
        }
    }
}

impl Back {
    fn length(&self) -> i64 {
        self.from.saturating_sub(self.to)
    }
}

impl Clock {
    /// Processes the next event.
    #[inline]
    pub(super) fn see(&mut self, entry: &Entry) {
        let (process, time) = match entry {
            Entry::Plain(event) => (event.process, event.time),
            Entry::Transaction(event) => (event.process, event.time),
            Entry::Whole(event) => match event.process {
                Process::Client(process) => (process, event.time.unwrap_or(NO_TIME)),
                // Faults may be recorded by another machine.
                Process::Nemesis => return,
            },
        };
        if self.durations.count < SAMPLES && time != NO_TIME {
            self.durations.add(entry.kind(), process, time);
        }
        if !self.pending.is_empty()
            && let Some(back) = self.pending.remove(&process)
            && (entry.kind() != EventKind::Fail
                || !matches!(&*entry.whole().f, "txn" | "read" | "write"))
        {
            self.went(back);
        }
        if time >= self.latest && self.first.is_some() {
            self.latest = time;
        } else if time != NO_TIME {
            self.look(entry, process, time);
        }
    }

    /// Handles the first time, or one earlier than its predecessor.
    fn look(&mut self, entry: &Entry, process: u32, time: i64) {
        if self.first.is_none() {
            (self.first, self.latest) = (Some(time), time);
            return;
        }
        let is_repeated = self.late.add(self.latest, entry.line(), process, time);
        let (line, to) = if is_repeated && self.late.first.1 <= time {
            self.late.first
        } else {
            (entry.line(), time)
        };
        let back = Back { line, from: self.latest, to, is_repeated };
        if entry.kind() == EventKind::Invoke {
            self.pending.insert(process, back);
        } else {
            self.went(back);
        }
    }

    fn went(&mut self, back: Back) {
        if back.is_repeated {
            self.repeated.get_or_insert_with(|| back.clone());
        }
        if self.longest.as_ref().is_none_or(|longest| longest.length() < back.length()) {
            self.longest = Some(back);
        }
    }

    /// The longest step back that is only jitter. Where a second log begins, time goes back by most of the history, or
    /// by more than threads or a clock would make it.
    fn jitter(&self) -> i64 {
        let Durations { sum, count, .. } = self.durations;
        let of_operations = sum.saturating_mul(JITTER_OPERATIONS).checked_div(count);
        let half = self.latest.saturating_sub(self.first.unwrap_or(0)) / 2;
        JITTER_NS.min(of_operations.unwrap_or(JITTER_NS).max(1)).min(half)
    }

    pub(super) fn gap(&self) -> Option<Gap> {
        let mut all = self.clone();
        self.pending.values().for_each(|back| all.went(back.clone()));
        let joined = all.longest.filter(|longest| longest.length() > self.jitter());
        let is_joined = joined.is_some();
        let Back { line, from, to, .. } = joined.or(all.repeated)?;
        Some(Gap::Unordered { line, from, to, is_joined })
    }
}

impl Late {
    /// Adds an event. Returns whether its process was late before, and time has not advanced since.
    fn add(&mut self, latest: i64, line: u64, process: u32, time: i64) -> bool {
        if self.latest != latest || self.processes.is_empty() {
            *self = Self { latest, first: (line, time), processes: BTreeSet::new() };
        }
        !self.processes.insert(process)
    }
}
