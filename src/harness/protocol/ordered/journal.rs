//! Effects that wait for the disk. Disks write in order, so an effect that waits for the last record also waits for all
//! earlier ones.

use std::collections::VecDeque;

use super::ledger::Save;
use crate::protocol::prelude::*;

/// An effect that must not be visible to others before the state behind it is durable.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(in crate::protocol) enum DeferredEffect<T> {
    /// Send a message.
    Send(NodeId, T),
    /// Answer a client.
    Reply(RequestId, ClientReply),
}

/// The records that are not synced yet, and the effects that wait for each.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(in crate::protocol) struct Journal<T> {
    durability: Durability,
    unsynced: VecDeque<Vec<DeferredEffect<T>>>,
}

impl<T> Journal<T> {
    /// A journal without unsynced records.
    pub(in crate::protocol) fn new(durability: Durability) -> Self {
        Self { durability, unsynced: VecDeque::new() }
    }

    /// Writes a record to disk.
    pub(in crate::protocol) fn save<M>(
        &mut self,
        (slot, record): Save<M::Record>,
        cx: &mut Context<'_, M>,
    ) where
        M: Machine<Message = T>,
    {
        self.unsynced.push_back(Vec::new());
        cx.persist(slot, record);
    }

    /// Performs an effect once all records saved so far are synced; at once if replicas acknowledge before they sync.
    pub(in crate::protocol) fn once_synced<M>(
        &mut self,
        effect: DeferredEffect<T>,
        cx: &mut Context<'_, M>,
    ) where
        M: Machine<Message = T>,
    {
        match self.unsynced.back_mut() {
            Some(waiting) if self.durability == Durability::SyncBeforeAck => waiting.push(effect),
            _ => perform(effect, cx),
        }
    }

    /// The first unsynced record is synced.
    pub(in crate::protocol) fn saved<M>(&mut self, cx: &mut Context<'_, M>)
    where
        M: Machine<Message = T>,
    {
        for effect in self.unsynced.pop_front().into_iter().flatten() {
            perform(effect, cx);
        }
    }
}

fn perform<M: Machine>(effect: DeferredEffect<M::Message>, cx: &mut Context<'_, M>) {
    match effect {
        DeferredEffect::Send(to, message) => cx.send(to, message),
        DeferredEffect::Reply(request, reply) => cx.reply(request, reply),
    }
}
