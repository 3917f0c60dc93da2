//! The results of a benchmark.

use std::collections::BTreeMap;

use quorate_checker::Conclusion;
use quorate_harness::promise::Condition;
use quorate_harness::support::time::{Nanos, SECOND};
use quorate_run::life::Recorded;
use quorate_run::runner::{Failover, Failovers, LostWrites, RunError};

use super::outages::Column;
use super::{Benchmark, ClientStats, Measurements, NodeModel, Row, Scenario};

/// One configuration under one condition at one rate.
#[derive(Debug)]
pub struct Point {
    /// See [`Benchmark::row`].
    pub row: usize,
    pub scenario: Scenario,
    /// Offered operations per second.
    pub rate: f64,
    pub connections: u32,
    pub timeout: Nanos,
    pub measured: Measurements,
    /// The same for the model of a real system.
    pub predicted: Option<Measurements>,
    /// Whether it is on the Pareto front of expected wait and staleness among the first points of its condition.
    pub is_best: bool,
    /// Whether the cluster served it when its last run began.
    pub(super) was_ready: bool,
}

/// What the checker has shown about the guarantee of a point.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Standing {
    Kept,
    Violated,
    NothingGuaranteed,
    /// The fault stops its reads or its writes, so there is nothing to check.
    Unavailable,
    /// With the reason as a clause.
    Inconclusive(String),
}

#[derive(Debug, Default)]
pub struct Results {
    /// By condition, then by configuration, then by rate. Each configuration has at least one under each condition.
    pub points: Vec<Point>,
    /// Those of the probes.
    pub probes: Vec<Point>,
    /// The most rounds that were finished at any rate.
    pub rounds: u32,
    /// Whether every estimate is tight.
    pub is_tight: bool,
    /// Whether the user has ended it.
    pub is_interrupted: bool,
    /// Whether anything has ended it early, such as a time limit.
    pub is_cut_short: bool,
    pub failure: Option<RunError>,
    /// On a real system, the nodes that each condition has hit.
    pub victims: Vec<(Scenario, String)>,
    /// The conditions whose fault was not seen to take effect.
    pub unconfirmed: Vec<Scenario>,
    /// The nodes with which the models have predicted.
    pub nodes: Option<NodeModel>,
    /// By row, if they were counted.
    pub lost_writes: BTreeMap<usize, LostWrites>,
    /// By row, if it has a site.
    pub outages: BTreeMap<usize, Column>,
    /// By row and kind.
    pub failovers: BTreeMap<(usize, Failover), Failovers>,
    /// The first history that has violated a guarantee, with its row.
    pub violation: Option<(usize, Recorded)>,
    /// The share of this machine's cores that other programs used before or after a real benchmark, whichever is more.
    pub other_load: Option<f64>,
    pub write_back: Option<super::WriteBackCost>,
    /// Why merged shards do not make a whole comparison, as a clause.
    pub missing: Option<String>,
    /// What a shard stores for the merge, and the number that it shares with those that ran beside it.
    pub shard_runs: Vec<super::shards::ShardRun>,
    pub execution: Option<u16>,
}

impl Point {
    pub(super) fn new(plan: &Benchmark, place: usize, scenario: Scenario, rate: f64) -> Self {
        let row = plan.row(place);
        Self {
            row: place,
            scenario,
            rate,
            connections: plan.connections(row, rate),
            timeout: row.workload.sim.timeout,
            measured: Measurements::of_zones(row.zones.len()),
            predicted: None,
            is_best: false,
            was_ready: true,
        }
    }

    /// The mean time between two operations of a connection.
    pub fn client_interval(&self) -> Nanos {
        (f64::from(self.connections) * SECOND as f64 / self.rate).round() as Nanos
    }

    /// The expected wait per operation in nanoseconds; a failed operation counts as a full timeout.
    pub fn wait(&self) -> Option<f64> {
        self.measured.wait(self.timeout)
    }

    /// The prediction for the clients in a zone.
    pub fn predicted_in(&self, row: &Row, zone: &str) -> Option<&ClientStats> {
        let place = row.model.as_ref()?.zones.iter().position(|other| other.name == zone)?;
        self.predicted.as_ref()?.zones.get(place).filter(|seen| seen.availability().is_some())
    }

    /// Whether its fault has let no read or no write succeed, although the load has them.
    fn is_unavailable(&self, plan: &Benchmark) -> bool {
        let (mix, seen) = (plan.row(self.row).workload.clients.registers.mix, &self.measured.all);
        let lasts = self.scenario == Scenario::NodeDown
            || self.scenario == Scenario::Partitioned && plan.is_real();
        let has_none =
            mix.read > 0 && seen.reads.count() == 0 || mix.write > 0 && seen.writes.count() == 0;
        lasts && has_none && self.measured.runs() > 0
    }

    pub fn standing(&self, plan: &Benchmark) -> Standing {
        let assessment = self.measured.assessment();
        match assessment.conclusion() {
            Conclusion::Violation => Standing::Violated,
            _ if self.measured.runs() == 0 => {
                Standing::Inconclusive("it was not measured".to_owned())
            }
            _ if self.is_unavailable(plan) => Standing::Unavailable,
            _ if plan.row(self.row).guarantee(self.scenario) <= Condition::WrittenValues => {
                Standing::NothingGuaranteed
            }
            // The checked history also has the operations before the measured ones.
            Conclusion::Pass(_) if self.measured.latency().is_none() => {
                Standing::Inconclusive("no measured operation succeeded".to_owned())
            }
            Conclusion::Pass(_) => Standing::Kept,
            Conclusion::Undecided(why) => Standing::Inconclusive(why.to_owned()),
            Conclusion::Inconclusive(gap) => Standing::Inconclusive(gap.to_string()),
        }
    }
}

impl Results {
    /// The share of this machine's cores that was busy between the runs; `None` if that was not measured.
    pub fn machine_load(&self) -> Option<f64> {
        let all: Vec<f64> = self
            .points
            .iter()
            .flat_map(|point| &point.measured.machine)
            .map(|state| state.load)
            .collect();
        Some(quorate_harness::support::statistics::Estimate::mean(&all)?.value)
    }

    /// The points of a configuration under a condition.
    pub fn of(&self, row: usize, scenario: Scenario) -> Vec<&Point> {
        self.points.iter().filter(|point| (point.row, point.scenario) == (row, scenario)).collect()
    }

    /// For each configuration, its point under a condition at the lowest rate.
    pub fn first(&self, scenario: Scenario) -> Vec<&Point> {
        let mut points: Vec<&Point> =
            self.points.iter().filter(|point| point.scenario == scenario).collect();
        points.dedup_by_key(|point| point.row);
        points
    }

    /// What is to be measured next under these conditions.
    pub(crate) fn next_points(&self, plan: &Benchmark, scenarios: &[Scenario]) -> Vec<Point> {
        let all =
            scenarios.iter().flat_map(|scenario| (0..plan.rows.len()).map(|row| (*scenario, row)));
        let next = |(scenario, row): (Scenario, usize)| {
            let rate = plan.rates.next(plan, &plan.rows[row], &self.of(row, scenario))?;
            Some(Point::new(plan, row, scenario, rate))
        };
        all.filter_map(next).collect()
    }

    /// Sorts the points, and derives what depends on several of them.
    pub(super) fn finish(&mut self, plan: &Benchmark) {
        self.points.retain(|point| point.measured.judgement.is_some());
        self.probes = self.points.extract_if(.., |point| point.row >= plan.rows.len()).collect();
        let mut unmeasured = Self::default().next_points(plan, &plan.scenarios);
        unmeasured.retain(|point| self.of(point.row, point.scenario).is_empty());
        self.points.append(&mut unmeasured);
        let place = |point: &Point| {
            (plan.scenarios.iter().position(|one| *one == point.scenario), point.row)
        };
        self.points.sort_by(|one, other| {
            place(one).cmp(&place(other)).then(one.rate.total_cmp(&other.rate))
        });
        self.mark_best(plan);
        self.predict(plan);
    }

    /// Marks the Pareto front of expected wait and staleness under each condition.
    fn mark_best(&mut self, plan: &Benchmark) {
        let figures = |point: &Point| Some((point.wait()?, point.measured.staleness()));
        let mut best = Vec::new();
        for scenario in &plan.scenarios {
            let mut points = self.first(*scenario);
            points.retain(|point| plan.rows[point.row].untimed.is_none());
            for point in &points {
                let Some(own) = figures(point) else { continue };
                let mut others = points.iter().filter_map(|other| figures(other));
                if !others.any(|other| other.0 <= own.0 && other.1 <= own.1 && other != own) {
                    best.push((point.row, point.scenario, point.rate));
                }
            }
        }
        for point in &mut self.points {
            point.is_best = best.contains(&(point.row, point.scenario, point.rate));
        }
    }
}
