//! What this driver can do.

use super::{HASHES, INTERNALS, Redis, RedisCluster};
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::View;
use crate::driver::{Modes, Shards, UnderLoad};
use crate::redis::{DATABASE, shards};
use crate::settings::behaviour::Given;
use crate::settings::majority;
use crate::{Compatible, Driver, HelperKind, given};

pub(crate) const DRIVER: Driver = Driver {
    database: Some(&DATABASE),
    lifecycle: Some(&Redis),
    test_data: Some(&Redis),
    maintenance: Some(&Redis),
    read_back: Some(&Redis),
    internals: &INTERNALS,
    compatible: Some(Compatible { modes: Some(("any", "async")), needs_table: false }),
    under_load: UnderLoad::USUAL,
    units,
    started_with,
    found_with,
    programs: &["redis-server", "valkey-server"],
    launchers: Some(&["redis-server", "redis-sentinel", "valkey-server", "valkey-sentinel"]),
    helpers: &[HelperKind {
        what: "Sentinels on other hosts",
        words: &["[sentinel]", "--sentinel", "redis-sentinel", "valkey-sentinel"],
        port: Some(26379),
        is_same_program: true,
    }],
    failover: super::failover,
    first_node_leads: true,
    has_deletes: true,
    ..Driver::new(&Redis)
};

pub(crate) const CLUSTER_DRIVER: Driver = Driver {
    database: Some(&DATABASE),
    lifecycle: Some(&RedisCluster),
    test_data: Some(&RedisCluster),
    // The settings are those of Redis with Sentinel, which has no shards.
    replica_count: |_, _, _| None,
    found_with,
    under_load: UnderLoad { shards: Shards::Modulo(HASHES), ..UnderLoad::USUAL },
    units,
    failover: |view| Some(shards::failover(view)),
    has_deletes: true,
    ..Driver::new(&RedisCluster)
};

/// Each node has a Sentinel, and a majority of the Sentinels must agree on a failure.
fn started_with(_: Modes, spec: &ClusterSpec, n: u16) -> Option<Given> {
    let quorum = majority(n).to_string();
    Some(given(&[
        ("appendonly", super::server::append_only(spec)),
        ("appendfsync", "everysec"),
        ("quorum", &quorum),
    ]))
}

fn found_with(view: &View) -> Option<Given> {
    Some(view.datasets.first()?.settings.clone())
}

fn units(view: Option<&View>) -> Option<String> {
    let is_valkey = view.is_some_and(|view| view.product == "Valkey");
    Some(if is_valkey { "valkey-server valkey redis" } else { "redis-server redis" }.to_owned())
}
