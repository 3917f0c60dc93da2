//! Repeats the final reads that have failed. A node that can no longer read some keys leaves a linearizable history, as
//! long as another node reads them.

use std::collections::{BTreeMap, BTreeSet};

use quorate_harness::client::{Action, Operation};
use quorate_harness::protocol::{Key, NodeId, NodeSet};
use quorate_harness::world::World;

use super::unrecorded::{back_off, invoke_unrecorded};
use super::{begin_recovery, confirm_outage, is_readable};
use crate::runner::{AnyWorld, RunError, Runner, Watch, ending};

/// The number of keys whose readers are remembered.
const KEYS_MAX: usize = 1000;
/// Each key that is read again may cost a timeout.
const RETRIES_PER_NODE: usize = 4;

/// Which nodes have served the reads of a run.
#[derive(Debug, Clone, Default)]
pub(super) struct ReadPaths {
    /// For each key since the last fault began or ended: the nodes that have read it in this round, and whether all nodes
    /// have done so before.
    readers: BTreeMap<Key, (NodeSet, bool)>,
    /// Whether every node serves reads. Otherwise followers, or the nodes of other shards, are right to refuse them.
    do_all_serve: bool,
    /// By node, the keys whose last final read has failed.
    failed: BTreeMap<NodeId, BTreeSet<Key>>,
}

impl ReadPaths {
    /// Notes a successful read. A few elections can move a key through all `nodes` once, but hardly twice.
    pub(super) fn add(&mut self, node: NodeId, key: Key, nodes: u16) {
        let has_room = self.readers.len() < KEYS_MAX || self.readers.contains_key(&key);
        if self.do_all_serve || !has_room {
            return;
        }
        let (readers, has_full_round) = self.readers.entry(key).or_default();
        readers.insert(node);
        if readers.len() == nodes {
            self.do_all_serve = *has_full_round;
            (*readers, *has_full_round) = (NodeSet::EMPTY, true);
        }
    }

    /// A fault may move the leader.
    pub(super) fn note_fault(&mut self) {
        self.readers.clear();
    }

    pub(super) fn add_final(&mut self, node: NodeId, key: Key, has_failed: bool) {
        let failed = self.failed.entry(node).or_default();
        if has_failed {
            failed.insert(key);
        } else {
            failed.remove(&key);
        }
    }

    /// The reads that must succeed.
    fn required(self) -> Vec<(NodeId, Key)> {
        if !self.do_all_serve {
            return Vec::new();
        }
        let of_node = |(node, keys): (NodeId, BTreeSet<Key>)| {
            keys.into_iter().take(RETRIES_PER_NODE).map(move |key| (node, key))
        };
        self.failed.into_iter().flat_map(of_node).collect()
    }
}

/// The nodes have as long as replicas have to converge.
pub(super) fn repeat_failed_reads(
    runner: &mut Runner<'_, impl AnyWorld>,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    let Some(paths) = runner.real.read_paths.take() else { return Ok(()) };
    let (begun, limit) = (runner.world.now(), ending::longest_wait(runner));
    for (node, key) in paths.required() {
        begin_recovery(runner);
        while let Some(error) =
            invoke_unrecorded(runner, node, Operation { key, action: Action::Read })?
        {
            let waited = runner.world.now() - begun;
            if waited >= limit || !watch(runner.progress()) {
                runner.evidence.store.unreadable = Some((node, key, error));
                let keys = runner.evidence.keys.iter().copied();
                let keys: Vec<Key> = keys.filter(|key| is_readable(runner, *key)).collect();
                let reads = keys.into_iter().map(|key| Operation { key, action: Action::Read });
                let nodes = NodeSet::from_iter([node]);
                return confirm_outage(runner, nodes, &mut reads.cycle(), watch);
            }
            back_off(runner, (waited, limit), "every node to serve reads again")?;
        }
    }
    Ok(())
}
