//! Leader election: terms, votes, pre-votes and leader stickiness.

use std::collections::{BTreeSet, VecDeque};

use super::{
    BALLOT_ROOM, Candidate, Command, DeferredEffect, Follower, Lead, LeaderBased, LeaderRules,
    Message, Position, Record, Role, STICKINESS, Voter,
};
use crate::protocol::leader::{
    ELECTS_WITHOUT_MAJORITY, FOLLOWS_OLD_TERMS, FORGETS_VOTE, NO_LEADER_STICKINESS, VOTES_TWICE,
};
use crate::protocol::prelude::*;

impl Message {
    /// The term of the sender, if the receiver must adopt a newer one.
    fn term(&self) -> Option<u64> {
        match self {
            Self::Propose(_)
            | Self::ReadIndex { .. }
            | Self::RequestVote { pre_vote: true, .. } => None,
            // The term of a pre-vote may never start.
            Self::VoteGranted { pre_vote: true, .. } => None,
            Self::ReadIndexResponse { term, .. }
            | Self::Uncommitted { term, .. }
            | Self::RequestVote { term, .. }
            | Self::VoteGranted { term, .. }
            | Self::AppendEntries { term, .. }
            | Self::AppendAccepted { term, .. }
            | Self::AppendRejected { term, .. }
            | Self::InstallSnapshot { term, .. }
            | Self::Heartbeat { term, .. }
            | Self::HeartbeatResponse { term, .. }
            | Self::HigherTerm { term } => Some(*term),
        }
    }

    /// Whether the sender must be notified of a later term.
    fn claims_to_lead(&self) -> bool {
        matches!(
            self,
            Self::RequestVote { .. }
                | Self::AppendEntries { .. }
                | Self::InstallSnapshot { .. }
                | Self::Heartbeat { .. }
        )
    }
}

impl<R: LeaderRules> LeaderBased<R> {
    /// Whether a message is relevant in the term of this node. A newer term is adopted first, unless it comes from a
    /// candidate while there is a leader.
    pub(super) fn is_of_this_term(
        &mut self,
        from: NodeId,
        message: &Message,
        cx: &mut Context<'_, Self>,
    ) -> bool {
        let Some(term) = message.term() else { return true };
        if term < self.term {
            if message.claims_to_lead() {
                cx.send(from, Message::HigherTerm { term: self.term });
            }
            let is_order =
                matches!(message, Message::AppendEntries { .. } | Message::Heartbeat { .. });
            return is_order && cx.config().is(FOLLOWS_OLD_TERMS);
        }
        if term > self.term {
            if matches!(message, Message::RequestVote { .. }) && self.knows_leader(cx) {
                return false;
            }
            self.step_down();
            self.enter(term, None, cx);
        }
        true
    }

    /// Whether this node has heard from a leader recently. Then it grants no vote.
    fn knows_leader(&self, cx: &Context<'_, Self>) -> bool {
        if cx.config().is(NO_LEADER_STICKINESS) {
            return false;
        }
        matches!(self.role, Role::Leading(_)) || self.silence < STICKINESS
    }

    fn enter(&mut self, term: u64, voted: Option<NodeId>, cx: &mut Context<'_, Self>) {
        (self.term, self.voted) = (term, voted);
        if cx.config().is(FORGETS_VOTE) {
            return;
        }
        let slot = RecordId { kind: BALLOT_ROOM, number: 0 };
        self.journal.save((slot, Record::Ballot { term, voted }), cx);
    }

    /// Becomes a follower that knows no leader.
    pub(super) fn step_down(&mut self) {
        if matches!(self.role, Role::Leading(_)) {
            self.silence = STICKINESS;
        }
        self.role = Role::Following(None);
    }

    /// Records a message of the leader of this term.
    pub(super) fn follow(&mut self, leader: NodeId) {
        self.role = Role::Following(Some(leader));
        self.silence = 0;
    }

    /// Requests votes, first in a pre-vote, so that a node does not disturb the others when it returns from a partition
    /// (Ongaro 2014, section 9.6).
    pub(super) fn campaign(&mut self, pre_vote: bool, cx: &mut Context<'_, Self>) {
        if matches!(self.role, Role::Leading(_)) {
            return;
        }
        self.role = Role::Candidate { pre_vote, votes: NodeSet::EMPTY };
        let last = self.ledger.log.last();
        let term = self.term + 1;
        if !pre_vote {
            self.enter(term, None, cx);
        }
        cx.send_each(NodeSet::first(cx.config().n), &Message::RequestVote { term, last, pre_vote });
    }

    pub(super) fn requested_vote(
        &mut self,
        from: NodeId,
        term: u64,
        last: Position,
        pre_vote: bool,
        cx: &mut Context<'_, Self>,
    ) {
        if pre_vote && term <= self.term {
            cx.send(from, Message::HigherTerm { term: self.term });
            return;
        }
        let voter = Voter { last: self.ledger.log.last(), insync: self.latest_insync(cx).members };
        let candidate = Candidate { id: from, last };
        if self.knows_leader(cx) || !R::may_lead(cx.config(), candidate, &voter) {
            return;
        }
        let vote = Message::VoteGranted { term, pre_vote };
        if pre_vote {
            cx.send(from, vote);
        } else if self.voted.is_none_or(|voted| voted == from) || cx.config().is(VOTES_TWICE) {
            self.enter(term, Some(from), cx);
            self.journal.once_synced(DeferredEffect::Send(from, vote), cx);
        }
    }

    pub(super) fn granted_vote(
        &mut self,
        from: NodeId,
        term: u64,
        pre_vote: bool,
        cx: &mut Context<'_, Self>,
    ) {
        let own = self.term + u64::from(pre_vote);
        let Role::Candidate { pre_vote: asked, votes } = &mut self.role else { return };
        if *asked != pre_vote || term != own {
            return;
        }
        votes.insert(from);
        if votes.len() + u16::from(cx.config().is(ELECTS_WITHOUT_MAJORITY)) < cx.config().majority()
        {
            return;
        }
        if pre_vote {
            self.campaign(false, cx);
        } else {
            self.lead(cx);
        }
    }

    /// Becomes leader. Its first entry commits those that earlier leaders have left.
    pub(super) fn lead(&mut self, cx: &mut Context<'_, Self>) {
        let last = self.ledger.log.last().index;
        let follower = Follower { next: last + 1, ..Follower::default() };
        self.role = Role::Leading(Box::new(Lead {
            first: last + 1,
            followers: vec![follower; usize::from(cx.config().n)],
            proposed: self.ledger.unsettled().collect(),
            round: 0,
            confirmed: 0,
            began: VecDeque::new(),
            lease_until: 0,
            waiting_reads: BTreeSet::new(),
        }));
        self.append(Command::Begin, cx);
        self.join_insync(cx);
        self.heartbeat(cx);
    }
}
