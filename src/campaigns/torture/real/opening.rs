//! The first runs of a campaign on a server of the user. Each object and each fault of its file has a run before anything
//! is repeated.

use quorate_harness::promise::Condition;
use quorate_harness::support::rng::Seed;
use quorate_workload::{Aspect, Expectation, Workload};

use super::offered::with_settings;

/// One workload for each object, in the order of their runs. The first one also gets the faults of the file.
pub(super) fn workloads(base: &Workload) -> Vec<Workload> {
    if base.own_server().is_none() || base.varied.is_empty() || base.runbook().is_some() {
        return Vec::new();
    }
    let mut first = base.clone();
    let varies_object = first.varied.remove(&Aspect::Object);
    let mut all = vec![first.clone()];
    for object in base.offered_objects() {
        if !varies_object || object == base.clients.registers.object {
            continue;
        }
        let mut variant = Workload { expect: Expectation::Promise, ..first.clone() };
        variant.set_object(object);
        if with_settings(&variant, 1, Seed(0)).promise().condition > Condition::WrittenValues {
            all.push(variant);
        }
    }
    all
}
