//! External stores behind the HTTP interface: verdicts, and the start, stop and kill commands.

use std::fs;

use super::attempts::{Attempt, until_shown};
use super::left::assert_nothing_runs_in;
use super::maelstrom::has_python;
use super::shell::{Shell, project};

/// Runs a workload from `workloads/http`, and misses unless it ends as it expects. Returns `verdict.json`.
#[track_caller]
fn run_as_expected(workload: &str) -> Attempt<serde_json::Value> {
    let shell = Shell::new();
    let text = fs::read_to_string(project(&format!("workloads/http/{workload}.toml")));
    let text = text.expect("it is there").replace("workloads/http/", &project("workloads/http/"));
    shell.write("w.toml", text);
    shell.quorate("run w.toml --seed 1").shows(0)?;
    let run = shell.only_run();
    let verdict = shell.json(&format!("{run}/verdict.json"));
    assert_eq!(verdict["evidence"]["vacuous"], "", "{verdict:#}");
    assert!(!shell.path(&format!("{run}/disks")).exists(), "disks are left");
    assert_nothing_runs_in(&shell.path(""));
    Ok(verdict)
}

#[test]
fn a_store_with_caches_returns_stale_reads() {
    if has_python() {
        assert_eq!(until_shown(|| run_as_expected("cached"))["judgement"], "broken");
    }
}

/// Runs the store from `workloads/http` with this start command and exit code. Returns the output.
fn headline(start: &str, rest: &str, code: i32) -> String {
    let shell = Shell::new();
    let store = project("workloads/http/store.py");
    shell.write("w.toml", format!("[http]\nstart = \"{start} exec python3 {store}\"\n{rest}"));
    let called = shell.quorate("run w.toml --seed 1").ends(code);
    assert_nothing_runs_in(&shell.path(""));
    called.out
}

#[test]
fn a_server_that_rejects_writes_is_inconclusive() {
    if has_python() {
        let shell = Shell::new();
        let serve =
            "exec python3 -m http.server --bind ${QUORATE_ADDRESS%:*} ${QUORATE_ADDRESS#*:}";
        shell.write(
            "w.toml",
            format!("[http]\nstart = \"{serve}\"\n[clients]\ntime_limit = \"1s\"\n"),
        );
        let called = shell.quorate("run w.toml --seed 1").ends(2);
        assert!(called.out.starts_with("? Inconclusive: no write succeeded"), "{}", called.out);
    }
}

#[test]
fn start_failures_show_the_log_and_invalid_tables_are_rejected() {
    let shell = Shell::new();
    for (text, problem) in [
        ("[http]\nstart = \"echo oh no >&2; exit 3\"", "oh no"),
        ("[http]\nkill = \"x\"", "w.toml:2: field `http.kill`: has no effect without a program"),
        ("[maelstrom]\nstart = \"x\"\nkill = \"y\"", "w.toml:3: field `maelstrom.kill`: does not"),
        (
            "[maelstrom]\nstart = \"x\"\n[http]\nstart = \"y\"",
            "w.toml:4: field `http.start`: conflicts with the table `maelstrom`",
        ),
        (
            "[http]\nstart = \"x\"\n[network]\nloss = 0.1",
            "--world processes does not support network.loss",
        ),
    ] {
        shell.write("w.toml", text);
        let err = shell.quorate("run w.toml").ends(254).err;
        assert!(err.contains(problem), "{err}");
    }
}

mod slow {
    use super::*;

    #[test]
    fn a_store_with_a_single_primary_is_linearizable_under_every_fault() {
        if !has_python() {
            return;
        }
        let verdict = run_as_expected("store").expect("it is linearizable");
        assert_eq!(verdict["judgement"], "kept", "{verdict:#}");
        for fault in ["crash", "partition", "pause"] {
            let met = &verdict["evidence"]["faults"][fault]["ops"];
            assert!(met.as_u64() > Some(0), "{fault}: {verdict:#}");
        }
        for outcome in ["ok", "fail"] {
            let cas = &verdict["evidence"]["outcomes"]["cas"][outcome];
            assert!(cas.as_u64() > Some(0), "{verdict:#}");
        }
    }

    #[test]
    fn a_store_that_loses_its_data_on_a_kill_is_caught_at_any_start_time() {
        if !has_python() {
            return;
        }
        let kill = "time_limit = \"3s\"\n[[nemesis]]\nfault = \"kill\"\ntargets = [\"one\"]\ninterval = \"2s\"\n\
                    duration = \"100ms\"\n";
        let bug = "✗ BUG: linearizability is guaranteed but was violated: lost write";
        for (pause, clients) in [(2, "[clients]\n"), (4, "[clients]\nrecovery = \"30s\"\n")] {
            let start = format!("rm -f $QUORATE_DIR/registers; sleep {pause};");
            let output = headline(&start, &format!("{clients}{kill}"), 1);
            assert!(output.starts_with(bug), "{output}");
        }
        // A run in which a node never recovers is inconclusive, even if the responses of the other nodes are correct.
        let fail = format!("exec python3 {} --fail", project("tests/live/versions.py"));
        for instead in ["sleep 1000", &fail] {
            let start = format!(
                "if [ $QUORATE_NODE = n3 -a -e $QUORATE_DIR/registers ]; then {instead}; fi;"
            );
            let output =
                headline(&start, &format!("[clients]\nrestart_timeout = \"3s\"\n{kill}"), 2);
            let silent = "? Inconclusive: no valid response from n3 within 3s after the last fault";
            assert!(output.starts_with(silent), "{output}");
        }
    }

    #[test]
    fn nodes_that_do_not_communicate_are_not_eventually_consistent() {
        if has_python() {
            let rest = "promise = \"eventual\"\n[clients]\ntime_limit = \"1s\"\nrestart_timeout = \"2s\"\n";
            let output = headline("QUORATE_PEERS=", rest, 1);
            assert!(output.starts_with("✗ BUG: eventual consistency is guaranteed"), "{output}");
            assert!(output.contains("No node ever connected to another"), "{output}");
            // Nodes that are in touch may only lag, unless there is a deadline.
            let greet =
                "for peer in $QUORATE_PEERS; do curl -sm 1 ${peer#*=}; done; QUORATE_PEERS=";
            let output = headline(greet, rest, 2);
            assert!(
                output.contains("had not caught up") && output.contains("stale-read"),
                "{output}"
            );
            let rest = format!("{rest}recovery = \"10s\"\n");
            for clients in ["", "count = 1\n"] {
                let output = headline("QUORATE_PEERS=", &format!("{rest}{clients}"), 1);
                assert!(
                    output.starts_with("✗ BUG: eventual consistency is guaranteed"),
                    "{output}"
                );
                assert!(output.contains("n1 returns ") && output.contains("n3"), "{output}");
            }
        }
    }

    #[test]
    fn entity_tags_may_be_versions() {
        if !has_python() {
            return;
        }
        let shell = Shell::new();
        let store = project("tests/live/versions.py");
        for (option, code, start) in [
            ("", 0, "✓ Linearizable"),
            ("--plain", 2, "? Inconclusive: no cas succeeded"),
            ("--create-only", 2, "? Inconclusive: no cas of an existing value succeeded"),
            ("--empty", 2, "? Inconclusive: status 200 without a decimal integer"),
        ] {
            let text = format!(
                "[http]\nstart = \"exec python3 {store} {option}\"\n[cluster]\nnodes = 1\n\
                 [clients]\ntime_limit = \"2s\"\nmix = {{ read = 1, write = 1, cas = 1 }}\n"
            );
            shell.write("w.toml", text);
            let called = shell.quorate("run w.toml --seed 1").ends(code);
            assert!(called.out.starts_with(start), "{}", called.out);
        }
    }

    #[test]
    fn kill_and_stop_commands_run_and_must_succeed() {
        if !has_python() {
            return;
        }
        let store = project("workloads/http/store.py");
        let run = |kill: &str| {
            let shell = Shell::new();
            let text = format!(
                "[http]\nstart = \"exec python3 {store}\"\nkill = \"echo $QUORATE_NODE >> killed; {kill}\"\n\
                 stop = \"echo $QUORATE_NODE >> stopped\"\n[clients]\nrate = 100\ntime_limit = \"9s\"\n\
                 [[nemesis]]\nfault = \"kill\"\ntargets = [\"one\"]\ninterval = \"3s\"\nduration = \"300ms\"\n"
            );
            shell.write("w.toml", text);
            let called = shell.quorate("run w.toml --seed 1");
            assert!(
                fs::read_to_string(shell.path("killed")).is_ok_and(|text| text.starts_with('n'))
            );
            let stopped = fs::read_to_string(shell.path("stopped"));
            assert_nothing_runs_in(&shell.path(""));
            (called, stopped.unwrap_or_default())
        };
        let (called, stopped) = run("true");
        called.ends(0);
        assert_eq!(stopped.lines().count(), 3, "{stopped}");
        let (called, _) = run("exit 5");
        let err = called.ends(254).err;
        assert!(
            err.contains("could not be stopped: `echo $QUORATE_NODE >> killed; exit 5`"),
            "{err}"
        );
        assert!(err.contains("(exit status: 5)"), "{err}");
    }

    #[test]
    fn a_command_reports_the_leader() {
        if !has_python() {
            return;
        }
        let (shell, store) = (Shell::new(), project("workloads/http/store.py"));
        let workload = |leader: &str| {
            let rest = "[clients]\nrate = 50\ntime_limit = \"1s\"\nfinal_reads = false\n[[nemesis]]\n\
                        fault = \"pause\"\ntargets = [\"leader\"]\ninterval = \"100ms\"\nduration = \"100ms\"";
            shell.write("w.toml", format!("[http]\nstart = \"python3 {store}\"\n{leader}\n{rest}"));
            shell.quorate("run w.toml --seed 1")
        };
        assert!(workload("").ends(254).err.contains("nemesis.targets"));
        workload("leader = \"test $QUORATE_NODE = n2\"");
        let history =
            fs::read_to_string(shell.path(&format!("{}/history.jsonl", shell.only_run())));
        let history = history.expect("it was recorded");
        let pauses: Vec<&str> = history.lines().filter(|line| line.contains("\"pause\"")).collect();
        assert!(!pauses.is_empty() && pauses.iter().all(|line| line.contains("n2")), "{pauses:?}");
        assert!(workload("leader = \"./missing\"").err.contains("cannot run `./missing`"));
    }
}
