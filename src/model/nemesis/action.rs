//! The changes to a cluster that worlds implement, and that all faults consist of.

use crate::model::protocol::NodeId;

/// One direction of a link: the sender and the receiver.
pub type Link = (NodeId, NodeId);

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

/// A change to what happens to single messages, which only a world that carries them can make.
#[derive(Debug, Clone, PartialEq, Eq)]
#[non_exhaustive]
pub struct MessageAction {
    /// What happens to messages.
    pub staleness: Staleness,
    /// The affected links.
    pub links: Vec<Link>,
    /// Whether it begins, rather than ends.
    pub is_on: bool,
}

/// Why a message arrives long after it was sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[non_exhaustive]
pub enum Staleness {
    /// It was held back, and arrives once.
    Held,
    /// It is a copy of an earlier message.
    Replayed,
}
