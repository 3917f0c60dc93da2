//! Lets a fault that is due wait for its cue. The runner watches the nodes.

use super::Nemesis;
use crate::nemesis::{Cue, CueOutcome, NodeRole};
use crate::protocol::{NodeId, NodeSet};
use crate::support::time::Nanos;

/// A fault that waits for its cue.
#[derive(Debug, Clone)]
pub struct CuedStep {
    /// The index of its schedule.
    pub place: usize,
    pub cue: Cue,
    /// What each earlier step of its sequence has hit.
    earlier: Vec<NodeSet>,
}

impl CuedStep {
    /// The nodes that the step before it has hit.
    pub fn hit_before(&self) -> NodeSet {
        self.earlier.last().copied().unwrap_or(NodeSet::EMPTY)
    }

    /// Whether a node has a role in this sequence. While no leader is known, any node may be it.
    pub fn has_role(&self, node: NodeId, role: NodeRole, leader: Option<NodeId>) -> bool {
        let first = self.earlier.first().copied().unwrap_or(NodeSet::EMPTY);
        match role {
            NodeRole::Same => first.contains(node),
            NodeRole::Others => self.earlier.iter().all(|hit| !hit.contains(node)),
            NodeRole::Follower => leader != Some(node),
            NodeRole::Leader => leader.is_none_or(|leader| leader == node),
            NodeRole::Feeder => {
                !first.contains(node)
                    && leader.is_none_or(|leader| leader == node || first.contains(leader))
            }
        }
    }
}

impl Nemesis {
    /// Postpones the fault that is due, if it has yet to wait for its cue.
    pub fn await_cue(&mut self, now: Nanos) -> Option<CuedStep> {
        let place = (0..self.plans.len()).min_by_key(|place| self.plans[*place].next_at)?;
        let earlier =
            self.plans[self.sequence_of(place).start..place].iter().map(|plan| plan.hit).collect();
        let plan = &mut self.plans[place];
        let cue = plan.schedule.directions.cue.clone().filter(|_| plan.cue_outcome.is_none())?;
        plan.cue_outcome = Some(CueOutcome::Late);
        plan.next_at = now + cue.within;
        plan.has_begun = true;
        plan.is_quiet = plan.schedule.directions.is_quiet;
        Some(CuedStep { place, cue, earlier })
    }

    /// Lets that wait last until this time at most, instead of for the `within` of its cue.
    pub fn wait_for_cue_until(&mut self, step: &CuedStep, until: Nanos) {
        let plan = &mut self.plans[step.place];
        plan.next_at = plan.next_at.max(until);
    }

    /// Ends that wait.
    pub fn give_cue(&mut self, step: &CuedStep, outcome: CueOutcome, now: Nanos) {
        let plan = &mut self.plans[step.place];
        plan.cue_outcome = Some(outcome);
        plan.next_at = now;
    }

    /// Whether a sequence has made clients pause.
    pub fn is_quiet(&self) -> bool {
        self.plans.iter().any(|plan| plan.is_quiet)
    }
}
