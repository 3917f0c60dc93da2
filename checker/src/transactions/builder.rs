//! Reads the events of transactions.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use rustc_hash::FxHashMap;

use super::history::{Act, Kind, Step, Transaction, TransactionHistory};
use super::objects::name_in_object;
use super::predicate::{Predicate, PredicateRead, VersionSets};
use crate::call::{Call, Outcome};
use crate::datum::{Datum, brief};
use crate::error::ReadError;
use crate::event::{Event, EventKind, PROCESS_MAX, Process};
use crate::model::{HistoryOptions, KeyOrder};
use crate::pair::Pairing;
use crate::plain::{Entry, PlainStep};
use crate::value::{EXPECTED_VALUE, Scalar, Value, ValueId};

/// The key of a predicate read, until it is replaced by reads of single keys.
const ALL_KEYS: u32 = u32::MAX;
/// Maximum number of keys listed in an error message.
const KEYS_SHOWN: usize = 5;
/// Maximum number of open transactions of one process.
const OVERLAPPING_MAX: usize = 16;

/// Builds a [`TransactionHistory`] from a sequence of events.
pub(crate) struct TransactionBuilder {
    kind: Kind,
    history: TransactionHistory,
    /// The open transactions; `None` for an `init`.
    open: Pairing<Option<usize>>,
    /// For each process with several open transactions, the numbers that stand in for it.
    aliases: FxHashMap<u32, Vec<u32>>,
    /// The values in the events of an `init`, and whether it has succeeded.
    init: Option<(BTreeMap<Value, Value>, bool)>,
    /// The initial value of every register, if one is given for all.
    value_of_all: Option<Value>,
    allows_internal: bool,
    /// The field that has the timestamp of a transaction, if there is one.
    version_order: Option<String>,
    /// By key and timestamp, the transaction that wrote this version, and its line.
    stamped: FxHashMap<(u32, i64), (u32, u64)>,
}

impl Kind {
    fn expected(self) -> &'static str {
        match self {
            Self::Lists => "a list of [\"append\", key, element] and [\"r\", key, list]",
            Self::Registers => "a list of [\"w\", key, value] and [\"r\", key, value]",
        }
    }
}

impl TransactionBuilder {
    pub(crate) fn new(kind: Kind, has_real_time: bool, options: &HistoryOptions) -> Self {
        let mut history = TransactionHistory {
            has_real_time,
            key_order: options.key_order,
            ..TransactionHistory::default()
        };
        if !has_real_time && history.key_order == Some(KeyOrder::Linearizable) {
            history.key_order = Some(KeyOrder::Sequential);
            history.incomplete =
                Some("without invocations, keys cannot be shown to be linearizable".to_owned());
        }
        Self {
            kind,
            history,
            open: Pairing::default(),
            aliases: FxHashMap::default(),
            init: None,
            value_of_all: options.value_of_all().filter(|value| *value != Value::Nil),
            allows_internal: options.allow_internal_anomalies,
            version_order: options.version_order.clone(),
            stamped: FxHashMap::default(),
        }
    }

    /// Adds the next event. Nemesis events only count as positions.
    pub(crate) fn push(&mut self, entry: &Entry) -> Result<(), ReadError> {
        let mut event = match entry {
            Entry::Transaction(plain) => Cow::Owned(plain.without_steps()),
            _ => entry.whole(),
        };
        if event.process != Process::Nemesis {
            self.history.objects.enter(event.line, event.key.as_ref())?;
        }
        if let Some(alias) = self.alias(entry)? {
            event.to_mut().process = Process::Client(alias);
        }
        let Self { kind, history, open, init, .. } = self;
        let begin = |call: Call| {
            let wrong =
                |problem: &str, expected| Err(ReadError::field(event.line, "f", problem, expected));
            let expected = "one `init` that succeeds before all transactions";
            match &*event.f {
                "txn" if history.has_real_time && matches!(init, Some((_, false))) => {
                    return wrong("`txn`, but `init` has not succeeded", expected);
                }
                "txn" => {}
                "init" if *kind == Kind::Registers => {
                    if init.is_some() || !history.transactions.is_empty() {
                        return wrong("`init` is not the first operation", expected);
                    }
                    *init = Some((initial_values(&event)?, false));
                    return Ok(None);
                }
                other => return wrong(&format!("unknown function `{}`", brief(other)), "txn"),
            }
            let from = history.steps.len() as u32;
            history.objects.invoke(history.transactions.len());
            history.add_steps(*kind, entry, None)?;
            let steps = (from, history.steps.len() as u32);
            history.transactions.push(call.with(Transaction { outcome: Outcome::Info, steps }));
            Ok(Some(history.transactions.len() - 1))
        };
        let Some((number, outcome)) = open.push(&event, begin)? else { return Ok(()) };
        let Some(number) = number else {
            if outcome != Outcome::Ok {
                return Err(ReadError::field(event.line, "type", "`init` has not succeeded", "ok"));
            }
            let (values, is_done) = init.get_or_insert_default();
            values.extend(initial_values(&event)?);
            *is_done = true;
            return Ok(());
        };
        history.objects.complete(number, event.line)?;
        if outcome == Outcome::Ok {
            let from = history.steps.len();
            history.add_steps(*kind, entry, Some(number as u32))?;
            history.replace_steps(number, from, entry)?;
        }
        let transaction = &mut history.transactions[number];
        transaction.op.outcome = outcome;
        transaction.complete(outcome, open.position, event.time);
        if outcome == Outcome::Ok { self.add_timestamp(number as u32, entry) } else { Ok(()) }
    }

    /// The process that stands in for that of an event if it has several open transactions, as in histories written by
    /// hand. Their steps tell them apart, but their session is unknown.
    fn alias(&mut self, entry: &Entry) -> Result<Option<u32>, ReadError> {
        let Self { kind, history, open, aliases, .. } = self;
        let Process::Client(process) = entry.process() else { return Ok(None) };
        if entry.kind() == EventKind::Invoke {
            if open.find(process).is_none()
                || aliases.get(&process).map_or(0, Vec::len) >= OVERLAPPING_MAX
            {
                return Ok(None);
            }
            history.incomplete.get_or_insert_with(|| {
                format!("process {process} has several open transactions in line {}, so its order is unknown", entry.line())
            });
            let alias = (PROCESS_MAX + 1).saturating_add(open.position);
            aliases.entry(process).or_default().push(alias);
            return Ok(Some(alias));
        }
        let Some(aliases) = aliases.get_mut(&process).filter(|aliases| !aliases.is_empty()) else {
            return Ok(None);
        };
        let from = history.steps.len();
        history.add_steps(*kind, entry, None)?;
        let steps = history.steps.split_off(from);
        let fits = |alias: &u32| matches!(open.find(*alias), Some(Some(number)) if history.steps(*number as u32) == steps);
        let fitting: Vec<u32> = aliases.iter().copied().chain([process]).filter(fits).collect();
        let [alias] = fitting[..] else {
            let problem = format!(
                "cannot tell which of the open transactions of process {process} this completes"
            );
            return Err(ReadError::field(
                entry.line(),
                "process",
                problem,
                "one open operation per process",
            ));
        };
        aliases.retain(|other| *other != alias);
        Ok(Some(alias))
    }

    /// Records the timestamp of a committed transaction, if it writes and the store exposes its version order.
    fn add_timestamp(&mut self, number: u32, entry: &Entry) -> Result<(), ReadError> {
        let Some(field) = &self.version_order else { return Ok(()) };
        let steps = self.history.steps(number).iter();
        let mut writes = steps.filter(|step| step.act.leaves().is_some()).peekable();
        if writes.peek().is_none() {
            return Ok(());
        }
        let event = entry.whole();
        let wrong = |problem: String, expected: &str| {
            Err(ReadError::new(event.line, format!("field `{field}`: {problem}"), expected))
        };
        let timestamp = match event.extra(field) {
            Some(Datum::Int(timestamp)) => *timestamp,
            other => {
                let found = other.map(|other| format!("found {}", other.brief()));
                let expected = "an integer in the `ok` of every transaction that writes, for the version order";
                return wrong(found.unwrap_or_else(|| "missing".to_owned()), expected);
            }
        };
        for Step { key, .. } in writes {
            let first = self.stamped.insert((*key, timestamp), (number, event.line));
            if let Some((_, line)) = first.filter(|(first, _)| *first != number) {
                let key = self.history.keys.get(ValueId(*key));
                let problem =
                    format!("found {timestamp} as in line {line}, and both write key {key}");
                return wrong(problem, "a different number for each version of a key");
            }
        }
        self.history.timestamps.insert(number, timestamp);
        Ok(())
    }

    /// Describes the processes that continued after a transaction of unknown outcome, if any did.
    pub(crate) fn successors(&self) -> Option<String> {
        self.open.successors()
    }

    /// Returns the history. Transactions without a completion stay open. The keys of the `initial` values are
    /// converted to those of the history, and those of an `init` are added.
    pub(crate) fn finish(
        self,
        initial: &mut Vec<(Value, Value)>,
    ) -> Result<TransactionHistory, ReadError> {
        let mut history = TransactionHistory { event_count: self.open.position, ..self.history };
        history.objects.simplify(&mut history.keys);
        if history.objects.has_several() {
            if self.init.is_some() || history.steps.iter().any(|step| step.key == ALL_KEYS) {
                let problem =
                    "transactions have different keys, and there is an `init` or a predicate read";
                return Err(ReadError::new(0, problem, "one file for each key"));
            }
            history.repeat_for_objects(initial);
        }
        if let Some(value) = self.value_of_all {
            let keys = (0..history.keys.len() as u32).map(|key| history.keys.get(ValueId(key)));
            initial.extend(
                keys.filter(|key| **key != Value::Nil).map(|key| (key.clone(), value.clone())),
            );
        }
        if let Some((values, _)) = self.init {
            if !initial.is_empty() {
                return Err(ReadError::new(
                    0,
                    "initial values are given, but the history has an `init`",
                    "only one of them",
                ));
            }
            initial.extend(values);
        } else if !initial.is_empty()
            && history.predicate_reads.is_empty()
            && !history.keys.is_empty()
        {
            let names = KeyNames::of(&history);
            if let Some((name, _)) = initial.iter().find(|(name, _)| !names.0.contains_key(name)) {
                return Err(history.unused_key(name));
            }
        }
        if !initial.is_empty() {
            let names = KeyNames::of(&history);
            for (name, _) in &mut *initial {
                *name = names.key(name).clone();
            }
        }
        if history.steps.iter().any(|step| step.key == ALL_KEYS) {
            let sets = VersionSets::new(&mut history, initial, self.allows_internal);
            history.expand_predicates(sets);
        }
        Ok(history)
    }
}

/// The keys of a history by their names in maps. In JSON these are strings, so `"7"` may stand for the integer and
/// `"x"` for the keyword.
struct KeyNames(FxHashMap<Value, Value>);

impl KeyNames {
    fn of(history: &TransactionHistory) -> Self {
        Self::new((0..history.keys.len() as u32).map(|key| history.keys.get(ValueId(key))))
    }

    fn new<'k>(keys: impl Iterator<Item = &'k Value>) -> Self {
        let mut names = FxHashMap::default();
        for key in keys {
            names.insert(key.clone(), key.clone());
            let shown =
                if let Value::Text(text) = key { text.to_string() } else { key.to_string() };
            for name in [&shown, shown.strip_prefix(':').unwrap_or(&shown)] {
                names.entry(Value::text(name)).or_insert_with(|| key.clone());
            }
        }
        Self(names)
    }

    fn key<'a>(&'a self, name: &'a Value) -> &'a Value {
        self.0.get(name).unwrap_or(name)
    }
}

/// The values in an event of an `init`, which may leave them to its other event.
fn initial_values(event: &Event) -> Result<BTreeMap<Value, Value>, ReadError> {
    if event.value == Datum::Nil {
        Ok(BTreeMap::new())
    } else {
        rows(event, &event.value).map(BTreeMap::from_iter)
    }
}

/// Parses a map from key to value.
fn rows(event: &Event, datum: &Datum) -> Result<Vec<(Value, Value)>, ReadError> {
    let row =
        |(key, value): &(Datum, Datum)| Some((Value::from_datum(key)?, Value::from_datum(value)?));
    let rows = if let Datum::Map(rows) = datum { rows.iter().map(row).collect() } else { None };
    rows.ok_or_else(|| {
        ReadError::field(
            event.line,
            "value",
            format!("found {}", datum.brief()),
            "a map from key to value",
        )
    })
}

impl TransactionHistory {
    /// Gives each object the initial values. A name that no object has stays, and is an error later.
    fn repeat_for_objects(&self, initial: &mut Vec<(Value, Value)>) {
        let keys = (0..self.keys.len() as u32).map(|key| self.keys.get(ValueId(key)));
        let named: Vec<(Value, &Value)> =
            keys.map(|key| (name_in_object(key).unwrap_or_else(|| key.clone()), key)).collect();
        let names = KeyNames::new(named.iter().map(|(name, _)| name));
        for (name, value) in std::mem::take(initial) {
            let before = initial.len();
            let alike = named.iter().filter(|(own, _)| own == names.key(&name));
            initial.extend(alike.map(|(_, key)| ((*key).clone(), value.clone())));
            if initial.len() == before {
                initial.push((name, value));
            }
        }
    }

    fn unused_key(&self, name: &Value) -> ReadError {
        let known = (0..self.keys.len() as u32).map(|key| self.keys.get(ValueId(key)).to_string());
        let shown = known.take(KEYS_SHOWN).collect::<Vec<_>>().join(", ");
        let more = if self.keys.len() > KEYS_SHOWN { ", …" } else { "" };
        let problem = format!("the initial values contain key {name}, which no transaction uses");
        ReadError::new(0, problem, shown + more)
    }

    /// Replaces predicate reads by reads of single keys.
    fn expand_predicates(&mut self, mut sets: VersionSets) {
        let (names, before) = (KeyNames::of(self), std::mem::take(&mut self.steps));
        for number in self.numbers() {
            let mut reads = self.predicate_reads.remove(&number).into_iter().flatten();
            let ((start, end), from) = (self.of(number).op.steps, self.steps.len() as u32);
            let mut own = BTreeMap::new();
            for step in &before[start as usize..end as usize] {
                if step.key != ALL_KEYS {
                    own.extend(step.act.leaves().map(|value| (step.key, value)));
                    self.steps.push(*step);
                } else if let Some(read) = reads.next() {
                    let mut returned = BTreeSet::new();
                    for (name, value) in &read.rows {
                        let key = self.keys.intern(names.key(name)).0;
                        returned.insert(key);
                        self.steps.push(Step { key, act: Act::Read(self.values.intern(value)) });
                    }
                    self.steps.extend(sets.unmatched(self, (number, &own), &read, &returned));
                }
            }
            self.transactions[number as usize].op.steps = (from, self.steps.len() as u32);
        }
        self.incomplete = self.incomplete.take().or(sets.incomplete);
    }

    /// Parses a predicate read, and keeps its result if it belongs to a `committed` transaction.
    fn predicate_read(
        &mut self,
        event: &Event,
        (text, result): (&Datum, &Datum),
        committed: Option<u32>,
    ) -> Result<Step, ReadError> {
        let wrong =
            |problem: String, expected| ReadError::field(event.line, "value", problem, expected);
        let predicate = Predicate::parse(text)
            .ok_or_else(|| wrong(format!("found {}", text.brief()), Predicate::EXPECTED))?;
        if let Some(number) = committed {
            let rows = rows(event, result)?;
            if let Some((key, value)) = rows.iter().find(|(_, value)| !predicate.matches(value)) {
                let problem = format!("a read of {} returned {value} for key {key}", text.brief());
                return Err(wrong(problem, "only values that match the predicate"));
            }
            let read = PredicateRead { predicate, text: self.intern(event, text)?, rows };
            self.predicate_reads.entry(number).or_default().push(read);
        }
        let act = Act::Unmatched { value: ValueId::NONE, predicate: self.intern(event, text)? };
        Ok(Step { key: ALL_KEYS, act })
    }

    /// Adds the steps of an event. Results of reads count only if it completes a `committed` transaction.
    fn add_steps(
        &mut self,
        kind: Kind,
        entry: &Entry,
        committed: Option<u32>,
    ) -> Result<(), ReadError> {
        if let Entry::Transaction(plain) = entry
            && !self.objects.is_within_one()
        {
            let from = self.steps.len();
            let added = plain.steps.iter().map(|step| {
                let step = self.plain_step(kind, step, committed.is_some())?;
                self.steps.push(step);
                Some(())
            });
            if added.collect::<Option<()>>().is_some() {
                return Ok(());
            }
            self.steps.truncate(from);
        }
        let event = entry.whole();
        let Datum::List(steps) = &event.value else {
            let problem = format!("found {}, {}", event.value.kind(), event.value.brief());
            return Err(ReadError::field(event.line, "value", problem, kind.expected()));
        };
        for step in steps {
            let step = self.step(kind, &event, step, committed)?;
            self.steps.push(step);
        }
        Ok(())
    }

    /// `None` if the step does not fit the kind.
    fn plain_step(&mut self, kind: Kind, step: &PlainStep, completed: bool) -> Option<Step> {
        let mut intern = |value: &Scalar| self.values.intern_scalar(*value);
        let (key, act) = match (kind, step) {
            (Kind::Lists, PlainStep::Append(key, value)) => (key, Act::Append(intern(value))),
            (Kind::Registers, PlainStep::Write(key, value)) => (key, Act::Write(intern(value))),
            (_, PlainStep::Read(key, _) | PlainStep::List(key, _)) if !completed => {
                (key, Act::Unknown)
            }
            (Kind::Registers, PlainStep::Read(key, value)) => (key, Act::Read(intern(value))),
            (Kind::Lists, PlainStep::List(key, list)) => {
                let from = self.elements.len() as u32;
                self.elements.extend(list.iter().map(intern));
                (key, Act::List { from, len: list.len() as u32 })
            }
            _ => return None,
        };
        Some(Step { key: self.keys.intern_scalar(*key).0, act })
    }

    fn step(
        &mut self,
        kind: Kind,
        event: &Event,
        datum: &Datum,
        committed: Option<u32>,
    ) -> Result<Step, ReadError> {
        let wrong = |problem: String, expected: &str| {
            ReadError::field(event.line, "value", problem, expected)
        };
        let not_a_step = || wrong(format!("found {}", datum.brief()), kind.expected());
        let Datum::List(parts) = datum else { return Err(not_a_step()) };
        let (function, key, value) = match parts.as_slice() {
            [function, key, value] => (function, key, value),
            // As in Elle, a read without a result found nothing.
            [function, key]
                if matches!(function.as_function(), Some("r" | "read" | "rp" | "delete")) =>
            {
                (function, key, &Datum::Nil)
            }
            _ => return Err(not_a_step()),
        };
        if kind == Kind::Registers && function.as_function() == Some("rp") {
            return self.predicate_read(event, (key, value), committed);
        }
        let key = Value::from_datum(key).ok_or_else(|| {
            let problem = format!("found {} as the key, {}", key.kind(), key.brief());
            wrong(problem, "a key: an integer, a string, a boolean or a keyword")
        })?;
        let key = self.keys.intern(&self.objects.qualify(key)).0;
        let act = match (kind, function.as_function(), value) {
            (Kind::Lists, Some("append" | "a"), _) => Act::Append(self.intern(event, value)?),
            (Kind::Registers, Some("w" | "write" | "insert"), _)
            | (Kind::Registers, Some("delete"), Datum::Nil) => {
                Act::Write(self.intern(event, value)?)
            }
            (_, Some("r" | "read"), _) if committed.is_none() => Act::Unknown,
            (Kind::Registers, Some("r" | "read"), _) => Act::Read(self.intern(event, value)?),
            (Kind::Lists, Some("r" | "read"), Datum::Nil) => Act::List { from: 0, len: 0 },
            (Kind::Lists, Some("r" | "read"), Datum::List(elements)) => {
                let from = self.elements.len() as u32;
                for element in elements {
                    let element = self.intern(event, element)?;
                    self.elements.push(element);
                }
                Act::List { from, len: elements.len() as u32 }
            }
            _ => return Err(not_a_step()),
        };
        Ok(Step { key, act })
    }

    fn intern(&mut self, event: &Event, datum: &Datum) -> Result<ValueId, ReadError> {
        let value = Value::from_datum(datum).ok_or_else(|| {
            let problem = format!("found {}, {}", datum.kind(), datum.brief());
            ReadError::field(event.line, "value", problem, EXPECTED_VALUE)
        })?;
        Ok(self.values.intern(&value))
    }

    /// Replaces the steps of a transaction by those from `from` on, which its completion reported. They must be the
    /// same, apart from the results of reads.
    fn replace_steps(
        &mut self,
        number: usize,
        from: usize,
        entry: &Entry,
    ) -> Result<(), ReadError> {
        let (start, end) = self.transactions[number].op.steps;
        let (start, end) = (start as usize, end as usize);
        let same = |(asked, done): (&Step, &Step)| {
            asked.key == done.key
                && asked.act.leaves() == done.act.leaves()
                && (asked.key != ALL_KEYS || asked == done)
        };
        let (asked, done) = (&self.steps[start..end], &self.steps[from..]);
        if asked.len() != done.len() || !asked.iter().zip(done).all(same) {
            return Err(ReadError::field(
                entry.line(),
                "value",
                format!("completes with other steps, {}", entry.whole().value.brief()),
                "the steps of the invocation, with what the reads found",
            ));
        }
        self.steps.copy_within(from.., start);
        self.steps.truncate(from);
        Ok(())
    }
}
