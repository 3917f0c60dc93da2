//! How often runs detect deliberate bugs.

pub mod live;

pub use crate::campaigns::calibrate::{DetectionRate, Power, false_alarms, headline, survivors};

use quorate_checker::Cancel;
use quorate_harness::protocol::Mutant;
use quorate_harness::support::rng::Seed;
use quorate_knowledge::compat::api::workload::{Workload, to_specs};

use crate::campaigns::calibrate as inner;

quorate_harness::renamed! {
    type Bench = CalibrationPlan;
    type Caught = DetectionRate;
}

/// The parameters of a calibration.
#[derive(Debug, Clone)]
pub struct CalibrationPlan {
    /// The workloads, without mutants.
    pub workloads: Vec<Workload>,
    /// The mutants, tried where they apply.
    pub mutants: Vec<Mutant>,
    /// Runs of each workload with each mutant.
    pub runs: u64,
    /// Maximum number of runs until a mutant is first caught.
    pub most: u64,
    /// Operations per run.
    pub ops: u64,
    /// The first seed; each further run adds 1.
    pub first: Seed,
}

impl CalibrationPlan {
    pub(in crate::compat) fn to_inner(&self) -> inner::CalibrationPlan {
        let Self { workloads, mutants, runs, most, ops, first } = self.clone();
        inner::CalibrationPlan { workloads: to_specs(&workloads), mutants, runs, most, ops, first }
    }
}

/// Runs each workload without a mutant and with every mutant that applies to it. `watch` receives the number of
/// finished measurements and their total. Cancelling leaves the remaining measurements incomplete.
///
/// # Panics
/// If a run panics.
pub fn calibrate(
    plan: &CalibrationPlan,
    cancel: Cancel,
    watch: &mut (dyn FnMut(usize, usize) + Send),
) -> Vec<DetectionRate> {
    inner::calibrate(&plan.to_inner(), cancel, watch)
}

/// The workload with this mutant, expected to satisfy the guarantee of the unmodified protocol.
pub fn mutated(workload: &Workload, mutant: Option<Mutant>) -> Workload {
    Workload::of(inner::mutated(&workload.to_spec(), mutant))
}
