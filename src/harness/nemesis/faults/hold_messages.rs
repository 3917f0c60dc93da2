//! Some messages from and to some nodes arrive very late.

use super::FaultKind;
use crate::nemesis::Staleness;

impl FaultKind {
    /// Messages are held back.
    pub const HOLD_MESSAGES: Self = Self {
        name: "hold-messages",
        events: ["hold-messages", "release-messages"],
        draw: |draw| draw.stale_messages(Staleness::Held),
        ..Self::BASE_OF_MESSAGES
    };
}
