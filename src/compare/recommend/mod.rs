//! Recommends settings of a database: the cheapest that meet requirements.
//!
//! Theory decides what each configuration guarantees, and the system's rule which failures it survives. Simulated runs measure latency and
//! staleness, and test the guarantee under faults.

mod standing;

use std::collections::BTreeSet;

use quorate_databases::cluster::{Dataset, Deployment};
use quorate_databases::settings::{
    DatabaseConfig, DatabaseSetting, DatabaseSettings, SafeSetting, Value,
};
use quorate_harness::promise::{Promise, Survived};
use quorate_harness::protocol::{Configuration, Durability};
use quorate_harness::support::time::Nanos;
use quorate_run::judge::Headline;
use quorate_workload::guarantee::{
    Answer, LatencyLimit, Missed, Question, Requirements, answer_for,
};
use quorate_workload::{configuration_of, variations_of};

use super::outages::Judged;
use super::ranking::{self, Copies, Doubt, Entry, Safety};
use super::verdict::with_leader;
use super::{Benchmark, Results};

pub use self::standing::{Contest, Standing};

/// What settings must achieve.
#[derive(Debug, Clone)]
pub struct Goal {
    /// What follows from the settings.
    pub theory: Requirements,
    pub latency: Option<LatencyLimit>,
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
    /// The place of the leader and the node there, if that is chosen, too.
    pub leader: Option<(String, usize)>,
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
    /// What their column in the table of outages shows, if they have one.
    pub judged: Vec<Judged>,
}

/// All settings that differ in what they mean for the cluster. Those of the dataset are fixed.
///
/// # Errors
/// If the system rejects these, whatever the others are.
pub fn candidates_of(
    deployment: &Deployment,
    dataset: &Dataset,
    requirements: &Requirements,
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
    let mut variations = variations_of(&usual, |setting| !given.contains(&setting.option));
    variations.retain(|choice| !(usual.system.behaviour.is_dominated)(choice, &given));
    variations.sort_by_key(|choice: &DatabaseSettings<'_>| {
        usual.values.iter().zip(&choice.values).filter(|(usual, other)| usual != other).count()
    });
    let (mut tried, mut distinct, mut candidates) = (Vec::new(), Vec::new(), Vec::new());
    for choice in variations {
        let (Ok(model), Ok(config)) = (choice.model(), configuration_of(&choice)) else { continue };
        // Of several settings that are otherwise equal, the one with the fewest changes remains.
        let behaviour =
            (config.clone(), model.differences, choice.survived(), choice.untimed(false));
        if tried.contains(&behaviour) {
            continue;
        }
        tried.push(behaviour);
        let Ok(answer) = answer_for(deployment, dataset, &choice, question) else { continue };
        let unmet = requirements.unmet(&answer).into_iter();
        let missed: BTreeSet<Missed> = unmet.map(|unmet| unmet.requirement.into()).collect();
        // When replicas sync is a detail, unless the guarantee depends on it, or a level of reads or writes decides it.
        let is_level = |setting: &DatabaseSetting| matches!(setting.option, "read" | "write");
        let own = choice.system.settings.iter().zip(&choice.values);
        let levels: Vec<Value> =
            own.filter(|(it, _)| is_level(it)).map(|(_, value)| *value).collect();
        let (sync, safety) = (config.durability, Safety { is_synced: true, ..Safety::of(&answer) });
        let config = Configuration { durability: Durability::SyncBeforeAck, ..config };
        let result = (config, safety, choice.untimed(false), missed.clone());
        let is_same = |(other, its_levels, its_sync): &(_, Vec<Value>, Durability)| {
            *other == result && (*its_levels == levels || *its_sync == sync)
        };
        if !distinct.iter().any(is_same) {
            distinct.push((result, levels, sync));
            candidates.extend(Candidate::of(&answer, missed.into_iter().collect()));
        }
    }
    if candidates.is_empty() {
        answer_for(deployment, dataset, &usual, question)?;
    }
    Ok(candidates)
}

impl Candidate {
    /// The settings, or that there is nothing to set.
    pub fn name(&self) -> String {
        let settings = match self.config.choice().ok().and_then(|choice| choice.plain_store()) {
            Some(store) => store.quorums(),
            None => self.settings.clone(),
        };
        with_leader(
            (&settings, "the default settings"),
            self.leader.as_ref().map(|(place, _)| &**place),
        )
    }

    /// The same with the leader on a node in this place.
    #[must_use]
    pub fn led_by(mut self, (place, node): (String, usize)) -> Self {
        self.arguments.extend(["--leader-in".to_owned(), place.clone()]);
        Self { leader: Some((place, node)), ..self }
    }

    /// What the vendor says of these settings, if they are the usual safe ones of a database with several replicas.
    pub fn as_safe_setting(&self) -> Option<SafeSetting> {
        let own =
            self.config.choice().ok().filter(|own| own.plain_store().is_none() && own.n() > 1)?;
        let is_same = own.usual_safe_setting()?.choice().ok()?.values == own.values;
        own.system.behaviour.safe.filter(|_| is_same)
    }

    /// Why the simulator's times are not those of these settings, as a clause.
    pub fn untimed(&self) -> Option<&'static str> {
        self.config.choice().ok()?.untimed(false)
    }

    pub fn safety(&self) -> Safety {
        let (condition, failures) =
            (self.promise.condition, self.survived.map_or(0, |it| it.reads.min(it.writes)));
        let copies = Copies::of(0, 1);
        let unknown = Safety {
            condition,
            needs_no_clocks: false,
            is_durable: false,
            copies,
            is_synced: false,
            failures,
        };
        Safety { condition, failures, ..Safety::of_settings(&self.config).unwrap_or(unknown) }
    }

    /// The settings of an answer, which miss these requirements.
    pub fn of(Answer { guarantee, tolerance, .. }: &Answer, missed: Vec<Missed>) -> Option<Self> {
        let (choice, (reads, writes)) = (guarantee.config.choice().ok()?, tolerance.survived());
        Some(Self {
            config: guarantee.config.clone(),
            settings: choice.settings_to_apply(),
            remarks: guarantee.remarks.clone(),
            arguments: choice.arguments(),
            promise: guarantee.promise.clone(),
            survived: Some(Survived { reads: reads as u16, writes: writes as u16 }),
            missed,
            leader: None,
        })
    }
}

/// A recommendation and its evidence.
#[derive(Debug, Clone, Copy)]
pub struct Recommendation<'r> {
    /// The name of the system.
    pub system: &'r str,
    /// What was required.
    pub requirements: &'r Goal,
    /// The settings that were simulated.
    pub candidates: &'r [Candidate],
    /// The number of settings that miss more requirements, or were slower in a first simulation.
    pub others: usize,
    /// The candidates in order of preference.
    pub ranked: &'r [Ranked],
    /// What was simulated.
    pub plan: &'r Benchmark,
    /// The result of the simulation.
    pub results: &'r Results,
}

impl<'r> Recommendation<'r> {
    /// For the clients in a zone, or for all.
    pub fn contest(&self, zone: Option<&'r str>) -> Contest<'r> {
        Contest {
            candidates: self.candidates,
            plan: self.plan,
            requirements: self.requirements,
            zone,
        }
    }

    /// The headline, unless an unknown among these standings leaves the answer open.
    pub fn headline_with(&self, standings: &[Standing]) -> Headline {
        let entries: Vec<Entry> = standings.iter().map(|it| it.entry.clone()).collect();
        let doubt = ranking::doubt(&entries).filter(|doubt| doubt.leaves_open());
        let name = |place: usize| self.candidates[place].name();
        match doubt.filter(|_| !self.results.is_interrupted) {
            Some(Doubt::Requirement(place, missed)) => Headline::inconclusive(format!(
                "{} may meet the requirements: {}",
                name(place),
                standings[place].uncertainty(missed)
            )),
            Some(Doubt::Speed { first, faster, .. }) => Headline::inconclusive(format!(
                "{} seems much faster than {}, but their latencies vary too much",
                name(faster),
                name(first)
            )),
            None => self.headline(),
        }
    }

    /// The best candidate, if it meets all requirements.
    pub fn best(&self) -> Option<(&Candidate, &Ranked)> {
        let is_best = |first: &&Ranked| first.missed.is_empty() && first.mean.is_some();
        let first = self.ranked.first().filter(is_best)?;
        Some((&self.candidates[first.candidate], first))
    }

    /// The recommended settings, or that there are none.
    #[expect(clippy::disallowed_methods, reason = "a recommendation is no test")]
    pub(crate) fn headline(&self) -> Headline {
        if self.results.is_interrupted || self.results.rounds == 0 {
            return Headline::inconclusive("stopped before the simulation was complete");
        }
        match self.best() {
            Some((best, _)) => Headline::holds(format!("Recommended: {}", best.name())),
            None => {
                let text = format!("No settings of {} meet all requirements", self.system);
                Headline::violated(text, false)
            }
        }
    }
}
