//! Executes one run: generates operations, passes them to a world, and records them.

pub use crate::compat::api::world::run_in;
pub use crate::run::{
    FaultWindow, FinalReads, NodeAssignment, ObjectOp, Progress, Recovery, ResponseCounts, Run,
    RunError, Stage,
};

use std::io::Write;
use std::marker::PhantomData;

use quorate_checker::Verdict;
use quorate_harness::simulator::{Detail, NodeStep, Simulation};
use quorate_harness::support::rng::Seed;
use quorate_harness::trace::Recording;
use quorate_harness::world::{LiveError, WorldKind};
use quorate_knowledge::compat::api::workload::Workload;
use quorate_nodes::live::{Live, RunPaths};

use crate::record::Recorder;
use crate::run as inner;

quorate_harness::renamed! {
    type Asked = NodeAssignment;
    type Done<'r> = ObjectOp<'r>;
}

#[doc(hidden)]
#[deprecated = "use `simulate_with`"]
pub fn simulate_into(
    recorder: Recorder<'_>,
    workload: &Workload,
    seed: Seed,
    watch: &mut dyn FnMut(Progress) -> bool,
) -> Result<Run, RunError> {
    simulate_with(workload, seed, recorder, Detail::TrafficTimeline, watch)
}

#[doc(hidden)]
#[deprecated = "use `simulate_with`"]
pub fn simulate_weighing(workload: &Workload, seed: Seed) -> Result<Run, RunError> {
    simulate_into(Recorder::new(None), workload, seed, &mut |_| true)
}

/// Runs a workload in the simulated world, or runs its script.
///
/// Writes `history.jsonl` to `file` during the run. `watch` is called regularly, and stops the run early by returning
/// false; all faults are healed even then.
pub fn simulate(
    workload: &Workload,
    seed: Seed,
    file: Option<&mut dyn Write>,
    watch: &mut dyn FnMut(Progress) -> bool,
) -> Result<Run, RunError> {
    inner::simulate(&workload.to_spec(), seed, file, watch)
}

/// Like [`simulate`], but with a recorder, and with more details of the run. A recorder that checks the history stops
/// the run at the first violation; one that keeps nothing in memory leaves the history of the [`Run`] empty.
///
/// # Panics
/// If the workload was not resolved and its script is invalid.
pub fn simulate_with(
    workload: &Workload,
    seed: Seed,
    recorder: Recorder<'_>,
    detail: Detail,
    watch: &mut dyn FnMut(Progress) -> bool,
) -> Result<Run, RunError> {
    inner::simulate_with(&workload.to_spec(), seed, recorder, detail, watch)
}

/// Like [`simulate`], but also returns a trace, which can be converted to a script or a space-time diagram.
///
/// # Panics
/// If the workload was not resolved and its script is invalid.
pub fn simulate_recording(
    workload: &Workload,
    seed: Seed,
    watch: &mut dyn FnMut(Progress) -> bool,
) -> Result<(Run, Recording), RunError> {
    inner::simulate_recording(&workload.to_spec(), seed, watch)
}

/// Runs a workload in a live world of this `kind`, or on the system or program that the workload names.
pub fn run_live(
    place: &RunPaths,
    kind: WorldKind,
    recorder: Recorder<'_>,
    workload: &Workload,
    seed: Seed,
    watch: &mut dyn FnMut(Progress) -> bool,
) -> Result<Run, RunError> {
    inner::run_live(place, kind, recorder, &workload.to_spec(), seed, watch)
}

/// Starts the cluster for [`run_live`].
pub fn start_live(
    place: &RunPaths,
    kind: WorldKind,
    workload: &Workload,
    seed: Seed,
) -> Result<Live, LiveError> {
    inner::start_live(place, kind, &workload.to_spec(), seed)
}

/// A simulated run in progress. A clone is a snapshot.
#[derive(Clone)]
pub struct SimulatedRun<'w, 'f>(inner::SimulatedRun<'f>, PhantomData<&'w Workload>);

impl<'w, 'f> SimulatedRun<'w, 'f> {
    /// Starts a run of a workload without a script.
    pub fn new(workload: &'w Workload, seed: Seed, recorder: Recorder<'f>, detail: Detail) -> Self {
        Self(inner::SimulatedRun::new(&workload.to_spec(), seed, recorder, detail), PhantomData)
    }

    /// Stops the run if the nodes send more than `most` further messages.
    #[must_use]
    pub fn limit_messages(self, most: u64) -> Self {
        Self(self.0.limit_messages(most), PhantomData)
    }

    /// The workload that repeats this run from its seed, without snapshots, and ends with its next operation.
    pub fn to_workload(&self) -> Workload {
        Workload::of(self.0.to_workload())
    }

    /// Continues until a node has taken a step; without a schedule, to the end. Returns `None` once the clients are
    /// done or the run was stopped.
    pub fn step(
        &mut self,
        watch: &mut dyn FnMut(Progress) -> bool,
    ) -> Result<Option<NodeStep>, RunError> {
        self.0.step(watch)
    }

    /// Continues with other faults, operations, delays and message orders.
    pub fn branch(&mut self, seed: u32) {
        self.0.branch(seed);
    }

    /// Runs to the end, heals all faults, and runs the phases after them.
    pub fn finish(self, watch: &mut dyn FnMut(Progress) -> bool) -> Result<Run, RunError> {
        self.0.finish(watch)
    }

    /// The number of steps so far.
    pub fn steps(&self) -> u32 {
        self.0.steps()
    }

    /// The cluster.
    pub fn world(&self) -> &Simulation {
        self.0.world()
    }

    /// The verdict so far, if the run is checked while it is recorded.
    pub fn verdict(&self) -> Option<Verdict> {
        self.0.verdict()
    }
}
