//! Campaigns: their stores, resuming, sharding, and shrinking what they find.

use std::collections::BTreeMap;
use std::fs;
use std::process::Command;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::Shell;
use crate::size::all_or_each;

/// A workload with R = W = 1, which shows stale reads at once.
pub(super) const STALE: &str = "expect = \"linearizable\"\n\
    [cluster]\nprotocol = \"lww\"\nnodes = 3\nr = 1\nw = 1\n\
    [clients]\ncount = 4\nkeys = 2\n\
    [[nemesis]]\nfault = \"partition\"\n";

/// The rows of a store by trial, without the field that depends on the order in which trials finish.
fn rows(shell: &Shell, store: &str) -> BTreeMap<u64, Value> {
    let text = fs::read_to_string(shell.path(&format!("{store}/rows.jsonl"))).expect("a store");
    let mut rows = BTreeMap::new();
    for line in text.lines() {
        let mut row: Value = serde_json::from_str(line).expect("a line is JSON");
        row.as_object_mut().expect("a line is an object").remove("new");
        let trial = row["trial"].as_u64().expect("a trial has a number");
        assert_eq!(rows.insert(trial, row), None, "trial {trial} is duplicated");
    }
    rows
}

#[test]
fn a_campaign_resumes_where_it_stopped() {
    let shell = Shell::new();
    let of = |runs: u32| format!("torture --runs {runs} --ops 100 --store s --json");
    let result = shell.quorate(&of(6)).ends(0).json();
    assert_eq!((&result["trials"], &result["as_expected"]), (&6.into(), &true.into()));
    let before = fs::read(shell.path("s/rows.jsonl")).expect("a store");
    let result = shell.quorate(&of(9)).ends(0).json();
    assert_eq!(result["trials"], 9);
    let after = fs::read(shell.path("s/rows.jsonl")).expect("a store");
    assert!(after.starts_with(&before), "existing rows are kept");
    assert_eq!(rows(&shell, "s").into_keys().collect::<Vec<_>>(), (0..9).collect::<Vec<_>>());
    let other = shell.quorate("torture --runs 9 --ops 101 --store s").ends(254);
    let problem =
        "s is the store of another campaign: its number of operations is 100, not 101; expected";
    assert!(other.err.contains(problem), "{}", other.err);
}

#[test]
fn a_campaign_with_findings_appends_one_summary() {
    const EARLIER: &str = "an earlier step\n";
    for archive in ["", " --archive nights"] {
        let shell = Shell::new();
        shell.write("s.md", EARLIER);
        let options = "--runs 3 --ops 200 --seed 1 --expect linearizable --markdown s.md";
        shell.quorate(&format!("torture -n 3 -r 1 -w 1 {options}{archive}")).ends(1);
        let summary = fs::read_to_string(shell.path("s.md")).unwrap();
        let is_headline = |line: &&str| line.starts_with('#') && line.contains('\u{2717}');
        assert!(summary.starts_with(EARLIER), "{summary}");
        assert_eq!(summary.lines().filter(is_headline).count(), 1, "{summary}");
    }
}

#[test]
fn shrinking_that_runs_out_of_time_says_so_and_prints_no_huge_script() {
    let shell = Shell::new();
    let run = "run kafka --rf 3 --acks 1 --ops 8000 --seed 1 --expect linearizable --nemesis partition,power-failure";
    shell.quorate(run).ends(1);
    let early = shell.quorate("shrink --time-limit 1ms --save early.toml").ends(0);
    assert!(early.err.contains("only partly shrunk"), "{early:#?}");
    assert!(early.out.contains("more lines in the saved file)"), "{early:#?}");
    let whole = shell.quorate("shrink x-lost-write --time-limit 1h").ends(0);
    assert!(!whole.err.contains("partly") && !whole.out.contains("more line"), "{whole:#?}");
}

#[test]
fn a_script_that_loses_a_write_is_shrunk_to_a_loss() {
    let shell = Shell::new();
    let shrunk = shell.quorate("shrink x-lost-write").ends(0);
    assert!(shrunk.out.contains("the acknowledged write of 1 is lost"), "{shrunk:#?}");
    let again = shell.quorate("run x-lost-write-shrunk.toml").ends(0);
    assert!(again.out.contains("lost-write on key 0"), "{again:#?}");
}

#[test]
fn compare_reports_each_zone_separately() {
    let shell = Shell::new();
    shell.write("rtt.csv", "from,to,rtt_ms\nhere,here,1\nhere,there,60\nthere,there,1\n");
    let call = "compare --protocol lww --n 3 --r 2 --w 2 --latencies rtt.csv --rounds 2 --ops 300 \
                --nemesis healthy";
    let called = shell.quorate(&format!("{call} --csv c.csv")).ends(0);
    for (zone, from, to) in [("here", 1.0, 5.0), ("there", 60.0, 65.0)] {
        let row = called.out.lines().find(|line| line.contains(&format!(", {zone} ")));
        let fields: Vec<&str> =
            row.expect("it has a row").rsplit(", ").next().unwrap().split_whitespace().collect();
        let median: f64 = fields[1].parse().expect("a time");
        assert!((from..to).contains(&median), "{zone}: {fields:?}");
    }
    let csv = fs::read_to_string(shell.path("c.csv")).expect("it is written");
    assert_eq!(csv.lines().count(), 4, "a header, all clients, and each zone: {csv}");
    let json = shell.quorate(&format!("{call} --json")).ends(0).json();
    assert_eq!(json["cells"][0]["zones"][1]["zone"], "there");
}

#[test]
fn reads_of_fallback_nodes_do_not_refute_convergence() {
    // The search of this seed has a network so lossy that fallback nodes answer some final reads.
    Shell::new().quorate("torture riak --runs 1 --seed 3 --expect promise").ends(0);
}

#[test]
fn shards_run_the_same_trials_as_one_machine() {
    let shell = Shell::new();
    let call = |more: &str| {
        let common = "torture --runs 10 --ops 60 --quiet --seed 0x3";
        shell.quorate(&format!("{common} {more}")).ends(0)
    };
    call("--store whole");
    let mut shards = BTreeMap::new();
    for number in 1..=3 {
        call(&format!("--store part{number} --shard {number}/3"));
        shards.extend(rows(&shell, &format!("part{number}")));
    }
    assert_eq!(shards, rows(&shell, "whole"));
    assert_eq!(shards[&4]["seed"], 7);
}

#[test]
fn a_finding_is_shrunk_to_a_workload_that_reproduces_it() {
    let shell = Shell::new();
    shell.write("one.toml", STALE);
    let files = "--junit t.xml --markdown t.md --json";
    let called = shell.quorate(&format!("torture one.toml --runs 8 --ops 300 --store s {files}"));
    let result = called.ends(1).json();
    let groups = result["groups"].as_array().expect("groups");
    let group = groups.iter().find(|group| group["is_failure"] == true).expect("a failure");
    let file = group["file"].as_str().expect("a file");
    let anomaly = group["finding"].as_str().expect("a name");
    let run = shell.quorate(&format!("run {file} --json")).ends(0).json();
    assert_eq!(run["expected"], anomaly);
    assert_eq!(run["violations"][0]["anomaly"], anomaly);
    let script = fs::read_to_string(shell.path(file)).expect("it is saved");
    let count = |word: &str| script.lines().filter(|line| line.contains(word)).count();
    assert!(count(": read") + count(": write") <= 10, "{script}");
    let junit = fs::read_to_string(shell.path("t.xml")).expect("it is written");
    assert!(junit.contains("<failure") && junit.contains(anomaly), "{junit}");
    let markdown = fs::read_to_string(shell.path("t.md")).expect("it is written");
    assert!(markdown.starts_with("### ✗ Not linearizable: "), "{markdown}");
    assert!(markdown.contains("`quorate regress s/findings/"), "{markdown}");
    // A campaign that expects an anomaly succeeds if it shows up once.
    shell.write("two.toml", STALE.replace("linearizable", anomaly));
    shell.quorate("torture two.toml --runs 8 --ops 300 --store two --quiet").ends(0);
    shell.write("three.toml", STALE.replace("linearizable", "lost-cas"));
    shell.quorate("torture three.toml --runs 4 --ops 30 --store three --quiet").ends(1);
}

#[test]
fn runs_and_workloads_with_a_seed_can_be_shrunk() {
    let shell = Shell::new();
    shell.write("one.toml", STALE);
    shell.quorate("run one.toml --ops 300 --seed 3").ends(1);
    let run = shell.only_run();
    let result = shell.quorate(&format!("shrink {run} --save a.toml --json")).ends(0).json();
    assert!(result["after"]["ops"].as_u64() < result["before"]["ops"].as_u64());
    assert_eq!(result["picture"], "a.svg");
    let picture = fs::read_to_string(shell.path("a.svg")).expect("it is drawn");
    let title = format!(">{} on key ", result["anomaly"].as_str().expect("a name"));
    assert!(picture.contains("class=\"message ") && picture.contains(&title), "{picture}");
    shell.quorate("run a.toml --quiet").ends(0);
    let text = shell.quorate("shrink a.toml --save b.toml").ends(0);
    assert!(
        text.out.contains("\npicture      b.svg\nreproduce    quorate run b.toml"),
        "{}",
        text.out
    );
    let short = fs::read_to_string(shell.path("b.toml")).expect("it is saved");
    let long = fs::read_to_string(shell.path("a.toml")).expect("it is saved");
    assert!(short.lines().count() <= long.lines().count());
    let refused = shell.quorate("shrink one.toml").ends(254);
    assert!(refused.err.contains("expected --seed"), "{}", refused.err);
    shell.write("kept.toml", STALE.replace(" = 1", " = 2").replace("lww", "abd"));
    let kept = shell.quorate("shrink kept.toml --seed 1").ends(1);
    assert!(kept.out.contains("no register shows a violation with this seed"), "{}", kept.out);
}

#[test]
fn merged_shards_equal_the_whole_campaign() {
    let shell = Shell::new();
    shell.write("one.toml", STALE);
    let call = |more: &str| {
        shell
            .quorate(&format!("torture one.toml --runs 6 --ops 120 --seed 1 --quiet {more}"))
            .ends(1)
    };
    call("--store whole");
    call("--store a --shard 1/2");
    call("--store b --shard 2/2");
    let merged = shell.quorate("merge a b b --into all --json").ends(1).json();
    let whole = shell.json("whole/result.json");
    for name in ["trials", "ops", "covered", "as_expected"] {
        assert_eq!(merged[name], whole[name], "{name}");
    }
    assert_eq!(rows(&shell, "all"), rows(&shell, "whole"));
    shell.quorate("torture --runs 2 --ops 50 --seed 1 --quiet --store other").ends(0);
    let refused = shell.quorate("merge a other --into more").ends(254);
    assert!(refused.err.contains("other is the store of another campaign"), "{}", refused.err);
    let refused = shell.quorate("merge a --into all").ends(254);
    assert!(refused.err.contains("all already exists"), "{}", refused.err);
}

#[test]
fn compare_prints_a_recommendation_and_writes_csv_html_and_json() {
    let shell = Shell::new();
    let call = "compare --protocol lww --n 3 --r all --w all --rounds 3 --ops 200";
    let called = shell.quorate(&format!("{call} --csv c.csv --html c.html")).ends(0);
    assert!(called.out.lines().all(|line| line.chars().count() <= 80), "{}", called.out);
    assert!(called.out.contains("6 configurations kept their guarantees, and 3 guarantee nothing"));
    assert!(called.flat().contains("one node is isolated"), "{}", called.out);
    assert!(
        called.out.starts_with("✓ Recommended: lww with N = 3, R = 2, W = 2"),
        "{}",
        called.out
    );
    let csv = fs::read_to_string(shell.path("c.csv")).expect("it is written");
    let lines: Vec<usize> = csv.lines().map(|line| line.split(',').count()).collect();
    assert_eq!(lines, vec![lines[0]; 28]);
    let html = fs::read_to_string(shell.path("c.html")).expect("it is written");
    assert_eq!(html.matches("class=\"heat\"").count(), 15);
    assert!(!html.contains("http") && !html.contains("<script"));
    let json = shell.quorate(&format!("{call} --nemesis healthy --json")).ends(0).json();
    let cells = json["cells"].as_array().expect("cells");
    assert_eq!(cells.len(), 9);
    assert!(cells.iter().any(|cell| cell["on_pareto_front"] == true));
    let like = "compare --like cassandra --rf 3 --read ONE --write QUORUM --nemesis healthy";
    shell.quorate(&format!("{like} --rounds 3 --ops 100 --quiet")).ends(1);
    shell.quorate("compare --r 4 --n 3").ends(254);
    shell.quorate("compare --nemesis stormy").ends(254);
}

#[test]
fn torture_quotes_the_detection_rate_of_a_calibration() {
    let shell = Shell::new();
    let common = "--ops 200 --seed 1";
    let mutants = "--mutants no-write-back,write-quorum-off-by-one --runs 10 --max-runs 200";
    let workload = super::project("workloads/first-steps/majority-abd.toml");
    let call = format!("calibrate {workload} {mutants} {common} --save c.json --json");
    let result = shell.quorate(&call).ends(0).json();
    assert_eq!(result["survivors"], Value::Array(Vec::new()));
    assert_eq!(result["mutants"].as_array().map(Vec::len), Some(2));
    let called = shell.quorate(&format!("torture --runs 5 {common} --calibration c.json")).ends(0);
    assert!(called.out.contains("a bug of class quorum would"), "{}", called.out);
    shell.quorate("calibrate --mutants bumblebee").ends(254);
}

#[test]
fn every_simulated_database_passes_its_campaign() {
    for cluster in all_or_each(crate::next::clusters(), 3) {
        let called = crate::next::pasted(
            &Shell::new(),
            &format!("torture {cluster} --expect promise --runs 10 --seed 1"),
        );
        let has_no_guarantee =
            called.code == Some(2) && called.out.contains("nothing is guaranteed by");
        assert!(called.code == Some(0) || has_no_guarantee, "{cluster}: {called:#?}");
    }
}

mod slow {
    use super::*;

    #[cfg(unix)]
    #[test]
    fn a_killed_campaign_loses_only_its_unfinished_trials() {
        let shell = Shell::new();
        let campaign = "torture --runs 60 --ops 400 --seed 1 --jobs 2 --quiet --store s";
        let mut child = shell.command(campaign).spawn().expect("it starts");
        let deadline = Instant::now() + Duration::from_secs(60);
        let lines =
            || fs::read_to_string(shell.path("s/rows.jsonl")).map_or(0, |s| s.lines().count());
        while lines() < 10 {
            assert!(Instant::now() < deadline, "nothing is stored");
            sleep(Duration::from_millis(1));
        }
        let mut kill = Command::new("kill");
        assert!(kill.args(["-KILL", &child.id().to_string()]).status().expect("a kill").success());
        child.wait().expect("it ends");
        // Simulates a kill in the middle of a line.
        let mut text = fs::read_to_string(shell.path("s/rows.jsonl")).expect("a store");
        text += "{\"trial\":1000,";
        shell.write("s/rows.jsonl", text);
        shell.quorate(campaign).ends(0);
        let again = rows(&shell, "s");
        shell.quorate(&campaign.replace("--store s", "--store fresh")).ends(0);
        assert_eq!(again, rows(&shell, "fresh"));
        assert_eq!(again.len(), 60);
    }
}
