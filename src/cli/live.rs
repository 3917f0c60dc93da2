//! What `torture` and `calibrate` need for real systems and external programs.

use std::collections::BTreeSet;

use anyhow::{Context, Result, bail};
use quorate_checker::Cancel;

use super::progress::Progress;
use super::run::this_program;
use super::worlds::{reject_unsupported, world_of};
use crate::campaigns::torture::live::{LiveCampaign, can_run_in_parallel};
use crate::campaigns::torture::{CampaignStore, Plan, Row, Tally};
use crate::output::report::counted;
use crate::support::time::Nanos;
use crate::workloads::{Target, Workload};
use crate::worlds::live::enter_own_mounts;

/// Options, and whether each was given.
type Given<'a> = &'a [(&'a str, bool)];

/// Whether the workloads have real nodes. Fails if only some do, or if an option of the other kind was given.
pub(super) fn are_real(workloads: &[Workload], simulated: Given, real: Given) -> Result<bool> {
    let first = |is_real| workloads.iter().find(|workload| workload.is_real() == is_real);
    let (foreign, expected) = match (first(true), first(false)) {
        (Some(real), Some(simulated)) => bail!(
            "{} has real nodes, and {} is simulated; expected a campaign for each",
            real.name,
            simulated.name
        ),
        (Some(_), None) => (simulated, "a simulated workload"),
        (None, _) => (real, "a real system or an external program"),
    };
    if let Some((option, _)) = foreign.iter().find(|(_, is_given)| *is_given) {
        bail!("{option} does not apply to {}; expected {expected}", workloads[0].name);
    }
    Ok(first(true).is_some())
}

/// Checks that the workloads can run on this machine, and sets the duration of their runs.
pub(super) fn prepare(
    workloads: &mut [Workload],
    run_time: Option<Nanos>,
    jobs: Option<u16>,
) -> Result<LiveCampaign> {
    let (jobs, mut names) = (jobs.map_or(1, usize::from), BTreeSet::new());
    if run_time == Some(0) {
        bail!("--run-time is 0; expected a duration such as 30s");
    }
    for workload in workloads {
        let name = &workload.name;
        if !names.insert(name.clone()) {
            bail!("duplicate workload name {name}; expected distinct names");
        }
        if jobs > 1 && !can_run_in_parallel(workload) {
            let shared = if workload.target().is_existing() { "one cluster" } else { "addresses" };
            bail!("--jobs {jobs}: the runs of {name} would share {shared}; expected --jobs 1");
        }
        reject_unsupported(workload, world_of(None, workload)?)?;
        if let Target::Installed(choice) = workload.target() {
            choice.find()?;
            if workload.hazards().lost_unsynced {
                enter_own_mounts().context("power failures need root, and a mount namespace")?;
            }
        }
        super::reach::announce_own(workload, &[]);
        workload.clients.time_limit = run_time.unwrap_or(workload.clients.time_limit);
    }
    Ok(LiveCampaign { program: this_program(), jobs, is_steered: true, cancel: Cancel::NEVER })
}

/// Runs the trials that are not among `rows` and their tally yet, and shows the progress.
pub(super) fn run(
    campaign: &LiveCampaign,
    plan: &Plan,
    store: &mut CampaignStore,
    (tally, rows): (Tally, &mut Vec<Row>),
    quiet: bool,
) -> Result<Tally> {
    let mut progress = Progress::begin("running", None, quiet);
    campaign.continue_from(tally, plan, store, rows, &mut |tally| {
        let found: u64 = tally.groups.iter().map(|group| group.count).sum();
        progress.describe(|| format!("{}, {found} with findings", counted(tally.trials, "run")));
    })
}

/// Shrinks the first failure of each workload; the others often have the same cause, and real runs are slow.
pub(super) fn shrink(
    campaign: &LiveCampaign,
    store: &CampaignStore,
    tally: &Tally,
    runs: u64,
    quiet: bool,
) -> Result<()> {
    let mut seen = BTreeSet::new();
    for group in tally.groups.iter().filter(|it| it.is_failure && seen.insert(it.workload_index)) {
        let mut progress = Progress::begin("shrinking", None, quiet);
        progress.describe(|| format!("{}: up to {}", group.finding, counted(runs, "run")));
        campaign.shrink(store, group, runs)?;
    }
    Ok(())
}
