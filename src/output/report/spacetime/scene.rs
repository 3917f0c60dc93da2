//! Selects what a space-time diagram shows of a run.

use std::collections::{BTreeMap, BTreeSet};

use quorate_harness::nemesis::{FaultAction, Link};
use quorate_harness::protocol::{NodeId, Value};
use quorate_harness::support::time::Nanos;
use quorate_harness::trace::{Incident, MessageSpan, OperationSpan, ReplicaValue, SpaceTime};

use super::{Diagram, duration, told};

/// Maximum number of messages shown for an operation, which matters if it is never answered.
const MESSAGES_MAX: usize = 64;
/// More changes of the register between two moments of the operations are only counted.
const CHANGES_MAX: usize = 5;

/// The contents of a diagram.
#[derive(Debug, Default)]
pub(super) struct Scene<'a> {
    pub(super) names: &'a [String],
    /// In the order of their letters.
    pub(super) operations: Vec<&'a OperationSpan>,
    /// For each operation, what it did and its result.
    pub(super) labels: Vec<String>,
    /// The body of each message; empty in a simulated run.
    pub(super) bodies: Vec<&'a str>,
    /// Each with the index of the operation that it serves, if any.
    pub(super) messages: Vec<(Option<usize>, &'a MessageSpan)>,
    pub(super) bands: Vec<Band>,
    pub(super) outages: Vec<Outage>,
    /// Faults that affect links or disks: a description, the beginning and the end.
    pub(super) faults: Vec<(String, Nanos, Nanos)>,
    /// Clock changes: the time, the node, and the new offset in nanoseconds.
    pub(super) clocks: Vec<(Nanos, NodeId, i64)>,
    /// Intervals whose changes of the register are only counted: the beginning, the end, and the count.
    pub(super) skipped: Vec<(Nanos, Nanos, usize)>,
    /// Every moment shown, in ascending order.
    pub(super) moments: Vec<Nanos>,
}

/// An interval during which a replica holds a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Band {
    pub(super) node: NodeId,
    pub(super) value: Value,
    pub(super) from: Nanos,
    pub(super) to: Nanos,
}

/// An interval during which a replica is down or paused.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Outage {
    pub(super) node: NodeId,
    pub(super) kind: OutageKind,
    pub(super) from: Nanos,
    pub(super) to: Nanos,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum OutageKind {
    /// Crashed without losing its disk.
    Crashed,
    /// Crashed and lost unsynced writes.
    LostPower,
    /// Crashed and lost its disk.
    Wiped,
    Paused,
}

impl<'a> Scene<'a> {
    pub(super) fn new(story: &Diagram<'a>) -> Self {
        let drawn = story.drawn;
        let operations: Vec<&OperationSpan> =
            story.cited.iter().map(|place| &drawn.operations[*place]).collect();
        let labels = operations.iter().map(|asked| told(asked)).collect();
        let mut scene = Self { names: story.names, operations, labels, ..Self::default() };
        let taken = scene.take_messages(story);
        let core = scene.core();
        let (Some(from), Some(to)) = (core.first().copied(), core.last().copied()) else {
            return scene;
        };
        scene.hold(story, &core, &taken);
        scene.break_down(drawn, from, to);
        scene.moments = scene.all_moments(core, from, to).into_iter().collect();
        scene
    }

    /// Selects the messages that serve the operations, up to the response, since later ones do not affect the client.
    /// Returns their indices.
    fn take_messages(&mut self, story: &Diagram<'a>) -> BTreeSet<usize> {
        let mut taken = BTreeSet::new();
        let mut counts = vec![0; story.cited.len()];
        for (place, message) in story.drawn.messages.iter().enumerate() {
            let served = message.serves.and_then(|op| story.cited.iter().position(|c| *c == op));
            let Some(letter) = served else { continue };
            let asked = self.operations[letter];
            let until =
                asked.answered.or(asked.ended.as_ref().map(|(at, _)| *at)).unwrap_or(Nanos::MAX);
            if message.sent <= until && counts[letter] < MESSAGES_MAX {
                counts[letter] += 1;
                taken.insert(place);
                self.messages.push((Some(letter), message));
            }
        }
        taken
    }

    /// The moments of the operations and their messages.
    pub(super) fn core(&self) -> BTreeSet<Nanos> {
        let operations = self.operations.iter().flat_map(|asked| {
            let ended = asked.ended.as_ref().map(|(at, _)| *at);
            [Some(asked.begun), asked.arrived, asked.answered, ended].into_iter().flatten()
        });
        let messages = self.messages.iter().flat_map(|(_, message)| {
            [Some(message.sent), message.ended.map(|(at, _)| at)].into_iter().flatten()
        });
        operations.chain(messages).collect()
    }

    /// Collects the values that replicas hold, and the other messages that change them.
    fn hold(&mut self, story: &Diagram<'a>, core: &BTreeSet<Nanos>, taken: &BTreeSet<usize>) {
        let from = core.first().copied().unwrap_or_default();
        let mut holds: BTreeMap<NodeId, (Value, Nanos)> = BTreeMap::new();
        let of_key = || story.drawn.holdings.iter().filter(|held| held.key == story.key);
        for held in of_key().take_while(|held| held.from <= from) {
            match held.value {
                Some(value) => drop(holds.insert(held.node, (value, from))),
                None => drop(holds.remove(&held.node)),
            }
        }
        let core: Vec<Nanos> = core.iter().copied().collect();
        for between in core.windows(2) {
            let (from, to) = (between[0], between[1]);
            let changes: Vec<&ReplicaValue> =
                of_key().filter(|held| from < held.from && held.from <= to).collect();
            // Changes at a moment of the operations are caused by them, and always shown.
            let extra = changes.iter().filter(|held| held.from < to).count();
            let is_skipped = extra > CHANGES_MAX;
            if is_skipped {
                self.skipped.push((from, to, extra));
            }
            for held in changes {
                let at = if is_skipped { to } else { held.from };
                self.change(&mut holds, held, at);
                let brought = held.brought_by.filter(|place| !taken.contains(place));
                if let (Some(place), false) = (brought, is_skipped) {
                    self.messages.push((None, &story.drawn.messages[place]));
                }
            }
        }
        let end = core.last().copied().unwrap_or_default();
        let last =
            holds.into_iter().map(|(node, (value, from))| Band { node, value, from, to: end });
        self.bands.extend(last);
        self.bands.retain(|band| band.from <= band.to);
    }

    fn change(
        &mut self,
        holds: &mut BTreeMap<NodeId, (Value, Nanos)>,
        held: &ReplicaValue,
        at: Nanos,
    ) {
        let before = match held.value {
            Some(value) => holds.insert(held.node, (value, at)),
            None => holds.remove(&held.node),
        };
        if let Some((value, from)) = before.filter(|(_, from)| *from < at) {
            self.bands.push(Band { node: held.node, value, from, to: at });
        }
    }

    /// Collects the faults between the first and the last moment.
    fn break_down(&mut self, drawn: &SpaceTime, from: Nanos, to: Nanos) {
        let mut down: BTreeMap<NodeId, (OutageKind, Nanos)> = BTreeMap::new();
        for (at, node, incident) in &drawn.incidents {
            match incident {
                Incident::Crashed(true) => drop(down.insert(*node, (OutageKind::LostPower, *at))),
                Incident::Crashed(false) => drop(down.insert(*node, (OutageKind::Crashed, *at))),
                Incident::Wiped => drop(down.insert(*node, (OutageKind::Wiped, *at))),
                Incident::Restarted => {
                    if let Some((kind, since)) = down.remove(node) {
                        self.outages.push(Outage { node: *node, kind, from: since, to: *at });
                    }
                }
                Incident::ClockSet(offset) if (from..=to).contains(at) => {
                    self.clocks.push((*at, *node, *offset));
                }
                Incident::ClockSet(_) | Incident::Synced | Incident::Timer(_) => {}
            }
        }
        let still = down.into_iter();
        self.outages.extend(still.map(|(node, (kind, from))| Outage { node, kind, from, to }));
        for (fault, since, until) in spans(&drawn.faults, drawn.end) {
            let text = match fault {
                FaultAction::Pause(nodes) => {
                    let kind = OutageKind::Paused;
                    let paused =
                        |node: &NodeId| Outage { node: *node, kind, from: since, to: until };
                    self.outages.extend(nodes.iter().map(paused));
                    continue;
                }
                FaultAction::Cut(links) => format!("partition: {}", self.links(links)),
                FaultAction::SlowLinks { links, factor } => {
                    format!("slow links, x{factor}: {}", self.links(links))
                }
                FaultAction::SlowDisks { nodes, factor } => {
                    format!("slow disks, x{factor}: {}", self.nodes(nodes))
                }
                FaultAction::FillDisks(nodes) => format!("full disks: {}", self.nodes(nodes)),
                _ => continue,
            };
            self.faults.push((text, since, until));
        }
        self.outages.retain(|outage| outage.from < to && outage.to > from);
        self.faults.retain(|(_, since, until)| *since < to && *until > from);
        for outage in &mut self.outages {
            (outage.from, outage.to) = (outage.from.max(from), outage.to.min(to));
        }
        for (_, since, until) in &mut self.faults {
            (*since, *until) = ((*since).max(from), (*until).min(to));
        }
    }

    fn nodes(&self, nodes: &[NodeId]) -> String {
        let names: Vec<&str> = nodes.iter().map(|node| &*self.names[usize::from(*node)]).collect();
        names.join(", ")
    }

    /// `n1–n2` stands for both directions, `n1→n2` for one.
    fn links(&self, links: &[Link]) -> String {
        let name = |node: NodeId| self.names[usize::from(node)].as_str();
        let text = |(from, to): &Link| {
            let both = links.contains(&(*to, *from));
            let line = if both { '–' } else { '→' };
            (!both || from < to).then(|| format!("{}{line}{}", name(*from), name(*to)))
        };
        links.iter().filter_map(text).collect::<Vec<_>>().join(", ")
    }

    fn all_moments(&self, core: BTreeSet<Nanos>, from: Nanos, to: Nanos) -> BTreeSet<Nanos> {
        let mut moments = core;
        for (_, message) in &self.messages {
            moments.extend(
                [Some(message.sent), message.ended.map(|(at, _)| at)].into_iter().flatten(),
            );
        }
        moments.extend(self.bands.iter().flat_map(|band| [band.from, band.to]));
        moments.extend(self.outages.iter().flat_map(|outage| [outage.from, outage.to]));
        moments.extend(self.faults.iter().flat_map(|(_, since, until)| [*since, *until]));
        moments.extend(self.clocks.iter().map(|(at, ..)| *at));
        moments.retain(|at| (from..=to).contains(at));
        moments
    }

    /// The label of a clock change.
    pub(super) fn clock(offset: i64) -> String {
        if offset == 0 {
            return "clock reset".to_owned();
        }
        let sign = if offset < 0 { '−' } else { '+' };
        format!("clock {sign}{}", duration(offset.unsigned_abs()))
    }
}

/// Every change that began a fault, with the times of its beginning and its end.
fn spans(changes: &[(Nanos, FaultAction)], end: Nanos) -> Vec<(&FaultAction, Nanos, Nanos)> {
    let mut spans: Vec<(&FaultAction, Nanos, Nanos)> = Vec::new();
    for (at, change) in changes {
        if change.undo() == *change {
            let is_undone = |(on, _, until): &&mut (&FaultAction, Nanos, Nanos)| {
                *until == end && on.undo() == *change
            };
            if let Some((.., until)) = spans.iter_mut().find(is_undone) {
                *until = *at;
            }
        } else {
            spans.push((change, *at, end));
        }
    }
    spans
}
