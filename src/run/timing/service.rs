//! What clients got done between the faults of a run. It is counted as the run goes, so it is also known of a history
//! that is not in memory.

use std::collections::BTreeMap;
use std::ops::Range;

use quorate_harness::client::{KnownError, Response};
use quorate_harness::nemesis::Directions;
use quorate_harness::protocol::{NodeId, NodeSet};
use quorate_harness::support::time::Nanos;
use quorate_harness::world::Failovers;

use super::errors::ErrorCounts;
use super::stalls::Stalls;

/// Numbers of operations.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Attempts {
    pub tried: u64,
    pub ok: u64,
}

impl Attempts {
    /// Whether there were some, and none succeeded.
    pub(crate) fn have_failed(self) -> bool {
        self.tried > 0 && self.ok == 0
    }

    fn plus(self, other: Self) -> Self {
        Self { tried: self.tried + other.tried, ok: self.ok + other.ok }
    }
}

/// The operations that began in some period. One that reads and writes counts as both.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Served {
    pub reads: Attempts,
    pub writes: Attempts,
    /// The nodes through which one succeeded.
    pub nodes: NodeSet,
}

/// The operations of a run by period. A period begins whenever a fault begins or ends, and with each phase after the
/// faults. Scripts have none.
#[derive(Debug, Clone, Default)]
pub struct Service {
    periods: Vec<(Nanos, Served)>,
    /// When clients stopped to draw operations.
    pub ended_at: Nanos,
    /// When the last fault ended, confirmed or not.
    pub healed_at: Option<Nanos>,
    /// When the last final reads began.
    pub settled_at: Option<Nanos>,
    /// The rounds of final reads after which clients waited no longer, as positions in the history. With a check of
    /// recovery, there is one before its writes and one after them.
    pub final_rounds: Vec<Range<u32>>,
    /// The numbers of faults that were not seen to take effect, by kind.
    pub unconfirmed: BTreeMap<&'static str, u64>,
    /// The numbers of faults that changed nothing on real nodes, by kind.
    pub void: BTreeMap<&'static str, u64>,
    /// The directions of the faults that had some, by their kinds and the times at which they began.
    pub directed_faults: BTreeMap<(&'static str, Nanos), Directions>,
    /// Whether the nodes were processes, so that the history names the node of each operation.
    pub has_real_nodes: bool,
    /// What became of the leader while clients drew operations.
    pub failovers: Option<Failovers>,
    /// `None` unless the cluster already ran.
    pub availability: Option<super::Availability>,
    /// The periods without a successful write, while clients drew operations.
    stalls: Stalls,
    /// How often each error occurred that no table explains, by its text.
    unknown_errors: ErrorCounts,
    /// The same for all other errors, by their text or name.
    failures: ErrorCounts,
}

impl Service {
    /// Counts the response to an operation that did not succeed, and has this error in the history.
    pub(crate) fn note_error(&mut self, name: &str, response: &Response) {
        let text = response.error_text();
        let is_unknown = text.is_some()
            && (response.is_breakdown()
                || [KnownError::MALFORMED, KnownError::WRONG_FORM.name].contains(&name));
        let counts = if is_unknown { &mut self.unknown_errors } else { &mut self.failures };
        counts.add(name, text);
    }

    /// The unknown errors, the most frequent first.
    pub fn frequent_errors(&self) -> Vec<(&str, u64)> {
        self.unknown_errors.by_frequency()
    }

    pub fn frequent_failures(&self) -> Vec<(&str, u64)> {
        self.failures.by_frequency()
    }

    /// Begins a period.
    pub(crate) fn split(&mut self, now: Nanos) {
        if self.periods.last().is_none_or(|(from, _)| *from < now) {
            self.periods.push((now, Served::default()));
        }
    }

    /// Counts an operation that began at `begun`, and reads or writes as `(reads, writes)` says.
    pub(crate) fn add(&mut self, begun: Nanos, node: NodeId, kind: (bool, bool), is_ok: bool) {
        let Some((_, served)) = self.periods.iter_mut().rev().find(|(from, _)| *from <= begun)
        else {
            return;
        };
        let attempt =
            |counts: bool| Attempts { tried: counts.into(), ok: (counts && is_ok).into() };
        served.reads = served.reads.plus(attempt(kind.0));
        served.writes = served.writes.plus(attempt(kind.1));
        if is_ok {
            served.nodes.insert(node);
        }
    }

    pub(crate) fn add_write(&mut self, time: &Range<Nanos>, is_ok: bool) {
        if self.ended_at == 0 {
            self.stalls.add(time, is_ok);
        }
    }

    /// The longest time in which clients tried to write, and no write succeeded.
    pub fn longest_stall(&self) -> Nanos {
        self.stalls.longest(self.ended_at)
    }

    /// Whether the load alone was too much for the store: of the operations before the first fault, four in five failed.
    pub fn has_collapsed_without_faults(&self) -> bool {
        const TRIED_MIN: u64 = 5;
        let Some((_, Served { reads, writes, .. })) = self.periods.first() else { return false };
        let Attempts { tried, ok } = reads.plus(*writes);
        tried >= TRIED_MIN && ok * 5 <= tried
    }

    /// Whether the operations were counted.
    pub fn is_known(&self) -> bool {
        !self.periods.is_empty()
    }

    /// The operations of the periods that begin at these times.
    pub fn during(&self, times: Range<Nanos>) -> Served {
        let first = self.periods.partition_point(|(from, _)| *from < times.start);
        let periods = self.periods[first..].iter().take_while(|(from, _)| *from < times.end);
        periods.fold(Served::default(), |all, (_, one)| Served {
            reads: all.reads.plus(one.reads),
            writes: all.writes.plus(one.writes),
            nodes: (u64::from(all.nodes) | u64::from(one.nodes)).into(),
        })
    }
}
