//! Whether every read of a runbook still meets every acknowledged write.
//!
//! R + W > N assumes that a write stays on its W replicas. This follows each set of nodes that may be the only ones with some
//! write through the steps, in the worst case: no hint and no read repair helps, and a new node copies from the wrong peer.
//! The cluster has earlier writes, which no repair has spread yet.

use super::{Function, Runbook, State, Step, Work};
use crate::model::nemesis::{Change, Comeback, FaultKind, StoreEvent};
use crate::model::protocol::promise::Condition;
use crate::model::protocol::{Configuration, Key, NodeId, NodeSet, Protocol, Ring};
use crate::model::quorum::ReadWriteSystem;
use crate::support::time::Nanos;

/// The sets of nodes are enumerated.
pub(crate) const NODES_MAX: u16 = 9;

/// Why a guarantee ends.
#[derive(Debug, Clone, Copy)]
pub(crate) enum Breach<'r> {
    /// After this step, too few replicas may have a write.
    Overlap(&'r Step, &'static FaultKind),
    /// The tombstones of this step may expire while a replica has the deleted data.
    Tombstones(&'r Step),
    /// This step may destroy the last copy of a write.
    LastCopy(&'r Step),
    /// This step brings back data that is older than the lifetime of tombstones.
    Outdated(&'r Step),
}

/// The clients whose guarantee is in question, and their replicas.
#[derive(Clone, Copy)]
pub(crate) struct Scope<'s> {
    pub(crate) config: &'s Configuration,
    /// What they are guaranteed without the runbook.
    pub(crate) condition: Condition,
    /// The quorums of their reads, and of the writes that these must find; `None` for any R and any W replicas.
    pub(crate) system: Option<&'s ReadWriteSystem>,
    /// Whether these quorums are all that the guarantee rests on. Paxos, for one, has further state.
    pub(crate) is_counted: bool,
    /// For how long after a write a kill can still lose it.
    pub(crate) unsynced_for: Nanos,
    /// Whether they delete while they are served.
    pub(crate) deletes: bool,
}

/// The only nodes that have some write to a key.
#[derive(Clone, Copy)]
struct Holders<'r> {
    key: Key,
    nodes: NodeSet,
    synced_at: Nanos,
    /// The last step that changed them, or the replicas.
    cause: Option<Breach<'r>>,
}

struct Tombstones<'r> {
    step: &'r Step,
    expires_at: Nanos,
    synced_at: Nanos,
    /// The nodes that may still have the deleted data, and those whose backups may.
    stale: NodeSet,
    stale_backups: NodeSet,
}

struct Walk<'r, 's> {
    scope: Scope<'s>,
    state: State,
    /// When the current step began, and when it ends.
    begun: Nanos,
    now: Nanos,
    holders: Vec<Holders<'r>>,
    tombstones: Vec<Tombstones<'r>>,
    /// Whether a write that failed may be on some replicas only.
    has_partial_writes: bool,
    /// The last change of the ring. Quorums may no longer intersect on the new one.
    of_ring: Option<Breach<'r>>,
}

impl Runbook {
    /// The first reason why these clients lose their guarantee.
    pub(crate) fn breach(&self, scope: Scope<'_>) -> Option<Breach<'_>> {
        let (state, steps) = self.start();
        let of_ring = (state.ring != self.ring)
            .then(|| Breach::Overlap(&self.steps[0], &FaultKind::REPLICATION_FACTOR));
        let (holders, tombstones) = (Vec::new(), Vec::new());
        let mut walk = Walk {
            scope,
            state,
            begun: 0,
            now: 0,
            holders,
            tombstones,
            has_partial_writes: false,
            of_ring,
        };
        walk.store_on(&walk.write_quorums(), 0);
        let grace =
            scope.config.gc_grace().map(|grace| grace.saturating_sub(2 * self.largest_skew()));
        let all_steps = steps.iter().try_for_each(|step| {
            let deletes = step.does(Function::Delete) || step.serves && scope.deletes;
            let expires_at = grace.filter(|_| deletes).map(|grace| walk.now + grace);
            (walk.begun, walk.now) = (walk.now, walk.now + step.duration);
            // Clients that are served come both before and after the change.
            walk.operate(step, expires_at)?;
            step.faults().iter().try_for_each(|fault| {
                walk.change(&fault.change, Breach::Overlap(step, fault.kind), step.state.ring)
            })?;
            walk.state = step.state;
            walk.operate(step, expires_at)
        });
        let restores = |step: &Step| step.faults().iter().any(|it| *it.kind == FaultKind::RESTORE);
        let outdated = grace.and_then(|grace| self.outdated(grace));
        match all_steps.and_then(|()| walk.read(false)).err() {
            // No repair after the delete would make up for such a backup.
            Some(Breach::Tombstones(_)) if outdated.is_some_and(restores) => {
                outdated.map(Breach::Outdated)
            }
            breach => breach.or(outdated.map(Breach::Outdated)),
        }
    }

    /// The first step that brings back a node or a backup which has missed `grace` or more. Applications delete meanwhile,
    /// whether or not the runbook says so.
    fn outdated(&self, grace: Nanos) -> Option<&Step> {
        let n = usize::from(self.ring.n);
        // When the data of each node, and that of its backup, was last up to date.
        let (mut now, mut current, mut backups) = (0, vec![0; n], vec![0; n]);
        self.steps.iter().find(|step| {
            for fault in step.faults() {
                match fault.change {
                    Change::Event(StoreEvent::BackUp(node)) => backups[usize::from(node)] = now,
                    Change::Event(StoreEvent::Restore(node)) => {
                        current[usize::from(node)] = backups[usize::from(node)];
                    }
                    Change::Event(StoreEvent::LoseDisk(node, _)) => {
                        current[usize::from(node)] = now;
                    }
                    Change::AddMembers(ref nodes) => current[usize::from(nodes[0])] = now,
                    _ => {}
                }
            }
            let connected = || step.state.connected().iter().map(usize::from);
            let is_outdated = connected().any(|node| now - current[node] > grace);
            now += step.duration;
            connected().for_each(|node| current[node] = now);
            is_outdated
        })
    }
}

impl<'r> Walk<'r, '_> {
    fn operate(&mut self, step: &'r Step, expires_at: Option<Nanos>) -> Result<(), Breach<'r>> {
        let all = NodeSet::first(self.state.ring.n);
        let (quorums, synced_at) = (self.write_quorums(), self.synced_at());
        // Such a step repeats each delete until it is acknowledged. A node that is in every quorum then has it.
        let is_acknowledged = matches!(step.work, Work::Operate { through, .. } if through.is_none() || through != self.state.isolated);
        let is_sure = is_acknowledged
            && self.scope.is_counted
            && self.state.ring.replication_factor == all.len();
        let stale = all
            .iter()
            .filter(|node| !is_sure || quorums.iter().any(|it| !it.contains(*node)))
            .collect();
        self.tombstones.extend(expires_at.map(|expires_at| Tombstones {
            step,
            expires_at,
            synced_at,
            stale,
            stale_backups: all,
        }));
        if step.serves || step.does(Function::Write) || step.does(Function::Delete) {
            // Without timestamps, a write takes its version from a read.
            if self.scope.is_counted && self.scope.config.protocol != Protocol::Lww {
                self.read(false)?;
            }
            self.has_partial_writes = true;
            self.store_on(&quorums, synced_at);
        }
        if step.serves || step.does(Function::Read) { self.read(step.reads_all) } else { Ok(()) }
    }

    /// When a write of this moment is certainly on disk.
    fn synced_at(&self) -> Nanos {
        self.now.saturating_add(self.scope.unsynced_for)
    }

    fn is_read_quorum(&self, nodes: NodeSet, reads_all: bool) -> bool {
        let (r, _) = Ring { reads_all, ..self.state.ring }.quorums(self.scope.config);
        self.scope.system.map_or(nodes.len() >= r, |system| system.is_read_quorum(nodes.nodes()))
    }

    fn is_write_quorum(&self, nodes: NodeSet) -> bool {
        let (_, w) = self.state.ring.quorums(self.scope.config);
        self.scope.system.map_or(nodes.len() >= w, |system| system.is_write_quorum(nodes.nodes()))
    }

    fn write_quorums(&self) -> Vec<NodeSet> {
        self.minimal_sets(|nodes| self.is_write_quorum(nodes))
    }

    /// The smallest sets of nodes that suffice, and that one coordinator can reach.
    fn minimal_sets(&self, suffices: impl Fn(NodeSet) -> bool) -> Vec<NodeSet> {
        let is_reachable = |set: &NodeSet| {
            if set.len() == 1 { self.state.up() } else { self.state.connected() }.contains_all(*set)
        };
        let is_minimal =
            |set: &NodeSet| suffices(*set) && !set.iter().any(|node| suffices(set.without(node)));
        (1..1_u64 << self.state.ring.n)
            .map(NodeSet::from)
            .filter(is_reachable)
            .filter(is_minimal)
            .collect()
    }

    fn store_on(&mut self, sets: &[NodeSet], synced_at: Nanos) {
        let ring = self.state.ring;
        for &nodes in sets {
            // Keys that differ by the number of nodes have the same replicas.
            for key in (0..ring.n.into()).filter(|key| ring.replicas(*key).contains_all(nodes)) {
                match self.holders.iter_mut().find(|old| old.key == key && old.nodes == nodes) {
                    Some(old) => old.synced_at = synced_at,
                    None => {
                        self.holders.push(Holders { key, nodes, synced_at, cause: self.of_ring });
                    }
                }
            }
        }
    }

    fn read(&mut self, reads_all: bool) -> Result<(), Breach<'r>> {
        let State { ring, down, .. } = self.state;
        // Once a read has returned a write that failed, linearizability makes that write count.
        if self.scope.condition == Condition::Linearizable && self.has_partial_writes {
            let sets = self.minimal_sets(|nodes| {
                if self.scope.config.write_back {
                    self.is_read_quorum(nodes, reads_all) || self.is_write_quorum(nodes)
                } else {
                    !nodes.is_empty()
                }
            });
            self.store_on(&sets, self.synced_at());
        }
        let is_missed = |holders: &&Holders<'_>| {
            let replicas = ring.replicas(holders.key);
            let lacking = replicas.difference(holders.nodes);
            lacking == replicas
                || self.scope.condition > Condition::Eventual
                    && self.is_read_quorum(lacking.difference(down), reads_all)
        };
        let missed = self.holders.iter().filter(is_missed).find_map(|holders| holders.cause);
        let expired = self
            .tombstones
            .iter()
            .find(|it| it.expires_at <= self.now && !down.contains_all(it.stale));
        missed.or(expired.map(|it| Breach::Tombstones(it.step))).map_or(Ok(()), Err)
    }

    fn change(&mut self, change: &Change, cause: Breach<'r>, next: Ring) -> Result<(), Breach<'r>> {
        let ring = self.state.ring;
        match *change {
            Change::Kill { ref nodes, .. } if self.scope.unsynced_for > 0 => {
                // Without its last writes, the node has what they had deleted.
                self.tombstones
                    .iter_mut()
                    .filter(|it| it.synced_at > self.begun)
                    .for_each(|it| it.stale.insert(nodes[0]));
                self.forget(nodes[0], self.begun + 1, cause)?;
            }
            Change::Event(StoreEvent::LoseDisk(node, _)) => {
                // After a repair without this node, no other has the deleted data.
                self.tombstones
                    .iter_mut()
                    .filter(|it| it.stale.len() == 1)
                    .for_each(|it| it.stale = it.stale.without(node));
                self.forget(node, 0, cause)?;
            }
            Change::Event(StoreEvent::ComeBack(node, Comeback::Replaced)) => {
                // It may copy the deleted data from a node that still has it.
                self.tombstones
                    .iter_mut()
                    .filter(|it| !it.stale.is_empty())
                    .for_each(|it| it.stale.insert(node));
                let is_on_all_peers = |it: &&mut Holders<'_>| {
                    ring.replicas(it.key).difference(it.nodes).iter().eq([node])
                };
                self.holders
                    .iter_mut()
                    .filter(is_on_all_peers)
                    .for_each(|it| it.nodes.insert(node));
            }
            Change::Event(StoreEvent::BackUp(node)) => {
                self.tombstones
                    .iter_mut()
                    .filter(|it| it.stale.is_empty())
                    .for_each(|it| it.stale_backups = it.stale_backups.without(node));
            }
            Change::Event(StoreEvent::Restore(node)) => {
                self.tombstones
                    .iter_mut()
                    .filter(|it| it.stale_backups.contains(node))
                    .for_each(|it| it.stale.insert(node));
                self.forget(node, 0, cause)?;
            }
            Change::Event(StoreEvent::Repair) => self.repair(),
            Change::Event(StoreEvent::SetReplicas(_))
            | Change::RemoveMembers(_)
            | Change::AddMembers(_) => self.move_to(next, cause),
            _ => {}
        }
        Ok(())
    }

    /// A node loses the writes that were not synced before a time.
    fn forget(&mut self, node: NodeId, since: Nanos, cause: Breach<'r>) -> Result<(), Breach<'r>> {
        for holders in self.holders.iter_mut().filter(|it| it.synced_at >= since) {
            if !self.scope.is_counted {
                return Err(cause);
            }
            if holders.nodes.contains(node) {
                (holders.nodes, holders.cause) = (holders.nodes.without(node), Some(cause));
                if let Breach::Overlap(step, kind) = cause
                    && holders.nodes.is_empty()
                    && *kind != FaultKind::CRASH
                {
                    return Err(Breach::LastCopy(step));
                }
            }
        }
        Ok(())
    }

    fn repair(&mut self) {
        let State { ring, down, .. } = self.state;
        for Holders { key, nodes, .. } in &mut self.holders {
            let replicas = ring.replicas(*key).difference(down);
            if replicas.iter().any(|node| nodes.contains(node)) {
                *nodes = nodes.union(replicas);
            }
        }
        let misses_writes = self.is_write_quorum(down);
        for tombstones in self.tombstones.iter_mut().filter(|it| !down.contains_all(it.stale)) {
            // A repair that comes too late spreads the deleted data instead.
            tombstones.stale = if self.now < tombstones.expires_at && !misses_writes {
                down
            } else {
                NodeSet::first(ring.n)
            };
        }
        self.has_partial_writes &= !down.is_empty();
    }

    fn move_to(&mut self, next: Ring, cause: Breach<'r>) {
        let ring = self.state.ring;
        for holders in &mut self.holders {
            let (gaining, giving) = ring.moves(next, holders.key);
            if giving.is_some_and(|node| holders.nodes.contains(node)) {
                holders.nodes = holders.nodes.union(gaining);
            }
            holders.nodes = holders.nodes.difference(ring.members.difference(next.members));
            // A change of the members moves the data along, so it is never to blame.
            if ring.members == next.members {
                holders.cause = Some(cause);
            }
        }
        // A node keeps the data of a key that it no longer owns, and may own that key again.
        self.tombstones.iter_mut().for_each(|it| it.stale = NodeSet::first(ring.n));
        self.of_ring = Some(cause).filter(|_| ring.members == next.members).or(self.of_ring);
    }
}
