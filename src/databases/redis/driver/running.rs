//! Clusters that already run, with or without cluster mode: their URLs, their test data, and what they can be tested for.

use std::io::{self, ErrorKind};
use std::sync::Arc;

use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::NodeId;
use quorate_harness::support::wording::counted;

use super::describe::{APPEND_ONLY, CLUSTER, CONNECTED, READ_ONLY, describe};
use super::merge::{self, count};
use super::server::{
    ANY, ASYNC, CommandOptions, SERVER, WAIT_MAJORITY, WAIT_ONE, append_only, look, rehearsal,
};
use super::watchers::MASTER;
use super::wire::{Command, Reply, command};
use super::{Redis, RedisCluster, cluster, keys, room, sentinel, strings};
use crate::cluster::endpoint::Endpoint;
use crate::cluster::spec::ClusterSpec;
use crate::cluster::view::{Discovered, View};
use crate::driver::Variable;
use crate::driver::room::{Gauge, Volume};
use crate::driver::{
    Cluster, DataLossHazard, Dialect, Driver, MARK, MARK_KEY, Modes, Pending, Removed, TestData,
    UrlOption,
};
use crate::redis::shards;
use crate::topology::Role;

const HOME: &str = "keys that start with `quorate:`";
const SOURCE: &str = "Redis documentation, \"Replication\"";

const DIALECT: Dialect = Dialect {
    schemes: &["valkey"],
    tls_schemes: &["rediss", "valkeys"],
    path: Some("database"),
    options: &[UrlOption::new(MASTER, &[])],
    variables: &[("VALKEYCLI_AUTH", "password"), ("REDISCLI_AUTH", "password")],
    environment: &[("VALKEYCLI_PORT", Variable::Port)],
    ..Dialect::PLAIN
};
const CLUSTER_DIALECT: Dialect =
    Dialect { schemes: &["valkey-cluster"], tls_schemes: &[], options: &[], ..DIALECT };

fn server(cluster: &Cluster, node: NodeId) -> Endpoint {
    cluster.node(node).endpoint(SERVER)
}

impl TestData for Redis {
    fn port(&self) -> u16 {
        SERVER
    }

    fn dialect(&self) -> &'static Dialect {
        &DIALECT
    }

    fn variants(&self) -> Vec<&'static Driver> {
        Driver::called("redis-cluster").into_iter().collect()
    }

    fn describe(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<io::Result<View>> {
        Box::pin(describe(server(cluster, node), cluster.node(node).name.clone()))
    }

    fn conclude(&self, discovered: &mut Discovered) -> Result<(), String> {
        merge::conclude(discovered)
    }

    fn is_buffered(&self, _modes: Modes, spec: &ClusterSpec) -> bool {
        unsynced(spec).is_some()
    }

    fn home(&self) -> &'static str {
        HOME
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        if strings::are_used(cluster.spec()) {
            return Box::pin(strings::exist(server(cluster, node)));
        }
        Box::pin(keys::exist(server(cluster, node)))
    }

    fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        Box::pin(rehearse(server(cluster, node), sentinel::options(cluster)))
    }

    fn mark(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        Box::pin(mark(Arc::clone(cluster), node))
    }

    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        Box::pin(is_marked(Arc::clone(cluster), node))
    }

    fn footprint(&self, volume: &Volume, spec: &ClusterSpec) -> u64 {
        room::footprint(volume, spec)
    }

    fn gauge(&self, cluster: &Cluster, node: NodeId) -> Option<Box<dyn Gauge>> {
        Some(room::gauge(server(cluster, node)))
    }

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        removed: &Removed,
    ) -> Pending<Result<(), String>> {
        if strings::are_used(cluster.spec()) {
            return Box::pin(strings::remove(server(cluster, node), removed.clone()));
        }
        Box::pin(keys::remove(server(cluster, node), removed.clone()))
    }
}

impl TestData for RedisCluster {
    fn port(&self) -> u16 {
        SERVER
    }

    fn dialect(&self) -> &'static Dialect {
        &CLUSTER_DIALECT
    }

    fn describe(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<io::Result<View>> {
        let view = Redis.describe(cluster, node);
        Box::pin(async move {
            let problem = "it is not in cluster mode; expected redis:// or valkey://";
            let view = Some(view.await?).filter(|view| view.variant == Some(CLUSTER));
            view.ok_or_else(|| io::Error::new(ErrorKind::InvalidInput, problem))
        })
    }

    fn conclude(&self, discovered: &mut Discovered) -> Result<(), String> {
        merge::conclude(discovered)
    }

    fn is_buffered(&self, _modes: Modes, spec: &ClusterSpec) -> bool {
        unsynced(spec).is_some()
    }

    fn home(&self) -> &'static str {
        HOME
    }

    fn exists(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        Box::pin(keys::exist(server(cluster, node)))
    }

    fn create(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        Box::pin(rehearse(server(cluster, node), cluster::options(cluster)))
    }

    fn replication(
        &self,
        cluster: &Arc<Cluster>,
        _node: NodeId,
    ) -> Pending<Result<Option<String>, String>> {
        let shards = cluster.spec().view().map_or(&[][..], shards::of);
        let counts = || shards.iter().map(|shard| shard.replicas.len() - 1);
        let phrase = counts().min().zip(counts().max()).map(|range| {
            let replicas = match range {
                (0, 0) => "no replica".to_owned(),
                (fewest, most) if fewest == most => counted(most as u64, "replica"),
                (fewest, most) => format!("{fewest} to {most} replicas"),
            };
            match shards.len() {
                1 => format!("in 1 shard with a primary and {replicas}"),
                all => format!("in {all} shards, each with a primary and {replicas}"),
            }
        });
        Box::pin(std::future::ready(Ok(phrase)))
    }

    fn mark(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<(), String>> {
        Box::pin(mark(Arc::clone(cluster), node))
    }

    fn is_marked(&self, cluster: &Arc<Cluster>, node: NodeId) -> Pending<Result<bool, String>> {
        Box::pin(is_marked(Arc::clone(cluster), node))
    }

    fn footprint(&self, volume: &Volume, spec: &ClusterSpec) -> u64 {
        room::footprint(volume, spec)
    }

    fn gauge(&self, cluster: &Cluster, node: NodeId) -> Option<Box<dyn Gauge>> {
        Some(room::gauge(server(cluster, node)))
    }

    fn remove(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
        removed: &Removed,
    ) -> Pending<Result<(), String>> {
        let (cluster, removed) = (Arc::clone(cluster), removed.clone());
        Box::pin(async move { keys::remove_from_shards(&cluster, node, &removed).await })
    }
}

/// `GET` or `SET` for the register with the mark.
fn on_mark(verb: &str, spec: &ClusterSpec) -> Command {
    if strings::are_used(spec) && spec.view().is_none_or(|view| shards::of(view).is_empty()) {
        command(verb).arg(strings::key_of(MARK_KEY))
    } else {
        // This hash is removed last.
        command(&format!("H{verb}")).arg(keys::hash_of(0)).arg(MARK_KEY)
    }
}

async fn mark(cluster: Arc<Cluster>, node: NodeId) -> Result<(), String> {
    let set = on_mark("SET", cluster.spec()).arg(MARK);
    let reply = look(server(&cluster, node)).await?.call(&set).await;
    reply.map(drop).map_err(|error| error.to_string())
}

async fn is_marked(cluster: Arc<Cluster>, node: NodeId) -> Result<bool, String> {
    match look(server(&cluster, node)).await?.call(&on_mark("GET", cluster.spec())).await {
        Ok(reply) => Ok(reply == Reply::Text(MARK.to_owned())),
        Err(error) if error.code() == "WRONGTYPE" => Ok(false),
        Err(error) => Err(error.to_string()),
    }
}

/// Checks that a server accepts the commands of clients. It checks their rights before it redirects them.
async fn rehearse(server: Endpoint, options: CommandOptions) -> Result<(), String> {
    let mut server = look(server).await?;
    let explained = if options.has_strings { strings::explained } else { keys::explained };
    for command in rehearsal(&options) {
        match server.call(&command).await {
            Err(error) if error.code() != "MOVED" => return Err(explained(&error)),
            _ => {}
        }
    }
    Ok(())
}

/// The number of replicas that WAIT has to count outside cluster mode, in a run with so many nodes.
pub(super) fn awaited(modes: Modes, spec: &ClusterSpec, nodes: usize) -> usize {
    let servers = spec.view().map_or(nodes, |view| {
        let known = view.members.iter().filter(|peer| peer.node.has_data()).count();
        known.max(count(view, CONNECTED).map_or(0, |replicas| replicas + 1))
    });
    match modes.write {
        WAIT_ONE => 1,
        WAIT_MAJORITY => servers / 2,
        _ => 0,
    }
}

/// Checks that a primary and its replicas can be tested in these modes.
pub(super) fn check(modes: Modes, spec: &ClusterSpec, nodes: usize) -> Result<(), String> {
    let Some(view) = spec.view() else { return Ok(()) };
    if let Some(sentinel) = spec.nodes.iter().find(|node| !node.has_data()) {
        return Err(format!(
            "{} is a Sentinel; expected its address alone, ?members=all, or the addresses of the servers",
            sentinel.name
        ));
    }
    if !spec.nodes.iter().any(|node| node.is(Role::Primary)) {
        return Err("none of the nodes is the primary; expected its address in the URL".to_owned());
    }
    let major = view.version.split('.').next().and_then(|major| major.parse::<u32>().ok());
    if view.product == "Redis" && major.is_some_and(|major| major < 7) && modes.read != ANY {
        return Err(format!(
            "{} has no scripts that only a primary runs; expected version 7, or --read {ANY}",
            view.title()
        ));
    }
    let needed = awaited(modes, spec, nodes);
    match count(view, CONNECTED) {
        Some(connected) if modes.write != ASYNC && connected < needed.max(1) => Err(format!(
            "--write {} waits for replicas, but the primary has {connected} of the {} that it needs; expected \
             --write {ASYNC}",
            modes.write,
            needed.max(1)
        )),
        _ => Ok(()),
    }
}

/// Checks that all shards can be tested in these modes.
pub(super) fn check_shards(modes: Modes, spec: &ClusterSpec) -> Result<(), String> {
    let Some(view) = spec.view() else { return Ok(()) };
    if shards::of(view).is_empty() {
        return Err("no node serves any slot; expected a cluster that has been created".to_owned());
    }
    for shard in shards::of(view) {
        let mut nodes = shard.replicas.iter().map(|member| &view.members[*member].node);
        let primary = nodes.next().map_or("", |node| &node.name);
        if !spec.nodes.iter().any(|node| node.name == primary) {
            return Err(format!(
                "{primary}, the primary of {}, is not among the nodes that are tested; expected all primaries to be \
                 up, and in the URL unless that has only one address",
                shard.name
            ));
        }
        if modes.write != ASYNC && nodes.all(|node| node.is_down) {
            return Err(format!(
                "--write {} waits for a replica, but {primary} has none that is up; expected --write {ASYNC}",
                modes.write
            ));
        }
    }
    Ok(())
}

/// The guarantee with the discovered settings, given that of the clusters that Quorate starts.
pub(super) fn promise(usual: Promise, spec: &ClusterSpec) -> Promise {
    let Some(view) = spec.view() else { return usual };
    let has_replicas = view.variant.is_none() && spec.nodes.len() > 1;
    let because = match spec.reported(READ_ONLY) {
        Some("no") if has_replicas => "replicas accept writes (replica-read-only no)",
        None if has_replicas => "without +info, it is unknown whether replicas accept writes",
        _ => return usual,
    };
    Promise {
        condition: Condition::WrittenValues,
        because: because.to_owned(),
        reason: "A write to a replica reaches no other server, and stays until the primary overwrites it.".to_owned(),
        remedy: "replica-read-only yes".to_owned(),
        source: SOURCE,
        ..usual
    }
}

/// Why a server that is killed forgets its data; `None` if all keep a log.
pub(super) fn unsynced(spec: &ClusterSpec) -> Option<DataLossHazard> {
    let of_started = spec.server.is_none().then(|| append_only(spec));
    let reason = match if spec.view().is_some() {
        spec.reported(APPEND_ONLY)
    } else {
        Some(of_started?)
    } {
        Some("yes") => return None,
        Some(_) => {
            "With appendonly no, a primary restarts with its last snapshot, if any, and its replicas follow it."
        }
        None => {
            "Without +info, it is unknown whether a primary restarts with more than its last snapshot."
        }
    };
    let remedy = "appendonly yes on all servers gives eventual consistency";
    Some(DataLossHazard { reason, remedy, source: SOURCE })
}
