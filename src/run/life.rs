//! The life of a run, whichever command asks for it:
//!
//! 1. Store its description, and start its cluster.
//! 2. Let the runner apply the load and the faults, wait for recovery, read everything, and inspect the servers.
//! 3. Judge the history, and collect the caveats.
//! 4. Store the result, from which every later command reports.

use std::sync::mpsc::Sender;

use anyhow::{Context, Result};
use quorate_checker::{Assessment, Budget, Cancel, Conclusion, Event, Gap, History};
use quorate_harness::simulator::Detail;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::support::wording::counted;
use quorate_harness::world::{LiveError, Traffic, World, WorldKind};
use quorate_nodes::world::{ClusterSlot, Live, LiveSpec, RunPaths};
use quorate_workload::guarantee::Requirements;
use quorate_workload::{Target, Workload};

use crate::evidence::{NodeFailure, StoreEvidence};
use crate::judge::gate::{Marks, Shortfall, despite_shortfall};
use crate::judge::{
    Headline, Judged, Mark, Summary, gaps_of_streamed, judge, streamed, summarize, try_model,
};
use crate::record::Recorder;
use crate::runner::bounds::{Bounds, Cut};
use crate::runner::{
    Progress, Run, RunError, Stage, has_forbidden_line, run_with_notices, simulate_with,
    start_world,
};
use crate::store::{HistoryFile, RunDir, RunInfo, Status, workload_file};
use crate::timing::Timing;
use crate::verdict::{VerdictFile, caveats_of_run};

/// After the load, an impatient run searches the logs each time that it has waited so long.
const SEARCH_INTERVAL: Nanos = 10 * SECOND;

/// A run that is about to begin.
pub struct Life<'r> {
    pub workload: &'r Workload,
    pub dir: &'r RunDir,
    /// Has the world and the seed.
    pub info: RunInfo,
    pub paths: RunPaths,
    pub options: Options<'r>,
}

/// What a command can ask of a run besides its description.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "each is an option of its own")]
pub struct Options<'r> {
    /// What the user requires besides what the workload expects.
    pub required: Option<&'r Requirements>,
    /// What its settings lack of the default requirement.
    pub shortfall: Option<&'r Shortfall>,
    /// Checks the history while it is recorded, and stops at the first violation.
    pub until_violation: bool,
    /// Does not wait long for nodes once one has logged a forbidden line. A campaign does, since that line may be accepted.
    pub is_impatient: bool,
    /// Whether it belongs to a campaign, which judges what its runs have reached together.
    pub is_one_of_many: bool,
    /// Keeps the history out of memory, so that it is not checked at the end.
    pub record_only: bool,
    /// The limits on time and memory.
    pub bounds: Option<Bounds<'r>>,
    /// Gets sentences for the user: how long the run takes, and what it waits for.
    pub notices: Option<Sender<String>>,
    /// Where a campaign keeps its cluster between runs.
    pub slot: Option<&'r ClusterSlot>,
    /// Gets the events that are kept in memory.
    pub on_event: Option<&'r mut dyn FnMut(&Event)>,
}

/// Follows a run, and can stop it.
pub trait Observer {
    /// A real cluster has started. The runner uses the world that this returns.
    fn started(&mut self, world: Box<dyn World>) -> Box<dyn World> {
        world
    }

    /// Called regularly. Returns whether the run goes on.
    fn goes_on(&mut self, progress: Progress) -> bool;

    /// Whether a simulated run has used up its real time.
    fn is_out_of_time(&self) -> bool {
        false
    }

    /// The runner is done with a real cluster, which stops when it is dropped.
    fn ended(&mut self, _world: Box<dyn World>) {}

    /// The cluster has stopped, and the check of its history begins. Returns the budget of that check.
    fn begin_check(&mut self, run: &Run) -> Budget;

    fn checked_key(&mut self) {}
}

/// How a run has ended. Its directory has the same result.
pub enum Outcome {
    Checked(Box<Checked>),
    /// The history is only in its file. There is no headline unless something was seen during the run.
    Unchecked {
        run: Box<Run>,
        headline: Option<Headline>,
    },
    /// A node exited by itself, or broke the protocol of its interface.
    NodeFailed {
        error: LiveError,
        verdict: Box<VerdictFile>,
        /// The result of the history alone; `None` if that is only in its file.
        until_then: Option<Box<Checked>>,
    },
}

pub struct Checked {
    /// What is stored, with the headline and the caveats.
    pub verdict: VerdictFile,
    pub judged: Judged,
    /// `None` if nothing is required.
    pub marks: Option<Marks>,
    pub duration: Nanos,
    pub traffic: Traffic,
    pub timing: Timing,
    pub evidence: StoreEvidence,
    /// Whether the run stopped early, for any reason.
    pub was_stopped: bool,
    /// The limit that stopped it, if one did.
    pub cut: Option<Cut>,
}

impl Life<'_> {
    /// Carries out the run. If its cluster does not start, the cause of the error is a [`LiveError`].
    pub fn run(mut self, observer: &mut dyn Observer) -> Result<Outcome> {
        let (workload, dir) = (self.workload, self.dir);
        try_model(workload, self.paths.cancel)?;
        dir.replace("workload.toml", |out| {
            out.write_all(workload_file::text(workload, None).as_bytes())
        })?;
        // A run that is killed keeps this gap.
        dir.save_gaps(&[Gap::Unfinished])?;
        dir.save_info(&self.info)?;
        tracing::info!(dir = %dir.path().display(), "run started");

        let so_far = || format!("the history recorded so far is in {}", dir.path().display());
        let mut history = dir.history()?;
        let world = match self.info.world {
            WorldKind::Sim => None,
            kind if self.options.slot.is_some() => {
                let spec = LiveSpec::of(workload, kind).in_slot(self.options.slot);
                Some(observer.started(Box::new(
                    Live::launch(&self.paths, spec, self.info.seed).with_context(so_far)?,
                )))
            }
            kind => Some(observer.started(
                start_world(&self.paths, kind, workload, self.info.seed).with_context(so_far)?,
            )),
        };
        let (recorded, cut) = self.record(world, &mut history, observer);
        let digest = history.finish().context("cannot write the history");
        let mut run = recorded.with_context(so_far)?;
        if matches!(workload.target, Target::Installed(_)) {
            run.read_repeated_errors(workload, dir.path());
            run.search_logs(workload, dir.path());
            run.count_reached(workload, dir.path());
            run.evidence.is_one_of_many = self.options.is_one_of_many;
            run.ask_rule(workload, &self.paths);
        }
        self.save_end(&run, digest?)?;
        let (seed, failure) = (self.info.seed, run.evidence.node_failure.take());
        let outcome = if self.options.record_only {
            self.conclude_unchecked(run, cut)?
        } else {
            self.conclude(run, cut, observer)?
        };
        match failure {
            Some(failure) => after_node_failure((workload, seed), dir, failure, outcome),
            None => Ok(outcome),
        }
    }

    /// Drives the cluster, which is a simulated one if there is no `world`. Also returns the limit that stopped the run.
    fn record(
        &mut self,
        world: Option<Box<dyn World>>,
        history: &mut HistoryFile,
        observer: &mut dyn Observer,
    ) -> (Result<Run, RunError>, Option<Cut>) {
        let Options {
            until_violation, is_impatient, record_only, bounds, notices, on_event, ..
        } = &mut self.options;
        let mut recorder = Recorder::new(Some(history));
        if *until_violation {
            recorder = recorder.checking();
        }
        if *record_only {
            recorder = recorder.only_to_file();
        } else if let Some(on_event) = on_event {
            recorder = recorder.observed_by(*on_event);
        }
        let (workload, seed) = (self.workload, self.info.seed);
        let (mut cut, mut search_at) = (None, None);
        let watch = &mut |progress: Progress| {
            if *is_impatient && progress.stage != Stage::Faults {
                let due = search_at.get_or_insert(progress.now + SEARCH_INTERVAL);
                if progress.now >= *due {
                    if has_forbidden_line(workload, self.dir.path()) {
                        return false;
                    }
                    *due = progress.now + SEARCH_INTERVAL;
                }
            }
            cut = cut
                .or_else(|| bounds.as_mut()?.cut(progress))
                .or_else(|| observer.is_out_of_time().then_some(Cut::Time(progress.stage)));
            observer.goes_on(progress) && cut.is_none()
        };
        let run = match world {
            Some(mut world) => {
                let run =
                    run_with_notices(&mut *world, recorder, workload, seed, notices.take(), watch);
                observer.ended(world);
                run
            }
            None => simulate_with(workload, seed, recorder, Detail::TrafficTimeline, watch),
        };
        (run, cut)
    }

    fn save_end(&mut self, run: &Run, digest: String) -> Result<()> {
        self.info.digest = digest;
        self.info.events = run.history.event_count;
        self.info.stopped_at = run.stopped_at;
        self.info.status =
            if run.stopped_at.is_some() { Status::Interrupted } else { Status::Finished };
        if let Some(timeline) = &run.traffic_timeline {
            self.dir.replace("traffic.json", |out| Ok(serde_json::to_writer(out, timeline)?))?;
        }
        self.dir.save_info(&self.info)
    }

    /// A run that was cut short is checked too: it cannot be repeated, and a violation outranks an interruption.
    fn conclude(self, run: Run, cut: Option<Cut>, observer: &mut dyn Observer) -> Result<Outcome> {
        let Self { workload, dir, info, options, .. } = self;
        let (duration, traffic, timing) = (run.duration, run.traffic, run.timing.clone());
        let evidence = run.evidence.clone();
        let (was_stopped, budget) = (run.stopped_at.is_some(), observer.begin_check(&run));
        let mut judged = judge(workload, run, budget, || observer.checked_key());
        if let Some(cut) = cut
            && judged.headline.mark == Mark::Inconclusive
        {
            judged.headline = Headline::inconclusive(why_cut(cut));
        }
        let marks = options.required.map(|required| Marks::of_run(required, &judged));
        if let Some(marks) = &marks {
            judged.headline = marks.decide(judged.headline);
        }
        if let Some(shortfall) = options.shortfall {
            judged.headline = despite_shortfall(judged.headline, shortfall.why());
        }
        let mut verdict = VerdictFile::of_judged(
            workload,
            info.seed,
            duration,
            traffic,
            &timing,
            was_stopped,
            &judged,
        );
        verdict.missing_writes = evidence.missing_writes;
        verdict.caveats = caveats_of_run(workload, &timing, &evidence, &judged);
        let gaps = with_cut(&judged.grounds.gaps_of_history, cut);
        dir.save_gaps(&gaps)?;
        if let Some(gap) = gaps.first().filter(|_| judged.headline.mark == Mark::Inconclusive) {
            dir.end_history_with(gap)?;
            judged.certificate.events += 1;
        }
        verdict.save(dir)?;
        dir.replace("certificate.json", |mut out| judged.certificate.write(&mut out))?;
        Ok(Outcome::Checked(Box::new(Checked {
            verdict,
            judged,
            marks,
            duration,
            traffic,
            timing,
            evidence,
            was_stopped,
            cut,
        })))
    }

    fn conclude_unchecked(self, run: Run, cut: Option<Cut>) -> Result<Outcome> {
        self.dir.save_gaps(&with_cut(&gaps_of_streamed(self.workload, &run), cut))?;
        let headline = match (streamed(self.workload, &run), cut) {
            (Some(headline), _) if headline.mark == Mark::Violated => Some(headline),
            (_, Some(cut)) => Some(Headline::inconclusive(why_cut(cut))),
            (headline, None) => headline,
        };
        let headline = match self.options.shortfall {
            Some(shortfall) => {
                headline.map(|headline| despite_shortfall(headline, shortfall.why()))
            }
            None => headline,
        };
        Ok(Outcome::Unchecked { run: Box::new(run), headline })
    }
}

/// Puts the failure of a node before the outcome of the history that it has ended.
fn after_node_failure(
    (workload, seed): (&Workload, Seed),
    dir: &RunDir,
    failure: NodeFailure,
    outcome: Outcome,
) -> Result<Outcome> {
    let NodeFailure { node, problem, log } = &failure;
    let headline = Headline::violated(format!("BUG: node {node} {problem}"), false);
    let evidence = format!("The failure of {node}\n{log}");
    dir.save_failure(&headline.text, &evidence)?;
    let until_then = if let Outcome::Checked(checked) = outcome { Some(checked) } else { None };
    let verdict = match &until_then {
        Some(checked) => checked.verdict.clone(),
        None => VerdictFile::of_unchecked(workload, seed),
    };
    let verdict = Box::new(verdict.with_node_failure(headline, &evidence));
    verdict.save(dir)?;
    Ok(Outcome::NodeFailed { error: failure.into(), verdict, until_then })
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

/// The gaps of a run, with the reason why it was stopped.
fn with_cut(gaps: &[Gap], cut: Option<Cut>) -> Vec<Gap> {
    let is_stopped = gaps.iter().any(|gap| matches!(gap, Gap::Stopped { .. }));
    let why = cut.filter(|_| is_stopped).map(|cut| Gap::Untested(why_cut(cut)));
    why.into_iter().chain(gaps.iter().cloned()).collect()
}

/// The history of a run: of registers, and of other objects.
pub type Recorded = (History, Vec<Event>, Vec<Gap>);

/// Judges one round of a benchmark; `None` if it was cancelled. Its cluster outlasts it, so it has only the steps 2 and 3.
/// Its history is returned if it breaks the guarantee.
pub fn conclude_benchmark(
    workload: &Workload,
    run: Run,
    cancel: Cancel,
) -> Option<(Summary, Assessment, Option<Recorded>)> {
    let (history, events) = (run.history.clone(), run.events.clone());
    let summary = summarize(workload, run, Budget { cancel, ..Budget::GENEROUS });
    let is_broken = summary.grounds.guarantee.conclusion() == Conclusion::Violation;
    // A run without final reads may end during a partition, which loses no data.
    let assessment = summary
        .grounds
        .guarantee
        .clone()
        .excusing(|gap| matches!(gap.innermost(), Gap::NoReadAfterFaults(_)));
    let history = is_broken.then_some((history, events, summary.grounds.gaps_of_history.clone()));
    (is_broken || !cancel.is_requested()).then_some((summary, assessment, history))
}
