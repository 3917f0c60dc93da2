//! The fields by which a record says that its operation went wrong.

use std::borrow::Cow;

use crate::datum::Datum;
use crate::event::Event;
use crate::field;

/// Words in the names of fields that are only set if an operation went wrong.
const ERRORS: [&str; 6] = ["error", "err", "errmsg", "errno", "exception", "exc"];
/// The same, if they are true.
const FLAGS: [&str; 3] = ["failed", "timeout", "timed_out"];
/// What programs write where there was no error.
const NO_ERROR: [&str; 14] = [
    "",
    "-",
    "nan",
    "n/a",
    "na",
    "none",
    "null",
    "ok",
    "<nil>",
    "nil",
    "undefined",
    "success",
    "false",
    "no error",
];
/// Words in the names of fields that give the reason, if something else says that an operation went wrong.
const REASONS: [&str; 7] = ["reason", "message", "msg", "cause", "detail", "details", "why"];
/// The same for a code.
const CODES: [&str; 3] = ["code", "status", "rc"];
/// Parts of errors, in lower case and without separators, after which a request may still take effect.
const CUT_OFF: [&str; 8] = [
    "timeout",
    "timedout",
    "deadline",
    "resetby",
    "connreset",
    "connectionreset",
    "brokenpipe",
    "disconnect",
];
/// The length of an error in a message.
const SHOWN_MAX: usize = 80;

/// Whether a name such as `error_message` or `isError` has one of these words.
pub(crate) fn has_word(name: &str, words: &[&str]) -> bool {
    let mut parts = name.as_bytes().chunk_by(|before, next| {
        before.is_ascii_alphabetic() && next.is_ascii_lowercase()
            || before.is_ascii_uppercase() && next.is_ascii_uppercase()
    });
    parts.any(|part| words.iter().any(|word| word.as_bytes().eq_ignore_ascii_case(part)))
}

/// Whether a field shows that its operation went wrong.
pub(crate) fn is_error(name: &str, datum: &Datum) -> bool {
    let is_set = !matches!(datum, Datum::Nil | Datum::Bool(false) | Datum::Int(0))
        && !datum
            .as_name()
            .is_some_and(|text| NO_ERROR.iter().any(|none| none.eq_ignore_ascii_case(text.trim())))
        && !matches!(datum, Datum::List(items) if items.is_empty())
        && !matches!(datum, Datum::Map(entries) if entries.is_empty());
    is_set && has_word(name, &ERRORS)
        || matches!(datum, Datum::Bool(true) | Datum::Int(1))
            && FLAGS.iter().any(|flag| field::is_same(flag, name))
}

/// Whether a field of this name is meant for errors.
pub(crate) fn is_for_errors(name: &str) -> bool {
    has_word(name, &ERRORS) || FLAGS.iter().any(|flag| field::is_same(flag, name))
}

/// The error of an operation as one text. A class of errors often has its details in further fields, so they are
/// joined. Codes only count beside an error, or if the operation `has_failed`. A flag such as `timed_out` gives its name.
pub(crate) fn error_of<'a>(
    fields: impl Iterator<Item = (&'a str, &'a Datum)> + Clone,
    has_failed: bool,
) -> Option<String> {
    let is_flag = |(name, datum): &(&str, &Datum)| {
        **datum == Datum::Bool(true) || FLAGS.iter().any(|flag| field::is_same(flag, name))
    };
    let errors = fields.clone().filter(|(name, datum)| is_error(name, datum));
    let named = move |words: &'static [&str]| {
        fields.clone().filter(move |(name, datum)| {
            has_word(name, words) && is_error("error", datum) && !is_error(name, datum)
        })
    };
    let has_failed = has_failed || errors.clone().next().is_some();
    let codes = named(&CODES).filter(|(name, _)| has_failed && !has_word(name, &REASONS));
    let texts = errors.clone().filter(|it| !is_flag(it)).chain(codes).chain(named(&REASONS));
    let mut parts: Vec<Cow<'_, str>> = texts.map(|(_, datum)| content(datum)).collect();
    // `failed` adds nothing to a text, but `timed_out` does.
    let flags = errors.filter(is_flag).map(|(name, _)| name);
    let flags: Vec<_> = flags.filter(|name| parts.is_empty() || is_cut_off(name)).collect();
    parts.extend(flags.into_iter().map(Cow::Borrowed));
    (!parts.is_empty()).then(|| parts.join(" "))
}

/// Whether an error says that the client gave up or lost its connection while a request was on its way.
pub(crate) fn is_cut_off(error: &str) -> bool {
    let letters = error.chars().filter(char::is_ascii_alphanumeric).take(4 * SHOWN_MAX);
    let letters: String = letters.map(|letter| letter.to_ascii_lowercase()).collect();
    CUT_OFF.iter().any(|part| letters.contains(part))
}

/// Whether a failed dequeue found the queue empty.
pub(crate) fn found_empty(completion: &Event) -> bool {
    matches!(completion.extra("error").and_then(Datum::as_function), Some("empty" | "exhausted"))
}

/// The beginning of an error, for a message or a mark.
pub(crate) fn shown(error: &str) -> String {
    error.chars().take_while(|c| !c.is_control()).take(SHOWN_MAX).collect()
}

/// The content of a field as people type it: text has no quotes.
pub(crate) fn content(datum: &Datum) -> Cow<'_, str> {
    datum.as_name().map_or_else(|| datum.to_string().into(), Cow::Borrowed)
}
