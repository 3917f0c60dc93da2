//! CASPaxos (Rystsov, "CASPaxos: replicated state machines without logs", 2018): consensus per key, with
//! compare-and-set. Stores call this lightweight transactions, or Paxos per key.
//!
//! Every operation, including reads, chooses a new ballot, queries a quorum for the last accepted value,
//! changes it, and has the result accepted by a quorum. The quorums of the two phases must intersect.
//!
//! Proposers preempt each other, so a node has one ballot at a time for a key, which serves all requests that have
//! waited for it, and a preempted node backs off for a random time that doubles with each failure, or until it sees
//! its rival accepted. Its writes may have been accepted all the same: the [`Lineage`] of a value tells the next ballot
//! whether it includes them.
//!
//! Plain writes, if enabled, skip the first phase and use a timestamp as their ballot, like Cassandra's writes outside
//! lightweight transactions.
//!
//! With consistency levels, the replicas that the level names decide an operation, and the others then store the result
//! like a plain write: LOCAL_SERIAL is consensus within one data centre.

mod rounds;
mod unbatched;

use serde::{Deserialize, Serialize};

use self::rounds::Round;
use super::keys::Keys;
use super::prelude::*;
use super::{Level, setting};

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

/// The ballots whose writes have led to a value.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Default, Serialize, Deserialize)]
pub(super) struct Lineage {
    /// Nothing is known of ballots up to this counter.
    unknown_until: u64,
    /// The last of them for each node.
    last: Box<[Ballot]>,
}

impl Lineage {
    /// That of a value of which only the ballot is known.
    fn unknown(accepted: Ballot) -> Self {
        Self { unknown_until: accepted.counter, last: Box::default() }
    }

    fn add(&mut self, ballot: Ballot) {
        let others = self.last.iter().copied().filter(|other| other.node != ballot.node);
        self.last = others.chain([ballot]).collect();
    }

    /// Whether the value includes a write that was proposed in these ballots; `None` if that is unknown. The last
    /// ballot of its node suffices to tell: a ballot that finds the write included counts as one of its own.
    fn includes(&self, written_in: &[Ballot]) -> Option<bool> {
        if self.last.iter().any(|ballot| written_in.contains(ballot)) {
            return Some(true);
        }
        written_in.iter().all(|ballot| ballot.counter > self.unknown_until).then_some(false)
    }
}

/// The durable state of an acceptor.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub(super) struct Acceptor {
    /// The acceptor rejects lower ballots.
    promised: Ballot,
    /// The ballot of the last accepted value.
    accepted: Ballot,
    /// The last accepted value.
    value: Option<Value>,
    /// Its lineage, which a restart loses. Without it, preempted writes only stay unanswered.
    #[serde(skip)]
    lineage: Lineage,
}

impl RegisterState for Acceptor {
    fn merge(&mut self, other: &Self) -> Self {
        self.promised = self.promised.max(other.promised);
        if other.accepted > self.accepted {
            (self.accepted, self.value) = (other.accepted, other.value);
            self.lineage.clone_from(&other.lineage);
        }
        other.clone()
    }

    fn covers(&self, other: &Self) -> bool {
        self.promised >= other.promised && self.accepted >= other.accepted
    }

    fn value(&self) -> Option<Value> {
        self.value
    }
}

/// Messages about one ballot of one key.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Message {
    /// Asks for a promise to reject lower ballots, and for the last accepted value.
    Prepare { key: Key, ballot: Ballot },
    /// Gives the promise and the last accepted value.
    Promise { key: Key, ballot: Ballot, accepted: Ballot, value: Option<Value>, lineage: Lineage },
    /// Asks to accept a value.
    Accept { key: Key, ballot: Ballot, value: Option<Value>, lineage: Lineage },
    /// The value is accepted.
    Accepted { key: Key, ballot: Ballot },
    /// Stores a value despite any promise, unless a higher ballot was accepted.
    Put { key: Key, ballot: Ballot, value: Option<Value> },
    /// The ballot is lower than the `promised` one.
    Reject { key: Key, ballot: Ballot, promised: Ballot },
    /// A promise without batching, which needs no lineage.
    PromiseAlone { key: Key, ballot: Ballot, accepted: Ballot, value: Option<Value> },
    /// Asks to accept a value, likewise.
    AcceptAlone { key: Key, ballot: Ballot, value: Option<Value> },
    /// Asks to accept an empty update, and to store the value that a read has found under its old ballot.
    AcceptEmpty { key: Key, ballot: Ballot, accepted: Ballot, value: Option<Value> },
    /// Begins a further round trip.
    Ask { key: Key, ballot: Ballot, round: Round },
    /// Ends it.
    Answer { key: Key, ballot: Ballot, round: Round },
}

/// A request that waits for consensus.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Pending {
    request: ClientRequest,
    /// Whether the current ballot serves it.
    is_served: bool,
    /// The reply once the current ballot is accepted.
    reply: Option<ClientReply>,
    /// The ballots that have proposed a value which includes its write.
    written_in: Vec<Ballot>,
}

/// The current ballot of a node for one key.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
struct Attempt {
    ballot: Ballot,
    /// With consistency levels: whether it has that of reads.
    has_level_of_reads: bool,
    /// Whether the prepare phase is over.
    is_accepting: bool,
    /// Whether a higher ballot is known, so that a retry is due.
    is_preempted: bool,
    /// The further round trip that it waits for.
    round: Option<Round>,
    answered: NodeSet,
    /// The latest value that answers report as accepted, and after the prepare phase the proposed one.
    latest: (Ballot, Option<Value>, Lineage),
}

/// The requests of a node's clients for one key.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Proposer {
    key: Key,
    /// In the order of their arrival; never empty.
    requests: Vec<Pending>,
    attempt: Attempt,
    /// With consistency levels: whether all answers report the same last value, accepted by consensus.
    agrees: bool,
    /// The number of ballots in a row that were preempted.
    failures: u32,
}

impl Proposer {
    /// A timer of the current ballot.
    fn timer(&self, kind: u8) -> Timer {
        Timer { kind, number: self.attempt.ballot.counter << 32 | u64::from(self.key) }
    }

    /// Sends the message of the current phase to the acceptors that have not answered it.
    fn ask(&self, cx: &mut Context<'_, CasPaxos>) {
        let (key, Attempt { ballot, answered, .. }) = (self.key, &self.attempt);
        let Settings { plain_writes, empty_reads, .. } = cx.config().own.caspaxos;
        let is_empty = plain_writes
            && empty_reads == Some(true)
            && self.served().all(|pending| pending.request.request == Request::Read);
        let message = if let Some(round) = self.attempt.round {
            Message::Ask { key, ballot: *ballot, round }
        } else if self.attempt.is_accepting && is_empty {
            let (accepted, value, _) = self.attempt.latest;
            Message::AcceptEmpty { key, ballot: *ballot, accepted, value }
        } else if self.attempt.is_accepting {
            let (_, value, lineage) = self.attempt.latest.clone();
            Message::Accept { key, ballot: *ballot, value, lineage }
        } else {
            Message::Prepare { key, ballot: *ballot }
        };
        // An acceptor whose promise counts as an acceptance still has to learn the value.
        let is_asked = |node: &NodeId| !answered.contains(*node) || cx.config().is(COUNTS_PROMISES);
        let silent = self.acceptors(cx.config()).iter().filter(is_asked).collect();
        cx.send_each(silent, &message);
    }

    fn acceptors(&self, config: &Configuration) -> NodeSet {
        match (&config.system, config.levels) {
            (Some(system), Some(_)) => {
                let is_read = self.attempt.has_level_of_reads;
                let rule = if is_read { &system.reads } else { &system.writes };
                rule.nodes().0.into()
            }
            _ => NodeSet::first(config.n),
        }
    }

    /// Whether the answers are a quorum for the phase, or for the level of the ballot if it has one.
    fn is_enough(&self, config: &Configuration) -> bool {
        let Attempt { has_level_of_reads, is_accepting, answered, .. } = self.attempt;
        let is_read = if config.levels.is_some() { has_level_of_reads } else { !is_accepting };
        if is_read { config.is_read_quorum(answered) } else { config.is_write_quorum(answered) }
    }

    /// Applies the requests that the ballot serves to the latest value. A write that the value may or may not include
    /// is dropped without a reply, since a retry might apply it twice.
    fn propose(&mut self, config: &Configuration) {
        let Attempt { ballot, latest: (_, value, lineage), .. } = &mut self.attempt;
        self.requests.retain_mut(|pending| {
            if !pending.is_served {
                return true;
            }
            let mut request = pending.request.request;
            if let (Request::Cas { new, .. }, true) = (request, config.is(BLIND_CAS)) {
                request = Request::Write(new);
            }
            let earlier = if config.is(RETRIES_WRITES) { &[][..] } else { &pending.written_in };
            let reply = match lineage.includes(earlier) {
                None => return false,
                Some(true) => ClientReply::Written,
                Some(false) => change(request, value),
            };
            pending.reply = Some(reply);
            pending.written_in.extend((reply == ClientReply::Written).then_some(*ballot));
            true
        });
        if self.writes() {
            self.attempt.latest.2.add(self.attempt.ballot);
        }
    }

    /// Whether the proposed value includes the write of a request.
    fn writes(&self) -> bool {
        self.requests.iter().any(|pending| pending.reply == Some(ClientReply::Written))
    }

    fn served(&self) -> impl Iterator<Item = &Pending> {
        self.requests.iter().filter(|pending| pending.is_served)
    }
}

/// A plain write in progress.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct PlainWrite {
    request: RequestId,
    id: AttemptId,
    answered: NodeSet,
}

/// Ballots are numbered per key.
type AttemptId = (Key, Ballot);

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct CasPaxos {
    incarnation: u32,
    acceptors: Registers<Acceptor, (NodeId, Message)>,
    /// The highest known ballots.
    highest: Keys<u64>,
    proposers: Vec<Proposer>,
    plain_writes: Vec<PlainWrite>,
    /// Without batching, these replace the proposers and the plain writes.
    unbatched: unbatched::Requests,
}

/// Start another ballot.
const RETRY: u8 = 0;
/// The client has timed out.
const EXPIRE: u8 = 1;
/// Repeat messages that may be lost, since later requests wait for the ballot.
const RESEND: u8 = 2;
/// The first back-off is between half and all of the operation timeout divided by this.
const BACKOFF_SHARE: u64 = 20;
/// The same for the longest back-off.
const LONGEST_BACKOFF_SHARE: u64 = 5;
/// Messages are repeated after the operation timeout divided by this.
const RESEND_SHARE: u64 = 8;

impl Machine for CasPaxos {
    type Message = Message;
    type Record = Acceptor;

    fn start(node_context: &NodeContext, disk: impl Iterator<Item = (RecordId, Acceptor)>) -> Self {
        let disk = disk.map(|(slot, acceptor)| {
            let lineage = Lineage::unknown(acceptor.accepted);
            (slot.number as Key, Acceptor { lineage, ..acceptor })
        });
        Self {
            incarnation: node_context.incarnation,
            acceptors: Registers::new(&node_context.config, disk),
            highest: Keys::default(),
            proposers: Vec::new(),
            plain_writes: Vec::new(),
            unbatched: unbatched::Requests::default(),
        }
    }

    fn request(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        cx.set_timer(cx.timeout(), 0, Timer { kind: EXPIRE, number: request.id.0 });
        match request.request {
            Request::Write(_) | Request::Read | Request::Cas { .. } if !batches(cx) => {
                self.start_alone(request, cx);
            }
            Request::Write(value) if cx.config().own.caspaxos.plain_writes => {
                self.put(request, value, cx);
            }
            Request::Write(_) | Request::Read | Request::Cas { .. } => self.enqueue(request, cx),
            _ => cx.reply(request.id, ClientReply::Unavailable),
        }
    }

    fn message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        match message {
            Message::Prepare { key, ballot } => self.prepare(from, key, ballot, cx),
            Message::Accept { key, ballot, value, lineage } => {
                let accepting = Acceptor { promised: ballot, accepted: ballot, value, lineage };
                self.accept(from, key, &accepting, cx);
            }
            Message::Promise { key, ballot, accepted, value, lineage } => {
                self.promised(from, (key, ballot), (accepted, value, lineage), cx);
            }
            Message::AcceptAlone { key, ballot, value } => {
                let lineage = Lineage::unknown(ballot);
                let accepting = Acceptor { promised: ballot, accepted: ballot, value, lineage };
                self.accept(from, key, &accepting, cx);
            }
            Message::AcceptEmpty { key, ballot, accepted, value } => {
                let lineage = Lineage::unknown(accepted);
                self.accept(
                    from,
                    key,
                    &Acceptor { promised: ballot, accepted, value, lineage },
                    cx,
                );
            }
            Message::PromiseAlone { key, ballot, accepted, value } => {
                self.promised_alone(from, (key, ballot), (accepted, value), cx);
            }
            Message::Accepted { key, ballot } if !batches(cx) => {
                self.accepted_alone(from, (key, ballot), cx);
            }
            Message::Reject { key, ballot, promised } if !batches(cx) => {
                self.outrun_alone((key, ballot), promised, cx);
            }
            Message::Accepted { key, ballot } => self.accepted(from, (key, ballot), cx),
            Message::Reject { key, ballot, promised } => self.outrun((key, ballot), promised, cx),
            Message::Ask { key, ballot, round } => {
                cx.send(from, Message::Answer { key, ballot, round });
            }
            Message::Answer { key, ballot, round } => self.answered(from, (key, ballot), round, cx),
            Message::Put { key, ballot, value } => {
                let (promised, lineage) = (Ballot::default(), Lineage::unknown(ballot));
                let put = Acceptor { promised, accepted: ballot, value, lineage };
                self.store(from, key, &put, Message::Accepted { key, ballot }, cx);
            }
        }
    }

    fn persisted(&mut self, slot: RecordId, acceptor: Acceptor, cx: &mut Context<'_, Self>) {
        self.acceptors.persisted(slot.number as Key, acceptor, |(to, message)| {
            cx.send(to, message);
        });
    }

    fn timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        if !batches(cx) {
            return self.timer_alone(timer, cx);
        }
        if timer.kind == EXPIRE {
            let id = RequestId(timer.number);
            self.plain_writes.retain(|write| write.request != id);
            self.proposers.retain_mut(|proposer| {
                proposer.requests.retain(|pending| pending.request.id != id);
                !proposer.requests.is_empty()
            });
            return;
        }
        let is_meant = |proposer: &Proposer| proposer.timer(timer.kind) == timer;
        let Some(place) = self.proposers.iter().position(is_meant) else { return };
        match (timer.kind, self.proposers[place].attempt.is_preempted) {
            (RETRY, true) => self.attempt(place, cx),
            (RESEND, false) => {
                self.proposers[place].ask(cx);
                cx.set_timer(cx.timeout() / RESEND_SHARE, 0, timer);
            }
            _ => {}
        }
    }

    fn holds(&self, key: Key) -> Option<Value> {
        self.acceptors.get(key).value()
    }

    fn kind(message: &Message) -> &'static str {
        match message {
            Message::Prepare { .. } => "prepare",
            Message::Promise { .. } | Message::PromiseAlone { .. } => "promise",
            Message::Accept { .. } | Message::AcceptEmpty { .. } | Message::AcceptAlone { .. } => {
                "accept"
            }
            Message::Accepted { .. } => "accepted",
            Message::Ask { round: Round::Commit, .. } => "commit",
            Message::Answer { round: Round::Commit, .. } => "committed",
            Message::Ask { .. } => "query",
            Message::Answer { .. } => "value",
            Message::Put { .. } => "put",
            Message::Reject { .. } => "reject",
        }
    }
}

impl CasPaxos {
    /// Starts a ballot for a request, or lets it wait for the next one.
    fn enqueue(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        let key = request.key;
        let pending = Pending { request, is_served: false, reply: None, written_in: Vec::new() };
        if let Some(proposer) = self.proposers.iter_mut().find(|proposer| proposer.key == key) {
            proposer.requests.push(pending);
            return;
        }
        let (requests, attempt) = (vec![pending], Attempt::default());
        self.proposers.push(Proposer { key, requests, attempt, agrees: false, failures: 0 });
        self.attempt(self.proposers.len() - 1, cx);
    }

    /// Starts a ballot for all requests with the level of the oldest.
    fn attempt(&mut self, place: usize, cx: &mut Context<'_, Self>) {
        let key = self.proposers[place].key;
        // A first ballot gives way to one in progress, and of several retries, that with the most failures wins.
        let (acceptor, failures) = (self.acceptors.get(key), self.proposers[place].failures);
        let known = if failures == 0 { acceptor.accepted } else { acceptor.promised };
        self.learn(key, known.counter + u64::from(failures));
        let ballot = self.next_ballot(key, cx);
        let (proposer, config) = (&mut self.proposers[place], cx.config());
        let of_reads = has_level_of_reads(config, proposer.requests[0].request.request);
        for pending in &mut proposer.requests {
            pending.is_served = has_level_of_reads(config, pending.request.request) == of_reads;
            pending.reply = None;
        }
        proposer.attempt = Attempt { ballot, has_level_of_reads: of_reads, ..Attempt::default() };
        proposer.agrees = config.levels.is_some()
            && !config.own.caspaxos.plain_writes
            && !config.own.caspaxos.has(Round::Commit);
        proposer.ask(cx);
        if has_times(cx) {
            cx.set_timer(cx.timeout() / RESEND_SHARE, 0, proposer.timer(RESEND));
        }
    }

    fn learn(&mut self, key: Key, counter: u64) {
        let highest = self.highest.get_or_insert_with(key, || 0);
        *highest = counter.max(*highest);
    }

    /// A ballot above all learned ones. If some values are stored with timestamps as ballots, all are timestamps.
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
        let id = (request.key, ballot);
        self.plain_writes.push(PlainWrite { request: request.id, id, answered: NodeSet::EMPTY });
        let put = Message::Put { key: request.key, ballot, value: Some(value) };
        cx.send_each(NodeSet::first(cx.config().n), &put);
    }

    fn prepare(&mut self, from: NodeId, key: Key, ballot: Ballot, cx: &mut Context<'_, Self>) {
        let acceptor = self.acceptors.get(key);
        if ballot < acceptor.promised && cx.config().is(PROMISES_LOWER_BALLOTS) {
            // Paxos stays safe if an acceptor only answers a lower ballot, so this one also forgets the higher.
            self.acceptors.replace(key, Acceptor { promised: ballot, ..acceptor.clone() });
        } else if ballot < acceptor.promised {
            cx.send(from, Message::Reject { key, ballot, promised: acceptor.promised });
            return;
        }
        let Acceptor { accepted, value, lineage, .. } = acceptor.clone();
        let promise = if batches(cx) {
            Message::Promise { key, ballot, accepted, value, lineage }
        } else {
            Message::PromiseAlone { key, ballot, accepted, value }
        };
        if cx.config().is(FORGETS_PROMISES) {
            cx.send(from, promise);
            return;
        }
        self.store(from, key, &Acceptor { promised: ballot, ..acceptor }, promise, cx);
    }

    fn accept(&mut self, from: NodeId, key: Key, accepting: &Acceptor, cx: &mut Context<'_, Self>) {
        let (acceptor, ballot) = (self.acceptors.get(key), accepting.promised);
        if ballot < acceptor.promised && !cx.config().is(ACCEPTS_LOWER_BALLOTS) {
            cx.send(from, Message::Reject { key, ballot, promised: acceptor.promised });
            return;
        }
        self.store(from, key, accepting, Message::Accepted { key, ballot }, cx);
        // A rival is as good as done, which ends the back-off.
        let waits =
            |it: &&Proposer| it.key == key && it.attempt.is_preempted && it.attempt.ballot < ballot;
        if let Some(proposer) = self.proposers.iter().find(waits).filter(|_| has_times(cx)) {
            cx.set_timer(0, 0, proposer.timer(RETRY));
        }
    }

    /// Sends a message once the state of the acceptor is durable.
    fn store(
        &mut self,
        to: NodeId,
        key: Key,
        acceptor: &Acceptor,
        message: Message,
        cx: &mut Context<'_, Self>,
    ) {
        let stores = self.acceptors.store(key, acceptor, (to, message.clone()));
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
        accepted: (Ballot, Option<Value>, Lineage),
        cx: &mut Context<'_, Self>,
    ) {
        if cx.config().levels.is_some() && accepted.0 > id.1 {
            // Another data centre has decided this value. The next one needs a higher ballot.
            self.outrun(id, accepted.0, cx);
            return;
        }
        let Some(place) = self.find(id) else { return };
        let (proposer, config) = (&mut self.proposers[place], cx.config());
        // A value that another data centre has decided was only stored here, not accepted by consensus.
        let is_decided_here =
            accepted.0 == Ballot::default() || proposer.acceptors(config).contains(accepted.0.node);
        let attempt = &mut proposer.attempt;
        if attempt.is_accepting || attempt.is_preempted {
            return;
        }
        let is_first = attempt.answered == NodeSet::EMPTY;
        attempt.answered.insert(from);
        proposer.agrees &= is_decided_here && (is_first || attempt.latest.0 == accepted.0);
        if is_first || accepted > attempt.latest && !config.is(FIRST_PROMISE_WINS) {
            attempt.latest = accepted;
        }
        if !proposer.is_enough(config) {
            return;
        }
        proposer.propose(config);
        let only_reads = proposer.served().all(|pending| pending.request.request == Request::Read);
        let is_careless = only_reads && config.is(READS_WITHOUT_ACCEPT);
        // A value that a whole quorum has accepted is decided, and need not be accepted again, unless that has to
        // supersede a write of an earlier ballot.
        let is_unchanged = proposer.served().all(|pending| pending.written_in.is_empty());
        if is_careless || proposer.agrees && is_unchanged || proposer.served().next().is_none() {
            self.decide(place, cx);
            return;
        }
        proposer.attempt.is_accepting = true;
        if !only_reads && config.own.caspaxos.has(Round::Condition) {
            return proposer.begin_round(Round::Condition, cx);
        }
        if !config.is(COUNTS_PROMISES) {
            proposer.attempt.answered = NodeSet::EMPTY;
        }
        proposer.ask(cx);
    }

    fn accepted(&mut self, from: NodeId, id: AttemptId, cx: &mut Context<'_, Self>) {
        if let Some(place) = self.plain_writes.iter().position(|write| write.id == id) {
            let write = &mut self.plain_writes[place];
            write.answered.insert(from);
            if cx.config().is_write_quorum(write.answered) {
                cx.reply(self.plain_writes.remove(place).request, ClientReply::Written);
            }
            return;
        }
        let Some(place) = self.find(id) else { return };
        let proposer = &mut self.proposers[place];
        if proposer.attempt.is_accepting && proposer.attempt.round.is_none() {
            proposer.attempt.answered.insert(from);
            if proposer.is_enough(cx.config()) {
                self.after_acceptance(place, cx);
            }
        }
    }

    /// Answers the requests of a ballot that has succeeded, and starts one for those that have waited.
    fn decide(&mut self, place: usize, cx: &mut Context<'_, Self>) {
        let proposer = &mut self.proposers[place];
        let writes = proposer.writes();
        proposer.requests.retain(|pending| {
            let Some(reply) = pending.reply else { return true };
            cx.reply(pending.request.id, reply);
            false
        });
        if writes {
            // Replicas that took no part in the decision store it.
            let Attempt { ballot, latest: (_, value, _), .. } = proposer.attempt;
            let acceptors = proposer.acceptors(cx.config());
            let others = NodeSet::first(cx.config().n).iter().filter(|it| !acceptors.contains(*it));
            cx.send_each(others.collect(), &Message::Put { key: proposer.key, ballot, value });
        }
        proposer.failures = 0;
        if proposer.requests.is_empty() {
            self.proposers.remove(place);
        } else {
            self.attempt(place, cx);
        }
    }

    /// Another proposer has a higher ballot, and gets time to finish. Until the retry, a quorum may still accept.
    fn outrun(&mut self, id: AttemptId, promised: Ballot, cx: &mut Context<'_, Self>) {
        let Some(place) = self.find(id) else { return };
        self.learn(id.0, promised.counter);
        let proposer = &mut self.proposers[place];
        if proposer.attempt.round.is_some_and(Round::follows_decision)
            || std::mem::replace(&mut proposer.attempt.is_preempted, true)
        {
            return;
        }
        let factor = 2_u64.saturating_pow(proposer.failures);
        let doubled = (cx.timeout() / BACKOFF_SHARE).saturating_mul(factor);
        let backoff = doubled.min(cx.timeout() / LONGEST_BACKOFF_SHARE);
        proposer.failures += 1;
        cx.set_timer(backoff / 2, backoff / 2, proposer.timer(RETRY));
    }

    /// The place of the proposer whose current ballot this is.
    fn find(&self, id: AttemptId) -> Option<usize> {
        self.proposers.iter().position(|proposer| (proposer.key, proposer.attempt.ballot) == id)
    }
}

fn batches(cx: &Context<'_, CasPaxos>) -> bool {
    cx.config().own.caspaxos.batching.0
}

/// False in an exploration or a script, where any timer can fire at any time and any message can be duplicated. Timers
/// that only hasten or repeat something would multiply its states.
fn has_times(cx: &Context<'_, CasPaxos>) -> bool {
    cx.timeout() < Nanos::MAX
}

/// Whether a request uses the level of reads. All do if there is only one level for consensus.
fn has_level_of_reads(config: &Configuration, request: Request) -> bool {
    request == Request::Read
        || config.own.caspaxos.plain_writes
        || config.levels.is_none_or(|levels| levels.read == levels.write)
}

/// Applies a request to a value. Returns the reply.
fn change(request: Request, value: &mut Option<Value>) -> ClientReply {
    match request {
        Request::Read => ClientReply::Value(*value),
        Request::Cas { expected, .. } if expected != *value => ClientReply::Differs(*value),
        Request::Write(new) | Request::Cas { new, .. } => {
            *value = Some(new);
            ClientReply::Written
        }
        _ => ClientReply::Unavailable,
    }
}

settings! { caspaxos, |_n|
    /// Whether writes bypass consensus: W replicas store them with a timestamp of the coordinator's clock.
    pub plain_writes: bool = false;
    /// Whether one ballot serves all requests that wait at a node. Otherwise each has its own, and they preempt each other. Default: true.
    batching: Batching = Batching(true);
    /// With `plain_writes`: whether the ballot of a read changes nothing, as in Cassandra. Otherwise it can overwrite a plain write. Default: false.
    empty_reads: Option<bool> = None;
    /// How long a tombstone counts. With this protocol, that only limits the guarantee. Default: for ever.
    gc_grace: Option<super::upkeep::Lifetime> = None;
    /// With `batching`: whether an operation reads the value in a round trip of its own, as in Cassandra. Default: false.
    read_round: Option<bool> = None;
    /// With `batching`: whether a write waits for a round trip that commits it, as in Cassandra and Scylla. Default: false.
    commit_round: Option<bool> = None;
}

/// It is only written if it is off, so that stored campaigns without this setting keep the digests of their workloads.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Batching(bool);

impl setting::Value for Batching {
    fn read(&mut self, value: &toml::Value, cluster: &setting::Cluster<'_>) -> Result<(), String> {
        self.0.read(value, cluster)
    }

    fn show(&self, names: &[String]) -> Option<String> {
        self.0.show(names).filter(|_| !self.0)
    }

    fn valid(&self, cluster: &setting::Cluster<'_>) -> String {
        self.0.valid(cluster)
    }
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
    // Plain writes have timestamps. Other writes are only ordered if their quorums intersect.
    orders_writes: |config, _| config.own.caspaxos.plain_writes,
    ..ProtocolInfo::register(|config, _| promise(config))
};

impl Settings {
    pub(super) fn gc_grace(&self) -> Option<Nanos> {
        self.gc_grace.map(|lifetime| lifetime.0)
    }

    /// Whether a plain write can lose to an older value. Even if clocks agree, a read may give that value a later ballot.
    pub(super) fn loses_plain_writes(&self, has_skew: bool) -> bool {
        self.plain_writes && (has_skew || self.empty_reads != Some(true))
    }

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
    if config.own.caspaxos.plain_writes && config.own.caspaxos.empty_reads == Some(true) {
        return Promise::because("plain writes bypass consensus").explained("A compare-and-set does not see a plain write in progress, and the later timestamp wins.", "Cassandra, StorageProxy").only(Condition::Eventual, "plain_writes = false");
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
