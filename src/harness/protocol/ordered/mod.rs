//! The common parts of protocols that order all operations in a log: the log and its state machine, forwarded requests,
//! and effects that wait for the disk.

use crate::protocol::prelude::*;

mod forwarded;
mod journal;
mod ledger;
mod log;
mod store;

pub(super) use forwarded::ForwardedRequests;
pub(super) use journal::{DeferredEffect, Journal};
pub(super) use ledger::{Ledger, Mismatch, Record, Save};
pub(super) use log::{Command, Entry, Position};
pub(super) use store::{Call, Store};

/// The maximum number of entries in a message.
pub(super) const BATCH: usize = 256;

mutants! { MUTANTS:
    EXECUTES_TWICE = "executes-twice", Step, "A request that is forwarded again is executed again.";
}
