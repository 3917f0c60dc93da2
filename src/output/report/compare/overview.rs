//! The first chart of a comparison: a line for each configuration, with its speed and its safety.

use maud::{Markup, html};
use quorate_compare::ranking::Safety;
use quorate_compare::verdict::Of;
use quorate_compare::{ClientStats, Point, Scenario};

use super::chart::{bar_across, dot, inked};
use super::choice::ChoiceReport;
use super::plots::{FUNCTIONS, in_millis, quantile};
use super::{ComparisonReport, percent_in_table, shown};
use crate::report::chart::svg::{Picture, cross, rect, text};
use crate::report::chart::{Axis, LETTER, name_within};

const LINE: f64 = 30.0;
const LOSS_LINE: f64 = 17.0;
const PANEL: f64 = 190.0;
/// Room for the figure of a mark at the end of its axis.
const GAP: f64 = 44.0;
/// How far the two marks of a row are from its middle, so that their figures do not touch.
const SPREAD: f64 = 6.5;
const NAME_MOST: usize = 44;
/// The columns beside the latencies: the two lines of each title, and where it begins.
const COLUMNS: [([&str; 2], f64); 6] = [
    (["", "Errors"], 0.0),
    (["Stale", "reads"], 60.0),
    (["", "Copies"], 124.0),
    (["Failures", "survived"], 186.0),
    (["Writes are", "durable"], 264.0),
    (["", "Guarantee"], 356.0),
];

/// A row, and why it is not recommended, as a clause.
pub(super) type Loss = (usize, String);

/// The clients of a row in one zone, or all of them.
struct Line<'p> {
    zone: Option<&'p str>,
    seen: &'p ClientStats,
    predicted: Option<&'p ClientStats>,
}

fn loss_of(point: &Point, losses: &[Loss]) -> Option<String> {
    let (_, why) = losses.iter().find(|(row, _)| *row == point.row)?;
    Some(format!("Not recommended: {why}."))
}

/// The median and the 99th percentile of some operations, above and below a height, and the predicted median.
fn latencies(axis: &Axis, line: &Line<'_>, times: Of, y: f64) -> Markup {
    let measured = times(line.seen).percentiles().into_iter().flatten().map(in_millis);
    let predicted = line.predicted.and_then(|model| quantile(times(model), 0.5));
    html! {
        @for (time, (y, is_median)) in measured.zip([(y - SPREAD, true), (y + SPREAD, false)]) {
            (bar_across(axis, time, y))
            (dot((axis.at(time.value), y), is_median))
            @let end = if time.half_width().is_finite() { time.high } else { time.value };
            // The figure follows a cross that would hide it.
            @let cross = predicted.map(|time| axis.at(time)).filter(|x| is_median && *x < axis.at(end) + GAP);
            (text("soft figure", (axis.at(end).max(cross.unwrap_or(0.0)) + 6.0, y + 3.5), &super::millis_in_table(time.value * 1e6)))
        }
        @if let Some(time) = predicted { (cross((axis.at(time), y - SPREAD), 4.0)) }
    }
}

impl ComparisonReport<'_> {
    /// The name of a row among these. If one is too long, the words that all have are left out.
    fn short_name(&self, row: usize, names: &[String]) -> String {
        let name = self.name(row);
        let is_shared =
            |word: &&str| names.iter().all(|other| other.split(' ').any(|it| it == *word));
        let own = name.split(' ').filter(|word| !is_shared(word)).collect::<Vec<_>>().join(" ");
        let is_cut = !own.is_empty() && names.iter().any(|it| it.chars().count() > NAME_MOST);
        name_within(if is_cut { &own } else { &name }, NAME_MOST)
    }

    /// A line for each zone if zones differ, and otherwise one.
    fn zone_lines<'p>(&'p self, point: &'p Point) -> Vec<Line<'p>> {
        let line = |zone: &'p str| {
            let predicted = point.predicted_in(self.row(point), zone);
            Some(Line { zone: Some(zone), seen: self.clients_of(point, Some(zone))?, predicted })
        };
        let mut lines: Vec<_> =
            self.zones_that_differ(point.scenario).into_iter().filter_map(line).collect();
        let predicted = point.predicted.as_ref().map(|model| &model.all);
        lines.extend(lines.is_empty().then_some(Line {
            zone: None,
            seen: &point.measured.all,
            predicted,
        }));
        lines
    }

    /// What the marks mean, and why the marked row won.
    fn captions(&self, points: &[&Point], chosen: Option<usize>) -> Vec<String> {
        let predicted = if points.iter().any(|point| point.predicted.is_some()) {
            "   × predicted median"
        } else {
            ""
        };
        let how = if self.plan.is_simulated() { "Simulated" } else { "Measured" };
        let has_levels = points.iter().all(|point| self.name(point.row).contains('/'));
        let names = if has_levels { "   Names are read level/write level." } else { "" };
        let key = format!("{how}: ● median   ○ p99   ⊢⊣ 95 % interval{predicted}{names}")
            .replace("  ", "\u{2003}");
        let choice = ChoiceReport(self.choice());
        let why = choice
            .why()
            .filter(|_| choice.row() == chosen)
            .map_or_default(|why| format!(": {why}"));
        [key]
            .into_iter()
            .chain(chosen.map(|row| format!("Row {} is recommended{why}.", row + 1)))
            .collect()
    }

    /// What holds for the row of a point, as the recommendation has judged it.
    pub(super) fn safety(&self, point: &Point, choice: &ChoiceReport<'_>) -> Option<Safety> {
        let judged = choice.of(point.row).map(|placed| placed.entry.safety);
        judged.or_else(|| self.row(point).answer.as_deref().map(Safety::of))
    }

    /// What stands in the [`COLUMNS`].
    fn cells(&self, point: &Point, choice: &ChoiceReport<'_>) -> [String; 6] {
        let (row, seen) = (self.row(point), &point.measured.all);
        let safety = self.safety(point, choice);
        let share =
            |share: Option<f64>| shown(share.filter(|_| row.untimed.is_none()), percent_in_table);
        [
            share(seen.availability().map(|ok| 1.0 - ok.value)),
            if row.untimed.is_none() { self.stale_share(point, seen) } else { "-".to_owned() },
            safety.map_or("-".to_owned(), |it| it.copies.count.to_string()),
            safety.map_or_else(|| row.failures(), |it| it.failures).to_string(),
            safety.map_or("-", |it| if it.is_durable { "yes" } else { "no" }).to_owned(),
            row.guarantee(point.scenario).name().to_owned(),
        ]
    }

    /// The axis that the latencies of all these points share.
    fn latency_axis(&self, points: &[&Point]) -> Axis {
        let timed = self.timed(points.to_vec()).into_iter();
        let all =
            timed.flat_map(|it| self.zone_lines(it)).flat_map(|it| it.seen.percentiles()).flatten();
        Axis::suiting(&all.map(|time| in_millis(time).value).collect::<Vec<_>>())
    }

    /// The overview for a narrow screen: a small chart and the same figures for each row.
    pub(super) fn cards(
        &self,
        scenario: Scenario,
        chosen: Option<usize>,
        losses: &[Loss],
    ) -> Markup {
        let (points, choice) = (self.results.first(scenario), ChoiceReport(self.choice()));
        let axis = self.latency_axis(&points).placed([58.0, 320.0 - GAP]);
        let chart = |point: &Point, line: &Line<'_>| {
            let content = html! {
                @for shape in axis.across("latency, ms", [0.0, 2.0 * LINE]) { (shape) }
                @for ((title, times), y) in FUNCTIONS.into_iter().zip([0.5 * LINE, 1.5 * LINE]) {
                    (text("", (0.0, y + 4.0), title))
                    (inked(point.row, &self.name(point.row), &latencies(&axis, line, times, y)))
                }
            };
            let label = "Latency of reads and writes".to_owned();
            Picture { class: "card", label, size: (320.0, 2.0 * LINE + 42.0), content }.element()
        };
        html! {
            ul.cards {
                @for point in &points {
                    li class=[(chosen == Some(point.row)).then_some("chosen")] {
                        p { strong { (point.row + 1) "\u{2002}" (self.name(point.row)) } }
                        @if self.row(point).untimed.is_some() { p.note { "The latency is not modelled." } } @else {
                            @for line in self.zone_lines(point) { @if let Some(zone) = line.zone { p.note { "Clients in " (zone) } } (chart(point, &line)) }
                        }
                        p { @for (cell, (title, _)) in self.cells(point, &choice).iter().zip(COLUMNS) { (title.join(" ").trim()) ": " (cell) ". " } }
                        @if let Some(why) = loss_of(point, losses) { p.note { (why) } }
                    }
                }
                li.note { @for caption in self.captions(&points, chosen) { p { (caption) } } }
            }
        }
    }

    /// Each of the `losses` stands below its row.
    pub(super) fn overview(
        &self,
        scenario: Scenario,
        chosen: Option<usize>,
        losses: &[Loss],
    ) -> Picture {
        let (points, choice) = (self.results.first(scenario), ChoiceReport(self.choice()));
        let names: Vec<String> = points.iter().map(|point| self.name(point.row)).collect();
        let name =
            |point: &Point| format!("{}  {}", point.row + 1, self.short_name(point.row, &names));
        let cells = |point: &Point| self.cells(point, &choice);
        let widest = |letters: &dyn Fn(&Point) -> usize| {
            points.iter().map(|point| letters(point)).max().unwrap_or(0) as f64 * LETTER
        };
        let zones =
            self.zones_that_differ(scenario).into_iter().map(|zone| zone.chars().count() + 2);
        let zones = zones.max().unwrap_or(0) as f64 * LETTER;
        let left = (widest(&|point| name(point).chars().count()) * 1.15 + zones + 28.0).round();
        let tall = |point: &Point| LINE * self.zone_lines(point).len() as f64;
        let right = left + 2.0 * (PANEL + GAP);
        let height_of = |points: &[&Point]| -> f64 {
            points
                .iter()
                .map(|point| tall(point) + loss_of(point, losses).map_or(0.0, |_| LOSS_LINE))
                .sum()
        };
        let (top, bottom) = (46.0, 46.0 + height_of(&points));
        let captions = self.captions(&points, chosen);
        let width = right + COLUMNS[5].1 + 16.0 + widest(&|point| cells(point)[5].len().max(11));
        let width = width
            .max(24.0 + 0.85 * widest(&|point| loss_of(point, losses).map_or(0, |why| why.len())));
        let size = (width.round(), bottom + 46.0 + 20.0 * captions.len() as f64);
        let axis = self.latency_axis(&points);
        let middle = |place: usize| top + height_of(&points[..place]) + LINE / 2.0;
        let content = html! {
            @if let Some(place) = points.iter().position(|point| Some(point.row) == chosen) {
                (rect("chosen", (0.0, middle(place) - LINE / 2.0), (size.0, tall(points[place])), 0))
            }
            @for (start, (title, times)) in [left, left + PANEL + GAP].into_iter().zip(FUNCTIONS) {
                @let axis = axis.clone().placed([start, start + PANEL]);
                (text("title", (start, 34.0), title))
                @for shape in axis.across("latency, ms", [top, bottom]) { (shape) }
                @for (place, point) in points.iter().enumerate() {
                    @if self.row(point).untimed.is_some() {
                        (text("soft", (start + 4.0, middle(place) + 4.0), "not modelled"))
                    } @else {
                        @for (at, line) in self.zone_lines(point).iter().enumerate() {
                            (inked(point.row, &self.name(point.row), &latencies(&axis, line, times, middle(place) + LINE * at as f64)))
                        }
                    }
                }
            }
            @for (lines, x) in COLUMNS {
                @for (line, y) in lines.into_iter().zip([17.0, 34.0]).filter(|(line, _)| !line.is_empty()) { (text("title", (right + x, y), line)) }
            }
            @for (place, point) in points.iter().enumerate() {
                @let y = middle(place) + 4.0;
                @let weight = if Some(point.row) == chosen { "strong" } else { "" };
                (text(weight, (6.0, y), &name(point)))
                @if let Some(why) = loss_of(point, losses) { (text("soft lost", (18.0, y + tall(point) - LINE + LOSS_LINE + 3.0), &why)) }
                @for (at, zone) in self.zone_lines(point).iter().filter_map(|line| line.zone).enumerate() {
                    (text("end soft", (left - 10.0, y + LINE * at as f64), zone))
                }
                @for (cell, (_, x)) in cells(point).iter().zip(COLUMNS) { (text(weight, (right + x, y), cell)) }
            }
            @for (place, caption) in captions.iter().enumerate() {
                (text(if place == 0 { "soft" } else { "strong" }, (6.0, bottom + 58.0 + 20.0 * place as f64), caption))
            }
        };
        let label = "Latency, errors, stale reads and safety by configuration".to_owned();
        Picture { class: "overview", label, size, content }
    }
}
