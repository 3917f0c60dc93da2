//! Options take effect or are rejected under the name that was typed.

use std::fs;

use super::{Shell, project};
use crate::size::all_or_each;

/// Every protocol, and whether it has R and W.
const PROTOCOLS: [(&str, bool); 14] = [
    ("abd", true),
    ("abd-single-writer", true),
    ("lww", true),
    ("sloppy", true),
    ("siblings", true),
    ("crdt", true),
    ("voting", true),
    ("gifford", true),
    ("masking", true),
    ("caspaxos", true),
    ("members", false),
    ("raft", false),
    ("primary", false),
    ("chain", false),
];

#[test]
fn quorums_default_to_a_majority_of_the_nodes() {
    let shell = Shell::new();
    for (options, cluster) in [
        ("--n 5", "atomic store, N = 5, R = 3, W = 3; seed 1"),
        ("--n 4 --r 4", "atomic store, N = 4, R = 4, W = 3; seed 1"),
        ("--protocol lww", "lww with N = 3, R = 2, W = 2; seed 1"),
        ("--like cassandra --rf 5 --read ONE", "cassandra RF 5 ONE/QUORUM; seed 1"),
    ] {
        let called = shell.quorate(&format!("run {options} --ops 50 --seed 1"));
        assert!(called.out.contains(cluster), "{options}: {called:#?}");
    }
}

#[test]
fn conflicting_options_are_rejected_by_name() {
    let shell = Shell::new();
    for (call, [one, other]) in [
        ("run --like etcd --n 5 --rf 3", ["5 nodes", "3 replicas"]),
        ("run --like cassandra --protocol raft", ["--like", "--protocol"]),
        ("run --system etcd --like etcd", ["--system", "--like"]),
        ("run --system etcd --protocol raft", ["--system", "--protocol"]),
        ("run --system etcd --rf 5", ["--rf", "--n"]),
        ("run --system etcd --with unclean", ["--with", "--read"]),
        ("run --maelstrom cat --system etcd", ["--maelstrom", "--system"]),
        ("run --maelstrom cat --like etcd", ["--maelstrom", "--like"]),
        ("run --maelstrom cat --protocol raft", ["--maelstrom", "--protocol"]),
        ("run --maelstrom cat --r 1", ["--maelstrom", "--r"]),
        ("run --maelstrom cat --w 1", ["--maelstrom", "--w"]),
        ("run --maelstrom cat --world sim", ["--world sim", "--world processes"]),
        ("run --protocol raft --rf 5", ["--rf", "--like"]),
        ("run --protocol raft --read ONE", ["--read", "--like"]),
        ("run --min-insync 2", ["--min-insync", "--like"]),
        ("compare --protocol raft --rf 5", ["--rf", "--like"]),
        ("run --protocol raft --w 2", ["--w", "raft"]),
        ("run --hosts a,b,c", ["--hosts", "--world remote"]),
        ("run --ssh-config x", ["--ssh-config", "--hosts"]),
        ("run --world remote", ["--hosts", "n1, n2, n3"]),
        ("run --nemesis none,crash", ["--nemesis none,crash", "none alone"]),
        ("run --record-only --json", ["--record-only", "--json"]),
        ("run --json --quiet", ["--json", "--quiet"]),
        ("prove --json --quiet", ["--json", "--quiet"]),
        ("compare --json --quiet", ["--json", "--quiet"]),
        ("compare --protocol raft,chain --r 1", ["--r", "raft"]),
    ] {
        let called = shell.quorate(call).ends(254);
        // The error is the same in JSON and as text.
        let label = if call.contains("--json") { &called.out } else { &called.err };
        assert!(label.contains(one) && label.contains(other), "{call}: {label}");
        assert!(!label.contains(".toml"), "{call} names no file: {label}");
        assert!(!shell.path("store").exists(), "{call} created a store");
    }
}

#[test]
fn numbers_may_have_suffixes_and_underscores() {
    let shell = Shell::new();
    for ops in ["1k", "1_000", "0.001M"] {
        let run = shell.quorate(&format!("run --ops {ops} --seed 1 --json")).ends(0).json();
        let outcomes = &run["evidence"]["outcomes"]["write"];
        let count = |outcome: &str| outcomes[outcome].as_u64().expect("a count");
        let writes = count("ok") + count("fail") + count("info");
        assert!((400..600).contains(&writes), "{ops}: {outcomes}");
    }
    let wrong = shell.quorate("run --ops 1,000").ends(254);
    assert!(wrong.err.contains("expected a whole number, such as 3, 1_000, 10k"), "{}", wrong.err);
}

#[test]
fn errors_are_one_json_document_with_json() {
    let shell = Shell::new();
    for (call, problem) in [
        ("run --ops many --json", "invalid value 'many' for '--ops <COUNT>'"),
        ("run --json --copies 3", "unexpected argument '--copies' found"),
        ("run --json nowhere.toml", "cannot read the workload nowhere.toml"),
        ("verify --json nowhere.jsonl nowhere.json", "cannot open nowhere.json"),
        ("compare --protocol raft --r 1 --json", "--r: has no effect with protocol raft"),
        ("replay . --json", ". is not a run directory"),
        ("compare --json --html missing/x.html", "--html missing/x.html: there is no directory"),
    ] {
        let error = shell.quorate(call).ends(254).json();
        let message = error["error"]["message"].as_str().expect("a message");
        assert!(message.contains(problem), "{call}: {message}");
        assert!(!message.contains("Usage") && !message.contains('\n'), "{call}: {message}");
        assert_eq!(error["error"]["exit_code"], 254);
        assert_eq!(error.as_object().map(serde_json::Map::len), Some(1));
    }
    assert!(shell.quorate("run --json --help").ends(0).out.contains("Usage"));
}

#[test]
fn unwritable_output_paths_are_rejected_before_the_work() {
    let shell = Shell::new();
    shell.write("file", "kept");
    fs::create_dir(shell.path("folder")).expect("it is writable");
    // Each of these calls would take hours.
    let endless = "--ops 1000000000 --time-limit 700h";
    for call in [
        &format!("run {endless} --store file"),
        &format!("run {endless} --store file/store"),
        "prove --protocol members --save missing/x.toml",
        "torture --runs 1G --store file",
        "torture --runs 1G --junit missing/x.xml",
        "torture --runs 1G --markdown folder",
        "calibrate --runs 1G --save missing/x.json",
        "compare --rounds 100k --html missing/x.html",
        "compare --rounds 100k --svg folder",
        "compare --rounds 100k --csv file/x.csv",
        "merge a b --into file",
        "explain --n 3 --r 2 --w 2 --svg missing/x.svg",
        "check nowhere.jsonl --certificate missing/x.json",
        "report nowhere.jsonl -o missing/x.html",
    ] {
        let called = shell.quorate(call).ends(254);
        let named = call.split_whitespace().last().expect("a path");
        assert!(called.err.contains(named), "{call}: {}", called.err);
        assert!(!called.err.contains("nowhere"), "{call}: {}", called.err);
    }
    let left: Vec<_> = fs::read_dir(shell.path("")).expect("it is readable").collect();
    assert_eq!(left.len(), 2, "files were created: {left:?}");
    assert_eq!(fs::read(shell.path("file")).expect("it is there"), b"kept");
}

#[test]
fn prove_is_inconclusive_if_no_read_can_complete() {
    let shell = Shell::new();
    for protocol in ["raft", "primary"] {
        let called = shell.quorate(&format!("prove --protocol {protocol}")).ends(2);
        assert!(called.out.starts_with("? Inconclusive: no read begins after"), "{}", called.out);
    }
    let called = shell.quorate("prove --protocol raft --n 1 --readers 1 --timers 16").ends(0);
    assert!(called.out.starts_with("✓ Linearizable in every interleaving"), "{}", called.out);
    // Writes without a read test nothing either.
    shell.quorate("prove --readers 0 --writers 2").ends(2);
}

#[test]
fn protocol_selects_any_protocol_and_rejects_inapplicable_quorums() {
    let shell = Shell::new();
    // The workload sets R, W and write-back, which must not prevent a change of the protocol.
    let file = project("workloads/first-steps/stale-read.toml");
    for (protocol, has_quorums) in all_or_each(PROTOCOLS, 5) {
        for (command, rest, label) in [
            ("run", "--ops 100 --seed 1 --store s", "N=3"),
            ("prove", "--states 300 --save found.toml", "with N = 3"),
            ("compare", "--ops 60 --rounds 1 --nemesis healthy", "N = 3"),
        ] {
            for workload in ["", &file] {
                let call = format!("{command} {workload} --protocol {protocol} {rest}");
                let called = shell.quorate(&call);
                // Only the choice of the protocol is tested. The verdict of so short a run differs between protocols.
                assert!(matches!(called.code, Some(0..=2)), "{call}: {called:#?}");
                let label = [
                    format!("{protocol} {label}"),
                    format!("{protocol}, {label}"),
                    format!("{protocol} with N = 3"),
                ];
                let is_shown = label.iter().any(|label| called.out.contains(label))
                    || called.out.contains("atomic store") && protocol == "abd";
                assert!(is_shown, "{call}: {}", called.out);
            }
            let sized = format!("{command} --protocol {protocol} --r 2 --w 2 {rest} --quiet");
            let called = shell.quorate(&sized);
            if has_quorums {
                // As above, it only matters that the options are accepted.
                assert!(matches!(called.code, Some(0..=2)), "{sized}: {called:#?}");
            } else {
                let problem =
                    format!("quorate: --r: has no effect with protocol {protocol}; expected");
                assert!(called.ends(254).err.starts_with(&problem), "{sized}");
            }
        }
    }
}
