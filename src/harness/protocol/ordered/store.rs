//! The state machine of a log: registers and client sessions.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::protocol::prelude::*;

/// A forwarded client request. It is executed at most once, however often it is forwarded.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(in crate::protocol) struct Call {
    /// The node that received it from the client.
    pub(in crate::protocol) origin: NodeId,
    /// The number of the request at that node, never reused, not even after a restart.
    pub(in crate::protocol) serial: u64,
    /// The first request that is still pending at that node.
    pub(in crate::protocol) floor: u64,
    /// The register.
    pub(in crate::protocol) key: Key,
    /// The operation.
    pub(in crate::protocol) request: Request,
}

/// The executed requests of one node.
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
struct Session {
    floor: u64,
    /// The replies to them, from the floor on.
    done: BTreeMap<u64, ClientReply>,
}

/// The registers and client sessions (Ongaro, "Consensus: bridging theory and practice", 2014, section 6.3).
#[derive(Debug, Clone, PartialEq, Eq, Hash, Default, Serialize, Deserialize)]
pub(in crate::protocol) struct Store {
    registers: BTreeMap<Key, Value>,
    sessions: BTreeMap<NodeId, Session>,
    /// The in-sync replicas according to the applied entries.
    pub(in crate::protocol) insync: Option<NodeSet>,
}

impl Store {
    /// The value of a register.
    pub(in crate::protocol) fn read(&self, key: Key) -> Option<Value> {
        self.registers.get(&key).copied()
    }

    /// The number of registers that were ever written.
    pub(super) fn len(&self) -> usize {
        self.registers.len()
    }

    /// The reply to a request; `None` if it was not executed, or is no longer pending at its node.
    pub(in crate::protocol) fn reply(&self, origin: NodeId, serial: u64) -> Option<ClientReply> {
        self.sessions.get(&origin)?.done.get(&serial).copied()
    }

    /// Whether a request was executed, or is no longer pending at its node.
    pub(in crate::protocol) fn is_over(&self, call: &Call) -> bool {
        self.sessions.get(&call.origin).is_some_and(|session| {
            call.serial < session.floor || session.done.contains_key(&call.serial)
        })
    }

    /// Executes a request. `None` if it was executed before, or is no longer pending at its node.
    pub(super) fn execute(&mut self, call: &Call) -> Option<ClientReply> {
        let session = self.sessions.entry(call.origin).or_default();
        if call.floor > session.floor {
            session.floor = call.floor;
            session.done.retain(|serial, _| *serial >= call.floor);
        }
        if self.is_over(call) {
            return None;
        }
        let reply = self.act(call.key, call.request);
        self.sessions.entry(call.origin).or_default().done.insert(call.serial, reply);
        Some(reply)
    }

    fn act(&mut self, key: Key, request: Request) -> ClientReply {
        let held = self.read(key);
        let value = match request {
            Request::Read => return ClientReply::Value(held),
            Request::Cas { expected, .. } if expected != held => return ClientReply::Differs(held),
            Request::Cas { new, .. } => new,
            Request::Write(value) => value,
            _ => return ClientReply::Unavailable,
        };
        self.registers.insert(key, value);
        ClientReply::Written
    }
}
