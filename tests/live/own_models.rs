//! An object with a model of its own, lines that a test must reach, and shrinking on real nodes.

use std::fs;

use super::left::is_possible;
use super::own_quorums::copy_of;
use super::shell::{Shell, read_json};
use super::suites::with_flaw;

fn edit(shell: &Shell, name: &str, old: &str, new: &str) {
    let text = fs::read_to_string(shell.path(name)).expect("it was copied");
    assert!(text.contains(old), "{name} has no {old}");
    shell.write(name, text.replace(old, new));
}

#[test]
fn the_example_passes_and_its_flawed_twin_fails() {
    if !is_possible() {
        return;
    }
    let shell = copy_of("examples/own-model");
    with_flaw(
        &shell,
        "none",
        "run store.toml --seed 1",
        0,
        &["Linearizable", "reached", "restore"],
    );
    // A stored workload is no reason to run the command in it.
    with_flaw(&shell, "none", &format!("check {}", shell.only_run()), 254, &["--model-command"]);
    edit(&shell, "store.toml", "exec python3", "FLAWED=1 exec python3");
    with_flaw(&shell, "none", "run store.toml --seed 1", 1, &["but your model says"]);
}

#[test]
fn a_model_that_cannot_answer_is_named_before_any_node_starts() {
    if is_possible() {
        let shell = copy_of("examples/own-model");
        edit(&shell, "model.py", "argument[\"by\"]", "argument[\"amount\"]");
        with_flaw(&shell, "none", "run store.toml", 254, &["sorted-set", "KeyError: 'amount'"]);
    }
}

#[test]
fn a_line_that_is_no_longer_reached_passes_no_run_and_makes_a_night_worse() {
    if !is_possible() {
        return;
    }
    let shell = copy_of("examples/own-model");
    let night = "torture store.toml --runs 1 --seed 1 --archive nights";
    with_flaw(&shell, "none", night, 0, &["reached", "snapshot"]);
    edit(&shell, "store.py", "CHANGES_PER_SNAPSHOT = 100", "CHANGES_PER_SNAPSHOT = 10**9");
    with_flaw(&shell, "none", "run store.toml --seed 1", 2, &["snapshot was never reached"]);
    with_flaw(&shell, "none", night, 1, &["is no longer reached", "was never reached"]);
}

/// Shrinks the run of a store with this flaw. The result must fail by that flaw, and pass without it.
fn assert_shrinks(flaw: &str, finding: &str) -> Shell {
    let shell = copy_of("tests/live/flawed");
    with_flaw(&shell, flaw, "run two_faults.toml --seed 1", 1, &[]);
    let shrink = format!("shrink {} --json --save small.toml", shell.only_run());
    let output = shell.command(&shrink).env("QUORATE_FLAW", flaw).output().expect("it starts");
    let result = read_json(&output.stdout);
    println!("{flaw}: {result}");
    assert!(result["finding"].as_str().is_some_and(|id| id.contains(finding)), "{result}");
    assert!(result["faults"].as_array().is_some_and(|faults| faults.len() <= 3), "{result}");
    assert!(result["repeats"]["failures"].as_u64() >= Some(4), "{result}");
    with_flaw(&shell, flaw, "regress small.toml --quick", 1, &[finding]);
    with_flaw(&shell, "none", "regress small.toml --quick", 0, &[]);
    shell
}

#[test]
fn shrink_saves_nothing_that_it_did_not_see_fail() {
    if is_possible() {
        let shell = copy_of("tests/live/flawed");
        edit(&shell, "two_faults.toml", "time_limit = \"20s\"", "time_limit = \"1s\"");
        let line = "shrink two_faults.toml --seed 1 --time-limit 6s --save small.toml";
        with_flaw(&shell, "none", line, 2, &["nothing was saved"]);
        assert!(!shell.path("small.toml").exists());
    }
}

mod slow {
    use super::*;

    #[test]
    fn a_lost_write_after_two_faults_shrinks() {
        if is_possible() {
            let shell = assert_shrinks("loses", "after-crash");
            let line = "regress small.toml --quick";
            with_flaw(&shell, "starves", line, 2, &["but the one that showed the bug had"]);
        }
    }

    #[test]
    fn a_node_failure_after_two_faults_shrinks() {
        if is_possible() {
            assert_shrinks("dies", "node-failure");
        }
    }

    #[test]
    fn a_forbidden_line_shrinks_and_its_fix_is_confirmed_beside_a_known_bug() {
        if !is_possible() {
            return;
        }
        let shell = assert_shrinks("complains", "forbidden-log");
        // The same faults also show the bug `loses`, if they repeat.
        let text =
            with_flaw(&shell, "loses", "regress small.toml --quick", 1, &["another finding"]);
        let is_id = |word: &&str| word.starts_with("two") && word.contains(".after-crash");
        let ids = ["lost-write", "stale-read"].map(|anomaly| {
            let workload = text.split(' ').find(is_id).and_then(|id| id.split('.').next()).unwrap();
            format!(
                "[[known]]\nid = '{workload}.{anomaly}.after-crash'\nreason = 'not fixed yet'\n"
            )
        });
        shell.write("known.toml", ids.concat());
        let line = "regress small.toml --quick --known known.toml";
        with_flaw(&shell, "loses", line, 0, &["other, known findings"]);
        with_flaw(&shell, "loses,complains", line, 1, &[]);
    }
}
