//! Derives the headline of a run from what was guaranteed, found, expected and tested. Exit codes, JUnit and all
//! reports follow from it.

use quorate_checker::{Anomaly, Assessment, Conclusion, Gap, Pass, Verdict};
use quorate_harness::promise::{Condition, QuorumCondition};
use quorate_harness::protocol::Object;
use quorate_harness::support::wording::capitalised;
use quorate_workload::guarantee::{Cause, Consistency};
use quorate_workload::{DurabilityPromise, Expectation, NamedAnomaly, Symptom, Symptoms};

use super::guarantee::{Guarantee, OUT_OF_BUDGET, in_words};
use super::headline::{IF_CLOCKS_AGREE, NO_FAULTS};
use super::{DurabilityResult, Headline};

/// Maximum length of a headline with a reason; the reason is left out of longer ones.
const WIDTH_MAX: usize = 78;

/// Everything the headline depends on.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub(super) struct Case<'a> {
    pub(super) object: Object,
    pub(super) expect: Expectation,
    /// The guarantee.
    pub(super) condition: Condition,
    /// The quorum inequality behind the guarantee, if one applies.
    pub(super) rule: Option<QuorumCondition>,
    /// The full reason for the guarantee.
    pub(super) because: &'a str,
    /// Whether the guarantee holds.
    pub(super) guarantee: Guarantee,
    /// Whether all objects are linearizable; for queues, whether no element was lost.
    pub(super) verdict: Verdict,
    /// The anomalies found, the most relevant first.
    pub(super) anomalies: &'a [NamedAnomaly],
    pub(super) symptoms: &'a Symptoms,
    /// Why some or all violations could not have been observed.
    pub(super) gaps: &'a [Gap],
    pub(super) durability: DurabilityResult,
    /// A gap that may be the trace of a violation. Other runs make up for one that tested nothing, but not for this.
    pub(super) hiding_gap: Option<&'a Gap>,
    /// Whether clients get more within their data centre than `condition`.
    pub(super) has_local_guarantee: bool,
    /// Whether the guarantee only holds if clocks agree.
    pub(super) needs_clocks: bool,
    /// The faults that took effect, in words; empty if there were none.
    pub(super) faults: &'a str,
    /// A step of the runbook that stops operations.
    pub(super) outage: Option<Cause>,
    /// Whether the workload injects no faults.
    pub(super) is_without_faults: bool,
    /// The headline if the cluster has not recovered as required, or was down for too long; otherwise empty.
    pub(super) unavailable: &'a str,
    /// How the headline of an unexpected bug begins.
    pub(super) accusation: &'a str,
    /// What a pass has shown, if that is not what its guarantee is called.
    pub(super) holds: Option<&'a str>,
    /// Whether the run has found a bug that is none of the anomalies which a workload can expect.
    pub(super) has_other_bug: bool,
}

impl Case<'_> {
    /// The headline.
    pub(super) fn headline(&self) -> Headline {
        let headline = self.of_consistency();
        if self.unavailable.is_empty() || headline.exit_code() == 1 {
            return headline;
        }
        Headline::violated(self.unavailable.to_owned(), false)
    }

    /// The result for the guarantee and for durability, with the gaps.
    pub(super) fn assessment(&self) -> Assessment {
        let mut assessment = Assessment::default().with(self.gaps.iter().cloned());
        match (&self.guarantee, self.hiding_gap) {
            (Guarantee::Violated(_), _) => assessment.add_keys(0, 1),
            _ if self.has_forbidden_loss() => assessment.add_keys(0, 1),
            (_, Some(gap)) => assessment.add_undecided(gap.to_string()),
            (Guarantee::Undecided(why), _) => assessment.add_undecided(*why),
            (Guarantee::OutOfBudget, _) => assessment.add_undecided(OUT_OF_BUDGET),
            (Guarantee::Holds, _) => assessment.add_keys(1, 0),
            (Guarantee::Untested(why), _) => {
                assessment.add_keys(1, 0);
                assessment = assessment.with([Gap::Untested((*why).to_owned())]);
            }
        }
        assessment
    }

    /// Whether an acknowledged write was lost, although durability is guaranteed or expected.
    pub(super) fn has_forbidden_loss(&self) -> bool {
        self.durability.is_required && self.durability.lost_writes > 0
    }

    pub(super) fn is_over_budget(&self) -> bool {
        self.guarantee == Guarantee::OutOfBudget
            || self.expect == Expectation::Linearizable && self.verdict == Verdict::Unknown
    }

    /// Whether the budget is what keeps an inconclusive run from a verdict.
    pub(super) fn needs_larger_budget(&self) -> bool {
        let is_search_open = self.expect.is_found()
            && self.verdict == Verdict::Unknown
            && self.guarantee == Guarantee::Holds;
        self.gaps.is_empty()
            && (self.is_over_budget() || is_search_open || self.assessment().is_out_of_budget())
    }

    /// The result for the expectation. A run that is to show an anomaly passes if it did, or could have.
    pub(super) fn of_expectation(&self) -> Assessment {
        if self.unavailable.is_empty() { self.of_checks() } else { decided(false) }
    }

    /// The same, whether or not the cluster has recovered.
    fn of_checks(&self) -> Assessment {
        let mut assessment = self.assessment();
        if assessment.conclusion() == Conclusion::Violation {
            return if self.is_bug_expected() { decided(true) } else { assessment };
        }
        match (self.expect, self.verdict) {
            (Expectation::Linearizable, Verdict::Invalid) => return decided(false),
            (Expectation::Linearizable, Verdict::Unknown) => {
                assessment.add_undecided(OUT_OF_BUDGET);
            }
            (expect, _) if expect.is_shown(self.anomalies, self.symptoms) => return decided(true),
            (expect, _) if expect.is_found() && self.hiding_gap.is_none() => {
                return decided(true).with(self.gaps.iter().cloned());
            }
            _ => {}
        }
        assessment.with(self.not_guaranteed().map(Gap::NotGuaranteed))
    }

    /// Why a run without a violation shows nothing, if what it expects is not guaranteed.
    fn not_guaranteed(&self) -> Option<String> {
        match self.expect {
            Expectation::Linearizable
                if !Consistency::of(self.condition).meets(self.strongest()) =>
            {
                let so_far = format!("{} so far", self.strongest().adjective());
                Some(match &self.rule {
                    Some(QuorumCondition { symbols, .. }) => {
                        format!("{so_far}, but {symbols} does not guarantee it")
                    }
                    None => self.with_reason(format!("{so_far}, but that is not guaranteed")),
                })
            }
            Expectation::Promise
                if self.condition <= Condition::WrittenValues && !self.has_local_guarantee =>
            {
                Some(self.with_reason("nothing is guaranteed".to_owned()))
            }
            Expectation::Durable if self.durability.promise == DurabilityPromise::NotGuaranteed => {
                Some("no write was lost so far, but this configuration can lose some".to_owned())
            }
            _ => None,
        }
    }

    /// The headline of a pass. It says if it relies on clocks, if writes were lost, and if there were no faults.
    pub(super) fn passed(&self, pass: Pass, text: &str) -> Headline {
        let mut text = text.to_owned();
        if !self.faults.is_empty() {
            text += &format!(" under {}", self.faults);
        }
        if self.needs_clocks {
            text += &format!(",{IF_CLOCKS_AGREE}");
        }
        if self.durability.lost_writes > 0 {
            text += &format!("; {}, which this guarantee allows", self.durability.loss());
        }
        if let Some(outage) = &self.outage {
            text += &format!("; but {outage}");
        }
        Headline::passed(pass, text + if self.is_without_faults { NO_FAULTS } else { "" })
    }

    /// Whether something that is guaranteed was violated, and the workload does not expect that.
    pub(super) fn is_unexpected_bug(&self) -> bool {
        let breaks_durability =
            self.has_forbidden_loss() && self.durability.promise == DurabilityPromise::Guaranteed;
        (matches!(self.guarantee, Guarantee::Violated(_)) || breaks_durability)
            && !self.is_bug_expected()
    }

    pub(super) fn bug(&self, what: &str) -> Headline {
        let is_expected = self.is_bug_expected();
        let start = if is_expected { "BUG, as expected" } else { self.accusation };
        Headline::violated(format!("{start}: {what}"), is_expected)
    }

    fn of_consistency(&self) -> Headline {
        let bug = |guaranteed: &str, what: &str| {
            self.bug(&format!("{guaranteed} is guaranteed but was violated: {what}"))
        };
        if let Guarantee::Violated(what) = &self.guarantee {
            return match self.condition {
                Condition::WrittenValues => bug("validity of reads", what),
                condition => bug(condition.name(), what),
            };
        }
        if self.has_forbidden_loss() {
            let loss = self.durability.loss();
            let text = match self.durability.promise {
                DurabilityPromise::Guaranteed => return bug("durability", &loss),
                DurabilityPromise::NotGuaranteed => {
                    format!("Not durable: {loss}. This configuration does not guarantee durability")
                }
                DurabilityPromise::Unstated => format!("Not durable: {loss}"),
            };
            return Headline::violated(text, false);
        }
        if self.expect.is_found() {
            return self.of_search();
        }
        match self.of_checks().conclusion() {
            Conclusion::Violation => self.weaker_by_design(false),
            Conclusion::Pass(pass) => self.of_guarantee(pass),
            Conclusion::Inconclusive(gap) => match self.not_guaranteed() {
                // More evidence would not help.
                Some(why) if self.expect == Expectation::Promise => Headline::inconclusive(why),
                _ => Headline::inconclusive(gap),
            },
            Conclusion::Undecided(_) => self.undecided(),
        }
    }

    /// The headline if the guarantee was tested, and held.
    fn of_guarantee(&self, pass: Pass) -> Headline {
        let condition =
            if self.object == Object::Queue { self.strongest() } else { self.condition };
        let mut holds = capitalised(self.holds.unwrap_or(condition.adjective()));
        if condition == Condition::Sequential {
            holds += " on each key";
        }
        if self.expect == Expectation::Durable {
            let text = match (self.durability.promise, self.durability.loss()) {
                (DurabilityPromise::Guaranteed, loss) => format!("Durable: {loss}"),
                (_, loss) => capitalised(&loss),
            };
            return self.passed(pass, &text);
        }
        if self.durability.is_required
            && matches!(condition, Condition::Eventual | Condition::Sequential)
        {
            holds += ", with no write lost";
        }
        self.passed(pass, &holds)
    }

    /// The headline of a workload that is expected to show an anomaly.
    fn of_search(&self) -> Headline {
        let is_shown = self.expect.is_shown(self.anomalies, self.symptoms);
        match self.verdict {
            Verdict::Invalid => self.weaker_by_design(is_shown),
            _ if is_shown => {
                let text = format!("{}, as expected", capitalised(&self.sought()));
                Headline::violated(text, true)
            }
            Verdict::Unknown => self.undecided(),
            Verdict::Valid if !self.gaps.is_empty() => self.undecided(),
            Verdict::Valid => {
                Headline::violated(format!("Expected, but not observed: {}", self.sought()), false)
            }
        }
    }

    /// The expected anomaly in words.
    fn sought(&self) -> String {
        in_words(self.expect.name())
    }

    /// The headline if linearizability was violated but not guaranteed.
    fn weaker_by_design(&self, is_expected: bool) -> Headline {
        let what = match (self.expect, self.anomalies) {
            (Expectation::Symptom(_), _) if is_expected => self.sought(),
            (_, [first, ..]) => {
                super::guarantee::named_with(first.class, self.anomalies, self.symptoms)
            }
            (_, []) => "no valid order of the operations".to_owned(),
        };
        let is_stale = what.trim_end_matches('s') == in_words(Anomaly::StaleRead.name());
        let what =
            if is_stale && !is_expected { "a read missed an acknowledged write" } else { &what };
        let text =
            format!("Not {}{}: {what}", self.strongest().adjective(), as_expected(is_expected));
        Headline::violated(text, is_expected)
    }

    fn undecided(&self) -> Headline {
        match (self.gaps.first(), &self.guarantee) {
            (Some(gap), _) => Headline::inconclusive(gap),
            (None, Guarantee::Undecided(why) | Guarantee::Untested(why)) => {
                Headline::inconclusive(why)
            }
            (None, _) => Headline::inconclusive(OUT_OF_BUDGET),
        }
    }

    fn strongest(&self) -> Condition {
        Condition::strongest(self.object)
    }

    /// Whether the workload expects the guarantee to be violated, and no anomaly is worse than expected.
    pub(super) fn is_bug_expected(&self) -> bool {
        let is_only_durability = !matches!(self.guarantee, Guarantee::Violated(_));
        let is_forbidden = match self.expect {
            Expectation::Linearizable | Expectation::Promise | Expectation::Durable => false,
            expect if is_only_durability => expect == Expectation::Anomaly(Anomaly::LostWrite),
            Expectation::Violation => self.condition.implies(self.strongest()),
            // What a weaker level forbids is worse than what its workloads expect.
            Expectation::Anomaly(_) if matches!(self.condition, Condition::Isolated(_)) => {
                self.condition.implies(self.strongest())
            }
            Expectation::Anomaly(anomaly) => self.condition.forbids(anomaly),
            Expectation::Symptom(symptom) => {
                self.condition == Condition::Linearizable && contradicts_linearizability(symptom)
            }
        };
        let expected = match self.expect {
            Expectation::Anomaly(anomaly) => severity(anomaly),
            Expectation::Symptom(_) => severity(Anomaly::StaleRead),
            _ => u8::MAX,
        };
        is_forbidden
            && !self.has_other_bug
            && self.expect.is_shown(self.anomalies, self.symptoms)
            && self.anomalies.iter().all(|anomaly| severity(anomaly.class) <= expected)
    }

    /// Appends the reason for the guarantee if it fits.
    fn with_reason(&self, text: String) -> String {
        let whole = format!("{text} ({})", self.because);
        if whole.chars().count() <= WIDTH_MAX { whole } else { text }
    }
}

/// The assessment of one test that has met its expectation, or has not.
fn decided(is_met: bool) -> Assessment {
    let mut assessment = Assessment::default();
    assessment.add_keys(is_met.into(), (!is_met).into());
    assessment
}

/// The words that tell a violation which exits with 0 from one which exits with 1.
fn as_expected(is_expected: bool) -> &'static str {
    if is_expected { ", as expected" } else { "" }
}

/// The severity of an anomaly: 0 for wrong order, 1 for missed or lost writes, 2 for values that were never written.
fn severity(anomaly: Anomaly) -> u8 {
    match anomaly {
        Anomaly::UnwrittenValue | Anomaly::DirtyRead | Anomaly::FutureRead => 2,
        Anomaly::LostWrite | Anomaly::StaleRead | Anomaly::LostCas | Anomaly::LostElement => 1,
        _ => 0,
    }
}

/// Whether a linearizable register never shows this symptom.
fn contradicts_linearizability(symptom: Symptom) -> bool {
    match symptom {
        Symptom::ResurrectedWrite
        | Symptom::StuckRead
        | Symptom::DuplicateDelivery
        | Symptom::MissedOwnAdd => false,
        Symptom::DirtyRead
        | Symptom::ZombieRead
        | Symptom::UnwrittenValue
        | Symptom::LostCas
        | Symptom::SplitBrain
        | Symptom::NonMonotonicRead
        | Symptom::Amnesia => true,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rule(symbols: &str) -> QuorumCondition {
        QuorumCondition { symbols: symbols.to_owned(), suffices: true }
    }

    /// A run in which R + W > N and 2W > N guarantee linearizability, and which shows it.
    fn strict() -> Case<'static> {
        Case {
            object: Object::Register,
            expect: Expectation::Linearizable,
            condition: Condition::Linearizable,
            rule: Some(rule("R + W > N and 2W > N")),
            because: "majorities meet",
            guarantee: Guarantee::Holds,
            verdict: Verdict::Valid,
            anomalies: &[],
            symptoms: Box::leak(Box::default()),
            gaps: &[],
            durability: DurabilityResult {
                promise: DurabilityPromise::Unstated,
                is_required: false,
                lost_writes: 0,
                registers_tested: 1,
            },
            hiding_gap: None,
            has_local_guarantee: false,
            needs_clocks: false,
            faults: "2 partitions",
            outage: None,
            is_without_faults: false,
            unavailable: "",
            accusation: "BUG",
            holds: None,
            has_other_bug: false,
        }
    }

    /// A run with R + W <= N and no violation.
    fn weak(condition: Condition) -> Case<'static> {
        Case { condition, rule: Some(rule("R + W <= N")), ..strict() }
    }

    fn stale(condition: Condition) -> Case<'static> {
        let anomalies = &[
            NamedAnomaly { class: Anomaly::StaleRead, is_zombie_read: false },
            NamedAnomaly { class: Anomaly::StaleRead, is_zombie_read: false },
        ];
        Case { verdict: Verdict::Invalid, anomalies, ..weak(condition) }
    }

    fn bug(case: Case<'static>) -> Case<'static> {
        Case { guarantee: Guarantee::Violated("lost write".to_owned()), ..case }
    }

    #[track_caller]
    fn assert_says(case: &Case<'_>, text: &str, code: u8) {
        let headline = case.headline();
        let text = match (headline.mark, code) {
            (super::super::Mark::Violated, 0) => text.replacen(':', ", as expected:", 1),
            _ => text.to_owned(),
        };
        assert_eq!((headline.to_string(), headline.exit_code()), (text, code));
    }

    #[test]
    fn what_is_guaranteed_and_tested_holds_or_is_a_bug() {
        assert_says(&strict(), "✓ Linearizable under 2 partitions", 0);
        let promise = Case { expect: Expectation::Promise, ..strict() };
        assert_says(&promise, "✓ Linearizable under 2 partitions", 0);
        let calm = Case { is_without_faults: true, faults: "", ..strict() };
        assert_says(&calm, "✓ Linearizable; no faults were injected", 0);
        let timed = Case { needs_clocks: true, ..strict() };
        assert_says(&timed, "✓ Linearizable under 2 partitions, if clocks agree", 0);
        let lost = Case {
            verdict: Verdict::Invalid,
            anomalies: &[NamedAnomaly { class: Anomaly::LostWrite, is_zombie_read: false }],
            ..bug(strict())
        };
        let text = "✗ BUG: linearizability is guaranteed but was violated: lost write";
        assert_says(&lost, text, 1);
        assert_says(&Case { gaps: &[Gap::NoWriteAfterFirstFault], ..lost.clone() }, text, 1);
        assert_says(&Case { expect: Expectation::Promise, ..lost.clone() }, text, 1);
        // A workload may expect a bug, but not a worse one than it names.
        for (expect, code) in [
            (Expectation::Violation, 0),
            (Expectation::Anomaly(Anomaly::LostWrite), 0),
            (Expectation::Anomaly(Anomaly::StaleRead), 0),
            (Expectation::Anomaly(Anomaly::NewOldInversion), 1),
            (Expectation::Anomaly(Anomaly::UnwrittenValue), 1),
        ] {
            assert_says(&Case { expect, ..lost.clone() }, text, code);
        }
    }

    #[test]
    fn what_is_weaker_by_design_is_no_bug_and_no_all_clear() {
        let text = "✗ Not linearizable: a read missed an acknowledged write";
        for condition in [Condition::WrittenValues, Condition::Eventual] {
            assert_says(&stale(condition), text, 1);
            for (expect, code) in [
                (Expectation::Violation, 0),
                (Expectation::Anomaly(Anomaly::StaleRead), 0),
                (Expectation::Anomaly(Anomaly::LostWrite), 1),
            ] {
                let text = if code == 0 { "✗ Not linearizable: stale reads" } else { text };
                assert_says(&Case { expect, ..stale(condition) }, text, code);
            }
            let none = "? Inconclusive: linearizable so far, but R + W <= N does not guarantee it";
            assert_says(&weak(condition), none, 2);
        }
        let anti_entropy =
            Some(QuorumCondition { symbols: "R + W <= N".to_owned(), suffices: false });
        let eventual = Case { rule: anti_entropy, ..stale(Condition::Eventual) };
        assert_says(&eventual, text, 1);
        let eventual = Case { expect: Expectation::Promise, ..eventual };
        assert_says(&eventual, "✓ Eventually consistent under 2 partitions", 0);
        let nothing = Case { expect: Expectation::Promise, ..stale(Condition::WrittenValues) };
        assert_says(&nothing, "? Inconclusive: nothing is guaranteed (majorities meet)", 2);
        // Expecting a stale read does not excuse a violation of the guarantee.
        let expect = Expectation::Anomaly(Anomaly::StaleRead);
        let islands = bug(Case { expect, ..stale(Condition::Eventual) });
        let text = "✗ BUG: eventual consistency is guaranteed but was violated: lost write";
        assert_says(&islands, text, 1);
    }

    #[test]
    fn what_was_not_tested_is_inconclusive_whatever_was_expected() {
        let text = "? Inconclusive: no operation succeeded";
        let gaps = [Gap::NoSuccess("operation".to_owned())];
        for expect in Expectation::all() {
            for case in [strict(), weak(Condition::Eventual)] {
                let case = Case { expect, gaps: &gaps, ..case };
                assert_says(&case, text, 2);
                let verdict = Verdict::Unknown;
                let guarantee = Guarantee::Undecided("it is hard");
                assert_says(&Case { guarantee, verdict, ..case }, text, 2);
            }
        }
        let undecided =
            Case { verdict: Verdict::Unknown, guarantee: Guarantee::OutOfBudget, ..strict() };
        let text = "? Inconclusive: the check ran out of its budget (see --budget)";
        assert_says(&undecided, text, 2);
    }

    #[test]
    fn what_is_sought_must_be_found() {
        let sought = Case { expect: Expectation::Anomaly(Anomaly::StaleRead), ..strict() };
        assert_says(&sought, "✗ Expected, but not observed: stale read", 1);
        let mut seen = Symptoms::default();
        seen.add(Symptom::ResurrectedWrite, 1);
        let expect = Expectation::Symptom(Symptom::ResurrectedWrite);
        let resurrected = Case { expect, symptoms: &seen, ..strict() };
        assert_says(&resurrected, "✗ Resurrected write, as expected", 0);
    }

    #[test]
    fn a_cluster_that_must_be_available_again_and_is_not_fails() {
        let unavailable = "Did not recover: 30s after the last fault some clients cannot read or write through n3";
        for case in [strict(), Case { gaps: &[Gap::NoRead], ..strict() }] {
            let headline = Case { unavailable, ..case }.headline();
            assert_eq!(headline.text, unavailable);
            assert_eq!(headline.exit_code(), 1);
        }
        assert!(Case { unavailable, ..bug(strict()) }.headline().text.starts_with("BUG"));
    }

    #[test]
    fn queues_are_asked_for_what_was_put_in() {
        let queue = Case { object: Object::Queue, condition: Condition::AtLeastOnce, ..strict() };
        let text = "✓ Delivered at least once under 2 partitions";
        assert_says(&queue, text, 0);
        let lost = Case {
            condition: Condition::WrittenValues,
            rule: None,
            verdict: Verdict::Invalid,
            anomalies: &[NamedAnomaly { class: Anomaly::LostElement, is_zombie_read: false }],
            ..queue
        };
        assert_says(&lost, "✗ Not delivered at least once: lost element", 1);
    }
}
