//! The headline: the result of a command in one line, which also determines the exit code.

use std::collections::BTreeSet;
use std::fmt;

use quorate_checker::Pass;
use quorate_workload::{Workload, unknown_settings};
use serde::{Deserialize, Serialize};

/// The end of a pass without faults.
pub const NO_FAULTS: &str = "; no faults were injected";

/// What follows a guarantee that relies on clocks.
pub(super) const IF_CLOCKS_AGREE: &str = " if clocks agree";

/// The kind of result.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Mark {
    /// The property was tested and holds.
    Holds,
    /// The property was violated.
    Violated,
    /// No violation could have been observed, or the budget ran out.
    Inconclusive,
}

impl Mark {
    /// The symbol at the start of the line.
    pub fn sign(self) -> char {
        match self {
            Self::Holds => '✓',
            Self::Violated => '✗',
            Self::Inconclusive => '?',
        }
    }
}

/// How a result stands. Every page takes its name and its colour from this.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    Passed,
    /// A violation that was expected.
    Expected,
    Failed,
    Inconclusive,
}

impl Standing {
    pub fn name(self) -> &'static str {
        match self {
            Self::Passed => "passed",
            Self::Expected => "expected",
            Self::Failed => "failed",
            Self::Inconclusive => "inconclusive",
        }
    }

    /// The class that colours it: green, amber or red.
    pub fn tone(self) -> &'static str {
        match self {
            Self::Passed => "good",
            Self::Expected | Self::Inconclusive => "open",
            Self::Failed => "bad",
        }
    }
}

/// The result in one line.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Headline {
    /// The kind of result.
    pub mark: Mark,
    /// The text without the symbol.
    pub text: String,
    /// Whether the result was expected; false if inconclusive.
    pub as_expected: bool,
}

impl Headline {
    /// A headline for a property that holds, which an assessment has concluded.
    pub fn passed(_: Pass, text: impl Into<String>) -> Self {
        Self { mark: Mark::Holds, text: text.into(), as_expected: true }
    }

    /// A headline for a success that says nothing about a test, such as an identical replay.
    pub fn holds(text: impl Into<String>) -> Self {
        Self { mark: Mark::Holds, text: text.into(), as_expected: true }
    }

    /// How the headline of a bug begins. It names the settings of the servers which the guarantee does not consider.
    pub fn accusation(workloads: &[Workload]) -> String {
        let systems = workloads.iter().filter_map(|workload| workload.real());
        let mut names: BTreeSet<String> = systems.flat_map(unknown_settings).collect();
        // A driver that retries, or reads in another mode, breaks the guarantee of a correct system.
        if workloads.iter().any(|it| it.client_program().is_some() && !it.has_declared_guarantee())
        {
            names.insert("the client program".to_owned());
        }
        if names.is_empty() {
            return "BUG".to_owned();
        }
        format!("BUG, or the effect of {}", Vec::from_iter(names).join(" or "))
    }

    /// A headline for a violation, which is a failure unless `as_expected`.
    pub fn violated(text: impl Into<String>, as_expected: bool) -> Self {
        Self { mark: Mark::Violated, text: text.into(), as_expected }
    }

    /// An inconclusive headline. `why` is a clause that follows "Inconclusive: ".
    pub fn inconclusive(why: impl fmt::Display) -> Self {
        let text = format!("Inconclusive: {why}");
        Self { mark: Mark::Inconclusive, text, as_expected: false }
    }

    /// The reason of an inconclusive result, as a clause.
    pub fn reason(&self) -> Option<&str> {
        self.text.strip_prefix("Inconclusive: ").filter(|_| self.mark == Mark::Inconclusive)
    }

    /// Whether the result was expected; `None` if inconclusive.
    pub fn met(&self) -> Option<bool> {
        (self.mark != Mark::Inconclusive).then_some(self.as_expected)
    }

    pub fn standing(&self) -> Standing {
        match (self.mark, self.as_expected) {
            (Mark::Inconclusive, _) => Standing::Inconclusive,
            (_, false) => Standing::Failed,
            (Mark::Holds, true) => Standing::Passed,
            (Mark::Violated, true) => Standing::Expected,
        }
    }

    /// The exit code: 0 as expected, 1 not as expected, 2 inconclusive.
    pub fn exit_code(&self) -> u8 {
        match self.mark {
            Mark::Inconclusive => 2,
            Mark::Holds | Mark::Violated => u8::from(!self.as_expected),
        }
    }
}

/// The headline of a result that has none.
impl Default for Headline {
    fn default() -> Self {
        Self::inconclusive("the result has no headline")
    }
}

impl fmt::Display for Headline {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.mark.sign(), self.text)
    }
}

#[cfg(test)]
mod tests {
    use quorate_workload::File;

    use super::*;

    #[test]
    #[expect(clippy::disallowed_methods, reason = "it is tested")]
    fn the_exit_code_follows_from_the_headline() {
        let cases = [
            (Headline::holds("Linearizable"), "✓ Linearizable", 0),
            (Headline::violated("Not linearizable", true), "✗ Not linearizable", 0),
            (Headline::violated("Not linearizable", false), "✗ Not linearizable", 1),
            (Headline::inconclusive("no read succeeded"), "? Inconclusive: no read succeeded", 2),
        ];
        for (headline, text, code) in cases {
            assert_eq!((headline.to_string().as_str(), headline.exit_code()), (text, code));
        }
    }

    #[test]
    fn an_accusation_names_the_settings_that_the_guarantee_does_not_consider() {
        let text = |name: &str| {
            let text = format!(
                "[system]\nname = \"postgresql\"\nsettings = {{ \"server.{name}\" = \"1\" }}"
            );
            let workload =
                File::parse("test.toml".as_ref(), &text).unwrap().resolve_to_run().unwrap();
            Headline::accusation(&[workload])
        };
        assert_eq!(text("fsync"), "BUG, or the effect of server.fsync");
        assert_eq!(text("shared_buffers"), "BUG");
    }
}
