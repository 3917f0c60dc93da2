//! Reads that do not go through the log: a node answers them once it has applied their read index.

use super::{LEASE, Lead, LeaderBased, LeaderRules, Message, Role, TICKS};
use crate::protocol::leader::{
    COMMITS_UNMATCHED, LEASE_TOO_LONG, READS_BEFORE_OWN_ENTRY, READS_UNAPPLIED, READS_UNCONFIRMED,
};
use crate::protocol::prelude::*;

impl Lead {
    /// Whether waiting reads get their round of heartbeats now. As in etcd, reads that arrive during the round of other reads
    /// share the next one.
    fn needs_round(&self, config: &Configuration) -> bool {
        self.waiting_reads.first().is_some_and(|(round, ..)| {
            self.round == self.confirmed || config.leader.is_some() && *round > self.round
        })
    }
}

impl<R: LeaderRules> LeaderBased<R> {
    /// Handles a node's request for a read index.
    pub(super) fn read_index(&mut self, from: NodeId, serial: u64, cx: &mut Context<'_, Self>) {
        let (term, index, reads) = (self.term, self.commit, cx.config().reads);
        let Role::Leading(lead) = &mut self.role else { return };
        let is_sure = match reads {
            Reads::Sync
            | Reads::Any
            | Reads::Uncommitted
            | Reads::AnyUncommitted
            | Reads::AnyReplayed => true,
            Reads::Lease => cx.now < lead.lease_until,
            Reads::Log | Reads::ReadIndex | Reads::Tail => cx.config().is(READS_UNCONFIRMED),
        };
        let knows = index >= lead.first || cx.config().is(READS_BEFORE_OWN_ENTRY);
        if is_sure && knows {
            cx.send(from, Message::ReadIndexResponse { term, serial, index });
            return;
        }
        lead.waiting_reads.insert((lead.round + 1, from, serial));
        if lead.needs_round(cx.config()) {
            self.heartbeat(cx);
        }
    }

    /// Starts a round of heartbeats, which confirms that this node still leads.
    pub(super) fn heartbeat(&mut self, cx: &mut Context<'_, Self>) {
        let (term, own) = (self.term, cx.id());
        let unmatched = cx.config().is(COMMITS_UNMATCHED);
        let Role::Leading(lead) = &mut self.role else { return };
        lead.round += 1;
        let round = lead.round;
        if cx.config().reads == Reads::Lease {
            lead.began.push_back((round, cx.now));
        }
        for (to, follower) in (0..).zip(&lead.followers) {
            if to != own {
                let commit =
                    if unmatched { self.commit } else { self.commit.min(follower.matched) };
                cx.send(to, Message::Heartbeat { term, round, commit });
            }
        }
        self.heartbeat_response(own, round, cx);
    }

    pub(super) fn heartbeat_response(
        &mut self,
        from: NodeId,
        round: u64,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Leading(lead) = &mut self.role else { return };
        let follower = &mut lead.followers[usize::from(from)];
        follower.silence = 0;
        follower.round = follower.round.max(round);
        let required = self.insync_of_all(cx);
        let confirmed =
            self.common(cx, |follower| follower.round, |_| required, |all| &all.to_confirm);
        let Role::Leading(lead) = &mut self.role else { return };
        lead.confirmed = lead.confirmed.max(confirmed);
        while let Some((round, began)) = lead.began.front().copied()
            && round <= lead.confirmed
        {
            lead.began.pop_front();
            let lease = if cx.config().is(LEASE_TOO_LONG) { 40 * LEASE } else { LEASE };
            lead.lease_until = began.saturating_add(lease.saturating_mul(cx.timeout() / TICKS));
        }
        self.release_reads(cx);
    }

    /// Answers the reads whose round is confirmed, and starts another round for the rest.
    fn release_reads(&mut self, cx: &mut Context<'_, Self>) {
        let (term, index) = (self.term, self.commit);
        let Role::Leading(lead) = &mut self.role else { return };
        if index < lead.first && !cx.config().is(READS_BEFORE_OWN_ENTRY) {
            return;
        }
        while let Some(&(round, from, serial)) = lead.waiting_reads.first()
            && round <= lead.confirmed
        {
            lead.waiting_reads.pop_first();
            cx.send(from, Message::ReadIndexResponse { term, serial, index });
        }
        if lead.needs_round(cx.config()) {
            self.heartbeat(cx);
        }
    }

    pub(super) fn read_index_response(
        &mut self,
        serial: u64,
        index: u64,
        cx: &mut Context<'_, Self>,
    ) {
        let index = if cx.config().is(READS_UNAPPLIED) { 0 } else { index };
        self.reads.insert((index, serial));
        self.answer_reads(cx);
    }

    /// Answers the reads whose read index is applied.
    pub(super) fn answer_reads(&mut self, cx: &mut Context<'_, Self>) {
        while let Some(&(index, serial)) = self.reads.first()
            && index <= self.ledger.applied()
        {
            self.reads.pop_first();
            if let Some(request) = self.forwarded.get(serial) {
                self.is_fresh = true;
                let reply = ClientReply::Value(self.ledger.store.read(request.key));
                self.finish(serial, reply, cx);
            }
        }
    }
}
