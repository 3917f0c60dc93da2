//! Lets experiments choose each operation and fault of a run. The runner records them like any others.

use quorate_harness::client::{Action, Operation};
use quorate_harness::nemesis::{Fault, FaultAction};
use quorate_harness::protocol::{Key, NodeId, NodeSet};
use quorate_harness::support::time::Nanos;
use quorate_harness::world::World;
use quorate_harness::world::servers::Servers;

use super::{AnyWorld, RunError, Runner, Watch, Worker, real};
use crate::probe::experiments::{Operator, Reply, Request, in_run};
use crate::siblings::Siblings;

struct Watched<'r, 'f, W> {
    runner: &'r mut Runner<'f, W>,
    watch: Watch<'r>,
    last_error: Option<String>,
}

pub(crate) fn hand_to<T>(
    runner: &mut Runner<'_, impl AnyWorld>,
    watch: Watch<'_>,
    work: impl FnOnce(&mut dyn Operator) -> T,
) -> T {
    work(&mut Watched { runner, watch, last_error: None })
}

/// Ends the load and its faults, and carries out the experiments of the workload, if it has any.
pub(super) fn experiment(
    runner: &mut Runner<'_, impl AnyWorld>,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    let Some(experiments) = runner.workload.clients.experiments.filter(|_| !runner.has_stopped())
    else {
        return Ok(());
    };
    for fault in runner.nemesis.stop() {
        runner.apply(&fault)?;
    }
    runner.drain(watch)?;
    let workload = runner.workload.clone();
    let left = hand_to(runner, watch, |operator| in_run(&workload, experiments, operator))?;
    let store = &mut runner.evidence.store;
    (store.failed_step, store.not_tested) = (left.failure, left.not_tested);
    store.quorums = left.quorums;
    Ok(())
}

impl<W: AnyWorld> Operator for Watched<'_, '_, W> {
    fn now(&self) -> Nanos {
        self.runner.world.now()
    }

    fn leader(&mut self) -> Option<NodeId> {
        self.runner.world.any_leader()
    }

    fn servers(&mut self) -> Option<&mut dyn Servers> {
        self.runner.world.servers()
    }

    fn is_applying(&self) -> bool {
        self.runner.world.is_applying()
    }

    fn is_last_change_confirmed(&self) -> bool {
        !self.runner.world.unconfirmed().contains(&(self.runner.faults.applied - 1))
    }

    fn siblings(&self) -> Option<&Siblings> {
        self.runner.real.siblings()
    }

    fn fresh_key(&mut self) -> Key {
        self.runner.generator.take_key()
    }

    fn is_stopped(&mut self) -> Result<bool, RunError> {
        Ok(self.runner.is_stopped(self.watch)?)
    }

    fn try_send(&mut self, Request { node, key, action }: Request) -> Result<bool, RunError> {
        let (now, runner) = (self.runner.world.now(), &mut *self.runner);
        runner.clients.wake(now);
        // A client that stays with its node keeps its connection.
        let free = runner.clients.free.iter().min_by_key(|worker| {
            (runner.clients.workers[**worker as usize].node != node, **worker)
        });
        let Some(&worker) = free else { return Ok(false) };
        runner.begin(worker, node, Operation { key, action }, now)?;
        Ok(true)
    }

    fn last_error(&self) -> Option<&str> {
        self.last_error.as_deref()
    }

    fn wait(&mut self, until: Nanos) -> Result<Option<Reply>, RunError> {
        let runner = &mut *self.runner;
        real::record_deferred_faults(runner)?;
        let Some((completion, kind)) = runner.wait(until.min(runner.clients.rested_at()))? else {
            return Ok(None);
        };
        let Worker { node, operation: Operation { key, action }, begun, .. } =
            runner.clients.workers[completion.process as usize % runner.clients.workers.len()];
        self.last_error = completion.response.error_text().map(str::to_owned);
        let value = match action {
            Action::Delete => None,
            Action::Write(value) => Some(value),
            _ => completion.response.found(),
        };
        Ok(Some(Reply {
            request: Request { node, key, action },
            kind,
            value,
            begun,
            took: runner.world.now() - begun,
        }))
    }

    fn begin_recovery(&mut self) {
        real::begin_recovery(self.runner);
    }

    fn confirm_outage(&mut self, nodes: NodeSet, write: Request) -> Result<(), RunError> {
        let operation = Operation { key: write.key, action: write.action };
        real::confirm_outage(self.runner, nodes, &mut std::iter::repeat(operation), self.watch)
    }

    fn apply(&mut self, fault: &Fault) -> Result<bool, RunError> {
        let runner = &mut *self.runner;
        let mut changed = true;
        if fault.is_end {
            runner.apply(fault)?;
        } else {
            let applied = runner.faults.inject(&mut *runner.world, fault);
            changed = applied.changed;
            runner.record_fault(fault, applied)?;
        }
        runner.check_world().map(|()| changed)
    }

    fn replace(&mut self, end: &Fault, next: &Fault, change: &FaultAction) -> Result<(), RunError> {
        let runner = &mut *self.runner;
        let applied = runner.faults.replace(&mut *runner.world, [end, next], change);
        runner.record_fault(end, applied)?;
        Ok(runner.record_fault(next, applied)?)
    }
}
