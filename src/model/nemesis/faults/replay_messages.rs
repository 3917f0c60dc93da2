//! Old messages from and to some nodes arrive again.

use super::FaultKind;

impl FaultKind {
    /// Old messages are delivered again.
    pub const REPLAY_MESSAGES: Self = Self {
        name: "replay-messages",
        events: ["replay-messages", "end-replay"],
        ..Self::BASE_OF_MESSAGES
    };
}
