//! Every mutant that breaks a guarantee is caught, and correct protocols pass.

use std::fs;
use std::path::Path;

use quorate_campaigns::calibrate::mutated;
use quorate_campaigns::torture::{self, Row, Search};
use quorate_checker::Budget;
use quorate_harness::protocol::{Mutant, Protocol};
use quorate_harness::support::rng::Seed;
use quorate_run::judge::{Judgement, summarize};
use quorate_run::runner::simulate;
use quorate_workload::Workload;
use rayon::iter::{IntoParallelIterator, ParallelIterator};

use super::resolve;
use crate::size::{all_or_each, full_or};

/// Every mutant is caught within this number of seeds.
const SEEDS: u64 = 1000;
const OPS: u64 = 300;

fn standard() -> Vec<Workload> {
    let files = [
        "first-steps/majority-abd",
        "protocols/abd-single-writer",
        "protocols/masking",
        "protocols/gifford",
        "protocols/caspaxos",
        "protocols/lww-local-quorum",
        "protocols/raft-read-index",
        "protocols/raft-log",
        "protocols/raft-lease",
        "protocols/insync",
        "protocols/chain",
        "protocols/crdt-counter",
        "protocols/crdt-set",
    ];
    let load = |name: &str| {
        let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("workloads/{name}.toml"));
        resolve(&path.to_string_lossy(), &fs::read_to_string(&path).expect("it is readable"))
    };
    files.into_iter().map(load).collect()
}

fn trial(workload: &Workload, seed: u64) -> Row {
    torture::trial(workload, 0, seed, Seed(seed), OPS, Search::Guided)
}

/// The first seed with which some workload catches the mutant, and that workload.
fn caught(workloads: &[Workload], mutant: Mutant) -> Option<(u64, Workload)> {
    let applying: Vec<Workload> = (workloads.iter())
        .filter(|workload| mutant.applies_to(&workload.config))
        .map(|workload| mutated(workload, Some(mutant)))
        .collect();
    assert!(!applying.is_empty(), "{}: no workload can have it", mutant.name());
    (1..=SEEDS).find_map(|seed| {
        // Not any failure: CASPaxos can livelock without a bug.
        let fails = |workload: &&Workload| {
            trial(workload, seed).judgement.as_deref() == Some(Judgement::Broken.name())
        };
        applying.iter().find(fails).map(|workload| (seed, workload.clone()))
    })
}

#[test]
fn every_mutant_is_caught_by_a_run_that_its_workload_file_repeats() {
    let workloads = standard();
    all_or_each(Mutant::all(), 11).into_par_iter().for_each(|mutant| {
        let name = mutant.name();
        let (seed, base) = caught(&workloads, mutant).unwrap_or_else(|| panic!("{name} survives"));
        let (found, seed) = torture::reproduction(&base, Seed(seed), OPS);
        let mut saved = resolve("found.toml", &found.to_toml());
        // Final reads of a mutant may never end.
        saved.clients.restart_timeout = 10 * saved.sim.timeout;
        let run = simulate(&saved, seed, None, &mut |_| true).expect("nothing is written");
        assert_eq!(summarize(&saved, run, Budget::GENEROUS).judgement, Judgement::Broken, "{name}");
    });
}

#[test]
fn correct_protocols_pass() {
    for workload in standard() {
        let sound = mutated(&workload, None);
        for seed in 1..=full_or(20, 3) {
            let row = trial(&sound, seed);
            assert!(!row.is_failure(), "{}, seed {seed}: {row:?}", workload.name);
        }
    }
}

#[test]
fn there_are_at_least_40_mutants_with_distinct_names() {
    let all = Mutant::all();
    assert!(all.len() >= 40, "only {}", all.len());
    // Mutants are equal if their names are.
    let mut abouts: Vec<&str> = all.iter().map(|mutant| mutant.about()).collect();
    abouts.sort_unstable();
    abouts.dedup();
    assert_eq!(abouts.len(), all.len());
}

/// Mutants shared with registers are also caught by workloads of counters and sets alone.
#[test]
fn counters_and_sets_catch_every_mutant_of_crdts() {
    let grows = |workload: &Workload| workload.config.protocol == Protocol::Crdt;
    let workloads: Vec<Workload> = standard().into_iter().filter(grows).collect();
    let bugs = Protocol::Crdt.mutants();
    let survivors: Vec<Mutant> = bugs.filter(|bug| caught(&workloads, *bug).is_none()).collect();
    assert_eq!(survivors, Vec::<Mutant>::new(), "{SEEDS} seeds catch all");
}
