//! Nights order settings as `explain` does, also across an upgrade, and say when an acceptance is no longer needed.

use std::collections::BTreeSet;
use std::fs;
use std::process::Command;

use serde_json::Value;

use super::Shell;
use super::five_nights::stores;
use crate::size::all_or_each;

const MODELS: [&str; 5] = ["linearizable", "sequential", "regular", "weakly-regular", "eventual"];
const SERIAL: &str = "cassandra --rf 3 --read SERIAL --write SERIAL";
const QUORUM: &str = "cassandra --rf 3 --read QUORUM --write QUORUM";
const ONE: &str = "cassandra --rf 3 --read ONE --write QUORUM";
const NEEDS_CLOCKS: &str = "cassandra.weaker-guarantee.linearizability-if-clocks-agree";
const NO_SKEW: &str = "cassandra.untested.clock-skew";

/// The changes of the next night in the archive `nights`. With these seeds, a night draws each kind of fault that it can.
fn night(shell: &Shell, cluster: &str, options: &str) -> Vec<Value> {
    let runs = "--expect promise --runs 6 --ops 60 --jobs 1 --seed 1";
    let line = format!("torture {cluster} {runs} --archive nights --json {options}");
    shell.quorate(&line).json()["changes"].as_array().expect("a list").clone()
}

fn worse(changes: &[Value]) -> BTreeSet<&str> {
    changes.iter().filter_map(|change| change["id"].as_str()).collect()
}

fn copy_of(shell: &Shell) -> Shell {
    let copy = Shell::new();
    let copied = Command::new("cp").arg("-r").args([shell.path("nights"), copy.path("")]).status();
    assert!(copied.expect("cp starts").success());
    copy
}

/// Takes from the nights of an archive what version 0.3.0 did not store.
fn as_of_last_release(shell: &Shell) {
    for store in stores(shell) {
        let path = store.join("summary.json");
        let mut summary: Value =
            serde_json::from_slice(&fs::read(&path).expect("it ended")).expect("JSON");
        (summary["version"], summary["changes"]) = (4.into(), Value::Array(Vec::new()));
        let profile = summary["workloads"][0]["profile"].as_object_mut().expect("a profile");
        for field in ["needs_clocks", "local_guarantee", "unnamed_faults"] {
            profile.remove(field).expect("this version stores it");
        }
        fs::write(path, summary.to_string()).expect("it is writable");
    }
}

/// The requirements that `explain` passes.
fn met(cluster: &str, options: &str) -> BTreeSet<&'static str> {
    let shell = Shell::new();
    let passes = |model: &&str| {
        let called = shell.quorate(&format!(
            "explain {cluster} --consistency {model} --may-lose-writes {options}"
        ));
        assert!(matches!(called.code, Some(0 | 1)), "{called:#?}");
        called.code == Some(0)
    };
    MODELS.into_iter().filter(passes).collect()
}

fn assert_ordered_as_by_explain(clusters: &[String]) {
    let answers: Vec<_> =
        clusters.iter().map(|one| (met(one, ""), met(one, "--nemesis clock-skew"))).collect();
    for (before, (met_before, skewed_before)) in clusters.iter().zip(&answers) {
        let first = Shell::new();
        night(&first, before, "");
        for (after, (met_after, skewed_after)) in clusters.iter().zip(&answers) {
            let shell = copy_of(&first);
            let changes = night(&shell, after, "");
            let (ids, pair) = (worse(&changes), format!("{before} -> {after}"));
            let has = |part: &str| ids.iter().any(|id| id.contains(part));
            assert_eq!(has(".weaker-guarantee."), !met_before.is_subset(met_after), "{pair}");
            let was_skewed = skewed_before == met_before;
            let is_skewed = skewed_after == met_after;
            if was_skewed && !is_skewed && !skewed_before.is_subset(skewed_after) {
                assert!(has(".untested.clock-skew"), "{pair}: {ids:?}");
            }
            assert!(!has(".untested.clock-skew") || was_skewed && !is_skewed, "{pair}");
            if !ids.is_empty() {
                assert_eq!(worse(&night(&shell, before, "")), [].into(), "{pair}, and back");
            }
        }
        as_of_last_release(&first);
        let changes = night(&first, before, "");
        assert!(changes.iter().all(|change| change["direction"] == "neither"), "{changes:?}");
    }
}

#[test]
fn nights_order_a_few_settings_as_explain_does() {
    assert_ordered_as_by_explain(&[SERIAL, QUORUM, ONE].map(str::to_owned));
}

#[test]
fn a_stronger_guarantee_may_leave_out_a_fault_under_which_as_much_holds() {
    let shell = Shell::new();
    night(&shell, ONE, "");
    let changes = night(&shell, QUORUM, "");
    assert!(changes.iter().any(|change| change["text"].to_string().contains("had clock-skew")));
    assert_eq!(worse(&changes), [].into());
}

#[test]
fn the_guarantee_within_a_data_centre_counts_too() {
    let shell = Shell::new();
    let cluster =
        |read: &str| format!("cassandra --rf us=3,eu=3 --read {read} --write LOCAL_QUORUM");
    night(&shell, &cluster("LOCAL_QUORUM"), "");
    let changes = night(&shell, &cluster("LOCAL_ONE"), "");
    assert_eq!(worse(&changes), ["cassandra.weaker-guarantee.local-eventual-consistency"].into());
}

#[test]
fn merged_shards_are_ranked_with_their_assumptions() {
    let shell = Shell::new();
    let merged = |name: &str, cluster: &str| {
        for shard in 1..=2 {
            let options = format!("--seed 1 --shard {shard}/2 --store {name}{shard}");
            shell.quorate(&format!("torture {cluster} --runs 6 --ops 60 {options}"));
        }
        shell.quorate(&format!("merge {name}1 {name}2 --archive nights --fail-if-worse --json"))
    };
    merged("serial", SERIAL);
    let result = merged("quorum", QUORUM).ends(1).json();
    assert_eq!(worse(result["changes"].as_array().unwrap()), [NEEDS_CLOCKS, NO_SKEW].into());
}

#[test]
fn after_an_upgrade_only_the_last_night_of_the_earlier_release_counts_for_assumptions() {
    let shell = Shell::new();
    night(&shell, SERIAL, "");
    let changed = copy_of(&shell);
    as_of_last_release(&changed);
    for _ in 0..2 {
        assert_eq!(worse(&night(&changed, QUORUM, "")), [NEEDS_CLOCKS, NO_SKEW].into());
    }

    // The earlier release has passed this change.
    let first = stores(&shell);
    // Nights of the same second need not sort by time.
    std::thread::sleep(std::time::Duration::from_secs(1));
    night(&shell, QUORUM, "");
    let second = stores(&shell).into_iter().find(|store| !first.contains(store)).unwrap();
    as_of_last_release(&shell);
    assert_eq!(worse(&night(&shell, QUORUM, "")), [].into());
    fs::remove_dir_all(second).unwrap();
    assert_eq!(worse(&night(&shell, QUORUM, "")), [].into(), "without that night");
}

#[test]
fn a_corrected_answer_about_the_same_settings_is_no_change() {
    const ID: &str = "kafka.not-durable.lost-writes";
    const LOSSY: &str = "kafka --rf 3 --acks 1";
    let shell = Shell::new();
    night(&shell, "kafka --rf 3 --acks all --min-insync 2", "");
    night(&shell, LOSSY, "");
    as_of_last_release(&shell);
    assert!(worse(&night(&copy_of(&shell), LOSSY, "")).contains(ID));

    let path = stores(&shell)[1].join("summary.json");
    let summary = fs::read_to_string(&path).unwrap();
    fs::write(path, summary.replace(r#""is_durable":false"#, r#""is_durable":null"#)).unwrap();
    for options in ["--max-size 1kB", ""] {
        let line = format!("torture {LOSSY} --runs 1 --ops 60 --archive nights {options}");
        assert!(!shell.quorate(&line).out.contains(ID), "{options}");
    }
}

#[test]
fn every_view_of_each_later_night_says_that_an_entry_can_go() {
    let shell = Shell::new();
    shell.write("known.toml", format!("[[known]]\nid = '{NEEDS_CLOCKS}'\nreason = 'why'\n"));
    night(&shell, SERIAL, "");
    night(&shell, QUORUM, "");
    for _ in 0..2 {
        let views = "--known known.toml --fail-if-worse --junit j.xml --markdown s.md";
        let line = format!("torture {SERIAL} --runs 6 --ops 300 --seed 1 --archive nights {views}");
        let out = shell.quorate(&line).ends(0).out;
        let files = ["j.xml", "s.md", "nights/index.html"]
            .map(|view| fs::read_to_string(shell.path(view)).unwrap());
        for view in files.iter().chain([&out]) {
            assert!(
                view.to_lowercase().contains("undone") && view.contains("linearizability-if"),
                "{view}"
            );
        }
    }
}

#[test]
fn nights_order_all_pairs_of_generated_settings_as_explain_does() {
    let (mut plain, mut cassandra) = (Vec::new(), vec![SERIAL.to_owned()]);
    for (read, write) in [(1, 2), (2, 2)] {
        for versions in ["counters", "timestamps"] {
            for write_back in [true, false] {
                plain.push(format!(
                        "quorums -n 3 -r {read} -w {write} --set versions={versions} --set write_back={write_back}"
                    ));
            }
        }
    }
    for read in ["ONE", "QUORUM", "ALL"] {
        for write in ["ONE", "QUORUM"] {
            cassandra.push(format!("cassandra --rf 3 --read {read} --write {write}"));
        }
    }
    assert_ordered_as_by_explain(&all_or_each(plain, 3));
    assert_ordered_as_by_explain(&all_or_each(cassandra, 3));
}

/// Follows the advice of each night for every sequence of three guarantees, of which the two lower ones are accepted.
#[test]
fn a_night_names_the_entries_that_can_go_and_removing_them_fails_no_night() {
    let clusters = [SERIAL, QUORUM, ONE];
    let first = Shell::new();
    night(&first, SERIAL, "");
    let mut accepted = BTreeSet::new();
    for cluster in [QUORUM, ONE] {
        accepted
            .extend(worse(&night(&copy_of(&first), cluster, "")).into_iter().map(str::to_owned));
    }
    let with_known = |shell: &Shell, cluster: &str, ids: &BTreeSet<String>| {
        let entries = ids.iter().map(|id| format!("[[known]]\nid = '{id}'\nreason = 'why'\n"));
        shell.write("known.toml", entries.collect::<Vec<_>>().concat());
        night(shell, cluster, "--known known.toml")
    };
    let unneeded = |changes: &[Value]| -> BTreeSet<String> {
        changes.iter().filter_map(|one| Some(one["unneeded_entry"].as_str()?.to_owned())).collect()
    };
    for second in clusters {
        let middle = copy_of(&first);
        let before = with_known(&middle, second, &accepted);
        assert_eq!(unneeded(&before), [].into(), "an entry may precede its change");
        for third in clusters {
            let shell = copy_of(&middle);
            let gone = unneeded(&with_known(&shell, third, &accepted));
            if third == SERIAL {
                assert!(gone.iter().eq(worse(&before)), "{second}: {gone:?}");
            }
            assert!(third != second || gone.is_empty(), "{second}: {gone:?}");
            let changes = with_known(&shell, third, &(&accepted - &gone));
            let is_open = |change: &Value| change["id"].is_string() && change["status"] != "known";
            assert!(!changes.iter().any(is_open), "{second} -> {third}: {changes:?}");
            assert_eq!(unneeded(&changes), [].into());
        }
    }
}
