//! The gaps in the evidence of a run, for commands that check its history later.

use std::fs;

use anyhow::Result;
use quorate_checker::{Gap, StoredGaps};

use crate::output::report::earlier;
use crate::runs::store::RunDir;

/// Stores the gaps of a run, the most important first.
pub(crate) fn save_gaps(dir: &RunDir, gaps: &[Gap]) -> Result<()> {
    dir.replace_json(StoredGaps::FILE, &StoredGaps::new(gaps.to_vec()))
}

/// The gaps of a run. Notes that cannot be read are one.
pub(crate) fn gaps_of_run(dir: &RunDir) -> Vec<Gap> {
    match fs::read(dir.file(StoredGaps::FILE)) {
        Ok(content) => StoredGaps::parse(&content),
        Err(_) => earlier::run::gaps(dir)
            .unwrap_or_else(|error| vec![Gap::Untested(format!("{error:#}"))]),
    }
}
