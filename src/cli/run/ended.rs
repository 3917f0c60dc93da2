//! Prints the outcome of `quorate run`, and writes its page.

use anyhow::{Context, Result};
use quorate_checker::{Conclusion, Gap};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::Object;
use quorate_harness::support::escape::shell_path;
use quorate_harness::support::time::show_duration;
use quorate_harness::world::{LiveError, WorldKind};
use quorate_knowledge::explain::Requirements;
use quorate_knowledge::workloads::RunSpec;
use quorate_output::report::{
    Contexts, Document, Rank, RunText, Screen, TraceBuilder, VerdictFile, counted, entry,
    last_faults, run_screen, wrap,
};
use quorate_runs::judge::{Headline, checked_as};
use quorate_runs::life::Checked;
use quorate_runs::run::{Cut, Run};
use quorate_runs::store::{RunDir, RunInfo};
use quorate_runs::support::extra;

use super::{RunArgs, again};
use crate::cli::next::{Next, Tested, ended, ended_on_screen, for_budget};
use crate::cli::vocabulary::Retyped;
use crate::cli::{Exit, failure_page, print, report};

pub(super) struct Ended<'a> {
    pub(super) args: &'a RunArgs,
    pub(super) workload: &'a RunSpec,
    pub(super) required: Option<&'a Requirements>,
    pub(super) dir: &'a RunDir,
    pub(super) info: &'a RunInfo,
    /// Whether the user has asked the run to stop.
    pub(super) was_interrupted: bool,
}

impl Ended<'_> {
    pub(super) fn print(&self, checked: &Checked, trace: TraceBuilder) -> Result<Exit> {
        let Checked { verdict, judged, .. } = checked;
        self.args.write_for_ci(self.workload, verdict);
        let contexts = extra::attempt("drawing", || {
            report::write_into(
                self.dir,
                verdict.clone(),
                judged.certificate.clone(),
                trace.finish(),
            )
        });
        let contexts = contexts.unwrap_or_default();
        self.args.output.print(
            || verdict,
            || {
                ended_on_screen(
                    &self.screen(checked, &contexts),
                    self.args.details,
                    &verdict.headline,
                    |line| self.next(checked, line),
                )
            },
        )?;
        self.args.write_page(self.dir);
        Ok(Exit::of_headline(&verdict.headline))
    }

    fn next(&self, checked: &Checked, line: Retyped) -> Option<Next> {
        let Self { args, workload, dir, info, .. } = *self;
        let (headline, guarantee) = (&checked.verdict.headline, &checked.grounds.guarantee);
        let is_simulated = info.world == WorldKind::Sim;
        // A script and a runbook determine their settings and their length.
        if workload.script.is_some() || workload.runbook().is_some() {
            let purpose = "The workload expects an anomaly. This tests its guarantee instead";
            return if workload.expect.is_found() {
                Next::checked(purpose, &line.with("expect", "promise"))
            } else {
                Some(Next::page(dir.path()))
            };
        }
        let is_timed = !is_simulated || args.duration.is_some() && workload.clients.pace.is_some();
        let time = is_timed.then(|| checked.duration.min(workload.clients.time_limit));
        let ops = if args.duration.is_some() { 0 } else { workload.clients.ops };
        let longer = Tested { workload, line: line.without(&["time-limit"]) }.lengthened(ops, time);
        let tested = Tested { workload, line };
        // With other settings more operations may fail, so a run that was just long enough may not be.
        let is_short = (1..100).contains(&ops) && !workload.has_fixed_steps();
        let enough = if guarantee.gaps().is_empty() && !is_short { &tested } else { &longer };
        let shrink = || {
            Next::new(
                "This reduces the failure to a few steps",
                format!("quorate shrink {}", shell_path(dir.path())),
            )
        };
        let is_bug = checked.grounds.is_bug;
        if headline.exit_code() == 1 && (is_bug || !workload.expect.is_found()) {
            let of_settings = (!is_bug && !checked.grounds.has_too_much_downtime)
                .then(|| enough.after_violation())
                .flatten();
            return of_settings
                .or((is_simulated && !checked.judged.violations.is_empty()).then(shrink))
                .or(Some(Next::page(dir.path())));
        }
        if self.was_interrupted {
            return Some(Next::new("This runs it again", tested.line));
        }
        if let Some(Cut::Memory { .. }) = checked.cut {
            return Next::checked(
                "This needs less memory",
                &tested.line.with("record-only", "").with("until-violation", ""),
            );
        }
        if checked.grounds.needs_larger_budget {
            return for_budget(&tested.line, args.budget.budget);
        }
        if workload.config.n == 1
            && is_simulated
            && matches!(guarantee.gaps(), [Gap::FaultMissed(_), ..])
        {
            return Next::checked(
                "Only one node is simulated, so there is no link to cut. This kills it instead",
                &longer.line.with("nemesis", "crash"),
            );
        }
        if let [first, _, ..] = &workload.nemesis[..]
            && matches!(guarantee.gaps(), [Gap::NoProgress { .. }, ..])
        {
            return Next::checked(
                "With one kind of fault, the cluster has more time to recover",
                &longer.line.with("nemesis", first.kind.name),
            );
        }
        let is_undecided = matches!(guarantee.conclusion(), Conclusion::Undecided(_));
        // Without faults, a store that has stopped serving will not serve a longer run either.
        if is_undecided
            && !is_simulated
            && workload.nemesis.is_empty()
            && !guarantee.gaps().is_empty()
            && checked.cut.is_none()
        {
            return Some(Next::page(dir.path()));
        }
        enough
            .without_guarantee()
            .or_else(|| enough.without_deletes().filter(|_| is_undecided))
            .or_else(|| longer.after_too_little())
    }

    /// The failure of a user's server has the exit code of a violation. For other nodes, scripts rely on the code of an error.
    pub(super) fn print_node_failure(
        &self,
        error: LiveError,
        stored: &VerdictFile,
    ) -> Result<Exit> {
        let Self { args, workload, dir, info, .. } = *self;
        let path = dir.path().display();
        let of_page = if args.keep.record_only {
            None
        } else {
            failure_page::try_to_write(dir.path(), &workload.name)
        };
        let result = of_page.as_ref().unwrap_or(stored);
        args.write_for_ci(workload, result);
        if args.keep.record_only || workload.own_server().is_none() {
            return Err(error).with_context(|| format!("the history recorded so far is in {path}"));
        }
        let mut body = String::new();
        body.extend(
            stored
                .breach
                .iter()
                .map(|failure| format!("\n{}\n{}\n\n", failure.title, failure.timeline)),
        );
        body += &last_faults(dir.path());
        if let Some(title) = result.first_violation()
            && workload.promise().condition == Condition::Linearizable
        {
            entry(
                &mut body,
                "also",
                &format!("the history until then is not linearizable: {title}"),
            );
        }
        let (text, again) = (Document::from(result).with_body(&body).text(), again(dir, info));
        let files = files(dir, &again).whole();
        args.output.print(
            || result,
            || ended(text + &files, &result.headline, |_| Some(Next::page(dir.path()))),
        )?;
        args.write_page(dir);
        Ok(Exit::of_headline(&result.headline))
    }

    /// Prints the result of a run whose history is not in memory.
    pub(super) fn print_unchecked(&self, run: &Run, headline: Option<Headline>) -> Result<Exit> {
        let Self { workload, dir, .. } = *self;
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
        if !self.args.output.hides_progress() {
            print(&text)?;
        }
        Ok(headline.map_or(Exit::AsExpected, |headline| Exit::of_headline(&headline)))
    }

    /// The result for the terminal, with the command that repeats the run.
    fn screen(&self, checked: &Checked, contexts: &Contexts) -> Screen {
        let Self { args, workload, dir, info, .. } = *self;
        let (timing, caveats) = (&checked.timing, &checked.verdict.caveats);
        let measured = (checked.duration, checked.traffic, timing);
        // A workload file says itself which store it has.
        let store = workload
            .store_in_words()
            .filter(|_| args.workload.is_none())
            .map(|store| format!(" ({store})"));
        let levels = workload.database.as_ref().map(|database| database.choice().levels_in_words());
        let levels = &levels.or(store).unwrap_or_default();
        let shown = RunText {
            caveats,
            levels,
            required: self.required.zip(checked.marks.as_ref()),
            grounds: Some(&checked.grounds),
            world: Some(info.world),
            is_detailed: args.details,
        };
        let mut screen = run_screen(workload, info.seed, measured, &checked.judged, shown);
        *screen.optional(Rank::Helpful) += &contexts.text();
        if let Some(cut) = checked.cut {
            *screen.part() += &format!("\n{}", wrap(&what_helps(cut), 0, 0));
        } else if checked.was_stopped {
            let by = if self.was_interrupted {
                "interrupted"
            } else if checked.judged.violations.is_empty() {
                "stopped early"
            } else {
                "stopped at the first violation"
            };
            *screen.part() +=
                &format!("\nThe run was {by}; the result covers everything up to then.\n");
        }
        if info.world != WorldKind::Sim && !timing.text().is_empty() {
            let out = screen.optional(Rank::Background);
            out.push('\n');
            entry(out, "took", &format!("{}.", timing.text()));
            if timing.quantiles().any(|(_, times)| times.p99 > 2 * workload.sim.timeout) {
                entry(
                    out,
                    "",
                    "These times include the wait for a free client, when the cluster fell behind the rate.",
                );
            }
        }
        let mut again = again(dir, info);
        if workload.target.is_existing() {
            again = again.replace(" --world processes", "");
        }
        screen.optional(Rank::Background).push('\n');
        if args.ops.is_none()
            && !checked.was_stopped
            && args.time_limit.is_some_and(|limit| checked.duration < limit / 2)
        {
            entry(
                screen.part(),
                "note",
                "The operations of the workload were done long before --time-limit; --duration runs for a given time.",
            );
        }
        screen.append(files(dir, &again));
        screen
    }
}

/// Where a run is, and the command that repeats it.
fn files(dir: &RunDir, again: &str) -> Screen {
    let mut screen = Screen::from(format!("run          {}\n", dir.path().display()));
    let page = dir.file("report.html");
    if page.exists() {
        *screen.optional(Rank::Important) += &format!("report       {}\n", page.display());
    }
    *screen.optional(Rank::Helpful) += &format!("reproduce    {again}\n");
    screen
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
