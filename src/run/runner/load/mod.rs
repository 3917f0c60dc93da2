//! A run under a load that does not depend on the cluster: operations arrive at given times, whether or not earlier ones
//! have ended. Everything is recorded and checked as in any run, but only the load itself is measured.
//!
//! ```text
//! find the nodes that serve ─▶ open all connections ─▶ write each key ─▶ warm up ─▶ measure ─▶ final reads
//! ```

mod dispatch;
mod failover;
mod loss;
mod preload;
mod routes;

pub use failover::{Failover, Failovers, Repeats, time_failovers};
pub use loss::{LostWrites, count_lost_writes};
pub use preload::{FirstValues, Stall, preload};
pub use routes::Routing;

use std::ops::Range;

use quorate_harness::generator::{Arrival, Arrivals, Function};
use quorate_harness::protocol::{Key, NodeId, NodeSet};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::world::{Traffic, World};
use quorate_workload::Workload;
use rustix::time::{ClockId, clock_gettime};

use self::dispatch::{Batch, Dispatcher, dispatch};
use super::{AnyWorld, RunError, Runner, Watch, ending};
use crate::record::Recorder;
use crate::runner::Run;

/// How often a key is written before the load at most, if that fails.
const ATTEMPTS: usize = 3;
/// The pause between two searches for nodes that serve, as a fraction (1/n) of the timeout.
const PAUSE_SHARE: Nanos = 10;

/// What clients do in a run.
#[derive(Debug, Clone)]
pub struct Load {
    pub arrivals: Arrivals,
    /// The key that the first one of the arrivals stands for. No run has used it, or those after it.
    pub first_key: Key,
    pub first_values: FirstValues,
    pub routing: Routing,
    /// How long to wait for the cluster to serve reads and writes, before the load begins anyway.
    pub ready_timeout: Nanos,
    /// The time between the first writes of two keys.
    pub preload_interval: Nanos,
    /// How long after the last arrival operations are still sent.
    pub grace: Nanos,
}

/// How an operation has ended for its client.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Ended {
    Ok,
    /// A poll has missed a record that was acknowledged so long before. The history shows that for registers.
    Stale(Nanos),
    /// With this error, from the last node that was tried.
    Failed(Box<str>),
    TimedOut,
    /// It still waited for a connection when the run ended.
    Unsent,
}

/// An operation that has ended.
#[derive(Debug, Clone)]
pub struct Served {
    /// The time since its arrival.
    pub latency: Nanos,
    pub node: NodeId,
    pub is_write: bool,
    pub ended: Ended,
}

/// What was measured in a run.
#[derive(Debug)]
pub struct Observed {
    /// One for each arrival.
    pub served: Vec<Served>,
    /// From the end of the warm-up to the last completion, in the time of the history.
    pub window: Range<Nanos>,
    /// The messages of the load, with its warm-up.
    pub traffic: Traffic,
    /// The share of that time for which this thread computed, and the same for the other threads together.
    pub busy: [f64; 2],
    /// Whether the cluster served reads and writes before the load began.
    pub was_ready: bool,
}

/// Runs a load with the clients, the faults and the final reads of a workload.
pub fn offer(
    world: &mut dyn World,
    workload: &Workload,
    load: &Load,
    seed: Seed,
    watch: Watch<'_>,
) -> Result<(Run, Observed), RunError> {
    let mut runner = Runner::new(workload, seed, world, Recorder::new(None));
    runner.clients.initial_value =
        (load.first_values == FirstValues::Preloaded).then_some(preload::PRELOADED);
    let mut clients = Dispatcher::new(load, workload.clients.count, workload.config.n);
    connect(&mut runner, &mut clients, load, watch)?;
    let was_ready = clients.routes.is_complete();
    if load.first_values == FirstValues::Written {
        write_keys(&mut runner, &mut clients, load, watch)?;
    }
    let Arrivals { all, window, .. } = &load.arrivals;
    let batch = Batch {
        arrivals: all,
        nodes: Some(load.routing.nodes),
        limit: window.end.saturating_add(load.grace),
        has_faults: !workload.nemesis.is_empty(),
    };
    let (start, before, cpu) = (runner.world.now(), runner.world.traffic(), cpu_times());
    let served = dispatch(&mut runner, &mut clients, batch, watch)?;
    let (end, after, [thread, process]) = (runner.world.now(), runner.world.traffic(), cpu_times());
    let [thread, process] = [thread - cpu[0], process - cpu[1]];
    let observed = Observed {
        served,
        window: start + window.start..end,
        traffic: Traffic {
            messages: after.messages - before.messages,
            bytes: after.bytes - before.bytes,
            ..Traffic::default()
        },
        busy: [thread, process - thread].map(|time| time / (end - start).max(1) as f64),
        was_ready,
    };
    runner.clients.final_nodes =
        Some(routes::without(clients.routes.proven(false), load.routing.unreachable));
    Ok((ending::end(runner, watch)?.0, observed))
}

/// The CPU time of this thread and of this process, in nanoseconds.
fn cpu_times() -> [f64; 2] {
    [ClockId::ThreadCPUTime, ClockId::ProcessCPUTime]
        .map(clock_gettime)
        .map(|time| time.tv_sec as f64 * SECOND as f64 + time.tv_nsec as f64)
}

/// Tries each shard at each node until all are served, and then uses every connection once.
fn connect(
    runner: &mut Runner<'_, impl AnyWorld>,
    clients: &mut Dispatcher<'_>,
    load: &Load,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    let deadline = runner.world.now().saturating_add(load.ready_timeout);
    let shards = clients.routes.shards();
    loop {
        probe(runner, clients, shards, 0, watch)?;
        if clients.routes.is_complete() || runner.world.now() >= deadline || runner.has_stopped() {
            break;
        }
        runner.be_quiet(runner.workload.sim.timeout / PAUSE_SHARE, watch)?;
    }
    // Simulated connections cost nothing to open.
    if runner.world.poll_interval().is_some() && clients.routes.is_complete() {
        let pool = runner.workload.clients.count.div_ceil(runner.workload.config.n.into());
        // On the same keys, rounds of Paxos would compete, and the nodes that lose would seem to refuse.
        let count = pool.max(shards);
        probe(runner, clients, count, count, watch)?;
    }
    Ok(())
}

/// Sends so many writes at once to each node, and then as many reads. Each node's keys begin `stride` after those of the one before.
fn probe(
    runner: &mut Runner<'_, impl AnyWorld>,
    clients: &mut Dispatcher<'_>,
    count: u32,
    stride: u32,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    let (nodes, keys) = (clients.routes.reachable(), clients.keys());
    for function in [Function::Write, Function::Read] {
        let at = |node: NodeId| {
            let first = u32::from(node) * stride;
            (first..first + count).map(move |key| Arrival {
                due: 0,
                key: key % keys,
                function,
                turn: node,
            })
        };
        let arrivals: Vec<Arrival> = nodes.iter().flat_map(at).collect();
        dispatch(runner, clients, unmeasured(&arrivals, None), watch)?;
        // Connections pause after a refusal.
        let rested_at = runner.clients.resting.last().map_or(0, |(until, _)| *until);
        runner.be_quiet(rested_at.saturating_sub(runner.world.now()), watch)?;
    }
    Ok(())
}

/// Writes each key, so that reads find a value and writes replace one.
fn write_keys(
    runner: &mut Runner<'_, impl AnyWorld>,
    clients: &mut Dispatcher<'_>,
    load: &Load,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    if clients.routes.proven(true).is_empty() {
        return Ok(());
    }
    let mut keys: Vec<Key> = (0..load.arrivals.keys).collect();
    for _ in 0..ATTEMPTS {
        keys = write_once(runner, clients, load, keys, watch)?;
    }
    Ok(())
}

/// Sends one write for each of these keys. Returns the keys whose write was not acknowledged.
fn write_once(
    runner: &mut Runner<'_, impl AnyWorld>,
    clients: &mut Dispatcher<'_>,
    load: &Load,
    keys: Vec<Key>,
    watch: Watch<'_>,
) -> Result<Vec<Key>, RunError> {
    let nodes = clients.routes.reachable();
    let write = |(place, key): (u64, &Key)| Arrival {
        due: place * load.preload_interval,
        key: *key,
        function: Function::Write,
        turn: place as u16,
    };
    let arrivals: Vec<Arrival> = (0..).zip(&keys).map(write).collect();
    let served = dispatch(runner, clients, unmeasured(&arrivals, Some(nodes)), watch)?;
    let is_missing = |(_, served): &(Key, Served)| served.ended != Ended::Ok || !served.is_write;
    Ok(keys.into_iter().zip(served).filter(is_missing).map(|(key, _)| key).collect())
}

fn unmeasured(arrivals: &[Arrival], nodes: Option<NodeSet>) -> Batch<'_> {
    Batch { arrivals, nodes, limit: Nanos::MAX, has_faults: false }
}
