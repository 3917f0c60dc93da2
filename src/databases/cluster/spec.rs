//! The cluster of a real run. The code of a database gets it as an argument, or as `Cluster::spec`.

use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;
use std::sync::{Arc, Mutex, OnceLock};

use quorate_harness::client::{KnownError, StoreError};
use quorate_harness::promise::Condition;
use quorate_harness::protocol::Object;

use super::full::quoting_lack_of_room;
use super::own_server::{BySetting, ErrorRule, OwnServer};
use super::secrets::Secrets;
use super::site::Site;
use super::view::{Discovered, View};
use crate::topology::Node;

/// The nodes, the settings and the clients of a real cluster. `workloads/cluster_fields.rs` reads and writes them.
#[derive(Debug, Clone, Default)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub struct ClusterSpec {
    /// The nodes of the run, in order; empty if neither regions nor roles are known.
    pub nodes: Vec<Node>,
    /// The number of replicas of the test data by region, where an empty name stands for all; empty for the default.
    pub replicas: Vec<(String, u16)>,
    /// The settings that the code of the database interprets, by their names in the system.
    pub settings: BTreeMap<String, String>,
    /// The settings that are passed to the servers as they are.
    pub server_settings: BTreeMap<String, String>,
    /// Whether the latencies of the workload's links are added to the real ones.
    pub delays_links: bool,
    /// Whether members leave and join, for which some servers must be configured.
    pub changes_members: bool,
    /// Whether Quorate repairs or moves data, for which the servers must accept the commands of an operator.
    pub has_operator: bool,
    pub programs: Programs,
    pub tuning: Tuning,
    pub clients: ClientOptions,
    /// The description of a server of the user; `None` for a built-in system.
    pub server: Option<Arc<OwnServer>>,
    /// The guarantee that the user declares for a system that Quorate does not know.
    pub promised: Option<Condition>,
    pub site: Site,
    pub secrets: Secrets,
    /// Whether no test data will be created, so that discovery must not even try the right to do so.
    pub is_read_only: bool,
    /// Whether another process creates and removes the test data.
    pub is_guest: bool,
    /// Whether a load may fill a cluster that already runs, or make it evict.
    pub allows_full: bool,
    /// What a cluster that already runs has reported.
    pub discovered: Option<Discovered>,
    pub observed: Observed,
}

/// How far the nodes and the test data are from the defaults of their vendor.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Tuning {
    #[default]
    Tests,
    /// For a benchmark in which a node fails.
    QuickFailovers,
    VendorDefaults,
}

/// The programs that Quorate starts instead of the installed ones.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Programs {
    /// The program of the server, or a folder with the programs.
    pub path: Option<PathBuf>,
    /// A release such as `etcd@3.7`.
    pub release: Option<String>,
    /// The release that nodes run once they have been upgraded.
    pub upgrade_to: Option<String>,
}

/// How clients talk to the nodes, besides their modes.
#[derive(Debug, Clone, Default, PartialEq)]
#[expect(clippy::struct_excessive_bools, reason = "they are independent of each other")]
pub struct ClientOptions {
    /// Whether clients are timed, so that they must send nothing but their operations.
    pub is_timed: bool,
    /// Whether the clients of a node share a connection.
    pub is_multiplexed: bool,
    pub has_deletes: bool,
    /// What the templates or the program of the user operate on.
    pub object: Object,
    /// The objects that the user offers by name, each with its promise.
    pub objects: Vec<(Object, BySetting<Condition>)>,
    /// Whether those are all, and registers are not among them.
    pub lacks_registers: bool,
    /// The operations that these offer besides reads and writes.
    pub operations: BTreeSet<&'static str>,
    /// The size of a value in bytes; 0 for a bare number.
    pub value_size: usize,
    /// The number of further keys that each write sets in the same request.
    pub extra_keys: usize,
    /// The shell command of a program that replaces Quorate's client.
    pub program: Option<String>,
    /// The SQL statements for a server of the user, by the names of their fields.
    pub statements: BTreeMap<&'static str, String>,
    /// The errors that the user has classified; the first match counts.
    pub error_rules: Vec<ErrorRule>,
}

/// What the cluster has shown when it was started.
#[derive(Debug, Clone, Default)]
pub struct Observed {
    /// The version of the programs.
    pub version: OnceLock<String>,
    /// How the test data is replicated.
    pub replication: OnceLock<String>,
    /// The number of earlier runs on the same nodes. Each run has a table of its own.
    pub earlier_runs: u32,
    /// The read mode that was asked for, if its version lacks that.
    pub missing_read_mode: OnceLock<&'static str>,
    /// Whether its version has all the settings that were asked for.
    pub has_all_settings: OnceLock<bool>,
    /// How test data that a client has created differs from its settings.
    pub mismatch: OnceLock<String>,
    /// The settings that its nodes could not confirm, each with the reason.
    pub unconfirmed_settings: OnceLock<Vec<String>>,
    /// Set if it answers the read of a missing key with an error.
    pub fails_on_missing_keys: OnceLock<()>,
    /// Set once a node has sent a client to another one.
    pub was_redirected: OnceLock<()>,
    /// The text of the last error that a node has sent to a client, if the client keeps texts.
    pub last_error: Arc<Mutex<String>>,
}

/// Clusters are equal if they were given and discovered alike, however they are reached and whatever their runs have shown.
impl PartialEq for ClusterSpec {
    fn eq(&self, other: &Self) -> bool {
        let Self {
            nodes,
            replicas,
            settings,
            server_settings,
            delays_links,
            programs,
            clients,
            server,
            promised,
            discovered,
            tuning: _,
            changes_members: _,
            has_operator: _,
            site: _,
            secrets: _,
            is_read_only: _,
            is_guest: _,
            allows_full: _,
            observed: _,
        } = self;
        (nodes, replicas, discovered) == (&other.nodes, &other.replicas, &other.discovered)
            && (settings, server_settings) == (&other.settings, &other.server_settings)
            && (delays_links, programs, clients)
                == (&other.delays_links, &other.programs, &other.clients)
            && (server, promised) == (&other.server, &other.promised)
    }
}

impl ClientOptions {
    pub fn offers(&self, operation: &str) -> bool {
        self.operations.contains(operation)
    }
}

impl ClusterSpec {
    /// Whether a read of a register may return several values.
    pub fn keeps_siblings(&self) -> bool {
        let quorums = self.server.as_ref().and_then(|server| server.quorums.as_ref());
        self.clients.object == Object::Register
            && quorums.is_some_and(|quorums| {
                quorums.versions.of(&self.settings) == super::own_server::Versions::VectorClocks
            })
    }

    pub fn fails_on_missing_keys(&self) -> bool {
        self.observed.fails_on_missing_keys.get().is_some()
    }

    /// The guarantee that the user declares with the current settings. Quorums have the last word.
    pub(crate) fn declared(&self) -> Condition {
        let by_setting = self
            .server
            .as_ref()
            .and_then(|server| Some(server.promise.as_ref()?.of(&self.settings)));
        self.stated(Object::Register)
            .or(by_setting)
            .or(self.promised)
            .unwrap_or(Condition::Linearizable)
    }

    /// The promise that `objects` has for an object with the current settings.
    pub fn stated(&self, object: Object) -> Option<Condition> {
        let (_, promise) = self.clients.objects.iter().find(|(own, _)| *own == object)?;
        Some(promise.of(&self.settings))
    }

    /// The objects that the user has declared with their models.
    pub fn own_objects(&self) -> impl Iterator<Item = Object> {
        let all = self.clients.objects.iter().map(|(object, _)| *object);
        all.filter(|object| matches!(object, Object::Own(_)))
    }

    /// Whether one of those has an operation of this name.
    pub fn has_own_operation(&self, name: &str) -> bool {
        self.own_objects().flat_map(|object| object.kind().calls).any(|call| call.name == name)
    }

    /// The object of a run that names none.
    pub fn usual_object(&self) -> Option<Object> {
        self.clients
            .objects
            .first()
            .map(|(object, _)| *object)
            .filter(|_| self.clients.lacks_registers)
    }

    /// The settings of a server of the user, as variables.
    pub fn variables(&self) -> Vec<(&'static str, String)> {
        self.server.as_ref().map_or_default(|server| server.settings.variables(&self.settings))
    }

    /// Those that its nodes and their commands get.
    pub fn variables_of_nodes(&self) -> Vec<(&'static str, String)> {
        let mut all = self.variables();
        all.retain(|(name, _)| self.server.iter().all(|server| !server.per_request.contains(name)));
        all
    }

    /// The value of a setting of the user.
    pub fn setting(&self, name: &str) -> Option<&str> {
        self.settings.get(name).map(String::as_str)
    }

    /// Fails for what a stored run may have, but no new one: a secret whose variable is not set, or a useless pattern.
    pub fn ensure_runnable(&self) -> Result<(), String> {
        self.secrets.require()?;
        self.server.as_ref().map_or(Ok(()), |server| server.additions.check_patterns())
    }

    /// What the user says that an error with this text means, if anything.
    pub(crate) fn classified(&self, text: &str) -> Option<StoreError> {
        self.clients
            .error_rules
            .iter()
            .find(|rule| rule.pattern.matches(text))
            .map(|rule| rule.error(text, self.secrets.mask()))
    }

    /// What an error with this text means: what the user says, or else what the table of the system says. An unknown error
    /// keeps its text, and so does a refusal for lack of room.
    pub fn meaning(&self, in_table: &'static KnownError, text: &str) -> StoreError {
        let quoted = &self.secrets.mask().text(text);
        if let Ok(mut last) = self.observed.last_error.try_lock() {
            quoted.clone_into(&mut last);
        }
        self.classified(text).unwrap_or_else(|| match in_table {
            unknown if *unknown == KnownError::UNKNOWN => unknown.with_text(quoted),
            known => quoting_lack_of_room(known, quoted),
        })
    }

    /// What the cluster has reported; `None` if Quorate starts it, or has not asked yet.
    pub fn view(&self) -> Option<&View> {
        self.discovered.as_ref().map(|discovered| &discovered.merged)
    }

    /// The value that the cluster has reported for a setting.
    pub(crate) fn reported(&self, name: &str) -> Option<&str> {
        self.view()?.settings.get(name).map(String::as_str)
    }
}
