//! The stages of a membership change, and the quorums of each.

use serde::{Deserialize, Serialize};

use crate::protocol::prelude::*;

/// A stage of a membership change.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
pub(in crate::protocol) enum Stage {
    /// Majorities of the old members.
    #[default]
    Old,
    /// Majorities of the old and of the new members.
    Joint,
    /// Majorities of the new members.
    New,
}

impl Stage {
    /// The members that operations contact.
    pub(super) fn members(self, config: &Configuration) -> NodeSet {
        match self {
            Self::Old => config.own.members.members,
            Self::Joint => {
                config.own.members.members.iter().chain(config.own.members.after().iter()).collect()
            }
            Self::New => config.own.members.after(),
        }
    }

    /// Whether these nodes are a quorum.
    pub(super) fn is_quorum(self, config: &Configuration, nodes: NodeSet) -> bool {
        let (old, new) = (config.own.members.members, config.own.members.after());
        match self {
            Self::Old => is_majority(nodes, old),
            Self::Joint => is_majority(nodes, old) && is_majority(nodes, new),
            Self::New => is_majority(nodes, new),
        }
    }
}

pub(super) fn is_majority(nodes: NodeSet, members: NodeSet) -> bool {
    let present = members.iter().filter(|member| nodes.contains(*member)).count();
    present > usize::from(members.len()) / 2
}
