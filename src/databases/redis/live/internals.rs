//! The maintenance, log and settings of Redis with Sentinel.

use super::describe::SYNC;
use super::server::{SERVER, look};
use super::wire::command;
use crate::databases::internals::{CampaignScale, Cause, Internals, Moment, ServerSetting};
use crate::databases::live::{Cluster, Pending};
use crate::model::nemesis::{FaultKind, Maintenance, Trigger};
use crate::model::protocol::NodeId;

pub(crate) const INTERNALS: Internals = Internals {
    maintenance: &[
        (Maintenance::Compact, |all, node| execute(all, node, "BGREWRITEAOF")),
        (Maintenance::Snapshot, |all, node| execute(all, node, "BGSAVE")),
    ],
    moments: &[
        Moment {
            trigger: Trigger::Log("file rewriting started"),
            cause: Cause::During(&FaultKind::COMPACT),
        },
        Moment {
            trigger: Trigger::Log("Background saving started"),
            cause: Cause::During(&FaultKind::SNAPSHOT),
        },
        Moment {
            trigger: Trigger::Log("Full resync from"),
            cause: Cause::After(&FaultKind::CRASH),
        },
    ],
    corruption_reports: &["ASSERTION FAILED", "== CRITICAL =="],
    settings: Some(&[
        ServerSetting {
            name: "repl-backlog-size",
            about: "the bytes that a replica may miss without a full resynchronisation",
            small: &["16kb"],
        },
        ServerSetting {
            name: "auto-aof-rewrite-min-size",
            about: "the size from which the append-only file is rewritten",
            small: &["64kb"],
        },
    ]),
    // With `everysec`, it postpones writing its file for up to two seconds while the last sync is still running.
    defers_writes: |setup| {
        let own = setup.server_settings.get(SYNC).map(String::as_str);
        own.or(setup.reported(SYNC)).is_none_or(|sync| sync == "everysec")
    },
    has_value_sizes: true,
    campaign: Some(CampaignScale { slowness: 2, cores: 1 }),
    ..Internals::UNKNOWN
};

fn execute(cluster: &Cluster, node: NodeId, words: &'static str) -> Pending<Result<(), String>> {
    let server = cluster.node(node).endpoint(SERVER);
    Box::pin(async move {
        look(server).await?.call(&command(words)).await.map(drop).map_err(|error| error.to_string())
    })
}
