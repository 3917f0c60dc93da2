//! A night is compared with the earlier ones, and a job always runs.

use std::cell::Cell;
use std::fs;

use super::Shell;
use crate::size::all_or_each;

const GATE: &str = "--known known.toml";

fn shell() -> Shell {
    let shell = Shell::new();
    shell.write("known.toml", "");
    shell
}

fn read(shell: &Shell, path: &str) -> String {
    fs::read_to_string(shell.path(path)).expect("it is written")
}

fn accept(shell: &Shell, ids: &[&str]) {
    let entries = ids.iter().map(|id| format!("[[known]]\nid = \"{id}\"\nreason = \"why\"\n"));
    shell.write("known.toml", entries.collect::<Vec<_>>().concat());
}

#[test]
fn a_weaker_guarantee_leads_every_view_and_fails_until_it_is_accepted_or_undone() {
    let shell = shell();
    let seed = Cell::new(0);
    let night = |read: &str, options: &str| {
        let runs = format!(
            "--expect promise --nemesis partition --runs 6 --ops 400 --seed {}",
            seed.replace(seed.get() + 10)
        );
        shell.quorate(&format!("torture etcd --read {read} {runs} {options} --archive nights --junit j.xml --markdown s.md"))
    };
    night("linearizable", GATE).ends(0);
    let cause = "read changed from linearizable to serializable";
    for _ in 0..2 {
        let called = night("serializable", GATE).ends(1);
        assert!(called.out.starts_with("✗ Worse than "), "{called:#?}");
        for view in ["j.xml", "s.md", "nights/index.html"] {
            assert!(read(&shell, view).contains(cause), "{view}");
        }
    }
    let without_gate =
        night("serializable", "--json --fail-if-worse=false").ends(0).campaign_json();
    assert!(without_gate["facts"].to_string().contains(cause), "{without_gate}");
    assert!(without_gate["headline"]["text"].to_string().contains("worse than"), "{without_gate}");
    let changes = without_gate["changes"].as_array().expect("a list");
    let ids: Vec<&str> = changes.iter().filter_map(|change| change["id"].as_str()).collect();
    accept(&shell, &ids);
    night("serializable", GATE).ends(0);
    let better = night("linearizable", GATE).ends(0);
    assert!(better.out.contains("better"), "{better:#?}");
}

#[test]
fn undoing_a_change_passes_whatever_it_traded() {
    let levels = ["ONE", "QUORUM", "ALL"];
    let all =
        levels.map(|read| levels.map(|write| format!("cassandra --read {read} --write {write}")));
    let kafka = ["1 --min-insync 2", "all --min-insync 1", "all --min-insync 3"]
        .map(|it| format!("kafka --acks {it}"));
    for (usual, others) in [
        ("cassandra --read ONE --write QUORUM", all.as_flattened()),
        ("kafka --acks all --min-insync 2", &kafka),
    ] {
        for other in all_or_each(others.iter().filter(|other| *other != usual), 5) {
            let shell = shell();
            let is_worse = |seed: u32, cluster: &str| {
                let line = format!(
                    "torture {cluster} --rf 3 --runs 1 --ops 30 --seed {seed} --archive nights --json"
                );
                let result = shell.quorate(&line).json();
                result["changes"]
                    .as_array()
                    .expect("a list")
                    .iter()
                    .any(|it| it["direction"] == "worse")
            };
            assert!(!is_worse(1, usual));
            let was_rejected = is_worse(2, other);
            let has_one_copy = other.ends_with("write ONE") || other.ends_with("insync 1");
            assert!(was_rejected || !has_one_copy, "{other}");
            assert!(!was_rejected || !is_worse(3, usual), "{other}");
        }
    }
}

#[test]
fn a_night_names_a_workload_that_it_no_longer_has() {
    let shell = shell();
    for name in ["one", "other"] {
        shell.write(&format!("{name}.toml"), "[cluster]");
        let called = shell
            .quorate(&format!("torture {name}.toml --runs 2 --ops 300 --seed 1 --archive nights"));
        assert_eq!(called.out.contains("did not test one"), name == "other", "{called:#?}");
    }
}

#[test]
fn shards_are_compared_when_they_are_merged() {
    let shell = shell();
    for (seed, read, code) in [(1, "QUORUM", 0), (100, "ONE", 1)] {
        for shard in 1..=2 {
            let options = format!("--seed {seed} --shard {shard}/2 --store {read}{shard}");
            shell
                .quorate(&format!(
                    "torture cassandra --read {read} --expect promise --runs 6 --ops 100 {options}"
                ))
                .ends(0);
        }
        shell
            .quorate(&format!("merge {read}1 {read}2 --archive nights --fail-if-worse"))
            .ends(code);
    }
}

#[test]
fn a_finding_is_not_called_gone_if_it_is_allowed_or_was_not_tried() {
    let status = |later: &str| {
        let shell = shell();
        let night = "torture w.toml --runs 4 --ops 200 --archive nights --json --seed";
        shell.write("w.toml", "expect = \"linearizable\"\n[cluster]\nr = 1\nw = 2");
        shell.quorate(&format!("{night} 10")).ends(1);
        shell.write("w.toml", later);
        let result = shell.quorate(&format!("{night} 20")).json();
        let findings = result["findings"].as_array().expect("a list");
        let stale = findings.iter().find(|one| one["id"] == "w.stale-read").expect("it is listed");
        stale["status"].clone()
    };
    assert_eq!(status("expect = \"promise\"\n[cluster]\nr = 1\nw = 2"), "allowed");
    assert_eq!(status("expect = \"linearizable\"\n[cluster]\nprotocol = \"abd\""), "not-seen");
}

#[test]
fn accepting_the_loss_of_one_runbook_accepts_no_loss_by_another_fault() {
    let shell = shell();
    let campaign = |runbook: &str| {
        let cluster = "[like]\ndatabase = 'cassandra'\nrf = 3";
        shell.write(
            "w.toml",
            format!("expect = 'linearizable'\nrunbook = \"{runbook}\"\n{cluster}"),
        );
        shell.quorate("torture w.toml --runs 2 --known known.toml")
    };
    let skew = "skew n2 3s\\nwrite through n2\\nwrite through n3\\nread";
    // The first identifier is the one that earlier releases gave this finding.
    for id in ["w.lost-write", "w.lost-write.after-clock-skew"] {
        accept(&shell, &[id]);
        campaign(skew).ends(0);
    }
    campaign("write\\nempty-restart n1\\nempty-restart n2\\nempty-restart n3\\nread").ends(1);
}

#[test]
fn a_finished_campaign_starts_anew_or_says_that_nothing_ran() {
    let shell = shell();
    let campaign = |options: &str, code| {
        let line = format!(
            "torture majority-abd --runs 2 --ops 50 {options} --junit j.xml --markdown s.md"
        );
        let out = shell.quorate(&line).ends(code).flat();
        [out, read(&shell, "j.xml"), read(&shell, "s.md")].map(|view| view.contains("nothing ran"))
    };
    for _ in 0..2 {
        assert_eq!(campaign("", 0), [false; 3]);
    }
    assert!(shell.path("torture.old-1/rows.jsonl").exists());
    assert_eq!(campaign("--store own", 0), [false; 3]);
    assert_eq!(campaign("--store own", 2), [true; 3]);
}

#[test(ignore = "takes minutes")]
fn of_200_nights_without_a_change_at_most_two_are_worse() {
    let shell = shell();
    // These settings allow stale reads and lost writes, so all figures vary.
    let night = "torture cassandra --rf 3 --read ONE --write ONE --nemesis partition,crash --runs 12 --ops 200 \
                     --archive nights --json";
    let is_worse = |number: &u32| {
        let result = shell.quorate(&format!("{night} --seed {}", 100 * number)).campaign_json();
        let changes = result["changes"].as_array().expect("a list");
        changes.iter().any(|change| change["direction"] == "worse")
    };
    let worse = (0..200).filter(is_worse).count();
    println!("{worse} of 200 nights are worse");
    assert!(worse <= 2, "{worse}");
}
