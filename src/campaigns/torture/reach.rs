//! How far the runs of one workload reach: the faults that they have tested, and what went wrong without failing them.

use std::collections::{BTreeMap, BTreeSet};

use quorate_checker::{Anomaly, Assessment, Conclusion, Gap};
use quorate_harness::nemesis::{FaultKind, NodeKind};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::wording::{counted, plural};
use quorate_run::judge::{Judgement, NO_FAULTS};
use quorate_run::probe::experiments::MeasuredQuorums;
use quorate_workload::{Aspect, POWER_FAILURE, Target, Workload};

use super::caveats::CaveatsOfRuns;
use super::{Distribution, Metric, Row};

/// The kind of fault of a real run whose row does not name any.
const UNRECORDED: &str = "unrecorded faults";

/// Numbers of runs.
#[derive(Debug, Clone, Default)]
pub(crate) struct Reach {
    pub(crate) conclusive: u64,
    inconclusive: u64,
    /// The conclusive runs with each kind of fault.
    pub(crate) by_fault: BTreeMap<String, u64>,
    /// For each kind of fault, the first inconclusive run that had it: its number, its seed and the reason.
    first_inconclusive: BTreeMap<String, (u64, Seed, String)>,
    /// The conclusive runs that had faults, or may have had some.
    with_faults: u64,
    /// The runs that lost writes, and those that had other anomalies, as their settings allow.
    with_losses: u64,
    with_anomalies: u64,
    failed_starts: u64,
    /// The inconclusive runs on an overloaded machine.
    pub(super) overloaded: u64,
    /// Not runs, but the faults that were seen to take effect on real nodes.
    pub(super) injected: u64,
    /// Not runs, but how often the nodes of conclusive runs have logged each line of `must_reach`.
    pub(crate) reached: BTreeMap<String, u64>,
    /// The first line that has matched each of them, as a clause.
    first_reached: BTreeMap<String, String>,
    pub(crate) caveats: CaveatsOfRuns,
    /// Inconclusive runs count too, since a long downtime makes a run inconclusive.
    pub(crate) impact: BTreeMap<Metric, Distribution>,
    pub(crate) quorums: Option<MeasuredQuorums>,
}

impl Reach {
    pub(super) fn add(&mut self, row: &Row, workload: &Workload, assessment: &Assessment) {
        let known = row.circumstances.as_ref();
        let may_have_faults =
            !workload.nemesis.is_empty() || workload.varied.contains(&Aspect::Faults);
        let mut faults = known.map_or_else(BTreeSet::new, |known| known.faults.clone());
        let has_unrecorded = known.is_none() && may_have_faults && workload.is_real();
        self.failed_starts += known.map_or(0, |known| known.failed_starts);
        self.injected += known.map_or(0, |known| known.injected.values().sum());
        self.caveats.add(row);
        for (metric, value) in known.iter().flat_map(|known| &known.impact) {
            self.impact.entry(*metric).or_default().add(*value);
        }
        self.quorums = self.quorums.or(known.and_then(|known| known.quorums));
        if row.is_failure()
            || matches!(assessment.conclusion(), Conclusion::Pass(_) | Conclusion::Violation)
        {
            self.conclusive += 1;
            for (name, count) in known.iter().flat_map(|known| &known.reached) {
                *self.reached.entry(name.clone()).or_default() += count;
            }
            for (name, line) in known.iter().flat_map(|known| &known.first_reached) {
                self.first_reached.entry(name.clone()).or_insert_with(|| line.clone());
            }
            // A simulated trial also has the faults of its search.
            self.with_faults +=
                u64::from(!faults.is_empty() || has_unrecorded || !workload.is_real());
            for fault in faults {
                *self.by_fault.entry(fault).or_default() += 1;
            }
        } else {
            self.inconclusive += 1;
            self.overloaded += u64::from(known.is_some_and(|known| known.was_overloaded));
            // The simulator draws faults at random, also of kinds that the workload does not ask for. Such a fault, or
            // one that has met no operation, is like one that was not drawn.
            if !workload.is_real() {
                let is_missed = |gap: &Gap| matches!(gap, Gap::FaultMissed(_));
                let are_missed = assessment.gaps().iter().all(is_missed);
                let asked_for = workload.fault_kinds();
                faults.retain(|fault| !are_missed && asked_for.contains(fault));
            }
            faults.extend(has_unrecorded.then(|| UNRECORDED.to_owned()));
            let run = (row.trial, row.seed, row.inconclusive.clone().unwrap_or_default());
            for fault in faults {
                if self.first_inconclusive.get(&fault).is_none_or(|(first, ..)| row.trial < *first)
                {
                    self.first_inconclusive.insert(fault, run.clone());
                }
            }
        }
        if !row.is_failure() && !workload.expect.is_found() {
            let losses = [Anomaly::LostWrite, Anomaly::LostElement].map(Anomaly::name);
            let has_loss = known.is_some_and(|known| known.lost_writes > 0)
                || row.found.iter().any(|found| losses.contains(&found.as_str()));
            let is_weaker = row.judgement.as_deref() == Some(Judgement::WeakerByDesign.name());
            self.with_losses += u64::from(has_loss);
            self.with_anomalies += u64::from(is_weaker && !has_loss);
        }
    }

    /// Why the inconclusive runs cannot be forgiven. The fault that spoils every run may be the one that triggers a bug.
    pub(super) fn untested_fault(&self, workload: &str) -> Option<String> {
        let was_conclusive = |fault: &str| self.by_fault.contains_key(fault);
        let is_tested = |fault: &str| {
            was_conclusive(fault) || fault == FaultKind::CRASH.name && was_conclusive(POWER_FAILURE)
        };
        let mut kinds = self.first_inconclusive.iter();
        let (fault, (_, seed, why)) = kinds.find(|(fault, _)| !is_tested(fault))?;
        Some(if fault == UNRECORDED {
            format!(
                "no other run of {workload} is known to have had the faults of seed {seed}: {why}"
            )
        } else {
            format!(
                "no run of {workload} with the fault `{fault}` was conclusive; with seed {seed}: {why}"
            )
        })
    }

    /// Which line that a workload must reach no conclusive run has had, as a clause.
    pub(super) fn unreached(&self, workload: &Workload) -> Option<String> {
        let is_missed = |name| self.reached.get(name).is_none_or(|count| *count == 0);
        let missed = workload.must_reach().iter().find(|one| is_missed(one.name))?;
        Some(format!(
            "in {} of {}, {}",
            counted(self.conclusive, "run"),
            workload.name,
            missed.missed()
        ))
    }

    /// The kinds of faults that Quorate can inject into the nodes of a workload, and that no conclusive run has had, as a phrase.
    pub(crate) fn untried_faults(&self, workload: &Workload) -> Option<String> {
        let Target::Installed(real) = &workload.target else { return None };
        // Rows of earlier releases do not name their faults.
        if self.by_fault.is_empty() && self.with_faults > 0 {
            return None;
        }
        let is_possible = |kind: &&FaultKind| {
            kind.unsupported_by(NodeKind::System).is_none()
                && real.lacks(kind).is_none()
                && **kind != FaultKind::READ_AT_ALL
        };
        let is_tried = |name: &str| {
            self.by_fault.contains_key(name)
                || name == FaultKind::CRASH.name && self.by_fault.contains_key(POWER_FAILURE)
        };
        let names =
            real.fault_kinds().filter(is_possible).map(|kind| kind.name).chain([POWER_FAILURE]);
        let untried: BTreeSet<&str> = names.filter(|name| !is_tried(name)).collect();
        (!untried.is_empty())
            .then(|| format!("these kinds of faults: {}", Vec::from_iter(untried).join(", ")))
    }

    /// The bad news of runs that have passed, as clauses that follow their headline.
    pub(crate) fn reservations(all: &[Self]) -> String {
        let sum = |count: fn(&Self) -> u64| all.iter().map(count).sum::<u64>();
        // Inconclusive runs can show anomalies, too.
        let (mut text, total) = (String::new(), sum(|runs| runs.conclusive + runs.inconclusive));
        if let runs @ 1.. = sum(|runs| runs.inconclusive) {
            text += &format!(
                "; {} {} inconclusive",
                counted(runs, "more run"),
                plural(runs, "was", "were")
            );
        }
        // Without inconclusive runs, the headline has the total already.
        let of_all = if text.is_empty() { String::new() } else { format!(" of all {total}") };
        match (sum(|runs| runs.with_losses), sum(|runs| runs.with_anomalies)) {
            (0, 0) => {}
            (0, runs) => {
                text += &format!("; {runs}{of_all} had anomalies that the settings allow");
            }
            (runs, _) => {
                text +=
                    &format!("; {runs}{of_all} lost acknowledged writes, which the settings allow");
            }
        }
        if let starts @ 1.. = sum(|runs| runs.failed_starts) {
            text += &format!("; the cluster failed to start {}", counted(starts, "time"));
        }
        if sum(|runs| runs.with_faults) == 0 {
            text += NO_FAULTS;
        }
        text
    }
}

impl super::Tally {
    /// How often its runs have reached each line of `must_reach`.
    pub fn reached(&self) -> BTreeMap<String, u64> {
        let mut all = BTreeMap::new();
        for (name, count) in self.reach.iter().flat_map(|runs| &runs.reached) {
            *all.entry(name.clone()).or_default() += count;
        }
        all
    }

    /// The first line that has matched each entry of `must_reach`, as a clause.
    pub fn first_reached(&self) -> BTreeMap<String, String> {
        self.reach.iter().rev().flat_map(|runs| runs.first_reached.clone()).collect()
    }

    /// The kinds of faults that its runs have had.
    pub fn kinds_of_faults(&self) -> Vec<String> {
        let all = self.reach.iter().flat_map(|runs| runs.by_fault.keys().cloned());
        all.collect::<BTreeSet<String>>().into_iter().collect()
    }
}

#[cfg(test)]
mod tests {
    use quorate_workload::File;
    use serde_json::json;

    use super::*;
    use crate::torture::Tally;

    const FAULTS: [&[&str]; 4] = [&[], &["crash"], &["pause"], &["crash", "pause"]];

    fn row(trial: usize, faults: &[&str], has_passed: bool) -> Row {
        let line = json!({ "trial": trial, "seed": Seed(1), "ops": 9, "circumstances": { "faults": faults } });
        let mut assessment = Assessment::default().with((!has_passed).then_some(Gap::NoRead));
        assessment.add_keys(1, 0);
        Row::parse(line.to_string().as_bytes()).unwrap().assessed(assessment)
    }

    #[test]
    fn a_run_is_only_forgiven_if_others_have_tested_its_faults() {
        let file = File::parse("w.toml".as_ref(), "[http]\nstart = \"store\"").unwrap();
        let workloads = [file.resolve_to_run().unwrap()];
        for number in 0..8_usize.pow(3) {
            let runs = [number % 8, number / 8 % 8, number / 64]
                .map(|run| (FAULTS[run / 2], run % 2 == 0));
            let rows = runs.iter().enumerate().map(|(trial, run)| row(trial, run.0, run.1));
            let headline = Tally::of(&workloads, &rows.collect::<Vec<_>>())
                .workload_headline(&workloads, 0, None);
            let passed: Vec<&[&str]> = runs.iter().filter(|run| run.1).map(|run| run.0).collect();
            let tested = passed.concat();
            let passes = passed.len() >= 2
                && runs.iter().flat_map(|run| run.0).all(|fault| tested.contains(fault));
            assert_eq!(headline.exit_code(), if passes { 0 } else { 2 }, "{runs:?}: {headline}");
            if passes {
                assert!(
                    headline.text.starts_with(&format!("Linearizable in {} runs", passed.len()))
                );
                assert_eq!(
                    headline.text.contains("1 more run was inconclusive"),
                    passed.len() == 2
                );
                assert_eq!(headline.text.ends_with(NO_FAULTS), tested.is_empty());
            }
        }
    }
}
