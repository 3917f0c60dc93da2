//! The search for a linearization, used if no cheaper method decides: just-in-time linearization (Lowe, "Testing
//! for linearizability", Concurrency and Computation 29(4), 2017), in several orders that [take turns](turns).
//!
//! The problem is NP-complete (Gibbons and Korach, 1997), but the search is exponential only in the number of
//! concurrent operations: operations are linearized as late as their return, so a configuration ([`Config`]) only
//! records open operations, and its size does not depend on the length of the history.

mod beam;
mod config;
mod dead_ends;
mod depth_first;
mod frontier;
mod layout;
mod memory;
mod meter;
mod open;
mod paths;
mod slots;
mod turns;

use std::hash::Hash;

pub(crate) use config::Config;
use layout::Event;
pub(crate) use layout::{Layout, NEVER, Planned};
pub(crate) use meter::{Cost, Meter};
pub(crate) use open::Open;
pub(crate) use slots::Slots;
#[cfg(test)]
pub(crate) use turns::{ENGINES, run_in_turns};
pub(crate) use turns::{Plan, run};

use crate::verdict::{Engine, GaveUp, Proof};

/// The object of a search: its operations and state transitions.
///
/// It tracks which operations are open as the search moves forwards and backwards.
pub(crate) trait System<S: Slots> {
    /// The effect of an operation. Operations with equal effects are interchangeable.
    type Act: Copy + Eq + Hash;

    /// The open operations.
    fn open(&self) -> &Open<'_, Self::Act>;
    /// The state before the first operation.
    fn initial(&self) -> u32;
    /// Marks an operation as open or not.
    fn set_open(&mut self, number: u32, open: bool);
    /// Linearizes every open read-only operation whose result matches the state. This loses no generality, since it
    /// does not affect other operations.
    fn observe(&mut self, config: &mut Config<S>, path: &mut Vec<Step>);
    /// The possible moves from `config`, the most promising last. `goal` is the operation about to return at
    /// `event`.
    fn moves(&mut self, config: &Config<S>, event: u32, goal: u32) -> Vec<Move>;
    /// The most promising of these moves, if it takes far less work to find than all of them.
    fn obvious_move(&mut self, _config: &Config<S>, _goal: u32) -> Option<Move> {
        None
    }
    /// Linearizes one operation, and appends it to `path`.
    fn apply(
        &mut self,
        config: &Config<S>,
        step: Move,
        event: u32,
        path: &mut Vec<Step>,
    ) -> Config<S>;
    /// A representative of all states that are indistinguishable from this one from `event` on.
    fn settle(&self, state: u32, event: u32) -> u32;
    /// Whether operations of this class are irrelevant from `event` on.
    fn is_useless(&self, class: u32, event: u32) -> bool;
    /// How likely a configuration is to lead to a linearization, compared with others at this event. Higher is better.
    fn promise(&self, config: &Config<S>, event: u32) -> i64;
    /// Approximate size in bytes, without the layout.
    fn bytes(&self) -> u64;
    /// Number of elements looked at since the last call, if that may take longer than the steps.
    fn take_looks(&mut self) -> u64 {
        0
    }

    /// The operations.
    fn layout(&self) -> &Layout<Self::Act> {
        self.open().layout
    }

    /// Undoes the events from `back_to` (inclusive) to `at` (exclusive).
    fn rewind(&mut self, at: u32, back_to: u32) {
        for event in (back_to..at).rev() {
            match self.layout().events[event as usize] {
                Event::Call(number) => self.set_open(number, false),
                Event::Return(number) => self.set_open(number, true),
            }
        }
    }
}

/// The linearization of one operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Move {
    /// The open operation in this slot.
    Slot(u16),
    /// Any operation of this class.
    Class(u32),
}

/// A step of a search path: the number of an operation, or that of a class, marked with [`CLASS`].
pub(crate) type Step = u32;
/// Marks a [`Step`] as the number of a class.
pub(crate) const CLASS: Step = 1 << 31;

/// The result of a search. If the history is not linearizable, no order explains it once this operation has returned.
pub(crate) type Search = Proof<u32>;

/// The result of a search, with the engine and the number of configurations expanded.
#[derive(Debug)]
pub(crate) struct Searched {
    pub(crate) search: Search,
    pub(crate) engine: Engine,
    pub(crate) steps: u64,
}

impl Searched {
    /// Renames the operations: number i becomes `names[i]`.
    pub(crate) fn renamed(self, names: &[u32]) -> Self {
        // A search that gave up before it began refers to no operation.
        let name = |number: u32| names.get(number as usize).copied().unwrap_or(number);
        let search = match self.search {
            Search::Linearization(order) => {
                Search::Linearization(order.into_iter().map(name).collect())
            }
            Search::Counterexample(op) => Search::Counterexample(name(op)),
            Search::GaveUp(gave_up) => {
                let (op, since) = (name(gave_up.op), name(gave_up.since));
                Search::GaveUp(GaveUp { op, since, ..gave_up })
            }
        };
        Self { search, ..self }
    }
}

/// The answer of a search.
pub(crate) enum Ended {
    Linearizable(Vec<Step>),
    Stuck { event: u32 },
}

/// A search that can be interrupted after any step.
pub(crate) trait Searcher {
    /// Goes on until it has an answer, or the meter ends its turn.
    fn resume(&mut self, meter: &mut Meter) -> Option<Ended>;
    /// The furthest event up to which it has explained the history.
    fn furthest(&self) -> u32;
    /// How much of its work is done, in events. This never falls.
    fn progress(&self) -> u32 {
        self.furthest()
    }
    /// Approximate size in bytes.
    fn bytes(&self) -> u64;
}
