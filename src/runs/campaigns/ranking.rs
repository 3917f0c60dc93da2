//! The one order in which `compare` and `recommend` put settings. What settings miss is what `explain` says of them.
//!
//! Settings that miss fewer requirements come first. Among those the fastest wins, unless a safer one is as fast within the noise.

use std::cmp::{Ordering, Reverse};

use quorate_harness::promise::Condition;
use quorate_harness::support::sort::StableSort as _;
use quorate_harness::support::statistics::Estimate;
use quorate_harness::updated;
use quorate_knowledge::databases::settings::{Assumption, DatabaseConfig};
use quorate_knowledge::explain::{Answer, Options, Question, Requirements};
use quorate_knowledge::guarantee::Missed;
use quorate_knowledge::topology::Domain;

/// A difference in latency that does not count, as a share.
const NEGLIGIBLE: f64 = 0.05;
/// A sweep finds the highest rate to within this factor.
const RATE_STEP: f64 = 1.25;

/// How safe settings are, the most important first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub struct Safety {
    pub condition: Condition,
    /// Whether acknowledged writes survive a failover, and the loss of a disk.
    pub is_durable: bool,
    /// How many nodes have a write when it is acknowledged.
    pub copies: usize,
    /// Whether they also survive a power failure.
    pub is_synced: bool,
    /// How many arbitrary nodes may fail without stopping reads or writes.
    pub failures: u16,
    /// Whether no read was stale.
    pub(crate) is_fresh: bool,
}

impl Safety {
    /// Like [`Self::of`], for settings without a deployment; `None` if they are invalid.
    pub(crate) fn of_settings(config: &DatabaseConfig) -> Option<Self> {
        let deployment = Options::from(config).deployment().ok()?;
        let (dataset, choice) = (deployment.only_dataset().ok()?, config.choice().ok()?);
        Some(Self::of(&deployment.answer(&dataset, &choice, &Question::default()).ok()?))
    }

    /// By the rule of a database, before anything is measured.
    pub fn of(answer: &Answer) -> Self {
        let durability = updated!(Requirements { durability: true, ..Requirements::default() });
        let (reads, writes) = answer.tolerance.survived();
        let losses =
            answer.tolerance.clients.iter().filter_map(|it| it.data.smallest(Domain::Node));
        Self {
            condition: answer.guarantee.promise.condition,
            is_durable: durability
                .unmet(answer)
                .iter()
                .all(|it| Missed::from(it.requirement) != Missed::Durability),
            copies: losses.map(<[String]>::len).min().unwrap_or(0),
            is_synced: answer.guarantee.assumptions.iter().all(|it| it.name != Assumption::POWER),
            failures: reads.min(writes) as u16,
            is_fresh: true,
        }
    }
}

/// Settings, as far as their rank depends on them.
#[derive(Debug, Clone)]
pub struct Entry {
    /// The requirements that they miss, in ascending order.
    pub missed: Vec<Missed>,
    /// Whether one of those is a requirement that the user has stated, where others are only defaults.
    pub(crate) is_ruled_out: bool,
    pub safety: Safety,
    /// How far they are from the defaults of their database.
    pub changes: usize,
    /// With several rates, the highest one that they sustain; otherwise 0.
    pub capacity: f64,
    /// The typical wait for an operation, in nanoseconds; `None` if it is unknown.
    pub wait: Option<Estimate>,
}

/// Why settings come after the first.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Loss {
    /// They miss this requirement, which the first meet or come nearer to.
    Misses(Missed),
    /// Both guarantee too little, but only they had stale reads.
    Stale,
    Untimed,
    Slower,
    /// They are as fast within the noise.
    Tied,
}

impl Entry {
    /// How far they are from the requirements. Of those that miss one, a weaker guarantee is nearer than lost writes or an outage.
    fn distance(&self) -> impl Ord + use<> {
        let is_weak = self.missed.contains(&Missed::Consistency);
        let (condition, failures) = (self.safety.condition, self.safety.failures);
        (
            (self.is_ruled_out, self.missed.len()),
            Reverse(is_weak.then_some(condition)),
            Reverse(self.missed.contains(&Missed::Failures).then_some(failures)),
            is_weak && !self.safety.is_fresh,
        )
    }

    /// The faster come first.
    pub(crate) fn by_speed(&self, other: &Self) -> Ordering {
        let wait = |entry: &Self| entry.wait.map_or(f64::INFINITY, |wait| wait.value);
        let known = self.wait.is_none().cmp(&other.wait.is_none());
        known
            .then(other.capacity.total_cmp(&self.capacity))
            .then(wait(self).total_cmp(&wait(other)))
    }

    /// Whether they are slower than others by more than the noise.
    fn is_slower(&self, other: &Self) -> bool {
        match (self.wait, other.wait) {
            (None, theirs) => theirs.is_some(),
            (_, None) => false,
            _ if self.capacity.total_cmp(&other.capacity).is_ne() => {
                self.capacity * RATE_STEP < other.capacity
            }
            (Some(own), Some(theirs)) => {
                own.value > theirs.value * (1.0 + NEGLIGIBLE) && !own.overlaps(&theirs)
            }
        }
    }

    pub fn loss(&self, first: &Self) -> Loss {
        let more = self.missed.iter().find(|it| !first.missed.contains(it));
        let farther = [Missed::Consistency, Missed::Failures].into_iter().find(|it| {
            self.missed.contains(it)
                && if *it == Missed::Failures {
                    self.safety.failures < first.safety.failures
                } else {
                    self.safety.condition < first.safety.condition
                }
        });
        match more.copied().or(farther).filter(|_| self.distance() != first.distance()) {
            Some(missed) => Loss::Misses(missed),
            None if self.distance() != first.distance() => Loss::Stale,
            None if self.wait.is_none() => Loss::Untimed,
            None if self.is_slower(first) => Loss::Slower,
            None => Loss::Tied,
        }
    }
}

/// The places of these entries, the best first.
pub(crate) fn order(entries: &[Entry]) -> Vec<usize> {
    let mut order: Vec<usize> = (0..entries.len()).collect();
    order.stable_sort_by(|one, other| {
        let (one, other) = (&entries[*one], &entries[*other]);
        one.distance().cmp(&other.distance()).then(one.by_speed(other))
    });
    let Some(fastest) = order.first().map(|first| &entries[*first]) else { return order };
    let is_tied =
        |entry: &Entry| entry.distance() == fastest.distance() && !entry.is_slower(fastest);
    // The sort is stable, so speed still decides among equals, and among all that are not tied.
    order.stable_sort_by_key(|place| {
        let entry = &entries[*place];
        Reverse(is_tied(entry).then_some((entry.safety, Reverse(entry.changes))))
    });
    order
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;
    use proptest::test_runner::RngSeed;

    use super::*;

    fn entry() -> impl Strategy<Value = Entry> {
        let missed = proptest::sample::subsequence(
            vec![Missed::Consistency, Missed::Durability, Missed::Failures],
            0..2,
        );
        (missed, any::<bool>(), 0..3_u16, 1.0..2.0, 0.0..0.3).prop_map(
            |(missed, is_durable, failures, value, half): (_, _, _, f64, f64)| Entry {
                missed,
                is_ruled_out: false,
                safety: Safety {
                    condition: Condition::Eventual,
                    is_durable,
                    copies: 1,
                    is_synced: true,
                    failures,
                    is_fresh: true,
                },
                changes: 0,
                capacity: 0.0,
                wait: Some(Estimate { value, low: value - half, high: value + half }),
            },
        )
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(54), ..ProptestConfig::default() })]

        #[test]
        fn the_first_is_neither_beaten_nor_weaker_than_one_as_fast(entries in proptest::collection::vec(entry(), 1..8)) {
            let first = &entries[order(&entries)[0]];
            let rivals: Vec<&Entry> = entries.iter().filter(|it| it.distance() == first.distance()).collect();
            let fastest = rivals.iter().min_by(|one, other| one.by_speed(other)).unwrap();
            prop_assert!(entries.iter().all(|it| it.missed.len() >= first.missed.len()));
            prop_assert!(!first.is_slower(fastest));
            prop_assert!(rivals.iter().all(|it| it.safety <= first.safety || it.is_slower(fastest)));
        }
    }
}
