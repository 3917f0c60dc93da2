//! Kafka: in-sync replicas, and unclean leader election.

use quorate_harness::quorum::Formula;
use quorate_harness::uses::Bearing;
use quorate_harness::uses::Use::{NotModelled, Used, WithoutBearing};

use super::internal;
use crate::settings::behaviour::{Behaviour, Growth, Meaning, ModeSettings, spread, word};
use crate::settings::safe::{SafeSetting, majorities};
use crate::settings::table::{Counts, DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, ONLY_IN_MODELS, untimed_if};
use crate::settings::{Assumption, DatabaseSettings, Model, led_from_outside};
use crate::topology::{Replicas, Role, Rules, Spread, Topology};

const ACKS: DatabaseSetting = DatabaseSetting::word(
    "write",
    "acks=",
    "what a producer waits for",
    &["0", "1", "all", "-1"],
    |_| Value::Word("all"),
);
const MIN_INSYNC: DatabaseSetting = DatabaseSetting {
    option: "min-insync",
    written: "min.insync.replicas=",
    about: "with fewer replicas in sync, writes with acks=all are refused",
    words: &[],
    counts: Counts::UpToAll(1),
    default: |_| Value::Count(1),
};
const UNCLEAN: DatabaseSetting = DatabaseSetting::flag(
    "unclean",
    "unclean.leader.election.enable=true",
    "a replica that is not in sync may become leader",
);
const FLUSH: DatabaseSetting = DatabaseSetting::word(
    "flush.messages",
    "flush.messages=",
    "after how many records a replica syncs; if unset, the operating system decides",
    &["unset", "1"],
    |_| Value::Word("unset"),
);
const FOLLOWER_FETCHING: DatabaseSetting = DatabaseSetting::flag(
    "follower-fetching",
    "replica.selector.class=RackAwareReplicaSelector",
    "consumers also fetch from followers, which return what they know to be committed",
);

pub(super) static KAFKA: Settings = Settings {
    name: "kafka",
    title: "Kafka",
    size: Size::ReplicationFactor,
    settings: &[ACKS, MIN_INSYNC, UNCLEAN, FLUSH, FOLLOWER_FETCHING],
    uses: &[
        (ACKS.option, |choice| {
            untimed_if(
                choice.word(&ACKS) == "0",
                "a simulated producer waits for the leader, as with acks=1",
            )
        }),
        (MIN_INSYNC.option, |choice| {
            if waits_for_all(choice) {
                EVERYWHERE
            } else {
                [
                    Used,
                    NotModelled(
                        Bearing::Recovery,
                        "simulated consumers see new records however few replicas are in sync",
                    ),
                    WithoutBearing,
                    Used,
                ]
            }
        }),
        (UNCLEAN.option, |_| EVERYWHERE),
        (FLUSH.option, |_| ONLY_IN_MODELS),
        (FOLLOWER_FETCHING.option, |_| EVERYWHERE),
    ],
    translate,
    behaviour: Behaviour {
        rule,
        safe: Some(SafeSetting {
            settings: |n| majorities(&[MIN_INSYNC.option], n),
            holds: "No acknowledged message is lost in a failover or with one disk, and all consumers see one order. A consumer at an old leader may lag.",
            page: "https://kafka.apache.org/43/configuration/topic-configs/#topicconfigs_min.insync.replicas",
        }),
        source: "Kafka documentation, \"Replication\", \"KRaft\"",
        roles: &[Role::Primary, Role::Controller],
        electors: |_| Some("controllers"),
        places: |_, _| spread(Spread::Evenly),
        size_names: &["replication.factor", "default.replication.factor"],
        native,
        configure_dependencies: internal::configure,
        fixed: &[FOLLOWER_FETCHING.option],
        assumes: |_, topology| {
            let up = Assumption::new(
                "controllers",
                "a majority of the controllers stays up; with --controllers N, their failures count too",
            );
            (!topology.has(Role::Controller)).then_some(up).into_iter().collect()
        },
        warns,
        growth: Growth::CaughtUp,
        of_clients: &[ACKS.option, FOLLOWER_FETCHING.option],
        clauses: &[(FOLLOWER_FETCHING.option, "consumers only fetch from leaders")],
        cause,
        lossy_elections: Some(UNCLEAN.option),
        modes: &[
            ModeSettings::read("leader", &[("follower-fetching", "off")]),
            ModeSettings::read("any", &[("follower-fetching", "on")]),
            ModeSettings::write("all", &[("acks", "all")]),
            ModeSettings::write("all", &[("acks", "-1")]),
            ModeSettings::write("unclean", &[("acks", "all"), ("unclean", "on")]),
        ],
        ..Behaviour::BASE
    },
};

fn native(name: &str, text: &str, n: u16) -> Option<Meaning> {
    // The name in librdkafka, and in the old Scala producer.
    if name == "request.required.acks" {
        return Some(
            ACKS.parse(text, n).map_or(Meaning::Refused("expected 0, 1, all or -1"), |value| {
                Meaning::Sets(ACKS.option, value)
            }),
        );
    }
    if internal::is_setting(name) {
        return Some(Meaning::Refused(
            "it concerns an internal topic, which only `quorate explain` judges, with one value",
        ));
    }
    let number = text.parse::<u64>().ok()?;
    Some(match name {
        "min-insync" if number > 0 => {
            Meaning::Sets(MIN_INSYNC.option, Value::Count(number.try_into().ok()?))
        }
        "flush.messages" if number > 0 => Meaning::Sets(FLUSH.option, word(&number.to_string())),
        // Eligible leader replicas only matter after a power failure, which is assumed to lose what is not synced.
        "eligible.leader.replicas.version" | "flush.ms" => Meaning::NoEffect,
        _ => return None,
    })
}

/// How many replicas must be in sync. Brokers ask for no more than there are (`Partition.effectiveMinIsr`).
fn least_in_sync(choice: &DatabaseSettings<'_>) -> u16 {
    choice.count(&MIN_INSYNC).min(choice.n())
}

fn waits_for_all(choice: &DatabaseSettings<'_>) -> bool {
    matches!(choice.word(&ACKS), "all" | "-1")
}

/// Replicas do not vote: any that is in sync can lead. It takes the controllers to replace a leader or to shrink the set.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let (all, in_sync) = (replicas.data(), replicas.in_sync());
    let goes_on = replicas.separate_quorum().or(Formula::all(&in_sync));
    let is_led = Formula::any(if choice.is_on(&UNCLEAN) { &all } else { &in_sync });
    let least = usize::from(least_in_sync(choice)).min(all.len());
    let commits = if least > 1 { Formula::at_least(least, &in_sync) } else { is_led.clone() };
    // Below the minimum, the high watermark stands still (`Partition.maybeIncrementLeaderHW`). Writes that do not wait
    // for it are accepted, but no consumer sees them.
    let (reads, writes, copies) =
        if waits_for_all(choice) { (is_led, commits, least) } else { (commits, is_led, 1) };
    Rules {
        reads: reads.and(goes_on.clone()),
        writes: writes.and(goes_on),
        holders: Formula::at_least(copies, all),
    }
}

fn cause(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Option<String> {
    let (in_sync, least) = (replicas.in_sync(), usize::from(least_in_sync(choice)));
    let up = replicas.count_up(&in_sync);
    let frozen =
        replicas.no_majority(replicas.separate, "controllers").filter(|_| up < in_sync.len());
    let short = format!("the replicas in sync are {up}, and min.insync.replicas is {least}");
    Some(match frozen {
        _ if up == 0 => "no replica in sync is up, so there is no leader".to_owned(),
        Some(frozen) => format!("{frozen}, so the broker that is down cannot be replaced"),
        None if waits_for_all(choice) => short,
        None => format!("{short}, so consumers see no new records"),
    })
}

fn warns(choice: &DatabaseSettings<'_>, topology: &Topology) -> Vec<String> {
    let (least, n) = (choice.count(&MIN_INSYNC), choice.n());
    let text = format!(
        "min.insync.replicas={least} exceeds the replication factor: before 3.7, Kafka refuses every write with acks=all; \
         since then it asks for only {n}"
    );
    let all = topology.such(|node| node.is(Role::Controller));
    let is_frozen =
        !all.is_empty() && !Formula::majority(all).holds(&|node| !topology.nodes[node].is_down);
    let frozen = is_frozen
        .then(|| "the controllers have no quorum, so no leader can be replaced".to_owned());
    (least > n && waits_for_all(choice)).then_some(text).into_iter().chain(frozen).collect()
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    let least = least_in_sync(choice);
    let is_unclean = choice.is_on(&UNCLEAN);
    let cluster = led_from_outside(choice)
        .mode("election", if is_unclean { "any" } else { "latest" })
        .synced(choice.word(&FLUSH) == "1");
    let cluster = if choice.is_on(&FOLLOWER_FETCHING) {
        cluster.mode("reads", "any").switching(true)
    } else {
        cluster
    };
    match choice.word(&ACKS) {
        "0" if choice.n() == 1 => {
            return Err(
                "acks=0 does not wait for any replica, so a single one guarantees nothing; \
                        expected acks=1 or more replicas"
                    .to_owned(),
            );
        }
        "0" | "1" => {
            let remark = "min.insync.replicas only protects writes with acks=all. With fewer replicas in sync, consumers see no new records.";
            return Ok(cluster.set("acks", 0).remarking(&[remark]));
        }
        _ => {}
    }
    let remark = if least == 1 {
        "With min.insync.replicas=1 the leader may be the only replica in sync."
    } else {
        "Acknowledged writes are on at least min.insync.replicas replicas."
    };
    Ok(cluster.mode("acks", "insync").set("min_insync", least).remarking(&[remark]))
}
