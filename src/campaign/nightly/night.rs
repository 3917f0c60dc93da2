//! The summary of a campaign: its findings, and the headline that follows from them.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use anyhow::Result;
use quorate_checker::Cancel;
use serde::{Deserialize, Serialize};

use super::examine::{Observed, examine};
use super::status::{compare, identify};
use super::{
    About, FINDINGS, Finding, Known, Regression, Regressions, Saved, Status, remove, sightings,
    write_json,
};
use crate::campaign::listed;
use crate::campaign::torture::live::NODE_FAILURE;
use crate::campaign::torture::{
    CampaignManifest, Row, Tally, grouped, read_manifest, read_rows, read_workloads,
};
use crate::compat::format::Format;
use crate::judge::{Headline, Mark, NO_FAULTS};
use crate::store::{date, now};
use crate::workload::Workload;

/// The file with the summary, in the store of a campaign that has ended.
pub(crate) const SUMMARY: &str = "summary.json";
const FORMAT: Format = Format {
    name: "the summary of a campaign",
    version: 2,
    earlier: crate::compat::campaign::EARLIER_SUMMARIES,
};

/// A campaign, as far as it has run.
#[derive(Debug)]
pub(crate) struct Campaign {
    pub(crate) dir: PathBuf,
    pub(crate) manifest: CampaignManifest,
    pub(crate) workloads: Vec<Workload>,
    pub(crate) tally: Tally,
    /// The runs that failed.
    pub(crate) failed: Vec<Row>,
    /// Why it is incomplete, as a clause.
    pub(crate) missing: Option<String>,
}

/// What is known before a campaign.
#[derive(Debug, Default)]
pub(crate) struct Memory {
    /// The nights before it, in order.
    pub(crate) earlier: Vec<Night>,
    pub(crate) known: Option<Known>,
    /// Whether it is a night of an archive, even if the first.
    pub(crate) has_archive: bool,
}

/// The summary of a campaign.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Night {
    version: u32,
    pub(crate) about: About,
    pub(crate) headline: Headline,
    /// Why it is incomplete, as a clause.
    pub(crate) missing: Option<String>,
    /// Whether a later job has concluded it.
    pub(crate) was_killed: bool,
    /// The number of behaviours that it covered.
    pub(crate) covered: u64,
    pub(crate) workloads: Vec<OfWorkload>,
    /// The most urgent first.
    pub(crate) findings: Vec<Finding>,
    pub(crate) regressions: Vec<Regression>,
}

/// The runs of one workload in a night.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct OfWorkload {
    pub(crate) name: String,
    /// The version of a real system, or a digest of a program.
    pub(crate) software: Option<String>,
    pub(crate) runs: u64,
    pub(crate) inconclusive: u64,
    pub(crate) failed: u64,
    pub(crate) headline: Headline,
}

/// A night with the evidence of its findings.
#[derive(Debug)]
pub(crate) struct Concluded {
    pub(crate) night: Night,
    /// Whether its findings were compared with anything.
    pub(crate) remembers: bool,
    pub(super) observed: Vec<Observed>,
}

impl Memory {
    pub(super) fn is_known(&self, id: &str) -> bool {
        self.known.as_ref().is_some_and(|known| known.0.contains_key(id))
    }
}

impl Campaign {
    /// Reads a store. `missing` is known from its parameters alone.
    pub(crate) fn read(dir: &Path) -> Result<Self> {
        let manifest = read_manifest(dir)?;
        let (workloads, mut rows) = (read_workloads(dir, &manifest)?, read_rows(dir)?.0);
        let tally = Tally::of(&workloads, &rows);
        rows.retain(Row::is_failure);
        let missing = manifest.missing_shards().or_else(|| manifest.missing_runs(&tally, None));
        Ok(Self { dir: dir.to_owned(), manifest, workloads, tally, failed: rows, missing })
    }

    /// Identifies the findings, and compares them with what is known. Changes no file.
    pub(crate) fn conclude(&self, memory: &Memory, cancel: Cancel) -> Result<Concluded> {
        let Regressions { tests, failures, .. } = Regressions::read(&self.dir)?;
        let remembers = memory.has_archive || memory.known.is_some() || !tests.is_empty();
        let before = sightings(&memory.earlier);
        let seen: BTreeSet<String> =
            before.keys().cloned().chain(tests.iter().map(|it| it.id.clone())).collect();
        let mut observed = identify([examine(self, cancel)?, failures].concat(), memory, &seen);
        let of_workload = |(index, workload): (usize, &Workload)| {
            let inconclusive =
                self.tally.inconclusive.iter().filter(|it| it.workload_index == index);
            OfWorkload {
                name: workload.name.clone(),
                software: self.manifest.workloads[index].software.clone(),
                runs: self.tally.runs_of(index),
                inconclusive: inconclusive.map(|it| it.count).sum(),
                failed: self.failed.iter().filter(|row| row.workload == index).count() as u64,
                headline: self.tally.headline_of(&self.workloads, index, self.missing.as_deref()),
            }
        };
        let mut night = Night {
            version: FORMAT.version,
            about: About::of(&self.dir)?,
            headline: self.tally.headline(&self.workloads, self.missing.as_deref()),
            missing: self.missing.clone(),
            was_killed: false,
            covered: self.tally.covered,
            workloads: self.workloads.iter().enumerate().map(of_workload).collect(),
            findings: Vec::new(),
            regressions: tests,
        };
        night.findings = compare(&night, &observed, memory, &date(now())[..10]);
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
            self.judge(&mut night);
        }
        if night.headline.mark == Mark::Holds
            && self.workloads.iter().all(|it| it.is_real() && it.nemesis.is_empty())
        {
            night.headline.text += NO_FAULTS;
        }
        Ok(Concluded { night, remembers, observed })
    }

    /// Why a workload was not tested, if most of its runs were inconclusive or ended with the failure of a node. The
    /// history of such a run is not checked, so accepting the failure must not make it a pass.
    fn crashed(&self, workload: usize) -> Option<String> {
        let is_crashed =
            |row: &&Row| row.workload == workload && row.finding() == Some(NODE_FAILURE);
        let (crashed, runs) =
            (self.failed.iter().filter(is_crashed).count() as u64, self.tally.runs_of(workload));
        let inconclusive =
            self.tally.inconclusive.iter().filter(|it| it.workload_index == workload);
        let untested = crashed + inconclusive.map(|it| it.count).sum::<u64>();
        let name = &self.workloads[workload].name;
        (crashed > 0 && 2 * untested > runs).then(|| {
            format!(
                "a node failed in {crashed} of {runs} runs of {name}, which tested nothing else"
            )
        })
    }

    /// Replaces the headlines by those in which known findings are no failures.
    fn judge(&self, night: &mut Night) {
        let mut accepted = self.tally.clone();
        accepted.groups.retain(|group| !group.is_failure);
        let mut missing = self
            .missing
            .clone()
            .or_else(|| (0..self.workloads.len()).find_map(|it| self.crashed(it)));
        let mut required = night.regressions.iter().filter(|test| test.is_required);
        if let Some((id, why)) =
            required.find_map(|test| Some((&test.id, test.why_inconclusive()?)))
        {
            missing.get_or_insert(format!("the regression test {id}: {why}"));
        }
        let all: Vec<&Finding> = night.findings.iter().collect();
        let headline =
            headline(accepted.headline(&self.workloads, missing.as_deref()), &all, night.runs());
        for (index, workload) in night.workloads.iter_mut().enumerate() {
            let is_own = |it: &&Finding| {
                it.signature.as_ref().is_some_and(|it| it.workload == workload.name)
            };
            let own: Vec<&Finding> = night.findings.iter().filter(is_own).collect();
            let missing = self.missing.clone().or_else(|| self.crashed(index));
            let without = accepted.headline_of(&self.workloads, index, missing.as_deref());
            workload.headline = self::headline(without, &own, workload.runs);
        }
        night.headline = headline;
    }
}

/// The headline of runs with these findings, from the one that they would have without any.
fn headline(mut without: Headline, findings: &[&Finding], runs: u64) -> Headline {
    let counts = findings.chunk_by(|one, next| one.status == next.status);
    let counts: Vec<String> =
        counts.map(|alike| format!("{} {}", alike.len(), alike[0].status.name())).collect();
    let (counts, runs) =
        (counts.join(", "), format!("{} run{}", grouped(runs), if runs == 1 { "" } else { "s" }));
    let failing: Vec<&str> =
        findings.iter().filter(|it| it.status.fails()).map(|it| it.id.as_str()).collect();
    if !failing.is_empty() {
        return Headline::violated(
            format!("Findings in {runs}: {counts}; see {}", listed(&failing)),
            false,
        );
    }
    if without.mark == Mark::Holds && findings.iter().any(|it| it.status == Status::Known) {
        without.text = format!("Nothing new in {runs}");
    }
    if !counts.is_empty() {
        without.text += &format!("; findings: {counts}");
    }
    without
}

impl Night {
    /// The summary in a store; `None` if its campaign has not ended, or an earlier release ran it.
    pub(super) fn read(store: &Path) -> Result<Option<Self>> {
        let path = store.join(SUMMARY);
        path.exists().then(|| FORMAT.read(&path)).transpose()
    }

    /// Removes the summary of a campaign that continues.
    pub(crate) fn reopen(store: &Path) -> Result<()> {
        remove(&store.join(SUMMARY))
    }

    pub(crate) fn runs(&self) -> u64 {
        self.workloads.iter().map(|workload| workload.runs).sum()
    }

    pub(crate) fn inconclusive(&self) -> u64 {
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
    pub(crate) fn seen(&self) -> impl Iterator<Item = &Finding> {
        self.findings.iter().filter(|finding| finding.status != Status::NotSeen)
    }
}

impl Concluded {
    /// The findings that can be reproduced.
    pub(crate) fn saved(&self) -> Vec<Saved> {
        self.observed.iter().filter_map(|one| one.saved.clone()).collect()
    }

    /// Saves the findings in the store of the campaign.
    pub(crate) fn save_findings(&self, store: &Path) -> Result<()> {
        self.saved().iter().try_for_each(|saved| saved.save(&store.join(FINDINGS)))
    }

    /// Saves the summary, which marks the campaign as ended.
    pub(crate) fn save_summary(&self, store: &Path) -> Result<()> {
        write_json(&store.join(SUMMARY), &self.night)
    }
}
