//! Makes a finding in real nodes come back: runs it again with fewer faults, and counts how often the result shows it.
//!
//! Sequences repeat for as long as a run lasts. So without the others, the guilty one also comes more often.

use std::path::Path;
use std::time::{Duration, Instant};
use std::{fmt, fs, thread};

use anyhow::{Context as _, Result};
use quorate_harness::nemesis::{FaultKind, FaultSchedule, remove_fault, sequences};
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use quorate_harness::support::wording::counted;
use quorate_run::judge::NODE_FAILURE;
use quorate_run::store::{replace, workload_file};
use quorate_workload::{Audit, Workload};
use serde::{Deserialize, Serialize};

use super::folder::{SCHEDULE, SUSPECTS};
use super::{Finished, LiveCampaign, read_variant, read_workload, run_dir, saved_as};
use crate::log_words::is_same_crash;
use crate::torture::{CampaignStore, Exposure, Group};

/// Real runs are not deterministic, so a smaller workload has this many runs to show the finding.
const ATTEMPTS: u64 = 2;
/// A shorter run rarely has the time to recover from its faults, and would be inconclusive once the bug is fixed.
const RUN_MIN: Nanos = 5 * SECOND;
const REPEATS: &str = "repeats.json";

/// How often a workload has shown a finding again. The run for which it was chosen does not count.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Repeats {
    pub failures: u64,
    pub runs: u64,
}

impl fmt::Display for Repeats {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the finding came back in {} of {}", self.failures, counted(self.runs, "run"))
    }
}

/// What the runs of a shrunk workload have shown.
#[derive(Debug, Default, Serialize, Deserialize)]
pub(crate) struct Measured {
    #[serde(flatten)]
    pub(crate) repeats: Repeats,
    /// That of one which has failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub(crate) exposure: Option<Exposure>,
}

impl Measured {
    /// Those of the shrunk workload of a run.
    pub(crate) fn read(run: &Path) -> Option<Self> {
        serde_json::from_slice(&fs::read(run.join(REPEATS)).ok()?).ok()
    }
}

/// The search for the smallest workload that shows a finding.
struct Search {
    best: Workload,
    repeats: Repeats,
    /// What to try next, in order.
    candidates: Vec<Workload>,
    /// The runs of the first candidate so far.
    misses: u64,
    /// The faults of the workloads that have missed the finding.
    spared: Vec<Vec<FaultSchedule>>,
}

impl Search {
    fn new(best: Workload, guesses: impl IntoIterator<Item = Workload>) -> Self {
        Self {
            candidates: guesses.into_iter().chain(smaller(&best)).collect(),
            best,
            repeats: Repeats::default(),
            misses: 0,
            spared: Vec::new(),
        }
    }

    /// The workload to run next, and how many runs it can use.
    fn next(&self) -> (&Workload, u64) {
        self.candidates
            .first()
            .map_or((&self.best, u64::MAX), |candidate| (candidate, ATTEMPTS - self.misses))
    }

    fn learn(&mut self, Repeats { failures, runs }: Repeats) {
        if self.candidates.is_empty() {
            self.repeats = Repeats {
                failures: self.repeats.failures + failures,
                runs: self.repeats.runs + runs,
            };
        } else if failures > 0 {
            self.repeats = Repeats {
                failures: failures - 1,
                runs: std::mem::take(&mut self.misses) + runs - 1,
            };
            self.best = self.candidates.remove(0);
            self.candidates = smaller(&self.best);
            self.candidates
                .retain(|it| it.nemesis == self.best.nemesis || !self.spared.contains(&it.nemesis));
        } else if self.misses + runs < ATTEMPTS {
            self.misses += runs;
        } else {
            self.spared.push(self.candidates.remove(0).nemesis);
            self.misses = 0;
        }
    }
}

impl LiveCampaign {
    /// Like [`Self::shrink`], and calls `watch` with each workload that it is about to try. The last third of the runs, or of the
    /// time until a deadline, repeats the result.
    pub fn shrink_watched(
        &self,
        store: &CampaignStore,
        group: &Group,
        original: Option<&Workload>,
        (runs, deadline): (u64, Option<Instant>),
        watch: &mut dyn FnMut(&Workload),
    ) -> Result<()> {
        let (name, dir) =
            (saved_as(&group.workload, group.seed, "-shrunk"), run_dir(store, group.seed));
        if runs == 0 || store.file(&name).exists() {
            return Ok(());
        }
        let workload = read_variant(store, group.seed)?;
        if workload.target.is_existing() {
            // That would be more runs in the user's cluster than were asked for.
            return Ok(());
        }
        // A recording only replaces the workload once it has shown the finding itself.
        let recordings = [SUSPECTS, SCHEDULE].map(|name| read_workload(&dir.join(name)).ok());
        let (mut search, mut done) = (Search::new(workload, recordings.into_iter().flatten()), 0);
        let (begun, first) = (Instant::now(), search.best.clone());
        let left =
            || deadline.map_or(Duration::MAX, |end| end.saturating_duration_since(Instant::now()));
        // The time of the last runs.
        let mut took = Duration::ZERO;
        let mut exposure = None;
        while done < runs && left() > took && !self.cancel.is_requested() {
            if done >= runs - runs / 3 || left() < (begun.elapsed() / 2).max(2 * took) {
                search.candidates.clear();
            }
            let before = Instant::now();
            let (workload, wanted) = search.next();
            let count = wanted.min(self.jobs as u64).min(runs - done);
            (0..count).for_each(|_| watch(workload));
            let mut workload = workload.clone();
            // It was read from the store, which has no secrets.
            if let Some((real, original)) =
                workload.target.real_mut().zip(original.and_then(Workload::real))
            {
                real.spec_mut().secrets = original.spec.secrets.clone();
            }
            let measured = self.repeat(&workload, count, store, group)?;
            search.learn(measured.repeats);
            // A workload that has failed is the best one from now on.
            exposure = measured.exposure.or(exposure);
            (done, took) = (done + count, before.elapsed());
            // If it is stopped before it has learned anything, the next command tries again.
            if search.best != first
                || search.repeats.runs > 0
                || done == runs && !self.cancel.is_requested()
            {
                let measured = Measured { repeats: search.repeats, exposure: exposure.clone() };
                replace(&dir.join(REPEATS), |out| Ok(serde_json::to_writer(out, &measured)?))?;
                store.save(&name, &workload_file::text(&search.best, Some(group.seed)))?;
            }
        }
        Ok(())
    }

    /// Runs a workload `count` times at once. Runs that are cancelled or do not start are not counted.
    fn repeat(
        &self,
        workload: &Workload,
        count: u64,
        store: &CampaignStore,
        group: &Group,
    ) -> Result<Measured> {
        let (dir, crash) = (
            store.file("runs/shrinking"),
            fs::read_to_string(run_dir(store, group.seed).join("error.txt")).unwrap_or_default(),
        );
        let shows_it = |run: &&Finished| {
            run.row.is_failure()
                && run.row.found.contains(&group.finding)
                && (group.finding != NODE_FAILURE || is_same_crash(&crash, &run.evidence))
        };
        let run =
            |number: u64| self.run(workload, group.seed, &dir.join(number.to_string())).ok()?;
        let runs: Vec<Finished> = thread::scope(|scope| {
            let threads: Vec<_> =
                (0..count).map(|number| scope.spawn(move || run(number))).collect();
            threads
                .into_iter()
                .filter_map(|it| it.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic)))
                .collect()
        });
        fs::remove_dir_all(&dir).with_context(|| format!("cannot remove {}", dir.display()))?;
        let failed: Vec<&Finished> = runs.iter().filter(shows_it).collect();
        Ok(Measured {
            repeats: Repeats { failures: failed.len() as u64, runs: runs.len() as u64 },
            exposure: failed.first().and_then(|run| Exposure::of(&run.row, workload)),
        })
    }
}

/// A workload with the faults that its failed run in `dir` really had: those around the failure in a short run and in a
/// whole one, and then all of them.
pub(crate) fn recordings(dir: &Path, workload: &Workload) -> Vec<Workload> {
    let mut all = Vec::new();
    for recorded in
        [SUSPECTS, SCHEDULE].iter().filter_map(|name| read_workload(&dir.join(name)).ok())
    {
        // The file has no secrets.
        let whole = Workload { nemesis: recorded.nemesis, ..workload.without_must_reach() };
        let once: Nanos = whole.nemesis.iter().map(|fault| fault.interval + fault.duration).sum();
        let enough = (3 * once).next_multiple_of(SECOND) + RUN_MIN;
        if 2 * enough <= whole.clients.time_limit {
            let mut short = whole.clone();
            short.clients.time_limit = enough;
            all.push(short);
        }
        all.push(whole);
    }
    all
}

/// A workload with one or two of its different turns, which then repeat for the whole run. Those come first that have the
/// kinds of faults of `suspect`.
pub(crate) fn few_turns(workload: &Workload, suspect: &Workload) -> Vec<Workload> {
    let mut turns: Vec<&[FaultSchedule]> = Vec::new();
    for turn in sequences(&workload.nemesis).filter(|turn| turn[0].directions.wait_for.is_some()) {
        turns.extend((!turns.contains(&turn)).then_some(turn));
    }
    let alone = turns.iter().map(|turn| turn.to_vec());
    let pairs = (1..turns.len()).flat_map(|second| (0..second).map(move |first| (first, second)));
    let pairs = pairs.map(|(first, second)| [turns[first], turns[second]].concat());
    let mut all: Vec<Vec<FaultSchedule>> = alone.chain(pairs).collect();
    all.sort_by_key(|faults| {
        let is_missing =
            |wanted: &&FaultSchedule| faults.iter().all(|fault| fault.kind != wanted.kind);
        suspect.nemesis.iter().filter(is_missing).count()
    });
    all.into_iter().map(|nemesis| Workload { nemesis, ..workload.clone() }).collect()
}

/// A workload with turns in half the time, and any workload with faults half as long.
pub(crate) fn shorter(workload: &Workload) -> Vec<Workload> {
    let (mut all, mut sooner, mut briefer) = (Vec::new(), workload.clone(), workload.clone());
    sooner.clients.time_limit = (workload.clients.time_limit / 2).next_multiple_of(SECOND);
    let has_turns = workload.nemesis.iter().any(|fault| fault.directions.wait_for.is_some());
    all.extend((has_turns && sooner.clients.time_limit >= RUN_MIN).then_some(sooner));
    for fault in briefer.nemesis.iter_mut().filter(|fault| fault.duration >= SECOND) {
        fault.duration = (fault.duration / 2).next_multiple_of(MILLISECOND);
    }
    all.extend((briefer.nemesis != workload.nemesis).then_some(briefer));
    all
}

/// The schedule with each half of its turns. Those with the same kinds of faults stay together, as long as there are others.
fn halves(faults: &[FaultSchedule]) -> Vec<Vec<FaultSchedule>> {
    let (turns, beside): (Vec<_>, Vec<_>) =
        sequences(faults).partition(|it| it[0].directions.wait_for.is_some());
    let kinds = |turn: &[FaultSchedule]| {
        turn.iter().map(|fault| (!fault.kind.changes_state, fault.kind.name)).collect::<Vec<_>>()
    };
    let mut sorts: Vec<_> = turns.iter().map(|turn| kinds(turn)).collect();
    sorts.sort();
    sorts.dedup();
    let is_in_first = |place: usize| {
        if sorts.len() > 1 {
            kinds(turns[place]) < sorts[sorts.len() / 2]
        } else {
            place < turns.len() / 2
        }
    };
    let half = |is_first: bool| {
        let own = (0..turns.len())
            .filter(|place| is_in_first(*place) == is_first)
            .map(|place| turns[place]);
        beside.iter().copied().chain(own).flatten().cloned().collect()
    };
    if turns.len() > 1 { vec![half(true), half(false)] } else { Vec::new() }
}

/// The workload with half of its turns, without each of its faults, without each of their targets, and half as long.
pub(crate) fn smaller(workload: &Workload) -> Vec<Workload> {
    if workload.runbook().is_some() {
        // Without its repair, a runbook would fail for a reason of its own.
        let keeps_guarantee =
            |shorter: &Workload| shorter.promise().condition == workload.promise().condition;
        return workload.with_fewer_steps().filter(keeps_guarantee).collect();
    }
    if workload.is_probe() {
        // Its experiments have their own targets and times, so only whole experiments can go.
        let plan = quorate_run::probe::Plan::in_run(workload);
        let experiments = Some(plan.experiments()).filter(|all| all.len() > 1).unwrap_or_default();
        return experiments.into_iter().map(|experiment| plan.alone(experiment).workload).collect();
    }
    let mut all = Vec::new();
    let mut add = |change: &dyn Fn(&mut Workload)| {
        let mut smaller = workload.clone();
        change(&mut smaller);
        all.push(smaller);
    };
    // Otherwise a finding would be named after a crash that it does not need.
    if workload.audit_restarts_nodes()
        && workload.nemesis.iter().all(|fault| *fault.kind != FaultKind::CRASH)
    {
        add(&|smaller| smaller.clients.audit = Some(Audit::Compare));
    }
    for half in halves(&workload.nemesis) {
        add(&|it| it.nemesis.clone_from(&half));
    }
    // An upgrade is part of the system under test.
    for fault in
        (0..workload.nemesis.len()).filter(|it| *workload.nemesis[*it].kind != FaultKind::UPGRADE)
    {
        add(&|it| remove_fault(&mut it.nemesis, fault));
    }
    for (place, fault) in workload.nemesis.iter().enumerate() {
        for target in (0..fault.targets.len()).filter(|_| fault.targets.len() > 1) {
            add(&|it| _ = it.nemesis[place].targets.remove(target));
        }
    }
    // A shorter run would repeat its turns less often.
    let has_turns = workload.nemesis.iter().any(|fault| fault.directions.wait_for.is_some());
    if !has_turns && workload.clients.time_limit >= 2 * SECOND {
        add(&|it| it.clients.time_limit /= 2);
    }
    all
}

#[cfg(test)]
mod tests {
    use quorate_harness::nemesis::Targets;

    use super::super::tests::{RAFT, parsed};
    use super::*;

    fn shrink(workload: &Workload, runs: u64, fails: &mut dyn FnMut(&Workload) -> bool) -> Search {
        let mut search = Search::new(workload.clone(), None);
        for _ in 0..runs {
            search.learn(Repeats { failures: fails(search.next().0).into(), runs: 1 });
        }
        search
    }

    #[test]
    fn any_guilty_turn_is_left_alone_and_its_rate_is_measured() {
        let turn = |seed: usize| {
            format!(
                "[[nemesis]]\nfault = '{}'\nwait_for = 'service'\nseed = {seed}\n",
                ["crash", "pause", "partition"][seed % 3]
            )
        };
        let workload = parsed(
            &("[system]\nname = 'etcd'\n".to_owned() + &(0..16).map(turn).collect::<String>()),
        );
        for guilty in &workload.nemesis {
            let search = shrink(&workload, 40, &mut |it| it.nemesis.contains(guilty));
            assert_eq!(search.best, Workload { nemesis: vec![guilty.clone()], ..workload.clone() });
            assert!(search.repeats.runs > 4 && search.repeats.failures == search.repeats.runs);
        }
    }

    #[test]
    fn only_what_a_finding_needs_is_left_though_it_shows_in_every_second_run() {
        let (workload, mut runs) = (parsed(RAFT), 0);
        let fails = &mut |it: &Workload| {
            runs += 1;
            let has_fault = it.nemesis.iter().any(|it| it.targets.contains(&Targets::Majority));
            runs % 2 == 0 && has_fault && it.clients.time_limit > 4 * SECOND
        };
        let shrunk = shrink(&workload, 100, fails).best;
        assert!(matches!(&shrunk.nemesis[..], [fault] if fault.targets == [Targets::Majority]));
        assert_eq!(shrunk.clients.time_limit, 5 * SECOND);
        assert_eq!(shrink(&workload, 100, &mut |_| false).best, workload);
    }
}
