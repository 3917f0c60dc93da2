//! Normalises the place of keys: Jepsen's `independent` tests store `[key value]` as the value. Also renames
//! transactions that are recorded as reads and writes.

use super::rows::is_one_of;
use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::{Event, EventKind, Process, is_transaction};
use crate::plain::Entry;

/// Functions without an argument: with a key, their value is `[key nil]`.
const WITHOUT_ARGUMENT: [&str; 9] =
    ["read", "get", "acquire", "release", "dequeue", "drain", "generate", "increment", "decrement"];

/// How a history names the keys of its operations.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Keyed {
    /// Not known yet: a pair may be a key with a value, or a single value.
    Unknown,
    /// In a separate field, or not at all.
    ByField,
    /// In the value, as `[key value]`.
    ByTuple,
    /// In each step of a transaction. The function may be `read` or `write` if the transaction does nothing else.
    BySteps,
}

impl Keyed {
    /// Determines the kind from these events.
    pub(super) fn told_by(entries: &[Entry]) -> Self {
        let told = entries.iter().map(|entry| match entry {
            Entry::Plain(_) | Entry::Transaction(_) => Self::ByField,
            Entry::Whole(event) => told_by(event),
        });
        told.into_iter().find(|told| *told != Self::Unknown).unwrap_or(Self::Unknown)
    }

    /// Determines the kind of a history without invocations. The result of a read may be any value, so only all events
    /// together show that they have keys.
    pub(super) fn told_by_completions(entries: &[Entry]) -> Self {
        let (mut has_argument, mut are_tuples) = (false, true);
        for entry in entries.iter().filter(|entry| entry.process() != Process::Nemesis) {
            let event = entry.whole();
            if event.kind == EventKind::Invoke {
                return Self::Unknown;
            }
            if event.kind == EventKind::Ok || event.value != Datum::Nil {
                has_argument |= !is_one_of(&event.f, &WITHOUT_ARGUMENT);
                are_tuples &= matches!(told_by_value(&event), Self::Unknown | Self::ByTuple);
            }
        }
        // A set of two elements is a pair too, so results alone do not count.
        if has_argument && are_tuples { Self::ByTuple } else { Self::ByField }
    }

    /// Like [`told_by`](Self::told_by), for events that are made as they are needed.
    pub(super) fn told_by_any(events: impl Iterator<Item = Event>) -> Self {
        let mut told = events.map(|event| told_by(&event));
        told.find(|told| *told != Self::Unknown).unwrap_or(Self::Unknown)
    }
}

fn told_by(event: &Event) -> Keyed {
    if event.f.eq_ignore_ascii_case("txn") && is_transaction(&event.value) {
        return Keyed::ByField;
    }
    if event.process == Process::Nemesis || event.kind != EventKind::Invoke {
        return Keyed::Unknown;
    }
    told_by_value(event)
}

fn told_by_value(event: &Event) -> Keyed {
    let f = &*event.f.to_ascii_lowercase();
    if is_transaction(&event.value) && matches!(f, "read" | "write") {
        return Keyed::BySteps;
    }
    let (key, value) = match &event.value {
        Datum::List(items) if event.key.is_none() => match &items[..] {
            [key, value] => (key, value),
            [_, _, _] if f == "cas" => return Keyed::Unknown,
            _ => return Keyed::ByField,
        },
        _ => return Keyed::ByField,
    };
    let is_key = matches!(key, Datum::Int(_) | Datum::Text(_) | Datum::Keyword(_) | Datum::Bool(_));
    match (f, value) {
        _ if !is_key => Keyed::ByField,
        (f, Datum::Nil) if WITHOUT_ARGUMENT.contains(&f) => Keyed::ByTuple,
        ("insert" | "txn", Datum::List(_)) => Keyed::ByTuple,
        ("cas", Datum::List(_)) => Keyed::Unknown,
        ("cas", _) => Keyed::ByField,
        _ => Keyed::Unknown,
    }
}

/// Normalises an event: moves the key into its field, and names transactions `txn`.
pub(super) fn settle(keyed: Keyed, event: &mut Event) -> Result<(), ReadError> {
    let is_client = event.process != Process::Nemesis;
    match keyed {
        Keyed::BySteps if is_client && is_one_of(&event.f, &["read", "write"]) => {
            event.f = "txn".into();
            Ok(())
        }
        Keyed::ByTuple if is_client && event.key.is_none() => split(event),
        _ => Ok(()),
    }
}

/// Moves the key from the value of an event into its field.
fn split(event: &mut Event) -> Result<(), ReadError> {
    match std::mem::replace(&mut event.value, Datum::Nil) {
        Datum::List(mut items) if items.len() == 2 => {
            event.value = items.pop().unwrap_or(Datum::Nil);
            event.key = items.pop();
            Ok(())
        }
        // `[key old new]`.
        Datum::List(mut items) if items.len() == 3 && event.f.eq_ignore_ascii_case("cas") => {
            event.value = Datum::List(items.split_off(1));
            event.key = items.pop();
            Ok(())
        }
        // A completion may omit the value.
        Datum::Nil if event.kind != EventKind::Invoke => Ok(()),
        other => Err(ReadError::field(
            event.line,
            "value",
            format!("found {}", other.brief()),
            "a tuple [key value], as in earlier operations",
        )),
    }
}
