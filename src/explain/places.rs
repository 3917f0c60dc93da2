//! Where the leader is, and where the nodes are that elect it. If a zone is lost, either can decide the answer.

use quorate_databases::cluster::{Blocks, Deployment, Otherwise, Unknown};
use quorate_databases::settings::Settings;
use quorate_databases::topology::{Domain, Origin, Role, Topology};
use quorate_workload::guarantee::Requirements;

use crate::Review;

/// The node that leads with `--leader-in`: the primary if it is in that place, and otherwise the first one there.
///
/// # Errors
/// If the system has no leader, or no node there may lead.
pub fn leader_in(place: &str, system: &Settings, topology: &Topology) -> Result<usize, String> {
    let wrong = |problem: &str| format!("--leader-in {place}: {problem}");
    if !system.behaviour.roles.contains(&Role::Primary) {
        return Err(wrong(&format!("{} has no leader", system.name)));
    }
    let mut nodes = topology.named(place).map_err(|problem| wrong(&problem))?;
    nodes.retain(|node| topology.nodes[*node].may_lead());
    let known = topology.primary().filter(|primary| nodes.contains(primary));
    known.or(nodes.first().copied()).ok_or_else(|| wrong("no node there may lead"))
}

/// Whether the user has named all nodes of some rack or region as down.
fn has_lost_zone(topology: &Topology) -> bool {
    [Domain::Rack, Domain::Region].into_iter().any(|domain| {
        let zones = topology.zones(domain);
        let mut is_lost = vec![true; zones.names.len()];
        for (node, zone) in topology.nodes.iter().zip(zones.of) {
            is_lost[zone] &= node.is_down && node.origins.state == Origin::Given;
        }
        is_lost.len() > 1 && is_lost.contains(&true)
    })
}

/// What nobody has said about these places, if the question is about the loss of a zone.
pub(super) fn unknown_places(
    deployment: &Deployment,
    system: &Settings,
    review: &Review,
    requirements: Option<&Requirements>,
) -> Vec<Unknown> {
    let (topology, roles) = (&deployment.topology, system.behaviour.roles);
    if requirements.is_none_or(|required| required.zones.is_empty() && !has_lost_zone(topology)) {
        return Vec::new();
    }
    let mut all = Vec::new();
    let electors = review.groups.iter().find_map(|group| group.answer.guarantee.unplaced_electors);
    if let Some((electors, role)) = electors.zip(roles.iter().find(|role| role.is_separate())) {
        all.push(Unknown::new(
            format!("no zone has half of the {electors}"),
            "use --controllers with their number in each region, or with 3 for one in each zone",
            Otherwise::Electors(*role),
        ));
    }
    if let [(first, _), _, ..] = &topology.leader_places()[..]
        && roles.contains(&Role::Primary)
        && topology.primary().is_none()
    {
        all.push(Unknown::new(
            format!("the leader is in {first}"),
            "use --leader-in",
            Otherwise::Leader,
        ));
    }
    all.into_iter().map(|unknown| Unknown { blocks: Blocks::Requirements, ..unknown }).collect()
}

/// The same cluster with its leader in each place.
pub(super) fn with_each_leader(deployment: &Deployment) -> Vec<Deployment> {
    let led_by = |(_, node)| {
        let mut other = deployment.clone();
        other.topology.lead_by(node);
        other
    };
    deployment.topology.leader_places().into_iter().map(led_by).collect()
}

/// The same cluster with all that elects its leader on one node: the first, and each first one that is down in a region.
pub(super) fn with_electors_together(deployment: &Deployment, role: Role) -> Vec<Deployment> {
    let topology = &deployment.topology;
    let mut hosts = topology.such(|node| node.is_down);
    hosts.dedup_by_key(|node| &topology.nodes[*node].region);
    let on = |host: usize| {
        let mut other = deployment.clone();
        other.topology.nodes[host].roles.push(role);
        other
    };
    hosts.into_iter().chain([0]).map(on).collect()
}
