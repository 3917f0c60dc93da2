//! Histories of transactions with their reads and writes.

use rustc_hash::{FxHashMap, FxHashSet};
use std::borrow::Cow;

use crate::call::{Call, OPEN, Outcome};
use crate::datum::{Datum, brief};
use crate::error::ReadError;
use crate::event::Event;
use crate::pair::Pairing;
use crate::plain::{Entry, PlainStep};
use crate::value::{EXPECTED_VALUE, Scalar, Value, ValueId, Values};

/// One step of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Step {
    /// Index of the key.
    pub(crate) key: u32,
    pub(crate) act: Act,
}

/// The effect of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Act {
    /// Appends an element to a list.
    Append(ValueId),
    /// Replaces the value of a register.
    Write(ValueId),
    /// Read this value from a register.
    Read(ValueId),
    /// Read this list, a range of the history's elements.
    List { from: u32, len: u32 },
    /// A read of unknown result.
    Unknown,
}

impl Act {
    /// The value that the step writes.
    pub(crate) fn leaves(self) -> Option<ValueId> {
        match self {
            Self::Append(value) | Self::Write(value) => Some(value),
            _ => None,
        }
    }
}

/// The type of the keys' values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Lists,
    Registers,
}

/// What a transaction did.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Transaction {
    pub(crate) outcome: Outcome,
    /// The range of its steps in the history.
    steps: (u32, u32),
}

/// All transactions, in the order of their invocations.
#[derive(Debug, Default)]
pub(crate) struct TransactionHistory {
    pub(crate) keys: Values,
    pub(crate) values: Values,
    pub(crate) transactions: Vec<Call<Transaction>>,
    pub(crate) event_count: u32,
    /// Whether the order of transactions of different processes is known.
    pub(crate) has_real_time: bool,
    /// The commit timestamps or revisions by which the store orders writes, by transaction, if it exposes them.
    pub(crate) timestamps: FxHashMap<u32, i64>,
    steps: Vec<Step>,
    elements: Vec<ValueId>,
}

impl TransactionHistory {
    /// The steps of a transaction, given by its index.
    pub(crate) fn steps(&self, number: u32) -> &[Step] {
        let (from, to) = self.of(number).op.steps;
        &self.steps[from as usize..to as usize]
    }

    /// The elements of a list that was read.
    pub(crate) fn list(&self, from: u32, len: u32) -> &[ValueId] {
        &self.elements[from as usize..(from + len) as usize]
    }

    /// Indices of all transactions.
    pub(crate) fn numbers(&self) -> impl Iterator<Item = u32> + use<> {
        0..self.transactions.len() as u32
    }

    /// Whether a committed transaction could have missed what another one wrote to the same key.
    pub(crate) fn is_tested(&self) -> bool {
        let nil = self.values.find(&Value::Nil).unwrap_or(ValueId::NONE);
        let committed = || {
            let numbers =
                self.numbers().filter(|number| self.of(*number).op.outcome == Outcome::Ok);
            numbers.map(|number| (self.of(number).call, self.of(number).ret, self.steps(number)))
        };
        // By key, the calls of the first two transactions that write it; one of them is not the reader.
        let mut writes = vec![[OPEN; 2]; self.keys.len()];
        for (call, _, steps) in committed() {
            for step in steps.iter().filter(|step| step.act.leaves().is_some()) {
                let first = &mut writes[step.key as usize];
                if !first.contains(&call) && call < first[1] {
                    first[1] = call;
                    first.sort_unstable();
                }
            }
        }
        committed().any(|(call, ret, steps)| {
            let mut own = FxHashSet::default();
            steps.iter().any(|step| {
                let is_own = own.contains(&step.key);
                own.extend(step.act.leaves().map(|_| step.key));
                let follows = || {
                    let mut writes = writes[step.key as usize].iter();
                    writes.any(|write| *write != call && *write < ret)
                };
                match step.act {
                    // A value that another transaction wrote, or that was set up.
                    Act::Read(value) => !is_own && (value != nil || follows()),
                    Act::List { len, .. } => !is_own && len > 0 || follows(),
                    _ => false,
                }
            })
        })
    }

    pub(crate) fn of(&self, number: u32) -> &Call<Transaction> {
        &self.transactions[number as usize]
    }

    /// Converts the keys of a map to those of the history. JSON object keys are always strings, so `"7"` may stand
    /// for the integer and `"x"` for the keyword.
    pub(crate) fn name_keys(&self, map: &mut [(Value, Value)]) -> Result<(), ReadError> {
        let known = || (0..self.keys.len() as u32).map(|key| self.keys.get(ValueId(key)));
        for (name, _) in map {
            if self.keys.is_empty() || self.keys.find(name).is_some() {
                continue;
            }
            let Some(known) = known().find(|key| is_spelled(key, name)) else {
                let shown: Vec<String> =
                    known().take(KEYS_SHOWN).map(ToString::to_string).collect();
                let more = if self.keys.len() > KEYS_SHOWN { ", …" } else { "" };
                let problem =
                    format!("the initial values contain key {name}, which no transaction uses");
                return Err(ReadError::new(0, problem, format!("{}{more}", shown.join(", "))));
            };
            *name = known.clone();
        }
        Ok(())
    }

    /// The transaction invoked at this position.
    pub(crate) fn called_at(&self, call: u32) -> Option<u32> {
        let found = self.transactions.binary_search_by_key(&call, |t| t.call);
        found.ok().map(|number| number as u32)
    }
}

/// Maximum number of keys listed in an error message.
const KEYS_SHOWN: usize = 5;

/// Whether a string represents a key.
fn is_spelled(key: &Value, name: &Value) -> bool {
    let Value::Text(name) = name else { return false };
    let shown = key.to_string();
    // Compare without quotes, and without the colon that keywords have in JSON.
    let key = if let Value::Text(key) = key { key } else { shown.as_str() };
    *key == **name || key.strip_prefix(':') == Some(name)
}

/// Builds a [`TransactionHistory`] from a sequence of events.
pub(crate) struct TransactionBuilder {
    kind: Kind,
    history: TransactionHistory,
    open: Pairing<usize>,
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
    pub(crate) fn new(kind: Kind, has_real_time: bool, version_order: Option<String>) -> Self {
        let history = TransactionHistory { has_real_time, ..TransactionHistory::default() };
        Self {
            kind,
            history,
            open: Pairing::default(),
            version_order,
            stamped: FxHashMap::default(),
        }
    }

    /// Adds the next event. Nemesis events only count as positions.
    pub(crate) fn push(&mut self, entry: &Entry) -> Result<(), ReadError> {
        let Self { kind, history, open, .. } = self;
        let event = match entry {
            Entry::Transaction(plain) => Cow::Owned(plain.without_steps()),
            _ => entry.whole(),
        };
        let begin = |call: Call| {
            if event.f != "txn" {
                let problem = format!("unknown function `{}`", brief(&event.f));
                return Err(ReadError::field(event.line, "f", problem, "txn"));
            }
            let from = history.steps.len() as u32;
            history.add_steps(*kind, entry, false)?;
            let steps = (from, history.steps.len() as u32);
            history.transactions.push(call.with(Transaction { outcome: Outcome::Info, steps }));
            Ok(history.transactions.len() - 1)
        };
        let Some((number, outcome)) = open.push(&event, begin)? else { return Ok(()) };
        if outcome == Outcome::Ok {
            let from = history.steps.len();
            history.add_steps(*kind, entry, true)?;
            history.replace_steps(number, from, entry)?;
        }
        let transaction = &mut history.transactions[number];
        transaction.op.outcome = outcome;
        transaction.complete(outcome, open.position, event.time);
        if outcome == Outcome::Ok { self.add_timestamp(number as u32, entry) } else { Ok(()) }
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

    /// Returns the history. Transactions without a completion stay open.
    pub(crate) fn finish(self) -> TransactionHistory {
        TransactionHistory { event_count: self.open.position, ..self.history }
    }
}

impl TransactionHistory {
    /// Adds the steps of an event. Results of reads are ignored unless the transaction has `completed`.
    fn add_steps(&mut self, kind: Kind, entry: &Entry, completed: bool) -> Result<(), ReadError> {
        if let Entry::Transaction(plain) = entry {
            let from = self.steps.len();
            let added = plain.steps.iter().map(|step| {
                let step = self.plain_step(kind, step, completed)?;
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
            let step = self.step(kind, &event, step, completed)?;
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
        completed: bool,
    ) -> Result<Step, ReadError> {
        let wrong = |problem: String, expected: &str| {
            ReadError::field(event.line, "value", problem, expected)
        };
        let not_a_step = || wrong(format!("found {}", datum.brief()), kind.expected());
        let Datum::List(parts) = datum else { return Err(not_a_step()) };
        let (function, key, value) = match parts.as_slice() {
            [function, key, value] => (function, key, value),
            // As in Elle, a read without a result found nothing.
            [function, key] if matches!(function.as_function(), Some("r" | "read")) => {
                (function, key, &Datum::Nil)
            }
            _ => return Err(not_a_step()),
        };
        let key = Value::from_datum(key).ok_or_else(|| {
            let problem = format!("found {} as the key, {}", key.kind(), key.brief());
            wrong(problem, "a key: an integer, a string, a boolean or a keyword")
        })?;
        let key = self.keys.intern(&key).0;
        let act = match (kind, function.as_function(), value) {
            (Kind::Lists, Some("append" | "a"), _) => Act::Append(self.intern(event, value)?),
            (Kind::Registers, Some("w" | "write"), _) => Act::Write(self.intern(event, value)?),
            (_, Some("r" | "read"), _) if !completed => Act::Unknown,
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
            asked.key == done.key && asked.act.leaves() == done.act.leaves()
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
