//! The errors that stores return, and what each means for an operation.

/// An error that a system returns, and what it means for an operation that changes an object. A read that ends in an
/// error has always failed.
#[derive(Debug, PartialEq, Eq)]
pub struct KnownError {
    /// The code of the error, or the text that identifies it if the system has no codes.
    pub pattern: &'static str,
    /// The name used in histories.
    pub name: &'static str,
    /// Whether the operation certainly did not and never will take effect; false when in doubt.
    pub is_definite: bool,
    /// The reason for `is_definite`.
    pub reason: &'static str,
}

impl KnownError {
    /// An error that no table lists; its outcome is unknown.
    pub const UNKNOWN: Self = Self::info("", "unknown-error", "the error is not in the table");

    /// The regular answer to an operation that the state of its object does not allow, such as an acquire of a lock
    /// that is held.
    pub const REJECTED: Self = Self::fail("", "rejected", "its precondition did not hold");

    /// An answer claims success, but has a result that its operation cannot have.
    pub const WRONG_FORM: Self = Self::info("", "wrong-form", "the result has the wrong form");

    /// The name of the error of a node that failed while it handled a request.
    pub const INTERNAL: &str = "internal-server-error";

    /// The name of the error of a read whose response has something other than a value.
    pub const MALFORMED: &str = "no-decimal-integer";

    /// The name of the error of a compare-and-set that was rejected without the value that the register held.
    pub const UNEXPLAINED: &str = "precondition-failed";

    /// The name of the error of a node whose log ends before the offset that was asked for.
    pub const BEYOND_THE_END: &str = "offset-out-of-range";

    /// The name of the error of a node that does not serve a key, because another shard has it.
    pub const OF_ANOTHER_SHARD: &str = "moved";

    /// The names of the errors of a node that does not have the table, or the stream, with all test data.
    pub const NO_TABLE: &str = "no-table";
    pub const NO_STREAM: &str = "no-stream";

    /// An error after which the operation certainly did not and never will take effect.
    pub const fn fail(pattern: &'static str, name: &'static str, reason: &'static str) -> Self {
        Self { pattern, name, is_definite: true, reason }
    }

    /// An error after which the operation may have taken effect.
    pub const fn info(pattern: &'static str, name: &'static str, reason: &'static str) -> Self {
        Self { pattern, name, is_definite: false, reason }
    }

    /// The entry whose pattern is this code, or [`Self::UNKNOWN`].
    pub fn with_code(table: &'static [Self], code: &str) -> &'static Self {
        table.iter().find(|error| error.pattern == code).unwrap_or(&Self::UNKNOWN)
    }

    /// The entry whose pattern is the code that the message begins with, or [`Self::UNKNOWN`].
    pub fn with_prefix(table: &'static [Self], message: &str) -> &'static Self {
        table.iter().find(|error| message.starts_with(error.pattern)).unwrap_or(&Self::UNKNOWN)
    }

    /// For systems whose errors have no codes: the entry whose pattern is the whole message, or else one in doubt whose
    /// pattern occurs in it. A message that only quotes a definite error may be about a later step.
    pub fn with_message(table: &'static [Self], message: &str) -> &'static Self {
        let is_it = |error: &&Self| {
            error.pattern == message || !error.is_definite && message.contains(error.pattern)
        };
        table.iter().find(is_it).unwrap_or(&Self::UNKNOWN)
    }

    /// The first entry whose pattern occurs in the message, or [`Self::UNKNOWN`].
    pub fn find(table: &'static [Self], message: &str) -> &'static Self {
        table.iter().find(|error| message.contains(error.pattern)).unwrap_or(&Self::UNKNOWN)
    }
}

/// An error that a store has returned.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StoreError {
    known: &'static KnownError,
    /// Most errors have none, and responses stay small.
    said: Option<Box<Said>>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
struct Said {
    text: String,
    /// What the user calls errors with this text.
    name: Option<String>,
}

impl KnownError {
    /// This error with the words of the store, so that a user can classify it. They are cut to one short line.
    pub fn with_text(&'static self, text: &str) -> StoreError {
        const CHARS_MAX: usize = 240;
        let words: Vec<&str> = text.split_whitespace().collect();
        let text = words.join(" ").chars().take(CHARS_MAX).collect();
        StoreError { known: self, said: Some(Box::new(Said { text, name: None })) }
    }

    /// The same, under a name that the user has given it.
    pub fn with_name_and_text(&'static self, name: String, text: &str) -> StoreError {
        let said = self.with_text(text).said.map(|said| Said { name: Some(name), ..*said });
        StoreError { known: self, said: said.map(Box::new) }
    }
}

impl StoreError {
    /// An error without the words of the store.
    pub const fn new(known: &'static KnownError) -> Self {
        Self { known, said: None }
    }

    /// Its entry in the table of its system.
    pub fn known(&self) -> &'static KnownError {
        self.known
    }

    /// The name used in histories.
    pub fn name(&self) -> &str {
        self.said.as_ref().and_then(|said| said.name.as_deref()).unwrap_or(self.known.name)
    }

    /// Whether the operation certainly did not and never will take effect.
    pub fn is_definite(&self) -> bool {
        self.known.is_definite
    }

    /// What the store has said, if that was kept.
    pub fn text(&self) -> Option<&str> {
        Some(&self.said.as_ref()?.text)
    }
}

impl From<&'static KnownError> for StoreError {
    fn from(known: &'static KnownError) -> Self {
        Self::new(known)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_changes_no_meaning() {
        let error = KnownError::UNKNOWN.with_text("598 lost\n term 17");
        assert_eq!((error.known(), error.text()), (&KnownError::UNKNOWN, Some("598 lost term 17")));
        let named =
            KnownError::REJECTED.with_name_and_text("busy".to_owned(), &"x".repeat(1 << 20));
        assert_eq!((named.name(), named.is_definite()), ("busy", true));
        assert!(named.text().unwrap().len() < 1000);
    }
}
