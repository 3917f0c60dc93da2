//! `quorate explain`.

use std::mem::take;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, bail};
use clap::{Args, ValueEnum};
use serde_json::Value;

use super::Exit;
use super::connect::TlsArgs;
use super::database::{DatabaseArgs, all_settings};
use super::deployment::{Circumstances, QuestionArgs};
use super::locate::LocationArgs;
use super::output::{OutputArgs, write_file};
use super::workloads::load;
use crate::cluster::{Deployment, Replication};
use crate::compat::release::before_0_2;
use crate::databases::settings::{DatabaseConfig, System};
use crate::explain::{Options, is_deployment};
use crate::model::promise::weaknesses;
use crate::model::protocol::{Configuration, Protocol};
use crate::model::quorum::{
    Explanation, Failures, Goal, Limits, NODES_MAX, Names, NodeProperties, NodeSet, Outcome,
    ReadFraction, ReadWriteSystem, Search, StrategyRequirements, Subject, Weaknesses, Zone,
    quorum_size, search,
};
use crate::output::report::{
    drawing, explained, explained_by_data_centre, explained_json, guarantee_json, guarantee_text,
    quorum_headline, survival,
};
use crate::support::time::{Nanos, parse_duration};
use crate::workloads::{BuiltIn, File, Overrides, Target, Workload};
use crate::worlds::live::{Members, discover};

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
  quorate explain --connect etcd://10.0.0.1 --failures 1
      a cluster that runs, as it is now; exits with 1 if no node may fail
  quorate explain mongodb --rf 3 --node n3:role=arbiter --markdown
      a page for a design review
  quorate explain cassandra --rf 3 --change rf=5
      whether a change is safe, and the steps that make it so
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
    /// Faults to assume, instead of the workload's. Only clock-skew, crash (a power failure) and wipe affect the
    /// guarantee: partitions, and processes that die without losing data, are always assumed.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    nemesis: Option<Vec<String>>,
    #[command(flatten)]
    system: SystemArgs,
    #[command(flatten)]
    figures: FigureArgs,
    #[command(flatten)]
    strategy: StrategyArgs,
    #[command(flatten)]
    search: SearchArgs,

    /// Write a picture of the cluster, or a diagram of the quorum system, to this file.
    #[arg(long, value_name = "FILE")]
    svg: Option<PathBuf>,
    #[command(flatten)]
    output: OutputArgs,
    #[command(flatten)]
    questions: QuestionArgs,
}

/// The quorum system to explain.
#[derive(Debug, Clone, Args)]
struct SystemArgs {
    /// Number of nodes, or of replicas of a database.
    #[arg(long, value_name = "N", conflicts_with = "reads")]
    n: Option<u32>,
    /// Read quorum size: a number, or a formula in N and f such as N/2+1.
    #[arg(long, value_name = "R")]
    r: Option<String>,
    /// Write quorum size, likewise.
    #[arg(long, value_name = "W")]
    w: Option<String>,
    /// A number, such as 1: quorums have N - f nodes, so f of them may fail. Or a fraction, such as 0.5: quorums have
    /// floor(N f) + 1 nodes, which is a majority for 0.5.
    #[arg(long)]
    f: Option<String>,
    /// Read quorums as an expression over nodes.
    #[arg(long, value_name = "EXPRESSION")]
    reads: Option<String>,
    /// Write quorums (default: the smallest that intersect every read quorum).
    #[arg(long, value_name = "EXPRESSION", requires = "reads")]
    writes: Option<String>,
    /// A quorum system from the literature, such as grid:3x4, tree:3x2, wall:1,2,3 or masking:5,1; an unknown name
    /// lists all.
    #[arg(long, value_name = "NAME", conflicts_with_all = ["n", "reads"])]
    quorums: Option<String>,
    /// The same as --quorums. A database is rejected with a hint, since other commands take one here.
    #[arg(long, hide = true, conflicts_with = "quorums")]
    system: Option<String>,
    /// Number of nodes, for a database also per region, such as us=6,eu=6. With --reads, the names of the nodes
    /// (default: those that occur).
    #[arg(long, value_delimiter = ',')]
    nodes: Vec<String>,
}

/// Properties of the nodes.
#[derive(Debug, Clone, Args)]
struct FigureArgs {
    /// Operations that a node serves per unit of time, or reads/writes: 100, or a=100/50,b=80.
    #[arg(long, value_name = "CAPACITIES", value_delimiter = ',')]
    capacity: Vec<String>,
    /// Probability that a node is down: 0.01, or a=0.01,b=0.1.
    #[arg(long, value_name = "PROBABILITIES", value_delimiter = ',')]
    fail: Vec<String>,
    /// Latency of a node: 1ms, or a=1ms,b=40ms.
    #[arg(long, value_name = "TIMES", value_delimiter = ',')]
    latency: Vec<String>,
}

/// The client load, and the goal and limits of the strategy that selects quorums.
#[derive(Debug, Clone, Args)]
struct StrategyArgs {
    /// Fraction of operations that are reads, or fractions with weights: 0.9, or 0.1:1,0.75:2.
    #[arg(long, value_name = "SHARE", value_delimiter = ',', default_value = "0.5")]
    read_fraction: Vec<String>,
    /// What the strategy minimizes.
    #[arg(long, value_enum, default_value_t)]
    optimize: GoalArg,
    /// Maximum load of the busiest node.
    #[arg(long, value_name = "LOAD")]
    load_limit: Option<f64>,
    /// Maximum mean number of nodes contacted per operation.
    #[arg(long, value_name = "NODES")]
    network_limit: Option<f64>,
    /// Maximum mean latency of an operation.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    latency_limit: Option<Nanos>,
    /// Number of contacted nodes that may fail without having to contact others.
    #[arg(long, value_name = "COUNT", value_parser = super::number::number::<u32>, default_value_t = 0)]
    spare: u32,
}

/// The search for a quorum system.
#[derive(Debug, Clone, Args)]
struct SearchArgs {
    /// Find the best quorum system for so many nodes, or for those with these names, instead of explaining a given one.
    #[arg(long, value_name = "NODES", value_delimiter = ',', conflicts_with_all = ["n", "reads", "quorums"])]
    search: Vec<String>,
    /// Number of failures that the quorum system must tolerate.
    #[arg(long, value_name = "COUNT", value_parser = super::number::number::<u32>, default_value_t = 0,
          requires = "search")]
    resilience: u32,
    /// Maximum number of quorum systems to try.
    #[arg(long, value_name = "COUNT", value_parser = super::number::number::<u64>, default_value_t = 20_000,
          requires = "search", alias = crate::compat::names::MAX_TRIED)]
    max_tried: u64,
    /// Time limit of the search, such as 10s; the result then depends on the machine.
    #[arg(long, value_name = "TIME", value_parser = parse_duration, requires = "search")]
    time_limit: Option<Nanos>,
}

#[derive(Debug, Clone, Copy, Default, ValueEnum)]
enum GoalArg {
    /// The load of the busiest node.
    #[default]
    Load,
    /// The number of nodes contacted per operation.
    Network,
    /// The latency of an operation.
    Latency,
}

impl SystemArgs {
    fn failures(&self) -> Result<Option<Failures>> {
        let parse =
            |text: &String| Failures::parse(text).map_err(|problem| anyhow!("--f: {problem}"));
        self.f.as_ref().map(parse).transpose()
    }

    fn resolve(&self) -> Result<ReadWriteSystem> {
        if let Some(name) = self.quorums.as_ref().or(self.system.as_ref()) {
            return Ok(ReadWriteSystem::named(name)?);
        }
        let Some(reads) = &self.reads else {
            if let Some((_, n)) = self.count()? {
                return self.thresholds(n);
            }
            bail!(
                "no quorums given; expected a database as in `quorate explain cassandra --rf 3`, files as in `quorate explain \
                 --from .`, or sizes as in `quorate explain --n 5 --r 3 --w 3`; see --help"
            );
        };
        let system = if self.nodes.is_empty() {
            ReadWriteSystem::of_expressions(reads, self.writes.as_deref())
        } else {
            let names = named(&self.nodes, "--nodes")?;
            ReadWriteSystem::over_nodes(names, reads, self.writes.as_deref())
        };
        system.map_err(|error| anyhow!("--{error}"))
    }

    /// The number of nodes, and the option that specified it.
    fn count(&self) -> Result<Option<(&'static str, u32)>> {
        match (self.n, self.nodes.as_slice()) {
            (Some(n), []) => Ok(Some(("--n", n))),
            (Some(n), _) => bail!("--nodes conflicts with --n {n}; expected one of the two"),
            (None, []) => Ok(None),
            (None, [count]) if count.parse::<u32>().is_ok() => {
                Ok(Some(("--nodes", count.parse()?)))
            }
            (None, names) => {
                bail!("--nodes {}: expected a number, or --reads as well", names.join(","))
            }
        }
    }

    /// Fails if an option defines quorums although the configuration has its own.
    fn refuse_quorums(&self, configuration: &str) -> Result<()> {
        let given = [
            ("r", &self.r, " --read LEVEL"),
            ("w", &self.w, " --write LEVEL"),
            ("reads", &self.reads, " --read LEVEL"),
            ("writes", &self.writes, " --write LEVEL"),
            ("quorums", &self.quorums, ""),
            ("system", &self.system, ""),
        ];
        match given.into_iter().find(|(_, value, _)| value.is_some()) {
            None => Ok(()),
            Some((option, _, instead)) => bail!(
                "--{option} defines quorums, but {configuration} has its own; expected{}",
                if instead.is_empty() { " one of the two" } else { instead }
            ),
        }
    }

    fn thresholds(&self, n: u32) -> Result<ReadWriteSystem> {
        if n == 0 {
            bail!("N = 0; expected 1 or more");
        }
        let failures = self.failures()?;
        let size = |what: &str, given: &Option<String>| match (given, failures) {
            (Some(formula), _) => Ok(quorum_size(what, formula, n, failures)?),
            (None, Some(failures)) => Ok(failures.quorum(n)?),
            (None, None) => {
                bail!("{what} is not given; expected --{}, or --f", what.to_lowercase())
            }
        };
        Ok(ReadWriteSystem::thresholds(n as usize, size("R", &self.r)?, size("W", &self.w)?)?)
    }
}

/// Parses distinct names.
fn named(names: &[String], option: &str) -> Result<Names> {
    if let [count] = names
        && !count.is_empty()
        && !before_0_2()
        && count.bytes().all(|byte| byte.is_ascii_digit())
    {
        let count = count.parse().ok().filter(|count| (1..=NODES_MAX).contains(count));
        let expected = || format!("{option}: expected 1 to {NODES_MAX} nodes, or their names");
        return count.map(Names::numbered).with_context(expected);
    }
    let mut known = Names::default();
    for name in names {
        if known.find(name).is_some() {
            bail!("{option}: duplicate node `{name}`; expected distinct names");
        }
        known.find_or_add(name).with_context(|| format!("{option}: too many nodes"))?;
    }
    Ok(known)
}

/// Parses values for all nodes, or `node=value` for one, and passes them to `set`.
fn for_nodes(
    option: &str,
    given: &[String],
    names: &Names,
    mut set: impl FnMut(usize, &str) -> Result<(), String>,
) -> Result<()> {
    for text in given {
        let (nodes, value) = match text.split_once('=') {
            Some((name, value)) => (NodeSet::only(node(option, name, names)?), value),
            None => (names.nodes(), &text[..]),
        };
        for node in nodes.iter() {
            set(node, value.trim()).map_err(|problem| anyhow!("{option} {text}: {problem}"))?;
        }
    }
    Ok(())
}

fn node(option: &str, name: &str, names: &Names) -> Result<usize> {
    names.find(name.trim()).ok_or_else(|| {
        let known: Vec<&str> = names.iter().collect();
        anyhow!("{option}: no node `{name}`; expected one of {}", known.join(", "))
    })
}

fn number(text: &str, what: &str, right: impl Fn(f64) -> bool) -> Result<f64, String> {
    text.parse()
        .ok()
        .filter(|number| right(*number))
        .ok_or_else(|| format!("`{text}` is not a valid {what}"))
}

impl FigureArgs {
    fn resolve(&self, names: &Names) -> Result<NodeProperties> {
        let mut figures = NodeProperties::alike(names.len());
        let capacity = |text: &str| {
            number(text, "capacity; expected a number above 0", |c| c.is_finite() && c > 0.0)
        };
        for_nodes("--capacity", &self.capacity, names, |node, text| {
            let (read, write) = text.split_once('/').unwrap_or((text, text));
            figures.read_capacity[node] = capacity(read)?;
            figures.write_capacity[node] = capacity(write)?;
            Ok(())
        })?;
        for_nodes("--fail", &self.fail, names, |node, text| {
            let is_right = |p: f64| (0.0..=1.0).contains(&p);
            figures.failure[node] = number(text, "probability; expected 0 to 1", is_right)?;
            Ok(())
        })?;
        for_nodes("--latency", &self.latency, names, |node, text| {
            figures.latency[node] = parse_duration(text)?;
            Ok(())
        })?;
        Ok(figures)
    }
}

impl StrategyArgs {
    fn reads(&self) -> Result<ReadFraction> {
        let share = |text: &String| {
            let (share, weight) = text.split_once(':').unwrap_or((text, "1"));
            let number = |text| number(text, "number", f64::is_finite);
            Ok((number(share)?, number(weight)?))
        };
        let shares: Result<Vec<(f64, f64)>, String> =
            self.read_fraction.iter().map(share).collect();
        let reads = shares.and_then(|shares| ReadFraction::distributed(&shares));
        reads.map_err(|problem| anyhow!("--read-fraction: {problem}"))
    }

    fn wanted<'a>(
        &self,
        figures: &'a NodeProperties,
        reads: &'a ReadFraction,
    ) -> Result<StrategyRequirements<'a>> {
        let limits = [("--load-limit", self.load_limit), ("--network-limit", self.network_limit)];
        for (option, limit) in limits {
            if let Some(limit) = limit.filter(|limit| !limit.is_finite() || *limit <= 0.0) {
                bail!("{option}: found {limit}; expected a number above 0");
            }
        }
        Ok(StrategyRequirements {
            figures,
            reads,
            goal: match self.optimize {
                GoalArg::Load => Goal::Load,
                GoalArg::Network => Goal::Network,
                GoalArg::Latency => Goal::Latency,
            },
            limits: Limits {
                load: self.load_limit,
                network: self.network_limit,
                latency: self.latency_limit,
            },
            failures: self.spare,
        })
    }
}

fn zones(given: &[String], names: &Names) -> Result<Vec<Zone>> {
    let zone = |text: &String| {
        let Some((name, nodes)) = text.split_once('=') else {
            bail!("--zone {text}: expected a name and its nodes, such as east=a,b,c");
        };
        let nodes = nodes.split(',').map(|name| node("--zone", name, names));
        let nodes: NodeSet = nodes.collect::<Result<Vec<usize>>>()?.into_iter().collect();
        Ok(Zone { name: name.to_owned(), nodes })
    };
    let zones: Vec<Zone> = given.iter().map(zone).collect::<Result<_>>()?;
    crate::support::text::warn_of_near_duplicates(zones.iter().map(|zone| zone.name.as_str()));
    Ok(zones)
}

impl SearchArgs {
    /// The best quorum system, and a summary of the search.
    fn search(
        &self,
        names: &Names,
        wanted: StrategyRequirements<'_>,
    ) -> Result<(ReadWriteSystem, String)> {
        let question =
            Search { names, wanted, resilience: self.resilience, tried_max: self.max_tried };
        let begin = Instant::now();
        let limit = self.time_limit.map(Duration::from_nanos);
        let mut goes_on = || limit.is_none_or(|limit| begin.elapsed() < limit);
        let Outcome { best, tried, complete } = search(&question, &mut goes_on);
        let Some(best) = best else {
            bail!("none of the {tried} quorum systems tried is within these limits");
        };
        let all = if complete {
            "all expressions in which each node occurs once"
        } else {
            "not exhaustive; see --max-tried"
        };
        Ok((best.system, format!("the best of {tried} quorum systems ({all})\n")))
    }
}

/// What is explained.
enum Configured {
    Database(Box<Deployment>),
    Workload(Box<Workload>),
    /// A quorum system, or a search for one.
    Quorums,
}

impl ExplainArgs {
    /// Whether all clusters after `--from` are to be judged. Any option about one cluster says no.
    fn is_about_all_clusters(&self) -> Result<bool> {
        let SystemArgs { n, r, w, f, reads, quorums, system, nodes, .. } = &self.system;
        let has_quorums = n.is_some()
            || !nodes.is_empty()
            || [r, w, f, reads, quorums, system].iter().any(|it| it.is_some());
        let is_named = self.configuration.is_some()
            || self.location.option().is_some()
            || !self.search.search.is_empty();
        let about_one =
            (self.database.about_one().or(self.questions.about_one()).or(self.about_quorums()))
                .or((has_quorums || is_named).then_some("a database or its size"));
        match (self.questions.repository.given(), about_one) {
            (Some(all), Some(one)) => bail!(
                "{all} is about all clusters in the files, and {one} about one; expected one of the two"
            ),
            (None, Some(_)) => Ok(false),
            (all, None) => {
                let is_about_all = all.is_some() || self.database.may_have_several()?;
                is_about_all.then(|| self.tls.refuse()).transpose()?;
                Ok(is_about_all)
            }
        }
    }

    fn configured(&self) -> Result<Configured> {
        if let Some(system) = &self.system.system
            && (ReadWriteSystem::named(system).is_err()
                || self.system.n.is_some()
                || self.system.reads.is_some()
                || !self.search.search.is_empty())
        {
            bail!(
                "--system {system}: expected `quorate explain {system}` for a database, or --quorums {system} for a \
                 quorum system"
            );
        }
        if let Some(option) = self.location.option()
            && (self.configuration.is_some()
                || self.database.is_named(None)
                || self.system.n.is_some()
                || !self.search.search.is_empty())
        {
            bail!(
                "{option} names the cluster; expected no other database, file or number of nodes"
            );
        }
        if self.connect.is_some() || self.location.option().is_some() {
            self.system.refuse_quorums("the cluster")?;
        }
        let listed = self.connect.as_ref().map(|url| self.tls.cluster(url)).transpose()?;
        let in_containers =
            self.location.cluster(listed.as_ref())?.map(|found| self.tls.secure(found));
        if let Some(listed) = in_containers.transpose()?.or(listed) {
            let existing = discover(&listed, Members::Answering)?;
            return Ok(Configured::Database(self.database.discovered(&existing)?.into()));
        }
        self.tls.refuse()?;
        let Some(name) = self.configuration.as_deref() else {
            if self.database.is_named(None) {
                return self.deployment(None, &self.database);
            }
            if self.database.is_any() {
                bail!(
                    "--read, --write and similar options are settings of a database; expected its name, as in `quorate explain cassandra`"
                );
            }
            if self.nemesis.is_some() {
                bail!("--nemesis is about a database or a workload; expected its name");
            }
            return Ok(Configured::Quorums);
        };
        let path = Path::new(name);
        let is_file =
            path.exists() || name.contains(['/', '.']) || !BuiltIn::named(name).is_empty();
        if System::named(name).is_some() || !is_file {
            return self.deployment(Some(name), &self.database);
        }
        if let Some(config) = Self::simulated_database(path) {
            return self.deployment(Some(&config.system), &self.database.after(&config));
        }
        if path.is_file() && crate::support::text::read(path).is_ok_and(|text| is_deployment(&text))
        {
            let mut database = self.database.clone();
            database.from.push(path.to_owned());
            return self.deployment(None, &database);
        }
        self.system.refuse_quorums(name)?;
        if let Some(option) = self.database.given().filter(|_| self.database.is_any()) {
            bail!(
                "{option} is a setting of a database, but {name} is a workload; expected one of the two"
            );
        }
        let n = self.system.count()?.map(|(_, n)| n.into());
        let mut file = load(path)?;
        if !file.has_system() {
            return Ok(Configured::Workload(Box::new(self.workload(file, n)?)));
        }
        file.apply_overrides(Overrides { n, ..Overrides::default() });
        Ok(Configured::Database(self.started(name, &file.resolve_to_run()?)?.into()))
    }

    /// The database in the table `[like]` of a workload file.
    fn simulated_database(path: &Path) -> Option<DatabaseConfig> {
        // A pipe can only be read once, and other files are parsed later, with their warnings.
        let text = path.is_file().then(|| crate::support::text::read(path).ok())??;
        text.parse::<toml::Table>().ok()?.get("like")?;
        File::parse(path, &text).ok()?.database().cloned()
    }

    /// The cluster that Quorate starts for a workload with the table `system`.
    fn started(&self, name: &str, workload: &Workload) -> Result<Deployment> {
        let Target::Installed(real) = workload.target() else {
            bail!("{name} is about a cluster that already runs; expected --connect with its URL");
        };
        if workload.own_server().is_some() {
            bail!(
                "{name}: Quorate does not know how your server works, so only `quorate run` can test its guarantee"
            );
        }
        // The rules of a database are about its plain reads and writes, not about transactions or locks.
        let object = workload.clients.registers.object;
        if Some(&object) != real.system.facts().objects.first() {
            let (object, system) = (object.name(), real.system.facts().name);
            bail!(
                "{name}: there is no rule for the object {object}; `quorate explain {system}` answers for plain reads and writes"
            );
        }
        let Some(mut deployment) = real.deployment(&workload.node_names) else {
            let system = real.system.facts().name;
            bail!(
                "{name}: there is no rule for {real}; `quorate systems {system}` says what it guarantees"
            );
        };
        if self.nemesis.is_none() && !workload.nemesis.is_empty() {
            let note =
                "The faults of the workload are left out; --nemesis names the faults to assume.";
            deployment.notes.push(note.to_owned());
        }
        let options = Options { discovered: Some(deployment), ..Options::default() };
        options.deployment().map_err(|problem| anyhow!(problem))
    }

    fn deployment(&self, system: Option<&str>, database: &DatabaseArgs) -> Result<Configured> {
        self.system.refuse_quorums(system.unwrap_or("the database"))?;
        if !self.search.search.is_empty() {
            bail!("--search finds quorums, but the database has its own; expected one of the two");
        }
        let replicas = self.system.n.map(|n| Replication::new(n as usize)).transpose()?;
        let replicas = replicas.map(|replicas| ("--n", replicas));
        Ok(Configured::Database(
            database.with_replicas(replicas)?.deployment(system, self.system.nodes.clone())?.into(),
        ))
    }

    fn workload(&self, mut file: File, n: Option<i64>) -> Result<Workload> {
        file.apply_overrides(Overrides {
            n,
            nemesis: self.nemesis.clone(),
            ..Overrides::default()
        });
        Ok(file.resolve()?)
    }

    /// The first given option that requires quorums.
    fn about_quorums(&self) -> Option<&'static str> {
        let (figures, strategy) = (&self.figures, &self.strategy);
        let given = [
            ("--svg", self.svg.is_some()),
            ("--zone", !self.database.zone.is_empty()),
            ("--capacity", !figures.capacity.is_empty()),
            ("--fail", !figures.fail.is_empty()),
            ("--latency", !figures.latency.is_empty()),
            ("--load-limit", strategy.load_limit.is_some()),
            ("--network-limit", strategy.network_limit.is_some()),
            ("--latency-limit", strategy.latency_limit.is_some()),
        ];
        given.into_iter().find(|(_, is_given)| *is_given).map(|(option, _)| option)
    }
}

/// The quorums that operations wait for; `None` if a leader orders all writes, or any node can stand in for a replica.
fn quorums_of(config: &Configuration) -> Result<Option<ReadWriteSystem>> {
    match (&config.system, config.quorum_sizes()) {
        (Some(system), _) => Ok(Some(ReadWriteSystem::clone(system))),
        (None, Some([n, r, w])) => {
            Ok(Some(ReadWriteSystem::thresholds(n.into(), r.into(), w.into())?))
        }
        (None, None) => Ok(None),
    }
}

/// Explains a database, a workload, a quorum system, or the best quorum system found.
pub(super) fn explain(args: &ExplainArgs) -> Result<Exit> {
    if args.is_about_all_clusters()? {
        return args.questions.lint(
            &args.database,
            args.nemesis.as_deref().unwrap_or_default(),
            args.output,
        );
    }
    let (text, json) = match args.configured()? {
        Configured::Database(deployment) => {
            let circumstances = Circumstances {
                nemesis: args.nemesis.as_deref().unwrap_or_default(),
                fail: &args.figures.fail,
                reads: args.strategy.reads()?.mean(),
                svg: args.svg.as_deref().filter(|_| !before_0_2()),
                output: args.output,
                model: &|config| of_model(args, &deployment, config),
            };
            if args.database.folder()?.is_some() {
                return args.questions.as_gate().answer(&deployment, &circumstances);
            }
            return args.questions.answer(&deployment, &circumstances);
        }
        Configured::Workload(workload) => {
            args.questions.refuse()?;
            let promise = workload.promise();
            let (figures, json) = of_workload(args, &workload)?;
            (
                guarantee_text(&workload, &promise, &[])
                    + "\n"
                    + &figures.unwrap_or_else(|| survival(&workload)),
                json,
            )
        }
        Configured::Quorums => {
            args.questions.refuse()?;
            let given = args.search.search.is_empty().then(|| args.system.resolve()).transpose()?;
            analyse(args, given, None, |explanation| {
                (
                    quorum_headline(explanation) + &explained(explanation),
                    explained_json(explanation),
                )
            })?
        }
    };
    args.output.print(|| json, || text)?;
    Ok(Exit::AsExpected)
}

/// The figures of the quorums that model a database: as text if they were asked for, and as JSON.
fn of_model(
    args: &ExplainArgs,
    deployment: &Deployment,
    config: &DatabaseConfig,
) -> Result<(String, Value)> {
    let mut file = File::default();
    file.like(config)?;
    let workload = args.workload(file, None)?;
    // The database's own rule answers for zones and failures; the model has them, too, if it has the same nodes.
    let mut plain = args.clone();
    let (zones, fail) = (take(&mut plain.database.zone), take(&mut plain.figures.fail));
    plain.svg.take_if(|_| !before_0_2());
    let has_details = args.questions.details || before_0_2();
    let is_asked = plain.about_quorums().is_some() || has_details || args.system.f.is_some();
    let is_alike = deployment.topology.nodes.iter().map(|node| &node.name).eq(&workload.node_names);
    let names_nodes = |text: &String| {
        let names = text.split_once('=').map_or("", |(_, names)| names);
        names.split(',').all(|name| workload.node_names.iter().any(|node| node == name.trim()))
    };
    if is_alike && quorums_of(&workload.config)?.is_some() {
        plain.database.zone = zones.into_iter().filter(names_nodes).collect();
        let is_known = |text: &String| {
            text.parse::<f64>().is_ok()
                || workload.node_names.iter().any(|node| text.starts_with(&format!("{node}=")))
        };
        plain.figures.fail = fail.into_iter().filter(is_known).collect();
    }
    let (figures, mut json) = of_workload(&plain, &workload)?;
    let choice = config.choice().map_err(|problem| anyhow!(problem))?;
    if let Some((r, w)) = choice.smallest_quorums() {
        (json["r"], json["w"]) = (r.into(), w.into());
    }
    let figures = figures
        .filter(|_| is_asked)
        .map(|figures| format!("\nThe quorums that simulate one key:\n\n{figures}"));
    Ok((figures.unwrap_or_default(), json))
}

/// The figures of a workload's quorums as text, if it has any, and its guarantee with them as JSON.
fn of_workload(args: &ExplainArgs, workload: &Workload) -> Result<(Option<String>, Value)> {
    let (config, promise) = (&workload.config, workload.promise());
    let Some(system) = quorums_of(config)? else {
        if let Some(option) = args.about_quorums() {
            bail!(
                "{option} requires read and write quorums, but {} has none; expected --quorums, such as majority:{}",
                workload.name,
                config.n
            );
        }
        return Ok((None, guarantee_json(workload, &promise, &[], None)));
    };
    let (text, json) = analyse(args, Some(system), Some(config), |explanation| {
        let text =
            explained_by_data_centre(config, explanation).unwrap_or_else(|| explained(explanation));
        (text, guarantee_json(workload, &promise, &[], Some(explanation)))
    })?;
    Ok((Some(text), json))
}

/// Analyses the given quorum system, or else the best one found, and shows it as text and JSON.
fn analyse(
    args: &ExplainArgs,
    given: Option<ReadWriteSystem>,
    config: Option<&Configuration>,
    show: impl FnOnce(&Explanation<'_>) -> (String, Value),
) -> Result<(String, Value)> {
    let names = match &given {
        Some(system) => system.names.clone(),
        None => named(&args.search.search, "--search")?,
    };
    let figures = args.figures.resolve(&names)?;
    let reads = args.strategy.reads()?;
    let wanted = args.strategy.wanted(&figures, &reads)?;
    let zones = zones(&args.database.zone, &names)?;
    let (system, found) = match given {
        Some(system) => (system, String::new()),
        None => args.search.search(&names, wanted)?,
    };
    let failures = args.system.failures()?;
    let weaknesses = config.map_or(Weaknesses::ALL, weaknesses);
    let mut explanation = Explanation::of(Subject { system, wanted, failures, zones, weaknesses });
    if config.is_some_and(|config| config.write_back && config.protocol != Protocol::Lww) {
        explanation.write_back();
    }
    if let Some(path) = &args.svg {
        write_file(path, &drawing(&explanation))?;
    }
    let (text, json) = show(&explanation);
    Ok((found + &text, json))
}
