//! A Redis Cluster that only options describe. Its shards are laid out as `redis-cli --cluster create` tries to: the primaries
//! take turns among the zones, and each replica is away from the other nodes of its shard.

use std::collections::BTreeMap;

use quorate_harness::support::wording::counted;

use crate::cluster::{Deployment, Unknown};
use crate::settings::Variant;
use crate::topology::{Node, Origin, Placement, ReplicaSet, Role};

const NAME: &str = "redis-cluster";
/// `redis-cli` creates no cluster with fewer primaries.
const SHARDS_MIN: usize = 3;

pub(super) const VARIANT: Variant =
    Variant { name: NAME, meaning: "Redis with shards", describe, shard: Some(shard) };

fn describe(deployment: &mut Deployment) {
    deployment.knowledge.manager = Some(NAME.to_owned());
    for name in ["quorum", "no-failover"] {
        deployment.datasets[0].set_origin(name, Origin::VendorDefault);
    }
}

/// The places of the nodes: the first one of each zone, then the second one of each, and so on.
fn in_turns(nodes: &[Node]) -> Vec<usize> {
    let (mut in_rack, mut in_region) = (BTreeMap::new(), BTreeMap::new());
    let mut order: Vec<usize> = (0..nodes.len()).collect();
    let next = |count: &mut usize| std::mem::replace(count, *count + 1);
    let turns: Vec<usize> = nodes
        .iter()
        .map(|node| next(in_rack.entry((&node.region, &node.rack)).or_default()))
        .collect();
    order.sort_by_key(|place| turns[*place]);
    let mut turns = vec![0; nodes.len()];
    for place in &order {
        turns[*place] = next(in_region.entry(&nodes[*place].region).or_default());
    }
    order.sort_by_key(|place| turns[*place]);
    order
}

/// The nodes of each shard, beginning with its primary.
fn shards_of(nodes: &[Node], count: usize) -> Vec<Vec<usize>> {
    let mut shards = vec![Vec::new(); count];
    for round in in_turns(nodes).chunks(count) {
        // In three zones, the second round would put each replica beside its primary unless it is shifted by one.
        let neighbours = |shift: &usize| {
            let (mut in_region, mut in_rack) = (0, 0);
            for (number, shard) in shards.iter().enumerate() {
                let new = &nodes[round[(number + shift) % count]];
                for old in shard.iter().map(|place: &usize| &nodes[*place]) {
                    in_region += usize::from(old.region == new.region);
                    in_rack += usize::from(old.region == new.region && old.rack == new.rack);
                }
            }
            (in_region, in_rack)
        };
        let shift = (0..count).min_by_key(neighbours).unwrap_or_default();
        for (number, shard) in shards.iter_mut().enumerate() {
            shard.push(round[(number + shift) % count]);
        }
    }
    shards
}

fn shard(deployment: &mut Deployment) -> Result<(), String> {
    const EXACT: &str = "--from with the output of `CLUSTER NODES`";
    let (nodes, dataset) = (&mut deployment.topology.nodes, &mut deployment.datasets[0]);
    let replicas = dataset.replicas.clone().unwrap_or_default();
    let copies = usize::from(replicas.total());
    if !replicas.centres().is_empty() {
        return Err(format!(
            "{NAME}: --rf {replicas} is the size of one shard; expected a number, and the regions in --nodes"
        ));
    }
    if nodes.iter().any(|node| node.roles != [Role::Voter]) {
        return Err(format!(
            "{NAME}: its primaries vote, so it has no Sentinels; expected no roles, or {EXACT}"
        ));
    }
    let count = nodes.len() / copies;
    let size = counted(copies as u64, "node");
    if count < SHARDS_MIN || !nodes.len().is_multiple_of(copies) {
        return Err(format!(
            "{NAME}: {} cannot form {SHARDS_MIN} or more shards of {size} each; expected --rf with the size of a shard, or {EXACT}",
            counted(nodes.len() as u64, "node")
        ));
    }
    let mut sets = Vec::new();
    for (shard, number) in shards_of(nodes, count).into_iter().zip(1..) {
        // The primaries agree on failovers by majority, as Sentinels do.
        nodes[shard[0]].roles = vec![Role::Primary, Role::Sentinel];
        sets.push(ReplicaSet::new(format!("shard {number}"), shard));
    }
    dataset.set_placement(Placement::Listed(sets), Origin::Assumed);
    let has_zones = nodes.iter().any(|node| !node.region.is_empty() || !node.rack.is_empty());
    let spread = if has_zones { ", spread evenly over the zones" } else { "" };
    let assumed = format!("there are {count} shards of {size} each{spread}");
    deployment.notes.push(format!("This takes {count} shards of {size} each{spread}."));
    let remedy = format!("use --nodes and --rf, or {EXACT}");
    deployment.knowledge.unknowns.push(Unknown::opaque(assumed, remedy).stated());
    Ok(())
}
