//! The memory and the connections of a server, from `INFO`. <https://redis.io/docs/latest/develop/reference/eviction/>

use std::io;

use super::server::look;
use super::wire::{Connection, Fields, command};
use crate::cluster::endpoint::Endpoint;
use crate::cluster::spec::ClusterSpec;
use crate::driver::room::{Connections, Gauge, Limit, Reading, Room, Volume};
use crate::redis::shards;

/// A field of a hash, or a key, without its value.
const ENTRY_BYTES: u64 = 100;
/// The buffers of a connection for requests and replies, which count against `maxmemory` too.
const CONNECTION_BYTES: u64 = 48 << 10;
/// Scripts, and the histogram of latencies that the first use of each command creates.
const FIXED_BYTES: u64 = 256 << 10;

/// The memory that a load takes on one server.
pub(super) fn footprint(volume: &Volume, spec: &ClusterSpec) -> u64 {
    let shards = spec.view().map_or(0, |view| shards::of(view).len()).max(1) as u64;
    // The allocator rounds a size up by as much as a quarter.
    let value = volume.value_size + volume.value_size / 4;
    let data = volume.keys.div_ceil(shards).saturating_mul(value + ENTRY_BYTES);
    data.saturating_add(volume.connections * (CONNECTION_BYTES + 2 * value) + FIXED_BYTES)
}

pub(super) fn gauge(server: Endpoint) -> Box<dyn Gauge> {
    Box::new(Memory { server, connection: None })
}

struct Memory {
    server: Endpoint,
    connection: Option<Connection>,
}

impl Gauge for Memory {
    fn read(&mut self) -> Reading<'_> {
        Box::pin(async move {
            let mut connection = match self.connection.take() {
                Some(connection) => connection,
                None => look(self.server.clone()).await.map_err(io::Error::other)?,
            };
            // Before version 7, INFO takes only one section. Its default has all that are needed.
            let info = connection.text(&command("INFO")).await.map_err(|error| {
                let right = if error.code() == "NOPERM" { "; expected +info" } else { "" };
                io::Error::other(format!("{error}{right}"))
            })?;
            self.connection = Some(connection);
            Ok(room(&Fields::of_lines(&info)))
        })
    }

    fn may_evict(&self) -> bool {
        true
    }

    fn remedy(&self) -> &'static str {
        "Raise `maxmemory`. Evicted keys only return if your application writes them again, or from a backup."
    }
}

fn room(info: &Fields) -> Room {
    let number = |name: &str| info.get(name).parse::<u64>().unwrap_or(0);
    // The backlog of replication grows to its full size with the writes of the load.
    let backlog_growth = number("repl_backlog_active")
        * number("repl_backlog_size").saturating_sub(number("mem_replication_backlog"));
    let used = number("used_memory").saturating_sub(number("mem_not_counted_for_evict"));
    let when_full = match info.get("maxmemory_policy") {
        "noeviction" => "refuses all writes".to_owned(),
        policy if policy.starts_with("volatile") => format!("evicts keys that expire ({policy})"),
        "" => "evicts keys or refuses all writes".to_owned(),
        policy => format!("evicts any key ({policy})"),
    };
    let bytes = number("maxmemory");
    let free = bytes.saturating_sub(used + backlog_growth);
    // Replicas and the cluster bus count against `maxclients`, but are not among the clients.
    let connected =
        number("connected_clients") + number("connected_slaves") + number("cluster_connections");
    Room {
        connections: Connections::new("maxclients", number("maxclients") as i64, connected as i64),
        limit: (bytes > 0).then_some(Limit { name: "maxmemory", bytes, free, when_full }),
        evicted_keys: number("evicted_keys"),
        alarm: None,
    }
}
