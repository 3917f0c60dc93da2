//! Injects faults, and knows when each was active and whether it was seen to take effect. Runs and benchmarks both
//! inject theirs here.

use quorate_harness::nemesis::{Directions, Fault, FaultAction, FaultKind, StoreEvent};
use quorate_harness::protocol::NodeSet;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::World;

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
#[derive(Debug, Clone)]
struct Injected {
    /// It ends at [`Nanos::MAX`] while it is active.
    window: FaultWindow,
    /// The number of changes that the world had got before.
    number: usize,
    /// Whether clients saw its effect.
    is_felt: bool,
    directions: Directions,
}

/// An active fault.
#[derive(Debug, Clone)]
struct Active {
    /// The fault that heals it.
    undo: Fault,
    injected: Injected,
}

impl Active {
    /// A node that was removed is back whether or not it joins with its data.
    fn is_ended_by(&self, end: &Fault) -> bool {
        let is_join = matches!(end.change, FaultAction::Event(StoreEvent::Join { .. }));
        self.undo == *end
            || is_join && self.undo.kind == end.kind && self.undo.change.down() == end.change.down()
    }
}

/// All faults so far.
#[derive(Debug, Clone, Default)]
pub struct Faults {
    on: Vec<Active>,
    /// In the order of their ends.
    over: Vec<Injected>,
    /// The number of changes that the world has got.
    pub(super) applied: usize,
}

/// The result of injecting or healing a fault.
#[derive(Debug, Clone, Copy)]
pub struct Applied {
    /// When the world had got the change.
    pub(super) at: Nanos,
    /// Whether that changed anything.
    pub(super) changed: bool,
}

/// A change that the world is still carrying out.
#[derive(Debug, Clone)]
pub(super) struct Requested {
    pub(super) fault: Fault,
    changed: bool,
    number: usize,
}

/// The periods of faults.
#[derive(Debug, Default)]
pub struct Windows {
    /// Those of the faults that were seen to take effect.
    pub confirmed: Vec<FaultWindow>,
    pub(super) unconfirmed: Vec<FaultWindow>,
    /// The windows of faults that had directions.
    pub(super) directed: Vec<(FaultWindow, Directions)>,
}

impl Faults {
    /// Injects or heals a fault. One that changes nothing gets no window. Worlds name unconfirmed faults by the number
    /// of the change, so all changes of a world must pass through the same `Faults`.
    pub fn inject(&mut self, world: &mut (impl World + ?Sized), fault: &Fault) -> Applied {
        let changed = world.apply(&fault.change);
        let at = world.now();
        if changed || fault.is_end {
            self.record(fault, at);
        }
        self.applied += 1;
        Applied { at, changed }
    }

    /// Ends one fault and begins the next, of which the world only gets the difference.
    pub(super) fn replace(
        &mut self,
        world: &mut (impl World + ?Sized),
        [end, next]: [&Fault; 2],
        change: &FaultAction,
    ) -> Applied {
        let applied = Applied { changed: world.apply(change), at: world.now() };
        // Taking a part of a fault back has no effect that could be confirmed.
        let old = self
            .on
            .iter()
            .find(|active| active.undo == *end && matches!(change, FaultAction::Heal(_)));
        let number = old.map_or(self.applied, |active| active.injected.number);
        self.record(end, applied.at);
        self.record(next, applied.at);
        if let Some(new) = self.on.last_mut() {
            new.injected.number = number;
        }
        self.applied += 1;
        applied
    }

    /// Tells the world of a change that takes time. It only counts once it is [recorded](Self::record_requested).
    pub(super) fn request(
        &mut self,
        world: &mut (impl World + ?Sized),
        fault: &Fault,
    ) -> Requested {
        self.applied += 1;
        Requested {
            fault: fault.clone(),
            changed: world.apply(&fault.change),
            number: self.applied - 1,
        }
    }

    pub(super) fn record_requested(&mut self, requested: &Requested, at: Nanos) -> Applied {
        let Requested { ref fault, changed, number } = *requested;
        if changed || fault.is_end {
            self.record_as(fault, number, at);
        }
        Applied { at, changed }
    }

    /// Records that a fault has begun or ended.
    pub(super) fn record(&mut self, fault: &Fault, now: Nanos) {
        self.record_as(fault, self.applied, now);
    }

    /// The same for the change with this number.
    fn record_as(&mut self, fault: &Fault, number: usize, now: Nanos) {
        if let Some(undo) = fault.undo() {
            let down = undo.change.down().iter().copied().collect();
            let window =
                FaultWindow { kind: undo.kind, from: now, to: Nanos::MAX, down, is_met: false };
            self.on.push(Active {
                undo,
                injected: Injected {
                    window,
                    number,
                    is_felt: false,
                    directions: fault.directions.clone(),
                },
            });
        } else if let Some(index) = self.on.iter().position(|active| active.is_ended_by(fault)) {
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
        self.on[index].injected.is_felt |= is_alone
            && since >= from
            && end.directions.trigger.is_none()
            && !end.kind.is_more_than_outage();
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

    /// The most of `n` nodes that are up, and of which one reaches all others in both directions.
    pub(super) fn connected_nodes(&self, n: u16) -> u16 {
        let (mut up, mut cut) = (NodeSet::first(n), Vec::new());
        for Active { undo, injected } in &self.on {
            up = up.difference(injected.window.down);
            match &undo.change {
                FaultAction::Resume(nodes) => up = up.difference(nodes.iter().copied().collect()),
                FaultAction::Heal(links) => {
                    cut.extend(links.iter().flat_map(|&(from, to)| [(from, to), (to, from)]));
                }
                _ => {}
            }
        }
        let reached =
            |node| up.iter().filter(|other| !cut.contains(&(node, *other))).count() as u16;
        up.iter().map(reached).max().unwrap_or(0)
    }

    /// The number of active faults of each kind.
    pub(super) fn now(&self) -> [usize; FaultKind::KINDS.len()] {
        std::array::from_fn(|place| {
            self.on.iter().filter(|active| active.undo.kind == FaultKind::KINDS[place]).count()
        })
    }

    /// Removes the faults so far, and returns their windows; active ones last until `end`. `unconfirmed` is what the
    /// world [says](World::unconfirmed), which does not count if clients saw the effect of the fault.
    pub fn take_windows(&mut self, end: Nanos, unconfirmed: &[usize]) -> Windows {
        let mut windows = Windows::default();
        for one in self.over.drain(..).chain(self.on.drain(..).map(|active| active.injected)) {
            let is_confirmed = one.is_felt || !unconfirmed.contains(&one.number);
            let list = if is_confirmed { &mut windows.confirmed } else { &mut windows.unconfirmed };
            let window = FaultWindow { to: one.window.to.min(end), ..one.window };
            list.push(window);
            if one.directions != Directions::NONE {
                windows.directed.push((window, one.directions));
            }
        }
        windows
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::nemesis::Targets;
    use quorate_harness::simulator::Simulation;
    use quorate_harness::support::rng::Seed;
    use quorate_workload::File;

    use super::*;

    #[test]
    fn a_fault_counts_if_it_changes_something_and_the_world_confirms_it() {
        let workload = File::standard().resolve().expect("it is valid");
        let mut world = Simulation::new(workload.config, &workload.sim, Seed(1));
        let pause = |node| Fault {
            directions: Directions::NONE,
            kind: &FaultKind::PAUSE,
            targets: Targets::One,
            is_end: false,
            change: FaultAction::Pause(vec![node]),
        };
        let counts = |windows: Windows| (windows.confirmed.len(), windows.unconfirmed.len());
        let mut faults = Faults::default();
        let changed = [0, 0, 1].map(|node| faults.inject(&mut world, &pause(node)).changed);
        assert_eq!(changed, [true, false, true]);
        assert_eq!(counts(faults.take_windows(0, &[2])), (1, 1));
        // The numbers go on, as in a cluster that serves one run after another.
        faults.inject(&mut world, &pause(2));
        assert_eq!(counts(faults.clone().take_windows(0, &[0, 2])), (1, 0));
        assert_eq!(counts(faults.take_windows(0, &[2, 3])), (0, 1));
    }
}
