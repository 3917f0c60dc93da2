//! A baseline: the part of an earlier comparison's JSON that a gate needs.

use std::path::Path;

use anyhow::{Result, bail};
use quorate_stored::comparison::BASELINE as FORMAT;
use serde::Deserialize;
use serde_json::{Value as Json, json};

use super::names::full_name;
use super::{Compared, rate};
use crate::{Earlier, Figures, Results};

#[derive(Debug, Clone, Deserialize)]
pub struct Baseline {
    version: u32,
    load: String,
    simulated: bool,
    #[serde(default)]
    pub vendor_defaults: bool,
    /// `None` before version 5, and unless Quorate has started the cluster.
    pub changed_defaults: Option<Vec<String>>,
    first_seed: Json,
    pub(super) machine: Option<String>,
    pub(super) machine_load: Option<f64>,
    pub(super) limit: Option<Limit>,
    pub(super) highest_rates: Vec<HighestRate>,
    cells: Vec<Cell>,
}

#[derive(Debug, Clone, Copy, Deserialize)]
pub(super) struct Limit {
    pub(super) read_ns: Option<u64>,
    pub(super) write_ns: Option<u64>,
    pub(super) quantile: f64,
}

#[derive(Debug, Clone, Deserialize)]
pub(super) struct HighestRate {
    pub(super) name: String,
    pub(super) condition: String,
    pub(super) rate: Option<f64>,
    pub(super) failed_at: Option<f64>,
}

#[derive(Debug, Clone, Deserialize)]
struct Cell {
    name: String,
    condition: String,
    offered_rate: f64,
    rounds: u64,
    bottleneck: Option<String>,
    all: Seen,
    #[serde(default)]
    echo_ns_of_runs: Vec<f64>,
}

#[derive(Debug, Clone, Deserialize)]
struct Seen {
    read_ns: Times,
    write_ns: Times,
    availability_of_runs: Vec<f64>,
    stale_of_runs: Vec<f64>,
}

#[derive(Debug, Clone, Deserialize)]
struct Times {
    count: u64,
    p50_of_runs: Vec<f64>,
    p99_of_runs: Vec<f64>,
}

impl Cell {
    /// `None` if no operation succeeded.
    fn figures(&self) -> Option<Figures> {
        let Seen { read_ns: reads, write_ns: writes, availability_of_runs, stale_of_runs } =
            self.all.clone();
        let errors = availability_of_runs.iter().map(|ok| 1.0 - ok).collect();
        let is_whole = [&reads, &writes]
            .iter()
            .all(|it| it.count == 0 || !it.p50_of_runs.is_empty() && !it.p99_of_runs.is_empty());
        (is_whole && !availability_of_runs.is_empty()).then(|| Figures {
            operations: [reads.count, writes.count].map(|count| count / self.rounds.max(1)),
            rounds: [
                reads.p50_of_runs,
                reads.p99_of_runs,
                writes.p50_of_runs,
                writes.p99_of_runs,
                errors,
                stale_of_runs,
            ],
            is_behind: self.bottleneck.is_some(),
            echoes: self.echo_ns_of_runs.clone(),
        })
    }
}

impl Baseline {
    /// Reads one, and checks that it has measured the same as this benchmark will.
    pub fn read(path: &Path, planned: Compared<'_>) -> Result<Self> {
        let (baseline, plan): (Self, _) = (FORMAT.read(path)?, planned.plan);
        let own = plan.rows.first().map_or_default(|row| planned.load(row));
        if baseline.load != own {
            bail!("it has measured {}; expected the same load: {own}", baseline.load);
        }
        if baseline.simulated != plan.is_simulated() {
            bail!("only one of the two is simulated; expected the same kind of cluster");
        }
        let (first, points) =
            (Results::default().next_points(plan, &plan.scenarios), baseline.points(planned));
        let is_planned = |old: &Earlier| {
            first.iter().any(|new| {
                (new.row, new.scenario) == (old.row, old.scenario)
                    && (old.rate / new.rate - 1.0).abs() < 1e-3
            })
        };
        match baseline.cells.iter().find(|cell| cell.figures().is_some()) {
            None => bail!("it has no figures; expected a comparison with at least one whole round"),
            Some(Cell { name, condition, offered_rate, .. }) if !points.iter().any(is_planned) => {
                bail!(
                    "it has none of these settings under the same condition at the same rate; expected one such as {name}, {condition}, with --rate {}",
                    rate(*offered_rate)
                )
            }
            Some(_) => Ok(baseline),
        }
    }

    /// Its cells that have figures, and whose settings and condition this benchmark has, too.
    pub fn points(&self, Compared { plan, .. }: Compared<'_>) -> Vec<Earlier> {
        let names: Vec<String> = plan.rows.iter().map(full_name).collect();
        let point = |cell: &Cell| {
            Some(Earlier {
                row: names.iter().position(|name| *name == cell.name)?,
                scenario: *plan.scenarios.iter().find(|it| it.name() == cell.condition)?,
                rate: cell.offered_rate,
                figures: cell.figures()?,
            })
        };
        self.cells.iter().filter_map(point).collect()
    }

    pub(super) fn cell_count(&self) -> usize {
        self.cells.len()
    }

    /// Whether its rounds had the same random numbers as those of this benchmark will.
    pub fn is_paired(&self, Compared { plan, .. }: Compared<'_>) -> bool {
        self.version > 2 && self.simulated && self.first_seed == json!(plan.seed)
    }
}
