//! Heat maps over R and W, as SVG that uses the style sheet around it. All maps of a quantity have the same scale.

use std::fmt::Write;

use super::Compared;
use super::names::Group;
use crate::campaigns::compare::{Point, Scenario};
use crate::model::protocol::Configuration;
use crate::support::escape::xml;
use crate::support::time::MILLISECOND;

const TILE: usize = 50;
const LEFT: usize = 42;
const TOP: usize = 34;
/// Width of the longest title.
const TITLE: usize = 208;

/// A metric that is shown as a heat map.
pub(super) struct Metric {
    pub(super) title: &'static str,
    quantity: Quantity,
    number: fn(&Point) -> Option<f64>,
    show: fn(f64) -> String,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Quantity {
    Share,
    Latency,
    Messages,
}

fn millis(nanos: f64) -> String {
    format!("{:.1}", nanos / MILLISECOND as f64)
}

pub(super) const METRICS: [Metric; 5] = [
    Metric {
        title: "stale reads",
        number: |point| point.measured.all.stale().map(|stale| stale.value),
        quantity: Quantity::Share,
        show: super::percent,
    },
    Metric {
        title: "reads, p99 in ms",
        number: |point| point.measured.all.reads.quantile(0.99).map(|time| time as f64),
        quantity: Quantity::Latency,
        show: millis,
    },
    Metric {
        title: "writes, p99 in ms",
        number: |point| point.measured.all.writes.quantile(0.99).map(|time| time as f64),
        quantity: Quantity::Latency,
        show: millis,
    },
    Metric {
        title: "failed operations",
        number: |point| point.measured.all.availability().map(|share| 1.0 - share.value),
        quantity: Quantity::Share,
        show: super::percent,
    },
    Metric {
        title: "messages per op",
        number: |point| point.measured.messages().map(|count| count.value),
        quantity: Quantity::Messages,
        show: |count| format!("{count:.1}"),
    },
];

pub(super) const LEGEND: &str = "Redder is worse, on one scale for each quantity. Full red: 100 times the least value \
                                 of any map, or 10 % of operations. Blue border: R + W > N.";

impl Compared<'_> {
    fn config(&self, point: &Point) -> &Configuration {
        &self.row(point).workload.config
    }

    /// The values of R, and those of W, that a group has.
    fn sizes(&self, group: &Group) -> [Vec<u16>; 2] {
        [|config: &Configuration| config.r, |config: &Configuration| config.w].map(|size| {
            let mut sizes: Vec<u16> =
                group.rows.iter().map(|row| size(&self.plan.rows[*row].workload.config)).collect();
            sizes.sort_unstable();
            sizes.dedup();
            sizes
        })
    }

    /// Width and height of the heat maps of a group.
    pub(super) fn heat_size(&self, group: &Group) -> (usize, usize) {
        let [rs, ws] = self.sizes(group);
        ((LEFT + rs.len() * TILE + 8).max(TITLE), TOP + ws.len() * TILE + 30)
    }

    /// How bad a value is, from 0 to 1: linear for shares, and otherwise logarithmic.
    fn badness(&self, quantity: Quantity, number: f64) -> f64 {
        let metrics = || METRICS.iter().filter(|metric| metric.quantity == quantity);
        let all = self
            .results
            .points
            .iter()
            .flat_map(|point| metrics().filter_map(|metric| (metric.number)(point)));
        let least = all.filter(|number| *number > 0.0).fold(f64::MAX, f64::min);
        let badness = if quantity == Quantity::Share {
            number * 10.0
        } else {
            libm::log10(number / least) / 2.0
        };
        badness.clamp(0.0, 1.0)
    }

    /// The configurations of a group as tiles, with R on the horizontal and W on the vertical axis.
    pub(super) fn heat_map(&self, metric: &Metric, group: &Group, scenario: Scenario) -> String {
        let ([rs, ws], (width, height)) = (self.sizes(group), self.heat_size(group));
        let mut out = format!(
            "<svg class=\"heat\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" \
             role=\"img\" aria-label=\"{0} over R and W\"><text x=\"{LEFT}\" y=\"18\" class=\"title\">{0}</text>",
            metric.title
        );
        for (place, r) in rs.iter().enumerate() {
            let (x, y) = (LEFT + place * TILE + TILE / 2, height - 10);
            let _ = write!(out, "<text x=\"{x}\" y=\"{y}\" class=\"middle soft\">R={r}</text>");
        }
        for (place, w) in ws.iter().enumerate() {
            let (x, y) = (LEFT - 8, TOP + place * TILE + TILE / 2 + 5);
            let _ = write!(out, "<text x=\"{x}\" y=\"{y}\" class=\"end soft\">W={w}</text>");
        }
        for point in
            self.results.first(scenario).into_iter().filter(|point| group.rows.contains(&point.row))
        {
            let (Some(number), config) = ((metric.number)(point), self.config(point)) else {
                continue;
            };
            let (column, line) =
                (rs.partition_point(|r| *r < config.r), ws.partition_point(|w| *w < config.w));
            let corner = (LEFT + column * TILE, TOP + line * TILE);
            out += &tile(
                corner,
                config,
                self.badness(metric.quantity, number),
                &(metric.show)(number),
            );
        }
        out + "</svg>"
    }
}

fn tile((x, y): (usize, usize), config: &Configuration, badness: f64, text: &str) -> String {
    let ink = if badness > 0.55 { " on" } else { "" };
    let edge = if config.r + config.w > config.n { "meets" } else { "misses" };
    format!(
        "<rect x=\"{}\" y=\"{}\" width=\"{3}\" height=\"{3}\" rx=\"4\" class=\"tile {edge}\" \
         style=\"--heat:{badness:.3}\"/><text x=\"{4}\" y=\"{5}\" class=\"middle small{ink}\">{2}</text>",
        x + 2,
        y + 2,
        xml(text),
        TILE - 4,
        x + TILE / 2,
        y + TILE / 2 + 4
    )
}
