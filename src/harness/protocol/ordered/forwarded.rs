//! The client requests that a node has forwarded to the leader.

use std::collections::BTreeMap;

use super::store::Call;
use crate::protocol::ordered::EXECUTES_TWICE;
use crate::protocol::prelude::*;

/// A request is forwarded again after this number of ticks without an answer.
const TICKS_UNTIL_AGAIN: u32 = 4;
/// A request is dropped after this number of ticks: its client has timed out long before.
const TICKS_UNTIL_FORGOTTEN: u32 = 40;

/// A client's request that was forwarded.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(in crate::protocol) struct ForwardedRequest {
    /// The request of the client.
    pub(in crate::protocol) client: RequestId,
    /// The register.
    pub(in crate::protocol) key: Key,
    /// The operation.
    pub(in crate::protocol) request: Request,
    /// Ticks since it was first forwarded.
    age: u32,
}

/// The requests that a node has forwarded, until each is answered or dropped. A crash loses them, and then they remain
/// unanswered.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(in crate::protocol) struct ForwardedRequests {
    next_serial: u64,
    pending: BTreeMap<u64, ForwardedRequest>,
}

impl ForwardedRequests {
    /// No requests yet. Serials start in a higher range after each restart.
    pub(in crate::protocol) fn new(incarnation: u32) -> Self {
        Self { next_serial: u64::from(incarnation) << 40, pending: BTreeMap::new() }
    }

    /// Adds a request. Returns its serial.
    pub(in crate::protocol) fn add(&mut self, asked: &ClientRequest) -> u64 {
        let serial = self.next_serial;
        self.next_serial += 1;
        let request =
            ForwardedRequest { client: asked.id, key: asked.key, request: asked.request, age: 0 };
        self.pending.insert(serial, request);
        serial
    }

    /// A pending request.
    pub(in crate::protocol) fn get(&self, serial: u64) -> Option<&ForwardedRequest> {
        self.pending.get(&serial)
    }

    /// A pending request of node `origin`, as it is forwarded.
    pub(in crate::protocol) fn call(&self, origin: NodeId, serial: u64) -> Option<Call> {
        let ForwardedRequest { key, request, .. } = *self.get(serial)?;
        let floor = self.pending.keys().next().copied().unwrap_or(self.next_serial);
        Some(Call { origin, serial, floor, key, request })
    }

    /// The same call, unless a mutant gives each attempt its own serial.
    pub(in crate::protocol) fn attempt(&self, call: Call, config: &Configuration) -> Call {
        let Some(request) = self.get(call.serial).filter(|request| request.age > 0) else {
            return call;
        };
        let serial = call.serial + (u64::from(request.age) << 32);
        if config.is(EXECUTES_TWICE) { Call { serial, ..call } } else { call }
    }

    /// Removes a completed request. Returns it if it was still pending.
    pub(in crate::protocol) fn settle(&mut self, serial: u64) -> Option<ForwardedRequest> {
        self.pending.remove(&serial)
    }

    /// Advances the clock by a tick. Drops old requests, and returns those to forward again.
    pub(in crate::protocol) fn tick(&mut self) -> Vec<u64> {
        self.pending.retain(|_, request| {
            request.age += 1;
            request.age < TICKS_UNTIL_FORGOTTEN
        });
        let is_due = |request: &ForwardedRequest| request.age.is_multiple_of(TICKS_UNTIL_AGAIN);
        let due = self.pending.iter().filter(|(_, request)| is_due(request));
        due.map(|(serial, _)| *serial).collect()
    }
}
