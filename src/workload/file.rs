//! A workload file as parsed: every field is optional, and knows its place in the file.

use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::path::{Path, PathBuf};

use quorate_databases::cluster::site::Located;
use quorate_databases::driver::{COMMANDS, Existing, QUERIES, STATEMENTS};
use quorate_databases::settings::{DatabaseConfig, Model};
use quorate_harness::latency::Latency;
use quorate_harness::nemesis::FaultKind;
use quorate_harness::protocol::{Durability, Protocol, in_plain_words, typed};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{Nanos, exact_duration, parse_duration};
use quorate_harness::support::warnings::warn;
use serde::Deserialize;
use serde::de::{DeserializeOwned, Deserializer, Error as _};
use toml::Spanned;

use super::guarantee::Wanted;
use super::like_table::{LikeTable, Places};
use super::saved_run::Part;

/// A workload file that is parsed but not resolved.
#[derive(Debug, Clone, Default)]
pub struct File {
    pub(super) source: Source,
    /// All fields by name, such as `clients.count`, except those of `nemesis`.
    pub(super) fields: BTreeMap<String, Field<toml::Value>>,
    pub(super) nemesis: Vec<RawFault>,
    links: Vec<RawLink>,
    /// The configuration of a real system that the cluster models, if any.
    pub(super) terms: Option<DatabaseConfig>,
    /// The number of nodes of that system, as in `--nodes`; empty for one for each replica.
    pub(super) node_counts: Vec<String>,
    /// Where its nodes are.
    pub places: Places,
    /// The cluster at its location, with the password that the field `url` lacks.
    pub(super) located: Option<(Existing, Located)>,
    /// The cluster of the URL, once it has been discovered.
    pub(super) discovered: Option<Existing>,
    seed: Option<Seed>,
    /// The table `require`.
    pub wanted: Wanted,
    /// The search for stronger settings takes long, and a comparison would repeat it for each row without showing it.
    pub skips_remedies: bool,
}

/// The path and text of a workload file, to locate errors.
#[derive(Debug, Clone, Default)]
pub(super) struct Source {
    pub(super) path: PathBuf,
    pub(super) text: String,
}

/// An error in a workload, with its location, the problem and what was expected.
#[derive(Debug, thiserror::Error)]
#[error("{place}{problem}")]
pub struct WorkloadError {
    place: String,
    problem: String,
}

impl File {
    /// Parses the text of a workload file. `path` names it in errors.
    pub fn parse(path: &Path, text: &str) -> Result<Self, WorkloadError> {
        let lowered = quorate_harness::support::text::with_lower_case_keys(text);
        let current = quorate_stored::workload::migrate(&lowered, path).map_err(|newer| {
            WorkloadError { place: format!("{}: ", path.display()), problem: newer.0 }
        })?;
        let file = Self::parse_part(path, &current, Part::Whole)?;
        let is_empty =
            text.lines().map(str::trim).all(|line| line.is_empty() || line.starts_with('#'));
        if is_empty && !path.as_os_str().is_empty() {
            let path = path.display();
            warn(&format!("{path} has no settings: whatever no option gives is the default"));
        }
        Ok(file)
    }

    pub(super) fn parse_part(path: &Path, text: &str, part: Part) -> Result<Self, WorkloadError> {
        let source = Source { path: path.to_owned(), text: text.to_owned() };
        let wrong = |error: toml::de::Error| WorkloadError {
            place: source.place(error.span()),
            problem: in_plain_words(error.message())
                + quorate_harness::support::text::toml_hint(text, &error),
        };
        let raw: RawWorkload = part.parse(text).map_err(wrong)?;
        let links = if raw.network.contains_key("links") {
            part.parse::<Linked>(text).map_err(wrong)?.network.links
        } else {
            Vec::new()
        };
        let RawWorkload { name, about, expect, script, runbook, seed, nemesis, like, .. } = raw;
        let seed = seed.map(|Field { value, place }| {
            // TOML has no integers beyond 2^63, so a seed may be a string.
            let text = value.as_str().map_or_else(|| value.to_string(), str::to_owned);
            text.parse().map_err(|problem: String| source.error(&place, "seed", problem))
        });
        let seed = seed.transpose()?;
        let tables = [
            ("system", raw.system),
            ("server", raw.server),
            ("sql", raw.sql),
            ("maelstrom", raw.maelstrom),
            ("http", raw.http),
            ("cluster", raw.cluster),
            ("clients", raw.clients),
            ("network", raw.network),
            ("disk", raw.disk),
            ("schedule", raw.schedule),
        ];
        let head = [
            ("name", name),
            ("about", about),
            ("expect", expect),
            ("script", script),
            ("runbook", runbook),
            ("other_faults", raw.other_faults),
        ];
        let head = head.into_iter().filter_map(|(name, field)| Some((name.to_owned(), field?)));
        let mut fields: BTreeMap<_, _> = head.collect();
        for (table, content) in tables {
            let known = fields_of(table);
            for (name, field) in content {
                if !known.contains(&name.as_str()) {
                    let place = source.at(&field.place);
                    let known = known.join("`, `");
                    let problem = format!("unknown field `{name}`, expected one of `{known}`");
                    return Err(WorkloadError { place, problem });
                }
                fields.insert(format!("{table}.{name}"), field);
            }
        }
        let mut file = Self {
            source,
            fields,
            nemesis,
            links,
            terms: None,
            node_counts: Vec::new(),
            places: Places::default(),
            located: None,
            discovered: None,
            skips_remedies: false,
            wanted: raw.require,
            seed,
        };
        like.map(|table| file.apply_like_table(&table)).transpose()?;
        Ok(file)
    }

    /// The seed of runs for which no other one is given.
    pub fn seed(&self) -> Option<Seed> {
        self.seed
    }

    /// Replaces the cluster by the translation of a real system's configuration, and returns caveats about it.
    pub fn like(&mut self, terms: &DatabaseConfig) -> Result<Vec<&'static str>, WorkloadError> {
        let model = terms.choice().and_then(|choice| choice.model());
        let model = model.map_err(|problem| WorkloadError { place: String::new(), problem })?;
        let meant = Self::of_model(format!("as {}", terms.system), &model);
        let durability = meant.resolve()?.config.durability;
        let is_standard = self.source.path.as_os_str().is_empty();
        let needs_power_failure =
            durability == Durability::AckBeforeSync && !model.differences.buffers_writes;
        if is_standard && needs_power_failure {
            // A power failure would lose acknowledged writes. Then nothing would be guaranteed, and the run would test
            // nothing else.
            let faults = self.nemesis.iter_mut();
            for lost in faults.filter_map(|fault| fault.fields.get_mut("lose_unsynced")) {
                lost.value = false.into();
            }
        }
        self.fields.retain(|name, _| !name.starts_with("cluster."));
        // Errors name the option.
        let fields = meant.fields.into_iter();
        self.fields.extend(fields.map(|(name, Field { value, .. })| {
            (name, Field { value, place: Place::Option("--like") })
        }));
        self.terms = Some(terms.clone());
        Ok(model.remarks)
    }

    /// A workload with nothing but the cluster that models a database. Errors start with `name`.
    pub(super) fn of_model(name: String, model: &Model) -> Self {
        let source = Source { path: name.into(), text: String::new() };
        let mut file = Self { source, ..Self::default() };
        for (name, value) in model.fields() {
            file.set(&format!("cluster.{name}"), Place::Default, Some(value));
        }
        file
    }

    /// A field; `None` if it is absent.
    pub(super) fn get<T: DeserializeOwned>(
        &self,
        name: &str,
    ) -> Result<Option<Field<T>>, WorkloadError> {
        let Some(Field { value, place }) = self.fields.get(name) else { return Ok(None) };
        let value = typed(value).map_err(|problem| self.source.error(place, name, problem))?;
        Ok(Some(Field { value, place: place.clone() }))
    }

    /// The value of a field, or else this one.
    pub fn get_or<T: DeserializeOwned>(
        &self,
        name: &str,
        otherwise: T,
    ) -> Result<T, WorkloadError> {
        Ok(self.get(name)?.map_or(otherwise, |field| field.value))
    }

    /// The origin of a field; `None` if it is absent.
    pub(super) fn place(&self, name: &str) -> Option<&Place> {
        self.fields.get(name).map(|field| &field.place)
    }

    pub fn error(&self, field: &str, problem: impl fmt::Display) -> WorkloadError {
        self.source.error(self.place(field).unwrap_or(&Place::Default), field, problem)
    }

    /// The first of these fields that is present, and its origin.
    pub(super) fn first<'a>(
        &self,
        names: impl IntoIterator<Item = &'a str>,
    ) -> Option<(&'a str, &Place)> {
        names.into_iter().find_map(|name| Some((name, self.place(name)?)))
    }

    /// All fields that are present, and their origins.
    pub(super) fn given(&self) -> impl Iterator<Item = (&str, &Place)> {
        self.fields.iter().map(|(name, field)| (name.as_str(), &field.place))
    }

    /// Sets a field, if there is a value.
    pub(super) fn set(&mut self, name: &str, place: Place, value: Option<impl Into<toml::Value>>) {
        if let Some(value) = value {
            self.fields.insert(name.to_owned(), Field { value: value.into(), place });
        }
    }

    /// The links with a latency of their own.
    pub(super) fn links(&self) -> Vec<RawLink> {
        self.links.clone()
    }

    /// Whether the workload runs an installed system.
    pub fn has_system(&self) -> bool {
        self.first([
            "system.name",
            "system.url",
            "system.compose",
            "system.kubernetes",
            "server.start",
        ])
        .is_some()
    }

    /// Replaces the cluster of the URL by what was discovered from it.
    pub fn use_discovered(&mut self, existing: Existing) {
        self.discovered = Some(existing);
    }

    /// Sets the weights of reads and writes from a command line option.
    pub fn set_mix(&mut self, option: &'static str, read: u32, write: u32) {
        let weights =
            [("read", read), ("write", write)].map(|(name, it)| (name.to_owned(), it.into()));
        self.set("clients.mix", Place::Option(option), Some(toml::Table::from_iter(weights)));
    }

    /// Chooses the object from a command line option.
    pub fn set_object(&mut self, object: Option<&str>) {
        self.set("clients.object", Place::Option("--object"), object);
    }

    /// Makes so many of 1000 operations deletes, and `reads` of them reads. Otherwise reads and writes share the rest.
    pub fn set_deletes(&mut self, deletes: u32, reads: Option<u32>) {
        let read = reads.unwrap_or((1000 - deletes) / 2);
        let weights = [("read", read), ("write", 1000 - deletes - read), ("delete", deletes)]
            .map(|(name, it)| (name.to_owned(), it.into()));
        self.set(
            "clients.mix",
            Place::Option("--delete-fraction"),
            Some(toml::Table::from_iter(weights)),
        );
    }

    /// Whether the cluster is a program or a server of the user, which says itself what it promises.
    pub fn has_own_store(&self) -> bool {
        self.first(["maelstrom.start", "http.start", "server.start", "system.client"]).is_some()
            && !self.has("server.quorums")
    }

    /// Sets a field of the table `system` from a command line option. Tables are merged.
    pub fn set_of_system(
        &mut self,
        name: &str,
        option: &'static str,
        value: Option<impl Into<toml::Value>>,
    ) {
        let (name, mut value) = (format!("system.{name}"), value.map(Into::into));
        let old = self.fields.get(&name).and_then(|field| field.value.as_table());
        if let (Some(old), Some(toml::Value::Table(new))) = (old, &mut value) {
            *new = old.clone().into_iter().chain(new.clone()).collect();
        }
        self.set(&name, Place::Option(option), value);
    }

    /// Applies command line options, which take precedence over the file. If the protocol changes, settings that have
    /// no effect with the new one are dropped.
    pub fn apply_overrides(&mut self, overrides: Overrides) {
        let before = self.get_or("cluster.protocol", Protocol::Abd.name().to_owned());
        let new = overrides.protocol.as_ref().filter(|new| before.ok().as_ref() != Some(new));
        let new = new.and_then(|new| Protocol::ALL.iter().find(|other| other.name() == new));
        if let Some(protocol) = new {
            self.fields.retain(|name, _| !is_foreign(*protocol, name));
        }
        let mut set = |name, option, value| self.set(name, Place::Option(option), value);
        // A number of nodes also replaces a list of names.
        set("cluster.nodes", "--n", overrides.n.map(toml::Value::from));
        set("cluster.r", "--r", overrides.r.map(Into::into));
        set("cluster.w", "--w", overrides.w.map(Into::into));
        set("cluster.protocol", "--protocol", overrides.protocol.map(Into::into));
        let duration = |nanos: Option<Nanos>| nanos.map(|nanos| exact_duration(nanos).into());
        set("cluster.start_timeout", "--start-timeout", duration(overrides.start_timeout));
        set("clients.count", "--clients", overrides.clients.map(Into::into));
        set("clients.keys", "--keys", overrides.keys.map(Into::into));
        set("clients.ops", "--ops", overrides.ops.map(Into::into));
        set("clients.rate", "--rate", overrides.rate.map(Into::into));
        set("clients.time_limit", "--time-limit", duration(overrides.time_limit));
        set("system.name", "--system", overrides.system.map(Into::into));
        set("system.url", "--connect", overrides.connect.map(Into::into));
        set("system.commands", "--commands", overrides.commands.map(Into::into));
        for (field, option, path) in [
            ("system.tls_ca", "--tls-ca", overrides.tls_ca),
            ("system.tls_cert", "--tls-cert", overrides.tls_cert),
            ("system.tls_key", "--tls-key", overrides.tls_key),
        ] {
            set(field, option, path.map(|path| path.to_string_lossy().into_owned().into()));
        }
        set("system.read", "--read", overrides.read.map(Into::into));
        set("system.write", "--write", overrides.write.map(Into::into));
        set("maelstrom.start", "--maelstrom", overrides.maelstrom.map(Into::into));
        set(
            "maelstrom.workload",
            "--maelstrom-workload",
            overrides.maelstrom_workload.map(Into::into),
        );
        set("maelstrom.promise", "--consistency", overrides.condition.map(Into::into));
        set("expect", "--expect", overrides.expect.map(Into::into));
        if let Some(faults) = overrides.nemesis {
            self.nemesis = faults.into_iter().map(RawFault::of_option).collect();
        }
    }
}

/// Whether a field is a setting of other protocols only.
pub(super) fn is_foreign(protocol: Protocol, name: &str) -> bool {
    let Some(name) = name.strip_prefix("cluster.") else { return false };
    let has = |protocol: Protocol| protocol.settings().any(|setting| setting.name == name);
    !has(protocol) && Protocol::ALL.iter().copied().any(has)
}

/// The names of the fields of a table. Those of `cluster` follow from the settings of protocols.
pub(super) fn fields_of(table: &str) -> Vec<&'static str> {
    match table {
        "system" => {
            let commands = COMMANDS.iter().flat_map(|(_, begin, end)| [*begin, *end]);
            let own = [
                "name",
                "url",
                "commands",
                "tls_ca",
                "tls_cert",
                "tls_key",
                "tls_skip_hostname",
                "read",
                "write",
                "isolation",
            ];
            own.into_iter()
                .chain(super::cluster_fields::FIELDS)
                .chain(super::servers::FIELDS)
                .chain(super::client_program::FIELDS)
                .chain(commands)
                .chain(super::running::FIELDS)
                .chain(QUERIES)
                .collect()
        }
        "server" => super::own_server::fields(),
        "sql" => STATEMENTS.map(|(name, _)| name).into(),
        "maelstrom" => vec!["start", "workload", "stop", "kill", "promise"],
        "http" => vec!["start", "stop", "kill", "leader", "promise"],
        "clients" => vec![
            "object",
            "count",
            "keys",
            "ops_per_key",
            "mix",
            "fencing",
            "values",
            "writers",
            "ops",
            "time_limit",
            "rate",
            "pace",
            "timeout",
            "latency",
            "final_reads",
            "final_repair",
            "audit",
            "experiments",
            "restart_timeout",
            "settle",
            "recovery",
            "recovery_without",
        ],
        "network" => vec![
            "latency",
            "data_centre_latency",
            "loss",
            "duplication",
            "reordering",
            "bandwidth",
            "cut",
            "tls",
            "links",
        ],
        "schedule" => super::schedule::FIELDS.into(),
        "disk" => vec!["sync", "fsync"],
        _ => {
            let mut names = vec!["protocol", "nodes", "start_timeout", "data_centres"];
            for setting in Protocol::ALL.iter().flat_map(|protocol| protocol.settings()) {
                if !names.contains(&setting.name) {
                    names.push(setting.name);
                }
            }
            names
        }
    }
}

/// Command line options that override the workload file.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Overrides {
    /// The number of nodes.
    pub n: Option<i64>,
    /// The read quorum size.
    pub r: Option<i64>,
    /// The write quorum size.
    pub w: Option<i64>,
    /// The protocol.
    pub protocol: Option<String>,
    /// The time limit for a node to become ready.
    pub start_timeout: Option<Nanos>,
    /// The name of an installed system.
    pub system: Option<String>,
    /// The URL of a cluster that already runs.
    pub connect: Option<String>,
    /// The set of commands that inject faults into it.
    pub commands: Option<String>,
    /// The certificates of the authorities that it trusts.
    pub tls_ca: Option<PathBuf>,
    /// The certificate of its clients.
    pub tls_cert: Option<PathBuf>,
    /// The private key of its clients.
    pub tls_key: Option<PathBuf>,
    /// The read mode of that system.
    pub read: Option<String>,
    /// The write mode of that system.
    pub write: Option<String>,
    /// The command of a program that implements Maelstrom's protocol.
    pub maelstrom: Option<String>,
    /// The name of the workload of Maelstrom that it implements.
    pub maelstrom_workload: Option<String>,
    /// What that program guarantees.
    pub condition: Option<String>,
    /// The number of clients.
    pub clients: Option<i64>,
    /// The number of registers.
    pub keys: Option<i64>,
    /// The number of operations.
    pub ops: Option<i64>,
    /// The time limit of the run.
    pub time_limit: Option<Nanos>,
    /// Operations per second.
    pub rate: Option<f64>,
    /// The faults to inject, with default settings; none if empty.
    pub nemesis: Option<Vec<String>>,
    /// The expected outcome.
    pub expect: Option<String>,
}

/// A value and its origin.
#[derive(Debug, Clone, Default)]
pub(super) struct Field<T> {
    pub(super) value: T,
    pub(super) place: Place,
}

#[derive(Debug, Clone, Default)]
pub(super) enum Place {
    #[default]
    Default,
    File(Range<usize>),
    Option(&'static str),
}

impl<'de, T: Deserialize<'de>> Deserialize<'de> for Field<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let spanned = Spanned::<T>::deserialize(deserializer)?;
        let place = Place::File(spanned.span());
        Ok(Self { value: spanned.into_inner(), place })
    }
}

impl Source {
    /// The location at the start of an error message; empty if the workload has no file.
    fn place(&self, span: Option<Range<usize>>) -> String {
        let path = self.path.display();
        match span {
            _ if self.path.as_os_str().is_empty() => String::new(),
            Some(span) => {
                let line = self.text[..span.start.min(self.text.len())].matches('\n').count() + 1;
                format!("{path}:{line}: ")
            }
            None => format!("{path}: "),
        }
    }

    /// An error in a multi-line string, the value of the field `name`. Lines count from 0.
    pub(super) fn error_in_text(
        &self,
        place: &Place,
        name: &str,
        line: usize,
        problem: impl fmt::Display,
    ) -> WorkloadError {
        let Place::File(span) = place else { return self.error(place, name, problem) };
        let opening = self.text[span.clone()].lines().next().unwrap_or_default();
        // TOML ignores a newline right after the opening quotes.
        let skipped = usize::from(matches!(opening, "\"\"\"" | "'''"));
        let lines = self.text[span.start..].split_inclusive('\n').take(line + skipped);
        let start = span.start + lines.map(str::len).sum::<usize>();
        self.error(&Place::File(start..span.end.max(start)), name, problem)
    }

    /// An error that no single field is to blame for.
    pub(super) fn problem(&self, problem: String) -> WorkloadError {
        WorkloadError { place: self.place(None), problem }
    }

    /// The name of the file without its extension.
    pub(super) fn name(&self) -> String {
        self.path.file_stem().map_or_default(|name| name.to_string_lossy().into_owned())
    }

    /// An error in the field `name`.
    pub(super) fn error(
        &self,
        place: &Place,
        name: &str,
        problem: impl fmt::Display,
    ) -> WorkloadError {
        let is_option = matches!(place, Place::Option(_));
        let field = if is_option { String::new() } else { format!("field `{name}`: ") };
        WorkloadError { place: self.at(place) + &field, problem: problem.to_string() }
    }

    fn at(&self, place: &Place) -> String {
        match place {
            Place::Option(option) => format!("{option}: "),
            Place::File(span) => self.place(Some(span.clone())),
            Place::Default => self.place(None),
        }
    }
}

/// A table of a workload file: its fields by name.
type Table = BTreeMap<String, Field<toml::Value>>;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct RawWorkload {
    /// Of the format. The text has already been migrated.
    #[serde(rename = "version")]
    _version: Option<std::num::NonZeroU32>,
    name: Option<Field<toml::Value>>,
    about: Option<Field<toml::Value>>,
    expect: Option<Field<toml::Value>>,
    script: Option<Field<toml::Value>>,
    runbook: Option<Field<toml::Value>>,
    seed: Option<Field<toml::Value>>,
    like: Option<LikeTable>,
    other_faults: Option<Field<toml::Value>>,
    #[serde(default)]
    require: Wanted,
    /// What the user states about the clients in a repository. Only a gate on its files reads that.
    #[serde(rename = "levels")]
    _levels: Option<toml::Table>,
    /// What a campaign has recorded about a finding. It has no effect on a run.
    #[serde(rename = "finding")]
    _finding: Option<toml::Table>,
    #[serde(default)]
    system: Table,
    #[serde(default)]
    server: Table,
    #[serde(default)]
    sql: Table,
    #[serde(default)]
    maelstrom: Table,
    #[serde(default)]
    http: Table,
    #[serde(default)]
    cluster: Table,
    #[serde(default)]
    clients: Table,
    #[serde(default)]
    network: Table,
    #[serde(default)]
    disk: Table,
    #[serde(default)]
    schedule: Table,
    #[serde(default)]
    nemesis: Vec<RawFault>,
}

/// The number of nodes, or their names.
#[derive(Debug, Clone)]
pub(super) enum Nodes {
    Count(i64),
    Names(Vec<String>),
}

impl<'de> Deserialize<'de> for Nodes {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match toml::Value::deserialize(deserializer)? {
            toml::Value::Integer(count) => Ok(Self::Count(count)),
            toml::Value::Array(items) => {
                let name = |item: toml::Value| item.as_str().map(str::to_owned);
                let names: Option<Vec<String>> = items.into_iter().map(name).collect();
                names.map(Self::Names).ok_or_else(|| {
                    D::Error::custom("found a node name that is not a string; expected a string")
                })
            }
            other => Err(D::Error::custom(format!(
                "found {}; expected the number of nodes, or a list of names",
                other.type_str()
            ))),
        }
    }
}

/// Nothing but the links of a workload, so that errors name the places of their fields.
#[derive(Deserialize)]
struct Linked {
    network: Links,
}

#[derive(Deserialize)]
struct Links {
    links: Vec<RawLink>,
}

#[derive(Debug, Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct RawLink {
    pub(super) from: Field<String>,
    pub(super) to: Field<String>,
    pub(super) latency: Latency,
}

#[derive(Debug, Clone)]
pub(super) struct RawFault {
    pub(super) fault: Field<String>,
    /// The other fields, which depend on the fault.
    pub(super) fields: BTreeMap<String, Field<toml::Value>>,
}

impl RawFault {
    fn of_option(name: String) -> Self {
        Self::new(Field { value: name, place: Place::Option("--nemesis") }, BTreeMap::new())
    }

    /// A power failure is a crash that also loses unsynced data.
    fn new(mut fault: Field<String>, mut fields: BTreeMap<String, Field<toml::Value>>) -> Self {
        if fault.value.eq_ignore_ascii_case("power-failure") {
            FaultKind::CRASH.name.clone_into(&mut fault.value);
            let flag = Field { value: true.into(), place: fault.place.clone() };
            fields.entry("lose_unsynced".to_owned()).or_insert(flag);
        }
        Self { fault, fields }
    }
}

impl<'de> Deserialize<'de> for RawFault {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut fields = BTreeMap::<String, Field<toml::Value>>::deserialize(deserializer)?;
        let fault = fields.remove("fault").ok_or_else(|| D::Error::missing_field("fault"))?;
        let value = fault.value.try_into().map_err(D::Error::custom)?;
        Ok(Self::new(Field { value, place: fault.place }, fields))
    }
}

/// A duration in text form, such as `"20ms"`.
#[derive(Debug, Clone, Copy)]
pub(super) struct Duration(pub(super) Nanos);

impl<'de> Deserialize<'de> for Duration {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let text = String::deserialize(deserializer)?;
        parse_duration(&text).map(Self).map_err(D::Error::custom)
    }
}
