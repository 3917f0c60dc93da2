//! Whether the times of a history come from one clock. Logs that were concatenated may each count from their own start,
//! and sorting their events would invent an order.

use rustc_hash::FxHashMap;

use crate::event::{EventKind, Process};
use crate::gap::Gap;
use crate::plain::Entry;

/// Threads that record events at the same moment make time go back by less.
const JITTER_NS: i64 = 5_000_000;
/// The unit of time is unknown, so jitter is also less than so many operations take.
const JITTER_OPERATIONS: i64 = 50;
/// The duration of an operation is the mean of so many.
const SAMPLES: i64 = 100;

/// Where an event belongs.
pub(super) struct Stamp {
    pub(super) time: i64,
    /// Even for invocations and odd for completions, and higher than that of an earlier event of its process and time.
    pub(super) rank: u32,
    /// Whether its time is before an earlier time of its own process. It then keeps its place.
    pub(super) is_wrong: bool,
}

/// The times of all processes so far.
pub(super) struct Clocks {
    first: Option<i64>,
    latest: i64,
    processes: FxHashMap<u32, Clock>,
    /// The sum and the number of the durations of the first successful operations.
    durations: (i64, i64),
    has_wrong_completion: bool,
    /// The first place where the clock of a process starts anew.
    restart: Option<Gap>,
    /// How far a process is behind the others at most, and where.
    behind: Option<(i64, Gap)>,
}

/// The times of one process.
struct Clock {
    /// The latest time that it recorded.
    latest: i64,
    /// The time and the rank by which its last event is sorted.
    place: (i64, u32),
    /// Its open invocation.
    call: Option<Call>,
    /// The numbers of its operations, and of those that were recorded late as a whole.
    operations: u64,
    late: u64,
}

#[derive(Clone, Copy)]
struct Call {
    line: u64,
    time: i64,
    /// The latest time before it.
    from: i64,
    is_wrong: bool,
}

impl Clocks {
    pub(super) fn new(first: Option<i64>) -> Self {
        Self {
            first,
            latest: i64::MIN,
            processes: FxHashMap::default(),
            durations: (0, 0),
            has_wrong_completion: false,
            restart: None,
            behind: None,
        }
    }

    pub(super) fn latest(&self) -> i64 {
        self.latest
    }

    pub(super) fn gap(&self) -> Option<Gap> {
        // Jitter has grown with the history.
        let behind = self.behind.as_ref().filter(|(by, _)| *by > self.jitter());
        behind.map(|(_, gap)| gap).or(self.restart.as_ref()).cloned()
    }

    /// Processes the next event.
    pub(super) fn see(&mut self, entry: &Entry) -> Stamp {
        let Process::Client(process) = entry.process() else {
            return Stamp { time: self.latest, rank: u32::MAX, is_wrong: false };
        };
        let (from, kind) = (self.latest, entry.kind());
        let new =
            Clock { latest: i64::MIN, place: (i64::MIN, 0), call: None, operations: 0, late: 0 };
        let mut clock = self.processes.remove(&process).unwrap_or(new);
        let is_wrong = entry.time().is_some_and(|time| time < clock.latest);
        let time = entry.time().filter(|_| !is_wrong).unwrap_or(from).max(clock.place.0);
        let least = if time == clock.place.0 { clock.place.1 } else { 0 };
        let rank = least + u32::from(least % 2 != u32::from(kind != EventKind::Invoke));
        clock.place = (time, rank);
        if let Some(time) = entry.time() {
            let now = Call { line: entry.line(), time, from, is_wrong };
            if kind == EventKind::Invoke {
                clock.call = Some(now);
            } else {
                self.complete(&mut clock, now, kind);
            }
            self.first.get_or_insert(time);
            (clock.latest, self.latest) = (clock.latest.max(time), from.max(time));
        }
        self.processes.insert(process, clock);
        Stamp { time, rank, is_wrong }
    }

    /// Looks for signs of a second clock in an operation that has ended. One late or wrong time is none.
    fn complete(&mut self, clock: &mut Clock, end: Call, kind: EventKind) {
        let call = clock.call.take();
        if let Some(call) = call.filter(|_| kind == EventKind::Ok && self.durations.1 < SAMPLES) {
            let duration = end.time.saturating_sub(call.time).max(0);
            self.durations = (self.durations.0.saturating_add(duration), self.durations.1 + 1);
        }
        let call = call.unwrap_or(end);
        let by = call.from.saturating_sub(call.time).min(end.from.saturating_sub(end.time));
        let is_late = by > self.jitter();
        clock.operations += 1;
        clock.late += u64::from(is_late);
        // A process that shares the clock of the others is on time with most of its operations.
        let is_behind =
            is_late && 2 * clock.late > clock.operations + u64::from(clock.operations > 1);
        let went_back = end.is_wrong && (call.is_wrong || self.has_wrong_completion);
        self.has_wrong_completion |= end.is_wrong;
        let Call { line, from, time: to, .. } = if call.time < call.from { call } else { end };
        let gap = || Gap::Unordered { line, from, to, is_joined: true };
        if went_back {
            self.restart.get_or_insert_with(gap);
        } else if is_behind && self.behind.as_ref().is_none_or(|(most, _)| *most < by) {
            self.behind = Some((by, gap()));
        }
    }

    /// The longest step back that is only jitter. Where a second log begins, time goes back by much of the history, or
    /// by more than threads would make it.
    fn jitter(&self) -> i64 {
        let (sum, count) = self.durations;
        let of_operations = sum.saturating_mul(JITTER_OPERATIONS).checked_div(count);
        let quarter = self.latest.saturating_sub(self.first.unwrap_or(0)) / 4;
        JITTER_NS.min(of_operations.unwrap_or(JITTER_NS).max(1)).min(quarter)
    }
}
