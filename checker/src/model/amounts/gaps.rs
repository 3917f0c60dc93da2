//! The gaps between the stops of a number that only rises, and the adds that may fill each.
//!
//! A linearization puts each add into one gap, so that the adds of each gap make its size, and no add comes after
//! one that was called after its return. How likely an add is to belong to a gap is estimated by belief propagation
//! (Mézard and Montanari, "Information, Physics, and Computation", 2009, chapter 14).

use std::ops::RangeInclusive;

use super::rising::Act;
use crate::search::{Layout, Planned};

/// An add of unknown outcome is expected within this many times the number of open operations, in events.
const SOON: u32 = 20;
/// Later, it is this much less likely. It stays a candidate until an equal one is called, or for this many times as long.
const LATE: f32 = 0.1;
const LONGEST: u32 = 8;
/// The weight that it never takes effect, for each open operation.
const NEVER_TAKEN: f64 = 2.0;
/// The least prior weight of a gap that real time allows.
const PRIOR_LEAST: f32 = 0.02;
/// One gap changes a weight at most by this factor. Beyond it, sums of weights would lose their small terms.
const EVIDENCE_MAX: f64 = 1e6;
/// The most entries of the table of one gap.
const TABLE_MAX: usize = 1 << 20;

/// An add that real time allows in more than one gap, or in none at all.
#[derive(Debug)]
pub(super) struct Add {
    pub(super) number: u32,
    pub(super) op: Planned<Act>,
    pub(super) gaps: RangeInclusive<usize>,
    /// No other candidate of its gaps has the same slot.
    pub(super) slot: u16,
    /// The weight of staying out of all gaps but the last, and that together with all its beliefs.
    outside: f64,
    total: f64,
}

/// An add in one of its gaps.
#[derive(Debug, Clone, Copy)]
pub(super) struct Candidate {
    pub(super) add: u32,
    /// Its weight by real time alone, and with the evidence of the gap's size.
    pub(super) prior: f32,
    pub(super) belief: f32,
    /// The sum of its beliefs in all later gaps.
    pub(super) later: f32,
}

/// The time from one stop to the next. The last gap has no end, and takes any amount.
#[derive(Debug, Default)]
pub(super) struct Gap {
    /// The last call of an operation at this or an earlier stop, and the first return at this or a later one.
    pub(super) last_call: u32,
    first_ret: u32,
    /// The operations that found its stop, and the adds that fit no other gap.
    pub(super) reads: Vec<u32>,
    pub(super) adds: Vec<u32>,
    /// What the candidates must add.
    pub(super) size: u32,
    /// In the order of their returns.
    pub(super) candidates: Vec<Candidate>,
}

impl Gap {
    /// The chance that it begins before this event.
    fn begins_before(&self, event: u32) -> f32 {
        let passed = event.saturating_sub(self.last_call) as f32;
        (passed / (self.first_ret.saturating_sub(self.last_call) + 1) as f32).min(1.0)
    }
}

pub(super) struct Gaps {
    pub(super) all: Vec<Gap>,
    pub(super) adds: Vec<Add>,
    /// For the gap that was last tabulated, the chance that the candidates from a place on make an amount.
    table: Vec<f64>,
}

impl Gaps {
    /// `None` if real time contradicts the stops, or if the gaps need more slots or bytes.
    pub(super) fn new(layout: &Layout<Act>, slots: usize, bytes: u64) -> Option<Self> {
        let mut gaps = Self { all: between_stops(layout)?, adds: Vec::new(), table: Vec::new() };
        let (last, soon) = (gaps.all.len() - 1, SOON * layout.slot_count as u32);
        let mut room = bytes as usize / size_of::<Candidate>();
        // For each slot, the last gap in which it is taken.
        let mut taken: Vec<usize> = Vec::new();
        for (_, number) in layout.calls() {
            let op = layout.ops[number as usize];
            if op.act.adds == 0 || op.act.found.is_some() {
                continue;
            }
            let until = if op.is_info() { expected_until(layout, &op, soon) } else { op.ret };
            let first = gaps.all.partition_point(|gap| gap.first_ret < op.call).max(1) - 1;
            let end = gaps.all.partition_point(|gap| gap.last_call < until);
            if !op.is_info() && end <= first + 1 {
                let gap = gaps.all.get_mut(first).filter(|_| end > first)?;
                gap.adds.push(number);
                gap.size = if first == last { 0 } else { gap.size.checked_sub(op.act.adds)? };
                continue;
            }
            if end <= first {
                continue;
            }
            room = room.checked_sub(end - first)?;
            let slot = taken.iter().position(|until| *until < first).unwrap_or(taken.len());
            taken.resize(taken.len().max(slot + 1), 0);
            taken[slot] = end - 1;
            (slot < slots).then_some(())?;
            let outside = if op.is_info() { NEVER_TAKEN * layout.slot_count as f64 } else { 0.0 };
            let (slot, total) = (slot as u16, outside);
            gaps.offer(
                Add { number, op, gaps: first..=end - 1, slot, outside, total },
                until,
                soon,
            );
        }
        for gap in &mut gaps.all {
            gap.candidates.sort_by_key(|candidate| gaps.adds[candidate.add as usize].op.ret);
        }
        let fits = |gap: &Gap| (gap.candidates.len() + 1) * (gap.size as usize + 1) <= TABLE_MAX;
        gaps.all.iter().all(fits).then_some(gaps)
    }

    /// Makes an add a candidate of its gaps.
    fn offer(&mut self, mut add: Add, until: u32, soon: u32) {
        for place in add.gaps.clone() {
            let next = self.all.get(place + 1);
            let has_ended = next.map_or(0.0, |next| next.begins_before(add.op.call));
            let gap = &mut self.all[place];
            let is_late = add.op.is_info() && gap.last_call > add.op.call + soon;
            let prior = (gap.begins_before(until) * (1.0 - has_ended)).max(PRIOR_LEAST)
                * if is_late { LATE } else { 1.0 };
            let number = self.adds.len() as u32;
            gap.candidates.push(Candidate { add: number, prior, belief: prior, later: 0.0 });
            add.total += f64::from(prior);
        }
        self.adds.push(add);
    }

    /// The chance that a candidate is in its gap, by all that the other gaps know, and its amount.
    fn chance(&self, candidate: &Candidate) -> (f64, usize) {
        let add = &self.adds[candidate.add as usize];
        let elsewhere = (add.total - f64::from(candidate.belief)).max(1e-9);
        let prior = f64::from(candidate.prior);
        (prior / (prior + elsewhere), add.op.act.adds as usize)
    }

    /// Computes the table of a gap. Returns the number of its entries.
    pub(super) fn tabulate(&mut self, place: usize) -> usize {
        let gap = &self.all[place];
        let (count, width) = (gap.candidates.len(), gap.size as usize + 1);
        self.table.clear();
        self.table.resize((count + 1) * width, 0.0);
        self.table[count * width] = 1.0;
        for (index, candidate) in gap.candidates.iter().enumerate().rev() {
            let (chance, amount) = self.chance(candidate);
            let (row, next) = self.table[index * width..].split_at_mut(width);
            for (entry, without) in row.iter_mut().zip(&*next) {
                *entry = (1.0 - chance) * without;
            }
            for (entry, with) in row[amount.min(width)..].iter_mut().zip(&*next) {
                *entry += chance * with;
            }
        }
        self.table.len()
    }

    /// For each amount, the chance that the candidates after this one make it. The gap must be tabulated.
    pub(super) fn after(&self, place: usize, index: usize) -> &[f64] {
        let width = self.all[place].size as usize + 1;
        &self.table[(index + 1) * width..][..width]
    }

    /// Revises the beliefs in the candidates of a gap. Returns the number of entries of its table.
    pub(super) fn revise(&mut self, place: usize) -> usize {
        let entries = self.tabulate(place);
        let size = self.all[place].size as usize;
        // The chance that each amount is left after the candidates so far.
        let mut left = vec![0.0; size + 1];
        left[size] = 1.0;
        for index in 0..self.all[place].candidates.len() {
            let (chance, amount) = self.chance(&self.all[place].candidates[index]);
            let after = self.after(place, index);
            let fills = |left: &[f64]| {
                left.iter().zip(after).map(|(left, after)| left * after).sum::<f64>()
                    + f64::MIN_POSITIVE
            };
            let evidence = fills(&left[amount.min(size + 1)..]) / fills(&left);
            let evidence = evidence.clamp(1.0 / EVIDENCE_MAX, EVIDENCE_MAX) as f32;
            let candidate = &mut self.all[place].candidates[index];
            // Half a step keeps beliefs from swinging.
            let belief = candidate.belief.midpoint(candidate.prior * evidence);
            self.adds[candidate.add as usize].total +=
                f64::from(belief) - f64::from(candidate.belief);
            candidate.belief = belief;
            for rest in 0..=size {
                let with = left.get(rest + amount).unwrap_or(&0.0);
                left[rest] = (1.0 - chance) * left[rest] + chance * with;
            }
        }
        entries
    }

    /// Sets [`Candidate::later`], once the beliefs are final.
    pub(super) fn sum_up(&mut self) {
        let mut later: Vec<f64> = self.adds.iter().map(|add| add.outside).collect();
        for candidate in self.all.iter_mut().rev().flat_map(|gap| &mut gap.candidates) {
            candidate.later = later[candidate.add as usize] as f32;
            later[candidate.add as usize] += f64::from(candidate.belief);
        }
    }
}

/// The event before which an add of unknown outcome is a candidate.
fn expected_until(layout: &Layout<Act>, op: &Planned<Act>, soon: u32) -> u32 {
    let (members, call) = (&layout.classes[op.place as usize].members, |number: &u32| {
        layout.ops[*number as usize].call
    });
    let next = members.get(members.partition_point(|member| call(member) <= op.call));
    next.map_or(u32::MAX, call).clamp(op.call + soon, op.call + LONGEST * soon)
}

/// The gaps with the operations that found a number. An add with a result stops at the number that it leaves, too.
fn between_stops(layout: &Layout<Act>) -> Option<Vec<Gap>> {
    let ends = |act: Act| act.found.map(|found| [found, found.saturating_add(act.adds)]);
    let mut stops: Vec<u32> = layout.ops.iter().filter_map(|op| ends(op.act)).flatten().collect();
    stops.push(0);
    stops.sort_unstable();
    stops.dedup();
    let sizes = stops.windows(2).map(|pair| pair[1] - pair[0]).chain([0]);
    let first_ret = layout.events.len() as u32;
    let mut gaps: Vec<Gap> = sizes.map(|size| Gap { first_ret, size, ..Gap::default() }).collect();
    for (call, number) in layout.calls() {
        let Planned { act, ret, .. } = layout.ops[number as usize];
        let Some(ends) = ends(act) else { continue };
        let [found, left] = ends.map(|stop| stops.partition_point(|other| *other < stop));
        for place in [found, left] {
            (gaps[place].last_call, gaps[place].first_ret) = (call, ret.min(gaps[place].first_ret));
        }
        let gap = &mut gaps[found];
        gap.size = gap.size.checked_sub(act.adds)?;
        if act.adds == 0 { &mut gap.reads } else { &mut gap.adds }.push(number);
    }
    for place in (1..gaps.len()).rev() {
        gaps[place - 1].first_ret = gaps[place - 1].first_ret.min(gaps[place].first_ret);
    }
    for place in 1..gaps.len() {
        (gaps[place - 1].last_call < gaps[place].first_ret).then_some(())?;
        gaps[place].last_call = gaps[place].last_call.max(gaps[place - 1].last_call);
    }
    Some(gaps)
}
