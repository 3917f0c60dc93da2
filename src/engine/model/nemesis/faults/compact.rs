//! A compaction. No guarantee depends on it.

use super::FaultKind;
use crate::model::nemesis::{Change, Maintenance};

impl FaultKind {
    /// Nodes discard old versions.
    pub(crate) const COMPACT: Self = Self {
        name: "compact",
        events: ["compact", "end-compact"],
        maintenance: Some(Maintenance::Compact),
        draw: |draw| Change::Maintain(draw.nodes(), Maintenance::Compact),
        ..Self::BASE_OF_MAINTENANCE
    };
}
