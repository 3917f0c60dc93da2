//! Gives the rows of a comparison their columns in the table of outages.

use std::path::Path;

use anyhow::{Context, Error, Result};
use quorate_compare::Row;
use quorate_compare::outages::{Links, Site};
use quorate_databases::cluster::{Dataset, Deployment};
use quorate_databases::settings::DatabaseConfig;
use quorate_databases::topology::Topology;
use quorate_harness::latency::LatencyMatrix;
use quorate_workload::guarantee::{Question, Wanted};

use crate::request::latencies::round_trips;

/// Whether a comparison of these nodes has more to say than how the healthy cluster does.
pub fn needs_table(topology: &Topology, wanted: &Wanted) -> bool {
    topology.has_zones()
        || topology.nodes.iter().any(|node| node.is_down)
        || wanted.has_limit() && wanted.failures.is_some_and(|count| count > 0)
}

/// Settings on the user's nodes.
#[derive(Debug, Clone)]
pub struct Placed {
    pub deployment: Deployment,
    pub dataset: Dataset,
    pub config: DatabaseConfig,
    pub question: Question,
    pub is_timed: bool,
}

impl Placed {
    /// The only dataset of a cluster, with its own settings.
    pub fn of(deployment: Deployment, question: Question) -> Result<Self> {
        let dataset = quorate_explain::only_dataset(&deployment).map_err(Error::msg)?;
        let config = deployment.config(&dataset).map_err(Error::msg)?;
        Ok(Self { deployment, dataset, config, question, is_timed: true })
    }

    pub fn add_to(self, row: Row, latencies: Option<(&Path, &LatencyMatrix)>) -> Result<Row> {
        let Self { deployment, dataset, config, question, is_timed } = self;
        let links = Links::new(&deployment.topology, round_trips(latencies), &row.workload)
            .map_err(Error::msg)
            .with_context(|| latencies.map_or_default(|(path, _)| path.display().to_string()))?;
        row.at(Site { deployment, dataset, config, question, links, is_timed }).map_err(Error::msg)
    }
}
