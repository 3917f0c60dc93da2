//! The storage limit of the JetStream account, from `$JS.API.INFO`.

use quorate_knowledge::cluster::endpoint::Endpoint;
use quorate_knowledge::databases::live::room::{Gauge, Limit, Reading, Room};
use serde_json::Value as Json;

use super::connection::Connection;

pub(super) fn gauge(server: Endpoint, replicas: usize) -> Box<dyn Gauge> {
    Box::new(Account { server, replicas, connection: None })
}

struct Account {
    server: Endpoint,
    /// Of the bucket.
    replicas: usize,
    connection: Option<Connection>,
}

impl Gauge for Account {
    fn read(&mut self) -> Reading<'_> {
        Box::pin(async move {
            let mut connection = match self.connection.take() {
                Some(connection) => connection,
                None => Connection::open(&self.server).await?,
            };
            let account = connection.ask("$JS.API.INFO", "", "").await?.success()?;
            self.connection = Some(connection);
            // An account with tiers has a limit for each number of replicas.
            let tier = &account["tiers"][format!("R{}", self.replicas)];
            let limit = limit(if tier.is_object() { tier } else { &account });
            Ok(Room { limit, ..Room::default() })
        })
    }

    fn remedy(&self) -> &'static str {
        "Raise the storage limit of the account, or remove messages from its streams."
    }
}

/// `None` for -1, which means that there is no limit.
fn limit(account: &Json) -> Option<Limit> {
    let bytes = account["limits"]["max_storage"].as_u64()?;
    Some(Limit {
        name: "storage limit of the account",
        bytes,
        free: bytes.saturating_sub(account["storage"].as_u64()?),
        when_full: "refuses messages for all streams of the account".to_owned(),
    })
}
