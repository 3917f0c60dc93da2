//! Campaigns: many runs with drawn faults, in the simulator (`simulated`) or on real nodes ([`real`]).
//!
//! Both share the plan, the store, the tally and the headline, which are here.

mod caveats;
mod exposure;
mod findings;
mod headline;
mod impact;
mod manifest;
mod missing;
mod plan;
mod reach;
pub mod real;
mod row;
mod rows;
mod simulated;
mod store;
mod unnamed;

pub(crate) use caveats::CaveatsOfRuns;
pub use caveats::is_covered_by_other_runs;
pub(crate) use exposure::Exposure;
pub use findings::{Group, Inconclusive, PLATEAU, Tally};
pub use headline::grouped;
pub(crate) use headline::with_reservations;
pub use impact::{Distribution, Metric};
pub(crate) use manifest::hex;
pub use manifest::{CampaignManifest, Listed, Part};
pub use missing::Stop;
pub use plan::Plan;
pub(crate) use reach::Reach;
pub(crate) use row::UNDECIDED;
pub use row::{FLOOD, Row, failures};
pub use rows::StoredRows;
pub use simulated::continue_from;
pub use simulated::swarm::{Search, draw};
pub(crate) use simulated::trial::{
    evidence, evidence_of, failures_with, messages_most, run as run_trial, wants_violation,
};
pub use simulated::trial::{reproduction, trial};
pub use store::{CampaignStore, merge, merge_salvaged, read_manifest, read_workloads};
pub(crate) use unnamed::unnamed_faults;
