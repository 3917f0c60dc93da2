//! What a run does without its generator: it carries out a list of operations, or it waits.

use quorate_checker::EventKind;
use quorate_harness::client::{Operation, Response};
use quorate_harness::protocol::NodeId;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_harness::world::World;

use super::{AnyWorld, LONG_WAIT, RECONNECT, RunError, Runner, Watch, real};

/// How long a run may be idle before it checks for an interrupt.
const WATCHED: Nanos = SECOND;

/// A list of operations for each client.
pub(super) trait Phase {
    /// The next operation of a free client, and its node; `None` if the client is done.
    fn next(&mut self, worker: u32) -> Option<(NodeId, Operation)>;

    /// Handles the completion of the client's operation.
    fn learn(&mut self, worker: u32, now: Nanos, kind: EventKind, response: Response);

    /// Whether a rejection counts as success, since it shows the state of an object like a read.
    fn accepts_rejections(&self) -> bool {
        true
    }

    /// Whether a client goes on without a pause after this failure.
    fn goes_on_after(&self, _failure: &Response) -> bool {
        false
    }

    /// Whether a client gives up a node after a fixed number of failures, and moves on to the next.
    fn has_few_tries(&self) -> bool {
        false
    }

    /// Whether the phase ends early, though some clients are not done.
    fn is_over(&self, _now: Nanos) -> bool {
        false
    }
}

impl<W: AnyWorld> Runner<'_, W> {
    /// Runs a phase, until `until` at most. After an operation that did not succeed, a client pauses; the pauses grow
    /// with the duration of the phase.
    pub(super) fn carry_out(
        &mut self,
        phase: &mut impl Phase,
        until: Nanos,
        watch: Watch<'_>,
    ) -> Result<(), RunError> {
        self.drain(watch)?;
        let begun = self.world.now();
        let mut finished = Vec::new();
        // The node of each client, and since when. On a real cluster, short pauses for each new node save much time.
        let mut asking = vec![(None, begun); self.clients.workers.len()];
        while finished.len() < self.clients.workers.len() && !self.is_stopped(watch)? {
            let now = self.world.now();
            if now >= until || phase.is_over(now) {
                break;
            }
            if let Some(worker) = self.clients.free.front().copied() {
                match phase.next(worker) {
                    Some((node, operation)) => {
                        let (last, since) = &mut asking[worker as usize];
                        if last.replace(node) != Some(node)
                            && phase.has_few_tries()
                            && self.workload.is_real()
                        {
                            *since = now;
                        }
                        self.begin(worker, node, operation, now)?;
                    }
                    None => finished.extend(self.clients.free.pop_front()),
                }
                continue;
            }
            let until = until.min(self.clients.rested_at()).min(now.saturating_add(WATCHED));
            if let Some((completion, kind)) = self.wait(until)? {
                let worker = completion.process % self.clients.workers.len() as u32;
                let now = self.world.now();
                let is_answered =
                    completion.response == Response::REJECTED && phase.accepts_rejections();
                let kind = if is_answered { EventKind::Ok } else { kind };
                if kind != EventKind::Ok && !phase.goes_on_after(&completion.response) {
                    self.clients
                        .rest(worker, now + RECONNECT.max((now - asking[worker as usize].1) / 8));
                }
                phase.learn(worker, now, kind, completion.response);
            }
        }
        self.clients.free.extend(finished);
        Ok(())
    }

    /// Waits for all operations to complete, and then for `time` without new ones.
    pub(super) fn be_quiet(&mut self, time: Nanos, watch: Watch<'_>) -> Result<(), RunError> {
        self.drain(watch)?;
        let until = self.world.now().saturating_add(time);
        while !self.is_stopped(watch)? && self.world.now() < until {
            self.wait_watched(until, watch)?;
        }
        Ok(())
    }

    /// Waits until no operation is in flight. If that takes long and the run is stopped, they stay incomplete.
    pub(super) fn drain(&mut self, watch: Watch<'_>) -> Result<(), RunError> {
        let begun = self.world.now();
        while !self.clients.are_all_idle() {
            self.save_history(self.world.now())?;
            let has_happened = self.wait_watched(Nanos::MAX, watch)?;
            let is_over = match self.world.poll_interval() {
                None => !has_happened,
                Some(_) => self.world.now() - begun > LONG_WAIT && self.is_told_to_stop(watch),
            };
            if is_over {
                break;
            }
        }
        Ok(())
    }

    /// Waits until the world has carried out all changes, and checked their effect.
    pub(super) fn await_changes(&mut self) -> Result<(), RunError> {
        while self.world.is_applying() && !self.has_node_failed() {
            self.save_history(self.world.now())?;
            self.wait(Nanos::MAX)?;
            real::record_deferred_faults(self)?;
        }
        Ok(real::record_deferred_faults(self)?)
    }

    /// The same, but a run that is stopped does not wait for the nodes that Quorate has started, since they end with it.
    pub(super) fn await_changes_watched(&mut self, watch: Watch<'_>) -> Result<(), RunError> {
        while self.world.is_applying() && self.world.servers().is_some() {
            if self.is_stopped(watch)? {
                return Ok(());
            }
            self.wait(Nanos::MAX)?;
            real::record_deferred_faults(self)?;
        }
        self.await_changes()
    }
}
