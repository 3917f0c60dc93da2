//! Whether settings can lose an acknowledged write. Answers, runs and campaigns all take that from here.
//!
//! Eventual consistency does not imply durability: replicas may agree on a value that a later write should have replaced.
//! What the loss of further disks or zones does follows from the rule of a database, in `parts.rs`.

use quorate_checker::Anomaly;
use quorate_databases::cluster::own_server::Versions;
use quorate_databases::settings::DatabaseSettings;
use quorate_harness::promise::{
    Condition, Hazards, Promise, keeps_acknowledged, orders_writes, promise,
};
use quorate_harness::protocol::{Configuration, Object};

use super::Cause;
use crate::like::promise_of_settings;
use crate::{DurabilityPromise, Workload};

/// Why a cluster can lose an acknowledged write under these hazards; `None` if it cannot. `promise` is its consistency
/// under them, and `settings` are those of the database that `config` models.
pub(super) fn cause_of_loss(
    config: &Configuration,
    settings: Option<&DatabaseSettings<'_>>,
    hazards: Hazards,
    promise: &Promise,
) -> Option<Cause> {
    if config.n > 1 && keeps_acknowledged(config) == Some(false) {
        return Some(Cause::Failover);
    }
    // Without even eventual consistency, no read need ever return an acknowledged write.
    if promise.condition <= Condition::WrittenValues {
        return Some(Cause::NoGuarantee(promise.clone()));
    }
    // Adds to a counter or a set do not replace each other, so their order does not matter.
    if matches!(hazards.object, Object::Counter | Object::Set) {
        return None;
    }
    if config.loses_to_clocks(hazards.clock_skew) {
        return Some(Cause::OlderTimestamp);
    }
    if promise.condition.forbids(Anomaly::LostWrite) {
        return None;
    }
    if !orders_writes(config, hazards) {
        return Some(Cause::LowerVersion);
    }
    cause_of_lower_versions(settings?)
}

/// The model of a user's server has timestamps if its quorums are sloppy, or if its versions are unknown. The server
/// itself may then count versions, and its writes need not find the latest one.
fn cause_of_lower_versions(settings: &DatabaseSettings<'_>) -> Option<Cause> {
    let store = settings.system.behaviour.store?(settings);
    if !store.is_sloppy && store.r + store.w > settings.n() {
        return None;
    }
    match store.versions {
        Versions::Counters => Some(Cause::LowerVersion),
        Versions::Unstated => Some(Cause::UnknownVersions),
        Versions::Timestamps | Versions::VectorClocks => None,
    }
}

/// What is known about the acknowledged writes of a run.
#[derive(Debug, Clone)]
pub(crate) enum OfRun {
    Kept,
    MayBeLost(Cause),
    /// No model stands for its store.
    Unknown,
}

impl OfRun {
    pub(crate) fn promise(&self) -> DurabilityPromise {
        match self {
            Self::Kept => DurabilityPromise::Guaranteed,
            Self::MayBeLost(_) => DurabilityPromise::NotGuaranteed,
            Self::Unknown => DurabilityPromise::Unstated,
        }
    }

    /// Whether a loss may leave a register empty. A write that loses to an older one leaves the older value.
    pub(crate) fn may_empty_registers(&self) -> bool {
        matches!(self, Self::MayBeLost(Cause::Failover | Cause::NoGuarantee(_)))
    }
}

impl Workload {
    /// What becomes of acknowledged writes under its own faults, if `promise` is its guarantee.
    pub(crate) fn acknowledged_writes(&self, promise: &Promise) -> OfRun {
        if self.includes_durability(promise.condition) {
            return OfRun::Kept;
        }
        let has_guarantee = promise.condition > Condition::WrittenValues;
        let Some(config) = self.modelled_config().filter(|config| self.is_like(config)) else {
            return if has_guarantee || self.has_declared_guarantee() {
                OfRun::Unknown
            } else {
                OfRun::MayBeLost(Cause::NoGuarantee(promise.clone()))
            };
        };
        let of_real = self.real().and_then(|real| real.terms(self.config.n));
        let settings = match &of_real {
            Some(terms) => terms.choice().ok(),
            None => self.like.as_ref().map(|database| database.choice()),
        };
        let mut hazards = self.hazards();
        hazards.lost_unsynced |= self.kills_deferred_writes();
        // A vendor may document more than its settings guarantee, such as convergence after a crash that loses writes.
        let explained = (settings.as_ref().filter(|_| self.is_real()))
            .and_then(|settings| promise_of_settings(settings, hazards))
            .filter(|explained| has_guarantee && explained.condition <= Condition::WrittenValues);
        let promise = explained.as_ref().unwrap_or(promise);
        cause_of_loss(&config, settings.as_ref(), hazards, promise)
            .map_or(OfRun::Kept, OfRun::MayBeLost)
    }

    /// Whether its simulated cluster could lose an acknowledged write under other hazards than its own.
    pub fn may_lose_writes_under(&self, hazards: Hazards) -> bool {
        let settings = self.like.as_ref().map(|database| database.choice());
        let promise = promise(&self.config, hazards);
        cause_of_loss(&self.config, settings.as_ref(), hazards, &promise).is_some()
    }

    /// Whether every lost write also violates this condition.
    fn includes_durability(&self, condition: Condition) -> bool {
        match condition {
            Condition::AtLeastOnce | Condition::ExactlyOnce => true,
            // No write replaces another one there, so every level keeps all that have committed.
            Condition::Isolated(_)
                if self.stated_promise().is_some()
                    && matches!(self.clients.registers.object, Object::List | Object::LongFork) =>
            {
                true
            }
            // A register also converges if an older write wins.
            Condition::StrongEventual => self.clients.registers.object != Object::Register,
            _ => condition.forbids(Anomaly::LostWrite) && !self.may_read_old_versions(condition),
        }
    }

    /// Whether this model says what becomes of its writes. A model without a leader is only about registers, and the
    /// siblings of a real store have a check of their own.
    fn is_like(&self, model: &Configuration) -> bool {
        !self.is_real()
            || keeps_acknowledged(model).is_some() && !self.has_declared_guarantee()
            || self.clients.registers.object == Object::Register && !self.keeps_siblings()
    }
}
