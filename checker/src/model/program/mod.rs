//! A model that is a program of the user's. It reads a state and an operation from one line of JSON, and answers with
//! the next state and the result.
//!
//! The program may allow several outcomes, so a state of the [`Model`] is the set of its states that are still possible.

mod lines;
mod memory;

use std::cell::RefCell;
use std::rc::Rc;
use std::sync::Arc;
use std::{fmt, io};

use rustc_hash::FxHashSet;

use super::{Model, Operation};
use crate::budget::Cancel;
use crate::datum::{Datum, brief};
use crate::error::ReadError;
use crate::gap::Gap;

use lines::Question;
pub(crate) use memory::Memory;
use memory::StateId;

/// Carries questions to a program that is a sequential model.
pub trait Program: fmt::Debug + Send + Sync {
    /// Writes one line to the program, and returns the line with which it answers. Neither has a line break.
    ///
    /// # Errors
    /// If the program does not answer with exactly one line, or the check is cancelled meanwhile. The message follows
    /// "your model", as in "exited with status 3".
    fn ask(&self, line: &str, cancel: Cancel) -> io::Result<String>;
}

/// Asks a program about these functions and arguments in its first state. Returns why it is no model, if that shows.
#[doc(hidden)]
pub fn first_failure<'a>(
    program: Arc<dyn Program>,
    operations: impl Iterator<Item = (&'a str, Datum)>,
    cancel: Cancel,
) -> Option<Gap> {
    let mut memory = Memory::new(program);
    for (f, value) in operations {
        memory.outcomes(StateId::NULL, &Question::new(f, &value), cancel);
    }
    memory.conclude(cancel);
    memory.gap()
}

/// An operation of any function.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct OwnOp {
    pub(crate) question: Question,
    /// What it returned; `None` if its outcome is unknown.
    pub(crate) result: Option<Datum>,
}

/// The states of the program that are possible, in ascending order.
pub(crate) type Possible = Rc<[StateId]>;

/// The program as the model of one key.
pub(crate) struct Asking<'a> {
    memory: RefCell<&'a mut Memory>,
    cancel: Cancel,
    /// The operations that were seen to change a state.
    changers: RefCell<FxHashSet<OwnOp>>,
    /// Their functions.
    changing: RefCell<FxHashSet<String>>,
}

impl<'a> Asking<'a> {
    pub(crate) fn new(memory: &'a mut Memory, cancel: Cancel) -> Self {
        let (changers, changing) = Default::default();
        Self { memory: RefCell::new(memory), cancel, changers, changing }
    }

    /// Does some work in which no remembered answer counts before the program has repeated it.
    pub(crate) fn asking_again<T>(&self, work: impl FnOnce() -> T) -> T {
        self.memory.borrow_mut().repeated = Some(FxHashSet::default());
        let done = work();
        self.memory.borrow_mut().repeated = None;
        done
    }

    /// Does some work with remembered answers, even while [asking again](Self::asking_again).
    pub(crate) fn trusting<T>(&self, work: impl FnOnce() -> T) -> T {
        let repeated = self.memory.borrow_mut().repeated.take();
        let done = work();
        self.memory.borrow_mut().repeated = repeated;
        done
    }

    /// The results that the program allows for an operation in these states, as text.
    pub(crate) fn results(&self, states: &Possible, op: &OwnOp) -> Vec<String> {
        let (mut memory, mut results) = (self.memory.borrow_mut(), Vec::new());
        for state in states.iter() {
            for outcome in memory.outcomes(*state, &op.question, self.cancel).iter() {
                let result = outcome.result.as_ref().map(Datum::brief);
                results.extend(result.filter(|result| !results.contains(result)));
            }
        }
        results
    }

    /// The states as the program wrote them, shortened.
    pub(crate) fn show(&self, states: &Possible) -> String {
        let memory = self.memory.borrow();
        either(&states.iter().map(|state| brief(memory.text(*state))).collect::<Vec<_>>())
    }
}

/// Lists the first few alternatives.
pub(crate) fn either(texts: &[String]) -> String {
    const LISTED_MAX: usize = 3;
    let listed = texts[..texts.len().min(LISTED_MAX)].join(" or ");
    match texts.len().saturating_sub(LISTED_MAX) {
        0 => listed,
        more => format!("{listed} or {more} more"),
    }
}

impl Model for Asking<'_> {
    type Op = OwnOp;
    type State = Possible;

    fn initial(&self) -> Possible {
        Rc::new([StateId::NULL])
    }

    fn op(&self, operation: &Operation) -> Result<Option<OwnOp>, ReadError> {
        let question = Question::new(operation.f(), &operation.invocation.value);
        let result = operation.result().map(|event| lines::comparable(&event.value));
        Ok(operation.unless_failed(OwnOp { question, result }))
    }

    fn step(&self, states: &Possible, op: &OwnOp) -> Result<Possible, String> {
        let mut next = Vec::new();
        for state in states.iter() {
            let outcomes = self.memory.borrow_mut().outcomes(*state, &op.question, self.cancel);
            let fitting = outcomes.iter().filter(|outcome| outcome.fits(op.result.as_ref()));
            next.extend(fitting.map(|outcome| outcome.state));
        }
        if next.is_empty() {
            let says = match &self.results(states, op)[..] {
                [] => "that it cannot happen".to_owned(),
                results => either(results),
            };
            return Err(format!("your model says {says} in state {}", self.show(states)));
        }
        next.sort_unstable();
        next.dedup();
        // An operation that only rules out some states still changes what may follow.
        if next[..] != states[..] && !self.changers.borrow().contains(op) {
            self.changers.borrow_mut().insert(op.clone());
            self.changing.borrow_mut().insert(op.question.function().to_owned());
        }
        Ok(next.into())
    }

    /// After a search that found no order, it has been tried in every state in which it could take effect.
    fn is_read_only(&self, op: &OwnOp) -> bool {
        !self.changers.borrow().contains(op)
    }

    fn learns_reads(&self) -> bool {
        true
    }

    fn seems_to_read(&self, op: &OwnOp) -> bool {
        !self.changing.borrow().contains(op.question.function())
    }

    fn describe(&self, op: &OwnOp) -> String {
        let returned = op.result.as_ref().map_or_default(|result| format!(" → {}", result.brief()));
        format!("{}{returned}", op.question)
    }
}
