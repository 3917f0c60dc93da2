//! A node is restored from a backup. The duration of the fault is the age of the backup.

use super::FaultKind;
use crate::nemesis::{FaultAction, StoreEvent};

impl FaultKind {
    pub const RESTORE: Self = Self {
        name: "restore",
        events: ["back-up", "restore"],
        draw: |draw| FaultAction::Event(StoreEvent::BackUp(draw.node())),
        ..Self::BASE_OF_EVENTS
    };
}
