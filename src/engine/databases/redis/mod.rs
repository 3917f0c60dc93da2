//! Redis and Valkey.

mod conf;
mod files;
pub(crate) mod live;
mod settings;

use super::HelperKind;
use super::live::release::{Registry, ServerFile, product};
use super::live::{Modes, Shards, UnderLoad};
use super::settings::behaviour::Given;
use super::settings::majority;
use super::{Compatible, Database, System, given};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::View;

pub(crate) const DATABASE: Database = Database {
    settings: &[&settings::REDIS],
    files: Some(&files::FORMAT),
    data_files: &["*.rdb", "*.aof"],
    tool_outputs: Some(("redis cluster", "`CLUSTER NODES`, `redis-cli --cluster check`")),
    servers: &[
        System {
            lifecycle: Some(&live::Redis),
            test_data: Some(&live::Redis),
            maintenance: Some(&live::Redis),
            read_back: Some(&live::Redis),
            internals: &live::INTERNALS,
            compatible: Some(Compatible { modes: Some(("any", "async")), needs_table: false }),
            under_load: UnderLoad::USUAL,
            units,
            started_with,
            found_with,
            programs: &["redis-server", "valkey-server"],
            launchers: Some(&[
                "redis-server",
                "redis-sentinel",
                "valkey-server",
                "valkey-sentinel",
            ]),
            helpers: &[HelperKind {
                what: "Sentinels on other hosts",
                words: &["[sentinel]", "--sentinel", "redis-sentinel", "valkey-sentinel"],
                port: Some(26379),
                is_same_program: true,
            }],
            failover: live::failover,
            has_deletes: true,
            ..System::new(&live::Redis)
        },
        System {
            lifecycle: Some(&live::RedisCluster),
            test_data: Some(&live::RedisCluster),
            // The settings are those of Redis with Sentinel, which has no shards.
            replica_count: |_, _, _| None,
            found_with,
            under_load: UnderLoad { shards: Shards::Modulo(live::HASHES), ..UnderLoad::USUAL },
            units,
            failover: |view| Some(live::shards::failover(view)),
            has_deletes: true,
            ..System::new(&live::RedisCluster)
        },
    ],
    releases: &[
        product(
            "redis",
            &["redis", "redis-cluster"],
            ServerFile::Program("redis-server", "--version"),
            Registry::Conda(&["redis-server"]),
        ),
        product(
            "valkey",
            &["redis", "redis-cluster"],
            ServerFile::Program("valkey-server", "--version"),
            Registry::Conda(&["valkey-server"]),
        ),
    ],
};

/// Each node has an append-only file and a Sentinel, and a majority of the Sentinels must agree on a failure.
fn started_with(_: Modes, _: &ClusterSpec, n: u16) -> Option<Given> {
    let quorum = majority(n).to_string();
    Some(given(&[("appendonly", "yes"), ("appendfsync", "everysec"), ("quorum", &quorum)]))
}

fn found_with(view: &View) -> Option<Given> {
    Some(view.datasets.first()?.settings.clone())
}

fn units(view: Option<&View>) -> Option<String> {
    let is_valkey = view.is_some_and(|view| view.product == "Valkey");
    Some(if is_valkey { "valkey-server valkey redis" } else { "redis-server redis" }.to_owned())
}
