//! Campaigns as a self-contained page without scripts: the latest night, the trend, and each counterexample.

use std::path::Path;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use maud::{Markup, html};

use super::chart::chart;
use super::{acceptance, known_entry, runs, sighting};
use crate::campaigns::nightly::{Finding, Night, Saved, Sightings, Status, Trend, sightings};
use crate::campaigns::torture::grouped;
use crate::output::report::trace::{fit, fit_line, fit_lines};
use crate::output::report::{Head, fingerprint, script_picture};
use crate::runs::judge::Headline;
use crate::support::time::{SECOND, show_duration};
use crate::workloads::File;

const STYLE: &str = concat!(
    include_str!("../style/theme.css"),
    include_str!("../style/base.css"),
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
pub(in crate::output::report) fn tone(headline: &Headline) -> &'static str {
    ["good", "bad", "open"][usize::from(headline.exit_code())]
}

/// A page in this style.
pub(in crate::output::report) fn document(title: &str, body: &Markup) -> String {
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

/// `report` gives the link to the report of a finding, if it has one.
pub(crate) fn trend_page(trend: &Trend, report: &dyn Fn(&str) -> Option<String>) -> String {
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
        (header(last))
        @if !rows.is_empty() { section { h2 { "Findings" } (findings(&rows)) } }
        @if nights.len() > 1 {
            section id="trend" {
                h2 { "Trend" }
                div.wide { (chart(nights, &ids)) }
                ul.legend {
                    @for (class, text) in [("all", "runs, behaviours"), ("part", "inconclusive runs"), ("failing", "fails the night"), ("known", "known"), ("unseen", "not seen")] {
                        li { span class={ "swatch " (class) } {} (text) }
                    }
                }
            }
            section { h2 { "Nights" } (table(nights)) }
        }
        @for row in sighted() { (details(row.finding, saved.get(&row.finding.id), report(&row.finding.id))) }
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

fn header(night: &Night) -> Markup {
    let Night { headline, about, workloads, regressions, missing, covered, .. } = night;
    html! {
        header class=(tone(headline)) {
            h1 { (fit_line(&headline.to_string())) }
            dl {
                dt { "started" } dd { (time(&about.started)) " UTC"
                    @if about.seconds > 0.0 { ", and ran for " (show_duration((about.seconds * SECOND as f64) as u64)) } }
                @if !about.label.is_empty() { dt { "label" } dd { (fit(&about.label)) } }
                @if let Some(missing) = missing { dt { "incomplete" } dd { (fit(missing)) } }
                dt { "workloads" } dd { @for workload in workloads { p {
                    (fit(&workload.name))
                    @if let Some(software) = &workload.software { " (" (fit(short(software))) ")" }
                    ": " (runs(workload.runs)) ", " (grouped(workload.inconclusive)) " inconclusive"
                } } }
                dt { "coverage" } dd { (grouped(*covered)) " behaviours" }
                @if !regressions.is_empty() { dt { "regressions" } dd { @for test in regressions { p {
                    (test.headline.mark.sign()) " " (fit(&test.id)) ": " (fit(&test.headline.text))
                } } } }
                dt { "quorate" } dd { (fit(&about.quorate)) }
            }
        }
    }
}

fn findings(rows: &[Row]) -> Markup {
    let badge = |row: &Row| match row.finding.status {
        _ if !row.is_current => ("plain", "not tested"),
        Status::NotSeen => ("plain", Status::NotSeen.name()),
        status => (if status.fails() { "bad" } else { "open" }, status.name()),
    };
    html! {
        div.wide { table {
            thead { tr { th { "status" } th { "finding" } th { "latest night" } th { "first seen" } th { "last seen" } th { "accepted" } } }
            tbody { @for row in rows {
                @let (Row { finding, seen, .. }, (class, status)) = (row, badge(row));
                tr {
                    td { span class={ "badge " (class) } { (status) } }
                    td { @if seen.is_some() { a href={ "#" (finding.id) } { (fit(&finding.id)) } } @else { (fit(&finding.id)) } }
                    td { @if row.is_current { (sighting(finding)) } }
                    td { @if let Some(seen) = seen { (when(seen.first)) } }
                    td { @if let Some(seen) = seen { (when(seen.last)) } }
                    td { (acceptance(finding).unwrap_or_default()) }
                }
            } }
        } }
    }
}

fn table(nights: &[Night]) -> Markup {
    let has_software = nights.iter().any(|night| !software(night).is_empty());
    html! {
        div.wide { table {
            thead { tr {
                th { "started (UTC)" } th { "result" } th.number { "runs" } th.number { "inconclusive" } th.number { "coverage" }
                @if has_software { th { "system" } } th { "quorate" }
            } }
            tbody { @for night in nights.iter().rev() { tr {
                td { (when(night)) }
                td class={ "result " (tone(&night.headline)) } { (fit(&night.headline.to_string())) }
                @for number in [night.runs(), night.inconclusive(), night.covered] { td.number { (grouped(number)) } }
                @if has_software { td.whole { (software(night)) } }
                td.whole { (fit(&night.about.quorate)) }
            } } }
        } }
    }
}

/// The counterexample of a finding, and how to reproduce it.
fn details(finding: &Finding, saved: Option<&Saved>, report: Option<String>) -> Markup {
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
                pre tabindex="0" { (fit_lines(&saved.finding.counterexample)) }
                @if let Some(picture) = picture(saved) {
                    div.wide { img src={ "data:image/svg+xml;base64," (picture) } alt="The messages between the nodes over time"; }
                }
                p { "Test it with " code { "quorate regress findings/" (fit(&finding.id)) ".toml" } "." }
                details { summary { "The workload that reproduces it" } pre tabindex="0" { (fit_lines(&saved.workload)) } }
            } @else {
                p { "No reproduction is saved." }
            }
            @if finding.reason.is_none() && finding.status.fails() {
                details { summary { "Its entry for the file of known findings" } pre { (known_entry(finding)) } }
            }
        }
    }
}
