//! The palette. Its values are only written down in `style/theme.css`, from which pages take them, too.

use quorate_checker::Outcome;

/// The style sheet that defines all colours: first the light ones, and then the dark ones.
pub(crate) const THEME: &str = include_str!("../style/theme.css");

/// A colour of charts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Colour {
    Surface,
    Text,
    Muted,
    Grid,
    /// The shade over the time of a fault.
    Fault,
    /// Operations that failed.
    Fail,
    /// Operations whose outcome is unknown, and whatever else stands out.
    Info,
    /// The colours of series that have no meaning of their own.
    Blue,
    Sky,
    Green,
    Purple,
    Olive,
    Grey,
}

impl Colour {
    pub(super) const ALL: [Self; 13] = {
        use Colour::{Blue, Fail, Fault, Green, Grey, Grid, Info, Muted};
        use Colour::{Olive, Purple, Sky, Surface, Text};
        [Surface, Text, Muted, Grid, Fault, Fail, Info, Blue, Sky, Green, Purple, Olive, Grey]
    };
    const SERIES: [Self; 6] =
        [Self::Blue, Self::Sky, Self::Green, Self::Purple, Self::Olive, Self::Grey];
    /// After this many series, their colours repeat.
    pub(crate) const SERIES_COUNT: usize = Self::SERIES.len();

    /// That of a series of a run. `place` counts the earlier series with the same outcome.
    pub(crate) fn of_series(outcome: Option<Outcome>, place: usize) -> Self {
        match outcome {
            Some(Outcome::Ok) | None => Self::SERIES[place % Self::SERIES_COUNT],
            Some(Outcome::Info) => Self::Info,
            Some(Outcome::Fail) => Self::Fail,
        }
    }

    /// That of a configuration in a comparison. No outcome is shown there, so orange can replace the second blue.
    pub(crate) fn of_configuration(row: usize) -> Self {
        match Self::of_series(None, row) {
            Self::Sky => Self::Info,
            colour => colour,
        }
    }

    /// The name of its variable in the theme.
    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Surface => "surface",
            Self::Text => "text",
            Self::Muted => "muted",
            Self::Grid => "line",
            Self::Fault => "fault",
            Self::Fail => "fail",
            Self::Info => "info",
            Self::Blue => "line-1",
            Self::Sky => "line-2",
            Self::Green => "line-3",
            Self::Purple => "line-4",
            Self::Olive => "line-5",
            Self::Grey => "line-6",
        }
    }

    /// Its value on a light page, as `#rrggbb`.
    pub(super) fn light(self) -> &'static str {
        self.definition(0)
    }

    pub(super) fn dark(self) -> &'static str {
        self.definition(1)
    }

    fn definition(self, place: usize) -> &'static str {
        let start = format!("--{}: ", self.name());
        let rest =
            THEME.split(&start).nth(place + 1).expect("the theme defines every colour twice");
        &rest[.."#rrggbb".len()]
    }
}

/// The style sheet that darkens the shapes in some markup.
///
/// Shapes have their light colours as attributes, so that they also show where style sheets are blocked or have no
/// variables, as in many converters and servers of CI artifacts.
pub(crate) fn dark_style(markup: &str) -> String {
    let mut rules = String::new();
    for colour in Colour::ALL {
        let (light, dark) = (colour.light(), colour.dark());
        for property in ["fill", "stroke"] {
            if markup.contains(&format!("{property}=\"{light}\"")) {
                rules += &format!("  [{property}='{light}'] {{ {property}: {dark}; }}\n");
            }
        }
    }
    format!("@media (prefers-color-scheme: dark) {{\n{rules}}}\n")
}
