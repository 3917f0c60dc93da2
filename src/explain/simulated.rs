//! The part of a deployment that the simulator can model.

use quorate_databases::cluster::{Dataset, Deployment};
use quorate_databases::settings::DatabaseConfig;
use quorate_databases::topology::{Domain, Origin, Placement, Role};
use quorate_harness::protocol::Protocol;
use quorate_harness::support::wording::{list, some_of};
use quorate_workload::configuration_of;

/// Its dataset, or one with the partitions of several that have the same settings.
///
/// # Errors
/// If they differ.
pub fn only_dataset(deployment: &Deployment) -> Result<Dataset, String> {
    let first = deployment.datasets.first().ok_or("there is no dataset")?;
    if deployment
        .datasets
        .iter()
        .any(|one| (&one.replicas, &one.settings) != (&first.replicas, &first.settings))
    {
        let names: Vec<&str> =
            deployment.datasets.iter().map(|dataset| dataset.name.as_str()).collect();
        return Err(format!(
            "the datasets have different settings; expected --only with one of {}",
            some_of(&names)
        ));
    }
    let mut all = first.clone();
    for other in &deployment.datasets[1..] {
        all.impairments.extend_from_slice(&other.impairments);
        match (&mut all.placement, &other.placement) {
            (Some(Placement::Listed(own)), Some(Placement::Listed(sets))) => {
                own.extend_from_slice(sets);
            }
            (own, other) if own == other => {}
            _ => {
                return Err(
                    "the datasets are placed in different ways; expected --only with one of them"
                        .to_owned(),
                );
            }
        }
    }
    Ok(all)
}

/// The settings to simulate, and a sentence on what the simulation leaves out, if anything.
///
/// # Errors
/// If the settings are invalid, or datasets have different ones.
pub fn simulated_workload(
    deployment: &Deployment,
) -> Result<(DatabaseConfig, Option<String>), String> {
    simulated_workload_on(deployment, 0)
}

/// The same if the simulator has at least so many of its nodes.
pub fn simulated_workload_on(
    deployment: &Deployment,
    count: u16,
) -> Result<(DatabaseConfig, Option<String>), String> {
    let dataset = &only_dataset(deployment)?;
    let config = deployment.config(dataset)?;
    let choice = config.choice()?;
    deployment.placement(dataset, &choice)?;
    let (topology, nodes) = (&deployment.topology, &deployment.topology.nodes);
    let has_regions = !topology.zones(Domain::Region).names.is_empty();
    let left_out = [
        ("the other nodes", topology.members("").len() > usize::from(choice.n().max(count))),
        (
            "the shortage of nodes",
            choice
                .counts()
                .iter()
                .any(|(region, count)| topology.members(region).len() < (*count).into()),
        ),
        ("regions", has_regions && config.replicas.centres().len() < 2),
        ("racks", topology.zones(Domain::Rack).names.len() > 1),
        (
            "roles",
            nodes.iter().any(|node| !matches!(node.roles[..], [Role::Voter | Role::Primary])),
        ),
        ("weights", nodes.iter().any(|node| node.weight != 1 || !node.group.is_empty())),
        ("which nodes are down", nodes.iter().any(|node| node.is_down)),
    ];
    let left_out: Vec<&str> =
        left_out.into_iter().filter(|(_, is_there)| *is_there).map(|(what, _)| what).collect();
    let note = (!left_out.is_empty()).then(|| {
        format!("the simulation has the replicas of one key, without {}; `quorate explain` covers these", list(&left_out))
    });
    let given =
        topology.such(|node| node.is_member() && node.origins.member != Origin::Assumed).len();
    let larger = configuration_of(&choice)
        .ok()
        .filter(|model| model.protocol == Protocol::Sloppy && (1..model.n.into()).contains(&given));
    let of_fallbacks = larger.map(|model| {
        format!("the simulation has {} nodes instead of {given}, so that some can stand in for replicas; it survives more failures than `quorate explain` finds for yours", model.n)
    });
    let note =
        note.into_iter().chain(of_fallbacks).reduce(|first, second| format!("{first}; {second}"));
    let weakened = (choice.system.behaviour.weakened)(&choice, topology)
        .map(|choice| choice.database_config());
    Ok((weakened.unwrap_or_else(|| config.clone()), note))
}
