//! One real run of a campaign or a regression test, as a row.

use std::cell::RefCell;
use std::fs;
use std::path::Path;
use std::rc::Rc;

use anyhow::{Context, Result};
use quorate_checker::{Assessment, Budget, Cancel, Verdict};
use quorate_harness::nemesis::FaultKind;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::support::warnings::warn;
use quorate_harness::world::{LiveError, World, WorldKind};
use quorate_nodes::world::{ClusterSlot, MERGED_LOG, RunPaths};
use quorate_run::judge::{Judgement, NODE_FAILURE, Summary};
use quorate_run::life::{Checked, Life, Observer, Options, Outcome};
use quorate_run::runner::{Progress, Run};
use quorate_run::store::{RunDir, RunInfo};
use quorate_run::support::lines::lines;
use quorate_workload::{POWER_FAILURE, Target, Workload};
use rustc_hash::FxHashSet;

use super::affected::Affected;
use super::coverage::Coverage;
use super::episodes::{self, Turn};
use super::near::{Measured, Notes};
use super::{Finished, LiveCampaign, NEAR_MISSES, causes, folder};
use crate::torture::Row;
use crate::torture::impact::{self, Impact};
use crate::torture::simulated::trial::{SEPARATOR, evidence, evidence_of, note_expected, overlaps};

/// The final reads of a run take longer than this.
const SKEW_KEPT_MAX: Nanos = 2 * SECOND;

/// What a campaign learns from a run besides its result.
struct Feedback<'w> {
    workload: &'w Workload,
    dir: &'w RunDir,
    cancel: Cancel,
    on_start: &'w dyn Fn(),
    notes: Rc<RefCell<Notes>>,
    /// Whether the cluster goes on to the next run.
    is_shared: bool,
    /// The servers with their data, until it is known whether the run has failed.
    world: Option<Box<dyn World>>,
    covered: FxHashSet<u64>,
    ops: u64,
    impact: Impact,
    turns: Vec<Turn>,
}

impl Observer for Feedback<'_> {
    fn started(&mut self, world: Box<dyn World>) -> Box<dyn World> {
        (self.on_start)();
        Box::new(Measured::new(world, self.workload.config.n, Rc::clone(&self.notes)))
    }

    fn ended(&mut self, mut world: Box<dyn World>) {
        if let Some(servers) = world.servers() {
            if !self.is_shared {
                servers.halt();
            }
            self.world = Some(world);
        }
    }

    fn goes_on(&mut self, _: Progress) -> bool {
        !self.cancel.is_requested()
    }

    fn begin_check(&mut self, run: &Run) -> Budget {
        (self.covered, self.ops) = (overlaps(run), run.op_count() as u64);
        self.impact = impact::before_check(self.workload, run);
        self.turns = episodes::turns(
            self.workload,
            run,
            &self.notes.borrow().faults,
            lines(&self.dir.file(MERGED_LOG)),
        );
        Budget::GENEROUS
    }
}

impl LiveCampaign {
    /// Runs a workload in the directory `path`; `None` if it was cancelled.
    pub(crate) fn run(
        &self,
        workload: &Workload,
        seed: Seed,
        path: &Path,
    ) -> Result<Option<Finished>> {
        self.run_on(None, (workload, seed), path, &|| {})
    }

    /// The same. A runbook ends all its faults, so it takes the cluster in `slot`, and leaves it there for the next run.
    pub(super) fn run_keeping(
        &self,
        slot: &ClusterSlot,
        workload: &Workload,
        seed: Seed,
        path: &Path,
    ) -> Result<Option<Finished>> {
        let can_share = workload
            .real()
            .and_then(|real| real.system.upkeep?.node_settings(real.spec()))
            .is_some();
        let Some(runbook) = workload.runbook().filter(|_| can_share) else {
            slot.clear();
            return self.run(workload, seed, path);
        };
        let run = self.run_on(Some(slot), (workload, seed), path, &|| {});
        let is_sound = matches!(&run, Ok(Some(Finished { row, is_complete: true, .. })) if row.judgement.as_deref() != Some(Judgement::Broken.name()));
        // A node never takes back a timestamp, so a clock that was far ahead would reach into the next run.
        // And it only rebuilds a keyspace once.
        if !is_sound || runbook.largest_skew() > SKEW_KEPT_MAX || runbook.has_rebuild() {
            slot.clear();
        }
        run
    }

    /// Calls `on_start` when the cluster is ready.
    pub(crate) fn run_on(
        &self,
        slot: Option<&ClusterSlot>,
        (workload, seed): (&Workload, Seed),
        path: &Path,
        on_start: &dyn Fn(),
    ) -> Result<Option<Finished>> {
        let in_dir = || format!("the run in {} failed", path.display());
        let (dir, cancel) = (RunDir::create_at(path)?, self.cancel);
        let world = if matches!(workload.target, Target::Installed(_)) {
            WorldKind::Netns
        } else {
            WorldKind::Processes
        };
        let life = Life {
            workload,
            dir: &dir,
            info: RunInfo::begin(world, seed),
            paths: RunPaths { cancel, ..RunPaths::new(self.program.clone(), path.to_owned()) },
            // A run usually goes on after a violation, or a bug that shows early would hide all others.
            options: Options { slot, is_one_of_many: true, ..Options::default() },
        };
        let mut feedback = Feedback {
            workload,
            cancel,
            on_start,
            notes: Rc::default(),
            is_shared: slot.is_some(),
            world: None,
            covered: FxHashSet::default(),
            ops: 0,
            impact: Impact::new(),
            dir: &dir,
            turns: Vec::new(),
        };
        let outcome = match life.run(&mut feedback) {
            Err(error) if matches!(error.downcast_ref(), Some(LiveError::Interrupted)) => {
                return Ok(None);
            }
            outcome => outcome.with_context(in_dir)?,
        };
        let (notes, mut world) = (feedback.notes.take(), feedback.world.take());
        fs::write(dir.file(NEAR_MISSES), serde_json::to_string(&notes.misses)?)
            .with_context(in_dir)?;
        let (checked, failure) = match outcome {
            Outcome::Checked(checked) => (checked, None),
            Outcome::NodeFailed { error, until_then: Some(checked), .. } => {
                fs::write(dir.file("error.txt"), format!("{error}\n")).with_context(in_dir)?;
                (checked, Some(error))
            }
            Outcome::Unchecked { .. } | Outcome::NodeFailed { .. } => {
                unreachable!("a campaign keeps its histories in memory")
            }
        };
        let (positions, affected) = (causes::positions(&checked), Affected::of(workload, &checked));
        let run = finished((workload, seed), &dir, (*checked, failure), feedback)?;
        let Some(mut run) = run else { return Ok(None) };
        if run.row.is_failure() {
            let history = lines(&dir.file("history.jsonl"));
            run.row.faults_before =
                causes::faults_before(workload, &run.row.found, &positions, history);
        }
        if let Some(servers) = world.as_mut().and_then(|world| world.servers()) {
            run.logged = Coverage::of(lines(&dir.file(MERGED_LOG)));
            // The finding must be reported even if its folder is incomplete.
            if run.row.is_failure()
                && let Err(error) = folder::fill(
                    &dir,
                    (workload, seed),
                    (&run, affected, &positions),
                    &notes.faults,
                    servers,
                )
            {
                tracing::warn!("{} lacks some files of its finding: {error:#}", path.display());
            }
        }
        Ok(Some(run))
    }
}

/// `None` if the run was cancelled before it showed a violation.
fn finished(
    (workload, seed): (&Workload, Seed),
    dir: &RunDir,
    (checked, failure): (Checked, Option<LiveError>),
    Feedback { cancel, covered, ops, impact, turns, .. }: Feedback<'_>,
) -> Result<Option<Finished>> {
    let Checked { verdict, judged, timing, was_stopped, .. } = checked;
    let injected =
        judged.evidence.faults.iter().map(|(kind, seen)| (kind.to_string(), seen.times)).collect();
    let summary = Summary::of(workload, judged);
    let grounds = &summary.grounds;
    let mut row = Row::of(&summary, seed, ops).with_impact(impact);
    let known = row.circumstances.get_or_insert_default();
    (known.caveats, known.injected) = (Some(verdict.caveats), injected);
    known.successes = Some(summary.evidence.outcomes.values().map(|outcomes| outcomes.ok).sum());
    known.quorums = checked.evidence.quorums;
    known.reached.clone_from(&checked.evidence.reached);
    known.first_reached.clone_from(&checked.evidence.first_reached);
    if workload.is_probe() {
        // Its time may have ended before some faults. The power fails before any node is killed.
        known.faults.retain(|kind| {
            known.injected.contains_key(if kind == POWER_FAILURE {
                FaultKind::CRASH.name
            } else {
                kind
            })
        });
    }
    note_expected(&mut row, workload, &summary);
    let of_servers = grounds.defects.iter().map(|found| &found.explanation);
    let mut evidence = evidence(&summary, of_servers.chain(summary.explanations()));
    if let Some(failure) = &failure {
        evidence = add_node_failure(&mut row, workload, failure, &evidence);
    } else if row.is_failure() {
        dir.save_failure(&summary.headline.text, &evidence)?;
    } else if row.inconclusive.is_some()
        && !was_stopped
        && !cancel.is_requested()
        && workload.has_declared_guarantee()
        && let Some((text, _)) = timing.service.frequent_errors().first()
    {
        warn(&format!(
            "an inconclusive run had the unknown error `{text}`; `quorate run` says how to classify it"
        ));
    }
    let is_shown = summary.verdict == Verdict::Invalid || !grounds.defects.is_empty();
    let is_violated = failure.is_some() || row.is_failure() && is_shown;

    let has_failed_step = checked.evidence.failed_step.is_some();
    let is_complete = !was_stopped && !cancel.is_requested() && !has_failed_step;
    Ok((is_violated || is_complete || has_failed_step).then_some(Finished {
        row,
        covered,
        logged: Coverage::default(),
        turns,
        is_complete,
        evidence,
    }))
}

/// Makes the failure of a node the first finding of its run, before those of the history. Returns the evidence of all.
fn add_node_failure(
    row: &mut Row,
    workload: &Workload,
    failure: &LiveError,
    evidence: &str,
) -> String {
    // An anomaly that the guarantee allows must not become a finding, now that the run has failed.
    let of_history: Vec<String> = row.failures(workload).into_iter().map(str::to_owned).collect();
    let of_history = of_history.into_iter().filter(|finding| row.found.contains(finding));
    let (mut found, mut parts) = (vec![NODE_FAILURE.to_owned()], vec![failure.to_string()]);
    for finding in of_history {
        parts.push(evidence_of(evidence, row, &finding).to_owned());
        found.push(finding);
    }
    if found.len() == 1 {
        row.judgement = None;
    }
    (row.found, row.expected) = (found, Some(false));
    let mut failed = Assessment::default();
    failed.add_keys(0, 1);
    *row = row.clone().assessed(failed);
    parts.join(SEPARATOR)
}
