//! The free connections of a server. <https://www.postgresql.org/docs/current/runtime-config-connection.html>

use std::io;

use super::session::{Session, column, text};
use crate::cluster::endpoint::Endpoint;
use crate::driver::room::{Connections, Gauge, Reading, Room};

/// The limits of the server, the database and the role, each followed by the connections that count against it.
///
/// An application is usually no superuser, so the reserved connections are not free. Every user sees the columns `datid` and
/// `usesysid`, and only the sessions of clients have both.
const LIMITS: &str = "\
    SELECT current_setting('max_connections')::int \
             - current_setting('superuser_reserved_connections')::int \
             - coalesce(current_setting('reserved_connections', true), '0')::int, \
           count(*), \
           (SELECT datconnlimit FROM pg_database WHERE datname = current_database()), \
           count(*) FILTER (WHERE datname = current_database()), \
           (SELECT rolconnlimit FROM pg_roles WHERE rolname = session_user AND NOT rolsuper), \
           count(*) FILTER (WHERE usename = session_user) \
    FROM pg_stat_activity WHERE datid IS NOT NULL AND usesysid IS NOT NULL";
const NAMES: [&str; 3] =
    ["max_connections", "CONNECTION LIMIT of the database", "CONNECTION LIMIT of the role"];

pub(super) fn gauge(server: Endpoint) -> Box<dyn Gauge> {
    Box::new(Backends { server, session: None })
}

struct Backends {
    server: Endpoint,
    session: Option<Session>,
}

impl Gauge for Backends {
    fn read(&mut self) -> Reading<'_> {
        Box::pin(async move {
            let mut session = match self.session.take() {
                Some(session) => session,
                None => Session::open(&self.server, None).await?,
            };
            let rows =
                session.rows(LIMITS).await.map_err(|error| io::Error::other(text(&error)))?;
            self.session = Some(session);
            let row = rows.first().ok_or(io::ErrorKind::InvalidData)?;
            let limits = NAMES.into_iter().enumerate().map(|(place, name)| {
                let limit = column(row, 2 * place).parse().ok()?;
                Connections::new(name, limit, column(row, 2 * place + 1).parse().ok()?)
            });
            Ok(Room { connections: Connections::tightest(limits), ..Room::default() })
        })
    }
}
