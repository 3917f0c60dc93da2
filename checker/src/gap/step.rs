//! What an event does to its key, in a form that is cheap to keep.

use std::hash::{Hash, Hasher};

use rustc_hash::FxHasher;

use crate::datum::Datum;
use crate::event::{EventKind, Process};
use crate::function::Function;
use crate::plain::Entry;
use crate::vocabulary::of_register;

/// The kind of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Role {
    Read,
    Write,
    Cas,
    /// An operation of another object than a register.
    Other,
}

impl Role {
    pub(super) fn of(function: Function) -> Self {
        match function {
            Function::Read => Self::Read,
            Function::Write => Self::Write,
            Function::Cas => Self::Cas,
        }
    }

    pub(super) fn named(f: &str) -> Self {
        of_register(f).map_or(Self::Other, Self::of)
    }
}

/// An event of a client. Keys and values are only compared, so their hashes stand for them.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Step {
    pub(crate) process: u32,
    pub(crate) kind: EventKind,
    pub(crate) role: Role,
    pub(crate) key: u64,
    /// The value that is read or written; `None` for null.
    pub(crate) value: Option<u64>,
    pub(crate) time: Option<i64>,
}

impl Step {
    /// `None` for faults and compact transactions.
    #[inline]
    pub(crate) fn of(entry: &Entry) -> Option<Self> {
        let Process::Client(process) = entry.process() else { return None };
        let some = |value: &Datum| (*value != Datum::Nil).then(|| hash(value));
        let (role, key, value) = match entry {
            Entry::Transaction(_) => return None,
            Entry::Plain(event) => {
                let role = Role::of(event.function);
                let value = if role == Role::Cas { event.new } else { event.value };
                (role, hash(&event.key.datum()), some(&value.datum()))
            }
            Entry::Whole(event) => {
                let role = Role::named(&event.f);
                let new = event.value.as_pair().filter(|_| role == Role::Cas);
                let value = new.map_or(&event.value, |(_, new)| new);
                (role, hash(event.key.as_ref().unwrap_or(&Datum::Nil)), some(value))
            }
        };
        Some(Self { process, kind: entry.kind(), role, key, value, time: entry.time() })
    }
}

pub(super) fn hash(datum: &Datum) -> u64 {
    let mut hasher = FxHasher::default();
    datum.hash(&mut hasher);
    hasher.finish()
}
