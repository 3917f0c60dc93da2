//! Whether every read of a runbook still meets every acknowledged write, and deleted data stays deleted.
//!
//! R + W > N assumes that a write stays on its W replicas. This follows each set of nodes that may be the only ones with some
//! write through the steps, in the worst case: no hint and no read repair helps, and a new node copies from the wrong peer.
//! The cluster has earlier writes, which no repair has spread yet.

mod events;
mod operations;

use std::rc::Rc;

use rustc_hash::{FxHashMap, FxHashSet};

use super::copies::Copies;
use super::{Runbook, State, Step};
use crate::protocol::promise::Condition;
use crate::protocol::{Configuration, Key, NodeSet, Quorum, Upkeep};
use crate::support::time::Nanos;

/// What a step has done to the data or to its readers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Harm {
    /// A node has lost what it had not synced.
    Crash,
    /// A node is back with no data, or with old data.
    Emptied,
    ReplacedFromPeer,
    ReplacedFromCentre,
    DeadRemoved,
    JoinedEmpty,
    Factor,
    NewCentre,
    /// A node owns a key again of which it has kept old data.
    FormerOwner,
    /// Clients use other quorums than those of the settings.
    Clients,
    /// The other kinds of changes of the members, which only harm a store that does not just count replicas.
    Members,
}

#[derive(Debug, Clone, Copy)]
pub struct Blame<'r> {
    pub step: &'r Step,
    pub harm: Harm,
}

/// Why a guarantee ends.
#[derive(Debug, Clone, Copy)]
pub enum Breach<'r> {
    /// After this step, a read may only ask replicas that lack a write.
    Overlap(Blame<'r>),
    /// This step may destroy the last copy of a write.
    LastCopy(Blame<'r>),
    /// The tombstones of this step may expire while a replica has the deleted data.
    Tombstones(&'r Step),
    /// This step brings back data whose tombstones may have expired.
    Outdated(Blame<'r>),
    /// A group that writes in this step has a clock that may be wrong.
    Clocks(&'r Step),
    /// A group that writes in this step retries with a new timestamp.
    Restamped(&'r Step),
}

/// A breach, and the step at which it shows.
#[derive(Debug, Clone, Copy)]
pub struct Found<'r> {
    pub breach: Breach<'r>,
    pub seen: &'r Step,
}

impl<'r> Breach<'r> {
    pub fn step(self) -> &'r Step {
        match self {
            Self::Overlap(blame) | Self::LastCopy(blame) | Self::Outdated(blame) => blame.step,
            Self::Tombstones(step) | Self::Clocks(step) | Self::Restamped(step) => step,
        }
    }
}

/// The clients whose guarantee is in question, and their replicas.
#[derive(Clone, Copy)]
pub struct Scope<'s> {
    pub config: &'s Configuration,
    /// What they are guaranteed without the runbook.
    pub condition: Condition,
    /// The coordinators of their reads, and those of the writes that these must find.
    pub readers: NodeSet,
    pub writers: NodeSet,
    /// Whether quorums are all that the guarantee rests on. Paxos, for one, has further state.
    pub is_counted: bool,
    /// For how long after a write a kill can still lose it.
    pub unsynced_for: Nanos,
    /// Whether they delete while they are served.
    pub deletes: bool,
}

/// What holds at the end of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Safety {
    /// Whether any read would find every acknowledged write. If clients are served, that includes its start.
    pub is_fresh: bool,
    /// Whether every acknowledged write is still on a replica, and no deleted data can come back.
    pub is_safe: bool,
}

/// A write or a delete that is followed through the steps.
#[derive(Clone, Copy)]
struct Tracked<'r> {
    copies: Copies,
    synced_at: Nanos,
    /// The last step that has put it at risk.
    cause: Option<Blame<'r>>,
    /// Only for the question whether deleted data comes back. Whether reads find a delete is that of a write.
    delete: Option<Delete<'r>>,
}

#[derive(Clone, Copy)]
struct Delete<'r> {
    step: &'r Step,
    at: Nanos,
    is_purged: bool,
    /// Whether applications are only assumed to delete during the step.
    is_assumed: bool,
}

struct Walk<'r, 's> {
    scope: Scope<'s>,
    /// With the margin for skewed clocks.
    upkeep: Upkeep,
    has_groups: bool,
    has_skew: bool,
    state: State,
    /// When the current step began, and when it ends.
    begun: Nanos,
    now: Nanos,
    /// One of each class of keys that always have the same replicas.
    keys: Vec<Key>,
    tracked: Vec<Tracked<'r>>,
    /// If quorums do not say where writes are: when the last one is on disk that no repair has put on all replicas.
    unplaced: Option<Nanos>,
    /// By key, the nodes that may have data of it without being replicas, and those whose backups may.
    former_owners: Vec<[NodeSet; 2]>,
    backed_up: NodeSet,
    rebuilt: NodeSet,
    /// The nodes from which a joining node has taken keys, until the database cleans them up.
    uncleaned: NodeSet,
    /// The lines of the waits during which the runbook leaves no room for regular repairs.
    unrepaired: FxHashSet<usize>,
    /// Whether a write that failed may be on some replicas only.
    has_partial_writes: bool,
    /// The last change of the replicas or of the clients. Quorums may no longer intersect after it.
    last_change: Option<Blame<'r>>,
    first: Option<Breach<'r>>,
    /// The smallest sets among some nodes that meet a quorum.
    minimal_sets: FxHashMap<(Quorum, NodeSet), Rc<[NodeSet]>>,
}

impl Runbook {
    /// The first reason why these clients lose their guarantee.
    pub fn breach(&self, scope: Scope<'_>) -> Option<Found<'_>> {
        let mut walk = Walk::new(self, scope);
        for step in self.start().1 {
            walk.take(step);
            if let Some(breach) = walk.first {
                return Some(Found { breach, seen: step });
            }
        }
        let seen = self.steps.last()?;
        walk.read(seen, &walk.state.clients(), false);
        walk.first.map(|breach| Found { breach, seen })
    }

    /// What holds after each step, whether or not clients read then.
    pub fn safety<'r>(&'r self, scope: Scope<'_>) -> Vec<Safety> {
        let (mut walk, mut has_lost) = (Walk::new(self, scope), false);
        let after = |step: &'r Step| {
            walk.first = None;
            let was_fresh = !step.serves || walk.is_fresh(step);
            walk.take(step);
            has_lost |= matches!(walk.first, Some(Breach::LastCopy(_) | Breach::Clocks(_)));
            let is_safe =
                !has_lost && !walk.tracked.iter().any(|it| walk.is_lost(it) || walk.is_zombie(it));
            Safety { is_fresh: is_safe && was_fresh && walk.is_fresh(step), is_safe }
        };
        self.start().1.iter().map(after).collect()
    }
}

impl<'r, 's> Walk<'r, 's> {
    fn new(runbook: &'r Runbook, scope: Scope<'s>) -> Self {
        let ((state, steps), skew) = (runbook.start(), runbook.largest_skew());
        let mut rings: Vec<_> =
            [state.ring].into_iter().chain(steps.iter().map(|it| it.state.ring)).collect();
        rings.dedup();
        let mut keys: Vec<Key> = Vec::new();
        for key in 0..state.ring.n.into() {
            if keys
                .iter()
                .all(|other| rings.iter().any(|ring| ring.replicas(key) != ring.replicas(*other)))
            {
                keys.push(key);
            }
        }
        let (rules, with_margin) =
            (scope.config.upkeep(), |time: Nanos| time.saturating_sub(2 * skew));
        let has_other_factor = state.ring.replication_factor != runbook.ring.replication_factor;
        let mut walk = Self {
            scope,
            upkeep: Upkeep {
                grace: rules.grace.map(with_margin),
                after_repair: rules.after_repair.map(with_margin),
                ..rules
            },
            has_groups: runbook.has_groups(),
            has_skew: skew > 0,
            state,
            begun: 0,
            now: 0,
            keys,
            tracked: Vec::new(),
            unplaced: None,
            former_owners: vec![Default::default(); state.ring.n.into()],
            backed_up: NodeSet::EMPTY,
            rebuilt: NodeSet::EMPTY,
            uncleaned: NodeSet::EMPTY,
            unrepaired: rules
                .grace
                .into_iter()
                .flat_map(|grace| runbook.unrepaired_waits(grace))
                .map(|step| step.line)
                .collect(),
            has_partial_writes: false,
            last_change: has_other_factor
                .then(|| Blame { step: &runbook.steps[0], harm: Harm::Factor }),
            first: None,
            minimal_sets: FxHashMap::default(),
        };
        walk.write(&state.clients(), 0);
        walk
    }

    /// Clients that are served come both before and after the change.
    fn take(&mut self, step: &'r Step) {
        (self.begun, self.now) = (self.now, self.now + step.duration);
        self.operate(step);
        if !step.faults().is_empty() || step.state != self.state {
            self.change(step);
            self.operate(step);
        }
    }

    fn note(&mut self, breach: Breach<'r>) {
        self.first.get_or_insert(breach);
    }

    /// Keeps the first of those that are in the same places. It has the oldest tombstones.
    fn compress(&mut self) {
        let (mut places, mut kept) = (FxHashMap::default(), Vec::<Tracked<'r>>::new());
        for mut one in std::mem::take(&mut self.tracked) {
            let Copies { holders, backups, stale, stale_backups, .. } = one.copies;
            if one.synced_at <= self.begun {
                one.copies.flushed = NodeSet::EMPTY;
            }
            if let Some(delete) = one.delete {
                let can_return = !stale.union(stale_backups).is_empty()
                    || one.synced_at > self.begun && !delete.is_purged;
                // Without any tombstone, the delete has failed or is lost. Then the data has never been away.
                if !can_return || !delete.is_purged && holders.union(backups).is_empty() {
                    continue;
                }
            }
            let kind = one.delete.map(|delete| (delete.is_purged, delete.is_assumed));
            let place = *places.entry((one.copies.number(), kind)).or_insert(kept.len());
            match kept.get_mut(place) {
                Some(first) => first.synced_at = first.synced_at.max(one.synced_at),
                None => kept.push(one),
            }
        }
        self.tracked = kept;
    }

    /// Whether all reads at the level of a step would find every write now.
    fn is_fresh(&self, step: &Step) -> bool {
        let quorums = self.read_quorums(&self.state.clients(), step.reads_all);
        !self.tracked.iter().any(|it| it.is_missed(&quorums))
    }

    /// Whether no replica has a write.
    fn is_lost(&self, one: &Tracked<'_>) -> bool {
        let Copies { key, holders, .. } = one.copies;
        one.delete.is_none() && self.state.ring.replicas(key).intersection(holders).is_empty()
    }

    /// Whether a replica that is up has data whose tombstones may be gone.
    fn is_zombie(&self, one: &Tracked<'_>) -> bool {
        let Copies { key, stale, .. } = one.copies;
        one.delete.is_some_and(|delete| delete.is_purged)
            && !self
                .state
                .ring
                .replicas(key)
                .intersection(self.state.up())
                .intersection(stale)
                .is_empty()
    }
}
