//! Resolves a parsed workload: fills in defaults and rejects invalid settings, with the line or option at fault.

use std::collections::BTreeSet;
use std::sync::Arc;

use quorate_databases::cluster::site::Location;
use quorate_databases::driver::{Existing, RealCluster};
use quorate_harness::client::Action;
use quorate_harness::generator::{Pace, RegisterSettings, Values, Writers, interval_of_rate};
use quorate_harness::latency::Latency;
use quorate_harness::nemesis::{FaultKind, FaultSchedule};
use quorate_harness::program::maelstrom::MaelstromWorkload;
use quorate_harness::program::{Interface, Program};
use quorate_harness::promise::{self, Impossible};
use quorate_harness::protocol::{
    self, Configuration, Durability, NODE_COUNT_MAX, NodeId, Object, Protocol,
};
use quorate_harness::quorum::Rule;
use quorate_harness::scheduler::{Script, ScriptError};
use quorate_harness::simulator::{NetworkSettings, SimSettings};
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND, show_duration};
use quorate_harness::support::wording::list;
use quorate_harness::world::Bandwidth;

use super::faults::fault;
use super::file::{Duration, Field, File, Nodes, Place, Source, is_foreign};
use super::{
    Clients, Expectation, Workload, WorkloadError, cluster_fields, data_centres, name, objects,
    program, quorums, schedule, system, tls,
};
use crate::{Cut, LiveSettings, Target};

pub(super) type Resolved<T> = Result<T, WorkloadError>;

/// The shortest time from one fault of a kind to the next. With less, the faults would crowd out the operations.
const FAULT_CYCLE_LEAST: Nanos = MILLISECOND / 100;
/// The most `[[nemesis]]` tables. Every step of a run looks at each.
const FAULTS_MAX: usize = 1000;
/// The longest pause before the final reads: the default with the longest timeout.
const SETTLE_MAX: Nanos = 60 * 24 * 3600 * SECOND;

/// Defaults that apply to every kind of node.
pub(super) mod default {
    pub(super) const NODES: i64 = 3;
    pub(super) const CLIENTS: u32 = 10;
    pub(super) const RUNBOOK_KEYS: i64 = 20;
    /// The largest amount that a program must add to its only counter.
    pub(super) const AMOUNT: u32 = 5;
    /// Operations per second on a cluster that others may use, and on the only counter of a program, where every read
    /// is compared with every add.
    pub(super) const RATE: f64 = 100.0;
    pub(crate) const RESTART_TIMEOUT: super::Nanos = 60 * super::SECOND;
    /// The kubelet delays the restart of a container for up to five minutes.
    pub(crate) const POD_RESTART_TIMEOUT: super::Nanos = 360 * super::SECOND;
}

/// The properties of the nodes that client and fault settings depend on.
#[expect(clippy::struct_excessive_bools, reason = "the properties are independent")]
pub(super) struct NodeTraits {
    /// The name used in errors.
    pub(super) name: String,
    pub(super) has_cas: bool,
    /// The supported object types, the default first.
    pub(super) objects: &'static [Object],
    single_writer: bool,
    /// The workload of Maelstrom that the program implements, if it has a single object.
    only_object: Option<MaelstromWorkload>,
    pub(super) kind: Kind,
    pub(super) is_in_pods: bool,
    /// Whether the simulator can repair and move its replicas.
    pub(super) is_simulated_store: bool,
    /// Whether faults can target the leader.
    pub(super) has_leader: bool,
    /// Why clocks cannot be skewed, if so.
    pub(super) clock_skew_unsupported: Option<&'static str>,
    /// `None` unless the nodes are those of a real system.
    pub(super) real: Option<RealCluster>,
    clients: u32,
    ops: i64,
    pub(super) time_limit: Nanos,
    timeout: Nanos,
    pub(super) interval: Nanos,
    pub(super) duration: Nanos,
}

/// The kind of nodes that run.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Kind {
    /// Embedded nodes.
    ProtocolSettings,
    /// Nodes of an installed system.
    Installed,
    /// External programs that implement this interface.
    Program(Interface),
}

impl NodeTraits {
    pub(super) fn lacks(&self, kind: &FaultKind) -> Option<&'static str> {
        self.real.as_ref()?.lacks(kind)
    }

    /// Embedded nodes with a protocol.
    fn own(protocol: Protocol) -> Self {
        let facts = protocol.facts();
        Self {
            name: format!("protocol {}", protocol.name()),
            has_cas: facts.has_cas,
            objects: facts.objects,
            single_writer: facts.single_writer,
            only_object: None,
            kind: Kind::ProtocolSettings,
            is_simulated_store: matches!(
                protocol,
                Protocol::Abd | Protocol::Lww | Protocol::Sloppy
            ),
            is_in_pods: false,
            has_leader: false,
            clock_skew_unsupported: None,
            real: None,
            clients: default::CLIENTS,
            ops: 10_000,
            time_limit: 60 * SECOND,
            timeout: 100 * MILLISECOND,
            interval: 300 * MILLISECOND,
            duration: 200 * MILLISECOND,
        }
    }

    /// An installed system. The defaults allow for failure detection and recovery that take seconds.
    fn installed(real: &RealCluster) -> Self {
        let facts = real.system.facts();
        Self {
            name: facts.name.to_owned(),
            has_cas: facts.has_cas,
            objects: facts.objects,
            single_writer: false,
            only_object: None,
            kind: Kind::Installed,
            is_simulated_store: false,
            is_in_pods: matches!(real.spec.site.location, Some(Location::Kubernetes { .. })),
            has_leader: real.has_leader(),
            clock_skew_unsupported: real.system.db.clock_skew_unsupported(),
            real: Some(real.clone()),
            clients: default::CLIENTS,
            ops: 1_000_000,
            time_limit: 30 * SECOND,
            timeout: SECOND,
            interval: 4 * SECOND,
            duration: 4 * SECOND,
        }
    }

    /// External programs, with the same defaults as installed systems.
    fn program(program: &Program) -> Self {
        Self {
            name: program.to_string(),
            has_cas: true,
            objects: program.interface.objects(),
            single_writer: false,
            only_object: match program.interface {
                Interface::Maelstrom(workload) if workload.has_one_object() => Some(workload),
                _ => None,
            },
            kind: Kind::Program(program.interface),
            is_simulated_store: false,
            is_in_pods: false,
            has_leader: program.has_leader(),
            clock_skew_unsupported: Some("how it reads the clock is unknown"),
            real: None,
            clients: default::CLIENTS,
            ops: 1_000_000,
            time_limit: 30 * SECOND,
            timeout: SECOND,
            interval: 4 * SECOND,
            duration: 4 * SECOND,
        }
    }
}

impl File {
    /// Fills in defaults and validates everything, for simulation. Rejects installed systems and external programs,
    /// which cannot be simulated.
    pub fn resolve(&self) -> Resolved<Workload> {
        system::refuse(self)?;
        program::refuse(self)?;
        self.resolve_to_run()
    }

    /// Like [`Self::resolve`], but the nodes may also be real ones.
    pub fn resolve_to_run(&self) -> Resolved<Workload> {
        let existing = system::existing(self)?;
        let mut real = system::choice(self, existing.as_ref())?;
        let needed = real.as_ref().and_then(|real| {
            cluster_fields::node_count(&real.spec)
                .or_else(|| real.spec.server.as_ref()?.nodes_needed())
        });
        let (mut config, mut node_names) = cluster(self, existing.as_ref(), needed)?;
        if let Some(count) = self.spare_nodes(&config) {
            config.n = count;
            node_names = numbered(count.into());
        }
        if let Some(real) = &mut real {
            if existing.is_none() {
                cluster_fields::read_nodes(self, real, &node_names)?;
            }
            real.check(node_names.len()).map_err(|problem| self.source.problem(problem))?;
            cluster_fields::add_regions(&real.spec, &mut config);
        }
        let target = match (real, existing, program::program(self)?) {
            (Some(real), Some(existing), _) => Target::Existing(Existing { real, ..existing }),
            (Some(real), None, _) => Target::Installed(real),
            (None, _, Some(program)) => Target::Program(program),
            (None, _, None) => Target::Simulated,
        };
        self.with_cluster(target, config, node_names)
    }

    /// Resolves the load and the faults for a cluster.
    pub(super) fn with_cluster(
        &self,
        target: Target,
        config: Configuration,
        node_names: Vec<String>,
    ) -> Resolved<Workload> {
        let source = &self.source;
        let traits = self.traits(&target, config.protocol);
        let sync_latency = self.sync_latency(&config)?;
        let object = objects::object(self, &traits)?;
        let expect = match self.get("expect")? {
            None if object == Object::Register || object.has_invariant() => {
                Expectation::Linearizable
            }
            None => Expectation::Promise,
            Some(field) => one_of(source, &field, "expect", Expectation::all(), Expectation::name)?,
        };
        let timeout = time(self, "clients.timeout", traits.timeout)?;
        let script = script(self, &config, &node_names)?;
        let network = network(self, &config, &node_names)?;
        let is_undiscovered = target.is_existing() && self.discovered.is_none();
        let has_data_centres = config.data_centres.len() > 1 || is_undiscovered;
        if let Some(raw) = self.nemesis.get(FAULTS_MAX) {
            let problem = format!("{} faults; expected at most {FAULTS_MAX}", self.nemesis.len());
            return Err(source.error(&raw.fault.place, "nemesis.fault", problem));
        }
        let mut workload = Workload {
            name: name::name(self, target.real(), target.program(), &config),
            about: self.get_or("about", String::new())?,
            expect,
            clients: clients(self, &traits, object, timeout)?,
            varied: super::servers::varied(self, &target)?,
            allows_other_faults: self.get_or("other_faults", true)?,
            overlap: self.get("system.overlap")?.map(|field| field.value),
            max_downtime: self.wanted.max_downtime,
            target,
            config,
            like: None,
            sim: SimSettings {
                network,
                client_latency: self
                    .get_or("clients.latency", Latency::Constant(MILLISECOND / 5))?,
                sync_latency,
                timeout,
            },
            live: live(self, tls::tls(self, &traits, &node_names)?)?,
            node_names,
            nemesis: self
                .nemesis
                .iter()
                .enumerate()
                .map(|(index, raw)| {
                    let schedule = fault(source, raw, &traits, has_data_centres, index > 0)?;
                    not_too_frequent(source, &raw.fault.place, schedule)
                })
                .collect::<Resolved<_>>()?,
            schedule: schedule::schedule(self, &traits)?,
            script,
            runbook: None,
            has_spare_nodes: false,
        };
        super::lifecycle::read(self, &mut workload)?;
        workload.clients.recovery_without = recovery_without(self, &workload, traits.kind)?;
        if let Target::Existing(existing) = &workload.target {
            for (raw, fault) in self.nemesis.iter().zip(&mut workload.nemesis) {
                let checked = existing.check(fault);
                checked.map_err(|why| source.error(&raw.fault.place, "nemesis.fault", why))?;
                if !raw.has_targets(fault.kind) {
                    fault.targets = super::running::usual_targets(raw, existing, &traits);
                }
            }
        }
        if let Some(terms) = &self.terms {
            workload
                .set_like(terms, self.skips_remedies)
                .map_err(|problem| source.problem(problem))?;
            // What a database only keeps in the memory of its process is gone after any crash.
            if workload.buffers_writes() {
                for fault in
                    workload.nemesis.iter_mut().filter(|fault| *fault.kind == FaultKind::CRASH)
                {
                    fault.value = 1;
                }
            }
        }
        workload.prepare_for_faults();
        if !self.has("expect") {
            workload.expect_declared_guarantee();
        }
        super::durability::check(self, &workload)?;
        super::client_program::check(self, &workload)?;
        super::servers::check(self, &workload)?;
        Ok(workload)
    }

    fn traits(&self, target: &Target, protocol: Protocol) -> NodeTraits {
        let mut traits = match target {
            Target::Installed(real) | Target::Existing(Existing { real, .. }) => {
                NodeTraits::installed(real)
            }
            Target::Program(program) => NodeTraits::program(program),
            Target::Simulated => NodeTraits::own(protocol),
        };
        if let Target::Existing(existing) = target {
            traits.clients = existing.fitting_clients(traits.clients, 1);
            super::running::allow_for_failover(self, existing, &mut traits);
        }
        if self.has("runbook") {
            traits.ops = 1_000_000;
        }
        traits
    }

    fn sync_latency(&self, config: &Configuration) -> Resolved<Latency> {
        // A real store syncs that seldom, and the steps of a runbook take seconds.
        let is_periodic = self.has("runbook") && config.durability == Durability::AckBeforeSync;
        let usual = if is_periodic {
            Latency::Constant(10 * SECOND)
        } else {
            Latency::Exponential(MILLISECOND / 2)
        };
        self.get_or("disk.sync", usual)
    }
}

/// `needed` is the number of nodes unless the workload has another.
pub(super) fn cluster(
    file: &File,
    existing: Option<&Existing>,
    needed: Option<usize>,
) -> Resolved<(Configuration, Vec<String>)> {
    let source = &file.source;
    let named = match existing {
        Some(existing) => Some(existing.nodes.iter().map(|node| node.name.clone()).collect()),
        None => node_names(file)?,
    };
    let system = quorums::system(file, named.as_deref())?;
    let names = match (named, &system) {
        (Some(names), _) => names,
        (None, Some(system)) => system.names.iter().map(str::to_owned).collect(),
        (None, None) => numbered(needed.map_or(default::NODES, |count| count as i64)),
    };
    let protocol = match file.get("cluster.protocol")? {
        None => Protocol::Abd,
        Some(field) => {
            let all = Protocol::ALL.iter().copied();
            one_of(source, &field, "cluster.protocol", all, Protocol::name)?
        }
    };
    if let Some((name, place)) = file.given().find(|(name, _)| is_foreign(protocol, name)) {
        let has = |other: &&Protocol| !is_foreign(**other, name);
        let users = Protocol::ALL.iter().filter(has).map(|other| other.name());
        let (own, users) = (protocol.name(), list(&users.collect::<Vec<_>>()));
        let problem = format!("has no effect with protocol {own}; expected protocol {users}");
        return Err(source.error(place, name, problem));
    }
    let n = names.len() as u16;
    let size = |name, rule: Option<&Rule>| match file.get::<i64>(name)? {
        Some(Field { value, place }) => u16::try_from(value)
            .or_else(|_| within(source, &place, name, value, 1, n.into()).map(|_| 0)),
        // The smallest quorum, or a majority.
        None => {
            Ok(rule.and_then(|rule| rule.smallest().ok()).map_or(n / 2 + 1, |size| size as u16))
        }
    };
    let r = size("cluster.r", system.as_ref().map(|system| &system.reads))?;
    let w = size("cluster.w", system.as_ref().map(|system| &system.writes))?;
    let mut config = Configuration::new(protocol, n, r, w);
    config.system = system.map(Arc::new);
    for setting in protocol.settings() {
        let name = format!("cluster.{}", setting.name);
        if let Some(Field { value, place }) = file.get(&name)? {
            let read = setting.read(&mut config, &value, &names);
            read.map_err(|problem| source.error(&place, &name, problem))?;
        }
    }
    data_centres::choose(file, &names, &mut config)?;
    promise::check(&config).map_err(|Impossible { field, problem }| {
        let name = format!("cluster.{field}");
        let given = file.first([name.as_str(), "cluster.read_quorums"]);
        source.error(given.map_or(&Place::Default, |(_, place)| place), &name, problem)
    })?;
    Ok((config, names))
}

/// The names of the nodes, if the workload gives names or a number.
fn node_names(file: &File) -> Resolved<Option<Vec<String>>> {
    let source = &file.source;
    let nodes = match file.get("cluster.nodes")? {
        None => data_centres::nodes(file)?,
        nodes => nodes,
    };
    Ok(Some(match &nodes {
        None => return Ok(None),
        Some(Field { value: Nodes::Count(count), place }) => {
            let count = within(source, place, "cluster.nodes", *count, 1, NODE_COUNT_MAX as i64)?;
            numbered(count)
        }
        Some(Field { value: Nodes::Names(names), place }) => {
            let mut seen = BTreeSet::new();
            if let Some(twice) = names.iter().find(|name| !seen.insert(name.as_str())) {
                let problem = format!("node \"{twice}\" is duplicated; expected different names");
                return Err(source.error(place, "cluster.nodes", problem));
            }
            let count = names.len() as i64;
            within(source, place, "cluster.nodes", count, 1, NODE_COUNT_MAX as i64)?;
            names.clone()
        }
    }))
}

/// Parses the script, if there is one, and runs it to check that every step is possible.
fn script(file: &File, config: &Configuration, names: &[String]) -> Resolved<Option<Script>> {
    let source = &file.source;
    let Some(Field { value: text, place }) = &file.get::<String>("script")? else {
        return Ok(None);
    };
    let is_beside = |name: &str| match name.split_once('.') {
        None => false,
        Some(("cluster", field)) => field == "start_timeout",
        Some(_) => true,
    };
    let given = file.given().filter(|(_, place)| !matches!(place, Place::Default));
    let faults = file.nemesis.iter().map(|one| ("nemesis.fault", &one.fault.place));
    if let Some((name, place)) = given.chain(faults).find(|(name, _)| is_beside(name)) {
        let problem = "cannot be combined with a script; expected one of the two";
        return Err(source.error(place, name, problem));
    }
    let mistake =
        |ScriptError { line, problem }| source.error_in_text(place, "script", line, problem);
    let script = Script::parse(text, names).map_err(mistake)?;
    if script.lines().next().is_none() {
        return Err(source.error(place, "script", "no steps; expected at least one"));
    }
    for (line, action) in script.actions() {
        let problem = match action {
            Action::Read | Action::Write(_) | Action::Delete => continue,
            Action::Cas { .. } if config.protocol.facts().has_cas => continue,
            Action::Cas { .. } => {
                format!("protocol {} has no compare-and-set", config.protocol.name())
            }
            // The checker needs to know the object, which a script does not name.
            other => format!("found \"{}\"; expected read, write or cas", other.name()),
        };
        return Err(mistake(ScriptError { line, problem }));
    }
    script.perform(&Arc::new(config.clone())).map_err(mistake)?;
    Ok(Some(script))
}

pub(super) fn numbered(count: i64) -> Vec<String> {
    (1..=count).map(|number| format!("n{number}")).collect()
}

fn clients(file: &File, traits: &NodeTraits, object: Object, timeout: Nanos) -> Resolved<Clients> {
    let source = &file.source;
    let number = |name: &str, otherwise: i64, most: i64| match file.get(name)? {
        None => Ok(otherwise),
        Some(Field { value, place }) => within(source, &place, name, value, 1, most),
    };
    let fixed = ["clients.keys", "clients.ops_per_key"];
    if let (Some(workload), Some((name, place))) = (traits.only_object, file.first(fixed)) {
        let problem = format!("does not apply to {}, which has a single object", workload.name());
        return Err(source.error(place, name, &problem));
    }
    let ops_per_key = match file.place("clients.ops_per_key") {
        _ if traits.only_object.is_some() => None,
        None => object.kind().ops_per_key,
        Some(_) => Some(number("clients.ops_per_key", 0, i64::from(u32::MAX))? as u32),
    };
    let is_only_counter = traits.only_object.is_some() && object == Object::Counter;
    let sizes = |size| match traits.only_object {
        Some(MaelstromWorkload::GCounter) => Values::Increments(size),
        _ => Values::Domain(size),
    };
    let values = match file.get("clients.values")? {
        None if is_only_counter => sizes(default::AMOUNT),
        None => Values::Unique,
        Some(Field { value: toml::Value::String(word), .. })
            if word.eq_ignore_ascii_case("unique") =>
        {
            Values::Unique
        }
        Some(Field { value: toml::Value::Integer(size), place }) => {
            // An old value must differ from a new one. Counters change by up to this number.
            let least = if object == Object::Counter { 1 } else { 2 };
            sizes(within(source, &place, "clients.values", size, least, 1_000_000)? as u32)
        }
        Some(Field { value, place }) => {
            let problem = format!("found {value}; expected \"unique\", or the number of values");
            return Err(source.error(&place, "clients.values", problem));
        }
    };
    let writers = match file.get("clients.writers")? {
        None if traits.single_writer => Writers::One,
        None => Writers::All,
        Some(field) => one_of(source, &field, "clients.writers", Writers::ALL, Writers::name)?,
    };
    let is_gentle = file.place("system.url").is_some();
    let usual_pace = (is_only_counter || is_gentle || file.has("runbook"))
        .then(|| Pace::Poisson(interval_of_rate(default::RATE)));
    let pace = pace(file)?.or(usual_pace);
    let ops = number("clients.ops", traits.ops, 1_000_000_000)? as u64;
    let time_limit = match (pace, file.place("clients.ops")) {
        // If a number of operations is given, they have twice the time that they take at their rate.
        (Some(Pace::Fixed(interval) | Pace::Poisson(interval)), Some(_)) => {
            traits.time_limit.max(interval.saturating_mul(2 * ops))
        }
        _ => traits.time_limit,
    };
    Ok(Clients {
        // These depend on the rest of the workload, so `lifecycle` reads them later.
        deletes: 0,
        final_repair: false,
        experiments: None,
        audit: None,
        count: number("clients.count", traits.clients.into(), 100_000)? as u32,
        registers: RegisterSettings {
            object,
            mix: objects::mix(file, traits, object)?,
            keys: match traits.only_object {
                Some(_) => 1,
                None if file.has("runbook") => {
                    number("clients.keys", default::RUNBOOK_KEYS, 100_000)? as u32
                }
                None => number("clients.keys", object.kind().keys.into(), 10_000_000)? as u32,
            },
            ops_per_key,
            values,
            writers,
        },
        pace,
        ops,
        time_limit: time(file, "clients.time_limit", time_limit)?,
        final_reads: file.get_or("clients.final_reads", true)?,
        fencing: objects::fencing(file, object)?,
        restart_timeout: time(
            file,
            "clients.restart_timeout",
            if traits.is_in_pods { default::POD_RESTART_TIMEOUT } else { default::RESTART_TIMEOUT },
        )?,
        settle: settle(file, timeout)?,
        recovery: match file.place("clients.recovery") {
            None => None,
            Some(_) => Some(time(file, "clients.recovery", 0)?),
        },
        recovery_without: Vec::new(),
    })
}

fn settle(file: &File, timeout: Nanos) -> Resolved<Nanos> {
    match file.get("clients.settle")? {
        None => Ok(2 * timeout),
        Some(Field { value: Duration(time @ ..=SETTLE_MAX), .. }) => Ok(time),
        Some(Field { value: Duration(time), place }) => {
            let problem = format!("{}; expected up to 60 days", show_duration(time));
            Err(file.source.error(&place, "clients.settle", problem))
        }
    }
}

fn not_too_frequent(
    source: &Source,
    place: &Place,
    fault: FaultSchedule,
) -> Resolved<FaultSchedule> {
    let cycle = fault.interval + fault.duration;
    if cycle >= FAULT_CYCLE_LEAST {
        return Ok(fault);
    }
    let [cycle, least] = [cycle, FAULT_CYCLE_LEAST].map(show_duration);
    let problem = format!(
        "a fault every {cycle}; expected an interval and a duration of at least {least} together"
    );
    Err(source.error(place, "nemesis.interval", problem))
}

/// The nodes that stay isolated during the check of recovery.
fn recovery_without(file: &File, workload: &Workload, kind: Kind) -> Resolved<Vec<NodeId>> {
    const NAME: &str = "clients.recovery_without";
    let Some(Field { value, place }) = file.get::<Vec<String>>(NAME)? else {
        return Ok(Vec::new());
    };
    let Workload { clients, node_names: names, .. } = workload;
    let problem = if let Some(unknown) = value.iter().find(|name| !names.contains(name)) {
        format!("unknown node \"{unknown}\"; expected {}", list(names))
    } else if kind != Kind::ProtocolSettings {
        "is not supported for real systems and programs; expected a protocol".to_owned()
    } else if clients.recovery.is_none() {
        "has no effect alone; expected also a time limit, such as recovery = \"5s\"".to_owned()
    } else if names.iter().take(clients.count as usize).all(|name| value.contains(name)) {
        "leaves no client to check; expected fewer nodes, or more clients".to_owned()
    } else {
        let isolated = (0..).zip(names).filter(|(_, name)| value.contains(name));
        return Ok(isolated.map(|(node, _)| node).collect());
    };
    Err(file.source.error(&place, NAME, problem))
}

fn pace(file: &File) -> Resolved<Option<Pace>> {
    let source = &file.source;
    let Some(Field { value: rate, place }) = file.get::<f64>("clients.rate")? else {
        return file.place("clients.pace").map_or(Ok(None), |place| {
            let problem = "has no effect without a rate; expected a field `rate` as well";
            Err(source.error(place, "clients.pace", problem))
        });
    };
    if !(0.001..=100_000_000.0).contains(&rate) {
        let problem = format!("{rate} operations per second; expected 0.001 to 100000000");
        return Err(source.error(&place, "clients.rate", problem));
    }
    let interval = interval_of_rate(rate);
    let paces = [Pace::Poisson(interval), Pace::Fixed(interval)];
    let name = |pace| match pace {
        Pace::Poisson(_) => "poisson",
        Pace::Fixed(_) => "fixed",
    };
    Ok(Some(match file.get("clients.pace")? {
        None => paces[0],
        Some(field) => one_of(source, &field, "clients.pace", paces, name)?,
    }))
}

fn network(file: &File, config: &Configuration, names: &[String]) -> Resolved<NetworkSettings> {
    let source = &file.source;
    let share = |name: &str| match file.get(name)? {
        None => Ok(0.0),
        Some(Field { value, .. }) if (0.0..1.0).contains(&value) => Ok(value),
        Some(Field { value, place }) => {
            let problem = format!("{value}; expected a probability of at least 0 and below 1");
            Err(source.error(&place, name, problem))
        }
    };
    let node = |field: &Field<String>, name: &str| {
        let place = names.iter().position(|name| *name == field.value);
        place.map(|place| place as NodeId).ok_or_else(|| {
            let problem = format!("no node \"{}\"; expected {}", field.value, list(names));
            source.error(&field.place, name, problem)
        })
    };
    let mut links = Vec::new();
    for link in &file.links() {
        let from = node(&link.from, "network.links.from")?;
        let to = node(&link.to, "network.links.to")?;
        links.push((from, to, link.latency));
    }
    data_centres::link(file, config, &mut links)?;
    Ok(NetworkSettings {
        latency: file.get_or("network.latency", Latency::Exponential(MILLISECOND))?,
        links,
        loss: share("network.loss")?,
        duplication: share("network.duplication")?,
        reordering: file.get_or("network.reordering", true)?,
        bandwidth: match file.get("network.bandwidth")? {
            None => None,
            Some(Field { value, place }) => {
                let most = 1_000_000_000_000;
                let bytes = within(source, &place, "network.bandwidth", value, 1, most)?;
                Some(Bandwidth(bytes.cast_unsigned()))
            }
        },
    })
}

/// The settings that apply to real processes.
fn live(file: &File, tls: bool) -> Resolved<LiveSettings> {
    let LiveSettings { fsync, cut, start_timeout, .. } = LiveSettings::USUAL;
    Ok(LiveSettings {
        fsync: file.get_or("disk.fsync", fsync)?,
        cut: match file.get("network.cut")? {
            None => cut,
            Some(field) => one_of(&file.source, &field, "network.cut", Cut::ALL, Cut::name)?,
        },
        tls,
        start_timeout: time(file, "cluster.start_timeout", start_timeout)?,
    })
}

/// The duration in a field.
pub(super) fn time(file: &File, name: &str, otherwise: Nanos) -> Resolved<Nanos> {
    duration(&file.source, file.get(name)?.as_ref(), name, otherwise)
}

pub(super) fn within(
    source: &Source,
    place: &Place,
    name: &str,
    value: i64,
    from: i64,
    to: i64,
) -> Resolved<i64> {
    protocol::within(value, from, to).map_err(|problem| source.error(place, name, problem))
}

pub(super) fn duration(
    source: &Source,
    field: Option<&Field<Duration>>,
    name: &str,
    otherwise: Nanos,
) -> Resolved<Nanos> {
    let Some(Field { value, place }) = field else { return Ok(otherwise) };
    protocol::within_a_month(value.0).map_err(|problem| {
        source.error(place, name, format!("{}; {problem}", show_duration(value.0)))
    })
}

pub(super) fn one_of<T: Copy>(
    source: &Source,
    field: &Field<String>,
    name: &str,
    all: impl IntoIterator<Item = T>,
    name_of: impl Fn(T) -> &'static str,
) -> Resolved<T> {
    let all: Vec<T> = all.into_iter().collect();
    let found = protocol::named(&field.value, &all, name_of);
    found.map_err(|problem| source.error(&field.place, name, problem))
}

pub(super) fn many_of<T: Copy>(
    source: &Source,
    field: &Field<Vec<String>>,
    name: &str,
    all: &[T],
    name_of: impl Fn(T) -> &'static str + Copy,
) -> Resolved<Vec<T>> {
    if field.value.is_empty() {
        return Err(source.error(&field.place, name, "an empty list; expected at least one"));
    }
    let one = |value: &String| {
        let field = Field { value: value.clone(), place: field.place.clone() };
        one_of(source, &field, name, all.iter().copied(), name_of)
    };
    field.value.iter().map(one).collect()
}
