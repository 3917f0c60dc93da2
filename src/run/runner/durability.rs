//! A direct test of durability on real systems: some writes go to registers that are never written again. If the final
//! reads miss one, it is lost. On other registers, a later write may hide that.

use crate::client::Action;
use crate::protocol::Object;
use crate::time::{MILLISECOND, Nanos};
use crate::workload::Workload;

/// Each of these registers is read many times at the end, so there are at most this many, at least this far apart, and
/// one for this many acknowledged writes.
const REGISTERS_MOST: u64 = 150;
const INTERVAL_LEAST: Nanos = 200 * MILLISECOND;
const WRITES_LEAST: u32 = 5;

/// Chooses the writes that go to such registers.
#[derive(Debug, Clone)]
pub(super) struct WrittenOnce {
    interval: Nanos,
    next_at: Nanos,
    /// The number of writes that were acknowledged since the last one was chosen.
    acknowledged: u32,
    /// By worker, whether its last write was acknowledged. Many nodes refuse all of them.
    can_write: Vec<bool>,
}

impl WrittenOnce {
    /// `None` unless clients use the registers of a real system, and read them at the end.
    pub(super) fn new(workload: &Workload) -> Option<Self> {
        let clients = &workload.clients;
        let has_registers = clients.registers.object == Object::Register;
        (workload.system.is_some() && has_registers && clients.final_reads).then(|| Self {
            interval: INTERVAL_LEAST.max(clients.time_limit / REGISTERS_MOST),
            next_at: 0,
            acknowledged: 0,
            can_write: vec![false; clients.count as usize],
        })
    }

    /// Whether this operation of a worker is to go to a new register.
    pub(super) fn takes(&mut self, worker: u32, action: Action, now: Nanos) -> bool {
        let is_due = now >= self.next_at && self.acknowledged >= WRITES_LEAST;
        let takes = is_due && matches!(action, Action::Write(_)) && self.can_write[worker as usize];
        if takes {
            (self.next_at, self.acknowledged) = (now + self.interval, 0);
        }
        takes
    }

    /// Notes the completion of an operation.
    pub(super) fn complete(&mut self, worker: u32, action: Action, is_ok: bool) {
        if let Action::Write(_) = action {
            self.can_write[worker as usize] = is_ok;
            self.acknowledged = self.acknowledged.saturating_add(is_ok.into());
        }
    }
}
