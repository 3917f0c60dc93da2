//! Cassandra and Scylla: consistency levels, lightweight transactions, and several data centres.

use quorate_harness::promise::{Condition, Promise};
use quorate_harness::protocol::{Cost, Level, Protocol};
use quorate_harness::quorum::{Formula, NodeSet, Zone};
use quorate_harness::runbook::Nodetool;
use quorate_harness::support::interned;
use quorate_harness::support::time::MILLISECOND;
use quorate_harness::uses::Use::{NotModelled, Used, WithoutBearing};
use quorate_harness::uses::{Bearing, Uses};

use super::upkeep::{self, GC_GRACE, HINT_WINDOW, TIMESTAMPS, TOMBSTONE_GC};
use crate::cluster::Unknown;
use crate::settings::behaviour::{Behaviour, Growth, OtherDefault, spread};
use crate::settings::safe::SafeSetting;
use crate::settings::table::{DatabaseSetting, Settings, Size, Value};
use crate::settings::uses::{EVERYWHERE, NOT_APPLIED, ONLY_IN_MODELS, untimed_if};
use crate::settings::{CLOCKS, DatabaseSettings, Model, NO_WRITE_BACK};
use crate::topology::{Domain, Replicas, Rules, Spread, Topology};

const READ: DatabaseSetting = DatabaseSetting::word(
    "read",
    "",
    "the consistency level of reads",
    &[
        "ONE",
        "LOCAL_ONE",
        "QUORUM",
        "LOCAL_QUORUM",
        "EACH_QUORUM",
        "TWO",
        "THREE",
        "ALL",
        "SERIAL",
        "LOCAL_SERIAL",
    ],
    |_| Value::Word("QUORUM"),
);
const WRITE: DatabaseSetting = DatabaseSetting::word(
    "write",
    "",
    "the consistency level of writes",
    &[
        "ANY",
        "ONE",
        "LOCAL_ONE",
        "QUORUM",
        "LOCAL_QUORUM",
        "EACH_QUORUM",
        "TWO",
        "THREE",
        "ALL",
        "SERIAL",
        "LOCAL_SERIAL",
    ],
    |_| Value::Word("QUORUM"),
);
const READ_REPAIR: DatabaseSetting = DatabaseSetting::word(
    "read_repair",
    "read_repair=",
    "whether a read repairs the replicas that it contacted before it returns",
    &["NONE", "BLOCKING"],
    |_| Value::Word("BLOCKING"),
);
const SYNC: DatabaseSetting = DatabaseSetting::word(
    "commitlog_sync",
    "commitlog_sync=",
    "whether a replica acknowledges before its commit log is on disk (periodic) or after",
    &["periodic", "batch", "group"],
    |_| Value::Word("periodic"),
);

const DURABLE: DatabaseSetting = DatabaseSetting::word(
    "durable_writes",
    "durable_writes=",
    "whether the keyspace has a commit log",
    &["true", "false"],
    |_| Value::Word("true"),
);

pub(super) const RETRIES: DatabaseSetting = DatabaseSetting::word(
    "retries",
    "retries=",
    "what a driver does if too few replicas answer: fail, retry at the same level, or downgrade the level",
    &["none", "same", "lower"],
    |_| Value::Word("none"),
);

const TRANSACTIONS_ALONE: &str = "This holds only if all writes are lightweight transactions.";
const MIXED: &str =
    "Mixing lightweight transactions and plain writes loses writes: use SERIAL for both.";

const IN_PROGRESS: &str = "Plain reads do not see lightweight transactions in progress, which are simulated as writes at a quorum.";

const SCYLLA_SYNC: DatabaseSetting = DatabaseSetting::word(
    "commitlog_sync",
    "commitlog_sync=",
    "whether a replica acknowledges before its commit log is on disk (periodic) or after",
    &["periodic", "batch"],
    |_| Value::Word("periodic"),
);

pub static CASSANDRA: Settings = Settings {
    name: "cassandra",
    title: "Cassandra",
    size: Size::ReplicationFactor,
    settings: &[
        READ,
        WRITE,
        READ_REPAIR,
        SYNC,
        DURABLE,
        GC_GRACE,
        HINT_WINDOW,
        TIMESTAMPS,
        RETRIES,
    ],
    uses: &[
        (READ.option, |_| EVERYWHERE),
        (WRITE.option, uses_of_write),
        (READ_REPAIR.option, |_| EVERYWHERE),
        (SYNC.option, |_| EVERYWHERE),
        (DURABLE.option, |_| ONLY_IN_MODELS),
        (GC_GRACE.option, |_| [Used, Used, WithoutBearing, Used]),
        (HINT_WINDOW.option, uses_of_hints),
        (TIMESTAMPS.option, uses_of_timestamps),
        (RETRIES.option, uses_of_retries),
    ],
    translate,
    behaviour: BEHAVIOUR,
};

pub(super) static SCYLLA: Settings = Settings {
    name: "scylla",
    title: "Scylla",
    size: Size::ReplicationFactor,
    settings: &[
        READ,
        WRITE,
        SCYLLA_SYNC,
        DURABLE,
        GC_GRACE,
        HINT_WINDOW,
        TIMESTAMPS,
        RETRIES,
        TOMBSTONE_GC,
    ],
    uses: &[
        (READ.option, |_| EVERYWHERE),
        (WRITE.option, uses_of_write),
        (SCYLLA_SYNC.option, |_| EVERYWHERE),
        (DURABLE.option, |_| ONLY_IN_MODELS),
        (GC_GRACE.option, |_| [Used, Used, WithoutBearing, Used]),
        (HINT_WINDOW.option, uses_of_hints),
        (TIMESTAMPS.option, uses_of_timestamps),
        (RETRIES.option, uses_of_retries),
        (TOMBSTONE_GC.option, |_| [Used, Used, WithoutBearing, NOT_APPLIED]),
    ],
    translate: |choice| match choice.word(&READ) {
        "EACH_QUORUM" => {
            Err("EACH_QUORUM is only for writes; expected QUORUM or another level for reads"
                .to_owned())
        }
        _ => translate(choice),
    },
    behaviour: Behaviour {
        usual_names: &["scylladb"],
        nodetool: Nodetool::Scylla,
        safe: Some(SafeSetting::defaults(
            AT_QUORUM,
            "https://docs.scylladb.com/manual/stable/architecture/architecture-fault-tolerance.html",
        )),
        // Its promises carry the value.
        cost: Some(Cost { read_round: false, ..COST }),
        refuses_step: |from, to| mixes_transactions(from, to).or(skips_a_factor(from, to)),
        growth: Growth::Repaired(
            "run a cluster repair if the keyspace has tablets, or else a repair on every node",
        ),
        ..BEHAVIOUR
    },
};

const AT_QUORUM: &str =
    "Every read sees every acknowledged write, if clocks agree. Writes survive a lost disk.";
const DRIVERS: &str =
    "A level that is not given is taken to be QUORUM; the default of the Java driver is LOCAL_ONE.";

/// `AbstractReadExecutor`, and `StorageProxy.doPaxos` for the default `paxos_variant`, v1.
const COST: Cost = Cost { nearest_reads: true, read_round: true, commit_round: true };

const BEHAVIOUR: Behaviour = Behaviour {
    cost: Some(COST),
    rule,
    safe: Some(SafeSetting::defaults(
        AT_QUORUM,
        "https://cassandra.apache.org/doc/latest/cassandra/architecture/dynamo.html",
    )),
    source: "Cassandra, ConsistencyLevel.blockFor and NetworkTopologyStrategy",
    // One number for several data centres is that of SimpleStrategy.
    places: |choice, topology| {
        let is_simple = choice.replicas.centres().is_empty()
            && !topology.zones(Domain::Region).names.is_empty();
        spread(if is_simple { Spread::Anywhere } else { Spread::Racks })
    },
    counts_by_region: true,
    fixed: &[
        DURABLE.option,
        GC_GRACE.option,
        HINT_WINDOW.option,
        TIMESTAMPS.option,
        TOMBSTONE_GC.option,
    ],
    only_restored: &[RETRIES.option],
    optional: &[RETRIES.option, TOMBSTONE_GC.option],
    of_clients: &[READ.option, WRITE.option, TIMESTAMPS.option, RETRIES.option],
    rules: |choice| Some(upkeep::rules(choice)),
    native: upkeep::native,
    // The model of ANY has the fallback nodes of another vendor.
    reword: |choice, promise| {
        match (choice.word(&WRITE), promise.condition) {
        ("ANY", Condition::Eventual) => Promise {
            because: "a write at ANY may only be a hint, which no read sees".to_owned(),
            reason: "If no replica answers, the coordinator keeps a hint, and acknowledges the write. Reads only find it after that hint has been delivered.".to_owned(),
            source: "Cassandra documentation, \"Hints\"",
            ..promise
        },
        _ => promise,
    }
    },
    upkeep: upkeep::steps,
    // Plain reads gain nothing from transactions, whose cost the model of that mix leaves out.
    is_advised: |choice| {
        (choice.word(&READ).ends_with("SERIAL") || !choice.word(&WRITE).ends_with("SERIAL"))
            && (is_plain(choice) || choice.word(&RETRIES) == "none")
    },
    has_transactions: |choice| choice.word(&WRITE).ends_with("SERIAL"),
    warns,
    size_names: &["replication_factor"],
    other_defaults: &[
        OtherDefault { option: READ.option, value: "LOCAL_ONE", note: DRIVERS },
        OtherDefault { option: WRITE.option, value: "LOCAL_ONE", note: DRIVERS },
    ],
    assumes: |choice, _| upkeep::assumptions(choice, !choice.word(&WRITE).ends_with("SERIAL")),
    growth: Growth::Repaired(
        "run a full repair on every node (in a new data centre, rebuild each node first)",
    ),
    refuses_step: mixes_transactions,
    ..Behaviour::BASE
};

fn uses_of_write(choice: &DatabaseSettings<'_>) -> Uses {
    match [&READ, &WRITE].map(|level| choice.word(level).ends_with("SERIAL")) {
        [true, false] => untimed_if(
            choice.replicas.centres().len() < 2,
            "beside SERIAL reads, a simulated write waits for a quorum",
        ),
        _ if choice.word(&WRITE) == "ANY" => {
            untimed_if(true, "beside writes at ANY, a simulated read asks all replicas")
        }
        [reads, writes] => untimed_if(
            writes && !reads,
            "beside plain reads, a simulated transaction is one write at a quorum",
        ),
    }
}

/// What a pass takes for granted of a materialized view.
pub fn view(keyspace: &str, name: &str) -> Unknown {
    let assumed =
        format!("no client needs fresh reads from the materialized view {keyspace}.{name}");
    Unknown::opaque(assumed, "read from its table instead").stated().of(keyspace)
}

pub(crate) fn note_on_view(keyspace: &str, name: &str) -> String {
    format!(
        "The materialized view {keyspace}.{name} is outside the guarantee: it is updated after a write is acknowledged."
    )
}

/// Whether reads and writes only count the answers of replicas.
fn is_plain(choice: &DatabaseSettings<'_>) -> bool {
    let levels = [&READ, &WRITE].map(|level| choice.word(level));
    levels.iter().all(|level| !level.ends_with("SERIAL") && *level != "ANY")
}

fn uses_of_retries(choice: &DatabaseSettings<'_>) -> Uses {
    if is_plain(choice) {
        return [Used, Used, NotModelled(Bearing::Safety, "an exploration has no retries"), Used];
    }
    [NotModelled(Bearing::Safety, "only plain levels other than ANY have retries"); 4]
}

fn uses_of_timestamps(choice: &DatabaseSettings<'_>) -> Uses {
    let is_serial = [&READ, &WRITE].map(|level| choice.word(level).ends_with("SERIAL"));
    if is_serial != [true, false] || choice.word(&TIMESTAMPS) != "seconds" {
        return EVERYWHERE;
    }
    let exact =
        NotModelled(Bearing::Safety, "beside SERIAL reads, the timestamps of writes never tie");
    [exact, exact, exact, Used]
}

fn uses_of_hints(choice: &DatabaseSettings<'_>) -> Uses {
    let has_hints = upkeep::milliseconds(choice.word(&HINT_WINDOW)) != Some(0);
    let simulation = if has_hints {
        NotModelled(Bearing::Recovery, "the simulator has no hints")
    } else {
        WithoutBearing
    };
    [Used, simulation, WithoutBearing, Used]
}

fn mixes_transactions(
    from: &DatabaseSettings<'_>,
    to: &DatabaseSettings<'_>,
) -> Option<&'static str> {
    let [old, new] = [from, to].map(|choice| choice.word(&WRITE).ends_with("SERIAL"));
    (old != new).then_some(
        "while clients switch, plain writes meet lightweight transactions on the same keys, which loses writes",
    )
}

/// Keyspaces of Scylla have tablets by default. Steps by one are right without them, too.
fn skips_a_factor(from: &DatabaseSettings<'_>, to: &DatabaseSettings<'_>) -> Option<&'static str> {
    let (old, new) = (from.counts(), to.counts());
    let lacking = |all: &[(String, u16)], others: &[(String, u16)]| -> u16 {
        let count = |name: &String| others.iter().find(|(own, _)| own == name).map_or(0, |it| it.1);
        all.iter().map(|(name, own)| own.saturating_sub(count(name))).sum()
    };
    (lacking(&old, &new) + lacking(&new, &old) > 1)
        .then_some("with tablets, ALTER KEYSPACE changes the replication factor by at most 1")
}

fn rule(choice: &DatabaseSettings<'_>, replicas: &Replicas<'_>) -> Rules {
    let within = |region: &str| replicas.such(|node| region.is_empty() || node.region == region);
    // SimpleStrategy asks for a majority of all replicas even at a local level.
    let quorum = |region: &str| {
        let own = choice.replicas.centres().iter().find(|(name, _)| name == region);
        Formula::at_least(
            usize::from(own.map_or(choice.n(), |(_, count)| *count) / 2 + 1),
            within(region),
        )
    };
    let level = |word: &str| match word {
        _ if choice.word(&RETRIES) == "lower" && is_plain(choice) => Formula::any(within("")),
        // The coordinator keeps a hint.
        "ANY" => Formula::any(replicas.topology.members("")),
        "ONE" => Formula::any(within("")),
        "TWO" => Formula::at_least(2, within("")),
        "THREE" => Formula::at_least(3, within("")),
        "ALL" => Formula::at_least(choice.n().into(), within("")),
        "LOCAL_ONE" => Formula::any(within(replicas.client)),
        "LOCAL_QUORUM" | "LOCAL_SERIAL" => quorum(replicas.client),
        "EACH_QUORUM" => Formula::all(choice.counts().iter().map(|(region, _)| quorum(region))),
        _ => quorum(""),
    };
    Rules { reads: level(choice.word(&READ)), ..Rules::of_quorum(level(choice.word(&WRITE))) }
}

fn translate(choice: &DatabaseSettings<'_>) -> Result<Model, String> {
    let level = |setting| {
        let word = choice.word(setting);
        Level::ALL.into_iter().find(|level| level.name() == word)
    };
    let read = level(&READ).unwrap_or(Level::Quorum);
    let write = match level(&WRITE) {
        Some(write) => write,
        // ANY accepts a hint that another node stores.
        None if !read.is_serial() => return any(choice, read),
        None => Level::One,
    };
    // Plain reads only see what transactions have committed, which they do at a quorum.
    let is_mixed = write.is_serial() && !read.is_serial();
    let write = match write {
        Level::Serial if is_mixed => Level::Quorum,
        Level::LocalSerial if is_mixed => Level::LocalQuorum,
        write => write,
    };
    let repairs_first = !is_mixed && repairs_first(choice, read)?;
    let reads_all = !read.is_serial() && count(choice, read)? == u32::from(choice.n());
    let (protocol, remarks): (_, &[_]) = match (read.is_serial(), write.is_serial()) {
        (true, true) => (Protocol::CasPaxos, &[TRANSACTIONS_ALONE]),
        (true, false) => (Protocol::CasPaxos, &[MIXED, CLOCKS]),
        _ if is_mixed => (Protocol::Lww, &[CLOCKS, IN_PROGRESS]),
        _ if choice.word(&READ_REPAIR) == "BLOCKING" || reads_all => (Protocol::Lww, &[CLOCKS]),
        _ => (Protocol::Lww, &[CLOCKS, NO_WRITE_BACK]),
    };
    let cluster = if choice.replicas.centres().len() > 1 {
        Model::new(protocol, choice.n())
            .mode("read_level", read.name())
            .mode("write_level", write.name())
    } else if read.is_serial() {
        Model::new(protocol, choice.n())
    } else {
        Model::new(protocol, choice.n())
            .set("r", count(choice, read)?)
            .set("w", count(choice, write)?)
    };
    let cluster = match (read.is_serial(), write.is_serial()) {
        (true, true) => cluster,
        (true, false) => cluster.flag("plain_writes", true).flag("empty_reads", true),
        _ if repairs_first => cluster.flag("write_back", true).mode("write_back_on", "mismatch"),
        // A read only repairs the replicas that it has asked.
        _ => cluster.flag(
            "read_repair",
            choice.word(&READ_REPAIR) == "BLOCKING" && count(choice, read)? > 1,
        ),
    };
    let cluster = match choice.word(&TIMESTAMPS) {
        source if source != "server" && !read.is_serial() => cluster.mode("timestamps", source),
        _ => cluster,
    };
    let cluster = match choice.word(&RETRIES) {
        rule if rule != "none" && is_plain(choice) => cluster.mode("retries", rule),
        _ => cluster,
    };
    let cluster = match protocol {
        Protocol::Lww => cluster.flag("manual_repair", true),
        _ => cluster,
    };
    Ok(expiring(cluster, choice)
        .synced(is_synced(choice))
        .remarking(remarks)
        .buffering(!has_log(choice)))
}

/// Gives a model the lifetime of tombstones. Only that of plain levels can be longer than a month.
fn expiring(model: Model, choice: &DatabaseSettings<'_>) -> Model {
    let longest = if choice.word(&READ).ends_with("SERIAL") || choice.word(&WRITE) == "ANY" {
        30 * 86_400_000
    } else {
        u64::MAX
    };
    match upkeep::rules(choice).grace {
        Some(grace) => model.mode(
            "gc_grace",
            interned::text(&format!("{}ms", (grace / MILLISECOND).clamp(1, longest))),
        ),
        None => model,
    }
}

fn is_synced(choice: &DatabaseSettings<'_>) -> bool {
    // Scylla syncs lightweight transactions whatever the setting.
    let is_forced = choice.system.name == SCYLLA.name && choice.word(&WRITE).ends_with("SERIAL");
    has_log(choice) && (is_forced || choice.word(&SYNC) != "periodic")
}

fn has_log(choice: &DatabaseSettings<'_>) -> bool {
    choice.word(&DURABLE) == "true"
}

/// A keyspace may ask for more replicas than there are nodes. Levels still count all.
fn warns(choice: &DatabaseSettings<'_>, topology: &Topology) -> Vec<String> {
    let short = |(region, count): (String, u16)| {
        let (nodes, there) =
            (topology.members(&region).len(), if region.is_empty() { "" } else { " in " });
        (nodes < usize::from(count))
            .then(|| format!("only {nodes} of the {count} replicas{there}{region} have a node"))
    };
    choice.counts().into_iter().filter_map(short).chain(upkeep::warning(choice)).collect()
}

/// Whether blocking read repair prevents new-old inversions: any two reads must have a replica in common.
fn repairs_first(choice: &DatabaseSettings<'_>, read: Level) -> Result<bool, String> {
    let meet = 2 * count(choice, read)? > u32::from(choice.n());
    Ok(choice.word(&READ_REPAIR) == "BLOCKING" && (meet || choice.replicas.centres().len() > 1))
}

/// Models the level ANY, where a hint on any node counts as a write.
fn any(choice: &DatabaseSettings<'_>, read: Level) -> Result<Model, String> {
    let n = choice.n();
    Ok(expiring(Model::new(Protocol::Sloppy, n + n), choice)
        .set("replicas", n)
        .set("r", count(choice, read)?)
        .set("w", 1)
        // Other nodes only stand in for writes.
        .set("pr", count(choice, read)?)
        .flag("anti_entropy", true)
        .synced(is_synced(choice))
        .remarking(&[
            CLOCKS,
            "ANY accepts hints, which reads do not see: R + W > N guarantees nothing.",
        ])
        .buffering(!has_log(choice)))
}

/// The number of replicas that a level waits for; with several data centres, the minimum over all local ones.
fn count(choice: &DatabaseSettings<'_>, level: Level) -> Result<u32, String> {
    let mut from = 0;
    let mut zone = |count: u16| {
        from += usize::from(count);
        Zone { name: String::new(), nodes: (from - usize::from(count)..from).collect::<NodeSet>() }
    };
    let zones: Vec<Zone> = match choice.replicas.centres() {
        [] => vec![zone(choice.n())],
        centres => centres.iter().map(|(_, count)| zone(*count)).collect(),
    };
    let counts = zones.iter().map(|local| level.rule(&zones, local)?.smallest().ok());
    counts.min().flatten().ok_or_else(|| {
        let (level, replicas) = (level.name(), choice.replicas);
        format!("{level} requires more replicas than RF {replicas} provides")
    })
}
