//! A node stops, bits of one of its files are flipped, and it starts again.

use super::{FaultKind, Part};
use crate::nemesis::{DamageKind, Targets};
use crate::support::time::SECOND;

impl FaultKind {
    /// A few bits of a file are flipped.
    pub const FLIP_BITS: Self = Self {
        name: "flip-bits",
        events: ["flip-bits", "start-flipped"],
        part: Part::Disks,
        targets: &[Targets::One, Targets::Minority],
        usual_times: Some((4 * SECOND, SECOND)),
        damages_files: true,
        draw: |draw| draw.damage(DamageKind::FlipBits),
        ..Self::BASE_OF_SERVERS
    };
}
