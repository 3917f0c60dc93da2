//! `quorate torture`.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use quorate_campaigns::torture::real::activity_names;
use quorate_commands::night::archive::Nights;
use quorate_commands::torture::Torture;
use quorate_harness::support::escape::file_name;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, parse_duration};
use quorate_run::support::shard::Shard;

use crate::cli::next::{after_campaign, after_obstacle};
use crate::cli::options::night::OutcomeArgs;
use crate::cli::options::number::number_in;
use crate::cli::options::target::TargetArgs;
use crate::cli::{Exit, print};

const EXAMPLES: &str = "Examples:
  quorate torture cassandra --rf 3 --runs 200 --archive nights
      one of many nights: with new seeds, and compared with the earlier nights
  quorate torture --system etcd --time-limit 10m --store etcd-runs
      a real database, with another cluster, load and faults in each run
  quorate torture --system etcd --activity catch-up-by-snapshot --time-limit 8h
      a night for one activity of the servers
  quorate torture stale-read --runs 200 --store ci --junit torture.xml
      a workload, with a report for continuous integration
  quorate torture --runs 1000
      the default: majority quorums, a thousand times with different faults
  quorate torture raft-log raft-lease --time-limit 30m --store nightly
      several workloads in turn for half an hour; repeat the command to continue
  quorate torture --runs 100000 --shard 3/8 --store third \\
    --seed $(git rev-parse HEAD)
      the third of eight machines, with different seeds for each commit

Each seed gets a guided search: short runs whose faults follow the steps of
nodes, and which branch at near misses. Then comes one whole run, for which
the seed determines the kinds and intensity of faults, the number of clients
and registers, and all latencies; the cluster and its guarantee stay the same.
With --nemesis, only the listed faults occur. Without it, so do all others that
cannot weaken that guarantee.
At the end of each run all faults are healed, and every client must then be able
to read and write.

Real systems and external programs run in real time: see
docs/nightly.md, which also explains --archive and --known.";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct TortureArgs {
    /// A database as for --like, a URL as for --connect, or workloads (default: majority quorums).
    #[arg(value_name = "DATABASE|WORKLOAD")]
    workloads: Vec<PathBuf>,
    #[command(flatten)]
    target: TargetArgs,
    /// Total number of runs of all shards and workloads (default without --time-limit: 100 if simulated; real nodes get 10 minutes).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u64..=u64::MAX))]
    runs: Option<u64>,
    /// Time limit, such as 30m, which shrinking may exceed by a tenth or by 5s; if it ends the campaign before --runs, the result is inconclusive.
    #[arg(long = "time-limit", value_name = "TIME", value_parser = parse_duration)]
    time: Option<Nanos>,
    /// End the campaign at its first failure, and shrink that. Settings that miss a requirement only get a short search.
    #[arg(long, conflicts_with = "known")]
    fail_fast: bool,
    /// Number of operations per simulated run (default: 1000).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u64..=10_000_000))]
    ops: Option<u64>,
    /// Number of parallel runs (default: one per core; for --system without a file, as the cores allow; for other real
    /// nodes, 1).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u16..=1024))]
    jobs: Option<u16>,
    /// Shard of the campaign to run here, such as 3/8.
    #[arg(long, value_name = "NUMBER/COUNT", default_value_t = Shard::WHOLE)]
    shard: Shard,
    /// Seed of the first run, from which others count up: a number, 0x… or a git commit (default: that of the campaign in the store; 1 for
    /// shards; otherwise `QUORATE_SEED`, or a new one).
    #[arg(long = "seed", value_name = "SEED")]
    seed_from: Option<Seed>,
    /// Directory for the campaign (default: torture, or torture-2 if that has another campaign; with --archive, one in the archive).
    /// The same command continues the campaign. Without this option, a finished one starts anew with other seeds.
    #[arg(long, value_name = "DIR")]
    store: Option<PathBuf>,
    /// Folder of saved findings, which run first as regression tests, like those of the archive.
    #[arg(long, value_name = "DIR")]
    regressions: Option<PathBuf>,
    /// File of `quorate calibrate --save`, to report how likely these runs were to catch bugs.
    #[arg(long, value_name = "FILE")]
    calibration: Option<PathBuf>,
    #[command(flatten)]
    outcome: OutcomeArgs,
    /// Duration of each run (default: the time limit of the workload; for --system without a file, 15s to 75s).
    #[arg(long = "duration", value_name = "TIME", value_parser = parse_duration)]
    run_time: Option<Nanos>,
    #[arg(long, value_name = "NAME", value_delimiter = ',', value_parser = activity_named,
        help = "Spend a campaign of real servers on these activities alone (default: all take turns, after a probe)",
        long_help = format!("Spend a campaign of real servers on these activities alone: {} (default: all take turns, after a probe)", activity_names().join(", ")))]
    activity: Vec<String>,
    /// Most runs to shrink a finding and to see how often it comes back, within the time limit (default: 12).
    #[arg(long, value_name = "COUNT", value_parser = number_in(0_u64..=1000))]
    shrink_runs: Option<u64>,
}

/// A result names an activity with spaces.
fn activity_named(name: &str) -> Result<String, String> {
    let names = activity_names();
    let name = file_name(name);
    if names.contains(&name) { Ok(name) } else { Err(format!("expected {}", names.join(", "))) }
}

impl TortureArgs {
    pub(super) fn plain(&self) -> Result<Torture> {
        let paths = self.workloads.iter().map(|path| Some(path.as_path()));
        let paths = paths.chain(self.workloads.is_empty().then_some(None));
        let requests = paths.map(|path| self.target.request(path)).collect::<Result<_>>()?;
        Ok(Torture {
            requests,
            nights: self.outcome.nights.plain(),
            ci: self.outcome.ci.files(),
            is_quiet: self.outcome.hides_progress(),
            runs: self.runs,
            time: self.time,
            fail_fast: self.fail_fast,
            ops: self.ops,
            jobs: self.jobs,
            shard: self.shard,
            seed_from: self.seed_from,
            store: self.store.clone(),
            regressions: self.regressions.clone(),
            calibration: self.calibration.clone(),
            run_time: self.run_time,
            activity: self.activity.clone(),
            shrink_runs: self.shrink_runs,
        })
    }
}

/// Runs the trials that are not in the store yet, and reports the result of all.
pub(super) fn torture(args: &TortureArgs) -> Result<Exit> {
    let mut torture = args.plain()?;
    let options = torture.nights.clone();
    let nights = options.open(torture.shard == Shard::WHOLE)?;
    night(args, &mut torture, &nights).map_err(|error| nights.with_way_out(error))
}

fn night(args: &TortureArgs, torture: &mut Torture, nights: &Nights) -> Result<Exit> {
    let OutcomeArgs { ci, output, .. } = &args.outcome;
    let tests = torture.tests(nights)?;
    for test in &tests {
        if let Some(reply) = test.obstacle()? {
            return Ok(ci.show_reply(*output, "torture", reply, &|line| after_obstacle(&line))?);
        }
    }
    torture.end_by_default(&tests);
    if args.target.dry_run {
        return torture.dry_run(&tests, &print).map(|()| Exit::AsExpected);
    }
    let (mut reported, _lock) = torture.night(&tests, nights)?;
    // In an archive, a night that has reached its time limit is finished.
    let can_continue =
        nights.target().is_none() || torture.store.is_some() || reported.outcome.is_interrupted;
    let is_repeated = reported.outcome.is_repeated;
    let exit = args.outcome.print(&mut reported, nights, &|campaign, line| {
        after_campaign(torture, &tests, campaign, (can_continue, is_repeated), &line)
    });
    reported.publish(nights, &[]);
    exit
}
