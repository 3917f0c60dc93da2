//! Real systems: how to find, start and query each, and what it guarantees.
//!
//! A [`Driver`] only describes the programs of a node. A world starts them, kills them and cuts their links.
//!
//! The system's table of [errors](SystemInfo::errors) decides whether an error means fail or info. An error that is not in
//! the table has an unknown outcome: info.

pub mod capabilities;
mod client;
mod commands;
mod connections;
mod environment;
pub(crate) mod hadoop;
pub mod internals;
pub(crate) mod modes;
pub(crate) mod padding;
pub(crate) mod row;
pub mod running;
pub(crate) mod scram;
pub mod session;
pub mod sql;
pub(crate) mod started;
pub mod tuning;

pub mod facts;
mod load;
pub mod read_back;
mod real;
mod removed;
pub mod room;
mod statements;
pub mod url;

pub use super::driver::row::Driver;
use std::io;
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::pin::Pin;
use std::process::Command;
use std::sync::{Arc, LazyLock};

use quorate_harness::protocol::NodeId;

use crate::cluster::endpoint::{Access, Endpoint};
use crate::cluster::spec::ClusterSpec;
use crate::install::release::Build;
pub use client::AnyClient;
pub use commands::{COMMAND_SETS, CommandSet};
pub use connections::FreeConnections;
pub(crate) use environment::Variable;
pub use facts::{IsolationMode, Mode, Program, Setting, SystemInfo};
pub use load::{KeyReplicas, Shards, UnderLoad, VALUE_SIZE_MAX};
pub use real::RealCluster;
pub use removed::Removed;
pub use room::Volume;
pub(crate) use running::MARK_KEY;
pub use running::{
    ADDRESS, Address, COMMANDS, DELETE, EXISTS, Existing, MARK, PASSWORD, PASSWORD_FILE, QUERIES,
    READY, TestData, VERIFY, commands_of, is_numbered,
};
pub use statements::{STATEMENTS, Statements};
pub use url::{Dialect, HOSTNAME, MEMBERS, Url, UrlOption};

/// Finds a system by name, in any letter case.
pub fn named(name: &str) -> Option<&'static Driver> {
    Driver::startable().find(|system| system.facts().name.eq_ignore_ascii_case(name))
}

/// A boxed future.
pub type Pending<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// How a fault can lose acknowledged writes.
#[derive(Debug, Clone, Copy)]
pub struct DataLossHazard {
    /// The reason, in a sentence.
    pub reason: &'static str,
    /// The change that prevents it; empty if there is none.
    pub remedy: &'static str,
    /// The documentation.
    pub source: &'static str,
}

impl DataLossHazard {
    pub(crate) fn of_single_replica(replicas: &[(String, u16)]) -> Option<Self> {
        let hazard = Self { reason: "The data has one replica.", remedy: "rf = 3", source: "" };
        matches!(replicas, [(_, 1)]).then_some(hazard)
    }
}

/// How a node starts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Start {
    /// For the first time, together with the whole cluster.
    First,
    /// With the data on its disk.
    Again,
    /// With an empty disk, into a cluster that knows the node.
    Wiped,
}

/// The role that a node reports.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Role {
    /// The node believes that it is the leader.
    Leader,
    /// Another node is the leader.
    Follower,
}

/// A program of a node.
#[derive(Debug)]
pub struct Service {
    /// The name of its log file, the same for all nodes.
    pub name: &'static str,
    /// The command that starts it. The world sets its standard streams and namespaces, and by default its working
    /// directory.
    pub command: Command,
}

/// The modes in which clients read and write, by name.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Modes {
    /// The read mode.
    pub read: &'static str,
    /// The write mode.
    pub write: &'static str,
    /// The isolation level; `None` if clients use no transactions.
    pub isolation: Option<&'static IsolationMode>,
}

/// The properties of a cluster that a system needs to know.
#[derive(Debug, Clone)]
pub struct Cluster {
    /// The modes in which clients read and write.
    pub modes: Modes,
    /// The nodes.
    pub nodes: Vec<Member>,
    /// SQL statements that replace those of the system.
    pub statements: Statements,
}

/// One node of a cluster.
#[derive(Debug, Clone)]
pub struct Member {
    /// The name of the node and its host.
    pub name: String,
    /// The IPv4 address of the host; unspecified if it has none. See [`Member::address`].
    pub ip: Ipv4Addr,
    /// The absolute path of its directory; empty if the node is not started here.
    pub dir: PathBuf,
    /// The port of clients, if it is not the usual one.
    pub port: Option<u16>,
    /// What its servers require of clients.
    pub access: Arc<Access>,
}

impl Cluster {
    /// The ids of all nodes.
    pub fn ids(&self) -> impl Iterator<Item = NodeId> + use<> {
        0..self.nodes.len() as NodeId
    }

    /// The node with this id.
    pub fn node(&self, id: NodeId) -> &Member {
        &self.nodes[usize::from(id)]
    }

    /// Its description. A cluster that a user of the library has put together has the defaults.
    pub fn spec(&self) -> &Arc<ClusterSpec> {
        static DEFAULT: LazyLock<Arc<ClusterSpec>> = LazyLock::new(Arc::default);
        self.nodes.first().and_then(|node| node.access.spec.as_ref()).unwrap_or(&DEFAULT)
    }

    /// The program to run in place of a usual one of this system, which is the same unless the spec selects a build.
    pub(crate) fn program(&self, facts: &SystemInfo, usual: impl AsRef<Path>) -> PathBuf {
        let build = Build::of(facts, self.spec()).ok().flatten();
        let own = build.and_then(|build| build.program(facts.name, usual.as_ref()));
        own.unwrap_or_else(|| usual.as_ref().to_owned())
    }

    /// The folder with the programs or archives of the build that the spec selects; `None` for the usual ones.
    pub(crate) fn build(&self, facts: &SystemInfo) -> Option<PathBuf> {
        Some(Build::of(facts, self.spec()).ok()??.folder().to_owned())
    }

    /// The size of the smallest majority.
    pub(crate) fn majority(&self) -> usize {
        self.nodes.len() / 2 + 1
    }
}

impl Member {
    /// The name of the hosts file of a cluster that Quorate starts. It is beside the directories of the nodes.
    pub const HOSTS: &str = "hosts";

    /// The IP address of the host, in either version.
    pub fn address(&self) -> IpAddr {
        self.access.moved_to().or(self.access.ipv6.map(IpAddr::from)).unwrap_or(self.ip.into())
    }

    /// The address of a port on this node. For a node that is not started here, only the port of clients is known.
    pub fn at(&self, port: u16) -> SocketAddr {
        let port = self.port.unwrap_or(port);
        let port = self
            .access
            .spec
            .as_ref()
            .map_or(port, |spec| spec.site.published.follow(&self.name, port));
        (self.address(), port).into()
    }

    /// The server at a port, with the access that it requires.
    pub fn endpoint(&self, port: u16) -> Endpoint {
        Endpoint { address: self.at(port), access: Arc::clone(&self.access) }
    }

    /// The path of a file in the node's directory.
    pub(crate) fn file(&self, name: &str) -> PathBuf {
        self.dir.join(name)
    }

    /// Writes a file in the node's directory, and returns its path.
    pub(crate) fn write(&self, name: &str, text: &str) -> io::Result<PathBuf> {
        let path = self.file(name);
        path.parent().map_or(Ok(()), std::fs::create_dir_all)?;
        std::fs::write(&path, text)?;
        Ok(path)
    }
}
