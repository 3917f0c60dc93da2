//! The interface of live nodes for fault injection.
#![allow(clippy::match_wildcard_for_single_variants, reason = "a new change needs no arm here")]

use std::fmt::Debug;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::time::Instant;

use quorate_harness::nemesis::{FaultAction, Link};
use quorate_harness::protocol::{NodeId, NodeSet};
use quorate_harness::world::servers::Servers;
use quorate_harness::world::{LiveError, Traffic, TrafficTimeline, each};

/// The directory of the nodes' logs, relative to the run directory.
pub const LOGS: &str = "log";

/// The nodes of a live world and their network. Dropping it stops them. Methods that inject or heal a fault return
/// whether that changed anything; the defaults are for faults that the nodes do not support.
pub(super) trait Hosts: Debug {
    /// Applies a change.
    fn apply(&mut self, change: &FaultAction) -> Result<bool, LiveError> {
        match change {
            FaultAction::Cut(links) => self.set_cuts(links, true).map_err(LiveError::partition),
            FaultAction::Heal(links) => self.set_cuts(links, false).map_err(LiveError::partition),
            FaultAction::SlowLinks { links, factor } => {
                let slowed = self.set_slowness(links, *factor);
                slowed.map_err(|error| LiveError::SetUp { what: "slow links", error })
            }
            FaultAction::Kill { nodes, lose_unsynced } => {
                let killed: Vec<NodeId> =
                    nodes.iter().copied().filter(|node| self.kill(*node, *lose_unsynced)).collect();
                if *lose_unsynced {
                    killed.iter().try_for_each(|node| self.lose_power(*node))?;
                }
                Ok(!killed.is_empty())
            }
            FaultAction::Wipe(nodes) => try_each(nodes, |node| {
                let has_run = self.kill(node, true);
                if has_run { self.wipe(node).map(|()| true) } else { Ok(false) }
            }),
            FaultAction::Start(nodes) => try_each(nodes, |node| self.start(node)),
            FaultAction::Pause(nodes) => Ok(each(nodes, |node| self.pause(*node))),
            FaultAction::Resume(nodes) => Ok(each(nodes, |node| self.resume(*node))),
            FaultAction::SetClocks(offsets) => {
                Ok(each(offsets, |(node, offset)| self.set_clock_offset(*node, *offset)))
            }
            FaultAction::SlowDisks { nodes, factor } => {
                Ok(each(nodes, |node| self.set_disk_slowness(*node, *factor)))
            }
            FaultAction::FillDisks(nodes) => try_each(nodes, |node| self.fill_disk(node)),
            FaultAction::FreeDisks(nodes) => try_each(nodes, |node| self.free_disk(node)),
            special => self.apply_special(special),
        }
    }

    /// Applies a change that only one kind of nodes has, and that therefore has no method here.
    fn apply_special(&mut self, _change: &FaultAction) -> Result<bool, LiveError> {
        Ok(false)
    }

    /// Begins to check the effect of the change that was just applied, which has this number.
    fn watch(&mut self, _number: usize) {}

    /// Whether changes are still being carried out or checked.
    fn is_applying(&self) -> bool {
        false
    }

    /// Whether the command that begins a fault of the user, or the one that ends it, has yet to succeed.
    fn is_under_way(&self, _fault: &str, _is_end: bool) -> bool {
        false
    }

    /// What became of the leader so far; `None` unless that is counted.
    fn failovers(&self) -> Option<quorate_harness::world::Failovers> {
        None
    }

    /// The numbers of the faults that were not seen to take effect.
    fn unconfirmed(&self) -> Vec<usize> {
        Vec::new()
    }

    /// Starts a node that is down. Returns before it is ready.
    fn start(&mut self, id: NodeId) -> Result<bool, LiveError>;

    /// Kills a node.
    fn kill(&mut self, id: NodeId, lose_unsynced: bool) -> bool;

    /// Discards unsynced writes of a node that was killed, unless it does that itself when it restarts.
    fn lose_power(&mut self, _id: NodeId) -> Result<(), LiveError> {
        Ok(())
    }

    /// Wipes the disk of a node that is down.
    fn wipe(&mut self, id: NodeId) -> Result<(), LiveError>;

    /// Pauses a node.
    fn pause(&mut self, id: NodeId) -> bool;

    /// Resumes a paused node.
    fn resume(&mut self, id: NodeId) -> bool;

    /// Cuts or heals links.
    fn set_cuts(&mut self, links: &[Link], is_cut: bool) -> io::Result<bool>;

    /// Sets the slowdown factor of links.
    fn set_slowness(&mut self, _links: &[Link], _slowness: u32) -> io::Result<bool> {
        Ok(false)
    }

    /// Sets the clock skew of a node, in nanoseconds.
    fn set_clock_offset(&mut self, _id: NodeId, _offset: i64) -> bool {
        false
    }

    /// Sets the factor on the latency of a sync.
    fn set_disk_slowness(&mut self, _id: NodeId, _slowness: u32) -> bool {
        false
    }

    /// Fills a node's disk.
    fn fill_disk(&mut self, _id: NodeId) -> Result<bool, LiveError> {
        Ok(false)
    }

    /// Frees disk space, and restarts the node if it exited for lack of it.
    fn free_disk(&mut self, _id: NodeId) -> Result<bool, LiveError> {
        Ok(false)
    }

    /// The error after an [`Event::Ended`](super::world::Event); `None` if the process was killed on purpose.
    fn ended(&mut self, _id: NodeId, _process: u32) -> Option<LiveError> {
        None
    }

    /// Polls for an error that ends the run.
    fn failure(&mut self) -> Option<LiveError> {
        None
    }

    /// As [`World::confirm_room`](quorate_harness::world::World::confirm_room).
    fn confirm_room(&mut self) -> Result<(), LiveError> {
        Ok(())
    }

    /// The current leader, if the system reports one.
    fn leader(&mut self) -> Option<NodeId> {
        None
    }

    /// The nodes that consider themselves the leader, as far as that is known without waiting; `None` if it never is.
    fn leaders(&mut self) -> Option<NodeSet> {
        None
    }

    /// Asks for an [`Event::Awaited`](super::world::Event) when the next message of this kind arrives.
    fn await_message(&mut self, _kind: Option<&'static str>) {}

    /// The process id of a node; `None` if it is down.
    fn process(&self, id: NodeId) -> Option<u32>;

    /// The client address of a node; `None` if it is not listening, or has no fixed address.
    fn address(&self, _id: NodeId) -> Option<SocketAddr> {
        None
    }

    /// Whether it is certain that no node has ever connected to another.
    fn are_unconnected(&self) -> bool {
        false
    }

    /// The nodes as servers of a real system, if Quorate has started such.
    fn servers(&mut self) -> Option<&mut dyn Servers> {
        None
    }

    /// Message counts, as far as they are known.
    fn traffic(&self) -> Traffic {
        Traffic::default()
    }

    /// Sets the start time of the run.
    fn begin(&mut self, _began: Instant) {}

    /// What each node sent over time, if known.
    fn traffic_timeline(&self) -> Option<TrafficTimeline> {
        None
    }
}

/// Changes every node, up to the first error. True if any changed.
pub(super) fn try_each(
    nodes: &[NodeId],
    mut change: impl FnMut(NodeId) -> Result<bool, LiveError>,
) -> Result<bool, LiveError> {
    nodes.iter().try_fold(false, |any, node| Ok(change(*node)? | any))
}

/// The name of a node, if it is valid as a file and host name; otherwise one that no other node has.
pub fn file_name(names: &[String], id: NodeId) -> String {
    let name = &names[usize::from(id)];
    let is_plain = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_');
    // A label of DNS has at most 63 bytes.
    if (1..=63).contains(&name.len()) && !name.starts_with('-') && name.chars().all(is_plain) {
        return name.clone();
    }
    let mut generated = format!("node-{}", id + 1);
    while names.contains(&generated) {
        generated.push('x');
    }
    generated
}

/// Creates a directory and its parents, if missing.
pub(super) fn make_dir(dir: &Path) -> Result<(), LiveError> {
    std::fs::create_dir_all(dir).map_err(|error| LiveError::Dir { dir: dir.to_owned(), error })
}

/// Removes a directory with its contents, if it exists.
pub(super) fn remove_dir(dir: &Path) -> Result<(), LiveError> {
    match std::fs::remove_dir_all(dir) {
        Err(error) if error.kind() != io::ErrorKind::NotFound => {
            Err(LiveError::Dir { dir: dir.to_owned(), error })
        }
        Ok(()) | Err(_) => Ok(()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_node_has_a_file_of_its_own() {
        let names = ["../a", "node-1", "", "-rf", &"n".repeat(300), "db_1"].map(str::to_owned);
        let files: Vec<String> = (0..6).map(|id| file_name(&names, id)).collect();
        assert_eq!(files, ["node-1x", "node-1", "node-3", "node-4", "node-5", "db_1"]);
    }
}
