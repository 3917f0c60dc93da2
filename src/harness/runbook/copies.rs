//! Where one write or delete of a key is, in the worst case, and what the events of a store's life do to that.

use crate::protocol::{Key, NodeId, NodeSet};

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Copies {
    pub(super) key: Key,
    /// The only nodes that have it.
    pub(super) holders: NodeSet,
    /// The holders that have it on disk, however recent it is.
    pub(super) flushed: NodeSet,
    /// The nodes whose backups have it.
    pub(super) backups: NodeSet,
    /// For a delete, the nodes that may have the deleted data instead of it.
    pub(super) stale: NodeSet,
    pub(super) stale_backups: NodeSet,
}

fn set(nodes: &mut NodeSet, node: NodeId, is_in: bool) {
    *nodes = nodes.without(node);
    if is_in {
        nodes.insert(node);
    }
}

impl Copies {
    /// A number that equal copies share.
    pub(super) fn number(self) -> u64 {
        let sets = [self.holders, self.flushed, self.backups, self.stale, self.stale_backups];
        sets.into_iter()
            .fold(self.key.into(), |all, nodes| all << super::NODES_MAX | u64::from(nodes))
    }

    /// These nodes lose their data of the key.
    pub(super) fn erase(&mut self, nodes: NodeSet) {
        for set in [&mut self.holders, &mut self.flushed, &mut self.stale] {
            *set = set.difference(nodes);
        }
    }

    /// A node loses it, and has the deleted data again if it `is_delete`.
    pub(super) fn roll_back(&mut self, node: NodeId, is_delete: bool) {
        if self.holders.difference(self.flushed).contains(node) {
            self.holders = self.holders.without(node);
            set(&mut self.stale, node, is_delete);
        }
    }

    /// Each target gets the data of one source, which may be the worst one.
    pub(super) fn copy(&mut self, sources: NodeSet, targets: NodeSet) {
        if !sources.is_empty() && self.holders.contains_all(sources) {
            self.give(targets);
        } else if !self.stale.intersection(sources).is_empty() {
            self.stale = self.stale.union(targets.difference(self.holders));
        }
    }

    /// Each target gets the latest data in one group of sources, which may be the worst one.
    pub(super) fn fetch(&mut self, groups: &[NodeSet], targets: NodeSet) {
        let mut lacking =
            groups.iter().filter(|group| self.holders.intersection(**group).is_empty());
        if !groups.is_empty() && lacking.clone().next().is_none() {
            self.give(targets);
        } else if lacking.any(|group| !self.stale.intersection(*group).is_empty()) {
            self.stale = self.stale.union(targets.difference(self.holders));
        }
    }

    /// Each target gets the latest data of all sources.
    pub(super) fn merge(&mut self, sources: NodeSet, targets: NodeSet) {
        if self.holders.intersection(sources).is_empty() {
            self.copy(sources, targets);
        } else {
            self.give(targets);
        }
    }

    fn give(&mut self, targets: NodeSet) {
        (self.holders, self.stale) = (self.holders.union(targets), self.stale.difference(targets));
    }

    pub(super) fn back_up(&mut self, node: NodeId) {
        set(&mut self.backups, node, self.holders.contains(node));
        set(&mut self.stale_backups, node, self.stale.contains(node));
    }

    /// A backup is only restored once.
    pub(super) fn restore(&mut self, node: NodeId) {
        set(&mut self.holders, node, self.backups.contains(node));
        set(&mut self.flushed, node, self.backups.contains(node));
        set(&mut self.stale, node, self.stale_backups.contains(node));
        (self.backups, self.stale_backups) =
            (self.backups.without(node), self.stale_backups.without(node));
    }

    /// The tombstone of a delete no longer counts anywhere.
    pub(super) fn purge(&mut self) {
        (self.holders, self.flushed, self.backups) = Default::default();
    }
}
