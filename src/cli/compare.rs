//! `quorate compare`.

use std::path::PathBuf;

use anyhow::Result;
use clap::Args;
use quorate_commands::comparison::simulated::QuorumSizes;
use quorate_commands::comparison::{Comparison, World};
use quorate_commands::files::{Kind, OutputFile};
use quorate_commands::request::database::Factors;
use quorate_commands::request::faults::Faults;
use quorate_commands::request::wanted::share;
use quorate_commands::request::{Cluster, Request};
use quorate_compare::Scenario;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, parse_duration};
use quorate_run::runner::Failover;
use quorate_run::support::shard::Shard;

use crate::cli::Exit;
use crate::cli::comparison::show;
use crate::cli::names::find_named;
use crate::cli::options::connection::{AllowFullArgs, ContainerArgs, TlsArgs};
use crate::cli::options::database::DatabaseArgs;
use crate::cli::options::files::output_file;
use crate::cli::options::load::LoadArgs;
use crate::cli::options::named::named_file;
use crate::cli::options::number::{number, number_in};
use crate::cli::options::reports::ReportArgs;
use crate::cli::options::requirements::SafetyArgs;
use crate::cli::output::{CiArgs, OutputArgs};

const EXAMPLES: &str = "Examples:
  quorate compare cassandra --rf 3 --read ONE,QUORUM --write ONE,QUORUM
      what four combinations cost and risk, in the simulator
  quorate compare --system postgres --synchronous-commit off,on --html page.html
      the real database, started on this machine, with a page to share
  quorate compare cassandra --rf us=3,eu=3,ap=3 --latencies 70ms \\
    --clients-in us --pairs LOCAL_QUORUM/LOCAL_QUORUM,QUORUM/QUORUM
      how slow each outage makes them, and what it stops or loses
  quorate compare etcd --nemesis leader-killed,leader-cut-off
      how long writes stop in a failover; --system etcd measures the real one
  quorate compare --n 3 --r all --w all
      every R and W of three nodes, as a grid
  quorate compare -n 3 --pairs 1/3,2/2,3/1
      only these pairs of R and W
  quorate compare --like cassandra --rf 3 --read ONE,QUORUM,ALL \\
    --write ONE,QUORUM --ycsb b --html compare.html
      the levels of a simulated database, with a page to share
  quorate compare --connect cassandra://127.0.0.1 --read ONE,QUORUM \\
    --write ONE,QUORUM --dry-run
      the same on a cluster that already runs; without --dry-run, it is measured
  quorate compare --like kafka --write 1,all --min-insync 1,2 --rf 3 \\
    --consistency sequential --failures 1
      the fastest of these settings that meet the requirements
  quorate compare --system etcd@3.5,etcd@3.6 --dry-run
      whether a new version is as fast; without --dry-run, the two take turns
  quorate compare --protocol lww --n 3 --r 1,2 --w 2 --max-latency 10ms \\
    --sweep
      the highest rate at which p99 stays within 10 ms
  quorate compare --protocol lww,abd,raft --n 3,5 --nemesis healthy \\
    --csv table.csv
      protocols side by side, with majority quorums
  quorate compare --protocol abd,raft --n 3 --latencies rtt.csv
      with measured network latencies
  quorate compare --protocol lww --n 3 --r 1,2 --w 1,2 --world processes \\
    --time-limit 5m
      real processes, one cluster after another
  quorate compare workload.toml --like cassandra --rf 3 --read ONE \\
    --write QUORUM
      with the clients and network of a workload, and the settings of a database

Each setting of a database takes a list, or every.

Exit codes: 0 every configuration kept its guarantee, 1 a guarantee was
violated, a figure has regressed or no settings meet the requirements,
2 inconclusive.";

// This command has an `--rf` that takes a list.
#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES, mut_arg("rf", |single| single.long("replication-factor").hide(true)))]
pub(super) struct CompareArgs {
    /// A database as for --like, a URL as for --connect, or a workload. Its clients, network and disks apply. Its faults are assumed, but not injected.
    /// Several workloads of real stores are measured side by side.
    #[arg(value_name = "DATABASE|WORKLOAD")]
    workload: Vec<PathBuf>,

    /// Numbers of nodes, such as 3 or 3,5.
    #[arg(long, visible_alias = "nodes", value_name = "LIST", value_delimiter = ',',
          value_parser = |n: &str| number::<i64>(n.trim()))]
    n: Vec<i64>,
    /// Read quorum sizes, such as 1,2, or all for 1 to N (default: the workload's, or a majority).
    #[arg(long, value_name = "LIST")]
    r: Option<QuorumSizes>,
    /// Write quorum sizes, likewise.
    #[arg(long, value_name = "LIST")]
    w: Option<QuorumSizes>,
    /// Only these pairs of R and W, or of levels, such as 1/3,2/2 or ONE/ALL,QUORUM/QUORUM.
    #[arg(long, value_name = "LIST", value_delimiter = ',', value_parser = pair, conflicts_with_all = ["r", "w", "read", "write"])]
    pairs: Vec<[String; 2]>,
    /// Protocols, such as lww,abd (default: the workload's).
    #[arg(long, value_name = "LIST", value_delimiter = ',')]
    protocol: Vec<String>,
    /// Simulate a database: cassandra, riak, etcd, redis, kafka, …
    #[arg(long, value_name = "SYSTEM")]
    like: Option<String>,
    /// Start an installed database on this machine, and measure it; `quorate systems` lists all. With several versions, such as
    /// etcd@3.5,etcd@3.6, each must be as fast as the first.
    #[arg(long, value_name = "SYSTEM")]
    system: Option<String>,
    /// With --system: the program of the server, or a folder with the programs, instead of the installed ones. If it is
    /// repeated, each must be as fast as the first.
    #[arg(long, value_name = "PATH")]
    program: Vec<PathBuf>,
    /// Measure a cluster that already runs, as `quorate run --connect` tests one: on data of its own, which it removes.
    #[arg(long, value_name = "URL", conflicts_with = "system")]
    connect: Option<String>,
    #[command(flatten)]
    containers: ContainerArgs,
    /// Print what would be measured, and whether the load fits into a cluster that already runs. It writes nothing.
    #[arg(long, conflicts_with = "json")]
    dry_run: bool,
    /// How to cut off or stop a node of a cluster that already runs: docker, podman, systemd or chaos-mesh.
    #[arg(long, value_name = "PLATFORM")]
    commands: Option<String>,
    #[command(flatten)]
    tls: TlsArgs,
    #[command(flatten)]
    allow_full: AllowFullArgs,
    /// Replication factors, such as 3 or 3,5, or one by data centre, such as dc1=3,dc2=3.
    #[arg(id = "factors", long = "rf", value_name = "LIST")]
    factors: Option<Factors>,
    #[command(flatten)]
    database: DatabaseArgs,
    #[command(flatten)]
    load: LoadArgs,
    #[command(flatten)]
    safety: SafetyArgs,
    /// Faults to measure under, one at a time: healthy, partitioned, one-slow-node, node-down (default: the first three; only healthy
    /// on a real system, with a limit, and with several rates; also one-slow-node for the settings of your own server).
    /// leader-killed and leader-cut-off repeat a failover, and show how long writes stop and how many are lost.
    #[arg(long = "nemesis", value_name = "LIST", value_delimiter = ',', value_parser = condition)]
    conditions: Vec<Condition>,
    /// Count the acknowledged writes that each configuration loses when its leader or a disk fails (default: in the
    /// simulator with the default faults, and for the settings of your own server).
    #[arg(long)]
    lost_writes: bool,
    /// CSV file of measured round-trip times: `rtt_ms` for all links, `from,to,rtt_ms` for single ones, or a matrix
    /// of zones, among which nodes and their clients are distributed in turn. With --system, the real links are delayed.
    /// In place of a file, a time such as 40ms is the round trip between data centres, or without them, of all links.
    #[arg(long, value_name = "FILE")]
    latencies: Option<PathBuf>,
    /// Time that a simulated node takes for each request and message; 0ms for unlimited capacity (default: 20us).
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    service_time: Option<Nanos>,
    /// The times of simulated nodes, as `quorate measure --save-model` has fitted them to a cluster.
    #[arg(
        id = "node_model",
        long = "node-model",
        value_name = "FILE",
        conflicts_with = "service_time"
    )]
    node_model: Option<PathBuf>,
    /// Where the clusters of protocols run.
    #[arg(long, value_enum, default_value_t)]
    world: World,
    /// Time that a node of a real system may take to become ready (default: 2m), or that a shard waits for another (default: 10m).
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    start_timeout: Option<Nanos>,
    /// Seed of the first round.
    #[arg(long, default_value = "1")]
    seed: Seed,
    /// Number of rounds; a simulation stops earlier once all estimates are precise enough, and undecided settings get more
    /// (default: 20; 5 on a real system, and with several rates; 3 beside a table of outages). Also the number of failovers (default: 10).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u32..=100_000))]
    rounds: Option<u32>,
    /// Time limit, such as 5m.
    #[arg(long = "time-limit", value_name = "TIME", value_parser = parse_duration)]
    time: Option<Nanos>,
    #[command(flatten)]
    reports: ReportArgs,
    /// Also write the latencies of each run as a log of HdrHistogram.
    #[arg(long, value_name = "FILE", value_parser = output_file(Kind::Histograms))]
    hdr: Option<OutputFile>,
    /// Also write what --json prints, as a baseline.
    #[arg(long, value_name = "FILE", value_parser = output_file(Kind::Baseline))]
    save: Option<OutputFile>,
    /// A file of --save. Exit with 0 if every figure is certainly within the tolerance of it, with 1 if one is certainly not,
    /// and otherwise with 2.
    #[arg(long, value_name = "FILE")]
    baseline: Option<PathBuf>,
    /// By how much a figure may be worse than in the baseline, or with the first build (default: 10%).
    #[arg(long, value_name = "SHARE", value_parser = share)]
    tolerance: Option<f64>,
    /// While that is undecided, add rounds up to this number (default: three times --rounds).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u32..=300_000))]
    max_rounds: Option<u32>,
    /// Directory for a history that violates a guarantee, and for the results of a shard (default: store).
    #[arg(long, value_name = "DIR")]
    store: Option<PathBuf>,
    #[command(flatten)]
    ci: CiArgs,
    #[command(flatten)]
    output: OutputArgs,
    /// Send one part of the load to a cluster that already runs, such as 2/3. All shards run at once, with the same options.
    #[arg(long, value_name = "NUMBER/COUNT", requires = "store", conflicts_with_all = ["save", "baseline"])]
    shard: Option<Shard>,
}

fn pair(text: &str) -> Result<[String; 2], String> {
    let parts: Vec<String> = text.split('/').map(|part| part.trim().to_owned()).collect();
    let pair = <[String; 2]>::try_from(parts).ok().filter(|pair| !pair.contains(&String::new()));
    pair.ok_or_else(|| "expected a read and a write quorum, such as 2/2 or ONE/ALL".to_owned())
}

/// A value of `--nemesis`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Condition {
    Lasting(Scenario),
    Failover(Failover),
}

fn condition(name: &str) -> Result<Condition, String> {
    // These are the names of the same faults in `run`.
    let name = match &*name.trim().to_ascii_lowercase() {
        "none" => "healthy",
        "partition" => "partitioned",
        "crash" | "kill" => "node-down",
        "slow-links" | "slow-node" | "slow" => "one-slow-node",
        _ => name,
    };
    let all = [&Scenario::ALL.map(Condition::Lasting)[..], &Failover::ALL.map(Condition::Failover)]
        .concat();
    let name_of = |condition| match condition {
        Condition::Lasting(scenario) => scenario.name(),
        Condition::Failover(kind) => kind.name(),
    };
    find_named(&all, name_of, name)
}

impl CompareArgs {
    pub(super) fn plain(&self) -> Result<Comparison> {
        let files =
            self.workload.iter().map(|path| named_file(path)).collect::<Result<Vec<_>>>()?;
        let cluster = Cluster {
            like: self.like.clone(),
            database: self.database.plain(),
            system: self.system.clone(),
            connect: self.connect.clone(),
            containers: self.containers.plain(),
            tls: self.tls.plain(),
            allow_full: self.allow_full.plain(),
            latencies: self.latencies.clone(),
            start_timeout: self.start_timeout,
            ..Cluster::default()
        };
        let request = Request {
            file: files.first().cloned(),
            cluster,
            faults: Faults { nemesis: None, commands: self.commands.clone() },
            wanted: self.load.add_to(self.safety.wanted()),
            is_dry_run: self.dry_run,
            ..Request::default()
        }
        .with_requirements_of_files();
        let (mut conditions, mut failovers) = (Vec::new(), Vec::new());
        for condition in &self.conditions {
            match *condition {
                Condition::Lasting(scenario) => conditions.push(scenario),
                Condition::Failover(kind) => failovers.push(kind),
            }
        }
        Ok(Comparison {
            load: self.load.plain(&request.wanted),
            request,
            files,
            n: self.n.clone(),
            r: self.r.clone(),
            w: self.w.clone(),
            pairs: self.pairs.clone(),
            protocol: self.protocol.clone(),
            program: self.program.clone(),
            factors: self.factors.clone(),
            conditions,
            failovers,
            lost_writes: self.lost_writes,
            service_time: self.service_time,
            node_model: self.node_model.clone(),
            world: self.world,
            seed: self.seed,
            rounds: self.rounds,
            time: self.time,
            reports: self.reports.plain(),
            hdr: self.hdr.clone(),
            save: self.save.clone(),
            baseline: self.baseline.clone(),
            tolerance: self.tolerance,
            max_rounds: self.max_rounds,
            store: self.store.clone(),
            shard: self.shard,
            is_search: false,
            is_quiet: self.output.hides_progress(),
        })
    }
}

pub(super) fn compare(args: &CompareArgs) -> Result<Exit> {
    show(&args.plain()?, &args.ci, args.output)
}
