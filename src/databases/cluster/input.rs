//! What the input says about a cluster besides its nodes and datasets, and what it leaves open.

use std::collections::BTreeMap;

use super::Dataset;
use crate::topology::{Origin, Role};

/// What kind of input a deployment comes from.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// Options or TOML. The user describes the whole cluster, so it keeps its defaults.
    #[default]
    Description,
    /// Configuration files. They say how a cluster is built, but nothing about its state.
    Configuration,
    /// A cluster that runs, or what its tools have printed.
    Cluster,
}

/// Something that an answer takes for granted, although the input does not show it.
#[derive(Debug, Clone)]
pub struct Unknown {
    /// What is taken for granted, as a clause that follows "whether" or "that".
    pub assumed: String,
    /// What would settle it, as a command to the user.
    pub remedy: String,
    pub otherwise: Otherwise,
    pub blocks: Blocks,
    /// The only dataset that it concerns; empty for all.
    pub dataset: String,
    /// The line that causes it, and a hash of the value there.
    pub cause: Option<(Origin, u64)>,
    /// What it is about, where `otherwise` does not tell. Files of accepted findings store this, so it must never change.
    pub key: Option<String>,
}

/// What else may be true.
#[derive(Debug, Clone)]
pub enum Otherwise {
    /// There is no telling.
    Anything,
    /// The setting with this option has another value, wherever it is assumed.
    Setting(&'static str),
    /// Some clients use these settings, unless the user has given others.
    Set(Vec<(&'static str, &'static str)>),
    /// Some writes are transactions at this level. Only their availability counts.
    Transactions(&'static str),
    /// The number of replicas is another one, wherever it is assumed.
    Replicas,
    /// These nodes are down.
    Down(Vec<String>),
    /// One of these nodes is down, unless one is known to be.
    OneDown(Vec<String>),
    /// One of the nodes with data is the only one with this role.
    Alone(Role),
    /// One zone has most of the nodes with this role, which elect the leader.
    Electors(Role),
    /// The leader is in another place.
    Leader,
    /// The separate controllers run on the hosts of the nodes with data.
    Beside,
    /// Replicas are placed without regard to racks.
    Unspread,
    /// All clients need this dataset, too.
    Needed(Box<Dataset>),
    /// Nodes with the same address fail together.
    Together,
    /// The pods have these risks, too.
    Exposed(Vec<Risk>),
}

/// The gates that cannot pass while an unknown might decide them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Blocks {
    Every,
    /// Only requirements, since a plan has a step that makes it irrelevant.
    Requirements,
    /// None, since no input could tell, as with the settings of clients. The headline states the assumption instead.
    Nothing,
}

impl Unknown {
    pub fn new(
        assumed: impl Into<String>,
        remedy: impl Into<String>,
        otherwise: Otherwise,
    ) -> Self {
        let (assumed, remedy) = (assumed.into(), remedy.into());
        Self {
            assumed,
            remedy,
            otherwise,
            blocks: Blocks::Every,
            dataset: String::new(),
            cause: None,
            key: None,
        }
    }

    /// An unknown with which no gate passes.
    pub fn opaque(assumed: impl Into<String>, remedy: impl Into<String>) -> Self {
        Self::new(assumed, remedy, Otherwise::Anything)
    }

    /// The same, with the key under which a user can accept it in a repository.
    #[must_use]
    pub fn keyed(self, key: impl Into<String>) -> Self {
        Self { key: Some(key.into()), ..self }
    }

    /// The same, if it only qualifies the headline.
    #[must_use]
    pub fn stated(self) -> Self {
        Self { blocks: Blocks::Nothing, ..self }
    }

    /// The same, if it only matters where these risks do.
    #[must_use]
    pub fn risking(self, risks: Vec<Risk>) -> Self {
        Self { otherwise: Otherwise::Exposed(risks), ..self }
    }

    /// The same, if it concerns only one dataset.
    #[must_use]
    pub(crate) fn of(self, dataset: &str) -> Self {
        Self { dataset: dataset.to_owned(), ..self }
    }
}

/// What keeps a dataset from being served, besides the nodes that are down. Each text is a clause that names the cause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Impairment {
    /// Writes fail, and so do reads that one node cannot answer alone.
    NoLeader(String),
    NoWrites(String),
    NoService(String),
    /// A node of this region is joining but down, so writes wait for one more replica there.
    Pending {
        node: String,
        region: String,
    },
}

/// A way in which Kubernetes may take several nodes at once, or their data.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Risk {
    pub kind: RiskKind,
    pub nodes: Vec<String>,
    /// The line that allows it, or where one that prevents it belongs.
    pub origin: Origin,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RiskKind {
    OneMachine,
    /// The scheduler only puts the nodes on one machine if it finds no other.
    PreferablyApart,
    OneZone,
    /// A disruption budget lets the nodes go at once.
    Evictions,
    /// It lets none go.
    NoEvictions,
    NoBudget,
    /// A rolling update replaces the nodes at once.
    Rollout,
    /// Their data ends with their pods.
    Ephemeral,
}

/// What runs the containers of a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Platform {
    Compose,
    Kubernetes,
}

/// What a reader or discovery knows about its own input.
#[derive(Debug, Clone, Default)]
pub struct Knowledge {
    pub source: Source,
    /// What is open, besides the facts whose origin is assumed.
    pub unknowns: Vec<Unknown>,
    /// The file or the right that would tell an assumed fact, by the option of a setting, [`STATE`](Self::STATE) or
    /// [`REPLICAS`](Self::REPLICAS).
    pub remedies: BTreeMap<&'static str, String>,
    /// The host of each node whose address is known, by its name.
    pub hosts: BTreeMap<String, String>,
    /// What the system's tools call each node, by its name.
    pub ids: BTreeMap<String, String>,
    /// The nodes that stand for Sentinels whose hosts are unknown. They are named after their files.
    pub stand_ins: Vec<String>,
    /// Whether each host counts as a rack, because nodes share hosts and no racks are known.
    pub hosts_are_racks: bool,
    /// The operator or other tool through which the cluster is restarted and changed, such as Patroni.
    pub manager: Option<String>,
    /// The region of all clients, if their files name one.
    pub clients_in: Option<String>,
    pub platform: Option<Platform>,
    pub risks: Vec<Risk>,
    /// By the name of a rule, its fix in the words of an operator that hides the database's own settings.
    pub fixes: BTreeMap<&'static str, &'static str>,
}

impl Knowledge {
    pub const STATE: &'static str = "state";
    pub const REPLICAS: &'static str = "replicas";

    pub fn settled_by(&mut self, facts: &[&'static str], remedy: &str) {
        self.remedies.extend(facts.iter().map(|fact| (*fact, remedy.to_owned())));
    }

    /// Records the host of a node. Processes on loopback addresses stand for machines, so these are left out.
    pub fn locate(&mut self, node: &str, host: &str) {
        if !host.is_empty() && host != "0.0.0.0" && !is_loopback(host) {
            self.hosts.insert(node.to_owned(), host.to_ascii_lowercase());
        }
    }
}

pub fn is_loopback(host: &str) -> bool {
    host.starts_with("127.") || matches!(host, "localhost" | "::1" | "[::1]")
}

/// It does not count in comparisons, since a cluster is the same however it was described.
impl PartialEq for Knowledge {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Eq for Knowledge {}
