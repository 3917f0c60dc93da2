//! The gaps of runs that earlier releases stored.

use anyhow::Result;
use quorate_checker::Gap;
use quorate_runs::store::{RunDir, Status};

use crate::report::VerdictFile;

/// The gaps of a run without `evidence.json`. Version 1 has the first one in its verdict, and none if it was only recorded.
pub(crate) fn gaps(dir: &RunDir) -> Result<Vec<Gap>> {
    let (info, verdict) = (dir.info()?, dir.file("verdict.json"));
    let gap = if verdict.exists() {
        let why = VerdictFile::read(&verdict)?.evidence.vacuous;
        (!why.is_empty()).then_some(Gap::Untested(why))
    } else {
        (info.status == Status::Running || info.version > 1).then_some(Gap::Unfinished)
    };
    Ok(gap.into_iter().collect())
}
