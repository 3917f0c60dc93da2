//! Clients of a simulated store. What it did is the truth that verdicts are compared with.

use std::collections::BTreeMap;

use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;

/// After so many microseconds, a client gives up.
const TIMEOUT: u64 = 60_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Store {
    Correct,
    /// Some reads return an older value.
    Stale,
    /// Keys vanish now and then.
    Lossy,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Action {
    Read(Option<u32>),
    Write(u32),
    Cas { expected: u32, new: u32, is_applied: bool },
}

/// An operation. Times are in microseconds.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Op {
    pub(crate) client: usize,
    /// The two parts of the key.
    pub(crate) key: (u32, u32),
    pub(crate) action: Action,
    pub(crate) start: u64,
    pub(crate) end: u64,
    pub(crate) has_timed_out: bool,
    /// The value of the last write to the key that has taken effect, which a read should return.
    pub(crate) expected: Option<u32>,
}

/// What the clients do.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Workload {
    pub(crate) clients: usize,
    pub(crate) ops_each: usize,
    pub(crate) keys: (u32, u32),
    pub(crate) has_cas: bool,
    pub(crate) has_timeouts: bool,
}

impl Op {
    fn acknowledged(&self) -> Option<u32> {
        self.written().filter(|_| !self.has_timed_out)
    }

    fn written(&self) -> Option<u32> {
        match self.action {
            Action::Write(new) | Action::Cas { new, is_applied: true, .. } => Some(new),
            _ => None,
        }
    }
}

/// Each operation takes effect at some moment between its start and its end.
pub(crate) fn simulate(store: Store, workload: Workload, rng: &mut Xoshiro256PlusPlus) -> Vec<Op> {
    let mut planned = Vec::new();
    for client in 0..workload.clients {
        let mut now = rng.random_range(0..1000);
        for _ in 0..workload.ops_each {
            let has_timed_out = workload.has_timeouts && rng.random_bool(0.04);
            let duration = rng.random_range(500..2500);
            let end = now + if has_timed_out { TIMEOUT } else { duration };
            let key = (rng.random_range(0..workload.keys.0), rng.random_range(0..workload.keys.1));
            let action = Action::Read(None);
            let op = Op { client, key, action, start: now, end, has_timed_out, expected: None };
            planned.push((now + rng.random_range(1..duration), op));
            now = end + rng.random_range(200..1500);
        }
    }
    planned.sort_by_key(|(moment, _)| *moment);
    let mut versions: BTreeMap<(u32, u32), Vec<u32>> = BTreeMap::new();
    let mut last_written = BTreeMap::new();
    for (new, (_, op)) in (100..).zip(&mut planned) {
        op.expected = last_written.get(&op.key).copied();
        let versions = versions.entry(op.key).or_default();
        if store == Store::Lossy && rng.random_bool(0.1) {
            versions.clear();
        }
        let older = versions.len().checked_sub(3).map(|place| versions[place]);
        op.action = match (rng.random_range(0..10), versions.last()) {
            (0..2, Some(latest)) if workload.has_cas => {
                let expected = older.filter(|_| rng.random()).unwrap_or(*latest);
                Action::Cas { expected, new, is_applied: expected == *latest }
            }
            (0..5, _) => Action::Write(new),
            (_, latest) => {
                let stale = older.filter(|_| store == Store::Stale && rng.random_bool(0.15));
                Action::Read(stale.or(latest.copied()))
            }
        };
        if let Some(new) = op.written().filter(|_| !op.has_timed_out || rng.random()) {
            versions.push(new);
            last_written.insert(op.key, new);
        }
    }
    planned.into_iter().map(|(_, op)| op).collect()
}

/// Whether a read missed an acknowledged write, by more than a clock with this resolution can blur.
pub(crate) fn shows_violation(ops: &[Op], resolution: u64) -> bool {
    let precedes = |one: &Op, other: &Op| one.end / resolution < other.start / resolution;
    ops.iter().filter(|read| !read.has_timed_out).any(|read| {
        let Action::Read(found) = read.action else { return false };
        let writes = || ops.iter().filter(|op| op.key == read.key && op.acknowledged().is_some());
        let source = writes().find(|write| write.acknowledged() == found);
        writes().any(|missed| {
            precedes(missed, read)
                && (found.is_none() || source.is_some_and(|source| precedes(source, missed)))
        })
    })
}
