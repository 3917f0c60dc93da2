//! Benchmarks of settings.

pub use crate::campaigns::compare::{
    Advice, Backend, Cell, ClientStats, Comparison, FaultScenario, Measurements, Times,
};

use quorate_checker::Cancel;
use quorate_harness::promise::Promise;
use quorate_harness::quorum::Zone;
use quorate_harness::support::rng::Seed;
use quorate_knowledge::compat::api::workload::{Workload, to_specs};

use crate::campaigns::compare as inner;
use crate::run::RunError;

quorate_harness::renamed! {
    type Condition = FaultScenario;
    type Ground = Backend;
    type Measured = Measurements;
    type Question = ComparisonPlan;
}

/// The parameters of a comparison.
#[derive(Debug, Clone)]
pub struct ComparisonPlan {
    /// The configurations, with identical clients, network and disks. Their faults are replaced by those of the
    /// conditions.
    pub candidates: Vec<Workload>,
    /// For each configuration, the zones of its nodes and their clients; empty if all nodes are in one place.
    pub zones: Vec<Vec<Zone>>,
    /// The conditions to compare under.
    pub conditions: Vec<FaultScenario>,
    /// Simulator or real processes.
    pub backend: Backend,
    /// Maximum number of rounds.
    pub rounds: u32,
    /// The seed of the first round; each further round adds 1.
    pub seed: Seed,
}

impl ComparisonPlan {
    #[doc(hidden)]
    pub fn to_inner(&self) -> inner::ComparisonPlan {
        let Self { candidates, zones, conditions, backend, rounds, seed } = self.clone();
        inner::ComparisonPlan {
            candidates: to_specs(&candidates),
            zones,
            conditions,
            backend,
            rounds,
            seed,
        }
    }
}

/// Compares configurations. `watch` receives the number of previous runs before each run, and ends the comparison by
/// returning false; the current round is then discarded. Cancelling also stops the runs in progress.
///
/// # Errors
/// If a process cannot be started or exits unexpectedly.
///
/// # Panics
/// If a run panics.
pub fn compare(
    question: &ComparisonPlan,
    cancel: Cancel,
    watch: &mut (dyn FnMut(u64) -> bool + Send),
) -> Result<Comparison, RunError> {
    inner::compare(&question.to_inner(), cancel, watch)
}

/// The theoretical upper bound of the fraction of stale reads: 0 if fresh reads are guaranteed, otherwise that of
/// random quorums without propagation beyond the write quorum (Bailis et al. 2012). `None` if there is no bound, as
/// with unequal links: quorums of nearby nodes miss each other more often than random ones.
pub fn stale_at_most(workload: &Workload, condition: FaultScenario) -> Option<f64> {
    inner::stale_bound(&workload.to_spec(), condition.into())
}

/// What a configuration guarantees under a condition.
pub fn promised(workload: &Workload, condition: FaultScenario) -> Promise {
    inner::promised(&workload.to_spec(), condition)
}

impl Comparison {
    /// The fastest of the configurations that come nearest to the default requirements of `recommend`; `None` if fewer than two are eligible.
    pub fn advice(&self, question: &ComparisonPlan) -> Option<Advice> {
        let plan = inner::Benchmark::from(&question.to_inner());
        self.results(&plan).advice(&plan)
    }
}
