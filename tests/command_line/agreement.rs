//! All commands that judge the same history come to the same conclusion.

use std::fs;

use quorate_checker::Isolation;

use super::{Shell, project};

/// A history from lines of `TIME PROCESS TYPE F FIELDS`, where the fields are part of a JSON object.
fn history(events: &[&str]) -> String {
    let event = |event: &&str| {
        let [time, process, kind, f, fields] = event.splitn(5, ' ').collect::<Vec<_>>()[..] else {
            panic!("{event}");
        };
        format!(
            "{{\"time\":{time},\"process\":{process},\"type\":\"{kind}\",\"f\":\"{f}\",{fields}}}\n"
        )
    };
    events.iter().map(event).collect()
}

/// Two writes in a row, then a read that returns `read`. Times are in milliseconds.
fn registers(read: u32) -> String {
    history(&[
        r#"1000 0 invoke write "value":1"#,
        r#"1010 0 ok write "value":1"#,
        r#"2000 0 invoke write "value":2"#,
        r#"2010 0 ok write "value":2"#,
        r#"9000 1 invoke read "value":null"#,
        &format!(r#"9010 1 ok read "value":{read}"#),
    ])
}

/// The exit code that a JUnit file stands for.
fn of_junit(shell: &Shell) -> i32 {
    let junit = fs::read_to_string(shell.path("out.xml")).expect("it is readable");
    i32::from(junit.contains("<failure")) + 2 * i32::from(junit.contains("<error"))
}

/// Asserts the conclusion of every command on a history, as the exit code of `check`. Returns its headline.
#[track_caller]
fn assert_conclusion(shell: &Shell, path: &str, has_registers: bool, code: i32) -> String {
    let verdict = ["valid", "invalid", "unknown"][code as usize];
    let checked =
        shell.quorate(&format!("check {path} --certificate proof.json --json")).ends(code).json();
    assert_eq!(checked[0]["verdict"], verdict);
    if has_registers {
        let streamed = shell.quorate(&format!("check {path} --stream --json")).ends(code).json();
        assert_eq!(streamed[0]["verdict"], verdict);
    }
    // A proof of a violation is as correct as one of validity.
    shell.quorate(&format!("verify {path} proof.json")).ends(if code == 2 { 2 } else { 0 });
    shell.quorate(&format!("report {path} -o page.html --junit out.xml")).ends(0);
    assert_eq!(of_junit(shell), code, "report {path}");
    checked[0]["headline"]["text"].as_str().expect("there is a headline").to_owned()
}

#[test]
fn on_histories_of_registers() {
    let (valid, stale) = (registers(2), registers(1));
    let lines: Vec<&str> = stale.split_inclusive('\n').collect();
    let reordered = |order: [usize; 6]| order.map(|line| lines[line]).concat();
    let in_ns = |text: &str| text.replace(",\"process\"", "000000,\"process\"");
    let early = history(&[
        r#"999900000 7 invoke write "value":7"#,
        r#"997000000 8 invoke write "value":8"#,
    ]);
    let two_keys = history(&[
        r#"1 0 invoke write "Key":"a","value":1"#,
        r#"2 0 ok write "Key":"a","value":1"#,
        r#"3 0 invoke read "Key":"b","value":null"#,
        r#"4 0 ok read "Key":"b","value":null"#,
        r#"5 0 invoke read "Key":"a","value":null"#,
        r#"6 0 ok read "Key":"a","value":1"#,
    ]);
    let cases = [
        (valid.clone(), 0, "Linearizable"),
        (stale.clone(), 1, "stale-read"),
        (lines[..4].concat(), 2, "nothing was read"),
        (valid.clone() + "{\"time\":", 2, "truncated"),
        (stale.clone() + "{\"time\":", 1, "stale-read"),
        // One line is late, and hides the stale read. Or the lines may be those of two logs.
        (reordered([0, 1, 2, 4, 3, 5]), 1, "stale-read"),
        (reordered([2, 3, 4, 5, 0, 1]), 2, "time goes back"),
        (in_ns(&reordered([0, 1, 2, 4, 3, 5])), 1, "stale-read"),
        // Jitter between threads.
        (early.clone() + &in_ns(&valid), 0, "Linearizable"),
        (early + &in_ns(&stale), 1, "stale-read"),
        (stale.replace("\"value\"", "\"val\""), 2, "`val` was ignored"),
        (stale.replace("\"value\"", "\"payload\""), 2, "no write has a value"),
        (valid.replace("\"read\",\"value\"", "\"read\",\"result\""), 2, "`result` was ignored"),
        (two_keys.replace("Key", "account"), 2, "`account` was ignored"),
        (two_keys.replace("Key", "k"), 2, "`k` was ignored"),
        (two_keys, 0, "Linearizable"),
        (valid.replace("\"read\",\"value\"", "\"read\",\"got\""), 2, "`got` was ignored"),
        (stale.replace("\"value\"", "\"node\":\"n1\",\"value\""), 1, "stale-read"),
    ];
    for (text, code, why) in cases {
        let shell = Shell::new();
        shell.write("history.jsonl", &text);
        let headline = assert_conclusion(&shell, "history.jsonl", true, code);
        assert!(headline.contains(why), "{headline}\n{text}");
    }
}

/// A recorded history as it is, truncated, and followed by another log that begins anew.
fn whole_truncated_and_joined(path: &str) -> [String; 3] {
    let text = fs::read_to_string(project(&format!("histories/{path}"))).expect("it is readable");
    let joined = text.clone()
        + &history(&[
            r#"1 99 invoke txn "value":[["r",99,null]]"#,
            r#"2 99 ok txn "value":[["r",99,null]]"#,
        ]);
    [text.clone(), text.clone() + &text[..12], joined]
}

#[test]
fn on_transactions_at_each_level() {
    let shell = Shell::new();
    let path = "list-append/linearizable/one-at-a-time.jsonl";
    let [whole, truncated, joined] = whole_truncated_and_joined(path);
    let unread = history(&[
        r#"1 0 invoke txn "value":[["append",0,1]]"#,
        r#"2 0 ok txn "value":[["append",0,1]]"#,
    ]);
    let unwritten = history(&[
        r#"1 0 invoke txn "value":[["append",0,1]]"#,
        r#"2 0 ok txn "value":[["append",0,1]]"#,
        r#"3 1 invoke txn "value":[["r",0,null]]"#,
        r#"4 1 ok txn "value":[["r",0,[1,7]]]"#,
    ]);
    for (text, code) in [(whole, 0), (unwritten, 1), (unread, 2), (truncated, 2), (joined, 2)] {
        shell.write("history.jsonl", text);
        for level in Isolation::ALL {
            let level = level.to_string().replace(' ', "-");
            shell.quorate(&format!("check history.jsonl --consistency {level}")).ends(code);
        }
    }
}

#[test]
fn on_a_value_whose_write_may_be_in_the_missing_part() {
    let shell = Shell::new();
    let completions = history(&[r#"1 0 ok write "value":1"#, r#"2 1 ok read "value":5"#]);
    shell.write("cut.jsonl", completions + "{\"time\":");
    assert!(assert_conclusion(&shell, "cut.jsonl", false, 2).contains("truncated"));
}

#[test]
fn on_runs_whether_they_are_checked_at_once_or_later() {
    let never_healed = "[clients]\nops = 300\nfinal_reads = false\n\n\
                        [[nemesis]]\nfault = \"crash\"\ninterval = \"5ms\"\nduration = \"10s\"\n";
    let cases = [
        ("[clients]\nops = 200\n", 0),
        ("[cluster]\nr = 1\nw = 1\n\n[clients]\nops = 500\n", 1),
        (never_healed, 2),
    ];
    for (workload, code) in cases {
        for later in ["", "--record-only"] {
            let shell = Shell::new();
            shell.write("w.toml", workload);
            let ran = shell.quorate(&format!("run w.toml --seed 1 {later}"));
            let run = shell.only_run();
            assert_conclusion(&shell, &format!("{run}/history.jsonl"), true, code);
            if later.is_empty() {
                ran.ends(code);
                shell.quorate(&format!("report {run} --junit out.xml")).ends(0);
                assert_eq!(of_junit(&shell), code);
            }
        }
    }
}

#[test]
fn an_operation_whose_meaning_is_a_guess_is_refused() {
    let shell = Shell::new();
    shell.write(
        "kv.json",
        r#"[{"ClientId":0,"Input":{"Op":2,"Key":"a","Value":""},"Call":1,"Output":"","Return":2}]"#,
    );
    assert!(shell.quorate("check kv.json").ends(254).err.contains("may be a delete"));
}

#[test]
fn on_logs_and_transactions() {
    for (path, codes) in [
        ("log/linearizable/polled-in-order.edn", [0, 2]),
        ("log/not-linearizable/lost-write.edn", [1, 1]),
        ("list-append/linearizable/one-at-a-time.jsonl", [0, 2]),
        ("list-append/not-linearizable/write-skew.jsonl", [1, 1]),
        ("multi-register/linearizable/one-at-a-time.jsonl", [0, 2]),
    ] {
        let [whole, truncated, joined] = whole_truncated_and_joined(path);
        let name = path.rsplit('/').next().unwrap();
        for (text, code) in [(whole, codes[0]), (truncated, codes[1])] {
            let shell = Shell::new();
            shell.write(name, text);
            assert_conclusion(&shell, name, false, code);
        }
        if path.contains("one-at-a-time") {
            let shell = Shell::new();
            shell.write(name, joined);
            assert!(assert_conclusion(&shell, name, false, 2).contains("time goes back"));
        }
    }
}

#[test]
fn on_workloads_in_single_runs_and_campaigns() {
    let bug = "[cluster]\nmutant = \"reuses-version\"\n";
    for (workload, ops, code) in [("", 300, 0), (bug, 1000, 1), ("", 4, 2)] {
        let shell = Shell::new();
        shell.write("w.toml", workload);
        for command in
            ["run --seed 1", "torture --runs 4", "compare --rounds 2 --nemesis healthy,partitioned"]
        {
            shell.quorate(&format!("{command} w.toml --ops {ops}")).ends(code);
        }
    }
}

#[test]
fn on_transactions_that_keep_a_weaker_level_than_strict_serializability() {
    let shell = Shell::new();
    let program = project("workloads/maelstrom/transactions.py");
    shell.write(
            "w.toml",
            format!(
                "expect = \"promise\"\n\n[maelstrom]\nstart = \"python3 {program} --local-reads\"\n\
                 workload = \"txn-list-append\"\npromise = \"serializable\"\n\n[[nemesis]]\nfault = \"slow-links\"\n"
            ),
        );
    let result = shell.quorate("torture w.toml --runs 1 --duration 3s --json").json();
    assert_ne!(result["headline"]["mark"], "violated", "{result:#}");
    assert_eq!(result["trials"], 1);
}
