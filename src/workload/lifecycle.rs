//! Deletes, runbooks and the final repair of a workload.

use std::borrow::Cow;

use quorate_databases::own_server::functions;
use quorate_databases::settings::Settings;
use quorate_harness::client::Action;
use quorate_harness::nemesis::FaultKind;
use quorate_harness::protocol::promise::promise;
use quorate_harness::protocol::{
    ClientGroup, Configuration, Durability, Object, Protocol, Retries, Ring,
};
use quorate_harness::runbook::{
    NODES_MAX, Names, Nodetool, Runbook, Step, Work, begins_with_factor, check_commands,
};
use quorate_harness::scheduler::Script;
use quorate_harness::support::time::Nanos;

use super::file::{Field, File};
use super::resolve::{Resolved, one_of};
use super::{Audit, Workload};
use crate::Target;

/// Steps that a run chooses by what it sees. They use the kinds of faults that its nemesis has.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Experiments {
    /// Those of a probe, instead of the load.
    Probe,
    /// Only the experiment of a probe that has this name.
    Only(&'static str),
    /// After the load, a write and a read whose quorums do not overlap.
    DisjointQuorums,
}

impl Experiments {
    /// The experiments of a probe, the cheapest first.
    pub const NAMES: [&str; 12] = [
        "ties",
        "siblings",
        "lease",
        "clocks",
        "power-cut",
        "overwrite",
        "first-write",
        "delete",
        "write-back",
        "absent-key",
        "silent-replicas",
        "stopped-replicas",
    ];

    pub(super) fn name(self) -> &'static str {
        match self {
            Self::Probe => "probe",
            Self::Only(name) => name,
            Self::DisjointQuorums => "disjoint-quorums",
        }
    }

    fn read(file: &File, workload: &Workload) -> Resolved<Option<Self>> {
        const FIELD: &str = "clients.experiments";
        let Some(field) = file.get::<String>(FIELD)? else { return Ok(None) };
        let all =
            [&[Self::Probe, Self::DisjointQuorums][..], &Self::NAMES.map(Self::Only)].concat();
        let problem = match one_of(&file.source, &field, FIELD, all, Self::name)? {
            _ if file.has("runbook") || workload.script.is_some() => {
                "they have steps of their own; expected no script or runbook"
            }
            _ if workload.clients.registers.object != Object::Register => {
                "they only read and write; expected registers"
            }
            _ if workload.target.is_existing() => {
                "they take the quorum away; expected `quorate probe` for a cluster that already runs"
            }
            Self::DisjointQuorums if workload.is_real() => {
                "only the simulator can time these faults; expected \"probe\""
            }
            experiments => return Ok(Some(experiments)),
        };
        Err(file.error(FIELD, problem))
    }
}

/// Reads these fields into a workload that has all others.
pub(super) fn read(file: &File, workload: &mut Workload) -> Resolved<()> {
    let mix: toml::Table = file.get_or("clients.mix", toml::Table::new())?;
    workload.clients.deletes =
        mix.get("delete").and_then(toml::Value::as_integer).unwrap_or(0) as u32;
    workload.clients.experiments = Experiments::read(file, workload)?;
    workload.clients.audit = Audit::read(file, workload)?;
    workload.clients.final_repair = file.get_or("clients.final_repair", false)?;
    if let Some(why) =
        workload.lacks_event(&FaultKind::REPAIR).filter(|_| workload.clients.final_repair)
    {
        return Err(file.error("clients.final_repair", why));
    }
    if workload.clients.final_repair && !workload.clients.final_reads {
        return Err(file.error(
            "clients.final_repair",
            "it follows the final reads; expected final_reads = true",
        ));
    }
    if let Some(Field { value: text, place }) = file.get::<String>("runbook")? {
        if workload.script.is_some() || !workload.nemesis.is_empty() || workload.schedule.is_set() {
            return Err(file.error(
                "runbook",
                "says all that happens; expected no other faults, script or schedule",
            ));
        }
        let system = file.database().and_then(|terms| Settings::named(&terms.system));
        check_commands(
            &text,
            system.map_or(Nodetool::Cassandra, |system| system.behaviour.nodetool),
        )
        .map_err(|(line, problem)| file.source.error_in_text(&place, "runbook", line, problem))?;
        // A stored run only has the runbook to say how many replicas there are at first. If the file gives `nodes`, it says so itself.
        let is_explicit = file.has_node_count()
            && begins_with_factor(&text)
            && workload.config.has_plain_quorums();
        let factor = file
            .database()
            .filter(|_| is_explicit || file.spare_nodes(&workload.config).is_some())
            .map(|terms| terms.replicas.total());
        let first = factor.map_or_default(|factor| format!("replication-factor {factor}\n"));
        workload.has_spare_nodes = factor.is_some();
        workload.set_runbook(&(first + &text)).map_err(|(line, problem)| {
            file.source.error_in_text(
                &place,
                "runbook",
                line.saturating_sub(factor.is_some().into()),
                problem,
            )
        })?;
    }
    // A node only reports a timeout after its own, and a retry may take as long again.
    if workload.is_real() && workload.has_retries() && !file.has("clients.timeout") {
        workload.sim.timeout *= 3;
    }
    for (raw, fault) in file.nemesis.iter().zip(&workload.nemesis) {
        if let Some(why) = workload
            .lacks_event(fault.kind)
            .filter(|_| !workload.is_real() || FaultKind::STORE_EVENTS.contains(&fault.kind))
        {
            return Err(file.source.error(
                &raw.fault.place,
                "nemesis.fault",
                format!("\"{}\" {why}", fault.kind.name),
            ));
        }
    }
    match workload
        .lacks_deletes()
        .filter(|_| workload.clients.deletes > 0 || workload.has_deletes())
    {
        Some(why) => {
            Err(file.error(if workload.script.is_some() { "script" } else { "clients.mix" }, why))
        }
        None => Ok(()),
    }
}

impl Workload {
    pub fn runbook(&self) -> Option<&Runbook> {
        self.runbook.as_ref()
    }

    fn has_retries(&self) -> bool {
        let groups =
            self.runbook().into_iter().flat_map(|it| &it.steps).flat_map(|it| it.state.groups());
        groups.filter_map(|group| group.retries).any(|rule| rule != Retries::None)
            || self
                .real()
                .and_then(|real| real.spec().setting("retries"))
                .is_some_and(|rule| rule != "none")
    }

    /// Whether the experiments of a probe take the place of its load.
    pub fn is_probe(&self) -> bool {
        matches!(self.clients.experiments, Some(Experiments::Probe | Experiments::Only(_)))
    }

    /// Whether that is only one experiment.
    pub fn is_experiment(&self) -> bool {
        matches!(self.clients.experiments, Some(Experiments::Only(_)))
    }

    /// Whether a script or a runbook says what happens, so that campaigns must not vary it.
    pub fn has_fixed_steps(&self) -> bool {
        self.script.is_some() || self.runbook().is_some()
    }

    /// Whether it has events that the simulator can apply to Quorate's own nodes, but no other world and no script can.
    pub fn has_store_events(&self) -> bool {
        self.runbook().is_some()
            || self.clients.final_repair
            || self.faults().any(|fault| is_event(fault.kind))
    }

    /// An error has its line in the text, from 0.
    pub fn set_runbook(&mut self, text: &str) -> Result<(), (usize, String)> {
        self.runbook = Some(self.read_runbook(text)?);
        Ok(())
    }

    /// Reads steps for its cluster.
    pub(crate) fn read_runbook(&self, text: &str) -> Result<Runbook, (usize, String)> {
        let is_quorum_store = |config: &Configuration| {
            self.is_described()
                || config.has_counted_versions()
                || matches!(config.protocol, Protocol::Lww | Protocol::Sloppy | Protocol::CasPaxos)
        };
        let config = self.store().filter(is_quorum_store).ok_or((0, NEEDS_A_STORE.to_owned()))?;
        if self.config.n > NODES_MAX || self.clients.registers.object != Object::Register {
            return Err((0, format!("a runbook needs registers, and at most {NODES_MAX} nodes")));
        }
        let mut ring = Ring::of(&config);
        if !ring.has_centres() || config.n != self.config.n {
            ring = Ring::new(self.config.n, ring.replication_factor);
        }
        let centres = config.data_centres.iter().filter(|_| ring.has_centres());
        let centres: Vec<String> = centres.map(|zone| zone.name.clone()).collect();
        let names =
            Names { nodes: &self.node_names, centres: &centres, keys: self.clients.registers.keys };
        let runbook = Runbook::parse(text, names, ring)?;
        let has_levels =
            config.has_plain_quorums() || config.protocol == Protocol::Lww && ring.has_centres();
        for step in &runbook.steps {
            let kinds = step.faults().iter().map(|fault| fault.kind);
            let mut kinds = kinds.chain(step.reads_all.then_some(&FaultKind::READ_AT_ALL));
            let has_groups = step.state.groups() != [ClientGroup::default()];
            let why = kinds
                .find_map(|kind| self.lacks_on(&config, kind, has_levels))
                .or((has_groups && (!has_levels || self.is_described())).then_some(NEEDS_LEVELS));
            if let Some(why) = why {
                return Err((step.line, format!("`{}` {why}", step.text)));
            }
        }
        Ok(runbook)
    }

    /// The same workload without one line of its runbook, or without two such as `isolate` and `heal`.
    pub fn with_fewer_steps(&self) -> impl Iterator<Item = Self> {
        let lines: Vec<&str> =
            self.runbook().into_iter().flat_map(|runbook| runbook.text.lines()).collect();
        let count = lines.len();
        let without = move |first: usize, second: usize| {
            let kept =
                lines.iter().enumerate().filter(|(place, _)| ![first, second].contains(place));
            let mut shorter = self.clone();
            shorter
                .set_runbook(&kept.map(|(_, line)| *line).collect::<Vec<_>>().join("\n"))
                .ok()
                .map(|()| shorter)
        };
        (0..count).filter_map(move |first| (first..count).find_map(|second| without(first, second)))
    }

    /// The model of its replicas, if Quorate can act as their operator.
    pub fn store(&self) -> Option<Configuration> {
        match &self.target {
            Target::Installed(real)
                if self.own_server().is_some_and(|server| server.is_leaderless) =>
            {
                let server = self.own_server()?;
                // If its quorums are unknown, a runbook must be safe with the smallest.
                let is_synced = server.syncs.of(&real.spec.settings);
                let durability =
                    if is_synced { Durability::SyncBeforeAck } else { Durability::AckBeforeSync };
                self.modelled_config().or_else(|| {
                    Some(Configuration {
                        durability,
                        ..Configuration::new(Protocol::Abd, self.config.n, 1, 1)
                    })
                })
            }
            Target::Installed(real)
                if real.system.upkeep.is_some() && self.client_program().is_none() =>
            {
                self.modelled_config()
            }
            Target::Simulated => Some(self.config.clone()),
            _ => None,
        }
    }

    /// Why this kind of event cannot happen to its cluster; `None` if it can, or if it is an ordinary fault.
    fn lacks_event(&self, kind: &FaultKind) -> Option<&'static str> {
        if !is_event(kind) {
            return None;
        }
        let Some(config) = self.store() else { return Some(NEEDS_A_STORE) };
        self.lacks_on(&config, kind, config.has_plain_quorums())
    }

    /// The same for these replicas. Only those that `has_levels` can change their quorums.
    fn lacks_on(
        &self,
        config: &Configuration,
        kind: &FaultKind,
        has_levels: bool,
    ) -> Option<&'static str> {
        if !is_event(kind) {
            return None;
        }
        if self.real().is_some_and(|real| real.lacks(kind).is_some()) {
            return Some(
                "needs a command that the table `server` lacks; expected only the steps in docs/reference/your-store.md",
            );
        }
        let changes_quorums = [
            &FaultKind::REPLICATION_FACTOR,
            &FaultKind::REMOVE_MEMBER,
            &FaultKind::REMOVE_DEAD,
            &FaultKind::DATA_CENTRES,
            &FaultKind::READ_AT_ALL,
        ];
        if changes_quorums.contains(&kind) && !has_levels {
            return Some(
                "needs plain levels in one data centre, such as QUORUM, or the protocol lww with r and w (versions=timestamps)",
            );
        }
        let is_simulated = matches!(config.protocol, Protocol::Lww | Protocol::Sloppy)
            || config.has_counted_versions();
        (!is_simulated && !self.is_real()).then_some("is only simulated for plain reads and writes; expected the protocol lww, or --system cassandra")
    }

    pub fn lacks_deletes(&self) -> Option<&'static str> {
        let is_cas = |(_, action)| matches!(action, Action::Cas { .. });
        if self.clients.registers.mix.cas > 0
            || self.script.iter().flat_map(Script::actions).any(is_cas)
        {
            return Some(
                "many stores compare versions, which begin anew after a delete; expected either deletes or cas",
            );
        }
        if let Some(real) = self.real().filter(|_| self.is_described()) {
            let is_offered =
                self.offers(functions::DELETE) && real.spec.clients.statements.is_empty();
            return (!is_offered).then_some("these clients cannot delete; expected a template `delete`, or operations = [\"delete\"] beside `client` or `protocol`, without [sql]");
        }
        let is_built_in = self.real().is_some_and(|real| {
            let clients = &real.spec.clients;
            real.system.has_deletes && clients.program.is_none() && clients.extra_keys == 0
        });
        let has_own_sql = self.existing().is_some_and(|existing| !existing.statements.0.is_empty());
        (self.is_real() && (!is_built_in || has_own_sql)).then_some("these clients cannot delete; expected Quorate's own client of a key-value system, without batches")
    }

    /// The weight of deletes. A variant of a campaign has none if it has drawn compare-and-sets or another object.
    pub fn delete_weight(&self) -> u32 {
        let registers = self.clients.registers;
        if registers.object == Object::Register && registers.mix.cas == 0 {
            self.clients.deletes
        } else {
            0
        }
    }

    pub fn has_deletes(&self) -> bool {
        self.delete_weight() > 0 && self.runbook().is_none_or(Runbook::serves)
            || self.runbook().is_some_and(Runbook::has_deletes)
            || self
                .script
                .iter()
                .flat_map(Script::actions)
                .any(|(_, action)| action == Action::Delete)
    }

    /// The replicas of a key when the run begins, given the model of all nodes.
    pub fn at_start<'c>(&self, config: &'c Configuration) -> Cow<'c, Configuration> {
        match self.runbook().and_then(Runbook::first_factor) {
            Some(factor) => Cow::Owned(config.at_factor(factor)),
            None => Cow::Borrowed(config),
        }
    }

    /// How the first step of its runbook was read, as a clause; `None` if it is a step like the others.
    pub(crate) fn start_in_words(&self) -> Option<String> {
        let factor = self.runbook()?.first_factor().filter(|_| !self.has_spare_nodes)?;
        Some(format!(
            "the first step, `replication-factor {factor}`, describes the cluster: it begins with RF {factor} on {} nodes. To lower the factor instead, put `wait 0s` before that step",
            self.config.n
        ))
    }

    /// What holds after its runbook, as a clause; `None` if the replication factor is then that of the start.
    pub(crate) fn end_in_words(&self) -> Option<String> {
        let runbook = self.runbook().filter(|_| self.config.has_plain_quorums())?;
        let [first, last] = [runbook.start().0, runbook.steps.last()?.state]
            .map(|state| state.ring.replication_factor);
        let end = promise(&self.config.at_factor(last), self.hazards());
        (first != last).then(|| {
            format!("the figures are those of RF {first}, with which the runbook begins. It ends with RF {last}, where the same settings give {}, because {}", end.condition.name(), end.because)
        })
    }

    /// Why its replicas may disagree until they are repaired; `None` if they converge by themselves.
    pub fn needs_repair(&self) -> Option<&'static str> {
        match self.real() {
            Some(real) if !self.is_described() => real.system.db.needs_repair(real.modes),
            _ => (self.config.has_manual_repair() || self.server_needs_repair()).then_some(
                "replicas still disagree, but they only have to converge after a repair",
            ),
        }
    }

    /// The same workload, with the times that the steps of its runbook really took; `None` if it has no runbook.
    pub fn with_step_times(&self, durations: &[Nanos]) -> Option<Self> {
        self.runbook()?;
        let mut timed = self.clone();
        let steps = &mut timed.runbook.as_mut()?.steps;
        // The last time is that of the phases after the runbook.
        steps.push(Step { work: Work::Wait, serves: false, ..steps.last()?.clone() });
        for (step, duration) in steps.iter_mut().zip(durations) {
            step.duration = *duration;
        }
        Some(timed)
    }
}

const NEEDS_A_STORE: &str = "needs a quorum store that Quorate operates; expected [like] or --system with cassandra, plain quorums, the protocol lww, or leaderless = true in [server]";

const NEEDS_LEVELS: &str = "needs Quorate's own clients at plain levels, such as QUORUM; expected [like] or --system with cassandra, or plain quorums with versions=timestamps";

fn is_event(kind: &FaultKind) -> bool {
    kind.needs_operator() || [&FaultKind::COMPACT, &FaultKind::REMOVE_MEMBER].contains(&kind)
}
