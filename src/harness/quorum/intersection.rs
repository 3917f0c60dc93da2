//! The smallest intersection of quorums.

use super::minimal::TooMany;
use super::rule::Rule;
use super::set::NodeSet;

/// Two quorums with the smallest intersection.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Intersection {
    /// A quorum of the first rule.
    pub first: NodeSet,
    /// A quorum of the second rule.
    pub second: NodeSet,
    /// Size of their intersection, counting only relevant nodes.
    pub nodes: u32,
}

impl Intersection {
    /// Whether all quorums intersect.
    pub fn always(&self) -> bool {
        self.nodes > 0
    }
}

/// The smallest intersection of a quorum of `first` and one of `second`.
///
/// Constant time for thresholds. Otherwise enumerates the minimal quorums of one rule.
pub fn fewest_in_common(first: &Rule, second: &Rule) -> Result<Intersection, TooMany> {
    fewest_in_common_among(first, second, NodeSet(u64::MAX))
}

/// Like [`fewest_in_common`], but counts only nodes in `counting`, such as those that hold data rather than witnesses.
pub fn fewest_in_common_among(
    first: &Rule,
    second: &Rule,
    counting: NodeSet,
) -> Result<Intersection, TooMany> {
    if let (
        Rule::Threshold { needed: r, among: readers },
        Rule::Threshold { needed: w, among: writers },
    ) = (first, second)
    {
        return Ok(thresholds((*r, *readers), (*w, *writers), counting));
    }
    match against_each(first, second, counting) {
        Ok(meeting) => Ok(meeting),
        Err(TooMany) => {
            against_each(second, first, counting).map(|Intersection { first, second, nodes }| {
                Intersection { first: second, second: first, nodes }
            })
        }
    }
}

/// Each side prefers nodes that the other side lacks, then nodes that do not count. The second side also prefers nodes
/// that the first did not choose.
fn thresholds(
    (r, readers): (u32, NodeSet),
    (w, writers): (u32, NodeSet),
    counting: NodeSet,
) -> Intersection {
    let prefer = |needed: u32, kinds: &[NodeSet]| {
        kinds
            .iter()
            .fold(NodeSet::EMPTY, |set, kind| set.union(kind.without(set).take(needed - set.len())))
    };
    let both = readers.intersection(writers);
    let first = prefer(r, &[readers.without(writers), both.without(counting), both]);
    let free = writers.without(first).union(writers.without(counting));
    let second = prefer(w, &[free, writers]);
    Intersection { first, second, nodes: first.intersection(second).intersection(counting).len() }
}

fn against_each(listed: &Rule, other: &Rule, counting: NodeSet) -> Result<Intersection, TooMany> {
    let quorums = listed.minimal_quorums()?;
    // With repeated nodes the cheapest quorum requires enumerating all, which is done only once.
    let others = if other.repeated().is_empty() { None } else { Some(other.minimal_quorums()?) };
    let mut best: Option<Intersection> = None;
    for first in quorums {
        let costly = first.intersection(counting);
        let (nodes, second) = match &others {
            None => other.cheapest(costly)?,
            Some(others) => others
                .iter()
                .map(|set| (set.intersection(costly).len(), *set))
                .min()
                .expect("a rule has a quorum"),
        };
        if best.is_none_or(|best| nodes < best.nodes) {
            best = Some(Intersection { first, second, nodes });
        }
        if nodes == 0 {
            break;
        }
    }
    Ok(best.expect("a rule has a quorum"))
}
