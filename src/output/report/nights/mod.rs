//! The findings of a night as text, Markdown and JUnit XML, and the page with the trend over nights.

mod changes;
mod chart;
mod page;
mod regressions;

use std::path::Path;

use quorate_harness::support::sort::StableSort as _;
use quorate_harness::support::sorted::SortedMap;
use quorate_harness::support::toml_text::TomlText as _;
use quorate_harness::support::{escape, wording};
use quorate_knowledge::workloads::Caveats;
use quorate_runs::campaigns::nightly::{Finding, Night, OfWorkload, Regression, Saved, Status};
use quorate_runs::campaigns::torture::{Metric, grouped};
use quorate_runs::support::fit::fit;

use super::ci::{TestCase, block, suite};
use super::text::{counted, entry, wrap};
use super::{Document, Rank, Screen};

pub use page::trend_page;
pub(crate) use page::trend_policy;
pub(super) use page::{document, tone};
pub use regressions::{regressions_junit, regressions_markdown, regressions_text};

/// The text and the Markdown name at most this many findings that were not seen, the latest ones.
const NOT_SEEN_MAX: usize = 10;
/// The Markdown has at most this many counterexamples, since job summaries are limited in size.
const COUNTEREXAMPLES_MAX: usize = 10;

/// A night, with what reproduces its findings.
pub struct NightReport<'a> {
    pub night: &'a Night,
    pub saved: &'a SortedMap<String, Saved>,
    /// The folder in which they are saved.
    pub folder: &'a Path,
}

const PROVISIONAL: &str = "The night was interrupted, so the names of these findings may still change. Repeat the command to \
                           finish the night before you accept a finding.";

const UNSHRUNK: &str = "There was no time to shrink it, so its name may have needless faults. A higher --time-limit finds its \
                        final name.";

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
fn known_entry(finding: &Finding) -> String {
    let mut text = String::new();
    text.array_table(&["known"]);
    text.field("id", finding.id.as_str());
    text.field("reason", "");
    text.optional_field("max_rate", finding.suggested_rate());
    text.trim().to_owned()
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
            workload
                .measured_quorums()
                .map(|quorums| format!("{quorums}, as measured"))
                .unwrap_or_default(),
        ),
        ("faults", faults.collect::<Vec<_>>().join(", ")),
        ("per run", impact(workload)),
    ];
    all.into_iter().filter(|(_, text)| !text.is_empty())
}

impl NightReport<'_> {
    /// How the night differs from earlier ones, as entries of a text.
    pub fn changes(&self) -> String {
        changes::text(&changes::lines(self.night, None))
    }

    /// What was tested, found and assumed, as entries of a text.
    pub fn caveats(&self) -> Screen {
        let mut screen = Screen::default();
        for workload in self.night.workloads.iter().filter(|workload| workload.runs > 0) {
            if self.night.workloads.len() > 1 {
                entry(screen.part(), "workload", &fit(&workload.name));
            }
            let has_failed = workload.headline.exit_code() == 1;
            for (label, text) in tested(workload) {
                entry(screen.part(), label, &text);
                if label == "faults" {
                    let kinds: Vec<String> = workload.faults.keys().map(|kind| fit(kind)).collect();
                    entry(screen.shorter(Rank::Background), label, &kinds.join(", "));
                }
                screen.shorter(if has_failed { Rank::Helpful } else { Rank::Important });
            }
            screen.append(self.document(workload).caveats_screen());
        }
        screen
    }

    fn caveats_markdown(&self) -> String {
        let mut out = String::new();
        for workload in self.night.workloads.iter().filter(|workload| workload.runs > 0) {
            let mut body = String::new();
            if self.night.workloads.len() > 1 {
                entry(&mut body, "workload", &fit(&workload.name));
            }
            tested(workload).for_each(|(label, text)| entry(&mut body, label, &text));
            out += &self.document(workload).with_body(&body).markdown_details();
        }
        out
    }

    fn document<'d>(&'d self, workload: &'d OfWorkload) -> Document<'d> {
        Document::new(
            &workload.headline,
            self.night.about.caveats.get(&workload.name).unwrap_or(Caveats::NONE),
        )
    }

    fn command(&self, finding: &Finding) -> Option<String> {
        let file = self.folder.join(format!("{}.toml", finding.id));
        file.is_file().then(|| format!("quorate regress {}", escape::shell_path(&file)))
    }

    fn counterexample(&self, finding: &Finding) -> &str {
        self.saved.get(&finding.id).map_or("", |saved| &saved.finding.counterexample)
    }

    /// The findings to list, and the number of further ones that were not seen.
    fn listed(&self) -> (Vec<&Finding>, usize) {
        let mut unseen: Vec<&Finding> =
            self.night.findings.iter().filter(|finding| !finding.status.is_seen()).collect();
        unseen.stable_sort_by_key(|finding| {
            std::cmp::Reverse((finding.reason.is_some(), &finding.last_seen))
        });
        let more = unseen.len().saturating_sub(NOT_SEEN_MAX);
        (self.night.seen().chain(unseen.into_iter().take(NOT_SEEN_MAX)).collect(), more)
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

    /// The identifiers of the findings, for a campaign that was compared with nothing.
    pub fn identifiers(&self) -> String {
        let mut out = String::new();
        for finding in self.night.seen() {
            out += &format!("\nfinding      {}\n", finding.id);
            if finding.is_provisional {
                entry(&mut out, "note", UNSHRUNK);
            }
            out.extend(self.command(finding).map(|command| format!("test         {command}\n")));
        }
        out
    }

    /// The findings as text, the most urgent first.
    pub fn findings(&self, is_interrupted: bool) -> Screen {
        let mut screen = Screen::default();
        if let Some(regressions) = self.regressions() {
            entry(screen.part(), "regressions", &regressions);
        }
        let (listed, more) = self.listed();
        for (place, finding) in listed.into_iter().enumerate() {
            let Finding { id, status, .. } = finding;
            let name = if status.fails() {
                status.name().to_uppercase()
            } else {
                status.name().to_owned()
            };
            let out = screen.part();
            *out += &format!("\n{name}: {id}\n");
            entry(out, if status.is_seen() { "seen" } else { "tonight" }, &sighting(finding));
            if finding.is_provisional && !is_interrupted {
                entry(out, "note", UNSHRUNK);
            }
            if let (Some(first), Some(last)) = (&finding.first_seen, &finding.last_seen) {
                entry(out, "before", &format!("first seen {}, last {}", day(first), day(last)));
            }
            if let Some(acceptance) = acceptance(finding) {
                entry(out, "accepted", &acceptance);
            }
            if let Some(test) = self.night.regressions.iter().find(|test| test.id == *id) {
                entry(out, "regression", &fit(&test.headline.to_string()));
            }
            if status.fails() {
                let mut lines = self.counterexample(finding).lines();
                if let Some(title) = lines.next() {
                    // The failure of a node ends with its log.
                    let last = lines
                        .last()
                        .filter(|_| title.ends_with(':'))
                        .map(|line| format!(" {}", line.trim()));
                    entry(out, "example", &fit(&(title.to_owned() + &last.unwrap_or_default())));
                }
                out.extend(
                    self.command(finding).map(|command| format!("reproduce    {command}\n")),
                );
            }
            if place > 0 || !status.fails() {
                let rank = if status.fails() { Rank::Important } else { Rank::Helpful };
                *screen.shorter(rank) += &format!("{name}: {id}\n");
            }
        }
        if more > 0 {
            *screen.part() +=
                &format!("\nnot seen: {} from before\n", counted(more as u64, "more finding"));
        }
        let mut unlisted: Vec<String> =
            self.night.seen().filter(|finding| finding.reason.is_none()).map(known_entry).collect();
        let what = if unlisted.is_empty() { "change" } else { "finding" };
        unlisted.extend(changes::known_entries(self.night).into_iter().filter(|_| !is_interrupted));
        if !unlisted.is_empty() && is_interrupted {
            *screen.part() += &format!("\n{}", wrap(PROVISIONAL, 0, 0));
        } else if !unlisted.is_empty() {
            *screen.part() += &format!(
                "\nTo accept a {what}, give it a reason in the file of --known:\n\n{}\n",
                unlisted.join("\n\n")
            );
            let short = screen.shorter(Rank::Important);
            entry(
                short,
                "to accept",
                "add [[known]] with its id and a reason to the file of --known",
            );
            // The identifier of a change stands nowhere else.
            let open = self.night.changes.iter().filter(|change| change.reason.is_none());
            for id in open.filter_map(|change| change.id.as_deref()) {
                entry(short, "change", id);
            }
        }
        screen
    }

    /// The night as Markdown.
    pub fn markdown(&self) -> String {
        let Night { headline, about, covered, missing, .. } = self.night;
        let mut facts = vec![
            runs(self.night.runs()),
            format!("{} inconclusive", grouped(self.night.inconclusive())),
        ];
        facts.push(format!("{covered} behaviours covered"));
        facts.extend(self.regressions().map(|text| format!("regression tests: {text}")));
        facts.extend(missing.as_ref().map(|why| format!("incomplete: {why}")));
        facts.extend((!about.label.is_empty()).then(|| format!("label {}", fit(&about.label))));
        let mut out = format!(
            "### {}\n\n{}{}.\n\n",
            escape::markdown(&headline.to_string()),
            changes::markdown(&changes::lines(self.night, None)),
            escape::markdown(&facts.join("; "))
        );
        let (listed, _) = self.listed();
        if !listed.is_empty() {
            out +=
                "| status | finding | tonight | first seen | accepted |\n|---|---|---|---|---|\n";
        }
        for finding in listed {
            let sign = if finding.status.fails() { "✗ " } else { "" };
            let is_seen = finding.status.is_seen();
            out += &format!(
                "| {sign}{} | {} | {} | {} | {} |\n",
                finding.status.name(),
                escape::markdown(&finding.id),
                sighting(finding),
                finding.first_seen.as_deref().map_or(if is_seen { about.day() } else { "" }, day),
                escape::markdown(&acceptance(finding).unwrap_or_default())
            );
        }
        let entries = changes::known_entries(self.night);
        if !entries.is_empty() {
            out += "\nTo accept a change, give it a reason in the file of known findings:\n\n";
            out += &block(&entries.join("\n\n"));
        }
        out + &self.details()
    }

    /// The caveats and the counterexamples, as Markdown.
    pub fn details(&self) -> String {
        format!("\n{}{}", self.caveats_markdown(), self.counterexamples())
    }

    /// The counterexamples of the findings that fail the night, as Markdown.
    fn counterexamples(&self) -> String {
        let section = |finding: &Finding| {
            let mut out = format!("\n#### {}\n\n", escape::markdown(&finding.id));
            out.extend(
                Some(self.counterexample(finding)).filter(|text| !text.is_empty()).map(block),
            );
            out.extend(self.command(finding).as_deref().map(block));
            if finding.reason.is_none() {
                out += "To accept it, give it a reason in the file of known findings:\n\n";
                out += &block(&known_entry(finding));
            }
            out
        };
        self.night
            .seen()
            .filter(|it| it.status.fails())
            .take(COUNTEREXAMPLES_MAX)
            .map(section)
            .collect()
    }

    /// The night as JUnit XML: a test for each workload and regression test. Known findings are skipped tests.
    pub fn junit(&self) -> String {
        let Night { workloads, regressions, about, .. } = self.night;
        let seconds =
            (about.seconds - regressions.iter().map(|test| test.seconds).sum::<f64>()).max(0.0);
        let details = |finding: &Finding| {
            let command = self.command(finding).map(|command| format!("reproduce: {command}\n"));
            let title = format!("{}: {}, {}", finding.status.name(), finding.id, sighting(finding));
            format!("{title}\n{}\n{}\n", command.unwrap_or_default(), self.counterexample(finding))
        };
        let failing = || self.night.seen().filter(|finding| finding.status.fails());
        let mut cases = Vec::new();
        for workload in workloads {
            let own = failing()
                .filter(|it| it.signature.as_ref().is_some_and(|it| it.workload == workload.name));
            let mut body = changes::text(&changes::lines(self.night, Some(&workload.name)));
            body += &own.map(details).collect::<Vec<_>>().join("\n");
            tested(workload).for_each(|(label, text)| entry(&mut body, label, &text));
            // Workloads take turns, and are not timed one by one.
            let seconds = seconds * workload.runs as f64 / self.night.runs().max(1) as f64;
            let (name, headline) = (("torture", &*workload.name), &workload.headline);
            let document = self.document(workload).with_body(&body);
            cases.push(match (self.night.is_repeated, headline.exit_code()) {
                (true, 0) => TestCase::skipped(name, 0.0, &headline.text),
                (true, _) => document.test_case(name, 0.0, &headline.text),
                (false, _) => document.test_case(name, seconds, &headline.text),
            });
        }
        for test @ Regression { id, headline, seconds, is_required, .. } in regressions {
            let is_elsewhere = |finding: &Finding| {
                finding
                    .signature
                    .as_ref()
                    .is_some_and(|it| workloads.iter().all(|one| one.name != it.workload))
            };
            let counts = match headline.exit_code() {
                1 => failing().any(|finding| finding.id == *id || is_elsewhere(finding)),
                2 => *is_required,
                _ => true,
            };
            let skipped = || TestCase::skipped(("regressions", id), *seconds, &headline.text);
            cases.push(if counts { regressions::case(test) } else { skipped() });
        }
        for finding in self.night.seen().filter(|finding| finding.status == Status::Known) {
            let why = format!("{}: {}", sighting(finding), acceptance(finding).unwrap_or_default());
            cases.push(TestCase::skipped(("known", &finding.id), 0.0, &why));
        }
        for change in self.night.changes.iter().filter(|it| it.status == Some(Status::Known)) {
            let why = format!("{}: {}", change.text, change.reason.as_deref().unwrap_or_default());
            cases.extend(change.id.as_ref().map(|id| TestCase::skipped(("known", id), 0.0, &why)));
        }
        suite("torture", &cases)
    }
}
