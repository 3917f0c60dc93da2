//! A node of a quorum store restarts without its data, and copies nothing.

use super::FaultKind;
use crate::nemesis::{Comeback, FaultAction, StoreEvent};

impl FaultKind {
    pub const EMPTY_RESTART: Self = Self {
        name: "empty-restart",
        events: ["lose-disk", "start-empty"],
        draw: |draw| FaultAction::Event(StoreEvent::LoseDisk(draw.node(), Comeback::Empty)),
        ..Self::BASE_OF_EVENTS
    };
}
