//! The rows of a real system: one that Quorate starts, or a cluster that already runs.

use std::path::Path;

use anyhow::{Error, Result, bail};
use quorate_compare::{Row, Scenario};
use quorate_databases::driver::RealCluster;
use quorate_databases::settings::Settings;
use quorate_harness::latency::LatencyMatrix;
use quorate_harness::nemesis::FaultKind;
use quorate_harness::protocol::Object;
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use quorate_run::runner::Failover;
use quorate_workload::guarantee::Question;
use quorate_workload::{File, Overrides, Workload, server_settings};

use crate::comparison::load::LoadOptions;
use crate::comparison::simulated::{place, resolve, with_limits};
use crate::comparison::sites::{Placed, needs_table};
use crate::comparison::{Comparison, World};
use crate::prepare::worlds::{reject_unsupported, world_of};
use crate::request::connection::discover_for_test;
use crate::request::database::{DatabaseOptions, Vocabulary};

/// Long enough that a pause of a second shows as latency, not as errors.
const TIMEOUT: Nanos = 2 * SECOND;
/// The limit of the final reads.
const TIME_LIMIT: Nanos = 60 * SECOND;
/// The pause before these. It doubles for as long as registers disagree, but logs are only read once.
const SETTLE: [Nanos; 2] = [200 * MILLISECOND, SECOND];

/// Makes the rows of one cluster.
#[derive(Debug, Clone)]
pub(super) struct RealRows<'a> {
    pub file: File,
    pub load: &'a LoadOptions,
    pub latencies: Option<(&'a Path, &'a LatencyMatrix)>,
    pub value_size: usize,
}

impl RealRows<'_> {
    /// The row with these modes, where `None` is the usual one.
    fn row(&self, mut file: File, [read, write]: [Option<String>; 2]) -> Result<Row> {
        let is_given = [read.is_some(), write.is_some()];
        file.apply_overrides(Overrides { read, write, ..self.load.overrides() });
        let slowest = self.latencies.map_or(0, |(_, measured)| measured.slowest());
        file.set_defaults(Some(TIMEOUT.max(20 * slowest)), TIME_LIMIT);
        let mut workload = file.resolve_to_run()?;
        let Some(real) = workload.target.real_mut() else {
            bail!("expected --system or --connect")
        };
        let object = workload.clients.registers.object;
        if ![Object::Register, Object::Log, Object::Queue].contains(&object) {
            bail!(
                "quorate compare supports registers, logs and queues, but this workload uses a {}",
                object.name()
            );
        }
        let clients = &mut real.spec_mut().clients;
        (clients.is_timed, clients.value_size) = (true, self.value_size);
        let real = &real.clone();
        workload.clients.final_reads = false;
        if !file.has("clients.settle") {
            workload.clients.settle = SETTLE[usize::from(object != Object::Register)];
        }
        let delays = self.latencies.filter(|_| !workload.target.is_existing());
        let zones = place(&mut workload, delays)?;
        let row = Row { label: Some(label(real, is_given)), ..Row::new(workload, zones) };
        let row = self.load.finish(&file, row)?;
        let has_statements =
            row.workload.existing().is_some_and(|one| !one.statements.0.is_empty());
        if self.value_size > 0 && (has_statements || row.workload.clients.registers.mix.cas > 0) {
            bail!(
                "values of a size work neither with [sql] nor with compare-and-sets; expected --value-size 0"
            );
        }
        Ok(Row { model: self.model(&row).map(Box::new), ..row })
    }

    /// The simulated cluster that predicts a row; `None` if there is none.
    fn model(&self, row: &Row) -> Option<Row> {
        let real = row.workload.real().filter(|real| !real.system.under_load.probes.is_empty())?;
        let mut file = with_limits(File::default(), None);
        let terms = real.terms(row.workload.config.n)?;
        if terms.choice().ok()?.untimed(false).is_some()
            || !(real.system.under_load.has_modelled_cost)(real.modes, real.spec())
        {
            return None;
        }
        file.like(&terms).ok()?;
        let mut workload = resolve(file, Overrides::default()).ok()?;
        (workload.clients.registers, workload.sim.timeout) =
            (row.workload.clients.registers, row.workload.sim.timeout);
        workload.sim.network.links.clear();
        if self.latencies.is_none() && real.spec().delays_links {
            return None;
        }
        let zones = place(&mut workload, self.latencies).ok()?;
        let clients_in = match &row.clients_in {
            Some(own) => Some(zones.iter().find(|zone| zone.name == own.name)?.clone()),
            None => None,
        };
        Some(Row { clients_in, ..Row::new(workload, zones) })
    }

    /// The configurations that calibrate the model, as far as the cluster can run them.
    pub(super) fn probes(&self) -> Result<Vec<Row>> {
        let system = self.file.resolve_to_run()?.real().cloned();
        let modes = system.map_or(&[][..], |real| real.system.under_load.probes).iter();
        let rows = modes.map(|(read, write)| {
            self.row(self.file.clone(), [read, write].map(|mode| Some((*mode).to_owned())))
        });
        Ok(rows.flatten().filter(|row| row.model.is_some()).collect())
    }
}

/// The modes that were asked for, or else all that could be, and the other settings, as the system writes them.
fn label(real: &RealCluster, is_given: [bool; 2]) -> String {
    let (facts, vocabulary) = (real.system.facts(), Settings::named(real.system.facts().name));
    let modes = [("read", real.modes.read, facts.reads), ("write", real.modes.write, facts.writes)];
    let modes = modes
        .into_iter()
        .zip(is_given)
        .filter(|((.., all), is)| *is || is_given == [false; 2] && all.len() > 1);
    let mut parts: Vec<String> = modes
        .map(|((option, mode, _), _)| {
            let setting = vocabulary.and_then(|system| system.setting(option));
            let is_native = |setting: &&quorate_databases::settings::DatabaseSetting| {
                setting.written.ends_with('=')
                    && setting.values(u16::MAX).any(|value| value.to_string() == mode)
            };
            setting.filter(is_native).map_or_else(
                || format!("{option}={mode}"),
                |setting| format!("{}{mode}", setting.written),
            )
        })
        .collect();
    if real.system.has_levels {
        parts = vec![format!("{}/{}", real.modes.read, real.modes.write)];
    }
    let spec = real.spec();
    parts.retain(|part| {
        part.split_once('=').is_none_or(|(name, _)| !spec.settings.contains_key(name))
    });
    parts.extend(spec.settings.iter().map(|(name, value)| format!("{name}={value}")));
    parts.join(" ")
}

/// Adds to the labels the settings of servers in which the rows differ. Saved baselines have labels without the others.
fn label_server_settings(rows: &mut [Row]) {
    let of_row = |row: &Row| row.workload.real().map_or_default(server_settings);
    let all: Vec<_> = rows.iter().map(of_row).collect();
    for (row, settings) in rows.iter_mut().zip(&all) {
        for (name, value) in settings {
            if let Some(label) = &mut row.label
                && all.iter().any(|others| others.get(name) != Some(value))
            {
                *label = format!("{label} {name}={value}");
            }
        }
    }
}

/// Probes say nothing about the speed of servers with other settings, so such rows get no prediction.
fn drop_uncalibrated_models(rows: &mut [Row], probes: &[Row]) {
    let Some(probed) = probes.first().and_then(|probe| probe.workload.real()) else { return };
    for row in rows {
        if row.workload.real().is_some_and(|real| !real.has_same_server_settings(probed)) {
            row.model = None;
        }
    }
}

impl Comparison {
    /// The rows of each version or program, and the probes if there is only one.
    pub fn rows_of_builds(
        &self,
        file: &File,
        measured: Option<&LatencyMatrix>,
    ) -> Result<[Vec<Row>; 2]> {
        let systems: Vec<&str> = self
            .request
            .cluster
            .system
            .iter()
            .flat_map(|list| list.split(','))
            .map(str::trim)
            .collect();
        let builds: Vec<(String, Self)> = match (&systems[..], &self.program[..]) {
            ([_, _, ..], [_, ..]) => {
                bail!("--program does not go with several versions; expected one of the two")
            }
            ([_, _, ..], []) => systems
                .iter()
                .map(|it| {
                    (
                        (*it).to_owned(),
                        self.with(|one| one.request.cluster.system = Some((*it).to_owned())),
                    )
                })
                .collect(),
            (_, [_, _, ..]) => self
                .program
                .iter()
                .map(|it| {
                    (it.display().to_string(), Self { program: vec![it.clone()], ..self.clone() })
                })
                .collect(),
            _ => return self.real_rows(file.clone(), measured),
        };
        let mut all = Vec::<Row>::new();
        for (place, (name, args)) in builds.iter().enumerate() {
            // The same build twice shows how much the machine alone changes.
            let is_again = builds[..place].iter().any(|(other, _)| other == name);
            let build =
                Some(if is_again { format!("{name} #{}", place + 1) } else { name.clone() });
            let [rows, _] = args.real_rows(file.clone(), measured)?;
            all.extend(rows.into_iter().map(|row| Row {
                build: build.clone(),
                model: None,
                ..row
            }));
        }
        let name = |row: &Row| row.workload.real().map(|real| real.system.facts().name);
        if all.iter().any(|row| name(row) != name(&all[0])) {
            bail!(
                "--system has different databases; expected versions of one, such as etcd@3.5,etcd@3.6"
            );
        }
        Ok([all, Vec::new()])
    }

    /// The rows, and the probes that calibrate their models.
    fn real_rows(&self, mut file: File, measured: Option<&LatencyMatrix>) -> Result<[Vec<Row>; 2]> {
        let foreign = [
            ("--like", self.request.cluster.like.is_some()),
            (
                "--protocol, --r or --w",
                !self.protocol.is_empty() || self.r.is_some() || self.w.is_some(),
            ),
            ("--world", self.world != World::Sim),
            ("--service-time", self.service_time.is_some()),
        ];
        if let Some((option, _)) = foreign.iter().find(|(_, is_given)| *is_given) {
            bail!("{option} does not apply to a real database; expected --read and --write");
        }
        let (system, connect, commands) = (
            self.request.cluster.system.clone(),
            self.request.cluster.connect.clone(),
            self.request.faults.commands.clone(),
        );
        let (start_timeout, nemesis) = (self.request.cluster.start_timeout, Some(Vec::new()));
        file.apply_overrides(Overrides {
            start_timeout,
            system,
            connect,
            commands,
            nemesis,
            ..Overrides::default()
        });
        let program = self.program.first().map(|path| path.to_string_lossy().into_owned());
        file.set_of_system("program", "--program", program);
        self.request.cluster.tls.set_up(&mut file);
        self.request.cluster.allow_full.set_up(&mut file);
        let kinds = [
            (Scenario::Partitioned, &FaultKind::PARTITION),
            (Scenario::NodeDown, &FaultKind::CRASH),
        ];
        let is_asked = |(one, kind): &(Scenario, &FaultKind)| {
            self.conditions.contains(one)
                || self.asked_failovers().iter().any(|failover| failover.fault() == *kind)
        };
        let faults: Vec<_> = kinds.into_iter().filter(is_asked).map(|(_, kind)| kind).collect();
        self.request.cluster.containers.set_up(
            &mut file,
            &faults,
            (start_timeout, self.request.is_dry_run),
        )?;
        if measured.is_some() && !file.has("system.url") {
            file.set_of_system("delay_links", "--latencies", Some(true));
        }
        let latencies = self.request.cluster.latencies.as_deref().zip(measured);
        let plain = file.resolve_to_run()?;
        self.check(&file, &plain)?;
        // Whatever is wrong without the cluster is found before it is contacted.
        let mut rows = self.rows_of(&file, &plain, latencies, 0)?;
        let plain = match plain.existing() {
            Some(existing) => {
                file.use_discovered(discover_for_test(
                    existing,
                    self.has_faults(),
                    self.request.is_dry_run,
                )?);
                file.resolve_to_run()?
            }
            None => plain,
        };
        if let Some(real) = plain.real() {
            let name = real.system.facts().name;
            let size = self.load.value_size(real.system.under_load.pads_values, name)?;
            if size > 0 || plain.existing().is_some() {
                rows = self.rows_of(&file, &plain, latencies, size)?;
            }
        }
        if plain.existing().is_some()
            && latencies.is_some()
            && rows[0].iter().all(|row| row.model.is_none())
        {
            bail!(
                "--latencies: the links of a running cluster cannot be delayed, and this one has no predictions that would use them"
            );
        }
        Ok(rows)
    }

    /// Whether a real system gets faults, which it only does if they are asked for.
    pub fn has_faults(&self) -> bool {
        self.conditions.iter().any(|one| *one != Scenario::Healthy)
            || !self.asked_failovers().is_empty()
    }

    /// Fails if the cluster cannot run here, or cannot be brought into the conditions.
    fn check(&self, file: &File, plain: &Workload) -> Result<()> {
        crate::prepare::worlds::enter_namespace_of_user(plain, None)?;
        reject_unsupported(plain, world_of(None, plain)?)?;
        if plain.existing().is_none() {
            return plain.real().map_or(Ok(()), |real| real.find().map(drop).map_err(Error::from));
        }
        self.load.rates(true)?;
        let like = |kind| {
            if kind == Failover::Killed { Scenario::NodeDown } else { Scenario::Partitioned }
        };
        for scenario in
            self.conditions.iter().copied().chain(self.asked_failovers().into_iter().map(like))
        {
            let fault = match scenario {
                Scenario::Healthy => continue,
                Scenario::Partitioned => "partition",
                Scenario::NodeDown => "crash",
                Scenario::OneSlowNode => {
                    bail!(
                        "--nemesis: the links of a running cluster cannot be slowed; expected --system for that"
                    )
                }
            };
            let mut file = file.clone();
            file.apply_overrides(Overrides {
                nemesis: Some(vec![fault.to_owned()]),
                ..Overrides::default()
            });
            file.resolve_to_run()?;
        }
        Ok(())
    }

    /// Gives a row its column in the table of outages, if it needs one.
    fn with_outages(
        &self,
        mut row: Row,
        latencies: Option<(&Path, &LatencyMatrix)>,
    ) -> Result<Row> {
        let wanted = &self.request.wanted;
        // Nobody knows how far the zones of a running cluster are from each other, or may take one down.
        let is_needed = |topology| {
            needs_table(topology, wanted)
                && (!row.workload.target.is_existing()
                    || wanted.has_limit() && wanted.has_requirement_of_theory())
        };
        let deployment = row.real_deployment().filter(|_| row.answer.is_some());
        let Some(deployment) =
            deployment.as_ref().filter(|deployment| is_needed(&deployment.topology))
        else {
            return Ok(row);
        };
        let question = Question { clients_in: self.load.clients_in.clone(), ..Question::default() };
        row = Placed::of(deployment.clone(), question)?.add_to(row, latencies)?;
        // The leader may be the only node that takes writes. The table adds the way there.
        if row.site.as_ref().is_some_and(|site| site.has_leader())
            && !row.workload.target.is_existing()
        {
            (row.clients_in, row.model) = (None, None);
        }
        Ok(row)
    }

    fn rows_of(
        &self,
        file: &File,
        plain: &Workload,
        latencies: Option<(&Path, &LatencyMatrix)>,
        value_size: usize,
    ) -> Result<[Vec<Row>; 2]> {
        let Some(real) = plain.real() else { return Ok(Default::default()) };
        let sizes: Vec<Option<i64>> =
            if self.n.is_empty() { vec![None] } else { self.n.iter().copied().map(Some).collect() };
        let databases = self
            .request
            .cluster
            .database
            .clone()
            .with_native_modes(real.system)?
            .with_factors(self.factors.as_ref());
        let (mut rows, mut probes): (Vec<Row>, _) = Default::default();
        for (n, database) in
            sizes.iter().flat_map(|n| databases.iter().map(move |database| (*n, database)))
        {
            let mut maker =
                RealRows { file: file.clone(), load: &self.load, latencies, value_size };
            maker.file.apply_overrides(Overrides { n, ..Overrides::default() });
            database.without_settings().set_up(&mut maker.file)?;
            let mut first_settings = None;
            let row = |settings: &DatabaseOptions| {
                let mut file = maker.file.clone();
                settings.set_up(&mut file)?;
                let mut row = maker.row(file, [settings.read.clone(), settings.write.clone()])?;
                if let (Some(label), Some(real), true) = (
                    &mut row.label,
                    row.workload.real(),
                    databases.iter().any(|other| other.rf != database.rf),
                ) {
                    label.extend(
                        real.spec().replicas.iter().map(|(_, count)| format!(" RF {count}")),
                    );
                }
                first_settings.get_or_insert_with(|| settings.clone());
                row.leader_in = self.varied_leader(settings);
                self.with_outages(row.explained_by_its_cluster(), latencies)
            };
            let mut made = if plain.own_server().is_some_and(|server| !server.settings.is_empty()) {
                let mut file = maker.file.clone();
                database.set_up(&mut file)?;
                DatabaseOptions::each_possible(
                    &database.for_each_setting_of(&file.resolve_to_run()?),
                    true,
                    row,
                )?
            } else {
                database.each_combination(Vocabulary::Real(real.system), row)?
            };
            label_server_settings(&mut made);
            for row in made {
                let is_same = |other: &Row| {
                    (&other.label, &other.leader_in) == (&row.label, &row.leader_in)
                        && other.workload.config.n == row.workload.config.n
                };
                if !rows.iter().any(is_same) {
                    rows.push(row);
                }
            }
            // Probes run on the cluster of the first row, and only stand for clusters of that size.
            if let Some(settings) = first_settings
                && sizes.len() * databases.len() == 1
                && !real.system.under_load.probes.is_empty()
            {
                settings.set_up(&mut maker.file)?;
                probes = maker.probes()?;
                drop_uncalibrated_models(&mut rows, &probes);
            }
        }
        // How far this machine is from the other data centres, and these from each other, would be a guess.
        let is_known = |row: &Row| {
            !row.workload.target.is_existing()
                || row.zones.is_empty()
                || row.clients_in.is_some() && latencies.is_some()
        };
        rows.iter_mut().filter(|row| !is_known(row)).for_each(|row| row.model = None);
        Ok([rows, probes])
    }
}
