//! The loop of a run: ask the generator, invoke the operation, apply the nemesis, and record what happens.
//!
//! | module | job |
//! |---|---|
//! | `clients`, `locks` | which client is free, and what it has in flight |
//! | `injection` | begins, ends and records the faults of the nemesis |
//! | `completions` | records how an operation has ended |
//! | `evidence` | what the judge needs besides the history |
//! | `supervision`, `notices` | progress, and stopping early |
//! | `real` | what only real nodes need. The loop calls its hooks, which do nothing for other nodes |
//! | `ending` | after the loop: the final reads, and the check of the recovery |
//! | `runbook`, `operator`, `load`, `simulated` | drive a runner in other ways than [`Runner::run`] |

mod acknowledged;
mod as_said;
pub(crate) mod assignment;
mod awaited;
pub mod bounds;
mod clients;
mod completions;
mod ending;
mod evidence;
pub mod faults;
mod forbidden_lines;
mod injection;
mod load;
mod locks;
mod notices;
mod object_ops;
mod operator;
mod own_operations;
mod own_rule;
mod phase;
mod reached;
mod real;
mod refusals;
mod repeated_errors;
mod replicas;
mod runbook;
mod script;
mod simulated;
mod start;
mod supervision;
mod versions;
mod written_once;

pub(super) use ending::break_off;
pub use ending::{FinalReads, Recovery};
pub(crate) use forbidden_lines::has_forbidden_line;
pub use load::{
    Ended, Failover, Failovers, FirstValues, Load, LostWrites, Observed, Repeats, Routing, Served,
    Stall, count_lost_writes, offer, preload, time_failovers,
};
pub(super) use notices::send_notices;
pub(super) use operator::hand_to;
pub use simulated::SimulatedRun;
pub(crate) use start::run_with_notices;
pub use start::{
    Progress, ResponseCounts, Run, RunError, STAND_IN, Stage, operate, run_in, simulate,
    simulate_recording, simulate_with, start_world,
};

use std::ops::{ControlFlow, DerefMut};
use std::sync::Arc;

use quorate_checker::EventKind;
use quorate_harness::client::{Action, Operation};
use quorate_harness::generator::{Context, Generator, Next, Registers};
use quorate_harness::nemesis::Nemesis;
use quorate_harness::protocol::NodeId;
use quorate_harness::support::rng::{Rng, Seed};
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use quorate_harness::world::{Completion, World};
use quorate_workload::Workload;

use self::clients::{ClientStates, Worker};
use self::evidence::Evidence;
use self::real::RealChecks;
use self::supervision::Supervision;
use super::runner::faults::Faults;
use crate::record::{RecordError, Recorder};

/// How long a client pauses after its node refused a connection or was unavailable.
const RECONNECT: Nanos = 20 * MILLISECOND;
/// A wait that takes longer than this can be stopped.
const LONG_WAIT: Nanos = 10 * SECOND;

/// Called regularly with the progress of the run; returns false to stop it.
type Watch<'a> = &'a mut dyn FnMut(Progress) -> bool;

/// A world that a runner borrows or owns. It owns a simulation, so that a clone of the runner is a snapshot.
pub(super) trait AnyWorld: DerefMut<Target: World> {}

impl<W: DerefMut<Target: World>> AnyWorld for W {}

/// A run in progress.
#[derive(Clone)]
pub(super) struct Runner<'f, W> {
    workload: Arc<Workload>,
    /// The cluster.
    world: W,
    /// Decides which client begins which operation, and when.
    generator: Generator,
    generator_rng: Rng,
    clients: ClientStates,
    /// Decides which fault begins or ends, and when.
    nemesis: Nemesis,
    /// The faults so far.
    faults: Faults,
    /// Writes the history.
    recorder: Recorder<'f>,
    evidence: Evidence,
    supervision: Supervision,
    real: RealChecks,
}

impl<'f, W: AnyWorld> Runner<'f, W> {
    pub(super) fn new(workload: &Workload, seed: Seed, world: W, recorder: Recorder<'f>) -> Self {
        let clients = &workload.clients;
        let mut generator = Generator::Registers(
            Registers::new(clients.registers)
                .with_deletes(workload.delete_weight())
                .with_single_accesses(workload.has_single_accesses()),
        );
        if let Some(pace) = clients.pace {
            generator = generator.stagger(pace);
        }
        let mut runner = Self {
            workload: Arc::new(workload.clone()),
            generator: generator.limit(clients.ops).time_limit(clients.time_limit),
            generator_rng: seed.fork("generator"),
            clients: ClientStates::new(workload),
            nemesis: Nemesis::new(&workload.nemesis, &workload.config, seed),
            faults: Faults::default(),
            recorder: recorder.beginning_at(world.origin()).of(clients.registers.object),
            evidence: Evidence::new(workload),
            supervision: Supervision::new(),
            real: RealChecks::new(workload, seed),
            world,
        };
        real::prepare(&mut runner);
        runner
    }

    /// The whole run: the operations and the faults, and then the final reads.
    pub(super) fn run(mut self, watch: Watch<'_>) -> Result<Run, RunError> {
        match Arc::clone(&self.workload).runbook() {
            Some(steps) => runbook::follow(&mut self, steps, watch)?,
            None if self.workload.is_probe() => {}
            None => while self.advance(watch)?.is_some() {},
        }
        ending::end(self, watch).map(|(run, _)| run)
    }

    /// Lets a node that fails only stop the run, so that its history can still be judged. In a cluster that already runs,
    /// such an error is about the fault commands of the user.
    pub(super) fn outlast_nodes(&mut self) {
        self.supervision.outlasts_nodes = !self.workload.target.is_existing();
    }

    /// Begins the faults and operations that are due, and waits once. Returns until when it would have waited; `None`
    /// if the generator is done.
    fn advance(&mut self, watch: Watch<'_>) -> Result<Option<Nanos>, RunError> {
        while !self.is_stopped(watch)? {
            let now = self.world.now();
            if self.inject(now)? {
                continue;
            }
            let next_operation = match self.ask_generator(now) {
                Next::Op(worker, operation) => {
                    self.begin_drawn(worker, operation, now)?;
                    continue;
                }
                Next::At(at) => at,
                Next::Wait => Nanos::MAX,
                Next::Done if real::prolong(self, now) => continue,
                Next::Done => break,
            };
            let next_fault = self.nemesis.next_at().unwrap_or(Nanos::MAX);
            let until = next_operation
                .min(next_fault)
                .min(self.clients.rested_at())
                .min(self.real.next_look());
            self.wait_watched(until, watch)?;
            return Ok(Some(until));
        }
        Ok(None)
    }

    fn ask_generator(&mut self, now: Nanos) -> Next {
        if self.real.silences_clients(&self.nemesis) {
            // What is due meanwhile is not made up for. A sequence of faults may be longer than the run.
            self.generator.burst(now, 0);
            return if now < self.generator.deadline() { Next::Wait } else { Next::Done };
        }
        let workers = self.clients.workers.len() as u32;
        let context = Context { now, free: self.clients.free.make_contiguous(), workers };
        self.generator.next(&context, &mut self.generator_rng)
    }

    /// Begins an operation of the generator, as far as the earlier results of its worker allow.
    fn begin_drawn(
        &mut self,
        worker: u32,
        drawn: Operation,
        now: Nanos,
    ) -> Result<(), RecordError> {
        let drawn = self.own_instead_of(drawn);
        let mut operation = self.clients.adapt(worker, drawn);
        if let Some(once) = &mut self.evidence.written_once
            && !matches!(operation.action, Action::Own { .. })
            && once.takes(worker, operation.action, now, self.clients.ops)
        {
            operation.key = self.generator.take_key();
        }
        let due = self.generator.was_due().map_or(now, |due| due.min(now));
        self.begin(worker, self.clients.workers[worker as usize].node, operation, due)
    }

    /// Records the invocation of an operation that was scheduled for `due`, and invokes it on a free worker.
    fn begin(
        &mut self,
        worker: u32,
        node: NodeId,
        operation: Operation,
        due: Nanos,
    ) -> Result<(), RecordError> {
        let (group, node) = self.clients.take(worker, node);
        if self.clients.locks.as_mut().is_some_and(|locks| locks.abandons(worker, operation.action))
        {
            self.clients.replace_process(worker);
        }
        let process = self.clients.workers[worker as usize].process;
        let begun = self.world.now();
        let call = self.recorder.position() + 1;
        self.clients.workers[worker as usize] =
            Worker { process, node, operation, due, begun, call };
        real::name_node(self, node);
        if let Action::Own { .. } = operation.action {
            self.record_own(begun, process, operation, None)?;
        } else {
            self.evidence.note_invocation(worker, operation);
            self.recorder.invoke(begun, process, &operation)?;
        }
        if let Some(group) = group {
            self.world.set_group(process, group);
        }
        self.world.invoke(process, node, self.clients.first_request(operation));
        self.clients.ops += 1;
        Ok(())
    }

    /// Waits for an operation to complete, until `until` at most, and records its completion.
    fn wait(&mut self, until: Nanos) -> Result<Option<(Completion, EventKind)>, RunError> {
        let until = match self.world.poll_interval() {
            None => until,
            Some(poll_interval) => until.min(self.world.now() + poll_interval),
        };
        while let Some((at, mut completion)) = self.world.next(until) {
            if let Some(kind) = self.complete_own(at, &completion)? {
                return Ok(Some((completion, kind)));
            }
            self.real.screen(&mut completion.response, &mut self.recorder.corrupt);
            self.recorder.corrupt.number_in(&mut completion.response);
            let Some(mut completion) = self.continue_operation(completion) else { continue };
            real::note_siblings(self, &mut completion);
            let kind = self.complete(at, &completion)?;
            return Ok(Some((completion, kind)));
        }
        self.check_world().map(|()| None)
    }

    /// Sends the next request of an operation that takes several. Returns its completion if there is none.
    fn continue_operation(&mut self, completion: Completion) -> Option<Completion> {
        let Some(locks) = &mut self.clients.locks else { return Some(completion) };
        let Completion { process, response } = completion;
        let worker = process % self.clients.workers.len() as u32;
        let Worker { node, operation, .. } = self.clients.workers[worker as usize];
        match locks.step(worker, operation, response) {
            ControlFlow::Break(response) => Some(Completion { process, response }),
            ControlFlow::Continue(request) => {
                self.world.invoke(process, node, request);
                None
            }
        }
    }
}
