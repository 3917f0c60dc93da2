//! Finds siblings and their context in an HTTP response, and puts that context into the next request.

use std::fmt::Write as _;

use hyper::HeaderMap;
use serde_json::Value as Json;

/// What a JSON pointer selects. A part `*` stands for each element of an array or an object, and makes the result an array.
pub(super) fn select(json: &Json, pointer: &str) -> Option<Json> {
    let Some((before, after)) = pointer.split_once("/*") else {
        return json.pointer(pointer).cloned();
    };
    match json.pointer(before)? {
        Json::Array(all) => all.iter().map(|one| select(one, after)).collect(),
        Json::Object(all) => all.values().map(|one| select(one, after)).collect(),
        Json::Null => Some(Json::Null),
        _ => None,
    }
}

/// The context at a JSON pointer, or in the header of this name.
pub(super) fn find(place: &str, headers: &HeaderMap, body: &str) -> Option<Json> {
    if place.starts_with('/') {
        select(&serde_json::from_str(body).ok()?, place).filter(|context| !context.is_null())
    } else {
        Some(headers.get(place)?.to_str().ok()?.into())
    }
}

pub(super) fn in_header(context: &Json) -> String {
    match context {
        Json::Null => String::new(),
        Json::String(text) => text.clone(),
        other => other.to_string(),
    }
}

pub(super) fn in_path(context: &Json) -> String {
    if let Some(number) = context.as_i64() {
        return number.to_string();
    }
    let mut encoded = String::new();
    for byte in in_header(context).bytes() {
        if byte.is_ascii_alphanumeric() || b"-._~".contains(&byte) {
            encoded.push(byte.into());
        } else {
            let _ = write!(encoded, "%{byte:02X}");
        }
    }
    encoded
}

/// In a template of JSON, it is a value, or the inside of a string if the template has the quotes. Any other body is a form.
pub(super) fn in_body(context: &Json, template: &str) -> String {
    if !template.starts_with(['{', '[']) {
        in_path(context)
    } else if template.contains("\"$CONTEXT\"") || template.contains("\"${CONTEXT}\"") {
        let quoted = Json::from(in_header(context)).to_string();
        quoted[1..quoted.len() - 1].to_owned()
    } else {
        context.to_string()
    }
}

#[cfg(test)]
mod tests {
    use crate::cluster::own_server::filled;
    use proptest::prelude::*;
    use serde_json::json;

    use super::*;

    proptest! {
        #[test]
        fn any_context_returns_as_it_came(text in ".*", count in any::<u32>()) {
            for (context, template) in [(json!(text), r#"{"c": "$CONTEXT"}"#), (json!(text), r#"{"c": $CONTEXT}"#), (json!({ &text: count }), r#"{"c": $CONTEXT}"#)] {
                let body = filled(template, &[("CONTEXT", in_body(&context, template))]);
                prop_assert_eq!(find("/c", &HeaderMap::new(), &body), Some(context.clone()));
                let path = "/?c=".to_owned() + &in_path(&context);
                prop_assert!(path.parse::<hyper::Uri>().is_ok() && !path.contains(['&', '#', '+']));
            }
        }

        #[test]
        fn a_star_selects_every_sibling_or_nothing(values in prop::collection::vec(any::<i32>(), 0..5)) {
            let mut all: Vec<Json> = values.iter().map(|value| json!({ "v": value })).collect();
            prop_assert_eq!(select(&json!({ "all": all }), "/all/*/v"), Some(json!(values)));
            all.push(json!({}));
            prop_assert_eq!(select(&json!({ "all": all }), "/all/*/v"), None);
        }
    }
}
