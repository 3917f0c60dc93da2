//! `quorate calibrate`.

use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use clap::Args;
use quorate_campaigns::calibrate::{self, CalibrationPlan, DetectionRate, Power};
use quorate_campaigns::torture::real::{Choices, Limits, LiveCampaign};
use quorate_campaigns::torture::{CampaignManifest, CampaignStore, Plan, Tally};
use quorate_commands::console::print_aside;
use quorate_commands::files::{Kind, OutputFile};
use quorate_commands::interrupt::Interrupt;
use quorate_commands::prepare::live;
use quorate_commands::progress::Progress;
use quorate_harness::protocol::Mutant;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND, parse_duration};
use quorate_output::report::{calibrated, calibrated_json};
use quorate_run::support::shard::Shard;
use quorate_workload::{File, Workload};

use super::output::OutputArgs;
use super::{Exit, find_named};
use crate::cli::options::files::output_file;
use crate::cli::options::named::load;
use crate::cli::options::number::{number, number_in};

/// The workloads calibrated by default, all of which guarantee linearizability.
const STANDARD: &[(&str, &str)] = &[
    ("majority-abd.toml", include_str!("../../workloads/first-steps/majority-abd.toml")),
    ("abd-single-writer.toml", include_str!("../../workloads/protocols/abd-single-writer.toml")),
    ("masking.toml", include_str!("../../workloads/protocols/masking.toml")),
    ("gifford.toml", include_str!("../../workloads/protocols/gifford.toml")),
    ("caspaxos.toml", include_str!("../../workloads/protocols/caspaxos.toml")),
    ("raft-read-index.toml", include_str!("../../workloads/protocols/raft-read-index.toml")),
    ("raft-log.toml", include_str!("../../workloads/protocols/raft-log.toml")),
    ("raft-lease.toml", include_str!("../../workloads/protocols/raft-lease.toml")),
    ("raft-lease-calm.toml", include_str!("../../workloads/protocols/raft-lease-calm.toml")),
    ("raft-elections.toml", include_str!("../../workloads/protocols/raft-elections.toml")),
    ("insync.toml", include_str!("../../workloads/protocols/insync.toml")),
    ("chain.toml", include_str!("../../workloads/protocols/chain.toml")),
];

const EXAMPLES: &str = "Examples:
  quorate calibrate
      measure how likely a run of each standard workload is to catch each bug
  quorate calibrate raft-log raft-lease --runs 500 --save calibration.json
      calibrate some workloads, and save the result for quorate torture
      --calibration calibration.json
  quorate calibrate --mutants no-write-back,ack-before-sync --json
      calibrate for two bugs only

For real systems and external programs, the bugs are the anomalies that their
workloads expect, or --bugs: see docs/nightly.md.

Exit codes: 0 some workload catches each bug, without false alarms; 1 a bug
survives, or there is a false alarm; 2 inconclusive, such as interrupted.";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct CalibrateArgs {
    /// Workload files (default: one for each protocol that guarantees linearizability).
    workloads: Vec<PathBuf>,
    /// Bugs to inject (default: all that apply to the protocol).
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = mutant)]
    mutants: Vec<Mutant>,
    /// Number of runs of each workload with each bug (default: 100; for real nodes, 20).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u64..=u64::MAX))]
    runs: Option<u64>,
    /// Maximum number of simulated runs for a bug that is not caught (default: 1000).
    #[arg(long, value_name = "COUNT", value_parser = number::<u64>)]
    max_runs: Option<u64>,
    /// Number of operations per simulated run (default: 1000).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u64..=10_000_000))]
    ops: Option<u64>,
    /// Seed of the first run; later runs count up from it.
    #[arg(long = "seed", value_name = "SEED", default_value = "1")]
    seed_from: Seed,
    /// Save the result for `quorate torture --calibration`.
    #[arg(long, value_name = "FILE", value_parser = output_file(Kind::Calibration))]
    save: Option<OutputFile>,
    #[command(flatten)]
    output: OutputArgs,
    /// Bugs that the program has if `--bug NAME` is added to its command.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', value_parser = bug)]
    bugs: Vec<String>,
    /// Duration of each run (default: 1m).
    #[arg(long = "duration", value_name = "TIME", value_parser = parse_duration)]
    run_time: Option<Nanos>,
    /// Number of parallel runs of real nodes (default: 1).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u16..=1024))]
    jobs: Option<u16>,
    /// Directory for runs of real nodes, from which the same command continues (default: calibration).
    #[arg(long, value_name = "DIR")]
    store: Option<PathBuf>,
}

fn mutant(name: &str) -> Result<Mutant, String> {
    find_named(&Mutant::all(), Mutant::name, name)
}

fn bug(name: &str) -> Result<String, String> {
    let name = name.trim();
    if name.is_empty() || !name.chars().all(|c| c.is_ascii_alphanumeric() || "-_".contains(c)) {
        return Err("expected letters, digits, - and _, such as votes-twice".to_owned());
    }
    Ok(name.to_owned())
}

impl CalibrateArgs {
    fn are_real(&self, workloads: &[Workload]) -> Result<bool> {
        let simulated = [
            ("--mutants", !self.mutants.is_empty()),
            ("--max-runs", self.max_runs.is_some()),
            ("--ops", self.ops.is_some()),
            ("--save", self.save.is_some()),
        ];
        let real = [
            ("--bugs", !self.bugs.is_empty()),
            ("--duration", self.run_time.is_some()),
            ("--jobs", self.jobs.is_some()),
            ("--store", self.store.is_some()),
        ];
        live::are_real(workloads, &simulated, &real)
    }

    /// Measures real nodes, as a campaign with a workload for each bug.
    fn measure_real(&self, workloads: &[Workload]) -> Result<Vec<DetectionRate>> {
        if let Some(Workload { name, .. }) = workloads.iter().find(|one| one.target.is_existing()) {
            bail!(
                "{name} uses a cluster that already runs, but a calibration starts its own; expected `quorate torture`"
            );
        }
        let subjects = calibrate::real::subjects(workloads, &self.bugs)?;
        let mut workloads: Vec<Workload> = subjects.iter().map(|it| it.workload.clone()).collect();
        let campaign =
            live::prepare(&mut workloads, self.run_time.or(Some(60 * SECOND)), self.jobs)?;
        let campaign =
            LiveCampaign { cancel: Interrupt::listen()?.cancel(), is_steered: false, ..campaign };
        let runs = self.runs.unwrap_or(20);
        let trials = Some(runs.saturating_mul(workloads.len() as u64));
        let plan = Plan { workloads, first: self.seed_from, trials, shard: Shard::WHOLE, ops: 0 };
        let dir = self.store.as_deref().unwrap_or(Path::new("calibration"));
        let (mut store, mut rows) =
            CampaignStore::open_for(dir, &CampaignManifest::of_plan(&plan), &plan.workloads)?;
        let done = (Tally::of(&plan.workloads, &rows), &mut rows);
        let (choices, quiet) = (&Choices::default(), self.output.hides_progress());
        live::run(
            &campaign,
            &plan,
            &mut store,
            done,
            Limits { goes_on: &|_| true, deadline: None, choices },
            quiet,
        )?;
        Ok(calibrate::real::rates(&subjects, &rows, runs))
    }

    fn plan(&self) -> Result<CalibrationPlan> {
        let mut workloads: Vec<Workload> = Vec::new();
        for path in &self.workloads {
            workloads.push(load(path)?.resolve_to_run()?);
        }
        if workloads.is_empty() {
            for (path, text) in STANDARD {
                workloads.push(File::parse(Path::new(path), text)?.resolve()?);
            }
        }
        let all = Mutant::all();
        let mutants = if self.mutants.is_empty() { all } else { self.mutants.clone() };
        let (runs, most, ops, first) = (
            self.runs.unwrap_or(100),
            self.max_runs.unwrap_or(1000),
            self.ops.unwrap_or(1000),
            self.seed_from,
        );
        Ok(CalibrationPlan { workloads, mutants, runs, most, ops, first })
    }
}

pub(super) fn calibrate(args: &CalibrateArgs) -> Result<Exit> {
    let plan = args.plan()?;
    if args.are_real(&plan.workloads)? {
        let all = args.measure_real(&plan.workloads)?;
        return report(args, &plan, &all, &Power::of(0, &all));
    }
    let interrupt = Interrupt::listen()?;
    let mut progress = Progress::begin("calibrating", 1000, args.output.hides_progress());
    let all = calibrate::calibrate(&plan, interrupt.cancel(), &mut |done, of| {
        progress.set((done * 1000 / of) as u64);
    });
    drop(progress);
    let power = Power::of(plan.ops, &all);
    match &args.save {
        // An incomplete calibration would be taken for a complete one.
        Some(path) if interrupt.pressed() => {
            print_aside(&format!(
                "quorate: {} was not written, since the calibration is incomplete",
                path.display()
            ));
        }
        Some(path) => {
            let text = serde_json::to_string_pretty(&power)? + "\n";
            path.write_view(|| text);
        }
        None => {}
    }
    report(args, &plan, &all, &power)
}

fn report(
    args: &CalibrateArgs,
    plan: &CalibrationPlan,
    all: &[DetectionRate],
    power: &Power,
) -> Result<Exit> {
    let headline = calibrate::headline(all);
    let json = || calibrated_json(all, power, &headline);
    args.output.print(json, || calibrated(&plan.workloads, all, &headline))?;
    Ok(Exit::of_headline(&headline))
}
