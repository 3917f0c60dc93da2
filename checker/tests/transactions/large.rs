//! Large histories are decided within the default budget, and every proof is verified.

use quorate_checker::{
    Budget, Datum, Event, EventKind, Isolation, LoadedHistory, Process, Verdict,
};

use super::made::Kind;
use super::object;
use super::store::{Store, history};
use crate::common::rng;

/// Asserts the verdicts on some isolation levels, and verifies their proofs.
#[track_caller]
fn decide(store: Store, seed: u64, expected: &[(Isolation, Verdict)]) {
    let events = history(&mut rng(seed), store);
    decide_events(&events, store.kind, &format!("{store:?}, seed {seed}"), expected);
}

#[track_caller]
fn decide_events(events: &[Event], kind: Kind, what: &str, expected: &[(Isolation, Verdict)]) {
    let events = events.iter().cloned().map(Ok);
    let recorded = LoadedHistory::read(events, &object(kind)).expect("it is well-formed");
    for (level, expected) in expected {
        let result = recorded.at_level(*level, Budget::GENEROUS).expect("it is of transactions");
        assert_eq!(result.verdict(), *expected, "{level}: {what}\n{result:?}");
        let mut certificate = recorded.certificate();
        certificate.isolation = Some(*level);
        certificate.keys.push(result.certificate());
        let verified = recorded.verify(&certificate);
        assert_eq!(verified.as_ref().ok(), Some(expected), "{level}: {what}\n{verified:?}");
    }
}

#[test]
fn old_snapshots_have_snapshot_isolation_but_not_the_strong_one() {
    let expected = [
        (Isolation::StrongSnapshotIsolation, Verdict::Invalid),
        (Isolation::SnapshotIsolation, Verdict::Valid),
    ];
    for store in [Store::LISTS, Store { count: 2_000, ..Store::REGISTERS }] {
        decide(Store { lag_max: 30, ..store }, 1, &expected);
    }
}

#[test]
fn registers_read_from_snapshots_have_snapshot_isolation() {
    let expected = [
        (Isolation::StrongSnapshotIsolation, Verdict::Valid),
        (Isolation::StrictSerializable, Verdict::Invalid),
        (Isolation::Serializable, Verdict::Invalid),
    ];
    for seed in 1..=3 {
        decide(Store::REGISTERS, seed, &expected);
    }
}

#[test]
fn serializable_stores_are_strictly_serializable() {
    for store in [Store::LISTS, Store::REGISTERS] {
        let store = Store { serializable: true, ..store };
        decide(store, 1, &[(Isolation::StrictSerializable, Verdict::Valid)]);
        let store = Store { count: 2_000, domain: 5, ..store };
        if store.kind == Kind::Registers {
            decide(store, 1, &[(Isolation::StrictSerializable, Verdict::Valid)]);
        }
    }
}

/// Makes one late read return a value that was read from the key long before.
fn plant_stale_read(events: &mut [Event]) {
    let found = |event: &Event| {
        let Datum::List(steps) = &event.value else { return None };
        let read = |(place, step): (usize, &Datum)| match step {
            Datum::List(parts) if parts[0] == Datum::text("r") && parts[2] != Datum::Nil => {
                Some((place, parts[1].clone(), parts[2].clone()))
            }
            _ => None,
        };
        let first = steps.iter().enumerate().find_map(read);
        first.filter(|_| event.kind == EventKind::Ok && steps.len() == 1)
    };
    let (early, late) = events.split_at_mut(events.len() / 2);
    let mut reads = late.iter_mut().rev().filter_map(|event| Some((found(event)?, event)));
    let ((place, key, _), event) = reads.next().expect("some transaction only reads");
    let mut old = early.iter().filter_map(found).filter(|(_, other, _)| *other == key);
    let (.., value) = old.next().expect("the key was read before");
    let Datum::List(steps) = &mut event.value else { unreachable!("it has steps") };
    steps[place] = Datum::List(vec![Datum::text("r"), key, value]);
}

#[test]
fn one_stale_read_among_thousands_violates_the_strong_levels() {
    let store = Store { serializable: true, info_per_mille: 0, ..Store::REGISTERS };
    let mut events = history(&mut rng(5), store);
    plant_stale_read(&mut events);
    let expected = [
        (Isolation::ReadCommitted, Verdict::Valid),
        (Isolation::ReadAtomic, Verdict::Invalid),
        (Isolation::Causal, Verdict::Invalid),
        (Isolation::StrictSerializable, Verdict::Invalid),
    ];
    decide_events(&events, store.kind, "one stale read", &expected);
}

#[test]
fn thousands_of_reads_from_a_replica_that_has_stopped_are_serializable() {
    let store = Store { serializable: true, info_per_mille: 0, ..Store::REGISTERS };
    let events = history(&mut rng(5), store);
    let is_read = |step: &Datum| matches!(step, Datum::List(parts) if parts[0] == Datum::text("r"));
    let mut old = events
        .iter()
        .filter(|event| {
            event.kind == EventKind::Ok
                && matches!(&event.value, Datum::List(steps) if steps.iter().all(is_read))
        })
        .take(50)
        .cycle();
    let mut all = Vec::new();
    for chunk in events.chunks(4) {
        all.extend_from_slice(chunk);
        if all.len() > events.len() / 2 {
            let read = old.next().expect("some transaction only reads");
            let read =
                Event { process: Process::Client(99_999), time: None, index: None, ..read.clone() };
            all.extend([Event { kind: EventKind::Invoke, ..read.clone() }, read]);
        }
    }
    let expected = [
        (Isolation::StrictSerializable, Verdict::Invalid),
        (Isolation::Serializable, Verdict::Valid),
    ];
    decide_events(&all, store.kind, "a stopped replica", &expected);
}

/// The least budget, in steps per transaction, with which a level is found to hold; a power of two.
fn steps_per_transaction(store: Store, level: Isolation) -> u64 {
    let events = history(&mut rng(1), store).into_iter().map(Ok);
    let recorded = LoadedHistory::read(events, &object(store.kind)).expect("it is well-formed");
    let suffices = |each: &u64| {
        let budget = Budget { steps: each * store.count as u64, ..Budget::GENEROUS };
        recorded.at_level(level, budget).is_some_and(|result| result.verdict() == Verdict::Valid)
    };
    (0..12).map(|power| 1 << power).find(suffices).expect("the level holds")
}

#[test]
fn the_work_for_each_transaction_does_not_grow_with_the_history() {
    for store in [Store::LISTS, Store::REGISTERS] {
        for (serializable, level) in
            [(true, Isolation::StrictSerializable), (false, Isolation::StrongSnapshotIsolation)]
        {
            // With many keys, few transactions fail, and lists stay short.
            let store = Store { serializable, clients: 30, keys: 200, ..store };
            let [small, large] =
                [1_000, 32_000].map(|count| steps_per_transaction(Store { count, ..store }, level));
            assert!(large <= 2 * small, "{level}: {small} steps, then {large}: {store:?}");
        }
    }
}

#[test]
fn lists_read_from_snapshots_have_snapshot_isolation() {
    let expected = [
        (Isolation::StrictSerializable, Verdict::Invalid),
        (Isolation::StrongSnapshotIsolation, Verdict::Valid),
        (Isolation::Serializable, Verdict::Invalid),
    ];
    for seed in 0..15 {
        decide(Store::LISTS, seed, &expected);
    }
}
