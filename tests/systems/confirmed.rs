//! A fault counts only if it was seen to take effect: the user's commands against a real etcd.

use std::process::Command;

use serde_json::Value;

use super::is_there;
use super::shell::{Shell, read_json};

/// Each kind of fault, and the command that begins it.
const FAULTS: [(&str, &str); 3] = [("crash", "kill"), ("pause", "pause"), ("partition", "cut")];
const COMMANDS: [(&str, &str); 6] = [
    ("kill", "kill -KILL $(cat $NODE.pid)"),
    ("start", "sh etcd.sh start $NODE"),
    ("pause", "kill -STOP $(cat $NODE.pid)"),
    ("resume", "kill -CONT $(cat $NODE.pid)"),
    (
        "cut",
        "ip netns exec $NODE nft 'table inet $PEER { chain input { type filter hook input priority 0; \
         ip saddr $PEER_IP drop; }; }'",
    ),
    ("heal", "ip netns exec $NODE nft 'table inet $PEER; delete table inet $PEER'"),
];

/// Runs all kinds of faults of this duration, with `true` in place of the command `broken`. Returns the exit code, and the
/// verdict or the error.
fn run(broken: &str, millis: u64, seed: u64) -> (i32, Value) {
    run_with("", broken, millis, seed)
}

/// The same with one more line in the table `system`.
fn run_with(line: &str, broken: &str, millis: u64, seed: u64) -> (i32, Value) {
    let shell = Shell::new();
    shell.write("etcd.sh", include_str!("etcd.sh"));
    let mut lines =
        vec!["[system]\nurl = \"etcd://n1=10.91.0.1,n2=10.91.0.2,n3=10.91.0.3\"".to_owned()];
    for (name, command) in COMMANDS {
        let command = if name == broken { "true" } else { command };
        lines.push(format!("{name} = {:?}", command.replace('\'', "\"")));
    }
    lines.push(format!("{line}\n[clients]\ntime_limit = \"{}ms\"", 20_000 + 3 * millis));
    for (fault, _) in FAULTS {
        lines.push(format!(
            "[[nemesis]]\nfault = \"{fault}\"\ninterval = \"4s\"\nduration = \"{millis}ms\""
        ));
    }
    shell.write("faults.toml", lines.join("\n"));
    let output = Command::new("unshare")
        .args(["--net", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"])
        .args(["sh", "etcd.sh", "with", env!("CARGO_BIN_EXE_quorate")])
        .args(["run", "faults.toml", "--json", "--seed", &seed.to_string()])
        .current_dir(shell.path(""))
        .output()
        .expect("there is unshare");
    assert!(!output.stdout.is_empty(), "{output:?}");
    let (code, result) = (output.status.code().expect("it exits"), read_json(&output.stdout));
    let said = result["headline"]["text"].as_str().or(result["error"]["message"].as_str());
    println!("`{broken}` is broken, {millis} ms, seed {seed}: {code}, {said:?}");
    (code, result)
}

#[track_caller]
fn assert_no_pass((fault, command): (&str, &str), millis: u64, seed: u64) {
    match run(command, millis, seed) {
        (2, verdict) => {
            assert!(verdict["unconfirmed_faults"][fault].as_u64() > Some(0), "{verdict:#}");
            assert!(verdict["evidence"]["faults"][fault].is_null(), "{verdict:#}");
        }
        (254, error) if command != "cut" => {
            assert!(error.to_string().contains("still answers"), "{error}");
        }
        other => panic!("{other:#?}"),
    }
}

#[track_caller]
fn assert_pass(millis: u64, seed: u64) {
    let (code, verdict) = run("nothing", millis, seed);
    assert_eq!(code, 0, "{verdict:#}");
    for (fault, _) in FAULTS {
        assert!(verdict["evidence"]["faults"][fault]["times"].as_u64() > Some(0), "{verdict:#}");
    }
}

#[test]
fn a_cut_that_does_nothing_is_a_gap() {
    if is_there("etcd") {
        assert_no_pass(FAULTS[2], 1000, 1);
    }
}

#[test]
fn a_cut_that_does_nothing_only_asks_for_a_verify_that_is_missing() {
    let remedies = [("", "add a command `verify`"), ("verify = 'false'", "read log/commands.log")];
    for (line, remedy) in remedies.into_iter().filter(|_| is_there("etcd")) {
        let (code, verdict) = run_with(line, "cut", 1000, 1);
        let headline = verdict["headline"]["text"].as_str().expect("there is a headline");
        assert!(code == 2 && headline.contains(remedy), "{verdict:#}");
    }
}

#[test]
fn at_length_no_command_that_does_nothing_passes() {
    for (seed, millis) in (1..).zip([500, 1000, 2500, 5000]).filter(|_| is_there("etcd")) {
        for fault in FAULTS {
            assert_no_pass(fault, millis, seed);
        }
    }
}

#[test]
fn at_length_commands_that_work_pass() {
    for seed in (1..=10).filter(|_| is_there("etcd")) {
        assert_pass(500 * seed, seed);
    }
}
