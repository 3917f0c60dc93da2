//! The fields by which a record says that its operation went wrong.

use std::borrow::Cow;

use crate::datum::Datum;
use crate::field;

/// Words in the names of fields that are only set if an operation went wrong.
const ERRORS: [&str; 6] = ["error", "err", "errmsg", "errno", "exception", "exc"];
/// The same, if they are true.
const FLAGS: [&str; 3] = ["failed", "timeout", "timed_out"];
/// What programs write where there was no error.
const NO_ERROR: [&str; 9] = ["", "-", "nan", "n/a", "na", "none", "null", "ok", "<nil>"];
/// Words in the names of fields that give the reason, if something else says that an operation went wrong.
const REASONS: [&str; 7] = ["reason", "message", "msg", "cause", "detail", "details", "why"];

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

/// The error of an operation that went wrong, as text. That of a flag such as `timed_out` is its name.
pub(crate) fn error_of<'a>(
    mut fields: impl Iterator<Item = (&'a str, &'a Datum)> + Clone,
) -> Option<Cow<'a, str>> {
    let errors = fields.clone().filter(|(name, datum)| is_error(name, datum));
    let is_reason =
        |(name, datum): &(&str, &Datum)| has_word(name, &REASONS) && is_error("error", datum);
    let (name, datum) = (errors.clone().find(|(_, datum)| **datum != Datum::Bool(true)))
        .or_else(|| fields.find(is_reason))
        .or_else(|| errors.clone().next())?;
    let is_flag =
        *datum == Datum::Bool(true) || FLAGS.iter().any(|flag| field::is_same(flag, name));
    Some(if is_flag { name.into() } else { content(datum) })
}

/// The content of a field as people type it: text has no quotes.
pub(crate) fn content(datum: &Datum) -> Cow<'_, str> {
    datum.as_name().map_or_else(|| datum.to_string().into(), Cow::Borrowed)
}
