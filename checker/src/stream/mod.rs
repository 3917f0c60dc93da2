//! Online checking: histories of registers are checked event by event, in memory independent of their length.
//!
//! The result is exact unless a value is written to a register again while its earlier write still matters. After
//! every completion, the register has the verdict of the history so far, in which pending operations are open.
//! Memory holds the open operations, the values that they may still observe, and writes of unknown outcome, which
//! may take effect at any later time.
//!
//! [`Stream`] does everything on one thread. [`check_in_parallel`] lets a [`StreamRouter`] process the events, and
//! passes the resulting events to [`StreamRegisters`] on other threads.

mod act;
mod only;
mod parallel;
mod register;
mod route;

use crate::error::ReadError;
use crate::event::Event;
use crate::linear::RegisterOptions;
use crate::plain::Entry;
use crate::value::Value;
use crate::verdict::Verdict;

pub use act::RegisterEvent;
pub use only::KeyFilter;
pub use parallel::check_in_parallel;
use register::Register;
pub use register::StreamResult;
pub use route::StreamRouter;

/// An online checker for a history of registers.
#[derive(Clone)]
pub struct Stream {
    router: StreamRouter,
    registers: StreamRegisters,
    worst: Verdict,
}

/// The registers of a stream, or a share of them: every `step`th.
///
/// Registers are independent. Those of one share are close together in memory, so processing events in large batches
/// per share is several times faster than processing them in order.
#[derive(Clone)]
pub struct StreamRegisters {
    initial: Value,
    step: u32,
    each: Vec<Register>,
}

/// The current result for one register of a stream.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StreamKey {
    /// The key; `None` if the history has a single unnamed register.
    pub key: Option<Value>,
    /// The result.
    pub result: StreamResult,
}

impl StreamResult {
    /// The corresponding verdict.
    pub fn verdict(self) -> Verdict {
        match self {
            Self::Valid => Verdict::Valid,
            Self::Invalid(_) => Verdict::Invalid,
            Self::Undecided(..) => Verdict::Unknown,
        }
    }
}

impl StreamRegisters {
    /// An empty share: with `step` 1 all registers, otherwise those whose indices have the same remainder modulo
    /// `step`.
    pub fn new(rules: &RegisterOptions, step: u32) -> Self {
        Self { initial: rules.initial.clone(), step: step.max(1), each: Vec::new() }
    }

    /// Applies an event to its register, which must belong to this share. Returns the register's new result.
    pub fn take(&mut self, act: &RegisterEvent) -> StreamResult {
        let place = (act.key / self.step) as usize;
        while self.each.len() <= place {
            self.each.push(Register::new(self.initial.clone()));
        }
        let register = &mut self.each[place];
        register.take(act);
        register.result
    }

    /// The result for each register, in the order of their indices.
    pub fn results(&self) -> impl Iterator<Item = StreamResult> + '_ {
        self.each.iter().map(|register| register.result)
    }
}

impl RegisterEvent {
    /// Index of the register, in the order of first invocations.
    pub fn key(&self) -> u32 {
        self.key
    }
}

impl Stream {
    /// An empty history.
    pub fn new(rules: RegisterOptions) -> Self {
        let registers = StreamRegisters::new(&rules, 1);
        Self { router: StreamRouter::new(rules), registers, worst: Verdict::Valid }
    }

    /// Adds the next event in the form that a [`Reader`](crate::Reader) returns.
    ///
    /// # Errors
    /// As [`Stream::push`].
    pub fn push_entry(&mut self, entry: &Entry) -> Result<(), ReadError> {
        let act = self.router.push_entry(entry)?;
        self.take(act.as_ref());
        Ok(())
    }

    /// Adds the next event. Nemesis events only count as positions.
    ///
    /// # Errors
    /// If the event contradicts earlier ones, as in [`Builder::push`](crate::Builder::push), except that a process
    /// that continues after an info is not detected.
    pub fn push(&mut self, event: &Event) -> Result<(), ReadError> {
        let act = self.router.push(event)?;
        self.take(act.as_ref());
        Ok(())
    }

    /// Number of events so far.
    pub fn event_count(&self) -> u32 {
        self.router.event_count()
    }

    /// Number of operations invoked so far.
    pub fn op_count(&self) -> u64 {
        self.router.op_count()
    }

    /// The result for each register, in the order of first invocations.
    pub fn keys(&self) -> impl Iterator<Item = StreamKey> + '_ {
        let results = (0..).zip(self.registers.results());
        results.map(|(number, result)| StreamKey { key: self.router.name(number).cloned(), result })
    }

    /// The overall verdict so far: the worst of all registers.
    pub fn verdict(&self) -> Verdict {
        self.worst
    }

    fn take(&mut self, act: Option<&RegisterEvent>) {
        if let Some(act) = act {
            self.worst = self.worst.max(self.registers.take(act).verdict());
        }
    }
}
