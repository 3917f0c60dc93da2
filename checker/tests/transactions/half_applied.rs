//! A transaction of which only some writes took effect is explained as such, and never by a write that nobody saw.

use quorate_checker::{Datum, Event, EventKind, Finding};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::made::{Asked, KEYS, Kind, Shape, State, event, execute};
use super::{check, recorded, shown, verified};
use crate::common::rng;

/// The value that the store drops.
const DROPPED: i64 = 777;

/// Transactions in turn. One writes several values, of which the store drops one, and the next two read all keys.
fn history(rng: &mut ChaCha8Rng, kind: Kind) -> Vec<Event> {
    let (shape, mut state, mut events) = (Shape::new(kind, 0), State::default(), Vec::new());
    let mut values = 1..;
    let (before, after) = (rng.random_range(0..4), rng.random_range(0..4));
    let mut any = |rng: &mut ChaCha8Rng, writes: f64| -> Vec<Asked> {
        let count = rng.random_range(1..=3);
        let step =
            |_| (rng.random_range(0..KEYS), values.next().filter(|_| rng.random_bool(writes)));
        (0..count).map(step).collect()
    };
    let mut all: Vec<Vec<Asked>> = (0..before).map(|_| any(rng, 0.5)).collect();
    let key = rng.random_range(0..KEYS);
    // A register only shows the last of its writes, and only until it is overwritten.
    let (other, writes) = match kind {
        Kind::Lists => (rng.random_range(0..KEYS), 0.5),
        Kind::Registers => (1 - key, 0.0),
    };
    let mut half = vec![(other, Some(500))];
    half.insert(rng.random_range(0..2), (key, Some(DROPPED)));
    all.push(half);
    all.extend((0..after).map(|_| any(rng, writes)));
    all.extend([vec![(0, None), (1, None)], vec![(1, None), (0, None)]]);
    for (process, steps) in (0..).zip(all) {
        let applied: Vec<Asked> =
            steps.iter().copied().filter(|step| step.1 != Some(DROPPED)).collect();
        let found = execute(shape, &mut state, &applied);
        events.push(event(kind, EventKind::Invoke, process, &steps, None));
        events.push(if process == before && rng.random_bool(0.5) {
            event(kind, EventKind::Info, process, &steps, None)
        } else {
            event(kind, EventKind::Ok, process, &steps, Some(&found))
        });
    }
    events
}

/// The title and the story.
fn explained(events: &[Event]) -> String {
    let recorded = recorded(events);
    let result = check(&recorded);
    verified(&recorded, &result);
    let Finding::Invalid { explanation, .. } = result.finding else { panic!("{}", shown(events)) };
    format!("{}\n{}", explanation.title, explanation.story.join("\n"))
}

#[test]
fn a_dropped_write_is_named_and_replaces_nothing() {
    for seed in 0..2_000 {
        let kind = if seed % 2 == 0 { Kind::Lists } else { Kind::Registers };
        let events = history(&mut rng(seed), kind);
        let told = explained(&events);
        let context = format!("seed {seed}\n{}\n{told}", shown(&events));
        let half = told.lines().find(|line| line.contains("half applied: its"));
        assert!(
            half.is_some_and(|line| line.contains("of 500") && line.contains("of 777")),
            "{context}"
        );
        for claim in ["replaced by 777", "precedes 777", "found 777"] {
            assert!(!told.contains(claim), "{context}");
        }
    }
}

#[test]
fn a_write_that_shows_later_is_not_half_applied() {
    for seed in 0..500 {
        let kind = if seed % 2 == 0 { Kind::Lists } else { Kind::Registers };
        let mut events = history(&mut rng(seed), kind);
        let writes = |step: &Datum| match step {
            Datum::List(parts) if parts[2] == Datum::Int(DROPPED) => Some(parts[1].clone()),
            _ => None,
        };
        let key = events.iter().find_map(|event| match &event.value {
            Datum::List(steps) => steps.iter().find_map(writes),
            _ => None,
        });
        let steps = [(usize::from(key == Some(Datum::Int(1))), None)];
        events.push(event(kind, EventKind::Invoke, 99, &steps, None));
        events.push(event(kind, EventKind::Ok, 99, &steps, Some(&[vec![DROPPED]])));
        let told = explained(&events);
        assert!(!told.contains("half applied"), "seed {seed}\n{}\n{told}", shown(&events));
    }
}
