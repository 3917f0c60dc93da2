//! The main loop of a run.

mod acknowledged;
mod audit;
mod awaited;
mod comparing;
mod completions;
mod corrupt_reads;
mod durability;
mod dynamo;
mod ending;
mod failed_reads;
mod final_writes;
mod finish;
mod hangs;
mod injection;
mod inspecting;
mod isolation;
mod load;
mod locks;
mod moments;
mod notices;
mod operator;
mod outages;
mod pacing;
mod phase;
mod reach;
mod reading;
mod recovery;
mod replicas;
mod rounds;
mod runbook;
mod simulated;
mod versions;
mod waiting;

pub use finish::FinalReads;
pub use load::LostWrites;
pub(crate) use load::{
    Ended, FirstValues, Load, Observed, Routing, Served, Stall, count_lost_writes, offer, preload,
};
pub use recovery::Recovery;
pub(crate) use simulated::SimulatedRun;

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::ops::{ControlFlow, DerefMut};
use std::sync::Arc;
use std::sync::mpsc::Sender;

use quorate_checker::{EventKind, Verdict};

use self::acknowledged::Acknowledged;
use self::audit::AuditState;
use self::awaited::Awaited;
use self::corrupt_reads::CorruptReads;
use self::durability::WrittenOnce;
use self::failed_reads::ReadPaths;
use self::final_writes::WritePaths;
use self::hangs::Stalls;
use self::isolation::Isolation;
use self::locks::Locks;
use self::moments::Moments;
use self::outages::Outages;
use self::pacing::Pacing;
use self::reach::Reach;
use self::runbook::Groups;
use self::versions::Versions;
use super::faults::Faults;
use super::{NodeAssignment, Progress, ResponseCounts, Run, RunError, Stage};
use crate::model::client::{Action, Operation, Version};
use crate::model::generator::{Context, Generator, Next, Registers};
use crate::model::nemesis::{Fault, Nemesis};
use crate::model::protocol::{Key, NodeId, NodeSet};
use crate::runs::record::{RecordError, Recorder};
use crate::runs::siblings::Siblings;
use crate::runs::timing::{Availability, Timing};
use crate::support::rng::{Rng, Seed};
use crate::support::time::{MILLISECOND, Nanos, SECOND};
use crate::workloads::RunSpec;
use crate::worlds::{Completion, World};

/// How long a client pauses after its node refused a connection or was unavailable.
const RECONNECT: Nanos = 20 * MILLISECOND;
/// In real time, the longest delay before events are flushed to the history file.
const FLUSH: Nanos = 50 * MILLISECOND;

/// A wait that takes longer than this can be stopped.
const LONG_WAIT: Nanos = 10 * SECOND;

/// Called regularly with the progress of the run; returns false to stop it.
type Watch<'a> = &'a mut dyn FnMut(Progress) -> bool;

/// A client and its current or last operation.
#[derive(Debug, Clone, Copy)]
struct Worker {
    process: u32,
    /// The node that it uses.
    node: NodeId,
    operation: Operation,
    /// When the operation was scheduled to begin.
    due: Nanos,
    /// When it did.
    begun: Nanos,
    /// The position of its invocation in the history.
    call: u32,
}

/// A run in progress, in a world that it borrows or owns.
#[derive(Clone)]
pub(super) struct Runner<'f, W> {
    workload: Arc<RunSpec>,
    world: W,
    recorder: Recorder<'f>,
    generator: Generator,
    generator_rng: Rng,
    nemesis: Nemesis,
    workers: Vec<Worker>,
    /// Workers without an operation, in the order in which they are to begin one.
    free: VecDeque<u32>,
    /// Pausing workers, and the end of each pause.
    resting: BTreeSet<(Nanos, u32)>,
    faults: Faults,
    /// The ends of faults whose commands still run, and whether each changes anything.
    healing: Vec<(Fault, bool)>,
    /// These are `None` unless the nodes are those of a real system.
    pacing: Option<Pacing>,
    outages: Option<Outages>,
    isolation: Option<Isolation>,
    written_once: Option<WrittenOnce>,
    acknowledged: Option<Acknowledged>,
    awaited: Option<Awaited>,
    corrupt_reads: Option<CorruptReads>,
    write_paths: Option<WritePaths>,
    read_paths: Option<ReadPaths>,
    reach: Option<Reach>,
    moments: Option<Box<Moments>>,
    audit: AuditState,
    /// `None` unless a runbook has groups of clients.
    groups: Option<Box<Groups>>,
    stalls: Option<Stalls>,
    siblings: Option<Siblings>,
    /// The keys with an acknowledged write; `None` if the store can read the others, too.
    written_keys: Option<BTreeSet<Key>>,
    ops: u64,
    /// The run stops after this many messages.
    messages_most: u64,
    timing: Timing,
    seen: ResponseCounts,
    /// The nodes through which an operation succeeded.
    served: NodeSet,
    /// The objects that clients have used.
    keys: BTreeSet<Key>,
    /// The offset at which each worker continues to read a log.
    offsets: BTreeMap<(u32, Key), Version>,
    /// `None` unless clients use locks.
    locks: Option<Locks>,
    /// Processes that do not use the default node of their client.
    elsewhere: BTreeMap<u32, NodeId>,
    /// In real time, when to call `watch` and flush the history file next.
    flush_at: Nanos,
    /// When `is_stopped` last called `watch`.
    watched_at: Nanos,
    /// Number of calls to `is_stopped`.
    steps: u64,
    /// The number of events when the run was stopped early; `None` if it was not.
    stopped_at: Option<u32>,
    stage: Stage,
    /// After a load, the nodes through which each object is read at the end, and only a few times.
    final_nodes: Option<NodeSet>,
    /// What the keys held before the run. The history has the initial state of a register in its place.
    initial_value: Option<crate::model::protocol::Value>,
    versions: Versions,
    /// An object of which a node said in the final reads that its table or stream does not exist.
    denied: Option<Key>,
    /// Where to tell the user what the run waits for.
    notices: Option<Sender<String>>,
}

impl<'f, W: DerefMut<Target: World>> Runner<'f, W> {
    pub(super) fn new(workload: &RunSpec, seed: Seed, world: W, recorder: Recorder<'f>) -> Self {
        let clients = &workload.clients;
        let mut generator = Generator::Registers(
            Registers::new(clients.registers)
                .with_deletes(workload.delete_weight())
                .with_single_accesses(workload.is_described()),
        );
        if let Some(pace) = clients.pace {
            generator = generator.stagger(pace);
        }
        let n = workload.config.n;
        let worker = |process| Worker {
            process,
            node: NodeAssignment::home(process, n),
            operation: Operation { key: 0, action: Action::Read },
            due: 0,
            begun: 0,
            call: 0,
        };
        let mut timing = Timing::default();
        timing.service.split(0);
        timing.service.has_real_nodes = world.origin().is_some();
        timing.service.availability = workload.existing().map(|_| Availability::default());
        let mut nemesis = Nemesis::new(&workload.nemesis, &workload.config, seed);
        if workload.existing().is_some() {
            nemesis.begin_with_leader();
        }
        let recorder = recorder.beginning_at(world.origin());
        Self {
            workload: Arc::new(workload.clone()),
            world,
            recorder: recorder.of(clients.registers.object),
            generator: generator.limit(clients.ops).time_limit(clients.time_limit),
            generator_rng: seed.fork("generator"),
            nemesis,
            workers: (0..clients.count).map(worker).collect(),
            free: (0..clients.count).collect(),
            resting: BTreeSet::new(),
            faults: Faults::default(),
            healing: Vec::new(),
            pacing: Pacing::new(workload),
            outages: workload.real().map(|_| Outages::default()),
            isolation: Isolation::new(workload),
            written_once: WrittenOnce::new(workload),
            acknowledged: Acknowledged::new(workload),
            awaited: Awaited::new(workload),
            corrupt_reads: CorruptReads::new(workload),
            write_paths: workload.is_real().then(WritePaths::default),
            read_paths: workload.is_real().then(ReadPaths::default),
            reach: Reach::new(workload),
            moments: Moments::new(workload, seed),
            audit: AuditState::default(),
            groups: None,
            stalls: Stalls::new(workload),
            siblings: workload.keeps_siblings().then(Siblings::default),
            written_keys: workload.fails_on_missing_keys().then(BTreeSet::new),
            ops: 0,
            messages_most: u64::MAX,
            timing,
            seen: ResponseCounts::default(),
            served: NodeSet::EMPTY,
            keys: BTreeSet::new(),
            offsets: BTreeMap::new(),
            locks: Locks::new(clients),
            elsewhere: BTreeMap::new(),
            flush_at: 0,
            watched_at: 0,
            steps: 0,
            stopped_at: None,
            stage: Stage::Faults,
            final_nodes: None,
            initial_value: None,
            versions: Versions::default(),
            denied: None,
            notices: None,
        }
    }

    pub(super) fn run(mut self, watch: Watch<'_>) -> Result<Run, RunError> {
        match Arc::clone(&self.workload).runbook() {
            Some(runbook) => self.follow(runbook, watch)?,
            None if self.workload.is_probe() => {}
            None => while self.advance(watch)?.is_some() {},
        }
        self.end(watch).map(|(run, _)| run)
    }

    /// Heals all faults, and runs the phases after them.
    fn end(mut self, watch: Watch<'_>) -> Result<(Run, W), RunError> {
        self.world.await_message(None);
        self.experiment(watch)?;
        let now = self.world.now();
        self.timing.service.ended_at = now;
        self.timing.service.failovers = self.world.failovers();
        self.timing.service.store.has_kept_its_leader =
            self.world.servers().is_some_and(|servers| servers.leaders_so_far().len() == 1);
        self.timing.service.split(now);
        self.timing.service.availability.iter_mut().for_each(|seen| seen.is_over = true);
        for fault in self.nemesis.stop() {
            self.apply(&fault)?;
        }
        self.await_changes_watched(watch)?;
        let (mut final_reads, recovery) = self.finish(watch)?;
        self.drain(watch)?;
        let mut is_down = final_reads.as_ref().is_some_and(|reads| !reads.silent_nodes.is_empty())
            || recovery.as_ref().is_some_and(|recovery| recovery.took.is_none());
        // After a load, the store belongs to the next run.
        let may_write = |runner: &Self| runner.stopped_at.is_none() && runner.final_nodes.is_none();
        // An object that no node has read is a gap already.
        if let Some(reads) = final_reads.as_mut().filter(|reads| reads.read == reads.keys)
            && !is_down
            && may_write(&self)
        {
            self.repeat_failed_reads(watch)?;
            self.restart_and_read_again(reads, watch)?;
            is_down = !reads.silent_nodes.is_empty();
        }
        if !is_down && may_write(&self) {
            self.write_through_each_node(watch)?;
            self.look_for_hang(watch)?;
        }
        self.world.confirm_room()?;
        self.note_missed_moments();
        let last_round = self
            .timing
            .service
            .final_rounds
            .last()
            .filter(|_| !is_down && self.stopped_at.is_none());
        self.timing.service.store.siblings =
            self.check_siblings(last_round.map(|round| round.start));
        self.read_logs();
        if self.stopped_at.is_none() {
            // The judge decides whether they are lost.
            self.timing.service.store.missing_writes = None;
        }
        let verdict = self.verdict();
        self.timing.service.store.contradictions = self.versions.finish();
        self.timing.service.store.are_nodes_unconnected = self.world.are_nodes_unconnected();
        let duration = self.world.now();
        let windows = self.faults.take_windows(duration, &self.world.unconfirmed());
        self.timing.service.directed_faults = windows
            .directed
            .into_iter()
            .map(|(window, directions)| ((window.kind.name, window.from), directions))
            .collect();
        for window in windows.unconfirmed {
            *self.timing.service.unconfirmed.entry(window.kind.name).or_default() += 1;
        }
        let (history, events) = self.recorder.finish();
        let run = Run {
            verdict,
            history,
            events,
            asked: NodeAssignment::InTurn {
                clients: self.workload.clients.count,
                nodes: self.workload.config.n,
                elsewhere: self.elsewhere,
            },
            faults: windows.confirmed,
            duration,
            traffic: self.world.traffic(),
            traffic_timeline: self
                .world
                .traffic_timeline()
                .map(|traffic_timeline| traffic_timeline.named(&self.workload.node_names)),
            final_reads,
            recovery,
            timing: self.timing,
            seen: self.seen,
            stopped_at: self.stopped_at,
            trace: None,
            coverage: None,
        };
        Ok((run, self.world))
    }

    /// Begins the faults and operations that are due, and waits once. Returns until when it would have waited; `None`
    /// if the generator is done.
    fn advance(&mut self, watch: Watch<'_>) -> Result<Option<Nanos>, RunError> {
        while !self.is_stopped(watch)? {
            let now = self.world.now();
            if self.inject(now)? {
                continue;
            }
            let until = match self.ask(now) {
                Next::Op(worker, mut operation) => {
                    if let Action::Poll(offset) = &mut operation.action {
                        *offset = self.offsets.get(&(worker, operation.key)).copied().unwrap_or(0);
                    }
                    if let Some(locks) = &mut self.locks {
                        operation = locks.take_due(worker).unwrap_or(operation);
                    }
                    let once = self.written_once.as_mut();
                    if once.is_some_and(|once| once.takes(worker, operation.action, now, self.ops))
                    {
                        operation.key = self.generator.take_key();
                    }
                    let due = self.generator.was_due().map_or(now, |due| due.min(now));
                    let node = self.workers[worker as usize].node;
                    self.begin(worker, node, operation, due)?;
                    continue;
                }
                Next::At(at) => at,
                Next::Wait => Nanos::MAX,
                Next::Done if self.prolong(now) => continue,
                Next::Done => break,
            };
            let fault = self.nemesis.next_at().unwrap_or(Nanos::MAX);
            let look = self.moments.as_ref().map_or(Nanos::MAX, |moments| moments.next_look());
            let until = until.min(self.rested_at()).min(fault).min(look);
            self.wait_watched(until, watch)?;
            return Ok(Some(until));
        }
        Ok(None)
    }

    /// Whether to stop the run: `watch` returned false, there was a violation, or too many messages were sent.
    fn is_stopped(&mut self, watch: Watch<'_>) -> Result<bool, RecordError> {
        const WATCH_EVERY: u64 = 1024;
        if self.stopped_at.is_some() {
            return Ok(true);
        }
        let now = self.wake();
        let is_watched = self.steps.is_multiple_of(WATCH_EVERY)
            || self.save_history(now)?
            || now.saturating_sub(self.watched_at) > LONG_WAIT;
        if is_watched {
            self.watched_at = now;
        }
        self.steps += 1;
        let is_violated = self.verdict() == Some(Verdict::Invalid);
        let is_flooded = self.world.traffic().messages > self.messages_most;
        if is_violated || is_flooded || (is_watched && !watch(self.progress())) {
            self.stopped_at = Some(self.recorder.position());
        }
        Ok(self.stopped_at.is_some())
    }

    /// Frees workers whose pause is over. Returns the current time.
    fn wake(&mut self) -> Nanos {
        let now = self.world.now();
        while let Some((until, worker)) = self.resting.first().copied()
            && until <= now
        {
            self.resting.pop_first();
            self.free.push_back(worker);
        }
        now
    }

    /// When the next pause of a worker ends.
    fn rested_at(&self) -> Nanos {
        self.resting.first().map_or(Nanos::MAX, |(until, _)| *until)
    }

    /// Waits for an operation to complete, until `until` at most.
    fn wait(&mut self, until: Nanos) -> Result<Option<(Completion, EventKind)>, RunError> {
        let until = match self.world.poll_interval() {
            None => until,
            Some(poll_interval) => until.min(self.world.now() + poll_interval),
        };
        while let Some((at, mut completion)) = self.world.next(until) {
            if let Some(reads) = &mut self.corrupt_reads {
                reads.screen(&mut completion.response);
            }
            let Some(mut completion) = self.continue_operation(completion) else { continue };
            self.note_siblings(&mut completion);
            let kind = self.complete(at, &completion)?;
            return Ok(Some((completion, kind)));
        }
        self.world.failure().map_or(Ok(None), |failure| Err(failure.into()))
    }

    /// Like [`Self::wait`], but `watch` can stop the run meanwhile: simulated nodes may exchange heartbeats for days.
    /// Nothing else happens between the parts of the wait, so the history is the same.
    fn wait_watched(&mut self, until: Nanos, watch: Watch<'_>) -> Result<bool, RunError> {
        let mut part = LONG_WAIT;
        loop {
            let end = until.min(self.world.now().saturating_add(part));
            let messages = self.world.traffic().messages;
            let has_completed = self.wait(end)?.is_some();
            if has_completed
                || end == until
                || self.world.now() < end
                || self.is_told_to_stop(watch)
            {
                return Ok(has_completed);
            }
            if self.world.traffic().messages == messages {
                part = part.saturating_mul(2);
            }
        }
    }

    /// Asks `watch`, and stops the run if it says so.
    fn is_told_to_stop(&mut self, watch: Watch<'_>) -> bool {
        let stops = !watch(self.progress());
        if stops {
            self.stopped_at.get_or_insert(self.recorder.position());
        }
        stops
    }

    /// Sends the next request of an operation that takes several. Returns its completion if there is none.
    fn continue_operation(&mut self, completion: Completion) -> Option<Completion> {
        let Some(locks) = &mut self.locks else { return Some(completion) };
        let Completion { process, response } = completion;
        let worker = process % self.workers.len() as u32;
        let Worker { node, operation, .. } = self.workers[worker as usize];
        match locks.step(worker, operation, response) {
            ControlFlow::Break(response) => Some(Completion { process, response }),
            ControlFlow::Continue(request) => {
                self.world.invoke(process, node, request);
                None
            }
        }
    }

    /// In real time, flushes the history file now and then. Returns whether it did.
    fn save_history(&mut self, now: Nanos) -> Result<bool, RecordError> {
        if self.world.poll_interval().is_none() || now < self.flush_at {
            return Ok(false);
        }
        self.flush_at = now + FLUSH;
        self.recorder.flush()?;
        Ok(true)
    }

    /// Waits until no operation is in flight. If that takes long and the run is stopped, they stay incomplete.
    fn drain(&mut self, watch: Watch<'_>) -> Result<(), RunError> {
        let begun = self.world.now();
        while self.free.len() + self.resting.len() < self.workers.len() {
            self.save_history(self.world.now())?;
            let has_happened = self.wait_watched(Nanos::MAX, watch)?;
            let is_over = match self.world.poll_interval() {
                None => !has_happened,
                Some(_) => self.world.now() - begun > LONG_WAIT && self.is_told_to_stop(watch),
            };
            if is_over {
                break;
            }
        }
        Ok(())
    }

    /// Waits until the world has carried out all changes, and checked their effect.
    fn await_changes(&mut self) -> Result<(), RunError> {
        while self.world.is_applying() {
            self.save_history(self.world.now())?;
            self.wait(Nanos::MAX)?;
        }
        Ok(self.record_healed_faults()?)
    }

    /// The same, but a run that is stopped does not wait for the nodes that Quorate has started, since they end with it.
    fn await_changes_watched(&mut self, watch: Watch<'_>) -> Result<(), RunError> {
        while self.world.is_applying() && self.world.servers().is_some() {
            if self.is_stopped(watch)? {
                return Ok(());
            }
            self.wait(Nanos::MAX)?;
        }
        self.await_changes()
    }

    fn ask(&mut self, now: Nanos) -> Next {
        // A sequence may be longer than the run.
        if self.moments.is_some() && self.nemesis.is_quiet() {
            self.generator.burst(now, 0);
            return if now < self.generator.deadline() { Next::Wait } else { Next::Done };
        }
        let free = self.free.make_contiguous();
        let context = Context { now, free, workers: self.workers.len() as u32 };
        self.generator.next(&context, &mut self.generator_rng)
    }

    /// Begins an operation that was scheduled for `due` on a free worker.
    fn begin(
        &mut self,
        worker: u32,
        node: NodeId,
        operation: Operation,
        due: Nanos,
    ) -> Result<(), RecordError> {
        let taken = match self.free.iter().position(|free| *free == worker) {
            Some(0) => self.free.pop_front(),
            place => place.and_then(|place| self.free.remove(place)),
        };
        taken.expect("only free workers can begin");
        let (group, node) =
            self.groups.as_ref().map_or((None, node), |groups| groups.route(worker, node));
        if self.workers[worker as usize].node != node {
            // Each process uses one node, so that the process of an operation identifies its node.
            self.workers[worker as usize].node = node;
            self.replace_process(worker);
        }
        let process = self.workers[worker as usize].process;
        let begun = self.world.now();
        let call = self.recorder.position() + 1;
        self.workers[worker as usize] = Worker { process, node, operation, due, begun, call };
        self.versions.begin(worker, operation.key);
        self.keys.insert(operation.key);
        if let Action::Transact(transaction) = operation.action {
            self.keys.extend(transaction.other_keys());
        }
        self.name_node(node);
        self.recorder.invoke(begun, process, &operation)?;
        let request = self.locks.as_ref().map_or(operation, |locks| locks.request(operation));
        if let Some(group) = group {
            self.world.set_group(process, group);
        }
        self.world.invoke(process, node, request);
        self.ops += 1;
        Ok(())
    }

    /// Lets the next event of a real cluster name its node.
    #[inline]
    fn name_node(&mut self, node: NodeId) {
        if self.timing.service.has_real_nodes {
            self.recorder.at_node(&self.workload.node_names[usize::from(node)]);
        }
    }

    /// Gives a worker a new process number, which stays the same modulo the number of workers.
    fn replace_process(&mut self, worker: u32) {
        let count = self.workers.len() as u32;
        let Worker { process, node, .. } = &mut self.workers[worker as usize];
        *process += count;
        if *node != NodeAssignment::home(worker, self.workload.config.n) {
            self.elsewhere.insert(*process, *node);
        }
    }

    /// Frees a worker. With a fixed pace, workers are ordered by the scheduled times of their operations, so that slow
    /// ones keep their share.
    fn release(&mut self, worker: u32) {
        if self.workload.clients.pace.is_none() {
            self.free.push_back(worker);
            return;
        }
        let due = self.workers[worker as usize].due;
        let position = self.free.partition_point(|&other| self.workers[other as usize].due <= due);
        self.free.insert(position, worker);
    }

    /// The verdict so far, if the run is checked while it is recorded.
    fn verdict(&self) -> Option<Verdict> {
        let of_values = self.recorder.verdict()?;
        Some(if self.versions.is_contradicted() { Verdict::Invalid } else { of_values })
    }

    fn progress(&self) -> Progress {
        Progress {
            ops: self.ops,
            now: self.world.now(),
            faults: self.faults.now(),
            verdict: self.verdict(),
            stage: self.stage,
        }
    }
}
