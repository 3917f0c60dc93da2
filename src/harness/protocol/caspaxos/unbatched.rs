//! The proposer with `batching = false`: each request has a ballot of its own, so those of one node preempt each other.
//! A write that is preempted after it has asked for acceptance stays unanswered. Stored runs of releases before 0.2.0
//! have this proposer, and are only replayed as long as it sends the same messages in the same order.

use super::super::prelude::*;
use super::{
    AttemptId, BLIND_CAS, Ballot, COUNTS_PROMISES, CasPaxos, EXPIRE, FIRST_PROMISE_WINS, Message,
    READS_WITHOUT_ACCEPT, RETRIES_WRITES, RETRY, change,
};

/// Preempted requests wait for up to the operation timeout divided by this, so that one of them succeeds.
const BACKOFF_SHARE: u64 = 100;
/// The same if a ballot may need round trips between data centres.
const FAR_BACKOFF_SHARE: u64 = 5;

/// The requests of a node's clients.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default)]
pub(super) struct Requests {
    attempts: Vec<Attempt>,
    /// Preempted requests that wait for a retry.
    waiting: Vec<ClientRequest>,
}

/// The ballot of a request.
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

impl Attempt {
    fn id(&self) -> AttemptId {
        (self.request.key, self.ballot)
    }

    /// Whether the answers are a quorum for the phase, or for the level of the request if it has one.
    fn is_enough(&self, config: &Configuration) -> bool {
        let is_read = match config.levels {
            None => self.reply.is_none(),
            Some(_) => has_level_of_reads(config, self.request.request),
        };
        if is_read {
            config.is_read_quorum(self.answered)
        } else {
            config.is_write_quorum(self.answered)
        }
    }
}

impl Requests {
    fn find(&mut self, id: AttemptId) -> Option<&mut Attempt> {
        self.attempts.iter_mut().find(|attempt| attempt.id() == id)
    }

    fn forget(&mut self, id: AttemptId) {
        self.attempts.retain(|attempt| attempt.id() != id);
    }
}

impl CasPaxos {
    /// Starts a ballot above all known ones. That of a plain write has no prepare phase.
    pub(super) fn start_alone(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        let (key, ballot) = (request.key, self.next_ballot(request.key, cx));
        let has_plain_writes = cx.config().own.caspaxos.plain_writes;
        let (message, reply) = match request.request {
            Request::Write(value) if has_plain_writes => {
                (Message::Put { key, ballot, value: Some(value) }, Some(ClientReply::Written))
            }
            _ => (Message::Prepare { key, ballot }, None),
        };
        self.unbatched.attempts.push(Attempt {
            ballot,
            request,
            answered: NodeSet::EMPTY,
            latest: (Ballot::default(), None),
            agrees: cx.config().levels.is_some() && !has_plain_writes,
            reply,
        });
        cx.send_each(acceptors(cx.config(), request.request), &message);
    }

    /// Retries a request, or forgets one whose client has timed out.
    pub(super) fn timer_alone(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        let Requests { attempts, waiting } = &mut self.unbatched;
        let is_meant = |request: &ClientRequest| request.id == RequestId(timer.number);
        let preempted = waiting.iter().position(is_meant).map(|place| waiting.swap_remove(place));
        match (timer.kind, preempted) {
            (RETRY, Some(request)) => self.start_alone(request, cx),
            (EXPIRE, _) => attempts.retain(|attempt| !is_meant(&attempt.request)),
            _ => {}
        }
    }

    pub(super) fn promised_alone(
        &mut self,
        from: NodeId,
        id: AttemptId,
        accepted: (Ballot, Option<Value>),
        cx: &mut Context<'_, Self>,
    ) {
        if cx.config().levels.is_some() && accepted.0 > id.1 {
            // Another data centre has decided this value. The next one needs a higher ballot.
            self.outrun_alone(id, accepted.0, cx);
            return;
        }
        let Some(attempt) = self.unbatched.find(id).filter(|attempt| attempt.reply.is_none())
        else {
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
        if !attempt.is_enough(cx.config()) {
            return;
        }
        let mut request = attempt.request.request;
        if let (Request::Cas { new, .. }, true) = (request, cx.config().is(BLIND_CAS)) {
            request = Request::Write(new);
        }
        let mut value = attempt.latest.1;
        let reply = change(request, &mut value);
        let is_careless = request == Request::Read && cx.config().is(READS_WITHOUT_ACCEPT);
        // A value that a whole quorum has accepted is decided, and need not be accepted again.
        if is_careless || attempt.agrees && reply != ClientReply::Written {
            let client = attempt.request.id;
            self.unbatched.forget(id);
            cx.reply(client, reply);
            return;
        }
        attempt.reply = Some(reply);
        if !cx.config().is(COUNTS_PROMISES) {
            attempt.answered = NodeSet::EMPTY;
        }
        let (key, ballot) = id;
        cx.send_each(acceptors, &Message::AcceptAlone { key, ballot, value });
    }

    pub(super) fn accepted_alone(
        &mut self,
        from: NodeId,
        id: AttemptId,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(attempt) = self.unbatched.find(id) else { return };
        let Some(reply) = attempt.reply else { return };
        attempt.answered.insert(from);
        if attempt.is_enough(cx.config()) {
            let request = attempt.request;
            self.unbatched.forget(id);
            cx.reply(request.id, reply);
            if reply == ClientReply::Written {
                commit(id, request.request, cx);
            }
        }
    }

    /// Another proposer has a higher ballot. Reads, and operations that have not asked for acceptance, are retried. Any
    /// other operation may have been accepted by some acceptor, and a retry might apply it twice.
    pub(super) fn outrun_alone(
        &mut self,
        id: AttemptId,
        promised: Ballot,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(attempt) = self.unbatched.find(id) else { return };
        let request = attempt.request;
        let is_harmless = attempt.reply.is_none()
            || request.request == Request::Read
            || cx.config().is(RETRIES_WRITES);
        self.learn(request.key, promised.counter);
        if is_harmless {
            self.unbatched.forget(id);
            let is_far = cx.config().levels.is_some();
            let backoff = cx.timeout() / if is_far { FAR_BACKOFF_SHARE } else { BACKOFF_SHARE };
            self.unbatched.waiting.push(request);
            cx.set_timer(0, backoff, Timer { kind: RETRY, number: request.id.0 });
        }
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

/// Sends a decision to the replicas that took no part in it.
fn commit((key, ballot): AttemptId, request: Request, cx: &mut Context<'_, CasPaxos>) {
    let (Request::Write(value) | Request::Cas { new: value, .. }) = request else { return };
    let acceptors = acceptors(cx.config(), request);
    let others = NodeSet::first(cx.config().n).iter().filter(|node| !acceptors.contains(*node));
    cx.send_each(others.collect(), &Message::Put { key, ballot, value: Some(value) });
}
