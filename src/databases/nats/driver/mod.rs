//! NATS JetStream: a key-value bucket, which is a stream that keeps the last message of each subject.

mod bucket;
mod connection;
mod discovery;
mod internals;
mod keys;
mod registers;
mod room;
pub(crate) mod row;

use std::io;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use hyper::Request as HttpRequest;
use quorate_harness::client::KnownError;
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::{NodeId, Object};
use serde_json::Value as Json;
use tokio::time::timeout;

use self::bucket::STREAM;
use self::connection::Connection;
use crate::cluster::http::Http;
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::{Discovered, View};
use crate::driver::Variable;
use crate::driver::capabilities::{
    Facts, Guarantees, Health, Lifecycle, MissingReadMode, NewClient,
};
use crate::driver::facts::{Mode, Program, Setting, SystemInfo};
use crate::driver::room::Gauge;
use crate::driver::session::SessionClient;
use crate::driver::{
    AnyClient, Cluster, DataLossHazard, Dialect, Modes, Pending, Removed, Role, Service, Start,
    TestData, UrlOption,
};
use crate::install::{Download, Source};

pub(super) use self::bucket::REPLICAS_MAX;
pub(super) use self::internals::INTERNALS;

const CLIENTS: u16 = 4222;
const PEERS: u16 = 6222;
const MONITORING: u16 = 8222;

/// Read mode: any server answers from its own copy.
const DIRECT: &str = "direct";
/// Read mode: the server that considers itself the leader of the stream answers.
const LEADER: &str = "leader";
/// Read mode: like `leader`, followed by a write that is only accepted if the value is still the last one.
const CONFIRMED: &str = "confirmed";

/// Write mode: servers sync every write, which they otherwise do every two minutes.
const SYNCED: &str = "synced";

/// The time limit of an attempt to create the bucket.
const MAX_WAIT: Duration = Duration::from_secs(2);
/// The interval between attempts to create the bucket.
const RETRY_EVERY: Duration = Duration::from_millis(200);

/// The message for a compare-and-set that found another value.
const NOT_AS_EXPECTED: &str = "compare-and-set: not as expected";

/// The server is built from the Go module of its makers, since Debian 12 has only 2.9.
const GO_MOD: &str = "module quorate/nats
go 1.24
require github.com/nats-io/nats-server/v2 v2.15.1
tool github.com/nats-io/nats-server/v2
";

const FACTS: SystemInfo = SystemInfo {
    name: "nats",
    about: "a key-value bucket of NATS JetStream, a stream on Raft",
    programs: &[],
    packages: &[],
    download: Some(Download {
        version: "2.15.1",
        source: Source::Go(&[("go.mod", GO_MOD)]),
        instead: Some(Program { name: "nats-server", version: &["--version"] }),
    }),
    licence: "Apache-2.0",
    megabytes: 19,
    oldest: (2, 12),
    tried: "2.15.1",
    has_cas: true,
    objects: &[Object::Register],
    reads: &[
        Mode { name: DIRECT, about: "a server chosen at random answers from its own copy" },
        Mode { name: LEADER, about: "the server that considers itself the leader answers" },
        Mode {
            name: CONFIRMED,
            about: "the leader answers, and then accepts a write that depends on the value being the last one",
        },
    ],
    writes: &[
        Mode { name: "put", about: "acknowledged once a majority has it, perhaps only in memory" },
        Mode { name: SYNCED, about: "acknowledged once a majority has it on disk" },
    ],
    errors: &[
        KnownError::info(
            "10071",
            "wrong-last-sequence",
            "a leader that was replaced rejects what the new one, which also receives it, may accept",
        ),
        KnownError::info(
            "10164",
            "write-in-process",
            "another write to the key is being replicated; as with 10071, a new leader may accept this one",
        ),
        KnownError::fail(
            NOT_AS_EXPECTED,
            "not-as-expected",
            "the value read, possibly stale, did not match, so nothing was written",
        ),
        KnownError::fail(
            "status 503",
            "no-responders",
            "the server knew of no leader, and delivered it to no server",
        ),
        KnownError::fail(
            "10008",
            "unavailable",
            "only gets end like this, also the one before a compare-and-set",
        ),
        KnownError::fail(
            "10059",
            KnownError::NO_STREAM,
            "the stream is gone, or the server does not know it yet; only gets end like this",
        ),
    ],
};

const SETTINGS: &[Setting] = &[Setting::new(
    Setting::REPLICAS,
    &[],
    "the replicas of the bucket; by default one on each node, but at most five",
)];

/// The variables are those of the `nats` command.
const DIALECT: Dialect = Dialect {
    tls_schemes: &["tls"],
    options: &[
        UrlOption::new(keys::CREDENTIALS, &[]),
        UrlOption::new(keys::NKEY, &[]),
        UrlOption::new(connection::INBOX_PREFIX, &[]),
        UrlOption::new(connection::TLS_FIRST, &["true", "false"]),
        UrlOption::new(discovery::HTTP_PORT, &[]),
    ],
    variables: &[
        ("NATS_USER", "user"),
        ("NATS_PASSWORD", "password"),
        ("NATS_TOKEN", "password"),
        ("NATS_CREDS", keys::CREDENTIALS),
        ("NATS_NKEY", keys::NKEY),
        ("NATS_CA", "sslrootcert"),
        ("NATS_CERT", "sslcert"),
        ("NATS_KEY", "sslkey"),
    ],
    environment: &[
        ("NATS_URL", Variable::Servers),
        ("NATS_CONTEXT", Variable::PicksServer(&[])),
        ("NATS_SOCKS_PROXY", Variable::PicksServer(&[])),
    ],
    has_tokens: true,
    ..Dialect::PLAIN
};

#[derive(Debug)]
pub(super) struct Nats;

impl Facts for Nats {
    fn facts(&self) -> &SystemInfo {
        &FACTS
    }

    fn settings(&self) -> &'static [Setting] {
        SETTINGS
    }

    fn clock_skew_unsupported(&self) -> Option<&'static str> {
        Some("Go programs read the clock without the C library")
    }

    fn check(&self, modes: Modes, spec: &ClusterSpec, _nodes: usize) -> Result<(), String> {
        match spec.replicas[..] {
            [] => {}
            [(ref region, 1..=REPLICAS_MAX)] if region.is_empty() => {}
            _ => {
                return Err(format!(
                    "a stream has no such replicas; expected --rf with a number from 1 to {REPLICAS_MAX}"
                ));
            }
        }
        let Some(view) = spec.view() else { return Ok(()) };
        check_size(spec, view.members.len())?;
        if modes.write != SYNCED {
            return Ok(());
        }
        match spec.reported(discovery::SYNC_INTERVAL) {
            Some(discovery::ALWAYS) => Ok(()),
            Some(interval) => Err(format!(
                "write = \"{SYNCED}\" is a setting of the servers, which have sync_interval={interval}; expected \
                 always there, or write = \"put\""
            )),
            None => Err(format!(
                "write = \"{SYNCED}\" is a setting of the servers, and not all have reported theirs; expected their \
                 monitoring port in the URL, such as ?http_port={MONITORING}, or write = \"put\""
            )),
        }
    }
}

impl Guarantees for Nats {
    fn promise(&self, modes: Modes, _: &ClusterSpec) -> Promise {
        const SOURCE: &str = "NATS documentation, \"JetStream\", \"Consistency\"";
        let (because, reason) = match modes.read {
            DIRECT => (
                "direct gets: a server chosen at random answers from its own copy",
                "A server that is isolated or slow does not know the latest writes.",
            ),
            LEADER => (
                "the leader answers without contacting the other servers",
                "A leader that was replaced answers with old values until it notices.",
            ),
            _ => {
                return Promise {
                    condition: Condition::Linearizable,
                    because: "writes go through Raft's log, and so does the confirmation of each read"
                        .into(),
                    rule: None,
                    reason: "The leader only accepts the confirmation if nothing was written since the read, and only \
                             acknowledges it once a majority has it."
                        .into(),
                    remedy: String::new(),
                    source: SOURCE,
                };
            }
        };
        Promise {
            condition: Condition::Eventual,
            because: because.into(),
            rule: None,
            reason: reason.into(),
            remedy: format!("read = \"{CONFIRMED}\""),
            source: SOURCE,
        }
    }

    fn unsynced(&self, modes: Modes, _: &ClusterSpec) -> Option<DataLossHazard> {
        (modes.write != SYNCED).then_some(DataLossHazard {
            reason: "Servers sync their writes every two minutes.",
            remedy: "write = \"synced\", which is sync_interval = always",
            source: "NATS documentation, \"JetStream\", sync_interval",
        })
    }
}

impl Lifecycle for Nats {
    fn services(&self, cluster: &Cluster, node: NodeId, _start: Start) -> io::Result<Vec<Service>> {
        check_size(cluster.spec(), cluster.nodes.len()).map_err(io::Error::other)?;
        let own = cluster.node(node);
        let url = |address: SocketAddr| format!("nats://{address}");
        let routes: Vec<String> = cluster.nodes.iter().map(|node| url(node.at(PEERS))).collect();
        let usual = match FACTS.installed_program() {
            Some(program) => program.name.into(),
            None => FACTS.home().join("bin/nats-server"),
        };
        let mut command = Command::new(cluster.program(&FACTS, usual));
        command.args(["--name", &own.name, "--addr", &own.ip.to_string()]);
        command.args(["--port", &CLIENTS.to_string(), "--http_port", &MONITORING.to_string()]);
        command.arg("--jetstream").arg("--store_dir").arg(own.file("data"));
        // A cluster waits for a second server.
        if !is_alone(cluster) {
            command.args(["--cluster_name", "quorate", "--cluster", &url(own.at(PEERS))]);
            command.args(["--routes", &routes.join(",")]);
        }
        if let Some(config) = internals::config(cluster) {
            command.arg("--config").arg(own.write("nats.conf", &config)?);
        }
        Ok(vec![Service { name: "nats", command }])
    }

    /// Before there is a bucket, the servers elect a leader that places streams.
    fn ready(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            match leader(&status(&cluster, node).await?["meta_cluster"]) {
                None if !is_alone(&cluster) => Err("the cluster has no leader".to_owned()),
                _ => Ok(()),
            }
        })
    }

    fn prepare(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            // Servers that have just started lose requests and responses until they all know each other.
            while !matches!(timeout(MAX_WAIT, create_bucket(&cluster)).await, Ok(Ok(true))) {
                tokio::time::sleep(RETRY_EVERY).await;
            }
            Ok(())
        })
    }

    fn check_read_mode(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), MissingReadMode>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            if cluster.modes.read == CONFIRMED
                && matches!(
                    timeout(MAX_WAIT, registers::can_confirm(&cluster)).await,
                    Ok(Ok(false))
                )
            {
                let reason = format!(
                    "it takes no condition on another subject; expected NATS 2.11 or later, or read = \"{LEADER}\""
                );
                return Err(MissingReadMode { mode: CONFIRMED, reason });
            }
            Ok(())
        })
    }
}

impl Health for Nats {
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            // The monitoring port of a cluster that already runs is usually closed.
            if cluster.node(node).dir.as_os_str().is_empty() {
                return bucket::role(&cluster, node).await.map_err(|error| error.to_string());
            }
            let status = status(&cluster, node).await?;
            let accounts = items(&status["account_details"]);
            let stream = accounts
                .flat_map(|account| items(&account["stream_detail"]))
                .find(|stream| stream["name"] == STREAM);
            let is_spare = bucket::replicas(&cluster) < cluster.nodes.len();
            match stream.and_then(|stream| elected(&cluster, &stream["cluster"])) {
                _ if stream.is_some() && is_alone(&cluster) => Ok(Role::Leader),
                Some(leader) if leader == cluster.node(node).name => Ok(Role::Leader),
                Some(_) => Ok(Role::Follower),
                None if stream.is_none()
                    && is_spare
                    && leader(&status["meta_cluster"]).is_some() =>
                {
                    Ok(Role::Follower)
                }
                None => Err("the stream has no leader".to_owned()),
            }
        })
    }
}

impl NewClient for Nats {
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        SessionClient::<Connection>::boxed(cluster)
    }
}

impl TestData for Nats {
    fn port(&self) -> u16 {
        CLIENTS
    }

    fn dialect(&self) -> &'static Dialect {
        &DIALECT
    }

    fn describe(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<io::Result<View>> {
        Box::pin(discovery::describe(cluster.node(node).endpoint(CLIENTS)))
    }

    fn conclude(&self, discovered: &mut Discovered) -> Result<(), String> {
        discovery::conclude(discovered);
        Ok(())
    }

    fn home(&self) -> &'static str {
        "bucket `quorate`"
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        pending(bucket::exists(Arc::clone(cluster), node))
    }

    fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        pending(bucket::create(Arc::clone(cluster), node))
    }

    fn replication(
        &self,
        cluster: &Arc<Cluster>,
        _node: NodeId,
    ) -> Pending<Result<Option<String>, String>> {
        let phrase = bucket::replication(Arc::clone(cluster));
        pending(async { phrase.await.map(Some) })
    }

    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        pending(bucket::is_marked(Arc::clone(cluster), node))
    }

    fn gauge(&self, cluster: &Cluster, node: NodeId) -> Option<Box<dyn Gauge>> {
        Some(room::gauge(cluster.node(node).endpoint(CLIENTS), bucket::replicas(cluster)))
    }

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        _: &Removed,
    ) -> Pending<Result<(), String>> {
        pending(bucket::remove(Arc::clone(cluster), node))
    }
}

fn pending<T>(
    request: impl Future<Output = io::Result<T>> + Send + 'static,
) -> Pending<Result<T, String>> {
    Box::pin(async move { request.await.map_err(|error| error.to_string()) })
}

/// Checks that there is a server for each replica.
fn is_alone(cluster: &Cluster) -> bool {
    cluster.nodes.len() == 1
}

fn check_size(spec: &ClusterSpec, servers: usize) -> Result<(), String> {
    match spec.replicas.first() {
        Some((_, replicas)) if usize::from(*replicas) > servers => {
            Err(format!("found --rf {replicas}; expected at most {servers}, the number of servers"))
        }
        _ => Ok(()),
    }
}

/// The elements of an array, which servers leave out if it is empty.
fn items(array: &Json) -> impl Iterator<Item = &Json> {
    array.as_array().into_iter().flatten()
}

/// The leader of a Raft group.
fn leader(group: &Json) -> Option<&str> {
    group["leader"].as_str().filter(|name| !name.is_empty())
}

/// The leader of the stream, as a server knows it. One that has just restarted names itself, but no peers, until its Raft group runs.
fn elected<'g>(cluster: &Cluster, group: &'g Json) -> Option<&'g str> {
    leader(group)
        .filter(|_| bucket::replicas(cluster) == 1 || items(&group["replicas"]).next().is_some())
}

/// The servers of a Raft group, in the order of their names.
fn servers(group: &Json) -> Vec<&str> {
    let others = items(&group["replicas"]).filter_map(|replica| replica["name"].as_str());
    let mut all: Vec<&str> = others.chain(leader(group)).collect();
    all.sort_unstable();
    all.dedup();
    all
}

/// Creates the bucket, unless it exists. False if it cannot be created yet, or if the leader of the cluster has a replica
/// but does not lead the stream. It should, since an isolated server only answers gets as long as it knows both leaders.
async fn create_bucket(cluster: &Cluster) -> io::Result<bool> {
    let mut server = Connection::open(&cluster.node(0).endpoint(CLIENTS)).await?;
    let created = bucket::ask(&mut server, "CREATE", &bucket::config(cluster).to_string()).await?;
    let status = status(cluster, 0).await.map_err(io::Error::other)?;
    let (Some(own), Some(wanted)) = (leader(&created["cluster"]), leader(&status["meta_cluster"]))
    else {
        return Ok(is_alone(cluster));
    };
    if own == wanted || !servers(&created["cluster"]).contains(&wanted) {
        return Ok(true);
    }
    bucket::step_down(&mut server, wanted).await?;
    Ok(false)
}

/// What a server that Quorate has started knows of JetStream and its streams.
async fn status(cluster: &Cluster, node: NodeId) -> Result<Json, String> {
    monitor(cluster.node(node).at(MONITORING), "/jsz?streams=true").await
}

/// A page of the monitoring port.
async fn monitor(address: SocketAddr, page: &str) -> Result<Json, String> {
    let request = HttpRequest::builder().uri(page);
    let answer = Http::default().send(address, request, String::new()).await;
    let answer = answer.map_err(|error| error.to_string())?;
    answer.json().ok_or_else(|| format!("expected JSON, found {}", answer.text()))
}
