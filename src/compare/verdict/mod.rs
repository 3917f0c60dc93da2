//! The verdict of a comparison: whether its rows kept their guarantees, which one is best, and whether a figure has regressed.

mod baseline;
mod choice;
mod grid;
mod headline;
mod names;
mod regressions;

pub use baseline::Baseline;
pub use choice::{Choice, reasons};
pub use grid::{Grid, GridCell};
pub(crate) use names::with_leader;
pub use names::{Group, database, full_name, row_name};
pub use regressions::{Gated, Regressions, change, value};

use quorate_harness::support::wording::{millis_in_table, percent_in_table};

use super::{Benchmark, ClientStats, Point, Results, Row, Times};

/// Selects the latencies of reads, or of writes.
pub type Of = fn(&ClientStats) -> &Times;
pub const READS: Of = |seen| &seen.reads;
pub const WRITES: Of = |seen| &seen.writes;

/// A benchmark with its results.
#[derive(Debug, Clone, Copy)]
pub struct Compared<'c> {
    pub plan: &'c Benchmark,
    pub results: &'c Results,
    /// What has become worse since a baseline, if there is one.
    pub regressions: Option<&'c Regressions>,
    pub provenance: Option<&'c Provenance>,
}

/// When, how and where a comparison was made.
#[derive(Debug, Clone, serde::Serialize, serde::Deserialize)]
pub struct Provenance {
    pub date: String,
    /// Without passwords.
    pub command: String,
    pub machine: String,
}

impl Compared<'_> {
    /// The points of these whose times are those of their settings.
    pub fn timed<'p>(&self, mut points: Vec<&'p Point>) -> Vec<&'p Point> {
        points.retain(|point| self.row(point).untimed.is_none());
        points
    }

    pub fn row(&self, point: &Point) -> &Row {
        self.plan.row(point.row)
    }
}

/// A rate, without the unit.
pub fn rate(per_second: f64) -> String {
    if per_second < 9.95 { format!("{per_second:.1}") } else { format!("{per_second:.0}") }
}
