//! A defragmentation. No guarantee depends on it.

use super::FaultKind;
use crate::nemesis::{FaultAction, Maintenance};

impl FaultKind {
    /// Nodes rewrite their data files.
    pub const DEFRAGMENT: Self = Self {
        name: "defragment",
        events: ["defragment", "end-defragment"],
        maintenance: Some(Maintenance::Defragment),
        draw: |draw| FaultAction::Maintain(draw.nodes(), Maintenance::Defragment),
        ..Self::BASE_OF_MAINTENANCE
    };
}
