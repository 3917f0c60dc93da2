//! Rolling restarts.

use serde::Serialize;

use super::{Question, Review};
use crate::cluster::Deployment;
use crate::databases::settings::System;
use crate::model::topology::{Domain, Placement, Role};

/// How all live nodes can be restarted without stopping reads or writes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Restart {
    /// The nodes that may be down together, step by step; empty if there is no such order.
    pub steps: Vec<Vec<String>>,
    /// The nodes that cannot be stopped.
    pub needed: Vec<String>,
    /// The nodes that are down or not in sync, if there is an order once they have caught up.
    pub wait_for: Vec<String>,
}

impl Deployment {
    /// A rolling restart of the deployment that has this review: by racks if they allow it, and the primary last.
    pub fn restart(&self, review: &Review, question: &Question) -> Restart {
        let nodes = &self.topology.nodes;
        let names = |indices: Vec<usize>| {
            indices.into_iter().map(|node| nodes[node].name.clone()).collect::<Vec<_>>()
        };
        let leaves_quorum =
            System::named(&self.system).is_some_and(|system| system.behaviour.leaves_quorum);
        let has_spare = self.topology.such(|node| node.has_data() && !node.is_down).len() > 1;
        let is_possible = |review: &Review| {
            review.now().is_whole() && (review.needed().is_empty() || (leaves_quorum && has_spare))
        };
        if !is_possible(review) {
            let (healthy, behind) = self.healed();
            let helps = !behind.is_empty()
                && healthy.review(question).is_ok_and(|review| is_possible(&review));
            let wait_for = if helps { names(behind) } else { Vec::new() };
            return Restart {
                steps: Vec::new(),
                needed: names(review.needed().into_iter().collect()),
                wait_for,
            };
        }
        let racks = review.groups.iter().flat_map(|group| &group.answer.tolerance.zones);
        let mut racks = racks.filter(|zone| zone.domain == Domain::Rack).peekable();
        let by_racks = racks.peek().is_some() && racks.all(|rack| rack.without.is_whole());
        let zones = self.topology.zones(if by_racks { Domain::Rack } else { Domain::Node });
        let mut steps = vec![Vec::new(); zones.names.len()];
        for node in self.topology.such(|node| !node.is_down) {
            steps[zones.of[node]].push(node);
        }
        steps.retain(|step| !step.is_empty());
        steps.sort_by_key(|step| step.iter().any(|node| nodes[*node].is(Role::Primary)));
        Restart { steps: steps.into_iter().map(names).collect(), ..Restart::default() }
    }

    /// The same with all nodes up and in sync, and those that are not.
    fn healed(&self) -> (Self, Vec<usize>) {
        let (mut healthy, mut behind) = (self.clone(), self.topology.such(|node| node.is_down));
        healthy.topology.nodes.iter_mut().for_each(|node| node.is_down = false);
        for dataset in &mut healthy.datasets {
            if let Some(Placement::Listed(sets)) = &mut dataset.placement {
                behind.extend(sets.iter_mut().flat_map(|set| set.lagging.drain(..)));
            }
        }
        behind.sort_unstable();
        behind.dedup();
        (healthy, behind)
    }
}
