use std::collections::BTreeSet;

use super::*;
use crate::protocol::Protocol;
use crate::support::time::MILLISECOND;

#[test]
fn the_steps_of_a_sequence_keep_their_order_and_their_roles() {
    let step = |kind: &'static FaultKind, after, role| FaultSchedule {
        kind,
        directions: Directions { after, role: Some(role), ..Directions::NONE },
        targets: vec![Targets::One],
        value: 0,
        interval: MILLISECOND,
        duration: 100 * MILLISECOND,
        at_message: false,
    };
    let sequence = [
        step(&FaultKind::PAUSE, None, NodeRole::Follower),
        step(&FaultKind::CRASH, Some(After::End), NodeRole::Same),
        step(&FaultKind::COMPACT, Some(After::Start), NodeRole::Others),
    ];
    for (seed, n) in (0..200).zip((2..=5).cycle()) {
        let config = Configuration::new(Protocol::Abd, n, n, n);
        let mut nemesis = Nemesis::new(&sequence, &config, Seed(seed));
        for leader in (0..n).cycle().take(10) {
            let mut next = || nemesis.take_next(&mut || Some(leader)).unwrap().1;
            let round: Vec<Fault> = (0..6).map(|_| next()).collect();
            let [
                FaultAction::Pause(paused),
                FaultAction::Resume(_),
                FaultAction::Kill { nodes, .. },
                FaultAction::Maintain(asked, _),
            ] = [0, 1, 2, 3].map(|step| &round[step].change)
            else {
                panic!("{round:?}");
            };
            assert!(paused != &[leader] && nodes == paused && asked != paused, "{round:?}");
            assert!(round[4].is_end && round[5].is_end, "{round:?}");
        }
    }
}

#[test]
fn every_fault_ends_and_schedules_are_independent() {
    let schedule = |kind: &'static FaultKind, interval, duration| FaultSchedule {
        directions: kind.directions.clone(),
        kind,
        targets: Targets::of(kind.usual, false, false),
        value: 1,
        interval: interval * MILLISECOND,
        duration: duration * MILLISECOND,
        at_message: false,
    };
    let partition = schedule(&FaultKind::PARTITION, 100, 50);
    let crash = schedule(&FaultKind::CRASH, 70, 30);
    let run = |schedules: &[FaultSchedule]| {
        let config = Configuration::new(Protocol::Abd, 5, 3, 3);
        let mut nemesis = Nemesis::new(schedules, &config, Seed(7));
        let mut faults = Vec::new();
        while nemesis.next_at().is_some_and(|at| at < 10 * SECOND) {
            faults.extend(nemesis.take_next(&mut || None));
        }
        faults.extend(nemesis.stop().into_iter().map(|fault| (10 * SECOND, fault)));
        faults
    };
    let of = |faults: &[(Nanos, Fault)], kind: &FaultKind| -> Vec<(Nanos, Fault)> {
        faults.iter().filter(|(_, fault)| fault.kind == kind).cloned().collect()
    };
    let both = run(&[partition.clone(), crash]);
    assert!(both.is_sorted_by_key(|(at, _)| *at));
    assert_eq!(of(&both, &FaultKind::PARTITION), run(&[partition]));
    for kind in [&FaultKind::PARTITION, &FaultKind::CRASH] {
        let faults = of(&both, kind);
        assert!(faults.len() > 50);
        for pair in faults.chunks(2) {
            assert_eq!(pair[0].1.undo().as_ref(), Some(&pair[1].1));
        }
    }
    let crashed: BTreeSet<_> =
        of(&both, &FaultKind::CRASH).iter().map(|f| format!("{:?}", f.1)).collect();
    assert!(crashed.len() > 10, "always the same nodes");
}

#[test]
fn faults_wait_for_a_message_and_affect_its_nodes() {
    const KINDS: &[&str] = &["request-vote", "vote-granted"];
    let (kind, targets) = (&FaultKind::CRASH, vec![Targets::One]);
    let (interval, duration) = (0, MILLISECOND);
    let schedule = FaultSchedule {
        directions: kind.directions.clone(),
        kind,
        targets,
        value: 0,
        interval,
        duration,
        at_message: true,
    };
    let config = Configuration::new(Protocol::Raft, 5, 3, 3);
    let mut nemesis = Nemesis::new(&[schedule], &config, Seed(7));
    let (mut crashed, mut awaited) = (BTreeSet::new(), BTreeSet::new());
    for round in 1..=40 {
        let due = nemesis.next_at().expect("there is always a next fault");
        awaited.extend(nemesis.message_to_await(KINDS));
        assert!(nemesis.next_at() > Some(due), "it does not wait");
        let now = round * SECOND;
        nemesis.message_arrived(now, (2, 4));
        // Each fault but the first replaces the one before.
        for is_end in [true, false].into_iter().skip(usize::from(round == 1)) {
            assert_eq!(nemesis.message_to_await(KINDS), None, "the message has arrived");
            let (at, fault) = nemesis.take_next(&mut || None).expect("a fault is due");
            assert_eq!((at, fault.is_end), (now, is_end));
            crashed.extend(fault.change.down().to_vec());
        }
    }
    assert_eq!(crashed, BTreeSet::from([2, 4]));
    assert_eq!(awaited, KINDS.iter().copied().collect::<BTreeSet<_>>());
}

#[test]
fn slow_faults_leave_time_for_operations() {
    let (kind, targets) = (&FaultKind::CRASH, vec![Targets::One]);
    let schedule = FaultSchedule {
        directions: kind.directions.clone(),
        kind,
        targets,
        value: 0,
        interval: 9,
        duration: 9,
        at_message: false,
    };
    let config = Configuration::new(Protocol::Abd, 3, 2, 2);
    let mut nemesis = Nemesis::new(&[schedule], &config, Seed(7));
    for (now, is_due) in [(SECOND, true), (3 * SECOND, false)] {
        nemesis.postpone_overdue(now);
        assert_eq!(nemesis.next_at() <= Some(now), is_due);
    }
}

#[test]
fn the_final_crashes_end_for_all_targets_and_cluster_sizes() {
    for (kind, n) in FaultKind::KINDS.iter().flat_map(|kind| (1..=7).map(|n| (*kind, n))) {
        let config = Configuration::new(Protocol::Abd, n, n, n);
        for subset in 1..1_u64 << kind.targets.len() {
            let chosen = kind.targets.iter().enumerate().filter(|(i, _)| subset >> i & 1 == 1);
            let targets = chosen.map(|(_, targets)| *targets).collect();
            let (value, at_message) = (0, false);
            let schedules = [FaultSchedule {
                directions: kind.directions.clone(),
                kind,
                targets,
                value,
                interval: 1,
                duration: 1,
                at_message,
            }];
            let mut nemesis = Nemesis::new(&schedules, &config, Seed(subset));
            let mut crashes = std::iter::from_fn(|| nemesis.take_final_crash(&mut || Some(0)));
            assert_eq!(crashes.nth(n.into()), None, "{n} nodes: {schedules:?}");
        }
    }
}

#[test]
fn every_node_crashes_after_the_last_operation() {
    let nodes = |kind: &'static FaultKind, targets: &[Targets]| {
        let targets = targets.to_vec();
        let (value, at_message) = (0, false);
        let schedule = FaultSchedule {
            directions: kind.directions.clone(),
            kind,
            targets,
            value,
            interval: 1,
            duration: 1,
            at_message,
        };
        let config = Configuration::new(Protocol::Abd, 5, 3, 3);
        let mut nemesis = Nemesis::new(&[schedule], &config, Seed(7));
        let crashes = std::iter::from_fn(|| nemesis.take_final_crash(&mut || Some(3)));
        crashes.map(|crash| crash.change.down().to_vec()).collect::<Vec<_>>()
    };
    let mut each = nodes(&FaultKind::CRASH, &[Targets::One]);
    each.sort_unstable();
    assert_eq!(each, [[0], [1], [2], [3], [4]]);
    let all = [vec![0, 1, 2, 3, 4]];
    assert_eq!(nodes(&FaultKind::CRASH, &[Targets::One, Targets::All, Targets::Leader]), all);
    assert_eq!(nodes(&FaultKind::CRASH, &[Targets::Leader]), [[3]]);
    assert_eq!(nodes(&FaultKind::WIPE, &[Targets::One, Targets::All]), all);
    assert!(nodes(&FaultKind::WIPE, &[Targets::Minority]).is_empty());
    assert!(nodes(&FaultKind::PAUSE, &[Targets::One]).is_empty());
}
