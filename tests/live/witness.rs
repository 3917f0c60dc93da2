//! What a real run sees besides its history is kept: crashes, lasting outages and errors in logs. A fix is confirmed quickly.

use std::fs;
use std::process::Command;

use super::left::is_possible;
use super::own_quorums::copy_of;
use super::shell::{Shell, read_json};

/// `flawed/single.py` with these flaws as `w.toml`, with further lines.
fn single(flaws: &str, lines: &str) -> Shell {
    let shell = copy_of("tests/live/flawed");
    let server = format!("[server]\nstart = 'exec python3 -S -B single.py {flaws}'\nport = 8000\n");
    let http = "[server.http]\nread = 'GET /r/$KEY'\nwrite = 'PUT /r/$KEY $VALUE'\n";
    shell.write("w.toml", format!("{server}{http}[cluster]\nnodes = 1\n{lines}"));
    shell
}

#[track_caller]
fn assert_says(shell: &Shell, line: &str, code: i32, phrases: &[&str]) -> String {
    let text = shell.short(line).ends(code).out.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(phrases.iter().all(|phrase| text.contains(phrase)), "{line}: {text}");
    text
}

#[test]
fn a_crash_hides_no_violation_and_its_identifier_has_no_date() {
    if !is_possible() {
        return;
    }
    let (shell, options) = (
        single("stale exits", "[clients]\nkeys = 1\nmix = { read = 1, write = 1 }"),
        "w.toml --nemesis none --duration 20s",
    );
    assert_says(&shell, &format!("run {options}"), 1, &["n1 exited unexpectedly", "stale-read"]);
    let findings = ["w.node-failure.fatal-no-handle-is-left ✗", "w.stale-read ✗"];
    assert_says(&shell, &format!("torture {options} --runs 1 --shrink-runs 0"), 1, &findings);
}

#[test]
fn an_error_that_a_node_repeats_is_quoted_in_a_pass_and_after_a_short_outage() {
    if !is_possible() {
        return;
    }
    let quote = ["`ERROR cannot trim entry", "times by n1"];
    assert_says(&single("complains", ""), "run w.toml --nemesis none --duration 2s", 0, &quote);
    // On a busy machine, the node needs some seconds to start and log anything.
    let shell = single("stuck", "[clients]\nrestart_timeout = '15s'");
    let text = assert_says(&shell, "run w.toml --nemesis kill --duration 3s --seed 1", 2, &quote);
    assert!(!text.contains("longer run"), "{text}");
}

#[test]
fn a_run_that_the_time_limit_cuts_short_says_what_it_saw() {
    if is_possible() {
        let line = "torture w.toml --nemesis none --duration 10m --time-limit 10s --seed 1";
        assert_says(&single("", ""), line, 2, &["did not end in time. It had", "succeeded"]);
    }
}

#[test]
fn a_store_that_collapses_under_its_load_gets_fewer_clients() {
    if is_possible() {
        assert_says(
            &single("jams", ""),
            "run w.toml --nemesis none --duration 2s",
            2,
            &["--clients 2"],
        );
    }
}

#[test]
fn a_probe_says_which_fault_has_kept_a_node_from_starting() {
    if is_possible() && quorate_nodes::started::power::missing_for_own_disks().is_none() {
        let phrases = ["after a power cut, node n1 exited", "the journal is torn"];
        let text =
            assert_says(&single("torn", ""), "probe w.toml --nemesis power-failure", 1, &phrases);
        assert!(!text.contains("ended early"), "{text}");
    }
}

#[test]
fn a_cluster_that_does_not_start_leaves_its_reports() {
    if !is_possible() {
        return;
    }
    let shell = single("", "");
    let file = fs::read_to_string(shell.path("w.toml")).unwrap();
    shell.write(
        "w.toml",
        file.replace("exec python3 -S -B single.py", "echo no such port; exit 3;"),
    );
    for command in ["run", "probe", "torture --runs 1", "regress"] {
        shell.quorate(&format!("{command} w.toml --junit j.xml --markdown m.md")).ends(254);
        for report in ["j.xml", "m.md"].map(|name| shell.path(name)) {
            assert!(fs::read_to_string(&report).unwrap().contains("no such port"), "{command}");
            fs::remove_file(report).unwrap();
        }
    }
    shell.quorate("regress w.toml --bisect").ends(125);
}

mod at_length {
    use super::{Command, assert_says, copy_of, fs, is_possible, read_json, single};

    #[test(ignore = "takes 3 minutes")]
    fn nodes_that_never_serve_again_are_a_finding_with_their_error_and_a_test() {
        if !is_possible() {
            return;
        }
        let (shell, said) = (single("stuck", ""), ["n1 served no", "`ERROR cannot trim entry"]);
        assert_says(&shell, "run w.toml --nemesis kill --duration 3s --seed 1", 1, &said);
        let campaign = "torture w.toml --nemesis kill --duration 3s --runs 1 --shrink-runs 0";
        assert_says(&shell, campaign, 1, &["w.unavailable.after-crash", said[1], "issue.md"]);
    }

    #[test(ignore = "takes 3 minutes")]
    fn a_node_that_stops_serving_without_any_fault_fails() {
        for (flaw, function) in [("gives-up", "read"), ("read-only", "write")] {
            if is_possible() {
                let said = format!("n1 served no {function} for");
                let line = "run w.toml --nemesis none --duration 3s --rate 300";
                assert_says(&single(flaw, ""), line, 1, &[&said, "without any fault"]);
            }
        }
    }

    #[test(ignore = "takes 3 minutes")]
    fn git_bisect_finds_the_commit_of_a_flaw_beside_one_that_does_not_start() {
        if !is_possible() {
            return;
        }
        let shell = copy_of("tests/live/flawed");
        let file = fs::read_to_string(shell.path("raft.toml")).unwrap();
        shell.write("raft.toml", file.replace("exec ", "QUORATE_FLAW=$(cat flaw) exec "));
        let git = |line: &str| {
            let mut command = Command::new("git");
            command.args(["-c", "user.name=test", "-c", "user.email=test@localhost"]);
            let output =
                command.args(line.split(' ')).current_dir(shell.path("")).output().unwrap();
            String::from_utf8_lossy(&output.stdout).into_owned()
        };
        git("init");
        let flaws = [
            "none",
            "none",
            "none",
            "unknown",
            "none",
            "endless-lease",
            "endless-lease",
            "endless-lease",
        ];
        for (number, flaw) in flaws.into_iter().enumerate() {
            shell.write("flaw", flaw);
            git("add flaw");
            git(&format!("commit --allow-empty -m number-{number}"));
        }
        shell.quorate("torture raft.toml --time-limit 2m --fail-fast --shrink-runs 0").ends(1);
        git("bisect start HEAD HEAD~7");
        let test = "regress torture/findings/raft.stale-read.toml --quick --bisect";
        let said = git(&format!("bisect run {} {test}", env!("CARGO_BIN_EXE_quorate")));
        let (_, culprit) = said.split_once("is the first bad commit").expect(&said);
        assert!(culprit.contains("number-5"), "{said}");
    }

    #[test(ignore = "takes 3 minutes")]
    fn a_night_reuses_the_quorums_of_the_same_build_and_only_has_the_chosen_activities() {
        if !is_possible() {
            return;
        }
        let shell = copy_of("tests/live/flawed");
        let night = "torture dynamo.toml --runs 12 --shard 1/12 --archive nights --seed 1";
        for (number, (label, is_reused)) in
            [("a", false), ("a", true), ("b", false)].into_iter().enumerate()
        {
            let store = format!("--store night-{number}");
            let text = assert_says(&shell, &format!("{night} {store} --label {label}"), 0, &[]);
            assert_eq!(text.contains("with the same build and settings"), is_reused, "{text}");
            shell.quorate(&format!("merge night-{number} --archive nights"));
        }
        let called =
            shell.quorate("torture raft.toml --activity replication --runs 3 --duration 4s --json");
        let json = read_json(called.out.as_bytes());
        let activities = json["episodes"].as_array().unwrap().iter().map(|own| &own["activity"]);
        assert_eq!(activities.collect::<Vec<_>>(), ["replication"], "{json}");
        for seed in 1..=3 {
            let variant =
                fs::read_to_string(shell.path(&format!("torture/runs/{seed}/workload.toml")));
            assert!(variant.unwrap().contains("Episodes of replication"));
        }
    }
}
