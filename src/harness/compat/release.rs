//! Which release a program was written against. Where releases contradict each other, no behaviour suits all, and the
//! environment variable `QUORATE_COMPAT` chooses. `docs/upgrading.md` lists what it changes.

use std::sync::LazyLock;

use crate::support::wording::list;

const VARIABLE: &str = "QUORATE_COMPAT";

/// A release, the oldest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Release {
    /// dff405d.
    First,
    /// 7e51d23.
    Second,
    /// 6f2761d, or 0.2.0.
    Third,
    /// a3ca010.
    Fourth,
    /// 5447476.
    Fifth,
    /// ccf41c1, or 0.3.0.
    Sixth,
    /// This one, which is the default.
    Current,
}

static ASKED: LazyLock<Result<Release, String>> = LazyLock::new(|| {
    Release::parse(&std::env::var_os(VARIABLE).unwrap_or_default().to_string_lossy())
});

impl Release {
    const ALL: [Self; 6] =
        [Self::First, Self::Second, Self::Third, Self::Fourth, Self::Fifth, Self::Sixth];

    fn commit(self) -> &'static str {
        match self {
            Self::First => "dff405d",
            Self::Second => "7e51d23",
            Self::Third => "6f2761d",
            Self::Fourth => "a3ca010",
            Self::Fifth => "5447476",
            Self::Sixth => "ccf41c1",
            Self::Current => "",
        }
    }

    fn parse(name: &str) -> Result<Self, String> {
        if name.is_empty() {
            return Ok(Self::Current);
        }
        Self::ALL.into_iter().find(|release| release.commit() == name).ok_or_else(|| {
            format!("{VARIABLE}: found `{name}`; expected {}", list(&Self::ALL.map(Self::commit)))
        })
    }

    /// Fails if the environment names no release. Every command calls this before it does anything.
    pub fn check_asked() -> Result<(), String> {
        ASKED.clone().map(drop)
    }

    /// The release whose behaviour the environment asks for.
    pub fn asked() -> Self {
        *ASKED.as_ref().unwrap_or(&Self::Current)
    }
}

/// Whether the environment asks for the behaviour of a release before 0.2.0.
pub fn before_0_2() -> bool {
    Release::asked() < Release::Third
}
