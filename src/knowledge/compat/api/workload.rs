//! [`Workload`], the released view of the description of a run.

use quorate_harness::compat::api::nemesis::FaultSchedule;
use quorate_harness::program::Program;
use quorate_harness::promise::{Hazards, Promise, Survived};
use quorate_harness::protocol::Configuration;
use quorate_harness::scheduler::Script;
use quorate_harness::simulator::SimSettings;

use super::existing::Existing;
use super::setup::{OfRun, Setup};
use super::system::SystemWithModes;
use crate::workloads::{
    Clients, Expectation, File, Lifecycle, LiveSettings, ModeledSystem, NeedsRegisters, RunSpec,
    Schedule, Target, WorkloadError,
};

/// A resolved workload, with a value for every setting.
#[derive(Debug, Clone, PartialEq)]
pub struct Workload {
    /// The name: from the file, the file name, or the configuration that was requested.
    pub name: String,
    /// A description in a sentence or two.
    pub about: String,
    /// The expected outcome.
    pub expect: Expectation,
    /// The installed system to run; `None` for embedded nodes or a program.
    pub system: Option<SystemWithModes>,
    /// The cluster of that system that already runs; `None` to start one.
    pub existing: Option<Existing>,
    /// The external program to run as nodes; `None` for embedded nodes or an installed system.
    pub program: Option<Program>,
    /// The configuration of the cluster. For an installed system or a program, only the number of nodes matters.
    pub config: Configuration,
    /// The configuration of a real system that the cluster models, if any.
    pub like: Option<ModeledSystem>,
    /// The names of the nodes.
    pub node_names: Vec<String>,
    /// What the clients do.
    pub clients: Clients,
    /// The settings of the simulator.
    pub sim: SimSettings,
    /// The settings for real processes.
    pub live: LiveSettings,
    /// The faults to inject.
    pub nemesis: Vec<FaultSchedule>,
    /// What steers the simulator besides the seed.
    pub schedule: Schedule,
    /// A script of the whole run. If there is one, clients, simulator settings and faults are ignored.
    pub script: Option<Script>,
}

impl Workload {
    /// The guarantee of the configuration: by theory, by the system's documentation, or as the workload states it.
    pub fn promise(&self) -> Promise {
        self.to_spec().promise()
    }

    /// Whether the nodes are those of a real system or an external program, which cannot be simulated.
    pub fn is_real(&self) -> bool {
        self.to_spec().is_real()
    }

    /// How many failures the cluster survives; `None` if it has too many quorums to compute this.
    pub fn survived(&self) -> Option<Survived> {
        self.to_spec().survived()
    }

    /// Whether the name already describes the cluster, so that a title need not repeat it.
    pub fn is_named_after_cluster(&self) -> bool {
        self.to_spec().is_named_after_cluster()
    }

    /// Fails if clients operate on anything but registers. `what` names the feature that needs them.
    pub fn need_registers(&self, what: &str) -> Result<(), NeedsRegisters> {
        self.to_spec().need_registers(what)
    }

    /// The hazards in this workload that affect what is guaranteed.
    pub fn hazards(&self) -> Hazards {
        self.to_spec().hazards()
    }

    /// The text of a workload file that resolves to this workload.
    ///
    /// # Panics
    /// Never: writing to memory succeeds.
    pub fn to_toml(&self) -> String {
        self.to_spec().to_toml()
    }

    /// The simulated cluster that models this workload's real system, under the same kinds of faults.
    ///
    /// # Errors
    /// If there is no such model, with the reason as a clause.
    pub fn model(&self) -> Result<Self, String> {
        self.to_spec().model().map(Self::of)
    }

    #[doc(hidden)]
    pub fn of(spec: RunSpec) -> Self {
        let RunSpec {
            name,
            about,
            expect,
            config,
            like,
            node_names,
            clients,
            sim,
            live,
            nemesis,
            schedule,
            script,
            target,
            varied,
            overlap,
            max_downtime,
            lifecycle: _,
            database: _,
        } = spec;
        let system = target
            .real()
            .map(|real| SystemWithModes::of(real, OfRun { varied, overlap, max_downtime }));
        let existing = target
            .existing()
            .zip(system)
            .map(|(existing, real)| Existing::with_system(existing.clone(), real.system));
        let (program, nemesis) =
            (target.program().cloned(), nemesis.into_iter().map(FaultSchedule::of).collect());
        Self {
            name,
            about,
            expect,
            system,
            existing,
            program,
            config,
            like,
            node_names,
            clients,
            sim,
            live,
            nemesis,
            schedule,
            script,
        }
    }

    #[doc(hidden)]
    pub fn to_spec(&self) -> RunSpec {
        let Self {
            name,
            about,
            expect,
            config,
            like,
            node_names,
            clients,
            sim,
            live,
            nemesis,
            schedule,
            script,
            system,
            existing,
            program,
        } = self.clone();
        let OfRun { varied, overlap, max_downtime } =
            system.map_or(Setup::usual(), |real| real.system.setup()).of_run.clone();
        let target = match (system, existing, program) {
            (Some(system), Some(existing), _) => Target::Existing(existing.in_modes(system)),
            (Some(system), None, _) => Target::Installed(system.to_inner()),
            (None, _, Some(program)) => Target::Program(program),
            (None, _, None) => Target::Simulated,
        };
        let nemesis = nemesis.iter().map(FaultSchedule::to_inner).collect();
        RunSpec {
            name,
            about,
            target,
            config,
            like,
            node_names,
            sim,
            live,
            clients,
            nemesis,
            overlap,
            schedule,
            script,
            varied,
            expect,
            max_downtime,
            lifecycle: Lifecycle::default(),
            database: None,
        }
    }
}

pub fn to_specs(workloads: &[Workload]) -> Vec<RunSpec> {
    workloads.iter().map(Workload::to_spec).collect()
}

impl File {
    /// Fills in defaults and validates everything, for simulation. Rejects installed systems and external programs,
    /// which cannot be simulated.
    pub fn resolve(&self) -> Result<Workload, WorkloadError> {
        self.released(self.to_simulated_spec()?)
    }

    /// Like [`File::resolve`], but for a run, which may use an installed system or an external program.
    pub fn resolve_to_run(&self) -> Result<Workload, WorkloadError> {
        self.released(self.to_spec()?)
    }

    /// `Workload` cannot get further fields.
    fn released(&self, mut spec: RunSpec) -> Result<Workload, WorkloadError> {
        // Programs read the workloads that their campaigns have stored.
        if spec.lifecycle.audit.take().is_some() {
            quorate_harness::support::text::warn_once(
                "the audit is left out, since the library's workloads have none",
            );
        }
        if spec.lifecycle == Lifecycle::default() {
            return Ok(Workload::of(spec));
        }
        let field = ["runbook", "clients.final_repair", "clients.experiments"]
            .into_iter()
            .find(|name| self.has(name))
            .unwrap_or("clients.mix");
        Err(self.error(
            field,
            "the library has no runbooks, experiments, deletes or final repairs; expected `quorate run`",
        ))
    }

    /// Replaces the cluster of the URL by what was discovered from it.
    pub fn set_discovered(&mut self, existing: Existing) {
        self.use_discovered(existing.into_inner());
    }
}
