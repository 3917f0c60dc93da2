//! The operations of clients, as prepared statements or as those of the user.

use std::collections::BTreeMap;
use std::io;
use std::net::SocketAddr;
use std::ops::Range;
use std::sync::Arc;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use quorate_harness::client::{Action, KnownError, Operation, Request, Response};
use quorate_harness::protocol::{Key, NodeId, Value};
use tokio_postgres::error::Severity;
use tokio_postgres::types::{ToSql, Type};
use tokio_postgres::{Error, SimpleQueryMessage, Statement};

use super::session::{Session, column, text};
use super::{AT_STANDBY, FACTS, IS_STANDBY, NOT_AS_EXPECTED, PORT, PRIMARY, own};
use crate::cluster::endpoint::Endpoint;
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::host_and_port;
use crate::driver::Cluster;
use crate::driver::padding::payload;
use crate::driver::session::{self, Broken};
use crate::driver::sql::{Transactional, call, transact};
use crate::driver::url::VIA;

/// A statement with the types of its parameters. These and the casts fit any table of the user with integers.
type Query = (&'static str, &'static [Type]);
type Parameters<'a> = &'a [&'a dyn Parameter];

trait Parameter: ToSql + Sync {
    /// The same value in SQL.
    fn literal(&self) -> String {
        format!("({self:?})")
    }
}

impl Parameter for i32 {}
impl Parameter for i64 {}

impl Parameter for &[u8] {
    fn literal(&self) -> String {
        format!("decode('{}', 'base64')", BASE64.encode(self))
    }
}

fn bound(parameters: Parameters<'_>) -> Vec<&(dyn ToSql + Sync)> {
    parameters.iter().map(|parameter| *parameter as &(dyn ToSql + Sync)).collect()
}

/// A query with its parameters written out. A prepared statement would stay on a connection that others share.
fn written_out((sql, _): Query, parameters: Parameters<'_>) -> String {
    let numbered = (1..).zip(parameters);
    numbered
        .fold(sql.to_owned(), |sql, (number, it)| sql.replace(&format!("${number}"), &it.literal()))
}

/// The address of the proxy in the URL, or else that of a node.
async fn endpoint(cluster: &Cluster, node: NodeId) -> io::Result<Endpoint> {
    let mut server = cluster.node(node).endpoint(PORT);
    if let Some(via) = server.access.option(VIA) {
        let (host, port) =
            host_and_port(via).ok_or_else(|| io::Error::other("expected HOST:PORT"))?;
        let address = tokio::net::lookup_host((host, port.unwrap_or(PORT)))
            .await?
            .min_by_key(SocketAddr::is_ipv6);
        server.address = address.ok_or_else(|| io::Error::other("the proxy has no address"))?;
    }
    Ok(server)
}

/// Checks that the proxy in the URL, if any, leads clients to a primary. Otherwise a run would end without any operation.
pub(super) async fn check_proxy(cluster: &Cluster, node: NodeId) -> Result<(), String> {
    let Some(via) = cluster.node(node).access.option(VIA) else { return Ok(()) };
    let tried = async {
        let server = endpoint(cluster, node).await?;
        let mut session = Session::open(&server, Some(cluster.modes.write)).await?;
        match &*session.value(IS_STANDBY).await.map_err(|error| io::Error::other(text(&error)))? {
            "t" => {
                Err(io::Error::other("it leads to a standby; expected the port for the primary"))
            }
            _ => Ok(()),
        }
    };
    tried.await.map_err(|error| format!("the proxy in {VIA}={via}: {error}"))
}

const READ: Query = (
    "SELECT pg_is_in_recovery(), (SELECT value::bigint FROM quorate_registers WHERE key = $1)",
    &[Type::INT4],
);
const SUM: Query = (
    "SELECT pg_is_in_recovery(), sum(value)::bigint FROM quorate_registers \
     WHERE key >= $1 AND key < $2 AND value > 0",
    &[Type::INT4, Type::INT4],
);
const WRITE: Query = (
    "INSERT INTO quorate_registers VALUES ($1, $2) ON CONFLICT (key) DO UPDATE SET value = excluded.value",
    &[Type::INT4, Type::INT8],
);
const READ_PAYLOAD: Query = (
    "SELECT pg_is_in_recovery(), value, payload FROM (SELECT) AS one LEFT JOIN quorate_registers ON key = $1",
    &[Type::INT4],
);
const WRITE_PAYLOAD: Query = (
    "INSERT INTO quorate_registers VALUES ($1, $2, $3) \
     ON CONFLICT (key) DO UPDATE SET value = excluded.value, payload = excluded.payload",
    &[Type::INT4, Type::INT8, Type::BYTEA],
);
const DELETE: Query = ("DELETE FROM quorate_registers WHERE key = $1", &[Type::INT4]);
const FIRST_CAS: Query = (
    "INSERT INTO quorate_registers VALUES ($1, $2) ON CONFLICT (key) DO NOTHING",
    &[Type::INT4, Type::INT8],
);
const CAS: Query = (
    "UPDATE quorate_registers SET value = $2 WHERE key = $1 AND value = $3",
    &[Type::INT4, Type::INT8, Type::INT8],
);

/// The session of a client.
pub(super) struct Registers {
    session: Session,
    spec: Arc<ClusterSpec>,
    /// Each is prepared at its first use: those that the user has replaced may not fit the table.
    prepared: BTreeMap<&'static str, Statement>,
}

impl session::Session for Registers {
    async fn open(cluster: &Cluster, node: NodeId) -> io::Result<Self> {
        let server = endpoint(cluster, node).await?;
        let mut session = Session::open(&server, Some(cluster.modes.write)).await?;
        let failed = |error| io::Error::other(text(&error));
        if super::is_discovered(cluster) {
            session.verify(&server.access, Some(cluster.modes.write)).await?;
        }
        if let Some(statement) = cluster.statements.get("session") {
            if session.local.is_some() {
                return Err(io::Error::other(
                    "`session` would stay on the connections of a pooler; expected SET LOCAL in each statement",
                ));
            }
            session.rows(statement).await.map_err(failed)?;
        }
        if let Some(isolation) = cluster.modes.isolation {
            let level = format!("TRANSACTION ISOLATION LEVEL {}", isolation.sql);
            match &mut session.local {
                Some(local) => local.insert_str(0, &format!("SET {level}; ")),
                None => drop(
                    session
                        .rows(&format!("SET SESSION CHARACTERISTICS AS {level}"))
                        .await
                        .map_err(failed)?,
                ),
            }
        }
        // The statement of the user does not say where it was executed.
        if cluster.modes.read == PRIMARY
            && cluster.statements.get("read").is_some()
            && session.value(IS_STANDBY).await.map_err(failed)? == "t"
        {
            return Err(io::Error::other(AT_STANDBY));
        }
        Ok(Self { session, spec: Arc::clone(cluster.spec()), prepared: BTreeMap::new() })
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
        self.session.ended().await;
    }
}

impl Transactional for Registers {
    async fn execute(
        &mut self,
        cluster: &Cluster,
        operation: Operation,
    ) -> Result<Response, Broken> {
        if let Some(statement) = cluster.statements.of(operation) {
            let statement = self.session.with_settings(&statement);
            return match self.session.with(|client| client.simple_query(&statement)).await {
                Ok(messages) if operation.action == Action::Read => Ok(own::value(&messages)),
                Ok(messages) => Ok(changed(own::rows_changed(&statement, &messages))),
                // The session may be in a transaction that has failed.
                Err(error) => Err(Broken(response_to(&self.spec, &error)?)),
            };
        }
        let key = operation.key.cast_signed();
        let size = cluster.spec().clients.value_size;
        let result = match operation.action {
            Action::Delete => self.change(DELETE, &[&key]).await.map(deleted),
            Action::Read if size > 0 => self.read(cluster, READ_PAYLOAD, &[&key]).await,
            Action::Write(value) if size > 0 => {
                let bytes = payload(Value::from(key) ^ value, size);
                self.change(WRITE_PAYLOAD, &[&key, &value, &bytes]).await
            }
            Action::Read => self.read(cluster, READ, &[&key]).await,
            Action::Write(value) => self.change(WRITE, &[&key, &value]).await,
            Action::Cas { expected: None, new } => self.change(FIRST_CAS, &[&key, &new]).await,
            Action::Cas { expected: Some(old), new } => self.change(CAS, &[&key, &new, &old]).await,
            _ => Ok(Response::Unavailable),
        };
        result.or_else(|error| response_to(&self.spec, &error))
    }

    async fn sum(&mut self, cluster: &Cluster, rows: Range<Key>) -> Result<Response, Broken> {
        let (start, end) = (rows.start.cast_signed(), rows.end.cast_signed());
        self.read(cluster, SUM, &[&start, &end])
            .await
            .or_else(|error| response_to(&self.spec, &error))
    }

    /// After an error, `COMMIT` would succeed and roll back, but every error is followed by `ROLLBACK`.
    async fn control(&mut self, statement: &str) -> Result<Option<Response>, Broken> {
        self.session
            .with(|client| client.simple_query(statement))
            .await
            .err()
            .map(|error| response_to(&self.spec, &error))
            .transpose()
    }
}

impl Registers {
    async fn prepare(&mut self, (sql, types): Query) -> Result<Statement, Error> {
        if let Some(statement) = self.prepared.get(sql) {
            return Ok(statement.clone());
        }
        let statement = self.session.with(|client| client.prepare_typed(sql, types)).await?;
        Ok(self.prepared.entry(sql).or_insert(statement).clone())
    }

    /// Executes a query that returns whether the server is a standby, and a value.
    async fn read(
        &mut self,
        cluster: &Cluster,
        query: Query,
        parameters: Parameters<'_>,
    ) -> Result<Response, Error> {
        let (is_standby, value) = if self.session.local.is_some() {
            let row = self.session.rows(&written_out(query, parameters)).await?.pop();
            let Some(row) = row else { return Ok(Response::error(&KnownError::UNKNOWN)) };
            (column(&row, 0) == "t", column(&row, 1).parse().ok())
        } else {
            let (statement, parameters) = (self.prepare(query).await?, bound(parameters));
            let row = self.session.with(|client| client.query_one(&statement, &parameters)).await?;
            (row.try_get(0)?, row.try_get::<_, Option<Value>>(1)?)
        };
        Ok(if cluster.modes.read == PRIMARY && is_standby {
            error(AT_STANDBY)
        } else {
            Response::Value(value)
        })
    }

    async fn change(
        &mut self,
        query: Query,
        parameters: Parameters<'_>,
    ) -> Result<Response, Error> {
        if self.session.local.is_some() {
            let statement = self.session.with_settings(&written_out(query, parameters));
            let messages = self.session.with(|client| client.simple_query(&statement)).await?;
            return Ok(changed(match messages.last() {
                Some(SimpleQueryMessage::CommandComplete(rows)) => Some(*rows),
                _ => None,
            }));
        }
        let (statement, parameters) = (self.prepare(query).await?, bound(parameters));
        let rows = self.session.with(|client| client.execute(&statement, &parameters)).await?;
        Ok(changed(Some(rows)))
    }
}

/// The response to a write that has changed so many rows.
fn changed(rows: Option<u64>) -> Response {
    match rows {
        Some(1) => Response::Written,
        Some(0) => error(NOT_AS_EXPECTED),
        _ => Response::error(&KnownError::UNKNOWN),
    }
}

/// A delete that finds no row waits for no standby, so even a replaced primary could acknowledge it.
fn deleted(response: Response) -> Response {
    if response == error(NOT_AS_EXPECTED) { Response::REJECTED } else { response }
}

/// Only the SQLSTATE counts for the table: the message may contain anything, such as the digits of another code.
fn response_to(spec: &ClusterSpec, failure: &Error) -> Result<Response, Broken> {
    let Some(said) = failure.as_db_error() else { return Err(Broken(Response::ConnectionLost)) };
    let code = said.code().code();
    let in_table = KnownError::with_code(FACTS.errors, code);
    let response = Response::Error(spec.meaning(in_table, &format!("{code} {}", said.message())));
    match said.parsed_severity() {
        Some(Severity::Fatal | Severity::Panic) => Err(Broken(response)),
        _ => Ok(response),
    }
}

fn error(code: &str) -> Response {
    Response::error(KnownError::with_code(FACTS.errors, code))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn meaning(response: &Response) -> (&'static str, bool) {
        match response {
            Response::Error(error) => (error.known().name, error.is_definite()),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_write_changes_one_row_or_none() {
        assert_eq!(changed(Some(1)), Response::Written);
        assert_eq!(meaning(&changed(Some(0))), ("not-as-expected", true));
        assert_eq!(deleted(changed(Some(0))), Response::REJECTED);
        assert!(!meaning(&changed(Some(2))).1);
        assert!(!meaning(&changed(None)).1);
    }

    #[test]
    fn errors_are_in_doubt_unless_the_table_is_sure() {
        assert_eq!(meaning(&error("25006")), ("read-only", true));
        assert_eq!(meaning(&error("40001")), ("serialization", true));
        assert_eq!(meaning(&error("40003")), ("ambiguous", false));
        assert_eq!(meaning(&error("57P01")), ("shut-down", false));
        assert_eq!(meaning(&error("53100")), ("unknown-error", false));
    }
}
