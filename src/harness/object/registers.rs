//! Objects that one operation reads or changes as a whole: registers, counters and sets.

use quorate_checker::{Datum, Object as Model};
use rand::RngExt as _;

use super::requirement::{Requirement, ok};
use super::{Call, Draw, Drawn, ObjectKind, Returns, SET_SIZE, Values, Words};
use crate::client::Action;
use crate::protocol::Value;
use crate::support::rng::Rng;

pub(super) const REGISTER: ObjectKind = ObjectKind {
    calls: &[
        Call::new("read", "read", &["key"], Returns::Value),
        Call::new("write", "write", &["key", "value"], Returns::Nothing),
        Call::new("cas", "cas", &["key", "expected", "value"], Returns::Nothing),
        Call::new("delete", "delete", &["key"], Returns::Nothing),
    ],
    functions: &["read", "write", "cas"],
    draw: Draw::Value(Drawn::new_value),
    fields: &["writers", "values"],
    words: Words { change: Some("a write to the same key"), ..Words::BASE },
    ..ObjectKind::BASE
};

pub(super) const COUNTER: ObjectKind = ObjectKind {
    calls: &[
        Call::new("increment", "add", &["key", "value"], Returns::Nothing),
        Call::new("read_counter", "read", &["key"], Returns::Value),
    ],
    functions: &["read", "add"],
    write: Action::Add,
    result: |count| Datum::Int(count.unwrap_or(0)),
    draw: Draw::Value(amount),
    recovery_value: 1,
    // Checking the linearizability of a counter takes a search, so its histories must be short.
    ops_per_key: Some(200),
    fields: &["values"],
    model: Model::Counter,
    // Amounts that cancel each other out look as if they were never added.
    requirements: &[Requirement::Somewhere(
        |ops| ok(ops, "read").any(|read| *read.answer != Datum::Int(0)),
        "every read returned 0",
    )],
    is_per_node: true,
    words: Words { change: Some("an add to the same counter"), ..Words::BASE },
    ..ObjectKind::BASE
};

pub(super) const SET: ObjectKind = ObjectKind {
    calls: &[
        Call::new("add", "add", &["key", "value"], Returns::Nothing),
        Call::new("read_set", "read", &["key"], Returns::Set),
    ],
    functions: &["read", "add"],
    write: Action::Insert,
    result: elements,
    draw: Draw::Value(|drawn, _, _| drawn.unique() - 1),
    capacity: Some(SET_SIZE),
    // A new element; adding it twice has no further effect.
    recovery_value: SET_SIZE,
    model: Model::Set,
    is_per_node: true,
    words: Words { change: Some("an add to the same set"), ..Words::BASE },
    ..ObjectKind::BASE
};

fn amount(_: &mut Drawn, values: Values, rng: &mut Rng) -> Value {
    match values {
        Values::Unique => 1,
        Values::Domain(most) => {
            let amount = rng.random_range(1..=Value::from(most));
            if rng.random() { amount } else { -amount }
        }
        Values::Increments(most) => rng.random_range(1..=Value::from(most)),
    }
}

/// The elements of a set, given as a bit mask.
fn elements(bits: Option<Value>) -> Datum {
    let is_in = |element: &Value| bits.unwrap_or(0) & (1 << element) != 0;
    Datum::List((0..64).filter(is_in).map(Datum::Int).collect())
}
