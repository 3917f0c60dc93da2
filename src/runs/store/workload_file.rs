//! Stores the description of a run as a workload file. Nothing else turns a description back into text.

use std::io;
use std::path::Path;

use quorate_harness::support::rng::Seed;
use quorate_knowledge::workloads::{CLUSTER_TABLES, RunSpec};

/// The text to store. `quorate run` uses its seed by default.
pub fn text(workload: &RunSpec, seed: Option<Seed>) -> String {
    seed.map_or_else(|| workload.to_toml(), |seed| workload.to_toml_with_seed(seed))
}

pub(crate) fn write(path: &Path, workload: &RunSpec) -> io::Result<()> {
    std::fs::write(path, workload.to_toml())
}

/// The tables that a saved finding stores of the search which found it.
pub(crate) fn load_and_faults(workload: &RunSpec) -> toml::Table {
    let mut tables: toml::Table =
        workload.to_toml().parse().expect("a workload is written as TOML");
    tables.retain(|name, value| !value.is_str() && !CLUSTER_TABLES.contains(&name));
    tables
}
