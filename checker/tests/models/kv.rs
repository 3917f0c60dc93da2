//! Gets, puts and appends against an oracle that tries every order; every proof is verified.

use std::collections::HashSet;
use std::fmt::Write as _;

use expect_test::expect;
use quorate_checker::model::Kv;
use quorate_checker::{
    Budget, Engine, Event, Finding, HistoryOptions, KeyResult, LoadedHistory, Object, Reader,
    Verdict,
};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;

use crate::common::{rng, scaled};
use crate::lab::{self, Lab};
use crate::verdicts::Verdicts;

/// What the clients write. Without a list, all values differ and none starts with another.
const VALUES: [(&str, &[&str]); 4] = [
    ("distinct values", &[]),
    ("repeated values", &["a", "b", "c", "d"]),
    ("repeated and empty values", &["", "a", "b", "é", "è"]),
    ("overlapping values", &["", "a", "b", "ab", "ba", "aa", "c", "bc", "d", "de"]),
];

/// An operation that may have taken effect.
#[derive(Clone)]
struct Op {
    f: &'static str,
    value: String,
    call: usize,
    ret: Option<usize>,
}

/// Whether some order of the operations that are not yet placed is legal.
fn oracle(ops: &[Op], placed: u32, state: &str, tried: &mut HashSet<(u32, String)>) -> bool {
    let waiting = || (0..).zip(ops).filter(|(i, _)| placed & (1 << i) == 0);
    let Some(due) = waiting().filter_map(|(_, op)| op.ret).min() else { return true };
    tried.insert((placed, state.to_owned()))
        && waiting().filter(|(_, op)| op.call < due).any(|(i, op): (u32, _)| {
            let next = match op.f {
                "put" => op.value.clone(),
                "append" => format!("{state}{}", op.value),
                _ if op.value == state => state.to_owned(),
                _ => return false,
            };
            oracle(ops, placed | (1 << i), &next, tried)
        })
}

/// A wrong result for a get: an earlier string, or the pieces of the right one lost, repeated, swapped or added to.
fn mutated(rng: &mut ChaCha8Rng, states: &[Vec<String>], written: &[String]) -> String {
    let mut pieces = states[states.len() - 1].clone();
    let [one, other] = [(); 2].map(|()| rng.random_range(0..pieces.len().max(1)));
    match rng.random_range(0..8) {
        0 if !pieces.is_empty() => drop(pieces.remove(one)),
        1 if !pieces.is_empty() => pieces.swap(one, other),
        2 => pieces.insert(one, written.choose(rng).cloned().unwrap_or_default()),
        3 => pieces.push(written.choose(rng).cloned().unwrap_or("?".to_owned())),
        _ => pieces.clone_from(&states[rng.random_range(0..states.len())]),
    }
    pieces.concat()
}

/// A small history of one key as JSON lines, and its operations.
fn small(seed: u64, values: &[&str]) -> (String, Vec<Op>) {
    let mut rng = rng(seed);
    let (clients, mut left) = (rng.random_range(1..=4), rng.random_range(3..=12));
    let (mut text, mut ops, mut written) = (String::new(), Vec::new(), Vec::new());
    let mut states: Vec<Vec<String>> = vec![Vec::new()];
    let mut processes: Vec<usize> = (0..clients).collect();
    // The open operation of each client, and whether it has taken effect.
    let mut open: Vec<Option<(Op, bool)>> = vec![None; clients];
    for position in 0.. {
        let client = rng.random_range(0..clients);
        let process = processes[client];
        let mut log = |kind: &str, op: &Op| {
            let value = (op.f != "get" || kind == "ok").then_some(&op.value);
            let event =
                serde_json::json!({"process": process, "type": kind, "f": op.f, "value": value});
            let _ = writeln!(text, "{event}");
        };
        match open[client].take() {
            None if left == 0 && open.iter().all(Option::is_none) => break,
            None if left == 0 => {}
            None => {
                left -= 1;
                let f = ["put", "append", "append", "get", "get", "get"][rng.random_range(0..6)];
                let value = values.choose(&mut rng).map_or(format!("{left};"), |v| (*v).to_owned());
                let value = if values.is_empty() { format!("<{value}") } else { value };
                written.extend((f != "get").then(|| value.clone()));
                let op = Op { f, value, call: position, ret: None };
                log("invoke", &op);
                open[client] = Some((op, false));
            }
            // Now and then an operation that failed has taken effect, or one that succeeded has not.
            Some((op, is_applied))
                if rng.random_range(0..if is_applied { 60 } else { 15 }) == 0 =>
            {
                log("fail", &op);
            }
            Some((op, _)) if rng.random_range(0..12) == 0 => {
                log("info", &op);
                processes[client] += clients;
                ops.extend((op.f != "get").then_some(op));
            }
            Some((op, true)) => {
                log("ok", &op);
                ops.push(Op { ret: Some(position), ..op });
            }
            Some((mut op, false)) => {
                let now = &states[states.len() - 1];
                match op.f {
                    "get" if rng.random_range(0..4) > 0 => op.value = now.concat(),
                    "get" => op.value = mutated(&mut rng, &states, &written),
                    _ if rng.random_range(0..30) == 0 => {}
                    "put" => states.push(vec![op.value.clone()]),
                    _ => states.push([now, std::slice::from_ref(&op.value)].concat()),
                }
                open[client] = Some((op, true));
            }
        }
    }
    (text, ops)
}

/// The result for each key, with its proof verified.
fn checked(text: &str) -> Vec<KeyResult> {
    let reader = Reader::new(text.as_bytes(), None).expect("it is a history");
    let reading = HistoryOptions { object: Some(Object::Kv), ..HistoryOptions::default() };
    let history = LoadedHistory::read(reader, &reading).expect("it is well-formed");
    let results: Vec<KeyResult> = history.check(Budget::GENEROUS).collect();
    let mut certificate = history.certificate();
    certificate.keys.extend(results.iter().map(KeyResult::certificate));
    let verified = history.verify(&certificate).unwrap_or_else(|error| panic!("{error}\n{text}"));
    assert_eq!(verified, worst(&results), "{text}");
    results
}

fn worst(results: &[KeyResult]) -> Verdict {
    results.iter().map(KeyResult::verdict).max().unwrap_or(Verdict::Valid)
}

#[test]
fn small_histories_agree_with_the_oracle() {
    let mut verdicts = Verdicts::default();
    for (kind, (name, values)) in (0..).zip(VALUES) {
        let (count, mut searched) = (scaled(25_000), 0);
        for seed in (0..count).map(|number| 4 * number + kind) {
            let (text, ops) = small(seed, values);
            let is_valid = oracle(&ops, 0, "", &mut HashSet::new());
            let expected = if is_valid { Verdict::Valid } else { Verdict::Invalid };
            let results = checked(&text);
            assert_eq!(worst(&results), expected, "{text}");
            verdicts.add(name, is_valid);
            for result in &results {
                searched += u64::from(result.engine != Engine::VersionOrder);
                if let Finding::Invalid { minimal, .. } = result.finding {
                    assert!(minimal, "{text}");
                }
            }
            // The public model has no elements, and takes another path.
            if !(seed / 4).is_multiple_of(10) {
                continue;
            }
            let reader = Reader::new(text.as_bytes(), None).expect("it is a history");
            let events: Vec<Event> = reader.collect::<Result<_, _>>().expect("it is well-formed");
            assert_eq!(super::proofs::verdict(&Kv, &events, seed / 40), expected, "{text}");
        }
        println!("{name}: {searched} of {count} needed a search");
        assert!(searched <= if values.is_empty() { 0 } else { count / 3 }, "{name}: {searched}");
    }
    verdicts.are_mixed(VALUES.len());
}

#[test]
fn histories_of_many_clients_need_no_search_and_have_small_counterexamples() {
    for (seed, clients, is_stale) in [(1, 10, false), (2, 10, true), (3, 50, false), (4, 50, true)]
    {
        let shape = Lab { op_count: 2_000, clients, keys: 10, rounds: 3, is_stale };
        let results = checked(&lab::history(seed, shape));
        assert_eq!(worst(&results), if is_stale { Verdict::Invalid } else { Verdict::Valid });
        for result in results {
            assert_eq!(result.engine, Engine::VersionOrder, "{shape:?}: {:?}", result.key);
            if let Finding::Invalid { ops, minimal, .. } = result.finding {
                assert!(minimal && ops.len() <= 8, "{shape:?}: {ops:?}");
            }
        }
    }
}

/// The explanation of an invalid history of operations that follow one another.
fn story(ops: &[(&str, &str)]) -> String {
    let event = |kind, f, value| {
        serde_json::json!({"process": 0, "type": kind, "f": f, "value": value}).to_string() + "\n"
    };
    let events = ops.iter().flat_map(|(f, value)| ["invoke", "ok"].map(|k| event(k, *f, *value)));
    match checked(&events.collect::<String>()).remove(0).finding {
        Finding::Invalid { explanation, .. } => explanation.story.join("\n"),
        other => panic!("{other:?}"),
    }
}

#[test]
fn a_lost_append_is_explained_without_the_other_writes() {
    let ops = [("put", "o"), ("put", "p"), ("append", "a"), ("append", "b"), ("get", "pb")];
    expect![[r#"
        Consider only "a" and "p", and leave all other elements out of the results.
        Let A be process 0's put of "p", from event 3 to event 4,
        and B be process 0's append of "a", from event 5 to event 6,
        and C be process 0's get of "p", from event 9 to event 10.
        Every attempt to order them fails:
          after A, B: C is due, but the string is "pa";
        So no order explains these results. A contradiction."#]]
    .assert_eq(&story(&ops));
}

#[test]
fn a_string_that_nobody_wrote_is_explained_by_its_end() {
    expect![[r#"
        Consider only "paz", and leave all other elements out of the results.
        Let A be process 0's get of "paz", from event 5 to event 6.
        However, no puts and appends explain its end, "z". A contradiction."#]]
    .assert_eq(&story(&[("put", "p"), ("append", "a"), ("get", "paz")]));
}
