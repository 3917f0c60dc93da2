//! The cluster and its clients between two steps of a runbook.

use crate::protocol::{ClientGroup, NodeId, NodeSet, Ring};

pub(super) const GROUPS_MAX: usize = 8;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct State {
    pub ring: Ring,
    pub down: NodeSet,
    /// These nodes reach each other, but no others.
    pub isolated: NodeSet,
    groups: [ClientGroup; GROUPS_MAX],
    group_count: usize,
}

impl State {
    pub fn new(ring: Ring) -> Self {
        let (down, isolated, groups) = Default::default();
        Self { ring, down, isolated, groups, group_count: 1 }
    }

    pub fn groups(&self) -> &[ClientGroup] {
        &self.groups[..self.group_count]
    }

    pub(super) fn groups_mut(&mut self) -> &mut [ClientGroup] {
        &mut self.groups[..self.group_count]
    }

    /// Adds a copy of the first group.
    pub(super) fn add_group(&mut self) {
        self.groups[self.group_count] = self.groups[0];
        self.group_count += 1;
    }

    pub fn up(&self) -> NodeSet {
        self.ring.members.difference(self.down)
    }

    /// The members that are up, and not cut off.
    pub fn connected(&self) -> NodeSet {
        self.up().difference(self.isolated)
    }

    /// The members that are up, on the side of a node.
    pub(super) fn reach(&self, node: NodeId) -> NodeSet {
        if self.isolated.contains(node) {
            self.up().intersection(self.isolated)
        } else {
            self.connected()
        }
    }

    /// The nodes that a group may send to: those of its data centre, or else those of all that have replicas.
    pub fn homes(&self, group: ClientGroup) -> NodeSet {
        let is_own = |(place, (_, factor)): &(u8, (NodeSet, u16))| {
            group.centre.map_or(*factor > 0, |centre| centre == *place)
        };
        let own = (0..).zip(self.ring.centres()).filter(is_own);
        own.map(|(_, (nodes, _))| nodes).fold(NodeSet::EMPTY, NodeSet::union)
    }

    /// The nodes through which a step operates for a group. It only uses nodes that are cut off if it has no others.
    pub(crate) fn coordinators(&self, group: ClientGroup) -> NodeSet {
        let up = self.homes(group).intersection(self.up());
        Some(up.difference(self.isolated)).filter(|nodes| !nodes.is_empty()).unwrap_or(up)
    }

    /// Each group, with all nodes that its load may reach.
    pub(super) fn clients(&self) -> Vec<(ClientGroup, NodeSet)> {
        self.groups()
            .iter()
            .map(|group| (*group, self.homes(*group).intersection(self.up())))
            .collect()
    }

    /// One of these coordinators for each data centre and each side of a partition. The others are like it.
    pub(super) fn distinct(&self, coordinators: NodeSet) -> impl Iterator<Item = NodeId> {
        let of_centre = move |(nodes, _): (NodeSet, u16)| {
            let own = nodes.intersection(coordinators);
            [own.intersection(self.isolated), own.difference(self.isolated)]
        };
        self.ring.centres().flat_map(of_centre).filter_map(|nodes| nodes.iter().next())
    }
}
