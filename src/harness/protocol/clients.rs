//! The part of a quorum's guarantee that clients decide: their data centre, levels, timestamps and retries.

use super::setting::words;
use super::{Configuration, Key, Level, NodeId, NodeSet, Protocol, Ring, Timestamps};

words! {
    /// What a client does if too few replicas answer.
    Retries => {
        /// It reports the error.
        None = "none",
        /// It sends the request once more, at the same level.
        Same = "same",
        /// It settles for the replicas that answer, if there is one.
        Lower = "lower",
    }
}

/// A group of clients. What it does not state is as in the settings of the table.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
pub struct ClientGroup {
    /// The index of its data centre; `None` if it is in all.
    pub(crate) centre: Option<u8>,
    pub read: Option<Level>,
    pub write: Option<Level>,
    pub timestamps: Option<Timestamps>,
    pub retries: Option<Retries>,
}

/// The answers that an operation waits for: so many nodes of each set.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct Quorum(Vec<(NodeSet, u16)>);

impl Quorum {
    pub(crate) fn any(count: u16, nodes: NodeSet) -> Self {
        Self(vec![(nodes, count)])
    }

    pub(crate) fn is_met(&self, answered: NodeSet) -> bool {
        self.0.iter().all(|(nodes, count)| nodes.intersection(answered).len() >= *count)
    }

    /// The nodes whose answers count.
    pub(crate) fn nodes(&self) -> NodeSet {
        self.0.iter().map(|(nodes, _)| *nodes).fold(NodeSet::EMPTY, NodeSet::union)
    }

    /// Like Cassandra, this counts by the replication factor, even if a key has fewer replicas.
    fn of_level(level: Level, ring: Ring, coordinator: NodeId, replicas: NodeSet) -> Self {
        let majority =
            |(nodes, factor): (NodeSet, u16)| (nodes.intersection(replicas), factor / 2 + 1);
        let local = ring.centres().find(|(nodes, _)| nodes.contains(coordinator));
        let local = local.unwrap_or_default();
        match level {
            Level::One => Self::any(1, replicas),
            Level::Two => Self::any(2, replicas),
            Level::Three => Self::any(3, replicas),
            Level::Quorum | Level::Serial => Self::any(ring.replication_factor / 2 + 1, replicas),
            Level::All => Self::any(ring.replication_factor, replicas),
            Level::LocalOne => Self::any(1, local.0.intersection(replicas)),
            Level::LocalQuorum | Level::LocalSerial => Self(vec![majority(local)]),
            Level::EachQuorum => {
                Self(ring.centres().filter(|(_, factor)| *factor > 0).map(majority).collect())
            }
        }
    }
}

impl ClientGroup {
    pub(crate) fn timestamps(self, config: &Configuration) -> Timestamps {
        self.timestamps.unwrap_or(config.timestamps())
    }

    pub(crate) fn retries(self, config: &Configuration) -> Retries {
        self.retries.unwrap_or(config.retries())
    }

    /// Whether a write that is sent again gets a later timestamp. Drivers keep the one that they have given it.
    pub(crate) fn restamps(self, config: &Configuration) -> bool {
        self.retries(config) != Retries::None && self.timestamps(config) == Timestamps::Server
    }

    /// What the first attempts of a read and of a write wait for.
    pub(crate) fn quorums(
        self,
        config: &Configuration,
        ring: Ring,
        coordinator: NodeId,
        key: Key,
    ) -> [Quorum; 2] {
        let replicas = ring.replicas(key);
        if config.protocol == Protocol::Sloppy {
            let (pr, pw) = config.own.sloppy.primaries();
            return [(config.r, pr), (config.w, pw)]
                .map(|(any, primaries)| Quorum(vec![(ring.members, any), (replicas, primaries)]));
        }
        let (r, w) = ring.quorums(config);
        let read = ring.reads_all.then_some(Level::All).or(self.read);
        let levels = [
            (read.or(config.levels.map(|levels| levels.read)), r),
            (self.write.or(config.levels.map(|levels| levels.write)), w),
        ];
        levels.map(|(level, size)| match level {
            Some(level) => Quorum::of_level(level, ring, coordinator, replicas),
            None => Quorum::any(size, replicas),
        })
    }

    /// The least that a read and a write can end with, after all retries.
    pub(crate) fn least_quorums(
        self,
        config: &Configuration,
        ring: Ring,
        coordinator: NodeId,
        key: Key,
    ) -> [Quorum; 2] {
        if self.retries(config) == Retries::Lower {
            return [(); 2].map(|()| Quorum::any(1, ring.replicas(key)));
        }
        self.quorums(config, ring, coordinator, key)
    }
}
