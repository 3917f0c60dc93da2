//! Isolation levels by cycles of dependencies for every version order (Adya, Liskov and O'Neil, ICDE 2000), and levels
//! about visibility by their axioms (Biswas and Enea, OOPSLA 2019).

use std::collections::BTreeSet;

use quorate_checker::Isolation;

use super::made::{KEYS, Kind, Shape, Txn, UNWRITTEN};
use super::oracle::keeps_key_order;

/// A read of a key, with the transactions whose writes it shows, the last one last.
struct Read {
    by: usize,
    key: usize,
    shows: Vec<usize>,
}

/// The transactions that took effect, by index, and their dependencies.
struct Graph {
    count: usize,
    /// For each key, the transactions that wrote it, in version order.
    versions: [Vec<usize>; KEYS],
    reads: Vec<Read>,
    /// All pairs of an earlier and a later transaction of the same process.
    sessions: BTreeSet<(usize, usize)>,
}

/// Whether each level holds. `None` if a read does not show a version, so that they are not defined by dependencies.
pub(crate) fn hold(
    levels: &[Isolation],
    shape: Shape,
    txns: &[Txn],
) -> Option<Vec<(Isolation, bool)>> {
    let kind = shape.kind;
    let mut results: Vec<_> = levels.iter().map(|level| (*level, false)).collect();
    // Every level forbids values from nowhere.
    let is_alone = |txn: &Txn| txn.found.iter().any(|list| list[..] == [UNWRITTEN]);
    if txns.iter().any(|txn| txn.ret.is_some() && is_alone(txn)) {
        return Some(results);
    }
    let found = |txn: &Txn| txn.found.iter().flatten().copied().collect::<Vec<_>>();
    let seen: BTreeSet<i64> = txns.iter().filter(|t| t.ret.is_some()).flat_map(found).collect();
    let took_effect = |txn: &&Txn| {
        let mut written = txn.steps.iter().filter_map(|step| step.1);
        !txn.failed && (txn.ret.is_some() || written.any(|value| seen.contains(&value)))
    };
    let txns: Vec<&Txn> = txns.iter().filter(took_effect).collect();
    let mut reads = Vec::new();
    for by in 0..txns.len() {
        reads.extend(external(kind, &txns, by)?);
    }
    let wrote = |key: usize| {
        let writes = |by: &usize| txns[*by].steps.iter().any(|s| s.0 == key && s.1.is_some());
        (0..txns.len()).filter(writes).collect::<Vec<_>>()
    };
    let pairs = (0..txns.len()).flat_map(|a| (0..txns.len()).map(move |b| (a, b)));
    let in_session = |(a, b): &(usize, usize)| {
        txns[*a].process == txns[*b].process && txns[*a].call < txns[*b].call
    };
    let sessions: BTreeSet<_> = pairs.filter(in_session).collect();
    let mut graph = Graph { count: txns.len(), versions: Default::default(), reads, sessions };
    let orders = [permutations(&wrote(0)), permutations(&wrote(1))];
    let mut is_ordered = false;
    for first in &orders[0] {
        for second in &orders[1] {
            graph.versions = [first.clone(), second.clone()];
            let agrees = kind == Kind::Registers || graph.agrees_with_lists();
            is_ordered |= agrees;
            let by_timestamp =
                |order: &Vec<usize>| order.iter().filter_map(|by| txns[*by].timestamp).is_sorted();
            let by_key = |key| keeps_key_order(shape, &txns, key, &graph.versions[key]);
            if agrees && graph.versions.iter().all(by_timestamp) && (0..KEYS).all(by_key) {
                for (level, holds) in &mut results {
                    *holds = *holds || graph.allows(*level);
                }
            }
        }
    }
    results.retain(|(level, _)| is_ordered || *level != Isolation::ReadUncommitted);
    Some(results)
}

/// The reads of versions by other transactions; `None` if a read does not show a version.
fn external(kind: Kind, txns: &[&Txn], by: usize) -> Option<Vec<Read>> {
    let (mut reads, mut found) = (Vec::new(), txns[by].found.iter());
    if txns[by].ret.is_none() {
        return Some(reads);
    }
    let mut own: [Vec<i64>; KEYS] = Default::default();
    for (key, written) in &txns[by].steps {
        let Some(value) = written else {
            let list = found.next()?;
            if kind == Kind::Registers && !own[*key].is_empty() {
                if own[*key].last() != list.last() {
                    return None;
                }
                continue;
            }
            let list = if kind == Kind::Lists { list.strip_suffix(&own[*key][..])? } else { list };
            reads.push(Read { by, key: *key, shows: writers(kind, txns, (by, *key), list)? });
            continue;
        };
        own[*key].push(*value);
    }
    Some(reads)
}

/// The transactions that wrote a version, if it has all writes of each.
fn writers(
    kind: Kind,
    txns: &[&Txn],
    (by, key): (usize, usize),
    list: &[i64],
) -> Option<Vec<usize>> {
    let of_key = |txn: &Txn| -> Vec<i64> {
        txn.steps.iter().filter(|step| step.0 == key).filter_map(|step| step.1).collect()
    };
    let (mut writers, mut rest) = (Vec::new(), list);
    if kind == Kind::Registers {
        rest = list.last().map_or(&[], std::slice::from_ref);
    }
    while let Some(value) = rest.first() {
        let writer = (0..txns.len()).find(|other| of_key(txns[*other]).contains(value))?;
        let written = of_key(txns[writer]);
        let version =
            if kind == Kind::Registers { &written[written.len() - 1..] } else { &written };
        rest = rest.strip_prefix(version)?;
        writers.push(writer);
    }
    (!writers.contains(&by)).then_some(writers)
}

fn permutations(of: &[usize]) -> Vec<Vec<usize>> {
    if of.is_empty() {
        return vec![Vec::new()];
    }
    let with = |place: usize| {
        let rest = [&of[..place], &of[place + 1..]].concat();
        permutations(&rest).into_iter().map(move |rest| [&[of[place]][..], &rest].concat())
    };
    (0..of.len()).flat_map(with).collect()
}

impl Graph {
    fn agrees_with_lists(&self) -> bool {
        self.reads.iter().all(|read| self.versions[read.key].starts_with(&read.shows))
    }

    /// The position of a transaction's version in the version order, from 1; 0 for the initial version.
    fn rank(&self, key: usize, by: Option<usize>) -> usize {
        by.map_or(0, |by| 1 + self.versions[key].iter().position(|v| *v == by).unwrap_or_default())
    }

    /// The transitive closure of these pairs.
    fn closure(&self, pairs: impl Iterator<Item = (usize, usize)>) -> [[bool; 8]; 8] {
        let mut leads = [[false; 8]; 8];
        for (from, to) in pairs {
            leads[from][to] = true;
        }
        for through in 0..self.count {
            for from in 0..self.count {
                for to in 0..self.count {
                    leads[from][to] |= leads[from][through] && leads[through][to];
                }
            }
        }
        leads
    }

    fn allows(&self, level: Isolation) -> bool {
        let overwrites =
            self.versions.iter().flat_map(|versions| versions.windows(2)).map(|p| (p[0], p[1]));
        let seen = self.reads.iter().flat_map(|r| r.shows.iter().map(|w| (*w, r.by)));
        let sessions = self.sessions.iter().copied();
        let acyclic = |leads: &[[bool; 8]]| (0..self.count).all(|by| !leads[by][by]);
        let depends = self.closure(overwrites.clone().chain(seen.clone()));
        let caused = self.closure(seen.clone().chain(sessions.clone()));
        let with_sessions = self.closure(overwrites.clone().chain(seen.clone()).chain(sessions));
        match level {
            Isolation::ReadUncommitted => return acyclic(&self.closure(overwrites)),
            Isolation::StrongSessionReadCommitted => return acyclic(&with_sessions),
            Isolation::ReadAtomic | Isolation::UpdateAtomic | Isolation::Causal
                if !acyclic(&with_sessions) =>
            {
                return false;
            }
            _ if !acyclic(&depends) => return false,
            _ => {}
        }
        self.reads.iter().enumerate().all(|(number, read)| {
            let found = self.rank(read.key, read.shows.last().copied());
            let later = &self.versions[read.key][found..];
            let is_source = |reads: &[Read], by: usize| {
                reads.iter().any(|other| other.by == read.by && other.shows.contains(&by))
            };
            let is_visible = |by: &usize| match level {
                Isolation::ReadCommitted => false,
                Isolation::CursorStability => {
                    let again = self.reads[number + 1..].iter();
                    let is_last = !again.clone().any(|r| (r.by, r.key) == (read.by, read.key));
                    let rank = self.rank(read.key, Some(read.by));
                    is_last
                        && self.versions[read.key].contains(&read.by)
                        && self.rank(read.key, Some(*by)) < rank
                }
                Isolation::MonotonicAtomicView => is_source(&self.reads[..number], *by),
                Isolation::ReadAtomic | Isolation::UpdateAtomic => {
                    let is_overwritten = |order: &Vec<usize>| {
                        order
                            .iter()
                            .skip_while(|other| *other != by)
                            .skip(1)
                            .any(|later| *later == read.by)
                    };
                    is_source(&self.reads, *by)
                        || self.sessions.contains(&(*by, read.by))
                        || level == Isolation::UpdateAtomic
                            && self.versions.iter().any(is_overwritten)
                }
                Isolation::Causal => caused[*by][read.by],
                Isolation::ConsistentView => depends[*by][read.by],
                _ => unreachable!("{level} is not defined here"),
            };
            !later.iter().any(is_visible)
        })
    }
}
