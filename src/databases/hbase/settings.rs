//! HBase: any region server can serve a region, whose data is in HDFS.

use crate::databases::settings::behaviour::{Behaviour, Growth};
use crate::databases::settings::table::{DatabaseSetting, Size, System, Value};
use crate::databases::settings::{
    Assumption, Cluster, DatabaseSettings, Translation, modelled_nodes,
};
use crate::model::quorum::Formula;
use crate::model::topology::{Replicas, Role, Rules, Topology};

/// The default of `dfs.replication`.
const COPIES: usize = 3;

const READ: DatabaseSetting =
    DatabaseSetting::word("read", "", "what a read waits for", &["timeline", "strong"], |_| {
        Value::Word("strong")
    });
const HSYNC: DatabaseSetting = DatabaseSetting::flag(
    "hsync",
    "hbase.wal.hsync=true",
    "a datanode syncs the write-ahead log before it acknowledges a write",
);

pub(super) static HBASE: System = System {
    name: "hbase",
    title: "HBase",
    size: Size::Nodes,
    settings: &[READ, HSYNC],
    translate,
    behaviour: Behaviour {
        rule,
        source: "HBase documentation, \"Region-RegionServer Assignment\", \"Write Ahead Log\"",
        roles: &[Role::Controller],
        assumes,
        growth: Growth::CaughtUp,
        ..Behaviour::BASE
    },
};

fn translate(choice: &DatabaseSettings<'_>) -> Result<Translation, String> {
    // A server that was replaced keeps answering until it notices.
    let is_timeline = choice.word(&READ) == "timeline";
    let cluster = Cluster::new("raft", modelled_nodes(choice))
        .mode("reads", if is_timeline { "any" } else { "sync" });
    Ok(cluster.synced(choice.is_on(&HSYNC)).because(&[]).switching(is_timeline))
}

/// The controllers are the servers of ZooKeeper and the journal nodes.
fn rule(_: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let servers = replicas.data();
    let holders = Formula::at_least(COPIES.min(servers.len()), &servers);
    Rules { holders, ..Rules::of_quorum(Formula::any(servers).and(replicas.separate_quorum())) }
}

fn assumes(_: &DatabaseSettings<'_>, topology: &Topology) -> Vec<Assumption> {
    let mut all =
        vec![Assumption::new("copies", "HDFS has up to three copies of the log on these nodes")];
    let up = Assumption::new("controllers", "ZooKeeper and the namenode stay up (--controllers)");
    all.extend((!topology.has(Role::Controller)).then_some(up));
    all
}
