//! The table of the registers: in the database of the URL, or else in a database of its own.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use quorate_harness::protocol::NodeId;

use super::connection::Connection;
use super::server::{self, Kind};
use super::{PRIMARY, Session, discovery, session};
use crate::cluster::view::{Discovered, View};
use crate::driver::Variable;
use crate::driver::room::Gauge;
use crate::driver::session::Session as _;
use crate::driver::{Cluster, Dialect, Driver, MARK, Pending, Removed, TestData};

pub(super) const PORT: u16 = 3306;

/// The test data of Galera and MySQL, which share their URLs.
#[derive(Debug)]
pub(crate) struct Registers;

/// Whether the table is in a database of the user.
fn is_guest(cluster: &Cluster) -> bool {
    cluster.nodes.iter().any(|node| !node.access.path.is_empty())
}

/// The name of the table in statements.
pub(super) fn table(cluster: &Cluster) -> &'static str {
    if is_guest(cluster) { "quorate_registers" } else { "quorate.registers" }
}

/// Does something in a connection of its own.
pub(crate) async fn once<T>(
    cluster: &Cluster,
    node: NodeId,
    act: impl AsyncFnOnce(&mut Connection) -> io::Result<T>,
) -> Result<T, String> {
    let server = cluster.node(node).endpoint(PORT);
    let mut connection = Connection::open(&server).await.map_err(|error| error.to_string())?;
    let result = act(&mut connection).await;
    connection.close().await;
    result.map_err(|error| error.to_string())
}

async fn exists(connection: &mut Connection, cluster: &Cluster) -> io::Result<bool> {
    let (kind, name) =
        if is_guest(cluster) { ("TABLES", "quorate_registers") } else { ("DATABASES", "quorate") };
    // `_` matches any character, and how it is escaped depends on sql_mode.
    let found = connection.run(&format!("SHOW {kind} LIKE '{name}'")).await?;
    Ok(found.iter().any(|row| row.at(0) == Some(name)))
}

async fn create(connection: &mut Connection, cluster: &Cluster, node: NodeId) -> io::Result<()> {
    if let Some(why) = session::objection(connection, cluster, node).await? {
        return Err(io::Error::other(why));
    }
    // What this user could not remove must not be created. Nothing of that name exists yet.
    connection.run(&format!("DROP {}", removed(cluster))).await?;
    if !is_guest(cluster) {
        connection.run("CREATE DATABASE IF NOT EXISTS quorate").await?;
        // Filters of replication judge CREATE TABLE by the current database, but rows by their own. A replica that gets
        // rows without their table stops.
        connection.run("USE quorate").await?;
    }
    let usual = format!(
        "CREATE TABLE IF NOT EXISTS {} (k int PRIMARY KEY, v bigint NOT NULL) ENGINE=InnoDB COMMENT='{MARK}'",
        table(cluster)
    );
    connection.run(cluster.statements.get("create").unwrap_or(&usual)).await.map(drop)
}

/// The usual statement has marked its table, which spares the user the privilege ALTER.
async fn mark(connection: &mut Connection, cluster: &Cluster) -> io::Result<()> {
    if cluster.statements.get("create").is_some() {
        refuse_replica(connection, cluster).await?;
        connection.run(&format!("ALTER TABLE {} COMMENT='{MARK}'", table(cluster))).await?;
    }
    Ok(())
}

/// Whether a run has created all tables that `DROP` would remove.
async fn is_marked(connection: &mut Connection, cluster: &Cluster) -> io::Result<bool> {
    let schema = if is_guest(cluster) {
        "DATABASE() AND table_name = 'quorate_registers'"
    } else {
        "'quorate'"
    };
    let select = format!(
        "SELECT table_comment FROM information_schema.tables WHERE table_schema = {schema}"
    );
    let tables = connection.run(&select).await?;
    Ok(!tables.is_empty() && tables.iter().all(|table| table.at(0) == Some(MARK)))
}

/// What `DROP` removes.
fn removed(cluster: &Cluster) -> &'static str {
    if is_guest(cluster) {
        "TABLE IF EXISTS quorate_registers"
    } else {
        "DATABASE IF EXISTS quorate"
    }
}

/// Any server that is writable and no replica may change it: there may have been a failover.
async fn refuse_replica(connection: &mut Connection, cluster: &Cluster) -> io::Result<()> {
    if matches!(Kind::of(cluster.spec().view()), Kind::Source | Kind::Group)
        && let Some(why) = server::objection(connection).await?
    {
        return Err(io::Error::other(why));
    }
    Ok(())
}

async fn remove(connection: &mut Connection, cluster: &Cluster) -> io::Result<()> {
    refuse_replica(connection, cluster).await?;
    if exists(connection, cluster).await? {
        connection.run(&format!("DROP {}", removed(cluster))).await?;
    }
    Ok(())
}

/// Whether the table arrives at a replica within a moment.
async fn arrives(cluster: &Cluster, node: NodeId) -> bool {
    let select = format!("SELECT 1 FROM {} LIMIT 1", table(cluster));
    let wait = async {
        while once(cluster, node, async |connection| connection.run(&select).await).await.is_err() {
            tokio::time::sleep(Duration::from_millis(100)).await;
        }
    };
    tokio::time::timeout(Duration::from_secs(3), wait).await.is_ok()
}

/// Which replicas have got the table. One that is stopped, delayed or has a filter cannot serve reads.
async fn replication(cluster: &Cluster) -> Result<Option<String>, String> {
    let has_replicas = Kind::of(cluster.spec().view()) == Kind::Source && cluster.nodes.len() > 1;
    let source = cluster.ids().find(|node| has_replicas && session::is_source(cluster, *node));
    let Some(source) = source else { return Ok(None) };
    let mut text = format!("on {}", cluster.node(source).name);
    for node in cluster.ids().filter(|node| *node != source) {
        let name = &cluster.node(node).name;
        if arrives(cluster, node).await {
            text += &format!(", replicated to {name}");
        } else if cluster.modes.read == PRIMARY {
            text += &format!(", not yet on {name}");
        } else {
            return Err(format!(
                "the table does not arrive at {name}; expected a replica that is running, not delayed, and has no \
                 filter for it"
            ));
        }
    }
    Ok(Some(text))
}

impl TestData for Registers {
    fn port(&self) -> u16 {
        PORT
    }

    fn dialect(&self) -> &'static Dialect {
        &const {
            Dialect {
                schemes: &["mysql", "mariadb"],
                path: Some("database"),
                variables: &[("MYSQL_PWD", "password")],
                // The last four select files of options, which may name a port or ask for TLS.
                environment: &[
                    ("MYSQL_TCP_PORT", Variable::Port),
                    ("MYSQL_UNIX_PORT", Variable::Socket),
                    ("MARIADB_UNIX_PORT", Variable::Socket),
                    ("MYSQL_GROUP_SUFFIX", Variable::PicksServer(&[])),
                    ("MARIADB_GROUP_SUFFIX", Variable::PicksServer(&[])),
                    ("MYSQL_HOME", Variable::OptionFolder("my.cnf")),
                    ("MARIADB_HOME", Variable::OptionFolder("my.cnf")),
                ],
                ..Dialect::PLAIN
            }
        }
    }

    fn variants(&self) -> Vec<&'static Driver> {
        Driver::called("mysql").into_iter().collect()
    }

    fn describe(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<io::Result<View>> {
        Box::pin(discovery::describe(cluster.node(node).endpoint(PORT)))
    }

    fn conclude(&self, discovered: &mut Discovered) -> Result<(), String> {
        discovery::conclude(discovered)
    }

    fn gauge(&self, cluster: &Cluster, node: NodeId) -> Option<Box<dyn Gauge>> {
        Some(super::room::gauge(cluster.node(node).endpoint(PORT)))
    }

    fn home(&self) -> &'static str {
        "database `quorate` (or table `quorate_registers`, if the URL has a database)"
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move { once(&cluster, node, async |to| exists(to, &cluster).await).await })
    }

    fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(
            async move { once(&cluster, node, async |to| create(to, &cluster, node).await).await },
        )
    }

    fn replication(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
    ) -> Pending<Result<Option<String>, String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move {
            // A client whose session statements fail only records that it was refused.
            Session::open(&cluster, node).await.map_err(|error| error.to_string())?.close().await;
            replication(&cluster).await
        })
    }

    fn mark(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move { once(&cluster, node, async |to| mark(to, &cluster).await).await })
    }

    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(
            async move { once(&cluster, node, async |to| is_marked(to, &cluster).await).await },
        )
    }

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        _: &Removed,
    ) -> Pending<Result<(), String>> {
        let cluster = Arc::clone(cluster);
        Box::pin(async move { once(&cluster, node, async |to| remove(to, &cluster).await).await })
    }
}
