//! Checks that stop before every key is decided: after a violation, at a time limit or on Ctrl-C.

use std::io::Write;
use std::process::Stdio;
use std::time::Duration;

use super::interrupted::{finish, signal};
use super::{Called, Shell};

#[path = "../../checker/tests/common/appends.rs"]
mod appends;

use appends::{EASY, HARD};

/// A budget that would take more than an hour.
const ENDLESS: &str = "--budget 1000G";

/// Checks a history with these keys.
fn check(keys: &[(usize, bool)], options: &str, code: i32) -> Called {
    let shell = Shell::new();
    shell.write("h.jsonl", appends::history(7, keys));
    shell.quorate(&format!("check h.jsonl {options}")).ends(code)
}

fn first_line(called: &Called) -> &str {
    called.out.lines().next().unwrap_or_default()
}

#[test]
fn a_violated_key_is_reported_even_if_others_are_undecided() {
    let keys = [(HARD, true), (EASY, false), (HARD, true), (EASY, true)];
    let called = check(&keys, ENDLESS, 1);
    let expected = "✗ Not linearizable: contradiction on 1 of 4 keys; 2 undecided";
    assert_eq!(first_line(&called), expected);
    assert!(called.out.contains("\nAlso undecided: 2 keys (\"0\", \"2\")"), "{}", called.out);
}

#[test]
fn a_check_that_reaches_its_time_limit_reports_undecided_keys() {
    // Nothing but the time limit ends this check. The nightly tests of the checker measure how soon it does.
    let keys = [(HARD, true), (EASY, false), (HARD, true)];
    let called = check(&keys, &format!("{ENDLESS} --time-limit 1s"), 2);
    let expected = "? Inconclusive: the time limit was reached with 2 of 3 keys undecided";
    assert_eq!(first_line(&called), expected);
    // Easy keys are decided in time.
    let called = check(&[(EASY, false), (EASY, false)], "--time-limit 10m", 0);
    assert_eq!(first_line(&called), "✓ Linearizable");
    // A violation outranks undecided keys.
    let keys = [(EASY, true), (HARD, true)];
    check(&keys, &format!("{ENDLESS} --time-limit 1s"), 1);
}

#[test]
fn an_interrupted_check_reports_its_results_so_far() {
    // Larger than the buffer of a pipe: once everything is written, the program is reading.
    let mut keys = vec![(EASY, false); 300];
    keys.push((HARD, true));
    let history = appends::history(7, &keys);
    assert!(history.len() > 1 << 17);
    for name in ["-INT", "-TERM"] {
        let shell = Shell::new();
        let mut command = shell.command(&format!("check /dev/stdin {ENDLESS} --json"));
        let mut child = command.stdin(Stdio::piped()).spawn().expect("it starts");
        let mut input = child.stdin.take().expect("it is piped");
        input.write_all(history.as_bytes()).expect("it is read");
        drop(input);
        std::thread::sleep(Duration::from_millis(500));
        signal(&child, name);
        let json = finish(child).ends(2).json();
        assert_eq!(json[0]["headline"]["mark"], "inconclusive");
        let text = json[0]["headline"]["text"].as_str().expect("a headline");
        assert!(text.starts_with("Inconclusive: interrupted"), "{text}");
    }
}

#[test]
fn the_time_limit_applies_while_waiting_for_input() {
    let shell = Shell::new();
    let mut command = shell.command("check /dev/stdin --time-limit 1s");
    let mut child = command.stdin(Stdio::piped()).spawn().expect("it starts");
    let mut input = child.stdin.take().expect("it is piped");
    let invoke = b"{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":1}\n";
    input.write_all(invoke).expect("it is read");
    let called = finish(child).ends(2);
    assert_eq!(first_line(&called), "? Inconclusive: the time limit was reached");
    drop(input);
}

#[test]
fn a_violation_is_reported_even_if_the_next_file_cannot_be_read_in_time() {
    let shell = Shell::new();
    shell.write("bad.jsonl", appends::history(1, &[(EASY, true)]));
    let mut command = shell.command("check bad.jsonl /dev/stdin --time-limit 3s");
    let mut child = command.stdin(Stdio::piped()).spawn().expect("it starts");
    let input = child.stdin.take().expect("it is piped");
    let called = finish(child).ends(1);
    assert_eq!(first_line(&called), "✗ Not linearizable in 1 of 2 histories");
    drop(input);
}

#[test]
fn a_check_that_could_not_find_a_violation_is_inconclusive() {
    let shell = Shell::new();
    let write = "{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":1}\n\
                 {\"process\":0,\"type\":\"ok\",\"f\":\"write\",\"value\":1}\n";
    shell.write("write.jsonl", write);
    let read = write
        .replace("write", "read")
        .replace("invoke\",\"f\":\"read\",\"value\":1", "invoke\",\"f\":\"read\",\"value\":null");
    shell.write("both.jsonl", format!("{write}{read}"));
    shell.write("failed.jsonl", format!("{write}{}", read.replace("\"ok\"", "\"fail\"")));
    let expected = "? Inconclusive: nothing was read after it was written";
    for options in ["", " --stream", " --consistency causal"] {
        let called = shell.quorate(&format!("check write.jsonl{options}")).ends(2);
        assert_eq!(first_line(&called), expected, "{options}");
        shell.quorate(&format!("check failed.jsonl{options}")).ends(2);
        shell.quorate(&format!("check both.jsonl{options}")).ends(0);
    }
    // The read misses a value that differs only in its twentieth decimal.
    let decimals = ["write 1.1M", "write 1.10000000000000000001M", "read 1.1M"].map(|operation| {
        let (f, value) = operation.split_once(' ').expect("two words");
        let event = |kind| format!("{{:process 0, :type :{kind}, :f :{f}, :value {value}}}\n");
        event("invoke") + &event("ok")
    });
    shell.write("decimals.edn", decimals.concat());
    shell.quorate("check decimals.edn").ends(1);
    // A single node cannot be partitioned.
    let alone = shell.quorate("run --n 1 --ops 500 --seed 1 --nemesis partition").ends(2);
    let expected = "? Inconclusive: no operation overlapped a fault of kind partition";
    assert_eq!(first_line(&alone), expected);
    shell.quorate("run --n 1 --ops 2000 --seed 1").ends(0);
}

#[test]
fn several_histories_share_one_headline() {
    let shell = Shell::new();
    shell.write("good.jsonl", appends::history(1, &[(EASY, false)]));
    shell.write("bad.jsonl", appends::history(1, &[(EASY, true)]));
    shell.write("open.jsonl", appends::history(1, &[(HARD, true)]));
    let headline = |files: &str, code: i32| {
        let called = shell.quorate(&format!("check {files} --budget 5k")).ends(code);
        first_line(&called).to_owned()
    };
    assert_eq!(headline("good.jsonl good.jsonl", 0), "✓ Linearizable in 2 of 2 histories");
    let expected = "✗ Not linearizable in 1 of 3 histories";
    assert_eq!(headline("open.jsonl good.jsonl bad.jsonl", 1), expected);
    let expected = "? Inconclusive: 1 of 2 histories: the budget ran out";
    assert_eq!(headline("good.jsonl open.jsonl", 2), expected);
    let expected = "? Inconclusive: 1 of 2 histories: not readable";
    assert_eq!(headline("good.jsonl missing.jsonl", 254), expected);
}

#[test]
fn results_do_not_depend_on_the_number_of_threads() {
    let shell = Shell::new();
    let keys =
        [(HARD, true), (EASY, false), (HARD - 4, true), (6, true), (7, false), (HARD, false)];
    shell.write("h.jsonl", appends::history(3, &keys));
    for options in ["--budget 100k", "--budget 100k --consistency all", "--budget 100k,1MiB"] {
        let call = format!("check h.jsonl --json {options}");
        let with = |threads: &str| {
            let mut command = shell.command(&call);
            let output = command.env("RAYON_NUM_THREADS", threads).output().expect("it starts");
            String::from_utf8(output.stdout).expect("it prints text")
        };
        let one = with("1");
        assert!(one.contains("invalid"), "{one}");
        assert_eq!(one, with("4"));
        assert_eq!(one, with("4"));
    }
}
