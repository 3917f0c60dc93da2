//! Translates events into the words of the built-in models.
//!
//! Readers leave functions and results as they are written, since a model of the user's may depend on them.

use std::borrow::Cow;

use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::{Event, EventKind, Process};
use crate::function::Function;

/// The field that keeps the result false of a delete, which becomes a write of null.
pub(crate) const DELETE_RETURNED_FALSE: &str = "delete-returned-false";

/// The function of a register with this name in a key-value store. A delete is a write of null.
pub(crate) fn of_register(f: &str) -> Option<Function> {
    match f {
        "read" | "get" => Some(Function::Read),
        "write" | "set" | "put" | "delete" | "del" => Some(Function::Write),
        "cas" => Some(Function::Cas),
        _ => None,
    }
}

/// The functions that take elements out of a queue or a stack, and may find it empty.
pub(crate) const TAKES: [&str; 4] = ["dequeue", "pop", "poll", "drain"];

/// Spells the function in lower case, and takes the result out of a whole reply of Maelstrom.
pub(crate) fn for_any_object(event: &mut Event) {
    if event.process == Process::Nemesis {
        return;
    }
    if event.f.bytes().any(|byte| byte.is_ascii_uppercase()) {
        event.f = event.f.to_ascii_lowercase().into();
    }
    if is_reply(event) {
        let names: &[&str] = match &*event.f {
            "echo" => &["echo"],
            "generate" => &["id"],
            "read" => &["value", "messages"],
            "txn" => &["txn"],
            _ => &[],
        };
        let mut results = names.iter().map(|name| event.value.field(name));
        event.value = results.find(|result| **result != Datum::Nil).cloned().unwrap_or(Datum::Nil);
    }
}

/// Whether the value is the body of a message that answers the operation.
fn is_reply(event: &Event) -> bool {
    const ANSWERED: [&str; 8] =
        ["echo", "generate", "read", "txn", "write", "cas", "add", "broadcast"];
    let Event { kind: EventKind::Ok, value: value @ Datum::Map(_), f, .. } = event else {
        return false;
    };
    let answers = value.field("type").as_function().and_then(|name| name.strip_suffix("_ok"));
    answers == Some(f) && ANSWERED.contains(&&**f) && *value.field("in_reply_to") != Datum::Nil
}

/// Names the functions of a key-value store as those of a register.
pub(crate) fn for_register(event: &mut Event) -> Result<(), ReadError> {
    let Some(function) = of_register(&event.f).filter(|_| event.process != Process::Nemesis) else {
        return Ok(());
    };
    if matches!(&*event.f, "delete" | "del") {
        // It may be the key, or a condition.
        if event.kind == EventKind::Invoke && event.value != Datum::Nil {
            let problem = format!("found {} for `{}`", event.value.brief(), event.f);
            let expected = "null, with the key in `key`; a conditional delete is a cas to null";
            return Err(ReadError::field(event.line, "value", problem, expected));
        }
        if event.value == Datum::Bool(false) {
            event.extra.push((DELETE_RETURNED_FALSE.into(), Datum::Bool(true)));
        }
        // Stores return the number of deleted keys, or the old value.
        event.value = Datum::Nil;
    }
    event.f = function.name().into();
    Ok(())
}

/// Both translations, for the history of a register. Most events need neither.
pub(crate) fn as_register(event: &Event) -> Result<Cow<'_, Event>, ReadError> {
    let is_plain = matches!(&*event.f, "read" | "write" | "cas") && !is_reply(event);
    if is_plain || event.process == Process::Nemesis {
        return Ok(Cow::Borrowed(event));
    }
    let mut event = event.clone();
    for_any_object(&mut event);
    for_register(&mut event)?;
    Ok(Cow::Owned(event))
}
