//! The row for a [`System`] that a user of the library has written.

use std::io;
use std::sync::{Arc, Mutex, PoisonError};

use quorate_harness::promise::Promise;
use quorate_harness::protocol::NodeId;

use super::existing::ForeignTestData;
use super::setup::Setup;
use super::system::System;
use crate::cluster::spec::ClusterSpec;
use crate::databases::live::capabilities::{
    Admission, Clients, Done, Facts, Guarantees, Health, Lifecycle,
};
use crate::databases::live::{
    self as inner, AnyClient, Cluster, DataLossHazard, IsolationMode, Modes, Pending, Role,
    Service, Setting, Start, SystemInfo,
};

struct Foreign(&'static dyn System);

/// The row of any system. A system with the name of a built-in one also has what the released trait cannot say, such as
/// its maintenance.
pub(super) fn row_of(system: &'static dyn System) -> &'static inner::System {
    static ROWS: Mutex<Vec<(&dyn System, &inner::System)>> = Mutex::new(Vec::new());
    let rows = || ROWS.lock().unwrap_or_else(PoisonError::into_inner);
    let known =
        || rows().iter().find(|(other, _)| std::ptr::eq(*other, system)).map(|(_, row)| *row);
    if let Some(row) = system.quorate_row().0.or_else(known) {
        return row;
    }
    let foreign: &Foreign = Box::leak(Box::new(Foreign(system)));
    let unknown = inner::System { failover: |_| None, ..inner::System::new(foreign) };
    let row = Box::leak(Box::new(inner::System {
        db: foreign,
        lifecycle: Some(foreign),
        admission: Some(foreign),
        test_data: system.test_data().map(|data| &*Box::leak(Box::new(ForeignTestData(data))) as _),
        ..*foreign.built_in().unwrap_or(&unknown)
    }));
    rows().push((system, row));
    row
}

impl Foreign {
    fn built_in(&self) -> Option<&'static inner::System> {
        inner::System::called(self.facts().name)
    }
}

impl Facts for Foreign {
    fn facts(&self) -> &SystemInfo {
        self.0.facts()
    }

    fn settings(&self) -> &'static [Setting] {
        self.0.settings()
    }

    fn isolations(&self) -> &'static [IsolationMode] {
        self.0.isolations()
    }

    fn clock_skew_unsupported(&self) -> Option<&'static str> {
        self.0.clock_skew_unsupported()
    }

    fn check(&self, modes: Modes, spec: &ClusterSpec, nodes: usize) -> Result<(), String> {
        self.0.check(modes, &Setup::of(spec), nodes)
    }
}

impl Guarantees for Foreign {
    fn promise(&self, modes: Modes, spec: &ClusterSpec) -> Promise {
        self.0.promise_in(modes, &Setup::of(spec))
    }

    fn unsynced(&self, modes: Modes, spec: &ClusterSpec) -> Option<DataLossHazard> {
        self.0.unsynced_in(modes, &Setup::of(spec))
    }

    fn disk_loss_hazard(&self, modes: Modes, spec: &ClusterSpec) -> Option<DataLossHazard> {
        self.0.disk_loss_hazard_in(modes, &Setup::of(spec))
    }

    fn needs_repair(&self, modes: Modes) -> Option<&'static str> {
        self.0.needs_repair(modes)
    }
}

impl Health for Foreign {
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        self.0.health(cluster, node)
    }
}

impl Clients for Foreign {
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        self.0.client(cluster)
    }
}

impl Lifecycle for Foreign {
    fn services(&self, cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Vec<Service>> {
        self.0.services(cluster, node, start)
    }

    fn ready(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        self.0.ready(cluster, node)
    }

    fn prepare(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        self.0.prepare(cluster)
    }
}

impl Admission for Foreign {
    fn dismiss(&self, cluster: &Arc<Cluster>, node: NodeId) -> Option<Done> {
        self.built_in()?.admission?.dismiss(cluster, node)
    }

    fn admit(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        start: Start,
    ) -> Pending<Result<(), String>> {
        self.0.admit(cluster, node, start)
    }
}
