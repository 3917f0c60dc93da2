//! Notices names of locks, queues and counters outside `key`, and amounts outside the argument. Without them, all
//! objects are one, or all increments 1.

use std::collections::BTreeMap;

use super::fields::is_among;
use super::{Gap, quoted};
use crate::datum::{Datum, brief};
use crate::event::{Event, EventKind, Process};
use crate::plain::Entry;

/// What people call the field with the name of an object, in lower case and without separators. It may also name
/// something else, such as a client, so it only puts a violation in doubt.
const OBJECT_NAMES: [&str; 15] = [
    "name",
    "lock",
    "lockname",
    "lockid",
    "mutex",
    "resource",
    "resourcename",
    "resourceid",
    "queue",
    "queuename",
    "queueid",
    "topic",
    "counter",
    "countername",
    "counterid",
];
const AMOUNT_NAMES: [&str; 7] =
    ["amount", "delta", "by", "incrby", "decrby", "incrementby", "decrementby"];

/// The events so far.
#[derive(Debug, Clone, Default)]
pub(super) struct Objects {
    has_key: bool,
    /// The fields that are named like an object.
    fields: Vec<(Box<str>, Contents)>,
    /// By process, the argument of its open acquire.
    open: BTreeMap<u32, Datum>,
    /// The values of the acquires that did not fail, and whether one is not the number of its process.
    locks: Contents,
    has_other_than_owner: bool,
    /// Whether an increment has an argument, and the first field that has an amount other than 1.
    has_amount: bool,
    amount: Option<Box<str>>,
}

/// The first content of a field, and the first other one.
#[derive(Debug, Clone, Default)]
struct Contents(Option<Datum>, Option<Datum>);

impl Contents {
    fn add(&mut self, content: &Datum) {
        if self.0.get_or_insert_with(|| content.clone()) != content {
            self.1.get_or_insert_with(|| content.clone());
        }
    }
}

impl Objects {
    /// Processes the next event.
    #[inline]
    pub(super) fn see(&mut self, entry: &Entry) {
        match entry {
            Entry::Whole(event) => self.look(event),
            Entry::Plain(event) => self.has_key |= event.key.integer().is_some(),
            Entry::Transaction(_) => self.has_key = true,
        }
    }

    fn look(&mut self, event: &Event) {
        let Process::Client(process) = event.process else { return };
        if matches!(&*event.f, "increment" | "decrement") {
            self.see_increment(event);
        }
        // Transactions have their keys in their steps.
        self.has_key |= event.key.is_some() || event.f == "txn";
        if self.has_key {
            return;
        }
        if event.f == "acquire" {
            self.see_acquire(process, event);
        }
        for (name, content) in &event.extra {
            if *content == Datum::Nil || !is_among(name, &OBJECT_NAMES) {
                continue;
            }
            if let Some((_, contents)) = self.fields.iter_mut().find(|(other, _)| other == name) {
                contents.add(content);
            } else if self.fields.len() < OBJECT_NAMES.len() {
                self.fields.push((name.clone(), Contents(Some(content.clone()), None)));
            }
        }
    }

    fn see_increment(&mut self, event: &Event) {
        self.has_amount |= event.kind == EventKind::Invoke && event.value != Datum::Nil;
        if self.amount.is_none() {
            let found = event.extra.iter().find(|(name, content)| {
                matches!(content, Datum::Int(amount) if *amount != 1)
                    && is_among(name, &AMOUNT_NAMES)
            });
            self.amount = found.map(|(name, _)| name.clone());
        }
    }

    fn see_acquire(&mut self, process: u32, event: &Event) {
        if event.kind == EventKind::Invoke {
            self.open.insert(process, event.value.clone());
            return;
        }
        let argument = self.open.remove(&process).filter(|argument| *argument != Datum::Nil);
        let value = argument.as_ref().unwrap_or(&event.value);
        if event.kind != EventKind::Fail && !matches!(value, Datum::Nil | Datum::Bool(_)) {
            self.has_other_than_owner |= *value != Datum::Int(process.into());
            self.locks.add(value);
        }
    }

    /// An amount that was ignored. That can hide a violation, or cause one.
    pub(super) fn gap(&self) -> Option<Gap> {
        let field = self.amount.as_ref().filter(|_| !self.has_amount)?;
        // In `value`, the amount would be read as the new count.
        Some(Gap::Misread(format!(
            "increments and decrements have no value and count as 1, but the field `{}` was ignored: if it has the \
             amount, use --field {}, and otherwise --field {}",
            brief(field),
            quoted(&format!("argument={field}")),
            quoted(&format!("ignore={field}"))
        )))
    }

    /// A field that may tell objects apart.
    pub(super) fn doubt(&self) -> Option<Gap> {
        self.fields.iter().find_map(|(field, contents)| self.as_key(field, contents))
    }

    /// The values of acquires, if they may tell locks apart.
    pub(super) fn doubt_by_values(&self) -> Option<Gap> {
        self.as_key("value", &self.locks).filter(|_| self.has_other_than_owner)
    }

    fn as_key(&self, field: &str, contents: &Contents) -> Option<Gap> {
        let (false, Contents(Some(one), Some(other))) = (self.has_key, contents) else {
            return None;
        };
        Some(Gap::Misread(format!(
            "without a key, all operations count as those of one object, but the field `{}` has both {} and {}: if \
             these name different objects, use --field {}, and otherwise --field {}",
            brief(field),
            one.brief(),
            other.brief(),
            quoted(&format!("key={field}")),
            quoted(&format!("ignore={field}"))
        )))
    }
}
