//! The path from the results for the keys of a history to a conclusion. A violation needs a counterexample, and a pass
//! needs evidence without gaps.

use std::borrow::Cow;
use std::cmp::Reverse;

use serde::{Deserialize, Serialize};

use crate::anomaly::Anomaly;
use crate::certificate::{Certificate, KeyProof};
use crate::effort::Exhausted;
use crate::gap::Gap;
use crate::hierarchy::Consistency;
use crate::recorded::{Decision, Finding, KeyResult, LoadedHistory};
use crate::transactions::Isolation;
use crate::verdict::{Engine, OutOf, Verdict};

/// What a history is checked for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Property {
    /// The specification of its object: linearizability, or what stands for it.
    Specification,
    /// A consistency model.
    Consistency(Consistency),
    /// An isolation level of transactions.
    Isolation(Isolation),
}

impl Property {
    /// Whether it depends on the real-time order of operations.
    fn is_real_time(self) -> bool {
        match self {
            Self::Specification => true,
            Self::Consistency(model) => model.is_real_time(),
            Self::Isolation(level) => {
                matches!(level, Isolation::StrictSerializable | Isolation::StrongSnapshotIsolation)
            }
        }
    }

    /// What a history lacks to show that this holds, the most important first.
    pub fn gaps(self, history: &LoadedHistory) -> Vec<Gap> {
        let mut gaps = history.gaps();
        gaps.extend(history.gap_of_check());
        gaps.extend((!history.could_fail()).then_some(Gap::NoRead));
        gaps.extend(
            (self.is_real_time() && !history.has_invocations).then_some(Gap::NoInvocations),
        );
        if let Self::Consistency(model) = self {
            gaps.extend((!self.is_real_time() && !history.has_sessions).then_some(Gap::NoSessions));
            gaps.extend((!history.could_violate(model)).then_some(Gap::Unconstrained(model)));
            gaps.extend(
                history.needs_reordered_writes(model).then(|| Gap::reordered_writes(model)),
            );
            gaps.extend(
                (!model.is_local() && history.key_count > 1).then_some(Gap::AcrossKeys(model)),
            );
        }
        gaps
    }
}

/// The results for the keys of a history, and the gaps in its evidence. All transactions count as one key. In an
/// assessment of several histories or runs, each of them counts as one.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Assessment {
    keys: usize,
    violated: usize,
    undecided: usize,
    anomalies: Vec<Anomaly>,
    /// Why the first undecided key is undecided.
    why: Cow<'static, str>,
    gaps: Vec<Gap>,
    /// Whether a write in a missing part of the history could explain an earlier read. Only real time rules that out.
    may_lack_writes: bool,
}

/// How many of several tests may have gaps if all of them together are to pass.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Tolerance {
    /// None, as each one was asked for.
    None,
    /// Half of them. Among many runs with random faults, some test nothing.
    Half,
}

/// What follows from an [`Assessment`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Conclusion<'a> {
    /// The property was tested, and holds.
    Pass(Pass),
    /// The property is violated.
    Violation,
    /// Some key is not decided, for this reason.
    Undecided(&'a str),
    /// The evidence has this gap.
    Inconclusive(&'a Gap),
}

/// The witness of a pass, which only [`Assessment::conclusion`] constructs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Pass(());

impl Conclusion<'_> {
    /// The verdict that it justifies.
    pub fn verdict(self) -> Verdict {
        match self {
            Self::Pass(_) => Verdict::Valid,
            Self::Violation => Verdict::Invalid,
            Self::Undecided(_) | Self::Inconclusive(_) => Verdict::Unknown,
        }
    }
}

impl Assessment {
    /// Combines results of the default check, or of an isolation level.
    pub fn of_results(results: &[KeyResult]) -> Self {
        let mut assessment = Self::default();
        for key in results {
            match &key.finding {
                Finding::Valid { .. } => assessment.add_keys(1, 0),
                Finding::Invalid { anomaly, .. } => assessment.add_violation(*anomaly),
                Finding::Unknown { gave_up, .. } => {
                    let why = match gave_up.out_of {
                        OutOf::Time => "the check was ended early",
                        OutOf::Steps
                            if gave_up.steps == 0 && key.engine == Engine::Dependencies =>
                        {
                            key.why
                        }
                        OutOf::Steps if gave_up.steps == 0 => "not everything was read in the end",
                        OutOf::Steps | OutOf::Memory => Exhausted::WHY,
                    };
                    assessment.add_undecided(why);
                }
            }
        }
        assessment
    }

    /// Combines results for a weaker consistency model.
    pub fn of_decisions<'a>(decisions: impl IntoIterator<Item = &'a Decision>) -> Self {
        let mut assessment = Self::default();
        for decision in decisions {
            match decision {
                Decision::Holds => assessment.add_keys(1, 0),
                Decision::Violated(_) => assessment.add_keys(0, 1),
                Decision::Undecided(why) => assessment.add_undecided(*why),
            }
        }
        assessment
    }

    /// Combines the proofs of a certificate that was verified.
    pub fn of_certificate(certificate: &Certificate) -> Self {
        let mut assessment = Self::default();
        for key in &certificate.keys {
            match key.proof {
                KeyProof::Valid { .. } => assessment.add_keys(1, 0),
                KeyProof::Invalid { anomaly, .. } => assessment.add_violation(anomaly),
                KeyProof::Unknown => assessment.add_undecided("the certificate has no proof"),
            }
        }
        assessment
    }

    /// Adds the gaps of the history that these results are for.
    #[must_use]
    pub fn on(self, history: &LoadedHistory, property: Property) -> Self {
        let may_lack_writes = !(property.is_real_time() && history.has_invocations);
        let doubts = if self.violated > 0 { history.doubts.clone() } else { Vec::new() };
        Self { may_lack_writes, ..self }.with(property.gaps(history)).with(doubts)
    }

    /// Adds gaps, such as those that only the recorder of the history knows.
    #[must_use]
    pub fn with(mut self, gaps: impl IntoIterator<Item = Gap>) -> Self {
        self.gaps.extend(gaps);
        self
    }

    /// Removes the gaps that do not matter for a question.
    #[must_use]
    pub fn excusing(mut self, is_excused: impl Fn(&Gap) -> bool) -> Self {
        self.gaps.retain(|gap| !is_excused(gap));
        self
    }

    /// Adds keys for which only the verdict is known.
    pub fn add_keys(&mut self, valid: usize, invalid: usize) {
        self.keys += valid + invalid;
        self.violated += invalid;
    }

    fn add_violation(&mut self, anomaly: Anomaly) {
        self.add_keys(0, 1);
        if !self.anomalies.contains(&anomaly) {
            self.anomalies.push(anomaly);
        }
    }

    /// Adds a key that is not decided, for this reason.
    pub fn add_undecided(&mut self, why: impl Into<Cow<'static, str>>) {
        (self.keys, self.undecided) = (self.keys + 1, self.undecided + 1);
        if self.why.is_empty() {
            self.why = why.into();
        }
    }

    /// Merges two parts of one history that have different keys. A read that could have missed a write is only needed
    /// in one of them.
    #[must_use]
    pub fn merge(mut self, mut other: Self) -> Self {
        let is_tested =
            |part: &Self| part.keys > 0 && !part.gaps.iter().any(Gap::is_closed_by_any_key);
        let has_test = is_tested(&self) || is_tested(&other);
        other.gaps.retain(|gap| !self.gaps.contains(gap));
        self.gaps.append(&mut other.gaps);
        self.gaps.retain(|gap| !(has_test && gap.is_closed_by_any_key()));
        self.gaps.sort_by_key(Gap::rank);
        other.anomalies.retain(|anomaly| !self.anomalies.contains(anomaly));
        self.anomalies.append(&mut other.anomalies);
        Self {
            keys: self.keys + other.keys,
            violated: self.violated + other.violated,
            undecided: self.undecided + other.undecided,
            why: if self.why.is_empty() { other.why } else { self.why },
            may_lack_writes: self.may_lack_writes || other.may_lack_writes,
            ..self
        }
    }

    /// Merges independent tests, such as files, or the runs of a campaign and its shards: their conclusions, each with
    /// the number of tests that came to it.
    pub fn of_tests<'a>(
        conclusions: impl IntoIterator<Item = (Conclusion<'a>, usize)>,
        tolerance: Tolerance,
    ) -> Self {
        let (mut all, mut untested) = (Self::default(), Vec::new());
        for (conclusion, count) in conclusions.into_iter().filter(|(_, count)| *count > 0) {
            all.keys += count;
            match conclusion {
                Conclusion::Pass(_) => {}
                Conclusion::Violation => all.violated += count,
                Conclusion::Undecided(why) => {
                    all.undecided += count;
                    if all.why.is_empty() {
                        all.why = why.to_owned().into();
                    }
                }
                Conclusion::Inconclusive(gap) => untested.push((count, gap)),
            }
        }
        let count: usize = untested.iter().map(|(count, _)| count).sum();
        if tolerance == Tolerance::None || 2 * count > all.keys {
            untested.sort_by_key(|(count, _)| Reverse(*count));
            // What one test was unsure about does not put the violation of another one in doubt.
            let own = |gap: &Gap| {
                if gap.voids_violations() { Gap::Untested(gap.to_string()) } else { gap.clone() }
            };
            all.gaps = untested.into_iter().map(|(_, gap)| own(gap)).collect();
        }
        all
    }

    /// The gaps, the most important first.
    pub fn gaps(&self) -> &[Gap] {
        &self.gaps
    }

    /// What the results and the gaps justify.
    pub fn conclusion(&self) -> Conclusion<'_> {
        let rests_on_absence =
            self.may_lack_writes && self.anomalies.contains(&Anomaly::UnwrittenValue);
        let voids = |gap: &&Gap| gap.voids_violations() || rests_on_absence && gap.lacks_events();
        match (self.gaps.iter().find(voids), self.gaps.first()) {
            (Some(gap), _) => Conclusion::Inconclusive(gap),
            _ if self.violated > 0 => Conclusion::Violation,
            _ if self.undecided > 0 => Conclusion::Undecided(&self.why),
            (_, Some(gap)) => Conclusion::Inconclusive(gap),
            _ if self.keys == 0 => Conclusion::Inconclusive(&Gap::NoOperations),
            _ => Conclusion::Pass(Pass(())),
        }
    }

    /// Whether it is undecided because the budget ran out.
    #[doc(hidden)]
    pub fn is_out_of_budget(&self) -> bool {
        // Stored assessments have their reasons as texts, so one constant stands for this reason everywhere.
        self.conclusion() == Conclusion::Undecided(Exhausted::WHY)
    }

    /// The number of keys.
    pub fn key_count(&self) -> usize {
        self.keys
    }

    /// The number of keys that violate the property.
    pub fn violated_count(&self) -> usize {
        self.violated
    }

    /// The number of keys that are not decided.
    pub fn undecided_count(&self) -> usize {
        self.undecided
    }

    /// The distinct anomalies, in the order of the keys.
    pub fn anomalies(&self) -> &[Anomaly] {
        &self.anomalies
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn part(valid: usize, invalid: usize, gap: Option<Gap>) -> Assessment {
        let mut part = Assessment::default().with(gap);
        part.add_keys(valid, invalid);
        part
    }

    #[test]
    fn parts_of_a_history_merge_in_any_order() {
        let parts = [
            (part(0, 0, None), Verdict::Valid),
            (part(0, 0, Some(Gap::NoOperations)), Verdict::Valid),
            (part(1, 0, Some(Gap::NothingRead)), Verdict::Valid),
            (part(1, 0, Some(Gap::Truncated)), Verdict::Unknown),
            (part(0, 1, Some(Gap::Truncated)), Verdict::Invalid),
            (part(0, 1, Some(Gap::Misread(String::new()))), Verdict::Unknown),
        ];
        let verdict = |one: &Assessment, other: &Assessment| {
            one.clone().merge(other.clone()).conclusion().verdict()
        };
        for (one, beside_a_pass) in &parts {
            assert_eq!(verdict(one, &part(1, 0, None)), *beside_a_pass, "{one:?}");
            for (other, _) in &parts {
                assert_eq!(verdict(one, other), verdict(other, one));
                assert_ne!(verdict(one, other), Verdict::Valid, "{one:?} {other:?}");
            }
        }
    }

    #[test]
    fn runs_pass_together_if_half_of_them_tested_something() {
        let (passed, misread) = (part(1, 0, None), Gap::Misread(String::new()));
        let verdict = |other, count, tolerance| {
            let runs = [(passed.conclusion(), 2), (other, count)];
            Assessment::of_tests(runs, tolerance).conclusion().verdict()
        };
        let untested = Conclusion::Inconclusive(&misread);
        assert_eq!(verdict(untested, 2, Tolerance::Half), Verdict::Valid);
        assert_eq!(verdict(untested, 3, Tolerance::Half), Verdict::Unknown);
        assert_eq!(verdict(untested, 1, Tolerance::None), Verdict::Unknown);
        assert_eq!(verdict(Conclusion::Undecided("budget"), 1, Tolerance::Half), Verdict::Unknown);
        let both =
            Assessment::of_tests([(untested, 1), (Conclusion::Violation, 1)], Tolerance::None);
        assert_eq!(both.conclusion(), Conclusion::Violation);
    }

    #[test]
    fn only_decided_keys_without_a_gap_pass() {
        let misread = Gap::Misread(String::new());
        for valid in 0..2 {
            for invalid in 0..2 {
                for gap in [None, Some(Gap::Truncated), Some(misread.clone())] {
                    let mut assessment = Assessment::default().with(gap.clone());
                    assessment.add_keys(valid, invalid);
                    let expected = match (valid, invalid, gap) {
                        (1, 0, None) => Verdict::Valid,
                        (_, 1, None | Some(Gap::Truncated)) => Verdict::Invalid,
                        _ => Verdict::Unknown,
                    };
                    assert_eq!(assessment.conclusion().verdict(), expected, "{assessment:?}");
                    assessment.add_undecided("no budget");
                    assert_ne!(assessment.conclusion().verdict(), Verdict::Valid);
                }
            }
        }
    }
}
