//! Compares the latency, availability and staleness of configurations, simulated or real.
//!
//! In each round all configurations get the same operations on the same keys at the same times, so that differences are
//! due to the configurations. Every history is checked. [`ComparisonPlan`] and [`compare`] cover the usual load;
//! `Benchmark` has all options of the command line.

mod advice;
mod backend;
mod condition;
mod gate;
mod losses;
mod measure;
mod missed;
mod paced;
mod plan;
mod predict;
mod preload;
mod real;
mod results;
mod rounds;
mod sample;
pub mod shards;
mod sweep;
pub mod verdict;
mod visibility;
mod volume;
mod write_back;

pub use crate::run::LostWrites;
pub use advice::{Advice, Demands, Placed};
pub use backend::Backend;
pub use condition::{FaultScenario, Scenario};
pub use gate::{Check, Gate, Outcome};
pub(crate) use gate::{Earlier, Figure, Figures, P99_OPERATIONS};
pub use measure::{ClientStats, Measurements, Times};
pub use plan::{Benchmark, Length, Objective, Row};
pub use predict::NodeModel;
pub use preload::Preload;
pub use results::{Point, Results, Standing};
pub use rounds::{Step, Undecided};
pub use sample::{Bottleneck, Sample};
pub use sweep::{Capacity, Rates};
pub use visibility::Visibility;
pub use write_back::WriteBackCost;

use quorate_checker::{Anomaly, Cancel};
use quorate_harness::promise::Promise;
use quorate_harness::protocol::{Configuration, Protocol, Setting};
use quorate_harness::quorum::{Zone, miss_probability};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_knowledge::workloads::RunSpec;

use crate::run::RunError;

/// The parameters of a comparison.
#[derive(Debug, Clone)]
pub struct ComparisonPlan {
    /// The configurations, with identical clients, network and disks. Their faults are replaced by those of the
    /// conditions.
    pub candidates: Vec<RunSpec>,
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

/// One configuration under one condition.
#[derive(Debug)]
pub struct Cell {
    /// Index of the configuration.
    pub candidate: usize,
    /// The condition.
    pub condition: FaultScenario,
    /// Mean time between two operations of a client, equal for all configurations.
    pub interval: Nanos,
    /// Client timeout.
    pub timeout: Nanos,
    /// The measurements.
    pub measured: Measurements,
    /// Whether it is on the Pareto front of expected wait and staleness under this condition.
    pub is_best: bool,
}

/// The result of a comparison.
#[derive(Debug)]
pub struct Comparison {
    /// Every configuration under every condition, ordered by condition, then by configuration.
    pub cells: Vec<Cell>,
    /// Number of finished rounds.
    pub rounds: u32,
    /// Whether every estimate is tight.
    pub is_tight: bool,
    /// Whether it was interrupted and may have missed a violation.
    pub is_interrupted: bool,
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
    compare_benchmark(&Benchmark::from(question), cancel, watch, &|_| Vec::new())
}

/// The same with the load of a benchmark, which has one rate.
pub fn compare_benchmark(
    plan: &Benchmark,
    cancel: Cancel,
    watch: &mut (dyn FnMut(u64) -> bool + Send),
    undecided: Undecided<'_>,
) -> Result<Comparison, RunError> {
    let mut runs = 0..;
    let watch = &mut |step: Step<'_>| match step {
        Step::Begins { .. } => watch(runs.next().unwrap_or_default()),
        _ => true,
    };
    let mut results = plan.run_with(cancel, watch, undecided);
    if let Some(failure) = results.failure.take() {
        return Err(failure);
    }
    let cell = |point: Point| {
        Some(Cell {
            candidate: point.row,
            condition: FaultScenario::ALL
                .into_iter()
                .find(|one| point.scenario == (*one).into())?,
            interval: point.client_interval(),
            timeout: point.timeout,
            is_best: point.is_best,
            measured: point.measured,
        })
    };
    let Results { points, rounds, is_tight, .. } = results;
    Ok(Comparison {
        cells: points.into_iter().filter_map(cell).collect(),
        rounds,
        is_tight,
        is_interrupted: false,
    })
}

impl From<&ComparisonPlan> for Benchmark {
    fn from(plan: &ComparisonPlan) -> Self {
        let row =
            |(workload, zones): (&RunSpec, &Vec<Zone>)| Row::new(workload.clone(), zones.clone());
        Self {
            scenarios: plan.conditions.iter().map(|condition| (*condition).into()).collect(),
            rounds: plan.rounds,
            seed: plan.seed,
            length: Length::Operations,
            is_paced: quorate_harness::compat::release::before_0_2(),
            ..Self::new(
                plan.candidates.iter().zip(&plan.zones).map(row).collect(),
                plan.backend.clone(),
            )
        }
    }
}

impl Comparison {
    /// The same as the results of a benchmark.
    #[doc(hidden)]
    pub fn results(&self, plan: &Benchmark) -> Results {
        let point = |cell: &Cell| {
            let row = &plan.rows[cell.candidate];
            let rate = plan.rates.next(plan, row, &[]).unwrap_or_else(|| plan.usual_rate(row));
            Point {
                measured: cell.measured.clone(),
                is_best: cell.is_best,
                connections: (cell.interval as f64 * rate / SECOND as f64).round() as u32,
                ..Point::new(plan, cell.candidate, cell.condition.into(), rate)
            }
        };
        let Self { rounds, is_tight, is_interrupted, .. } = *self;
        let points = self.cells.iter().map(point).collect();
        Results { points, rounds, is_tight, is_interrupted, ..Results::default() }
    }
}

/// The theoretical upper bound of the fraction of stale reads: 0 if fresh reads are guaranteed, otherwise that of
/// random quorums without propagation beyond the write quorum (Bailis et al. 2012). `None` if there is no bound, as
/// with unequal links: quorums of nearby nodes miss each other more often than random ones.
pub fn stale_bound(workload: &RunSpec, scenario: Scenario) -> Option<f64> {
    let workload = &scenario.impose(workload);
    if workload.promise().condition.forbids(Anomaly::StaleRead) {
        return Some(0.0);
    }
    let config = &workload.config;
    let is_counted =
        config.system.is_none() && config.quorum_sizes() == Some([config.n, config.r, config.w]);
    let has_versions = config.protocol != Protocol::Voting;
    let is_random = workload.sim.network.links.is_empty() && !workload.is_real();
    let [n, r, w] = [config.n, config.r, config.w].map(u32::from);
    (is_counted && has_versions && is_random && r + w <= n).then(|| miss_probability(n, r, w))
}

/// Whether the protocol has separate read and write quorums.
fn is_counted(config: &Configuration) -> bool {
    config.protocol.has(Setting::R)
}

/// What a configuration guarantees under a condition.
pub(crate) fn promised(workload: &RunSpec, condition: FaultScenario) -> Promise {
    Scenario::from(condition).impose(workload).promise()
}

impl Cell {
    /// The latency of an operation for the average client, in nanoseconds.
    pub fn latency(&self) -> Option<f64> {
        self.measured.latency()
    }

    /// The expected wait per operation in nanoseconds; a failed operation counts as a full client timeout.
    pub fn wait(&self) -> Option<f64> {
        self.measured.wait(self.timeout)
    }

    /// The fraction of stale reads; 1 if it cannot be determined.
    pub fn staleness(&self) -> f64 {
        self.measured.staleness()
    }
}

#[cfg(test)]
mod tests;
