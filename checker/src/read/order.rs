//! Orders the events of operations by their times.
//!
//! Intervals are closed: operations that share a moment are concurrent, since the clock does not say which came first.
//! Only a process that runs one operation at a time shows more: its next one began after the last had ended.

use std::collections::BTreeSet;

use rustc_hash::{FxHashMap, FxHashSet};

use super::times::Moment;
use crate::datum::Datum;
use crate::event::{Event, EventKind, Process};
use crate::gap::COARSE_CLOCK;
use crate::plain::Entry;

pub(super) struct Operation {
    pub(super) start: Moment,
    /// Absent only if the outcome is unknown.
    pub(super) end: Option<Moment>,
    pub(super) has_process: bool,
    // Boxed as in an entry, so that sorting does not need their memory twice.
    pub(super) invocation: Box<Event>,
    pub(super) completion: Box<Event>,
}

impl Operation {
    /// The mark of the harness for the end of all faults and writes.
    pub(super) fn settled(line: u64, position: i64) -> Self {
        let event = Event {
            line,
            index: None,
            time: None,
            process: Process::Nemesis,
            kind: EventKind::Info,
            f: "settled".into(),
            key: None,
            value: Datum::Nil,
            observed: None,
            extra: Vec::new(),
        };
        let (start, event) = (Moment::whole(position), Box::new(event));
        Self { start, end: None, has_process: true, invocation: event.clone(), completion: event }
    }

    fn client(&self) -> Option<u32> {
        match self.invocation.process {
            Process::Client(client) if self.has_process => Some(client),
            _ => None,
        }
    }

    /// When it is known to have ended.
    fn returned(&self) -> Option<i128> {
        self.end.filter(|_| self.completion.kind != EventKind::Info).map(|end| end.units)
    }

    /// Until when its process is busy. A client may give up an operation at any time.
    fn busy_until(&self) -> i128 {
        self.returned().unwrap_or(self.start.units)
    }

    /// Whether it ends just as the next one begins, which cannot have come before it.
    fn hands_over_to(&self, next: &Self) -> bool {
        let moment = next.start.units;
        self.returned() == Some(moment)
            && (self.start.units < moment || next.returned().is_some_and(|end| end > moment))
    }
}

/// The place of an event among those of the same moment.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Rank {
    Calls,
    /// A return and the next call of the same process.
    Handover,
    Returns,
}

/// Where the events of an operation go.
#[derive(Clone, Copy)]
struct Places {
    call: Rank,
    /// `None` for an unknown outcome that is recorded right after the call, to free the process.
    ret: Option<Rank>,
}

/// The processes under which the operations of one client run. A process has one open operation at a time.
#[derive(Default)]
struct Lanes {
    /// Each process, with the time until which it is busy.
    busy: BTreeSet<(i128, u32)>,
    /// The last operation of each process.
    last: FxHashMap<u32, usize>,
    /// The process of the client's last operation.
    current: Option<u32>,
}

/// Appends the events of all operations. Returns notes on what is unknown about their order.
pub(super) fn in_order(mut operations: Vec<Operation>, entries: &mut Vec<Entry>) -> Vec<String> {
    mark_coarse_clock(&mut operations);
    operations.sort_by_key(|it| (it.start.units, it.returned().unwrap_or(i128::MAX)));
    let (places, notes) = assign_processes(&mut operations);
    let mut events = Vec::with_capacity(2 * operations.len());
    for (operation, Places { call, ret }) in operations.into_iter().zip(places) {
        let Operation { start, end, mut invocation, mut completion, .. } = operation;
        if invocation.process == Process::Nemesis {
            completion.kind = EventKind::Info;
            *invocation = Event { time: invocation.time, ..(*completion).clone() };
        }
        let is_client = invocation.process != Process::Nemesis;
        events.push((start.units, call, Entry::Whole(invocation)));
        match (end, ret) {
            (Some(end), Some(ret)) => events.push((end.units, ret, Entry::Whole(completion))),
            (None, Some(_)) if completion.extra.is_empty() || !is_client => {}
            _ => events.push((start.units, call, Event { time: None, ..*completion }.into())),
        }
    }
    // The sort is stable, and keeps the events of a handover in the order of their operations.
    events.sort_by_key(|(moment, rank, _)| (*moment, *rank));
    entries.extend(events.into_iter().map(|(.., event)| event));
    notes
}

/// Notes in the first event if most operations begin and end in a moment in which another one does so, too. Their
/// order is unknown, so nearly any results would pass.
fn mark_coarse_clock(operations: &mut [Operation]) {
    let instant =
        operations.iter().filter(|it| it.end.is_some_and(|end| end.units == it.start.units));
    let mut moments: Vec<i128> = instant.map(|operation| operation.start.units).collect();
    moments.sort_unstable();
    let tied: usize =
        moments.chunk_by(PartialEq::eq).map(<[_]>::len).filter(|count| *count > 1).sum();
    let all = operations.len();
    let first = operations.iter_mut().find(|it| it.invocation.process != Process::Nemesis);
    if let Some(first) = first.filter(|_| 2 * tied > all) {
        first.invocation.extra.push((COARSE_CLOCK.into(), Datum::Bool(true)));
    }
}

/// Moves operations to other processes where their own is busy.
fn assign_processes(operations: &mut [Operation]) -> (Vec<Places>, Vec<String>) {
    let handovers = handovers(operations);
    let taken: FxHashSet<u32> = operations.iter().filter_map(Operation::client).collect();
    let mut unused = (0..).filter(|number| !taken.contains(number));
    let mut places = vec![Places { call: Rank::Calls, ret: Some(Rank::Returns) }; operations.len()];
    let mut clients: FxHashMap<u32, Lanes> = FxHashMap::default();
    let (mut moved, mut unnamed) = (Vec::new(), Vec::new());
    for number in 0..operations.len() {
        let operation = &operations[number];
        let (start, line) = (operation.start.units, operation.invocation.line);
        let (process, is_in_session) = match operation.client() {
            None if operation.has_process => continue,
            None => {
                unnamed.push(line);
                (unused.next().unwrap_or_default(), false)
            }
            Some(client) => {
                let lanes = clients.entry(client).or_default();
                let last = |process: &u32| lanes.last.get(process).map(|last| &operations[*last]);
                let handed = lanes.current.filter(|current| {
                    last(current).is_some_and(|last| last.hands_over_to(operation))
                        && handovers.get(&start) == Some(&client)
                });
                let is_free =
                    |process: &u32| last(process).is_none_or(|it| it.busy_until() < start);
                let earliest = lanes.busy.first().map(|(_, process)| *process);
                let process =
                    (handed.or(Some(client).filter(is_free)).or(earliest.filter(is_free)))
                        .or_else(|| unused.next())
                        .unwrap_or_default();
                if let Some(before) = lanes.last.insert(process, number) {
                    let last = &operations[before];
                    lanes.busy.remove(&(last.busy_until(), process));
                    if handed.is_some() {
                        (places[before].ret, places[number].call) =
                            (Some(Rank::Handover), Rank::Handover);
                    } else if last.end.is_none_or(|end| end.units >= start) {
                        places[before].ret = None;
                    }
                }
                lanes.busy.insert((operation.busy_until(), process));
                let is_in_session = lanes.current.replace(process).is_none_or(|it| it == process);
                moved.extend((!is_in_session && process != client).then_some(line));
                (process, is_in_session)
            }
        };
        let Operation { invocation, completion, .. } = &mut operations[number];
        if !is_in_session {
            invocation.extra.push(("overlaps".into(), Datum::Bool(true)));
        }
        (invocation.process, completion.process) =
            (Process::Client(process), Process::Client(process));
    }
    let note = |lines: &[u64], what: &str| {
        Some(format!("{what}: {}, the first in line {}", lines.len(), lines.iter().min()?))
    };
    let notes = [
        note(
            &unnamed,
            "operations without a `process` (see --field) each count as a process of their own",
        ),
        note(
            &moved,
            "operations that overlap or touch another of their process count as concurrent with it, under another process number",
        ),
    ];
    (places, notes.into_iter().flatten().collect())
}

/// For each moment, the client whose order is kept if it ends an operation and begins the next. In a sequence of
/// events, this is possible for only one: that of a second would order the operations of the two.
fn handovers(operations: &[Operation]) -> FxHashMap<i128, u32> {
    let mut last: FxHashMap<u32, &Operation> = FxHashMap::default();
    let (mut overlapping, mut wanted) = (FxHashSet::default(), Vec::new());
    for operation in operations {
        let Some(client) = operation.client() else { continue };
        let Some(before) = last.insert(client, operation) else { continue };
        if before.busy_until() > operation.start.units {
            overlapping.insert(client);
        } else if before.hands_over_to(operation) {
            let is_same_key = before.invocation.key == operation.invocation.key;
            wanted.push((is_same_key, operation.start.units, client));
        }
    }
    // The last one wins, and the order on one key matters most.
    wanted.sort_unstable();
    let sequential = wanted.into_iter().filter(|(.., client)| !overlapping.contains(client));
    sequential.map(|(_, moment, client)| (moment, client)).collect()
}
