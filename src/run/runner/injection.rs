//! Injects and heals the faults of a run, and records them.

use quorate_harness::nemesis::Fault;
use quorate_harness::support::time::Nanos;
use quorate_harness::world::World as _;

use super::{AnyWorld, Runner, real};
use crate::record::RecordError;
use crate::runner::faults::Applied;

impl<W: AnyWorld> Runner<'_, W> {
    /// Begins, ends or postpones a fault that is due. Returns whether there was one.
    pub(super) fn inject(&mut self, now: Nanos) -> Result<bool, RecordError> {
        real::record_deferred_faults(self)?;
        self.start_pending_faults(now);
        if let Some(link) = self.world.take_awaited() {
            self.nemesis.message_arrived(now, link);
        }
        if real::postpones_fault(self, now) {
            return Ok(true);
        }
        if self.nemesis.next_at().is_none_or(|at| at > now) {
            return Ok(false);
        }
        if let Some(kind) = self.nemesis.message_to_await(self.world.message_kinds()) {
            self.world.await_message(Some(kind));
            return Ok(true);
        }
        if real::await_cue(self, now) {
            return Ok(true);
        }
        let fault = self.nemesis.take_next(&mut || self.world.leader());
        if let Some((_, fault)) = fault {
            if !fault.is_end {
                real::announce_fault(self, &fault, now);
            }
            self.apply(&fault)?;
        }
        self.nemesis.postpone_overdue(self.world.now());
        Ok(true)
    }

    /// Injects the remaining faults at once after half of the run, so that even a short run has operations during every
    /// fault. A run with a schedule must not depend on its length, which a search only knows in the end.
    fn start_pending_faults(&mut self, now: Nanos) {
        let clients = &self.workload.clients;
        let is_late = 2 * self.clients.ops >= clients.ops || 2 * now >= clients.time_limit;
        if is_late && !self.workload.schedule.is_set() {
            self.nemesis.start_pending(now);
        }
    }

    /// Begins or ends a fault, and records that.
    pub(super) fn apply(&mut self, fault: &Fault) -> Result<(), RecordError> {
        if real::defers(self, fault)? {
            return Ok(());
        }
        let applied = self.faults.inject(&mut *self.world, fault);
        self.record_fault(fault, applied)
    }

    pub(super) fn record_fault(
        &mut self,
        fault: &Fault,
        applied: Applied,
    ) -> Result<(), RecordError> {
        let Applied { at: now, changed } = applied;
        self.recorder.nemesis(now, fault, &self.workload.node_names, changed)?;
        tracing::debug!(at = now, fault = fault.name(), changed, "fault");
        real::note_fault(self, fault, applied);
        let service = &mut self.evidence.timing.service;
        if changed && fault.is_end {
            service.healed_at = Some(now);
        }
        if changed || fault.is_end {
            service.split(now);
        }
        Ok(())
    }
}
