//! A number that only rises, as a [`System`] to search.
//!
//! Every number that a completed operation has found is a *stop*. The number never comes back, so an order must reach
//! each stop exactly, and stay there until all operations that found it have been called. That rules out almost all
//! moves long before a result contradicts them.

use std::cmp::Reverse;

use super::{Amount, sums};
use crate::call::{Call, OPEN};
use crate::search::{
    self, Config, Layout, Move, Open, Searched, Searcher, Slots, Step, System, run,
};
use crate::verdict::{Budget, Engine};

/// In a beam, the worth of being done with an amount of 1 that is due now.
const DUE: i64 = 64;
/// The cost of using an add of the mean amount, and of using one of unknown outcome, per unit of that amount.
const PIECE: i64 = 32;
const UNKNOWN_PIECE: i64 = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub(super) struct Act {
    pub(super) adds: u32,
    pub(super) found: Option<u32>,
}

#[derive(Debug, Clone, Copy)]
struct Stop {
    number: u32,
    /// The last event that calls an operation which found the number.
    last_call: u32,
    /// Whether one of these operations adds something, so that no other one may.
    has_exit: bool,
}

/// Searches for a linearization. `None` if the number may fall, or is too large for a state of the search.
pub(super) fn check(calls: &[Call<Amount>], budget: Budget) -> Option<Searched> {
    let (plan, numbers) = plan(calls)?;
    Some(run(&plan, budget).renamed(&numbers))
}

/// The plan, and which call each of its operations is.
fn plan(calls: &[Call<Amount>]) -> Option<(Plan, Vec<u32>)> {
    let total: i128 = calls.iter().map(|call| call.op.adds).sum();
    u32::try_from(total).ok()?;
    let (mut numbers, mut ops) = (Vec::new(), Vec::new());
    for (number, Call { op, call, ret, .. }) in (0..).zip(calls) {
        let found = op.found.map(u32::try_from).transpose().ok()?;
        let act = Act { adds: op.adds.try_into().ok()?, found };
        if *ret != OPEN || act.adds > 0 {
            numbers.push(number);
            ops.push((act, *call, (*ret != OPEN).then_some(*ret)));
        }
    }
    let layout = Layout::new(ops);
    let stops = stops(&layout);
    let usual =
        (total / calls.iter().filter(|call| call.op.adds > 0).count().max(1) as i128) as i64;
    Some((Plan { layout, stops, usual }, numbers))
}

/// The stops in ascending order.
fn stops(layout: &Layout<Act>) -> Vec<Stop> {
    let stop = |(last_call, number): (u32, u32)| {
        let op = &layout.ops[number as usize];
        let number = op.act.found.filter(|_| !op.is_info())?;
        Some(Stop { number, last_call, has_exit: op.act.adds > 0 })
    };
    let mut stops: Vec<Stop> = layout.calls().filter_map(stop).collect();
    stops.sort_by_key(|stop| stop.number);
    stops.dedup_by(|later, first| {
        let is_same = later.number == first.number;
        if is_same {
            first.last_call = later.last_call;
            first.has_exit |= later.has_exit;
        }
        is_same
    });
    stops
}

/// The constant data of a search.
struct Plan {
    layout: Layout<Act>,
    stops: Vec<Stop>,
    /// The mean amount.
    usual: i64,
}

impl search::Plan for Plan {
    const OWN: Option<Engine> = Some(Engine::Sums);

    fn slot_count(&self) -> usize {
        self.layout.slot_count
    }

    fn start<S: Slots>(&self) -> impl System<S> {
        Rising::new(self)
    }

    fn start_own(&self, bytes: u64) -> Option<Box<dyn Searcher + '_>> {
        sums::start(&self.layout, bytes)
    }
}

struct Rising<'p, S> {
    open: Open<'p, Act>,
    plan: &'p Plan,
    /// The open operations that add nothing, and the others.
    reads: S,
    adds: S,
}

impl<'p, S: Slots> Rising<'p, S> {
    fn new(plan: &'p Plan) -> Self {
        Self { open: Open::new(&plan.layout), plan, reads: S::NONE, adds: S::NONE }
    }
}

impl<S: Slots> System<S> for Rising<'_, S> {
    type Act = Act;

    fn open(&self) -> &Open<'_, Act> {
        &self.open
    }

    fn initial(&self) -> u32 {
        0
    }

    fn set_open(&mut self, number: u32, open: bool) {
        let Some((act, slot)) = self.open.set(number, open) else { return };
        let slots = if act.adds == 0 { &mut self.reads } else { &mut self.adds };
        *slots = if open { slots.or(S::one(slot)) } else { slots.without(S::one(slot)) };
    }

    fn observe(&mut self, config: &mut Config<S>, path: &mut Vec<Step>) {
        for slot in self.reads.without(config.observed).slots() {
            if self.open.op(slot).act.found.is_none_or(|found| found == config.state) {
                config.observed = config.observed.or(S::one(slot));
                path.push(self.open.number(slot));
            }
        }
    }

    fn moves(&mut self, config: &Config<S>, event: u32, _: u32) -> Vec<Move> {
        let now = config.state;
        let (reached, ahead) =
            self.plan.stops.split_at(self.plan.stops.partition_point(|s| s.number <= now));
        let here = reached.last().filter(|stop| stop.number == now);
        if here.is_some_and(|stop| stop.last_call > event) {
            return Vec::new();
        }
        let room = ahead.first().map_or(u32::MAX, |stop| stop.number - now);
        let is_free = here.is_none_or(|stop| !stop.has_exit);
        let fits = |act: Act| act.adds <= room && act.found.map_or(is_free, |found| found == now);
        let waiting = self.adds.without(config.changed).slots();
        let fitting = waiting.filter(|slot| fits(self.open.op(*slot).act));
        let mut firsts =
            self.open.first_of_each(fitting.fold(S::NONE, |all, slot| all.or(S::one(slot))));
        firsts.sort_unstable_by_key(|first| Reverse(first.ret));
        let mut unknown: Vec<(u32, Act)> = (self.open.classes_left(config))
            .filter(|(_, act)| fits(*act) && firsts.iter().all(|first| first.act != *act))
            .collect();
        unknown.sort_by_key(|(_, act)| act.adds);
        let unknown = unknown.into_iter().map(|(class, _)| Move::Class(class));
        unknown.chain(firsts.iter().map(|first| Move::Slot(first.slot))).collect()
    }

    fn apply(&mut self, config: &Config<S>, step: Move, _: u32, path: &mut Vec<Step>) -> Config<S> {
        let mut next = config.clone();
        let (act, step) = self.open.take(&mut next, step);
        path.push(step);
        next.state += act.adds;
        self.observe(&mut next, path);
        next
    }

    fn settle(&self, state: u32, _: u32) -> u32 {
        state
    }

    fn is_useless(&self, _: u32, _: u32) -> bool {
        false
    }

    /// It is good to be done with large amounts that are due soon, and to keep many small ones to fill gaps.
    fn promise(&self, config: &Config<S>, event: u32) -> i64 {
        let soon = 1 + self.layout().slot_count as i64 / 2;
        let relief = |slot| {
            let op = self.open.op(slot);
            i64::from(op.act.adds) * (DUE * soon / (soon + i64::from(op.ret - event)))
        };
        let (known, unknown) = (i64::from(config.changed.len()), i64::from(config.used_total()));
        let cost = self.plan.usual * (known * PIECE + unknown * UNKNOWN_PIECE);
        config.changed.slots().map(relief).sum::<i64>() - cost
    }

    fn bytes(&self) -> u64 {
        0
    }
}

#[cfg(test)]
mod tests;
