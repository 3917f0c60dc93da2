//! Dequeues of unknown outcome, each of which may have removed any value that is left in the end.
//!
//! They are assigned to the values that must be removed first. If this leads to a contradiction, a value must be removed
//! earlier, and they are assigned again.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::ops::Range;

use super::Next;
use super::intervals::{Cover, Element, Failed, Interval, Late, arrange, fewest};
use crate::budget::Cancel;
use crate::call::OPEN;
use crate::value::Value;

/// Maximum number of attempts, each of which learns from the previous one.
const ATTEMPTS_MAX: usize = 30;

/// When a value must be removed.
struct Due<'c> {
    /// The last possible point.
    last: u32,
    /// The values that contradict each other otherwise,
    because: Vec<&'c Value>,
    /// together with those that were certainly in the queue at these points.
    throughout: Range<u32>,
}

/// Orders all operations, given the elements that were certainly dequeued, those that are left, the dequeues that found
/// the queue empty, and those of unknown outcome.
pub(super) fn arrange_all<'c>(
    dequeued: &[Element<'c>],
    mut left: Vec<Element<'c>>,
    empty: &[Interval],
    unknown: &[Interval],
    next: Next,
    cancel: Cancel,
) -> Result<Vec<u32>, Failed<'c>> {
    left.sort_unstable_by_key(|element| element.enqueue.ret);
    let mut due = first_due(dequeued, &left, empty, unknown, next)?;
    for _ in (0..ATTEMPTS_MAX).take_while(|_| !cancel.is_requested()) {
        let removed = remove(&left, dequeued, &due, unknown, next)?;
        match arrange([dequeued, &removed].concat(), empty, next) {
            Err(Failed::Late(late)) => {
                for Late { value, last, because } in late {
                    let place = left.iter().position(|element| element.value == value);
                    let due = &mut due[place.expect("only elements that are left are late")];
                    if due.as_ref().is_none_or(|due| last < due.last) {
                        *due = Some(Due { last, because, throughout: 0..0 });
                    }
                }
            }
            decided => return decided,
        }
    }
    Err(Failed::Open)
}

/// When the elements that are left must be removed at the latest, as far as this follows from a single dequeue.
fn first_due<'c>(
    dequeued: &[Element<'c>],
    left: &[Element<'c>],
    empty: &[Interval],
    unknown: &[Interval],
    next: Next,
) -> Result<Vec<Option<Due<'c>>>, Failed<'c>> {
    let cover = Cover::new(dequeued);
    // The queue is empty at a point if enough unknown dequeues were called before it.
    let mut points = Vec::with_capacity(empty.len());
    for dequeue in empty {
        let is_possible = |point: &u32| {
            let inside = left.partition_point(|element| element.enqueue.ret <= *point);
            inside <= unknown.partition_point(|unknown| unknown.call <= *point)
        };
        let Some(point) = cover.gaps(dequeue, unknown).find(is_possible) else {
            let mut values = throughout(dequeued, dequeue.call..dequeue.ret);
            let count = unknown.partition_point(|unknown| unknown.call < dequeue.ret);
            values.extend(left.iter().take(count + 1).map(|element| element.value));
            return Err(Failed::Contradiction(values));
        };
        points.push((point, dequeue.call));
    }
    points.sort_unstable();
    let followers = followers(left, dequeued, next).into_iter().zip(left);
    let due = followers.map(|(follower, element)| {
        let follower = follower.map(|other| Due {
            last: other.dequeue.ret - 1,
            because: vec![element.value, other.value],
            throughout: 0..0,
        });
        let empty = points.get(points.partition_point(|(point, _)| *point < element.enqueue.ret));
        let empty = empty.map(|(last, call)| Due {
            last: *last,
            because: vec![element.value],
            throughout: *call..*last,
        });
        follower.into_iter().chain(empty).min_by_key(|due| due.last)
    });
    Ok(due.collect())
}

/// Few values that were certainly in the queue, as far as possible at each of these points.
fn throughout<'c>(dequeued: &[Element<'c>], points: Range<u32>) -> Vec<&'c Value> {
    fewest(dequeued.iter().map(|element| (element.inside(), element.value)), points)
}

/// Assigns dequeues of unknown outcome to the elements that are left, first to those that are due first.
fn remove<'c>(
    left: &[Element<'c>],
    dequeued: &[Element<'c>],
    due: &[Option<Due<'c>>],
    unknown: &[Interval],
    next: Next,
) -> Result<Vec<Element<'c>>, Failed<'c>> {
    let mut removed = left.to_vec();
    let last = |place: &usize| due[*place].as_ref().map_or(OPEN, |due| due.last);
    let mut places: Vec<usize> = (0..left.len()).collect();
    if !matches!(next, Next::Last | Next::Least) {
        // Only there does it never contradict what is known to remove more than necessary.
        places.retain(|place| due[*place].is_some());
    }
    places.sort_by_key(last);
    for (count, place) in places.iter().enumerate() {
        let in_time = unknown.get(count).filter(|unknown| unknown.call <= last(place));
        let Some(unknown) = in_time else {
            if due[*place].is_none() {
                break;
            }
            let due = || places[..=count].iter().filter_map(|place| due[*place].as_ref());
            let mut values: Vec<_> = due().flat_map(|due| &due.because).copied().collect();
            let points = due().map(|due| &due.throughout).filter(|points| !points.is_empty());
            let start = points.clone().map(|points| points.start).min();
            let end = points.map(|points| points.end).max();
            if let (Some(start), Some(end)) = (start, end) {
                values.extend(throughout(dequeued, start..end));
            }
            return Err(Failed::Contradiction(values));
        };
        let Element { enqueue, dequeue, .. } = &mut removed[*place];
        *dequeue = Interval { call: unknown.call.max(enqueue.call), ..*unknown };
    }
    Ok(removed)
}

/// For each element that is left, the first dequeue to return of those that cannot take effect before it is removed.
fn followers<'a, 'c>(
    left: &[Element<'c>],
    dequeued: &'a [Element<'c>],
    next: Next,
) -> Vec<Option<&'a Element<'c>>> {
    let mut followers = vec![None; left.len()];
    let mut places: Vec<usize> = (0..left.len()).collect();
    let mut others: Vec<&Element<'c>> = dequeued.iter().collect();
    match next {
        Next::Any => return followers,
        Next::First => {}
        Next::Last => {
            places.sort_unstable_by_key(|place| left[*place].enqueue.call);
            others.sort_unstable_by_key(|other| other.enqueue.ret);
        }
        Next::Least => {
            places.sort_unstable_by_key(|place| Reverse(left[*place].value));
            others.sort_unstable_by_key(|other| Reverse(other.value));
        }
    }
    let mut others = others.into_iter().peekable();
    // The first to return of those that begin at a point or later: both increase.
    let mut first: BTreeMap<u32, &Element<'c>> = BTreeMap::new();
    for place in places {
        let element = &left[place];
        let is_follower = |other: &&Element<'c>| match next {
            Next::Any | Next::First => true,
            Next::Last => other.enqueue.ret < element.enqueue.call,
            Next::Least => other.value > element.value,
        };
        while let Some(other) = others.next_if(is_follower) {
            let begin = if next == Next::First { other.enqueue.call } else { other.dequeue.call };
            let is_later = |same: &&Element<'c>| other.dequeue.ret < same.dequeue.ret;
            if first.range(begin..).next().is_none_or(|(_, same)| is_later(same)) {
                while let Some((at, _)) =
                    first.range(..=begin).next_back().filter(|(_, same)| is_later(same))
                {
                    let at = *at;
                    first.remove(&at);
                }
                first.insert(begin, other);
            }
        }
        followers[place] = first.range(element.enqueue.ret..).next().map(|(_, other)| *other);
    }
    followers
}
