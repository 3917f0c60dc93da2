//! What a user requires, and the one function that holds a guarantee against it.

use std::collections::BTreeMap;
use std::fmt;

use quorate_checker::Consistency as Model;
use quorate_databases::topology::Domain;
use quorate_harness::promise::Condition;
use serde::Serialize;

use super::{Answer, Cause, Consistency, Failure, Guaranteed, Severity, Syncing};

/// What must hold.
#[derive(Debug, Clone, Default)]
pub struct Requirements {
    /// The weakest acceptable guarantee.
    pub condition: Option<Condition>,
    /// Whether acknowledged writes must survive a failover, the loss of a disk, and that of one of the `zones`.
    pub durability: bool,
    /// How many arbitrary nodes may fail without stopping reads or writes.
    pub failures: u16,
    /// The kinds of zones of which any one may be lost without stopping reads or writes.
    pub zones: Vec<Domain>,
    /// The model that was asked for, if `condition` is only one that implies it.
    pub implied: Option<Model>,
    /// How the usual safe setting reads, if `condition` is its guarantee rather than a model that the user has named.
    pub usual_reads: Option<UsualReads>,
    /// The least that is acceptable, if `durability` is required.
    pub syncing: Syncing,
    /// Whether there is only one replica, whose disk need not be survived.
    pub spares_only_disk: bool,
}

/// What the consistency of the usual safe setting rests on, and what its name does not say.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct UsualReads {
    pub needs_clocks: bool,
    /// Whether a replica that lags may answer them.
    pub may_lag: bool,
}

/// A consistency model that can be required.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RequiredModel {
    /// One that settings can guarantee.
    Condition(Condition),
    /// Another model of the checker, such as a session guarantee. It holds on each key where a stronger one does.
    Implied(Model),
}

impl RequiredModel {
    /// The weakest guarantee that is enough.
    pub fn condition(self) -> Condition {
        match self {
            Self::Condition(condition) => condition,
            Self::Implied(Model::Safe | Model::ReadYourWrites) => Condition::WeaklyRegular,
            Self::Implied(_) => Condition::Sequential,
        }
    }

    fn follows_from(self, guaranteed: Condition) -> bool {
        guaranteed.implies(self.condition())
            || self == Self::Implied(Model::ReadYourWrites)
                && guaranteed.implies(Condition::Sequential)
    }
}

impl fmt::Display for RequiredModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Condition(condition) => f.write_str(condition.name()),
            Self::Implied(model) => write!(f, "the model \"{}\" on each key", model.name()),
        }
    }
}

/// A kind of requirement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Requirement {
    /// Operations work, and survive enough failures.
    Failures,
    /// They survive the loss of a rack.
    Rack,
    /// They survive the loss of a region.
    DataCentre,
    /// Acknowledged writes stay.
    Durability,
    /// The guarantee is strong enough.
    Consistency,
    /// Operations are fast enough.
    Latency,
    /// Few enough reads are stale.
    Staleness,
}

/// A requirement that is missed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct Unmet {
    /// Which one.
    pub requirement: Requirement,
    /// Why, as a clause.
    pub why: String,
}

impl Unmet {
    pub fn new(requirement: Requirement, why: String) -> Self {
        Self { requirement, why }
    }
}

impl Requirements {
    pub fn new(
        condition: Option<Condition>,
        durability: bool,
        failures: u16,
        zones: Vec<Domain>,
    ) -> Self {
        Self { condition, durability, failures, zones, ..Self::default() }
    }

    pub fn model(&self) -> Option<RequiredModel> {
        self.implied.map(RequiredModel::Implied).or(self.condition.map(RequiredModel::Condition))
    }

    #[must_use]
    pub fn with_model(self, model: Option<RequiredModel>) -> Self {
        let implied =
            if let Some(RequiredModel::Implied(model)) = model { Some(model) } else { None };
        Self { condition: model.map(RequiredModel::condition), implied, usual_reads: None, ..self }
    }

    /// The requirements that an answer misses, the worst first.
    pub fn unmet(&self, answer: &Answer) -> Vec<Unmet> {
        self.unmet_by(&answer.guaranteed())
    }

    /// Whether a power failure is the only way in which an answer loses a write that it must keep.
    pub fn lacks_only_sync(&self, answer: &Answer) -> bool {
        self.check(&answer.guaranteed()).iter().any(|(_, cause)| matches!(cause, Cause::Unsynced))
    }

    pub fn unmet_by(&self, guaranteed: &Guaranteed) -> Vec<Unmet> {
        let all = self.check(guaranteed).into_iter();
        all.map(|(requirement, cause)| Unmet { requirement, why: cause.to_string() }).collect()
    }

    /// The requirements that a guarantee misses, the worst first, each with its worst cause.
    pub fn check(&self, guaranteed: &Guaranteed) -> Vec<(Requirement, Cause)> {
        let must_survive = |(failure, _): &&(Failure, Cause)| match failure {
            Failure::Assumed => true,
            Failure::Nodes(count) => *count <= self.failures.into(),
            Failure::Zone(domain) => self.zones.contains(domain),
        };
        let mut missed = BTreeMap::new();
        for (failure, cause) in guaranteed.availability.iter().filter(must_survive) {
            let requirement = match failure {
                Failure::Assumed | Failure::Nodes(_) => Requirement::Failures,
                Failure::Zone(Domain::Region) => Requirement::DataCentre,
                Failure::Zone(_) => Requirement::Rack,
            };
            missed.entry(requirement).or_insert_with(|| cause.clone());
        }
        if let Some(cause) = self.loss(guaranteed, &must_survive) {
            missed.insert(Requirement::Durability, cause);
        }
        if let Some(cause) = guaranteed.consistency.shortfall(self.model(), self.usual_reads) {
            missed.insert(Requirement::Consistency, cause);
        }
        missed.into_iter().collect()
    }

    /// The worst way to lose an acknowledged write that must not lose one.
    fn loss(
        &self,
        guaranteed: &Guaranteed,
        must_survive: &dyn Fn(&&(Failure, Cause)) -> bool,
    ) -> Option<Cause> {
        let is_spared = |cause: &Cause| {
            self.spares_only_disk
                && matches!(cause, Cause::Weakness(weakness) if weakness.severity == Severity::NodeLoses)
        };
        let mut causes = guaranteed.durability.iter().filter(must_survive).map(|(_, cause)| cause);
        let unsynced = (guaranteed.syncing < self.syncing).then_some(Cause::Unsynced);
        causes.find(|cause| !is_spared(cause)).cloned().or(unsynced).filter(|_| self.durability)
    }
}

impl Consistency {
    /// Why it is less than required. Unless a model is required, a runbook must keep what its settings guarantee.
    fn shortfall(
        &self,
        required: Option<RequiredModel>,
        usual: Option<UsualReads>,
    ) -> Option<Cause> {
        let Some(required) = required else { return self.breach.clone().map(Cause::Breach) };
        if !required.follows_from(self.condition) {
            return Some(Cause::Weaker { guaranteed: self.condition, required });
        }
        if self.may_lag && usual.is_some_and(|usual| !usual.may_lag) {
            return Some(Cause::LaggingReplica);
        }
        let trusts_clocks = usual.is_some_and(|usual| usual.needs_clocks);
        (self.needs_clocks && !trusts_clocks && required.condition() == Condition::Linearizable)
            .then_some(Cause::NeedsPerfectClocks)
    }

    pub fn meets(&self, required: Condition) -> bool {
        self.shortfall(Some(RequiredModel::Condition(required)), None).is_none()
    }
}
