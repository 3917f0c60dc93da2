//! Local search for a linearization of a register: it mends the flaws of a [`Draft`] one by one. It can find a
//! linearization, but never refute one.
//!
//! With many clients, there are too many orders to try them from left to right, but also very many that are right. A
//! flaw that is hard to mend gains weight, until it is worth causing others (Morris, "The breakout method for escaping
//! from local minima", AAAI 1993).

use std::cmp::Reverse;

use rand::rngs::Xoshiro256PlusPlus;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::draft::{Draft, Point, Spans};
use super::{Act, Local, Plan};
use crate::search::{Cost, Ended, Meter, Planned, Searcher};

/// Changes tried for one flaw at a time.
const TRIES: usize = 6;
/// The chance that any one of them is made, even if it does harm.
const NOISE: f64 = 0.05;
/// Operations that enter the first draft in one step.
const OPS_PER_STEP: usize = 64;
/// Mending a flaw counts as passing this many events.
const EVENTS_PER_FLAW: u32 = 8;
/// Approximate sizes of what is kept for each operation and each value.
const BYTES_PER_OP: usize = 128;
const BYTES_PER_VALUE: usize = 72;

/// Operations, each with a point or none.
type Puts = Vec<(u32, Option<Point>)>;

pub(super) struct LocalSearch<'p> {
    plan: &'p Plan,
    draft: Draft<'p>,
    /// For each value, the operations that leave it: those of known outcome, and the others in the order of their calls.
    writers: Vec<(Spans, Vec<u32>)>,
    /// The writers of known outcome that are not in the draft yet, the last first.
    waiting: Vec<u32>,
    /// How to undo the change that is being tried, from the end.
    undo: Puts,
    /// The greatest rank of any point; its negation is the least.
    rank: i64,
    dice: Xoshiro256PlusPlus,
    /// The fewest flaws and waiting writers so far.
    least_left: usize,
}

impl<'p> LocalSearch<'p> {
    pub(super) fn new(plan: &'p Plan) -> Self {
        let mut writers = vec![(Spans::default(), Vec::new()); plan.value_count];
        let mut waiting = Vec::new();
        for (call, number) in plan.layout.calls() {
            let op = &plan.layout.ops[number as usize];
            let (Act::Write(value) | Act::Cas(_, value)) = op.act else { continue };
            let (known, unknown) = &mut writers[value as usize];
            if op.is_info() {
                unknown.push(number);
            } else {
                known.push(number, call, op.ret);
                waiting.push(number);
            }
        }
        Self {
            plan,
            draft: Draft::new(plan),
            writers,
            waiting: in_halves(waiting),
            undo: Vec::new(),
            rank: 0,
            dice: Xoshiro256PlusPlus::seed_from_u64(0),
            least_left: plan.layout.ops.len(),
        }
    }

    fn op(&self, number: u32) -> Planned<Act> {
        self.plan.layout.ops[number as usize]
    }

    /// Moves an operation behind all others that follow this event.
    fn put_last(&mut self, number: u32, event: u32) -> Point {
        self.rank += 1;
        let point = Point { event, rank: self.rank };
        self.put(number, Some(point));
        point
    }

    fn put_first(&mut self, number: u32, event: u32) {
        self.rank += 1;
        self.put(number, Some(Point { event, rank: -self.rank }));
    }

    fn put(&mut self, number: u32, point: Option<Point>) {
        let old = self.draft.put(number, point);
        self.undo.push((number, old));
    }

    /// The first and the last event after which a flaw may take effect. One of unknown outcome stays near its point.
    fn time_of(&self, flaw: u32) -> (u32, u32) {
        let op = self.op(flaw);
        match self.draft.point_of(flaw) {
            Some(point) if op.is_info() => {
                let near = 2 * self.plan.layout.slot_count as u32;
                (op.call.max(point.event.saturating_sub(near)), point.event + near)
            }
            _ => (op.call, op.ret - 1),
        }
    }

    /// The operations whose value could satisfy a flaw; `None` stands for the initial value.
    fn sources(&mut self, flaw: u32) -> Vec<Option<u32>> {
        let (first, last) = self.time_of(flaw);
        // No value outlasts a write that lies wholly between it and the flaw.
        let mut since = 0;
        for number in self.draft.between(Point::START, Point::before_all(first)).rev() {
            let op = self.op(number);
            if self.draft.point_of(number).is_some_and(|point| point.event < since) {
                break;
            }
            since = if op.ret < first { since.max(op.call) } else { since };
        }
        let values = match self.op(flaw).act {
            Act::Read(value) | Act::Cas(value, _) => vec![value],
            Act::Differs(value) => {
                let mut any = || self.dice.random_range(0..self.plan.value_count as Local);
                let near =
                    self.draft.between(Point::before_all(since), Point::before_all(last + 1));
                let near = near.map(|number| self.plan.layout.ops[number as usize].act.leaves());
                near.chain([any(), any()]).filter(|other| *other != value).collect()
            }
            Act::Write(_) => unreachable!("a write observes nothing"),
        };
        let mut sources = Vec::new();
        for value in values {
            let (known, unknown) = &self.writers[value as usize];
            let called = &unknown[..unknown.partition_point(|op| self.op(*op).call <= last)];
            let is_spare = |op: &&u32| {
                self.draft.point_of(**op).is_none() && matches!(self.op(**op).act, Act::Write(_))
            };
            let unknown = [called.iter().rfind(is_spare), called.choose(&mut self.dice)];
            let writers = known.open_in(since, last).chain(unknown.into_iter().flatten().copied());
            sources.extend(writers.filter(|writer| *writer != flaw).map(Some));
            sources.extend((value == 0 && since == 0).then_some(None));
        }
        sources
    }

    /// Keeps a source where it is, or moves it into the time of a flaw or as close as it gets. Returns its point.
    fn approach(&mut self, source: u32, flaw: u32) -> Point {
        let ((first, last), op) = (self.time_of(flaw), self.op(source));
        if let Some(point) = self.draft.point_of(source)
            && point.event <= last
            && self.draft.between(point, Point::before_all(first)).nth(3).is_none()
            && self.dice.random()
        {
            return point;
        }
        let latest = last.min(op.ret - 1);
        let earliest = first.max(op.call).min(latest);
        let beside = self.draft.point_of(flaw).map(|point| point.event.clamp(earliest, latest));
        let event = match self.dice.random_range(0..5) {
            0 => earliest,
            1 => latest,
            2 if let Some(event) = beside => event,
            _ => self.dice.random_range(earliest..=latest),
        };
        self.put_last(source, event)
    }

    /// Lets a flaw see the value of this source, and moves other writers out of the way. Returns false if one cannot be.
    fn serve(&mut self, flaw: u32, source: Option<u32>) -> bool {
        let (first, last) = self.time_of(flaw);
        let start = source.map_or(Point::START, |source| self.approach(source, flaw));
        let soonest = first.max(start.event);
        let end = match self.op(flaw).act {
            // Others may need the value for longer.
            Act::Cas(..) if self.dice.random_ratio(1, 4) => {
                let event = self.dice.random_range(soonest..=last);
                self.put_last(flaw, event)
            }
            Act::Cas(..) => self.put_last(flaw, soonest),
            _ => Point::before_all(soonest),
        };
        let between: Vec<u32> = self.draft.between(start, end).collect();
        let cut = self.dice.random_range(0..=between.len());
        // These go first among the points after an event, in their old order.
        let mut firsts = Vec::new();
        for (place, number) in between.into_iter().enumerate() {
            let op = self.op(number);
            let can_precede = source.is_some() && op.call <= start.event;
            if op.ret <= end.event || can_precede && place < cut {
                if !can_precede {
                    return false;
                }
                firsts.push((number, start.event));
            } else if self.draft.point_of(flaw).is_some() {
                self.put_last(number, end.event);
            } else {
                firsts.push((number, end.event));
            }
        }
        for (number, event) in firsts.into_iter().rev() {
            self.put_first(number, event);
        }
        true
    }

    /// Tries some changes that mend a flaw, and makes the best one unless it does harm.
    fn mend(&mut self, flaw: u32) {
        let (sources, before) = (self.sources(flaw), self.draft.flaws.cost);
        let mut tried: Vec<(i64, Puts)> = Vec::new();
        for _ in 0..TRIES {
            let is_possible = if self.op(flaw).is_info() && self.dice.random_ratio(1, 3) {
                self.put(flaw, None);
                true
            } else {
                sources.choose(&mut self.dice).is_some_and(|source| self.serve(flaw, *source))
            };
            // An operation of unknown outcome that is used here may be missing elsewhere.
            let used = self.undo.iter().filter(|(_, old)| old.is_none()).count() as i64;
            let harm = 2 * (self.draft.flaws.cost - before) + used;
            if is_possible && harm <= -2 * self.draft.flaws.weight(flaw) {
                return;
            }
            let undo = self.undo.drain(..).rev();
            let redo = undo.map(|(number, old)| (number, self.draft.put(number, old))).collect();
            tried.extend(is_possible.then_some((harm, redo)));
        }
        let best = tried.iter().min_by_key(|(harm, _)| *harm);
        if best.is_none_or(|(harm, _)| *harm >= 0) {
            self.draft.flaws.weigh_more(flaw);
        }
        let chosen = if self.dice.random_bool(NOISE) {
            tried.choose(&mut self.dice)
        } else {
            best.filter(|(harm, _)| *harm <= 0)
        };
        if let Some((_, redo)) = chosen {
            for (number, point) in redo.iter().copied().rev() {
                self.draft.put(number, point);
            }
        }
    }
}

/// Sorts writers so that, from the end, each halves a stretch without one. A new writer recounts the observers of its
/// stretch, which from left to right would be all later ones.
fn in_halves(writers: Vec<u32>) -> Vec<u32> {
    let mut places: Vec<(u32, u32)> = (1..).zip(writers).collect();
    places.sort_unstable_by_key(|(place, _)| (place.trailing_zeros(), Reverse(*place)));
    places.into_iter().map(|(_, number)| number).collect()
}

impl Searcher for LocalSearch<'_> {
    fn resume(&mut self, meter: &mut Meter) -> Option<Ended> {
        loop {
            if !self.waiting.is_empty() {
                let rest = self.waiting.len().saturating_sub(OPS_PER_STEP);
                for number in self.waiting.split_off(rest).into_iter().rev() {
                    let op = self.op(number);
                    self.put_last(number, op.call.midpoint(op.ret - 1));
                }
            } else if let Some(flaw) = self.draft.flaws.list.choose(&mut self.dice) {
                self.mend(*flaw);
            } else {
                return Some(Ended::Linearizable(self.draft.order()));
            }
            self.undo.clear();
            self.least_left = self.least_left.min(self.draft.flaws.list.len() + self.waiting.len());
            let looks = self.draft.take_looks();
            if !meter.step(Cost { moves: TRIES, looks, bytes: self.bytes() }) {
                return None;
            }
        }
    }

    fn furthest(&self) -> u32 {
        0
    }

    fn progress(&self) -> u32 {
        ((self.plan.layout.ops.len() - self.least_left) as u32).saturating_mul(EVENTS_PER_FLAW)
    }

    fn bytes(&self) -> u64 {
        (self.plan.layout.ops.len() * BYTES_PER_OP + self.plan.value_count * BYTES_PER_VALUE) as u64
    }
}
