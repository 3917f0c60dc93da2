//! Notices times in a field of another name. They only matter if they contradict the order of the lines.

use rustc_hash::FxHashMap;

use super::Gap;
use super::fields::is_among;
use crate::datum::Datum;
use crate::event::{Event, EventKind, Process};
use crate::plain::Entry;

/// What people call this field, in lower case and without separators.
const NAMES: [&str; 16] = [
    "time",
    "t",
    "ts",
    "timestamp",
    "at",
    "when",
    "clock",
    "date",
    "datetime",
    "timens",
    "timeus",
    "timems",
    "tsns",
    "tsus",
    "tsms",
    "timestampms",
];

/// Whole numbers from this size on may be times, whatever their field is called. Smaller ones may count operations.
const TIME_LEAST: i64 = 1_000_000_000;

/// Fields that may be the time, and that all events have instead of one. The timestamps of writes and commits are in no
/// particular order, but only some events have those, or the events of transactions.
#[derive(Debug, Clone, Default)]
pub(super) struct OtherTimes {
    /// `None` before the first event.
    candidates: Option<Vec<Candidate>>,
}

#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "the observations are independent")]
struct Candidate {
    name: Box<str>,
    /// Whether it is named like a time. Otherwise it must grow from each invocation to its completion.
    is_named: bool,
    has_grown: bool,
    /// By process, its content in the open invocation.
    open: FxHashMap<Process, i64>,
    latest_call: Option<i64>,
    latest_return: Option<i64>,
    /// Whether an invocation is earlier than a completion before it, so that the lines invent an order.
    has_late_call: bool,
    /// Whether a completion is earlier than an invocation before it, so that the lines hide an order.
    has_late_return: bool,
}

impl OtherTimes {
    /// Takes no field for the time.
    pub(super) fn ignore(&mut self) {
        self.candidates = Some(Vec::new());
    }

    /// Processes the next event.
    #[inline]
    pub(super) fn see(&mut self, entry: &Entry) {
        match entry {
            _ if self.candidates.as_ref().is_some_and(Vec::is_empty) => {}
            _ if entry.process() == Process::Nemesis => {}
            Entry::Whole(event) if event.time.is_none() && event.f != "txn" => self.look(event),
            _ => self.ignore(),
        }
    }

    fn look(&mut self, event: &Event) {
        let candidate = |(name, content): &(Box<str>, Datum)| {
            let is_named = is_among(name, &NAMES);
            let may_count = matches!(content, Datum::Int(number) if *number < TIME_LEAST);
            let candidate = || Candidate { name: name.clone(), is_named, ..Candidate::default() };
            (event.kind == EventKind::Invoke && (is_named || !may_count)).then(candidate)
        };
        self.candidates
            .get_or_insert_with(|| event.extra.iter().filter_map(candidate).collect())
            .retain_mut(|candidate| candidate.fits(event));
    }

    fn find(&self, is_late: impl Fn(&Candidate) -> bool) -> Option<Gap> {
        let mut times = self.candidates.iter().flatten().filter(|it| it.is_named || it.has_grown);
        let found = times.find(|time| is_late(time))?.name.to_string();
        Some(Gap::IgnoredField { found, expected: "time".into() })
    }

    pub(super) fn gap(&self) -> Option<Gap> {
        self.find(|time| time.has_late_return)
    }

    pub(super) fn doubt(&self) -> Option<Gap> {
        self.find(|time| time.has_late_call)
    }
}

impl Candidate {
    /// Processes the next event. Returns whether the field may still be the time.
    fn fits(&mut self, event: &Event) -> bool {
        let Some(time) = event.extra(&self.name).and_then(time) else { return false };
        if event.kind == EventKind::Invoke {
            self.open.insert(event.process, time);
            self.has_late_call |= Some(time) < self.latest_return;
            self.latest_call = self.latest_call.max(Some(time));
            return true;
        }
        let call = self.open.remove(&event.process).unwrap_or(time);
        self.has_grown |= call < time;
        if event.kind == EventKind::Ok {
            // A script may give both lines the time of the call.
            self.has_late_return |= call < time && Some(time) < self.latest_call;
            self.latest_return = self.latest_return.max(Some(time));
        }
        self.is_named || call <= time
    }
}

/// A number that grows with the time. A fraction stands for seconds, and text for ISO 8601.
fn time(value: &Datum) -> Option<i64> {
    /// A date and a time to the microsecond have so many digits, without those of the century.
    const DIGITS: usize = 18;
    match value {
        Datum::Int(time) => Some(*time),
        Datum::Float(seconds) => Some((seconds.get() * 1e6) as i64),
        Datum::Text(text) if text.contains(':') => {
            let local = text.split(['+', 'Z']).next()?;
            let century = if local.find(':')? > 2 { 2 } else { 0 };
            let digits = local.chars().filter(char::is_ascii_digit).skip(century);
            let digits: String = digits.take(DIGITS).collect();
            format!("{digits:0<DIGITS$}").parse().ok()
        }
        _ => None,
    }
}
