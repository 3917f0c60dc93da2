//! The schedules that are worth varying: those that found something, and those that reached what no other run has.

use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

use anyhow::Result;
use quorate_harness::support::rng::Seed;
use quorate_run::probe::experiments::MeasuredQuorums;
use quorate_run::store::replace;
use quorate_stored::campaign::SCHEDULES as FORMAT;
use rand::RngExt as _;
use rand::seq::IndexedMutRandom as _;
use serde::{Deserialize, Serialize};

use super::coverage::Coverage;
use super::episodes::Ledger;
use crate::damaged::unless_damaged;

const FILE: &str = "schedules.json";
/// The first runs give every activity its turn.
const FRESH_RUNS: u64 = super::episodes::CYCLE;
const KEPT_MAX: usize = 200;
const MUTATIONS_MAX: usize = 8;
/// A new template is new code, whereas a new sequence may only be another order of threads.
const TEMPLATE_WEIGHT: usize = 30;
/// A new finding counts like ten new templates.
const FINDING_WEIGHT: usize = 10 * TEMPLATE_WEIGHT;

/// How to draw a run. It is drawn again for each campaign, so it never has a fault or a setting that today's options exclude.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Recipe {
    /// Counts up from run to run, and chooses the activity.
    pub(super) turn: u64,
    pub(super) seed: Seed,
    pub(super) mutations: Vec<Seed>,
}

impl Recipe {
    pub(super) fn new(turn: u64, seed: Seed) -> Self {
        Self { turn, seed, mutations: Vec::new() }
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Kept {
    recipe: Recipe,
    seconds: u64,
    /// What only this run has reached. The share of such points estimates how much its neighbours have left (Good and Turing).
    rare: Coverage,
    /// Its findings, unless an earlier run had the same.
    found: Vec<String>,
    /// How often it was varied.
    varied: u64,
}

impl Kept {
    fn weight(&self) -> f64 {
        let worth = TEMPLATE_WEIGHT * self.rare.templates.len()
            + self.rare.sequences.len()
            + FINDING_WEIGHT * usize::from(!self.found.is_empty());
        worth as f64 / (self.seconds.max(1) as f64 * (self.varied as f64 + 1.0))
    }
}

/// What the runs of one workload have reached.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(super) struct Corpus {
    runs: u64,
    pub(super) seen: Coverage,
    kept: Vec<Kept>,
    /// Version 1 has none.
    #[serde(default)]
    pub(super) episodes: Ledger,
    /// The latest sizes that a probe has measured and passed with. Versions 1 and 2 have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) quorums: Option<KnownQuorums>,
    /// By experiment of the probe, when it last ended, in seconds since 1970. Versions 1 to 3 have none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) probed: BTreeMap<String, u64>,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct KnownQuorums {
    /// A digest of the build and the settings for which they hold.
    pub(super) build: String,
    pub(super) sizes: MeasuredQuorums,
    /// When they were measured, in seconds since 1970.
    pub(super) at: u64,
}

impl Corpus {
    /// Adds a run, with its recipe if that may be varied.
    pub(super) fn add(
        &mut self,
        recipe: Option<Recipe>,
        took: Duration,
        mut reached: Coverage,
        found: &[String],
    ) {
        self.runs += 1;
        self.kept.iter_mut().for_each(|kept| kept.rare.remove(&reached));
        reached.remove(&self.seen);
        self.seen.add(&reached);
        let found = if self.kept.iter().any(|kept| kept.found == found) {
            Vec::new()
        } else {
            found.to_vec()
        };
        if let Some(recipe) = recipe.filter(|it| it.mutations.len() < MUTATIONS_MAX) {
            self.keep(Kept { recipe, seconds: took.as_secs(), rare: reached, found, varied: 0 });
        }
    }

    fn keep(&mut self, new: Kept) {
        match self.kept.iter_mut().find(|kept| kept.recipe == new.recipe) {
            // A weight only falls, so the lower one is the later one.
            Some(old) if new.weight() < old.weight() => *old = new,
            Some(_) => {}
            None => self.kept.push(new),
        }
        self.kept.sort_by(|one, other| other.weight().total_cmp(&one.weight()));
        self.kept.truncate(KEPT_MAX);
    }

    /// A variation of a kept schedule, for half of all seeds.
    pub(super) fn vary(&mut self, seed: Seed) -> Option<Recipe> {
        let rng = &mut seed.fork("steering");
        if self.runs < FRESH_RUNS || rng.random() {
            return None;
        }
        let parent = self.kept.choose_weighted_mut(rng, |kept| kept.weight().powi(2)).ok()?;
        parent.varied += 1;
        let mut recipe = parent.recipe.clone();
        recipe.mutations.push(seed);
        Some(recipe)
    }
}

/// The corpus of each workload of a store or an archive.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Schedules {
    version: u32,
    workloads: BTreeMap<String, Corpus>,
}

impl Schedules {
    pub(super) fn read(dir: &Path) -> Result<Self> {
        let path = dir.join(FILE);
        if !path.exists() {
            return Ok(Self::default());
        }
        Ok(unless_damaged(FORMAT.read(&path), "the search for schedules begins anew")?
            .unwrap_or_default())
    }

    pub(super) fn save(&mut self, dir: &Path) -> Result<()> {
        self.version = FORMAT.version;
        replace(&dir.join(FILE), |out| Ok(serde_json::to_writer(out, self)?))
    }

    pub(super) fn ledger_of(&self, workload: &str) -> Ledger {
        self.workloads.get(workload).map_or_default(|corpus| corpus.episodes.clone())
    }

    pub(super) fn of(&mut self, workload: &str) -> &mut Corpus {
        self.workloads.entry(workload.to_owned()).or_default()
    }
}

/// Adds the schedules of one store or archive to those of another.
pub fn pass_on_schedules(from: &Path, to: &Path) -> Result<()> {
    let new = Schedules::read(from)?.workloads;
    if new.is_empty() {
        return Ok(());
    }
    let mut all = Schedules::read(to)?;
    for (workload, new) in new {
        let corpus = all.of(&workload);
        corpus.runs = corpus.runs.max(new.runs);
        corpus.seen.add(&new.seen);
        corpus.episodes.merge(new.episodes);
        corpus.quorums =
            corpus.quorums.take().into_iter().chain(new.quorums).max_by_key(|known| known.at);
        for (experiment, at) in new.probed {
            let latest = corpus.probed.entry(experiment).or_default();
            *latest = at.max(*latest);
        }
        new.kept.into_iter().for_each(|kept| corpus.keep(kept));
    }
    all.save(to)
}

#[cfg(test)]
mod tests {

    use std::collections::BTreeSet;

    use super::*;

    #[test]
    fn the_next_night_varies_only_what_was_rare_or_found_something_first() {
        let [night, archive, next] = [(); 3].map(|()| tempfile::tempdir().unwrap());
        let mut schedules = Schedules::default();
        for turn in 0..FRESH_RUNS {
            assert_eq!(schedules.of("w").vary(Seed(turn)), None);
            let templates = [0, u32::from(turn == 3), 2 * u32::from([5, 6].contains(&turn))].into();
            let found = Vec::from_iter([8, 9].contains(&turn).then(|| "lost-write".to_owned()));
            schedules.of("w").add(
                Some(Recipe::new(turn, Seed(turn))),
                Duration::ZERO,
                Coverage { templates, ..Coverage::default() },
                &found,
            );
        }
        schedules.save(night.path()).unwrap();
        for (from, to) in [(&night, &archive), (&night, &archive), (&archive, &next)] {
            pass_on_schedules(from.path(), to.path()).unwrap();
        }
        let mut schedules = Schedules::read(next.path()).unwrap();
        let parents: BTreeSet<u64> =
            (0..200).filter_map(|seed| Some(schedules.of("w").vary(Seed(seed))?.turn)).collect();
        assert_eq!((parents, schedules.of("w").kept.len() as u64), ([3, 8].into(), FRESH_RUNS));
    }
}
