//! The order of the runs of a benchmark. All configurations take turns within each round, so that a machine whose speed
//! drifts affects them alike.

use std::sync::{Arc, Mutex, PoisonError};

use quorate_checker::Cancel;
use quorate_harness::support::rng::Seed;
use quorate_harness::world::WorldError;
use quorate_run::runner::{Failover, RunError};
use quorate_run::support::machine;
use rayon::iter::{IntoParallelIterator, ParallelIterator};

use super::plan::Trial;
use super::real::BenchmarkCluster;
use super::sample::Sample;
use super::shards::ShardRun;
use super::{Backend, Benchmark, Point, Rates, Results, Row, Scenario};

/// Minimum number of rounds for a meaningful confidence interval.
const ROUNDS_LEAST: u32 = 3;
/// Undecided rows get up to so many times the rounds on real nodes, and up to so many further rounds in the simulator.
const SETTLING_REAL: u32 = 3;
pub(super) const SETTLING_SIMULATED: u32 = 100;
/// The seeds of those rounds begin here, far from those of the others.
const SETTLING_SEEDS: u64 = 1 << 32;
/// Probes must not wait in queues.
const PROBE_RATE_MOST: f64 = 200.0;

/// What a benchmark does.
#[derive(Debug, Clone, Copy)]
pub enum Step<'s> {
    /// A run begins, in a round that is counted from 1, or in round 0, which only warms up.
    Begins { point: &'s Point, round: u32 },
    /// A run is added to the results.
    Measured { point: &'s Point, sample: &'s Sample },
    /// The run that counts the lost writes of a row begins.
    CountsLosses { row: usize },
    /// A run for the table of outages begins. Their number is not known before.
    TimesOutage { row: usize },
    /// The run that repeats a failover of a row begins.
    FailsOver { row: usize, kind: Failover },
    /// So many keys of the preloaded data are written.
    Preloads { done: u32, total: u32 },
    /// This shard waits for another one.
    Waits { shard: u64 },
}

/// Given the results so far, the rows that need further rounds.
pub type Undecided<'u> = &'u dyn Fn(&Results) -> Vec<usize>;

/// Gets each step, and ends the benchmark by returning false.
type Watch<'w> = &'w mut (dyn FnMut(Step<'_>) -> bool + Send);

/// The same for several threads.
pub(super) type Tell<'t> = &'t (dyn Fn(Step<'_>) -> bool + Sync);

struct Rounds<'b, 'w> {
    plan: &'b Benchmark,
    cancel: Cancel,
    watch: Mutex<Watch<'w>>,
    real: Option<BenchmarkCluster<'b>>,
    results: Results,
}

impl Benchmark {
    /// The most runs that it takes; `None` for a sweep.
    pub fn run_count(&self) -> Option<u64> {
        let warm_up = u64::from(self.is_real());
        let of_row = |row: &Row| {
            let rates = match &self.rates {
                Rates::Usual => vec![self.usual_rate(row)],
                Rates::These(rates) => rates.clone(),
                Rates::Sweep { .. } => return None,
            };
            Some(
                warm_up
                    + rates
                        .iter()
                        .map(|rate| u64::from(self.rounds) * self.runs(row, *rate).0)
                        .sum::<u64>(),
            )
        };
        let probes = self.probes.len() as u64 * (warm_up + u64::from(self.rounds));
        Some(
            self.rows.iter().map(of_row).sum::<Option<u64>>()? * self.scenarios.len() as u64
                + probes
                + (u64::from(self.counts_losses) + self.failovers.len() as u64)
                    * self.rows.len() as u64,
        )
    }

    /// Runs all rounds. If that is cancelled or fails, the results have those that were complete.
    pub fn run(&self, cancel: Cancel, watch: Watch<'_>) -> Results {
        self.run_with(cancel, watch, &|results| results.undecided(self))
    }

    /// The most rounds that an undecided row gets after the others.
    fn further_rounds(&self) -> u32 {
        // Gates and shards need the same rounds for all rows. The room of a cluster that already runs was checked for the planned ones.
        // A table of outages has rounds of its own.
        let is_fixed = self.gate.is_some()
            || self.has_outages()
            || self.is_saved
            || self.shard.count > 1
            || self.rates.are_several()
            || self.rows.iter().any(|row| row.workload.target.is_existing());
        match self.scenarios.first() {
            _ if is_fixed => 0,
            _ if self.is_simulated() => SETTLING_SIMULATED,
            Some(Scenario::Healthy) => self.rounds * (SETTLING_REAL - 1),
            _ => 0,
        }
    }

    pub fn run_with(&self, cancel: Cancel, watch: Watch<'_>, undecided: Undecided<'_>) -> Results {
        let real = match &self.backend {
            Backend::Processes { program, scratch } if self.is_real() => {
                Some(BenchmarkCluster::new(self, program, scratch, cancel))
            }
            _ => None,
        };
        // Between the runs, the nodes themselves may be busy.
        let other_load =
            || (!self.is_simulated()).then(machine::state).flatten().map(|state| state.load);
        let results = Results { is_tight: true, other_load: other_load(), ..Results::default() };
        let mut rounds = Rounds { plan: self, cancel, watch: Mutex::new(watch), real, results };
        let mut ended = rounds.all();
        if matches!(ended, Ok(true)) {
            ended = rounds.settle(undecided);
        }
        let Rounds { real, mut results, watch, .. } = rounds;
        if let Some(mut real) = real {
            results.execution = real.leave(matches!(ended, Ok(true)));
            (results.victims, results.unconfirmed) = (real.victims, real.unconfirmed);
        }
        results.other_load = results.other_load.into_iter().chain(other_load()).reduce(f64::max);
        let tell = |step: Step<'_>| watch.lock().unwrap_or_else(PoisonError::into_inner)(step);
        for further in [Self::time_outages, Self::time_failovers, Self::count_losses] {
            if matches!(ended, Ok(true)) {
                ended = further(self, &mut results, cancel, &tell);
            }
        }
        results.is_cut_short = !matches!(ended, Ok(true));
        results.is_tight &= !results.is_cut_short;
        results.failure = ended.err().filter(|_| !cancel.is_requested());
        results.finish(self);
        results
    }
}

impl Rounds<'_, '_> {
    /// Returns false if it was stopped.
    fn all(&mut self) -> Result<bool, RunError> {
        let plan = self.plan;
        if let Some(real) = &self.real {
            real.check_cluster().map_err(WorldError::from)?;
        }
        // A real cluster is in one condition at a time.
        let together = if self.real.is_some() { 1 } else { plan.scenarios.len().max(1) };
        let probe = |place: usize| {
            let first = plan.rows.first().and_then(|row| plan.rates.next(plan, row, &[]));
            let rate = first.unwrap_or_else(|| plan.usual_rate(plan.row(place)));
            Point::new(plan, place, Scenario::Healthy, rate.min(PROBE_RATE_MOST))
        };
        let mut probes: Vec<Point> =
            (plan.rows.len()..).take(plan.probes.len()).map(probe).collect();
        for scenarios in plan.scenarios.chunks(together) {
            let mut warms_up = self.real.is_some();
            loop {
                let mut points = self.results.next_points(plan, scenarios);
                points.append(&mut probes);
                if points.is_empty() {
                    break;
                }
                let goes_on = self.measure(&mut points, std::mem::take(&mut warms_up));
                self.results.points.append(&mut points);
                if !goes_on? {
                    return Ok(false);
                }
            }
            self.real.as_mut().map_or(Ok(()), BenchmarkCluster::heal).map_err(WorldError::from)?;
        }
        Ok(true)
    }

    /// Gives undecided rows further rounds under the first condition. Each look at the results is a further chance of a wrong
    /// answer, so their rounds double between two looks. Returns false if it was stopped.
    fn settle(&mut self, undecided: Undecided<'_>) -> Result<bool, RunError> {
        let (plan, mut seeds) = (self.plan, SETTLING_SEEDS..);
        let most = (self.results.rounds + plan.further_rounds()) as usize;
        while plan.further_rounds() > 0 && self.results.violation.is_none() {
            let rows = undecided(&self.results);
            let mut points = std::mem::take(&mut self.results.points);
            let runs = |point: &Point| plan.runs(plan.row(point.row), point.rate).0 as usize;
            let is_open = |point: &Point| {
                point.scenario == plan.scenarios[0]
                    && rows.contains(&point.row)
                    && (1..most * runs(point)).contains(&point.measured.runs())
            };
            let places: Vec<usize> = (0..points.len()).filter(|at| is_open(&points[*at])).collect();
            let fewest = places.iter().map(|at| &points[*at]).min_by_key(|it| it.measured.runs());
            let (done, each) = fewest.map_or((0, 1), |point| (point.measured.runs(), runs(point)));
            let mut goes_on = Ok(true);
            for run in done..(2 * done).min(most * each) {
                let seed = Seed(plan.seed.0.wrapping_add(seeds.next().unwrap_or_default()));
                goes_on = self.round(&mut points, &places, (run / each + 1) as u32, seed);
                if !matches!(goes_on, Ok(true)) {
                    break;
                }
            }
            self.results.points = points;
            if places.is_empty() || !matches!(goes_on, Ok(true)) {
                return goes_on;
            }
        }
        Ok(true)
    }

    /// Measures points in turn. Returns false if it was stopped.
    fn measure(&mut self, points: &mut [Point], warms_up: bool) -> Result<bool, RunError> {
        let plan = self.plan;
        let runs: Vec<u64> =
            points.iter().map(|point| plan.runs(plan.row(point.row), point.rate).0).collect();
        let (mut is_tight, mut number) = (false, 0);
        let most = plan.gate.as_ref().map_or(plan.rounds, |gate| gate.rounds_most);
        let needs_all = plan.gate.is_some() || plan.is_saved;
        for round in u32::from(!warms_up)..=most {
            let parts = if round == 0 { 1 } else { runs.iter().copied().max().unwrap_or(1) };
            for part in 0..parts {
                let mut places: Vec<usize> =
                    (0..points.len()).filter(|place| part < runs[*place]).collect();
                // Rows that share a cluster follow each other, so that it starts once in a round.
                if let Some(real) = &self.real {
                    places.sort_by_key(|place| real.first_sharing(points[*place].row));
                }
                if round.is_multiple_of(2) {
                    places.reverse();
                }
                let seed = Seed(plan.seed.0.wrapping_add(number));
                number += u64::from(round > 0);
                if !self.round(points, &places, round, seed)? {
                    return Ok(false);
                }
            }
            self.results.rounds = self.results.rounds.max(round);
            is_tight =
                round >= ROUNDS_LEAST && points.iter().all(|point| point.measured.is_tight());
            // Real runs that happen to agree would end early, with intervals that are too narrow.
            if is_tight && self.real.is_none() && !needs_all {
                break;
            }
            // Each look at the results is a further chance of a wrong answer, so there is only one after each set of rounds.
            let is_look = round > 0 && round.is_multiple_of(plan.rounds);
            if is_look && !plan.gate.as_ref().is_some_and(|gate| gate.is_undecided(plan, points)) {
                break;
            }
        }
        self.results.is_tight &= is_tight;
        Ok(true)
    }

    /// Runs some of the points once. Their figures only count if all are done, but a violation always does.
    fn round(
        &mut self,
        points: &mut [Point],
        places: &[usize],
        round: u32,
        seed: Seed,
    ) -> Result<bool, RunError> {
        let Self { plan, cancel, watch, real, results } = self;
        let (plan, cancel, watch) = (*plan, *cancel, &*watch);
        let tell = |step: Step<'_>| watch.lock().unwrap_or_else(PoisonError::into_inner)(step);
        let trial = |place: usize| {
            let point = &points[place];
            let row = plan.row(point.row);
            let (victim, is_awaited) = (row.workload.config.n - 1, point.was_ready);
            (!cancel.is_requested() && tell(Step::Begins { point, round })).then_some(Trial {
                row,
                scenario: point.scenario,
                rate: point.rate,
                seed,
                victim,
                is_awaited,
            })
        };
        let own = |trial: Trial<'_>| plan.backend.run(plan, &trial, plan.service, cancel);
        let mut samples: Vec<Result<Option<Sample>, RunError>> = Vec::new();
        if plan.is_simulated() {
            samples =
                places.into_par_iter().map(|place| trial(*place).map_or(Ok(None), own)).collect();
        }
        while samples.len() < places.len()
            && samples.iter().all(|sample| matches!(sample, Ok(Some(_))))
        {
            samples.push(match (trial(places[samples.len()]), real.as_mut()) {
                (None, _) => Ok(None),
                (Some(trial), Some(real)) if round == 0 => real.run(trial, &tell),
                (Some(trial), Some(real)) => real.measure(trial, &tell),
                (Some(trial), None) => own(trial),
            });
        }
        let mut goes_on = samples.iter().all(|sample| matches!(sample, Ok(Some(_))));
        let counts = goes_on && round > 0;
        for (place, sample) in places.iter().zip(samples) {
            let (point, Some(mut sample)) = (&mut points[*place], sample?) else { continue };
            point.was_ready = sample.was_ready;
            if counts {
                point.measured.add(&sample);
                goes_on &= tell(Step::Measured { point, sample: &sample });
            } else if sample.history.is_some() {
                point.measured.add_verdict(&sample);
            }
            let history = sample.history.take().and_then(Arc::into_inner);
            if plan.is_shard() && (counts || history.is_some()) {
                results.shard_runs.push(ShardRun {
                    row: point.row,
                    rate: point.rate,
                    round: counts.then_some(round),
                    sample,
                });
            }
            if let Some(history) = history {
                results.violation.get_or_insert((point.row, history));
            }
        }
        Ok(goes_on)
    }
}
