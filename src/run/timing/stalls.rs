//! The times in which no read, or no write, of any client succeeded.

use std::ops::Range;

use quorate_checker::Datum;
use quorate_harness::nemesis::{Fault, targets_in_short};
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};

/// Shorter pauses lie between the operations of a healthy cluster.
const STALL_LEAST: Nanos = 500 * MILLISECOND;
/// How long the first login may take. An application would have been connected already.
const FIRST_LOGIN_MAX: Nanos = 10 * SECOND;

/// The stalls of reads, or of writes.
#[derive(Debug, Clone, Default)]
pub struct Stalls {
    succeeded_at: Nanos,
    /// When the earliest operation began that has failed since. While clients try nothing, nothing is unavailable.
    tried_at: Option<Nanos>,
    pub ended: Vec<Range<Nanos>>,
    /// The longest of those that have ended, however short it is.
    longest: Nanos,
    /// A limit of the user. If that is below [`STALL_LEAST`], shorter stalls count, too.
    limit: Option<Nanos>,
}

impl Stalls {
    pub(super) fn add(&mut self, operation: &Range<Nanos>, is_ok: bool) {
        let tried_at = self.tried_at.unwrap_or(Nanos::MAX).min(operation.start);
        self.tried_at = (!is_ok).then_some(tried_at);
        if is_ok {
            if self.succeeded_at > 0 || operation.end > FIRST_LOGIN_MAX {
                self.ended.extend(self.since(tried_at, operation.end));
                self.longest = self.longest.max(self.length(tried_at, operation.end));
            }
            self.succeeded_at = self.succeeded_at.max(operation.end);
        }
    }

    fn since(&self, tried_at: Nanos, now: Nanos) -> Option<Range<Nanos>> {
        Some(tried_at.max(self.succeeded_at)..now).filter(|stall| {
            stall.end
                >= stall.start + self.limit.map_or(STALL_LEAST, |limit| limit.min(STALL_LEAST))
        })
    }

    fn length(&self, tried_at: Nanos, now: Nanos) -> Nanos {
        now.saturating_sub(tried_at.max(self.succeeded_at))
    }

    /// The length of the longest stall, which may still last.
    pub(super) fn longest(&self, now: Nanos) -> Nanos {
        self.longest.max(self.tried_at.map_or(0, |tried_at| self.length(tried_at, now)))
    }

    /// The stall that still lasts.
    pub(crate) fn open(&self, now: Nanos) -> Option<Range<Nanos>> {
        self.since(self.tried_at?, now)
    }
}

/// A fault that began while clients were at work.
#[derive(Debug, Clone)]
pub struct TimedFault {
    pub kind: &'static str,
    /// In words.
    pub targets: String,
    pub from: Nanos,
}

/// The stalls of a run, with its faults.
#[derive(Debug, Clone, Default)]
pub struct Availability {
    pub reads: Stalls,
    pub writes: Stalls,
    pub faults: Vec<TimedFault>,
    /// Whether clients have stopped to draw operations.
    pub is_over: bool,
    /// Whether too few nodes are up and connected for anybody to expect service.
    is_excused: bool,
}

impl Availability {
    pub(crate) fn new(limit: Option<Nanos>) -> Self {
        let stalls = Stalls { limit, ..Stalls::default() };
        Self { reads: stalls.clone(), writes: stalls, ..Self::default() }
    }

    /// Stops the clock of both stalls, or starts it anew.
    pub(crate) fn excuse(&mut self, is_excused: bool, now: Nanos) {
        if std::mem::replace(&mut self.is_excused, is_excused) != is_excused && !self.is_over {
            self.reads.add(&(now..now), true);
            self.writes.add(&(now..now), true);
        }
    }

    pub(crate) fn add(
        &mut self,
        operation: Range<Nanos>,
        (reads, writes): (bool, bool),
        is_ok: bool,
    ) {
        for (stalls, counts) in [(&mut self.reads, reads), (&mut self.writes, writes)] {
            if counts && !self.is_over && !self.is_excused {
                stalls.add(&operation, is_ok);
            }
        }
    }

    pub(crate) fn add_fault(&mut self, fault: &Fault, value: &Datum, from: Nanos) {
        if !fault.is_end && !self.is_over {
            self.faults.push(TimedFault {
                kind: fault.kind.name,
                targets: targets_in_short(value),
                from,
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use quorate_harness::support::rng::Seed;
    use rand::RngExt as _;

    use super::*;

    #[test]
    fn a_stall_is_as_long_as_the_outage_whether_requests_are_refused_or_kept_waiting() {
        let mut rng = Seed(1).fork("outages");
        for _ in 0..200 {
            let (from, pause) = (
                rng.random_range(SECOND..5 * SECOND),
                rng.random_range(MILLISECOND..50 * MILLISECOND),
            );
            let (outage, waits) =
                (from..from + rng.random_range(SECOND..20 * SECOND), rng.random_bool(0.5));
            let (mut stalls, mut now) = (Stalls::default(), 0);
            while now < 30 * SECOND {
                let is_down = outage.contains(&now);
                let end = if is_down && waits { outage.end } else { now + MILLISECOND };
                stalls.add(&(now..end), waits || !is_down);
                now = end + pause;
            }
            let [stall] = &stalls.ended[..] else { panic!("{stalls:?}") };
            assert!(
                stall.start.abs_diff(outage.start).max(stall.end.abs_diff(outage.end))
                    <= pause + 2 * MILLISECOND
            );
            assert_eq!(stalls.open(now), None);
            assert_eq!(stalls.longest(now), stall.end - stall.start);
        }
    }

    #[test]
    fn the_first_login_is_no_stall_but_a_cluster_that_begins_down_has_one() {
        for (seconds, count) in [(3, 0), (20, 1)] {
            let mut stalls = Stalls::default();
            stalls.add(&(0..seconds * SECOND), true);
            assert_eq!(stalls.ended.len(), count);
        }
    }

    #[test]
    fn clients_that_try_nothing_see_no_stall() {
        let mut stalls = Stalls::default();
        for second in [1, 10, 20] {
            stalls.add(&(second * SECOND..second * SECOND + MILLISECOND), second < 20);
        }
        assert_eq!(
            (stalls.ended.len(), stalls.open(25 * SECOND)),
            (0, Some(20 * SECOND..25 * SECOND))
        );
    }
}
