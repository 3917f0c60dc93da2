//! Chooses the cheapest engine that can decide whether operations of one register are linearizable.

use super::item::{Action, InternedRules, Item};
use super::place::{Placed, place};
use super::register;
use super::tell_apart::{Renaming, tell_apart};
use super::zones::{self, Scratch, Zones};
use crate::history::Op;
use crate::search::{Search, Searched};
use crate::value::ValueId;
use crate::verdict::{Budget, Engine, Proof};

/// The result of an engine. If it found a violation, the starting point for the counterexample.
pub(super) type Found = Proof<Culprits>;

/// The starting point for a counterexample.
pub(super) enum Culprits {
    /// These operations prove it, together with the writers of the values they observed.
    Ops(Vec<u32>),
    /// No order explains the history once this operation has returned.
    Refuting(u32),
}

/// A result, with the engine and the reason for choosing it.
pub(super) struct Decision {
    pub(super) found: Found,
    pub(super) engine: Engine,
    pub(super) why: &'static str,
    /// Number of search steps; 0 if no search was needed.
    pub(super) steps: u64,
}

impl Decision {
    fn at_once(found: Found, engine: Engine, why: &'static str) -> Self {
        Self { found, engine, why, steps: 0 }
    }
}

const DISTINCT: &str = "no value is written twice";
const DELETES: &str = "only the initial value is written again, as by a delete";
const REPEATED: &str = "a value is written twice";
const TOLD_APART: &str = "values are written twice, but each read can have seen only one of the \
                          writes";
const SOURCELESS: &str = "a read returned a value that no write can have left";
const UNCHANGED: &str = "two reads differ, although no write can lie between them";
const SILENT_FAILURES: &str = "a failed compare-and-set does not tell which value it found";

pub(super) struct Decider {
    pub(super) interned: InternedRules,
    pub(super) value_count: usize,
    /// The budget of the next search.
    pub(super) budget: Budget,
    scratch: Scratch,
}

impl Decider {
    pub(super) fn new(interned: InternedRules, value_count: usize, budget: Budget) -> Self {
        Self { interned, value_count, budget, scratch: Scratch::default() }
    }

    pub(super) fn decide(&mut self, ops: &[Op]) -> Decision {
        self.decide_items(self.interned.items(ops), self.value_count)
    }

    /// Whether some operations of a register, taken by themselves, have no linearization (`None` if the budget ran
    /// out), and the number of search steps.
    pub(super) fn is_illegal(&mut self, items: &[Item], value_count: usize) -> (Option<bool>, u64) {
        let Decision { found, steps, .. } = self.decide_items(items.iter().copied(), value_count);
        let is_illegal = match found {
            Found::Linearization(_) => Some(false),
            Found::Counterexample(_) => Some(true),
            Found::GaveUp(_) => None,
        };
        (is_illegal, steps)
    }

    /// Tries the engines from the cheapest on. All values are below `value_count`.
    fn decide_items(
        &mut self,
        items: impl Iterator<Item = Item> + Clone,
        value_count: usize,
    ) -> Decision {
        let initial = self.interned.initial;
        match self.by_zones(items.clone(), initial, value_count) {
            ByZones::Decided(found, engine) => {
                let silent = engine == Engine::PlacedFailures;
                let why = if silent { SILENT_FAILURES } else { DISTINCT };
                return Decision::at_once(found, engine, why);
            }
            ByZones::Open => {
                let items: Vec<Item> = items.collect();
                return self.by_search(&items, initial, SILENT_FAILURES);
            }
            ByZones::NotDistinct => {}
        }
        let items: Vec<Item> = items.collect();
        if let Some(found) = super::deletes::check(&items, initial, value_count, &mut self.scratch)
        {
            return Decision::at_once(found, Engine::Zones, DELETES);
        }
        let renamed = match tell_apart(&items, initial) {
            Renaming::Renamed(renamed) => renamed,
            Renaming::UnwrittenValue(op) => {
                let found = Found::Counterexample(Culprits::Ops(vec![op]));
                return Decision::at_once(found, Engine::ForcedReads, SOURCELESS);
            }
        };
        let (items, initial) = (&renamed.items, renamed.initial);
        match self.by_zones(items.iter().copied(), initial, renamed.value_count) {
            ByZones::Decided(found, Engine::PlacedFailures) => {
                Decision::at_once(found, Engine::PlacedFailures, SILENT_FAILURES)
            }
            ByZones::Decided(found, _) => Decision::at_once(found, Engine::ForcedReads, TOLD_APART),
            ByZones::Open => self.by_search(items, initial, SILENT_FAILURES),
            ByZones::NotDistinct => match super::unchanged::find(items) {
                Some(reads) => {
                    let found = Found::Counterexample(Culprits::Ops(reads.to_vec()));
                    Decision::at_once(found, Engine::ForcedReads, UNCHANGED)
                }
                None => self.by_search(items, initial, REPEATED),
            },
        }
    }

    /// Decides by zones if values are distinct.
    fn by_zones(
        &mut self,
        items: impl Iterator<Item = Item> + Clone,
        initial: ValueId,
        value_count: usize,
    ) -> ByZones {
        let zones = zones::check(items.clone(), initial, value_count, &mut self.scratch);
        match zones {
            (Zones::NotDistinct, _) => ByZones::NotDistinct,
            // Additional constraints of failed compare-and-sets cannot make an invalid history valid.
            (Zones::Invalid(ops), engine) => {
                ByZones::Decided(Found::Counterexample(Culprits::Ops(ops)), engine)
            }
            (Zones::Valid(order), engine) => {
                let differs = |item: Item| matches!(item.action, Action::Differs(_));
                if !self.interned.may_differ() || !items.clone().any(differs) {
                    return ByZones::Decided(Found::Linearization(order), engine);
                }
                let items: Vec<Item> = items.collect();
                let found = match place(&items, &order, initial) {
                    Placed::Order(order) => Found::Linearization(order),
                    Placed::Sandwiched(ops) => Found::Counterexample(Culprits::Ops(ops)),
                    Placed::Undecided => return ByZones::Open,
                };
                ByZones::Decided(found, Engine::PlacedFailures)
            }
        }
    }

    fn by_search(&self, items: &[Item], initial: ValueId, why: &'static str) -> Decision {
        let Searched { search, engine, steps } = register::check(items, initial, self.budget);
        let found = match search {
            Search::Linearization(order) => Found::Linearization(order),
            Search::Counterexample(op) => Found::Counterexample(Culprits::Refuting(op)),
            Search::GaveUp(gave_up) => Found::GaveUp(gave_up),
        };
        Decision { found, engine, why, steps }
    }
}

/// The result of the zones engine.
enum ByZones {
    Decided(Found, Engine),
    /// A value is written twice, so zones do not apply.
    NotDistinct,
    /// Linearizable except for failed compare-and-sets, which remain undecided.
    Open,
}
