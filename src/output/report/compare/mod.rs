//! A comparison of configurations as a table, CSV, JSON, SVG, HTML and HdrHistogram logs.

mod answer;
mod brief;
mod chart;
mod choice;
mod csv;
mod failovers;
mod gate;
mod grid;
mod hdr;
mod heat;
mod history;
mod json;
mod names;
mod overview;
mod page;
mod picture;
mod plots;
mod risks;
mod table;

use std::ops::Deref;

use quorate_compare::verdict::{Compared, Of, READS, WRITES, rate};
use quorate_compare::{ClientStats, Point, Scenario};
use quorate_harness::support::statistics::Estimate;
use quorate_harness::support::wording::{millis_in_table, percent_in_table, percentile};

use super::{OutageTable, ranking};

pub use hdr::{HDR_HEADER, hdr_lines};
pub use page::PageHead;

/// Writes a comparison in each format.
#[derive(Debug, Clone, Copy)]
pub struct ComparisonReport<'r>(pub Compared<'r>);

impl<'r> Deref for ComparisonReport<'r> {
    type Target = Compared<'r>;

    fn deref(&self) -> &Self::Target {
        &self.0
    }
}

impl<'r> ComparisonReport<'r> {
    fn outages(&self) -> Option<OutageTable<'r>> {
        OutageTable::of(self.0, &|row| self.name(row))
    }

    fn stale_share(&self, point: &Point, seen: &ClientStats) -> String {
        ranking::stale_share(seen, self.row(point).guarantee(point.scenario))
    }

    /// The zones with clients, if their medians differ in some row under this condition.
    fn zones_that_differ(&self, scenario: Scenario) -> Vec<&str> {
        let differs = |point: &&Point| {
            let medians =
                |of: Of| point.measured.zones.iter().filter_map(move |it| of(it).quantile(0.5));
            [READS, WRITES].into_iter().any(|of| ranking::spread_of_zones(medians(of)).is_some())
        };
        let mut names = Vec::new();
        for point in self.results.first(scenario).into_iter().filter(differs) {
            for (zone, seen) in self.row(point).zones.iter().zip(&point.measured.zones) {
                let is_new = seen.availability().is_some() && !names.contains(&zone.name.as_str());
                names.extend(is_new.then_some(zone.name.as_str()));
            }
        }
        names
    }

    /// The clients of a point in a zone, or all of them.
    fn clients_of<'p>(&self, point: &'p Point, zone: Option<&str>) -> Option<&'p ClientStats> {
        let Some(zone) = zone else { return Some(&point.measured.all) };
        point.measured.zones.get(self.row(point).zones.iter().position(|it| it.name == zone)?)
    }
}

/// A figure, or a dash if there is none.
fn shown(figure: Option<f64>, show: fn(f64) -> String) -> String {
    figure.map_or("-".to_owned(), show)
}

/// Half the interval of an estimate, relative to its value; empty if it has none.
fn margin(estimate: Option<Estimate>) -> String {
    let share =
        estimate.map(|one| (one.high - one.value) / one.value).filter(|share| share.is_finite());
    match share.map(|share| (share * 100.0).ceil()) {
        None => String::new(),
        // Such an interval would reach below zero.
        Some(100.0..) => "noisy".to_owned(),
        Some(percent) => format!("±{percent}%"),
    }
}
