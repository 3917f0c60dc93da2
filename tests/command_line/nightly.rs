//! Incomplete campaigns (interrupted, out of time, or with missing shards) never succeed.

use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use serde_json::Value;

use super::interrupted::{finish, signal};
use super::{Called, Shell};
use crate::size::full_or;

const CAMPAIGN: &str = "torture --ops 60 --seed 5";

fn first_line(called: &Called) -> &str {
    called.out.lines().next().unwrap_or_default()
}

/// Number of runs in a store.
fn rows(shell: &Shell, store: &str) -> usize {
    fs::read_to_string(shell.path(store).join("rows.jsonl")).map_or(0, |text| text.lines().count())
}

/// Starts a campaign that would take days, and sends it a signal after a few runs.
fn interrupted(shell: &Shell, options: &str, store: &str, name: &str) -> Called {
    let call = format!("{CAMPAIGN} --runs 1000000000 --store {store} {options}");
    let child = shell.command(&call).spawn().expect("it starts");
    let deadline = Instant::now() + Duration::from_secs(120);
    while rows(shell, store) < 3 {
        assert!(Instant::now() < deadline, "nothing is stored");
        sleep(Duration::from_millis(1));
    }
    signal(&child, name);
    finish(child)
}

#[test]
fn an_interrupted_campaign_is_inconclusive_in_every_output() {
    for name in ["-INT", "-TERM"] {
        let shell = Shell::new();
        let called = interrupted(&shell, "--junit t.xml --markdown t.md", "s", name).ends(2);
        let headline = first_line(&called);
        assert!(headline.starts_with("? Inconclusive: interrupted after "), "{headline}");
        assert!(headline.ends_with(" of 1,000,000,000 runs"), "{headline}");
        let read = |file: &str| fs::read_to_string(shell.path(file)).expect("it is written");
        let junit = read("t.xml");
        assert!(junit.contains("<error message=\"? Inconclusive: interrupted"), "{junit}");
        assert!(read("t.md").starts_with(&format!("### {headline}\n")), "{}", read("t.md"));
        let result = shell.json("s/result.json");
        assert_eq!(result["headline"]["mark"], "inconclusive");
        assert_eq!(result["as_expected"], Value::Null);
        // The campaign is complete if fewer runs are requested.
        let enough = format!("{CAMPAIGN} --runs 3 --store s");
        // The interrupted command may already have made these runs.
        let line = first_line(&shell.quorate(&enough)).to_owned();
        assert!(line.starts_with("✓ Linearizable in ") || line.contains("nothing ran"), "{line}");
        shell.quorate("merge s --into whole").ends(0);
    }
}

#[test]
fn a_violation_outranks_an_interruption() {
    let shell = Shell::new();
    shell.write("one.toml", super::campaigns::STALE);
    let call = "torture one.toml --ops 300 --runs 1000000000 --store s --seed 1 --archive nights";
    let child = shell.command(call).spawn().expect("it starts");
    let deadline = Instant::now() + Duration::from_secs(120);
    let found =
        || fs::read_to_string(shell.path("s/rows.jsonl")).is_ok_and(|s| s.contains("stale"));
    while !found() {
        assert!(Instant::now() < deadline, "nothing is found");
        sleep(Duration::from_millis(1));
    }
    signal(&child, "-INT");
    let called = finish(child).ends(1);
    assert!(first_line(&called).starts_with("✗ "), "{}", called.out);
    assert!(called.out.contains("\nincomplete   interrupted after "), "{}", called.out);
    // Its findings are not shrunk, so their names must not be accepted yet.
    assert!(called.flat().contains("may still change") && !called.out.contains("quorate accept"));
}

#[test]
fn a_merged_campaign_needs_every_shard() {
    let shell = Shell::new();
    let part = |number: u32, runs: u32, code: i32| {
        let call = format!("{CAMPAIGN} --runs {runs} --shard {number}/4 --store p{number}");
        first_line(&shell.quorate(&call).ends(code)).to_owned()
    };
    let merge = |parts: &str, into: &str, code: i32| {
        let call = format!("merge {parts} --into {into} --junit {into}.xml");
        first_line(&shell.quorate(&call).ends(code)).to_owned()
    };
    // With three runs, the fourth shard is empty.
    assert_eq!(part(1, 3, 0), "✓ Linearizable in 1 run of shard 1/4");
    part(2, 3, 0);
    part(3, 3, 0);
    assert_eq!(part(4, 3, 2), "? Inconclusive: no runs were requested");
    let expected = "? Inconclusive: 1 of 4 shards is present; missing: 2 to 4";
    assert_eq!(merge("p1 p1", "one", 2), expected);
    let junit = fs::read_to_string(shell.path("one.xml")).expect("it is written");
    assert!(junit.contains("<error message=\"? Inconclusive: 1 of 4 shards"), "{junit}");
    let expected = "? Inconclusive: 3 of 4 shards are present; missing: 2";
    assert_eq!(merge("p1 p3 p4", "three", 2), expected);
    assert_eq!(merge("p1 p2 p3 p4 p2", "all", 0), "✓ Linearizable in 3 runs");
    // A merged store counts as the shards it was made from.
    assert_eq!(merge("three p2", "again", 0), "✓ Linearizable in 3 runs");
    // One shard has more runs than the others. Its only run with a power failure is inconclusive.
    assert!(part(1, 9, 2).contains("with the fault `power failure`"));
    let expected = "? Inconclusive: shards 2 to 4 are incomplete: 5 of 9 runs";
    assert_eq!(merge("p1 p2 p3 p4", "longer", 2), expected);
}

#[test]
fn an_interrupted_shard_is_incomplete_until_it_is_resumed() {
    let shell = Shell::new();
    let first = format!("{CAMPAIGN} --runs 8 --shard 1/2 --store a");
    shell.quorate(&first).ends(0);
    interrupted(&shell, "--shard 2/2", "b", "-INT").ends(2);
    let called = shell.quorate("merge a b --into short").ends(2);
    let headline = first_line(&called);
    assert!(headline.starts_with("? Inconclusive: shards 1, 2 are incomplete: "), "{headline}");
    // Any number of runs may have ended before the signal, and a command that has none left does not pass.
    let runs = 2 * (rows(&shell, "b") + 1).max(20);
    for (shard, store) in [(1, "a"), (2, "b")] {
        shell
            .quorate(&format!("{CAMPAIGN} --runs {runs} --shard {shard}/2 --store {store}"))
            .ends(0);
    }
    shell.quorate("merge a b --into whole").ends(0);
}

#[test]
fn campaign_results_do_not_depend_on_the_number_of_jobs() {
    let shell = Shell::new();
    shell.write("one.toml", super::campaigns::STALE);
    shell.write("raft.toml", "[cluster]\nprotocol = \"raft\"\nmutant = \"keeps-conflicts\"");
    let result = |jobs: u32| {
        let call = format!(
            "torture one.toml raft.toml --ops 120 --runs {} --seed 1 --jobs {jobs} --store s{jobs}",
            full_or(40, 6)
        );
        shell.quorate(&call).ends(1);
        let text = fs::read_to_string(shell.path(&format!("s{jobs}/result.json")));
        text.expect("it is written").replace(&format!("s{jobs}/"), "")
    };
    assert_eq!(result(1), result(5));
}

mod slow {
    use super::*;

    #[test]
    fn a_time_limit_is_inconclusive_only_if_runs_were_requested() {
        let shell = Shell::new();
        shell.quorate(&format!("{CAMPAIGN} --time-limit 3s --store timed")).ends(0);
        let both = format!("{CAMPAIGN} --time-limit 3s --runs 1000000000 --store both");
        let called = shell.quorate(&both).ends(2);
        let headline = first_line(&called);
        assert!(headline.starts_with("? Inconclusive: time limit reached after "), "{headline}");
        shell.quorate(&format!("{CAMPAIGN} --runs 0 --store none")).ends(254);
        assert!(!shell.path("none").exists(), "a store was created");
    }

    #[test]
    fn calibrate_compare_and_prove_stop_on_ctrl_c() {
        let calls = [
            ("calibrate --ops 20000 --runs 100000", "Inconclusive: interrupted after "),
            ("compare --n 5 --r all --w all --rounds 500 --ops 200000", ""),
            ("prove --protocol abd --writers 2 --readers 2 --ops-per-client 2 --crashes 1", ""),
        ];
        for (call, expected) in calls {
            let shell = Shell::new();
            let child = shell.command(call).spawn().expect("it starts");
            sleep(Duration::from_secs(3));
            signal(&child, "-INT");
            let asked = Instant::now();
            let called = finish(child).ends(2);
            // The whole work would take hours. A tighter limit would measure the load of the machine.
            assert!(asked.elapsed() < Duration::from_secs(300), "{call}: {:?}", asked.elapsed());
            assert!(called.out.contains(expected), "{}", called.out);
        }
    }
}
