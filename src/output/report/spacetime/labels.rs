//! Places the labels of messages where they cross the fewest lines.

use super::line::Line;
use crate::report::chart::Xy;

/// Half the height of a label.
const HALF_HEIGHT: f64 = 6.0;
/// The space between a label and its own line.
const GAP: f64 = 3.0;
/// Where along its line a label may stand. The middle is tried first.
const SHARES: [f64; 17] =
    [0.5, 0.45, 0.55, 0.4, 0.6, 0.35, 0.65, 0.3, 0.7, 0.25, 0.75, 0.2, 0.8, 0.15, 0.85, 0.1, 0.9];

/// A rectangle.
#[derive(Debug, Clone, Copy)]
pub(super) struct Area {
    middle: Xy,
    /// Half its width and half its height.
    reach: Xy,
}

impl Area {
    pub(super) fn at((left, top): Xy, (width, height): Xy) -> Self {
        Self {
            middle: (left + width / 2.0, top + height / 2.0),
            reach: (width / 2.0, height / 2.0),
        }
    }

    fn grown(self, by: f64) -> Self {
        Self { reach: (self.reach.0 + by, self.reach.1 + by), ..self }
    }

    fn meets(self, other: Self) -> bool {
        (self.middle.0 - other.middle.0).abs() < self.reach.0 + other.reach.0
            && (self.middle.1 - other.middle.1).abs() < self.reach.1 + other.reach.1
    }

    /// How far it reaches from its middle in a direction.
    fn reach_along(self, (x, y): Xy) -> f64 {
        x.abs() * self.reach.0 + y.abs() * self.reach.1
    }

    fn is_crossed_by(self, line: Line) -> bool {
        let Line { from, to } = line;
        let size = ((to.0 - from.0).abs(), (to.1 - from.1).abs());
        let normal = line.normal();
        let distance = (self.middle.0 - from.0) * normal.0 + (self.middle.1 - from.1) * normal.1;
        self.meets(Self::at((from.0.min(to.0), from.1.min(to.1)), size))
            && distance.abs() < self.reach_along(normal)
    }
}

/// What labels should keep clear of.
#[derive(Debug)]
pub(super) struct Obstacles {
    pub(super) lines: Vec<Line>,
    /// Bars and bands.
    pub(super) shapes: Vec<Area>,
    pub(super) texts: Vec<Area>,
    /// Labels stay between these two edges.
    pub(super) edges: [f64; 2],
}

impl Obstacles {
    /// The middle of the best place beside a line for a label of this width. Later labels avoid it.
    pub(super) fn beside(&mut self, line: Line, width: f64) -> Xy {
        self.best(line, width, SHARES.into_iter())
    }

    /// The same, as near to the end of the line as possible.
    pub(super) fn at_end(&mut self, line: Line, width: f64) -> Xy {
        self.best(line, width, (0..8).map(|step| 1.0 - f64::from(step) / 10.0))
    }

    fn best(&mut self, line: Line, width: f64, shares: impl Iterator<Item = f64>) -> Xy {
        let label = Area { middle: line.at(0.5), reach: (width / 2.0, HALF_HEIGHT) };
        let normal = line.normal();
        let places = shares.flat_map(|share| [GAP, 3.0 * GAP].map(|gap| (line.at(share), gap)));
        let places = places.flat_map(|((x, y), gap)| {
            let distance = label.reach_along(normal) + gap;
            [distance, -distance]
                .map(|far| Area { middle: (x + far * normal.0, y + far * normal.1), ..label })
        });
        let best = places.min_by_key(|place| self.cost(*place)).unwrap_or(label);
        self.texts.push(best);
        best.middle
    }

    /// Covering a text is worst. Standing near another line is only ambiguous.
    fn cost(&self, label: Area) -> usize {
        let met = |areas: &[Area]| areas.iter().filter(|area| area.meets(label)).count();
        let crossed =
            |area: Area| self.lines.iter().filter(|line| area.is_crossed_by(**line)).count();
        let ends = [label.middle.0 - label.reach.0, label.middle.0 + label.reach.0];
        let is_outside = ends[0] < self.edges[0] || ends[1] > self.edges[1];
        60 * (met(&self.texts) + usize::from(is_outside))
            + 20 * crossed(label)
            + 8 * met(&self.shapes).min(1)
            + crossed(label.grown(GAP - 0.5))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn labels_avoid_the_point_where_two_lines_cross_and_each_other() {
        let down = Line { from: (100.0, 0.0), to: (300.0, 100.0) };
        let lines = vec![down, Line { from: (100.0, 100.0), to: (300.0, 0.0) }];
        let mut all = Obstacles {
            lines: lines.clone(),
            shapes: Vec::new(),
            texts: Vec::new(),
            edges: [0.0, 400.0],
        };
        for line in [down, down, lines[1]] {
            all.beside(line, 40.0);
        }
        for (place, label) in all.texts.iter().enumerate() {
            assert!(lines.iter().all(|line| !label.is_crossed_by(*line)), "{label:?}");
            assert!(all.texts[..place].iter().all(|other| !label.meets(*other)), "{label:?}");
        }
        assert!(Area::at((190.0, 45.0), (20.0, 10.0)).is_crossed_by(down));
    }
}
