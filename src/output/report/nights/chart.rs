//! The trend as one picture: a column for each night, and a row for each measure and finding.

use std::collections::BTreeSet;

use maud::{Markup, html};
use quorate_campaigns::nights::{Change, Night, OfWorkload, Status};
use quorate_campaigns::torture::{Metric, grouped};
use quorate_run::support::fit::fit;

use super::page::tone;
use super::{runs, sighting};

/// The picture has the latest nights, and the first findings.
const NIGHTS_MAX: usize = 90;
const FINDINGS_MAX: usize = 30;
const WORKLOADS_MAX: usize = 8;
/// Sizes in pixels.
const WIDTH: usize = 1140;
const LABELS: usize = 380;
const ROW: usize = 26;
const BARS: usize = 64;
const COLUMN_MAX: usize = 72;
/// The width of a date.
const DATE: usize = 48;
const LABEL_CHARS_MAX: usize = 50;
/// The width of a letter of a small text, at most.
const LETTER: usize = 7;
/// The height of each further line of a label.
const LINE: usize = 16;

/// An identifier in lines that fit beside the columns. They break after its dots, if that is enough.
fn lines_of(id: &str) -> Vec<String> {
    let mut lines: Vec<String> = Vec::new();
    for part in fit(id).split_inclusive('.') {
        for piece in part.chars().collect::<Vec<_>>().chunks(LABEL_CHARS_MAX) {
            match lines
                .last_mut()
                .filter(|line| line.chars().count() + piece.len() <= LABEL_CHARS_MAX)
            {
                Some(line) => line.extend(piece),
                None => lines.push(piece.iter().collect()),
            }
        }
    }
    lines
}

fn label(class: &str, middle: usize, id: &str) -> Markup {
    html! { @for (place, line) in lines_of(id).iter().enumerate() { text class=(class) x="0" y=(middle + 4 + place * LINE) { (line) } } }
}

/// Nights, in columns of this width.
struct Columns<'a> {
    nights: &'a [Night],
    width: usize,
}

impl Columns<'_> {
    /// Each night with the left edge of its column.
    fn each(&self) -> impl Iterator<Item = (usize, &Night)> {
        self.nights.iter().enumerate().map(|(place, night)| (LABELS + place * self.width, night))
    }

    /// A bar for each night; `part` is drawn over it.
    fn bars(
        &self,
        top: usize,
        name: &str,
        value: fn(&Night) -> u64,
        part: fn(&Night) -> u64,
    ) -> Markup {
        let most = self.nights.iter().map(value).max().unwrap_or_default();
        // Whatever is there must be visible.
        let height = |value: u64| (value * (BARS as u64 - 10)).div_ceil(most.max(1)) as usize;
        let (bottom, gap) = (top + BARS, self.width / 8 + 1);
        html! {
            text x="0" y=(top + BARS / 2) { (name) }
            text.tick x="0" y=(top + BARS / 2 + 16) { "0 to " (grouped(most)) }
            line.level x1=(LABELS) x2=(LABELS + self.nights.len() * self.width) y1=(bottom) y2=(bottom) {}
            @for (left, night) in self.each() {
                @for (class, value) in [("all", value(night)), ("part", part(night))] {
                    rect class=(class) x=(left + gap) y=(bottom - height(value)) width=(self.width - 2 * gap) height=(height(value)) {
                        title { (night.about.day()) ": " (grouped(value)) }
                    }
                }
            }
        }
    }

    /// A bar for each night that has measured a figure of a workload; `None` if all have measured 0.
    fn metric(
        &self,
        top: usize,
        workload: &OfWorkload,
        prefix: &str,
        metric: Metric,
    ) -> Option<Markup> {
        let mean = |night: &Night| Some(night.counterpart(workload)?.impact.get(&metric)?.mean());
        let most =
            self.nights.iter().filter_map(mean).reduce(f64::max).filter(|most| *most > 0.0)?;
        let (bottom, gap) = (top + BARS, self.width / 8 + 1);
        let unit = if metric == Metric::StaleReads { "" } else { " per run" };
        Some(html! {
            text x="0" y=(top + BARS / 2) { (prefix) (metric.name()) (unit) }
            text.tick x="0" y=(top + BARS / 2 + 16) { "0 to " (metric.show(most)) }
            line.level x1=(LABELS) x2=(LABELS + self.nights.len() * self.width) y1=(bottom) y2=(bottom) {}
            @for (left, night) in self.each() {
                @if let Some(mean) = mean(night) {
                    @let height = (mean / most * (BARS - 10) as f64).ceil() as usize;
                    @let class = if is_worse(night, workload, |change| change.is_rise_of(metric)) { "failing" } else { "all" };
                    rect class=(class) x=(left + gap) y=(bottom - height) width=(self.width - 2 * gap) height=(height) {
                        title { (night.about.day()) ": " (metric.show(mean)) }
                    }
                }
            }
        })
    }

    /// The guarantee of a workload, as one band for each stretch of nights that had the same.
    fn guarantee(&self, top: usize, workload: &OfWorkload, prefix: &str) -> Markup {
        let state = |night: &'_ Night| {
            let guarantee = night.counterpart(workload)?.strongest_guarantee()?.to_owned();
            Some((guarantee, is_worse(night, workload, Change::is_weaker_guarantee)))
        };
        let states: Vec<_> = self.each().map(|(left, night)| (left, state(night))).collect();
        html! {
            // A narrow band cuts its text.
            @let latest = workload.strongest_guarantee().unwrap_or_default();
            text x="0" y=(top + 17) { (shortened(&format!("{prefix}guarantee: {}", fit(latest)), LABEL_CHARS_MAX)) }
            @for stretch in states.chunk_by(|one, next| one.1 == next.1) {
                @if let (left, Some((guarantee, is_weaker))) = &stretch[0] {
                    @let width = stretch.len() * self.width;
                    @let shown = shortened(&fit(guarantee), width.saturating_sub(6) / LETTER);
                    g {
                        title { (fit(guarantee)) }
                        rect.band.weaker[*is_weaker] x=(left + 1) y=(top + 2) width=(width - 2) height=(ROW - 4) rx="3" {}
                        text.tick x=(left + width / 2) y=(top + 17) text-anchor="middle" { (shown) }
                    }
                }
            }
        }
    }

    /// The nights that saw a finding.
    fn finding(&self, top: usize, id: &str) -> Markup {
        let (middle, radius) = (top + ROW / 2, (self.width / 2).saturating_sub(1).min(7));
        html! {
            a href={ "#" (id) } { (label("link", middle, id)) }
            line.level x1=(LABELS) x2=(LABELS + self.nights.len() * self.width) y1=(middle) y2=(middle) {}
            @for (left, night) in self.each() {
                @if let Some(finding) = night.findings.iter().find(|it| it.id == id && it.signature.is_some()) {
                    @let title = html! { title { (night.about.day()) ": " (finding.status.name()) ", " (sighting(finding)) } };
                    @let centre = left + self.width / 2;
                    @match finding.status {
                        Status::Allowed | Status::NotTested => {}
                        Status::NotSeen => circle.unseen cx=(centre) cy=(middle) r=(radius.min(4)) { (title) }
                        Status::Known => circle.known cx=(centre) cy=(middle) r=(radius) { (title) }
                        _ => rect.failing x=(centre - radius) y=(middle - radius) width=(2 * radius) height=(2 * radius) { (title) }
                    }
                }
            }
        }
    }

    /// The nights that saw an anomaly which the guarantee allows.
    fn allowed(&self, top: usize, id: &str) -> Markup {
        let (middle, reach) = (top + ROW / 2, (self.width / 2).saturating_sub(1).min(7));
        html! {
            (label("tick", middle, id))
            line.level x1=(LABELS) x2=(LABELS + self.nights.len() * self.width) y1=(middle) y2=(middle) {}
            @for (left, night) in self.each() {
                @if let Some(count) = night.allowed.get(id) {
                    @let diamond = format!("M{} {}l{reach} {reach}-{reach} {reach}-{reach}-{reach}Z", left + self.width / 2, middle - reach);
                    path.allowed d=(diamond) { title { (night.about.day()) ": allowed by the guarantee, in " (runs(*count)) } }
                }
            }
        }
    }
}

/// The text, or as much of it as fits before an ellipsis.
fn shortened(text: &str, letters: usize) -> String {
    match letters {
        _ if text.chars().count() <= letters => text.to_owned(),
        0 | 1 => String::new(),
        _ => text.chars().take(letters - 1).collect::<String>().trim_end().to_owned() + "…",
    }
}

/// Whether a night has such an open change in the counterpart of a workload.
fn is_worse(night: &Night, workload: &OfWorkload, is_meant: impl Fn(&Change) -> bool) -> bool {
    let name = night.counterpart(workload).map(|own| &own.name);
    night
        .changes
        .iter()
        .any(|change| Some(&change.workload) == name && change.is_open() && is_meant(change))
}

/// The rows with the guarantee and the figures of each workload of the latest night, and where they end.
fn workload_rows(columns: &Columns<'_>, mut top: usize) -> (Vec<Markup>, usize) {
    let workloads = columns.nights.last().map_or(&[][..], |night| &night.workloads);
    let mut rows = Vec::new();
    for workload in workloads.iter().take(WORKLOADS_MAX) {
        let name: String = fit(workload.subject()).chars().take(LABEL_CHARS_MAX / 2).collect();
        let prefix = if workloads.len() > 1 { format!("{name}: ") } else { String::new() };
        if workload.strongest_guarantee().is_some() {
            rows.push(columns.guarantee(top, workload, &prefix));
            top += ROW;
        }
        for metric in Metric::ALL {
            if let Some(row) = columns.metric(top, workload, &prefix, metric) {
                rows.push(row);
                top += BARS;
            }
        }
    }
    (rows, top)
}

/// The day of a night, or its time if the night before it began on that day, too.
fn date(nights: &[Night], place: usize, step: usize) -> &str {
    let about = &nights[place].about;
    let is_same_day =
        place.checked_sub(step).is_some_and(|before| nights[before].about.day() == about.day());
    about.started.get(if is_same_day { 11..16 } else { 5..10 }).unwrap_or_default()
}

pub(super) fn chart(nights: &[Night], ids: &[&str]) -> Markup {
    let nights = &nights[nights.len().saturating_sub(NIGHTS_MAX)..];
    let ids = &ids[..ids.len().min(FINDINGS_MAX)];
    let columns = Columns {
        nights,
        width: ((WIDTH - LABELS - DATE / 2) / nights.len().max(1)).min(COLUMN_MAX),
    };
    let (width, every) = (columns.width, DATE.div_ceil(columns.width));
    let (of_workloads, top) = workload_rows(&columns, 2 * ROW + 4);
    let findings = top + 2 * BARS + ROW / 2;
    let anomalies: BTreeSet<String> =
        nights.iter().flat_map(|night| night.allowed.keys().cloned()).collect();
    let anomalies = anomalies.iter().take(FINDINGS_MAX).map(|id| (id.as_str(), false));
    let (right, mut height, mut rows) =
        (LABELS + nights.len() * width + DATE / 2, findings, Vec::new());
    for (id, is_finding) in ids.iter().map(|id| (*id, true)).chain(anomalies) {
        rows.push(if is_finding {
            columns.finding(height, id)
        } else {
            columns.allowed(height, id)
        });
        height += ROW + LINE * lines_of(id).len().saturating_sub(1);
    }
    html! {
        svg.trend viewBox={ "0 0 " (right) " " (height) } width=(right) height=(height) role="group" aria-label="Results, guarantees, figures, runs, coverage and findings of each night" {
            text x="0" y=(ROW + 17) { "result" }
            @for (place, (left, night)) in columns.each().enumerate() {
                @if (nights.len() - 1 - place).is_multiple_of(every) {
                    text.tick x=(left + width / 2) y="16" text-anchor="middle" { (date(nights, place, every)) }
                }
                g class=(tone(&night.headline)) {
                    title { (night.about.day()) ", " (runs(night.runs())) ": " (night.headline.text) }
                    rect.result x=(left + 1) y=(ROW) width=(width - 2) height=(ROW - 2) rx="3" {}
                    @if width >= 16 {
                        text.sign x=(left + width / 2) y=(ROW + 17) text-anchor="middle" { (night.headline.mark.sign()) }
                    }
                }
            }
            @for row in of_workloads { (row) }
            (columns.bars(top, "runs", Night::runs, Night::inconclusive))
            (columns.bars(top + BARS, "behaviours covered", |night| night.covered, |_| 0))
            @for row in rows { (row) }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_identifier_is_wrapped_and_stays_whole() {
        let id = "cassandra-rf-3-one-quorum.lost-write.after-clock-skew";
        assert_eq!(lines_of(id), ["cassandra-rf-3-one-quorum.lost-write.", "after-clock-skew"]);
        assert_eq!(lines_of(&"x".repeat(120)).concat(), "x".repeat(120));
    }
}
