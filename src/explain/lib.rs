//! The cluster that a user has, and what holds for it.
//!
//! [`Options`] build a `Deployment` from the command line, a TOML file, or the system's own files. Its [`Review`]
//! has the guarantee of each dataset, and the failures that it tolerates by the system's own rule.
//!
//! | question | answer |
//! |---|---|
//! | what holds, what stops it, what loses data | [`review()`] |
//! | does it meet requirements | [`answers_to`] |
//! | in which order can it be restarted | `restart::plan_restart` |
//! | is a change safe in every intermediate state | `change::plan_change` |
//! | does a gate pass, whatever the unknown facts are | [`conclude`] |
//! | with which other options would it pass | [`Search::propose`] |
//! | which lines of a repository are to blame | `Lint::report` |
//! | which simulated cluster models it | [`simulated_workload`] |
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(missing_docs, reason = "most public items are only for the other crates of Quorate")]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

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
mod places;
mod platform;
mod procedures;
mod proposal;
mod repository;
mod restart;
mod review;
mod sides;
mod simulated;
mod started;
mod step;
pub mod toml_file;
mod workload;

pub use asked::{Answers, Asked, answers_to};
pub use change::{Change, Hazard};
pub use diagram::{Diagram, Ruled, diagram_of};
pub use discovered::deployment_of_view;
pub use facts::{Fact, facts_of};
pub use file::{is_deployment, wanted_by};
pub use gate::{Conclusion, Outcome, caveats_of, conclude, guessed_factor};
pub use options::Options;
pub use places::leader_in;
pub use proposal::{Proposal, Search, check_remedies, nearest_first};
pub use repository::{Accepted, Checkout, Examined, Finding, Gate, Level, Lint, Report, State};
pub use restart::Restart;
pub use review::{Group, Review, review, survey};
pub use sides::{Side, Sides, name_a_store, other_style};
pub use simulated::{only_dataset, simulated_workload, simulated_workload_on};
pub use started::{StartError, describe_start};
pub use step::{Action, Step};
