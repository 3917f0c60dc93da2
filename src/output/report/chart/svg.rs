//! Elements of SVG that get their looks from a class, and whole pictures.
//!
//! A picture in a file of its own is read as XML, but `maud` writes HTML. So every element needs its braces, even if
//! they are empty, and every attribute needs a value.

use std::fmt;

use maud::{Markup, html};
use quorate_harness::support::escape;

use super::{Colour, Xy, dark_style};

const NAMESPACE: &str = "http://www.w3.org/2000/svg";
const FONT: &str = "system-ui, 'DejaVu Sans', sans-serif";

/// A coordinate or a length, which is written to a tenth of a pixel.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Px(pub(crate) f64);

impl fmt::Display for Px {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Adding zero turns -0 into 0.
        write!(f, "{}", (self.0 * 10.0).round() / 10.0 + 0.0)
    }
}

/// The steps of a path through these points.
pub(crate) fn steps(points: &[Xy]) -> String {
    let step = |(place, (x, y)): (usize, &Xy)| {
        format!("{}{} {}", if place == 0 { 'M' } else { 'L' }, Px(*x), Px(*y))
    };
    // Browsers do not draw the ends of a path that only moves.
    let end = if points.len() == 1 { "h0" } else { "" };
    points.iter().enumerate().map(step).collect::<String>() + end
}

fn unless_empty(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

pub(crate) fn text(class: &str, (x, y): Xy, text: &str) -> Markup {
    html! { text class=[unless_empty(class)] x=(Px(x)) y=(Px(y)) { (text) } }
}

pub(crate) fn path(class: &str, steps: &str) -> Markup {
    html! { path class=[unless_empty(class)] d=(steps) {} }
}

pub(crate) fn line(class: &str, (x1, y1): Xy, (x2, y2): Xy) -> Markup {
    html! { line class=[unless_empty(class)] x1=(Px(x1)) y1=(Px(y1)) x2=(Px(x2)) y2=(Px(y2)) {} }
}

pub(crate) fn circle(class: &str, (x, y): Xy, radius: f64) -> Markup {
    html! { circle class=[unless_empty(class)] cx=(Px(x)) cy=(Px(y)) r=(Px(radius)) {} }
}

/// A rectangle whose corners have this radius.
pub(crate) fn rect(class: &str, (x, y): Xy, (width, height): Xy, radius: u8) -> Markup {
    html! {
        rect class=[unless_empty(class)] x=(Px(x)) y=(Px(y)) width=(Px(width)) height=(Px(height))
            rx=[(radius > 0).then_some(radius)] {}
    }
}

/// Two diagonals that reach this far to each side.
pub(crate) fn cross((x, y): Xy, reach: f64) -> Markup {
    let diagonal = |down: f64| steps(&[(x - reach, y - down), (x + reach, y + down)]);
    path("cross", &(diagonal(reach) + &diagonal(-reach)))
}

/// Moves the origin of some elements.
pub(crate) fn moved((x, y): Xy, content: &Markup) -> Markup {
    html! { g transform={ "translate(" (Px(x)) " " (Px(y)) ")" } { (content) } "\n" }
}

/// A whole picture.
#[derive(Debug)]
pub(crate) struct Picture {
    pub(crate) class: &'static str,
    /// What it shows, for those who cannot see it.
    pub(crate) label: String,
    pub(crate) size: Xy,
    pub(crate) content: Markup,
}

impl Picture {
    /// The picture for a page that has its style sheet.
    pub(crate) fn element(&self) -> Markup {
        self.root(None, None)
    }

    /// The same with its namespace, which only a reader of XML needs.
    pub(crate) fn xml_element(&self) -> Markup {
        self.root(Some(NAMESPACE), None)
    }

    /// `font` applies unless a style sheet names another one.
    fn root(&self, namespace: Option<&str>, font: Option<&str>) -> Markup {
        let (width, height) = (self.size.0.round(), self.size.1.round());
        html! {
            svg xmlns=[namespace] class=(self.class) viewBox={ "0 0 " (width) " " (height) }
                width=(width) height=(height) font-family=[font] role="img" aria-label=(self.label) { (self.content) }
        }
    }

    /// The picture as a file, on a background. It follows the reader's preference for light or dark.
    pub(crate) fn file(self, style: &str) -> String {
        let content = html! {
            rect width="100%" height="100%" fill=(Colour::Surface.light()) {} "\n"
            (self.content)
        };
        let content = html! { "\n" style { "\n" (style) (dark_style(&content.0)) } "\n" (content) };
        let file = Self { content, ..self }.root(Some(NAMESPACE), Some(FONT));
        // XML forbids most control characters, which `maud` lets through.
        escape::terminal(&file.0).into_owned() + "\n"
    }
}
