//! Protocols with a leader that replicates a log of all operations to its followers.
//!
//! They are based on Raft (Ongaro and Ousterhout, "In search of an understandable consensus algorithm", USENIX ATC
//! 2014; details are in Ongaro's thesis, "Consensus: bridging theory and practice", Stanford 2014). They differ in
//! which nodes may lead, which copies suffice to acknowledge, and whether a leader without a majority steps down
//! ([`LeaderRules`]).
//!
//! A node forwards the requests of its clients to the leader, and answers them once it has applied them. Messages wait
//! until the state that they report is on disk.

mod election;
mod insync;
mod placed;
mod promise;
mod reading;
mod replication;

pub use placed::{PlacedLeader, election_timeouts};
pub(super) use promise::in_order;

use std::collections::{BTreeSet, VecDeque};
use std::fmt::Debug;
use std::hash::Hash;

use serde::{Deserialize, Serialize};

use super::ordered::{
    self, Call, Command, DeferredEffect, Entry, ForwardedRequests, Journal, Ledger, Position, Save,
    Store,
};
use crate::protocol::LogStatus;
use crate::protocol::prelude::*;

/// Ticks per operation timeout.
const TICKS: Nanos = 40;
/// Leader stickiness: a node that has heard from its leader within this number of ticks grants no vote.
const STICKINESS: u32 = 5;
/// The ticks that a lease lasts after the start of the heartbeat round that confirmed it: fewer than the leader
/// stickiness of other nodes.
const LEASE: Nanos = 3;
/// Check quorum: a leader that has not heard from a majority for this number of ticks steps down.
const CHECK_QUORUM: u32 = 4 * STICKINESS;

const TICK: u8 = 0;
const ELECTION: u8 = 1;
const BALLOT_ROOM: u8 = 0;

/// What distinguishes one protocol with a leader from another.
pub(super) trait LeaderRules: Clone + Debug + Default + Eq + Hash + 'static {
    /// Whether a leader that does not hear from a majority steps down (check quorum).
    const GIVES_UP: bool;

    /// Whether a node votes for a candidate.
    fn may_lead(config: &Configuration, candidate: Candidate, voter: &Voter) -> bool;
    /// Whether entries on these nodes are committed. The leader need not be one of them.
    fn is_enough(config: &Configuration, leader: NodeId, nodes: NodeSet, insync: Insync) -> bool;
    /// The minimum number of in-sync replicas to accept writes; `None` if the protocol does not track them.
    fn min_insync(_: &Configuration) -> Option<u16> {
        None
    }
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) id: NodeId,
    /// The last position of its log.
    pub(super) last: Position,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Voter {
    /// The last position of its log.
    pub(super) last: Position,
    /// The in-sync replicas, as far as it knows.
    pub(super) insync: NodeSet,
}

/// The in-sync replicas.
#[derive(Debug, Clone, Copy)]
pub(super) struct Insync {
    pub(super) members: NodeSet,
    /// Whether this set is known to be committed. Otherwise it only counts once a majority has agreed.
    pub(super) is_settled: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Message {
    /// A client's request, for the log.
    Propose(Call),
    /// Asks for the read index of this read (Ongaro 2014, section 6.4).
    ReadIndex { serial: u64 },
    /// The read may be answered once `index` is applied.
    ReadIndexResponse { term: u64, serial: u64, index: u64 },
    /// The value for this read in the leader's log, committed or not.
    Uncommitted { term: u64, serial: u64, value: Option<Value> },
    /// Asks for a vote in this term. A pre-vote only asks whether it would be granted (section 9.6).
    RequestVote { term: u64, last: Position, pre_vote: bool },
    /// Grants the vote.
    VoteGranted { term: u64, pre_vote: bool },
    /// Entries that follow `before` in the leader's log, and its commit index.
    AppendEntries { term: u64, before: Position, entries: Vec<Entry>, commit: u64 },
    /// The log is the same up to `matched`.
    AppendAccepted { term: u64, matched: u64 },
    /// The log has no such position, or another entry there. `applied` entries are applied.
    AppendRejected { term: u64, applied: u64, lost: Lost },
    /// The leader's state machine, for a node whose log is still `lost` in this way.
    InstallSnapshot { term: u64, lost: Lost, at: Position, store: Box<Store> },
    /// Confirms the leader, and carries its commit index.
    Heartbeat { term: u64, round: u64, commit: u64 },
    /// Acknowledges a heartbeat.
    HeartbeatResponse { term: u64, round: u64 },
    /// Another node is in a later term.
    HigherTerm { term: u64 },
}

/// How the log of a node differs from its leader's.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) struct Lost {
    /// The number of changes of the node's log by then.
    change: u64,
    /// Whether the node has applied entries that the leader does not have.
    conflict: bool,
}

/// A record on disk.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Record {
    /// The term and this node's vote in it.
    Ballot { term: u64, voted: Option<NodeId> },
    /// A log entry or a snapshot.
    Ledger(ordered::Record),
}

/// The role of a node in its term.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
enum Role {
    /// A follower of this leader, if it is known.
    Following(Option<NodeId>),
    /// A candidate with these votes. In a pre-vote, nodes only confirm that they would grant them.
    Candidate { pre_vote: bool, votes: NodeSet },
    /// The leader.
    Leading(Box<Lead>),
}

/// The state of a leader.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
struct Lead {
    /// The index of its first entry. Once that is committed, the leader knows everything that was committed before.
    first: u64,
    /// All nodes, including itself.
    followers: Vec<Follower>,
    /// The requests in its log that are not yet applied.
    proposed: BTreeSet<(NodeId, u64)>,
    /// The number of heartbeat rounds.
    round: u64,
    /// The last round that enough nodes have answered.
    confirmed: u64,
    /// The start of each unconfirmed round, by its own clock; only used for leases.
    began: VecDeque<(u64, Nanos)>,
    /// The end of its lease, by its own clock.
    lease_until: Nanos,
    /// Reads that wait for a round: the round, the requesting node, and its serial.
    waiting_reads: BTreeSet<(u64, NodeId, u64)>,
}

/// The leader's view of a node.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
struct Follower {
    /// The last index up to which the log of the node matches.
    matched: u64,
    /// The next index to send.
    next: u64,
    /// Whether entries are in flight to it.
    is_busy: bool,
    /// The value of `matched` once those have arrived.
    awaited: u64,
    /// The last commit index that was sent to it since it rejected entries.
    sent_commit: Option<u64>,
    /// Set if it needs a snapshot.
    lost: Option<Lost>,
    /// The last round that it has answered.
    round: u64,
    /// Ticks since its last answer.
    silence: u32,
}

/// A node of a protocol with a leader.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(super) struct LeaderBased<R> {
    rules: R,
    term: u64,
    voted: Option<NodeId>,
    role: Role,
    /// Ticks since the last message from a leader.
    silence: u32,
    ledger: Ledger,
    commit: u64,
    /// Counts changes of the log; never repeats, not even after a restart.
    change: u64,
    forwarded: ForwardedRequests,
    journal: Journal<Message>,
    /// Reads that wait for their read index to be applied: the index and the serial.
    reads: BTreeSet<(u64, u64)>,
    /// Whether the node has answered a read by a read index since it started. Before that, it may return older values
    /// than before the restart.
    is_fresh: bool,
    /// The last replayed index; only used if reads are answered from the replayed log.
    replayed: u64,
}

impl<R: LeaderRules> Machine for LeaderBased<R> {
    type Message = Message;
    type Record = Record;

    fn start(node_context: &NodeContext, disk: impl Iterator<Item = (RecordId, Record)>) -> Self {
        let (mut term, mut voted) = (0, None);
        let ledger = Ledger::recover(disk.filter_map(|(_, record)| match record {
            Record::Ballot { term: found, voted: by } => {
                (term, voted) = (found, by);
                None
            }
            Record::Ledger(record) => Some(record),
        }));
        // The first term belongs to a placed leader, whatever a disk has kept. So no other node can ever win it.
        let placed = node_context.config.leader.as_ref().map(|placed| placed.node);
        if term == 0 && placed.is_some() {
            (term, voted) = (1, placed);
        }
        let is_new = node_context.incarnation == 0;
        Self {
            rules: R::default(),
            term,
            voted,
            role: Role::Following(placed.filter(|_| is_new)),
            silence: 0,
            commit: ledger.applied(),
            ledger,
            change: u64::from(node_context.incarnation) << 40,
            forwarded: ForwardedRequests::new(node_context.incarnation),
            journal: Journal::new(node_context.config.durability()),
            reads: BTreeSet::new(),
            is_fresh: false,
            replayed: 0,
        }
    }

    fn begin(&mut self, cx: &mut Context<'_, Self>) {
        set_tick(cx);
        if self.role == Role::Following(Some(cx.id())) {
            self.lead(cx);
        }
    }

    fn request(&mut self, request: ClientRequest, cx: &mut Context<'_, Self>) {
        let is_read = request.request == Request::Read;
        let own = match cx.config().reads {
            Reads::Any => Some(self.ledger.store.read(request.key)),
            Reads::AnyUncommitted => Some(self.ledger.uncommitted(request.key, u64::MAX)),
            Reads::AnyReplayed => Some(self.ledger.uncommitted(request.key, self.replayed)),
            _ => None,
        };
        if let Some(value) = own.filter(|_| is_read && self.is_fresh) {
            self.journal
                .once_synced(DeferredEffect::Reply(request.id, ClientReply::Value(value)), cx);
            return;
        }
        match self.leader(cx) {
            Some(leader) if is_read || leader != cx.id() || self.takes_writes(cx) => {
                let serial = self.forwarded.add(&request);
                self.pass_on(serial, leader, cx);
            }
            _ => cx.reply(request.id, ClientReply::Unavailable),
        }
    }

    fn message(&mut self, from: NodeId, message: Message, cx: &mut Context<'_, Self>) {
        if !self.is_of_this_term(from, &message, cx) {
            return;
        }
        match message {
            Message::Propose(call) => self.propose(call, cx),
            Message::ReadIndex { serial } => self.read_index(from, serial, cx),
            Message::ReadIndexResponse { serial, index, .. } => {
                self.read_index_response(serial, index, cx);
            }
            Message::Uncommitted { serial, value, .. } => {
                self.finish(serial, ClientReply::Value(value), cx);
            }
            Message::RequestVote { term, last, pre_vote } => {
                self.requested_vote(from, term, last, pre_vote, cx);
            }
            Message::VoteGranted { term, pre_vote } => self.granted_vote(from, term, pre_vote, cx),
            Message::AppendEntries { before, entries, commit, .. } => {
                self.follow(from);
                self.append_entries(from, before, entries, commit, cx);
            }
            Message::AppendAccepted { matched, .. } => self.append_accepted(from, matched, cx),
            Message::AppendRejected { applied, lost, .. } => {
                self.append_rejected(from, applied, lost, cx);
            }
            Message::InstallSnapshot { lost, at, store, .. } => {
                self.follow(from);
                self.install_snapshot(from, lost, at, *store, cx);
            }
            Message::Heartbeat { round, commit, .. } => {
                self.follow(from);
                cx.send(from, Message::HeartbeatResponse { term: self.term, round });
                self.commit_to(commit, cx);
            }
            Message::HeartbeatResponse { round, .. } => self.heartbeat_response(from, round, cx),
            Message::HigherTerm { .. } => {}
        }
    }

    fn persisted(&mut self, _: RecordId, _: Record, cx: &mut Context<'_, Self>) {
        self.journal.saved(cx);
    }

    fn timer(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        match timer.kind {
            TICK => self.tick(cx),
            _ if timer.number == self.term && self.silence >= STICKINESS => self.campaign(true, cx),
            _ => {}
        }
    }

    fn holds(&self, key: Key) -> Option<Value> {
        self.ledger.store.read(key)
    }

    fn log_status(&self) -> Option<LogStatus> {
        let Position { term: last_term, index: last_index } = self.ledger.log.last();
        let is_leader = matches!(self.role, Role::Leading(_));
        Some(LogStatus { is_leader, term: self.term, last_term, last_index, commit: self.commit })
    }

    fn kind(message: &Message) -> &'static str {
        match message {
            Message::Propose(_) => "propose",
            Message::ReadIndex { .. } => "read-index",
            Message::ReadIndexResponse { .. } => "read-index-response",
            Message::Uncommitted { .. } => "uncommitted",
            Message::RequestVote { .. } => "request-vote",
            Message::VoteGranted { .. } => "vote-granted",
            Message::AppendEntries { .. } => "append-entries",
            Message::AppendAccepted { .. } => "append-accepted",
            Message::AppendRejected { .. } => "append-rejected",
            Message::InstallSnapshot { .. } => "install-snapshot",
            Message::Heartbeat { .. } => "heartbeat",
            Message::HeartbeatResponse { .. } => "heartbeat-response",
            Message::HigherTerm { .. } => "higher-term",
        }
    }
}

impl<R: LeaderRules> LeaderBased<R> {
    /// The leader, if this node has heard from it recently.
    fn leader(&self, cx: &Context<'_, Self>) -> Option<NodeId> {
        match self.role {
            Role::Leading(_) => Some(cx.id()),
            Role::Following(leader) if self.silence < STICKINESS => leader,
            _ => None,
        }
    }

    /// Forwards a client's request to the leader, perhaps again.
    fn pass_on(&mut self, serial: u64, leader: NodeId, cx: &mut Context<'_, Self>) {
        let Some(call) = self.forwarded.call(cx.id(), serial) else { return };
        let call = self.forwarded.attempt(call, cx.config());
        let is_read = call.request == Request::Read;
        if is_read && !matches!(cx.config().reads, Reads::Log | Reads::Uncommitted) {
            cx.send(leader, Message::ReadIndex { serial });
        } else {
            cx.send(leader, Message::Propose(call));
        }
    }

    fn tick(&mut self, cx: &mut Context<'_, Self>) {
        set_tick(cx);
        if cx.config().reads == Reads::AnyReplayed {
            self.replayed = self.ledger.log.last().index;
        }
        if matches!(self.role, Role::Leading(_)) {
            self.tick_as_leader(cx);
        } else {
            self.silence = self.silence.saturating_add(1);
            if self.silence.is_multiple_of(STICKINESS) {
                let spread = cx.timeout() / TICKS * Nanos::from(STICKINESS);
                cx.set_timer(0, spread, Timer { kind: ELECTION, number: self.term });
            }
        }
        for serial in self.forwarded.tick() {
            // The request may have been executed in a snapshot that was installed here.
            if let Some(reply) = self.ledger.store.reply(cx.id(), serial) {
                self.finish(serial, reply, cx);
            } else if let Some(leader) = self.leader(cx) {
                self.pass_on(serial, leader, cx);
            }
        }
    }

    /// Commits and applies the entries up to `index`.
    fn commit_to(&mut self, index: u64, cx: &mut Context<'_, Self>) {
        if index <= self.commit {
            return;
        }
        self.commit = index;
        for (call, reply) in self.ledger.apply_to(index) {
            if let Role::Leading(lead) = &mut self.role {
                lead.proposed.remove(&(call.origin, call.serial));
            }
            if let Some(reply) = reply.filter(|_| call.origin == cx.id()) {
                self.finish(call.serial, reply, cx);
            }
        }
        self.answer_reads(cx);
        if let Some(save) = self.ledger.snapshot_if_due() {
            self.save(save, cx);
        }
    }

    /// Answers a client, if its request is still pending.
    fn finish(&mut self, serial: u64, reply: ClientReply, cx: &mut Context<'_, Self>) {
        if let Some(request) = self.forwarded.settle(serial) {
            self.journal.once_synced(DeferredEffect::Reply(request.client, reply), cx);
        }
    }

    fn save(&mut self, (slot, record): Save<ordered::Record>, cx: &mut Context<'_, Self>) {
        self.journal.save((slot, Record::Ledger(record)), cx);
    }
}

fn set_tick<R: LeaderRules>(cx: &mut Context<'_, LeaderBased<R>>) {
    cx.set_timer(cx.timeout() / TICKS, 0, Timer { kind: TICK, number: 0 });
}

fn has_read_index(config: &Configuration) -> bool {
    matches!(config.reads, Reads::ReadIndex | Reads::Lease | Reads::Sync)
}

mutants! { MUTANTS:
    VOTES_TWICE = "votes-twice", Trust, "A node votes for several candidates in the same term.";
    FORGETS_VOTE = "forgets-vote", Durability, "A node does not store its term and vote on disk.";
    ELECTS_WITHOUT_MAJORITY = "elects-without-majority", Quorum, "One vote less than a majority elects a leader.";
    LEADER_COUNTS_UNSYNCED = "leader-counts-unsynced", Durability, "A leader counts its own copy of an entry before it is on disk.";
    FOLLOWER_ACKS_UNSYNCED = "follower-acks-unsynced", Durability, "A follower acknowledges entries before they are on disk.";
    KEEPS_CONFLICTS = "keeps-conflicts", Order, "A follower keeps entries that conflict with the leader's log.";
    COMMITS_UNMATCHED = "commits-unmatched", Trust, "A follower adopts the leader's commit index even if its log does not match.";
    READS_UNCONFIRMED = "reads-unconfirmed", Step, "A leader answers reads without confirming that it still leads.", if |config| config.reads == Reads::ReadIndex;
    LEASE_TOO_LONG = "lease-too-long", Trust, "A leader's lease lasts long after other nodes may elect a new leader.", if |config| config.reads == Reads::Lease;
    READS_BEFORE_OWN_ENTRY = "reads-before-own-entry", Step, "A new leader answers reads before it has committed an entry of its term.", if has_read_index;
    READS_UNAPPLIED = "reads-unapplied", Step, "A read is answered before its read index is applied.", if has_read_index;
    NO_LEADER_STICKINESS = "no-leader-stickiness", Trust, "A node grants votes while it hears from a leader.", if |config| config.reads == Reads::Lease;
    FOLLOWS_OLD_TERMS = "follows-old-terms", Trust, "A node follows leaders of earlier terms.";
    COMMITS_OLD_TERMS = "commits-old-terms", Order, "A leader commits entries of earlier terms by counting copies, before an entry of its own term follows them.", if |config| config.protocol == Protocol::Raft;
}
