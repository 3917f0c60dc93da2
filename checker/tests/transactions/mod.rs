//! Transactions: verdicts and isolation levels against brute force over all orders and snapshots; every proof is
//! verified.

mod half_applied;
mod hints;
mod large;
mod made;
mod objects;
mod oracle;
mod predicates;
mod store;
mod stories;
mod versions;

use std::collections::BTreeMap;

use crate::common::{rng, scaled};
use crate::forged::forged;
use crate::verdicts::Verdicts;
use made::{Kind, Shape};
use quorate_checker::{
    Anomaly, Budget, CycleKind, Event, Finding, HistoryOptions, Isolation, KeyOrder, KeyResult,
    LoadedHistory, Object, Scope, Verdict,
};

fn recorded(events: &[Event]) -> LoadedHistory {
    let events = events.iter().cloned().map(Ok);
    LoadedHistory::read(events, &HistoryOptions::default()).expect("made histories are well-formed")
}

fn check(recorded: &LoadedHistory) -> KeyResult {
    recorded.check(Budget::GENEROUS).next().expect("there is a transaction")
}

/// The verdict that the verifier accepts.
fn verified(recorded: &LoadedHistory, result: &KeyResult) -> Verdict {
    let mut certificate = recorded.certificate();
    certificate.keys.push(result.certificate());
    match recorded.verify(&certificate) {
        Ok(verdict) => verdict,
        Err(error) => panic!("{error}\n{:?}\n{certificate:?}", result.finding),
    }
}

fn shown(events: &[Event]) -> String {
    crate::common::shown(events)
}

/// Levels defined by orders of transactions and snapshots.
const BY_ORDERS: [Isolation; 7] = [
    Isolation::StrictSerializable,
    Isolation::StrongSessionSerializable,
    Isolation::Serializable,
    Isolation::RepeatableRead,
    Isolation::StrongSnapshotIsolation,
    Isolation::StrongSessionSnapshotIsolation,
    Isolation::SnapshotIsolation,
];

/// Levels defined by dependencies.
const BY_VERSIONS: [Isolation; 9] = [
    Isolation::StrongSessionReadCommitted,
    Isolation::ConsistentView,
    Isolation::Causal,
    Isolation::UpdateAtomic,
    Isolation::ReadAtomic,
    Isolation::MonotonicAtomicView,
    Isolation::CursorStability,
    Isolation::ReadCommitted,
    Isolation::ReadUncommitted,
];

/// Levels that neither real time nor the order of a process can violate.
const BY_DATA: [Isolation; 8] = [
    Isolation::Serializable,
    Isolation::RepeatableRead,
    Isolation::SnapshotIsolation,
    Isolation::ConsistentView,
    Isolation::MonotonicAtomicView,
    Isolation::CursorStability,
    Isolation::ReadCommitted,
    Isolation::ReadUncommitted,
];

/// Asserts that the proof of a result is accepted, and that a forged one of the opposite is rejected.
fn is_proved(
    recorded: &LoadedHistory,
    (level, result): (Isolation, &KeyResult),
    seed: u64,
    context: &dyn Fn() -> String,
) {
    let mut certificate = recorded.certificate();
    certificate.isolation = Some(level);
    certificate.keys.push(result.certificate());
    let verified = recorded.verify(&certificate);
    assert_eq!(verified.as_ref().ok(), Some(&result.verdict()), "{verified:?}: {}", context());
    certificate.keys[0].proof = forged(&certificate.keys[0].proof, seed);
    assert!(recorded.verify(&certificate).is_err(), "{certificate:?}\n{}", context());
}

/// Asserts that every level agrees with its definition on many random histories, that each proof is accepted, and that a
/// forged one is rejected.
fn agrees(shape: Shape, count: u64, first_seed: u64) -> Verdicts {
    let mut verdicts = Verdicts::default();
    for seed in first_seed..first_seed + scaled(count) {
        let mut rng = rng(seed);
        let (mut events, mut txns) = made::history(&mut rng, shape);
        if shape.has_timestamps {
            made::add_timestamps(&mut rng, &mut events, &mut txns);
        }
        let reading = HistoryOptions {
            allow_internal_anomalies: shape.hides_own,
            version_order: shape.has_timestamps.then(|| "commit".to_owned()),
            key_order: shape.key_order,
            ..object(shape.kind)
        };
        let recorded = LoadedHistory::read(events.iter().cloned().map(Ok), &reading)
            .expect("made histories are well-formed");
        let mut all = BY_ORDERS.map(|level| (level, oracle::holds(level, shape, &txns))).to_vec();
        if !shape.repeats && !shape.hides_own {
            all.extend(versions::hold(&BY_VERSIONS, shape, &txns).into_iter().flatten());
        }
        // Results must not depend on the order of the queries.
        let (early, late) = all.split_at(seed as usize % all.len());
        for (level, holds) in late.iter().chain(early) {
            let result =
                recorded.at_level(*level, Budget::GENEROUS).expect("it is of transactions");
            let context = || format!("{level}: seed {seed}\n{}\n{result:?}", shown(&events));
            let expected = if *holds { Verdict::Valid } else { Verdict::Invalid };
            assert_eq!(result.verdict(), expected, "{}", context());
            if let Finding::Invalid { anomaly: Anomaly::Cycle(_, scope), .. } = result.finding {
                let is_by_data = BY_DATA.contains(level) && shape.key_order.is_none();
                assert!(scope == Scope::Data || !is_by_data, "{}", context());
            }
            is_proved(&recorded, (*level, &result), seed, &context);
            verdicts.add(level, *holds);
        }
        // Where dirty reads leave the weakest level without a definition, its proof must still be accepted.
        if all.iter().all(|(level, _)| *level != Isolation::ReadUncommitted) {
            let mut certificate = recorded.certificate();
            certificate.isolation = Some(Isolation::ReadUncommitted);
            let result = recorded.at_level(Isolation::ReadUncommitted, Budget::GENEROUS);
            certificate.keys.extend(result.as_ref().map(KeyResult::certificate));
            let verified = recorded.verify(&certificate);
            assert!(verified.is_ok(), "{verified:?}: seed {seed}\n{}\n{result:?}", shown(&events));
        }
    }
    verdicts
}

fn object(kind: Kind) -> HistoryOptions {
    let object = match kind {
        Kind::Lists => Object::ListAppend,
        Kind::Registers => Object::MultiRegister,
    };
    HistoryOptions { object: Some(object), ..HistoryOptions::default() }
}

/// Not every history has a definition of every level, so it takes more than 100,000 to compare that many.
fn agrees_at_every_level(kind: Kind, first_seed: u64) {
    let verdicts = agrees(Shape::new(kind, 6), 110_000, first_seed);
    let fewest = verdicts.are_mixed(Isolation::ALL.len());
    assert!(fewest >= scaled(100_000), "only {fewest}");
}

#[test]
fn exposed_version_orders_agree_with_every_definition() {
    for kind in [Kind::Lists, Kind::Registers] {
        let shape = Shape { has_timestamps: true, ..Shape::new(kind, 6) };
        agrees(shape, 5_000, 4 << 32).are_mixed(Isolation::ALL.len());
    }
}

#[test]
fn key_orders_agree_with_every_definition() {
    for order in KeyOrder::ALL {
        let shape = Shape { key_order: Some(order), ..Shape::new(Kind::Registers, 6) };
        agrees(shape, 10_000, 5 << 32).are_mixed(Isolation::ALL.len());
    }
}

#[test]
fn lists_agree_with_every_definition() {
    agrees_at_every_level(Kind::Lists, 0);
}

#[test]
fn registers_agree_with_every_definition() {
    agrees_at_every_level(Kind::Registers, 1 << 32);
}

#[test]
fn repeated_values_agree_with_the_definitions_by_orders() {
    let shape = Shape { repeats: true, ..Shape::new(Kind::Registers, 6) };
    agrees(shape, 20_000, 2 << 32).are_mixed(7);
}

#[test]
fn hidden_own_writes_agree_with_the_definitions_by_orders() {
    for kind in [Kind::Lists, Kind::Registers] {
        let shape = Shape { hides_own: true, ..Shape::new(kind, 6) };
        agrees(shape, 10_000, 3 << 32).are_mixed(7);
    }
}

#[test]
fn every_kind_of_anomaly_is_found() {
    let mut found = BTreeMap::new();
    for seed in 0..20_000 {
        let kind = if seed % 2 == 0 { Kind::Lists } else { Kind::Registers };
        let (events, _) = made::history(&mut rng(seed), Shape::new(kind, 8));
        if let Finding::Invalid { anomaly, .. } = check(&recorded(&events)).finding {
            *found.entry(anomaly.name()).or_insert(0) += 1;
        }
    }
    for anomaly in [
        Anomaly::UnwrittenValue,
        Anomaly::DirtyRead,
        Anomaly::IntermediateRead,
        Anomaly::InternalRead,
        Anomaly::UnrepeatableRead,
        Anomaly::IncompatibleOrder,
        Anomaly::LostUpdate,
        Anomaly::Cycle(CycleKind::G0, Scope::Data),
        Anomaly::Cycle(CycleKind::GSingle, Scope::Process),
        Anomaly::Cycle(CycleKind::GSingle, Scope::Data),
        Anomaly::Cycle(CycleKind::GSingle, Scope::RealTime),
        Anomaly::Cycle(CycleKind::G2Item, Scope::Data),
    ] {
        assert!(found.contains_key(anomaly.name()), "no {anomaly} in {found:?}");
    }
}
