//! Galera (MariaDB, Percona XtraDB Cluster): totally ordered write sets, certified at each node.

use quorate_harness::promise::Condition;
use quorate_harness::protocol::Protocol;
use quorate_harness::quorum::Formula;

use crate::cluster::{Deployment, Unknown};
use crate::settings::behaviour::{Behaviour, Meaning, ModeSettings, word};
use crate::settings::safe::{SafeSetting, only};
use crate::settings::table::{DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, ONLY_IN_MODELS, only_in_rule};
use crate::settings::{Assumption, DatabaseSettings, Model, Variant};
use crate::topology::{Replicas, Role, Rules, Topology};

const READ: DatabaseSetting = DatabaseSetting::word(
    "read",
    "wsrep_sync_wait=",
    "whether a read waits until its node has applied all earlier commits; for values up to 15, an odd number means that it waits",
    &["0", "1"],
    |_| Value::Word("0"),
);
const FLUSH: DatabaseSetting = DatabaseSetting::word(
    "innodb_flush_log_at_trx_commit",
    "innodb_flush_log_at_trx_commit=",
    "whether a commit waits for the disk",
    &["0", "2", "1"],
    |_| Value::Word("1"),
);

const DIRTY_READS: DatabaseSetting = DatabaseSetting::flag(
    "dirty-reads",
    "wsrep_dirty_reads=true",
    "a node without a quorum answers reads that do not wait",
);

pub(super) static GALERA: Settings = Settings {
    name: "galera",
    title: "Galera",
    size: Size::Nodes,
    settings: &[READ, FLUSH, DIRTY_READS],
    uses: &[
        (READ.option, |_| EVERYWHERE),
        (FLUSH.option, |_| ONLY_IN_MODELS),
        (DIRTY_READS.option, |_| {
            only_in_rule("a simulated node answers such reads with or without a quorum")
        }),
    ],
    translate,
    behaviour: Behaviour {
        variants: &[MARIADB],
        rule,
        safe: Some(SafeSetting {
            settings: |_| only(READ.option, "1"),
            holds: "Every read sees every acknowledged commit, and these survive the loss of a node.",
            page: "https://mariadb.com/docs/galera-cluster/reference/galera-cluster-system-variables#wsrep_sync_wait",
        }),
        source: "Galera documentation, \"Quorum components\", wsrep_dirty_reads",
        roles: &[Role::Arbiter],
        is_multi_primary: true,
        properties: &["weight"],
        native,
        assumes,
        leaves_quorum: true,
        modes: &[
            ModeSettings::read("local", &[("wsrep_sync_wait", "0")]),
            ModeSettings::read("sync", &[("wsrep_sync_wait", "1")]),
            ModeSettings::write("commit", &[]),
        ],
        ..Behaviour::BASE
    },
};

const MARIADB: Variant =
    Variant { name: "mariadb", meaning: "MariaDB Galera Cluster", describe, shard: None };

/// MariaDB also replicates without Galera, so no answer may hide that the name was read this way.
fn describe(deployment: &mut Deployment) {
    const OTHER: &str =
        "Quorate has no rule for a primary with asynchronous or semi-synchronous replicas";
    deployment.notes.push(format!("mariadb is taken as MariaDB Galera Cluster. {OTHER}."));
    deployment.knowledge.unknowns.push(Unknown::opaque("MariaDB runs with Galera", OTHER).stated());
}

fn native(name: &str, text: &str, _: u16) -> Option<Meaning> {
    let mask = match text.to_ascii_lowercase().as_str() {
        "on" => 1,
        "off" => 0,
        number => number.parse::<u8>().ok().filter(|mask| *mask <= 15)?,
    };
    matches!(name, "read" | "wsrep_causal_reads")
        .then(|| Meaning::Sets(READ.option, word(&mask.to_string())))
}

fn reads_wait(choice: &DatabaseSettings<'_>) -> bool {
    choice.word(&READ).parse::<u8>().is_ok_and(|mask| mask & 1 == 1)
}

/// Only the component with more than half of the weight serves clients.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let (quorum, any) =
        (replicas.weighted_majority(&replicas.voters()), Formula::any(replicas.data()));
    let writes = quorum.clone().and(any.clone());
    let reads =
        if choice.is_on(&DIRTY_READS) && !reads_wait(choice) { any } else { writes.clone() };
    Rules { reads, writes, holders: replicas.holders_in(&quorum) }
}

fn assumes(choice: &DatabaseSettings<'_>, _: &Topology) -> Vec<Assumption> {
    let at_once = Assumption::new(
        "at-once",
        "nodes fail at the same time (if they fail one by one, Galera shrinks its quorum, and survives more)",
    );
    let stays =
        Assumption::new("one-node", "each client stays with one node").or_else(Condition::Eventual);
    (!reads_wait(choice) && choice.n() > 1).then_some(stays).into_iter().chain([at_once]).collect()
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    const CERTIFIED: &str = "Certification compares what transactions write, not what they read: if two transactions \
                             read a row and then write it, one update can be lost.";
    const LOSSES: &str = "Jepsen's analysis of MariaDB Galera Cluster 12.1.2 found that committed transactions can be lost.";
    Ok(Model::new(Protocol::Raft, choice.n())
        .mode("reads", if reads_wait(choice) { "read-index" } else { "any" })
        .synced(choice.word(&FLUSH) == "1")
        .remarking(&[CERTIFIED, LOSSES])
        .buffering(choice.word(&FLUSH) == "0"))
}
