//! The headline for a history that was checked on its own, without a configuration and its guarantee.

use std::borrow::Cow;

use quorate_checker::{
    Anomaly, Caveat, Consistency, Decision, Engine, Finding, Isolation, KeyResult, LoadedHistory,
    Object, OutOf, Verdict,
};

use super::Headline;
use super::decision::capitalised;

/// Maximum number of anomalies named.
const NAMED_MOST: usize = 3;

/// The property that a history was checked for, with the texts for both results.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CheckedProperty {
    holds: String,
    violated: String,
    /// The consistency model, if it is weaker than linearizability.
    consistency: Option<Consistency>,
    /// Whether the property depends on the real-time order of operations.
    is_real_time: bool,
}

impl CheckedProperty {
    fn new(holds: &str, violated: &str) -> Self {
        let (holds, violated) = (holds.to_owned(), violated.to_owned());
        Self { holds, violated, consistency: None, is_real_time: true }
    }

    fn named(name: &str) -> Self {
        const ADJECTIVES: [&str; 6] = ["able", "regular", "safe", "sequential", "causal", "PRAM"];
        let capital = capitalised(name);
        if ADJECTIVES.iter().any(|end| name.ends_with(end)) {
            return Self::new(&capital, &format!("Not {name}"));
        }
        Self::new(&format!("{capital} holds"), &format!("{capital} is violated"))
    }

    /// A consistency model weaker than linearizability.
    pub fn consistency(consistency: Consistency) -> Self {
        Self {
            consistency: Some(consistency),
            is_real_time: consistency.is_real_time(),
            ..Self::named(consistency.name())
        }
    }

    /// An isolation level of transactions.
    pub fn isolation(level: Isolation) -> Self {
        let is_real_time =
            matches!(level, Isolation::StrictSerializable | Isolation::StrongSnapshotIsolation);
        Self { is_real_time, ..Self::named(level.name()) }
    }

    /// The default property of an object.
    pub fn of(object: Object) -> Self {
        match object {
            Object::ListAppend | Object::MultiRegister => {
                Self::isolation(Isolation::StrictSerializable)
            }
            Object::TotalQueue => {
                Self::new("No lost or unexpected elements", "Lost or unexpected elements")
            }
            Object::Bank => Self::new("Every read shows the same total", "Wrong balances"),
            Object::Log => Self::new(
                "No lost, reordered or changed records",
                "Lost, reordered or changed records",
            ),
            Object::UniqueIds => Self::new("All identifiers are unique", "Duplicate identifiers"),
            _ => Self::named("linearizable"),
        }
    }
}

/// The combined result for the keys of a history. All transactions count as one key.
#[derive(Debug, Clone, Default)]
pub struct HistoryResult {
    keys: usize,
    violated: usize,
    undecided: usize,
    /// The distinct anomalies found.
    anomalies: Vec<&'static str>,
    /// Why the first undecided key is undecided.
    why: String,
}

impl HistoryResult {
    /// Combines results of the default check.
    pub fn of_results(results: &[KeyResult]) -> Self {
        let mut result = Self::default();
        for key in results {
            match &key.finding {
                Finding::Valid { .. } => result.count(Verdict::Valid, ""),
                Finding::Invalid { anomaly, .. } => {
                    result.count(Verdict::Invalid, "");
                    if !result.anomalies.contains(&anomaly.name()) {
                        result.anomalies.push(anomaly.name());
                    }
                }
                Finding::Unknown { gave_up, .. } => {
                    let why = match gave_up.out_of {
                        OutOf::Time => "the check was ended early",
                        OutOf::Steps
                            if gave_up.steps == 0 && key.engine == Engine::Dependencies =>
                        {
                            key.why
                        }
                        OutOf::Steps if gave_up.steps == 0 => "not everything was read in the end",
                        OutOf::Steps | OutOf::Memory => "the budget ran out",
                    };
                    result.count(Verdict::Unknown, why);
                }
            }
        }
        result
    }

    /// Combines results for another consistency model.
    pub fn of_decisions<'a>(decisions: impl IntoIterator<Item = &'a Decision>) -> Self {
        let mut result = Self::default();
        for decision in decisions {
            let why = if let Decision::Undecided(why) = decision { why } else { "" };
            result.count(decision.verdict(), why);
        }
        result
    }

    fn count(&mut self, verdict: Verdict, why: &str) {
        self.keys += 1;
        match verdict {
            Verdict::Valid => {}
            Verdict::Invalid => self.violated += 1,
            Verdict::Unknown => {
                self.undecided += 1;
                if self.why.is_empty() {
                    why.clone_into(&mut self.why);
                }
            }
        }
    }

    /// Adds keys for which only the number of results is known.
    pub fn add(&mut self, holds: usize, violated: usize) {
        self.keys += holds + violated;
        self.violated += violated;
    }

    /// The headline for a checked history. Caveats about the history itself take precedence.
    pub fn on(
        &self,
        recorded: &LoadedHistory,
        asked: &CheckedProperty,
        over: Option<&str>,
    ) -> Headline {
        // Only real time rules out that the write is in the missing part.
        let may_lack_write = !(asked.is_real_time && recorded.has_invocations)
            && self.anomalies.iter().any(|name| *name == Anomaly::UnwrittenValue.name());
        match &recorded.caveat {
            Some(caveat)
                if may_lack_write && [Caveat::TRUNCATED, Caveat::PARTLY_READ].contains(caveat) =>
            {
                Headline::inconclusive(caveat)
            }
            Some(caveat @ Caveat::OutOfOrder(_)) => Headline::inconclusive(caveat),
            Some(caveat) => self.headline(asked, Some(&caveat.to_string()), over),
            None => self.headline(asked, untested(recorded, asked).as_deref(), over),
        }
    }

    /// The headline for a history. `untested` says why no violation could have been observed, `over` what ended the
    /// check early.
    pub fn headline(
        &self,
        asked: &CheckedProperty,
        untested: Option<&str>,
        over: Option<&str>,
    ) -> Headline {
        let Self { keys, violated, undecided, .. } = *self;
        let of_keys = |count: usize| match keys {
            0 | 1 => String::new(),
            keys => format!("{count} of {keys} keys"),
        };
        if violated > 0 {
            let mut details =
                vec![self.anomalies[..self.anomalies.len().min(NAMED_MOST)].join(", ")];
            details.push(of_keys(violated));
            details.retain(|detail| !detail.is_empty());
            let mut text = asked.violated.clone();
            if !details.is_empty() {
                text += &format!(": {}", details.join(" on "));
            }
            if undecided > 0 {
                text += &format!("; {undecided} undecided");
            }
            return Headline::violated(text, false);
        }
        if let Some(over) = over.filter(|_| undecided > 0 || keys == 0) {
            let with = if undecided > 0 && keys > 1 { " with " } else { "" };
            let left =
                if with.is_empty() { String::new() } else { of_keys(undecided) + " undecided" };
            return Headline::inconclusive(format!("{over}{with}{left}"));
        }
        if undecided > 0 {
            let left = if keys > 1 { format!(" on {}", of_keys(undecided)) } else { String::new() };
            return Headline::inconclusive(format!("{}{left}", self.why));
        }
        untested.map_or_else(|| Headline::holds(asked.holds.clone()), Headline::inconclusive)
    }
}

/// Why a violation could have been missed, if so.
pub fn untested(recorded: &LoadedHistory, asked: &CheckedProperty) -> Option<Cow<'static, str>> {
    if recorded.op_count == 0 {
        return Some("the history contains no operations".into());
    }
    if !recorded.could_fail() {
        return Some("no read succeeded, so no violation could have been observed".into());
    }
    if asked.is_real_time && !recorded.has_invocations {
        return Some("without invocations, the real-time order of operations is unknown".into());
    }
    let consistency = asked.consistency?;
    if !asked.is_real_time && !recorded.has_sessions {
        return Some("operations of a client overlap or touch, so their order is unknown".into());
    }
    if !recorded.could_violate(consistency) {
        return Some(format!("no operation could have violated `{consistency}`").into());
    }
    (!consistency.is_local() && recorded.key_count > 1).then(|| {
        format!("{consistency} on each key, but the order across keys is not checked").into()
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conditions_are_sentences() {
        let said = |name| {
            let CheckedProperty { holds, violated, .. } = CheckedProperty::named(name);
            format!("{holds} / {violated}")
        };
        assert_eq!(said("linearizable"), "Linearizable / Not linearizable");
        assert_eq!(said("PRAM"), "PRAM / Not PRAM");
        assert_eq!(
            said("snapshot isolation"),
            "Snapshot isolation holds / Snapshot isolation is violated"
        );
    }
}
