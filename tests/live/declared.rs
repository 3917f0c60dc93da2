//! Plain runs and campaigns hold a store against what its file declares: quorums, siblings, and that it answers at all.

use std::fs;

use super::left::is_possible;
use super::own_quorums::copy_of;
use super::shell::Shell;

const BRIEF: &str = "[clients]\ncount = 6\nkeys = 1\nsettle = '100ms'\nrestart_timeout = '10s'\n";
const RUN: &str = "run changed.toml --ops 300 --seed 1";
const CLIENT: &str = r#"
import http.client, json, os, sys
for request in map(json.loads, sys.stdin):
    link = http.client.HTTPConnection(os.environ["QUORATE_ADDRESS"], timeout=int(os.environ["QUORATE_CLIENT_TIMEOUT_MS"]) / 1000)
    response = {"type": "info"}
    try:
        link.request("GET" if request["op"] == "read" else "PUT", "/keys/" + request["key"], json.dumps({"context": None, **request}))
        body = json.loads(link.getresponse().read() or "{}")
        response = {"type": "ok", "value": [one["value"] for one in body.get("siblings", [])], "context": body.get("context")}
    except (OSError, ValueError):
        pass
    print(json.dumps({"id": request["id"], **response}), flush=True)
"#;

/// The stores, with the file of one of them as `changed.toml`.
fn changed(store: &str, change: impl Fn(&str) -> String) -> Shell {
    let shell = copy_of("tests/live/flawed");
    shell.write(
        "changed.toml",
        change(&fs::read_to_string(shell.path(&format!("{store}.toml"))).expect("it exists")),
    );
    shell
}

#[track_caller]
fn assert_says(shell: &Shell, (flaw, command): (&str, &str), code: i32, phrases: &[&str]) {
    if !is_possible() {
        return;
    }
    let output =
        shell.command(command).env("QUORATE_FLAW", flaw).output().expect("the program starts");
    let text = String::from_utf8_lossy(&[output.stdout, output.stderr].concat())
        .split_whitespace()
        .collect::<Vec<_>>()
        .join(" ");
    assert!(
        output.status.code() == Some(code) && phrases.iter().all(|phrase| text.contains(phrase)),
        "{flaw}: {text}"
    );
}

fn dynamo() -> Shell {
    changed("dynamo", |file| format!("{file}{BRIEF}"))
}

#[test]
fn templates_pass_contexts_on_and_every_sibling_is_checked() {
    assert_says(
        &dynamo(),
        ("none", &format!("{RUN} --delete-fraction 0.1")),
        0,
        &["Weakly regular", "every sibling"],
    );
    assert_says(&dynamo(), ("ignores-context", RUN), 1, &["missed a sibling"]);
}

#[test]
fn a_write_that_succeeds_with_too_few_replicas_is_a_finding() {
    for (fault, how) in [("isolate", "cut off"), ("kill", "down")] {
        let runbook = format!("runbook = '''\nwrite\n{fault} n2\nwait 200ms\nwrite'''\n");
        let shell = changed("quorum", |file| {
            format!("{runbook}{}{BRIEF}", file.replace("w = \"w\"", "w = 3"))
        });
        assert_says(&shell, ("none", "run changed.toml"), 1, &["although W = 3", how, "{n1, n3}"]);
    }
}

/// They wait for long timeouts.
mod slow {
    use super::{BRIEF, CLIENT, RUN, assert_says, changed, dynamo};

    #[test]
    fn a_client_program_passes_contexts_on() {
        let shell = changed("dynamo", |file| {
            file.split("[server.http]")
                .next()
                .unwrap()
                .replace("port =", "client = 'python3 -S own.py'\nport =")
                + BRIEF
        });
        shell.write("own.py", CLIENT);
        for (flaw, code, phrase) in [
            ("none", 0, "every sibling"),
            ("ignores-context", 1, "missed a sibling"),
            ("keeps-replaced", 1, "outlived"),
        ] {
            assert_says(&shell, (flaw, RUN), code, &[phrase]);
        }
    }

    #[test]
    fn a_store_that_stops_without_a_fault_hangs() {
        assert_says(
            &dynamo(),
            ("deadlock", "run changed.toml --duration 8s"),
            1,
            &["hang, although no fault"],
        );
    }

    #[test]
    fn a_store_that_cannot_read_a_missing_key_is_tested_without_deletes() {
        let flaw = "fails-on-missing";
        assert_says(
            &dynamo(),
            (flaw, &format!("{RUN} --keys 150")),
            0,
            &["answers a missing key with an error"],
        );
        assert_says(
            &dynamo(),
            (flaw, &format!("{RUN} --delete-fraction 0.1")),
            254,
            &["confirm a delete"],
        );
    }

    #[test]
    fn quorum_reads_must_agree_once_writes_have_ended() {
        let load = "ops_per_key = 6\nmix = { read = 1, write = 3 }";
        let shell = changed("quorum", |file| file.replace("write_back = true", "") + BRIEF + load);
        assert_says(
            &shell,
            ("no-tie-break", "run changed.toml --ops 2000"),
            1,
            &["quorum reads disagree"],
        );
        assert_says(
            &shell,
            ("no-write-back", "run changed.toml --ops 2000"),
            0,
            &["Weakly regular"],
        );
    }

    #[test]
    fn an_answer_after_the_usual_timeout_is_seen() {
        let runbook = "runbook = '''\nwrite\nisolate n1\nserve 7s'''\n";
        let shell = changed("quorum", |file| {
            format!("{runbook}{}{BRIEF}", file.replace("exec ", "PEER_TIMEOUT=2 exec "))
        });
        assert_says(
            &shell,
            ("silence-counts", "run changed.toml"),
            1,
            &["only 1 replica in reach"],
        );
    }

    #[test]
    fn a_campaign_begins_with_a_probe_and_names_the_faults_that_it_has_not_tried() {
        let first_run = "torture quorum.toml --runs 12 --shard 1/12 --shrink-runs 0";
        let shell = dynamo();
        assert_says(&shell, ("no-sync", first_run), 1, &["lost-write"]);
        assert_says(&shell, ("no-sync", "run torture/runs/1/workload.toml"), 1, &["lost write"]);
        assert_says(&dynamo(), ("none", first_run), 0, &["These kinds of faults:", "full-disks"]);
    }
}
