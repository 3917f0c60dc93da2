//! A snapshot that an operator asks for. No guarantee depends on it.

use super::FaultKind;
use crate::nemesis::{Change, Maintenance};

impl FaultKind {
    /// Nodes write their whole state to disk.
    #[doc(hidden)]
    pub const SNAPSHOT: Self = Self {
        name: "snapshot",
        events: ["snapshot", "end-snapshot"],
        maintenance: Some(Maintenance::Snapshot),
        draw: |draw| Change::Maintain(draw.nodes(), Maintenance::Snapshot),
        ..Self::BASE_OF_MAINTENANCE
    };
}
