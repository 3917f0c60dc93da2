//! The round trips that Cassandra and Scylla add to the two phases of Paxos. They cost time, but change no result.
//!
//! ```text
//! write:  prepare ─▶ read ─▶ accept ─▶ commit
//! read:   prepare ─▶ accept ─▶ read
//! ```

use serde::{Deserialize, Serialize};

use super::{AttemptId, CasPaxos, Message, Proposer, RESEND, RESEND_SHARE, Settings, has_times};
use crate::protocol::cost::Cost;
use crate::protocol::prelude::*;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(in crate::protocol) enum Round {
    /// A write reads the value that its condition is about.
    Condition,
    Commit,
    /// A read gets the value that it returns.
    Result,
}

impl Round {
    /// Whether the ballot has been accepted by then.
    pub(super) fn follows_decision(self) -> bool {
        self != Self::Condition
    }
}

impl Settings {
    pub(in crate::protocol) fn add_rounds(&mut self, cost: Cost) {
        (self.read_round, self.commit_round) = (Some(cost.read_round), Some(cost.commit_round));
    }

    pub(super) fn has(&self, round: Round) -> bool {
        Some(true) == if round == Round::Commit { self.commit_round } else { self.read_round }
    }
}

impl Proposer {
    pub(super) fn begin_round(&mut self, round: Round, cx: &mut Context<'_, CasPaxos>) {
        // The quorum that has just answered is the nearest one.
        let nearest = std::mem::take(&mut self.attempt.answered);
        let to = if round == Round::Commit { self.acceptors(cx.config()) } else { nearest };
        self.attempt.round = Some(round);
        cx.send_each(to, &Message::Ask { key: self.key, ballot: self.attempt.ballot, round });
    }
}

impl CasPaxos {
    /// Goes on with a ballot that a quorum has accepted.
    pub(super) fn after_acceptance(&mut self, place: usize, cx: &mut Context<'_, Self>) {
        let proposer = &mut self.proposers[place];
        let only_reads = proposer.served().all(|pending| pending.request.request == Request::Read);
        let round = if proposer.writes() {
            Some(Round::Commit)
        } else {
            only_reads.then_some(Round::Result)
        };
        let Some(round) = round.filter(|round| cx.config().own.caspaxos.has(*round)) else {
            return self.decide(place, cx);
        };
        if std::mem::take(&mut proposer.attempt.is_preempted) && has_times(cx) {
            cx.set_timer(cx.timeout() / RESEND_SHARE, 0, proposer.timer(RESEND));
        }
        proposer.begin_round(round, cx);
    }

    pub(super) fn answered(
        &mut self,
        from: NodeId,
        id: AttemptId,
        round: Round,
        cx: &mut Context<'_, Self>,
    ) {
        let Some(place) =
            self.find(id).filter(|place| self.proposers[*place].attempt.round == Some(round))
        else {
            return;
        };
        let proposer = &mut self.proposers[place];
        proposer.attempt.answered.insert(from);
        if !proposer.is_enough(cx.config()) {
            return;
        }
        if round.follows_decision() {
            return self.decide(place, cx);
        }
        (proposer.attempt.round, proposer.attempt.answered) = (None, NodeSet::EMPTY);
        proposer.ask(cx);
    }
}
