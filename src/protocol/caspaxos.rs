//! CASPaxos (Rystsov, "CASPaxos: replicated state machines without logs", 2018): consensus per key, with
//! compare-and-set. Stores call this lightweight transactions, or Paxos per key.
//!
//! Every operation, including reads, chooses a ballot above all it knows, queries a quorum for the last accepted value,
//! changes it, and has the result accepted by a quorum. The quorums of the two phases must intersect.
//!
//! Plain writes, if enabled, skip the first phase and use a timestamp as their ballot, like Cassandra's writes outside
//! lightweight transactions.
//!
//! With consistency levels, the replicas that the level names decide an operation, and the others then store the result
//! like a plain write: LOCAL_SERIAL is consensus within one data centre.

use serde::{Deserialize, Serialize};

use super::Level;
use super::keys::Keys;
use super::prelude::*;

/// The number of an attempt: higher ones win.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize,
)]
pub(super) struct Ballot {
    counter: u64,
    node: NodeId,
    /// Keeps ballots unique after a restart, in which the node loses its counter.
    incarnation: u32,
}

/// The durable state of an acceptor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub(super) struct Acceptor {
    /// The acceptor rejects lower ballots.
    promised: Ballot,
    /// The ballot of the last accepted value.
    accepted: Ballot,
    /// The last accepted value.
    value: Option<Value>,
}

impl RegisterState for Acceptor {
    fn merge(&mut self, other: &Self) -> Self {
        self.promised = self.promised.max(other.promised);
        if other.accepted > self.accepted {
            (self.accepted, self.value) = (other.accepted, other.value);
        }
        *other
    }

    fn covers(&self, other: &Self) -> bool {
        self.promised >= other.promised && self.accepted >= other.accepted
    }

    fn value(&self) -> Option<Value> {
        self.value
    }
}

/// Messages about one ballot of one key.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Message {
    /// Asks for a promise to reject lower ballots, and for the last accepted value.
    Prepare { key: Key, ballot: Ballot },
    /// Gives the promise and the last accepted value.
    Promise { key: Key, ballot: Ballot, accepted: Ballot, value: Option<Value> },
    /// Asks to accept a value.
    Accept { key: Key, ballot: Ballot, value: Option<Value> },
    /// The value is accepted.
    Accepted { key: Key, ballot: Ballot },
    /// Stores a value despite any promise, unless a higher ballot was accepted.
    Put { key: Key, ballot: Ballot, value: Option<Value> },
    /// The ballot is lower than the `promised` one.
    Reject { key: Key, ballot: Ballot, promised: Ballot },
}

/// An operation in progress.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Attempt {
    ballot: Ballot,
    request: ClientRequest,
    answered: NodeSet,
    /// The latest value that answers report as accepted.
    latest: (Ballot, Option<Value>),
    /// With consistency levels: whether all answers report the same last value, accepted by consensus.
    agrees: bool,
    /// The reply to the client once the result is accepted; `None` while preparing.
    reply: Option<ClientReply>,
}

/// Ballots are numbered per key.
type AttemptId = (Key, Ballot);

impl Attempt {
    fn id(&self) -> AttemptId {
        (self.request.key, self.ballot)
    }
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct CasPaxos {
    incarnation: u32,
    acceptors: Registers<Acceptor, (NodeId, Message)>,
    /// The highest known ballots.
    highest: Keys<u64>,
    attempts: Vec<Attempt>,
    /// Preempted requests that wait for a retry.
    waiting: Vec<ClientRequest>,
}

/// Retry a request.
const RETRY: u8 = 0;
/// The client has timed out.
const EXPIRE: u8 = 1;
/// Preempted requests wait for up to the operation timeout divided by this, so that one of them succeeds.
const BACKOFF_SHARE: u64 = 100;
/// The same if a ballot may need round trips between data centres.
const FAR_BACKOFF_SHARE: u64 = 5;

impl Machine for CasPaxos {
    type Message = Message;
    type Record = Acceptor;

    fn start(node_context: &NodeContext, disk: impl Iterator<Item = (RecordId, Acceptor)>) -> Self {
        let disk = disk.map(|(slot, acceptor)| (slot.number as Key, acceptor));
        Self {
            incarnation: node_context.incarnation,
            acceptors: Registers::new(&node_context.config, disk),
            highest: Keys::default(),
            attempts: Vec::new(),
            waiting: Vec::new(),
        }
    }

    fn request(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        cx.set_timer(cx.timeout(), 0, Timer { kind: EXPIRE, number: request.id.0 });
        match request.request {
            Request::Write(value) if cx.config().own.caspaxos.plain_writes => {
                self.put(request, value, cx);
            }
            Request::Write(_) | Request::Read | Request::Cas { .. } => self.attempt(request, cx),
            _ => cx.reply(request.id, ClientReply::Unavailable),
        }
    }

    fn message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Prepare { key, ballot } => self.prepare(from, key, ballot, cx),
            Message::Accept { key, ballot, value } => self.accept(from, key, ballot, value, cx),
            Message::Promise { key, ballot, accepted, value } => {
                self.promised(from, (key, ballot), (accepted, value), cx);
            }
            Message::Accepted { key, ballot } => self.accepted(from, (key, ballot), cx),
            Message::Reject { key, ballot, promised } => self.outrun((key, ballot), promised, cx),
            Message::Put { key, ballot, value } => {
                let put = Acceptor { promised: Ballot::default(), accepted: ballot, value };
                self.store(from, key, put, Message::Accepted { key, ballot }, cx);
            }
        }
    }

    fn persisted(&mut self, slot: RecordId, acceptor: Acceptor, cx: &mut Context<'_, Self>) {
        self.acceptors.persisted(slot.number as Key, acceptor, |(to, message)| {
            cx.send(to, message);
        });
    }

    fn timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        let is_meant = |request: &ClientRequest| request.id == RequestId(timer.number);
        let waiting = self.waiting.iter().position(is_meant);
        let waiting = waiting.map(|place| self.waiting.swap_remove(place));
        match (timer.kind, waiting) {
            (RETRY, Some(request)) => self.attempt(request, cx),
            (EXPIRE, _) => self.attempts.retain(|attempt| !is_meant(&attempt.request)),
            _ => {}
        }
    }

    fn holds(&self, key: Key) -> Option<Value> {
        self.acceptors.get(key).value()
    }

    fn kind(message: &Message) -> &'static str {
        match message {
            Message::Prepare { .. } => "prepare",
            Message::Promise { .. } => "promise",
            Message::Accept { .. } => "accept",
            Message::Accepted { .. } => "accepted",
            Message::Put { .. } => "put",
            Message::Reject { .. } => "reject",
        }
    }
}

impl CasPaxos {
    /// Starts a ballot above all known ones.
    fn attempt(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        let ballot = self.next_ballot(request.key, cx);
        self.attempts.push(Attempt {
            ballot,
            request,
            answered: NodeSet::EMPTY,
            latest: (Ballot::default(), None),
            agrees: cx.config().levels.is_some() && !cx.config().own.caspaxos.plain_writes,
            reply: None,
        });
        let acceptors = acceptors(cx.config(), request.request);
        cx.send_each(acceptors, &Message::Prepare { key: request.key, ballot });
    }

    /// A ballot above all known ones. If some values are stored with timestamps as ballots, all ballots are timestamps.
    fn next_ballot(&mut self, key: Key, cx: &Context<'_, Self>) -> Ballot {
        let highest = self.highest.get_or_insert_with(key, || 0);
        *highest += 1;
        if cx.config().own.caspaxos.plain_writes || cx.config().levels.is_some() {
            *highest = cx.now.max(*highest);
        }
        Ballot { counter: *highest, node: cx.id(), incarnation: self.incarnation }
    }

    /// Stores a value without a prepare phase.
    fn put(&mut self, request: ClientRequest, value: Value, cx: &mut Context<'_, Self>) {
        let ballot = self.next_ballot(request.key, cx);
        self.attempts.push(Attempt {
            ballot,
            request,
            answered: NodeSet::EMPTY,
            latest: (Ballot::default(), None),
            agrees: false,
            reply: Some(ClientReply::Written),
        });
        let put = Message::Put { key: request.key, ballot, value: Some(value) };
        cx.send_each(NodeSet::first(cx.config().n), &put);
    }

    fn prepare(&mut self, from: NodeId, key: Key, ballot: Ballot, cx: &mut Context<'_, Self>) {
        let acceptor = self.acceptors.get(key);
        if ballot < acceptor.promised && cx.config().is(PROMISES_LOWER_BALLOTS) {
            // Paxos stays safe if an acceptor only answers a lower ballot, so this one also forgets the higher.
            self.acceptors.replace(key, Acceptor { promised: ballot, ..acceptor });
        } else if ballot < acceptor.promised {
            cx.send(from, Message::Reject { key, ballot, promised: acceptor.promised });
            return;
        }
        let Acceptor { accepted, value, .. } = acceptor;
        let promise = Message::Promise { key, ballot, accepted, value };
        if cx.config().is(FORGETS_PROMISES) {
            cx.send(from, promise);
            return;
        }
        self.store(from, key, Acceptor { promised: ballot, ..acceptor }, promise, cx);
    }

    fn accept(
        &mut self,
        from: NodeId,
        key: Key,
        ballot: Ballot,
        value: Option<Value>,
        cx: &mut Context<'_, Self>,
    ) {
        let acceptor = self.acceptors.get(key);
        if ballot < acceptor.promised && !cx.config().is(ACCEPTS_LOWER_BALLOTS) {
            cx.send(from, Message::Reject { key, ballot, promised: acceptor.promised });
            return;
        }
        let accepting = Acceptor { promised: ballot, accepted: ballot, value };
        self.store(from, key, accepting, Message::Accepted { key, ballot }, cx);
    }

    /// Sends a message once the state of the acceptor is durable.
    fn store(
        &mut self,
        to: NodeId,
        key: Key,
        acceptor: Acceptor,
        message: Message,
        cx: &mut Context<'_, Self>,
    ) {
        let stores = self.acceptors.store(key, &acceptor, (to, message));
        if let Some(acceptor) = stores.persist {
            cx.persist(RecordId { kind: 0, number: key.into() }, acceptor);
        }
        if stores.acknowledge {
            cx.send(to, message);
        }
    }

    fn promised(
        &mut self,
        from: NodeId,
        id: AttemptId,
        accepted: (Ballot, Option<Value>),
        cx: &mut Context<'_, Self>,
    ) {
        if cx.config().levels.is_some() && accepted.0 > id.1 {
            // Another data centre has decided this value. The next one needs a higher ballot.
            self.outrun(id, accepted.0, cx);
            return;
        }
        let Some(attempt) = self.find(id).filter(|attempt| attempt.reply.is_none()) else {
            return;
        };
        let is_first = attempt.answered == NodeSet::EMPTY;
        attempt.answered.insert(from);
        // A value that another data centre has decided was only stored here, not accepted by consensus.
        let acceptors = acceptors(cx.config(), attempt.request.request);
        let is_decided_here =
            accepted.0 == Ballot::default() || acceptors.contains(accepted.0.node);
        attempt.agrees &= is_decided_here && (is_first || attempt.latest.0 == accepted.0);
        if is_first || !cx.config().is(FIRST_PROMISE_WINS) {
            attempt.latest = attempt.latest.max(accepted);
        }
        if !is_enough(cx.config(), attempt, attempt.answered) {
            return;
        }
        let mut request = attempt.request.request;
        if let (Request::Cas { new, .. }, true) = (request, cx.config().is(BLIND_CAS)) {
            request = Request::Write(new);
        }
        let (value, reply) = change(request, attempt.latest.1);
        let is_careless = request == Request::Read && cx.config().is(READS_WITHOUT_ACCEPT);
        // A value that a whole quorum has accepted is decided, and need not be accepted again.
        if is_careless || attempt.agrees && reply != ClientReply::Written {
            let client = attempt.request.id;
            self.forget(id);
            cx.reply(client, reply);
            return;
        }
        attempt.reply = Some(reply);
        if !cx.config().is(COUNTS_PROMISES) {
            attempt.answered = NodeSet::EMPTY;
        }
        let (key, ballot) = id;
        cx.send_each(acceptors, &Message::Accept { key, ballot, value });
    }

    fn accepted(&mut self, from: NodeId, id: AttemptId, cx: &mut Context<'_, Self>) {
        let Some(attempt) = self.find(id) else { return };
        let Some(reply) = attempt.reply else { return };
        attempt.answered.insert(from);
        if is_enough(cx.config(), attempt, attempt.answered) {
            let request = attempt.request;
            self.forget(id);
            cx.reply(request.id, reply);
            if reply == ClientReply::Written {
                commit(id, request.request, cx);
            }
        }
    }

    /// Another proposer has a higher ballot. Reads, and operations that have not asked for acceptance, are retried. Any
    /// other operation may have been accepted by some acceptor, and a retry might apply it twice.
    fn outrun(&mut self, id: AttemptId, promised: Ballot, cx: &mut Context<'_, Self>) {
        let Some(attempt) = self.find(id) else { return };
        let request = attempt.request;
        let is_harmless = attempt.reply.is_none()
            || request.request == Request::Read
            || cx.config().is(RETRIES_WRITES);
        let highest = self.highest.get_or_insert_with(request.key, || 0);
        *highest = promised.counter.max(*highest);
        if is_harmless {
            self.forget(id);
            let is_far = cx.config().levels.is_some();
            let backoff = cx.timeout() / if is_far { FAR_BACKOFF_SHARE } else { BACKOFF_SHARE };
            self.waiting.push(request);
            cx.set_timer(0, backoff, Timer { kind: RETRY, number: request.id.0 });
        }
    }

    fn find(&mut self, id: AttemptId) -> Option<&mut Attempt> {
        self.attempts.iter_mut().find(|attempt| attempt.id() == id)
    }

    fn forget(&mut self, id: AttemptId) {
        self.attempts.retain(|attempt| attempt.id() != id);
    }
}

/// Whether a request uses the level of reads. With plain writes, everything decided by consensus does.
fn has_level_of_reads(config: &Configuration, request: Request) -> bool {
    request == Request::Read
        || config.own.caspaxos.plain_writes && !matches!(request, Request::Write(_))
}

/// The acceptors of a request.
fn acceptors(config: &Configuration, request: Request) -> NodeSet {
    let is_plain = config.own.caspaxos.plain_writes && matches!(request, Request::Write(_));
    match (&config.system, config.levels) {
        (Some(system), Some(_)) if !is_plain => {
            let is_read = has_level_of_reads(config, request);
            let rule = if is_read { &system.reads } else { &system.writes };
            rule.nodes().0.into()
        }
        _ => NodeSet::first(config.n),
    }
}

/// Whether these acceptors are a quorum for the phase, or for the level of the request if it has one.
fn is_enough(config: &Configuration, attempt: &Attempt, answered: NodeSet) -> bool {
    let is_read = match config.levels {
        None => attempt.reply.is_none(),
        Some(_) => has_level_of_reads(config, attempt.request.request),
    };
    if is_read { config.is_read_quorum(answered) } else { config.is_write_quorum(answered) }
}

/// Sends a decision to the replicas that took no part in it.
fn commit((key, ballot): AttemptId, request: Request, cx: &mut Context<'_, CasPaxos>) {
    let (Request::Write(value) | Request::Cas { new: value, .. }) = request else { return };
    let acceptors = acceptors(cx.config(), request);
    let others = NodeSet::first(cx.config().n).iter().filter(|node| !acceptors.contains(*node));
    cx.send_each(others.collect(), &Message::Put { key, ballot, value: Some(value) });
}

/// Applies a request to a value. Returns the new value and the reply.
fn change(request: Request, value: Option<Value>) -> (Option<Value>, ClientReply) {
    match request {
        Request::Read => (value, ClientReply::Value(value)),
        Request::Write(new) => (Some(new), ClientReply::Written),
        Request::Cas { expected, new } if expected == value => (Some(new), ClientReply::Written),
        Request::Cas { .. } => (value, ClientReply::Differs(value)),
        _ => (value, ClientReply::Unavailable),
    }
}

settings! { caspaxos, |_n|
    /// Whether writes bypass consensus: W replicas store them with a timestamp of the coordinator's clock.
    plain_writes: bool = false;
}

mutants! { MUTANTS:
    ACCEPTS_LOWER_BALLOTS = "accepts-lower-ballots", Order, "An acceptor accepts a lower ballot than it has promised.";
    PROMISES_LOWER_BALLOTS = "promises-lower-ballots", Order, "An acceptor promises a lower ballot than it has promised before.";
    FORGETS_PROMISES = "forgets-promises", Durability, "An acceptor does not store its promises.";
    FIRST_PROMISE_WINS = "first-promise-wins", Order, "A proposer continues with the first value it learns, not the latest.";
    COUNTS_PROMISES = "counts-promises", Quorum, "A promise counts as an acceptance.";
    READS_WITHOUT_ACCEPT = "reads-without-accept", Step, "A read returns the value from the prepare phase without having it accepted.";
    BLIND_CAS = "blind-cas", Step, "A compare-and-set does not compare.";
    RETRIES_WRITES = "retries-writes", Step, "A preempted write is retried although it may have been accepted.";
}

pub(super) type StateMachine = CasPaxos;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    has_cas: true,
    quorums: Setting::LEVELS,
    shared: &[],
    own: Settings::ALL,
    mutants: &[mutant::DURABILITY, mutant::REPLICAS, mutant::LEVELS, MUTANTS],
    // Consensus needs quorums of both kinds.
    survived: |config| {
        let Survived { reads, writes } = quorums_survive(config)?;
        let both = reads.min(writes);
        let plain = config.own.caspaxos.plain_writes;
        Some(Survived { reads: both, writes: if plain { writes } else { both } })
    },
    weaknesses: |config| Weaknesses {
        clocks: config.own.caspaxos.plain_writes,
        ..usual_weaknesses(config)
    },
    ..ProtocolInfo::register(|config, _| promise(config))
};

impl Settings {
    /// Whether this can be the level of writes: those that bypass consensus have none of its levels.
    pub fn allows(&self, level: Level) -> bool {
        level.is_serial() != self.plain_writes
    }

    /// Adapts the settings to the level of writes.
    pub(super) fn write_at(&mut self, level: Level) {
        self.plain_writes &= !level.is_serial();
    }
}

fn promise(config: &Configuration) -> Promise {
    if !reads_meet_writes(config) {
        return missed_reads(config);
    }
    if config.own.caspaxos.plain_writes {
        return Promise::because("plain_writes = true: writes bypass consensus")
            .explained(
                "A read or compare-and-set that prepared its ballot before a plain write was \
                 stored has the older value accepted over it: the write is acknowledged and lost.",
                "DataStax, \"Using lightweight transactions\", which advises against mixing them \
                 with other operations",
            )
            .only(Condition::Eventual, "plain_writes = false");
    }
    Promise::by_quorums(config, &[Pair::ReadWrite], "").explained(
        "A proposer that prepares a ballot learns the latest value that a quorum has accepted, and \
         no quorum accepts a lower ballot afterwards.",
        "Rystsov, \"CASPaxos\", 2018; Howard et al., \"Flexible Paxos\", 2016",
    )
}
