//! Detection power for real systems and external programs: how often a run of `torture` finds a known bug.

use anyhow::Result;
use quorate_knowledge::compat::api::workload::{Workload, to_specs};

use crate::campaigns::calibrate::{DetectionRate, live as inner};
use crate::campaigns::torture::Row;

/// Each workload, which is a known bug if it expects an anomaly, and its program with `--bug NAME` for each of `bugs`.
///
/// # Errors
/// If there is no known bug, or `bugs` do not apply to a workload.
pub fn subjects(workloads: &[Workload], bugs: &[String]) -> Result<Vec<Subject>> {
    inner::subjects(&to_specs(workloads), bugs)
        .map(|all| all.into_iter().map(Subject::of).collect())
}

/// The detection rates in a campaign of these subjects, with `runs` runs of each.
pub fn rates(subjects: &[Subject], rows: &[Row], runs: u64) -> Vec<DetectionRate> {
    inner::rates(&subjects.iter().map(Subject::to_inner).collect::<Vec<_>>(), rows, runs)
}

/// A workload with a known bug, or without one to reveal false alarms.
#[derive(Debug, Clone)]
pub struct Subject {
    /// What runs.
    pub workload: Workload,
    inner: inner::Subject,
}

impl Subject {
    fn of(inner: inner::Subject) -> Self {
        Self { workload: Workload::of(inner.workload.clone()), inner }
    }

    fn to_inner(&self) -> inner::Subject {
        let mut inner = self.inner.clone();
        inner.workload = self.workload.to_spec();
        inner
    }
}
