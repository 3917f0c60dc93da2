//! Old messages from and to some nodes arrive again.

use super::FaultKind;
use crate::nemesis::Staleness;

impl FaultKind {
    /// Old messages are delivered again.
    pub const REPLAY_MESSAGES: Self = Self {
        name: "replay-messages",
        events: ["replay-messages", "end-replay"],
        draw: |draw| draw.stale_messages(Staleness::Replayed),
        ..Self::BASE_OF_MESSAGES
    };
}
