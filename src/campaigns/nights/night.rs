//! The summary of a campaign: what it has tested, its findings and its changes.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use anyhow::{Error, Result};
use quorate_checker::Cancel;
use quorate_run::answer::Facts;
use quorate_run::judge::Headline;
use quorate_run::probe::experiments::MeasuredQuorums;
use quorate_run::store::{date, now};
use quorate_stored::night::SUMMARY as FORMAT;
use quorate_workload::Workload;
use serde::{Deserialize, Serialize};

use super::examine::{Effort, Observed, examine};
use super::status::{compare, identify};
use super::{
    About, Change, FINDINGS, Finding, Known, Profile, Regression, Regressions, Saved, Status,
    changes, remove, sightings, write_json,
};
use crate::damaged::unless_damaged;
use crate::torture::real::{ISSUE, add_reproduction};
use crate::torture::{
    CampaignManifest, Distribution, FLOOD, Metric, Row, StoredRows, Tally, failures, read_manifest,
    read_workloads,
};

/// The file with the summary, in the store of a campaign that has ended.
pub(crate) const SUMMARY: &str = "summary.json";

/// A campaign, as far as it has run.
#[derive(Debug)]
pub struct Campaign {
    pub dir: PathBuf,
    pub manifest: CampaignManifest,
    pub workloads: Vec<Workload>,
    pub tally: Tally,
    /// The runs that failed.
    pub failed: Vec<Row>,
    /// Why it is incomplete, as a clause.
    pub missing: Option<String>,
}

/// What is known before a campaign.
#[derive(Debug, Default)]
pub struct Memory {
    /// The nights before it, in order.
    pub earlier: Vec<Night>,
    pub known: Option<Known>,
    /// Whether it is a night of an archive, even if the first.
    pub has_archive: bool,
    /// Whether a change for the worse fails the night.
    pub fails_if_worse: bool,
    /// By identifier, the faults of each saved finding that has a runbook. Earlier releases did not name them.
    pub faults_of_runbooks: BTreeMap<String, BTreeSet<String>>,
}

/// The summary of a campaign.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub struct Night {
    version: u32,
    pub about: About,
    pub headline: Headline,
    /// Why it is incomplete, as a clause.
    pub missing: Option<String>,
    /// Whether a later job has concluded it.
    pub(crate) was_killed: bool,
    /// Whether it was stored before its findings were shrunk and identified. Its job, or else the next one, replaces it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub(super) is_preliminary: bool,
    /// Whether it was compared with the nights of an archive, even if there were none.
    #[serde(default)]
    pub is_in_archive: bool,
    /// Whether the command that reports it has run nothing.
    #[serde(skip)]
    pub is_repeated: bool,
    /// The number of behaviours that it covered.
    pub covered: u64,
    pub workloads: Vec<OfWorkload>,
    /// The most urgent first.
    pub findings: Vec<Finding>,
    pub regressions: Vec<Regression>,
    /// How it differs from earlier nights, the worst first.
    #[serde(default)]
    pub changes: Vec<Change>,
    /// The anomalies that its guarantees allow: the number of runs with each `workload.anomaly`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub allowed: BTreeMap<String, u64>,
    /// The facts of its answer that only its runs can tell, such as its episodes.
    #[serde(default, skip_serializing_if = "Facts::is_empty")]
    pub facts: Facts,
}

impl Night {
    /// Whether its findings have their final names.
    pub fn has_final_names(&self) -> bool {
        !self.is_preliminary
            && (self.missing.is_none() || self.seen().all(|finding| !finding.is_provisional))
    }
}

/// The runs of one workload in a night.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct OfWorkload {
    pub name: String,
    /// The version of a real system, or a digest of a program.
    pub software: Option<String>,
    pub runs: u64,
    pub inconclusive: u64,
    pub failed: u64,
    /// The name of its guarantee; `None` if each run has its own, or if that was not recorded.
    pub guarantee: Option<String>,
    /// The number of conclusive runs with each kind of fault.
    #[serde(default)]
    pub faults: BTreeMap<String, u64>,
    /// How often its conclusive runs have reached each line of `must_reach`.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub reached: BTreeMap<String, u64>,
    pub headline: Headline,
    /// The remaining fields are missing before version 4.
    pub profile: Option<Profile>,
    pub(super) quorums: Option<MeasuredQuorums>,
    #[serde(default)]
    pub impact: BTreeMap<Metric, Distribution>,
    /// When its last night before this one started.
    pub previous_night: Option<String>,
}

impl OfWorkload {
    /// The name of the strongest guarantee that its runs can have, if that was recorded.
    pub fn strongest_guarantee(&self) -> Option<&str> {
        self.profile.as_ref().map(|profile| &*profile.guarantee).or(self.guarantee.as_deref())
    }
}

/// A night with the evidence of its findings.
#[derive(Debug)]
pub struct Concluded {
    pub night: Night,
    /// Whether its findings were compared with anything.
    pub remembers: bool,
    pub(super) observed: Vec<Observed>,
}

impl Memory {
    pub(super) fn is_known(&self, id: &str) -> bool {
        self.known.as_ref().is_some_and(|known| known.0.contains_key(id))
    }

    /// Whether a release may have given this identifier that named all faults of a run, but none of a runbook.
    pub(super) fn may_have_former_name(&self, id: &str) -> bool {
        let first = self.earlier.iter().find(|night| night.seen().any(|finding| finding.id == id));
        first.is_none_or(|night| night.version < 4)
    }

    /// Why the next night cannot pass, if a killed one before it has failures that no job could report.
    pub(super) fn unreported_failures(&self) -> Option<String> {
        let mut killed = self.earlier.iter().rev().take_while(|night| night.was_killed);
        let Night { about, missing, .. } = killed.find(|night| night.has_unexamined_failures())?;
        let (day, why) = (about.day(), missing.as_deref().unwrap_or_default());
        Some(format!("the stopped night of {day} has failed runs that cannot be examined: {why}"))
    }
}

impl Campaign {
    /// Reads a store. `missing` is known from its parameters alone.
    pub(crate) fn read(dir: &Path) -> Result<Self> {
        let manifest = read_manifest(dir)?;
        let (workloads, stored) = (read_workloads(dir, &manifest)?, StoredRows::read(dir)?);
        let (lost, rows) = (stored.lost(), stored.rows);
        let tally = Tally::of(&workloads, &rows);
        let missing = lost
            .or_else(|| manifest.missing_shards())
            .or_else(|| manifest.missing_runs(&tally, None));
        Ok(Self {
            dir: dir.to_owned(),
            manifest,
            workloads,
            tally,
            failed: failures(rows),
            missing,
        })
    }

    fn allowed(&self) -> BTreeMap<String, u64> {
        let groups = self.tally.groups.iter().filter(|it| !it.is_failure && it.finding != FLOOD);
        groups.map(|it| (format!("{}.{}", it.workload, it.finding), it.count)).collect()
    }

    fn of_workload(&self, index: usize, profile: Option<Profile>) -> OfWorkload {
        let (workload, reach) = (&self.workloads[index], &self.tally.reach[index]);
        let inconclusive =
            self.tally.inconclusive.iter().filter(|alike| alike.workload_index == index);
        OfWorkload {
            name: workload.name.clone(),
            software: self.manifest.workloads[index].software.clone(),
            runs: self.tally.runs_of(index),
            inconclusive: inconclusive.map(|alike| alike.count).sum(),
            failed: self.failed.iter().filter(|row| row.workload == index).count() as u64,
            guarantee: workload
                .varied
                .is_empty()
                .then(|| workload.promise().condition.name().to_owned()),
            faults: reach.by_fault.clone(),
            reached: reach.reached.clone(),
            headline: self.tally.workload_headline(&self.workloads, index, self.missing.as_deref()),
            profile,
            quorums: reach.quorums,
            impact: reach.impact.clone(),
            previous_night: None,
        }
    }

    /// Identifies the findings until `cancel`, and compares the night with what is known. Changes no file.
    pub fn conclude(&self, memory: &Memory, cancel: Cancel) -> Result<Concluded> {
        self.conclude_with(memory, Effort::until(cancel))
    }

    pub(super) fn conclude_with(&self, memory: &Memory, effort: Effort) -> Result<Concluded> {
        let Regressions { tests, failures: of_tests, .. } = Regressions::salvage(&self.dir)?;
        let remembers = memory.has_archive || memory.known.is_some() || !tests.is_empty();
        let before = sightings(&memory.earlier);
        let named =
            memory.earlier.iter().flat_map(Night::seen).filter(|finding| !finding.is_provisional);
        let seen: BTreeSet<String> = named
            .map(|finding| &finding.id)
            .chain(tests.iter().map(|test| &test.id))
            .cloned()
            .collect();
        let mut observed = identify([examine(self, effort)?, of_tests].concat(), memory, &seen);
        let (mut about, mut workloads) = (About::of(&self.dir)?, Vec::new());
        for (index, (workload, reach)) in self.workloads.iter().zip(&self.tally.reach).enumerate() {
            let caveats = about.caveats.entry(workload.name.clone()).or_default();
            caveats.not_tested.extend(reach.untried_faults(workload));
            reach.caveats.add_to(caveats);
            workloads.push(self.of_workload(index, about.profiles.remove(&workload.name)));
        }
        let mut night = Night {
            version: FORMAT.version,
            about,
            headline: self.tally.result(&self.workloads, self.missing.as_deref()),
            missing: self.missing.clone(),
            was_killed: false,
            is_preliminary: false,
            is_in_archive: memory.has_archive,
            is_repeated: false,
            covered: self.tally.covered,
            workloads,
            findings: Vec::new(),
            regressions: tests,
            changes: Vec::new(),
            allowed: self.allowed(),
            facts: Facts::default(),
        };
        let today = &date(now())[..10];
        night.findings = compare(&night, &observed, memory, today);
        // Such a test passes although the anomaly is still there.
        let is_allowed = |id: &str| {
            night.findings.iter().any(|one| one.id == id && one.status == Status::Allowed)
        };
        night.regressions.retain(|test| test.is_required || !is_allowed(&test.id));
        changes::compare(&mut night, &memory.earlier, memory.known.as_ref(), today);
        for Observed { signature, failures, saved, .. } in &mut observed {
            let Some(Saved { finding, .. }) = saved else { continue };
            let (earlier_failures, earlier_runs) = before
                .get(&signature.id())
                .map_or((0, 0), |it| (it.failures, it.runs_before_next()));
            finding.signature = signature.clone();
            finding.failures = (earlier_failures + failures.len() as u64).max(1);
            finding.runs = earlier_runs + night.runs_of(&signature.workload);
        }
        if remembers {
            self.judge(&mut night, memory);
        }
        let counts = if remembers { Vec::from_iter(&night.findings) } else { Vec::new() };
        night.headline = self.with_scope(night.headline, &counts);
        night.tell_shortfalls(memory);
        night.tell_changes(memory.fails_if_worse);
        Ok(Concluded { night, remembers, observed })
    }
}

impl Night {
    /// The summary in a store; `None` if its campaign has not ended, an earlier release ran it, or it is damaged.
    pub(super) fn read(store: &Path) -> Result<Option<Self>> {
        let path = store.join(SUMMARY);
        if !path.exists() {
            return Ok(None);
        }
        unless_damaged(FORMAT.read(&path), "the summary is rebuilt from the runs of its night")
    }

    /// Whether the job of a store has reported its result. A summary shows that even if it is damaged, unless a later
    /// job wrote it for a campaign that was killed.
    pub(super) fn has_ended(store: &Path) -> bool {
        let was_stopped = |it: CampaignManifest| it.parts.values().any(|part| !part.has_ended);
        store.join(SUMMARY).exists() && !read_manifest(store).is_ok_and(was_stopped)
    }

    /// The summary of a campaign that cannot be concluded because of this damage. It only counts the runs.
    pub(super) fn unreadable(store: &Path, damage: &Error) -> Result<Self> {
        let rows = StoredRows::read(store).map_or_default(|stored| stored.rows);
        let why = format!("{damage:#}");
        let headline = Headline::inconclusive(&why);
        let failed = rows.iter().filter(|row| row.is_failure()).count() as u64;
        let all = OfWorkload {
            name: "(unknown)".to_owned(),
            software: None,
            runs: rows.len() as u64,
            inconclusive: rows.len() as u64 - failed,
            failed,
            guarantee: None,
            faults: BTreeMap::new(),
            reached: BTreeMap::new(),
            headline: headline.clone(),
            profile: None,
            quorums: None,
            impact: BTreeMap::new(),
            previous_night: None,
        };
        Ok(Self {
            version: FORMAT.version,
            about: About::of(store)?,
            headline,
            missing: Some(why),
            was_killed: false,
            is_preliminary: false,
            is_in_archive: false,
            is_repeated: false,
            covered: 0,
            workloads: vec![all],
            findings: Vec::new(),
            regressions: Vec::new(),
            changes: Vec::new(),
            allowed: BTreeMap::new(),
            facts: Facts::default(),
        })
    }

    /// Whether runs have failed, but the night was [unreadable](Self::unreadable), so that it has no findings.
    pub(super) fn has_unexamined_failures(&self) -> bool {
        self.findings.is_empty() && self.workloads.iter().any(|workload| workload.failed > 0)
    }

    /// Whether the campaign in a store has ended, and has reported at least so many runs.
    pub fn is_finished(store: &Path, runs: Option<u64>) -> bool {
        let is_whole = |night: Self| {
            !night.is_preliminary && night.missing.is_none() && night.runs() >= runs.unwrap_or(0)
        };
        store.join(SUMMARY).exists() && FORMAT.read(&store.join(SUMMARY)).is_ok_and(is_whole)
    }

    /// Removes the summary of a campaign that continues.
    pub fn reopen(store: &Path) -> Result<()> {
        remove(&store.join(SUMMARY))
    }

    pub fn runs(&self) -> u64 {
        self.workloads.iter().map(|workload| workload.runs).sum()
    }

    pub fn inconclusive(&self) -> u64 {
        self.workloads.iter().map(|workload| workload.inconclusive).sum()
    }

    pub(crate) fn runs_of(&self, workload: &str) -> u64 {
        self.workloads.iter().find(|it| it.name == workload).map_or(0, |it| it.runs)
    }

    /// The runs that could have shown a finding that none did. Another failure may have ended a run first.
    pub(super) fn passed_runs_of(&self, workload: &str) -> u64 {
        let own = self.workloads.iter().find(|it| it.name == workload);
        own.map_or(0, |it| it.runs.saturating_sub(it.inconclusive + it.failed))
    }

    /// The findings that it saw.
    pub fn seen(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.status.is_seen())
    }
}

impl From<Night> for Concluded {
    /// A night without evidence.
    fn from(night: Night) -> Self {
        Self { night, remembers: true, observed: Vec::new() }
    }
}

impl Concluded {
    /// The findings that can be reproduced.
    pub fn saved(&self) -> Vec<Saved> {
        self.observed.iter().filter_map(|one| one.saved.clone()).collect()
    }

    /// The directory of the real run that shows each finding, by identifier.
    pub fn runs(&self) -> impl Iterator<Item = (String, &Path)> {
        self.observed.iter().filter_map(|one| {
            Some((one.signature.id(), one.run.as_deref().filter(|run| run.is_dir())?))
        })
    }

    /// Saves the findings in the store of the campaign.
    pub fn save_findings(&self, store: &Path) -> Result<()> {
        self.saved().iter().try_for_each(|saved| saved.save(&store.join(FINDINGS)))
    }

    /// Gives each finding in servers its folder in the store. An archive has folders of its own.
    pub fn save_folders(&self, store: &Path) -> Result<()> {
        for Observed { saved, run, .. } in &self.observed {
            let Some((saved, run)) =
                saved.as_ref().zip(run.as_ref().filter(|run| run.join(ISSUE).exists()))
            else {
                continue;
            };
            let folder = store.join(FINDINGS).join(saved.id());
            remove(&folder)?;
            super::copy_tree(run, &folder)?;
            add_reproduction(&folder, &saved.workload, saved.finding.repeats)?;
        }
        Ok(())
    }

    /// Saves the summary for the case that this job is killed before it can save a better one.
    pub fn save_preliminary_summary(&self, store: &Path) -> Result<()> {
        let night = Night { is_preliminary: true, was_killed: true, ..self.night.clone() };
        write_json(&store.join(SUMMARY), &night)
    }

    /// Saves the summary, which marks the campaign as ended.
    pub fn save_summary(&self, store: &Path) -> Result<()> {
        write_json(&store.join(SUMMARY), &self.night)
    }
}
