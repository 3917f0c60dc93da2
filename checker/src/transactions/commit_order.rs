//! Searches for a commit order that an isolation level allows. An initial order by time is adjusted until no read
//! misses a write that is visible to it, or until that is impossible.

use super::accesses::{Accesses, Found, INITIAL};
use super::isolation::{Isolation, Visible};
use super::missed::{Missed, VisibilityCheck, misses_nothing};
use super::solver::{Search, Solver};
use crate::anomaly::Scope;
use crate::call::OPEN;
use crate::verdict::Budget;

/// The result of the search. Transactions are indices in [`Accesses`].
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Searched {
    /// The level allows this order.
    Order(Vec<u32>),
    /// These transactions have no such order, so neither has the whole history.
    Impossible(Vec<u32>),
    /// The budget ran out.
    GaveUp,
}

/// Nodes and clauses examined per step of the budget, which is designed for searches with larger steps.
const EFFORT_PER_STEP: u64 = 5;

/// Searches for a commit order. Near-linear if transactions mostly committed in the order of their completions;
/// exponential in the worst case for levels from [`Visible::Conflicts`] on, up to the budget.
pub(super) fn search(accesses: &Accesses, level: Isolation, budget: Budget) -> Searched {
    let effort_max = budget.steps.saturating_mul(EFFORT_PER_STEP);
    let sorted = |position: &dyn Fn(u32) -> u32| {
        let mut order: Vec<u32> = accesses.places().collect();
        order.sort_unstable_by_key(|place| position(*place));
        Searched::Order(order)
    };
    let (arcs, node_count) = precedences(accesses, level);
    let places = places(accesses, node_count, &arcs);
    let is_forward = |(from, to): &(u32, u32)| places[*from as usize] < places[*to as usize];
    // A topological order is all that the weakest levels need, which saves the memory of a solver.
    if misses_nothing(accesses, level.visible()) && arcs.iter().all(is_forward) {
        return sorted(&|place| places[place as usize]);
    }
    let mut solver = Solver::new(places, accesses.transactions.len() as u32);
    for (from, to) in arcs {
        solver.require(from, to);
    }
    let mut check = VisibilityCheck::new(accesses, level);
    loop {
        match solver.solve(effort_max, budget.cancel) {
            Search::Found => {}
            Search::Impossible(nodes) => return Searched::Impossible(nodes),
            Search::GaveUp => return Searched::GaveUp,
        }
        let (cancel, effort) = (budget.cancel, solver.effort());
        let is_over = |more| cancel.is_requested() || effort + more > effort_max;
        let Ok(missed) = check.missed(&mut solver, is_over) else { return Searched::GaveUp };
        if missed.is_empty() {
            return sorted(&|place| solver.place(place));
        }
        if is_over(check.effort) || solver.bytes() > budget.bytes {
            return Searched::GaveUp;
        }
        for Missed { unless, shown } in missed {
            solver.add(unless, shown);
        }
    }
}

/// The precedences that hold in every order that the level allows, and the number of nodes.
fn precedences(accesses: &Accesses, level: Isolation) -> (Vec<(u32, u32)>, u32) {
    let count = accesses.transactions.len() as u32;
    let mut arcs = Vec::new();
    if level.scope() >= Scope::Process {
        arcs.extend(sessions(accesses));
    }
    let mut node_count = count;
    if level.scope() == Scope::RealTime {
        node_count = real_time(accesses, &mut arcs);
    }
    for versions in &accesses.versions {
        let by = |write: &u32| accesses.by(*write);
        arcs.extend(versions.windows(2).map(|pair| (by(&pair[0]), by(&pair[1]))));
    }
    arcs.extend(later_writes(accesses));
    for writes in accesses.by_timestamp() {
        arcs.extend(writes.windows(2).map(|pair| (pair[0].by, pair[1].by)));
    }
    if level.visible() >= Visible::Read {
        for place in accesses.places() {
            for read in accesses.reads_of(place) {
                match &read.found {
                    Found::Write(INITIAL) | Found::OneOf(_) => {}
                    Found::Write(write) => arcs.push((accesses.by(*write), place)),
                }
            }
        }
    }
    arcs.retain(|(from, to)| from != to);
    (arcs, node_count)
}

/// Pairs of successive transactions of each process. A transaction of unknown outcome may take effect after later
/// ones.
pub(super) fn sessions(accesses: &Accesses) -> Vec<(u32, u32)> {
    let mut last = rustc_hash::FxHashMap::default();
    let mut pairs = Vec::new();
    for place in accesses.places().filter(|place| !accesses.untimed.contains(place)) {
        let transaction = accesses.of(place);
        if let Some(before) = last.get(&transaction.process) {
            pairs.push((*before, place));
        }
        if transaction.ret != OPEN {
            last.insert(transaction.process, place);
        }
    }
    pairs
}

/// Places writes of unknown rank after all known versions.
fn later_writes(accesses: &Accesses) -> impl Iterator<Item = (u32, u32)> + '_ {
    let ranks = if accesses.shows_all { accesses.ranks() } else { Vec::new() };
    let writes = (0..accesses.writes.len()).filter(move |write| ranks.get(*write) == Some(&None));
    writes.filter_map(|write| {
        let write = accesses.writes[write];
        let last = accesses.versions[write.key as usize].last()?;
        Some((accesses.by(*last), write.by))
    })
}

/// Adds real-time precedences with a linear number of arcs: from each completion to a helper node, and from there
/// to the next helper node and to all transactions invoked before the next completion. Returns the new number of
/// nodes.
fn real_time(accesses: &Accesses, arcs: &mut Vec<(u32, u32)>) -> u32 {
    let mut events: Vec<(u32, u32, bool)> = Vec::new();
    for place in accesses.places().filter(|place| !accesses.untimed.contains(place)) {
        let transaction = accesses.of(place);
        events.push((transaction.call, place, false));
        if transaction.ret != OPEN {
            events.push((transaction.ret, place, true));
        }
    }
    events.sort_unstable();
    let mut node_count = accesses.transactions.len() as u32;
    let (mut now, mut called_since) = (None, false);
    for (_, place, is_completion) in events {
        if !is_completion {
            arcs.extend(now.map(|now| (now, place)));
            called_since = true;
            continue;
        }
        if called_since {
            arcs.extend(now.map(|now| (now, node_count)));
            (now, called_since) = (Some(node_count), false);
            node_count += 1;
        }
        arcs.extend(now.map(|now| (place, now)));
    }
    node_count
}

/// The initial order: by completion, but after all predecessors.
fn places(accesses: &Accesses, node_count: u32, arcs: &[(u32, u32)]) -> Vec<u32> {
    // The arcs to each node as a linked list: a vector per node would take more memory than the history.
    let mut last = vec![u32::MAX; node_count as usize];
    let link = |(arc, (_, to)): (u32, &(u32, u32))| std::mem::replace(&mut last[*to as usize], arc);
    let previous: Vec<u32> = (0..).zip(arcs).map(link).collect();
    let pop = |arc: &mut u32| {
        let (from, _) = arcs.get(*arc as usize)?;
        *arc = previous[*arc as usize];
        Some(*from)
    };
    let mut by_completion: Vec<u32> = accesses.places().collect();
    by_completion.sort_by_key(|place| {
        if !accesses.untimed.contains(place) || !accesses.writes_of(*place).is_empty() {
            return (accesses.of(*place).ret, false);
        }
        // It may have read an old snapshot, so it starts right after its sources.
        let mut arc = last[*place as usize];
        let sources = std::iter::from_fn(|| pop(&mut arc)).map(|source| accesses.of(source));
        let ends = sources.map(|source| if source.ret == OPEN { source.call } else { source.ret });
        (ends.max().unwrap_or(0), true)
    });
    by_completion.extend(accesses.transactions.len() as u32..node_count);
    let mut places = vec![None; node_count as usize];
    let mut next = 0;
    let mut is_begun = vec![false; node_count as usize];
    let mut work = Vec::new();
    for node in by_completion {
        work.push(node);
        while let Some(node) = work.last().copied() {
            is_begun[node as usize] = true;
            match pop(&mut last[node as usize]) {
                // A cycle has no valid order.
                Some(earlier) if is_begun[earlier as usize] => {}
                Some(earlier) => work.push(earlier),
                None => {
                    work.pop();
                    if places[node as usize].is_none() {
                        places[node as usize] = Some(next);
                        next += 1;
                    }
                }
            }
        }
    }
    places.into_iter().flatten().collect()
}
