//! What a test does to a cluster that already runs: which nodes its faults can reach, and which rights it needs.

use std::fs::{self, File};

use super::Shell;
use super::fake_redis::FakeRedis;

const CLIENTS: &str =
    "[clients]\nmix = { read = 1, write = 1 }\ntimeout = \"20s\"\nfinal_reads = false\n";

/// Each command saves what the program has said so far. Then it fails, which ends the run at its first fault.
const FAULTS: &str = r#"
kill = "cp -n said.txt before.txt; false"
start = "true"

[[nemesis]]
fault = "crash"
interval = "10ms"
"#;

/// The line that names the nodes, as far as it was printed before the first fault.
fn announced(command: &str, url: &str) -> String {
    let shell = Shell::new();
    shell.write("w.toml", format!("{CLIENTS}[system]\nurl = \"{url}\"\nread = \"any\"{FAULTS}"));
    let said = File::create(shell.path("said.txt")).expect("it can be created");
    let mut command = shell.command(command);
    command.stderr(said).output().expect("the program starts");
    let before = fs::read_to_string(shell.path("before.txt")).unwrap_or_else(|_| {
        panic!(
            "no fault began: {}",
            fs::read_to_string(shell.path("said.txt")).expect("it is readable")
        )
    });
    let line = before.lines().find(|line| line.contains("faults can reach"));
    line.unwrap_or_else(|| panic!("{command:?} said only: {before}")).to_owned()
}

#[test]
fn every_command_names_the_nodes_that_faults_can_reach_before_the_first_one() {
    for command in [
        "run w.toml --quiet",
        "torture w.toml --runs 1 --json",
        "compare w.toml --nemesis node-down",
    ] {
        let cluster = FakeRedis::start(3, &[]);
        let line = announced(command, &format!("redis://{}", cluster.address(0)));
        for node in 0..3 {
            let address = cluster.address(node);
            let is_marked = line.contains(&format!("{address} (discovered)"));
            assert!(line.contains(&address) && is_marked == (node > 0), "{command}: {line}");
        }
    }
}

#[test]
fn faults_only_reach_discovered_members_if_the_url_says_so_and_a_dry_run_names_them() {
    for (listed, option, reached) in
        [(1, "", 3), (1, "?members=listed", 1), (2, "", 2), (2, "?members=all", 3)]
    {
        let cluster = FakeRedis::start(3, &[]);
        let nodes: Vec<String> = (0..listed).map(|node| cluster.address(node)).collect();
        let url = format!("redis://{}{option}", nodes.join(","));
        let line = announced("run w.toml", &url);
        for node in 0..3 {
            assert_eq!(line.contains(&cluster.address(node)), node < reached, "{url}: {line}");
        }

        let shell = Shell::new();
        shell.write("w.toml", format!("[system]\nurl = \"{url}\"\nread = \"any\"{FAULTS}"));
        // A comparison refuses to stop its only node.
        let comparison = (reached > 1).then_some("compare w.toml --nemesis node-down");
        for command in ["run w.toml", "torture w.toml"].into_iter().chain(comparison) {
            let plan = shell.quorate(&format!("{command} --dry-run")).ends(0).out;
            let plan = plan.split_whitespace().collect::<Vec<_>>().join(" ");
            let (_, reach) = plan.split_once("faults reach").expect(&plan);
            for node in 0..3 {
                assert_eq!(reach.contains(&cluster.address(node)), node < reached, "{plan}");
            }
        }
    }
}

#[test]
fn registers_of_redis_are_strings_for_a_user_without_hashes() {
    const HASHES: &[&str] = &["HGET", "HSET"];
    for (denied, write) in [(&[][..], "HSET"), (HASHES, "SET")] {
        let (shell, cluster) = (Shell::new(), FakeRedis::start(1, denied));
        shell.write("w.toml", CLIENTS);
        // The keys are far apart, so that only a scan finds all strings.
        let options = "--read any --ops 40 --keys 1M --rate 1k --record-only";
        let call = format!("run w.toml --connect redis://{} {options}", cluster.address(0));
        let called = shell.quorate(&call).ends(0);
        assert!(!called.err.contains("faults can reach"), "it has none: {called:#?}");
        for command in ["SET", "HSET"] {
            assert_eq!(cluster.has_executed(0, command), command == write, "{denied:?}");
        }
        let history = fs::read_to_string(shell.path(&shell.only_run()).join("history.jsonl"));
        assert!(history.unwrap().matches(r#""type":"ok""#).count() >= 40);
        assert!(cluster.is_empty(), "{denied:?}: test data is left");
    }
}

#[test]
fn a_comparison_judges_durability_by_the_settings_that_the_cluster_has_reported() {
    for append_only in [0, 1] {
        let (shell, cluster) = (Shell::new(), FakeRedis::start(1, &[]));
        cluster.set_memory(&format!("aof_enabled:{append_only}"));
        let line =
            format!("--connect redis://{} --read any --consistency eventual", cluster.address(0));
        for command in ["explain", "compare --ops 100 --rounds 2"] {
            let answer = shell.quorate(&format!("{command} {line} --may-lose-writes"));
            assert_eq!(answer.code == Some(1), append_only == 0, "{answer:?}");
        }
    }
}
