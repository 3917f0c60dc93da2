//! The charts of a comparison. A configuration has the same colour and number in all of them.

use super::answer::{Of, READS, WRITES};
use super::chart::{Axis, Chart, LETTER, bar_across, cross, dot, inked, path, svg, text};
use super::{Compared, percent, percentile, shown};
use crate::campaigns::compare::{ClientStats, Point, Scenario, Times};
use crate::campaigns::statistics::Estimate;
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

fn shortened(name: &str) -> String {
    match name.chars().count().checked_sub(NAME_MOST) {
        Some(excess @ 1..) => format!("…{}", name.chars().skip(excess + 1).collect::<String>()),
        _ => name.to_owned(),
    }
}

impl Compared<'_> {
    /// A line for each configuration: its latencies with their intervals, its stale reads and its guarantee. Returns the
    /// size, too.
    pub(super) fn overview(
        &self,
        scenario: Scenario,
        chosen: Option<usize>,
    ) -> (String, (f64, f64)) {
        let points = self.results.first(scenario);
        let name =
            |point: &Point| format!("{}  {}", point.row + 1, shortened(&self.name(point.row)));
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
        let axis = Axis::of(all.map(|time| in_millis(time).value), true, [0.0, PANEL]);
        let middle = |place: usize| top + LINE * (place as f64 + 0.5);
        let mut out = String::new();
        if let Some(place) = points.iter().position(|point| Some(point.row) == chosen) {
            out += &path(
                "chosen",
                &format!("M0 {} h{} v{LINE} H0 z", top + LINE * place as f64, size.0),
            );
        }
        for (start, (title, times)) in [left, left + PANEL + GAP].into_iter().zip(FUNCTIONS) {
            let axis = axis.moved([start, start + PANEL]);
            out +=
                &(text((start, 20.0), "title", title) + &axis.across("latency, ms", [top, bottom]));
            for (place, point) in points.iter().enumerate() {
                let mut marks = String::new();
                let heights = [(middle(place) - 5.0, true), (middle(place) + 5.0, false)];
                for (time, (y, is_median)) in
                    times(&point.measured.all).percentiles().into_iter().flatten().zip(heights)
                {
                    marks += &(bar_across(&axis, in_millis(time), y)
                        + &dot((axis.at(in_millis(time).value), y), is_median));
                }
                let predicted =
                    point.predicted.as_ref().and_then(|model| quantile(times(&model.all), 0.5));
                marks.extend(predicted.map(|time| cross((axis.at(time), heights[0].0))));
                out += &inked(point.row, &self.name(point.row), &marks);
            }
        }
        out += &(text((right + 40.0, 20.0), "title end", "Stale")
            + &text((right + 60.0, 20.0), "title", "Guarantee"));
        for (place, point) in points.iter().enumerate() {
            let (y, weight) =
                (middle(place) + 4.0, if Some(point.row) == chosen { "strong" } else { "" });
            out += &text((6.0, y), weight, &name(point));
            out += &text(
                (right + 40.0, y),
                "end",
                &shown(point.measured.all.stale().map(|stale| stale.value), percent),
            );
            out += &text((right + 60.0, y), weight, guarantee(point));
        }
        let predicted = if points.iter().any(|point| point.predicted.is_some()) {
            "   × predicted median"
        } else {
            ""
        };
        let how = if self.plan.is_simulated() { "Simulated" } else { "Measured" };
        let key = format!("{how}: ● median   ○ p99   ⊢⊣ 95 % interval{predicted}")
            .replace("  ", "\u{2003}");
        out += &text((6.0, bottom + 58.0), "soft", &key);
        (svg("overview", "Latency, stale reads and guarantee by configuration", size, &out), size)
    }

    /// With several rates, the latency of reads and of writes against the achieved throughput.
    pub(super) fn load_curves(&self, scenario: Scenario) -> Vec<String> {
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
        let x = Axis::of(points.iter().filter_map(|point| achieved(point)), true, Chart::ACROSS);
        let y = Axis::of(latencies.flatten().chain(limit), true, Chart::UP);
        let chart = |(title, times): (&str, fn(&ClientStats) -> &Times)| {
            let (title, label) = (
                format!("{title}: latency against throughput"),
                format!("{}, ms", percentile(share)),
            );
            let across = "operations per second achieved; hollow: could not keep up";
            let mut chart = Chart::new(&title, (x.clone(), across), (y.clone(), &label));
            let [left, right] = Chart::ACROSS;
            chart.content.extend(
                limit.map(|limit| path("limit", &format!("M{left} {:.1} H{right}", y.at(limit)))),
            );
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
                let mut marks = chart.curve(own.iter().map(|(_, place)| *place));
                for (point, place) in &own {
                    let p99 = times(&point.measured.all).percentiles()[1]
                        .filter(|_| (share - 0.99).abs() < 1e-9);
                    marks.extend(p99.map(|time| chart.bar_up(place.0, in_millis(time))));
                    marks += &dot(chart.at(*place), point.measured.bottleneck().is_none());
                }
                chart.content += &inked(row, &self.name(row), &marks);
                own.last().into_iter().for_each(|(_, place)| chart.label(chart.at(*place), row));
            }
            chart.finish()
        };
        FUNCTIONS.into_iter().filter(|_| self.plan.rates.are_several()).map(chart).collect()
    }

    /// The latency of reads and of writes by percentile, as far as the number of operations supports it.
    pub(super) fn percentile_curves(&self, scenario: Scenario) -> Vec<String> {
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
        let count = all.iter().map(|(nines, _)| nines.ceil() as usize).max().unwrap_or(1) + 1;
        let x = Axis::with_ticks(
            (0..).map(f64::from).zip(NINES.map(str::to_owned)).take(count).collect(),
            Chart::ACROSS,
        );
        let y = Axis::of(all.iter().map(|(_, time)| *time), true, Chart::UP);
        let chart = |(title, times): (&str, fn(&ClientStats) -> &Times)| {
            let title = format!("{title}: latency by percentile");
            let mut chart =
                Chart::new(&title, (x.clone(), "percentile"), (y.clone(), "latency, ms"));
            for point in &points {
                let (times, own) = (times(&point.measured.all), curve(times(&point.measured.all)));
                let mut marks = chart.curve(own.iter().copied());
                let estimates =
                    times.percentiles().into_iter().flatten().zip([libm::log10(2.0), 2.0]);
                let estimates = estimates
                    .filter(|(_, nines)| own.last().is_some_and(|(most, _)| most >= nines));
                marks.extend(estimates.map(|(time, nines)| chart.bar_up(nines, in_millis(time))));
                chart.content += &inked(point.row, &self.name(point.row), &marks);
                own.last().into_iter().for_each(|place| chart.label(chart.at(*place), point.row));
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
    ) -> Option<String> {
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
        let x = Axis::of(points.iter().map(|(_, (wait, _))| wait.value), true, Chart::ACROSS);
        let y = Axis::of(
            points
                .iter()
                .flat_map(|(_, (_, stale))| [stale.value, stale.high.min(2.0 * stale.value)]),
            false,
            Chart::UP,
        );
        let across = "expected wait per operation, ms; filled: on the Pareto front";
        let mut chart = Chart::new("Staleness against latency", (x, across), (y, "stale reads, %"));
        for (point, (wait, stale)) in &points {
            let (x, y) = chart.at((wait.value, stale.value));
            let mut marks = bar_across(&chart.x, *wait, y)
                + &chart.bar_up(wait.value, *stale)
                + &dot((x, y), point.is_best);
            if chosen == Some(point.row) {
                marks += &format!("<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"8\" class=\"ring\"/>");
            }
            chart.content += &inked(point.row, &self.name(point.row), &marks);
            chart.label((x, y), point.row);
        }
        (!points.is_empty()).then(|| chart.finish())
    }
}
