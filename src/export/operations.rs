//! Operations as CSV, one per row, for DuckDB, Polars and spreadsheets.

use std::io::Write;
use std::mem;

use quorate_checker::Event;

use super::rows::{Row, Rows};

const COLUMNS: [&str; 12] = [
    "process",
    "f",
    "key",
    "value",
    "expected",
    "observed",
    "outcome",
    "error",
    "call_index",
    "return_index",
    "call_ns",
    "return_ns",
];

/// Why a history cannot be exported.
#[derive(Debug, thiserror::Error)]
pub enum TableError {
    /// The file cannot be written.
    #[error("cannot write the table: {0}")]
    Csv(#[from] csv::Error),
    /// An invocation or completion is out of order, so they cannot be paired.
    #[error("line {line}: process {process} {what}")]
    Order {
        /// The line of the event, from 1.
        line: u64,
        /// The process.
        process: u32,
        /// What is wrong with the event.
        what: &'static str,
    },
}

/// Writes operations as CSV rows when they complete, and pending operations at the end.
pub struct OperationsTable<W: Write> {
    file: csv::Writer<W>,
    rows: Rows,
    written: u64,
}

impl<W: Write> OperationsTable<W> {
    /// Writes the header.
    pub fn new(file: W) -> Result<Self, TableError> {
        let mut file = csv::Writer::from_writer(file);
        file.write_record(COLUMNS)?;
        Ok(Self { file, rows: Rows::default(), written: 0 })
    }

    /// Processes the next event. Nemesis events are skipped.
    pub fn push(&mut self, event: &Event) -> Result<(), TableError> {
        self.rows.push(event)?.map_or(Ok(()), |row| self.add(row))
    }

    /// Writes the pending operations and returns the number of rows.
    pub fn finish(mut self) -> Result<u64, TableError> {
        for row in mem::take(&mut self.rows).pending() {
            self.add(row)?;
        }
        self.file.flush().map_err(csv::Error::from)?;
        Ok(self.written)
    }

    fn add(&mut self, row: Row) -> Result<(), TableError> {
        self.file.write_record([
            row.process.to_string(),
            row.f,
            row.key.unwrap_or_default(),
            row.value.unwrap_or_default(),
            row.expected.unwrap_or_default(),
            row.observed.unwrap_or_default(),
            row.outcome.to_owned(),
            row.error.unwrap_or_default(),
            row.call_index.to_string(),
            shown(row.return_index),
            shown(row.call_ns),
            shown(row.return_ns),
        ])?;
        self.written += 1;
        Ok(())
    }
}

fn shown(number: Option<impl ToString>) -> String {
    number.map_or_else(String::new, |number| number.to_string())
}
