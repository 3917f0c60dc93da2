//! A register with a changing membership. Operations are those of Attiya, Bar-Noy and Dolev, over majorities of the
//! members.
//!
//! A joint change ([`Change`]) has three stages, as in RAMBO (Lynch and Shvartsman, DISC 2002) and in Raft's joint
//! consensus (Ongaro and Ousterhout, 2014, section 6). An operation belongs to a stage, and replicas in a later stage
//! reject it:
//!
//! ```text
//! old    majorities of the members
//! joint  majorities of both: entered when a driver collects the registers of a majority of the members
//! new    majorities of the new members: entered when a majority of these has stored the collected registers
//! ```
//!
//! Each write that an old majority has acknowledged is on a member that reports it to the driver when it enters the
//! joint stage. With [`Change::Alone`], nodes switch from old to new independently, and stages are not checked.

mod coordinator;
mod driver;
mod promise;
mod stage;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::protocol::prelude::*;
use crate::support::time::MILLISECOND;
use stage::Stage;

words! {
    /// How the membership changes.
    Change => {
        /// By joint quorums: operations need majorities of both memberships until a majority of the new one has all
        /// registers.
        Joint = "joint",
        /// Each node switches by itself.
        Alone = "alone",
    }
}

settings! { members, |n|
    /// The initial replicas. Default: all nodes.
    pub members: NodeSet = NodeSet::first(n);
    /// The replicas after the change. Default: the same.
    pub new_members: NodeSet = NodeSet::EMPTY;
    /// How the membership changes.
    pub change: Change = Change::Joint;
    /// The minimum delay of the change after the start of a node.
    pub change_after: Nanos = 100 * MILLISECOND;
}

impl Settings {
    /// The replicas after the change.
    fn after(&self) -> NodeSet {
        if self.new_members.is_empty() { self.members } else { self.new_members }
    }
}

pub(super) type StateMachine = Members;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    writes_back: true,
    quorums: &[],
    shared: &[],
    own: Settings::ALL,
    survived: |config| Some(majorities_survive(config)),
    sizes: |_| None,
    ..ProtocolInfo::register(|config, _| promise::promise(config))
};

type Register = (Key, Stored);

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Message {
    /// Reads a register.
    Query { phase: u64, stage: Stage, key: Key },
    /// The content of the register.
    Value { phase: u64, stored: Stored },
    /// Stores a value in a register.
    Store { phase: u64, stage: Stage, key: Key, stored: Stored },
    /// The value is stored.
    Stored { phase: u64 },
    /// The sender is in this later stage.
    LaterStage { stage: Stage },
    /// Asks for all registers, and to enter the joint stage.
    Collect,
    /// All registers.
    Collected(Vec<Register>),
    /// Stores the collected registers.
    Transfer(Vec<Register>),
    /// The registers are stored.
    Transferred,
}

/// A record on disk.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Record {
    Register(Stored),
    Stage(Stage),
}

const REGISTER: u8 = 0;
const STAGE: RecordId = RecordId { kind: 1, number: 0 };

/// An answer that waits for a register, or for the last one of a `Transfer`, to be on disk.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Answer {
    Stored { to: NodeId, phase: u64 },
    Transferred { to: NodeId, transfer: u64 },
}

/// An operation in progress.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Pending {
    request: ClientRequest,
    expires: Option<Nanos>,
    /// The id of the phase in answers. Never reused by the node, not even after a restart.
    phase: u64,
    stage: Stage,
    /// The value to store, and the reply after that; `None` while querying.
    store: Option<(Stored, ClientReply)>,
    answered: NodeSet,
    latest: Stored,
}

/// The progress of a driver with the joint change.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Drive {
    Collecting { from: NodeSet, held: BTreeMap<Key, Stored> },
    Keeping { by: NodeSet, held: Vec<Register> },
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Members {
    stage: Stage,
    /// The stage that is on disk.
    synced: Stage,
    /// Messages to send once the stage is on disk.
    waiting: Vec<(NodeId, Message)>,
    registers: Registers<Stored, Answer>,
    /// The registers that were ever stored here.
    keys: Vec<Key>,
    /// The number of registers of each `Keep` that are not on disk yet.
    transfers: BTreeMap<u64, u32>,
    /// Counts phases and transfers.
    next: u64,
    pending: Vec<Pending>,
    drive: Option<Drive>,
}

/// How often a driver repeats unanswered messages within an operation timeout.
const REPEATS: u64 = 4;

impl Machine for Members {
    type Message = Message;
    type Record = Record;

    fn start(node_context: &NodeContext, disk: impl Iterator<Item = (RecordId, Record)>) -> Self {
        let (mut registers, mut stage) = (Vec::new(), Stage::Old);
        for (slot, record) in disk {
            match record {
                Record::Register(stored) => registers.push((slot.number as Key, stored)),
                Record::Stage(synced) => stage = synced,
            }
        }
        registers.sort_unstable();
        Self {
            stage,
            synced: stage,
            waiting: Vec::new(),
            keys: registers.iter().map(|(key, _)| *key).collect(),
            registers: Registers::new(&node_context.config, registers.into_iter()),
            transfers: BTreeMap::new(),
            next: u64::from(node_context.incarnation) << 40,
            pending: Vec::new(),
            drive: None,
        }
    }

    /// Schedules the change. New members drive a joint one.
    fn begin(&mut self, cx: &mut Context<'_, Self>) {
        let drives = match cx.config().own.members.change {
            Change::Joint => cx.config().own.members.after().contains(cx.id()),
            Change::Alone => true,
        };
        if drives
            && self.stage != Stage::New
            && cx.config().own.members.members != cx.config().own.members.after()
        {
            let after = cx.config().own.members.change_after;
            cx.set_timer(after, cx.timeout(), Timer { kind: 0, number: 0 });
        }
    }

    fn request(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        let now = cx.now;
        self.pending.retain(|pending| pending.expires.is_none_or(|at| at > now));
        if !matches!(request.request, Request::Read | Request::Write(_)) {
            cx.reply(request.id, ClientReply::Unavailable);
            return;
        }
        self.pending.push(Pending {
            request,
            expires: now.checked_add(cx.timeout()),
            phase: 0,
            stage: self.stage,
            store: None,
            answered: NodeSet::EMPTY,
            latest: Stored::default(),
        });
        self.ask(self.pending.len() - 1, cx);
    }

    fn message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Query { phase, stage, key } => {
                if self.answers(from, stage, cx) {
                    let stored = self.registers.get(key);
                    self.send_once_synced(from, Message::Value { phase, stored }, cx);
                }
            }
            Message::Store { phase, stage, key, stored } => {
                if self.answers(from, stage, cx)
                    && self.store(key, &stored, Answer::Stored { to: from, phase }, cx)
                {
                    self.send_once_synced(from, Message::Stored { phase }, cx);
                }
            }
            Message::Value { phase, stored } => self.answered(from, phase, stored, cx),
            Message::Stored { phase } => self.answered(from, phase, Stored::default(), cx),
            Message::LaterStage { stage } => self.enter(stage, cx),
            Message::Collect => {
                if self.answers(from, Stage::Joint, cx) {
                    self.send_once_synced(from, Message::Collected(self.all()), cx);
                }
            }
            Message::Transfer(held) => {
                if self.answers(from, Stage::Joint, cx) {
                    self.transfer(from, held, cx);
                }
            }
            Message::Collected(held) => self.collected(from, held, cx),
            Message::Transferred => self.transferred(from, cx),
        }
    }

    fn persisted(&mut self, slot: RecordId, record: Record, cx: &mut Context<'_, Self>) {
        match record {
            Record::Stage(stage) => {
                self.synced = stage;
                if self.synced == self.stage {
                    self.waiting.drain(..).for_each(|(to, message)| cx.send(to, message));
                }
            }
            Record::Register(stored) => {
                let transfers = &mut self.transfers;
                self.registers.persisted(slot.number as Key, stored, |answer| match answer {
                    Answer::Stored { to, phase } => cx.send(to, Message::Stored { phase }),
                    Answer::Transferred { to, transfer } => {
                        let left = transfers.get_mut(&transfer).map_or(0, |left| {
                            *left -= 1;
                            *left
                        });
                        if left == 0 {
                            transfers.remove(&transfer);
                            cx.send(to, Message::Transferred);
                        }
                    }
                });
            }
        }
    }

    fn timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        if cx.config().own.members.change == Change::Alone {
            self.enter(Stage::New, cx);
            return;
        }
        if self.stage == Stage::New {
            return;
        }
        self.enter(Stage::Joint, cx);
        self.drive(cx);
        cx.set_timer(cx.timeout() / REPEATS, 0, timer);
    }

    fn holds(&self, key: Key) -> Option<Value> {
        self.registers.get(key).value
    }

    fn kind(message: &Message) -> &'static str {
        match message {
            Message::Query { .. } => "query",
            Message::Value { .. } => "value",
            Message::Store { .. } => "store",
            Message::Stored { .. } => "stored",
            Message::LaterStage { .. } => "later-stage",
            Message::Collect => "collect",
            Message::Collected(_) => "collected",
            Message::Transfer(_) => "transfer",
            Message::Transferred => "transferred",
        }
    }
}

/// The replica.
impl Members {
    /// Whether to answer a message of a stage. A node in an earlier stage enters this one first; a node in a later
    /// stage rejects the message.
    fn answers(&mut self, from: NodeId, stage: Stage, cx: &mut Context<'_, Self>) -> bool {
        if cx.config().own.members.change == Change::Alone {
            return true;
        }
        if self.stage > stage {
            self.send_once_synced(from, Message::LaterStage { stage: self.stage }, cx);
            return false;
        }
        self.enter(stage, cx);
        true
    }

    /// Enters a later stage. Pending operations restart their phase in it.
    fn enter(&mut self, stage: Stage, cx: &mut Context<'_, Self>) {
        if stage <= self.stage {
            return;
        }
        self.stage = stage;
        cx.persist(STAGE, Record::Stage(stage));
        if stage == Stage::New {
            self.drive = None;
        }
        if cx.config().own.members.change == Change::Joint {
            for place in 0..self.pending.len() {
                self.pending[place].stage = stage;
                self.ask(place, cx);
            }
        }
    }

    /// Sends a message that depends on the stage once the stage is on disk.
    fn send_once_synced(&mut self, to: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        let is_safe =
            self.synced == self.stage || cx.config().durability() == Durability::AckBeforeSync;
        if is_safe {
            cx.send(to, message);
        } else {
            self.waiting.push((to, message));
        }
    }

    /// Stores a register. Returns whether it is on disk already; otherwise the answer is sent once it is.
    fn store(
        &mut self,
        key: Key,
        stored: &Stored,
        answer: Answer,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        if let Err(place) = self.keys.binary_search(&key) {
            self.keys.insert(place, key);
        }
        let stores = self.registers.store(key, stored, answer);
        if let Some(stored) = stores.persist {
            cx.persist(RecordId { kind: REGISTER, number: key.into() }, Record::Register(stored));
        }
        stores.acknowledge
    }

    fn all(&self) -> Vec<Register> {
        self.keys.iter().map(|key| (*key, self.registers.get(*key))).collect()
    }

    fn transfer(&mut self, from: NodeId, held: Vec<Register>, cx: &mut Context<'_, Self>) {
        let transfer = self.next;
        self.next += 1;
        let mut left = 0;
        for (key, stored) in held {
            left += u32::from(!self.store(
                key,
                &stored,
                Answer::Transferred { to: from, transfer },
                cx,
            ));
        }
        if left == 0 {
            self.send_once_synced(from, Message::Transferred, cx);
        } else {
            self.transfers.insert(transfer, left);
        }
    }
}
