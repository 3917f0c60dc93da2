//! MariaDB Galera Cluster: every node accepts writes, which all apply in the same order.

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

const PORT: u16 = 3306;

/// Read mode: the node first applies all commits that others have acknowledged.
const SYNC: &str = "sync";

/// The message for a compare-and-set that found another value.
const NOT_AS_EXPECTED: &str = "compare-and-set: not as expected";

/// The user that the transfer of data to new nodes expects.
const AS_MYSQL: [&str; 4] = ["--user", "--map-user=mysql", "--map-group=mysql", "--ipc"];

/// A crashed server needs its position among all commits, or it copies all data from another one. A server aborts if the
/// one that it copies from is lost, and is started again, as by systemd.
const SCRIPT: &str = r#"file=$1; shift
[ -d data/mysql ] || mariadb-install-db --defaults-file="$file" --auth-root-authentication-method=normal --skip-test-db > install.log || exit
while :; do
    position=$(mariadbd --defaults-file="$file" --wsrep-recover 2>&1 | sed -n 's/.*Recovered position: *//p' | tail -n 1)
    mariadbd --defaults-file="$file" ${position:+--wsrep-start-position="$position"} "$@"
    shift $#
    sleep 1
done"#;

const FACTS: SystemInfo = SystemInfo {
    name: "galera",
    about: "MariaDB, where all nodes accept writes and apply them in the same order",
    programs: &[
        Program { name: "mariadbd", version: &["--version"] },
        Program { name: "/usr/lib/galera/libgalera_smm.so", version: &[] },
        Program { name: "rsync", version: &[] },
    ],
    packages: &["mariadb-server", "galera-4", "rsync"],
    download: None,
    licence: "GPL-2.0-only",
    megabytes: 190,
    oldest: (10, 5),
    tried: "10.11.19",
    has_cas: true,
    objects: OBJECTS,
    reads: &[
        Mode {
            name: "local",
            about: "the node answers from what it has applied (wsrep_sync_wait=0)",
        },
        Mode {
            name: SYNC,
            about: "the node first applies all earlier commits of others (wsrep_sync_wait=1)",
        },
    ],
    writes: &[Mode {
        name: "commit",
        about: "acknowledged once all nodes have received it and none has changed the row before",
    }],
    errors: &[
        KnownError::fail("1047 ", "not-prepared", "a node without a majority refuses statements"),
        KnownError::fail("1213 ", "conflict", "another commit has changed the row first"),
        KnownError::fail("1205 ", "lock-timeout", "the row was locked, and nothing was written"),
        KnownError::fail("1290 ", "read-only", "a read-only server refuses to write"),
        KnownError::fail(NOT_AS_EXPECTED, "not-as-expected", "nothing was written"),
    ],
};

#[derive(Debug)]
pub(super) struct Galera;

impl System for Galera {
    fn facts(&self) -> &'static SystemInfo {
        &FACTS
    }

    fn promise(&self, modes: Modes) -> Promise {
        const SOURCE: &str =
            "Galera Cluster documentation, \"Certification-Based Replication\" and wsrep_sync_wait";
        if modes.read != SYNC {
            return Promise {
                condition: Condition::Eventual,
                because: "wsrep_sync_wait = 0: a node answers from what it has applied".into(),
                rule: None,
                reason: "A commit is acknowledged once all nodes have received it, not once they have applied it. An \
                         isolated node answers until it notices that it has lost the others."
                    .into(),
                remedy: format!("read = \"{SYNC}\""),
                source: SOURCE,
            };
        }
        Promise {
            condition: Condition::Linearizable,
            because: "all nodes apply the same commits in the same order, and reads wait for it".into(),
            rule: None,
            reason: "Of two concurrent changes of a row, only the first in this order commits. A node without a \
                     majority refuses all statements."
                .into(),
            remedy: String::new(),
            source: SOURCE,
        }
    }

    fn services(&self, cluster: &Cluster, node: NodeId, start: Start) -> io::Result<Vec<Service>> {
        let file = cluster.node(node).write("galera.cnf", &settings(cluster, node))?;
        let mut command = Command::new("unshare");
        command.args(AS_MYSQL).args(["sh", "-c", SCRIPT, "sh"]).arg(file);
        if node == 0 && start == Start::First {
            command.arg("--wsrep-new-cluster");
        }
        Ok(vec![Service { name: "mariadb", command }])
    }

    /// There is no leader.
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        const READY: &str = "SHOW STATUS LIKE 'wsrep_ready'";
        let server = cluster.node(node).endpoint(PORT);
        Box::pin(async move {
            match ask_once(server, READY).await?.get(1) {
                Some(Some(ready)) if ready == "ON" => Ok(Role::Follower),
                found => Err(format!("wsrep_ready is {found:?}")),
            }
        })
    }

    fn prepare(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        self.create(cluster, 0)
    }

    /// A node joins by copying the data of another one, which must be ready.
    fn admit(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        start: Start,
    ) -> Pending<Result<(), String>> {
        if node == 0 || start != Start::First {
            return Box::pin(std::future::ready(Ok(())));
        }
        let health = self.health(cluster, node - 1);
        Box::pin(async move { health.await.map(|_| ()) })
    }

    fn isolations(&self) -> &'static [IsolationMode] {
        &[
            IsolationMode {
                name: "repeatable-read",
                sql: "REPEATABLE READ",
                level: Isolation::ReadCommitted,
                reason: "A transaction reads a snapshot, but changes the latest version of a row, even one that it has \
                         not seen.",
                source: "MariaDB documentation, \"innodb_snapshot_isolation\"",
            },
            IsolationMode {
                name: "read-committed",
                sql: "READ COMMITTED",
                level: Isolation::ReadCommitted,
                reason: "Each statement sees the latest commits, so a transaction may see only a part of another one.",
                source: "MariaDB documentation, \"Isolation levels\"",
            },
            IsolationMode {
                name: "serializable",
                sql: "SERIALIZABLE",
                level: Isolation::ReadCommitted,
                reason: "Reads lock rows only at their own node, so transactions at different nodes may miss each \
                         other's writes.",
                source: "Galera Cluster documentation, \"Isolation Levels\"",
            },
        ]
    }

    fn test_data(&self) -> Option<&'static dyn TestData> {
        Some(&Galera)
    }

    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        SessionClient::<Session>::boxed(cluster)
    }
}

impl TestData for Galera {
    fn dialect(&self) -> &'static super::Dialect {
        &super::Dialect { schemes: &["mysql", "mariadb"], ..super::Dialect::PLAIN }
    }

    fn port(&self) -> u16 {
        PORT
    }

    fn home(&self) -> &'static str {
        "database `quorate`"
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        let found = ask_once(cluster.node(node).endpoint(PORT), "SHOW DATABASES LIKE 'quorate'");
        Box::pin(async move { Ok(!found.await?.is_empty()) })
    }

    fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        const TABLE: &str =
            "CREATE TABLE quorate.registers (k int PRIMARY KEY, v bigint NOT NULL) ENGINE=InnoDB";
        let server = cluster.node(node).endpoint(PORT);
        let table = cluster.statements.get("create").unwrap_or(TABLE).to_owned();
        Box::pin(async move {
            ask_once(server.clone(), "CREATE DATABASE IF NOT EXISTS quorate").await?;
            ask_once(server, &table).await.map(|_| ())
        })
    }

    fn remove(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let removed =
            ask_once(cluster.node(node).endpoint(PORT), "DROP DATABASE IF EXISTS quorate");
        Box::pin(async move { removed.await.map(|_| ()) })
    }
}

/// The configuration of a node. Failures are detected within two seconds.
fn settings(cluster: &Cluster, node: NodeId) -> String {
    let own = cluster.node(node);
    let all: Vec<String> = cluster.nodes.iter().map(|node| node.ip.to_string()).collect();
    let dir = own.dir.display();
    format!(
        "[mariadbd]\n\
         datadir={dir}/data\n\
         socket={dir}/socket\n\
         pid-file={dir}/pid\n\
         tmpdir={dir}\n\
         bind-address={ip}\n\
         user=mysql\n\
         skip-name-resolve\n\
         skip-grant-tables\n\
         performance_schema=OFF\n\
         innodb_buffer_pool_size=24M\n\
         innodb_log_file_size=8M\n\
         innodb_flush_log_at_trx_commit=1\n\
         innodb_autoinc_lock_mode=2\n\
         innodb_lock_wait_timeout=2\n\
         binlog_format=ROW\n\
         wsrep_on=ON\n\
         wsrep_provider=/usr/lib/galera/libgalera_smm.so\n\
         wsrep_cluster_name=quorate\n\
         wsrep_cluster_address=gcomm://{all}\n\
         wsrep_node_address={ip}\n\
         wsrep_node_name={name}\n\
         wsrep_sst_method=rsync\n\
         wsrep_provider_options=\"gcache.size=8M;evs.keepalive_period=PT0.5S;evs.suspect_timeout=PT2S;\
         evs.inactive_timeout=PT4S;evs.install_timeout=PT4S;gmcast.peer_timeout=PT2S\"\n",
        ip = own.ip,
        name = own.name,
        all = all.join(","),
    )
}

/// Executes a statement in a session of its own. Returns the last row.
async fn ask_once(server: Endpoint, statement: &str) -> Result<Vec<Option<String>>, String> {
    let statement = statement.to_owned();
    let answered = async { Session::open(server).await?.query(&statement).await };
    match answered.await.map_err(|error: io::Error| error.to_string())? {
        Answer::Row(row) => Ok(row),
        Answer::Changed(_) => Ok(Vec::new()),
        Answer::Error(error) => Err(error),
    }
}

impl client::Session for Session {
    async fn open(cluster: &Cluster, node: NodeId) -> io::Result<Self> {
        let mut session = Self::open(cluster.node(node).endpoint(PORT)).await?;
        if cluster.modes.read == SYNC {
            session.query("SET SESSION wsrep_sync_wait = 1").await?;
        }
        if let Some(statement) = cluster.statements.get("session")
            && let Answer::Error(error) = session.query(statement).await?
        {
            return Err(io::Error::other(error));
        }
        if let Some(isolation) = cluster.modes.isolation {
            let level = format!("SET SESSION TRANSACTION ISOLATION LEVEL {}", isolation.sql);
            if let Answer::Error(error) = session.query(&level).await? {
                return Err(io::Error::other(error));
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
        let Some(statement) = own.or_else(|| statement(operation)) else {
            return Ok(Response::Unavailable);
        };
        Ok(parse_response(operation.action, &self.query(&statement).await?))
    }

    async fn sum(&mut self, _: &Cluster, rows: Range<Key>) -> Result<Response, Broken> {
        let Range { start, end } = rows;
        let statement = format!(
            "SELECT sum(v) FROM quorate.registers WHERE k >= {start} AND k < {end} AND v > 0"
        );
        Ok(parse_response(Action::Read, &self.query(&statement).await?))
    }

    async fn control(&mut self, statement: &str) -> Result<Option<Response>, Broken> {
        Ok(match self.query(statement).await? {
            Answer::Error(said) => Some(Response::Error(KnownError::find(FACTS.errors, &said))),
            _ => None,
        })
    }
}

/// The statement for an operation. Each is a transaction of its own.
fn statement(Operation { key, action }: Operation) -> Option<String> {
    Some(match action {
        Action::Read => format!("SELECT v FROM quorate.registers WHERE k = {key}"),
        Action::Write(value) => format!(
            "INSERT INTO quorate.registers VALUES ({key}, {value}) ON DUPLICATE KEY UPDATE v = {value}"
        ),
        Action::Cas { expected: None, new } => {
            format!("INSERT IGNORE INTO quorate.registers VALUES ({key}, {new})")
        }
        Action::Cas { expected: Some(expected), new } => {
            format!("UPDATE quorate.registers SET v = {new} WHERE k = {key} AND v = {expected}")
        }
        _ => return None,
    })
}

fn parse_response(action: Action, answer: &Answer) -> Response {
    let error = |said: &str| Response::Error(KnownError::find(FACTS.errors, said));
    match (action, answer) {
        (_, Answer::Error(said)) => error(said),
        (Action::Read, Answer::Row(row)) => match row.first() {
            None | Some(None) => Response::Value(None),
            Some(Some(value)) => value
                .parse::<Value>()
                .map_or_else(|_| error(value), |value| Response::Value(Some(value))),
        },
        (Action::Write(_) | Action::Cas { .. }, Answer::Changed(rows)) => {
            if *rows > 0 {
                Response::Written
            } else {
                error(NOT_AS_EXPECTED)
            }
        }
        _ => error(""),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const CAS: Action = Action::Cas { expected: Some(1), new: 2 };

    #[test]
    fn results_are_understood() {
        let row = |value: Option<&str>| Answer::Row(vec![value.map(str::to_owned)]);
        assert_eq!(parse_response(Action::Read, &row(Some("12"))), Response::Value(Some(12)));
        assert_eq!(parse_response(Action::Read, &Answer::Row(Vec::new())), Response::Value(None));
        assert_eq!(parse_response(CAS, &Answer::Changed(1)), Response::Written);
        assert_eq!(parse_response(Action::Write(1), &Answer::Changed(2)), Response::Written);
        let differs = Response::Error(KnownError::find(FACTS.errors, NOT_AS_EXPECTED));
        assert_eq!(parse_response(CAS, &Answer::Changed(0)), differs);
        assert_eq!(parse_response(Action::Write(1), &Answer::Changed(0)), differs);
    }

    #[test]
    fn errors_are_in_doubt_unless_the_table_is_sure() {
        let means = |said: &str| match parse_response(CAS, &Answer::Error(said.to_owned())) {
            Response::Error(error) => (error.name, error.is_definite),
            other => panic!("{other:?}"),
        };
        let refused = "1047 WSREP has not yet prepared node for application use";
        assert_eq!(means(refused), ("not-prepared", true));
        assert_eq!(means("1213 Deadlock found when trying to get lock"), ("conflict", true));
        assert!(!means("1180 Got error 5 during COMMIT").1);
    }
}
