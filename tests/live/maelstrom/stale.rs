//! Messages that are held back or replayed, as the nodes see them.

use std::collections::BTreeSet;
use std::fs;

use super::super::shell::{Shell, project};
use super::has_python;

/// Echoes requests. For each, it sends the other node a numbered message, and it logs those that it receives.
const PROBE: &str = r#"
import json, sys
for number, line in enumerate(sys.stdin):
    message = json.loads(line)
    body, name = message["body"], message["dest"]
    send = lambda dest, **body: print(json.dumps({"src": name, "dest": dest, "body": body}), flush=True)
    if body["type"] in ("init", "echo"):
        send(message["src"], type=body["type"] + "_ok", in_reply_to=body["msg_id"], echo=body.get("echo"))
    else:
        print("got", body["number"], file=sys.stderr, flush=True)
    if body["type"] == "echo":
        send("n2" if name == "n1" else "n1", type=f"ping-{number % 29}", number=number)
"#;

/// Runs the probe on links that keep the order. Returns the numbers that `n1` received.
fn received(fault: &str, end: &str) -> Vec<u64> {
    let shell = Shell::new();
    shell.write("probe.py", PROBE);
    shell.write(
        "w.toml",
        format!(
            "[maelstrom]\nstart = \"python3 probe.py\"\nworkload = \"echo\"\n[cluster]\nnodes = 2\n\
             [clients]\nrate = 400\nops = 400\n[network]\nreordering = false\n\
             [[nemesis]]\nfault = \"{fault}\"\ninterval = \"10ms\"\nduration = \"500ms\""
        ),
    );
    let verdict = shell.quorate("run w.toml --seed 1 --json").ends(0).json();
    assert!(verdict["evidence"]["faults"][fault]["ops"].as_u64() > Some(0), "{verdict:#}");
    let run = shell.only_run();
    let read = |name| fs::read_to_string(shell.path(&format!("{run}/{name}"))).expect("it is kept");
    let history = read("history.jsonl");
    let count = |f| {
        history
            .matches(&format!(r#""f":"{f}","value":{{"links":[["n1","n2"],["n2","n1"]]}}"#))
            .count()
    };
    assert!(count(fault) > 0 && count(fault) == count(end), "{history}");
    read("log/n1.log").lines().filter_map(|line| line.strip_prefix("got ")?.parse().ok()).collect()
}

#[test]
fn held_messages_arrive_late_and_once() {
    if has_python() {
        let numbers = received("hold-messages", "release-messages");
        assert!(!numbers.is_sorted(), "{numbers:?}");
        assert_eq!(numbers.iter().collect::<BTreeSet<_>>().len(), numbers.len(), "{numbers:?}");
    }
}

#[test]
fn replayed_messages_arrive_again() {
    if has_python() {
        let numbers = received("replay-messages", "end-replay");
        assert!(numbers.iter().collect::<BTreeSet<_>>().len() < numbers.len(), "{numbers:?}");
    }
}

#[test]
fn stale_messages_test_nothing_if_nodes_send_none() {
    if !has_python() {
        return;
    }
    let (shell, program) = (Shell::new(), project("workloads/maelstrom/proxy.py"));
    shell.write("w.toml", format!("[maelstrom]\nstart = \"python3 {program} lin-kv\""));
    let out =
        shell.quorate("run w.toml --ops 200 --nemesis hold-messages,replay-messages").ends(2).out;
    assert!(out.contains("the nodes sent each other no message"), "{out}");
}

#[test]
fn other_nodes_refuse_stale_messages() {
    let shell = Shell::new();
    shell.write("http.toml", "[http]\nstart = \"x\"");
    for nodes in ["", "--world processes", "--system etcd", "http.toml"] {
        for fault in ["hold-messages", "replay-messages"] {
            let err = shell.quorate(&format!("run {nodes} --nemesis {fault}")).ends(254).err;
            let why = "it needs a program that speaks Maelstrom's protocol; expected partition";
            assert!(err.contains(why) && err.matches("-messages").count() == 1, "{err}");
        }
    }
    assert!(!shell.path("store").exists(), "a run was created");
}

mod slow {
    use super::*;

    #[test]
    fn torture_finds_that_raft_counts_votes_of_earlier_terms() {
        if !has_python() {
            return;
        }
        let shell = Shell::new();
        let read = |name| {
            fs::read_to_string(project(&format!("workloads/maelstrom/{name}")))
                .expect("it is there")
        };
        let check = r#"body["term"] == self.term and not self.leader"#;
        let mistake = check.replace("==", "<=");
        assert!(read("raft.py").contains(check));
        shell.write("raft.py", read("raft.py").replace(check, &mistake));
        shell.write("w.toml", read("raft.toml").replace("workloads/maelstrom/", ""));
        let call = "torture w.toml --runs 4 --jobs 2 --duration 20s --shrink-runs 0";
        shell.quorate(call).ends(1);
        let rows = fs::read_to_string(shell.path("torture/rows.jsonl")).expect("it is stored");
        assert!(rows.contains(r#""judgement":"broken""#), "{rows}");
    }
}
