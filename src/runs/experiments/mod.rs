//! Measures the quorums of a store by choosing which replicas are reachable. It uses only what clients see.
//!
//! `plan` says what is declared and which experiments are possible. `sizes` and `properties` carry them out through the `driver`.
//! A probe is judged by what they have `observed`, and a run by its history, like any other.

mod disjoint;
mod driver;
mod faults;
mod observed;
mod operator;
mod plan;
mod properties;
mod sizes;

pub(crate) use self::observed::MeasuredQuorums;
pub use self::observed::{Observation, Probed, Property, QuorumSize};
pub(crate) use self::operator::{Operator, Reply, Request};
pub use self::plan::Plan;
pub(crate) use self::plan::strict_quorums;
pub use self::properties::Experiment;
pub use disjoint::with_disjoint_quorums;

use quorate_harness::nemesis::FaultKind;
use quorate_harness::world::{LiveError, WorldError};
use quorate_knowledge::workloads::{Experiments, RunSpec};

use self::driver::{Driver, Stop};
use crate::error::RunError;

/// Gets the name of each experiment when it begins.
pub(crate) type Watch<'w> = &'w dyn Fn(&str);

/// What the experiments of a run say besides its history.
#[derive(Default)]
pub(crate) struct Remarks {
    /// Why they could not go on, as a clause.
    pub(crate) failure: Option<String>,
    pub(crate) not_tested: Vec<String>,
    pub(crate) quorums: Option<MeasuredQuorums>,
}

/// Carries out the experiments of a run, and ends their faults.
pub(crate) fn in_run(
    workload: &RunSpec,
    experiments: Experiments,
    operator: &mut dyn Operator,
) -> Result<Remarks, RunError> {
    let (plan, mut remarks) = (Plan::in_run(workload), Remarks::default());
    let driver = &mut Driver::new(&plan, operator, &|_| {});
    let ended =
        match experiments {
            Experiments::Probe => {
                driver.deadline = workload.clients.time_limit;
                let mut probed = plan.unmeasured();
                let ended = series(driver, &mut probed);
                probed.limits = plan.limits(driver.longest_failure);
                // The other runs of a campaign do not have these experiments either, and would not mention them.
                probed
                    .properties
                    .retain(|property| !matches!(property.observation, Observation::Skipped(_)));
                remarks.not_tested = probed.not_tested();
                // Until one series has gone down to the last node, the sizes are only upper bounds.
                let is_measured = probed.unmeasured.len() < plan.absences.len();
                remarks.quorums = probed.quorums().filter(|_| is_measured);
                ended
            }
            Experiments::DisjointQuorums => disjoint::build(driver, workload).map(|is_shown| {
                remarks.not_tested.extend((!is_shown).then(|| {
                    "disjoint quorums, which these faults did not bring about".to_owned()
                }));
            }),
        };
    for result in [ended, driver.heal()] {
        match result {
            Err(Stop::Run(error)) => return Err(error),
            Err(Stop::Failed(why)) => remarks.failure = Some(why),
            Ok(()) | Err(Stop::Interrupted | Stop::OutOfTime) => {}
        }
    }
    Ok(remarks)
}

pub(crate) fn only_clocks(
    plan: &Plan,
    operator: &mut dyn Operator,
    watch: Watch<'_>,
) -> anyhow::Result<Observation> {
    let driver = &mut Driver::new(plan, operator, watch);
    driver.begin(Experiment::Clocks.property())?;
    Ok(properties::clocks(driver)?)
}

pub(crate) fn measure_all(plan: &Plan, operator: &mut dyn Operator, watch: Watch<'_>) -> Probed {
    let driver = &mut Driver::new(plan, operator, watch);
    let mut probed = driver.plan.unmeasured();
    let mut ended = series(driver, &mut probed);
    if driver.plan.workload.target.is_existing() {
        ended = ended.and_then(|()| driver.begin("the recovery of the cluster"));
    }
    if let Err(Stop::Run(RunError::World(WorldError::Live(LiveError::Node {
        node, problem, ..
    })))) = &ended
        && !plan.workload.target.is_existing()
    {
        probed.crash = Some(format!("node {node} {problem}"));
        ended = Err(Stop::Failed(format!(
            "node {node} {problem}, which ended the probe; see log/{node}.log"
        )));
    }
    probed.gaps.extend(
        driver.unwritten_value().into_iter().chain(ended.err().map(|stop| stop.to_string())),
    );
    probed.limits = driver.plan.limits(driver.longest_failure);
    probed.limits.extend(std::mem::take(&mut driver.unserved));
    probed
}

/// If it can, it only kills nodes at the end, since a store that keeps its data in memory may not come back.
fn series(driver: &mut Driver<'_>, probed: &mut Probed) -> Result<(), Stop> {
    let plan = driver.plan;
    let (first, later) = plan.absences.split_at(plan.absences.len().min(1));
    first.iter().try_for_each(|absence| sizes::measure(driver, *absence, probed))?;
    let majority = probed.nodes / 2 + 1;
    let sizes = [&probed.reads, &probed.writes]
        .map(|size| size.measured().or(size.sufficient).unwrap_or(majority));
    for Property { experiment, observation, .. } in &mut probed.properties {
        if *observation != Observation::NotReached || plan.needs_own_cluster(*experiment) {
            continue;
        }
        if plan.fails_on_missing_keys()
            && (*experiment == Experiment::Delete
                || *experiment == Experiment::PowerCut && plan.is_in_run)
        {
            *observation =
                Observation::Skipped("the store answers a missing key with an error".to_owned());
            continue;
        }
        driver.begin(experiment.property())?;
        *observation = experiment.run(driver, sizes)?;
        let needs_partition =
            experiment.faults().iter().any(|(kind, _)| **kind == FaultKind::PARTITION)
                && sizes != [probed.nodes; 2];
        if *observation == Observation::Held
            && needs_partition
            && plan.workload.target.is_existing()
            && !driver.faults.do_partitions_work
        {
            *observation =
                Observation::Unanswered("no partition was seen to take effect".to_owned());
        }
    }
    later.iter().try_for_each(|absence| sizes::measure(driver, *absence, probed))
}
