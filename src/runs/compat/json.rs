//! The JSON fields and values of earlier releases. An old field stands beside the one that replaced it.

use quorate_harness::compat::names;
use quorate_harness::compat::release::{Release, before_0_2};
use serde::ser::Error as _;
use serde::{Serialize, Serializer};
use serde_json::{Value as Json, json};

/// Fields of `verdict.json`: the object that has each, its old name, and today's.
pub(crate) const VERDICT_FIELDS: [(&str, &str, &str); 3] = [
    ("evidence", "contended_reads", "concurrent_reads"),
    ("traffic", "doubled", "duplicated"),
    ("program", "contract", "interface"),
];

/// Serializes a part of `verdict.json` with its old fields.
pub(crate) fn in_verdict<S: Serializer>(part: &impl Serialize, to: S) -> Result<S::Ok, S::Error> {
    fn add(part: &mut Json) {
        for (object, old, new) in VERDICT_FIELDS {
            copy(part, new, old);
            part.get_mut(object).map(add);
        }
    }
    let mut part = serde_json::to_value(part).map_err(S::Error::custom)?;
    add(&mut part);
    part.serialize(to)
}

/// Serializes the version of a verdict. Programs for earlier releases were told to stop at a higher one than 1, and every
/// field of that version still has its name and its meaning.
#[expect(clippy::trivially_copy_pass_by_ref, reason = "serde passes a reference")]
pub(crate) fn verdict_version<S: Serializer>(version: &u32, to: S) -> Result<S::Ok, S::Error> {
    to.serialize_u32(if before_0_2() { 1 } else { *version })
}

pub fn copy(object: &mut Json, from: &str, to: &str) {
    if let Some(value) = object.get(from).cloned() {
        object[to] = value;
    }
}

/// A result as JSON, with the names of values that the chosen release has.
pub fn to_json(result: &impl Serialize) -> serde_json::Result<String> {
    let text = if Release::asked() == Release::First {
        let mut result = json!(result);
        rename_values(&mut result, names::old_value);
        serde_json::to_string_pretty(&result)?
    } else {
        serde_json::to_string_pretty(result)?
    };
    Ok(text + "\n")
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
pub(crate) fn rename_values(document: &mut Json, rename: fn(&str) -> &str) {
    match document {
        Json::Array(items) => items.iter_mut().for_each(|item| rename_values(item, rename)),
        Json::Object(fields) => {
            for (name, field) in fields {
                if NAMING.contains(&name.as_str()) {
                    rename_all(field, rename);
                }
                rename_values(field, rename);
            }
        }
        _ => {}
    }
}

fn rename_all(names: &mut Json, rename: fn(&str) -> &str) {
    match names {
        Json::String(name) => *name = rename(name).to_owned(),
        Json::Array(items) => items.iter_mut().for_each(|item| rename_all(item, rename)),
        Json::Object(counts) => {
            let renamed = |(name, count): (String, Json)| (rename(&name).to_owned(), count);
            *counts = std::mem::take(counts).into_iter().map(renamed).collect();
        }
        _ => {}
    }
}
