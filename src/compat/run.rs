//! Run directories of earlier releases.

use std::fs;
use std::path::Path;

use anyhow::Result;
use quorate_checker::{Entry, Event, Gap};
use serde_json::Value as Json;

use super::format::Migration;
use crate::report::VerdictFile;
use crate::store::{RunDir, Status};

/// The migrations of `run.json`.
pub(crate) const EARLIER: &[(u32, Migration)] = &[(1, |info, dir| {
    add_revision(info, dir);
    Ok(())
})];

/// The hashes of the script and the style in the `report.html` of each release, which `serve` lets run.
pub(crate) const REPORT_FINGERPRINTS: [[&str; 2]; 2] = [
    // dff405d
    [
        "sha256-o1JCG3kA+0QkWp8TDGOCOMYwkkLsw20aRDq8EtHhn1Y=",
        "sha256-2QXtfMqUGYfirjen6Dxy0aldelbSE769p2vlu5/VZLQ=",
    ],
    // 7e51d23 and 6f2761d
    [
        "sha256-2IADzcBj2Ex2qoyRsStFhKmlhG0M/kx6S5AVkgxl2l0=",
        "sha256-HzAoDkxyHfcVbELP5sQaxUZMJMd29WgxqmYLGe1eo50=",
    ],
];

/// Version 1 does not name its simulator, and two releases wrote it. Only the later one has `start_timeout` in its
/// workloads, or for scripts, which have no such setting, a headline in its verdicts.
fn add_revision(info: &mut Json, dir: &Path) {
    let has = |file: &str, start: &str| {
        let text = fs::read_to_string(dir.join(file)).unwrap_or_default();
        text.lines().any(|line| line.starts_with(start))
    };
    let is_later =
        has("workload.toml", "start_timeout = ") || has("verdict.json", "  \"headline\":");
    info["simulator"] = if is_later { 2 } else { 1 }.into();
}

/// Moves the times of a history forward to the order of its lines, as the recorder does. On real nodes, release dff405d
/// gave a completion the time of its arrival, although it might record a later invocation first. Its lines have the
/// order that counts, so it must not be taken for several concatenated logs.
#[derive(Debug, Default)]
pub(crate) struct InOrder {
    latest: i64,
}

impl InOrder {
    /// `None` unless that release recorded the history of this run.
    pub(crate) fn of(run: &RunDir) -> Option<Self> {
        run.build().is_ok_and(|build| build.simulator == 1).then(Self::default)
    }

    pub(crate) fn apply(&mut self, entry: Entry) -> Entry {
        let mut event = Event::from(entry);
        if let Some(time) = &mut event.time {
            self.latest = self.latest.max(*time);
            *time = self.latest;
        }
        event.into()
    }
}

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
