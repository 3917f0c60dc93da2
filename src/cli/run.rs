//! `quorate run`.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::Args;
use quorate_checker::{Budget, Cancel, Event, Gap, Verdict};
use rand::TryRng as _;

use super::budget::BudgetArgs;
use super::connect::{TlsArgs, discover_for_test};
use super::database::{DatabaseArgs, Modelled};
use super::interrupt::Interrupt;
use super::latencies::{apply, measured};
use super::number::{number, rate};
use super::output::OutputArgs;
use super::progress::Progress;
use super::workloads::load;
use super::worlds::{check_hosts, reject_unsupported, world_of};
use super::{Exit, print};
use crate::generator::Pace;
use crate::judge::{checked_as, gaps_of_streamed, judge_with_grounds, streamed};
use crate::nemesis::FaultKind;
use crate::protocol::Object;
use crate::record::Recorder;
use crate::report::{
    TraceBuilder, VerdictFile, counted, entry, judged_with_timing, save_gaps, wrap,
};
use crate::rng::Seed;
use crate::run::{self, Run, RunError, Stage, run_live, simulate_with};
use crate::store::{HistoryFile, RunDir, RunInfo, Status};
use crate::systems::{COMMANDS, Modes};
use crate::time::{Nanos, SECOND, parse_duration, show_duration};
use crate::workload::{File, Overrides, Workload};
use crate::world::WorldKind;
use crate::world::live::{RemoteSettings, RunPaths, enter_own_mounts};
use crate::world::sim::Detail;

const EXAMPLES: &str = "Examples:
  quorate run
      the default: majority quorums under partitions and crashes
  quorate run stale-read
      a built-in workload; `quorate workloads` lists them
  quorate run workloads/first-steps/stale-read.toml --seed 7
      a workload file, with a fixed seed
  quorate run --protocol lww --n 3 --r 2 --w 2 --nemesis clock-skew \\
    --expect lost-write
      last write wins, as in most Dynamo-style stores, with skewed clocks
  quorate run --protocol raft --n 5
      Raft; R and W are derived from the protocol and N
  quorate run --n 5 --r 2 --w 3 --ops 100k --json
      R + W = N; one JSON document on standard output
  quorate run --n 3 --r 1 --w 1 --ops 1M --until-violation
      check during the run, and stop at the first violation
  quorate run workloads/first-steps/majority-abd.toml --world processes
      the same with real processes, which are killed and partitioned
  quorate run --world remote --hosts root@db1,root@db2,root@db3
      nodes on three hosts that are accessed by ssh and partitioned by nftables
  quorate run --connect etcd://10.0.0.1 --dry-run
      a cluster that already runs; without --dry-run, it is tested
  quorate run --maelstrom 'python3 raft.py' --nodes 5 --nemesis partition,pause
      a program in any language that speaks Maelstrom's protocol
  quorate run --world processes --ops 10M --time-limit 1h --nemesis none \\
    --record-only
      record a history that does not fit into memory
  quorate run --ops 100M --time-limit 1d --record-only --until-violation
      check such a long run while it is recorded";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct RunArgs {
    /// Workload file, or the name of a built-in workload (default: majority quorums under partitions and crashes).
    workload: Option<PathBuf>,

    #[command(flatten)]
    cluster: ClusterArgs,
    /// Test an installed database instead of Quorate's own nodes: etcd, etcd@3.7, …; `quorate systems` lists all.
    #[arg(long, value_name = "SYSTEM", conflicts_with_all = ["like", "protocol", "r", "w"])]
    system: Option<String>,
    /// With --system: the program of the server, or a folder with the programs, instead of the installed ones.
    #[arg(long, value_name = "PATH")]
    program: Option<PathBuf>,
    /// Test a cluster that already runs: etcd://HOST, or cassandra, consul, kafka, mongodb, mysql, nats, postgres, redis,
    /// valkey or zookeeper. The other members are discovered. Quorate only touches data of its own, which it removes, and injects no faults unless asked.
    #[arg(long, value_name = "URL", conflicts_with_all = ["like", "protocol", "r", "w", "system"])]
    connect: Option<String>,
    /// With --connect: print what would be done, and do nothing.
    #[arg(long)]
    dry_run: bool,
    /// How to inject faults into a cluster that already runs: docker, podman, systemd or chaos-mesh. A workload file can
    /// have other commands.
    #[arg(long, value_name = "PLATFORM")]
    commands: Option<String>,
    #[command(flatten)]
    tls: TlsArgs,
    /// Test a program that speaks Maelstrom's protocol over standard input and output. The command starts one node.
    #[arg(long, value_name = "COMMAND", conflicts_with_all = ["like", "protocol", "r", "w", "system", "connect"])]
    maelstrom: Option<String>,
    /// The workload of Maelstrom that the program implements: lin-kv, broadcast, g-set, kafka, g-counter, pn-counter,
    /// unique-ids, txn-list-append, txn-rw-register, lin-mutex or echo (default: lin-kv).
    #[arg(long, value_name = "NAME", requires = "maelstrom")]
    maelstrom_workload: Option<String>,
    /// Consistency model or isolation level that the Maelstrom program must satisfy, such as serializable (default: the
    /// one that Maelstrom checks).
    #[arg(long)]
    condition: Option<String>,
    /// Model a cluster of a database: cassandra, riak, etcd, redis, kafka, …; an unknown name lists all.
    #[arg(long, value_name = "SYSTEM", conflicts_with_all = ["protocol", "r", "w"])]
    like: Option<String>,
    #[command(flatten)]
    database: DatabaseArgs,
    /// Number of clients, each with one operation at a time.
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>, allow_negative_numbers = true)]
    clients: Option<i64>,
    /// Number of registers.
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>, allow_negative_numbers = true)]
    keys: Option<i64>,
    /// Number of operations, such as 500 or 10k.
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>, allow_negative_numbers = true)]
    ops: Option<i64>,
    /// Number of operations started per second (default: each client starts one as soon as its last one completes).
    #[arg(long, value_name = "PER_SECOND", value_parser = rate, allow_negative_numbers = true)]
    rate: Option<f64>,
    /// Time limit, such as 30s; in virtual time if simulated.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    time_limit: Option<Nanos>,
    /// Faults to inject, instead of the workload's: partition, crash, wipe, pause, slow-links,
    /// clock-skew, slow-disks, full-disks, or none. Without a workload file, the default is partition,crash for
    /// --system and partition for --maelstrom.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    nemesis: Option<Vec<String>>,
    /// Seed of all random choices: a number, 0x… or a git commit (default: random).
    #[arg(long)]
    seed: Option<Seed>,
    /// Where the cluster runs (default: sim; netns for an installed database, processes for an external program).
    #[arg(long, value_enum)]
    world: Option<WorldKind>,
    /// CSV file of round-trip times between nodes or zones, as for `quorate compare`. With --system, the real links are
    /// delayed.
    #[arg(long, value_name = "FILE")]
    latencies: Option<PathBuf>,
    /// For --world remote: the ssh destination of each node, in order.
    #[arg(long, value_name = "[USER@]HOST", value_delimiter = ',')]
    hosts: Vec<String>,
    /// Configuration file for ssh, instead of the user's.
    #[arg(long, value_name = "FILE", requires = "hosts")]
    ssh_config: Option<PathBuf>,
    /// Time that a node process may take to become ready (default: 60s).
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    start_timeout: Option<Nanos>,
    /// The expected outcome: linearizable, promise (whatever theory guarantees), violation, or an anomaly such as
    /// stale-read.
    #[arg(long, value_name = "OUTCOME")]
    expect: Option<String>,
    /// Directory in which the run directory is created.
    #[arg(long, value_name = "DIR", default_value = "store")]
    store: PathBuf,
    #[command(flatten)]
    keep: Keep,
    #[command(flatten)]
    budget: BudgetArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// The replicas of a cluster.
#[derive(Debug, Clone, Args)]
pub(super) struct ClusterArgs {
    /// Number of nodes; for a database also per region, such as us=6,eu=6.
    #[arg(long, visible_alias = "nodes", value_name = "N", value_parser = nodes, allow_negative_numbers = true)]
    n: Option<Nodes>,
    /// Read quorum size (default: a majority).
    #[arg(long, value_name = "R", value_parser = number::<i64>, allow_negative_numbers = true)]
    r: Option<i64>,
    /// Write quorum size (default: a majority).
    #[arg(long, value_name = "W", value_parser = number::<i64>, allow_negative_numbers = true)]
    w: Option<i64>,
    /// Replication protocol: abd, lww, caspaxos, raft, … (all are listed in workloads/README.md).
    #[arg(long)]
    protocol: Option<String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
enum Nodes {
    Count(i64),
    ByRegion(String),
}

fn nodes(text: &str) -> Result<Nodes, String> {
    if text.contains('=') {
        Ok(Nodes::ByRegion(text.to_owned()))
    } else {
        number(text).map(Nodes::Count)
    }
}

impl ClusterArgs {
    /// The given options, to replace those of a workload. For a database, they describe its nodes instead.
    pub(super) fn overrides(&self, is_database: bool) -> Result<Overrides> {
        let (r, w, protocol) = (self.r, self.w, self.protocol.clone());
        if is_database && (r.is_some() || w.is_some() || protocol.is_some()) {
            bail!(
                "--protocol, --r and --w do not apply to a database; expected --read and --write"
            );
        }
        let n = match &self.n {
            Some(Nodes::Count(count)) if !is_database => Some(*count),
            Some(Nodes::ByRegion(text)) if !is_database => {
                bail!("--nodes {text}: expected a number, or --like SYSTEM as well")
            }
            _ => None,
        };
        Ok(Overrides { n, r, w, protocol, ..Overrides::default() })
    }

    /// The nodes of a database.
    pub(super) fn counts(&self) -> Vec<String> {
        match &self.n {
            Some(Nodes::Count(count)) => vec![count.to_string()],
            Some(Nodes::ByRegion(text)) => text.split(',').map(str::to_owned).collect(),
            None => Vec::new(),
        }
    }
}

/// How operations are recorded. By default they are kept in memory and checked at the end.
#[derive(Debug, Clone, Copy, Args)]
struct Keep {
    /// Check while running, and stop at the first violation.
    #[arg(long)]
    until_violation: bool,
    /// Write the history to its file without keeping it in memory. It is checked only by --until-violation, or
    /// later by `quorate check --stream`.
    #[arg(long, conflicts_with = "json")]
    record_only: bool,
}

impl Keep {
    /// `observer` gets the events that are kept.
    fn recorder<'f>(
        self,
        file: &'f mut HistoryFile,
        observer: &'f mut dyn FnMut(&Event),
    ) -> Recorder<'f> {
        let mut recorder = Recorder::new(Some(file));
        if self.until_violation {
            recorder = recorder.checking();
        }
        if self.record_only { recorder.only_to_file() } else { recorder.observed_by(observer) }
    }
}

impl RunArgs {
    /// The faults for an external program without a workload file. `None` leaves the workload as it is.
    fn usual_faults(&self) -> Option<Vec<String>> {
        let faults: &[&str] = match (&self.system, &self.maelstrom) {
            _ if self.workload.is_some() => return None,
            (Some(_), _) => &["partition", "crash"],
            // Nodes written for Maelstrom keep their state in memory.
            (_, Some(_)) if self.cluster.n != Some(Nodes::Count(1)) => &["partition"],
            _ => return None,
        };
        Some(faults.iter().map(ToString::to_string).collect())
    }

    /// The hosts of remote nodes, if any.
    fn remote(&self) -> Option<RemoteSettings> {
        let (hosts, config) = (self.hosts.clone(), self.ssh_config.clone());
        (!hosts.is_empty()).then_some(RemoteSettings { hosts, config })
    }

    fn resolve(&self) -> Result<(Workload, Option<Modelled>)> {
        let mut file = match &self.workload {
            None if [&self.system, &self.maelstrom, &self.connect]
                .iter()
                .any(|one| one.is_some()) =>
            {
                File::default()
            }
            None => File::standard(),
            Some(path) => load(path)?,
        };
        let has_system = self.system.is_some() || self.connect.is_some() || file.has_system();
        let modelled = match self.like.as_deref() {
            None if has_system => self.database.set_up(&mut file).map(|()| None)?,
            None if self.maelstrom.is_some() => self.database.refuse().map(|()| None)?,
            like => self.database.simulate(like, self.cluster.counts(), &mut file)?,
        };
        if self.keep.record_only && !self.keep.until_violation && self.expect.is_some() {
            tracing::warn!(
                "--expect is only stored, since --record-only checks nothing without --until-violation"
            );
        }
        if self.keep.record_only && self.budget.budget != Budget::GENEROUS {
            tracing::warn!("--budget has no effect with --record-only");
        }
        let of_system = |mode: &Option<String>| mode.clone().filter(|_| modelled.is_none());
        file.apply_overrides(Overrides {
            start_timeout: self.start_timeout,
            system: self.system.clone(),
            connect: self.connect.clone(),
            commands: self.commands.clone(),
            read: of_system(&self.database.read),
            write: of_system(&self.database.write),
            maelstrom: self.maelstrom.clone(),
            maelstrom_workload: self.maelstrom_workload.clone(),
            condition: self.condition.clone(),
            clients: self.clients,
            keys: self.keys,
            ops: self.ops,
            time_limit: self.time_limit,
            rate: self.rate,
            nemesis: self.nemesis.as_deref().map_or_else(|| Ok(self.usual_faults()), faults)?,
            expect: self.expect.clone(),
            ..self.cluster.overrides(modelled.is_some())?
        });
        file.set_of_system(
            "program",
            "--program",
            self.program.as_ref().map(|path| path.to_string_lossy().into_owned()),
        );
        self.tls.set_up(&mut file);
        if self.latencies.is_some() && has_system {
            file.set_of_system("delay_links", "--latencies", Some(true));
        }
        // Whatever is wrong without the cluster is found before it is contacted.
        let mut workload = file.resolve_to_run()?;
        if let Some(path) = &self.latencies {
            let world = world_of(self.world, &workload)?;
            if workload.script.is_some()
                || !has_system && matches!(world, WorldKind::Netns | WorldKind::Remote)
            {
                bail!(
                    "--latencies: these links cannot be delayed; expected --system, or --world sim or processes without a script"
                );
            }
            apply(&mut workload, path, &measured(path)?)?;
        }
        let Some(existing) = workload.existing.as_ref().filter(|_| !self.dry_run) else {
            return Ok((workload, modelled));
        };
        reject_unsupported(&workload, world_of(self.world, &workload)?)?;
        file.set_discovered(discover_for_test(existing)?);
        Ok((file.resolve_to_run()?, modelled))
    }
}

/// The faults of `--nemesis`; none for `none`.
fn faults(named: &[String]) -> Result<Option<Vec<String>>> {
    match named {
        [none] if none == "none" => Ok(Some(Vec::new())),
        _ if named.iter().any(|fault| fault == "none") => {
            bail!("--nemesis {}: expected faults, or none alone", named.join(","))
        }
        _ => Ok(Some(named.to_vec())),
    }
}

/// Runs a workload and checks its history.
pub(super) fn run(args: &RunArgs) -> Result<Exit> {
    let (workload, modelled) = args.resolve()?;
    let seed = match args.seed {
        Some(seed) => seed,
        // 32 bits are easier to type than 64.
        None => {
            Seed(rand::rngs::SysRng.try_next_u32().context("cannot generate a random seed")?.into())
        }
    };
    let world = world_of(args.world, &workload)?;
    if args.keep.until_violation {
        workload.need_registers("--until-violation")?;
    }
    if args.dry_run {
        return plan(&workload);
    }
    if let (Some(choice), None) = (&workload.system, &workload.existing) {
        choice.find()?;
    }
    if world != WorldKind::Sim {
        reject_unsupported(&workload, world)?;
    }
    check_hosts(&args.hosts, world, &workload)?;
    if workload.system.is_some() && workload.existing.is_none() && workload.hazards().lost_unsynced
    {
        enter_own_mounts().context("power failures need root, and a mount namespace")?;
    }
    let interrupt = Interrupt::listen()?;
    let mut info = RunInfo { hosts: args.hosts.clone(), ..RunInfo::begin(world, seed) };
    let dir = RunDir::create(&args.store, &workload.name, &info)?;
    dir.replace("workload.toml", |out| out.write_all(workload.to_toml().as_bytes()))?;
    save_gaps(&dir, &[Gap::Unfinished])?;
    dir.save_info(&info)?;
    tracing::info!(dir = %dir.path().display(), "run started");

    let quiet = args.output.hides_progress();
    let mut trace = TraceBuilder::new();
    let run = record(args, &workload, &dir, &mut info, interrupt, &mut |event| trace.push(event))?;
    if args.keep.record_only {
        return recorded_only(&dir, &workload, &run, quiet);
    }
    let (duration, traffic, interrupted) = (run.duration, run.traffic, run.stopped_at.is_some());
    let timing = run.timing.clone();
    let is_interrupted = interrupt.take();
    let mut progress = Progress::begin("checking", run.key_count() as u64, quiet);
    let mut checked = 0;
    let (result, assessment) =
        judge_with_grounds(&workload, run, args.budget.within(interrupt.cancel()), || {
            checked += 1;
            progress.set(checked);
        });
    drop(progress);

    let verdict =
        VerdictFile::of_run(&workload, seed, duration, traffic, &timing, interrupted, &result);
    save_gaps(&dir, assessment.gaps())?;
    verdict.save(&dir)?;
    dir.replace("certificate.json", |mut out| result.certificate.write(&mut out))?;
    super::report::write_into(&dir, verdict.clone(), result.certificate.clone(), trace.finish())?;
    let text = || {
        let mut text = judged_with_timing(&workload, seed, (duration, traffic, &timing), &result);
        if let Some(assumed) =
            modelled.map(|one| one.assumed(workload.hazards())).filter(|text| !text.is_empty())
        {
            text += &format!("\n{assumed}");
        }
        if interrupted {
            let by = if is_interrupted { "interrupted" } else { "stopped at the first violation" };
            text += &format!("\nThe run was {by}; the result covers everything up to then.\n");
        }
        if world != WorldKind::Sim && !timing.text().is_empty() {
            text.push('\n');
            entry(&mut text, "took", &format!("{}.", timing.text()));
        }
        let (path, mut again) = (dir.path().display(), again(&dir, &info));
        if workload.existing.is_some() {
            again = again.replace(" --world processes", "");
        }
        text += &format!("\nrun          {path}\nreproduce    {again}\n");
        text
    };
    args.output.print(|| &verdict, text)?;
    Ok(Exit::of_headline(&result.headline))
}

/// Prints what a run would do in a cluster that already runs.
fn plan(workload: &Workload) -> Result<Exit> {
    let Some(existing) = &workload.existing else {
        bail!("--dry-run only applies to a cluster that already runs; expected --connect as well");
    };
    let mut text = String::new();
    entry(&mut text, "connect", &format!("to {}", existing.url));
    let members = if existing.nodes.len() == 1 { ", and test all members" } else { "" };
    entry(&mut text, "discover", &format!("the members, the version and the settings{members}"));
    let home = existing.system.test_data().map_or("", |test_data| test_data.home());
    entry(&mut text, "create", &format!("{home}; remove this at the end, and touch no other data"));
    if let Some(choice) = &workload.system {
        let Modes { read, write, isolation } = choice.modes;
        let isolation = isolation.map(|isolation| format!(", isolation = {}", isolation.name));
        let modes = format!("read = {read}, write = {write}{}", isolation.unwrap_or_default());
        entry(&mut text, "modes", &modes);
    }
    let clients = &workload.clients;
    let pace = clients.pace.map_or_else(String::new, |pace| {
        let (Pace::Poisson(interval) | Pace::Fixed(interval)) = pace;
        format!(", {} per second", SECOND / interval.max(1))
    });
    let limit = show_duration(clients.time_limit);
    entry(
        &mut text,
        "operate",
        &format!(
            "with {} clients on {} registers for {limit}{pace}",
            clients.count, clients.registers.keys
        ),
    );
    for fault in &workload.nemesis {
        let commands = COMMANDS.iter().find(|(kind, ..)| *kind == fault.kind);
        let Some((_, begin, end)) = commands else { continue };
        let targets: Vec<&str> = fault.targets.iter().map(|targets| targets.name()).collect();
        let targets = targets.join(", ");
        let (every, lasting) = (show_duration(fault.interval), show_duration(fault.duration));
        let [begin, end] = [begin, end].map(|name| &existing.commands[*name][..]);
        entry(
            &mut text,
            fault.kind.name,
            &format!("of {targets}, about every {every}, for about {lasting}: {begin}; then {end}"),
        );
    }
    if workload.nemesis.is_empty() {
        entry(&mut text, "faults", "none");
    }
    print(&text)?;
    Ok(Exit::AsExpected)
}

/// Prints the result of a run whose history is not in memory.
fn recorded_only(dir: &RunDir, workload: &Workload, run: &Run, quiet: bool) -> Result<Exit> {
    save_gaps(dir, &gaps_of_streamed(workload, run))?;
    let headline = streamed(workload, run);
    let mut text = String::new();
    if let Some(headline) = &headline {
        text = wrap(&headline.to_string(), 0, 2) + "\n";
    }
    let events = counted(run.history.event_count.into(), "event");
    entry(&mut text, "recorded", &format!("{events} in {}.", show_duration(run.duration)));
    entry(&mut text, "took", &format!("{}.", run.timing.text()));
    if let Some(verdict) = run.verdict {
        entry(&mut text, "verdict", &format!("{verdict}, checked during the run"));
    }
    let path = dir.path().display();
    let how = match workload.clients.registers.object {
        Object::Register => "--stream".to_owned(),
        other => format!("--model {}", checked_as(other).name()),
    };
    text +=
        &format!("\nrun          {path}\ncheck        quorate check {path}/history.jsonl {how}\n");
    if !quiet {
        print(&text)?;
    }
    Ok(headline.map_or(Exit::AsExpected, |headline| Exit::of_headline(&headline)))
}

/// The command that repeats a run: with the same history if it was simulated, else with the same operations and
/// faults.
pub(super) fn again(dir: &RunDir, info: &RunInfo) -> String {
    let path = dir.path().display();
    match info.world {
        WorldKind::Sim => format!("quorate replay {path}"),
        WorldKind::Processes | WorldKind::Netns | WorldKind::Remote => {
            let (world, seed) = (info.world.name(), info.seed);
            let mut command = format!("quorate run {path}/workload.toml --world {world}");
            if !info.hosts.is_empty() {
                command += &format!(" --hosts {}", info.hosts.join(","));
            }
            command + &format!(" --seed {seed}")
        }
    }
}

/// Operations per second of real time, and the active faults.
fn pace_and_faults(now: run::Progress, passed: Duration) -> String {
    let pace = now.ops as f64 / passed.as_secs_f64().max(1e-3);
    let on = FaultKind::ALL.iter().zip(now.faults).filter(|(_, count)| *count > 0);
    let faults = on.map(|(kind, count)| match count {
        1 => kind.name.to_owned(),
        _ => format!("{count} {}", kind.name),
    });
    std::iter::once(format!("{pace:.0} ops/s")).chain(faults).collect::<Vec<_>>().join(", ")
}

/// Runs the workload, and records its history on disk.
fn record(
    args: &RunArgs,
    workload: &Workload,
    dir: &RunDir,
    info: &mut RunInfo,
    interrupt: Interrupt,
    observer: &mut dyn FnMut(&Event),
) -> Result<Run> {
    let mut file = dir.history()?;
    let mut progress = Progress::begin("running", 1000, args.output.hides_progress());
    let begun = Instant::now();
    let mut healed = begun;
    let recorder = args.keep.recorder(&mut file, observer);
    let run = go(args, workload, dir, info, recorder, interrupt.cancel(), &mut |now| {
        progress.rename(match (now.stage, now.verdict) {
            (Stage::Restart, _) => "waiting for all nodes to respond",
            (Stage::FinalReads, _) => "reading everything",
            (Stage::Faults, None) => "running",
            (Stage::Faults, Some(Verdict::Valid)) => "running, valid so far",
            (Stage::Faults, Some(Verdict::Unknown)) => "running, undecided so far",
            (Stage::Faults, Some(Verdict::Invalid)) => "running, violated",
        });
        if now.stage == Stage::Faults {
            progress.set(now.permille(&workload.clients));
            healed = Instant::now();
        } else {
            progress.wait(healed);
        }
        progress.describe(|| pace_and_faults(now, begun.elapsed()));
        !interrupt.pressed()
    });
    drop(progress);
    let run =
        run.with_context(|| format!("the history recorded so far is in {}", dir.path().display()))?;
    info.digest = file.finish().context("cannot write the history")?;
    info.events = run.history.event_count;
    info.stopped_at = run.stopped_at;
    info.status = if run.stopped_at.is_some() { Status::Interrupted } else { Status::Finished };
    if let Some(traffic_timeline) = &run.traffic_timeline {
        dir.replace("traffic.json", |out| Ok(serde_json::to_writer(out, traffic_timeline)?))?;
    }
    dir.save_info(info)?;
    Ok(run)
}

/// The executable of node processes.
pub(super) fn this_program() -> PathBuf {
    std::env::current_exe().unwrap_or_else(|_| PathBuf::from("quorate"))
}

/// Runs the workload in its world.
fn go(
    args: &RunArgs,
    workload: &Workload,
    dir: &RunDir,
    info: &RunInfo,
    recorder: Recorder<'_>,
    cancel: Cancel,
    watch: &mut dyn FnMut(run::Progress) -> bool,
) -> Result<Run, RunError> {
    let RunInfo { world, seed, .. } = *info;
    if world == WorldKind::Sim {
        return simulate_with(workload, seed, recorder, Detail::TrafficTimeline, watch);
    }
    let remote = args.remote();
    let place = RunPaths { remote, cancel, ..RunPaths::new(this_program(), dir.path().to_owned()) };
    run_live(&place, world, recorder, workload, seed, watch)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn progress_names_what_is_broken() {
        let mut now = run::Progress {
            ops: 500,
            now: 0,
            faults: Default::default(),
            verdict: None,
            stage: Stage::Faults,
        };
        let told = |now| pace_and_faults(now, Duration::from_secs(2));
        assert_eq!(told(now), "250 ops/s");
        now.faults[0] = 1;
        now.faults[1] = 2;
        assert_eq!(told(now), "250 ops/s, partition, 2 crash");
    }
}
