//! A node of a quorum store is replaced, and copies each key from one peer.

use super::FaultKind;
use crate::nemesis::{Change, Comeback, StoreEvent};

impl FaultKind {
    #[doc(hidden)]
    pub const REPLACE: Self = Self {
        name: "replace",
        events: ["lose-node", "replace-node"],
        draw: |draw| Change::Event(StoreEvent::LoseDisk(draw.node(), Comeback::Replaced)),
        ..Self::BASE_OF_EVENTS
    };
}
