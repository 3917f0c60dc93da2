//! What holds for all datasets of a deployment. Equal ones are grouped, and the worst come first.

use std::collections::{BTreeMap, BTreeSet};

use quorate_databases::cluster::{Dataset, Deployment};
use quorate_databases::settings::{DatabaseSettings, Settings};
use quorate_databases::topology::{Domain, Service, Tolerance};
use quorate_workload::Remedies;
use quorate_workload::guarantee::{
    Answer, Breach, Guarantee, Question, Weakness, clients_in, guarantee_for, remedies_for,
    tolerance_for,
};

use super::platform::Exposure;
use crate::options::apply_options;
use crate::platform::exposures_of;
use crate::proposal::remedy_at_home;

/// What holds for a deployment.
#[derive(Debug, Clone)]
pub struct Review {
    /// Its datasets, the worst first. There is at least one group.
    pub groups: Vec<Group>,
    /// The datasets that the system cannot serve as they are configured, each with the reason.
    pub invalid: Vec<(String, String)>,
    /// Warnings about settings that are missing or that have no effect, as sentences.
    pub notes: Vec<String>,
}

/// Datasets with the same settings that tolerate equally many failures.
#[derive(Debug, Clone)]
pub struct Group {
    /// Their names; empty if the deployment has no named ones.
    pub datasets: Vec<String>,
    /// What holds for all of them. Smallest sets are those of the first.
    pub answer: Answer,
    /// The changes of settings that would strengthen the guarantee.
    pub remedies: Remedies,
    /// What can go wrong, the worst first.
    pub weaknesses: Vec<Weakness>,
    /// Whether only its availability counts: it is data that all clients need, or has the strictest settings of any node.
    pub is_only_needed: bool,
    /// The risks of Kubernetes among its weaknesses.
    pub(super) exposures: Vec<Exposure>,
}

/// What datasets of one group have in common, besides their settings.
fn figures(tolerance: &Tolerance) -> Vec<Option<usize>> {
    let sets = tolerance
        .clients
        .iter()
        .flat_map(|clients| [&clients.reads, &clients.writes, &clients.data]);
    sets.flat_map(|sets| Domain::ALL.map(|domain| sets.smallest(domain).map(<[String]>::len)))
        .collect()
}

impl Review {
    /// What all clients get now.
    pub fn now(&self) -> Service {
        self.groups
            .iter()
            .map(|group| group.answer.tolerance.now())
            .fold(Service::ALL, Service::and)
    }

    /// The live nodes whose stop would end something that works now.
    pub fn needed(&self) -> BTreeSet<usize> {
        self.groups.iter().flat_map(|group| group.answer.tolerance.needed.iter().copied()).collect()
    }
}

/// A review in the making.
#[derive(Default)]
struct Reviewer {
    /// By the settings, since thousands of topics have only a few.
    known: BTreeMap<String, (Guarantee, Remedies)>,
    groups: BTreeMap<(String, Vec<Option<usize>>, bool), Group>,
    notes: Vec<String>,
    /// Whether to look for stronger settings, which takes most of the time.
    has_remedies: bool,
}

impl Reviewer {
    fn add(
        &mut self,
        deployment: &Deployment,
        (dataset, is_only_needed): (&Dataset, bool),
        question: &Question,
    ) -> Result<(), String> {
        let config = deployment.config(dataset)?;
        let choice = config.choice()?;
        let title = choice.to_string();
        if !self.known.contains_key(&title) {
            let mut guarantee = guarantee_for(deployment, &choice, question)?;
            // No other setting makes up for a step that loses data.
            let has_own_remedy = choice.has_own_remedy()
                || guarantee
                    .breach
                    .as_ref()
                    .is_some_and(|breach| !matches!(breach, Breach::Hazard(_)));
            let remedies = if self.has_remedies && !has_own_remedy {
                remedies_for(deployment, dataset, &choice, question.hazards)?
            } else {
                Remedies { changes: Vec::new(), limit: None }
            };
            if !has_own_remedy {
                guarantee.promise.remedy = remedies.to_string();
            } else if self.has_remedies
                && !question.has_runbook()
                && clients_in(deployment, question).is_some()
                && choice.spans_data_centres()
            {
                guarantee.promise.remedy =
                    remedy_at_home(deployment, dataset, &choice, question).unwrap_or_default();
            }
            self.known.insert(title.clone(), (guarantee, remedies));
        }
        let tolerance = tolerance_for(deployment, dataset, &choice, question)?;
        if !is_only_needed {
            self.note(dataset, &config.settings, &choice);
        }
        let (guarantee, remedies) = &self.known[&title];
        let group =
            self.groups.entry((title, figures(&tolerance), is_only_needed)).or_insert_with(|| {
                Group {
                    is_only_needed,
                    datasets: Vec::new(),
                    answer: Answer { guarantee: guarantee.clone(), tolerance: tolerance.clone() },
                    remedies: remedies.clone(),
                    weaknesses: Vec::new(),
                    exposures: Vec::new(),
                }
            });
        if group.datasets.is_empty() {
            let (reads, writes) = tolerance.survived();
            group.exposures = exposures_of(
                deployment,
                dataset,
                &choice,
                question,
                (tolerance.now(), reads.min(writes)),
            )?;
        }
        group.answer.tolerance.merge(tolerance);
        group.datasets.extend(Some(dataset.name.clone()).filter(|name| !name.is_empty()));
        Ok(())
    }

    /// Notes the settings that have no effect, and the defaults that a user may not expect.
    fn note(
        &mut self,
        dataset: &Dataset,
        settings: &Vec<(String, String)>,
        choice: &DatabaseSettings<'_>,
    ) {
        let (system, mut notes, mut given) = (choice.system, Vec::new(), Vec::new());
        for setting @ (name, text) in settings {
            let resolved = system.resolve(name, text, choice.n(), settings).unwrap_or_default();
            if resolved.is_empty() {
                notes.push(format!("{name}={text} changes nothing in this answer."));
            }
            for (index, value) in resolved {
                given.push(system.settings[index].option);
                if !dataset.settings.contains(setting) {
                    let default = system.settings[index].show(value);
                    notes.push(format!("The default here is {default}."));
                }
            }
        }
        let defaults =
            system.behaviour.other_defaults.iter().filter(|other| !given.contains(&other.option));
        for note in defaults.map(|other| other.note.to_owned()).chain(notes) {
            if !self.notes.contains(&note) {
                self.notes.push(note);
            }
        }
    }
}

/// What holds for its datasets.
///
/// # Errors
/// If none of them is valid, or the clients are in an unknown region.
pub fn review(deployment: &Deployment, question: &Question) -> Result<Review, String> {
    review_with(deployment, question, true)
}

/// A review without remedies.
pub fn survey(deployment: &Deployment, question: &Question) -> Result<Review, String> {
    review_with(deployment, question, false)
}

/// The datasets as they are on the nodes with the strictest settings, where these differ from the weakest.
pub(super) fn strictest(deployment: &Deployment) -> Result<Vec<Dataset>, String> {
    let system = Settings::find(&deployment.system, None)?;
    let strictest = |dataset: &Dataset| {
        let mut strictest = dataset.clone();
        apply_options(&mut strictest, system, None, &dataset.strictest).map(|_| strictest)
    };
    deployment.datasets.iter().filter(|one| !one.strictest.is_empty()).map(strictest).collect()
}

fn review_with(
    deployment: &Deployment,
    question: &Question,
    has_remedies: bool,
) -> Result<Review, String> {
    let regions = deployment.topology.zones(Domain::Region).names;
    if let Some(region) = question
        .clients_in
        .as_ref()
        .filter(|region| !regions.is_empty() && !regions.contains(region))
    {
        return Err(format!("--clients-in {region}: expected {}", regions.join(" or ")));
    }
    let mut reviewer = Reviewer {
        notes: [question.notes(), deployment.notes.clone()].concat(),
        has_remedies,
        ..Reviewer::default()
    };
    let (mut invalid, strictest) = (Vec::new(), strictest(deployment)?);
    let needed = strictest.iter().chain(&deployment.dependencies).map(|dataset| (dataset, true));
    for one @ (dataset, _) in deployment.datasets.iter().map(|it| (it, false)).chain(needed) {
        if let Err(problem) = reviewer.add(deployment, one, question) {
            invalid.push((dataset.name.clone(), problem));
        }
    }
    let mut groups: Vec<Group> = reviewer.groups.into_values().collect();
    if groups.iter().all(|group| group.is_only_needed) {
        return Err(invalid
            .into_iter()
            .next()
            .map_or("there is no dataset".to_owned(), |(_, problem)| problem));
    }
    for group in &mut groups {
        group.weaknesses = Weakness::all_of(&group.answer);
        group.weaknesses.retain(|one| !group.is_only_needed || one.severity.stops());
        group.weaknesses.extend(group.exposures.iter().map(|exposure| exposure.weakness.clone()));
    }
    groups.sort_by_cached_key(|Group { weaknesses, answer, is_only_needed, .. }| {
        let severities: Vec<_> =
            weaknesses.iter().map(|weakness| std::cmp::Reverse(weakness.severity)).collect();
        let (reads, writes) = answer.tolerance.survived();
        let condition = answer.guarantee.promise.condition;
        (std::cmp::Reverse(severities), reads.min(writes), *is_only_needed, condition)
    });
    Ok(Review { groups, invalid, notes: reviewer.notes })
}
