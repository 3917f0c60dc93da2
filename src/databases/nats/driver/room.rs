//! The storage limits of the JetStream account, and of the server.
//!
//! `$JS.API.INFO` only has the first. A server tells its own limit, `max_file_store`, at its monitoring port. Without that
//! port, an ordinary user can only learn whether it would reserve a given size for a stream.

use std::io;

use serde_json::Value as Json;

use super::connection::Connection;
use super::{bucket, discovery};
use crate::cluster::endpoint::Endpoint;
use crate::cluster::full::is_lack_of_room;
use crate::driver::MARK;
use crate::driver::room::{Connections, Gauge, Limit, Reading, Room};

pub(super) fn gauge(server: Endpoint, replicas: usize) -> Box<dyn Gauge> {
    Box::new(Storage { server, replicas: replicas as u64, connection: None })
}

struct Storage {
    server: Endpoint,
    /// Of the bucket.
    replicas: u64,
    connection: Option<Connection>,
}

async fn account(connection: &mut Connection) -> io::Result<Json> {
    connection.ask("$JS.API.INFO", "", "").await?.success()
}

/// Only the monitoring port tells them. `status` is null unless that port belongs to this server.
async fn connections(server: &Endpoint, status: &Json) -> Option<Connections> {
    if status.is_null() {
        return None;
    }
    let port: u16 = server.access.option(discovery::HTTP_PORT)?.parse().ok()?;
    let general = super::monitor((server.address.ip(), port).into(), "/varz").await.ok()?;
    let limit = general["max_connections"].as_i64()?;
    Connections::new("max_connections", limit, general["connections"].as_i64()?)
}

impl Gauge for Storage {
    fn read(&mut self) -> Reading<'_> {
        Box::pin(async move {
            let mut connection = match self.connection.take() {
                Some(connection) => connection,
                None => Connection::open(&self.server).await?,
            };
            let account = account(&mut connection).await?;
            let status = discovery::status(&self.server, &connection.info, &mut Vec::new()).await?;
            self.connection = Some(connection);
            let limits = [of_account(&account, self.replicas), of_server(&status)];
            let limit = limits.into_iter().flatten().min_by_key(|limit| limit.free);
            let connections = connections(&self.server, &status).await;
            Ok(Room { limit, connections, ..Room::default() })
        })
    }

    fn refusal_of(&mut self, bytes: u64, may_create: bool) -> Reading<'_, Option<String>> {
        Box::pin(async move {
            let mut server = Connection::open(&self.server).await?;
            let mut config = bucket::config_with(self.replicas as usize);
            config["description"] = MARK.into();
            // The first check of the limits comes before the server fills in its defaults.
            config["storage"] = "file".into();
            if server.info["cluster"].is_string() {
                // A cluster compares the size with the free room of each server, but only for a stream that it then creates.
                if !may_create {
                    return Ok(None);
                }
                config["max_bytes"] = bytes.into();
            } else {
                // A single server compares it with its limit less all reservations, whatever its streams hold.
                let account = account(&mut server).await?;
                let [used, reserved] = ["storage", "reserved_storage"]
                    .map(|name| account[name].as_u64().unwrap_or_default());
                let Some(size @ 1..) = (bytes + used).checked_sub(reserved) else {
                    return Ok(None);
                };
                config["max_bytes"] = size.into();
                // It does that before it checks the rest, so this invalid value keeps it from creating anything.
                config["duplicate_window"] = (-1).into();
            }
            match bucket::ask(&mut server, "CREATE", &config.to_string()).await {
                Ok(_) => bucket::ask(&mut server, "DELETE", "").await.map(|_| None),
                Err(error) => Ok(Some(error.to_string()).filter(|said| is_lack_of_room(said))),
            }
        })
    }

    fn remedy(&self) -> &'static str {
        "Raise `max_file_store` or the storage limit of the account, or remove messages from the streams."
    }
}

/// In the bytes of one replica. `None` for -1, which means that there is no limit.
fn of_account(account: &Json, replicas: u64) -> Option<Limit> {
    // The usage counts every replica. So does a plain limit, but that of a tier, such as R3, counts only one.
    let (account, bytes) = match &account["tiers"][format!("R{replicas}")] {
        Json::Null => (account, account["limits"]["max_storage"].as_u64()? / replicas),
        tier => (tier, tier["limits"]["max_storage"].as_u64()?),
    };
    Some(Limit {
        name: if replicas > 1 {
            "storage limit of the account, for each replica"
        } else {
            "storage limit of the account"
        },
        bytes,
        free: bytes.saturating_sub(account["storage"].as_u64()? / replicas),
        when_full: "refuses messages for all streams of the account".to_owned(),
    })
}

fn of_server(status: &Json) -> Option<Limit> {
    let bytes = status["config"]["max_storage"].as_u64()?;
    Some(Limit {
        name: "max_file_store",
        bytes,
        free: bytes.saturating_sub(status["storage"].as_u64()?),
        when_full: "refuses messages for all streams".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn only_a_plain_limit_is_shared_by_the_replicas() {
        let third_used = json!({ "storage": 900, "limits": { "max_storage": 900 } });
        let free = |account: &Json| of_account(account, 3).map(|limit| limit.free);
        assert_eq!(free(&json!({ "tiers": { "R3": third_used } })), Some(600));
        assert_eq!(free(&third_used), Some(0));
        assert_eq!(free(&json!({ "storage": 900, "limits": { "max_storage": -1 } })), None);
    }
}
