//! A comparison of configurations as a table, CSV, JSON, SVG, HTML and HdrHistogram logs.

mod answer;
mod brief;
mod chart;
mod choice;
mod csv;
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

use quorate_harness::support::wording::{millis_in_table, percent_in_table, percentile};
use quorate_runs::campaigns::compare::verdict::{Compared, rate};
use quorate_runs::campaigns::statistics::Estimate;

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
