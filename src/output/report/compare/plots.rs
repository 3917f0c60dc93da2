//! The charts of a comparison. A configuration has the same colour and number in all of them.

use maud::{Markup, html};

use super::answer::{Of, READS, WRITES};
use super::chart::{Chart, bar_across, dot, inked};
use super::{Compared, percent_in_table, percentile, shown};
use crate::campaigns::compare::{ClientStats, Point, Scenario, Times};
use crate::campaigns::statistics::Estimate;
use crate::output::report::chart::svg::{Picture, circle, cross, rect, text};
use crate::output::report::chart::{Axis, LETTER, Scale, name_within};
use crate::support::time::MILLISECOND;

const FUNCTIONS: [(&str, Of); 2] = [("Reads", READS), ("Writes", WRITES)];
/// The sizes in the overview.
const LINE: f64 = 30.0;
const PANEL: f64 = 250.0;
const GAP: f64 = 40.0;
const NAME_MOST: usize = 44;

fn scaled(estimate: Estimate, factor: f64) -> Estimate {
    Estimate {
        value: estimate.value * factor,
        low: estimate.low * factor,
        high: estimate.high * factor,
    }
}

fn in_millis(estimate: Estimate) -> Estimate {
    scaled(estimate, 1.0 / MILLISECOND as f64)
}

fn quantile(times: &Times, share: f64) -> Option<f64> {
    times.quantile(share).map(|time| time as f64 / MILLISECOND as f64)
}

/// The median and the 99th percentile of some operations, above and below a height, and the predicted median.
fn latencies(axis: &Axis, point: &Point, times: Of, y: f64) -> Markup {
    let measured = times(&point.measured.all).percentiles().into_iter().flatten().map(in_millis);
    let predicted = point.predicted.as_ref().and_then(|model| quantile(times(&model.all), 0.5));
    html! {
        @for (time, (y, is_median)) in measured.zip([(y - 5.0, true), (y + 5.0, false)]) {
            (bar_across(axis, time, y))
            (dot((axis.at(time.value), y), is_median))
        }
        @if let Some(time) = predicted { (cross((axis.at(time), y - 5.0), 4.0)) }
    }
}

impl Compared<'_> {
    /// A line for each configuration: its latencies with their intervals, its stale reads and its guarantee.
    pub(super) fn overview(&self, scenario: Scenario, chosen: Option<usize>) -> Picture {
        let points = self.results.first(scenario);
        let name = |point: &Point| {
            format!("{}  {}", point.row + 1, name_within(&self.name(point.row), NAME_MOST))
        };
        let guarantee = |point: &Point| self.row(point).guarantee(scenario).name();
        let widest = |letters: &dyn Fn(&Point) -> usize| {
            points.iter().map(|point| letters(point)).max().unwrap_or(0) as f64 * LETTER
        };
        let left = (widest(&|point| name(point).chars().count()) * 1.15 + 28.0).round();
        let right = left + 2.0 * (PANEL + GAP);
        let (top, bottom) = (32.0, 32.0 + LINE * points.len() as f64);
        let size = (
            (right + 76.0 + widest(&|point| guarantee(point).len().max(11))).round(),
            bottom + 66.0,
        );
        let all = points.iter().flat_map(|point| point.measured.all.percentiles()).flatten();
        let axis = Axis::suiting(&all.map(|time| in_millis(time).value).collect::<Vec<_>>());
        let middle = |place: usize| top + LINE * (place as f64 + 0.5);
        let predicted = if points.iter().any(|point| point.predicted.is_some()) {
            "   × predicted median"
        } else {
            ""
        };
        let how = if self.plan.is_simulated() { "Simulated" } else { "Measured" };
        let key = format!("{how}: ● median   ○ p99   ⊢⊣ 95 % interval{predicted}")
            .replace("  ", "\u{2003}");
        let content = html! {
            @if let Some(place) = points.iter().position(|point| Some(point.row) == chosen) {
                (rect("chosen", (0.0, middle(place) - LINE / 2.0), (size.0, LINE), 0))
            }
            @for (start, (title, times)) in [left, left + PANEL + GAP].into_iter().zip(FUNCTIONS) {
                @let axis = axis.clone().placed([start, start + PANEL]);
                (text("title", (start, 20.0), title))
                @for shape in axis.across("latency, ms", [top, bottom]) { (shape) }
                @for (place, point) in points.iter().enumerate() {
                    (inked(point.row, &self.name(point.row), &latencies(&axis, point, times, middle(place))))
                }
            }
            (text("title end", (right + 40.0, 20.0), "Stale"))
            (text("title", (right + 60.0, 20.0), "Guarantee"))
            @for (place, point) in points.iter().enumerate() {
                @let y = middle(place) + 4.0;
                @let weight = if Some(point.row) == chosen { "strong" } else { "" };
                @let stale = point.measured.all.stale().map(|stale| stale.value);
                (text(weight, (6.0, y), &name(point)))
                (text("end", (right + 40.0, y), &shown(stale, percent_in_table)))
                (text(weight, (right + 60.0, y), guarantee(point)))
            }
            (text("soft", (6.0, bottom + 58.0), &key))
        };
        let label = "Latency, stale reads and guarantee by configuration".to_owned();
        Picture { class: "overview", label, size, content }
    }

    /// With several rates, the latency of reads and of writes against the achieved throughput.
    pub(super) fn load_curves(&self, scenario: Scenario) -> Vec<Markup> {
        let share = self.plan.objective.map_or(0.99, |objective| objective.quantile);
        let points: Vec<&Point> =
            self.results.points.iter().filter(|point| point.scenario == scenario).collect();
        let achieved = |point: &Point| {
            point.measured.throughput().map(|rate| rate.value).filter(|rate| *rate > 0.0)
        };
        let limit =
            self.plan.objective.map(|objective| objective.latency as f64 / MILLISECOND as f64);
        let latencies = points.iter().flat_map(|point| {
            FUNCTIONS.map(|(_, times)| quantile(times(&point.measured.all), share))
        });
        let x =
            Axis::suiting(&points.iter().filter_map(|point| achieved(point)).collect::<Vec<_>>());
        let y = Axis::suiting(&latencies.flatten().chain(limit).collect::<Vec<_>>());
        let chart = |(title, times): (&str, fn(&ClientStats) -> &Times)| {
            let (title, label) = (
                format!("{title}: latency against throughput"),
                format!("{}, ms", percentile(share)),
            );
            let across = "operations per second achieved; hollow: could not keep up";
            let mut chart = Chart::new(&title, (&x, across), (&y, &label));
            if let Some(limit) = limit {
                chart.add_limit(limit);
            }
            for row in 0..self.plan.rows.len() {
                let place = |point: &Point| {
                    achieved(point).zip(quantile(times(&point.measured.all), share))
                };
                let own: Vec<(&Point, (f64, f64))> = self
                    .results
                    .of(row, scenario)
                    .into_iter()
                    .filter_map(|point| Some((point, place(point)?)))
                    .collect();
                let marks = html! {
                    (chart.curve(own.iter().map(|(_, place)| *place)))
                    @for (point, place) in &own {
                        @let p99 = times(&point.measured.all).percentiles()[1];
                        @if let Some(time) = p99.filter(|_| (share - 0.99).abs() < 1e-9) {
                            (chart.bar_up(place.0, in_millis(time)))
                        }
                        (dot(chart.at(*place), point.measured.bottleneck().is_none()))
                    }
                };
                chart.add(row, &self.name(row), &marks, own.last().map(|(_, place)| *place));
            }
            chart.finish()
        };
        FUNCTIONS.into_iter().filter(|_| self.plan.rates.are_several()).map(chart).collect()
    }

    /// The latency of reads and of writes by percentile, as far as the number of operations supports it.
    pub(super) fn percentile_curves(&self, scenario: Scenario) -> Vec<Markup> {
        const NINES: [&str; 6] = ["0", "90", "99", "99.9", "99.99", "99.999"];
        let points = self.results.first(scenario);
        let curve = |times: &Times| -> Vec<(f64, f64)> {
            let most = libm::log10(times.count() as f64).min(NINES.len() as f64 - 1.0);
            let nines =
                (1..=100).map(|step| f64::from(step) / 20.0).take_while(|nines| *nines <= most);
            nines
                .filter_map(|nines| Some((nines, quantile(times, 1.0 - libm::pow(10.0, -nines))?)))
                .collect()
        };
        let all: Vec<(f64, f64)> = points
            .iter()
            .flat_map(|point| FUNCTIONS.map(|(_, times)| curve(times(&point.measured.all))))
            .flatten()
            .collect();
        let most = all.iter().map(|(nines, _)| nines.ceil() as u32).max().unwrap_or(1);
        let x =
            Axis::between(0, most.into(), most).labelled(&|nines| NINES[nines as usize].to_owned());
        let y = Axis::suiting(&all.iter().map(|(_, time)| *time).collect::<Vec<_>>());
        let chart = |(title, times): (&str, fn(&ClientStats) -> &Times)| {
            let title = format!("{title}: latency by percentile");
            let mut chart = Chart::new(&title, (&x, "percentile"), (&y, "latency, ms"));
            for point in &points {
                let (times, own) = (times(&point.measured.all), curve(times(&point.measured.all)));
                let estimates =
                    times.percentiles().into_iter().flatten().zip([libm::log10(2.0), 2.0]);
                let estimates = estimates
                    .filter(|(_, nines)| own.last().is_some_and(|(most, _)| most >= nines));
                let marks = html! {
                    (chart.curve(own.iter().copied()))
                    @for (time, nines) in estimates { (chart.bar_up(nines, in_millis(time))) }
                };
                chart.add(point.row, &self.name(point.row), &marks, own.last().copied());
            }
            chart.finish()
        };
        FUNCTIONS.into_iter().map(chart).collect()
    }

    /// Stale reads against the latency of an operation; `None` if staleness cannot be determined.
    pub(super) fn staleness_chart(
        &self,
        scenario: Scenario,
        chosen: Option<usize>,
    ) -> Option<Markup> {
        let figures = |point: &Point| {
            let (seen, value) = (&point.measured.all, point.wait()?);
            let medians = [&seen.reads, &seen.writes]
                .map(|times| Some((times.count() as f64, times.median()?)));
            let count: f64 = medians.iter().flatten().map(|(count, _)| count).sum();
            let half: f64 = medians
                .iter()
                .flatten()
                .map(|(part, median)| part / count * median.half_width())
                .sum();
            Some((
                in_millis(Estimate { value, low: value - half, high: value + half }),
                scaled(seen.stale()?, 100.0),
            ))
        };
        let points = self.results.first(scenario).into_iter();
        let points: Vec<(&Point, (Estimate, Estimate))> =
            points.filter_map(|point| Some((point, figures(point)?))).collect();
        let x = Axis::suiting(&points.iter().map(|(_, (wait, _))| wait.value).collect::<Vec<_>>());
        let shares = points
            .iter()
            .flat_map(|(_, (_, stale))| [stale.value, stale.high.min(2.0 * stale.value)]);
        let y = Axis::covering(&shares.collect::<Vec<_>>(), Scale::Linear);
        let across = "expected wait per operation, ms; filled: on the Pareto front";
        let mut chart =
            Chart::new("Staleness against latency", (&x, across), (&y, "stale reads, %"));
        for (point, (wait, stale)) in &points {
            let (x, y) = chart.at((wait.value, stale.value));
            let marks = html! {
                (bar_across(&chart.x, *wait, y))
                (chart.bar_up(wait.value, *stale))
                (dot((x, y), point.is_best))
                @if chosen == Some(point.row) { (circle("ring", (x, y), 8.0)) }
            };
            chart.add(point.row, &self.name(point.row), &marks, Some((wait.value, stale.value)));
        }
        (!points.is_empty()).then(|| chart.finish())
    }
}
