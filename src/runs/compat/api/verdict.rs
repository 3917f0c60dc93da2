//! The result of a run of a [`Workload`].

use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::Traffic;
use quorate_knowledge::compat::api::workload::Workload;

use crate::judge::Judged;
use crate::timing::Timing;
use crate::verdict::VerdictFile;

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
