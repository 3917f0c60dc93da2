//! The texts of errors that no table explains, so that a user can classify them.
//!
//! A response has no room for a text. So each text gets an error of its own, which equals the general one and differs
//! only in its address, unless a user has named it.

use std::collections::BTreeMap;
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use super::KnownError;

/// The table has a fixed size, so later texts are dropped.
const TEXTS_MAX: usize = 2000;
/// Further slots, for errors without a text: a full table must not drop the name that a user has given to an error.
const NAMES_MAX: usize = 200;
const SLOTS_MAX: usize = TEXTS_MAX + NAMES_MAX;
const CHARS_MAX: usize = 240;

static SLOTS: [OnceLock<(KnownError, String)>; SLOTS_MAX] = [const { OnceLock::new() }; SLOTS_MAX];

struct Texts {
    /// By the name, the meaning and the reason of the general error, and the text without its numbers.
    errors: BTreeMap<(&'static str, bool, &'static str, String), &'static KnownError>,
    /// The first text of each, by its address.
    examples: BTreeMap<usize, &'static str>,
}

fn texts() -> MutexGuard<'static, Texts> {
    static TEXTS: Mutex<Texts> =
        Mutex::new(Texts { errors: BTreeMap::new(), examples: BTreeMap::new() });
    TEXTS.lock().unwrap_or_else(PoisonError::into_inner)
}

impl KnownError {
    /// The same error with a text. Texts that differ only in numbers count as one, except for a code in the first word.
    pub fn with_text(&'static self, text: &str) -> &'static Self {
        self.with_name_and_text(self.name, text)
    }

    pub fn with_name_and_text(&'static self, name: &'static str, text: &str) -> &'static Self {
        let words: Vec<&str> = text.split_whitespace().collect();
        let text: String = words.join(" ").chars().take(CHARS_MAX).collect();
        let (code, rest) = text.split_once(' ').unwrap_or((&text, ""));
        let mut key = (
            name,
            self.is_definite,
            self.reason,
            format!("{code} {}", crate::support::text::without_numbers(rest)),
        );
        let mut texts = texts();
        if let Some(error) = texts.errors.get(&key) {
            return error;
        }
        let is_full = texts.examples.len() >= TEXTS_MAX;
        if is_full {
            key.3.clear();
            if let Some(error) = texts.errors.get(&key) {
                return error;
            }
        }
        let Some(slot) = SLOTS.get(texts.errors.len()) else { return self };
        let (error, text) = slot.get_or_init(|| (Self { name, ..*self }, text));
        texts.errors.insert(key, error);
        if !is_full {
            texts.examples.insert(std::ptr::from_ref(error).addr(), text);
        }
        error
    }

    /// The text that [`Self::with_text`] gave it.
    pub fn text(&self) -> Option<&'static str> {
        texts().examples.get(&std::ptr::from_ref(self).addr()).copied()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_changes_no_meaning_and_numbers_make_no_new_text() {
        let first = KnownError::UNKNOWN.with_text("598 lost\n term 17");
        assert_eq!(*first, KnownError::UNKNOWN);
        assert_eq!(KnownError::UNKNOWN.text(), None);
        for term in 0..3 * TEXTS_MAX {
            let again = KnownError::UNKNOWN.with_text(&format!("598 lost term {term}"));
            assert_eq!(again.text(), Some("598 lost term 17"));
        }
        let other = KnownError::UNKNOWN.with_text("597 lost term 17");
        assert_eq!(other.text(), Some("597 lost term 17"));
    }
}
