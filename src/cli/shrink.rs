//! `quorate shrink`.

mod on_nodes;

use std::path::PathBuf;
use std::time::{Duration, Instant};

use anyhow::{Context, Result, bail};
use clap::Args;
use quorate_campaigns::shrink::{self, Shrunk, Size, Unshrinkable};
use quorate_checker::Anomaly;
use quorate_commands::files::{Kind, OutputFile};
use quorate_commands::interrupt::Interrupt;
use quorate_commands::pages::script::{Saved, save, script_text};
use quorate_commands::progress::Progress;
use quorate_harness::promise::{Condition, promise};
use quorate_harness::support::escape;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, parse_duration};
use quorate_harness::support::warnings::warn;
use quorate_output::report::{VerdictFile, configuration, counted, entry, wrap};
use quorate_run::judge::{Headline, UNAVAILABLE, most_telling};
use quorate_run::store::RunDir;
use quorate_workload::{Clients, NamedAnomaly, Workload};
use serde_json::json;

use super::output::OutputArgs;
use super::{Exit, find_named};
use crate::cli::options::files::output_file;
use crate::cli::options::named::load;
use crate::cli::options::number::number_in;

const SIMULATED_TIME: Duration = Duration::from_secs(30);
const REAL_TIME: Duration = Duration::from_mins(9);

const EXAMPLES: &str = "Examples:
  quorate shrink store/20261123T201500-stale-read-7
      reduce a run to a minimal script that still shows its anomaly
  quorate shrink stale-read --seed 7
      the same for a workload and a seed
  quorate shrink workload.toml --seed 7 --anomaly lost-write --save bug.toml
      preserve this one of several anomalies
  quorate shrink findings/store.node-failure.after-crash.toml
      reduce a finding on real nodes to a few faults

If a run has no violation, but some client is unavailable after the last fault,
the result is the smallest workload that reproduces this with the same seed.

On nodes that Quorate starts, it takes any finding: a violation, a crash, a
forbidden line or a rule. It runs the nodes again with fewer and shorter faults,
and saves a workload that it saw fail, with how often that did. If the settings
of a database allow the anomaly, the result is a script for its model instead.

Exit codes: 0 a reproduction was saved, 1 nothing to shrink or the model cannot
show it, 2 interrupted, or the finding did not come back.";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ShrinkArgs {
    /// A run directory, a saved finding, or a workload file (default: the latest run).
    #[arg(value_name = "RUN|WORKLOAD")]
    path: PathBuf,
    /// Seed, required for a workload file without a script or a seed.
    #[arg(long)]
    seed: Option<Seed>,
    /// Anomaly to preserve (default: the most relevant one).
    #[arg(long, value_name = "NAME", value_parser = anomaly)]
    anomaly: Option<NamedAnomaly>,
    /// Time limit, after which the smallest reproduction so far is the result (default: 30s, or 9m on real nodes).
    #[arg(long = "time-limit", value_name = "TIME", value_parser = parse_duration)]
    time: Option<Nanos>,
    /// Number of parallel runs of real nodes (default: up to 4, as the machine has room).
    #[arg(long, value_name = "COUNT", value_parser = number_in(1_u16..=1024))]
    jobs: Option<u16>,
    /// File for the result, with its picture next to it as .svg (default: named after the workload).
    #[arg(long, value_name = "FILE", value_parser = output_file(Kind::Workload))]
    save: Option<OutputFile>,
    #[command(flatten)]
    output: OutputArgs,
}

fn anomaly(name: &str) -> Result<NamedAnomaly, String> {
    let mut all = Anomaly::REGISTER.map(NamedAnomaly::from).to_vec();
    all.push(NamedAnomaly::ZOMBIE_READ);
    find_named(&all, NamedAnomaly::name, name)
}

impl ShrinkArgs {
    fn time_or(&self, default: Duration) -> Duration {
        self.time.map_or(default, Duration::from_nanos)
    }

    /// The workload and seed to shrink.
    fn subject(&self) -> Result<(Workload, Seed)> {
        if self.path.is_dir() {
            let dir = RunDir::open(&self.path)?;
            let seed = dir.info()?.seed;
            let mut workload = load(&dir.file("workload.toml"))?.resolve_to_run()?;
            let name = self.path.file_name().map(|name| name.to_string_lossy().into_owned());
            // The findings of real nodes are named after their workload.
            let stored = VerdictFile::read(&dir.file("verdict.json")).ok();
            let name = if workload.is_real() { stored.map(|stored| stored.workload) } else { name };
            workload.name = name.unwrap_or(workload.name);
            if self.seed.is_some() {
                bail!(
                    "--seed conflicts with a run directory, which has its own seed; expected one of the two"
                );
            }
            return Ok((workload, seed));
        }
        let file = load(&self.path)?;
        let workload = file.resolve_to_run()?;
        let workload = if workload.is_real() { workload } else { file.resolve()? };
        match (self.seed.or(file.seed()), &workload.script) {
            (Some(seed), _) => Ok((workload, seed)),
            (None, Some(_)) => Ok((workload, Seed(0))),
            (None, None) => bail!("a workload file needs a seed; expected --seed"),
        }
    }
}

/// Shrinks a run without a violation, if some client is unavailable after the last fault.
fn shrink_stuck(
    args: &ShrinkArgs,
    workload: &Workload,
    seed: Seed,
    interrupt: Interrupt,
) -> Result<Exit> {
    let begun = Instant::now();
    let mut progress = Progress::begin("shrinking", None, args.output.hides_progress());
    let smallest =
        shrink::shrink_unavailable(workload, seed, interrupt.cancel(), &mut |smallest| {
            progress.describe(|| loaded(smallest));
            begun.elapsed() < args.time_or(SIMULATED_TIME)
        });
    drop(progress);
    let Some(smallest) = smallest else {
        if interrupt.pressed() {
            return not_shrunk(args, workload, seed, &Unshrinkable::Interrupted);
        }
        return not_shrunk(args, workload, seed, &Unshrinkable::NoViolation);
    };
    let saved = save(&smallest, args.save.as_ref())?.path;
    let json = || {
        json!({
            "workload": workload.name,
            "seed": seed,
            "anomaly": UNAVAILABLE,
            "interrupted": interrupt.pressed(),
            "saved": saved,
        })
    };
    let text = || {
        let mut text = interrupted(interrupt);
        text += &format!("{}: seed {seed}\n\n", workload.name);
        entry(
            &mut text,
            "finding",
            "unavailable: some client cannot read or write after the last fault",
        );
        entry(&mut text, "before", &loaded(workload));
        entry(&mut text, "after", &loaded(&smallest));
        let (path, word) = (saved.display(), escape::shell_path(&saved));
        text + &format!("\nsaved        {path}\nreproduce    quorate run {word} --seed {seed}\n")
    };
    args.output.print(json, text)?;
    Ok(exit(interrupt))
}

/// Prints why the run was not shrunk.
fn not_shrunk(
    args: &ShrinkArgs,
    workload: &Workload,
    seed: Seed,
    why: &Unshrinkable,
) -> Result<Exit> {
    let text = match (why, args.anomaly) {
        (Unshrinkable::Another { found, .. }, Some(wanted)) => shrink::not_shown(wanted, found),
        _ => why.to_string(),
    };
    args.output.print(
        || json!({ "workload": workload.name, "seed": seed, "script": null, "why": text }),
        || format!("{}, seed {seed}: {text}\n", workload.name),
    )?;
    Ok(if *why == Unshrinkable::Interrupted { Exit::Unknown } else { Exit::NotAsExpected })
}

/// The headline, if shrinking was interrupted.
fn interrupted(interrupt: Interrupt) -> String {
    let why = "interrupted: this is the smallest reproduction so far";
    let headline = interrupt.pressed().then(|| format!("{}\n\n", Headline::inconclusive(why)));
    headline.unwrap_or_default()
}

fn exit(interrupt: Interrupt) -> Exit {
    if interrupt.pressed() { Exit::Unknown } else { Exit::AsExpected }
}

/// The size of a workload as text.
fn loaded(workload: &Workload) -> String {
    let Clients { ops, count, .. } = workload.clients;
    let faults = workload.nemesis.len() as u64;
    format!(
        "{}, {}, {} of faults",
        counted(ops, "operation"),
        counted(u64::from(count), "client"),
        counted(faults, "kind")
    )
}

/// Shrinks a run, and saves and prints the result.
pub(super) fn shrink(args: &ShrinkArgs) -> Result<Exit> {
    let (workload, seed) = args.subject()?;
    if workload.is_real() && workload.existing().is_none() && !is_shown_by_model(args, &workload) {
        return on_nodes::shrink(args, workload, seed);
    }
    let interrupt = Interrupt::listen()?;
    if workload.is_real() {
        return shrink_real(args, &workload, interrupt);
    }
    let begun = Instant::now();
    let time = args.time_or(SIMULATED_TIME);
    // The time limit is only looked at between runs, and a single run may take days.
    let limit = interrupt
        .limit(Some(time.saturating_add(Duration::from_nanos(quorate_run::runner::bounds::GRACE))));
    let mut is_out_of_time = false;
    let shrunk = Progress::during_steps("shrinking", args.output.hides_progress(), |describe| {
        shrink::shrink(&workload, seed, args.anomaly, limit.cancel(), &mut |size| {
            describe(sized(size));
            is_out_of_time = begun.elapsed() >= time;
            !is_out_of_time
        })
    });
    limit.end();
    let shrunk = match shrunk {
        Ok(shrunk) => shrunk,
        Err(Unshrinkable::NoViolation) if args.anomaly.is_none() => {
            return shrink_stuck(args, &workload, seed, interrupt);
        }
        Err(error) => return not_shrunk(args, &workload, seed, &error),
    };
    let exit = report(args, &workload, Some(seed), &shrunk, interrupt)?;
    if is_out_of_time {
        warn(
            "the time ran out, so the script is only partly shrunk; a longer --time-limit can reduce it further",
        );
    }
    Ok(exit)
}

/// Whether a run only has anomalies that the model of its system may have, too. Seconds of simulation then explain them.
fn is_shown_by_model(args: &ShrinkArgs, real: &Workload) -> bool {
    let is_weak = |model: Workload| {
        promise(&model.config, model.hazards()).condition != Condition::Linearizable
    };
    real.model().is_ok_and(is_weak)
        && VerdictFile::read(&args.path.join("verdict.json")).is_ok_and(|verdict| {
            let mut anomalies = verdict.violations.iter().map(|violation| violation.anomaly);
            !verdict.is_broken() && anomalies.any(|anomaly| Anomaly::REGISTER.contains(&anomaly))
        })
}

/// Reproduces the anomaly of a real system's run in the model of that system.
fn shrink_real(args: &ShrinkArgs, real: &Workload, interrupt: Interrupt) -> Result<Exit> {
    let path = args.path.join("verdict.json");
    let verdict = VerdictFile::read(&path).context("expected a run that has ended")?;
    if verdict.verdict.is_none() {
        anyhow::bail!(
            "{}: a node has ended this run before its history was checked; expected a run with an anomaly, or nodes that Quorate starts",
            args.path.display()
        );
    }
    let without_script = |why: String, exit| {
        let json = || json!({ "workload": real.name, "script": null, "why": why });
        args.output.print(json, || wrap(&format!("{}: {why}", real.name), 0, 2))?;
        Ok(exit)
    };
    let found = verdict.violations.iter().map(|violation| violation.anomaly.into());
    let zombie = args.anomaly.filter(|wanted| wanted.is_zombie_read && verdict.has_zombie_reads());
    let found = zombie.into_iter().chain(found);
    let found = found.filter(|found| args.anomaly.is_none_or(|wanted| wanted == *found));
    let Some(anomaly) = found.min_by_key(|anomaly| most_telling(real.expect, anomaly.class)) else {
        let wanted = args.anomaly.map_or("violation", NamedAnomaly::name);
        return without_script(format!("the run shows no {wanted}"), Exit::NotAsExpected);
    };
    let cannot = |why: &str| {
        without_script(
            format!("the simulator cannot show this {anomaly}: {why}"),
            Exit::NotAsExpected,
        )
    };
    let model = match real.model() {
        Ok(_) if !Anomaly::REGISTER.contains(&anomaly.class) => {
            return cannot("models only have registers");
        }
        Ok(model) => model,
        Err(why) => return cannot(&why),
    };
    if promise(&model.config, model.hazards()).condition == Condition::Linearizable {
        return cannot(&format!(
            "the model of {} is linearizable under these faults, so the system has a bug or differs from its model",
            model.name
        ));
    }
    let progress = Progress::begin("searching the model", None, args.output.hides_progress());
    let limit = interrupt.limit(Some(args.time_or(SIMULATED_TIME)));
    let shrunk = shrink::shrink_in_model(&model, anomaly, limit.cancel());
    let early = if limit.end() || interrupt.pressed() { "was stopped, and had " } else { "" };
    drop(progress);
    let Some(mut shrunk) = shrunk else {
        let why = format!(
            "the search {early}found no {anomaly} in the model of {}, though there may be one",
            model.name
        );
        return without_script(why, Exit::Unknown);
    };
    shrunk.workload.name = format!("{}-model", real.name);
    shrunk.workload.about =
        format!("A {anomaly} in the model of {}, as in {}.", model.name, real.name);
    report(args, &model, None, &shrunk, interrupt)
}

/// Saves and prints the script for the run with this seed or, without one, for the model of a real system.
fn report(
    args: &ShrinkArgs,
    workload: &Workload,
    seed: Option<Seed>,
    shrunk: &Shrunk,
    interrupt: Interrupt,
) -> Result<Exit> {
    let saved = save(&shrunk.workload, args.save.as_ref())?;
    let json = || {
        json!({
            "workload": workload.name,
            "seed": seed,
            "anomaly": shrunk.anomaly,
            "before": seed.map(|_| shrunk.before),
            "after": shrunk.after,
            "interrupted": interrupt.pressed(),
            "script": shrunk.workload.script.as_ref().map(ToString::to_string),
            "saved": saved.path,
            "picture": saved.picture,
        })
    };
    args.output
        .print(json, || interrupted(interrupt) + &as_text(workload, seed, shrunk, &saved))?;
    Ok(exit(interrupt))
}

fn as_text(workload: &Workload, seed: Option<Seed>, shrunk: &Shrunk, saved: &Saved) -> String {
    let config = configuration(&workload.config);
    let mut text = match seed {
        Some(seed) => format!("{}: {config}; seed {seed}\n\n", workload.name),
        None => wrap(&format!("The model of {}: {config}", workload.name), 0, 2) + "\n",
    };
    entry(&mut text, "anomaly", shrunk.shown.name());
    if shrunk.shown.class != shrunk.anomaly && !shrunk.shown.is_zombie_read {
        entry(
            &mut text,
            "",
            "In the run, a read only missed the write. In this script, the write is also lost.",
        );
    }
    if seed.is_some() {
        entry(&mut text, "before", &sized(shrunk.before));
        entry(&mut text, "after", &sized(shrunk.after));
    } else {
        entry(&mut text, "script", &sized(shrunk.after));
        entry(&mut text, "note", "one way to this anomaly; the real run may have taken another");
    }
    text + &script_text(&shrunk.workload, saved)
}

/// The size of a run as text.
fn sized(size: Size) -> String {
    let Size { ops, faults, steps, nodes } = size;
    // A script has no partitions, but each message that they have dropped.
    let kind =
        if faults == 1 { "lost message or other fault" } else { "lost messages or other faults" };
    format!(
        "{}, {faults} {kind}, {} on {}",
        counted(ops as u64, "operation"),
        counted(steps as u64, "step"),
        counted(u64::from(nodes), "node")
    )
}
