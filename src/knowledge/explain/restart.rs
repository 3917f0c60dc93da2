//! Rolling restarts.

use serde::Serialize;

use super::step::{Step, Steps};
use super::{Question, Review};
use crate::cluster::{Deployment, Impairment};
use crate::databases::given;
use crate::databases::settings::System;
use crate::topology::{Domain, Node, Placement, Role};

/// How all live nodes can be restarted without stopping reads or writes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
pub struct Restart {
    /// The nodes that may be down together, step by step; empty if there is no such order.
    pub steps: Vec<Vec<String>>,
    /// The nodes that cannot be stopped.
    pub needed: Vec<String>,
    /// The nodes that are down or not in sync, if there is an order once they have caught up.
    pub wait_for: Vec<String>,
    /// The nodes that the steps leave out, since they count as down.
    pub(crate) left_out: Vec<String>,
    /// What to do for these steps.
    pub plan: Vec<Step>,
    /// What to know before following the plan.
    pub notes: Vec<String>,
}

/// The steps of these rounds. A node that takes over before its own round must hand over again.
fn plan(steps: Steps<'_>, rounds: &[Vec<String>], mut primaries: Vec<String>) -> Vec<Step> {
    let mut plan = Vec::new();
    for round in rounds {
        let own: Vec<String> = primaries.extract_if(.., |node| round.contains(node)).collect();
        for primary in &own {
            let peers = steps.peers(std::slice::from_ref(primary));
            let successor =
                rounds.iter().flatten().find(|node| peers.contains(node) && !round.contains(node));
            plan.extend(steps.hand_over(primary, successor));
            primaries.extend(successor.cloned());
        }
        plan.extend(steps.restart(round, &own));
    }
    plan
}

impl Deployment {
    /// A rolling restart of the deployment that has this review: by racks if they allow it, and the primary last.
    pub fn restart(&self, review: &Review, question: &Question) -> Restart {
        let Some(system) = System::named(&self.system) else { return Restart::default() };
        let careful = self.without_lossy_elections(system);
        let own = careful.as_ref().and_then(|careful| careful.survey(question).ok());
        let (careful, review) = (careful.as_ref().unwrap_or(self), own.as_ref().unwrap_or(review));
        let needed = careful.unstoppable(system, review);
        if !review.now().is_whole() || !needed.is_empty() {
            let (healthy, behind) = careful.healed();
            let is_possible = |review: Review| {
                review.now().is_whole() && healthy.unstoppable(system, &review).is_empty()
            };
            let helps = !behind.is_empty() && healthy.survey(question).is_ok_and(is_possible);
            let wait_for = if helps { self.names(&behind) } else { Vec::new() };
            return Restart { needed: self.names(&needed), wait_for, ..Restart::default() };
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
        let primaries = self.primaries(system);
        steps.sort_by_key(|step| step.iter().any(|node| primaries.contains(node)));
        let steps: Vec<Vec<String>> = steps.iter().map(|step| self.names(step)).collect();
        let mut managed = self.clone();
        for group in &review.groups {
            if let Ok(choice) = group.answer.guarantee.config.choice() {
                managed.note_manager(&choice);
            }
        }
        let writer = Steps::new(&managed, system);
        let plan = plan(writer, &steps, self.names(&primaries));
        Restart {
            notes: writer.notes(&plan),
            plan,
            left_out: self.names(&self.topology.such(|node| node.is_down)),
            steps,
            ..Restart::default()
        }
    }

    pub(super) fn names(&self, nodes: &[usize]) -> Vec<String> {
        nodes.iter().map(|node| self.topology.nodes[*node].name.clone()).collect()
    }

    /// The live primaries. If the system has one but none is named, it is the first node that may be it.
    pub(super) fn primaries(&self, system: &System) -> Vec<usize> {
        let mut all = self.topology.such(|node| node.is(Role::Primary) && !node.is_down);
        if all.is_empty() && system.behaviour.roles.contains(&Role::Primary) {
            all.extend(self.topology.such(|node| node.is(Role::Voter) && !node.is_down).first());
        }
        all
    }

    /// The same without the elections that lose writes, on which a plan must not rely; `None` if the system has none.
    fn without_lossy_elections(&self, system: &System) -> Option<Self> {
        let mut careful = self.clone();
        let settings = given(&[(system.behaviour.lossy_elections?, "off")]);
        for dataset in careful.datasets.iter_mut().chain(&mut careful.dependencies) {
            dataset.apply(system, None, &settings).ok()?;
        }
        Some(careful)
    }

    /// The live nodes that cannot be shut down.
    fn unstoppable(&self, system: &System, review: &Review) -> Vec<usize> {
        let mut needed: Vec<usize> = review.needed().into_iter().collect();
        if system.behaviour.leaves_quorum {
            // The others keep the quorum if they have any weight.
            let has_other = |own: usize, has: fn(&Node) -> bool| {
                self.topology.such(|node| !node.is_down && has(node)).iter().any(|it| *it != own)
            };
            needed.retain(|own| {
                !has_other(*own, Node::has_data) || !has_other(*own, |it| it.weight > 0)
            });
        }
        needed
    }

    /// The same with all nodes up and in sync, and those that are not.
    pub(super) fn healed(&self) -> (Self, Vec<usize>) {
        let (mut healthy, mut behind) = (self.clone(), self.topology.such(|node| node.is_down));
        healthy.topology.nodes.iter_mut().for_each(|node| node.is_down = false);
        for dataset in healthy.datasets.iter_mut().chain(&mut healthy.dependencies) {
            dataset.impairments.retain(|one| !matches!(one, Impairment::NoLeader(_)));
            if let Some(Placement::Listed(sets)) = &mut dataset.placement {
                behind.extend(sets.iter_mut().flat_map(|set| set.lagging.drain(..)));
            }
        }
        behind.sort_unstable();
        behind.dedup();
        (healthy, behind)
    }
}
