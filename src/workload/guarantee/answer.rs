//! What holds for one dataset.

use quorate_checker::Anomaly;
use quorate_databases::cluster::{Dataset, Deployment, Impairment};
use quorate_databases::settings::{Assumption, DatabaseConfig, DatabaseSettings};
use quorate_databases::topology::{Layout, Node, Replicas, Tolerance};
use quorate_harness::promise::{
    Condition, Hazards, Promise, data_centre_guarantees, keeps_acknowledged,
};
use quorate_harness::protocol::{Configuration, Setting};
use quorate_harness::runbook::Outage;

use super::durability::cause_of_loss;
use super::events::Events;
use super::{Breach, Cause, Question, StepAnswer, Syncing, impairment};
use crate::Remedies;
use crate::guarantee::impairment::{cause_of, impaired_by};
use crate::like::{assumptions_on, configuration_of};
use crate::remedies::remedies_where;

/// What the settings of a dataset guarantee.
#[derive(Debug, Clone)]
pub struct Guarantee {
    /// The settings.
    pub config: DatabaseConfig,
    /// The settings as users of the system write them.
    pub title: String,
    /// The guarantee for all clients.
    pub promise: Promise,
    /// The regions whose clients get more.
    pub within: Vec<Within>,
    /// Whether acknowledged writes survive a failover; `None` if there is no leader.
    pub keeps_acknowledged: Option<bool>,
    /// What all that takes for granted.
    pub assumptions: Vec<Assumption>,
    /// Caveats about the settings.
    pub remarks: Vec<&'static str>,
    /// Sentences about settings that do not do what they seem to.
    pub warnings: Vec<String>,
    /// How to replace and restore nodes safely, and when to repair them.
    pub upkeep: Vec<String>,
    /// What holds at each step of a runbook.
    pub steps: Vec<StepAnswer>,
    /// Why `promise` is less than the settings guarantee by themselves.
    pub breach: Option<Breach>,
    pub outage: Option<Outage>,
    /// Why an acknowledged write can be lost, although no more fails than the question says.
    pub loss: Option<Cause>,
    /// Whether a replica that lags may answer a read.
    pub may_lag: bool,
    pub syncing: Syncing,
    /// What elects the leader, if nothing says where those nodes are.
    pub unplaced_electors: Option<&'static str>,
}

impl Guarantee {
    /// Whether clocks order the writes, so that little of the guarantee for all clients remains if they differ.
    pub fn needs_clocks(&self) -> bool {
        let is_fatal = |one: &Assumption| {
            one.name == Assumption::CLOCKS && one.otherwise <= Some(Condition::Eventual)
        };
        self.promise.condition > Condition::Eventual && self.assumptions.iter().any(is_fatal)
    }
}

/// The guarantee for the clients in a region.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Within {
    /// The region.
    pub region: String,
    /// What holds for their reads of the writes made in `writers`.
    pub condition: Condition,
    /// The regions whose writes they always find.
    pub writers: Vec<String>,
}

/// What a dataset guarantees and tolerates.
#[derive(Debug, Clone)]
pub struct Answer {
    /// What its settings guarantee.
    pub guarantee: Guarantee,
    /// Which failures it tolerates.
    pub tolerance: Tolerance,
}

/// The regions whose clients get more than `across`.
fn within(config: &Configuration, hazards: Hazards, across: Condition) -> Vec<Within> {
    let all = data_centre_guarantees(config, hazards).into_iter();
    let all = all.filter(|one| one.condition != across && one.condition.implies(across));
    let within = all.map(|one| {
        let found = config.data_centres.iter().zip(one.finds).filter(|(_, finds)| *finds);
        Within {
            region: config.data_centres[one.data_centre].name.clone(),
            condition: one.condition,
            writers: found.map(|(zone, _)| zone.name.clone()).collect(),
        }
    });
    within.collect()
}

/// The region of all clients, by the question or by their files.
pub fn clients_in<'a>(deployment: &'a Deployment, question: &'a Question) -> Option<&'a str> {
    question.clients_in.as_deref().or(deployment.knowledge.clients_in.as_deref())
}

/// What settings guarantee on these nodes.
pub fn guarantee_for(
    deployment: &Deployment,
    choice: &DatabaseSettings<'_>,
    question: &Question,
) -> Result<Guarantee, String> {
    let behaviour = &choice.system.behaviour;
    let modelled =
        (behaviour.weakened)(choice, &deployment.topology).unwrap_or_else(|| choice.clone());
    let (model, config) = (modelled.model()?, configuration_of(&modelled)?);
    let under = |hazards: Hazards| {
        let mut promise = modelled.promise_of(&config, model.differences, hazards);
        let mut within = within(&config, hazards, promise.condition);
        if let Some(region) = clients_in(deployment, question) {
            if let Some(own) =
                within.iter().find(|one| one.region == region && one.writers.contains(&one.region))
            {
                (promise.condition, promise.because) =
                    (own.condition, "all clients are in one data centre".into());
                promise.reason = "Their reads intersect their writes.".into();
                if question.has_runbook() {
                    promise.remedy.clear();
                }
            }
            within.clear();
        }
        (promise, within)
    };
    let strongest = |hazards| {
        let (promise, within) = under(hazards);
        within.iter().map(|one| one.condition).chain([promise.condition]).max()
    };
    let (mut promise, mut within) = under(question.hazards);
    reword_for_roles(deployment, &mut promise, &config);
    let mut assumptions = assumptions_on(choice, &deployment.topology, question.hazards, strongest);
    let across = modelled.promise_of(&config, model.differences, question.hazards).condition;
    let replicas = question.replicas_under_events(&modelled)?;
    let events = (replicas.as_ref())
        .map(|(run, config)| run.events(config, across, model.differences.buffers_writes));
    let outage = replicas.as_ref().and_then(|(run, config)| run.runbook()?.outage(config));
    let mut breach = events.and_then(Events::breach);
    if let Some(breach) = &breach {
        let search = || events.map_or_default(Events::remedy);
        promise = breach.remainder(promise, (behaviour.rules)(choice).is_some(), search);
        within.clear();
        assumptions.retain(|assumption| assumption.matters_for(promise.condition));
    } else if question.has_runbook() {
        let calm = Hazards { clock_skew: false, wiped: false, ..question.hazards };
        let is_weaker = strongest(question.hazards) < strongest(calm)
            || config.loses_to_clocks(question.hazards.clock_skew) != config.loses_to_clocks(false);
        breach = is_weaker.then(|| Breach::Hazard(promise.clone()));
    }
    Ok(Guarantee {
        breach,
        outage,
        steps: events.map_or_default(Events::steps),
        loss: cause_of_loss(&config, Some(&modelled), question.hazards, &promise),
        may_lag: reads_may_lag(&config, promise.condition),
        syncing: Syncing::of(choice, &config),
        unplaced_electors: (behaviour.electors)(choice).filter(|_| {
            let mut roles = deployment.topology.nodes.iter().flat_map(|node| &node.roles);
            choice.n() > 1 && !roles.any(|role| role.is_separate())
        }),
        config: choice.database_config(),
        title: choice.to_string(),
        promise,
        within,
        keeps_acknowledged: keeps_acknowledged(&config).filter(|_| config.n > 1),
        assumptions,
        remarks: model.remarks,
        upkeep: (behaviour.upkeep)(choice),
        warnings: (behaviour.warns)(choice, &deployment.topology),
    })
}

/// The reasons of the model count nodes that all have one vote.
fn reword_for_roles(deployment: &Deployment, promise: &mut Promise, config: &Configuration) {
    let is_plain = |node: &Node| {
        !node.is_member()
            || (node.votes() && node.has_data() && node.weight == 1 && node.group.is_empty())
    };
    match (promise.condition, keeps_acknowledged(config)) {
        _ if deployment.topology.nodes.iter().all(is_plain) => {}
        (Condition::Linearizable, _) => {
            promise.because = "any two quorums of its voters intersect".into();
        }
        (Condition::Eventual, Some(false)) => {
            promise.because = "a member that lacks acknowledged writes may be elected".into();
        }
        _ => {}
    }
}

pub fn tolerance_for(
    deployment: &Deployment,
    dataset: &Dataset,
    choice: &DatabaseSettings<'_>,
    question: &Question,
) -> Result<Tolerance, String> {
    let (clients_in, failure) = (clients_in(deployment, question), question.failure.as_deref());
    with_layout(deployment, dataset, choice, |layout| {
        let mut tolerance = layout.tolerance(clients_in, failure);
        tolerance.is_impaired |= !dataset.impairments.is_empty();
        if let Some(clients) = tolerance.clients.iter().find(|one| !one.now.is_whole()) {
            let of_rule = layout
                .find_worst(&clients.region, |replicas| impairment::of_rule(choice, replicas));
            tolerance.cause = of_rule.or(dataset.impairments.first().map(cause_of));
        }
        tolerance
    })
}

/// Applies a function to a dataset on these nodes, whose rule includes what impairs it.
pub fn with_layout<T>(
    deployment: &Deployment,
    dataset: &Dataset,
    choice: &DatabaseSettings<'_>,
    then: impl FnOnce(Layout<'_>) -> T,
) -> Result<T, String> {
    let rule = |replicas: &Replicas<'_>| {
        let impaired = |rules, one: &Impairment| impaired_by(one, rules, replicas);
        dataset.impairments.iter().fold(choice.rules(replicas), impaired)
    };
    Ok(choice.on(&deployment.topology, &*deployment.placement(dataset, choice)?, |layout| {
        then(Layout { rule: &rule, ..layout })
    }))
}

/// What holds if a dataset has these settings.
///
/// # Errors
/// If the system rejects them, or has too few nodes for them.
pub fn answer_for(
    deployment: &Deployment,
    dataset: &Dataset,
    choice: &DatabaseSettings<'_>,
    question: &Question,
) -> Result<Answer, String> {
    Ok(Answer {
        guarantee: guarantee_for(deployment, choice, question)?,
        tolerance: tolerance_for(deployment, dataset, choice, question)?,
    })
}

/// The changes of settings that would strengthen the guarantee of a dataset.
pub fn remedies_for(
    deployment: &Deployment,
    dataset: &Dataset,
    choice: &DatabaseSettings<'_>,
    hazards: Hazards,
) -> Result<Remedies, String> {
    let placement =
        choice.on(&deployment.topology, &*deployment.placement(dataset, choice)?, |layout| {
            layout.narrowed()
        });
    Ok(remedies_where(choice, hazards, &|choice| {
        choice.survived_on(&deployment.topology, &placement)
    }))
}

/// Whether followers answer reads, and nothing keeps them from missing an acknowledged write.
fn reads_may_lag(config: &Configuration, guaranteed: Condition) -> bool {
    let asks_followers = config.protocol.has(Setting::READS) && config.reads_locally();
    asks_followers && config.n > 1 && !guaranteed.forbids(Anomaly::StaleRead)
}
