//! A full repair of a quorum store.

use super::FaultKind;
use crate::nemesis::{FaultAction, StoreEvent, Targets};

impl FaultKind {
    pub const REPAIR: Self = Self {
        name: "repair",
        events: ["repair", "end-repair"],
        targets: &[Targets::All],
        usual: &[Targets::All],
        draw: |_| FaultAction::Event(StoreEvent::Repair),
        ..Self::BASE_OF_EVENTS
    };
}
