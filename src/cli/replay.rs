//! `quorate replay`.

use std::cell::Cell;
use std::io::{self, Write};
use std::path::PathBuf;

use anyhow::{Context, Result, bail};
use clap::Args;
use quorate_engine::runs::judge::{Headline, Mark};
use quorate_engine::runs::record::Recorder;
use quorate_engine::runs::run::simulate_with;
use quorate_engine::runs::store::{Build, Compared, Comparison, RunDir, RunInfo, Status};
use quorate_engine::worlds::{WorldKind, sim};
use quorate_output::report::{counted, wrap};
use serde_json::json;

use super::Exit;
use super::check::{Checked, check_run};
use super::output::{CiArgs, OutputArgs};
use super::progress::Progress;
use super::recorded_run::RecordedRun;

const EXAMPLES: &str = "Examples:
  quorate replay store/20261123T201500-majority-abd-42

If another revision of the simulator made the run and this one cannot repeat it,
the stored history is checked instead.

Exit codes: 0 identical history, 1 different history, 2 nothing to compare, or
made by another revision.";

const CHANGED: &str = "Different history: its SHA-256 is not the recorded one";

#[derive(Debug, Clone, Args)]
#[command(after_help = EXAMPLES)]
pub(super) struct ReplayArgs {
    /// A run directory, or the history in it (default: the latest run).
    run: PathBuf,
    #[command(flatten)]
    ci: CiArgs,
    #[command(flatten)]
    output: OutputArgs,
}

/// Repeats a simulated run, and compares its history line by line.
pub(super) fn replay(args: &ReplayArgs) -> Result<Exit> {
    let of_run = args.run.parent().filter(|_| args.run.ends_with("history.jsonl"));
    let dir = RunDir::open(of_run.unwrap_or(&args.run))?;
    let info = dir.info()?;
    if info.world != WorldKind::Sim {
        let again = super::run::again(&dir, &info);
        bail!(
            "only simulated runs are deterministic; expected `{again}`, which repeats the operations and faults"
        );
    }
    let compared = repeat(&dir, &info, args.output.hides_progress())?;
    let mut headline = headline(&compared, &info);
    let build = dir.build()?;
    let mut checked = None;
    if goes_on_reading(&dir, &info, &build, &compared)? {
        headline = identical_beginning(&compared);
    }
    if headline.mark == Mark::Violated && !build.has_this_simulator() {
        if info.status != Status::Running && dir.history_digest()? != info.digest {
            headline = Headline::violated(CHANGED, false);
        } else {
            headline = Headline::inconclusive(other_simulator(&build));
            checked = Some(check_run(&dir)?);
        }
    }
    let json = || {
        json!({
            "headline": headline,
            "same": headline.mark == Mark::Holds,
            "seed": info.seed,
            "simulator": { "recorded": build.simulator, "replayed": sim::REVISION },
            "check": checked.as_ref().map(|Checked { headline, json, .. }| {
                let mut json = json.clone();
                json["headline"] = json!(headline);
                json
            }),
            "same_lines": compared.same,
            "digest": compared.digest,
            "difference": compared.difference.as_ref().map(|(recorded, made)| json!({
                "line": compared.same + 1,
                "recorded": recorded,
                "replayed": made,
            })),
        })
    };
    let text = || {
        if let Some(Checked { headline: found, text, .. }) = &checked {
            let [headline, found] = [&headline, found].map(|line| wrap(&line.to_string(), 0, 2));
            return format!("{headline}\nThe stored history was checked instead:\n{found}\n{text}");
        }
        let recorded = (info.digest.clone(), compared.digest.clone());
        let (recorded, replayed) = compared.difference.as_ref().unwrap_or(&recorded);
        let details = match headline.mark {
            Mark::Violated => format!("  recorded  {recorded}\n  replayed  {replayed}\n"),
            Mark::Holds | Mark::Inconclusive => format!("SHA-256 {}\n", compared.digest),
        };
        wrap(&headline.to_string(), 0, 2) + &details + &RecordedRun::of(dir.path()).text()
    };
    args.output.print(json, text)?;
    args.ci.write_result(("replay", "same history"), &headline, text);
    Ok(Exit::of_headline(&headline))
}

/// Simulates the run again, up to the first difference.
fn repeat(dir: &RunDir, info: &RunInfo, quiet: bool) -> Result<Compared> {
    let workload = super::workloads::load(&dir.file("workload.toml"))?.to_simulated_spec()?;
    let mut comparison = Comparison::new(dir)?;
    let decided = comparison.decided();
    let mut progress = Progress::begin("replaying", 1000, quiet);
    let lines = Cell::new(0);
    let mut file = Counting { out: &mut comparison, lines: &lines };
    let recorder = Recorder::new(Some(&mut file)).only_to_file();
    simulate_with(&workload, info.seed, recorder, sim::Detail::History, &mut |now| {
        progress.set(now.permille(&workload.clients));
        // What a stopped run did not wait for may take days.
        !decided.get() && info.stopped_at.is_none_or(|at| lines.get() < u64::from(at))
    })?;
    comparison.finish().context("cannot read the history")
}

/// Counts the lines that a recorder writes, one at a time.
struct Counting<'a> {
    out: &'a mut Comparison,
    lines: &'a Cell<u64>,
}

impl Write for Counting<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        self.out.write_all(bytes)?;
        self.lines.set(self.lines.get() + u64::from(bytes.ends_with(b"\n")));
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        self.out.flush()
    }
}

/// Why simulating a run again does not give its history, as a clause; `None` if it does.
pub(super) fn why_not_repeatable(dir: &RunDir) -> Result<Option<String>> {
    let (info, build) = (dir.info()?, dir.build()?);
    let repeats = build.has_this_simulator()
        || repeat(dir, &info, true).is_ok_and(|again| headline(&again, &info).mark == Mark::Holds);
    Ok((!repeats).then(|| other_simulator(&build)))
}

/// Whether the whole history of another build was repeated, after which this one has further final reads. It waits for
/// replicas under more guarantees than releases up to 0.2.0 did.
fn goes_on_reading(
    dir: &RunDir,
    info: &RunInfo,
    build: &Build,
    compared: &Compared,
) -> Result<bool> {
    let has_ended = compared.difference.as_ref().is_some_and(|(recorded, _)| recorded.is_empty());
    let is_of_another = build.commit.as_deref() != Some(quorate_engine::support::version::commit());
    Ok(has_ended
        && is_of_another
        && info.status == Status::Finished
        && dir.history_digest()? == info.digest)
}

#[expect(clippy::disallowed_methods, reason = "this is about the simulator")]
fn identical_beginning(compared: &Compared) -> Headline {
    let lines = counted(compared.same, "line");
    Headline::holds(format!("Identical history: all {lines}, after which this version reads again"))
}

fn other_simulator(build: &Build) -> String {
    format!(
        "revision {} of the simulator made this run, and revision {} cannot repeat it",
        build.simulator,
        sim::REVISION
    )
}

/// Whether the replayed history is identical, as far as it was recorded.
#[expect(clippy::disallowed_methods, reason = "this is about the simulator")]
fn headline(compared: &Compared, info: &RunInfo) -> Headline {
    let (lines, seed) = (counted(compared.same, "line"), info.seed);
    let is_cut_short = match (&compared.difference, info.status) {
        // The histories must match up to the stop, at which all faults were healed at once.
        (Some(_), Status::Interrupted) => compared.same >= info.stopped_at.map_or(0, u64::from),
        // The run was killed, so its history may end anywhere, even in the middle of a line.
        (Some((recorded, _)), Status::Running) => !recorded.ends_with('}'),
        (None, Status::Running | Status::Interrupted) => true,
        (_, Status::Finished) => false,
    };
    match &compared.difference {
        _ if is_cut_short && compared.same == 0 => {
            Headline::inconclusive("the run was stopped before it recorded anything")
        }
        _ if is_cut_short => {
            Headline::holds(format!("Identical history: {lines} up to where the run was stopped"))
        }
        None if compared.digest == info.digest => {
            Headline::holds(format!("Identical history: seed {seed} reproduces {lines}"))
        }
        None => Headline::violated(CHANGED, false),
        Some(_) => {
            let text = format!("Different history: only the first {lines} match");
            Headline::violated(text, false)
        }
    }
}
