//! Porcupine's operations as Go marshals them to JSON: `ClientId`, `Input`, `Call`, `Output` and `Return`.
//!
//! The types of inputs and outputs are up to each test. Supported are the requests of etcd's robustness tests, and
//! `Op`, `Key` and `Value`, as in Porcupine's own model of a key-value store.

use std::io::BufRead;

use rustc_hash::FxHashMap;

use super::collection::{self, Nesting};
use super::source::Source;
use super::{Step, json};
use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::{Event, EventKind, Process};
use crate::plain::Entry;

const EXPECTED_INPUT: &str = "a request of etcd's robustness tests, or only `Op`, `Key` and `Value`, where `Op` \
                              is get (0), put (1), append (2), delete, read or write";

/// Whether a text begins with the first field of an operation, in Go's order or sorted by name.
pub(super) fn is_first_field(text: &[u8]) -> bool {
    [&b"\"ClientId\""[..], b"\"Input\"", b"\"Call\""].iter().any(|name| text.starts_with(name))
}

/// Appends the events of all operations, in the order of their times.
pub(super) fn read<R: BufRead>(
    source: &mut Source<R>,
    entries: &mut Vec<Entry>,
) -> Result<(), ReadError> {
    let (mut nesting, mut operations) = (Nesting::default(), Vec::new());
    loop {
        match collection::next(source, &mut nesting, json::object)? {
            Step::Entry((line, operation)) => operations.push(parse(line, &operation)?),
            Step::End => break,
            // Operations are in no particular order, so those that are left may depend on missing ones.
            Step::Truncated(line) => {
                return Err(ReadError::new(
                    line,
                    "the file is truncated",
                    "all operations of a history",
                ));
            }
        }
    }
    resolve_deletes(&mut operations)?;
    entries.extend(in_order(operations).into_iter().map(Entry::from));
    Ok(())
}

struct Operation {
    client: u32,
    invocation: Event,
    completion: Event,
}

/// Go returns a zero value for a missing key, unless the value is a pointer. A delete then writes that zero value.
fn resolve_deletes(operations: &mut [Operation]) -> Result<(), ReadError> {
    let has = |functions: &[&str], value: &Datum| {
        let mut events = operations.iter().map(|operation| &operation.completion);
        events.any(|event| {
            event.kind == EventKind::Ok && functions.contains(&&*event.f) && event.value == *value
        })
    };
    let first = |function: &str| {
        operations.iter().map(|operation| &operation.invocation).find(|event| event.f == function)
    };
    let Some(delete) = first("delete") else { return Ok(()) };
    let is_read = |value: &Datum| has(&["get", "read"], value);
    let empty = Datum::Text("".into());
    let zero = match first("append") {
        Some(_) => Some(empty),
        None if is_read(&Datum::Nil) => None,
        None => [empty, Datum::Int(0)].into_iter().find(is_read),
    };
    if let Some(zero) = &zero
        && delete.value != *zero
        && first("append").is_none()
        && has(&["put", "write"], zero)
    {
        let problem = format!("a get of {zero} may stand for that value, or for a deleted key");
        return Err(ReadError::field(
            delete.line,
            "Input",
            problem,
            "a put of the value that a deleted key has, instead of the delete",
        ));
    }
    for Operation { invocation, completion, .. } in operations {
        for event in [invocation, completion].into_iter().filter(|event| event.f == "delete") {
            event.value = zero.clone().unwrap_or(Datum::Nil);
            if zero.is_some() {
                event.f = "put".into();
            }
        }
    }
    Ok(())
}

fn in_order(mut operations: Vec<Operation>) -> Vec<Event> {
    operations.sort_by_key(|operation| operation.invocation.time);
    let mut last = operations.iter().map(|operation| operation.client).max().unwrap_or(0);
    // The process of each client, and until when it is busy.
    let mut clients: FxHashMap<u32, (u32, Option<i64>)> = FxHashMap::default();
    let mut events = Vec::with_capacity(2 * operations.len());
    for Operation { client, mut invocation, completion } in operations {
        let (process, until) = clients.entry(client).or_insert((client, None));
        // Porcupine only uses clients for its pictures, so their operations may overlap.
        if *until >= invocation.time {
            if *until != Some(i64::MAX) {
                invocation.extra.push(("overlaps".into(), Datum::Int((*process).into())));
            }
            last += 1;
            *process = last;
        }
        *until = if completion.kind == EventKind::Info { Some(i64::MAX) } else { completion.time };
        let process = Process::Client(*process);
        events.extend([Event { process, ..invocation }, Event { process, ..completion }]);
    }
    // Intervals are closed: operations that share a moment are concurrent.
    events.sort_by_key(|event| (event.time, event.kind != EventKind::Invoke));
    events
}

fn parse(line: u64, operation: &Datum) -> Result<Operation, ReadError> {
    let wrong = |field: &'static str, expected: &str| {
        ReadError::field(line, field, format!("found {}", operation.field(field).brief()), expected)
    };
    let time = |field| match operation.field(field) {
        Datum::Int(time) => Ok(*time),
        _ => Err(wrong(field, "a time as an integer")),
    };
    let client = match operation.field("ClientId") {
        Datum::Nil => 0,
        Datum::Int(client @ 0..=1_000_000) => *client as u32,
        _ => return Err(wrong("ClientId", "a number from 0 to 1000000")),
    };
    let (input, output) = (operation.field("Input"), operation.field("Output"));
    // Go marshals most errors as `{}`.
    let is_set = |field| match output.field(field) {
        Datum::Nil | Datum::Bool(false) | Datum::Int(0) => false,
        error => error.as_name() != Some(""),
    };
    let kind = if is_set("Error") || *output.field("Unknown") == Datum::Bool(true) {
        EventKind::Info
    } else if is_set("ClientError") {
        EventKind::Fail
    } else {
        EventKind::Ok
    };
    let (call, ret) = (time("Call")?, time("Return")?);
    if ret < call && kind != EventKind::Info {
        return Err(wrong("Return", &format!("a time from {call} on, that of `Call`")));
    }
    let (f, argument, result) = if input.field("Type").as_name().is_some() {
        ("request".to_owned(), input, output)
    } else {
        let f = function(input).ok_or_else(|| wrong("Input", EXPECTED_INPUT))?;
        let result = match output {
            Datum::Map(_) if has_only(output, &["Value", "Unknown", "Error"]) => {
                output.field("Value")
            }
            Datum::Map(_) => {
                return Err(wrong("Output", "the result, or only `Value`, `Unknown` and `Error`"));
            }
            result => result,
        };
        // Go writes zero values for the fields that a function does not use.
        let value = input.field("Value");
        if *input.field("Op") == Datum::Int(2)
            && (*value == Datum::Nil || value.as_name() == Some(""))
        {
            let problem = "`Op` 2 has no `Value`, so it may be a delete instead of an append";
            return Err(ReadError::field(
                line,
                "Input",
                problem,
                "names for `Op`: get, put, append or delete",
            ));
        }
        if matches!(&*f, "get" | "read") { (f, &Datum::Nil, result) } else { (f, value, value) }
    };
    let event = |kind, time, value: &Datum| Event {
        line,
        index: None,
        time: Some(time),
        process: Process::Client(client),
        kind,
        f: f.clone().into(),
        key: Some(input.field("Key").clone()).filter(|key| *key != Datum::Nil),
        value: value.clone(),
        observed: None,
        extra: Vec::new(),
    };
    Ok(Operation {
        client,
        invocation: event(EventKind::Invoke, call, argument),
        completion: event(kind, ret.max(call), result),
    })
}

/// The function of an input. With other fields, its meaning would be a guess.
fn function(input: &Datum) -> Option<String> {
    let name = match input.field("Op") {
        Datum::Int(op @ 0..=2) => ["get", "put", "append"][*op as usize],
        other => other.as_name()?,
    };
    let name = name.to_lowercase();
    let is_known = ["get", "put", "append", "delete", "read", "write"].contains(&&*name);
    (is_known && has_only(input, &["Op", "Key", "Value"])).then_some(name)
}

fn has_only(map: &Datum, names: &[&str]) -> bool {
    let is_known = |name: &Datum| name.as_name().is_some_and(|name| names.contains(&name));
    matches!(map, Datum::Map(fields) if fields.iter().all(|(name, _)| is_known(name)))
}
