//! A cluster of a real system that serves many runs, each with clients of its own in any modes.

use std::sync::Arc;
use std::thread;
use std::time::Duration;

use super::background::enter;
use super::direct::Direct;
use super::existing::ExistingNodes;
use super::filter::joined;
use super::hosts::Hosts;
use super::installed::Installed;
use super::{LiveError, LiveSettings, RunPaths, make_disks};
use crate::cluster::endpoint::Access;
use crate::databases::live::{Cluster, Existing, Member, SystemWithModes};
use crate::model::nemesis::FaultAction;
use crate::model::promise::Hazards;
use crate::model::protocol::NodeId;
use crate::support::leftovers::TempDir;
use crate::support::time::Nanos;
use crate::worlds::World;
use crate::worlds::sim::NetworkSettings;

/// Dropping it stops the nodes, or ends all faults and removes the test data.
#[derive(Debug)]
pub(crate) struct Testbed {
    hosts: Box<dyn Hosts>,
    cluster: Arc<Cluster>,
    /// That of the clients.
    namespace: Option<String>,
    /// The number of changes so far.
    applied: usize,
    /// Their number when their effect was last asked for.
    asked_at: usize,
    /// The nodes' data, removed after the nodes have stopped.
    _disks: TempDir,
}

impl Testbed {
    /// Starts the nodes, or creates the test data in a cluster that already runs.
    pub(crate) fn start(
        place: &RunPaths,
        choice: SystemWithModes,
        existing: Option<&Existing>,
        names: &[String],
        network: &NetworkSettings,
        live: LiveSettings,
    ) -> Result<Self, LiveError> {
        let disks = make_disks(&place.dir)?;
        let (cluster, namespace, hosts): (_, _, Box<dyn Hosts>) = match existing {
            Some(existing) => {
                let nodes = ExistingNodes::start(choice, existing, place, live)?;
                (Arc::clone(nodes.cluster()), None, Box::new(nodes))
            }
            None => {
                let nodes =
                    Installed::start(choice, place, names, network, live, Hazards::default())?;
                (Arc::clone(nodes.cluster()), Some(nodes.of_clients()), Box::new(nodes))
            }
        };
        Ok(Self { hosts, cluster, namespace, applied: 0, asked_at: 0, _disks: disks })
    }

    /// Applies a change, and waits until it is carried out.
    pub(crate) fn apply(&mut self, change: &FaultAction) -> Result<(), LiveError> {
        self.hosts.apply(change)?;
        self.hosts.watch(self.applied);
        self.applied += 1;
        while self.hosts.is_applying() {
            self.check()?;
            thread::sleep(Duration::from_millis(5));
        }
        self.check()
    }

    /// Whether every fault since the last call was seen to take effect.
    pub(crate) fn take_confirmation(&mut self) -> bool {
        let since = std::mem::replace(&mut self.asked_at, self.applied);
        self.hosts.unconfirmed().iter().all(|number| *number < since)
    }

    /// Fails if a node has exited by itself.
    pub(crate) fn check(&mut self) -> Result<(), LiveError> {
        self.hosts.failure().map_or(Ok(()), Err)
    }

    /// The current leader, if the system reports one.
    pub(crate) fn leader(&mut self) -> Option<NodeId> {
        self.hosts.leader()
    }

    /// Calls `work` with a world of `count` new clients on so many threads.
    pub(crate) fn with_clients<T: Send>(
        &self,
        choice: SystemWithModes,
        (count, threads): (u32, usize),
        timeout: Nanos,
        work: impl FnOnce(&mut dyn World) -> T + Send,
    ) -> Result<T, LiveError> {
        let member = |member: &Member| {
            let mut access = Access::clone(&member.access);
            access.setup = Some(choice.system.setup());
            Member { access: Arc::new(access), ..member.clone() }
        };
        let (nodes, statements) = (&self.cluster.nodes, self.cluster.statements.clone());
        let (n, nodes) = (nodes.len(), nodes.iter().map(member).collect());
        let cluster = Arc::new(Cluster { modes: choice.modes, nodes, statements });
        let clients = (0..count).map(|_| choice.system.client(&cluster)).collect();
        let namespace = self.namespace.as_deref();
        // A thread cannot always return from a namespace.
        let inside = move || {
            enter(namespace)?;
            // Clients take turns among the nodes, and each thread has some of every node.
            let mut world =
                Direct::start(clients, |client| client / n % threads, namespace, timeout)?;
            Ok(work(&mut world))
        };
        let result = thread::scope(|scope| joined(scope.spawn(inside)));
        result.map_err(|error| LiveError::SetUp { what: "the clients", error })
    }
}
