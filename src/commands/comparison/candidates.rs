//! The simulation with which `explain` and `recommend` measure settings.

use anyhow::{Error, Result, bail};
use quorate_compare::recommend::{Candidate, Goal};
use quorate_compare::{
    Backend, Benchmark, Demands, Length, Objective, Results, Row, Scenario, Step, Undecided,
};
use quorate_harness::generator::Mix;
use quorate_harness::support::rng::Seed;
use quorate_workload::guarantee::{Requirements, Wanted};
use quorate_workload::{File, Overrides, Workload};

use crate::comparison::simulated::{resolve, with_limits};
use crate::comparison::sites::Placed;
use crate::interrupt::Interrupt;
use crate::progress::Progress;
use crate::request::Request;
use crate::request::latencies::{apply, measured};

#[derive(Debug, Clone, Copy)]
pub struct Simulation {
    /// That of the first round.
    pub seed: Seed,
    pub rounds: u32,
    pub is_quiet: bool,
}

/// These requirements of theory with the user's limits, for clients with this share of reads.
pub fn goal(wanted: &Wanted, theory: Requirements, reads: f64) -> Result<Goal> {
    if let Some(percentile) =
        wanted.percentile.filter(|percentile| !(0.0..=100.0).contains(percentile))
    {
        bail!("--percentile {percentile}: expected 0 to 100, such as 99.9");
    }
    Ok(Goal {
        theory,
        latency: wanted.max_latency,
        quantile: wanted.quantile(),
        staleness: wanted.max_stale,
        reads,
    })
}

impl Simulation {
    /// The clusters of the candidates, with the clients and the network of the question. Those that are `placed`, by their
    /// index, get a column in the table of outages.
    pub fn plan(
        self,
        request: &Request,
        (candidates, placed): (&[Candidate], &dyn Fn(usize) -> Option<Placed>),
        goal: &Goal,
    ) -> Result<Benchmark> {
        let matrix = request.cluster.latencies.as_deref().map(measured).transpose()?;
        let base = with_limits(File::standard(), matrix.as_ref());
        // At least one operation in a thousand is a read, and one a write.
        let read = ((goal.reads * 1000.0) as u32).clamp(1, 999);
        let (latencies, mut rows) =
            (request.cluster.latencies.as_deref().zip(matrix.as_ref()), Vec::new());
        for (place, candidate) in candidates.iter().enumerate() {
            let mut file = base.clone();
            file.like(&candidate.config)?;
            let overrides =
                Overrides { ops: Some(1000), nemesis: Some(Vec::new()), ..Overrides::default() };
            let mut workload =
                Workload { name: candidate.config.system.clone(), ..resolve(file, overrides)? };
            workload.clients.registers.mix = Mix { read, write: 1000 - read, cas: 0 };
            let zones = match latencies {
                Some((path, matrix)) => apply(&mut workload, path, matrix)?,
                None if workload.config.data_centres.len() > 1 => {
                    workload.config.data_centres.clone()
                }
                None => Vec::new(),
            };
            let row = Row {
                leader_in: candidate.leader.clone().map(|(place, _)| place),
                ..Row::new(workload, zones)
            };
            rows.push(match placed(place) {
                Some(placed) => placed.add_to(row, latencies)?,
                None => row,
            });
        }
        if let (Some(zone), Some(Row { zones, site, .. })) =
            (&request.wanted.clients_in, rows.first())
            && site.as_ref().is_none_or(|site| site.links.node_in(zone).is_none())
            && !zones.iter().any(|one| one.name == *zone)
        {
            let names: Vec<&str> = zones.iter().map(|zone| zone.name.as_str()).collect();
            if names.is_empty() {
                bail!(
                    "--clients-in {zone}: needs several data centres in --rf, or zones in --latencies"
                );
            }
            bail!("--clients-in {zone}: expected {}", names.join(" or "));
        }
        let has_links = rows.iter().all(|row| row.workload.config.n > 1);
        let partitioned = has_links.then_some(Scenario::Partitioned);
        Ok(Benchmark {
            scenarios: [Scenario::Healthy].into_iter().chain(partitioned).collect(),
            rounds: self.rounds,
            seed: self.seed,
            length: Length::Operations,
            objective: goal.latency.map(|latency| Objective { latency, quantile: goal.quantile }),
            demands: Demands {
                theory: Some(goal.theory.clone()),
                ..Demands::of(&request.wanted, Requirements::default()).map_err(Error::msg)?
            },
            ..Benchmark::new(rows, Backend::Simulated)
        })
    }

    /// Shows its progress under the name `what`.
    pub fn run(
        self,
        plan: &Benchmark,
        what: &'static str,
        undecided: Undecided<'_>,
    ) -> Result<Results> {
        let cells = (plan.rows.len() * plan.scenarios.len()) as u64;
        let (total, cancel) = ((u64::from(plan.rounds) + 1) * cells, Interrupt::listen()?.cancel());
        let mut progress = Progress::begin(what, total, self.is_quiet);
        let mut begun = 0;
        let watch = &mut |step: Step<'_>| {
            if let Step::Begins { .. } = step {
                progress.set(begun.min(total));
                begun += 1;
            }
            true
        };
        let mut results = plan.run_with(cancel, watch, undecided);
        results.is_interrupted = cancel.is_requested();
        results.failure.take().map_or(Ok(results), |failure| Err(failure.into()))
    }
}
