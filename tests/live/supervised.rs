//! Supervised programs are paused, killed and stopped together with everything they have started.

use std::fs;
use std::process::{Child, Command, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use quorate_platform::process::{Process, Supervisor};

use super::left::{assert_nothing_runs_in, running_in};
use super::maelstrom::has_python;
use super::shell::{Shell, project};
use super::survival::recorded;

/// A node that starts a detached daemon (own session, environment and working directory), which runs as long as a file
/// exists, and that ignores signals.
const NODE: &str = "\
trap '' TERM HUP INT
(cd / && env -i /usr/bin/setsid /usr/bin/tail -f \"$PWD_OF_TEST/file\" < /dev/null > /dev/null 2>&1 &)
while :; do sleep 1000 & wait $!; done
";

struct Node {
    shell: Shell,
    process: Process,
}

impl Node {
    fn start() -> Self {
        let shell = Shell::new();
        shell.write("file", "");
        shell.write("node.sh", NODE);
        let mut program = Command::new("sh");
        program.arg(shell.path("node.sh")).env("PWD_OF_TEST", shell.path("."));
        let supervisor = Supervisor::new(env!("CARGO_BIN_EXE_quorate").as_ref());
        let command = supervisor.command(&program);
        let process = Process::start_alone(command, &shell.path("log")).expect("it starts");
        let node = Self { shell, process };
        let has_daemon = |node: &Self| {
            running_in(&node.shell.path("")).iter().any(|(_, line)| line.contains("tail -f"))
        };
        node.wait_for("daemon", has_daemon);
        node
    }

    /// The process states of the node, its daemon and the supervisor, as in `/proc`.
    fn states(&self) -> Vec<char> {
        let state = |(id, _): (u32, String)| {
            let stat = fs::read_to_string(format!("/proc/{id}/stat")).ok()?;
            stat.rsplit(") ").next()?.chars().next()
        };
        running_in(&self.shell.path("")).into_iter().filter_map(state).collect()
    }

    #[track_caller]
    fn wait_for(&self, what: &str, is_so: impl Fn(&Self) -> bool) {
        let deadline = Instant::now() + Duration::from_secs(30);
        while !is_so(self) {
            assert!(Instant::now() < deadline, "no {what}: {:?}", self.states());
            sleep(Duration::from_millis(2));
        }
    }
}

#[test]
fn a_daemon_is_paused_and_killed_with_its_node() {
    let mut node = Node::start();
    node.process.pause();
    // The supervisor keeps running, so that it can kill them if the harness dies.
    node.wait_for("standstill", |node| {
        node.states().iter().filter(|state| **state != 'T').count() == 1
    });
    node.process.resume();
    node.wait_for("movement", |node| !node.states().contains(&'T'));
    node.process.pause();
    assert!(node.process.kill());
    assert_eq!(running_in(&node.shell.path("")), []);
    assert!(!node.process.kill());
}

#[test]
fn a_node_is_killed_even_if_its_supervisor_was_killed() {
    let mut node = Node::start();
    kill(&[node.process.id()]);
    node.process.kill();
    assert_nothing_runs_in(&node.shell.path(""));
}

#[test]
fn exit_codes_are_those_of_the_program() {
    let shell = Shell::new();
    let code = |script: &str| {
        let mut command = shell.command("supervise --parent");
        command.arg(std::process::id().to_string()).args(["--", "sh", "-c", script]);
        command.status().expect("it starts").code()
    };
    assert_eq!(code("exit 0"), Some(0));
    assert_eq!(code("exit 3"), Some(3));
    assert_eq!(code("kill -ABRT $$"), Some(128 + 6));
}

/// Sends SIGKILL to all these processes at once.
fn kill(processes: &[u32]) {
    let mut kill = Command::new("kill");
    kill.arg("-KILL").args(processes.iter().map(u32::to_string));
    // Some may have exited already.
    kill.stderr(Stdio::null()).status().expect("there is a kill");
}

/// A long run whose nodes do not exit when the harness dies.
fn long_run(shell: &Shell) -> Child {
    let store = project("workloads/http/store.py");
    shell.write(
        "w.toml",
        format!(
            "[http]\nstart = \"python3 {store}\"\nstop = \"echo $QUORATE_NODE >> stopped\"\n\
             [clients]\nrate = 50\ntime_limit = \"1h\"\n"
        ),
    );
    let child = shell.command("run w.toml --seed 1").spawn().expect("it starts");
    recorded(shell, 1000);
    child
}

#[test]
fn leftover_data_is_found_in_the_store_without_a_state_directory() {
    let shell = Shell::new();
    let workload = project("workloads/first-steps/majority-abd.toml");
    let run = format!("run {workload} --world processes --ops 1000000 --time-limit 1h --seed 1");
    // No directory can be created there.
    let mut child =
        shell.command(&run).env("XDG_STATE_HOME", "/proc/none").spawn().expect("it starts");
    let run = recorded(&shell, 1000);
    child.kill().expect("it runs");
    child.wait().expect("it ends");
    assert_nothing_runs_in(&shell.path(""));
    let left = || fs::read_dir(shell.path(&run)).expect("it is readable").flatten();
    assert!(left().any(|entry| entry.file_name() == "disks"));
    let next =
        format!("run {workload} --world processes --ops 50 --time-limit 1s --nemesis none --quiet");
    shell.quorate(&next);
    assert!(!left().any(|entry| entry.file_name().display().to_string().starts_with("disks")));
}

mod slow {
    use super::*;

    #[test]
    fn the_next_harness_cleans_up_after_a_killed_one_but_not_a_running_one() {
        if !has_python() {
            return;
        }
        let (killed, other) = (Shell::new(), Shell::new());
        let (mut child, mut alive) = (long_run(&killed), long_run(&other));
        let all = running_in(&killed.path(""));
        let supervises = |(_, line): &&(u32, String)| line.contains(" supervise ");
        let mut quorate: Vec<u32> = all.iter().filter(supervises).map(|(id, _)| *id).collect();
        assert_eq!(quorate.len(), 3, "{all:?}");
        quorate.push(child.id());
        kill(&quorate);
        child.wait().expect("it ends");
        // Without a cleanup, its nodes would run forever.
        other.quorate("doctor --store elsewhere").ends(0);
        assert_nothing_runs_in(&killed.path(""));
        assert!(alive.try_wait().expect("chmod").is_none(), "the other harness has ended");
        let run = killed.only_run();
        assert!(killed.path(&format!("{run}/disks")).exists(), "another user's state is read");
        killed.quorate("doctor --store elsewhere").ends(0);
        assert!(!killed.path(&format!("{run}/disks")).exists(), "the link leads nowhere");
        let run = other.only_run();
        assert!(other.path(&format!("{run}/disks")).exists(), "data in use is removed");
        assert_eq!(running_in(&other.path("")).iter().filter(|one| supervises(one)).count(), 3);
        alive.kill().expect("it runs");
        alive.wait().expect("it ends");
        assert_nothing_runs_in(&other.path(""));
        let stopped = fs::read_to_string(other.path("stopped")).expect("nodes are stopped");
        assert_eq!(stopped.lines().count(), 3, "{stopped}");
    }
}
