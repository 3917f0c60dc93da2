//! `quorate prove`: exhaustive exploration finds the shortest violations, and its reductions miss none.

use std::collections::BTreeSet;
use std::path::Path;

use quorate_campaigns::prove::{
    Bounds, End, ExplorationPlan, ExplorationResult, Reductions, prove,
};
use quorate_checker::{Anomaly, Budget, Cancel};
use quorate_harness::protocol::Protocol;
use quorate_harness::support::rng::Seed;
use quorate_run::judge::{Judgement, judge};
use quorate_run::runner::simulate;
use quorate_workload::{Expectation, File, Workload};

use crate::size::full_or;

const QUIET: Bounds = Bounds {
    crashes: 0,
    duplicates: 0,
    skews: 0,
    timers: 0,
    depth: None,
    states: 10_000_000,
    memory: 2 << 30,
};

fn workload(cluster: &str) -> Workload {
    let text = format!("expect = \"violation\"\n[cluster]\n{cluster}");
    let file = File::parse(Path::new("cluster.toml"), &text).expect("valid TOML");
    file.resolve().expect("a valid workload")
}

/// The cluster with this many writers and readers, which perform one operation each.
fn question(cluster: &str, writers: u32, readers: u32, bounds: Bounds) -> ExplorationPlan {
    ExplorationPlan::new(&workload(cluster), writers, readers, 1, bounds)
}

fn explored(question: &ExplorationPlan) -> ExplorationResult {
    prove(question, Cancel::NEVER, &mut |_| true)
}

/// Asserts that the shortest violation is this anomaly and that its saved workload reproduces it. Returns its script.
#[track_caller]
fn found(question: &ExplorationPlan, anomaly: Anomaly) -> Vec<String> {
    let proof = explored(question);
    let End::Found(found) = proof.end else { panic!("no violation found: {proof:?}") };
    assert_eq!(found.anomaly, anomaly);
    let text = found.workload.to_toml();
    let file = File::parse(Path::new("found.toml"), &text).expect("a valid workload");
    let workload = file.resolve().expect("a valid script");
    let run = simulate(&workload, Seed(1), None, &mut |_| true).expect("no file is written");
    let judged = judge(&workload, run, Budget::GENEROUS, || {});
    assert_eq!(judged.headline.met(), Some(true), "{text}");
    assert_ne!(judged.judgement, Judgement::Broken, "{text}");
    workload.script.expect("a script").text().lines().map(str::to_owned).collect()
}

#[track_caller]
fn assert_clean(question: &ExplorationPlan) {
    let proof = explored(question);
    assert!(matches!(proof.end, End::Exhausted(None)), "{:?}", proof.end);
    assert!(proof.histories.len() > 1, "{:?}", proof.histories);
}

#[test]
fn without_write_back_the_shortest_inversion_is_found() {
    let cluster = "protocol = \"abd\"\nnodes = [\"A\", \"B\", \"C\"]\nr = 2\nw = 2\n";
    let lines = found(
        &question(&format!("{cluster}write_back = false\n"), 1, 2, QUIET),
        Anomaly::NewOldInversion,
    );
    // Three invocations, and a request and a response for each of three queries.
    assert_eq!(lines.len(), 9, "{lines:#?}");
    assert_clean(&question(cluster, 1, 2, QUIET));
}

#[test]
fn disjoint_quorums_miss_a_write() {
    let lines = found(&question("r = 1\nw = 1\n", 1, 1, QUIET), Anomaly::StaleRead);
    assert_eq!(lines, ["w1: write 1 at n1", "sync n1", "r1: read at n2"]);
}

#[test]
fn crashes_lose_writes_only_with_ack_before_sync() {
    let crashes = Bounds { crashes: 2, ..QUIET };
    let cluster = "protocol = \"lww\"\nnodes = 3\nr = 2\nw = 2\n";
    let disk_loss_hazard = format!("{cluster}durability = \"ack-before-sync\"\n");
    found(&question(&disk_loss_hazard, 1, 1, crashes), Anomaly::StaleRead);
    assert_clean(&question(cluster, 1, 1, crashes));
}

#[test]
fn lww_loses_writes_only_with_clock_skew() {
    let cluster = "protocol = \"lww\"\nnodes = 2\nr = 2\nw = 2\n";
    let skew = Bounds { skews: 1, ..QUIET };
    found(&question(cluster, 2, 1, skew), Anomaly::StaleRead);
    assert_clean(&question(cluster, 2, 1, QUIET));
}

#[test]
fn the_search_for_an_anomaly_continues_past_others() {
    let mut question = question("r = 1\nw = 1\n", 1, 1, QUIET);
    question.workload.expect = Expectation::Anomaly(Anomaly::UnwrittenValue);
    let proof = explored(&question);
    let End::Exhausted(Some(other)) = proof.end else { panic!("{proof:?}") };
    assert_eq!(other.anomaly, Anomaly::StaleRead);
}

#[test]
fn exploration_is_deterministic() {
    let asked = question("write_back = false\n", 1, 2, QUIET);
    let lines = found(&asked, Anomaly::NewOldInversion);
    let states = explored(&asked).states;
    for _ in 0..3 {
        assert_eq!(found(&asked, Anomaly::NewOldInversion), lines);
        assert_eq!(explored(&asked).states, states);
    }
}

#[test]
fn exhausted_bounds_are_reported() {
    let out_of = |bounds| match explored(&question("", 2, 1, bounds)).end {
        End::OutOf(bound) => bound,
        other => panic!("{other:?}"),
    };
    assert_eq!(out_of(Bounds { states: 100, ..QUIET }), "states");
    assert_eq!(out_of(Bounds { memory: 10_000, ..QUIET }), "memory");
    assert_eq!(out_of(Bounds { depth: Some(3), ..QUIET }), "depth");
    let mut asked = question("", 2, 1, QUIET);
    asked.workload.expect = Expectation::Linearizable;
    assert!(matches!(prove(&asked, Cancel::NEVER, &mut |_| false).end, End::Stopped));
}

/// Each reduction alone, and all together.
fn single_reductions() -> Vec<Reductions> {
    vec![
        Reductions { atomic_reads: true, ..Reductions::NONE },
        Reductions { drop_dead_messages: true, ..Reductions::NONE },
        Reductions { eager_sync: true, ..Reductions::NONE },
        Reductions { stop_after_last_read: true, ..Reductions::NONE },
        Reductions { symmetry: true, ..Reductions::NONE },
        Reductions::ALL,
    ]
}

/// All possible histories, with an anomaly if there is one, and the number of states.
fn histories(
    question: &ExplorationPlan,
    reductions: Reductions,
) -> (BTreeSet<String>, Option<Anomaly>, u64) {
    let mut question = ExplorationPlan { reductions, ..question.clone() };
    // This anomaly is impossible, so everything is explored.
    question.workload.expect = Expectation::Anomaly(Anomaly::UnwrittenValue);
    let proof = explored(&question);
    let End::Exhausted(other) = proof.end else { panic!("{:?}", proof.end) };
    (proof.histories, other.map(|other| other.anomaly), proof.states)
}

#[test]
fn no_reduction_loses_a_history() {
    let mut questions = Vec::new();
    let cluster = |protocol: Protocol, n: u16, durability: &str| {
        let has_versions = matches!(protocol, Protocol::Abd | Protocol::Lww);
        let write_back = if has_versions { "write_back = false\n" } else { "" };
        format!(
            "protocol = \"{}\"\nnodes = {n}\nr = 2\nw = 2\n{write_back}\
             durability = \"{durability}\"\n",
            protocol.name()
        )
    };
    // Without reductions, a third node, a crash or a second writer multiplies the states, so a sample has none.
    for protocol in [Protocol::Abd, Protocol::Lww] {
        questions.push(question(&cluster(protocol, full_or(3, 2), "sync-before-ack"), 1, 1, QUIET));
    }
    for protocol in [Protocol::Siblings, Protocol::Voting, Protocol::CasPaxos] {
        questions.push(question(&cluster(protocol, 2, "sync-before-ack"), 1, 1, QUIET));
    }
    let quiet = questions.len();
    for protocol in [Protocol::Lww, Protocol::Voting] {
        let bounds = Bounds { crashes: 1, duplicates: 1, ..QUIET };
        questions.push(question(&cluster(protocol, 2, "ack-before-sync"), 1, 1, bounds));
    }
    let skew = Bounds { skews: 1, ..QUIET };
    questions.push(question("protocol = \"lww\"\nnodes = 2\nr = 2\nw = 2\n", 2, 1, skew));
    questions.push(question("protocol = \"abd\"\nnodes = 2\nr = 2\nw = 2\n", 1, 1, skew));
    questions.truncate(full_or(usize::MAX, quiet));
    for question in questions {
        let (all, anomaly, states) = histories(&question, Reductions::NONE);
        for reductions in single_reductions() {
            let (reduced, found, fewer) = histories(&question, reductions);
            let what = format!("{:?}, {reductions:?}", question.workload.config);
            assert_eq!(found, anomaly, "{what}");
            assert_eq!(reduced, all, "{what}");
            assert!(fewer <= states, "{what}: {fewer} states instead of {states}");
        }
    }
}

#[test]
fn only_joint_membership_changes_lose_no_writes() {
    let change = |how: &str| {
        let cluster = format!(
            "protocol = \"members\"\nnodes = [\"A\", \"B\"]\nmembers = [\"A\"]\n\
                 new_members = [\"B\"]\nchange = \"{how}\""
        );
        question(&cluster, 1, 1, Bounds { timers: 2, ..QUIET })
    };
    assert_clean(&change("joint"));
    found(&change("alone"), Anomaly::StaleRead);
}
