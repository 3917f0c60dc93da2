//! External programs that are missing, crash, stay silent or write garbage: the run fails with their output and leaves
//! only its records.

use super::super::left::assert_nothing_runs_in;
use super::super::shell::Shell;

/// A shell script that answers `init`, and then runs `then`.
fn node(then: &str) -> String {
    format!(
        "read line\nme=$QUORATE_NODE\n\
         echo \"{{\\\"src\\\":\\\"$me\\\",\\\"dest\\\":\\\"c0\\\",\\\"body\\\":{{\\\"type\\\":\\\"init_ok\\\",\\\"in_reply_to\\\":1}}}}\"\n\
         {then}\n"
    )
}

/// Runs this script as nodes, which must fail. Returns the error message.
#[track_caller]
fn fails(script: &str) -> String {
    fails_with(script, "")
}

/// Like [`fails`], with more options.
#[track_caller]
fn fails_with(script: &str, options: &str) -> String {
    let shell = Shell::new();
    shell.write("node.sh", script);
    shell.write("w.toml", "[maelstrom]\nstart = \"sh node.sh\"\n[clients]\ntime_limit = \"20s\"\n");
    let called = shell.quorate(&format!("run w.toml --seed 1 {options}"));
    let run = shell.only_run();
    assert!(shell.path(&format!("{run}/log/n1.log")).exists());
    assert!(shell.path(&format!("{run}/history.jsonl")).exists());
    assert!(!shell.path(&format!("{run}/disks")).exists(), "disks are left");
    // A node that fails after its start ends the run with a result.
    let has_result = shell.path(&format!("{run}/verdict.json")).exists();
    let called = called.ends(if has_result { 1 } else { 254 });
    let err = if has_result { called.flat() } else { called.err };
    assert!(has_result || err.contains("the history recorded so far is in store/"), "{err}");
    let status = if has_result { "interrupted" } else { "running" };
    assert_eq!(shell.json(&format!("{run}/run.json"))["status"], status);
    assert_nothing_runs_in(&shell.path(""));
    err
}

#[test]
fn output_of_a_missing_or_crashed_program_is_shown() {
    let shell = Shell::new();
    let err = shell.quorate("run --maelstrom no-such-program --seed 1").ends(254).err;
    assert!(err.contains("exited unexpectedly (exit status: 127)"), "{err}");
    assert!(err.contains("no-such-program"), "{err}");

    let err = fails("echo 'fatal: the disk is made of cheese' >&2; exit 3");
    assert!(err.contains("exited unexpectedly (exit status: 3)"), "{err}");
    assert!(err.contains("fatal: the disk is made of cheese"), "{err}");

    let err = fails(&node("sleep 1; echo 'I have had enough' >&2; exit 4"));
    assert!(err.contains("exited unexpectedly (exit status: 4)"), "{err}");
    assert!(err.contains("I have had enough"), "{err}");
}

#[test]
fn output_of_a_program_that_never_answers_init_is_shown() {
    let counts = "echo 'still counting to infinity' >&2; sleep 1000";
    let err = fails_with(counts, "--start-timeout 2s");
    assert!(err.contains("node n1 is not ready after 2s: no reply to init"), "{err}");
    assert!(err.contains("raise --start-timeout, or start_timeout in [cluster]"), "{err}");
    assert!(err.contains("still counting to infinity"), "{err}");
}

#[test]
fn invalid_messages_are_quoted() {
    for (says, problem) in [
        ("hello world", "wrote `hello world` to standard output: expected value"),
        ("{}", "wrote `{}` to standard output: missing field `src`"),
        (
            r#"{"src":"n1","dest":"n9","body":{}}"#,
            "expected one of n1, n2, n3, a client that sent it a request, or one of lin-kv, seq-kv, lww-kv, lin-tso",
        ),
    ] {
        let err = fails(&node(&format!("echo 'about to speak' >&2; echo '{says}'; sleep 1000")));
        assert!(err.contains(problem), "{err}");
        assert!(err.contains("about to speak"), "{err}");
    }
    let refuses = node("sleep 1000").replace("init_ok", "error");
    assert!(fails(&refuses).contains("expected init_ok"));
}

#[test]
fn invalid_workloads_are_rejected() {
    let shell = Shell::new();
    for (text, problem) in [
        ("[maelstrom]\nstart = \" \"", "w.toml:2: field `maelstrom.start`: empty command"),
        (
            "[maelstrom]\npromise = \"linearizable\"",
            "w.toml:2: field `maelstrom.promise`: has no effect without a program; expected",
        ),
        (
            "[maelstrom]\nstart = \"x\"\nworkload = \"unique-ids\"\n[clients]\nkeys = 2",
            "w.toml:5: field `clients.keys`: does not apply to unique-ids, which has a single object",
        ),
        (
            "[maelstrom]\nstart = \"x\"\npromise = \"much\"",
            "w.toml:3: field `maelstrom.promise`: found \"much\"; expected linearizable, regular",
        ),
        (
            "[maelstrom]\nstart = \"x\"\n[cluster]\nr = 2",
            "w.toml:4: field `cluster.r`: does not apply to a program",
        ),
        (
            "[maelstrom]\nstart = \"x\"\n[system]\nname = \"etcd\"",
            "w.toml:4: field `system.name`: conflicts with an external program",
        ),
        (
            "[maelstrom]\nstart = \"x\"\n[[nemesis]]\nfault = \"clock-skew\"",
            "w.toml:4: field `nemesis.fault`: \"clock-skew\" cannot be injected into an external",
        ),
    ] {
        shell.write("w.toml", text);
        let err = shell.quorate("run w.toml").ends(254).err;
        assert!(err.contains(problem), "{err}");
    }
    shell.write("w.toml", "[maelstrom]\nstart = \"x\"");
    let err = shell.quorate("run w.toml --world sim").ends(254).err;
    assert!(err.contains("expected --world processes"), "{err}");
    let err = shell.quorate("shrink w.toml --seed 1").ends(254).err;
    assert!(err.contains("x: not found"), "{err}");
    assert!(!shell.path("store").exists(), "a run was created");
}

/// The node counts down a private `/proc/meminfo` while it grows, so the test need not fill the machine.
#[test]
fn a_node_that_would_use_up_the_memory_is_stopped() {
    if !super::has_python() || !crate::left::is_possible() {
        return;
    }
    let shell = Shell::new();
    shell.write("meminfo", "MemAvailable: 09000000 kB\n");
    let leak = "import time\nheld = [b'x' * (200 << 20)]\ntime.sleep(2)\nopen('/proc/meminfo', 'r+').write('MemAvailable: 00020000')\n\
                for _ in range(600):\n  held.append(b'x' * (1 << 20))\n  time.sleep(0.1)\n";
    shell.write("leak.py", leak);
    shell.write("node.sh", node("[ $me != n2 ] || python3 leak.py\ncat > /dev/null"));
    shell.write("w.toml", "[maelstrom]\nstart = 'sh node.sh'\n[clients]\ntime_limit = '60s'\n");
    let script =
        "mount --bind meminfo /proc/meminfo && exec \"$0\" run w.toml --nemesis none --junit j.xml";
    let mut command = std::process::Command::new("unshare");
    command
        .args(["-rm", "sh", "-c", script, env!("CARGO_BIN_EXE_quorate")])
        .current_dir(shell.path(""));
    let output = command.env("XDG_STATE_HOME", shell.path("state")).output().unwrap();
    assert_eq!(output.status.code(), Some(1), "{output:?}");
    for text in [
        String::from_utf8(output.stdout).unwrap(),
        std::fs::read_to_string(shell.path("j.xml")).unwrap(),
    ] {
        assert!(
            text.contains("n2 was stopped (it held") && text.contains("out of memory"),
            "{text}"
        );
    }
    assert_nothing_runs_in(&shell.path(""));
}
