//! Which replicas a coordinator contacts in a phase, and how many answers suffice.

use crate::protocol::lww::reads_nearest;
use crate::protocol::prelude::*;

/// The quorum that a phase needs.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub(super) enum Need {
    /// A read quorum.
    #[default]
    Read,
    /// A write quorum.
    Write,
}

impl Need {
    fn is_met(self, config: &Configuration, nodes: NodeSet) -> bool {
        match self {
            Self::Read => config.is_read_quorum(nodes),
            Self::Write => config.is_write_quorum(nodes),
        }
    }
}

/// One more than the default of Cassandra's `dynamic_snitch_badness_threshold`.
const BADNESS_MAX: u64 = 2;

/// The nodes that take part in a phase.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub(super) struct Participants {
    /// The nodes to contact.
    pub(super) contacted: NodeSet,
    /// The nodes whose answers are expected.
    pub(super) expected: NodeSet,
}

/// Chooses the nodes to contact in a phase of a request that the node `id` coordinates, which suspects some nodes of
/// being down.
pub(super) fn choose(
    config: &Configuration,
    id: NodeId,
    (request, key): (RequestId, Key),
    need: Need,
    suspects: NodeSet,
) -> Participants {
    let all = eligible(config, need);
    match config.contact {
        Contact::All if need == Need::Read && reads_nearest(config) => {
            let nearest = nearest(config, id, key, suspects);
            Participants { contacted: nearest, expected: nearest }
        }
        Contact::All => Participants { contacted: all, expected: all },
        Contact::Quorum => {
            let enough = enough(config, id, need, suspects);
            Participants { contacted: enough, expected: enough }
        }
        Contact::RandomQuorum => {
            let chosen = by_chance(config, request, need);
            Participants { contacted: chosen, expected: chosen }
        }
        // Suspects are contacted, too: otherwise their recovery would go unnoticed.
        Contact::LiveMajority => {
            let alive = all.iter().filter(|node| !suspects.contains(*node)).collect();
            Participants { contacted: all, expected: alive }
        }
    }
}

pub(super) fn eligible(config: &Configuration, need: Need) -> NodeSet {
    match (&config.system, config.levels, need) {
        // A read contacts only the data centres that its level names.
        (Some(system), Some(_), Need::Read) => system.reads.nodes().0.into(),
        _ => NodeSet::first(config.n),
    }
}

/// A minimal read quorum, without suspects and far nodes as far as possible.
///
/// Like Cassandra's dynamic snitch, a coordinator asks itself and then the replicas in the key's order on the ring. It only
/// sorts them by distance if that order is much worse.
fn nearest(config: &Configuration, id: NodeId, key: Key, suspects: NodeSet) -> NodeSet {
    let first = (key % Key::from(config.n)) as NodeId;
    let mut nodes: Vec<NodeId> = (0..config.n).map(|step| (first + step) % config.n).collect();
    nodes.sort_by_key(|node| *node != id);
    let distance = |node: &NodeId| config.round_trip(id, *node);
    let mut by_distance = nodes.clone();
    by_distance.sort_by_key(distance);
    if nodes
        .iter()
        .zip(&by_distance)
        .any(|(own, best)| distance(own) > BADNESS_MAX * distance(best))
    {
        nodes = by_distance;
    }
    nodes.sort_by_key(|node| suspects.contains(*node));
    nodes.into_iter().rfold(eligible(config, Need::Read), |quorum, node| {
        if config.is_read_quorum(quorum.without(node)) { quorum.without(node) } else { quorum }
    })
}

/// Whether the answers of a phase suffice.
pub(super) fn is_enough(
    config: &Configuration,
    need: Need,
    participants: Participants,
    answered: NodeSet,
) -> bool {
    match config.contact {
        Contact::All | Contact::Quorum => need.is_met(config, answered),
        Contact::RandomQuorum => answered.contains_all(participants.expected),
        Contact::LiveMajority => answered.len() > participants.expected.len() / 2,
    }
}

/// A quorum of the node itself and those that follow it in the ring, the suspects last.
fn enough(config: &Configuration, id: NodeId, need: Need, suspects: NodeSet) -> NodeSet {
    let ring = || (0..config.n).map(|step| (id + step) % config.n);
    let trusted = ring().filter(|node| !suspects.contains(*node));
    let others = ring().filter(|node| suspects.contains(*node));
    let mut chosen = NodeSet::EMPTY;
    for node in trusted.chain(others) {
        if need.is_met(config, chosen) {
            break;
        }
        chosen.insert(node);
    }
    chosen
}

/// R or W nodes, drawn uniformly. The id of the request is the seed, so that a replay as a script contacts the same
/// nodes.
fn by_chance(config: &Configuration, request: RequestId, need: Need) -> NodeSet {
    let (count, salt) = match need {
        Need::Read => (config.r, 0),
        Need::Write => (config.w, 1 << 63),
    };
    let mut state = request.0 ^ salt;
    let mut nodes: Vec<NodeId> = (0..config.n).collect();
    for place in 0..usize::from(count) {
        state = mixed(state);
        let left = (nodes.len() - place) as u64;
        nodes.swap(place, place + (state % left) as usize);
    }
    nodes.into_iter().take(count.into()).collect()
}

/// The next number of SplitMix64 (Steele, Lea and Flood, OOPSLA 2014).
fn mixed(state: u64) -> u64 {
    let mut number = state.wrapping_add(0x9e37_79b9_7f4a_7c15);
    number = (number ^ (number >> 30)).wrapping_mul(0xbf58_476d_1ce4_e5b9);
    number = (number ^ (number >> 27)).wrapping_mul(0x94d0_49bb_1331_11eb);
    number ^ (number >> 31)
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::super::super::Protocol;
    use super::super::super::cost::Distances;
    use super::*;

    fn config(contact: Contact) -> Configuration {
        Configuration { contact, ..Configuration::new(Protocol::Abd, 5, 2, 3) }
    }

    fn set(nodes: &[NodeId]) -> NodeSet {
        nodes.iter().copied().collect()
    }

    #[test]
    fn enough_are_the_next_ones_and_suspects_come_last() {
        let config = config(Contact::Quorum);
        let asked =
            |need, suspects| choose(&config, 3, (RequestId(1), 0), need, set(suspects)).contacted;
        assert_eq!(asked(Need::Read, &[]), set(&[3, 4]));
        assert_eq!(asked(Need::Write, &[]), set(&[3, 4, 0]));
        assert_eq!(asked(Need::Write, &[4, 0]), set(&[3, 1, 2]));
        assert_eq!(asked(Need::Write, &[0, 1, 2, 4]), set(&[3, 4, 0]));
    }

    #[test]
    fn those_believed_alive_decide_how_many_are_enough() {
        let config = config(Contact::LiveMajority);
        let participants = choose(&config, 0, (RequestId(1), 0), Need::Write, set(&[2, 3, 4]));
        assert_eq!(participants.contacted, NodeSet::first(5));
        assert_eq!(participants.expected, set(&[0, 1]));
        assert!(!is_enough(&config, Need::Write, participants, set(&[0])));
        assert!(is_enough(&config, Need::Write, participants, set(&[0, 1])));
    }

    #[test]
    fn chance_waits_for_whom_it_asked_and_favours_nobody() {
        let config = config(Contact::RandomQuorum);
        let participants = choose(&config, 0, (RequestId(1), 0), Need::Read, NodeSet::EMPTY);
        let others = NodeSet::first(5)
            .iter()
            .filter(|node| !participants.contacted.contains(*node))
            .collect();
        assert_eq!(participants.contacted.len(), 2);
        assert!(is_enough(&config, Need::Read, participants, participants.contacted));
        assert!(!is_enough(&config, Need::Read, participants, others));
        let mut drawn: BTreeMap<u64, u64> = BTreeMap::new();
        for request in 0..10_000 {
            let participants =
                choose(&config, 0, (RequestId(request), 0), Need::Read, NodeSet::EMPTY);
            *drawn.entry(participants.contacted.into()).or_default() += 1;
        }
        assert_eq!(drawn.len(), 10, "all pairs of five nodes");
        // Each pair a thousand times, give or take five standard deviations of 30.
        assert!(drawn.values().all(|times| (850..1150).contains(times)), "{drawn:?}");
    }

    #[test]
    fn a_far_replica_is_only_passed_over_if_it_is_more_than_twice_as_slow() {
        for (far, expected) in [(10, [1, 1, 2]), (20, [1, 1, 2]), (21, [1, 1, 1])] {
            let mut config = Configuration::new(Protocol::Lww, 3, 2, 2);
            config
                .own
                .lww
                .read_nearest(Distances::new(3, |from, to| if from + to == 2 { far } else { 10 }));
            let asked = [0, 1, 2].map(|key| nearest(&config, 0, key, NodeSet::EMPTY));
            assert_eq!(asked, expected.map(|node| set(&[0, node])), "{far}");
        }
    }
}
