//! Raft: Ongaro and Ousterhout, "In search of an understandable consensus algorithm", USENIX ATC 2014. A
//! majority elects, a majority acknowledges, and any two majorities intersect.

use super::leader::{self, Candidate, Insync, LeaderBased, LeaderRules, Voter, in_order};
use super::ordered;
use super::prelude::*;

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Raft;

impl LeaderRules for Raft {
    const GIVES_UP: bool = true;

    fn may_lead(config: &Configuration, candidate: Candidate, voter: &Voter) -> bool {
        candidate.last >= voter.last || config.is(VOTES_FOR_OUTDATED_LOGS)
    }

    fn is_enough(config: &Configuration, _: NodeId, nodes: NodeSet, _: Insync) -> bool {
        nodes.len() + u16::from(config.is(COMMITS_WITHOUT_MAJORITY)) >= config.majority()
    }
}

mutants! { MUTANTS:
    VOTES_FOR_OUTDATED_LOGS = "votes-for-outdated-logs", Trust, "A node votes for candidates whose log is behind its own.";
    COMMITS_WITHOUT_MAJORITY = "commits-without-majority", Quorum, "One copy less than a majority commits an entry.";
}

pub(super) type StateMachine = LeaderBased<Raft>;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    mutants: &[mutant::DURABILITY, ordered::MUTANTS, leader::MUTANTS, MUTANTS],
    shared: &[Setting::READS, Setting::LEADER],
    keeps_acknowledged: |_| Some(true),
    ..ProtocolInfo::ordered(promise)
};

fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    let (n, majority) = (config.n, config.majority());
    let because = format!("majorities intersect: {majority} + {majority} > N = {n}");
    in_order(config, hazards, because, majority < n, "Ongaro 2014, chapters 3 and 6")
}
