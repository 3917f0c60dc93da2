//! Chain replication: van Renesse and Schneider, "Chain replication for supporting high throughput and
//! availability", OSDI 2004.
//!
//! Writes enter at the head, the first node, and go down the chain. Entries on the tail's disk are committed, which is
//! reported back up the chain. The tail answers reads. The chain always consists of all nodes: while one of them is
//! down, no write completes, and a restarted node continues with the state on its disk.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

use super::ordered::{
    self, BATCH, Call, Command, DeferredEffect, Entry, ForwardedRequests, Journal, Ledger,
    Position, Record,
};
use super::prelude::*;

/// Ticks per operation timeout.
const TICKS: Nanos = 40;

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Message {
    /// To the head: append this request to the log.
    Propose(Call),
    /// Down the chain: the entries after `before`.
    Down { before: Position, entries: Vec<Entry> },
    /// To itself: the entries up to this index are on disk.
    Synced(u64),
    /// Up the chain: the last index on the sender's disk, and the last committed index.
    Up { synced: u64, committed: u64 },
    /// To the tail: read this register.
    Read { serial: u64, key: Key },
    /// From the tail: the value after `index` entries.
    Value { serial: u64, value: Option<Value>, index: u64 },
}

/// A node of the chain.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Chain {
    ledger: Ledger,
    /// The last index on disk.
    synced: u64,
    /// The last index on the tail's disk.
    committed: u64,
    /// Requests in the head's log that are not yet committed.
    proposed: BTreeSet<(NodeId, u64)>,
    /// The last index on the disk of the next node.
    passed: u64,
    /// Whether entries are in flight to the next node.
    is_busy: bool,
    forwarded: ForwardedRequests,
    journal: Journal<Message>,
    /// The last index that the tail had applied when it last answered this node; `None` if it has not since the node
    /// started. Until this node has applied it too, it may return older values than before.
    seen: Option<u64>,
}

impl Machine for Chain {
    type Message = Message;
    type Record = Record;

    fn start(node_context: &NodeContext, disk: impl Iterator<Item = (RecordId, Record)>) -> Self {
        let ledger = Ledger::recover(disk.map(|(_, record)| record));
        let (synced, committed) = (ledger.log.last().index, ledger.applied());
        Self {
            proposed: ledger.unsettled().collect(),
            ledger,
            synced,
            committed,
            passed: committed,
            is_busy: false,
            forwarded: ForwardedRequests::new(node_context.incarnation),
            journal: Journal::new(node_context.config.durability()),
            seen: None,
        }
    }

    fn begin(&mut self, cx: &mut Context<'_, Self>) {
        self.tick(cx);
        self.synced(self.synced, cx);
    }

    fn request(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        let is_fresh = self.seen.is_some_and(|index| index <= self.ledger.applied());
        let reads_here = cx.config().reads == Reads::Any && is_fresh;
        let reads_here = reads_here || cx.config().is(READS_ANYWHERE);
        if request.request == Request::Read && reads_here {
            let reply = ClientReply::Value(self.ledger.store.read(request.key));
            cx.reply(request.id, reply);
            return;
        }
        let serial = self.forwarded.add(&request);
        self.pass_on(serial, cx);
    }

    fn message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Propose(call) => self.propose(call, cx),
            Message::Down { before, entries } => self.copy(before, entries, cx),
            Message::Synced(index) => self.synced(index, cx),
            Message::Up { synced, committed } => {
                // A node that has lost entries rejects all further ones. Answering it at once would never end.
                self.is_busy &= synced < self.passed;
                self.passed = self.passed.max(synced);
                self.commit_to(committed, cx);
                self.send_down(cx);
            }
            Message::Read { serial, key } => {
                let (value, index) = (self.ledger.store.read(key), self.ledger.applied());
                cx.send(from, Message::Value { serial, value, index });
            }
            Message::Value { serial, value, index } => {
                if let Some(request) = self.forwarded.settle(serial) {
                    self.seen = self.seen.max(Some(index));
                    cx.reply(request.client, ClientReply::Value(value));
                }
            }
        }
    }

    fn persisted(&mut self, _: RecordId, _: Record, cx: &mut Context<'_, Self>) {
        self.journal.saved(cx);
    }

    fn timer(&mut self, _: Timer, cx: &mut Context<'_, Self>) {
        self.tick(cx);
    }

    fn holds(&self, key: Key) -> Option<Value> {
        self.ledger.store.read(key)
    }

    fn kind(message: &Message) -> &'static str {
        match message {
            Message::Propose(_) => "propose",
            Message::Down { .. } => "down",
            Message::Synced(_) => "synced",
            Message::Up { .. } => "up",
            Message::Read { .. } => "read",
            Message::Value { .. } => "value",
        }
    }
}

impl Chain {
    /// Forwards a client's request: reads to the tail, all others to the head.
    fn pass_on(&mut self, serial: u64, cx: &mut Context<'_, Self>) {
        let Some(call) = self.forwarded.call(cx.id(), serial) else { return };
        let call = self.forwarded.attempt(call, cx.config());
        if call.request == Request::Read {
            cx.send(cx.config().n - 1, Message::Read { serial, key: call.key });
        } else {
            cx.send(0, Message::Propose(call));
        }
    }

    /// Appends a request to the log, unless it is there already.
    fn propose(&mut self, call: Call, cx: &mut Context<'_, Self>) {
        if self.ledger.admits(&call, &mut self.proposed) {
            let entry = Entry { term: 0, command: Command::Execute(call) };
            self.copy(self.ledger.log.last(), vec![entry], cx);
        }
    }

    /// Appends entries, and passes them on once they are on disk.
    fn copy(&mut self, before: Position, entries: Vec<Entry>, cx: &mut Context<'_, Self>) {
        for save in self.ledger.follow(before, entries, false).into_iter().flatten() {
            self.journal.save(save, cx);
        }
        let last = self.ledger.log.last().index;
        if cx.config().is(ACKS_UNSYNCED_ENTRIES) {
            cx.send(cx.id(), Message::Synced(last));
        } else {
            self.journal.once_synced(DeferredEffect::Send(cx.id(), Message::Synced(last)), cx);
        }
    }

    fn synced(&mut self, index: u64, cx: &mut Context<'_, Self>) {
        self.synced = self.synced.max(index);
        if cx.id() + 1 == cx.config().n || cx.config().is(COMMITS_BEFORE_TAIL) {
            self.commit_to(self.synced, cx);
        }
        self.send_up(cx);
        self.send_down(cx);
    }

    /// Commits the entries up to `index`.
    fn commit_to(&mut self, index: u64, cx: &mut Context<'_, Self>) {
        if index <= self.committed {
            return;
        }
        self.committed = index;
        for (call, reply) in self.ledger.apply_to(index) {
            self.proposed.remove(&(call.origin, call.serial));
            if let Some(reply) = reply.filter(|_| call.origin == cx.id())
                && let Some(request) = self.forwarded.settle(call.serial)
            {
                cx.reply(request.client, reply);
            }
        }
        if let Some(save) = self.ledger.snapshot_if_due() {
            self.journal.save(save, cx);
        }
        self.send_up(cx);
    }

    fn send_up(&mut self, cx: &mut Context<'_, Self>) {
        let Self { synced, committed, .. } = *self;
        if let Some(previous) = cx.id().checked_sub(1) {
            cx.send(previous, Message::Up { synced, committed });
        }
    }

    /// Sends the next node the synced entries that it lacks, unless some are in flight.
    fn send_down(&mut self, cx: &mut Context<'_, Self>) {
        let is_tail = cx.id() + 1 == cx.config().n;
        if !is_tail && !self.is_busy && self.passed < self.synced {
            self.send_entries(cx);
        }
    }

    fn send_entries(&mut self, cx: &mut Context<'_, Self>) {
        let Some(before) = self.ledger.log.position(self.passed) else { return };
        let entries = self.ledger.log.between(self.passed, self.synced, BATCH);
        self.is_busy = true;
        cx.send(cx.id() + 1, Message::Down { before, entries });
    }

    /// Resends messages that may have been lost.
    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        cx.set_timer(cx.timeout() / TICKS, 0, Timer { kind: 0, number: 0 });
        self.is_busy = false;
        if self.committed < self.synced && cx.id() + 1 < cx.config().n {
            self.send_entries(cx);
        }
        for serial in self.forwarded.tick() {
            if let Some(reply) = self.ledger.store.reply(cx.id(), serial)
                && let Some(request) = self.forwarded.settle(serial)
            {
                cx.reply(request.client, reply);
            } else {
                self.pass_on(serial, cx);
            }
        }
    }
}

mutants! { MUTANTS:
    COMMITS_BEFORE_TAIL = "commits-before-tail", Step, "Each node commits entries once they are on its own disk.";
    READS_ANYWHERE = "reads-anywhere", Step, "Any node answers reads, not only the tail.", if |config| config.reads == Reads::Tail;
    ACKS_UNSYNCED_ENTRIES = "acks-unsynced-entries", Durability, "A node acknowledges entries before they are on disk.";
}

pub(super) type StateMachine = Chain;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    reads: &[Reads::Tail, Reads::Any],
    mutants: &[mutant::DURABILITY, ordered::MUTANTS, MUTANTS],
    // The chain is not reconfigured after a failure.
    survived: |_| Some(Survived { reads: 0, writes: 0 }),
    copies: |config| Some(config.n),
    ..ProtocolInfo::ordered(|config, _| promise(config))
};

fn promise(config: &Configuration) -> Promise {
    const SOURCE: &str = "van Renesse and Schneider 2004";
    if config.reads == Reads::Any && config.n > 1 {
        return Promise::because("any node answers reads")
            .explained(
                "Commits are reported up the chain one node at a time, so nodes before the tail \
                 may return stale values. All nodes apply the same writes in the same order, so a \
                 client that stays with one node has monotonic reads.",
                SOURCE,
            )
            .only(Condition::Sequential, "reads = \"tail\"");
    }
    Promise::because("writes enter at the head, reads are answered at the tail").explained(
        "Every write at the tail is on all nodes, and the tail processes writes and reads in one \
         order. While any node is down or partitioned, no write completes.",
        SOURCE,
    )
}
