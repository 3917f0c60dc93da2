//! The one command that helps after an answer.

mod after_campaign;
mod after_comparison;
mod after_explain;
mod after_run;
mod gate;
mod runs;

use std::fmt::Display;
use std::path::Path;

use quorate_harness::support::{escape, warnings};
use quorate_run::answer::{self, Answer};

use super::vocabulary::Retyped;

pub(super) use self::after_campaign::after_campaign;
pub(super) use self::after_comparison::{
    after_comparison, more_rounds, with_a_style, with_electors,
};
pub(super) use self::after_explain::after_explain;
pub(super) use self::after_run::{after_obstacle, after_pass, after_run};
pub(super) use self::gate::for_requirements;
pub(super) use self::runs::for_budget;

/// A command, and what it achieves.
#[derive(Debug, Clone)]
pub(super) struct Next(pub(super) answer::Next);

impl Next {
    pub(super) fn new(purpose: impl Into<String>, command: impl Display) -> Self {
        Self(answer::Next { purpose: purpose.into(), command: command.to_string() })
    }

    /// The report of a run that has failed.
    pub(super) fn page(run: &Path) -> Self {
        Self::new(
            "This shows the faults and the operations around the failure",
            format!("quorate report {} --open", escape::shell_path(run)),
        )
    }

    /// `None` if the options are refused.
    pub(super) fn checked(purpose: impl Into<String>, line: &Retyped) -> Option<Self> {
        line.parsed().map(|_| Self::new(purpose, line))
    }
}

/// Looks for a next command, from the user's command line, unless the answer has one.
pub(super) fn add_to(answer: &mut Answer, next: &dyn Fn(Retyped) -> Option<Next>) {
    if answer.next.is_none() {
        answer.next = warnings::trying(|| next(Retyped::own()?)).map(|next| next.0);
    }
}
