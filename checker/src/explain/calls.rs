//! Explains counterexamples of objects other than registers.

use std::cell::RefCell;

use super::attempts::{Attempt, attempts};
use super::introduce::{Named, introduce, name};
use super::{Bar, Explanation, timeline, title};
use crate::anomaly::Anomaly;
use crate::call::{Call, OPEN};
use crate::datum::Datum;
use crate::model::{CallCounterexample, Part, States};

/// Maximum number of operations that are described individually.
pub(super) const TOLD_MAX: usize = 8;
/// Maximum number of operations in a timeline.
pub(super) const SHOWN_MAX: usize = 12;

/// How many operations may be involved, and which of them are shown.
pub(super) fn involved(count: usize) -> String {
    let shown = if count > SHOWN_MAX {
        format!("; the timeline shows the last {SHOWN_MAX} to return")
    } else {
        String::new()
    };
    format!("{count} operations may be involved{shown}.")
}

/// Explains why an object's history is invalid.
pub(crate) fn explain_calls(
    part: &dyn Part,
    key: Option<&Datum>,
    (anomaly, counterexample): (Anomaly, &CallCounterexample),
) -> Explanation {
    let CallCounterexample { ops, elements, until, minimal } = counterexample;
    let (numbers, rest) = part.rest(ops, elements.as_ref(), *until);
    let (all, calls) = (part.calls(), rest.calls());
    let named = (0..).zip(&numbers).map(|(op, number)| {
        let (whole, call) = (&all[*number as usize], &calls[op as usize]);
        let note = match (whole.ret == OPEN, call.ret == OPEN) {
            (true, _) => ", whose outcome is unknown",
            (false, true) => ", still open when the others had returned",
            (false, false) => "",
        };
        Named { name: name(op as usize), call: whole.with(rest.describe(op)), note }
    });
    let named: Vec<Named> = named.collect();
    let states = RefCell::new(rest.states());
    let explainer = Explainer { calls, named, states, until: *until };
    let mut story = Vec::new();
    if let Some(elements) = elements
        && part.is_restricted_by(elements, *until)
    {
        let mut listed: Vec<String> =
            elements.iter().take(SHOWN_MAX).map(ToString::to_string).collect();
        let more = elements.len() - listed.len();
        listed.extend((more > 0).then(|| format!("{more} more")));
        let last = listed.pop().unwrap_or_default();
        let others = if listed.is_empty() { String::new() } else { listed.join(", ") + " and " };
        story.push(format!(
            "Consider only {others}{last}, and leave all other elements out of the results."
        ));
    }
    story.extend(if numbers.len() > TOLD_MAX {
        explainer.in_short(*minimal)
    } else {
        explainer.in_full()
    });
    let timeline = timeline(&explainer.bars());
    Explanation { title: title(anomaly, key), story, timeline }
}

struct Explainer<'a> {
    /// The operations as far as they count in the counterexample.
    calls: Vec<Call>,
    /// The same operations with their actual returns, which may lie after its end.
    named: Vec<Named>,
    states: RefCell<Box<dyn States + 'a>>,
    until: u32,
}

impl Explainer<'_> {
    fn step(&self, state: u32, op: usize) -> Result<u32, String> {
        self.states.borrow_mut().step(state, op as u32)
    }

    /// Describes every operation and every attempt to order them.
    fn in_full(&self) -> Vec<String> {
        let mut story = introduce(&self.named);
        if self.calls.len() == 1
            && let Err(why) = self.step(0, 0)
        {
            story.push(format!("However, {why}. A contradiction."));
            return story;
        }
        let next = |order: &[usize], state: u32| self.next(order, state);
        story.extend(attempts(0, &next, &|end| self.dead_end(end)));
        story
    }

    fn waiting(&self, order: &[usize]) -> impl Iterator<Item = usize> {
        (0..self.calls.len()).filter(|i| !order.contains(i))
    }

    /// The operation that must take effect next.
    fn due(&self, order: &[usize]) -> Option<usize> {
        let certain = self.waiting(order).filter(|i| self.calls[*i].ret != OPEN);
        certain.min_by_key(|i| self.calls[*i].ret)
    }

    fn next(&self, order: &[usize], state: u32) -> Vec<(usize, u32)> {
        let Some(due) = self.due(order) else { return Vec::new() };
        let called = |i: &usize| self.calls[*i].call < self.calls[due].ret;
        let after = |i: usize| Some((i, self.step(state, i).ok()?));
        self.waiting(order).filter(called).filter_map(after).collect()
    }

    fn dead_end(&self, end: &Attempt) -> String {
        let after = end.after(|i| &self.named[i].name);
        let due = self.due(&end.order);
        let why = due.and_then(|due| self.step(end.state, due).err()).unwrap_or_default();
        let due = due.map_or("", |due| &self.named[due].name);
        format!("  {after}: {due} is due, but {why};")
    }

    /// Describes only the event by which the history became invalid. Without a minimal counterexample, that may have
    /// happened before.
    fn in_short(&self, is_minimal: bool) -> Vec<String> {
        let (until, mut story) = (self.until, Vec::new());
        let lead = if is_minimal {
            story.push(format!("All events before event {until} are consistent."));
            "However, process"
        } else {
            "Process"
        };
        if let Some(last) = self.calls.iter().position(|call| call.ret == until) {
            let Call { op, process, call, .. } = &self.named[last].call;
            story.push(format!(
                "{lead} {process}'s {op}, called at event {call}, returned at event {until}, and \
                 no order of the operations explains that."
            ));
        }
        story.push(involved(self.calls.len()));
        story
    }

    /// The operations closest to the event at which the history became invalid.
    fn bars(&self) -> Vec<Bar> {
        let mut about: Vec<(&Call, &Named)> = self.calls.iter().zip(&self.named).collect();
        about.sort_by_key(|(call, _)| std::cmp::Reverse(call.ret.min(self.until)));
        about.truncate(SHOWN_MAX);
        let is_told = self.calls.len() <= TOLD_MAX;
        let bar = |(call, Named { name, call: whole, .. }): &(&Call, &Named)| {
            let name = if is_told { format!("{name} ") } else { String::new() };
            Bar::of(call, format!("{name}{}", whole.op))
        };
        about.iter().map(bar).collect()
    }
}
