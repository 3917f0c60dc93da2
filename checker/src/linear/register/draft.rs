//! A draft of a linearization: a point in time for each write and compare-and-set. It respects real time, and keeps
//! track of its *flaws*, the operations that do not find the value that they observed.

use std::collections::BTreeMap;
use std::mem::{replace, take};

use super::{Act, Local, Plan};
use crate::search::{Layout, NEVER, Planned};

/// The cost of finding the neighbours of a point and their observers, in looks.
const LOOKS_PER_LINK: u64 = 64;

/// A moment between an event and the next one.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Point {
    pub(super) event: u32,
    /// The order among the points after the same event.
    pub(super) rank: i64,
}

impl Point {
    pub(super) const START: Self = Self::before_all(0);

    pub(super) const fn before_all(event: u32) -> Self {
        Self { event, rank: i64::MIN }
    }
}

#[derive(Debug, Clone, Copy)]
struct Span {
    number: u32,
    call: u32,
    ret: u32,
    /// The last return of this and all earlier operations.
    reach: u32,
}

/// Operations in the order of their calls.
#[derive(Debug, Clone, Default)]
pub(super) struct Spans(Vec<Span>);

impl Spans {
    pub(super) fn push(&mut self, number: u32, call: u32, ret: u32) {
        let reach = self.0.last().map_or(ret, |last| last.reach.max(ret));
        self.0.push(Span { number, call, ret, reach });
    }

    /// Those that are open after some event from `first` to `last`, the last called first.
    pub(super) fn open_in(&self, first: u32, last: u32) -> impl Iterator<Item = u32> {
        let called = self.0[..self.0.partition_point(|span| span.call <= last)].iter().rev();
        let near = called.take_while(move |span| span.reach > first);
        near.filter(move |span| span.ret > first).map(|span| span.number)
    }
}

/// The operations without support, and what they cost.
pub(super) struct Flaws {
    pub(super) list: Vec<u32>,
    /// The place of each flaw in the list.
    places: Vec<u32>,
    /// For an observer, the number of values during its time that satisfy it. For a compare-and-set, 0 if it follows
    /// another value than it expects.
    support: Vec<i32>,
    weights: Vec<i64>,
    /// The sum of the weights of all flaws.
    pub(super) cost: i64,
}

impl Flaws {
    fn add_support(&mut self, number: u32, amount: i32) {
        let op = number as usize;
        let was_flaw = self.support[op] <= 0;
        self.support[op] += amount;
        match (was_flaw, self.support[op] <= 0) {
            (false, true) => {
                self.cost += self.weights[op];
                self.places[op] = self.list.len() as u32;
                self.list.push(number);
            }
            (true, false) => {
                self.cost -= self.weights[op];
                let place = self.places[op];
                self.list.swap_remove(place as usize);
                if let Some(moved) = self.list.get(place as usize) {
                    self.places[*moved as usize] = place;
                }
            }
            _ => {}
        }
    }

    pub(super) fn weight(&self, flaw: u32) -> i64 {
        self.weights[flaw as usize]
    }

    pub(super) fn weigh_more(&mut self, flaw: u32) {
        self.weights[flaw as usize] += 1;
        self.cost += 1;
    }
}

pub(super) struct Draft<'p> {
    layout: &'p Layout<Act>,
    /// The reads of each value.
    reads: Vec<Spans>,
    differs: Spans,
    /// Each point with its operation and the value that it leaves. The first has the initial value and no operation.
    timeline: BTreeMap<Point, (u32, Local)>,
    points: Vec<Option<Point>>,
    pub(super) flaws: Flaws,
    looks: u64,
}

impl<'p> Draft<'p> {
    /// A draft in which nothing is written.
    pub(super) fn new(plan: &'p Plan) -> Self {
        let (layout, count) = (&plan.layout, plan.layout.ops.len());
        let mut flaws = Flaws {
            list: Vec::new(),
            places: vec![0; count],
            support: vec![1; count],
            weights: vec![1; count],
            cost: 0,
        };
        let (mut reads, mut differs) = (vec![Spans::default(); plan.value_count], Spans::default());
        for (call, number) in layout.calls() {
            let Planned { act, ret, .. } = layout.ops[number as usize];
            match act {
                Act::Read(value) => reads[value as usize].push(number, call, ret),
                Act::Differs(_) => differs.push(number, call, ret),
                Act::Write(_) | Act::Cas(..) => continue,
            }
            flaws.add_support(number, -1);
        }
        let (timeline, points) = (BTreeMap::from([(Point::START, (NEVER, 0))]), vec![None; count]);
        let mut draft = Self { layout, reads, differs, timeline, points, flaws, looks: 0 };
        draft.hold(0, 0, NEVER, 1);
        draft
    }

    pub(super) fn point_of(&self, number: u32) -> Option<Point> {
        self.points[number as usize]
    }

    /// The operations strictly between two points, in their order.
    pub(super) fn between(&self, from: Point, to: Point) -> impl DoubleEndedIterator<Item = u32> {
        let placed = self.timeline.range(from..to.max(from));
        placed.filter(move |(point, _)| **point != from).map(|(_, (number, _))| *number)
    }

    /// Moves an operation to a free point within its time, or takes it out. Returns where it was.
    pub(super) fn put(&mut self, number: u32, point: Option<Point>) -> Option<Point> {
        let old = replace(&mut self.points[number as usize], point);
        if let Some(old) = old {
            self.timeline.remove(&old);
            self.link(number, old, -1);
        }
        if let Some(point) = point {
            self.link(number, point, 1);
            self.timeline.insert(point, (number, self.layout.ops[number as usize].act.leaves()));
        }
        old
    }

    /// Counts what an operation at this free point changes for others (`sign` 1), or takes that back (-1).
    fn link(&mut self, number: u32, point: Point, sign: i32) {
        let new = self.layout.ops[number as usize].act.leaves();
        let (from, &(_, old)) =
            self.timeline.range(..point).next_back().expect("the initial value comes first");
        let next = self.timeline.range(point..).next().map(|(to, (next, _))| (to.event, *next));
        let (from, to) = (from.event, next.map_or(NEVER, |(to, _)| to));
        self.hold(old, from, point.event, sign);
        self.hold(new, point.event, to, sign);
        self.hold(old, from, to, -sign);
        self.follow(old, number, sign);
        if let Some((_, next)) = next {
            self.follow(new, next, sign);
            self.follow(old, next, -sign);
        }
        self.looks += LOOKS_PER_LINK;
    }

    /// Counts that the register holds a value from a point after the event `first` to one after `last`.
    fn hold(&mut self, value: Local, first: u32, last: u32, sign: i32) {
        let is_satisfied = |op: &u32| self.layout.ops[*op as usize].act != Act::Differs(value);
        let differs = self.differs.open_in(first, last).filter(is_satisfied);
        for observer in self.reads[value as usize].open_in(first, last).chain(differs) {
            self.flaws.add_support(observer, sign);
            self.looks += 1;
        }
    }

    /// Counts that an operation follows a value.
    fn follow(&mut self, value: Local, number: u32, sign: i32) {
        if matches!(self.layout.ops[number as usize].act, Act::Cas(expected, _) if expected != value)
        {
            self.flaws.add_support(number, -sign);
        }
    }

    /// The work done since the last call.
    pub(super) fn take_looks(&mut self) -> u64 {
        take(&mut self.looks)
    }

    /// The linearization, once there is no flaw.
    pub(super) fn order(&self) -> Vec<u32> {
        let moment = |(call, number): (u32, u32)| {
            let (value, is_equal) = match self.layout.ops[number as usize].act {
                Act::Read(value) => (value, true),
                Act::Differs(value) => (value, false),
                Act::Write(_) | Act::Cas(..) => {
                    return Some((self.point_of(number)?, false, number));
                }
            };
            let call = Point::before_all(call);
            let (current, _) =
                self.timeline.range(..=call).next_back().expect("the initial value comes first");
            let (point, _) = (self.timeline.range(current..))
                .find(|(_, (_, held))| (*held == value) == is_equal)
                .expect("there is no flaw");
            Some((call.max(*point), true, number))
        };
        let mut moments: Vec<(Point, bool, u32)> = self.layout.calls().filter_map(moment).collect();
        moments.sort_unstable();
        moments.into_iter().map(|(.., number)| number).collect()
    }
}
