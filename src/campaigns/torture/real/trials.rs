//! The loop of a campaign on real nodes: it draws trials, runs some at once, and learns from each.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::channel;
use std::time::{Duration, Instant};
use std::{fs, thread};

use anyhow::{Context as _, Result};
use quorate_harness::support::text::without_numbers;
use quorate_harness::support::warnings::warn;
use quorate_harness::world::LiveError;
use quorate_nodes::world::ClusterSlot;
use quorate_run::probe::Experiment;
use quorate_run::store::{date, now};
use quorate_workload::{Aspect, Workload};
use rustc_hash::FxHashSet;

use super::company::Company;
use super::corpus::{KnownQuorums, Recipe, Schedules};
use super::episodes::{Episodes, Ledger};
use super::experiments::{Clusters, ExperimentRun, Unplaced, caveats_of};
use super::machine::Machine;
use super::throttle::{Throttle, load_per_core};
use super::{
    Election, Finished, LiveCampaign, draw_fixed, draw_recipe, keep, opening, probe, run_dir,
    strongest_variant, swarm,
};
use crate::torture::{CampaignStore, Plan, Row, Tally};

/// What ends a campaign before its plan does.
#[derive(Clone, Copy)]
pub struct Limits<'a> {
    /// Further trials only begin while this says so.
    pub goes_on: &'a dyn Fn(&Tally) -> bool,
    /// When the runs in progress will be dropped.
    pub deadline: Option<Instant>,
    pub choices: &'a Choices,
}

/// What the user has said about a campaign besides its plan.
#[derive(Debug, Clone, Default)]
pub struct Choices {
    /// The only activities of its runs, which then begin without a probe. All are used if it is empty.
    pub activities: Vec<String>,
    /// Whether only one cluster of the user's own server may run at a time, since it might share files.
    pub has_one_cluster: bool,
    /// The name of what is tested.
    pub label: String,
}

/// A trial that has been drawn.
struct Trial {
    number: u64,
    variant: Workload,
    recipe: Recipe,
    episodes: Episodes,
    /// As it was when the trial was drawn.
    ledger: Ledger,
    dir: PathBuf,
    begun: Instant,
    /// The experiments of a probe that get clusters of their own.
    experiments: Vec<ExperimentRun>,
    clusters: Clusters,
    /// The sizes that it takes from an earlier night, instead of measuring them.
    reused: Option<KnownQuorums>,
    /// The further experiments that have failed.
    unplaced: Vec<Unplaced>,
    /// The experiments that had the time to end.
    ended: Vec<Experiment>,
}

impl Trial {
    fn new(number: u64, variant: Workload, recipe: Recipe, dir: PathBuf) -> Self {
        Self {
            number,
            variant,
            recipe,
            episodes: Episodes::default(),
            ledger: Ledger::default(),
            dir,
            begun: Instant::now(),
            experiments: Vec::new(),
            clusters: Clusters::SideBySide,
            reused: None,
            unplaced: Vec::new(),
            ended: Vec::new(),
        }
    }
}

/// What one trial leaves to the next.
struct State<'a> {
    campaign: &'a LiveCampaign,
    plan: &'a Plan,
    store: &'a mut CampaignStore,
    rows: &'a mut Vec<Row>,
    /// By workload, once it is measured.
    elections: Vec<Option<Election>>,
    /// By workload, its first run if that is a probe.
    probes: Vec<Option<Workload>>,
    choices: &'a Choices,
    /// The numbers of the trials that have begun, also in an earlier part of the campaign.
    begun: FxHashSet<u64>,
    schedules: Schedules,
    throttle: Throttle,
}

/// Whether the faults of a variant are episodes, or have come from the grammar.
fn has_schedule(base: &Workload, variant: &Workload) -> bool {
    base.varied.contains(&Aspect::Faults) && variant.runbook().is_none() && !variant.is_probe()
}

/// Whether a run has shown something that its guarantee allows, and that no earlier run of its workload has.
fn is_first_witness(row: &Row, earlier: &[Row]) -> bool {
    let shown = |row: &Row| -> Vec<String> {
        let caveats = row.circumstances.iter().flat_map(|known| &known.caveats);
        caveats.flat_map(|caveats| &caveats.found).map(|line| without_numbers(line)).collect()
    };
    let mut new = shown(row);
    for other in earlier.iter().filter(|other| other.workload == row.workload) {
        let known = shown(other);
        new.retain(|line| !known.contains(line));
    }
    !new.is_empty()
}

fn with_strongest_modes(base: &Workload) -> Workload {
    let (mut fixed, modes) = (base.clone(), strongest_variant(base).real().map(|real| real.modes));
    if let Some((real, modes)) =
        fixed.target.real_mut().zip(modes).filter(|_| base.own_server().is_none())
    {
        (real.modes.read, real.modes.write) = (modes.read, modes.write);
        fixed.varied.retain(|aspect| ![Aspect::Read, Aspect::Write].contains(aspect));
    }
    fixed
}

impl State<'_> {
    fn election(&mut self, workload: usize) -> Result<Election> {
        // Independent runs are those of a calibration, which times them.
        if self.elections[workload].is_none() && self.campaign.is_steered {
            let dir = self.store.file("runs/election");
            let measured = self.campaign.measure_election(&self.plan.workloads[workload], &dir);
            self.elections[workload] =
                Some(measured.with_context(|| format!("the run in {} failed", dir.display()))?);
        }
        Ok(self.elections[workload].unwrap_or_default())
    }

    /// `None` if there is no time left for it.
    fn draw(&mut self, number: u64) -> Result<Option<Trial>> {
        let (plan, (workload, seed)) = (self.plan, self.plan.trial(number));
        let (turn, probe) = (number / plan.workloads.len() as u64, &self.probes[workload]);
        let (dir, turn) = (run_dir(self.store, seed), turn.checked_sub(probe.is_some().into()));
        // Counting from the first seed lets short campaigns with other seeds have other activities.
        let mut recipe = Recipe::new(plan.first.0.wrapping_add(turn.unwrap_or(0)), seed);
        if let Some(whole) = probe.clone().filter(|_| turn.is_none()) {
            return Ok(Some(
                self.with_experiments(workload, Trial::new(number, whole, recipe, dir)),
            ));
        }
        let (base, election) = (&plan.workloads[workload], self.election(workload)?);
        let ledger = self.schedules.ledger_of(&base.name).limited_to(&self.choices.activities);
        let opening = turn.and_then(|turn| opening::workloads(base).into_iter().nth(turn as usize));
        let (mut variant, episodes) = if base.varied.is_empty() && base.runbook().is_none() {
            (draw_fixed(plan, number, election), Episodes::default())
        } else if let Some(first) = &opening {
            let is_first = turn == Some(0) && self.campaign.is_steered;
            let ledger =
                if is_first { ledger.clone().limited_to_own_faults() } else { ledger.clone() };
            draw_recipe(first, &recipe, &ledger, election)
        } else if turn == Some(0) {
            // However short a campaign is, it tests the strongest guarantee.
            draw_recipe(&with_strongest_modes(base), &recipe, &ledger, election)
        } else {
            draw_recipe(base, &recipe, &ledger, election)
        };
        if has_schedule(base, &variant)
            && episodes.possible.is_empty()
            && opening.is_none()
            && self.campaign.is_steered
            && self.choices.activities.is_empty()
            && let Some(varied) = self.schedules.of(&base.name).vary(seed)
        {
            variant = draw_recipe(base, &varied, &ledger, election).0;
            recipe = varied;
        }
        let begun = Instant::now();
        if variant.runbook().is_none() {
            let may_be_shorter = base.varied.contains(&Aspect::Time)
                && variant
                    .nemesis
                    .iter()
                    .all(|it| it.directions.after.is_some() || it.directions.wait_for.is_some());
            let Some(time) =
                self.throttle.time_for(workload, variant.clients.time_limit, may_be_shorter, begun)
            else {
                return Ok(None);
            };
            variant.clients.time_limit = time;
        }
        Ok(Some(Trial { episodes, ledger, begun, ..Trial::new(number, variant, recipe, dir) }))
    }

    /// Splits a probe into its experiments, without those whose results are known.
    fn with_experiments(&mut self, workload: usize, mut trial: Trial) -> Trial {
        let base = &self.plan.workloads[workload];
        if self.choices.has_one_cluster && base.own_server().is_some() {
            trial.experiments = probe::experiments_after(base, &trial.variant, Machine::this());
            trial.clusters = Clusters::OneAtATime;
            return trial;
        }
        trial.experiments = probe::experiments(base, &trial.variant, Machine::this());
        let build = probe::build_and_settings(&trial.variant, &self.choices.label);
        let known = self.schedules.of(&base.name).quorums.clone();
        trial.reused = known.filter(|known| Some(&known.build) == build.as_ref());
        if trial.reused.is_some() {
            trial.experiments.retain(|run| !run.experiment.counts_replicas());
        }
        // A short night goes on where the earlier ones have stopped.
        let probed = &self.schedules.of(&base.name).probed;
        trial.experiments.sort_by_key(|run| probed.get(run.experiment.name()).copied());
        trial
    }

    /// The first trial that has not begun, of this workload or of any.
    fn next_number(&self, workload: Option<usize>) -> Option<u64> {
        let left = self.plan.trials().filter(|number| !self.begun.contains(number));
        // A shard may have no trial of a workload at all.
        let mut near = left.take(2 * self.plan.workloads.len() + self.campaign.jobs);
        near.find(|number| workload.is_none_or(|own| self.plan.trial(*number).0 == own))
    }

    /// Records a trial. Each further experiment that has failed in it takes the next trial of its workload.
    fn record_all(
        &mut self,
        mut trial: Trial,
        mut finished: Finished,
        tally: &mut Tally,
    ) -> Result<()> {
        let workload = self.plan.trial(trial.number).0;
        let mut further = Vec::new();
        for unplaced in std::mem::take(&mut trial.unplaced) {
            if let Some(number) = self.next_number(Some(workload)) {
                self.begun.insert(number);
                further.push((number, unplaced));
            } else {
                let findings = unplaced.finished.row.failures(&unplaced.variant).join(", ");
                warn(&format!(
                    "another experiment has failed ({findings}), but --runs leaves no run for it. {}",
                    unplaced.variant.about
                ));
                unplaced.discard();
            }
        }
        if trial.variant.is_probe() {
            let (name, at) = (&self.plan.workloads[workload].name, now().as_secs());
            let ended = trial.ended.iter().map(|experiment| (experiment.name().to_owned(), at));
            self.schedules.of(name).probed.extend(ended);
            self.schedules.save(&self.store.file(""))?;
            self.note_quorums(&trial, &mut finished, further.is_empty())?;
        }
        self.record(trial, finished, tally)?;
        for (number, unplaced) in further {
            let seed = self.plan.trial(number).1;
            let dir = run_dir(self.store, seed);
            let (variant, finished) = unplaced.place(&dir, seed)?;
            let finished = finished.within_guarantee_of(&self.plan.workloads[workload], &variant);
            self.record(Trial::new(number, variant, Recipe::new(0, seed), dir), finished, tally)?;
        }
        Ok(())
    }

    /// Says which sizes a probe has reused, or keeps those that it has measured for later nights.
    fn note_quorums(
        &mut self,
        trial: &Trial,
        finished: &mut Finished,
        is_alone: bool,
    ) -> Result<()> {
        let row = &mut finished.row;
        if let Some(KnownQuorums { sizes, at, .. }) = &trial.reused {
            row.circumstances.get_or_insert_default().quorums = Some(*sizes);
            let day = date(Duration::from_secs(*at));
            caveats_of(row).assumes.push(format!(
                "the quorums are still {sizes}, as a night has measured them on {} with the same build and settings",
                day.split('T').next().unwrap_or_default()
            ));
            return Ok(());
        }
        let has_passed = is_alone && !row.is_failure() && row.inconclusive.is_none();
        let sizes =
            row.circumstances.as_ref().and_then(|known| known.quorums).filter(|_| has_passed);
        let build = probe::build_and_settings(&trial.variant, &self.choices.label);
        let Some((sizes, build)) = sizes.zip(build) else { return Ok(()) };
        let name = &self.plan.workloads[self.plan.trial(trial.number).0].name;
        self.schedules.of(name).quorums = Some(KnownQuorums { build, sizes, at: now().as_secs() });
        self.schedules.save(&self.store.file(""))
    }

    fn record(&mut self, trial: Trial, finished: Finished, tally: &mut Tally) -> Result<()> {
        let Finished { mut row, covered, logged, turns, evidence, .. } = finished;
        let (workload, took) = (self.plan.trial(trial.number).0, trial.begun.elapsed());
        let base = &self.plan.workloads[workload];
        if !trial.variant.is_probe() {
            self.throttle.note_run(workload, took, trial.variant.clients.time_limit);
        }
        let is_overloaded =
            self.throttle.note_load(load_per_core().unwrap_or(0.0), row.inconclusive.is_some());
        let confirmed =
            trial.episodes.confirmed_by(if row.inconclusive.is_none() { &turns } else { &[] });
        if let Some(known) = &mut row.circumstances {
            known.episodes.clone_from(&confirmed);
            known.was_overloaded = is_overloaded;
        }
        (row.trial, row.workload) = (trial.number, workload);
        row.new = tally.new_in(trial.number, &covered);
        keep(self.store, base, &row, (&evidence, is_first_witness(&row, self.rows)))?;
        tally.add(&row, &self.plan.workloads);
        if has_schedule(base, &trial.variant) {
            // Its variations would be inconclusive, too.
            let recipe = (row.inconclusive.is_none() && trial.episodes.possible.is_empty())
                .then_some(trial.recipe);
            self.schedules.of(&base.name).episodes.add(&trial.episodes, &confirmed);
            self.schedules.of(&base.name).add(recipe, took, logged, &row.found);
            self.schedules.save(&self.store.file(""))?;
        }
        self.rows.push(row);
        Ok(())
    }
}

impl LiveCampaign {
    /// Runs the trials of a plan that are not among these rows yet, adds them there and to the store, and extends the tally.
    pub fn continue_from(
        &self,
        mut tally: Tally,
        plan: &Plan,
        store: &mut CampaignStore,
        rows: &mut Vec<Row>,
        limits: Limits<'_>,
        watch: &mut dyn FnMut(&Tally),
    ) -> Result<Tally> {
        let (sender, results) = channel();
        // A probe mostly waits for timeouts, so it takes no job from the other runs.
        let may_share_files = limits.choices.has_one_cluster
            && plan.workloads.iter().any(|workload| workload.own_server().is_some());
        let slots = self.jobs + usize::from(!may_share_files);
        let mut idle: Vec<_> = (1..=slots)
            .rev()
            .map(|job| ClusterSlot::new(store.file(&format!("clusters/{job}"))))
            .collect();
        // By workload. A cluster may start while another one is still failing to, so the runs in progress share this.
        let has_started: Vec<_> = (0..plan.workloads.len())
            .map(|workload| AtomicBool::new(rows.iter().any(|row| row.workload == workload)))
            .collect();
        // Independent runs are those of a calibration, which measures random faults.
        let probe = |base| {
            probe::variant(base, probe::budget(plan, base, limits.deadline), Machine::this())
                .filter(|_| self.is_steered && limits.choices.activities.is_empty())
        };
        let mut state = State {
            probes: plan.workloads.iter().map(probe).collect(),
            choices: limits.choices,
            begun: rows.iter().map(|row| row.trial).collect(),
            campaign: self,
            plan,
            elections: vec![None; plan.workloads.len()],
            schedules: Schedules::read(&store.file(""))?,
            throttle: Throttle::new(self.jobs, limits.deadline),
            store,
            rows,
        };
        for base in plan.workloads.iter().filter(|base| base.varied.contains(&Aspect::Faults)) {
            let possible = swarm::possible_episodes(base, Machine::this());
            state.schedules.of(&base.name).episodes.allow(possible, &limits.choices.activities)?;
        }
        let (mut probes, company) = (0, &Company::default());
        thread::scope(|scope| {
            loop {
                while slots - idle.len() < slots.min(state.throttle.jobs + probes)
                    && !self.cancel.is_requested()
                    && (limits.goes_on)(&tally)
                    && let Some(number) = state.next_number(None)
                    && let Some(mut trial) = state.draw(number)?
                {
                    state.begun.insert(number);
                    probes += usize::from(trial.variant.is_probe());
                    let (sender, slot) = (sender.clone(), idle.pop().expect("each job has a slot"));
                    let has_started = &has_started[plan.trial(number).0];
                    scope.spawn(move || {
                        let run =
                            || self.run_trial(plan, &mut trial, (&slot, company), has_started);
                        let result = catch_unwind(AssertUnwindSafe(run));
                        let _ = sender.send((trial, result, slot));
                    });
                }
                if idle.len() == slots {
                    tally.sort();
                    return Ok(tally);
                }
                let (trial, result, slot) = results.recv()?;
                idle.push(slot);
                probes -= usize::from(trial.variant.is_probe());
                if let Some(finished) = result.unwrap_or_else(|panic| resume_unwind(panic))? {
                    state.record_all(trial, finished, &mut tally)?;
                    watch(&tally);
                }
            }
        })
    }

    fn run_trial(
        &self,
        plan: &Plan,
        trial: &mut Trial,
        (slot, company): (&ClusterSlot, &Company),
        has_started: &AtomicBool,
    ) -> Result<Option<Finished>> {
        let (place, seed) = plan.trial(trial.number);
        let (base, dir, mut variant) = (&plan.workloads[place], &trial.dir, trial.variant.clone());
        if !trial.experiments.is_empty() {
            let (runs, ended) = self.run_experiments(
                (&variant, &trial.experiments),
                (seed, dir),
                (trial.clusters, company),
            )?;
            let mut runs = runs.into_iter();
            let Some(first) = runs.next() else { return Ok(None) };
            has_started.store(true, Relaxed);
            let (variant, finished) = first.place(dir, seed)?;
            let finished = finished.within_guarantee_of(base, &variant);
            (trial.variant, trial.unplaced, trial.ended) = (variant, runs.collect(), ended);
            return Ok(Some(finished));
        }
        let mut may_drop_read_mode = base.varied.contains(&Aspect::Read);
        let mut failed_starts = 0;
        // Each remedy is tried once. A cluster may need both, in either order.
        let mut run = loop {
            let run = company.beside_others(|| self.run_keeping(slot, &variant, seed, dir));
            let lacks_read_mode = variant
                .real()
                .is_some_and(|real| real.spec.observed.missing_read_mode.get().is_some());
            match run.as_ref().err().and_then(|error| error.downcast_ref()) {
                Some(LiveError::Unprepared { why, .. })
                    if lacks_read_mode && may_drop_read_mode =>
                {
                    warn(&format!("runs go without a mode: {why}"));
                    may_drop_read_mode = false;
                    let mut fixed = base.clone();
                    fixed.vary(
                        base.varied.iter().copied().filter(|it| *it != Aspect::Read).collect(),
                    );
                    (variant, trial.episodes) =
                        draw_recipe(&fixed, &trial.recipe, &trial.ledger, Election::default());
                    let _ = fs::remove_dir_all(dir);
                }
                // One slow start must not end a night of runs.
                Some(error)
                    if has_started.load(Relaxed)
                        && failed_starts == 0
                        && !matches!(error, LiveError::NoRoom(_)) =>
                {
                    warn(&format!(
                        "the cluster for seed {seed} did not start, and is started again: {error}"
                    ));
                    failed_starts += 1;
                }
                _ => break run?,
            }
        };
        has_started.fetch_or(run.is_some(), Relaxed);
        if let Some(Finished { row, .. }) = run.as_mut().filter(|_| failed_starts > 0) {
            row.circumstances.get_or_insert_default().failed_starts += failed_starts;
        }
        Ok(run.map(|run| run.within_guarantee_of(base, &variant)))
    }
}
