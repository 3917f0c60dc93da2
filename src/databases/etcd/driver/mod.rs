//! etcd: a key-value store on Raft, accessed through its JSON gateway.

mod discovery;
mod internals;
mod keys;
mod lease;
mod room;
pub(crate) mod row;

use std::io;
use std::process::Command;
use std::sync::Arc;
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use quorate_harness::client::{
    Action, Client, KnownError, Request, Response, StoredValue, Version,
};
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::{Key, NodeId, Object, Value};
use serde_json::{Value as Json, json};

use crate::cluster::endpoint::{Endpoint, Login};
use crate::cluster::http::{Answer, Http, NoAnswer};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::View;
use crate::driver::Variable;
use crate::driver::capabilities::{
    Admission, Done, Facts, Guarantees, Health, Lifecycle, Members, NewClient,
};
use crate::driver::facts::{Mode, Program, SystemInfo};
use crate::driver::padding::padded;
use crate::driver::room::{Gauge, Volume};
use crate::driver::{
    AnyClient, Cluster, Dialect, Modes, Pending, Removed, Role, Service, Start, TestData,
};

pub(super) use self::internals::INTERNALS;

const CLIENTS: u16 = 2379;
const PEERS: u16 = 2380;
/// The time limit per member, since one that lost its leader responds much later than the next one.
const MAX_WAIT: Duration = Duration::from_secs(2);

/// Read mode: any node answers from its applied state.
const SERIALIZABLE: &str = "serializable";

const NO_LOGIN: KnownError = KnownError::fail(
    "invalid auth token",
    "invalid-token",
    "a member that has restarted forgets who has logged in",
);

const FACTS: SystemInfo = SystemInfo {
    name: "etcd",
    about: "a key-value store on Raft",
    programs: &[Program { name: "etcd", version: &["--version"] }],
    packages: &["etcd-server"],
    download: None,
    licence: "Apache-2.0",
    megabytes: 14,
    oldest: (3, 4),
    tried: "3.4.23",
    has_cas: true,
    objects: &[Object::Register, Object::Lease],
    reads: &[
        Mode {
            name: "linearizable",
            about: "the leader confirms that it still leads before the node answers",
        },
        Mode { name: SERIALIZABLE, about: "the node answers from its applied state" },
    ],
    writes: &[Mode { name: "put", about: "acknowledged once a majority has it on disk" }],
    errors: &[
        NO_LOGIN,
        KnownError::fail(
            "requested lease not found",
            "lease-expired",
            "the lease expired before the lock was taken",
        ),
        KnownError::fail(
            "raft proposal dropped",
            "proposal-dropped",
            "the node knew of no leader, and did not forward it",
        ),
        KnownError::fail(
            "too many requests",
            "too-many-requests",
            "refused before it was proposed",
        ),
        KnownError::info(
            "request timed out",
            "request-timed-out",
            "it was proposed and may still be committed",
        ),
        KnownError::info(
            "context deadline exceeded",
            "deadline-exceeded",
            "the gateway stopped waiting for its node, which may still propose it",
        ),
        KnownError::info(
            "leader changed",
            "leader-changed",
            "the new leader may have received it from the old one",
        ),
        KnownError::info("server stopped", "server-stopped", "it may already have been proposed"),
        KnownError::info(
            "transport",
            "gateway-lost-node",
            "the gateway's own connection broke, perhaps after the request was sent",
        ),
    ],
};

#[derive(Debug)]
pub(super) struct Etcd;

impl Facts for Etcd {
    fn facts(&self) -> &SystemInfo {
        &FACTS
    }

    fn clock_skew_unsupported(&self) -> Option<&'static str> {
        Some("Go programs read the clock without the C library")
    }
}

impl Guarantees for Etcd {
    fn promise(&self, modes: Modes, _: &ClusterSpec) -> Promise {
        const SOURCE: &str = "etcd documentation, \"KV API guarantees\"; Ongaro 2014, chapter 6";
        if modes.read == SERIALIZABLE {
            return Promise {
                condition: Condition::Eventual,
                because: "any node answers serializable reads from its own state".into(),
                rule: None,
                reason: "A node that is isolated, slow or just restarted does not know the \
                         latest commits, and answers from its own state."
                    .into(),
                remedy: "read = \"linearizable\"".into(),
                source: SOURCE,
            };
        }
        Promise {
            condition: Condition::Linearizable,
            because: "writes go through Raft's log, and reads wait for its commit index".into(),
            rule: None,
            reason: "A majority has every acknowledged write on disk, and the leader confirms \
                     that it still leads before a read."
                .into(),
            remedy: String::new(),
            source: SOURCE,
        }
    }
}

impl Lifecycle for Etcd {
    fn services(&self, cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Vec<Service>> {
        let own = cluster.node(node);
        let url = |port| format!("http://{}", own.at(port));
        let all = cluster.nodes.iter();
        let all = all.map(|node| format!("{}=http://{}", node.name, node.at(PEERS)));
        let program = cluster.program(&FACTS, "etcd");
        let mut command = Command::new(&program);
        command.args(["--name", &own.name]).arg("--data-dir").arg(own.file("etcd"));
        command.args(["--listen-peer-urls", &url(PEERS)]);
        command.args(["--initial-advertise-peer-urls", &url(PEERS)]);
        command.args(["--listen-client-urls", &url(CLIENTS)]);
        command.args(["--advertise-client-urls", &url(CLIENTS)]);
        command.args(["--initial-cluster", &all.collect::<Vec<_>>().join(",")]);
        let state = if start == Start::Wiped { "existing" } else { "new" };
        command.args(["--initial-cluster-state", state]);
        command.args(["--logger", "zap", "--log-outputs", "stderr"]);
        command.args(internals::flags(&program, cluster.spec())?);
        Ok(vec![Service { name: "etcd", command }])
    }
}

impl Health for Etcd {
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            let (own, leader) = status(&cluster, node).await?;
            match leader {
                None => Err("the node knows of no leader".to_owned()),
                Some(leader) if leader == own => Ok(Role::Leader),
                Some(_) => Ok(Role::Follower),
            }
        })
    }
}

impl Admission for Etcd {
    fn dismiss(&self, cluster: &Arc<Cluster>, node: NodeId) -> Option<Done> {
        Some(Members::remove(self, cluster, node))
    }

    fn admit(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        start: Start,
    ) -> Pending<Result<(), String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            if start == Start::Wiped { set_member(&cluster, node, true).await } else { Ok(()) }
        })
    }
}

impl NewClient for Etcd {
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        AnyClient::new(EtcdClient { cluster: Arc::clone(cluster), http: None })
    }
}

impl TestData for Etcd {
    fn port(&self) -> u16 {
        CLIENTS
    }

    fn dialect(&self) -> &'static Dialect {
        &const {
            Dialect {
                variables: &[
                    ("ETCDCTL_PASSWORD", "password"),
                    ("ETCDCTL_INSECURE_TRANSPORT", "plaintext"),
                    ("ETCDCTL_CACERT", "sslrootcert"),
                    ("ETCDCTL_CERT", "sslcert"),
                    ("ETCDCTL_KEY", "sslkey"),
                ],
                environment: &[
                    ("ETCDCTL_ENDPOINTS", Variable::Servers),
                    ("ETCDCTL_DISCOVERY_SRV", Variable::PicksServer(&[])),
                ],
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
        Box::pin(keys::exist(Arc::clone(cluster), node))
    }

    fn mark(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        Box::pin(keys::mark(Arc::clone(cluster), node))
    }

    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        Box::pin(keys::is_marked(Arc::clone(cluster), node))
    }

    fn footprint(&self, volume: &Volume, _spec: &ClusterSpec) -> u64 {
        room::footprint(volume)
    }

    fn gauge(&self, cluster: &Cluster, node: NodeId) -> Option<Box<dyn Gauge>> {
        Some(room::gauge(cluster.node(node).endpoint(CLIENTS), cluster.spec().clients.value_size))
    }

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        removed: &Removed,
    ) -> Pending<Result<(), String>> {
        Box::pin(keys::remove(Arc::clone(cluster), node, removed.clone()))
    }
}

/// The member id of a node, and that of the leader, if the node knows one.
async fn status(cluster: &Cluster, node: NodeId) -> Result<(String, Option<String>), String> {
    let status = call(cluster, node, "/v3/maintenance/status", &json!({})).await?;
    let text = |json: &Json| json.as_str().map(str::to_owned);
    let own = text(&status["header"]["member_id"])
        .ok_or_else(|| format!("expected a header with a member_id, found {status}"))?;
    Ok((own, text(&status["leader"])))
}

/// Sends a request to query or change the cluster itself.
async fn call(cluster: &Cluster, node: NodeId, path: &str, ask: &Json) -> Result<Json, String> {
    let server = cluster.node(node).endpoint(CLIENTS);
    let mut http = log_in(&server).await.map_err(|error| error.to_string())?;
    let answer = http.post(server, path, ask).await.map_err(|error| error.to_string())?;
    discovery::document(&answer).map_err(|error| error.to_string())
}

/// An HTTP client that has logged in, if the cluster has users.
async fn log_in(server: &Endpoint) -> io::Result<Http> {
    let mut http = Http::default();
    if let Some(Login { user, password }) = &server.access.login {
        let login = json!({ "name": user, "password": password });
        let answer = http.post(server.clone(), "/v3/auth/authenticate", &login).await;
        let answer = discovery::document(&answer.map_err(io::Error::other)?)?;
        http.authorize(
            answer["token"].as_str().ok_or_else(|| io::Error::other("expected a token"))?,
        );
    }
    Ok(http)
}

/// Makes a node a new member, or no member, through any other node that knows a leader.
async fn set_member(cluster: &Cluster, node: NodeId, is_member: bool) -> Result<(), String> {
    let mut failure = "there is no other node".to_owned();
    for other in cluster.ids().filter(|other| *other != node) {
        let set =
            tokio::time::timeout(MAX_WAIT, set_member_by(cluster, node, is_member, other)).await;
        match set.unwrap_or_else(|_| Err(format!("no answer after {MAX_WAIT:?}"))) {
            Ok(()) => return Ok(()),
            Err(error) => failure = error,
        }
    }
    Err(failure)
}

async fn set_member_by(
    cluster: &Cluster,
    node: NodeId,
    is_member: bool,
    other: NodeId,
) -> Result<(), String> {
    let url = format!("http://{}", cluster.node(node).at(PEERS));
    let listed = call(cluster, other, "/v3/cluster/member/list", &json!({})).await?;
    let members = listed["members"].as_array().into_iter().flatten();
    // This also comes before adding, since an earlier attempt may have added it without an answer.
    for old in members.filter(|member| member["peerURLs"][0] == url.as_str()) {
        call(cluster, other, "/v3/cluster/member/remove", &json!({ "ID": old["ID"] })).await?;
    }
    if is_member {
        call(cluster, other, "/v3/cluster/member/add", &json!({ "peerURLs": [url] })).await?;
    }
    Ok(())
}

struct EtcdClient {
    cluster: Arc<Cluster>,
    /// Logged in, which holds for all members until one has restarted.
    http: Option<Http>,
}

impl Client for EtcdClient {
    async fn invoke(&mut self, request: Request) -> Response {
        let key = request.operation.key;
        let is_serializable = self.cluster.modes.read == SERIALIZABLE;
        let (path, document) = match request.operation.action {
            Action::Read => ("/v3/kv/range", range(key, is_serializable)),
            Action::Delete => ("/v3/kv/deleterange", json!({ "key": name(key) })),
            Action::Write(value) => {
                let text = padded(value, self.cluster.spec().clients.value_size);
                match self.cluster.spec().clients.extra_keys {
                    0 => ("/v3/kv/put", put(key, &text)),
                    extra_keys => ("/v3/kv/txn", batch(key, &text, extra_keys)),
                }
            }
            Action::Cas { expected, new } => ("/v3/kv/txn", compare_and_set(key, expected, new)),
            Action::Lock(action) => {
                return self.lock(request.node, key, action).await.unwrap_or_else(|error| error);
            }
            _ => return Response::Unavailable,
        };
        match self.post(request.node, path, &document).await {
            Ok(json) => parse_response(request.operation.action, &json),
            Err(error) => error,
        }
    }

    fn disconnect(&mut self) {
        self.http.iter_mut().for_each(Http::close);
    }
}

impl EtcdClient {
    /// Sends a request. Returns the document of a successful response.
    async fn post(&mut self, node: NodeId, path: &str, document: &Json) -> Result<Json, Response> {
        let server = self.cluster.node(node).endpoint(CLIENTS);
        let http = match &mut self.http {
            Some(http) => http,
            none => match log_in(&server).await {
                Ok(http) => none.insert(http),
                Err(_) => return Err(Response::Refused),
            },
        };
        match http.post(server, path, document).await {
            Ok(answer) => {
                let response = successful(&answer, self.cluster.spec());
                if response.as_ref().is_err_and(|refusal| refusal.is_error(&NO_LOGIN)) {
                    self.http = None;
                }
                response
            }
            Err(NoAnswer::Refused) => Err(Response::Refused),
            Err(NoAnswer::Broken) => Err(Response::ConnectionLost),
        }
    }
}

fn name(key: Key) -> String {
    BASE64.encode(format!("quorate/{key}"))
}

/// The range of all keys of registers.
fn all() -> Json {
    // In ASCII, 0 follows the slash.
    json!({ "key": BASE64.encode("quorate/"), "range_end": BASE64.encode("quorate0") })
}

fn encoded(value: Value) -> String {
    BASE64.encode(value.to_string())
}

fn range(key: Key, is_serializable: bool) -> Json {
    json!({ "key": name(key), "serializable": is_serializable })
}

fn put(key: Key, value: &str) -> Json {
    json!({ "key": name(key), "value": BASE64.encode(value) })
}

/// A transaction that writes a value, and sets further keys that no client reads.
fn batch(key: Key, value: &str, extra_keys: usize) -> Json {
    let extra = (0..extra_keys)
        .map(|number| json!({ "key": BASE64.encode(format!("quorate/batch/{number}")) }));
    let puts = extra.chain([put(key, value)]).map(|put| json!({ "requestPut": put }));
    json!({ "success": puts.collect::<Vec<_>>() })
}

/// Writes a value if the key holds the expected one; otherwise returns the current value.
fn compare_and_set(key: Key, expected: Option<Value>, new: Value) -> Json {
    let holds = match expected {
        Some(value) => json!({ "target": "VALUE", "key": name(key), "value": encoded(value) }),
        // A key that does not exist has version 0.
        None => json!({ "target": "VERSION", "key": name(key), "version": "0" }),
    };
    json!({
        "compare": [holds],
        "success": [{ "requestPut": put(key, &new.to_string()) }],
        "failure": [{ "requestRange": range(key, false) }],
    })
}

/// The document of a response, or its error.
fn successful(answer: &Answer, spec: &ClusterSpec) -> Result<Json, Response> {
    let json = answer.json().unwrap_or_default();
    if answer.status != 200 || !json["header"].is_object() {
        // Several errors share a code of gRPC, so etcd's own client tells them apart by their whole messages, too.
        let said = json["message"].as_str().or(json["error"].as_str()).unwrap_or_default();
        let said = said.trim_start_matches("etcdserver: ");
        let in_table = KnownError::with_message(FACTS.errors, said);
        return Err(Response::Error(spec.meaning(in_table, &answer.text())));
    }
    Ok(json)
}

/// Interprets a successful response.
fn parse_response(action: Action, json: &Json) -> Response {
    let found = match action {
        Action::Read => value(json),
        // It goes through the log even if the key does not exist.
        Action::Delete => return Response::Written,
        Action::Write(_) => return written(json),
        Action::Cas { .. } if json["succeeded"] == true => return written(json),
        _ => value(&json["responses"][0]["response_range"]),
    };
    match (found, action) {
        (Ok(value), Action::Read) => {
            // A key that does not exist has revision 0.
            match value.as_ref().map_or(Some(0), |_| number(&json["kvs"][0]["mod_revision"])) {
                Some(version) => Response::read_at(value, version),
                None => Response::read(value),
            }
        }
        (Ok(value), _) => Response::differs(value),
        (Err(()), _) => Response::error(&KnownError::UNKNOWN),
    }
}

/// A write succeeded, at the revision in the response header.
fn written(json: &Json) -> Response {
    number(&json["header"]["revision"]).map_or(Response::Written, Response::WrittenAt)
}

/// A 64-bit integer, which JSON represents as a string.
fn number(json: &Json) -> Option<Version> {
    json.as_str()?.parse().ok()
}

/// The value in a range response for one key; `None` if the key does not exist.
fn value(range: &Json) -> Result<Option<StoredValue>, ()> {
    let Some(encoded) = range["kvs"][0]["value"].as_str() else {
        return if range.is_object() { Ok(None) } else { Err(()) };
    };
    BASE64.decode(encoded).map(|bytes| Some(StoredValue::parse(bytes))).map_err(drop)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Interprets a response of etcd 3.4.23.
    fn parse_response(action: Action, status: u16, body: &'static str) -> Response {
        successful(&Answer::of(status, body), &ClusterSpec::default())
            .map_or_else(|error| error, |json| super::parse_response(action, &json))
    }

    const CAS: Action = Action::Cas { expected: Some(1), new: 2 };

    #[test]
    fn answers_are_understood() {
        let none = r#"{"header":{"revision":"2"}}"#;
        assert_eq!(parse_response(Action::Read, 200, none), Response::ValueAt(None, 0));
        let some = r#"{"header":{"revision":"9"},"kvs":[{"mod_revision":"7","value":"MTI="}]}"#;
        assert_eq!(parse_response(Action::Read, 200, some), Response::ValueAt(Some(12), 7));
        let bare = r#"{"header":{},"kvs":[{"key":"azA=","value":"MTI="}],"count":"1"}"#;
        assert_eq!(parse_response(Action::Read, 200, bare), Response::Value(Some(12)));
        assert_eq!(parse_response(Action::Write(1), 200, none), Response::WrittenAt(2));
        assert_eq!(parse_response(Action::Delete, 200, none), Response::Written);
        let done = r#"{"header":{"revision":"3"},"succeeded":true,"responses":[{}]}"#;
        assert_eq!(parse_response(CAS, 200, done), Response::WrittenAt(3));
        let differs =
            r#"{"header":{},"responses":[{"response_range":{"kvs":[{"value":"MTI="}]}}]}"#;
        assert_eq!(parse_response(CAS, 200, differs), Response::Differs(Some(12)));
        let is_new = r#"{"header":{},"responses":[{"response_range":{"header":{}}}]}"#;
        assert_eq!(parse_response(CAS, 200, is_new), Response::Differs(None));
    }

    #[test]
    fn errors_are_in_doubt_unless_the_table_is_sure() {
        let name = |status, body| match parse_response(Action::Write(1), status, body) {
            Response::Error(error) => (error.known().name, error.is_definite()),
            other => panic!("{other:?}"),
        };
        let timed_out = r#"{"error":"etcdserver: request timed out","code":14}"#;
        assert_eq!(name(503, timed_out), ("request-timed-out", false));
        assert_eq!(name(500, r#"{"error":"raft proposal dropped"}"#), ("proposal-dropped", true));
        let quoted = r#"{"message":"gave up after: raft proposal dropped"}"#;
        for garbage in [quoted, "", "<html>", "[]", r#"{"error":"disk on fire"}"#] {
            assert_eq!(name(200, garbage), ("unknown-error", false));
        }
    }
}
