//! Small stores of three nodes in virtual time: correct ones, and ones with one flaw each.

use std::collections::{BTreeMap, BTreeSet};

use quorate_harness::client::{Action, Operation, Response, Version};
use quorate_harness::nemesis::FaultAction;
use quorate_harness::protocol::{Key, NodeId, Value};
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use quorate_harness::world::{Completion, Traffic, World};

/// A property that a store has by its construction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Property {
    Linearizable,
    Regular,
    WeaklyRegular,
    Sequential,
    /// All replicas of a register end with the same value, which a client has written.
    Converges,
    /// No acknowledged write is lost.
    Durable,
    /// Each value has one version, if the store returns versions at all.
    AgreesOnVersions,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Design {
    /// All replicas change at once. Each operation takes this long.
    Atomic(Nanos),
    /// A write reaches one replica after the other before it returns, and the later write wins.
    Staggered,
    /// The same, but the write that arrives last wins, so concurrent writes leave replicas different for good.
    LastArrivalWins,
    /// Other nodes apply a write so much later. A node catches up when it accepts one.
    ReplicasLag(Nanos),
    /// Even the node that accepts a write shows it only so much later.
    AllLag(Nanos),
    /// A new register shows at once, but a change to it only so much later.
    OverwritesLag(Nanos),
    /// The third node says now and then that the first register is empty, for ever.
    Wavers,
    /// All values are right, but the third node has skipped a write, and returns lower versions from then on.
    Miscounts,
    NeverReplicates,
    /// The third node never gets the writes of the others to some registers.
    Diverges,
    /// Writes to some registers are acknowledged, but not stored.
    DropsWrites,
    /// Most registers keep their first value.
    DropsOverwrites,
    ForgetsOnRestart,
    /// All data is deleted when the clients first pause.
    Vanishes,
}

/// Longer than the pause before the first final reads, and shorter than clients wait for replicas.
const LONG: Nanos = 10 * SECOND;
/// Longer than clients wait.
const TOO_LONG: Nanos = 3600 * SECOND;
const LATENCY: Nanos = 20 * MILLISECOND;

pub(super) const DESIGNS: [Design; 19] = [
    Design::Atomic(LATENCY),
    Design::Atomic(400 * MILLISECOND),
    Design::Staggered,
    Design::LastArrivalWins,
    Design::AllLag(200 * MILLISECOND),
    Design::ReplicasLag(LONG),
    Design::ReplicasLag(TOO_LONG),
    Design::AllLag(LONG),
    Design::AllLag(TOO_LONG),
    Design::Miscounts,
    Design::NeverReplicates,
    Design::Diverges,
    Design::DropsWrites,
    Design::DropsOverwrites,
    Design::ForgetsOnRestart,
    Design::Vanishes,
    Design::OverwritesLag(LONG),
    Design::OverwritesLag(TOO_LONG),
    Design::Wavers,
];

impl Design {
    pub(super) fn has(self, property: Property) -> bool {
        use Property::{Converges, Durable, Regular, Sequential, WeaklyRegular};
        let all: &[Property] = match self {
            _ if property == Property::AgreesOnVersions => return self != Self::Miscounts,
            Self::Atomic(_) | Self::Miscounts => return true,
            Self::Staggered => &[Regular, WeaklyRegular, Sequential, Converges, Durable],
            Self::LastArrivalWins => &[WeaklyRegular, Durable],
            Self::ReplicasLag(_) => &[Sequential, Converges, Durable],
            Self::AllLag(_) | Self::OverwritesLag(_) => &[Converges, Durable],
            Self::Wavers => &[Durable],
            Self::NeverReplicates | Self::Diverges => &[Sequential, Durable],
            Self::DropsOverwrites => &[Converges],
            Self::DropsWrites | Self::ForgetsOnRestart | Self::Vanishes => &[],
        };
        all.contains(&property)
    }

    /// Whether replicas are still behind when clients give up waiting.
    pub(super) fn outlasts_clients(self) -> bool {
        matches!(
            self,
            Self::ReplicasLag(TOO_LONG) | Self::AllLag(TOO_LONG) | Self::OverwritesLag(TOO_LONG)
        )
    }
}

/// The moment at which something ends a run early.
#[derive(Debug, Clone, Copy)]
pub(super) enum Moment {
    /// After this many operations.
    During(u64),
    /// When the final reads have begun.
    FinalReads,
}

/// A write on its way to a replica.
#[derive(Debug, Clone, Copy)]
struct Update {
    node: usize,
    key: Key,
    version: u64,
    value: Value,
}

pub(super) struct Store {
    design: Design,
    now: Nanos,
    /// The number of operations so far, which is also the version of a write.
    ops: u64,
    last_invoked_at: Nanos,
    replicas: [BTreeMap<Key, (u64, Value)>; 3],
    updates: BTreeMap<(Nanos, u64, usize), Update>,
    completions: BTreeMap<(Nanos, u64), Completion>,
    down: BTreeSet<NodeId>,
    has_paused: bool,
    /// The number of reads that may waver, since the start or the first pause.
    wavering: u64,
    /// What ends the run early, and when.
    stop: Option<(Moment, fn())>,
}

impl Store {
    pub(super) fn new(design: Design, stop: Option<(Moment, fn())>) -> Self {
        Self {
            design,
            now: 0,
            ops: 0,
            last_invoked_at: 0,
            replicas: Default::default(),
            updates: BTreeMap::new(),
            completions: BTreeMap::new(),
            down: BTreeSet::new(),
            has_paused: false,
            wavering: 0,
            stop,
        }
    }

    /// How long a write through `origin` takes to reach `node`; `None` if it never does.
    fn delay(&self, origin: usize, node: usize, key: Key) -> Option<Nanos> {
        let (is_chosen, is_overwrite) = (key % 3 == 1, self.replicas[node].contains_key(&key));
        match self.design {
            Design::Staggered | Design::LastArrivalWins => {
                Some((node + 3 - origin) as u64 % 3 * 3 * LATENCY)
            }
            Design::ReplicasLag(lag) if node != origin => Some(lag),
            Design::AllLag(lag) => Some(lag),
            Design::NeverReplicates if node != origin => None,
            Design::Diverges if node == 2 && origin != 2 && is_chosen => None,
            Design::DropsWrites if is_chosen => None,
            Design::OverwritesLag(lag) if is_overwrite => Some(lag),
            Design::DropsOverwrites if is_overwrite && key % 3 != 2 => None,
            _ => Some(0),
        }
    }

    fn write(&mut self, origin: usize, key: Key, value: Value) {
        if matches!(self.design, Design::ReplicasLag(_)) {
            self.apply_updates(|_, update| update.node == origin);
        }
        for node in 0..3 {
            if let Some(delay) = self.delay(origin, node, key) {
                let update = Update { node, key, version: self.ops, value };
                self.updates.insert((self.now + delay, self.ops, node), update);
            }
        }
    }

    fn apply_updates(&mut self, is_due: impl Fn(Nanos, &Update) -> bool) {
        let (due, later) = std::mem::take(&mut self.updates)
            .into_iter()
            .partition(|((at, ..), update)| is_due(*at, update));
        self.updates = later;
        for update in due.into_values() {
            let stored = self.replicas[update.node].entry(update.key).or_default();
            if update.version > stored.0 || self.design == Design::LastArrivalWins {
                *stored = (update.version, update.value);
            }
        }
    }

    /// The response with the version that this node has for the register, in the stores that return one.
    fn with_version(&self, response: Response, node: usize, key: Key) -> Response {
        let latest = self
            .updates
            .values()
            .filter(|it| (it.node, it.key) == (node, key))
            .map(|it| it.version)
            .max();
        let Some(version) = latest.or(self.replicas[node].get(&key).map(|(version, _)| *version))
        else {
            return response;
        };
        let skipped = u64::from(self.design == Design::Miscounts && node == 2 && version > 50);
        let version = (2 * version - skipped) as Version;
        match response {
            _ if !matches!(self.design, Design::Atomic(_) | Design::Miscounts) => response,
            Response::Written => Response::WrittenAt(version),
            Response::Value(value) => Response::ValueAt(value, version),
            other => other,
        }
    }

    /// The first final read wavers, but then so few that a whole round of them may agree.
    fn wavers(&mut self) -> bool {
        self.wavering += 1;
        self.wavering % 13 == 1
    }

    fn erase(&mut self) {
        self.replicas = Default::default();
        self.updates.clear();
    }

    /// Notices the pause before the final reads, and ends the run at its moment.
    fn note_progress(&mut self) {
        // Comparisons have short pauses between their first operations.
        let has_paused = self.ops > 100 && self.now - self.last_invoked_at >= SECOND;
        if has_paused && !self.has_paused && self.design == Design::Vanishes {
            self.erase();
        }
        if has_paused && !self.has_paused {
            self.wavering = 0;
        }
        self.has_paused |= has_paused;
        (self.ops, self.last_invoked_at) = (self.ops + 1, self.now);
        let is_due = |(moment, _): &mut (Moment, fn())| match moment {
            Moment::During(ops) => self.ops >= *ops,
            Moment::FinalReads => self.has_paused,
        };
        if let Some((_, stop)) = self.stop.take_if(is_due) {
            stop();
        }
    }
}

impl World for Store {
    fn now(&self) -> Nanos {
        self.now
    }

    fn invoke(&mut self, process: u32, node: NodeId, Operation { key, action }: Operation) {
        self.note_progress();
        let (now, replica) = (self.now, usize::from(node));
        self.apply_updates(|at, _| at <= now);
        let (response, latency) = match (action, self.design) {
            _ if self.down.contains(&node) => (Response::Refused, LATENCY),
            (Action::Write(value), design) => {
                self.write(replica, key, value);
                let is_staggered = matches!(design, Design::Staggered | Design::LastArrivalWins);
                (Response::Written, if is_staggered { 7 * LATENCY } else { LATENCY })
            }
            (_, Design::Wavers) if (replica, key) == (2, 0) && self.wavers() => {
                (Response::Value(None), LATENCY)
            }
            _ => (
                Response::Value(self.replicas[replica].get(&key).map(|(_, value)| *value)),
                LATENCY,
            ),
        };
        let response = self.with_version(response, replica, key);
        let latency = if let Design::Atomic(latency) = self.design { latency } else { latency };
        // Clients must not move in step, or no operation would begin after another one has ended.
        let at = now + latency + self.ops * 7 % 5 * MILLISECOND;
        self.completions.insert((at, self.ops), Completion { process, response });
    }

    fn apply(&mut self, change: &FaultAction) -> bool {
        match change {
            FaultAction::Kill { nodes, .. } => self.down.extend(nodes),
            FaultAction::Start(nodes) => {
                self.down.retain(|node| !nodes.contains(node));
                if self.design == Design::ForgetsOnRestart {
                    self.erase();
                }
            }
            _ => {}
        }
        true
    }

    fn next(&mut self, until: Nanos) -> Option<(Nanos, Completion)> {
        let Some(first) = self.completions.first_entry().filter(|first| first.key().0 <= until)
        else {
            self.now = self.now.max(until);
            return None;
        };
        self.now = self.now.max(first.key().0);
        Some((self.now, first.remove()))
    }

    /// The runner treats it like a cluster in real time.
    fn poll_interval(&self) -> Option<Nanos> {
        Some(SECOND)
    }

    fn traffic(&self) -> Traffic {
        Traffic { messages: self.ops, cut: 1, ..Traffic::default() }
    }
}
