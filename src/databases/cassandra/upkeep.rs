//! The deadlines of Cassandra and Scylla: when tombstones and hints expire, and what an operator has to do before that.

use quorate_harness::protocol::promise::Condition;
use quorate_harness::protocol::{Replacement, Upkeep};
use quorate_harness::support::interned;
use quorate_harness::support::time::{MILLISECOND, Nanos, SECOND};
use quorate_harness::support::wording::counted;

use crate::settings::behaviour::{Meaning, word};
use crate::settings::{Assumption, DatabaseSetting, DatabaseSettings, Value};

pub(super) const GC_GRACE: DatabaseSetting = DatabaseSetting::word(
    "gc_grace_seconds",
    "gc_grace_seconds=",
    "how long the tombstone of a delete is kept",
    &["864000"],
    |_| Value::Word("864000"),
);

pub(crate) const HINT_WINDOW: DatabaseSetting = DatabaseSetting::word(
    "max_hint_window",
    "max_hint_window=",
    "how long coordinators keep the writes for a node that is down; 0s for no hints",
    &["3h"],
    |_| Value::Word("3h"),
);

/// Gates try all listed values of a setting that is not known. Whole seconds are too rare for that, so only [`native`] has them.
pub(super) const TIMESTAMPS: DatabaseSetting = DatabaseSetting::word(
    "timestamps",
    "timestamps=",
    "whose clock orders writes: each coordinator's, one shared clock (client), or each application host's, as drivers do; with `seconds`, writes tie",
    &["server", "client", "hosts"],
    |_| Value::Word("server"),
);

/// The default is `repair` or `timeout`, depending on the version and on tablets.
pub(super) const TOMBSTONE_GC: DatabaseSetting = DatabaseSetting::word(
    "tombstone_gc",
    "tombstone_gc=",
    "when tombstones go: after gc_grace_seconds (timeout), after a repair, at once, or never; `either` is for a default that may be one of the first two",
    &["either", "timeout", "repair", "immediate", "disabled"],
    |_| Value::Word("either"),
);

const UNITS: [(&str, &str, u64); 5] = [
    ("d", "day", 86_400_000),
    ("h", "hour", 3_600_000),
    ("m", "minute", 60_000),
    ("s", "second", 1000),
    ("ms", "millisecond", 1),
];

/// The milliseconds of a duration as `cassandra.yaml` has it. The older settings are bare numbers of them.
pub fn milliseconds(text: &str) -> Option<u64> {
    let (number, unit) =
        text.split_at(text.find(|letter: char| !letter.is_ascii_digit()).unwrap_or(text.len()));
    let (.., factor) =
        UNITS.iter().find(|(own, ..)| *own == if unit.is_empty() { "ms" } else { unit })?;
    number.parse::<u64>().ok()?.checked_mul(*factor)
}

/// The number of the largest unit that divides a duration, with the symbol and the name of that unit.
fn in_largest_unit(milliseconds: u64) -> (u64, &'static str, &'static str) {
    let unit = UNITS
        .into_iter()
        .find(|(.., factor)| milliseconds > 0 && milliseconds.is_multiple_of(*factor));
    unit.map_or((0, "s", "second"), |(symbol, name, factor)| (milliseconds / factor, symbol, name))
}

fn in_words(milliseconds: u64) -> String {
    let (count, _, unit) = in_largest_unit(milliseconds);
    counted(count, unit)
}

pub(super) fn native(name: &str, text: &str, _: u16) -> Option<Meaning> {
    let window = |milliseconds| {
        let (count, unit, _) = in_largest_unit(milliseconds);
        Meaning::Sets(HINT_WINDOW.option, word(&format!("{count}{unit}")))
    };
    Some(match name {
        "gc_grace_seconds" => {
            Meaning::Sets(GC_GRACE.option, word(&text.parse::<u32>().ok()?.to_string()))
        }
        "max_hint_window" | "max_hint_window_in_ms" => window(milliseconds(text)?),
        "timestamps" if text.eq_ignore_ascii_case("seconds") => {
            Meaning::Sets(TIMESTAMPS.option, Value::Word("seconds"))
        }
        _ => return None,
    })
}

/// The rules that the advice below, the analysis of runbooks and the simulator follow.
pub(super) fn rules(choice: &DatabaseSettings<'_>) -> Upkeep {
    /// Scylla's `propagation_delay_in_seconds`.
    const PROPAGATION: Nanos = 3600 * SECOND;
    let grace = choice.word(&GC_GRACE).parse::<u64>().unwrap_or_default() * SECOND;
    if !is_scylla(choice) {
        return Upkeep {
            grace: Some(grace),
            after_repair: None,
            replacement: Replacement::OnePeer,
        };
    }
    let (grace, after_repair) = match choice.word(&TOMBSTONE_GC) {
        "timeout" => (Some(grace), None),
        "repair" => (None, Some(PROPAGATION)),
        "immediate" => (Some(0), None),
        "disabled" => (None, None),
        _ => (Some(grace), Some(PROPAGATION)),
    };
    Upkeep { grace, after_repair, replacement: Replacement::DataCentre }
}

/// In milliseconds; `None` if time alone ends no tombstone.
fn grace(choice: &DatabaseSettings<'_>) -> Option<u64> {
    rules(choice).grace.map(|grace| grace / MILLISECOND)
}

/// The setting that decides the grace, with its value.
fn cause_of_grace(choice: &DatabaseSettings<'_>) -> (&'static str, &'static str) {
    let setting = if choice.word(&TOMBSTONE_GC) == "immediate" { &TOMBSTONE_GC } else { &GC_GRACE };
    (setting.option, choice.word(setting))
}

fn hint_window(choice: &DatabaseSettings<'_>) -> u64 {
    milliseconds(choice.word(&HINT_WINDOW)).unwrap_or_default()
}

fn is_scylla(choice: &DatabaseSettings<'_>) -> bool {
    choice.system.name == super::settings::SCYLLA.name
}

pub(super) fn assumptions(
    choice: &DatabaseSettings<'_>,
    has_plain_writes: bool,
) -> Vec<Assumption> {
    let (rules, (setting, value)) = (rules(choice), cause_of_grace(choice));
    let by_age = grace(choice).map(|grace| match grace {
        0 => format!("nothing is deleted, since {setting} is {value}"),
        _ => format!(
            "a full repair ends within {} (gc_grace_seconds) of each delete",
            in_words(grace)
        ),
    });
    let by_repair = rules
        .after_repair
        .map(|_| "no backup from before the last repair is restored (tombstone_gc)".to_owned());
    let repair = by_age.into_iter().chain(by_repair).collect::<Vec<_>>().join(", and ");
    let repair = (!repair.is_empty())
        .then(|| interned::text(&format!("{repair}; otherwise deleted data can come back")));
    let disks = match rules.replacement {
        Replacement::DataCentre if choice.replicas.centres().len() < 2 => {
            "a node that loses its disk is replaced by a repair, as from version 4.6 on (with tablets, 2025.1), and a restored node is repaired before clients read"
        }
        _ => "a replaced, restored or emptied node serves no read until it is repaired",
    };
    let timestamps = match choice.word(&TIMESTAMPS) {
        "client" => "all clients take their timestamps from one clock, which never repeats one",
        _ => "writes to a key are a millisecond apart, so that their timestamps do not tie",
    };
    let mut all = Vec::from_iter(
        has_plain_writes
            .then_some(Assumption::new("timestamps", timestamps).or_else(Condition::Eventual)),
    );
    if choice.n() > 1 {
        all.push(Assumption::new(Assumption::DISKS, disks).or_else(Condition::WrittenValues));
        let is_alone = choice.replicas.centres().iter().any(|(_, count)| *count == 1);
        let remote = "the only replica of a data centre is replaced from another one, as from version 6.0 on; earlier ones lose its data";
        all.extend(
            (rules.replacement == Replacement::DataCentre && is_alone)
                .then_some(Assumption::new("replacement", remote)),
        );
        all.extend(repair.map(|text| Assumption::new("repair", text)));
    }
    all
}

pub(super) fn warning(choice: &DatabaseSettings<'_>) -> Option<String> {
    let away = match grace(choice)? {
        _ if choice.n() == 1 => return None,
        0 => "misses a delete".to_owned(),
        grace if grace < hint_window(choice) => {
            format!("is away for more than {}", in_words(grace))
        }
        _ => return None,
    };
    let (setting, value) = cause_of_grace(choice);
    Some(format!("with {setting}={value}, deleted data comes back if a replica {away}"))
}

/// The safe steps for the events of a cluster's life.
pub(super) fn steps(choice: &DatabaseSettings<'_>) -> Vec<String> {
    if choice.n() == 1 {
        return Vec::new();
    }
    let (rules, grace) = (rules(choice), grace(choice));
    // A hint also expires with the tombstones.
    let hints = hint_window(choice).min(grace.unwrap_or(u64::MAX));
    let replace = match rules.replacement {
        Replacement::DataCentre if choice.replicas.centres().len() < 2 => {
            "To replace a node, keep repair-based node operations on. The new node then gets the writes of all other replicas."
        }
        Replacement::DataCentre => {
            "To replace a node: stop it, run a full repair among the other replicas, and only then start its replacement. The new node only asks its own data centre."
        }
        _ => {
            "To replace a node: stop it, run a full repair among the other replicas, and only then start its replacement. The new node copies each key from a single peer."
        }
    };
    let deadline = grace.map(|grace| {
        format!(
            " That repair must end within {} of the start of the last repair before the backup.",
            in_words(grace)
        )
    });
    let repaired = rules.after_repair.map(|_| " No repair of all replicas may have ended since the backup, as that lets tombstones go (tombstone_gc).");
    let limits = deadline.unwrap_or_default() + repaired.unwrap_or_default();
    let otherwise = if limits.is_empty() { "" } else { " Otherwise replace the node." };
    let mut steps = vec![
        replace.to_owned(),
        format!("To restore a node: stop it, run a full repair among the other replicas, start it from the backup, and repair again.{limits}{otherwise}"),
        "Until that second repair has ended, reads must ask at least two replicas. If the node has returned before the first one, read at ALL until a repair has ended.".to_owned(),
        match hints {
            0 => "There are no hints, so repair a node after every outage.".to_owned(),
            _ => format!("Hints cover an outage of at most {} (max_hint_window, or gc_grace_seconds if that is less). Repair a node that was down for longer.", in_words(hints)),
        },
    ];
    steps.extend(grace.map(|grace| format!("That repair must end within {} of the start of the outage. Otherwise replace the node, since it has data whose tombstones are gone.", in_words(grace))));
    steps.push("After adding a node or lowering the replication factor, run `nodetool cleanup` on the other nodes. Their old data would come back if they owned it again.".to_owned());
    steps.push(
        "Let no driver retry at a lower level. `--set retries=lower` shows what that would leave."
            .to_owned(),
    );
    steps
}
