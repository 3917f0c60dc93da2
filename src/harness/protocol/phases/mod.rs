//! Protocols that execute an operation in phases. In each, the coordinator sends a request to the replicas and
//! continues when enough of them have answered. A protocol defines the requests, how many answers suffice, and the next
//! step ([`Phased`]); replicas, messages and the gathering of quorums are shared.

mod client;
mod coordinator;
mod message;
mod participants;

use std::collections::VecDeque;
use std::fmt::Debug;
use std::hash::Hash;

use super::ClientGroup;
use super::entropy::{self, Entropy};
use crate::protocol::prelude::*;
use client::OwnClient;
use message::{Message, OpId, Question};
use participants::{Need, Participants};

/// What distinguishes one protocol in phases from another.
pub(super) trait Phased: Clone + Debug + Eq + Hash + 'static {
    /// The content of a register.
    type State: RegisterState;
    /// The state of an operation.
    type Goal: Clone + Debug + Eq + Hash;

    fn start(node_context: &NodeContext) -> Self;
    /// The first phase of a read.
    fn read(&mut self) -> (Self::Goal, Phase<Self::State>);
    /// The first phase of a write. `now` is the node's own clock.
    fn write(&mut self, now: Nanos, writer: u32, value: Value) -> (Self::Goal, Phase<Self::State>);
    /// The first phase of an update of a counter or set; `None` if the protocol has none.
    fn change(&mut self, _key: Key, _request: Request) -> Option<(Self::Goal, Phase<Self::State>)> {
        None
    }
    /// Tells a new operation the id of its request.
    fn identify(_config: &Configuration, _goal: &mut Self::Goal, _id: RequestId) {}
    /// The next step after another answer.
    fn go_on(
        &mut self,
        config: &Configuration,
        goal: &mut Self::Goal,
        gathered: &Gathered<Self::State>,
    ) -> Next<Self::State>;
}

/// The request of a phase.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) enum Phase<H> {
    /// Read the register.
    Query,
    /// Read the register, but only the version from other nodes.
    Digest,
    /// Store this.
    Store(H),
}

/// What a coordinator does next.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(super) enum Next<H> {
    /// Wait for more answers.
    Wait,
    /// Start another phase.
    Phase(Phase<H>),
    /// Answer the client.
    Reply(ClientReply),
    /// Answer the client, and send this to stale replicas.
    ReplyAndRepair(ClientReply, H),
}

type Found<H> = Vec<(NodeId, H)>;

/// The answers of a phase.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct Gathered<H> {
    /// The nodes that have answered.
    pub(super) nodes: NodeSet,
    /// The content from all answers, merged.
    pub(super) merged: H,
    /// The content from each answer.
    pub(super) found: Found<H>,
    need: Need,
    participants: Participants,
    client: Option<Box<OwnClient>>,
}

impl<H> Gathered<H> {
    /// Whether these answers suffice: the quorum that the phase needs, unless the configuration has another rule.
    pub(super) fn is_enough(&self, config: &Configuration) -> bool {
        let own = self.client.as_ref().and_then(|client| client.is_enough(self.need, self.nodes));
        own.unwrap_or_else(|| {
            participants::is_enough(config, self.need, self.participants, self.nodes)
        })
    }
}

/// The maximum number of comparisons between replicas per operation timeout.
const COMPARISONS: u64 = 4;
/// A node is suspected of being down if it does not answer within the operation timeout divided by this.
const SUSPICION_SHARE: u64 = 20;

/// Compare registers with another replica.
const COMPARE: u8 = 0;
/// Nodes that have not answered a phase are late.
const LATE: u8 = 1;
/// The client of an operation retries.
const RETRY: u8 = 2;

/// An operation in progress.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Pending<P: Phased> {
    serial: u64,
    request: RequestId,
    key: Key,
    is_write: bool,
    goal: P::Goal,
    phase: Phase<P::State>,
    /// Counts phases.
    phases: u32,
    gathered: Gathered<P::State>,
}

impl<H> Phase<H> {
    fn question(&self) -> Question {
        match self {
            Self::Digest => Question::Digest,
            Self::Query => Question::Query,
            Self::Store(_) => Question::Store,
        }
    }
}

/// The state machine of a protocol in phases: a replica and a coordinator. A crash loses the operations of the
/// coordinator, which then remain unanswered.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct Phases<P: Phased> {
    protocol: P,
    registers: Registers<P::State, (NodeId, OpId)>,
    /// The hash tree of the registers, if anti-entropy is on.
    entropy: Option<Entropy>,
    /// The nodes suspected of being down.
    suspects: NodeSet,
    next_serial: u64,
    slots: Vec<Option<Pending<P>>>,
    /// Empty slots, each with the memory for the answers of its next operation.
    free: Vec<(u32, Found<P::State>)>,
    /// Operations by the time at which they expire.
    expiry: VecDeque<(Nanos, OpId)>,
    /// The group of the client whose request comes next, in a runbook that has groups.
    group: Option<ClientGroup>,
}

impl<P: Phased> Machine for Phases<P> {
    type Message = Message<P::State>;
    type Record = P::State;

    const NODES_ARE_ALIKE: bool = true;

    fn start(node_context: &NodeContext, disk: impl Iterator<Item = (RecordId, P::State)>) -> Self {
        let disk: Vec<(Key, P::State)> =
            disk.map(|(slot, state)| (slot.number as Key, state)).collect();
        let keys: Vec<Key> = disk.iter().map(|(key, _)| *key).collect();
        let registers = Registers::new(&node_context.config, disk.into_iter());
        let entropy = node_context.config.anti_entropy.then(|| {
            let mut entropy = Entropy::default();
            for key in keys {
                entropy.changed(key, &registers.get(key));
            }
            entropy
        });
        Self {
            protocol: P::start(node_context),
            registers,
            entropy,
            suspects: NodeSet::EMPTY,
            next_serial: if node_context.config.is(REUSES_OPERATION_IDS) {
                0
            } else {
                u64::from(node_context.incarnation) << 40
            },
            slots: Vec::new(),
            free: Vec::new(),
            expiry: VecDeque::new(),
            group: None,
        }
    }

    fn begin(&mut self, cx: &mut Context<'_, Self>) {
        if self.entropy.is_some() {
            let after = cx.timeout() / COMPARISONS;
            cx.set_timer(after, after, Timer { kind: COMPARE, number: 0 });
        }
    }

    fn request(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        self.forget_expired(cx.now);
        let first = match request.request {
            Request::Read => Some(self.protocol.read()),
            Request::Write(value) => Some(self.protocol.write(cx.now, request.process, value)),
            // Compare-and-set requires consensus, which registers cannot provide.
            other => self.protocol.change(request.key, other),
        };
        let Some((mut goal, phase)) = first else {
            cx.reply(request.id, ClientReply::Unavailable);
            return;
        };
        P::identify(cx.config(), &mut goal, request.id);
        let (slot, found) = self.free.pop().unwrap_or_else(|| {
            self.slots.push(None);
            (self.slots.len() as u32 - 1, Vec::new())
        });
        let op = OpId { serial: self.next_serial, slot };
        self.next_serial += 1;
        let client = OwnClient::of(self.group, request, cx.config(), cx.id());
        self.slots[slot as usize] = Some(Pending {
            serial: op.serial,
            request: request.id,
            key: request.key,
            is_write: request.request != Request::Read,
            goal,
            phase: Phase::Query,
            phases: 0,
            gathered: Gathered { found, client, ..Gathered::default() },
        });
        if let Some(at) = cx.now.checked_add(cx.timeout()) {
            self.expiry.push_back((at, op));
        }
        self.ask(op, phase, cx);
        self.plan_retry(op, cx);
    }

    fn serve(&mut self, group: ClientGroup) {
        self.group = Some(group);
    }

    fn message(&mut self, from: NodeId, message: Self::Message, cx: &mut Context<'_, Self>) {
        self.suspects = self.suspects.without(from);
        match message {
            Message::Query { op, .. } if cx.config().is_byzantine(cx.id()) => {
                cx.send(
                    from,
                    Message::Value {
                        op,
                        state: P::State::byzantine_reply(cx.config().byzantine_replies),
                    },
                );
            }
            Message::Store { op, .. } | Message::Repair { op, .. }
                if cx.config().is_byzantine(cx.id()) =>
            {
                cx.send(from, Message::Stored { op });
            }
            Message::Query { op, key } => {
                let state = self.registers.visible(key).unexpired(cx.config(), cx.now);
                cx.send(from, Message::Value { op, state });
            }
            Message::Digest { op, key } => {
                let state = self.registers.visible(key).unexpired(cx.config(), cx.now);
                cx.send(from, Message::Digested { op, state: state.without_value() });
            }
            Message::Store { op, key, mut state } | Message::Repair { op, key, mut state } => {
                if cx.config().is_witness(cx.id()) {
                    state = state.without_value();
                }
                let stores = self.registers.store(key, &state, (from, op));
                self.keep(key, stores.persist, cx);
                if stores.acknowledge {
                    cx.send(from, Message::Stored { op });
                }
            }
            Message::Value { op, state } => {
                self.answered(op, Question::Query, from, Some(state), cx);
            }
            Message::Digested { op, state } => {
                self.answered(op, Question::Digest, from, Some(state), cx);
            }
            Message::Stored { op } => self.answered(op, Question::Store, from, None, cx),
            Message::Entropy(message) => self.compare(from, message, cx),
        }
    }

    fn timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        if timer.kind == LATE {
            self.late(timer, cx);
            return;
        }
        if timer.kind == RETRY {
            return self.retry(timer.number, cx);
        }
        let Some(entropy) = &mut self.entropy else { return };
        if let Some(peer) = entropy.next_peer(cx.id(), cx.config().n) {
            cx.send(peer, Message::Entropy(entropy.begin()));
        }
        let after = cx.timeout() / COMPARISONS;
        cx.set_timer(after, after, timer);
    }

    fn persisted(&mut self, slot: RecordId, state: P::State, cx: &mut Context<'_, Self>) {
        self.registers.persisted(slot.number as Key, state, |(from, op)| {
            cx.send(from, Message::Stored { op });
        });
    }

    fn overwrite(&mut self, key: Key, state: P::State) {
        self.entropy.iter_mut().for_each(|entropy| entropy.changed(key, &state));
        self.registers.overwrite(key, state);
    }

    fn abandon_operations(&mut self) {
        self.forget_expired(Nanos::MAX);
    }

    fn holds(&self, key: Key) -> Option<Value> {
        self.registers.get(key).value()
    }

    fn siblings(&self, key: Key) -> Vec<Value> {
        self.registers.get(key).siblings()
    }

    fn kind(message: &Self::Message) -> &'static str {
        message.kind()
    }

    fn is_repair(message: &Self::Message) -> bool {
        matches!(message, Message::Repair { .. } | Message::Entropy(_))
    }

    /// Storing content that has no effect any more only leads to an acknowledgement.
    fn answer(&self, message: &Self::Message) -> Option<Self::Message> {
        match message {
            Message::Query { op, key } => Some(self.found(*op, *key)),
            Message::Digest { op, key } => Some(self.digested(*op, *key)),
            Message::Store { op, key, state } | Message::Repair { op, key, state } => {
                self.registers.is_settled(*key, state).then_some(Message::Stored { op: *op })
            }
            Message::Value { .. }
            | Message::Digested { .. }
            | Message::Stored { .. }
            | Message::Entropy(_) => None,
        }
    }

    /// An answer counts once, in the phase that requested it, and no operation queries again after it has begun to
    /// store.
    fn awaits(&self, from: NodeId, message: &Self::Message) -> bool {
        let (op, question) = match message {
            Message::Query { .. }
            | Message::Digest { .. }
            | Message::Store { .. }
            | Message::Repair { .. }
            | Message::Entropy(_) => return true,
            Message::Value { op, .. } => (op, Question::Query),
            Message::Digested { op, .. } => (op, Question::Digest),
            Message::Stored { op } => (op, Question::Store),
        };
        let pending = self.slots.get(op.slot as usize).and_then(Option::as_ref);
        pending.is_some_and(|pending| {
            let now = pending.phase.question();
            pending.serial == op.serial
                && question >= now
                && (question > now || !pending.gathered.nodes.contains(from))
        })
    }
}

impl<P: Phased> Phases<P> {
    fn found(&self, op: OpId, key: Key) -> Message<P::State> {
        Message::Value { op, state: self.registers.visible(key) }
    }

    fn digested(&self, op: OpId, key: Key) -> Message<P::State> {
        Message::Digested { op, state: self.registers.visible(key).without_value() }
    }

    /// Writes a changed register to disk.
    fn keep(&mut self, key: Key, changed: Option<P::State>, cx: &mut Context<'_, Self>) {
        let Some(state) = changed else { return };
        if let Some(entropy) = &mut self.entropy {
            entropy.changed(key, &state);
        }
        cx.persist(RecordId { kind: 0, number: key.into() }, state);
    }

    /// Handles a message of an anti-entropy comparison.
    fn compare(
        &mut self,
        from: NodeId,
        message: entropy::Message<P::State>,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(entropy) = &self.entropy else { return };
        let response = entropy.handle(message, |key| self.registers.get(key));
        for (key, state) in response.newer {
            let changed = self.registers.merge(key, &state);
            self.keep(key, changed, cx);
        }
        for message in response.replies {
            cx.send(from, Message::Entropy(message));
        }
    }
}

mutants! { MUTANTS:
    MIXES_PHASES = "mixes-phases", Trust, "An answer to the first phase also counts in the second.";
    REUSES_OPERATION_IDS = "reuses-operation-ids", Order, "After a restart, operations reuse the ids of earlier ones.";
}
