//! Consistency models weaker than linearizability for objects that grow by adds and are read as a whole: counters
//! and sets. Adds commute, so a read is explained not by an order but by a *subset* of the adds.
//!
//! The models correspond to those of registers:
//! - [`WeaklyRegular`](crate::Consistency::WeaklyRegular): each read includes all adds that had completed before it began, and none that
//!   began after it had ended;
//! - [`ReadYourWrites`](crate::Consistency::ReadYourWrites): each read includes all earlier adds of its process;
//! - [`MonotonicReads`](crate::Consistency::MonotonicReads): a process never sees less than it has seen before; a counter without
//!   subtractions never decreases;
//! - [`Convergence`](crate::Consistency::Convergence): once adds have stopped (and after the `settled` event, if there is one), all
//!   processes read the same result, which includes all acknowledged adds.
//!
//! An add of unknown outcome may be included or not; a failed one must not be. A model is undecided if the read can
//! be explained by too many combinations of amounts.

mod conditions;
mod sums;

use super::Model;
use crate::effort::Effort;

pub(super) use conditions::{anomaly, hierarchy};
pub(super) use sums::fit as fit_sum;

/// The role of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    /// An add.
    Adds,
    /// A read of the whole object.
    Shows,
    /// Any other operation.
    Neither,
}

/// Whether a read can be explained by a subset of adds.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Fit {
    /// The read includes all required adds and nothing but adds.
    Fits,
    /// The read does not include the required add with this index.
    Misses(usize),
    /// No subset of the adds explains the read.
    Differs,
    /// Undecided: there are too many subsets.
    Unclear,
}

/// An object that grows.
pub(crate) trait Growing: Model {
    /// The role of an operation.
    fn kind(&self, op: &Self::Op) -> Kind;
    /// Whether a read consists of all required adds and some of the optional ones.
    fn fit(
        &self,
        read: &Self::Op,
        required: &[&Self::Op],
        optional: &[&Self::Op],
        effort: &Effort,
    ) -> Fit;
    /// Whether a read includes everything that an earlier one did, assuming that no add subtracts.
    fn shows_all_of(&self, later: &Self::Op, earlier: &Self::Op) -> bool;
    /// Whether an add subtracts.
    fn takes_away(&self, add: &Self::Op) -> bool;
}
