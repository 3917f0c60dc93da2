//! Sequential consistency of one register, and the session guarantees. Each requires one order of the values that
//! is compatible with the order of operations within each process.
//!
//! Sequential is the conjunction of the four guarantees.

use std::collections::BTreeMap;

use super::cycle::{Before, Edge, Reason};
use super::steps::{Sessions, Step};
use super::{Consistency, Link, ModelResult, Violation};
use crate::clusters::Clusters;
use crate::history::Op;
use crate::linear::InternedRules;

const MODELS: [Consistency; 5] = [
    Consistency::Sequential,
    Consistency::ReadYourWrites,
    Consistency::MonotonicReads,
    Consistency::MonotonicWrites,
    Consistency::WritesFollowReads,
];

pub(super) fn check(sessions: &Sessions) -> Vec<(Consistency, ModelResult)> {
    MODELS.into_iter().map(|consistency| (consistency, check_one(consistency, sessions))).collect()
}

/// Whether a session guarantee holds, but only if the writes of a process took effect out of order. Each guarantee
/// chooses its own order of the writes, so its definition allows that, but nobody who asks for it would.
pub(crate) fn needs_reordered_writes(
    consistency: Consistency,
    ops: &[Op],
    interned: InternedRules,
) -> bool {
    if !MODELS[1..].contains(&consistency) {
        return false;
    }
    let Ok(clusters) = Clusters::new(ops, interned) else { return false };
    let sessions = Sessions::new(ops, &clusters);
    let is_reordered = if consistency == Consistency::MonotonicWrites {
        // This guarantee says nothing about reads, so its own order is always that of the processes.
        sessions.all.iter().any(|steps| sees_writes_backwards(steps, &sessions))
    } else {
        let mut graph = precedence(consistency, &sessions);
        for steps in &sessions.all {
            add_neighbours(&mut graph, steps.iter().filter(|s| s.is_write));
        }
        graph.cycle().is_some()
    };
    is_reordered && check_one(consistency, &sessions) == ModelResult::Holds
}

/// Whether a process meets a write after a later write of the same writer.
fn sees_writes_backwards(steps: &[Step], sessions: &Sessions) -> bool {
    let mut latest = BTreeMap::new();
    let mut writes = steps.iter().filter_map(|step| sessions.written[step.cluster as usize]);
    writes.any(|write| latest.insert(write.session, write.before) > Some(write.before))
}

fn check_one(consistency: Consistency, sessions: &Sessions) -> ModelResult {
    if matches!(consistency, Consistency::Sequential | Consistency::WritesFollowReads)
        && let Some(violation) = sessions.before_own_write()
    {
        return ModelResult::Violated(violation);
    }
    match precedence(consistency, sessions).cycle() {
        None => ModelResult::Holds,
        Some(cycle) => ModelResult::Violated(Violation::Cycle(links(&cycle, sessions.clusters))),
    }
}

/// Which values must precede which under a model.
fn precedence(consistency: Consistency, sessions: &Sessions) -> Before {
    let clusters = sessions.clusters;
    let mut graph = Before::default();
    graph.add_nodes(clusters.all.len() as u32);
    for number in 1..clusters.all.len() as u32 {
        graph.add(0, number, Reason::default());
    }
    for steps in &sessions.all {
        match consistency {
            Consistency::ReadYourWrites => add_all_before(&mut graph, steps, true),
            Consistency::WritesFollowReads => add_all_before(&mut graph, steps, false),
            Consistency::MonotonicReads => {
                add_neighbours(&mut graph, steps.iter().filter(|s| !s.is_write));
            }
            Consistency::MonotonicWrites => {
                add_neighbours(&mut graph, steps.iter().filter(|s| s.is_write));
            }
            _ => add_neighbours(&mut graph, steps.iter()),
        }
    }
    graph
}

/// Each step precedes the next, and thereby all later ones.
fn add_neighbours<'s>(graph: &mut Before, steps: impl Iterator<Item = &'s Step>) {
    let mut last: Option<&Step> = None;
    for step in steps {
        if let Some(last) = last.filter(|last| last.cluster != step.cluster) {
            let reason = Reason { first: Some(last.op), then: Some(step.op) };
            graph.add(last.cluster, step.cluster, reason);
        }
        last = Some(step);
    }
}

/// Adds edges from each write to all later reads (`writes_first`), or from each read to all later writes, except
/// between operations on the same value. Ranges of the former are represented by nodes of a binary tree, which
/// keeps the number of edges near-linear.
fn add_all_before(graph: &mut Before, steps: &[Step], writes_first: bool) {
    let firsts: Vec<&Step> = steps.iter().filter(|step| step.is_write == writes_first).collect();
    let count = firsts.len() as u32;
    // Node k of the tree is `base + k`; leaves start at `count`, and the parent of k is k / 2.
    let base = graph.add_nodes(2 * count);
    for (leaf, first) in (count..).zip(&firsts) {
        graph.add(first.cluster, base + leaf, Reason { first: Some(first.op), then: None });
    }
    for node in 2..2 * count {
        graph.add(base + node, base + node / 2, Reason::default());
    }
    let mut stretch = |from: u32, to: u32, then: &Step| {
        let (mut low, mut high) = (from + count, to + count);
        while low < high {
            for end in [(low, low % 2 == 1), (high - 1, high % 2 == 1)] {
                if let (node, true) = end {
                    let reason = Reason { first: None, then: Some(then.op) };
                    graph.add(base + node, then.cluster, reason);
                }
            }
            low = low.div_ceil(2);
            high /= 2;
        }
    };
    let mut before = 0;
    let mut own = BTreeMap::new();
    for step in steps {
        if step.is_write == writes_first {
            own.insert(step.cluster, before);
            before += 1;
        } else if let Some(place) = own.get(&step.cluster).filter(|_| writes_first) {
            stretch(0, *place, step);
            stretch(place + 1, before, step);
        } else {
            stretch(0, before, step);
        }
    }
}

/// The cycle as links between values, without auxiliary nodes.
fn links(cycle: &[Edge], clusters: &Clusters) -> Vec<Link> {
    let count = clusters.all.len() as u32;
    let start = cycle.iter().position(|edge| edge.from < count).unwrap_or(0);
    let edges = cycle[start..].iter().chain(&cycle[..start]);
    let mut links: Vec<Link> = Vec::new();
    let mut open: Option<(u32, Option<u32>)> = None;
    for edge in edges {
        let (from, first) = open.take().unwrap_or((edge.from, edge.reason.first));
        if edge.to < count {
            let value = |number: u32| clusters.all[number as usize].value;
            links.push(Link {
                from: value(from),
                to: value(edge.to),
                first,
                then: edge.reason.then,
            });
        } else {
            open = Some((from, first));
        }
    }
    links
}
