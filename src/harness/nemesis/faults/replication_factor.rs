//! The replication factor is lowered to 1, and raised again.

use super::FaultKind;
use crate::nemesis::{FaultAction, StoreEvent};

impl FaultKind {
    pub const REPLICATION_FACTOR: Self = Self {
        name: "replication-factor",
        events: ["set-replicas", "reset-replicas"],
        draw: |_| FaultAction::Event(StoreEvent::SetReplicas(Some(1))),
        ..Self::REPAIR
    };
}
