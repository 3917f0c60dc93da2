//! Measures several settings side by side, for `compare` and `recommend`.

pub mod calibration;
pub mod candidates;
mod files;
pub mod load;
mod real;
mod session;
pub mod shards;
pub mod simulated;
pub mod sites;

use std::path::{Path, PathBuf};

use anyhow::{Error, Result, anyhow, bail};
use clap::ValueEnum;
use quorate_compare::{Backend, Benchmark, Demands, NodeModel, Row, Scenario};
use quorate_databases::topology::Domain;
use quorate_harness::protocol::Object;
use quorate_harness::simulator::ServiceTimes;
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{MILLISECOND, Nanos};
use quorate_platform::leftovers::TempDir;
use quorate_run::runner::Failover;
use quorate_run::support::shard::Shard;
use quorate_workload::guarantee::{Missed, Wanted};

use crate::comparison::load::LoadOptions;
use crate::comparison::simulated::QuorumSizes;
use crate::files::OutputFile;
use crate::prepare::this_program;
use crate::request::database::Factors;
use crate::request::latencies::measured;
use crate::request::{NamedFile, Request};

/// The time that a simulated node takes for a request or a message.
const SERVICE_TIME: Nanos = MILLISECOND / 50;
/// The most rounds that are simulated, and the rounds of a real system or a sweep.
const ROUNDS: [u32; 2] = [20, 5];
/// The rounds beside a table of outages or failovers. They test the guarantees, whereas the table has the figures.
const ROUNDS_BESIDE_TABLE: u32 = 3;
const FAILOVERS: u32 = 10;

/// One request for each combination of the values in some lists, and how these are measured. Each further field is the
/// option of the same name.
#[derive(Debug, Clone, Default)]
pub struct Comparison {
    /// What all rows share. The settings of its database may be lists.
    pub request: Request,
    pub files: Vec<NamedFile>,
    pub load: LoadOptions,
    pub n: Vec<i64>,
    pub r: Option<QuorumSizes>,
    pub w: Option<QuorumSizes>,
    pub pairs: Vec<[String; 2]>,
    pub protocol: Vec<String>,
    pub program: Vec<PathBuf>,
    pub factors: Option<Factors>,
    pub conditions: Vec<Scenario>,
    /// The further conditions of `--nemesis`.
    pub failovers: Vec<Failover>,
    pub lost_writes: bool,
    pub service_time: Option<Nanos>,
    pub node_model: Option<PathBuf>,
    pub world: World,
    pub seed: Seed,
    pub rounds: Option<u32>,
    pub time: Option<Nanos>,
    pub reports: Reports,
    pub hdr: Option<OutputFile>,
    pub save: Option<OutputFile>,
    pub baseline: Option<PathBuf>,
    pub tolerance: Option<f64>,
    pub max_rounds: Option<u32>,
    pub store: Option<PathBuf>,
    pub shard: Option<Shard>,
    /// Whether rows that theory rules out are left out.
    pub is_search: bool,
    pub is_quiet: bool,
}

/// The files with the figures of a comparison. Each field is the option of the same name.
#[derive(Debug, Clone, Default)]
pub struct Reports {
    pub csv: Option<OutputFile>,
    pub raw: bool,
    pub html: Option<OutputFile>,
    pub svg: Option<OutputFile>,
}

impl Reports {
    pub fn is_any(&self) -> bool {
        self.csv.is_some() || self.html.is_some() || self.svg.is_some()
    }
}

#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, ValueEnum)]
pub enum World {
    /// Simulated, in virtual time.
    #[default]
    Sim,
    /// Processes on this machine, one cluster after another, each run in real time.
    Processes,
}

impl Comparison {
    /// The same with one change.
    fn with(&self, change: impl FnOnce(&mut Self)) -> Self {
        let mut changed = self.clone();
        change(&mut changed);
        changed
    }

    /// The same with the levels of `--pairs` as lists, of whose combinations only the pairs remain.
    fn with_lists_of_pairs(&self, has_levels: bool) -> Result<Self> {
        let mut listed = self.clone();
        let [reads, writes] = [0, 1].map(|side| {
            let mut levels: Vec<&str> = Vec::new();
            for level in self.pairs.iter().map(|pair| pair[side].as_str()) {
                levels.extend((!levels.contains(&level)).then_some(level));
            }
            levels.join(",")
        });
        listed.request.cluster.database.pairs = std::mem::take(&mut listed.pairs);
        if has_levels {
            (listed.request.cluster.database.read, listed.request.cluster.database.write) =
                (Some(reads), Some(writes));
        } else {
            let sizes =
                |text: String| text.parse().map_err(|why| anyhow!("--pairs: {why}, or a database"));
            (listed.r, listed.w) = (Some(sizes(reads)?), Some(sizes(writes)?));
        }
        Ok(listed)
    }

    fn plan(&self, scratch: &Path) -> Result<Benchmark> {
        let files = self.files()?;
        let file = files.first().cloned().unwrap_or_default();
        let is_real = self.request.cluster.containers.location.option().is_some()
            || self.request.cluster.system.is_some()
            || self.request.cluster.connect.is_some()
            || file.has_system();
        if !self.pairs.is_empty() {
            let is_named =
                self.request.cluster.database.is_named(self.request.cluster.like.as_deref())
                    || file.database().is_some();
            return self.with_lists_of_pairs(is_real || is_named)?.plan(scratch);
        }
        if let Some(named) =
            self.with_database_of(&file).filter(|_| !is_real || file.database().is_some())
        {
            return named.plan(scratch);
        }
        let measured = self.request.cluster.latencies.as_deref().map(measured).transpose()?;
        let model = self.node_model.as_deref().map(calibration::read).transpose()?;
        let nodes = model.as_ref().map(|(_, nodes)| *nodes);
        let processes = Backend::Processes { program: this_program(), scratch: scratch.to_owned() };
        let mut plan = if is_real {
            let [rows, probes] = if files.len() > 1 {
                [self.rows_of_files(&files, measured.as_ref())?, Vec::new()]
            } else {
                self.rows_of_builds(&file, measured.as_ref())?
            };
            Benchmark { probes, nodes, ..Benchmark::new(rows, processes) }
        } else {
            self.refuse_options_of_systems()?;
            let mut rows = self.simulated_rows(file.clone(), measured.as_ref(), nodes)?;
            rows.extend(self.durable_rows(&rows, |args| {
                args.simulated_rows(file.clone(), measured.as_ref(), nodes)
            }));
            let backend = if self.world == World::Sim { Backend::Simulated } else { processes };
            Benchmark { service: self.service(nodes), ..Benchmark::new(rows, backend) }
        };
        if let Some((system, _)) = &model {
            plan.rows.iter().try_for_each(|row| calibration::check(system, row))?;
        }
        if plan.rows.iter().any(|row| row.workload.has_deletes()) {
            bail!(
                "a comparison does not measure deletes; expected a mix of reads, writes and compare-and-sets"
            );
        }
        self.load.set_up(&mut plan)?;
        let is_long = plan.is_real() || plan.rates.are_several();
        (plan.failovers, plan.failover_count) =
            (self.failovers_of(&plan)?, self.rounds.unwrap_or(FAILOVERS));
        plan.scenarios = self.scenarios(&plan, is_long)?;
        for row in &mut plan.rows {
            row.note_omissions(&plan.scenarios);
        }
        let has_table = plan.has_outages() && plan.is_simulated() || !plan.failovers.is_empty();
        let is_gated = self.baseline.is_some()
            || self.save.is_some()
            || plan.rows.iter().any(|row| row.build.is_some());
        let usual =
            if has_table && !is_gated { ROUNDS_BESIDE_TABLE } else { ROUNDS[usize::from(is_long)] };
        let has_only_failovers =
            !self.failovers.is_empty() && self.conditions.is_empty() && !is_gated;
        (plan.rounds, plan.seed) =
            (self.rounds.filter(|_| !has_only_failovers).unwrap_or(usual), self.seed);
        plan.counts_losses = self.counts_losses(&plan)?;
        let predicts = plan.scenarios.contains(&Scenario::Healthy)
            && plan.rows.iter().any(|row| row.model.is_some());
        if !predicts || nodes.is_some() {
            plan.probes.clear();
        }
        plan.is_saved = self.save.is_some();
        require(&self.request.wanted, &mut plan, self.baseline.is_some() || file.has("expect"))?;
        if self.is_search {
            // A level without a rule cannot be shown to meet the requirements.
            if plan.rows.iter().any(|row| row.answer.is_some()) {
                plan.rows.retain(|row| row.answer.is_some());
            }
            plan.keep_candidates();
            plan.probes.clear();
            plan.demands.stated.push(Missed::Failures);
        }
        self.split(&mut plan)?;
        // Without the rule of its database, a verdict on a real cluster would be a guess.
        let is_of_theory = |missed: &Missed| match missed {
            Missed::Latency | Missed::Downtime => false,
            Missed::Durability => plan.failovers.is_empty(),
            _ => true,
        };
        let is_unknown = plan.is_real() && plan.rows.iter().any(|row| row.answer.is_none());
        if is_unknown && plan.demands.stated.iter().any(is_of_theory)
            || plan.is_real() && plan.requirements().zones.contains(&Domain::Rack)
        {
            bail!(
                "compare does not know enough about this cluster to check these requirements; expected them in `quorate explain`"
            );
        }
        Ok(plan)
    }

    /// Whether the options fit a comparison.
    pub fn has_plan(&self) -> bool {
        let lacks_gate =
            self.baseline.is_none() && (self.tolerance.is_some() || self.max_rounds.is_some());
        !lacks_gate && TempDir::anywhere().is_ok_and(|scratch| self.plan(scratch.path()).is_ok())
    }

    /// The failovers that were asked for, or else all that a limit on downtime applies to.
    pub(super) fn asked_failovers(&self) -> Vec<Failover> {
        let is_implied = self.failovers.is_empty() && self.request.wanted.max_downtime.is_some();
        Failover::ALL
            .into_iter()
            .filter(|kind| is_implied || self.failovers.contains(kind))
            .collect()
    }

    fn failovers_of(&self, plan: &Benchmark) -> Result<Vec<Failover>> {
        let all = self.asked_failovers();
        for Row { workload, .. } in plan.rows.iter().filter(|_| !all.is_empty()) {
            if workload.config.n < 2 {
                bail!(
                    "a single node has no other to take over; expected more nodes for a failover"
                );
            }
            if ![Object::Register, Object::Log].contains(&workload.clients.registers.object) {
                bail!(
                    "only registers and logs can be searched for a write; expected `quorate run` for the failovers of a queue"
                );
            }
            if self.shard.is_some() {
                bail!(
                    "--shard: each shard would fail the leader by itself; expected failovers without shards"
                );
            }
        }
        Ok(all)
    }

    fn counts_losses(&self, plan: &Benchmark) -> Result<bool> {
        let obstacle = |Row { workload, .. }: &Row| match workload.clients.registers.object {
            _ if workload.target.is_existing() => {
                Some("it would kill the leader of a cluster that others use; expected --system")
            }
            _ if workload.config.n < 2 => {
                Some("a single node has no other to take over; expected more nodes")
            }
            Object::Register | Object::Log => None,
            _ => Some(
                "only registers and logs can be searched for a write; expected `quorate run` for a queue",
            ),
        };
        let is_usual = plan.is_simulated()
            && self.conditions.is_empty()
            && plan.scenarios.len() > 1
            && plan.rows.iter().all(Row::has_writes);
        let is_usual = is_usual
            || plan.failovers.is_empty()
                && plan.rows.iter().all(Row::has_writes)
                && (self.files.len() > 1 || plan.rows.iter().any(has_settings));
        match plan.rows.iter().find_map(obstacle) {
            Some(why) if self.lost_writes => bail!("--lost-writes: {why}"),
            obstacle => Ok(obstacle.is_none() && (self.lost_writes || is_usual)),
        }
    }

    fn refuse_options_of_systems(&self) -> Result<()> {
        if !self.program.is_empty()
            || self.request.faults.commands.is_some()
            || self.request.cluster.start_timeout.is_some()
        {
            bail!(
                "--program, --commands and --start-timeout apply to a real system; expected --system or --connect as well"
            );
        }
        if self.world == World::Processes
            && (self.service_time.is_some() || self.node_model.is_some())
        {
            bail!("--service-time and --node-model apply to simulated nodes; expected --world sim");
        }
        Ok(())
    }

    fn service(&self, nodes: Option<NodeModel>) -> ServiceTimes {
        let time = self.service_time.unwrap_or(SERVICE_TIME);
        let usual =
            ServiceTimes { read: time, write: time, message: time, cores: u16::from(time > 0) };
        nodes.map_or(usual, NodeModel::service)
    }

    fn scenarios(&self, plan: &Benchmark, is_long: bool) -> Result<Vec<Scenario>> {
        let sizes = || plan.rows.iter().map(|row| row.workload.config.n);
        // The members of a cluster are only known once it is discovered.
        let has_links = sizes().any(|n| n > 1);
        if !has_links && self.conditions.iter().any(|one| *one != Scenario::Healthy) {
            bail!("a single node has no links to break; expected --nemesis healthy, or more nodes");
        }
        // Nodes on one machine hardly lag, so without a slow one, weak settings would look as fresh as strong ones.
        let slows_node = sizes().all(|n| n > 1)
            && !plan.rates.are_several()
            && plan.rows.iter().all(has_settings);
        let is_asked = |one: &Scenario| match self.conditions.as_slice() {
            // Other runs test what is required.
            [] if !plan.failovers.is_empty() || plan.objective.is_some() => {
                *one == Scenario::Healthy
            }
            [] if slows_node => [Scenario::Healthy, Scenario::OneSlowNode].contains(one),
            [] => *one == Scenario::Healthy || has_links && !is_long && *one != Scenario::NodeDown,
            // The table of outages begins with it.
            conditions => {
                conditions.contains(one)
                    || *one == Scenario::Healthy && plan.is_real() && plan.has_outages()
            }
        };
        Ok(Scenario::ALL.into_iter().filter(is_asked).collect())
    }
}

/// Whether a row is of a server of the user that has named settings.
fn has_settings(row: &Row) -> bool {
    row.workload.own_server().is_some_and(|server| !server.settings.is_empty())
}

/// Gives a benchmark what its rows must meet. Unless that `is_replaced`, it includes the default requirement.
fn require(wanted: &Wanted, plan: &mut Benchmark, is_replaced: bool) -> Result<()> {
    plan.demands = Demands::of(wanted, plan.usual_requirements()).map_err(Error::msg)?;
    plan.demands.stated.extend(plan.objective.map(|_| Missed::Latency));
    // Against another build, only regressions count. Without the rule of its database, a verdict on a real cluster would be a guess.
    let is_exempt = |row: &Row| {
        row.build.is_some()
            || row.workload.has_declared_guarantee()
            || row.workload.is_real() && row.answer.is_none()
    };
    plan.demands.requires_defaults = !is_replaced && !plan.rows.iter().any(is_exempt);
    Ok(())
}
