//! The error for a node that has failed, with the end of its log.

use std::io::ErrorKind;
use std::path::Path;
use std::time::Duration;

use quorate_harness::world::LiveError;
use quorate_platform::process::{Crash, Process};

/// A disk with less room counts as full, since a node may remove the file that it could not finish.
const FREE_BYTES_LEAST: u64 = 16 << 20;

/// An error of a node with this process.
pub(super) fn with_log(node: &str, problem: String, process: Option<&Process>) -> LiveError {
    let log = process.map_or_else(|| "it is down".to_owned(), Process::log_end);
    LiveError::Node { node: node.to_owned(), problem, log }
}

pub(super) fn ended(node: &str, how: &str, process: &Process) -> LiveError {
    // A fault only fills a disk of the node's own, and never the one with the logs.
    if is_on_full_disk(process.log()) {
        return LiveError::DiskFull {
            node: node.to_owned(),
            log: process.log().to_owned(),
            source: ErrorKind::StorageFull.into(),
        };
    }
    if let Some(held) = process.memory_at_stop() {
        // As a crash, it has the same identifier in every night, whatever its size was.
        let crash = Crash { message: "out of memory".to_owned(), frame: String::new() };
        return with_log(node, format!("was stopped ({held}) {crash}"), Some(process));
    }
    let crash = process.crash(how).map_or_default(|crash| format!(" {crash}"));
    with_log(node, format!("exited unexpectedly ({how}){crash}"), Some(process))
}

fn is_on_full_disk(file: &Path) -> bool {
    // Some file systems report no size at all.
    rustix::fs::statvfs(file).is_ok_and(|disk| {
        disk.f_blocks > 0 && disk.f_bavail.saturating_mul(disk.f_frsize) < FREE_BYTES_LEAST
    })
}

pub(super) fn not_ready(
    node: &str,
    after: Duration,
    why: &str,
    process: Option<&Process>,
) -> LiveError {
    let remedy = "raise --start-timeout, or start_timeout in [cluster]";
    with_log(node, format!("is not ready after {after:?}: {why}; {remedy}"), process)
}
