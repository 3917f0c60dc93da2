//! The faults that a workload file defines: commands of the user, and faults of the services that nodes share.

use std::sync::{Mutex, PoisonError};

use super::FaultKind;
use crate::nemesis::{FaultAction, Targets};

/// What a fault of a workload file does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum OwnEffect {
    /// Runs commands for each of its nodes. If it `restarts` them, they may exit meanwhile, and restart at its end.
    Commands {
        restarts: bool,
    },
    /// Kills the service of this name.
    Kill(&'static str),
    Pause(&'static str),
    /// Cuts the links between its nodes and the service.
    Cut(&'static str),
}

/// All that nodes need to know of such a fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct OwnFault {
    pub name: &'static str,
    pub effect: OwnEffect,
}

impl OwnFault {
    pub fn restarts(self) -> bool {
        self.effect == OwnEffect::Commands { restarts: true }
    }
}

/// The kinds of all workloads that this process has read.
static DEFINED: Mutex<Vec<&'static FaultKind>> = Mutex::new(Vec::new());

impl FaultKind {
    /// A kind with these events, of which the first is its name. No built-in kind may have either.
    pub fn of_file(events: [&'static str; 2], effect: OwnEffect) -> Self {
        let (targets, usual): (&[Targets], &[Targets]) = match effect {
            OwnEffect::Commands { .. } => (Targets::NODES, &[Targets::One]),
            OwnEffect::Cut(_) => (Targets::NODES, &[Targets::One, Targets::All]),
            OwnEffect::Kill(_) | OwnEffect::Pause(_) => (&[Targets::One], &[Targets::One]),
        };
        Self {
            name: events[0],
            events,
            targets,
            usual,
            changes_state: matches!(effect, OwnEffect::Commands { .. } | OwnEffect::Kill(_)),
            own: Some(effect),
            draw: |draw| {
                let effect = draw.kind.own.expect("only these kinds draw so");
                FaultAction::Own {
                    kind: OwnFault { name: draw.kind.name, effect },
                    nodes: draw.nodes(),
                    is_on: true,
                }
            },
            ..Self::BASE_OF_SERVERS
        }
    }

    /// Makes it one of the kinds that a history can have.
    pub fn define(&'static self) {
        let mut defined = DEFINED.lock().unwrap_or_else(PoisonError::into_inner);
        if !defined.contains(&self) {
            defined.push(self);
            defined.sort_unstable_by_key(|kind| kind.name);
        }
    }

    /// All that were defined so far, one for each name.
    pub(super) fn defined() -> Vec<&'static Self> {
        DEFINED.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Whether a workload defines it, and it restarts its nodes.
    pub fn is_own_restart(&self) -> bool {
        self.own == Some(OwnEffect::Commands { restarts: true })
    }
}
