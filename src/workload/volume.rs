//! What a run writes, as far as its description tells.

use quorate_databases::driver::Volume;
use quorate_harness::generator::{Mix, Pace};
use quorate_harness::protocol::Object;
use quorate_harness::support::time::{MILLISECOND, Nanos};

use super::Workload;

/// What a client without a rate is assumed to need for an operation.
const OPERATION_TIME: Nanos = MILLISECOND;

impl Workload {
    /// What one run writes to its cluster.
    pub fn volume(&self) -> Volume {
        let clients = &self.clients;
        let interval = match clients.pace {
            Some(Pace::Fixed(interval) | Pace::Poisson(interval)) => interval,
            None => OPERATION_TIME / Nanos::from(clients.count.max(1)),
        };
        self.volume_of(clients.ops.min(clients.time_limit / interval.max(1)))
    }

    /// The same for so many operations.
    pub fn volume_of(&self, ops: u64) -> Volume {
        let settings = &self.clients.registers;
        let replacements = settings.ops_per_key.map_or(0, |most| ops / u64::from(most.max(1)));
        let keys = (u64::from(settings.keys) + replacements).min(ops);
        let Mix { read, write, cas } = settings.mix;
        let is_register = settings.object == Object::Register;
        // An operation on another object may write even if it reads, as a dequeue or a transaction does.
        let changes = if is_register {
            ops * u64::from(write + cas) / u64::from((read + write + cas).max(1))
        } else {
            ops
        };
        Volume {
            keys,
            writes: keys + changes,
            value_size: self.real().map_or(0, |real| real.spec().clients.value_size as u64),
            is_appended: !is_register,
            connections: self.clients.count.div_ceil(u32::from(self.config.n).max(1)).into(),
            clients: self.clients.count.into(),
            repetitions: 1,
        }
    }
}
