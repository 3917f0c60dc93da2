//! Nodes on other hosts, which are network namespaces with an SSH server.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::thread::sleep;
use std::time::{Duration, Instant};

use quorate_nodes::network::netns::Netns;

use super::attempts::until_shown;
use super::left::is_possible;
use super::shell::{Called, Shell, project};
use crate::skip::skip;

const MAX_WAIT: Duration = Duration::from_secs(60);

/// Three hosts, whose SSH servers are killed when this is dropped.
struct Hosts {
    shell: Shell,
    servers: Vec<Child>,
    net: Netns,
}

impl Drop for Hosts {
    fn drop(&mut self) {
        for server in &mut self.servers {
            server.kill().expect("it runs");
            server.wait().expect("it ends");
        }
    }
}

fn there_is(program: &str) -> bool {
    let found = Path::new(program).exists();
    if !found {
        skip(format!("{program} (Debian package openssh-server)"));
    }
    found
}

fn done(command: &mut Command) -> Output {
    let output = command.stdin(Stdio::null()).output().expect("it starts");
    assert!(output.status.success(), "{command:?}: {output:?}");
    output
}

impl Hosts {
    /// `None` with a printed note if this machine does not support it.
    fn start() -> Option<Self> {
        if !is_possible() || !there_is("/usr/sbin/sshd") || !there_is("/usr/bin/ssh") {
            return None;
        }
        let shell = Shell::new();
        // Needed by the unprivileged part of the server.
        fs::create_dir_all("/run/sshd").expect("root privileges");
        for key in ["host", "user"] {
            let mut command = Command::new("ssh-keygen");
            done(command.args(["-q", "-t", "ed25519", "-N", "", "-f"]).arg(shell.path(key)));
        }
        let net = Netns::start(3, 0.0).expect("namespaces are possible");
        let key = shell.path("user");
        shell.write(
            "ssh_config",
            format!(
                "Host *\nUser root\nIdentityFile {}\nStrictHostKeyChecking no\n\
                 UserKnownHostsFile /dev/null\nLogLevel ERROR\n",
                key.display()
            ),
        );
        let servers = (0..3).map(|id| serve(&shell, &net, id)).collect();
        let hosts = Self { shell, servers, net };
        hosts.wait_for("all servers", || (0..3).all(|id| hosts.listens(id)));
        Some(hosts)
    }

    /// The harness, in the namespace of the clients.
    fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new("ip");
        command.args(["netns", "exec", &self.net.clients(), env!("CARGO_BIN_EXE_quorate")]);
        command.args(arguments.split_whitespace()).current_dir(self.shell.path(""));
        command.args(["--world", "remote", "--hosts", &self.addresses()]);
        command.arg("--ssh-config").arg(self.shell.path("ssh_config"));
        command.env("XDG_STATE_HOME", self.shell.path("state"));
        command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
        command
    }

    fn quorate(&self, arguments: &str) -> Called {
        let output = self.command(arguments).output().expect("it starts");
        let text = |bytes| String::from_utf8(bytes).expect("it prints text");
        Called { code: output.status.code(), out: text(output.stdout), err: text(output.stderr) }
    }

    fn addresses(&self) -> String {
        let all: Vec<String> = (0..3).map(|id| self.net.address(id).to_string()).collect();
        all.join(",")
    }

    fn on_host(&self, id: u16, command: &[&str]) -> String {
        let mut whole = Command::new("ip");
        whole.args(["netns", "exec", &self.net.node(id)]).args(command);
        String::from_utf8(done(&mut whole).stdout).expect("text")
    }

    fn listens(&self, id: u16) -> bool {
        self.on_host(id, &["ss", "-Hltn", "sport = :22"]).contains(":22")
    }

    /// The command lines of all processes on a host except the SSH server.
    fn running(&self, id: u16) -> Vec<String> {
        let line = |process: u32| {
            let line = fs::read(format!("/proc/{process}/cmdline")).unwrap_or_default();
            String::from_utf8_lossy(&line).replace('\0', " ")
        };
        let all = self.net.processes(id).expect("there is a /proc").into_iter().map(line);
        all.filter(|line| !line.is_empty() && !line.contains("sshd")).collect()
    }

    /// The temporary directories of all hosts, which share one disk.
    fn dirs(&self) -> Vec<PathBuf> {
        let entries = fs::read_dir(self.shell.path("hosts")).expect("it was made");
        entries.map(|entry| entry.expect("it is readable").path()).collect()
    }

    #[track_caller]
    fn wait_for(&self, what: &str, is_so: impl Fn() -> bool) {
        let deadline = Instant::now() + MAX_WAIT;
        while !is_so() {
            assert!(Instant::now() < deadline, "{what}: {:?} {:?}", self.dirs(), self.running(0));
            sleep(Duration::from_millis(5));
        }
    }

    #[track_caller]
    fn assert_clean(&self) {
        let is_clean = |id| {
            let filter = self.on_host(id, &["nft", "list", "ruleset"]);
            self.running(id).is_empty() && !filter.contains("quorate")
        };
        self.wait_for("clean hosts", || (0..3).all(is_clean) && self.dirs().is_empty());
    }
}

fn serve(shell: &Shell, net: &Netns, id: u16) -> Child {
    let hosts = shell.path("hosts");
    fs::create_dir_all(&hosts).expect("it is writable");
    let file = |name: &str| shell.path(name).display().to_string();
    let config = format!("sshd_config_{id}");
    shell.write(
        &config,
        format!(
            "ListenAddress {}\nHostKey {}\nAuthorizedKeysFile {}\nPidFile none\nStrictModes no\n\
             UsePAM no\nPermitRootLogin yes\nSetEnv TMPDIR={}\n",
            net.address(id),
            file("host"),
            file("user.pub"),
            hosts.display()
        ),
    );
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "ip", "netns", "exec", &net.node(id)]);
    command.args(["/usr/sbin/sshd", "-D", "-e", "-f", &file(&config)]);
    let log = fs::File::create(shell.path(&format!("sshd_{id}.log"))).expect("it is writable");
    command.stdin(Stdio::null()).stderr(log).spawn().expect("it starts")
}

#[test]
fn a_killed_harness_leaves_nothing_on_its_hosts() {
    let Some(hosts) = Hosts::start() else { return };
    let workload = project("workloads/first-steps/majority-abd.toml");
    let run = format!("run {workload} --nemesis partition --ops 1000000 --time-limit 1h --seed 1");
    let mut child = hosts.command(&run).spawn().expect("it starts");
    let runs = |id| hosts.running(id).iter().any(|line| line.contains("quorate node"));
    hosts.wait_for("three nodes", || (0..3).all(runs));
    // The kernel of the node drops the packets.
    let is_cut = |id| hosts.on_host(id, &["nft", "list", "ruleset"]).contains("port 7001 counter");
    hosts.wait_for("a cut", || (0..3).any(is_cut));
    child.kill().expect("it runs");
    child.wait().expect("it ends");
    hosts.assert_clean();
    let run = hosts.shell.only_run();
    let checked = hosts.shell.quorate(&format!("check {run}/history.jsonl"));
    checked.ends(2);
}

#[test]
fn unusable_hosts_are_reported_by_name() {
    let shell = Shell::new();
    let few = shell.quorate("run --world remote --hosts a,b --seed 1").ends(254);
    assert!(
        few.err.contains("--hosts: found 2 for 3 nodes; expected one for each of"),
        "{}",
        few.err
    );
    let none = shell.quorate("run --hosts a,b,c --seed 1").ends(254);
    assert!(
        none.err.contains("--hosts has no effect with --world sim; expected --world remote"),
        "{}",
        none.err
    );
    if !there_is("/usr/bin/ssh") {
        return;
    }
    // Nothing listens on port 1.
    shell.write("config", "Host *\nPort 1\n");
    let hosts = "--hosts 127.0.0.1,127.0.0.2,127.0.0.3 --ssh-config config";
    let deaf = shell.quorate(&format!("run --world remote {hosts} --seed 1")).ends(254);
    assert!(deaf.err.contains("host 127.0.0.1: "), "{}", deaf.err);
    assert!(deaf.err.contains("Connection refused"), "{}", deaf.err);
    assert!(deaf.err.contains("to log in without a password"), "{}", deaf.err);
}

mod slow {
    use super::*;

    #[test]
    fn workloads_have_the_expected_verdicts_on_remote_hosts() {
        let Some(hosts) = Hosts::start() else { return };
        for (workload, headline) in [
            ("first-steps/majority-abd", "✓ Linearizable"),
            #[cfg(feature = "tls")]
            ("live/tls", "✓ Linearizable"),
            ("first-steps/lost-write-clock-skew", "✗ Not linearizable"),
        ] {
            let workload = project(&format!("workloads/{workload}.toml"));
            let called = if headline.starts_with('✗') {
                let arguments = format!("run {workload} --ops 2000 --time-limit 20s --seed 1");
                until_shown(|| hosts.quorate(&arguments).shows(0))
            } else {
                // A pass needs writes between the faults, and a restart over SSH is slow on a busy machine.
                let text = fs::read_to_string(workload).expect("it is readable");
                let text =
                    text.replace("interval = \"1s\"\n", "").replace("timeout = \"1s\"\n", "");
                let text = text.replace("[clients]", "[clients]\ntimeout = \"1s\"");
                let calmer = text.replace("[[nemesis]]", "[[nemesis]]\ninterval = \"2s\"");
                hosts.shell.write("calmer.toml", calmer);
                hosts.quorate("run calmer.toml --duration 15s --seed 1").ends(0)
            };
            assert!(called.out.starts_with(headline), "{}", called.out);
            assert!(
                called.out.contains(&format!("--hosts {}", hosts.addresses())),
                "{}",
                called.out
            );
            hosts.assert_clean();
        }
    }

    #[test]
    fn wiping_all_disks_is_caught_with_every_seed() {
        let Some(hosts) = Hosts::start() else { return };
        let workload = "[clients]\ntime_limit = \"3s\"\nrate = 300.0\n[[nemesis]]\nfault = \"wipe\"\n\
                        targets = [\"all\"]\ninterval = \"1500ms\"\nduration = \"200ms\"\n";
        hosts.shell.write("wiped.toml", workload);
        for seed in 1..=5 {
            let called = hosts.quorate(&format!("run wiped.toml --seed {seed}")).ends(1);
            // The anomaly depends on the seed: some reads miss a write that others still return.
            let caught = "✗ Not linearizable: ";
            assert!(called.out.starts_with(caught), "seed {seed}: {}", called.out);
        }
    }
}
