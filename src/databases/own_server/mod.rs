//! A server of the user as a [`Driver`], so that it gets the namespaces, the faults and the campaign of a built-in one.

mod command;
pub mod functions;
pub mod model;
mod operations;
mod tcp;
pub mod templated;

pub use command::{
    Shell, address_variables, backup_dir, complete, is_missing_command, of_service,
    start_of_service,
};
pub use functions::DIFFERS;
pub use operations::{MAINTENANCE, on as run_command};
pub use tcp::TCP;

use std::io;
use std::sync::{Arc, LazyLock};
use std::time::Duration;

use quorate_harness::client::{Client, Request, Response};
use quorate_harness::promise::Promise;
use quorate_harness::protocol::{NodeId, Object};
use tokio::net::TcpStream;

use super::driver::internals::pending;
use super::driver::row::Compatible;
use super::driver::{
    AnyClient, Cluster, DataLossHazard, IsolationMode, Mode, Modes, Pending, Role, Service, Start,
    SystemInfo,
};
use crate::cluster::own_server::{OwnServer, ServerInterface};
use crate::cluster::spec::ClusterSpec;
use crate::driver::Driver;
use crate::driver::capabilities::{Facts, Guarantees, Health, Lifecycle, NewClient};

const FACTS: SystemInfo = SystemInfo {
    name: "server",
    about: "a server that the workload describes",
    programs: &[],
    packages: &[],
    download: None,
    licence: "",
    megabytes: 0,
    oldest: (0, 0),
    tried: "",
    has_cas: true,
    objects: &Object::ALL,
    reads: &[Mode { name: "read", about: "as the client sends it" }],
    writes: &[Mode { name: "write", about: "as the client sends it" }],
    errors: &[],
};

#[derive(Debug)]
struct Own {
    protocol: Option<&'static str>,
    facts: SystemInfo,
}

/// The built-in systems whose clients can talk to other servers with their protocol.
pub fn protocols() -> impl Iterator<Item = (&'static Driver, Compatible)> {
    Driver::all().filter_map(|server| Some((server, server.compatible?)))
}

/// The built-in system whose protocol a server speaks, if any.
pub fn protocol_of(server: &OwnServer) -> Option<(&'static Driver, Compatible)> {
    let ServerInterface::Protocol { name, .. } = server.interface else { return None };
    protocols().find(|(row, _)| row.facts().name == name)
}

/// The facts about a server depend on its client. Each entry has the protocol of that client, if it is a built-in one.
static KINDS: LazyLock<Vec<Own>> = LazyLock::new(|| {
    let plain =
        [true, false].map(|has_cas| Own { protocol: None, facts: SystemInfo { has_cas, ..FACTS } });
    let compatible = protocols().map(|(system, Compatible { modes, .. })| {
        let SystemInfo { name, mut reads, mut writes, errors, objects, .. } = *system.facts();
        let only = |all: &'static [Mode], name| {
            all.iter().find(|mode| mode.name == name).map_or(all, std::slice::from_ref)
        };
        if let Some((read, write)) = modes {
            (reads, writes) = (only(reads, read), only(writes, write));
        }
        Own { protocol: Some(name), facts: SystemInfo { objects, reads, writes, errors, ..FACTS } }
    });
    plain.into_iter().chain(compatible).collect()
});

/// The rows of each kind: with a leader, and without one.
static ROWS: LazyLock<Vec<[Driver; 2]>> = LazyLock::new(|| {
    let row = |own: &'static Own| Driver {
        lifecycle: Some(own),
        admission: Some(own),
        members: Some(own),
        maintenance: Some(own),
        internals: &operations::INTERNALS,
        reported_config: |real, nodes| model::config(real.spec(), nodes),
        ..Driver::new(own)
    };
    KINDS.iter().map(|own| [row(own), Driver { upkeep: Some(own), ..row(own) }]).collect()
});

/// The system for a description. Its methods find the rest of the description in the cluster that they get.
pub fn system(server: &OwnServer) -> &'static Driver {
    let kind = match &server.interface {
        ServerInterface::Http(api) => (None, api.templates.contains_key(functions::CAS)),
        ServerInterface::Protocol { name, .. } => (Some(*name), true),
        ServerInterface::Program => (None, true),
    };
    let index = KINDS.iter().position(|own| (own.protocol, own.facts.has_cas) == kind);
    &ROWS[index.expect("every client has a kind")][usize::from(server.is_leaderless)]
}

fn described(cluster: &Cluster) -> &OwnServer {
    cluster.spec().server.as_deref().expect("a cluster of such a system has its description")
}

/// The guarantee that the workload declares.
pub fn declared(spec: &ClusterSpec) -> Promise {
    Promise {
        condition: spec.declared(),
        because: "the workload declares it".to_owned(),
        rule: None,
        reason: "Quorate does not know how the server works.".to_owned(),
        remedy: String::new(),
        source: "the workload",
    }
}

/// Creates the table of a server with the protocol of a built-in system, unless it exists.
pub fn create_test_data(cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
    let row = protocol_of(described(cluster)).filter(|(_, protocol)| protocol.needs_table);
    let data = row.and_then(|(row, _)| row.test_data);
    pending(cluster, |cluster| async move {
        let Some(data) = data else { return Ok(()) };
        let mut problems = Vec::new();
        for node in cluster.ids() {
            // The table of an earlier attempt may exist, though that attempt has reported an error.
            match data.create(&cluster, node).await {
                Err(why) if !why.contains("already exists") => {
                    problems.push(format!("{}: {why}", cluster.node(node).name));
                }
                _ => return Ok(()),
            }
        }
        Err(problems.join("; "))
    })
}

async fn is_ready(cluster: &Cluster, node: NodeId) -> Result<(), String> {
    if described(cluster).command("ready").is_some() {
        return command::run(cluster, node, "ready", None).await;
    }
    listens(cluster, node).await
}

pub async fn listens(cluster: &Cluster, node: NodeId) -> Result<(), String> {
    let address = cluster.node(node).at(described(cluster).port);
    TcpStream::connect(address).await.map(drop).map_err(|_| {
        format!(
            "nothing accepts connections at {address}; expected the server to listen on $QUORATE_IP or 0.0.0.0, \
             at the port in `port`"
        )
    })
}

impl Facts for Own {
    fn facts(&self) -> &SystemInfo {
        &self.facts
    }

    fn isolations(&self) -> &'static [IsolationMode] {
        let row = protocols().find(|(row, _)| Some(row.facts().name) == self.protocol);
        row.map_or(&[], |(row, _)| row.db.isolations())
    }

    fn check(&self, _: Modes, spec: &ClusterSpec, nodes: usize) -> Result<(), String> {
        let Some(config) = model::config(spec, nodes as u16) else { return Ok(()) };
        let (choice, n) = (config.choice()?, config.replicas.total());
        if usize::from(n) > nodes {
            return Err(format!(
                "N = {n} replicas need as many nodes, but there are {nodes}; expected --nodes {n}"
            ));
        }
        (choice.system.translate)(&choice).map(drop)
    }
}

impl Guarantees for Own {
    fn promise(&self, _: Modes, spec: &ClusterSpec) -> Promise {
        declared(spec)
    }

    fn unsynced(&self, _: Modes, spec: &ClusterSpec) -> Option<DataLossHazard> {
        spec.server.as_ref().filter(|server| !server.syncs.of(&spec.settings)).map(|_| {
            DataLossHazard {
                reason: "The workload has syncs = false.",
                remedy: "",
                source: "the workload",
            }
        })
    }
}

impl Lifecycle for Own {
    fn services(&self, cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Vec<Service>> {
        Ok(vec![Service { name: "server", command: command::start(cluster, node, start)? }])
    }

    fn ready(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        pending(cluster, |cluster| async move { is_ready(&cluster, node).await })
    }

    fn prepare(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        pending(cluster, |cluster| async move { command::run(&cluster, 0, "init", None).await })
    }
}

impl Health for Own {
    fn has_leader(&self, spec: &ClusterSpec) -> bool {
        spec.server.as_ref().is_some_and(|server| server.has_leader())
    }

    fn leads(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<bool> {
        /// A command that waits for a leader to exist does not show that its node leads.
        const COMMAND_MAX: Duration = Duration::from_millis(1500);
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            tokio::time::timeout(COMMAND_MAX, command::leads(&cluster, node)).await.unwrap_or(false)
        })
    }

    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        pending(cluster, |cluster| async move {
            is_ready(&cluster, node).await?;
            Ok::<_, String>(if command::leads(&cluster, node).await {
                Role::Leader
            } else {
                Role::Follower
            })
        })
    }
}

impl NewClient for Own {
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        let server = described(cluster);
        match (&server.interface, protocol_of(server)) {
            (ServerInterface::Http(api), _) => templated::client(cluster, Arc::clone(api)),
            (_, Some((row, _))) => row.db.client(cluster),
            _ => AnyClient::new(NoClient),
        }
    }
}

/// The client of a system that only a client program can talk to. The world starts that program instead.
struct NoClient;

impl Client for NoClient {
    async fn invoke(&mut self, _: Request) -> Response {
        Response::Refused
    }
}
