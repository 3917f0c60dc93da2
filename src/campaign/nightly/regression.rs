//! Saved findings as regression tests.
//!
//! That one run passes says little: a fix changes the messages of a script, and real nodes are not deterministic. So a
//! test goes on for as many runs as would show the bug at its known rate.

mod read;

use std::path::{Path, PathBuf};
use std::thread;

use anyhow::{Context, Result, bail};
use quorate_checker::{Assessment, Cancel, Conclusion};
use serde::{Deserialize, Serialize};

pub(crate) use self::read::{Tests, Unreadable};
use super::examine::{Observed, of_simulated_run, simulated};
use super::saved::{Failure, Saved};
use super::{chance, rate, remove, write_json};
use crate::campaign::listed;
use crate::campaign::torture::live::LiveCampaign;
use crate::campaign::torture::{Row, Search, reproduction, run_trial};
use crate::compat::format::Format;
use crate::judge::Headline;
use crate::rng::Seed;
use crate::workload::{Expectation, Workload};

/// A test passes once its runs would have shown the bug with this probability.
const CONFIDENCE: f64 = 0.99;
/// The fewest runs of real nodes.
const REAL_RUNS_MIN: u64 = 3;
/// The fewest and the most runs of a simulated search, which only follows a deterministic reproduction.
const SIMULATED_RUNS: (u64, u64) = (20, 1000);
/// The most runs that are started for each conclusive one. Some variants of every workload test nothing.
const SIMULATED_ATTEMPTS: u64 = 10;
const REAL_ATTEMPTS: u64 = 2;

const FILE: &str = "regressions.json";
const FORMAT: Format = Format { name: "the results of regression tests", version: 1, earlier: &[] };

/// A saved finding, or any other workload file, that is ready to run.
#[derive(Debug, Clone)]
pub(crate) struct RegressionTest {
    pub(crate) id: String,
    pub(crate) path: PathBuf,
    /// The name of the workload whose cluster it has, unless it has its own.
    pub(crate) against: Option<String>,
    saved: Option<Saved>,
    /// The run that failed, with its seed. `None` if it has no seed, or does not fit the cluster any more.
    exact: Option<(Workload, Seed)>,
    /// The workload of all further runs.
    pub(crate) workload: Workload,
    /// The anomaly that a file without the table `finding` expects.
    shows: Option<Expectation>,
    /// Whether the run that failed is left out, because it does not fit the cluster any more.
    pub(crate) lacks_saved_run: bool,
}

/// The result of a regression test.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub(crate) struct Regression {
    pub(crate) id: String,
    pub(crate) headline: Headline,
    /// The runs that passed or failed.
    pub(crate) runs: u64,
    /// How likely these were to show the bug, if its rate is known.
    pub(crate) chance: Option<f64>,
    pub(crate) seconds: f64,
    /// Whether a campaign is inconclusive if this test is.
    pub(crate) is_required: bool,
    /// The counterexample, if it failed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub(crate) counterexample: String,
    /// The directory with the history and the logs of the real run that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) run: Option<PathBuf>,
}

/// The results of the regression tests with which a campaign has started.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub(crate) struct Regressions {
    version: u32,
    pub(crate) tests: Vec<Regression>,
    pub(super) failures: Vec<Observed>,
}

impl Regression {
    pub(super) fn passed_runs(&self) -> u64 {
        self.runs.saturating_sub((self.headline.exit_code() == 1).into())
    }
}

impl RegressionTest {
    /// The name of the workload whose campaign has found it.
    pub(crate) fn found_in(&self) -> Option<&str> {
        Some(&self.saved.as_ref()?.finding.signature.workload)
    }

    fn rate(&self) -> Option<f64> {
        self.saved
            .as_ref()
            .map(|saved| rate(saved.finding.failures.max(1), saved.finding.runs.max(1)))
    }

    /// The number of runs that a pass needs.
    pub(crate) fn runs_needed(&self) -> u64 {
        let runs =
            ((1.0 - CONFIDENCE).ln() / (1.0 - self.rate().unwrap_or(0.5)).ln()).ceil() as u64;
        if self.workload.is_real() {
            runs.max(REAL_RUNS_MIN)
        } else {
            runs.clamp(SIMULATED_RUNS.0, SIMULATED_RUNS.1)
        }
    }

    fn fails(&self, row: &Row) -> bool {
        row.is_failure()
            || self.shows.is_some_and(|it| row.found.iter().any(|found| it.is_shown_by(found)))
    }

    /// The first seed of further runs, and their number of operations.
    fn trial(&self) -> (Seed, u64) {
        let record = self.saved.as_ref().map(|saved| &saved.finding);
        let seed = record.and_then(|record| record.found_by.parse().ok());
        (seed.unwrap_or(Seed(1)), record.map(|it| it.ops).filter(|ops| *ops > 0).unwrap_or(1000))
    }

    /// The finding for which a run fails: that of this test, if it is among them.
    fn anomaly<'r>(&self, row: &'r Row) -> &'r str {
        let (failures, own) =
            (row.failures(&self.workload), self.saved.as_ref().map(|it| &it.finding.signature));
        let is_own = |anomaly: &&&str| own.is_some_and(|own| own.anomaly == **anomaly);
        failures
            .iter()
            .find(is_own)
            .or(failures.first())
            .copied()
            .or(row.finding())
            .unwrap_or_default()
    }

    fn observed(&self, row: &Row, failure: Failure) -> Observed {
        Observed::new(&self.workload, self.trial(), self.anomaly(row), failure)
    }

    /// Runs until one run fails or `runs` have passed. Returns the number of conclusive runs, and the failure.
    fn simulate(
        &self,
        runs: u64,
        cancel: Cancel,
        watch: &mut dyn FnMut(u64),
    ) -> (u64, Option<Observed>) {
        if let Some((workload, seed)) = self.exact.clone() {
            let (row, evidence) = simulated(&workload, seed, cancel);
            if self.fails(&row) {
                let mut observed = self.observed(&row, Failure { workload, seed, evidence });
                // A shrunk run may show its finding as another anomaly, such as a stale read as a lost write.
                if let Some(Saved { finding, .. }) = &self.saved
                    && finding.counterexample.split(' ').next() == Some(&observed.signature.anomaly)
                {
                    observed.signature.anomaly.clone_from(&finding.signature.anomaly);
                }
                return (1, Some(observed));
            }
        }
        let ((first, ops), base, mut passed) = (self.trial(), &self.workload, 0);
        for trial in 0..runs * SIMULATED_ATTEMPTS {
            let seed = Seed(first.0.wrapping_add(trial));
            let done = (passed < runs)
                .then(|| run_trial(base, 0, trial, seed, ops, Search::Guided, cancel));
            let Some(row) = done.flatten().map(|done| done.row) else { break };
            if self.fails(&row) {
                let (anomaly, variant) = (self.anomaly(&row), reproduction(base, seed, ops));
                let shrunk =
                    of_simulated_run(base, (seed, ops), anomaly, variant.clone(), None, cancel);
                let failure =
                    Failure { workload: variant.0, seed: variant.1, evidence: String::new() };
                return (passed + 1, Some(shrunk.unwrap_or_else(|| self.observed(&row, failure))));
            }
            passed += u64::from(row.inconclusive.is_none());
            watch(passed);
        }
        (passed, None)
    }

    /// Like [`Self::simulate`], with real nodes. Only a run that fails stays in `dir`.
    fn repeat(
        &self,
        runs: u64,
        (live, dir): (&LiveCampaign, &Path),
        watch: &mut dyn FnMut(u64),
    ) -> Result<(u64, Option<Observed>)> {
        let seed = self.exact.as_ref().map_or(self.trial().0, |(_, seed)| *seed);
        let (mut passed, mut begun) = (0, 0);
        while passed < runs
            && begun < (runs + 1).saturating_mul(REAL_ATTEMPTS)
            && !live.cancel.is_requested()
        {
            let jobs = (live.jobs as u64).min(runs - passed);
            let dirs: Vec<PathBuf> =
                (begun..begun + jobs).map(|nth| dir.join(format!("{}-{nth}", self.id))).collect();
            begun += jobs;
            dirs.iter().try_for_each(|dir| remove(dir))?;
            let results: Vec<_> = thread::scope(|scope| {
                let threads: Vec<_> = dirs
                    .iter()
                    .map(|dir| scope.spawn(|| live.run(&self.workload, seed, dir)))
                    .collect();
                threads
                    .into_iter()
                    .map(|it| it.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
                    .collect()
            });
            let mut failure = None;
            for (result, dir) in results.into_iter().zip(dirs) {
                match result? {
                    Some(run) if self.fails(&run.row) && failure.is_none() => {
                        let (workload, evidence) = (self.workload.clone(), run.evidence);
                        let observed =
                            self.observed(&run.row, Failure { workload, seed, evidence });
                        failure = Some(Observed { run: Some(dir), ..observed });
                    }
                    run => {
                        let has_passed = |row: &Row| row.inconclusive.is_none() && !self.fails(row);
                        passed += u64::from(run.is_some_and(|run| has_passed(&run.row)));
                        remove(&dir)?;
                    }
                }
            }
            if failure.is_some() {
                return Ok((passed + 1, failure));
            }
            watch(passed);
        }
        Ok((passed, None))
    }
}

impl Regressions {
    /// The results in the store of a campaign; none if it had no regression tests.
    pub(crate) fn read(store: &Path) -> Result<Self> {
        let path = store.join(FILE);
        if path.exists() { FORMAT.read(&path) } else { Ok(Self::default()) }
    }

    pub(crate) fn save(&self, store: &Path) -> Result<()> {
        write_json(&store.join(FILE), &Self { version: FORMAT.version, ..self.clone() })
    }

    /// Only the tests that failed.
    pub(crate) fn failed(mut self) -> Self {
        self.tests.retain(|test| test.headline.exit_code() == 1);
        self
    }

    /// Adds the results of another shard.
    pub(crate) fn join(&mut self, other: Self) {
        for test in other.tests {
            match self.tests.iter_mut().find(|own| own.id == test.id) {
                Some(own) if test.headline.exit_code() == 1 => *own = test,
                Some(_) => {}
                None => self.tests.push(test),
            }
        }
        for failure in other.failures {
            if !self.failures.iter().any(|own| own.signature == failure.signature) {
                self.failures.push(failure);
            }
        }
    }

    /// Runs a test until it fails, or has passed `runs` times. With fewer than `needed`, it is inconclusive. Real nodes
    /// need `live`, with a directory for their runs. `watch` gets the number of runs so far.
    pub(crate) fn run(
        &mut self,
        test: &RegressionTest,
        (runs, needed): (u64, u64),
        live: Option<(&LiveCampaign, &Path)>,
        cancel: Cancel,
        watch: &mut dyn FnMut(u64),
    ) -> Result<&mut Regression> {
        let begun = std::time::Instant::now();
        let (done, mut failure) = match live {
            Some(live) => {
                test.repeat(runs, live, watch).with_context(|| test.path.display().to_string())?
            }
            None if test.workload.is_real() => bail!("{} needs real nodes", test.path.display()),
            None => test.simulate(runs, cancel, watch),
        };
        let own = test.saved.as_ref().map(|saved| &saved.finding.signature);
        let chance = test.rate().filter(|_| failure.is_none()).map(|rate| chance(rate, done));
        let headline = match &mut failure {
            Some(Observed { signature, failures, .. }) => {
                failures.clear();
                let text = match own {
                    Some(own) if own.explains(signature) => {
                        *signature = own.clone();
                        format!("{} in run {done}", own.anomaly)
                    }
                    Some(_) => format!("another finding in run {done}: {}", signature.id()),
                    None => format!("{} in run {done}", signature.anomaly),
                };
                Headline::violated(text, false)
            }
            None if done < needed && (cancel.is_requested() || runs < needed) => {
                Headline::inconclusive(format!("stopped after {done} of {needed} runs"))
            }
            None if done < needed => Headline::inconclusive(format!(
                "most runs tested nothing; {done} of {needed} have passed"
            )),
            None => passed(done, format!("passed {done} run{}", if done == 1 { "" } else { "s" })),
        };
        let saved = failure.as_ref().and_then(|failure| failure.saved.as_ref());
        let counterexample =
            saved.map(|saved| saved.finding.counterexample.clone()).unwrap_or_default();
        let run = failure.as_ref().and_then(|failure| failure.run.clone());
        self.failures.extend(failure);
        let (id, seconds) = (test.id.clone(), begun.elapsed().as_secs_f64());
        self.tests.push(Regression {
            id,
            headline,
            runs: done,
            chance,
            seconds,
            is_required: true,
            counterexample,
            run,
        });
        Ok(self.tests.last_mut().expect("it was just added"))
    }

    /// The headline of these tests alone.
    pub(crate) fn headline(&self) -> Headline {
        let with = |code: u8| -> Vec<&str> {
            let tests = self.tests.iter().filter(|test| test.headline.exit_code() == code);
            tests.map(|test| test.id.as_str()).collect()
        };
        let (all, failed, open) = (self.tests.len(), with(1), with(2));
        let tests = if all == 1 { "regression test" } else { "regression tests" };
        if !failed.is_empty() {
            Headline::violated(
                format!("{} of {all} {tests} failed: {}", failed.len(), listed(&failed)),
                false,
            )
        } else if !open.is_empty() {
            Headline::inconclusive(format!(
                "{} of {all} {tests} had too few runs: {}",
                open.len(),
                listed(&open)
            ))
        } else {
            passed(all as u64, format!("{all} {tests} passed"))
        }
    }
}

/// The headline for this many passes; inconclusive if there are none.
fn passed(count: u64, text: String) -> Headline {
    let mut assessment = Assessment::default();
    assessment.add_keys(count as usize, 0);
    match assessment.conclusion() {
        Conclusion::Pass(pass) => Headline::passed(pass, text),
        _ => Headline::inconclusive("nothing was run"),
    }
}
