//! `torture` and `calibrate` with external programs.

use std::fs;
use std::process::Stdio;
use std::thread::sleep;
use std::time::Duration;

use super::super::shell::{Shell, project};
use super::has_python;
use crate::five_nights;

/// A directory with `w.toml`: registers that return zeros with `--bug zeros`, or garbage with `--bug garbage`.
fn prepared(more: &str) -> Shell {
    let (shell, program) = (Shell::new(), project("workloads/maelstrom/abd.py"));
    let filter = r#"case $2 in
        zeros) edit='/"dest": "c/s/"value": [0-9a-z]*/"value": 0/' ;;
        garbage) edit='/"dest": "c[1-9]/s/.*/Traceback/' ;;
    esac"#;
    shell.write("node.sh", format!("{filter}\npython3 {program} | sed -u \"$edit\"\n"));
    let clients = "[clients]\ncount = 3\nkeys = 1\nops = 60\ntimeout = \"10s\"\nsettle = \"1ms\"";
    shell.write("w.toml", format!("{clients}\n[maelstrom]\nstart = \"sh node.sh{more}"));
    shell
}

#[test]
fn a_killed_campaign_continues() {
    if !has_python() {
        return;
    }
    let shell = prepared("\"");
    let mut command = shell.command("torture w.toml --runs 1000");
    let mut child = command.stderr(Stdio::null()).spawn().expect("it starts");
    let rows = || fs::read_to_string(shell.path("torture/rows.jsonl")).unwrap_or_default();
    while rows().is_empty() {
        assert!(matches!(child.try_wait(), Ok(None)), "the campaign has ended");
        sleep(Duration::from_millis(10));
    }
    child.kill().and_then(|()| child.wait()).expect("it is a child");
    let before = rows();
    let runs = before.lines().count() + 2;
    let out = shell.quorate(&format!("torture w.toml --runs {runs} --jobs 2")).ends(0).out;
    assert!(out.starts_with(&format!("✓ Linearizable in {runs} runs")), "{out}");
    assert!(rows().starts_with(&before));
    let out = shell.quorate("torture w.toml --runs 1000 --time-limit 1ms").ends(2).out;
    assert!(out.contains("time limit reached"), "{out}");
    shell.write("node.sh", "exit 1");
    let err = shell.quorate("torture w.toml --runs 1 --store torture").ends(254).err;
    assert!(err.contains("the software of w has changed"), "{err}");
}

#[test]
fn what_does_not_apply_is_refused_before_any_run() {
    let shell = prepared("\"");
    shell.write("sim.toml", "[cluster]");
    shell.write("http.toml", "[http]\nstart = \"x\"");
    shell.write("url.toml", "[system]\nurl = \"etcd://127.0.0.1\"");
    for (command, problem) in [
        ("torture w.toml sim.toml", "w has real nodes, and sim is simulated"),
        ("torture w.toml --ops 5", "--ops does not apply to w"),
        ("torture sim.toml --duration 1s", "--duration does not apply to sim"),
        ("torture http.toml --jobs 2", "expected --jobs 1"),
        ("calibrate url.toml", "a cluster that already runs"),
        ("calibrate w.toml", "no known bug"),
        ("calibrate sim.toml --bugs x", "--bugs does not apply to sim"),
    ] {
        let err = shell.quorate(&format!("{command} --runs 1")).ends(254).err;
        assert!(err.contains(problem), "{command}: {err}");
    }
    assert!(!shell.path("torture").exists() && !shell.path("calibration").exists());
}

/// Registers on one node. With its first bug it invents values for key 0; with its second it drops the writes of key 1.
const REGISTERS: &str = r#"
import json, sys
store = {}
for line in sys.stdin:
    message = json.loads(line)
    body, key = message["body"], message["body"].get("key")
    answer = {"type": body["type"] + "_ok", "in_reply_to": body["msg_id"]}
    if body["type"] == "read":
        answer["value"] = -1 if BUGS[0] and key == 0 else store.get(key)
    elif body["type"] == "write" and not (BUGS[1] and key == 1):
        store[key] = body["value"]
    print(json.dumps({"src": message["dest"], "dest": message["src"], "body": answer}), flush=True)
"#;

mod slow {
    use super::*;

    #[test]
    fn a_failure_is_shrunk_and_can_be_run_again() {
        if !has_python() {
            return;
        }
        let shell = prepared(" --bug zeros\"\n[[nemesis]]\nfault = \"pause\"\nduration = \"10ms\"");
        let result = shell.quorate("torture w.toml --runs 1 --shrink-runs 1 --json").ends(1).json();
        assert_eq!(result["groups"][0]["file"], "torture/w-1-shrunk.toml --seed 1", "{result:#}");
        let has_fault =
            |name| fs::read_to_string(shell.path(name)).expect("saved").contains("pause");
        assert!(has_fault("torture/w-1.toml") && !has_fault("torture/w-1-shrunk.toml"));
        shell.quorate("check torture/runs/1/history.jsonl").ends(1);
        shell.quorate("merge torture --into all").ends(1);
        shell.quorate("run all/w-1-shrunk.toml --seed 1").ends(1);
    }

    #[test]
    fn calibration_counts_only_the_bugs_that_show() {
        if !has_python() {
            return;
        }
        let command = "calibrate w.toml --bugs zeros,harmless --runs 1 --jobs 3 --json";
        let result = prepared("\"").quorate(command).ends(1).json();
        assert_eq!(result["headline"]["text"], "1 of 2 mutants survive: harmless", "{result:#}");
        let command = "torture w.toml --runs 1 --shrink-runs 0";
        let out = prepared(" --bug garbage\"").quorate(command).ends(1).out;
        assert!(out.starts_with("✗ Not as expected: node-failure"), "{out}");
    }

    #[test]
    fn the_same_exception_in_another_function_is_a_new_finding() {
        if !has_python() {
            return;
        }
        let shell = prepared("\"");
        let night = |function: &str, known: &str| {
            let program = format!(
                "import json\ninit = json.loads(input())\nbody = {{'type': 'init_ok', 'in_reply_to': init['body']['msg_id']}}\n\
                 print(json.dumps({{'src': init['dest'], 'dest': init['src'], 'body': body}}), flush=True)\ninput()\n\
                 def {function}(): {{}}['a']\n{function}()"
            );
            shell.write("crash.py", program);
            shell.write("crash.toml", "[maelstrom]\nstart = \"python3 crash.py\"");
            let id = format!("crash.node-failure.{known}");
            shell.write("known.toml", format!("[[known]]\nid = \"{id}\"\nreason = \"ticket\""));
            shell.quorate(
                "torture crash.toml --runs 1 --shrink-runs 0 --archive a --known known.toml",
            )
        };
        let first = night("step", "other").ends(1).out;
        assert!(first.contains("keyerror-in-step"), "{first}");
        let second = night("apply", "keyerror-in-step").ends(1).out;
        assert!(second.contains("keyerror-in-apply"), "{second}");
        assert!(shell.path("a/findings/crash.node-failure.keyerror-in-step.toml").exists());
        // No run has tested anything else, so a known crash leaves the night inconclusive.
        night("third", "keyerror").ends(2);
    }

    #[test]
    fn five_nights_of_a_program() {
        if !has_python() {
            return;
        }
        let shell = Shell::new();
        let clients = "count = 2\nkeys = 2\nops = 300\nmix = { read = 1, write = 1 }\nlatency = \"constant 10us\"";
        let clients = format!("[clients]\n{clients}\ntimeout = \"10s\"\nsettle = \"1ms\"");
        shell.write(
            "w.toml",
            format!("{clients}\n[cluster]\nnodes = 1\n[maelstrom]\nstart = \"python3 node.py\""),
        );
        five_nights::play(&shell, ("w.toml --shrink-runs 0", 5), "--jobs 2", |bugs| {
            shell.write("node.py", format!("BUGS = {:?}{REGISTERS}", bugs.map(u8::from)));
        });
        let summary = five_nights::stores(&shell)
            .into_iter()
            .map(|store| shell.json(&format!("{}/summary.json", store.display())));
        let software: Vec<_> =
            summary.map(|summary| summary["workloads"][0]["software"].clone()).collect();
        assert!(software[0] == software[4] && software[0] != software[1], "{software:?}");
        shell.quorate("check nights/findings/w.unwritten-value/history.jsonl").ends(1);
    }

    #[test]
    fn runs_that_an_accepted_crash_has_ended_are_no_passes() {
        if !has_python() {
            return;
        }
        let (shell, night) = (
            prepared(" --bug garbage\""),
            "torture w.toml --runs 1 --shrink-runs 0 --archive nights --json",
        );
        let result = shell.quorate(night).ends(1).json();
        shell.write(
            "known.toml",
            format!("[[known]]\nid = {}\nreason = \"r\"", result["findings"][0]["id"]),
        );
        let result = shell.quorate(&format!("{night} --known known.toml")).ends(2).json();
        assert_eq!(result["findings"][0]["status"], "known", "{result:#}");
        // A simulated cluster of the same name cannot show that the program is fixed.
        shell.write("w.toml", "[cluster]");
        assert!(
            shell
                .quorate("regress nights --against w.toml")
                .ends(254)
                .err
                .contains("the same kind of nodes")
        );
    }
}
