//! Nodes are suspended, as by a long garbage collection.

use super::FaultKind;
use crate::nemesis::{FaultAction, Targets};

impl FaultKind {
    /// Nodes are suspended.
    pub const PAUSE: Self = Self {
        name: "pause",
        events: ["pause", "resume"],
        usual: &[Targets::One, Targets::Minority, Targets::Majority],
        draw: |draw| FaultAction::Pause(draw.nodes()),
        ..Self::BASE
    };
}
