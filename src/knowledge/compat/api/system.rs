//! [`System`], the released view of a system's row together with the description of its cluster.

use std::sync::Arc;
use std::{fmt, io};

use quorate_harness::promise::{Condition, Hazards, Promise};
use quorate_harness::protocol::NodeId;

use super::existing::{TestData, TestDataView};
use super::foreign::row_of;
use super::setup::{OfRun, Setup};
use crate::databases::live::{
    self as inner, AnyClient, BuildError, Cluster, DataLossHazard, Found, IsolationMode, Modes,
    Pending, RealCluster, Role, Service, Setting, Start, SystemInfo,
};
use crate::databases::settings::{Assumption, DatabaseConfig};

/// A system whose clusters can run on this machine.
pub trait System: fmt::Debug + Sync {
    /// Static facts about the system.
    fn facts(&self) -> &'static SystemInfo;

    /// Its setup; the usual one unless it is [`configured`].
    fn setup(&self) -> &'static Setup {
        Setup::usual()
    }

    /// The settings that a user can choose besides the modes.
    fn settings(&self) -> &'static [Setting] {
        &[]
    }

    /// Checks that these modes can be tested on so many nodes with this setup. The error says what would be right. A
    /// cluster that already runs is checked before and after it is discovered.
    fn check(&self, _modes: Modes, _setup: &Setup, _nodes: usize) -> Result<(), String> {
        Ok(())
    }

    /// Why the clocks of its nodes cannot be skewed; `None` if libfaketime works.
    fn clock_skew_unsupported(&self) -> Option<&'static str> {
        None
    }

    /// What the system guarantees in these modes.
    fn promise(&self, modes: Modes) -> Promise;

    /// The same with a setup, which has the settings of the user and those that the cluster reports.
    fn promise_in(&self, modes: Modes, _setup: &Setup) -> Promise {
        self.promise(modes)
    }

    /// Why a power failure loses acknowledged writes; `None` if they are synced before they are acknowledged.
    fn unsynced(&self, _modes: Modes) -> Option<DataLossHazard> {
        None
    }

    /// The same with a setup.
    fn unsynced_in(&self, modes: Modes, _setup: &Setup) -> Option<DataLossHazard> {
        self.unsynced(modes)
    }

    /// Why acknowledged writes can be lost with the disk of a single node; `None` if they cannot.
    fn disk_loss_hazard(&self, _modes: Modes) -> Option<DataLossHazard> {
        None
    }

    /// The same with a setup.
    fn disk_loss_hazard_in(&self, modes: Modes, setup: &Setup) -> Option<DataLossHazard> {
        self.disk_loss_hazard(modes).or(DataLossHazard::of_single_replica(&setup.replicas))
    }

    /// Why its replicas may disagree until an operator repairs them; `None` if they converge by themselves.
    fn needs_repair(&self, _modes: Modes) -> Option<&'static str> {
        None
    }

    /// The programs of a node, in the order in which they must start. The node's directory exists and is empty, unless
    /// `start` says otherwise. All paths in the commands are absolute.
    fn services(&self, cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Vec<Service>>;

    /// The role that a node reports, or why it is not healthy. Runs in the clients' network.
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>>;

    /// Whether a node is ready for clients when the whole cluster has just started.
    fn ready(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let health = self.health(cluster, node);
        Box::pin(async move { health.await.map(|_| ()) })
    }

    /// Prepares the cluster, once, after all nodes have become ready and before clients start.
    fn prepare(&self, _cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// Prepares for a node that starts for the first time, or that rejoins the cluster with an empty disk. Retried if
    /// it fails.
    fn admit(
        &self,
        _cluster: &Arc<Cluster>,
        _node: NodeId,
        _start: Start,
    ) -> Pending<Result<(), String>> {
        Box::pin(std::future::ready(Ok(())))
    }

    /// How to test a cluster that already runs; `None` if that is not supported.
    fn test_data(&self) -> Option<&'static dyn TestData> {
        None
    }

    /// The isolation levels of its transactions, the default first; empty if it has none.
    fn isolations(&self) -> &'static [IsolationMode] {
        &[]
    }

    /// Creates a client. Each request goes only to the node that it names.
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient;

    #[doc(hidden)]
    fn quorate_row(&self) -> Row {
        Row(None)
    }
}

/// The row behind a system of Quorate. Programs cannot name this type, so their own systems have none.
#[derive(Debug)]
pub struct Row(pub(super) Option<&'static inner::System>);

#[derive(Debug, Clone, Copy)]
pub struct SystemView {
    row: &'static inner::System,
    /// `None` for the usual one.
    setup: Option<&'static Setup>,
}

impl SystemView {
    /// A system with its usual setup.
    pub const fn usual(row: &'static inner::System) -> Self {
        Self { row, setup: None }
    }
}

/// The system with this setup instead of its present one. Both are kept until the program ends, since workloads and
/// clusters refer to systems by static references.
pub fn configured(system: &'static dyn System, setup: Setup) -> &'static dyn System {
    let spec = setup.to_spec();
    view(row_of(system), Some(setup.keep(spec)))
}

pub(super) fn view(
    row: &'static inner::System,
    setup: Option<&'static Setup>,
) -> &'static dyn System {
    Box::leak(Box::new(SystemView { row, setup }))
}

fn done() -> Pending<Result<(), String>> {
    Box::pin(std::future::ready(Ok(())))
}

impl System for SystemView {
    fn facts(&self) -> &'static SystemInfo {
        self.row.facts()
    }

    fn setup(&self) -> &'static Setup {
        self.setup.map_or(Setup::usual(), Setup::updated)
    }

    fn settings(&self) -> &'static [Setting] {
        self.row.db.settings()
    }

    fn check(&self, modes: Modes, setup: &Setup, nodes: usize) -> Result<(), String> {
        self.row.db.check(modes, &setup.to_spec(), nodes)
    }

    fn clock_skew_unsupported(&self) -> Option<&'static str> {
        self.row.db.clock_skew_unsupported()
    }

    fn promise(&self, modes: Modes) -> Promise {
        self.promise_in(modes, self.setup())
    }

    fn promise_in(&self, modes: Modes, setup: &Setup) -> Promise {
        self.row.db.promise(modes, &setup.to_spec())
    }

    fn unsynced(&self, modes: Modes) -> Option<DataLossHazard> {
        self.unsynced_in(modes, self.setup())
    }

    fn unsynced_in(&self, modes: Modes, setup: &Setup) -> Option<DataLossHazard> {
        self.row.db.unsynced(modes, &setup.to_spec())
    }

    fn disk_loss_hazard(&self, modes: Modes) -> Option<DataLossHazard> {
        self.disk_loss_hazard_in(modes, self.setup())
    }

    fn disk_loss_hazard_in(&self, modes: Modes, setup: &Setup) -> Option<DataLossHazard> {
        self.row.db.disk_loss_hazard(modes, &setup.to_spec())
    }

    fn needs_repair(&self, modes: Modes) -> Option<&'static str> {
        self.row.db.needs_repair(modes)
    }

    fn services(&self, cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Vec<Service>> {
        self.row.lifecycle.ok_or_else(|| self.row.cannot_start())?.services(cluster, node, start)
    }

    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        self.row.db.health(cluster, node)
    }

    fn ready(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        if let Some(lifecycle) = self.row.lifecycle {
            return lifecycle.ready(cluster, node);
        }
        let health = self.health(cluster, node);
        Box::pin(async move { health.await.map(drop) })
    }

    fn prepare(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        let Some(lifecycle) = self.row.lifecycle else { return done() };
        let (prepared, checked) = (lifecycle.prepare(cluster), lifecycle.check_read_mode(cluster));
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            prepared.await?;
            checked.await.map_err(|missing| {
                let _ = cluster.spec().observed.missing_read_mode.set(missing.mode);
                missing.to_string()
            })
        })
    }

    fn admit(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        start: Start,
    ) -> Pending<Result<(), String>> {
        self.row.admission.map_or_else(done, |admission| admission.admit(cluster, node, start))
    }

    fn test_data(&self) -> Option<&'static dyn TestData> {
        Some(Box::leak(Box::new(TestDataView(self.row.test_data?))))
    }

    fn isolations(&self) -> &'static [IsolationMode] {
        self.row.db.isolations()
    }

    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        self.row.db.client(cluster)
    }

    fn quorate_row(&self) -> Row {
        Row(Some(self.row))
    }
}

/// A system and the modes in which it is used.
#[derive(Debug, Clone, Copy)]
pub struct SystemWithModes {
    /// The system.
    pub system: &'static dyn System,
    /// The modes.
    pub modes: Modes,
}

impl PartialEq for SystemWithModes {
    fn eq(&self, other: &Self) -> bool {
        self.system.facts().name == other.system.facts().name
            && self.modes == other.modes
            && self.system.setup() == other.system.setup()
    }
}

/// Formats the system with its modes, except where there is only one.
impl fmt::Display for SystemWithModes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_inner().fmt(f)
    }
}

impl SystemWithModes {
    /// What the system guarantees in these modes despite these hazards.
    pub fn promise(&self, hazards: Hazards) -> Promise {
        self.to_inner().promise(hazards)
    }

    /// The installed version.
    pub fn find(&self) -> Result<Found, BuildError> {
        self.to_inner().find()
    }

    /// The settings that `quorate explain` takes for three such nodes; `None` if it has none for these modes.
    pub fn database_config(&self) -> Option<DatabaseConfig> {
        self.to_inner().database_config()
    }

    /// The strongest guarantee that the system documents or its settings allow, and the assumption on which the one
    /// differs from the other; `None` if they are the same.
    pub fn conditional_guarantee(&self) -> Option<(Condition, Assumption)> {
        self.to_inner().conditional_guarantee()
    }

    pub(super) fn of(real: &RealCluster, of_run: OfRun) -> Self {
        let mut setup = Setup::of(&real.spec);
        setup.of_run = of_run;
        Self {
            system: view(real.system, Some(setup.keep(Arc::clone(&real.spec)))),
            modes: real.modes,
        }
    }

    #[doc(hidden)]
    pub fn to_inner(self) -> RealCluster {
        RealCluster {
            system: row_of(self.system),
            modes: self.modes,
            spec: self.system.setup().to_spec(),
        }
    }
}
