//! Keys whose values only increase, as in Jepsen's monotonic tests: inc and read.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use super::events::{any_value, unknown_function, wrong_value};
use super::{Call, Model, Object, Operation, VersionOrder};
use crate::budget::Budget;
use crate::datum::Datum;
use crate::error::ReadError;
use crate::value::Value;
use crate::verdict::Engine;

/// Keys that never decrease, and increase with each `inc`. By how much is not checked, so operations without a result
/// do not matter.
///
/// | function | result |
/// |---|---|
/// | `inc` | the new values of the incremented keys: `{"x": 3}` |
/// | `read` | the values of some keys, null for those that have none yet |
#[derive(Debug, Clone, Copy)]
pub struct Monotonic;

/// The value of each key, if it has one.
type Counts = BTreeMap<Value, Option<i64>>;

/// An operation on [`Monotonic`] keys.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct MonotonicOp {
    is_read: bool,
    counts: Counts,
}

/// Elements are pairs of key and value, since a legal order stays legal without any of them.
fn element((key, count): (&Value, &Option<i64>)) -> Value {
    let count = count.map_or(Datum::Nil, Datum::Int);
    Value::Document(Box::new(Datum::Map(vec![(key.to_datum(), count)])))
}

impl Model for Monotonic {
    type Op = MonotonicOp;
    type State = Counts;

    fn initial(&self) -> Counts {
        Counts::new()
    }

    fn op(&self, operation: &Operation) -> Result<Option<MonotonicOp>, ReadError> {
        let is_read = operation.f() == "read";
        if !is_read && operation.f() != "inc" {
            return Err(unknown_function(operation.invocation, Object::Monotonic));
        }
        let Some(event) = operation.result() else { return Ok(None) };
        let wrong = || wrong_value(event, &event.value, "an integer by key, such as {\"x\": 3}");
        let Datum::Map(entries) = &event.value else { return Err(wrong()) };
        let mut counts = Counts::new();
        for (key, count) in entries {
            let count = match count {
                Datum::Int(count) => Some(*count),
                Datum::Nil if is_read => None,
                _ => return Err(wrong()),
            };
            counts.insert(any_value(event, key)?, count);
        }
        Ok((!counts.is_empty()).then_some(MonotonicOp { is_read, counts }))
    }

    fn step(&self, state: &Counts, op: &MonotonicOp) -> Result<Counts, String> {
        let mut next = state.clone();
        for (key, count) in &op.counts {
            if let Some(before) = next.insert(key.clone(), *count).flatten()
                && (*count < Some(before) || (*count == Some(before) && !op.is_read))
            {
                return Err(format!("{key} is already {before}"));
            }
        }
        Ok(next)
    }

    /// A read, too, rules out lower values from then on.
    fn is_read_only(&self, _: &MonotonicOp) -> bool {
        false
    }

    /// Some operation must have been able to miss an increment.
    fn is_tested(&self, calls: &[Call<MonotonicOp>]) -> bool {
        by_value(calls).values().any(|ops| {
            let mut pairs = ops.windows(2);
            pairs.any(|pair| !calls[pair[1]].op.is_read)
        })
    }

    fn describe(&self, op: &MonotonicOp) -> String {
        let counts = op
            .counts
            .iter()
            .map(|(key, count)| format!("{key}: {}", count.map_or(Value::Nil, Value::Int)));
        let f = if op.is_read { "read of" } else { "inc to" };
        format!("{f} {{{}}}", counts.collect::<Vec<_>>().join(", "))
    }

    fn elements(&self, op: &MonotonicOp) -> Vec<Value> {
        op.counts.iter().map(element).collect()
    }

    fn restrict(&self, op: &MonotonicOp, among: &BTreeSet<Value>) -> Option<MonotonicOp> {
        let mut rest = op.clone();
        rest.counts.retain(|key, count| among.contains(&element((key, count))));
        (!rest.counts.is_empty()).then_some(rest)
    }

    /// Sorts the operations topologically by real time and by the values of each key, or finds a cycle.
    fn version_order(&self, calls: &[Call<MonotonicOp>], _: Budget) -> Option<VersionOrder> {
        let contradiction = |ops: &[usize]| {
            let elements = ops.iter().flat_map(|op| self.elements(&calls[*op].op));
            Some(VersionOrder::Contradiction(elements.collect()))
        };
        let mut by_value = by_value(calls);
        for (key, ops) in &by_value {
            let is_same = |pair: &&[usize]| {
                !calls[pair[0]].op.is_read
                    && rank(&calls[pair[0]], key) == rank(&calls[pair[1]], key)
            };
            if let Some(increments) = ops.windows(2).find(is_same) {
                return contradiction(increments);
            }
        }
        let mut by_return: Vec<usize> = (0..calls.len()).collect();
        by_return.sort_unstable_by_key(|op| Reverse(calls[*op].ret));
        let (mut is_begun, mut is_placed) = (vec![false; calls.len()], vec![false; calls.len()]);
        // Each operation on the path waits for the next one.
        let (mut path, mut order) = (Vec::new(), Vec::new());
        while let Some(due) = last_unplaced(&mut by_return, &is_placed) {
            let op = path.pop().unwrap_or(due);
            is_begun[op] = true;
            let mut lower = calls[op].op.counts.keys().filter_map(|key| {
                let lowest = last_unplaced(by_value.get_mut(key)?, &is_placed)?;
                (rank(&calls[lowest], key) < rank(&calls[op], key)).then_some(lowest)
            });
            let earlier = (calls[due].ret < calls[op].call).then_some(due);
            let Some(before) = earlier.or_else(|| lower.next()) else {
                is_placed[op] = true;
                order.push(op as u32);
                continue;
            };
            path.extend([op, before]);
            if is_begun[before] {
                return contradiction(&path);
            }
        }
        Some(VersionOrder::Linearization(order))
    }

    fn without_search(&self) -> (Engine, &'static str) {
        (Engine::VersionOrder, "the values of each key order its operations")
    }

    fn bytes(&self, state: &Counts) -> usize {
        600 + 100 * state.len()
    }
}

/// Orders the operations on a key: an increment precedes the reads of its value.
fn rank(call: &Call<MonotonicOp>, key: &Value) -> (Option<i64>, bool) {
    (call.op.counts[key], call.op.is_read)
}

/// The operations on each key, by descending rank.
fn by_value(calls: &[Call<MonotonicOp>]) -> BTreeMap<&Value, Vec<usize>> {
    let mut by_key: BTreeMap<&Value, Vec<usize>> = BTreeMap::new();
    for (op, call) in calls.iter().enumerate() {
        for key in call.op.counts.keys() {
            by_key.entry(key).or_default().push(op);
        }
    }
    for (key, ops) in &mut by_key {
        ops.sort_unstable_by_key(|op| Reverse(rank(&calls[*op], key)));
    }
    by_key
}

fn last_unplaced(ops: &mut Vec<usize>, is_placed: &[bool]) -> Option<usize> {
    while ops.pop_if(|op| is_placed[*op]).is_some() {}
    ops.last().copied()
}
