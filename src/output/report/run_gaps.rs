//! The gaps in the evidence of a run, for commands that check its history later.

use std::fs;

use quorate_checker::{Gap, StoredGaps};
use quorate_runs::store::RunDir;

use crate::report::earlier;

/// The gaps of a run. Notes that cannot be read are one.
pub fn gaps_of_run(dir: &RunDir) -> Vec<Gap> {
    match fs::read(dir.file(StoredGaps::FILE)) {
        Ok(content) => StoredGaps::parse(&content),
        Err(_) => earlier::run::gaps(dir)
            .unwrap_or_else(|error| vec![Gap::Untested(format!("{error:#}"))]),
    }
}
