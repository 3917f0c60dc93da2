//! The column `exact` of the tables that `quorate convert` writes: a JSON object with what the other cells do not say.
//!
//! | field | meaning |
//! |---|---|
//! | `f`, `key`, `value`, `expected`, `observed`, `error` | the value, if its cell would be read as another |
//! | `argument` | the value of the invocation, unless that is null for a read or `value` for other functions |
//! | `result` | the value of the completion, unless that is `value` |
//! | `call`, `return` | other fields of the invocation and of the completion |
//! | `settled` | the position of a `settled` event |
//! | `indexed` | false in the first row if the events have no index, as in the log of a script |

use super::rows::is_one_of;
use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::Event;
use crate::field::{self, Fields};

const CELLS: [&str; 6] = ["f", "key", "value", "expected", "observed", "error"];

/// What is left of the column after the cells have been replaced.
#[derive(Default)]
pub(super) struct Exact {
    argument: Option<Datum>,
    result: Option<Datum>,
    call: Vec<(Box<str>, Datum)>,
    ret: Vec<(Box<str>, Datum)>,
    settled: Option<i64>,
    pub(super) lacks_index: bool,
}

impl Exact {
    /// Takes the column from a row, and replaces the cells that it has. `None` if there is no such column.
    pub(super) fn apply(line: u64, fields: &mut Fields<'_>) -> Result<Option<Self>, ReadError> {
        let wrong = |found: &Datum| {
            let expected = "an object as `quorate convert` writes it, or nothing";
            ReadError::field(line, "exact", format!("found {}", found.brief()), expected)
        };
        let entries = match field::take(fields, "exact") {
            None => return Ok(None),
            Some(Datum::Nil) => Vec::new(),
            Some(Datum::Map(entries)) => entries,
            Some(other) => return Err(wrong(&other)),
        };
        let mut exact = Self::default();
        for (name, datum) in entries {
            match (name.as_name().unwrap_or_default(), datum) {
                ("argument", datum) => exact.argument = Some(datum),
                ("result", datum) => exact.result = Some(datum),
                ("call", Datum::Map(entries)) => exact.call = named(entries),
                ("return", Datum::Map(entries)) => exact.ret = named(entries),
                ("settled", Datum::Int(position)) => exact.settled = Some(position),
                ("indexed", Datum::Bool(is_indexed)) => exact.lacks_index = !is_indexed,
                (other, datum) => {
                    let cell = CELLS.into_iter().find(|cell| *cell == other);
                    replace(line, fields, cell.ok_or_else(|| wrong(&name))?, datum)?;
                }
            }
        }
        Ok(Some(exact))
    }

    /// Completes the events of the row. Returns the position of a `settled` event.
    pub(super) fn complete(self, invocation: &mut Event, completion: &mut Event) -> Option<i64> {
        let is_read = is_one_of(&invocation.f, &["read", "get"]);
        let usual = || if is_read { Datum::Nil } else { completion.value.clone() };
        invocation.value = self.argument.unwrap_or_else(usual);
        if let Some(result) = self.result {
            completion.value = result;
        }
        invocation.extra.extend(self.call);
        completion.extra.extend(self.ret);
        self.settled
    }
}

fn named(entries: Vec<(Datum, Datum)>) -> Vec<(Box<str>, Datum)> {
    entries.into_iter().filter_map(|(name, datum)| Some((name.as_name()?.into(), datum))).collect()
}

/// A text with the characters that escapes such as `\u{1b}` stand for. A cell shows hidden characters in that way.
fn unescaped(text: &str) -> String {
    let mut parts = text.split("\\u{");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        let escape = part.split_once('}').and_then(|(digits, rest)| {
            Some((char::from_u32(u32::from_str_radix(digits, 16).ok()?)?, rest))
        });
        if let Some((letter, rest)) = escape {
            plain.push(letter);
            plain.push_str(rest);
        } else {
            plain.extend(["\\u{", part]);
        }
    }
    plain
}

/// Replaces a cell, unless someone has changed it: that change would be lost.
fn replace(
    line: u64,
    fields: &mut Fields<'_>,
    name: &'static str,
    exact: Datum,
) -> Result<(), ReadError> {
    let cell = field::take(fields, name).unwrap_or(Datum::Nil);
    if let Datum::Text(text) = &exact {
        // A keyword has no colon in its cell, and a formula has an apostrophe.
        let spellings = [&**text, text.strip_prefix(':').unwrap_or(text)];
        let is_cell = |text: &str| {
            // Line ends within a cell may have been converted.
            let is_same = |other: &str| match (Datum::from_cell(other), &cell) {
                (Datum::Text(one), Datum::Text(cell)) => {
                    one.split_whitespace().eq(cell.split_whitespace())
                }
                (other, cell) => other == *cell,
            };
            let is_escaped = |other: &str| match &cell {
                Datum::Text(cell) => {
                    unescaped(other).split_whitespace().eq(unescaped(cell).split_whitespace())
                }
                _ => false,
            };
            [text, &format!("'{text}")].into_iter().any(|other| is_same(other) || is_escaped(other))
        };
        if !spellings.into_iter().any(is_cell) {
            let problem = format!("found {}, but `exact` has {}", cell.brief(), exact.brief());
            return Err(ReadError::field(line, name, problem, "the same in both columns"));
        }
    }
    fields.push((name.into(), exact));
    Ok(())
}
