//! The interface between protocols and the worlds that run them: inputs, effects, and the trait of a protocol.

use std::collections::VecDeque;
use std::fmt::Debug;
use std::hash::Hash;
use std::sync::Arc;

use serde::Serialize;
use serde::de::DeserializeOwned;

use super::message::{ClientReply, ClientRequest, RequestId};
use super::registry::{Message, Record};
use super::set::NodeSet;
use super::{Configuration, Key, NodeId, Value};
use crate::support::time::Nanos;

/// An event that a node handles.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Input {
    /// A client has sent a request.
    Request(ClientRequest),
    /// Another node has sent a message.
    Message {
        /// The sender.
        from: NodeId,
        /// The message.
        message: Message,
    },
    /// A record of [`Effect::Persist`] is synced to disk, and so are all earlier ones.
    Persisted {
        /// Its location.
        slot: RecordId,
        /// The record.
        record: Record,
    },
    /// A timer of [`Effect::SetTimer`] has expired.
    Timer(Timer),
}

impl Input {
    /// Moves it out, and leaves one that owns nothing.
    #[inline]
    pub(crate) fn take(&mut self) -> Self {
        std::mem::replace(self, Self::Timer(Timer { kind: 0, number: 0 }))
    }
}

/// An action that the world must perform for a node.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Effect {
    /// Send a message to another node.
    Send {
        /// The receiver.
        to: NodeId,
        /// The message.
        message: Message,
    },
    /// Write a record to disk, replacing the one in the same slot, and report [`Input::Persisted`]. A crash loses a
    /// suffix of the records written, never one in between.
    Persist {
        /// Its location.
        slot: RecordId,
        /// The record.
        record: Record,
    },
    /// Answer a client.
    Reply {
        /// The request that is answered.
        request: RequestId,
        /// The answer.
        reply: ClientReply,
    },
    /// Report [`Input::Timer`] after a delay between `after` and `after + spread`. The world chooses it, since
    /// protocols have no randomness. A crash cancels the timer.
    SetTimer {
        /// The minimum delay, in nanoseconds.
        after: Nanos,
        /// The maximum additional delay, in nanoseconds.
        spread: Nanos,
        /// The timer to report.
        timer: Timer,
    },
}

/// Identifies a record on a node's disk.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, serde::Deserialize,
)]
pub struct RecordId {
    /// The kind of record, as numbered by the protocol.
    pub kind: u8,
    /// The number among records of that kind, often a key.
    pub number: u64,
}

/// Identifies a timer. Timers cannot be cancelled: protocols ignore obsolete ones.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Timer {
    /// The kind of timer, as numbered by the protocol.
    pub kind: u8,
    /// The number among timers of that kind.
    pub number: u64,
}

/// The disk of a node at startup.
pub trait Disk {
    /// All records, in any order.
    fn records(&self) -> impl Iterator<Item = (RecordId, Record)>;
}

/// The identity and settings of a node.
#[derive(Debug, Clone)]
pub struct NodeContext {
    /// The id of the node.
    pub id: NodeId,
    /// The configuration of the cluster.
    pub config: Arc<Configuration>,
    /// The operation timeout in nanoseconds, by the node's clock. The intervals of the node's own timers are fractions
    /// of it.
    pub timeout: Nanos,
    /// The number of earlier starts of this node.
    pub incarnation: u32,
}

/// The role and the log of a node in a protocol with a leader.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct LogStatus {
    /// Whether the node considers itself the leader.
    pub is_leader: bool,
    /// Its term.
    pub term: u64,
    /// The term of the last entry of its log.
    pub last_term: u64,
    /// The index of that entry.
    pub last_index: u64,
    /// The index of the last entry that it knows to be committed.
    pub commit: u64,
}

/// A protocol, as the deterministic state machine of one node.
///
/// The explorer hashes states. It takes every `u16` in them for a node id, so that it can treat states that differ only
/// in the order of symmetric nodes as equal.
pub(super) trait Machine: Clone + Debug + Eq + Hash + 'static {
    /// The messages between nodes.
    type Message: Clone + Debug + Eq + Hash + Serialize + DeserializeOwned;
    /// The records on disk.
    type Record: Clone + Debug + Eq + Hash + Serialize + DeserializeOwned;
    /// Whether nodes do the same regardless of their ids. `false` is always safe.
    const NODES_ARE_ALIKE: bool = false;

    /// Starts a node with these records on its disk.
    fn start(node: &NodeContext, disk: impl Iterator<Item = (RecordId, Self::Record)>) -> Self;
    /// Performs the first actions after a start.
    fn begin(&mut self, _cx: &mut Context<'_, Self>) {}
    /// Handles a client's request.
    fn request(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>);
    /// Handles a message from another node or from this one.
    fn message(&mut self, from: NodeId, message: Self::Message, cx: &mut Context<'_, Self>);
    /// Handles the sync of a record to disk.
    fn persisted(&mut self, slot: RecordId, record: Self::Record, cx: &mut Context<'_, Self>);
    /// Handles an expired timer.
    fn timer(&mut self, _timer: Timer, _cx: &mut Context<'_, Self>) {}

    /// A repair or a compaction has replaced the record of a register on the disk.
    fn overwrite(&mut self, _key: Key, _record: Self::Record) {}

    /// The next requests are those of this group of clients.
    fn serve(&mut self, _group: super::ClientGroup) {}

    /// Drops the operations that this node coordinates, without a reply.
    fn abandon_operations(&mut self) {}

    /// The kind of a message, by which scripts distinguish messages on the same link.
    fn kind(_message: &Self::Message) -> &'static str {
        "message"
    }

    /// Whether a message only repairs replicas, so that no operation waits for its effect.
    fn is_repair(_message: &Self::Message) -> bool {
        false
    }

    /// The reply to a message that has no other effect here, now or later. `None` if it has another effect; `None` is
    /// always safe. If the sender awaits none of the possible replies, it never will.
    fn answer(&self, _message: &Self::Message) -> Option<Self::Message> {
        None
    }

    /// The value of a register at this replica, for diagrams. `None` if there is none, or not a single one.
    fn holds(&self, _key: Key) -> Option<Value> {
        None
    }

    /// The values of a register at this replica, if concurrent ones are kept side by side; otherwise none.
    fn siblings(&self, _key: Key) -> Vec<Value> {
        Vec::new()
    }

    /// The role and the log of this node, if the protocol has a leader. It guides faults, never verdicts.
    fn log_status(&self) -> Option<LogStatus> {
        None
    }

    /// Whether this message can still have an effect here, now or later. `true` is always safe.
    fn awaits(&self, _from: NodeId, _message: &Self::Message) -> bool {
        true
    }
}

/// Converts the messages and records of a machine to those of all protocols, and back if they are its own.
#[derive(Debug)]
pub(super) struct Codec<M: Machine> {
    pub(super) wrap: fn(M::Message) -> Message,
    pub(super) send: fn(&mut Vec<Effect>, NodeId, M::Message),
    pub(super) persist: fn(&mut Vec<Effect>, RecordId, M::Record),
    pub(super) unwrap_record: fn(Record) -> Option<M::Record>,
}

/// The environment of a machine while it handles an input.
pub(super) struct Context<'a, M: Machine> {
    /// The node's own clock, in nanoseconds.
    pub(super) now: Nanos,
    codec: &'static Codec<M>,
    node: &'a NodeContext,
    effects: &'a mut Vec<Effect>,
    to_self: &'a mut VecDeque<M::Message>,
}

impl<M: Machine> Context<'_, M> {
    pub(super) fn id(&self) -> NodeId {
        self.node.id
    }

    pub(super) fn config(&self) -> &Configuration {
        &self.node.config
    }

    pub(super) fn timeout(&self) -> Nanos {
        self.node.timeout
    }

    /// Sends a message. Messages of a node to itself do not use the network.
    #[inline]
    pub(super) fn send(&mut self, to: NodeId, message: M::Message) {
        if to == self.node.id {
            self.to_self.push_back(message);
        } else {
            (self.codec.send)(self.effects, to, message);
        }
    }

    /// Sends a message to each of these nodes, which may include this one.
    pub(super) fn send_each(&mut self, to: NodeSet, message: &M::Message) {
        for to in to.iter() {
            self.send(to, message.clone());
        }
    }

    pub(super) fn persist(&mut self, slot: RecordId, record: M::Record) {
        (self.codec.persist)(self.effects, slot, record);
    }

    #[inline]
    pub(super) fn reply(&mut self, request: RequestId, reply: ClientReply) {
        self.effects.push(Effect::Reply { request, reply });
    }

    /// Sets a timer, see [`Effect::SetTimer`].
    pub(super) fn set_timer(&mut self, after: Nanos, spread: Nanos, timer: Timer) {
        self.effects.push(Effect::SetTimer { after, spread, timer });
    }
}

/// A running machine. Between inputs, `to_self` is empty.
#[derive(Debug, Clone)]
pub(super) struct Running<M: Machine> {
    codec: &'static Codec<M>,
    pub(super) machine: M,
    to_self: VecDeque<M::Message>,
}

impl<M: Machine> Running<M> {
    pub(super) fn start(
        codec: &'static Codec<M>,
        node: &NodeContext,
        now: Nanos,
        disk: &impl Disk,
        effects: &mut Vec<Effect>,
    ) -> Self {
        let records = disk.records();
        let records =
            records.filter_map(|(slot, record)| Some((slot, (codec.unwrap_record)(record)?)));
        let mut running =
            Self { codec, machine: M::start(node, records), to_self: VecDeque::new() };
        running.act(node, now, effects, M::begin);
        running
    }

    pub(super) fn answer(&self, message: &M::Message) -> Option<Message> {
        self.machine.answer(message).map(self.codec.wrap)
    }

    pub(super) fn awaits(&self, from: NodeId, message: &M::Message) -> bool {
        self.machine.awaits(from, message)
    }

    pub(super) fn holds(&self, key: Key) -> Option<Value> {
        self.machine.holds(key)
    }

    pub(super) fn log_status(&self) -> Option<LogStatus> {
        self.machine.log_status()
    }

    /// Lets the machine do something, and then handle its messages to itself.
    #[inline]
    pub(super) fn act(
        &mut self,
        node: &NodeContext,
        now: Nanos,
        effects: &mut Vec<Effect>,
        act: impl FnOnce(&mut M, &mut Context<'_, M>),
    ) {
        let mut cx = Context { now, codec: self.codec, node, effects, to_self: &mut self.to_self };
        act(&mut self.machine, &mut cx);
        while let Some(message) = cx.to_self.pop_front() {
            self.machine.message(node.id, message, &mut cx);
        }
    }
}

impl<M: Machine> PartialEq for Running<M> {
    fn eq(&self, other: &Self) -> bool {
        self.machine == other.machine
    }
}

impl<M: Machine> Eq for Running<M> {}

impl<M: Machine> Hash for Running<M> {
    fn hash<H: std::hash::Hasher>(&self, state: &mut H) {
        self.machine.hash(state);
    }
}
