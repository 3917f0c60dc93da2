//! Disks take longer to sync.

use super::{FaultKind, FaultSetting, Part, Restriction};
use crate::nemesis::FaultAction;

impl FaultKind {
    /// Disks are slow.
    pub const SLOW_DISKS: Self = Self {
        name: "slow-disks",
        events: ["slow-disks", "restore-disks"],
        part: Part::Disks,
        setting: Some(FaultSetting::SLOWNESS),
        // Torture draws latencies for disks.
        in_torture: false,
        restriction: Some(Restriction::OWN_DISKS),
        draw: |draw| FaultAction::SlowDisks { nodes: draw.nodes(), factor: draw.value as u32 },
        ..Self::BASE
    };
}
