//! A file and its lines, which know where they are, for errors and for the origins of facts.

use std::fmt;
use std::str::FromStr;

use crate::model::topology::Origin;

#[derive(Clone, Copy)]
pub(crate) struct File<'a> {
    pub(crate) path: &'a str,
    pub(crate) text: &'a str,
}

/// A line without the space around it. It is displayed as `PATH:NUMBER`.
#[derive(Clone, Copy)]
pub(crate) struct Line<'a> {
    pub(crate) path: &'a str,
    pub(crate) number: usize,
    pub(crate) text: &'a str,
}

/// Whether a character is a space or a byte order mark, which concatenation can put at the start of any line.
pub(crate) fn is_blank(character: char) -> bool {
    character.is_whitespace() || character == '\u{feff}'
}

impl<'a> File<'a> {
    pub(crate) fn new(path: &'a str, text: &'a str) -> Self {
        Self { path, text }
    }

    pub(crate) fn lines(self) -> impl Iterator<Item = Line<'a>> {
        let line = move |(text, number): (&'a str, usize)| Line {
            path: self.path,
            number,
            text: text.trim_matches(is_blank),
        };
        self.text.lines().zip(1..).map(line)
    }

    /// The line in which the last `left` bytes start. This takes linear time.
    pub(crate) fn line_before(self, left: usize) -> Line<'a> {
        let before = self.text.bytes().take(self.text.len().saturating_sub(left));
        let index = before.filter(|byte| *byte == b'\n').count();
        let last = self.lines().take(index + 1).last();
        last.unwrap_or(Line { path: self.path, number: 1, text: "" })
    }
}

impl Line<'_> {
    /// The origin of a fact that was read from this line.
    pub(crate) fn origin(self) -> Origin {
        Origin::File { path: self.path.to_owned(), line: self.number }
    }

    /// An error about a part of this line.
    pub(crate) fn wrong(self, found: &str, expected: &str) -> String {
        let found = found.lines().next().unwrap_or_default().trim();
        match found.char_indices().nth(60) {
            _ if found.is_empty() => format!("{self}: found nothing; expected {expected}"),
            Some((end, _)) => format!("{self}: found `{}...`; expected {expected}", &found[..end]),
            None => format!("{self}: found `{found}`; expected {expected}"),
        }
    }

    pub(crate) fn parse<T: FromStr>(self, text: &str, expected: &str) -> Result<T, String> {
        text.trim().parse().map_err(|_| self.wrong(text, expected))
    }

    /// The index of `text` among `values`, whatever its case.
    pub(crate) fn choice(self, text: &str, values: &[&str]) -> Result<usize, String> {
        let index = values.iter().position(|value| value.eq_ignore_ascii_case(text));
        index.ok_or_else(|| self.wrong(text, &format!("one of {}", values.join(", "))))
    }
}

/// The name and the value in a line of a Java properties file.
pub(crate) fn property(line: &str) -> Option<(&str, &str)> {
    line.split_once(['=', ':']).map(|(name, value)| (name.trim(), value.trim()))
}

impl fmt::Display for Line<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.path, self.number)
    }
}
