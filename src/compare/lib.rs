//! Compares the latency, availability and staleness of configurations, simulated or real.
//!
//! In each round all configurations get the same operations on the same keys at the same times, so that differences are
//! due to the configurations. Every history is checked. A [`Benchmark`] says what to compare, and running it gives
//! its [`Results`].
//!
//! **This crate is internal.** Any item may change in any release. Depend on `quorate`, which exports the stable ones.

#![expect(missing_docs, reason = "most public items are only for the other crates of Quorate")]
#![allow(rustdoc::private_intra_doc_links, reason = "these docs are for readers of the source")]

mod advice;
mod backend;
mod condition;
mod failovers;
mod gate;
mod losses;
mod measure;
mod missed;
pub mod outages;
mod plan;
mod predict;
mod preload;
pub mod ranking;
mod real;
pub mod recommend;
mod results;
mod rounds;
mod sample;
pub mod shards;
mod sweep;
pub mod verdict;
mod visibility;
mod volume;
mod write_back;

pub use advice::{Advice, Demands, Placed};
pub use backend::Backend;
pub use condition::Scenario;
pub(crate) use gate::P99_OPERATIONS;
pub use gate::{Check, Earlier, Figure, Figures, Gate, Outcome};
pub use measure::{ClientStats, Measurements, Times};
pub use plan::{Benchmark, Length, Objective, Row};
pub use predict::NodeModel;
pub use preload::Preload;
pub use results::{Point, Results, Standing};
pub use rounds::{Step, Undecided};
pub use sample::{Bottleneck, Sample};
pub use sweep::{Capacity, Rates};
pub use visibility::Visibility;
pub use write_back::WriteBackCost;

use quorate_checker::Anomaly;
use quorate_harness::protocol::{Configuration, Protocol, Setting};
use quorate_harness::quorum::miss_probability;
use quorate_workload::Workload;

/// The theoretical upper bound of the fraction of stale reads: 0 if fresh reads are guaranteed, otherwise that of
/// random quorums without propagation beyond the write quorum (Bailis et al. 2012). `None` if there is no bound, as
/// with unequal links: quorums of nearby nodes miss each other more often than random ones.
pub fn stale_bound(workload: &Workload, scenario: Scenario) -> Option<f64> {
    let workload = &scenario.impose(workload);
    if workload.promise().condition.forbids(Anomaly::StaleRead) {
        return Some(0.0);
    }
    let config = &workload.config;
    let is_counted =
        config.system.is_none() && config.quorum_sizes() == Some([config.n, config.r, config.w]);
    let has_versions = config.protocol != Protocol::Voting;
    let is_random = workload.sim.network.links.is_empty() && !workload.is_real();
    let [n, r, w] = [config.n, config.r, config.w].map(u32::from);
    (is_counted && has_versions && is_random && r + w <= n).then(|| miss_probability(n, r, w))
}

/// Whether the protocol has separate read and write quorums.
fn is_counted(config: &Configuration) -> bool {
    config.protocol.has(Setting::R)
}

#[cfg(test)]
mod tests;
