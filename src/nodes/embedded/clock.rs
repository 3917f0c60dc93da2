//! A node's clock: the system clock with a skew for fault injection.

use std::sync::Arc;
use std::sync::atomic::{AtomicI64, Ordering};

use quorate_harness::support::time::{Nanos, SECOND};
use rustix::time::{ClockId, clock_gettime};

/// The node's time of day. Clones share the skew.
#[derive(Debug, Clone)]
pub(super) struct Clock {
    offset: Arc<AtomicI64>,
}

impl Clock {
    /// A clock that is `offset` nanoseconds ahead.
    pub(super) fn new(offset: i64) -> Self {
        Self { offset: Arc::new(AtomicI64::new(offset)) }
    }

    /// Changes the skew, in nanoseconds.
    pub(super) fn set_offset(&self, offset: i64) {
        self.offset.store(offset, Ordering::Relaxed);
    }

    /// Nanoseconds since the Unix epoch.
    pub(super) fn now(&self) -> Nanos {
        let now = clock_gettime(ClockId::Realtime);
        let nanos = now.tv_sec * SECOND as i64 + now.tv_nsec;
        nanos.saturating_add(self.offset.load(Ordering::Relaxed)).max(0) as Nanos
    }
}
