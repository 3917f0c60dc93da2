//! A system together with its setup.

use std::io;
use std::sync::Arc;

use super::{
    AnyClient, Cluster, DataLossHazard, IsolationMode, Modes, Pending, Role, Service, Setting,
    Start, System, SystemInfo, TestData,
};
use crate::cluster::setup::Setup;
use crate::model::promise::Promise;
use crate::model::protocol::NodeId;

#[derive(Debug)]
struct Configured {
    system: &'static dyn System,
    setup: &'static Setup,
}

/// The system with this setup instead of its present one. Both are kept until the program ends, since workloads and
/// clusters refer to systems by static references.
pub fn configured(system: &'static dyn System, setup: Setup) -> &'static dyn System {
    Box::leak(Box::new(Configured { system, setup: Box::leak(Box::new(setup)) }))
}

impl System for Configured {
    fn facts(&self) -> &'static SystemInfo {
        self.system.facts()
    }

    fn setup(&self) -> &'static Setup {
        self.setup
    }

    fn settings(&self) -> &'static [Setting] {
        self.system.settings()
    }

    fn check(&self, modes: Modes, setup: &Setup, nodes: usize) -> Result<(), String> {
        self.system.check(modes, setup, nodes)
    }

    fn clock_skew_unsupported(&self) -> Option<&'static str> {
        self.system.clock_skew_unsupported()
    }

    fn promise(&self, modes: Modes) -> Promise {
        self.system.promise_in(modes, self.setup)
    }

    fn promise_in(&self, modes: Modes, setup: &Setup) -> Promise {
        self.system.promise_in(modes, setup)
    }

    fn unsynced(&self, modes: Modes) -> Option<DataLossHazard> {
        self.system.unsynced_in(modes, self.setup)
    }

    fn unsynced_in(&self, modes: Modes, setup: &Setup) -> Option<DataLossHazard> {
        self.system.unsynced_in(modes, setup)
    }

    fn disk_loss_hazard(&self, modes: Modes) -> Option<DataLossHazard> {
        self.system.disk_loss_hazard_in(modes, self.setup)
    }

    fn disk_loss_hazard_in(&self, modes: Modes, setup: &Setup) -> Option<DataLossHazard> {
        self.system.disk_loss_hazard_in(modes, setup)
    }

    fn needs_repair(&self, modes: Modes) -> Option<&'static str> {
        self.system.needs_repair(modes)
    }

    fn services(&self, cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Vec<Service>> {
        self.system.services(cluster, node, start)
    }

    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        self.system.health(cluster, node)
    }

    fn ready(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        self.system.ready(cluster, node)
    }

    fn prepare(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        self.system.prepare(cluster)
    }

    fn admit(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        start: Start,
    ) -> Pending<Result<(), String>> {
        self.system.admit(cluster, node, start)
    }

    fn test_data(&self) -> Option<&'static dyn TestData> {
        self.system.test_data()
    }

    fn isolations(&self) -> &'static [IsolationMode] {
        self.system.isolations()
    }

    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        self.system.client(cluster)
    }
}
