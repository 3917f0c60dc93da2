//! `quorate shrink` on nodes that Quorate starts.

use std::path::{Path, PathBuf};
use std::slice;
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use quorate_campaigns::nights::{Reduced, Reduction, Sought};
use quorate_campaigns::torture::real::LiveCampaign;
use quorate_harness::support::escape::file_name;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::show_duration;
use quorate_harness::support::wording::counted;
use quorate_run::support::side_by_side::can_run_in_parallel;
use quorate_workload::Workload;

use crate::files::{Kind, OutputFile};
use crate::interrupt::Interrupt;
use crate::prepare::live;
use crate::progress::Progress;

/// The most runs at once. More only start while the machine has room.
const JOBS: u16 = 4;

/// What is to be shrunk.
pub struct Reduce<'r> {
    pub workload: Workload,
    pub seed: Seed,
    pub sought: Option<Sought>,
    /// The directory of the run that has the finding.
    pub run: Option<&'r Path>,
    pub time: Duration,
    pub jobs: Option<u16>,
    pub save: Option<&'r OutputFile>,
    pub is_quiet: bool,
}

/// The result of the search, and the file that has the smallest workload that was seen to fail.
pub type Outcome = (Reduced, Option<PathBuf>);

/// The faults of a workload and its length, such as "2 faults for 10s".
pub fn sized(workload: &Workload) -> String {
    let faults = counted(workload.nemesis.len() as u64, "fault");
    format!("{faults} for {}", show_duration(workload.clients.time_limit))
}

pub fn reduce(args: Reduce<'_>) -> Result<Outcome> {
    let Reduce { mut workload, seed, sought, run, time, jobs, save, is_quiet } = args;
    let jobs = jobs.or(can_run_in_parallel(&workload).then_some(JOBS));
    let live = live::prepare(slice::from_mut(&mut workload), None, jobs)?;
    let scratch = tempfile::Builder::new().prefix("quorate-shrink-").tempdir();
    let scratch = scratch.context("cannot create a directory for the runs")?;
    let (deadline, limit) = (Instant::now() + time, Interrupt::listen()?.limit(Some(time)));
    let mut progress = Progress::begin("shrinking", None, is_quiet);
    let reduced = Reduction {
        live: &LiveCampaign { cancel: limit.cancel(), ..live },
        workload: &workload,
        seed,
        sought,
        run,
        scratch: scratch.path(),
        deadline,
        watch: &mut |runs, next| {
            progress
                .describe(|| format!("{} so far; now with {}", counted(runs, "run"), sized(next)));
        },
    }
    .run()?;
    limit.end();
    let Some((_, saved)) = &reduced.found else { return Ok((reduced, None)) };
    let name = format!("{}-shrunk.toml", file_name(&workload.name));
    let file = save.cloned();
    let file =
        file.unwrap_or_else(|| OutputFile::unnamed_or_next(Path::new(&name), Kind::Workload));
    file.write(&saved.text()?)?;
    Ok((reduced, Some(file.to_path_buf())))
}
