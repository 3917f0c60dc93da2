//! Some messages from and to some nodes arrive very late.

use super::FaultKind;

impl FaultKind {
    /// Messages are held back.
    pub const HOLD_MESSAGES: Self = Self {
        name: "hold-messages",
        events: ["hold-messages", "release-messages"],
        ..Self::BASE_OF_MESSAGES
    };
}
