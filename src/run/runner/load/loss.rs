//! Counts the acknowledged writes that a cluster loses with one node. No write replaces another, so each can be looked for.
//!
//! ```text
//! write ─▶ cut the leader off ─▶ write ─▶ kill it ─▶ search the others ─▶ start it ─▶ search all
//! ```

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use quorate_checker::EventKind;
use quorate_harness::client::{Action, Operation, Response};
use quorate_harness::generator::{Arrival, Arrivals, Function};
use quorate_harness::nemesis::Fault;
use quorate_harness::protocol::{Key, NodeId, NodeSet, Value};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::World;
use quorate_workload::Workload;
use serde::Serialize;

use super::super::phase::Phase;
use super::dispatch::{Batch, Dispatcher, dispatch};
use super::{AnyWorld, Failover, Load, RunError, Runner, Watch, connect, unmeasured, write_keys};
use crate::record::Recorder;
use crate::runner::runbook::{await_upkeep, repair_finally};
use crate::runner::{Run, ending};

/// The number of writes before the node is cut off, and the number while it is.
const WRITES: u32 = 100;
/// The duration of these two parts, in client timeouts.
const TIMEOUTS: [Nanos; 2] = [1, 4];
/// A search ends after so many passes that find nothing new, with a pause of so many timeouts after each.
const FRUITLESS: u32 = 4;
const PAUSE: Nanos = 4;

/// By key, the acknowledged values that no read has returned yet.
pub(super) type Missing = BTreeMap<Key, BTreeSet<Value>>;

/// A count is `None` if the cluster did not serve the reads that it needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
pub struct LostWrites {
    pub acknowledged: u64,
    /// Those that the other nodes do not have.
    pub without_disk: Option<u64>,
    /// Those that are still missing once the node is back with its disk.
    pub after_restart: Option<u64>,
    #[serde(rename = "cut_off_ns")]
    pub cut_off: Nanos,
}

/// One pass, which asks each node for each key that misses a value.
struct Searching<'m> {
    missing: &'m mut Missing,
    /// By key, the nodes that have shown it in full.
    read: &'m mut BTreeMap<Key, NodeSet>,
    left: VecDeque<(NodeId, Operation)>,
    /// By worker.
    sent: BTreeMap<u32, (NodeId, Operation)>,
}

impl Phase for Searching<'_> {
    fn next(&mut self, worker: u32) -> Option<(NodeId, Operation)> {
        let mut left = std::iter::from_fn(|| self.left.pop_front());
        let next = left.find(|(_, read)| !self.missing[&read.key].is_empty())?;
        self.sent.insert(worker, next);
        Some(next)
    }

    fn learn(&mut self, worker: u32, _now: Nanos, kind: EventKind, response: Response) {
        let (node, Operation { key, action }) = self.sent[&worker];
        if kind != EventKind::Ok {
            return;
        }
        if let Response::Value(Some(value)) | Response::ValueAt(Some(value), _) = response {
            self.missing.entry(key).or_default().remove(&value);
        }
        if let (Action::Poll(_), Response::ValueAt(_, offset)) = (action, response) {
            self.left.push_front((node, Operation { key, action: Action::Poll(offset + 1) }));
        } else {
            self.read.entry(key).or_default().insert(node);
        }
    }

    fn goes_on_after(&self, _failure: &Response) -> bool {
        true
    }
}

impl Load {
    /// The same without arrivals, and with so many keys that no run has used.
    pub(super) fn with_unused_keys(&self, keys: u32) -> Self {
        Self {
            arrivals: Arrivals { all: Vec::new(), warm_up: 0, window: 0..0, keys },
            first_key: self.first_key + self.arrivals.keys,
            routing: self.routing.clone(),
            ..*self
        }
    }
}

/// Connects clients whose writes replace nothing: they use a new register each, or append to the logs of `load`.
pub(super) fn lasting_writers<'l>(
    runner: &mut Runner<'_, impl AnyWorld>,
    workload: &Workload,
    [load, unused]: [&'l Load; 2],
    watch: Watch<'_>,
) -> Result<Dispatcher<'l>, RunError> {
    let clients_of = |load| Dispatcher::new(load, workload.clients.count, workload.config.n);
    let mut clients = clients_of(load);
    connect(runner, &mut clients, load, watch)?;
    if Action::read_of(workload.clients.registers.object) == Action::Read {
        return Ok(clients_of(unused));
    }
    write_keys(runner, &mut clients, load, watch)?;
    Ok(clients)
}

/// Fails the leader, or else the last node with clients. `load` gives the routing, and the keys of logs.
pub fn count_lost_writes(
    world: &mut dyn World,
    workload: &Workload,
    load: &Load,
    seed: Seed,
    watch: Watch<'_>,
) -> Result<(Run, LostWrites), RunError> {
    let (n, timeout) = (workload.config.n, workload.sim.timeout);
    let unused = load.with_unused_keys(2 * WRITES);
    let mut runner = Runner::new(workload, seed, world, Recorder::new(None));
    let mut clients = lasting_writers(&mut runner, workload, [load, &unused], watch)?;
    clients.acknowledged = Some(Missing::new());
    write_evenly(&mut runner, &mut clients, load, 0, watch)?;

    let victim = runner.world.any_leader().or(load.routing.nodes.iter().last()).unwrap_or(0);
    let others = NodeSet::first(n).without(victim);
    let [kill, cut] = Failover::ALL.map(|kind| kind.of(victim, n));
    runner.apply(&cut)?;
    await_upkeep(&mut runner, false, watch)?;
    write_evenly(&mut runner, &mut clients, load, 1, watch)?;
    runner.apply(&kill)?;
    await_upkeep(&mut runner, false, watch)?;

    let mut missing = clients.acknowledged.take().unwrap_or_default();
    let acknowledged = count(&missing);
    // The links stay cut, or the kernel would deliver what the dead node had sent.
    let without_disk = search(&mut runner, &mut missing.clone(), others, watch)?;
    [cut, kill].iter().filter_map(Fault::undo).try_for_each(|end| runner.apply(&end))?;
    if let Some(servers) = runner.world.servers() {
        servers.expect_ready();
    }
    await_upkeep(&mut runner, false, watch)?;
    let is_back = runner
        .world
        .servers()
        .and_then(quorate_harness::world::servers::Servers::take_upkeep_error)
        .is_none();
    // A former leader may show its own writes until it learns that it must drop them.
    runner.be_quiet(PAUSE * timeout, watch)?;
    repair_finally(&mut runner, watch)?;
    let after_restart = search(&mut runner, &mut missing, NodeSet::first(n), watch)?
        .filter(|count| is_back || *count == 0);
    let lost =
        LostWrites { acknowledged, without_disk, after_restart, cut_off: TIMEOUTS[1] * timeout };
    Ok((ending::end(runner, watch)?.0, lost))
}

pub(super) fn count(missing: &Missing) -> u64 {
    missing.values().map(|values| values.len() as u64).sum()
}

/// Sends the writes of the first or the second part.
fn write_evenly(
    runner: &mut Runner<'_, impl AnyWorld>,
    clients: &mut Dispatcher<'_>,
    load: &Load,
    part: u32,
    watch: Watch<'_>,
) -> Result<(), RunError> {
    let time = TIMEOUTS[part as usize] * runner.workload.sim.timeout;
    let write = |place: u32| Arrival {
        due: time * Nanos::from(place) / Nanos::from(WRITES),
        key: (part * WRITES + place) % clients.keys(),
        function: Function::Write,
        turn: place as u16,
    };
    let arrivals: Vec<Arrival> = (0..WRITES).map(write).collect();
    let batch = Batch { limit: time, ..unmeasured(&arrivals, Some(load.routing.nodes)) };
    dispatch(runner, clients, batch, watch).map(drop)
}

/// The number of values that none of these nodes returns; `None` if the key of one could not be read.
pub(super) fn search(
    runner: &mut Runner<'_, impl AnyWorld>,
    missing: &mut Missing,
    nodes: NodeSet,
    watch: Watch<'_>,
) -> Result<Option<u64>, RunError> {
    let action = Action::read_of(runner.workload.clients.registers.object);
    let (pause, mut read, mut fruitless) =
        (PAUSE * runner.workload.sim.timeout, BTreeMap::new(), 0);
    while !missing.is_empty() && fruitless < FRUITLESS && !runner.has_stopped() {
        runner.be_quiet(if fruitless > 0 { pause } else { 0 }, watch)?;
        let before = (count(missing), read.len());
        let at = |node| missing.keys().map(move |key| (node, Operation { key: *key, action }));
        let left = nodes.iter().flat_map(at).collect();
        let mut pass = Searching { missing, read: &mut read, left, sent: BTreeMap::new() };
        runner.carry_out(&mut pass, Nanos::MAX, watch)?;
        missing.retain(|_, values| !values.is_empty());
        fruitless = if before == (count(missing), read.len()) { fruitless + 1 } else { 0 };
    }
    // Without a leader, a node that cannot assemble a read quorum may still hold the value.
    let needed = if runner.workload.has_read_quorums() { nodes } else { NodeSet::default() };
    let is_read = |key| read.get(key).is_some_and(|answered| answered.contains_all(needed));
    Ok(missing.keys().all(is_read).then(|| count(missing)))
}
