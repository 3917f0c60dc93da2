//! What a benchmark measures, and the load of each run. No default depends on the other rows.

use std::sync::Arc;

use quorate_checker::Consistency;
use quorate_databases::cluster::spec::Tuning;
use quorate_databases::driver::Shards;
use quorate_databases::settings::Assumption;
use quorate_harness::generator::{Arrivals, Pace, Shape};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::{Distances, NodeId, NodeSet, Object};
use quorate_harness::quorum::Zone;
use quorate_harness::simulator::ServiceTimes;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use quorate_run::runner::{Failover, FirstValues, Load, Routing};
use quorate_run::support::shard::Shard;
use quorate_workload::Workload;
use quorate_workload::guarantee::{Answer, LatencyLimit};

use super::outages::Site;
use super::{Backend, Demands, Gate, NodeModel, Preload, Rates, Scenario};

/// Operations per second on a real system that Quorate starts.
const REAL_RATE: f64 = 200.0;
const REAL_TIME: Nanos = 5 * SECOND;
const REAL_WARM_UP: Nanos = SECOND;
/// A simulated run lasts so many client timeouts, long enough for faults to start and end, within these numbers of
/// operations.
const TIMEOUTS: u64 = 10;
const SIMULATED_OPS: [u64; 2] = [1000, 50_000];
/// The usual rate has so many operations in that time, and at most one per round trip. At twice this rate, Paxos on five
/// keys is stalled by conflicts.
const OPS_IN_TIMEOUTS: u64 = 500;
/// The most operations of a run on registers, and on other objects, whose events are larger. A longer round consists of
/// several runs, each of which is checked and then forgotten.
const OPS_MOST: [u64; 2] = [1_000_000, 100_000];

/// A configuration to measure.
#[derive(Debug, Clone)]
pub struct Row {
    /// Its faults are replaced by those of the conditions.
    pub workload: Workload,
    /// The zones of its nodes and their clients; empty if all nodes are in one place.
    pub zones: Vec<Zone>,
    /// The settings of a real system, in its own terms.
    pub label: Option<String>,
    /// The size of a simulated database, in its own terms, such as `RF 3`.
    pub size: Option<String>,
    /// What the guarantee takes for granted.
    pub assumptions: Vec<Assumption>,
    /// The zone whose nodes get all operations; `None` for all nodes.
    pub clients_in: Option<Zone>,
    /// The number of connections; `None` for as many as the rate needs.
    pub connections: Option<u32>,
    /// The simulated cluster that predicts the latencies of a real one.
    pub model: Option<Box<Row>>,
    /// What `explain` says about the settings of its database.
    pub answer: Option<Arc<Answer>>,
    /// Why the simulator's times are not those of these settings, as a clause.
    pub untimed: Option<&'static str>,
    /// The user's nodes, if it has a column in the table of outages.
    pub site: Option<Arc<Site>>,
    /// The place of its leader, if the rows have several.
    pub leader_in: Option<String>,
    /// Its version or program, if the rows have several.
    pub build: Option<String>,
}

/// How long each configuration is measured in a round.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Length {
    Usual,
    /// The operations of its workload.
    Operations,
    Time(Nanos),
}

/// A limit on the latency of reads and of writes.
#[derive(Debug, Clone, Copy, PartialEq, serde::Serialize, serde::Deserialize)]
pub struct Objective {
    pub latency: LatencyLimit,
    /// The share of operations that must keep it.
    pub quantile: f64,
}

/// The parameters of a benchmark.
#[derive(Debug, Clone)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub struct Benchmark {
    pub rows: Vec<Row>,
    /// Configurations that are measured only to calibrate the models of the rows.
    pub probes: Vec<Row>,
    pub scenarios: Vec<Scenario>,
    pub backend: Backend,
    /// The most rounds at each rate.
    pub rounds: u32,
    /// The seed of the first round; each further round adds 1.
    pub seed: Seed,
    pub rates: Rates,
    pub length: Length,
    pub warm_up: Option<Nanos>,
    pub shape: Shape,
    pub objective: Option<Objective>,
    /// Those of simulated rows.
    pub service: ServiceTimes,
    /// The nodes of models, unless the probes calibrate them.
    pub nodes: Option<NodeModel>,
    /// The threads of the clients of a real system; `None` for as many as the rate needs.
    pub threads: Option<usize>,
    pub demands: Demands,
    pub gate: Option<Gate>,
    /// Whether the results will be a baseline, which needs all rounds and the load of the machine.
    pub is_saved: bool,
    /// Whether each row gets a further run that counts its lost writes.
    pub counts_losses: bool,
    /// Each row gets a further run for each of these, which repeats it so many times.
    pub failovers: Vec<Failover>,
    pub failover_count: u32,
    /// Whether real nodes have the defaults of their vendor, and simulated ones pay what those pay. Only false against a baseline that was measured without them.
    pub has_vendor_defaults: bool,
    pub preload: Option<Preload>,
    /// Whether clients send each operation to a replica of its key.
    pub is_token_aware: bool,
    /// The part of the load that this process sends.
    pub shard: Shard,
    /// How long it waits for another shard; `None` if it is no shard.
    pub meeting_timeout: Option<std::time::Duration>,
}

/// One run.
#[derive(Debug, Clone, Copy)]
pub(super) struct Trial<'b> {
    pub(super) row: &'b Row,
    pub(super) scenario: Scenario,
    pub(super) rate: f64,
    pub(super) seed: Seed,
    /// The node that a lasting fault hits.
    pub(super) victim: NodeId,
    /// Whether the cluster is expected to serve this configuration.
    pub(super) is_awaited: bool,
}

impl Row {
    /// A workload that has a rate keeps its clients.
    pub fn new(workload: Workload, zones: Vec<Zone>) -> Self {
        let connections = workload.clients.pace.map(|_| workload.clients.count);
        Self {
            workload,
            zones,
            label: None,
            size: None,
            assumptions: Vec::new(),
            clients_in: None,
            connections,
            model: None,
            answer: None,
            untimed: None,
            site: None,
            leader_in: None,
            build: None,
        }
    }

    /// What it guarantees to its clients under a condition.
    pub fn guarantee(&self, scenario: Scenario) -> Condition {
        let workload = scenario.impose(&self.workload);
        let centres = &workload.config.data_centres;
        let is_local = |one: &quorate_harness::promise::DataCentreGuarantee| {
            let zone = self.clients_in.as_ref();
            zone.is_some_and(|zone| zone.name == centres[one.data_centre].name)
                && one.finds[one.data_centre]
        };
        let local = workload.stronger_guarantees().into_iter().find(is_local);
        local.map_or_else(|| workload.promise().condition, |one| one.condition)
    }

    pub(super) fn share_of_reads(&self) -> f64 {
        let mix = self.workload.clients.registers.mix;
        f64::from(mix.read) / f64::from(mix.read + mix.write + mix.cas)
    }

    /// The median latency of its slowest link.
    fn distance(&self) -> Nanos {
        let (system, sim) = (self.workload.real(), &self.workload.sim);
        let is_delayed = system.is_none_or(|real| real.spec().delays_links);
        let links = sim.network.links.iter().filter(|_| is_delayed);
        links.map(|(.., latency)| latency.middle()).max().unwrap_or(0)
    }

    /// The nodes that have clients.
    fn client_nodes(&self) -> NodeSet {
        let (n, clients) = (self.workload.config.n, self.workload.clients.count);
        // A workload with fewer clients than nodes has them at the first ones.
        let usual = if self.workload.target.is_database() { n.into() } else { clients };
        let nodes = NodeSet::first(self.connections.unwrap_or(usual).min(n.into()) as u16);
        let is_in = |node: &NodeId| {
            self.clients_in.as_ref().is_none_or(|zone| zone.nodes.contains((*node).into()))
        };
        nodes.iter().filter(is_in).collect()
    }
}

impl Benchmark {
    /// One round without faults at the usual rate, on nodes of unlimited capacity if they are simulated.
    pub fn new(rows: Vec<Row>, backend: Backend) -> Self {
        Self {
            rows,
            probes: Vec::new(),
            scenarios: vec![Scenario::Healthy],
            backend,
            rounds: 1,
            seed: Seed(1),
            rates: Rates::Usual,
            length: Length::Usual,
            warm_up: None,
            shape: Shape::default(),
            objective: None,
            service: ServiceTimes::default(),
            nodes: None,
            threads: None,
            demands: Demands::default(),
            gate: None,
            is_saved: false,
            counts_losses: false,
            failovers: Vec::new(),
            failover_count: 0,
            has_vendor_defaults: true,
            preload: None,
            is_token_aware: false,
            shard: Shard::WHOLE,
            meeting_timeout: None,
        }
    }

    /// Gives real clusters the defaults of their vendor, as far as the scenarios allow.
    pub fn tune_clusters(&mut self) {
        let stops_nodes = self.counts_losses
            || self
                .scenarios
                .iter()
                .any(|scenario| [Scenario::Partitioned, Scenario::NodeDown].contains(scenario));
        // Shorter timeouts would shorten the failovers that are timed.
        let tuning = match (self.has_vendor_defaults, stops_nodes && self.failovers.is_empty()) {
            (false, _) => Tuning::Tests,
            (true, true) => Tuning::QuickFailovers,
            (true, false) => Tuning::VendorDefaults,
        };
        for row in self.rows.iter_mut().chain(&mut self.probes) {
            if let Some(real) = row.workload.target.real_mut() {
                real.spec_mut().tuning = tuning;
                // The guarantee may depend on it.
                *row = row.clone().explained_by_its_cluster();
            }
        }
    }

    /// The defaults of the vendor that Quorate changes; `None` unless it starts a database that it knows.
    pub fn changed_defaults(&self) -> Option<Vec<&'static str>> {
        let started = self.rows.iter().filter(|row| !row.workload.target.is_existing());
        started.filter_map(|row| row.workload.real()?.changed_defaults()).reduce(
            |mut all, mut more| {
                more.retain(|setting| !all.contains(setting));
                all.append(&mut more);
                all
            },
        )
    }

    /// The rows, followed by the probes.
    pub fn row(&self, place: usize) -> &Row {
        self.rows.get(place).unwrap_or_else(|| &self.probes[place - self.rows.len()])
    }

    pub fn is_simulated(&self) -> bool {
        matches!(self.backend, Backend::Simulated)
    }

    /// Whether the nodes are those of a real system.
    pub fn is_real(&self) -> bool {
        let has_system = |row: &Row| row.workload.target.is_database();
        !self.is_simulated() && self.rows.iter().chain(&self.probes).any(has_system)
    }

    /// The rate of its workload, or else one that follows from its timeout and its links.
    pub fn usual_rate(&self, row: &Row) -> f64 {
        let Workload { clients, sim, .. } = &row.workload;
        let interval = match clients.pace {
            Some(Pace::Fixed(interval) | Pace::Poisson(interval)) => interval,
            None if self.is_real() => return REAL_RATE,
            None => {
                let ops = if self.length == Length::Operations { clients.ops } else { u64::MAX };
                (2 * row.distance()).max(TIMEOUTS * sim.timeout / ops.clamp(1, OPS_IN_TIMEOUTS))
            }
        };
        SECOND as f64 / interval.max(1) as f64
    }

    /// The number of connections at a rate. Simulated ones never run out before operations time out. Real servers limit
    /// them, so there are enough for 50 ms and two round trips.
    pub(crate) fn connections(&self, row: &Row, rate: f64) -> u32 {
        let (workload, n) = (&row.workload, u32::from(row.workload.config.n));
        let during = |time: Nanos| (rate * time as f64 / SECOND as f64).ceil() as u32;
        let share = during(workload.sim.timeout) / u32::from(row.client_nodes().len().max(1));
        let real = during(50 * MILLISECOND + 4 * row.distance());
        let per_node = match workload.existing() {
            _ if self.is_simulated() => share.min(1020) + 4,
            _ if !self.is_real() => share.clamp(4, 16),
            // Each is a process.
            _ if workload.client_program().is_some() => real.div_ceil(n).clamp(4, 16),
            Some(_) => real.clamp(8, 32),
            None => real.clamp(8, 64),
        };
        let usual = match workload.existing() {
            // Each node needs a client, and all get the same number.
            Some(existing) => {
                (existing.fitting_clients(per_node * n, self.shard.count) / n).max(1) * n
            }
            None => per_node * n,
        };
        row.connections.unwrap_or(usual)
    }

    /// The number of runs in a round, and the measured operations of each.
    pub fn runs(&self, row: &Row, rate: f64) -> (u64, u64) {
        self.runs_of_length(row, rate, self.length)
    }

    fn runs_of_length(&self, row: &Row, rate: f64, length: Length) -> (u64, u64) {
        let Workload { clients, sim, .. } = &row.workload;
        let during = |time: Nanos| (rate * time as f64 / SECOND as f64).round() as u64;
        let ops = match length {
            Length::Operations => clients.ops,
            Length::Time(time) => during(time),
            Length::Usual if self.is_real() => during(REAL_TIME),
            Length::Usual => {
                during(TIMEOUTS * sim.timeout).clamp(SIMULATED_OPS[0], SIMULATED_OPS[1])
            }
        };
        let runs = ops.div_ceil(ops_most(row)).max(1);
        (runs, ops.div_ceil(runs).max(1))
    }

    /// The unmeasured operations with which a run begins.
    pub(super) fn warm_up_ops(&self, row: &Row, rate: f64, ops: u64) -> u64 {
        match self.warm_up.or(self.is_real().then_some(REAL_WARM_UP)) {
            Some(time) => ((rate * time as f64 / SECOND as f64) as u64).min(ops_most(row) / 2),
            None => ops / 10,
        }
    }

    /// The workload and the load of a run, whose keys begin at 0.
    pub(super) fn load(&self, trial: &Trial<'_>) -> (Workload, Load) {
        self.load_of_length(trial, self.length)
    }

    pub(super) fn load_of_length(&self, trial: &Trial<'_>, length: Length) -> (Workload, Load) {
        let Trial { row, scenario, rate, seed, .. } = *trial;
        let mut workload = scenario.impose(&row.workload);
        if self.has_vendor_defaults {
            add_cost(&mut workload);
        }
        let (is_real, timeout) = (self.is_real(), workload.sim.timeout);
        let ops = self.runs_of_length(row, rate, length).1;
        let warm_up = self.warm_up_ops(row, rate, ops);
        // Only final reads show whether replicas converge, and whether a weak level has lost writes.
        let needs_final_reads = workload.durability().needs_final_reads()
            || workload.promise().condition.consistencies().contains(&Consistency::Convergence);
        let clients = &mut workload.clients;
        let is_poisson = !matches!(clients.pace, Some(Pace::Fixed(_)));
        let counts = [warm_up, ops].map(|count| count as usize);
        let rng = &mut seed.fork("arrivals");
        let mut arrivals =
            Arrivals::draw(&clients.registers, self.shape, (rate, is_poisson), counts, rng);
        if self.is_shard() {
            arrivals.keep_share(self.shard.number as u32 - 1, self.shard.count as u32);
        }
        (clients.count, clients.ops) = (self.connections(row, rate), arrivals.all.len() as u64);
        (clients.pace, clients.recovery) = (None, None);
        // Among many preloaded keys, hardly a read of the load follows a write.
        clients.final_reads |= needs_final_reads || self.preload.is_some();
        let load = Load {
            arrivals,
            first_key: 0,
            first_values: FirstValues::Written,
            routing: self.routing(trial),
            ready_timeout: match (trial.is_awaited, is_real) {
                (false, _) => 0,
                (true, true) => 20 * SECOND,
                (true, false) => TIMEOUTS * timeout,
            },
            // Others may use a cluster that already runs.
            preload_interval: workload
                .existing()
                .map_or(0, |_| (SECOND as f64 / rate) as Nanos * self.shard.count),
            grace: if is_real { timeout.min(SECOND) } else { Nanos::MAX },
        };
        (workload, load)
    }

    fn routing(&self, &Trial { row, scenario, victim, .. }: &Trial<'_>) -> Routing {
        let (config, real) = (&row.workload.config, row.workload.real().filter(|_| self.is_real()));
        let is_down = scenario == Scenario::NodeDown;
        let is_unreachable = is_down || scenario == Scenario::Partitioned && real.is_some();
        let all = row.client_nodes();
        let others = Some(all.without(victim)).filter(|others| is_down && !others.is_empty());
        let groups = match real.map(|real| [real.modes.read, real.modes.write]) {
            None => Vec::new(),
            // A driver keeps a local level within its data centre.
            Some(modes)
                if config.data_centres.len() > 1
                    && modes.iter().any(|mode| mode.starts_with("LOCAL_")) =>
            {
                config.data_centres.iter().map(|zone| zone.nodes.0.into()).collect()
            }
            Some(_) => vec![NodeSet::first(config.n)],
        };
        Routing {
            nodes: others.unwrap_or(all),
            groups,
            replicas: None,
            shards: real.map_or(Shards::One, |real| real.system.under_load.shards),
            unreachable: is_unreachable.then_some(victim).into_iter().collect(),
        }
    }
}

/// Lets a simulated database ask the replicas and take the round trips that the real one does.
fn add_cost(workload: &mut Workload) {
    let Some(cost) =
        workload.like.as_ref().and_then(|database| database.choice().system.behaviour.cost)
    else {
        return;
    };
    let network = &workload.sim.network;
    let delay = |from, to| {
        network
            .links
            .iter()
            .rfind(|link| (link.0, link.1) == (from, to))
            .map_or(network.latency, |link| link.2)
            .middle()
    };
    workload.config.add_cost(cost, Distances::new(workload.config.n, delay));
}

fn ops_most(row: &Row) -> u64 {
    OPS_MOST[usize::from(row.workload.clients.registers.object != Object::Register)]
}
