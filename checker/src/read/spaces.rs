//! Tells the spaces that belong to a key or value of a table from those that only lay the table out.

use std::hash::BuildHasher;

use rustc_hash::{FxBuildHasher, FxHashMap};

use crate::datum::{Datum, brief};
use crate::error::ReadError;

/// The number of texts whose spaces are remembered. A read is usually close to its write.
const TEXTS_MAX: usize = 1 << 16;

/// What the rows so far have shown about spaces.
#[derive(Default)]
pub(super) struct Spaces {
    /// Whether spaces mean nothing in this table.
    are_layout: bool,
    /// By the hash of a column and a text, the number of bytes of spaces before and after the text, and its line.
    texts: FxHashMap<u64, ((usize, usize), u64)>,
}

impl Spaces {
    /// From now on, drops the spaces around all cells.
    pub(super) fn ignore(&mut self) {
        self.are_layout = true;
    }

    /// The key or value in a cell. Spaces within quotes are part of it.
    ///
    /// # Errors
    /// If two cells without quotes differ only in their spaces. They may or may not be the same value.
    pub(super) fn datum(
        &mut self,
        line: u64,
        column: &str,
        cell: &str,
        is_quoted: bool,
    ) -> Result<Datum, ReadError> {
        let (datum, text) = (Datum::from_cell(cell), cell.trim());
        if self.are_layout || text.starts_with(['[', '{', '"']) && datum != Datum::text(text) {
            return Ok(datum);
        }
        if is_quoted && text.len() < cell.len() {
            return Ok(Datum::text(cell));
        }
        if matches!(datum, Datum::Text(_)) {
            if self.texts.len() == TEXTS_MAX {
                self.texts.clear();
            }
            let spaces = (cell.len() - cell.trim_start().len(), cell.len() - cell.trim_end().len());
            let hash = FxBuildHasher.hash_one((column, text));
            let (earlier, earlier_line) = *self.texts.entry(hash).or_insert((spaces, line));
            if earlier != spaces {
                let (text, column) = (brief(text), brief(column));
                return Err(ReadError::new(
                    line,
                    format!(
                        "the {column} `{text}` has other spaces around it than in line {earlier_line}"
                    ),
                    "quotes around a cell whose spaces matter, or the same spaces in both lines",
                ));
            }
        }
        Ok(datum)
    }
}
