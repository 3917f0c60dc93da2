//! Checks the objects of any model: splits histories into independent elements, searches, and restricts
//! counterexamples to a few elements.

use std::collections::{BTreeMap, BTreeSet};

use petgraph::unionfind::UnionFind;
use rustc_hash::FxHashMap;

use super::calls::KeyCalls;
use super::erased::{Part, Typed};
use super::{CallCounterexample, CallProof, CallReport, Model, VersionOrder, system};
use crate::call::{Call, OPEN};
use crate::datum::Datum;
use crate::effort::{Effort, Exhausted};
use crate::search::{Search, Searched};
use crate::value::Value;
use crate::verdict::{Budget, Engine};

/// Splits the operations of one key into independent groups of elements.
///
/// Elements that occur in the same operation belong to the same group; an operation that refers to all elements,
/// such as a read of the whole object, prevents any split. Each group is a separate object, and a history is
/// linearizable if and only if the history of each object is (Herlihy and Wing, "Linearizability", TOPLAS 12(3),
/// 1990, theorem 1).
pub(super) fn split<M: Model>(
    model: &M,
    key: Option<Datum>,
    calls: Vec<Call<M::Op>>,
) -> Vec<KeyCalls<M::Op>> {
    let (names, places) = if model.is_local() {
        groups(&Typed::new(model, &calls), key.as_ref())
    } else {
        (Vec::new(), Vec::new())
    };
    if names.len() < 2 {
        return vec![(key, calls)];
    }
    let mut parts: Vec<_> = names.into_iter().map(|name| (Some(name), Vec::new())).collect();
    for (call, place) in calls.into_iter().zip(places) {
        parts[place].1.push(call);
    }
    parts
}

/// The names of all groups of elements, and the group of each operation. Empty if there is no split.
fn groups(part: &dyn Part, key: Option<&Datum>) -> (Vec<Datum>, Vec<usize>) {
    let ops = 0..part.calls().len() as u32;
    if ops.clone().any(|op| part.is_of_all(op)) {
        return (Vec::new(), Vec::new());
    }
    let mut numbers: FxHashMap<Value, usize> = FxHashMap::default();
    let mut together: UnionFind<usize> = UnionFind::new_empty();
    let mut first_of = Vec::with_capacity(ops.len());
    for op in ops {
        let elements = part.elements(op).into_iter();
        let number = |name| *numbers.entry(name).or_insert_with(|| together.new_set());
        let elements: Vec<usize> = elements.map(number).collect();
        for pair in elements.windows(2) {
            together.union(pair[0], pair[1]);
        }
        first_of.push(elements.first().copied());
    }
    let mut elements: Vec<(usize, Value)> = numbers.into_iter().map(|(v, n)| (n, v)).collect();
    elements.sort_unstable();
    let mut place_of: FxHashMap<Option<usize>, usize> = FxHashMap::default();
    let mut names = Vec::new();
    let mut place = |first: Option<usize>| {
        *place_of.entry(first.map(|first| together.find(first))).or_insert_with(|| {
            // Named after the first element to occur.
            let name = first.map_or(Datum::Nil, |first| elements[first].1.to_datum());
            names.push(key.map_or(name.clone(), |key| Datum::List(vec![key.clone(), name])));
            names.len() - 1
        })
    };
    let places = first_of.into_iter().map(&mut place).collect();
    (names, places)
}

/// Checks the operations on one object within the budget.
pub(crate) fn check(part: &dyn Part, budget: Budget) -> CallReport {
    let suspects = match part.version_order(budget) {
        Some(VersionOrder::Linearization(order)) => {
            let engine = part.without_search().0;
            return CallReport { engine, proof: CallProof::Linearization(order) };
        }
        Some(VersionOrder::Searched(order)) => {
            return CallReport { engine: Engine::Beam, proof: CallProof::Linearization(order) };
        }
        Some(VersionOrder::Contradiction(elements)) => Some(elements),
        None => None,
    };
    let (Searched { search, mut engine, steps }, elements, index) = search(part, suspects, budget);
    let proof = match search {
        Search::Linearization(order) => CallProof::Linearization(order),
        Search::GaveUp(gave_up) if elements.is_empty() => CallProof::GaveUp(gave_up),
        Search::GaveUp(_) => {
            engine = part.without_search().0;
            CallProof::Counterexample(unsearched(part, &index, elements))
        }
        Search::Counterexample(op) => {
            let until = part.calls()[op as usize].ret;
            let (until, is_first) = match part.amounts() {
                Some(_) => shortest_invalid(part, until, steps, budget),
                None => (until, true),
            };
            let effort = Effort::after(steps, budget);
            let found = Minimiser { part, index, until, effort }.minimise(elements);
            CallProof::Counterexample(CallCounterexample {
                minimal: found.minimal && is_first,
                ..found
            })
        }
    };
    CallReport { engine, proof }
}

/// The first return at which the history is invalid, given that a search of `steps` steps showed it to be at `until`;
/// and whether it is certainly the first.
fn shortest_invalid(part: &dyn Part, until: u32, steps: u64, budget: Budget) -> (u32, bool) {
    let calls = part.calls();
    let all: Vec<u32> = (0..calls.len() as u32).collect();
    let mut returns: Vec<u32> =
        calls.iter().map(|call| call.ret).filter(|ret| *ret <= until).collect();
    returns.sort_unstable();
    let steps = budget.steps.min(2 * steps + STEPS_IF_SETTLED / 4);
    let (mut valid, mut invalid, mut is_first) = (0, returns.len() - 1, true);
    // Most often, the history is valid just before.
    let mut next = invalid.saturating_sub(1);
    while valid < invalid {
        let (_, prefix) = part.rest(&all, None, returns[next]);
        match system::check(&*prefix, Budget { steps, ..budget }).search {
            Search::Counterexample(_) => invalid = next,
            Search::Linearization(_) => (valid, is_first) = (next + 1, true),
            Search::GaveUp(_) => (valid, is_first) = (next + 1, false),
        }
        next = valid.midpoint(invalid);
    }
    (returns[invalid], is_first)
}

/// The counterexample that these elements contradict each other, if no search could tell when.
fn unsearched(part: &dyn Part, index: &Index, elements: BTreeSet<Value>) -> CallCounterexample {
    let (calls, numbers) = (part.calls(), index.numbers(&elements));
    let returns = numbers.iter().map(|op| calls[*op as usize].ret).filter(|ret| *ret != OPEN);
    let until = returns.max().unwrap_or(OPEN);
    let (ops, _) = part.rest(&numbers, Some(&elements), until);
    CallCounterexample { ops, elements: Some(elements), until, minimal: false }
}

/// Search steps per operation, in the initial search and in searches for few elements.
const STEPS_PER_OP: u64 = 50;
/// Steps of each search in a history that is known to be invalid, worth a fraction of a second.
const STEPS_IF_SETTLED: u64 = 100_000;
/// Each element is paired with this many that were observed next.
const NEIGHBOURS: usize = 4;

/// Tries the `suspects` that the model found, if any. Then runs up to three searches: a short one for a linearization
/// of the whole object, short ones for one or two elements that are invalid on their own, and finally a full
/// search. Returns the elements to which the search was restricted or, if it gave up, those that are known to
/// contradict each other; and an index that has them.
fn search(
    part: &dyn Part,
    suspects: Option<BTreeSet<Value>>,
    mut budget: Budget,
) -> (Searched, BTreeSet<Value>, Index) {
    let quick = |count: usize, budget: Budget| {
        let steps = STEPS_PER_OP * count as u64 + 1000;
        Budget { steps: steps.min(budget.steps), ..budget }
    };
    let mut known = BTreeSet::new();
    // Searches for a violation by these elements alone.
    let refute = |index: &Index, elements: &BTreeSet<Value>, budget| {
        let (numbers, rest) = part.rest(&index.numbers(elements), Some(elements), OPEN);
        system::check(&*rest, quick(numbers.len(), budget)).renamed(&numbers)
    };
    if let Some(elements) = suspects {
        let index = Index::new(part, Some(&elements));
        let searched = refute(&index, &elements, budget);
        match searched.search {
            Search::Counterexample(_) => {
                let engine: Engine = part.without_search().0;
                return (Searched { engine, ..searched }, elements, index);
            }
            // The verdict is settled, so further searches could only find a better counterexample.
            Search::GaveUp(_) => {
                (known, budget.steps) = (elements, budget.steps.min(STEPS_IF_SETTLED));
            }
            Search::Linearization(_) => {}
        }
    }
    let index = Index::new(part, None);
    if index.calls_of.len() > 1 {
        let op_count = part.calls().len();
        let searched = system::check(part, quick(op_count, budget));
        if !matches!(searched.search, Search::GaveUp(_)) {
            return (searched, index.calls_of.keys().cloned().collect(), index);
        }
        let effort = Effort::of(budget);
        let mut refuted = None;
        for elements in index.few(&part.hints().seen) {
            let op_count = index.numbers(&elements).len() + 10;
            if effort.next_search(STEPS_PER_OP as usize * op_count + index.shown).is_err() {
                break;
            }
            let searched = refute(&index, &elements, budget);
            effort.spend(searched.steps, false);
            if matches!(searched.search, Search::Counterexample(_)) {
                refuted = Some((searched, elements));
                break;
            }
        }
        if let Some((searched, elements)) = refuted {
            return (searched, elements, index);
        }
    }
    let searched = system::check(part, budget);
    let gave_up = matches!(searched.search, Search::GaveUp(_));
    (searched, if gave_up { known } else { index.calls_of.keys().cloned().collect() }, index)
}

/// An index of operations by element.
struct Index {
    calls_of: BTreeMap<Value, Vec<u32>>,
    /// Operations that refer to all elements.
    of_all: Vec<u32>,
    /// Number of elements in the results of these operations.
    shown: usize,
}

impl Index {
    /// The index of these elements, or of all.
    fn new(part: &dyn Part, only: Option<&BTreeSet<Value>>) -> Self {
        let mut index = Self { calls_of: BTreeMap::new(), of_all: Vec::new(), shown: 0 };
        for op in 0..part.calls().len() as u32 {
            let of_all = part.is_of_all(op);
            index.of_all.extend(of_all.then_some(op));
            let elements = part.elements(op);
            index.shown += if of_all { elements.len() } else { 0 };
            for element in elements {
                if only.is_none_or(|only| only.contains(&element)) {
                    index.calls_of.entry(element).or_default().extend((!of_all).then_some(op));
                }
            }
        }
        index
    }

    /// Each element alone, then pairs of elements that were observed in close succession.
    fn few(&self, seen: &[Option<u32>]) -> impl Iterator<Item = BTreeSet<Value>> {
        let first_seen = |calls: &Vec<u32>| calls.iter().filter_map(|c| seen[*c as usize]).min();
        let mut elements: Vec<(Option<u32>, &Value)> =
            self.calls_of.iter().map(|(element, calls)| (first_seen(calls), element)).collect();
        elements.sort_unstable();
        let alone_count = elements.len();
        let alone: Vec<_> = elements.iter().map(|(_, e)| BTreeSet::from([(*e).clone()])).collect();
        let pair = move |i: usize, j: usize| {
            Some(BTreeSet::from([elements.get(i)?.1.clone(), elements.get(j)?.1.clone()]))
        };
        let pairs = (1..=NEIGHBOURS)
            .flat_map(move |apart| (0..alone_count).map(move |i| (i, i + apart)))
            .filter_map(move |(i, j)| pair(i, j));
        alone.into_iter().chain(pairs)
    }

    /// The operations that may concern these elements, in the order of their calls.
    fn numbers(&self, elements: &BTreeSet<Value>) -> Vec<u32> {
        let of_elements =
            elements.iter().filter_map(|element| self.calls_of.get(element)).flatten();
        let mut numbers: Vec<u32> = of_elements.chain(&self.of_all).copied().collect();
        numbers.sort_unstable();
        numbers.dedup();
        numbers
    }
}

/// Minimises counterexamples.
struct Minimiser<'a> {
    part: &'a dyn Part,
    index: Index,
    /// The position at which the operations become invalid.
    until: u32,
    effort: Effort,
}

impl Minimiser<'_> {
    /// Removes first elements, then read-only operations, while the rest remains invalid. Removing more never makes
    /// a valid rest invalid, so each is tried only once.
    fn minimise(self, mut elements: BTreeSet<Value>) -> CallCounterexample {
        let all: Vec<u32> = (0..self.part.calls().len() as u32).collect();
        let restricted = |elements: &BTreeSet<Value>| {
            self.is_illegal(self.part, &self.index.numbers(elements), Some(elements))
        };
        // Some objects have weaker guarantees when restricted, even to all elements.
        let by_elements = !elements.is_empty() && restricted(&elements) == Ok(true);
        if by_elements {
            let kept = thin(elements.into_iter().collect(), |rest| {
                restricted(&rest.iter().cloned().collect())
            });
            elements = kept.into_iter().collect();
        }
        let elements = by_elements.then_some(elements);
        let (numbers, rest) = self.part.rest(&all, elements.as_ref(), self.until);
        let (observers, changers): (Vec<u32>, Vec<u32>) =
            (0..numbers.len() as u32).partition(|op| rest.is_read_only(*op));
        let with = |observers: &[u32]| {
            let mut ops = [&changers[..], observers].concat();
            ops.sort_unstable();
            ops
        };
        let observers = thin(observers, |some| self.is_illegal(&*rest, &with(some), None));
        let ops = with(&observers).into_iter().map(|op| numbers[op as usize]).collect();
        CallCounterexample { ops, elements, until: self.until, minimal: self.effort.is_complete() }
    }

    fn is_illegal(
        &self,
        part: &dyn Part,
        ops: &[u32],
        elements: Option<&BTreeSet<Value>>,
    ) -> Result<bool, Exhausted> {
        let shown = if elements.is_some() { self.index.shown } else { 0 };
        let budget = self.effort.next_search(ops.len() + shown)?;
        let (_, rest) = part.rest(ops, elements, self.until);
        let Searched { search, steps, .. } = system::check(&*rest, budget);
        self.effort.spend(steps, matches!(search, Search::GaveUp(_)));
        Ok(matches!(search, Search::Counterexample(_)))
    }
}

/// Removes items while `enough` holds for the rest, until none can be removed or the effort is used up.
fn thin<T: Clone>(
    mut kept: Vec<T>,
    mut enough: impl FnMut(&[T]) -> Result<bool, Exhausted>,
) -> Vec<T> {
    let mut size = kept.len().div_ceil(2);
    while size > 0 {
        let mut from = 0;
        while from < kept.len() {
            let to = (from + size).min(kept.len());
            let rest = [&kept[..from], &kept[to..]].concat();
            match enough(&rest) {
                Ok(true) => kept = rest,
                Ok(false) => from = to,
                Err(Exhausted) => return kept,
            }
        }
        size /= 2;
    }
    kept
}
