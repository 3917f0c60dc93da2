//! A full repair of a quorum store.

use super::FaultKind;
use crate::nemesis::{Change, StoreEvent, Targets};

impl FaultKind {
    #[doc(hidden)]
    pub const REPAIR: Self = Self {
        name: "repair",
        events: ["repair", "end-repair"],
        targets: &[Targets::All],
        usual: &[Targets::All],
        draw: |_| Change::Event(StoreEvent::Repair),
        ..Self::BASE_OF_EVENTS
    };
}
