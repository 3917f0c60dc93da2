//! Axes and marks of charts, as SVG that takes its colours from the style sheet around it, so that it suits a light and
//! a dark page.

use crate::campaigns::statistics::Estimate;
use crate::support::escape::xml;

/// An upper bound of the mean width of a character, in pixels.
pub(super) const LETTER: f64 = 7.8;

/// Maps values to pixels.
#[derive(Debug, Clone)]
pub(super) struct Axis {
    ticks: Vec<(f64, String)>,
    is_logarithmic: bool,
    /// Where the first and the last tick are.
    pixels: [f64; 2],
}

fn tick(value: f64) -> (f64, String) {
    let text = match value {
        1e6.. => format!("{}M", value / 1e6),
        1e4.. => format!("{}k", value / 1e3),
        _ => format!("{}", (value * 1e6).round() / 1e6),
    };
    (value, text)
}

impl Axis {
    /// One with round ticks that covers the values: logarithmic if they may be and span more than a factor of ten, and
    /// otherwise linear from 0.
    pub(super) fn of(
        values: impl IntoIterator<Item = f64>,
        may_be_logarithmic: bool,
        pixels: [f64; 2],
    ) -> Self {
        let values: Vec<f64> =
            values.into_iter().filter(|value| value.is_finite() && *value > 0.0).collect();
        let most = values.iter().copied().reduce(f64::max).unwrap_or(1.0);
        let least = values.iter().copied().reduce(f64::min).unwrap_or(1.0);
        let power = |value: f64| libm::floor(libm::log10(value)) as i32;
        let round = |powers: std::ops::RangeInclusive<i32>, factors: &[f64]| -> Vec<f64> {
            powers
                .flat_map(|power| factors.iter().map(move |factor| factor * 10_f64.powi(power)))
                .collect()
        };
        let is_logarithmic = may_be_logarithmic && most > 10.0 * least;
        let ticks: Vec<f64> = if is_logarithmic {
            let factors: &[f64] = if most > 300.0 * least { &[1.0] } else { &[1.0, 3.0] };
            let all = round(power(least)..=power(most) + 1, factors);
            let first = all.partition_point(|tick| *tick <= least).saturating_sub(1);
            all[first..=all.partition_point(|tick| *tick < most).min(all.len() - 1)].to_vec()
        } else {
            let steps = round(power(most) - 1..=power(most) + 1, &[1.0, 2.0, 5.0]);
            let step = steps.into_iter().find(|step| 5.0 * step >= most).unwrap_or(most);
            (0..=(most / step).ceil() as u32).map(|count| f64::from(count) * step).collect()
        };
        Self { ticks: ticks.into_iter().map(tick).collect(), is_logarithmic, pixels }
    }

    /// A linear one with these ticks, of which there are at least two.
    pub(super) fn with_ticks(ticks: Vec<(f64, String)>, pixels: [f64; 2]) -> Self {
        Self { ticks, is_logarithmic: false, pixels }
    }

    /// The same between other pixels.
    pub(super) fn moved(&self, pixels: [f64; 2]) -> Self {
        Self { pixels, ..self.clone() }
    }

    /// The place of a value, or of the end that it lies beyond.
    pub(super) fn at(&self, value: f64) -> f64 {
        let scale = |value: f64| if self.is_logarithmic { libm::log10(value) } else { value };
        let (from, to) = (self.ticks[0].0, self.ticks[self.ticks.len() - 1].0);
        let share = (scale(value.clamp(from, to)) - scale(from)) / (scale(to) - scale(from));
        self.pixels[0] + share * (self.pixels[1] - self.pixels[0])
    }

    /// Its grid lines between two heights, with the ticks and the label below them.
    pub(super) fn across(&self, label: &str, [top, bottom]: [f64; 2]) -> String {
        let mut out = String::new();
        for (value, name) in &self.ticks {
            out += &path("grid", &format!("M{:.1} {top} V{bottom}", self.at(*value)));
            out += &text((self.at(*value), bottom + 17.0), "middle soft", name);
        }
        out += &path("axis", &format!("M{} {bottom} H{}", self.pixels[0], self.pixels[1]));
        out + &text(
            (f64::midpoint(self.pixels[0], self.pixels[1]), bottom + 36.0),
            "middle soft",
            label,
        )
    }

    /// Its grid lines between two sides, with the ticks on the left and the label above them.
    fn upright(&self, label: &str, [left, right]: [f64; 2]) -> String {
        let mut out = String::new();
        for (value, name) in &self.ticks {
            out += &path("grid", &format!("M{left} {:.1} H{right}", self.at(*value)));
            out += &text((left - 7.0, self.at(*value) + 4.0), "end soft", name);
        }
        out + &text((4.0, self.pixels[1] - 14.0), "soft", label)
    }
}

pub(super) fn text((x, y): (f64, f64), class: &str, text: &str) -> String {
    format!("<text x=\"{x:.1}\" y=\"{y:.1}\" class=\"{class}\">{}</text>", xml(text))
}

pub(super) fn path(class: &str, steps: &str) -> String {
    format!("<path class=\"{class}\" d=\"{steps}\"/>")
}

pub(super) fn dot((x, y): (f64, f64), is_filled: bool) -> String {
    format!(
        "<circle cx=\"{x:.1}\" cy=\"{y:.1}\" r=\"3.5\" class=\"dot{}\"/>",
        if is_filled { "" } else { " hollow" }
    )
}

pub(super) fn cross((x, y): (f64, f64)) -> String {
    path("cross", &format!("M{:.1} {:.1} l8 8 m0 -8 l-8 8", x - 4.0, y - 4.0))
}

/// The error bar of an estimate on a horizontal axis; nothing if it has no interval.
pub(super) fn bar_across(axis: &Axis, estimate: Estimate, y: f64) -> String {
    if !estimate.half_width().is_finite() {
        return String::new();
    }
    let (low, high) = (axis.at(estimate.low), axis.at(estimate.high));
    path("bar", &format!("M{low:.1} {:.1} v6 m0 -3 H{high:.1} m0 -3 v6", y - 3.0))
}

/// The marks of a configuration, in its colour, with its name for whoever points at them.
pub(super) fn inked(row: usize, name: &str, marks: &str) -> String {
    format!(
        "<g class=\"ink-{} dash-{}\"><title>{}</title>{marks}</g>",
        row % 6,
        row / 6 % 3,
        xml(name)
    )
}

pub(super) fn svg(class: &str, title: &str, (width, height): (f64, f64), content: &str) -> String {
    format!(
        "<svg class=\"{class}\" width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" role=\"img\" \
         aria-label=\"{}\">{content}</svg>",
        xml(title)
    )
}

/// A chart with two axes.
#[derive(Debug)]
pub(super) struct Chart {
    pub(super) x: Axis,
    pub(super) y: Axis,
    title: String,
    pub(super) content: String,
    /// The middles of its labels.
    labels: Vec<(f64, f64)>,
}

impl Chart {
    const SIZE: (f64, f64) = (560.0, 340.0);
    pub(super) const ACROSS: [f64; 2] = [56.0, 526.0];
    pub(super) const UP: [f64; 2] = [296.0, 56.0];

    pub(super) fn new(title: &str, (x, x_label): (Axis, &str), (y, y_label): (Axis, &str)) -> Self {
        let content = text((4.0, 17.0), "title", title)
            + &y.upright(y_label, Self::ACROSS)
            + &x.across(x_label, [Self::UP[1], Self::UP[0]]);
        Self { x, y, title: title.to_owned(), content, labels: Vec::new() }
    }

    pub(super) fn at(&self, (x, y): (f64, f64)) -> (f64, f64) {
        (self.x.at(x), self.y.at(y))
    }

    pub(super) fn curve(&self, points: impl Iterator<Item = (f64, f64)>) -> String {
        let steps: Vec<String> =
            points.map(|point| self.at(point)).map(|(x, y)| format!("{x:.1} {y:.1}")).collect();
        if steps.is_empty() {
            String::new()
        } else {
            path("curve", &format!("M{}", steps.join(" L")))
        }
    }

    /// The error bar of an estimate on the vertical axis; nothing if it has no interval.
    pub(super) fn bar_up(&self, x: f64, estimate: Estimate) -> String {
        if !estimate.half_width().is_finite() {
            return String::new();
        }
        let (low, high) = (self.y.at(estimate.low), self.y.at(estimate.high));
        path("bar", &format!("M{:.1} {low:.1} h6 m-3 0 V{high:.1} m-3 0 h6", self.x.at(x) - 3.0))
    }

    /// Puts the number of a row at the nearest free place beside a point, if there is one, with a line in its colour.
    pub(super) fn label(&mut self, (x, y): (f64, f64), row: usize) {
        // Curves come from the left, so that side is the last choice.
        let sides: [&[(f64, f64)]; 2] =
            [&[(0.8, -1.0), (1.3, 0.0), (0.8, 1.0)], &[(-0.8, -1.0), (-0.8, 1.0)]];
        let rings = sides.into_iter().flat_map(|ways| {
            (1..=5).flat_map(move |ring| ways.iter().map(move |way| (f64::from(ring), *way)))
        });
        let mut places = rings
            .map(|(ring, (right, down))| (ring, (x + 14.0 * ring * right, y + 14.0 * ring * down)));
        let is_free = |(_, (x, y)): &(f64, (f64, f64))| {
            (Self::ACROSS[0] + 10.0..Self::SIZE.0 - 12.0).contains(x)
                && (Self::UP[1] - 2.0..Self::UP[0] - 6.0).contains(y)
                && self
                    .labels
                    .iter()
                    .all(|other| (other.0 - x).abs() > 22.0 || (other.1 - y).abs() > 15.0)
        };
        let Some((ring, place)) = places.find(is_free) else { return };
        self.labels.push(place);
        // The line ends before the number.
        let share = 1.0 - 0.5 / ring;
        let line =
            format!("M{x:.1} {y:.1} l{:.1} {:.1}", share * (place.0 - x), share * (place.1 - y));
        self.content += &inked(row, "", &path("lead", &line));
        self.content += &text((place.0, place.1 + 4.0), "middle small", &(row + 1).to_string());
    }

    pub(super) fn finish(self) -> String {
        svg("chart", &self.title, Self::SIZE, &self.content)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ticks(values: &[f64]) -> String {
        let axis = Axis::of(values.iter().copied(), true, [0.0, 100.0]);
        assert!(values.iter().all(|value| (0.0..=100.0).contains(&axis.at(*value))));
        axis.ticks.into_iter().map(|(_, name)| name).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn ticks_are_round_and_cover_the_values() {
        assert_eq!(ticks(&[0.21, 0.7]), "0 0.2 0.4 0.6 0.8");
        assert_eq!(ticks(&[0.4, 23.0]), "0.3 1 3 10 30");
        assert_eq!(ticks(&[100.0, 51_200.0]), "100 1000 10k 100k");
        assert_eq!(ticks(&[0.0]), "0 0.2 0.4 0.6 0.8 1");
    }
}
