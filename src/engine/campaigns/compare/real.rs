//! Runs on a real system. Its cluster stays up from one run to the next, as long as the configurations can share it, and
//! each run has keys of its own.

use std::io;
use std::path::Path;

use quorate_checker::Cancel;

use super::plan::Trial;
use super::sample::{Bottleneck, Sample};
use super::{Benchmark, Row, Scenario};
use crate::databases::live::RealCluster;
use crate::databases::live::facts::Scope;
use crate::model::nemesis::Fault;
use crate::model::protocol::{Key, NodeId};
use crate::runs::run::{Faults, Load, RunError, offer};
use crate::support::machine;
use crate::worlds::live::{LiveError, RunPaths, Testbed};
use crate::worlds::{World as _, WorldError, WorldKind};

/// Systems prepare their first key when they start.
const FIRST_KEY: Key = 1;
/// A cluster begins anew here, well before keys overflow the integers of SQL.
const LAST_KEY: Key = 1 << 30;

/// The cluster of a benchmark.
#[derive(Debug)]
pub(super) struct BenchmarkCluster<'b> {
    plan: &'b Benchmark,
    place: RunPaths,
    running: Option<Running<'b>>,
    threads: usize,
    /// The node that each condition has hit, by name.
    pub(super) victims: Vec<(Scenario, String)>,
    /// The conditions whose fault was not seen to take effect.
    pub(super) unconfirmed: Vec<Scenario>,
}

#[derive(Debug)]
struct Running<'b> {
    testbed: Testbed,
    faults: Faults,
    /// The configuration that it was started with.
    row: &'b Row,
    scenario: Scenario,
    victim: NodeId,
    next_key: Key,
}

impl Running<'_> {
    /// Injects or heals a fault, and waits until that is carried out.
    fn inject(&mut self, fault: &Fault) -> Result<(), LiveError> {
        self.faults.inject(self.testbed.nodes(), fault);
        self.testbed.settle()
    }
}

fn system(row: &Row) -> &RealCluster {
    row.workload.real().expect("all rows of a benchmark are real, or none")
}

/// Whether the cluster of one configuration can serve the clients of another.
fn can_share(one: &Row, other: &Row) -> bool {
    let (own, others) = (system(one), system(other));
    let has_same_nodes = own.spec().server.is_some()
        && own.spec().variables_of_nodes() == others.spec().variables_of_nodes();
    one.workload.node_names == other.workload.node_names
        && one.build == other.build
        && one.workload.name == other.workload.name
        && own.spec().replicas == others.spec().replicas
        && own.has_same_server_settings(others)
        && own.settings_in(Scope::TestData) == others.settings_in(Scope::TestData)
        && (own == others || has_same_nodes || own.system.under_load.shares_cluster)
}

impl<'b> BenchmarkCluster<'b> {
    /// Nothing starts before the first run.
    pub(super) fn new(plan: &'b Benchmark, program: &Path, scratch: &Path, cancel: Cancel) -> Self {
        let place =
            RunPaths { cancel, ..RunPaths::new(program.to_owned(), scratch.join("cluster")) };
        let threads = plan.threads.unwrap_or(1);
        Self { plan, place, running: None, threads, victims: Vec::new(), unconfirmed: Vec::new() }
    }

    /// Fails if a row needs other settings than a cluster that already runs has, so that no row is measured in vain.
    pub(super) fn check_settings(&self) -> Result<(), LiveError> {
        for existing in self.plan.rows.iter().filter_map(|row| row.workload.existing()) {
            Testbed::check_settings(&self.place, existing)?;
        }
        Ok(())
    }

    /// The first row that can have the same cluster as this one.
    pub(super) fn first_sharing(&self, row: usize) -> usize {
        (0..row).find(|other| can_share(self.plan.row(*other), self.plan.row(row))).unwrap_or(row)
    }

    /// Runs a trial whose figures count. A new JVM is slow, so on one the trial first runs unmeasured. Otherwise a row
    /// would look faster for following another row on the same cluster.
    pub(super) fn measure(&mut self, trial: Trial<'b>) -> Result<Option<Sample>, RunError> {
        let starts_jvm = system(trial.row).system.java.is_some()
            && !trial.row.workload.target.is_existing()
            && !self.can_serve(trial.row);
        if starts_jvm {
            let warm_up = self.run_once(trial)?;
            // A violation counts even there.
            if warm_up.as_ref().is_none_or(|sample| sample.history.is_some()) {
                return Ok(warm_up);
            }
        }
        self.run(trial)
    }

    fn can_serve(&self, row: &Row) -> bool {
        self.running
            .as_ref()
            .is_some_and(|running| can_share(running.row, row) && running.next_key < LAST_KEY)
    }

    /// A run goes on without a setting that its version lacks, but rows that are named after settings must not.
    fn check_version(&self, row: &Row) -> Result<(), LiveError> {
        let real = system(row);
        let is_swept =
            self.plan.rows.iter().any(|other| !system(other).has_same_server_settings(real));
        if is_swept && real.spec.observed.has_all_settings.get() == Some(&false) {
            let problem = "this version lacks a setting of the rows; expected another version";
            return Err(LiveError::SetUp { what: "the cluster", error: io::Error::other(problem) });
        }
        Ok(())
    }

    /// Runs a trial, again with more threads if the clients were too slow. Returns `None` if it was cancelled.
    pub(super) fn run(&mut self, trial: Trial<'b>) -> Result<Option<Sample>, RunError> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        // Nodes on this machine need cores, too.
        let most = if trial.row.workload.target.is_existing() { cores } else { cores / 2 };
        loop {
            let sample = self.run_once(trial)?;
            let is_slow =
                |one: &Sample| one.bottleneck == Some(Bottleneck::Client) && one.history.is_none();
            if self.plan.threads.is_some()
                || self.threads >= most
                || !sample.as_ref().is_some_and(is_slow)
            {
                return Ok(sample);
            }
            self.threads = most.min(2 * self.threads);
            tracing::info!(threads = self.threads, "the clients need more threads");
        }
    }

    fn run_once(&mut self, trial: Trial<'b>) -> Result<Option<Sample>, RunError> {
        let (plan, threads, cancel) = (self.plan, self.threads, self.place.cancel);
        let running = self.prepare(trial.row, trial.scenario).map_err(WorldError::from)?;
        let trial = Trial { victim: running.victim, ..trial };
        let has_baseline =
            plan.is_saved || plan.gate.as_ref().is_some_and(|gate| !gate.earlier.is_empty());
        let state = has_baseline.then(machine::state).flatten();
        let (workload, load) = plan.load(&trial);
        let load = Load { first_key: running.next_key, ..load };
        running.next_key += load.arrivals.keys;
        let (clients, timeout) = ((workload.clients.count, threads), workload.sim.timeout);
        let ran = running.testbed.with_clients(system(trial.row), clients, timeout, |world| {
            offer(world, &workload, &load, trial.seed, &mut |_| !cancel.is_requested())
        });
        let (ran, client_cpu) = ran.map_err(WorldError::from)?;
        let (run, observed) = ran?;
        // The figures of a cluster that has lost a node are not those of its condition.
        running.testbed.settle().map_err(WorldError::from)?;
        let mut sample = Sample::of(&trial, (&workload, &load), run, &observed, cancel);
        if let Some(sample) = &mut sample {
            sample.blame(&observed, threads);
            (sample.machine, sample.client_cpu) = (state, client_cpu);
        }
        Ok(sample)
    }

    /// A cluster for this configuration, in this condition.
    fn prepare(&mut self, row: &'b Row, scenario: Scenario) -> Result<&mut Running<'b>, LiveError> {
        let is_kept = self.can_serve(row);
        if self.running.as_ref().is_some_and(|running| !is_kept || running.scenario != scenario) {
            self.heal()?;
        }
        let workload = &row.workload;
        let mut running = match self.running.take().filter(|_| is_kept) {
            Some(running) => running,
            None => {
                let testbed = Testbed::start(&self.place, workload.for_world(WorldKind::Netns))?;
                self.check_version(row)?;
                Running {
                    testbed,
                    faults: Faults::default(),
                    row,
                    scenario: Scenario::Healthy,
                    victim: 0,
                    next_key: FIRST_KEY,
                }
            }
        };
        if running.scenario != scenario {
            // Without its leader, a system is in a passing state, or stops for good.
            let (n, leader) = (workload.config.n, running.testbed.nodes().leader());
            let victim = (0..n).rev().find(|node| Some(*node) != leader).unwrap_or(0);
            (running.scenario, running.victim) = (scenario, victim);
            self.victims.push((scenario, workload.node_names[usize::from(victim)].clone()));
            scenario.fault(victim, n).map_or(Ok(()), |fault| running.inject(&fault))?;
        }
        Ok(self.running.insert(running))
    }

    /// Ends the condition, and notes whether it took effect. A node that is down stays so until the cluster is dropped.
    pub(super) fn heal(&mut self) -> Result<(), LiveError> {
        let Some(running) = &mut self.running else { return Ok(()) };
        let (scenario, n) = (running.scenario, running.row.workload.config.n);
        let Some(fault) = scenario.fault(running.victim, n) else { return Ok(()) };
        if let Some(end) = fault.undo().filter(|_| scenario != Scenario::NodeDown) {
            running.inject(&end)?;
        }
        let nodes = running.testbed.nodes();
        let windows = running.faults.take_windows(nodes.now(), &nodes.unconfirmed());
        // Beside larger clusters, a single node is also measured under conditions that would affect its links.
        let is_unaffected = n == 1 && scenario != Scenario::NodeDown;
        if windows.confirmed.is_empty() && !is_unaffected {
            self.unconfirmed.push(scenario);
        }
        running.scenario = Scenario::Healthy;
        Ok(())
    }
}
