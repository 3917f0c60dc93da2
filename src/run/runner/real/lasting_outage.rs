//! Tells nodes that no longer serve from nodes that are slow. After a long wait for their recovery, they are only accused if
//! the machine had room for them, and if they also fail a client with a long timeout.

use quorate_harness::client::Operation;
use quorate_harness::nemesis::FaultKind;
use quorate_harness::protocol::NodeSet;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::world::World as _;
use quorate_platform::process::ThreadWaits;
use quorate_workload::Target;

use super::hangs::Stalls;
use super::must_be_intact;
use super::outages::Outages;
use super::unrecorded::{back_off, invoke_unrecorded_by};
use crate::evidence::LastingOutage;
use crate::runner::{AnyWorld, RunError, Runner, Watch};

/// A shorter wait is no evidence, since servers back off for tens of seconds before they dial a peer again.
const WAIT_MIN: Nanos = 60 * SECOND;

/// The moment from which nodes have had no fault.
#[derive(Debug, Clone)]
pub(super) struct RecoveryBegun {
    at: Nanos,
    waits: ThreadWaits,
}

/// Before clients wait for the nodes that Quorate has started.
pub(crate) fn begin_recovery(runner: &mut Runner<'_, impl AnyWorld>) {
    let at = runner.world.now();
    let waits = runner.world.servers().map(|servers| ThreadWaits::below(&servers.processes()));
    runner.real.recovery = waits.map(|waits| RecoveryBegun { at, waits });
}

/// Whether the store has to serve again by itself. After the loss of data, it may rightly wait for an operator.
fn must_recover(runner: &Runner<'_, impl AnyWorld>) -> bool {
    let workload = &runner.workload;
    let takes_data = |kind: &FaultKind| {
        kind.damages_files || [&FaultKind::WIPE, &FaultKind::FULL_DISKS].contains(&kind)
    };
    must_be_intact(runner)
        && workload.runbook().is_none()
        && workload.fault_that_clears_memory().is_none()
        && !workload.nemesis.iter().any(|fault| takes_data(fault.kind))
}

/// Whether a node that has served clients failed their last operation through it, although it answered in time.
pub(crate) fn has_refused_last(runner: &Runner<'_, impl AnyWorld>) -> bool {
    matches!(runner.workload.target, Target::Installed(_))
        && runner.real.outages.as_ref().is_some_and(Outages::has_begun)
        && !may_hang(runner)
}

/// A stall without any fault has a test and a finding of its own.
fn may_hang(runner: &Runner<'_, impl AnyWorld>) -> bool {
    runner.faults.is_none() && runner.real.stalls.as_ref().is_some_and(Stalls::has_any)
}

/// For nodes that had served such operations, and have failed them since [`begin_recovery`]. Tries the `operations` in turn for
/// the rest of the restart timeout. One success clears all nodes.
pub(crate) fn confirm_outage(
    runner: &mut Runner<'_, impl AnyWorld>,
    nodes: NodeSet,
    operations: &mut dyn Iterator<Item = Operation>,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    let (limit, begun) = (runner.workload.clients.restart_timeout, runner.real.recovery.take());
    // The check of the recovery has its own verdict.
    let is_judged = limit >= WAIT_MIN
        && runner.workload.clients.recovery.is_none()
        && must_recover(runner)
        && !may_hang(runner);
    let Some(begun) = begun.filter(|_| is_judged && !nodes.is_empty()) else { return Ok(()) };
    runner.drain(watch)?;
    loop {
        let waited = runner.world.now() - begun.at;
        let mut last = None;
        for (node, operation) in nodes.iter().zip(&mut *operations) {
            if runner.has_stopped() || runner.is_told_to_stop(watch) {
                return Ok(());
            }
            // The last client waits longest.
            let patient = runner.clients.workers.len() - 1;
            match invoke_unrecorded_by(runner, patient, node, operation)? {
                Some(error) => last = Some((operation.action.name(), error)),
                None => return Ok(()),
            }
        }
        let Some((function, error)) = last else { return Ok(()) };
        if waited < limit {
            back_off(runner, (waited, limit), "every node to serve again")?;
            continue;
        }
        let waits = runner.world.servers().map(|servers| ThreadWaits::below(&servers.processes()));
        if waits.is_some_and(|waits| waits.had_room_since(&begun.waits)) && !runner.has_stopped() {
            let waited = waited / SECOND * SECOND;
            runner.evidence.store.lasting_outage =
                Some(LastingOutage { nodes, function, waited, error });
        }
        return Ok(());
    }
}
