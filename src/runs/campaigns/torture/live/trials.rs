//! The loop of a campaign on real nodes: it draws trials, runs some at once, and learns from each.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::PathBuf;
use std::sync::atomic::AtomicBool;
use std::sync::atomic::Ordering::Relaxed;
use std::sync::mpsc::channel;
use std::time::Instant;
use std::{fs, thread};

use anyhow::{Context as _, Result};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::text::warn_once;
use quorate_harness::world::LiveError;
use quorate_knowledge::workloads::{Aspect, RunSpec};
use quorate_nodes::live::ClusterSlot;

use super::corpus::{Recipe, Schedules};
use super::episodes::{Episodes, Ledger};
use super::machine::Machine;
use super::throttle::{Throttle, load_per_core};
use super::{
    Election, Finished, LiveCampaign, draw_fixed, draw_recipe, keep, offered, probe, run_dir, swarm,
};
use crate::campaigns::torture::{CampaignStore, Plan, Row, Tally};

/// What ends a campaign before its plan does.
#[derive(Clone, Copy)]
pub struct Limits<'a> {
    /// Further trials only begin while this says so.
    pub goes_on: &'a dyn Fn(&Tally) -> bool,
    /// When the runs in progress will be dropped.
    pub deadline: Option<Instant>,
}

/// A trial that has been drawn.
struct Trial {
    number: u64,
    variant: RunSpec,
    recipe: Recipe,
    episodes: Episodes,
    /// As it was when the trial was drawn.
    ledger: Ledger,
    dir: PathBuf,
    begun: Instant,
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
    probes: Vec<Option<RunSpec>>,
    schedules: Schedules,
    throttle: Throttle,
}

/// Whether the faults of a variant are episodes, or have come from the grammar.
fn has_schedule(base: &RunSpec, variant: &RunSpec) -> bool {
    base.varied.contains(&Aspect::Faults) && variant.runbook().is_none() && !variant.is_probe()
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
        if turn.is_none() {
            return Ok(probe.clone().map(|variant| Trial {
                number,
                variant,
                recipe,
                episodes: Episodes::default(),
                ledger: Ledger::default(),
                dir,
                begun: Instant::now(),
            }));
        }
        let (base, election) = (&plan.workloads[workload], self.election(workload)?);
        let ledger = self.schedules.ledger_of(&base.name);
        let (mut variant, episodes) = if base.varied.is_empty() && base.runbook().is_none() {
            (draw_fixed(plan, number, election), Episodes::default())
        } else {
            draw_recipe(base, &recipe, &ledger, election)
        };
        if has_schedule(base, &variant)
            && episodes.possible.is_empty()
            && self.campaign.is_steered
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
        Ok(Some(Trial { number, variant, recipe, episodes, ledger, dir, begun }))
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
        row.row = Row {
            trial: trial.number,
            workload,
            new: tally.new_in(trial.number, &covered),
            ..row.row
        };
        keep(self.store, base, &row, &evidence)?;
        tally.add(&row, &self.plan.workloads);
        if has_schedule(base, &trial.variant) {
            // Its variations would be inconclusive, too.
            let recipe = Some(trial.recipe)
                .filter(|_| row.inconclusive.is_none() && trial.episodes.possible.is_empty());
            self.schedules.of(&base.name).episodes.add(&trial.episodes, &confirmed);
            self.schedules.of(&base.name).add(recipe, took, logged, &row.found);
            self.schedules.save(&self.store.file(""))?;
        }
        self.rows.push(row.row);
        Ok(())
    }
}

impl LiveCampaign {
    /// Like [`Self::run_plan`], with the tally of these rows.
    #[doc(hidden)]
    pub fn continue_from(
        &self,
        mut tally: Tally,
        plan: &Plan,
        store: &mut CampaignStore,
        rows: &mut Vec<Row>,
        limits: Limits<'_>,
        watch: &mut dyn FnMut(&Tally),
    ) -> Result<Tally> {
        let done = tally.numbers().clone();
        let mut left = plan.trials().filter(|trial| !done.contains(trial)).peekable();
        let (sender, results) = channel();
        let mut idle: Vec<_> = (1..=self.jobs)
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
                .filter(|_| self.is_steered)
        };
        let mut state = State {
            probes: plan.workloads.iter().map(probe).collect(),
            campaign: self,
            plan,
            elections: vec![None; plan.workloads.len()],
            schedules: Schedules::read(&store.file(""))?,
            throttle: Throttle::new(self.jobs, limits.deadline),
            store,
            rows,
        };
        for base in plan.workloads.iter().filter(|base| base.varied.contains(&Aspect::Faults)) {
            let main = offered::with_operations(offered::with_settings(base, 1, Seed(0)), 1);
            state.schedules.of(&base.name).episodes.possible =
                swarm::possible_episodes(&main, Machine::this());
        }
        // A probe mostly waits for timeouts, so it keeps no other run from a busy machine.
        let mut probes = 0;
        thread::scope(|scope| {
            loop {
                while self.jobs - idle.len() < self.jobs.min(state.throttle.jobs + probes)
                    && !self.cancel.is_requested()
                    && (limits.goes_on)(&tally)
                    && let Some(&number) = left.peek()
                    && let Some(mut trial) = state.draw(number)?
                {
                    left.next();
                    probes += usize::from(trial.variant.is_probe());
                    let (sender, slot) = (sender.clone(), idle.pop().expect("each job has a slot"));
                    let has_started = &has_started[plan.trial(number).0];
                    scope.spawn(move || {
                        let run = || self.run_trial(plan, &mut trial, &slot, has_started);
                        let result = catch_unwind(AssertUnwindSafe(run));
                        let _ = sender.send((trial, result, slot));
                    });
                }
                if idle.len() == self.jobs {
                    tally.sort();
                    return Ok(tally);
                }
                let (trial, result, slot) = results.recv()?;
                idle.push(slot);
                probes -= usize::from(trial.variant.is_probe());
                if let Some(finished) = result.unwrap_or_else(|panic| resume_unwind(panic))? {
                    state.record(trial, finished, &mut tally)?;
                    watch(&tally);
                }
            }
        })
    }

    fn run_trial(
        &self,
        plan: &Plan,
        trial: &mut Trial,
        slot: &ClusterSlot,
        has_started: &AtomicBool,
    ) -> Result<Option<Finished>> {
        let (place, seed) = plan.trial(trial.number);
        let (base, dir, mut variant) = (&plan.workloads[place], &trial.dir, trial.variant.clone());
        let mut may_drop_read_mode = base.varied.contains(&Aspect::Read);
        let mut failed_starts = 0;
        // Each remedy is tried once. A cluster may need both, in either order.
        let mut run = loop {
            let run = self.run_keeping(slot, &variant, seed, dir);
            let lacks_read_mode = variant
                .real()
                .is_some_and(|real| real.spec.observed.missing_read_mode.get().is_some());
            match run.as_ref().err().and_then(|error| error.downcast_ref()) {
                Some(LiveError::Unprepared { why, .. })
                    if lacks_read_mode && may_drop_read_mode =>
                {
                    warn_once(&format!("runs go without a mode: {why}"));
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
                        && !error.is_lack_of_room() =>
                {
                    tracing::warn!(
                        "the cluster for seed {seed} did not start, and is started again: {error}"
                    );
                    failed_starts += 1;
                }
                _ => break run?,
            }
        };
        has_started.fetch_or(run.is_some(), Relaxed);
        if let Some(Finished { row, .. }) = run.as_mut().filter(|_| failed_starts > 0) {
            row.circumstances.get_or_insert_default().failed_starts += failed_starts;
        }
        let has_one_guarantee =
            base.varied.is_empty() && base.own_server().is_none_or(|it| it.settings.is_empty());
        Ok(run.map(|run| if has_one_guarantee { run } else { run.only_failures(&variant) }))
    }
}
