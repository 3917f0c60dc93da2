//! Reads a history with progress, together with what its run has recorded.

use std::path::Path;
use std::sync::Arc;

use anyhow::{Context, Result};
use quorate_checker::{
    Assessment, Gap, HistoryOptions, LoadedHistory, Property, ReadOptions, Syntax,
};
use quorate_run::judge::{assess_recorded, has_open_end};
use quorate_run::own_model::WithHiddenResults;
use quorate_run::source::Source;

use crate::history::recorded_run::{RecordedRun, history_of};
use crate::interrupt::is_over;
use crate::progress::Progress;

/// Opens a history whose reading shows its progress, and ends when a stop is requested.
pub fn open(path: &Path, options: &ReadOptions, quiet: bool) -> Result<Source> {
    let source = Source::open(path, options)?;
    let mut progress = Progress::begin("reading", source.size, quiet);
    Ok(source.watched_by(Box::new(move |bytes| {
        progress.set(bytes);
        !is_over()
    })))
}

/// A history, and how it was read.
pub struct Loaded {
    pub recorded: LoadedHistory,
    pub format: Syntax,
    /// The line of a truncated event at the end of the file.
    pub truncated: Option<u64>,
    pub run: RecordedRun,
}

impl Loaded {
    /// A history that no run has recorded, from whole files.
    pub fn new(recorded: LoadedHistory, format: Syntax) -> Self {
        Self { recorded, format, truncated: None, run: RecordedRun::default() }
    }

    /// Completes the results for its keys by everything that is known about its evidence.
    pub fn assess(&self, keys: Assessment, property: Property) -> Assessment {
        assess_recorded(keys, &self.recorded, property, &self.run.gaps)
    }
}

/// Reads a history. Errors name the file.
pub fn load(
    path: &Path,
    options: &ReadOptions,
    reading: &HistoryOptions,
    quiet: bool,
) -> Result<Loaded> {
    let mut source = open(path, options, quiet)?;
    let mut reading = reading.clone();
    let hidden =
        reading.program.as_ref().and_then(|model| WithHiddenResults::new(model, &history_of(path)));
    let has_hidden_results = hidden.is_some();
    if let Some(model) = hidden {
        reading.program = Some(Arc::new(model));
    }
    let recorded = LoadedHistory::read_batches(&mut |batch| source.next_batch(batch), &reading);
    let mut recorded = recorded.with_context(|| path.display().to_string())?;
    let truncated = source.truncated();
    recorded.add_gaps(source.gaps());
    recorded.notes.extend_from_slice(source.notes());
    let run = RecordedRun::of(path);
    // Only the run has known the secrets, so only the run could tell whether the store returned the right ones.
    if has_hidden_results && !run.was_valid {
        let why = "the history has marks in the place of secrets, and no run that knew these has found it valid";
        recorded.add_gaps([Gap::Untested(why.to_owned())]);
    }
    if has_open_end(&run.gaps) {
        recorded.forget_final_reads();
    }
    Ok(Loaded { recorded, format: source.format, truncated, run })
}
