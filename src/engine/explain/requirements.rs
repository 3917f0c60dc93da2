//! What a user asks of a deployment. `explain` and `recommend` judge by the same rules.

use serde::Serialize;

use super::{Answer, Severity, Weakness};
use crate::databases::settings::Assumption;
use crate::model::promise::Condition;
use crate::model::topology::Domain;
use crate::support::wording::or_list;
use crate::support::wording::some_of;

/// What must hold.
#[derive(Debug, Clone, Default)]
#[non_exhaustive]
pub struct Requirements {
    /// The weakest acceptable guarantee.
    pub condition: Option<Condition>,
    /// Whether acknowledged writes must survive a failover, the loss of a disk, and that of one of the `zones`.
    pub durability: bool,
    /// How many arbitrary nodes may fail without stopping reads or writes.
    pub failures: u16,
    /// The kinds of zones of which any one may be lost without stopping reads or writes.
    pub zones: Vec<Domain>,
}

/// A kind of requirement.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
#[non_exhaustive]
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
#[non_exhaustive]
pub struct Unmet {
    /// Which one.
    pub requirement: Requirement,
    /// Why, as a clause.
    pub why: String,
}

impl Unmet {
    #[doc(hidden)]
    pub fn new(requirement: Requirement, why: String) -> Self {
        Self { requirement, why }
    }
}

impl Requirements {
    #[doc(hidden)]
    pub fn new(
        condition: Option<Condition>,
        durability: bool,
        failures: u16,
        zones: Vec<Domain>,
    ) -> Self {
        Self { condition, durability, failures, zones }
    }

    /// The requirements that an answer misses, the worst first.
    pub fn unmet(&self, answer: &Answer) -> Vec<Unmet> {
        let weaknesses = Weakness::all_of(answer);
        let found = |severity| {
            weaknesses.iter().find(|one| one.severity == severity).map(|one| one.text.clone())
        };
        let (reads, writes) = answer.tolerance.survived();
        let failures = found(Severity::Stopped).or_else(|| {
            let what = super::operations(reads <= writes, writes <= reads)?;
            let least = reads.min(writes);
            let why = || {
                found(Severity::NodeStops)
                    .unwrap_or_else(|| format!("losing {} nodes stops {what}", least + 1))
            };
            (least < usize::from(self.failures)).then(why)
        });
        let mut all = vec![(Requirement::Failures, failures)];
        let mut losses = vec![Severity::FailoverLoses, Severity::NodeLoses];
        for domain in &self.zones {
            let (requirement, stops, loses) = match domain {
                Domain::Region => {
                    (Requirement::DataCentre, Severity::RegionStops, Severity::RegionLoses)
                }
                _ => (Requirement::Rack, Severity::RackStops, Severity::RackLoses),
            };
            let zones = answer.tolerance.zones.iter().filter(|zone| zone.domain == *domain);
            let names: Vec<&str> = zones.map(|zone| zone.name.as_str()).collect();
            let only = match names[..] {
                [] => Some(format!("no {}s are known", domain.name())),
                [_] => Some(format!("every node is in {} {}", domain.name(), or_list(&names))),
                _ => None,
            };
            all.push((requirement, only.or_else(|| found(stops))));
            losses.push(loses);
        }
        let promise = &answer.guarantee.promise;
        let forgets =
            (promise.condition <= Condition::WrittenValues).then(|| promise.because.clone());
        all.push((
            Requirement::Durability,
            (losses.into_iter().find_map(found).or(forgets))
                .or_else(|| lossy_promotion(answer, self.failures))
                .filter(|_| self.durability),
        ));
        all.push((
            Requirement::Consistency,
            self.condition.and_then(|condition| weaker(answer, condition)),
        ));
        all.into_iter()
            .filter_map(|(requirement, why)| Some(Unmet { requirement, why: why? }))
            .collect()
    }
}

/// Why a standby that takes over after so many failures may lack writes. Unlike an election, a promotion needs no quorum.
fn lossy_promotion(answer: &Answer, failures: u16) -> Option<String> {
    let (reads, writes) = answer.tolerance.survived();
    let failures = usize::from(failures).min(reads).min(writes);
    let promotes = answer.guarantee.assumptions.iter().any(|it| it.name == Assumption::FAILOVER);
    let losses = answer.tolerance.clients.iter().filter_map(|it| it.data.smallest(Domain::Node));
    let nodes =
        losses.min_by_key(|set| set.len()).filter(|set| promotes && set.len() <= failures)?;
    Some(format!("a failover after losing {} can lose acknowledged writes", some_of(nodes)))
}

/// Why the guarantee is less than `required`. No clocks agree so well that they order concurrent writes.
fn weaker(Answer { guarantee, .. }: &Answer, required: Condition) -> Option<String> {
    let condition = guarantee.promise.condition;
    if !condition.implies(required) {
        return Some(condition.shortfall(required));
    }
    (required == Condition::Linearizable && guarantee.needs_clocks())
        .then(|| "it is only linearizable with perfect clocks".to_owned())
}
