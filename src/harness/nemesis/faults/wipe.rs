//! Nodes crash and lose their disks, and restart empty.

use super::FaultKind;
use crate::nemesis::{FaultAction, Targets};

impl FaultKind {
    /// Nodes are down and have lost their disks.
    pub const WIPE: Self = Self {
        name: "wipe",
        events: ["wipe", "replace"],
        usual: &[Targets::One],
        needs_majority: true,
        // It voids every guarantee.
        in_torture: false,
        endangers: |hazards, _| hazards.wiped = true,
        changes_state: true,
        draw: |draw| FaultAction::Wipe(draw.nodes()),
        ..Self::BASE
    };
}
