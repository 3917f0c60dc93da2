//! The results of a check: a verdict with its proof, per key and overall.

use serde::{Deserialize, Serialize};

use crate::anomaly::Anomaly;
pub(crate) use crate::budget::Budget;
use crate::named::named;
use crate::value::Value;

named! {
    /// Whether a history is linearizable. Ordered by severity, so that the overall verdict is the maximum over all
    /// keys.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
    #[serde(rename_all = "lowercase")]
    pub enum Verdict {
        /// Linearizable, with a linearization as proof.
        Valid = "valid",
        /// Undecided: the budget ran out.
        Unknown = "unknown",
        /// Not linearizable, with a counterexample as proof.
        Invalid = "invalid",
    }
}

named! {
    /// The algorithm that decided.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
    pub enum Engine {
        /// Zones (Gibbons and Korach) for distinct values; near-linear.
        Zones = "zones",
        /// Zones of compare-and-set chains, for distinct values; near-linear.
        Chains = "chains",
        /// Zones for repeated values, if each read can be attributed to one write; near-linear.
        ForcedReads = "forced-reads",
        /// Failed compare-and-sets of unknown cause, inserted into a linearization of the other operations.
        PlacedFailures = "placed-failures",
        /// Writes ordered by their versions: a single near-linear pass.
        VersionOrder = "version-order",
        /// The order of enqueues and dequeues, for distinct values; near-linear.
        Intervals = "intervals",
        /// Reads of a set or list that only grows, ordered by their sizes; near-linear.
        Growth = "growth",
        /// A dependency graph of transactions; near-linear.
        Dependencies = "dependencies",
        /// Comparison of what was added with what was removed, without a search.
        Counting = "counting",
        /// Just-in-time linearization, depth first.
        DepthFirst = "depth-first",
        /// Just-in-time linearization, depth first in the order of calls.
        CallOrder = "call-order",
        /// Just-in-time linearization, with only the most promising configurations.
        Beam = "beam",
        /// Just-in-time linearization, breadth first.
        BreadthFirst = "breadth-first",
        /// A draft of an order of a register's writes, whose flaws are mended one by one.
        LocalSearch = "local-search",
        /// The adds between the reads of a counter that only rises, chosen by a beam.
        Sums = "sums",
        /// None: the check was cancelled before it reached this key.
        None = "none",
    }
}

/// One operation of a counterexample.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Cited {
    /// Index of the operation within its key.
    pub op: u32,
    /// Whether this compare-and-set counts only as a write: its expected value is ignored.
    pub as_write: bool,
}

/// A few operations that no order can explain, regardless of all others.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Counterexample {
    /// The anomaly.
    pub anomaly: Anomaly,
    /// The operations, in the order of their calls.
    pub ops: Vec<Cited>,
    /// The position of the event that completes the contradiction, a return of one of the operations. Operations
    /// that return later count as open.
    pub until: u32,
    /// Whether every operation is necessary for the contradiction.
    pub minimal: bool,
}

/// The state of a search that gave up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct GaveUp {
    /// Index of the operation at whose return the search stopped.
    pub op: u32,
    /// Index of the last operation before that which was invoked while no other operation of known outcome was
    /// open.
    pub since: u32,
    /// Maximum number of operations of known outcome that were open at once.
    pub open_max: usize,
    /// The exhausted resource.
    pub out_of: OutOf,
    /// Number of configurations expanded.
    pub steps: u64,
}

named! {
    /// The resource that a search exhausted.
    #[derive(Debug, Clone, Copy, PartialEq, Eq)]
    pub enum OutOf {
        /// The steps of the budget.
        Steps = "steps",
        /// The memory of the budget.
        Memory = "memory",
        /// Time: the search was [cancelled](crate::Cancel).
        Time = "time",
    }
}

impl GaveUp {
    /// No search was possible.
    pub(crate) const NOTHING: Self =
        Self { op: 0, since: 0, open_max: 0, out_of: OutOf::Steps, steps: 0 };

    /// Whether more steps might lead to a verdict.
    pub fn needs_more_steps(&self) -> bool {
        self.out_of == OutOf::Steps && self.steps > 0
    }
}

/// The evidence for a verdict on one key.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Proof<C = Counterexample> {
    /// Valid: an order of the key's operations, given by their indices, that explains all of them.
    Linearization(Vec<u32>),
    /// Invalid: operations that no order explains.
    Counterexample(C),
    /// Unknown: how far the search got.
    GaveUp(GaveUp),
}

impl<C> Proof<C> {
    /// The verdict that it proves.
    pub fn verdict(&self) -> Verdict {
        match self {
            Self::Linearization(_) => Verdict::Valid,
            Self::Counterexample(_) => Verdict::Invalid,
            Self::GaveUp(_) => Verdict::Unknown,
        }
    }
}

/// The result for one key.
#[derive(Debug, Clone)]
pub struct KeyReport {
    /// The key; `None` if the history has a single unnamed register.
    pub key: Option<Value>,
    /// Number of operations.
    pub op_count: usize,
    /// The algorithm that decided.
    pub engine: Engine,
    /// The reason for choosing this engine.
    pub why: &'static str,
    /// The proof.
    pub proof: Proof,
}

impl KeyReport {
    /// The verdict on this key.
    pub fn verdict(&self) -> Verdict {
        self.proof.verdict()
    }
}

/// The result for a history.
#[derive(Debug, Clone)]
pub struct Report {
    /// One result per key, in the order of the history's keys.
    pub keys: Vec<KeyReport>,
}

impl Report {
    /// The overall verdict: the worst of all keys.
    pub fn verdict(&self) -> Verdict {
        self.keys.iter().map(KeyReport::verdict).max().unwrap_or(Verdict::Valid)
    }
}
