//! The deployment that a cluster has reported.

use quorate_databases::cluster::view::{Peer, Stored, View};
use quorate_databases::cluster::{Dataset, Deployment, Knowledge, Source};
use quorate_databases::settings::Settings;
use quorate_databases::topology::{Node, Origin, Topology};

/// A member, with the origins of what the cluster has reported about it.
fn member(peer: &Peer) -> Node {
    let mut node = peer.node.clone();
    let reported = |is_reported| if is_reported { Origin::Discovered } else { Origin::Assumed };
    (node.origins.member, node.origins.role) = (Origin::Discovered, Origin::Discovered);
    node.origins.region = reported(!node.region.is_empty());
    node.origins.rack = reported(!node.rack.is_empty());
    if peer.is_up.is_some() {
        node.origins.state = Origin::Discovered;
    }
    node
}

/// The cluster as it is in a view.
///
/// # Errors
/// If there is no rule for its product.
pub fn deployment_of_view(view: &View) -> Result<Deployment, String> {
    let system = view.rule.ok_or_else(|| {
        let notes =
            view.notes.iter().map(|note| format!(" {note}")).collect::<Vec<_>>().concat();
        format!(
            "cannot explain this cluster of {}: there is no rule for it, or too little is known; `quorate run --connect` tests it.{notes}",
            view.title()
        )
    })?;
    let dataset = |stored: &Stored| {
        let replicas = stored.replicas.as_deref().map(str::parse).transpose();
        let replicas = replicas.map_err(|problem| format!("{}: {problem}", stored.name))?;
        let mut dataset = Dataset { name: stored.name.clone(), ..Dataset::default() };
        match replicas {
            Some(replicas) => dataset.set_replicas(replicas, Origin::Discovered),
            None if view.is_partial => {}
            None => dataset.origins.replicas = Origin::Discovered,
        }
        if let Some(placement) = &stored.placement {
            dataset.set_placement(placement.clone(), Origin::Discovered);
        }
        for (name, value) in &stored.settings {
            let is_guess = stored.guesses.contains(&&name[..]);
            dataset.set(name, value, if is_guess { Origin::Assumed } else { Origin::Discovered });
        }
        for option in &stored.defaults {
            dataset.set_origin(option, Origin::Discovered);
        }
        dataset.impairments.clone_from(&stored.impairments);
        Ok(dataset)
    };
    let mut knowledge = Knowledge { source: Source::Cluster, ..view.knowledge.clone() };
    let manager = Settings::named(system).and_then(|system| (system.behaviour.manager_in)(view));
    knowledge.manager = manager.map(str::to_owned);
    for peer in &view.members {
        knowledge.ids.insert(peer.node.name.clone(), peer.id.clone());
        // A controller or a Sentinel beside a server is nothing unusual.
        if peer.node.is_member() {
            knowledge.locate(&peer.node.name, &peer.host);
        }
    }
    Ok(Deployment {
        system: system.to_owned(),
        product: view.title(),
        topology: Topology {
            nodes: view.members.iter().map(member).collect(),
            ..Topology::default()
        },
        datasets: view.datasets.iter().map(dataset).collect::<Result<_, String>>()?,
        dependencies: view.dependencies.iter().map(dataset).collect::<Result<_, String>>()?,
        knowledge,
        notes: [format!("This is the state that {} reports now.", view.title())]
            .into_iter()
            .chain(view.notes.clone())
            .collect(),
    })
}
