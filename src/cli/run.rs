//! `quorate run`.

use std::path::PathBuf;
use std::sync::mpsc::{Sender, channel};
use std::time::{Duration, Instant};

use anyhow::{Context, Error, Result};
use clap::Args;
use quorate_checker::{Budget, Cancel, Event, Gap, Verdict};
use rand::TryRng as _;

use super::budget::BudgetArgs;
use super::database::Modelled;
use super::interrupt::Interrupt;
use super::number::number;
use super::output::{CiArgs, OutputArgs};
use super::progress::Progress;
use super::room::ensure_for_run;
use super::target::{Resolved, TargetArgs, plan};
use super::worlds::{check_hosts, enter_namespace_of_user, reject_unsupported, world_of};
use super::{Exit, failure_page, print};
use crate::campaigns::torture::live::{FAILURE, failure_of_node};
use crate::model::nemesis::FaultKind;
use crate::model::promise::Condition;
use crate::model::protocol::Object;
use crate::output::report::{
    Contexts, RunText, TraceBuilder, VerdictFile, caveats_of_run, counted, entry,
    judged_with_timing, junit, last_faults, markdown, save_gaps, wrap,
};
use crate::runs::judge::{
    Grounds, Headline, Judged, Mark, checked_as, gaps_of_streamed, judge_with_grounds, streamed,
};
use crate::runs::record::Recorder;
use crate::runs::run::{
    self, Bounds, Cut, GRACE, Run, RunError, Stage, run_live_with_notices, simulate_with,
};
use crate::runs::store::{HistoryFile, RunDir, RunInfo, Status, workload_file};
use crate::runs::timing::Timing;
use crate::support::escape::{shell_path, shell_word};
use crate::support::memory::{Limit, Memory};
use crate::support::rng::Seed;
use crate::support::time::{Nanos, parse_duration, show_duration};
use crate::workloads::{Caveats, Overrides, RunSpec};
use crate::worlds::live::{LiveError, RemoteSettings, RunPaths, enter_own_mounts};
use crate::worlds::sim::Detail;
use crate::worlds::{Target, Traffic, WorldError, WorldKind};

/// More operations than any run has time for.
const OPS_UNLIMITED: i64 = 1_000_000_000;

const EXAMPLES: &str = "Examples:
  quorate run cassandra --rf 3 --read ONE --write ONE --nemesis partition
      a simulated Cassandra, whose reads are stale with these settings
  quorate run --system etcd --nemesis partition,kill --duration 20s
      the real etcd, started on this machine
  quorate run --connect etcd://10.0.0.1 --dry-run
      a cluster that already runs; without --dry-run, it is tested
  quorate run
      the default: majority quorums under partitions and crashes
  quorate run stale-read
      a built-in workload; `quorate workloads` lists them
  quorate run workload.toml --seed 7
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
  quorate run majority-abd --world processes
      the same with real processes, which are killed and partitioned
  quorate run --world remote --hosts root@db1,root@db2,root@db3
      nodes on three hosts that are accessed by ssh and partitioned by nftables
  quorate run my-store.toml --nemesis partition,kill
      your own server, which the file describes; see docs/own-store.md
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
    /// A database as for --like, a URL as for --connect, a workload file, or a built-in workload (default: majority quorums).
    #[arg(value_name = "DATABASE|WORKLOAD")]
    workload: Option<PathBuf>,

    #[command(flatten)]
    target: TargetArgs,
    /// Number of operations, such as 500 or 10k.
    #[arg(long, value_name = "COUNT", value_parser = number::<i64>, allow_negative_numbers = true)]
    ops: Option<i64>,
    /// How long clients work, such as 10s, however many operations that takes; in virtual time if simulated.
    #[arg(long, value_name = "TIME", value_parser = parse_duration, conflicts_with = "time_limit")]
    duration: Option<Nanos>,
    /// Time limit, such as 30s; in virtual time if simulated. Each later phase may take as long, and 10 minutes more.
    #[arg(long, value_name = "TIME", value_parser = parse_duration)]
    time_limit: Option<Nanos>,
    /// Seed of all random choices: a number, 0x… or a git commit (default: that of the workload file, or random).
    #[arg(long)]
    seed: Option<Seed>,
    /// Where the cluster runs (default: sim; netns for an installed database, processes for an external program).
    #[arg(long, value_enum)]
    world: Option<WorldKind>,
    /// For --world remote: the ssh destination of each node, in order.
    #[arg(long, value_name = "[USER@]HOST", value_delimiter = ',')]
    hosts: Vec<String>,
    /// Configuration file for ssh, instead of the user's.
    #[arg(long, value_name = "FILE", requires = "hosts")]
    ssh_config: Option<PathBuf>,
    /// Directory in which the run directory is created.
    #[arg(long, value_name = "DIR", default_value = "store")]
    store: PathBuf,
    /// Also copy the page of the run to this file.
    #[arg(long, value_name = "FILE", conflicts_with = "record_only")]
    html: Option<PathBuf>,
    /// Also print the result for each consistency model, and all figures on staleness.
    #[arg(long)]
    details: bool,
    #[command(flatten)]
    keep: Keep,
    #[command(flatten)]
    budget: BudgetArgs,
    #[command(flatten)]
    ci: CiArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// How operations are recorded. By default they are kept in memory and checked at the end.
#[derive(Debug, Clone, Copy, Args)]
struct Keep {
    /// Check while running, and stop at the first violation.
    #[arg(long)]
    until_violation: bool,
    /// Write the history to its file without keeping it in memory. It is checked only by --until-violation, or
    /// later by `quorate check --stream`.
    #[arg(long, conflicts_with_all = ["json", "junit", "markdown"])]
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
    /// The hosts of remote nodes, if any.
    fn remote(&self) -> Option<RemoteSettings> {
        let (hosts, config) = (self.hosts.clone(), self.ssh_config.clone());
        (!hosts.is_empty()).then_some(RemoteSettings { hosts, config })
    }

    fn time_limit(&self) -> Option<Nanos> {
        self.time_limit.or(self.duration)
    }

    /// Writes the files that were asked for, besides those in the directory of the run.
    fn write_files(&self, dir: &RunDir, workload: &RunSpec, result: &VerdictFile) -> Result<()> {
        if let Some(path) = &self.html {
            super::report::copy_page(dir.path(), path)?;
        }
        self.ci.write(&junit(&workload.name, result), &markdown(&workload.name, result))
    }

    fn resolve(&self) -> Result<Resolved> {
        if self.keep.record_only && !self.keep.until_violation && self.target.expect.is_some() {
            tracing::warn!(
                "--expect is only stored, since --record-only checks nothing without --until-violation"
            );
        }
        if self.keep.record_only && self.budget.budget != Budget::GENEROUS {
            tracing::warn!("--budget has no effect with --record-only");
        }
        let more = Overrides {
            ops: self.ops.or(self.duration.map(|_| OPS_UNLIMITED)),
            time_limit: self.time_limit(),
            ..Overrides::default()
        };
        self.target.resolve(self.workload.as_deref(), more, self.world)
    }
}

/// Runs a workload and checks its history.
pub(super) fn run(args: &RunArgs) -> Result<Exit> {
    let Resolved { workload, modelled, seed, .. } = args.resolve()?;
    let seed = args.seed.or(seed).map_or_else(random_seed, Ok)?;
    let world = world_of(args.world, &workload)?;
    if args.keep.until_violation {
        workload.need_registers("--until-violation")?;
    }
    if args.target.dry_run {
        return plan(&workload);
    }
    prepare_machine(args, &workload, seed, world)?;
    let interrupt = Interrupt::listen()?;
    let mut info = RunInfo { hosts: args.hosts.clone(), ..RunInfo::begin(world, seed) };
    let dir = create_dir(args, &workload, &info)?;

    let mut trace = TraceBuilder::new();
    let recorded =
        record(args, &workload, &dir, &mut info, interrupt, &mut |event| trace.push(event));
    let (run, cut) = match recorded {
        Ok(recorded) => recorded,
        Err(error) => return failed(args, &workload, (&dir, info), error),
    };
    if args.keep.record_only {
        return recorded_only(&dir, &workload, &run, cut, args.output.hides_progress());
    }
    let checked = CheckedRun::check(args, &workload, &info, run, cut, interrupt);
    let (verdict, contexts) = checked.save(&dir, modelled.as_ref(), trace)?;
    args.output.print(
        || &verdict,
        || checked.text(args, &dir, modelled.as_ref(), &verdict.caveats, &contexts),
    )?;
    args.write_files(&dir, &workload, &verdict)?;
    Ok(Exit::of_headline(&checked.result.headline))
}

/// Reports a run that ended with an error. A node that failed while clients were at work gets a page. For a server of the
/// user, that is a violation; for other nodes, scripts rely on the exit code of the error.
fn failed(
    args: &RunArgs,
    workload: &RunSpec,
    (dir, mut info): (&RunDir, RunInfo),
    error: Error,
) -> Result<Exit> {
    let has_begun = dir.file("history.jsonl").metadata().is_ok_and(|history| history.len() > 0);
    let failure = match error.downcast_ref() {
        Some(RunError::World(WorldError::Live(node @ LiveError::Node { .. })))
            if has_begun && !workload.target.is_existing() && !args.keep.record_only =>
        {
            failure_of_node(node)
        }
        _ => return Err(error),
    };
    dir.replace(FAILURE, |out| out.write_all(failure.as_bytes()))?;
    let result = failure_page::try_to_write(dir.path(), &workload.name);
    let Some(result) = result.filter(|_| workload.own_server().is_some()) else {
        return Err(error);
    };
    info.status = Status::Interrupted;
    dir.save_info(&info)?;
    let text = || {
        let (path, again) = (dir.path().display(), again(dir, &info));
        let log = failure.split_once("\n\n").map_or("", |(_, log)| log);
        let headline = wrap(&result.headline.to_string(), 0, 2);
        let mut more = last_faults(dir.path());
        if let Some(title) = result
            .first_violation()
            .filter(|_| workload.promise().condition == Condition::Linearizable)
        {
            entry(
                &mut more,
                "also",
                &format!("the history until then is not linearizable: {title}"),
            );
        }
        format!(
            "{headline}\n{log}\n{more}run          {path}\nreport       {path}/report.html\nreproduce    {again}\n"
        )
    };
    args.output.print(|| &result, text)?;
    args.write_files(dir, workload, &result)?;
    Ok(Exit::of_headline(&result.headline))
}

/// A seed of 32 bits, which are easier to type than 64.
fn random_seed() -> Result<Seed> {
    Ok(Seed(rand::rngs::SysRng.try_next_u32().context("cannot generate a random seed")?.into()))
}

/// Makes sure that this machine can run the workload, before any file is written.
fn prepare_machine(args: &RunArgs, workload: &RunSpec, seed: Seed, world: WorldKind) -> Result<()> {
    enter_namespace_of_user(workload)?;
    if let Target::Installed(choice) = &workload.target {
        choice.find()?;
    }
    if world != WorldKind::Sim {
        reject_unsupported(workload, world)?;
    }
    check_hosts(&args.hosts, world, workload)?;
    // A violation may end the run at any time.
    if !args.keep.record_only && !args.keep.until_violation {
        ensure_for_run(workload, seed, world)?;
    }
    if matches!(&workload.target, Target::Installed(_))
        && workload.hazards_to_prepare().lost_unsynced
    {
        enter_own_mounts()
            .context("power failures and full disks need root, and a mount namespace")?;
    }
    super::reach::announce_own(workload, &args.hosts);
    Ok(())
}

/// Creates the directory of a run. It counts as unfinished until its result replaces that gap.
fn create_dir(args: &RunArgs, workload: &RunSpec, info: &RunInfo) -> Result<RunDir> {
    let dir = RunDir::create(&args.store, &workload.name, info)?;
    dir.replace("workload.toml", |out| {
        out.write_all(workload_file::text(&workload, None).as_bytes())
    })?;
    save_gaps(&dir, &[Gap::Unfinished])?;
    dir.save_info(info)?;
    tracing::info!(dir = %dir.path().display(), "run started");
    Ok(dir)
}

/// A run whose history has been checked.
struct CheckedRun<'a> {
    workload: &'a RunSpec,
    info: &'a RunInfo,
    duration: Nanos,
    traffic: Traffic,
    timing: Timing,
    /// Whether it stopped early, for any reason.
    was_stopped: bool,
    /// Whether the user has asked it to stop.
    was_interrupted: bool,
    /// The limit that stopped it, if one did.
    cut: Option<Cut>,
    result: Judged,
    grounds: Grounds,
}

impl<'a> CheckedRun<'a> {
    /// Checks the history until it is decided, the time is up, or the user interrupts once more.
    fn check(
        args: &RunArgs,
        workload: &'a RunSpec,
        info: &'a RunInfo,
        run: Run,
        cut: Option<Cut>,
        interrupt: Interrupt,
    ) -> Self {
        let (duration, traffic, timing) = (run.duration, run.traffic, run.timing.clone());
        let (was_stopped, was_interrupted) = (run.stopped_at.is_some(), interrupt.take());
        let mut progress =
            Progress::begin("checking", run.key_count() as u64, args.output.hides_progress());
        let mut checked = 0;
        // Virtual time says nothing about how long the user wants to wait.
        let real_time = args.time_limit().filter(|_| info.world != WorldKind::Sim);
        let limit = interrupt.limit(real_time.map(|time| Duration::from_nanos(time + GRACE)));
        let (mut result, grounds) =
            judge_with_grounds(workload, run, args.budget.within(limit.cancel()), || {
                checked += 1;
                progress.set(checked);
            });
        limit.end();
        if let Some(cut) = cut.filter(|_| result.headline.mark == Mark::Inconclusive) {
            result.headline = Headline::inconclusive(why_cut(cut));
        }
        Self {
            workload,
            info,
            duration,
            traffic,
            timing,
            was_stopped,
            was_interrupted,
            cut,
            result,
            grounds,
        }
    }

    /// Writes the verdict, the certificate and the report into the directory of the run.
    fn save(
        &self,
        dir: &RunDir,
        modelled: Option<&Modelled>,
        trace: TraceBuilder,
    ) -> Result<(VerdictFile, Contexts)> {
        let Self { result, grounds, .. } = self;
        let verdict = VerdictFile::of_judged(
            self.workload,
            self.info.seed,
            self.duration,
            self.traffic,
            &self.timing,
            self.was_stopped,
            result,
        );
        let mut verdict = verdict.with_grounds(grounds);
        let database = modelled.map(|Modelled(database)| database);
        verdict.caveats =
            caveats_of_run((self.workload, database), &self.timing, result, Some(grounds));
        save_gaps(dir, &with_cut(&grounds.gaps_of_history, self.cut))?;
        verdict.save(dir)?;
        dir.replace("certificate.json", |mut out| result.certificate.write(&mut out))?;
        let contexts = super::report::write_into(
            dir,
            verdict.clone(),
            result.certificate.clone(),
            trace.finish(),
        )?;
        Ok((verdict, contexts))
    }

    /// The result for the terminal, with the command that repeats the run.
    fn text(
        &self,
        args: &RunArgs,
        dir: &RunDir,
        modelled: Option<&Modelled>,
        caveats: &Caveats,
        contexts: &Contexts,
    ) -> String {
        let Self { workload, info, timing, .. } = self;
        let measured = (self.duration, self.traffic, timing);
        let choice = modelled.and_then(|it| it.0.choice().ok());
        let levels = &choice.map(|it| it.levels_in_words()).unwrap_or_default();
        let shown = RunText {
            caveats,
            levels,
            grounds: Some(&self.grounds),
            world: Some(info.world),
            is_detailed: args.details,
        };
        let mut text = judged_with_timing(workload, info.seed, measured, &self.result, shown);
        text += &contexts.text();
        if let Some(cut) = self.cut {
            text += &format!("\n{}", wrap(&what_helps(cut), 0, 0));
        } else if self.was_stopped {
            let by =
                if self.was_interrupted { "interrupted" } else { "stopped at the first violation" };
            text += &format!("\nThe run was {by}; the result covers everything up to then.\n");
        }
        if info.world != WorldKind::Sim && !timing.text().is_empty() {
            text.push('\n');
            entry(&mut text, "took", &format!("{}.", timing.text()));
            if timing.quantiles().any(|(_, it)| it.p99 > 2 * workload.sim.timeout) {
                entry(
                    &mut text,
                    "",
                    "These times include the wait for a free client, when the cluster fell behind the rate.",
                );
            }
        }
        let (path, mut again) = (dir.path().display(), again(dir, info));
        if workload.target.is_existing() {
            again = again.replace(" --world processes", "");
        }
        text.push('\n');
        if args.ops.is_none()
            && !self.was_stopped
            && args.time_limit.is_some_and(|limit| self.duration < limit / 2)
        {
            entry(
                &mut text,
                "note",
                "The operations of the workload were done long before --time-limit; --duration runs for a given time.",
            );
        }
        text + &format!(
            "run          {path}\nreport       {path}/report.html\nreproduce    {again}\n"
        )
    }
}

/// Why a run was cut short, as a clause.
fn why_cut(cut: Cut) -> String {
    let doing = match cut {
        Cut::Memory { ops } => {
            return format!("memory ran short after {}", counted(ops, "operation"));
        }
        Cut::Time(Stage::Faults) => "while clients waited for responses",
        Cut::Time(Stage::Restart) => "while waiting for all nodes to respond",
        Cut::Time(Stage::FinalReads) => "before the final reads were done",
    };
    format!("the time limit was reached {doing}")
}

fn what_helps(cut: Cut) -> String {
    let helps = match cut {
        Cut::Memory { .. } => "--record-only, and then `quorate check --stream`",
        Cut::Time(_) => {
            "a longer --time-limit, or a shorter timeout, restart_timeout, settle or recovery in the workload"
        }
    };
    format!(
        "The run was stopped early; the result covers everything up to then. What helps: {helps}."
    )
}

/// The gaps of a run, with the reason why it was stopped.
fn with_cut(gaps: &[Gap], cut: Option<Cut>) -> Vec<Gap> {
    let is_stopped = gaps.iter().any(|gap| matches!(gap, Gap::Stopped { .. }));
    let why = cut.filter(|_| is_stopped).map(|cut| Gap::Untested(why_cut(cut)));
    why.into_iter().chain(gaps.iter().cloned()).collect()
}

/// Prints the result of a run whose history is not in memory.
fn recorded_only(
    dir: &RunDir,
    workload: &RunSpec,
    run: &Run,
    cut: Option<Cut>,
    quiet: bool,
) -> Result<Exit> {
    save_gaps(dir, &with_cut(&gaps_of_streamed(workload, run), cut))?;
    let headline = match (streamed(workload, run), cut) {
        (Some(headline), _) if headline.mark == Mark::Violated => Some(headline),
        (_, Some(cut)) => Some(Headline::inconclusive(why_cut(cut))),
        (headline, None) => headline,
    };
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
    let history = shell_path(dir.file("history.jsonl"));
    text += &format!("\nrun          {path}\ncheck        quorate check {history} {how}\n");
    if !quiet {
        print(&text)?;
    }
    Ok(headline.map_or(Exit::AsExpected, |headline| Exit::of_headline(&headline)))
}

/// The command that repeats a run: with the same history if it was simulated, else with the same operations and
/// faults.
pub(super) fn again(dir: &RunDir, info: &RunInfo) -> String {
    match info.world {
        WorldKind::Sim => format!("quorate replay {}", shell_path(dir.path())),
        WorldKind::Processes | WorldKind::Netns | WorldKind::Remote => {
            let (world, seed) = (info.world.name(), info.seed);
            let workload = shell_path(dir.file("workload.toml"));
            let mut command = format!("quorate run {workload} --world {world}");
            if !info.hosts.is_empty() {
                command += &format!(" --hosts {}", shell_word(info.hosts.join(",")));
            }
            command + &format!(" --seed {seed}")
        }
    }
}

/// Operations per second of real time, and the active faults.
fn pace_and_faults(now: run::Progress, passed: Duration) -> String {
    let pace = now.ops as f64 / passed.as_secs_f64().max(1e-3);
    let on = FaultKind::KINDS.iter().zip(now.faults).filter(|(_, count)| *count > 0);
    let faults = on.map(|(kind, count)| match count {
        1 => kind.name.to_owned(),
        _ => format!("{count} {}", kind.name),
    });
    std::iter::once(format!("{pace:.0} ops/s")).chain(faults).collect::<Vec<_>>().join(", ")
}

/// Runs the workload, and records its history on disk. Also returns why it was cut short, if it was.
fn record(
    args: &RunArgs,
    workload: &RunSpec,
    dir: &RunDir,
    info: &mut RunInfo,
    interrupt: Interrupt,
    observer: &mut dyn FnMut(&Event),
) -> Result<(Run, Option<Cut>)> {
    let room = Memory::now().tightest().filter(|_| !args.keep.record_only).map(Limit::room);
    let (mut bounds, mut cut) = (Bounds::new(workload, room, args.time_limit()), None);
    if bounds.forbids_settling() {
        tracing::warn!(
            "`clients.settle` is longer than --time-limit allows, so this run cannot pass"
        );
    }
    let mut file = dir.history()?;
    let mut progress = Progress::begin("running", 1000, args.output.hides_progress());
    let begun = Instant::now();
    let mut healed = begun;
    let recorder = args.keep.recorder(&mut file, observer);
    let (sender, notices) = channel::<String>();
    let run = go(args, workload, (dir, info), recorder, interrupt.cancel(), sender, &mut |now| {
        for notice in notices.try_iter() {
            progress.note(&notice);
        }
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
        cut = cut.or_else(|| bounds.cut(now));
        cut.is_none() && !interrupt.pressed()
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
    Ok((run, cut))
}

/// The executable of node processes.
pub(super) fn this_program() -> PathBuf {
    std::env::current_exe().unwrap_or_else(|_| PathBuf::from("quorate"))
}

/// Runs the workload in its world.
fn go(
    args: &RunArgs,
    workload: &RunSpec,
    (dir, info): (&RunDir, &RunInfo),
    recorder: Recorder<'_>,
    cancel: Cancel,
    notices: Sender<String>,
    watch: &mut dyn FnMut(run::Progress) -> bool,
) -> Result<Run, RunError> {
    let RunInfo { world, seed, .. } = *info;
    if world == WorldKind::Sim {
        return simulate_with(workload, seed, recorder, Detail::TrafficTimeline, watch);
    }
    let remote = args.remote();
    let place = RunPaths { remote, cancel, ..RunPaths::new(this_program(), dir.path().to_owned()) };
    // Only these runs take their length from the cluster, so the user cannot know it.
    let notices = workload.target.is_existing().then_some(notices);
    run_live_with_notices(&place, world, recorder, workload, seed, notices, watch)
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
