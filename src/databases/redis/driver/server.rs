//! Connections to Redis servers, commands, and the meaning of errors, shared by Sentinel and Cluster.

use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

use quorate_harness::client::{Action, KnownError, Operation, Response, StoredValue};
use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::{Key, NodeId, Value};

use super::describe::APPEND_ONLY;
use super::keys::hash_of;
use super::strings;
use super::wire::{Command, CommandError, Connection, Fields, Reply, command};
use crate::cluster::endpoint::Endpoint;
use crate::cluster::full::not_connected;
use crate::cluster::spec::ClusterSpec;
use crate::driver::facts::{Scope, Setting};
use crate::driver::padding::padded;
use crate::driver::tuning::Changes;
use crate::driver::{Cluster, Member};

pub(super) const CHANGES: Changes = Changes {
    always: &["repl-diskless-sync-delay 0"],
    for_failovers: &["repl-timeout 10", "repl-ping-replica-period 1"],
    for_tests: &["save \"\""],
};

pub(super) const SETTINGS: &[Setting] = &[Setting::new(
    APPEND_ONLY,
    &["no", "yes"],
    "whether servers log their writes, so that a restart keeps them; by default no",
)
.of(Scope::Servers)];

/// That setting of the servers that Quorate starts.
pub(super) fn append_only(spec: &ClusterSpec) -> &str {
    spec.setting(APPEND_ONLY).unwrap_or("no")
}

/// The usual port of a server.
pub(super) const SERVER: u16 = 6379;

/// Read mode: only a server that considers itself the primary answers.
pub(super) const PRIMARY: &str = "primary";
/// Read mode: any server answers.
pub(super) const ANY: &str = "any";
/// Write mode: acknowledged by the primary alone.
pub(super) const ASYNC: &str = "async";
/// Write mode: acknowledged by the primary and one replica.
pub(super) const WAIT_ONE: &str = "wait-one";
/// Write mode: acknowledged by a majority.
pub(super) const WAIT_MAJORITY: &str = "wait-majority";

/// Why clocks cannot be skewed.
pub(super) const RIGHT_CLOCKS: &str = "its allocator reads the clock before libfaketime is ready";

/// The guarantee of Redis, with Sentinel or as a cluster.
pub(super) fn eventual(because: &str, reason: &str, source: &'static str) -> Promise {
    Promise {
        condition: Condition::Eventual,
        because: because.to_owned(),
        rule: None,
        reason: reason.to_owned(),
        remedy: "a system with consensus; WAIT does not turn Redis into one".to_owned(),
        source,
    }
}

/// The timeout of WAIT in milliseconds, shorter than that of clients.
const WAIT_MS: u32 = 500;
/// The time limit for connecting to a server to query its state, which includes TLS and the login.
const MAX_WAIT: Duration = Duration::from_secs(5);

// A script may write unless it declares otherwise, so replicas refuse it.
const GET: &str = "#!lua\nreturn redis.call('HGET', KEYS[1], ARGV[1])";
const COMPARE_AND_SET: &str = "#!lua
local found = redis.call('HGET', KEYS[1], ARGV[1])
if (found or '') == ARGV[2] then
  redis.call('HSET', KEYS[1], ARGV[1], ARGV[3])
  return {1, false}
end
return {0, found}";
const GET_STRING: &str = "#!lua\nreturn redis.call('GET', KEYS[1])";
const COMPARE_AND_SET_STRING: &str = "#!lua
local found = redis.call('GET', KEYS[1])
if (found or '') == ARGV[1] then
  redis.call('SET', KEYS[1], ARGV[2])
  return {1, false}
end
return {0, found}";

pub(super) const LOADING: KnownError = KnownError::fail(
    "LOADING",
    "loading",
    "a server that is still loading its data refuses all commands",
);
pub(super) const PRIMARY_DOWN: KnownError = KnownError::fail(
    "MASTERDOWN",
    "primary-down",
    "a replica that has lost its primary refuses all commands",
);
pub(super) const WAIT_TOO_FEW: KnownError = KnownError::info(
    "WAIT: too few replicas",
    "wait-too-few",
    "the primary has it and keeps replicating it, unless it is demoted first",
);
pub(super) const WAIT_FAILED: KnownError =
    KnownError::info("WAIT: any other error", "wait-failed", "the write before it has succeeded");
pub(super) const NO_REPLICAS: KnownError = KnownError::fail(
    "NOREPLICAS",
    "no-replicas",
    "a primary with fewer replicas than min-replicas-to-write refuses commands that may write",
);
pub(super) const NO_MEMORY: KnownError = KnownError::fail(
    "OOM",
    "out-of-memory",
    "a server at its maxmemory refuses commands that may write",
);
pub(super) const CANNOT_SAVE: KnownError = KnownError::fail(
    "MISCONF",
    "cannot-save",
    "a server that cannot write to its disk refuses commands that may write",
);
pub(super) const BUSY: KnownError =
    KnownError::fail("BUSY", "busy", "a server that runs a long script refuses all commands");
pub(super) const NO_PERMISSION: KnownError = KnownError::fail(
    "NOPERM",
    "no-permission",
    "the rights of the user are checked before a command runs",
);
pub(super) const UNBLOCKED: KnownError = KnownError::info(
    "UNBLOCKED",
    "unblocked",
    "the primary was demoted while it waited; the new one may have the write",
);

/// The configuration of a server whose data is in `dir`.
pub(super) fn settings(spec: &ClusterSpec, node: &Member, port: u16, dir: &Path) -> String {
    format!(
        "bind {ip} 127.0.0.1\nport {port}\nprotected-mode no\ndir {dir}\nappendonly {log}\n{changes}",
        log = append_only(spec),
        changes = CHANGES.lines(spec),
        ip = node.ip,
        dir = dir.display(),
    )
}

/// The servers of a node of Redis Cluster: two if Quorate has started it.
pub(super) fn endpoints(cluster: &Cluster, node: NodeId) -> Vec<Endpoint> {
    let ports: &[u16] =
        if cluster.spec().view().is_some() { &[SERVER] } else { &[SERVER, SERVER + 1] };
    ports.iter().map(|port| cluster.node(node).endpoint(*port)).collect()
}

/// The section `replication` of a server's INFO.
async fn replication(server: &mut Connection) -> Result<String, String> {
    server.text(&command("INFO replication")).await.map_err(|error| error.to_string())
}

/// Whether a server considers itself a primary.
pub(super) async fn leads(server: Endpoint) -> Result<bool, String> {
    let mut server = look(server).await?;
    // Every user may send HELLO, but not every server knows it.
    let about = match server.call(&command("HELLO 2")).await {
        Ok(reply) => Fields::of_pairs(&reply),
        Err(_) => Fields::of_lines(&replication(&mut server).await?),
    };
    Ok(about.get("role") == "master")
}

/// Checks that a server's INFO contains this line about replication.
pub(super) async fn expect_replication(
    server: impl Into<Endpoint>,
    expected: &str,
) -> Result<(), String> {
    let about = replication(&mut look(server).await?).await?;
    if about.contains(expected) {
        Ok(())
    } else {
        Err(format!("expected {expected}, found {about}"))
    }
}

/// Connects to a server to query its state.
pub(super) async fn look(server: impl Into<Endpoint>) -> Result<Connection, String> {
    let server = server.into();
    match tokio::time::timeout(MAX_WAIT, Connection::open(&server)).await {
        Ok(connection) => connection.map_err(|error| error.to_string()),
        Err(_) => Err(format!("no connection to {} within {MAX_WAIT:?}", server.address)),
    }
}

async fn greeted(server: &Endpoint, greeting: Option<&str>) -> Result<Connection, CommandError> {
    let mut connection = Connection::open(server).await?;
    if let Some(greeting) = greeting {
        connection.call(&command(greeting)).await?;
    }
    Ok(connection)
}

/// How clients send commands.
#[derive(Debug, Clone)]
pub(super) struct CommandOptions {
    /// A command to send first on each connection.
    pub(super) greeting: Option<&'static str>,
    /// Whether reads use a script that might write, so that replicas refuse them.
    pub(super) reads_like_writes: bool,
    /// Whether registers are [strings], and not fields of hashes.
    pub(super) has_strings: bool,
    /// How many replicas must have a write before it counts as done.
    pub(super) replicas: usize,
    /// The size of written values; 0 for bare numbers.
    pub(super) value_size: usize,
    /// The meaning of error messages.
    pub(super) errors: &'static [KnownError],
    pub(super) spec: Arc<ClusterSpec>,
}

/// A client's connection to one server at a time, opened on demand.
#[derive(Default)]
pub(super) struct Line {
    open: Option<(SocketAddr, Connection)>,
}

impl Line {
    /// Performs an operation on a server.
    pub(super) async fn ask(
        &mut self,
        server: impl Into<Endpoint>,
        options: &CommandOptions,
        operation: Operation,
    ) -> Response {
        let server = server.into();
        if self.open.as_ref().is_none_or(|(open, _)| *open != server.address) {
            match greeted(&server, options.greeting).await {
                Ok(connection) => self.open = Some((server.address, connection)),
                Err(error) => return not_connected(&error),
            }
        }
        let Some((_, connection)) = &mut self.open else { return Response::Refused };
        let answer = ask(connection, options, operation).await;
        answer.unwrap_or_else(|error| match error {
            CommandError::Said(ref text) => {
                let in_table = KnownError::with_code(options.errors, error.code());
                Response::Error(options.spec.meaning(in_table, text))
            }
            CommandError::Broken(_) => {
                self.open = None;
                Response::ConnectionLost
            }
        })
    }

    /// Closes the connection.
    pub(super) fn close(&mut self) {
        self.open = None;
    }
}

/// The commands of clients with these options, in an order that leaves nothing behind.
pub(super) fn rehearsal(options: &CommandOptions) -> Vec<Command> {
    let remove = command("DEL").arg(hash_of(0));
    let mut all: Vec<Command> = options.greeting.map(command).into_iter().collect();
    all.extend([remove.clone(), read(options, 0), write(options, 0, 0), remove]);
    all.extend(options.spec.clients.has_deletes.then(|| delete(options, 0)));
    all.extend((options.replicas > 0).then(|| command("WAIT 0 1")));
    all
}

/// Adds the key of a register, or its hash and its field.
fn of(command: Command, options: &CommandOptions, register: Key) -> Command {
    if options.has_strings {
        command.arg(strings::key_of(register))
    } else {
        command.arg(hash_of(register)).arg(register)
    }
}

fn read(options: &CommandOptions, register: Key) -> Command {
    let (text, verb) = if options.has_strings { (GET_STRING, "GET") } else { (GET, "HGET") };
    of(if options.reads_like_writes { script(text) } else { command(verb) }, options, register)
}

fn write(options: &CommandOptions, register: Key, value: Value) -> Command {
    let verb = if options.has_strings { "SET" } else { "HSET" };
    of(command(verb), options, register).arg(padded(value, options.value_size))
}

fn delete(options: &CommandOptions, register: Key) -> Command {
    of(command(if options.has_strings { "DEL" } else { "HDEL" }), options, register)
}

async fn ask(
    connection: &mut Connection,
    options: &CommandOptions,
    Operation { key, action }: Operation,
) -> Result<Response, CommandError> {
    match action {
        Action::Read => Ok(found(&connection.call(&read(options, key)).await?, Response::read)),
        Action::Delete => {
            let removed = connection.call(&delete(options, key)).await?;
            match removed {
                // Nothing is replicated, so WAIT would prove nothing.
                Reply::Number(0) => Ok(Response::REJECTED),
                Reply::Number(1) => acknowledge(connection, options).await,
                _ => Ok(Response::error(&KnownError::UNKNOWN)),
            }
        }
        Action::Write(value) => {
            connection.call(&write(options, key, value)).await?;
            acknowledge(connection, options).await
        }
        Action::Cas { expected, new } => {
            let expected = expected.map_or_default(|value| value.to_string());
            let text = if options.has_strings { COMPARE_AND_SET_STRING } else { COMPARE_AND_SET };
            let compare = of(script(text), options, key).arg(expected).arg(new);
            let Reply::Array(pair) = connection.call(&compare).await? else {
                return Ok(Response::error(&KnownError::UNKNOWN));
            };
            match &pair[..] {
                [Reply::Number(0), value] => Ok(found(value, Response::differs)),
                [Reply::Number(1), ..] => acknowledge(connection, options).await,
                _ => Ok(Response::error(&KnownError::UNKNOWN)),
            }
        }
        _ => Ok(Response::Unavailable),
    }
}

/// The response for the value of a register.
fn found(reply: &Reply, response: fn(Option<StoredValue>) -> Response) -> Response {
    match reply {
        Reply::Text(text) => response(Some(StoredValue::parse(text))),
        Reply::Nil | Reply::Number(_) => response(reply.number().map(StoredValue::Integer)),
        Reply::Array(_) => Response::error(&KnownError::UNKNOWN),
    }
}

/// Waits until enough replicas have the last write on this connection.
async fn acknowledge(
    connection: &mut Connection,
    options: &CommandOptions,
) -> Result<Response, CommandError> {
    if options.replicas == 0 {
        return Ok(Response::Written);
    }
    let wait = command("WAIT").arg(options.replicas).arg(WAIT_MS);
    // The write has happened, so no error of WAIT may count as a failure.
    Ok(match connection.call(&wait).await {
        Ok(count) if count.number() >= Some(options.replicas as i64) => Response::Written,
        Ok(_) => Response::error(&WAIT_TOO_FEW),
        Err(broken @ CommandError::Broken(_)) => return Err(broken),
        Err(error) if error.code() == UNBLOCKED.pattern => Response::error(&UNBLOCKED),
        Err(_) => Response::error(&WAIT_FAILED),
    })
}

/// Runs a script with one key.
fn script(text: &str) -> Command {
    command("EVAL").arg(text).arg(1)
}

#[cfg(test)]
mod tests {
    use crate::driver::capabilities::Facts;
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
    use tokio::net::TcpListener;

    use super::*;

    /// The response to a write with WAIT if the server sends these replies.
    async fn written(action: Action, replies: &'static str) -> Response {
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("there is a free port");
        let address = listener.local_addr().expect("it is bound");
        tokio::spawn(async move {
            let (mut stream, _) = listener.accept().await?;
            stream.write_all(replies.as_bytes()).await?;
            stream.read_to_end(&mut Vec::new()).await
        });
        let errors = Facts::facts(&super::super::RedisCluster).errors;
        let options = CommandOptions {
            spec: Arc::default(),
            greeting: None,
            reads_like_writes: false,
            has_strings: false,
            replicas: 1,
            value_size: 0,
            errors,
        };
        Line::default().ask(address, &options, Operation { key: 0, action }).await
    }

    #[tokio::test]
    async fn only_the_exact_code_of_the_write_itself_makes_it_fail() {
        assert_eq!(written(Action::Write(1), ":1\r\n:1\r\n").await, Response::Written);
        assert_eq!(written(Action::Delete, ":0\r\n:1\r\n").await, Response::REJECTED);
        for (replies, error) in [
            ("-MASTERDOWN Link is down\r\n", &PRIMARY_DOWN),
            ("-BUSYKEY is no BUSY\r\n", &KnownError::UNKNOWN),
            ("-ERR LOADING\r\n", &KnownError::UNKNOWN),
            (":1\r\n:0\r\n", &WAIT_TOO_FEW),
            (":1\r\n-UNBLOCKED force unblock\r\n", &UNBLOCKED),
            (":1\r\n-MASTERDOWN Link is down\r\n", &WAIT_FAILED),
            (":1\r\n-LOADING still\r\n", &WAIT_FAILED),
        ] {
            for action in [Action::Write(1), Action::Delete] {
                assert!(written(action, replies).await.is_error(error), "{replies}");
            }
        }
    }
}
