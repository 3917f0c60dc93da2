//! Reasons to distrust a verdict.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use crate::event::{EventKind, NO_TIME, Process};
use crate::plain::Entry;
use crate::verdict::Verdict;

/// Smaller backward steps are normal: clients may record events at the same moment. A process that does so has a later
/// time when it continues, so two events in a row are no jitter, whatever the unit of time.
const JITTER_NS: i64 = 1_000_000;
/// Clocks that are adjusted while clients record events go back by less.
const ADJUSTMENT_NS: i64 = 5_000_000;

/// A reason to distrust a verdict, displayed as a clause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Caveat {
    /// The history might not have revealed a violation.
    Untested(Cow<'static, str>),
    /// Several logs were concatenated, so the order of events is unknown.
    OutOfOrder(String),
}

impl Caveat {
    /// No operation could have missed a write.
    pub const NOTHING_READ: Self =
        Self::Untested(Cow::Borrowed("nothing was read after it was written"));
    /// The file ends in the middle of an event.
    pub const TRUNCATED: Self = Self::Untested(Cow::Borrowed(
        "the file is truncated, and the missing part may contain a violation",
    ));
    /// The check was ended while the history was being read.
    pub const PARTLY_READ: Self =
        Self::Untested(Cow::Borrowed("the check was ended before the whole history was read"));

    /// The verdict that remains justified.
    pub fn leaves(&self, verdict: Verdict) -> Verdict {
        match self {
            Self::Untested(_) if verdict == Verdict::Invalid => verdict,
            Self::Untested(_) | Self::OutOfOrder(_) => Verdict::Unknown,
        }
    }
}

impl fmt::Display for Caveat {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Untested(why) => why,
            Self::OutOfOrder(why) => why,
        })
    }
}

/// Checks that event times increase from line to line, as they do unless several logs were concatenated.
#[derive(Debug, Clone, Default)]
pub(crate) struct Clock {
    first: Option<i64>,
    latest: i64,
    late: Late,
    /// Where time first went backwards, or where a second log begins.
    back: Option<Back>,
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
    /// Whether a second log begins here.
    is_joined: bool,
}

impl Back {
    /// The lowest is reported.
    fn rank(&self) -> (bool, u64) {
        (!self.is_joined, self.line)
    }
}

impl Clock {
    /// Processes the next event.
    #[inline]
    pub(crate) fn see(&mut self, entry: &Entry) {
        let (process, time) = match entry {
            Entry::Plain(event) => (event.process, event.time),
            Entry::Transaction(event) => (event.process, event.time),
            Entry::Whole(event) => match event.process {
                Process::Client(process) => (process, event.time.unwrap_or(NO_TIME)),
                // Faults may be recorded by another machine.
                Process::Nemesis => return,
            },
        };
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

    /// Handles the first time, or one earlier than its predecessor. Where a second log begins, time goes back by most of
    /// the elapsed time, or by more than a clock would.
    fn look(&mut self, entry: &Entry, process: u32, time: i64) {
        let Some(first) = self.first else {
            (self.first, self.latest) = (Some(time), time);
            return;
        };
        let is_late_again = self.late.add(self.latest, entry.line(), process, time);
        let back = self.latest.saturating_sub(time);
        if back < JITTER_NS && !is_late_again {
            return;
        }
        let elapsed = self.latest.saturating_sub(first);
        let is_joined = back >= ADJUSTMENT_NS.min(elapsed / 2);
        let (line, to) = self.late.first;
        let back = Back { line, from: self.latest, to, is_joined };
        if entry.kind() == EventKind::Invoke {
            self.pending.insert(process, back);
        } else {
            self.went(back);
        }
    }

    fn went(&mut self, back: Back) {
        self.back = self.back.take().into_iter().chain([back]).min_by_key(Back::rank);
    }

    /// The resulting caveat about a verdict.
    pub(crate) fn caveat(&self) -> Option<Caveat> {
        let Back { line, from, to, is_joined } =
            self.back.iter().chain(self.pending.values()).min_by_key(|back| back.rank())?;
        let why = format!(
            "time goes back from {from} to {to} in line {line}, and events must be in chronological \
             order: if several logs were concatenated, sort their events by time first"
        );
        Some(if *is_joined { Caveat::OutOfOrder(why) } else { Caveat::Untested(why.into()) })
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
