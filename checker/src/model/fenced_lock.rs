//! Locks and leases with fencing tokens: acquire, release and write (the sequencers of Burrows, "The Chubby lock
//! service for loosely-coupled distributed systems", OSDI 2006).

use std::collections::BTreeSet;

use super::events::{unknown_function, wrong_value};
use super::mutex::MutexOp;
use super::{Call, Hints, Model, Mutex, Object, Operation};
use crate::call::OPEN;
use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::Event;
use crate::value::Value;

/// A lock that gives each holder a higher token than all before, and a resource that it protects.
///
/// | function | argument | result | effect |
/// |---|---|---|---|
/// | `acquire` | | the token, or a map with the token as `fence` | takes the lock |
/// | `release` | | | frees the lock |
/// | `write` | the token | | must fail once the resource has accepted a higher token |
#[derive(Debug, Clone, Copy)]
pub struct FencedLock {
    expires: bool,
}

impl FencedLock {
    /// A lock that is held until it is released.
    pub const MUTEX: Self = Self { expires: false };
    /// A lock that may expire at any time, so that only the tokens protect the resource.
    pub const LEASE: Self = Self { expires: true };
}

/// An operation of a [`FencedLock`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum FencedOp {
    /// Acquires the lock, with this token if it is known.
    Acquire(Option<i64>),
    /// Releases the lock.
    Release,
    /// Writes to the resource with this token.
    Write(i64),
}

/// The state of a [`FencedLock`].
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct Fences {
    is_held: bool,
    /// The highest token that the lock has granted.
    granted: Option<i64>,
    /// The highest token that the resource has accepted.
    accepted: Option<i64>,
}

impl FencedOp {
    fn token(self) -> Option<i64> {
        match self {
            Self::Acquire(token) => token,
            Self::Release => None,
            Self::Write(token) => Some(token),
        }
    }
}

fn token(event: &Event) -> Result<i64, ReadError> {
    match (&event.value, event.value.field("fence")) {
        (Datum::Int(token), _) | (_, Datum::Int(token)) => Ok(*token),
        (other, _) => {
            Err(wrong_value(event, other, "a fencing token, such as 7 or {\"fence\": 7}"))
        }
    }
}

impl Model for FencedLock {
    type Op = FencedOp;
    type State = Fences;

    fn initial(&self) -> Fences {
        Fences::default()
    }

    fn op(&self, operation: &Operation) -> Result<Option<FencedOp>, ReadError> {
        let op = match (operation.f(), operation.result()) {
            ("acquire", Some(completion)) => FencedOp::Acquire(Some(token(completion)?)),
            ("write", Some(_)) => FencedOp::Write(token(operation.invocation)?),
            // These never make another operation possible.
            ("write", None) => return Ok(None),
            ("acquire" | "release", _) if self.expires => return Ok(None),
            ("acquire", None) => FencedOp::Acquire(None),
            ("release", _) => FencedOp::Release,
            _ => return Err(unknown_function(operation.invocation, Object::FencedMutex)),
        };
        Ok(operation.unless_failed(op))
    }

    fn step(&self, state: &Fences, op: &FencedOp) -> Result<Fences, String> {
        let mut next = *state;
        match (*op, state.granted, state.accepted) {
            (FencedOp::Acquire(Some(token)), Some(granted), _) if token <= granted => {
                return Err(format!("token {granted} was already granted"));
            }
            (FencedOp::Write(token), _, Some(accepted)) if token < accepted => {
                return Err(format!("token {accepted} was already accepted"));
            }
            (FencedOp::Acquire(token), granted, _) => {
                next.is_held = !self.expires && Mutex.step(&state.is_held, &MutexOp::Acquire)?;
                next.granted = token.or(granted);
            }
            (FencedOp::Release, ..) => {
                next.is_held = Mutex.step(&state.is_held, &MutexOp::Release)?;
            }
            (FencedOp::Write(token), ..) => next.accepted = Some(token),
        }
        Ok(next)
    }

    fn is_read_only(&self, _: &FencedOp) -> bool {
        false
    }

    /// It takes two holders to compare tokens.
    fn is_tested(&self, calls: &[Call<FencedOp>]) -> bool {
        calls.iter().filter(|call| matches!(call.op, FencedOp::Acquire(Some(_)))).count() > 1
    }

    fn describe(&self, op: &FencedOp) -> String {
        match op {
            FencedOp::Acquire(Some(token)) => format!("acquire of token {token}"),
            FencedOp::Acquire(None) => "acquire".to_owned(),
            FencedOp::Release => "release".to_owned(),
            FencedOp::Write(token) => format!("write with token {token}"),
        }
    }

    /// Only the tokens of a lease can be ignored: a release of a mutex needs its acquire.
    fn elements(&self, op: &FencedOp) -> Vec<Value> {
        op.token().filter(|_| self.expires).map(Value::Int).into_iter().collect()
    }

    fn restrict(&self, op: &FencedOp, tokens: &BTreeSet<Value>) -> Option<FencedOp> {
        self.elements(op).iter().all(|token| tokens.contains(token)).then_some(*op)
    }

    fn hints(&self, calls: &[Call<FencedOp>]) -> Hints {
        let mut tokens: Vec<Option<i64>> = calls.iter().map(|call| call.op.token()).collect();
        tokens.sort_unstable();
        let rank = |call: &Call<FencedOp>| match call.ret {
            OPEN => Some(u32::MAX),
            _ => Some(tokens.partition_point(|token| *token < call.op.token()) as u32),
        };
        Hints { seen: calls.iter().map(rank).collect(), in_order: true }
    }
}
