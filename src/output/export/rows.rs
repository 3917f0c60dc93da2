//! Pairs invocations with their completions, as the rows of a table of operations.

use std::collections::BTreeMap;

use quorate_checker::{Datum, Event, EventKind, Process};

use super::TableError;

/// An operation: its invocation and its completion, with their positions.
pub(super) struct Row {
    pub(super) process: u32,
    pub(super) call: Event,
    pub(super) call_index: u64,
    pub(super) end: Option<Event>,
    pub(super) return_index: Option<u64>,
}

/// Turns events into rows.
#[derive(Default)]
pub(super) struct Rows {
    /// Pending invocations with their positions, by process.
    open: BTreeMap<u32, (Event, u64)>,
    /// The position of the next event.
    pub(super) position: u64,
}

impl Rows {
    /// The row of the operation that the next event completes, if it does. Nemesis events are skipped.
    pub(super) fn push(&mut self, event: &Event) -> Result<Option<Row>, TableError> {
        let position = self.position;
        self.position += 1;
        let Process::Client(process) = event.process else { return Ok(None) };
        let wrong = |what| TableError::Order { line: event.line, process, what };
        if event.kind != EventKind::Invoke {
            let ends_nothing = || wrong("completes an operation, but has none pending");
            let (call, call_index) = self.open.remove(&process).ok_or_else(ends_nothing)?;
            let (end, return_index) = (Some(event.clone()), Some(position));
            return Ok(Some(Row { process, call, call_index, end, return_index }));
        }
        match self.open.insert(process, (event.clone(), position)) {
            None => Ok(None),
            Some(_) => Err(wrong("invokes an operation while another is pending")),
        }
    }

    /// The rows of the operations without a completion.
    pub(super) fn pending(self) -> impl Iterator<Item = Row> {
        let row = |(process, (call, call_index))| Row {
            process,
            call,
            call_index,
            end: None,
            return_index: None,
        };
        self.open.into_iter().map(row)
    }
}

/// The columns that hold values of any type.
pub(super) const VALUES: [&str; 5] = ["key", "value", "expected", "observed", "error"];

impl Row {
    pub(super) fn outcome(&self) -> EventKind {
        self.end.as_ref().map_or(EventKind::Info, |end| end.kind)
    }

    pub(super) fn return_ns(&self) -> Option<i64> {
        self.end.as_ref()?.time
    }

    /// The result, or else the argument.
    pub(super) fn value(&self) -> &Datum {
        // The argument of a read means nothing, so it must not stand in for a result of null.
        let is_read = ["read", "get"].iter().any(|read| read.eq_ignore_ascii_case(&self.call.f));
        let result =
            self.end.as_ref().filter(|end| end.kind == EventKind::Ok).map(|end| &end.value);
        result.filter(|value| is_read || **value != Datum::Nil).unwrap_or(&self.call.value)
    }

    /// The contents of the columns [`VALUES`].
    pub(super) fn values(&self) -> [Option<&Datum>; VALUES.len()] {
        let (expected, value) = match self.value().as_pair() {
            Some((expected, new)) if self.call.f.eq_ignore_ascii_case("cas") => {
                (Some(expected), new)
            }
            _ => (None, self.value()),
        };
        let end = self.end.as_ref();
        let (observed, error) =
            (end.and_then(|end| end.observed.as_ref()), end.and_then(|end| end.extra("error")));
        [self.call.key.as_ref(), Some(value), expected, observed, error]
    }
}

/// Names as they are, other values as JSON, and `None` for null.
pub(super) fn text(datum: &Datum) -> Option<String> {
    match datum {
        Datum::Nil => None,
        Datum::Text(name) | Datum::Keyword(name) => Some(name.to_string()),
        Datum::Int(number) => Some(number.to_string()),
        other => Some(serde_json::to_string(other).unwrap_or_else(|_| other.to_string())),
    }
}
