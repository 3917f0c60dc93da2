//! The end of a run, after the last fault has been healed: waits for the nodes, reads every object before clients
//! write again, and checks that the cluster recovers, if the workload asks for that.

use std::collections::{BTreeSet, VecDeque};

use quorate_harness::client::{Action, Operation};
use quorate_harness::object::ReadAtTheEnd;
use quorate_harness::protocol::{NodeId, NodeSet};
use quorate_harness::support::time::{MILLISECOND, Nanos};
use quorate_harness::world::World;
use serde::Serialize;

use super::comparing::compare_nodes;
use super::recovery::{recover, recover_without_some};
use super::rounds::{read_everything, read_to_the_end};
use super::waiting::Waiting;
use crate::runner::notices::notify_of_kill;
use crate::runner::{AnyWorld, Recovery, RunError, Runner, Stage, Watch, real};

/// Fraction (1/n) of the timeout to wait for nodes that return errors while others serve reads.
const ERRORS_SHARE: Nanos = 12;

/// After so many timeouts of a client, the wait begins anew if a node has refused a damaged file meanwhile.
const REFUSAL_TIMEOUTS: Nanos = 2;

/// How long nodes are down that crash after the last operation.
const DOWN: Nanos = 100 * MILLISECOND;

/// The reads after the last fault, before clients write again.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct FinalReads {
    /// Number of objects that clients have used.
    pub keys: u64,
    /// Number of these objects that were read.
    pub read: u64,
    /// Time without writes and faults before the last of these reads, in nanoseconds.
    #[serde(rename = "quiet_ns")]
    pub quiet: Nanos,
    /// Nodes that did not respond within the restart timeout.
    pub silent_nodes: Vec<String>,
    /// The restart timeout, in nanoseconds.
    #[serde(rename = "restart_timeout_ns")]
    pub restart_timeout: Nanos,
}

/// Runs all phases after the last fault. Returns the final reads and the recovery, if the workload asks for them.
pub(super) fn finish(
    runner: &mut Runner<'_, impl AnyWorld>,
    watch: Watch<'_>,
) -> Result<(Option<FinalReads>, Option<Recovery>), RunError> {
    let clients = runner.workload.clients.clone();
    let has_end = clients.registers.object.kind().final_reads == ReadAtTheEnd::ToTheEnd;
    let is_read = clients.final_reads || has_end;
    let is_unreadable = runner.clients.final_nodes.is_some_and(NodeSet::is_empty);
    // Experiments have waited for these nodes already.
    let is_stuck = runner.evidence.store.lasting_outage.is_some();
    if runner.has_stopped() || is_stuck || is_unreadable || !is_read && clients.recovery.is_none() {
        return Ok((None, None));
    }
    let recovered = recover_without_some(runner, watch)?;
    let mut begun = runner.world.now();
    runner.supervision.stage = Stage::Restart;
    runner.drain(watch)?;
    real::forget_unreadable_keys(runner);
    let mut silent = wait_for_nodes(runner, watch)?;
    while silent.is_empty() && crash_again(runner, watch)? {
        begun = runner.world.now();
        silent = wait_for_nodes(runner, watch)?;
    }
    // A queue can only be read once, so its nodes restart before that.
    if has_end && silent.is_empty() && real::restart_all(runner, watch)? {
        begun = runner.world.now();
        silent = wait_for_nodes(runner, watch)?;
    }
    runner.supervision.stage = Stage::FinalReads;
    // After a load, the store belongs to the next run, so clients write no more.
    runner.evidence.awaited.take_if(|_| runner.clients.final_nodes.is_some());
    let waited = runner.world.now() - begun;
    let mut reads = FinalReads {
        keys: runner.evidence.keys.len() as u64,
        silent_nodes: silent
            .iter()
            .map(|node| runner.workload.node_names[usize::from(node)].clone())
            .collect(),
        restart_timeout: clients.restart_timeout,
        ..FinalReads::default()
    };
    let silent: NodeSet = silent.iter().chain(real::refusing_nodes(runner).iter()).collect();
    let is_read_again = clients.recovery.is_some() && recovered.is_none();
    let mut disputed = BTreeSet::new();
    if is_read && !has_end {
        read_everything(runner, &mut reads, &mut disputed, silent, !is_read_again, watch)?;
    }
    let recovery = match clients.recovery {
        _ if recovered.is_some() => recovered,
        Some(within) if !runner.has_stopped() => {
            let recovery = recover(runner, within, waited, watch)?;
            // Clients that were stopped are not stuck.
            Some(recovery).filter(|recovery| recovery.took.is_some() || !runner.has_stopped())
        }
        _ => None,
    };
    if has_end {
        read_to_the_end(runner, &mut reads, silent, watch)?;
    } else if is_read && is_read_again {
        // The recovery check may have used new objects.
        reads.keys = runner.evidence.keys.len() as u64;
        read_everything(runner, &mut reads, &mut disputed, silent, true, watch)?;
    }
    if is_read && !has_end {
        compare_nodes(runner, begun, silent, watch)?;
    }
    let store = &runner.evidence.store;
    if is_read && runner.evidence.has_succeeded() && store.absence.is_none() {
        real::compare_replicas(runner, silent, watch)?;
    }
    Ok((is_read.then_some(reads), recovery))
}

/// Crashes and restarts nodes after the last operation, if the workload has crashes. Returns whether it did.
fn crash_again(runner: &mut Runner<'_, impl AnyWorld>, watch: Watch<'_>) -> Result<bool, RunError> {
    // Simulated runs are short and many, so some of them end like this anyway.
    if runner.world.poll_interval().is_none()
        || runner.has_stopped()
        || !runner.evidence.has_succeeded()
        // A probe has too little time to wait for keys that such a store may have lost.
        || runner.real.fails_on_missing_keys() && runner.workload.clients.experiments.is_some()
    {
        return Ok(false);
    }
    let crash = runner.nemesis.take_final_crash(&mut || runner.world.leader());
    let Some((crash, restart)) = crash.and_then(|crash| Some((crash.clone(), crash.undo()?)))
    else {
        return Ok(false);
    };
    let names: Vec<String> = crash
        .change
        .down()
        .iter()
        .map(|node| runner.workload.node_names[usize::from(*node)].clone())
        .collect();
    notify_of_kill(runner, &names, watch);
    if runner.has_stopped() {
        return Ok(false);
    }
    runner.apply(&crash)?;
    runner.await_changes()?;
    runner.be_quiet(DOWN, watch)?;
    runner.apply(&restart)?;
    runner.await_changes()?;
    Ok(true)
}

/// How long to wait for nodes that return errors while others serve reads.
pub(crate) fn wait_for_errors(runner: &Runner<'_, impl AnyWorld>) -> Nanos {
    runner.workload.catch_up_timeout().max(runner.workload.clients.recovery.unwrap_or(0))
        / ERRORS_SHARE
}

/// Waits until every node serves reads, or the restart timeout expires. Returns the nodes that have not responded.
pub(crate) fn wait_for_nodes(
    runner: &mut Runner<'_, impl AnyWorld>,
    watch: Watch<'_>,
) -> Result<NodeSet, RunError> {
    let is_in_doubt = !runner.faults.is_none() || real::has_refused_last(runner);
    if !is_in_doubt || !runner.evidence.has_succeeded() {
        return Ok(NodeSet::EMPTY);
    }
    real::begin_recovery(runner);
    let clients = &runner.workload.clients;
    let (count, n) = (clients.count as usize, runner.workload.config.n);
    let timeout = clients.restart_timeout.max(clients.recovery.unwrap_or(0));
    let look = Action::read_of(clients.registers.object);
    let until = runner.world.now().saturating_add(timeout);
    let can_refuse = runner.workload.nemesis.iter().any(|fault| fault.kind.damages_files);
    loop {
        let refusing = real::refusing_nodes(runner);
        let mut left = vec![VecDeque::new(); count];
        for reader in 0..count.max(n.into()) {
            let node = (reader % usize::from(n)) as NodeId;
            left[reader % count].extend((!refusing.contains(node)).then_some(node));
        }
        let keys = runner.evidence.keys.iter().copied().collect();
        let mut waiting =
            Waiting::new(look, keys, left, (n, runner.evidence.served), wait_for_errors(runner));
        refusing.iter().for_each(|node| waiting.excuse(node));
        if runner.workload.has_declared_guarantee() {
            waiting.warn_at(until - timeout / 2, &runner.workload.node_names);
        }
        // A node may give up on a damaged file while clients wait for it.
        while refusing == real::refusing_nodes(runner) {
            let part = if can_refuse {
                runner.world.now() + REFUSAL_TIMEOUTS * runner.workload.sim.timeout
            } else {
                until
            };
            runner.carry_out(&mut waiting, part.min(until), watch)?;
            let is_cut_short = part < until && runner.world.now() >= part && !runner.has_stopped();
            if is_cut_short {
                continue;
            }
            let silent: NodeSet = waiting.silent().collect();
            // Errors are only an answer while some node serves, as that of a follower is.
            let unserving = if waiting.has_read() { silent } else { NodeSet::first(n) };
            let key = runner.evidence.keys.first().copied().unwrap_or(0);
            if real::is_readable(runner, key) {
                let nodes = unserving.intersection(runner.evidence.served);
                let reads = &mut std::iter::repeat(Operation { key, action: look });
                real::confirm_outage(runner, nodes, reads, watch)?;
            }
            return Ok(silent);
        }
    }
}
