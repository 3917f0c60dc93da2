//! Extracts arguments and results from events.

use super::Object;
use crate::datum::{Datum, brief};
use crate::error::ReadError;
use crate::event::Event;
use crate::value::{EXPECTED_VALUE, Value};

/// The error for a function that the object does not have. Names the only object that has it, if there is one.
pub(super) fn unknown_function(event: &Event, object: Object) -> ReadError {
    let mut expected = match object.functions() {
        [others @ .., last] if !others.is_empty() => format!("{} or {last}", others.join(", ")),
        only => only.concat(),
    };
    let mut others = Object::ALL.into_iter().filter(|other| other.fits(event));
    if let (Some(other), None) = (others.next(), others.next()) {
        expected.push_str(&format!("; {} requires --model {}", event.f, other.name()));
    }
    ReadError::field(event.line, "f", format!("unknown function `{}`", brief(&event.f)), expected)
}

/// The error for an argument or a result of the wrong kind.
pub(super) fn wrong_value(event: &Event, found: &Datum, expected: &str) -> ReadError {
    let problem = match found {
        Datum::Nil => "found null".to_owned(),
        _ => format!("found {}, {}", found.kind(), found.brief()),
    };
    ReadError::field(event.line, "value", problem, expected)
}

pub(super) fn any_value(event: &Event, datum: &Datum) -> Result<Value, ReadError> {
    Value::from_datum(datum).ok_or_else(|| wrong_value(event, datum, EXPECTED_VALUE))
}

/// An element of a collection: any value except null.
pub(super) fn element(event: &Event) -> Result<Value, ReadError> {
    match any_value(event, &event.value)? {
        Value::Nil => Err(wrong_value(event, &event.value, "an element other than null")),
        element => Ok(element),
    }
}

/// All elements of a collection.
pub(super) fn elements(event: &Event) -> Result<Vec<Value>, ReadError> {
    let Datum::List(items) = &event.value else {
        return Err(wrong_value(event, &event.value, "a list of all elements, such as [1, 2, 3]"));
    };
    let mut values = Vec::with_capacity(items.len());
    for item in items {
        values.push(match item {
            Datum::Int(integer) => Value::Int(*integer),
            _ => any_value(event, item)?,
        });
    }
    Ok(values)
}

/// Formats the first values as in `1, 2, 3`.
pub(super) fn listed<'v>(values: impl IntoIterator<Item = &'v Value>) -> String {
    const LISTED_MAX: usize = 20;
    let mut values = values.into_iter().map(Value::to_string);
    let mut listed: Vec<String> = values.by_ref().take(LISTED_MAX).collect();
    listed.extend(values.next().map(|_| "…".to_owned()));
    listed.join(", ")
}
