//! What `torture` and `calibrate` need for real systems and external programs.

use std::collections::BTreeSet;
use std::thread::available_parallelism;
use std::time::Instant;

use anyhow::{Context, Result, bail};
use quorate_campaigns::torture::real::{ISSUE, Limits, LiveCampaign};
use quorate_campaigns::torture::{CampaignStore, Group, Plan, Row, Tally};
use quorate_checker::Cancel;
use quorate_harness::support::time::{Nanos, show_duration};
use quorate_harness::support::warnings::warn;
use quorate_nodes::started::power::{enter_own_mounts, missing_for_own_disks};
use quorate_output::report::counted;
use quorate_run::support::side_by_side::{can_run_in_parallel, cores_per_cluster};
use quorate_workload::{Aspect, Target, Workload};

use crate::prepare::this_program;
use crate::prepare::worlds::{enter_namespace_of_user, reject_unsupported, world_of};
use crate::progress::Progress;

/// The most clusters that run at once by default. They also share the disk and the memory.
const JOBS_MAX: usize = 8;

/// Options, and whether each was given.
type Given<'a> = &'a [(&'a str, bool)];

/// Whether the workloads have real nodes. Fails if only some do, or if an option of the other kind was given.
pub fn are_real(workloads: &[Workload], simulated: Given, real: Given) -> Result<bool> {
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
pub fn prepare(
    workloads: &mut [Workload],
    run_time: Option<Nanos>,
    jobs: Option<u16>,
) -> Result<LiveCampaign> {
    let (jobs, mut names) =
        (jobs.map_or_else(|| usual_jobs(workloads), usize::from), BTreeSet::new());
    if run_time == Some(0) {
        bail!("--duration is 0; expected a duration such as 30s");
    }
    for workload in workloads {
        let name = &workload.name;
        if !names.insert(name.clone()) {
            bail!("duplicate workload name {name}; expected distinct names");
        }
        if jobs > 1 && !can_run_in_parallel(workload) {
            let shared =
                if workload.target.is_existing() { "one cluster" } else { "addresses or files" };
            bail!("--jobs {jobs}: the runs of {name} would share {shared}; expected --jobs 1");
        }
        workload.ensure_runnable().map_err(anyhow::Error::msg)?;
        enter_namespace_of_user(workload, None)?;
        reject_unsupported(workload, world_of(None, workload)?)?;
        if let Target::Installed(choice) = &workload.target {
            let may_need_disks = workload.varied.contains(&Aspect::Faults);
            match missing_for_own_disks().filter(|_| !workload.hazards_to_prepare().lost_unsynced) {
                Some(missing) if may_need_disks => {
                    warn(&format!("no run has power failures or full disks, which need {missing}"));
                }
                None if may_need_disks || workload.hazards_to_prepare().lost_unsynced => {
                    enter_own_mounts().context(
                        "power failures and full disks need root, and a mount namespace",
                    )?;
                }
                _ => {}
            }
            // Only now, or the new process in that namespace would repeat the warnings.
            choice.find()?;
        }
        crate::prepare::reach::announce_own(workload, &[]);
        workload.clients.time_limit = run_time.unwrap_or(workload.clients.time_limit);
    }
    // For the benchmark that compares feedback with chance.
    let is_steered = std::env::var_os("QUORATE_NO_FEEDBACK").is_none();
    Ok(LiveCampaign { program: this_program(), jobs, is_steered, cancel: Cancel::NEVER })
}

/// As many clusters as the cores allow, if all workloads are varied. The times of others were chosen for a cluster that
/// has the machine to itself.
fn usual_jobs(workloads: &[Workload]) -> usize {
    let cores = available_parallelism().map_or(1, usize::from);
    let jobs = |workload: &Workload| {
        cores_per_cluster(workload)
            .filter(|_| !workload.varied.is_empty())
            .map_or(1, |needed| cores / needed)
    };
    workloads.iter().map(jobs).min().unwrap_or(1).clamp(1, JOBS_MAX)
}

/// Runs the trials that are not among `rows` and their tally yet, and shows the progress.
pub fn run(
    campaign: &LiveCampaign,
    plan: &Plan,
    store: &mut CampaignStore,
    (tally, rows): (Tally, &mut Vec<Row>),
    limits: Limits<'_>,
    quiet: bool,
) -> Result<Tally> {
    let mut progress = Progress::begin("running", None, quiet);
    campaign.continue_from(tally, plan, store, rows, limits, &mut |tally| {
        let found: u64 = tally.groups.iter().map(|group| group.count).sum();
        progress.describe(|| format!("{}, {found} with findings", counted(tally.trials, "run")));
    })
}

/// Shrinks the first failure with each finding in servers. For a program, that of each workload has to do: its runs have the
/// same faults, so the others often have the same cause.
pub fn shrink(
    campaign: &LiveCampaign,
    plan: &Plan,
    store: &CampaignStore,
    tally: &Tally,
    (runs, deadline): (u64, Option<Instant>),
    quiet: bool,
) -> Result<()> {
    let mut seen = BTreeSet::new();
    let is_of_servers =
        |group: &Group| store.file(&format!("runs/{}/{ISSUE}", group.seed)).exists();
    let groups: Vec<&Group> = tally
        .groups
        .iter()
        .filter(|it| it.is_failure && (seen.insert(it.workload_index) || is_of_servers(it)))
        .collect();
    for (done, group) in groups.iter().enumerate() {
        let now = Instant::now();
        let share = deadline
            .map(|end| now + end.saturating_duration_since(now) / (groups.len() - done) as u32);
        let mut progress = Progress::begin("shrinking", None, quiet);
        let mut tried = 0;
        campaign.shrink_watched(
            store,
            group,
            plan.workloads.get(group.workload_index),
            (runs, share),
            &mut |smaller| {
                tried += 1;
                let (faults, time) = (
                    counted(smaller.nemesis.len() as u64, "fault"),
                    show_duration(smaller.clients.time_limit),
                );
                progress.describe(|| {
                    format!(
                        "{}: run {tried} of at most {runs}, with {faults} for {time}",
                        group.finding
                    )
                });
            },
        )?;
    }
    Ok(())
}
