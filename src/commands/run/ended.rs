//! The answer of `quorate run`, and its page.

use std::path::Path;

use quorate_checker::Conclusion;
use quorate_harness::protocol::Object;
use quorate_harness::support::escape::{shell_path, shell_word};
use quorate_harness::support::time::show_duration;
use quorate_harness::support::warnings;
use quorate_harness::support::wording::sentence;
use quorate_harness::world::WorldKind;
use quorate_output::report::{
    Contexts, RunReport, Subject, TraceBuilder, VerdictFile, counted, entry, first_story, junit,
    junit_of, last_faults, markdown, outcomes, stored_answer, wrap,
};
use quorate_output::view;
use quorate_run::answer::{Answer, Facts, PUBLISHED, Rank};
use quorate_run::evidence::RuleAnswer;
use quorate_run::judge::{Headline, Mark, checked_as};
use quorate_run::known_bugs::{Symptoms, resembled};
use quorate_run::life::Checked;
use quorate_run::runner::Run;
use quorate_run::runner::bounds::Cut;
use quorate_run::store::{RunDir, RunInfo};
use quorate_run::story::Story;
use quorate_run::support::extra;
use quorate_run::trace::Trace;
use quorate_workload::Workload;

use crate::Reply;
use crate::files::CiFiles;
use crate::history::repeat::again;
use crate::pages::{failure_page, write_into};
use crate::request::resolve::Resolved;
use crate::run::SingleRun;

/// A run that has ended.
pub struct Ended<'a> {
    pub args: &'a SingleRun,
    pub test: Resolved,
    pub dir: RunDir,
    pub info: RunInfo,
    /// Whether the user has asked the run to stop.
    pub was_interrupted: bool,
}

/// The answer of a run that was checked, with what its page needs.
pub struct Told {
    pub answer: Answer,
    pub verdict: VerdictFile,
    trace: Trace,
    contexts: Contexts,
}

impl Ended<'_> {
    /// Finds the causes of what the check has found, and stores the answer.
    pub fn tell(&self, checked: &Checked, trace: TraceBuilder) -> Told {
        let (mut verdict, trace) = (checked.verdict.clone(), trace.finish());
        verdict.caveats.warnings = warnings::so_far();
        let (story, contexts) =
            extra::attempt("explaining", || Ok(self.causes(checked, &trace))).unwrap_or_default();
        let mut answer = self.answer(checked, &verdict, story.as_ref(), &contexts);
        let has_crash = checked.evidence.has_excused_crash();
        let symptoms = Symptoms { has_crash, has_wrong_data: checked.judged.grounds.is_bug };
        answer.facts.entries(
            Rank::Decides,
            PUBLISHED,
            &resembled(&self.test.workload, self.dir.path(), symptoms),
        );
        let has_counterexample =
            checked.judged.grounds.expectation.conclusion() == Conclusion::Violation;
        answer.facts.append(self.test.shortfall_facts(has_counterexample));
        // Every later view of this run, such as its page, shows these facts.
        verdict.facts = answer.facts.essential();
        extra::attempt("writing", || verdict.save(&self.dir));
        Told { answer, verdict, trace, contexts }
    }

    /// Writes the files for CI and then the page, whose drawing may take long. Returns what the page shows.
    pub fn write(
        &self,
        checked: &Checked,
        told: Told,
        ci: &CiFiles,
    ) -> (Answer, VerdictFile, Option<Subject>) {
        let Told { answer, verdict, trace, contexts } = told;
        let mut summary = answer.clone();
        summary.facts.table(Rank::Background, outcomes(&verdict));
        summary.facts.append(self.files());
        ci.write(
            &junit_of(&self.test.workload.name, &verdict, &summary),
            &view::markdown(&summary),
        );
        let certificate = checked.judged.certificate.clone();
        let page = extra::attempt("drawing", || {
            write_into(&self.dir, verdict.clone(), certificate, trace, &contexts)
        });
        (answer, verdict, page)
    }

    /// Where it is, and the command that repeats it.
    pub fn files(&self) -> Facts {
        files(&self.dir, &self.info, &self.test.workload)
    }

    /// What the simulator, or else the logs of real nodes, can tell of the counterexamples.
    fn causes(
        &self,
        Checked { verdict, judged, .. }: &Checked,
        trace: &Trace,
    ) -> (Option<Story>, Contexts) {
        let is_told = self.info.world == WorldKind::Sim && verdict.headline.mark == Mark::Violated;
        let story = is_told
            .then(|| first_story(&self.test.workload, self.info.seed, judged, trace))
            .flatten();
        (story, Contexts::read(self.dir.path(), Path::new(""), verdict, &judged.certificate, trace))
    }

    /// The answer of a run in which a node has ended by itself. That is a bug, whoever has written the node.
    pub fn after_node_failure(&self, stored: &VerdictFile, ci: &CiFiles) -> Reply {
        let (workload, dir) = (&self.test.workload, self.dir.path());
        let of_page = if self.args.record_only {
            None
        } else {
            failure_page::try_to_write(dir, &workload.name)
        };
        let result = of_page.as_ref().unwrap_or(stored);
        ci.write(&junit(&workload.name, result), &markdown(&workload.name, result));
        let mut answer = stored_answer(result);
        answer.facts.entries(Rank::Decides, "last faults", &last_faults(dir));
        answer.facts.entries(
            Rank::Decides,
            PUBLISHED,
            &resembled(workload, dir, Symptoms { has_crash: true, has_wrong_data: false }),
        );
        answer.facts.append(self.files());
        Reply::new(&workload.name, answer, serde_json::json!(result))
    }

    /// The result of a run whose history is not in memory.
    pub fn unchecked(&self, run: &Run, headline: Option<&Headline>) -> String {
        let (workload, dir) = (&self.test.workload, &self.dir);
        let mut text = String::new();
        if let Some(headline) = headline {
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
            Object::Own(own) => format!("--model-command {}", shell_word(&own.model)),
            other => format!("--model {}", checked_as(other).name()),
        };
        let history = shell_path(dir.file("history.jsonl"));
        text + &format!("\nrun          {path}\ncheck        quorate check {history} {how}\n")
    }

    fn answer(
        &self,
        checked: &Checked,
        verdict: &VerdictFile,
        story: Option<&Story>,
        contexts: &Contexts,
    ) -> Answer {
        let (args, workload, info) = (self.args, &self.test.workload, &self.info);
        let (timing, evidence) = (&checked.timing, &checked.evidence);
        let report = RunReport {
            workload,
            seed: info.seed,
            world: Some(info.world),
            duration: checked.duration,
            traffic: checked.traffic,
            timing,
            evidence,
            result: &checked.judged,
            caveats: &verdict.caveats,
            required: self.test.stated.as_ref().zip(checked.marks.as_ref()),
            story,
            contexts,
        };
        let mut answer = report.answer();
        if let Some(RuleAnswer::Valid(reason)) = &evidence.rule {
            let colon = if reason.is_empty() { "" } else { ": " };
            let mut lines = vec![format!("It finds nothing wrong{colon}{reason}.")];
            lines.extend(evidence.own_operations.iter().map(|(name, outcomes)| {
                format!("`{name}` succeeded in {} of {} tries.", outcomes.succeeded, outcomes.sent)
            }));
            answer.facts.entry(Rank::Decides, "own rule", &lines.join(" "));
        }
        let mut warnings = Vec::from_iter(checked.cut.map(what_helps));
        if checked.was_stopped && checked.cut.is_none() {
            let by = if self.was_interrupted {
                "interrupted"
            } else if checked.judged.violations.is_empty() {
                "stopped early"
            } else {
                "stopped at the first violation"
            };
            warnings.push(format!("The run was {by}; the result covers everything up to then."));
        }
        if args.ops.is_none()
            && args.duration.is_none()
            && !checked.was_stopped
            && args
                .time_limit
                .is_some_and(|limit| info.world == WorldKind::Sim || checked.duration < limit / 2)
        {
            let text = "The operations of the workload were done before --time-limit; --duration runs for a given time.";
            warnings.push(text.to_owned());
        }
        answer.facts.warn(&warnings);
        if info.world != WorldKind::Sim {
            answer.facts.entry(Rank::Background, "took", &sentence(&timing.text()));
            if timing.quantiles().any(|(_, times)| times.p99 > 2 * workload.sim.timeout) {
                let text = "These times include the wait for a free client, when the cluster fell behind the rate.";
                answer.facts.entry(Rank::Background, "took", text);
            }
        }
        answer
    }
}

/// Where a run is, and the command that repeats it.
fn files(dir: &RunDir, info: &RunInfo, workload: &Workload) -> Facts {
    let (mut facts, page) = (Facts::default(), dir.file("report.html"));
    facts.code(Rank::Decides.only_if(!page.exists()), "run", &dir.path().to_string_lossy());
    if page.exists() {
        facts.code(Rank::Decides, "report", &page.to_string_lossy());
    }
    let mut again = again(dir, info);
    if workload.target.is_existing() {
        again = again.replace(" --world processes", "");
    }
    facts.code(Rank::Decides, "reproduce", &again);
    facts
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
