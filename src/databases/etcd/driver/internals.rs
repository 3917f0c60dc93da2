//! The maintenance, files, log and settings of etcd.

use std::collections::BTreeMap;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::sync::{Arc, Mutex, PoisonError};

use base64::Engine as _;
use quorate_harness::nemesis::Maintenance;
use quorate_harness::protocol::NodeId;
use quorate_harness::support::warnings::warn;
use quorate_harness::world::servers::Replica;
use serde_json::{Value as Json, json};

use super::{BASE64, Etcd, all, call, number, set_member, status};
use crate::cluster::spec::ClusterSpec;
use crate::driver::capabilities::{Done, Maintain, MemberRequest, Members, Replicas};
use crate::driver::internals::{
    ActivityKind, CampaignScale, Internals, KnownBug, LoggedActivity, Rollover, ServerSetting,
    SnapshotTransfer, pending,
};
use crate::driver::{Cluster, Pending};

const SNAPSHOT_COUNT: &str = "snapshot-count";
const CATCH_UP: &str = "snapshot-catchup-entries";
/// The entries that a member keeps behind its last snapshot, unless its version has a setting for that.
const USUAL_CATCH_UP: u64 = 5000;
/// The entries that may wait in a connection, and reach an isolated member once its links work again.
const IN_FLIGHT: u64 = 1500;
const APPLYING_SNAPSHOT: &str = "\"applying snapshot\"";

/// A member that starts sends this through the log, so it has applied all earlier entries by then.
const PUBLISHED: &str = "published local member";

const KNOWN_BUGS: &[KnownBug] = &[
    KnownBug {
        name: "a bug of etcd that has not been filed",
        about: "a member that loses power just after a snapshot restarts with its old data",
        url: "examples/etcd-snapshot-power/README.md, which `quorate init --examples` writes",
        versions: [&[3, 5], &[]],
        nodes_max: u16::MAX,
        is_crash: false,
        logged: &["closed old backend file", "(nemesis) crash * with a power failure"],
    },
    KnownBug {
        name: "etcd #17780",
        about: "a kill during a compaction lowers the revision",
        url: "https://github.com/etcd-io/etcd/issues/17780",
        versions: [&[], &[3, 5, 14]],
        nodes_max: u16::MAX,
        is_crash: false,
        logged: &["resume scheduled compaction"],
    },
    KnownBug {
        name: "etcd #14685",
        about: "a member that is killed during a defragmentation applies log entries again",
        url: "https://github.com/etcd-io/etcd/pull/14685",
        versions: [&[3, 5], &[3, 5, 6]],
        nodes_max: u16::MAX,
        is_crash: false,
        logged: &["(nemesis) crash", "\"defragmenting\""],
    },
    KnownBug {
        name: "etcd #20271",
        about: "a defragmentation replaces a snapshot that has just arrived",
        url: "https://github.com/etcd-io/etcd/issues/20271",
        versions: [&[], &[3, 5, 23]],
        nodes_max: u16::MAX,
        is_crash: false,
        logged: &["\"defragmenting\"", "\"applying snapshot\""],
    },
    KnownBug {
        name: "etcd #13766",
        about: "a member that is killed skips a log entry",
        url: "https://github.com/etcd-io/etcd/issues/13766",
        versions: [&[3, 5], &[3, 5, 3]],
        nodes_max: u16::MAX,
        is_crash: false,
        logged: &["(nemesis) crash"],
    },
    KnownBug {
        name: "etcd #14370",
        about: "a single-node cluster acknowledges a write before it is synced to disk",
        url: "https://github.com/etcd-io/etcd/issues/14370",
        versions: [&[3, 5], &[3, 5, 5]],
        nodes_max: 1,
        is_crash: false,
        logged: &["(nemesis) crash"],
    },
    KnownBug {
        name: "etcd #18810",
        about: "a full disk during a defragmentation crashes a member",
        url: "https://github.com/etcd-io/etcd/issues/18810",
        versions: [&[], &[3, 5, 17]],
        nodes_max: u16::MAX,
        is_crash: true,
        logged: &["\"defragmenting\"", "no space left", "nil pointer"],
    },
];

pub(crate) const INTERNALS: Internals = Internals {
    // The pages of the database itself have no checksums.
    checksummed_files: &["wal/*.wal", "snap/*.snap"],
    // A segment of its log has 64 MB in every version, but each snapshot releases a part of the log.
    rollover: Some(Rollover { file: "snap/*.snap", settings: &[(SNAPSHOT_COUNT, "100")] }),
    compaction_settings: &[("compaction-batch-limit", "1")],
    snapshot_transfer: Some(SnapshotTransfer {
        writes: writes_until_snapshot,
        logged: APPLYING_SNAPSHOT,
        is_logged_by_sender: false,
        settings: &[(SNAPSHOT_COUNT, "10")],
        follows_restart: true,
    }),
    corruption_reports: &[
        "found different hash values",
        "found data inconsistency",
        "compaction hash mismatch",
        "\"alarm\":\"CORRUPT\"",
    ],
    settings: Some(&[
        ServerSetting {
            name: SNAPSHOT_COUNT,
            about: "the entries of the log between two snapshots",
            small: &["10", "100", "1000"],
        },
        ServerSetting {
            name: CATCH_UP,
            about: "the entries that are kept for followers after a snapshot",
            small: &["10", "100"],
        },
        ServerSetting {
            name: "compaction-batch-limit",
            about: "the revisions that a compaction deletes in one transaction",
            small: &["1", "10", "100"],
        },
        ServerSetting {
            name: "backend-batch-limit",
            about: "the changes after which the database is committed",
            small: &["10", "1000"],
        },
        ServerSetting {
            name: "backend-batch-interval",
            about: "the time after which the database is committed",
            small: &["10ms"],
        },
        ServerSetting { name: "heartbeat-interval", about: "in milliseconds", small: &[] },
        ServerSetting { name: "election-timeout", about: "in milliseconds", small: &[] },
    ]),
    has_value_sizes: true,
    // The default of `--max-txn-ops`.
    batch_size_max: 128,
    key_prefix: "the key quorate/",
    requests: |_, _| {
        "Clients use the JSON gateway. A read is a `Range` of one key, a write a `Put`, and a delete a `DeleteRange`. A compare-and-set and a batch are each one `Txn`. A version is a `mod_revision`.".to_owned()
    },
    short_timeouts: Some((&[("heartbeat-interval", "25"), ("election-timeout", "250")], 450)),
    logged_activities: &[
        LoggedActivity {
            kind: ActivityKind::CatchUp,
            begins: &["elected leader"],
            ends: &[PUBLISHED],
        },
        LoggedActivity {
            kind: ActivityKind::SnapshotTransfer,
            begins: &["receiving database snapshot", APPLYING_SNAPSHOT],
            ends: &["\"applied snapshot\""],
        },
        LoggedActivity {
            kind: ActivityKind::Recovery,
            begins: &["starting an etcd server"],
            ends: &[PUBLISHED],
        },
        LoggedActivity {
            kind: ActivityKind::Election,
            begins: &["is starting a new election"],
            ends: &["became leader"],
        },
        LoggedActivity {
            kind: ActivityKind::Maintenance(Maintenance::Compact),
            begins: &["compact tree index"],
            ends: &["finished scheduled compaction"],
        },
        LoggedActivity {
            kind: ActivityKind::Maintenance(Maintenance::Defragment),
            begins: &["\"starting defragment\""],
            ends: &["finished defragment"],
        },
    ],
    known_bugs: KNOWN_BUGS,
    campaign: Some(CampaignScale { slowness: 1, failover: 1600, cores: 1 }),
    ..Internals::UNKNOWN
};

impl Maintain for Etcd {
    fn request(&self, what: Maintenance, _: &ClusterSpec) -> Option<MemberRequest> {
        match what {
            Maintenance::Compact => Some(|cluster, node| {
                pending(cluster, |cluster| async move { compact(&cluster, node).await })
            }),
            Maintenance::Defragment => Some(|cluster, node| {
                pending(cluster, |cluster| async move {
                    call(&cluster, node, "/v3/maintenance/defragment", &json!({})).await.map(drop)
                })
            }),
            Maintenance::Lead => Some(|cluster, node| {
                pending(cluster, |cluster| async move { lead(&cluster, node).await })
            }),
            Maintenance::Snapshot => None,
        }
    }
}

impl Members for Etcd {
    fn remove(&self, cluster: &Arc<Cluster>, node: NodeId) -> Done {
        pending(cluster, |cluster| async move { set_member(&cluster, node, false).await })
    }

    fn add(&self, cluster: &Arc<Cluster>, node: NodeId) -> Done {
        pending(cluster, |cluster| async move { set_member(&cluster, node, true).await })
    }
}

impl Replicas for Etcd {
    fn read(
        &self,
        cluster: &Arc<Cluster>,
        node: NodeId,
    ) -> Pending<Result<Option<Replica>, String>> {
        pending(cluster, |cluster| async move { replica(&cluster, node).await.map(Some) })
    }
}

/// The flags for the settings of a spec.
pub(super) fn flags(program: &Path, spec: &ClusterSpec) -> io::Result<Vec<String>> {
    let mut flags = Vec::new();
    for (name, value) in &spec.server_settings {
        match flag_of(program, name)? {
            Some(flag) => flags.push(format!("{flag}={value}")),
            // The server says what is wrong with it.
            None if INTERNALS.setting(name).is_none() => flags.push(format!("--{name}={value}")),
            None => {
                warn(&format!("this version of etcd has no setting {name}, so it runs without"));
            }
        }
    }
    let _ = spec.observed.has_all_settings.set(flags.len() == spec.server_settings.len());
    Ok(flags)
}

/// What a program calls a setting. Some flags began as experimental ones, and the help leaves some out, so each is tried.
fn flag_of(program: &Path, name: &str) -> io::Result<Option<String>> {
    static KNOWN: Mutex<BTreeMap<(PathBuf, String), Option<String>>> = Mutex::new(BTreeMap::new());
    let (mut known, key) = (
        KNOWN.lock().unwrap_or_else(PoisonError::into_inner),
        (program.to_owned(), name.to_owned()),
    );
    if let Some(flag) = known.get(&key) {
        return Ok(flag.clone());
    }
    let mut found = None;
    for flag in [format!("--{name}"), format!("--experimental-{name}")] {
        let said = Command::new(program)
            .args([&format!("{flag}=1"), "--version"])
            .stdin(Stdio::null())
            .output()?;
        if !String::from_utf8_lossy(&said.stderr).contains("flag provided but not defined") {
            found = Some(flag);
            break;
        }
    }
    known.insert(key, found.clone());
    Ok(found)
}

fn writes_until_snapshot(spec: &ClusterSpec) -> u64 {
    let value = |name: &str| spec.server_settings.get(name)?.parse::<u64>().ok();
    let least =
        if spec.observed.has_all_settings.get() == Some(&true) { 0 } else { USUAL_CATCH_UP };
    let kept = value(CATCH_UP).map_or(USUAL_CATCH_UP, |entries| least.max(entries + IN_FLIGHT));
    // These are the highest defaults of any version.
    value(SNAPSHOT_COUNT).unwrap_or(100_000) + kept
}

async fn state(cluster: &Cluster, node: NodeId) -> Result<Json, String> {
    call(cluster, node, "/v3/maintenance/status", &json!({})).await
}

/// Discards all revisions but the current one, on all members.
async fn compact(cluster: &Cluster, node: NodeId) -> Result<(), String> {
    let revision = state(cluster, node).await?["header"]["revision"].take();
    call(cluster, node, "/v3/kv/compaction", &json!({ "revision": revision })).await.map(drop)
}

async fn lead(cluster: &Cluster, node: NodeId) -> Result<(), String> {
    let (own, leader) = status(cluster, node).await?;
    for other in cluster.ids() {
        let answer = tokio::time::timeout(super::MAX_WAIT, status(cluster, other)).await;
        if answer.is_ok_and(|answer| answer.is_ok_and(|(id, _)| Some(id) == leader)) {
            let target = json!({ "targetID": own });
            return call(cluster, other, "/v3/maintenance/transfer-leadership", &target)
                .await
                .map(drop);
        }
    }
    Err("there is no leader".to_owned())
}

/// The revision of a member and of each of its keys. Its hash also depends on how far a compaction has got.
async fn replica(cluster: &Cluster, node: NodeId) -> Result<Replica, String> {
    let applied =
        |state: Json| number(&state["raftAppliedIndex"]).ok_or("it reports no applied index");
    let status = state(cluster, node).await?;
    // After a snapshot, a member reports its old index until it applies the next entry. This request adds one that changes nothing.
    if number(&status["raftIndex"]) > number(&status["raftAppliedIndex"]) {
        call(cluster, node, "/v3/maintenance/alarm", &json!({ "action": "GET" })).await?;
    }
    let before = applied(status)?;
    let mut range = all();
    (range["serializable"], range["keys_only"]) = (true.into(), true.into());
    let range = call(cluster, node, "/v3/kv/range", &range).await?;
    if applied(state(cluster, node).await?)? != before {
        return Err("it is still applying entries".to_owned());
    }
    let text = |json: &Json| json.as_str().unwrap_or_default().to_owned();
    let mut contents =
        BTreeMap::from([("the revision".to_owned(), text(&range["header"]["revision"]))]);
    for entry in range["kvs"].as_array().into_iter().flatten() {
        let key = BASE64.decode(text(&entry["key"])).map_err(|error| error.to_string())?;
        let [revision, version] = ["mod_revision", "version"].map(|field| text(&entry[field]));
        let key = format!("the key {}", String::from_utf8_lossy(&key));
        contents.insert(key, format!("put number {version} at revision {revision}"));
    }
    Ok(Replica::at(format!("the applied index {before}"), contents))
}
