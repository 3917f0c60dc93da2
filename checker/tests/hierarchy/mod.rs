//! Every consistency model against a brute-force implementation of its definition.

mod own_order;
mod views;

use std::collections::{BTreeMap, BTreeSet};

use crate::common::{Shape, history, rng, scaled, shown};
use crate::every_order::{Act, Seen, in_some_order, seen};
use crate::verdicts::Verdicts;
use own_order::Views;
use quorate_checker::{
    Budget, Builder, Consistency, Datum, Event, EventKind, History, ModelResult, Process, Reader,
    RegisterOptions, Verdict, Violation, hierarchy,
};
use rand::RngExt;

fn precedes(a: &Seen, b: &Seen) -> bool {
    a.ret.is_some_and(|ret| ret < b.call)
}

fn written(op: &Seen) -> Option<i64> {
    match op.act {
        Act::Write(value) => Some(value),
        _ => None,
    }
}

fn read(op: &Seen) -> Option<i64> {
    match op.act {
        Act::Read(value) => Some(value),
        _ => None,
    }
}

/// Whether each read that `counts` is linearizable together with all writes, but no other read.
fn each_read_alone(ops: &[Seen], counts: impl Fn(&Seen) -> bool) -> bool {
    let writes: Vec<Seen> = ops.iter().filter(|op| written(op).is_some()).copied().collect();
    ops.iter().filter(|op| read(op).is_some() && counts(op)).all(|read| {
        let mut alone = writes.clone();
        alone.push(*read);
        in_some_order(&alone, 0)
    })
}

fn safe(ops: &[Seen]) -> bool {
    each_read_alone(ops, |read| {
        ops.iter()
            .filter(|op| written(op).is_some())
            .all(|w| precedes(w, read) || precedes(read, w))
    })
}

/// The value of a write. A write with an unknown outcome whose value was never read need not have happened.
fn effective(op: &Seen, ops: &[Seen]) -> Option<i64> {
    let observed = |value| ops.iter().any(|op| read(op) == Some(value));
    written(op).filter(|value| op.ret.is_some() || observed(*value))
}

/// All values that were written, the initial one first; `None` if a read returned any other value.
fn values(ops: &[Seen]) -> Option<Vec<i64>> {
    let mut values = vec![0];
    values.extend(ops.iter().filter_map(|op| effective(op, ops)));
    ops.iter().filter_map(read).all(|value| values.contains(&value)).then_some(values)
}

fn has_repeats(values: &[i64]) -> bool {
    let mut sorted = values.to_vec();
    sorted.sort_unstable();
    sorted.windows(2).any(|pair| pair[0] == pair[1])
}

/// Whether the values have an order, the initial one first, in which the first of each pair precedes the second.
fn some_order(values: &[i64], pairs: impl Iterator<Item = (i64, i64)>) -> bool {
    let bit = |value: i64| 1 << values.iter().position(|v| *v == value).expect("a value");
    let initial = values[1..].iter().map(|value| (values[0], *value));
    let pairs: Vec<(u32, u32)> = initial.chain(pairs).map(|(x, y)| (bit(x), bit(y))).collect();
    let mut placed = 0_u32;
    // A value that can be next never prevents others from following.
    while let Some(next) = (0..values.len())
        .map(|place| 1 << place)
        .find(|next| placed & next == 0 && pairs.iter().all(|(x, y)| y != next || placed & x != 0))
    {
        placed |= next;
    }
    placed.count_ones() as usize == values.len()
}

fn regular(ops: &[Seen]) -> bool {
    let Some(values) = values(ops) else { return false };
    let writes: Vec<(Seen, i64)> =
        (ops.iter()).filter_map(|op| Some((*op, effective(op, ops)?))).collect();
    let in_time = writes.iter().flat_map(|(a, x)| {
        let later = writes.iter().filter(|(b, _)| precedes(a, b));
        later.map(|(_, y)| (*x, *y))
    });
    // A read goes between the write it returns and the next one.
    let reads = || ops.iter().filter_map(|op| Some((op, read(op)?)));
    let is_future = |(read, value): (&Seen, i64)| {
        writes.iter().any(|(write, other)| *other == value && precedes(read, write))
    };
    let by_reads = reads().flat_map(|(read, value)| {
        let others = writes.iter().filter(move |(_, other)| *other != value);
        others.filter_map(move |(write, other)| match () {
            () if precedes(read, write) => Some((value, *other)),
            () if precedes(write, read) => Some((*other, value)),
            () => None,
        })
    });
    !reads().any(is_future) && some_order(&values, in_time.chain(by_reads))
}

/// Whether the values have an order such that, in each process, operations of the first kind come before later ones of
/// the second kind, unless both have the same value.
fn session(ops: &[Seen], first: fn(&Seen) -> bool, then: fn(&Seen) -> bool) -> bool {
    let Some(values) = values(ops) else { return false };
    let value = |op: &Seen| effective(op, ops).or(read(op));
    let follows = |(i, a): (usize, &Seen)| {
        let (a, is_first) = (*a, first(a));
        let later = ops[i + 1..].iter().filter(move |b| b.process == a.process && is_first);
        later.filter(|b| then(b)).map(move |b| (a, *b)).collect::<Vec<_>>()
    };
    let pairs: Vec<(Seen, Seen)> = ops.iter().enumerate().flat_map(follows).collect();
    let valued = || pairs.iter().filter_map(|(a, b)| Some((a, value(a)?, b, value(b)?)));
    let before_own_write =
        valued().any(|(a, x, b, y)| x == y && read(a).is_some() && written(b).is_some());
    let apart = valued().filter(|(_, x, _, y)| x != y).map(|(_, x, _, y)| (x, y));
    !before_own_write && some_order(&values, apart)
}

/// Whether the last reads of all processes agree, if they began after all writes had ended. `None` if that is unknown.
fn converges(ops: &[Seen]) -> Option<bool> {
    let writes = || ops.iter().filter(|op| written(op).is_some());
    let is_quiet = |op: &Seen| writes().all(|write| precedes(write, op));
    let reads = ops.iter().filter(|op| is_quiet(op));
    let last: BTreeMap<u32, i64> = reads.filter_map(|op| Some((op.process, read(op)?))).collect();
    let values: BTreeSet<i64> = last.values().copied().collect();
    let is_written = |value: &i64| writes().any(|write| written(write) == Some(*value));
    let are_lost = !values.iter().all(is_written) && writes().next().is_some();
    match values.len() {
        _ if last.len() < 2 => None,
        1 => (!are_lost).then_some(true),
        _ => Some(false),
    }
}

fn oracle(consistency: Consistency, ops: &[Seen]) -> Option<bool> {
    let by_reads = [
        Consistency::Linearizable,
        Consistency::WeaklyRegular,
        Consistency::Safe,
        Consistency::Convergence,
    ];
    if !by_reads.contains(&consistency) && values(ops).is_some_and(|values| has_repeats(&values)) {
        // Reads cannot be attributed to writes.
        return None;
    }
    let is_read = |op: &Seen| read(op).is_some();
    let is_write = |op: &Seen| written(op).is_some();
    Some(match consistency {
        Consistency::Linearizable => in_some_order(ops, 0),
        Consistency::Regular => regular(ops),
        Consistency::WeaklyRegular => each_read_alone(ops, |_| true),
        Consistency::Safe => safe(ops),
        Consistency::Sequential => {
            let sequential = session(ops, |_| true, |_| true);
            // On a single register, causal convergence is equivalent.
            let views = Views::new(ops);
            assert_eq!(sequential, views.is_some_and(|views| views.is_causally_convergent()));
            sequential
        }
        Consistency::Causal => Views::new(ops).is_some_and(|views| views.is_causal()),
        Consistency::WeaklyCausal => Views::new(ops).is_some_and(|views| views.is_weakly_causal()),
        Consistency::Pram => Views::new(ops).is_some_and(|views| views.is_pram()),
        Consistency::ReadYourWrites => session(ops, is_write, is_read),
        Consistency::MonotonicReads => session(ops, is_read, is_read),
        Consistency::MonotonicWrites => session(ops, is_write, is_write),
        Consistency::WritesFollowReads => session(ops, is_read, is_write),
        Consistency::Convergence => return converges(ops),
    })
}

/// The operations that a violation cites must violate the model without the rest of the history.
fn is_violation(
    consistency: Consistency,
    violation: &Violation,
    ops: &[Seen],
    all: &History,
) -> bool {
    let mut cited: Vec<u32> = match violation {
        Violation::UnwrittenValue { read } => return all.keys[0].ops.len() > *read as usize,
        Violation::Stale { read, missed } => vec![*read, *missed],
        Violation::BeforeOwnWrite { read, write } => vec![*read, *write],
        Violation::Diverged { first, second } => vec![*first, *second],
        Violation::Cycle(links) => {
            assert!(!links.is_empty());
            for (link, next) in links.iter().zip(links.iter().cycle().skip(1)) {
                assert_eq!(link.to, next.from, "{links:?}");
            }
            links.iter().flat_map(|link| [link.first, link.then]).flatten().collect()
        }
    };
    // The writers of the values that the cited operations read belong to the evidence.
    let key = &all.keys[0].ops;
    for op in cited.clone() {
        let value = key[op as usize].a;
        let writer = |w: &quorate_checker::Op| {
            w.function() == quorate_checker::Function::Write && w.a == value
        };
        cited.extend(key.iter().position(writer).map(|writer| writer as u32));
    }
    cited.sort_unstable();
    cited.dedup();
    let calls: Vec<usize> = cited.iter().map(|op| key[*op as usize].call as usize - 1).collect();
    let part: Vec<Seen> = ops.iter().filter(|op| calls.contains(&op.call)).copied().collect();
    oracle(consistency, &part) == Some(false)
}

/// Compares every consistency model with its definition on `count` histories, and returns how often each held.
fn compare(count: u64, made: impl Fn(u64) -> Vec<Event>) -> Verdicts {
    let mut verdicts = Verdicts::default();
    for seed in 0..scaled(count) {
        let events = made(seed);
        let recorded = History::from_events(&events).expect("made histories are well-formed");
        let rules = RegisterOptions::default();
        let ops = seen(&events, &rules);
        let Some(key) = recorded.keys.first() else { continue };
        let linearizable = crate::every_order::oracle(&events, &rules);
        for (consistency, standing) in
            hierarchy(key, &recorded.values, &rules, None, Verdict::Unknown, Budget::GENEROUS)
        {
            let implied = linearizable && consistency.is_implied_by_linearizability();
            let what = || format!("{consistency}, seed {seed}, {standing:?}:\n{}", shown(&events));
            assert!(!implied || !matches!(standing, ModelResult::Violated(_)), "{}", what());
            let Some(expected) = oracle(consistency, &ops) else { continue };
            match &standing {
                ModelResult::Holds => assert!(expected, "{}", what()),
                ModelResult::Undecided(_) => {
                    let written: Vec<i64> = ops.iter().filter_map(written).collect();
                    assert!(has_repeats(&written), "{}", what());
                    continue;
                }
                ModelResult::Violated(violation) => {
                    assert!(!expected, "{}", what());
                    assert!(is_violation(consistency, violation, &ops, &recorded), "{}", what());
                }
            }
            verdicts.add(consistency, expected);
        }
    }
    verdicts
}

const SMALL: Shape =
    Shape { op_count_max: 8, clients_max: 3, domain: None, cas: false, info: false, fail: false };

/// Makes up to three processes read at the end. Reads return older values with a probability that depends on the seed.
fn with_old_reads(seed: u64, mut events: Vec<Event>) -> Vec<Event> {
    let mut rng = rng(seed);
    let share = [0.0, 0.1, 0.5][rng.random_range(0..3)];
    let last = events.iter().rfind(|event| event.f == "write");
    let last = last.map_or(Datum::Nil, |event| event.value.clone());
    for process in 100..100 + rng.random_range(0..=3) {
        for kind in [EventKind::Invoke, EventKind::Ok] {
            let value = if kind == EventKind::Ok { last.clone() } else { Datum::Nil };
            let process = Process::Client(process);
            events.push(Event { process, kind, f: "read".into(), value, ..blank() });
        }
    }
    for event in events.iter_mut().filter(|e| e.f == "read" && e.kind == EventKind::Ok) {
        if let Datum::Int(value) = event.value
            && rng.random_bool(share)
        {
            let older = rng.random_range(0..value);
            event.value = if older == 0 { Datum::Nil } else { Datum::Int(older) };
        }
    }
    events
}

fn blank() -> Event {
    Event {
        line: 0,
        index: None,
        time: None,
        process: Process::Client(0),
        kind: EventKind::Invoke,
        f: "read".into(),
        key: None,
        value: Datum::Nil,
        observed: None,
        extra: Vec::new(),
    }
}

#[test]
fn distinct_values() {
    compare(100_000, |seed| with_old_reads(seed, history(seed, SMALL))).are_mixed(12);
}

#[test]
fn distinct_values_with_unknown_outcomes_and_failures() {
    let shape = Shape { info: true, fail: true, ..SMALL };
    compare(100_000, |seed| with_old_reads(seed, history(seed, shape))).are_mixed(12);
}

#[test]
fn repeated_values() {
    let shape = Shape { domain: Some(3), info: true, fail: true, ..SMALL };
    compare(20_000, |seed| with_old_reads(seed, history(seed, shape)));
}

/// The result for one consistency model on a history of one register.
fn standing(consistency: Consistency, history: &[&str]) -> ModelResult {
    let file = history.join("\n");
    let mut builder = Builder::default();
    for event in Reader::new(file.as_bytes(), None).expect("it is a history") {
        builder.push(&event.expect("it is an event")).expect("well-formed");
    }
    let recorded = builder.finish();
    let rules = RegisterOptions::default();
    let settled = recorded.settled;
    let consistencies = hierarchy(
        &recorded.keys[0],
        &recorded.values,
        &rules,
        settled,
        Verdict::Unknown,
        Budget::GENEROUS,
    );
    consistencies
        .into_iter()
        .find(|(other, _)| *other == consistency)
        .expect("every consistency is there")
        .1
}

#[test]
fn regularity_can_be_violated_by_a_cycle_of_three_but_no_pair() {
    // W3 [0,1000], R3 [5,10], W1 [20,200], W2 [0,100], R2 [210,220], R3 [110,120], by six processes.
    let history = [
        r#"{"process":0,"type":"invoke","f":"write","value":3}"#,
        r#"{"process":3,"type":"invoke","f":"write","value":2}"#,
        r#"{"process":1,"type":"invoke","f":"read","value":null}"#,
        r#"{"process":1,"type":"ok","f":"read","value":3}"#,
        r#"{"process":2,"type":"invoke","f":"write","value":1}"#,
        r#"{"process":3,"type":"ok","f":"write","value":2}"#,
        r#"{"process":4,"type":"invoke","f":"read","value":null}"#,
        r#"{"process":4,"type":"ok","f":"read","value":3}"#,
        r#"{"process":2,"type":"ok","f":"write","value":1}"#,
        r#"{"process":5,"type":"invoke","f":"read","value":null}"#,
        r#"{"process":5,"type":"ok","f":"read","value":2}"#,
        r#"{"process":0,"type":"ok","f":"write","value":3}"#,
    ];
    assert_eq!(standing(Consistency::WeaklyRegular, &history), ModelResult::Holds);
    let ModelResult::Violated(Violation::Cycle(links)) = standing(Consistency::Regular, &history)
    else {
        panic!("{:?}", standing(Consistency::Regular, &history))
    };
    assert_eq!(links.len(), 3, "{links:?}");
}

#[test]
fn convergence_compares_the_last_reads_after_the_last_write() {
    let write = [
        r#"{"process":0,"type":"invoke","f":"write","value":1}"#,
        r#"{"process":0,"type":"ok","f":"write","value":1}"#,
    ];
    let read = |process: u32, value: &str| {
        ["invoke", "ok"].map(|kind| {
            let value = if kind == "ok" { value } else { "null" };
            format!(r#"{{"process":{process},"type":"{kind}","f":"read","value":{value}}}"#)
        })
    };
    let after = |reads: &[(u32, &str)]| {
        let reads: Vec<[String; 2]> = reads.iter().map(|(p, value)| read(*p, value)).collect();
        let lines = reads.iter().flatten().map(String::as_str);
        standing(Consistency::Convergence, &write.into_iter().chain(lines).collect::<Vec<_>>())
    };
    assert_eq!(after(&[(0, "1"), (1, "null"), (1, "1")]), ModelResult::Holds);
    let diverged = ModelResult::Violated(Violation::Diverged { first: 1, second: 3 });
    assert_eq!(after(&[(0, "1"), (1, "1"), (1, "null")]), diverged);
    assert!(matches!(after(&[]), ModelResult::Undecided(_)));
    assert!(matches!(after(&[(0, "1")]), ModelResult::Undecided(_)));
}

#[test]
fn convergence_ignores_reads_before_the_cluster_settled() {
    let read = |process: u32, value: &str| {
        ["invoke", "ok"].map(|kind| {
            format!(r#"{{"process":{process},"type":"{kind}","f":"read","value":{value}}}"#)
        })
    };
    let write = ["invoke", "ok"]
        .map(|kind| format!(r#"{{"process":0,"type":"{kind}","f":"write","value":1}}"#));
    let settled = r#"{"process":"nemesis","type":"info","f":"settled","value":null}"#.to_owned();
    // Process 2 reads an old value during a fault, and never again.
    let before = [write, read(2, "null")].concat();
    let after = [read(0, "1"), read(1, "1")].concat();
    let convergence = |history: &[String]| {
        standing(Consistency::Convergence, &history.iter().map(String::as_str).collect::<Vec<_>>())
    };
    let all = [&before[..], &after].concat();
    assert!(matches!(convergence(&all), ModelResult::Violated(Violation::Diverged { .. })));
    assert_eq!(convergence(&[&before[..], &[settled], &after].concat()), ModelResult::Holds);
}
