//! What earlier releases offered and pickled: old names, and the versions of the pickled state of results.

use pyo3::prelude::*;
use quorate_checker::{Assessment, Gap};
use serde::Serialize;
use serde_json::{Value, json};

use crate::refused;

/// The version of the state. One without a version has version 1.
const VERSION: u64 = 3;

/// Names of release dff405d, each with today's.
const RENAMED: [(&str, &str); 3] = [
    ("phantom-value", "unwritten-value"),
    ("frontier", "breadth-first"),
    ("append-list", "append-only-list"),
];

/// Today's name for a name of any release.
pub(crate) fn current(name: &str) -> &str {
    RENAMED.iter().find(|(old, _)| *old == name).map_or(name, |(_, new)| new)
}

/// The text to pickle.
pub(crate) fn write(state: &impl Serialize) -> PyResult<String> {
    #[derive(Serialize)]
    struct Versioned<'a, T> {
        version: u64,
        #[serde(flatten)]
        state: &'a T,
    }
    serde_json::to_string(&Versioned { version: VERSION, state }).map_err(refused)
}

/// The state of a `KeyResult` of any release, in today's form.
pub(crate) fn read_key(text: &str) -> PyResult<Value> {
    read(text, key_to_2, |_| {})
}

/// The state of a `Result` of any release, in today's form.
pub(crate) fn read_result(text: &str) -> PyResult<Value> {
    read(text, result_to_2, result_to_3)
}

fn read(text: &str, to_2: fn(&mut Value), to_3: fn(&mut Value)) -> PyResult<Value> {
    let mut state: Value = serde_json::from_str(text).map_err(refused)?;
    let version = state.as_object_mut().and_then(|fields| fields.shift_remove("version"));
    let version = version.unwrap_or(json!(1));
    match version.as_u64() {
        Some(1) => {
            to_2(&mut state);
            to_3(&mut state);
        }
        Some(2) => to_3(&mut state),
        Some(VERSION) => {}
        Some(newer) if newer > VERSION => {
            return Err(refused(format_args!(
                "the result was pickled by a newer version of quorate: it has format {newer}, and \
                 quorate {} reads up to format {VERSION}; upgrade quorate",
                env!("CARGO_PKG_VERSION")
            )));
        }
        _ => {
            return Err(refused(format_args!(
                "the pickled result has format {version}; expected 1 to {VERSION}"
            )));
        }
    }
    Ok(state)
}

fn key_to_2(key: &mut Value) {
    rename(key, "/anomaly");
    rename(key, "/engine");
}

fn result_to_2(result: &mut Value) {
    if let Some(summary) = result.get_mut("summary").and_then(Value::as_object_mut) {
        // Release dff405d looked for no caveats, and the history is not here: the verdict stays as it was given.
        summary.entry("caveats").or_insert(json!({ "is_tested": true }));
    }
    rename(result, "/summary/model");
    rename(result, "/certificate/reading/model");
    each(result, "/keys").for_each(key_to_2);
    each(result, "/certificate/keys").for_each(|key| rename(key, "/proof/anomaly"));
}

/// Earlier versions have three caveats in place of an assessment.
fn result_to_3(result: &mut Value) {
    let caveats = &result["summary"]["caveats"];
    let why = |name: &str| caveats[name].as_str().map(str::to_owned);
    let untested = (caveats["is_tested"] != true).then_some(Gap::NothingRead);
    let gaps =
        [why("out_of_order").map(Gap::Misread), why("incomplete").map(Gap::Untested), untested];
    let mut assessment = Assessment::default().with(gaps.into_iter().flatten());
    for key in each(result, "/keys") {
        match key["verdict"].as_str() {
            Some("valid") => assessment.add_keys(1, 0),
            Some("invalid") => assessment.add_keys(0, 1),
            _ => assessment.add_undecided("the budget ran out"),
        }
    }
    if let Some(summary) = result.get_mut("summary").and_then(Value::as_object_mut) {
        summary.insert("assessment".to_owned(), json!(assessment));
    }
}

fn each<'a>(state: &'a mut Value, pointer: &str) -> impl Iterator<Item = &'a mut Value> {
    state.pointer_mut(pointer).and_then(Value::as_array_mut).into_iter().flatten()
}

fn rename(state: &mut Value, pointer: &str) {
    if let Some(Value::String(name)) = state.pointer_mut(pointer) {
        *name = current(name).to_owned();
    }
}
