//! A queue of events in the order of time. Events at the same time keep the order of insertion.

use std::cmp::Reverse;
use std::collections::BinaryHeap;
use std::ops::{Index, IndexMut};

use crate::support::time::Nanos;

/// Bits of an event's index.
const INDEX_BITS: u32 = 24;
/// Bits of an event's sequence number.
const SEQUENCE_BITS: u32 = 40;
/// The most keys that are kept sorted.
const SORTED_MOST: usize = 64;

/// A priority queue that sorts small keys and leaves the events, which may be large, in place: from
/// [`Self::hold`] to [`Self::release`], an event is known by its index.
#[derive(Debug, Clone)]
pub(super) struct Queue<E> {
    /// Time, sequence number and index of each event in one number, as tuples are compared more slowly. These are
    /// the earliest ones, in descending order. Few events wait in most runs, and a short list is faster than a heap.
    sorted: Vec<u128>,
    /// All later ones; empty if `sorted` is.
    later: BinaryHeap<Reverse<u128>>,
    /// Free ones are the default, which owns nothing.
    events: Vec<E>,
    free: Vec<usize>,
    planned: u64,
}

impl<E: Default> Queue<E> {
    pub(super) fn new() -> Self {
        Self {
            sorted: Vec::new(),
            later: BinaryHeap::new(),
            events: Vec::new(),
            free: Vec::new(),
            planned: 0,
        }
    }

    #[inline]
    pub(super) fn push(&mut self, at: Nanos, event: E) {
        let index = self.hold();
        fill(&mut self.events[index], event);
        self.schedule(at, index);
    }

    /// Adds a default event that is not scheduled. Returns its index.
    #[inline]
    pub(super) fn hold(&mut self) -> usize {
        self.free.pop().unwrap_or_else(|| self.grow())
    }

    /// # Panics
    /// With more than 16 million events in the queue.
    #[cold]
    fn grow(&mut self) -> usize {
        assert!(self.events.len() < 1 << INDEX_BITS, "too many events are waiting");
        self.events.push(E::default());
        self.events.len() - 1
    }

    /// Drops an event that is not scheduled.
    #[inline]
    pub(super) fn release(&mut self, index: usize) {
        self.events[index] = E::default();
        self.free.push(index);
    }

    pub(super) fn schedule(&mut self, at: Nanos, index: usize) {
        self.planned += 1;
        let key = u128::from(at) << SEQUENCE_BITS | u128::from(self.planned);
        let key = key << INDEX_BITS | index as u128;
        if self.later.peek().is_some_and(|Reverse(first)| *first < key) {
            self.later.push(Reverse(key));
        } else {
            // Faster than a binary search and one move, although it takes more instructions.
            self.sorted.push(key);
            let (mut gap, others) = self.sorted.split_last_mut().expect("a key was added");
            for other in others.iter_mut().rev().take_while(|other| time(**other) <= at) {
                *gap = *other;
                gap = other;
            }
            *gap = key;
            if self.sorted.len() > SORTED_MOST {
                self.later.extend(self.sorted.drain(..SORTED_MOST / 2).map(Reverse));
            }
        }
    }

    #[inline]
    pub(super) fn next_at(&self) -> Option<Nanos> {
        self.sorted.last().map(|key| time(*key))
    }

    /// The index of the event at [`Self::next_at`], which is no longer scheduled.
    #[inline]
    pub(super) fn pop(&mut self) -> Option<usize> {
        let index = self.sorted.pop()? as usize % (1 << INDEX_BITS);
        if self.sorted.is_empty() {
            self.sorted.extend(self.later.pop().map(|Reverse(key)| key));
        }
        Some(index)
    }
}

impl<E> Index<usize> for Queue<E> {
    type Output = E;

    #[inline]
    fn index(&self, index: usize) -> &E {
        &self.events[index]
    }
}

impl<E> IndexMut<usize> for Queue<E> {
    #[inline]
    fn index_mut(&mut self, index: usize) -> &mut E {
        &mut self.events[index]
    }
}

/// Sets an event that is still the default. That owns nothing, which saves the call to drop it.
#[inline]
pub(super) fn fill<E>(vacant: &mut E, event: E) {
    std::mem::forget(std::mem::replace(vacant, event));
}

fn time(key: u128) -> Nanos {
    (key >> (SEQUENCE_BITS + INDEX_BITS)) as Nanos
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::RngExt as _;

    use super::*;
    use crate::support::rng::Seed;

    #[test]
    fn events_come_by_time_and_then_by_insertion() {
        let (mut queue, mut oracle) = (Queue::new(), BTreeSet::new());
        let mut rng = Seed(1).fork("test");
        for nth in 0..20_000 {
            // The queue grows to hundreds of events and runs empty, ten times.
            if rng.random_bool(if nth % 2000 < 800 { 0.7 } else { 0.3 }) {
                let at = rng.random_range(0..50);
                queue.push(at, nth);
                oracle.insert((at, nth));
            } else {
                let first = queue.next_at().zip(queue.pop());
                assert_eq!(first.map(|(at, index)| (at, queue[index])), oracle.pop_first());
                if let Some((_, index)) = first {
                    queue.release(index);
                }
            }
        }
    }
}
