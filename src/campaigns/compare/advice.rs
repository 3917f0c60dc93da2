//! Recommends one of the compared configurations.

use std::cmp::Reverse;

use quorate_checker::Anomaly;

use super::{Benchmark, Capacity, Point, Results, Row, Scenario, Standing};
use crate::model::promise::{Condition, Survived, keeps_acknowledged};
use crate::model::protocol::{Configuration, Object};
use crate::runs::judge::Judgement;
use crate::support::statistics::Estimate;

/// With an interval beyond this share of a median, a tie says more about the rounds than about the configurations.
const WIDE: f64 = 0.25;

/// The recommended configuration.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Advice {
    /// Index of the recommended configuration.
    pub choice: usize,
    /// What it guarantees under every condition.
    pub guaranteed: Condition,
    /// How many node failures it tolerates.
    pub failures: u16,
    /// Index of the fastest configuration; equal to `choice` if the guarantee costs nothing.
    pub fastest: usize,
}

/// The criteria by which configurations are ranked.
#[derive(Debug, Clone, Copy)]
struct Merits {
    place: usize,
    guaranteed: Condition,
    failures: u16,
    /// What comes before speed, the most important first: meeting the limit on latency, tolerating a failure, the
    /// strength of the guarantee, and keeping acknowledged writes.
    rank: (bool, bool, u8, bool),
    /// With several rates, the highest one that it has borne under every condition.
    capacity: f64,
    /// Expected wait of a client per operation, summed over all conditions.
    wait: f64,
}

/// 3 for the strongest guarantee of an object, 2 for no stale reads, 1 for less, 0 for none.
fn strength(object: Object, condition: Condition) -> u8 {
    match condition {
        _ if condition.implies(Condition::strongest(object)) => 3,
        _ if condition.forbids(Anomaly::StaleRead) => 2,
        _ => u8::from(condition > Condition::WrittenValues),
    }
}

/// How many arbitrary nodes may fail without stopping reads or writes.
fn failures(config: &Configuration) -> u16 {
    match &config.system {
        _ if !super::is_counted(config) => (config.n - 1) / 2,
        None => config.n - config.r.max(config.w),
        Some(system) => {
            let survived =
                [&system.reads, &system.writes].map(|rule| rule.resilience().unwrap_or(0));
            survived.into_iter().min().unwrap_or(0) as u16
        }
    }
}

impl Point {
    /// Whether its rounds differ so much that it would tie with a much slower configuration.
    pub(crate) fn is_noisy(&self) -> bool {
        let seen = &self.measured.all;
        let mut medians =
            [&seen.reads, &seen.writes].into_iter().filter_map(|times| times.percentiles()[0]);
        medians.any(|median| median.high - median.value > WIDE * median.value)
    }
}

impl Row {
    /// How many of the modes of a real system are its defaults.
    fn default_modes(&self) -> usize {
        let Some(real) = self.workload.system else { return 0 };
        let facts = real.system.facts();
        let modes = [(facts.reads, real.modes.read), (facts.writes, real.modes.write)];
        modes
            .iter()
            .filter(|(all, own)| all.first().is_some_and(|usual| usual.name == *own))
            .count()
    }

    /// How many arbitrary nodes may fail without stopping reads or writes, by the rule of its system if it has one.
    pub(crate) fn failures(&self) -> u16 {
        let workload = &self.workload;
        let survived = match workload.system {
            Some(real) => {
                real.terms(workload.config.n).and_then(|terms| terms.choice().ok()?.survived())
            }
            None => workload.like.as_ref().and_then(|like| like.survived),
        };
        survived.map_or_else(
            || failures(&workload.config),
            |Survived { reads, writes }| reads.min(writes),
        )
    }

    /// Whether a failover is known to lose acknowledged writes.
    pub(crate) fn loses_writes(&self) -> bool {
        let workload = &self.workload;
        let keeps = match workload.system {
            Some(real) => real
                .terms(workload.config.n)
                .and_then(|terms| keeps_acknowledged(&terms.choice().ok()?.config().ok()?)),
            None => keeps_acknowledged(&workload.config),
        };
        workload.config.n > 1 && keeps == Some(false)
    }

    /// Whether no guarantee for its objects is stronger.
    pub(crate) fn is_strongest(&self, guaranteed: Condition) -> bool {
        strength(self.workload.clients.registers.object, guaranteed) == 3
    }

    /// Whether a guarantee rules out that reads miss acknowledged writes.
    pub(crate) fn is_strong(&self, guaranteed: Condition) -> bool {
        strength(self.workload.clients.registers.object, guaranteed) >= 2
    }
}

impl Results {
    /// The fastest of the configurations with the highest rank; `None` if fewer than two are eligible.
    pub(crate) fn advice(&self, plan: &Benchmark) -> Option<Advice> {
        let all: Vec<Merits> =
            (0..plan.rows.len()).filter_map(|place| self.merits(plan, place)).collect();
        let fastest = |some: &mut dyn Iterator<Item = &Merits>| {
            some.min_by(|one, other| {
                other.capacity.total_cmp(&one.capacity).then(one.wait.total_cmp(&other.wait))
            })
            .copied()
        };
        let best = all.iter().map(|merits| merits.rank).max()?;
        let chosen = fastest(&mut all.iter().filter(|merits| merits.rank == best))?;
        let Merits { place: choice, guaranteed, failures, .. } =
            self.among_ties(plan, chosen, &all);
        let fastest = fastest(&mut all.iter())?.place;
        (all.len() > 1).then_some(Advice { choice, guaranteed, failures, fastest })
    }

    /// On a real system, noise must not choose between equals. Of those that are as good and as fast as this one, returns
    /// the one that tolerates the most failures, has the most default modes, and comes first.
    fn among_ties(&self, plan: &Benchmark, fastest: Merits, all: &[Merits]) -> Merits {
        let is_tied = |other: &Merits| {
            plan.scenarios.iter().all(|scenario| {
                let own = self.of(fastest.place, *scenario)[0];
                let is_sharp = |point: &&Point| {
                    point.row == other.place && !point.is_noisy() && !own.is_noisy()
                };
                self.alike(own).iter().any(is_sharp)
            })
        };
        let equals = all.iter().filter(|other| {
            other.place == fastest.place
                || plan.is_real()
                    && other.rank == fastest.rank
                    && other.capacity >= fastest.capacity
                    && is_tied(other)
        });
        let order = |one: &&Merits| {
            (one.failures, plan.rows[one.place].default_modes(), Reverse(one.place))
        };
        equals.max_by_key(order).copied().unwrap_or(fastest)
    }

    /// The configurations that would rank above the recommended one, if they met the limit on latency.
    pub(crate) fn too_slow(&self, plan: &Benchmark, choice: usize) -> Vec<usize> {
        let ranks = |place: usize| {
            let (meets, tolerates, strength, keeps) = self.merits(plan, place)?.rank;
            Some((meets, (tolerates, strength, keeps)))
        };
        let Some((true, own)) = ranks(choice) else { return Vec::new() };
        (0..plan.rows.len())
            .filter(|place| ranks(*place).is_some_and(|(_, other)| other > own))
            .collect()
    }

    /// The criteria of a configuration; `None` if it violated its guarantee, or if no operation succeeded under some
    /// condition that should have let it.
    fn merits(&self, plan: &Benchmark, place: usize) -> Option<Merits> {
        let is_broken = |point: &Point| {
            point.row == place && point.measured.judgement == Some(Judgement::Broken)
        };
        if self.points.iter().any(is_broken) {
            return None;
        }
        let row = &plan.rows[place];
        let object = row.workload.clients.registers.object;
        let guaranteed = plan.scenarios.iter().map(|scenario| row.guarantee(*scenario));
        let guaranteed = guaranteed.min_by_key(|condition| strength(object, *condition))?;
        let (mut failures, mut wait, mut capacity) = (row.failures(), 0.0, f64::MAX);
        for scenario in &plan.scenarios {
            let points = self.of(place, *scenario);
            let first = points.first()?;
            if first.standing(plan) == Standing::Unavailable {
                (failures, wait) = (0, wait + first.timeout as f64);
            } else {
                wait += first.wait()?;
            }
            // Where operations fail at any rate, no rate is borne.
            if *scenario != Scenario::Partitioned {
                capacity = capacity.min(Capacity::of(&points, plan.objective).rate.unwrap_or(0.0));
            }
        }
        let meets = plan.objective.is_none() || capacity > 0.0;
        Some(Merits {
            place,
            guaranteed,
            failures,
            rank: (meets, failures > 0, strength(object, guaranteed), !row.loses_writes()),
            capacity: if plan.rates.are_several() { capacity } else { 0.0 },
            wait,
        })
    }

    /// The other configurations whose medians do not differ measurably from those of a point: the intervals overlap, for
    /// reads and for writes, in each zone.
    pub(crate) fn alike(&self, point: &Point) -> Vec<&Point> {
        let medians = |point: &Point| -> Vec<_> {
            let all =
                std::iter::once(&point.measured.all).filter(|_| point.measured.zones.is_empty());
            let times =
                all.chain(&point.measured.zones).flat_map(|seen| [&seen.reads, &seen.writes]);
            times.map(|times| times.percentiles()[0]).collect()
        };
        let own = medians(point);
        let is_alike = |other: &&Point| {
            let others = medians(other);
            let agree = |pair: (&Option<Estimate>, &Option<Estimate>)| match pair {
                (Some(one), Some(other)) => one.overlaps(other),
                (one, other) => one == other,
            };
            other.row != point.row
                && own.len() == others.len()
                && own.iter().zip(&others).all(agree)
        };
        let has_intervals = point.measured.runs() > 1 && own.iter().any(Option::is_some);
        self.first(point.scenario).into_iter().filter(is_alike).filter(|_| has_intervals).collect()
    }
}
