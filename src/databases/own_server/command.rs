//! The shell commands of a server of the user, and their variables.

use std::fs::File;
use std::io::{self, Read as _, Seek as _, Write as _};
use std::os::unix::process::CommandExt as _;
use std::path::PathBuf;
use std::process::{Child, Command, Stdio};
use std::sync::Arc;
use std::time::Duration;

use quorate_harness::protocol::NodeId;
use rustix::process::{Pid, Signal, kill_process_group};

use super::described;
use crate::cluster::own_server::{command_of, filled};
use crate::driver::internals::pending;
use crate::driver::{Cluster, Member, Pending, Start};

/// The time limit of a command that asks one other member, which may be paused or cut off.
const VIA_MAX: Duration = Duration::from_secs(5);
const POLL: Duration = Duration::from_millis(5);

/// The first process of a PID namespace ignores the signals for which it has no handler, even that of its own `abort`. So
/// this shell takes that place, and passes a shutdown on.
const INIT: &str = "trap 'kill -TERM -1' TERM; sh -c \"$0\" & server=$!; \
                    until wait $server; status=$?; ! kill -0 $server 2>/dev/null; do :; done; exit $status";

/// The variables that say where a node is, where the others are, and which settings they have.
pub fn address_variables(cluster: &Cluster, node: NodeId) -> Vec<(&'static str, String)> {
    let template = cluster.spec().server.as_ref().map_or("$QUORATE_ADDRESS", |it| &it.peer);
    let list = |is_listed: &dyn Fn(NodeId) -> bool| {
        let listed = cluster.ids().filter(|other| is_listed(*other));
        let peers = listed.map(|other| filled(template, &of_node(cluster, other)));
        peers.collect::<Vec<_>>().join(",")
    };
    let mut variables = of_node(cluster, node);
    variables.push(("QUORATE_MEMBERS", list(&|_| true)));
    variables.push(("QUORATE_PEERS", list(&|other| other != node)));
    variables.extend(cluster.spec().variables_of_nodes());
    variables
}

fn of_node(cluster: &Cluster, node: NodeId) -> Vec<(&'static str, String)> {
    let member = cluster.node(node);
    let address = member.at(member.port.unwrap_or_default());
    // Positions change while members leave and join, but the addresses of started nodes count up from 1.
    let id = if is_started(member) { member.ip.to_bits() & 0xffff } else { u32::from(node) + 1 };
    vec![
        ("QUORATE_NODE", member.name.clone()),
        ("QUORATE_ID", id.to_string()),
        ("QUORATE_IP", address.ip().to_string()),
        ("QUORATE_PORT", address.port().to_string()),
        ("QUORATE_ADDRESS", address.to_string()),
    ]
}

fn is_started(member: &Member) -> bool {
    !member.dir.as_os_str().is_empty()
}

/// The command that starts a node.
pub(super) fn start(cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Command> {
    let server = described(cluster);
    let special = match start {
        _ if cluster.spec().programs.release.is_some() => server.command("upgrade"),
        Start::First if node == 0 => server.command("bootstrap"),
        _ => None,
    };
    let how = match start {
        Start::First => "first",
        Start::Again => "again",
        Start::Wiped => "empty",
    };
    let mut command = Command::new("sh");
    command.args(["-c", INIT, special.or(server.command("start")).unwrap_or_default()]);
    command.envs(address_variables(cluster, node)).env("QUORATE_DIR", &cluster.node(node).dir);
    command.envs(cluster.spec().secrets.variables());
    command.env("QUORATE_START", how).current_dir(std::env::current_dir()?);
    Ok(command)
}

/// The variables of the commands of a service.
fn service_variables(cluster: &Cluster, service: &Member) -> Vec<(&'static str, String)> {
    let address = service.at(service.port.unwrap_or_default());
    let mut variables = address_variables(cluster, 0);
    variables.retain(|(name, _)| !["QUORATE_ID", "QUORATE_PEERS"].contains(name));
    // Of two values of a variable, the later one counts.
    variables.extend([
        ("QUORATE_NODE", service.name.clone()),
        ("QUORATE_IP", address.ip().to_string()),
        ("QUORATE_PORT", address.port().to_string()),
        ("QUORATE_ADDRESS", address.to_string()),
        ("QUORATE_DIR", service.dir.display().to_string()),
    ]);
    variables
}

/// The command that starts a service.
pub fn start_of_service(cluster: &Cluster, service: &Member) -> Command {
    let script = described(cluster).command(command_of("services", &service.name, "start"));
    let mut command = Command::new("sh");
    command
        .args(["-c", INIT, script.unwrap_or_default()])
        .envs(service_variables(cluster, service))
        .envs(cluster.spec().secrets.variables());
    command
}

/// The command `ready` or `init` of a service, if it has that.
pub fn of_service(cluster: &Cluster, service: &Member, field: &str) -> Option<Command> {
    let script = described(cluster).command(command_of("services", &service.name, field))?;
    let mut command = Shell::command(script, service);
    command.envs(service_variables(cluster, service));
    Some(command)
}

/// A shell in the network of the thread that starts it. Dropping it kills it, unless it has exited. What it has left in the
/// background ends with the run.
#[derive(Debug)]
pub struct Shell(pub Child);

impl Shell {
    /// The command for a shell that can use the names of the nodes as host names, if Quorate has started them.
    pub fn command(script: &str, member: &Member) -> Command {
        // Each waits for the line of `spawn`, so that it starts no process before it has the mark of the run.
        const PLAIN: &str = "read -r line && exec sh -c \"$0\"";
        const WITH_HOSTS: &str =
            "read -r line && mount --bind \"$1\" /etc/hosts && exec sh -c \"$0\"";
        let mut command = Command::new(if is_started(member) { "unshare" } else { "sh" });
        if is_started(member) {
            // Otherwise a disk that lost its power would stay mounted here.
            command.args(["--mount", "--propagation", "slave", "sh", "-c", WITH_HOSTS, script]);
            command.arg(member.dir.with_file_name(Member::HOSTS));
            // A proxy cannot be reached from the network of the nodes.
            command.env("no_proxy", "*").env("NO_PROXY", "*");
        } else {
            command.args(["-c", PLAIN, script]);
        }
        command.envs(member.access.spec.iter().flat_map(|spec| spec.secrets.variables()));
        command.process_group(0);
        command
    }

    /// Starts a command for a member, with a pipe as its standard input.
    pub fn spawn(command: &mut Command, member: &Member) -> io::Result<Self> {
        let mut shell = Self(command.stdin(Stdio::piped()).spawn()?);
        // Both only fail if it has exited already, and its status says why.
        let _ = member.access.mark.map(|mark| mark.give(&shell.0));
        let _ = shell.0.stdin.as_mut().map(|input| input.write_all(b"\n"));
        Ok(shell)
    }
}

impl Drop for Shell {
    fn drop(&mut self) {
        // The id of a process that was reaped may have been reused.
        if let (Ok(None), Some(group)) = (self.0.try_wait(), Pid::from_raw(self.0.id() as i32)) {
            let _ = kill_process_group(group, Signal::KILL);
            let _ = self.0.wait();
        }
    }
}

/// Runs a command about a node, if the server has one of this name. `via` is the member that it should ask.
pub(super) async fn run(
    cluster: &Cluster,
    node: NodeId,
    name: &str,
    via: Option<NodeId>,
) -> Result<(), String> {
    let Some(script) = described(cluster).command(name) else { return Ok(()) };
    let mut command = Shell::command(script, cluster.node(node));
    command.envs(address_variables(cluster, node)).env("QUORATE_DIR", &cluster.node(node).dir);
    command.envs(via.map(|via| ("QUORATE_VIA", cluster.node(via).ip.to_string())));
    command.env("QUORATE_BACKUP", backup_dir(cluster.node(node)));
    complete(command, cluster.node(node), name).await
}

/// Where the backup of a node is kept. Faults of its disk do not reach it.
pub fn backup_dir(member: &Member) -> PathBuf {
    member.dir.with_extension("backup")
}

/// Runs a command that has its own process group, in the network of this thread. An error ends with its last lines.
pub async fn complete(mut command: Command, member: &Member, name: &str) -> Result<(), String> {
    let cannot = |error: io::Error| format!("the command `{name}` cannot run: {error}");
    let mut output = tempfile::tempfile().map_err(cannot)?;
    let copy = || output.try_clone().map_err(cannot);
    command.stdout(copy()?).stderr(copy()?);
    let mut shell = Shell::spawn(&mut command, member).map_err(cannot)?;
    drop(shell.0.stdin.take());
    loop {
        match shell.0.try_wait().map_err(cannot)? {
            None => tokio::time::sleep(POLL).await,
            Some(status) if status.success() => return Ok(()),
            Some(status) => {
                return Err(format!(
                    "the command `{name}` failed ({status}){}",
                    last_lines(&mut output, member)
                ));
            }
        }
    }
}

/// Whether an error of [`complete`] has a status by which the shell says that it cannot run a program. No retry helps then.
pub fn is_missing_command(error: &str) -> bool {
    ["failed (exit status: 126)", "failed (exit status: 127)"].iter().any(|it| error.contains(it))
}

/// The last lines of a command's output outside a stack trace, after a colon; empty if there are none.
fn last_lines(output: &mut File, member: &Member) -> String {
    const LINES_MAX: usize = 5;
    let mut bytes = Vec::new();
    let _ = output.rewind().and_then(|()| output.read_to_end(&mut bytes));
    if let Some(spec) = &member.access.spec {
        spec.secrets.mask().overwrite(&mut bytes);
    }
    let text = String::from_utf8_lossy(&bytes);
    let lines = text.lines().filter(|line| !line.trim().is_empty() && !line.starts_with('\t'));
    let mut last: Vec<String> =
        lines.rev().take(LINES_MAX).map(|line| line.trim().chars().take(200).collect()).collect();
    last.reverse();
    if last.is_empty() { String::new() } else { format!(": {}", last.join(" / ")) }
}

/// Runs a command about a node with each other member as `$QUORATE_VIA`, until it succeeds.
pub(super) fn via_any_other(
    cluster: &Arc<Cluster>,
    node: NodeId,
    name: &'static str,
) -> Pending<Result<(), String>> {
    pending(cluster, |cluster| async move {
        let mut problems = Vec::new();
        for via in cluster.ids().filter(|via| *via != node) {
            let result = tokio::time::timeout(VIA_MAX, run(&cluster, node, name, Some(via))).await;
            let late = |_| Err(format!("the command `{name}` took longer than {VIA_MAX:?}"));
            match result.unwrap_or_else(late) {
                Ok(()) => return Ok(()),
                Err(why) => problems.push(format!("via {}, {why}", cluster.node(via).name)),
            }
        }
        // The first member most often leads, so its answer says most.
        problems.into_iter().next().map_or(Ok(()), Err)
    })
}

/// Whether the command `leader` succeeds for a node; false if there is none.
pub(super) async fn leads(cluster: &Cluster, node: NodeId) -> bool {
    described(cluster).command("leader").is_some()
        && run(cluster, node, "leader", None).await.is_ok()
}
