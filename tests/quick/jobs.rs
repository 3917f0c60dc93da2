//! The program does each job of the README from start to end, once for settings that hold and once for settings that do not.

use std::fs;

use crate::shell::{Shell, project};

#[test]
fn a_configuration_is_validated_in_theory_and_under_faults() {
    for (level, code) in [("QUORUM", 0), ("ONE", 1)] {
        let shell = Shell::new();
        let cluster = format!("cassandra --rf 3 --read {level} --write {level}");
        shell.quorate(&format!("explain {cluster} --consistency weakly-regular")).ends(code);
        let run = format!("run {cluster} --nemesis partition --seed 1 --json");
        let verdict = shell.quorate(&run).ends(code).json();
        assert_eq!(verdict["violations"].to_string().contains("stale-read"), code == 1);
        let run = shell.only_run();
        assert_eq!(shell.json(&format!("{run}/verdict.json"))["headline"], verdict["headline"]);
        assert!(shell.path(&format!("{run}/report.html")).is_file());
        shell.quorate(&format!("check {run}/history.jsonl")).ends(code);
    }
}

#[test]
fn a_weakness_in_a_repository_is_named_with_its_line() {
    let shell = Shell::new();
    shell.quorate("init --examples").ends(0);
    shell.quorate("explain --from examples/repository/main").ends(0);
    let said = shell.quorate("explain --from examples/repository/pull-request").ends(1).out;
    assert!(
        said.contains("kafka/orders.yaml:11") && said.contains("min.insync.replicas=2"),
        "{said}"
    );
}

#[test]
fn a_night_catches_a_mutant_and_the_next_night_confirms_its_fix() {
    let shell = Shell::new();
    let night = |bug: &str, seed: u32, code| {
        shell.write("w.toml", format!("[cluster]\nprotocol = 'abd'\n{bug}\n[clients]\nkeys = 1\n"));
        let options = "--runs 6 --ops 200 --archive nights --junit night.xml --json";
        let result =
            shell.quorate(&format!("torture w.toml --seed {seed} {options}")).ends(code).json();
        assert_eq!(
            fs::read_to_string(shell.path("night.xml")).unwrap().contains("<failure"),
            code == 1
        );
        result
    };
    let failed = night("mutant = 'reuses-version'", 1, 1);
    let id = failed["findings"][0]["id"].as_str().unwrap();
    shell.quorate(&format!("regress nights/findings/{id}.toml")).ends(1);
    let fixed = night("", 100, 0);
    assert!(
        fixed["regressions"].as_array().unwrap().iter().any(|test| test["id"] == id),
        "{fixed:#}"
    );
    assert!(shell.path("nights/index.html").is_file());
}

#[test]
fn a_comparison_recommends_quorums_that_overlap() {
    let shell = Shell::new();
    let compare = "compare --protocol lww --n 3 --r 1,2 --ops 200 --rounds 2 --nemesis healthy --consistency weakly-regular";
    let result = shell.quorate(&format!("{compare} --w 1,2 --svg chart.svg --json")).ends(0).json();
    assert_eq!(result["recommendation"]["configuration"]["settings"], "R = 2, W = 2");
    assert_eq!(result["recommendation"]["fastest"]["settings"], "R = 1, W = 1");
    assert_eq!(result["cells"][0]["anomalies"][0], "stale-read");
    assert!(shell.path("chart.svg").is_file());
    shell.quorate(&format!("{compare} --w 2 --failures 2")).ends(1);
}

#[test]
fn every_way_to_check_a_history_rejects_a_stale_read() {
    let shell = Shell::new();
    for (history, code) in [("linearizable/abd-majority", 0), ("not-linearizable/stale-read", 1)] {
        fs::copy(project(&format!("histories/register/{history}.jsonl")), shell.path("h.jsonl"))
            .unwrap();
        for options in ["", "--stream", "--consistency regular", "--consistency weakly-regular"] {
            shell.quorate(&format!("check h.jsonl {options}")).ends(code);
        }
    }
}
