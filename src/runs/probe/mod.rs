//! `quorate probe`: starts a cluster for the experiments alone, and judges each of them by its own guarantee.

mod verdict;

use anyhow::{Context as _, Result};
use quorate_harness::protocol::Configuration;
use quorate_harness::simulator::{Detail, Simulation};
use quorate_harness::support::rng::Seed;
use quorate_harness::world::WorldKind;
use quorate_nodes::live::RunPaths;

use crate::experiments::{Operator, Watch, measure_all, only_clocks};
use crate::judge::Headline;
use crate::record::Recorder;
use crate::run::{operate, start_world};
use crate::store::{RunDir, workload_file};

pub use crate::experiments::{Experiment, Observation, Plan, Probed, Property, QuorumSize};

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
        let mut probed = self.on_cluster(kind, dir, paths, watch, Self::measure)?;
        probed.stored = dir.path().display().to_string();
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

    fn measure(&self, operator: &mut dyn Operator, watch: Watch<'_>) -> Probed {
        let mut probed = measure_all(self, operator, watch);
        let (workload, config) = (&self.workload, self.workload.modelled_config());
        probed.cluster = match (workload.plain_store(), workload.real()) {
            (Some(store), _) if !workload.has_own_name() => store.to_string(),
            (_, Some(real)) => format!("{}{}", probed.workload, real.modes_in_words()),
            _ => probed.workload.clone(),
        };
        let is_larger =
            |size: &QuorumSize| size.declared.is_some() && size.measured() > size.declared;
        if is_larger(&probed.reads)
            && config.as_ref().is_some_and(Configuration::reads_always_write)
        {
            probed
                .notes
                .push("A read needs W replicas too, because it writes its value back.".to_owned());
        }
        if is_larger(&probed.writes)
            && config.as_ref().is_some_and(Configuration::writes_read_first)
        {
            probed.notes.push(
                "A write needs R replicas too, because it first asks for the latest version."
                    .to_owned(),
            );
        }
        probed.accusation = Headline::accusation(std::slice::from_ref(&self.workload));
        probed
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
        self.on_cluster(kind, dir, &paths, watch, only_clocks)?
    }

    /// Starts a cluster for some work, and stops it afterwards.
    fn on_cluster<T>(
        &self,
        kind: WorldKind,
        dir: &RunDir,
        paths: &RunPaths,
        watch: Watch<'_>,
        work: fn(&Self, &mut dyn Operator, Watch<'_>) -> T,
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
        let (recorder, goes_on) =
            (Recorder::new(Some(&mut history)), || !paths.cancel.is_requested());
        let result = operate(&mut *world, recorder, workload, &goes_on, |operator| {
            work(self, operator, watch)
        });
        if let Err(error) = history.finish() {
            tracing::warn!("cannot write the history: {error}");
        }
        Ok(result)
    }

    /// Probes a simulated cluster, and stores nothing.
    pub fn simulate(&self, seed: Seed) -> Probed {
        operate(
            &mut self.simulation(seed),
            Recorder::new(None),
            &self.workload,
            &|| true,
            |operator| self.measure(operator, &|_| {}),
        )
    }

    fn simulation(&self, seed: Seed) -> Simulation {
        let workload = &self.workload;
        let (config, clients) = (workload.config.clone(), workload.clients.count);
        Simulation::detailed(config, &workload.sim, seed, Detail::History, clients)
    }
}
