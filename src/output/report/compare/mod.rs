//! A comparison of configurations as a table, CSV, JSON, SVG, HTML and HdrHistogram logs.

mod answer;

mod chart;
mod choice;
mod csv;
mod gate;
mod hdr;
mod heat;
mod history;
mod json;
mod names;
mod overview;
mod page;
mod picture;
mod plots;
mod table;

pub(crate) use hdr::{HDR_HEADER, hdr_lines};
pub(crate) use page::Answer;

use serde_json::Value as Json;

use crate::campaigns::compare::verdict::{Compared, rate};
use crate::campaigns::compare::{Comparison, ComparisonPlan};
use crate::campaigns::statistics::Estimate;
use crate::runs::judge::Headline;
use crate::support::wording::{millis_in_table, percent_in_table, percentile};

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
