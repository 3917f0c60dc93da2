//! A compaction. In a quorum store, it purges the tombstones that have expired.

use super::FaultKind;
use crate::nemesis::{FaultAction, Maintenance};

impl FaultKind {
    /// Nodes discard old versions.
    pub const COMPACT: Self = Self {
        name: "compact",
        events: ["compact", "end-compact"],
        maintenance: Some(Maintenance::Compact),
        restriction: Some(super::Restriction::STORES),
        draw: |draw| FaultAction::Maintain(draw.nodes(), Maintenance::Compact),
        ..Self::BASE_OF_MAINTENANCE
    };
}
