//! Shrinks a finding on real nodes. Runs are not deterministic, so each smaller workload must be seen to fail, and the
//! rate of the last one is measured in runs of its own.

use std::cmp::Reverse;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};
use std::{fs, iter};

use anyhow::{Context as _, Result};
use quorate_harness::support::rng::Seed;
use quorate_run::judge::{DEFECTS, NODE_FAILURE, UNAVAILABLE};
use quorate_run::store::FAILURE;
use quorate_run::support::side_by_side::start_each;
use quorate_run::verdict::VerdictFile;
use quorate_workload::Workload;

use super::regression::are_related;
use super::remove;
use super::saved::{Failure, Saved};
use super::signature::Signature;
use crate::torture::real::{
    Finished, LiveCampaign, Repeats, few_turns, recordings, shorter, smaller,
};
use crate::torture::{Exposure, evidence_of};

/// The further runs of a workload whose first run has shown the finding.
const CONFIRMATIONS: u64 = 2;
/// So many faults are few enough, if they make a failure steadier.
const FEW: usize = 3;
/// The runs that measure the rate, and how many of them should fail.
const REPEATS: u64 = 5;
const FAILURES_WANTED: u64 = 4;

/// The finding that a smaller workload must show.
#[derive(Debug, Clone)]
pub struct Sought(Signature);

impl Sought {
    /// What the run in a directory has found: this anomaly, or else its first finding. `None` if it has no such finding.
    pub fn of_run(dir: &Path, workload: &Workload, wanted: Option<&str>) -> Result<Option<Self>> {
        let verdict = VerdictFile::read(&dir.join("verdict.json"));
        let verdict = verdict.context("expected a run that has ended")?;
        let mut found: Vec<(&str, String)> = Vec::new();
        let failure = fs::read_to_string(dir.join(FAILURE)).unwrap_or_default();
        found.extend(quorate_stored::run::node_error(&failure).map(|error| (NODE_FAILURE, error)));
        if let Some(breach) = &verdict.breach {
            let name = breach.title.split(':').next().unwrap_or_default();
            let is_defect = DEFECTS.contains(&name) || name == UNAVAILABLE;
            found.extend(is_defect.then(|| (name, breach.story.join("\n"))));
        }
        found.extend(verdict.violations.iter().map(|one| (one.anomaly.name(), String::new())));
        let found = found.iter().find(|(name, _)| wanted.is_none_or(|wanted| wanted == *name));
        Ok(found
            .map(|(name, evidence)| Self(Signature::new(&workload.name, workload, name, evidence))))
    }

    /// That of a saved finding; `None` if the file is another workload.
    pub fn of_file(path: &Path) -> Result<Option<Self>> {
        let saved = Saved::parse(&quorate_harness::support::text::read(path)?)?;
        Ok(saved.map(|saved| Self(saved.finding.signature)))
    }

    pub fn name(&self) -> &str {
        &self.0.anomaly
    }

    fn is(&self, other: &Signature) -> bool {
        let Signature { anomaly, detail, .. } = &self.0;
        *detail == other.detail
            && (*anomaly == other.anomaly || are_related(anomaly, &other.anomaly))
    }
}

/// A search for a smaller workload.
pub struct Reduction<'r> {
    pub live: &'r LiveCampaign,
    pub workload: &'r Workload,
    pub seed: Seed,
    /// `None` for the first finding that a run shows.
    pub sought: Option<Sought>,
    /// The directory of the run that showed it, if there is one.
    pub run: Option<&'r Path>,
    /// A directory for the runs of the search.
    pub scratch: &'r Path,
    pub deadline: Instant,
    /// Gets the number of runs so far, and the workload that is tried next.
    pub watch: &'r mut dyn FnMut(u64, &Workload),
}

/// The result of a search.
pub struct Reduced {
    /// The number of all its runs.
    pub runs: u64,
    /// Whether the time ended before all smaller workloads were tried.
    pub is_cut_short: bool,
    /// `None` if none of them has shown the finding.
    pub found: Option<(Workload, Saved)>,
}

/// A workload that has shown the finding.
#[derive(Clone)]
struct Shown {
    workload: Workload,
    signature: Signature,
    evidence: String,
    /// The directory of one such run.
    dir: PathBuf,
    exposure: Option<Exposure>,
    repeats: Repeats,
}

impl Shown {
    fn is_steady(&self) -> bool {
        self.repeats.failures == self.repeats.runs
    }
}

struct Search<'r> {
    of: Reduction<'r>,
    runs: u64,
    /// The time of the last runs that went side by side.
    round: Duration,
    tried: Vec<Workload>,
    is_cut_short: bool,
}

impl Reduction<'_> {
    pub fn run(self) -> Result<Reduced> {
        let (round, tried) = (Duration::ZERO, Vec::new());
        let mut search = Search { of: self, runs: 0, round, tried, is_cut_short: false };
        let mut chain: Vec<Shown> = Vec::from_iter(search.reproduce()?);
        while let Some(best) = chain.last()
            && let Some(next) = search.improve(best)?
        {
            chain.push(next);
        }
        let best = search.measure(chain)?;
        let Reduction { workload: base, seed, .. } = search.of;
        let found =
            best.map(|Shown { workload, signature, evidence, exposure, repeats, .. }| {
                let failure = Failure { workload: workload.clone(), seed, evidence, exposure };
                let mut saved = Saved::new(signature, failure, base, seed, 0);
                saved.set_repeats(repeats);
                (workload, saved)
            });
        Ok(Reduced { runs: search.runs, is_cut_short: search.is_cut_short, found })
    }
}

impl Search<'_> {
    /// Whether the time is enough for so many rounds.
    fn has_time(&self, rounds: u64) -> bool {
        let left = self.of.deadline.saturating_duration_since(Instant::now());
        left > self.round * rounds as u32 && !self.of.live.cancel.is_requested()
    }

    fn jobs(&self) -> u64 {
        self.of.live.jobs as u64
    }

    /// Runs the workload, and the faults that its run really had, until the finding is back.
    fn reproduce(&mut self) -> Result<Option<Shown>> {
        let mut all = self.of.run.map_or_default(|run| recordings(run, self.of.workload));
        all.push(self.of.workload.without_must_reach());
        all.sort_by_key(|one| one.nemesis.len());
        let mut turns = all.iter().cycle();
        while self.has_time(1) {
            let batch: Vec<&Workload> = turns.by_ref().take(self.of.live.jobs).collect();
            if let Some(first) = self.steadiest(&batch)? {
                return Ok(Some(first));
            }
        }
        Ok(None)
    }

    /// A workload that is smaller and fails every time. While the best one does not, also one that fails more often.
    fn improve(&mut self, best: &Shown) -> Result<Option<Shown>> {
        let Shown { workload, dir, .. } = best;
        let most = if best.is_steady() { 0 } else { FEW };
        let mut all = recordings(dir, workload);
        all.extend(few_turns(&self.of.workload.without_must_reach(), workload));
        all.retain(|one| one.nemesis.len() < workload.nemesis.len() || one.nemesis.len() <= most);
        all.extend(smaller(workload).into_iter().chain(shorter(workload)));
        // Faults that missed the finding in a long run would miss it in a shorter one, too.
        all.retain(|one| {
            let is_tried = |old: &Workload| {
                old == one || old.nemesis == one.nemesis && one.nemesis != workload.nemesis
            };
            one != workload && !self.tried.iter().any(is_tried)
        });
        let is_better = |shown: &Shown| {
            let (own, old) = (shown.repeats.failures, best.repeats.failures);
            let is_smaller = shown.workload.nemesis.len() < workload.nemesis.len();
            shown.is_steady()
                || own > old
                || own == old && is_smaller && workload.nemesis.len() > FEW
        };
        for batch in all.chunks(self.of.live.jobs) {
            // Time is left for a second measurement.
            let rounds =
                1 + CONFIRMATIONS.div_ceil(self.jobs()) + 2 * REPEATS.div_ceil(self.jobs());
            if !self.has_time(rounds) {
                self.is_cut_short = true;
                break;
            }
            let shown = self.steadiest(&Vec::from_iter(batch))?.filter(is_better);
            self.tried.extend_from_slice(batch);
            if shown.is_some() {
                return Ok(shown);
            }
        }
        Ok(None)
    }

    /// Runs each workload once, and then repeats those that have shown the finding, until one does so every time.
    fn steadiest(&mut self, workloads: &[&Workload]) -> Result<Option<Shown>> {
        let mut all = Vec::from_iter(self.try_each(workloads, 1)?.into_iter().flatten());
        for batch in all.chunks_mut(self.jobs().div_ceil(CONFIRMATIONS) as usize) {
            let workloads: Vec<&Workload> = batch.iter().map(|shown| &shown.workload).collect();
            let again = self.try_each(&workloads, CONFIRMATIONS)?;
            for (shown, again) in batch.iter_mut().zip(again) {
                shown.repeats.runs += CONFIRMATIONS;
                shown.repeats.failures += again.map_or(0, |again| again.repeats.failures);
            }
            if batch.iter().any(Shown::is_steady) {
                break;
            }
        }
        Ok(all.into_iter().min_by_key(|shown| Reverse(shown.repeats.failures)))
    }

    /// Measures the rate of the smallest workload. If that is low, tries a longer run, in which its faults repeat, and then
    /// the workloads before it.
    fn measure(&mut self, chain: Vec<Shown>) -> Result<Option<Shown>> {
        let mut earlier = chain.into_iter().rev();
        let Some(smallest) = earlier.next() else { return Ok(None) };
        let longer = [2, 4].map(|times| {
            let mut longer = smallest.clone();
            longer.workload.clients.time_limit *= times;
            longer
        });
        // The runs for which it was chosen do not count.
        let mut best = Shown { repeats: Repeats::default(), ..smallest.clone() };
        for (place, one) in iter::once(smallest).chain(longer).chain(earlier).enumerate() {
            // Fewer runs are better than none, but no ground to prefer another workload.
            let fewest = if place == 0 { 1 } else { REPEATS };
            let times =
                (fewest..=REPEATS).rfind(|times| self.has_time(times.div_ceil(self.jobs())));
            let Some(times) = times.filter(|_| best.repeats.failures < FAILURES_WANTED) else {
                break;
            };
            let before = self.runs;
            match self.try_each(&[&one.workload], times)?.pop().flatten() {
                Some(shown) if shown.repeats.failures > best.repeats.failures => best = shown,
                None if place == 0 => best.repeats.runs = self.runs - before,
                _ => {}
            }
        }
        Ok(Some(best))
    }

    /// Runs each workload so many times. Runs that are cancelled do not count.
    fn try_each(&mut self, workloads: &[&Workload], times: u64) -> Result<Vec<Option<Shown>>> {
        let (live, seed, begun) = (self.of.live, self.of.seed, Instant::now());
        (self.of.watch)(self.runs, workloads[0]);
        let places = (0..workloads.len()).flat_map(|place| iter::repeat_n(place, times as usize));
        let planned: Vec<(usize, PathBuf)> = (places.zip(self.runs..))
            .map(|(place, number)| (place, self.of.scratch.join(number.to_string())))
            .collect();
        let work = |(place, dir): &(usize, PathBuf), on_start: &dyn Fn()| {
            live.run_on(None, (workloads[*place], seed), dir, on_start)
        };
        let results = start_each(&planned, live.jobs, &work, &|_| !live.cancel.is_requested());
        self.round = begun.elapsed() / (planned.len() as u64).div_ceil(self.jobs()) as u32;
        let is_hopeless = self.runs == 0 && results.iter().flatten().all(Result::is_err);
        let mut all: Vec<Option<Shown>> = vec![None; workloads.len()];
        let mut repeats = vec![Repeats::default(); workloads.len()];
        for (result, (place, dir)) in results.into_iter().zip(planned) {
            // Another bug may keep a cluster from starting. That run has missed the finding, and the search goes on.
            let has_ended = matches!(result, Some(Ok(Some(_)) | Err(_)));
            let run = match result.transpose() {
                Err(error) if is_hopeless => return Err(error),
                run => run.ok().flatten().flatten(),
            };
            repeats[place].runs += u64::from(has_ended);
            self.runs += u64::from(has_ended);
            let exposure = run.as_ref().and_then(|run| Exposure::of(&run.row, workloads[place]));
            let found = run.and_then(|run| self.finding_in(&run, workloads[place]));
            repeats[place].failures += u64::from(found.is_some());
            match found.filter(|_| all[place].is_none()) {
                Some((signature, evidence)) => {
                    let (workload, repeats) = (workloads[place].clone(), Repeats::default());
                    all[place] =
                        Some(Shown { workload, signature, evidence, dir, exposure, repeats });
                }
                None => remove(&dir)?,
            }
        }
        let with = |(shown, repeats): (Option<Shown>, Repeats)| Some(Shown { repeats, ..shown? });
        Ok(all.into_iter().zip(repeats).map(with).collect())
    }

    /// The finding that is sought, with its evidence, if this run has it.
    fn finding_in(&mut self, run: &Finished, workload: &Workload) -> Option<(Signature, String)> {
        // An anomaly that the settings allow may be sought, too.
        let names = match self.of.sought {
            Some(_) => run.row.found.iter().map(String::as_str).collect(),
            None => run.row.failures(workload),
        };
        names.into_iter().find_map(|name| {
            let evidence = evidence_of(&run.evidence, &run.row, name);
            let signature = Signature::new(&self.of.workload.name, workload, name, evidence);
            let sought = self.of.sought.get_or_insert_with(|| Sought(signature.clone()));
            sought.is(&signature).then(|| (signature, evidence.to_owned()))
        })
    }
}
