//! Saved findings as regression tests.
//!
//! That one run passes says little: a fix changes the messages of a script, and real nodes are not deterministic. So a
//! test goes on for as many runs as would show the bug at its known rate.

mod read;

use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::sync::atomic::Ordering::Relaxed;
use std::sync::atomic::{AtomicBool, AtomicU64};

use anyhow::{Context, Result, bail};
use quorate_checker::{Anomaly, Assessment, Cancel, Conclusion, Gap, Tolerance};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::statistics::{at_least_once, cautious_rate, trials_for_99_percent};
use quorate_harness::support::wording::{counted, percent};
use quorate_run::judge::{Headline, NODE_FAILURE};
use quorate_run::support::side_by_side;
use quorate_stored::night::REGRESSIONS as FORMAT;
use quorate_workload::{Caveats, Expectation, File, Workload};
use serde::{Deserialize, Serialize};

use super::examine::{Effort, Observed, of_simulated_run, simulated};
use super::saved::{Failure, Saved};
use super::signature::Signature;
use super::{Known, remove, write_json};
use crate::listed;
use crate::torture::real::{Finished, LiveCampaign, Repeats, draw_turn};
use crate::torture::{CaveatsOfRuns, Exposure, Row, Search, evidence_of, reproduction, run_trial};

pub use self::read::{Tests, Unreadable};

/// The fewest runs of real nodes.
const REAL_RUNS_MIN: u64 = 3;
/// The runs of real nodes with other faults: enough for each aim of a workload, or for the common activities.
const VARIED_RUNS: u64 = 8;
/// The fewest and the most runs of a quick test on real nodes, and the chance to show the bug that it aims at.
const QUICK_RUNS: (u64, u64) = (2, 6);
const QUICK_CHANCE: f64 = 0.9;
/// How likely a run is to show a bug if that was not measured.
const ASSUMED_RATE: f64 = 0.5;
/// The fewest and the most runs of a simulated search, which only follows a deterministic reproduction.
const SIMULATED_RUNS: (u64, u64) = (20, 1000);
/// The most runs that are started for each conclusive one. Some variants of every workload test nothing.
const SIMULATED_ATTEMPTS: u64 = 10;
const REAL_ATTEMPTS: u64 = 2;

const FILE: &str = "regressions.json";

/// A saved finding, or any other workload file, that is ready to run.
#[derive(Debug, Clone)]
pub struct RegressionTest {
    pub id: String,
    pub path: PathBuf,
    /// The saved run as it was parsed. A cluster that already runs has yet to be discovered from it.
    pub file: File,
    /// The name of the workload whose cluster it has, unless it has its own.
    pub against: Option<String>,
    saved: Option<Saved>,
    /// The run that failed, with its seed. `None` if it has no seed, or does not fit the cluster any more.
    exact: Option<(Workload, Seed)>,
    /// The workload of all further runs.
    pub workload: Workload,
    /// The workload from which further runs of real nodes draw other faults; `None` if there are no such runs.
    pub varied: Option<Workload>,
    /// The anomaly that a file without the table `finding` expects.
    shows: Option<Expectation>,
    /// Whether the run that failed is left out, because it does not fit the cluster any more.
    pub lacks_saved_run: bool,
    /// The other findings that do not fail it.
    pub known: Known,
    is_quick: bool,
}

/// The result of a regression test.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Regression {
    pub id: String,
    /// Whether its runs have shown the bug, or that it is gone.
    pub(crate) assessment: Assessment,
    pub headline: Headline,
    /// The runs that passed or failed.
    pub runs: u64,
    /// How likely these were to show the bug, if its rate is known.
    pub(crate) chance: Option<f64>,
    pub seconds: f64,
    /// Whether a campaign is inconclusive if this test is.
    pub is_required: bool,
    /// Whether it has failed by a crash that is not its finding, or without the crash that is.
    #[serde(skip)]
    pub is_other_bug: bool,
    /// The counterexample, if it failed.
    #[serde(default, skip_serializing_if = "String::is_empty")]
    pub counterexample: String,
    /// The directory with the history and the logs of the real run that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<PathBuf>,
    /// What its runs found, assumed and left untested.
    #[serde(default)]
    pub caveats: Caveats,
}

/// The results of the regression tests with which a campaign has started.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
pub struct Regressions {
    version: u32,
    pub tests: Vec<Regression>,
    pub(super) failures: Vec<Observed>,
}

impl Regression {
    pub(super) fn passed_runs(&self) -> u64 {
        self.runs.saturating_sub(self.has_failed().into())
    }

    pub(crate) fn has_failed(&self) -> bool {
        self.assessment.conclusion() == Conclusion::Violation
    }

    /// Why it is inconclusive, as a clause; `None` if it has passed or failed.
    pub fn why_inconclusive(&self) -> Option<String> {
        match self.assessment.conclusion() {
            Conclusion::Pass(_) | Conclusion::Violation => None,
            Conclusion::Undecided(why) => Some(why.to_owned()),
            Conclusion::Inconclusive(gap) => Some(gap.to_string()),
        }
    }
}

/// The runs of a regression test so far.
#[derive(Default)]
struct Runs {
    /// The assessments of those that passed, and of those that may hide a violation.
    counted: Vec<Assessment>,
    passed: u64,
    /// The gap of the last one that tested nothing.
    untested: Option<Gap>,
    /// Those that only had other, known findings.
    with_known: u64,
    failure: Option<Observed>,
    caveats: CaveatsOfRuns,
}

impl Runs {
    /// Adds a run of this workload that has not failed.
    fn add(&mut self, row: &Row, workload: &Workload) {
        let assessment = row.assessment(workload).into_owned();
        match assessment.conclusion() {
            Conclusion::Inconclusive(gap) => return self.untested = Some(gap.clone()),
            Conclusion::Pass(_) => self.passed += 1,
            Conclusion::Undecided(_) | Conclusion::Violation => {}
        }
        self.counted.push(assessment);
    }

    /// Adds a run that only had other, known findings. If a node failed, it ended before the bug had its chance.
    fn add_known(&mut self, row: &Row) {
        self.with_known += 1;
        if row.found.iter().any(|found| found == NODE_FAILURE) {
            self.untested =
                Some(Gap::Untested("a known failure of a node ended the run".to_owned()));
        } else {
            let mut passed = Assessment::default();
            passed.add_keys(1, 0);
            self.passed += 1;
            self.counted.push(passed);
        }
    }

    fn failing(self, failure: Observed) -> Self {
        Self { failure: Some(failure), ..self }
    }

    /// The assessment of a test that needs this many passes. `was_stopped` says why it may have fewer.
    fn assessment(&self, needed: u64, was_stopped: bool) -> Assessment {
        let runs = self.counted.iter().map(|run| (run.conclusion(), 1));
        let failure = (Conclusion::Violation, self.failure.iter().count());
        let all = Assessment::of_tests(runs.chain([failure]), Tolerance::None);
        let passed = self.passed;
        let why = match &self.untested {
            _ if passed >= needed || self.failure.is_some() => return all,
            Some(gap) if !was_stopped => {
                format!("most runs tested nothing, and {passed} of {needed} have passed: {gap}")
            }
            _ => format!("stopped after {passed} of {needed} runs"),
        };
        all.with([Gap::Untested(why)])
    }
}

/// Whether one bug may show as either anomaly, depending on which reads follow it.
pub(super) fn are_related(one: &str, other: &str) -> bool {
    use quorate_checker::Anomaly::{Contradiction, LostCas, LostWrite, NewOldInversion, StaleRead};
    let names = [StaleRead, LostWrite, LostCas, NewOldInversion, Contradiction].map(Anomaly::name);
    names.contains(&one) && names.contains(&other)
}

impl RegressionTest {
    /// The name of the workload whose campaign has found it.
    pub fn found_in(&self) -> Option<&str> {
        Some(&self.saved.as_ref()?.finding.signature.workload)
    }

    /// How likely a run is to show the unchanged bug. The runs of a campaign had other workloads, so repeats of this one say more.
    fn rate(&self) -> Option<f64> {
        let finding = &self.saved.as_ref()?.finding;
        // Even a single repeat that missed the bug speaks against the assumed rate.
        let has_repeats = finding.repeats.is_some_and(|repeats| {
            repeats.runs >= REAL_RUNS_MIN || repeats.failures < repeats.runs
        });
        // The share of a campaign's runs says nothing about a few runs of this one workload.
        if !has_repeats
            && (self.workload.is_experiment() || self.is_quick && self.workload.is_real())
        {
            return None;
        }
        let of_campaign = cautious_rate(finding.failures.max(1), finding.runs.max(1));
        Some(match finding.repeats.filter(|_| !self.lacks_saved_run) {
            Some(Repeats { failures: 0, runs }) => of_campaign.min(cautious_rate(1, runs + 1)),
            Some(Repeats { failures, runs: runs @ REAL_RUNS_MIN.. }) => {
                cautious_rate(failures, runs)
            }
            Some(Repeats { failures, runs }) if failures < runs => {
                of_campaign.min(cautious_rate(failures + 1, runs + 1))
            }
            _ => of_campaign,
        })
    }

    /// The number of runs that a pass needs: as many as would show the unchanged bug with 99 % confidence, and those with
    /// other faults.
    pub fn runs_needed(&self) -> u64 {
        let rate = self.rate().unwrap_or(ASSUMED_RATE);
        let runs = trials_for_99_percent(rate).expect("the rate is above 0");
        match (self.workload.is_real(), self.is_quick) {
            (true, false) => runs.max(REAL_RUNS_MIN) + self.varied_runs(),
            (true, true) => (QUICK_RUNS.0..QUICK_RUNS.1)
                .find(|runs| at_least_once(rate, *runs) >= QUICK_CHANCE)
                .unwrap_or(QUICK_RUNS.1),
            (false, false) => runs.clamp(SIMULATED_RUNS.0, SIMULATED_RUNS.1),
            (false, true) => SIMULATED_RUNS.0,
        }
    }

    /// How sure it is after so many runs have passed, as a clause.
    pub fn confidence(&self, passed: u64) -> String {
        if self.is_quick && self.workload.is_real() && self.rate().is_none() {
            return "the unchanged bug may not have shown: how often it does was not measured"
                .to_owned();
        }
        let rate = self.rate().unwrap_or(ASSUMED_RATE);
        // Runs with other faults have no known rate.
        let counted = passed.min(self.runs_needed() - self.varied_runs());
        let chance = (at_least_once(rate, counted) * 100.0).floor().min(99.0) / 100.0;
        let assumption = format!(", if {} of such runs show it", percent(rate, 0));
        let assumption = if self.rate().is_some() { "" } else { &assumption };
        format!(
            "the unchanged bug would have shown with a chance of {}{assumption}",
            percent(chance, 0)
        )
    }

    /// The runs that it can have at once, if the machine has room and the user has not chosen a number.
    pub fn usual_jobs(&self) -> Option<u16> {
        (self.workload.is_experiment() || self.is_quick).then(|| self.runs_needed().min(12) as u16)
    }

    /// A fix may only stop the saved faults from showing the bug, so the last runs have others.
    fn varied_runs(&self) -> u64 {
        self.varied.as_ref().map_or(0, |_| VARIED_RUNS)
    }

    fn fails(&self, row: &Row) -> bool {
        row.is_failure()
            || self.shows.is_some_and(|it| row.found.iter().any(|found| it.is_shown_by(found)))
    }

    /// Whether a real run has failed by anything but other findings that are known. The finding of this test fails it,
    /// though it is usually among the known ones, too.
    fn is_failed_by(&self, Finished { row, evidence, .. }: &Finished, workload: &Workload) -> bool {
        let own = self.saved.as_ref().map(|saved| &saved.finding.signature);
        let is_other_known = |anomaly: &&str| {
            let name = own.map_or(&workload.name, |own| &own.workload);
            let found =
                Signature::new(name, workload, anomaly, evidence_of(evidence, row, anomaly));
            let mut ids = found.explained_by(false).into_iter().map(|signature| signature.id());
            own.is_none_or(|own| !own.explains(&found))
                && ids.any(|id| self.known.has(&id) && !self.known.has_expired(&id))
        };
        let failures = row.failures(workload);
        self.fails(row) && (failures.is_empty() || !failures.iter().all(is_other_known))
    }

    /// Why a real run without this bug does not count, if it has done far less than the run of the same workload that failed.
    fn shortfall(&self, row: &Row, workload: &Workload) -> Option<String> {
        let is_saved_run = self.exact.is_some() && *workload == self.workload;
        let failed = self.saved.as_ref()?.finding.exposure.as_ref().filter(|_| is_saved_run)?;
        // An inconclusive run has a reason of its own, and may hide a violation.
        Exposure::of(row, workload).filter(|_| row.inconclusive.is_none())?.shortfall(failed)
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
        Observed::new(&self.workload, self.trial(), (row, self.anomaly(row)), failure)
    }

    /// Runs until one run fails or `runs` have passed.
    fn simulate(&self, runs: u64, cancel: Cancel, watch: &mut dyn FnMut(u64)) -> Runs {
        let mut done = Runs::default();
        if let Some((workload, seed)) = self.exact.clone() {
            let (row, evidence) = simulated(&workload, seed, cancel);
            if self.fails(&row) {
                let mut observed =
                    self.observed(&row, Failure { workload, seed, evidence, exposure: None });
                // A shrunk run may show its finding as another anomaly, such as a stale read as a lost write.
                if let Some(Saved { finding, .. }) = &self.saved
                    && are_related(&finding.signature.anomaly, &observed.signature.anomaly)
                {
                    observed.signature.anomaly.clone_from(&finding.signature.anomaly);
                }
                return done.failing(observed);
            }
        }
        let ((first, ops), base) = (self.trial(), &self.workload);
        for trial in 0..runs * SIMULATED_ATTEMPTS {
            let seed = Seed(first.0.wrapping_add(trial));
            let next = (done.passed < runs)
                .then(|| run_trial(base, 0, trial, seed, ops, Search::Guided, cancel));
            let Some(row) = next.flatten().map(|next| next.row) else { break };
            if self.fails(&row) {
                let (anomaly, variant) = (self.anomaly(&row), reproduction(base, seed, ops));
                let shrunk = of_simulated_run(
                    base,
                    (seed, ops),
                    anomaly,
                    variant.clone(),
                    None,
                    Effort::until(cancel),
                );
                let failure = Failure {
                    workload: variant.0,
                    seed: variant.1,
                    evidence: String::new(),
                    exposure: None,
                };
                return done.failing(shrunk.unwrap_or_else(|| self.observed(&row, failure)));
            }
            done.add(&row, base);
            watch(done.passed);
        }
        done
    }

    /// Like [`Self::simulate`], with real nodes. Only a run that fails stays in `dir`.
    fn repeat(
        &self,
        runs: u64,
        (live, dir): (&LiveCampaign, &Path),
        watch: &mut dyn FnMut(u64),
    ) -> Result<Runs> {
        let seed = self.exact.as_ref().map_or(self.trial().0, |(_, seed)| *seed);
        let (saved_runs, mut done) = (runs.saturating_sub(self.varied_runs()), Runs::default());
        self.run_until(
            &mut done,
            saved_runs,
            (live, dir, ""),
            &|_| (self.workload.clone(), seed),
            watch,
        )?;
        if let Some(base) =
            self.varied.as_ref().filter(|_| done.passed >= saved_runs && done.failure.is_none())
        {
            let election =
                live.measure_election(base, &dir.join(format!("{}-election", self.id)))?;
            let draw = |turn: u64| {
                let seed = Seed(seed.0.wrapping_add(turn + 1));
                (draw_turn(base, turn, seed, election), seed)
            };
            self.run_until(&mut done, runs, (live, dir, "varied-"), &draw, watch)?;
        }
        Ok(done)
    }

    /// Adds runs until one fails, or `runs` have passed in all. `draw` gives the workload and the seed of each, by its number.
    fn run_until(
        &self,
        done: &mut Runs,
        runs: u64,
        (live, dir, kind): (&LiveCampaign, &Path, &str),
        draw: &dyn Fn(u64) -> (Workload, Seed),
        watch: &mut dyn FnMut(u64),
    ) -> Result<()> {
        let (mut begun, attempts) = (0, (runs - done.passed + 1).saturating_mul(REAL_ATTEMPTS));
        while done.passed < runs
            && done.failure.is_none()
            && begun < attempts
            && !live.cancel.is_requested()
        {
            let jobs = (live.jobs as u64).min(runs - done.passed);
            let plan = |nth| (draw(nth), dir.join(format!("{}-{kind}{nth}", self.id)));
            let planned: Vec<_> = (begun..begun + jobs).map(plan).collect();
            begun += jobs;
            planned.iter().try_for_each(|(_, dir)| remove(dir))?;
            let (passed, has_failed) = (AtomicU64::new(done.passed), AtomicBool::new(false));
            let work = |((workload, seed), dir): &((Workload, Seed), PathBuf),
                        on_start: &dyn Fn()| {
                let run = live.run_on(None, (workload, *seed), dir, on_start)?;
                match &run {
                    Some(run) if self.is_failed_by(run, workload) => {
                        has_failed.store(true, Relaxed);
                    }
                    Some(run) if self.shortfall(&run.row, workload).is_some() => {}
                    Some(run) if run.row.inconclusive.is_none() => _ = passed.fetch_add(1, Relaxed),
                    _ => {}
                }
                Ok(run)
            };
            let watch = RefCell::new(&mut *watch);
            let results = side_by_side::start_each(&planned, live.jobs, &work, &|_| {
                let goes_on = !has_failed.load(Relaxed);
                if goes_on {
                    watch.borrow_mut()(passed.load(Relaxed));
                }
                goes_on && !live.cancel.is_requested()
            });
            for (result, ((workload, seed), dir)) in results.into_iter().zip(planned) {
                let run = result.transpose()?.flatten();
                if let Some(run) = &run {
                    done.caveats.add(&run.row);
                }
                let shortfall = (run.as_ref())
                    .filter(|run| !self.is_failed_by(run, &workload))
                    .and_then(|run| self.shortfall(&run.row, &workload));
                match run {
                    _ if let Some(why) = shortfall => {
                        done.untested = Some(Gap::Untested(why));
                        remove(&dir)?;
                    }
                    Some(run) if self.fails(&run.row) && !self.is_failed_by(&run, &workload) => {
                        done.add_known(&run.row);
                        remove(&dir)?;
                    }
                    Some(run) if self.fails(&run.row) && done.failure.is_none() => {
                        let (exposure, evidence) =
                            (Exposure::of(&run.row, &workload), run.evidence);
                        let observed =
                            self.observed(&run.row, Failure { workload, seed, evidence, exposure });
                        done.failure = Some(Observed { run: Some(dir), ..observed });
                    }
                    run => {
                        if let Some(run) = run.filter(|run| !self.fails(&run.row)) {
                            done.add(&run.row, &workload);
                        }
                        remove(&dir)?;
                    }
                }
            }
        }
        Ok(())
    }
}

impl Regressions {
    /// The results in the store of a campaign; none if it had no regression tests.
    pub(crate) fn read(store: &Path) -> Result<Self> {
        let path = store.join(FILE);
        if path.exists() { FORMAT.read(&path) } else { Ok(Self::default()) }
    }

    pub fn save(&self, store: &Path) -> Result<()> {
        write_json(&store.join(FILE), &Self { version: FORMAT.version, ..self.clone() })
    }

    /// Only the tests that failed.
    #[must_use]
    pub fn failed(mut self) -> Self {
        self.tests.retain(Regression::has_failed);
        self
    }

    /// Adds the results of another shard. A failure counts, and so does a run that may hide one. A test that one shard
    /// had no time for is settled by the pass of another.
    pub fn join(&mut self, other: Self) {
        let weight = |test: &Regression| match test.assessment.conclusion() {
            Conclusion::Inconclusive(_) => 0,
            Conclusion::Pass(_) => 1,
            Conclusion::Undecided(_) => 2,
            Conclusion::Violation => 3,
        };
        for test in other.tests {
            match self.tests.iter_mut().find(|own| own.id == test.id) {
                Some(own) if weight(&test) > weight(own) => *own = test,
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
    pub fn run(
        &mut self,
        test: &RegressionTest,
        (runs, needed): (u64, u64),
        live: Option<(&LiveCampaign, &Path)>,
        cancel: Cancel,
        watch: &mut dyn FnMut(u64),
    ) -> Result<&mut Regression> {
        let begun = std::time::Instant::now();
        let all = match live {
            Some(live) => {
                test.repeat(runs, live, watch).with_context(|| test.path.display().to_string())?
            }
            None if test.workload.is_real() => bail!("{} needs real nodes", test.path.display()),
            None => test.simulate(runs, cancel, watch),
        };
        let assessment = all.assessment(needed, cancel.is_requested() || runs < needed);
        let mut caveats = test.workload.caveats();
        all.caveats.add_to(&mut caveats);
        let with_known = all.with_known;
        let (done, mut failure) = (all.passed + u64::from(all.failure.is_some()), all.failure);
        let own = test.saved.as_ref().map(|saved| &saved.finding.signature);
        let chance =
            test.rate().filter(|_| failure.is_none()).map(|rate| at_least_once(rate, done));
        let is_other_bug =
            own.zip(failure.as_ref()).is_some_and(|(own, Observed { signature, .. })| {
                let has_crash =
                    [&own.anomaly, &signature.anomaly].contains(&&NODE_FAILURE.to_owned());
                has_crash && (&own.anomaly, &own.detail) != (&signature.anomaly, &signature.detail)
            });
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
            None => match assessment.conclusion() {
                Conclusion::Pass(pass) => {
                    let varied = test
                        .varied
                        .as_ref()
                        .map(|_| format!(", {VARIED_RUNS} of them with other faults"));
                    let mut text =
                        format!("passed {}{}", counted(done, "run"), varied.unwrap_or_default());
                    if with_known > 0 {
                        text +=
                            &format!(" ({} had other, known findings)", counted(with_known, "run"));
                    }
                    if test.is_quick {
                        text += &format!(" of a quick test, in which {}", test.confidence(done));
                    }
                    Headline::passed(pass, text)
                }
                Conclusion::Violation => Headline::violated("a run was not as expected", false),
                Conclusion::Undecided(why) => Headline::inconclusive(why),
                Conclusion::Inconclusive(gap) => Headline::inconclusive(gap),
            },
        };
        let saved = failure.as_ref().and_then(|failure| failure.saved.as_ref());
        let counterexample = saved.map_or_default(|saved| saved.finding.counterexample.clone());
        let run = failure.as_ref().and_then(|failure| failure.run.clone());
        self.failures.extend(failure);
        let (id, seconds) = (test.id.clone(), begun.elapsed().as_secs_f64());
        self.tests.push(Regression {
            id,
            assessment,
            headline,
            runs: done,
            chance,
            seconds,
            is_required: true,
            is_other_bug,
            counterexample,
            run,
            caveats,
        });
        Ok(self.tests.last_mut().expect("it was just added"))
    }

    /// The headline of these tests alone.
    pub fn headline(&self) -> Headline {
        let each = self.tests.iter().map(|test| (test.assessment.conclusion(), 1));
        let tests = counted(self.tests.len() as u64, "regression test");
        let some = |what: &str, is_one: fn(&Regression) -> bool| {
            let ids: Vec<&str> = self
                .tests
                .iter()
                .filter(|test| is_one(test))
                .map(|test| test.id.as_str())
                .collect();
            format!("{} of {tests} {what}: {}", ids.len(), listed(&ids))
        };
        match Assessment::of_tests(each, Tolerance::None).conclusion() {
            Conclusion::Pass(pass) => Headline::passed(pass, format!("{tests} passed")),
            Conclusion::Violation => {
                Headline::violated(some("failed", Regression::has_failed), false)
            }
            _ if self.tests.is_empty() => Headline::inconclusive("nothing was run"),
            Conclusion::Undecided(_) | Conclusion::Inconclusive(_) => {
                Headline::inconclusive(some("had too few runs or no result", |test| {
                    test.why_inconclusive().is_some()
                }))
            }
        }
    }
}
