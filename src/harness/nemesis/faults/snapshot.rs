//! A snapshot that an operator asks for. No guarantee depends on it.

use super::FaultKind;
use crate::nemesis::{FaultAction, Maintenance};

impl FaultKind {
    /// Nodes write their whole state to disk.
    pub const SNAPSHOT: Self = Self {
        name: "snapshot",
        events: ["snapshot", "end-snapshot"],
        maintenance: Some(Maintenance::Snapshot),
        draw: |draw| FaultAction::Maintain(draw.nodes(), Maintenance::Snapshot),
        ..Self::BASE_OF_MAINTENANCE
    };
}
