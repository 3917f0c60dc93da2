//! The user's own client: a program that takes requests and gives responses as lines of JSON. `docs/your-store.md` has the
//! protocol.

mod start;
mod usage;

use std::collections::BTreeMap;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use quorate_databases::cluster::own_server::ServerInterface;
use quorate_databases::cluster::spec::ClusterSpec;
use quorate_databases::driver::{AnyClient, Cluster, Driver, Member, TestData};
use quorate_databases::own_server::functions::{FENCED_WRITE, Message};
use quorate_databases::own_server::{DIFFERS, Shell, address_variables};
use quorate_harness::client::{Action, Client, KnownError, Operation, Request, Response};
use quorate_harness::object::{Returns, register_value};
use quorate_harness::protocol::{NodeId, Object};
use quorate_harness::support::time::Nanos;
use quorate_harness::support::warnings::warn;
use quorate_platform::process::last_lines;
use serde_json::{Value as Json, json};
use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::unix::pipe::{Receiver, Sender};
use tokio::time::timeout;

use crate::clients::fenced_resource::{FencedResource, Tokens};
use crate::clients::siblings::{Seen, SiblingsClient};
use crate::hosts::LOGS;
use crate::running::{Halt, HaltingClient};

/// A process that owes a response for this long after its timeout is replaced. Starting one may take much of a core.
const LATE_MAX: Duration = Duration::from_secs(3);
/// The same for its first response, before which it has to start.
const START_MAX: Duration = Duration::from_secs(60);
/// How long a request waits for a process that is still busy with an earlier one.
const BUSY_MAX: Duration = Duration::from_millis(100);
const LINE_BYTES_MAX: u64 = 1 << 20;

/// Histories have it as any other unknown error.
pub(crate) static MISTAKE: KnownError =
    KnownError { reason: "the client program has broken the protocol", ..KnownError::UNKNOWN };

static FAILED: KnownError = KnownError::fail("", "failed", "the client program says so");
pub(crate) static BUSY: KnownError =
    KnownError::fail("", "client-busy", "the client program has not answered an earlier request");

/// Makes the clients of a cluster: the user's program if the spec has one, and otherwise those of the system.
#[derive(Debug, Clone)]
pub(crate) struct ClientFactory {
    system: &'static Driver,
    cluster: Arc<Cluster>,
    program: Option<Arc<Program>>,
    pub(crate) seen: Arc<Seen>,
    tokens: Arc<Tokens>,
    /// Set for a cluster whose room is shared with others.
    halt: Option<Halt>,
}

#[derive(Debug)]
struct Program {
    command: String,
    /// The cluster, with the port of each node.
    cluster: Cluster,
    log: PathBuf,
    /// The beginning of all keys. Quorate cannot delete the keys of an earlier run, so each run has its own.
    prefix: String,
    usage: Arc<usage::Usage>,
    seen: Arc<Seen>,
}

impl ClientFactory {
    pub(crate) fn new(system: &'static Driver, cluster: &Arc<Cluster>, run: &Path) -> Self {
        let seen = Arc::<Seen>::default();
        if let Some(ServerInterface::Http(api)) =
            cluster.spec().server.as_ref().map(|server| &server.interface)
        {
            seen.has_contexts.store(api.context.is_some(), Ordering::Relaxed);
        }
        let program = cluster.spec().clients.program.clone().map(|command| {
            let usual = system.test_data.map(TestData::port);
            let with_port = |node: &Member| Member { port: node.port.or(usual), ..node.clone() };
            let nodes = cluster.nodes.iter().map(with_port).collect();
            let now = std::time::UNIX_EPOCH.elapsed().unwrap_or_default();
            Arc::new(Program {
                command,
                cluster: Cluster { nodes, ..Cluster::clone(cluster) },
                log: run.join(LOGS).join("client.log"),
                prefix: format!("quorate-{:x}-", now.as_micros()),
                usage: Arc::default(),
                seen: Arc::clone(&seen),
            })
        });
        Self {
            system,
            cluster: Arc::clone(cluster),
            program,
            seen,
            tokens: Arc::default(),
            halt: None,
        }
    }

    /// Lets the clients of a cluster that already runs stop the load.
    pub(crate) fn halting(self, halt: &Halt) -> Self {
        Self { halt: Some(halt.clone()), ..self }
    }

    pub(crate) fn client(&self) -> AnyClient {
        self.wrapped(match &self.program {
            None => self.system.db.client(&self.cluster),
            Some(program) => program.client(None, crate::clients::first_requests::ANSWER_MAX),
        })
    }

    /// Adds what Quorate does in the place of a client: it passes contexts on, or is the resource of a lease.
    fn wrapped(&self, mut inner: AnyClient) -> AnyClient {
        if let Some(halt) = self.halt.clone() {
            inner =
                AnyClient::new(HaltingClient { inner, cluster: Arc::clone(&self.cluster), halt });
        }
        let clients = &self.cluster.spec().clients;
        if clients.object == Object::Lease && !clients.offers(FENCED_WRITE) {
            return AnyClient::new(FencedResource { inner, tokens: Arc::clone(&self.tokens) });
        }
        if !self.cluster.spec().keeps_siblings() {
            return inner;
        }
        AnyClient::new(SiblingsClient {
            inner,
            seen: Arc::clone(&self.seen),
            cluster: Arc::clone(&self.cluster),
        })
    }

    /// What templates or a program operate on.
    pub(crate) fn object(&self) -> Object {
        self.cluster.spec().clients.object
    }

    /// The CPU time that the programs of timed clients have used for each request. Those that still run do not count.
    pub(crate) fn cpu_per_request(&self) -> Option<Nanos> {
        self.program.as_ref()?.usage.per_request()
    }
}

/// A client with a process for each node that it has used.
struct ProgramClient {
    program: Arc<Program>,
    processes: BTreeMap<NodeId, Process>,
    /// A process that was started before the run, and has been sent one request.
    started: Option<(NodeId, Shell)>,
    /// That of the last request, if it was a read.
    context: Json,
    timeout: Duration,
}

struct Process {
    /// It comes first, since it must be dropped while the process still runs.
    meter: Option<usage::Meter>,
    shell: Shell,
    input: Sender,
    output: BufReader<Receiver>,
    /// The part of a line that has arrived. It outlasts a request that times out.
    line: Vec<u8>,
    /// The id of the last request.
    id: u64,
    /// When that was sent, unless it has been answered.
    pending_since: Option<Instant>,
}

impl Program {
    fn client(self: &Arc<Self>, started: Option<(NodeId, Shell)>, timeout: Duration) -> AnyClient {
        AnyClient::new(ProgramClient {
            program: Arc::clone(self),
            processes: BTreeMap::new(),
            started,
            context: Json::Null,
            timeout,
        })
    }

    fn spawn(&self, node: NodeId, timeout: Duration) -> io::Result<Shell> {
        let mut command = Shell::command(&self.command, self.cluster.node(node));
        // A driver that gives up a little sooner than Quorate is free for the next request.
        command.env("QUORATE_CLIENT_TIMEOUT_MS", (timeout * 9 / 10).as_millis().to_string());
        command.envs(address_variables(&self.cluster, node)).envs(self.cluster.spec().variables());
        let log = File::options().create(true).append(true).open(&self.log)?;
        Shell::spawn(command.stdout(Stdio::piped()).stderr(log), self.cluster.node(node))
    }

    /// A request as a line.
    fn request(&self, id: u64, (process, message): (u32, &Message), context: Json) -> String {
        let named = |key: &Json| Json::from(format!("{}{key}", self.prefix));
        let mut request = json!({ "id": id, "op": message.name });
        for (name, value) in &message.arguments {
            request[*name] = if *name == "key" { named(value) } else { value.clone() };
        }
        for key in keys_in(request.get_mut("txn")) {
            *key = named(key);
        }
        if message.call.is_none() || self.cluster.spec().clients.object.is_lock() {
            request["process"] = process.into();
        }
        if !context.is_null() && message.returns() == Returns::Nothing {
            request["context"] = context;
        }
        format!(
            "{request}
"
        )
    }

    /// The result of a transaction, with the numbers of its keys.
    fn with_numbers(&self, mut accesses: Json) -> Json {
        for key in keys_in(Some(&mut accesses)) {
            let number =
                key.as_str().and_then(|name| name.strip_prefix(&self.prefix)?.parse::<u32>().ok());
            *key = number.into();
        }
        accesses
    }
}

/// The key of each access of a transaction.
fn keys_in(accesses: Option<&mut Json>) -> impl Iterator<Item = &mut Json> {
    accesses
        .and_then(Json::as_array_mut)
        .into_iter()
        .flatten()
        .filter_map(|access| access.get_mut(1))
}

impl Process {
    /// Takes over the pipes of a shell, in the runtime of its client.
    fn of(mut shell: Shell) -> io::Result<Self> {
        let (input, output) =
            shell.0.stdin.take().zip(shell.0.stdout.take()).ok_or(io::ErrorKind::BrokenPipe)?;
        Ok(Self {
            meter: None,
            shell,
            input: Sender::from_owned_fd(input.into())?,
            output: BufReader::new(Receiver::from_owned_fd(output.into())?),
            line: Vec::new(),
            id: 0,
            pending_since: None,
        })
    }

    /// The response to the pending request. The error is a clause about the program.
    async fn response(&mut self, log: &Path) -> Result<Json, String> {
        let _ = (&mut self.output).take(LINE_BYTES_MAX).read_until(b'\n', &mut self.line).await;
        if self.line.is_empty() {
            // Its log and its status may follow the end of its output.
            tokio::time::sleep(BUSY_MAX).await;
            let status = self.shell.0.try_wait().ok().flatten();
            let how = status
                .map_or("closed its output".to_owned(), |status| format!("exited ({status})"));
            let last = last_lines(log).unwrap_or_default();
            return Err(format!(
                "{how}; client.log ends with `{}`",
                last.lines().last().unwrap_or_default().trim()
            ));
        }
        let line = std::mem::take(&mut self.line);
        self.pending_since = None;
        let response = serde_json::from_slice::<Json>(&line).ok().filter(|it| it["id"] == self.id);
        response.ok_or_else(|| {
            let line: String = String::from_utf8_lossy(&line).trim().chars().take(80).collect();
            format!("printed `{line}`; expected a JSON object with the id of the request, and logs on standard error")
        })
    }
}

impl ProgramClient {
    async fn ask(
        &mut self,
        Request { node, operation, process: client }: Request,
    ) -> Result<Response, String> {
        let (program, context) = (&self.program, self.context.take());
        let Some(message) = Message::of(program.cluster.spec(), operation) else {
            return Ok(Response::Unavailable);
        };
        let cannot_start = |error: io::Error| format!("cannot start: {error}");
        if let Some((node, shell)) = self.started.take() {
            let meter = program
                .cluster
                .spec()
                .clients
                .is_timed
                .then(|| usage::Meter::start(shell.0.id(), &program.usage));
            self.processes.insert(
                node,
                Process {
                    meter,
                    id: 1,
                    pending_since: Some(Instant::now()),
                    ..Process::of(shell).map_err(cannot_start)?
                },
            );
        }
        if let Some(process) = self.processes.get_mut(&node)
            && let Some(since) = process.pending_since
        {
            let limit = if process.id > 1 { LATE_MAX } else { START_MAX };
            match timeout(BUSY_MAX, process.response(&program.log)).await {
                Ok(late) => drop(late?),
                Err(_) if since.elapsed() < limit => return Ok(Response::error(&BUSY)),
                Err(_) => drop(self.processes.remove(&node)),
            }
        }
        let process = match self.processes.entry(node) {
            std::collections::btree_map::Entry::Occupied(known) => known.into_mut(),
            std::collections::btree_map::Entry::Vacant(new) => new.insert(
                program.spawn(node, self.timeout).and_then(Process::of).map_err(cannot_start)?,
            ),
        };
        let request = program.request(process.id + 1, (client, &message), context);
        process.meter.iter_mut().for_each(usage::Meter::count_request);
        (process.id, process.pending_since) = (process.id + 1, Some(Instant::now()));
        // If the process has exited, the end of its output says so.
        let _ = process.input.write_all(request.as_bytes()).await;
        let response = process.response(&program.log).await?;
        if operation.action == Action::Read && !response["context"].is_null() {
            if program.cluster.spec().keeps_siblings() {
                program.seen.has_contexts.store(true, Ordering::Relaxed);
                self.context = response["context"].clone();
            } else {
                warn(
                    "the client program returns a context, which only versions = \"vector-clocks\" in [server.quorums] passes on",
                );
            }
        }
        let result = response.get("value").cloned();
        let result = result.map(|value| {
            if message.returns() == Returns::Accesses { program.with_numbers(value) } else { value }
        });
        meaning(program.cluster.spec(), (operation, &message), &response, result.as_ref())
    }
}

impl Client for ProgramClient {
    async fn invoke(&mut self, request: Request) -> Response {
        self.ask(request).await.unwrap_or_else(|mistake| {
            self.processes.remove(&request.node);
            let mistake = self.program.cluster.spec().secrets.mask().text(&mistake);
            Response::error(MISTAKE.with_text(&format!("the client program {mistake}")))
        })
    }
}

/// Interprets a response, whose field `value` has this result. The error is a clause about the program.
fn meaning(
    spec: &ClusterSpec,
    (operation, message): (Operation, &Message),
    response: &Json,
    result: Option<&Json>,
) -> Result<Response, String> {
    // A serialiser may write every field of a struct, also those without a value.
    let has_error = !response["error"].is_null() && response["error"] != "";
    let error = &match &response["error"] {
        Json::String(text) if has_error => text.clone(),
        other if has_error => other.to_string(),
        _ => "no field `error`".to_owned(),
    };
    Ok(match (response["type"].as_str(), operation.action) {
        (Some("ok"), _) if message.call.is_none() && result.is_none() => Response::Written,
        (Some("ok"), _) => {
            let text = || spec.secrets.mask().text(&response.to_string());
            let needs_none = matches!(message.returns(), Returns::Nothing | Returns::OfOwnChange);
            match result.or(needs_none.then_some(&Json::Null)) {
                Some(result) => (message.response(spec, operation, result))
                    .unwrap_or_else(|| message.wrong_form(&text())),
                // That is no claim of the store: a serialiser may leave out an empty field.
                None => message.malformed(&format!("{}, without a field `value`", text())),
            }
        }
        (Some("fail"), _) if message.may_be_rejected() && !has_error => Response::REJECTED,
        (Some("fail"), Action::Cas { .. }) if !has_error => match response.get("found") {
            Some(found) => Response::differs(register_value(found)),
            None => Response::error(&DIFFERS),
        },
        (Some("fail"), Action::Delete) if !has_error => Response::REJECTED,
        (Some("fail"), _) => Response::error(FAILED.with_text(&spec.secrets.mask().text(error))),
        (Some("refused"), _) => Response::Refused,
        (Some("info"), _) => Response::Error(spec.meaning(&KnownError::UNKNOWN, error)),
        _ => {
            return Err(format!(
                "answered with {response}; expected the type ok, fail, refused or info"
            ));
        }
    })
}

#[cfg(test)]
mod tests {
    use quorate_checker::EventKind;
    use quorate_harness::client::classify;

    use super::*;

    #[test]
    fn only_an_explicit_response_decides_an_outcome() {
        let values = [
            None,
            Some(json!(null)),
            Some(json!(3)),
            Some(json!("3")),
            Some(json!("x")),
            Some(json!(3.5)),
        ];
        let actions = [Action::Read, Action::Write(3), Action::Cas { expected: None, new: 3 }];
        for kind in ["ok", "fail", "refused", "info", "OK", ""] {
            for (value, action) in
                values.iter().flat_map(|value| actions.map(|action| (value, action)))
            {
                let mut response = json!({ "type": kind });
                if let Some(value) = value {
                    response["value"] = value.clone();
                }
                let (spec, operation) = (ClusterSpec::default(), Operation { key: 0, action });
                let message = Message::of(&spec, operation).unwrap();
                let response = meaning(&spec, (operation, &message), &response, value.as_ref())
                    .unwrap_or(Response::error(&KnownError::UNKNOWN));
                let outcome = classify(&Operation { key: 0, action }, &response);
                let is_value = value.is_some();
                let expected = match (kind, action) {
                    ("ok", Action::Read) if !is_value => EventKind::Fail,
                    ("ok", _) => EventKind::Ok,
                    ("fail" | "refused", _) | (_, Action::Read) => EventKind::Fail,
                    _ => EventKind::Info,
                };
                assert_eq!(outcome.kind, expected, "{kind} {value:?} {action:?}");
                assert_eq!(
                    outcome.read.is_some() || response.corrupt_value().is_some(),
                    (kind, action) == ("ok", Action::Read) && values[2..].contains(value)
                );
            }
        }
    }
}
