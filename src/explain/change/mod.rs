//! Whether a change of settings or of the number of replicas is safe, and the steps that make it so.

mod plan;
mod state;

use serde::Serialize;

use super::{Answer, Question, Severity, Weakness};
use crate::cluster::Replication;
use crate::cluster::{Dataset, Deployment};
use crate::model::topology::{Node, Placement, Role};
use state::Transition;

/// A change of a dataset.
#[derive(Debug, Clone)]
#[non_exhaustive]
pub struct Change {
    /// What holds before it.
    pub before: Answer,
    /// What holds after it.
    pub after: Answer,
    /// What can go wrong if it is made all at once, or in any order.
    pub hazard: Option<Hazard>,
    /// The worst way in which a single node can stop operations or lose data afterwards, but not before.
    pub weakness: Option<Weakness>,
    /// Steps after each of which nothing can; `None` if none were found.
    pub steps: Option<Vec<String>>,
}

/// What can go wrong during a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[non_exhaustive]
pub struct Hazard {
    /// What happens, as a clause.
    pub what: String,
    /// A command that simulates such quorums and shows it.
    pub command: Option<String>,
}

impl Deployment {
    /// Examines a change of its dataset: `rf` or settings, with their new values.
    ///
    /// # Errors
    /// If the settings are invalid before or after, nothing changes, or datasets have different settings.
    pub fn change(
        &self,
        changes: &[(String, String)],
        question: &Question,
    ) -> Result<Change, String> {
        let old = &self.only_dataset()?;
        let system = super::options::system(&self.system, None)?;
        let (sizes, settings): (Vec<_>, Vec<_>) =
            changes.iter().cloned().partition(|(name, _)| name.eq_ignore_ascii_case("rf"));
        let replicas: Option<Replication> =
            sizes.last().map(|(_, text)| text.parse()).transpose()?;
        let mut new = Dataset { placement: None, ..old.clone() };
        new.apply(system, replicas.as_ref(), &settings)?;
        let is_resized = new.replicas != old.replicas;
        new.placement = old
            .placement
            .clone()
            .filter(|placement| !is_resized || !matches!(placement, Placement::Listed(_)));
        let (mut from, mut to) = (self.config(old)?, self.config(&new)?);
        let grown = self.resized(&from.replicas, &to.replicas, system.is_sized_in_nodes())?;
        if let Some(problem) = (system.behaviour.refuses_change)(&from.choice()?, &to.choice()?) {
            return Err(format!("--change: {problem}"));
        }
        let before = self.answer(old, &from.choice()?, question)?;
        if is_resized {
            to = grown.config(&new)?;
        }
        let after = grown.answer(&new, &to.choice()?, question)?;
        if before.guarantee.title == after.guarantee.title && !is_resized {
            return Err(format!(
                "--change: the settings are already those of {}",
                before.guarantee.title
            ));
        }
        if let ([], [(region, _), ..]) = (from.replicas.centres(), to.replicas.centres()) {
            from.replicas = format!("{region}={}", from.replicas.total()).parse()?;
        }
        let transition = Transition::new(&from.choice()?, &to.choice()?);
        let [known, found] = [&before, &after]
            .map(|answer| Weakness::all_of(answer, !answer.tolerance.down.is_empty()));
        let is_new = |one: &Weakness| {
            one.severity <= Severity::NodeLoses
                && known.iter().all(|old| old.severity != one.severity)
        };
        // A cluster that was stopped has no weaknesses to compare with.
        let weakness = found.into_iter().find(is_new).filter(|_| before.tolerance.now().is_whole());
        Ok(Change {
            before,
            after,
            weakness,
            hazard: transition.hazard(),
            steps: transition.plan(),
        })
    }

    /// The same with enough nodes for a new number of replicas, or with exactly so many if `is_exact`.
    fn resized(
        &self,
        from: &Replication,
        to: &Replication,
        is_exact: bool,
    ) -> Result<Self, String> {
        let mut resized = self.clone();
        let nodes = &mut resized.topology.nodes;
        match (from.centres(), to.centres()) {
            _ if from == to => return Ok(resized),
            _ if nodes.iter().any(|node| {
                node.is_member() && !node.is(Role::Voter) && !node.is(Role::Primary)
            }) =>
            {
                return Err(
                    "--change rf: the roles of the new nodes are unknown; expected only voters"
                        .to_owned(),
                );
            }
            ([(region, _), ..], []) => {
                return Err(format!(
                    "--change rf={to}: expected a number for each region, such as {region}={to}"
                ));
            }
            ([], [(region, _), ..]) => nodes
                .iter_mut()
                .filter(|node| node.region.is_empty())
                .for_each(|node| node.region.clone_from(region)),
            _ => {}
        }
        let wanted = if to.centres().is_empty() {
            vec![(String::new(), to.total())]
        } else {
            to.centres().to_vec()
        };
        let mut number = 0;
        for (region, count) in &wanted {
            let members = resized.topology.members(region);
            for turn in members.len()..usize::from(*count) {
                number += 1;
                // New nodes are placed like those that are there.
                let like = members
                    .get(turn % members.len().max(1))
                    .map(|node| &resized.topology.nodes[*node]);
                let (region, rack) = like.map_or((region.clone(), String::new()), |node| {
                    (node.region.clone(), node.rack.clone())
                });
                resized.topology.nodes.push(Node {
                    region,
                    rack,
                    ..Node::new(format!("new{number}"))
                });
            }
        }
        if is_exact {
            let kept = wanted.iter().flat_map(|(region, count)| {
                resized.topology.members(region).into_iter().take((*count).into())
            });
            resized.topology.nodes = kept
                .chain(self.topology.such(|node| !node.is_member()))
                .map(|node| resized.topology.nodes[node].clone())
                .collect();
        }
        Ok(resized)
    }
}
