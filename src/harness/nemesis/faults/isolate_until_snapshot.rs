//! A follower is cut off until the others have discarded the part of their log that it lacks.

use super::{FaultKind, Part};
use crate::nemesis::{Directions, FaultAction, Targets};
use crate::support::time::SECOND;

impl FaultKind {
    /// A node is isolated. The runner ends this early, once enough writes were acknowledged.
    pub const ISOLATE_UNTIL_SNAPSHOT: Self = Self {
        name: "isolate-until-snapshot",
        events: ["isolate-until-snapshot", "end-isolation"],
        part: Part::Links,
        targets: &[Targets::One],
        usual: &[Targets::One],
        usual_times: Some((2 * SECOND, 60 * SECOND)),
        directions: &Directions::FOLLOWER,
        changes_state: false,
        draw: |draw| {
            let links = draw.links();
            FaultAction::Isolate(draw.hit.iter().next().unwrap_or_default(), links)
        },
        ..Self::BASE_OF_SERVERS
    };
}
