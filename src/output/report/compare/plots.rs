//! The charts of a comparison. A configuration has the same colour and number in all of them.

use maud::{Markup, html};
use quorate_compare::verdict::{Of, READS, WRITES};
use quorate_compare::{ClientStats, Point, Scenario, Times};
use quorate_harness::support::statistics::Estimate;
use quorate_harness::support::time::MILLISECOND;

use super::chart::{Chart, bar_across, dot};
use super::{ComparisonReport, percentile};
use crate::report::chart::svg::circle;
use crate::report::chart::{Axis, Scale};

pub(super) const FUNCTIONS: [(&str, Of); 2] = [("Reads", READS), ("Writes", WRITES)];

fn scaled(estimate: Estimate, factor: f64) -> Estimate {
    Estimate {
        value: estimate.value * factor,
        low: estimate.low * factor,
        high: estimate.high * factor,
    }
}

pub(super) fn in_millis(estimate: Estimate) -> Estimate {
    scaled(estimate, 1.0 / MILLISECOND as f64)
}

pub(super) fn quantile(times: &Times, share: f64) -> Option<f64> {
    times.quantile(share).map(|time| time as f64 / MILLISECOND as f64)
}

impl ComparisonReport<'_> {
    /// With several rates, the latency of reads and of writes against the achieved throughput.
    pub(super) fn load_curves(&self, scenario: Scenario) -> Vec<Markup> {
        let share = self.plan.objective.map_or(0.99, |objective| objective.quantile);
        let points: Vec<&Point> =
            self.results.points.iter().filter(|point| point.scenario == scenario).collect();
        let achieved = |point: &Point| {
            point.measured.throughput().map(|rate| rate.value).filter(|rate| *rate > 0.0)
        };
        let limit = self
            .plan
            .objective
            .and_then(|limit| limit.latency.of_both())
            .map(|time| time as f64 / MILLISECOND as f64);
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
                    .timed(self.results.of(row, scenario))
                    .into_iter()
                    .filter_map(|point| Some((point, place(point)?)))
                    .collect();
                let marks = html! {
                    // An overloaded cluster may achieve less than before, which would lead the curve backwards.
                    (chart.curve(own.iter().filter(|(point, _)| point.measured.bottleneck().is_none()).map(|(_, place)| *place)))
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
        let points = self.timed(self.results.first(scenario));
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

    /// Stale reads against the latency of an operation; `None` unless some read is known to be stale.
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
                scaled(seen.stale_reads()?, 100.0),
            ))
        };
        let points = self.timed(self.results.first(scenario)).into_iter();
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
        points.iter().any(|(_, (_, stale))| stale.value > 0.0).then(|| chart.finish())
    }
}
