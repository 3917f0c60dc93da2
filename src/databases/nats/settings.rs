//! NATS JetStream: streams of one, three or five replicas, and key-value buckets over them.

use quorate_harness::protocol::Protocol;
use quorate_harness::quorum::Formula;
use quorate_harness::uses::Bearing;
use quorate_harness::uses::Use::{NotModelled, Used};

use crate::settings::behaviour::{Behaviour, Meaning, ModeSettings, spread, word};
use crate::settings::safe::{SafeSetting, only};
use crate::settings::table::{DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, NOT_APPLIED, ONLY_IN_MODELS};
use crate::settings::{DatabaseSettings, Model, Weaker};
use crate::topology::{Replicas, Role, Rules, Spread};

const REPLICAS_MOST: u16 = 5;

const READ: DatabaseSetting = DatabaseSetting::word(
    "read",
    "",
    "which replica answers a get: any (allow_direct, the default of key-value buckets) or the leader",
    &["direct", "leader"],
    |_| Value::Word("direct"),
);
const WRITE: DatabaseSetting = DatabaseSetting::word(
    "write",
    "",
    "whether a publisher waits for the acknowledgement",
    &["no-ack", "ack"],
    |_| Value::Word("ack"),
);
const SYNC: DatabaseSetting = DatabaseSetting::word(
    "sync_interval",
    "sync_interval=",
    "how often a server syncs acknowledged messages to disk; any other interval is accepted, too",
    &["2m", "always"],
    |_| Value::Word("2m"),
);

const STORAGE: DatabaseSetting = DatabaseSetting::word(
    "storage",
    "storage=",
    "where a stream keeps its messages",
    &["file", "memory"],
    |_| Value::Word("file"),
);

pub(super) static NATS: Settings = Settings {
    name: "nats",
    title: "NATS JetStream",
    size: Size::Nodes,
    settings: &[READ, WRITE, SYNC, STORAGE],
    uses: &[
        (READ.option, |_| EVERYWHERE),
        (WRITE.option, |_| {
            [
                Used,
                NotModelled(Bearing::Latency, "a simulated publisher always waits for a reply"),
                Used,
                NOT_APPLIED,
            ]
        }),
        (SYNC.option, |_| EVERYWHERE),
        (STORAGE.option, |_| ONLY_IN_MODELS),
    ],
    translate,
    behaviour: Behaviour {
        rule,
        safe: Some(SafeSetting {
            settings: |_| only(READ.option, "leader"),
            holds: "Acknowledged messages survive a failover, but a power failure only with sync_interval=always. An old leader can serve stale reads.",
            page: "https://docs.nats.io/nats-concepts/jetstream",
        }),
        source: "NATS documentation, \"JetStream clustering\", \"Streams\"",
        places: |_, _| spread(Spread::Anywhere),
        size_names: &["num_replicas", "replicas"],
        native,
        fixed: &[STORAGE.option],
        cause: |_, replicas| {
            replicas
                .no_majority(&replicas.data(), "replicas")
                .or_else(|| Some("too few replicas are in touch with the leader".to_owned()))
        },
        modes: &[
            ModeSettings::write("put", &[("write", "ack"), ("sync_interval", "2m")]),
            ModeSettings::write("synced", &[("write", "ack"), ("sync_interval", "always")]),
        ],
        roles: &[Role::Primary],
        ..Behaviour::BASE
    },
};

/// A read that a conditional write confirms. It is a technique of clients, not a setting, so no advice leads to it.
const CONFIRMED: &str = "confirmed";

fn native(name: &str, text: &str, _: u16) -> Option<Meaning> {
    if name == READ.option && text.eq_ignore_ascii_case(CONFIRMED) {
        return Some(Meaning::Sets(READ.option, Value::Word(CONFIRMED)));
    }
    let is_time =
        name == SYNC.option && quorate_harness::support::time::parse_duration(text).is_ok();
    is_time.then(|| Meaning::Sets(SYNC.option, word(text)))
}

/// Without a majority a stream stores nothing, whether or not the publisher notices.
fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let (all, in_sync) = (replicas.data(), replicas.in_sync());
    let size = |is_one: bool| if is_one { 1 } else { all.len() / 2 + 1 };
    Rules {
        reads: Formula::at_least(size(choice.word(&READ) == "direct"), &in_sync),
        writes: Formula::at_least(size(false), &in_sync),
        holders: Formula::at_least(size(choice.word(&WRITE) == "no-ack"), &all),
    }
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    const UNHEARD: &str =
        "A publisher that does not wait for acknowledgements does not notice lost messages.";
    if choice.n() > REPLICAS_MOST {
        return Err(format!("found {} replicas; a stream has at most {REPLICAS_MOST}", choice.n()));
    }
    let waits = choice.word(&WRITE) == "ack";
    let cluster = if waits {
        Model::new(Protocol::Raft, choice.n())
    } else {
        // Without an acknowledgement a message may be lost, however few servers there are.
        Model::new(Protocol::Primary, choice.n().max(3)).set("acks", 0)
    };
    let (reads, weaker) = match choice.word(&READ) {
        "direct" => ("any", Some(Weaker::AnyReplica)),
        CONFIRMED if waits => ("log", None),
        _ => ("sync", Some(Weaker::AnyLeader)),
    };
    let is_in_memory = choice.word(&STORAGE) == "memory";
    Ok(cluster
        .mode("reads", reads)
        .synced(choice.word(&SYNC) == "always" && !is_in_memory)
        .buffering(is_in_memory)
        .remarking(if waits { &[] } else { &[UNHEARD] })
        .weaker(weaker))
}
