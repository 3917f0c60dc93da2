//! The steps of runbooks that no nemesis takes. Histories name them like faults.

use super::FaultKind;

impl FaultKind {
    pub(crate) const SHUT_DOWN: Self =
        Self { name: "shut-down", events: ["shut-down", "start-again"], ..Self::BASE_OF_EVENTS };
    pub const REMOVE_DEAD: Self =
        Self { name: "remove-dead", events: ["remove-dead", "add-again"], ..Self::BASE_OF_EVENTS };
    pub const CLEANUP: Self =
        Self { name: "cleanup", events: ["cleanup", "end-cleanup"], ..Self::REPAIR };
    pub const REBUILD: Self =
        Self { name: "rebuild", events: ["rebuild", "end-rebuild"], ..Self::REPAIR };
    pub const DATA_CENTRES: Self = Self {
        name: "data-centres",
        events: ["set-data-centres", "end-set-data-centres"],
        ..Self::REPAIR
    };

    pub(crate) const OF_RUNBOOKS: [&Self; 5] =
        [&Self::SHUT_DOWN, &Self::REMOVE_DEAD, &Self::CLEANUP, &Self::REBUILD, &Self::DATA_CENTRES];

    /// Whether only the operator of a quorum store can cause it.
    pub fn needs_operator(&self) -> bool {
        Self::STORE_EVENTS.contains(&self)
            || Self::OF_RUNBOOKS.contains(&self) && *self != Self::SHUT_DOWN
    }

    /// All kinds that a history can have.
    pub fn recorded() -> impl Iterator<Item = &'static Self> {
        Self::KINDS.iter().copied().chain(Self::OF_RUNBOOKS).chain(Self::defined())
    }
}
