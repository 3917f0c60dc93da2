//! Compares the latency, availability and staleness of configurations.
//!
//! In each round all configurations run with the same seed: the same operations on the same registers in the same order
//! and at the same rate, so that differences are due to the configurations. Rounds continue until every estimate is
//! tight.

mod advice;
mod backend;
mod condition;
mod convergence;
mod measure;
mod missed;
mod pace;

use std::sync::Mutex;

pub use advice::Advice;
pub use backend::Backend;
pub use condition::FaultScenario;
pub use measure::{ClientStats, Measurements, Times};

use measure::sample;
use quorate_checker::Anomaly;

use quorate_checker::Cancel;

pub use crate::compat::api::paths::compare::*;
use crate::promise::promise;
use crate::protocol::{Configuration, Protocol, Setting};
use crate::quorum::{Zone, miss_probability};
use crate::rng::Seed;
use crate::run::RunError;
use crate::time::Nanos;
use crate::workload::Workload;

/// Minimum number of rounds for a meaningful confidence interval.
const ROUNDS_LEAST: u32 = 3;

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
    let mut cells: Vec<Cell> = (question.conditions.iter())
        .flat_map(|condition| (0..question.candidates.len()).map(|place| (*condition, place)))
        .map(|(condition, candidate)| Cell {
            candidate,
            condition,
            interval: 0,
            timeout: question.candidates[candidate].sim.timeout,
            measured: Measurements::of_zones(question.zones[candidate].len()),
            is_best: false,
        })
        .collect();
    let mut workloads: Vec<Workload> = (cells.iter())
        .map(|cell| cell.condition.impose(&question.candidates[cell.candidate]))
        .collect();
    let watch = Mutex::new((0, watch));
    let go_on = || {
        if cancel.is_requested() {
            return false;
        }
        let mut watch = watch.lock().expect("no thread panics while holding the lock");
        watch.0 += 1;
        let before = watch.0 - 1;
        (watch.1)(before)
    };
    let backend = &question.backend;
    let (mut rounds, mut is_tight) = (0, false);
    let has_pace = pace::find(question, &mut workloads, cancel, &go_on)?;
    for (cell, workload) in cells.iter_mut().zip(&workloads) {
        cell.interval = pace::interval(workload);
    }
    let zones: Vec<&[Zone]> =
        cells.iter().map(|cell| question.zones[cell.candidate].as_slice()).collect();
    let measure = |place: usize, run| sample(&workloads[place], zones[place], run, cancel);
    if has_pace {
        convergence::test(backend, &workloads, question.seed, cancel, &mut cells)?;
    }
    while has_pace && rounds < question.rounds && !is_tight {
        let seed = Seed(question.seed.0.wrapping_add(rounds.into()));
        let Some(samples) = backend.round(&workloads, seed, rounds, cancel, &go_on, &measure)?
        else {
            break;
        };
        for (cell, sample) in cells.iter_mut().zip(samples) {
            cell.measured.add(sample);
        }
        rounds += 1;
        is_tight = rounds >= ROUNDS_LEAST && cells.iter().all(|cell| cell.measured.is_tight());
    }
    mark_best(&mut cells);
    Ok(Comparison { cells, rounds, is_tight, is_interrupted: false })
}

/// The theoretical upper bound of the fraction of stale reads: 0 if fresh reads are guaranteed, otherwise that of
/// random quorums without propagation beyond the write quorum (Bailis et al. 2012). `None` if there is no bound, as
/// with unequal links: quorums of nearby nodes miss each other more often than random ones.
pub fn stale_at_most(workload: &Workload, condition: FaultScenario) -> Option<f64> {
    if promised(workload, condition).condition.forbids(Anomaly::StaleRead) {
        return Some(0.0);
    }
    let config = &workload.config;
    let is_counted =
        config.system.is_none() && config.quorum_sizes() == Some([config.n, config.r, config.w]);
    let has_versions = config.protocol != Protocol::Voting;
    let is_random = condition.impose(workload).sim.network.links.is_empty();
    let [n, r, w] = [config.n, config.r, config.w].map(u32::from);
    (is_counted && has_versions && is_random && r + w <= n).then(|| miss_probability(n, r, w))
}

/// Whether the protocol has separate read and write quorums.
fn is_counted(config: &Configuration) -> bool {
    config.protocol.has(Setting::R)
}

/// What a configuration guarantees under a condition.
pub fn promised(workload: &Workload, condition: FaultScenario) -> crate::promise::Promise {
    let workload = condition.impose(workload);
    promise(&workload.config, workload.hazards())
}

impl Cell {
    /// The latency of an operation for the average client, in nanoseconds.
    pub fn latency(&self) -> Option<f64> {
        self.measured.latency()
    }

    /// The expected wait per operation in nanoseconds; a failed operation counts as a full client timeout.
    pub fn wait(&self) -> Option<f64> {
        let ok = self.measured.all.availability()?.value;
        Some(self.latency()? * ok + self.timeout as f64 * (1.0 - ok))
    }

    /// The fraction of stale reads; 1 if it cannot be determined.
    pub fn staleness(&self) -> f64 {
        self.measured.all.stale().map_or(1.0, |stale| stale.value)
    }
}

/// Marks the Pareto front of expected wait and staleness under each condition.
fn mark_best(cells: &mut [Cell]) {
    let figures: Vec<_> =
        cells.iter().map(|cell| (cell.condition, cell.wait(), cell.staleness())).collect();
    for cell in cells {
        let (Some(wait), stale) = (cell.wait(), cell.staleness()) else { continue };
        let beats = |(condition, other, staleness): &(FaultScenario, Option<f64>, f64)| {
            *condition == cell.condition
                && other.is_some_and(|other| {
                    other <= wait && *staleness <= stale && (other < wait || *staleness < stale)
                })
        };
        cell.is_best = !figures.iter().any(beats);
    }
}
