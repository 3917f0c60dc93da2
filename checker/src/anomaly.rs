//! Names of anomalies.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::named::converted_by_name;

/// A kind of violation, as named in reports and workload files.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(into = "&'static str", try_from = "String")]
pub enum Anomaly {
    /// A read returned a value that was never written.
    UnwrittenValue,
    /// A read returned a value whose write had definitely failed.
    DirtyRead,
    /// A read returned a value before its write began.
    FutureRead,
    /// Two compare-and-sets both replaced the same value, written once.
    LostCas,
    /// An acknowledged write is gone: the final reads return older values although nothing overwrote it, or a
    /// compare-and-set built on an older value.
    LostWrite,
    /// An acknowledged element was never dequeued, although the queue was emptied.
    LostElement,
    /// A read missed a write that had completed before it began: every write of the returned value had ended before
    /// the missed one began. Not even weakly regular.
    StaleRead,
    /// A read returned an old value after a newer one had taken effect, and only another read reveals their order.
    /// Weakly regular, but not atomic.
    NewOldInversion,
    /// The versions of a register contradict real time or each other, although an order explains the values.
    VersionOrder,
    /// No order explains the operations, and no more specific anomaly applies.
    Contradiction,
    /// A transaction read a value that its writer overwrote before it completed (G1b).
    IntermediateRead,
    /// A transaction did not see its own earlier write, or saw one that it made only later.
    InternalRead,
    /// A transaction read a key twice and saw two versions.
    UnrepeatableRead,
    /// Two reads of a list are incompatible: neither is a prefix of the other.
    IncompatibleOrder,
    /// A list contains an element more often than it was appended.
    DuplicateElement,
    /// An identifier was generated twice.
    DuplicateId,
    /// The balances of a bank do not add up to the expected total.
    WrongTotal,
    /// An account had a negative balance.
    NegativeValue,
    /// An account had no balance.
    NilBalance,
    /// Two records have the same offset in a log.
    InconsistentOffsets,
    /// A record has two offsets in a log.
    DuplicateRecord,
    /// A process's polls of a log went backwards.
    NonmonotonicPoll,
    /// A process's polls skipped a record.
    PollSkip,
    /// A record was sent after another one had been acknowledged, or by the same process, and got a lower offset.
    NonmonotonicSend,
    /// Two transactions read the same version of a key, and both overwrote it.
    LostUpdate,
    /// Two transactions saw two writes in opposite orders.
    LongFork,
    /// Transactions missed each other's writes in a cycle that involves a predicate read (Adya's G2).
    G2,
    /// A cycle of transactions, each of which must precede the next.
    Cycle(CycleKind, Scope),
}

/// The dependencies that form a cycle (Adya, Liskov and O'Neil, "Generalized isolation level definitions", ICDE
/// 2000; the names are Elle's).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum CycleKind {
    /// Write dependencies only: each transaction overwrote the previous one.
    G0,
    /// Each transaction overwrote or read from the previous one, with at least one read.
    G1c,
    /// As G1c, except that exactly one transaction missed the write of the next (an anti-dependency).
    GSingle,
    /// Several anti-dependencies, but no two in a row.
    GNonadjacent,
    /// Several anti-dependencies, at least two of them in a row.
    G2Item,
}

impl CycleKind {
    /// All kinds, the most severe first.
    pub const ALL: [Self; 5] =
        [Self::G0, Self::G1c, Self::GSingle, Self::GNonadjacent, Self::G2Item];
}

/// The orders that a cycle relies on, besides the data dependencies.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Scope {
    /// Data dependencies only.
    Data,
    /// The order of transactions within each process.
    Process,
    /// Real time: one transaction completed before another was invoked.
    RealTime,
}

impl Scope {
    /// All scopes, the narrowest first.
    pub const ALL: [Self; 3] = [Self::Data, Self::Process, Self::RealTime];
}

const CYCLES: [[&str; 3]; 5] = [
    ["G0", "G0-process", "G0-realtime"],
    ["G1c", "G1c-process", "G1c-realtime"],
    ["G-single", "G-single-process", "G-single-realtime"],
    ["G-nonadjacent", "G-nonadjacent-process", "G-nonadjacent-realtime"],
    ["G2-item", "G2-item-process", "G2-item-realtime"],
];

/// The names of all anomalies but cycles.
const NAMES: [(Anomaly, &str); 27] = [
    (Anomaly::UnwrittenValue, "unwritten-value"),
    (Anomaly::DirtyRead, "dirty-read"),
    (Anomaly::FutureRead, "future-read"),
    (Anomaly::LostCas, "lost-cas"),
    (Anomaly::LostWrite, "lost-write"),
    (Anomaly::LostElement, "lost-element"),
    (Anomaly::StaleRead, "stale-read"),
    (Anomaly::NewOldInversion, "new-old-inversion"),
    (Anomaly::VersionOrder, "version-order"),
    (Anomaly::Contradiction, "contradiction"),
    (Anomaly::IntermediateRead, "intermediate-read"),
    (Anomaly::InternalRead, "internal-read"),
    (Anomaly::UnrepeatableRead, "unrepeatable-read"),
    (Anomaly::IncompatibleOrder, "incompatible-order"),
    (Anomaly::DuplicateElement, "duplicate-element"),
    (Anomaly::DuplicateId, "duplicate-id"),
    (Anomaly::WrongTotal, "wrong-total"),
    (Anomaly::NegativeValue, "negative-value"),
    (Anomaly::NilBalance, "nil-balance"),
    (Anomaly::InconsistentOffsets, "inconsistent-offsets"),
    (Anomaly::DuplicateRecord, "duplicate-record"),
    (Anomaly::NonmonotonicPoll, "nonmonotonic-poll"),
    (Anomaly::PollSkip, "poll-skip"),
    (Anomaly::NonmonotonicSend, "nonmonotonic-send"),
    (Anomaly::LostUpdate, "lost-update"),
    (Anomaly::LongFork, "long-fork"),
    (Anomaly::G2, "G2"),
];

impl Anomaly {
    /// The anomalies of registers.
    pub const REGISTER: [Self; 8] = [
        Self::UnwrittenValue,
        Self::DirtyRead,
        Self::FutureRead,
        Self::LostCas,
        Self::LostWrite,
        Self::StaleRead,
        Self::NewOldInversion,
        Self::Contradiction,
    ];

    /// The name used in workload files and reports.
    pub fn name(self) -> &'static str {
        if let Self::Cycle(kind, scope) = self {
            return CYCLES[kind as usize][scope as usize];
        }
        NAMES.iter().find(|(anomaly, _)| *anomaly == self).map_or("", |(_, name)| name)
    }

    /// Looks up an anomaly by its [`name`](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        let name = crate::renamed::current(name);
        let cycles = CycleKind::ALL
            .into_iter()
            .flat_map(|kind| Scope::ALL.map(|scope| Self::Cycle(kind, scope)));
        let mut all = NAMES.into_iter().map(|(anomaly, _)| anomaly).chain(cycles);
        all.find(|anomaly| anomaly.name() == name)
    }
}

converted_by_name!(Anomaly, "anomaly");

impl fmt::Display for Anomaly {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
