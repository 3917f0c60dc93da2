//! Objects whose state is a number to which operations add: counters.

mod bounds;
mod gaps;
mod rising;
mod sums;

use crate::call::{Call, OPEN};
use crate::search::{Search, Searched};
use crate::verdict::{Budget, Engine};

/// An operation on a number, which starts at 0.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Amount {
    /// What it adds.
    pub adds: i128,
    /// The number before, if its result tells.
    pub found: Option<i128>,
}

/// Decides these operations if a bound is violated, or if the number only rises. Unlike in other searches, the history
/// may be invalid before the operation of a counterexample returns.
pub(super) fn check(calls: &[Call<Amount>], budget: Budget) -> Option<Searched> {
    if let Some(op) = bounds::first_outside(calls) {
        let search = Search::Counterexample(op);
        return Some(Searched { search, engine: Engine::Counting, steps: 0 });
    }
    let mut searched = rising::check(calls, budget)?;
    if let Search::Counterexample(op) = &mut searched.search {
        // The search looks ahead, so any later result may be what it stuck at.
        let returned = (0..).zip(calls).filter(|(_, call)| call.ret != OPEN);
        *op = returned.max_by_key(|(_, call)| call.ret).map_or(*op, |(last, _)| last);
    }
    Some(searched)
}
