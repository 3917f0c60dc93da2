//! PostgreSQL: a primary, and standbys that replay its log. Nothing replaces the primary, which is always the first
//! node.

mod scram;
mod session;

use std::io;
use std::ops::Range;
use std::process::Command;
use std::sync::Arc;

use quorate_checker::Isolation;

use self::session::{Answer, Session};
use super::client::{self, AnyClient, Broken, SessionClient};
use super::facts::{IsolationMode, Mode, Program, SystemInfo};
use super::sql::{OBJECTS, Transactional, call, transact};
use super::{Cluster, Modes, Pending, Role, Service, Start, System, TestData};
use crate::client::{Action, KnownError, Operation, Request, Response};
use crate::endpoint::Endpoint;
use crate::promise::{Condition, Promise};
use crate::protocol::{Key, NodeId, Value};

const PORT: u16 = 5432;
const PRIMARY_NODE: NodeId = 0;

/// Read mode: only the primary answers.
const PRIMARY: &str = "primary";
/// Read mode: any server answers.
const ANY: &str = "any";
/// Write mode: acknowledged before the commit is on any disk.
const OFF: &str = "off";

/// The folder of the programs, which Debian does not put on the path.
const PROGRAMS: &str = "/usr/lib/postgresql/15/bin";
/// The server refuses to run as root, so it gets a user namespace in which root has another name. The namespace for
/// shared memory removes what a killed server leaves behind.
const AS_POSTGRES: [&str; 4] = ["--user", "--map-user=postgres", "--map-group=postgres", "--ipc"];
/// With these settings, standbys notice a lost primary within seconds, and the other way round. A standby can be copied
/// while the log grows, and asynchronous commits reach the disk as late as possible.
const SETTINGS: [&str; 7] = [
    "unix_socket_directories=",
    "dynamic_shared_memory_type=mmap",
    "wal_sender_timeout=5s",
    "wal_receiver_timeout=5s",
    "wal_retrieve_retry_interval=1s",
    "wal_keep_size=256MB",
    "wal_writer_delay=10s",
];
/// Who may connect: everyone, without a password.
const ACCESS: &str = "host all all 0.0.0.0/0 trust\nhost replication all 0.0.0.0/0 trust\n";

/// The setting that the write modes are named after.
const COMMIT: &str = "synchronous_commit";
/// The message for a read that a standby received.
const AT_STANDBY: &str = "read at a standby";
/// The message for a compare-and-set that found another value.
const NOT_AS_EXPECTED: &str = "compare-and-set: not as expected";

const FACTS: SystemInfo = SystemInfo {
    name: "postgresql",
    about: "a primary without failover, and standbys that replay its log",
    programs: &[
        Program { name: "/usr/lib/postgresql/15/bin/postgres", version: &["--version"] },
        Program { name: "unshare", version: &[] },
    ],
    packages: &["postgresql-15"],
    download: None,
    licence: "PostgreSQL",
    megabytes: 60,
    oldest: (15, 0),
    tried: "15.18",
    has_cas: true,
    objects: OBJECTS,
    reads: &[
        Mode { name: PRIMARY, about: "only the primary answers" },
        Mode { name: ANY, about: "any node answers" },
    ],
    writes: &[
        Mode { name: "on", about: "acknowledged once the primary and a standby have it on disk" },
        Mode { name: "remote_apply", about: "like on, and once a standby shows it" },
        Mode {
            name: "remote_write",
            about: "like on, but the standby may still have it in memory",
        },
        Mode { name: "local", about: "acknowledged once the primary has it on disk" },
        Mode { name: OFF, about: "acknowledged before it is on any disk" },
    ],
    errors: &[
        KnownError::fail("25006", "read-only", "a standby refuses to write"),
        KnownError::fail(AT_STANDBY, "standby", "only reads end like this"),
        KnownError::fail(
            NOT_AS_EXPECTED,
            "not-as-expected",
            "the register held another value, so nothing was written",
        ),
        KnownError::fail("40001", "serialization", "a concurrent transaction rolled it back"),
        KnownError::fail("40P01", "deadlock", "it was rolled back to end a deadlock"),
        KnownError::fail("0A000", "unsupported", "standbys have no serializable transactions"),
        KnownError::info("57P01", "shut-down", "it may already have been committed"),
        KnownError::info("57P02", "crashed", "it may already have been committed"),
    ],
};

#[derive(Debug)]
pub(super) struct PostgreSql;

impl System for PostgreSql {
    fn facts(&self) -> &'static SystemInfo {
        &FACTS
    }

    fn promise(&self, modes: Modes) -> Promise {
        const SOURCE: &str =
            "PostgreSQL documentation, \"Log-Shipping Standby Servers\", \"Asynchronous Commit\"";
        let eventual = |because: &str, reason: &str, remedy: &str| Promise {
            condition: Condition::Eventual,
            because: because.into(),
            rule: None,
            reason: reason.into(),
            remedy: remedy.into(),
            source: SOURCE,
        };
        if modes.write == OFF {
            return eventual(
                "synchronous_commit = off: a commit is acknowledged before it is on disk",
                "A primary that crashes loses the commits of its last moments.",
                "write = \"on\"",
            );
        }
        if modes.read == ANY {
            return eventual(
                "a standby answers from what it has replayed",
                "A standby that is isolated or slow does not know the latest commits, even if another one has \
                 confirmed them.",
                "read = \"primary\"",
            );
        }
        Promise {
            condition: Condition::Linearizable,
            because: "one server orders all reads and writes, and there is no failover".into(),
            rule: None,
            reason: "The primary has every acknowledged commit on disk, and shows a commit once it is acknowledged."
                .into(),
            remedy: String::new(),
            source: SOURCE,
        }
    }

    fn services(&self, cluster: &Cluster, node: NodeId, _start: Start) -> io::Result<Vec<Service>> {
        let own = cluster.node(node);
        let access = own.write("pg_hba.conf", ACCESS)?;
        let mut command = Command::new("unshare");
        command.args(AS_POSTGRES).args(["sh", "-c", &script(cluster, node), "sh"]);
        let own_settings = [
            format!("listen_addresses={}", own.ip),
            format!("hba_file={}", access.display()),
            // A standby reports this name to the primary.
            format!("cluster_name={}", own.name),
            format!("synchronous_standby_names={}", synchronous_standbys(cluster)),
        ];
        for setting in SETTINGS.into_iter().chain(own_settings.iter().map(String::as_str)) {
            command.args(["-c", setting]);
        }
        Ok(vec![Service { name: "postgres", command }])
    }

    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        let server = cluster.node(node).endpoint(PORT);
        Box::pin(async move {
            let answer = ask_once(server, "SELECT pg_is_in_recovery()").await?;
            Ok(if is_true(answer.row.first()) { Role::Follower } else { Role::Leader })
        })
    }

    fn prepare(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        self.create(cluster, PRIMARY_NODE)
    }

    /// A standby starts with a copy of the primary's data. A primary that has lost its disk is never admitted.
    fn admit(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        start: Start,
    ) -> Pending<Result<(), String>> {
        if node == PRIMARY_NODE {
            let is_first = start == Start::First;
            let lost = || Err("the primary has lost its disk, and there is no failover".to_owned());
            return Box::pin(std::future::ready(if is_first { Ok(()) } else { lost() }));
        }
        let primary = cluster.node(PRIMARY_NODE).endpoint(PORT);
        Box::pin(async move { ask_once(primary, "SELECT 1").await.map(|_| ()) })
    }

    fn isolations(&self) -> &'static [IsolationMode] {
        const SOURCE: &str = "PostgreSQL documentation, \"Transaction Isolation\"";
        &[
            IsolationMode {
                name: "read-committed",
                sql: "READ COMMITTED",
                level: Isolation::ReadCommitted,
                reason: "Each statement sees the latest commits, so a transaction may see only a part of \
                         another one.",
                source: SOURCE,
            },
            IsolationMode {
                name: "repeatable-read",
                sql: "REPEATABLE READ",
                level: Isolation::SnapshotIsolation,
                reason: "A transaction reads a snapshot, and aborts if a row that it changes has changed since.",
                source: SOURCE,
            },
            IsolationMode {
                name: "serializable",
                sql: "SERIALIZABLE",
                level: Isolation::Serializable,
                reason: "A transaction also aborts if it may have missed a write of a concurrent one that missed one in \
                         turn.",
                source: SOURCE,
            },
        ]
    }

    fn test_data(&self) -> Option<&'static dyn TestData> {
        Some(&PostgreSql)
    }

    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        SessionClient::<Session>::boxed(cluster)
    }
}

impl TestData for PostgreSql {
    fn dialect(&self) -> &'static super::Dialect {
        &super::Dialect { schemes: &["postgres"], ..super::Dialect::PLAIN }
    }

    fn port(&self) -> u16 {
        PORT
    }

    fn home(&self) -> &'static str {
        "table `quorate_registers`"
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        let found = ask_once(
            cluster.node(node).endpoint(PORT),
            "SELECT to_regclass('quorate_registers') IS NOT NULL",
        );
        Box::pin(async move { Ok(is_true(found.await?.row.first())) })
    }

    fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        const TABLE: &str =
            "CREATE TABLE quorate_registers (key int PRIMARY KEY, value bigint NOT NULL)";
        let statement = cluster.statements.get("create").unwrap_or(TABLE).to_owned();
        let created = ask_once(cluster.node(node).endpoint(PORT), statement);
        Box::pin(async move { created.await.map(|_| ()) })
    }

    fn remove(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let removed =
            ask_once(cluster.node(node).endpoint(PORT), "DROP TABLE IF EXISTS quorate_registers");
        Box::pin(async move { removed.await.map(|_| ()) })
    }
}

/// Creates the data directory unless it is complete, and starts the server with the arguments of the script.
fn script(cluster: &Cluster, node: NodeId) -> String {
    let create = if node == PRIMARY_NODE {
        "initdb --auth=trust --no-locale --encoding=UTF8".to_owned()
    } else {
        let primary = cluster.node(PRIMARY_NODE).ip;
        format!(
            "pg_basebackup --host={primary} --checkpoint=fast --wal-method=fetch --write-recovery-conf"
        )
    };
    format!(
        "[ -d data ] || {{ rm -rf partial; {PROGRAMS}/{create} --username=postgres --no-sync --pgdata=partial && \
         mv partial data; }} && exec {PROGRAMS}/postgres -D data \"$@\""
    )
}

/// The standbys that a commit waits for: enough for a majority together with the primary.
fn synchronous_standbys(cluster: &Cluster) -> String {
    let standbys = &cluster.nodes[1..];
    let names: Vec<String> = standbys.iter().map(|node| format!("\"{}\"", node.name)).collect();
    match cluster.majority() - 1 {
        0 => String::new(),
        count => format!("ANY {count} ({})", names.join(", ")),
    }
}

/// Executes a statement in a session of its own.
async fn ask_once(server: Endpoint, statement: impl Into<String>) -> Result<Answer, String> {
    let session = Session::open(server, (COMMIT, "on")).await;
    let mut session = session.map_err(|error| error.to_string())?;
    session.ask(&statement.into()).await.map_err(|error| error.to_string())?
}

fn is_true(column: Option<&Option<String>>) -> bool {
    column.is_some_and(|value| value.as_deref() == Some("t"))
}

impl client::Session for Session {
    async fn open(cluster: &Cluster, node: NodeId) -> io::Result<Self> {
        let server = cluster.node(node).endpoint(PORT);
        let mut session = Self::open(server, (COMMIT, cluster.modes.write)).await?;
        if let Some(statement) = cluster.statements.get("session") {
            session.ask(statement).await?.map_err(io::Error::other)?;
        }
        if let Some(isolation) = cluster.modes.isolation {
            let level = format!(
                "SET SESSION CHARACTERISTICS AS TRANSACTION ISOLATION LEVEL {}",
                isolation.sql
            );
            session.ask(&level).await?.map_err(io::Error::other)?;
        }
        if cluster.modes.read == PRIMARY && cluster.statements.get("read").is_some() {
            // The statement of the user does not say where it was executed.
            let answer = session.ask("SELECT pg_is_in_recovery()").await?;
            if is_true(answer.map_err(io::Error::other)?.row.first()) {
                return Err(io::Error::other(AT_STANDBY));
            }
        }
        Ok(session)
    }

    async fn carry_out(&mut self, cluster: &Cluster, request: Request) -> Result<Response, Broken> {
        let Operation { key, action } = request.operation;
        match action {
            Action::Transact(transaction) => transact(self, cluster, key, transaction).await,
            Action::Call(procedure) => call(self, cluster, key, procedure).await,
            _ => self.execute(cluster, request.operation).await,
        }
    }

    async fn ended(&mut self) {
        self.ended().await;
    }
}

impl Transactional for Session {
    async fn execute(
        &mut self,
        cluster: &Cluster,
        operation: Operation,
    ) -> Result<Response, Broken> {
        let own = cluster.statements.of(operation);
        let is_own = own.is_some();
        let Some(statement) = own.or_else(|| statement(operation)) else {
            return Ok(Response::Unavailable);
        };
        match self.ask(&statement).await? {
            Ok(mut answer) => {
                if is_own {
                    answer.row.truncate(1);
                }
                Ok(parse_response(operation.action, &answer, cluster.modes.read))
            }
            // The session may be in a transaction that has failed.
            Err(said) if is_own => Err(Broken(error(&said))),
            Err(said) => Ok(error(&said)),
        }
    }

    async fn sum(&mut self, cluster: &Cluster, rows: Range<Key>) -> Result<Response, Broken> {
        let Range { start, end } = rows;
        let statement = format!(
            "SELECT pg_is_in_recovery(), sum(value) FROM quorate_registers \
             WHERE key >= {start} AND key < {end} AND value > 0"
        );
        Ok(match self.ask(&statement).await? {
            Ok(answer) => parse_response(Action::Read, &answer, cluster.modes.read),
            Err(said) => error(&said),
        })
    }

    async fn control(&mut self, statement: &str) -> Result<Option<Response>, Broken> {
        Ok(match self.ask(statement).await? {
            // What a transaction that has failed answers to COMMIT.
            Ok(answer) if answer.tag != statement && answer.tag == "ROLLBACK" => {
                Some(error("40001"))
            }
            Ok(_) => None,
            Err(said) => Some(error(&said)),
        })
    }
}

/// The statement for an operation. Each is a transaction of its own.
fn statement(Operation { key, action }: Operation) -> Option<String> {
    let insert =
        |value| format!("INSERT INTO quorate_registers VALUES ({key}, {value}) ON CONFLICT (key)");
    match action {
        Action::Read => Some(format!(
            "SELECT pg_is_in_recovery(), (SELECT value FROM quorate_registers WHERE key = {key})"
        )),
        Action::Write(value) => Some(insert(value) + " DO UPDATE SET value = excluded.value"),
        Action::Cas { expected: None, new } => Some(insert(new) + " DO NOTHING"),
        Action::Cas { expected: Some(expected), new } => Some(format!(
            "UPDATE quorate_registers SET value = {new} WHERE key = {key} AND value = {expected}"
        )),
        _ => None,
    }
}

/// Interprets the result of a statement.
fn parse_response(action: Action, answer: &Answer, read: &str) -> Response {
    match (action, &answer.row[..], &answer.tag[..]) {
        (Action::Read, [is_standby, _], _) if read == PRIMARY && is_true(Some(is_standby)) => {
            error(AT_STANDBY)
        }
        // A statement of the user may return only the value, or no row.
        (Action::Read, [] | [None] | [_, None], _) => Response::Value(None),
        (Action::Read, [Some(value)] | [_, Some(value)], _) => value
            .parse::<Value>()
            .map_or_else(|_| error(value), |value| Response::Value(Some(value))),
        (_, _, "INSERT 0 1" | "UPDATE 1") => Response::Written,
        (_, _, "INSERT 0 0" | "UPDATE 0") => error(NOT_AS_EXPECTED),
        (_, _, other) => error(other),
    }
}

fn error(said: &str) -> Response {
    Response::Error(KnownError::find(FACTS.errors, said))
}

#[cfg(test)]
mod tests {
    use super::*;

    const CAS: Action = Action::Cas { expected: Some(1), new: 2 };

    fn answer(tag: &str, row: &[Option<&str>]) -> Answer {
        let row = row.iter().map(|column| column.map(str::to_owned)).collect();
        Answer { tag: tag.to_owned(), row }
    }

    #[test]
    fn results_are_understood() {
        let row = answer("SELECT 1", &[Some("t"), Some("12")]);
        assert_eq!(parse_response(Action::Read, &row, ANY), Response::Value(Some(12)));
        assert_eq!(parse_response(Action::Read, &row, PRIMARY), error(AT_STANDBY));
        let none = answer("SELECT 1", &[Some("f"), None]);
        assert_eq!(parse_response(Action::Read, &none, PRIMARY), Response::Value(None));
        let done = |tag| parse_response(CAS, &answer(tag, &[]), PRIMARY);
        assert_eq!(done("UPDATE 1"), Response::Written);
        assert_eq!(done("UPDATE 0"), error(NOT_AS_EXPECTED));
        assert_eq!(done("INSERT 0 1"), Response::Written);
    }

    #[test]
    fn errors_are_in_doubt_unless_the_table_is_sure() {
        let means = |said| match error(said) {
            Response::Error(error) => (error.name, error.is_definite),
            other => panic!("{other:?}"),
        };
        let refused = "25006 cannot execute UPDATE in a read-only transaction";
        assert_eq!(means(refused), ("read-only", true));
        let shut_down = "57P01 terminating connection due to administrator command";
        assert_eq!(means(shut_down), ("shut-down", false));
        assert!(!means("53100 could not extend file: No space left on device").1);
    }
}
