//! The rounds of final reads: how long clients wait for missing writes and for replicas that disagree, and how they
//! tell a store that lags from one that has lost a write.

use std::collections::BTreeSet;

use quorate_checker::Consistency;
use quorate_harness::client::{Action, Operation};
use quorate_harness::nemesis::FaultKind;
use quorate_harness::object::ReadAtTheEnd;
use quorate_harness::program::{Interface, Program};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::{Key, NodeId, NodeSet, Object};
use quorate_harness::support::time::{MILLISECOND, Nanos};
use quorate_harness::world::World;
use quorate_workload::{DurabilityPromise, Expectation, Target};

use super::finish::FinalReads;
use super::reading::Reading;
use super::to_the_end::ReadingToTheEnd;
use crate::evidence::{MissingWrites, Remains};
use crate::ledgers::Ledgers;
use crate::runner::acknowledged::Probing;
use crate::runner::awaited::Awaited;
use crate::runner::notices::notify_of_wait;
use crate::runner::runbook::repair_finally;
use crate::runner::{AnyWorld, RunError, Runner, Watch, real};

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

/// Marks the beginning of final reads.
fn settle(runner: &mut Runner<'_, impl AnyWorld>) -> Result<(), RunError> {
    let now = runner.world.now();
    runner.evidence.timing.service.split(now);
    runner.evidence.timing.service.settled_at = Some(now);
    runner.evidence.awaited.iter_mut().for_each(Awaited::settle);
    runner.evidence.store.ledgers.iter_mut().for_each(Ledgers::settle);
    Ok(runner.recorder.settled(now)?)
}

/// Reads every object after a pause, and again after longer ones while replicas may still catch up. `disputed`
/// collects the objects on which final reads have disagreed.
pub(crate) fn read_everything(
    runner: &mut Runner<'_, impl AnyWorld>,
    reads: &mut FinalReads,
    disputed: &mut BTreeSet<Key>,
    silent: NodeSet,
    is_last: bool,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    if !runner.evidence.has_succeeded() {
        return Ok(());
    }
    let (clients, n) = (runner.workload.clients.clone(), runner.workload.config.n);
    let object = clients.registers.object;
    let limit = clients.time_limit.max(clients.restart_timeout);
    let counts = (clients.count as usize, usize::from(n));
    // A write is only lost if no node has it.
    let is_by_all = object.kind().final_reads == ReadAtTheEnd::ThroughEveryNode
        || runner.evidence.acknowledged.is_some() && is_thorough(runner)
        || runner.evidence.awaited.is_some();
    let is_left_out = |node: &NodeId| {
        silent.contains(*node)
            || runner.clients.final_nodes.is_some_and(|nodes| !nodes.contains(*node))
    };
    let silent: NodeSet = (0..n).filter(is_left_out).collect();
    // After a load, the further keys belong to the next run.
    let mut can_probe = object == Object::Register && runner.clients.final_nodes.is_none()
        || runner.evidence.awaited.is_some();
    let mut probed = Vec::new();
    let mut left = Nanos::MAX;
    reads.quiet = 0;
    loop {
        let quiet = clients.settle.max(reads.quiet.min(left)).max(MILLISECOND);
        runner.be_quiet(quiet, watch)?;
        if is_last && runner.workload.needs_repair().is_some() && must_converge(runner) {
            repair_finally(runner, watch)?;
        }
        if runner.has_stopped() {
            return Ok(());
        }
        reads.quiet += quiet;
        settle(runner)?;
        let (from, keys): (u32, Vec<Key>) =
            (runner.recorder.position(), runner.evidence.keys.iter().copied().collect());
        let through_all = (keys.len() * counts.1) as u64;
        let ops = match runner.clients.final_nodes {
            None => match readers_needed(runner, silent) {
                // Once something is missing, more reads help: a node may pass each to any replica.
                Some(readers) if reads.quiet == quiet => {
                    (keys.len() as u64 * readers).max(runner.clients.ops.min(SPARE_READS))
                }
                _ => runner.clients.ops.max(if is_by_all { through_all } else { 0 }),
            },
            Some(_) => 2 * through_all,
        };
        let mut reading = Reading::new(Action::read_of(object), keys, counts, silent, ops);
        read_while_new(runner, &mut reading, limit, watch)?;
        reads.read = reads.read.max(reading.count());
        note_missing(runner, missing(runner, &reading).len(), reads.quiet);
        disputed.extend(reading.disputed());
        let must_agree = is_last && must_converge(runner);
        let differs = must_agree
            && (reading.differs()
                || real::are_siblings_unsettled(runner, from)
                || disagree_again(runner, disputed, silent, limit, watch)?);
        let for_writes = wait_for_writes(runner, &reading, &probed, is_last);
        let for_replicas = if differs { wait_for_replicas(runner) } else { 0 };
        let has_waited = reads.quiet >= for_writes.max(for_replicas);
        // The last pause could double the wait that the user was told.
        if runner.workload.existing().is_some() && !has_waited && !runner.has_stopped() {
            left = for_writes.max(for_replicas) - reads.quiet;
            notify_of_wait(runner, left);
        }
        // Replicas that differ are still catching up by themselves, so a simulated run is left alone.
        let probes = can_probe && for_writes > 0 && (is_thorough(runner) || !reading.differs());
        if probes && !runner.has_stopped() {
            can_probe = false;
            probed = probe_for_lag(runner, &missing(runner, &reading), silent, limit, watch)?;
            reads.keys = runner.evidence.keys.len() as u64;
        } else if has_waited {
            if is_last && differs {
                runner.real.note_wrong_reads();
            }
            runner.evidence.timing.service.final_rounds.push(from..runner.recorder.position());
            runner.evidence.store.of_other_shards.push(reading.of_other_shards());
            note_stored_siblings(runner);
            note_lag(runner, &missing(runner, &reading));
            note_remains(runner, &reading);
            return Ok(());
        }
    }
}

/// The number of nodes through which each object has to be read. `None` unless the replicas are compared afterwards, since
/// otherwise only many reads find a node whose answers vary.
fn readers_needed(runner: &Runner<'_, impl AnyWorld>, silent: NodeSet) -> Option<u64> {
    let Target::Installed(real) = &runner.workload.target else { return None };
    let is_compared = real.system.replicas.is_some()
        && real.system.upkeep.is_none()
        && real::must_be_intact(runner)
        && runner.workload.client_program().is_none();
    let is_of_leader = real.system.internals.reads_of_leader.contains(&real.modes.read);
    is_compared
        .then(|| if is_of_leader { silent.len() + 1 } else { runner.workload.config.n }.into())
}

/// Carries out a round of reads for at most `limit`. A real cluster that is only slow gets that time again, as long as it
/// reaches objects that no client has read.
fn read_while_new(
    runner: &mut Runner<'_, impl AnyWorld>,
    reading: &mut Reading,
    limit: Nanos,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    loop {
        let (before, until) = (reading.count(), runner.world.now().saturating_add(limit));
        runner.carry_out(reading, until, watch)?;
        let is_cut_short =
            runner.workload.is_real() && runner.world.now() >= until && !runner.has_stopped();
        if !(is_cut_short
            && (before + 1..runner.evidence.keys.len() as u64).contains(&reading.count()))
        {
            return Ok(());
        }
    }
}

/// Whether all final reads go through every node, and wait for missing writes. Simulated runs are many, and
/// only do so if durability is what they test.
fn is_thorough(runner: &Runner<'_, impl AnyWorld>) -> bool {
    runner.workload.is_real() || runner.workload.expect == Expectation::Durable
}

/// How long replicas have to converge.
pub(crate) fn longest_wait(runner: &Runner<'_, impl AnyWorld>) -> Nanos {
    let clients = runner.workload.clients.clone();
    let recovery = clients.recovery.filter(|_| runner.workload.is_real());
    (runner.workload.catch_up_timeout() / QUIET_SHARE).max(recovery.unwrap_or(0))
}

/// How long to wait if that cannot change whether the run passes.
fn shortest_wait(runner: &Runner<'_, impl AnyWorld>) -> Nanos {
    (runner.workload.catch_up_timeout() / NAMING_SHARE).max(1)
}

/// Whether the result depends on replicas that agree in the end. A replaced leader may still return writes that it
/// is about to discard.
fn must_converge(runner: &Runner<'_, impl AnyWorld>) -> bool {
    let condition = runner.workload.promise().condition;
    condition.consistencies().contains(&Consistency::Convergence)
        || runner.workload.is_real()
            && condition == Condition::WeaklyRegular
            && (runner.workload.needs_repair().is_none() || runner.workload.clients.final_repair)
        || has_failed_over(runner) && runner.workload.durability().is_required()
}

fn has_failed_over(runner: &Runner<'_, impl AnyWorld>) -> bool {
    runner.evidence.timing.service.failovers.is_some_and(|failovers| failovers.changes > 0)
}

/// Whether a failover has discarded the missing writes, as the settings allow. Nodes apply the log of their leader
/// in order. So once they agree and return a probe, no earlier write can arrive.
fn is_loss_by_failover(
    runner: &Runner<'_, impl AnyWorld>,
    reading: &Reading,
    probed: &[Key],
) -> bool {
    has_failed_over(runner)
        && runner.workload.durability().promise == DurabilityPromise::NotGuaranteed
        // The user's own client may have a cache, and the user's deadline always holds.
        && runner.workload.client_program().is_none()
        && runner.workload.clients.recovery.is_none()
        && runner.workload.clients.registers.object == Object::Register
        && !reading.differs()
        && probed.iter().any(|key| reading.has_value(*key))
}

/// Notes how many writes a round of reads has missed on a real store, in case the run is stopped. A round that was
/// cut short has not asked all nodes.
fn note_missing(runner: &mut Runner<'_, impl AnyWorld>, count: usize, waited: Nanos) {
    if !runner.has_stopped() && runner.workload.is_real() {
        let missing = MissingWrites { count: count as u64, waited_ns: waited };
        runner.evidence.store.missing_writes = (count > 0).then_some(missing);
    }
}

/// Reads some `disputed` objects of a real store again and again. Returns whether nodes disagree on one.
fn disagree_again(
    runner: &mut Runner<'_, impl AnyWorld>,
    disputed: &BTreeSet<Key>,
    silent: NodeSet,
    limit: Nanos,
    watch: Watch<'_>,
) -> Result<bool, RunError> {
    if disputed.is_empty() || !runner.workload.is_real() {
        return Ok(false);
    }
    let clients = runner.workload.clients.clone();
    let counts = (clients.count as usize, usize::from(runner.workload.config.n));
    let keys: Vec<Key> = disputed.iter().copied().take(CONFIRMED_KEYS).collect();
    let (look, ops) = (Action::read_of(clients.registers.object), keys.len() * counts.1);
    let until = runner.world.now().saturating_add(limit);
    for _ in 0..CONFIRMATIONS {
        if runner.has_stopped() || runner.world.now() >= until {
            break;
        }
        let mut reading = Reading::new(look, keys.clone(), counts, silent, ops as u64);
        runner.carry_out(&mut reading, until, watch)?;
        if reading.differs() {
            return Ok(true);
        }
    }
    Ok(false)
}

/// How long to wait in all for replicas that disagree.
fn wait_for_replicas(runner: &Runner<'_, impl AnyWorld>) -> Nanos {
    if runner.workload.clients.recovery.is_none() && has_idle_partitions(runner) {
        // The run is inconclusive whether or not the replicas catch up.
        shortest_wait(runner)
    } else {
        longest_wait(runner)
    }
}

/// Whether the nodes of a program were partitioned, but sent no message that a partition could block.
fn has_idle_partitions(runner: &Runner<'_, impl AnyWorld>) -> bool {
    let has_network = |program: &Program| match program.interface {
        Interface::Maelstrom(maelstrom) => !maelstrom.is_local(),
        Interface::Http => false,
    };
    runner.workload.program().is_some_and(has_network)
        && runner.workload.nemesis.iter().any(|fault| *fault.kind == FaultKind::PARTITION)
        && runner.world.traffic().cut == 0
}

/// How long to wait in all for acknowledged writes that no node has returned.
fn wait_for_writes(
    runner: &Runner<'_, impl AnyWorld>,
    reading: &Reading,
    probed: &[Key],
    is_last: bool,
) -> Nanos {
    let acknowledged =
        runner.evidence.acknowledged.as_ref().filter(|_| is_last || is_thorough(runner));
    let missed = acknowledged.map_or_default(|all| reading.missed(all));
    let lacks_transfer = runner.evidence.store.ledgers.as_ref().is_some_and(Ledgers::is_any_wrong);
    if lacks_transfer
        || runner.evidence.acknowledged.is_none() && !missing(runner, reading).is_empty()
    {
        return if is_last { longest_wait(runner) } else { 0 };
    }
    if missed.is_empty() {
        return 0;
    }
    let (test, clients) = (runner.workload.durability(), runner.workload.clients.clone());
    // After a repair, no write is on its way.
    let is_repaired = runner.workload.is_described() && runner.evidence.store.is_repaired;
    // Eventual consistency lets an older write win, but not a register be empty or a set lack an element.
    let is_gone = clients.registers.object != Object::Register
        || missed.values().any(Option::is_none) && !is_repaired;
    let fails = test.is_required()
        || is_gone && runner.workload.promise().condition.implies(Condition::Eventual);
    // A store that has yet to show a probe is still catching up.
    let lags = runner.workload.is_real() && probed.iter().any(|key| missed.contains_key(key));
    if (lags || fails && !is_loss_by_failover(runner, reading, probed)) && test.allows_stale_reads {
        longest_wait(runner)
    } else {
        shortest_wait(runner)
    }
}

/// The objects of which no final read has returned all acknowledged writes.
fn missing(runner: &Runner<'_, impl AnyWorld>, reading: &Reading) -> Vec<Key> {
    match (&runner.evidence.acknowledged, &runner.evidence.awaited) {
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
    runner: &mut Runner<'_, impl AnyWorld>,
    missing: &[Key],
    silent: NodeSet,
    limit: Nanos,
    watch: Watch<'_>,
) -> Result<Vec<Key>, RunError> {
    // A real store may show a new register at once, and a change to one much later.
    let values = if runner.workload.is_real() { 1..=2 } else { 1..=1 };
    let is_queue = runner.workload.clients.registers.object == Object::Queue;
    let mut writes = Vec::new();
    for node in (0..runner.workload.config.n).filter(|node| !silent.contains(*node)) {
        let keys = match &runner.evidence.awaited {
            Some(awaited) if awaited.probes_in_place() => missing.to_vec(),
            _ => (0..PROBES).map(|_| runner.generator.take_key()).collect(),
        };
        for key in keys {
            let write = |value| (node, Operation { key, action: Action::Write(value) });
            match &mut runner.evidence.awaited {
                // A queue that drops elements may drop a probe, too.
                Some(awaited) if is_queue => {
                    writes.extend((0..PROBES).map(|_| (node, awaited.probe(key))));
                }
                Some(awaited) => writes.push((node, awaited.probe(key))),
                None => writes.extend(values.clone().rev().map(write)),
            }
        }
    }
    let keys = writes.iter().map(|(_, write)| write.key).collect();
    let nodes = (0..runner.workload.config.n).filter(|node| !silent.contains(*node)).collect();
    let mut probing = Probing::new(writes.into_iter(), runner.clients.workers.len(), nodes);
    let until = runner.world.now().saturating_add(limit);
    runner.carry_out(&mut probing, until, watch)?;
    Ok(keys)
}

/// Notes which of the objects that are `missing` a write may still get it.
fn note_lag(runner: &mut Runner<'_, impl AnyWorld>, missing: &[Key]) {
    let Some(awaited) = &runner.evidence.awaited else { return };
    let lagging = missing.iter().copied().filter(|key| !awaited.has_passed(*key));
    runner.evidence.store.lagging = lagging.collect();
}

/// Notes what transactions have left of their writes. An isolation level may allow reads to miss them.
fn note_remains(runner: &mut Runner<'_, impl AnyWorld>, reading: &Reading) {
    let has_transactions = runner.workload.clients.registers.object.has_transactions();
    let Some(awaited) = runner.evidence.awaited.as_ref().filter(|_| has_transactions) else {
        return;
    };
    let mut missing = awaited.missing();
    let remains =
        awaited.tested().filter(|(key, _)| reading.has_read(*key)).map(|(key, is_empty)| {
            (key, Remains { missing: missing.remove(&key).unwrap_or_default(), is_empty })
        });
    runner.evidence.store.remains = remains.collect();
}

/// Drains all queues, or reads all logs, after a pause. Those that lack an acknowledged element are read again after
/// longer ones.
pub(super) fn read_to_the_end(
    runner: &mut Runner<'_, impl AnyWorld>,
    reads: &mut FinalReads,
    silent: NodeSet,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    let clients = runner.workload.clients.clone();
    reads.quiet = clients.settle;
    runner.be_quiet(clients.settle, watch)?;
    if runner.has_stopped() {
        return Ok(());
    }
    settle(runner)?;
    let keys: Vec<Key> = runner.evidence.keys.iter().copied().collect();
    let ended = read_each_to_its_end(runner, &keys, watch)?;
    reads.read = ended.len() as u64;
    let mut has_probed = false;
    while let Some(awaited) = runner.evidence.awaited.as_ref().filter(|_| !runner.has_stopped()) {
        let missing: Vec<Key> =
            awaited.missing().into_keys().filter(|key| ended.contains(key)).collect();
        let has_passed = missing.iter().all(|key| awaited.has_passed(*key));
        let mut wait = if has_passed { shortest_wait(runner) } else { longest_wait(runner) };
        if missing.iter().any(|key| awaited.may_redeliver(*key)) {
            wait = wait.max(wait_for_redelivery(runner));
        }
        note_missing(runner, missing.len(), reads.quiet);
        if missing.is_empty() || has_probed && reads.quiet >= wait {
            note_lag(runner, &missing);
            break;
        }
        if !std::mem::replace(&mut has_probed, true) {
            probe_for_lag(runner, &missing, silent, clients.time_limit, watch)?;
        }
        let left = wait.saturating_sub(reads.quiet).max(clients.settle).max(MILLISECOND);
        let quiet = reads.quiet.clamp(MILLISECOND, left);
        if runner.workload.existing().is_some() {
            notify_of_wait(runner, left);
        }
        runner.be_quiet(quiet, watch)?;
        reads.quiet += quiet;
        read_each_to_its_end(runner, &missing, watch)?;
    }
    Ok(())
}

/// How long a queue has to deliver an element again. That may take a little longer than it says.
fn wait_for_redelivery(runner: &Runner<'_, impl AnyWorld>) -> Nanos {
    let stated = runner.workload.own_server().and_then(|server| server.additions.redelivery);
    stated.map_or(longest_wait(runner), |time| time.as_nanos() as Nanos) + shortest_wait(runner)
}

/// Returns the objects whose end a client has found. A real store gets more time for as long as it returns new elements.
fn read_each_to_its_end(
    runner: &mut Runner<'_, impl AnyWorld>,
    keys: &[Key],
    watch: Watch<'_>,
) -> Result<BTreeSet<Key>, RunError> {
    let clients = runner.workload.clients.clone();
    let (object, n) = (clients.registers.object, runner.workload.config.n);
    let readers = runner.clients.final_nodes.map_or(clients.count, |_| clients.count.min(n.into()));
    let mut reading = ReadingToTheEnd::new(object, keys, readers, n);
    let is_real = runner.workload.is_real();
    let limit = clients.time_limit.max(if is_real { clients.restart_timeout } else { 0 });
    // A store that invents elements never ends.
    let progress_max = runner.clients.ops * u64::from(readers);
    loop {
        let (before, until) = (reading.progress(), runner.world.now().saturating_add(limit));
        runner.carry_out(&mut reading, until, watch)?;
        let is_cut_short = is_real && runner.world.now() >= until && !runner.has_stopped();
        if !(is_cut_short && (before + 1..progress_max).contains(&reading.progress())) {
            return Ok(reading.into_ended());
        }
    }
}

/// After a round of final reads, notes the siblings that they could not return.
pub(super) fn note_stored_siblings(runner: &mut Runner<'_, impl AnyWorld>) {
    if !runner.workload.reads_pick_a_sibling() {
        return;
    }
    let of_key = |key: &Key| Some((key.to_string(), runner.world.stored_siblings(*key)?));
    let all: Option<_> = runner.evidence.keys.iter().map(of_key).collect();
    runner.evidence.store.stored_siblings.extend(all);
}
