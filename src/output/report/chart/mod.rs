//! What all charts and pictures share: axes, colours, and the way to write them as SVG or PNG.
//!
//! A chart that is also saved as PNG is a list of [`Shape`]s, and so are the axes of every chart. Everything else is
//! written with the elements of [`svg`], and gets its colours from a style sheet.

mod axis;
#[cfg(feature = "png")]
pub(super) mod bitmap;
mod colour;
mod shape;
pub(super) mod svg;

pub(super) use axis::{Axis, Scale, tick_label};
pub(super) use colour::{Colour, THEME, dark_style, places};
pub(super) use shape::{Anchor, Shape};

/// Pixels from the left and from the top, or a width and a height.
pub(super) type Xy = (f64, f64);

/// An upper bound of the mean width of a character, in pixels.
pub(super) const LETTER: f64 = 7.8;

/// A name of at most this many characters. It loses its start, since the names in one chart differ at their ends.
pub(super) fn name_within(name: &str, most: usize) -> String {
    match name.chars().count().checked_sub(most) {
        Some(excess @ 1..) => format!("…{}", name.chars().skip(excess + 1).collect::<String>()),
        _ => name.to_owned(),
    }
}

#[cfg(test)]
pub(super) mod tests;
