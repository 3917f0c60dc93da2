//! `quorate check`, `verify` and `convert` of recorded histories.

use std::io::Write as _;
use std::process::Stdio;

use expect_test::{Expect, expect};
use serde_json::{Value, json};

use super::{Shell, project};

const VALID: &str = r#"{"process":0,"type":"invoke","f":"write","key":"x","value":1}
{"process":0,"type":"ok","f":"write","key":"x","value":1}
{"process":1,"type":"invoke","f":"read","key":"x","value":null}
{"process":1,"type":"ok","f":"read","key":"x","value":1}
"#;

pub(super) const STALE: &str = r"[{:process 0, :type :invoke, :f :write, :value 1}
 {:process 0, :type :ok, :f :write, :value 1}
 {:process 1, :type :invoke, :f :read, :value nil}
 {:process 1, :type :ok, :f :read, :value 0}]
";

#[test]
fn the_exit_code_depends_on_the_worst_history() {
    let shell = Shell::new();
    shell.write("valid.jsonl", VALID);
    shell.write("stale.edn", STALE);
    shell.write("bad.jsonl", "{\"process\":0}\n");
    shell.quorate("check valid.jsonl").ends(0);
    shell.quorate("check stale.edn --initial 0").ends(1);
    shell.quorate("check bad.jsonl").ends(254);
    shell.quorate("check valid.jsonl bad.jsonl").ends(254);
    // The worst result determines the exit code, and every file is reported.
    let called = shell.quorate("check valid.jsonl bad.jsonl stale.edn --initial 0").ends(1);
    assert!(called.out.contains("valid.jsonl: valid (2 operations on 1 key in 4 events, jsonl)"));
    assert!(called.out.contains("stale.edn: invalid (2 operations on 1 key in 4 events, edn)"));
    assert!(called.err.starts_with("quorate: bad.jsonl: line 1"), "{}", called.err);
    let json = shell.quorate("check valid.jsonl stale.edn --initial 0 --json").ends(1).json();
    assert_eq!((&json[0]["verdict"], &json[1]["verdict"]), (&"valid".into(), &"invalid".into()));
}

#[test]
fn a_violation_is_explained_with_a_timeline() {
    let shell = Shell::new();
    shell.write("stale.edn", STALE);
    let called = shell.quorate("check stale.edn --initial 0").ends(1);
    expect![[r#"
        ✗ Not linearizable: stale-read

        stale.edn: invalid (2 operations on 1 key in 4 events, edn)

        stale-read: a read missed a write that had completed before it began
          process 0  |- A write 1 -|
          process 1                  |- B read 0 -|

          Let A be process 0's write of 1, from event 1 to event 2,
          and B be process 1's read of 0, from event 3 to event 4.
          Then A had returned before B began, so B must find 1 or newer.
          However, B found 0, the value from before the first write. A contradiction.

        method       1 key checked by zones, since no value is written twice
        tested       2 operations succeeded, 0 failed, and 0 ended without an outcome.

        next         This draws the violation:
                     quorate report stale.edn --initial 0 --open
    "#]]
    .assert_eq(&called.out);
}

/// A history of 12 MB with alternating writes and reads: too large to be read in one block.
fn large() -> Vec<String> {
    let line = |index: usize| {
        let (kind, f) = (["invoke", "ok"][index % 2], ["write", "read"][index / 2 % 2]);
        let value = index / 4;
        format!(
            "{{\"index\":{index},\"process\":0,\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n"
        )
    };
    (0..200_000).map(line).collect()
}

#[test]
fn only_the_first_violations_are_explained() {
    let shell = Shell::new();
    let stale =
        VALID.replace("\"f\":\"read\",\"key\":\"x\",\"value\":1", "\"f\":\"read\",\"key\":\"x\"");
    let keys: Vec<String> = (0..20).map(|key| stale.replace("\"x\"", &key.to_string())).collect();
    shell.write("many.jsonl", keys.concat());
    let called = shell.quorate("check many.jsonl").ends(1);
    assert_eq!(called.out.matches("A contradiction.").count(), 3, "{}", called.out);
    assert!(called.out.contains("  key 12: stale-read\n  and 7 more keys: 7 stale-read\n"));
}

#[test]
fn certificates_are_only_accepted_for_their_own_history() {
    let shell = Shell::new();
    let history = project("histories/register/not-linearizable/stale-read.jsonl");
    let other = project("histories/register/not-linearizable/new-old-inversion.jsonl");
    shell.quorate(&format!("check {history} --certificate proof.json")).ends(1);
    let accepted = shell.quorate(&format!("verify {history} proof.json")).ends(0);
    assert_eq!(accepted.out, "✓ The certificate proves that 2 of 2 keys are invalid\n");
    let rejected = shell.quorate(&format!("verify {other} proof.json")).ends(1);
    assert_eq!(
        rejected.out,
        "✗ Rejected: the certificate is for a history of 420 events, but this one has 820\n"
    );
    // Without one of its operations, the counterexample proves nothing.
    let mut proof = shell.json("proof.json");
    let operations = proof["keys"][0]["proof"]["operations"].as_array_mut().expect("operations");
    operations.pop();
    shell.write("tampered.json", proof.to_string());
    let rejected = shell.quorate(&format!("verify {history} tampered.json")).ends(1);
    assert!(rejected.out.starts_with("✗ Rejected: key "), "{}", rejected.out);
    shell.write("proof.json", "{}");
    let called = shell.quorate(&format!("verify {history} proof.json")).ends(254);
    assert!(called.err.starts_with("quorate: proof.json: not a certificate: "), "{}", called.err);
    shell.quorate(&format!("check {history} {other} --certificate two.json")).ends(254);
}

#[test]
fn an_altered_linearization_is_rejected() {
    let shell = Shell::new();
    shell.write("valid.jsonl", VALID);
    shell.quorate("check valid.jsonl --certificate proof.json").ends(0);
    shell.quorate("verify valid.jsonl proof.json").ends(0);
    let mut proof = shell.json("proof.json");
    proof["keys"][0]["proof"]["order"].as_array_mut().expect("an order").reverse();
    shell.write("proof.json", proof.to_string());
    shell.quorate("verify valid.jsonl proof.json").ends(1);
}

#[test]
fn an_exhausted_budget_is_reported_with_remedies() {
    let shell = Shell::new();
    let history = project("histories/register/linearizable/abd-repeated-values.jsonl");
    shell.quorate(&format!("check {history}")).ends(0);
    let called = shell.quorate(&format!("check {history} --budget 10 --certificate open.json"));
    let called = called.ends(2);
    assert!(called.out.contains("unknown: out of steps after "), "{}", called.out);
    for part in ["All events before event ", " open; the last event with none open was "] {
        assert!(called.flat().contains(part), "{}", called.out);
    }
    let helps = "What helps: a larger --budget, fewer than ";
    assert!(called.out.contains(helps), "{}", called.out);
    assert!(called.out.contains(", distinct values."), "{}", called.out);
    let verified = shell.quorate(&format!("verify {history} open.json")).ends(2);
    assert!(verified.out.contains("leaves 2 of 2 keys undecided"), "{}", verified.out);
}

#[test]
fn a_truncated_history_is_checked_up_to_its_end() {
    let shell = Shell::new();
    shell.write("truncated.jsonl", &VALID[..VALID.len() - 20]);
    let called = shell.quorate("check truncated.jsonl").ends(2);
    // The read, the only operation that could be wrong, is cut off.
    expect![[r#"
        ? Inconclusive: the file is truncated, and the missing part may contain a
          violation

        truncated.jsonl: unknown (2 operations on 1 key in 3 events, jsonl)

        method       1 key checked by zones, since no value is written twice
        note         the file ends in the middle of line 4: checked up to there
        tested       1 operation succeeded, 0 failed, and 1 ended without an outcome.
                     An operation without an outcome may have taken effect, or not.
    "#]]
    .assert_eq(&called.out);
}

#[test]
fn invalid_histories_are_rejected_with_a_reason() {
    let refused = |text: &str, expected: &Expect| {
        let shell = Shell::new();
        shell.write("history", text);
        expected.assert_eq(&shell.quorate("check history").ends(254).err);
    };
    refused(
        "",
        &expect![[r#"
        quorate: history: the file is empty; expected at least one event
    "#]],
    );
    refused(
        &VALID[VALID.find('\n').expect("lines") + 1..],
        &expect![[r#"
            quorate: history: line 1: field `type`: `ok` of process 0 has no matching invoke; expected an earlier invoke of the same process
        "#]],
    );
    refused(
        &VALID.replacen("\"write\"", "\"wriet\"", 1),
        &expect![[r#"
            quorate: history: line 1: field `f`: unknown function `wriet`; expected a function of a known model: read, write, cas, set, delete, txn, init, acquire, release, get, put, append, add, broadcast, remove, contains, increment, decrement, add-and-get, get-and-add, enqueue, dequeue, push, pop, insert, poll, drain, transfer, inc, send, assign, subscribe, crash, generate, echo, request; or --model-command
        "#]],
    );
    refused(
        &VALID.replacen("\"value\":1", "\"value\":1e20", 1),
        &expect![[r#"
            quorate: history: line 1: field `value`: found a number that is not a 64-bit integer, 100000000000000000000; expected exact numbers: 64-bit integers, or larger ones as strings
        "#]],
    );
    let shell = Shell::new();
    let called = shell.quorate("check missing.jsonl .").ends(254);
    assert!(called.err.contains("quorate: cannot open missing.jsonl: "), "{}", called.err);
    assert!(called.err.contains("quorate: there is no history in .; expected"), "{}", called.err);
}

#[test]
fn histories_can_be_read_from_a_directory_or_standard_input() {
    let shell = Shell::new();
    shell.quorate("run --ops 200 --seed 1 --quiet").ends(0);
    let run = shell.only_run();
    let (whole, file) = (shell.quorate(&format!("check {run}")), format!("{run}/history.jsonl"));
    let summary = |out: &str| out.split_once(": ").expect("a path").1.to_owned();
    assert_eq!(
        summary(&whole.ends(0).out),
        summary(&shell.quorate(&format!("check {file}")).ends(0).out)
    );
    for name in ["a", "b"] {
        std::fs::create_dir(shell.path(name)).expect("a directory");
    }
    // In a Jepsen directory, history.edn is used; elsewhere, the only file that can be a history.
    shell.write("a/jepsen.log", "nothing");
    shell.write("a/history.txt", "nothing");
    shell.write("a/history.edn", STALE);
    shell.write("a/results.edn", "{:valid? false}");
    assert!(shell.quorate("check a --initial 0").ends(1).out.contains("\na: invalid "));
    shell.write("b/recorded.json", VALID);
    shell.write("b/notes.md", "nothing");
    shell.quorate("check b").ends(0);
    shell.write("b/another.jsonl", VALID);
    let error = shell.quorate("check b").ends(254).err;
    assert!(error.contains("expected one of another.jsonl, recorded.json"), "{error}");

    let piped = |arguments: &str| {
        let mut child = shell.command(arguments).stdin(Stdio::piped()).spawn().expect("it starts");
        let mut input = child.stdin.take().expect("a pipe");
        // The program may exit without reading its input.
        let _ = input.write_all(VALID.as_bytes());
        drop(input);
        child.wait_with_output().expect("it ends")
    };
    let output = piped("check -");
    assert_eq!(output.status.code(), Some(0));
    assert!(String::from_utf8_lossy(&output.stdout).contains("\n-: valid (2 operations on 1 key"));
    let output = piped("check - --stream");
    assert_eq!(output.status.code(), Some(254));
    assert!(String::from_utf8_lossy(&output.stderr).contains("standard input is a pipe"));
    // A regular file on standard input can be read twice.
    let file = std::fs::File::open(shell.path("a/history.edn")).expect("it is there");
    let output = shell.command("check - --stream --initial 0").stdin(file).output();
    assert_eq!(output.expect("it starts").status.code(), Some(1));
}

#[test]
fn a_history_that_cannot_show_a_violation_is_unknown() {
    let shell = Shell::new();
    let writes: String = VALID.split_inclusive('\n').take(2).collect();
    shell.write("writes.jsonl", &writes);
    let called = shell.quorate("check writes.jsonl").ends(2);
    expect![[r#"
        ? Inconclusive: nothing was read after it was written

        writes.jsonl: unknown (1 operation on 1 key in 2 events, jsonl)

        method       1 key checked by zones, since no value is written twice
        note         nothing was read after it was written
        tested       1 operation succeeded, 0 failed, and 0 ended without an outcome.
    "#]]
    .assert_eq(&called.out);
    let called = shell.quorate("check writes.jsonl --consistency causal").ends(2);
    assert!(called.out.contains("\nwrites.jsonl: unknown (1 operation"), "{}", called.out);
    let json = shell.quorate("check writes.jsonl --json").ends(2).json();
    assert_eq!(json[0]["verdict"], "unknown");
}

#[test]
fn stream_gives_the_same_result_as_a_normal_check() {
    let shell = Shell::new();
    let mut count = 0;
    for folder in ["linearizable", "not-linearizable"] {
        let folder = project(&format!("histories/register/{folder}"));
        for file in std::fs::read_dir(folder).expect("the folder is there") {
            let file = file.expect("it is readable").path().display().to_string();
            let (whole, stream) = (
                shell.short(&format!("check {file}")),
                shell.short(&format!("check {file} --stream")),
            );
            assert_eq!((stream.code, &stream.err), (whole.code, &whole.err));
            let summary = |out: &str| {
                let is_shared = |line: &&str| !line.starts_with("found ");
                out.lines()
                    .take_while(is_shared)
                    .filter(|line| !line.contains(" by "))
                    .map(str::to_owned)
                    .collect::<Vec<_>>()
            };
            let (whole, stream) = (summary(&whole.out), summary(&stream.out));
            // With many keys, a stream reports the first few and counts the rest.
            assert_eq!(stream[..whole.len().min(20)], whole[..whole.len().min(20)], "{file}");
            count += 1;
        }
    }
    assert!(count >= 8, "only {count} histories");
    shell.write("stale.edn", STALE);
    let error =
        |arguments: &str| shell.quorate(&format!("check stale.edn {arguments}")).ends(254).err;
    assert!(error("--stream --consistency all").contains("--stream checks linearizability"));
    assert!(error("--stream --model mutex").contains("--stream checks registers"));
    assert!(error("--stream --certificate proof.json").contains("cannot be used with"));
}

#[test]
fn convert_writes_every_history_format() {
    let shell = Shell::new();
    let from = project("histories/register/not-linearizable/stale-read.jsonl");
    shell.quorate(&format!("convert {from} history.bin")).ends(0);
    shell.quorate("convert history.bin history.edn").ends(0);
    shell.quorate("convert history.edn again.jsonl").ends(0);
    shell.quorate("convert history.bin back.jsonl").ends(0);
    let read = |path: &str| std::fs::read_to_string(shell.path(path)).expect("it was written");
    assert_eq!(read("back.jsonl"), std::fs::read_to_string(&from).expect("it is there"));
    let summary = |path: &str| {
        let out = super::next::unwrapped(&shell.quorate(&format!("check {path}")).ends(1).out);
        out.lines().filter(|line| !line.contains(path)).map(str::to_owned).collect::<Vec<_>>()
    };
    assert_eq!(summary("history.bin"), summary(&from));
    assert_eq!(summary("history.edn"), summary(&from));
    let refused = |arguments: &str| shell.quorate(&format!("convert {arguments}")).ends(254).err;
    assert!(refused(&format!("{from} history.bin")).contains("cannot create history.bin"));
    assert!(
        refused(&format!("{from} history.txt"))
            .contains("ends in .jsonl, .edn, .bin, .csv, .parquet or")
    );
    shell.write("bad.jsonl", VALID.replace(":1}", ":}"));
    assert!(refused("bad.jsonl bad.bin").contains("bad.jsonl: line 1"));
    assert!(!shell.path("bad.bin").exists(), "a partial history is left");
}

/// One operation that never completes, one with an unknown outcome, a compare-and-set that finds another value, and a
/// value that is a string.
pub(super) const MIXED: &str = r#"{"index":0,"time":10,"process":0,"type":"invoke","f":"write","key":"x","value":7}
{"index":1,"time":20,"process":1,"type":"invoke","f":"cas","key":"x","value":[7,8]}
{"index":2,"time":30,"process":0,"type":"ok","f":"write","key":"x","value":7}
{"index":3,"time":35,"process":"nemesis","type":"info","f":"pause","value":{"nodes":["n1"]}}
{"index":4,"time":40,"process":1,"type":"fail","f":"cas","key":"x","value":[7,8],"observed":"seven"}
{"index":5,"time":50,"process":1,"type":"invoke","f":"read","key":"x","value":null}
{"index":6,"time":60,"process":2,"type":"invoke","f":"write","key":"y","value":9}
{"index":7,"time":70,"process":1,"type":"ok","f":"read","key":"x","value":7}
{"index":8,"time":75,"process":"nemesis","type":"info","f":"resume","value":{"nodes":["n1"]}}
{"index":9,"time":80,"process":0,"type":"invoke","f":"write","key":"x","value":10}
{"index":10,"time":90,"process":0,"type":"info","f":"write","key":"x","value":10,"error":"timeout"}
"#;

#[test]
fn convert_writes_operations_as_csv() {
    let shell = Shell::new();
    shell.write("mixed.jsonl", MIXED);
    let out = shell.quorate("convert mixed.jsonl mixed.csv").ends(0).out;
    assert_eq!(out, "mixed.csv: 5 operations\n");
    let table = std::fs::read_to_string(shell.path("mixed.csv")).expect("it was written");
    expect![[r#"
        process,f,key,value,expected,observed,outcome,error,call_index,return_index,call_ns,return_ns,exact
        0,write,x,7,,,ok,,0,2,10,30,
        1,cas,x,8,7,seven,fail,,1,4,20,40,
        1,read,x,7,,,ok,,5,7,50,70,
        0,write,x,10,,,info,timeout,9,10,80,90,
        2,write,y,9,,,info,,6,,60,,
    "#]].assert_eq(&table);
    let refused = |arguments: &str| shell.quorate(&format!("convert {arguments}")).ends(254).err;
    let begins = MIXED.replacen(r#""process":1"#, r#""process":0"#, 1);
    shell.write("begins.jsonl", begins);
    let error = refused("begins.jsonl begins.csv");
    assert!(
        error.contains("begins.jsonl: line 2: process 0 invokes an operation while"),
        "{error}"
    );
    let ends = MIXED.split_once('\n').expect("there are lines").1;
    shell.write("ends.jsonl", ends);
    let error = refused("ends.jsonl ends.csv");
    assert!(
        error.contains("ends.jsonl: line 2: process 0 completes an operation, but has none"),
        "{error}"
    );
    assert!(!shell.path("ends.csv").exists(), "a partial table is left");
}

#[test]
fn convert_writes_trace_events() {
    let shell = Shell::new();
    shell.write("mixed.jsonl", MIXED);
    let out = shell.quorate("convert mixed.jsonl mixed.trace.json").ends(0).out;
    assert_eq!(out, "mixed.trace.json: 5 operations\n");
    let trace = shell.json("mixed.trace.json");
    let events = trace["traceEvents"].as_array().expect("there are events");
    let of = |phase: &str| -> Vec<&Value> {
        events.iter().filter(|event| event["ph"] == phase).collect()
    };
    let summary: Vec<String> = (of("X").iter())
        .map(|slice| {
            let [name, outcome, lane, from, lasts] =
                ["name", "cat", "tid", "ts", "dur"].map(|field| &slice[field]);
            format!("{name} {outcome} on {lane} from {from} for {lasts}")
        })
        .collect();
    expect![[r#"
        "write 7" "ok" on 0 from 0.01 for 0.02
        "cas [7, 8]" "fail" on 1 from 0.02 for 0.02
        "read 7" "ok" on 1 from 0.05 for 0.02
        "write 9" "info" on 2 from 0.06 for 0.03
        "write 10" "info" on 0 from 0.08 for 0.01"#]]
    .assert_eq(&summary.join("\n"));
    let [start, end] = [of("b"), of("e")].map(|events| events[0].clone());
    assert_eq!(
        (&start["name"], &start["ts"], &end["ts"]),
        (&json!("pause"), &json!(0.035), &json!(0.075))
    );
    assert_eq!(start["id"], end["id"]);
    let names: Vec<&Value> = of("M").iter().map(|event| &event["args"]["name"]).collect();
    assert_eq!(names, ["clients", "nemesis", "process 0", "process 1", "process 2"]);
}

#[test]
fn the_clients_in_a_report_of_etcd_form_one_history() {
    let shell = Shell::new();
    let put = r#"{"ClientId":1,"Call":1,"Return":2,"Output":{"Txn":{"Results":[{}]},"Revision":2},
        "Input":{"Type":"txn","Txn":{"OperationsOnSuccess":[{"Type":"put-operation","Put":{"Key":"k"}}]}}}"#;
    let stale = r#"{"ClientId":2,"Call":3,"Return":4,"Output":{"Range":{},"Revision":1},
        "Input":{"Type":"range","Range":{"Start":"k"}}}"#;
    for (client, operation, code) in [("report/client-1", put, 2), ("report/client-2", stale, 1)] {
        std::fs::create_dir_all(shell.path(client)).expect("it is writable");
        shell.write(&format!("{client}/operations.json"), operation);
        shell.quorate("check report").ends(code);
    }
}

#[test]
fn large_histories_are_read_in_blocks_with_correct_line_numbers() {
    let shell = Shell::new();
    let lines = large();
    shell.write("large.jsonl", lines.concat());
    let called = shell.quorate("check large.jsonl").ends(0);
    let expected = "\nlarge.jsonl: valid (100000 operations on 1 key in 200000 events, jsonl)\n";
    assert!(called.out.contains(expected), "{}", called.out);

    let cut = lines.concat();
    shell.write("cut.jsonl", &cut[..cut.len() - 5]);
    let called = shell.quorate("check cut.jsonl").ends(2);
    let expected = "the file ends in the middle of line 200000: checked up to there";
    assert!(called.out.contains(expected), "{}", called.out);

    let damaged = |line: usize, text: &str| {
        let mut lines = large();
        lines[line - 1] = format!("{text}\n");
        shell.write("damaged.jsonl", lines.concat());
        shell.quorate("check damaged.jsonl").ends(254).err
    };
    assert_eq!(
        damaged(150_000, "{\"index\":7}"),
        "quorate: damaged.jsonl: line 150000: field `type`: missing; found `index`; expected invoke, ok, \
             fail or info, or `start` and `end` of a whole operation, or --field type=NAME if it has \
             another name\n"
    );
    // The index is only wrong relative to events in other blocks.
    let last = lines[199_999].replace("\"index\":199999", "\"index\":3");
    assert_eq!(
        damaged(200_000, last.trim_end()),
        "quorate: damaged.jsonl: line 200000: field `index`: index 3 follows index 199998; expected \
             increasing indices: the order of the events is their real-time order\n"
    );
    // The first of two errors is reported.
    let mut lines = large();
    lines[20_000] = "first\n".to_owned();
    lines[190_000] = "second\n".to_owned();
    shell.write("twice.jsonl", lines.concat());
    let called = shell.quorate("check twice.jsonl").ends(254);
    assert!(called.err.starts_with("quorate: twice.jsonl: line 20001: "), "{}", called.err);
    let streamed = shell.quorate("check twice.jsonl --stream").ends(254);
    assert_eq!(streamed.err, called.err);
    let called = shell.quorate("check cut.jsonl --stream").ends(2);
    assert!(called.out.contains(expected), "{}", called.out);
}
