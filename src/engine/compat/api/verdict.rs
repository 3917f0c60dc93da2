//! The result of a run of a [`Workload`].

use super::workload::Workload;
use crate::runs::judge::Judged;
use crate::runs::timing::Timing;
use crate::runs::verdict::VerdictFile;
use crate::support::rng::Seed;
use crate::support::time::Nanos;
use crate::worlds::Traffic;

impl VerdictFile {
    /// The result of a run. `interrupted` says whether it was stopped early.
    pub fn of_run(
        workload: &Workload,
        seed: Seed,
        duration: Nanos,
        traffic: Traffic,
        timing: &Timing,
        interrupted: bool,
        result: &Judged,
    ) -> Self {
        Self::of_judged(&workload.to_spec(), seed, duration, traffic, timing, interrupted, result)
    }
}
