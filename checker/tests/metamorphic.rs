//! Metamorphic tests: transformations that must not change a verdict, and damage that must.

use crate::common::{Shape, history, shown};
use quorate_checker::{
    Budget, Consistency, Datum, Event, EventKind, History, ModelResult, Process, Proof, Reader,
    RegisterOptions, Verdict, check, hierarchy, write_edn, write_jsonl,
};

const SHAPES: [Shape; 3] = [
    Shape { op_count_max: 30, clients_max: 4, domain: None, cas: false, info: true, fail: true },
    Shape { op_count_max: 30, clients_max: 4, domain: None, cas: true, info: true, fail: true },
    Shape { op_count_max: 20, clients_max: 3, domain: Some(3), cas: true, info: true, fail: true },
];

fn recorded(events: &[Event]) -> History {
    History::from_events(events).expect("made histories are well-formed")
}

/// The verdict on a history of one register, and which consistency models it violates.
fn verdict(events: &[Event]) -> (Verdict, Vec<(String, bool)>) {
    let recorded = recorded(events);
    let rules = RegisterOptions::default();
    let verdict = check(&recorded, &rules, Budget::GENEROUS).verdict();
    let consistencies = recorded.keys.iter().flat_map(|key| {
        let consistencies =
            hierarchy(key, &recorded.values, &rules, None, Verdict::Unknown, Budget::GENEROUS);
        // Convergence depends on times, if there are any.
        let untimed = consistencies
            .into_iter()
            .filter(|(consistency, _)| *consistency != Consistency::Convergence);
        untimed.map(|(consistency, standing)| {
            (consistency.to_string(), matches!(standing, ModelResult::Violated(_)))
        })
    });
    (verdict, consistencies.collect())
}

fn each_history(mut each: impl FnMut(u64, Vec<Event>)) {
    for shape in SHAPES {
        for seed in 0..crate::common::scaled(1_000) {
            each(seed, history(seed, shape));
        }
    }
}

fn renamed(value: &Datum) -> Datum {
    match value {
        Datum::Int(value) => Datum::text(&format!("value {}", 1000 - value)),
        Datum::List(items) => Datum::List(items.iter().map(renamed).collect()),
        other => other.clone(),
    }
}

#[test]
fn values_and_times_do_not_change_the_verdict() {
    each_history(|seed, events| {
        let expected = verdict(&events);
        let mut other = events.clone();
        for (time, event) in (0..).zip(&mut other) {
            event.time = Some(time * 1_000 - 5_000_000);
            event.value = renamed(&event.value);
            event.observed = event.observed.as_ref().map(renamed);
        }
        assert_eq!(verdict(&other), expected, "seed {seed}:\n{}", shown(&events));
    });
}

#[test]
fn process_numbers_do_not_change_the_verdict() {
    each_history(|seed, events| {
        let expected = verdict(&events);
        let mut other = events.clone();
        for event in &mut other {
            if let Process::Client(process) = &mut event.process {
                *process = 7_000 - 13 * *process;
            }
        }
        assert_eq!(verdict(&other), expected, "seed {seed}:\n{}", shown(&events));
    });
}

#[test]
fn verdicts_survive_writing_and_reading_a_file() {
    each_history(|seed, events| {
        let expected = verdict(&events);
        for write in [write_jsonl, write_edn] {
            let mut file = Vec::new();
            for event in &events {
                write(&mut file, event).expect("writing to memory");
            }
            let read: Result<Vec<Event>, _> =
                Reader::new(&file[..], None).expect("it is a history").collect();
            let read = read.expect("written events are readable");
            assert_eq!(verdict(&read), expected, "seed {seed}:\n{}", shown(&events));
        }
    });
}

#[test]
fn the_verdict_on_two_registers_is_the_worse_one() {
    each_history(|seed, events| {
        let other = history(seed + 77_777, SHAPES[0]);
        let expected = verdict(&events).0.max(verdict(&other).0);
        let keyed = |key: &str, first_process: u32, events: &[Event]| {
            let mut events = events.to_vec();
            for event in &mut events {
                event.key = Some(Datum::text(key));
                if let Process::Client(process) = &mut event.process {
                    *process = 2 * *process + first_process;
                }
            }
            events
        };
        let (left, right) = (keyed("left", 0, &events), keyed("right", 1, &other));
        let mut both = Vec::new();
        let (mut left, mut right) = (left.into_iter(), right.into_iter());
        while left.len() + right.len() > 0 {
            both.extend(left.next());
            both.extend(right.next());
        }
        let verdict =
            check(&recorded(&both), &RegisterOptions::default(), Budget::GENEROUS).verdict();
        assert_eq!(verdict, expected, "seed {seed}:\n{}", shown(&both));
    });
}

/// A read by a new process, after everything else.
fn read_at_the_end(events: &[Event], value: Datum) -> Vec<Event> {
    let mut events = events.to_vec();
    let event = |kind, value| Event {
        line: 0,
        index: None,
        time: None,
        process: Process::Client(9_999),
        kind,
        f: "read".into(),
        key: None,
        value,
        observed: None,
        extra: Vec::new(),
    };
    events.push(event(EventKind::Invoke, Datum::Nil));
    events.push(event(EventKind::Ok, value));
    events
}

#[test]
fn a_final_read_must_return_the_last_value() {
    let mut valid = 0;
    each_history(|seed, events| {
        let what = || format!("seed {seed}:\n{}", shown(&events));
        let planted = read_at_the_end(&events, Datum::Int(123_456));
        assert_eq!(verdict(&planted).0, Verdict::Invalid, "{}", what());

        let history = recorded(&events);
        let report = check(&history, &RegisterOptions::default(), Budget::GENEROUS);
        let [key] = &report.keys[..] else { return };
        let Proof::Linearization(order) = &key.proof else { return };
        let holds = order.iter().rev().find_map(|op| {
            let op = &history.keys[0].ops[*op as usize];
            match op.function() {
                quorate_checker::Function::Write => Some(op.a),
                quorate_checker::Function::Cas
                    if op.outcome() != quorate_checker::Outcome::Fail =>
                {
                    Some(op.b)
                }
                _ => None,
            }
        });
        let holds = holds.map_or(Datum::Nil, |value| history.values.get(value).to_datum());
        assert_eq!(verdict(&read_at_the_end(&events, holds)).0, Verdict::Valid, "{}", what());
        valid += 1;
    });
    assert!(valid > crate::common::scaled(500), "only {valid} valid histories");
}
