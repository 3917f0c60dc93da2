//! The free connections of a server. <https://dev.mysql.com/doc/refman/9.4/en/too-many-connections.html>

use super::connection::{Connection, Record};
use crate::cluster::endpoint::Endpoint;
use crate::driver::room::{Connections, Gauge, Reading, Room};

const CONNECTED: &str = "SHOW GLOBAL STATUS LIKE 'Threads_connected'";
/// In a session, `max_user_connections` is the limit of its account. Every user sees the threads of that account.
const LIMITS: &str = "\
    SELECT @@max_connections, @@max_user_connections, COUNT(*) FROM information_schema.processlist \
    WHERE user = SUBSTRING_INDEX(CURRENT_USER(), '@', 1)";

pub(super) fn gauge(server: Endpoint) -> Box<dyn Gauge> {
    Box::new(Threads { server, connection: None })
}

struct Threads {
    server: Endpoint,
    connection: Option<Connection>,
}

impl Gauge for Threads {
    fn read(&mut self) -> Reading<'_> {
        Box::pin(async move {
            let mut connection = match self.connection.take() {
                Some(connection) => connection,
                None => Connection::open(&self.server).await?,
            };
            let connected = connection.run(CONNECTED).await?;
            let limits = connection.run(LIMITS).await?;
            self.connection = Some(connection);
            let connections = Connections::tightest([
                limit("max_connections", number(&limits, 0), number(&connected, 1)),
                limit("max_user_connections", number(&limits, 1), number(&limits, 2)),
            ]);
            Ok(Room { connections, ..Room::default() })
        })
    }
}

fn number(rows: &[Record], column: usize) -> Option<i64> {
    rows.first()?.at(column)?.parse().ok()
}

fn limit(name: &'static str, limit: Option<i64>, used: Option<i64>) -> Option<Connections> {
    Connections::new(name, limit?, used?)
}
