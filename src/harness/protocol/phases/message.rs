//! The messages of protocols in phases.

use serde::{Deserialize, Serialize};

use crate::protocol::entropy;
use crate::protocol::prelude::*;

#[derive(Debug, Clone, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(in crate::protocol) enum Message<H> {
    /// Reads a register.
    Query { op: OpId, key: Key },
    /// Reads only the version of a register.
    Digest { op: OpId, key: Key },
    /// The content of the register.
    Value { op: OpId, state: H },
    /// The content of the register, without the value.
    Digested { op: OpId, state: H },
    /// Stores content in a register.
    Store { op: OpId, key: Key, state: H },
    /// The content is stored.
    Stored { op: OpId },
    /// A message of an anti-entropy comparison.
    Entropy(entropy::Message<H>),
    /// Like [`Store`](Self::Store), but the operation is over and needs no answer.
    Repair { op: OpId, key: Key, state: H },
}

impl<H> Message<H> {
    /// The kind of message, for scripts.
    pub(super) fn kind(&self) -> &'static str {
        match self {
            Self::Query { .. } => "query",
            Self::Digest { .. } => "digest",
            Self::Value { .. } => "value",
            Self::Digested { .. } => "digested",
            Self::Store { .. } | Self::Repair { .. } => "store",
            Self::Stored { .. } => "stored",
            Self::Entropy(message) => message.kind(),
        }
    }
}

/// The id of an operation at its coordinator. Never reused, not even after a restart.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(in crate::protocol) struct OpId {
    /// Counts operations, starting in a higher range after each restart.
    pub(super) serial: u64,
    /// The slot of the operation in the coordinator's table.
    pub(super) slot: u32,
}

/// The kind of request of a phase, in the order in which an operation can send them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub(super) enum Question {
    /// Read the content, without the value from all replicas but one.
    Digest,
    /// Read the content.
    Query,
    /// Store content.
    Store,
}
