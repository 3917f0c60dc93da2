//! A stable sort that is compiled once. Each call of the standard library's stable sort generates about 8 kB of code for
//! its own closure, so that one is only for loops in which a run spends its time.

use std::cmp::Ordering;

pub trait StableSort<T> {
    /// Like [`slice::sort_by`].
    fn stable_sort_by(&mut self, compare: impl FnMut(&T, &T) -> Ordering);

    /// Like [`slice::sort`].
    fn stable_sort(&mut self)
    where
        T: Ord,
    {
        self.stable_sort_by(T::cmp);
    }

    /// Like [`slice::sort_by_key`].
    fn stable_sort_by_key<K: Ord>(&mut self, mut key: impl FnMut(&T) -> K) {
        self.stable_sort_by(|one, other| key(one).cmp(&key(other)));
    }
}

impl<T> StableSort<T> for [T] {
    fn stable_sort_by(&mut self, mut compare: impl FnMut(&T, &T) -> Ordering) {
        let order = sorted_indices(self.len(), &mut |one, other| compare(&self[one], &self[other]));
        permute(order, &mut |one, other| self.swap(one, other));
    }
}

fn sorted_indices(count: usize, compare: &mut dyn FnMut(usize, usize) -> Ordering) -> Vec<usize> {
    let mut order: Vec<usize> = (0..count).collect();
    order.sort_by(|one, other| compare(*one, *other));
    order
}

/// Moves the element at `order[i]` to `i`, one cycle of the permutation at a time.
fn permute(mut order: Vec<usize>, swap: &mut dyn FnMut(usize, usize)) {
    for start in 0..order.len() {
        let mut target = start;
        loop {
            let source = std::mem::replace(&mut order[target], target);
            if source == start {
                break;
            }
            swap(target, source);
            target = source;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_short_list_is_sorted_as_by_the_standard_library() {
        for length in 0..=6_u32 {
            for digits in 0..length.pow(length) {
                let keys = (0..length).map(|digit| digits / length.pow(digit) % length);
                let mut expected: Vec<(usize, u32)> = keys.enumerate().collect();
                let mut sorted = expected.clone();
                expected.sort_by_key(|(_, key)| *key);
                sorted.stable_sort_by_key(|(_, key)| *key);
                assert_eq!(sorted, expected);
            }
        }
    }
}
