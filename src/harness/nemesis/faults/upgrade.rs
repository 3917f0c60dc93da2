//! A rolling upgrade.

use super::{FaultKind, Rolling};
use crate::nemesis::Change;

impl FaultKind {
    /// The nodes restart with another version.
    #[doc(hidden)]
    pub const UPGRADE: Self = Self {
        name: "upgrade",
        events: ["upgrade", "start-upgraded"],
        rolling: Some(Rolling::Once),
        draw: |draw| Change::Upgrade(draw.nodes()),
        ..Self::ROLLING_RESTART
    };
}
