//! Remembers the answers of a program, since a question takes far longer than a step of the search.

use std::io;
use std::sync::Arc;

use rustc_hash::{FxHashMap, FxHashSet};

use super::Program;
use super::lines::{self, Question, Written};
use crate::budget::Cancel;
use crate::datum::{Datum, shorten};
use crate::gap::Gap;

/// The first so many questions are asked again, and then one in so many.
const SAMPLE: usize = 64;
/// The answers for earlier keys are forgotten once they take this many bytes.
const KEPT_BYTES: usize = 256 << 20;
/// The answers for one key may take this many bytes.
const BYTES_MAX: usize = 2 << 30;
/// Approximate size of an answer without its texts.
const BYTES_PER_ANSWER: usize = 200;
/// Characters of a line that a message quotes.
const QUOTED_MAX: usize = 200;

/// The number of a state of the program.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub(crate) struct StateId(u32);

impl StateId {
    /// The first state.
    pub(super) const NULL: Self = Self(0);
}

/// A next state, with the result that goes with it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Next {
    pub(super) state: StateId,
    /// `None` if any result fits.
    pub(super) result: Option<Datum>,
}

impl Next {
    /// Whether it fits what an operation returned; `None` if that is unknown.
    pub(super) fn fits(&self, returned: Option<&Datum>) -> bool {
        self.result.as_ref().zip(returned).is_none_or(|(result, returned)| result == returned)
    }
}

/// Why no answer of a program counts.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Failure {
    #[error("your model {error} (it was asked {question})")]
    Unanswered { question: String, error: io::Error },
    #[error("your model answered {question} with `{answer}`: {error}")]
    Malformed { question: String, answer: String, error: serde_json::Error },
    #[error(
        "your model answered {question} in two ways, the second time with {answer}; an answer may only depend on its \
         line, and lists all outcomes"
    )]
    Inconsistent { question: String, answer: String },
    #[error(
        "the states of your model take more than 2 GiB for one key; use smaller states, or more keys"
    )]
    TooLarge,
}

type Asked = (StateId, Question);

/// A program, and all that it has said.
pub(crate) struct Memory {
    program: Arc<dyn Program>,
    states: Vec<Arc<str>>,
    numbers: FxHashMap<Arc<str>, StateId>,
    answers: FxHashMap<Asked, Arc<[Next]>>,
    bytes: usize,
    /// The questions to ask again.
    sample: Vec<Asked>,
    /// While remembered answers are in doubt: the questions that were asked again.
    pub(super) repeated: Option<FxHashSet<Asked>>,
    /// Once there is one, every operation is impossible, which ends all searches.
    pub(crate) failure: Option<Failure>,
}

impl Memory {
    pub(crate) fn new(program: Arc<dyn Program>) -> Self {
        let null: Arc<str> = "null".into();
        Self {
            program,
            states: vec![Arc::clone(&null)],
            numbers: FxHashMap::from_iter([(null, StateId::NULL)]),
            answers: FxHashMap::default(),
            bytes: 0,
            sample: Vec::new(),
            repeated: None,
            failure: None,
        }
    }

    /// Why no verdict stands, if the program has failed.
    pub(crate) fn gap(&self) -> Option<Gap> {
        self.failure.as_ref().map(|failure| Gap::Misread(failure.to_string()))
    }

    pub(super) fn text(&self, state: StateId) -> &str {
        &self.states[state.0 as usize]
    }

    /// What may follow an operation in a state.
    pub(super) fn outcomes(
        &mut self,
        state: StateId,
        question: &Question,
        cancel: Cancel,
    ) -> Arc<[Next]> {
        let asked = (state, question.clone());
        let is_in_doubt = self.repeated.as_mut().is_some_and(|again| again.insert(asked.clone()));
        match self.answers.get(&asked) {
            _ if self.failure.is_some() => Arc::default(),
            Some(known) if !is_in_doubt => Arc::clone(known),
            _ => self.ask(asked, cancel).unwrap_or_else(|failure| {
                self.failure = Some(failure);
                Arc::default()
            }),
        }
    }

    /// Ends the work on a key. Its sample is asked again in reverse, which shows a program that keeps a state itself.
    pub(crate) fn conclude(&mut self, cancel: Cancel) {
        self.repeated = Some(FxHashSet::default());
        for (state, question) in std::mem::take(&mut self.sample).into_iter().rev() {
            self.outcomes(state, &question, cancel);
        }
        self.repeated = None;
        if self.bytes > KEPT_BYTES {
            *self = Self { failure: self.failure.take(), ..Self::new(Arc::clone(&self.program)) };
        }
    }

    fn ask(&mut self, asked: Asked, cancel: Cancel) -> Result<Arc<[Next]>, Failure> {
        let line = asked.1.line(self.text(asked.0));
        let question = || shorten(&line, QUOTED_MAX);
        let answer = (self.program.ask(&line, cancel))
            .map_err(|error| Failure::Unanswered { question: question(), error })?;
        let quoted = || shorten(&answer, QUOTED_MAX);
        let written = lines::outcomes(&answer).map_err(|error| Failure::Malformed {
            question: question(),
            answer: quoted(),
            error,
        })?;
        let mut outcomes: Vec<Next> = written.into_iter().map(|one| self.numbered(one)).collect();
        outcomes.sort_unstable();
        let outcomes: Arc<[Next]> = outcomes.into();
        match self.answers.insert(asked.clone(), Arc::clone(&outcomes)) {
            Some(before) if before == outcomes => {}
            Some(_) => {
                return Err(Failure::Inconsistent { question: question(), answer: quoted() });
            }
            None => {
                let results = outcomes.iter().filter_map(|next| next.result.as_ref());
                self.bytes += BYTES_PER_ANSWER;
                self.bytes += results.map(Datum::weight).sum::<usize>() * size_of::<Datum>();
                let count = self.answers.len();
                self.sample
                    .extend((count <= SAMPLE || count.is_multiple_of(SAMPLE)).then_some(asked));
            }
        }
        if self.bytes > BYTES_MAX { Err(Failure::TooLarge) } else { Ok(outcomes) }
    }

    fn numbered(&mut self, Written { state, result }: Written<'_>) -> Next {
        let state = self.numbers.get(state.get()).copied().unwrap_or_else(|| {
            let (number, text) = (StateId(self.states.len() as u32), Arc::<str>::from(state.get()));
            self.bytes += text.len();
            self.states.push(Arc::clone(&text));
            self.numbers.insert(text, number);
            number
        });
        Next { state, result }
    }
}
