//! Checks a history key by key.

use pyo3::prelude::*;
use quorate_checker::{
    Assessment, Budget, Cancel, Certificate, Decision, Examined, Property, Staleness, Until,
    Verdict,
};
use serde_json::{Map, Value, json};

use crate::key::KeyResult;
use crate::options::{Condition, Options};
use crate::refused;
use crate::result::Summary;
use crate::source::Loaded;

/// The results for a history.
pub(crate) struct Checked {
    pub(crate) summary: Summary,
    pub(crate) keys: Vec<KeyResult>,
    pub(crate) certificate: Certificate,
}

/// Checks every key on all cores.
pub(crate) fn examine(loaded: &Loaded, options: &Options, cancel: Cancel) -> PyResult<Checked> {
    let recorded = &loaded.recorded;
    let mut certificate = recorded.certificate();
    let mut keys = Vec::with_capacity(recorded.key_count);
    let (budget, all) = (Budget { cancel, ..options.budget }, options.condition == Condition::All);
    let threads = std::thread::available_parallelism().map_or(1, usize::from);
    let mut assessment = Assessment::default();
    for Examined { result, more } in
        recorded.examine(budget, Until::AllDecided, all, threads, &mut || ())
    {
        let mut document = serde_json::to_value(&result).map_err(refused)?;
        if let Some(more) = more {
            let levels = recorded.isolation(budget);
            document["conditions"] = if levels.is_empty() {
                conditions(
                    more.consistencies
                        .into_iter()
                        .map(|(consistency, decision)| (consistency.name(), decision)),
                )
            } else {
                conditions(levels.into_iter().map(|(level, decision)| (level.name(), decision)))
            };
            document["staleness"] = match more.staleness {
                Ok(measured) => staleness(&measured),
                Err(why) => json!({ "why": why }),
            };
        }
        assessment = assessment.merge(Assessment::of_results(std::slice::from_ref(&result)));
        keys.push(KeyResult { verdict: result.verdict(), document });
        certificate.keys.push(result.certificate());
    }
    let summary = Summary {
        model: recorded.object,
        events: u64::from(recorded.event_count),
        operations: recorded.op_count as u64,
        truncated_at_line: loaded.truncated,
        assessment: loaded.assess(assessment, Property::Specification),
    };
    Ok(Checked { summary, keys, certificate })
}

/// The results for every consistency model, or every isolation level of transactions, by name.
fn conditions(standings: impl Iterator<Item = (&'static str, Decision)>) -> Value {
    let standing = |(name, decision): (&str, Decision)| {
        let standing = match decision {
            Decision::Holds => json!({ "verdict": Verdict::Valid }),
            Decision::Undecided(why) => json!({ "verdict": Verdict::Unknown, "why": why }),
            Decision::Violated(example) => json!({
                "verdict": Verdict::Invalid,
                "story": example.story,
                "timeline": example.timeline,
            }),
        };
        (name.to_owned(), standing)
    };
    Value::Object(standings.map(standing).collect::<Map<_, _>>())
}

/// The staleness of a key's reads; times are in nanoseconds.
fn staleness(measured: &Staleness) -> Value {
    json!({
        "reads": measured.reads,
        "stale": measured.behind.len(),
        "versions_behind_max": measured.behind.iter().max(),
        "age_max_ns": measured.times.as_ref().map(|times| times.ages.iter().max()),
        "delta_ns": measured.times.as_ref().map(|times| times.delta),
        "gamma_ns": measured.times.as_ref().map(|times| times.gamma),
    })
}
