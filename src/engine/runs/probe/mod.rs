//! Measures the quorums of a store by choosing which replicas are reachable. It uses only what clients see.
//!
//! `plan` says what is declared and which experiments are possible. `sizes` and `experiments` carry them out through
//! the `driver`, and `verdict` compares what they saw with what is declared.

mod driver;
mod experiments;
mod plan;
mod sizes;
mod verdict;

use anyhow::{Context as _, Result};

use self::driver::{Driver, Stop};
pub use self::experiments::Experiment;
pub use self::plan::Plan;
use self::sizes::Absence;
pub use self::verdict::{Observation, Probed, Property, QuorumSize};
use super::record::Recorder;
use super::run::start_world;
use super::store::{RunDir, workload_file};
use crate::support::rng::Seed;
use crate::worlds::live::RunPaths;
use crate::worlds::sim::{Detail, Simulation};
use crate::worlds::{World, WorldKind};

/// Gets the name of the current experiment again and again, and returns whether the probe goes on.
pub type Watch<'w> = &'w dyn Fn(&str) -> bool;

/// The same probe of a simulated cluster always has the same history.
pub const SEED: Seed = Seed(1);

impl Plan {
    /// Starts the cluster, and probes it. The history and the logs of the nodes go to `dir`.
    pub fn run(
        &self,
        kind: WorldKind,
        dir: &RunDir,
        paths: &RunPaths,
        watch: Watch<'_>,
    ) -> Result<Probed> {
        let workload = &self.workload;
        dir.replace("workload.toml", |out| {
            out.write_all(workload_file::text(workload, None).as_bytes())
        })?;
        let mut history = dir.history()?;
        let mut world = match kind {
            WorldKind::Sim => Box::new(self.simulation(SEED)),
            _ => start_world(paths, kind, workload, SEED)
                .with_context(|| format!("the logs are in {}", dir.path().display()))?,
        };
        let probed = self.carry_out(&mut *world, Recorder::new(Some(&mut history)), watch);
        if let Err(error) = history.finish() {
            tracing::warn!("cannot write the history: {error}");
        }
        Ok(probed)
    }

    /// Probes a simulated cluster, and stores nothing.
    pub fn simulate(&self, seed: Seed) -> Probed {
        self.carry_out(&mut self.simulation(seed), Recorder::new(None), &|_| true)
    }

    fn simulation(&self, seed: Seed) -> Simulation {
        let workload = &self.workload;
        let (config, clients) = (workload.config.clone(), workload.clients.count);
        Simulation::detailed(config, &workload.sim, seed, Detail::History, clients)
    }

    fn carry_out(&self, world: &mut dyn World, recorder: Recorder<'_>, watch: Watch<'_>) -> Probed {
        let mut driver = Driver::new(self, world, recorder, watch);
        let mut probed = self.unmeasured();
        let stop = series(&mut driver, &mut probed).err();
        probed.gaps.extend(driver.unwritten_value().into_iter().chain(stop.map(|Stop(why)| why)));
        probed
    }
}

/// Nodes are only killed at the end, since a store that keeps its data in memory may not come back.
fn series(driver: &mut Driver<'_, '_>, probed: &mut Probed) -> Result<(), Stop> {
    driver.begin("silent replicas")?;
    sizes::measure(driver, Absence::Silent, probed)?;
    let sizes = [&probed.reads, &probed.writes].map(|size| size.measured().unwrap_or(probed.nodes));
    for property in &mut probed.properties {
        if property.observation == Observation::NotReached {
            driver.begin(property.experiment.property())?;
            property.observation = property.experiment.run(driver, sizes)?;
        }
    }
    driver.begin("stopped replicas")?;
    sizes::measure(driver, Absence::Stopped, probed)
}
