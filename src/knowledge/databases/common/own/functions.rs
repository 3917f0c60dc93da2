//! What the templates and the client programs of the user call an operation, and what their reads return.

use quorate_checker::Datum;
use quorate_harness::client::{
    Action, KnownError, Response, Transaction, corrupt_value, json_value, stored_value,
};
use quorate_harness::object::SET_SIZE;
use quorate_harness::protocol::{Key, Object, Value};
use quorate_harness::support::sorted::SortedSet;
use quorate_harness::support::text::warn_once;
use serde_json::Value as Json;

use crate::cluster::spec::ClusterSpec;

pub const CAS: &str = "cas";
pub const DELETE: &str = "delete";

pub static NOT_FOUND: KnownError =
    KnownError::info("", "not-found", "the delete may have been recorded");

/// The further objects, each with the names of its change and of its read. Lists show most, so they come first.
pub const OBJECTS: [(Object, &str, &str); 3] = [
    (Object::List, "append", "read_list"),
    (Object::Counter, "increment", "read_counter"),
    (Object::Set, "add", "read_set"),
];

/// The operations that a workload can offer besides reads and writes.
pub fn further() -> impl Iterator<Item = &'static str> {
    [CAS, DELETE].into_iter().chain(OBJECTS.map(|(_, change, _)| change))
}

/// The operation that changes an object; `None` for a register, and for what is built from registers.
pub fn change_of(object: Object) -> Option<&'static str> {
    OBJECTS.iter().find(|(own, ..)| *own == object).map(|(_, change, _)| *change)
}

/// Whether a delete has found no key, perhaps because an earlier attempt has removed it. Another would fare no better.
pub fn has_found_no_key(response: &Response) -> bool {
    [Response::REJECTED, Response::Error(&NOT_FOUND)].contains(response)
}

pub fn is_read(action: Action) -> bool {
    matches!(action, Action::Read | Action::Transact(Transaction::READ))
}

pub fn name(object: Object, action: Action) -> &'static str {
    match OBJECTS.iter().find(|(own, ..)| *own == object) {
        Some((.., read)) if is_read(action) => read,
        Some((_, change, _)) => change,
        None => action.name(),
    }
}

/// The value that an action puts into its object.
pub fn argument(action: Action) -> Option<Value> {
    match action {
        Action::DELETE => None,
        Action::Write(value)
        | Action::Add(value)
        | Action::Insert(value)
        | Action::Cas { new: value, .. } => Some(value),
        Action::Transact(transaction) => transaction.first.map(|value| value.get().into()),
        _ => None,
    }
}

/// The value of a register: an integer, also as a string. Null and the empty string stand for a key that was never
/// written.
pub fn register_value(json: &Json) -> Option<Value> {
    match json {
        Json::String(text) => (!text.is_empty()).then(|| stored_value(text)),
        other => json_value(other),
    }
}

/// Like [`found`], but an array is a list of siblings if the store keeps them. Null among them is a delete.
pub fn found_in(spec: &ClusterSpec, key: Key, json: &Json) -> Response {
    match json {
        Json::Array(all) if spec.keeps_siblings() => Response::Answer(Box::new(Datum::List(
            all.iter().filter_map(register_value).map(Datum::Int).collect(),
        ))),
        Json::Array(_) if spec.clients.object == Object::Register => {
            warn_once(
                "a read has returned an array; if these are siblings, declare versions = \"vector-clocks\" in [server.quorums]",
            );
            found(Object::Register, key, json)
        }
        _ => found(spec.clients.object, key, json),
    }
}

/// The distinct values that such a read has returned; `None` if it has failed.
pub fn siblings_in(response: &Response) -> Option<Vec<Value>> {
    let answer = match response {
        Response::Value(value) | Response::ValueAt(value, _) => {
            return Some(Vec::from_iter(*value));
        }
        Response::Answer(answer) => answer,
        _ => return None,
    };
    let Datum::List(all) = &**answer else { return None };
    let values = all
        .iter()
        .filter_map(|datum| if let Datum::Int(value) = datum { Some(*value) } else { None });
    Some(values.collect::<SortedSet<_>>().into_iter().collect())
}

/// The response to a read that has found this. The checker sees every element, also one that no client has written.
pub fn found(object: Object, key: Key, json: &Json) -> Response {
    let element =
        |json: &Json| register_value(json).unwrap_or_else(|| corrupt_value(json.to_string()));
    let elements: Vec<Value> = match json {
        _ if !matches!(object, Object::Set | Object::List) => {
            return Response::Value(register_value(json));
        }
        Json::Array(all) => all.iter().map(element).collect(),
        _ if register_value(json).is_none() => Vec::new(),
        _ => return Response::malformed(&format!("{json} is no array")),
    };
    if object == Object::Set && elements.iter().all(|element| (0..=SET_SIZE).contains(element)) {
        return Response::Value(Some(elements.iter().fold(0, |bits, element| bits | 1 << element)));
    }
    let all = Datum::List(elements.into_iter().map(Datum::Int).collect());
    Response::Answer(Box::new(match object {
        Object::List => {
            Datum::List(vec![Datum::List(vec![Datum::text("r"), Datum::Int(key.into()), all])])
        }
        _ => all,
    }))
}

/// A compare-and-set was rejected without the value that it found.
pub static DIFFERS: KnownError =
    KnownError::fail("", KnownError::UNEXPLAINED, "the register held another value");
