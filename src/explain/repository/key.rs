//! The keys of findings: the facts that tell a finding from the others of its rule, cluster and dataset.
//!
//! For example, "losing one node stops writes" has the key `nodes=1 stops=writes`. If that loss stops reads too, the key is another
//! one. Files of accepted findings store keys, so they are a format: no key may change, or take words from a sentence.

use quorate_databases::cluster::{Dataset, Deployment, Otherwise, RiskKind, Unknown};
use quorate_databases::topology::{Domain, Origin};
use quorate_workload::guarantee::{Requirement, Requirements, Severity};

use crate::Group;
use crate::platform::Exposure;

pub(super) const FAILOVER: &str = "failover";
pub(super) const ONE_DISK: &str = "one-disk";
const UNSYNCED: &str = "unsynced";
pub(super) const NO_VOLUME: &str = "no-volume";
pub(super) const ANY_SIZE: &str = "any-size";
pub(super) const SIZE: &str = "size";
pub(super) const OTHER_MEMBERS: &str = "other-members";
pub(super) const GONE: &str = "gone";

fn operations(reads: bool, writes: bool) -> &'static str {
    match (reads, writes) {
        (true, true) => "reads+writes",
        (true, false) => "reads",
        (false, true) => "writes",
        (false, false) => "none",
    }
}

pub(super) fn of_unmet(requirement: Requirement, required: &Requirements, group: &Group) -> String {
    let facts = match requirement {
        Requirement::Failures => failures(group),
        Requirement::Rack => zones(group, Domain::Rack),
        Requirement::DataCentre => zones(group, Domain::Region),
        Requirement::Durability if required.lacks_only_sync(&group.answer) => {
            vec![UNSYNCED.to_owned()]
        }
        Requirement::Durability => losses(group),
        Requirement::Consistency | Requirement::Latency | Requirement::Staleness => {
            let required = required.condition.map(|condition| format!("required={condition:?}"));
            [guaranteed(group)].into_iter().chain(required).collect()
        }
    };
    facts.join(" ")
}

/// Files of accepted findings have this key, so the variants of `Condition` must keep their names.
fn guaranteed(group: &Group) -> String {
    format!("guaranteed={:?}", group.answer.guarantee.promise.condition)
}

/// How many more nodes must fail to stop which operations, and where.
fn failures(group: &Group) -> Vec<String> {
    let tolerance = &group.answer.tolerance;
    let now = tolerance.now();
    let (reads, writes) = tolerance.survived();
    let (nodes, stopped) = if now.is_whole() {
        (reads.min(writes) + 1, operations(reads <= writes, writes <= reads))
    } else {
        (0, operations(!now.reads, !now.writes))
    };
    let mut facts = vec![format!("nodes={nodes} stops={stopped}")];
    if !tolerance.down.is_empty() {
        facts.push(format!("down={}", tolerance.down.len()));
    }
    for clients in tolerance.clients.iter().filter(|clients| !clients.region.is_empty()) {
        let [reads, writes] = [&clients.reads, &clients.writes]
            .map(|sets| sets.smallest(Domain::Node).is_some_and(|set| set.len() <= nodes));
        let stopped = operations(reads || !clients.now.reads, writes || !clients.now.writes);
        facts.push(format!("{}={stopped}", clients.region));
    }
    facts
}

/// What the loss of each rack or region stops.
fn zones(group: &Group, domain: Domain) -> Vec<String> {
    let mut facts = vec!["zones".to_owned()];
    for zone in group.answer.tolerance.zones.iter().filter(|zone| zone.domain == domain) {
        facts.push(format!(
            "{}={}",
            zone.name,
            operations(!zone.without.reads, !zone.without.writes)
        ));
    }
    facts
}

/// What can lose acknowledged writes.
fn losses(group: &Group) -> Vec<String> {
    let mut facts = Vec::new();
    for (severity, fact) in [(Severity::FailoverLoses, FAILOVER), (Severity::NodeLoses, ONE_DISK)] {
        if group.weaknesses.iter().any(|weakness| weakness.severity == severity) {
            facts.push(fact.to_owned());
        }
    }
    if facts.is_empty() {
        let tolerance = &group.answer.tolerance;
        let copies = tolerance
            .clients
            .iter()
            .filter_map(|clients| Some(clients.data.smallest(Domain::Node)?.len()));
        let zones = tolerance.zones.iter().filter(|zone| zone.loses_data);
        facts.push(guaranteed(group));
        facts.extend(copies.min().map(|copies| format!("copies={copies}")));
        facts.extend(zones.map(|zone| format!("zone={}", zone.name)));
    }
    facts
}

pub(super) fn of_exposure(Exposure { risk, stops: (reads, writes), .. }: &Exposure) -> String {
    if risk.kind == RiskKind::Ephemeral {
        return NO_VOLUME.to_owned();
    }
    format!("pods={} stops={}", risk.nodes.len(), operations(*reads, *writes))
}

/// The key of datasets that the database refuses.
pub(super) fn of_invalid<'a>(
    deployment: &Deployment,
    datasets: impl IntoIterator<Item = &'a Dataset>,
) -> String {
    let mut facts = vec![format!("nodes={}", deployment.topology.nodes.len())];
    for dataset in datasets {
        facts.extend(dataset.replicas.as_ref().map(|replicas| format!("rf={replicas}")));
        facts.extend(dataset.settings.iter().map(|(name, value)| format!("{name}={value}")));
    }
    facts.join(" ")
}

/// `None` if only its sentence tells it from other unknowns.
pub(super) fn of_unknown(unknown: &Unknown, deployment: &Deployment) -> Option<String> {
    if unknown.key.is_some() {
        return unknown.key.clone();
    }
    Some(match &unknown.otherwise {
        Otherwise::Anything
        | Otherwise::Exposed(_)
        | Otherwise::Set(_)
        | Otherwise::Transactions(_) => return None,
        Otherwise::Setting(option) => format!("setting {option}"),
        Otherwise::Replicas => {
            let mut all = deployment.datasets.iter().chain(&deployment.dependencies);
            let dataset = all.find(|dataset| dataset.origins.replicas == Origin::Assumed)?;
            format!("rf={} {}", dataset.replicas.as_ref()?, dataset.name).trim_end().to_owned()
        }
        Otherwise::Down(nodes) => format!("down {}", nodes.join(" ")),
        Otherwise::OneDown(nodes) => format!("one-down {}", nodes.join(" ")),
        Otherwise::Alone(role) => format!("alone {role:?}"),
        Otherwise::Needed(dataset) => format!("needed {}", dataset.name),
        Otherwise::Electors(_) => "electors".to_owned(),
        Otherwise::Leader => "leader".to_owned(),
        Otherwise::Beside => "shared-hosts".to_owned(),
        Otherwise::Unspread => "racks-ignored".to_owned(),
        Otherwise::Together => "same-address".to_owned(),
    })
}
