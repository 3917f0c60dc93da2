//! Searches for the fewest other options with which a gate passes.

use quorate_databases::cluster::{Dataset, Deployment, Otherwise, Replication, Unknown};
use quorate_databases::settings::{DatabaseSettings, STYLE, Settings, Style, Value};
use quorate_databases::topology::Domain;
use quorate_harness::promise::Condition;
use quorate_workload::guarantee::{
    Question, Requirements, Weakness, answer_for, clients_in, guarantee_for,
};
use quorate_workload::{Remedy, promise_of_settings, variations_of};

use super::{Asked, Options, Outcome, Review};
use crate::asked::answers_to;
use crate::gate::conclude;
use crate::repository::findings::datasets_of;
use crate::review::review;

/// What the search may spend on one size of the cluster. An answer for one dataset costs its number of nodes, so a large cluster gets few tries.
const EFFORT_MAX: usize = 600;
/// Riak has tens of thousands of combinations of settings.
const NEAREST: usize = 400;
/// So many of the nearest settings that strengthen a guarantee are compared by their cost.
const REMEDIES_MAX: usize = 8;
/// A whole gate takes about as long as so many answers.
const COST_OF_GATE: usize = 4;

/// The name of a site that a cluster in two regions gains.
const THIRD_SITE: &str = "third-site";

/// Options that replace the user's.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Proposal {
    /// Those about the nodes and replicas, such as `rf` and `racks`, with their values.
    pub shape: Vec<(&'static str, String)>,
    pub settings: Vec<(String, String)>,
    /// What these options take for granted, as clauses.
    pub assumed: Vec<String>,
}

/// A gate that has not passed.
#[derive(Debug, Clone, Copy)]
pub struct Search<'a> {
    pub options: &'a Options,
    pub deployment: &'a Deployment,
    pub question: &'a Question,
    pub asked: Asked<'a>,
}

type Shape = Vec<(&'static str, String)>;

/// As in `5`, or in `us=3,eu=3`.
fn by_region(counts: &[(String, usize)]) -> String {
    let one = |(region, count): &(String, usize)| {
        if region.is_empty() { count.to_string() } else { format!("{region}={count}") }
    };
    counts.iter().map(one).collect::<Vec<_>>().join(",")
}

impl Search<'_> {
    fn changed(self, proposal: &Proposal) -> Option<Deployment> {
        let (mut options, system) =
            (self.options.clone(), Settings::named(&self.deployment.system)?);
        for (name, value) in &proposal.shape {
            let list = value.split(',').map(str::to_owned).collect();
            match *name {
                "rf" => options.replicas = Some(value.parse().ok()?),
                "nodes" => options.counts = list,
                "racks" => options.racks = list,
                "controllers" => options.controllers = list,
                "leader-in" => options.leader_in = Some(value.clone()),
                _ => options.down = list,
            }
        }
        options
            .settings
            .retain(|old| !proposal.settings.iter().any(|new| system.is_same_setting(old, new)));
        options.settings.extend(proposal.settings.iter().cloned());
        options.deployment().ok()
    }

    fn outcome(self, deployment: &Deployment) -> Option<Outcome> {
        let review = review(deployment, self.question).ok()?;
        let answers = answers_to(deployment, &review, self.question, &self.asked).ok()?;
        Some(conclude(deployment, &review, &answers, self.question, &self.asked)?.outcome().clone())
    }

    /// A proposal with the options that state its open facts; `None` unless it then passes.
    pub(crate) fn completed(self, mut proposal: Proposal) -> Option<Proposal> {
        let deployment = self.changed(&proposal)?;
        let open = match self.outcome(&deployment)? {
            Outcome::Passed(_) => return Some(proposal),
            Outcome::Failed(_) => return None,
            Outcome::Inconclusive(open) => open,
        };
        let config = deployment.config(deployment.datasets.first()?).ok()?;
        let choice = config.choice().ok()?;
        for Unknown { mut assumed, otherwise, .. } in open {
            match otherwise {
                Otherwise::Setting(STYLE) => {
                    proposal.settings.push((STYLE.to_owned(), Style::Atomic.name().to_owned()));
                }
                Otherwise::Setting(name) => {
                    let place = choice.system.settings.iter().position(|it| it.option == name)?;
                    proposal.settings.push((name.to_owned(), choice.values[place].to_string()));
                }
                Otherwise::Replicas => proposal.shape.push(("rf", choice.replicas.to_string())),
                Otherwise::Down(_) | Otherwise::OneDown(_) => {
                    proposal.shape.push(("down", "none".to_owned()));
                }
                Otherwise::Alone(_) | Otherwise::Beside => {
                    "three separate nodes elect the leader".clone_into(&mut assumed);
                    proposal.shape.push(("controllers", "3".to_owned()));
                }
                Otherwise::Electors(_) => {
                    "three separate nodes in different zones elect the leader"
                        .clone_into(&mut assumed);
                    proposal.shape.push(("controllers", "3".to_owned()));
                }
                Otherwise::Leader => {
                    proposal.shape.push((
                        "leader-in",
                        deployment.topology.leader_places().first()?.0.clone(),
                    ));
                }
                _ => return None,
            }
            proposal.assumed.push(assumed);
        }
        matches!(self.outcome(&self.changed(&proposal)?)?, Outcome::Passed(_)).then_some(proposal)
    }

    /// More replicas, nodes or regions.
    fn sizes(self, system: &Settings, required: &Requirements) -> Vec<Shape> {
        if self.options.variant().is_some_and(|variant| variant.shard.is_some()) {
            // Each shard must keep a node, and the primaries their majority.
            let failures = usize::from(required.failures.max(1));
            let (copies, shards) = (failures + 1, 2 * failures + 1);
            return vec![vec![
                ("rf", copies.to_string()),
                ("nodes", (copies * shards).to_string()),
            ]];
        }
        let Deployment { topology, datasets, .. } = self.deployment;
        let replicas = datasets
            .iter()
            .filter_map(|it| it.replicas.clone())
            .min_by_key(Replication::total)
            .unwrap_or_default();
        let (mut regions, majority) =
            (topology.zones(Domain::Region).names, (2 * usize::from(required.failures) + 1).max(3));
        let is_spread = required.zones.contains(&Domain::Region);
        regions.extend((is_spread && regions.len() == 2).then(|| THIRD_SITE.to_owned()));
        for name in (1..=3).map(|number| format!("dc{number}")) {
            regions.extend(
                (is_spread && regions.len() < 3 && !regions.contains(&name)).then_some(name),
            );
        }
        regions.extend(regions.is_empty().then(String::new));
        let sized = |total: usize| {
            let is_by_region =
                system.behaviour.counts_by_region && (is_spread || !replicas.centres().is_empty());
            let share = |place: usize| {
                if is_by_region {
                    total
                } else {
                    (total + regions.len() - 1 - place) / regions.len()
                }
            };
            let needed: Vec<_> = regions.iter().cloned().zip((0..).map(share)).collect();
            let kept = |(region, count): &(String, usize)| {
                (region.clone(), topology.members(region).len().max(*count))
            };
            let nodes = if system.is_sized_in_nodes() {
                needed.clone()
            } else {
                needed.iter().map(kept).collect()
            };
            let has_nodes = !self.options.counts.is_empty() || regions.len() > 1 && !is_by_region;
            let has_factor =
                !has_nodes || !system.is_sized_in_nodes() || self.options.replicas.is_some();
            let factor = has_factor
                .then(|| ("rf", if is_by_region { by_region(&needed) } else { total.to_string() }));
            factor.into_iter().chain(has_nodes.then(|| ("nodes", by_region(&nodes)))).collect()
        };
        let own =
            usize::from(replicas.centres().iter().map(|it| it.1).min().unwrap_or(replicas.total()));
        let least = own.max(majority) | 1;
        vec![sized(least), sized(least + 2)]
    }

    /// All combinations of the changes that may help, those with the fewest first.
    fn shapes(self, system: &Settings, required: &Requirements) -> Vec<Shape> {
        let nodes = &self.deployment.topology.nodes;
        let majority = (2 * usize::from(required.failures) + 1).max(3);
        let one =
            |helps: bool, name, value: String| Vec::from_iter(helps.then(|| vec![(name, value)]));
        let racks = self.deployment.topology.zones(Domain::Rack).names.len();
        let separate = nodes.iter().filter(|it| !it.is_member()).count();
        // What elects the leader needs no data, so it is the smallest thing to put into a third site.
        let mut sites = self.deployment.topology.zones(Domain::Region).names;
        let needs_site = sites.len() == 2
            && required.zones.contains(&Domain::Region)
            && system.behaviour.roles.iter().any(|role| role.is_separate());
        sites.push(THIRD_SITE.to_owned());
        let one_in_each: Vec<_> = sites.into_iter().map(|site| (site, 1)).collect();
        let kinds = [
            one(
                !self.options.down.is_empty() && nodes.iter().any(|it| it.is_down),
                "down",
                "none".to_owned(),
            ),
            one(required.zones.contains(&Domain::Rack) && racks != 3, "racks", "3".to_owned()),
            one(
                !self.options.controllers.is_empty() && separate < majority,
                "controllers",
                majority.to_string(),
            ),
            one(needs_site, "controllers", by_region(&one_in_each)),
            self.sizes(system, required),
        ];
        kinds.iter().fold(vec![Vec::new()], |all, kind| {
            let more =
                kind.iter().flat_map(|new| all.iter().map(move |old| [&old[..], new].concat()));
            all.iter().cloned().chain(more).collect()
        })
    }

    /// Options with which the gate passes. Unless a guarantee is required, no setting among them weakens the present one.
    pub fn propose(self) -> Option<Proposal> {
        let (system, hazards) = (Settings::named(&self.deployment.system)?, self.question.hazards);
        let has_home = clients_in(self.deployment, self.question).is_some();
        let of_restart = Requirements::new(None, false, 1, Vec::new());
        let required = self.asked.requirements.unwrap_or(&of_restart);
        for shape in self.shapes(system, required) {
            let (base, mut effort) = (Proposal { shape, ..Proposal::default() }, EFFORT_MAX);
            let cost = self.deployment.topology.nodes.len() * self.deployment.datasets.len();
            effort = effort.checked_sub(cost * COST_OF_GATE)?;
            let Some(deployment) = self.changed(&base) else { continue };
            let Ok(review) = review(&deployment, self.question) else { continue };
            let worst = review
                .groups
                .iter()
                .find(|it| !required.unmet(&it.answer).is_empty())
                .or(review.groups.first())?;
            let dataset = *datasets_of(&deployment, worst).first()?;
            let own = worst.answer.guarantee.config.choice().ok()?;
            let condition = |choice: &DatabaseSettings<'_>| {
                let promise = if has_home {
                    guarantee_for(&deployment, choice, self.question)
                        .ok()
                        .map(|at_home| at_home.promise)
                } else {
                    promise_of_settings(choice, hazards)
                };
                promise.map(|promise| promise.condition)
            };
            let least = required.condition.or(condition(&own)).unwrap_or(Condition::NoGuarantee);
            let strong = nearest_first(&own)
                .into_iter()
                .filter(|it| condition(it).is_some_and(|it| it.implies(least)));
            // Settings that stop at the first failure come last, even if no failure must be survived.
            let (mut robust, fragile): (Vec<_>, Vec<_>) =
                strong.take(EFFORT_MAX / cost.max(1)).partition(|choice| {
                    required.failures > 0
                        || choice
                            .survived()
                            .is_none_or(|survived| survived.reads.min(survived.writes) > 0)
                });
            if has_home {
                sort_by_cost(&deployment, &mut robust, (dataset, &own), self.question);
            }
            for choice in robust.into_iter().chain(fragile) {
                let Some(left) = effort.checked_sub(cost) else { break };
                effort = left;
                // A restart requires no durability, but is no reason to give it up.
                let may_lose = self.asked.requirements.is_some() || worst.answer.loses_writes();
                if answer_for(&deployment, dataset, &choice, self.question).is_ok_and(|it| {
                    required.unmet(&it).is_empty() && (may_lose || !it.loses_writes())
                }) {
                    effort = effort.saturating_sub(cost * COST_OF_GATE * COST_OF_GATE);
                    if let found @ Some(_) = self
                        .completed(Proposal { settings: choice.changes_from(&own), ..base.clone() })
                    {
                        return found;
                    }
                }
            }
        }
        None
    }
}

/// Drops the remedies with which a dataset would miss a requirement that it meets now.
pub fn check_remedies(
    deployment: &Deployment,
    review: &mut Review,
    question: &Question,
    required: &Requirements,
) {
    for group in review.groups.iter_mut().filter(|group| !group.remedies.changes.is_empty()) {
        let (Some(dataset), Ok(own)) = (
            datasets_of(deployment, group).first().copied(),
            group.answer.guarantee.config.choice(),
        ) else {
            continue;
        };
        let (missed, variations) = (required.unmet(&group.answer), variations_of(&own, |_| true));
        let is_harmless = |remedy: &Remedy| {
            let changed = variations.iter().find(|choice| choice.arguments() == remedy.arguments);
            changed
                .and_then(|choice| answer_for(deployment, dataset, choice, question).ok())
                .is_some_and(|answer| {
                    required
                        .unmet(&answer)
                        .iter()
                        .all(|new| missed.iter().any(|old| old.requirement == new.requirement))
                })
        };
        let kept: Vec<Remedy> =
            group.remedies.changes.iter().filter(|remedy| is_harmless(remedy)).cloned().collect();
        if kept.len() < group.remedies.changes.len() {
            group.remedies.changes = kept;
            group.answer.guarantee.promise.remedy = group.remedies.to_string();
        }
    }
}

/// Puts those settings first that need the fewest changes, and among them those with the fewest weaknesses.
fn sort_by_cost(
    deployment: &Deployment,
    all: &mut [DatabaseSettings<'_>],
    (dataset, own): (&Dataset, &DatabaseSettings<'_>),
    question: &Question,
) {
    all.sort_by_cached_key(|choice| {
        let stops = |answer| {
            Weakness::all_of(&answer).iter().filter(|weakness| weakness.severity.stops()).count()
        };
        (
            choice.changes_from(own).len(),
            answer_for(deployment, dataset, choice, question).map_or(usize::MAX, stops),
        )
    });
}

/// The cheapest change of levels that gives the clients in their one data centre more than they have; `None` if there is none.
pub(super) fn remedy_at_home(
    deployment: &Deployment,
    dataset: &Dataset,
    own: &DatabaseSettings<'_>,
    question: &Question,
) -> Option<String> {
    let home = clients_in(deployment, question)?;
    let condition = |choice: &DatabaseSettings<'_>| {
        Some(guarantee_for(deployment, choice, question).ok()?.promise.condition)
    };
    let now = condition(own).filter(|now| *now != Condition::Linearizable)?;
    let is_stronger = |choice: &DatabaseSettings<'_>| {
        condition(choice).is_some_and(|then| then != now && then.implies(now))
    };
    let mut stronger: Vec<_> =
        nearest_first(own).into_iter().filter(is_stronger).take(REMEDIES_MAX).collect();
    sort_by_cost(deployment, &mut stronger, (dataset, own), question);
    let best = stronger.first()?;
    Some(format!(
        "{} gives {} to the clients in {home}",
        best.written_changes_from(own),
        condition(best)?.name()
    ))
}

/// Itself, and then some hundred other settings that are advisable, those with the fewest changes first.
pub fn nearest_first<'a>(settings: &DatabaseSettings<'a>) -> Vec<DatabaseSettings<'a>> {
    let mut all = vec![settings.clone()];
    let mut next = 0;
    // Each combination comes once, since a change only follows those of earlier settings.
    while let Some(parent) = all.get(next).filter(|_| all.len() < NEAREST).cloned() {
        let last = parent.values.iter().zip(&settings.values).rposition(|(new, old)| new != old);
        for (place, setting) in
            settings.system.settings.iter().enumerate().skip(last.map_or(0, |it| it + 1))
        {
            if !settings.may_vary(setting) {
                continue;
            }
            let others =
                setting.values(settings.n()).filter(|value| *value != settings.values[place]);
            all.extend(others.map(|value| parent.with(place, value)));
        }
        next += 1;
    }
    all.retain(|it| it.is_advised_after(settings));
    // A majority stays one when the cluster grows, and a level such as TWO does not.
    let is_fixed = |value: &&Value| !matches!(value, Value::Word("QUORUM" | "quorum" | "majority"));
    all.sort_by_key(|it| {
        (
            it.values.iter().zip(&settings.values).filter(|(new, old)| new != old).count(),
            it.values.iter().filter(is_fixed).count(),
        )
    });
    all
}
