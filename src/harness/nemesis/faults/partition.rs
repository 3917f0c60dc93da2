//! The network is partitioned.

use super::{FaultKind, Part};
use crate::nemesis::Targets::{
    self, Bridge, DataCentre, Halves, Leader, MajorityRing, One, OneWay,
};
use crate::nemesis::{FaultAction, Link};
use crate::protocol::NodeId;

impl FaultKind {
    /// The network is partitioned.
    pub const PARTITION: Self = Self {
        name: "partition",
        events: ["partition", "heal"],
        part: Part::Links,
        field: "shapes",
        targets: &[Halves, One, MajorityRing, Bridge, OneWay, Leader, DataCentre],
        usual: &[Halves, One, MajorityRing, Bridge, OneWay, DataCentre],
        draw: |draw| {
            let (nodes, count) =
                draw.order(|shape, nodes, count| !cuts(shape, nodes, count).is_empty());
            FaultAction::Cut(cuts(draw.drawn, &nodes, count))
        },
        ..Self::BASE
    };
}

/// The links to cut, for nodes in random order of which the first `count` are affected.
fn cuts(shape: Targets, nodes: &[NodeId], count: usize) -> Vec<Link> {
    let n = nodes.len();
    let across = |left: &[NodeId], right: &[NodeId]| {
        left.iter().flat_map(|a| right.iter().map(|b| (*a, *b))).collect::<Vec<_>>()
    };
    let both = |pairs: Vec<Link>| pairs.iter().flat_map(|(a, b)| [(*a, *b), (*b, *a)]).collect();
    match shape {
        Bridge => both(across(&nodes[..count], &nodes[(count + 1).min(n)..])),
        OneWay => across(&nodes[..count], &nodes[count..]),
        MajorityRing => {
            // Each node keeps the links to its nearest neighbours in the ring, enough for a majority.
            let reach = n / 4 + usize::from(n % 4 > 1);
            let far = |i: &usize, j: &usize| {
                let distance = i.abs_diff(*j);
                distance.min(n - distance) > reach
            };
            let pairs = (0..n).flat_map(|i| (0..n).map(move |j| (i, j)));
            pairs.filter(|(i, j)| far(i, j)).map(|(i, j)| (nodes[i], nodes[j])).collect()
        }
        _ => both(across(&nodes[..count], &nodes[count..])),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The number of nodes whose messages reach each node, itself included.
    fn heard(n: u16, cuts: &[Link]) -> Vec<usize> {
        let hears = |to: u16| (0..n).filter(move |from| !cuts.contains(&(*from, to))).count();
        (0..n).map(hears).collect()
    }

    #[test]
    fn partitions_have_their_shapes() {
        for n in 2..=9_u16 {
            let nodes: Vec<NodeId> = (0..n).collect();
            let majority = usize::from(n) / 2 + 1;
            let half = usize::from(n) / 2;
            for node in heard(n, &cuts(MajorityRing, &nodes, half)) {
                assert!(node >= majority.min(usize::from(n)), "{n}: hears {node}");
                assert!(n < 5 || node < usize::from(n), "{n}: nothing is cut");
            }
            let halves = heard(n, &cuts(Halves, &nodes, half));
            assert_eq!(halves.iter().filter(|count| **count == half).count() % half, 0);
            assert_eq!(halves.iter().sum::<usize>(), half * half + (n as usize - half).pow(2));
            let one = heard(n, &cuts(One, &nodes, 1));
            assert_eq!(one.iter().filter(|count| **count == 1).count(), 1 + usize::from(n == 2));
            let bridge = heard(n, &cuts(Bridge, &nodes, half));
            assert!(n < 3 || bridge.contains(&usize::from(n)), "{n}: no bridge");
            let one_way = cuts(OneWay, &nodes, half);
            assert!(one_way.iter().all(|(from, to)| !one_way.contains(&(*to, *from))));
        }
    }
}
