//! The frame and the marks of the charts of a comparison. Their looks are in `heat.css`.

use maud::{Markup, html};

use crate::campaigns::statistics::Estimate;
use crate::output::report::chart::svg::{Picture, Px, circle, line, path, steps, text};
use crate::output::report::chart::{Axis, Colour, Xy};

pub(super) fn dot(at: Xy, is_filled: bool) -> Markup {
    circle(if is_filled { "dot" } else { "dot hollow" }, at, 3.5)
}

/// The error bar of an estimate on a horizontal axis; nothing if it has no interval.
pub(super) fn bar_across(axis: &Axis, estimate: Estimate, y: f64) -> Markup {
    let (low, high) = (Px(axis.at(estimate.low)), Px(axis.at(estimate.high)));
    let steps = format!("M{low} {} v6 m0 -3 H{high} m0 -3 v6", Px(y - 3.0));
    html! { @if estimate.half_width().is_finite() { (path("bar", &steps)) } }
}

/// The marks of a configuration, in its colour, with its name for whoever points at them.
pub(super) fn inked(row: usize, name: &str, marks: &Markup) -> Markup {
    // Configurations with the same colour have different dashes.
    let (colour, dash) = (Colour::of_configuration(row), row / Colour::SERIES_COUNT % 3);
    html! { g class={ "dash-" (dash) } style={ "--ink:var(--" (colour.name()) ")" } { title { (name) } (marks) } }
}

/// A chart with two axes.
#[derive(Debug)]
pub(super) struct Chart {
    pub(super) x: Axis,
    y: Axis,
    title: String,
    parts: Vec<Markup>,
    /// The middles of its labels.
    labels: Vec<Xy>,
}

impl Chart {
    const SIZE: Xy = (560.0, 340.0);
    const ACROSS: [f64; 2] = [56.0, 526.0];
    const UP: [f64; 2] = [296.0, 56.0];

    pub(super) fn new(title: &str, (x, x_name): (&Axis, &str), (y, y_name): (&Axis, &str)) -> Self {
        let (x, y) = (x.clone().placed(Self::ACROSS), y.clone().placed(Self::UP));
        let [bottom, top] = Self::UP;
        let frame = html! {
            (text("title", (4.0, 17.0), title))
            (text("soft", (4.0, top - 14.0), y_name))
            @for shape in y.upright(Self::ACROSS) { (shape) }
            @for shape in x.across(x_name, [top, bottom]) { (shape) }
        };
        Self { x, y, title: title.to_owned(), parts: vec![frame], labels: Vec::new() }
    }

    pub(super) fn at(&self, (x, y): (f64, f64)) -> Xy {
        (self.x.at(x), self.y.at(y))
    }

    /// Adds a dashed line at this value of the vertical axis.
    pub(super) fn add_limit(&mut self, value: f64) {
        let ([left, right], y) = (Self::ACROSS, self.y.at(value));
        self.parts.push(line("limit", (left, y), (right, y)));
    }

    /// Adds the marks of a configuration, and its number beside the last of its points.
    pub(super) fn add(&mut self, row: usize, name: &str, marks: &Markup, last: Option<(f64, f64)>) {
        self.parts.push(inked(row, name, marks));
        if let Some(last) = last {
            self.label(self.at(last), row);
        }
    }

    pub(super) fn curve(&self, points: impl Iterator<Item = (f64, f64)>) -> Markup {
        let places: Vec<Xy> = points.map(|point| self.at(point)).collect();
        html! { @if !places.is_empty() { (path("curve", &steps(&places))) } }
    }

    /// The error bar of an estimate on the vertical axis; nothing if it has no interval.
    pub(super) fn bar_up(&self, x: f64, estimate: Estimate) -> Markup {
        let (low, high) = (Px(self.y.at(estimate.low)), Px(self.y.at(estimate.high)));
        let steps = format!("M{} {low} h6 m-3 0 V{high} m-3 0 h6", Px(self.x.at(x) - 3.0));
        html! { @if estimate.half_width().is_finite() { (path("bar", &steps)) } }
    }

    /// Puts the number of a row at the nearest free place beside a point, if there is one, with a line in its colour.
    fn label(&mut self, (x, y): Xy, row: usize) {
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
        let end = (x + share * (place.0 - x), y + share * (place.1 - y));
        self.parts.push(inked(row, "", &line("lead", (x, y), end)));
        self.parts.push(text("middle small", (place.0, place.1 + 4.0), &(row + 1).to_string()));
    }

    pub(super) fn finish(self) -> Markup {
        let content = html! { @for part in &self.parts { (part) } };
        Picture { class: "chart", label: self.title, size: Self::SIZE, content }.element()
    }
}
