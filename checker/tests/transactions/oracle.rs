//! Isolation levels by definition: tries every order of the transactions and every snapshot of each.

use super::made::{KEYS, Kind, Shape, State, Txn, execute};
use quorate_checker::{Isolation, KeyOrder};

/// Whether the transactions have an order and snapshots that the level allows.
pub(crate) fn holds(level: Isolation, shape: Shape, txns: &[Txn]) -> bool {
    let may_have_happened: Vec<&Txn> = txns.iter().filter(|txn| !txn.failed).collect();
    let trial = Trial { level, shape, txns: &may_have_happened };
    trial.extend(&mut Vec::new(), &mut vec![Default::default()])
}

/// Whether no transaction accesses an older version of a key than an earlier one did, if its writers are in this order.
pub(crate) fn keeps_key_order(shape: Shape, txns: &[&Txn], key: usize, order: &[usize]) -> bool {
    let Some(key_order) = shape.key_order else { return true };
    let rank =
        |value: i64| order.iter().position(|by| txns[*by].steps.contains(&(key, Some(value))));
    let ranks = |txn: &Txn| -> Vec<Option<usize>> {
        let reads = txn.steps.iter().filter(|step| step.1.is_none()).zip(&txn.found);
        let read = reads.filter(|(step, _)| step.0 == key).map(|(_, found)| rank(*found.last()?));
        let written =
            txn.steps.iter().filter(|step| step.0 == key).filter_map(|step| rank(step.1?));
        read.chain(written.map(Some)).collect()
    };
    txns.iter().all(|earlier| {
        let later = txns.iter().filter(|later| {
            earlier.ret.is_some_and(|ret| ret < later.call)
                && (key_order == KeyOrder::Linearizable || earlier.process == later.process)
        });
        let newest = ranks(earlier).into_iter().max().flatten();
        later.flat_map(|later| ranks(later)).all(|rank| rank >= newest)
    })
}

struct Trial<'a> {
    level: Isolation,
    shape: Shape,
    txns: &'a [&'a Txn],
}

impl Trial<'_> {
    /// Whether the order can be completed. `states` has the state before the first transaction and after each one so
    /// far.
    fn extend(&self, order: &mut Vec<usize>, states: &mut Vec<State>) -> bool {
        let done = (0..self.txns.len()).all(|i| order.contains(&i) || self.txns[i].ret.is_none());
        if done {
            return (0..KEYS).all(|key| keeps_key_order(self.shape, self.txns, key, order));
        }
        for next in (0..self.txns.len()).filter(|i| !order.contains(i)).collect::<Vec<_>>() {
            for snapshot in self.snapshots(order, next) {
                let txn = self.txns[next];
                let run = |shape| execute(shape, &mut states[snapshot].clone(), &txn.steps);
                // A store that may hide own writes may also show them.
                let (shown, found) =
                    (run(Shape { hides_own: false, ..self.shape }), run(self.shape));
                let fits = |found: &[i64], recorded: &[i64]| match self.shape.kind {
                    Kind::Lists => found == recorded,
                    Kind::Registers => found.last() == recorded.last(),
                };
                let may_find = |(read, recorded): (usize, &Vec<i64>)| {
                    fits(&found[read], recorded) || fits(&shown[read], recorded)
                };
                if txn.ret.is_some() && !txn.found.iter().enumerate().all(may_find) {
                    continue;
                }
                let mut state = states[order.len()].clone();
                let writes: Vec<_> = txn.steps.iter().copied().filter(|s| s.1.is_some()).collect();
                execute(self.shape, &mut state, &writes);
                order.push(next);
                states.push(state);
                let possible = self.extend(order, states);
                order.pop();
                states.pop();
                if possible {
                    return true;
                }
            }
        }
        false
    }

    /// The snapshots that the next transaction may have read, as lengths of prefixes of the order.
    fn snapshots(&self, order: &[usize], next: usize) -> Vec<usize> {
        let txn = self.txns[next];
        let before = |earlier: &Txn| match self.level {
            Isolation::StrictSerializable | Isolation::StrongSnapshotIsolation => {
                earlier.ret.is_some_and(|ret| ret < txn.call)
            }
            Isolation::StrongSessionSerializable | Isolation::StrongSessionSnapshotIsolation => {
                earlier.process == txn.process && earlier.call < txn.call
            }
            _ => false,
        };
        // A transaction must not precede one that has to come first, even if that one never completed.
        let overtaken = (0..self.txns.len()).any(|i| !order.contains(&i) && before(self.txns[i]));
        if overtaken {
            return Vec::new();
        }
        // These histories have no reads by predicate.
        let serial = self.level <= Isolation::RepeatableRead;
        let overwrites = |earlier: &Txn| {
            let writes = |txn: &Txn, key: usize| {
                txn.steps.iter().any(|step| step.0 == key && step.1.is_some())
            };
            (0..2).any(|key| writes(earlier, key) && writes(txn, key))
        };
        let is_newer = |earlier: &Txn| txn.timestamp.is_some() && earlier.timestamp > txn.timestamp;
        if order.iter().any(|i| is_newer(self.txns[*i]) && overwrites(self.txns[*i])) {
            return Vec::new();
        }
        let must_see = |place: &usize| {
            let earlier = self.txns[order[*place]];
            serial || before(earlier) || overwrites(earlier)
        };
        let least = (0..order.len()).rev().find(must_see).map_or(0, |place| place + 1);
        (least..=order.len()).collect()
    }
}
