//! Why a guarantee falls short of a requirement.

use std::fmt;

use quorate_databases::topology::Domain;
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::runbook::Outage;
use quorate_harness::support::wording::{counted, some_of};

use super::{Breach, RequiredModel, Weakness, operations};

#[derive(Debug, Clone)]
pub enum Cause {
    /// What the rule of the database says about the first failure.
    Weakness(Weakness),

    // Consistency.
    Weaker {
        guaranteed: Condition,
        required: RequiredModel,
    },
    /// No clocks agree so well that they order concurrent writes.
    NeedsPerfectClocks,
    Breach(Breach),
    /// Reads may go to a replica that lags, which those of the usual safe setting do not.
    LaggingReplica,

    // Durability.
    /// A node that lacks acknowledged writes may become the leader.
    Failover,
    NoGuarantee(Promise),
    OlderTimestamp,
    /// A write takes its version from replicas that need not have the latest one.
    LowerVersion,
    /// The same, unless the server orders writes in another way, which its description does not say.
    UnknownVersions,
    /// The cluster goes on without these nodes, which may be the only ones to have a write.
    OnlyOn(Vec<String>),
    /// The same for the nodes that the user has named as down.
    OnNodesThatAreDown,
    /// A write is on one node only, or a failover rolls it back.
    TooFewCopies,
    /// Writes are acknowledged before they are on disk, unlike with the usual safe setting.
    Unsynced,

    // Availability.
    /// How many failures reads and writes survive.
    TooFewNodes {
        reads: usize,
        writes: usize,
    },
    /// The only zone of this kind, if one is known.
    TooFewZones(Domain, Option<String>),
    /// No placement of what elects the leader survives the loss of either zone.
    TwoZones {
        electors: &'static str,
        domain: Domain,
    },
    Outage(Outage),
}

/// A clause.
impl fmt::Display for Cause {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Weakness(weakness) => f.write_str(&weakness.text),
            Self::Weaker { guaranteed: Condition::NoGuarantee | Condition::WrittenValues, required } => {
                write!(f, "it guarantees no consistency, but {required} is required")
            }
            Self::Weaker { guaranteed, required } => write!(f, "it guarantees {}, not {required}", guaranteed.name()),
            Self::NeedsPerfectClocks => f.write_str("it is only linearizable with perfect clocks"),
            Self::Breach(breach) => breach.fmt(f),
            Self::LaggingReplica => f.write_str("reads can go to a replica that lags"),
            Self::Unsynced => f.write_str("a power failure can lose acknowledged writes"),
            Self::NoGuarantee(Promise { rule: Some(_), because, .. }) => write!(f, "reads can miss an acknowledged write for good, because {because}"),
            Self::NoGuarantee(promise) => f.write_str(&promise.because),
            Self::OlderTimestamp => f.write_str("an acknowledged write is lost if its timestamp is not above that of an earlier write"),
            Self::Failover => f.write_str("a failover can lose acknowledged writes"),
            Self::LowerVersion => f.write_str("an acknowledged write is lost if it misses an earlier write, and takes a lower version"),
            Self::UnknownVersions => f.write_str("version counters would lose acknowledged writes with these quorums, and `server.quorums` does not state its `versions`"),
            Self::OnlyOn(nodes) => write!(f, "losing {} can lose acknowledged writes, since the cluster goes on without them", some_of(nodes)),
            Self::OnNodesThatAreDown => f.write_str("acknowledged writes may be only on the nodes that are down"),
            Self::TwoZones { electors, domain } => write!(f, "a majority of the {electors} is lost with one of the two {}s, wherever they run", domain.name()),
            Self::TooFewCopies => f.write_str("it can lose acknowledged writes"),
            Self::TooFewNodes { reads, writes } => {
                let stopped = operations(reads <= writes, writes <= reads).unwrap_or_default();
                write!(f, "losing {} stops {stopped}", counted(*reads.min(writes) as u64 + 1, "node"))
            }
            Self::TooFewZones(domain, None) => write!(f, "no {}s are known", domain.name()),
            Self::TooFewZones(domain, Some(name)) => write!(f, "every node is in {} {name}", domain.name()),
            Self::Outage(Outage { step, stops_reads, stops_writes }) => {
                let stopped = operations(*stops_reads, *stops_writes).unwrap_or_default();
                write!(f, "{stopped} have no quorum during `{step}`")
            }
        }
    }
}
