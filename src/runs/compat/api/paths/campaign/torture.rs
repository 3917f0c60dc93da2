//! Runs with many seeds, in search of a violation.

pub mod live;

pub use crate::campaigns::torture::{
    CampaignManifest, CampaignStore, FLOOD, Group, Inconclusive, Listed, PLATEAU, Part, Row,
    Search, Shard, Stop, Tally, UNAVAILABLE, UNDECIDED, grouped, merge, read_manifest, read_rows,
};

use std::path::Path;

use anyhow::Result;
use quorate_checker::Cancel;
use quorate_harness::support::rng::Seed;
use quorate_knowledge::compat::api::workload::{Workload, to_specs};

use crate::campaigns::torture as inner;
use crate::judge::Headline;

quorate_harness::renamed! {
    type Charter = CampaignManifest;
    type Ledger = CampaignStore;
}

quorate_harness::renamed! {
    fn read_charter(dir: &Path) -> Result<CampaignManifest> = read_manifest;
}

/// What a campaign, or one shard of it, runs.
#[derive(Debug, Clone)]
pub struct Plan {
    /// The workloads, which take turns: each trial runs the next one.
    pub workloads: Vec<Workload>,
    /// The seed of the first trial; each further trial adds 1.
    pub first: Seed,
    /// Number of trials of all shards together; unlimited if `None`.
    pub trials: Option<u64>,
    /// The shard to run.
    pub shard: Shard,
    /// Operations per run.
    pub ops: u64,
}

impl Plan {
    /// The number of trials of this shard; `None` if unlimited.
    pub fn trial_count(&self) -> Option<u64> {
        self.to_inner().trial_count()
    }

    pub(in crate::compat) fn to_inner(&self) -> inner::Plan {
        let Self { workloads, first, trials, shard, ops } = self.clone();
        inner::Plan { workloads: to_specs(&workloads), first, trials, shard, ops }
    }
}

/// Runs the trials of a plan that are not in its store yet, and calls `watch` after each. Cancelling drops the trials
/// in progress.
///
/// # Errors
/// If a line cannot be written.
///
/// # Panics
/// If a trial panics.
pub fn torture(
    plan: &Plan,
    jobs: usize,
    cancel: Cancel,
    store: &mut CampaignStore,
    rows: &[Row],
    watch: &mut dyn FnMut(&Tally),
) -> Result<Tally> {
    inner::torture(&plan.to_inner(), jobs, cancel, store, rows, watch)
}

/// Draws a variant of `workload` with `ops` operations. Scripts are returned unchanged.
pub fn draw(workload: &Workload, seed: Seed, ops: u64, search: Search) -> Workload {
    Workload::of(inner::draw(&workload.to_spec(), seed, ops, search))
}

/// Runs a single trial, without coverage.
///
/// # Panics
/// If the trial panics.
pub fn trial(
    base: &Workload,
    place: usize,
    trial: u64,
    seed: Seed,
    ops: u64,
    search: Search,
) -> Row {
    inner::trial(&base.to_spec(), place, trial, seed, ops, search)
}

/// The run that gave a trial its result, as an ordinary workload and its seed. This repeats the trial's search.
pub fn reproduction(base: &Workload, seed: Seed, ops: u64) -> (Workload, Seed) {
    let (workload, seed) = inner::reproduction(&base.to_spec(), seed, ops);
    (Workload::of(workload), seed)
}

/// Whether the workload is expected to show a violation in at least one run.
pub fn wants_violation(workload: &Workload) -> bool {
    inner::wants_violation(&workload.to_spec())
}

/// Reads the workloads of the campaign stored in a directory.
pub fn read_workloads(dir: &Path, manifest: &CampaignManifest) -> Result<Vec<Workload>> {
    inner::read_workloads(dir, manifest).map(|all| all.into_iter().map(Workload::of).collect())
}

impl Tally {
    /// The result of these trials.
    pub fn of(workloads: &[Workload], rows: &[Row]) -> Self {
        Self::of_rows(&to_specs(workloads), rows)
    }

    /// The headline for all workloads. `missing` says in a clause why the campaign is incomplete, if it is.
    pub fn headline(&self, workloads: &[Workload], missing: Option<&str>) -> Headline {
        self.overall_headline(&to_specs(workloads), missing)
    }

    /// The headline for the workload at index `place`.
    pub fn headline_of(
        &self,
        workloads: &[Workload],
        place: usize,
        missing: Option<&str>,
    ) -> Headline {
        self.workload_headline(&to_specs(workloads), place, missing)
    }
}

impl CampaignManifest {
    /// The parameters of a plan.
    pub fn of(plan: &Plan) -> Self {
        Self::of_plan(&plan.to_inner())
    }
}

impl CampaignStore {
    /// Opens or creates the store of a campaign. Returns it with the finished trials.
    ///
    /// # Errors
    /// If the store belongs to another campaign, or cannot be read or written.
    pub fn open(
        dir: &Path,
        manifest: &CampaignManifest,
        workloads: &[Workload],
    ) -> Result<(Self, Vec<Row>)> {
        Self::open_for(dir, manifest, &to_specs(workloads))
    }
}
