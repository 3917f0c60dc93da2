//! The first run of a campaign on real nodes: the experiments of a probe, which find in a minute what random faults may miss all night.

use std::collections::BTreeSet;
use std::time::Instant;

use quorate_databases::cluster::spec::Observed;
use quorate_harness::generator::Mix;
use quorate_harness::nemesis::{FaultKind, Targets};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::Object;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_nodes::clients::LONG_TIMEOUT;
use quorate_run::probe::{self, Experiment};
use quorate_run::store::workload_file;
use quorate_run::support::digest::Sha256;
use quorate_workload::{Aspect, Target, Workload};

use super::experiments::ExperimentRun;
use super::machine::Machine;
use super::stage::Stage;
use super::{offered, read_variant};
use crate::torture::{CampaignStore, Plan, Row};

/// The time of the experiments, for a system that restarts within a second. They end sooner if they are done.
const TIME_MIN: Nanos = 30 * SECOND;
const TIME_MAX: Nanos = 300 * SECOND;
/// What the start and the final reads of such a system may take.
const OVERHEAD: Nanos = 10 * SECOND;
/// The shortest run whose time a campaign chooses.
const RUN_MIN: Nanos = 10 * SECOND;
/// For each node, the experiments wait for about so many timeouts of a client.
const TIMEOUTS_PER_NODE: u64 = 4;
/// The same for one experiment alone.
const TIMEOUTS_PER_EXPERIMENT: u64 = 4;

/// Half of the time that a campaign has for a workload.
pub(super) fn budget(plan: &Plan, base: &Workload, deadline: Option<Instant>) -> Nanos {
    let workloads = plan.workloads.len() as u64;
    let run = if base.varied.contains(&Aspect::Time) { RUN_MIN } else { base.clients.time_limit };
    let of_other_runs =
        plan.trials.map(|runs| (runs / workloads).saturating_sub(1).saturating_mul(run));
    let of_limit = deadline.map(|end| {
        end.saturating_duration_since(Instant::now()).as_nanos() as Nanos / 2 / workloads
    });
    of_other_runs.into_iter().chain(of_limit).min().unwrap_or(Nanos::MAX)
}

/// Why a campaign with only a time limit is incomplete, if a workload has had no run besides its probe.
pub fn only_probed(store: &CampaignStore, plan: &Plan, rows: &[Row]) -> Option<String> {
    for (place, workload) in plan.workloads.iter().enumerate() {
        let mut own = rows.iter().filter(|row| row.workload == place);
        if let (Some(only), None) = (own.next(), own.next())
            && read_variant(store, only.seed).is_ok_and(|variant| variant.is_probe())
        {
            return Some(format!(
                "time limit reached after the probe of {}; no run with random faults has ended, so raise --time-limit",
                workload.name
            ));
        }
    }
    None
}

/// The runs of the experiments of a `whole` probe, each for a cluster of its own, the cheapest first.
pub(super) fn experiments(
    base: &Workload,
    whole: &Workload,
    machine: Machine,
) -> Vec<ExperimentRun> {
    let (mut widened, condition) = (whole.clone(), whole.promise().condition);
    // Alone, each is short, so it can wait as long as a probe does.
    let timeout = whole.clients.time_limit / TIMEOUTS_PER_EXPERIMENT / SECOND * SECOND;
    widened.sim.timeout = timeout.min(LONG_TIMEOUT).max(whole.sim.timeout);
    // These two would spoil a cluster for the others.
    if base.varied.contains(&Aspect::Faults) {
        Experiment::StoppedReplicas.add_to(&mut widened);
        if machine.can_skew_clocks {
            Experiment::Clocks.add_to(&mut widened);
        }
    }
    let plan = probe::Plan::in_run(&widened);
    let mut all = Vec::new();
    for experiment in plan.experiments() {
        let mut workload = plan.alone(experiment).workload;
        let is_survived = workload.promise().condition >= condition;
        // A store that does not survive kills can still be asked for its quorums, until it would have to come back.
        let is_last_use = !is_survived && experiment == Experiment::StoppedReplicas;
        workload.clients.final_reads &= !is_last_use;
        if (is_survived || is_last_use) && workload.check().is_ok() {
            let may_break_nodes = is_last_use || experiment == Experiment::Clocks;
            all.push(ExperimentRun { experiment, workload, may_break_nodes });
        }
    }
    all
}

/// The runs that follow a `whole` probe on one cluster, since they would spoil that cluster.
pub(super) fn experiments_after(
    base: &Workload,
    whole: &Workload,
    machine: Machine,
) -> Vec<ExperimentRun> {
    let shared = probe::Plan::in_run(whole).experiments();
    let mut all = experiments(base, whole, machine);
    all.retain(|run| !shared.contains(&run.experiment));
    all
}

/// What decides the sizes of the quorums of a probe, as a digest. `None` if its build has no name: only a label can tell two
/// builds of the user's programs apart.
pub(super) fn build_and_settings(whole: &Workload, label: &str) -> Option<String> {
    let real = whole.real()?;
    let is_own = whole.own_server().is_some()
        || whole.client_program().is_some()
        || real.spec.programs.path.is_some();
    let label = if is_own { Some(label).filter(|label| !label.is_empty())? } else { "" };
    let mut settings = whole.clone();
    // These are shares of the time that is left.
    (settings.clients.time_limit, settings.sim.timeout) = (SECOND, SECOND);
    let text =
        format!("{}\n{label}\n{}", real.find().ok()?.version, workload_file::fields(&settings));
    let mut digest = Sha256::new();
    digest.update(text.as_bytes());
    Some(digest.hex())
}

pub(super) fn applies(base: &Workload) -> bool {
    matches!(base.target, Target::Installed(_))
        && base.clients.registers.object == Object::Register
        && base.config.n > 1
        && base.runbook().is_none()
        && !base.expect.is_found()
        && !base.has_fault(&FaultKind::UPGRADE)
        && (base.varied.contains(&Aspect::Faults)
            || [&FaultKind::PARTITION, &FaultKind::PAUSE, &FaultKind::CRASH]
                .iter()
                .any(|kind| base.has_fault(kind)))
}

/// It has the main settings, and the kinds of faults that the user has chosen, or else those that keep the guarantee.
pub(super) fn variant(base: &Workload, budget: Nanos, machine: Machine) -> Option<Workload> {
    let scale = base.real().filter(|_| applies(base))?.system.internals.campaign?;
    let time = budget.saturating_sub(OVERHEAD * scale.slowness).min(TIME_MAX * scale.slowness)
        / SECOND
        * SECOND;
    if time < TIME_MIN * scale.slowness {
        return None;
    }
    let mut variant = Workload {
        varied: BTreeSet::new(),
        about: "The experiments of a probe.".to_owned(),
        ..offered::with_settings(base, 1, Seed(0))
    };
    variant.target.real_mut()?.spec_mut().observed = Observed::default();
    variant.clients.registers.mix = Mix { read: 1, write: 1, cas: 0 };
    variant.clients.time_limit = time;
    variant.clients.restart_timeout =
        variant.clients.restart_timeout.max(30 * scale.slowness * SECOND);
    let timeout = time / (TIMEOUTS_PER_NODE * u64::from(variant.config.n)) / SECOND * SECOND;
    variant.sim.timeout = timeout.clamp(2 * SECOND, LONG_TIMEOUT).max(base.sim.timeout);
    if base.varied.contains(&Aspect::Faults) {
        variant.nemesis.clear();
        let stage = Stage {
            round: 0,
            workload: &variant,
            real: variant.real()?,
            slowness: scale.slowness,
            failover: scale.failover,
            machine,
        };
        let (all, times) = (&[Targets::All], (1000, 1000));
        let crash =
            stage.power_failure(all, times).or_else(|| stage.fault(&FaultKind::CRASH, all, times));
        let others = [&FaultKind::PARTITION, &FaultKind::PAUSE]
            .map(|kind| stage.fault(kind, &[Targets::One], times));
        variant.nemesis = others.into_iter().chain([crash]).flatten().collect();
    }
    // With deletes, a weaker guarantee cannot always be decided.
    let condition = variant.promise().condition;
    if base.varied.contains(&Aspect::Values)
        && condition.implies(Condition::WeaklyRegular)
        && variant.lacks_deletes().is_none()
    {
        variant.clients.deletes = 1;
    }
    let variant = probe::Plan::in_run(&variant).workload;
    (variant.check().is_ok()
        && !variant.nemesis.is_empty()
        && variant.promise().condition > Condition::WrittenValues)
        .then_some(variant)
}
