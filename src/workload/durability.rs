//! How a run tests durability: that no acknowledged write is lost. `guarantee/durability.rs` decides whether that is
//! guaranteed.

use quorate_checker::{Anomaly, Isolation};
use quorate_databases::driver::Existing;
use quorate_harness::nemesis::FaultKind;
use quorate_harness::promise::{Condition, reads_meet_writes};
use quorate_harness::protocol::{Configuration, Contact, Object, Protocol, Setting};

use super::file::File;
use super::{Expectation, Workload, WorkloadError};
use crate::Target;
use crate::like::configuration_of;

/// What a cluster says about acknowledged writes, under the faults of a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum DurabilityPromise {
    /// They survive, as `quorate explain` says.
    Guaranteed,
    /// A failover, a slow clock, a lower version, or the loss of unsynced or wiped data may lose some.
    NotGuaranteed,
    /// Nothing is known, as of an external program that only declares eventual consistency.
    Unstated,
}

/// How a run tests durability.
#[derive(Debug, Clone, Copy)]
pub struct DurabilityTest {
    pub promise: DurabilityPromise,
    /// Whether the workload has `expect = "durable"`.
    pub is_expected: bool,
    /// Whether the consistency level allows stale reads. If it does not, every loss also violates that level.
    pub allows_stale_reads: bool,
    /// Whether the settings allow a loss after which a register is as if it had never been written.
    pub may_empty_registers: bool,
}

impl DurabilityTest {
    /// Whether the settings are known to allow a lost write.
    pub fn may_lose_writes(self) -> bool {
        self.promise == DurabilityPromise::NotGuaranteed
    }

    /// Whether a lost write fails the run.
    pub fn is_required(self) -> bool {
        self.is_expected || self.promise == DurabilityPromise::Guaranteed
    }

    /// Whether a lost write fails the run, and only the final reads can show one.
    pub fn needs_final_reads(self) -> bool {
        self.is_required() && self.allows_stale_reads
    }
}

impl Workload {
    /// What is guaranteed and expected of acknowledged writes.
    pub fn durability(&self) -> DurabilityTest {
        let promise = self.promise();
        let condition = promise.condition;
        let writes = self.acknowledged_writes(&promise);
        DurabilityTest {
            promise: writes.promise(),
            may_empty_registers: writes.may_empty_registers(),
            is_expected: self.expect == Expectation::Durable,
            allows_stale_reads: !condition.forbids(Anomaly::StaleRead)
                || self.may_read_old_versions(condition),
        }
    }

    /// Makes a lost write fail a run, and makes the run look for one, also if nothing says that its store is durable.
    pub fn require_durability(&mut self) {
        if self.durability().promise == DurabilityPromise::Unstated {
            self.expect_durable();
        }
    }

    /// The same for a campaign. If it is simulated, it then adds no fault that may lose a write.
    pub fn require_durability_of_campaign(&mut self) {
        if self.is_real() {
            self.require_durability();
        } else if !self.durability().may_lose_writes() {
            self.expect_durable();
        }
    }

    /// Makes a lost write fail a run, unless its guarantee does that already, or no run could show one.
    pub fn look_for_lost_writes(&mut self) {
        let durable = Self { expect: Expectation::Durable, ..self.clone() };
        if self.durability().promise != DurabilityPromise::Guaranteed
            && why_untestable(&durable).is_none()
        {
            *self = durable;
        }
    }

    /// Changes nothing if the check of the consistency level finds every loss, or if no run could show one.
    fn expect_durable(&mut self) {
        let durable = Self { expect: Expectation::Durable, ..self.clone() };
        if self.expect == Expectation::Promise
            && self.promise().condition > Condition::WrittenValues
            && self.durability().allows_stale_reads
            && why_untestable(&durable).is_none()
        {
            *self = durable;
        }
    }

    /// Whether transactions on lists or registers have an isolation level that ignores real time.
    pub(crate) fn may_read_old_versions(&self, condition: Condition) -> bool {
        let real_time = [Isolation::StrictSerializable, Isolation::StrongSnapshotIsolation];
        matches!(
            self.clients.registers.object,
            Object::List | Object::RwRegister | Object::LongFork
        ) && matches!(condition, Condition::Isolated(level) if !real_time.contains(&level))
    }

    /// The simulated cluster, or the one by which `quorate explain` answers for a real system.
    pub fn modelled_config(&self) -> Option<Configuration> {
        match &self.target {
            Target::Installed(real) | Target::Existing(Existing { real, .. }) => {
                let terms = real.terms(self.config.n)?;
                let choice = terms.choice().ok()?;
                self.model_of(&choice).or_else(|_| configuration_of(&choice)).ok()
            }
            Target::Program(_) => None,
            Target::Simulated => Some(self.config.clone()),
        }
    }

    fn kills(&self) -> bool {
        let kills = |kind: &FaultKind| {
            *kind == FaultKind::CRASH || *kind == FaultKind::FULL_DISKS || kind.damages_files
        };
        self.faults().any(|fault| kills(fault.kind))
    }

    /// Whether it kills nodes of a real system whose settings let it keep the latest writes in memory.
    pub fn kills_buffered_writes(&self) -> bool {
        let buffers = || {
            let config = self.real()?.terms(self.config.n)?;
            Some(config.choice().ok()?.translate().ok()?.differences.buffers_writes)
        };
        self.kills_deferred_writes() || self.kills() && buffers() == Some(true)
    }

    /// Whether it kills nodes of a real system that may not have handed an acknowledged write to the kernel yet.
    pub(crate) fn kills_deferred_writes(&self) -> bool {
        self.kills()
            && self.real().is_some_and(|real| (real.system.internals.defers_writes)(real.spec()))
    }

    /// Whether every read finds what a write quorum holds, whichever node it goes through.
    pub fn every_read_reaches_a_copy(&self) -> bool {
        let config = &self.config;
        let has_plain_quorums = config.protocol.has(Setting::R)
            && config.protocol != Protocol::Sloppy
            && config.levels.is_none();
        !self.is_real()
            && !self.has_store_events()
            && (has_plain_quorums && reads_meet_writes(config)
                || self.promise().condition.forbids(Anomaly::StaleRead))
    }

    /// Whether a read returns only one of the values that its replicas keep.
    pub fn reads_pick_a_sibling(&self) -> bool {
        !self.is_real() && self.config.protocol == Protocol::Siblings
    }

    /// Whether each node reads from a quorum of its own choice, so that no node's answer stands for another's.
    pub fn has_read_quorums(&self) -> bool {
        self.modelled_config().is_some_and(|config| config.protocol.has(Setting::R))
    }

    /// Whether reads through all nodes find a write that only one replica holds. Without a leader, each node may ask
    /// other replicas than that one.
    pub fn reads_reach_every_replica(&self) -> bool {
        let Some(config) = self.modelled_config() else { return true };
        // A simulated node that asks all replicas gets its own answer first.
        let asks_itself = !self.is_real() && config.contact == Contact::All;
        !config.protocol.has(Setting::R)
            || config.protocol != Protocol::Sloppy && (asks_itself || reads_meet_writes(&config))
    }
}

/// Rejects `expect = "durable"` for a workload whose runs could not show a loss.
pub(super) fn check(file: &File, workload: &Workload) -> Result<(), WorkloadError> {
    why_untestable(workload).map_or(Ok(()), |problem| Err(file.error("expect", problem)))
}

pub(super) fn why_untestable(workload: &Workload) -> Option<String> {
    if workload.expect != Expectation::Durable {
        return None;
    }
    let problem = match workload.clients.registers.object {
        Object::Queue | Object::Log => return None,
        Object::Register
        | Object::Counter
        | Object::Set
        | Object::List
        | Object::RwRegister
        | Object::LongFork
            if workload.clients.final_reads =>
        {
            return None;
        }
        Object::Register
        | Object::Counter
        | Object::Set
        | Object::List
        | Object::RwRegister
        | Object::LongFork => {
            "only final reads can show a lost write; expected final_reads = true in [clients]"
                .to_owned()
        }
        object => format!(
            "durability is not checked for object = \"{}\"; expected a register, counter, set, queue, log, list, rw-register or long-fork",
            object.name()
        ),
    };
    Some(problem)
}
