//! Notices keys and values in fields whose names say nothing, such as `account`, by how their contents behave.

use std::collections::{BTreeMap, BTreeSet};

use super::Gap;
use super::fields::is_among;
use crate::datum::Datum;
use crate::event::{Event, EventKind, Process};
use crate::plain::Entry;

/// The number of events that are looked at.
const SAMPLE: usize = 2000;

/// Parts of the names of fields that say where an operation ran. In a split brain, these behave like keys.
const LOCATIONS: [&str; 16] = [
    "node", "host", "server", "replica", "client", "thread", "worker", "session", "region", "zone",
    "site", "peer", "member", "leader", "endpoint", "addr",
];
/// Other fields that harnesses add.
const HARMLESS: [&str; 14] = [
    "dc",
    "datacenter",
    "datacentre",
    "coordinator",
    "instance",
    "pod",
    "port",
    "url",
    "error",
    "version",
    "term",
    "epoch",
    "phase",
    "level",
];

/// Whether the name of a field says that it is neither a key nor a result.
pub(super) fn is_harmless(name: &str) -> bool {
    let lower = name.to_lowercase();
    LOCATIONS.iter().any(|part| lower.contains(part)) || is_among(name, &HARMLESS)
}

/// The first reads and writes of registers that have unknown fields.
#[derive(Debug, Clone, Default)]
pub(super) struct Unlisted {
    seen: usize,
    has_key: bool,
    has_read_value: bool,
    events: Vec<Event>,
}

impl Unlisted {
    /// Processes the next event.
    #[inline]
    pub(super) fn see(&mut self, entry: &Entry) {
        if self.seen < SAMPLE {
            self.seen += 1;
            self.look(&entry.whole());
        }
    }

    fn look(&mut self, event: &Event) {
        if event.process != Process::Nemesis && matches!(&*event.f, "read" | "write" | "cas") {
            self.has_key |= event.key.is_some();
            self.has_read_value |= is_read(event) && event.value != Datum::Nil;
            self.events.push(event.clone());
        }
    }

    pub(super) fn gap(&self) -> Option<Gap> {
        let names = self.events.iter().flat_map(|event| &event.extra).map(|(name, _)| &**name);
        let names: BTreeSet<&str> = names.collect();
        let mut names = names.into_iter().filter(|name| !is_harmless(name));
        names.find_map(|name| {
            let expected = if !self.has_read_value && self.has_results(name) {
                "value"
            } else if !self.has_key && self.has_keys(name) {
                "key"
            } else {
                return None;
            };
            Some(Gap::IgnoredField { found: name.to_owned(), expected: expected.to_owned() })
        })
    }

    /// Whether this field of reads, but not of their invocations, has nothing but values that were written.
    fn has_results(&self, name: &str) -> bool {
        let written: BTreeSet<&Datum> = self.events.iter().filter_map(written).collect();
        let of = |event: &Event| event.extra(name).is_some_and(|value| *value != Datum::Nil);
        let is_argument =
            |event: &Event| event.kind == EventKind::Invoke && event.f == "read" && of(event);
        let reads = self.events.iter().filter(|event| is_read(event) && of(event));
        let mut found = reads.filter_map(|event| event.extra(name)).peekable();
        found.peek().is_some()
            && found.all(|value| written.contains(value))
            && !self.events.iter().any(is_argument)
    }

    /// Whether this field divides the operations as keys do: every invocation has it, some share its content and some
    /// do not, a read returns what was written with the same content, and no read returns what was only written with
    /// another.
    fn has_keys(&self, name: &str) -> bool {
        let mut writes: BTreeMap<&Datum, BTreeSet<&Datum>> = BTreeMap::new();
        let (mut open, mut reads) = (BTreeMap::new(), Vec::new());
        for event in &self.events {
            let Process::Client(process) = event.process else { continue };
            if event.kind == EventKind::Invoke {
                let Some(key) = event.extra(name) else { return false };
                open.insert(process, key);
                writes.entry(key).or_default().extend(written(event));
            } else if is_read(event) {
                reads.extend(open.get(&process).map(|key| (*key, &event.value)));
            }
        }
        let is_own = |(key, value): &(&Datum, &Datum)| writes[key].contains(value);
        let is_foreign = |read: &(&Datum, &Datum)| {
            !is_own(read) && writes.values().any(|values| values.contains(read.1))
        };
        writes.len() > 1 && reads.iter().any(is_own) && !reads.iter().any(is_foreign)
    }
}

fn is_read(event: &Event) -> bool {
    event.kind == EventKind::Ok && event.f == "read"
}

/// The value that an invocation writes.
fn written(event: &Event) -> Option<&Datum> {
    match (event.kind, &*event.f) {
        (EventKind::Invoke, "write") => Some(&event.value),
        (EventKind::Invoke, "cas") => event.value.as_pair().map(|(_, new)| new),
        _ => None,
    }
}
