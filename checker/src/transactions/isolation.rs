//! Isolation levels, each defined by one axiom (Biswas and Enea, "On the complexity of checking transactional
//! consistency", OOPSLA 2019).
//!
//! A level holds if the transactions have a commit order in which each one reads only from earlier ones, and no
//! read misses a visible write: if it read the version of `a`, and `b` wrote the same key and is visible, then `b`
//! precedes `a`. Levels differ in which transactions are [`Visible`], and in the [`Scope`] of the precedences that
//! the commit order respects. Adya's definitions by cycles are equivalent: such a commit order exists if and only
//! if some order of the versions avoids the cycles that the level forbids.

use serde::{Deserialize, Serialize};

use crate::anomaly::{Anomaly, Scope};
use crate::named::{converted_by_name, named};

named! {
    /// An isolation level.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(into = "&'static str", try_from = "String")]
    pub enum Isolation {
        /// One order of all transactions, in real time.
        StrictSerializable = "strict serializable",
        /// One order of all transactions that respects the order of each process.
        StrongSessionSerializable = "strong session serializable",
        /// One order of all transactions (Adya's PL-3).
        Serializable = "serializable",
        /// No anti-dependency on a key lies on a cycle (PL-2.99). Unlike serializable, it allows phantoms.
        RepeatableRead = "repeatable read",
        /// Each transaction reads the latest snapshot in real time, and overwrites only versions that it contains.
        StrongSnapshotIsolation = "strong snapshot isolation",
        /// As snapshot isolation, with snapshots that include the earlier transactions of the same process.
        StrongSessionSnapshotIsolation = "strong session snapshot isolation",
        /// Each transaction reads some snapshot, and overwrites only versions that it contains.
        SnapshotIsolation = "snapshot isolation",
        /// A transaction sees all or none of the writes of each other transaction, and everything that a visible
        /// transaction saw or overwrote (PL-2+).
        ConsistentView = "consistent view",
        /// A transaction sees everything that its process and the transactions it reads from had seen.
        Causal = "causal",
        /// As read atomic, and of two transactions that write the same key, one sees the other (Cerone, Bernardi and
        /// Gotsman, CONCUR 2015).
        UpdateAtomic = "update atomic",
        /// A transaction sees all writes of its process's earlier transactions and of those it reads from.
        ReadAtomic = "read atomic",
        /// Once a transaction has read one write of another, it sees all of its writes.
        MonotonicAtomicView = "monotonic atomic view",
        /// A transaction that reads and writes a key overwrites the version that it read (PL-CS): no update is lost.
        CursorStability = "cursor stability",
        /// As read committed, in a commit order that respects the order of each process.
        StrongSessionReadCommitted = "strong session read committed",
        /// Only final values of committed transactions are read (PL-2).
        ReadCommitted = "read committed",
        /// Transactions overwrite each other in a consistent order (PL-1).
        ReadUncommitted = "read uncommitted",
    }
}

/// The writes that are visible to a transaction by definition, in ascending order. Each variant includes the
/// earlier ones, except that [`Visible::Replaced`] is included only in [`Visible::Conflicts`] and above, and
/// [`Visible::Causes`] only in [`Visible::Dependencies`] and above.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Visible {
    /// Nothing, not even what it reads: only the order of overwrites counts.
    Nothing,
    /// The writes that it reads.
    Read,
    /// All earlier writes to keys that it reads and writes.
    Replaced,
    /// All writes of the transactions from which it had already read.
    Earlier,
    /// All writes of the transactions from which it reads.
    Sources,
    /// Also everything visible to these transactions.
    Causes,
    /// All writes of the transactions from which it reads, and of the earlier ones that wrote a key that it writes.
    Conflicts,
    /// Also everything visible to these transactions.
    Dependencies,
    /// Everything committed before some moment, which follows everything that it depends on.
    Snapshot,
    /// All earlier writes.
    Everything,
}

impl Visible {
    fn contains(self, other: Self) -> bool {
        match other {
            Self::Replaced => self == other || self >= Self::Conflicts,
            Self::Causes => self == other || self >= Self::Dependencies,
            _ => self >= other,
        }
    }
}

impl Isolation {
    /// Whether every history that satisfies this level also satisfies the other.
    pub fn implies(self, other: Self) -> bool {
        self.scope() >= other.scope()
            && self.visible().contains(other.visible())
            && (other.allows_phantoms() || !self.allows_phantoms())
    }

    /// Whether a predicate read may omit a key although a write that makes it match is visible.
    pub(crate) fn allows_phantoms(self) -> bool {
        self == Self::RepeatableRead || self.visible() < Visible::Sources
    }

    /// The scope of the precedences that the commit order respects and that make transactions visible.
    pub(crate) fn scope(self) -> Scope {
        match self {
            Self::StrictSerializable | Self::StrongSnapshotIsolation => Scope::RealTime,
            Self::StrongSessionSerializable
            | Self::StrongSessionSnapshotIsolation
            | Self::StrongSessionReadCommitted
            | Self::Causal
            | Self::UpdateAtomic
            | Self::ReadAtomic => Scope::Process,
            _ => Scope::Data,
        }
    }

    /// The level that can be checked: without real time, only the order within each process is known.
    pub(crate) fn checkable(self, has_real_time: bool) -> Self {
        match self {
            _ if has_real_time => self,
            Self::StrictSerializable => Self::StrongSessionSerializable,
            Self::StrongSnapshotIsolation => Self::StrongSessionSnapshotIsolation,
            other => other,
        }
    }

    /// The weakest level that implies this one and respects real time.
    pub(crate) fn in_real_time(self) -> Self {
        if Self::StrongSnapshotIsolation.implies(self) {
            Self::StrongSnapshotIsolation
        } else {
            Self::StrictSerializable
        }
    }

    pub(crate) fn visible(self) -> Visible {
        match self {
            Self::StrictSerializable
            | Self::StrongSessionSerializable
            | Self::Serializable
            | Self::RepeatableRead => Visible::Everything,
            Self::StrongSnapshotIsolation
            | Self::StrongSessionSnapshotIsolation
            | Self::SnapshotIsolation => Visible::Snapshot,
            Self::ConsistentView => Visible::Dependencies,
            Self::Causal => Visible::Causes,
            Self::UpdateAtomic => Visible::Conflicts,
            Self::ReadAtomic => Visible::Sources,
            Self::MonotonicAtomicView => Visible::Earlier,
            Self::CursorStability => Visible::Replaced,
            Self::StrongSessionReadCommitted | Self::ReadCommitted => Visible::Read,
            Self::ReadUncommitted => Visible::Nothing,
        }
    }

    /// Whether the level forbids an anomaly that one or two transactions prove on their own.
    pub(crate) fn forbids(self, anomaly: Anomaly) -> bool {
        match anomaly {
            // Every level forbids values without a source.
            Anomaly::UnwrittenValue | Anomaly::DuplicateElement => true,
            Anomaly::UnrepeatableRead => self.visible().contains(Visible::Sources),
            Anomaly::LostUpdate => self.visible().contains(Visible::Replaced),
            _ => self.visible() > Visible::Nothing,
        }
    }
}

converted_by_name!(Isolation, "isolation level");

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_strongest_level_implies_all_and_all_imply_the_weakest() {
        for level in Isolation::ALL {
            assert!(Isolation::StrictSerializable.implies(level), "{level}");
            assert!(level.implies(Isolation::ReadUncommitted), "{level}");
            assert!(level.implies(level), "{level}");
            assert_eq!(Isolation::from_name(level.name()), Some(level));
        }
    }

    #[test]
    fn levels_of_different_families_imply_neither_each_other() {
        let apart = [
            (Isolation::Serializable, Isolation::StrongSnapshotIsolation),
            (Isolation::Serializable, Isolation::Causal),
            (Isolation::CursorStability, Isolation::MonotonicAtomicView),
            (Isolation::CursorStability, Isolation::Causal),
            (Isolation::UpdateAtomic, Isolation::Causal),
            (Isolation::RepeatableRead, Isolation::SnapshotIsolation),
        ];
        for (one, other) in apart {
            assert!(!one.implies(other) && !other.implies(one), "{one}, {other}");
        }
        assert!(Isolation::StrongSessionSnapshotIsolation.implies(Isolation::Causal));
        assert!(Isolation::ConsistentView.implies(Isolation::MonotonicAtomicView));
        assert!(Isolation::ConsistentView.implies(Isolation::CursorStability));
    }
}
