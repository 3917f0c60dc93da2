//! The layout of text in a terminal: wrapped lines, with labels in the left margin.

use std::borrow::Cow;
use std::fmt::Write;
use std::sync::OnceLock;

/// The text width unless [`set_columns`] is called.
const USUAL_COLUMNS: usize = 80;
const MARGIN: usize = 13;

static COLUMNS: OnceLock<usize> = OnceLock::new();

/// Sets the text width, in columns, for the whole process. Ignored if already set.
pub fn set_columns(columns: usize) {
    let _ = COLUMNS.set(columns);
}

static WORDS: OnceLock<Vec<(String, String)>> = OnceLock::new();

/// Sets the words that replace others in all wrapped text, such as "zone" for "rack". Ignored if already set.
pub fn set_words(words: Vec<(String, String)>) {
    let _ = WORDS.set(words);
}

/// Only whole words are replaced, so that options and settings stay as they are.
pub(super) fn in_users_words(text: &str) -> Cow<'_, str> {
    let mut text = Cow::from(text);
    for (old, new) in WORDS.get().into_iter().flatten() {
        let is_whole = |at: &usize| {
            (*at == 0 || text[..*at].ends_with([' ', '(', '/']))
                && text[at + old.len()..].chars().next().is_none_or(|it| " ,.;:)'".contains(it))
        };
        let places: Vec<usize> =
            text.rmatch_indices(old).map(|(at, _)| at).filter(is_whole).collect();
        for at in places {
            text.to_mut().replace_range(at..at + old.len(), new);
        }
    }
    text
}

pub(super) fn columns() -> usize {
    COLUMNS.get().copied().unwrap_or(USUAL_COLUMNS)
}

/// Appends a wrapped text, with its label in the left margin.
pub fn entry(out: &mut String, name: &str, text: &str) {
    entry_at(out, MARGIN, name, text);
}

/// Like [`entry`], for a list. Each item begins a line, with a dash if there are several.
pub(crate) fn items(out: &mut String, name: &str, items: &[String]) {
    for (place, item) in items.iter().enumerate() {
        let name = if place == 0 { name } else { "" };
        if items.len() == 1 {
            entry(out, name, item);
        } else {
            entry_at(out, MARGIN + 2, &format!("{name:MARGIN$}-"), item);
        }
    }
}

/// Like [`entry`], for a command: it stays on one line, so that it can be pasted.
pub fn command_entry(out: &mut String, name: &str, command: &str) {
    let _ = writeln!(out, "{name:MARGIN$}{command}");
}

/// Like [`entry`], with a margin of this many columns.
pub fn entry_at(out: &mut String, margin: usize, name: &str, text: &str) {
    let first = margin.max(name.len() + 1);
    let text = wrap(text, first, margin);
    let _ = write!(out, "{name:first$}{}", &text[first.min(text.len())..]);
}

/// Wraps a text at the text width. The first line is indented by `first` columns, the others by `rest`.
pub fn wrap(text: &str, first: usize, rest: usize) -> String {
    let columns = columns();
    let mut out = " ".repeat(first);
    let mut column = first;
    for word in in_users_words(text).split(' ') {
        let length = word.chars().count();
        if column + length > columns && column > rest {
            out.truncate(out.trim_end_matches(' ').len());
            out.push('\n');
            out.push_str(&" ".repeat(rest));
            column = rest;
        }
        out.push_str(word);
        out.push(' ');
        column += length + 1;
    }
    out.truncate(out.trim_end_matches(' ').len().max(first));
    out.push('\n');
    out
}
