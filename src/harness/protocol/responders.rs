//! Notes whose answers a coordinator has counted, so that a counterexample can name them.
//!
//! The notes are no part of a node's state, which the explorer copies and compares, and no effect, which every driver would have
//! to handle. Like a log, they go to whoever listens on this thread.

use std::cell::RefCell;

use rustc_hash::FxHashMap;

use super::{NodeId, NodeSet, RequestId};

pub type Responders = FxHashMap<RequestId, NodeSet>;

thread_local! {
    static NOTED: RefCell<Option<Responders>> = const { RefCell::new(None) };
}

/// A replica has acknowledged a write, or has told a read its value.
#[inline]
pub(super) fn note(request: RequestId, replica: NodeId) {
    NOTED.with_borrow_mut(|noted| {
        if let Some(noted) = noted {
            noted.entry(request).or_default().insert(replica);
        }
    });
}

/// The responders of the one cluster that `work` simulates.
pub fn during<T>(work: impl FnOnce() -> T) -> (T, Responders) {
    NOTED.set(Some(Responders::default()));
    let result = work();
    (result, NOTED.take().unwrap_or_default())
}
