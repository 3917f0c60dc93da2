//! Replication and commitment of the log.

use super::placed::Awaited;
use super::{
    CHECK_QUORUM, Call, Command, DeferredEffect, Entry, Follower, Insync, LeaderBased, LeaderRules,
    Lost, Message, Position, Role, Store,
};
use crate::protocol::leader::{
    COMMITS_OLD_TERMS, COMMITS_UNMATCHED, FOLLOWER_ACKS_UNSYNCED, KEEPS_CONFLICTS,
    LEADER_COUNTS_UNSYNCED,
};
use crate::protocol::ordered::{BATCH, Mismatch};
use crate::protocol::prelude::*;
use crate::quorum::Formula;

impl<R: LeaderRules> LeaderBased<R> {
    /// What a leader does at each tick.
    pub(super) fn tick_as_leader(&mut self, cx: &mut Context<'_, Self>) {
        let Role::Leading(lead) = &mut self.role else { return };
        for follower in &mut lead.followers {
            follower.silence = follower.silence.saturating_add(1);
            follower.is_busy = false;
        }
        lead.followers[usize::from(cx.id())].silence = 0;
        let heard =
            lead.followers.iter().filter(|follower| follower.silence < CHECK_QUORUM).count();
        if R::GIVES_UP && heard < usize::from(cx.config().majority()) {
            self.step_down();
            return;
        }
        self.review_insync(cx);
        self.heartbeat(cx);
        self.replicate_to_all(cx);
    }

    /// Appends a request to the log, unless it is there already.
    pub(super) fn propose(&mut self, call: Call, cx: &mut Context<'_, Self>) {
        let takes_it = call.request == Request::Read || self.takes_writes(cx);
        let Role::Leading(lead) = &mut self.role else { return };
        if call.request == Request::Read && cx.config().reads == Reads::Uncommitted {
            let (term, value) = (self.term, self.ledger.uncommitted(call.key, u64::MAX));
            let found = Message::Uncommitted { term, serial: call.serial, value };
            self.journal.once_synced(DeferredEffect::Send(call.origin, found), cx);
            return;
        }
        if takes_it && self.ledger.admits(&call, &mut lead.proposed) {
            self.append(Command::Execute(call), cx);
        }
    }

    /// Appends an entry to the leader's log.
    pub(super) fn append(&mut self, command: Command, cx: &mut Context<'_, Self>) {
        let save = self.ledger.push(Entry { term: self.term, command });
        self.save(save, cx);
        self.change += 1;
        let matched = self.ledger.log.last().index;
        let done = Message::AppendAccepted { term: self.term, matched };
        if cx.config().is(LEADER_COUNTS_UNSYNCED) {
            cx.send(cx.id(), done);
        } else {
            self.journal.once_synced(DeferredEffect::Send(cx.id(), done), cx);
        }
        self.replicate_to_all(cx);
    }

    fn replicate_to_all(&mut self, cx: &mut Context<'_, Self>) {
        for to in 0..cx.config().n {
            self.replicate(to, cx);
        }
    }

    /// Sends a node the entries that it lacks, unless some are in flight.
    fn replicate(&mut self, to: NodeId, cx: &mut Context<'_, Self>) {
        let (term, commit, log) = (self.term, self.commit, &self.ledger.log);
        let Role::Leading(lead) = &mut self.role else { return };
        let follower = &mut lead.followers[usize::from(to)];
        let is_up_to_date =
            follower.next > log.last().index && follower.sent_commit >= Some(commit);
        let lacks = !is_up_to_date || follower.lost.is_some();
        let has_news = follower.awaited < log.last().index.min(follower.next - 1 + BATCH as u64)
            || follower.sent_commit < Some(commit);
        let may_overlap = has_news && cx.config().leader.is_some();
        if to == cx.id() || follower.is_busy && !may_overlap || !lacks {
            return;
        }
        follower.is_busy = true;
        if let Some(lost) = follower.lost.take() {
            let (at, store) = (self.ledger.applied_position(), self.ledger.store.clone());
            follower.awaited = at.index;
            cx.send(to, Message::InstallSnapshot { term, lost, at, store: Box::new(store) });
            return;
        }
        let before = log.position(follower.next - 1).unwrap_or_else(|| log.base());
        // Without the mutant, an entry of the leader's own term is sent together with the older ones.
        let is_old = log.get(before.index + 1).is_some_and(|entry| entry.term != term);
        let is_alone = is_old && cx.config().is(COMMITS_OLD_TERMS);
        let entries = log.between(before.index, u64::MAX, if is_alone { 1 } else { BATCH });
        follower.sent_commit = Some(commit);
        follower.awaited = before.index + entries.len() as u64;
        cx.send(to, Message::AppendEntries { term, before, entries, commit });
    }

    /// Appends entries of the leader.
    pub(super) fn append_entries(
        &mut self,
        from: NodeId,
        before: Position,
        entries: Vec<Entry>,
        commit: u64,
        cx: &mut Context<'_, Self>,
    ) {
        let matched = before.index + entries.len() as u64;
        let (term, applied) = (self.term, self.ledger.applied());
        let keeps = cx.config().is(KEEPS_CONFLICTS);
        let saves = match self.ledger.follow(before, entries, keeps) {
            Ok(saves) => saves,
            Err(mismatch) => {
                let lost = Lost { change: self.change, conflict: mismatch == Mismatch::Conflict };
                cx.send(from, Message::AppendRejected { term, applied, lost });
                return;
            }
        };
        for save in saves {
            self.change += 1;
            self.save(save, cx);
        }
        let done = Message::AppendAccepted { term, matched };
        if cx.config().is(FOLLOWER_ACKS_UNSYNCED) {
            cx.send(from, done);
        } else {
            self.journal.once_synced(DeferredEffect::Send(from, done), cx);
        }
        let unmatched = cx.config().is(COMMITS_UNMATCHED);
        self.commit_to(if unmatched { commit } else { commit.min(matched) }, cx);
    }

    /// The log of a node matches up to this index, and is on its disk.
    pub(super) fn append_accepted(
        &mut self,
        from: NodeId,
        matched: u64,
        cx: &mut Context<'_, Self>,
    ) {
        let Role::Leading(lead) = &mut self.role else { return };
        let follower = &mut lead.followers[usize::from(from)];
        follower.silence = 0;
        // Duplicate and late answers trigger no further message: otherwise the messages of each round would double.
        follower.is_busy &= matched < follower.awaited;
        follower.matched = follower.matched.max(matched);
        follower.next = follower.matched + 1;
        let required = |least| self.insync_at(least, cx);
        let committed =
            self.common(cx, |follower| follower.matched, required, |all| &all.to_commit);
        // Entries of earlier terms are only committed by an entry of this term after them.
        let is_own = self.ledger.log.get(committed).is_some_and(|entry| entry.term == self.term);
        if (is_own || cx.config().is(COMMITS_OLD_TERMS)) && committed > self.commit {
            self.commit_to(committed, cx);
            self.replicate_to_all(cx);
        } else {
            self.replicate(from, cx);
        }
    }

    /// The greatest value that enough nodes have reached, given the in-sync replicas.
    pub(super) fn common(
        &self,
        cx: &Context<'_, Self>,
        value: impl Fn(&Follower) -> u64,
        insync: impl Fn(u64) -> Insync,
        if_placed: fn(&Awaited) -> &Formula,
    ) -> u64 {
        let Role::Leading(lead) = &self.role else { return 0 };
        let is_reached = |least: &u64| {
            let has = |(node, follower)| (value(follower) >= *least).then_some(node);
            let nodes: NodeSet = (0..).zip(&lead.followers).filter_map(has).collect();
            match cx.config().leader.as_ref().and_then(|placed| placed.waits_for.as_ref()) {
                Some(awaited) => if_placed(awaited).holds(&|node| nodes.contains(node as NodeId)),
                None => R::is_enough(cx.config(), cx.id(), nodes, insync(*least)),
            }
        };
        let greater = |most, value| if value > most && is_reached(&value) { value } else { most };
        lead.followers.iter().map(&value).fold(0, greater)
    }

    /// The log of a node conflicts with this one, or is too short.
    pub(super) fn append_rejected(
        &mut self,
        from: NodeId,
        applied: u64,
        lost: Lost,
        cx: &mut Context<'_, Self>,
    ) {
        let (base, last) = (self.ledger.log.base().index, self.ledger.log.last().index);
        let Role::Leading(lead) = &mut self.role else { return };
        let follower = &mut lead.followers[usize::from(from)];
        follower.silence = 0;
        follower.is_busy = false;
        // The node may have lost acknowledged entries. If this answer is an old one, only little is sent twice.
        follower.matched = follower.matched.min(applied);
        follower.next = applied.min(last) + 1;
        // A snapshot may be lost on its way. Without an answer to it, the next entries ask again.
        follower.sent_commit = None;
        let is_forgotten = follower.next <= base;
        // If fewer than a majority acknowledge, the node may have applied more than this one ever had.
        let needs_snapshot = lost.conflict || is_forgotten || applied > last;
        follower.lost = needs_snapshot.then_some(lost);
        self.replicate(from, cx);
    }

    /// Replaces the log and the state machine by the leader's snapshot.
    pub(super) fn install_snapshot(
        &mut self,
        from: NodeId,
        lost: Lost,
        at: Position,
        store: Store,
        cx: &mut Context<'_, Self>,
    ) {
        if lost.change != self.change {
            return;
        }
        if !lost.conflict && self.ledger.log.position(at.index) == Some(at) {
            // The log matches, and may have further entries that this node has acknowledged.
            self.commit_to(at.index, cx);
        } else {
            self.change += 1;
            let save = self.ledger.install_snapshot(at, store);
            self.save(save, cx);
            self.commit = at.index;
        }
        let done = Message::AppendAccepted { term: self.term, matched: at.index };
        self.journal.once_synced(DeferredEffect::Send(from, done), cx);
        self.answer_reads(cx);
    }
}
