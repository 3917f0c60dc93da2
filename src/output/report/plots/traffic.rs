//! Traffic between nodes over time.

use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::world::{NodeTraffic, TrafficTimeline};

use super::Series;

/// With more nodes than this, only the maximum, the median and the minimum are plotted.
const LINES_MAX: usize = 6;

/// Selects a counter of a node.
type Column = fn(&NodeTraffic) -> &[u64];

/// Traffic per second up to `end`: `all` for each node, and `repairs` for all nodes together. Empty if nothing was
/// sent.
pub(super) fn sent(
    traffic_timeline: &TrafficTimeline,
    end: i64,
    all: Column,
    repairs: Column,
) -> Vec<Series> {
    let pace = Pace::new(traffic_timeline, end.max(0) as Nanos);
    let totals: Vec<&[u64]> = traffic_timeline.nodes.iter().map(all).collect();
    if totals.iter().all(|column| column.iter().all(|count| *count == 0)) {
        return Vec::new();
    }
    let mut series: Vec<Series> = if totals.len() <= LINES_MAX {
        let lines = traffic_timeline.nodes.iter().zip(&totals);
        lines.map(|(node, column)| pace.line(&node.name, |piece| at(column, piece))).collect()
    } else {
        let ranked = |piece| {
            let mut counts: Vec<u64> = totals.iter().map(|column| at(column, piece)).collect();
            counts.sort_unstable();
            counts
        };
        let last = totals.len() - 1;
        let ranks = [("busiest node", last), ("median", last / 2), ("idlest node", 0)];
        ranks.map(|(name, rank)| pace.line(name, |piece| ranked(piece)[rank])).into()
    };
    let repaired = |piece| traffic_timeline.nodes.iter().map(|node| at(repairs(node), piece)).sum();
    if (0..pace.pieces).any(|piece| repaired(piece) > 0) {
        let line = pace.line("repair, all nodes", repaired);
        series.push(Series { stands_out: true, ..line });
    }
    series
}

fn at(column: &[u64], piece: usize) -> u64 {
    column.get(piece).copied().unwrap_or(0)
}

/// Converts counts per interval to rates per second.
struct Pace {
    width: Nanos,
    end: Nanos,
    pieces: usize,
}

impl Pace {
    fn new(traffic_timeline: &TrafficTimeline, end: Nanos) -> Self {
        let width = traffic_timeline.width_ns;
        let lengths = traffic_timeline.nodes.iter().map(|node| node.messages.len());
        // The last interval is dropped if less than half of it was recorded, which is too little for a rate.
        let whole = ((end + width / 2) / width) as usize;
        Self { width, end, pieces: lengths.max().unwrap_or(0).min(whole.max(1)) }
    }

    fn line(&self, name: &str, count: impl Fn(usize) -> u64) -> Series {
        let point = |piece: usize| {
            let from = piece as u64 * self.width;
            let to = (from + self.width).min(self.end).max(from + 1);
            let seconds = (to - from) as f64 / SECOND as f64;
            ((from + (to - from) / 2) as i64, Some(count(piece) as f64 / seconds))
        };
        let points = (0..self.pieces).map(point).collect();
        let name = name.to_owned();
        Series { name, outcome: None, is_line: true, stands_out: false, points }
    }
}
