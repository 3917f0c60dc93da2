//! Clients read at ALL instead of their usual level.

use super::FaultKind;
use crate::nemesis::{FaultAction, StoreEvent};

impl FaultKind {
    pub const READ_AT_ALL: Self = Self {
        name: "read-at-all",
        events: ["read-at-all", "read-as-usual"],
        draw: |_| FaultAction::Event(StoreEvent::ReadAll(true)),
        ..Self::REPAIR
    };
}
