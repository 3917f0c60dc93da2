//! The analysis of spread replicas against one that lists every possible replica set, and tries every set of failures.

use proptest::prelude::*;
use quorate_harness::quorum::Formula;

use super::*;

fn sets(of: usize) -> impl Iterator<Item = Vec<usize>> {
    (0..1_usize << of).map(move |set| (0..of).filter(|node| set >> node & 1 == 1).collect())
}

/// Every replica set that a system may choose.
fn possible(topology: &Topology, spread: Spread, counts: &[(String, u16)]) -> Vec<ReplicaSet> {
    let fits = |set: &Vec<usize>, (region, count): &(String, u16)| {
        let members = topology.members(region);
        let mut racks: Vec<_> =
            members.iter().map(|node| topology.nodes[*node].location()).collect();
        racks.sort_unstable();
        racks.dedup();
        let in_racks = |nodes: &[usize]| -> Vec<usize> {
            let within = |rack| {
                nodes.iter().filter(|node| topology.nodes[**node].location() == rack).count()
            };
            racks.iter().copied().map(within).collect()
        };
        let (least, most) = spread.limits(usize::from(*count), &in_racks(&members));
        let used = in_racks(set);
        used.iter().sum::<usize>() == usize::from(*count)
            && used.iter().filter(|count| **count > 0).count() >= least
            && used.iter().all(|count| *count <= most)
    };
    let all = sets(topology.nodes.len()).filter(|set| counts.iter().all(|count| fits(set, count)));
    all.map(|set| ReplicaSet::new("", set)).collect()
}

/// The sizes of the smallest sets, since several may be as small.
fn sizes(tolerance: &Tolerance) -> Vec<Option<usize>> {
    let all = tolerance
        .clients
        .iter()
        .flat_map(|clients| [&clients.reads, &clients.writes, &clients.data]);
    all.flat_map(|sets| Domain::ALL.map(|domain| sets.smallest(domain).map(<[String]>::len)))
        .collect()
}

proptest! {
    #[test]
    fn few_replica_sets_stand_for_all(
        places in prop::collection::vec((0..2_usize, 0..3_usize, prop::bool::weighted(0.15)), 2..8),
        spread in prop::sample::select(vec![Spread::Anywhere, Spread::TwoRacks, Spread::Racks, Spread::Evenly]),
        (wanted, read, write) in (1..5_u16, 1..4_usize, 1..4_usize),
        (is_by_region, is_local) in any::<(bool, bool)>(),
    ) {
        let node = |(index, (region, rack, is_down)): (usize, (usize, usize, bool))| Node {
            region: format!("dc{region}"),
            rack: format!("rack{rack}"),
            is_down,
            ..Node::new(format!("n{index}"))
        };
        let topology = Topology { nodes: places.into_iter().enumerate().map(node).collect(), ..Topology::default() };
        let count = |region: &str| (region.to_owned(), wanted.min(topology.members(region).len() as u16));
        let mut counts = if is_by_region { vec![count("dc0"), count("dc1")] } else { vec![count("")] };
        counts.retain(|(_, count)| *count > 0);
        let rule = |replicas: &Replicas<'_>| {
            let is_asked = |node: &Node| !(is_local && is_by_region) || replicas.client.is_empty() || node.region == replicas.client;
            Rules {
                reads: Formula::at_least(read, replicas.such(is_asked)),
                ..Rules::of_quorum(Formula::at_least(write, replicas.data()))
            }
        };
        let listed = possible(&topology, spread, &counts);
        let placements = [Placement::Spread(spread), Placement::Listed(listed.clone())];
        let [few, all] = placements.map(|placement| {
            Layout { topology: &topology, placement: &placement, counts: &counts, rule: &rule }.tolerance(None, None)
        });
        prop_assert_eq!(sizes(&few), sizes(&all));
        prop_assert_eq!((&few.zones, &few.needed, few.now()), (&all.zones, &all.needed, all.now()));
        let stops_writes = |lost: &Vec<usize>| {
            let is_live = |node: &&usize| !lost.contains(node) && !topology.nodes[**node].is_down;
            listed.iter().any(|set| set.replicas.iter().filter(is_live).count() < write)
        };
        let smallest = sets(topology.nodes.len()).filter(stops_writes).map(|lost| lost.len()).min();
        prop_assert_eq!(few.clients[0].writes.smallest(Domain::Node).map(<[String]>::len), smallest);
    }
}

#[test]
fn names_stand_for_nodes_racks_and_regions() {
    let mut topology = Topology::numbered(&[("us".to_owned(), 2), ("eu".to_owned(), 2)]);
    for (node, rack) in topology.nodes.iter_mut().zip(["a", "b", "a", "c"]) {
        node.rack = rack.to_owned();
    }
    for (name, nodes) in [("n2", &[1][..]), ("eu", &[2, 3]), ("c", &[3]), ("eu/a", &[2])] {
        assert_eq!(topology.named(name).as_deref(), Ok(nodes));
    }
    assert!(topology.named("a").is_err_and(|error| error.contains("us/a")));
    assert!(topology.named("x").is_err_and(|error| error.contains("n4; us/a")));
}
