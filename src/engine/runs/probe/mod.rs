//! Measures the quorums of a store by choosing which replicas are reachable. It uses only what clients see.
//!
//! `plan` says what is declared and which experiments are possible. `sizes` and `experiments` carry them out through
//! the `driver`, and `verdict` compares what they saw with what is declared.

mod driver;
mod experiments;
mod plan;
mod sizes;
mod verdict;

use anyhow::{Context as _, Error, Result};

use self::driver::{Driver, Stop};
pub use self::experiments::Experiment;
pub use self::plan::Plan;
use self::sizes::Absence;
pub use self::verdict::{Observation, Probed, Property, QuorumSize};
use super::record::Recorder;
use super::run::start_world;
use super::store::{RunDir, workload_file};
use crate::support::rng::Seed;
use crate::worlds::WorldKind;
use crate::worlds::live::RunPaths;
use crate::worlds::sim::{Detail, Simulation};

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
        let mut probed = self.on_cluster(kind, dir, paths, watch, measure_all)?;
        let clocks = probed
            .properties
            .iter_mut()
            .find(|property| self.needs_own_cluster(property.experiment));
        if let Some(clocks) = clocks.filter(|clocks| {
            clocks.observation == Observation::NotReached && probed.gaps.is_empty()
        }) {
            let dir = RunDir::create_at(&dir.file("clocks"));
            match dir.and_then(|dir| self.with_skew().test_clocks(kind, &dir, paths, watch)) {
                Ok(observation) => clocks.observation = observation,
                Err(_) if paths.cancel.is_requested() => probed.gaps.push("interrupted".to_owned()),
                Err(error) => {
                    clocks.observation =
                        Observation::Skipped(format!("with libfaketime, {}", error.root_cause()));
                }
            }
        }
        Ok(probed)
    }

    fn test_clocks(
        &self,
        kind: WorldKind,
        dir: &RunDir,
        paths: &RunPaths,
        watch: Watch<'_>,
    ) -> Result<Observation> {
        let paths = RunPaths {
            cancel: paths.cancel,
            ..RunPaths::new(paths.program.clone(), dir.path().to_owned())
        };
        let observed = self.on_cluster(kind, dir, &paths, watch, |driver| {
            driver.begin(Experiment::Clocks.property())?;
            experiments::clocks(driver)
        })?;
        observed.map_err(|Stop(why)| Error::msg(why))
    }

    /// Starts a cluster for some work, and stops it afterwards.
    fn on_cluster<T>(
        &self,
        kind: WorldKind,
        dir: &RunDir,
        paths: &RunPaths,
        watch: Watch<'_>,
        work: fn(&mut Driver<'_, '_>) -> T,
    ) -> Result<T> {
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
        let result =
            work(&mut Driver::new(self, &mut *world, Recorder::new(Some(&mut history)), watch));
        if let Err(error) = history.finish() {
            tracing::warn!("cannot write the history: {error}");
        }
        Ok(result)
    }

    /// Probes a simulated cluster, and stores nothing.
    pub fn simulate(&self, seed: Seed) -> Probed {
        measure_all(&mut Driver::new(
            self,
            &mut self.simulation(seed),
            Recorder::new(None),
            &|_| true,
        ))
    }

    fn simulation(&self, seed: Seed) -> Simulation {
        let workload = &self.workload;
        let (config, clients) = (workload.config.clone(), workload.clients.count);
        Simulation::detailed(config, &workload.sim, seed, Detail::History, clients)
    }
}

fn measure_all(driver: &mut Driver<'_, '_>) -> Probed {
    let mut probed = driver.plan.unmeasured();
    let stop = series(driver, &mut probed).err();
    probed.gaps.extend(driver.unwritten_value().into_iter().chain(stop.map(|Stop(why)| why)));
    probed
}

/// Nodes are only killed at the end, since a store that keeps its data in memory may not come back.
fn series(driver: &mut Driver<'_, '_>, probed: &mut Probed) -> Result<(), Stop> {
    driver.begin("silent replicas")?;
    sizes::measure(driver, Absence::Silent, probed)?;
    let sizes = [&probed.reads, &probed.writes].map(|size| size.measured().unwrap_or(probed.nodes));
    for property in &mut probed.properties {
        if property.observation == Observation::NotReached
            && !driver.plan.needs_own_cluster(property.experiment)
        {
            driver.begin(property.experiment.property())?;
            property.observation = property.experiment.run(driver, sizes)?;
        }
    }
    driver.begin("stopped replicas")?;
    sizes::measure(driver, Absence::Stopped, probed)
}
