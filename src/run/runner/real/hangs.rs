//! Tells a store that hangs from one that was only busy: after a run without faults, it repeats what has stalled, on an idle cluster.

use std::collections::{BTreeMap, BTreeSet};

use quorate_harness::client::{Action, Operation};
use quorate_harness::protocol::{Key, NodeId, Object};
use quorate_harness::support::time::Nanos;
use quorate_harness::world::World;
use quorate_nodes::clients::LONG_TIMEOUT;
use quorate_workload::{Target, Workload};

use super::siblings::is_readable;
use super::unrecorded::{back_off, final_write, invoke_unrecorded_by};
use crate::evidence::Hang;
use crate::runner::{AnyWorld, RunError, Runner, Watch, Worker};

/// A node, and whether an operation through it is a write.
type Path = (NodeId, bool);

#[derive(Debug, Clone, Default)]
pub(super) struct Stalls {
    /// A node that has never served such an operation may be right not to.
    served: BTreeSet<Path>,
    /// The last key whose operation has stalled, unless a later one on that key has succeeded.
    last: BTreeMap<Path, Key>,
}

impl Stalls {
    /// `None` unless Quorate has started the nodes. Others may have faults that it knows nothing of.
    pub(super) fn new(workload: &Workload) -> Option<Self> {
        let is_own =
            matches!(&workload.target, Target::Installed(real) if !real.spec.clients.is_timed);
        (is_own && workload.clients.registers.object == Object::Register).then(Self::default)
    }

    pub(super) fn has_any(&self) -> bool {
        !self.last.is_empty()
    }

    pub(super) fn add(
        &mut self,
        Worker { node, operation, .. }: Worker,
        is_ok: bool,
        is_late: bool,
    ) {
        let path = (node, operation.action != Action::Read);
        if is_ok {
            self.served.insert(path);
            if self.last.get(&path) == Some(&operation.key) {
                self.last.remove(&path);
            }
        } else if is_late && self.served.contains(&path) {
            self.last.insert(path, operation.key);
        }
    }
}

/// Whether an operation has waited for its timeout, or for that of a driver or a coordinator.
pub(super) fn is_late(runner: &Runner<'_, impl AnyWorld>, took: Nanos) -> bool {
    took >= runner.workload.sim.timeout / 2
}

pub(super) fn look_for_hang(
    runner: &mut Runner<'_, impl AnyWorld>,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    let Some(stalls) = runner.real.stalls.take().filter(|_| runner.faults.is_none()) else {
        return Ok(());
    };
    for ((node, is_write), key) in stalls.last {
        let operation = if is_write {
            final_write(runner, key, 0)
        } else {
            Operation { key, action: Action::Read }
        };
        if (is_write || is_readable(runner, key))
            && let Some(hang) = hang_of(runner, node, operation, watch)?
        {
            runner.evidence.store.hang = Some(hang);
            break;
        }
    }
    Ok(())
}

fn hang_of(
    runner: &mut Runner<'_, impl AnyWorld>,
    node: NodeId,
    operation: Operation,
    watch: Watch<'_>,
) -> Result<Option<Hang>, RunError> {
    let (begun, limit) = (runner.world.now(), LONG_TIMEOUT.max(3 * runner.workload.sim.timeout));
    let mut late_error = None;
    while watch(runner.progress()) {
        let sent = runner.world.now();
        // The last client waits longest.
        let Some(error) =
            invoke_unrecorded_by(runner, runner.clients.workers.len() - 1, node, operation)?
        else {
            break;
        };
        let now = runner.world.now();
        if is_late(runner, now - sent) {
            late_error = Some(error);
        }
        // Prompt refusals are no hang: the node may have become a follower.
        let waited = now - begun;
        if waited >= limit {
            return Ok(late_error.map(|error| Hang { node, operation, waited, error }));
        }
        back_off(runner, (waited, limit), "the answer to an operation that has stalled")?;
    }
    Ok(None)
}
