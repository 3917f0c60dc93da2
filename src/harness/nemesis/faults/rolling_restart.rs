//! One node after the other shuts down, and starts again.

use super::{FaultKind, Rolling};
use crate::nemesis::{FaultAction, Targets};
use crate::support::time::SECOND;

impl FaultKind {
    /// The nodes restart with the same version.
    pub const ROLLING_RESTART: Self = Self {
        name: "rolling-restart",
        events: ["shut-down", "start-again"],
        targets: &[Targets::One],
        usual: &[Targets::One],
        usual_times: Some((2 * SECOND, SECOND / 2)),
        rolling: Some(Rolling::Repeatedly),
        draw: |draw| FaultAction::Stop(draw.nodes()),
        ..Self::BASE_OF_SERVERS
    };
}
