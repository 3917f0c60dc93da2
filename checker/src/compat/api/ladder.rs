//! The hierarchy of consistency models, in its old types. They are copies, since a variant with data has no alias.

use crate::{
    Budget, Consistency, Decision, Explanation, KeyHistory, KeyResult, Link, LoadedHistory,
    ModelResult, RegisterOptions, Values, Verdict, Violation, explain_violation, hierarchy,
};

#[doc(hidden)]
#[deprecated = "use `Violation`"]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Breach {
    Sourceless { read: u32 },
    Stale { read: u32, missed: u32 },
    BeforeOwnWrite { read: u32, write: u32 },
    Circle(Vec<Link>),
    Diverged { first: u32, second: u32 },
}

impl Breach {
    fn of(violation: Violation) -> Self {
        match violation {
            Violation::UnwrittenValue { read } => Self::Sourceless { read },
            Violation::Stale { read, missed } => Self::Stale { read, missed },
            Violation::BeforeOwnWrite { read, write } => Self::BeforeOwnWrite { read, write },
            Violation::Cycle(links) => Self::Circle(links),
            Violation::Diverged { first, second } => Self::Diverged { first, second },
        }
    }

    fn violation(self) -> Violation {
        match self {
            Self::Sourceless { read } => Violation::UnwrittenValue { read },
            Self::Stale { read, missed } => Violation::Stale { read, missed },
            Self::BeforeOwnWrite { read, write } => Violation::BeforeOwnWrite { read, write },
            Self::Circle(links) => Violation::Cycle(links),
            Self::Diverged { first, second } => Violation::Diverged { first, second },
        }
    }
}

#[doc(hidden)]
#[deprecated = "use `ModelResult`"]
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Standing {
    Holds,
    Breaks(Breach),
    Open(&'static str),
}

#[doc(hidden)]
#[deprecated = "use `Decision`"]
#[derive(Debug, Clone)]
pub enum Footing {
    Holds,
    Breaks(Explanation),
    Open(&'static str),
}

impl Footing {
    pub fn verdict(&self) -> Verdict {
        Decision::from(self.clone()).verdict()
    }
}

#[doc(hidden)]
impl From<Decision> for Footing {
    fn from(decision: Decision) -> Self {
        match decision {
            Decision::Holds => Self::Holds,
            Decision::Violated(explanation) => Self::Breaks(explanation),
            Decision::Undecided(why) => Self::Open(why),
        }
    }
}

#[doc(hidden)]
impl From<Footing> for Decision {
    fn from(footing: Footing) -> Self {
        match footing {
            Footing::Holds => Self::Holds,
            Footing::Breaks(explanation) => Self::Violated(explanation),
            Footing::Open(why) => Self::Undecided(why),
        }
    }
}

#[doc(hidden)]
#[deprecated = "use `hierarchy`"]
pub fn ladder(
    key: &KeyHistory,
    values: &Values,
    rules: &RegisterOptions,
    linearizable: Verdict,
) -> Vec<(Consistency, Standing)> {
    let standing = |result| match result {
        ModelResult::Holds => Standing::Holds,
        ModelResult::Violated(violation) => Standing::Breaks(Breach::of(violation)),
        ModelResult::Undecided(why) => Standing::Open(why),
    };
    let results = hierarchy(key, values, rules, None, linearizable, Budget::GENEROUS);
    results.into_iter().map(|(consistency, result)| (consistency, standing(result))).collect()
}

#[doc(hidden)]
#[deprecated = "use `explain_violation`"]
pub fn explain_breach(
    key: &KeyHistory,
    values: &Values,
    rules: &RegisterOptions,
    consistency: Consistency,
    breach: &Breach,
) -> Explanation {
    explain_violation(key, values, rules, consistency, &breach.clone().violation())
}

impl LoadedHistory {
    #[doc(hidden)]
    #[deprecated = "use `hierarchy`"]
    pub fn ladder(&self, number: usize, result: &KeyResult) -> Vec<(Consistency, Footing)> {
        let decisions = self.hierarchy(number, result, Budget::GENEROUS).into_iter();
        decisions.map(|(consistency, decision)| (consistency, decision.into())).collect()
    }
}
