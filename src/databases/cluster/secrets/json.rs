//! Hides and restores the secrets in the arguments and the results of operations.

use std::borrow::Cow;

use quorate_platform::mask::Mask;
use serde_json::Value as Json;

/// Changes each string in a document, also the names of its fields. Returns whether any has changed.
pub fn change_texts(json: &mut Json, change: &dyn Fn(&str) -> Option<String>) -> bool {
    let mut has_changed = false;
    match json {
        Json::String(text) => {
            if let Some(changed) = change(text) {
                *text = changed;
                has_changed = true;
            }
        }
        Json::Array(items) => {
            for item in items {
                has_changed |= change_texts(item, change);
            }
        }
        Json::Object(fields) => {
            for (name, mut value) in std::mem::take(fields) {
                let changed_name = change(&name);
                has_changed |= change_texts(&mut value, change) || changed_name.is_some();
                fields.insert(changed_name.unwrap_or(name), value);
            }
        }
        Json::Null | Json::Bool(_) | Json::Number(_) => {}
    }
    has_changed
}

/// A document with a mark for each secret. An integer stays, also in a string, since clients write any integer.
pub fn hidden_in<'j>(json: &'j Json, mask: &Mask) -> Cow<'j, Json> {
    changed(json, mask, &|text| match mask.hide(text) {
        Cow::Owned(hidden) if text.parse::<i64>().is_err() => Some(hidden),
        _ => None,
    })
}

/// A document with the secret for each mark.
pub fn restored_in<'j>(json: &'j Json, mask: &Mask) -> Cow<'j, Json> {
    changed(json, mask, &|text| match mask.restore(text) {
        Cow::Owned(restored) => Some(restored),
        Cow::Borrowed(_) => None,
    })
}

fn changed<'j>(
    json: &'j Json,
    mask: &Mask,
    change: &dyn Fn(&str) -> Option<String>,
) -> Cow<'j, Json> {
    if mask.is_empty() {
        return Cow::Borrowed(json);
    }
    let mut copy = json.clone();
    if change_texts(&mut copy, change) { Cow::Owned(copy) } else { Cow::Borrowed(json) }
}
