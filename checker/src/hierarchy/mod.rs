//! The hierarchy of consistency models weaker than linearizability: which ones each register satisfies, with a
//! counterexample for the others.
//!
//! Each model has an exact algorithm, near-linear in the number of operations:
//! - [`Consistency::Safe`] and [`Consistency::WeaklyRegular`] check each read separately, for any values;
//! - [`Consistency::Regular`] and the session guarantees require one order of all values, which exists if and only
//!   if the precedence graph has no cycle;
//! - [`Consistency::Causal`], [`Consistency::WeaklyCausal`] and [`Consistency::Pram`] require an order per process
//!   or per read, which exists if and only if certain patterns do not occur.
//!
//! All but the first two require distinct written values and no compare-and-set, and are undecided otherwise.
//!
//! # What implies what, on one register
//!
//! A model is weaker when applied to each register separately than when applied to a whole store, since
//! dependencies between registers are ignored. Some models coincide (all of this is tested):
//! - Sequential equals the conjunction of all four session guarantees, and also causal convergence (CCv of
//!   Bouajjani et al.), which is therefore not listed separately.
//! - Sequential implies causal. Causal is the conjunction of weakly causal and PRAM, neither of which implies the
//!   other.
//! - Weakly causal implies writes follow reads. All models but safe and convergence imply monotonic writes, which
//!   only a read of a value that was never written can violate.
//! - Causal does not imply read your writes or monotonic reads: here, these require one order of the writes for all
//!   processes, whereas causal allows one per process. Within its own order, each process of a PRAM register
//!   satisfies all four guarantees.
//! - Real-time models and per-process models do not imply each other; only linearizable implies both.

mod causal;
mod converge;
mod cycle;
mod pram;
mod regular;
mod sessions;
mod steps;
mod tested;

use crate::clusters::{Clusters, Unclear};
use crate::effort::{Effort, Exhausted};
use crate::history::KeyHistory;
use crate::linear::{InternedRules, RegisterOptions};
use crate::named::{converted_by_name, named};
use crate::value::{Value, ValueId, Values};
use crate::verdict::{Budget, Verdict};
pub(crate) use sessions::needs_reordered_writes;
use steps::Sessions;
pub(crate) use tested::could_violate;

named! {
    /// A consistency model, applied to each register separately.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
    #[derive(serde::Serialize, serde::Deserialize)]
    #[serde(into = "&'static str", try_from = "String")]
    pub enum Consistency {
        /// One order of all operations, in real time (Herlihy and Wing, 1990).
        Linearizable = "linearizable",
        /// One order of all writes, in real time, such that each read returns the latest write at some moment while it
        /// runs. Concurrent reads may disagree on how many writes have taken effect.
        Regular = "regular",
        /// Each read returns a write that was not overwritten before the read began (Lamport, "On interprocess
        /// communication", 1986, generalised to many writers). Reads need not agree on the order of writes.
        WeaklyRegular = "weakly regular",
        /// As weakly regular, but only for reads without a concurrent write; other reads may return anything.
        Safe = "safe",
        /// One order of all operations that respects the order of each process, but not real time.
        Sequential = "sequential",
        /// Causal memory (Ahamad et al., "Causal memory", 1995; CM of Bouajjani et al., "On verifying causal
        /// consistency", 2017): each process has an order of all operations in its causal past, which
        /// respects the causal past of each of them and explains everything the process read itself.
        Causal = "causal",
        /// Weak causal consistency (CC of Bouajjani et al.): as causal, but with a separate order for each read. No
        /// read returns a value that was overwritten in its causal past, but reads of concurrent writes may alternate.
        WeaklyCausal = "weakly causal",
        /// Pipelined random access memory (Lipton and Sandberg, "PRAM", 1988): each process has an order of all writes
        /// and its own reads that respects the order of every process.
        Pram = "PRAM",
        /// A process's writes precede the values it reads later (Terry et al., "Session guarantees for weakly
        /// consistent replicated data", 1994; all four guarantees refer to one order of the writes).
        ReadYourWrites = "read your writes",
        /// Values that a process reads precede the values it reads later.
        MonotonicReads = "monotonic reads",
        /// A process's writes precede its later writes.
        MonotonicWrites = "monotonic writes",
        /// Values that a process reads precede the values it writes later.
        WritesFollowReads = "writes follow reads",
        /// Once writes have stopped, all processes eventually read the same value.
        Convergence = "convergence",
    }
}

converted_by_name!(Consistency, "consistency model");

impl Consistency {
    /// Whether a store satisfies this model if each of its registers does (Herlihy and Wing call this locality).
    pub fn is_local(self) -> bool {
        !matches!(
            self,
            Self::Sequential
                | Self::Causal
                | Self::WeaklyCausal
                | Self::Pram
                | Self::MonotonicWrites
                | Self::WritesFollowReads
        )
    }

    /// Whether this model refers to real time.
    pub fn is_real_time(self) -> bool {
        self <= Self::Safe
    }

    /// Whether every linearizable register satisfies this model.
    pub fn is_implied_by_linearizability(self) -> bool {
        self != Self::Convergence
    }
}

/// Whether an object satisfies a consistency model.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ModelResult<V = Violation> {
    /// The model holds.
    Holds,
    /// The model is violated; this is the evidence.
    Violated(V),
    /// Undecided, for this reason.
    Undecided(&'static str),
}

impl<V> ModelResult<V> {
    /// The corresponding verdict.
    pub fn verdict(&self) -> Verdict {
        match self {
            Self::Holds => Verdict::Valid,
            Self::Violated(_) => Verdict::Invalid,
            Self::Undecided(_) => Verdict::Unknown,
        }
    }

    /// The same result with other evidence.
    pub(crate) fn map<T>(self, change: impl FnOnce(V) -> T) -> ModelResult<T> {
        match self {
            Self::Holds => ModelResult::Holds,
            Self::Violated(evidence) => ModelResult::Violated(change(evidence)),
            Self::Undecided(why) => ModelResult::Undecided(why),
        }
    }
}

/// The results for several consistency models.
pub type Hierarchy = Vec<(Consistency, ModelResult)>;

/// The evidence that an object violates a consistency model. Operations are given by their indices.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Violation {
    /// A read returned a value that no write can have left by then.
    UnwrittenValue {
        /// The read.
        read: u32,
    },
    /// A read missed an acknowledged write.
    Stale {
        /// The read.
        read: u32,
        /// The write involved.
        missed: u32,
    },
    /// A process read a value before writing it itself.
    BeforeOwnWrite {
        /// The read.
        read: u32,
        /// The write involved.
        write: u32,
    },
    /// A cycle in the precedence graph of values.
    Cycle(Vec<Link>),
    /// Two processes' last reads differ.
    Diverged {
        /// The last read of one process.
        first: u32,
        /// The last read of another process.
        second: u32,
    },
}

/// An edge of the precedence graph: one value must precede another because of the order of two operations on them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Link {
    /// The earlier value.
    pub from: ValueId,
    /// The later value.
    pub to: ValueId,
    /// The operation on the earlier value; `None` if that is the initial value.
    pub first: Option<u32>,
    /// The later operation, on the later value.
    pub then: Option<u32>,
}

/// A read that finds nothing may have seen any delete, so the order of the values is unknown.
const DELETES: &str = "this model cannot be checked with deletes";

/// The consistency models that require an order of the values. All but the first also depend on sessions.
const BY_ORDER: [Consistency; 9] = [
    Consistency::Regular,
    Consistency::Sequential,
    Consistency::Causal,
    Consistency::WeaklyCausal,
    Consistency::Pram,
    Consistency::ReadYourWrites,
    Consistency::MonotonicReads,
    Consistency::MonotonicWrites,
    Consistency::WritesFollowReads,
];

/// Decides whether a register satisfies each consistency model below linearizability, in the order of
/// [`Consistency::ALL`]. Models implied by `linearizable`, the verdict on linearizability, are not checked again.
/// `settled` is taken from the [`History`](crate::History). Models are undecided once the budget is used up, which only
/// a history of thousands of processes can do.
pub fn hierarchy(
    key: &KeyHistory,
    values: &Values,
    rules: &RegisterOptions,
    settled: Option<u32>,
    linearizable: Verdict,
    budget: Budget,
) -> Hierarchy {
    hierarchy_among(&Consistency::ALL, key, (values, rules), settled, linearizable, budget)
}

/// Like [`hierarchy`], but only for the `wanted` models.
pub(crate) fn hierarchy_among(
    wanted: &[Consistency],
    key: &KeyHistory,
    (values, rules): (&Values, &RegisterOptions),
    settled: Option<u32>,
    linearizable: Verdict,
    budget: Budget,
) -> Hierarchy {
    let interned = InternedRules::new(rules, values);
    let ops = &key.ops;
    let mut results = Vec::new();
    let mut decide = |consistency, check: &dyn Fn() -> ModelResult| {
        results.extend(wanted.contains(&consistency).then(|| (consistency, check())));
    };
    let wants_any = |models: &[Consistency]| models.iter().any(|model| wanted.contains(model));
    decide(Consistency::Convergence, &|| converge::check(ops, interned, settled));
    if linearizable == Verdict::Valid {
        let implied = Consistency::ALL
            .into_iter()
            .filter(|consistency| consistency.is_implied_by_linearizability());
        results.extend(implied.skip(1).map(|consistency| (consistency, ModelResult::Holds)));
    } else {
        decide(Consistency::WeaklyRegular, &|| regular::weak(ops, interned));
        decide(Consistency::Safe, &|| regular::safe(ops, interned));
        match wants_any(&BY_ORDER).then(|| Clusters::new(ops, interned)) {
            None => {}
            Some(Ok(clusters)) if !wants_any(&BY_ORDER[1..]) => {
                results.push((Consistency::Regular, regular::strong(&clusters)));
            }
            Some(Ok(clusters)) => {
                results.push((Consistency::Regular, regular::strong(&clusters)));
                let sessions = Sessions::new(ops, &clusters);
                let of_sessions = sessions::check(&sessions);
                let is_sequential =
                    of_sessions.contains(&(Consistency::Sequential, ModelResult::Holds));
                results.extend(of_sessions);
                results.extend(views(&sessions, is_sequential, &Effort::of(budget)));
            }
            Some(Err(unclear)) => {
                let result = match unclear {
                    Unclear::InitialAgain if rules.initial == Value::Nil => {
                        ModelResult::Undecided(DELETES)
                    }
                    Unclear::InitialAgain => ModelResult::Undecided(Unclear::REPEATED),
                    Unclear::Open(why) => ModelResult::Undecided(why),
                    Unclear::UnwrittenValue(read) => {
                        ModelResult::Violated(Violation::UnwrittenValue { read })
                    }
                };
                results.extend(BY_ORDER.map(|consistency| (consistency, result.clone())));
            }
        }
    }
    results.retain(|(consistency, _)| wanted.contains(consistency));
    results.sort_by_key(|(consistency, _)| *consistency);
    results
}

/// Checks the models that require a separate order per process. A common order satisfies all of them.
fn views(
    sessions: &Sessions,
    is_sequential: bool,
    effort: &Effort,
) -> [(Consistency, ModelResult); 3] {
    if is_sequential {
        return [Consistency::Causal, Consistency::WeaklyCausal, Consistency::Pram]
            .map(|consistency| (consistency, ModelResult::Holds));
    }
    let result = |found: Result<Option<Violation>, Exhausted>| match found {
        Ok(violation) => violation.map_or(ModelResult::Holds, ModelResult::Violated),
        Err(Exhausted) => ModelResult::Undecided(Exhausted::WHY),
    };
    let weak = causal::weak_violation(sessions, effort);
    let causal = causal::violation(sessions, &weak);
    [
        (Consistency::Causal, result(causal)),
        (Consistency::WeaklyCausal, result(weak)),
        (Consistency::Pram, result(Ok(pram::violation(sessions)))),
    ]
}
