//! Symptoms that depend on the coordinator of each operation.

use std::collections::{BTreeMap, BTreeSet};

use quorate_checker::{Op, Outcome, ValueId};

use super::register::{Register, leaves, returned};
use crate::object::Span;
use crate::protocol::NodeId;
use crate::run::{FaultWindow, NodeAssignment};

/// The operations on a register, grouped by coordinator.
pub(super) struct Nodes<'r, 'a> {
    register: &'r Register<'a>,
    /// Successful operations in the order of their invocations.
    by_node: BTreeMap<NodeId, Vec<&'a Op>>,
}

impl<'r, 'a> Nodes<'r, 'a> {
    pub(super) fn new(register: &'r Register<'a>, asked: &NodeAssignment) -> Self {
        let mut by_node: BTreeMap<NodeId, Vec<&Op>> = BTreeMap::new();
        for op in register.ops.iter().filter(|op| op.outcome() == Outcome::Ok) {
            if let Some(node) = asked.node(op) {
                by_node.entry(node).or_default().push(op);
            }
        }
        Self { register, by_node }
    }

    /// Successful reads of values with a known age, with their coordinators.
    fn reads(&self) -> impl Iterator<Item = (NodeId, &'a Op, ValueId)> {
        let aged = |value: &ValueId| self.register.age(*value).is_some();
        self.by_node.iter().flat_map(move |(node, ops)| {
            let reads = ops.iter().filter_map(move |op| Some((*op, returned(op).filter(aged)?)));
            reads.map(|(op, value)| (*node, op, value))
        })
    }

    pub(super) fn non_monotonic_reads(&self) -> u64 {
        // For each node and value, from the end of the first read to the start of the last.
        let mut kept: BTreeMap<(NodeId, ValueId), (u32, u32)> = BTreeMap::new();
        for (node, op, value) in self.reads() {
            let span = kept.entry((node, value)).or_insert((op.ret, op.call));
            *span = (span.0.min(op.ret), span.1.max(op.call));
        }
        let mut spans: Vec<(u32, u32, NodeId, ValueId)> =
            kept.into_iter().map(|((node, value), (from, to))| (from, to, node, value)).collect();
        spans.sort_unstable();
        let mut spans = spans.into_iter().peekable();
        let mut reads: Vec<(NodeId, &Op, ValueId)> = self.reads().collect();
        reads.sort_unstable_by_key(|(_, op, _)| op.call);
        let mut open: BTreeSet<(u32, NodeId, ValueId)> = BTreeSet::new();
        let mut count = 0;
        for (node, op, value) in reads {
            while let Some((_, to, node, value)) = spans.next_if(|(from, ..)| *from < op.call) {
                open.insert((to, node, value));
            }
            while open.first().is_some_and(|(to, ..)| *to <= op.call) {
                open.pop_first();
            }
            let around = open.range((op.ret, 0, ValueId(0))..);
            count += u64::from(around.rev().any(|(_, n, v)| *n != node && *v != value));
        }
        count
    }

    pub(super) fn regressions(&self, faults: &[FaultWindow]) -> u64 {
        let mut count = 0;
        for (node, ops) in &self.by_node {
            let crashes = faults.iter().filter(|window| window.down.contains(*node));
            let mut crashes: Vec<(i64, i64)> =
                crashes.map(|window| (window.from as i64, window.to as i64)).collect();
            crashes.sort_unstable_by_key(|(_, to)| *to);
            if !crashes.is_empty() {
                let known = Known::new(self.register, ops);
                count += ops.iter().filter(|op| self.regresses(op, &known, &crashes)).count();
            }
        }
        count as u64
    }

    /// Whether a read returned an older value than its node knew before its last crash.
    fn regresses(&self, op: &Op, known: &Known, crashes: &[(i64, i64)]) -> bool {
        let Some(age) = returned(op).and_then(|value| self.register.age(value)) else {
            return false;
        };
        let before = crashes.partition_point(|(_, to)| *to <= op.call_time);
        let crash = before.checked_sub(1).map(|last| crashes[last].0);
        crash.and_then(|crash| known.newest_before(crash)).is_some_and(|newest| age.to < newest)
    }

    /// Whether two nodes ignored each other's writes for longer than `least` nanoseconds.
    pub(super) fn is_split(&self, least: i64) -> bool {
        let all: Vec<NodeId> = self.by_node.keys().copied().collect();
        let mut pairs = all
            .iter()
            .enumerate()
            .flat_map(|(i, one)| all[i + 1..].iter().map(move |other| (*one, *other)));
        pairs.any(|(one, other)| {
            let mine = self.isolated_periods(one, other, least);
            let theirs = if mine.is_empty() {
                mine.clone()
            } else {
                self.isolated_periods(other, one, least)
            };
            mine.iter().any(|mine| theirs.iter().any(|theirs| mine.rivals(theirs, least)))
        })
    }

    /// The periods longer than `least` in which a node returned only values written through itself and ignored writes
    /// acknowledged by `other`.
    fn isolated_periods(&self, one: NodeId, other: NodeId, least: i64) -> Vec<IsolatedPeriod> {
        let (mine, theirs) = (&self.by_node[&one], &self.by_node[&other]);
        let writes = theirs.iter().copied().filter(|op| leaves(op).is_some());
        let writes: Vec<&Op> = writes.collect();
        let own: BTreeSet<ValueId> = mine.iter().filter_map(|op| leaves(op)).collect();
        let mut isolated_periods: Vec<IsolatedPeriod> = Vec::new();
        let mut goes_on = false;
        for op in mine {
            let is_own = returned(op).is_none_or(|value| own.contains(&value));
            if !(goes_on && is_own) {
                goes_on = is_own;
                let span = Span { from: op.call_time, to: op.call_time };
                isolated_periods
                    .extend(goes_on.then_some(IsolatedPeriod { span, ignoring: Vec::new() }));
                continue;
            }
            let Some(period) = isolated_periods.last_mut() else { continue };
            period.span.to = op.call_time;
            let age = returned(op).and_then(|value| self.register.age(value));
            let later =
                age.and_then(|age| writes.get(writes.partition_point(|write| write.call < age.to)));
            period.ignoring.extend(later.filter(|write| write.ret < op.call).map(|_| op.call_time));
        }
        isolated_periods.retain(|period| {
            !period.ignoring.is_empty() && period.span.to - period.span.from > least
        });
        isolated_periods
    }
}

/// A period in which a node returned only values written through itself.
#[derive(Debug, Clone)]
struct IsolatedPeriod {
    span: Span,
    /// When it returned a value older than one that the other node had acknowledged.
    ignoring: Vec<i64>,
}

impl IsolatedPeriod {
    /// Whether both periods overlap for longer than `least`, and the nodes ignored each other during that time.
    fn rivals(&self, other: &Self, least: i64) -> bool {
        let from = self.span.from.max(other.span.from);
        let to = self.span.to.min(other.span.to);
        let ignores = |period: &Self| period.ignoring.iter().any(|at| (from..=to).contains(at));
        to - from > least && ignores(self) && ignores(other)
    }
}

/// For each time at which a node returned or acknowledged a value: when the write of the newest value so far began.
struct Known(Vec<(i64, u32)>);

impl Known {
    fn new(register: &Register<'_>, ops: &[&Op]) -> Self {
        let known = ops.iter().filter_map(|op| {
            let value = returned(op).or(leaves(op))?;
            Some((op.ret_time, register.age(value)?.from))
        });
        let mut known: Vec<(i64, u32)> = known.collect();
        known.sort_unstable();
        for i in 1..known.len() {
            known[i].1 = known[i].1.max(known[i - 1].1);
        }
        Self(known)
    }

    fn newest_before(&self, time: i64) -> Option<u32> {
        let before = self.0.partition_point(|(ret, _)| *ret < time);
        before.checked_sub(1).map(|last| self.0[last].1)
    }
}
