//! A node is removed from the cluster, and joins it again as a new member with an empty disk.

use super::FaultKind;
use crate::nemesis::{FaultAction, Targets};

impl FaultKind {
    /// The cluster has one member less.
    pub const REMOVE_MEMBER: Self = Self {
        name: "remove-member",
        events: ["remove-member", "add-member"],
        targets: &[Targets::One, Targets::Leader],
        usual: &[Targets::One],
        restriction: Some(super::Restriction::STORES),
        draw: |draw| FaultAction::RemoveMembers(draw.nodes()),
        ..Self::BASE_OF_SERVERS
    };
}
