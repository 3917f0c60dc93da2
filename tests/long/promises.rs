//! Every small configuration against its guarantee, in both directions: guaranteed conditions hold under every nemesis,
//! and stronger ones can be violated.

use std::collections::BTreeMap;
use std::path::Path;

use crate::size::{all_or_each, full_or};
use quorate_checker::{Budget, Consistency, Verdict};
use quorate_harness::promise::{Condition, Hazards, promise};
use quorate_harness::protocol::{Configuration, Protocol, Setting};
use quorate_harness::support::rng::Seed;
use quorate_run::judge::{Judged, Judgement, judge};
use quorate_run::runner::simulate;
use quorate_workload::{File, Workload};

const NEMESES: [&str; 4] = [
    "",
    "[[nemesis]]\nfault = \"slow-links\"\ntargets = [\"one\", \"minority\"]\nfactor = 30\n\
     interval = \"20ms\"\nduration = \"40ms\"\n",
    "[disk]\nsync = \"exponential 20ms\"\n\
     [[nemesis]]\nfault = \"crash\"\ntargets = [\"one\", \"majority\", \"all\"]\n\
     lose_unsynced = true\ninterval = \"30ms\"\nduration = \"20ms\"\n\
     [[nemesis]]\nfault = \"partition\"\ninterval = \"60ms\"\nduration = \"60ms\"\n",
    "[[nemesis]]\nfault = \"clock-skew\"\nmagnitude = \"50ms\"\ninterval = \"30ms\"\n\
     duration = \"60ms\"\n\
     [[nemesis]]\nfault = \"pause\"\ninterval = \"60ms\"\nduration = \"40ms\"\n",
];

/// Partitions long enough for a change of leaders, with further faults. For protocols with a leader.
const LONG_CUTS: &str = "[[nemesis]]\nfault = \"partition\"\nshapes = [\"one\", \"halves\"]\n\
     interval = \"60ms\"\nduration = \"150ms\"\n\
     [[nemesis]]\nfault = \"clock-skew\"\ntargets = [\"majority\"]\nmagnitude = \"500ms\"\n\
     interval = \"10ms\"\nduration = \"30ms\"\n\
     [[nemesis]]\nfault = \"crash\"\ntargets = [\"one\"]\ninterval = \"100ms\"\n\
     duration = \"80ms\"\n";

/// Power failures so short that a write which they undo at one replica can still be on its way to another. Only that
/// lets a read from all replicas return a value that a later write does not find.
const BLINKS: &str = "latency = \"lognormal 100us 2.5\"\n[disk]\nsync = \"exponential 20ms\"\n\
     [[nemesis]]\nfault = \"crash\"\ntargets = [\"one\", \"majority\", \"all\"]\n\
     lose_unsynced = true\ninterval = \"10ms\"\nduration = \"200us\"\n";

/// A few clients that read and write.
const FEW: &str = "count = 6\nkeys = 2";
/// Many clients that mostly read, so that some keep reading from a partitioned leader.
const MANY: &str = "count = 24\nkeys = 2\nmix = { read = 8, write = 1 }";

fn workload(cluster: &str, clients: &str, nemesis: &str, ops: u32) -> Workload {
    let header = if cluster.contains("[clients]") { "" } else { "[clients]\n" };
    let text = format!(
        "[cluster]\n{cluster}\n{header}{clients}\nops = {ops}\n\
         [network]\nloss = 0.01\nduplication = 0.02\n{nemesis}"
    );
    let file = File::parse(Path::new("grid.toml"), &text).expect("it is TOML");
    file.resolve().expect("a valid workload")
}

fn run(workload: &Workload, seed: u64) -> Judged {
    let run = simulate(workload, Seed(seed), None, &mut |_| true).expect("no file is written");
    judge(workload, run, Budget::GENEROUS, || {})
}

/// ABD and LWW with every N, R, W, write-back and durability.
fn clusters(n_max: u16) -> Vec<String> {
    let mut clusters = Vec::new();
    for n in 1..=n_max {
        for (r, w) in (1..=n).flat_map(|r| (1..=n).map(move |w| (r, w))) {
            for protocol in ["abd", "lww"] {
                for write_back in [false, true] {
                    for durability in ["sync-before-ack", "ack-before-sync"] {
                        clusters.push(format!(
                            "protocol = \"{protocol}\"\nnodes = {n}\nr = {r}\nw = {w}\n\
                             write_back = {write_back}\ndurability = \"{durability}\""
                        ));
                    }
                }
            }
        }
    }
    clusters
}

/// The other leaderless protocols, in configurations on both sides of every condition.
fn other_clusters() -> Vec<String> {
    let sizes = [(3, 2, 2), (3, 1, 1), (3, 1, 3), (4, 3, 2), (5, 3, 3)];
    let mut clusters = Vec::new();
    for (n, r, w) in sizes {
        for protocol in ["abd-single-writer", "siblings", "voting", "gifford", "caspaxos"] {
            clusters.push(format!("protocol = \"{protocol}\"\nnodes = {n}\nr = {r}\nw = {w}"));
        }
        for write_back in ["false", "false\n[clients]\nwriters = \"all\""] {
            clusters.push(format!(
                "protocol = \"abd-single-writer\"\nnodes = {n}\nr = {r}\nw = {w}\n\
                 write_back = {write_back}"
            ));
        }
    }
    for (n, r, w) in [(3, 2, 2), (3, 1, 3), (4, 3, 2)] {
        clusters.push(format!(
            "protocol = \"caspaxos\"\nnodes = {n}\nr = {r}\nw = {w}\nplain_writes = true"
        ));
    }
    for change in ["joint", "alone"] {
        for (members, new_members) in [
            ("\"n1\", \"n2\", \"n3\"", "\"n3\", \"n4\", \"n5\""),
            ("\"n1\", \"n2\", \"n3\"", "\"n1\", \"n2\", \"n3\", \"n4\""),
            ("\"n1\"", "\"n2\", \"n3\", \"n4\", \"n5\""),
        ] {
            clusters.push(format!(
                "protocol = \"members\"\nnodes = 5\nmembers = [{members}]\n\
                 new_members = [{new_members}]\nchange = \"{change}\"\nchange_after = \"40ms\""
            ));
        }
    }
    for (n, r, w) in [(3, 2, 2), (5, 3, 3), (4, 3, 2), (5, 2, 2)] {
        for protocol in ["abd", "abd-single-writer", "lww"] {
            for contact in ["quorum", "random-quorum", "live-majority"] {
                clusters.push(format!(
                    "protocol = \"{protocol}\"\nnodes = {n}\nr = {r}\nw = {w}\ncontact = \"{contact}\""
                ));
            }
            clusters.push(format!(
                "protocol = \"{protocol}\"\nnodes = {n}\nr = {r}\nw = {w}\ndigests = true"
            ));
        }
    }
    for protocol in ["abd", "abd-single-writer", "lww", "siblings"] {
        for (n, r, w) in [(3, 2, 2), (3, 1, 1), (4, 3, 2), (5, 2, 2)] {
            clusters.push(format!(
                "protocol = \"{protocol}\"\nnodes = {n}\nr = {r}\nw = {w}\nanti_entropy = true"
            ));
        }
    }
    for (n, quorum, witnesses) in [(3, 2, 1), (3, 2, 2), (5, 3, 2), (4, 4, 1)] {
        for missing_value in ["wait", "return-older"] {
            for write_back in [true, false] {
                clusters.push(format!(
                    "protocol = \"abd\"\nnodes = {n}\nr = {quorum}\nw = {quorum}\n\
                     witnesses = {witnesses}\nmissing_value = \"{missing_value}\"\n\
                     write_back = {write_back}"
                ));
            }
        }
    }
    for (pr, pw) in [(0, 0), (1, 1), (2, 2)] {
        for anti_entropy in [false, true] {
            clusters.push(format!(
                "protocol = \"sloppy\"\nnodes = 5\nreplicas = 3\nr = 2\nw = 2\npr = {pr}\npw = {pw}\n\
                 anti_entropy = {anti_entropy}"
            ));
        }
    }
    clusters.push("protocol = \"sloppy\"\nnodes = 3\nr = 2\nw = 2".to_owned());
    for (protocol, n, quorum, write_back) in [
        ("abd", 4, 3, true),
        ("abd", 3, 2, true),
        ("masking", 5, 4, true),
        ("masking", 5, 4, false),
        ("masking", 4, 3, true),
        ("masking", 9, 6, true),
    ] {
        for byzantine_replies in ["forged", "forgotten"] {
            clusters.push(format!(
                "protocol = \"{protocol}\"\nnodes = {n}\nr = {quorum}\nw = {quorum}\n\
                 write_back = {write_back}\nbyzantine = 1\nbyzantine_replies = \"{byzantine_replies}\""
            ));
        }
    }
    clusters
}

/// Protocols with a total order, with every kind of reads and acknowledgements.
fn ordered_clusters(n_max: u16) -> Vec<String> {
    let mut clusters = Vec::new();
    for n in 1..=n_max {
        for reads in ["log", "read-index", "lease", "sync", "any"] {
            clusters.push(format!("protocol = \"raft\"\nnodes = {n}\nreads = \"{reads}\""));
        }
        for reads in ["tail", "any"] {
            clusters.push(format!("protocol = \"chain\"\nnodes = {n}\nreads = \"{reads}\""));
        }
        let counts = (0..n).map(|count| count.to_string());
        for acks in counts.chain(["\"insync\"".to_owned()]) {
            for election in ["latest", "any"] {
                for reads in
                    ["read-index", "sync", "uncommitted", "any-uncommitted", "any-replayed"]
                {
                    let is_rolled_back = election == "any" || reads == "uncommitted";
                    if n == 2 && acks.contains("insync") && is_rolled_back {
                        // Only a partition of a few milliseconds at the right moment can violate this.
                        continue;
                    }
                    clusters.push(format!(
                        "protocol = \"primary\"\nnodes = {n}\nacks = {acks}\n\
                         election = \"{election}\"\nreads = \"{reads}\""
                    ));
                }
            }
        }
    }
    for protocol in ["raft", "primary", "chain"] {
        clusters.push(format!(
            "protocol = \"{protocol}\"\nnodes = 3\ndurability = \"ack-before-sync\""
        ));
    }
    clusters
}

#[test]
fn guarantees_hold_under_every_nemesis() {
    let all = [all_or_each(clusters(5), 3), other_clusters()].concat();
    assert_kept(&all, FEW, &NEMESES, full_or(4, 1));
}

fn assert_kept(clusters: &[String], clients: &str, nemeses: &[&str], seeds: u64) {
    let mut linearizable = 0;
    for cluster in clusters {
        for nemesis in nemeses {
            let workload = workload(cluster, clients, nemesis, 400);
            let promised = promise(&workload.config, workload.hazards()).condition;
            for seed in 0..seeds {
                let judged = run(&workload, seed);
                let what = format!("{cluster}\n{nemesis}seed {seed}: {:?}", judged.violations);
                assert_ne!(judged.judgement, Judgement::Broken, "{what}");
                if promised == Condition::Linearizable {
                    assert_eq!(judged.verdict, Verdict::Valid, "{what}");
                    linearizable += 1;
                }
            }
        }
    }
    assert!(
        linearizable > full_or(50, 20),
        "only {linearizable} runs are guaranteed to be linearizable"
    );
}

/// Applies the remedy, given as text, to a configuration.
fn remedied(config: &Configuration, hazards: Hazards, remedy: &str) -> (Configuration, Hazards) {
    let (mut config, mut hazards) = (config.clone(), hazards);
    for change in remedy.split("; and ") {
        let change = change.split(", ").next().unwrap_or_default();
        let (name, value) = change.split_once(" = ").expect("it is a setting");
        let number = || value.rsplit(' ').next().and_then(|number| number.parse().ok());
        let number = || number().unwrap_or_else(|| panic!("no number in {change:?}"));
        match name {
            "R" if value.starts_with('W') => (config.r, config.w) = (number(), number()),
            "R" => config.r = number(),
            "W" => config.w = number(),
            "protocol" => {
                let named = |other: &&Protocol| other.name() == value.trim_matches('"');
                let protocol = *Protocol::ALL.iter().find(named).expect("it is a protocol");
                if !config.protocol.has(Setting::WRITE_BACK) {
                    config.write_back = protocol.facts().writes_back;
                }
                config.protocol = protocol;
            }
            "clients.writers" => hazards.many_writers = false,
            _ => {
                let names = if name == "PR" { &["pr", "pw"][..] } else { &[name] };
                let value = value.rsplit(' ').next().expect("it has a value");
                for name in names {
                    let value: toml::Value = value.parse().expect("it is TOML");
                    config = config.with(name, value).expect("it is possible");
                }
            }
        }
    }
    (config, hazards)
}

#[test]
fn every_remedy_gives_a_stronger_guarantee() {
    let all = [clusters(5), other_clusters(), ordered_clusters(5)].concat();
    let mut useless = Vec::new();
    for cluster in all {
        for nemesis in NEMESES {
            let workload = workload(&cluster, FEW, nemesis, 1);
            let (config, hazards) = (workload.config.clone(), workload.hazards());
            let promised = promise(&config, hazards);
            if promised.condition == Condition::Linearizable {
                assert_eq!(promised.remedy, "", "{cluster}");
                continue;
            }
            let (remedied, after) = remedied(&config, hazards, &promised.remedy);
            let lifted = promise(&remedied, after);
            if lifted.condition <= promised.condition {
                useless.push(format!(
                    "{cluster}\n{hazards:?}\n{}: {:?} to {:?}\n",
                    promised.remedy, promised.condition, lifted.condition
                ));
            }
        }
    }
    assert!(useless.is_empty(), "{}", useless.join("\n"));
}

/// The weakest condition stronger than the guaranteed one.
fn next_above(promised: Condition) -> Option<Consistency> {
    match promised {
        Condition::NoGuarantee
        | Condition::WrittenValues
        | Condition::Eventual
        | Condition::Sequential => Some(Consistency::WeaklyRegular),
        Condition::WeaklyRegular => Some(Consistency::Regular),
        Condition::Regular => Some(Consistency::Linearizable),
        Condition::AtLeastOnce
        | Condition::ExactlyOnce
        | Condition::Durable
        | Condition::Correct
        | Condition::Isolated(_) => panic!("only other objects have this guarantee"),
        Condition::StrongEventual | Condition::ConvergentWeaklyRegular => {
            panic!("not for registers")
        }
        Condition::Linearizable => None,
    }
}

/// Whether a violation takes more than these runs: the first crash blocks every register, or forged values are easy to
/// detect.
fn is_hard_to_break(cluster: &str) -> bool {
    let has = |text| cluster.contains(text);
    has("gifford") && has("nodes = 4") || has("masking") && has("forged")
}

fn assert_violated_above_the_guarantee(clusters: &[String], clients: &str, nemeses: &[&str]) {
    const SEEDS: u64 = 400;
    let mut never = Vec::new();
    for cluster in clusters {
        let mut above: BTreeMap<Consistency, Vec<Workload>> = BTreeMap::new();
        for nemesis in nemeses {
            let workload = workload(cluster, clients, nemesis, 1000);
            let promised = promise(&workload.config, workload.hazards()).condition;
            if let Some(consistency) = next_above(promised) {
                above.entry(consistency).or_default().push(workload);
            }
        }
        for (consistency, workloads) in above {
            let config = &workloads[0].config;
            if consistency == Consistency::Regular
                && config.w == config.n
                && !cluster.contains("[clients]")
                && crate::vocabulary::is_irregular_with_a_late_write(cluster, config)
            {
                continue;
            }
            let breaks = |workload: &Workload, seed| {
                let judged = run(workload, seed);
                judged.hierarchy.rows[consistency as usize].verdict() == Verdict::Invalid
            };
            if !(0..SEEDS).any(|seed| workloads.iter().any(|workload| breaks(workload, seed))) {
                never.push(format!("{consistency}:\n{cluster}"));
            }
        }
    }
    assert!(never.is_empty(), "never violated in {SEEDS} runs:\n{}", never.join("\n\n"));
}

#[test]
fn guarantees_of_ordered_protocols_hold_under_every_nemesis() {
    let nemeses = [&NEMESES[..], &[LONG_CUTS]].concat();
    assert_kept(&all_or_each(ordered_clusters(3), 3), MANY, &nemeses, full_or(2, 1));
    let more = ["raft", "primary", "chain"].map(|name| format!("protocol = \"{name}\"\nnodes = 5"));
    assert_kept(&more, FEW, &nemeses, full_or(8, 4));
}

#[test]
fn conditions_above_the_guarantee_can_be_violated() {
    let others = other_clusters().into_iter().filter(|cluster| !is_hard_to_break(cluster));
    let all = all_or_each([clusters(4), others.collect()].concat(), 7);
    let nemeses = [&NEMESES[1..], &[BLINKS]].concat();
    assert_violated_above_the_guarantee(&all, FEW, &nemeses);
}

#[test]
fn conditions_above_the_guarantee_of_ordered_protocols_can_be_violated() {
    let nemeses = [&NEMESES[1..], &[LONG_CUTS]].concat();
    assert_violated_above_the_guarantee(&all_or_each(ordered_clusters(3), 29), MANY, &nemeses);
}
