//! The steps of the controlled scheduler, and why a step may be impossible.

use super::Envelope;
use crate::client::Operation;
use crate::protocol::{NodeId, RequestId, Timer};

/// One step.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Step {
    /// A process invokes an operation; the request and the response arrive without latency.
    Begin {
        /// The process.
        process: u32,
        /// The node it asks.
        node: NodeId,
        /// The operation.
        operation: Operation,
    },
    /// A process invokes an operation; [`Step::Arrive`] delivers the request, [`Step::Answer`] the response.
    Ask {
        /// The process.
        process: u32,
        /// The node it asks.
        node: NodeId,
        /// The operation.
        operation: Operation,
    },
    /// A request reaches its node.
    Arrive {
        /// The request.
        request: RequestId,
    },
    /// The response reaches the process.
    Answer {
        /// The process.
        process: u32,
    },
    /// A process learns that its connection broke because the node crashed.
    Disconnect {
        /// The process.
        process: u32,
    },
    /// A message is delivered.
    Deliver(Envelope),
    /// A message is lost.
    Drop(Envelope),
    /// A message is duplicated: a copy is put on the wire.
    Duplicate(Envelope),
    /// The oldest unsynced record of a node is synced.
    Sync {
        /// The node.
        node: NodeId,
    },
    /// A timer fires.
    Timer {
        /// The node.
        node: NodeId,
        /// The timer.
        timer: Timer,
    },
    /// A node crashes, which breaks the connections of its clients.
    Crash {
        /// The node.
        node: NodeId,
        /// Whether unsynced writes are lost.
        lose_unsynced: bool,
    },
    /// A node crashes and its disk is wiped.
    Wipe {
        /// The node.
        node: NodeId,
    },
    /// A node that is down restarts from its disk.
    Restart {
        /// The node.
        node: NodeId,
    },
    /// A node's clock is skewed.
    SetClock {
        /// The node.
        node: NodeId,
        /// The skew in nanoseconds; positive if the clock is ahead.
        offset: i64,
    },
    /// An operation times out.
    GiveUp {
        /// The process.
        process: u32,
    },
}

/// Why a step is impossible.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct StepError(pub(super) &'static str);

impl StepError {
    pub(super) const NO_SUCH_TIMER: Self = Self("the node has no such timer");
    pub(super) const NO_SUCH_REQUEST: Self = Self("no such request of the client is in flight");
}
