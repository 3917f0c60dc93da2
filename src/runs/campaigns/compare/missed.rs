//! Reads that missed a write.
//!
//! A read is stale here if a write that is certainly newer than the returned value was acknowledged before the read
//! began. This cannot happen where read and write quorums intersect. A new-old inversion does not count: the newer
//! write was still in progress.

use quorate_checker::{Function, KeyHistory, Op, Outcome, ValueId};
use quorate_harness::support::time::Nanos;
use rustc_hash::FxHashMap;

/// What a successful read has missed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Missed {
    /// How many newer writes were acknowledged before it began; 0 if it is not stale.
    pub(super) versions: u32,
    /// Time since the first of them was acknowledged.
    pub(super) age: Nanos,
}

/// Every successful read of a register with what it missed; `None` if a value was written twice or by a
/// compare-and-set, which makes staleness ambiguous.
pub(super) fn missed(key: &KeyHistory) -> Option<Vec<(&Op, Missed)>> {
    missed_each(key, |_, _| {})
}

/// The same, and calls `each` for every write that a read missed, with the time between them.
pub(super) fn missed_each(
    key: &KeyHistory,
    mut each: impl FnMut(&Op, Nanos),
) -> Option<Vec<(&Op, Missed)>> {
    let is_ok = |op: &&Op| op.outcome() == Outcome::Ok;
    let mut written = FxHashMap::default();
    for op in key.ops.iter().filter(|op| op.function() != Function::Read) {
        if op.function() == Function::Cas || written.insert(op.a, op.call).is_some() {
            return None;
        }
    }
    // When each value was first certainly present.
    let mut seen: FxHashMap<ValueId, u32> = FxHashMap::default();
    for op in key.ops.iter().filter(is_ok) {
        let first = seen.entry(op.a).or_insert(op.ret);
        *first = (*first).min(op.ret);
    }
    let writes = key.ops.iter().filter(is_ok).filter(|op| op.function() == Function::Write);
    let mut writes: Vec<&Op> = writes.collect();
    writes.sort_unstable_by_key(|write| write.ret);
    let mut miss = |read: &Op| {
        // A value that was never written is the initial one.
        let seen = if written.contains_key(&read.a) { seen[&read.a] } else { 0 };
        let before = &writes[..writes.partition_point(|write| write.ret < read.call)];
        let newer = before.iter().rev().take_while(|write| write.ret > seen);
        let newer: Vec<&&Op> = newer.filter(|write| write.call > seen).collect();
        let lag = |write: &Op| read.call_time.saturating_sub(write.ret_time).max(0) as Nanos;
        for write in &newer {
            each(read, lag(write));
        }
        Missed { versions: newer.len() as u32, age: newer.last().map_or(0, |first| lag(first)) }
    };
    let reads = key.ops.iter().filter(is_ok).filter(|op| op.function() == Function::Read);
    Some(reads.map(|read| (read, miss(read))).collect())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Operations of one register: function, value, call and return.
    fn key(ops: &[(Function, u32, u32, u32)]) -> KeyHistory {
        let op = |(process, (function, value, call, ret)): (u32, &(Function, u32, u32, u32))| {
            let mut op = Op::invoked(*call, process, *function, ValueId(*value), ValueId::NONE);
            op.complete(Outcome::Ok, *ret);
            (op.call_time, op.ret_time) = (i64::from(*call), i64::from(*ret));
            op
        };
        KeyHistory { key: None, ops: (0..).zip(ops).map(op).collect() }
    }

    fn versions(ops: &[(Function, u32, u32, u32)]) -> Vec<u32> {
        let key = key(ops);
        missed(&key).expect("values differ").iter().map(|(_, missed)| missed.versions).collect()
    }

    #[test]
    fn only_writes_that_were_complete_are_missed() {
        use Function::{Read, Write};
        let (first, second) = ((Write, 1, 1, 2), (Write, 2, 3, 8));
        assert_eq!(versions(&[first, (Read, 0, 3, 4)]), [1], "the initial value is older");
        assert_eq!(versions(&[first, (Read, 1, 3, 4)]), [0]);
        // The second write is under way: one read sees it, and the next one does not.
        assert_eq!(versions(&[first, second, (Read, 2, 4, 5), (Read, 1, 6, 7)]), [0, 0]);
        assert_eq!(versions(&[first, second, (Read, 1, 9, 10)]), [1]);
        let third = (Write, 3, 9, 10);
        let key = key(&[first, second, third, (Read, 1, 12, 13)]);
        let missed = missed(&key).expect("values differ");
        assert_eq!(missed[0].1, Missed { versions: 2, age: 4 });
    }

    #[test]
    fn what_is_written_twice_cannot_be_told_apart() {
        use Function::{Cas, Write};
        assert_eq!(missed(&key(&[(Write, 1, 1, 2), (Write, 1, 3, 4)])), None);
        assert_eq!(missed(&key(&[(Cas, 1, 1, 2)])), None);
    }
}
