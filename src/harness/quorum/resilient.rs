//! Sets that still contain a quorum after some of their nodes have failed.

use super::minimal::{TooMany, minimal};
use super::rule::Rule;
use super::set::NodeSet;

/// Maximum number of sets to try.
const TRIED_MAX: u32 = 1 << 22;

impl Rule {
    /// The minimal sets that contain a quorum even if any `failures` of their nodes fail, smallest first; empty if not
    /// even all nodes suffice.
    ///
    /// Such a set shares more than `failures` nodes with each quorum of the dual. The search is exponential in the
    /// number of nodes, up to a limit.
    pub fn resilient_quorums(&self, failures: u32) -> Result<Vec<NodeSet>, TooMany> {
        match self {
            _ if failures == 0 => self.minimal_quorums(),
            Self::Threshold { needed, among } if needed.saturating_add(failures) > among.len() => {
                Ok(Vec::new())
            }
            Self::Threshold { needed, among } => {
                Self::Threshold { needed: needed + failures, among: *among }.minimal_quorums()
            }
            _ => {
                let blocking = self.dual().minimal_quorums()?;
                let nodes: Vec<usize> = self.nodes().iter().collect();
                let mut search =
                    Search { blocking, nodes, failures, found: Vec::new(), left: TRIED_MAX };
                search.decide(NodeSet::EMPTY, 0)?;
                minimal(search.found)
            }
        }
    }
}

/// Branches on whether each node is in the set.
struct Search {
    /// The sets that must each share more than `failures` nodes with the result.
    blocking: Vec<NodeSet>,
    nodes: Vec<usize>,
    failures: u32,
    found: Vec<NodeSet>,
    left: u32,
}

impl Search {
    fn is_resilient(&self, set: NodeSet) -> bool {
        self.blocking.iter().all(|other| set.intersection(*other).len() > self.failures)
    }

    /// Finds all sets that contain `chosen` and no other of the first `decided` nodes.
    fn decide(&mut self, chosen: NodeSet, decided: usize) -> Result<(), TooMany> {
        self.left = self.left.checked_sub(1).ok_or(TooMany)?;
        if self.is_resilient(chosen) {
            self.found.push(chosen);
            return Ok(());
        }
        let open: NodeSet = self.nodes[decided..].iter().copied().collect();
        if !self.is_resilient(chosen.union(open)) {
            return Ok(());
        }
        let node = NodeSet::only(self.nodes[decided]);
        self.decide(chosen.union(node), decided + 1)?;
        self.decide(chosen, decided + 1)
    }
}
