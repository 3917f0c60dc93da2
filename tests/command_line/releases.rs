//! What earlier releases stored. `tests/stored` has their files; these tests add what its cases cannot say.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::json;

use super::shell::read_json;
use super::{Shell, project};
use crate::size::full_or;

const ABD: &str = "workloads/first-steps/majority-abd.toml";
pub(super) const RELEASES: [&str; 7] =
    ["dff405d", "7e51d23", "6f2761d", "a3ca010", "5447476", "ccf41c1", "ac36769a"];

/// A directory with a copy of all files of a release.
pub(super) fn of_release(release: &str) -> Shell {
    let shell = Shell::new();
    let source = project(&format!("tests/stored/{release}/."));
    assert!(
        Command::new("cp")
            .args(["-r", &source])
            .arg(shell.path(""))
            .status()
            .expect("cp starts")
            .success()
    );
    shell
}

fn files(dir: &Path) -> BTreeMap<PathBuf, Vec<u8>> {
    let paths = fs::read_dir(dir)
        .expect("it is readable")
        .map(|entry| entry.expect("it is readable").path());
    let within = |path: PathBuf| {
        if path.is_dir() {
            files(&path)
        } else {
            [(path.clone(), fs::read(path).expect("it is readable"))].into()
        }
    };
    paths.flat_map(within).collect()
}

fn edit(shell: &Shell, path: &str, from: &str, to: &str) {
    let text = fs::read_to_string(shell.path(path)).expect("it is readable");
    assert!(text.contains(from), "{path} has no {from}");
    shell.write(path, text.replacen(from, to, 1));
}

#[test]
fn nothing_that_a_release_stored_is_broken() {
    let mut runner = Command::new(project("tests/stored/run"));
    runner.env("QUORATE_SAMPLE", full_or("", "1"));
    let output = runner.arg(env!("CARGO_BIN_EXE_quorate")).output().expect("it needs python3");
    let printed = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && printed.contains("\n0 of "), "{printed}");
}

#[test]
fn reading_changes_no_stored_file() {
    for release in RELEASES {
        let shell = of_release(release);
        let before = files(&shell.path("stored"));
        for call in [
            "report stored/runs/stale -o page.html --junit run.xml",
            "replay stored/runs/raft",
            "verify stored/runs/byzantine",
            "merge stored/campaigns/shard-1 stored/campaigns/shard-2 --into all",
        ] {
            let called = shell.quorate(call);
            // Today's simulator cannot repeat the runs of dff405d.
            let code = if release == "dff405d" && call.starts_with("replay") { 2 } else { 0 };
            assert_eq!(called.code, Some(code), "{release}: {call}: {called:#?}");
        }
        assert!(files(&shell.path("stored")) == before, "{release}");
    }
}

#[test]
fn a_run_of_another_simulator_is_checked_instead_of_replayed() {
    let shell = of_release("dff405d");
    let replayed = shell.quorate("replay stored/runs/stale --json").ends(2).json();
    assert_eq!(replayed["simulator"]["recorded"], 1);
    assert_eq!(replayed["check"]["verdict"], "invalid");
    let text = shell.quorate("replay stored/runs/raft").ends(2).out;
    assert!(
        text.contains("revision 1 of the simulator") && text.contains("✓ Linearizable"),
        "{text}"
    );
    // Another revision is no excuse for a history that was changed.
    edit(&shell, "stored/runs/raft/history.jsonl", "\"process\":0", "\"process\":9");
    shell.quorate("replay stored/runs/raft").ends(1);
}

#[test]
fn a_run_on_real_nodes_is_checked_in_the_order_of_its_lines() {
    let shell = of_release("dff405d");
    shell.quorate("verify stored/live/maelstrom").ends(0);
    shell.quorate("check stored/live/maelstrom --stream").ends(0);
    // Without its run, nothing says why its times go back, so they decide.
    fs::copy(shell.path("stored/live/maelstrom/history.jsonl"), shell.path("alone.jsonl")).unwrap();
    assert!(shell.quorate("check alone.jsonl").ends(0).out.contains("recorded late"));
}

#[test]
fn a_report_is_not_replaced_by_one_with_less() {
    let shell = of_release("dff405d");
    // Only a page with the theme counts as Quorate's own.
    let page = "<html><style>--good-ground:</style><template id=\"spacetime-0\"><svg/></template>";
    shell.write("stored/runs/stale/report.html", page);
    let called = shell.quorate("report stored/runs/stale --junit run.xml").ends(0);
    assert!(called.err.contains("is kept") && called.out.contains("stale read"), "{called:#?}");
    assert_eq!(fs::read_to_string(shell.path("stored/runs/stale/report.html")).unwrap(), page);

    shell.write("stored/runs/abd/report.html", page);
    shell.write("stored/runs/abd/verdict.json", r#"{"version": 2}"#);
    assert!(shell.quorate("report stored/runs/abd").ends(254).err.contains("no headline"));
    assert_eq!(fs::read_to_string(shell.path("stored/runs/abd/report.html")).unwrap(), page);
}

#[test]
fn an_old_campaign_is_continued_and_keeps_its_files() {
    for release in RELEASES {
        let shell = of_release(release);
        let store = "stored/campaigns/shard-1";
        let before = files(&shell.path(store));
        let call = format!("torture {ABD} --runs 8 --ops 100 --shard 1/2 --store {store} --json");
        // The second time, nothing runs.
        for code in [0, 2] {
            assert_eq!(shell.quorate(&call).ends(code).json()["trials"], 4, "{release}");
        }
        for (path, bytes) in before {
            let totals = ["about.json", "result.json", "summary.json"];
            let is_progress = totals.iter().any(|name| path.ends_with(name));
            // A plan in the current format records the higher number of runs.
            let is_extended = path.ends_with("campaign.json") && {
                let extended = read_json(&bytes).to_string().replace("\"runs\":4", "\"runs\":8");
                read_json(&fs::read(&path).unwrap()) == read_json(extended.as_bytes())
            };
            assert!(
                is_progress || is_extended || fs::read(&path).unwrap().starts_with(&bytes),
                "{}",
                path.display()
            );
        }
        // A shard of this version belongs to the same campaign, also where it repeats trials of the old one.
        shell.quorate(&format!("torture {ABD} --runs 8 --ops 100 --shard 2/2 --store new")).ends(0);
        let call = format!("merge {store} stored/campaigns/shard-2 new --into all --json");
        assert_eq!(shell.quorate(&call).ends(0).json()["trials"], 8, "{release}");
        assert_eq!(shell.quorate("merge all --into again --json").ends(0).json()["trials"], 8);

        edit(&shell, ABD, "r = 2", "r = 3");
        let call = format!("torture {ABD} --runs 8 --ops 100 --shard 1/2 --store {store}");
        assert!(shell.quorate(&call).ends(254).err.contains("majority-abd has changed"));
    }
}

#[test]
fn a_failure_that_this_version_does_not_repeat_still_fails_its_campaign() {
    let shell = of_release("dff405d");
    let found = r#""judgement":"broken","found":["phantom-value"],"expected":false,"new""#;
    edit(&shell, "stored/campaigns/shard-1/rows.jsonl", "\"new\"", found);
    shell.quorate(&format!("torture {ABD} --runs 4 --ops 100 --seed 1 --store new")).ends(0);
    let merged =
        shell.quorate("merge new stored/campaigns/shard-1 --into all --json").ends(1).json();
    assert_eq!(merged["groups"][0]["finding"], "unwritten-value");
    assert_eq!(merged["groups"][0]["file"], json!(null), "it has no reproduction");
}

#[test]
fn files_of_a_newer_version_are_refused_as_such() {
    let calibrated = "torture --runs 1 --calibration stored/calibration.json";
    for (file, call) in [
        ("stored/runs/abd/run.json", "replay stored/runs/abd"),
        ("stored/runs/abd/run.json", "report stored/runs/abd"),
        ("stored/runs/stale/run.json", "shrink stored/runs/stale"),
        ("stored/runs/abd/verdict.json", "report stored/runs/abd"),
        ("stored/runs/abd/certificate.json", "verify stored/runs/abd"),
        ("stored/campaigns/merged/campaign.json", "merge stored/campaigns/merged --into all"),
        ("stored/calibration.json", calibrated),
    ] {
        let shell = of_release("7e51d23");
        let mut document = shell.json(file);
        (document["version"], document["novelty"]) = (json!(99), json!(true));
        shell.write(file, document.to_string());
        let error = shell.quorate(call).ends(254).err;
        assert!(error.contains(file) && error.contains("a newer version"), "{call}: {error}");
        if file.ends_with("abd/verdict.json") {
            shell.quorate("check stored/runs/abd").ends(2);
        }
    }
    let shell = of_release("7e51d23");
    let mut history = fs::read(shell.path("stored/histories/stale.bin")).unwrap();
    history[7] += 1;
    shell.write("newer.bin", history);
    assert!(shell.quorate("check newer.bin").ends(254).err.contains("a newer version"));
}

#[test]
fn an_old_name_means_the_same_as_the_new_one() {
    let resolved = |cluster: &str| {
        let shell = Shell::new();
        shell.write("w.toml", format!("[cluster]\n{cluster}"));
        shell.quorate("run w.toml --ops 5 --record-only --seed 1").ends(0);
        fs::read_to_string(shell.path(&format!("{}/workload.toml", shell.only_run()))).unwrap()
    };
    assert_eq!(
        resolved("asks = \"chance\"\nmutant = \"lost-timestamp-bump\""),
        resolved("contact = \"random-quorum\"\nmutant = \"reuses-version\"")
    );
    let sloppy = "protocol = \"sloppy\"";
    assert_eq!(
        resolved(&format!("{sloppy}\nwrite_back = false\nread_repair = false")),
        resolved(sloppy)
    );
    let shell = Shell::new();
    shell.write("w.toml", "[cluster]\nasks = \"all\"\ncontact = \"quorum\"");
    assert!(shell.quorate("run w.toml").ends(254).err.contains("unknown field `asks`"));
}

#[test]
fn a_run_of_caspaxos_is_replayed_with_the_proposer_that_made_it() {
    for release in ["7e51d23", "6f2761d"] {
        of_release(release).quorate("replay stored/runs/caspaxos").ends(0);
    }
}

#[test]
fn a_stored_workload_has_a_version_and_a_newer_one_is_refused() {
    let shell = Shell::new();
    shell.quorate("run --ops 5 --record-only --seed 1").ends(0);
    let path = format!("{}/workload.toml", shell.only_run());
    edit(&shell, &path, "version = 1\n", "version = 99\n");
    assert!(shell.quorate(&format!("run {path}")).ends(254).err.contains("a newer version"));
}

#[test]
fn an_expectation_changes_neither_the_protocol_nor_the_name_of_an_anomaly() {
    let shell = Shell::new();
    let guarantee = |expect: &str| {
        shell.write("w.toml", format!("{expect}\n[cluster]\nnodes = 5\nr = 4\nw = 2\n"));
        shell.quorate("explain w.toml").out.lines().next().map(str::to_owned)
    };
    for expect in ["violation", "stale-read", "lost-write"] {
        assert_eq!(guarantee(&format!("expect = '{expect}'")), guarantee(""));
    }
    let campaign = "torture etcd --read serializable --runs 4 --ops 200 --seed 1";
    shell.quorate(&format!("{campaign} --expect stale-read --store stale")).ends(0);
    shell.quorate(&format!("{campaign} --expect lost-write --store lost")).ends(1);
}

#[test]
fn caspaxos_is_linearizable_without_batching() {
    let shell = Shell::new();
    let text = fs::read_to_string(project("workloads/protocols/caspaxos.toml")).unwrap();
    shell.write("w.toml", text.replacen("[cluster]", "[cluster]\nbatching = false", 1));
    shell.quorate("torture w.toml --runs 6 --ops 300").ends(0);
}

#[test]
fn a_run_records_the_build_that_made_it() {
    let shell = Shell::new();
    shell.quorate("run --ops 20 --nemesis none --seed 1 --record-only").ends(0);
    let info = shell.json(&format!("{}/run.json", shell.only_run()));
    let [version, commit] = ["quorate", "commit"].map(|name| info[name].as_str().unwrap());
    assert_eq!(shell.quorate("--version").out, format!("quorate {version} ({commit})\n"));
    assert_eq!(info["simulator"], quorate_harness::simulator::REVISION);
}

#[test]
fn old_campaigns_have_a_page_and_can_be_added_to_an_archive() {
    for release in RELEASES {
        let shell = of_release(release);
        let before = files(&shell.path("stored/campaigns"));
        let mut runs = 0;
        for store in ["finished", "killed", "merged"] {
            shell.quorate(&format!("report stored/campaigns/{store} -o page.html")).ends(0);
            let rows =
                fs::read_to_string(shell.path(&format!("stored/campaigns/{store}/rows.jsonl")));
            runs += rows.unwrap().matches('\n').count() as u64;
        }
        for _ in 0..2 {
            let all = "stored/campaigns/finished stored/campaigns/killed stored/campaigns/merged";
            let called = shell.quorate(&format!("merge {all} --archive nights"));
            // `killed` is incomplete, and `finished` only has the anomaly that it expects.
            assert_eq!(called.code, Some(2), "{called:?}");
        }
        let stores = super::five_nights::stores(&shell);
        let workloads = stores
            .iter()
            .map(|it| read_json(&fs::read(it.join("summary.json")).unwrap())["workloads"].clone());
        let counted: u64 = workloads
            .flat_map(|all| all.as_array().unwrap().clone())
            .filter_map(|it| it["runs"].as_u64())
            .sum();
        assert_eq!((stores.len(), counted), (3, runs), "{release}");
        assert!(files(&shell.path("stored/campaigns")) == before, "{release}");
    }
}
