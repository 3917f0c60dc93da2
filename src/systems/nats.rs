//! NATS JetStream: a key-value bucket, which is a stream that keeps the last message of each subject.
//!
//! The client speaks the text protocol of NATS itself, since the available crates learn the addresses of the other
//! servers and switch to them.

use std::io;
use std::net::SocketAddr;
use std::process::Command;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use hyper::Request as HttpRequest;
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::time::timeout;

use super::client::{self, AnyClient, Broken, SessionClient};
use super::facts::{Mode, Program, SystemInfo};
use super::install::{Download, Source};
use super::{Cluster, DataLossHazard, Modes, Pending, Role, Service, Start, System, TestData};
use crate::client::{Action, KnownError, Request, Response, Version};
use crate::endpoint::{Endpoint, Login, Stream};
use crate::http::Http;
use crate::promise::{Condition, Promise};
use crate::protocol::{Key, NodeId, Object, Value};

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

/// The subject of the writes that confirm reads. It is no key.
const CONFIRMATION: &str = "$KV.quorate.confirmation";
/// The maximum size of a response.
const ANSWER_BYTES_MAX: usize = 1 << 20;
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
            "wrong last sequence",
            "wrong-last-sequence",
            "a leader that was replaced rejects what the new one, which also receives it, may accept",
        ),
        KnownError::fail(
            NOT_AS_EXPECTED,
            "not-as-expected",
            "the value read, possibly stale, did not match, so nothing was written",
        ),
        KnownError::fail(
            "NATS/1.0 503",
            "no-responders",
            "the server knew of no leader, and delivered it to no server",
        ),
        KnownError::fail(
            "JetStream system temporarily unavailable",
            "unavailable",
            "only gets end like this, also the one before a compare-and-set",
        ),
    ],
};

#[derive(Debug)]
pub(super) struct Nats;

impl System for Nats {
    fn facts(&self) -> &'static SystemInfo {
        &FACTS
    }

    fn clock_skew_unsupported(&self) -> Option<&'static str> {
        Some("Go programs read the clock without the C library")
    }

    fn promise(&self, modes: Modes) -> Promise {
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

    fn unsynced(&self, modes: Modes) -> Option<DataLossHazard> {
        (modes.write != SYNCED).then_some(DataLossHazard {
            reason: "Servers sync their writes every two minutes.",
            remedy: "write = \"synced\", which is sync_interval = always",
            source: "NATS documentation, \"JetStream\", sync_interval",
        })
    }

    fn services(&self, cluster: &Cluster, node: NodeId, _start: Start) -> io::Result<Vec<Service>> {
        let own = cluster.node(node);
        let url = |address: SocketAddr| format!("nats://{address}");
        let routes: Vec<String> = cluster.nodes.iter().map(|node| url(node.at(PEERS))).collect();
        let mut command = Command::new(match FACTS.installed_program() {
            Some(program) => program.name.into(),
            None => FACTS.home().join("bin/nats-server"),
        });
        command.args(["--name", &own.name, "--addr", &own.ip.to_string()]);
        command.args(["--port", &CLIENTS.to_string(), "--http_port", &MONITORING.to_string()]);
        command.arg("--jetstream").arg("--store_dir").arg(own.file("data"));
        command.args(["--cluster_name", "quorate", "--cluster", &url(own.at(PEERS))]);
        command.args(["--routes", &routes.join(",")]);
        if cluster.modes.write == SYNCED {
            let config = own.write("nats.conf", "jetstream { sync_interval: always }\n")?;
            command.arg("--config").arg(config);
        }
        Ok(vec![Service { name: "nats", command }])
    }

    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            let status = status(&cluster, node).await?;
            let stream = &status["account_details"][0]["stream_detail"][0];
            match stream["cluster"]["leader"].as_str() {
                None | Some("") => Err("the stream has no leader".to_owned()),
                Some(leader) if leader == cluster.node(node).name => Ok(Role::Leader),
                Some(_) => Ok(Role::Follower),
            }
        })
    }

    /// Before there is a bucket, the servers elect a leader that places streams.
    fn ready(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            match status(&cluster, node).await?["meta_cluster"]["leader"].as_str() {
                None | Some("") => Err("the cluster has no leader".to_owned()),
                Some(_) => Ok(()),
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

    fn test_data(&self) -> Option<&'static dyn TestData> {
        Some(&Nats)
    }

    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        SessionClient::<Connection>::boxed(cluster)
    }
}

impl TestData for Nats {
    fn port(&self) -> u16 {
        CLIENTS
    }

    fn home(&self) -> &'static str {
        "bucket `quorate`"
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        let answer = ask_stream(cluster.node(node).endpoint(CLIENTS), "INFO", String::new());
        Box::pin(async move {
            const NO_STREAM: u32 = 10059;
            let answer = answer.await?;
            if answer["error"]["err_code"] == NO_STREAM {
                return Ok(false);
            }
            succeeded(&answer, "config").map(|()| true)
        })
    }

    fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let bucket = bucket(cluster.nodes.len()).to_string();
        let answer = ask_stream(cluster.node(node).endpoint(CLIENTS), "CREATE", bucket);
        Box::pin(async move { succeeded(&answer.await?, "config") })
    }

    fn remove(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let answer = ask_stream(cluster.node(node).endpoint(CLIENTS), "DELETE", String::new());
        Box::pin(async move { succeeded(&answer.await?, "success") })
    }
}

/// Sends a request about the stream of the bucket.
async fn ask_stream(server: Endpoint, what: &str, body: String) -> Result<Json, String> {
    let subject = format!("$JS.API.STREAM.{what}.KV_quorate");
    let answered = async { Connection::open(&server).await?.ask(&subject, "", &body).await };
    answered.await.map(|answer| answer.json()).map_err(|error: io::Error| error.to_string())
}

/// Checks that a response has this field, which errors lack.
fn succeeded(answer: &Json, field: &str) -> Result<(), String> {
    if answer[field].is_null() { Err(answer.to_string()) } else { Ok(()) }
}

/// The configuration that the official clients give to a bucket, with a replica on each node.
fn bucket(nodes: usize) -> Json {
    json!({
        "name": "KV_quorate",
        "subjects": ["$KV.quorate.>"],
        "num_replicas": nodes,
        "max_msgs_per_subject": 1,
        "discard": "new",
        "allow_direct": true,
        "allow_rollup_hdrs": true,
        "deny_delete": true,
    })
}

/// Creates the bucket, unless it exists. False if it cannot be created yet, or if the leader of the stream is not that of
/// the cluster. Both should be the same, since an isolated server only answers gets as long as it knows both leaders.
async fn create_bucket(cluster: &Cluster) -> io::Result<bool> {
    let mut server = Connection::open(&cluster.node(0).endpoint(CLIENTS)).await?;
    let bucket = bucket(cluster.nodes.len()).to_string();
    let created = server.ask("$JS.API.STREAM.CREATE.KV_quorate", "", &bucket).await?.json();
    let status = status(cluster, 0).await.map_err(io::Error::other)?;
    let leader = &status["meta_cluster"]["leader"];
    if !created["config"].is_object() {
        return Ok(false);
    }
    if created["cluster"]["leader"] != *leader {
        let preferred = json!({ "placement": { "preferred": leader } }).to_string();
        server.ask("$JS.API.STREAM.LEADER.STEPDOWN.KV_quorate", "", &preferred).await?;
    }
    Ok(created["cluster"]["leader"] == *leader)
}

/// What a server knows of JetStream and its streams.
async fn status(cluster: &Cluster, node: NodeId) -> Result<Json, String> {
    let request = HttpRequest::builder().uri("/jsz?streams=true");
    let address = cluster.node(node).at(MONITORING);
    let answer = Http::default().send(address, request, String::new()).await;
    let answer = answer.map_err(|error| error.to_string())?;
    answer.json().ok_or_else(|| format!("expected JSON, found {}", answer.text()))
}

impl client::Session for Connection {
    async fn open(cluster: &Cluster, node: NodeId) -> io::Result<Self> {
        Self::open(&cluster.node(node).endpoint(CLIENTS)).await
    }

    async fn carry_out(&mut self, cluster: &Cluster, request: Request) -> Result<Response, Broken> {
        Ok(carry_out(self, request, cluster.modes.read).await?)
    }
}

fn subject(key: Key) -> String {
    format!("$KV.quorate.k{key}")
}

async fn carry_out(server: &mut Connection, request: Request, read: &str) -> io::Result<Response> {
    let subject = subject(request.operation.key);
    match request.operation.action {
        Action::Read if read == DIRECT => {
            let answer =
                server.ask(&format!("$JS.API.DIRECT.GET.KV_quorate.{subject}"), "", "").await?;
            Ok(answer.direct().map_or_else(|| answer.error(), Found::response))
        }
        Action::Read => {
            let answer = get(server, &subject).await?;
            let Some(found) = answer.stored() else { return Ok(answer.error()) };
            if read == LEADER {
                return Ok(found.response());
            }
            let condition = format!(
                "{}Nats-Expected-Last-Subject-Sequence-Subject: {subject}\r\n",
                if_last(found.version)
            );
            let answer = server.ask(CONFIRMATION, &condition, "").await?;
            Ok(match answer.written() {
                Response::WrittenAt(_) => found.response(),
                other => other,
            })
        }
        Action::Write(value) => Ok(server.ask(&subject, "", &value.to_string()).await?.written()),
        Action::Cas { expected, new } => {
            let answer = get(server, &subject).await?;
            let Some(found) = answer.stored() else { return Ok(answer.error()) };
            if found.value != expected {
                return Ok(Response::Error(KnownError::find(FACTS.errors, NOT_AS_EXPECTED)));
            }
            let condition = if_last(found.version);
            Ok(server.ask(&subject, &condition, &new.to_string()).await?.written())
        }
        _ => Ok(Response::Unavailable),
    }
}

/// Asks the leader for the last message of a subject.
async fn get(server: &mut Connection, subject: &str) -> io::Result<Answer> {
    let last = json!({ "last_by_subj": subject }).to_string();
    server.ask("$JS.API.STREAM.MSG.GET.KV_quorate", "", &last).await
}

/// The header of a write that is rejected unless the last message of its subject has this version.
fn if_last(version: Version) -> String {
    format!("Nats-Expected-Last-Subject-Sequence: {version}\r\n")
}

/// A value, and its sequence number in the stream; 0 if it was never written.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Found {
    value: Option<Value>,
    version: Version,
}

impl Found {
    const NOTHING: Self = Self { value: None, version: 0 };

    fn response(self) -> Response {
        Response::ValueAt(self.value, self.version)
    }
}

/// A response: its headers, starting with a status line, and its body.
#[derive(Debug)]
struct Answer {
    headers: String,
    body: Vec<u8>,
}

impl Answer {
    fn json(&self) -> Json {
        serde_json::from_slice(&self.body).unwrap_or_default()
    }

    fn text(&self) -> String {
        format!("{}{}", self.headers, String::from_utf8_lossy(&self.body))
    }

    fn error(&self) -> Response {
        Response::Error(KnownError::find(FACTS.errors, &self.text()))
    }

    /// Interprets the response to a write.
    fn written(&self) -> Response {
        let json = self.json();
        match json["seq"].as_i64() {
            Some(version) if json["error"].is_null() => Response::WrittenAt(version),
            _ => self.error(),
        }
    }

    /// Interprets the response of the leader to a get; `None` if it is an error.
    fn stored(&self) -> Option<Found> {
        const NO_MESSAGE: u32 = 10037;
        let json = self.json();
        if json["error"]["err_code"] == NO_MESSAGE {
            return Some(Found::NOTHING);
        }
        let message = &json["message"];
        let data = BASE64.decode(message["data"].as_str()?).ok()?;
        Some(Found { value: Some(number(&data)?), version: message["seq"].as_i64()? })
    }

    /// Interprets the response to a direct get; `None` if it is an error.
    fn direct(&self) -> Option<Found> {
        if self.headers.starts_with("NATS/1.0 404") {
            return Some(Found::NOTHING);
        }
        let version = self.headers.lines().find_map(|line| line.strip_prefix("Nats-Sequence: "))?;
        Some(Found { value: Some(number(&self.body)?), version: version.parse().ok()? })
    }
}

fn number<T: std::str::FromStr>(text: &[u8]) -> Option<T> {
    std::str::from_utf8(text).ok()?.parse().ok()
}

/// A connection to one server. It is unusable after an error.
#[derive(Debug)]
struct Connection {
    stream: BufReader<Stream>,
    /// Responses are sent to subjects with this prefix, which no other connection uses.
    inbox: String,
    asked: u64,
}

impl Connection {
    async fn open(to: &Endpoint) -> io::Result<Self> {
        static COUNT: AtomicU64 = AtomicU64::new(1);
        let inbox = format!("inbox.{}", COUNT.fetch_add(1, Ordering::Relaxed));
        // The server starts with a description of itself, and then expects TLS if it has that.
        let mut stream = BufReader::new(to.connect_plainly().await?);
        stream.read_line(&mut String::new()).await?;
        let stream = BufReader::new(to.encrypt(stream.into_inner()).await?);
        let mut connection = Self { stream, inbox, asked: 0 };
        let mut options = json!({ "verbose": false, "headers": true, "no_responders": true });
        if let Some(Login { user, password }) = &to.access.login {
            options["user"] = user.as_str().into();
            options["pass"] = password.as_str().into();
        }
        let hello = format!("CONNECT {options}\r\nSUB {}.* 1\r\nPING\r\n", connection.inbox);
        connection.stream.write_all(hello.as_bytes()).await?;
        loop {
            match connection.line().await? {
                line if line == "PONG" => return Ok(connection),
                line if line.starts_with("-ERR") => return Err(io::Error::other(line)),
                _ => {}
            }
        }
    }

    /// Publishes a message, and waits for the response.
    async fn ask(&mut self, subject: &str, headers: &str, body: &str) -> io::Result<Answer> {
        self.asked += 1;
        let reply_to = format!("{}.{}", self.inbox, self.asked);
        self.stream.write_all(published(subject, &reply_to, headers, body).as_bytes()).await?;
        loop {
            let line = self.line().await?;
            let words: Vec<&str> = line.split(' ').collect();
            let (header_bytes, bytes) = match words[..] {
                ["MSG", _, _, bytes] => (Some(0), bytes),
                ["HMSG", _, _, header_bytes, bytes] => (header_bytes.parse().ok(), bytes),
                _ => return Err(io::Error::other(line)),
            };
            let bytes = bytes.parse().ok().filter(|bytes| *bytes <= ANSWER_BYTES_MAX);
            let (Some(header_bytes), Some(bytes)) = (header_bytes, bytes) else {
                return Err(io::Error::other(line));
            };
            let mut message = vec![0; bytes + "\r\n".len()];
            self.stream.read_exact(&mut message).await?;
            message.truncate(bytes);
            if words[1] == reply_to {
                let body = message.split_off(header_bytes.min(bytes));
                let headers = String::from_utf8_lossy(&message).into_owned();
                return Ok(Answer { headers, body });
            }
        }
    }

    /// The next line that is no PING, which is answered here.
    async fn line(&mut self) -> io::Result<String> {
        loop {
            let mut line = String::new();
            if self.stream.read_line(&mut line).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
            let line = line.trim_end();
            if line != "PING" {
                return Ok(line.to_owned());
            }
            self.stream.write_all(b"PONG\r\n").await?;
        }
    }
}

/// The command that publishes a message with headers, each of which ends in a line break.
fn published(subject: &str, reply_to: &str, headers: &str, body: &str) -> String {
    let headers = format!("NATS/1.0\r\n{headers}\r\n");
    let bytes = headers.len() + body.len();
    format!("HPUB {subject} {reply_to} {} {bytes}\r\n{headers}{body}\r\n", headers.len())
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A response of NATS 2.15.1.
    fn answer(headers: &str, body: &str) -> Answer {
        Answer { headers: headers.to_owned(), body: body.into() }
    }

    fn error(answer: &Answer) -> (&'static str, bool) {
        match answer.written() {
            Response::Error(error) => (error.name, error.is_definite),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn messages_have_the_lengths_of_their_parts() {
        let message = published("$KV.quorate.k1", "inbox.1.2", &if_last(7), "42");
        let parts = "HPUB $KV.quorate.k1 inbox.1.2 52 54\r\n\
                     NATS/1.0\r\nNats-Expected-Last-Subject-Sequence: 7\r\n\r\n42\r\n";
        assert_eq!(message, parts);
    }

    #[test]
    fn responses_are_understood() {
        let written = answer("", r#"{"stream":"KV_quorate","seq":5}"#);
        assert_eq!(written.written(), Response::WrittenAt(5));
        let found = Some(Found { value: Some(6), version: 2 });
        let direct = "NATS/1.0\r\nNats-Stream: KV_quorate\r\nNats-Subject: $KV.quorate.k1\r\nNats-Sequence: 2\r\n\r\n";
        assert_eq!(answer(direct, "6").direct(), found);
        let stored = r#"{"type":"io.nats.jetstream.api.v1.stream_msg_get_response",
                         "message":{"subject":"$KV.quorate.k1","seq":2,"data":"Ng=="}}"#;
        assert_eq!(answer("", stored).stored(), found);
        let none = answer("NATS/1.0 404 Message Not Found\r\n\r\n", "");
        assert_eq!(none.direct(), Some(Found::NOTHING));
        let none = r#"{"error":{"code":404,"err_code":10037,"description":"no message found"}}"#;
        assert_eq!(answer("", none).stored(), Some(Found::NOTHING));
    }

    #[test]
    fn errors_are_in_doubt_unless_the_table_is_sure() {
        let changed = r#"{"error":{"code":400,"err_code":10071,"description":"wrong last sequence: 1"},"seq":0}"#;
        assert_eq!(error(&answer("", changed)), ("wrong-last-sequence", false));
        let no_responders = answer("NATS/1.0 503\r\nNats-Subject: $KV.quorate.k1\r\n\r\n", "");
        assert_eq!(error(&no_responders), ("no-responders", true));
        let unavailable = r#"{"error":{"code":503,"err_code":10008,
                              "description":"JetStream system temporarily unavailable"}}"#;
        assert_eq!(error(&answer("", unavailable)), ("unavailable", true));
        for garbage in ["", "[]", r#"{"error":{"code":500,"description":"disk on fire"}}"#] {
            assert_eq!(error(&answer("", garbage)), ("unknown-error", false));
            assert_eq!(answer("", garbage).stored(), None);
        }
    }
}
