//! `quorate explain`.

use std::path::{Path, PathBuf};

use anyhow::{Result, bail};
use clap::Args;
use quorate_commands::Reply;
use quorate_commands::explain::repository::RepositoryOptions;
use quorate_commands::explain::{Explain, Replied};
use quorate_commands::files::{Kind, OutputFile};
use quorate_commands::request::Cluster;
use quorate_commands::request::containers::ContainerOptions;
use quorate_commands::request::sizes::Sizes;
use quorate_output::view::{self, Extent};

use crate::cli::comparison::command_line;
use crate::cli::next::{self, after_explain};
use crate::cli::options::connection::{LocationArgs, TlsArgs};
use crate::cli::options::database::{DatabaseArgs, all_settings, assignment};
use crate::cli::options::files::output_file;
use crate::cli::options::load::SimulatedTrafficArgs;
use crate::cli::options::quorums::{FigureArgs, SearchArgs, StrategyArgs, SystemArgs};
use crate::cli::options::requirements::RequirementArgs;
use crate::cli::output::OutputArgs;
use crate::cli::{Exit, print, terminal};

const EXAMPLES: &str = "Examples:
  quorate explain cassandra --nodes 12 --racks 3 --rf 3 --read ONE
      what these settings guarantee, and which failures stop the cluster
  quorate explain kafka --acks all --min-insync-replicas 2 --failures 1
      a gate: exits with 1 if one failed node stops Kafka or loses data
  quorate explain --from .
      the same for the Compose, Kubernetes and Terraform files of a repository
  quorate explain cassandra --nodes 12 --racks 3 --rf 3 --html cluster.html
      a picture of the cluster, on which a click takes nodes down
  quorate explain cassandra --rf 3 --read ONE --write QUORUM \\
    --nemesis clock-skew
      what a database guarantees with these settings, and what stops it
  quorate explain cassandra --nodes us=6,eu=6 --racks 3 --rf us=3,eu=3 \\
    --read LOCAL_QUORUM --write LOCAL_QUORUM --down n2 --restart
      with a node down, and whether a rolling restart is possible
  quorate explain kafka --nodes 6 --racks 3 --rf 3 --min-insync 2 \\
    --controllers 3 --failures 1 --lose-rack
      a gate: exits with 1 if a requirement is missed, or 2 if that is unknown
  quorate explain etcd --rf us=1,eu=1,ap=1 --latencies 70ms --clients-in us \\
    --leader-in us --lose-data-centre --max-latency write=250ms
      how slow each outage makes it; the limit must hold in each
  quorate explain --connect etcd://10.0.0.1 --failures 1
      a cluster that runs, as it is now; exits with 1 if no node may fail
  quorate explain mongodb --rf 3 --node n3:role=arbiter --markdown
      a page for a design review
  quorate explain cassandra --rf 3 --change rf=5
      whether a change is safe, and the steps that make it so
  quorate explain -n 5 -r 3 -w 3 --style atomic --consistency linearizable
      a gate for plain quorums; without --style, both usual stores must pass
  quorate explain new-old-inversion
      what the cluster of a workload guarantees, and figures of its quorums
  quorate explain --n 5 --r 2 --w 4
      any two of five nodes are a read quorum, any four a write quorum
  quorate explain --n 5 --f 2
      intersecting quorums that tolerate two failures
  quorate explain --reads 'a*b*c + d*e*f' --read-fraction 0.9 --svg grid.svg
      the rows of a grid; write quorums are the smallest that intersect all rows
  quorate explain --reads 'majority(a, b, c)' \\
    --writes 'weighted 3 of (a: 2, b: 1, c: 1)' \\
    --capacity a=100/50,b=80,c=80 --fail 0.01 --latency a=1ms,b=2ms,c=40ms
      different read and write quorums over heterogeneous nodes
  quorate explain --n 6 --r 3 --w 4 --zone east=n1,n2,n3 --zone west=n4,n5,n6
      the effect of losing a zone
  quorate explain --quorums tree:3x2
      a tree of three levels, each node with two children
  quorate explain --search a,b,c,d,e --resilience 1 --capacity a=100,b=50 \\
    --read-fraction 0.8
      the best quorum system for these nodes that tolerates any one failure

In expressions, `*` means and, `+` means or; majority(…), choose K of (…) and
weighted K of (…) can be nested.";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES, after_long_help = format!("{EXAMPLES}\n\n{}", all_settings()))]
pub(super) struct ExplainArgs {
    /// A database such as cassandra, mongodb, postgres, etcd, redis or kafka; or a directory, a deployment or a workload.
    #[arg(value_name = "DATABASE|FILE", conflicts_with = "search")]
    configuration: Option<String>,
    /// Ask a cluster that runs for its members, their state and its settings, such as etcd://HOST. Changes nothing there.
    #[arg(long, value_name = "URL", conflicts_with_all = ["configuration", "deployment", "search", "n", "nodes"])]
    connect: Option<String>,
    #[command(flatten)]
    location: LocationArgs,
    #[command(flatten)]
    tls: TlsArgs,
    #[command(flatten)]
    database: DatabaseArgs,
    /// Faults to assume, instead of the workload's. Clock-skew, power-failure, wipe and events such as replace affect the
    /// guarantee: partitions, and processes that die without losing data, are always assumed. So are delayed and lost
    /// messages.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    nemesis: Option<Vec<String>>,
    /// Replication protocol: abd, lww, caspaxos, raft, … (all are listed in workloads/README.md).
    #[arg(long)]
    protocol: Option<String>,
    #[command(flatten)]
    system: SystemArgs,
    #[command(flatten)]
    figures: FigureArgs,
    #[command(flatten)]
    strategy: StrategyArgs,
    #[command(flatten)]
    search: SearchArgs,
    #[command(flatten)]
    traffic: SimulatedTrafficArgs,

    /// Write a picture of the cluster, or a diagram of the quorum system, to this file.
    #[arg(long, value_name = "FILE", value_parser = output_file(Kind::Picture))]
    svg: Option<OutputFile>,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    questions: QuestionArgs,
}

/// The questions about a database beyond what holds.
#[derive(Debug, Clone, Args)]
pub(super) struct QuestionArgs {
    /// Find the steps of a rolling restart; exits with 1 if there are none, and with 2 if an unknown fact decides.
    #[arg(long)]
    restart: bool,
    /// Whether it is safe to change `rf` or a setting to this, such as rf=5 or write=QUORUM; may be repeated. Exits with
    /// 1 if it takes several steps, guarantees less, or adds a weakness.
    #[arg(long, value_name = "NAME=VALUE", value_parser = assignment, conflicts_with = "restart")]
    change: Vec<(String, String)>,
    /// Save the plan of `--change` for Cassandra or Scylla as a workload with a runbook.
    #[arg(long, value_name = "FILE", requires = "change", value_parser = output_file(Kind::Workload))]
    save: Option<OutputFile>,
    /// Also show the sources, all datasets, names and zones, where each fact comes from, and the load and strategy of quorums.
    #[arg(long)]
    pub(super) details: bool,
    /// Append a page for a design review to this file; without one, print it instead of the text.
    #[arg(long, value_name = "FILE", num_args = 0..=1, default_missing_value = "-", value_parser = output_file(Kind::Markdown))]
    markdown: Option<OutputFile>,
    /// Also write the result as JUnit XML.
    #[arg(long, value_name = "FILE", value_parser = output_file(Kind::Junit))]
    junit: Option<OutputFile>,
    /// Write a page with a picture of the cluster, on which a click takes nodes down.
    #[arg(long, value_name = "FILE", value_parser = output_file(Kind::Page))]
    html: Option<OutputFile>,
    #[command(flatten)]
    pub(super) requirements: RequirementArgs,
    #[command(flatten)]
    pub(super) repository: RepositoryArgs,
}

#[derive(Debug, Clone, Args)]
pub(super) struct RepositoryArgs {
    /// Only report what is worse than in this checkout of the base branch, and check the change from there.
    #[arg(long, value_name = "DIRECTORY", requires = "deployment")]
    against: Option<PathBuf>,
    /// Findings that are accepted, each with a reason (default: .quorate-accepted.toml in the directory of --from).
    #[arg(long, value_name = "FILE", requires = "deployment")]
    accepted: Option<PathBuf>,
    /// Add all of today's errors and unknowns to the file of accepted findings, so that only new ones fail.
    #[arg(long, value_name = "REASON", requires = "deployment", num_args = 0..=1, default_missing_value = "Not reviewed yet.")]
    accept_all: Option<String>,
    /// Also print each finding as an annotation for a workflow of GitHub.
    #[arg(long, requires = "deployment", conflicts_with = "json")]
    annotations: bool,
    /// Also write the findings as SARIF.
    #[arg(long, value_name = "FILE", requires = "deployment", value_parser = output_file(Kind::Sarif))]
    sarif: Option<OutputFile>,
}

impl RepositoryArgs {
    pub(in crate::cli) fn plain(&self) -> RepositoryOptions {
        RepositoryOptions {
            against: self.against.clone(),
            accepted: self.accepted.clone(),
            accept_all: self.accept_all.clone(),
            annotations: self.annotations,
            sarif: self.sarif.clone(),
        }
    }
}

impl ExplainArgs {
    pub(super) fn plain(&self) -> Result<Explain> {
        let QuestionArgs {
            restart,
            change,
            save,
            details,
            markdown,
            junit,
            html,
            requirements,
            repository,
        } = self.questions.clone();
        let cluster = Cluster {
            sizes: Sizes { protocol: self.protocol.clone(), ..Sizes::default() },
            database: self.database.plain(),
            connect: self.connect.clone(),
            containers: ContainerOptions { location: self.location.plain(), helper_image: None },
            tls: self.tls.plain(),
            ..Cluster::default()
        };
        Ok(Explain {
            request: requirements.request(
                self.configuration.as_deref(),
                cluster,
                self.nemesis.clone(),
            )?,
            system: self.system.plain(),
            figures: self.figures.plain(),
            strategy: self.strategy.plain(),
            search: self.search.plain(),
            repository: repository.plain(),
            simulation: requirements.simulation(self.output),
            traffic: self.traffic.plain(),
            command: command_line(),
            restart,
            change,
            save,
            svg: self.svg.clone(),
            html,
            details,
            is_detailed: terminal::extent(details) == Extent::All,
            has_page: markdown.is_some(),
            has_junit: junit.is_some(),
        })
    }
}

pub(super) fn explain(args: &ExplainArgs) -> Result<Exit> {
    let QuestionArgs { markdown, junit, details, .. } = &args.questions;
    let is_page = markdown.as_deref() == Some(Path::new("-"));
    if is_page && args.output.json {
        bail!("--markdown without a file conflicts with --json; expected one of the two");
    }
    let Replied { reply: Reply { name, answer, json }, in_full, annotations } = args
        .plain()?
        .run(&|answer, lack| next::add_to(answer, &|line| after_explain(lack, &line)))?;
    let page = || view::markdown_page(in_full.as_ref().unwrap_or(&answer));
    if let Some(path) = junit {
        path.write_view(|| view::junit(&answer, ("explain", &name)));
    }
    if is_page {
        args.output.print(|| &json, page)?;
    } else {
        if let Some(path) = markdown {
            path.write_view(page);
        }
        args.output.print_answer(&answer, *details, &|| json.clone())?;
    }
    annotations.as_deref().map(print).transpose()?;
    Ok(Exit::of_answer(&answer))
}
