//! The rounds of final reads: how long clients wait for missing writes and for replicas that disagree, and how they
//! tell a store that lags from one that has lost a write.

use std::collections::BTreeSet;
use std::ops::DerefMut;

use quorate_checker::Consistency;

use super::acknowledged::Probing;
use super::awaited::Awaited;
use super::ending::Ending;
use super::finish::FinalReads;
use super::reading::Reading;
use super::{RunError, Runner, Watch};
use crate::model::client::{Action, Operation};
use crate::model::nemesis::FaultKind;
use crate::model::object::ReadAtTheEnd;
use crate::model::promise::Condition;
use crate::model::protocol::{Key, NodeId, NodeSet, Object};
use crate::runs::timing::{MissingWrites, Remains};
use crate::support::time::{MILLISECOND, Nanos};
use crate::workloads::{DurabilityPromise, Expectation};
use crate::worlds::program::{Interface, Program};
use crate::worlds::{Target, World};

/// If replicas disagree, the final reads are repeated after pauses that double, until the total pause reaches this
/// fraction (1/n) of the restart timeout.
const QUIET_SHARE: Nanos = 2;
/// The same if waiting only decides what the result is called, such as a stale read or a lost write.
const NAMING_SHARE: Nanos = 15;
/// The number of new registers that are written through each node, to see whether the nodes lag.
const PROBES: usize = 2;
/// Nodes that have disagreed may agree by chance. So this many of the objects are read so many more times.
const CONFIRMED_KEYS: usize = 8;
const CONFIRMATIONS: usize = 20;
/// So many final reads take no time worth saving.
const SPARE_READS: u64 = 1000;

impl<W: DerefMut<Target: World>> Runner<'_, W> {
    /// Marks the beginning of final reads.
    fn settle(&mut self) -> Result<(), RunError> {
        let now = self.world.now();
        self.timing.service.split(now);
        self.timing.service.settled_at = Some(now);
        self.awaited.iter_mut().for_each(Awaited::settle);
        Ok(self.recorder.settled(now)?)
    }

    /// Reads every object after a pause, and again after longer ones while replicas may still catch up. `disputed`
    /// collects the objects on which final reads have disagreed.
    pub(super) fn read_everything(
        &mut self,
        reads: &mut FinalReads,
        disputed: &mut BTreeSet<Key>,
        silent: NodeSet,
        is_last: bool,
        watch: Watch<'_>,
    ) -> Result<(), RunError> {
        if !self.has_succeeded() {
            return Ok(());
        }
        let (clients, n) = (self.workload.clients.clone(), self.workload.config.n);
        let object = clients.registers.object;
        let limit = clients.time_limit.max(clients.restart_timeout);
        let counts = (clients.count as usize, usize::from(n));
        // A write is only lost if no node has it.
        let is_by_all = object.kind().final_reads == ReadAtTheEnd::ThroughEveryNode
            || self.acknowledged.is_some() && self.is_thorough()
            || self.awaited.is_some();
        let is_left_out = |node: &NodeId| {
            silent.contains(*node) || self.final_nodes.is_some_and(|nodes| !nodes.contains(*node))
        };
        let silent: NodeSet = (0..n).filter(is_left_out).collect();
        // After a load, the further keys belong to the next run.
        let mut can_probe =
            object == Object::Register && self.final_nodes.is_none() || self.awaited.is_some();
        let mut probed = Vec::new();
        let mut left = Nanos::MAX;
        reads.quiet = 0;
        loop {
            let quiet = clients.settle.max(reads.quiet.min(left)).max(MILLISECOND);
            self.be_quiet(quiet, watch)?;
            if is_last && self.workload.needs_repair().is_some() && self.must_converge() {
                self.repair_finally(watch)?;
            }
            if self.stopped_at.is_some() {
                return Ok(());
            }
            reads.quiet += quiet;
            self.settle()?;
            let (from, keys): (u32, Vec<Key>) =
                (self.recorder.position(), self.keys.iter().copied().collect());
            let through_all = (keys.len() * counts.1) as u64;
            let ops = match self.final_nodes {
                None => match self.readers_needed(silent) {
                    // Once something is missing, more reads help: a node may pass each to any replica.
                    Some(readers) if reads.quiet == quiet => {
                        (keys.len() as u64 * readers).max(self.ops.min(SPARE_READS))
                    }
                    _ => self.ops.max(if is_by_all { through_all } else { 0 }),
                },
                Some(_) => 2 * through_all,
            };
            let mut reading = Reading::new(Action::read_of(object), keys, counts, silent, ops);
            self.read_while_new(&mut reading, limit, watch)?;
            reads.read = reads.read.max(reading.count());
            self.note_missing(self.missing(&reading).len(), reads.quiet);
            disputed.extend(reading.disputed());
            let must_agree = is_last && self.must_converge();
            let differs = must_agree
                && (reading.differs()
                    || self.are_siblings_unsettled(from)
                    || self.disagree_again(disputed, silent, limit, watch)?);
            let for_writes = self.wait_for_writes(&reading, &probed, is_last);
            let for_replicas = if differs { self.wait_for_replicas() } else { 0 };
            let has_waited = reads.quiet >= for_writes.max(for_replicas);
            // The last pause could double the wait that the user was told.
            if self.workload.existing().is_some() && !has_waited && self.stopped_at.is_none() {
                left = for_writes.max(for_replicas) - reads.quiet;
                self.notify_of_wait(left);
            }
            // Replicas that differ are still catching up by themselves, so a simulated run is left alone.
            let probes = can_probe && for_writes > 0 && (self.is_thorough() || !reading.differs());
            if probes && self.stopped_at.is_none() {
                can_probe = false;
                probed = self.probe_for_lag(&self.missing(&reading), silent, limit, watch)?;
                reads.keys = self.keys.len() as u64;
            } else if has_waited {
                self.audit.were_reads_wrong |= is_last && differs;
                self.timing.service.final_rounds.push(from..self.recorder.position());
                self.timing.service.store.of_other_shards.push(reading.of_other_shards());
                self.note_stored_siblings();
                self.note_lag(&self.missing(&reading));
                self.note_remains(&reading);
                return Ok(());
            }
        }
    }

    /// The number of nodes through which each object has to be read. `None` unless the replicas are compared afterwards, since
    /// otherwise only many reads find a node whose answers vary.
    fn readers_needed(&self, silent: NodeSet) -> Option<u64> {
        let Target::Installed(real) = &self.workload.target else { return None };
        let is_compared = real.system.replicas.is_some()
            && real.system.upkeep.is_none()
            && self.must_be_intact()
            && self.workload.client_program().is_none();
        let is_of_leader = real.system.internals.reads_of_leader.contains(&real.modes.read);
        is_compared
            .then(|| if is_of_leader { silent.len() + 1 } else { self.workload.config.n }.into())
    }

    /// Carries out a round of reads for at most `limit`. A real cluster that is only slow gets that time again, as long as it
    /// reaches objects that no client has read.
    fn read_while_new(
        &mut self,
        reading: &mut Reading,
        limit: Nanos,
        watch: Watch<'_>,
    ) -> Result<(), RunError> {
        loop {
            let (before, until) = (reading.count(), self.world.now().saturating_add(limit));
            self.carry_out(reading, until, watch)?;
            let is_cut_short =
                self.workload.is_real() && self.world.now() >= until && self.stopped_at.is_none();
            if !(is_cut_short && (before + 1..self.keys.len() as u64).contains(&reading.count())) {
                return Ok(());
            }
        }
    }

    /// Whether all final reads go through every node, and wait for missing writes. Simulated runs are many, and
    /// only do so if durability is what they test.
    fn is_thorough(&self) -> bool {
        self.workload.is_real() || self.workload.expect == Expectation::DURABLE
    }

    /// How long replicas have to converge.
    pub(super) fn longest_wait(&self) -> Nanos {
        let clients = self.workload.clients.clone();
        let recovery = clients.recovery.filter(|_| self.workload.is_real());
        (self.workload.catch_up_timeout() / QUIET_SHARE).max(recovery.unwrap_or(0))
    }

    /// How long to wait if that cannot change whether the run passes.
    fn shortest_wait(&self) -> Nanos {
        (self.workload.catch_up_timeout() / NAMING_SHARE).max(1)
    }

    /// Whether the result depends on replicas that agree in the end. A replaced leader may still return writes that it
    /// is about to discard.
    fn must_converge(&self) -> bool {
        let condition = self.workload.promise().condition;
        condition.consistencies().contains(&Consistency::Convergence)
            || self.workload.is_real()
                && condition == Condition::WeaklyRegular
                && (self.workload.needs_repair().is_none() || self.workload.lifecycle.final_repair)
            || self.has_failed_over() && self.workload.durability().is_required()
    }

    fn has_failed_over(&self) -> bool {
        self.timing.service.failovers.is_some_and(|failovers| failovers.changes > 0)
    }

    /// Whether a failover has discarded the missing writes, as the settings allow. Nodes apply the log of their leader
    /// in order. So once they agree and return a probe, no earlier write can arrive.
    fn is_loss_by_failover(&self, reading: &Reading, probed: &[Key]) -> bool {
        self.has_failed_over()
            && self.workload.durability().promise == DurabilityPromise::NotGuaranteed
            // The user's own client may have a cache, and the user's deadline always holds.
            && self.workload.client_program().is_none()
            && self.workload.clients.recovery.is_none()
            && self.workload.clients.registers.object == Object::Register
            && !reading.differs()
            && probed.iter().any(|key| reading.has_value(*key))
    }

    /// Notes how many writes a round of reads has missed on a real store, in case the run is stopped. A round that was
    /// cut short has not asked all nodes.
    fn note_missing(&mut self, count: usize, waited: Nanos) {
        if self.stopped_at.is_none() && self.workload.is_real() {
            let missing = MissingWrites { count: count as u64, waited_ns: waited };
            self.timing.service.store.missing_writes = (count > 0).then_some(missing);
        }
    }

    /// Reads some `disputed` objects of a real store again and again. Returns whether nodes disagree on one.
    fn disagree_again(
        &mut self,
        disputed: &BTreeSet<Key>,
        silent: NodeSet,
        limit: Nanos,
        watch: Watch<'_>,
    ) -> Result<bool, RunError> {
        if disputed.is_empty() || !self.workload.is_real() {
            return Ok(false);
        }
        let clients = self.workload.clients.clone();
        let counts = (clients.count as usize, usize::from(self.workload.config.n));
        let keys: Vec<Key> = disputed.iter().copied().take(CONFIRMED_KEYS).collect();
        let (look, ops) = (Action::read_of(clients.registers.object), keys.len() * counts.1);
        let until = self.world.now().saturating_add(limit);
        for _ in 0..CONFIRMATIONS {
            if self.stopped_at.is_some() || self.world.now() >= until {
                break;
            }
            let mut reading = Reading::new(look, keys.clone(), counts, silent, ops as u64);
            self.carry_out(&mut reading, until, watch)?;
            if reading.differs() {
                return Ok(true);
            }
        }
        Ok(false)
    }

    /// How long to wait in all for replicas that disagree.
    fn wait_for_replicas(&self) -> Nanos {
        if self.workload.clients.recovery.is_none() && self.has_idle_partitions() {
            // The run is inconclusive whether or not the replicas catch up.
            self.shortest_wait()
        } else {
            self.longest_wait()
        }
    }

    /// Whether the nodes of a program were partitioned, but sent no message that a partition could block.
    fn has_idle_partitions(&self) -> bool {
        let has_network = |program: &Program| match program.interface {
            Interface::Maelstrom(maelstrom) => !maelstrom.is_local(),
            Interface::Http => false,
        };
        self.workload.program().is_some_and(has_network)
            && self.workload.nemesis.iter().any(|fault| *fault.kind == FaultKind::PARTITION)
            && self.world.traffic().cut == 0
    }

    /// How long to wait in all for acknowledged writes that no node has returned.
    fn wait_for_writes(&self, reading: &Reading, probed: &[Key], is_last: bool) -> Nanos {
        let acknowledged = self.acknowledged.as_ref().filter(|_| is_last || self.is_thorough());
        let missed = acknowledged.map(|all| reading.missed(all)).unwrap_or_default();
        if self.acknowledged.is_none() && !self.missing(reading).is_empty() {
            return if is_last { self.longest_wait() } else { 0 };
        }
        if missed.is_empty() {
            return 0;
        }
        let (test, clients) = (self.workload.durability(), self.workload.clients.clone());
        // After a repair, no write is on its way.
        let is_repaired = self.workload.is_described() && self.timing.service.store.is_repaired;
        // Eventual consistency lets an older write win, but not a register be empty or a set lack an element.
        let is_gone = clients.registers.object != Object::Register
            || missed.values().any(Option::is_none) && !is_repaired;
        let fails = test.is_required()
            || is_gone && self.workload.promise().condition.implies(Condition::Eventual);
        // A store that has yet to show a probe is still catching up.
        let lags = self.workload.is_real() && probed.iter().any(|key| missed.contains_key(key));
        if (lags || fails && !self.is_loss_by_failover(reading, probed)) && test.allows_stale_reads
        {
            self.longest_wait()
        } else {
            self.shortest_wait()
        }
    }

    /// The objects of which no final read has returned all acknowledged writes.
    fn missing(&self, reading: &Reading) -> Vec<Key> {
        match (&self.acknowledged, &self.awaited) {
            (Some(acknowledged), _) => reading.missed(acknowledged).into_keys().collect(),
            (None, Some(awaited)) => {
                awaited.missing().into_keys().filter(|key| reading.has_read(*key)).collect()
            }
            (None, None) => Vec::new(),
        }
    }

    /// Writes once more through every node: to new objects, or to those that are `missing` a write. The next final
    /// reads include these probes. Returns their keys.
    fn probe_for_lag(
        &mut self,
        missing: &[Key],
        silent: NodeSet,
        limit: Nanos,
        watch: Watch<'_>,
    ) -> Result<Vec<Key>, RunError> {
        // A real store may show a new register at once, and a change to one much later.
        let values = if self.workload.is_real() { 1..=2 } else { 1..=1 };
        let mut writes = Vec::new();
        for node in (0..self.workload.config.n).filter(|node| !silent.contains(*node)) {
            let keys = match &self.awaited {
                Some(awaited) if awaited.probes_in_place() => missing.to_vec(),
                _ => (0..PROBES).map(|_| self.generator.take_key()).collect(),
            };
            for key in keys {
                let write = |value| (node, Operation { key, action: Action::Write(value) });
                match &mut self.awaited {
                    Some(awaited) => writes.push((node, awaited.probe(key))),
                    None => writes.extend(values.clone().rev().map(write)),
                }
            }
        }
        let keys = writes.iter().map(|(_, write)| write.key).collect();
        let nodes = (0..self.workload.config.n).filter(|node| !silent.contains(*node)).collect();
        let mut probing = Probing::new(writes.into_iter(), self.workers.len(), nodes);
        let until = self.world.now().saturating_add(limit);
        self.carry_out(&mut probing, until, watch)?;
        Ok(keys)
    }

    /// Notes which of the objects that are `missing` a write may still get it.
    fn note_lag(&mut self, missing: &[Key]) {
        let Some(awaited) = &self.awaited else { return };
        let lagging = missing.iter().copied().filter(|key| !awaited.has_passed(*key));
        self.timing.service.store.lagging = lagging.collect();
    }

    /// Notes what transactions have left of their writes. An isolation level may allow reads to miss them.
    fn note_remains(&mut self, reading: &Reading) {
        let has_transactions = self.workload.clients.registers.object.has_transactions();
        let Some(awaited) = self.awaited.as_ref().filter(|_| has_transactions) else { return };
        let mut missing = awaited.missing();
        let remains =
            awaited.tested().filter(|(key, _)| reading.has_read(*key)).map(|(key, is_empty)| {
                (key, Remains { missing: missing.remove(&key).unwrap_or_default(), is_empty })
            });
        self.timing.service.store.remains = remains.collect();
    }

    /// Drains all queues, or reads all logs, after a pause. Those that lack an acknowledged element are read again after
    /// longer ones.
    pub(super) fn read_to_the_end(
        &mut self,
        reads: &mut FinalReads,
        silent: NodeSet,
        watch: Watch<'_>,
    ) -> Result<(), RunError> {
        let clients = self.workload.clients.clone();
        reads.quiet = clients.settle;
        self.be_quiet(clients.settle, watch)?;
        if self.stopped_at.is_some() {
            return Ok(());
        }
        self.settle()?;
        let keys: Vec<Key> = self.keys.iter().copied().collect();
        let ended = self.read_each_to_its_end(&keys, watch)?;
        reads.read = ended.len() as u64;
        let mut has_probed = false;
        while let Some(awaited) = self.awaited.as_ref().filter(|_| self.stopped_at.is_none()) {
            let missing: Vec<Key> =
                awaited.missing().into_keys().filter(|key| ended.contains(key)).collect();
            let has_passed = missing.iter().all(|key| awaited.has_passed(*key));
            let wait = if has_passed { self.shortest_wait() } else { self.longest_wait() };
            self.note_missing(missing.len(), reads.quiet);
            if missing.is_empty() || has_probed && reads.quiet >= wait {
                self.note_lag(&missing);
                break;
            }
            if !std::mem::replace(&mut has_probed, true) {
                self.probe_for_lag(&missing, silent, clients.time_limit, watch)?;
            }
            let mut quiet = reads.quiet.clamp(MILLISECOND, wait.max(MILLISECOND));
            if self.workload.existing().is_some() {
                let left = wait.saturating_sub(reads.quiet).max(clients.settle).max(MILLISECOND);
                quiet = quiet.min(left);
                self.notify_of_wait(left);
            }
            self.be_quiet(quiet, watch)?;
            reads.quiet += quiet;
            self.read_each_to_its_end(&missing, watch)?;
        }
        Ok(())
    }

    /// Returns the objects whose end a client has found within `time_limit`.
    fn read_each_to_its_end(
        &mut self,
        keys: &[Key],
        watch: Watch<'_>,
    ) -> Result<BTreeSet<Key>, RunError> {
        let clients = self.workload.clients.clone();
        let (object, n) = (clients.registers.object, self.workload.config.n);
        let readers = self.final_nodes.map_or(clients.count, |_| clients.count.min(n.into()));
        let mut ending = Ending::new(object, keys, readers, n);
        let until = self.world.now().saturating_add(clients.time_limit);
        self.carry_out(&mut ending, until, watch)?;
        Ok(ending.into_ended())
    }
}
