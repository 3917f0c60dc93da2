//! The deadlines of Cassandra and Scylla: when tombstones and hints expire, and what an operator has to do before that.

use crate::compat::interned;
use crate::databases::settings::behaviour::{Meaning, word};
use crate::databases::settings::{Assumption, DatabaseSetting, DatabaseSettings, Value};
use crate::model::protocol::promise::Condition;
use crate::support::wording::counted;

pub(super) const GC_GRACE: DatabaseSetting = DatabaseSetting::word(
    "gc_grace_seconds",
    "gc_grace_seconds=",
    "how long the tombstone of a delete is kept",
    &["864000"],
    |_| Value::Word("864000"),
);

pub(super) const HINT_WINDOW: DatabaseSetting = DatabaseSetting::word(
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
    "whose clock orders writes: each coordinator's, or one for all clients; with `seconds`, writes tie",
    &["server", "client"],
    |_| Value::Word("server"),
);

const UNITS: [(&str, &str, u64); 5] = [
    ("d", "day", 86_400_000),
    ("h", "hour", 3_600_000),
    ("m", "minute", 60_000),
    ("s", "second", 1000),
    ("ms", "millisecond", 1),
];

/// The milliseconds of a duration as `cassandra.yaml` has it. The older settings are bare numbers of them.
pub(super) fn milliseconds(text: &str) -> Option<u64> {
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

/// In milliseconds.
pub(super) fn grace(choice: &DatabaseSettings<'_>) -> u64 {
    choice.word(&GC_GRACE).parse::<u64>().unwrap_or_default() * 1000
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
    let unless = if is_scylla(choice) { ", unless tombstone_gc is `repair`" } else { "" };
    let repair = match grace(choice) {
        0 => "nothing is deleted, since gc_grace_seconds is 0".to_owned(),
        grace => format!(
            "a full repair ends within {} (gc_grace_seconds) of each delete",
            in_words(grace)
        ),
    };
    let repair = interned::text(&format!("{repair}{unless}; otherwise deleted data can come back"));
    let disks = if is_scylla(choice) {
        "a node that loses its disk is replaced by a repair, as from version 4.6 on, and a restored node is repaired before clients read"
    } else {
        "a replaced, restored or emptied node serves no read until it is repaired"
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
        all.extend([
            Assumption::new(Assumption::DISKS, disks).or_else(Condition::WrittenValues),
            Assumption::new("repair", repair),
        ]);
    }
    all
}

pub(super) fn warning(choice: &DatabaseSettings<'_>) -> Option<String> {
    let away = match grace(choice) {
        _ if choice.n() == 1 => return None,
        0 => "misses a delete".to_owned(),
        grace if grace < hint_window(choice) => {
            format!("is away for more than {}", in_words(grace))
        }
        _ => return None,
    };
    Some(format!(
        "with gc_grace_seconds={}, deleted data comes back if a replica {away}",
        choice.word(&GC_GRACE)
    ))
}

/// The safe steps for the events of a cluster's life.
pub(super) fn steps(choice: &DatabaseSettings<'_>) -> Vec<String> {
    if choice.n() == 1 {
        return Vec::new();
    }
    // A hint also expires with the tombstones.
    let (hints, grace) = (hint_window(choice).min(grace(choice)), in_words(grace(choice)));
    let replace = if is_scylla(choice) {
        "To replace a node, keep repair-based node operations on. The new node then gets the writes of all replicas."
    } else {
        "To replace a node: stop it, run a full repair among the other replicas, and only then start its replacement. The new node copies each key from a single peer."
    };
    vec![
        replace.to_owned(),
        format!("To restore a node: stop it, run a full repair among the other replicas, start it from the backup, and repair again. That repair must end within {grace} of the start of the last repair before the backup. Otherwise replace the node."),
        "While that node is catching up, reads must ask at least two replicas. If it has returned before the repair, read at ALL until a repair has ended.".to_owned(),
        match hints {
            0 => "There are no hints, so repair a node after every outage.".to_owned(),
            _ => format!("Hints cover an outage of at most {} (max_hint_window, or gc_grace_seconds if that is less). Repair a node that was down for longer.", in_words(hints)),
        },
        format!("Replace a node that was down for more than {grace}, since it has data whose tombstones are gone."),
    ]
}
