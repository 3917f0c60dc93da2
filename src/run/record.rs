//! Records the events of a run: in memory for the checker, optionally to a file, and optionally to the streaming
//! checker.

mod corrupt;
mod gaps;

pub(crate) use corrupt::CorruptValues;

use std::io::{self, Write};

use quorate_checker::{
    Builder, Datum, Entry, Event, EventKind, Function, History, PlainEvent, Process, ReadError,
    RegisterOptions, Stream, Verdict, write_jsonl,
};
use quorate_harness::client::{Action, Classified, LockAction, Operation, Procedure};
use quorate_harness::nemesis::Fault;
use quorate_harness::protocol::{Key, Object, Value};
use quorate_harness::support::time::Nanos;

pub use gaps::{gaps_beside, save_gaps_beside};

/// The number of events that show whether a run met the requirements of its objects, if it keeps no history.
const EVENTS_KEPT: usize = 200_000;

/// Records events in the order in which they happen.
pub struct Recorder<'f> {
    object: Object,
    /// The history of registers; `None` if events go only to the file.
    builder: Option<Builder>,
    /// The events of objects other than registers.
    events: Vec<Event>,
    /// The streaming checker, if enabled.
    stream: Option<Stream>,
    file: Option<&'f mut dyn Write>,
    /// Receives each event that is written to the file.
    observer: Option<&'f mut dyn FnMut(&Event)>,
    /// The buffer for one output line, reused between events.
    line: Vec<u8>,
    index: u64,
    /// The time of the last event.
    latest: Nanos,
    /// The wall-clock time at which the history begins, until the first event has it.
    origin: Option<String>,
    /// The node of the next event of a client; `None` in a simulated run, whose history stays the same in all releases.
    node: Option<Datum>,
    /// A further field of the next completion.
    values: Option<(&'static str, Datum)>,
    pub(crate) corrupt: CorruptValues,
}

/// A clone continues in memory only: a file can have one history.
impl Clone for Recorder<'_> {
    fn clone(&self) -> Self {
        Self {
            builder: self.builder.clone(),
            events: self.events.clone(),
            stream: self.stream.clone(),
            file: None,
            observer: None,
            line: Vec::new(),
            origin: None,
            node: None,
            values: None,
            corrupt: CorruptValues::default(),
            ..*self
        }
    }
}

/// An error that prevents an event from being recorded.
#[derive(Debug, thiserror::Error)]
pub enum RecordError {
    /// The history file cannot be written.
    #[error("cannot write the history: {0}")]
    File(#[from] io::Error),
    /// The history has reached its maximum number of events.
    #[error("the history is full: {0}")]
    Full(#[from] ReadError),
}

impl<'f> Recorder<'f> {
    /// Creates a recorder for registers that also writes `history.jsonl` to `file`, if given.
    pub fn new(file: Option<&'f mut dyn Write>) -> Self {
        let builder = Some(Builder::default());
        Self {
            object: Object::Register,
            builder,
            events: Vec::new(),
            stream: None,
            file,
            observer: None,
            line: Vec::new(),
            index: 0,
            latest: 0,
            origin: None,
            node: None,
            values: None,
            corrupt: CorruptValues::default(),
        }
    }

    /// Sets the type of object that is recorded.
    #[must_use]
    pub fn of(self, object: Object) -> Self {
        Self { object, ..self }
    }

    /// Also checks events as they are recorded. Only registers are supported.
    #[must_use]
    pub fn checking(self) -> Self {
        Self { stream: Some(Stream::new(RegisterOptions::default())), ..self }
    }

    /// Also passes each event to `observer`, if there is a file.
    #[must_use]
    pub(crate) fn observed_by(self, observer: &'f mut dyn FnMut(&Event)) -> Self {
        Self { observer: Some(observer), ..self }
    }

    /// Gives the first event the wall-clock time at which the history begins, if it has one.
    #[must_use]
    pub(crate) fn beginning_at(self, origin: Option<&str>) -> Self {
        Self { origin: origin.map(str::to_owned), ..self }
    }

    /// Names the node of the next invocation or completion.
    pub(crate) fn at_node(&mut self, name: &str) {
        self.node = Some(Datum::text(name));
    }

    /// Gives the next completion a field with these values.
    pub fn with_values(&mut self, field: &'static str, values: &[Value]) {
        let mut values: Vec<Datum> = values.iter().copied().map(Datum::Int).collect();
        for value in &mut values {
            self.corrupt.spell_out(value);
        }
        self.values = Some((field, Datum::List(values)));
    }

    /// Gives the next completion the text of its error.
    pub(crate) fn with_error_text(&mut self, text: &str) {
        if self.keeps_events() {
            self.values = Some(("error-text", Datum::text(text)));
        }
    }

    pub(crate) fn keeps_history(&self) -> bool {
        self.builder.is_some()
    }

    /// Keeps no history in memory; events go only to the file. Of objects with requirements for a test, such as locks,
    /// the first events are kept.
    #[must_use]
    pub fn only_to_file(self) -> Self {
        Self { builder: None, ..self }
    }

    /// The verdict of the streaming checker so far, if enabled. It is undecided if a value was written again while an
    /// earlier write of it still mattered.
    pub fn verdict(&self) -> Option<Verdict> {
        self.stream.as_ref().map(Stream::verdict)
    }

    /// Records the invocation of an operation.
    pub fn invoke(
        &mut self,
        time: Nanos,
        process: u32,
        operation: &Operation,
    ) -> Result<(), RecordError> {
        let time = self.in_order(time);
        if let Some(plain) = self.plain(time, process, operation, EventKind::Invoke, None) {
            return self.record_plain(plain);
        }
        let event = self.client_event(time, process, operation, EventKind::Invoke);
        self.record(&event)
    }

    /// Records the completion of an operation.
    pub fn complete(
        &mut self,
        time: Nanos,
        process: u32,
        operation: &Operation,
        classified: &Classified<'_>,
    ) -> Result<(), RecordError> {
        let time = self.in_order(time);
        if let Classified { kind, read, answer: None, observed: None, .. } = *classified
            && let Some(plain) = self.plain(time, process, operation, kind, read)
        {
            return self.record_plain(plain);
        }
        let mut event = self.client_event(time, process, operation, classified.kind);
        if classified.kind == EventKind::Ok {
            match &classified.answer {
                Some(answer) => event.value = answer.as_ref().clone(),
                None => self.answer(&mut event, operation.action, classified.read),
            }
        }
        event.observed = classified.observed.map(datum);
        if is_register(self.object) {
            event
                .observed
                .iter_mut()
                .chain([&mut event.value])
                .for_each(|value| self.corrupt.spell_out(value));
        }
        let version = classified.version.map(|version| ("version".into(), Datum::Int(version)));
        let error = classified.error.map(|error| ("error".into(), Datum::text(error)));
        event.extra.extend(version.into_iter().chain(error));
        event.extra.extend(self.values.take().map(|(field, values)| (field.into(), values)));
        self.record(&event)
    }

    /// Records a fault or its end. `changed` is false if the fault had no effect.
    pub fn nemesis(
        &mut self,
        time: Nanos,
        fault: &Fault,
        node_names: &[String],
        changed: bool,
    ) -> Result<(), RecordError> {
        let time = self.in_order(time);
        let mut event = self.event(time, Process::Nemesis, EventKind::Info, fault.name());
        if self.keeps_events() {
            event.value = fault.to_datum(node_names);
        }
        if !changed {
            event.extra.push(("changed".into(), Datum::Bool(false)));
        }
        self.record(&event)
    }

    /// Records an event of an operation that only a rule of the user understands: its function, its key and its value.
    pub fn own(
        &mut self,
        time: Nanos,
        (process, kind): (u32, EventKind),
        (f, key, value): (&'static str, Key, Datum),
        error: Option<&str>,
    ) -> Result<(), RecordError> {
        let time = self.in_order(time);
        let mut event = Event {
            key: Some(Datum::Int(key.into())),
            value,
            ..self.event(time, Process::Client(process), kind, f)
        };
        event.extra.extend(self.node.clone().map(|node| ("node".into(), node)));
        event.extra.extend(error.map(|error| ("error".into(), Datum::text(error))));
        event.extra.push((Event::OWN_RULE.into(), Datum::Bool(true)));
        self.record_as(&event.clone().aside_if_of_own_rule(), &event)
    }

    /// Records that all faults have ended and the settling time has passed.
    pub fn settled(&mut self, time: Nanos) -> Result<(), RecordError> {
        let time = self.in_order(time);
        let event = self.event(time, Process::Nemesis, EventKind::Info, "settled");
        self.record(&event)
    }

    /// Flushes the file to the operating system, so that the record survives a crash of this process.
    pub fn flush(&mut self) -> Result<(), RecordError> {
        Ok(self.file.as_deref_mut().map_or(Ok(()), Write::flush)?)
    }

    /// The number of events so far, which is also the position of the last one.
    pub fn position(&self) -> u32 {
        self.index as u32
    }

    /// The history of registers, empty if it was not kept in memory, and the events of other objects.
    pub fn finish(self) -> (History, Vec<Event>) {
        let event_count = self.position();
        let none = || History { event_count, ..History::default() };
        (
            self.builder.filter(|_| is_register(self.object)).map_or_else(none, Builder::finish),
            self.events,
        )
    }

    /// Sets the value that an operation returned.
    fn answer(&self, event: &mut Event, action: Action, read: Option<Value>) {
        let has_result = matches!(
            action,
            Action::Read
                | Action::Dequeue
                | Action::Poll(_)
                | Action::Lock(LockAction::Acquire)
                | Action::Call(Procedure::ReadRows)
        );
        if has_result {
            event.value = (self.object.kind().result)(read);
        }
    }

    /// The time to record. On a busy machine, events can be recorded in another order than they are timestamped; the
    /// recorded order counts, so a late event gets the time of the one before it.
    fn in_order(&mut self, time: Nanos) -> Nanos {
        self.latest = self.latest.max(time);
        self.latest
    }

    fn event(&self, time: Nanos, process: Process, kind: EventKind, f: &'static str) -> Event {
        Event {
            line: 0,
            index: Some(self.index),
            time: Some(time as i64),
            process,
            kind,
            f: f.into(),
            key: None,
            value: Datum::Nil,
            observed: None,
            extra: Vec::new(),
        }
    }

    fn client_event(
        &self,
        time: Nanos,
        process: u32,
        operation: &Operation,
        kind: EventKind,
    ) -> Event {
        let value = match operation.action {
            Action::Read | Action::Delete | Action::Dequeue | Action::Generate => Datum::Nil,
            Action::Write(value)
            | Action::Add(value)
            | Action::Insert(value)
            | Action::Enqueue(value)
            | Action::Send(value)
            | Action::Poll(value)
            | Action::Echo(value)
            | Action::Own { value, .. } => Datum::Int(value),
            Action::Lock(action) => action.argument(),
            Action::Modelled(action) => action.argument(),
            Action::Call(procedure) => procedure.argument(),
            Action::Transact(transaction) => transaction.datum(self.object, operation.key),
            Action::Cas { expected, new } => Datum::List(vec![datum(expected), Datum::Int(new)]),
        };
        let f = operation.action.name();
        let mut event = self.event(time, Process::Client(process), kind, f);
        // A transaction names its keys itself.
        let has_key = !matches!(operation.action, Action::Transact(_));
        event.key = has_key.then(|| Datum::Int(operation.key.into()));
        event.value = value;
        event.extra.extend(self.node.clone().map(|node| ("node".into(), node)));
        event
    }

    /// Whether whole events are kept, rather than only what the checker needs of them.
    fn keeps_events(&self) -> bool {
        self.file.is_some() || !is_register(self.object)
    }

    /// The compact form of a client's event, if that suffices: it is recorded several times faster.
    #[inline]
    fn plain(
        &self,
        time: Nanos,
        process: u32,
        operation: &Operation,
        kind: EventKind,
        read: Option<Value>,
    ) -> Option<PlainEvent> {
        let (function, values) = match operation.action {
            _ if self.keeps_events() => return None,
            Action::Delete => (Function::Write, [None, None]),
            Action::Read => (Function::Read, [read, None]),
            Action::Write(value) => (Function::Write, [Some(value), None]),
            Action::Cas { expected, new } => (Function::Cas, [expected, Some(new)]),
            _ => return None,
        };
        PlainEvent::of(time as i64, process, kind, function, operation.key.into(), values)
    }

    #[inline]
    fn record_plain(&mut self, event: PlainEvent) -> Result<(), RecordError> {
        self.index += 1;
        let entry = Entry::Plain(event);
        if let Some(builder) = &mut self.builder {
            builder.push_entry(&entry)?;
        }
        if let Some(stream) = &mut self.stream {
            stream.push_entry(&entry)?;
        }
        Ok(())
    }

    fn record(&mut self, event: &Event) -> Result<(), RecordError> {
        self.record_as(event, event)
    }

    /// Gives the checker an event, and the file the form from which a reader would make it.
    fn record_as(&mut self, event: &Event, written: &Event) -> Result<(), RecordError> {
        self.index += 1;
        match &mut self.builder {
            Some(builder) if is_register(self.object) => builder.push(event)?,
            Some(_) => self.events.push(event.clone()),
            None if self.object.kind().has_requirements() && self.events.len() < EVENTS_KEPT => {
                self.events.push(event.clone());
            }
            None => {}
        }
        if let Some(stream) = &mut self.stream {
            stream.push(event)?;
        }
        if let Some(file) = self.file.as_deref_mut() {
            let first = self.origin.take().map(|origin| {
                let mut first = written.clone();
                first.extra.push(("origin".into(), Datum::text(&origin)));
                first
            });
            self.line.clear();
            write_jsonl(&mut self.line, first.as_ref().unwrap_or(written))?;
            let event = first.as_ref().filter(|_| !event.is_of_own_rule()).unwrap_or(event);
            file.write_all(&self.line)?;
            self.observer.iter_mut().for_each(|observer| observer(event));
        }
        Ok(())
    }
}

fn is_register(object: Object) -> bool {
    object == Object::Register
}

fn datum(value: Option<Value>) -> Datum {
    value.map_or(Datum::Nil, Datum::Int)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_never_run_back() {
        let mut out = Vec::new();
        let mut recorder = Recorder::new(Some(&mut out));
        let read = Operation { key: 0, action: Action::Read };
        for (time, process) in [(5, 0), (9, 1), (7, 2), (12, 3)] {
            recorder.invoke(time, process, &read).expect("memory takes it");
        }
        drop(recorder);
        let text = String::from_utf8(out).expect("text");
        let times = text.lines().map(|line| {
            let event: serde_json::Value = serde_json::from_str(line).expect("JSON");
            event["time"].as_u64().expect("a time")
        });
        assert_eq!(times.collect::<Vec<_>>(), [5, 9, 9, 12]);
    }
}
