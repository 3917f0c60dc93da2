//! Operations on locks and leases.

use quorate_checker::Datum;

use crate::protocol::Value;

/// What an operation does to a lock.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LockAction {
    /// Take the lock without waiting for it. Returns the fencing token, if the lock has tokens.
    Acquire,
    /// Free the lock that was acquired with this token; 0 if the lock has no tokens.
    Release(Value),
    /// Write to the resource that the lock protects, unless it has accepted a higher token than this one.
    Write(Value),
}

impl LockAction {
    /// The name used in histories.
    pub fn name(self) -> &'static str {
        match self {
            Self::Acquire => "acquire",
            Self::Release(_) => "release",
            Self::Write(_) => "write",
        }
    }

    /// The argument in histories.
    pub fn argument(self) -> Datum {
        match self {
            Self::Acquire | Self::Release(_) => Datum::Nil,
            Self::Write(token) => Datum::Int(token),
        }
    }
}
