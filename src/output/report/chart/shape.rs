//! The parts of a chart that both SVG and PNG can show.

use maud::{Markup, Render, html};

use super::svg::{Px, steps};
use super::{Colour, Xy};

/// Which point of its baseline a text is placed by.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Anchor {
    Start,
    Middle,
    End,
}

/// Later shapes cover earlier ones.
#[derive(Debug, Clone, PartialEq)]
pub(crate) enum Shape {
    Rectangle {
        corner: Xy,
        size: Xy,
        colour: Colour,
        opacity: f64,
    },
    /// Its ends are round, so that a single point shows, too.
    Line {
        points: Vec<Xy>,
        width: f64,
        colour: Colour,
    },
    Dots {
        centres: Vec<Xy>,
        radius: f64,
        colour: Colour,
        opacity: f64,
    },
    Text {
        at: Xy,
        anchor: Anchor,
        text: String,
        size: f64,
        colour: Colour,
    },
}

impl Shape {
    /// A thin line, through the middle of pixels so that it is sharp.
    pub(crate) fn rule(from: Xy, to: Xy, colour: Colour) -> Self {
        let points = [from, to].map(|(x, y)| (x.floor() + 0.5, y.floor() + 0.5)).into();
        Self::Line { points, width: 1.0, colour }
    }

    /// A small text, such as the label of a tick.
    pub(crate) fn note(at: Xy, anchor: Anchor, text: &str) -> Self {
        Self::Text { at, anchor, text: text.to_owned(), size: 12.0, colour: Colour::Muted }
    }
}

impl Render for Shape {
    fn render(&self) -> Markup {
        html! {
            @match self {
                Self::Rectangle { corner, size, colour, opacity } => {
                    rect x=(Px(corner.0)) y=(Px(corner.1)) width=(Px(size.0)) height=(Px(size.1))
                        fill=(colour.light()) opacity=[(*opacity < 1.0).then_some(opacity)] {}
                }
                Self::Line { points, width, colour } => {
                    path d=(steps(points)) fill="none" stroke=(colour.light()) stroke-width=(width)
                        stroke-linecap="round" stroke-linejoin="round" {}
                }
                Self::Dots { centres, radius, colour, opacity } => {
                    g fill=(colour.light()) fill-opacity=(opacity) {
                        @for (x, y) in centres { circle cx=(Px(*x)) cy=(Px(*y)) r=(radius) {} }
                    }
                }
                Self::Text { at, anchor, text, size, colour } => {
                    @let anchor = match anchor {
                        Anchor::Start => None,
                        Anchor::Middle => Some("middle"),
                        Anchor::End => Some("end"),
                    };
                    text x=(Px(at.0)) y=(Px(at.1)) text-anchor=[anchor] font-size=(size)
                        fill=(colour.light()) { (text) }
                }
            }
            "\n"
        }
    }
}
