//! Disks are full: a node stops at its next write, and restarts when there is space again.

use super::{FaultKind, Part, Restriction};
use crate::nemesis::FaultAction;

impl FaultKind {
    /// Disks are full.
    pub const FULL_DISKS: Self = Self {
        name: "full-disks",
        events: ["fill-disks", "free-disks"],
        part: Part::Disks,
        // It stops a node like a crash.
        in_torture: false,
        changes_state: true,
        restriction: Some(Restriction::OWN_DISKS),
        draw: |draw| FaultAction::FillDisks(draw.nodes()),
        ..Self::BASE
    };
}
