//! HDFS: a pipeline of datanodes for each block, and namenodes that hold the metadata.

use quorate_harness::quorum::Formula;

use crate::settings::behaviour::{Behaviour, Growth, ModeSettings, spread};
use crate::settings::safe::{SafeSetting, only};
use crate::settings::table::{Counts, DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::ONLY_IN_MODELS;
use crate::settings::{Assumption, DatabaseSettings, Model, Weaker, led_from_outside};
use crate::topology::{Replicas, Role, Rules, Spread};

const READ: DatabaseSetting = DatabaseSetting::word(
    "read",
    "",
    "which namenode answers reads",
    &["observer", "active"],
    |_| Value::Word("active"),
);
const MIN_REPLICATION: DatabaseSetting = DatabaseSetting {
    option: "min-insync",
    written: "dfs.namenode.replication.min=",
    about: "how many datanodes must have a block before its file can be closed",
    words: &[],
    counts: Counts::UpToAll(1),
    default: |_| Value::Count(1),
};
const SYNC: DatabaseSetting = DatabaseSetting::flag(
    "sync-on-close",
    "dfs.datanode.synconclose=true",
    "a datanode syncs a block before it acknowledges that its file is closed",
);

pub(super) static HDFS: Settings = Settings {
    name: "hdfs",
    title: "HDFS",
    size: Size::ReplicationFactor,
    settings: &[READ, MIN_REPLICATION, SYNC],
    uses: &[
        (READ.option, |_| ONLY_IN_MODELS),
        (MIN_REPLICATION.option, |_| ONLY_IN_MODELS),
        (SYNC.option, |_| ONLY_IN_MODELS),
    ],
    translate,
    behaviour: Behaviour {
        rule,
        safe: Some(SafeSetting {
            settings: |n| only(MIN_REPLICATION.option, &n.min(2).to_string()),
            holds: "A file that was closed survives the loss of a datanode.",
            page: "https://hadoop.apache.org/docs/current/hadoop-project-dist/hadoop-hdfs/hdfs-default.xml",
        }),
        source: "Hadoop documentation, \"HDFS architecture\", \"HDFS high availability using the Quorum Journal Manager\"",
        roles: &[Role::Primary, Role::Controller],
        electors: |_| Some("journal nodes"),
        places: |_, _| spread(Spread::TwoRacks),
        size_names: &["dfs.replication"],
        assumes: |_, topology| {
            let text = if topology.has(Role::Controller) {
                "the controllers are the journal nodes, and one of any majority has a namenode"
            } else {
                "a namenode and a majority of the journal nodes stay up; with --controllers N, their failures count too"
            };
            vec![Assumption::new("controllers", text)]
        },
        growth: Growth::CaughtUp,
        modes: &[
            ModeSettings::read("open", &[("read", "active")]),
            ModeSettings::write("rename", &[]),
        ],
        ..Behaviour::BASE
    },
};

/// A new block goes to whichever datanodes are up.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let least = usize::from(choice.count(&MIN_REPLICATION));
    Rules {
        reads: Formula::any(replicas.data()).and(replicas.separate_quorum()),
        writes: Formula::at_least(least, replicas.topology.members(""))
            .and(replicas.separate_quorum()),
        holders: Formula::at_least(least, replicas.data()),
    }
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    const PIPELINE: &str =
        "A write waits for every datanode in the pipeline; failed datanodes are removed from it.";
    let least = choice.count(&MIN_REPLICATION);
    let is_active = choice.word(&READ) == "active";
    Ok(led_from_outside(choice)
        .mode("acks", "insync")
        .set("min_insync", least)
        .mode("reads", if is_active { "sync" } else { "any" })
        .synced(choice.is_on(&SYNC))
        .remarking(&[PIPELINE])
        .weaker(is_active.then_some(Weaker::AnyLeader)))
}
