//! The end of an answer: its headline again if that has scrolled away, and one command that helps with a bad one.

mod gate;
mod runs;

use std::fmt::Display;
use std::path::Path;

use quorate_harness::support::escape;
use quorate_output::report::{Screen, continued_command, entry};
use quorate_runs::judge::Headline;
use tracing::subscriber::{NoSubscriber, with_default};

use super::terminal;
use super::vocabulary::Retyped;

pub(super) use self::gate::{for_files, for_gate, for_remedy, for_requirements, for_zones};
pub(super) use self::runs::{Tested, for_budget};

/// The lines of a small terminal, apart from the prompt.
const SMALL_SCREEN: usize = 23;

/// A command, and what it achieves.
#[derive(Debug, Clone)]
pub(super) struct Next {
    purpose: String,
    command: String,
}

impl Next {
    pub(super) fn new(purpose: impl Into<String>, command: impl Display) -> Self {
        Self { purpose: purpose.into(), command: command.to_string() }
    }

    /// The report of a run that has failed.
    pub(super) fn page(run: &Path) -> Self {
        Self::new(
            "This shows the faults and the operations around the failure",
            format!("quorate report {} --open", escape::shell_path(run)),
        )
    }

    pub(super) fn text(&self) -> String {
        let mut text = String::new();
        entry(&mut text, "next", &format!("{}:", escape::line(&self.purpose)));
        continued_command(&mut text, &self.command);
        text
    }

    /// `None` if the options are refused.
    pub(super) fn checked(purpose: impl Into<String>, line: &Retyped) -> Option<Self> {
        line.parsed().map(|_| Self::new(purpose, line))
    }
}

/// An answer that leaves room on its screen for the next command, unless it `is_detailed`.
pub(super) fn on_screen(answer: &Screen, is_detailed: bool, next: Option<Next>) -> String {
    let advice = next.map(|next| format!("\n{}", next.text())).unwrap_or_default();
    shortened(answer, is_detailed, &advice) + &advice
}

fn shortened(answer: &Screen, is_detailed: bool, end: &str) -> String {
    match terminal::lines().filter(|_| !is_detailed) {
        Some(lines) => answer.fitted(lines.saturating_sub(end.lines().count())),
        None => answer.whole(),
    }
}

/// A text with its end. `next` gets the user's command line, unless the result is as expected.
pub(super) fn ended(
    text: String,
    headline: &Headline,
    next: impl FnOnce(Retyped) -> Option<Next>,
) -> String {
    ended_on_screen(&text.into(), true, headline, next)
}

/// The same for a text that can be shortened.
pub(super) fn ended_on_screen(
    answer: &Screen,
    is_detailed: bool,
    headline: &Headline,
    next: impl FnOnce(Retyped) -> Option<Next>,
) -> String {
    let mut advice = String::new();
    // The warnings of the commands that are tried are not about this one.
    if headline.exit_code() != 0
        && let Some(next) = with_default(NoSubscriber::new(), || next(Retyped::own()?))
    {
        advice = format!("\n{}", next.text());
    }
    let text = shortened(answer, is_detailed, &advice);
    let mut again = "\n".to_owned();
    entry(&mut again, "result", &escape::line(&headline.to_string()));
    let once = format!("{text}{advice}");
    let twice = format!("{text}{again}{}", advice.trim_start());
    let fits = |text: &str| terminal::lines().is_some_and(|lines| text.lines().count() <= lines);
    if once.lines().count() <= SMALL_SCREEN || fits(&once) && !fits(&twice) { once } else { twice }
}
