//! A planned change of the leader. No guarantee depends on it.

use super::FaultKind;
use crate::nemesis::{Directions, FaultAction, Maintenance, Targets};

impl FaultKind {
    /// A node takes over from the leader.
    pub const TRANSFER_LEADERSHIP: Self = Self {
        name: "transfer-leadership",
        events: ["transfer-leadership", "end-transfer"],
        maintenance: Some(Maintenance::Lead),
        targets: &[Targets::One],
        directions: &Directions::FOLLOWER,
        changes_state: false,
        draw: |draw| FaultAction::Maintain(draw.nodes(), Maintenance::Lead),
        ..Self::BASE_OF_MAINTENANCE
    };
}
