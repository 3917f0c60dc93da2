//! The rows of protocols, and of the models of databases.

use std::path::Path;

use anyhow::{Error, Result, bail};
use quorate_compare::ranking::Safety;
use quorate_compare::{NodeModel, Row};
use quorate_databases::cluster::Deployment;
use quorate_databases::settings::Settings;
use quorate_explain::simulated_workload;
use quorate_harness::latency::LatencyMatrix;
use quorate_harness::protocol::{Configuration, Protocol, Setting};
use quorate_harness::quorum::Zone;
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use quorate_harness::support::warnings::warn;
use quorate_harness::world::WorldKind;
use quorate_workload::guarantee::Question;
use quorate_workload::{File, Overrides, Workload};

use crate::comparison::sites::{Placed, needs_table};
use crate::comparison::{Comparison, World};
use crate::prepare::worlds::reject_unsupported;
use crate::request::database::{DatabaseOptions, Vocabulary};
use crate::request::latencies::apply;
use crate::request::sizes::{deployment_of, model};

/// Default client timeout.
const USUAL_TIMEOUT: Nanos = 100 * MILLISECOND;
/// With measured latencies, the client timeout as a multiple of the latency of the slowest link.
const TIMEOUT: u64 = 100;
/// Effectively unlimited, since runs end after a number of operations.
const TIME_LIMIT: Nanos = 24 * 3600 * SECOND;

/// The whole cluster of a row, and the place of its leader if the rows have several.
type Described = (Deployment, Option<String>);

/// The simulated clusters of a database.
struct Databases {
    rows: Vec<(Workload, Described)>,
    /// What these leave out.
    notes: Vec<String>,
}

impl Databases {
    fn differ_in_size(&self) -> bool {
        self.rows.iter().any(|(workload, _)| workload.config.n != self.rows[0].0.config.n)
    }
}

/// The quorum sizes given by `--r` or `--w`.
#[derive(Debug, Clone)]
pub enum QuorumSizes {
    /// From 1 to N.
    All,
    These(Vec<i64>),
}

impl std::str::FromStr for QuorumSizes {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        if text.eq_ignore_ascii_case("all") {
            return Ok(Self::All);
        }
        let sizes: Result<Vec<i64>, _> = text.split(',').map(str::trim).map(str::parse).collect();
        sizes.map(Self::These).map_err(|_| "expected all, or numbers such as 1,2".to_owned())
    }
}

/// Gives the links these latencies, and returns the zones: those of the file, or else the data centres.
pub fn place(
    workload: &mut Workload,
    latencies: Option<(&Path, &LatencyMatrix)>,
) -> Result<Vec<Zone>> {
    let zones = latencies.map(|(path, measured)| apply(workload, path, measured)).transpose()?;
    Ok(zones
        .filter(|zones| !zones.is_empty())
        .unwrap_or_else(|| workload.config.data_centres.clone()))
}

impl QuorumSizes {
    /// The same sizes as a list of levels.
    fn levels(&self) -> String {
        match self {
            Self::All => "every".to_owned(),
            Self::These(sizes) => sizes.iter().map(i64::to_string).collect::<Vec<_>>().join(","),
        }
    }
}

impl Comparison {
    /// These options with the name of the database that they imply: that of the workload, or plain quorums with settings.
    pub fn with_database_of(&self, file: &File) -> Option<Self> {
        let mut named = self.clone();
        if self.request.cluster.database.is_named(self.request.cluster.like.as_deref()) {
            let has_sizes = self.protocol.is_empty() && (self.r.is_some() || self.w.is_some());
            named.request.cluster.database =
                self.request.cluster.database.with_levels(
                    [named.r.take(), named.w.take()].map(|sizes| Some(sizes?.levels())),
                );
            return has_sizes.then_some(named);
        }
        let config = if let Some(config) = file.database() {
            config.clone()
        } else {
            let has_settings =
                self.request.cluster.database.given().is_some() || self.factors.is_some();
            let mut file = file.clone();
            file.apply_overrides(Overrides {
                protocol: named.protocol.pop(),
                ..Overrides::default()
            });
            let config = self
                .request
                .cluster
                .database
                .plain_quorums(&file)
                .filter(|_| has_settings && named.protocol.is_empty())?;
            named.request.cluster.database =
                self.request.cluster.database.with_levels(
                    [named.r.take(), named.w.take()].map(|sizes| Some(sizes?.levels())),
                );
            config
        };
        named.request.cluster.database =
            named.request.cluster.database.after(&config).with_places_of(file);
        named.request.cluster.database.rf.take_if(|_| self.factors.is_some() || !self.n.is_empty());
        named.request.cluster.like = Some(config.system);
        Some(named)
    }

    /// The conditions replace the faults of a workload, but requirements must hold under those, too.
    fn question(&self, base: &File) -> Result<Question> {
        let mut question =
            if base.has_faults() { Question::of(&base.resolve()?) } else { Question::default() };
        question.clients_in.clone_from(&self.load.clients_in);
        Ok(question)
    }

    /// The rows of the protocols that were asked for, followed by those of the database.
    pub fn simulated_rows(
        &self,
        base: File,
        measured: Option<&LatencyMatrix>,
        nodes: Option<NodeModel>,
    ) -> Result<Vec<Row>> {
        self.request.cluster.tls.refuse()?;
        self.request.cluster.allow_full.refuse()?;
        let base = with_limits(base, measured);
        let has_database =
            self.request.cluster.database.is_named(self.request.cluster.like.as_deref());
        let mut all = Vec::new();
        if has_database {
            // `--n` applies to the rows of protocols, if there are any.
            let databases =
                self.databases(&base, if self.protocol.is_empty() { &self.n } else { &[] })?;
            if self.protocol.is_empty() && self.n.len() > 1 && !databases.differ_in_size() {
                bail!(
                    "--nodes: the simulator only has the replicas of one key; expected one number, or a list in --rf"
                );
            }
            if !self.protocol.is_empty() {
                all.extend(self.grid(&base)?.into_iter().map(|workload| (workload, None)));
            }
            for note in &databases.notes {
                warn(note);
            }
            all.extend(databases.rows.into_iter().map(|(workload, model)| (workload, Some(model))));
        } else {
            let mut base = base.clone();
            if let [protocol] = &self.protocol[..] {
                base.apply_overrides(Overrides {
                    protocol: Some(protocol.clone()),
                    ..Overrides::default()
                });
            }
            for database in self.request.cluster.database.with_factors(self.factors.as_ref()) {
                // A setting of one protocol would be dropped for another.
                if self.protocol.len() > 1 { database } else { database.set_fields(&mut base)? }
                    .refuse()?;
            }
            all.extend(self.grid(&base)?.into_iter().map(|workload| (workload, None)));
        }
        let question = self.question(&base)?;
        let latencies = self.request.cluster.latencies.as_deref().zip(measured);
        let row = |(mut workload, described): (Workload, Option<Described>)| {
            let (deployment, leader_in) =
                described.map_or((None, None), |(deployment, place)| (Some(deployment), place));
            if nodes.is_some() {
                NodeModel::prepare(&mut workload);
            }
            let zones = place(&mut workload, latencies)?;
            let zones = if zones.len() > 1 { zones } else { Vec::new() };
            if self.world == World::Processes {
                reject_unsupported(&workload, WorldKind::Processes)?;
            }
            let size = workload.like.as_ref().map(|database| database.choice().size());
            let mut row = Row { size, leader_in, ..Row::new(workload, zones) };
            // A plan shows no guarantees, and those of thousands of quorums take seconds.
            if deployment.is_some() || !self.request.is_dry_run {
                let deployment = deployment.map_or_else(|| deployment_of(&row.workload), Ok)?;
                row = row.explained(&deployment, &question).map_err(Error::msg)?;
                if needs_table(&deployment.topology, &self.request.wanted) {
                    row = Placed::of(deployment, question.clone())?.add_to(row, latencies)?;
                }
            }
            self.load.finish(&base, row)
        };
        all.into_iter().map(row).collect()
    }

    /// If no row survives the loss of a disk, the rows that would with two replicas in sync. With Kafka's default of one, even
    /// `acks=all` does not. A baseline keeps the rows that were asked for.
    pub fn durable_rows(
        &self,
        rows: &[Row],
        rows_of: impl Fn(&Self) -> Result<Vec<Row>>,
    ) -> Vec<Row> {
        let is_durable =
            |row: &Row| row.answer.as_ref().is_some_and(|answer| Safety::of(answer).is_durable);
        let is_free = self.baseline.is_none() && self.save.is_none();
        let is_needed = !self.request.wanted.may_lose_writes
            && rows.iter().all(|row| row.workload.like.is_some() && !is_durable(row));
        let Some(database) =
            self.request.cluster.database.with_two_in_sync().filter(|_| is_free && is_needed)
        else {
            return Vec::new();
        };
        // Most databases have no such setting.
        let more = rows_of(&self.with(|more| more.request.cluster.database = database))
            .unwrap_or_default();
        more.into_iter().filter(is_durable).collect()
    }

    /// The place of the leader of a row, if the rows have several.
    pub(super) fn varied_leader(&self, row: &DatabaseOptions) -> Option<String> {
        row.leader_in.first().filter(|_| self.request.cluster.database.leader_in.len() > 1).cloned()
    }

    /// Every requested combination of the settings of a database, with each of these numbers of nodes.
    fn databases(&self, base: &File, sizes: &[i64]) -> Result<Databases> {
        let like = self.request.cluster.like.as_deref();
        let counts: Vec<Vec<String>> = if sizes.is_empty() {
            vec![if self.factors.is_none() {
                base.clone().node_counts().clone()
            } else {
                Vec::new()
            }]
        } else {
            sizes.iter().map(|n| vec![n.to_string()]).collect()
        };
        let (mut all, mut notes): (Vec<(Workload, Described)>, Vec<String>) = Default::default();
        for database in self.request.cluster.database.with_factors(self.factors.as_ref()) {
            for counts in &counts {
                let deployment = database.without_settings().deployment(like, counts.clone());
                let (name, n) = match &deployment {
                    Ok(deployment) => (
                        Some(deployment.system.as_str()),
                        simulated_workload(deployment)
                            .map_or(3, |(config, _)| config.replicas.total()),
                    ),
                    Err(_) => (like, 3),
                };
                let vocabulary = Vocabulary::Simulated(name.and_then(Settings::named), n);
                let models = database.each_combination(vocabulary, |settings| {
                    let mut file = base.clone();
                    let (deployment, new) =
                        model(&settings.options(like, counts.clone())?, &mut file)?;
                    let name = like.unwrap_or(&deployment.system).to_ascii_lowercase();
                    let workload = Workload { name, ..resolve(file, self.load.overrides())? };
                    // The table of outages has what the model of one key leaves out.
                    let has_table = needs_table(&deployment.topology, &self.request.wanted);
                    let left_out = simulated_workload(&deployment)
                        .map_err(Error::msg)?
                        .1
                        .filter(|_| has_table);
                    for note in new {
                        if !notes.contains(&note) && Some(&note) != left_out.as_ref() {
                            notes.push(note);
                        }
                    }
                    Ok((workload, (deployment, self.varied_leader(settings))))
                })?;
                for model in models {
                    if all
                        .iter()
                        .all(|(other, (_, leader))| *other != model.0 || *leader != model.1.1)
                    {
                        all.push(model);
                    }
                }
            }
        }
        Ok(Databases { rows: all, notes })
    }

    /// Every requested combination of protocol, N, R and W, without duplicates.
    fn grid(&self, base: &File) -> Result<Vec<Workload>> {
        let ns: Vec<Option<i64>> =
            if self.n.is_empty() { vec![None] } else { self.n.iter().copied().map(Some).collect() };
        let protocols: Vec<Option<String>> = match self.protocol.as_slice() {
            [] => vec![None],
            some => some.iter().cloned().map(Some).collect(),
        };
        let is_counted = |name: &String| {
            let found = Protocol::ALL.iter().find(|protocol| protocol.name() == name);
            found.is_some_and(|protocol| protocol.has(Setting::R))
        };
        let some_are_counted = self.protocol.iter().any(is_counted);
        let mut grid: Vec<Workload> = Vec::new();
        for protocol in &protocols {
            for n in &ns {
                let overrides =
                    Overrides { n: *n, protocol: protocol.clone(), ..self.load.overrides() };
                let sizes = self.sizes(base, &overrides, some_are_counted)?;
                for workload in sizes {
                    let config = &workload.config;
                    let is_same = |other: &Workload| {
                        (other.config.r, other.config.w) == (config.r, config.w)
                            && other.config == *config
                    };
                    if !grid.iter().any(is_same) {
                        grid.push(workload);
                    }
                }
            }
        }
        if grid.is_empty() {
            bail!("--pairs: expected numbers, such as 1/3,2/2");
        }
        // Programs tell them from the clusters of `--like` by their common name.
        let first = &grid[0].config;
        let sizes = |it: &Configuration| [("N", it.n), ("R", it.r), ("W", it.w)];
        let varied = sizes(first)
            .into_iter()
            .filter(|size| grid.iter().any(|other| !sizes(&other.config).contains(size)));
        let varied: Vec<String> =
            varied.map(|(letter, size)| format!(" {letter}={size}")).collect();
        let name =
            varied.iter().fold(grid[0].name.clone(), |name, word| name.replacen(word, "", 1));
        for workload in &mut grid {
            workload.name.clone_from(&name);
        }
        Ok(grid)
    }

    /// Every requested combination of R and W. A protocol without them is accepted if another one has them.
    fn sizes(
        &self,
        base: &File,
        overrides: &Overrides,
        some_are_counted: bool,
    ) -> Result<Vec<Workload>> {
        let plain = resolve(base.clone(), overrides.clone())?;
        let is_counted = plain.config.protocol.has(Setting::R);
        if !is_counted && some_are_counted {
            return Ok(vec![plain]);
        }
        let sizes = |sizes: &Option<QuorumSizes>| match sizes {
            None => vec![None],
            Some(QuorumSizes::All) => (1..=i64::from(plain.config.n)).map(Some).collect(),
            Some(QuorumSizes::These(sizes)) => sizes.iter().copied().map(Some).collect(),
        };
        let mut grid = Vec::new();
        for r in sizes(&self.r) {
            for w in sizes(&self.w) {
                let [read, write] = [r, w].map(|size| size.map(|size| size.to_string()));
                if self.request.cluster.database.has_pair([&read, &write]) {
                    grid.push(resolve(base.clone(), Overrides { r, w, ..overrides.clone() })?);
                }
            }
        }
        Ok(grid)
    }
}

/// Sets the time limits of a base for comparisons.
pub fn with_limits(mut base: File, measured: Option<&LatencyMatrix>) -> File {
    let slowest = measured.map(|measured| TIMEOUT * measured.slowest());
    base.set_defaults(slowest.filter(|timeout| *timeout > USUAL_TIMEOUT), TIME_LIMIT);
    base.skips_remedies = true;
    base
}

/// Resolves a configuration to compare.
pub fn resolve(mut file: File, overrides: Overrides) -> Result<Workload> {
    file.apply_overrides(overrides);
    let mut workload = file.resolve()?;
    workload.need_registers("quorate compare")?;
    // A comparison adds final reads where a guarantee needs them.
    workload.clients.final_reads = false;
    workload.clients.recovery = None;
    Ok(workload)
}
