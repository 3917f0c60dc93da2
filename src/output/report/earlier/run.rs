//! Histories and gaps of runs that earlier releases stored.

use anyhow::Result;
use quorate_checker::{Entry, Event, Gap};

use crate::output::report::VerdictFile;
use crate::runs::store::{RunDir, Status};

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
