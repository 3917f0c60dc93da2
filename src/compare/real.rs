//! Runs on a real system. Its cluster stays up from one run to the next, as long as the configurations can share it, and
//! each run has keys of its own.

use std::io;
use std::ops::Range;
use std::path::Path;
use std::time::Instant;

use quorate_checker::Cancel;
use quorate_databases::driver::facts::Scope;
use quorate_databases::driver::{KeyReplicas, RealCluster};
use quorate_harness::nemesis::Fault;
use quorate_harness::protocol::{Key, NodeId};
use quorate_harness::support::time::Nanos;
use quorate_harness::world::{LiveError, World, WorldError, WorldKind};
use quorate_nodes::running::{Fit, remove_registers};
use quorate_nodes::world::{LiveSpec, RunPaths, Testbed};
use quorate_run::runner::faults::Faults;
use quorate_run::runner::{FirstValues, RunError, offer};
use quorate_run::support::machine;

use super::plan::Trial;
use super::preload::PreloadedKeys;
use super::rounds::Tell;
use super::sample::{Bottleneck, Sample};
use super::shards::Barrier;
use super::{Benchmark, Row, Scenario, Step};

/// Systems prepare their first key when they start.
const FIRST_KEY: Key = 1;
/// A cluster begins anew here, well before keys overflow the integers of SQL.
pub(super) const LAST_KEY: Key = 1 << 30;

/// The cluster of a benchmark.
#[derive(Debug)]
pub(super) struct BenchmarkCluster<'b> {
    plan: &'b Benchmark,
    place: RunPaths,
    running: Option<Running<'b>>,
    threads: usize,
    barrier: Option<Barrier>,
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
    preloaded: PreloadedKeys,
    replicas: Option<KeyReplicas>,
}

impl Running<'_> {
    /// Injects or heals a fault, and waits until that is carried out.
    fn inject(&mut self, fault: &Fault) -> Result<(), LiveError> {
        self.faults.inject(self.testbed.nodes(), fault);
        self.testbed.settle()
    }
}

pub(super) fn system(row: &Row) -> &RealCluster {
    row.workload.real().expect("all rows of a benchmark are real, or none")
}

fn of_shards(problem: String) -> RunError {
    WorldError::from(LiveError::SetUp {
        what: "the next run of the shards",
        error: io::Error::other(problem),
    })
    .into()
}

/// Whether the cluster of one configuration can serve the clients of another.
pub(super) fn can_share(one: &Row, other: &Row) -> bool {
    let (own, others) = (system(one), system(other));
    let has_same_nodes = own.spec().server.is_some()
        && own.spec().variables_of_nodes() == others.spec().variables_of_nodes();
    one.workload.node_names == other.workload.node_names
        && one.build == other.build
        && one.workload.name == other.workload.name
        && own.spec().replicas == others.spec().replicas
        && own.spec().nodes == others.spec().nodes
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
        Self {
            plan,
            place,
            running: None,
            threads,
            barrier: Barrier::of(plan, cancel),
            victims: Vec::new(),
            unconfirmed: Vec::new(),
        }
    }

    /// Fails if a row needs other settings than a cluster that already runs has, or if the whole load does not fit there.
    /// So no row is measured in vain.
    pub(super) fn check_cluster(&self) -> Result<(), LiveError> {
        for existing in self.plan.rows.iter().filter_map(|row| row.workload.existing()) {
            Testbed::check_settings(existing, self.place.cancel)?;
        }
        let existing = self.plan.rows.first().and_then(|row| row.workload.existing());
        existing.map_or(Ok(()), |existing| Fit::require(existing, &self.plan.volume()))
    }

    /// The first row that can have the same cluster as this one.
    pub(super) fn first_sharing(&self, row: usize) -> usize {
        (0..row).find(|other| can_share(self.plan.row(*other), self.plan.row(row))).unwrap_or(row)
    }

    /// Runs a trial whose figures count. A new JVM is slow, so on one the trial first runs unmeasured. Otherwise a row
    /// would look faster for following another row on the same cluster.
    pub(super) fn measure(
        &mut self,
        trial: Trial<'b>,
        tell: Tell<'_>,
    ) -> Result<Option<Sample>, RunError> {
        let starts_jvm = system(trial.row).system.java.is_some()
            && !trial.row.workload.target.is_existing()
            && !self.can_serve(trial.row);
        if starts_jvm {
            let warm_up = self.run_once(trial, tell)?;
            // A violation counts even there.
            if warm_up.as_ref().is_none_or(|sample| sample.history.is_some()) {
                return Ok(warm_up);
            }
        }
        self.run(trial, tell)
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
    pub(super) fn run(
        &mut self,
        trial: Trial<'b>,
        tell: Tell<'_>,
    ) -> Result<Option<Sample>, RunError> {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        // Nodes on this machine need cores, too.
        let most = if trial.row.workload.target.is_existing() { cores } else { cores / 2 };
        loop {
            let sample = self.run_once(trial, tell)?;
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

    fn run_once(&mut self, trial: Trial<'b>, tell: Tell<'_>) -> Result<Option<Sample>, RunError> {
        let (plan, threads, cancel) = (self.plan, self.threads, self.place.cancel);
        if !self.can_serve(trial.row) {
            self.start(trial, tell)?;
        }
        let (met, last_key) = (self.meet(tell)?, self.keys().end);
        let running = self.enter(trial.scenario).map_err(WorldError::from)?;
        let trial = Trial { victim: running.victim, ..trial };
        let has_baseline =
            plan.is_saved || plan.gate.as_ref().is_some_and(|gate| !gate.earlier.is_empty());
        let state = has_baseline.then(machine::state).flatten();
        let (workload, mut load) = plan.load(&trial);
        (load.first_key, load.first_values) =
            running.preloaded.take(running.next_key, load.arrivals.keys);
        load.routing.replicas.clone_from(&running.replicas);
        running.next_key = load.first_key + load.arrivals.keys;
        if plan.is_shard() && running.next_key >= last_key {
            return Err(of_shards(
                "this shard has used up its keys; expected fewer --rounds or --keys".to_owned(),
            ));
        }
        let mut delay = 0;
        let (clients, timeout) = ((workload.clients.count, threads), workload.sim.timeout);
        let ran = running.testbed.with_clients(system(trial.row), clients, timeout, |world| {
            delay = met.elapsed().as_nanos() as Nanos;
            offer(world, &workload, &load, trial.seed, &mut |_| !cancel.is_requested())
        });
        let (ran, client_cpu) = ran.map_err(WorldError::from)?;
        let (run, observed) = ran?;
        // The figures of a cluster that has lost a node are not those of its condition.
        running.testbed.settle().map_err(WorldError::from)?;
        running.testbed.nodes().confirm_room()?;
        let mut sample = Sample::of(&trial, (&workload, &load), run, &observed, cancel);
        if let Some(sample) = &mut sample {
            sample.blame(&observed, threads);
            (sample.machine, sample.client_cpu) = (state, client_cpu);
            sample.delay = delay + observed.window.start;
            sample.lacked_preloaded_keys =
                plan.preload.is_some() && load.first_values == FirstValues::Written;
            // A shard that has ended may have removed the test data during this run, which would look like lost writes.
            self.meet(tell)?;
        }
        Ok(sample)
    }

    /// The keys of this shard.
    fn keys(&self) -> Range<Key> {
        let (number, share) =
            (self.plan.shard.number as Key, LAST_KEY / self.plan.shard.count as Key);
        FIRST_KEY + (number - 1) * share..number * share
    }

    /// Replaces the cluster by one for the configuration of a trial.
    fn start(&mut self, trial: Trial<'b>, tell: Tell<'_>) -> Result<(), RunError> {
        let (plan, row, cancel, next_key) =
            (self.plan, trial.row, self.place.cancel, self.keys().start);
        self.heal().map_err(WorldError::from)?;
        self.running = None;
        let testbed = Testbed::start(&self.place, LiveSpec::of(&row.workload, WorldKind::Netns))
            .map_err(WorldError::from)?;
        self.check_version(row).map_err(WorldError::from)?;
        let replicas = if plan.is_token_aware {
            testbed.key_replicas(system(row)).map_err(WorldError::from)?
        } else {
            None
        };
        let (faults, scenario, preloaded) =
            (Faults::default(), Scenario::Healthy, PreloadedKeys::default());
        self.running = Some(Running {
            testbed,
            faults,
            row,
            scenario,
            victim: 0,
            next_key,
            preloaded,
            replicas,
        });
        self.meet(tell)?;
        if let (Some(preload), Some(running)) = (plan.preload, &mut self.running) {
            let total = preload.keys.div_ceil(plan.shard.count as Key);
            let watch = |done| tell(Step::Preloads { done, total }) && !cancel.is_requested();
            // The first row tends to have the cheapest writes.
            let row = plan.rows.iter().find(|other| can_share(other, row)).unwrap_or(row);
            let trial = Trial { row, scenario, is_awaited: true, ..trial };
            let keys = next_key..next_key + total;
            let written = PreloadedKeys::write(plan, &running.testbed, trial, keys, &watch);
            // A lack of room is the cause of any write that has failed.
            running.testbed.nodes().confirm_room()?;
            running.preloaded = written?;
        }
        Ok(())
    }

    /// Waits for the other shards, if there are any. Returns when the last one came.
    fn meet(&mut self, tell: Tell<'_>) -> Result<Instant, RunError> {
        self.at_barrier(|barrier, world| {
            barrier.meet(world, &|shard| _ = tell(Step::Waits { shard }))
        })
    }

    fn at_barrier(
        &mut self,
        step: impl FnOnce(&mut Barrier, &mut dyn World) -> Result<Instant, String> + Send,
    ) -> Result<Instant, RunError> {
        let (Some(barrier), Some(Running { testbed, row, .. })) =
            (&mut self.barrier, &self.running)
        else {
            return Ok(Instant::now());
        };
        let (clients, timeout) = ((row.workload.config.n.into(), 1), row.workload.sim.timeout);
        testbed
            .with_clients(system(row), clients, timeout, |world| step(barrier, world))
            .map_err(WorldError::from)?
            .0
            .map_err(of_shards)
    }

    /// Ends the part of this shard, and returns the number of its execution.
    pub(super) fn leave(&mut self, is_complete: bool) -> Option<u16> {
        let has_left = is_complete && self.at_barrier(Barrier::leave).is_ok();
        let execution = self.barrier.as_ref()?.execution()?;
        // Its writes may have come after the first shard removed the data. The removal also tells the others to stop.
        if !has_left
            && self.plan.shard.number > 1
            && let Err(error) = remove_registers(self.plan.rows[0].workload.existing()?, true)
        {
            tracing::warn!(%error, "the test data may be left; `quorate doctor --connect` removes it");
        }
        Some(execution)
    }

    /// Brings the cluster into a condition.
    fn enter(&mut self, scenario: Scenario) -> Result<&mut Running<'b>, LiveError> {
        if self.running.as_ref().is_some_and(|running| running.scenario != scenario) {
            self.heal()?;
        }
        let running = self.running.as_mut().expect("the cluster was started");
        let workload = &running.row.workload;
        if running.scenario != scenario {
            // Without its leader, a system is in a passing state, or stops for good.
            let (n, leader) = (workload.config.n, running.testbed.nodes().leader());
            let victim = (0..n).rev().find(|node| Some(*node) != leader).unwrap_or(0);
            (running.scenario, running.victim) = (scenario, victim);
            self.victims.push((scenario, workload.node_names[usize::from(victim)].clone()));
            scenario.fault(victim, n).map_or(Ok(()), |fault| running.inject(&fault))?;
        }
        Ok(running)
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
