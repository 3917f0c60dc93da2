//! Fails the leader again and again under a steady stream of writes. No write replaces another, so each can be looked for.
//!
//! ```text
//! write ─▶ fail the leader ─▶ write until another node takes writes ─▶ search the others ─▶ heal ─▶ write until all is as before
//! ```

use std::collections::BTreeSet;

use quorate_harness::generator::{Arrival, Function};
use quorate_harness::nemesis::{Fault, FaultAction, FaultKind};
use quorate_harness::protocol::{Key, NodeId, NodeSet};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::world::World;
use quorate_workload::Workload;

use super::dispatch::{Dispatcher, dispatch};
use super::loss::{Missing, count, lasting_writers, search};
use super::{AnyWorld, Ended, Load, RunError, Runner, Watch, unmeasured};
use crate::record::Recorder;
use crate::runner::runbook::await_upkeep;
use crate::runner::{Run, ending, real};

/// For so many client timeouts, writes go on once another node takes them. The cluster also gets that time to settle.
const HOLD: Nanos = 2;
/// After so many timeouts, nobody is expected to take over or to come back. Sentinel waits for 30 s by default.
const WAIT_MOST: Nanos = 120;

/// How a leader fails.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Failover {
    Killed,
    /// From the other nodes, but not from its clients.
    CutOff,
}

impl Failover {
    pub const ALL: [Self; 2] = [Self::Killed, Self::CutOff];

    /// The name used on the command line and in reports.
    pub fn name(self) -> &'static str {
        match self {
            Self::Killed => "leader-killed",
            Self::CutOff => "leader-cut-off",
        }
    }

    /// As a clause.
    pub fn in_words(self, has_leader: bool) -> String {
        let victim = if has_leader { "the leader" } else { "a node" };
        format!("{victim} is {}", if self == Self::Killed { "killed" } else { "cut off" })
    }

    pub fn fault(self) -> &'static FaultKind {
        if self == Self::Killed { &FaultKind::CRASH } else { &FaultKind::PARTITION }
    }

    pub(super) fn of(self, victim: NodeId, n: u16) -> Fault {
        let others = NodeSet::first(n).without(victim);
        let change = match self {
            Self::Killed => FaultAction::Kill { nodes: vec![victim], lose_unsynced: false },
            Self::CutOff => FaultAction::Cut(
                others.iter().flat_map(|other| [(other, victim), (victim, other)]).collect(),
            ),
        };
        Fault::of(self.fault(), change)
    }
}

/// What a run repeats.
#[derive(Debug, Clone, Copy)]
pub struct Repeats {
    pub kind: Failover,
    pub count: u32,
    /// Writes per second. They go to all nodes in turn.
    pub rate: f64,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Failovers {
    /// For each, the longest time between two acknowledged writes.
    pub downtimes: Vec<Nanos>,
    /// Otherwise no other node took writes after the last one, and there were no more.
    pub has_resumed: bool,
    /// How long that was awaited.
    pub waited: Nanos,
    /// Otherwise the nodes failed in turn.
    pub has_leader: bool,
    pub acknowledged: u64,
    /// `None` if the cluster did not serve the reads that this needs.
    pub lost: Option<u64>,
    /// Why fewer failovers were timed than asked for, as a clause.
    pub gap: Option<&'static str>,
}

/// The acknowledged writes of a stream.
#[derive(Debug, Clone)]
pub(super) struct Acks {
    /// By shard: its latest write, and its first through another node than the victim.
    shards: Vec<(Nanos, Option<Nanos>)>,
    longest: Nanos,
    /// The nodes that have taken writes, by shard.
    writers: BTreeSet<(u32, NodeId)>,
    victim: Option<NodeId>,
    /// When the fault had taken effect.
    struck_at: Option<Nanos>,
    hold: Nanos,
}

impl Acks {
    pub(super) fn add(&mut self, key: Key, node: NodeId, begun: Nanos, now: Nanos) {
        let shard = key % self.shards.len() as u32;
        let (latest, resumed_at) = &mut self.shards[shard as usize];
        self.longest = self.longest.max(now.saturating_sub(*latest));
        *latest = now.max(*latest);
        if Some(node) != self.victim && self.struck_at.is_some_and(|at| begun >= at) {
            resumed_at.get_or_insert(now);
        }
        self.writers.insert((shard, node));
    }

    /// Whether the stream may end. Commands take a while to reach a cluster that already runs.
    pub(super) fn is_enough(&mut self, now: Nanos, is_applying: bool) -> bool {
        self.struck_at = self.struck_at.or((!is_applying).then_some(now));
        self.shards.iter().all(|(_, resumed_at)| resumed_at.is_some_and(|at| now >= at + self.hold))
    }

    fn has_resumed(&self) -> bool {
        self.shards.iter().all(|(_, resumed_at)| resumed_at.is_some())
    }
}

/// The writes of a run.
struct Stream<'l> {
    clients: Dispatcher<'l>,
    rate: f64,
    /// The number of writes so far.
    sent: u32,
}

impl Stream<'_> {
    /// Writes until other nodes than the victim have taken writes for a while.
    fn write(
        &mut self,
        runner: &mut Runner<'_, impl AnyWorld>,
        victim: Option<NodeId>,
        watch: Watch<'_>,
    ) -> Result<Acks, RunError> {
        let (timeout, n, shards) =
            (runner.workload.sim.timeout, runner.workload.config.n, self.clients.routes.shards());
        // A search has sent the clients to any node.
        (0..n)
            .cycle()
            .zip(&mut runner.clients.workers)
            .for_each(|(node, worker)| worker.node = node);
        let (first, keys) = (self.sent.next_multiple_of(shards), self.clients.keys());
        let write = |place: u32| Arrival {
            due: (f64::from(place) * SECOND as f64 / self.rate) as Nanos,
            key: (first + place) % keys,
            function: Function::Write,
            turn: ((place / shards) % u32::from(n)) as u16,
        };
        let arrivals: Vec<Arrival> =
            (0..u32::MAX).map(write).take_while(|write| write.due < WAIT_MOST * timeout).collect();
        let acks = Acks {
            shards: vec![(runner.world.now(), None); shards as usize],
            longest: 0,
            writers: BTreeSet::new(),
            victim,
            struck_at: None,
            hold: HOLD * timeout,
        };
        self.clients.acks = Some(acks.clone());
        let batch = super::Batch { limit: WAIT_MOST * timeout, ..unmeasured(&arrivals, None) };
        let served = dispatch(runner, &mut self.clients, batch, watch)?;
        self.sent = first
            + served
                .iter()
                .rposition(|one| one.ended != Ended::Unsent)
                .map_or(0, |last| last as u32 + 1);
        Ok(self.clients.acks.take().unwrap_or(acks))
    }

    /// Heals a fault, and returns whether as many nodes take writes again as did at first. A replaced leader that still takes
    /// them would hide the next downtime.
    fn recover(
        &mut self,
        runner: &mut Runner<'_, impl AnyWorld>,
        fault: &Fault,
        writers: usize,
        watch: Watch<'_>,
    ) -> Result<bool, RunError> {
        fault.undo().map_or(Ok(()), |end| runner.apply(&end))?;
        if let Some(servers) = runner.world.servers() {
            servers.expect_ready();
        }
        await_upkeep(runner, false, watch)?;
        real::record_deferred_faults(runner)?;
        let deadline = runner.world.now() + WAIT_MOST * runner.workload.sim.timeout;
        while runner.world.now() < deadline && !runner.has_stopped() {
            // What a former leader acknowledges now is no part of a failover.
            let acknowledged = self.clients.acknowledged.take();
            let acks = self.write(runner, None, watch)?;
            self.clients.acknowledged = acknowledged;
            if acks.writers.len() == writers && !runner.world.has_several_leaders() {
                return Ok(true);
            }
        }
        Ok(false)
    }
}

/// `load` gives the routing, and the keys of logs.
pub fn time_failovers(
    world: &mut dyn World,
    (workload, load): (&Workload, &Load),
    repeats: Repeats,
    seed: Seed,
    watch: Watch<'_>,
) -> Result<(Run, Failovers), RunError> {
    let (n, waited) = (workload.config.n, WAIT_MOST * workload.sim.timeout);
    // A failover and its recovery take at most four waits.
    let keys =
        (4.0 * f64::from(repeats.count) * repeats.rate * waited as f64 / SECOND as f64) as u32;
    let unused = load.with_unused_keys(keys.clamp(1, 1 << 24));
    let mut runner = Runner::new(workload, seed, world, Recorder::new(None));
    let clients = lasting_writers(&mut runner, workload, [load, &unused], watch)?;
    let mut stream = Stream { clients, rate: repeats.rate, sent: 0 };
    let mut all = Failovers {
        downtimes: Vec::new(),
        has_resumed: true,
        waited,
        has_leader: true,
        acknowledged: 0,
        lost: Some(0),
        gap: None,
    };
    for turn in 0..repeats.count {
        stream.clients.acknowledged = Some(Missing::new());
        let calm = stream.write(&mut runner, None, watch)?;
        if !calm.has_resumed() {
            all.gap =
                Some("no write succeeded even before the fault, so nothing shows what happens");
            break;
        }
        let leader = runner.world.any_leader();
        all.has_leader &= leader.is_some();
        let victim = leader.unwrap_or(n - 1 - (turn % u32::from(n)) as NodeId);
        let fault = repeats.kind.of(victim, n);
        runner.apply(&fault)?;
        let acks = stream.write(&mut runner, Some(victim), watch)?;
        all.has_resumed = acks.has_resumed();
        let mut missing = stream.clients.acknowledged.take().unwrap_or_default();
        all.acknowledged += count(&missing);
        if !all.has_resumed {
            break;
        }
        all.downtimes.push(acks.longest);
        // A new leader never takes back what it lacks. Without one, the victim may still hand its writes on.
        let mut lost = search(&mut runner, &mut missing, NodeSet::first(n).without(victim), watch)?;
        let has_recovered = stream.recover(&mut runner, &fault, calm.writers.len(), watch)?;
        if leader.is_none() {
            lost = search(&mut runner, &mut missing, NodeSet::first(n), watch)?
                .filter(|count| has_recovered || *count == 0);
        }
        // A loss stays one, whatever later searches leave open.
        all.lost = all
            .lost
            .zip(lost)
            .map(|(before, now)| before + now)
            .or(all.lost.max(lost).filter(|count| *count > 0));
        if !has_recovered {
            all.gap = Some("the cluster did not recover in full");
            break;
        }
    }
    let run = ending::end(runner, watch)?.0;
    if run.faults.len() < all.downtimes.len() {
        all.gap = Some("the fault was not seen to take effect");
    }
    Ok((run, all))
}
