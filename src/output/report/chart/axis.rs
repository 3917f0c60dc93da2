//! Axes: round ticks, their labels, and the place of a value.

use super::{Anchor, Colour, Shape};

/// An axis that covers values is divided into about this many steps.
const STEPS: f64 = 5.0;
/// A logarithmic axis skips powers of ten if it would have more steps than this.
const DECADES_MAX: f64 = 7.0;
/// Larger values count as this one, and smaller ones as its reciprocal, so that no tick overflows.
const VALUE_MAX: f64 = 1e30;

/// How the values of an axis are spaced.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Scale {
    Linear,
    /// Linear, with ticks only at whole numbers.
    Whole,
    Logarithmic,
}

impl Scale {
    /// A number that is proportional to the distance of a value along the axis.
    pub(crate) fn position(self, value: f64) -> f64 {
        if self == Self::Logarithmic { libm::log10(value) } else { value }
    }

    /// The smallest step of 1, 2 or 5 times a power of ten of which `count` cover a span.
    fn step(self, span: f64, count: f64) -> f64 {
        let rough = (span / count).max(if self == Self::Whole { 1.0 } else { VALUE_MAX.recip() });
        let decade = libm::pow(10.0, libm::log10(rough).floor());
        let steps = [1.0, 2.0, 5.0].map(|factor| factor * decade);
        steps.into_iter().find(|step| *step >= rough).unwrap_or(10.0 * decade)
    }
}

/// Maps values to pixels.
#[derive(Debug, Clone)]
pub(crate) struct Axis {
    pub(crate) scale: Scale,
    /// The values at its ends.
    pub(crate) range: [f64; 2],
    /// Values and their labels, in ascending order.
    pub(crate) ticks: Vec<(f64, String)>,
    /// Where its ends are.
    pixels: [f64; 2],
}

/// The usual label of a tick, such as `0.2` or `50k`.
pub(crate) fn tick_label(value: f64) -> String {
    match value {
        1e6.. => format!("{}M", value / 1e6),
        1e4.. => format!("{}k", value / 1e3),
        _ => format!("{}", (value * 1e6).round() / 1e6),
    }
}

/// The least and the greatest of the values that a scale can show.
fn extremes(values: &[f64], scale: Scale) -> Option<[f64; 2]> {
    let is_logarithmic = scale == Scale::Logarithmic;
    let lowest = if is_logarithmic { VALUE_MAX.recip() } else { -VALUE_MAX };
    let shown =
        values.iter().filter(|value| value.is_finite() && (**value > 0.0 || !is_logarithmic));
    let shown = shown.map(|value| value.clamp(lowest, VALUE_MAX));
    Some([shown.clone().reduce(f64::min)?, shown.reduce(f64::max)?])
}

fn multiples(step: f64, first: f64, last: f64) -> Vec<f64> {
    (first as i64..=last as i64).map(|count| count as f64 * step).collect()
}

/// Powers of ten around two positive values, and their triples if there are few.
fn logarithmic_ticks(least: f64, most: f64) -> Vec<f64> {
    let (low, high) = (libm::log10(least).floor(), libm::log10(most).ceil());
    let stride = ((high - low) / DECADES_MAX).ceil().max(1.0);
    let factors: &[f64] = if most > 300.0 * least { &[1.0] } else { &[1.0, 3.0] };
    let powers = multiples(stride, (low / stride).floor() - 1.0, (high / stride).ceil() + 1.0);
    let all: Vec<f64> = (powers.into_iter())
        .flat_map(|power| factors.iter().map(move |factor| factor * libm::pow(10.0, power)))
        .collect();
    let first = all.partition_point(|tick| *tick <= least) - 1;
    // A single value that is itself a tick still needs a second one.
    all[first..=all.partition_point(|tick| *tick < most).max(first + 1)].to_vec()
}

impl Axis {
    /// One that covers the values and ends at round ticks. Unless it is logarithmic, it includes 0.
    pub(crate) fn covering(values: &[f64], scale: Scale) -> Self {
        let extremes = extremes(values, scale);
        let ticks = if scale == Scale::Logarithmic {
            let [least, most] = extremes.unwrap_or([1.0, 10.0]);
            logarithmic_ticks(least, most)
        } else {
            let [least, most] =
                extremes.filter(|[least, most]| *least < 0.0 || *most > 0.0).unwrap_or([0.0, 1.0]);
            let (least, most) = (least.min(0.0), most.max(0.0));
            let step = scale.step(most - least, STEPS);
            multiples(step, (least / step).floor(), (most / step).ceil())
        };
        Self::new(scale, [ticks[0], ticks[ticks.len() - 1]], ticks)
    }

    /// Like [`Self::covering`]: logarithmic if the values span more than a factor of ten, and otherwise linear.
    pub(crate) fn suiting(values: &[f64]) -> Self {
        let is_wide =
            extremes(values, Scale::Logarithmic).is_some_and(|[least, most]| most > 10.0 * least);
        Self::covering(values, if is_wide { Scale::Logarithmic } else { Scale::Linear })
    }

    /// One that ends exactly at two whole numbers, with round ticks that divide it into at most `steps`.
    pub(crate) fn between(from: i64, to: i64, steps: u32) -> Self {
        let (from, to) = (from as f64, to.max(from.saturating_add(1)) as f64);
        let step = Scale::Whole.step(to - from, steps.into());
        let ticks = multiples(step, (from / step).ceil(), (to / step).floor());
        Self::new(Scale::Whole, [from, to], ticks)
    }

    fn new(scale: Scale, range: [f64; 2], ticks: Vec<f64>) -> Self {
        let ticks = ticks.into_iter().map(|value| (value, tick_label(value))).collect();
        Self { scale, range, ticks, pixels: [0.0, 1.0] }
    }

    /// The same with other labels.
    pub(crate) fn labelled(mut self, label: &dyn Fn(f64) -> String) -> Self {
        self.ticks.iter_mut().for_each(|(value, text)| *text = label(*value));
        self
    }

    /// The same with its ends at these pixels.
    pub(crate) fn placed(self, pixels: [f64; 2]) -> Self {
        Self { pixels, ..self }
    }

    /// The place of a value, or of the end that it lies beyond.
    pub(crate) fn at(&self, value: f64) -> f64 {
        let [from, to] = self.range.map(|end| self.scale.position(end));
        let share = (self.scale.position(value) - from) / (to - from);
        // That is not a number for a negative value on a logarithmic scale.
        let share = if share.is_nan() { 0.0 } else { share.clamp(0.0, 1.0) };
        self.pixels[0] + share * (self.pixels[1] - self.pixels[0])
    }

    /// Its grid lines between two heights, with the ticks and its name below them.
    pub(crate) fn across(&self, name: &str, [top, bottom]: [f64; 2]) -> Vec<Shape> {
        let [left, right] = self.pixels;
        let mut shapes = Vec::new();
        for (value, label) in &self.ticks {
            let x = self.at(*value);
            shapes.push(Shape::rule((x, top), (x, bottom), Colour::Grid));
            shapes.push(Shape::note((x, bottom + 17.0), Anchor::Middle, label));
        }
        shapes.push(Shape::rule((left, bottom), (right, bottom), Colour::Muted));
        shapes.push(Shape::note((left.midpoint(right), bottom + 36.0), Anchor::Middle, name));
        shapes
    }

    /// Its grid lines between two sides, with the ticks on the left.
    pub(crate) fn upright(&self, [left, right]: [f64; 2]) -> Vec<Shape> {
        let tick = |(value, label): &(f64, String)| {
            let y = self.at(*value);
            [
                Shape::rule((left, y), (right, y), Colour::Grid),
                Shape::note((left - 7.0, y + 4.0), Anchor::End, label),
            ]
        };
        self.ticks.iter().flat_map(tick).collect()
    }
}
