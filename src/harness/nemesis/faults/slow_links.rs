//! All links from and to some nodes are slow.

use super::{FaultKind, FaultSetting, Part};
use crate::nemesis::FaultAction;

impl FaultKind {
    /// Links are slow.
    pub const SLOW_LINKS: Self = Self {
        name: "slow-links",
        events: ["slow-links", "restore-links"],
        part: Part::LinkSpeed,
        setting: Some(FaultSetting::SLOWNESS),
        draw: |draw| FaultAction::SlowLinks { links: draw.links(), factor: draw.value as u32 },
        ..Self::BASE
    };
}
