//! What the name of an ignored field suggests. Fields of other names are judged by the reads alone.

use crate::failure::{has_word, is_for_errors};
use crate::gap::fields::is_among;
use crate::gap::{COARSE_CLOCK, NO_ANSWER, STATED, unlisted};
use crate::vocabulary::DELETE_RETURNED_FALSE;

/// Words for measurements, retries, and what a store derives from a value.
const MEASUREMENTS: [&str; 24] = [
    "latency",
    "duration",
    "elapsed",
    "took",
    "rtt",
    "time",
    "timestamp",
    "ts",
    "ms",
    "us",
    "ns",
    "attempt",
    "attempts",
    "retry",
    "retries",
    "retried",
    "cached",
    "size",
    "bytes",
    "length",
    "len",
    "etag",
    "revision",
    "checksum",
];
/// Fields that Quorate itself reads or adds.
const OWN: [&str; 7] = [
    "overlaps",
    COARSE_CLOCK,
    DELETE_RETURNED_FALSE,
    NO_ANSWER,
    STATED,
    "final?",
    "seek-to-beginning?",
];
const KEY_PARTS: [&str; 16] = [
    "table",
    "tablename",
    "field",
    "hashfield",
    "column",
    "family",
    "qualifier",
    "attribute",
    "bucket",
    "namespace",
    "collection",
    "keyspace",
    "tenant",
    "subkey",
    "sortkey",
    "rangekey",
];
/// Words for a field that is true, or counts rows, if a write took effect.
const EFFECTS: [&str; 22] = [
    "completed",
    "complete",
    "finished",
    "done",
    "applied",
    "swapped",
    "succeeded",
    "success",
    "successful",
    "ok",
    "stored",
    "written",
    "committed",
    "acquired",
    "accepted",
    "acked",
    "acknowledged",
    "matched",
    "affected",
    "rowcount",
    "updated",
    "result",
];
/// Words for a write that did not take effect.
const REJECTIONS: [&str; 7] =
    ["conflict", "rejected", "aborted", "mismatch", "refused", "fail", "failed"];
const CONDITIONS: [&str; 9] =
    ["nx", "xx", "if", "unless", "condition", "cond", "expected", "expect", "precondition"];
const EXPIRIES: [&str; 8] =
    ["ttl", "expire", "expires", "expiry", "expiration", "exptime", "ex", "px"];
/// Words for a field that is true if a read found its key.
const FOUND: [&str; 6] = ["found", "hit", "exists", "present", "miss", "missing"];

pub(super) fn is_own(name: &str) -> bool {
    OWN.contains(&name)
}

pub(super) fn is_harmless(name: &str) -> bool {
    let is_known = is_own(name) || unlisted::is_harmless(name) || is_for_errors(name);
    !is_expiry(name) && (is_known || has_word(name, &MEASUREMENTS))
}

pub(super) fn is_key_part(name: &str) -> bool {
    is_among(name, &KEY_PARTS)
}

pub(super) fn is_effect(name: &str) -> bool {
    has_word(name, &EFFECTS)
}

pub(super) fn is_rejection(text: &str) -> bool {
    has_word(text, &REJECTIONS)
}

pub(super) fn is_condition(name: &str) -> bool {
    has_word(name, &CONDITIONS)
}

pub(super) fn is_expiry(name: &str) -> bool {
    has_word(name, &EXPIRIES)
}

pub(super) fn is_found(name: &str) -> bool {
    has_word(name, &FOUND)
}
