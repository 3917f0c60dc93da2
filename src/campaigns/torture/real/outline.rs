//! What a campaign on real nodes is going to do, for a dry run.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use quorate_harness::support::time::Nanos;
use quorate_nodes::started::power::missing_for_own_disks;
use quorate_workload::{Aspect, Workload};

use super::episodes::{OWN_FAULTS, activities_in};
use super::machine::Machine;
use super::{Choices, opening, probe, swarm};
use crate::torture::Plan;

/// The parts of the campaign of one workload, in the order in which they begin.
#[derive(Debug, Clone, Default)]
pub struct Outline {
    /// The experiments of its probe; empty if it has none.
    pub experiments: Vec<&'static str>,
    /// Whether those share one cluster, before any other run begins.
    pub is_probe_alone: bool,
    /// The object of each of its first runs.
    pub objects: Vec<&'static str>,
    /// The faults of its file, which the first of these runs has.
    pub own_faults: Vec<String>,
    /// The activities that then take turns; empty if it keeps the faults of the workload.
    pub activities: Vec<String>,
}

impl Outline {
    /// Fails if the cluster cannot have a chosen activity.
    pub fn of(
        plan: &Plan,
        base: &Workload,
        time_limit: Option<Nanos>,
        choices: &Choices,
    ) -> anyhow::Result<Self> {
        let mut outline = Self::default();
        // A dry run makes no mounts of its own, but the campaign will.
        let machine =
            Machine { has_own_disks: missing_for_own_disks().is_none(), ..Machine::this() };
        let deadline = time_limit.map(|time| Instant::now() + Duration::from_nanos(time));
        let whole = probe::variant(base, probe::budget(plan, base, deadline), machine);
        if let Some(whole) = whole.filter(|_| choices.activities.is_empty()) {
            outline.is_probe_alone = choices.has_one_cluster && base.own_server().is_some();
            outline.experiments = if outline.is_probe_alone {
                let shared = quorate_run::probe::Plan::in_run(&whole).experiments();
                let after = probe::experiments_after(base, &whole, machine);
                let all = shared.into_iter().chain(after.iter().map(|run| run.experiment));
                all.map(quorate_run::probe::Experiment::name).collect()
            } else {
                let all = probe::experiments(base, &whole, machine);
                all.iter().map(|run| run.experiment.name()).collect()
            };
        }
        let first = opening::workloads(base);
        outline.objects = first.iter().map(|it| it.clients.registers.object.name()).collect();
        if base.varied.contains(&Aspect::Faults) {
            let possible: BTreeSet<String> = swarm::possible_episodes(base, machine);
            outline.activities = activities_in(possible, &choices.activities)?;
        }
        if choices.activities.is_empty() && outline.activities.iter().any(|it| it == OWN_FAULTS) {
            let kinds = base
                .real()
                .into_iter()
                .flat_map(quorate_databases::driver::RealCluster::own_faults);
            outline.own_faults = kinds.map(|kind| kind.name.to_owned()).collect();
        }
        Ok(outline)
    }
}
