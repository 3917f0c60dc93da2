//! Shrinking failing runs to small scripts with the same anomaly.

use std::fs;
use std::path::Path;
use std::sync::Arc;

use quorate_campaigns::shrink::{Unshrinkable, shrink, shrink_unavailable};
use quorate_checker::{Anomaly, Budget, Cancel};
use quorate_harness::protocol::Configuration;
use quorate_harness::support::rng::Seed;
use quorate_run::judge::judge;
use quorate_run::runner::simulate;
use quorate_workload::{Expectation, File, Workload};

fn load(path: &str) -> Workload {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("workloads").join(path);
    let text = fs::read_to_string(&path).expect("it is readable");
    File::parse(&path, &text).expect("it is TOML").resolve().expect("a valid workload")
}

#[test]
fn runs_without_the_anomaly_cannot_be_shrunk() {
    let good = load("first-steps/majority-abd.toml");
    let workload = Workload {
        clients: quorate_workload::Clients { ops: 300, ..good.clients.clone() },
        ..good
    };
    let nothing = shrink(&workload, Seed(1), None, Cancel::NEVER, &mut |_| true);
    assert_eq!(nothing, Err(Unshrinkable::NoViolation));
    let stale = load("first-steps/stale-read.toml");
    let seed = (1..20)
        .map(Seed)
        .find(|seed| shrink(&stale, *seed, None, Cancel::NEVER, &mut |_| false).is_ok());
    let seed = seed.expect("no violation with 20 seeds");
    let another = shrink(&stale, seed, Some(Anomaly::LostCas.into()), Cancel::NEVER, &mut |_| true);
    assert!(matches!(another, Err(Unshrinkable::Another { .. })), "{another:?}");
}

#[test]
fn nodes_that_are_not_needed_are_removed() {
    let mut workload = load("first-steps/stale-read.toml");
    for (n, r, w) in [(5, 1, 1), (5, 2, 2), (7, 3, 3)] {
        let config = &workload.config;
        workload.config = Configuration { r, w, ..Configuration::new(config.protocol, n, r, w) };
        workload.node_names = (0..n).map(|node| format!("n{node}")).collect();
        let mut stories = (1..20).filter_map(|seed| {
            shrink(&workload, Seed(seed), None, Cancel::NEVER, &mut |_| true).ok()
        });
        let shrunk = stories.next().expect("no violation with 20 seeds");
        let story = shrunk.workload.to_toml();
        assert_eq!(shrunk.before.nodes, n);
        assert!(shrunk.after.nodes <= 3, "{story}");
        assert_eq!(shrunk.workload.node_names.len(), usize::from(shrunk.after.nodes));
        // The quorums may still be disjoint.
        let left = &shrunk.workload.config;
        assert!(left.r + left.w <= left.n, "{story}");
        File::parse(Path::new("story.toml"), &story).expect("it is TOML").resolve().expect("it is");
    }
}

#[test]
fn runs_without_recovery_are_shrunk() {
    let mut workload = load("first-steps/majority-abd.toml");
    workload.clients.ops = 500;
    assert_eq!(shrink_unavailable(&workload, Seed(1), Cancel::NEVER, &mut |_| true), None);
    workload.clients.recovery = Some(1);
    let smallest = shrink_unavailable(&workload, Seed(1), Cancel::NEVER, &mut |_| true);
    let smallest = smallest.expect("no cluster recovers within a nanosecond");
    assert_eq!((smallest.clients.ops, smallest.clients.count), (1, 1));
    assert_eq!(smallest.nemesis, []);
    let early = shrink_unavailable(&workload, Seed(1), Cancel::NEVER, &mut |_| false);
    assert_eq!(early.map(|workload| workload.clients), Some(workload.clients));
}

#[test]
fn shrunk_workloads_are_small_and_show_the_same_anomaly() {
    let mut ops = Vec::new();
    for path in [
        "first-steps/stale-read.toml",
        "first-steps/new-old-inversion.toml",
        "first-steps/lost-write-clock-skew.toml",
        "first-steps/lost-write-unsynced.toml",
        "protocols/siblings.toml",
        "protocols/sloppy.toml",
        "protocols/voting.toml",
        "famous/redis-wait.toml",
        "famous/consul-stale.toml",
        "protocols/chain-any.toml",
    ] {
        let mut workload = load(path);
        workload.clients.ops = workload.clients.ops.min(2_000);
        let Some((seed, shrunk)) = (1..20).find_map(|seed| {
            let shrunk = shrink(&workload, Seed(seed), None, Cancel::NEVER, &mut |_| true);
            shrunk.ok().map(|shrunk| (seed, shrunk))
        }) else {
            panic!("{path}: no violation with 20 seeds");
        };
        let what =
            format!("{path}, seed {seed}, {:?}:\n{}", shrunk.after, shrunk.workload.to_toml());
        assert!(shrunk.after.ops <= 10 && shrunk.after.faults <= 8, "{what}");
        ops.push(shrunk.after.ops);
        // The saved workload reproduces the anomaly on its own.
        let file = File::parse(Path::new("story.toml"), &shrunk.workload.to_toml());
        let again = file.expect("it is TOML").resolve().expect("a valid workload");
        assert_eq!(again.expect, Expectation::Anomaly(shrunk.anomaly));
        let run = simulate(&again, Seed(99), None, &mut |_| true).expect("no file is written");
        let judged = judge(&again, run, Budget::GENEROUS, || {});
        assert_eq!(judged.headline.met(), Some(true), "{what}");
        // Every step of its script is possible.
        let script = again.script.expect("it is a script");
        let config = Arc::new(again.config.clone());
        assert!(script.perform(&config).is_ok(), "{what}");
    }
    ops.sort_unstable();
    assert!(ops[ops.len() / 2] <= 5, "{ops:?}");
}
