//! `verdict.json`. Version 1 has two shapes: that of dff405d has no headline.

use anyhow::{Context, Result};
use quorate_harness::support::wording::capitalised;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use crate::format::{Format, rename, unchanged};
use crate::names;

/// `verdict.json`, which is also the JSON of `run`.
pub const VERDICT: Format = Format {
    name: "the verdict of a run",
    version: 4,
    earlier: &[
        (
            1,
            |verdict, _| {
                if verdict.get("headline").is_none() { add_headline(verdict) } else { Ok(()) }
            },
        ),
        (2, |verdict, _| {
            rename_fields(verdict);
            Ok(())
        }),
        (3, unchanged),
    ],
};

pub(crate) const OUT_OF_BUDGET: &str = "the check ran out of its budget (see --budget)";

/// Version 2 has these fields under both names, and the first shape only under the old one.
fn rename_fields(verdict: &mut Json) {
    for (object, old, new) in [
        ("evidence", "contended_reads", "concurrent_reads"),
        ("traffic", "doubled", "duplicated"),
        ("program", "contract", "interface"),
    ] {
        if let Some(object) = verdict.get_mut(object) {
            rename(object, old, new);
        }
    }
}

/// A guarantee that dff405d knew.
#[derive(Clone, Copy, PartialEq)]
struct Guarantee {
    key: &'static str,
    name: &'static str,
    adjective: &'static str,
}

impl Guarantee {
    fn of(key: &str) -> Result<Self> {
        [
            ("nothing-at-all", "nothing at all", "without a guarantee"),
            ("nothing", "nothing", "without a guarantee"),
            ("eventual", "eventual consistency", "eventually consistent"),
            ("strong-eventual", "strong eventual consistency", "strongly eventually consistent"),
            ("at-least-once", "at-least-once delivery", "delivered at least once"),
            ("sequential", "sequential consistency", "sequentially consistent"),
            ("weakly-regular", "weak regularity", "weakly regular"),
            (
                "convergent-weakly-regular",
                "strong eventual consistency and weak regularity",
                "weakly regular and convergent",
            ),
            ("regular", "regularity", "regular"),
            ("linearizable", "linearizability", "linearizable"),
        ]
        .into_iter()
        .find(|row| row.0 == key)
        .map(|(key, name, adjective)| Self { key, name, adjective })
        .with_context(|| format!("unknown guarantee \"{key}\""))
    }
}

/// What the first shape says of the result.
#[derive(Deserialize)]
struct Outcome {
    object: String,
    verdict: String,
    judgement: String,
    expected: String,
    as_expected: Option<bool>,
    evidence: Evidence,
}

#[derive(Deserialize)]
struct Evidence {
    #[serde(default)]
    vacuous: String,
}

/// Converts the first shape to the second.
fn add_headline(verdict: &mut Json) -> Result<()> {
    rename_fields(verdict);
    rename_values(verdict);
    let outcome = Outcome::deserialize(&*verdict)?;
    let guaranteed = Guarantee::of(verdict["promise"]["condition"].as_str().unwrap_or_default())?;
    let strongest =
        Guarantee::of(if outcome.object == "queue" { "at-least-once" } else { "linearizable" })?;
    let anomaly = verdict["violations"][0]["anomaly"].as_str().map(in_words);
    let recovery = &verdict["recovery"];
    let is_stuck = recovery.is_object() && recovery["took_ns"].is_null();
    let (mark, text) = outcome.headline(guaranteed, strongest, anomaly, is_stuck);
    let as_expected = outcome.as_expected.filter(|_| mark != "inconclusive");
    verdict["promise"]["name"] = guaranteed.name.into();
    verdict["as_expected"] = json!(as_expected);
    verdict["headline"] =
        json!({ "mark": mark, "text": text, "as_expected": as_expected == Some(true) });
    Ok(())
}

fn in_words(name: &str) -> String {
    name.rsplit_once('-').map_or_else(|| name.to_owned(), |(first, last)| format!("{first} {last}"))
}

impl Outcome {
    /// The mark and the text of the stored result. The run is not judged again, but one that noted that it could not have
    /// observed a violation does not pass.
    fn headline(
        &self,
        guaranteed: Guarantee,
        strongest: Guarantee,
        anomaly: Option<String>,
        is_stuck: bool,
    ) -> (&'static str, String) {
        let vacuous = &self.evidence.vacuous;
        let inconclusive = |why: &str| ("inconclusive", format!("Inconclusive: {why}"));
        let Some(as_expected) = self.as_expected else {
            return inconclusive(if vacuous.is_empty() { OUT_OF_BUDGET } else { vacuous });
        };
        let found = anomaly.map_or_default(|anomaly| format!(": {anomaly}"));
        let violated = |text: String| ("violated", text);
        let holds =
            |text: String| if vacuous.is_empty() { ("holds", text) } else { inconclusive(vacuous) };
        let adjective = |guarantee: Guarantee| capitalised(guarantee.adjective);
        match (&*self.expected, &*self.verdict, as_expected) {
            _ if self.judgement == "broken" => {
                violated(format!("BUG: {} is guaranteed but was violated{found}", guaranteed.name))
            }
            (_, _, false) if is_stuck => violated(
                "Did not recover: some client could not read and write after the last fault"
                    .to_owned(),
            ),
            ("promise", _, true) if guaranteed.key.starts_with("nothing") => {
                holds("As expected, but nothing is guaranteed".to_owned())
            }
            ("promise", _, true) => holds(format!("{}, as guaranteed", adjective(guaranteed))),
            ("linearizable", _, true)
                if guaranteed == strongest || guaranteed.key == "linearizable" =>
            {
                holds(format!("{}, as guaranteed", adjective(strongest)))
            }
            ("linearizable", _, true) => {
                holds(format!("{} in this run, but that is not guaranteed", adjective(strongest)))
            }
            (_, "invalid", _) => violated(format!(
                "Not {}{found}. This configuration does not guarantee {}",
                strongest.adjective, strongest.name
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

/// Fields whose values, elements or keys are names that Quorate defines.
const NAMING: [&str; 15] = [
    "anomalies",
    "anomaly",
    "condition",
    "engine",
    "engines",
    "expected",
    "finding",
    "format",
    "model",
    "mutant",
    "promise",
    "shows_as",
    "survivors",
    "symptom",
    "symptoms",
];

/// Renames the values in a document that Quorate defines.
fn rename_values(document: &mut Json) {
    match document {
        Json::Array(items) => items.iter_mut().for_each(rename_values),
        Json::Object(fields) => {
            for (name, field) in fields {
                if NAMING.contains(&name.as_str()) {
                    rename_all(field);
                }
                rename_values(field);
            }
        }
        _ => {}
    }
}

fn rename_all(value: &mut Json) {
    match value {
        Json::String(name) => *name = names::value(name).to_owned(),
        Json::Array(items) => items.iter_mut().for_each(rename_all),
        Json::Object(counts) => {
            let renamed = |(name, count): (String, Json)| (names::value(&name).to_owned(), count);
            *counts = std::mem::take(counts).into_iter().map(renamed).collect();
        }
        _ => {}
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
            let verdict = migrated(&changes);
            let (sign, text) = text.split_once(' ').unwrap();
            let mark = match sign {
                "✓" => "holds",
                "✗" => "violated",
                _ => "inconclusive",
            };
            assert_eq!(
                verdict["headline"],
                json!({ "mark": mark, "text": text, "as_expected": code == 0 })
            );
            assert_eq!(verdict["as_expected"], json!((code != 2).then_some(code == 0)));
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
