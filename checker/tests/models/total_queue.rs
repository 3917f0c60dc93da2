//! Queues that only must not lose or invent elements, against every possible effect of dequeues with an unknown
//! outcome; every proof is verified.

use std::collections::BTreeSet;

use quorate_checker::{
    Anomaly, Budget, CitedCall, Datum, Event, EventKind, Finding, HistoryOptions, KeyCertificate,
    KeyProof, KeyResult, LoadedHistory, Object, ReadError, Verdict,
};
use rand::RngExt;

use super::random;
use crate::common::{rng, scaled, shown};

const CLIENTS: usize = 3;
const VALUES: i64 = 4;

fn event(process: usize, kind: EventKind, f: &'static str, value: Option<i64>) -> Event {
    random::event(process, kind, f, value.map_or(Datum::Nil, Datum::Int))
}

/// Clients of a queue that is mostly correct; at the end, it is often drained or found empty.
fn history(seed: u64) -> Vec<Event> {
    let mut rng = rng(seed);
    let mut open: Vec<Option<Option<i64>>> = vec![None; CLIENTS];
    let mut processes: Vec<usize> = (0..CLIENTS).collect();
    let (mut events, mut held) = (Vec::new(), Vec::new());
    for _ in 0..rng.random_range(2..20) {
        let client = rng.random_range(0..CLIENTS);
        let process = processes[client];
        let Some(asked) = open[client].take() else {
            let asked = rng.random_bool(0.5).then(|| rng.random_range(1..=VALUES));
            let f = if asked.is_some() { "enqueue" } else { "dequeue" };
            events.push(event(process, EventKind::Invoke, f, asked));
            open[client] = Some(asked);
            continue;
        };
        let outcomes =
            [EventKind::Ok, EventKind::Ok, EventKind::Ok, EventKind::Info, EventKind::Fail];
        let kind = outcomes[rng.random_range(0..outcomes.len())];
        if kind == EventKind::Info {
            processes[client] += CLIENTS;
        }
        let f = if asked.is_some() { "enqueue" } else { "dequeue" };
        let answer = match (asked, kind) {
            (Some(value), _) => {
                held.extend((kind != EventKind::Fail).then_some(value));
                Some(value)
            }
            (None, EventKind::Ok) if rng.random_ratio(1, 12) => Some(rng.random_range(1..=VALUES)),
            (None, EventKind::Ok | EventKind::Info) if !held.is_empty() => {
                let taken = held.remove(rng.random_range(0..held.len()));
                (kind == EventKind::Ok).then_some(taken)
            }
            (None, _) => None,
        };
        events.push(event(process, kind, f, answer));
    }
    match rng.random_range(0..10) {
        0..6 => {
            events.push(event(99, EventKind::Invoke, "dequeue", None));
            events.push(event(99, EventKind::Ok, "dequeue", None));
        }
        6..8 => {
            if rng.random_ratio(1, 4) {
                held.pop();
            }
            let held = Datum::List(held.into_iter().map(Datum::Int).collect());
            let kind = if rng.random_ratio(1, 4) { EventKind::Info } else { EventKind::Ok };
            events.push(event(99, EventKind::Invoke, "drain", None));
            events.push(random::event(99, kind, "drain", held));
        }
        _ => {}
    }
    events
}

/// An operation with the positions of its events.
struct Op {
    f: String,
    value: Option<i64>,
    kind: EventKind,
    call: usize,
    ret: usize,
}

fn ops(events: &[Event]) -> Vec<Op> {
    let number = |event: &Event| match event.value {
        Datum::Int(value) => Some(value),
        _ => None,
    };
    let invoked = events.iter().enumerate().filter(|(_, event)| event.kind == EventKind::Invoke);
    let op = |(call, begun): (usize, &Event)| {
        let mut later = events.iter().enumerate().skip(call + 1);
        let end = later.find(|(_, event)| event.process == begun.process);
        // A drain is a series of dequeues until the queue is empty.
        if let (Some((ret, end)), "drain") = (end, &*begun.f) {
            let Datum::List(found) = &end.value else { panic!("a drain returns a list") };
            let took = |value: Option<&Datum>| {
                let value =
                    value.map(|value| if let Datum::Int(value) = value { *value } else { 0 });
                Op { f: "dequeue".to_owned(), value, kind: EventKind::Ok, call, ret }
            };
            return match end.kind {
                EventKind::Ok => found.iter().map(Some).chain([None]).map(took).collect(),
                kind => vec![Op { f: "drain".to_owned(), value: None, kind, call, ret }],
            };
        }
        let (ret, kind, answer) = end
            .map_or((usize::MAX, EventKind::Info, None), |(ret, end)| (ret, end.kind, number(end)));
        let value = if begun.f == "enqueue" { number(begun) } else { answer };
        vec![Op { f: begun.f.to_string(), value, kind, call, ret }]
    };
    invoked.flat_map(op).collect()
}

/// Whether `takes` dequeues with an unknown outcome can have removed all these values.
fn some_way(values: &BTreeSet<i64>, takes: usize) -> bool {
    if values.is_empty() {
        return true;
    }
    takes > 0
        && values.iter().any(|taken| {
            let rest = values.iter().copied().filter(|value| value != taken).collect();
            some_way(&rest, takes - 1)
        })
}

fn expected(events: &[Event]) -> Verdict {
    let ops = ops(events);
    let enqueues = || ops.iter().filter(|op| op.f == "enqueue" && op.kind != EventKind::Fail);
    let answered = || ops.iter().filter(|op| op.f == "dequeue" && op.kind == EventKind::Ok);
    let from_nowhere = answered().any(|dequeue| {
        let source = |put: &Op| put.value == dequeue.value && put.call < dequeue.ret;
        dequeue.value.is_some() && !enqueues().any(source)
    });
    // A drain with an unknown outcome may have removed everything.
    let is_clear = ops.iter().all(|op| op.f != "drain");
    let last = answered().max_by_key(|op| op.ret).filter(|op| op.value.is_none() && is_clear);
    let (mut gone, mut left) = (BTreeSet::new(), BTreeSet::new());
    for put in enqueues().filter(|op| op.kind == EventKind::Ok) {
        if answered().any(|dequeue| dequeue.value == put.value) {
            continue;
        }
        let is_certain = last.is_some_and(|last| last.call > put.ret);
        if is_certain { &mut gone } else { &mut left }.extend(put.value);
    }
    let takes = ops.iter().filter(|op| op.f == "dequeue" && op.kind == EventKind::Info).count();
    // A value that came out less often than it was enqueued may be lost, or a duplicate of another may hide that.
    let surplus = (1..=VALUES).map(|value| {
        let is_it = |op: &&Op| op.value == Some(value) && op.kind == EventKind::Ok;
        // One that never came out is `gone` or `left` already.
        let count = answered().filter(is_it).count().max(1);
        enqueues().filter(is_it).count().saturating_sub(count)
    });
    let surplus: usize = surplus.sum();
    match () {
        () if from_nowhere || !some_way(&gone, takes) => Verdict::Invalid,
        () if surplus == 0 && gone.is_empty() && left.is_empty() => Verdict::Valid,
        () => Verdict::Unknown,
    }
}

/// Forged proofs of every other verdict, which cite every operation.
fn forgeries(events: &[Event], verdict: Verdict) -> Vec<KeyProof> {
    let calls: Vec<u32> = ops(events)
        .iter()
        .filter(|op| op.kind != EventKind::Fail)
        .map(|op| op.call as u32 + 1)
        .collect::<BTreeSet<_>>()
        .into_iter()
        .collect();
    let cited = || calls.iter().map(|call| CitedCall { call: *call, as_write: false }).collect();
    let invalid = |anomaly| KeyProof::Invalid {
        anomaly,
        operations: cited(),
        until: u32::MAX - 1,
        elements: None,
    };
    let mut forged =
        vec![KeyProof::Valid { order: Vec::new() }, KeyProof::Valid { order: calls.clone() }];
    let anomalies =
        [Anomaly::LostElement, Anomaly::UnwrittenValue, Anomaly::FutureRead, Anomaly::StaleRead];
    forged.extend(anomalies.map(invalid));
    forged.retain(|proof| proof.verdict() != verdict);
    forged
}

fn recorded(events: &[Event]) -> LoadedHistory {
    let reading = HistoryOptions { object: Some(Object::TotalQueue), ..HistoryOptions::default() };
    let events = events.iter().cloned().map(Ok::<_, ReadError>);
    LoadedHistory::read(events, &reading).expect("it can be read")
}

/// Five values are enqueued, some come out, ten dequeues time out, and the queue is found empty.
fn with_timeouts(delivered: i64) -> Vec<Event> {
    let put = (1..=5).map(|value| ("enqueue", Some(value), EventKind::Ok, Some(value)));
    let taken = (1..=delivered).map(|value| ("dequeue", None, EventKind::Ok, Some(value)));
    let unknown = [("dequeue", None, EventKind::Info, None); 10];
    let ops = put.chain(taken).chain(unknown).chain([("dequeue", None, EventKind::Ok, None)]);
    let events = ops.enumerate().flat_map(|(process, (f, asked, kind, answer))| {
        [event(process, EventKind::Invoke, f, asked), event(process, kind, f, answer)]
    });
    events.collect()
}

#[test]
fn excused_elements_are_counted_and_prevent_a_pass() {
    let recorded = recorded(&with_timeouts(2));
    let gaps: Vec<String> = recorded.gaps().iter().map(ToString::to_string).collect();
    let gap = "3 acknowledged elements were never dequeued and may be lost; only dequeues of unknown outcome excuse them";
    assert_eq!(gaps, [gap]);
    let result = recorded.check(Budget::GENEROUS).next().expect("one key");
    let Finding::Unknown { story, .. } = result.finding else { panic!("{result:?}") };
    assert_eq!(story[0], "3 values never came out, although the queue was emptied.");
    assert_eq!(
        story[1],
        "They may be lost, or 10 dequeues of unknown outcome may have removed them."
    );

    // Each missing value is followed by a dequeue of unknown outcome.
    let order = vec![1, 11, 3, 13, 5, 15, 7, 17, 9, 19];
    let mut forged = recorded.certificate();
    forged.keys.push(KeyCertificate { key: Datum::Nil, proof: KeyProof::Valid { order } });
    let rejection = recorded.verify(&forged).expect_err("it proves no delivery").to_string();
    assert!(rejection.contains("its outcome is unknown"), "{rejection}");
}

#[test]
fn dequeues_of_unknown_outcome_do_not_matter_if_no_element_is_missing() {
    let recorded = recorded(&with_timeouts(5));
    let result = recorded.check(Budget::GENEROUS).next().expect("one key");
    assert_eq!(recorded.verdict(result.verdict()), Verdict::Valid);
}

#[test]
fn total_queues_agree_with_the_oracle_and_forged_proofs_are_rejected() {
    let (count, mut seen) = (scaled(100_000), [0_u64; 3]);
    for seed in 0..count {
        let events = history(seed);
        let recorded = recorded(&events);
        let results: Vec<_> = recorded.check(Budget::GENEROUS).collect();
        let verdict = results.iter().map(KeyResult::verdict).max();
        let verdict = verdict.unwrap_or(Verdict::Valid);
        assert_eq!(verdict, expected(&events), "{}", shown(&events));
        seen[verdict as usize] += 1;
        let mut certificate = recorded.certificate();
        certificate.keys.extend(results.iter().map(KeyResult::certificate));
        assert_eq!(recorded.verify(&certificate).ok(), Some(verdict), "{}", shown(&events));
        let forged = forgeries(&events, verdict);
        for proof in forged.into_iter().cycle().skip(seed as usize % 16).take(2) {
            let mut forged = recorded.certificate();
            let key = KeyCertificate { key: Datum::Nil, proof };
            forged.keys.extend((recorded.key_count > 0).then_some(key));
            let accepted = recorded.verify(&forged).ok();
            assert!(accepted.is_none_or(|proved| proved == verdict), "{}", shown(&events));
        }
    }
    println!("total-queue: {seen:?} valid, unknown and invalid");
    let is_mixed = [seen[0], seen[2]].iter().all(|times| *times * 10 >= seen[0] + seen[2]);
    assert!(is_mixed && seen[1] > count / 50, "{seen:?} of {count}");
}
