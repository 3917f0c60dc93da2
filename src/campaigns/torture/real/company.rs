//! Clusters of the user's server may share files or ports by mistake. So a failure beside other clusters is repeated alone.

use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::{PoisonError, RwLock};

/// Decides which clusters of a campaign run at the same time.
#[derive(Debug, Default)]
pub(super) struct Company {
    clusters: RwLock<()>,
    /// Whether a run has failed beside others, and passed alone.
    is_harmful: AtomicBool,
}

impl Company {
    /// Does work that starts clusters, beside other such work unless that has done harm.
    pub(super) fn beside_others<T>(&self, work: impl FnOnce() -> T) -> T {
        let shared = self.clusters.read().unwrap_or_else(PoisonError::into_inner);
        if self.is_harmful.load(Relaxed) {
            drop(shared);
            return self.alone(work);
        }
        work()
    }

    /// Waits until all other work has ended, and keeps new work waiting.
    pub(super) fn alone<T>(&self, work: impl FnOnce() -> T) -> T {
        let _only = self.clusters.write().unwrap_or_else(PoisonError::into_inner);
        work()
    }

    pub(super) fn note_harm(&self) {
        self.is_harmful.store(true, Relaxed);
    }
}
