//! Nodes crash, and restart with the data on their disks.

use super::{FaultKind, FaultSetting, SettingUnit};
use crate::nemesis::{FaultAction, Targets};

impl FaultKind {
    /// Nodes are down.
    pub const CRASH: Self = Self {
        name: "crash",
        events: ["crash", "restart"],
        usual: &[Targets::One, Targets::Minority, Targets::Majority, Targets::All],
        setting: Some(FaultSetting { name: "lose_unsynced", unit: SettingUnit::Flag, usual: 1 }),
        endangers: |hazards, lose_unsynced| hazards.lost_unsynced |= lose_unsynced != 0,
        changes_state: true,
        draw: |draw| {
            let (nodes, lose_unsynced) = (draw.nodes(), draw.value != 0);
            match draw.directions.trigger.clone() {
                None => FaultAction::Kill { nodes, lose_unsynced },
                Some(trigger) => {
                    FaultAction::KillWhen { nodes, trigger, watched: draw.fed, lose_unsynced }
                }
            }
        },
        ..Self::BASE
    };
}
