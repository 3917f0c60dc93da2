//! What ends a run before its workload does: a lack of memory, or a stage that outlasts the time limit.

use quorate_harness::generator::Pace;
use quorate_harness::protocol::Object;
use quorate_harness::simulator::Detail;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, SECOND, show_duration};
use quorate_harness::support::warnings::warn;
use quorate_platform::memory::MIB;
use quorate_workload::Workload;

use super::start::{Progress, Stage, simulate_with};
use crate::record::Recorder;

/// By how much a stage may outlast the time limit. Real systems take minutes to restart after a run of seconds, and
/// cutting that short would hide those that never do.
pub const GRACE: Nanos = 600 * SECOND;

/// The peak memory of a run with its check and its report, in bytes. `docs/measurements.md` has the measurements.
mod bytes {
    pub(super) const ALWAYS: u64 = 16 * super::MIB;
    pub(super) const REGISTER_OPERATION: u64 = 350;
    pub(super) const OTHER_OPERATION: u64 = 1500;
    pub(super) const KEY: u64 = 4000;
    pub(super) const FAULT: u64 = 8000;
    /// All clients may have messages to all nodes in flight.
    pub(super) const CLIENT_AND_NODE: u64 = 150;
    pub(super) const CLIENT: u64 = 1000;
}

/// How far a run gets.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Extent {
    pub ops: u64,
    pub time: Nanos,
}

impl Extent {
    /// No run of the workload gets further.
    pub fn at_most(workload: &Workload) -> Self {
        Self { ops: workload.clients.ops, time: workload.clients.time_limit }
    }

    /// How far a run gets at its rate; `None` if it has none.
    pub fn by_rate(workload: &Workload) -> Option<Self> {
        let (Pace::Fixed(interval) | Pace::Poisson(interval)) = workload.clients.pace?;
        Self { ops: 1, time: interval }.continued(workload)
    }

    /// How far a simulated run gets, judging by its beginning; `None` if that tells nothing.
    pub fn by_sample(workload: &Workload, seed: Seed) -> Option<Self> {
        // All clients begin at once, so their first operations take no time.
        let ops = (20 * u64::from(workload.clients.count)).max(20_000);
        let mut sample = Self { ops: 0, time: 0 };
        let mut watch = |now: Progress| {
            if now.stage == Stage::Faults {
                sample = Self { ops: now.ops, time: now.now };
            }
            let is_enough = now.ops >= ops || now.now >= GRACE || sample.faults(workload) >= 20_000;
            now.stage == Stage::Faults && !is_enough
        };
        let recorder = Recorder::new(None).only_to_file();
        simulate_with(workload, seed, recorder, Detail::History, &mut watch).ok()?;
        sample.continued(workload)
    }

    /// Continues at the same pace until the operations or the time are used up.
    fn continued(self, workload: &Workload) -> Option<Self> {
        let most = Self::at_most(workload);
        let scaled = |value: u64, to: u64, from: u64| {
            let scaled = (u128::from(value) * u128::from(to)).checked_div(from.into())?;
            Some(u64::try_from(scaled).unwrap_or(u64::MAX))
        };
        Some(Self {
            ops: scaled(self.ops, most.time, self.time)?.min(most.ops),
            time: scaled(self.time, most.ops, self.ops)?.min(most.time),
        })
    }

    /// About how many faults are injected.
    pub fn faults(self, workload: &Workload) -> u64 {
        let cycles = workload.nemesis.iter().map(|fault| fault.interval + fault.duration);
        cycles.map(|cycle| self.time / cycle.max(1)).fold(0, u64::saturating_add)
    }

    /// About the most memory that the run, its check and its report take.
    pub fn bytes(self, workload: &Workload) -> u64 {
        let settings = workload.clients.registers;
        let (each, retired) = match (settings.object, settings.ops_per_key) {
            (Object::Register, Some(most)) => {
                (bytes::REGISTER_OPERATION, self.ops / u64::from(most.max(1)))
            }
            (Object::Register, None) => (bytes::REGISTER_OPERATION, 0),
            _ => (bytes::OTHER_OPERATION, 0),
        };
        let keys = self.ops.min(u64::from(settings.keys) + retired);
        let faults = self.faults(workload).saturating_mul(bytes::FAULT);
        let clients = self.ops.min(workload.clients.count.into());
        let clients =
            clients * (bytes::CLIENT + u64::from(workload.config.n) * bytes::CLIENT_AND_NODE);
        faults.saturating_add(bytes::ALWAYS + self.ops * each + keys * bytes::KEY + clients)
    }
}

/// Refuses a runbook whose run would go on for long, and then could not pass. `explain` answers for it at once.
pub fn ensure_runbook_ends(workload: &Workload) -> Result<(), String> {
    const DAY: Nanos = 24 * 3600 * SECOND;
    let steps = || workload.runbook().into_iter().flat_map(|runbook| &runbook.steps);
    let total: Nanos = steps().map(|step| step.duration).sum();
    if workload.is_real() && total > 30 * DAY {
        return Err(format!(
            "the runbook would keep real nodes for {}; expected at most 30 days, or simulated nodes",
            show_duration(total)
        ));
    }
    let Some(Pace::Fixed(interval) | Pace::Poisson(interval)) = workload.clients.pace else {
        return Ok(());
    };
    let serving: Nanos = steps().filter(|step| step.serves).map(|step| step.duration).sum();
    let (due, most) = (serving / interval.max(1), workload.clients.ops);
    if due <= most {
        return Ok(());
    }
    let problem = format!(
        "the runbook serves clients for {}, which takes {due} operations at their rate, but the run ends after {most} (--ops)",
        show_duration(serving)
    );
    if serving > DAY {
        return Err(format!(
            "{problem}; expected at most 1 day of `serve`, `wait` for the rest, or a lower --rate"
        ));
    }
    // Clients that cannot keep up with their rate may still get to the end.
    warn(&problem);
    Ok(())
}

/// Why a run was cut short.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// More operations could not be checked in the memory that there is.
    Memory {
        /// The number of operations until then.
        ops: u64,
    },
    /// This stage has outlasted the time limit.
    Time(Stage),
}

/// Watches the progress of a run.
pub struct Bounds<'w> {
    workload: &'w Workload,
    bytes_most: Option<u64>,
    stage_most: Option<Nanos>,
    /// The current stage, and when it was first seen.
    stage: Option<(Stage, Nanos)>,
}

impl<'w> Bounds<'w> {
    /// Bounds the memory of a run to `bytes`, and each of its stages to `time_limit` and the [`GRACE`].
    pub fn new(workload: &'w Workload, bytes: Option<u64>, time_limit: Option<Nanos>) -> Self {
        let stage_most = time_limit.map(|limit| limit.saturating_add(GRACE));
        Self { workload, bytes_most: bytes, stage_most, stage: None }
    }

    /// Whether the pause before the final reads alone is too long.
    pub fn forbids_settling(&self) -> bool {
        let clients = &self.workload.clients;
        clients.final_reads && self.stage_most.is_some_and(|most| clients.settle > most)
    }

    /// Why the run must stop now, if it must.
    pub(crate) fn cut(&mut self, now: Progress) -> Option<Cut> {
        let same = self.stage.filter(|(stage, _)| *stage == now.stage);
        let (stage, since) = *self.stage.insert(same.unwrap_or((now.stage, now.now)));
        let is_late = self.stage_most.is_some_and(|most| now.now - since > most);
        if is_late || stage == Stage::FinalReads && self.forbids_settling() {
            return Some(Cut::Time(stage));
        }
        // No faults are injected in later stages, however long they take.
        let time = if stage == Stage::Faults { now.now } else { 0 };
        let bytes = Extent { ops: now.ops, time }.bytes(self.workload);
        self.bytes_most.filter(|most| bytes > *most).map(|_| Cut::Memory { ops: now.ops })
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use quorate_workload::File;

    use super::*;

    fn workload(text: &str) -> Workload {
        File::parse(Path::new("w.toml"), text).and_then(|file| file.resolve()).expect("it is valid")
    }

    fn at(stage: Stage, ops: u64, now: Nanos) -> Progress {
        Progress { ops, now, faults: Default::default(), verdict: None, stage }
    }

    #[test]
    fn the_time_limit_or_the_operations_end_a_run() {
        let paced = |limits: &str| {
            Extent::by_rate(&workload(&format!("[clients]\nrate = 100\n{limits}"))).expect("a rate")
        };
        let extent = Extent { ops: 6000, time: 60 * SECOND };
        assert_eq!(paced("ops = 1000000000\ntime_limit = \"1m\""), extent);
        assert_eq!(paced("ops = 6000\ntime_limit = \"1d\""), extent);
    }

    #[test]
    fn every_stage_has_its_own_time() {
        let workload = workload("[clients]\nops = 100");
        let mut bounds = Bounds::new(&workload, None, Some(SECOND));
        let most = SECOND + GRACE;
        assert_eq!(bounds.cut(at(Stage::Faults, 0, 0)), None);
        assert_eq!(bounds.cut(at(Stage::Faults, 0, most)), None);
        assert_eq!(bounds.cut(at(Stage::Restart, 0, most)), None);
        assert_eq!(bounds.cut(at(Stage::Restart, 0, 2 * most)), None);
        assert_eq!(
            bounds.cut(at(Stage::Restart, 0, 2 * most + 1)),
            Some(Cut::Time(Stage::Restart))
        );
    }

    #[test]
    fn a_run_stops_while_its_history_can_still_be_checked() {
        let workload = workload("[clients]\nops = 1000000");
        let most = Extent { ops: 5000, time: 0 }.bytes(&workload);
        let mut bounds = Bounds::new(&workload, Some(most), None);
        assert_eq!(bounds.cut(at(Stage::Faults, 5000, 0)), None);
        assert_eq!(bounds.cut(at(Stage::Faults, 5001, 0)), Some(Cut::Memory { ops: 5001 }));
    }
}
