//! Shrinks a failing run to a minimal script that shows the same anomaly: fewer operations, registers, clients, nodes,
//! faults and messages, shorter delays, smaller values. The script replays without a seed.

pub use crate::campaigns::shrink::{Size, Unshrinkable};

use quorate_checker::{Anomaly, Cancel};
use quorate_harness::support::rng::Seed;
use quorate_knowledge::compat::api::workload::Workload;

use crate::campaigns::shrink as inner;

/// A shrunk run.
#[derive(Debug, Clone, PartialEq)]
pub struct Shrunk {
    /// The anomaly it shows.
    pub anomaly: Anomaly,
    /// The cluster with the script.
    pub workload: Workload,
    /// The size of the original run.
    pub before: Size,
    /// The size of the script.
    pub after: Size,
}

impl Shrunk {
    fn of(inner::Shrunk { anomaly, workload, before, after, .. }: inner::Shrunk) -> Self {
        Self { anomaly, workload: Workload::of(workload), before, after }
    }
}

/// Shrinks the run of a workload with a seed, preserving the anomaly `wanted`, or else the most relevant one. `watch`
/// receives the current size; returning false ends the search with the smallest result so far. Cancelling does so
/// immediately.
///
/// # Errors
/// If the run does not show such an anomaly, or was still too long when cancelled.
pub fn shrink(
    workload: &Workload,
    seed: Seed,
    wanted: Option<Anomaly>,
    cancel: Cancel,
    watch: &mut dyn FnMut(Size) -> bool,
) -> Result<Shrunk, Unshrinkable> {
    inner::shrink(&workload.to_spec(), seed, wanted.map(Into::into), cancel, watch).map(Shrunk::of)
}

/// The smallest script found in which a [model](Workload::model) shows an anomaly, under the kinds of faults that it
/// has. `None` if the search found none, which does not prove that there is none.
pub fn shrink_in_model(model: &Workload, anomaly: Anomaly, cancel: Cancel) -> Option<Shrunk> {
    inner::shrink_in_model(&model.to_spec(), anomaly.into(), cancel).map(Shrunk::of)
}

/// The smallest workload found that leaves some client unavailable with the same seed: fewer operations, clients,
/// registers and kinds of faults, and a more reliable network. `None` if `workload` does not do so itself, or is a
/// script. `watch` receives the smallest workload so far and ends the search by returning false. Cancelling also stops
/// the current run.
pub fn shrink_unavailable(
    workload: &Workload,
    seed: Seed,
    cancel: Cancel,
    watch: &mut dyn FnMut(&Workload) -> bool,
) -> Option<Workload> {
    inner::shrink_unavailable(&workload.to_spec(), seed, cancel, &mut |smaller| {
        watch(&Workload::of(smaller.clone()))
    })
    .map(Workload::of)
}
