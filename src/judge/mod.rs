//! Judges a run against the guarantee of its configuration: the headline and the evidence behind it.

mod beyond_values;
mod data_centres;
mod decision;
mod evidence;
mod examine;
mod final_values;
mod gaps;
mod guarantee;
mod headline;
mod hierarchy;
mod history;
mod objects;
mod staleness;
mod summary;
mod symptoms;
mod vanished;
mod versions;

use std::collections::BTreeMap;

use quorate_checker::{
    Anomaly, Assessment, Budget, Certificate, Explanation, Finding, Gap, LoadedHistory,
    RegisterOptions, Verdict,
};
use serde::{Deserialize, Serialize};

use crate::compat;
pub use crate::compat::api::paths::judge::*;
use crate::promise::{Condition, Promise};
use crate::protocol::Object;
use crate::run::{FinalReads, Recovery, Run};
use crate::time::show_duration;
use crate::workload::{Expectation, Symptoms, Workload};
use beyond_values::BeyondValues;
use decision::Case;
use final_values::FinalValues;
use gaps::Witnesses;
use guarantee::Guarantee;

pub(crate) use beyond_values::gaps_beyond_values;
pub use data_centres::InDataCentre;
pub(crate) use decision::capitalised;
pub use evidence::{Evidence, FaultEvidence, NO_RESPONSE, Outcomes};
pub use examine::{Examined, Until, WeakerModels, combined, examine};
pub use guarantee::{OUT_OF_BUDGET, in_words};
pub(crate) use headline::NO_FAULTS;
pub use headline::{Headline, Mark};
pub use hierarchy::{Hierarchy, Row};
pub(crate) use history::of_files;
pub use history::{CheckedProperty, HistoryResult, untested};
pub use objects::{checked_as, read_as};
pub use staleness::{OverallStaleness, OverallTimes, quantile};
pub use summary::{Summary, streamed, summarize};
pub(crate) use summary::{gaps_of_streamed, summarize_with_grounds};
pub use symptoms::symptoms;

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
            (Guarantee::Undecided(_), Verdict::Unknown) => Self::Undecided,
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
    /// The explanation of the anomaly.
    pub explanation: Explanation,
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
}

/// Checks a run and judges it. `on_key` is called after each object.
pub fn judge(workload: &Workload, run: Run, budget: Budget, on_key: impl FnMut()) -> Judged {
    judge_with_grounds(workload, run, budget, on_key).0
}

/// Like [`judge`], but also returns the assessment of the guarantee that the headline follows from.
pub(crate) fn judge_with_grounds(
    workload: &Workload,
    run: Run,
    budget: Budget,
    on_key: impl FnMut(),
) -> (Judged, Assessment) {
    let object = workload.clients.registers.object;
    let was_quiet = run.final_reads.is_some();
    let beyond_values = BeyondValues::of(workload, &run);
    let Prechecked {
        mut evidence,
        gaps,
        expect,
        symptoms,
        in_data_centres,
        final_values,
        final_reads,
        recovery,
        recorded,
    } = Prechecked::at(workload, run, budget, true);
    let promise = workload.promise();
    let mut certificate = recorded.certificate();
    let mut verdict = Verdict::Valid;
    let mut violations = Vec::new();
    let mut engines = BTreeMap::new();
    let (mut hierarchy, mut staleness) = (Hierarchy::default(), OverallStaleness::default());
    for Examined { result, more } in examine(&recorded, budget, until(workload), true, on_key) {
        let key = result.key.as_ref().map(ToString::to_string).unwrap_or_default();
        if let Some(mut more) = more {
            final_values.complete(&key, &mut more.consistencies);
            if let Some(why) = final_values::unsettled(workload, was_quiet) {
                final_values::mark_undecided(&mut more.consistencies, why);
            }
            hierarchy.add(more.consistencies);
            if object == Object::Register {
                staleness.add(more.staleness);
            }
        }
        verdict = verdict.max(result.verdict());
        *engines.entry(result.engine.name()).or_default() += 1;
        certificate.keys.push(result.certificate());
        if let Finding::Invalid { anomaly, explanation, .. } = result.finding {
            violations.push(Violation { key, anomaly, explanation });
        }
    }
    violations.sort_by_key(|violation| most_telling(workload.expect, violation.anomaly));
    beyond_values.add_to(workload, &mut violations, &mut verdict, &mut hierarchy);
    let promised = at_promised_level(&recorded, promise.condition, budget);
    let anomalies: Vec<Anomaly> = violations.iter().map(|violation| violation.anomaly).collect();
    let hierarchy = hierarchy.of(object);
    let (headline, judgement, assessment) = Findings {
        expect,
        gaps: &gaps,
        verdict,
        promised: promised.as_ref(),
        anomalies: &anomalies,
        symptoms: &symptoms,
        hierarchy: &hierarchy,
        in_data_centres: &in_data_centres,
        recovery: recovery.as_ref(),
    }
    .judge(workload, &promise, &mut evidence);
    data_centres::tell_first(&mut violations, &in_data_centres);
    let judged = Judged {
        headline,
        object,
        verdict,
        judgement,
        breach: promised
            .and_then(|(_, violation)| Some(violation?.explanation))
            .or_else(|| guarantee::breach(promise.condition, &hierarchy)),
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
    };
    (judged, assessment)
}

/// What checking a run found.
struct Findings<'a> {
    expect: Expectation,
    gaps: &'a [Gap],
    verdict: Verdict,
    /// The verdict on the promised isolation level, with its violation; `None` for other objects than transactions.
    promised: Option<&'a (Verdict, Option<Violation>)>,
    anomalies: &'a [Anomaly],
    symptoms: &'a Symptoms,
    hierarchy: &'a Hierarchy,
    in_data_centres: &'a [InDataCentre],
    recovery: Option<&'a Recovery>,
}

impl Findings<'_> {
    /// Compares the findings with the guarantee. Sets `evidence.vacuous`.
    fn judge(
        &self,
        workload: &Workload,
        promise: &Promise,
        evidence: &mut Evidence,
    ) -> (Headline, Judgement, Assessment) {
        let Self { verdict, anomalies, symptoms, in_data_centres, .. } = *self;
        let kind = (workload.clients.registers.object, promise.condition);
        let guarantee = match self.promised {
            Some((verdict, violation)) => {
                // Every isolation level forbids that the test data vanishes.
                let lost = anomalies.iter().copied().filter(|it| *it == Anomaly::LostWrite);
                let anomalies: Vec<_> =
                    violation.iter().map(|found| found.anomaly).chain(lost).collect();
                Guarantee::of(kind, *verdict, (&anomalies, symptoms), self.hierarchy)
            }
            None => Guarantee::of(kind, verdict, (anomalies, symptoms), self.hierarchy),
        };
        let (headline, assessment) = self.headline(workload, promise, &guarantee);
        let gap = self.gaps.first().filter(|_| headline.mark == Mark::Inconclusive);
        evidence.vacuous = gap.map(ToString::to_string).unwrap_or_default();
        let across = Judgement::of(kind, verdict, &guarantee);
        (headline, data_centres::overall(across, in_data_centres), assessment)
    }

    fn headline(
        &self,
        workload: &Workload,
        promise: &Promise,
        guarantee: &Guarantee,
    ) -> (Headline, Assessment) {
        let stuck = self.recovery.filter(|recovery| is_stuck(workload, recovery));
        let unavailable = stuck.map(|recovery| {
            let (within, nodes) = (show_duration(recovery.within), recovery.stuck.join(", "));
            format!(
                "{within} after the last fault some clients cannot read or write through {nodes}"
            ) + &recovery.caveat()
        });
        let within = self.in_data_centres;
        let (condition, guarantee) = data_centres::worst(promise.condition, guarantee, within);
        let case = Case {
            object: workload.clients.registers.object,
            expect: self.expect,
            condition,
            rule: promise.rule.clone(),
            because: &promise.because,
            guarantee,
            verdict: self.verdict,
            anomalies: self.anomalies,
            symptoms: self.symptoms,
            gaps: self.gaps,
            is_without_faults: is_without_faults(workload),
            unavailable: unavailable.as_deref().unwrap_or_default(),
        };
        let data_centres = workload.config.data_centres.len();
        let headline = data_centres::headline(&case, promise.condition, within, data_centres);
        (headline.unwrap_or_else(|| case.headline()), case.assessment())
    }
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
    Some((verdict, Some(Violation { key: String::new(), anomaly, explanation })))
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
        let has_nodes =
            workload.program.is_some() || object.has_transactions() || object.has_invariant();
        if (object == Object::Register || has_nodes) && workload.script.is_none() {
            evidence.failing_nodes = evidence::failing_nodes(workload, &run);
            evidence.unexplained = run.seen.unexplained;
        }
        let mut gaps =
            Witnesses { workload, run: &run, evidence: &evidence, read_at, operations }.gaps();
        let (in_data_centres, within) = data_centres::in_data_centres(workload, &run, budget);
        gaps.extend(within.into_iter().filter(|_| workload.expect == Expectation::Promise));
        let final_values = if is_explained {
            FinalValues::of(workload, &run, operations)
        } else {
            FinalValues::default()
        };
        let expect = compat::workload::expectation(workload.expect, &run.history);
        let (final_reads, recovery) = (run.final_reads.take(), run.recovery.take());
        let recorded = match object {
            Object::Register => {
                LoadedHistory::of_registers(run.history, RegisterOptions::default())
            }
            _ => objects::recorded(object, &mut run),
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
        }
    }
}

/// Whether nothing ever goes wrong in the runs of a workload.
fn is_without_faults(workload: &Workload) -> bool {
    let network = &workload.sim.network;
    workload.nemesis.is_empty()
        && workload.script.is_none()
        && workload.config.byzantine == 0
        && network.loss + network.duplication <= 0.0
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
