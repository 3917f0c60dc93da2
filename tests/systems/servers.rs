//! What operators do to real servers: maintenance, restarts, upgrades and changes of members; and timed kills and disk faults.

use std::fs;

use super::is_there;
use super::shell::{Shell, read_json};

/// Runs a workload, which must pass. Each of its kinds of faults must have been seen to take effect.
fn passes(system: &str, fields: &str, seconds: u32, faults: &[&str]) {
    let shell = Shell::new();
    let tables: String = faults.iter().flat_map(|fault| ["[[nemesis]]\n", fault, "\n"]).collect();
    shell.write(
        "faults.toml",
        format!(
            "expect = \"promise\"\n[system]\nname = \"{system}\"\n{fields}\n\
             [clients]\nrate = 200\nops = 1000000\ntime_limit = \"{seconds}s\"\n{tables}"
        ),
    );
    let verdict = shell.quorate("run faults.toml --json --seed 1").ends(0).json();
    let seen = verdict["evidence"]["faults"].as_object().expect("it has the faults by name");
    for fault in faults {
        let name = fault.split('"').nth(1).expect("a fault begins with its name");
        assert!(seen.contains_key(name), "{name} is not among {seen:?}");
    }
}

fn install(releases: &str) {
    Shell::new().quorate(&format!("systems install {releases}")).ends(0);
}

#[test]
fn etcd_survives_its_maintenance() {
    if is_there("etcd") {
        let faults = ["fault = \"compact\"", "fault = \"defragment\""];
        passes("etcd", "settings = { snapshot-count = 100 }", 8, &faults);
    }
}

#[test]
fn current_etcd_survives_timed_kills_and_disk_faults() {
    if !is_there("etcd") {
        return;
    }
    install("etcd@3.6");
    let sequences: [&[&str]; 7] = [
        &[
            "fault = \"crash\"\ntargets = [\"one\"]\nwhen_file = \"snap/db.tmp*\"\ninterval = \"1s\"",
            "fault = \"defragment\"\nafter = \"start\"\nrole = \"same\"\ninterval = \"100ms\"",
        ],
        &["fault = \"transfer-leadership\""],
        &["fault = \"rolling-restart\""],
        &["fault = \"flip-bits\""],
        &["fault = \"truncate\""],
        &["fault = \"slow-disks\""],
        &["fault = \"full-disks\"\ntargets = [\"one\"]"],
    ];
    for faults in sequences {
        passes("etcd@3.6", "", 20, faults);
    }
}

#[test]
fn a_member_of_etcd_whose_last_entry_came_in_a_snapshot_can_be_compared() {
    if is_there("etcd") {
        install("etcd@3.6");
        let settings = "settings = { snapshot-count = 10, snapshot-catchup-entries = 10 }";
        let until_the_end = "fault = \"crash\"\ntargets = [\"one\"]\nrole = \"follower\"\n\
                             interval = \"1s\"\nduration = \"1m\"";
        passes("etcd@3.6", settings, 6, &[until_the_end]);
    }
}

#[test]
fn a_restarted_follower_of_nats_is_no_leader() {
    if is_there("nats") {
        let shell = Shell::new();
        let restarts = "fault = 'crash'\ntargets = ['one']\nrole = 'follower'\ninterval = '300ms'\nduration = '100ms'\nwait_for = 'health'";
        shell.write(
            "w.toml",
            format!("expect = 'promise'\n[system]\nname = 'nats'\n[[nemesis]]\n{restarts}"),
        );
        shell.quorate("run w.toml --rate 100 --duration 15s --seed 1");
        let log =
            fs::read_to_string(shell.path(&format!("{}/merged.log", shell.only_run()))).unwrap();
        let leaders: Vec<_> = log.lines().filter(|line| line.contains("(leader) ")).collect();
        assert!(log.contains("(nemesis) restart") && !leaders.is_empty(), "{log}");
        assert!(leaders.iter().all(|line| !line.contains(" and ")), "{leaders:?}");
    }
}

#[test]
fn a_server_of_nats_may_refuse_a_damaged_snapshot() {
    if is_there("nats") {
        let fault = "fault = \"truncate\"\nfiles = \"S-*/snapshots/snap.*\"\ninterval = \"2s\"\nduration = \"400ms\"";
        passes("nats", "read = \"confirmed\"\nwrite = \"synced\"", 20, &[fault]);
    }
}

#[test]
fn a_rolling_upgrade_of_etcd_passes_under_load() {
    if is_there("etcd") {
        install("etcd@3.5 etcd@3.6");
        passes("etcd@3.5", "upgrade_to = \"3.6\"", 30, &["fault = \"upgrade\""]);
    }
}

fn replaces_members(system: &str, fields: &str) {
    if is_there(system) {
        passes(system, fields, 45, &["fault = \"remove-member\"\ntargets = [\"one\", \"leader\"]"]);
    }
}

#[test]
fn replacing_a_member_of_etcd_passes_under_load() {
    replaces_members("etcd", "");
}

#[test]
fn replacing_a_member_of_mongodb_passes_under_load() {
    replaces_members("mongodb", "read = \"linearizable\"\nwrite = \"majority\"");
}

#[test]
fn replacing_a_member_of_zookeeper_passes_under_load() {
    replaces_members("zookeeper", "read = \"sync\"");
}

#[test]
fn a_kill_whose_moment_never_comes_is_no_pass() {
    if !is_there("etcd") {
        return;
    }
    let shell = Shell::new();
    shell.write(
        "never.toml",
        "[system]\nname = \"etcd\"\n[clients]\ntime_limit = \"3s\"\n[[nemesis]]\nfault = \"crash\"\n\
         when_log = \"no such line\"\ninterval = \"500ms\"\nduration = \"500ms\"",
    );
    let out = shell.quorate("run never.toml --seed 1").ends(2).out;
    assert!(
        out.split_whitespace().collect::<Vec<_>>().join(" ").contains("never appeared"),
        "{out}"
    );
}

#[test]
fn other_crashes_do_not_stand_in_for_a_timed_one() {
    if !is_there("etcd") {
        return;
    }
    let shell = Shell::new();
    shell.write(
        "never.toml",
        "[system]\nname = \"etcd\"\n[clients]\ntime_limit = \"6s\"\n\
         [[nemesis]]\nfault = \"crash\"\nrole = \"follower\"\ntargets = [\"one\"]\ninterval = \"500ms\"\nduration = \"2s\"\n\
         [[nemesis]]\nfault = \"crash\"\nafter = \"start\"\nrole = \"others\"\ntargets = [\"one\"]\n\
         when_log = \"no such line\"\ninterval = \"1ms\"\nduration = \"500ms\"",
    );
    let out = shell.quorate("run never.toml --seed 1").ends(2).out;
    assert!(
        out.split_whitespace().collect::<Vec<_>>().join(" ").contains("never appeared"),
        "{out}"
    );
}

#[test]
fn clients_go_on_until_the_cluster_has_recovered_from_the_last_fault() {
    const TIME_LIMIT: u64 = 8_000_000_000;
    if !is_there("etcd") {
        return;
    }
    let shell = Shell::new();
    // The cluster spends most of this run in elections, so the time limit mostly comes in one.
    shell.write(
        "kills.toml",
        format!(
            "[system]\nname = \"etcd\"\n[clients]\nrate = 50\ntime_limit = \"{TIME_LIMIT}ns\"\n\
             [[nemesis]]\nfault = \"crash\"\ntargets = [\"all\"]\ninterval = \"200ms\"\nduration = \"1ms\""
        ),
    );
    shell.quorate("run kills.toml --seed 1").ends(0);
    let history = fs::read(shell.path(&format!("{}/history.jsonl", shell.only_run()))).unwrap();
    let events: Vec<_> = history.trim_ascii().split(|byte| *byte == b'\n').map(read_json).collect();
    // The final reads have a restart of their own, after the time limit.
    let last_restart = events
        .iter()
        .rposition(|event| event["f"] == "restart" && event["time"].as_u64() < Some(TIME_LIMIT))
        .unwrap();
    assert!(events[last_restart..].iter().any(|it| it["type"] == "ok" && it["f"] == "write"));
}

#[test]
fn a_frequent_fault_does_not_keep_a_rare_one_waiting() {
    if is_there("etcd") {
        let faults = [
            "fault = \"partition\"\nshapes = [\"one\"]\ninterval = \"4s\"\nduration = \"2s\"",
            "fault = \"crash\"\ntargets = [\"one\"]\ninterval = \"200ms\"\nduration = \"50ms\"",
        ];
        passes("etcd", "", 10, &faults);
    }
}

#[test]
fn a_server_that_rejects_a_setting_is_quoted() {
    if is_there("etcd") {
        install("etcd@3.6");
        let called = Shell::new().quorate("run --system etcd@3.6 --set snapshot-count=many");
        assert!(called.err.contains("invalid value \"many\""), "{}{}", called.out, called.err);
    }
}

mod sample {
    use super::*;

    #[test]
    fn a_campaign_says_what_it_has_tested() {
        if !is_there("etcd") {
            return;
        }
        let called = Shell::new().quorate(
            "torture --system etcd --runs 1 --duration 4s --read linearizable --expect linearizable --nemesis pause \
             --set server.max-txn-ops=200",
        );
        let out = called.ends(0).out.split_whitespace().collect::<Vec<_>>().join(" ");
        for part in [
            "system etcd 3.",
            "warning The guarantee does not consider server.max-txn-ops",
            "checked linearizability in 1 run",
            "faults pause in 1 run",
        ] {
            assert!(out.contains(part), "{part} is not in {out}");
        }
    }
}
