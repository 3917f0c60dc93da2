//! etcd against the brute-force oracle. Histories are made in a short form, and then written as etcd's tests do.

use quorate_checker::model::Etcd;
use quorate_checker::{Datum, Event, EventKind, Verdict};
use rand::RngExt;

use super::objects::{After, Object, State, int, list};
use super::oracle::oracle;
use super::proofs::{recorded, verdict};
use super::random::history;
use crate::common::{scaled, shown};
use crate::verdicts::Verdicts;

const KEYS: [&str; 2] = ["a", "b"];

/// Two keys and one lease. The argument is a key, and the result the revision with two numbers: those of the keys for
/// a range, otherwise whether the key existed, if the response tells.
const SHORT: Object = Object {
    // The revision, those of the keys, whether they are leased, and whether the lease exists.
    initial: &[1, 0, 0, 0, 0, 0],
    ask: |rng, _| {
        let functions = ["range", "range", "put", "leased", "create", "delete", "grant", "revoke"];
        (functions[rng.random_range(0..functions.len())], Datum::Int(rng.random_range(0..2)))
    },
    apply,
    guess: |rng, f, _| match f {
        "range" => list([1, 0, 0].map(|least| rng.random_range(least..4))),
        "create" | "delete" => list([rng.random_range(1..4), rng.random_range(0..2), 0]),
        _ => list([rng.random_range(1..4), 0, 0]),
    },
};

fn apply(state: &State, f: &str, key: &Datum) -> Vec<After> {
    let (mut next, key) = (state.clone(), 1 + int(key) as usize);
    let exists = state[key] > 0;
    match f {
        "range" => return vec![(next, vec![list(state[..3].iter().copied())])],
        "leased" if state[5] == 0 => return Vec::new(),
        "create" if exists => {}
        "delete" => (next[key], next[key + 2]) = (0, 0),
        "grant" => next[5] = 1,
        "revoke" => {
            next = vec![state[0], state[1] * (1 - state[3]), state[2] * (1 - state[4]), 0, 0, 0];
        }
        _ => (next[key], next[key + 2]) = (state[0] + 1, i64::from(f == "leased")),
    }
    next[0] += i64::from(next[1..3] != state[1..3]);
    let result = list([next[0], i64::from(exists && matches!(f, "create" | "delete")), 0]);
    vec![(next, vec![result])]
}

fn map<const N: usize>(fields: [(&str, Datum); N]) -> Datum {
    Datum::Map(fields.map(|(name, value)| (Datum::text(name), value)).into())
}

fn input(f: &str, key: &Datum) -> Datum {
    let typed = |kind, name, value| map([("Type", Datum::text(kind)), (name, value)]);
    let (key, lease) =
        (|| ("Key", Datum::text(KEYS[int(key) as usize])), |id| ("LeaseID", Datum::Int(id)));
    let step = match f {
        "range" => {
            return typed(
                "range",
                "Range",
                map([("Start", Datum::text("a")), ("End", Datum::text("c"))]),
            );
        }
        "grant" => return typed("leaseGrant", "LeaseGrant", map([lease(1)])),
        "revoke" => return typed("leaseRevoke", "LeaseRevoke", map([lease(1)])),
        "delete" => typed("delete-operation", "Delete", map([key()])),
        _ => typed("put-operation", "Put", map([key(), lease(i64::from(f == "leased"))])),
    };
    let conditions = if f == "create" { Datum::List(vec![map([key()])]) } else { Datum::Nil };
    typed(
        "txn",
        "Txn",
        map([("Conditions", conditions), ("OperationsOnSuccess", Datum::List(vec![step]))]),
    )
}

fn output(f: &str, result: &[Datum]) -> Datum {
    let field = match f {
        "range" => {
            let rows = KEYS.iter().zip(&result[1..]).filter(|(_, revision)| int(revision) > 0);
            let rows: Vec<Datum> = rows
                .map(|(key, at)| map([("Key", Datum::text(key)), ("ModRevision", at.clone())]))
                .collect();
            ("Range", map([("Count", Datum::Int(rows.len() as i64)), ("KVs", Datum::List(rows))]))
        }
        "grant" | "revoke" => ("Txn", Datum::Nil),
        "create" if int(&result[1]) == 1 => ("Txn", map([("Failure", Datum::Bool(true))])),
        _ => ("Txn", map([("Results", Datum::List(vec![map([("Deleted", result[1].clone())])]))])),
    };
    map([("Revision", result[0].clone()), field])
}

#[test]
fn etcd_agrees_with_the_oracle() {
    let mut verdicts = Verdicts::default();
    for seed in 0..scaled(100_000) {
        let short = history(seed, SHORT);
        let written = short.iter().map(|event| {
            let value = match &event.value {
                Datum::List(result) => output(&event.f, result),
                key if event.kind == EventKind::Invoke => input(&event.f, key),
                _ => Datum::Nil,
            };
            Event { f: "request".into(), value, ..event.clone() }
        });
        let written: Vec<Event> = written.collect();
        let (_, calls) = recorded(&Etcd::default(), &written).keys.pop().unwrap_or_default();
        let is_valid = verdict(&Etcd::for_history(&calls), &written, seed) == Verdict::Valid;
        assert_eq!(is_valid, oracle(SHORT, &short), "seed {seed}\n{}", shown(&short));
        verdicts.add("etcd", is_valid);
    }
    verdicts.are_mixed(1);
}
