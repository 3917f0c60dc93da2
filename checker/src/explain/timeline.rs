//! Plain-text timelines: one lane per process, one bar per operation.

use crate::call::{Call, OPEN};

/// A bar of a timeline.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Bar {
    /// The name of the lane, such as `process 3`.
    pub lane: String,
    /// The text inside the bar.
    pub label: String,
    /// The start, as any increasing number.
    pub call: u32,
    /// The end; `None` if the operation never returned.
    pub ret: Option<u32>,
}

impl Bar {
    /// The bar of an operation.
    pub(super) fn of<O>(operation: &Call<O>, label: String) -> Self {
        let Call { process, call, ret, .. } = *operation;
        Self { lane: format!("process {process}"), label, call, ret: (ret != OPEN).then_some(ret) }
    }
}

/// In a wider timeline, the labels stand below the bars.
const COLUMNS_MAX: usize = 200;

/// Draws a timeline. It preserves the order of all starts and ends, but not their distances.
pub fn timeline(bars: &[Bar]) -> String {
    let labelled = lanes(bars);
    if labelled.lines().all(|line| line.chars().count() <= COLUMNS_MAX) {
        return labelled;
    }
    let (mut bars, mut legend) = (bars.to_vec(), Vec::new());
    bars.sort_by_key(|bar| bar.call);
    for (number, bar) in (1..).zip(&mut bars) {
        let label = std::mem::replace(&mut bar.label, format!("#{number}"));
        legend.push(format!("{:>3}  {label}\n", bar.label));
    }
    lanes(&bars) + &legend.concat()
}

fn lanes(bars: &[Bar]) -> String {
    let mut instants: Vec<u32> =
        bars.iter().flat_map(|b| [Some(b.call), b.ret]).flatten().collect();
    instants.sort_unstable();
    instants.dedup();
    let columns = columns(bars, &instants);
    let end = columns.iter().copied().max().unwrap_or(0) + 2;
    let column = |instant: u32| columns[instants.partition_point(|i| *i < instant)];
    let mut lanes: Vec<(&str, String)> = Vec::new();
    let mut sorted: Vec<&Bar> = bars.iter().collect();
    sorted.sort_by_key(|bar| bar.call);
    for bar in sorted {
        let from = column(bar.call);
        let place = lanes.iter().position(|(lane, _)| *lane == bar.lane).unwrap_or_else(|| {
            lanes.push((&bar.lane, String::new()));
            lanes.len() - 1
        });
        let lane = &mut lanes[place].1;
        let blank = from.saturating_sub(lane.chars().count());
        lane.push_str(&" ".repeat(blank));
        let to = bar.ret.map_or(end.max(from + label_width(bar)), column);
        let inside = to - from - 1;
        let (label, last) =
            (format!("- {} ", bar.label), if bar.ret.is_some() { '|' } else { '?' });
        let dashes = inside.saturating_sub(label.chars().count());
        lane.push('|');
        lane.push_str(&label);
        lane.push_str(&"-".repeat(dashes));
        lane.push(last);
    }
    let width = lanes.iter().map(|(lane, _)| lane.chars().count()).max().unwrap_or(0);
    let lines = lanes.iter().map(|(lane, bars)| format!("{lane:width$}  {bars}\n"));
    lines.collect::<Vec<_>>().concat()
}

/// The minimum width of a bar from call to return, in columns.
fn label_width(bar: &Bar) -> usize {
    bar.label.chars().count() + 5
}

/// Assigns increasing columns to instants, with enough room for the labels.
fn columns(bars: &[Bar], instants: &[u32]) -> Vec<usize> {
    let mut columns: Vec<usize> = Vec::with_capacity(instants.len());
    for instant in instants {
        let after_last = columns.last().map_or(0, |last| last + 2);
        let for_labels = bars
            .iter()
            .filter(|bar| bar.ret == Some(*instant))
            .map(|bar| columns[instants.partition_point(|i| *i < bar.call)] + label_width(bar));
        columns.push(for_labels.max().unwrap_or(0).max(after_last));
    }
    columns
}
