//! Operations as CSV, one per row, for DuckDB, Polars and spreadsheets.

use std::collections::VecDeque;
use std::io::Write;
use std::{array, mem};

use quorate_checker::{Datum, Event, Process};
use quorate_harness::support::escape;

use super::exact::Exact;
use super::rows::{Row, Rows, VALUES, text};

const COLUMNS: [&str; 13] = [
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
    "exact",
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
    is_raw: bool,
    /// The positions of `settled` events that no row has yet.
    settled: VecDeque<u64>,
}

impl<W: Write> OperationsTable<W> {
    /// Writes the header.
    pub fn new(file: W) -> Result<Self, TableError> {
        let mut file = csv::Writer::from_writer(file);
        file.write_record(COLUMNS)?;
        Ok(Self {
            file,
            rows: Rows::default(),
            written: 0,
            is_raw: false,
            settled: VecDeque::new(),
        })
    }

    /// Leaves text unchanged. Otherwise, an apostrophe precedes text that a spreadsheet would run as a formula, and hidden
    /// characters are spelled out.
    #[must_use]
    pub fn raw(self) -> Self {
        Self { is_raw: true, ..self }
    }

    /// Processes the next event. Nemesis events are skipped.
    pub fn push(&mut self, event: &Event) -> Result<(), TableError> {
        if event.process == Process::Nemesis && event.f == "settled" {
            self.settled.push_back(self.rows.position);
        }
        self.rows.push(event)?.map_or(Ok(()), |row| self.add(&row))
    }

    /// Writes the pending operations and returns the number of rows.
    pub fn finish(mut self) -> Result<u64, TableError> {
        for row in mem::take(&mut self.rows).pending() {
            self.add(&row)?;
        }
        self.file.flush().map_err(csv::Error::from)?;
        Ok(self.written)
    }

    fn add(&mut self, row: &Row) -> Result<(), TableError> {
        let mut exact = Exact::default();
        let mut cell = |name, datum: Option<&Datum>| {
            let mut cell = datum.and_then(text).unwrap_or_default();
            if !self.is_raw {
                cell = match datum {
                    Some(Datum::List(_) | Datum::Map(_)) => escape::json(&cell).into_owned(),
                    _ => escape::cell_text(&cell).into_owned(),
                };
            }
            exact.of_cell(name, &cell, datum);
            cell
        };
        let f = cell("f", Some(&Datum::text(&row.call.f)));
        let values = row.values();
        let [key, value, expected, observed, error] =
            array::from_fn(|at| cell(VALUES[at], values[at]));
        exact.of_events(&row.call, row.end.as_ref(), row.value());
        if let Some(position) = self.settled.pop_front() {
            exact.add("settled", Datum::Int(position as i64));
        }
        // The checker trusts the log of a script less than the history of a harness, which has an index.
        if self.written == 0 && row.call.index.is_none() {
            exact.add("indexed", Datum::Bool(false));
        }
        let cells = [
            row.process.to_string(),
            f,
            key,
            value,
            expected,
            observed,
            row.outcome().name().to_owned(),
            error,
            row.call_index.to_string(),
            shown(row.return_index),
            shown(row.call.time),
            shown(row.return_ns()),
            exact.cell(),
        ];
        self.file.write_record(&cells)?;
        self.written += 1;
        Ok(())
    }
}

fn shown(number: Option<impl ToString>) -> String {
    number.map_or_else(String::new, |number| number.to_string())
}
