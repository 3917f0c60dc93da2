//! What the reads, writes and deletes of clients do, and what they find.

use std::rc::Rc;

use super::{Blame, Breach, Copies, Delete, Harm, Tracked, Walk};
use crate::protocol::promise::Condition;
use crate::protocol::{ClientGroup, Key, NodeSet, Protocol, Quorum, Ring};
use crate::runbook::{Function, Step, Work};
use crate::support::time::Nanos;

/// Groups of clients, each with its coordinators.
type Clients = [(ClientGroup, NodeSet)];

/// An operation on a key: what it waits for, and the nodes that its coordinator reaches.
#[derive(PartialEq)]
pub(super) struct Access {
    key: Key,
    quorum: Quorum,
    reach: NodeSet,
}

const READS: usize = 0;
const WRITES: usize = 1;

impl Tracked<'_> {
    /// Whether one of these reads can succeed without this write.
    pub(super) fn is_missed(&self, reads: &[Access]) -> bool {
        let Copies { key, holders, .. } = self.copies;
        self.delete.is_none()
            && reads
                .iter()
                .any(|read| read.key == key && read.quorum.is_met(read.reach.difference(holders)))
    }
}

impl<'r> Walk<'r, '_> {
    pub(super) fn operate(&mut self, step: &'r Step) {
        let clients = &step.clients(&self.state);
        let deletes = step.does(Function::Delete) || step.serves && self.scope.deletes;
        if deletes {
            self.delete(step, clients);
        } else if step.work == Work::Wait && step.duration > 0 {
            self.assume_deletes(step);
        }
        if step.serves || step.does(Function::Write) || deletes {
            // Without timestamps, a write takes its version from a read.
            if self.scope.is_counted && self.scope.config.protocol != Protocol::Lww {
                self.read(step, clients, false);
            }
            self.check_order(step, clients);
            self.has_partial_writes = true;
            self.write(clients, self.synced_at());
        }
        if let Some(grace) = self.upkeep.grace {
            self.purge(self.now.checked_sub(grace));
        }
        if step.serves || step.does(Function::Read) {
            self.read(step, clients, step.reads_all);
        }
        self.compress();
    }

    /// When a write of this moment is certainly on disk.
    fn synced_at(&self) -> Nanos {
        self.now.saturating_add(self.scope.unsynced_for)
    }

    fn accesses(
        &self,
        clients: &Clients,
        among: NodeSet,
        side: usize,
        reads_all: bool,
    ) -> Vec<Access> {
        let (ring, mut all) = (Ring { reads_all, ..self.state.ring }, Vec::new());
        for (group, nodes) in clients {
            for node in self.state.distinct(nodes.intersection(among)) {
                for &key in &self.keys {
                    let quorum =
                        group.least_quorums(self.scope.config, ring, node, key)[side].clone();
                    let access = Access { key, quorum, reach: self.state.reach(node) };
                    if !all.contains(&access) {
                        all.push(access);
                    }
                }
            }
        }
        all
    }

    pub(super) fn read_quorums(&self, clients: &Clients, reads_all: bool) -> Vec<Access> {
        self.accesses(clients, self.scope.readers, READS, reads_all)
    }

    /// For each access, the smallest sets of nodes with which it succeeds.
    fn holders(&mut self, accesses: &[Access]) -> Vec<Copies> {
        let mut all = Vec::new();
        for Access { key, quorum, reach } in accesses {
            let nodes = quorum.nodes().intersection(*reach);
            let is_minimal = |set: &NodeSet| {
                nodes.contains_all(*set)
                    && quorum.is_met(*set)
                    && !set.iter().any(|node| quorum.is_met(set.without(node)))
            };
            let find = || {
                (1..=u64::from(nodes)).map(NodeSet::from).filter(is_minimal).collect::<Rc<[_]>>()
            };
            let sets = self.minimal_sets.entry((quorum.clone(), nodes)).or_insert_with(find);
            all.extend(sets.iter().map(|holders| Copies {
                key: *key,
                holders: *holders,
                ..Copies::default()
            }));
        }
        all
    }

    /// Each replica that is up, alone.
    fn single_replicas(&self) -> Vec<Access> {
        let of_key = |&key: &Key| Access {
            key,
            quorum: Quorum::any(1, self.state.ring.replicas(key)),
            reach: self.state.up(),
        };
        self.keys.iter().map(of_key).collect()
    }

    fn store(&mut self, accesses: &[Access], synced_at: Nanos) {
        let (all, cause) = (self.holders(accesses), self.last_change);
        self.tracked.extend(all.into_iter().map(|copies| Tracked {
            copies,
            synced_at,
            cause,
            delete: None,
        }));
    }

    pub(super) fn write(&mut self, clients: &Clients, synced_at: Nanos) {
        if self.scope.is_counted {
            self.store(&self.accesses(clients, self.scope.writers, WRITES, false), synced_at);
        } else {
            self.unplaced = Some(synced_at);
        }
    }

    /// Whether the later of two writes of these clients wins.
    fn check_order(&mut self, step: &'r Step, clients: &Clients) {
        let (config, condition) = (self.scope.config, self.scope.condition);
        for (group, _) in clients {
            let has_own_clock =
                group.timestamps(config).can_be_skewed() && !config.timestamps().can_be_skewed();
            if has_own_clock && self.has_skew && condition > Condition::WrittenValues {
                self.note(Breach::Clocks(step));
            }
            if group.restamps(config) && condition > Condition::WeaklyRegular {
                self.note(Breach::Restamped(step));
            }
        }
    }

    fn has_tombstones(&self) -> bool {
        self.upkeep.grace.or(self.upkeep.after_repair).is_some()
    }

    fn add_delete(&mut self, step: &'r Step, mut copies: Copies, is_assumed: bool) {
        let [former, of_backups] = self.former_owners[copies.key as usize];
        let replicas = self.state.ring.replicas(copies.key);
        copies.stale = replicas.union(former).difference(copies.holders);
        copies.stale_backups = replicas.intersection(self.backed_up).union(of_backups);
        let delete = Some(Delete { step, at: self.begun, is_purged: false, is_assumed });
        let synced_at = if is_assumed { 0 } else { self.synced_at() };
        self.tracked.push(Tracked { copies, synced_at, cause: None, delete });
    }

    fn delete(&mut self, step: &'r Step, clients: &Clients) {
        if !self.has_tombstones() {
            return;
        }
        // A step of its own repeats each delete until it is acknowledged. Otherwise, a single replica may have it.
        let accesses = if self.scope.is_counted && !step.serves && !step.may_fail() {
            self.accesses(clients, self.scope.writers, WRITES, false)
        } else {
            self.single_replicas()
        };
        for copies in self.holders(&accesses) {
            self.add_delete(step, copies, false);
        }
    }

    /// Applications delete while time passes, whether or not the runbook says so. The regular repairs of the cluster cover
    /// the replicas that are there, unless the runbook has its repairs further apart. Nodes that are away, former owners and backups miss these deletes.
    fn assume_deletes(&mut self, step: &'r Step) {
        if !self.has_tombstones() {
            return;
        }
        let writes = self.accesses(&self.state.clients(), self.scope.writers, WRITES, false);
        if self.unrepaired.contains(&step.line) {
            let reached = if self.scope.is_counted {
                self.holders(&writes)
            } else {
                self.holders(&self.single_replicas())
            };
            for copies in reached {
                self.add_delete(step, copies, true);
            }
        }
        for key in self.keys.clone() {
            let holders = self.state.ring.replicas(key).intersection(self.state.connected());
            let is_met =
                |it: &Access| it.key == key && it.quorum.is_met(holders.intersection(it.reach));
            let copies = Copies { key, holders, ..Copies::default() };
            if self.scope.is_counted && writes.iter().any(is_met) {
                self.tracked.push(Tracked {
                    copies,
                    synced_at: 0,
                    cause: self.last_change,
                    delete: None,
                });
            } else if self.scope.is_counted || holders.is_empty() {
                continue;
            }
            self.add_delete(step, copies, true);
        }
    }

    /// The tombstones from up to this time no longer count.
    pub(super) fn purge(&mut self, until: Option<Nanos>) {
        for Tracked { copies, delete, .. } in &mut self.tracked {
            if let Some(delete) = delete.as_mut().filter(|it| Some(it.at) <= until) {
                delete.is_purged = true;
                copies.purge();
            }
        }
    }

    pub(super) fn read(&mut self, step: &'r Step, clients: &Clients, reads_all: bool) {
        let (reads, scope) = (self.read_quorums(clients, reads_all), self.scope);
        // Once a read has returned a write that failed, linearizability makes that write count.
        if scope.condition == Condition::Linearizable && self.has_partial_writes && scope.is_counted
        {
            let synced_at = self.synced_at();
            if scope.config.write_back {
                self.store(&reads, synced_at);
                self.store(&self.accesses(clients, scope.readers, WRITES, false), synced_at);
            } else if !reads.is_empty() {
                self.store(&self.single_replicas(), synced_at);
            }
        }
        // Without groups, a miss that no step has caused is one that the settings allow.
        let of_clients = self.has_groups.then_some(Blame { step, harm: Harm::Clients });
        let breach_of = |one: &Tracked<'r>| {
            if let Some(delete) = one.delete.filter(|_| self.is_zombie(one)) {
                let is_blamed = |it: &Blame<'_>| delete.is_assumed || it.harm != Harm::Crash;
                return Some(
                    one.cause
                        .filter(is_blamed)
                        .map_or(Breach::Tombstones(delete.step), Breach::Outdated),
                );
            }
            let is_stale = scope.condition > Condition::Eventual && one.is_missed(&reads);
            one.cause.or(of_clients).filter(|_| is_stale || self.is_lost(one)).map(Breach::Overlap)
        };
        let of_kind = |is_delete| {
            self.tracked.iter().filter(|it| it.delete.is_some() == is_delete).find_map(breach_of)
        };
        if let Some(breach) = of_kind(false).or_else(|| of_kind(true)) {
            self.note(breach);
        }
        // A read that meets no tombstone copies the deleted data to the replicas that it asks.
        let (ring, up) = (self.state.ring, self.state.up());
        for one in self.tracked.iter_mut().filter(|it| !it.copies.stale.is_empty()) {
            let replicas = ring.replicas(one.copies.key).intersection(up);
            one.copies.copy(replicas, replicas);
        }
    }
}
