//! Hands operations to connections as they arrive. Each node has a pool of connections, and a queue of the operations
//! that wait for one. A latency counts from the arrival, so it includes that wait.

use std::collections::VecDeque;

use quorate_checker::EventKind;
use quorate_harness::client::{Action, KnownError, Operation, Response, Version, classify};
use quorate_harness::generator::{Arrival, Function, Writers};
use quorate_harness::object::Drawn;
use quorate_harness::protocol::{Key, NodeId, NodeSet};
use quorate_harness::support::time::Nanos;
use quorate_harness::world::{Completion, World};

use super::failover::Acks;
use super::loss::Missing;
use super::preload::{FirstValues, PRELOADED};
use super::routes::Routes;
use super::{Ended, Load, Served};
use crate::runner::{AnyWorld, RunError, Runner, Watch, Worker};

/// Operations to carry out.
#[derive(Debug, Clone, Copy)]
pub(super) struct Batch<'a> {
    /// With times from the start of the batch.
    pub(super) arrivals: &'a [Arrival],
    /// The nodes that get them; `None` if the turn of each is its node.
    pub(super) nodes: Option<NodeSet>,
    /// When operations that still wait for a connection are given up.
    pub(super) limit: Nanos,
    /// Whether the faults of the workload happen meanwhile.
    pub(super) has_faults: bool,
}

/// An operation in progress.
#[derive(Debug, Clone, Copy)]
struct Job {
    /// Its place in the batch.
    place: usize,
    /// What is left to do.
    arrival: Arrival,
    is_write: bool,
    /// The nodes that have not refused it.
    nodes: NodeSet,
}

/// What has been written to a key.
#[derive(Debug, Clone, Copy, Default)]
struct Written {
    drawn: Drawn,
    /// For a log, the number of records up to the last acknowledged one, and when that was acknowledged.
    length: Version,
    at: Nanos,
}

/// The state of the clients, which lasts from one batch to the next.
#[derive(Debug)]
pub(super) struct Dispatcher<'l> {
    load: &'l Load,
    pub(super) routes: Routes<'l>,
    written: Vec<Written>,
    /// By node.
    queues: Vec<VecDeque<Job>>,
    /// By worker, its job and the time that its key was last written before it began.
    jobs: Vec<Option<(Job, Nanos)>>,
    /// By node, the number of connections without a job.
    idle: Vec<u32>,
    /// The nodes whose last operation has timed out.
    silent: NodeSet,
    /// By place in the batch.
    served: Vec<Served>,
    /// The number of operations that have arrived and not ended.
    open: usize,
    /// The acknowledged writes, if they are collected.
    pub(super) acknowledged: Option<Missing>,
    /// Set while writes only go on until a failover is over.
    pub(super) acks: Option<Acks>,
    /// The keys whose preloading had an unknown outcome.
    pub(super) unsettled: Vec<Key>,
    /// The response to the last preloading write that was not acknowledged.
    pub(super) last_failure: Option<Response>,
}

impl<'l> Dispatcher<'l> {
    pub(super) fn new(load: &'l Load, workers: u32, n: u16) -> Self {
        let pool = |node: u32| (workers + u32::from(n) - 1 - node) / u32::from(n);
        Self {
            load,
            routes: Routes::new(&load.routing, load.arrivals.keys),
            written: vec![Written::default(); load.arrivals.keys as usize],
            queues: vec![VecDeque::new(); n.into()],
            jobs: vec![None; workers as usize],
            idle: (0..n.into()).map(pool).collect(),
            silent: NodeSet::EMPTY,
            served: Vec::new(),
            open: 0,
            acknowledged: None,
            acks: None,
            unsettled: Vec::new(),
            last_failure: None,
        }
    }

    /// The number of keys.
    pub(super) fn keys(&self) -> u32 {
        self.load.arrivals.keys
    }

    /// Queues a job at a node. False if none is left.
    fn enqueue(&mut self, job: Job, is_new: bool) -> bool {
        let Arrival { key, function, turn, due } = job.arrival;
        let is_write = matches!(function, Function::Write | Function::Cas);
        let nodes = self.load.routing.preferred(self.load.first_key + key, job.nodes);
        let Some(node) = self.routes.choose(key, is_write, nodes, turn, due) else { return false };
        let queue = &mut self.queues[usize::from(node)];
        if is_new {
            queue.push_back(job);
        } else {
            queue.push_front(job);
        }
        true
    }

    fn end(&mut self, job: Job, node: NodeId, now: Nanos, ended: Ended) {
        let latency = now.saturating_sub(job.arrival.due);
        self.served[job.place] = Served { latency, node, is_write: job.is_write, ended };
        self.open -= 1;
    }

    /// Ends the queued jobs of a node that have arrived before a time.
    fn give_up(&mut self, node: NodeId, before: Nanos, now: Nanos) {
        let ended = if self.silent.contains(node) { Ended::TimedOut } else { Ended::Unsent };
        let index = usize::from(node);
        while let Some(job) =
            self.queues[index].front().copied().filter(|job| job.arrival.due < before)
        {
            self.queues[index].pop_front();
            self.end(job, node, now, ended.clone());
        }
    }

    /// Whether the next arrival will have to wait, wherever it goes.
    fn is_backlogged(&self) -> bool {
        let has_queue = |node: NodeId| !self.queues[usize::from(node)].is_empty();
        let serving = self.routes.serving;
        !serving.is_empty() && self.load.routing.groups.len() == 1 && serving.iter().all(has_queue)
    }
}

/// Carries out a batch. Returns how each of its operations has ended.
pub(super) fn dispatch(
    runner: &mut Runner<'_, impl AnyWorld>,
    clients: &mut Dispatcher<'_>,
    batch: Batch<'_>,
    watch: Watch<'_>,
) -> Result<Vec<Served>, RunError> {
    let unsent = Served { latency: 0, node: 0, is_write: false, ended: Ended::Unsent };
    clients.served = vec![unsent; batch.arrivals.len()];
    let (start, mut next) = (runner.world.now(), 0);
    let mut limit = start.saturating_add(batch.limit);
    while (next < batch.arrivals.len() || clients.open > 0) && !runner.is_stopped(watch)? {
        let now = runner.world.now();
        if batch.has_faults && runner.inject(now)? {
            continue;
        }
        if clients.acks.as_mut().is_some_and(|acks| acks.is_enough(now, runner.world.is_applying()))
        {
            next = batch.arrivals.len();
        }
        while let Some(arrival) = batch.arrivals.get(next).filter(|one| start + one.due <= now) {
            let nodes = match batch.nodes {
                Some(nodes) => clients.routes.allowed(nodes, arrival.turn),
                None => std::iter::once(arrival.turn).collect(),
            };
            let arrival = Arrival { due: start + arrival.due, ..*arrival };
            let job =
                Job { place: next, arrival, is_write: arrival.function != Function::Read, nodes };
            clients.open += usize::from(clients.enqueue(job, true));
            next += 1;
        }
        for node in 0..runner.workload.config.n {
            send_queued(runner, clients, node)?;
            if now >= limit {
                clients.give_up(node, Nanos::MAX, now);
            }
        }
        if now >= limit {
            limit = Nanos::MAX;
        }
        if next == batch.arrivals.len() && clients.open == 0 {
            break;
        }
        // Waking up for an arrival that only joins a queue would waste the time of a client that is short of it.
        let arrival = batch.arrivals.get(next).filter(|_| !clients.is_backlogged());
        let times = [
            arrival.map(|arrival| start + arrival.due),
            runner.nemesis.next_at().filter(|_| batch.has_faults),
            runner.world.poll_interval().map(|interval| now + interval),
        ];
        let until =
            times.into_iter().flatten().fold(limit.min(runner.clients.rested_at()), Nanos::min);
        match runner.world.next(until) {
            Some((at, mut completion)) => {
                runner.recorder.corrupt.number_in(&mut completion.response);
                receive(runner, clients, at, &completion)?;
            }
            None => runner.world.failure().map_or(Ok(()), Err)?,
        }
    }
    Ok(std::mem::take(&mut clients.served))
}

/// Sends the queued jobs of a node, as far as it has idle connections. The one used last is the first choice.
fn send_queued(
    runner: &mut Runner<'_, impl AnyWorld>,
    clients: &mut Dispatcher<'_>,
    node: NodeId,
) -> Result<(), RunError> {
    let (index, settings) = (usize::from(node), runner.workload.clients.registers);
    while clients.idle[index] > 0
        && let Some(mut job) = clients.queues[index].front().copied()
        && let Some(mut place) = runner
            .clients
            .free
            .iter()
            .rposition(|worker| runner.clients.workers[*worker as usize].node == node)
    {
        clients.queues[index].pop_front();
        let key = clients.load.first_key + job.arrival.key;
        if settings.writers == Writers::One && job.is_write {
            let writer = key % runner.clients.workers.len() as u32;
            match runner.clients.free.iter().position(|worker| *worker == writer) {
                Some(own) => place = own,
                // Only one client may write a key, and that one is busy.
                None => (job.arrival.function, job.is_write) = (Function::Read, false),
            }
        }
        let (written, rng) =
            (&mut clients.written[job.arrival.key as usize], &mut runner.generator_rng);
        let action = match (job.arrival.function, Action::read_of(settings.object)) {
            // A consumer that keeps up asks for the newest record.
            (Function::Read | Function::ReadModifyWrite, Action::Poll(_)) => {
                Action::Poll((written.length - 1).max(0))
            }
            (Function::Read | Function::ReadModifyWrite, read) => read,
            (Function::Write, _) if clients.load.first_values == FirstValues::Preloading => {
                Action::Write(PRELOADED)
            }
            (Function::Write, _) => {
                Action::write_of(settings.object, written.drawn.new_value(settings.values, rng))
            }
            (Function::Cas, _) => Action::Cas {
                expected: written.drawn.old_value(settings.values, rng),
                new: written.drawn.new_value(settings.values, rng),
            },
        };
        let Some(worker) = runner.clients.free.remove(place) else { break };
        // `begin` searches from the front.
        runner.clients.free.push_front(worker);
        let node = runner.clients.workers[worker as usize].node;
        clients.jobs[worker as usize] = Some((job, written.at));
        clients.idle[usize::from(node)] -= 1;
        runner.begin(worker, node, Operation { key, action }, job.arrival.due)?;
    }
    Ok(())
}

/// Records a completion, and ends its job or queues the rest of it.
fn receive(
    runner: &mut Runner<'_, impl AnyWorld>,
    clients: &mut Dispatcher<'_>,
    now: Nanos,
    completion: &Completion,
) -> Result<(), RunError> {
    let worker = completion.process as usize % runner.clients.workers.len();
    let (Worker { node, operation, begun, .. }, response) =
        (runner.clients.workers[worker], &completion.response);
    let kind = runner.complete(now, completion)?;
    let Some((mut job, written_at)) = clients.jobs[worker].take() else { return Ok(()) };
    clients.idle[usize::from(node)] += 1;
    clients.silent = clients.silent.without(node);
    let Arrival { key, function, .. } = job.arrival;
    let is_write = matches!(function, Function::Write | Function::Cas);
    let is_missing = match response {
        Response::Value(None) => matches!(operation.action, Action::Poll(_)),
        Response::Error(error) => error.name() == KnownError::BEYOND_THE_END,
        _ => false,
    };
    let has_answer =
        kind == EventKind::Ok || is_missing || matches!(response, Response::Differs(_));
    let is_refused = !has_answer && kind == EventKind::Fail && *response != Response::TimedOut;
    if has_answer || is_refused {
        clients.routes.learn(key, is_write, node, has_answer, now);
    }
    if let (Some(all), Action::Write(value) | Action::Send(value), EventKind::Ok) =
        (&mut clients.acknowledged, operation.action, kind)
    {
        all.entry(operation.key).or_default().insert(value);
    }
    if let Some(acks) = clients.acks.as_mut().filter(|_| kind == EventKind::Ok) {
        acks.add(key, node, begun, now);
    }
    if kind != EventKind::Ok && operation.action == Action::Write(PRELOADED) {
        clients.unsettled.extend((kind == EventKind::Info).then_some(operation.key));
        clients.last_failure = Some(response.clone());
    }
    let written = &mut clients.written[key as usize];
    if let (Action::Send(_), EventKind::Ok) = (operation.action, kind) {
        let offset =
            if let Response::WrittenAt(offset) = response { *offset } else { written.length };
        (written.length, written.at) = (written.length.max(offset + 1), now);
    }
    let ended = if has_answer && function == Function::ReadModifyWrite {
        job.arrival.function = Function::Write;
        clients.enqueue(job, false);
        return Ok(());
    } else if is_missing && written_at > 0 {
        Ended::Stale(begun.saturating_sub(written_at))
    } else if has_answer {
        Ended::Ok
    } else if *response == Response::TimedOut {
        Ended::TimedOut
    } else {
        job.nodes = job.nodes.without(node);
        if is_refused && clients.enqueue(job, false) {
            return Ok(());
        }
        Ended::Failed(classify(&operation, response).error.unwrap_or("error").into())
    };
    let has_timed_out = ended == Ended::TimedOut;
    clients.end(job, node, now, ended);
    if has_timed_out {
        // A driver would not let these wait for that node any longer either.
        clients.silent.insert(node);
        clients.give_up(node, now.saturating_sub(runner.workload.sim.timeout), now);
    }
    Ok(())
}
