//! Consistent naming of registers: either every operation has a field `key`, or none has.

use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::Event;
use crate::plain::PlainEvent;
use crate::value::{EXPECTED_VALUE, Scalar, Value};

/// Whether operations name their register; the first one decides.
#[derive(Debug, Clone, Default)]
pub(crate) struct Shapes {
    /// Whether the first operation named its register, and its line.
    first: Option<(bool, u64)>,
}

impl Shapes {
    /// The key of an invocation; `None` if there is a single unnamed register.
    pub(crate) fn key_of(&mut self, event: &Event) -> Result<Option<Value>, ReadError> {
        let is_named = event.key.is_some();
        let says = |is_named| if is_named { "a field `key`" } else { "no key" };
        match self.first {
            None => self.first = Some((is_named, event.line)),
            Some((first, line)) if first != is_named => {
                return Err(ReadError::field(
                    event.line,
                    "key",
                    format!("this operation has {}", says(is_named)),
                    format!("{}, as in line {line}", says(first)),
                ));
            }
            Some(_) => {}
        }
        let key =
            |key: &Datum| Value::from_datum(key).ok_or_else(|| no_value(event.line, "key", key));
        event.key.as_ref().map(key).transpose()
    }

    /// Whether a plain event agrees with the first one.
    pub(crate) fn fit(&self, event: &PlainEvent) -> bool {
        let is_named = event.key != Scalar::NOTHING;
        self.first.is_some_and(|(first, _)| first == is_named)
    }
}

/// Rejects a completion whose key differs from that of its invocation.
pub(crate) fn check_key(event: &Event, asked: Option<&Value>) -> Result<(), ReadError> {
    match (&event.key, asked) {
        (Some(found), Some(asked)) if Value::from_datum(found).as_ref() != Some(asked) => {
            Err(ReadError::field(
                event.line,
                "key",
                format!("completes on key {}", found.brief()),
                format!("key {asked}, as in the invocation"),
            ))
        }
        _ => Ok(()),
    }
}

pub(crate) fn no_value(line: u64, field: &'static str, datum: &Datum) -> ReadError {
    let problem = format!("found {}, {}", datum.kind(), datum.brief());
    ReadError::field(line, field, problem, EXPECTED_VALUE)
}

/// The expected and the new value of a compare-and-set.
pub(crate) fn cas_pair(event: &Event) -> Result<(&Datum, &Datum), ReadError> {
    let value = &event.value;
    value.as_pair().ok_or_else(|| {
        let problem = format!("found {}, {}", value.kind(), value.brief());
        ReadError::field(event.line, "value", problem, "[expected, new]")
    })
}
