//! Keeps the nemesis from outrunning a real system: a fault waits until the cluster has served clients since the last
//! one. Faults that hit a cluster which is still starting test nothing.

use quorate_harness::nemesis::{FaultKind, WaitFor};
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::world::World;
use quorate_workload::Workload;

use crate::runner::{AnyWorld, RECONNECT, Runner};

/// How long clients are served before the next fault, unless half of an interval is shorter.
const SERVICE: Nanos = SECOND;
/// Maintenance that is over sooner might meet no operation.
const MAINTENANCE_LEAST: Nanos = SECOND / 5;

/// What the cluster has served since the last fault ended.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Pacing {
    healed_at: Nanos,
    /// Whether the commands that end that fault may still be running.
    is_healing: bool,
    /// When the first read and the first write succeeded that began since.
    read_at: Option<Nanos>,
    written_at: Option<Nanos>,
    /// Since when the run goes on after its time limit.
    overtime_from: Option<Nanos>,
    /// Whether the nodes have been asked for their health since that fault.
    is_health_awaited: bool,
}

impl Pacing {
    /// `None` unless the nodes are those of a real system under a nemesis.
    pub(super) fn new(workload: &Workload) -> Option<Self> {
        workload.real().filter(|_| workload.runbook().is_none()).map(|_| Self::default())
    }

    /// Notes that a fault is being ended.
    pub(super) fn heal(&mut self, now: Nanos) {
        *self = Self {
            healed_at: now,
            is_healing: true,
            overtime_from: self.overtime_from,
            ..Self::default()
        };
    }

    /// Notes a successful operation.
    pub(super) fn serve(&mut self, begun: Nanos, now: Nanos, (reads, writes): (bool, bool)) {
        if begun >= self.healed_at {
            self.read_at = self.read_at.or(reads.then_some(now));
            self.written_at = self.written_at.or(writes.then_some(now));
        }
    }
}

/// Ends the timed kills that have struck, and the maintenance that is done.
pub(super) fn end_finished_faults(runner: &mut Runner<'_, impl AnyWorld>, now: Nanos) {
    let Some(servers) = runner.world.servers() else { return };
    runner.nemesis.end_timed_kills(servers.struck(), now);
    if !servers.is_maintaining() {
        runner.nemesis.end_maintenance(MAINTENANCE_LEAST, now);
    }
}

/// Postpones the next fault if it is due to begin, but has to wait. Returns whether it did.
pub(super) fn hold_back(runner: &mut Runner<'_, impl AnyWorld>, now: Nanos) -> bool {
    let Some(pacing) = &mut runner.real.pacing else { return false };
    let is_applying = runner.world.is_applying();
    if pacing.is_healing {
        pacing.heal(now);
        pacing.is_healing = is_applying;
    }
    let Some(schedule) = runner.nemesis.due_to_begin(now) else { return false };
    if schedule.directions.wait_for == Some(WaitFor::Health)
        && !is_applying
        && !std::mem::replace(&mut pacing.is_health_awaited, true)
        && let Some(servers) = runner.world.servers()
    {
        servers.expect_healthy();
        return true;
    }
    // All faults wait equally long. Otherwise a frequent one would always come first, and a rare one never.
    let firsts = runner.workload.nemesis.iter().filter(|it| it.directions.after.is_none());
    let pause = firsts.map(|it| it.interval / 2).fold(SERVICE, Nanos::min);
    let clients = &runner.workload.clients;
    let mix = clients.registers.mix;
    let has_lasted = |(since, weight): (Option<Nanos>, u32)| {
        weight == 0 || since.is_some_and(|since| now >= since + pause)
    };
    let is_served = [(pacing.read_at, mix.read), (pacing.written_at, mix.write + mix.cas)]
        .into_iter()
        .all(has_lasted);
    let is_overdue = now >= pacing.healed_at.saturating_add(clients.restart_timeout);
    let has_time = if runner.workload.has_one_fault_at_a_time() {
        // A repetition that the end cuts short would show neither a failover nor its downtime.
        let is_wanted = runner.nemesis.has_pending(schedule.kind)
            || now + 3 * schedule.duration / 2 < clients.time_limit;
        // A replaced leader that still accepts writes would hide the downtime of the next fault.
        let is_split = runner.world.has_several_leaders()
            && runner.workload.real().is_some_and(|real| real.failover().is_some());
        is_wanted && !runner.nemesis.has_active() && (!is_split || is_overdue)
    } else {
        pacing.overtime_from.is_none()
            || schedule.directions.wait_for.is_some() && runner.nemesis.has_turn_left()
    };
    let is_ready = !is_applying && (is_served || is_overdue) && has_time;
    let first = goes_before(runner, schedule.kind).filter(|_| is_ready);
    if is_ready && first.is_none() {
        return false;
    }
    runner.nemesis.postpone_next(now + RECONNECT);
    if let Some(kind) = first {
        runner.nemesis.start_pending_of(kind, now);
    }
    true
}

/// The kind of fault that has to begin before one of this kind, on a cluster that already runs. The effect of a cut is
/// only certain while no other fault could explain it. And such a run has few faults, so no kind repeats until all have
/// begun.
fn goes_before(runner: &Runner<'_, impl AnyWorld>, due: &FaultKind) -> Option<&'static FaultKind> {
    let is_repeated = !runner.nemesis.has_pending(due);
    let others =
        runner.workload.nemesis.iter().filter(|it| is_repeated && it.directions.after.is_none());
    let mut kinds = [&FaultKind::PARTITION].into_iter().chain(others.map(|it| it.kind));
    kinds
        .find(|kind| *kind != due && runner.nemesis.has_pending(kind))
        .filter(|_| runner.workload.target.is_existing())
}

/// Whether clients go on after the time limit until each kind of fault has had its turn.
pub(crate) fn ends_turns(runner: &Runner<'_, impl AnyWorld>) -> bool {
    let is_located = runner.workload.real().is_some_and(|real| real.spec().site.location.is_some());
    (is_located || runner.workload.max_downtime.is_some() || runner.workload.nemesis.len() > 1)
        && runner.workload.has_one_fault_at_a_time()
}

/// Lets clients go on after the time limit, if the cluster has not served them since the last fault ended. Otherwise
/// the moment of that fault would decide whether the run is conclusive. Faults that take turns also get theirs.
/// Returns whether clients go on.
pub(crate) fn prolong(runner: &mut Runner<'_, impl AnyWorld>, now: Nanos) -> bool {
    let ends_turns = ends_turns(runner);
    // Otherwise the load of a cluster that already runs is the user's decision.
    let applies = (ends_turns || runner.world.servers().is_some())
        && now >= runner.generator.deadline()
        && runner.evidence.has_succeeded();
    // A first fault that stops the whole cluster would leave the run no operation after it.
    let n = runner.workload.config.n;
    let is_stopped = runner.real.pacing.is_some_and(|pacing| pacing.healed_at == 0)
        && runner.faults.connected_nodes(n) == 0;
    let has_turn_left = runner.nemesis.has_turn_left()
        || is_stopped
        || ends_turns
            && (runner.nemesis.has_active()
                || runner.workload.nemesis.iter().any(|it| runner.nemesis.has_pending(it.kind)));
    let Some(pacing) =
        runner.real.pacing.as_mut().filter(|it| applies && (it.healed_at > 0 || has_turn_left))
    else {
        return false;
    };
    let clients = &runner.workload.clients;
    let mix = clients.registers.mix;
    let is_unserved = (mix.read > 0 && pacing.read_at.is_none())
        || (mix.write + mix.cas > 0 && pacing.written_at.is_none());
    let overtime = now - *pacing.overtime_from.get_or_insert(now);
    let limit = if runner.nemesis.has_turn_left() {
        clients.restart_timeout
    } else {
        clients.time_limit.min(clients.restart_timeout)
    };
    let goes_on = (is_unserved || has_turn_left) && overtime < limit;
    if goes_on {
        runner.generator.set_deadline(now + RECONNECT);
    }
    goes_on
}
