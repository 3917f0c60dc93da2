//! PRAM and the causal consistency models against their definitions, and the implications between models on one
//! register. These models ignore real time, so operations run one after another and reads return arbitrary values.

use std::collections::BTreeMap;

use quorate_checker::{
    Budget, Consistency, Datum, Event, EventKind, History, ModelResult, Process, RegisterOptions,
    Verdict, Violation, hierarchy,
};
use rand::RngExt;

use super::is_violation;
use super::own_order::Views;
use crate::common::{rng, scaled, shown};
use crate::every_order::seen;

/// Both events of a write of `value` or of a read that returns it; 0 is the initial value.
fn operation(process: u32, is_write: bool, value: i64, outcome: EventKind) -> [Event; 2] {
    let datum = if value == 0 { Datum::Nil } else { Datum::Int(value) };
    [EventKind::Invoke, outcome].map(|kind| Event {
        line: 0,
        index: None,
        time: None,
        process: Process::Client(process),
        kind,
        f: if is_write { "write" } else { "read" }.into(),
        key: None,
        value: if is_write || kind == EventKind::Ok { datum.clone() } else { Datum::Nil },
        observed: None,
        extra: Vec::new(),
    })
}

/// Up to nine operations of up to four processes at a time, any of which may fail or end in info.
fn history(seed: u64) -> Vec<Event> {
    let mut rng = rng(seed);
    let (count, mut processes) = (rng.random_range(2..=9), rng.random_range(1..=4_u32));
    let mut process_of: Vec<u32> = (0..processes).collect();
    let mut written = 0;
    let mut events = Vec::new();
    for _ in 0..count {
        let client = rng.random_range(0..process_of.len());
        let process = process_of[client];
        let outcome = match rng.random_range(0..12) {
            0 => EventKind::Info,
            1 => EventKind::Fail,
            _ => EventKind::Ok,
        };
        let is_write = rng.random_range(0..5) < 2;
        written += i64::from(is_write);
        // Sometimes a read returns a value that is written only later.
        let newest = written + [0, 0, 0, 2][rng.random_range(0..4)];
        let value = if is_write { written } else { rng.random_range(0..=newest) };
        events.extend(operation(process, is_write, value, outcome));
        if outcome == EventKind::Info {
            process_of[client] = processes;
            processes += 1;
        }
    }
    events
}

/// The result for every consistency model.
fn consistencies(recorded: &History) -> BTreeMap<Consistency, ModelResult> {
    let consistencies = hierarchy(
        &recorded.keys[0],
        &recorded.values,
        &RegisterOptions::default(),
        None,
        Verdict::Unknown,
        Budget::GENEROUS,
    );
    consistencies.into_iter().collect()
}

fn valid(consistencies: &BTreeMap<Consistency, ModelResult>) -> BTreeMap<Consistency, bool> {
    consistencies
        .iter()
        .map(|(consistency, standing)| (*consistency, *standing == ModelResult::Holds))
        .collect()
}

const IMPLIED: [(Consistency, &[Consistency]); 4] = [
    (
        Consistency::Sequential,
        &[
            Consistency::Causal,
            Consistency::ReadYourWrites,
            Consistency::MonotonicReads,
            Consistency::MonotonicWrites,
            Consistency::WritesFollowReads,
        ],
    ),
    (Consistency::Causal, &[Consistency::WeaklyCausal, Consistency::Pram]),
    (Consistency::WeaklyCausal, &[Consistency::WritesFollowReads]),
    (Consistency::Pram, &[Consistency::MonotonicWrites]),
];

/// Parses a history from a short form: `0w1` is a write of 1 by process 0, `1r0` a read of the initial value by process
/// 1.
fn written(text: &str) -> History {
    let events = text.split(' ').flat_map(|word| {
        let number = |digit: u8| u32::from(digit - b'0');
        let [process, f, value] = word.as_bytes() else { panic!("{word}") };
        operation(number(*process), *f == b'w', number(*value).into(), EventKind::Ok)
    });
    History::from_events(&events.collect::<Vec<_>>()).expect("well-formed")
}

#[test]
fn examples_from_the_literature_violate_the_expected_models() {
    use Consistency::{Causal, Pram, Sequential, WeaklyCausal};
    // Each history with the models that it violates, of these four.
    let examples: [(&str, &[Consistency]); 6] = [
        ("0w1 1r1 1w2 2r1 2r2", &[]),
        // Each process sees its own write first.
        ("0w1 1w2 0r2 1r1", &[Sequential]),
        // The writer of 2 had read 1.
        ("0w1 1r1 1w2 2r2 2r1", &[Sequential, Causal, WeaklyCausal]),
        ("0w1 1r1 1w2 2r2 2r0", &[Sequential, Causal, WeaklyCausal, Pram]),
        // Concurrent writes alternate.
        ("0w1 1w2 2r1 2r2 2r1", &[Sequential, Causal, Pram]),
        // Each value is read before it is written.
        ("0r2 0w1 1r1 1w2", &[Sequential, Causal, WeaklyCausal]),
    ];
    for (text, broken) in examples {
        let valid = valid(&consistencies(&written(text)));
        let found: Vec<Consistency> =
            [Sequential, Causal, WeaklyCausal, Pram].into_iter().filter(|r| !valid[r]).collect();
        assert_eq!(found, broken, "{text}");
    }
}

#[test]
fn the_explanation_uses_the_shortest_cycle() {
    // The write of 9 depends on the write of 1 through a long path, and through a direct one.
    let recorded = written("0w1 1r1 1w2 2r2 2w3 1r3 1w4 1w5 1w6 1w9 3r9 3r1");
    let ModelResult::Violated(Violation::Cycle(links)) =
        &consistencies(&recorded)[&Consistency::Causal]
    else {
        panic!("{:?}", consistencies(&recorded))
    };
    let ops: Vec<_> = links.iter().map(|link| (link.first, link.then)).collect();
    assert_eq!(ops, [(Some(1), Some(9)), (Some(10), Some(11))], "{links:?}");
}

#[test]
fn random_histories_agree_with_the_definitions() {
    let count = scaled(100_000).max(100_000);
    let mut times: BTreeMap<(Consistency, bool), u64> = BTreeMap::new();
    let mut apart: BTreeMap<(Consistency, Consistency), u64> = BTreeMap::new();
    for seed in 0..count {
        let events = history(seed);
        let recorded = History::from_events(&events).expect("made histories are well-formed");
        let ops = seen(&events, &RegisterOptions::default());
        let views = Views::new(&ops);
        let by = |defined: fn(&Views) -> bool| views.as_ref().is_some_and(defined);
        let consistencies = consistencies(&recorded);
        let valid = valid(&consistencies);
        let expected = [
            (Consistency::Causal, by(Views::is_causal)),
            (Consistency::WeaklyCausal, by(Views::is_weakly_causal)),
            (Consistency::Pram, by(Views::is_pram)),
            (Consistency::Sequential, by(Views::is_causally_convergent)),
        ];
        for (consistency, holds) in expected {
            assert_eq!(
                valid[&consistency],
                holds,
                "{consistency}, seed {seed}:\n{}",
                shown(&events)
            );
            if let ModelResult::Violated(violation) = &consistencies[&consistency] {
                let what =
                    || format!("{consistency}, seed {seed}, {violation:?}:\n{}", shown(&events));
                assert!(is_violation(consistency, violation, &ops, &recorded), "{}", what());
            }
            *times.entry((consistency, holds)).or_default() += 1;
        }
        let both = by(Views::is_weakly_causal) && by(Views::is_pram);
        assert_eq!(by(Views::is_causal), both, "seed {seed}:\n{}", shown(&events));
        for (consistency, implied) in IMPLIED {
            for implied in implied.iter().filter(|_| valid[&consistency]) {
                assert!(valid[implied], "{consistency} without {implied}, seed {seed}");
            }
        }
        for (one, _) in valid.iter().filter(|(_, holds)| **holds) {
            for (other, _) in valid.iter().filter(|(_, holds)| !**holds) {
                *apart.entry((*one, *other)).or_default() += 1;
            }
        }
    }
    println!("{times:?}");
    let common = |times: Option<&u64>| times.is_some_and(|times| *times >= count / 10);
    for consistency in
        [Consistency::Causal, Consistency::WeaklyCausal, Consistency::Pram, Consistency::Sequential]
    {
        assert!(
            [true, false].iter().all(|holds| common(times.get(&(consistency, *holds)))),
            "{times:?}"
        );
    }
    for pair in [
        (Consistency::Causal, Consistency::Sequential),
        (Consistency::Causal, Consistency::ReadYourWrites),
        (Consistency::Causal, Consistency::MonotonicReads),
        (Consistency::WeaklyCausal, Consistency::Pram),
        (Consistency::Pram, Consistency::WeaklyCausal),
        (Consistency::Pram, Consistency::WritesFollowReads),
        (Consistency::ReadYourWrites, Consistency::Pram),
        (Consistency::MonotonicReads, Consistency::WeaklyCausal),
        (Consistency::WritesFollowReads, Consistency::Pram),
    ] {
        assert!(apart.contains_key(&pair), "{pair:?} was never distinguished");
    }
}

mod slow {
    use super::*;

    #[test]
    #[ignore = "it depends on real time"]
    fn long_histories_are_not_checked_in_quadratic_time() {
        // A quadratic algorithm would need more than a day.
        const OPS: u32 = 200_000;
        const PROCESSES: u32 = 10;
        let mut rng = rng(1);
        let mut events = Vec::new();
        let mut newest = 0;
        for _ in 0..OPS {
            let is_write = rng.random() || newest == 0;
            newest += i64::from(is_write);
            let process = if newest == 1 { 0 } else { rng.random_range(0..PROCESSES) };
            events.extend(operation(process, is_write, newest, EventKind::Ok));
        }
        // At the end, process 0 writes again, and another process reads that value and then the very first one.
        newest += 1;
        events.extend(operation(0, true, newest, EventKind::Ok));
        events.extend([newest, 1].map(|v| operation(PROCESSES, false, v, EventKind::Ok)).concat());
        let valid = valid(&consistencies(&History::from_events(&events).expect("well-formed")));
        for consistency in [Consistency::Causal, Consistency::WeaklyCausal, Consistency::Pram] {
            assert!(!valid[&consistency], "{consistency}");
        }
    }
}
