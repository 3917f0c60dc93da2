//! Consul: a key-value store on Raft, accessed over HTTP. A server forwards requests to the leader.

mod discovery;
pub(crate) mod row;

use std::io;
use std::process::Command;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use hyper::{Method, Request as HttpRequest};
use quorate_harness::client::{
    Action, Client, KnownError, Request, Response, StoredValue, Version,
};
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::{Key, NodeId, Object, Value};
use serde_json::json;

use crate::cluster::endpoint::Endpoint;
use crate::cluster::full::quoting_lack_of_room;
use crate::cluster::http::{Answer, Http, NoAnswer};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::{View, host_and_port};
use crate::driver::Variable;
use crate::driver::capabilities::{Facts, Guarantees, Health, Lifecycle, NewClient};
use crate::driver::facts::{Mode, Program, SystemInfo};
use crate::driver::padding::padded;
use crate::driver::tuning::Changes;
use crate::driver::{
    AnyClient, Cluster, Dialect, MARK_KEY, Modes, Pending, Removed, Role, Service, Start, TestData,
    is_numbered,
};
use crate::install::{Download, Source};

/// Each is a field of an object, with its value as JSON.
const CHANGES: Changes = Changes {
    always: &[
        "connect.enabled=false",
        // The documentation recommends these timeouts for production.
        "performance.raft_multiplier=1",
    ],
    for_failovers: &[
        // A server that is down for a while remains a member.
        "autopilot.cleanup_dead_servers=false",
    ],
    ..Changes::NONE
};

const CLIENTS: u16 = 8500;

/// Read mode: the server that considers itself the leader answers.
const DEFAULT: &str = "default";
/// Read mode: the leader confirms that it still leads before it answers.
const CONSISTENT: &str = "consistent";
/// Read mode: any server answers from its applied state.
const STALE: &str = "stale";

/// The message for a compare-and-set that found another value.
const NOT_AS_EXPECTED: &str = "compare-and-set: not as expected";

/// The message of status 403.
const DENIED: &str = "Permission denied";

const FACTS: SystemInfo = SystemInfo {
    name: "consul",
    about: "a key-value store on Raft, for the configuration of services",
    programs: &[],
    packages: &[],
    download: Some(Download {
        version: "1.14.11",
        source: Source::Go(&[
            ("go.mod", include_str!("agent/go.mod")),
            ("main.go", include_str!("agent/main.go")),
            ("discover/go.mod", include_str!("agent/discover/go.mod")),
            ("discover/discover.go", include_str!("agent/discover/discover.go")),
            ("discover/k8s/go.mod", include_str!("agent/discover/k8s/go.mod")),
            ("discover/k8s/k8s.go", include_str!("agent/discover/k8s/k8s.go")),
        ]),
        instead: Some(Program { name: "consul", version: &["version"] }),
    }),
    licence: "MPL-2.0",
    megabytes: 95,
    oldest: (1, 7),
    tried: "1.14.11",
    has_cas: true,
    objects: &[Object::Register],
    reads: &[
        Mode { name: DEFAULT, about: "the server that considers itself the leader answers" },
        Mode {
            name: CONSISTENT,
            about: "the leader confirms that it still leads before it answers",
        },
        Mode { name: STALE, about: "any server answers from its applied state" },
    ],
    writes: &[Mode { name: "put", about: "acknowledged once a majority has it on disk" }],
    errors: &[
        KnownError::fail(
            "No cluster leader",
            "no-leader",
            "the server knew of no leader, and did not forward it",
        ),
        KnownError::fail(DENIED, "denied", "the token may not do this"),
        KnownError::fail("node is not the leader", "not-leader", "refused before it was proposed"),
        KnownError::fail(
            NOT_AS_EXPECTED,
            "not-as-expected",
            "the value read, possibly stale, did not match, or it has changed since",
        ),
        KnownError::info(
            "leadership lost while committing log",
            "leadership-lost",
            "it was proposed and may still be committed",
        ),
        KnownError::info(
            "rpc error",
            "forwarding-failed",
            "the leader may have received it, even if it has been replaced since",
        ),
    ],
};

#[derive(Debug)]
pub(super) struct Consul;

impl Facts for Consul {
    fn facts(&self) -> &SystemInfo {
        &FACTS
    }

    fn clock_skew_unsupported(&self) -> Option<&'static str> {
        Some("Go programs read the clock without the C library")
    }
}

impl Guarantees for Consul {
    fn promise(&self, modes: Modes, _: &ClusterSpec) -> Promise {
        const SOURCE: &str = "Consul documentation, \"Consistency modes\"; Ongaro 2014, chapter 6";
        let (because, reason) = match modes.read {
            STALE => (
                "stale reads: the server answers from its applied state",
                "A server that is isolated or slow does not know the latest writes.",
            ),
            DEFAULT => (
                "default reads: the leader does not confirm that it still leads",
                "A leader that was paused answers with old values before it notices that it was replaced.",
            ),
            _ => {
                return Promise {
                    condition: Condition::Linearizable,
                    because: "writes go through Raft's log, and the leader confirms that it still leads before a read"
                        .into(),
                    rule: None,
                    reason: "A majority has every acknowledged write on disk, and answers the leader before each read."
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
            remedy: format!("read = \"{CONSISTENT}\""),
            source: SOURCE,
        }
    }
}

impl Lifecycle for Consul {
    fn changed_defaults(&self, spec: &ClusterSpec) -> Vec<&'static str> {
        CHANGES.of(spec)
    }

    fn services(&self, cluster: &Cluster, node: NodeId, _start: Start) -> io::Result<Vec<Service>> {
        let own = cluster.node(node);
        let mut settings = json!({
            "server": true,
            "bootstrap_expect": cluster.nodes.len(),
            "node_name": own.name,
            "bind_addr": own.ip,
            "client_addr": own.ip,
            "data_dir": own.file("data"),
            "disable_host_node_id": true,
            "retry_join": cluster.nodes.iter().map(|node| node.ip).collect::<Vec<_>>(),
            "retry_interval": "1s",
            "disable_update_check": true,
            "log_level": "warn",
            "ports": { "dns": -1, "grpc": -1, "serf_wan": -1 },
        });
        for (path, value) in CHANGES.pairs(cluster.spec()) {
            *path.split('.').fold(&mut settings, |object, name| &mut object[name]) =
                value.parse()?;
        }
        let file = own.write("consul.json", &settings.to_string())?;
        let is_whole = cluster.build(&FACTS).is_some() || FACTS.installed_program().is_some();
        let mut command = Command::new(if is_whole {
            cluster.program(&FACTS, "consul")
        } else {
            FACTS.home().join("server")
        });
        command.args(is_whole.then_some("agent"));
        command.arg("-config-file").arg(file);
        Ok(vec![Service { name: "consul", command }])
    }
}

impl Health for Consul {
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            let request = HttpRequest::builder().uri("/v1/status/leader");
            let own = cluster.node(node);
            let server = own.endpoint(CLIENTS);
            let answer = log_in(&server).send(server, request, String::new()).await;
            let answer = answer.map_err(|error| error.to_string())?;
            let leader = answer.json().and_then(|json| Some(json.as_str()?.to_owned()));
            // Behind a published port, a server has another address in Raft than the one that clients use.
            let mut views = cluster.spec().discovered.iter().flat_map(|all| &all.views);
            let is_own =
                views.any(|(name, view)| *name == own.name && Some(&view.own) == leader.as_ref());
            match leader.as_deref().filter(|leader| !leader.is_empty()).and_then(host_and_port) {
                None => Err(format!("the server knows of no leader: {}", answer.text())),
                Some((ip, _)) if is_own || ip == own.address().to_string() => Ok(Role::Leader),
                Some(_) => Ok(Role::Follower),
            }
        })
    }
}

impl NewClient for Consul {
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        let http = log_in(&cluster.node(0).endpoint(CLIENTS));
        AnyClient::new(ConsulClient { cluster: Arc::clone(cluster), http })
    }
}

impl TestData for Consul {
    fn port(&self) -> u16 {
        CLIENTS
    }

    fn dialect(&self) -> &'static Dialect {
        &const {
            Dialect {
                variables: &[
                    ("CONSUL_HTTP_TOKEN", "password"),
                    ("CONSUL_HTTP_SSL", "tls"),
                    ("CONSUL_CACERT", "sslrootcert"),
                    ("CONSUL_CLIENT_CERT", "sslcert"),
                    ("CONSUL_CLIENT_KEY", "sslkey"),
                ],
                environment: &[
                    ("CONSUL_HTTP_ADDR", Variable::Servers),
                    ("CONSUL_NAMESPACE", Variable::PicksServer(&["default"])),
                    ("CONSUL_PARTITION", Variable::PicksServer(&["default"])),
                    ("CONSUL_CAPATH", Variable::TightensTls(&[])),
                    ("CONSUL_TLS_SERVER_NAME", Variable::TightensTls(&[])),
                ],
                has_tokens: true,
                ..Dialect::PLAIN
            }
        }
    }

    fn describe(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<io::Result<View>> {
        Box::pin(discovery::describe(cluster.node(node).endpoint(CLIENTS)))
    }

    fn home(&self) -> &'static str {
        "keys that start with `quorate/`"
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        let names = names(cluster.node(node).endpoint(CLIENTS));
        Box::pin(async move { Ok(!names.await?.0.is_empty()) })
    }

    fn mark(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let server = cluster.node(node).endpoint(CLIENTS);
        Box::pin(async move { ask_at(server, Method::PUT, &MARK_KEY.to_string()).await.map(drop) })
    }

    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        let server = cluster.node(node).endpoint(CLIENTS);
        Box::pin(
            async move { Ok(ask_at(server, Method::GET, &MARK_KEY.to_string()).await?.is_some()) },
        )
    }

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        removed: &Removed,
    ) -> Pending<Result<(), String>> {
        Box::pin(remove_registers(cluster.node(node).endpoint(CLIENTS), removed.clone()))
    }
}

/// An HTTP client that sends the password, which is an ACL token, if there is one.
fn log_in(server: &Endpoint) -> Http {
    let mut http = Http::default();
    if let Some(login) = &server.access.login {
        http.authorize(&format!("Bearer {}", login.password));
    }
    http
}

/// The names below `quorate/`: those of registers, and those of the user.
async fn names(server: Endpoint) -> Result<(Vec<String>, Vec<String>), String> {
    let Some(listed) = ask_at(server, Method::GET, "?keys").await? else {
        return Ok(Default::default());
    };
    let keys: Vec<String> =
        serde_json::from_slice(&listed.body).map_err(|error| error.to_string())?;
    let names = keys.iter().filter_map(|key| key.strip_prefix("quorate/")).map(str::to_owned);
    Ok(names.partition(|name| is_numbered(name, "")))
}

async fn remove_registers(server: Endpoint, removed: Removed) -> Result<(), String> {
    let (mut registers, others) = names(server.clone()).await?;
    if others.is_empty() {
        return ask_at(server, Method::DELETE, "?recurse").await.map(drop);
    }
    // The mark has the longest name, and must be removed last.
    registers.sort_by_key(String::len);
    for name in registers {
        ask_at(server.clone(), Method::DELETE, &name).await?;
        removed.add_page(1);
    }
    Ok(())
}

/// Sends a request for a path below `quorate/`; `None` if that was not found.
async fn ask_at(server: Endpoint, method: Method, path: &str) -> Result<Option<Answer>, String> {
    let request = HttpRequest::builder().method(method).uri(format!("/v1/kv/quorate/{path}"));
    let answer = log_in(&server).send(server, request, String::new()).await;
    let answer = answer.map_err(|error| error.to_string())?;
    match answer.status {
        200 => Ok(Some(answer)),
        404 => Ok(None),
        _ => Err(answer.text()),
    }
}

struct ConsulClient {
    cluster: Arc<Cluster>,
    http: Http,
}

impl Client for ConsulClient {
    async fn invoke(&mut self, request: Request) -> Response {
        let answer = self.carry_out(request).await;
        answer.unwrap_or_else(|error| match error {
            NoAnswer::Refused => Response::Refused,
            NoAnswer::Broken => Response::ConnectionLost,
        })
    }

    fn disconnect(&mut self) {
        self.http.close();
    }
}

impl ConsulClient {
    async fn carry_out(&mut self, request: Request) -> Result<Response, NoAnswer> {
        let Request { node, operation, .. } = request;
        let path = path(operation.key);
        match operation.action {
            Action::Read => {
                let answer = self.read(node, &path).await?;
                Ok(found(&answer).map_or_else(
                    || error(&answer),
                    |(value, version)| Response::read_at(value, version),
                ))
            }
            // It goes through the log even if the key does not exist.
            Action::Delete => {
                let delete = HttpRequest::builder().method(Method::DELETE).uri(path);
                let server = self.cluster.node(node).endpoint(CLIENTS);
                Ok(written(&self.http.send(server, delete, String::new()).await?))
            }
            Action::Write(value) => Ok(written(&self.put(node, &path, value).await?)),
            Action::Cas { expected, new } => {
                let answer = self.read(node, &path).await?;
                match found(&answer) {
                    Some((value, version)) if value == expected.map(StoredValue::Integer) => {
                        let path = format!("{path}?cas={version}");
                        Ok(written(&self.put(node, &path, new).await?))
                    }
                    Some(_) => Ok(differs()),
                    None => Ok(error(&answer)),
                }
            }
            _ => Ok(Response::Unavailable),
        }
    }

    async fn read(&mut self, node: NodeId, path: &str) -> Result<Answer, NoAnswer> {
        let mode = self.cluster.modes.read;
        // The default mode has no parameter.
        let mode = if mode == DEFAULT { String::new() } else { format!("?{mode}") };
        let request = HttpRequest::builder().uri(format!("{path}{mode}"));
        self.http.send(self.cluster.node(node).endpoint(CLIENTS), request, String::new()).await
    }

    async fn put(&mut self, node: NodeId, path: &str, value: Value) -> Result<Answer, NoAnswer> {
        let request = HttpRequest::builder().method(Method::PUT).uri(path);
        let text = padded(value, self.cluster.spec().clients.value_size);
        self.http.send(self.cluster.node(node).endpoint(CLIENTS), request, text).await
    }
}

fn path(key: Key) -> String {
    format!("/v1/kv/quorate/{key}")
}

/// The value in the response to a read, and the index of its last change, 0 if it does not exist; `None` if the
/// response is an error.
fn found(answer: &Answer) -> Option<(Option<StoredValue>, Version)> {
    // An error that says why has a text.
    if answer.status == 404 && answer.body.is_empty() {
        return Some((None, 0));
    }
    let json = answer.json().filter(|_| answer.status == 200)?;
    let value = BASE64.decode(json[0]["Value"].as_str().unwrap_or_default()).ok()?;
    Some((Some(StoredValue::parse(value)), json[0]["ModifyIndex"].as_i64()?))
}

/// Interprets the response to a write, a conditional write or a delete.
fn written(answer: &Answer) -> Response {
    match (answer.status, answer.body.trim_ascii()) {
        (200, b"true") => Response::Written,
        (200, b"false") => differs(),
        _ => error(answer),
    }
}

fn differs() -> Response {
    Response::error(KnownError::with_code(FACTS.errors, NOT_AS_EXPECTED))
}

fn error(answer: &Answer) -> Response {
    let said = String::from_utf8_lossy(&answer.body);
    // The errors of Raft come with the prefixes of the server that forwards and of the leader.
    let said = match said
        .trim()
        .trim_start_matches("rpc error making call: ")
        .trim_start_matches("raft apply failed: ")
    {
        _ if answer.status == 403 => DENIED,
        definite if FACTS.errors.iter().any(|error| error.pattern == definite) => definite,
        _ => said.trim(),
    };
    Response::error(quoting_lack_of_room(KnownError::with_message(FACTS.errors, said), said))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A response of Consul 1.14.11.
    #[test]
    fn responses_are_understood() {
        let entry = r#"[{"LockIndex":0,"Key":"k1","Flags":0,"Value":"MTI=","CreateIndex":20,"ModifyIndex":24}]"#;
        assert_eq!(found(&Answer::of(200, entry)), Some((Some(StoredValue::Integer(12)), 24)));
        assert_eq!(found(&Answer::of(404, "")), Some((None, 0)));
        assert_eq!(written(&Answer::of(200, "true")), Response::Written);
        assert_eq!(written(&Answer::of(200, "false\n")), differs());
    }

    #[test]
    fn errors_are_in_doubt_unless_the_table_is_sure() {
        let means = |body| {
            assert_eq!(found(&Answer::of(500, body)), None);
            match written(&Answer::of(500, body)) {
                Response::Error(error) => (error.known().name, error.is_definite()),
                other => panic!("{other:?}"),
            }
        };
        assert_eq!(means("No cluster leader"), ("no-leader", true));
        let lost = "raft apply failed: leadership lost while committing log";
        assert_eq!(means(lost), ("leadership-lost", false));
        assert_eq!(means("rpc error making call: EOF"), ("forwarding-failed", false));
        for garbage in ["retried: No cluster leader", "", "[]", "disk on fire"] {
            assert_eq!(means(garbage), ("unknown-error", false));
        }
    }
}
