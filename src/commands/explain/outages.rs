//! The column of `quorate explain` in the table of outages. It decides the limits on latency and stale reads.

use anyhow::Result;
use quorate_compare::outages::Links;
use quorate_compare::ranking::Within;
use quorate_compare::recommend::Candidate;
use quorate_compare::verdict::Compared;
use quorate_databases::cluster::{Dataset, Deployment, Unknown};
use quorate_explain::{Group, Review, only_dataset};
use quorate_harness::support::wording::{sentence, some_of};
use quorate_output::report::OutageTable;
use quorate_run::answer::{Facts, Rank};
use quorate_workload::guarantee::{Missed, Question, Requirement, Unmet};

use super::Explain;
use crate::comparison::candidates::goal;
use crate::comparison::load::Traffic;
use crate::comparison::sites::Placed;

/// What the outages do to the datasets of a cluster.
#[derive(Debug, Default)]
pub(super) struct Outages {
    pub(super) facts: Facts,
    pub(super) json: Option<serde_json::Value>,
    /// Those of the figures, if there are any.
    pub(super) links: Option<Links>,
    /// The limits that are missed, each with the place of its group.
    pub(super) unmet: Vec<(usize, Unmet)>,
    pub(super) unknowns: Vec<Unknown>,
    pub(super) is_interrupted: bool,
}

/// One dataset with the partitions of all that are in a group.
fn dataset_of(deployment: &Deployment, group: &Group) -> Option<Dataset> {
    let mut datasets = deployment.datasets.clone();
    datasets.retain(|dataset| group.datasets.is_empty() || group.datasets.contains(&dataset.name));
    let own = Deployment { datasets, ..Deployment::default() };
    only_dataset(&own).ok().or(own.datasets.into_iter().next())
}

impl Explain {
    /// Whether it is asked how fast the cluster is.
    pub(super) fn is_timed(&self) -> bool {
        self.request.wanted.has_limit()
            || self.request.cluster.latencies.is_some()
            || self.traffic != Traffic::default()
    }

    /// Empty unless something is timed, a zone must be survived, or the answer is for a design review.
    pub(super) fn outages(
        &self,
        deployment: &Deployment,
        review: &Review,
        question: &Question,
        reads: f64,
    ) -> Result<Outages> {
        let wanted = &self.request.wanted;
        let is_asked =
            wanted.lose_rack || wanted.lose_data_centre || self.has_page || self.html.is_some();
        let is_shown = is_asked
            && deployment.topology.has_zones()
            && self.change.is_empty()
            && !question.has_runbook();
        let (mut places, mut candidates, mut placed) = (Vec::new(), Vec::new(), Vec::new());
        for (place, group) in review
            .groups
            .iter()
            .enumerate()
            .filter(|(_, group)| !group.is_only_needed && (is_shown || self.is_timed()))
        {
            let Some((candidate, dataset)) =
                Candidate::of(&group.answer, Vec::new()).zip(dataset_of(deployment, group))
            else {
                continue;
            };
            let (deployment, config, question) =
                (deployment.clone(), candidate.config.clone(), question.clone());
            placed.push(Placed {
                deployment,
                dataset,
                config,
                question,
                is_timed: self.is_timed(),
            });
            places.push(place);
            candidates.push(candidate);
        }
        if candidates.is_empty() {
            return Ok(Outages::default());
        }
        let goal = &goal(wanted, self.theory()?, reads)?;
        let mut plan = self.simulation.plan(
            &self.request,
            (&candidates, &|row| Some(placed[row].clone())),
            goal,
        )?;
        self.traffic.simulate(&mut plan)?;
        plan.scenarios.clear();
        let results = &self.simulation.run(&plan, "simulating", &|_| Vec::new())?;
        let name = |row: usize| match &review.groups[places[row]].datasets[..] {
            names @ [_, ..] if places.len() > 1 => some_of(names),
            _ => candidates[row].name(),
        };
        let compared = Compared { plan: &plan, results, regressions: None, provenance: None };
        let mut all = Outages { is_interrupted: results.is_interrupted, ..Outages::default() };
        let Some(table) = OutageTable::of(compared, &name) else { return Ok(all) };
        if self.is_timed() {
            all.facts.paragraph(Rank::Decides, &format!("simulated: {}", table.subject()));
            all.links = Some(table.site().links.clone());
        }
        all.facts.append(table.facts(None));
        // An unknown that decides is named with the verdict.
        all.facts.append_at_most(
            Rank::Weakens.only_if(self.is_timed() || !self.has_requirement()),
            table.assumptions(),
        );
        all.json = Some(table.json());
        // The gate is inconclusive for settings that the simulator cannot time.
        for (row, column) in
            results.outages.iter().filter(|(row, _)| candidates[**row].untimed().is_none())
        {
            for (missed, requirement) in [
                (Missed::Latency, Requirement::Latency),
                (Missed::Staleness, Requirement::Staleness),
            ] {
                let Some(judged) = column.judged(missed) else { continue };
                match judged.within {
                    Within::No => all.unmet.push((
                        places[*row],
                        Unmet::new(requirement, format!("in the simulation, {}", judged.why)),
                    )),
                    Within::Unknown => {
                        all.unknowns.push(Unknown::opaque(
                            format!("the limit on {} is met: {}", missed.name(), judged.why),
                            judged.remedy,
                        ));
                    }
                    Within::Yes if column.cells[1..].iter().any(|cell| cell.is_named) => {
                        all.facts.entry(Rank::Decides, "worst", &sentence(&judged.why));
                    }
                    Within::Yes => {}
                }
            }
        }
        Ok(all)
    }
}
