//! Pairs invocations with their completions, as the rows of a table of operations.

use std::collections::BTreeMap;

use quorate_checker::{Datum, Event, EventKind, Process};

use super::TableError;

/// An operation, with a field for each column.
pub(super) struct Row {
    pub(super) process: u32,
    pub(super) f: String,
    pub(super) key: Option<String>,
    pub(super) value: Option<String>,
    pub(super) expected: Option<String>,
    pub(super) observed: Option<String>,
    pub(super) outcome: &'static str,
    pub(super) error: Option<String>,
    pub(super) call_index: u64,
    pub(super) return_index: Option<u64>,
    pub(super) call_ns: Option<i64>,
    pub(super) return_ns: Option<i64>,
}

/// Turns events into rows.
#[derive(Default)]
pub(super) struct Rows {
    /// Pending invocations with their positions, by process.
    open: BTreeMap<u32, (Event, u64)>,
    position: u64,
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
            let (call, at) = self.open.remove(&process).ok_or_else(ends_nothing)?;
            return Ok(Some(Row::new(process, &call, at, Some((event, position)))));
        }
        match self.open.insert(process, (event.clone(), position)) {
            None => Ok(None),
            Some(_) => Err(wrong("invokes an operation while another is pending")),
        }
    }

    /// The rows of the operations without a completion.
    pub(super) fn pending(self) -> impl Iterator<Item = Row> {
        self.open.into_iter().map(|(process, (call, at))| Row::new(process, &call, at, None))
    }
}

impl Row {
    fn new(process: u32, call: &Event, position: u64, end: Option<(&Event, u64)>) -> Self {
        let end_event = end.map(|(event, _)| event);
        let outcome = end_event.map_or(EventKind::Info, |event| event.kind);
        let result =
            end_event.filter(|event| event.kind == EventKind::Ok).map(|event| &event.value);
        let value = result.filter(|value| **value != Datum::Nil).unwrap_or(&call.value);
        let (expected, value) = match (&*call.f, value.as_pair()) {
            ("cas", Some((expected, new))) => (Some(expected), new),
            _ => (None, value),
        };
        let error = end_event.and_then(|event| {
            event.extra.iter().find(|(name, _)| **name == *"error").map(|(_, error)| error)
        });
        Self {
            process,
            f: call.f.to_string(),
            key: call.key.as_ref().and_then(text),
            value: text(value),
            expected: expected.and_then(text),
            observed: end_event.and_then(|event| event.observed.as_ref()).and_then(text),
            outcome: outcome.name(),
            error: error.and_then(text),
            call_index: position,
            return_index: end.map(|(_, position)| position),
            call_ns: call.time,
            return_ns: end_event.and_then(|event| event.time),
        }
    }
}

/// Names as they are, other values as JSON, and `None` for null.
fn text(datum: &Datum) -> Option<String> {
    match datum {
        Datum::Nil => None,
        Datum::Text(name) | Datum::Keyword(name) => Some(name.to_string()),
        Datum::Int(number) => Some(number.to_string()),
        other => Some(serde_json::to_string(other).unwrap_or_else(|_| other.to_string())),
    }
}
