//! A network namespace for each node, joined by a bridge, with partitions by nftables.
//!
//! ```text
//! n1 ──┐
//! n2 ──┼── bridge in its own namespace (hub)
//! n3 ──┘   └── clients
//! ```
//!
//! The network is isolated from the host. Partitions drop packets at the receiver, for any protocol. All names
//! contain `quorate-` and the identity of this process, so that later runs can remove the leftovers of a killed one.

use std::fs;
use std::io::{self, Write};
use std::net::Ipv4Addr;
use std::os::unix::fs::MetadataExt as _;
use std::path::Path;
use std::process::{Command, Output, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};

use quorate_harness::nemesis::Link;
use quorate_harness::protocol::NodeId;
use quorate_platform::process::{Identity, Signal, signal};

use super::filter::Filter;

/// The directory of `ip netns`.
pub(crate) const NAMESPACES: &str = "/run/netns";
/// The prefix of all namespaces of this program.
const PREFIX: &str = "quorate-";

/// The network namespaces of a run, removed on drop.
#[derive(Debug)]
pub struct Netns {
    /// The prefix of its namespaces.
    prefix: String,
    filter: Filter,
}

impl Netns {
    /// Creates a network of `n` nodes with random packet loss between them.
    pub fn start(n: u16, loss: f64) -> io::Result<Self> {
        static COUNT: AtomicU32 = AtomicU32::new(1);
        let filter = Filter::new((1..=n).map(address).collect(), None, loss);
        let (process, count) = (Identity::own()?, COUNT.fetch_add(1, Ordering::Relaxed));
        let prefix = format!("{PREFIX}{process}-{count}-");
        let net = Self { prefix, filter };
        let hub = net.name("hub");
        ip(&["netns", "add", &hub])?;
        let mut plugs = "link add bridge type bridge\nlink set bridge up\n".to_owned();
        let all = (0..n).map(|id| net.node(id)).chain([net.clients()]);
        let all: Vec<(u16, String)> = (1..).zip(all).collect();
        for (number, name) in &all {
            ip(&["netns", "add", name])?;
            plugs += &format!("link add p{number} type veth peer name eth0 netns {name}\n");
            plugs += &format!("link set p{number} master bridge up\n");
        }
        ip_batch(&hub, &plugs)?;
        for (number, name) in &all {
            let address = address(*number);
            let own = format!("addr add {address}/16 dev eth0\nlink set eth0 up\nlink set lo up\n");
            ip_batch(name, &own)?;
        }
        net.filter.install(0..n, |id, rules| install(&net.prefix, id, rules))?;
        Ok(net)
    }

    /// The network namespace of a node.
    pub fn node(&self, id: NodeId) -> String {
        of_node(&self.prefix, id)
    }

    /// The network namespace of the clients, which partitions do not affect.
    pub fn clients(&self) -> String {
        self.name("clients")
    }

    /// The IP address of a node.
    pub fn address(&self, id: NodeId) -> Ipv4Addr {
        self.filter.address(id)
    }

    /// A command prefix that runs a program in the network namespace of a node, with its own PID namespace, this host
    /// name and this hosts file. All processes exit with the program, and the program exits with its parent.
    pub(crate) fn inside(&self, id: NodeId, host: &str, hosts: &Path) -> Command {
        const ENTER: &str =
            "hostname \"$1\" && mount --bind \"$2\" /etc/hosts && shift 2 && exec \"$@\"";
        let mut command = Command::new("setpriv");
        command.args(["--pdeathsig", "KILL", "ip", "netns", "exec", &self.node(id)]);
        command.args(["unshare", "--uts", "--pid", "--fork", "--kill-child", "--mount-proc"]);
        // Otherwise a disk that lost its power would stay mounted here.
        command.args(["--propagation", "slave"]);
        command.args(["sh", "-c", ENTER, "sh", host]).arg(hosts);
        command
    }

    /// The ids of the processes in the network namespace of a node.
    pub fn processes(&self, id: NodeId) -> io::Result<Vec<u32>> {
        processes_in(&self.node(id))
    }

    /// Cuts or heals links, atomically for each node. False if nothing changed.
    pub(crate) fn set_cuts(&mut self, links: &[Link], is_cut: bool) -> io::Result<bool> {
        self.filter.set_cuts(links, is_cut, |id, rules| install(&self.prefix, id, rules))
    }

    /// Whether cut links have kept a packet from a node since its links last changed.
    pub(crate) fn has_dropped(&self, id: NodeId) -> io::Result<bool> {
        let rules =
            ip(&["netns", "exec", &self.node(id), "nft", "list", "table", "inet", "quorate"])?;
        Ok(rules.split("counter packets ").skip(1).any(|count| !count.starts_with('0')))
    }

    /// Whether another node has exchanged a packet with this one. The kernel then knows its hardware address.
    pub(crate) fn has_neighbour(&self, id: NodeId) -> io::Result<bool> {
        let known = ip(&["-4", "-n", &self.node(id), "neighbour", "show"])?;
        let mut addresses = known.lines().filter_map(|line| line.split(' ').next()?.parse().ok());
        Ok(addresses
            .any(|known: Ipv4Addr| (0..self.filter.n()).any(|other| self.address(other) == known)))
    }

    fn name(&self, of: &str) -> String {
        format!("{}{of}", self.prefix)
    }
}

/// The network namespace of a node.
fn of_node(prefix: &str, id: NodeId) -> String {
    format!("{prefix}n{}", id + 1)
}

/// Installs the packet filter of a node.
fn install(prefix: &str, id: NodeId, rules: &str) -> io::Result<()> {
    let namespace = of_node(prefix, id);
    feed(Command::new("ip").args(["netns", "exec", &namespace, "nft", "-f", "-"]), rules)
}

impl Drop for Netns {
    fn drop(&mut self) {
        let all =
            (0..self.filter.n()).map(|id| self.node(id)).chain([self.clients(), self.name("hub")]);
        for name in all {
            // If the start failed, some namespaces do not exist.
            let _ = ip(&["netns", "delete", &name]);
        }
    }
}

/// The address of the nodes and the clients, numbered from 1.
fn address(number: u16) -> Ipv4Addr {
    let [high, low] = number.to_be_bytes();
    Ipv4Addr::new(10, 77, high, low)
}

/// The ids of the processes in a network namespace.
fn processes_in(namespace: &str) -> io::Result<Vec<u32>> {
    let inode = fs::metadata(Path::new(NAMESPACES).join(namespace))?.ino();
    let link = format!("net:[{inode}]");
    let is_in = |id: &u32| {
        let of = fs::read_link(format!("/proc/{id}/ns/net"));
        of.is_ok_and(|of| of.as_os_str() == link.as_str())
    };
    let names = fs::read_dir("/proc")?.flatten().map(|entry| entry.file_name());
    Ok(names.filter_map(|name| name.to_str()?.parse().ok()).filter(is_in).collect())
}

/// Removes the namespaces of harness processes that no longer exist. Returns their names.
pub(crate) fn remove_left_behind() -> Vec<String> {
    // If `ip` is not installed, there are no namespaces to remove.
    let listed = ip(&["netns", "list"]).unwrap_or_default();
    let names = listed.lines().filter_map(|line| line.split_whitespace().next());
    let mut left: Vec<String> =
        names.filter(|name| is_left_behind(name)).map(str::to_owned).collect();
    left.retain(|name| {
        // Processes in them should have exited with the harness.
        for process in processes_in(name).unwrap_or_default() {
            signal(process, Signal::KILL);
        }
        let removed = ip(&["netns", "delete", name]);
        // Another process may have removed it in the meantime.
        let is_gone = removed.is_ok() || !Path::new(NAMESPACES).join(name).exists();
        if let (false, Err(error)) = (is_gone, removed) {
            tracing::warn!(namespace = name, %error, "cannot remove the namespace of a killed run");
        }
        is_gone
    });
    left
}

/// Whether a namespace belongs to a harness process that no longer exists.
fn is_left_behind(name: &str) -> bool {
    let process = name.strip_prefix(PREFIX).and_then(|rest| {
        let mut numbers = rest.split('-');
        let id = numbers.next()?.parse().ok()?;
        Some(Identity { id, started: numbers.next()?.parse().ok()? })
    });
    process.is_some_and(|process| !process.exists())
}

/// Runs `ip` commands in a namespace, one per line.
pub(super) fn ip_batch(namespace: &str, lines: &str) -> io::Result<()> {
    feed(Command::new("ip").args(["-n", namespace, "-batch", "-"]), lines)
}

fn ip(arguments: &[&str]) -> io::Result<String> {
    call("ip", arguments)
}

/// Runs a program to its end, and returns its output.
pub(crate) fn call(program: &str, arguments: &[&str]) -> io::Result<String> {
    let output = Command::new(program).args(arguments).stdin(Stdio::null()).output();
    let output =
        output.map_err(|error| io::Error::new(error.kind(), format!("{program}: {error}")))?;
    done(&output, &format!("{program} {}", arguments.join(" ")))
}

/// Runs a program with `text` as its standard input.
pub(super) fn feed(command: &mut Command, text: &str) -> io::Result<()> {
    let mut child =
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).spawn()?;
    let input = child.stdin.take();
    input.map_or(Ok(()), |mut input| input.write_all(text.as_bytes()))?;
    done(&child.wait_with_output()?, &text.replace('\n', "; ")).map(|_| ())
}

/// The output of a program, or an error with its standard error and the command.
fn done(output: &Output, asked: &str) -> io::Result<String> {
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let said = String::from_utf8_lossy(&output.stderr).trim().to_owned();
    Err(io::Error::other(format!("{said} (command: {asked})")))
}
