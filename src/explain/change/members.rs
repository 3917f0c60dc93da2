//! Changes the members of a cluster in which every node has all data: one at a time, and the dead ones first.

use std::collections::{BTreeMap, BTreeSet};

use quorate_databases::cluster::{Dataset, Deployment, Replication};
use quorate_databases::settings::{DatabaseSetting, Growth, Settings, Value};
use quorate_databases::topology::{Node, Role, Topology};
use quorate_harness::support::wording::{plural, some_of};
use quorate_workload::guarantee::{Answer, Question, answer_for};

use super::ends::Ends;
use super::{Hazard, Plan};
use crate::options::apply_options;
use crate::procedures::Task;
use crate::restart::{names_of, primaries_of};
use crate::step::Steps;

/// The search for a safe order gives up after so many states.
const STATES_MAX: usize = 2000;

#[derive(Debug, Clone)]
enum Move {
    Remove(Node),
    Add(Node),
    Set(&'static DatabaseSetting, Value),
}

/// The way from a cluster to one with other members.
pub(super) struct Reconfiguration<'a> {
    steps: Steps<'a>,
    dataset: &'a Dataset,
    question: &'a Question,
    ends: &'a Ends<'a>,
    /// In the preferred order.
    moves: Vec<Move>,
}

/// The zones of the members of a region, each as one of its nodes, with the number of members there.
fn zones<'a>(topology: &'a Topology, region: &str) -> Vec<(usize, &'a Node)> {
    let members: Vec<&Node> =
        topology.members(region).into_iter().map(|node| &topology.nodes[node]).collect();
    let size = |node: &Node| {
        let in_region = members.iter().filter(|other| other.region == node.region);
        in_region.clone().count() * members.len()
            + in_region.filter(|it| it.rack == node.rack).count()
    };
    members.iter().map(|node| (size(node), *node)).collect()
}

/// The racks that every region has, as they do after `--racks`.
fn common_racks(topology: &Topology) -> Vec<String> {
    let mut by_region: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for node in topology.nodes.iter().filter(|node| node.is_member()) {
        by_region.entry(&node.region).or_default().insert(&node.rack);
    }
    let largest = by_region.values().max_by_key(|racks| racks.len());
    let common = largest.filter(|all| by_region.values().all(|racks| racks.is_subset(all)));
    common.into_iter().flatten().map(|rack| (*rack).to_owned()).collect()
}

/// Adds nodes until each region has so many members. They go where there are the fewest, and those of a new region take turns
/// among the racks of the others.
pub(crate) fn grow(deployment: &mut Deployment, wanted: &[(String, u16)]) {
    let (mut numbers, racks) = (1.., common_racks(&deployment.topology));
    for (region, count) in wanted {
        let is_new = deployment.topology.members(region).is_empty();
        let mut turns = racks.iter().filter(|_| is_new).cycle();
        for _ in deployment.topology.members(region).len()..usize::from(*count) {
            let like =
                zones(&deployment.topology, region).into_iter().min_by_key(|(size, _)| *size);
            let (region, rack) = like.map_or((region.clone(), String::new()), |(_, node)| {
                (node.region.clone(), node.rack.clone())
            });
            let mut names = numbers.by_ref().map(|number: usize| format!("new{number}"));
            let name =
                names.find(|name| deployment.topology.nodes.iter().all(|it| it.name != *name));
            deployment.topology.nodes.push(Node {
                region,
                rack: turns.next().cloned().unwrap_or(rack),
                ..Node::new(name.unwrap_or_default())
            });
        }
    }
}

/// Leaves each region exactly so many members. Dead ones go first, and the primary last.
pub(super) fn resize(deployment: &mut Deployment, system: &Settings, wanted: &[(String, u16)]) {
    let primaries = names_of(deployment, &primaries_of(deployment, system));
    let is_wanted = |node: &Node| wanted.iter().any(|(it, _)| it.is_empty() || *it == node.region);
    let grows =
        wanted.iter().any(|(it, count)| deployment.topology.members(it).len() < (*count).into());
    // A dead voter would raise the quorum with each new one.
    let replaces_dead = grows && matches!(system.behaviour.growth, Growth::Joined);
    let stays = |node: &Node| is_wanted(node) && !(replaces_dead && node.is_down);
    deployment.topology.nodes.retain(|node| !node.is_member() || stays(node));
    for (region, count) in wanted {
        for _ in usize::from(*count)..deployment.topology.members(region).len() {
            let all = zones(&deployment.topology, region).into_iter();
            let first =
                all.max_by_key(|(size, it)| (it.is_down, *size, !primaries.contains(&it.name)));
            let name = first.map(|(_, node)| node.name.clone());
            deployment.topology.nodes.retain(|node| Some(&node.name) != name.as_ref());
        }
    }
    grow(deployment, wanted);
}

impl<'a> Reconfiguration<'a> {
    pub(super) fn new(
        steps: Steps<'a>,
        dataset: &'a Dataset,
        (target, settings): (&Topology, Vec<(&'static DatabaseSetting, Value)>),
        question: &'a Question,
        ends: &'a Ends<'a>,
    ) -> Self {
        let lacking = |all: &Topology, others: &Topology| -> Vec<Node> {
            let is_missing = |node: &&Node| others.nodes.iter().all(|it| it.name != node.name);
            all.nodes.iter().filter(is_missing).cloned().collect()
        };
        let own = &steps.deployment.topology;
        let (dead, mut live): (Vec<Node>, Vec<Node>) =
            lacking(own, target).into_iter().rev().partition(|node| node.is_down);
        // Otherwise a node that is about to go might take over.
        live.sort_by_key(|node| node.is(Role::Primary));
        let mut moves: Vec<Move> = dead.into_iter().map(Move::Remove).collect();
        moves.extend(lacking(target, own).into_iter().map(Move::Add));
        moves.extend(live.into_iter().map(Move::Remove));
        moves.extend(settings.into_iter().map(|(setting, value)| Move::Set(setting, value)));
        Self { steps, dataset, question, ends, moves }
    }

    /// What holds after these moves.
    fn answer(&self, done: &[usize]) -> Result<Answer, String> {
        let (mut state, mut dataset) = (self.steps.deployment.clone(), self.dataset.clone());
        for one in done {
            match &self.moves[*one] {
                Move::Remove(node) => state.topology.nodes.retain(|it| it.name != node.name),
                Move::Add(node) => state.topology.nodes.push(node.clone()),
                Move::Set(setting, value) => {
                    let settings = [(setting.option.to_owned(), value.to_string())];
                    apply_options(&mut dataset, self.steps.system, None, &settings)?;
                }
            }
        }
        let count = state.topology.members("").len();
        (dataset.replicas, dataset.placement) =
            (Some(Replication::new(count).map_err(|it| it.to_string())?), None);
        answer_for(&state, &dataset, &state.config(&dataset)?.choice()?, self.question)
    }

    fn worse(&self, done: &[usize]) -> Option<String> {
        self.answer(done).map_or_else(Some, |answer| self.ends.worse(&answer))
    }

    /// The moves that may follow these. Nothing comes before the removal of a dead member.
    fn next(&self, done: &[usize]) -> Vec<usize> {
        let mut left: Vec<usize> = (0..self.moves.len()).filter(|it| !done.contains(it)).collect();
        if left
            .first()
            .is_some_and(|it| matches!(&self.moves[*it], Move::Remove(node) if node.is_down))
        {
            left.truncate(1);
        }
        left
    }

    /// An order that begins with `done`, and in which no state is worse than both ends.
    fn order(&self, done: Vec<usize>, seen: &mut BTreeSet<BTreeSet<usize>>) -> Option<Vec<usize>> {
        if done.len() == self.moves.len() {
            return Some(done);
        }
        self.next(&done).into_iter().find_map(|one| {
            let done = [&done[..], &[one]].concat();
            let is_new = seen.len() < STATES_MAX && seen.insert(done.iter().copied().collect());
            let is_last = done.len() == self.moves.len();
            (is_new && (is_last || self.worse(&done).is_none())).then(|| self.order(done, seen))?
        })
    }

    /// The plan. `at_once` is what can go wrong with the quorums if everything changes at once.
    pub(super) fn plan(&self, at_once: Option<Hazard>) -> Plan {
        let safe = self.order(Vec::new(), &mut BTreeSet::new());
        let order = safe.clone().unwrap_or_else(|| (0..self.moves.len()).collect());
        let (deployment, mut plan, mut summary) = (self.steps.deployment, Vec::new(), Vec::new());
        let primaries = names_of(deployment, &primaries_of(deployment, self.steps.system));
        let (mut count, mut first_worse) = (deployment.topology.members("").len(), None);
        // A command runs on nodes that are members at its step.
        let mut state = Deployment { datasets: Vec::new(), ..deployment.clone() };
        for (place, one) in order.iter().enumerate() {
            let steps = Steps { deployment: &state, ..self.steps };
            match &self.moves[*one] {
                Move::Remove(node) => {
                    count -= 1;
                    if primaries.contains(&node.name) {
                        let peers = steps.peers(std::slice::from_ref(&node.name));
                        plan.extend(steps.hand_over(&node.name, peers.first()));
                    }
                    plan.push(steps.remove(&node.name, node.is_down, count));
                    state.topology.nodes.retain(|other| other.name != node.name);
                    summary.push(format!(
                        "set the number of members to {count}: remove {}",
                        node.name
                    ));
                }
                Move::Add(node) => {
                    count += 1;
                    plan.extend(steps.add(&node.name, count));
                    summary
                        .push(format!("set the number of members to {count}: add {}", node.name));
                    let is_last = place + 1 == order.len();
                    summary.extend((!is_last).then(|| steps.wait_for_all().text));
                    state.topology.nodes.push(node.clone());
                }
                Move::Set(setting, value) => {
                    let step = steps.set(setting, *value);
                    // A tool may change several settings in one step.
                    if plan.last() != Some(&step) {
                        summary.push(step.text.clone());
                        plan.push(step);
                    }
                }
            }
            if safe.is_none() && first_worse.is_none() {
                let worse = self.worse(&order[..=place]);
                first_worse = worse.map(|worse| format!("after step {}, {worse}", plan.len()));
            }
        }
        let hazard = (first_worse.or_else(|| self.lost_quorum()).map(Hazard::new))
            .or(at_once)
            .or_else(|| self.needs_order().map(Hazard::new));
        Plan { hazard, summary: safe.map(|_| summary), steps: plan, runbook: None }
    }

    /// What goes wrong if a voter is simply added to the cluster as it is.
    fn lost_quorum(&self) -> Option<String> {
        let topology = &self.steps.deployment.topology;
        self.moves.iter().find(|one| matches!(one, Move::Add(_)))?;
        let Growth::Joined = self.steps.system.behaviour.growth else { return None };
        let (voters, dead) =
            (topology.such(Node::votes), topology.such(|it| it.votes() && it.is_down));
        let (up, quorum) = (voters.len() - dead.len(), voters.len().div_ceil(2) + 1);
        let dead = names_of(self.steps.deployment, &dead);
        let short = format!(
            "a new voter raises the quorum to {quorum}, and only {up} {} up until it runs",
            plural(up as u64, "is", "are")
        );
        match &dead[..] {
            [] if up >= quorum || !self.steps.procedures.has(Task::Promote) => None,
            [] => Some(format!("{short}; add it as a learner first")),
            _ if up < quorum => Some(format!("{short}; remove {} first", some_of(&dead))),
            _ => Some(format!("a voter is down; remove {} before adding one", some_of(&dead))),
        }
    }

    /// Why the moves cannot be made at once, or in any order.
    fn needs_order(&self) -> Option<String> {
        let members = self.moves.iter().filter(|one| !matches!(one, Move::Set(..))).count();
        if members > 1 && matches!(self.steps.system.behaviour.growth, Growth::Joined) {
            return Some("voters must come or go one at a time".to_owned());
        }
        let mut firsts = (0..self.moves.len()).filter(|_| self.moves.len() > 1);
        let worse = firsts.find_map(|one| self.worse(&[one]))?;
        Some(format!("in another order than the one below, {worse}"))
    }
}
