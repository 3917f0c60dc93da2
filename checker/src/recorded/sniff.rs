//! Detects the object of a history from its functions.

use crate::datum::{Datum, brief};
use crate::error::ReadError;
use crate::event::{Event, EventKind, Process};
use crate::model::{HistoryOptions, Object};
use crate::plain::Entry;
use crate::vocabulary::of_register;

/// Maximum number of client events to examine.
const EVENTS_MAX: usize = 10_000;

/// The objects that match the events so far.
#[expect(clippy::struct_excessive_bools, reason = "the observations are independent")]
pub(super) struct Sniffer {
    left: Vec<Object>,
    seen: usize,
    /// Whether all values that were put or got are strings.
    are_strings: bool,
    has_read: bool,
    /// Whether the options fit a set.
    may_be_set: bool,
    has_read_empty: bool,
}

impl Sniffer {
    pub(super) fn new(options: &HistoryOptions) -> Self {
        let may_be_set = options.initial.is_none() && options.applies_to(Object::Set).is_ok();
        Self {
            left: Object::ALL.into_iter().filter(|object| *object != Object::Own).collect(),
            seen: 0,
            are_strings: true,
            has_read: false,
            may_be_set,
            has_read_empty: false,
        }
    }

    /// The object, if these events determine it.
    pub(super) fn see_each(&mut self, entries: &[Entry]) -> Result<Option<Object>, ReadError> {
        for entry in entries {
            if let Some(object) = self.see(&entry.whole())? {
                return Ok(Some(object));
            }
        }
        Ok(None)
    }

    /// The object, if this event determines it.
    fn see(&mut self, event: &Event) -> Result<Option<Object>, ReadError> {
        if event.process == Process::Nemesis || event.is_crash() {
            return Ok(None);
        }
        self.seen += 1;
        let before = self.left.clone();
        let is_register = of_register(&event.f).is_some();
        self.left.retain(|object| object.fits(event) || is_register && *object == Object::Register);
        let has_value =
            matches!((&*event.f, event.kind), ("put", EventKind::Invoke) | ("get", EventKind::Ok));
        self.are_strings &= !has_value || matches!(event.value, Datum::Text(_));
        self.has_read |= event.f == "read" && event.kind == EventKind::Ok;
        self.has_read_empty |= event.kind == EventKind::Ok
            && matches!(&event.value, Datum::List(items) if items.is_empty());
        match self.left[..] {
            [] => Err(unknown(event, &before)),
            [object] => Ok(Some(object)),
            _ if self.seen >= EVENTS_MAX => self.settle(event.line).map(Some),
            _ => Ok(None),
        }
    }

    /// The most common object that matches all events examined.
    pub(super) fn settle(&self, line: u64) -> Result<Object, ReadError> {
        // Get and put of strings are those of Porcupine's store, whose keys begin as empty strings.
        if self.seen > 0 && self.are_strings && self.left.contains(&Object::Kv) {
            return Ok(Object::Kv);
        }
        // Only reads of null fit a set as well, and they miss an add to either.
        if self.has_read && self.left == [Object::Set, Object::Counter] {
            return Ok(Object::Counter);
        }
        if self.may_be_set && self.has_read_empty && self.left.contains(&Object::Set) {
            return Ok(Object::Set);
        }
        // Transactions that only read null are equivalent to unwritten registers.
        let commonest = [Object::Register, Object::Kv, Object::MultiRegister];
        if let Some(object) = commonest.into_iter().find(|object| self.left.contains(object)) {
            return Ok(object);
        }
        let models: Vec<&str> = self.left.iter().map(|object| object.name()).collect();
        Err(ReadError::field(
            line,
            "f",
            format!("the functions match {}", models.join(" and ")),
            format!("--model {}", models.join(" or --model ")),
        ))
    }
}

fn unknown(event: &Event, before: &[Object]) -> ReadError {
    let mut known: Vec<&str> = Vec::new();
    for function in before.iter().flat_map(|object| object.functions()) {
        if !known.contains(function) {
            known.push(function);
        }
    }
    if before.contains(&Object::Register) {
        known.splice(3..3, ["set", "delete"]);
    }
    if known.contains(&event.f.as_ref()) {
        let models: Vec<&str> = before.iter().map(|object| object.name()).collect();
        let problem = format!("found {} for `{}`", event.value.brief(), event.f);
        let expected = format!("a result that fits a model: {}", models.join(", "));
        return ReadError::field(event.line, "value", problem, expected);
    }
    ReadError::field(
        event.line,
        "f",
        format!("unknown function `{}`", brief(&event.f)),
        format!("a function of a known model: {}; or --model-command", known.join(", ")),
    )
}
