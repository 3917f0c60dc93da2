//! `verdict.json` of earlier releases. Version 1 has two shapes: that of dff405d has no headline.

use anyhow::{Context, Result};
use quorate_checker::Verdict;
use quorate_harness::compat::names;
use quorate_harness::promise::Condition;
use quorate_harness::protocol::Object;
use quorate_harness::support::format::{Migration, rename};
use quorate_harness::support::wording::capitalised;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::compat::json;
use crate::judge::{Evidence, Headline, Judgement, OUT_OF_BUDGET, in_words};

/// The migrations of `verdict.json`.
pub(crate) const EARLIER: &[(u32, Migration)] =
    &[(
        1,
        |verdict, _| {
            if verdict.get("headline").is_none() { add_headline(verdict) } else { Ok(()) }
        },
    )];

/// The guarantees that dff405d knew.
const CONDITIONS: [Condition; 10] = [
    Condition::NoGuarantee,
    Condition::WrittenValues,
    Condition::Eventual,
    Condition::StrongEventual,
    Condition::AtLeastOnce,
    Condition::Sequential,
    Condition::WeaklyRegular,
    Condition::ConvergentWeaklyRegular,
    Condition::Regular,
    Condition::Linearizable,
];

/// What the first shape says of the result.
#[derive(Deserialize)]
struct Outcome {
    object: Object,
    verdict: Verdict,
    judgement: Judgement,
    expected: String,
    as_expected: Option<bool>,
    evidence: Evidence,
}

/// Converts the first shape to the second.
fn add_headline(verdict: &mut Json) -> Result<()> {
    for (object, old, new) in json::VERDICT_FIELDS {
        if let Some(object) = verdict.get_mut(object) {
            rename(object, old, new);
        }
    }
    json::rename_values(verdict, names::value);
    let outcome = Outcome::deserialize(&*verdict)?;
    let named = &verdict["promise"]["condition"];
    let condition = CONDITIONS.into_iter().find(|condition| json!(condition) == *named);
    let condition = condition.with_context(|| format!("unknown guarantee {named}"))?;
    let anomaly = verdict["violations"][0]["anomaly"].as_str().map(in_words);
    let recovery = &verdict["recovery"];
    let is_stuck = recovery.is_object() && recovery["took_ns"].is_null();
    let headline = outcome.headline(condition, anomaly, is_stuck);
    verdict["promise"]["name"] = condition.name().into();
    verdict["as_expected"] = json!(headline.met());
    verdict["headline"] = json!(headline);
    Ok(())
}

impl Outcome {
    /// The stored result in one line. The run is not judged again, but one that noted that it could not have observed a
    /// violation does not pass.
    #[expect(clippy::disallowed_methods, reason = "the verdict is the one that was stored")]
    fn headline(&self, guaranteed: Condition, anomaly: Option<String>, is_stuck: bool) -> Headline {
        let vacuous = &self.evidence.vacuous;
        let Some(as_expected) = self.as_expected else {
            return Headline::inconclusive(if vacuous.is_empty() {
                OUT_OF_BUDGET
            } else {
                vacuous
            });
        };
        let strongest = Condition::strongest(self.object);
        let found = anomaly.map(|anomaly| format!(": {anomaly}")).unwrap_or_default();
        let violated = |text: String| Headline::violated(text, as_expected);
        let holds = |text: String| {
            if vacuous.is_empty() { Headline::holds(text) } else { Headline::inconclusive(vacuous) }
        };
        let adjective = |condition: Condition| capitalised(condition.adjective());
        match (&*self.expected, self.verdict, as_expected) {
            _ if self.judgement == Judgement::Broken => violated(format!(
                "BUG: {} is guaranteed but was violated{found}",
                guaranteed.name()
            )),
            (_, _, false) if is_stuck => violated(
                "Did not recover: some client could not read and write after the last fault"
                    .to_owned(),
            ),
            ("promise", _, true) if guaranteed <= Condition::WrittenValues => {
                holds("As expected, but nothing is guaranteed".to_owned())
            }
            ("promise", _, true) => holds(format!("{}, as guaranteed", adjective(guaranteed))),
            ("linearizable", _, true) if guaranteed.implies(strongest) => {
                holds(format!("{}, as guaranteed", adjective(strongest)))
            }
            ("linearizable", _, true) => {
                holds(format!("{} in this run, but that is not guaranteed", adjective(strongest)))
            }
            (_, Verdict::Invalid, _) => violated(format!(
                "Not {}{found}. This configuration does not guarantee {}",
                strongest.adjective(),
                strongest.name()
            )),
            (sought, _, true) => {
                violated(format!("{}, as expected", capitalised(&in_words(sought))))
            }
            (sought, _, false) => {
                violated(format!("Expected, but not observed: {}", in_words(sought)))
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn migrated(changes: &Json) -> Json {
        let mut verdict = json!({
            "version": 1, "object": "register", "verdict": "valid", "judgement": "kept",
            "promise": { "condition": "linearizable" }, "expected": "linearizable", "as_expected": true,
            "evidence": { "contended_reads": 7, "vacuous": "" }, "recovery": null, "violations": [],
        });
        verdict.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
        add_headline(&mut verdict).unwrap();
        verdict
    }

    #[test]
    fn the_headline_has_the_exit_code_of_the_run() {
        let weak = json!({ "condition": "weak-regular" });
        let stale = json!([{ "anomaly": "stale-read" }]);
        let cases = [
            (json!({}), 0, "✓ Linearizable, as guaranteed"),
            (
                json!({ "promise": weak }),
                0,
                "✓ Linearizable in this run, but that is not guaranteed",
            ),
            (
                json!({ "as_expected": null }),
                2,
                "? Inconclusive: the check ran out of its budget (see --budget)",
            ),
            (json!({ "evidence": { "vacuous": "no read" } }), 2, "? Inconclusive: no read"),
            (
                json!({ "verdict": "invalid", "judgement": "broken", "as_expected": false, "violations": stale }),
                1,
                "✗ BUG: linearizability is guaranteed but was violated: stale read",
            ),
            (
                json!({ "verdict": "invalid", "judgement": "weaker-by-design", "promise": weak, "expected": "promise" }),
                0,
                "✓ Weakly regular, as guaranteed",
            ),
            (
                json!({ "verdict": "invalid", "judgement": "weaker-by-design", "expected": "stale-read", "violations": stale }),
                0,
                "✗ Not linearizable: stale read. This configuration does not guarantee linearizability",
            ),
            (json!({ "expected": "regression" }), 0, "✗ Amnesia, as expected"),
            (
                json!({ "expected": "lost-write", "as_expected": false }),
                1,
                "✗ Expected, but not observed: lost write",
            ),
            (
                json!({ "as_expected": false, "recovery": { "took_ns": null } }),
                1,
                "✗ Did not recover: some client could not read and write after the last fault",
            ),
        ];
        for (changes, code, text) in cases {
            let headline = Headline::deserialize(&migrated(&changes)["headline"]).unwrap();
            assert_eq!((headline.exit_code(), &*headline.to_string()), (code, text));
        }
    }

    #[test]
    fn fields_and_values_get_the_names_of_today() {
        let verdict = migrated(&json!({
            "program": { "contract": "http" }, "traffic": { "doubled": 2 },
            "symptoms": { "fractured-read": 3 }, "engines": { "frontier": 1 },
        }));
        assert_eq!(verdict["program"], json!({ "interface": "http" }));
        assert_eq!(verdict["traffic"], json!({ "duplicated": 2 }));
        assert_eq!(verdict["symptoms"], json!({ "non-monotonic-read": 3 }));
        assert_eq!(verdict["engines"], json!({ "breadth-first": 1 }));
        assert_eq!(verdict["evidence"]["concurrent_reads"], 7);
    }
}
