//! The disk of a member, from `dbStats`, and its connections, from `serverStatus`.

use std::io;

use bson::doc;

use super::wire::{Connection, number};
use crate::cluster::endpoint::Endpoint;
use crate::driver::room::{Connections, Gauge, Limit, Reading, Room};

pub(super) fn gauge(server: Endpoint, database: String) -> Box<dyn Gauge> {
    Box::new(Disk { server, database, connection: None })
}

struct Disk {
    server: Endpoint,
    database: String,
    connection: Option<Connection>,
}

impl Gauge for Disk {
    fn read(&mut self) -> Reading<'_> {
        Box::pin(async move {
            let mut connection = match self.connection.take() {
                Some(connection) => connection,
                None => Connection::open(&self.server).await?,
            };
            let mut sizes = None;
            // A database that does not exist yet is on no disk. Every member has `local`, which not every user may read.
            for database in [self.database.as_str(), "local"] {
                let request = doc! { "dbStats": 1, "$readPreference": { "mode": "nearest" } };
                let stats = connection.ask(database, request).await??;
                let size = |name| number(&stats, name).filter(|bytes| *bytes > 0);
                sizes = size("fsTotalSize").zip(size("fsUsedSize"));
                if sizes.is_some() {
                    break;
                }
            }
            let connections = connections(&mut connection).await?;
            self.connection = Some(connection);
            let (total, used) = sizes.ok_or_else(|| io::Error::other("`dbStats` has no disk"))?;
            let limit = Limit {
                name: "disk",
                bytes: total as u64,
                free: (total - used).max(0) as u64,
                when_full: "can stop".to_owned(),
            };
            Ok(Room { limit: Some(limit), connections, ..Room::default() })
        })
    }

    fn remedy(&self) -> &'static str {
        "Free space on its disk."
    }
}

/// `None` if the user lacks the right `serverStatus`.
async fn connections(connection: &mut Connection) -> io::Result<Option<Connections>> {
    let request = doc! { "serverStatus": 1, "metrics": 0, "locks": 0, "wiredTiger": 0 };
    let Ok(status) = connection.ask("admin", request).await? else { return Ok(None) };
    let Ok(counts) = status.get_document("connections") else { return Ok(None) };
    let Some((used, available)) = number(counts, "current").zip(number(counts, "available")) else {
        return Ok(None);
    };
    Ok(Connections::new("maxIncomingConnections", used + available, used))
}
