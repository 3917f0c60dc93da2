//! What stores that order writes by timestamps have in common: the source of the timestamps, tombstones that expire, and
//! replicas that an operator repairs.

use super::setting::{Cluster, words};
use super::{
    Configuration, Contact, NodeSet, Protocol, Record, RecordId, Retries, Ring, Stored, TOMBSTONE,
    Value,
};
use crate::support::time::{Nanos, SECOND, parse_duration};

words! {
    /// Where the timestamps of writes come from.
    Timestamps => {
        /// The clock of the coordinator.
        Server = "server",
        /// One clock for all clients, which never gives the same timestamp twice.
        Client = "client",
        /// The clock of each application host, as with the drivers' defaults. The clients of a node share its clock.
        Hosts = "hosts",
        /// One clock that counts whole seconds, so that writes tie.
        Seconds = "seconds",
    }
}

words! {
    /// Where a node that replaces another one gets each key.
    Replacement => {
        /// From one other replica.
        OnePeer = "one-peer",
        /// From all other replicas in its data centre, by a repair.
        DataCentre = "data-centre",
        /// It starts empty.
        Nowhere = "nowhere",
    }
}

/// Where the steps of an operator get the keys that a node lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Transfers {
    pub replace: Replacement,
    /// `None` if the vendor's rule is unknown.
    pub remove_dead: Option<Replacement>,
    pub rebuild: Option<Replacement>,
    /// Whether nodes drop the keys that a joining node has taken over, before any node leaves.
    pub cleans_up: bool,
}

impl Upkeep {
    /// The rules of Cassandra, of Scylla with its repair-based node operations, and of Riak. The rule for a replacement tells them apart.
    pub fn transfers(self) -> Transfers {
        use Replacement::{DataCentre, Nowhere, OnePeer};
        let (remove_dead, rebuild, cleans_up) = match self.replacement {
            OnePeer => (Some(OnePeer), Some(OnePeer), false),
            DataCentre => (Some(DataCentre), Some(DataCentre), true),
            Nowhere => (None, None, false),
        };
        Transfers { replace: self.replacement, remove_dead, rebuild, cleans_up }
    }
}

impl Replacement {
    /// The groups among `peers` of which a node in the data centre `home` asks one, and gets the latest version in that group.
    pub(crate) fn sources(
        rule: Option<Self>,
        ring: Ring,
        peers: NodeSet,
        home: NodeSet,
    ) -> Vec<NodeSet> {
        let local = peers.intersection(home);
        match rule {
            Some(Self::Nowhere) => Vec::new(),
            Some(Self::DataCentre) if !local.is_empty() => vec![local],
            Some(Self::DataCentre) => ring
                .centres()
                .map(|(nodes, _)| nodes.intersection(peers))
                .filter(|nodes| !nodes.is_empty())
                .collect(),
            Some(Self::OnePeer) | None => {
                peers.iter().map(|node| NodeSet::from_iter([node])).collect()
            }
        }
    }
}

/// The rules of a database for its tombstones and its replacements. Its advice, the analysis of runbooks and the simulator
/// all follow them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Upkeep {
    /// The age at which a tombstone may be purged.
    pub grace: Option<Nanos>,
    /// A repair of all replicas lets the tombstones be purged that are so much older than it.
    pub after_repair: Option<Nanos>,
    pub replacement: Replacement,
}

/// How long tombstones are kept. Unlike the other durations of a workload, it may be years.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Lifetime(pub(super) Nanos);

impl super::setting::Value for Lifetime {
    fn read(&mut self, value: &toml::Value, _: &Cluster<'_>) -> Result<(), String> {
        match parse_duration(&super::typed::<String>(value)?)? {
            0 => Err("expected a duration above zero".to_owned()),
            time => {
                self.0 = time;
                Ok(())
            }
        }
    }

    fn show(&self, names: &[String]) -> Option<String> {
        self.0.show(names)
    }

    fn valid(&self, cluster: &Cluster<'_>) -> String {
        self.0.valid(cluster)
    }
}

impl Timestamps {
    /// Whether the fault clock-skew changes them.
    pub(crate) fn can_be_skewed(self) -> bool {
        matches!(self, Self::Server | Self::Hosts)
    }

    /// A value with its timestamp.
    pub(super) fn stamp(self, now: Nanos, writer: u32, value: Value) -> Stored {
        if self != Self::Seconds {
            return Stored::new(now, writer, value);
        }
        // Values decide a tie. Those of a test only grow, which would hide it, so the smaller one wins here.
        let rank = if value == TOMBSTONE { u32::MAX } else { !(value as u32) };
        Stored::new(now - now % SECOND, rank, value)
    }
}

impl Stored {
    /// Whether it is a tombstone that reads and repairs ignore, and that a compaction purges.
    pub(crate) fn is_expired(&self, config: &Configuration, now: Nanos) -> bool {
        let is_older = |time: Nanos, age: Nanos| time.saturating_sub(self.version.counter) > age;
        let is_repaired = || {
            let repair = config.own.lww.last_repair().zip(config.upkeep().after_repair);
            repair.is_some_and(|(time, age)| is_older(time, age))
        };
        self.value == Some(TOMBSTONE)
            && (config.gc_grace().is_some_and(|grace| is_older(now, grace)) || is_repaired())
    }
}

impl Configuration {
    pub(crate) fn timestamps(&self) -> Timestamps {
        self.own.lww.timestamps()
    }

    pub(crate) fn retries(&self) -> Retries {
        self.own.lww.retries()
    }

    pub fn upkeep(&self) -> Upkeep {
        let (after_repair, replacement) = self.own.lww.upkeep();
        // A virtual node of Riak or Dynamo that is replaced by force gets no data.
        let usual = if self.protocol == Protocol::Sloppy {
            Replacement::Nowhere
        } else {
            Replacement::OnePeer
        };
        Upkeep { grace: self.gc_grace(), after_repair, replacement: replacement.unwrap_or(usual) }
    }

    /// Takes over the rules that only a runbook can show. Other workloads leave them out, so their campaigns keep their digests.
    pub fn follow(&mut self, rules: Upkeep) {
        if self.protocol == Protocol::Lww {
            self.own.lww.set_upkeep(rules);
        }
    }

    /// The same after a repair of all replicas, which began at this time on the clocks of the nodes.
    pub(crate) fn repaired_at(&self, time: Nanos) -> Self {
        let mut config = self.clone();
        config.own.lww.set_last_repair(time);
        config
    }

    /// How long tombstones count; `None` if they never expire.
    pub fn gc_grace(&self) -> Option<Nanos> {
        self.own.lww.gc_grace().or(self.own.sloppy.gc_grace()).or(self.own.caspaxos.gc_grace())
    }

    /// Whether replicas converge because an operator repairs them.
    pub fn has_manual_repair(&self) -> bool {
        self.own.lww.has_manual_repair()
    }

    /// Whether any R replicas serve a read, any W a write, and the latest timestamp wins.
    pub fn has_plain_quorums(&self) -> bool {
        self.protocol == Protocol::Lww && self.system.is_none() && self.contact == Contact::All
    }

    /// Whether a write takes its timestamp from the clock of the node that coordinates it.
    pub fn has_timestamps_of_coordinators(&self) -> bool {
        self.protocol == Protocol::Lww && self.own.lww.timestamps() == Timestamps::Server
    }

    /// Whether any R replicas serve a read and any W a write, which takes its version from a read.
    pub fn has_counted_versions(&self) -> bool {
        let has_roles = self.byzantine > 0 || self.witnesses > 0;
        self.writes_read_first()
            && self.system.is_none()
            && self.contact == Contact::All
            && !has_roles
    }

    /// Whether a write needs a read quorum, too.
    pub fn writes_read_first(&self) -> bool {
        super::abd::queries_read_quorum(self)
    }

    /// Whether a read needs a write quorum, too.
    pub fn reads_always_write(&self) -> bool {
        self.write_back && self.own.lww.always_writes_back()
    }

    /// Whether a later write can get an older timestamp, so that it is acknowledged but never read.
    pub fn loses_to_clocks(&self, has_skew: bool) -> bool {
        if self.protocol == Protocol::CasPaxos {
            return self.own.caspaxos.loses_plain_writes(has_skew);
        }
        match self.timestamps() {
            Timestamps::Server | Timestamps::Hosts => {
                has_skew
                    && matches!(self.protocol, Protocol::Lww | Protocol::Sloppy | Protocol::Crdt)
            }
            Timestamps::Client => false,
            Timestamps::Seconds => true,
        }
    }
}

impl Record {
    /// The register in this record, if an operator can repair the replicas of its protocol.
    pub(crate) fn register(&self, slot: RecordId) -> Option<Stored> {
        match *self {
            Self::Abd(stored) | Self::Lww(stored) | Self::Sloppy(Some(stored))
                if slot.kind == 0 =>
            {
                Some(stored)
            }
            _ => None,
        }
    }

    pub(crate) fn of_register(protocol: Protocol, stored: Stored) -> Self {
        match protocol {
            Protocol::Abd => Self::Abd(stored),
            Protocol::Sloppy => Self::Sloppy(Some(stored)),
            _ => Self::Lww(stored),
        }
    }
}
