//! PostgreSQL: a primary, and standbys that replay its log. In a cluster that Quorate starts, nothing replaces the
//! primary, which is always the first node.

mod client;
mod describe;
mod guarantee;
mod internals;
mod members;
mod negotiation;
mod own;
mod patroni;
mod read_back;
mod room;
pub(crate) mod row;
mod session;

use std::io;
use std::path::PathBuf;
use std::process::Command;
use std::sync::Arc;

use quorate_checker::Isolation;
use quorate_harness::client::KnownError;
use quorate_harness::promise::Promise;
use quorate_harness::protocol::NodeId;
use quorate_harness::support::escape::sh_word;

use self::client::Registers;
use self::session::{DIALECT, Session, text};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::{Discovered, View};
use crate::driver::capabilities::{Admission, Facts, Guarantees, Health, Lifecycle, NewClient};
use crate::driver::facts::{IsolationMode, Mode, Program, SystemInfo};
use crate::driver::room::Gauge;
use crate::driver::session::SessionClient;
use crate::driver::sql::OBJECTS;
use crate::driver::tuning::Changes;
use crate::driver::{
    AnyClient, Cluster, DataLossHazard, Dialect, MARK, Modes, Pending, Removed, Role, Service,
    Start, TestData,
};

pub(super) use self::internals::INTERNALS;
pub(super) use self::members::{failover, promotes_any_standby};

const PRODUCT: &str = "PostgreSQL";
const PORT: u16 = 5432;
const PRIMARY_NODE: NodeId = 0;

/// Read mode: only the primary answers.
const PRIMARY: &str = "primary";
/// Read mode: any server answers.
const ANY: &str = "any";
/// Write mode: acknowledged once the primary and its synchronous standbys have the commit on disk.
const ON: &str = "on";
/// Write mode: acknowledged once the primary has the commit on disk.
const LOCAL: &str = "local";
/// Write mode: acknowledged before the commit is on any disk.
const OFF: &str = "off";

/// The usual server, which Debian does not put on the path. Without it, the newest other version is used.
const SERVER: Program =
    Program { name: "/usr/lib/postgresql/15/bin/postgres", version: &["--version"] };
/// The server refuses to run as root, so it gets a user namespace in which root has another name. The namespace for
/// shared memory removes what a killed server leaves behind.
const AS_NOBODY: [&str; 4] = ["--user", "--map-user=65534", "--map-group=65534", "--ipc"];
/// In tests, asynchronous commits reach the disk as late as possible.
const SETTINGS: Changes = Changes {
    always: &["dynamic_shared_memory_type=mmap"],
    for_failovers: &[
        "wal_sender_timeout=5s",
        "wal_receiver_timeout=5s",
        "wal_retrieve_retry_interval=1s",
    ],
    for_tests: &["wal_writer_delay=10s"],
};
/// The megabytes of the log that are kept for standbys.
const LOG_KEPT: u32 = 256;
const USUAL_SEGMENT_MEGABYTES: u32 = 16;
/// Who may connect: everyone, without a password.
const ACCESS: &str = "host all all 0.0.0.0/0 trust\nhost replication all 0.0.0.0/0 trust\n";

/// The setting that the write modes are named after.
const COMMIT: &str = "synchronous_commit";
const STANDBYS: &str = "synchronous_standby_names";
const FSYNC: &str = "fsync";
/// Among the settings of a view, the tool that promotes standbys.
const FAILOVER: &str = "failover";

const IS_STANDBY: &str = "SELECT pg_is_in_recovery()";
/// The code for a read that a standby received.
const AT_STANDBY: &str = "read at a standby";
/// The code for a compare-and-set that found another value.
const NOT_AS_EXPECTED: &str = "compare-and-set: not as expected";

const FACTS: SystemInfo = SystemInfo {
    name: "postgresql",
    about: "a primary without failover, and standbys that replay its log",
    programs: &[SERVER, Program { name: "unshare", version: &[] }],
    packages: &["postgresql"],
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
        Mode { name: ON, about: "acknowledged once the primary and a standby have it on disk" },
        Mode { name: "remote_apply", about: "like on, and once a standby shows it" },
        Mode {
            name: "remote_write",
            about: "like on, but the standby may still have it in memory",
        },
        Mode { name: LOCAL, about: "acknowledged once the primary has it on disk" },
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
        KnownError::fail(
            "42P01",
            KnownError::NO_TABLE,
            "the table is gone, or has not arrived at this node",
        ),
        KnownError::info("40003", "ambiguous", "the server does not know whether it was committed"),
        KnownError::info("57P01", "shut-down", "it may already have been committed"),
        KnownError::info("57P02", "crashed", "it may already have been committed"),
    ],
};

#[derive(Debug)]
pub(super) struct PostgreSql;

impl Facts for PostgreSql {
    fn facts(&self) -> &SystemInfo {
        &FACTS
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

    fn check(&self, modes: Modes, spec: &ClusterSpec, _nodes: usize) -> Result<(), String> {
        guarantee::check(modes, spec)
    }
}

impl Guarantees for PostgreSql {
    fn promise(&self, modes: Modes, spec: &ClusterSpec) -> Promise {
        guarantee::promise(modes, spec)
    }

    fn unsynced(&self, _modes: Modes, spec: &ClusterSpec) -> Option<DataLossHazard> {
        guarantee::unsynced(spec)
    }
}

impl Lifecycle for PostgreSql {
    fn changed_defaults(&self, spec: &ClusterSpec) -> Vec<&'static str> {
        SETTINGS.of(spec)
    }

    fn services(&self, cluster: &Cluster, node: NodeId, _start: Start) -> io::Result<Vec<Service>> {
        let own = cluster.node(node);
        let access = own.write("pg_hba.conf", ACCESS)?;
        let mut command = Command::new("unshare");
        command.args(AS_NOBODY).args(["sh", "-c", &script(cluster, node)?, "sh"]);
        let own_settings = [
            "unix_socket_directories=".to_owned(),
            format!("listen_addresses={}", own.ip),
            format!("hba_file={}", access.display()),
            // A standby reports this name to the primary.
            format!("cluster_name={}", own.name),
            format!("{STANDBYS}={}", synchronous_standbys(cluster)),
        ];
        for setting in
            SETTINGS.of(cluster.spec()).into_iter().map(str::to_owned).chain(own_settings)
        {
            command.args(["-c", &setting]);
        }
        for (name, value) in &cluster.spec().server_settings {
            if name != internals::SEGMENT_SIZE {
                command.args(["-c", &format!("{name}={value}")]);
            }
        }
        Ok(vec![Service { name: "postgres", command }])
    }

    fn prepare(&self, cluster: &Arc<Cluster>) -> Pending<Result<(), String>> {
        self.create(cluster, PRIMARY_NODE)
    }
}

impl Health for PostgreSql {
    fn health(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<Role, String>> {
        let is_standby = ask_once(cluster, node, None, IS_STANDBY);
        Box::pin(
            async move { Ok(if is_standby.await? == "t" { Role::Follower } else { Role::Leader }) },
        )
    }
}

impl Admission for PostgreSql {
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
        let answer = ask_once(cluster, PRIMARY_NODE, None, "SELECT 1");
        Box::pin(async move { answer.await.map(|_| ()) })
    }
}

impl NewClient for PostgreSql {
    fn client(&self, cluster: &Arc<Cluster>) -> AnyClient {
        SessionClient::<Registers>::boxed(cluster)
    }
}

impl TestData for PostgreSql {
    fn dialect(&self) -> &'static Dialect {
        &DIALECT
    }

    fn port(&self) -> u16 {
        PORT
    }

    fn describe(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<io::Result<View>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move { describe::describe(&cluster, cluster.node(node)).await })
    }

    fn conclude(&self, discovered: &mut Discovered) -> Result<(), String> {
        members::conclude(discovered)
    }

    fn gauge(&self, cluster: &Cluster, node: NodeId) -> Option<Box<dyn Gauge>> {
        Some(room::gauge(cluster.node(node).endpoint(PORT)))
    }

    fn home(&self) -> &'static str {
        "table `quorate_registers`"
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        let found =
            ask_once(cluster, node, None, "SELECT to_regclass('quorate_registers') IS NOT NULL");
        Box::pin(async move { Ok(found.await? == "t") })
    }

    fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let usual = if cluster.spec().clients.value_size == 0 {
            "CREATE TABLE quorate_registers (key int PRIMARY KEY, value bigint NOT NULL)"
        } else {
            "CREATE TABLE quorate_registers (key int PRIMARY KEY, value bigint NOT NULL, payload bytea)"
        };
        let statement = cluster.statements.get("create").unwrap_or(usual);
        // The table must survive a crash, but need not wait for standbys that the clients do without.
        let commit = if guarantee::waits(cluster.modes) { ON } else { locally(cluster) };
        let created = ask_once(cluster, node, Some(commit), statement);
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            client::check_proxy(&cluster, node).await?;
            created.await.map(|_| ())
        })
    }

    fn replication(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
    ) -> Pending<Result<Option<String>, String>> {
        const TABLE: &str = "SELECT concat(relpersistence, ' ', relnamespace::regnamespace, '.', relname, \
                             ' in the database ', current_database()) \
                             FROM pg_class WHERE oid = 'quorate_registers'::regclass";
        if !is_discovered(cluster) {
            return Box::pin(std::future::ready(Ok(None)));
        }
        let table = ask_once(cluster, node, None, TABLE);
        Box::pin(async move {
            match table.await?.strip_prefix("p ") {
                Some(table) => Ok(Some(format!("{table}, replicated to every standby"))),
                None => Err("the table is unlogged, so standbys lack it and a crash empties it; expected an \
                             ordinary table"
                    .to_owned()),
            }
        })
    }

    fn mark(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let statement = format!("COMMENT ON TABLE quorate_registers IS '{MARK}'");
        let marked = ask_once(cluster, node, Some(locally(cluster)), &statement);
        Box::pin(async move { marked.await.map(drop) })
    }

    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        let statement = "SELECT obj_description(to_regclass('quorate_registers'), 'pg_class')";
        let comment = ask_once(cluster, node, None, statement);
        Box::pin(async move { Ok(comment.await? == MARK) })
    }

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        _: &Removed,
    ) -> Pending<Result<(), String>> {
        // Standbys that are down remove it when they return.
        let commit = Some(locally(cluster));
        let removed = ask_once(cluster, node, commit, "DROP TABLE IF EXISTS quorate_registers");
        Box::pin(async move { removed.await.map(|_| ()) })
    }
}

/// Whether the cluster has reported the settings of PostgreSQL, which other products with its protocol lack.
fn is_discovered(cluster: &Cluster) -> bool {
    cluster.spec().reported(STANDBYS).is_some()
}

/// The `synchronous_commit` that waits for the disk of the primary, but for no standby of a cluster that already runs.
fn locally(cluster: &Cluster) -> &'static str {
    if is_discovered(cluster) { LOCAL } else { ON }
}

/// Creates the data directory unless it is complete, and starts the server with the arguments of the script.
fn script(cluster: &Cluster, node: NodeId) -> io::Result<String> {
    let megabytes = segment_megabytes(cluster.spec())?;
    let (tool, options) = if node == PRIMARY_NODE {
        let size = megabytes.map_or_default(|size| format!(" --wal-segsize={size}"));
        ("initdb", format!("--auth=trust --no-locale --encoding=UTF8{size}"))
    } else {
        let primary = cluster.node(PRIMARY_NODE).ip;
        let options = "--checkpoint=fast --wal-method=fetch --write-recovery-conf";
        ("pg_basebackup", format!("--host={primary} {options}"))
    };
    let server = cluster.program(&FACTS, SERVER.path().unwrap_or_else(|| SERVER.name.into()));
    // The tools of another version would make a data directory that this server refuses.
    let tool = server.with_file_name(tool);
    if cluster.build(&FACTS).is_some() && !tool.is_file() {
        let problem = format!("{} is missing; expected it beside the server", tool.display());
        return Err(io::Error::new(io::ErrorKind::NotFound, problem));
    }
    let quoted = |path: PathBuf| sh_word(&path.to_string_lossy());
    let [tool, server] = [tool, server].map(quoted);
    // The configuration file tells which settings this version has.
    let segments = LOG_KEPT.div_ceil(megabytes.unwrap_or(USUAL_SEGMENT_MEGABYTES));
    let mut keep_log = format!(
        "if grep -q wal_keep_size data/postgresql.conf; then keep=wal_keep_size={LOG_KEPT}MB; \
         else keep=wal_keep_segments={segments}; fi"
    );
    if megabytes.is_some() {
        // A recycled file appears long before the log reaches it.
        keep_log += " && if grep -q wal_recycle data/postgresql.conf; then keep=\"$keep -c wal_recycle=off\"; fi";
    }
    Ok(format!(
        "[ -d data ] || {{ rm -rf partial; {tool} {options} --username=postgres --no-sync --pgdata=partial && \
         mv partial data; }} && {keep_log} && exec {server} -D data -c $keep \"$@\""
    ))
}

fn segment_megabytes(spec: &ClusterSpec) -> io::Result<Option<u32>> {
    let Some(size) = spec.server_settings.get(internals::SEGMENT_SIZE) else { return Ok(None) };
    match size.strip_suffix("MB").and_then(|number| number.parse::<u32>().ok()) {
        Some(megabytes) if megabytes.is_power_of_two() => Ok(Some(megabytes)),
        _ => Err(io::Error::other(format!(
            "found {}={size}; expected a power of two in MB, such as 1MB",
            internals::SEGMENT_SIZE
        ))),
    }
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

/// Executes a statement in a session of its own, with this `synchronous_commit` or else the server's. Returns the first
/// column of its result.
fn ask_once(
    cluster: &Cluster,
    node: NodeId,
    commit: Option<&'static str>,
    statement: &str,
) -> Pending<Result<String, String>> {
    let (server, statement) = (cluster.node(node).endpoint(PORT), statement.to_owned());
    let is_discovered = is_discovered(cluster);
    Box::pin(async move {
        let mut session =
            Session::open(&server, commit).await.map_err(|error| error.to_string())?;
        if is_discovered {
            session.verify(&server.access, commit).await.map_err(|error| error.to_string())?;
        }
        session.value(&statement).await.map_err(|error| text(&error))
    })
}
