//! Recommends settings of a database: the cheapest that meet requirements.
//!
//! Theory decides what each configuration guarantees, and the system's rule which failures it survives. Simulated runs measure latency and
//! staleness, and test the guarantee under faults.

use std::cmp::Reverse;

use quorate_checker::Anomaly;
use quorate_harness::compat::release::{Release, before_0_2};
use quorate_harness::promise::{Condition, Hazards, Promise, Survived};
use quorate_harness::protocol::{Configuration, Durability};
use quorate_harness::support::sort::StableSort as _;
use quorate_harness::support::sorted::SortedSet;
use quorate_harness::support::statistics::Estimate;
use quorate_harness::support::time::Nanos;
use quorate_harness::updated;
use quorate_knowledge::cluster::{Dataset, Deployment};
use quorate_knowledge::databases::settings::{DatabaseConfig, DatabaseSettings};
use quorate_knowledge::explain::{self, Answer, Options, Question};
use quorate_knowledge::guarantee::Missed;
use quorate_knowledge::topology::Domain;

use super::compare::{Cell, ClientStats, Comparison, ComparisonPlan, FaultScenario};
use super::ranking::{self, Entry, Safety};
use crate::judge::{Headline, Judgement};

/// What settings must achieve.
#[derive(Debug, Clone, Copy)]
pub struct Requirements {
    /// The weakest acceptable guarantee.
    pub condition: Condition,
    /// Whether acknowledged writes must survive every failover and the loss of any one disk, and with `data_centre` also
    /// that of any one data centre.
    pub durability: bool,
    /// How many arbitrary nodes may fail without stopping reads or writes.
    pub failures: u16,
    /// Whether reads and writes must go on without any one data centre.
    pub data_centre: bool,
    /// The maximum latency of reads, and of writes, in nanoseconds.
    pub latency: Option<Nanos>,
    /// The share of reads, and of writes, that this latency applies to.
    pub quantile: f64,
    /// The maximum share of stale reads while there are no faults.
    pub staleness: Option<f64>,
    /// The share of reads among all operations, which determines the mean latency.
    pub reads: f64,
}

/// Settings, and what theory says about them.
#[derive(Debug, Clone)]
pub struct Candidate {
    /// The settings.
    pub config: DatabaseConfig,
    /// The settings as users of the system write them.
    pub settings: String,
    /// Caveats about the settings.
    pub remarks: Vec<&'static str>,
    /// The settings as options of the command line.
    pub arguments: Vec<String>,
    /// The guarantee.
    pub promise: Promise,
    /// How many failures reads and writes survive; `None` if there are too many quorums to compute this.
    pub survived: Option<Survived>,
    /// The requirements that they miss in theory.
    pub missed: Vec<Missed>,
}

/// The measurements of a candidate.
#[derive(Debug, Clone)]
pub struct Ranked {
    /// The index of the candidate.
    pub candidate: usize,
    /// The latency of reads at the required quantile, in nanoseconds; `None` if none succeeded.
    pub reads: Option<Nanos>,
    /// The latency of writes.
    pub writes: Option<Nanos>,
    /// The mean latency of an operation, in nanoseconds, with the required share of reads.
    pub mean: Option<f64>,
    /// The share of stale reads while there are no faults; `None` if there are no reads.
    pub staleness: Option<f64>,
    /// All requirements that the settings miss.
    pub missed: Vec<Missed>,
}

/// All settings that differ in what they mean for the cluster. Those in `config` are fixed. With a data centre in `zone`,
/// all clients are there, and the guarantee is that for them.
///
/// # Errors
/// If `config` are invalid.
pub fn candidates(
    config: &DatabaseConfig,
    requirements: &Requirements,
    hazards: Hazards,
    zone: Option<&str>,
) -> Result<Vec<Candidate>, String> {
    let deployment = Options::from(config).deployment()?;
    let zones = Vec::from_iter(requirements.data_centre.then_some(Domain::Region));
    let required = explain::Requirements::new(
        Some(requirements.condition),
        requirements.durability,
        requirements.failures,
        zones,
    );
    let question =
        updated!(Question { hazards, clients_in: zone.map(str::to_owned), ..Question::default() });
    candidates_of(&deployment, &deployment.only_dataset()?, &required, &question)
}

/// Like [`candidates`], for a dataset of a deployment, whose own settings are fixed.
///
/// # Errors
/// If the system rejects these, whatever the others are.
pub fn candidates_of(
    deployment: &Deployment,
    dataset: &Dataset,
    requirements: &explain::Requirements,
    question: &Question,
) -> Result<Vec<Candidate>, String> {
    let config = deployment.config(dataset)?;
    let usual = config.choice()?;
    let resolved = dataset
        .settings
        .iter()
        .map(|(name, text)| usual.system.resolve(name, text, usual.n(), &dataset.settings));
    let given: Vec<&str> = resolved
        .flatten()
        .flatten()
        .map(|(index, _)| usual.system.settings[index].option)
        .collect();
    let mut variations = usual.variations(|setting| !given.contains(&setting.option));
    if Release::asked() > Release::Fifth {
        variations.retain(|choice| !(usual.system.behaviour.is_dominated)(choice, &given));
    }
    variations.stable_sort_by_key(|choice: &DatabaseSettings<'_>| {
        usual.values.iter().zip(&choice.values).filter(|(usual, other)| usual != other).count()
    });
    let (mut tried, mut distinct, mut candidates) = (Vec::new(), Vec::new(), Vec::new());
    for choice in variations {
        let (Ok(model), Ok(config)) = (choice.model(), choice.config()) else { continue };
        // Of several settings that are otherwise equal, the one with the fewest changes remains.
        let behaviour = (config.clone(), model.differences, choice.survived());
        if tried.contains(&behaviour) {
            continue;
        }
        tried.push(behaviour);
        let Ok(answer) = deployment.answer(dataset, &choice, question) else { continue };
        let unmet = requirements.unmet(&answer).into_iter();
        let missed: SortedSet<Missed> = unmet.map(|unmet| unmet.requirement.into()).collect();
        // When replicas sync is a detail, unless the guarantee depends on it.
        let config = Configuration { durability: Durability::SyncBeforeAck, ..config };
        let result = (config, answer.guarantee.promise.condition, missed.clone());
        if !distinct.contains(&result) {
            distinct.push(result);
            candidates.extend(Candidate::of(&answer, missed.into_iter().collect()));
        }
    }
    if candidates.is_empty() {
        deployment.answer(dataset, &usual, question)?;
    }
    Ok(candidates)
}

impl Candidate {
    /// Why the simulator's times are not those of these settings, as a clause.
    #[doc(hidden)]
    pub fn untimed(&self) -> Option<&'static str> {
        self.config.choice().ok()?.untimed(false)
    }

    fn safety(&self) -> Safety {
        let (condition, failures) =
            (self.promise.condition, self.survived.map_or(0, |it| it.reads.min(it.writes)));
        let unknown = Safety {
            condition,
            is_durable: false,
            copies: 0,
            is_synced: false,
            failures,
            is_fresh: true,
        };
        Safety { condition, failures, ..Safety::of_settings(&self.config).unwrap_or(unknown) }
    }

    /// The settings of an answer, which miss these requirements.
    #[doc(hidden)]
    pub fn of(Answer { guarantee, tolerance, .. }: &Answer, missed: Vec<Missed>) -> Option<Self> {
        let (choice, (reads, writes)) = (guarantee.config.choice().ok()?, tolerance.survived());
        Some(Self {
            config: guarantee.config.clone(),
            settings: choice.settings(),
            remarks: guarantee.remarks.clone(),
            arguments: choice.arguments(),
            promise: guarantee.promise.clone(),
            survived: Some(Survived { reads: reads as u16, writes: writes as u16 }),
            missed,
        })
    }
}

/// Ranks candidates by a comparison of their clusters, which must have the same order: first those that meet all
/// requirements, then those that miss fewer, and the fastest first, unless safer settings are as fast within the noise.
/// Only clients in `zone` count, if it is given.
pub fn rank(
    candidates: &[Candidate],
    plan: &ComparisonPlan,
    comparison: &Comparison,
    requirements: &Requirements,
    zone: Option<&str>,
) -> Vec<Ranked> {
    let rank = |(place, candidate): (usize, &Candidate)| {
        let cells = || comparison.cells.iter().filter(|cell| cell.candidate == place);
        let healthy = cells().find(|cell| cell.condition == FaultScenario::Healthy);
        let stats = healthy.map(|cell| clients(plan, cell, zone));
        let at = |share| {
            let times = stats.map(|stats| (&stats.reads, &stats.writes));
            times.map_or((None, None), |(reads, writes)| {
                (reads.quantile(share), writes.quantile(share))
            })
        };
        let (reads, writes) = at(requirements.quantile);
        let mean = stats.and_then(|stats| {
            // All else being equal, the other operations count, too.
            let share = requirements.reads.clamp(0.001, 0.999);
            Some(stats.reads.mean()? * share + stats.writes.mean()? * (1.0 - share))
        });
        let is_fresh = candidate.promise.condition.forbids(Anomaly::StaleRead);
        let measured = || stats.and_then(|stats| Some(stats.stale()?.value));
        let staleness = if is_fresh { Some(0.0) } else { measured() };
        let is_slow = |time: Option<Nanos>| {
            requirements.latency.is_some_and(|limit| time.is_none_or(|time| time > limit))
        };
        // As in `compare`, a limit is only met by the upper bound.
        let most = |share: f64| match stats {
            Some(stats) if !is_fresh && !before_0_2() => {
                Estimate::share(stats.ages.count(), stats.reads.count()).high.max(share)
            }
            _ => share,
        };
        let is_stale = requirements
            .staleness
            .is_some_and(|limit| staleness.is_none_or(|share| most(share) > limit));
        let mut missed = candidate.missed.clone();
        // Then theory is wrong, or the model of the system.
        if cells().any(|cell| cell.measured.judgement == Some(Judgement::Broken)) {
            missed.push(Missed::Consistency);
        }
        // The figures of other settings cannot show that these meet a limit.
        if candidate.untimed().is_some() {
            missed.extend(requirements.latency.map(|_| Missed::Latency));
            missed.extend(requirements.staleness.filter(|_| !is_fresh).map(|_| Missed::Staleness));
        }
        missed.extend((is_slow(reads) || is_slow(writes)).then_some(Missed::Latency));
        missed.extend(is_stale.then_some(Missed::Staleness));
        missed.stable_sort();
        missed.dedup();
        Ranked { candidate: place, reads, writes, mean, staleness, missed }
    };
    let mut ranked: Vec<Ranked> = candidates.iter().enumerate().map(rank).collect();
    if before_0_2() {
        sort_by_mean(&mut ranked, candidates);
        return ranked;
    }
    let entry = |(one, candidate): (&Ranked, &Candidate)| {
        let is_own = |cell: &&Cell| {
            cell.candidate == one.candidate && cell.condition == FaultScenario::Healthy
        };
        let zone = plan.zones[one.candidate].iter().position(|it| Some(it.name.as_str()) == zone);
        let cell = comparison
            .cells
            .iter()
            .find(is_own)
            .filter(|_| one.mean.is_some() && candidate.untimed().is_none());
        Entry {
            missed: one.missed.clone(),
            is_ruled_out: false,
            safety: Safety { is_fresh: one.staleness == Some(0.0), ..candidate.safety() },
            changes: candidate.arguments.len(),
            capacity: 0.0,
            wait: cell.and_then(|cell| {
                cell.measured.typical_wait(zone, requirements.reads, cell.timeout, true)
            }),
        }
    };
    let entries: Vec<Entry> = ranked.iter().zip(candidates).map(entry).collect();
    ranking::order(&entries).into_iter().map(|place| ranked[place].clone()).collect()
}

/// The order of releases before 0.2.0, in which any gain in the mean latency counts.
fn sort_by_mean(ranked: &mut [Ranked], candidates: &[Candidate]) {
    let mean = |one: &Ranked| one.mean.unwrap_or(f64::INFINITY);
    // Of those that miss something, the nearest come first.
    let nearest = |one: &Ranked| {
        let Candidate { promise, survived, .. } = &candidates[one.candidate];
        let is_weak = one.missed.contains(&Missed::Consistency);
        let least = survived.map(|survived| survived.reads.min(survived.writes));
        (
            Reverse(is_weak.then_some(promise.condition)),
            Reverse(least.filter(|_| one.missed.contains(&Missed::Failures))),
            is_weak && one.staleness != Some(0.0),
        )
    };
    ranked.stable_sort_by(|one, other| {
        let missed = one.missed.len().cmp(&other.missed.len());
        missed.then(nearest(one).cmp(&nearest(other))).then(mean(one).total_cmp(&mean(other)))
    });
}

/// The measurements of the clients in a zone, or of all.
fn clients<'c>(plan: &ComparisonPlan, cell: &'c Cell, zone: Option<&str>) -> &'c ClientStats {
    let zones = &plan.zones[cell.candidate];
    let place = zones.iter().position(|one| Some(one.name.as_str()) == zone);
    place.and_then(|place| cell.measured.zones.get(place)).unwrap_or(&cell.measured.all)
}

/// A recommendation and its evidence.
#[derive(Debug, Clone, Copy)]
pub struct Recommendation<'r> {
    /// The name of the system.
    pub system: &'r str,
    /// What was required.
    pub requirements: &'r Requirements,
    /// The settings that were simulated.
    pub candidates: &'r [Candidate],
    /// The number of settings that miss more requirements, or were slower in a first simulation.
    pub others: usize,
    /// The candidates in order of preference.
    pub ranked: &'r [Ranked],
    /// What was simulated.
    pub plan: &'r ComparisonPlan,
    /// The result of the simulation.
    pub comparison: &'r Comparison,
}

impl Recommendation<'_> {
    /// The best candidate, if it meets all requirements.
    pub fn best(&self) -> Option<(&Candidate, &Ranked)> {
        let is_best = |first: &&Ranked| first.missed.is_empty() && first.mean.is_some();
        let first = self.ranked.first().filter(is_best)?;
        Some((&self.candidates[first.candidate], first))
    }

    /// The recommended settings, or that there are none.
    #[expect(clippy::disallowed_methods, reason = "a recommendation is no test")]
    pub fn headline(&self) -> Headline {
        if self.comparison.is_interrupted || self.comparison.rounds == 0 {
            return Headline::inconclusive("stopped before the simulation was complete");
        }
        match self.best() {
            Some((best, _)) => Headline::holds(format!("Recommended: {}", named(best))),
            None => {
                let text = format!("No settings of {} meet all requirements", self.system);
                Headline::violated(text, false)
            }
        }
    }
}

/// The settings, or that there is nothing to set.
pub fn named(candidate: &Candidate) -> &str {
    if candidate.settings.is_empty() { "the default settings" } else { &candidate.settings }
}
