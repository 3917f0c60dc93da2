//! Which episodes a campaign and the nights before it have confirmed, and which remain.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use quorate_harness::support::escape::file_name;
use quorate_harness::support::wording::or_list;
use quorate_workload::{Aspect, Workload};
use serde::{Deserialize, Serialize};

use super::super::corpus::Schedules;
use super::table::{ACTIVITIES, GRAMMAR};
use super::{Episodes, OWN_FAULTS};
use crate::torture::Row;

/// An episode that so many runs have not confirmed is no longer preferred, since the system may never have it.
const TRIES_MAX: u64 = 3;

#[derive(Debug, Clone, Copy, Default, Serialize, Deserialize)]
struct Record {
    runs: u64,
    is_confirmed: bool,
}

#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(in crate::torture::real) struct Ledger {
    /// The episodes that the options and the machine of the latest campaign allow; empty if that is not known.
    pub(in crate::torture::real) possible: BTreeSet<String>,
    records: BTreeMap<String, Record>,
    /// The only activities that the user wants tonight, as options name them; empty for all.
    #[serde(skip)]
    chosen: Vec<String>,
}

fn activity_of(episode: &str) -> &str {
    episode.split(", ").next().unwrap_or_default()
}

/// The activities of a campaign that can have these episodes, as far as they are `chosen`.
pub(in crate::torture::real) fn activities_in(
    possible: BTreeSet<String>,
    chosen: &[String],
) -> anyhow::Result<Vec<String>> {
    let mut ledger = Ledger::default().limited_to(chosen);
    ledger.allow(possible, chosen)?;
    let has_episodes = |name: &&str| ledger.possible.iter().any(|one| activity_of(one) == *name);
    let random = Some(GRAMMAR.name).filter(|name| !ledger.is_limited() || ledger.is_chosen(name));
    let names = ACTIVITIES.iter().map(|activity| activity.name).filter(has_episodes);
    Ok(random.into_iter().chain(names).map(str::to_owned).collect())
}

impl Ledger {
    fn record(&self, episode: &str) -> Record {
        self.records.get(episode).copied().unwrap_or_default()
    }

    /// Sets the episodes of a campaign: those that are `possible`, as far as they are of the `chosen` activities.
    pub(in crate::torture::real) fn allow(
        &mut self,
        possible: BTreeSet<String>,
        chosen: &[String],
    ) -> anyhow::Result<()> {
        let mut offered: BTreeSet<String> =
            possible.iter().map(|episode| file_name(activity_of(episode))).collect();
        offered.insert(file_name(GRAMMAR.name));
        if let Some(lacking) = chosen.iter().find(|name| !offered.contains(*name)) {
            anyhow::bail!(
                "--activity {lacking}: this cluster cannot have it on this machine; expected {}",
                or_list(&offered.iter().map(String::as_str).collect::<Vec<_>>())
            );
        }
        self.possible = possible;
        self.possible.retain(|episode| {
            chosen.is_empty() || chosen.contains(&file_name(activity_of(episode)))
        });
        Ok(())
    }

    pub(in crate::torture::real) fn limited_to(self, chosen: &[String]) -> Self {
        Self { chosen: chosen.to_vec(), ..self }
    }

    /// For a run that has the faults of its file, if there are any and the user has chosen no activity.
    pub(in crate::torture::real) fn limited_to_own_faults(self) -> Self {
        let has_any = self.possible.iter().any(|episode| activity_of(episode) == OWN_FAULTS);
        if has_any && !self.is_limited() { self.limited_to(&[file_name(OWN_FAULTS)]) } else { self }
    }

    pub(in crate::torture::real) fn is_limited(&self) -> bool {
        !self.chosen.is_empty()
    }

    pub(super) fn is_chosen(&self, activity: &str) -> bool {
        self.chosen.contains(&file_name(activity))
    }

    /// Whether any run, of this night or an earlier one, has had this activity.
    pub(super) fn has_tried(&self, activity: &str) -> bool {
        self.records.keys().any(|episode| activity_of(episode) == activity)
    }

    pub(super) fn may_have(&self, activity: &str) -> bool {
        self.possible.is_empty()
            || self.possible.iter().any(|episode| activity_of(episode) == activity)
    }

    /// Episodes with a lower rank are tried first.
    pub(super) fn rank(&self, episode: &str) -> (bool, u64) {
        let Record { runs, is_confirmed } = self.record(episode);
        (is_confirmed || runs >= TRIES_MAX, runs)
    }

    /// Whether an activity under a load has an episode that is still to be confirmed.
    pub(super) fn is_open(&self, theme: &str) -> bool {
        self.possible.iter().any(|episode| episode.starts_with(theme) && !self.rank(episode).0)
    }

    pub(in crate::torture::real) fn add(
        &mut self,
        episodes: &Episodes,
        confirmed: &BTreeSet<String>,
    ) {
        self.possible.extend(episodes.possible.iter().cloned());
        let planned: BTreeSet<&String> = episodes.names().collect();
        for name in planned {
            let record = self.records.entry(name.clone()).or_default();
            record.runs = record.runs.saturating_add(1);
            record.is_confirmed |= confirmed.contains(name);
        }
    }

    /// Adds the ledger of a shard or a later night. Both may have begun with the same runs.
    pub(in crate::torture::real) fn merge(&mut self, other: Self) {
        self.possible.extend(other.possible);
        for (name, Record { runs, is_confirmed }) in other.records {
            let record = self.records.entry(name).or_default();
            record.runs = record.runs.max(runs);
            record.is_confirmed |= is_confirmed;
        }
    }
}

/// The episodes of one activity of a workload.
#[derive(Debug, Clone, Default, Serialize)]
pub struct EpisodeCoverage {
    pub workload: String,
    pub activity: String,
    /// In a conclusive run of this campaign.
    pub confirmed: Vec<String>,
    /// Only in earlier nights.
    pub confirmed_earlier: Vec<String>,
    pub remaining: Vec<String>,
}

impl EpisodeCoverage {
    /// Of the campaign in a store.
    pub fn of(store: &Path, workloads: &[Workload], rows: &[Row]) -> anyhow::Result<Vec<Self>> {
        let mut schedules = Schedules::read(store)?;
        let mut all = BTreeMap::new();
        for (place, workload) in workloads
            .iter()
            .enumerate()
            .filter(|(_, workload)| workload.varied.contains(&Aspect::Faults))
        {
            let ledger = &schedules.of(&workload.name).episodes;
            let own = rows
                .iter()
                .filter(|row| row.workload == place)
                .filter_map(|row| row.circumstances.as_ref());
            let confirmed: BTreeSet<String> =
                own.flat_map(|known| known.episodes.iter().cloned()).collect();
            for episode in ledger.possible.union(&confirmed) {
                let activity = activity_of(episode).to_owned();
                let entry = all.entry((place, activity.clone()));
                let coverage = entry.or_insert_with(|| Self {
                    workload: workload.name.clone(),
                    activity,
                    ..Self::default()
                });
                let list = if confirmed.contains(episode) {
                    &mut coverage.confirmed
                } else if ledger.record(episode).is_confirmed {
                    &mut coverage.confirmed_earlier
                } else {
                    &mut coverage.remaining
                };
                list.push(episode.split_once(", ").map_or(&**episode, |(_, rest)| rest).to_owned());
            }
        }
        Ok(all.into_values().collect())
    }
}
