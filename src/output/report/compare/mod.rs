//! A comparison of configurations as a table, CSV, JSON, SVG, HTML and HdrHistogram logs.

mod answer;
mod baseline;
mod chart;
mod choice;
mod csv;
mod hdr;
mod heat;
mod history;
mod json;
mod names;
mod overview;
mod page;
mod picture;
mod plots;
mod regressions;
mod table;

pub(crate) use baseline::Baseline;
pub(crate) use hdr::{HDR_HEADER, hdr_lines};
pub(crate) use page::Answer;
pub(crate) use regressions::Regressions;

use serde_json::Value as Json;

use crate::campaigns::compare::{Benchmark, Comparison, ComparisonPlan, Point, Results, Row};
use crate::campaigns::statistics::Estimate;
use crate::runs::judge::Headline;
use crate::support::wording::{millis_in_table, percent_in_table, percentile};

/// A benchmark with its results.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Compared<'c> {
    pub(crate) plan: &'c Benchmark,
    pub(crate) results: &'c Results,
    /// What has become worse since a baseline, if there is one.
    pub(crate) regressions: Option<&'c Regressions>,
    pub(crate) provenance: Option<&'c Provenance>,
}

/// When, how and where a comparison was made.
#[derive(Debug, Clone)]
pub(crate) struct Provenance {
    pub(crate) date: String,
    /// Without passwords.
    pub(crate) command: String,
    pub(crate) machine: String,
}

impl Compared<'_> {
    /// Calls `report` with a comparison of the library.
    pub(crate) fn with<T>(
        question: &ComparisonPlan,
        comparison: &Comparison,
        report: impl FnOnce(Compared<'_>) -> T,
    ) -> T {
        let plan = Benchmark::from(question);
        report(Compared {
            plan: &plan,
            results: &comparison.results(&plan),
            regressions: None,
            provenance: None,
        })
    }

    /// The points of these whose times are those of their settings.
    fn timed<'p>(&self, mut points: Vec<&'p Point>) -> Vec<&'p Point> {
        points.retain(|point| self.row(point).untimed.is_none());
        points
    }

    fn row(&self, point: &Point) -> &Row {
        self.plan.row(point.row)
    }
}

/// Whether every configuration kept its guarantee.
pub(crate) fn comparison_headline(question: &ComparisonPlan, comparison: &Comparison) -> Headline {
    Compared::with(question, comparison, |compared| compared.headline())
}

/// The headline, a table for each condition, and the recommendation.
pub(crate) fn comparison_table(question: &ComparisonPlan, comparison: &Comparison) -> String {
    Compared::with(question, comparison, |compared| compared.table())
}

/// A comparison as JSON. Times are in nanoseconds; estimates have 95 % confidence intervals.
pub(crate) fn comparison_json(question: &ComparisonPlan, comparison: &Comparison) -> Json {
    Compared::with(question, comparison, |compared| compared.json())
}

/// A comparison as CSV, with a confidence interval beside each estimate.
pub(crate) fn comparison_csv(question: &ComparisonPlan, comparison: &Comparison) -> String {
    Compared::with(question, comparison, |compared| compared.csv(crate::support::escape::csv_cell))
}

/// A row of heat maps for each protocol, N and condition; for the settings of a database, their latencies.
pub(crate) fn comparison_picture(question: &ComparisonPlan, comparison: &Comparison) -> String {
    Compared::with(question, comparison, |compared| compared.picture())
}

/// A comparison as an HTML page. `result` replaces its headline and its recommendation.
pub(crate) fn comparison_page(
    question: &ComparisonPlan,
    comparison: &Comparison,
    result: Option<&str>,
) -> String {
    let answer = result.map(|text| Answer::of_text(text, None));
    Compared::with(question, comparison, |compared| compared.page(answer))
}

/// A rate, without the unit.
fn rate(per_second: f64) -> String {
    if per_second < 9.95 { format!("{per_second:.1}") } else { format!("{per_second:.0}") }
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
