//! Every workload in `workloads/` ends as it expects, deterministically.

mod data_centres;
mod oracle;

use std::fmt::Write;
use std::fs;
use std::path::{Path, PathBuf};

use expect_test::expect_file;
use quorate_checker::{Anomaly, Budget, Consistency, Verdict};
use quorate_harness::nemesis::FaultKind;
use quorate_harness::support::rng::Seed;
use quorate_run::judge::{Judged, Judgement, judge};
use quorate_run::runner::simulate;
use quorate_workload::{File, Overrides, Workload};
use sha2::{Digest, Sha256};

use crate::size::{all_or_each, full_or};

fn files(dir: &Path, found: &mut Vec<PathBuf>) {
    let entries = fs::read_dir(dir).expect("the collection is there");
    let mut paths: Vec<PathBuf> = entries.map(|entry| entry.expect("an entry").path()).collect();
    paths.sort();
    for path in paths {
        if ["systems", "existing", "maelstrom", "http", "lifecycle"]
            .iter()
            .any(|name| path.ends_with(name))
        {
            // These need real processes or the command line, and have their own tests.
            continue;
        }
        if path.is_dir() {
            files(&path, found);
        } else if path.extension().is_some_and(|extension| extension == "toml") {
            found.push(path);
        }
    }
}

fn parse(path: &Path, text: &str) -> Workload {
    let file = File::parse(path, text).unwrap_or_else(|error| panic!("{error}"));
    file.resolve().unwrap_or_else(|error| panic!("{error}"))
}

/// All files of the collection.
fn texts() -> Vec<(PathBuf, String)> {
    let mut found = Vec::new();
    files(&Path::new(env!("CARGO_MANIFEST_DIR")).join("workloads"), &mut found);
    assert!(found.len() >= 5, "only {} workloads", found.len());
    let load = |path: PathBuf| {
        let text = fs::read_to_string(&path).expect("it is readable");
        (path, text)
    };
    found.into_iter().map(load).collect()
}

fn workloads() -> Vec<Workload> {
    texts().iter().map(|(path, text)| parse(path, text)).collect()
}

/// The history of a run as its file says it.
fn recorded(workload: &Workload, seed: u64) -> Vec<u8> {
    let mut file = Vec::new();
    simulate(workload, Seed(seed), Some(&mut file), &mut |_| true).expect("writing to memory");
    file
}

/// Number of seeds with which every workload must end as expected.
const SEEDS: u64 = 10;

/// Number of seeds to run, which `QUORATE_SEEDS` can raise.
fn seeds() -> u64 {
    let asked = std::env::var("QUORATE_SEEDS").ok();
    asked.map_or(SEEDS, |count| count.parse().expect("QUORATE_SEEDS is a number"))
}

fn judged(workload: &Workload, seed: u64) -> Judged {
    let run = simulate(workload, Seed(seed), None, &mut |_| true).expect("no file");
    judge(workload, run, Budget::GENEROUS, || {})
}

/// An expected anomaly must occur with each of the first [`SEEDS`] seeds; for more seeds, the share is printed.
#[test]
fn every_workload_ends_as_it_expects() {
    for workload in all_or_each(workloads(), 7) {
        let (mut shown, seeds) = (0, full_or(seeds(), 1));
        for seed in 1..=seeds {
            let judged = judged(&workload, seed);
            let what = format!("{}, seed {seed}: {:?}", workload.name, judged.violations);
            assert_ne!(judged.judgement, Judgement::Broken, "{what}");
            // Its crashes come faster than elections end, on purpose, so most have no operations between them.
            if workload.name == "raft-elections" && data_centres::is_starved(&judged) {
                assert_eq!(judged.verdict, Verdict::Valid, "{what}");
            } else if seed <= SEEDS || !workload.expect.is_found() {
                assert_eq!(judged.headline.met(), Some(true), "{what}");
                assert_eq!(judged.evidence.vacuous, "", "{what}");
            }
            shown += u64::from(judged.headline.met() == Some(true));
        }
        if workload.expect.is_found() {
            println!("{}: {} with {shown} of {seeds} seeds", workload.name, workload.expect);
        }
    }
}

/// A refactoring must not change this file.
#[test]
fn histories_and_verdicts_are_the_recorded_ones() {
    let mut digests = String::new();
    for workload in all_or_each(workloads(), 11) {
        for seed in 1..=full_or(3, 1) {
            let digest = Sha256::digest(recorded(&workload, seed));
            let digest = u64::from_be_bytes(*digest.first_chunk().expect("it has 32 bytes"));
            let judged = judged(&workload, seed);
            let of_kind =
                |anomaly| judged.violations.iter().filter(|one| one.anomaly == anomaly).count();
            let mut found: Vec<Anomaly> = judged.violations.iter().map(|one| one.anomaly).collect();
            found.sort();
            found.dedup();
            let found: Vec<String> =
                found.iter().map(|anomaly| format!(" {} {anomaly}", of_kind(*anomaly))).collect();
            let (verdict, found) = (judged.verdict, found.concat());
            let _ = writeln!(digests, "{} {seed} {digest:016x} {verdict:?}{found}", workload.name);
        }
    }
    if full_or(true, false) {
        expect_file!["digests.txt"].assert_eq(&digests);
    } else {
        for line in digests.lines() {
            assert!(include_str!("digests.txt").lines().any(|recorded| recorded == line), "{line}");
        }
    }
}

#[test]
fn guarantees_hold_under_all_faults_at_once() {
    // The simulator has the first eight kinds in any workload. A wipe can violate any guarantee.
    let every = FaultKind::KINDS[..8].iter().filter(|kind| **kind != &FaultKind::WIPE);
    let every: Vec<String> = every.map(|kind| kind.name.to_owned()).collect();
    let mut linearizable = 0;
    for (path, text) in texts() {
        let mut file = File::parse(&path, &text).expect("valid TOML");
        file.apply_overrides(Overrides { nemesis: Some(every.clone()), ..Overrides::default() });
        let workload = file.resolve();
        // Workloads with a script cannot have a nemesis.
        let Some(workload) = workload.ok().filter(|workload| !workload.expect.is_found()) else {
            continue;
        };
        for seed in 1..=seeds() / SEEDS {
            let judged = judged(&workload, seed);
            let what = format!("{}, seed {seed}: {:?}", workload.name, judged.violations);
            assert_ne!(judged.judgement, Judgement::Broken, "{what}");
            linearizable += u64::from(judged.judgement == Judgement::Kept);
        }
    }
    assert!(linearizable > 15, "only {linearizable} runs kept their guarantee");
}

#[test]
fn replicas_converge_only_with_anti_entropy() {
    let all = workloads();
    let compares =
        all.iter().find(|workload| workload.name == "anti-entropy").expect("it is there");
    let mut compares_not = compares.clone();
    compares_not.config.anti_entropy = false;
    for seed in 1..=10 {
        let agreement = |workload: &Workload| {
            judged(workload, seed).hierarchy.rows[Consistency::Convergence as usize].verdict()
        };
        assert_eq!(agreement(compares), Verdict::Valid, "seed {seed}");
        assert_eq!(agreement(&compares_not), Verdict::Invalid, "seed {seed}");
    }
}

#[test]
fn every_workload_has_a_description() {
    for workload in workloads() {
        assert!(workload.about.ends_with('.'), "{}: {:?}", workload.name, workload.about);
    }
}

#[test]
fn settings_without_effect_on_the_protocol_are_rejected() {
    let refused = |cluster: &str| {
        let text = format!("[cluster]\n{cluster}");
        let file = File::parse(Path::new("w.toml"), &text).expect("it is TOML");
        file.resolve().expect_err("it is refused").to_string()
    };
    assert_eq!(
        refused("protocol = \"raft\"\nr = 2"),
        "w.toml:3: field `cluster.r`: has no effect with protocol raft; expected protocol abd, \
             abd-single-writer, lww, sloppy, siblings, crdt, voting, gifford, masking or caspaxos"
    );
    assert_eq!(
        refused("acks = 1"),
        "w.toml:2: field `cluster.acks`: has no effect with protocol abd; expected protocol primary"
    );
    assert_eq!(
        refused("protocol = \"chain\"\nreads = \"lease\""),
        "w.toml:3: field `cluster.reads`: found \"lease\"; expected tail or any"
    );
    assert_eq!(
        refused("protocol = \"primary\"\nnodes = 3\nacks = 3"),
        "w.toml:4: field `cluster.acks`: 3; expected 0 to 2"
    );
    assert_eq!(
        refused("protocol = \"primary\"\nacks = \"quorum\""),
        "w.toml:3: field `cluster.acks`: found \"quorum\"; expected \"insync\", or the number of \
             backups to wait for"
    );
    assert_eq!(
        refused("protocol = \"lww\"\nplain_writes = true"),
        "w.toml:3: field `cluster.plain_writes`: has no effect with protocol lww; expected protocol caspaxos"
    );
    assert_eq!(
        refused("nodes = 3\nwitnesses = 3"),
        "w.toml:3: field `cluster.witnesses`: 3 witnesses >= N = 3: no replica stores values; expected 0 to 2"
    );
    assert_eq!(
        refused("witnesses = 1\nanti_entropy = true"),
        "w.toml:2: field `cluster.witnesses`: witnesses are the last nodes and have no values to send to \
             other replicas; expected anti_entropy = false with witnesses"
    );
    assert_eq!(
        refused("protocol = \"members\"\nmembers = [\"n1\", \"n4\"]"),
        "w.toml:3: field `cluster.members`: no node \"n4\"; expected n1, n2 or n3"
    );
    assert_eq!(
        refused("protocol = \"members\"\nnew_members = []"),
        "w.toml:3: field `cluster.new_members`: an empty list; expected at least one node"
    );
    assert_eq!(
        refused("protocol = \"members\"\nr = 2\nchange = \"joint\""),
        "w.toml:3: field `cluster.r`: has no effect with protocol members; expected protocol abd, \
             abd-single-writer, lww, sloppy, siblings, crdt, voting, gifford, masking or caspaxos"
    );
    assert_eq!(
        refused("quorum_system = \"grid:2x2\"\ncontact = \"random-quorum\""),
        "w.toml:3: field `cluster.contact`: contact = \"random-quorum\" needs quorums of a fixed size; expected r and w \
             instead of a system"
    );
    assert_eq!(
        refused("witnesses = 1\nmissing_value = \"guess\""),
        "w.toml:3: field `cluster.missing_value`: found \"guess\"; expected wait or return-older"
    );
    assert_eq!(
        refused("protocol = \"primary\"\nmin_insync = 2"),
        "w.toml:3: field `cluster.min_insync`: has no effect without in-sync replicas; expected \
             acks = \"insync\""
    );
}

#[test]
fn histories_depend_only_on_the_workload_and_the_seed() {
    for mut workload in workloads() {
        // `digests.txt` has the whole histories.
        workload.clients.ops = workload.clients.ops.min(full_or(u64::MAX, 1000));
        let bytes = recorded(&workload, 1);
        assert!(!bytes.is_empty());
        assert!(bytes == recorded(&workload, 1), "{}: not deterministic", workload.name);
        let matters = bytes != recorded(&workload, 2);
        assert_eq!(matters, workload.script.is_none(), "{}: effect of the seed", workload.name);
    }
}

#[test]
fn a_resolved_workload_resolves_to_itself() {
    let everything = "
        about = \"everything: \\\"quoted\\\"\"
        expect = \"violation\"
        [cluster]
        protocol = \"lww\"
        nodes = [\"left\", \"right\", \"far away\"]
        r = 1
        w = 3
        write_back = true
        durability = \"ack-before-sync\"
        [clients]
        count = 7
        keys = 3
        ops_per_key = 100
        mix = { read = 3, write = 2 }
        values = 4
        ops = 1_000
        time_limit = \"90s\"
        rate = 333.3
        pace = \"fixed\"
        timeout = \"70ms\"
        latency = \"uniform 1ms 2ms\"
        final_reads = false
        settle = \"1s 500ms\"
        [network]
        latency = \"lognormal 2ms 0.7\"
        loss = 0.015
        duplication = 0.001
        reordering = false
        bandwidth = 12_345
        cut = \"reset\"
        [[network.links]]
        from = \"left\"
        to = \"far away\"
        latency = \"pareto 10ms 1.5\"
        [disk]
        sync = \"constant 3ms\"
        fsync = false
        [[nemesis]]
        fault = \"partition\"
        shapes = [\"bridge\", \"one-way\"]
        interval = \"1s\"
        duration = \"333us\"
        [[nemesis]]
        fault = \"crash\"
        targets = [\"majority\"]
        lose_unsynced = true
        [[nemesis]]
        fault = \"wipe\"
        targets = [\"minority\"]
        [[nemesis]]
        fault = \"pause\"
        [[nemesis]]
        fault = \"slow-links\"
        factor = 7
        [[nemesis]]
        fault = \"clock-skew\"
        magnitude = \"1us\"
        [[nemesis]]
        fault = \"slow-disks\"
        factor = 9
        [[nemesis]]
        fault = \"full-disks\"
        targets = [\"all\"]
    ";

    let mut all = workloads();
    all.push(parse(Path::new("everything.toml"), everything));
    for workload in all {
        let path = PathBuf::from(format!("{}.toml", workload.name));
        let text = workload.to_toml();
        assert_eq!(parse(&path, &text), workload, "{text}");
    }
}
