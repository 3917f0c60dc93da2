//! Classification of counterexamples.

use rustc_hash::{FxHashMap, FxHashSet};

use super::item::{Action, InternedRules, Item};
use super::stale;
use crate::anomaly::Anomaly;
use crate::call::Outcome;
use crate::effort::Effort;
use crate::function::Function;
use crate::history::Op;
use crate::value::ValueId;
use crate::verdict::Cited;

/// Determines the anomaly of a counterexample, complete at `until`, of the register with these operations. That a
/// stale read shows a [lost](super::lost) write only follows from the rest of the history.
pub(super) fn classify(
    ops: &[Op],
    interned: InternedRules,
    cited: &[Cited],
    until: u32,
    effort: &Effort,
) -> Anomaly {
    let part: Vec<Item> =
        cited.iter().filter_map(|cited| interned.cited(ops, *cited, until)).collect();
    if part.iter().any(|item| interned.is_impossible(item)) {
        return Anomaly::Contradiction;
    }
    let sources = stale::Sources::new(interned.items(ops), interned.initial);
    let sourceless = part.iter().find(|item| sources.lack(item));
    if let Some(anomaly) = sourceless.and_then(|item| sourceless_read(ops, interned, item)) {
        return anomaly;
    }
    if has_lost_cas(ops, interned, &part) {
        return Anomaly::LostCas;
    }
    let among = stale::Index::new(part.iter().copied());
    if part.iter().any(|item| among.stale(item).is_some()) {
        return Anomaly::StaleRead;
    }
    if has_inversion(&part, interned.initial, effort) {
        Anomaly::NewOldInversion
    } else {
        Anomaly::Contradiction
    }
}

/// The anomaly of an observation of a value that was never written, or not yet.
fn sourceless_read(ops: &[Op], interned: InternedRules, item: &Item) -> Option<Anomaly> {
    let value = item.action.observes()?;
    if value == interned.initial {
        return None;
    }
    let mut writers =
        interned.items(ops).filter(|other| other.action.leaves() == Some(value)).peekable();
    if writers.peek().is_some() {
        return writers.all(|writer| writer.call > item.ret).then_some(Anomaly::FutureRead);
    }
    Some(if failed_writer(ops, value).is_some() {
        Anomaly::DirtyRead
    } else {
        Anomaly::UnwrittenValue
    })
}

/// Finds a write of `value` that definitely failed.
pub(crate) fn failed_writer(ops: &[Op], value: ValueId) -> Option<usize> {
    ops.iter().position(|op| {
        op.outcome() == Outcome::Fail
            && match op.function() {
                Function::Write => op.a == value,
                Function::Cas => op.b == value,
                Function::Read => false,
            }
    })
}

/// Whether two compare-and-sets found the same value, which was written once.
fn has_lost_cas(ops: &[Op], interned: InternedRules, part: &[Item]) -> bool {
    let (mut expected, mut written) = (FxHashSet::default(), FxHashMap::default());
    for item in part {
        if let Action::Cas(value, _) = item.action
            && !expected.insert(value)
        {
            written.insert(value, usize::from(value == interned.initial));
        }
    }
    for item in interned.items(ops) {
        if let Some(count) = item.action.leaves().and_then(|value| written.get_mut(&value)) {
            *count += 1;
        }
    }
    written.into_values().any(|count| count == 1)
}

/// Whether some operation on an old value ends before one on a new value begins, and one on the new value before a
/// read of the old one, which was written once. The initial value precedes all others. False if the effort is used up.
fn has_inversion(part: &[Item], initial: ValueId, effort: &Effort) -> bool {
    let value = |item: &Item| item.action.observes().or(item.action.leaves());
    let precedes = |x: ValueId, later: &dyn Fn(&Item) -> bool| {
        let earlier = part.iter().filter(|item| value(item) == Some(x));
        earlier
            .min_by_key(|item| item.ret)
            .is_some_and(|first| part.iter().any(|item| first.ret < item.call && later(item)))
    };
    let values: Vec<ValueId> = part.iter().filter_map(value).collect();
    let once = |x: ValueId| {
        effort.look_at(part.len()).is_ok()
            && part.iter().filter(|i| i.action.leaves() == Some(x)).count() <= 1
    };
    let is_initial =
        |x: ValueId| x == initial && !part.iter().any(|item| item.action.leaves() == Some(x));
    values.iter().filter(|old| once(**old)).any(|old| {
        let is_old_read = |item: &Item| item.action == Action::Read(*old);
        values.iter().filter(|new| *new != old).any(|new| {
            if effort.look_at(part.len()).is_err() {
                return false;
            }
            let is_older = is_initial(*old) || precedes(*old, &|item| value(item) == Some(*new));
            is_older && precedes(*new, &is_old_read)
        })
    })
}
