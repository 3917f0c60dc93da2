//! How many node failures operations survive.

use super::Hazards;
use crate::protocol::{Configuration, Contact, Protocol, Reads, Retries};
use crate::quorum::{ReadWriteSystem, Rule};

/// How many nodes may be down, in the worst case, while clients of the others still get answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Survived {
    /// The number of failures that reads survive.
    pub reads: u16,
    /// The number of failures that writes survive.
    pub writes: u16,
}

/// How many failures a configuration survives. `None` if it has too many quorums to compute this.
pub fn survived(config: &Configuration) -> Option<Survived> {
    if config.retries() == Retries::Lower {
        return Some(Survived { reads: config.n - 1, writes: config.n - 1 });
    }
    let survived = (config.protocol.facts().survived)(config)?;
    let answers_alone =
        matches!(config.reads, Reads::Any | Reads::AnyUncommitted | Reads::AnyReplayed);
    Some(Survived { reads: if answers_alone { config.n - 1 } else { survived.reads }, ..survived })
}

/// How many nodes may fail for good, at any moment and after any other faults, while the others read and write. It is
/// 0 unless any quorum will do: otherwise the nodes that fail may be the only ones that are in sync, members, in a
/// client's data centre, or hold a value or a lock.
pub fn survived_for_good(config: &Configuration) -> u16 {
    use Protocol::{Abd, AbdSingleWriter, CasPaxos, Lww, Raft, Siblings};
    let takes_any_quorum =
        matches!(config.protocol, Abd | AbdSingleWriter | CasPaxos | Lww | Raft | Siblings)
            && config.contact != Contact::RandomQuorum
            && config.levels.is_none()
            && config.retries() != Retries::Lower
            && !(0..config.n).any(|node| config.is_witness(node) || config.is_byzantine(node));
    survived(config)
        .filter(|_| takes_any_quorum)
        .map_or(0, |survived| survived.reads.min(survived.writes))
}

/// Whether acknowledged writes survive a failover, provided that no disk loses data. `None` for protocols without a
/// leader.
pub fn keeps_acknowledged(config: &Configuration) -> Option<bool> {
    (config.protocol.facts().keeps_acknowledged)(config)
}

/// Whether no write is outranked by one that was acknowledged before it began, provided that clocks agree.
pub fn orders_writes(config: &Configuration, hazards: Hazards) -> bool {
    (config.protocol.facts().orders_writes)(config, hazards)
}

/// The number of replicas that are sure to have an acknowledged write; `None` if there are too many quorums to compute
/// this.
pub fn copies(config: &Configuration) -> Option<u16> {
    // Both settle for a single replica if no other answers.
    if config.retries() == Retries::Lower || config.contact == Contact::LiveMajority {
        return Some(1);
    }
    (config.protocol.facts().copies)(config)
}

/// The size of the smallest write quorum.
pub(in crate::protocol) fn copies_in_quorums(config: &Configuration) -> Option<u16> {
    match &config.system {
        None => Some(config.w),
        Some(system) => system.writes.smallest().ok().map(|size| size as u16),
    }
}

/// The failures that operations survive if each needs a majority of the nodes.
pub(in crate::protocol) fn majorities_survive(config: &Configuration) -> Survived {
    let minority = config.n - config.majority();
    Survived { reads: minority, writes: minority }
}

/// The failures that operations over quorums survive. Reads that write back need quorums of both kinds.
pub(in crate::protocol) fn quorums_survive(config: &Configuration) -> Option<Survived> {
    let of = |rule: fn(&ReadWriteSystem) -> &Rule, size: u16| match &config.system {
        None => Some(config.n - size),
        Some(system) => rule(system).resilience().ok().map(|failures| failures as u16),
    };
    let reads = of(|system| &system.reads, config.r)?;
    let writes = of(|system| &system.writes, config.w)?;
    Some(Survived { reads: if config.write_back { reads.min(writes) } else { reads }, writes })
}
