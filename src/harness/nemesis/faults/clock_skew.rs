//! Clocks are wrong, each by a random offset in either direction.

use rand::RngExt as _;

use super::{FaultKind, FaultSetting, Part, SettingUnit};
use crate::nemesis::{FaultAction, Targets};
use crate::support::time::MILLISECOND;

impl FaultKind {
    /// Clocks are wrong.
    pub const CLOCK_SKEW: Self = Self {
        name: "clock-skew",
        events: ["skew-clocks", "reset-clocks"],
        part: Part::Clocks,
        usual: &[Targets::One, Targets::Minority, Targets::Majority],
        // The largest offset.
        setting: Some(FaultSetting {
            name: "magnitude",
            unit: SettingUnit::Time,
            usual: 200 * MILLISECOND,
        }),
        endangers: |hazards, _| hazards.clock_skew = true,
        changes_state: true,
        draw: |draw| {
            let magnitude = draw.value as i64;
            let skewed = draw.nodes().into_iter();
            let offset = |node| (node, draw.rng.random_range(-magnitude..=magnitude));
            FaultAction::SetClocks(skewed.map(offset).collect())
        },
        ..Self::BASE
    };
}
