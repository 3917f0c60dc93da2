//! The register as a [`System`] to search, with reductions specific to registers:
//! - an operation that only observes is linearized as soon as the value satisfies it;
//! - of several open operations with the same effect, the one that returns first is linearized first, those of
//!   unknown outcome last;
//! - values that no later operation observes are equivalent, and an open write of such a value is linearized just
//!   before the next write, unless an operation that observes a difference may need it in between;
//! - an operation of unknown outcome whose value is never observed is ignored, under the same condition.
//!
//! Each is exact by an exchange argument: any linearization can be rearranged into one that obeys it.

mod draft;
mod local;

use std::cmp::Reverse;

use rustc_hash::FxHashMap;

use super::item::{Action, Item};
use crate::search::{
    self, Config, Layout, Move, Open, Searched, Searcher, Slots, Step, System, run,
};
use crate::value::ValueId;
use crate::verdict::{Budget, Engine};

/// Number of a value within the search, dense from 0. The initial value is 0.
type Local = u32;
/// Stands for every value that no later operation observes.
const DEAD: Local = u32::MAX;

/// What an operation does, in local values.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Act {
    Read(Local),
    Write(Local),
    Cas(Local, Local),
    Differs(Local),
}

impl Act {
    fn leaves(self) -> Local {
        match self {
            Self::Write(value) | Self::Cas(_, value) => value,
            Self::Read(_) | Self::Differs(_) => unreachable!("observers are linearized eagerly"),
        }
    }
}

/// Decides the operations of one register within the budget. The result refers to operations by their indices in
/// the register.
pub(crate) fn check(items: &[Item], initial: ValueId, budget: Budget) -> Searched {
    let kept = keep_observable(items);
    let plan = Plan::new(&kept, initial);
    let searched = run(&plan, budget);
    searched.renamed(&kept.iter().map(|item| item.op).collect::<Vec<u32>>())
}

/// Drops operations of unknown outcome whose value is never observed: they may never have taken effect. If some
/// operation observes a difference, every write may matter.
fn keep_observable(items: &[Item]) -> Vec<Item> {
    if items.iter().any(|item| matches!(item.action, Action::Differs(_))) {
        return items.to_vec();
    }
    let mut observers: FxHashMap<ValueId, u32> = FxHashMap::default();
    let mut optional: FxHashMap<ValueId, Vec<usize>> = FxHashMap::default();
    for (place, item) in items.iter().enumerate() {
        if let Some(value) = item.action.observes() {
            *observers.entry(value).or_default() += 1;
        }
        if let Some(value) = item.action.leaves().filter(|_| item.is_optional()) {
            optional.entry(value).or_default().push(place);
        }
    }
    let unseen = optional.extract_if(|value, _| !observers.contains_key(value));
    let mut dropped: Vec<usize> = unseen.flat_map(|(_, places)| places).collect();
    let mut is_kept: Vec<bool> =
        items.iter().map(|item| !item.is_optional() || item.action.leaves().is_some()).collect();
    // What only dropped operations observe is dropped, too.
    while let Some(place) = dropped.pop() {
        is_kept[place] = false;
        if let Some(value) = items[place].action.observes()
            && let Some(count) = observers.get_mut(&value)
        {
            *count -= 1;
            if *count == 0 {
                dropped.extend(optional.remove(&value).into_iter().flatten());
            }
        }
    }
    items.iter().zip(is_kept).filter_map(|(item, is_kept)| is_kept.then_some(*item)).collect()
}

/// The constant data of a search.
struct Plan {
    layout: Layout<Act>,
    value_count: usize,
    /// The last event at which each value may still be observed.
    observed_until: Vec<u32>,
    /// The return of the last operation that observes a difference.
    differs_until: Option<u32>,
    /// The classes of writes of unknown outcome, and those of compare-and-sets by the value that they expect.
    write_classes: Vec<u32>,
    cas_classes: Vec<Vec<u32>>,
}

impl Plan {
    fn new(items: &[Item], initial: ValueId) -> Self {
        let mut local = FxHashMap::default();
        local.insert(initial, 0);
        let mut number = |value: ValueId| {
            let next = local.len() as Local;
            *local.entry(value).or_insert(next)
        };
        let layout = Layout::new(items.iter().map(|item| {
            let act = match item.action {
                Action::Read(value) => Act::Read(number(value)),
                Action::Write(value) => Act::Write(number(value)),
                Action::Cas(expected, new) => Act::Cas(number(expected), number(new)),
                Action::Differs(value) => Act::Differs(number(value)),
            };
            (act, item.call, (!item.is_optional()).then_some(item.ret))
        }));
        let value_count = local.len();
        let mut observed_until = vec![0; value_count];
        let mut differs_until = None;
        for op in &layout.ops {
            let (Act::Read(value) | Act::Cas(value, _) | Act::Differs(value)) = op.act else {
                continue;
            };
            let until: &mut u32 = &mut observed_until[value as usize];
            *until = (*until).max(op.ret);
            if matches!(op.act, Act::Differs(_)) {
                differs_until = differs_until.max(Some(op.ret));
            }
        }
        let (mut write_classes, mut cas_classes) = (Vec::new(), Vec::<Vec<u32>>::new());
        for (number, class) in (0..).zip(&layout.classes) {
            if let Act::Cas(expected, _) = class.act {
                cas_classes.resize(cas_classes.len().max(expected as usize + 1), Vec::new());
                cas_classes[expected as usize].push(number);
            } else {
                write_classes.push(number);
            }
        }
        Self { layout, value_count, observed_until, differs_until, write_classes, cas_classes }
    }

    /// Whether no operation that returns at `event` or later observes `value`.
    fn is_dead(&self, value: Local, event: u32) -> bool {
        value == DEAD || self.observed_until[value as usize] < event
    }

    /// Whether an operation that observes a difference returns at `event` or later.
    fn differs_after(&self, event: u32) -> bool {
        self.differs_until.is_some_and(|until| until >= event)
    }
}

impl search::Plan for Plan {
    const OWN: Option<Engine> = Some(Engine::LocalSearch);

    fn slot_count(&self) -> usize {
        self.layout.slot_count
    }

    fn start<S: Slots>(&self) -> impl System<S> {
        Register::new(self)
    }

    fn start_own(&self, _: u64) -> Option<Box<dyn Searcher + '_>> {
        Some(Box::new(local::LocalSearch::new(self)))
    }
}

/// The plan with the open operations, indexed for the search.
struct Register<'p, S> {
    plan: &'p Plan,
    open: Open<'p, Act>,
    reads: Vec<S>,
    differs: S,
    differs_of: Vec<S>,
    writes: S,
    cas: Vec<S>,
}

impl<'p, S: Slots> Register<'p, S> {
    fn new(plan: &'p Plan) -> Self {
        Self {
            plan,
            open: Open::new(&plan.layout),
            reads: vec![S::NONE; plan.value_count],
            differs: S::NONE,
            differs_of: vec![S::NONE; plan.value_count],
            writes: S::NONE,
            cas: vec![S::NONE; plan.value_count],
        }
    }

    /// The open observers satisfied by this value.
    fn satisfied(&self, value: Local) -> S {
        if value == DEAD {
            return self.differs;
        }
        let value = value as usize;
        self.reads[value].or(self.differs.without(self.differs_of[value]))
    }

    /// Ranks a move; higher is better: it satisfies the goal, satisfies more observers, or returns earlier.
    fn rank(&self, config: &Config<S>, act: Act, goal: u32, ret: u32) -> (bool, u32, Reverse<u32>) {
        let left = act.leaves();
        let goal = self.plan.layout.ops[goal as usize].act;
        let reaches = match goal {
            _ if act == goal => true,
            Act::Read(value) | Act::Cas(value, _) => left == value,
            Act::Differs(value) => left != value,
            Act::Write(_) => false,
        };
        let newly = self.satisfied(left).without(config.observed).len();
        (reaches, newly, Reverse(ret))
    }

    /// Linearizes open writes of dead values just before a write whose value is observed.
    fn hide_dead_writes(&self, next: &mut Config<S>, event: u32, path: &mut Vec<Step>) {
        for slot in self.writes.without(next.changed).slots() {
            if self.plan.is_dead(self.open.op(slot).act.leaves(), event) {
                next.changed = next.changed.or(S::one(slot));
                path.push(self.open.number(slot));
            }
        }
    }
}

impl<S: Slots> System<S> for Register<'_, S> {
    type Act = Act;

    fn open(&self) -> &Open<'_, Act> {
        &self.open
    }

    fn initial(&self) -> u32 {
        0
    }

    fn set_open(&mut self, number: u32, open: bool) {
        let Some((act, slot)) = self.open.set(number, open) else { return };
        let bit = S::one(slot);
        let set = |slots: &mut S| *slots = if open { slots.or(bit) } else { slots.without(bit) };
        match act {
            Act::Read(value) => set(&mut self.reads[value as usize]),
            Act::Write(_) => set(&mut self.writes),
            Act::Cas(expected, _) => set(&mut self.cas[expected as usize]),
            Act::Differs(value) => {
                set(&mut self.differs);
                set(&mut self.differs_of[value as usize]);
            }
        }
    }

    fn observe(&mut self, config: &mut Config<S>, path: &mut Vec<Step>) {
        let new = self.satisfied(config.state).without(config.observed);
        path.extend(new.slots().map(|slot| self.open.number(slot)));
        config.observed = config.observed.or(new);
    }

    fn moves(&mut self, config: &Config<S>, event: u32, goal: u32) -> Vec<Move> {
        let cas = if config.state == DEAD { S::NONE } else { self.cas[config.state as usize] };
        let firsts = self.open.first_of_each(self.writes.or(cas).without(config.changed));
        let mut ranked = Vec::with_capacity(firsts.len());
        for first in &firsts {
            ranked.push((self.rank(config, first.act, goal, first.ret), Move::Slot(first.slot)));
        }
        let expecting = self.plan.cas_classes.get(config.state as usize).into_iter().flatten();
        for class in self.plan.write_classes.iter().chain(expecting).copied() {
            let act = self.plan.layout.classes[class as usize].act;
            if !self.is_useless(class, event)
                && self.open.is_left(config, class)
                && !firsts.iter().any(|first| first.act == act)
            {
                ranked.push((self.rank(config, act, goal, u32::MAX), Move::Class(class)));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, step)| step).collect()
    }

    fn apply(
        &mut self,
        config: &Config<S>,
        step: Move,
        event: u32,
        path: &mut Vec<Step>,
    ) -> Config<S> {
        let mut next = config.clone();
        let (act, step) = self.open.take(&mut next, step);
        if matches!(act, Act::Write(_)) && !self.plan.differs_after(event) {
            self.hide_dead_writes(&mut next, event, path);
        }
        path.push(step);
        next.state = self.settle(act.leaves(), event);
        self.observe(&mut next, path);
        next
    }

    fn settle(&self, state: u32, event: u32) -> u32 {
        if self.plan.is_dead(state, event) { DEAD } else { state }
    }

    fn is_useless(&self, class: u32, event: u32) -> bool {
        let left = self.plan.layout.classes[class as usize].act.leaves();
        self.plan.is_dead(left, event) && !self.plan.differs_after(event)
    }

    /// An open write fits anywhere, so it is worth keeping, and one of unknown outcome stays open for ever. Every other
    /// operation needs a certain value, so it is good to be done with it.
    fn promise(&self, config: &Config<S>, _: u32) -> i64 {
        let cas = i64::from(config.changed.without(self.writes).len());
        let writes = i64::from(config.changed.len()) - cas;
        i64::from(config.observed.len()) + cas - 6 * writes - 12 * i64::from(config.used_total())
    }

    fn bytes(&self) -> u64 {
        (self.plan.value_count * 3 * size_of::<S>()) as u64
    }
}

#[cfg(test)]
mod tests;
