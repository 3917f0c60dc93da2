//! The guarantee while the membership changes.

use super::{Change, Settings};
use crate::protocol::prelude::*;

const SOURCE: &str = "Lynch and Shvartsman, \"RAMBO\", DISC 2002; Ongaro 2014, chapter 4";

pub(super) fn promise(config: &Configuration) -> Promise {
    let Settings { members: old, change, .. } = config.own.members;
    let new = config.own.members.after();
    if change == Change::Joint {
        return Promise::because(
            "change = \"joint\": operations need majorities of old and new members",
        )
        .explained(
            "Until a majority of the new members stores everything that a majority of the old ones \
             has acknowledged, every operation needs majorities of both.",
            SOURCE,
        );
    }
    if majorities_meet(old, new) {
        return Promise::because(
            "every majority of old members intersects every majority of new ones",
        )
        .explained(
            "Nodes may switch at different times and in any order: the quorum of every operation \
             intersects those of all earlier ones. This always holds if only one node joins or \
             leaves.",
            SOURCE,
        );
    }
    Promise::because("change = \"alone\", but old and new majorities need not intersect")
        .explained(
            "Some nodes still use the old members while others already use the new ones, which may \
             lack earlier writes.",
            SOURCE,
        )
        .only(Condition::Eventual, "change = \"joint\"")
}

/// Whether every majority of one set intersects every majority of another.
fn majorities_meet(one: NodeSet, other: NodeSet) -> bool {
    let common = one.iter().filter(|node| other.contains(*node)).count() as u16;
    // In the worst case, each majority has as many nodes as possible that are not in the other set.
    let needs = |set: NodeSet| (set.len() / 2 + 1).saturating_sub(set.len() - common);
    needs(one) + needs(other) > common
}

#[cfg(test)]
mod tests {
    use super::*;

    fn all_meet(one: &[u16], other: &[u16]) -> bool {
        let set = |nodes: &[u16]| nodes.iter().copied().collect();
        majorities_meet(set(one), set(other))
    }

    #[test]
    fn one_node_may_join_or_leave_alone_and_two_may_not() {
        assert!(all_meet(&[0, 1, 2], &[0, 1, 2]));
        assert!(all_meet(&[0, 1, 2], &[0, 1, 2, 3]));
        assert!(all_meet(&[0, 1, 2, 3], &[0, 1, 2]));
        assert!(
            !all_meet(&[0, 1, 2], &[0, 1, 3]),
            "one leaves and one joins: 0 and 2 miss 1 and 3"
        );
        assert!(!all_meet(&[0, 1, 2], &[0, 1, 2, 3, 4]), "0 and 1 miss 2, 3 and 4");
        assert!(!all_meet(&[0, 1, 2], &[2, 3, 4]));
        assert!(!all_meet(&[0], &[1]));
    }
}
