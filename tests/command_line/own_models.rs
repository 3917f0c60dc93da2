//! `check`, `verify` and `report` with a program as the model, and the declaration of such an object.

use super::shell::Shell;

const ACCOUNT: &str = r#"
import json, sys
for line in sys.stdin:
    request = json.loads(line)
    balance = request["state"] or 0
    after = balance + {"deposit": 1, "withdraw": -1}.get(request["f"], 0) * (request["value"] or 0)
    answer = {"state": balance, "result": "refused"} if after < 0 else {"state": after, "result": after}
    print(json.dumps(answer), flush=True)
"#;
const CHECK: [&str; 3] = ["check", "h.jsonl", "--model-command"];

/// Operations one after another, each with its argument and its result.
fn account(operations: &[(&str, &str, &str)]) -> Shell {
    let shell = Shell::new();
    let lines = operations.iter().flat_map(|(f, argument, result)| {
        [("invoke", argument), ("ok", result)].map(|(kind, value)| {
            format!(
                "{{\"process\": 0, \"type\": \"{kind}\", \"f\": \"{f}\", \"value\": {value}}}\n"
            )
        })
    });
    shell.write("h.jsonl", lines.collect::<String>());
    shell.write("account.py", ACCOUNT);
    shell
}

fn overdrawn() -> Shell {
    account(&[
        ("deposit", "5", "5"),
        ("balance", "null", "5.0"),
        ("withdraw", "3", "2"),
        ("withdraw", "4", "1"),
    ])
}

#[track_caller]
fn answer(shell: &Shell, arguments: &[&str], code: i32, phrases: &[&str]) -> String {
    let output = shell.command("").args(arguments).output().expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout) + String::from_utf8_lossy(&output.stderr);
    let text = text.split_whitespace().collect::<Vec<_>>().join(" ");
    assert_eq!(output.status.code(), Some(code), "{arguments:?}: {text}");
    assert!(phrases.iter().all(|phrase| text.contains(phrase)), "{arguments:?}: {text}");
    text
}

#[test]
fn a_counterexample_says_what_the_model_expected_and_leaves_out_reads() {
    let arguments = [&CHECK[..], &["python3 account.py"]].concat();
    let text = answer(
        &overdrawn(),
        &arguments,
        1,
        &["withdraw 4 returned 1, but your model says \"refused\""],
    );
    assert!(!text.contains("balance"), "{text}");
    answer(
        &account(&[("deposit", "5", "5"), ("withdraw", "7", "\"refused\"")]),
        &arguments,
        0,
        &["Linearizable"],
    );
}

#[test]
fn a_broken_model_decides_nothing_and_says_why() {
    let broken = [
        ("echo boom >&2; exit 3", "boom"),
        ("no-such-program", "not found"),
        ("yes '{\"state\": 1}'", "more than one line"),
        ("cat /dev/zero", "more than 16 MiB"),
        ("while read -r line; do echo hello; done", "hello"),
        (
            "while read -r line; do echo '{\"state\": 1, \"reslut\": 1}'; done",
            "unknown field `reslut`",
        ),
        (
            "n=0; while read -r line; do n=$((n + 1)); echo \"{\\\"state\\\": $n}\"; done",
            "in two ways",
        ),
        ("while read -r line; do echo '{\"state\": 1}'; done", "no result depends on the state"),
    ];
    for (command, phrase) in broken {
        answer(&overdrawn(), &[&CHECK[..], &[command]].concat(), 2, &[phrase]);
    }
    answer(
        &overdrawn(),
        &[&CHECK[..], &["sleep 600", "--time-limit", "1s"]].concat(),
        2,
        &["time limit"],
    );
}

#[test]
fn a_certificate_runs_no_program_that_the_user_has_not_named() {
    let (shell, model) = (overdrawn(), "touch ran; python3 account.py");
    answer(&shell, &[&CHECK[..], &[model, "--certificate", "proof.json"]].concat(), 1, &[]);
    std::fs::remove_file(shell.path("ran")).expect("the model has run");
    answer(&shell, &["verify", "h.jsonl", "proof.json"], 254, &["--model-command"]);
    assert!(!shell.path("ran").exists());
    answer(&shell, &["verify", "h.jsonl", "proof.json", "--model-command", model], 0, &[]);
    answer(
        &shell,
        &["verify", "h.jsonl", "proof.json", "--model-command", "exit 1"],
        2,
        &["exited"],
    );
    answer(&shell, &["report", "h.jsonl", "--model-command", model], 0, &[]);
}

#[test]
fn a_mistake_in_a_declaration_names_its_cause() {
    let list = "list = { reads = true }";
    let mistakes = [
        (
            format!("objects.set = {{ model = 'm', operations = {{ add = '1..9', {list} }} }}"),
            "such as `my-set`",
        ),
        ("objects.a = { model = 'm', operations = { add = '1..9' } }".to_owned(), "`reads = true`"),
        (
            format!("objects.a = {{ model = 'm', operations = {{ add = '9..1', {list} }} }}"),
            "a range such as",
        ),
        (
            format!("objects.a = {{ model = 'm', operations = {{ add = ['a b'], {list} }} }}"),
            "the choice",
        ),
        (
            format!("objects.a = {{ model = 'm', operations = {{ add.key = '1..2', {list} }} }}"),
            "a field `key`",
        ),
        (format!("objects.a = {{ operations = {{ add = '1..9', {list} }} }}"), "`model`"),
        ("must_reach.snapshot = { log = 'x', after = 'rain' }".to_owned(), "crash"),
        ("must_reach.snapshot = 'x*'".to_owned(), "matches an empty line"),
    ];
    for (line, phrase) in mistakes {
        let shell = Shell::new();
        shell.write("w.toml", format!("[server]\nstart = 's'\nport = 1\nclient = 'c'\n{line}\n"));
        answer(&shell, &["torture", "w.toml", "--dry-run"], 254, &["w.toml:5", phrase]);
    }
}

#[cfg(target_os = "linux")]
#[test]
fn a_model_and_what_it_starts_end_with_quorate() {
    use std::time::{Duration, Instant};

    let wait_until = |is_so: &dyn Fn() -> bool| {
        let deadline = Instant::now() + Duration::from_secs(60);
        while !is_so() {
            assert!(Instant::now() < deadline);
            std::thread::sleep(Duration::from_millis(10));
        }
    };
    for is_killed in [false, true] {
        let shell = Shell::new();
        let event =
            |kind| format!("{{\"process\":0,\"type\":\"{kind}\",\"f\":\"pop\",\"value\":1}}\n");
        shell.write("h.jsonl", event("invoke") + &event("ok"));
        let rest = if is_killed {
            "exec sleep 300"
        } else {
            r#"while read -r _; do echo '{"state":1}'; done"#
        };
        let model = format!("setsid sleep 300 > /dev/null & echo $$ $! > new; mv new pids; {rest}");
        let mut check = shell.command("check h.jsonl --model-command").arg(model).spawn().unwrap();
        wait_until(&|| shell.path("pids").exists());
        if is_killed {
            check.kill().unwrap();
        }
        check.wait().unwrap();
        for pid in std::fs::read_to_string(shell.path("pids")).unwrap().split_whitespace() {
            // A zombie has no command line.
            wait_until(&|| {
                std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default().is_empty()
            });
        }
    }
}
