//! A primary and its backups: Alsberg and Day, "A principle for resilient sharing of distributed
//! resources", ICSE 1976; with automatic fail-over as in Redis Sentinel, MongoDB, RabbitMQ's mirrored
//! queues and Kafka.
//!
//! After an election timeout a majority elects a new primary. Writes wait for a configurable number of copies, and the
//! old primary continues until it learns of the new one. It then rolls back the writes that the new primary does not
//! have.

use super::leader::{self, Candidate, Insync, LeaderBased, LeaderRules, Voter};
use super::ordered;
use super::prelude::*;
use super::setting::{Cluster, Value, within};

/// What a write waits for.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Acks {
    /// For this number of backups; 0 is asynchronous replication.
    Count(u16),
    /// For all in-sync replicas (like Kafka with `acks=all`). A majority decides to drop lagging replicas from this
    /// set, and to add them again when they have caught up.
    Insync,
}

impl Value for Acks {
    fn read(&mut self, value: &toml::Value, cluster: &Cluster<'_>) -> Result<(), String> {
        *self = match value {
            toml::Value::Integer(count) => {
                Self::Count(within(*count, 0, cluster.names.len() as i64 - 1)? as u16)
            }
            toml::Value::String(word) if word.eq_ignore_ascii_case("insync") => Self::Insync,
            found => return Err(format!("found {found}; expected {}", self.valid(cluster))),
        };
        Ok(())
    }

    fn show(&self, _: &[String]) -> Option<String> {
        Some(match self {
            Self::Count(backups) => backups.to_string(),
            Self::Insync => "\"insync\"".to_owned(),
        })
    }

    fn valid(&self, _: &Cluster<'_>) -> String {
        "\"insync\", or the number of backups to wait for".to_owned()
    }

    fn shrink(&mut self, n: u16) -> bool {
        if let Self::Count(backups) = self {
            *backups = (n - 1).min(*backups);
        }
        true
    }
}

words! {
    /// Which nodes may become primary.
    Election => {
        /// Nodes whose log is at least as up to date as that of each voter; with in-sync replicas, only these.
        Latest = "latest",
        /// Any node, even with an outdated log ("unclean" election).
        Any = "any",
    }
}

settings! { primary, |n|
    /// What a write waits for. Default: the backups of a majority.
    pub acks: Acks = Acks::Count(n / 2);
    /// The minimum number of in-sync replicas for a primary to accept writes.
    pub min_insync: u16 = 1, at least 1;
    /// Which nodes may become primary.
    pub election: Election = Election::Latest;
}

impl Configuration {
    /// How many copies a primary waits for while it has enough backups. Other protocols only wait for their quorum.
    pub(super) fn awaited_copies(&self) -> u16 {
        match self.own.primary.acks {
            _ if self.protocol != Protocol::Primary => 1,
            Acks::Count(backups) => backups + 1,
            Acks::Insync => u16::MAX,
        }
    }
}

#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(super) struct Primary;

impl LeaderRules for Primary {
    const GIVES_UP: bool = false;

    fn may_lead(config: &Configuration, candidate: Candidate, voter: &Voter) -> bool {
        match (config.own.primary.election, config.own.primary.acks) {
            (Election::Any, _) => true,
            (Election::Latest, Acks::Count(_)) => candidate.last >= voter.last,
            (Election::Latest, Acks::Insync) => voter.insync.contains(candidate.id),
        }
    }

    fn is_enough(
        config: &Configuration,
        leader: NodeId,
        nodes: NodeSet,
        Insync { members, is_settled }: Insync,
    ) -> bool {
        match config.own.primary.acks {
            Acks::Count(backups) => nodes.contains(leader) && nodes.len() > backups,
            Acks::Insync => {
                let is_agreed = is_settled
                    || nodes.len() >= config.majority()
                    || config.is(INSYNC_WITHOUT_MAJORITY);
                is_agreed && nodes.contains_all(members)
            }
        }
    }

    fn min_insync(config: &Configuration) -> Option<u16> {
        let Settings { acks, min_insync, .. } = config.own.primary;
        (acks == Acks::Insync).then_some(min_insync)
    }
}

mutants! { MUTANTS:
    INSYNC_WITHOUT_MAJORITY = "insync-without-majority", Quorum, "The primary alone decides which replicas are in sync.", if |config| config.own.primary.acks == Acks::Insync;
}

pub(super) type StateMachine = LeaderBased<Primary>;

pub(super) const FACTS: ProtocolInfo = ProtocolInfo {
    reads: &[
        Reads::Sync,
        Reads::ReadIndex,
        Reads::Log,
        Reads::Lease,
        Reads::Any,
        Reads::Uncommitted,
        Reads::AnyUncommitted,
        Reads::AnyReplayed,
    ],
    shared: &[Setting::READS, Setting::LEADER],
    own: Settings::ALL,
    mutants: &[mutant::DURABILITY, ordered::MUTANTS, leader::MUTANTS, MUTANTS],
    check: |config| match config.own.primary {
        Settings { acks: Acks::Count(_), min_insync: 2.., .. } => Err(Impossible {
            field: "min_insync",
            problem: "has no effect without in-sync replicas; expected acks = \"insync\"".into(),
        }),
        _ => Ok(()),
    },
    survived: |config| {
        let writes = match config.own.primary {
            Settings { acks: Acks::Count(backups), .. } => config.n - 1 - backups,
            Settings { min_insync, .. } => config.n - min_insync,
        };
        let Survived { reads, .. } = majorities_survive(config);
        // A new leader only confirms reads once it has committed an entry, which waits for as many backups as any.
        let waits = matches!(config.own.primary.acks, Acks::Count(_))
            && matches!(config.reads, Reads::ReadIndex | Reads::Log);
        let writes = writes.min(reads);
        Some(Survived { reads: if waits { writes } else { reads }, writes })
    },
    copies: |config| {
        Some(match config.own.primary {
            Settings { acks: Acks::Count(backups), .. } => backups + 1,
            Settings { min_insync, .. } => min_insync,
        })
    },
    keeps_acknowledged: |config| {
        let Settings { acks, election, .. } = config.own.primary;
        let chooses_latest = election == Election::Latest;
        Some(match acks {
            Acks::Count(backups) => {
                let copies = backups + 1;
                copies == config.n || chooses_latest && copies + config.majority() > config.n
            }
            Acks::Insync => chooses_latest || config.n == 1,
        })
    },
    ..ProtocolInfo::ordered(promise)
};

fn promise(config: &Configuration, hazards: Hazards) -> Promise {
    match config.own.primary.acks {
        Acks::Count(backups) => counted(config, hazards, backups),
        Acks::Insync => insync(config, hazards),
    }
}

/// A write waits for the primary and a fixed number of backups.
fn counted(config: &Configuration, hazards: Hazards, backups: u16) -> Promise {
    const SOURCE: &str = "Kingsbury on Redis Sentinel and on MongoDB, 2013; Oki and Liskov, \
                          \"Viewstamped replication\", 1988";
    let (n, majority, copies) = (config.n, config.majority(), backups + 1);
    if copies == n {
        let because = format!("all N = {n} nodes have every acknowledged write");
        return in_log_order(config, hazards, because, SOURCE);
    }
    let enough = format!("acks = {}", n - majority);
    let committed = committed_reads(config);
    let meets = copies + majority > n;
    if config.own.primary.election == Election::Any {
        let more = if meets { String::new() } else { format!("; and {enough}") };
        return Promise::because(format!(
            "an acknowledged write may be on only {copies} of {n} nodes, and any node may become the leader"
        ))
        .explained(
            "When the leader fails, a node that lacks the last writes may take over. The other \
             nodes then roll these writes back.",
            SOURCE,
        )
        .only(Condition::Eventual, format!("election = \"latest\"{more}{committed}"));
    }
    let sum = |relation| {
        format!(
            "a write is on at least {copies} of {n} nodes, and {majority} nodes elect the next leader ({copies} + {majority} {relation} {n})"
        )
    };
    if meets {
        return in_log_order(config, hazards, sum(">"), SOURCE);
    }
    // This holds however the next leader is chosen, also where a controller or a Sentinel does it.
    let alone = "a write is acknowledged when only the leader has it".to_owned();
    Promise::because(if backups == 0 { alone } else { sum("<=") })
        .explained(
            "So the next leader can lack the last acknowledged writes. Until the old leader learns \
             of the election, it also acknowledges more writes, which are then rolled back.",
            SOURCE,
        )
        .only(Condition::Eventual, enough + committed)
}

/// A write waits for all in-sync replicas.
fn insync(config: &Configuration, hazards: Hazards) -> Promise {
    const SOURCE: &str = "Kafka: Wang et al., \"Building a replicated logging system with Apache \
                          Kafka\", VLDB 2015; Kingsbury on Kafka, 2013";
    if config.own.primary.election == Election::Any && config.n > 1 {
        return Promise::because("an out-of-sync replica may become leader")
            .explained(
                "Writes do not wait for lagging replicas, so an acknowledged write may exist only \
                 on the leader. If a lagging replica becomes the next leader, that write is lost.",
                SOURCE,
            )
            .only(
                Condition::Eventual,
                format!("election = \"latest\"{}", committed_reads(config)),
            );
    }
    let because =
        "only in-sync replicas become leader, and a majority decides which are in sync".to_owned();
    in_log_order(config, hazards, because, SOURCE)
}

/// The further change needed if reads return uncommitted writes.
fn committed_reads(config: &Configuration) -> &'static str {
    match config.reads {
        Reads::Uncommitted | Reads::AnyUncommitted | Reads::AnyReplayed => {
            "; and reads = \"read-index\""
        }
        _ => "",
    }
}

/// Whether a new leader can be elected and commit writes while the old one is partitioned.
fn can_be_replaced(config: &Configuration) -> bool {
    let others = config.n - 1;
    let can_commit = match config.own.primary.acks {
        Acks::Count(backups) => backups < others,
        Acks::Insync => true,
    };
    config.majority() <= others && can_commit
}

/// The guarantee if acknowledged writes are totally ordered and never lost.
fn in_log_order(
    config: &Configuration,
    hazards: Hazards,
    because: String,
    source: &'static str,
) -> Promise {
    match config.reads {
        Reads::Uncommitted if is_never_rolled_back(config) => {}
        Reads::Uncommitted | Reads::AnyUncommitted | Reads::AnyReplayed if config.n > 1 => {
            return uncommitted(config, source);
        }
        _ => {}
    }
    leader::in_order(config, hazards, because, can_be_replaced(config), source)
}

/// Whether even uncommitted entries survive a failover: every node must vote for the next leader, and none votes for a
/// candidate whose log is behind its own.
fn is_never_rolled_back(config: &Configuration) -> bool {
    config.majority() == config.n
        && config.own.primary.election == Election::Latest
        && config.own.primary.acks != Acks::Insync
        && config.durability == Durability::SyncBeforeAck
}

/// Reads return writes that may be rolled back, or that other nodes do not have yet.
fn uncommitted(config: &Configuration, source: &'static str) -> Promise {
    // Every node has all acknowledged writes, unless a crash loses them.
    let has_all = config.own.primary.acks == Acks::Count(config.n - 1)
        && config.durability == Durability::SyncBeforeAck;
    let (condition, reason) = if config.reads == Reads::AnyReplayed {
        let reason = "A node answers from the replayed part of its log. Replay lags behind \
                      acknowledgement, so a read may miss the last writes, and the value it \
                      returns may be rolled back.";
        (Condition::Eventual, reason)
    } else if is_never_rolled_back(config) {
        let condition = if has_all { Condition::Regular } else { Condition::Eventual };
        (
            condition,
            "One node has a write before the others, so a later read from another node may return \
             the previous value.",
        )
    } else if config.reads == Reads::AnyUncommitted && !has_all {
        let reason = "A read may go to a replica that lags, and then misses writes that were \
                      acknowledged. A value that it returns may also be rolled back.";
        (Condition::Eventual, reason)
    } else {
        let condition = if has_all { Condition::WeaklyRegular } else { Condition::Eventual };
        (
            condition,
            "A value that a read has returned is rolled back if the next leader never received it, \
             and the next read returns the previous value.",
        )
    };
    let may_lag = config.reads == Reads::AnyUncommitted && !has_all;
    let lag = if may_lag { "reads may go to a replica that lags, and " } else { "reads " };
    let is_only_unsynced = !has_all && config.own.primary.acks == Acks::Count(config.n - 1);
    let unsynced = if is_only_unsynced { ", or lose in a power failure" } else { "" };
    Promise::because(format!(
        "{lag}can return a write that other replicas do not have yet{unsynced}"
    ))
    .explained(reason, source)
    .only(condition, "reads = \"read-index\"")
}
