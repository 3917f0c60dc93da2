//! Judges a run against the guarantee of its configuration: the headline and the evidence behind it.

mod beyond_rule;
mod beyond_values;
mod certificate;
mod checked_files;
mod corruption;
mod data_centres;
mod decision;
mod defects;
mod downtime;
mod durability;
mod ending;
mod evidence;
mod examine;
mod final_values;
mod findings;
pub mod found;
mod gaps;
pub mod gate;
mod guarantee;
mod headline;
mod hierarchy;
mod history;
mod last_reads;
mod nodes;
mod objects;
mod quorums;
pub mod repository;
mod separate;
mod staleness;
mod summary;
mod symptoms;
mod totals;
mod vanished;
mod versions;

use std::collections::BTreeMap;

use quorate_checker::{
    Anomaly, Budget, Cancel, Certificate, Consistency, Explanation, Finding, Gap, History,
    LoadedHistory, RegisterOptions, Until, Verdict,
};
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::Object;
use quorate_harness::scheduler::Scheduler;
use quorate_workload::{Expectation, NamedAnomaly, Symptoms, Workload};
use serde::{Deserialize, Serialize};

use self::totals::{Keys, Totals};
use crate::runner::{FinalReads, Recovery, Run};
use beyond_rule::Unkept;
use beyond_values::{BeyondValues, gaps_beyond_values};
use defects::Defect;
use durability::Unreturned;
use ending::Ending;
use final_values::FinalValues;
use findings::Findings;
use gaps::Witnesses;
use guarantee::Guarantee;

pub use certificate::{KeyCounts, of_certificate};
pub use checked_files::{CheckedFiles, assess_recorded, has_open_end};
pub use corruption::{DIVERGED, REPORTED, STUCK};
pub use data_centres::InDataCentre;
pub use defects::{DEFECTS, UNAVAILABLE, cause_in};
pub use downtime::{FaultCost, Outage};
pub use durability::DurabilityResult;
pub use evidence::{Evidence, FaultEvidence, NO_RESPONSE, Outcomes};
pub use examine::{combined, examine, examine_model};
pub use findings::Grounds;
pub use found::NODE_FAILURE;
pub use guarantee::{OUT_OF_BUDGET, in_words};
pub use headline::{Headline, Mark, NO_FAULTS, Standing};
pub use hierarchy::{Hierarchy, Row};
pub use history::{CheckedProperty, named_anomalies, untested};
pub(crate) use objects::try_model;
pub use objects::{checked_as, read_as};
pub(crate) use quorums::{TOO_FEW_REPLICAS, as_set};
pub use staleness::{OverallStaleness, OverallTimes};
pub(crate) use summary::gaps_of_streamed;
pub use summary::{Summary, streamed, summarize};
pub use symptoms::{stale_reads, symptoms};

/// The findings compared with the guarantee.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Judgement {
    /// The strongest condition is guaranteed (linearizability; for queues, no lost elements) and held.
    Kept,
    /// The guarantee was violated: a bug.
    Broken,
    /// Linearizability is not guaranteed and was violated.
    WeakerByDesign,
    /// Linearizability is not guaranteed, but was not violated in this run.
    NotShown,
    /// The check ran out of budget.
    Undecided,
}

impl Judgement {
    /// The name used in reports and stores.
    pub fn name(self) -> &'static str {
        match self {
            Self::Kept => "kept",
            Self::Broken => "broken",
            Self::WeakerByDesign => "weaker by design",
            Self::NotShown => "not shown",
            Self::Undecided => "undecided",
        }
    }

    fn of(
        (object, condition): (Object, Condition),
        verdict: Verdict,
        guarantee: &Guarantee,
    ) -> Self {
        match (guarantee, verdict) {
            (Guarantee::Violated(_), _) => Self::Broken,
            (_, Verdict::Invalid) => Self::WeakerByDesign,
            (_, Verdict::Valid) if condition.implies(Condition::strongest(object)) => Self::Kept,
            // Weaker guarantees are decided without a search.
            (_, Verdict::Valid) | (Guarantee::Holds, Verdict::Unknown) => Self::NotShown,
            (_, Verdict::Unknown) => Self::Undecided,
        }
    }
}

/// A register that is not linearizable, or another object that violates its specification.
#[derive(Debug, Clone)]
pub struct Violation {
    /// Key of the object.
    pub key: String,
    /// The anomaly.
    pub anomaly: Anomaly,
    /// Whether its counterexample is a read of deleted data.
    pub is_zombie_read: bool,
    /// The explanation of the anomaly.
    pub explanation: Explanation,
}

impl Violation {
    /// A violation that is no zombie read.
    pub fn new(key: String, anomaly: Anomaly, explanation: Explanation) -> Self {
        Self { key, anomaly, is_zombie_read: false, explanation }
    }

    /// Its anomaly as all text calls it.
    pub fn named(&self) -> NamedAnomaly {
        NamedAnomaly { class: self.anomaly, is_zombie_read: self.is_zombie_read }
    }
}

/// The complete result of a run.
#[derive(Debug)]
pub struct Judged {
    /// The result in one line.
    pub headline: Headline,
    /// The kind of object that clients operated on.
    pub object: Object,
    /// Whether all objects are linearizable.
    pub verdict: Verdict,
    /// The guarantee and its reason.
    pub promise: Promise,
    /// The findings compared with the guarantee.
    pub judgement: Judgement,
    /// The explanation of a violated guarantee weaker than linearizability.
    pub breach: Option<Explanation>,
    /// The results for data centres whose guarantee is stronger than that across data centres.
    pub in_data_centres: Vec<InDataCentre>,
    /// What was tested.
    pub evidence: Evidence,
    /// The reads after the last fault; `None` for scripts and interrupted runs.
    pub final_reads: Option<FinalReads>,
    /// Whether the cluster recovered after the last fault; `None` if the workload does not require it.
    pub recovery: Option<Recovery>,
    /// The violations, the most relevant first.
    pub violations: Vec<Violation>,
    /// How often each symptom occurred.
    pub symptoms: Symptoms,
    /// The results for each consistency model; empty for queues.
    pub hierarchy: Hierarchy,
    /// How stale reads of registers were.
    pub staleness: OverallStaleness,
    /// How many objects each checker engine decided.
    pub engines: BTreeMap<&'static str, u64>,
    /// The proofs of all verdicts.
    pub certificate: Certificate,
    /// What the headline follows from.
    pub grounds: Grounds,
}

/// Checks a run and judges it. `on_key` is called after each object.
pub fn judge(workload: &Workload, run: Run, budget: Budget, mut on_key: impl FnMut()) -> Judged {
    judge_in(Depth::Report, workload, run, budget, &mut on_key)
}

/// How much a judge finds out.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Depth {
    /// All consistency models, the staleness and the certificate, on all cores.
    Report,
    /// Only what the headline needs, on one core. The search for counters and sets gives up sooner.
    Headline,
}

fn judge_in(
    depth: Depth,
    workload: &Workload,
    mut run: Run,
    budget: Budget,
    on_key: &mut dyn FnMut(),
) -> Judged {
    let object = workload.clients.registers.object;
    let timed = with_real_times(workload, &run);
    let workload = timed.as_ref().unwrap_or(workload);
    let beyond_values = BeyondValues::of(workload, &run);
    let nodes = nodes::NodeNames::of(workload, &mut run);
    let Prechecked {
        mut evidence,
        mut gaps,
        expect,
        symptoms,
        in_data_centres,
        final_values,
        final_reads,
        recovery,
        recorded,
        mut end,
    } = Prechecked::at(workload, run, budget, depth == Depth::Report);
    let promise = workload.promise();
    let mut checked = guarantee::checked(workload, promise.condition);
    let examined = match depth {
        Depth::Report => examine(&recorded, budget, until(workload), true, on_key),
        Depth::Headline => summary::examine_quickly(workload, &recorded, budget),
    };
    if let Some(gap) = recorded.gap_of_check() {
        end.suspicious.push(gap.clone());
        gaps.insert(0, gap);
    }
    let keys = Keys {
        depth,
        object,
        recorded: &recorded,
        ending: &end.ending,
        final_values: &final_values,
        models: &checked,
        nodes: &nodes,
    };
    let Totals { mut verdict, mut violations, mut hierarchy, staleness, engines, certificate } =
        keys.add_up(examined, budget);
    violations.sort_by_key(|violation| most_telling(workload.expect, violation.anomaly));
    // Lost or invented data matters more to a reader than the anomaly that the workload was written to show.
    if depth == Depth::Report {
        violations.sort_by_key(|violation| violation.anomaly > Anomaly::LostElement);
    }
    beyond_values.add_to(workload, &mut violations, &mut verdict, &mut hierarchy);
    let promised = at_promised_level(&recorded, promise.condition, budget);
    let hierarchy = hierarchy.of(object);
    let (headline, judgement, mut grounds) = Findings {
        faults: &evidence.faults_in_short(),
        expect,
        gaps: &gaps,
        verdict,
        promised: promised.as_ref(),
        violations: &violations,
        end: &end,
        symptoms: &symptoms,
        hierarchy: &hierarchy,
        in_data_centres: &in_data_centres,
        recovery: recovery.as_ref(),
    }
    .judge(workload, &promise, &mut evidence);
    grounds.findings =
        summary::one_of_each(&violations, promised.as_ref(), &grounds, (expect, object));
    grounds.findings.iter_mut().for_each(|found| nodes.add_to(&mut found.explanation));
    checked.retain(|model| *model != Consistency::Convergence || judgement == Judgement::Broken);
    let loss = grounds.loss.clone();
    data_centres::tell_first(&mut violations, &in_data_centres);
    let mut judged = Judged {
        headline,
        object,
        verdict,
        judgement,
        breach: promised
            .and_then(|(_, violation)| Some(violation?.explanation))
            .or_else(|| guarantee::breach(&checked, &hierarchy))
            .or(loss)
            .or_else(|| Some(end.defects.first()?.explanation.clone())),
        in_data_centres,
        promise,
        evidence,
        final_reads,
        recovery,
        violations,
        symptoms,
        hierarchy,
        staleness: staleness.sorted(),
        engines,
        certificate,
        grounds,
    };
    nodes.add_to_all(&mut judged);
    judged
}

/// Tombstones expire by the time that the steps of a runbook really took, up to the end of the final reads.
fn with_real_times(workload: &Workload, run: &Run) -> Option<Workload> {
    let mut step_times = run.evidence.step_times.clone();
    step_times.push(run.duration.saturating_sub(step_times.iter().sum()));
    workload.with_step_times(&step_times)
}

/// Checks transactions against the promised isolation level; `None` for other objects.
fn at_promised_level(
    recorded: &LoadedHistory,
    condition: Condition,
    budget: Budget,
) -> Option<(Verdict, Option<Violation>)> {
    let Condition::Isolated(level) = condition else { return None };
    let result = recorded.at_level(level, budget)?;
    let verdict = result.verdict();
    let Finding::Invalid { anomaly, explanation, .. } = result.finding else {
        return Some((verdict, None));
    };
    Some((verdict, Some(Violation::new(String::new(), anomaly, explanation))))
}

/// What is known about a run before it is checked.
struct Prechecked {
    evidence: Evidence,
    /// Those of the run, then those of its history.
    gaps: Vec<Gap>,
    /// That of the workload, in today's names.
    expect: Expectation,
    symptoms: Symptoms,
    in_data_centres: Vec<InDataCentre>,
    final_values: FinalValues,
    final_reads: Option<FinalReads>,
    recovery: Option<Recovery>,
    recorded: LoadedHistory,
    end: End,
}

/// What is known about the end of a run.
#[derive(Debug, Default)]
struct End {
    ending: Ending,
    unreturned: Unreturned,
    /// The nodes of a real store that had not caught up.
    behind: Option<Gap>,
    /// The gaps that may be the trace of a bug, such as nodes that ended at different versions.
    suspicious: Vec<Gap>,
    /// Whether the table, stream or other container of the test data no longer exists.
    has_vanished: bool,
    defects: Vec<Defect>,
    costs: Vec<FaultCost>,
}

impl Prechecked {
    /// Final values are only collected for a result that `is_explained`.
    fn at(workload: &Workload, mut run: Run, budget: Budget, is_explained: bool) -> Self {
        let (object, operations) = (workload.clients.registers.object, &run.done());
        let ((mut evidence, read_at), symptoms) = match object {
            Object::Register => (evidence::of_registers(&run.history, &run.faults), symptoms(&run)),
            _ => {
                (objects::evidence(object, &run, operations), objects::symptoms(object, operations))
            }
        };
        evidence.reached.clone_from(&run.evidence.reached);
        evidence.first_reached.clone_from(&run.evidence.first_reached);
        let has_nodes =
            workload.target.is_program() || object.has_transactions() || object.has_invariant();
        if (object == Object::Register || has_nodes) && workload.script.is_none() {
            evidence.failing_nodes = evidence::failing_nodes(workload, &run);
            evidence.unexplained = run.seen.unexplained;
        }
        let mut gaps =
            Witnesses { workload, run: &run, evidence: &evidence, read_at, operations }.gaps();
        let (in_data_centres, within) = data_centres::in_data_centres(workload, &run, budget);
        gaps.extend(within.into_iter().filter(|_| workload.expect.is_of_guarantee()));
        let ending = Ending::of(workload, &run, operations);
        let mut end = End {
            behind: ending.gap(workload, &run),
            unreturned: Unreturned::of(object, &run, operations),
            suspicious: gaps::suspicious(workload, &run),
            has_vanished: vanished::vanished(workload, &run).is_some(),
            defects: defects::found(workload, &run),
            costs: downtime::costs(&run, &ending),
            ending,
        };
        match beyond_rule::check(workload, &run, operations, budget) {
            Ok(()) => {}
            // An element that was lost or invented also breaks the order, but it is the cause.
            Err(Unkept::Violated(defect))
                if defect.finding == beyond_rule::OUT_OF_ORDER
                    && symptoms.iter().next().is_some() =>
            {
                gaps.push(defect.gap());
            }
            Err(Unkept::Violated(defect)) => {
                gaps.push(defect.gap());
                end.defects.push(defect);
            }
            Err(Unkept::Undecided(why)) => {
                gaps.push(Gap::Untested(why.clone()));
                end.suspicious.push(Gap::Untested(why));
            }
        }
        let final_values = if is_explained {
            FinalValues::of(workload, &run, operations)
        } else {
            FinalValues::default()
        };
        let expect = workload.expect;
        let (final_reads, recovery) = (run.final_reads.take(), run.recovery.take());
        let recorded = match object {
            Object::Register => {
                end.ending.unmark_unproven(&mut run.history);
                LoadedHistory::of_registers(run.history, RegisterOptions::default())
            }
            _ => {
                let mut recorded = objects::recorded(workload, &mut run);
                if matches!(object, Object::Queue | Object::Log) && end.ending.is_open() {
                    recorded.forget_final_reads();
                }
                recorded
            }
        };
        gaps.extend(recorded.gaps());
        Self {
            evidence,
            gaps,
            expect,
            symptoms,
            in_data_centres,
            final_values,
            final_reads,
            recovery,
            recorded,
            end,
        }
    }
}

/// The anomalies of the registers of a simulated run, named as in its verdict.
pub fn anomalies_of(workload: &Workload, run: &Run, cancel: Cancel) -> Vec<NamedAnomaly> {
    let ending = Ending::of(workload, run, &[]);
    let mut history = run.history.clone();
    ending.unmark_unproven(&mut history);
    ending::anomalies(&history, cancel, || ending)
}

/// The same for the history of some steps, after which the cluster is in the state of `scheduler`.
pub fn anomalies_of_steps(
    workload: &Workload,
    (history, scheduler): (&History, Scheduler),
    cancel: Cancel,
) -> Vec<NamedAnomaly> {
    ending::anomalies(history, cancel, || Ending::of_script(workload, scheduler, history))
}

/// Whether some client remained unavailable although the protocol should have recovered.
fn is_stuck(workload: &Workload, recovery: &Recovery) -> bool {
    recovery.took.is_none() && !workload.config.protocol.facts().blocks
}

/// Whether one violation is enough: if linearizability is guaranteed, the other keys cannot change the judgement,
/// unless the workload expects an anomaly.
fn until(workload: &Workload) -> Until {
    let is_promised = workload.promise().condition == Condition::Linearizable;
    if is_promised && !workload.expect.is_found() {
        Until::FirstViolation
    } else {
        Until::AllDecided
    }
}

/// The sort key of anomalies: the expected one first, then in the order of the enum.
pub fn most_telling(expected: Expectation, anomaly: Anomaly) -> (bool, Anomaly) {
    (expected != Expectation::Anomaly(anomaly), anomaly)
}
