//! Gifford's voting (Gifford, "Weighted voting for replicated data", SOSP 1979): version numbers under locks.
//!
//! An operation locks a quorum of replicas, shared for reads and exclusive for writes. A write then stores the value
//! with the next version number at all of them and releases the locks, which is two-phase commit. A replica keeps a
//! granted lock, even through crashes, until it learns the outcome: if the coordinator of a write crashes in between,
//! the register is blocked.

use serde::{Deserialize, Serialize};

use super::prelude::*;
use super::versioned::REUSES_VERSION;

/// Identifies an operation, as the owner of locks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub(super) struct Owner {
    node: NodeId,
    incarnation: u32,
    serial: u32,
}

/// A register and its locks.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub(super) struct Locked {
    stored: Stored,
    holders: Vec<Owner>,
    /// Whether the lock is exclusive.
    is_exclusive: bool,
    /// Counts changes of the value and of locks.
    changes: u64,
}

/// Replaces the content: only its own replica changes it.
impl RegisterState for Locked {
    fn merge(&mut self, other: &Self) -> Self {
        self.clone_from(other);
        other.clone()
    }

    fn covers(&self, other: &Self) -> bool {
        self.changes >= other.changes
    }

    fn value(&self) -> Option<Value> {
        self.stored.value
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Message {
    /// Requests a lock on a register.
    Lock { owner: Owner, key: Key, exclusive: bool },
    /// Grants the lock, with the content of the register.
    Granted { owner: Owner, key: Key, stored: Stored },
    /// Another operation has locked the register.
    Busy { owner: Owner },
    /// Releases the lock. The outcome of a write is stored.
    Release { owner: Owner, key: Key, outcome: Option<Stored> },
    /// The lock is released.
    Released { owner: Owner },
}

/// An operation in progress.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Pending {
    owner: Owner,
    key: Key,
    /// The client and its reply, until it is answered.
    client: Option<(RequestId, ClientReply)>,
    /// The writer and the value of a write.
    write: Option<(u32, Value)>,
    answered: NodeSet,
    latest: Stored,
    stage: Stage,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Stage {
    Locking,
    /// Releasing all locks, with this outcome.
    Releasing(Option<Stored>),
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Gifford {
    incarnation: u32,
    serial: u32,
    registers: Registers<Locked, (NodeId, Message)>,
    pending: Vec<Pending>,
}

/// Messages are repeated this often within an operation's timeout.
const REPEATS: u64 = 8;

impl Machine for Gifford {
    type Message = Message;
    type Record = Locked;

    fn start(node_context: &NodeContext, disk: impl Iterator<Item = (RecordId, Locked)>) -> Self {
        let forgets = node_context.config.is(FORGETS_LOCKS);
        let disk = disk.map(|(slot, mut locked)| {
            locked.holders.retain(|_| !forgets);
            (slot.number as Key, locked)
        });
        Self {
            incarnation: node_context.incarnation,
            serial: 0,
            registers: Registers::new(&node_context.config, disk),
            pending: Vec::new(),
        }
    }

    fn request(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        let (write, reply) = match request.request {
            Request::Read => (None, ClientReply::Unavailable),
            Request::Write(value) => (Some((request.process, value)), ClientReply::Written),
            _ => {
                cx.reply(request.id, ClientReply::Unavailable);
                return;
            }
        };
        self.serial += 1;
        let owner = Owner { node: cx.id(), incarnation: self.incarnation, serial: self.serial };
        let pending = Pending {
            owner,
            key: request.key,
            client: Some((request.id, reply)),
            write,
            answered: NodeSet::EMPTY,
            latest: Stored::default(),
            stage: Stage::Locking,
        };
        pending.ask(cx);
        self.pending.push(pending);
        cx.set_timer(cx.timeout() / REPEATS, 0, repeat(owner));
    }

    fn message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Lock { owner, key, exclusive } => self.lock(from, owner, key, exclusive, cx),
            Message::Release { owner, key, outcome } => self.release(from, owner, key, outcome, cx),
            Message::Granted { owner, key, stored } => self.granted(from, owner, key, stored, cx),
            Message::Busy { owner } => self.busy(owner, cx),
            Message::Released { owner } => self.released(from, owner, cx),
        }
    }

    fn persisted(&mut self, slot: RecordId, locked: Locked, cx: &mut Context<'_, Self>) {
        self.registers.persisted(slot.number as Key, locked, |(to, message)| cx.send(to, message));
    }

    /// Repeats messages that may have been lost, until all locks are released.
    fn timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        let meant = |pending: &&Pending| repeat(pending.owner) == timer;
        if let Some(pending) = self.pending.iter().find(meant) {
            pending.ask(cx);
            cx.set_timer(cx.timeout() / REPEATS, 0, timer);
        }
    }

    fn holds(&self, key: Key) -> Option<Value> {
        self.registers.get(key).value()
    }

    fn kind(message: &Message) -> &'static str {
        match message {
            Message::Lock { .. } => "lock",
            Message::Granted { .. } => "granted",
            Message::Busy { .. } => "busy",
            Message::Release { .. } => "release",
            Message::Released { .. } => "released",
        }
    }
}

fn repeat(owner: Owner) -> Timer {
    Timer { kind: 0, number: owner.serial.into() }
}

impl Pending {
    /// Sends the current request to all replicas that have not answered it.
    fn ask(&self, cx: &mut Context<'_, Gifford>) {
        let Self { owner, key, .. } = *self;
        let message = match self.stage {
            Stage::Locking => Message::Lock { owner, key, exclusive: self.write.is_some() },
            Stage::Releasing(outcome) => Message::Release { owner, key, outcome },
        };
        for node in 0..cx.config().n {
            if !self.answered.contains(node) {
                cx.send(node, message);
            }
        }
    }
}

/// The replica.
impl Gifford {
    fn lock(
        &mut self,
        from: NodeId,
        owner: Owner,
        key: Key,
        exclusive: bool,
        cx: &mut Context<'_, Self>,
    ) {
        let mut locked = self.registers.get(key);
        let granted = Message::Granted { owner, key, stored: locked.stored };
        if !locked.holders.contains(&owner) {
            let exclusive = exclusive && !cx.config().is(SHARED_WRITES);
            let is_shared = !exclusive && cx.config().is(SHARED_READS);
            let is_free =
                locked.holders.is_empty() || is_shared || !(exclusive || locked.is_exclusive);
            if !is_free {
                cx.send(from, Message::Busy { owner });
                return;
            }
            locked.holders.push(owner);
            locked.is_exclusive = exclusive;
            locked.changes += 1;
        }
        self.store(from, key, &locked, granted, cx);
    }

    fn release(
        &mut self,
        from: NodeId,
        owner: Owner,
        key: Key,
        outcome: Option<Stored>,
        cx: &mut Context<'_, Self>,
    ) {
        let mut locked = self.registers.get(key);
        let before = locked.clone();
        locked.holders.retain(|holder| *holder != owner);
        // Replicas outside the quorum store the outcome, too, if it is newer.
        locked.stored = locked.stored.max(outcome.unwrap_or_default());
        if locked != before {
            locked.changes += 1;
        }
        self.store(from, key, &locked, Message::Released { owner }, cx);
    }

    fn store(
        &mut self,
        to: NodeId,
        key: Key,
        locked: &Locked,
        message: Message,
        cx: &mut Context<'_, Self>,
    ) {
        let stores = self.registers.store(key, locked, (to, message));
        if let Some(locked) = stores.persist {
            cx.persist(RecordId { kind: 0, number: key.into() }, locked);
        }
        if stores.acknowledge {
            cx.send(to, message);
        }
    }
}

/// The coordinator.
impl Gifford {
    fn granted(
        &mut self,
        from: NodeId,
        owner: Owner,
        key: Key,
        stored: Stored,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(place) = self.pending.iter().position(|pending| pending.owner == owner) else {
            // A late request has locked a register after the operation was over. After a restart the outcome of the
            // operation is unknown, and the register stays blocked.
            if owner.incarnation == self.incarnation {
                cx.send(from, Message::Release { owner, key, outcome: None });
            }
            return;
        };
        let pending = &mut self.pending[place];
        match pending.stage {
            Stage::Releasing(outcome) => cx.send(from, Message::Release { owner, key, outcome }),
            Stage::Locking => {
                pending.answered.insert(from);
                pending.latest = pending.latest.max(stored);
                self.decide(place, cx);
            }
        }
    }

    /// Decides the outcome once a quorum is locked.
    fn decide(&mut self, place: usize, cx: &mut Context<'_, Self>) {
        let pending = &mut self.pending[place];
        let Pending { latest, answered, write, .. } = *pending;
        match write {
            Some((writer, value)) if cx.config().is_write_quorum(answered) => {
                let bump = u64::from(!cx.config().is(REUSES_VERSION));
                let next = Stored::new(latest.version.counter + bump, writer, value);
                self.let_go(place, Some(next), cx);
            }
            None if cx.config().is_read_quorum(answered) => {
                if let Some((request, _)) = pending.client.take() {
                    cx.reply(request, ClientReply::Value(latest.value));
                }
                self.let_go(place, None, cx);
            }
            _ => {}
        }
    }

    /// Another operation has locked a replica. Gives up at once, to avoid deadlocks.
    fn busy(&mut self, owner: Owner, cx: &mut Context<'_, Self>) {
        let is_meant =
            |pending: &Pending| pending.owner == owner && pending.stage == Stage::Locking;
        let Some(place) = self.pending.iter().position(is_meant) else { return };
        if let Some((request, _)) = self.pending[place].client.take() {
            cx.reply(request, ClientReply::Unavailable);
        }
        self.let_go(place, None, cx);
    }

    fn let_go(&mut self, place: usize, outcome: Option<Stored>, cx: &mut Context<'_, Self>) {
        let pending = &mut self.pending[place];
        pending.stage = Stage::Releasing(outcome);
        pending.answered = NodeSet::EMPTY;
        pending.ask(cx);
    }

    fn released(&mut self, from: NodeId, owner: Owner, cx: &mut Context<'_, Self>) {
        let is_meant = |pending: &Pending| {
            pending.owner == owner && matches!(pending.stage, Stage::Releasing(_))
        };
        let Some(place) = self.pending.iter().position(is_meant) else { return };
        let pending = &mut self.pending[place];
        pending.answered.insert(from);
        if cx.config().is_write_quorum(pending.answered)
            && let Some((request, reply)) = pending.client.take()
        {
            cx.reply(request, reply);
        }
        if pending.answered == NodeSet::first(cx.config().n) {
            self.pending.swap_remove(place);
        }
    }
}

mutants! { MUTANTS:
    SHARED_READS = "shared-reads", Step, "A read can lock a register that a write has locked.";
    SHARED_WRITES = "shared-writes", Step, "A write takes a shared lock instead of an exclusive one.";
    FORGETS_LOCKS = "forgets-locks", Durability, "A replica loses its locks in a restart.";
}

pub(super) type StateMachine = Gifford;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    blocks: true,
    shared: &[],
    mutants: &[mutant::DURABILITY, mutant::REPLICAS, &[REUSES_VERSION], MUTANTS],
    ..ProtocolInfo::register(|config, _| promise(config))
};

fn promise(config: &Configuration) -> Promise {
    if !reads_meet_writes(config) {
        return missed_reads(config);
    }
    if !writes_meet_writes(config) {
        return missed_writes(config);
    }
    Promise::by_quorums(config, &[Pair::ReadWrite, Pair::WriteWrite], "").explained(
        "Every operation locks its quorum, so operations on a register run one at a time. A node \
         that crashes during a write leaves the register blocked.",
        "Gifford, \"Weighted voting for replicated data\", 1979",
    )
}
