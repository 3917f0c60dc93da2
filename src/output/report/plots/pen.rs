//! The colour and the width of each series, in files and in the page.

use quorate_checker::Outcome;

use super::{Plot, Series};
use crate::report::chart::{Colour, places};

const USUAL: f64 = 1.8;
const THIN: f64 = 0.9;
/// The width for each shade. Reads and writes that are refused or time out take the same time, so their lines coincide.
const NESTED: [f64; 3] = [3.6, 1.6, THIN];

/// How a series is drawn. Wider lines are drawn first, so that they hide no others.
#[derive(Debug, Clone, Copy)]
pub(super) struct Pen {
    pub(super) colour: Colour,
    pub(super) width: f64,
}

impl Series {
    /// The function in a name such as `read ok, p50`.
    fn function(&self) -> Option<&str> {
        Some(self.name.rsplit_once(&format!(" {}", self.outcome?.name()))?.0)
    }
}

impl Plot {
    /// The pen of each series.
    pub(super) fn pens(&self) -> Vec<Pen> {
        let mut functions: Vec<&str> = self.series.iter().filter_map(Series::function).collect();
        functions.sort_unstable();
        functions.dedup();
        let shades = places(&functions, &["read", "write"], NESTED.len());
        let pen = |(place, series): (usize, &Series)| {
            let shade = series.function().and_then(|it| functions.binary_search(&it).ok());
            let shade = shade.map(|place| shades[place]);
            let colour = match series.outcome {
                // Thin lines in shades of one hue cannot be told apart.
                Some(Outcome::Ok)
                    if series.name.contains(", p") && shade.is_some_and(|it| it < 2) =>
                {
                    Colour::of_series(shade.unwrap_or(0))
                }
                Some(outcome) => Colour::of_outcome(outcome, shade),
                None if series.stands_out => Colour::Text,
                None => Colour::of_series(place),
            };
            let width = match (series.outcome, shade) {
                (Some(Outcome::Ok), _) if series.name.ends_with("p99") => THIN,
                (Some(Outcome::Fail | Outcome::Info), Some(shade)) if series.is_line => {
                    NESTED[shade]
                }
                _ => USUAL,
            };
            Pen { colour, width }
        };
        self.series.iter().enumerate().map(pen).collect()
    }
}
