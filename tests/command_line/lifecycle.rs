//! Runbooks, deletes and the risks of weak settings, in the simulator.

use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use serde_json::Value;

use crate::runbooks::{LOSSES, draw};
use crate::shell::Shell;
use crate::size::full_or;

fn explained(shell: &Shell, workload: &str) -> Value {
    shell.quorate(&format!("explain {workload} --json")).json()["promise"].clone()
}

#[test]
fn a_runbook_that_ends_at_a_failed_step_is_not_said_to_have_a_violation() {
    let shell = Shell::new();
    shell.write("r.toml", "runbook = \"kill n1 n2\\nwrite\\nread\"\nlike.database = 'cassandra'");
    let run = shell.quorate("run r.toml --seed 1 --details").ends(2);
    assert!(run.out.contains("stopped early") && !run.out.contains("first violation"), "{run:#?}");
}

#[test]
fn a_runbook_replays_and_shrinks_to_the_steps_that_matter() {
    let shell = Shell::new();
    shell.quorate("run lifecycle/tombstones --seed 1").ends(0);
    let run = shell.only_run();
    shell.quorate(&format!("replay {run}")).ends(0);
    assert!(
        shell.quorate(&format!("check {run}/history.jsonl")).ends(1).out.contains("zombie-read")
    );
    let shrunk = shell.quorate(&format!("shrink {run} --json")).ends(0).json();
    assert!(shrunk["after"]["steps"].as_u64().unwrap() <= 6, "{shrunk}");
    shell.quorate(&format!("run {}", shrunk["saved"].as_str().unwrap())).ends(0);
}

#[test]
fn every_command_calls_a_zombie_read_so() {
    let shell = Shell::new();
    let mut texts = vec![shell.quorate("run lifecycle/tombstones --seed 1").ends(0).out];
    let run = shell.only_run();
    texts.push(shell.quorate(&format!("check {run}/history.jsonl")).ends(1).out);
    for options in ["", " --anomaly zombie-read", " --anomaly lost-write"] {
        texts.push(shell.quorate(&format!("shrink {run}{options}")).ends(0).out);
    }
    for text in texts {
        assert!(text.contains("zombie-read"), "{text}");
        assert!(!text.contains("lost-write") && !text.contains("stale-read"), "{text}");
    }
    let campaign = shell.quorate("torture lifecycle/tombstones --runs 2").ends(0).out;
    assert!(campaign.contains("found: zombie-read in 2 runs"), "{campaign}");
    let shrunk = shell.quorate(&format!("shrink {run} --json")).ends(0).json();
    assert_eq!(shrunk["anomaly"], "lost-write");
}

#[test]
fn shrinking_preserves_a_zombie_read_and_invents_none() {
    for (deletes, code, expected) in
        [("0.3", 0, "zombie-read on key"), ("0", 1, "no register shows a zombie-read")]
    {
        let shell = Shell::new();
        let run = "run --protocol lww -r 1 -w 1 --ops 300 --seed 1 --delete-fraction";
        shell.quorate(&format!("{run} {deletes}")).ends(1);
        let text = shell.quorate("shrink --anomaly zombie-read").ends(code).out;
        assert!(text.contains(expected), "{text}");
    }
}

#[test]
fn deletes_are_named_as_the_reason_that_sequential_consistency_is_undecided() {
    let shell = Shell::new();
    let text =
        shell.quorate("run zookeeper --delete-fraction 0.1 --expect promise --seed 1").ends(2).out;
    assert!(text.contains("cannot be checked with deletes"), "{text}");
    assert!(text.contains("without deletes") && !text.contains("longer run"), "{text}");
    let check = format!("check {} --consistency eventual --json", shell.only_run());
    assert!(shell.quorate(&check).ends(0).out.contains("\"convergence\""));
}

/// Returns how many runs kept a guarantee without stale reads, and how many showed an anomaly where nothing is guaranteed.
fn run_random_runbooks(seeds: std::ops::Range<u64>) -> [u32; 2] {
    let mut counts = [0; 2];
    for seed in seeds {
        let (shell, text) = (Shell::new(), draw(seed, 1 + seed as usize % 3));
        // Two data centres have no changes of the ring, and no reads at another level.
        let is_spread =
            seed % 2 == 1 && !text.contains("replication-factor") && !text.contains("at ALL");
        let text = if is_spread {
            text.replace("rf = 3", "rf = { dc1 = 3, dc2 = 3 }")
                .replace("\"QUORUM", "\"LOCAL_QUORUM")
        } else {
            text
        };
        shell.write("w.toml", &text);
        let run = shell.quorate(&format!("run w.toml --seed {seed} --json")).json();
        assert!(
            !run.to_string().contains("\"broken\""),
            "seed {seed}: {}\n{text}",
            run["headline"]
        );
        assert!(
            !run["headline"].to_string().contains("failed"),
            "seed {seed}: {}\n{text}",
            run["headline"]
        );
        counts[0] +=
            u32::from(run["promise"]["condition"] == "linearizable" && run["judgement"] == "kept");
        counts[1] +=
            u32::from(run["promise"]["condition"] == "nothing" && run["verdict"] == "invalid");
    }
    counts
}

#[test]
fn random_runbooks_keep_what_their_analysis_guarantees() {
    let counts = run_random_runbooks(0..full_or(1000, 30));
    assert!(counts.iter().all(|count| *count >= full_or(62, 2)), "{counts:?}");
}

#[test]
fn the_analysis_knows_earlier_data_and_blames_the_step_that_needs_a_remedy() {
    let shell = Shell::new();
    for (steps, blamed) in [
        ("kill n2; write; replace n2", Some("replace n2")),
        ("write; kill n2; replace n2", Some("replace n2")),
        ("write; kill n3; start n3", Some("kill n3")),
        ("write; kill n3; delete; wait 11d; start n3; repair", Some("delete")),
        ("kill n3; wait 11d; start n3; repair", Some("start n3")),
        ("back-up n1; wait 11d; restore n1; repair", Some("restore n1")),
        ("kill n3; wait 11d; repair; replace n3", None),
        ("write; wait 1h; kill n3; start n3", None),
        ("write; kill n2; repair; replace n2", None),
    ] {
        for options in ["", "--rf 5", "--rf dc1=3,dc2=3 --read LOCAL_QUORUM --write LOCAL_QUORUM"] {
            shell.write(
                "w.toml",
                format!(
                    "runbook = {:?}\n[like]\ndatabase = 'cassandra'",
                    steps.replace("; ", "\n")
                ),
            );
            let promise = explained(&shell, &format!("w.toml {options}"));
            assert_eq!(
                promise["because"].as_str().unwrap().split('`').nth(1),
                blamed,
                "{steps} {options}"
            );
            let text = shell
                .quorate(&format!("explain w.toml {options}"))
                .ends(blamed.is_some().into())
                .out;
            assert_eq!(text.to_lowercase().contains("linearizability"), blamed.is_none(), "{text}");
        }
    }
}

#[test]
fn shrinking_leaves_the_file_of_a_runbook_alone() {
    let (shell, text) = (
        Shell::new(),
        "runbook = \"isolate n3\\nwrite\\nheal\\nempty-restart n1\\nempty-restart n2\\nrepair\"\n[like]\ndatabase = 'cassandra'",
    );
    shell.write("mine.toml", text);
    assert!(explained(&shell, "mine.toml")["because"].as_str().unwrap().contains("last copy"));
    assert_eq!(
        shell.quorate("shrink mine.toml --seed 1 --json").ends(0).json()["saved"],
        "mine-shrunk.toml"
    );
    assert_eq!(std::fs::read_to_string(shell.path("mine.toml")).unwrap(), text);
}

#[test]
fn a_damaged_runbook_is_read_or_refused_with_what_is_expected() {
    let words = [
        "",
        "n4",
        "n1",
        "0",
        "-1",
        "9-3",
        "4294967296",
        "99999999h",
        "é",
        "through",
        "at ALL",
        "while serving",
        "heal",
        "start",
        "#",
    ];
    let (shell, mut refused) = (Shell::new(), 0);
    for seed in 0..100 {
        let (text, rng) = (draw(seed, 2), &mut ChaCha8Rng::seed_from_u64(seed));
        let mut lines: Vec<Vec<&str>> =
            text.lines().map(|line| line.split(' ').collect()).collect();
        let end = text.lines().position(|line| line == "\"\"\"").unwrap();
        let line = &mut lines[rng.random_range(2..end)];
        line.push("");
        let place = rng.random_range(0..line.len());
        line[place] = words.choose(rng).unwrap();
        shell.write("w.toml", lines.iter().map(|line| line.join(" ") + "\n").collect::<String>());
        let called = shell.quorate("explain w.toml");
        if !matches!(called.code, Some(0 | 1)) {
            assert!(
                called.err.contains("w.toml:") && called.err.contains("expected"),
                "{called:#?}"
            );
            refused += 1;
        }
    }
    assert!((50..100).contains(&refused), "{refused}");
}

#[test]
fn deletes_keep_the_guarantee_of_a_protocol_and_only_happen_on_request() {
    for cluster in ["--protocol abd", "--protocol raft", "--protocol caspaxos", "cassandra"] {
        for deletes in ["", "--delete-fraction 0.2"] {
            let shell = Shell::new();
            shell
                .quorate(&format!(
                    "run {cluster} {deletes} --nemesis partition --ops 3000 --seed 1"
                ))
                .ends(0);
            let history =
                std::fs::read_to_string(shell.path(&format!("{}/history.jsonl", shell.only_run())));
            assert_eq!(history.unwrap().contains("\"delete\""), !deletes.is_empty(), "{cluster}");
        }
    }
}

fn cells(options: &str) -> Vec<Value> {
    let shell = Shell::new();
    shell.write("rtt.csv", "rtt_ms\n80\n");
    shell.write("centres.csv", "rtt_ms,dc1,dc2\ndc1,0.5,20\ndc2,20,0.5\n");
    let all = shell
        .quorate(&format!("compare {options} --consistency none --may-lose-writes --failures 0 --nemesis healthy --rounds 1 --json"))
        .ends(0)
        .json();
    all["cells"].as_array().expect("it is a list").clone()
}

#[test]
fn a_write_to_one_replica_is_visible_once_it_has_crossed_a_link() {
    let cells = cells(
        "cassandra --rf 3 --read ONE --write ONE,ALL --latencies rtt.csv --rate 100 --ops 4000",
    );
    let millis = |row: usize| cells[row]["t_visibility_ns"]["value"].as_f64().unwrap() / 1e6;
    assert!((35.0..45.0).contains(&millis(0)) && millis(1) < 1e-9, "{} {}", millis(0), millis(1));
}

#[test]
fn only_weak_writes_are_lost_with_a_leader_or_a_disk() {
    let losses = |options: &str| -> Vec<[bool; 2]> {
        let of = |cell: &Value| {
            ["after_restart", "without_disk"]
                .map(|count| cell["lost_writes"][count].as_u64().unwrap() > 0)
        };
        cells(&format!("{options} --lost-writes")).iter().map(of).collect()
    };
    assert_eq!(losses("cassandra --rf 3 --write ONE,QUORUM"), [[false, true], [false, false]]);
    assert_eq!(losses("--like mongodb --write 1,majority"), [[true, true], [false, false]]);
    assert_eq!(losses("--protocol raft,abd --n 3"), [[false, false]; 2]);
    let kafka = losses("--like kafka --rf 3 --acks 1,all --min-insync 2");
    assert_eq!(kafka, [[true, true], [false, false]]);
}

#[test]
fn a_write_on_two_nodes_is_never_lost_with_one_disk_whatever_the_reads_reach() {
    let reads = "--read LOCAL_ONE,LOCAL_QUORUM,QUORUM,LOCAL_SERIAL";
    for rf in ["dc1=2,dc2=2", "dc1=3,dc2=2"] {
        let cluster = format!("cassandra --rf {rf} --latencies centres.csv {reads} --write TWO");
        let cells = cells(&format!("{cluster} --lost-writes --rate 100 --duration 1s"));
        let lost: Vec<_> =
            cells.iter().map(|cell| cell["lost_writes"]["without_disk"].as_u64()).collect();
        assert!(lost.contains(&Some(0)) && lost.iter().max() == Some(&Some(0)), "{rf}: {lost:?}");
    }
}

#[test]
fn each_loss_shows_without_its_remedy_and_explain_agrees() {
    let shell = Shell::new();
    let all = LOSSES.iter().flat_map(|(loss, remedy)| [(*loss, false), (*remedy, true)]);
    for (name, holds) in all.chain([("members", true)]) {
        let workload = format!("lifecycle/{name}");
        let promise = explained(&shell, &workload);
        assert_eq!(promise["condition"] == "linearizable", holds, "{name}: {promise}");
        assert!(holds || promise["remedy"].is_string(), "{name}: {promise}");
        for seed in 1..=full_or(2, 1) {
            let run = shell.quorate(&format!("run {workload} --seed {seed} --json")).ends(0).json();
            assert_eq!(run["verdict"], if holds { "valid" } else { "invalid" }, "{name}");
            assert_eq!(run["promise"]["condition"], promise["condition"], "{name}");
        }
    }
}
