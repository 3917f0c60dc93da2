//! Near misses: how close the responses of a cluster came to a violation. A campaign reports them, but they never
//! decide a verdict.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};
use std::rc::Rc;

use quorate_checker::EventKind;
use quorate_harness::client::{Action, Operation, Response, classify};
use quorate_harness::nemesis::{FaultAction, Link, Occurrence};
use quorate_harness::protocol::{Key, NodeId, Value};
use quorate_harness::support::time::Nanos;
use quorate_harness::world::servers::Servers;
use quorate_harness::world::{Completion, Traffic, World, WorldError};
use serde::{Deserialize, Serialize};

/// The nearest misses of a run, or of several.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NearMisses {
    /// How much later a read would have had to begin to be stale; `None` if no read returned an overwritten value.
    pub stale_margin_ns: Option<Nanos>,
    /// The most values of an object that reads returned while one of them was in progress.
    pub versions: u64,
    /// The longest time for which two nodes both served clients although no path connected them, as two leaders do.
    pub split_brain_ns: Nanos,
}

impl NearMisses {
    /// The nearer miss of each kind.
    pub(super) fn nearer(self, other: Self) -> Self {
        Self {
            stale_margin_ns: self.stale_margin_ns.into_iter().chain(other.stale_margin_ns).min(),
            versions: self.versions.max(other.versions),
            split_brain_ns: self.split_brain_ns.max(other.split_brain_ns),
        }
    }
}

/// A successful read or write.
#[derive(Debug, Clone, Copy)]
struct Access {
    value: Option<Value>,
    from: Nanos,
    to: Nanos,
}

/// Computes near misses from events as they happen.
#[derive(Debug, Default)]
struct Meter {
    nearest: NearMisses,
    /// Reads and writes of each object, in the order of their completions.
    reads: BTreeMap<Key, Vec<Access>>,
    writes: BTreeMap<Key, Vec<Access>>,
    cuts: BTreeSet<Link>,
    /// When links were last cut or healed.
    changed_at: Nanos,
    /// For each node, the first and last success of operations that began since then.
    served: BTreeMap<NodeId, (Nanos, Nanos)>,
}

impl Meter {
    fn read(&mut self, key: Key, read: Access) {
        let reads = self.reads.entry(key).or_default();
        reads.push(read);
        let during = reads.iter().rev().take_while(|other| other.to >= read.from);
        let versions = during.map(|other| other.value).collect::<BTreeSet<_>>().len() as u64;
        let writes = self.writes.entry(key).or_default();
        let source = writes.iter().rposition(|write| write.value == read.value);
        let newer = source.and_then(|at| writes[at..].iter().find(|it| it.from > writes[at].to));
        let stale_margin_ns = newer.map(|newer| newer.to.saturating_sub(read.from));
        self.nearest =
            self.nearest.nearer(NearMisses { stale_margin_ns, versions, split_brain_ns: 0 });
    }

    fn apply(&mut self, now: Nanos, change: &FaultAction) {
        match change {
            FaultAction::Cut(links) => self.cuts.extend(links),
            FaultAction::Heal(links) => self.cuts.retain(|link| !links.contains(link)),
            _ => return,
        }
        self.changed_at = now;
        self.served.clear();
    }

    /// Records a success through one of `n` nodes.
    fn serve(&mut self, node: NodeId, n: u16, from: Nanos, to: Nanos) {
        if self.cuts.is_empty() || from < self.changed_at {
            return;
        }
        let first = self.served.get(&node).map_or(to, |(first, _)| *first);
        self.served.insert(node, (first, to));
        let mut reached = vec![node];
        while let Some(next) = (0..n).find(|next| {
            !reached.contains(next) && reached.iter().any(|at| !self.cuts.contains(&(*at, *next)))
        }) {
            reached.push(next);
        }
        for (_, (since, last)) in self.served.iter().filter(|(other, _)| !reached.contains(other)) {
            let both = last.saturating_sub(first.max(*since));
            self.nearest.split_brain_ns = self.nearest.split_brain_ns.max(both);
        }
    }
}

/// A world whose near misses are measured.
pub(super) struct Measured {
    world: Box<dyn World>,
    n: u16,
    /// The operation of each process, with its node and beginning.
    pending: BTreeMap<u32, (Operation, NodeId, Nanos)>,
    meter: Meter,
    notes: Rc<RefCell<Notes>>,
}

/// What such a world has seen so far.
#[derive(Debug, Default)]
pub(super) struct Notes {
    pub(super) misses: NearMisses,
    pub(super) faults: Vec<Occurrence>,
}

impl Measured {
    pub(super) fn new(world: Box<dyn World>, n: u16, notes: Rc<RefCell<Notes>>) -> Self {
        Self { world, n, pending: BTreeMap::new(), meter: Meter::default(), notes }
    }

    fn complete(&mut self, to: Nanos, completion: &Completion) {
        let Some((operation, node, from)) = self.pending.remove(&completion.process) else {
            return;
        };
        let outcome = classify(&operation, &completion.response);
        if outcome.kind != EventKind::Ok {
            return;
        }
        self.meter.serve(node, self.n, from, to);
        if operation.action == Action::Read {
            self.meter.read(operation.key, Access { value: outcome.read, from, to });
        } else if let Some(value) = operation.action.leaves() {
            self.meter.writes.entry(operation.key).or_default().push(Access { value, from, to });
        }
        self.notes.borrow_mut().misses = self.meter.nearest;
    }
}

// A method that kept its default would make the run of a campaign differ from the same run alone.
#[deny(clippy::missing_trait_methods)]
impl World for Measured {
    fn stored_siblings(&self, key: Key) -> Option<Vec<Value>> {
        self.world.stored_siblings(key)
    }

    fn set_group(&mut self, process: u32, group: quorate_harness::protocol::ClientGroup) {
        self.world.set_group(process, group);
    }

    fn confirm_room(&mut self) -> Result<(), WorldError> {
        self.world.confirm_room()
    }

    fn any_leader(&mut self) -> Option<NodeId> {
        self.world.any_leader()
    }

    /// No report of a campaign shows it.
    fn traffic_timeline(&self) -> Option<quorate_harness::world::TrafficTimeline> {
        None
    }

    fn invoke(&mut self, process: u32, node: NodeId, operation: Operation) {
        self.pending.insert(process, (operation, node, self.now()));
        self.world.invoke(process, node, operation);
    }

    fn apply(&mut self, change: &FaultAction) -> bool {
        let has_changed = self.world.apply(change);
        self.meter.apply(self.now(), change);
        has_changed
    }

    fn failovers(&self) -> Option<quorate_harness::world::Failovers> {
        self.world.failovers()
    }

    fn has_several_leaders(&self) -> bool {
        self.world.has_several_leaders()
    }

    fn take_late_responses(&mut self) -> Vec<(Nanos, Operation, Response)> {
        self.world.take_late_responses()
    }

    fn is_applying(&self) -> bool {
        self.world.is_applying()
    }

    fn is_under_way(&self, fault: &str, is_end: bool) -> bool {
        self.world.is_under_way(fault, is_end)
    }

    fn unconfirmed(&self) -> Vec<usize> {
        self.world.unconfirmed()
    }

    fn next(&mut self, until: Nanos) -> Option<(Nanos, Completion)> {
        self.world.next(until).inspect(|(at, completion)| self.complete(*at, completion))
    }

    fn now(&self) -> Nanos {
        self.world.now()
    }

    fn poll_interval(&self) -> Option<Nanos> {
        self.world.poll_interval()
    }

    fn failure(&mut self) -> Option<WorldError> {
        self.world.failure()
    }

    fn leader(&mut self) -> Option<NodeId> {
        self.world.leader()
    }

    fn origin(&self) -> Option<&str> {
        self.world.origin()
    }

    fn note_fault(&mut self, text: String) {
        self.world.note_fault(text);
    }

    fn note_occurrence(&mut self, occurrence: Occurrence) {
        self.notes.borrow_mut().faults.push(occurrence);
    }

    fn message_kinds(&self) -> &[&'static str] {
        self.world.message_kinds()
    }

    fn await_message(&mut self, kind: Option<&'static str>) {
        self.world.await_message(kind);
    }

    fn take_awaited(&mut self) -> Option<Link> {
        self.world.take_awaited()
    }

    fn are_nodes_unconnected(&self) -> bool {
        self.world.are_nodes_unconnected()
    }

    fn servers(&mut self) -> Option<&mut dyn Servers> {
        self.world.servers()
    }

    fn traffic(&self) -> Traffic {
        self.world.traffic()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_read_of_an_overwritten_value_is_a_near_miss() {
        let access = |value, from, to| Access { value: Some(value), from, to };
        let mut meter = Meter::default();
        // The first two overlap, so neither overwrites the other for certain.
        meter.writes.insert(0, vec![access(1, 0, 10), access(2, 5, 12), access(3, 20, 30)]);
        meter.read(0, access(3, 31, 32));
        assert_eq!((meter.nearest.stale_margin_ns, meter.nearest.versions), (None, 1));
        meter.read(0, access(1, 27, 40));
        assert_eq!((meter.nearest.stale_margin_ns, meter.nearest.versions), (Some(3), 2));
    }

    #[test]
    fn only_nodes_without_a_path_are_a_split_brain() {
        let split_brain = |cuts: &[Link]| {
            let mut meter = Meter::default();
            meter.apply(10, &FaultAction::Cut(cuts.to_vec()));
            for (node, from) in [(1, 9), (0, 20), (1, 30), (0, 70), (1, 90)] {
                meter.serve(node, 3, from, from + 2);
            }
            meter.nearest.split_brain_ns
        };
        assert_eq!(split_brain(&[(0, 1), (1, 0), (0, 2), (2, 0)]), 40);
        assert_eq!(split_brain(&[(0, 1), (1, 0)]), 0);
    }
}
