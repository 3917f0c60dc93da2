//! Notices ignored fields that may change what an operation means: its outcome, a condition, or a part of its key.
//!
//! Names are only a hint. Mostly the reads decide: nobody reads what a rejected write wrote, and nobody reads what was
//! written under another key. A field such as a node or a latency is soon contradicted by a read.

mod field;
mod names;

use std::fmt;

use rustc_hash::FxHashMap;

use super::{Gap, Role, Step, quoted};
use crate::datum::{Datum, brief};
use crate::event::{Event, EventKind, Process};
use crate::failure::{is_error, is_for_errors};
use crate::plain::Entry;
use field::Field;

/// The number of fields that are looked at.
const FIELDS_MAX: usize = 32;
/// The operations of a key are compared in groups of so many.
const GROUP: usize = 96;
/// So many writes of a group stay, since the reads of the next one may return their values.
const CARRIED: usize = 32;

/// The ignored fields so far, and the recent operations of each key from the first such field on.
#[derive(Debug, Clone, Default)]
pub(super) struct Ignored {
    position: u64,
    fields: Vec<Field>,
    /// Names that were found to be harmless.
    harmless: Vec<Box<str>>,
    open: FxHashMap<u32, (u64, Op)>,
    keys: FxHashMap<u64, Vec<Op>>,
    totals: Totals,
}

/// The numbers of successful operations.
#[derive(Debug, Clone, Copy, Default)]
struct Totals {
    /// Reads that returned a value, writes, and compare-and-sets.
    reads: u64,
    writes: u64,
    cas: u64,
    /// Whether something was written before operations were kept.
    has_earlier_writes: bool,
}

/// An operation that did not fail.
#[derive(Debug, Clone)]
struct Op {
    role: Role,
    value: Option<u64>,
    /// Whether it is a read of null, 0 or the empty string, which a client may return when it has no value.
    is_blank: bool,
    line: u64,
    /// The positions of its events. An unknown outcome has no return.
    call: u64,
    ret: Option<u64>,
    /// The hashes of its contents, by the index of the field.
    contents: Vec<(usize, u64)>,
    /// Whether it was counted with an earlier group.
    is_carried: bool,
}

impl Op {
    fn is_write(&self) -> bool {
        matches!(self.role, Role::Write | Role::Cas)
    }

    fn precedes(&self, other: &Self) -> bool {
        self.ret.is_some_and(|ret| ret < other.call)
    }

    fn content(&self, field: usize) -> Option<u64> {
        self.contents.iter().rev().find(|(of, _)| *of == field).map(|(_, content)| *content)
    }
}

impl Ignored {
    /// Processes the next event.
    #[inline]
    pub(super) fn see(&mut self, entry: &Entry) {
        match entry {
            Entry::Plain(event) if self.fields.is_empty() => {
                if event.kind == EventKind::Ok {
                    let is_blank = matches!(event.value.integer(), None | Some(0));
                    self.totals.count(Role::of(event.function), is_blank);
                }
            }
            Entry::Transaction(_) => {}
            _ => self.look(entry),
        }
    }

    fn look(&mut self, entry: &Entry) {
        let event = &*entry.whole();
        if event.process == Process::Nemesis {
            return;
        }
        let role = Role::named(&event.f);
        let is_blank = role == Role::Read
            && (matches!(event.value, Datum::Nil | Datum::Int(0))
                || event.value.as_name() == Some(""));
        let contents = self.contents(event, role, is_blank);
        if event.kind == EventKind::Ok {
            self.totals.count(role, is_blank);
        }
        if self.fields.is_empty() {
            return;
        }
        let Some(step) = Step::of(entry) else { return };
        self.position += 1;
        let (line, value, call) = (event.line, step.value, self.position);
        let now = Op { role, value, is_blank, line, call, ret: None, contents, is_carried: false };
        if step.kind == EventKind::Invoke {
            self.open.insert(step.process, (step.key, now));
            return;
        }
        // Without an invocation, the operation began before the first ignored field.
        let (key, mut op) = self
            .open
            .remove(&step.process)
            .unwrap_or_else(|| (step.key, Op { call: 0, ..now.clone() }));
        if step.kind == EventKind::Fail || step.kind == EventKind::Info && !op.is_write() {
            return;
        }
        op.contents.extend(now.contents);
        (op.line, op.ret) = (line, (step.kind == EventKind::Ok).then_some(self.position));
        if role == Role::Read {
            (op.value, op.is_blank) = (value, is_blank);
        }
        let ops = self.keys.entry(key).or_default();
        ops.push(op);
        if ops.len() >= GROUP {
            compare(&mut self.fields, ops, self.totals);
            ops.retain(Op::is_write);
            ops.drain(..ops.len().saturating_sub(CARRIED));
            for op in ops.iter_mut() {
                op.is_carried = true;
            }
        }
    }

    /// Shows each field its content in an event. Returns the hashes.
    fn contents(&mut self, event: &Event, role: Role, is_blank: bool) -> Vec<(usize, u64)> {
        let mut contents = Vec::new();
        if event.kind == EventKind::Fail {
            return contents;
        }
        for (name, datum) in event.extra.iter().filter(|(name, it)| !is_origin(event, name, it)) {
            let known = self.fields.iter().position(|field| field.name == *name);
            let is_error = || event.kind == EventKind::Ok && is_error(name, datum);
            let index = match known {
                Some(index) => index,
                None if self.fields.len() >= FIELDS_MAX => continue,
                None if (self.harmless.contains(name) || self.is_harmless(name)) && !is_error() => {
                    continue;
                }
                None => {
                    if self.fields.is_empty() {
                        self.totals.has_earlier_writes = self.totals.writes + self.totals.cas > 0;
                    }
                    self.fields.push(Field::new(name));
                    self.fields.len() - 1
                }
            };
            contents.push((index, self.fields[index].see(event, role, is_blank, datum)));
        }
        contents
    }

    fn is_harmless(&mut self, name: &str) -> bool {
        let is_harmless = names::is_harmless(name);
        if is_harmless && self.harmless.len() < FIELDS_MAX {
            self.harmless.push(name.into());
        }
        is_harmless
    }

    /// The names of the fields, for a message. Errors are left out, since they are read.
    pub(super) fn names(&self, used: Option<&str>) -> Vec<String> {
        let all = self.fields.iter().map(|field| &field.name).chain(&self.harmless);
        let all = all
            .filter(|name| !names::is_own(name) && !is_for_errors(name) && Some(&name[..]) != used);
        all.map(|name| format!("`{}`", brief(name))).collect()
    }

    /// A field that puts any verdict in doubt, and one that only puts a violation in doubt.
    pub(super) fn findings(&self) -> (Option<Gap>, Option<Gap>) {
        let mut fields = self.fields.clone();
        let mut keys: Vec<_> = self.keys.iter().collect();
        keys.sort_unstable_by_key(|(key, _)| **key);
        for (_, ops) in keys {
            compare(&mut fields, ops, self.totals);
        }
        let first = |find: fn(&Field, Totals) -> Option<Gap>| {
            fields.iter().find_map(|field| find(field, self.totals))
        };
        // A key part comes before an outcome: without it, writes to other keys seem to have no effect.
        let doubts = [Field::expiry, Field::key_part, Field::outcome, Field::condition];
        let doubt = doubts.into_iter().find_map(first);
        (first(Field::gap).map(|gap| doubt.clone().unwrap_or(gap)), doubt)
    }
}

impl Totals {
    #[inline]
    fn count(&mut self, role: Role, is_blank: bool) {
        match role {
            Role::Read => self.reads += u64::from(!is_blank),
            Role::Write => self.writes += 1,
            Role::Cas => self.cas += 1,
            Role::Other => {}
        }
    }
}

/// Whether a field is the wall-clock time that Quorate puts on the first event of a real run. Only one operation has
/// it, so it would look like an outcome. In other histories, a field of this name may have any meaning.
fn is_origin(event: &Event, name: &str, datum: &Datum) -> bool {
    let is_utc = |text: &str| text.contains(':') && text.ends_with('Z');
    name == "origin" && event.index == Some(0) && datum.as_name().is_some_and(is_utc)
}

/// Shows each field what the reads of one key returned.
fn compare(fields: &mut [Field], ops: &[Op], totals: Totals) {
    let writes: Vec<&Op> = ops.iter().filter(|op| op.is_write()).collect();
    let mut fields: Vec<_> = fields.iter_mut().enumerate().filter(|(_, it)| it.is_open()).collect();
    for (index, field) in &mut fields {
        field.count(*index, ops);
    }
    for read in ops.iter().filter(|op| op.role == Role::Read) {
        let is_source = |write: &&Op| write.value == read.value && !read.precedes(write);
        let sources: Vec<&Op> = writes.iter().copied().filter(is_source).collect();
        let read = Read { op: read, writes: &writes, sources: &sources };
        for (index, field) in &mut fields {
            field.weigh_as_key(*index, &read);
            field.weigh_as_outcome(*index, &read, totals);
        }
    }
}

/// A read, the writes of its key, and those of them whose value it returned.
struct Read<'a> {
    op: &'a Op,
    writes: &'a [&'a Op],
    sources: &'a [&'a Op],
}

impl Read<'_> {
    /// Whether one of the writes that `count` wrote the value, and no other such write had replaced it.
    fn is_explained(&self, counts: impl Fn(&Op) -> bool) -> bool {
        self.sources.iter().filter(|source| counts(source)).any(|source| {
            let replaces =
                |write: &&Op| source.precedes(write) && write.precedes(self.op) && counts(write);
            !self.writes.iter().any(replaces)
        })
    }
}

pub(super) fn describe_outcome(
    f: &mut fmt::Formatter<'_>,
    line: u64,
    function: &str,
    field: &str,
    content: &str,
) -> fmt::Result {
    let found = match content {
        "" => format!("it lacks the field `{}`", brief(field)),
        _ => format!("its field `{}` is `{}`", brief(field), brief(content)),
    };
    let mark = format!("{field}={content}");
    let (option, meaning, mark) = match Role::named(function) {
        Role::Read => ("--not-found", "found no key", quoted(&mark)),
        _ => ("--rejected", "had no effect", quoted(&format!("{function}:{mark}"))),
    };
    write!(
        f,
        "the {function} in line {line} counts as ok, but {found}: use {option} {mark} if it {meaning}, --no-answer \
         {mark} if its outcome is unknown, or else --field {}",
        quoted(&format!("ignore={field}"))
    )
}

pub(super) fn describe_condition(f: &mut fmt::Formatter<'_>, field: &str) -> fmt::Result {
    write!(
        f,
        "the field `{}` was ignored, but may make a write conditional: record such a write as a cas with its outcome, \
         or use --field {} if each one took effect",
        brief(field),
        quoted(&format!("ignore={field}"))
    )
}

pub(super) fn describe_key_part(f: &mut fmt::Formatter<'_>, field: &str) -> fmt::Result {
    write!(
        f,
        "the field `{}` was ignored, but may be a part of the key: if it is, use --field {}; if it tells an outcome, \
         --no-answer or --not-found with {}; and otherwise --field {}",
        brief(field),
        quoted(&format!("key=key+{field}")),
        quoted(&format!("{field}=CONTENT")),
        quoted(&format!("ignore={field}"))
    )
}
