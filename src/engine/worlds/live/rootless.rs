//! Network namespaces without root: the whole program runs in a user namespace, in which it may create them.

use std::io;
use std::os::unix::process::CommandExt as _;
use std::process::Command;

use rustix::process::geteuid;

use super::netns::call;

/// Set in the user namespace, where the program seems to be root.
const ROOTLESS: &str = "QUORATE_ROOTLESS";
const NAMESPACES: [&str; 4] = ["--user", "--map-root-user", "--mount", "--net"];
/// `ip` keeps its namespaces in a directory that only the real root can write.
const PRIVATE_RUN: &str = "if [ -d /run/netns ]; then mount -t tmpfs quorate /run/netns; else mount -t tmpfs quorate /run; fi";

/// Whether the program lacks the privileges of the real root, which file systems in loop devices need.
pub fn is_rootless() -> bool {
    !geteuid().is_root() || std::env::var_os(ROOTLESS).is_some()
}

/// Executes this program again in a user namespace. Returns if it is root already, or if that fails.
pub fn enter_user_namespace() -> io::Result<()> {
    if geteuid().is_root() {
        return Ok(());
    }
    // After `exec`, nothing could explain a failure.
    call("unshare", &[&NAMESPACES[..], &["sh", "-c", PRIVATE_RUN]].concat())?;
    let mut command = Command::new("unshare");
    command.args(NAMESPACES).args(["sh", "-c", &format!("{PRIVATE_RUN} && exec \"$@\""), "sh"]);
    command.arg(std::env::current_exe()?).args(std::env::args_os().skip(1));
    // Debian keeps `nft` out of the path of other users than root.
    let mut path = std::env::var_os("PATH").unwrap_or_default();
    path.push(":/usr/sbin:/sbin");
    Err(command.env(ROOTLESS, "1").env("PATH", path).exec())
}
