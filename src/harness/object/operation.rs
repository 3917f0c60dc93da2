//! Operations on objects other than registers, as clients saw them.

use std::collections::BTreeMap;

use quorate_checker::{Datum, Event, EventKind, Outcome, Process};

use crate::client::KnownError;

/// An operation on an object other than a register.
#[derive(Debug, Clone, Copy, PartialEq)]
pub struct ObjectOp<'r> {
    /// The process that invoked it.
    pub process: u32,
    /// The object.
    pub key: i64,
    /// The name of the operation, such as `add`.
    pub function: &'r str,
    /// Its outcome.
    pub outcome: Outcome,
    /// Invocation time in nanoseconds.
    pub from: i64,
    /// Completion time in nanoseconds; [`i64::MAX`] if it never completed.
    pub to: i64,
    /// Its argument.
    pub asked: &'r Datum,
    /// Its return value, if any.
    pub answer: &'r Datum,
    /// The name of its error, if any.
    pub error: Option<&'r str>,
}

impl ObjectOp<'_> {
    /// Whether it failed because the state of its object did not allow it.
    pub fn is_rejected(&self) -> bool {
        self.error == Some(KnownError::REJECTED.name)
    }

    pub fn span(&self) -> Span {
        Span { from: self.from, to: self.to }
    }
}

/// The operations of these events, in the order of completion.
pub fn paired(events: &[Event]) -> Vec<ObjectOp<'_>> {
    let mut open: BTreeMap<u32, &Event> = BTreeMap::new();
    let mut done = Vec::with_capacity(events.len() / 2);
    for event in events {
        let Process::Client(process) = event.process else { continue };
        let outcome = match event.kind {
            EventKind::Invoke => {
                open.insert(process, event);
                continue;
            }
            EventKind::Ok => Outcome::Ok,
            EventKind::Fail => Outcome::Fail,
            EventKind::Info => Outcome::Info,
        };
        let Some(begun) = open.remove(&process) else { continue };
        let to = event.time.unwrap_or(i64::MAX);
        let error = match event.extra("error") {
            Some(Datum::Text(name)) => Some(&**name),
            _ => None,
        };
        done.push(ObjectOp { error, ..of(process, begun, outcome, (to, &event.value)) });
    }
    let never = (i64::MAX, &Datum::Nil);
    let left = open.into_iter();
    done.extend(left.map(|(process, begun)| of(process, begun, Outcome::Info, never)));
    done
}

/// The key of an operation, or those of a transaction.
pub fn keys_of(event: &Event) -> Vec<i64> {
    let key_of = |access: &Datum| match access {
        Datum::List(access) => match access[..] {
            [_, Datum::Int(key), ..] => Some(key),
            _ => None,
        },
        _ => None,
    };
    match (&event.key, &event.value) {
        (Some(Datum::Int(key)), _) => vec![*key],
        (None, Datum::List(accesses)) if event.process != Process::Nemesis => {
            accesses.iter().filter_map(key_of).collect()
        }
        _ => Vec::new(),
    }
}

fn of<'r>(
    process: u32,
    begun: &'r Event,
    outcome: Outcome,
    (to, answer): (i64, &'r Datum),
) -> ObjectOp<'r> {
    ObjectOp {
        process,
        key: keys_of(begun).first().copied().unwrap_or(0),
        function: &begun.f,
        outcome,
        from: begun.time.unwrap_or(0),
        to,
        asked: &begun.value,
        answer,
        error: None,
    }
}

/// An interval of time.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Span {
    pub from: i64,
    pub to: i64,
}

/// Intervals sorted by start, each with the latest end so far, for fast overlap queries.
pub struct Spans(Vec<Span>);

impl Spans {
    pub fn new(mut spans: Vec<Span>) -> Self {
        spans.sort_unstable();
        for i in 1..spans.len() {
            spans[i].to = spans[i].to.max(spans[i - 1].to);
        }
        Self(spans)
    }

    pub fn meet(&self, other: Span) -> bool {
        let before = self.0.partition_point(|span| span.from < other.to);
        before > 0 && self.0[before - 1].to > other.from
    }
}
