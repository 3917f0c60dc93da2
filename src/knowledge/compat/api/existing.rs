//! The released views of a cluster that already runs, and of its test data.

use std::collections::BTreeMap;
use std::io;
use std::sync::Arc;

use quorate_harness::compat::api::nemesis::FaultSchedule;
use quorate_harness::protocol::NodeId;

use super::foreign::row_of;
use super::setup::{OfRun, Setup};
use super::system::{System, SystemWithModes, view};
use crate::cluster::endpoint::{Login, TlsFiles};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::{Discovered, Stored, View};
use crate::databases::live::{
    self as inner, Address, Cluster, Dialect, Modes, Pending, Statements,
};

/// A cluster that already runs.
#[derive(Debug, Clone)]
pub struct Existing {
    /// The system.
    pub system: &'static dyn System,
    /// The URL that names the system, its nodes, and perhaps a user, but not the password.
    pub url: String,
    /// The user and the password, if it requires them.
    pub login: Option<Login>,
    /// The files for TLS, if it requires that.
    pub tls: Option<TlsFiles>,
    /// The nodes.
    pub nodes: Vec<Address>,
    /// SQL statements that replace those of Quorate.
    pub statements: Statements,
    /// The shell commands that begin and end faults, by name.
    pub commands: BTreeMap<&'static str, String>,
}

impl PartialEq for Existing {
    fn eq(&self, other: &Self) -> bool {
        (&self.url, &self.tls, &self.statements, &self.commands)
            == (&other.url, &other.tls, &other.statements, &other.commands)
    }
}

impl Existing {
    /// Parses a URL such as `etcd://user:password@10.0.0.1,10.0.0.2,10.0.0.3:2379`. A node can have a name of its own, as
    /// in `redis://redis1=localhost:6379`. The password can also be in the variable [`PASSWORD`](inner::PASSWORD), or in the file that
    /// [`PASSWORD_FILE`](inner::PASSWORD_FILE) names. The error says what would be right.
    pub fn parse(url: &str) -> Result<Self, String> {
        inner::Existing::parse(url).map(|existing| Self::of(existing, OfRun::default()))
    }

    /// Checks that there are commands for a fault. The error says what is missing.
    pub fn check(&self, fault: &FaultSchedule) -> Result<(), String> {
        self.to_inner().check(&fault.to_inner())
    }

    #[doc(hidden)]
    pub fn of(existing: inner::Existing, of_run: OfRun) -> Self {
        let system = SystemWithModes::of(&existing.real, of_run).system;
        Self::with_system(existing, system)
    }

    pub(super) fn with_system(existing: inner::Existing, system: &'static dyn System) -> Self {
        let inner::Existing { url, login, tls, nodes, statements, commands, .. } = existing;
        Self { system, url, login, tls, nodes, statements, commands }
    }

    #[doc(hidden)]
    pub fn to_inner(&self) -> inner::Existing {
        self.clone().into_inner()
    }

    pub(super) fn into_inner(self) -> inner::Existing {
        let system = self.system;
        self.in_modes(SystemWithModes { system, modes: row_of(system).default_modes() })
    }

    /// Both have a system. If a program has only discovered the cluster of `self`, that system knows more.
    #[doc(hidden)]
    pub fn in_modes(self, choice: SystemWithModes) -> inner::Existing {
        let Self { system, url, login, tls, nodes, statements, commands } = self;
        let is_newer =
            system.setup().discovered.is_some() && choice.system.setup().discovered.is_none();
        let system = if is_newer { system } else { choice.system };
        inner::Existing {
            real: SystemWithModes { system, ..choice }.to_inner(),
            url,
            login,
            tls,
            nodes,
            statements,
            commands,
        }
    }
}

/// How a cluster of a system is reached and discovered, and how the registers of a test stay apart from its other data.
pub trait TestData: Sync {
    /// The port of clients, unless the URL has another one.
    fn port(&self) -> u16;

    /// What its URLs may have.
    fn dialect(&self) -> &'static Dialect {
        &Dialect::PLAIN
    }

    /// The other systems that such a URL may lead to, which [`View::variant`] names.
    fn variants(&self) -> &'static [&'static dyn System] {
        &[]
    }

    /// What a node reports about itself and its cluster. Changes nothing, and asks no other node. What the user may not
    /// read becomes a note. The kinds of errors `PermissionDenied`, `Unsupported`, `InvalidInput` and `InvalidData`
    /// mean that asking again cannot help.
    fn describe(&self, _cluster: &Arc<Cluster>, _node: NodeId) -> Pending<io::Result<View>> {
        Box::pin(std::future::ready(Ok(View::default())))
    }

    /// Completes the merged view with what only the views of all nodes show. An error refuses the cluster.
    fn conclude(&self, _discovered: &mut Discovered) -> Result<(), String> {
        Ok(())
    }

    /// What contains the registers, such as "keyspace `quorate`".
    fn home(&self) -> &'static str;

    /// Whether it exists. These requests go to one node, and fail if only another one can carry them out.
    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>>;

    /// Creates it. By default, writing a register does.
    fn create(&self, _cluster: &Arc<Cluster>, _node: NodeId) -> Pending<Result<(), String>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// How it is replicated, as a phrase from what the cluster reports; `None` if every member has all data. Fails unless
    /// that is what the run assumes.
    fn replication(
        &self,
        _cluster: &Arc<Cluster>,
        _node: NodeId,
    ) -> Pending<Result<Option<String>, String>> {
        Box::pin(std::future::ready(Ok(None)))
    }

    /// Its replicas and settings as `quorate explain` takes them, if plain reads and writes of registers have the guarantee
    /// of that rule whatever the clocks of the nodes say.
    fn dataset(&self, _modes: Modes, _setup: &Setup, _nodes: usize) -> Option<Stored> {
        None
    }

    /// The number of its replicas, such as `3` or `dc1=3,dc2=3`; `None` for one on each node.
    fn replicas(&self, _setup: &Setup, _nodes: usize) -> Option<String> {
        None
    }

    /// Whether even a node that is only killed loses acknowledged writes, as [`System::unsynced_in`] explains.
    fn is_buffered(&self, _modes: Modes, _setup: &Setup) -> bool {
        false
    }

    /// Removes it.
    fn remove(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>>;
}

/// Implements the methods that are the same in both traits, by those of the other trait.
macro_rules! forward_test_data {
    () => {
        fn port(&self) -> u16 {
            self.0.port()
        }
        fn dialect(&self) -> &'static Dialect {
            self.0.dialect()
        }
        fn describe(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<io::Result<View>> {
            self.0.describe(cluster, node)
        }
        fn conclude(&self, discovered: &mut Discovered) -> Result<(), String> {
            self.0.conclude(discovered)
        }
        fn home(&self) -> &'static str {
            self.0.home()
        }
        fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
            self.0.exists(cluster, node)
        }
        fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
            self.0.create(cluster, node)
        }
        fn replication(
            &self,
            cluster: &Arc<Cluster>,
            node: NodeId,
        ) -> Pending<Result<Option<String>, String>> {
            self.0.replication(cluster, node)
        }
    };
}

pub(super) struct TestDataView(pub(super) &'static dyn inner::TestData);

impl TestData for TestDataView {
    forward_test_data!();

    fn remove(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        self.0.remove(cluster, node, &inner::Removed::default())
    }

    fn variants(&self) -> &'static [&'static dyn System] {
        Vec::leak(self.0.variants().into_iter().map(|row| view(row, None)).collect())
    }

    fn dataset(&self, modes: Modes, setup: &Setup, nodes: usize) -> Option<Stored> {
        self.0.dataset(modes, &setup.to_spec(), nodes)
    }

    fn replicas(&self, setup: &Setup, nodes: usize) -> Option<String> {
        self.0.replicas(&setup.to_spec(), nodes)
    }

    fn is_buffered(&self, modes: Modes, setup: &Setup) -> bool {
        self.0.is_buffered(modes, &setup.to_spec())
    }
}

pub(super) struct ForeignTestData(pub(super) &'static dyn TestData);

impl inner::TestData for ForeignTestData {
    forward_test_data!();

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        _: &inner::Removed,
    ) -> Pending<Result<(), String>> {
        self.0.remove(cluster, node)
    }

    /// The public trait has no marks, so its implementation decides what is its own.
    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        self.0.exists(cluster, node)
    }

    fn variants(&self) -> Vec<&'static inner::System> {
        self.0.variants().iter().copied().map(row_of).collect()
    }

    fn dataset(&self, modes: Modes, spec: &ClusterSpec, nodes: usize) -> Option<Stored> {
        self.0.dataset(modes, &Setup::of(spec), nodes)
    }

    fn replicas(&self, spec: &ClusterSpec, nodes: usize) -> Option<String> {
        self.0.replicas(&Setup::of(spec), nodes)
    }

    fn is_buffered(&self, modes: Modes, spec: &ClusterSpec) -> bool {
        self.0.is_buffered(modes, &Setup::of(spec))
    }
}
