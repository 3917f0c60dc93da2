//! A rolling upgrade.

use super::{FaultKind, Rolling};
use crate::nemesis::FaultAction;

impl FaultKind {
    /// The nodes restart with another version.
    pub const UPGRADE: Self = Self {
        name: "upgrade",
        events: ["upgrade", "start-upgraded"],
        rolling: Some(Rolling::Once),
        draw: |draw| FaultAction::Upgrade(draw.nodes()),
        ..Self::ROLLING_RESTART
    };
}
