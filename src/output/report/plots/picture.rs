//! Plots as SVG and PNG files, which show the same shapes.

use maud::html;

use super::{AxisUnit, Plot, epoch};
use crate::output::report::chart::svg::Picture;
use crate::output::report::chart::{
    Anchor, Axis, Colour, LETTER, Scale, Shape, Xy, name_within, tick_label,
};
use crate::output::report::trace::Trace;
use crate::support::escape;
use crate::support::time::{SECOND, show_duration};
use crate::support::wording::percent;

const SIZE: Xy = (960.0, 320.0);
/// The edges of the area with the data. Its right edge depends on the legend.
const LEFT: f64 = 88.0;
const TOP: f64 = 40.0;
const BOTTOM: f64 = 274.0;
/// The legend has room for names of at least the first length, so that the plots of a run usually line up.
const NAME_LENGTHS: (usize, usize) = (17, 40);
const LEGEND_LINE: f64 = 17.0;
const LEGEND_LINES_MAX: usize = 16;

/// The error if a plot cannot be drawn.
#[derive(Debug, thiserror::Error)]
#[error("cannot draw a plot: {0}")]
pub struct Undrawable(String);

impl Plot {
    /// The plot as an SVG document, with the faults of the trace shaded.
    ///
    /// # Errors
    /// None at present.
    pub fn svg(&self, trace: &Trace) -> Result<String, Undrawable> {
        let content = html! { @for shape in self.shapes(trace) { (shape) } };
        let label = format!("{} over time", self.title);
        Ok(Picture { class: "plot", label, size: SIZE, content }.file(""))
    }

    /// The plot as a PNG file, with the faults of the trace shaded.
    ///
    /// # Errors
    /// If the font cannot be read, or the picture cannot be encoded.
    #[cfg(feature = "png")]
    pub fn png(&self, trace: &Trace) -> Result<Vec<u8>, Undrawable> {
        crate::output::report::chart::bitmap::png(SIZE, &self.shapes(trace))
            .map_err(|error| Undrawable(error.to_string()))
    }

    fn shapes(&self, trace: &Trace) -> Vec<Shape> {
        let (right, legend) = self.legend();
        let (x, x_name) = time_axis(trace);
        let (x, y) = (x.placed([LEFT, right]), self.axis().placed([BOTTOM, TOP]));
        let epoch = epoch(trace);
        let across = |time: i64| x.at(time.saturating_sub(epoch) as f64);
        let mut shapes = vec![Shape::Text {
            at: (LEFT, 24.0),
            anchor: Anchor::Start,
            text: self.title.to_owned(),
            size: 15.0,
            colour: Colour::Text,
        }];
        shapes.extend(y.upright([LEFT, right]));
        // Grid lines for the time would look like short faults, so there are only ticks.
        shapes.extend(x.across(x_name, [BOTTOM - 4.0, BOTTOM]));
        shapes.extend(trace.faults.iter().map(|span| Shape::Rectangle {
            corner: (across(span.from), TOP),
            size: ((across(span.to) - across(span.from)).max(1.0), BOTTOM - TOP),
            colour: Colour::Fault,
            opacity: 0.16,
        }));
        let places = |points: &[(i64, Option<f64>)]| -> Vec<Xy> {
            points
                .iter()
                .filter_map(|(time, value)| Some((across(*time), y.at((*value)?))))
                .collect()
        };
        for (number, series) in self.series.iter().enumerate() {
            let colour = self.colour(number);
            if series.is_line {
                let pieces = series.points.split(|(_, value)| value.is_none());
                let line = |piece| Shape::Line { points: places(piece), width: 1.8, colour };
                shapes.extend(pieces.filter(|piece| !piece.is_empty()).map(line));
            } else {
                let centres = places(&series.points);
                shapes.push(Shape::Dots { centres, radius: 1.8, colour, opacity: 0.6 });
            }
        }
        shapes.extend(legend);
        shapes
    }

    /// The right edge of the data, and the legend beside it.
    fn legend(&self) -> (f64, Vec<Shape>) {
        let (least, most) = NAME_LENGTHS;
        let is_cut = self.series.len() > LEGEND_LINES_MAX;
        let names: Vec<String> = (self.series.iter())
            .take(LEGEND_LINES_MAX - usize::from(is_cut))
            .map(|series| name_within(&escape::line(&series.name), most))
            .collect();
        let longest = names.iter().map(|name| name.chars().count()).fold(least, usize::max);
        let left = (SIZE.0 - longest as f64 * LETTER).floor();
        let baseline = |line: usize| TOP + 10.0 + LEGEND_LINE * line as f64;
        let mut shapes = Vec::new();
        for (line, name) in names.iter().enumerate() {
            let (corner, colour) = ((left - 18.0, baseline(line) - 7.0), self.colour(line));
            shapes.push(Shape::Rectangle { corner, size: (12.0, 6.0), colour, opacity: 1.0 });
            shapes.push(Shape::note((left, baseline(line)), Anchor::Start, name));
        }
        if is_cut {
            let more = format!("and {} more", self.series.len() - names.len());
            shapes.push(Shape::note((left, baseline(names.len())), Anchor::Start, &more));
        }
        (left - 34.0, shapes)
    }

    /// The colour of the series with this index, in files and in the page.
    pub(super) fn colour(&self, number: usize) -> Colour {
        let series = &self.series[number];
        if series.stands_out && series.outcome.is_none() {
            return Colour::Info;
        }
        let alike = self.series[..number].iter().filter(|other| other.outcome == series.outcome);
        Colour::of_series(series.outcome, alike.count())
    }

    /// The vertical axis, in files and in the page.
    pub(super) fn axis(&self) -> Axis {
        let points = self.series.iter().flat_map(|series| &series.points);
        let values: Vec<f64> = points.filter_map(|(_, value)| *value).collect();
        let axis = match self.unit {
            AxisUnit::Share => Axis::covering(&[1.0], Scale::Linear),
            AxisUnit::Nanos => Axis::covering(&values, Scale::Logarithmic),
            AxisUnit::PerSecond => Axis::covering(&values, Scale::Linear),
            AxisUnit::BytesPerSecond | AxisUnit::Count | AxisUnit::Offset => {
                Axis::covering(&values, Scale::Whole)
            }
        };
        axis.labelled(&|value| self.unit.label(value))
    }
}

/// The horizontal axis, which counts from the epoch of the trace, and its name.
fn time_axis(trace: &Trace) -> (Axis, &'static str) {
    let first = trace.operations.first().map_or(0, |operation| operation.from);
    let [from, to] = [first, trace.end].map(|time| time.saturating_sub(epoch(trace)));
    // Labels have many digits if a run is short compared to the time at which it starts.
    let steps = if from.unsigned_abs() / 10_000 > to.abs_diff(from) { 4 } else { 12 };
    let axis = Axis::between(from, to, steps);
    if !trace.has_times {
        return (axis, "events");
    }
    let name = if epoch(trace) == 0 { "seconds" } else { "seconds since the first operation" };
    (axis.labelled(&|time| (time / SECOND as f64).to_string()), name)
}

impl AxisUnit {
    /// The label of a tick.
    fn label(self, value: f64) -> String {
        match self {
            Self::PerSecond => format!("{}/s", tick_label(value)),
            Self::BytesPerSecond if value >= 1e6 => format!("{:.1} MB/s", value / 1e6),
            Self::BytesPerSecond if value >= 1e4 => format!("{:.0} kB/s", value / 1e3),
            Self::BytesPerSecond => format!("{value:.0} B/s"),
            Self::Share => percent(value, 0),
            Self::Count => tick_label(value),
            Self::Nanos | Self::Offset => {
                let sign = if value < 0.0 { "−" } else { "" };
                format!("{sign}{}", show_duration(value.abs().round() as u64))
            }
        }
    }
}
