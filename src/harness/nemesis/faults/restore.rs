//! A node is restored from a backup. The duration of the fault is the age of the backup.

use super::FaultKind;
use crate::nemesis::{Change, StoreEvent};

impl FaultKind {
    #[doc(hidden)]
    pub const RESTORE: Self = Self {
        name: "restore",
        events: ["back-up", "restore"],
        draw: |draw| Change::Event(StoreEvent::BackUp(draw.node())),
        ..Self::BASE_OF_EVENTS
    };
}
