//! Pairs completions with invocations and enforces the rules for processes.

use rustc_hash::FxHashMap;

use crate::by_number::ByNumber;
use crate::call::{Call, OPEN, Outcome};
use crate::error::ReadError;
use crate::event::{Event, EventKind, NO_TIME, Name, PROCESS_MAX, Process};

/// Added to the number of a process each time it continues after an info.
const SUCCESSOR: u32 = 1_000_000;

/// Counts events and holds the open operations of all processes. `H` is what the caller keeps of an open operation.
#[derive(Clone)]
pub(crate) struct Pairing<H> {
    /// Number of events so far, which is the position of the latest.
    pub(crate) position: u32,
    /// Position of the last `settled` event, with which the harness marks the end of all faults and writes.
    pub(crate) settled: Option<u32>,
    processes: ByNumber<State<H>>,
    /// Whether processes that ended with an info are remembered.
    remembers: bool,
    /// New numbers of the processes that continued after an info.
    successors: FxHashMap<u32, u32>,
    /// The first such process, and the line of its info.
    first: Option<(u32, u64)>,
}

#[derive(Clone)]
enum State<H> {
    Open {
        handle: H,
        f: Name,
        line: u64,
    },
    /// The last operation ended with an info on this line. Later events with the same number belong to a new
    /// process, since that operation may still take effect.
    Retired {
        line: u64,
    },
}

impl<H> Default for Pairing<H> {
    fn default() -> Self {
        Self {
            position: 0,
            settled: None,
            processes: ByNumber::default(),
            remembers: true,
            successors: FxHashMap::default(),
            first: None,
        }
    }
}

impl<H> Pairing<H> {
    /// Forgets processes once they have no open operation, so that memory does not grow with their number. A process
    /// that continues after an info then keeps its number.
    pub(crate) fn forgetful() -> Self {
        Self { remembers: false, ..Self::default() }
    }

    /// Processes the next event. An invocation is passed to `begin` as an open operation; for a completion, returns
    /// what `begin` had made of the invocation. Nemesis events only count as positions.
    pub(crate) fn push(
        &mut self,
        event: &Event,
        begin: impl FnOnce(Call) -> Result<H, ReadError>,
    ) -> Result<Option<(H, Outcome)>, ReadError> {
        if self.is_full() {
            return Err(ReadError::new(event.line, "more than 4 billion events", "fewer"));
        }
        self.position += 1;
        let Process::Client(process) = event.process else {
            if event.f == "settled" {
                self.settled = Some(self.position);
            }
            return Ok(None);
        };
        if event.is_crash() && self.find(process).is_none() {
            return Ok(None);
        }
        if let Some(outcome) = Outcome::of(event.kind) {
            return self.complete(process, event).map(|handle| Some((handle, outcome)));
        }
        let call = Call {
            op: (),
            process: self.start(process, event)?,
            call: self.position,
            ret: OPEN,
            call_time: event.time.unwrap_or(NO_TIME),
            ret_time: NO_TIME,
        };
        let opened = State::Open { handle: begin(call)?, f: event.f.clone(), line: event.line };
        self.processes.insert(process, opened);
        Ok(None)
    }

    /// Whether no further event fits.
    #[inline]
    pub(crate) fn is_full(&self) -> bool {
        self.position >= OPEN - 1
    }

    /// Whether `process` may invoke an operation.
    #[inline]
    pub(crate) fn is_free(&self, process: u32) -> bool {
        self.processes.get(process).is_none()
    }

    /// The open operation of `process`.
    #[inline]
    pub(crate) fn find(&self, process: u32) -> Option<&H> {
        match self.processes.get(process)? {
            State::Open { handle, .. } => Some(handle),
            State::Retired { .. } => None,
        }
    }

    /// Counts an invocation by a process that [is free](Self::is_free).
    #[inline]
    pub(crate) fn open(&mut self, process: u32, f: Name, line: u64, handle: H) {
        self.position += 1;
        self.processes.insert(process, State::Open { handle, f, line });
    }

    /// Counts a completion of the open operation of `process`, and returns it.
    #[inline]
    pub(crate) fn close(&mut self, process: u32, kind: EventKind, line: u64) -> Option<H> {
        self.position += 1;
        let state = if kind == EventKind::Info && self.remembers {
            self.processes.insert(process, State::Retired { line })
        } else {
            self.processes.remove(process)
        };
        match state? {
            State::Open { handle, .. } => Some(handle),
            State::Retired { .. } => None,
        }
    }

    /// The process currently acting under this number.
    #[inline]
    pub(crate) fn identity(&self, process: u32) -> u32 {
        if self.successors.is_empty() {
            return process;
        }
        self.successors.get(&process).copied().unwrap_or(process)
    }

    /// Describes the processes that continued after an info, if any did.
    pub(crate) fn successors(&self) -> Option<String> {
        let (process, line) = self.first?;
        let successor = process + SUCCESSOR;
        Some(match self.successors.len() {
            1 => format!(
                "process {process} continued after its info in line {line}; from there on it \
                 counts as a new process, {successor}"
            ),
            count => format!(
                "{count} processes continued after an info; from there on each counts as a new \
                 process, such as {process} after line {line} as {successor}"
            ),
        })
    }

    /// The operations that are still open, in no particular order.
    pub(crate) fn into_open(self) -> impl Iterator<Item = H> {
        self.processes.into_values().filter_map(|state| match state {
            State::Open { handle, .. } => Some(handle),
            State::Retired { .. } => None,
        })
    }

    /// Checks that a process may invoke an operation, and returns the number under which it now acts.
    fn start(&mut self, process: u32, event: &Event) -> Result<u32, ReadError> {
        match self.processes.remove(process) {
            None => {}
            Some(State::Retired { line }) => {
                let successor = self.identity(process) + SUCCESSOR;
                // Only artificial histories reach the maximum.
                self.successors.insert(process, successor.min(PROCESS_MAX));
                self.first.get_or_insert((process, line));
            }
            Some(State::Open { f, line: open, .. }) => {
                return Err(ReadError::field(
                    event.line,
                    "process",
                    format!(
                        "process {process} invokes `{}` while its `{f}` of line {open} is still open",
                        event.f
                    ),
                    "one open operation per process",
                ));
            }
        }
        Ok(self.identity(process))
    }

    fn complete(&mut self, process: u32, event: &Event) -> Result<H, ReadError> {
        let line = event.line;
        match self.processes.remove(process) {
            Some(State::Open { handle, f, line: invoked }) => {
                if f != event.f && !event.is_crash() {
                    return Err(ReadError::field(
                        line,
                        "f",
                        format!("`{}` completes the `{f}` of line {invoked}", event.f),
                        format!("`{f}`"),
                    ));
                }
                if event.kind == EventKind::Info && self.remembers {
                    self.processes.insert(process, State::Retired { line });
                }
                Ok(handle)
            }
            Some(State::Retired { line: retired }) => Err(ReadError::field(
                line,
                "process",
                format!("process {process} continues after its info of line {retired}"),
                "no further events of a process after an info",
            )),
            None => Err(ReadError::field(
                line,
                "type",
                format!("`{}` of process {process} has no matching invoke", event.kind.name()),
                "an earlier invoke of the same process",
            )),
        }
    }
}
