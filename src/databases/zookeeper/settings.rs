//! ZooKeeper: observers, hierarchical quorums, and the read-only mode.

use std::collections::BTreeSet;

use quorate_harness::promise::Condition;
use quorate_harness::protocol::Protocol;
use quorate_harness::quorum::Formula;

use crate::settings::behaviour::{Behaviour, ModeSettings};
use crate::settings::safe::SafeSetting;
use crate::settings::table::{DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, ONLY_IN_MODELS, only_in_rule};
use crate::settings::{Assumption, DatabaseSettings, Model};
use crate::topology::{Replicas, Role, Rules, Topology};

const READ: DatabaseSetting =
    DatabaseSetting::word("read", "", "what a read waits for", &["plain", "sync"], |_| {
        Value::Word("plain")
    });
const READ_ONLY: DatabaseSetting = DatabaseSetting::flag(
    "read-only",
    "readonlymode.enabled=true",
    "a server without a quorum answers the plain reads of clients that allow it",
);
const FORCE_SYNC: DatabaseSetting = DatabaseSetting::word(
    "forceSync",
    "forceSync=",
    "whether a server syncs its log before it acknowledges",
    &["yes", "no"],
    |_| Value::Word("yes"),
);

pub(super) static ZOOKEEPER: Settings = Settings {
    name: "zookeeper",
    title: "ZooKeeper",
    size: Size::Nodes,
    settings: &[READ, READ_ONLY, FORCE_SYNC],
    uses: &[
        (READ.option, |_| EVERYWHERE),
        (READ_ONLY.option, |_| {
            only_in_rule("a simulated node answers such reads with or without a quorum")
        }),
        (FORCE_SYNC.option, |_| ONLY_IN_MODELS),
    ],
    translate,
    behaviour: Behaviour {
        usual_names: &["zk"],
        rule,
        safe: Some(SafeSetting::defaults(
            "No acknowledged update is lost, and all clients see the updates in one order. A server that lags can serve stale reads.",
            "https://zookeeper.apache.org/doc/current/zookeeperProgrammers.html#ch_zkGuarantees",
        )),
        source: "ZooKeeper documentation, \"Observers\", \"Hierarchical quorums\", readonlymode.enabled",
        roles: &[Role::Primary, Role::Learner],
        properties: &["weight", "group"],
        complete: |_, _, topology| check_groups(topology),
        assumes,
        modes: &[ModeSettings::write("set", &[])],
        ..Behaviour::BASE
    },
};

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    let reads = if choice.word(&READ) == "sync" { "sync" } else { "any" };
    let cluster = Model::new(Protocol::Raft, choice.n()).mode("reads", reads);
    Ok(if choice.word(&FORCE_SYNC) == "no" { cluster.synced(false) } else { cluster })
}

/// A server refuses a client that has seen a later zxid than its own. A client with a new session has seen none.
fn assumes(choice: &DatabaseSettings<'_>, _: &Topology) -> Vec<Assumption> {
    let sessions = Assumption::new(Assumption::SESSIONS, "each client keeps its session");
    let may_lag = choice.n() > 1 && choice.word(&READ) == "plain";
    Vec::from_iter(may_lag.then_some(sessions.or_else(Condition::Eventual)))
}

/// A quorum has more than half of the weight in more than half of the groups that have any.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let weighty = replicas.such(|node| node.votes() && node.weight > 0);
    let groups: BTreeSet<&String> =
        weighty.iter().map(|node| &replicas.topology.nodes[*node].group).collect();
    let group = |name: &String| {
        replicas.weighted_majority(&replicas.such(|node| node.votes() && node.group == *name))
    };
    let rules = Rules::of_quorum(Formula::majority(groups.into_iter().map(group)));
    if choice.is_on(&READ_ONLY) && choice.word(&READ) == "plain" {
        return Rules { reads: Formula::any(replicas.data()), ..rules };
    }
    rules
}

fn check_groups(topology: &Topology) -> Result<(), String> {
    let has_groups = topology.nodes.iter().any(|node| !node.group.is_empty());
    match topology.nodes.iter().find(|node| has_groups && node.votes() && node.group.is_empty()) {
        Some(node) => {
            Err(format!("{} is in no group; expected one for every server that votes", node.name))
        }
        None => Ok(()),
    }
}
