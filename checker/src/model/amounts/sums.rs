//! A beam search that fills the [`Gaps`] of a rising number from left to right, and keeps the choices after which the
//! later gaps are the most likely to be filled. It can find a linearization, but never refute one.

use std::mem::swap;

use super::gaps::Gaps;
use super::rising::Act;
use crate::search::{Cost, Ended, Layout, Meter, NEVER, Searcher, Slots};

/// Passes of belief propagation before the search.
const PASSES: usize = 4;
/// The width without an obstacle, and how often it is doubled at most.
const NARROW: usize = 8;
const DOUBLINGS_MAX: usize = 12;
/// The factor for leaving an add that is already called to a later gap, in every other attempt at an obstacle. A store
/// with one leader applies adds soon after their calls, which the prior weights do not expect.
const HASTE: f64 = 0.05;
/// This many entries of a table take about as long as a look, and a candidate as long as this many looks.
const ENTRIES_PER_LOOK: usize = 2;
const LOOKS_PER_CANDIDATE: usize = 10;

/// Starts the search, unless the gaps contradict real time, or would take more than these bytes.
pub(super) fn start(layout: &Layout<Act>, bytes: u64) -> Option<Box<dyn Searcher + '_>> {
    let gaps = Gaps::new(layout, <[u64; 8]>::CAPACITY, bytes)?;
    Some(if gaps.adds.iter().all(|add| usize::from(add.slot) < u128::CAPACITY) {
        Box::new(Sums::<u128>::new(layout, gaps))
    } else {
        Box::new(Sums::<[u64; 8]>::new(layout, gaps))
    })
}

/// A way to fill all gaps before some place.
#[derive(Debug, Clone, Copy)]
struct Filling<S> {
    /// The candidates of the latest gap that are in it or in an earlier one.
    done: S,
    weight: f64,
    /// The filling of the gaps before that one.
    parent: u32,
}

/// A filling that has decided on some candidates of its latest gap.
#[derive(Debug, Clone, Copy)]
struct Attempt<S> {
    filling: Filling<S>,
    /// What the other candidates must add.
    rest: u32,
    /// The first return of a candidate that was left for later. An add that is called after it must wait, too.
    first_ret: u32,
    /// The small amounts of such candidates. It is no better to take an equal add that returns later.
    left: u64,
    promise: f64,
}

struct Sums<'p, S> {
    layout: &'p Layout<Act>,
    gaps: Gaps,
    /// Number of revisions of beliefs so far.
    revised: usize,
    /// The fillings before each gap, up to the next one to fill.
    layers: Vec<Vec<Filling<S>>>,
    /// Gaps within which a choice usually shows its effects.
    reach: usize,
    /// Number of times that no filling was left since the beam was last narrow, and the furthest gap where none was.
    failures: usize,
    obstacle: usize,
    bytes: usize,
}

impl<'p, S: Slots> Sums<'p, S> {
    fn new(layout: &'p Layout<Act>, gaps: Gaps) -> Self {
        let known = gaps.adds.iter().filter(|add| !add.op.is_info());
        let reach =
            4 + known.map(|add| add.gaps.clone().count()).sum::<usize>() / gaps.all.len() / 2;
        let candidates: usize = gaps.all.iter().map(|gap| size_of_val(&*gap.candidates)).sum();
        let bytes = 2 * (candidates + size_of_val(&*gaps.all) + size_of_val(&*gaps.adds));
        let layers = vec![vec![Filling { done: S::NONE, weight: 1.0, parent: 0 }]];
        Self { layout, gaps, revised: 0, layers, reach, failures: 0, obstacle: 0, bytes }
    }

    /// Number of gaps that must be filled.
    fn count(&self) -> usize {
        self.gaps.all.len() - 1
    }

    /// The distinct fillings before a gap, as attempts at it.
    fn enter(&self, place: usize) -> Vec<Attempt<S>> {
        let gap = &self.gaps.all[place];
        let adds = gap.candidates.iter().map(|candidate| &self.gaps.adds[candidate.add as usize]);
        let carried = (adds.filter(|add| *add.gaps.start() < place))
            .fold(S::NONE, |slots, add| slots.or(S::one(add.slot)));
        let attempt = |(parent, before): (u32, &Filling<S>)| {
            let done = before.done.without(before.done.without(carried));
            let filling = Filling { done, parent, ..*before };
            Attempt { filling, rest: gap.size, first_ret: NEVER, left: 0, promise: before.weight }
        };
        let mut attempts: Vec<Attempt<S>> = (0..).zip(&self.layers[place]).map(attempt).collect();
        attempts.sort_unstable_by(|a, b| {
            a.filling.done.cmp(&b.filling.done).then(b.promise.total_cmp(&a.promise))
        });
        attempts.dedup_by_key(|attempt| attempt.filling.done);
        attempts
    }

    /// The most promising ways to fill a gap, and the number of attempts looked at.
    fn fill(&self, place: usize) -> (Vec<Filling<S>>, usize) {
        let (gap, width) = (&self.gaps.all[place], NARROW << self.failures.min(DOUBLINGS_MAX));
        let (mut attempts, mut next, mut looks) = (self.enter(place), Vec::new(), 0);
        for (index, candidate) in gap.candidates.iter().enumerate() {
            let add = &self.gaps.adds[candidate.add as usize];
            let (op, slot, chances) = (add.op, S::one(add.slot), self.gaps.after(place, index));
            let is_called = op.call < gap.last_call;
            let is_hasty = is_called && !op.is_info() && self.failures % 2 == 1;
            let ahead = f64::from(candidate.belief) + f64::from(candidate.later);
            let if_taken = f64::from(candidate.prior) / ahead;
            let if_left = f64::from(candidate.later) / ahead * if is_hasty { HASTE } else { 1.0 };
            let amount = 1_u64.checked_shl(op.act.adds).unwrap_or(0);
            let mut keep = |mut attempt: Attempt<S>, factor: f64| {
                attempt.filling.weight *= factor;
                attempt.promise = attempt.filling.weight * chances[attempt.rest as usize];
                next.extend((attempt.promise > 0.0).then_some(attempt));
            };
            for attempt in attempts.drain(..) {
                let Attempt { filling, rest, first_ret, left, .. } = attempt;
                if slot.is_within(filling.done) {
                    keep(attempt, 1.0);
                    continue;
                }
                let is_free = op.call < first_ret;
                if is_free && op.act.adds <= rest && left & amount == 0 {
                    let filling = Filling { done: filling.done.or(slot), ..filling };
                    keep(Attempt { filling, rest: rest - op.act.adds, ..attempt }, if_taken);
                }
                let left = if is_free && is_called { left | amount } else { left };
                keep(Attempt { first_ret: first_ret.min(op.ret), left, ..attempt }, if_left);
            }
            looks += next.len();
            if next.len() > 2 * width {
                next.select_nth_unstable_by(width, |a, b| b.promise.total_cmp(&a.promise));
                next.truncate(width);
            }
            swap(&mut attempts, &mut next);
        }
        attempts.retain(|attempt| attempt.rest == 0);
        let best = attempts.iter().map(|attempt| attempt.filling.weight).fold(0.0, f64::max);
        let scaled = |Attempt { filling, .. }: &Attempt<S>| Filling {
            weight: filling.weight / best,
            ..*filling
        };
        (attempts.iter().map(scaled).collect(), looks)
    }

    /// Fills the next gap, or goes back to try again with a wider beam. Returns the number of attempts looked at.
    fn advance(&mut self, place: usize) -> usize {
        let (layer, looks) = self.fill(place);
        if layer.is_empty() {
            self.failures += 1;
            self.obstacle = self.obstacle.max(place);
            let back = self.reach.saturating_mul(1 + self.failures.saturating_pow(2) / 2);
            let dropped = self.layers.drain(place.saturating_sub(back) + 1..);
            self.bytes -= dropped.map(|layer| size_of_val(&*layer)).sum::<usize>();
        } else {
            self.bytes += size_of_val(&*layer);
            self.layers.push(layer);
            if place > self.obstacle + self.reach {
                self.failures = 0;
            }
        }
        looks
    }

    /// The linearization, once all gaps are filled.
    fn order(&self) -> Vec<u32> {
        let Gaps { all, adds, .. } = &self.gaps;
        let mut gap_of: Vec<Option<usize>> =
            adds.iter().map(|add| (!add.op.is_info()).then_some(self.count())).collect();
        let mut chosen = 0;
        for place in (0..self.count()).rev() {
            let Filling { done, parent, .. } = self.layers[place + 1][chosen];
            for add in all[place].candidates.iter().map(|candidate| candidate.add as usize) {
                if S::one(adds[add].slot).is_within(done) {
                    gap_of[add] = Some(place);
                }
            }
            chosen = parent as usize;
        }
        let mut inside: Vec<Vec<u32>> = all.iter().map(|gap| gap.adds.clone()).collect();
        for (add, place) in adds.iter().zip(gap_of) {
            if let Some(place) = place {
                inside[place].push(add.number);
            }
        }
        let mut order = Vec::new();
        for (gap, mut inside) in all.iter().zip(inside) {
            inside.sort_unstable_by_key(|number| self.layout.ops[*number as usize].call);
            order.extend(gap.reads.iter().chain(&inside));
        }
        order
    }
}

impl<S: Slots> Searcher for Sums<'_, S> {
    fn resume(&mut self, meter: &mut Meter) -> Option<Ended> {
        let count = self.count();
        while self.layers.len() <= count {
            let (place, entries, attempts) = if self.revised < PASSES * count {
                // Passes alternate their direction, so that evidence travels both ways.
                let (pass, step) = (self.revised / count, self.revised % count);
                let place = if pass % 2 == 0 { count - 1 - step } else { step };
                let entries = self.gaps.revise(place);
                self.revised += 1;
                if self.revised == PASSES * count {
                    self.gaps.sum_up();
                }
                (place, 2 * entries, 0)
            } else {
                let place = self.layers.len() - 1;
                (place, self.gaps.tabulate(place), self.advance(place))
            };
            let candidates = self.gaps.all[place].candidates.len();
            let looks = entries / ENTRIES_PER_LOOK + candidates * LOOKS_PER_CANDIDATE + attempts;
            if !meter.step(Cost { moves: 1, looks: looks as u64, bytes: self.bytes() }) {
                return None;
            }
        }
        Some(Ended::Linearizable(self.order()))
    }

    fn furthest(&self) -> u32 {
        0
    }

    fn progress(&self) -> u32 {
        let gaps = self.revised + self.obstacle.max(self.layers.len() - 1);
        u32::try_from(gaps * self.layout.events.len() / self.gaps.all.len()).unwrap_or(u32::MAX)
    }

    fn bytes(&self) -> u64 {
        self.bytes as u64
    }
}
