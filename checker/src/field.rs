//! The names of the fields of an event, as people spell them.

use std::borrow::Cow;

use crate::datum::{Datum, brief};
use crate::error::ReadError;

/// The fields of a JSON object, an EDN map or a row of a table, in file order.
pub(crate) type Fields<'a> = Vec<(Cow<'a, str>, Datum)>;

/// Fields that are recognised in any letter case.
const KNOWN: [&str; 10] =
    ["process", "type", "f", "value", "key", "observed", "index", "time", "error", "version"];

/// What people call some fields. These names are suggested, never assumed.
const OTHER_NAMES: [(&str, &[&str]); 5] = [
    ("process", &["client", "client_id", "thread", "thread_id", "worker", "session", "pid", "tid"]),
    ("type", &["event", "kind", "phase", "status", "outcome"]),
    ("f", &["op", "operation", "function", "fn", "method", "command", "cmd", "action"]),
    ("start", &["begin", "started", "start_ms", "start_us", "start_ns", "call", "invoke", "t0"]),
    ("end", &["finish", "finished", "stop", "ended", "end_ms", "end_us", "end_ns", "return", "t1"]),
];

/// Maximum number of names in a message.
const LISTED_MAX: usize = 12;

/// Whether two names differ at most in letter case, in what separates their words, and in the colon of a keyword.
pub(crate) fn is_same(one: &str, other: &str) -> bool {
    fn letters(name: &str) -> impl Iterator<Item = u8> {
        let bytes = name.trim().trim_start_matches(':').bytes();
        bytes.filter(|byte| !b" _-".contains(byte)).map(|byte| byte.to_ascii_lowercase())
    }
    // Each row is searched for a dozen names, most of which differ in their first letter.
    let first = |name: &str| name.bytes().next().filter(u8::is_ascii_alphabetic);
    first(one).zip(first(other)).is_none_or(|(one, other)| one.eq_ignore_ascii_case(&other))
        && letters(one).eq(letters(other))
}

/// The place of a field; of the one that is spelled exactly so, if there are several.
pub(crate) fn find(fields: &Fields<'_>, name: &str) -> Option<usize> {
    let exact = fields.iter().position(|(other, _)| other == name);
    exact.or_else(|| fields.iter().position(|(other, _)| is_same(other, name)))
}

/// Removes a field, and returns its value.
pub(crate) fn take(fields: &mut Fields<'_>, name: &str) -> Option<Datum> {
    find(fields, name).map(|place| fields.remove(place).1)
}

/// Spells known fields in lower case. Next to `key`, a field `Key` stays a field of its own.
pub(crate) fn respell(fields: &mut Fields<'_>) {
    for place in 0..fields.len() {
        let name = &fields[place].0;
        if name.bytes().all(|byte| byte.is_ascii_lowercase()) {
            continue;
        }
        let name = name.trim().trim_start_matches(':');
        if let Some(known) = KNOWN.into_iter().find(|known| known.eq_ignore_ascii_case(name))
            && fields.iter().all(|(other, _)| other != known)
        {
            fields[place].0 = known.into();
        }
    }
}

/// Whether a name is a common one for a field that has another.
pub(crate) fn is_other_name(name: &str) -> bool {
    OTHER_NAMES.iter().flat_map(|(_, names)| *names).any(|other| is_same(name, other))
}

/// Names for a message.
pub(crate) fn listed(names: &[&str]) -> String {
    let mut listed: Vec<String> =
        names.iter().take(LISTED_MAX).map(|name| format!("`{}`", brief(name))).collect();
    listed.extend((names.len() > LISTED_MAX).then(|| "…".to_owned()));
    if listed.is_empty() { "no field".to_owned() } else { listed.join(", ") }
}

/// The name among those `found` that people use for this field.
fn likely_name<'a>(field: &str, found: &[&'a str]) -> Option<&'a str> {
    let others = OTHER_NAMES.iter().filter(|(of, _)| *of == field).flat_map(|(_, names)| *names);
    let is_word = |name: &str| name.bytes().all(|byte| byte.is_ascii_graphic());
    let mut likely = others.filter_map(|other| {
        let name = found.iter().find(|name| is_same(name, other))?;
        Some(if is_word(name) { *name } else { *other })
    });
    likely.next()
}

/// The option that takes a field from one of those that were `found`.
pub(crate) fn option(field: &str, found: &[&str]) -> String {
    format!("--field {field}={}", likely_name(field, found).unwrap_or("NAME"))
}

/// The options for a missing field, and for those that the next tries would miss.
fn options(missing: &str, found: &[&str]) -> String {
    let is_renamed = |field: &str| {
        likely_name(field, found).is_some() && !found.iter().any(|name| is_same(name, field))
    };
    // A row with its start and its end is a whole operation, and needs no type.
    let is_operation = missing == "type" && is_renamed("start") && is_renamed("end");
    let mut fields = if is_operation { vec!["start", "end"] } else { vec![missing] };
    if missing != "f" && is_renamed("f") {
        fields.push("f");
    }
    if is_operation && is_renamed("type") {
        fields.push("type");
    }
    fields.iter().map(|field| option(field, found)).collect::<Vec<_>>().join(" ")
}

/// Adds to the error for a missing field which fields there are, and how to take one of them instead.
pub(crate) fn among(error: ReadError, found: &[&str]) -> ReadError {
    let Some(field) = error.field else { return error };
    let problem = format!("{}; found {}", error.problem, listed(found));
    let expected =
        format!("{}, or {} if it has another name", error.expected, options(field, found));
    ReadError::field(error.line, field, problem, expected)
}
