//! The cluster that a user has, and what holds for it.
//!
//! [`Options`] build a `Deployment` from the command line, a TOML file, or the system's own files. Its [`Review`]
//! has the guarantee of each dataset, and the failures that it tolerates by the system's own rule.
//!
//! | question | answer |
//! |---|---|
//! | what holds, what stops it, what loses data | `Deployment::review` |
//! | does it meet requirements | [`Requirements::unmet`] |
//! | in which order can it be restarted | `Deployment::restart` |
//! | is a change safe in every intermediate state | `Deployment::change` |
//! | does a gate pass, whatever the unknown facts are | `Deployment::conclude` |
//! | with which other options would it pass | [`Search::propose`] |
//! | which lines of a repository are to blame | `Lint::report` |
//! | which simulated cluster models it | `Deployment::simulated` |

mod asked;
mod change;
mod diagram;
mod discovered;
mod doubts;
mod facts;
mod file;
mod gate;
mod nodes;
mod options;
mod platform;
mod procedures;
mod proposal;
mod repository;
mod restart;
mod review;
mod simulated;
mod started;
mod step;
mod workload;

pub use crate::guarantee::{
    Answer, Guarantee, Question, Requirement, Requirements, Severity, StepAnswer, Unmet, Weakness,
    Within, operations,
};
pub use asked::{Answers, Asked};
pub use change::{Change, Hazard};
pub use diagram::{Diagram, Ruled};
pub use facts::Fact;
pub use file::is_deployment;
pub use gate::{Conclusion, Outcome};
pub use options::Options;
pub use proposal::{Proposal, Search};
pub use repository::{Accepted, Checkout, Examined, Finding, Gate, Level, Lint, Report, State};
pub use restart::Restart;
pub use review::{Group, Review};
pub use started::StartError;
pub use step::{Action, Step};
