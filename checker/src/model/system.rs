//! Adapts the objects of any model to the [`System`] interface of the search.

use std::cmp::Reverse;

use rustc_hash::FxHashMap;

use super::erased::{Part, States};
use super::{Hints, amounts};
use crate::call::OPEN;
use crate::search::{self, Config, Layout, Move, Open, Searched, Slots, Step, System, run};
use crate::verdict::Budget;

/// The first of all operations that equal this one.
type Act = u32;

/// Searches for a linearization of these operations.
pub(super) fn check(part: &dyn Part, budget: Budget) -> Searched {
    if let Some(searched) = part.amounts().and_then(|calls| amounts::check(&calls, budget)) {
        return searched;
    }
    let (calls, first_equal) = (part.calls(), part.first_equal());
    let Hints { seen, in_order } = part.hints();
    // Operations of unknown outcome whose effect was never observed can be ignored.
    let needed = |op: &u32| calls[*op as usize].ret != OPEN || seen[*op as usize].is_some();
    let ops: Vec<u32> = (0..calls.len() as u32).filter(needed).collect();
    let layout = Layout::new(ops.iter().map(|op| {
        let call = &calls[*op as usize];
        (first_equal[*op as usize], call.call, (call.ret != OPEN).then_some(call.ret))
    }));
    let is_first = |op: u32| first_equal[op as usize] == op;
    let learns_reads = part.learns_reads();
    let is_read_only = |op: u32| !learns_reads && is_first(op) && part.is_read_only(op);
    let read_only = (0..calls.len() as u32).map(is_read_only).collect();
    let seen = ops.iter().map(|op| seen[*op as usize].unwrap_or(u32::MAX)).collect();
    let sizes = (0..calls.len() as u32).map(|op| part.elements(op).len() as u32 + 1).collect();
    let plan = Plan { part, layout, read_only, learns_reads, sizes, seen, in_order };
    let searched = run(&plan, budget);
    searched.renamed(&ops)
}

/// The constant data of a search.
struct Plan<'a> {
    part: &'a dyn Part,
    layout: Layout<Act>,
    read_only: Vec<bool>,
    /// Whether read-only operations are among those that may change the state.
    learns_reads: bool,
    /// One more than the number of elements of each operation.
    sizes: Vec<u32>,
    /// The position by which each operation was observed (see [`Hints`]).
    seen: Vec<u32>,
    in_order: bool,
}

impl search::Plan for Plan<'_> {
    fn slot_count(&self) -> usize {
        self.layout.slot_count
    }

    fn start<S: Slots>(&self) -> impl System<S> {
        Object::new(self)
    }
}

/// The plan with the open operations and all states visited so far.
struct Object<'a, S> {
    plan: &'a Plan<'a>,
    open: Open<'a, Act>,
    /// Open read-only operations.
    observers: S,
    /// Open operations that may change the state.
    changers: S,
    states: Box<dyn States + 'a>,
    /// Cached transitions: the state after an operation in a state; `None` if it is impossible.
    steps: FxHashMap<(u32, Act), Option<u32>>,
    looks: u64,
}

impl<'a, S: Slots> Object<'a, S> {
    fn new(plan: &'a Plan<'a>) -> Self {
        Self {
            plan,
            open: Open::new(&plan.layout),
            observers: S::NONE,
            changers: S::NONE,
            states: plan.part.states(),
            steps: FxHashMap::default(),
            looks: 0,
        }
    }

    fn step(&mut self, state: u32, act: Act) -> Option<u32> {
        let Self { states, looks, plan, .. } = self;
        *self.steps.entry((state, act)).or_insert_with(|| {
            *looks += u64::from(plan.sizes[act as usize]);
            states.step(state, act).ok()
        })
    }

    /// How far a move is from the goal; the least is tried first. If reads are not known as such, a move that changes
    /// nothing is probably one, and comes first. Then come the goal, and moves that make it possible.
    fn detour(&mut self, config: &Config<S>, act: Act, next: u32, goal: Act) -> u32 {
        match () {
            () if !self.plan.learns_reads => self.distance(next, config),
            () if next == config.state => 0,
            () if act == goal => 1,
            () if self.step(config.state, goal).is_none() && self.step(next, goal).is_some() => 2,
            () => 3,
        }
    }

    /// How far a state is from the nearest result that a configuration has yet to explain; 0 if the model cannot tell.
    fn distance(&self, state: u32, config: &Config<S>) -> u32 {
        let waiting = self.observers.without(config.observed).slots();
        waiting
            .map_while(|slot| self.states.distance(state, self.open.op(slot).act))
            .min()
            .unwrap_or(0)
    }
}

impl<S: Slots> System<S> for Object<'_, S> {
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
        let read_only = self.plan.read_only[act as usize];
        let slots = if read_only { &mut self.observers } else { &mut self.changers };
        *slots = if open { slots.or(bit) } else { slots.without(bit) };
    }

    fn observe(&mut self, config: &mut Config<S>, path: &mut Vec<Step>) {
        for slot in self.observers.without(config.observed).slots() {
            let act = self.open.op(slot).act;
            if self.states.distance(config.state, act).is_none_or(|distance| distance == 0)
                && self.step(config.state, act).is_some()
            {
                config.observed = config.observed.or(S::one(slot));
                path.push(self.open.number(slot));
            }
        }
    }

    fn moves(&mut self, config: &Config<S>, _: u32, goal: u32) -> Vec<Move> {
        let Plan { layout, seen, in_order, read_only, .. } = self.plan;
        let goal_act = layout.ops[goal as usize].act;
        let firsts = self.open.first_of_each(self.changers.without(config.changed));
        let left: Vec<(u32, Act)> = self.open.classes_left(config).collect();
        let mut moves = Vec::with_capacity(firsts.len());
        for (class, act) in left {
            if !firsts.iter().any(|first| first.act == act)
                && !read_only[act as usize]
                && let Some(next) = self.step(config.state, act)
                && next != config.state
            {
                let member = layout.classes[class as usize].members[0];
                let rank = (false, Reverse(seen[member as usize]), false, Reverse(u32::MAX));
                let detour = self.detour(config, act, next, goal_act);
                moves.push(((Reverse(detour), rank), Move::Class(class)));
            }
        }
        // Moves are tried from last to first: those that come closest to a result, the goal, then operations observed earlier, then those that return
        // earlier. If the order matters, earlier observation takes precedence over the goal.
        for first in firsts {
            if let Some(next) = self.step(config.state, first.act) {
                let is_goal = first.act == goal_act;
                let seen = Reverse(seen[self.open.number(first.slot) as usize]);
                let rank = (is_goal && !in_order, seen, is_goal, Reverse(first.ret));
                let detour = self.detour(config, first.act, next, goal_act);
                moves.push(((Reverse(detour), rank), Move::Slot(first.slot)));
            }
        }
        moves.sort_by_key(|(rank, _)| *rank);
        moves.into_iter().map(|(_, step)| step).collect()
    }

    /// Each step of such a model is a question to a program, so what is known to change the state waits for its turn.
    fn obvious_move(&mut self, config: &Config<S>, goal: u32) -> Option<Move> {
        let Plan { part, layout, learns_reads: true, .. } = self.plan else { return None };
        let goal = layout.ops[goal as usize].act;
        let mut firsts = self.open.first_of_each(self.changers.without(config.changed));
        firsts.sort_by_key(|first| first.ret);
        let state = config.state;
        let read = (firsts.iter()).find(|first| {
            part.seems_to_read(first.act) && self.step(state, first.act) == Some(state)
        });
        let first = read.or_else(|| {
            firsts.iter().find(|first| first.act == goal && self.step(state, goal).is_some())
        });
        first.map(|first| Move::Slot(first.slot))
    }

    fn apply(&mut self, config: &Config<S>, step: Move, _: u32, path: &mut Vec<Step>) -> Config<S> {
        let mut next = config.clone();
        let (act, written) = self.open.take(&mut next, step);
        path.push(written);
        next.state = self.step(config.state, act).expect("moves are possible");
        self.observe(&mut next, path);
        next
    }

    fn settle(&self, state: u32, _: u32) -> u32 {
        state
    }

    fn is_useless(&self, _: u32, _: u32) -> bool {
        false
    }

    /// A result that is explained confirms the order so far. A change that can still wait keeps more orders possible.
    fn promise(&self, config: &Config<S>, _: u32) -> i64 {
        4 * i64::from(config.observed.len())
            - i64::from(config.changed.len())
            - 2 * i64::from(config.used_total())
            - i64::from(self.distance(config.state, config))
    }

    fn bytes(&self) -> u64 {
        (self.states.bytes() + self.steps.len() * 32) as u64
    }

    fn take_looks(&mut self) -> u64 {
        std::mem::take(&mut self.looks)
    }
}
