//! Lines between lanes, as SVG.

use maud::{Markup, html};

use crate::report::chart::Xy;
use crate::report::chart::svg::{line, path, steps};

#[derive(Debug, Clone, Copy)]
pub(super) struct Line {
    pub(super) from: Xy,
    pub(super) to: Xy,
}

impl Line {
    /// The point at this share of its length.
    pub(super) fn at(self, share: f64) -> Xy {
        let between = |from: f64, to: f64| from + (to - from) * share;
        (between(self.from.0, self.to.0), between(self.from.1, self.to.1))
    }

    /// The unit vector at a right angle to it.
    pub(super) fn normal(self) -> Xy {
        let (dx, dy) = (self.to.0 - self.from.0, self.to.1 - self.from.1);
        let length = libm::sqrt(dx * dx + dy * dy).max(1e-6);
        (dy / length, -dx / length)
    }

    /// Without a head.
    pub(super) fn plain(self) -> Markup {
        line("", self.from, self.to)
    }

    pub(super) fn arrow(self) -> Markup {
        const HEAD: f64 = 8.0;
        let (dx, dy) = (self.to.0 - self.from.0, self.to.1 - self.from.1);
        let length = libm::sqrt(dx * dx + dy * dy).max(1e-6);
        let (ux, uy) = (dx / length * HEAD, dy / length * HEAD);
        let (x, y) = self.to;
        let (left, right) =
            ((x - ux - uy * 0.45, y - uy + ux * 0.45), (x - ux + uy * 0.45, y - uy - ux * 0.45));
        html! { (line("", self.from, self.to)) (path("", &(steps(&[self.to, left, right]) + "Z"))) }
    }
}
