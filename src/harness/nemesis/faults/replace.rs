//! A node of a quorum store is replaced, and copies each key from one peer.

use super::FaultKind;
use crate::nemesis::{Comeback, FaultAction, StoreEvent};

impl FaultKind {
    pub const REPLACE: Self = Self {
        name: "replace",
        events: ["lose-node", "replace-node"],
        draw: |draw| FaultAction::Event(StoreEvent::LoseDisk(draw.node(), Comeback::Replaced)),
        ..Self::BASE_OF_EVENTS
    };
}
