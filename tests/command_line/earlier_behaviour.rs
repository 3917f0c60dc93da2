//! `QUORATE_COMPAT` restores what an earlier release did. Where it can, a test compares with a file of that release.

use std::fs;

use serde_json::{Value, json};

use super::releases::of_release;
use super::{Shell, project};

const SECOND: &str = "7e51d23";

fn read(shell: &Shell, path: &str) -> String {
    fs::read_to_string(shell.path(path)).expect("it is readable")
}

/// The history of a new run, which is then replayed without the variable.
fn history(shell: &Shell, compat: &str, options: &str) -> String {
    let called = shell.quorate_as(compat, &format!("run {options} --record-only --quiet")).ends(0);
    let run = shell.only_run();
    shell.quorate(&format!("replay {run}")).ends(0);
    let history = read(shell, &format!("{run}/history.jsonl"));
    assert!(history.lines().count() > 10, "{called:#?}");
    fs::remove_dir_all(shell.path("store")).expect("it can be removed");
    history
}

#[test]
fn only_a_release_can_be_asked_for_and_the_last_one_is_the_default() {
    let shell = Shell::new();
    let error = shell.quorate_as("7e51d24", "workloads").ends(254).err;
    assert!(
        error.contains(
            "found `7e51d24`; expected dff405d, 7e51d23, 6f2761d, a3ca010, 5447476 or ccf41c1"
        ),
        "{error}"
    );
    for call in
        ["compare --like cassandra --read all --nemesis healthy --dry-run", "explain cassandra"]
    {
        let [usual, last, second] = ["", "6f2761d", SECOND].map(|compat| {
            let mut command = shell.command(call);
            command.env("QUORATE_COMPAT", compat).env_remove("QUORATE_LINES");
            String::from_utf8(command.output().unwrap().stdout).unwrap()
        });
        assert!(usual == last && usual != second, "{call}: {usual}\n{second}");
    }
}

#[test]
fn a_comparison_has_the_columns_and_the_figures_of_the_release() {
    for release in [SECOND, "6f2761d"] {
        let shell = of_release(release);
        let call = "compare --protocol lww --n 3 --r 1,2 --w 2 --ops 50 --rounds 2 --csv new.csv";
        shell.quorate_as(release, call);
        assert_eq!(read(&shell, "new.csv"), read(&shell, "stored/compare.csv"), "{release}");
    }
}

#[test]
fn a_paced_comparison_still_finds_a_violation() {
    let shell = of_release(SECOND);
    let call = "compare inputs/mutant.toml --conditions healthy --ops 300 --rounds 3";
    assert!(shell.quorate_as(SECOND, call).ends(1).out.contains("quorate check"));
}

/// The protocol, N, R and W of each row.
fn rows(compat: &str, options: &str) -> Value {
    let call = format!("compare {options} --conditions healthy --ops 20 --rounds 1 --json");
    let called = Shell::new().quorate_as(compat, &call);
    let result: Value = serde_json::from_str(&called.out).expect("it is JSON");
    let cells = result["cells"].as_array().unwrap_or_else(|| panic!("{called:#?}"));
    let row =
        |cell: &Value| ["protocol", "n", "r", "w"].map(|it| cell["configuration"][it].clone());
    cells.iter().map(|cell| json!(row(cell))).collect()
}

#[test]
fn all_is_a_level_and_sizes_belong_to_the_protocol_beside_a_database() {
    for system in ["cassandra", "scylla"] {
        let options = format!("--like {system} --n 5 --read all --write one");
        assert_eq!(rows(SECOND, &options), json!([["abd", 5, 3, 3], ["lww", 3, 3, 1]]));
    }
    assert_eq!(rows("", "--like cassandra --n 5"), json!([["lww", 5, 3, 3]]));
    // The database has no use for these sizes, so no release contradicts the other.
    for compat in ["", SECOND] {
        let expected = json!([["abd", 3, 2, 2], ["abd", 5, 3, 3], ["lww", 3, 2, 2]]);
        assert_eq!(rows(compat, "--like cassandra --rf 3 --n 3,5"), expected);
    }
}

#[test]
fn a_converted_table_has_the_columns_and_the_cells_of_the_release() {
    for release in [SECOND, "6f2761d"] {
        let shell = of_release(release);
        shell.quorate_as(release, "convert stored/runs/stale/history.jsonl new.csv").ends(0);
        assert_eq!(read(&shell, "new.csv"), read(&shell, "stored/histories/stale.csv"));
        let event = |kind| json!({ "process": 0, "type": kind, "f": "write", "value": "=1+1" });
        shell.write("formula.jsonl", format!("{}\n{}\n", event("invoke"), event("ok")));
        shell.quorate_as(release, "convert formula.jsonl formula.csv").ends(0);
        assert_eq!(read(&shell, "formula.csv").contains(",=1+1,"), release == SECOND);
    }
}

#[test]
fn a_verdict_has_version_1_and_a_test_case_no_class() {
    for compat in ["", SECOND] {
        let shell = Shell::new();
        let printed = shell.quorate_as(compat, "run --ops 300 --seed 1 --json").ends(0).json();
        let run = shell.only_run();
        assert_eq!(printed["version"] == 1, compat == SECOND);
        assert_eq!(printed["version"], shell.json(&format!("{run}/verdict.json"))["version"]);
        // Whoever reads the run may ask for another release than its writer.
        for reader in ["", SECOND] {
            shell.quorate_as(reader, &format!("report {run} -o page.html --junit run.xml")).ends(0);
            let junit = read(&shell, "run.xml");
            assert!(junit.contains("<testcase ") && !junit.contains("<error"), "{junit}");
            assert_eq!(junit.contains("classname"), reader != SECOND, "{junit}");
        }
    }
}

#[test]
fn a_run_of_caspaxos_is_replayed_with_the_proposer_that_made_it() {
    for release in [SECOND, "6f2761d"] {
        let shell = of_release(release);
        for compat in ["", SECOND] {
            shell.quorate_as(compat, "replay stored/runs/caspaxos").ends(0);
        }
    }
}

#[test]
fn a_seed_of_caspaxos_gives_the_history_of_the_release() {
    let options = "workloads/protocols/caspaxos.toml --ops 20 --keys 1 --clients 3 --seed 1";
    for release in [SECOND, "6f2761d"] {
        let shell = of_release(release);
        let stored = read(&shell, "stored/runs/caspaxos/history.jsonl");
        assert_eq!(history(&shell, release, options), stored, "{release}");
    }
}

#[test]
fn caspaxos_is_linearizable_without_batching() {
    let shell = Shell::new();
    let text = fs::read_to_string(project("workloads/protocols/caspaxos.toml")).unwrap();
    shell.write("w.toml", text.replacen("[cluster]", "[cluster]\nbatching = false", 1));
    shell.quorate("torture w.toml --runs 6 --ops 300").ends(0);
}

#[test]
fn simulated_clusters_have_the_settings_of_the_release() {
    for (options, setting) in [
        ("--protocol abd --n 3 --r 3 --w 1", "query = \"write-quorum\""),
        ("--like cassandra", "write_back_on = \"always\""),
        ("--protocol caspaxos", "batching = false"),
    ] {
        for compat in ["", SECOND] {
            let shell = Shell::new();
            shell
                .quorate_as(
                    compat,
                    &format!("run {options} --ops 50 --nemesis none --seed 1 --record-only"),
                )
                .ends(0);
            let workload = read(&shell, &format!("{}/workload.toml", shell.only_run()));
            assert_eq!(workload.contains(setting), compat == SECOND, "{workload}");
        }
    }
}

#[test]
fn names_are_taken_as_they_are_written() {
    let shell = Shell::new();
    shell.write("rtt.csv", "rtt_ms,a,A,b\na,1,20,30\nA,20,1,40\nb,30,40,1\n");
    let call = "compare --n 3 --latencies rtt.csv --conditions healthy --ops 30 --rounds 1 --json";
    let result = shell.quorate_as(SECOND, call).json();
    assert_eq!(result["cells"][0]["zones"].as_array().map(Vec::len), Some(3), "{result}");
    for (compat, first) in [("", "n1"), (SECOND, "3")] {
        let result = shell.quorate_as(compat, "explain --search 3 --json").ends(0).json();
        assert_eq!(result["best"]["reads"][0]["quorum"][0], first, "{result}");
    }
}
