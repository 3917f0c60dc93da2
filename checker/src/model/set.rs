//! A set: add, remove and contains for single elements, and read for the whole set.

use std::collections::BTreeSet;

use rustc_hash::FxHashMap;

use super::chain::{self, Link, Shape};
use super::events::{element, elements, listed, unknown_function, wrong_value};
use super::growing::{self, Fit, Growing, Kind, anomaly};
use super::sequence::Bag;
use super::{
    Call, Hints, HistoryOptions, Model, ModelHistory, Object, Operation, VersionOrder, read_calls,
};
use crate::anomaly::Anomaly;
use crate::budget::Budget;
use crate::call::OPEN;
use crate::datum::Datum;
use crate::effort::Effort;
use crate::error::ReadError;
use crate::event::Event;
use crate::hierarchy::Hierarchy;
use crate::plain::Batches;
use crate::value::Value;
use crate::verdict::Engine;

/// A set, initially empty.
///
/// | function | argument | result | effect |
/// |---|---|---|---|
/// | `add`, `broadcast`, `write` | element | null, the element, or whether the set changed | adds the element |
/// | `remove` | element | the same | removes the element |
/// | `contains` | element | boolean | tests whether the set contains the element |
/// | `read` | | list of elements | returns all elements in any order |
///
/// Elements are independent. Without `read`, they are checked separately. With it, the set is checked as a whole,
/// but counterexamples are restricted to a few elements.
#[derive(Debug, Clone, Copy)]
pub struct Set;

/// An operation of a [`Set`].
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum SetOp {
    /// Adds an element. The flag tells whether the set changed, if known.
    Add(Value, Option<bool>),
    /// Removes an element. The flag tells whether the set changed, if known.
    Remove(Value, Option<bool>),
    /// Tests for an element, with the result.
    Contains(Value, bool),
    /// Returns all elements, sorted.
    Read(Vec<Value>),
}

impl SetOp {
    /// The element; `None` for a read of the whole set.
    fn element(&self) -> Option<&Value> {
        match self {
            Self::Add(element, _) | Self::Remove(element, _) | Self::Contains(element, _) => {
                Some(element)
            }
            Self::Read(_) => None,
        }
    }

    /// Whether the operation found the element in the set; `None` if unknown or for a read of the whole set.
    fn found(&self) -> Option<bool> {
        match self {
            Self::Add(_, changed) => changed.map(|changed| !changed),
            Self::Remove(_, changed) => *changed,
            Self::Contains(_, found) => Some(*found),
            Self::Read(_) => None,
        }
    }
}

/// Whether the set changed, if the result tells.
fn changed(invocation: &Event, completion: Option<&Event>) -> Option<bool> {
    match (&invocation.value, &completion?.value) {
        // The result is the argument, which is itself a boolean.
        (Datum::Bool(_), _) => None,
        (_, Datum::Bool(changed)) => Some(*changed),
        _ => None,
    }
}

/// Reads a history of sets, with a note on the elements that reads missed, if there are any.
pub(super) fn read(reading: &HistoryOptions, batches: Batches) -> Result<ModelHistory, ReadError> {
    reading.no_initial()?;
    let (history, mut notes) = read_calls(&Set, batches)?;
    let mut counts = Counts::default();
    for (_, calls) in &history.keys {
        counts.add(calls);
    }
    let Counts { known, lost, stale, never_read } = counts;
    if lost + stale + never_read > 0 {
        notes.push(format!(
            "elements: {known} added, {lost} lost, {stale} stale, {never_read} never read"
        ));
    }
    Ok(ModelHistory::new(Set, history, notes))
}

/// Numbers of elements of sets that only grow, by the criteria of Jepsen's `set-full`.
#[derive(Default)]
struct Counts {
    /// Their add was acknowledged, or a read returned them.
    known: usize,
    /// The last read began after that, and missed them.
    lost: usize,
    /// Only earlier reads did so.
    stale: usize,
    /// No read returned them, or began late enough to have to.
    never_read: usize,
}

impl Counts {
    fn add(&mut self, calls: &[Call<SetOp>]) {
        let mut reads = Vec::new();
        let mut acknowledged: Vec<(&Value, u32)> = Vec::new();
        for Call { op, call, ret, .. } in calls {
            match op {
                SetOp::Add(element, _) => acknowledged.push((element, *ret)),
                SetOp::Read(found) => reads.push((*call, *ret, found)),
                SetOp::Remove(..) | SetOp::Contains(..) => return,
            }
        }
        if reads.is_empty() {
            return;
        }
        acknowledged.sort_unstable();
        acknowledged.dedup_by_key(|(element, _)| *element);
        // For each element: the first return of a read that has it, and how many of the last reads all have it.
        let mut seen = vec![(OPEN, 0); acknowledged.len()];
        for (later, (_, ret, found)) in reads.iter().rev().enumerate() {
            let mut place = 0;
            for element in *found {
                // Both lists are sorted, and the next element is usually the next one that was added.
                if acknowledged.get(place).is_some_and(|(added, _)| *added < element) {
                    place += acknowledged[place..].partition_point(|(added, _)| *added < element);
                }
                if acknowledged.get(place).is_some_and(|(added, _)| *added == element) {
                    let (read, streak) = &mut seen[place];
                    *read = (*read).min(*ret);
                    *streak += usize::from(*streak == later);
                    place += 1;
                }
            }
        }
        for ((_, ret), (read, streak)) in acknowledged.into_iter().zip(seen) {
            let since = ret.min(read);
            self.known += usize::from(since != OPEN);
            let missed = reads.iter().rev().nth(streak);
            if missed.is_none_or(|(call, ..)| *call <= since) {
                self.never_read += usize::from(since != OPEN && read == OPEN);
            } else if streak == 0 {
                self.lost += 1;
            } else {
                self.stale += 1;
            }
        }
    }
}

impl Model for Set {
    type Op = SetOp;
    type State = Bag;

    fn initial(&self) -> Bag {
        Bag::default()
    }

    fn op(&self, operation: &Operation) -> Result<Option<SetOp>, ReadError> {
        let completion = operation.result();
        let op = match (operation.f(), completion) {
            ("add" | "broadcast" | "write", _) => SetOp::Add(
                element(operation.invocation)?,
                changed(operation.invocation, completion),
            ),
            ("remove", _) => SetOp::Remove(
                element(operation.invocation)?,
                changed(operation.invocation, completion),
            ),
            ("contains", Some(Event { value: Datum::Bool(found), .. })) => {
                SetOp::Contains(element(operation.invocation)?, *found)
            }
            ("contains", Some(completion)) => {
                return Err(wrong_value(completion, &completion.value, "true or false"));
            }
            // Go writes an empty list as null, and Clojure takes nil for one.
            ("read", Some(Event { value: Datum::Nil, .. })) => SetOp::Read(Vec::new()),
            ("read", Some(completion)) => {
                let mut found = elements(completion)?;
                found.sort();
                SetOp::Read(found)
            }
            ("read" | "contains", None) => return Ok(None),
            _ => {
                return Err(unknown_function(operation.invocation, Object::Set));
            }
        };
        Ok(operation.unless_failed(op))
    }

    fn step(&self, state: &Bag, op: &SetOp) -> Result<Bag, String> {
        let mut next = state.clone();
        self.advance(&mut next, op).map(|()| next)
    }

    fn advance(&self, state: &mut Bag, op: &SetOp) -> Result<(), String> {
        let is_in = |element: &Value| {
            let not = if state.contains(element) { "" } else { "not " };
            Err(format!("{element} is {not}in the set"))
        };
        match op {
            SetOp::Add(element, Some(changed)) if *changed == state.contains(element) => {
                return is_in(element);
            }
            SetOp::Remove(element, Some(changed)) if *changed != state.contains(element) => {
                return is_in(element);
            }
            SetOp::Contains(element, found) if *found != state.contains(element) => {
                return is_in(element);
            }
            SetOp::Read(found) if !state.iter().eq(found) => {
                return Err(format!("the set is {{{}}}", listed(state.iter())));
            }
            SetOp::Add(element, _) if !state.contains(element) => state.insert(element.clone()),
            SetOp::Remove(element, _) => state.remove(element),
            SetOp::Add(..) | SetOp::Contains(..) | SetOp::Read(_) => {}
        }
        Ok(())
    }

    fn is_read_only(&self, op: &SetOp) -> bool {
        match op {
            SetOp::Contains(..) | SetOp::Read(_) => true,
            SetOp::Add(_, changed) | SetOp::Remove(_, changed) => *changed == Some(false),
        }
    }

    fn observes(&self, op: &SetOp) -> bool {
        op.found().is_some() || matches!(op, SetOp::Read(_))
    }

    fn describe(&self, op: &SetOp) -> String {
        match op {
            SetOp::Add(element, Some(true)) => format!("add of {element}, which was new"),
            SetOp::Add(element, Some(false)) => format!("add of {element}, which was there"),
            SetOp::Add(element, None) => format!("add of {element}"),
            SetOp::Remove(element, Some(true)) => format!("remove of {element}, which was there"),
            SetOp::Remove(element, Some(false)) => {
                format!("remove of {element}, which was not there")
            }
            SetOp::Remove(element, None) => format!("remove of {element}"),
            SetOp::Contains(element, true) => format!("lookup of {element}, which was there"),
            SetOp::Contains(element, false) => format!("lookup of {element}, which was not there"),
            SetOp::Read(found) => format!("read of {{{}}}", listed(found)),
        }
    }

    fn elements(&self, op: &SetOp) -> Vec<Value> {
        match op {
            SetOp::Read(found) => found.clone(),
            _ => op.element().cloned().into_iter().collect(),
        }
    }

    fn restrict(&self, op: &SetOp, among: &BTreeSet<Value>) -> Option<SetOp> {
        match op {
            SetOp::Read(found) => {
                let found = found.iter().filter(|element| among.contains(element));
                Some(SetOp::Read(found.cloned().collect()))
            }
            _ => op.element().is_some_and(|element| among.contains(element)).then(|| op.clone()),
        }
    }

    fn hints(&self, calls: &[Call<SetOp>]) -> Hints {
        /// Maximum number of reads examined for each removed element.
        const LOOKED_AT: usize = 100;
        let mut there: FxHashMap<&Value, Vec<u32>> = FxHashMap::default();
        let mut gone: FxHashMap<&Value, Vec<u32>> = FxHashMap::default();
        let mut reads: Vec<(u32, &Vec<Value>)> = Vec::new();
        for Call { op, ret, .. } in calls {
            match op {
                SetOp::Read(found) => {
                    reads.push((*ret, found));
                    for element in found {
                        there.entry(element).or_default().push(*ret);
                    }
                }
                _ => {
                    let found = op.element().zip(op.found());
                    if let Some((element, found)) = found {
                        let seen = if found { &mut there } else { &mut gone };
                        seen.entry(element).or_default().push(*ret);
                    }
                }
            }
        }
        reads.sort_unstable();
        there.values_mut().chain(gone.values_mut()).for_each(|places| places.sort_unstable());
        let first_after = |places: Option<&Vec<u32>>, call: u32| {
            let places = places?;
            places.get(places.partition_point(|place| *place <= call)).copied()
        };
        let seen = |call: &Call<SetOp>| match &call.op {
            SetOp::Add(element, _) => match there.get(element) {
                None => None,
                places => Some(first_after(places, call.call).unwrap_or(u32::MAX)),
            },
            SetOp::Remove(element, _) => {
                let from = reads.partition_point(|(ret, _)| *ret < call.call);
                let later = reads[from..].iter().take(LOOKED_AT);
                let without = later.filter(|(_, found)| found.binary_search(element).is_err());
                let read = without.map(|(ret, _)| *ret).next().unwrap_or(u32::MAX);
                let other = first_after(gone.get(element), call.call).unwrap_or(u32::MAX);
                Some(read.min(other))
            }
            SetOp::Contains(..) | SetOp::Read(_) => Some(0),
        };
        Hints { seen: calls.iter().map(seen).collect(), in_order: false }
    }

    fn version_order(&self, calls: &[Call<SetOp>], _: Budget) -> Option<VersionOrder> {
        chain::check(Shape::Set, calls, |op| match op {
            SetOp::Add(element, None) => Some(Link::Adds(element)),
            SetOp::Read(found) => Some(Link::Shows(found)),
            SetOp::Add(_, Some(_)) | SetOp::Remove(..) | SetOp::Contains(..) => None,
        })
    }

    fn without_search(&self) -> (Engine, &'static str) {
        chain::WITHOUT_SEARCH
    }

    fn anomaly(&self, calls: &[Call<SetOp>], budget: Budget) -> Anomaly {
        anomaly(self, calls, budget)
    }

    fn hierarchy(&self, calls: &[Call<SetOp>], settled: Option<u32>, budget: Budget) -> Hierarchy {
        growing::hierarchy(self, calls, settled, &Effort::of(budget))
    }

    fn bytes(&self, state: &Bag) -> usize {
        state.bytes()
    }

    fn is_local(&self) -> bool {
        true
    }
}

impl Growing for Set {
    fn kind(&self, op: &SetOp) -> Kind {
        match op {
            SetOp::Add(_, None) => Kind::Adds,
            SetOp::Read(_) => Kind::Shows,
            SetOp::Add(_, Some(_)) | SetOp::Remove(..) | SetOp::Contains(..) => Kind::Neither,
        }
    }

    fn fit(&self, read: &SetOp, required: &[&SetOp], optional: &[&SetOp], _: &Effort) -> Fit {
        let SetOp::Read(found) = read else { return Fit::Fits };
        // Of equal elements of the read, only the first is marked.
        let mut is_added = vec![false; found.len()];
        for (number, op) in required.iter().chain(optional).enumerate() {
            let place = found.partition_point(|element| Some(element) < op.element());
            if found.get(place).is_some_and(|element| Some(element) == op.element()) {
                is_added[place] = true;
            } else if number < required.len() {
                return Fit::Misses(number);
            }
        }
        let fits = |place: usize| is_added[place] || place > 0 && found[place - 1] == found[place];
        if (0..found.len()).all(fits) { Fit::Fits } else { Fit::Differs }
    }

    fn shows_all_of(&self, later: &SetOp, earlier: &SetOp) -> bool {
        match (later, earlier) {
            (SetOp::Read(later), SetOp::Read(earlier)) => {
                earlier.iter().all(|element| later.binary_search(element).is_ok())
            }
            _ => true,
        }
    }

    fn takes_away(&self, _: &SetOp) -> bool {
        false
    }
}
