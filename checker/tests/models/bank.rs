//! Banks, unique identifiers, echoes and inserts by predicate against one-line definitions; every proof is verified.

use std::collections::BTreeSet;

use quorate_checker::{
    Budget, Datum, Event, EventKind, HistoryOptions, KeyResult, LoadedHistory, Object, ReadError,
    Verdict,
};
use rand::RngExt;

use super::random::event;
use crate::common::{rng, scaled, shown};
use crate::forged::forged;
use crate::verdicts::Verdicts;

const CLIENTS: usize = 3;

/// Sequential and concurrent calls of `f` with random answers.
fn history(
    seed: u64,
    f: &'static str,
    mut answer: impl FnMut(&mut rand::rngs::ChaCha8Rng) -> Datum,
) -> Vec<Event> {
    let mut rng = rng(seed);
    let (mut events, mut open) = (Vec::new(), [false; CLIENTS]);
    let mut processes = [0, 1, 2];
    for _ in 0..rng.random_range(2..14) {
        let client = rng.random_range(0..CLIENTS);
        let is_open = open[client];
        open[client] = !is_open;
        let (kind, value) = match (is_open, rng.random_range(0..8)) {
            (false, _) => (EventKind::Invoke, Datum::Nil),
            (true, 0) => (EventKind::Info, Datum::Nil),
            (true, 1) => (EventKind::Fail, Datum::Nil),
            (true, _) => (EventKind::Ok, answer(&mut rng)),
        };
        events.push(event(processes[client], kind, f, value));
        processes[client] += if kind == EventKind::Info { CLIENTS } else { 0 };
    }
    events
}

/// The verdict on a history, with its certificate verified and forged ones rejected.
fn verdict(seed: u64, events: &[Event], object: Object, initial: Option<i64>) -> Verdict {
    let reading = HistoryOptions {
        object: Some(object),
        initial: initial.map(Datum::Int),
        ..HistoryOptions::default()
    };
    let events_read = events.iter().cloned().map(Ok::<_, ReadError>);
    let recorded = LoadedHistory::read(events_read, &reading).expect("it can be read");
    let results: Vec<KeyResult> = recorded.check(Budget::GENEROUS).collect();
    let verdict = results.iter().map(KeyResult::verdict).max().unwrap_or(Verdict::Valid);
    let mut certificate = recorded.certificate();
    certificate.keys.extend(results.iter().map(KeyResult::certificate));
    assert_eq!(recorded.verify(&certificate).ok(), Some(verdict), "{}", shown(events));
    for key in 0..certificate.keys.len() {
        let mut other = certificate.clone();
        other.keys[key].proof = forged(&certificate.keys[key].proof, seed);
        assert!(recorded.verify(&other).is_err(), "{:?}\n{}", other.keys[key], shown(events));
    }
    verdict
}

fn answers(events: &[Event]) -> impl Iterator<Item = &Datum> {
    events.iter().filter(|event| event.kind == EventKind::Ok).map(|event| &event.value)
}

#[test]
fn banks_keep_their_total_and_have_no_negative_balance() {
    let mut verdicts = Verdicts::default();
    for seed in 0..scaled(100_000) {
        let events = history(seed, "read", |rng| {
            let moved = rng.random_range(-1..=10);
            let lost = i64::from(rng.random_ratio(1, 12));
            let balance = |amount: i64| Datum::Int(amount);
            let last =
                if rng.random_ratio(1, 30) { Datum::Nil } else { balance(10 - moved - lost) };
            Datum::Map(vec![(Datum::Int(0), balance(moved)), (Datum::Int(1), last)])
        });
        let balances = |read: &Datum| -> Vec<Option<i64>> {
            let Datum::Map(accounts) = read else { panic!("a read is a map") };
            let balance = |datum: &Datum| match datum {
                Datum::Int(balance) => Some(*balance),
                _ => None,
            };
            accounts.iter().map(|(_, datum)| balance(datum)).collect()
        };
        let known = (seed % 2 == 0).then_some(10);
        let reads: Vec<Vec<Option<i64>>> = answers(&events).map(balances).collect();
        let total = |read: &Vec<Option<i64>>| read.iter().flatten().sum::<i64>();
        let first = reads.first().map_or(10, total);
        let is_right = |read: &Vec<Option<i64>>| {
            total(read) == known.unwrap_or(first)
                && read.iter().all(|balance| balance.is_some_and(|balance| balance >= 0))
        };
        let expected = if reads.iter().all(is_right) { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(verdict(seed, &events, Object::Bank, known), expected, "{}", shown(&events));
        verdicts.add("bank", expected == Verdict::Valid);
    }
    verdicts.are_mixed(1);
}

/// Compares the verdicts on an object with one function with a rule for its answers.
fn agrees(object: Object, answer: fn(u32) -> Datum, is_right: fn(&[&Datum]) -> bool) {
    let mut verdicts = Verdicts::default();
    for seed in 0..scaled(100_000) {
        let events = history(seed, object.functions()[0], |rng| answer(rng.random_range(0..12)));
        let is_right = is_right(&answers(&events).collect::<Vec<_>>());
        let expected = if is_right { Verdict::Valid } else { Verdict::Invalid };
        assert_eq!(verdict(seed, &events, object, None), expected, "{}", shown(&events));
        verdicts.add(object, is_right);
    }
    verdicts.are_mixed(1);
}

#[test]
fn duplicate_identifiers_are_invalid() {
    let are_distinct = |ids: &[&Datum]| ids.iter().collect::<BTreeSet<_>>().len() == ids.len();
    agrees(Object::UniqueIds, |id| Datum::Int(id.into()), are_distinct);
}

#[test]
fn every_echo_returns_its_argument() {
    let answer = |number| if number == 0 { Datum::Int(0) } else { Datum::Nil };
    agrees(Object::Echo, answer, |answers| answers.iter().all(|answer| **answer == Datum::Nil));
}

#[test]
fn at_most_one_insert_by_predicate_commits() {
    agrees(Object::AdyaG2, |_| Datum::Nil, |committed| committed.len() <= 1);
}
