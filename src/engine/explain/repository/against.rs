//! Compares a cluster with what it was on the base branch.

use super::findings::{Judged, named};
use super::{Finding, Level, Lint, State};
use crate::cluster::{Dataset, Deployment};
use crate::databases::manifests::Cluster;
use crate::explain::Answers;
use crate::model::topology::Origin;

/// The options of `--change` that lead from one dataset to another, each with the line of its new value.
fn differences(
    (old, before): (&Deployment, &Dataset),
    (new, after): (&Deployment, &Dataset),
) -> Option<Vec<((String, String), Origin)>> {
    let configs = [old.config(before).ok()?, new.config(after).ok()?];
    let (from, to) = (configs[0].choice().ok()?, configs[1].choice().ok()?);
    let mut all = Vec::new();
    if from.replicas != to.replicas {
        all.push((("rf".to_owned(), to.replicas.to_string()), after.origins.replicas.clone()));
    }
    for (index, setting) in to
        .system
        .settings
        .iter()
        .enumerate()
        .filter(|(index, _)| from.values[*index] != to.values[*index])
    {
        all.push((
            (setting.option.to_owned(), to.values[index].to_string()),
            after.origin_of(&to, index),
        ));
    }
    Some(all)
}

impl Lint<'_> {
    /// Marks the findings that were at least as bad before, and adds those about the way from there. `is_untouched` says
    /// that the files around the cluster are the same.
    pub(super) fn compare(self, new: &mut Judged, old: &Cluster, is_untouched: bool) {
        let was_single = old.is_single;
        let old = self.judge(old);
        let is_same = match (&old.deployment, &new.deployment) {
            (Some(old), Some(new)) => {
                (&old.topology, &old.datasets) == (&new.topology, &new.datasets)
            }
            _ => false,
        };
        for finding in &mut new.findings {
            let covers = |known: &Finding| {
                (known.rule, known.level, &known.datasets)
                    == (finding.rule, finding.level, &finding.datasets)
                    && match finding.level {
                        // What is not known may have become worse with any change.
                        Level::Unknown if finding.rule == "unread" => is_untouched,
                        Level::Unknown => known.text == finding.text && is_same,
                        Level::Error | Level::Advice => known.gravity >= finding.gravity,
                    }
            };
            if old.findings.iter().any(covers) {
                finding.state = State::Old;
            }
        }
        if let (Some(before), Some(after), false) =
            (&old.deployment, new.deployment.clone(), is_same || was_single)
        {
            for dataset in &after.datasets {
                if let Some(earlier) = before.datasets.iter().find(|it| it.name == dataset.name) {
                    self.add_change(new, (before, earlier), (&after, dataset));
                }
            }
        }
    }

    /// Adds what `--change` says about the difference.
    fn add_change(
        self,
        judged: &mut Judged,
        old: (&Deployment, &Dataset),
        new: (&Deployment, &Dataset),
    ) {
        let (changes, origins): (Vec<_>, Vec<Origin>) =
            differences(old, new).unwrap_or_default().into_iter().unzip();
        if changes.is_empty() {
            return;
        }
        let origin = origins
            .into_iter()
            .find(|origin| matches!(origin, Origin::File { .. }))
            .unwrap_or_default();
        let (one, datasets) =
            (Deployment { datasets: vec![old.1.clone()], ..old.0.clone() }, named(new.1));
        let (level, text, fix) = match one.change(&changes, self.question) {
            Err(why) => (
                Level::Unknown,
                format!(
                    "it is unknown whether the change is safe: {}",
                    why.trim_start_matches("--change: ")
                ),
                String::new(),
            ),
            Ok(change) => {
                let is_told = |it: &Finding| {
                    it.level == Level::Error && it.state == State::Open && it.datasets == datasets
                };
                let keeps_guarantee = change
                    .after
                    .guarantee
                    .promise
                    .condition
                    .implies(change.before.guarantee.promise.condition);
                if change.hazard.is_none() && keeps_guarantee && judged.findings.iter().any(is_told)
                {
                    return;
                }
                let steps = change.steps.as_ref().filter(|_| change.hazard.is_some());
                let fix = steps
                    .map(|steps| format!("take these steps in turn: {}", steps.join("; ")))
                    .unwrap_or_default();
                let Some(Err(text)) =
                    (Answers { change: Some(change), ..Answers::default() }).of_change()
                else {
                    return;
                };
                (Level::Error, text[..1].to_lowercase() + &text[1..], fix)
            }
        };
        judged.add((level, "unsafe-change"), &origin, text, fix).datasets = datasets;
    }
}
