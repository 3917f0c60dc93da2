//! Runs a comparison in the simulator or on real processes.

use std::path::PathBuf;

use quorate_checker::Cancel;

use super::plan::Trial;
use super::sample::Sample;
use super::{Benchmark, Scenario};
use crate::runs::record::RecordError;
use crate::runs::run::{RunError, offer, start_world};
use crate::runs::store::workload_file;
use crate::worlds::live::RunPaths;
use crate::worlds::sim::{Detail, ServiceTimes, Simulation};
use crate::worlds::{World, WorldError, WorldKind};

/// Where the runs of a comparison take place.
#[derive(Debug, Clone)]
pub enum Backend {
    /// In the simulator, on all cores.
    Simulated,
    /// Local processes, one cluster at a time so that they do not compete for the CPU.
    Processes {
        /// The executable that runs a node when called with `node`.
        program: PathBuf,
        /// A directory for temporary files.
        scratch: PathBuf,
    },
}

impl Backend {
    /// Runs a trial on a new cluster. Returns `None` if it was cancelled.
    pub(super) fn run(
        &self,
        plan: &Benchmark,
        trial: &Trial<'_>,
        service: ServiceTimes,
        cancel: Cancel,
    ) -> Result<Option<Sample>, RunError> {
        if plan.is_paced {
            return super::paced::run(plan, trial, cancel);
        }
        let (workload, load) = plan.load(trial);
        let n = workload.config.n;
        let run = |world: &mut dyn World| {
            if let Some(kill) = trial
                .scenario
                .fault(trial.victim, n)
                .filter(|_| trial.scenario == Scenario::NodeDown)
            {
                world.apply(&kill.change);
            }
            offer(world, &workload, &load, trial.seed, &mut |_| !cancel.is_requested())
        };
        let (run, observed) = match self {
            Self::Simulated => {
                let (config, count) = (workload.config.clone(), workload.clients.count);
                // The bytes of messages are only counted with this detail.
                let detail = Detail::TrafficTimeline;
                let mut world =
                    Simulation::detailed(config, &workload.sim, trial.seed, detail, count);
                world.set_service_times(service, trial.seed);
                run(&mut world)?
            }
            Self::Processes { program, scratch } => {
                let dir = tempfile::tempdir_in(scratch).map_err(RecordError::from)?;
                let place =
                    RunPaths { cancel, ..RunPaths::new(program.clone(), dir.path().to_owned()) };
                workload_file::write(&place.workload, &workload).map_err(RecordError::from)?;
                let world = start_world(&place, WorldKind::Processes, &workload, trial.seed);
                run(&mut *world.map_err(WorldError::from)?)?
            }
        };
        Ok(Sample::of(trial, (&workload, &load), run, &observed, cancel))
    }
}
