//! The search for a linearization, used if no cheaper method decides: just-in-time linearization (Lowe, "Testing
//! for linearizability", Concurrency and Computation 29(4), 2017), depth first and breadth first.
//!
//! The problem is NP-complete (Gibbons and Korach, 1997), but the search is exponential only in the number of
//! concurrent operations: operations are linearized as late as their return, so a configuration ([`Config`]) only
//! records open operations, and its size does not depend on the length of the history.

mod config;
mod depth_first;
mod frontier;
mod layout;
mod learned;
mod memory;
mod open;
mod slots;

use std::hash::Hash;

pub(crate) use config::Config;
use layout::Event;
pub(crate) use layout::Layout;
use learned::Learned;
use memory::Memory;
pub(crate) use open::Open;
pub(crate) use slots::Slots;

use crate::effort::Effort;
use crate::verdict::{Budget, Engine, GaveUp, OutOf, Proof};

/// The object of a search: its operations and state transitions.
///
/// It tracks which operations are open as the search moves forwards and backwards.
pub(crate) trait System<S: Slots> {
    /// The effect of an operation. Operations with equal effects are interchangeable.
    type Act: Copy + Eq + Hash;

    /// The operations.
    fn layout(&self) -> &Layout<Self::Act>;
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
    /// Approximate size in bytes.
    fn bytes(&self) -> u64;
    /// Number of elements looked at so far, if that may take longer than the steps.
    fn looks(&self) -> u64 {
        0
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

/// The result of one of the two searches.
enum Ended {
    Linearizable(Vec<Step>),
    Stuck { event: u32 },
    GaveUp { event: u32 },
}

/// Counts steps and bytes against a budget.
struct Meter {
    budget: Budget,
    steps: u64,
    effort: Effort,
    looks: u64,
    memory: Memory,
    out_of: OutOf,
}

impl Meter {
    fn new(budget: Budget) -> Self {
        let memory = Memory::new(budget.bytes);
        let effort = Effort::of(budget);
        Self { budget, steps: 0, effort, looks: 0, memory, out_of: OutOf::Steps }
    }

    /// Counts one step, given the looks and the memory used after it. Returns false if the search must give up.
    fn step(&mut self, looks: u64, bytes: u64) -> bool {
        self.steps += 1;
        let more = looks - std::mem::replace(&mut self.looks, looks);
        let has_effort = self.effort.look_at(more as usize).is_ok();
        self.out_of = if self.budget.cancel.is_requested() {
            OutOf::Time
        } else if !self.memory.hold(bytes) {
            OutOf::Memory
        } else {
            return has_effort && self.steps < self.budget.steps;
        };
        false
    }

    /// Whether the search was cancelled since the last step.
    fn is_cancelled(&mut self) -> bool {
        let is_cancelled = self.budget.cancel.is_requested();
        if is_cancelled {
            self.out_of = OutOf::Time;
        }
        is_cancelled
    }
}

/// Steps of depth-first search per operation before breadth-first search takes over: 5 to 50 times as many as
/// linearizable histories usually need.
const DEPTH_FIRST_STEPS_PER_OP: u64 = 50;

/// Fraction of the memory budget available for dead ends passed on to the next search: one in this many bytes.
const LEARNED_SHARE: u64 = 4;

/// Searches within the budget: first depth first, which finds linearizations fast, then breadth first, which is
/// better at refuting and starts with the dead ends found by the former.
pub(crate) fn run<S: Slots, T: System<S>>(start: impl Fn() -> T, budget: Budget) -> Searched {
    let steps_first = DEPTH_FIRST_STEPS_PER_OP * start().layout().ops.len() as u64 + 1000;
    run_in_turn(start, steps_first, budget)
}

/// Searches depth first for `steps_first` steps, then breadth first.
pub(crate) fn run_in_turn<S: Slots, T: System<S>>(
    start: impl Fn() -> T,
    steps_first: u64,
    budget: Budget,
) -> Searched {
    let first = Budget { steps: steps_first.min(budget.steps), ..budget };
    // Dead ends refer to states by number, so they only hold in the system that numbered the states.
    let (mut system, mut learned) = (start(), Learned::nothing());
    let searched = run_engine(&mut system, first, Engine::DepthFirst, &mut learned);
    let is_over = match &searched.search {
        Search::Linearization(_) | Search::Counterexample(_) => true,
        Search::GaveUp(gave_up) => gave_up.out_of == OutOf::Time || budget.steps <= steps_first,
    };
    if is_over {
        return searched;
    }
    // Known dead ends must not use up the memory of the second search.
    if system.bytes() + learned.bytes() > budget.bytes / LEARNED_SHARE {
        (system, learned) = (start(), Learned::nothing());
    }
    let rest = Budget { steps: budget.steps - steps_first, ..budget };
    let mut second = run_engine(&mut system, rest, Engine::BreadthFirst, &mut learned);
    second.steps += searched.steps;
    if let Search::GaveUp(gave_up) = &mut second.search {
        gave_up.steps = second.steps;
    }
    second
}

/// Runs one of the two searches without known dead ends.
#[cfg(test)]
pub(crate) fn run_alone<S: Slots, T: System<S>>(
    system: &mut T,
    budget: Budget,
    engine: Engine,
) -> Searched {
    run_engine(system, budget, engine, &mut Learned::nothing())
}

fn run_engine<S: Slots, T: System<S>>(
    system: &mut T,
    budget: Budget,
    engine: Engine,
    learned: &mut Learned<S>,
) -> Searched {
    let open_max = system.layout().slot_count;
    if open_max > S::CAPACITY {
        let gave_up = GaveUp { open_max, out_of: OutOf::Memory, ..GaveUp::NOTHING };
        return Searched { search: Search::GaveUp(gave_up), engine, steps: 0 };
    }
    let mut meter = Meter { looks: system.looks(), ..Meter::new(budget) };
    let ended = match engine {
        Engine::BreadthFirst => frontier::search(system, &mut meter, learned),
        _ => depth_first::search(system, &mut meter, learned),
    };
    let layout = system.layout();
    let op_at = |event: u32| {
        let (Event::Call(number) | Event::Return(number)) = layout.events[event as usize];
        number
    };
    let Meter { steps, out_of, .. } = meter;
    let search = match ended {
        Ended::Linearizable(path) => Search::Linearization(resolve(layout, &path)),
        Ended::Stuck { event } => Search::Counterexample(op_at(event)),
        Ended::GaveUp { event } => {
            let (op, since) = (op_at(event), op_at(layout.cut_before(event)));
            Search::GaveUp(GaveUp { op, since, open_max, out_of, steps })
        }
    };
    Searched { search, engine, steps }
}

/// Converts a path into operations. The k-th linearized operation of a class is the k-th that was called: by then,
/// at least k had been called.
fn resolve<A>(layout: &Layout<A>, path: &[Step]) -> Vec<u32> {
    let mut used = vec![0; layout.classes.len()];
    let number = |step: &Step| {
        if step & CLASS == 0 {
            return *step;
        }
        let class = (step & !CLASS) as usize;
        used[class] += 1;
        layout.classes[class].members[used[class] - 1]
    };
    path.iter().map(number).collect()
}
