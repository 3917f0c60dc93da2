//! `quorate recommend`.

use anyhow::Result;
use clap::Args;
use quorate_commands::files::{Kind, OutputFile};
use quorate_commands::recommend::{Lack, Recommend};
use quorate_commands::request::sizes::Sizes;
use quorate_commands::request::{Cluster, Request};
use quorate_harness::support::time::{Nanos, parse_duration};

use crate::cli::Exit;
use crate::cli::comparison::{provenance, show};
use crate::cli::next::{self, for_requirements, more_rounds, with_a_style, with_electors};
use crate::cli::options::connection::{AllowFullArgs, TlsArgs};
use crate::cli::options::database::{DatabaseArgs, all_settings};
use crate::cli::options::files::output_file;
use crate::cli::options::load::TrafficArgs;
use crate::cli::options::requirements::RequirementArgs;
use crate::cli::output::{CiArgs, OutputArgs};
use crate::cli::vocabulary::real_name;

const EXAMPLES: &str = "Examples:
  quorate recommend -n 5 --failures 2
      the fastest safe R and W that survive two failed nodes
  quorate recommend cassandra --rf 3 --consistency weakly-regular
      the fastest settings with which no read misses an acknowledged write
  quorate recommend cassandra --rf dc1=3,dc2=3 --clients-in dc1 \\
    --consistency weakly-regular --max-latency 20ms
      the same for clients in dc1, with at most 20 ms at p99
  quorate recommend etcd --rf dc1=2,dc2=2,dc3=1 --lose-data-centre
      reads and writes go on without any one data centre
  quorate recommend kafka --rf 3 --consistency eventual --html chart.html
      an HTML page with the latency and staleness of all settings
  quorate recommend mongodb --rf 5 --failures 2 --read-fraction 0.95 \\
    --latencies network.csv
      with latencies measured by quorate measure
  quorate recommend cassandra --rf 3 --consistency eventual --max-stale 0.3% \\
    --keys 1000
      for an application that spreads its operations over 1000 keys

With --connect or --measure, the answer is that of quorate compare for the
levels that can meet the requirements.

Exit codes: 0 some settings meet all requirements, 1 none do, 2 inconclusive.";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES, after_long_help = format!("{EXAMPLES}\n\n{}", all_settings()))]
pub(super) struct RecommendArgs {
    /// A database, such as cassandra, mongodb, postgresql, kafka or redis; or a deployment or a workload (default: plain quorums).
    #[arg(value_name = "DATABASE|FILE", required_unless_present_any = ["deployment", "nodes", "rf", "connect"])]
    pub(super) system: Option<String>,
    /// Number of nodes, in total or per region, such as us=6,eu=6 (default: one for each replica).
    #[arg(long, value_name = "N", value_delimiter = ',')]
    pub(super) nodes: Vec<String>,
    /// Faults to assume for the guarantee, such as clock-skew, crash or wipe. Partitions are always assumed.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    nemesis: Option<Vec<String>>,
    /// Time limit, such as 5m.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    pub(super) time_limit: Option<Nanos>,
    /// Also write an HTML page with the Pareto front and all measurements.
    #[arg(long, value_name = "FILE", value_parser = output_file(Kind::Page))]
    pub(super) html: Option<OutputFile>,
    #[command(flatten)]
    pub(super) ci: CiArgs,
    #[command(flatten)]
    pub(super) output: OutputArgs,
    /// Settings to keep; all others may vary.
    #[command(flatten)]
    pub(super) database: DatabaseArgs,
    #[command(flatten)]
    pub(super) requirements: RequirementArgs,
    #[command(flatten)]
    measuring: MeasuringArgs,
}

/// The options of `recommend` that it shares with `compare`.
#[derive(Debug, Clone, Args)]
struct MeasuringArgs {
    /// Start the installed database on this machine, and measure its levels instead of simulating them.
    #[arg(long, requires = "system", conflicts_with_all = ["nemesis", "deployment"])]
    measure: bool,
    /// Measure the levels of a cluster that already runs, on test data that is removed afterwards.
    #[arg(long, value_name = "URL", conflicts_with_all = ["system", "measure", "nemesis", "deployment"])]
    connect: Option<String>,
    /// With --connect: print what would be measured, and whether the load fits. It writes nothing.
    #[arg(long, requires = "connect", conflicts_with = "json")]
    dry_run: bool,
    #[command(flatten)]
    tls: TlsArgs,
    #[command(flatten)]
    allow_full: AllowFullArgs,
    #[command(flatten)]
    traffic: TrafficArgs,
}

impl RecommendArgs {
    fn plain(&self) -> Result<Recommend> {
        let MeasuringArgs { measure, connect, dry_run, tls, allow_full, traffic } = &self.measuring;
        let (name, system) = match self.system.as_deref() {
            Some(name) if *measure => {
                (None, Some(real_name(name).unwrap_or_else(|| name.to_owned())))
            }
            name => (name, None),
        };
        let cluster = Cluster {
            sizes: Sizes { nodes: self.nodes.clone(), ..Sizes::default() },
            database: self.database.plain(),
            system,
            connect: connect.clone(),
            tls: tls.plain(),
            allow_full: allow_full.plain(),
            ..Cluster::default()
        };
        let request = Request {
            is_dry_run: *dry_run,
            ..self.requirements.request(name, cluster, self.nemesis.clone())?
        };
        Ok(Recommend {
            request,
            traffic: traffic.plain(),
            simulation: self.requirements.simulation(self.output),
            time_limit: self.time_limit,
            html: self.html.clone(),
        })
    }
}

pub(super) fn recommend(args: &RecommendArgs) -> Result<Exit> {
    let search = args.plain()?;
    if let Some(comparison) = search.on_real_nodes()? {
        return show(&comparison, &args.ci, args.output);
    }
    let reply = search.run(&provenance(), &|answer, lack| {
        next::add_to(answer, &|line| match lack {
            Lack::Rounds => more_rounds(&line, args.requirements.rounds),
            Lack::Electors => with_electors(&line),
            Lack::Settings(required) => for_requirements(&line, required),
        });
    })?;
    Ok(args.ci.show_reply(args.output, "recommend", reply, &|line| {
        with_a_style(&line).filter(|_| search.has_open_style())
    })?)
}
