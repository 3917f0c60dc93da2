//! Orders the operations on a stack in O(n log n) if each value was pushed once.
//!
//! A value whose push and pop overlap can be popped as soon as it is pushed, which never contradicts other values. Each
//! other value is certainly on the stack from the return of its push to the call of its pop. While this holds for at least
//! one value, the stack is not empty, so the same value stays at the bottom: it was pushed before and is popped
//! afterwards. If several values could be at the bottom, any of them will do, as all others can be above it. Without it,
//! the same argument applies to the others. Whenever no value is certainly on the stack, it can be empty: those that are
//! not popped yet could be popped just before, and those that will be popped later pushed just after.

use std::ops::Range;

use super::intervals::{Element, Failed, Late, fewest};
use crate::call::OPEN;
use crate::value::Value;

/// Appends the operations on these elements to `order`.
pub(super) fn place<'c>(elements: &[Element<'c>], order: &mut Vec<u32>) -> Result<(), Failed<'c>> {
    let (mut inside, brief): (Vec<_>, Vec<_>) =
        elements.iter().copied().partition(|element| !element.inside().is_empty());
    inside.sort_unstable_by_key(|element| element.enqueue.ret);
    // Each operation with the point at which it takes effect.
    let mut steps = nest(&inside)?;
    for Element { enqueue, dequeue, .. } in brief {
        steps.extend([enqueue, dequeue].map(|interval| (dequeue.call, interval.op)));
    }
    steps.sort_by_key(|(point, _)| *point);
    order.extend(steps.into_iter().filter_map(|(_, op)| op));
    Ok(())
}

/// Orders elements that are certainly on the stack at some point, sorted by when this begins.
fn nest<'c>(elements: &[Element<'c>]) -> Result<Vec<(u32, Option<u32>)>, Failed<'c>> {
    let ends = |element: &Element<'_>| [element.enqueue.ret, element.dequeue.call];
    let mut points: Vec<u32> = elements.iter().flat_map(ends).chain([OPEN]).collect();
    points.sort_unstable();
    points.dedup();
    let place = |point: u32| points.partition_point(|other| *other < point);
    let places: Vec<[usize; 2]> = elements.iter().map(|element| ends(element).map(place)).collect();
    // Minus the number of elements that are certainly on the stack at each point.
    let mut free = Maxima::new(points.len());
    for [from, to] in &places {
        free.add(*from..*to, -1);
    }
    // When each element is popped at the latest, at the point from which it is certainly on the stack. Zero before its
    // push is called, and once it is placed.
    let mut latest = Maxima::new(points.len());
    let last_pop = |element: &Element<'_>| match element.dequeue.ret {
        OPEN => i64::from(OPEN) + 1,
        ret => i64::from(ret),
    };
    let mut by_call: Vec<usize> = (0..elements.len()).collect();
    by_call.sort_unstable_by_key(|element| elements[*element].enqueue.call);
    let mut by_call = by_call.into_iter().peekable();
    let mut is_placed = vec![false; elements.len()];
    let mut steps = Vec::with_capacity(2 * elements.len());
    let mut late = Vec::new();
    // The elements on the stack, with the points at which they are popped.
    let mut stack: Vec<(u32, Option<u32>)> = Vec::new();
    for (first, element) in elements.iter().enumerate() {
        let start = element.enqueue.ret;
        while stack.last().is_some_and(|(end, _)| *end < start) {
            steps.extend(stack.pop());
        }
        while let Some(called) = by_call.next_if(|other| elements[*other].enqueue.call < start) {
            if !is_placed[called] {
                latest.add(places[called][0]..places[called][0] + 1, last_pop(&elements[called]));
            }
        }
        // Others may be below this element.
        while !is_placed[first] {
            let from = places[first][0];
            let (_, to) = free.max(from..points.len());
            let (ret, at) = latest.max(from..to);
            let end = points[to];
            let mut bottom = points[at];
            if ret <= i64::from(end) {
                let others = elements[first..].iter().zip(&is_placed[first..]);
                let others = others
                    .take_while(|(other, _)| other.enqueue.ret < end)
                    .filter(|(_, is_placed)| !**is_placed);
                late.push(contradiction(others.map(|(element, _)| *element), start..end)?);
                if late.len() == Late::COUNT_MAX {
                    return Err(Failed::Late(late));
                }
                // Without it, others may be late, too.
                let is_late = |element: &&Element<'_>| {
                    Some(element.value) == late.last().map(|late| late.value)
                };
                bottom = elements[first..]
                    .iter()
                    .find(is_late)
                    .map_or(bottom, |element| element.enqueue.ret);
            }
            let bottom = elements.partition_point(|element| element.enqueue.ret < bottom);
            is_placed[bottom] = true;
            let [at, to] = places[bottom];
            free.add(at..to, 1);
            latest.add(at..at + 1, -latest.max(at..at + 1).0);
            steps.push((start - 1, elements[bottom].enqueue.op));
            stack.push((end, elements[bottom].dequeue.op));
        }
    }
    if !late.is_empty() {
        return Err(Failed::Late(late));
    }
    // What is never popped stays.
    steps.extend(stack.into_iter().rev().filter(|(end, _)| *end < OPEN));
    Ok(steps)
}

/// Shorter contradictions are looked for up to this number of elements.
const SHORT_MAX: usize = 8;

/// Few elements none of which can be at the bottom, although the stack is never empty in between. At each point in the
/// range, some element is certainly on the stack. Returns the one that must be popped earlier, if possible.
fn contradiction<'c>(
    elements: impl Iterator<Item = Element<'c>>,
    range: Range<u32>,
) -> Result<Late<'c>, Failed<'c>> {
    let chain = fewest(elements.map(|element| (element.inside(), element)), range);
    // When the last of those that can be at the bottom must be popped.
    let last_pop = |part: &[Element<'_>]| {
        let first = part.iter().filter(|element| element.enqueue.call < part[0].enqueue.ret);
        first.map(|element| element.dequeue.ret).max().unwrap_or(OPEN)
    };
    let is_wrong = |part: &[Element<'_>]| {
        let last = last_pop(part);
        last != OPEN && last <= part[part.len() - 1].dequeue.call
    };
    let mut parts = (2..=SHORT_MAX).flat_map(|length| chain.windows(length));
    let shortest = parts.find(|part| is_wrong(part)).unwrap_or(&chain);
    let values: Vec<&Value> = shortest.iter().map(|element| element.value).collect();
    Late::among(shortest, last_pop(shortest), &values).ok_or(Failed::Contradiction(values))
}

/// Numbers by place, of which ranges can be changed and searched in logarithmic time (a segment tree).
struct Maxima {
    /// For each node, the maximum below it with its first place, and what was added to all numbers below it.
    nodes: Vec<((i64, usize), i64)>,
}

impl Maxima {
    /// Zeros.
    fn new(count: usize) -> Self {
        let size = count.next_power_of_two();
        let mut nodes = vec![((0, 0), 0); 2 * size];
        for node in (1..2 * size).rev() {
            let first = if node < size { nodes[2 * node].0.1 } else { node - size };
            nodes[node].0.1 = first;
        }
        Self { nodes }
    }

    /// Adds to all numbers in the range.
    fn add(&mut self, range: Range<usize>, number: i64) {
        self.add_below(1, 0..self.nodes.len() / 2, &range, number);
    }

    fn add_below(&mut self, node: usize, all: Range<usize>, range: &Range<usize>, number: i64) {
        if range.end <= all.start || all.end <= range.start {
            return;
        }
        if range.start <= all.start && all.end <= range.end {
            self.nodes[node].0.0 += number;
            self.nodes[node].1 += number;
            return;
        }
        let middle = all.start.midpoint(all.end);
        self.add_below(2 * node, all.start..middle, range, number);
        self.add_below(2 * node + 1, middle..all.end, range, number);
        let (max, place) = larger(self.nodes[2 * node].0, self.nodes[2 * node + 1].0);
        self.nodes[node].0 = (max + self.nodes[node].1, place);
    }

    /// The maximum in the range, and its first place.
    fn max(&self, range: Range<usize>) -> (i64, usize) {
        self.max_below(1, 0..self.nodes.len() / 2, &range)
    }

    fn max_below(&self, node: usize, all: Range<usize>, range: &Range<usize>) -> (i64, usize) {
        if range.end <= all.start || all.end <= range.start {
            return (i64::MIN / 2, 0);
        }
        if range.start <= all.start && all.end <= range.end {
            return self.nodes[node].0;
        }
        let middle = all.start.midpoint(all.end);
        let lower = self.max_below(2 * node, all.start..middle, range);
        let upper = self.max_below(2 * node + 1, middle..all.end, range);
        let (max, place) = larger(lower, upper);
        (max + self.nodes[node].1, place)
    }
}

fn larger(lower: (i64, usize), upper: (i64, usize)) -> (i64, usize) {
    if upper.0 > lower.0 { upper } else { lower }
}
