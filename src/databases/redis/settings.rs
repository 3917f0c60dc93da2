//! Redis with Sentinel: asynchronous replication, and WAIT.

use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::Protocol;
use quorate_harness::quorum::Formula;
use quorate_harness::uses::Use::{Used, WithoutBearing};

use crate::settings::behaviour::{
    Assignments, Behaviour, Growth, Meaning, ModeSettings, OtherDefault, SettingChange,
};
use crate::settings::safe::SafeSetting;
use crate::settings::table::{Counts, DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, NOT_APPLIED, ONLY_IN_MODELS, only_in_rule};
use crate::settings::{Assumption, DatabaseSettings, Model, ONE_SERVER, waiting_for};
use crate::topology::{Replicas, Role, Rules, Topology};

const READ: DatabaseSetting = DatabaseSetting::word(
    "read",
    "",
    "which server answers reads; without a replica, the primary does",
    &["replica", "primary"],
    |_| Value::Word("primary"),
);
const WRITE: DatabaseSetting = DatabaseSetting {
    option: "write",
    written: "WAIT ",
    about: "how many replicas a client waits for after a write",
    words: &["async"],
    counts: Counts::UpToOthers(1),
    default: |_| Value::Word("async"),
};
const FSYNC: DatabaseSetting = DatabaseSetting::word(
    "appendfsync",
    "appendfsync=",
    "when the append-only file is synced; off stands for appendonly=no",
    &["everysec", "always", "no", "off"],
    |_| Value::Word("everysec"),
);

const APPEND_ONLY: DatabaseSetting = DatabaseSetting::word(
    "appendonly",
    "appendonly=",
    "whether there is an append-only file",
    &["yes", "no"],
    |_| Value::Word("yes"),
);
const MIN_REPLICAS: DatabaseSetting = DatabaseSetting {
    option: "min-replicas-to-write",
    written: "min-replicas-to-write=",
    about: "with fewer replicas connected, the primary refuses writes",
    words: &[],
    counts: Counts::UpToOthers(0),
    default: |_| Value::Count(0),
};
const QUORUM: DatabaseSetting = DatabaseSetting {
    option: "quorum",
    written: "quorum=",
    about: "how many Sentinels must agree that the primary is down; a failover takes a majority of them, too",
    words: &[],
    counts: Counts::UpToAll(1),
    default: |_| Value::Count(1),
};
const NO_FAILOVER: DatabaseSetting =
    DatabaseSetting::flag("no-failover", "no-failover", "there are no Sentinels");

const STALE_DATA: DatabaseSetting = DatabaseSetting::word(
    "replica-serve-stale-data",
    "replica-serve-stale-data=",
    "whether a replica answers reads while it has no primary",
    &["yes", "no"],
    |_| Value::Word("yes"),
);

const NO_FILE: &str =
    "This assumes an append-only file, but the default of Redis is appendonly=no.";

pub(super) static REDIS: Settings = Settings {
    name: "redis",
    title: "Redis",
    size: Size::Nodes,
    settings: &[READ, WRITE, FSYNC, APPEND_ONLY, MIN_REPLICAS, QUORUM, NO_FAILOVER, STALE_DATA],
    uses: &[
        (READ.option, |_| EVERYWHERE),
        (WRITE.option, |_| EVERYWHERE),
        (FSYNC.option, |_| ONLY_IN_MODELS),
        (APPEND_ONLY.option, |_| EVERYWHERE),
        (MIN_REPLICAS.option, |_| {
            only_in_rule("a simulated primary takes writes however few replicas it has")
        }),
        (QUORUM.option, |choice| {
            if choice.count(&QUORUM) > choice.n() / 2 + 1 {
                only_in_rule("a majority of the simulated nodes replaces the primary")
            } else {
                [Used, WithoutBearing, WithoutBearing, NOT_APPLIED]
            }
        }),
        (NO_FAILOVER.option, |choice| {
            if choice.word(&READ) == "primary" {
                ONLY_IN_MODELS
            } else {
                only_in_rule(
                    "if replicas answer reads, the simulator replaces a primary that fails",
                )
            }
        }),
        (STALE_DATA.option, |_| {
            only_in_rule("a simulated replica answers reads without a primary")
        }),
    ],
    translate,
    behaviour: Behaviour {
        usual_names: &["valkey"],
        variants: &[super::layout::VARIANT],
        rule,
        safe: Some(SafeSetting::defaults(
            "Reads at the primary see its writes. A failover can lose acknowledged writes, even after WAIT.",
            "https://redis.io/docs/latest/operate/oss_and_stack/management/replication/",
        )),
        source: "Redis documentation, \"High availability with Redis Sentinel\", WAIT",
        roles: &[Role::Primary, Role::Passive, Role::Sentinel],
        native,
        fixed: &[MIN_REPLICAS.option, QUORUM.option, NO_FAILOVER.option, STALE_DATA.option],
        other_defaults: &[OtherDefault { option: APPEND_ONLY.option, value: "no", note: NO_FILE }],
        without_default: &[QUORUM.option, NO_FAILOVER.option],
        clauses: &[(NO_FAILOVER.option, "Sentinels replace a primary that fails")],
        cause,
        manager_in: |view| view.variant,
        assignments,
        assumes,
        reword: |choice, promise| match promise.condition {
            Condition::Linearizable if choice.is_on(&NO_FAILOVER) => Promise {
                because: ONE_SERVER.into(),
                reason: "The primary executes one command at a time.".into(),
                ..promise
            },
            _ => promise,
        },
        growth: Growth::CaughtUp,
        modes: &[
            ModeSettings::read("any", &[("read", "replica")]),
            ModeSettings::write("wait-one", &[("write", "1")]),
            ModeSettings::write("wait-majority", &[("write", "majority")]),
        ],
        ..Behaviour::BASE
    },
};

/// There may be more Sentinels than replicas, and a primary may ask for replicas that do not exist.
fn native(name: &str, text: &str, n: u16) -> Option<Meaning> {
    if name == WRITE.option && text.eq_ignore_ascii_case("majority") {
        // The primary is part of the majority, and `WAIT` does not count it.
        let replicas = if n > 1 { Value::Count(n / 2) } else { Value::Word("async") };
        return Some(Meaning::Sets(WRITE.option, replicas));
    }
    let count = Value::Count(text.parse().ok()?);
    Some(match name {
        "quorum" => Meaning::Sets(QUORUM.option, count),
        "min-replicas-to-write" | "min-slaves-to-write" => {
            Meaning::Sets(MIN_REPLICAS.option, count)
        }
        "min-replicas-max-lag" | "min-slaves-max-lag" if count != Value::Count(0) => {
            Meaning::NoEffect
        }
        _ => return None,
    })
}

/// Redis itself has no `appendfsync off`.
fn assignments(change: &SettingChange<'_>) -> Option<Assignments> {
    let pair = |setting: &DatabaseSetting, value: &str| (setting.option, value.to_owned());
    match [change.from, change.to].map(|choice| choice.word(&FSYNC)) {
        _ if change.option != FSYNC.option => None,
        [_, "off"] => Some(vec![pair(&APPEND_ONLY, "no")]),
        ["off", new] => {
            Some(vec![pair(&FSYNC, new), pair(&APPEND_ONLY, change.to.word(&APPEND_ONLY))])
        }
        _ => None,
    }
}

/// Unless more is known, each server has one.
fn sentinels(replicas: &Replicas<'_>) -> Vec<usize> {
    if replicas.separate.is_empty() { replicas.data() } else { replicas.separate.to_vec() }
}

fn cause(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Option<String> {
    let (sentinels, in_sync) = (sentinels(replicas), replicas.in_sync());
    if replicas.count_up(replicas.primary().as_slice()) == 0 {
        let (up, quorum) = (replicas.count_up(&sentinels), choice.count(&QUORUM));
        let electable: Vec<usize> =
            replicas.electable().into_iter().filter(|it| in_sync.contains(it)).collect();
        let cause = (choice.is_on(&NO_FAILOVER).then(|| "nothing replaces it".to_owned()))
            .or_else(|| replicas.no_majority(&sentinels, "Sentinels"))
            .or_else(|| {
                (up < quorum.into())
                    .then(|| format!("only {up} of the quorum of {quorum} Sentinels can agree"))
            })
            .or_else(|| {
                (replicas.count_up(&electable) == 0).then(|| "no replica can take over".to_owned())
            });
        if let Some(cause) = cause {
            return Some(format!("the primary is down, and {cause}"));
        }
    }
    let needed = choice.count(&WRITE).max(choice.count(&MIN_REPLICAS));
    let connected = replicas.count_up(&in_sync).saturating_sub(1);
    Some(format!("the primary needs {needed} of its replicas, and has {connected}"))
}

/// The primary needs no quorum; only its replacement does.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let (data, in_sync, sentinels) = (replicas.data(), replicas.in_sync(), sentinels(replicas));
    let agree = Formula::at_least(
        usize::from(choice.count(&QUORUM)).max(sentinels.len() / 2 + 1),
        sentinels,
    );
    let failover = Formula::all([
        Formula::constant(!choice.is_on(&NO_FAILOVER)),
        agree,
        Formula::any(replicas.electable().into_iter().filter(|node| in_sync.contains(node))),
    ]);
    let primary = Formula::any(replicas.primary());
    let has_primary = primary.clone().or(failover);
    let awaited = usize::from(choice.count(&WRITE));
    let connected = Formula::at_least(1 + awaited.max(choice.count(&MIN_REPLICAS).into()), in_sync);
    Rules {
        reads: if choice.word(&READ) == "primary" || choice.word(&STALE_DATA) == "no" {
            has_primary.clone()
        } else {
            Formula::any(&data)
        },
        writes: has_primary.and(connected),
        holders: primary.and(Formula::at_least(1 + awaited, &data)),
    }
}

fn assumes(choice: &DatabaseSettings<'_>, topology: &Topology) -> Vec<Assumption> {
    match (choice.is_on(&NO_FAILOVER), topology.has(Role::Sentinel)) {
        _ if choice.n() == 1 => Vec::new(),
        (true, _) => vec![
            Assumption::new("no-failover", "no replica is promoted").or_else(Condition::Eventual),
        ],
        (_, true) => Vec::new(),
        _ => vec![Assumption::new(
            "controllers",
            "a Sentinel runs beside each node (for separate ones, `explain` takes --sentinels N; for none, add --with no-failover)",
        )],
    }
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    const WAIT: &str = "WAIT reports how many replicas have a write. It does not prevent a replica that lacks it from \
                        being promoted, nor other clients from reading it early.";
    let (acks, remarks): (_, &[_]) = match choice.of(&WRITE) {
        Value::Word(_) => (0, &[]),
        Value::Count(replicas) => (replicas, &[WAIT]),
    };
    let reads = if choice.word(&READ) == "primary" { "uncommitted" } else { "any-uncommitted" };
    let has_file = choice.word(&FSYNC) != "off" && choice.word(&APPEND_ONLY) == "yes";
    let is_alone = choice.is_on(&NO_FAILOVER) && reads == "uncommitted";
    let cluster = if is_alone {
        Model::new(Protocol::Primary, 1).set("acks", 0)
    } else {
        waiting_for(choice, acks)
    };
    Ok(cluster
        .mode("election", "any")
        .mode("reads", reads)
        .synced(has_file && choice.word(&FSYNC) == "always")
        .remarking(remarks)
        .buffering(!has_file))
}
