//! Finds operations that only their lines put in order: one began at the very time at which another had ended.
//!
//! If a script wrote the lines as things happened, that order is real. If somebody sorted them by a coarse time, it
//! is not, and the history does not say which.

use std::collections::BTreeMap;

use rustc_hash::FxHashMap;

use crate::anomaly::Anomaly;
use crate::certificate::CitedCall;
use crate::event::{EventKind, Process};
use crate::gap::{Gap, Step};
use crate::plain::Entry;

/// An event that shares its time with one of another process.
#[derive(Clone, Copy)]
struct Tied {
    time: i64,
    position: u32,
    line: u64,
    process: Process,
    /// The hashes of its key and its value.
    content: Option<(u64, u64)>,
}

/// The ties in the events so far, which are in the order of their times.
#[derive(Default)]
pub(crate) struct Ties {
    position: u32,
    /// The first time, and whether there is another. Some scripts write 0 for every time.
    first: Option<(i64, bool)>,
    /// By process, the position of its open invocation.
    open: FxHashMap<Process, u32>,
    /// The completions at the latest time that are not known to be tied yet, with their invocations.
    latest: Vec<(u32, Tied)>,
    /// The time of the latest completion.
    ended: Option<i64>,
    /// Tied invocations and completions, by the position of the invocation.
    calls: BTreeMap<u32, Tied>,
    returns: FxHashMap<u32, Tied>,
}

impl Ties {
    /// Processes the next event.
    #[inline]
    pub(crate) fn see(&mut self, entry: &Entry) {
        self.position = self.position.saturating_add(1);
        // An index states the order.
        let Some(time) = entry.time().filter(|_| entry.index().is_none()) else { return };
        let (process, position) = (entry.process(), self.position);
        if process == Process::Nemesis {
            return;
        }
        let (first, has_another) = self.first.get_or_insert((time, false));
        *has_another |= time != *first;
        let content = Step::of(entry).and_then(|step| Some((step.key, step.value?)));
        let event = Tied { time, position, line: entry.line(), process, content };
        if self.ended != Some(time) {
            self.latest.clear();
        }
        if entry.kind() == EventKind::Invoke {
            self.open.insert(process, position);
            if self.ended == Some(time) {
                self.calls.insert(position, event);
                self.returns.extend(self.latest.drain(..));
            }
        } else if let Some(call) = self.open.remove(&process)
            && entry.kind() != EventKind::Info
        {
            self.ended = Some(time);
            self.latest.push((call, event));
        }
    }

    /// Whether operations of different processes are tied anywhere.
    pub(crate) fn exist(&self) -> bool {
        let processes: FxHashMap<i64, Process> =
            self.calls.values().map(|call| (call.time, call.process)).collect();
        let differs = |event: &Tied| processes.get(&event.time) != Some(&event.process);
        self.first.is_some_and(|(_, has_another)| has_another)
            && self.calls.values().chain(self.returns.values()).any(differs)
    }

    /// The doubt about a counterexample that may rest on a tie.
    pub(crate) fn doubt(&self, anomaly: Anomaly, cited: &[CitedCall]) -> Option<Gap> {
        let mut returns = cited.iter().filter_map(|op| self.returns.get(&op.call));
        returns.find_map(|ended| {
            // A counterexample leaves out the write that would explain a read, if that began too late.
            let matters = |call: &Tied| {
                cited.iter().any(|op| op.call == call.position)
                    || anomaly == Anomaly::FutureRead
                    || call.content.is_some() && call.content == ended.content
            };
            let later = self.calls.range(ended.position..).map(|(_, call)| call);
            let mut tied = later.take_while(|call| call.time == ended.time);
            let begun = tied.find(|call| call.process != ended.process && matters(call))?;
            Some(Gap::Misread(format!(
                "a violation rests on the order of lines {} and {}, which have the same time: check --merge counts \
                 such operations as concurrent, and --field ignore=time trusts the order of the lines",
                ended.line, begun.line
            )))
        })
    }
}
