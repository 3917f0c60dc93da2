//! The row of a run in the store of a campaign, from which the result of a campaign follows.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use quorate_checker::{Anomaly, Assessment, Conclusion, Gap, Verdict};
use quorate_harness::support::rng::Seed;
use quorate_run::judge::{Judgement, NO_RESPONSE, OUT_OF_BUDGET, Summary, found};
use quorate_run::probe::experiments::MeasuredQuorums;
use quorate_workload::{Caveats, Symptom, Workload};
use serde::{Deserialize, Serialize};

use super::impact::{Impact, Metric};

/// The result of a trial: one line of the store, hence the short field names.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Row {
    /// Number of the trial in the campaign.
    pub trial: u64,
    /// Seed of the run.
    pub seed: Seed,
    /// Index of the workload in the campaign.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub workload: usize,
    /// Number of operations.
    pub ops: u64,
    /// Number of short runs of the guided search, each branch counted as one.
    #[serde(default, skip_serializing_if = "is_zero")]
    pub branches: u64,
    /// The judgement, omitted if the history is valid. It is `undecided` if the run may hide a violation.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub judgement: Option<String>,
    /// Findings: names of anomalies, `unavailable` and `message-flood`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub found: Vec<String>,
    /// False if the result was not as expected, omitted otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub expected: Option<bool>,
    /// Why the run was inconclusive: [`UNDECIDED`], or why nothing was tested.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub inconclusive: Option<String>,
    /// Coverage points that no earlier line has.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub new: Vec<u64>,
    /// Whether the run was as expected. The oldest rows only have the words above.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    assessment: Option<Assessment>,
    /// Rows before version 6 have none.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(super) circumstances: Option<Circumstances>,
    /// For each finding of a real run, the kinds of faults that began before it. Rows before version 7 have none.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub(crate) faults_before: BTreeMap<String, BTreeSet<String>>,
}

pub(crate) fn is_zero<T: Default + PartialEq>(number: &T) -> bool {
    *number == T::default()
}

/// Finding: the nodes sent so many messages that the run was stopped.
pub const FLOOD: &str = "message-flood";

/// Reason of an inconclusive run whose check ran out of budget: it may hide a violation.
pub(crate) const UNDECIDED: &str = OUT_OF_BUDGET;

/// What the headline of a campaign has to know of a run besides its result.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub(super) struct Circumstances {
    /// The kinds of faults in its workload.
    pub(super) faults: BTreeSet<String>,
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) lost_writes: u64,
    /// How often its cluster did not start, and was started again.
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) failed_starts: u64,
    /// How many faults of each kind were seen to take effect on real nodes.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) injected: BTreeMap<String, u64>,
    /// How many operations succeeded on real nodes. Rows before version 8 do not say.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) successes: Option<u64>,
    #[serde(skip_serializing_if = "is_zero")]
    pub(super) was_overloaded: bool,
    /// Only real runs have their own.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) caveats: Option<Caveats>,
    /// Empty for a probe, for a short run of the search, and before version 7.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) impact: Impact,
    /// The episodes that it has confirmed.
    #[serde(skip_serializing_if = "BTreeSet::is_empty")]
    pub(super) episodes: BTreeSet<String>,
    /// How often its nodes have logged each line of `must_reach`. Rows before version 8 have none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) reached: BTreeMap<String, u64>,
    /// The first line that has matched each of them, as a clause. Rows before version 9 have none.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub(super) first_reached: BTreeMap<String, String>,
    /// Only a probe measures them.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) quorums: Option<MeasuredQuorums>,
}

/// The rows of the runs that failed.
pub fn failures(mut rows: Vec<Row>) -> Vec<Row> {
    rows.retain(Row::is_failure);
    rows
}

impl Row {
    /// Whether the run violated a guarantee or the workload's expectation.
    pub fn is_failure(&self) -> bool {
        self.expected == Some(false) || self.judgement.as_deref() == Some(Judgement::Broken.name())
    }

    /// The most important finding.
    pub fn finding(&self) -> Option<&str> {
        self.found.first().map(String::as_str)
    }

    /// Whether the most important finding is a zombie read. `found` then has that name after its class.
    pub(crate) fn is_zombie_read(&self) -> bool {
        let classes = [Anomaly::StaleRead, Anomaly::LostWrite].map(Anomaly::name);
        self.finding().is_some_and(|finding| classes.contains(&finding))
            && self.found.iter().any(|found| found == Symptom::ZombieRead.name())
    }

    /// The findings for which a run of this workload failed, without the anomalies that its guarantee allows.
    pub(crate) fn failures(&self, workload: &Workload) -> Vec<&str> {
        if !self.is_failure() {
            return Vec::new();
        }
        let is_broken = self.judgement.as_deref() == Some(Judgement::Broken.name());
        found::forbidden(&self.found, is_broken, workload)
    }

    /// The result of a run with `ops` operations, as the first trial of the first workload.
    pub(crate) fn of(summary: &Summary, seed: Seed, ops: u64) -> Self {
        let (found, grounds) = (found::names(summary), &summary.grounds);
        let (faults, lost_writes) = (grounds.faults.clone(), grounds.durability.lost_writes);
        let is_kept = summary.verdict == Verdict::Valid && summary.judgement != Judgement::Broken;
        let row = Self {
            trial: 0,
            seed,
            workload: 0,
            ops,
            branches: 0,
            judgement: (!is_kept).then(|| summary.judgement.name().to_owned()),
            found,
            expected: summary.as_expected.filter(|as_expected| !as_expected),
            inconclusive: None,
            new: Vec::new(),
            assessment: None,
            circumstances: Some(Circumstances { faults, lost_writes, ..Circumstances::default() }),
            faults_before: BTreeMap::new(),
        };
        row.assessed(grounds.expectation.clone())
    }

    /// The same run with this assessment, from which its words on an inconclusive run follow.
    pub(super) fn assessed(mut self, assessment: Assessment) -> Self {
        self.inconclusive = match assessment.conclusion() {
            Conclusion::Pass(_) | Conclusion::Violation => None,
            Conclusion::Inconclusive(gap) => Some(gap.to_string()),
            Conclusion::Undecided(why) => {
                self.judgement = Some(Judgement::Undecided.name().to_owned());
                Some(why.to_owned())
            }
        };
        Self { assessment: Some(assessment), ..self }
    }

    /// The same run, if its findings may not be the fault of the store. It then neither fails nor lets its campaign pass.
    pub(super) fn doubted(self, why: String) -> Self {
        let mut assessment = Assessment::default();
        assessment.add_undecided(why);
        Self { found: Vec::new(), expected: None, faults_before: BTreeMap::new(), ..self }
            .assessed(assessment)
    }

    /// The same run with the figures that were taken before its check, and with its lost writes.
    pub(super) fn with_impact(mut self, impact: Impact) -> Self {
        if let Some(known) = self.circumstances.as_mut().filter(|_| !impact.is_empty()) {
            known.impact = impact;
            known.impact.insert(Metric::LostWrites, known.lost_writes);
        }
        self
    }

    /// The kinds of faults in its workload; `None` if it does not say.
    pub(crate) fn faults(&self) -> Option<&BTreeSet<String>> {
        Some(&self.circumstances.as_ref()?.faults)
    }

    /// Reads a line of the store, which any release may have written.
    pub(super) fn parse(line: &[u8]) -> serde_json::Result<Self> {
        let mut fields: serde_json::Value = serde_json::from_slice(line)?;
        quorate_stored::campaign::migrate_row(&mut fields);
        serde_json::from_value(fields)
    }

    /// Whether the run of this workload was as expected.
    pub(crate) fn assessment(&self, workload: &Workload) -> Cow<'_, Assessment> {
        match &self.assessment {
            Some(assessment) => Cow::Borrowed(assessment),
            None => Cow::Owned(assessment_of(self, workload.is_real())),
        }
    }

    /// Whether it has the same result as another row, which may have covered other behaviours first.
    pub(super) fn has_result_of(&self, other: &Self) -> bool {
        let result = |row: &Self| Self {
            new: Vec::new(),
            assessment: None,
            circumstances: None,
            faults_before: BTreeMap::new(),
            ..row.clone()
        };
        result(self) == result(other)
    }
}

/// The assessment of a row that only has words. It depends on the workload, which no migration of a row can see.
fn assessment_of(row: &Row, is_real: bool) -> Assessment {
    let mut assessment = Assessment::default();
    // Releases before 0.2.0 only say in the reason that a run may hide a violation.
    let may_hide_violation = |why: &str| {
        row.judgement.as_deref() == Some(Judgement::Undecided.name())
            || why == UNDECIDED
            || is_real && why.starts_with(NO_RESPONSE)
    };
    match &row.inconclusive {
        Some(why) if may_hide_violation(why) => assessment.add_undecided(why.clone()),
        Some(why) => assessment = assessment.with([Gap::Untested(why.clone())]),
        None if row.is_failure() => assessment.add_keys(0, 1),
        None => assessment.add_keys(1, 0),
    }
    assessment
}
