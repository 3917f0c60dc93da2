//! What a run found, assumed and left untested: collected once, and shown alike in texts and pages.

use std::collections::BTreeSet;

use maud::{Markup, html};

use super::layout::items;
use super::tested::Tested;
use super::trace::{fit, fit_line};
use crate::databases::settings::DatabaseConfig;
use crate::model::client::Action;
use crate::model::protocol::Object;
use crate::runs::judge::{Grounds, Judged};
use crate::runs::timing::Timing;
use crate::support::wording::counted;
use crate::workloads::{Caveats, Expectation, RunSpec, Symptom};

/// The number of error texts that are listed.
const ERRORS_MAX: usize = 5;

/// `database` is what the cluster simulates, if that is known.
pub(crate) fn caveats_of_run(
    (workload, database): (&RunSpec, Option<&DatabaseConfig>),
    timing: &Timing,
    result: &Judged,
    grounds: Option<&Grounds>,
) -> Caveats {
    let (mut caveats, service) = (workload.caveats(database), &timing.service);
    let anomalies: BTreeSet<&str> =
        result.violations.iter().map(|found| found.anomaly.name()).collect();
    if !anomalies.is_empty() {
        caveats.found.push(Vec::from_iter(anomalies).join(", "));
    }
    let losses = grounds.map(|grounds| grounds.durability).filter(|found| found.lost_writes > 0);
    caveats.found.extend(losses.map(|found| found.loss()));
    caveats.found.extend(result.symptoms.iter().map(symptom));
    caveats.found.extend(service.store.missing_writes.map(|missing| missing.to_string()));
    caveats.failures = error_counts(&service.frequent_failures());
    caveats.failures.extend(error_counts(&service.frequent_errors()));
    let refusals =
        service.store.final_writes.as_ref().map(|writes| writes.refusals(&workload.node_names));
    if let Some(refusals) = refusals.filter(|refusals| !refusals.is_empty()) {
        caveats.failures.push(format!("the final writes through {refusals}"));
    }
    for (kind, count) in &service.unconfirmed {
        let faults = counted(*count, "unconfirmed fault");
        caveats
            .not_tested
            .push(format!("{kind}: {faults}, not seen to take effect, and not counted"));
    }
    caveats.not_tested.extend(workload.real().and_then(|real| Tested::of(real).left_out()));
    let has_kept_its_leader = service.store.has_kept_its_leader
        || service.failovers.is_some_and(|counts| counts.changes == 0);
    if has_kept_its_leader && workload.config.n > 1 && !workload.nemesis.is_empty() {
        caveats
            .not_tested
            .push("a failover, since no other node was seen to become the leader".to_owned());
    }
    caveats.not_tested.extend(unchecked(workload, result));
    caveats
}

/// What the history of a run says nothing about.
fn unchecked(workload: &RunSpec, Judged { evidence, object, .. }: &Judged) -> Vec<String> {
    let mut all = Vec::new();
    if !evidence.failing_nodes.is_empty() {
        let nodes = evidence.failing_nodes.join(", ");
        all.push(format!(
            "{nodes}: no operation succeeded there, so only the answers of the other nodes were checked"
        ));
    }
    let unknown_adds = evidence.outcomes.get(Action::Add(0).name()).map_or(0, |adds| adds.info);
    if workload.expect == Expectation::DURABLE && *object == Object::Counter && unknown_adds > 0 {
        let adds = counted(unknown_adds, "add");
        all.push(format!("losses that {adds} of unknown outcome could make up for"));
    }
    if evidence.unexplained > 0 {
        let rejected = counted(evidence.unexplained, "compare-and-set");
        all.push(format!(
            "whether {rejected} had to fail: the responses did not say which value was found"
        ));
    }
    all
}

pub(super) fn symptom((symptom, times): (Symptom, u64)) -> String {
    format!("{}, {}: {}", symptom.name(), counted(times, "time"), symptom.meaning())
}

/// A line for each of the first errors.
pub(super) fn error_counts(errors: &[(&str, u64)]) -> Vec<String> {
    let (listed, others) = errors.split_at(errors.len().min(ERRORS_MAX));
    let others = (!others.is_empty())
        .then(|| format!("and {}", counted(others.len() as u64, "other error")));
    listed.iter().map(|(text, count)| format!("{count} × {}", fit(text))).chain(others).collect()
}

impl Caveats {
    /// The lists that are not empty, with their labels. Their texts may come from a file.
    fn lists(&self) -> impl Iterator<Item = (&'static str, Vec<String>)> {
        let Self { found, failures, not_tested, assumes } = self;
        let all = [
            ("found", found),
            ("failures", failures),
            ("not tested", not_tested),
            ("assumes", assumes),
        ];
        let filled = all.into_iter().filter(|(_, texts)| !texts.is_empty());
        filled.map(|(label, texts)| (label, texts.iter().map(|text| fit_line(text)).collect()))
    }

    /// Entries for a terminal.
    pub(crate) fn text(&self) -> String {
        let mut out = String::new();
        self.lists().for_each(|(label, texts)| items(&mut out, label, &texts));
        out
    }

    /// Entries for a description list.
    pub(crate) fn markup(&self) -> Markup {
        html! { @for (label, texts) in self.lists() { dt { (label) } dd { @for text in texts { p { (text) } } } } }
    }
}
