//! The faults of a run over time.

use crate::model::nemesis::{Fault, FaultAction, FaultKind};
use crate::model::protocol::NodeSet;
use crate::support::time::Nanos;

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
    /// Whether an operation that was not refused was in progress at some time of it.
    pub is_met: bool,
}

/// A fault that was injected.
#[derive(Debug, Clone, Copy)]
struct Injected {
    /// It ends at [`Nanos::MAX`] while it is active.
    window: FaultWindow,
    /// The number of changes that the world had got before.
    number: usize,
    /// Whether clients saw its effect.
    is_felt: bool,
}

/// An active fault.
#[derive(Debug, Clone)]
struct Active {
    /// The fault that heals it.
    undo: Fault,
    injected: Injected,
}

/// All faults so far.
#[derive(Debug, Clone, Default)]
pub(super) struct Faults {
    on: Vec<Active>,
    /// In the order of their ends.
    over: Vec<Injected>,
}

impl Faults {
    /// Records an injected or healed fault. `number` counts the changes that the world has got before.
    pub(super) fn change(&mut self, fault: &Fault, now: Nanos, number: usize) {
        if let Some(undo) = fault.undo() {
            let down = undo.change.down().iter().copied().collect();
            let window =
                FaultWindow { kind: undo.kind, from: now, to: Nanos::MAX, down, is_met: false };
            self.on.push(Active { undo, injected: Injected { window, number, is_felt: false } });
        } else if let Some(index) = self.on.iter().position(|active| active.undo == *fault) {
            let mut injected = self.on.remove(index).injected;
            injected.window.to = now;
            self.over.push(injected);
        }
    }

    /// Records the completion of an operation that was not refused.
    pub(super) fn meet(&mut self, begun: Nanos, now: Nanos) {
        let recent = self.over.iter_mut().rev().take_while(|one| one.window.to > begun);
        for one in self.on.iter_mut().map(|active| &mut active.injected).chain(recent) {
            one.window.is_met |= one.window.from < now;
        }
    }

    /// Blames an outage that began at `since` on the fault that `end` is about to heal, if it had begun by then, and no
    /// fault of another kind was active from `margin` before it.
    pub(super) fn blame(&mut self, end: &Fault, since: Nanos, margin: Nanos) {
        let Some(index) = self.on.iter().position(|active| active.undo == *end) else { return };
        let from = self.on[index].injected.window.from;
        let mut all = self.on.iter().map(|active| &active.injected).chain(&self.over);
        let is_alone = all
            .all(|one| one.window.kind == end.kind || one.window.to.saturating_add(margin) < from);
        self.on[index].injected.is_felt |= is_alone && since >= from;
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

    /// The windows of the faults that took effect, and of the others: those with these numbers, unless clients saw
    /// their effect. Active faults end with the run.
    pub(super) fn windows(
        self,
        end: Nanos,
        unconfirmed: &[usize],
    ) -> (Vec<FaultWindow>, Vec<FaultWindow>) {
        let (mut confirmed, mut others) = (Vec::new(), Vec::new());
        for one in self.over.into_iter().chain(self.on.into_iter().map(|active| active.injected)) {
            let is_confirmed = one.is_felt || !unconfirmed.contains(&one.number);
            let windows = if is_confirmed { &mut confirmed } else { &mut others };
            windows.push(FaultWindow { to: one.window.to.min(end), ..one.window });
        }
        (confirmed, others)
    }
}
