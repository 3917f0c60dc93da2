//! Guarantees within and across data centres hold, and stronger conditions can be violated.

use std::path::Path;

use quorate_checker::{Anomaly, Consistency, Gap, Verdict};
use quorate_harness::promise::{Condition, Hazards, data_centre_guarantees, promise};
use quorate_run::judge::{Judged, Judgement};
use quorate_workload::{File, Workload};

use super::{judged, parse, seeds};

/// Whole data centres are partitioned and crash, and single nodes are slow.
const FAULTS: &str = "
    [[nemesis]]
    fault = \"partition\"
    shapes = [\"data-centre\", \"halves\", \"one\"]
    interval = \"60ms\"
    duration = \"60ms\"
    [[nemesis]]
    fault = \"crash\"
    targets = [\"one\", \"data-centre\"]
    lose_unsynced = true
    interval = \"80ms\"
    duration = \"40ms\"
    [[nemesis]]
    fault = \"slow-links\"
    targets = [\"one\"]
    interval = \"40ms\"
    duration = \"40ms\"
";

const PLAIN: [&str; 8] =
    ["ONE", "TWO", "THREE", "QUORUM", "ALL", "LOCAL_ONE", "LOCAL_QUORUM", "EACH_QUORUM"];
const SIZES: [&str; 3] =
    ["{ dc1 = 3, dc2 = 3 }", "{ dc1 = 3, dc2 = 1 }", "{ dc1 = 2, dc2 = 1, dc3 = 2 }"];

fn cluster(sizes: &str, read: &str, write: &str, more: &str) -> Workload {
    let is_serial = read.ends_with("SERIAL");
    let (protocol, load) = if is_serial {
        // With fewer keys, proposers in different data centres preempt each other, and no compare-and-set succeeds.
        (
            "caspaxos",
            "keys = 12\nvalues = 3\nrecovery = \"60s\"\nmix = { read = 2, write = 1, cas = 2 }",
        )
    } else {
        ("lww", "keys = 2\nmix = { read = 2, write = 1 }")
    };
    let text = format!(
        "expect = \"promise\"\n[cluster]\nprotocol = \"{protocol}\"\ndata_centres = {sizes}\n\
         read_level = \"{read}\"\nwrite_level = \"{write}\"\n{more}\n\
         [clients]\ncount = 12\n{load}\nops = 800\n{FAULTS}"
    );
    parse(Path::new("data-centres.toml"), &text)
}

/// Whether a run is inconclusive only because it was not served again between most faults. These are so frequent that
/// this happens to levels which need several data centres.
pub(super) fn is_starved(judged: &Judged) -> bool {
    let why = &judged.evidence.vacuous;
    let numbers: Vec<u64> = why.split(' ').filter_map(|word| word.parse().ok()).collect();
    matches!(numbers[..], [served, faults] if *why == Gap::NoProgress { served, faults }.to_string())
}

/// Asserts that the guarantees of a run have held, and that it has passed.
#[track_caller]
fn assert_passed(workload: &Workload, seed: u64) -> Judged {
    let judged = assert_kept(workload, seed);
    assert!(!is_starved(&judged), "{}", described(workload, seed, &judged));
    judged
}

/// Asserts that the guarantees of a run have held, and that it has passed unless it [`is_starved`].
#[track_caller]
fn assert_kept(workload: &Workload, seed: u64) -> Judged {
    let judged = judged(workload, seed);
    let what = described(workload, seed, &judged);
    assert_ne!(judged.judgement, Judgement::Broken, "{what}");
    assert_eq!(judged.headline.exit_code(), if is_starved(&judged) { 2 } else { 0 }, "{what}");
    judged
}

fn described(workload: &Workload, seed: u64, judged: &Judged) -> String {
    let (levels, zones) = (workload.config.levels, &workload.config.data_centres);
    format!("{levels:?} in {zones:?}, seed {seed}: {}", judged.headline)
}

/// Whether more is guaranteed anywhere than that reads return written values.
fn has_guarantee(workload: &Workload) -> bool {
    let (config, hazards) = (&workload.config, workload.hazards());
    let within = data_centre_guarantees(config, hazards);
    let conditions = within.iter().map(|one| one.condition);
    conditions.chain([promise(config, hazards).condition]).any(|one| one > Condition::WrittenValues)
}

/// A starved run has tested little, so most runs must not be.
#[track_caller]
fn assert_most_pass(starved: &[bool]) {
    let count = starved.iter().filter(|is_starved| **is_starved).count();
    assert!(2 * count < starved.len(), "{count} of {} runs were starved", starved.len());
}

/// The guarantee across data centres and within each, if no disk loses data.
fn conditions(workload: &Workload) -> (Condition, Vec<Condition>) {
    let (config, hazards) = (&workload.config, workload.hazards());
    let hazards = Hazards { lost_unsynced: false, ..hazards };
    let within = data_centre_guarantees(config, hazards).iter().map(|one| one.condition).collect();
    (promise(config, hazards).condition, within)
}

#[test]
fn guarantees_hold_at_every_consistency_level() {
    for sizes in SIZES {
        let mut starved = Vec::new();
        for (read, write) in PLAIN.iter().flat_map(|read| PLAIN.map(|write| (*read, write))) {
            for more in ["read_repair = true", "write_back = true"] {
                let workload = cluster(sizes, read, write, more);
                if has_guarantee(&workload) {
                    starved.push(is_starved(&assert_kept(&workload, 1)));
                } else {
                    let what = described(&workload, 1, &judged(&workload, 1));
                    assert!(what.contains("? Inconclusive: nothing is guaranteed"), "{what}");
                }
            }
        }
        for (read, write) in [("SERIAL", "SERIAL"), ("LOCAL_SERIAL", "LOCAL_SERIAL")] {
            for seed in 1..=seeds() {
                starved.push(is_starved(&assert_kept(&cluster(sizes, read, write, ""), seed)));
            }
        }
        assert_most_pass(&starved);
    }
}

#[test]
fn local_quorums_are_regular_only_within_a_data_centre() {
    let workload = |more| cluster(SIZES[0], "LOCAL_QUORUM", "LOCAL_QUORUM", more);
    let alone = workload("read_repair = true");
    let converging = workload("read_repair = true\nanti_entropy = true");
    for (workload, across, seed) in (1..=seeds()).flat_map(|seed| {
        [(&alone, "without a guarantee", seed), (&converging, "eventually consistent", seed)]
    }) {
        let judged = assert_passed(workload, seed);
        let headline = judged.headline.to_string();
        assert!(headline.starts_with("✓ Regular within each data centre"), "{headline}");
        assert!(headline.contains(across), "{headline}");
        let within: Vec<_> =
            judged.in_data_centres.iter().map(|one| (one.name.as_str(), one.condition)).collect();
        assert_eq!(within, [("dc1", Condition::Regular), ("dc2", Condition::Regular)]);
        assert!(judged.in_data_centres.iter().all(|one| one.vacuous.is_empty()), "seed {seed}");
        let across = judged.hierarchy.verdict(Consistency::WeaklyRegular);
        assert_eq!(
            across,
            Some(Verdict::Invalid),
            "seed {seed}: no stale read across data centres"
        );
    }
}

#[test]
fn local_quorum_reads_find_each_quorum_writes_everywhere() {
    let workload = cluster(SIZES[0], "LOCAL_QUORUM", "EACH_QUORUM", "read_repair = true");
    let promised = promise(&workload.config, workload.hazards()).condition;
    assert_eq!(promised, Condition::Regular);
    let mut starved = Vec::new();
    for seed in 1..=2 * seeds() {
        let judged = assert_kept(&workload, seed);
        starved.push(is_starved(&judged));
        assert_eq!(
            judged.hierarchy.verdict(Consistency::Regular),
            Some(Verdict::Valid),
            "seed {seed}"
        );
    }
    assert_most_pass(&starved);
}

#[test]
fn only_local_serial_transactions_lose_updates_of_other_data_centres() {
    let lost = |level, seed| {
        let judged = assert_kept(&cluster(SIZES[0], level, level, ""), seed);
        let is_lost = |anomaly: &Anomaly| matches!(anomaly, Anomaly::LostCas | Anomaly::LostWrite);
        judged.violations.iter().any(|violation| is_lost(&violation.anomaly))
            || judged.symptoms.has("lost-cas")
    };
    let count = |level| (1..=2 * seeds()).filter(|seed| lost(level, *seed)).count();
    assert_eq!(count("SERIAL"), 0);
    let local = count("LOCAL_SERIAL");
    assert!(local > 5, "only {local} runs lost an update");
}

#[test]
fn a_mutant_that_counts_remote_replicas_violates_local_guarantees() {
    let mut workload = cluster(SIZES[0], "LOCAL_QUORUM", "LOCAL_QUORUM", "read_repair = true");
    workload.config = workload.config.with("mutant", "counts-remote").expect("it has this bug");
    let broken = (1..=100).map(|seed| judged(&workload, seed));
    let broken = broken.into_iter().find(|judged| judged.judgement == Judgement::Broken);
    let broken = broken.expect("the mutant is caught");
    let headline = broken.headline.to_string();
    assert!(headline.starts_with("✗ BUG: regularity is guaranteed"), "{headline}");
    assert_eq!(broken.headline.exit_code(), 1);
    let within = broken.in_data_centres.iter().find(|one| one.judgement == Judgement::Broken);
    let name = &within.expect("in one data centre").name;
    let title = &broken.violations[0].explanation.title;
    assert!(title.starts_with(&format!("Within {name}: ")), "{title}");
}

#[test]
fn guarantees_follow_from_the_intersection_of_quorums() {
    use Condition::{Linearizable, Regular};
    let of = |sizes, read, write, more| conditions(&cluster(sizes, read, write, more));
    let nothing = of(SIZES[0], "LOCAL_ONE", "LOCAL_ONE", "").0;
    assert!(nothing < Condition::WeaklyRegular);
    let [even, uneven, three] = SIZES;
    for (sizes, read, write, more, across, within) in [
        (even, "LOCAL_QUORUM", "LOCAL_QUORUM", "", nothing, vec![Regular; 2]),
        (even, "LOCAL_QUORUM", "EACH_QUORUM", "", Regular, vec![Regular; 2]),
        (even, "EACH_QUORUM", "LOCAL_QUORUM", "", Regular, vec![Regular; 2]),
        (even, "QUORUM", "QUORUM", "", Regular, vec![Regular; 2]),
        (even, "QUORUM", "LOCAL_QUORUM", "", nothing, vec![nothing; 2]),
        (even, "LOCAL_ONE", "QUORUM", "", nothing, vec![nothing; 2]),
        (even, "LOCAL_ONE", "ALL", "", Regular, vec![Regular; 2]),
        (even, "ALL", "ONE", "", Linearizable, vec![Linearizable; 2]),
        // Read repair is limited to the data centre of the coordinator.
        (even, "LOCAL_QUORUM", "EACH_QUORUM", "write_back = true", Regular, vec![Linearizable; 2]),
        (even, "QUORUM", "QUORUM", "write_back = true", Linearizable, vec![Linearizable; 2]),
        // 3 of 4 replicas intersect 2 of 3 replicas in dc1, but may miss the single replica in dc2.
        (uneven, "QUORUM", "LOCAL_QUORUM", "", nothing, vec![Regular; 2]),
        // A data centre with a single replica is linearizable.
        (uneven, "LOCAL_ONE", "LOCAL_ONE", "", nothing, vec![nothing, Linearizable]),
        (three, "LOCAL_QUORUM", "LOCAL_QUORUM", "", nothing, vec![Linearizable; 3]),
        (even, "SERIAL", "SERIAL", "", Linearizable, vec![Linearizable; 2]),
        (even, "LOCAL_SERIAL", "LOCAL_SERIAL", "", nothing, vec![Linearizable; 2]),
        (even, "SERIAL", "LOCAL_SERIAL", "", nothing, vec![nothing; 2]),
    ] {
        let found = of(sizes, read, write, more);
        assert_eq!(found, (across, within), "{read} and {write} in {sizes}, {more}");
    }
}

#[test]
fn invalid_data_centres_are_rejected() {
    let refused = |cluster: &str| {
        let text = format!("[cluster]\n{cluster}");
        let file = File::parse(Path::new("w.toml"), &text).expect("it is TOML");
        file.resolve().expect_err("it is refused").to_string()
    };
    for (cluster, expected) in [
        (
            "nodes = 3\ndata_centres = { a = 2 }",
            "node \"n3\" is in no data centre; expected each node in one",
        ),
        ("nodes = 3\ndata_centres = { a = 3, b = 1 }", "data centre \"b\" has no nodes"),
        ("nodes = 2\ndata_centres = { a = [\"n1\", \"x\"] }", "no node \"x\"; expected n1 or n2"),
        (
            "nodes = 1\ndata_centres = { a = [\"n1\"], b = [\"n1\"] }",
            "\"n1\" is in two data centres",
        ),
        ("data_centres = {}", "0; expected 1 to 64"),
        ("protocol = \"lww\"\nread_level = \"QUORUM\"", "expected a field `data_centres` as well"),
        ("data_centres = { a = 3 }\nread_level = \"QUORUM\"", "has no effect with protocol abd"),
        (
            "protocol = \"lww\"\ndata_centres = { a = 3 }\nread_level = \"quorom\"",
            "found \"quorom\"; expected ONE, TWO",
        ),
        (
            "protocol = \"lww\"\ndata_centres = { a = 3 }\nread_level = \"QUORUM\"\nw = 2",
            "conflicts with `cluster.read_level`",
        ),
        (
            "protocol = \"lww\"\ndata_centres = { a = 2 }\nwrite_level = \"THREE\"",
            "requires more than the 2 replicas",
        ),
        (
            "data_centres = { a = 3 }\n[network]\ndata_centre_latency = \"constant 1ms\"",
            "expected at least two `cluster.data_centres`",
        ),
        (
            "nodes = 3\n[[nemesis]]\nfault = \"partition\"\nshapes = [\"data-centre\"]",
            "found \"data-centre\"; expected halves",
        ),
    ] {
        let error = refused(cluster);
        assert!(error.contains(expected), "{error}");
    }
}
