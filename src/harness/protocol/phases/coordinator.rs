//! The coordinator: it sends the request of a phase to replicas, gathers their answers, and continues.

use super::message::{Message, OpId, Question};
use super::participants::{self, Need, Participants};
use super::{LATE, Pending, Phases, SUSPICION_SHARE};
use crate::protocol::abd::queries_read_quorum;
use crate::protocol::lww::{reads_nearest, trusts_agreement};
use crate::protocol::phases::MIXES_PHASES;
use crate::protocol::prelude::*;
use crate::protocol::responders;

/// Whether a read whose answers differ asks again, and then repairs just its own quorum. Cassandra does, since it first
/// compares digests. Any two such quorums must meet, or a later read could miss the repair.
fn repairs_read_quorum(config: &Configuration) -> bool {
    reads_nearest(config)
        && trusts_agreement(config)
        && (config.levels.is_some() || 2 * config.r > config.n)
}

impl<P: Phased> Pending<P> {
    /// Expires when nodes that have not answered this phase are late.
    fn late_timer(&self) -> Timer {
        Timer { kind: LATE, number: self.serial << 3 | u64::from(self.phases) }
    }

    /// Sends the request of the phase to these replicas.
    fn say(&self, op: OpId, to: NodeSet, cx: &mut Context<'_, Phases<P>>) {
        let key = self.key;
        for to in to.iter() {
            match &self.phase {
                Phase::Digest if to != cx.id() => cx.send(to, Message::Digest { op, key }),
                Phase::Query | Phase::Digest => cx.send(to, Message::Query { op, key }),
                Phase::Store(state) => {
                    cx.send(to, Message::Store { op, key, state: state.clone() });
                }
            }
        }
    }
}

impl<P: Phased> Phases<P> {
    /// Starts a phase of an operation.
    pub(super) fn ask(&mut self, op: OpId, phase: Phase<P::State>, cx: &mut Context<'_, Self>) {
        let suspects = self.suspects;
        let Some(pending) = self.pending(op) else { return };
        let gathered = &mut pending.gathered;
        gathered.nodes = NodeSet::EMPTY;
        gathered.found.clear();
        if phase == Phase::Query {
            // Versions found without their values do not count.
            gathered.merged = P::State::default();
        }
        // With consistency levels, blocking read repair waits for the replicas that the read has contacted.
        let has_level = cx.config().levels.is_some();
        let is_query = phase.question() != Question::Store;
        let client = gathered.client.as_ref().filter(|client| client.has_quorums());
        let is_read = if pending.is_write {
            is_query && queries_read_quorum(cx.config())
        } else {
            is_query
                || has_level
                || repairs_read_quorum(cx.config())
                || client.is_some() && trusts_agreement(cx.config())
        };
        gathered.need = if is_read { Need::Read } else { Need::Write };
        let own = client.and_then(|client| client.participants(gathered.need));
        gathered.participants = match (own, cx.config().own.lww.changed_ring()) {
            (Some(own), _) => own,
            (None, Some(ring)) => {
                let replicas = ring.replicas(pending.key);
                Participants { contacted: replicas, expected: replicas }
            }
            (None, None) => participants::choose(
                cx.config(),
                cx.id(),
                (pending.request, pending.key),
                gathered.need,
                suspects,
            ),
        };
        pending.phase = phase;
        pending.phases += 1;
        let timer = pending.late_timer();
        pending.say(op, pending.gathered.participants.contacted, cx);
        if matches!(cx.config().contact, Contact::Quorum | Contact::LiveMajority) {
            cx.set_timer(cx.timeout() / SUSPICION_SHARE, 0, timer);
        } else if is_read && own.is_none() && reads_nearest(cx.config()) {
            let others = pending.gathered.participants.contacted.without(cx.id());
            if let Some(farthest) =
                others.iter().map(|node| cx.config().round_trip(cx.id(), node)).max()
            {
                cx.set_timer((cx.timeout() / SUSPICION_SHARE).max(2 * farthest), 0, timer);
            }
        }
    }

    /// Suspects the nodes that have not answered a phase yet. Other nodes are contacted instead, or fewer answers
    /// suffice.
    pub(super) fn late(&mut self, timer: Timer, cx: &mut Context<'_, Self>) {
        let slot = self.slots.iter().position(|pending| {
            pending.as_ref().is_some_and(|pending| pending.late_timer() == timer)
        });
        let Some(slot) = slot else { return };
        let Some(pending) = &mut self.slots[slot] else { return };
        let op = OpId { serial: pending.serial, slot: slot as u32 };
        let Gathered { participants, nodes, .. } = &mut pending.gathered;
        let silent: NodeSet =
            participants.expected.iter().filter(|node| !nodes.contains(*node)).collect();
        self.suspects = self.suspects.iter().chain(silent.iter()).collect();
        if cx.config().contact == Contact::LiveMajority {
            participants.expected =
                participants.expected.iter().filter(|node| !silent.contains(*node)).collect();
            self.go_on(op, cx);
            return;
        }
        let all = if reads_nearest(cx.config()) {
            participants::eligible(cx.config(), Need::Read)
        } else {
            NodeSet::first(cx.config().n)
        };
        let others = all.iter().filter(|node| !participants.contacted.contains(*node)).collect();
        *participants = Participants { contacted: all, expected: all };
        pending.say(op, others, cx);
    }

    /// Handles the answer of a replica.
    pub(super) fn answered(
        &mut self,
        op: OpId,
        question: Question,
        from: NodeId,
        state: Option<P::State>,
        cx: &mut Context<'_, Self>,
    ) {
        let is_mixed = cx.config().is(MIXES_PHASES);
        let counts = |pending: &&mut Pending<P>| {
            let asked = pending.phase.question();
            // One answer to a digest request includes the value.
            asked == question
                || (asked, question) == (Question::Digest, Question::Query)
                || is_mixed
        };
        let Some(pending) = self.pending(op).filter(counts) else { return };
        let gathered = &mut pending.gathered;
        if gathered.nodes.contains(from) {
            return;
        }
        gathered.nodes.insert(from);
        if pending.is_write == (question == Question::Store) {
            responders::note(pending.request, from);
        }
        if let Some(state) = state {
            gathered.merged.merge(&state);
            gathered.found.push((from, state));
        }
        self.go_on(op, cx);
    }

    /// Performs the next step after an answer.
    pub(super) fn go_on(&mut self, op: OpId, cx: &mut Context<'_, Self>) {
        let slot = self.slots.get_mut(op.slot as usize).and_then(Option::as_mut);
        let Some(pending) = slot else { return };
        let Pending { gathered, is_write, phases, .. } = &*pending;
        if (*is_write, *phases) == (false, 1)
            && repairs_read_quorum(cx.config())
            && gathered.is_enough(cx.config())
            && gathered.found.iter().any(|(_, found)| *found != gathered.merged)
        {
            return self.ask(op, Phase::Query, cx);
        }
        match self.protocol.go_on(cx.config(), &mut pending.goal, &pending.gathered) {
            Next::Wait => {}
            Next::Phase(phase) => self.ask(op, phase, cx),
            Next::Reply(reply) => self.finish(op, reply, cx),
            Next::ReplyAndRepair(reply, state) => {
                self.repair(op, &state, cx);
                self.finish(op, reply, cx);
            }
        }
    }

    /// Sends the result of a read to the replicas known to be stale, without waiting for them.
    fn repair(&mut self, op: OpId, state: &P::State, cx: &mut Context<'_, Self>) {
        let Some(pending) = self.pending(op) else { return };
        let key = pending.key;
        for (node, found) in &pending.gathered.found {
            if !found.covers(state) {
                cx.send(*node, Message::Repair { op, key, state: state.clone() });
            }
        }
    }

    /// The operation, if it is still pending.
    pub(super) fn pending(&mut self, op: OpId) -> Option<&mut Pending<P>> {
        let slot = self.slots.get_mut(op.slot as usize)?;
        slot.as_mut().filter(|pending| pending.serial == op.serial)
    }

    fn finish(&mut self, op: OpId, reply: ClientReply, cx: &mut Context<'_, Self>) {
        if let Some(request) = self.forget(op) {
            cx.reply(request, reply);
        }
    }

    fn forget(&mut self, op: OpId) -> Option<RequestId> {
        let pending = self.pending(op)?;
        pending.gathered.found.clear();
        let (request, found) = (pending.request, std::mem::take(&mut pending.gathered.found));
        self.free.push((op.slot, found));
        self.slots[op.slot as usize] = None;
        Some(request)
    }

    /// Drops operations without a quorum. They stay unanswered: their clients have timed out.
    pub(super) fn forget_expired(&mut self, now: Nanos) {
        while let Some((at, op)) = self.expiry.front().copied() {
            if at > now {
                break;
            }
            self.expiry.pop_front();
            self.forget(op);
        }
    }
}
