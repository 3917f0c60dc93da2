//! The changes that the first releases had, as programs and traces see them. Programs match [`FaultAction`]
//! exhaustively, so it never gets another variant; [`Change`] does.
#![allow(clippy::match_wildcard_for_single_variants, reason = "a new change needs no arm here")]

use super::change::{Change, Link};
use crate::protocol::NodeId;

/// A change to nodes, links, disks or clocks.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum FaultAction {
    /// Cuts links: messages sent over them are lost.
    Cut(Vec<Link>),
    /// Restores cut links.
    Heal(Vec<Link>),
    /// Slows links down.
    SlowLinks {
        /// The affected links.
        links: Vec<Link>,
        /// The factor on their usual latency; 1 restores their speed.
        factor: u32,
    },
    /// Kills nodes.
    Kill {
        /// The affected nodes.
        nodes: Vec<NodeId>,
        /// Whether unsynced writes are lost, as in a power failure.
        lose_unsynced: bool,
    },
    /// Kills nodes and erases their disks.
    Wipe(Vec<NodeId>),
    /// Starts nodes that are down with what is on their disks; wiped ones as new members, if the protocol has a
    /// membership.
    Start(Vec<NodeId>),
    /// Suspends nodes, as SIGSTOP does.
    Pause(Vec<NodeId>),
    /// Resumes suspended nodes.
    Resume(Vec<NodeId>),
    /// Sets the offsets of clocks from the correct time, in nanoseconds.
    SetClocks(Vec<(NodeId, i64)>),
    /// Slows disks down.
    SlowDisks {
        /// The affected nodes.
        nodes: Vec<NodeId>,
        /// The factor on the usual duration of a sync; 1 restores the speed.
        factor: u32,
    },
    /// Fills disks up: a node stops at its next write.
    FillDisks(Vec<NodeId>),
    /// Frees disk space, and restarts the nodes that stopped for lack of it.
    FreeDisks(Vec<NodeId>),
}

impl FaultAction {
    /// The change that restores the normal state of everything that this one affects.
    #[must_use]
    pub fn undo(&self) -> Self {
        match self.clone() {
            Self::Cut(links) | Self::Heal(links) => Self::Heal(links),
            Self::SlowLinks { links, .. } => Self::SlowLinks { links, factor: 1 },
            Self::Kill { nodes, .. } | Self::Wipe(nodes) | Self::Start(nodes) => Self::Start(nodes),
            Self::Pause(nodes) | Self::Resume(nodes) => Self::Resume(nodes),
            Self::SetClocks(offsets) => {
                Self::SetClocks(offsets.into_iter().map(|(node, _)| (node, 0)).collect())
            }
            Self::SlowDisks { nodes, .. } => Self::SlowDisks { nodes, factor: 1 },
            Self::FillDisks(nodes) | Self::FreeDisks(nodes) => Self::FreeDisks(nodes),
        }
    }

    /// The nodes that this stops or starts.
    pub fn down(&self) -> &[NodeId] {
        match self {
            Self::Kill { nodes, .. }
            | Self::Wipe(nodes)
            | Self::Start(nodes)
            | Self::FillDisks(nodes)
            | Self::FreeDisks(nodes) => nodes,
            _ => &[],
        }
    }
}

impl From<FaultAction> for Change {
    fn from(action: FaultAction) -> Self {
        match action {
            FaultAction::Cut(links) => Self::Cut(links),
            FaultAction::Heal(links) => Self::Heal(links),
            FaultAction::SlowLinks { links, factor } => Self::SlowLinks { links, factor },
            FaultAction::Kill { nodes, lose_unsynced } => Self::Kill { nodes, lose_unsynced },
            FaultAction::Wipe(nodes) => Self::Wipe(nodes),
            FaultAction::Start(nodes) => Self::Start(nodes),
            FaultAction::Pause(nodes) => Self::Pause(nodes),
            FaultAction::Resume(nodes) => Self::Resume(nodes),
            FaultAction::SetClocks(offsets) => Self::SetClocks(offsets),
            FaultAction::SlowDisks { nodes, factor } => Self::SlowDisks { nodes, factor },
            FaultAction::FillDisks(nodes) => Self::FillDisks(nodes),
            FaultAction::FreeDisks(nodes) => Self::FreeDisks(nodes),
        }
    }
}

impl Change {
    /// The same as a [`FaultAction`]; `None` if that has no variant for it.
    pub fn to_action(&self) -> Option<FaultAction> {
        Some(match self.clone() {
            Self::Cut(links) => FaultAction::Cut(links),
            Self::Heal(links) => FaultAction::Heal(links),
            Self::SlowLinks { links, factor } => FaultAction::SlowLinks { links, factor },
            Self::Kill { nodes, lose_unsynced } => FaultAction::Kill { nodes, lose_unsynced },
            Self::Wipe(nodes) => FaultAction::Wipe(nodes),
            Self::Start(nodes) => FaultAction::Start(nodes),
            Self::Pause(nodes) => FaultAction::Pause(nodes),
            Self::Resume(nodes) => FaultAction::Resume(nodes),
            Self::SetClocks(offsets) => FaultAction::SetClocks(offsets),
            Self::SlowDisks { nodes, factor } => FaultAction::SlowDisks { nodes, factor },
            Self::FillDisks(nodes) => FaultAction::FillDisks(nodes),
            Self::FreeDisks(nodes) => FaultAction::FreeDisks(nodes),
            _ => return None,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_action_and_its_change_mean_the_same() {
        let (nodes, links) = (|| vec![0, 2], || vec![(0, 2)]);
        let beginnings = [
            FaultAction::Cut(links()),
            FaultAction::SlowLinks { links: links(), factor: 3 },
            FaultAction::Kill { nodes: nodes(), lose_unsynced: true },
            FaultAction::Wipe(nodes()),
            FaultAction::Pause(nodes()),
            FaultAction::SetClocks(vec![(1, -5)]),
            FaultAction::SlowDisks { nodes: nodes(), factor: 3 },
            FaultAction::FillDisks(nodes()),
        ];
        for action in beginnings.into_iter().flat_map(|action| [action.undo(), action]) {
            let change = Change::from(action.clone());
            assert_eq!(change.undo().to_action(), Some(action.undo()));
            assert_eq!(change.down(), action.down());
            assert_eq!(change.to_action(), Some(action));
        }
    }
}
