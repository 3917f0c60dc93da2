//! The values that stores return. Clients only write integers, so anything else is a value that nobody wrote.
//!
//! A response has no room for a text. So each text gets an integer of its own, far from all that clients write. The
//! checker then finds it like any other unwritten value, in every kind of object.

use std::sync::{Mutex, MutexGuard, PoisonError};

use serde_json::Value as Json;

use crate::protocol::Value;

/// The integer of the first text. JavaScript can still represent it.
const FIRST: Value = -9_000_000_000_000_000;
/// Texts are kept until the program ends, so all later ones share one integer.
const TEXTS_MAX: usize = 2000;
const BYTES_MAX: usize = 120;

fn texts() -> MutexGuard<'static, Vec<String>> {
    static TEXTS: Mutex<Vec<String>> = Mutex::new(Vec::new());
    TEXTS.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The value that a store has returned as text.
pub fn stored_value(bytes: impl AsRef<[u8]>) -> Value {
    let integer = str::from_utf8(bytes.as_ref()).ok().and_then(|text| text.parse().ok());
    integer.unwrap_or_else(|| corrupt_value(bytes))
}

/// The value that a store has returned as JSON; `None` for null.
pub fn json_value(json: &Json) -> Option<Value> {
    match json {
        Json::Null => None,
        Json::String(text) => Some(corrupt_value(text)),
        other => Some(other.as_i64().unwrap_or_else(|| corrupt_value(other.to_string()))),
    }
}

/// The integer that stands for something that no client can have written.
pub fn corrupt_value(bytes: impl AsRef<[u8]>) -> Value {
    let (bytes, mut texts) = (bytes.as_ref(), texts());
    let text = match bytes.split_at_checked(BYTES_MAX) {
        Some((start, [_, ..])) => format!("{}…", String::from_utf8_lossy(start)),
        _ => String::from_utf8_lossy(bytes).into_owned(),
    };
    let index = texts.iter().position(|known| *known == text).unwrap_or(texts.len());
    if index == texts.len() && index < TEXTS_MAX {
        texts.push(text);
    }
    FIRST + index as Value
}

/// What the store has returned, if this is a [corrupt value](corrupt_value).
#[inline]
pub fn corrupt_text(value: Value) -> Option<String> {
    let index = usize::try_from(value.checked_sub(FIRST)?).ok()?;
    (index <= TEXTS_MAX)
        .then(|| texts().get(index).map_or("(no integer)", String::as_str).to_owned())
}

#[cfg(test)]
mod tests {
    use rand::RngExt as _;

    use super::*;
    use crate::support::rng::Seed;

    #[test]
    fn a_damaged_integer_is_never_taken_for_a_written_one() {
        let mut rng = Seed(1).fork("damage");
        for _ in 0..300 {
            let written: Value = rng.random_range(0..2_000_000_000);
            let mut bytes = written.to_string().into_bytes();
            assert_eq!((stored_value(&bytes), corrupt_text(written)), (written, None));
            let damage = b"\0 \n.x\xff\""[rng.random_range(0..7_usize)];
            bytes.insert(rng.random_range(0..=bytes.len()), damage);
            let found = stored_value(&bytes);
            assert_eq!(corrupt_text(found).unwrap(), String::from_utf8_lossy(&bytes));
            assert_eq!(stored_value(&bytes), found);
        }
        assert!(corrupt_text(stored_value("x".repeat(1 << 20))).unwrap().len() < 2 * BYTES_MAX);
    }
}
