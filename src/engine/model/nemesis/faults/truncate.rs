//! A node stops, one of its files is truncated, and it starts again.

use super::FaultKind;
use crate::model::nemesis::DamageKind;

impl FaultKind {
    /// A file loses its end.
    pub(crate) const TRUNCATE: Self = Self {
        name: "truncate",
        events: ["truncate", "start-truncated"],
        draw: |draw| draw.damage(DamageKind::Truncate),
        ..Self::FLIP_BITS
    };
}
