//! The exploration of all schedules of a small cluster.

pub use crate::campaigns::prove::{Bounds, Client, PlannedOperation, Progress, Reductions};

use std::collections::BTreeSet;

use quorate_checker::{Anomaly, Assessment, Cancel};
use quorate_harness::promise::Promise;
use quorate_knowledge::compat::api::workload::Workload;

use crate::campaigns::prove as inner;

quorate_harness::renamed! {
    type Ask = PlannedOperation;
    type Proof = ExplorationResult;
    type Question = ExplorationPlan;
}

/// What to explore.
#[derive(Debug, Clone)]
pub struct ExplorationPlan {
    /// The cluster and the expected outcome. If an anomaly is expected, others do not end the exploration.
    pub workload: Workload,
    /// The clients with their operations.
    pub clients: Vec<Client>,
    /// Limits of the exploration.
    pub bounds: Bounds,
    /// Reductions of the state space.
    pub reductions: Reductions,
}

impl ExplorationPlan {
    /// Maximum number of operations.
    pub const OPS_MAX: usize = inner::ExplorationPlan::OPS_MAX;

    /// The cluster of a workload with `writers` and `readers`, each with `ops` operations. Written values are 1, 2, ….
    pub fn new(workload: &Workload, writers: u32, readers: u32, ops: u32, bounds: Bounds) -> Self {
        Self::of(inner::ExplorationPlan::new(&workload.to_spec(), writers, readers, ops, bounds))
    }

    /// What the cluster guarantees within the bounds.
    pub fn promise(&self) -> Promise {
        self.to_inner().promise()
    }

    /// What the cluster guarantees if the faults of the workload occur, too.
    pub fn promise_under_all_faults(&self) -> Promise {
        self.to_inner().promise_under_all_faults()
    }

    pub(in crate::compat) fn to_inner(&self) -> inner::ExplorationPlan {
        let Self { workload, clients, bounds, reductions } = self.clone();
        inner::ExplorationPlan { workload: workload.to_spec(), clients, bounds, reductions }
    }

    fn of(
        inner::ExplorationPlan { workload, clients, bounds, reductions }: inner::ExplorationPlan,
    ) -> Self {
        Self { workload: Workload::of(workload), clients, bounds, reductions }
    }
}

/// A violation found by the exploration.
#[derive(Debug, Clone, PartialEq)]
pub struct Counterexample {
    /// The anomaly it shows.
    pub anomaly: Anomaly,
    /// The cluster with a minimal script.
    pub workload: Workload,
    /// Length of the path to the violation, in transitions.
    pub moves: usize,
}

impl Counterexample {
    pub(in crate::compat) fn to_inner(&self) -> inner::Counterexample {
        let Self { anomaly, workload, moves } = self.clone();
        inner::Counterexample { anomaly, workload: workload.to_spec(), moves }
    }

    fn of(inner::Counterexample { anomaly, workload, moves }: inner::Counterexample) -> Self {
        Self { anomaly, workload: Workload::of(workload), moves }
    }
}

/// The result of an exploration.
#[derive(Debug)]
pub struct ExplorationResult {
    /// Why the exploration ended.
    pub end: End,
    /// Distinct states.
    pub states: u64,
    /// Transitions between states.
    pub transitions: u64,
    /// Length of the longest of all shortest paths to a state, in moves.
    pub depth: u32,
    /// The distinct client histories that were checked: for each operation, its outcome and the operations that had
    /// ended when it began.
    pub histories: BTreeSet<String>,
    /// Whether in some history a read that began after a write had ended returned a value. Otherwise nothing was
    /// tested, for example because no leader could be elected within the bounds.
    pub tests_writes: bool,
}

impl ExplorationResult {
    /// The assessment of what was asked for, in all interleavings within the bounds.
    pub fn assessment(&self) -> Assessment {
        let Self { states, transitions, depth, tests_writes, .. } = *self;
        let (end, histories) = (self.end.to_inner(), self.histories.clone());
        inner::ExplorationResult { end, states, transitions, depth, histories, tests_writes }
            .assessment()
    }

    fn of(
        inner::ExplorationResult { end, states, transitions, depth, histories, tests_writes }: inner::ExplorationResult,
    ) -> Self {
        Self { end: End::of(end), states, transitions, depth, histories, tests_writes }
    }
}

/// Why an exploration ended.
#[derive(Debug)]
pub enum End {
    /// All states within the bounds were explored. Contains the first violation other than the expected one, if any.
    Exhausted(Option<Box<Counterexample>>),
    /// The expected anomaly, or an unexpected violation.
    Found(Box<Counterexample>),
    /// A limit was reached: `depth`, `states` or `memory`.
    OutOf(&'static str),
    /// It was interrupted.
    Stopped,
}

impl End {
    fn of(end: inner::End) -> Self {
        match end {
            inner::End::Exhausted(found) => {
                Self::Exhausted(found.map(|found| Box::new(Counterexample::of(*found))))
            }
            inner::End::Found(found) => Self::Found(Box::new(Counterexample::of(*found))),
            inner::End::OutOf(what) => Self::OutOf(what),
            inner::End::Stopped => Self::Stopped,
        }
    }

    fn to_inner(&self) -> inner::End {
        match self {
            Self::Exhausted(found) => {
                inner::End::Exhausted(found.as_ref().map(|found| Box::new(found.to_inner())))
            }
            Self::Found(found) => inner::End::Found(Box::new(found.to_inner())),
            Self::OutOf(what) => inner::End::OutOf(what),
            Self::Stopped => inner::End::Stopped,
        }
    }
}

/// Explores all states within the bounds. `watch` receives the progress after each batch and ends the exploration by
/// returning false; cancelling ends it immediately.
pub fn prove(
    question: &ExplorationPlan,
    cancel: Cancel,
    watch: &mut dyn FnMut(Progress) -> bool,
) -> ExplorationResult {
    ExplorationResult::of(inner::prove(&question.to_inner(), cancel, watch))
}
