//! A queue of events in the order of time. Events at the same time keep the order of insertion.

use std::cmp::Reverse;
use std::collections::BinaryHeap;

use crate::time::Nanos;

/// Bits of an event's index.
const INDEX_BITS: u32 = 24;
/// Bits of an event's sequence number.
const SEQUENCE_BITS: u32 = 40;
/// The most keys that are kept sorted.
const SORTED_MOST: usize = 64;

/// A priority queue that sorts small keys and leaves the events, which may be large, in place.
#[derive(Debug, Clone)]
pub(super) struct Queue<E> {
    /// Time, sequence number and index of each event in one number, as tuples are compared more slowly. These are
    /// the earliest ones, in descending order. Few events wait in most runs, and a short list is faster than a heap.
    sorted: Vec<u128>,
    /// All later ones; empty if `sorted` is.
    later: BinaryHeap<Reverse<u128>>,
    events: Vec<Option<E>>,
    free: Vec<usize>,
    planned: u64,
}

impl<E> Queue<E> {
    pub(super) fn new() -> Self {
        Self {
            sorted: Vec::new(),
            later: BinaryHeap::new(),
            events: Vec::new(),
            free: Vec::new(),
            planned: 0,
        }
    }

    /// # Panics
    /// With more than 16 million events in the queue.
    #[inline]
    pub(super) fn push(&mut self, at: Nanos, event: E) {
        self.reserve(at).get_or_insert(event);
    }

    /// Adds an empty slot for an event.
    fn reserve(&mut self, at: Nanos) -> &mut Option<E> {
        let index = self.free.pop().unwrap_or_else(|| {
            assert!(self.events.len() < 1 << INDEX_BITS, "too many events are waiting");
            self.events.push(None);
            self.events.len() - 1
        });
        self.planned += 1;
        let key = u128::from(at) << SEQUENCE_BITS | u128::from(self.planned);
        let key = key << INDEX_BITS | index as u128;
        if self.later.peek().is_some_and(|Reverse(first)| *first < key) {
            self.later.push(Reverse(key));
        } else {
            self.sorted.push(key);
            let sorted = &mut self.sorted[..];
            let mut place = sorted.len() - 1;
            while place > 0 && time(sorted[place - 1]) <= at {
                sorted[place] = sorted[place - 1];
                place -= 1;
            }
            sorted[place] = key;
            if sorted.len() > SORTED_MOST {
                self.later.extend(self.sorted.drain(..SORTED_MOST / 2).map(Reverse));
            }
        }
        &mut self.events[index]
    }

    #[inline]
    pub(super) fn next_at(&self) -> Option<Nanos> {
        self.sorted.last().map(|key| time(*key))
    }

    /// Removes the event at [`Self::next_at`].
    #[inline]
    pub(super) fn pop(&mut self) -> Option<E> {
        let index = self.sorted.pop()? as usize % (1 << INDEX_BITS);
        if self.sorted.is_empty() {
            self.sorted.extend(self.later.pop().map(|Reverse(key)| key));
        }
        self.free.push(index);
        self.events[index].take()
    }
}

fn time(key: u128) -> Nanos {
    (key >> (SEQUENCE_BITS + INDEX_BITS)) as Nanos
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use rand::RngExt as _;

    use super::*;
    use crate::rng::Seed;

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
                assert_eq!(queue.next_at().zip(queue.pop()), oracle.pop_first());
            }
        }
    }
}
