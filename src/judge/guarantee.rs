//! Decides whether the guarantee of a configuration holds.

use quorate_checker::{Anomaly, Consistency, Explanation, Verdict};

use super::Hierarchy;
use crate::promise::Condition;
use crate::protocol::Object;
use crate::workload::{Symptom, Symptoms};

/// The result for the guarantee.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Guarantee {
    /// No violation was found.
    Holds,
    /// It was violated by this anomaly.
    Violated(String),
    /// It is undecided for this reason.
    Undecided(&'static str),
}

impl Guarantee {
    /// Checks a condition, given the verdict on linearizability (for queues and logs: on lost elements), the anomalies and
    /// symptoms found, and the results for weaker consistency models.
    pub(super) fn of(
        (object, condition): (Object, Condition),
        verdict: Verdict,
        (anomalies, symptoms): (&[Anomaly], &Symptoms),
        hierarchy: &Hierarchy,
    ) -> Self {
        if let Some(anomaly) = anomalies.iter().find(|anomaly| condition.forbids(**anomaly)) {
            return Self::Violated(named(*anomaly, anomalies));
        }
        // Only the first anomaly of each register is reported, which may hide these.
        let from_nowhere = [Symptom::UnwrittenValue, Symptom::DirtyRead];
        let found = from_nowhere.into_iter().find(|symptom| symptoms.count(*symptom) > 0);
        if let Some(symptom) = found.filter(|_| condition > Condition::NoGuarantee) {
            return Self::Violated(symptom.name().replace('-', " "));
        }
        let is_unknown = verdict == Verdict::Unknown;
        let mut open = match (object.kind().words.undecided, condition.consistencies()) {
            // These objects have no weaker models.
            (Some(why), _) => return if is_unknown { Self::Undecided(why) } else { Self::Holds },
            (None, [] | [Consistency::Linearizable]) => is_unknown.then_some(OUT_OF_BUDGET),
            (None, _) => None,
        };
        for consistency in condition
            .consistencies()
            .iter()
            .filter(|consistency| **consistency != Consistency::Linearizable)
        {
            match hierarchy.verdict(*consistency) {
                Some(Verdict::Invalid) => return Self::Violated(broken(*consistency).to_owned()),
                Some(Verdict::Valid) => {}
                Some(Verdict::Unknown) | None => {
                    let row = hierarchy.rows.iter().find(|row| row.consistency == *consistency);
                    open = Some(row.and_then(|row| row.why).unwrap_or(OUT_OF_BUDGET));
                }
            }
        }
        open.map_or(Self::Holds, Self::Undecided)
    }
}

/// Reason of an undecided verdict.
pub const OUT_OF_BUDGET: &str = "the check ran out of its budget (see --budget)";

/// The explanation of the violated condition, if it is weaker than linearizability.
pub(super) fn breach(condition: Condition, hierarchy: &Hierarchy) -> Option<Explanation> {
    let mut consistencies = condition
        .consistencies()
        .iter()
        .filter(|consistency| **consistency != Consistency::Linearizable);
    consistencies.find_map(|consistency| {
        hierarchy.rows.iter().find(|row| row.consistency == *consistency)?.example.clone()
    })
}

/// Describes the violation of a consistency model.
fn broken(consistency: Consistency) -> &'static str {
    match consistency {
        Consistency::Convergence => "no convergence",
        Consistency::Sequential => "no valid order of the operations",
        _ => "no valid order of the writes",
    }
}

/// The name of an anomaly as used in sentences, such as `lost write` or `new-old inversion`.
pub fn in_words(name: &str) -> String {
    name.rsplit_once('-').map_or_else(|| name.to_owned(), |(first, last)| format!("{first} {last}"))
}

/// An anomaly in words, in the plural if it occurs more than once in `all`.
pub(super) fn named(anomaly: Anomaly, all: &[Anomaly]) -> String {
    let words = match anomaly {
        Anomaly::LostCas => "lost compare-and-set".to_owned(),
        Anomaly::VersionOrder => "contradictory versions".to_owned(),
        Anomaly::G2 => return anomaly.name().to_owned(),
        Anomaly::Cycle(..) => anomaly.name().to_owned(),
        other => in_words(other.name()),
    };
    let count = all.iter().filter(|other| **other == anomaly).count();
    if count > 1 && !words.ends_with('s') { words + "s" } else { words }
}
