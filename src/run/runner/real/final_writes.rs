//! The last phase on a real cluster: a write through each node. A store that never accepts a write again has a
//! linearizable history, so no check of the values finds that.

use std::collections::{BTreeMap, BTreeSet};

use quorate_harness::protocol::{Key, NodeId, NodeSet};
use quorate_harness::world::World;

use super::inspecting::refusing_nodes;
use super::unrecorded::{back_off, final_write, invoke_unrecorded};
use super::{begin_recovery, confirm_outage};
use crate::evidence::FinalWrites;
use crate::runner::{AnyWorld, RunError, Runner, Watch, ending};

/// The number of keys whose last writer is remembered.
const KEYS_MAX: usize = 1000;
/// Each of the keys whose last write has failed may cost a timeout at every node.
const FAILED_KEYS_MAX: usize = 4;
/// The number of different writes for nodes that have accepted none.
const ATTEMPTS_MAX: usize = 100;

/// Which nodes have accepted the writes of a run.
#[derive(Debug, Clone, Default)]
pub(super) struct WritePaths {
    /// The key of each node's last acknowledged write. Together, these cover the shards of a cluster.
    last_keys: BTreeMap<NodeId, Key>,
    /// The latest keys whose last write has failed. A store may only refuse new keys, or those of one shard.
    failed_keys: Vec<Key>,
    /// Before the first fault: the node of each key's last acknowledged write.
    last_nodes: BTreeMap<Key, NodeId>,
    /// The overwrites before the first fault, and how many went through another node than the write before them.
    overwrites: u64,
    switches: u64,
}

impl WritePaths {
    /// Notes an acknowledged write. After a fault, two leaders may take turns, so only the time before counts for that.
    pub(super) fn add(&mut self, node: NodeId, key: Key, is_before_faults: bool) {
        self.last_keys.insert(node, key);
        self.failed_keys.retain(|failed| *failed != key);
        if is_before_faults
            && self.last_nodes.len() < KEYS_MAX
            && let Some(last) = self.last_nodes.insert(key, node)
        {
            self.overwrites += 1;
            self.switches += u64::from(last != node);
        }
    }

    pub(super) fn add_failure(&mut self, key: Key) {
        self.failed_keys.retain(|failed| *failed != key);
        self.failed_keys.insert(0, key);
        self.failed_keys.truncate(FAILED_KEYS_MAX);
    }

    /// The nodes that must accept a write. There are none if a key takes its writes through one node at a time, since
    /// followers are right to refuse them. A few elections do not make so many switches.
    pub(super) fn required(&self) -> NodeSet {
        let take_turns = self.switches >= 3 && 4 * self.switches >= self.overwrites;
        if take_turns { self.last_keys.keys().copied().collect() } else { NodeSet::EMPTY }
    }
}

/// Writes through the nodes in turn, until each shard and each required node has accepted a write. They have as
/// long for that as replicas have to converge.
pub(super) fn write_through_each_node(
    runner: &mut Runner<'_, impl AnyWorld>,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    let Some(paths) = runner.real.write_paths.take().filter(|paths| !paths.last_keys.is_empty())
    else {
        return Ok(());
    };
    let (refusing, required) = (refusing_nodes(runner), paths.required());
    let nodes = (0..runner.workload.config.n).filter(|node| !refusing.contains(*node));
    let keys: BTreeSet<Key> = paths.last_keys.into_values().chain(paths.failed_keys).collect();
    let (begun, limit) = (runner.world.now(), ending::longest_wait(runner));
    let (mut unwritten, mut result, mut attempt) = (keys.clone(), FinalWrites::default(), 0);
    begin_recovery(runner);
    loop {
        for node in nodes.clone() {
            let mut to_write = unwritten.clone();
            if !result.accepting.contains(node) {
                to_write.extend(keys.difference(&unwritten).next());
            }
            for key in to_write {
                attempt += 1;
                if let Some(error) =
                    invoke_unrecorded(runner, node, final_write(runner, key, attempt))?
                {
                    result.errors.insert(node, error);
                } else {
                    result.accepting.insert(node);
                    unwritten.remove(&key);
                }
            }
        }
        let is_lacking = |node: NodeId| required.contains(node) && !result.accepting.contains(node);
        result.is_complete = unwritten.is_empty() && !nodes.clone().any(is_lacking);
        result.waited = runner.world.now() - begun;
        if result.is_complete || result.waited >= limit || !watch(runner.progress()) {
            let is_unserving = |node: &NodeId| is_lacking(*node) || result.accepting.is_empty();
            let unserving: NodeSet = nodes.filter(is_unserving).collect();
            runner.evidence.store.final_writes = Some(result);
            let attempts = (attempt + 1..).zip(keys.iter().cycle()).take(ATTEMPTS_MAX);
            let writes: Vec<_> =
                attempts.map(|(attempt, key)| final_write(runner, *key, attempt)).collect();
            return confirm_outage(runner, unserving, &mut writes.into_iter().cycle(), watch);
        }
        back_off(runner, (result.waited, limit), "the cluster to accept writes again")?;
    }
}
