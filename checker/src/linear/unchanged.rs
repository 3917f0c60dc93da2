//! A cheap condition for registers with repeated values: between two reads of different values, some write must be able
//! to change the one into the other. A search would only notice that after all orders of the earlier operations.

use rustc_hash::FxHashMap;

use super::item::{Action, Item};
use crate::value::ValueId;

/// Two reads that follow each other, although every write of the second one's value ends before the first begins, or
/// begins after the second ends. The operations must be in the order of their calls.
pub(super) fn find(items: &[Item]) -> Option<[u32; 2]> {
    // For each value, the call of each write, with the last return of the writes up to it.
    let mut writes: FxHashMap<ValueId, Vec<(u32, u32)>> = FxHashMap::default();
    let mut reads = Vec::new();
    for item in items {
        if let Some(value) = item.action.leaves() {
            let writes = writes.entry(value).or_default();
            writes.push((item.call, writes.last().map_or(item.ret, |(_, ret)| item.ret.max(*ret))));
        } else if let Action::Read(value) = item.action
            && !item.is_optional()
        {
            reads.push((item, value));
        }
    }
    let mut returned = reads.clone();
    returned.sort_unstable_by_key(|(read, _)| read.ret);
    let mut returned = returned.into_iter().peekable();
    // Of the reads that have returned: the one called last, and the last one with another value than that.
    let mut latest: [Option<(&Item, ValueId)>; 2] = [None; 2];
    for (second, value) in reads {
        while let Some(new) = returned.next_if(|(read, _)| read.ret < second.call) {
            let is_later =
                |old: Option<(&Item, _)>| old.is_none_or(|(old, _)| old.call < new.0.call);
            let is_same = latest[0].is_some_and(|(_, old)| old == new.1);
            if is_later(latest[0]) {
                latest = [Some(new), if is_same { latest[1] } else { latest[0] }];
            } else if !is_same && is_later(latest[1]) {
                latest[1] = Some(new);
            }
        }
        let Some((first, _)) = latest.into_iter().flatten().find(|(_, old)| *old != value) else {
            continue;
        };
        let writes = writes.get(&value).map_or(&[][..], Vec::as_slice);
        let called = &writes[..writes.partition_point(|(call, _)| *call < second.ret)];
        if called.last().is_none_or(|(_, ret)| *ret < first.call) {
            return Some([first.op, second.op]);
        }
    }
    None
}
