//! Cassandra: replicas that keep the value with the latest timestamp, and lightweight transactions, which use Paxos.

mod client;
mod describe;
mod error;
mod frames;
mod guarantee;
mod internals;
mod keyspace;
mod level;
mod multiplex;
mod node;
mod operator;
mod read_back;
mod replicas;
pub(crate) mod row;
mod session;
mod tokens;

use std::io;
use std::sync::Arc;

use quorate_harness::promise::Promise;
use quorate_harness::protocol::{NodeId, Object};

use self::level::Level;
use self::session::Session;
use crate::cassandra::upkeep::{HINT_WINDOW, milliseconds};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::{Discovered, Stored, View};
use crate::driver::Variable;
use crate::driver::capabilities::{Facts, Guarantees, Health, Lifecycle, NewClient};
use crate::driver::facts::{Program, Scope, SystemInfo};
use crate::driver::session::SessionClient;
use crate::driver::{
    AnyClient, Cluster, DataLossHazard, Dialect, Modes, Pending, Removed, Role, Service, Setting,
    Start, TestData,
};
use crate::install::{Download, Source};
use crate::settings::behaviour::Given;

pub(super) use self::describe::has_modelled_cost;
pub(super) use self::internals::INTERNALS;
pub(super) use self::tokens::key_replicas;

const CLIENTS: u16 = 9042;

const FACTS: SystemInfo = SystemInfo {
    name: "cassandra",
    about: "replicas that keep the value with the latest timestamp, and lightweight transactions",
    programs: &[Program { name: "java", version: &[] }, Program { name: "mvn", version: &[] }],
    packages: &["openjdk-17-jre-headless", "maven"],
    download: Some(Download {
        version: "5.0.9",
        source: Source::Maven(&["org.apache.cassandra:cassandra-all:5.0.9"]),
        instead: None,
    }),
    licence: "Apache-2.0",
    megabytes: 70,
    oldest: (5, 0),
    tried: "5.0.9",
    has_cas: true,
    objects: &[Object::Register],
    reads: level::READS,
    writes: level::WRITES,
    errors: error::ERRORS,
};

const SETTINGS: &[Setting] = &[
    Setting::new(
        Setting::REPLICAS,
        &[],
        "the replicas in each data centre, such as 3 or dc1=2,dc2=2; by default one on each node that is started, and \
         up to 3 in a cluster that already runs",
    ),
    Setting::new(
        replicas::TIMESTAMPS,
        &["client", "server", "hosts", "seconds"],
        "whose clock orders plain writes; by default client (one shared clock) with several data centres and in `compare`, else server; \
         with `hosts`, clients share the skew of their node; `seconds` makes writes tie",
    )
    .of(Scope::Clients),
    Setting::new(
        replicas::RETRIES,
        &["none", "same", "lower"],
        "what clients do once if too few replicas answer: nothing, which is the default, retry, or retry at the level that can be reached",
    )
    .of(Scope::Clients),
    Setting::new(
        "read_repair",
        &["BLOCKING", "NONE"],
        "whether a read repairs the replicas that it has asked; by default BLOCKING",
    ),
    Setting::new(
        "gc_grace_seconds",
        &[],
        "how long the tombstone of a delete is kept; by default 864000",
    ),
    Setting::new(
        describe::SYNC,
        &["batch", "periodic", "group"],
        "when nodes sync their commit log; by default periodic",
    )
    .of(Scope::Servers),
    Setting::new(
        HINT_WINDOW.option,
        &["DURATION"],
        "how long coordinators keep hints; by default 3h, and 0s for no hints",
    )
    .of(Scope::Servers),
];

/// The settings of a run besides its levels, as `explain` takes them.
pub(super) fn settings(spec: &ClusterSpec) -> Given {
    let mut settings = spec.settings.clone();
    settings.extend(
        guarantee::sync_mode(spec)
            .filter(|mode| *mode != describe::UNKNOWN)
            .map(|mode| (describe::SYNC.to_owned(), mode.to_owned())),
    );
    if replicas::has_client_timestamps(spec) {
        settings.entry(replicas::TIMESTAMPS.to_owned()).or_insert_with(|| "client".to_owned());
    }
    settings.into_iter().collect()
}

#[derive(Debug)]
pub(super) struct Cassandra;

impl Facts for Cassandra {
    fn facts(&self) -> &SystemInfo {
        &FACTS
    }

    fn settings(&self) -> &'static [Setting] {
        SETTINGS
    }

    fn check(&self, modes: Modes, spec: &ClusterSpec, nodes: usize) -> Result<(), String> {
        if let Some(text) =
            spec.setting(HINT_WINDOW.option).filter(|text| milliseconds(text).is_none())
        {
            return Err(format!("found max_hint_window={text}; expected a time such as 3h"));
        }
        replicas::check(modes, spec, nodes)
    }
}

impl Guarantees for Cassandra {
    fn promise(&self, modes: Modes, spec: &ClusterSpec) -> Promise {
        guarantee::promise(modes, spec)
    }

    fn unsynced(&self, modes: Modes, spec: &ClusterSpec) -> Option<DataLossHazard> {
        guarantee::unsynced(modes, spec)
    }

    fn disk_loss_hazard(&self, _: Modes, _: &ClusterSpec) -> Option<DataLossHazard> {
        Some(DataLossHazard {
            reason: "Its replacement copies each key from one peer, which may have missed a write.",
            remedy: "a runbook that repairs before clients read, as in lifecycle/replace-repaired",
            source: "Cassandra, RangeStreamer",
        })
    }

    /// Hints are best effort: a coordinator that is killed loses those that it has not written yet.
    fn needs_repair(&self, modes: Modes) -> Option<&'static str> {
        (modes.read != Level::ALL.name || modes.write == Level::ANY.name).then_some(
            "replicas still disagree, but Cassandra only promises that they converge after `nodetool repair`",
        )
    }
}

impl Lifecycle for Cassandra {
    fn durable_setting(
        &self,
        _: Modes,
        _: &ClusterSpec,
        _: usize,
    ) -> Option<(&'static str, String)> {
        Some((describe::SYNC, "batch".to_owned()))
    }

    fn changed_defaults(&self, spec: &ClusterSpec) -> Vec<&'static str> {
        let mut all = [node::JAVA.of(spec), node::YAML.of(spec), keyspace::TABLE.of(spec)].concat();
        let is_group = guarantee::sync_mode(spec) == Some("group");
        all.extend(is_group.then_some("commitlog_sync_group_window: 15ms"));
        all
    }

    fn services(&self, cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Vec<Service>> {
        Ok(vec![Service { name: "cassandra", command: node::command(cluster, node, start)? }])
    }

    /// A node that does not know all others when the table is created may miss it for minutes.
    fn ready(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        request(cluster, |cluster| async move {
            let mut session = Session::open(cluster.node(node).endpoint(CLIENTS)).await?;
            let (known, others) =
                (describe::peers(&mut session).await?.len(), cluster.nodes.len() - 1);
            let problem = || io::Error::other(format!("expected {others} peers, found {known}"));
            (known == others).then_some(()).ok_or_else(problem)
        })
    }

    fn prepare(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        request(cluster, |cluster| async move {
            keyspace::create(&cluster, 0, keyspace::FIRST_AGREEMENT).await?;
            if !cluster.spec().replicas.is_empty() {
                let _ = cluster
                    .spec()
                    .observed
                    .replication
                    .set(keyspace::replication(&cluster, 0).await?);
            }
            Ok(())
        })
    }
}

impl Health for Cassandra {
    /// A node accepts connections once it can serve clients. There is no leader.
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        let server = cluster.node(node).endpoint(CLIENTS);
        Box::pin(async move {
            let opened = Session::open(server).await;
            opened.map(|_| Role::Follower).map_err(|error| error.to_string())
        })
    }
}

impl NewClient for Cassandra {
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        SessionClient::<client::Client>::boxed(cluster)
    }
}

impl TestData for Cassandra {
    fn port(&self) -> u16 {
        CLIENTS
    }

    fn dialect(&self) -> &'static Dialect {
        &const {
            Dialect {
                schemes: &["scylla", "scylladb"],
                environment: &[("CQLSH_PORT", Variable::Port)],
                authorities_variable: Some("SSL_CERTFILE"),
                ..Dialect::PLAIN
            }
        }
    }

    fn describe(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<io::Result<View>> {
        Box::pin(describe::describe(cluster.node(node).endpoint(CLIENTS)))
    }

    fn conclude(&self, discovered: &mut Discovered) -> Result<(), String> {
        describe::conclude(discovered);
        Ok(())
    }

    fn home(&self) -> &'static str {
        "keyspace `quorate`"
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        request(
            cluster,
            |cluster| async move { Ok(keyspace::find(&cluster, node).await?.is_some()) },
        )
    }

    fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        request(cluster, |cluster| async move {
            keyspace::create(&cluster, node, keyspace::AGREEMENT).await
        })
    }

    fn replication(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
    ) -> Pending<Result<Option<String>, String>> {
        request(
            cluster,
            |cluster| async move { keyspace::replication(&cluster, node).await.map(Some) },
        )
    }

    fn dataset(&self, modes: Modes, spec: &ClusterSpec, nodes: usize) -> Option<Stored> {
        guarantee::dataset(modes, spec, nodes)
    }

    fn replicas(&self, spec: &ClusterSpec, nodes: usize) -> Option<String> {
        Some(replicas::Replicas::of(spec, nodes).to_string())
    }

    fn is_buffered(&self, modes: Modes, spec: &ClusterSpec) -> bool {
        guarantee::unsynced(modes, spec).is_some()
    }

    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        request(cluster, |cluster| async move { keyspace::is_marked(&cluster, node).await })
    }

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        _: &Removed,
    ) -> Pending<Result<(), String>> {
        request(cluster, |cluster| async move { keyspace::remove(&cluster, node).await })
    }
}

/// A request to a cluster, with its error as text.
fn request<T, F: Future<Output = io::Result<T>> + Send + 'static>(
    cluster: &Arc<Cluster>,
    send: impl FnOnce(Arc<Cluster>) -> F,
) -> Pending<Result<T, String>> {
    let answer = send(Arc::clone(cluster));
    Box::pin(async move { answer.await.map_err(|error| error.to_string()) })
}
