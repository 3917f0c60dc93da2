//! The harness is killed or interrupted, or runs out of disk space: the history is kept, and nothing else is left
//! behind.

use std::fs;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use quorate_databases::driver::named;
use quorate_harness::support::rng::Seed;
use rand::RngExt as _;

use super::left::{assert_nothing_runs_in, is_possible, namespaces_of};
use super::maelstrom::has_python;
use super::shell::{Shell, project};
use crate::skip::skip;

/// Number of harnesses that are killed, unless `QUORATE_KILLS` is set.
const KILLS: u64 = 30;
/// Number of harnesses that run at a time.
const TOGETHER: usize = 5;
/// A harness is killed within this time after its start, or after the start of its history.
const LIFE: Duration = Duration::from_secs(2);

const LONG: &str = "--world processes --ops 1000000 --time-limit 1h --seed";

/// Starts a long run.
fn start(shell: &Shell, seed: u64) -> Child {
    let workload = project("workloads/first-steps/majority-abd.toml");
    let mut command = shell.command(&format!("run {workload} {LONG} {seed}"));
    command.spawn().expect("it starts")
}

/// Waits until the history of the only run has at least `bytes` bytes, and returns the run.
pub(crate) fn recorded(shell: &Shell, bytes: u64) -> String {
    let deadline = Instant::now() + Duration::from_secs(120);
    loop {
        let run = run_in(shell);
        let history =
            run.iter().flat_map(|run| fs::metadata(shell.path(run).join("history.jsonl")));
        if history.into_iter().any(|history| history.len() >= bytes) {
            return run.expect("it has a history");
        }
        assert!(Instant::now() < deadline, "nothing is recorded");
        sleep(Duration::from_millis(1));
    }
}

/// The run in the store, if there is one yet.
fn run_in(shell: &Shell) -> Option<String> {
    let run = fs::read_dir(shell.path("store")).ok()?.next()?.ok()?;
    Some(format!("store/{}", run.file_name().to_string_lossy()))
}

fn signal(child: &Child, signal: &str) {
    let mut kill = Command::new("kill");
    kill.args([signal, &child.id().to_string()]).stdin(Stdio::null());
    assert!(kill.status().expect("there is a kill").success());
}

/// Long runs with every kind of node that this machine supports.
fn kinds() -> Vec<String> {
    let workload = project("workloads/first-steps/majority-abd.toml");
    let mut kinds = vec![format!("{workload} --world processes --ops 1000000")];
    if has_python() {
        kinds.extend(["maelstrom.toml".to_owned(), "http.toml".to_owned()]);
    }
    if is_possible() {
        kinds.push(format!("{workload} --world netns --ops 1000000"));
        for system in ["etcd", "redis"] {
            match named(system).expect("it is known").facts().find() {
                Ok(_) => kinds.push(format!("--system {system}")),
                Err(problem) => skip(problem),
            }
        }
    }
    kinds
}

/// Kills a harness at a random time during its run, and checks what is left.
fn kill(kind: &str, number: u64, seed: Seed) {
    let shell = Shell::new();
    let [abd, store] =
        ["maelstrom/abd.py", "http/store.py"].map(|file| project(&format!("workloads/{file}")));
    shell.write("maelstrom.toml", format!("[maelstrom]\nstart = \"python3 {abd}\"\n"));
    shell.write("http.toml", format!("[http]\nstart = \"sleep 1000 & python3 {store}\"\n"));
    let run = format!("run {kind} --time-limit 1h --seed {number}");
    let mut child = shell.command(&run).spawn().expect("it starts");
    // Half of the harnesses may be killed while they start their nodes.
    if number % 2 == 1 {
        recorded(&shell, 1);
    }
    let life = seed.fork(&format!("life/{number}")).random_range(0..LIFE.as_nanos() as u64);
    sleep(Duration::from_nanos(life));
    child.kill().expect("it runs");
    child.wait().expect("it ends");
    assert_nothing_runs_in(&shell.path(""));
    shell.quorate("doctor").ends(0);
    assert_eq!(namespaces_of(child.id()), Vec::<String>::new(), "{run}");
    let Some(dir) = run_in(&shell) else { return };
    let names = fs::read_dir(shell.path(&dir)).expect("it is readable").flatten();
    let names: Vec<_> = names.map(|entry| entry.file_name().display().to_string()).collect();
    assert!(!names.iter().any(|name| name.starts_with("disks")), "{run} leaves {names:?}");
    if fs::metadata(shell.path(&dir).join("history.jsonl")).is_ok_and(|file| file.len() > 0) {
        let checked = shell.quorate(&format!("check {dir}/history.jsonl --json"));
        // A very short history may be unknown.
        assert_ne!(checked.json()[0]["verdict"], "invalid", "{run}");
    }
}

#[test]
fn ctrl_c_stops_the_nodes_and_checks_the_history() {
    let shell = Shell::new();
    let child = start(&shell, 1);
    let run = recorded(&shell, 5000);
    // On a busy machine the first operations time out, and the headline would be about that.
    let history =
        || fs::read_to_string(shell.path(&run).join("history.jsonl")).expect("it is written");
    for success in [r#""ok","f":"write""#, r#""ok","f":"read""#] {
        let deadline = Instant::now() + Duration::from_secs(120);
        while !history().contains(success) && Instant::now() < deadline {
            sleep(Duration::from_millis(20));
        }
    }
    signal(&child, "-INT");
    let output = child.wait_with_output().expect("it ends");
    let out = String::from_utf8_lossy(&output.stdout);
    assert_eq!(output.status.code(), Some(2), "{output:?}");
    assert!(out.starts_with("? Inconclusive: interrupted after "), "{out}");
    assert!(out.contains("The run was interrupted"), "{out}");
    assert_eq!(shell.json(&format!("{run}/run.json"))["status"], "interrupted");
    assert!(!shell.path(&format!("{run}/disks")).exists(), "disks are left");
    assert_nothing_runs_in(&shell.path(""));
}

mod slow {
    use super::*;

    #[test]
    fn a_harness_killed_at_any_time_leaves_only_its_history() {
        let number = |name: &str| std::env::var(name).ok().and_then(|text| text.parse().ok());
        let (kills, seed) = (number("QUORATE_KILLS").unwrap_or(KILLS), number("QUORATE_SEED"));
        let seed = Seed(seed.unwrap_or_else(|| u64::from(std::process::id())));
        println!("QUORATE_SEED={seed} reproduces these times");
        let kinds = kinds();
        let numbers: Vec<u64> = (0..kills).collect();
        for together in numbers.chunks(TOGETHER) {
            std::thread::scope(|scope| {
                for number in together {
                    // Each kind is killed during its start and later.
                    let kind = &kinds[(number / 2) as usize % kinds.len()];
                    scope.spawn(move || kill(kind, *number, seed));
                }
            });
        }
    }

    #[test]
    fn a_full_disk_stops_a_run_and_keeps_the_history() {
        let mut mount = Command::new("unshare");
        mount.args(["-rm", "mount", "-t", "tmpfs", "none", "/mnt"]);
        if !mount.status().is_ok_and(|status| status.success()) {
            skip("user namespaces, for a small disk");
            return;
        }
        let shell = Shell::new();
        fs::create_dir(shell.path("store")).expect("it is writable");
        let workload = project("workloads/first-steps/stale-read.toml");
        let program = env!("CARGO_BIN_EXE_quorate");
        // The history is checked inside the namespace, since the small disk disappears with it.
        let script = format!(
            "mount -t tmpfs -o size=4m none store && {program} run {workload} {LONG} 1; code=$?; \
             {program} check store/*/history.jsonl >&2; ls store/*/ >&2; exit $code"
        );
        let mut command = Command::new("unshare");
        command.args(["-rm", "sh", "-c", &script]).current_dir(shell.path(""));
        let output = command.stdin(Stdio::null()).output().expect("there is an unshare");
        let err = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(254), "{err}");
        assert!(
            err.contains("o space left on device") || err.contains("no storage space"),
            "{err}"
        );
        assert!(err.contains("the history recorded so far is in store/"), "{err}");
        assert!(err.contains("operations on"), "nothing is readable: {err}");
        assert_nothing_runs_in(&shell.path(""));
    }
}
