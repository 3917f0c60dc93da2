//! Scripts: interleavings as text, one step per line.

use std::borrow::Cow;
use std::fmt;

use super::ScriptLine;
use crate::client::Action;
use crate::protocol::NodeId;
use crate::support::escape;

/// A script for a [`Scheduler`](super::Scheduler). `#` begins a comment.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Script {
    /// The source, without surrounding whitespace in each line.
    text: String,
    /// The lines that are not empty, each with its line number, from 0.
    pub(super) lines: Vec<(usize, ScriptLine)>,
    /// Whether it has the line [`LENIENT`].
    pub(super) is_lenient: bool,
}

/// With this line, impossible steps are skipped, so that the script of a bug still runs once the bug is fixed.
const LENIENT: &str = "lenient";

/// An error in a script.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ScriptError {
    /// The line, from 0.
    pub line: usize,
    /// What was found, and what was expected.
    pub problem: String,
}

impl Script {
    /// Parses a script for nodes with these names.
    pub fn parse(text: &str, names: &[String]) -> Result<Self, ScriptError> {
        let (mut lines, mut is_lenient) = (Vec::new(), false);
        for (line, text) in text.lines().enumerate() {
            if words(text).is_ok_and(|words| words == [LENIENT]) {
                is_lenient = true;
                continue;
            }
            let parsed = parse_line(text, Names(names));
            if let Some(parsed) = parsed.map_err(|problem| ScriptError { line, problem })? {
                lines.push((line, parsed));
            }
        }
        let text: Vec<&str> = text.lines().map(str::trim).collect();
        Ok(Self { text: text.join("\n"), lines, is_lenient })
    }

    /// The script with these lines.
    pub fn of_lines(lines: impl IntoIterator<Item = ScriptLine>, names: &[String]) -> Self {
        let lines: Vec<(usize, ScriptLine)> = lines.into_iter().enumerate().collect();
        let text: Vec<String> = lines.iter().map(|(_, line)| line.show(Names(names))).collect();
        Self { text: text.join("\n"), lines, is_lenient: false }
    }

    /// The same script, but impossible steps are skipped.
    #[must_use]
    pub fn lenient(&self) -> Self {
        if self.is_lenient {
            return self.clone();
        }
        let lines = self.lines.iter().map(|(number, line)| (number + 1, line.clone())).collect();
        Self { text: format!("{LENIENT}\n{}", self.text), lines, is_lenient: true }
    }

    /// Whether impossible steps are skipped.
    pub fn is_lenient(&self) -> bool {
        self.is_lenient
    }

    /// The source.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The actions that clients invoke, each with its line number, from 0.
    pub fn actions(&self) -> impl Iterator<Item = (usize, Action)> {
        self.lines.iter().filter_map(|(number, line)| match line {
            ScriptLine::Begin { operation, .. } => Some((*number, operation.action)),
            _ => None,
        })
    }

    /// The parsed lines.
    pub fn lines(&self) -> impl Iterator<Item = &ScriptLine> {
        self.lines.iter().map(|(_, line)| line)
    }
}

fn parse_line(line: &str, names: Names<'_>) -> Result<Option<ScriptLine>, String> {
    let words = words(line)?;
    if words.is_empty() {
        return Ok(None);
    }
    let mut words = Words { words: &words };
    let parsed = ScriptLine::parse(&mut words, names)?;
    match words.peek() {
        None => Ok(Some(parsed)),
        Some(word) => Err(format!("found \"{word}\"; expected the end of the line")),
    }
}

/// Splits a line into words: arrows and commas are words, and names with spaces are quoted.
fn words(line: &str) -> Result<Vec<String>, String> {
    let mut words = Vec::new();
    let mut rest = line.trim_start();
    while !rest.is_empty() && !rest.starts_with('#') {
        let (word, after) = if let Some(quoted) = rest.strip_prefix('"') {
            quoted.split_once('"').ok_or("unterminated quote; expected a closing one")?
        } else if let Some(sign) = ["->", ","].into_iter().find(|sign| rest.starts_with(sign)) {
            rest.split_at(sign.len())
        } else {
            let arrow = rest.find("->").unwrap_or(rest.len());
            let ends = |c: char| c.is_whitespace() || c == ',';
            rest.split_at(rest.find(ends).unwrap_or(rest.len()).min(arrow))
        };
        words.push(word.to_owned());
        rest = after.trim_start();
    }
    Ok(words)
}

/// The remaining words of a line.
pub(super) struct Words<'w> {
    words: &'w [String],
}

impl<'w> Words<'w> {
    pub(super) fn peek(&self) -> Option<&'w str> {
        self.words.first().map(String::as_str)
    }

    pub(super) fn peek_second(&self) -> Option<&'w str> {
        self.words.get(1).map(String::as_str)
    }

    /// Takes the next word; `what` describes the expected word in errors.
    pub(super) fn next(&mut self, what: &str) -> Result<&'w str, String> {
        let (first, rest) =
            self.words.split_first().ok_or_else(|| format!("the line ends; expected {what}"))?;
        self.words = rest;
        Ok(first)
    }

    /// Takes the next word if it is `word`.
    pub(super) fn take(&mut self, word: &str) -> bool {
        let comes = self.peek() == Some(word);
        if comes {
            self.words = &self.words[1..];
        }
        comes
    }

    /// Takes the next word, which must be `word`.
    pub(super) fn expect(&mut self, word: &str) -> Result<(), String> {
        match self.next(word)? {
            found if found == word => Ok(()),
            found => Err(format!("found \"{found}\"; expected {word}")),
        }
    }
}

#[derive(Clone, Copy)]
pub(super) struct Names<'n>(pub(super) &'n [String]);

impl Names<'_> {
    /// Parses the name of a node.
    pub(super) fn node(self, words: &mut Words<'_>) -> Result<NodeId, String> {
        let word = words.next(&self.expected())?;
        self.find(word).ok_or_else(|| format!("no node \"{word}\"; expected {}", self.expected()))
    }

    /// Parses the names of one or more nodes.
    pub(super) fn some(self, words: &mut Words<'_>) -> Result<Vec<NodeId>, String> {
        let mut nodes = vec![self.node(words)?];
        while words.take(",") || words.peek().is_some_and(|word| self.find(word).is_some()) {
            nodes.push(self.node(words)?);
        }
        Ok(nodes)
    }

    /// Formats a name, quoted if necessary.
    pub(super) fn show(self, node: NodeId) -> String {
        let name = spelled(&self.0[usize::from(node)]);
        let is_word =
            !name.is_empty() && !name.contains(|c: char| c.is_whitespace() || ",#".contains(c));
        if is_word && !name.contains("->") { name.into_owned() } else { format!("\"{name}\"") }
    }

    pub(super) fn list(self, nodes: &[NodeId]) -> String {
        let names: Vec<String> = nodes.iter().map(|node| self.show(*node)).collect();
        names.join(" ")
    }

    fn find(self, word: &str) -> Option<NodeId> {
        let place = self.0.iter().position(|name| spelled(name) == word);
        place.or_else(|| self.0.iter().position(|name| name == word)).map(|place| place as NodeId)
    }

    fn expected(self) -> String {
        format!("the name of a node: {}", self.0.join(", "))
    }
}

/// A name with what would end its quotes or its line spelled out, as in `\u{22}`. No two names are spelled alike.
fn spelled(name: &str) -> Cow<'_, str> {
    let looks_spelled = name.contains("\\u{");
    escape::spelled_out(name, |c| c == '"' || escape::is_hidden(c) || c == '\\' && looks_spelled)
}

impl fmt::Display for Script {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}
