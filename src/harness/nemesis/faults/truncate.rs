//! A node stops, one of its files is truncated, and it starts again.

use super::FaultKind;
use crate::nemesis::DamageKind;

impl FaultKind {
    /// A file loses its end.
    pub const TRUNCATE: Self = Self {
        name: "truncate",
        events: ["truncate", "start-truncated"],
        draw: |draw| draw.damage(DamageKind::Truncate),
        ..Self::FLIP_BITS
    };
}
