//! The faults of a run over time.

use crate::nemesis::{Fault, FaultAction, FaultKind};
use crate::protocol::NodeSet;
use crate::time::Nanos;

/// The period during which a fault was active.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct FaultWindow {
    /// The kind of fault.
    pub kind: &'static FaultKind,
    /// When it was injected.
    pub from: Nanos,
    /// When it was healed.
    pub to: Nanos,
    /// The nodes that were down, or may have been. Empty unless the fault is a crash, a wipe or a full disk.
    pub down: NodeSet,
    /// Whether an operation was in progress at some time of it.
    pub is_met: bool,
}

/// An active fault.
#[derive(Debug, Clone)]
struct Active {
    /// The fault that heals it.
    undo: Fault,
    from: Nanos,
    /// When the first operation was in progress during the fault.
    met_at: Option<Nanos>,
}

impl Active {
    fn until(&self, to: Nanos) -> FaultWindow {
        let Self { ref undo, from, met_at } = *self;
        let down = undo.change.down().iter().copied().collect();
        let is_met = met_at.is_some_and(|met_at| met_at < to);
        FaultWindow { kind: undo.kind, from, to, down, is_met }
    }
}

/// All faults so far.
#[derive(Debug, Clone, Default)]
pub(super) struct Faults {
    on: Vec<Active>,
    over: Vec<FaultWindow>,
}

impl Faults {
    /// Records an injected or healed fault.
    pub(super) fn change(&mut self, fault: &Fault, now: Nanos, is_operation_in_progress: bool) {
        if let Some(undo) = fault.undo() {
            self.on.push(Active {
                undo,
                from: now,
                met_at: is_operation_in_progress.then_some(now),
            });
        } else if let Some(place) = self.on.iter().position(|active| active.undo == *fault) {
            self.over.push(self.on.remove(place).until(now));
        }
    }

    /// Records that an operation begins.
    pub(super) fn meet(&mut self, now: Nanos) {
        for active in &mut self.on {
            active.met_at.get_or_insert(now);
        }
    }

    /// The end of the active fault that `change` undoes.
    pub(super) fn end_by(&self, change: &FaultAction) -> Option<Fault> {
        self.on
            .iter()
            .find(|active| active.undo.change == *change)
            .map(|active| active.undo.clone())
    }

    /// Whether there were no faults so far.
    pub(super) fn is_none(&self) -> bool {
        self.on.is_empty() && self.over.is_empty()
    }

    /// The number of active faults of each kind.
    pub(super) fn now(&self) -> [usize; FaultKind::ALL.len()] {
        std::array::from_fn(|place| {
            self.on.iter().filter(|active| active.undo.kind == FaultKind::ALL[place]).count()
        })
    }

    /// All fault windows. Active faults end with the run.
    pub(super) fn windows(self, end: Nanos) -> Vec<FaultWindow> {
        let mut windows = self.over;
        windows.extend(self.on.iter().map(|active| active.until(end)));
        windows
    }
}
