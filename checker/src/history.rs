//! Histories of registers: compact operations, grouped by key.

use crate::call::{Call, OPEN, Outcome};
use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::{Event, NO_TIME};
use crate::function::Function;
use crate::pair::Pairing;
use crate::plain::{Entry, PlainEvent};
use crate::shape::{Shapes, cas_pair, check_key, no_value};
use crate::value::{Scalar, Value, ValueId, Values};
use crate::vocabulary::as_register;

/// The bits of the function of a final read, in the packed part of an [`Op`].
const FINAL_READ: u32 = 3 << 2;

/// One operation on one register.
///
/// Positions count the events of the file from 1. Their order is the real-time order; clocks are ignored.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Op {
    /// Position of the invocation.
    pub call: u32,
    /// Position of the completion; [`OPEN`] after an info or without a completion.
    pub ret: u32,
    /// Time of the invocation in nanoseconds, or [`NO_TIME`].
    pub call_time: i64,
    /// Time of the completion (ok, fail or info) in nanoseconds, or [`NO_TIME`].
    pub ret_time: i64,
    /// The value read or written, or the value that a compare-and-set expects.
    pub a: ValueId,
    /// The new value of a compare-and-set.
    pub b: ValueId,
    /// The value that a failed compare-and-set found, if the client learned it.
    pub observed: ValueId,
    /// Process, function and outcome, packed.
    who: u32,
}

impl Op {
    /// An operation that was invoked and has no completion yet.
    pub fn invoked(call: u32, process: u32, function: Function, a: ValueId, b: ValueId) -> Self {
        let who = (process << 4) | ((function as u32) << 2) | Outcome::Info as u32;
        Self {
            call,
            ret: OPEN,
            call_time: NO_TIME,
            ret_time: NO_TIME,
            a,
            b,
            observed: ValueId::NONE,
            who,
        }
    }

    /// Records the outcome. `ret` is ignored for info.
    pub fn complete(&mut self, outcome: Outcome, ret: u32) {
        self.who = (self.who & !3) | outcome as u32;
        self.ret = if outcome == Outcome::Info { OPEN } else { ret };
    }

    /// The process that invoked the operation.
    pub fn process(&self) -> u32 {
        self.who >> 4
    }

    /// The function that was invoked.
    pub fn function(&self) -> Function {
        match (self.who >> 2) & 3 {
            1 => Function::Write,
            2 => Function::Cas,
            _ => Function::Read,
        }
    }

    /// Whether it is a read that began after a `settled` event, and before the next write to its register.
    pub(crate) fn is_final_read(&self) -> bool {
        self.who & FINAL_READ == FINAL_READ
    }

    /// When the operation ran.
    pub(crate) fn span(&self) -> Call {
        let Self { call, ret, call_time, ret_time, .. } = *self;
        Call { op: (), process: self.process(), call, ret, call_time, ret_time }
    }

    /// The outcome.
    pub fn outcome(&self) -> Outcome {
        match self.who & 3 {
            0 => Outcome::Ok,
            1 => Outcome::Fail,
            _ => Outcome::Info,
        }
    }
}

/// All operations on one register, in the order of their invocations.
#[derive(Debug, Clone)]
pub struct KeyHistory {
    /// The key; `None` if the history has a single unnamed register.
    pub key: Option<Value>,
    /// The operations on this register.
    pub ops: Vec<Op>,
}

/// A history of one or more registers.
#[derive(Debug, Clone, Default)]
pub struct History {
    /// All values that occur, interned.
    pub values: Values,
    /// One history per register, in the order of their first invocations.
    pub keys: Vec<KeyHistory>,
    /// Number of events, including those of the nemesis.
    pub event_count: u32,
    /// Position of the last `settled` event, with which the harness marks the end of all faults and writes, after a
    /// delay for replicas to catch up.
    pub settled: Option<u32>,
}

impl History {
    /// Builds a history from events.
    pub fn from_events<'a>(events: impl IntoIterator<Item = &'a Event>) -> Result<Self, ReadError> {
        let mut builder = Builder::default();
        for event in events {
            builder.push(event)?;
        }
        Ok(builder.finish())
    }

    /// Number of operations on all registers.
    pub fn op_count(&self) -> usize {
        self.keys.iter().map(|key| key.ops.len()).sum()
    }
}

/// Builds a [`History`] from a sequence of events.
#[derive(Clone, Default)]
pub struct Builder {
    values: Values,
    keys: Vec<KeyHistory>,
    /// Register names, interned with the indices of `keys`.
    names: Values,
    shapes: Shapes,
    open: Pairing<Handle>,
    /// The positions of all `settled` events.
    settled: Vec<u32>,
}

/// The location of an operation: the index of its register, and its index within that register.
#[derive(Clone, Copy)]
struct Handle {
    key: u32,
    op: u32,
}

impl Builder {
    /// Adds the next event. Nemesis events only count as positions.
    pub fn push(&mut self, event: &Event) -> Result<(), ReadError> {
        let event = &*as_register(event)?;
        let Self { values, keys, names, shapes, open, settled } = self;
        let begin = |call: Call| {
            let function = Function::of(event)?;
            let key = shapes.key_of(event)?;
            let mut intern = |datum| intern(values, event, datum);
            let (a, b) = match function {
                // The value in a read's invocation is meaningless.
                Function::Read => (ValueId::NONE, ValueId::NONE),
                Function::Write => (intern(&event.value)?, ValueId::NONE),
                Function::Cas => {
                    let (expected, new) = cas_pair(event)?;
                    (intern(expected)?, intern(new)?)
                }
            };
            let number = key.as_ref().map_or(0, |name| names.intern(name).0);
            if number == keys.len() as u32 {
                keys.push(KeyHistory { key, ops: Vec::new() });
            }
            let ops = &mut keys[number as usize].ops;
            let op = Op::invoked(call.call, call.process, function, a, b);
            ops.push(Op { call_time: call.call_time, ..op });
            Ok(Handle { key: number, op: ops.len() as u32 - 1 })
        };
        let completed = open.push(event, begin)?;
        settled.extend(open.settled.filter(|at| *at == open.position));
        match completed {
            Some((handle, outcome)) => self.complete(handle, event, outcome),
            None => Ok(()),
        }
    }

    /// Adds the next event in the form that a [`Reader`](crate::Reader) returns.
    pub fn push_entry(&mut self, entry: &Entry) -> Result<(), ReadError> {
        match entry {
            Entry::Plain(plain) if self.take(plain) => Ok(()),
            _ => self.push(&entry.whole()),
        }
    }

    /// Fast path for a valid event. Returns false and changes nothing if the event is invalid or the first of its
    /// register.
    fn take(&mut self, event: &PlainEvent) -> bool {
        let fits = self.shapes.fit(event) && !self.open.is_full();
        fits && match Outcome::of(event.kind) {
            None => self.take_invoke(event),
            Some(outcome) => self.take_completion(event, outcome),
        }
    }

    fn take_invoke(&mut self, event: &PlainEvent) -> bool {
        let Some(key) = self.find_key(event.key) else { return false };
        if !self.open.is_free(event.process) {
            return false;
        }
        let values = &mut self.values;
        let (a, b) = match event.function {
            Function::Read => (ValueId::NONE, ValueId::NONE),
            Function::Write => (values.intern_scalar(event.value), ValueId::NONE),
            Function::Cas => (values.intern_scalar(event.value), values.intern_scalar(event.new)),
        };
        let ops = &mut self.keys[key as usize].ops;
        let handle = Handle { key, op: ops.len() as u32 };
        self.open.open(event.process, event.function.name().into(), event.line, handle);
        let process = self.open.identity(event.process);
        let op = Op::invoked(self.open.position, process, event.function, a, b);
        ops.push(Op { call_time: event.time, ..op });
        true
    }

    fn take_completion(&mut self, event: &PlainEvent, outcome: Outcome) -> bool {
        let Some(&Handle { key, op }) = self.open.find(event.process) else { return false };
        let values = &mut self.values;
        let KeyHistory { key, ops } = &mut self.keys[key as usize];
        let op = &mut ops[op as usize];
        let is_same = |id: ValueId, scalar: Scalar| scalar.is(values.get(id));
        let fits = op.function() == event.function
            && key.as_ref().is_none_or(|key| event.key.is(key))
            && match (outcome, event.function) {
                (Outcome::Ok, Function::Write) => {
                    event.value == Scalar::NOTHING || is_same(op.a, event.value)
                }
                (Outcome::Ok, Function::Cas) => {
                    is_same(op.a, event.value) && is_same(op.b, event.new)
                }
                (Outcome::Ok, Function::Read) | (Outcome::Fail | Outcome::Info, _) => true,
            };
        if !fits {
            return false;
        }
        if outcome == Outcome::Ok && event.function == Function::Read {
            op.a = values.intern_scalar(event.value);
        }
        self.open.close(event.process, event.kind, event.line);
        op.ret_time = event.time;
        op.complete(outcome, self.open.position);
        true
    }

    /// The index of a plain event's register, if it is known.
    fn find_key(&self, key: Scalar) -> Option<u32> {
        if key == Scalar::NOTHING {
            return (!self.keys.is_empty()).then_some(0);
        }
        self.names.find_scalar(key).map(|ValueId(number)| number)
    }

    /// Returns the history. Operations without a completion stay open.
    pub fn finish(self) -> History {
        let Self { mut values, mut keys, open, settled, .. } = self;
        values.shrink_to_fit();
        for key in &mut keys {
            key.ops.shrink_to_fit();
            mark_final_reads(&mut key.ops, &settled);
        }
        History { values, keys, event_count: open.position, settled: open.settled }
    }

    /// Describes the processes that continued after an operation of unknown outcome, if any did.
    pub(crate) fn successors(&self) -> Option<String> {
        self.open.successors()
    }

    fn complete(
        &mut self,
        Handle { key, op }: Handle,
        event: &Event,
        outcome: Outcome,
    ) -> Result<(), ReadError> {
        let KeyHistory { key, ops } = &mut self.keys[key as usize];
        let op = &mut ops[op as usize];
        match (outcome, op.function()) {
            (Outcome::Ok, function) => {
                check_key(event, key.as_ref())?;
                if function == Function::Read {
                    op.a = intern(&mut self.values, event, &event.value)?;
                } else {
                    check_unchanged(&self.values, event, op)?;
                }
            }
            (Outcome::Fail, Function::Cas) => {
                if let Some(datum) = &event.observed {
                    let value = Value::from_datum(datum)
                        .ok_or_else(|| no_value(event.line, "observed", datum))?;
                    op.observed = self.values.intern(&value);
                }
            }
            (Outcome::Fail | Outcome::Info, _) => {}
        }
        op.ret_time = event.time.unwrap_or(NO_TIME);
        op.complete(outcome, self.open.position);
        Ok(())
    }
}

fn mark_final_reads(ops: &mut [Op], settled: &[u32]) {
    for (round, from) in settled.iter().enumerate() {
        let until = settled.get(round + 1).copied().unwrap_or(OPEN);
        let first = ops.partition_point(|op| op.call < *from);
        let is_final = |op: &&mut Op| op.call < until && op.function() == Function::Read;
        ops[first..].iter_mut().take_while(is_final).for_each(|op| op.who |= FINAL_READ);
    }
}

fn intern(values: &mut Values, event: &Event, datum: &Datum) -> Result<ValueId, ReadError> {
    match Value::from_datum(datum) {
        Some(value) => Ok(values.intern(&value)),
        None => Err(no_value(event.line, "value", datum)),
    }
}

/// Checks that a write or compare-and-set completes with its own argument or null.
fn check_unchanged(values: &Values, event: &Event, op: &Op) -> Result<(), ReadError> {
    let same =
        |datum: &Datum, id: ValueId| Value::from_datum(datum).is_some_and(|v| v == *values.get(id));
    let value = &event.value;
    let unchanged = match (op.function(), value) {
        (_, Datum::Nil) => true,
        (Function::Cas, _) => value.as_pair().is_some_and(|(e, n)| same(e, op.a) && same(n, op.b)),
        (Function::Read | Function::Write, _) => same(value, op.a),
    };
    if unchanged {
        return Ok(());
    }
    Err(ReadError::field(
        event.line,
        "value",
        format!("this ok `{}` completes with {}", event.f, value.brief()),
        match op.function() {
            Function::Cas => format!("[{}, {}]", values.get(op.a), values.get(op.b)),
            Function::Read | Function::Write => values.get(op.a).to_string(),
        } + ", as invoked, or null",
    ))
}
