//! The audit, faults at learned moments, and the episodes of a campaign, with the Raft store in `flawed/`.

use std::collections::BTreeSet;
use std::fs;

use serde_json::Value;

use super::attempts::{or_miss, until_shown};
use super::left::is_possible;
use super::own_quorums::copy_of;
use super::shell::Shell;

/// A follower misses so many writes that it needs a snapshot.
const LAG: &str = "[[nemesis]]\nfault = 'isolate-until-snapshot'\nrole = 'follower'\nprefer = [3, 2]\ninterval = '500ms'\n\
                   duration = '20s'\nwait_for = 'health'\n";

/// The store with this flaw as `w.toml`, with further lines of `[clients]`, and faults.
fn raft(flaw: &str, lines: &str) -> Shell {
    let shell = copy_of("tests/live/flawed");
    let store = fs::read_to_string(shell.path("raft.toml")).expect("it is readable");
    let store = store.replace("exec ", &format!("QUORATE_FLAW={flaw} exec "));
    let load =
        "count = 12\nrate = 300\nops = 100000\nops_per_key = 16\nmix = { read = 1, write = 4 }";
    shell.write("w.toml", format!("{store}\n[clients]\n{load}\n{lines}"));
    shell
}

#[test]
fn an_audit_says_what_it_did_and_what_it_could_not_do() {
    if !is_possible() {
        return;
    }
    for audit in ["compare", "restart"] {
        until_shown(|| {
            let shell = raft("none", &format!("time_limit = '1s'\naudit = '{audit}'\n"));
            let called = shell.quorate("run w.toml --seed 1 --nemesis none");
            let text = called.out.split_whitespace().collect::<Vec<_>>().join(" ");
            assert!(text.contains("Whether the replicas are equal"), "{called:#?}");
            assert!(!text.contains("crash with a power failure"), "{text}");
            let kills =
                if audit == "restart" { "crash in the audit" } else { "no faults were injected" };
            or_miss(text.contains(kills), text)
        });
    }
}

mod slow {
    use super::*;

    #[test]
    fn a_fault_learns_what_an_election_logs_and_a_line_that_never_comes_is_no_pass() {
        if !is_possible() {
            return;
        }
        let sequence = |seconds: u32, cue: &str| {
            format!(
                "time_limit = '{seconds}s'\n\
                 [[nemesis]]\nfault = 'pause'\ntargets = ['leader']\ninterval = '300ms'\nduration = '1s'\nwait_for = 'health'\n\
                 [[nemesis]]\nfault = 'crash'\ntargets = ['one']\nafter = 'start'\nrole = 'others'\ninterval = '1ms'\nduration = '50ms'\n\
                 within = '1s'\n{cue}\n"
            )
        };
        until_shown(|| {
            let shell = raft("none", &sequence(10, "at_learned_log = true"));
            let called = shell.quorate("run w.toml --seed 1");
            assert!(matches!(called.code, Some(0 | 2)), "{called:#?}");
            let log = fs::read_to_string(shell.path(&format!("{}/merged.log", shell.only_run())))
                .unwrap();
            let of_nemesis: Vec<&str> =
                log.lines().filter_map(|line| Some(line.split_once("(nemesis) ")?.1)).collect();
            let strikes: Vec<_> =
                of_nemesis.windows(2).filter(|pair| pair[0].starts_with("moment: ")).collect();
            for pair in &strikes {
                let node = pair[0].split(' ').nth(1).unwrap();
                assert!(pair[1].starts_with("crash") && pair[1].contains(node), "{pair:?}");
            }
            or_miss(strikes.iter().any(|pair| pair[0].contains("term")), of_nemesis.join("\n"))
        });
        until_shown(|| {
            let called = raft("none", &sequence(4, "at_log = 'abdicated'"))
                .quorate("run w.toml --seed 1")
                .ends(2);
            or_miss(called.out.contains("abdicated"), called.out)
        });
    }

    #[test]
    fn a_night_whose_only_run_is_its_probe_is_no_pass() {
        if !is_possible() {
            return;
        }
        let shell = copy_of("tests/live/flawed");
        let called =
            shell.quorate("torture raft.toml --time-limit 90s --duration 5m --jobs 1").ends(2);
        let text = called.out.split_whitespace().collect::<Vec<_>>().join(" ");
        assert!(text.contains("no run with random faults has ended"), "{called:#?}");
        assert!(text.contains("The run in torture/runs/2 did not end in time"), "{called:#?}");
    }

    #[test]
    fn a_night_counts_the_episodes_that_the_night_before_has_confirmed() {
        if !is_possible() {
            return;
        }
        let names = |night: &Value, list: &str| -> BTreeSet<String> {
            let activities = night["episodes"].as_array().unwrap().iter();
            activities
                .flat_map(|it| {
                    it[list]
                        .as_array()
                        .unwrap()
                        .iter()
                        .map(move |name| format!("{} {name}", it["activity"]))
                })
                .collect()
        };
        until_shown(|| {
            let shell = copy_of("tests/live/flawed");
            let [first, second] = [4, 2].map(|seed| {
                let called = shell.quorate(&format!(
                    "torture raft.toml --runs 1 --seed {seed} --duration 5s --archive nights --json"
                ));
                assert!(matches!(called.code, Some(0 | 2)), "{called:#?}");
                called.json()
            });
            let (old, new) = (names(&first, "confirmed"), names(&second, "confirmed"));
            assert_eq!(names(&second, "confirmed_earlier"), &old - &new);
            assert_eq!(names(&second, "remaining"), &names(&first, "remaining") - &new);
            or_miss(!old.is_empty(), &first)
        });
    }

    #[test]
    fn only_the_restart_of_an_audit_shows_damage_on_the_disk_of_one_follower() {
        if !is_possible() {
            return;
        }
        for (flaw, audit, code) in [
            ("hollow-snapshot", "restart", 1),
            ("hollow-snapshot", "compare", 0),
            ("none", "restart", 0),
        ] {
            until_shown(|| {
                let shell = raft(flaw, &format!("time_limit = '4s'\naudit = '{audit}'\n{LAG}"));
                let called = shell.quorate("run w.toml --seed 1");
                assert!(flaw != "none" || matches!(called.code, Some(0 | 2)), "{called:#?}");
                let has_restarted = called.out.contains("all nodes were killed and restarted");
                or_miss(
                    called.code == Some(code) && has_restarted == (audit == "restart"),
                    format!("{called:#?}"),
                )
            });
        }
    }
}
