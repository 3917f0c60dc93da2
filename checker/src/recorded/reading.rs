//! Reads a history of a given or detected object.

use rustc_hash::FxHashSet;

use super::initial::InitialByKey;
use super::keys::Keys;
use super::log::Logs;
use super::prepare::invoked;
use super::program::OwnObjects;
use super::registers::Registers;
use super::sniff::Sniffer;
use super::total_queue::TotalQueues;
use super::transactions::Transactions;
use super::{Finding, LoadedHistory};
use crate::budget::Budget;
use crate::by_time::{Misplaced, Ties, TimeOrder};
use crate::caveat::Caveat;
use crate::datum::Datum;
use crate::error::ReadError;
use crate::event::Event;
use crate::gap::{Gap, Inspector};
use crate::history::{Builder, History};
use crate::linear::{Action, RegisterOptions};
use crate::model::{
    CallHistory, HistoryOptions, Kind, Log, Model, MultiRegister, Object, UnorderedQueue, by_log,
    read_calls,
};
use crate::plain::{Batches, Entry, for_each, in_batches};
use crate::tested::ReadAfterWrite;
use crate::transactions::{self, TransactionBuilder, Workload};
use crate::value::Value;
use crate::vocabulary;

/// Search steps per key to find out whether a wrong time matters.
const STEPS_TO_CITE: u64 = 200_000;

/// Properties of a history, determined while reading it.
struct Read {
    event_count: u32,
    op_count: usize,
    key_count: usize,
    /// Whether a read could have missed a successful write.
    is_tested: bool,
    /// Notes on how the history was read, one clause each.
    notes: Vec<String>,
}

/// Whether the event suggests an object that only promises eventual convergence, as in Maelstrom's workloads.
fn is_eventual(entry: &Entry) -> bool {
    let Entry::Whole(event) = entry else { return false };
    event.f == "broadcast" || event.extra("final?") == Some(&Datum::Bool(true))
}

/// The events of a batch that are not compact, and may thus use other words.
fn whole_events(batch: &mut [Entry]) -> impl Iterator<Item = &mut Event> {
    batch.iter_mut().filter_map(|entry| match entry {
        Entry::Whole(event) => Some(&mut **event),
        Entry::Plain(_) | Entry::Transaction(_) => None,
    })
}

/// A note if two keys differ only in type, as 7 and "7".
fn keys_of_two_types(history: &History) -> Option<String> {
    let keys = || history.keys.iter().filter_map(|key| key.key.as_ref());
    let texts: FxHashSet<i64> = keys()
        .filter_map(|key| match key {
            Value::Text(text) => {
                text.parse().ok().filter(|number: &i64| number.to_string() == **text)
            }
            _ => None,
        })
        .collect();
    let both = keys().find(|key| matches!(key, Value::Int(number) if texts.contains(number)))?;
    Some(format!("the keys {both} and \"{both}\" differ only in type, and are two registers"))
}

impl LoadedHistory {
    /// Reads all events from an iterator, and orders them [by their times](crate::by_time()).
    pub fn read<E: Into<Entry>>(
        events: impl Iterator<Item = Result<E, ReadError>>,
        reading: &HistoryOptions,
    ) -> Result<Self, ReadError> {
        Self::read_batches(&mut in_batches(events.map(|event| event.map(E::into))), reading)
    }

    /// Reads all events in batches, which is faster.
    pub fn read_batches(batches: Batches, reading: &HistoryOptions) -> Result<Self, ReadError> {
        let (mut order, mut ties) = (TimeOrder::default(), Ties::default());
        let in_order: Batches = &mut |batch| {
            order.next_batch(batches, batch)?;
            for entry in &*batch {
                ties.see(entry);
            }
            Ok(())
        };
        let mut history = Self::read_in_order(in_order, reading)?;
        history.add_gaps(order.gap());
        history.notes.extend(order.note());
        let misplaced = order.misplaced();
        if misplaced.gap.is_some() && order.gap().is_none() && history.may_cite(misplaced) {
            history.doubts.extend(misplaced.gap.clone());
        }
        if history.has_invocations
            && let Some(ties) = ties.finish()
        {
            history.doubts.extend(history.doubt_by(&ties));
        }
        Ok(history)
    }

    /// The doubt about the violations, if each of them rests on the order of two lines with the same time.
    fn doubt_by(&self, ties: &Ties) -> Option<Gap> {
        let budget = Budget { steps: STEPS_TO_CITE, ..Budget::GENEROUS };
        let mut first = None;
        for key in self.check(budget) {
            if let Finding::Invalid { anomaly, ops, .. } = key.finding {
                first = first.or(Some(ties.doubt(anomaly, &ops)?));
            }
        }
        first
    }

    /// Whether a counterexample may rest on one of these operations.
    fn may_cite(&self, misplaced: &Misplaced) -> bool {
        let budget = Budget { steps: STEPS_TO_CITE, ..Budget::GENEROUS };
        self.check(budget).any(|key| match key.finding {
            Finding::Valid { .. } => false,
            Finding::Invalid { ops, .. } => ops.iter().any(|op| misplaced.has(op.call)),
            Finding::Unknown { .. } => true,
        })
    }

    fn read_in_order(batches: Batches, reading: &HistoryOptions) -> Result<Self, ReadError> {
        let object = reading.program.as_ref().map(|_| Object::Own).or(reading.object);
        let reading = &HistoryOptions { object, ..reading.clone() };
        let batches: Batches = &mut |batch| {
            batches(batch)?;
            if reading.program.is_none() {
                whole_events(batch).for_each(vocabulary::for_any_object);
            }
            Ok(())
        };
        let (first, mut completions) = invoked(batches)?;
        let (mut before, only_completions) = (vec![first], completions.is_some());
        let batches: Batches = &mut |batch| {
            let Some(completions) = &mut completions else { return batches(batch) };
            completions.next_batch(batch);
            Ok(())
        };
        let (mut object, mut sniffer) = (reading.object, Sniffer::new(reading));
        while object.is_none()
            && let Some(batch) = before.last().filter(|batch| !batch.is_empty())
        {
            object = sniffer.see_each(batch)?;
            if object.is_none() {
                let mut batch = Vec::new();
                batches(&mut batch)?;
                before.push(batch);
            }
        }
        let object = match object {
            Some(object) => object,
            None => {
                let first = before.first().and_then(|batch| batch.first());
                sniffer.settle(first.map_or(0, Entry::line))?
            }
        };
        let mut notes = Vec::new();
        if reading.object.is_none() && object != Object::Register {
            notes.push(format!("detected as --model {} from its functions", object.name()));
        }
        if only_completions {
            let note = "there are no invocations, so each operation is taken to begin when the previous one of \
                        its process ended; the events must be in the order in which they ended";
            notes.push(note.to_owned());
        }
        let has_weaker = matches!(object, Object::Set | Object::Counter);
        let mut before = before.into_iter();
        let (mut inspector, mut in_the_end) = (Inspector::default(), false);
        // Such a field is then the timestamp of a commit.
        if only_completions || reading.version_order.is_some() {
            inspector.ignore_other_times();
        }
        let may_be_fenced = reading.object.is_none() && object == Object::Mutex;
        let (mut overlaps, mut has_tokens) = (false, false);
        let batches: Batches = &mut |batch| {
            match before.next() {
                Some(seen) => *batch = seen,
                None => batches(batch)?,
            }
            if object == Object::Register {
                whole_events(batch).try_for_each(vocabulary::for_register)?;
            }
            for entry in batch.iter() {
                inspector.see(entry);
                if let Entry::Whole(event) = entry {
                    overlaps |= event.extra("overlaps").is_some();
                    has_tokens |= may_be_fenced
                        && event.f == "acquire"
                        && matches!(event.value, Datum::Int(_));
                }
            }
            in_the_end |= has_weaker && batch.iter().any(is_eventual);
            Ok(())
        };
        let reading = HistoryOptions { object: Some(object), ..reading.clone() };
        let mut recorded = Self::of_object(object, batches, &reading, !only_completions)?;
        recorded.reading = reading;
        if in_the_end {
            let note = "each read must include everything acknowledged before it; --consistency \
                        convergence only requires that everything arrives eventually";
            notes.push(note.to_owned());
        }
        recorded.notes.append(&mut notes);
        let has_values = matches!(object, Object::Register | Object::Kv);
        let assumptions =
            inspector.assumptions(has_values, recorded.reading.version_order.as_deref());
        recorded.notes.extend(assumptions);
        recorded.outcomes = inspector.outcomes();
        recorded.has_invocations = !only_completions;
        recorded.has_sessions = !overlaps;
        let tokens = "acquires have numbers: use --model fenced-mutex if these are tokens, otherwise --model mutex";
        let (gaps, doubts) = inspector.findings();
        recorded.doubts.extend(doubts);
        recorded.doubts.extend(inspector.doubt_of_plain_lock().filter(|_| object == Object::Mutex));
        recorded
            .add_gaps(gaps.into_iter().chain(has_tokens.then(|| Gap::Untested(tokens.to_owned()))));
        Ok(recorded)
    }

    fn of_object(
        object: Object,
        batches: Batches,
        reading: &HistoryOptions,
        has_invocations: bool,
    ) -> Result<Self, ReadError> {
        reading.applies_to(object)?;
        match object.kind() {
            Kind::Registers => {
                let rules = reading.register_rules()?;
                let mut builder = Builder::default();
                for_each(batches, &mut |entry| builder.push_entry(entry))?;
                let (successors, history) = (builder.successors(), builder.finish());
                let by_key = InitialByKey::new(&rules.initial).map(|it| it.in_history(&history));
                let (initials, note) = by_key.unwrap_or_default();
                let notes =
                    [successors, note, keys_of_two_types(&history)].into_iter().flatten().collect();
                Ok(Self { notes, ..Self::of_keys(Registers { history, rules, initials }) })
            }
            Kind::Lists => {
                reading.no_initial()?;
                Self::of_transactions(batches, reading, Workload::Lists, has_invocations)
            }
            Kind::MultiRegister => {
                let (initial, nil_read) = (reading.register_values()?, reading.nil_read);
                let model = MultiRegister { initial, nil_read };
                let workload = Workload::Registers(model);
                Self::of_transactions(batches, reading, workload, has_invocations)
            }
            Kind::Model(read) => {
                let history = read(reading, batches)?;
                let parts = || (0..history.keys.len()).map(|key| history.part(key));
                let read = Read {
                    event_count: history.event_count,
                    op_count: parts().map(|part| part.calls().len()).sum(),
                    key_count: history.keys.len(),
                    is_tested: parts().any(|part| part.is_tested()),
                    notes: history.notes.clone(),
                };
                Ok(Self::new(object, read, Box::new(history)))
            }
            Kind::Program => {
                reading.no_initial()?;
                let program = reading.program.clone().ok_or_else(|| {
                    let problem =
                        "the model of this history is a program, which only runs if you name it";
                    ReadError::new(0, problem, "--model-command with its command")
                })?;
                let objects = OwnObjects::read(program, batches)?;
                let CallHistory { keys, event_count, .. } = &objects.history;
                let read = Read {
                    event_count: *event_count,
                    op_count: keys.iter().map(|(_, calls)| calls.len()).sum(),
                    key_count: keys.len(),
                    // Only the program can tell.
                    is_tested: true,
                    notes: objects.notes.clone(),
                };
                Ok(Self::new(object, read, Box::new(objects)))
            }
            Kind::TotalQueues => {
                reading.no_initial()?;
                let (read, history) = Self::of_calls(&UnorderedQueue::with_drains(), batches)?;
                let queues = TotalQueues::new(history.keys);
                let excused = queues.excused();
                let mut loaded = Self::new(object, read, Box::new(queues));
                loaded.add_gaps(excused);
                Ok(loaded)
            }
            Kind::Logs => {
                reading.no_initial()?;
                let (read, history) = Self::of_calls(&Log, batches)?;
                let settled = history.settled;
                let logs = by_log(history.keys.into_iter().flat_map(|(_, calls)| calls).collect());
                let read = Read { key_count: logs.len(), ..read };
                Ok(Self::new(object, read, Box::new(Logs { logs, settled })))
            }
        }
    }

    fn of_calls<M: Model>(
        model: &M,
        batches: Batches,
    ) -> Result<(Read, CallHistory<M::Op>), ReadError> {
        let (history, notes) = read_calls(model, batches)?;
        let read = Read {
            event_count: history.event_count,
            op_count: history.keys.iter().map(|(_, calls)| calls.len()).sum(),
            key_count: history.keys.len(),
            is_tested: history.keys.iter().any(|(_, calls)| model.is_tested(calls)),
            notes,
        };
        Ok((read, history))
    }

    /// Wraps a history of registers that is already in memory.
    pub fn of_registers(history: History, rules: RegisterOptions) -> Self {
        Self::of_keys(Registers { history, rules, initials: None })
    }

    fn of_keys(registers: Registers) -> Self {
        let Registers { history, rules, .. } = &registers;
        let reading = HistoryOptions {
            object: Some(Object::Register),
            initial: Some(rules.initial.to_datum()).filter(|initial| *initial != Datum::Nil),
            failed_cas: rules.failed_cas,
            nil_read: rules.nil_read,
            ..HistoryOptions::default()
        };
        let is_tested = history.keys.iter().enumerate().any(|(number, key)| {
            let interned = registers.interned(number);
            let mut seen = ReadAfterWrite::default();
            interned.items(&key.ops).any(|item| {
                let is_write = item.action.leaves().is_some();
                // This value was written, perhaps before the history began.
                let is_written =
                    item.action.observes().is_some_and(|value| value != interned.initial);
                let is_read = !matches!(item.action, Action::Write(_));
                seen.add((item.call, item.ret), is_read, is_write || is_written);
                seen.is_found()
            })
        });
        let read = Read {
            event_count: history.event_count,
            op_count: history.op_count(),
            key_count: history.keys.len(),
            is_tested,
            notes: Vec::new(),
        };
        Self { reading, ..Self::new(Object::Register, read, Box::new(registers)) }
    }

    fn new(object: Object, read: Read, keys: Box<dyn Keys>) -> Self {
        let Read { event_count, op_count, key_count, is_tested, notes } = read;
        let gap = match (op_count, is_tested) {
            (0, _) => Some(Gap::NoOperations),
            (_, false) => Some(Gap::NothingRead),
            (_, true) => None,
        };
        Self {
            object,
            reading: HistoryOptions::default(),
            event_count,
            op_count,
            key_count,
            notes,
            has_invocations: true,
            has_sessions: true,
            caveat: gap.as_ref().map(Caveat::from),
            gaps: gap.into_iter().collect(),
            doubts: Vec::new(),
            outcomes: [0; 3],
            keys,
        }
    }

    fn of_transactions(
        batches: Batches,
        reading: &HistoryOptions,
        mut workload: Workload,
        has_invocations: bool,
    ) -> Result<Self, ReadError> {
        let (object, kind) = match workload {
            Workload::Lists => (Object::ListAppend, transactions::Kind::Lists),
            Workload::Registers(_) => (Object::MultiRegister, transactions::Kind::Registers),
        };
        let mut builder = TransactionBuilder::new(kind, has_invocations, reading);
        for_each(batches, &mut |entry| builder.push(entry))?;
        let successors = builder.successors();
        let mut history = match &mut workload {
            Workload::Lists => builder.finish(&mut Vec::new()),
            Workload::Registers(registers) => builder.finish(&mut registers.initial),
        }?;
        let notes = successors.into_iter().chain(history.objects.note()).collect();
        let doubt = history.objects.doubt(history.transactions.len()).map(Gap::Misread);
        let incomplete = history.incomplete.take().map(Gap::Untested);
        let read = Read {
            event_count: history.event_count,
            op_count: history.transactions.len(),
            key_count: usize::from(!history.transactions.is_empty()),
            is_tested: history.is_tested(),
            notes,
        };
        let transactions = Transactions::new(history, workload, reading.allow_internal_anomalies);
        let mut loaded = Self::new(object, read, Box::new(transactions));
        loaded.gaps.splice(..0, incomplete);
        loaded.doubts.extend(doubt);
        loaded.caveat = loaded.gaps.first().map(Caveat::from);
        Ok(loaded)
    }
}
