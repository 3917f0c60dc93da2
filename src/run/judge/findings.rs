//! Compares what the checks of a run found with what is guaranteed and expected.

use std::collections::BTreeSet;

use quorate_checker::{Anomaly, Assessment, Explanation, Gap, Verdict};
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::Object;
use quorate_harness::support::time::show_duration;
use quorate_workload::{Expectation, NamedAnomaly, Symptoms, Workload};

use super::decision::Case;
use super::defects::Defect;
use super::guarantee::{Guarantee, needs_convergence};
use super::{
    DurabilityResult, End, Evidence, FaultCost, Headline, Hierarchy, InDataCentre, Judgement, Mark,
    Violation, data_centres, downtime, durability, is_stuck,
};
use crate::runner::Recovery;

/// What the headline of a run follows from.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "the facts are independent")]
pub struct Grounds {
    /// Whether the guarantee was tested, and held.
    pub guarantee: Assessment,
    /// One violation for each anomaly, the most relevant first.
    pub findings: Vec<Violation>,
    /// Whether the run was as its workload expects. Campaigns store this. A run that is to show an anomaly passes if it
    /// could have, since not every run has to.
    pub expectation: Assessment,
    /// What a later check of its history has to know.
    pub gaps_of_history: Vec<Gap>,
    pub durability: DurabilityResult,
    /// The evidence of a lost write, if that fails the run.
    pub loss: Option<Explanation>,
    /// Whether the check of the run exceeded its budget.
    pub is_over_budget: bool,
    /// Whether the run is inconclusive, and a larger budget may decide it.
    pub needs_larger_budget: bool,
    /// Whether a guarantee was violated, and the workload does not expect that.
    pub is_bug: bool,
    /// Whether the guarantee needs convergence, and the nodes showed no sign of replicating.
    pub are_nodes_separate: bool,
    /// Each of them fails the run.
    pub defects: Vec<Defect>,
    pub costs: Vec<FaultCost>,
    /// Whether an outage was longer than the workload allows.
    pub has_too_much_downtime: bool,
    /// The kinds of faults that its workload has.
    pub faults: BTreeSet<String>,
}

impl Grounds {
    /// The clause of the defect that the headline names.
    pub fn first_defect(&self) -> Option<&String> {
        self.defects.first().map(|defect| &defect.clause)
    }
}

/// What checking a run found.
pub(super) struct Findings<'a> {
    /// The faults that took effect, in words.
    pub(super) faults: &'a str,
    pub(super) expect: Expectation,
    pub(super) gaps: &'a [Gap],
    pub(super) verdict: Verdict,
    /// The verdict on the promised isolation level, with its violation; `None` for other objects than transactions.
    pub(super) promised: Option<&'a (Verdict, Option<Violation>)>,
    /// The most relevant first.
    pub(super) violations: &'a [Violation],
    pub(super) symptoms: &'a Symptoms,
    pub(super) hierarchy: &'a Hierarchy,
    pub(super) in_data_centres: &'a [InDataCentre],
    pub(super) recovery: Option<&'a Recovery>,
    pub(super) end: &'a End,
}

impl Findings<'_> {
    /// Compares the findings with the guarantee. Sets `evidence.vacuous`.
    pub(super) fn judge(
        &self,
        workload: &Workload,
        promise: &Promise,
        evidence: &mut Evidence,
    ) -> (Headline, Judgement, Grounds) {
        let kind = (workload.clients.registers.object, promise.condition);
        let guarantee = self.guarantee(workload, promise.condition);
        let (headline, grounds) = self.headline(workload, promise, &guarantee);
        let gap = self.gaps.first().filter(|_| headline.mark == Mark::Inconclusive);
        evidence.vacuous = gap.map_or_default(ToString::to_string);
        let across = if grounds.durability.is_broken() || !grounds.defects.is_empty() {
            Judgement::Broken
        } else {
            Judgement::of(kind, self.verdict, &guarantee)
        };
        (headline, data_centres::overall(across, self.in_data_centres), grounds)
    }

    fn anomalies(&self) -> Vec<NamedAnomaly> {
        self.violations.iter().map(Violation::named).collect()
    }

    /// The result for the consistency level, and whether durability was tested.
    fn guarantee(&self, workload: &Workload, condition: Condition) -> Guarantee {
        let Self { verdict, symptoms, hierarchy, .. } = *self;
        let (object, anomalies) = (workload.clients.registers.object, self.anomalies());
        let mut guarantee = match self.promised {
            Some((verdict, violation)) => {
                // Every isolation level forbids that the test data vanishes.
                let lost = self.end.has_vanished.then_some(Anomaly::LostWrite);
                let anomalies: Vec<_> = violation
                    .iter()
                    .map(Violation::named)
                    .chain(lost.map(NamedAnomaly::from))
                    .collect();
                Guarantee::of((object, condition), *verdict, (&anomalies, symptoms), hierarchy)
            }
            None => Guarantee::of((object, condition), verdict, (&anomalies, symptoms), hierarchy),
        };
        if needs_convergence(workload, condition) {
            guarantee = guarantee.and(Guarantee::of_convergence(hierarchy));
        }
        if self.has_emptied_registers(workload, condition) {
            guarantee = guarantee.and(Guarantee::Violated("lost write".to_owned()));
        }
        let test = (object, workload.durability());
        match guarantee.and(durability::evidence(test, &self.end.ending, verdict, hierarchy)) {
            // In a real store, what the final reads leave open may be a violation.
            Guarantee::Untested(why) if workload.is_real() => Guarantee::Undecided(why),
            guarantee => guarantee,
        }
    }

    /// Whether registers are empty again, so that they have converged to no write at all. Only a failover that is known
    /// to lose the latest writes explains that, and it does not take all the data of a real store.
    fn has_emptied_registers(&self, workload: &Workload, condition: Condition) -> bool {
        let (ending, test) = (&self.end.ending, workload.durability());
        let is_unexplained = !test.may_empty_registers
            && (!workload.target.is_database() || workload.has_declared_guarantee());
        self.expect.is_of_guarantee()
            && !test.is_required()
            && (condition.implies(Condition::Eventual)
                || matches!(condition, Condition::Isolated(_)))
            && (is_unexplained && ending.losses.values().any(|loss| loss.is_emptied)
                || workload.is_real() && ending.is_all_gone
                || self.end.has_vanished)
    }

    /// The gaps of the run, and the nodes that were behind if the guarantee depends on them.
    fn gaps(&self, workload: &Workload, condition: Condition) -> Vec<Gap> {
        let End { ending, behind, .. } = self.end;
        let object = workload.clients.registers.object;
        let is_growing = matches!(object, Object::Counter | Object::Set);
        let matters = needs_convergence(workload, condition)
            || object != Object::Register && !is_growing && condition > Condition::WrittenValues
            || workload.durability().needs_final_reads()
                && (ending.has_unproven_loss || is_growing);
        let open_outage = workload.max_downtime.and_then(|_| downtime::gap(&self.end.costs));
        self.gaps
            .iter()
            .chain(behind.iter().filter(|_| matters))
            .cloned()
            .chain(open_outage)
            .collect()
    }

    pub(super) fn headline(
        &self,
        workload: &Workload,
        promise: &Promise,
        guarantee: &Guarantee,
    ) -> (Headline, Grounds) {
        let stuck = self.recovery.filter(|recovery| is_stuck(workload, recovery));
        let unavailable = stuck.map(|recovery| {
            let (within, nodes) = (show_duration(recovery.within), recovery.stuck.join(", "));
            format!(
                "Did not recover: {within} after the last fault some clients cannot read or write through {nodes}"
            ) + &recovery.caveat()
        });
        let excess =
            workload.max_downtime.and_then(|limit| downtime::excess(&self.end.costs, limit));
        let (within, End { ending, unreturned, .. }) = (self.in_data_centres, self.end);
        let (condition, guarantee) = data_centres::worst(promise.condition, guarantee, within);
        // If clients saw a violation, that says more, unless the workload expects it.
        let other_bug =
            self.end.defects.iter().find(|found| found.is_apart() && self.expect.is_found());
        let defect = other_bug.or(self
            .end
            .defects
            .first()
            .filter(|_| !matches!(guarantee, Guarantee::Violated(_))));
        let guarantee = defect.map_or(guarantee, |found| Guarantee::Violated(found.clause.clone()));
        let (test, gaps) = (workload.durability(), self.gaps(workload, promise.condition));
        let may_hide_violation = |gap: &&Gap| {
            matches!(gap, Gap::NoResponse { .. } | Gap::Unread { .. } | Gap::Behind { .. })
                || self.end.suspicious.contains(gap)
        };
        let case = Case {
            object: workload.clients.registers.object,
            expect: self.expect,
            condition,
            rule: promise.rule.clone(),
            because: &promise.because,
            guarantee,
            verdict: self.verdict,
            anomalies: &self.anomalies(),
            symptoms: self.symptoms,
            gaps: &gaps,
            durability: durability::result(test, ending, unreturned, self.violations),
            hiding_gap: gaps.iter().find(may_hide_violation).filter(|_| workload.is_real()),
            has_local_guarantee: !within.is_empty(),
            needs_clocks: workload.needs_clocks(),
            faults: self.faults,
            outage: workload.outage(),
            is_without_faults: is_without_faults(workload),
            unavailable: unavailable.as_deref().or(excess.as_deref()).unwrap_or_default(),
            accusation: &Headline::accusation(std::slice::from_ref(workload)),
            holds: super::beyond_rule::holds(workload),
            has_other_bug: other_bug.is_some(),
        };
        let data_centres = workload.config.data_centres.len();
        let headline = match defect {
            Some(found) => case.bug(&found.clause),
            None => data_centres::headline(&case, promise.condition, within, data_centres)
                .unwrap_or_else(|| case.headline()),
        };
        let has_loss = case.has_forbidden_loss() && test.allows_stale_reads
            || self.has_emptied_registers(workload, promise.condition);
        let guarantee = case.assessment();
        // A check for another model than the guarantee must not take a replica that is behind for one that has diverged.
        let behind = self
            .end
            .behind
            .iter()
            .filter(|gap| self.verdict != Verdict::Valid && !gaps.contains(gap));
        let grounds = Grounds {
            findings: Vec::new(),
            gaps_of_history: guarantee.gaps().iter().chain(behind).cloned().collect(),
            guarantee,
            expectation: case.of_expectation(),
            durability: case.durability,
            loss: durability::breach(ending, self.violations).filter(|_| has_loss),
            is_over_budget: case.is_over_budget(),
            needs_larger_budget: headline.mark == Mark::Inconclusive && case.needs_larger_budget(),
            is_bug: case.is_unexpected_bug(),
            are_nodes_separate: ending.are_nodes_separate
                && self.end.behind.is_some()
                && needs_convergence(workload, promise.condition),
            defects: self.end.defects.clone(),
            costs: self.end.costs.clone(),
            has_too_much_downtime: excess.is_some(),
            faults: workload.fault_kinds(),
        };
        (headline, grounds)
    }
}

/// Whether nothing ever goes wrong in the runs of a workload.
fn is_without_faults(workload: &Workload) -> bool {
    let network = &workload.sim.network;
    workload.nemesis.is_empty()
        && !workload.audit_restarts_nodes()
        && workload.runbook().is_none_or(|runbook| runbook.faults().next().is_none())
        && workload.script.is_none()
        && workload.config.byzantine == 0
        && network.loss + network.duplication <= 0.0
}
