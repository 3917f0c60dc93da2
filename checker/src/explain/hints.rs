//! Hints about recording mistakes that make a correct store look wrong. Each is given only for the matching kind of
//! counterexample.

use crate::value::Value;

/// A read returned the value of a failed operation.
pub(super) fn dirty() -> String {
    "Make sure that it definitely failed: an operation that timed out, or whose connection broke, \
     may have taken effect and must be recorded as `info`, not `fail`."
        .to_owned()
}

/// A read returned a value that was never written. `key` names one of several registers; `is_first` tells whether
/// nothing had been written by then.
pub(super) fn unwritten(key: Option<&Value>, value: &Value, is_first: bool) -> Option<String> {
    if *value == Value::Nil {
        let hint = "If null means here that the client learned nothing, check with --nil-read any.";
        return Some(hint.to_owned());
    }
    let option = initial(key, value);
    is_first.then(|| {
        format!(
            "Nothing had been written by then. If this is the initial value, check with {option}."
        )
    })
}

/// The same for a register that is checked by itself, where one initial value may stand for all keys.
pub(super) fn unwritten_register(
    key: Option<&Value>,
    value: &Value,
    is_first: bool,
) -> Option<String> {
    if let Value::Text(text) = value {
        if ["nan", "none", "null", "nil", "(nil)"].contains(&&*text.to_ascii_lowercase()) {
            return Some(format!("If {value} means that the key is absent, record null instead."));
        }
        if text.starts_with("b'") && text.ends_with('\'') {
            return Some(
                "This looks like Python's bytes: decode them before they are recorded.".to_owned(),
            );
        }
    }
    let hint = unwritten(None, value, is_first);
    match (hint, key) {
        (Some(hint), Some(_)) if *value != Value::Nil => {
            Some(format!("{hint} If keys differ in it, name each: {}.", initial(key, value)))
        }
        (None, _) if *value == Value::text("") => Some(
            "If the empty string means that the key is absent, record null instead.".to_owned(),
        ),
        (hint, _) => hint,
    }
}

/// The option that sets an initial value, quoted for a shell.
fn initial(key: Option<&Value>, value: &Value) -> String {
    let value = serde_json::to_string(&value.to_datum()).unwrap_or_default();
    let name = key.map(|key| serde_json::to_string(&bare(key)).unwrap_or_default());
    let json = name.map_or_else(|| value.clone(), |name| format!("{{{name}: {value}}}"));
    format!("--initial '{}'", json.replace('\'', r"'\''"))
}

/// A value without the marks of its type.
fn bare(value: &Value) -> String {
    match value {
        Value::Text(text) | Value::Keyword(text) => text.to_string(),
        other => serde_json::to_string(&other.to_datum()).unwrap_or_default(),
    }
}

/// A read returned a value that was never written, but one of those that the register held looks the same.
pub(super) fn other_type<'v>(
    read: &Value,
    mut held: impl Iterator<Item = &'v Value>,
) -> Option<String> {
    let spelling = bare(read);
    let other = held.find(|other| *other != read && bare(other) == spelling)?;
    let (read, other) = (read.to_datum(), other.to_datum());
    Some(format!(
        "It differs only in type from {}, which is {} and not {}. If the client converts values, \
         record reads and writes with the same type.",
        other.brief(),
        other.kind(),
        read.kind()
    ))
}

/// A failed compare-and-set was interpreted as a mismatch.
pub(super) fn failed_cas() -> String {
    "A failed compare-and-set is taken to mean that the value differed. If it may fail for other \
     reasons, check without --failed-cas mismatch."
        .to_owned()
}

/// A transaction did not see its own write.
pub(super) fn internal() -> String {
    "If transactions of this store do not see their own writes by design, check with \
     --allow-internal-anomalies."
        .to_owned()
}
