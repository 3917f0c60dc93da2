//! The event loop of a node: passes inputs to the state machine and performs its effects.

use std::collections::VecDeque;
use std::future::poll_fn;
use std::time::Duration;

use anyhow::{Context, Result};
use quorate_harness::protocol::{Durability, Effect, Input, Node, NodeContext, NodeId, Timer};
use quorate_harness::support::rng::Rng;
use rand::RngExt as _;
use tokio::sync::mpsc;
use tokio_util::time::DelayQueue;

use super::clock::Clock;
use super::disk::{Disk, Found, Report};
use super::listener::Arrival;
use super::orders::NodeCommand;
use super::peers::Peer;
use super::waiting::Waiting;

/// With this many unsynced records, the node stops reading requests and messages.
const UNSAFE_MAX: u64 = 4096;
/// Most messages and requests handled before the disk and the timers are checked again.
const TOGETHER_MAX: usize = 64;

/// A running node.
pub(super) struct Engine {
    node: Node,
    clock: Clock,
    disk: Disk,
    peers: Vec<Option<Peer>>,
    waiting: Waiting,
    timers: DelayQueue<Timer>,
    rng: Rng,
    /// If replicas acknowledge before they sync: effects that wait until this many records are written, so that a
    /// process crash alone loses nothing that was acknowledged.
    held: VecDeque<(u64, Effect)>,
    holds: bool,
    /// Records passed to the disk, and how many of them are written.
    given: u64,
    written: u64,
    /// An empty vector, kept for reuse.
    effects: Vec<Effect>,
}

impl Engine {
    /// Starts a node from its disk. `rng` randomizes its timers.
    pub(super) fn start(
        node_context: NodeContext,
        (disk, found): (Disk, Found),
        clock: Clock,
        peers: Vec<Option<Peer>>,
        rng: Rng,
    ) -> Self {
        let timeout = Duration::from_nanos(node_context.timeout);
        let waiting = Waiting::new(node_context.id, node_context.incarnation, timeout);
        let holds = node_context.config.durability == Durability::AckBeforeSync;
        let mut effects = Vec::new();
        let node = Node::start(node_context, clock.now(), &found, &mut effects);
        let mut engine = Self {
            node,
            clock,
            disk,
            peers,
            waiting,
            timers: DelayQueue::new(),
            rng,
            held: VecDeque::new(),
            holds,
            given: 0,
            written: 0,
            effects: Vec::new(),
        };
        engine.perform(effects);
        engine
    }

    /// Runs until `stop` completes, or the disk fails.
    pub(super) async fn run(
        mut self,
        mut arrivals: mpsc::Receiver<Arrival>,
        mut orders: Option<mpsc::Receiver<NodeCommand>>,
        stop: impl Future<Output = ()>,
    ) -> Result<()> {
        let mut batch = Vec::new();
        tokio::pin!(stop);
        loop {
            tokio::select! {
                biased;
                () = &mut stop => break,
                report = self.disk.report() => self.take_report(report)?,
                Some(timer) = poll_fn(|cx| self.timers.poll_expired(cx)), if !self.timers.is_empty() => {
                    self.give(Input::Timer(timer.into_inner()));
                }
                order = next_order(&mut orders) => match order {
                    Some(order) => self.obey(order),
                    None => break,
                },
                count = arrivals.recv_many(&mut batch, TOGETHER_MAX),
                    if self.disk.unsafe_count() < UNSAFE_MAX =>
                {
                    if count == 0 {
                        break;
                    }
                    batch.drain(..).for_each(|arrival| self.take_in(arrival));
                }
            }
        }
        self.disk.close();
        Ok(())
    }

    fn take_in(&mut self, arrival: Arrival) {
        let input = match arrival {
            Arrival::Message(from, message) => Input::Message { from, message },
            Arrival::WireRequest(ask, answers) => Input::Request(self.waiting.begin(ask, answers)),
        };
        self.give(input);
    }

    fn take_report(&mut self, report: Report) -> Result<()> {
        match report {
            Report::Written(count) => {
                self.written = count;
                while self.held.front().is_some_and(|(needs, _)| *needs <= count)
                    && let Some((_, effect)) = self.held.pop_front()
                {
                    self.tell(effect);
                }
            }
            Report::Safe(records) => {
                for (slot, record) in records {
                    self.give(Input::Persisted { slot, record });
                }
            }
            Report::Failed(error) => return Err(error).context("the disk failed"),
        }
        Ok(())
    }

    fn obey(&mut self, order: NodeCommand) {
        tracing::info!(%order, "order received");
        match order {
            NodeCommand::Clock(offset) => self.clock.set_offset(offset),
            NodeCommand::DiskFull(is_full) => self.disk.set_full(is_full),
            NodeCommand::DiskSlowness(factor) => self.disk.set_slowness(factor),
        }
    }

    fn give(&mut self, input: Input) {
        let mut effects = std::mem::take(&mut self.effects);
        self.node.handle(self.clock.now(), input, &mut effects);
        self.perform(effects);
    }

    /// Performs the effects of the node, and keeps the vector for reuse.
    fn perform(&mut self, mut effects: Vec<Effect>) {
        for effect in effects.drain(..) {
            match effect {
                Effect::Persist { slot, record } => self.given = self.disk.write(slot, record),
                Effect::SetTimer { after, spread, timer } => {
                    let after = after + self.rng.random_range(0..=spread);
                    self.timers.insert(timer, Duration::from_nanos(after));
                }
                effect if self.holds && self.written < self.given => {
                    self.held.push_back((self.given, effect));
                }
                effect => self.tell(effect),
            }
        }
        self.effects = effects;
    }

    /// Sends a message to a peer or a response to a client.
    fn tell(&mut self, effect: Effect) {
        match effect {
            Effect::Send { to, message } => {
                if let Some(peer) = self.peer(to) {
                    peer.send(message);
                }
            }
            Effect::Reply { request, reply } => self.waiting.answer(request, reply),
            Effect::Persist { .. } | Effect::SetTimer { .. } => {
                unreachable!("`perform` handles these")
            }
        }
    }

    fn peer(&self, to: NodeId) -> Option<&Peer> {
        self.peers.get(usize::from(to))?.as_ref()
    }
}

/// The next order; pending forever if the node is not supervised. `None` if the harness has exited.
async fn next_order(orders: &mut Option<mpsc::Receiver<NodeCommand>>) -> Option<NodeCommand> {
    match orders {
        Some(orders) => orders.recv().await,
        None => std::future::pending().await,
    }
}
