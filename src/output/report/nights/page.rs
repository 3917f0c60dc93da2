//! Campaigns as a self-contained page without scripts: the latest night, the trend, and each counterexample.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use maud::{Markup, html};
use quorate_campaigns::nights::{Finding, Night, Saved, Sightings, Trend, sightings};
use quorate_campaigns::torture::grouped;
use quorate_harness::support::escape::shell_path;
use quorate_harness::support::time::{SECOND, show_duration};
use quorate_run::answer::Content;
use quorate_run::judge::Headline;
use quorate_run::support::fit::{fit, fit_line, fit_lines};
use quorate_workload::File;

use super::chart::chart;
use super::{NightReport, acceptance, known_entries, known_entry, runs, sighting, tested};
use crate::report::html::labelled;
use crate::report::{Head, fingerprint, script_picture};
use crate::view;

const STYLE: &str = concat!(
    include_str!("../style/theme.css"),
    include_str!("../style/base.css"),
    include_str!("../../view/page.css"),
    include_str!("page.css")
);

/// The content security policy of the page: only its own style and pictures.
pub(crate) fn trend_policy() -> String {
    format!(
        "default-src 'none'; style-src '{}'; img-src data:; base-uri 'none'; form-action 'none'",
        fingerprint(STYLE)
    )
}

/// The class that colours a result.
pub(in crate::report) fn tone(headline: &Headline) -> &'static str {
    headline.standing().tone()
}

/// A page in this style.
pub(in crate::report) fn document(title: &str, body: &Markup) -> String {
    Head { title: &format!("Quorate: {title}"), style: STYLE, policy: Some(&trend_policy()) }
        .page(&html! { main { (body) } })
}

/// A finding of any night, with what the latest night that names it says.
struct Row<'a> {
    finding: &'a Finding,
    /// Whether that is the latest night of all.
    is_current: bool,
    seen: Option<Sightings<'a>>,
}

/// `folder` has the saved findings, as a command names it. `report` gives the link to the report of a finding, if it has one.
pub fn trend_page(trend: &Trend, folder: &Path, report: &dyn Fn(&str) -> Option<String>) -> String {
    let Trend { nights, saved } = trend;
    let Some(last) = nights.last() else {
        return document("nights", &html! { header { h1 { "No nights yet" } } });
    };
    let (seen, mut rows) = (sightings(nights), Vec::<Row>::new());
    for night in nights.iter().rev() {
        let is_current = std::ptr::eq(night, last);
        for finding in night.findings.iter().filter(|it| is_current || it.signature.is_some()) {
            if rows.iter().all(|row| row.finding.id != finding.id) {
                rows.push(Row { finding, is_current, seen: seen.get(&finding.id).copied() });
            }
        }
    }
    let sighted = || rows.iter().filter(|row| row.seen.is_some());
    let ids: Vec<&str> = sighted().map(|row| row.finding.id.as_str()).collect();
    let body = html! {
        (header(&NightReport { night: last, saved, folder: Path::new("") }, &source(nights)))
        @if !rows.is_empty() { section { h2 { "Findings" } (findings(&rows, nights.len() > 1)) } }
        @if nights.len() > 1 {
            section id="trend" {
                h2 { "Trend" }
                p.sideways { "Scroll sideways to see the nights." }
                div.wide { (chart(nights, &ids)) }
                ul.legend {
                    @for (class, text) in [("all", "runs, behaviours, figures"), ("failing", "an open finding, or worse"), ("part", "inconclusive runs"), ("known", "known"), ("unseen", "not seen")] {
                        li { span class={ "swatch " (class) } {} (text) }
                    }
                    @if nights.iter().any(|night| !night.allowed.is_empty()) {
                        li { span.swatch.allowed {} "anomaly that the guarantee allows" }
                    }
                }
                p.note { "A run may end at its first violation. So a night that fails can cover less, and lack figures." }
            }
        }
        section { h2 { @if nights.len() > 1 { "The latest night" } @else { "The campaign" } } (facts(last)) }
        @if nights.len() > 1 { section { h2 { "Nights" } (table(nights)) } }
        @for row in sighted() { (details(row.finding, saved.get(&row.finding.id), folder, report(&row.finding.id))) }
    };
    document(if nights.len() > 1 { "nights" } else { "campaign" }, &body)
}

fn time(date: &str) -> String {
    fit(date.get(..16).unwrap_or(date)).replace('T', " ")
}

/// The date and the label of a night.
fn when(night: &Night) -> Markup {
    html! { span.whole { (time(&night.about.started)) } @if !night.about.label.is_empty() { " " (label(night)) } }
}

fn label(night: &Night) -> Markup {
    html! { code title=(fit(&night.about.label)) { (fit(short(&night.about.label))) } }
}

/// A commit or a digest by its beginning, and any other text as it is.
fn short(text: &str) -> &str {
    if text.len() >= 40 && text.bytes().all(|byte| byte.is_ascii_hexdigit()) {
        &text[..10]
    } else {
        text
    }
}

fn software(night: &Night) -> String {
    let mut all: Vec<&str> =
        night.workloads.iter().filter_map(|it| it.software.as_deref().map(short)).collect();
    all.dedup();
    fit(&all.join(", "))
}

/// Whether the runs were simulated. Only real nodes have software; empty if no night could be read.
fn source(nights: &[Night]) -> String {
    let all = nights.iter().flat_map(|night| &night.workloads).filter(|it| it.name != "(unknown)");
    let (real, simulated): (Vec<_>, Vec<_>) = all.partition(|it| it.software.is_some());
    match (&real[..], &simulated[..]) {
        ([], []) => String::new(),
        ([], _) => "All runs were simulated.".to_owned(),
        (_, []) => "All runs were on real nodes.".to_owned(),
        _ => {
            let names: BTreeSet<&str> = real.iter().map(|it| it.name.as_str()).collect();
            let names = fit_line(&Vec::from_iter(names).join(", "));
            format!(
                "These workloads ran on real nodes: {names}. The other workloads were simulated."
            )
        }
    }
}

/// Anomalies that the guarantee allows, each with its number of runs.
fn anomalies(allowed: &BTreeMap<String, u64>) -> String {
    let all = allowed.iter().map(|(id, count)| format!("{} in {}", fit(id), runs(*count)));
    all.collect::<Vec<_>>().join(", ")
}

fn header(report: &NightReport<'_>, source: &str) -> Markup {
    let night = report.night;
    // Paths and commands depend on where the page is. The sections of the findings have their own.
    let facts = report.answer().facts.such(&|fact| !matches!(fact.content, Content::Code { .. }));
    // The table of findings has their identifiers.
    let headline = night.headline.to_string();
    let clauses: Vec<&str> =
        headline.split("; ").filter(|clause| !clause.starts_with("see ")).collect();
    let entries = known_entries(night);
    html! {
        header class=(tone(&night.headline)) {
            h1 { (fit_line(&clauses.join("; "))) }
            (view::markup(&facts))
            @if !entries.is_empty() {
                details { summary { "Entries for the file of known findings" } pre tabindex="0" { (entries.join("\n\n")) } }
            }
            p.source { (source) }
        }
    }
}

fn facts(night: &Night) -> Markup {
    let Night { about, workloads, regressions, missing, covered, allowed, .. } = night;
    html! {
        dl {
            dt { "started" } dd { (time(&about.started)) " UTC"
                @if about.seconds > 0.0 { ", and ran for " (show_duration((about.seconds * SECOND as f64) as u64)) } }
            @if !about.label.is_empty() { dt { "label" } dd { (fit(&about.label)) } }
            @if let Some(missing) = missing { dt { "incomplete" } dd { (fit(missing)) } }
            @for workload in workloads {
                dt { "workload" } dd {
                    strong { (fit(&workload.name)) }
                    @if let Some(software) = &workload.software { " (" (fit(short(software))) ")" }
                    ": " (runs(workload.runs)) ", " (grouped(workload.inconclusive)) " inconclusive"
                }
                @for (label, text) in tested(workload) { dt { (label) } dd { (text) } }
                @if let Some(caveats) = about.caveats.get(&workload.name) {
                    @for (label, texts) in labelled(caveats) { dt { (label) } dd { @for text in texts { p { (text) } } } }
                }
            }
            @if !allowed.is_empty() { dt { "found" } dd { (anomalies(allowed)) ". The guarantee allows these anomalies." } }
            dt { "coverage" } dd { (grouped(*covered)) " behaviours" }
            @if !regressions.is_empty() { dt { "regressions" } dd { @for test in regressions { p {
                (test.headline.mark.sign()) " " (fit(&test.id)) ": " (fit(&test.headline.text))
            } } } }
            dt { "quorate" } dd { (fit(&about.quorate)) }
        }
    }
}

/// A single campaign has no other nights to compare with.
fn findings(rows: &[Row], has_nights: bool) -> Markup {
    let badge = |row: &Row| match row.finding.status {
        _ if !row.is_current => ("plain", "not tested"),
        status if !status.is_seen() => ("plain", status.name()),
        status => (if status.fails() { "bad" } else { "open" }, status.name()),
    };
    html! {
        div.wide { table.cards {
            thead { tr { th { "status" } th { "finding" } @if has_nights { th { "latest night" } th { "first seen" } th { "last seen" } } @else { th { "seen" } } th { "accepted" } } }
            tbody { @for row in rows {
                @let (Row { finding, seen, .. }, (class, status)) = (row, badge(row));
                tr {
                    td { span class={ "badge " (class) } { (status) } }
                    td { @if seen.is_some() { a href={ "#" (finding.id) } { (fit(&finding.id)) } } @else { (fit(&finding.id)) } }
                    td { @if row.is_current { (sighting(finding)) } }
                    @if has_nights {
                        td data-name="first seen" { @if let Some(seen) = seen { (when(seen.first)) } }
                        td data-name="last seen" { @if let Some(seen) = seen { (when(seen.last)) } }
                    }
                    td { (acceptance(finding).unwrap_or_default()) }
                }
            } }
        } }
    }
}

fn table(nights: &[Night]) -> Markup {
    let has_software = nights.iter().any(|night| !software(night).is_empty());
    html! {
        div.wide { table.cards {
            thead { tr {
                th { "started (UTC)" } th { "result" } th.number { "runs" } th.number { "inconclusive" } th.number { "coverage" }
                @if has_software { th { "system" } } th { "quorate" }
            } }
            tbody { @for night in nights.iter().rev() { tr {
                td { (when(night)) }
                td class={ "result " (tone(&night.headline)) } {
                    (fit_line(&night.headline.to_string()))
                    @let allowed = &night.allowed;
                    @if !allowed.is_empty() { div.note { "Found, but allowed by the guarantee: " (anomalies(allowed)) } }
                }
                @for (name, number) in [("runs", night.runs()), ("inconclusive", night.inconclusive()), ("coverage", night.covered)] { td.number data-name=(name) { (grouped(number)) } }
                @if has_software { td.whole { (software(night)) } }
                td.whole { (fit(&night.about.quorate)) }
            } } }
        } }
    }
}

/// A counterexample without the times of its operations. The clock of a script only counts its steps, so they mean nothing.
fn without_times(counterexample: &str) -> String {
    let line = |line: &str| {
        let introduces = line.starts_with("Let ") || line.starts_with("and ");
        let (text, end) = line.split_at(line.trim_end_matches([',', '.']).len());
        match (text.rsplit_once(", from "), text.rsplit_once(", called at ")) {
            (Some((operation, span)), _) if introduces && span.ends_with(" ms") => {
                format!("{operation}{end}")
            }
            (_, Some((operation, span)))
                if introduces && span.ends_with(" ms and never returned") =>
            {
                format!("{operation}, which never returned{end}")
            }
            _ => line.to_owned(),
        }
    };
    counterexample.lines().map(line).collect::<Vec<_>>().join("\n")
}

/// The counterexample of a finding, and how to reproduce it.
fn details(
    finding: &Finding,
    saved: Option<&Saved>,
    folder: &Path,
    report: Option<String>,
) -> Markup {
    let picture = |saved: &Saved| {
        let workload =
            File::parse(Path::new(""), &saved.workload).and_then(|file| file.resolve()).ok()?;
        Some(BASE64_STANDARD.encode(script_picture(&workload)?))
    };
    html! {
        section id=(finding.id) {
            h2 { (fit(&finding.id)) }
            @if let Some(href) = report { p { a href=(href) { "The report, with the faults, the leaders and the logs of those moments" } } }
            @if let Some(saved) = saved {
                @let (text, picture) = (&saved.finding.counterexample, picture(saved));
                // Only scripts have a picture.
                @let text = fit_lines(&if picture.is_some() { without_times(text) } else { text.clone() });
                @let (proof, timeline) = text.split_once("\n\n").unwrap_or(("", &text));
                p.proof { (proof) }
                pre tabindex="0" { (timeline) }
                @if let Some(picture) = picture {
                    div.wide { img src={ "data:image/svg+xml;base64," (picture) } alt="The messages between the nodes over time"; }
                }
                p { "Test it with " code { "quorate regress " (shell_path(folder.join(format!("{}.toml", finding.id)))) } "." }
                details { summary { "The workload that reproduces it" } pre tabindex="0" { (fit_lines(&saved.workload)) } }
            } @else {
                p { "No reproduction is saved." }
            }
            @if finding.reason.is_none() && finding.status.fails() {
                details { summary { "Its entry for the file of known findings" } pre { (known_entry(&finding.id, "", finding.suggested_rate())) } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde_json::json;

    use super::*;

    fn night(day: u32, software: Option<&str>) -> Night {
        let headline =
            json!({ "mark": "holds", "text": "As expected in 4 runs", "as_expected": true });
        let night = json!({
            "version": 2, "headline": headline, "was_killed": false, "covered": 9, "findings": [], "regressions": [],
            "about": { "version": 1, "started": format!("2026-11-0{day}T02:00:00Z"), "label": "", "quorate": "", "seconds": 1, "stores": [] },
            "workloads": [{ "name": "w", "software": software, "runs": 4, "inconclusive": 0, "failed": 0, "headline": headline }],
        });
        serde_json::from_value(night).unwrap()
    }

    #[test]
    fn a_page_says_whether_its_runs_were_simulated() {
        assert_eq!(source(&[night(1, None)]), "All runs were simulated.");
        assert_eq!(source(&[night(1, Some("3.4"))]), "All runs were on real nodes.");
    }

    #[test]
    fn an_allowed_anomaly_marks_its_night() {
        let mut trend =
            Trend { nights: vec![night(1, None), night(2, None)], saved: BTreeMap::new() };
        trend.nights[0].allowed.insert("w.stale-read".to_owned(), 3);
        let page = trend_page(&trend, Path::new("findings"), &|_| None);
        assert_eq!(page.matches("<path class=\"allowed\"").count(), 1, "{page}");
        assert!(page.contains("allowed by the guarantee: w.stale-read in 3 runs"), "{page}");
    }

    #[test]
    fn the_steps_of_a_script_have_no_times() {
        let text = "Let A be process 0's cas from 1 to 2, called at 0.001 ms and never returned,\n\
                    and B be process 1's read of 2, from 0.003 ms to 0.003 ms.\nA contradiction.";
        let expected = "Let A be process 0's cas from 1 to 2, which never returned,\n\
                        and B be process 1's read of 2.\nA contradiction.";
        assert_eq!(without_times(text), expected);
    }
}
