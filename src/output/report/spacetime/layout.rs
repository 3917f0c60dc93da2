//! The layout of a space-time diagram. The time axis preserves the order of events but is not to scale, so that a
//! message of a millisecond and a timeout of a second are both visible.

use std::collections::BTreeMap;

use quorate_harness::protocol::NodeId;
use quorate_harness::support::time::Nanos;

use super::letter;
use super::scene::Scene;

/// Space left of the first moment.
pub(super) const LEFT: f64 = 104.0;
/// Space right of the last moment.
const RIGHT: f64 = 60.0;
/// Width of a character.
pub(super) const CHARACTER: f64 = 7.7;
pub(super) const FAULT_HEIGHT: f64 = 20.0;
const CLIENT_HEIGHT: f64 = 38.0;
const NODE_HEIGHT: f64 = 80.0;
/// Space between clients and nodes, for requests and responses.
const BETWEEN: f64 = 22.0;
const AXIS: f64 = 24.0;
/// Width of an interval whose changes are only counted.
const SKIP: f64 = 76.0;

/// Positions of lanes and moments.
#[derive(Debug)]
pub(super) struct Layout {
    columns: BTreeMap<Nanos, f64>,
    /// Processes, from the top down.
    pub(super) processes: Vec<u32>,
    fault_rows: usize,
    pub(super) width: f64,
    pub(super) height: f64,
}

impl Layout {
    /// A diagram that needs less than `width` is stretched to it.
    pub(super) fn new(scene: &Scene<'_>, width: f64) -> Self {
        let mut processes: Vec<u32> = Vec::new();
        for asked in &scene.operations {
            if !processes.contains(&asked.process) {
                processes.push(asked.process);
            }
        }
        processes.sort_unstable();
        let (mut columns, end) = columns(scene);
        // The label of an operation that took no time may follow the last moment.
        let last = columns.values().next_back().copied().unwrap_or(LEFT);
        let stretch = 1.0 + (width - RIGHT - end).max(0.0) / (last - LEFT).max(1.0);
        for x in columns.values_mut() {
            *x = LEFT + (*x - LEFT) * stretch;
        }
        let mut layout = Self {
            columns,
            processes,
            fault_rows: scene.faults.len(),
            width: width.max(end + RIGHT),
            height: 0.0,
        };
        layout.height = layout.node(scene.names.len() as NodeId) - NODE_HEIGHT / 2.0 + AXIS;
        layout
    }

    /// The horizontal position of a moment, or of the last one shown before it.
    pub(super) fn x(&self, at: Nanos) -> f64 {
        let before = self.columns.range(..=at).next_back();
        before.or(self.columns.iter().next()).map_or(LEFT, |(_, x)| *x)
    }

    /// The moments shown, and their horizontal positions.
    pub(super) fn columns(&self) -> impl Iterator<Item = (Nanos, f64)> {
        self.columns.iter().map(|(at, x)| (*at, *x))
    }

    pub(super) fn right(&self) -> f64 {
        self.width - RIGHT
    }

    /// The top of a row of faults.
    pub(super) fn fault(row: usize) -> f64 {
        4.0 + FAULT_HEIGHT * row as f64
    }

    /// The middle of a client's lane.
    pub(super) fn process(&self, process: u32) -> f64 {
        let lane = self.processes.iter().position(|other| *other == process).unwrap_or(0);
        Self::fault(self.fault_rows) + CLIENT_HEIGHT * (lane as f64 + 0.5)
    }

    /// The middle of a node's lane.
    pub(super) fn node(&self, node: NodeId) -> f64 {
        let clients = CLIENT_HEIGHT * self.processes.len() as f64;
        Self::fault(self.fault_rows) + clients + BETWEEN + NODE_HEIGHT * (f64::from(node) + 0.5)
    }

    /// The bottom of the lanes.
    pub(super) fn bottom(&self) -> f64 {
        self.height - AXIS
    }
}

/// The minimum width of an operation's bar, for its label.
pub(super) fn label_width(scene: &Scene<'_>, place: usize) -> f64 {
    let characters = letter(place).len() + 2 + scene.labels[place].chars().count();
    characters as f64 * CHARACTER + 22.0
}

/// The horizontal position of each moment, and the end of the last. Distances grow with the logarithm of the time, and
/// leave room for the labels of operations.
fn columns(scene: &Scene<'_>) -> (BTreeMap<Nanos, f64>, f64) {
    let gaps = || scene.moments.windows(2).map(|pair| pair[1] - pair[0]);
    let mut sorted: Vec<Nanos> = gaps().collect();
    sorted.sort_unstable();
    let usual = sorted.get(sorted.len() / 2).copied().unwrap_or(1).max(1) as f64;
    let mut columns: BTreeMap<Nanos, f64> = BTreeMap::new();
    let (mut x, mut end) = (LEFT, LEFT);
    let mut last = None;
    for at in scene.moments.iter().copied() {
        if let Some(last) = last {
            let gap: Nanos = at - last;
            let far = 12.0 + 19.0 * libm::log2(1.0 + gap as f64 / usual);
            let is_skipped = scene.skipped.iter().any(|(from, to, _)| (*from, *to) == (last, at));
            x += if is_skipped { SKIP } else { far.min(110.0) };
            x = x.max(end);
        }
        for (place, asked) in scene.operations.iter().enumerate() {
            match (columns.get(&asked.begun), &asked.ended) {
                (Some(from), Some((ended, _))) if *ended == at => {
                    x = x.max(from + label_width(scene, place));
                }
                // An operation that took no time still needs room for its label.
                (None, Some((ended, _))) if *ended == at => {
                    end = end.max(x + label_width(scene, place));
                }
                _ => {}
            }
        }
        columns.insert(at, x);
        end = end.max(x);
        last = Some(at);
    }
    (columns, end)
}
