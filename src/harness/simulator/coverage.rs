//! Behavioral coverage of a run, as hashes that are the same in every run: the steps of nodes and pairs of
//! consecutive steps. Values, versions and counters are left out, or every run would add coverage.

use std::hash::{Hash, Hasher};

use rustc_hash::{FxHashSet, FxHasher};

use super::NodeStep;

/// Behavior that a run has covered.
#[derive(Debug, Clone, Default)]
pub struct Coverage {
    /// Hashes of an input kind with the kinds of its effects.
    pub steps: FxHashSet<u64>,
    /// Hashes of two consecutive steps of a node.
    pub pairs: FxHashSet<u64>,
    /// The last step of each node.
    last: Vec<u64>,
    /// Pairs that were added lately, by their lowest bits: nearly every pair is one of them, and needs no more hashing.
    recent: Vec<u64>,
}

/// The number of recent pairs; a power of two.
const RECENT: usize = 1024;

impl Coverage {
    /// Records a step.
    pub(super) fn add(&mut self, NodeStep { node, kind: step, .. }: NodeStep) {
        if self.last.len() <= node.into() {
            self.last.resize(usize::from(node) + 1, 0);
            self.recent.resize(RECENT, 0);
        }
        let last = std::mem::replace(&mut self.last[usize::from(node)], step);
        let pair = number((last, step));
        let recent = &mut self.recent[pair as usize % RECENT];
        if *recent != pair {
            *recent = pair;
            self.steps.insert(step);
            self.pairs.insert(pair);
        }
    }
}

/// A hash that is the same on every machine.
pub fn number(what: impl Hash) -> u64 {
    let mut hasher = FxHasher::default();
    what.hash(&mut hasher);
    hasher.finish()
}
