//! HBase: any region server can serve a region, whose data is in HDFS.

use quorate_harness::protocol::Protocol;
use quorate_harness::quorum::Formula;

use crate::settings::behaviour::{Behaviour, Growth, ModeSettings};
use crate::settings::safe::SafeSetting;
use crate::settings::table::{DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, ONLY_IN_MODELS};
use crate::settings::{Assumption, DatabaseSettings, Model, modelled_nodes};
use crate::topology::{Replicas, Role, Rules, Topology};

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
const DURABILITY: DatabaseSetting = DatabaseSetting::word(
    "durability",
    "durability=",
    "whether a write goes to the write-ahead log",
    &["USE_DEFAULT", "SKIP_WAL"],
    |_| Value::Word("USE_DEFAULT"),
);

pub(super) static HBASE: Settings = Settings {
    name: "hbase",
    title: "HBase",
    size: Size::Nodes,
    settings: &[READ, HSYNC, DURABILITY],
    uses: &[
        (READ.option, |_| EVERYWHERE),
        (HSYNC.option, |_| ONLY_IN_MODELS),
        (DURABILITY.option, |_| EVERYWHERE),
    ],
    translate,
    behaviour: Behaviour {
        rule,
        safe: Some(SafeSetting::defaults(
            "Every read sees every acknowledged write, and these survive a failover.",
            "https://hbase.apache.org/acid-semantics.html",
        )),
        source: "HBase documentation, \"Region-RegionServer Assignment\", \"Write Ahead Log\"",
        roles: &[Role::Primary, Role::Controller],
        electors: |_| Some("servers of ZooKeeper"),
        fixed: &[DURABILITY.option],
        assumes,
        waits_for_all: true,
        growth: Growth::CaughtUp,
        modes: &[
            ModeSettings::write("put", &[("durability", "USE_DEFAULT")]),
            ModeSettings::write("skip-wal", &[("durability", "SKIP_WAL")]),
        ],
        ..Behaviour::BASE
    },
};

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    // A server that was replaced keeps answering until it notices.
    let is_timeline = choice.word(&READ) == "timeline";
    let cluster = Model::new(Protocol::Raft, modelled_nodes(choice))
        .mode("reads", if is_timeline { "any" } else { "sync" });
    let is_synced = choice.is_on(&HSYNC) && !skips_log(choice);
    Ok(cluster.synced(is_synced).buffering(skips_log(choice)).switching(is_timeline))
}

fn skips_log(choice: &DatabaseSettings<'_>) -> bool {
    choice.word(&DURABILITY) == "SKIP_WAL"
}

/// The controllers are the servers of ZooKeeper and the journal nodes.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let servers = replicas.data();
    // Without the log, a write is only in the memory of its region server.
    let copies = if skips_log(choice) { 1 } else { COPIES.min(servers.len()) };
    let holders = Formula::at_least(copies, &servers);
    // Any server can take over a region, but some block has all its copies on any three of them.
    let has_blocks = Formula::at_least(servers.len() + 1 - COPIES.min(servers.len()), &servers);
    Rules { holders, ..Rules::of_quorum(has_blocks.and(replicas.separate_quorum())) }
}

fn assumes(_: &DatabaseSettings<'_>, topology: &Topology) -> Vec<Assumption> {
    let mut all =
        vec![Assumption::new("copies", "HDFS has up to three copies of the log on these nodes")];
    let up = Assumption::new(
        "controllers",
        "ZooKeeper and the namenode stay up; with --controllers N, their failures count too",
    );
    all.extend((!topology.has(Role::Controller)).then_some(up));
    all
}
