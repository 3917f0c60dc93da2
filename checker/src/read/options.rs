//! What a reader is told about a file.

use std::fmt;
use std::str::FromStr;

use super::Format;

/// How a history is written: in one of the [`Format`]s, or as a table.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Syntax {
    /// JSON, EDN, or the format of a tool.
    Format(Format),
    /// A table with a header, separated by commas, semicolons, tabs or bars.
    Csv,
}

impl Syntax {
    /// The name in reports and on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Self::Format(format) => format.name(),
            Self::Csv => "csv",
        }
    }
}

impl fmt::Display for Syntax {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// What a [`Reader`](super::Reader) need not detect, or cannot.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct ReadOptions {
    /// The syntax; detected if absent.
    pub syntax: Option<Syntax>,
    /// Fields that have other names in the file.
    pub fields: Vec<FieldName>,
    /// Marks of reads that found no key, and are thus successful reads of null, and of dequeues that found no element.
    /// A mark is a part of an error or status, or `FIELD=CONTENT`, either perhaps after a function and a colon. The empty
    /// mark stands for a failure without an error.
    pub not_found: Vec<String>,
    /// Marks of operations that got no answer, and may or may not have taken effect.
    pub no_answer: Vec<String>,
    /// Marks of writes that the store rejected, and that did not take effect.
    pub rejected: Vec<String>,
    /// Marks of reads that returned their value although they look failed, as after an assertion of the script.
    pub answered: Vec<String>,
}

impl From<Option<Format>> for ReadOptions {
    fn from(format: Option<Format>) -> Self {
        Self { syntax: format.map(Syntax::Format), ..Self::default() }
    }
}

/// The name of a field in a file, parsed from text such as `process=client`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FieldName {
    pub(super) field: &'static str,
    pub(super) name: String,
}

const FIELDS: [&str; 15] = [
    "process", "type", "f", "key", "value", "time", "index", "start", "end", "argument",
    "expected", "observed", "error", "version", "ignore",
];

impl FromStr for FieldName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parts = text.split_once('=').map(|(field, name)| (field.trim(), name.trim()));
        let Some((field, name)) = parts.filter(|(_, name)| !name.is_empty()) else {
            return Err("expected FIELD=NAME, such as process=client".to_owned());
        };
        let known = |name: &str| {
            let is_type =
                ["status", "outcome"].iter().any(|other| other.eq_ignore_ascii_case(name));
            FIELDS
                .into_iter()
                .find(|it| it.eq_ignore_ascii_case(name))
                .or(is_type.then_some("type"))
        };
        match (known(field), known(name)) {
            (Some(field), _) => Ok(Self { field, name: name.to_owned() }),
            (None, Some(other)) => {
                Err(format!("the name in the file comes second; expected {other}={field}"))
            }
            (None, None) => Err(format!("unknown field `{field}`; expected {}", FIELDS.join(", "))),
        }
    }
}

impl fmt::Display for FieldName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}={}", self.field, self.name)
    }
}
