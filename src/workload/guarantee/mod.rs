//! What a cluster guarantees, and whether that meets requirements.
//!
//! ```text
//! Deployment + Question ─▶ Answer ─┐
//!                                  ├─▶ Guaranteed ─▶ Requirements::check ─▶ a Cause for each miss ─▶ sentences
//! Workload ─────────────────────────┘
//! ```
//!
//! The theory of each protocol is in `model/protocol`, and the rule of each database in its `settings.rs`. This module
//! combines them with the faults.

mod answer;
mod breach;
mod cause;
mod durability;
mod events;
mod impairment;
mod latency;
mod levels;
mod missed;
mod of_run;
#[cfg(test)]
mod oracle;
mod parts;
mod question;
mod remedy;
mod requirements;
mod syncing;
mod usual;
mod wanted;
mod weakness;

pub use answer::{
    Answer, Guarantee, Within, answer_for, clients_in, guarantee_for, remedies_for, tolerance_for,
    with_layout,
};
pub use breach::Breach;
pub use cause::Cause;
pub use events::StepAnswer;
pub use latency::LatencyLimit;
pub use missed::Missed;
pub use parts::{Consistency, Failure, Guaranteed};
pub use question::Question;
pub use requirements::{RequiredModel, Requirement, Requirements, Unmet, UsualReads};
pub use syncing::Syncing;
pub use wanted::{CONDITIONS, Wanted, required_model};
pub use weakness::{Severity, Weakness, operations};
