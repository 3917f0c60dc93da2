//! The answer of a night, and the page with the trend over nights.

mod answer;
mod changes;
mod chart;
mod page;
mod regressions;

use std::collections::BTreeMap;
use std::path::Path;

use quorate_campaigns::nights::{Finding, Night, OfWorkload, Saved, Status};
use quorate_campaigns::torture::{Metric, grouped};
use quorate_harness::support::toml_text::TomlText as _;
use quorate_harness::support::{escape, wording};
use quorate_run::support::fit::fit;

pub use page::trend_page;
pub(crate) use page::trend_policy;
pub(super) use page::{document, tone};
pub use regressions::{regressions_answer, regressions_junit};

/// An answer names at most this many findings that were not seen, the latest ones.
const NOT_SEEN_MAX: usize = 10;

/// A night, with what reproduces its findings.
pub struct NightReport<'a> {
    pub night: &'a Night,
    pub saved: &'a BTreeMap<String, Saved>,
    /// The folder in which they are saved.
    pub folder: &'a Path,
}

/// A probability as a percentage that is never rounded to certainty.
fn percent_at_least(chance: f64) -> String {
    if chance > 0.99 {
        "over 99 %".to_owned()
    } else {
        wording::percent((100.0 * chance).floor() / 100.0, 0)
    }
}

fn day(date: &str) -> &str {
    date.split('T').next().unwrap_or_default()
}

fn runs(count: u64) -> String {
    format!("{} {}", grouped(count), wording::plural(count, "run", "runs"))
}

/// How a night saw a finding, or how likely it was to.
fn sighting(finding: &Finding) -> String {
    match (finding.status, finding.chance) {
        (Status::Allowed, _) => {
            "these settings allow it, so it fails no run; it may still be there".to_owned()
        }
        (Status::NotTested, _) => "no run had the faults that it needs".to_owned(),
        (Status::NotSeen, Some(chance)) => {
            format!("at its earlier rate, the chance to see it was {}", percent_at_least(chance))
        }
        (Status::NotSeen, None) => "no night on record has seen it".to_owned(),
        _ if finding.is_of_killed_night => "in the night before, which was stopped".to_owned(),
        _ if finding.failures == 0 => "in a regression test".to_owned(),
        _ => format!("in {} of {}", grouped(finding.failures), runs(finding.runs)),
    }
}

/// What the file of known findings says.
fn acceptance(finding: &Finding) -> Option<String> {
    let mut text = fit(finding.reason.as_ref()?);
    if let Some(day) = &finding.expires {
        text += &format!("; until {day}");
    }
    if let Some(rate) = finding.max_rate {
        text += &format!("; at a rate of at most {rate}");
    }
    Some(text)
}

/// An entry for the file of known findings.
pub fn known_entry(id: &str, reason: &str, max_rate: Option<f64>) -> String {
    let mut text = String::new();
    text.array_table(&["known"]);
    text.field("id", id);
    text.field("reason", reason);
    text.optional_field("max_rate", max_rate);
    text.trim().to_owned()
}

/// The entries, still without reasons, that would accept the findings of a night and its changes for the worse.
fn known_entries(night: &Night) -> Vec<String> {
    let findings = night.seen().filter(|finding| finding.reason.is_none());
    let findings = findings.map(|finding| known_entry(&finding.id, "", finding.suggested_rate()));
    let changes = night.changes.iter().filter(|change| change.reason.is_none());
    findings
        .chain(changes.filter_map(|change| Some(known_entry(change.id.as_ref()?, "", None))))
        .collect()
}

/// The means of its figures, as far as they are above 0.
fn impact(workload: &OfWorkload) -> String {
    let mut parts = Vec::new();
    for (metric, runs) in workload.impact.iter().filter(|(_, runs)| runs.mean() > 0.0) {
        let mean = metric.show(runs.mean());
        parts.push(match metric {
            Metric::Downtime => format!("the longest stall of writes averaged {mean}"),
            Metric::StaleReads => format!("{mean} of reads were stale"),
            Metric::LostWrites => format!("{mean} writes were lost"),
        });
    }
    parts.join(", ")
}

/// The guarantee of a workload and the faults that its runs have tested, as far as these are known, each with a label.
fn tested(workload: &OfWorkload) -> impl Iterator<Item = (&'static str, String)> {
    let faults =
        workload.faults.iter().map(|(kind, count)| format!("{} in {}", fit(kind), runs(*count)));
    let guarantee = fit(workload.guarantee.as_deref().unwrap_or_default());
    let all = [
        ("guaranteed", guarantee),
        (
            "quorums",
            workload.measured_quorums().map_or_default(|quorums| format!("{quorums}, as measured")),
        ),
        ("faults", faults.collect::<Vec<_>>().join(", ")),
        ("reached", super::run::evidence::times_reached(&workload.reached)),
        ("per run", impact(workload)),
    ];
    all.into_iter().filter(|(_, text)| !text.is_empty())
}

impl NightReport<'_> {
    fn failing(&self) -> impl Iterator<Item = &Finding> {
        self.night.seen().filter(|finding| finding.status.fails())
    }

    fn command(&self, finding: &Finding) -> Option<String> {
        let file = self.folder.join(format!("{}.toml", finding.id));
        file.is_file().then(|| format!("quorate regress {}", escape::shell_path(&file)))
    }

    /// Tonight's findings, and the latest of those that were not seen.
    fn listed(&self) -> Vec<&Finding> {
        let mut unseen: Vec<&Finding> =
            self.night.findings.iter().filter(|finding| !finding.status.is_seen()).collect();
        unseen.sort_by_key(|finding| {
            std::cmp::Reverse((finding.reason.is_some(), &finding.last_seen))
        });
        self.night.seen().chain(unseen.into_iter().take(NOT_SEEN_MAX)).collect()
    }

    /// The regression tests in one clause; `None` if there were none.
    fn regressions(&self) -> Option<String> {
        let tests = &self.night.regressions;
        let failed = if self.night.seen().any(|it| it.status.fails()) {
            "failed"
        } else {
            "failed, as is known"
        };
        let counts = [(0, "passed"), (1, failed), (2, "inconclusive")].into_iter().filter_map(
            |(code, what)| {
                let count = tests.iter().filter(|test| test.headline.exit_code() == code).count();
                (count > 0).then(|| format!("{count} {what}"))
            },
        );
        (!tests.is_empty()).then(|| counts.collect::<Vec<_>>().join(", "))
    }
}
