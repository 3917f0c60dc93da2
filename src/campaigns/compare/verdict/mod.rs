//! The verdict of a comparison: whether its rows kept their guarantees, which one is best, and whether a figure has regressed.

mod baseline;
mod choice;
mod headline;
mod names;
mod regressions;

pub(crate) use baseline::{Baseline, FORMAT};
pub(crate) use choice::{Choice, reasons};
pub(crate) use names::{Group, database, full_name, row_name};
pub(crate) use regressions::{Gated, Regressions, change, value};

use super::{Benchmark, ClientStats, Comparison, ComparisonPlan, Point, Results, Row, Times};
use crate::support::wording::{millis_in_table, percent_in_table};

/// Selects the latencies of reads, or of writes.
pub(crate) type Of = fn(&ClientStats) -> &Times;
pub(crate) const READS: Of = |seen| &seen.reads;
pub(crate) const WRITES: Of = |seen| &seen.writes;

/// A benchmark with its results.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Compared<'c> {
    pub(crate) plan: &'c Benchmark,
    pub(crate) results: &'c Results,
    /// What has become worse since a baseline, if there is one.
    pub(crate) regressions: Option<&'c Regressions>,
    pub(crate) provenance: Option<&'c Provenance>,
}

/// When, how and where a comparison was made.
#[derive(Debug, Clone)]
pub(crate) struct Provenance {
    pub(crate) date: String,
    /// Without passwords.
    pub(crate) command: String,
    pub(crate) machine: String,
}

impl Compared<'_> {
    /// Calls `report` with a comparison of the library.
    pub(crate) fn with<T>(
        question: &ComparisonPlan,
        comparison: &Comparison,
        report: impl FnOnce(Compared<'_>) -> T,
    ) -> T {
        let plan = Benchmark::from(question);
        report(Compared {
            plan: &plan,
            results: &comparison.results(&plan),
            regressions: None,
            provenance: None,
        })
    }

    /// The points of these whose times are those of their settings.
    pub(crate) fn timed<'p>(&self, mut points: Vec<&'p Point>) -> Vec<&'p Point> {
        points.retain(|point| self.row(point).untimed.is_none());
        points
    }

    pub(crate) fn row(&self, point: &Point) -> &Row {
        self.plan.row(point.row)
    }
}

/// A rate, without the unit.
pub(crate) fn rate(per_second: f64) -> String {
    if per_second < 9.95 { format!("{per_second:.1}") } else { format!("{per_second:.0}") }
}
