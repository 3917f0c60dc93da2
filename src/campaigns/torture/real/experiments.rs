//! Runs the experiments of a campaign's probe side by side. Those that pass become one run of the campaign. One that fails is a
//! run of its own, so that it is saved, shrunk and repeated alone.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use anyhow::{Context as _, Result};
use quorate_checker::Conclusion;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::text::without_numbers;
use quorate_harness::support::warnings::warn;
use quorate_run::judge::NODE_FAILURE;
use quorate_run::probe::experiments::{Experiment, MeasuredQuorums, UNFINISHED};
use quorate_run::store::{FAILURE, replace, workload_file};
use quorate_run::support::side_by_side;
use quorate_workload::{Caveats, Workload};

use super::company::Company;
use super::{Finished, ISSUE, LiveCampaign, WORKLOAD};
use crate::torture::Row;
use crate::torture::caveats::UNFINISHED_EXPERIMENTS;

#[derive(Debug, Clone)]
pub(super) struct ExperimentRun {
    pub(super) experiment: Experiment,
    pub(super) workload: Workload,
    /// Whether a node that fails in it may be right to. libfaketime breaks some programs, and some stores keep nothing on disk.
    pub(super) may_break_nodes: bool,
}

/// How the experiments of a probe get their clusters.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Clusters {
    /// Each has its own, and they run at once.
    SideBySide,
    /// The whole probe runs on one cluster. The experiments that it lacks follow, one after the other.
    OneAtATime,
}

/// A run that has yet to get its place in the campaign.
pub(super) struct Unplaced {
    pub(super) variant: Workload,
    pub(super) finished: Finished,
    dir: PathBuf,
}

impl Unplaced {
    /// Moves its files to the folder of a trial.
    pub(super) fn place(mut self, dir: &Path, seed: Seed) -> Result<(Workload, Finished)> {
        let _ = fs::remove_dir_all(dir);
        fs::rename(&self.dir, dir).with_context(|| format!("cannot create {}", dir.display()))?;
        let name = |dir: &Path| format!("/{}/", dir.file_name().unwrap_or_default().display());
        let moved = |text: &str| text.replace(&name(&self.dir), &name(dir));
        // The failure of a node names its log.
        for file in ["error.txt", "verdict.json", FAILURE, ISSUE].map(|name| dir.join(name)) {
            if let Ok(text) = fs::read_to_string(&file) {
                replace(&file, |out| out.write_all(moved(&text).as_bytes()))?;
            }
        }
        let text = workload_file::text(&self.variant, None);
        replace(&dir.join(WORKLOAD), |out| out.write_all(text.as_bytes()))?;
        self.finished.evidence = moved(&self.finished.evidence);
        self.finished.row.seed = seed;
        Ok((self.variant, self.finished))
    }

    pub(super) fn discard(self) {
        let _ = fs::remove_dir_all(self.dir);
    }
}

impl LiveCampaign {
    /// Returns the runs that need a place, of which the first also stands for all experiments that have passed. There are
    /// none if the campaign was cancelled before any had ended. Also returns the experiments that have ended. `dir` is the
    /// folder of the trial of the `whole` probe.
    pub(super) fn run_experiments(
        &self,
        (whole, experiments): (&Workload, &[ExperimentRun]),
        (seed, dir): (Seed, &Path),
        (clusters, company): (Clusters, &Company),
    ) -> Result<(Vec<Unplaced>, Vec<Experiment>)> {
        let mut failed = Vec::new();
        if clusters == Clusters::OneAtATime {
            let dir = dir.with_file_name(format!("{seed}-probe"));
            let _ = fs::remove_dir_all(&dir);
            let Some(finished) = self.run(whole, seed, &dir)? else {
                return Ok((Vec::new(), Vec::new()));
            };
            failed.push(Unplaced { variant: whole.clone(), finished, dir });
        }
        let dir_of =
            |run: &ExperimentRun| dir.with_file_name(format!("{seed}-{}", run.experiment.name()));
        let work = |run: &ExperimentRun, on_start: &dyn Fn()| {
            let _ = fs::remove_dir_all(dir_of(run));
            self.run_on(None, (&run.workload, seed), &dir_of(run), on_start)
        };
        let last_start = Instant::now() + Duration::from_nanos(whole.clients.time_limit);
        let goes_on =
            |_: &[&ExperimentRun]| !self.cancel.is_requested() && Instant::now() < last_start;
        let most = if clusters == Clusters::OneAtATime { 1 } else { usize::MAX };
        let mut results =
            company.beside_others(|| side_by_side::start_each(experiments, most, &work, &goes_on));
        if whole.own_server().is_some() && clusters == Clusters::SideBySide {
            self.repeat_failures_alone(
                experiments.iter().zip(&mut results),
                company,
                &dir_of,
                seed,
            )?;
        }

        let (mut others, mut untested) = (Vec::new(), Vec::new());
        for (run, result) in experiments.iter().zip(results) {
            let why_untested = match result {
                Some(Ok(Some(finished))) => {
                    let why = why_untested(run, &finished.row);
                    let is_new = is_new(&finished.row, &run.workload, &failed);
                    let is_kept = why.is_none() && needs_own_run(run, &finished.row);
                    let own =
                        Unplaced { variant: run.workload.clone(), finished, dir: dir_of(run) };
                    if is_kept && is_new {
                        failed.push(own);
                    } else {
                        others.push(own);
                    }
                    why
                }
                Some(Err(error))
                    if !run.may_break_nodes || others.is_empty() && failed.is_empty() =>
                {
                    return Err(error);
                }
                Some(Err(error)) => Some(error.root_cause().to_string()),
                None | Some(Ok(None)) => Some(UNFINISHED.to_owned()),
            };
            untested.extend(why_untested.map(|why| (run.experiment, why)));
        }
        if failed.is_empty() {
            let is_pass = |own: &Unplaced| {
                own.finished.row.inconclusive.is_none() && !own.finished.row.is_failure()
            };
            let first = others.iter().position(is_pass);
            let first = first.or(others.iter().position(|own| !own.finished.row.is_failure()));
            failed.extend(
                first.map(|first| Unplaced { variant: whole.clone(), ..others.remove(first) }),
            );
        }
        if let Some(first) = failed.first_mut() {
            for other in &others {
                absorb(&mut first.finished.row, &other.finished.row);
            }
            caveats_of(&mut first.finished.row).not_tested.splice(..0, gaps(&untested));
        }
        // If none has ended, their logs may say why.
        let is_needless = |run: &&ExperimentRun| {
            !failed.is_empty() && failed.iter().all(|own| own.dir != dir_of(run))
        };
        for run in experiments.iter().filter(is_needless) {
            let _ = fs::remove_dir_all(dir_of(run));
        }
        let has_ended = |experiment: &Experiment| {
            untested.iter().all(|(other, why)| other != experiment || why != UNFINISHED)
        };
        Ok((failed, experiments.iter().map(|run| run.experiment).filter(has_ended).collect()))
    }

    /// Repeats each experiment that has failed, until one fails alone too. That shows that the others are not to blame.
    fn repeat_failures_alone<'r>(
        &self,
        results: impl Iterator<Item = (&'r ExperimentRun, &'r mut Option<Result<Option<Finished>>>)>,
        company: &Company,
        dir_of: &dyn Fn(&ExperimentRun) -> PathBuf,
        seed: Seed,
    ) -> Result<()> {
        for (run, result) in results {
            let Some(Ok(Some(first))) = result else { continue };
            if !first.row.is_failure() || why_untested(run, &first.row).is_some() {
                continue;
            }
            let (dir, name) = (dir_of(run), run.experiment.name());
            let again = dir.with_extension("alone");
            let _ = fs::remove_dir_all(&again);
            let alone = company.alone(|| self.run(&run.workload, seed, &again))?;
            let _ = fs::remove_dir_all(&again);
            let why = match alone {
                Some(alone) if alone.row.is_failure() => return Ok(()),
                Some(alone) if alone.row.inconclusive.is_none() => {
                    company.note_harm();
                    "passed alone, so the clusters of your server may share files; try --jobs 1"
                }
                Some(_) => "was inconclusive alone",
                None => "had no time to be repeated alone",
            };
            let found = first.row.failures(&run.workload).join(", ");
            let why =
                format!("the experiment `{name}` found {found} beside other clusters, but {why}");
            warn(&why);
            first.row = first.row.clone().doubted(why);
        }
        Ok(())
    }
}

/// Why an experiment has neither passed, nor failed, nor seen anything that may hide a failure.
fn why_untested(run: &ExperimentRun, row: &Row) -> Option<String> {
    if run.may_break_nodes && row.found == [NODE_FAILURE] {
        return Some(
            "a node has exited, which this experiment may cause in a correct store".to_owned(),
        );
    }
    row.inconclusive.clone().filter(|_| !needs_own_run(run, row))
}

/// The lines of `not_tested` for experiments, each of which comes with its reason. Those that lacked time share a line.
fn gaps(untested: &[(Experiment, String)]) -> Vec<String> {
    let (mut lines, mut unfinished) = (Vec::new(), Vec::new());
    for (experiment, why) in untested {
        if why == UNFINISHED {
            unfinished.push(experiment.name());
        } else {
            let property = experiment.property();
            let why = why.trim_end_matches(&format!(", so it is open whether {property}"));
            lines.push(format!("whether {property}: {why}"));
        }
    }
    if !unfinished.is_empty() {
        lines.push(format!("{UNFINISHED_EXPERIMENTS}: {}", unfinished.join(", ")));
    }
    lines
}

/// Whether a run has a finding that none of the earlier ones has. One that has none is only new if it is the first.
fn is_new(row: &Row, workload: &Workload, earlier: &[Unplaced]) -> bool {
    let is_known = |finding: &&str| {
        // Each crash may be another.
        *finding != NODE_FAILURE
            && earlier.iter().any(|own| own.finished.row.failures(&own.variant).contains(finding))
    };
    earlier.is_empty() || !row.failures(workload).iter().all(is_known)
}

fn needs_own_run(run: &ExperimentRun, row: &Row) -> bool {
    let is_undecided =
        matches!(row.assessment(&run.workload).conclusion(), Conclusion::Undecided(_));
    row.is_failure() || is_undecided && !run.may_break_nodes
}

pub(super) fn caveats_of(row: &mut Row) -> &mut Caveats {
    row.circumstances.get_or_insert_default().caveats.get_or_insert_default()
}

/// Lets a row also stand for another experiment. It has then only left untested what both have.
fn absorb(row: &mut Row, other: &Row) {
    row.ops += other.ops;
    let (own, Some(other)) = (row.circumstances.get_or_insert_default(), &other.circumstances)
    else {
        return;
    };
    own.faults.extend(other.faults.iter().cloned());
    for (name, count) in &other.reached {
        *own.reached.entry(name.clone()).or_default() += count;
    }
    for (name, line) in &other.first_reached {
        own.first_reached.entry(name.clone()).or_insert_with(|| line.clone());
    }
    for (kind, count) in &other.injected {
        *own.injected.entry(kind.clone()).or_default() += count;
    }
    own.quorums = own.quorums.into_iter().chain(other.quorums).reduce(MeasuredQuorums::smaller);
    let (Some(own), Some(other)) = (&mut own.caveats, &other.caveats) else { return };
    own.not_tested.retain(|line| other.not_tested.contains(line));
    for (own, lines) in [(&mut own.found, &other.found), (&mut own.assumes, &other.assumes)] {
        for line in lines {
            if own.iter().all(|known| without_numbers(known) != without_numbers(line)) {
                own.push(line.clone());
            }
        }
    }
}
