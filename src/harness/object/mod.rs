//! The kinds of objects that clients operate on. Each is declared in one place: how its operations are drawn, its
//! calls, its defaults, its final reads, its model and guarantee, what a test of it requires, and its words.

mod call;
mod draw;
mod locks;
mod messages;
mod operation;
mod own;
mod registers;
mod requirement;
mod rows;
mod services;
mod transactions;

use quorate_checker::{Datum, HistoryOptions, Object as Model};

use crate::client::Action;
use crate::promise::Condition;
use crate::protocol::{Object, Value};
use requirement::Requirement;

pub(crate) use call::any;
pub use call::{Call, Returns, register_value};
pub(crate) use draw::{Draw, SET_SIZE};
pub use draw::{Drawn, Values};
pub use operation::{ObjectOp, Span, Spans, keys_of, paired};

impl Object {
    /// The table of kinds.
    pub fn kind(self) -> &'static ObjectKind {
        match self {
            Self::Register => &registers::REGISTER,
            Self::Counter => &registers::COUNTER,
            Self::Set => &registers::SET,
            Self::Queue => &messages::QUEUE,
            Self::Log => &messages::LOG,
            Self::List => &transactions::LIST,
            Self::RwRegister => &transactions::RW_REGISTER,
            Self::LongFork => &transactions::LONG_FORK,
            Self::IdGenerator => &services::ID_GENERATOR,
            Self::Echo => &services::ECHO,
            Self::Mutex => &locks::MUTEX,
            Self::FencedMutex => &locks::FENCED_MUTEX,
            Self::Lease => &locks::LEASE,
            Self::Bank => &rows::BANK,
            Self::AdyaG2 => &rows::ADYA_G2,
            Self::Monotonic => &rows::MONOTONIC,
            Self::CausalReverse => &rows::CAUSAL_REVERSE,
            Self::Own(own) => own.kind(),
        }
    }
}

/// Everything that depends on the kind of an object.
#[expect(clippy::struct_excessive_bools, reason = "the properties are independent")]
pub struct ObjectKind {
    /// The names of its functions in `clients.mix`: that which reads, if there is one, that which writes, and perhaps
    /// `cas`.
    pub functions: &'static [&'static str],
    /// The action that shows its state.
    pub read: Action,
    /// The action that puts a value into it.
    pub(crate) write: fn(Value) -> Action,
    /// The result of a read in the history, given the value in the response.
    pub result: fn(Option<Value>) -> Datum,
    /// Its functions as a server outside Quorate gets them.
    pub calls: &'static [Call],
    /// How operations are drawn.
    pub(crate) draw: Draw,
    /// It is replaced by a new one after this many unique values.
    pub(crate) capacity: Option<Value>,
    /// The value that a check of the recovery writes.
    pub recovery_value: Value,

    /// The default number of objects in use at a time.
    pub keys: u32,
    /// The default number of operations after which one is replaced.
    pub ops_per_key: Option<u32>,
    /// Those of the fields `writers`, `values` and `fencing` of a workload that apply to it.
    pub fields: &'static [&'static str],
    /// How it is read after the last fault.
    pub final_reads: ReadAtTheEnd,

    /// The model that the checker uses.
    pub model: Model,
    /// The initial value for that model, if it needs one.
    pub(crate) initial: Option<Value>,
    /// The strongest condition that applies.
    pub strongest: Condition,
    /// What a store must guarantee for that condition to hold; `None` if it has the guarantee of the store.
    pub relies_on: Option<Condition>,
    /// Why that is enough, if the store's own reason does not say it.
    pub because: Option<&'static str>,
    /// What a history must have for a pass.
    requirements: &'static [Requirement],
    /// The number of consecutive keys that those look at together.
    group_size: i64,
    /// Whether each node of a program has a state of its own, so that each must serve a final read.
    pub is_per_node: bool,

    is_lock: bool,
    has_invariant: bool,
    has_transactions: bool,
    /// Whether it is read by predicate, which the user's SQL statements cannot replace.
    pub reads_by_predicate: bool,
    /// How reports speak of it.
    pub words: Words,
}

/// The ways to read objects after the last fault.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReadAtTheEnd {
    /// Through all nodes, or through two if that would take longer than the run.
    Once,
    /// Through all nodes in any case, as only one of them may serve clients.
    ThroughEveryNode,
    /// Element by element, up to the end.
    ToTheEnd,
}

/// How reports speak of a kind of object. The default for each is about linearizability.
pub struct Words {
    /// What one is called, if not by its name.
    noun: Option<&'static str>,
    /// The operation whose overlap with a read is reported.
    pub change: Option<&'static str>,
    /// The headline of a pass, if the name of the guarantee would claim more than was judged.
    pub holds: Option<&'static str>,
    /// What a valid history shows.
    pub valid: Option<&'static str>,
    /// What an invalid one shows, given a text such as `2 of 5 queues`.
    pub invalid: Option<fn(&str) -> String>,
    /// Why it is undecided, if that has another reason than the budget.
    pub undecided: Option<&'static str>,
}

impl Words {
    const BASE: Self =
        Self { noun: None, change: None, holds: None, valid: None, invalid: None, undecided: None };
}

impl ObjectKind {
    /// The properties that most kinds share.
    const BASE: Self = Self {
        functions: &["read", "write"],
        calls: &[],
        read: Action::Read,
        write: Action::Write,
        result: |value| value.map_or(Datum::Nil, Datum::Int),
        draw: Draw::Value(|drawn, _, _| drawn.unique()),
        capacity: None,
        // No other operation writes so high a value.
        recovery_value: 1_000_000_000,
        keys: 5,
        ops_per_key: None,
        fields: &[],
        final_reads: ReadAtTheEnd::Once,
        model: Model::Register,
        initial: None,
        strongest: Condition::Linearizable,
        relies_on: None,
        because: None,
        requirements: &[],
        group_size: 1,
        is_per_node: false,
        is_lock: false,
        has_invariant: false,
        has_transactions: false,
        reads_by_predicate: false,
        words: Words::BASE,
    };

    /// Those of applications with an invariant. Their objects have few operations each.
    const INVARIANT: Self = Self {
        recovery_value: 1,
        final_reads: ReadAtTheEnd::ThroughEveryNode,
        has_invariant: true,
        ..Self::BASE
    };

    /// How the checker reads a history of such objects.
    pub fn reading(&self) -> HistoryOptions {
        let initial = self.initial.map(Datum::Int);
        HistoryOptions { object: Some(self.model), initial, ..HistoryOptions::default() }
    }

    /// Whether the operations are needed to tell what a run tested.
    pub fn has_requirements(&self) -> bool {
        !self.requirements.is_empty() || self.model == Model::Own
    }
}

impl Object {
    /// What one of them is called in a sentence.
    pub fn noun(self) -> &'static str {
        self.kind().words.noun.unwrap_or(self.name())
    }

    /// Whether clients acquire and release it.
    pub fn is_lock(self) -> bool {
        self.kind().is_lock
    }

    /// Whether it stands for an application with an invariant, which a store either preserves or not: there are no
    /// weaker conditions to check.
    pub fn has_invariant(self) -> bool {
        self.kind().has_invariant
    }

    /// Whether its operations are transactions of several statements, to which an isolation level applies.
    pub fn has_transactions(self) -> bool {
        self.kind().has_transactions
    }
}

impl Condition {
    /// The strongest condition that applies to these objects. For queues and logs it is that nothing is lost.
    pub fn strongest(object: Object) -> Self {
        object.kind().strongest
    }
}

impl Action {
    /// The action that reads an object: for a queue it also removes an element, for a log it reads the first record.
    /// Only an attempt to acquire a lock shows whether it is held, and likewise for predicates.
    pub fn read_of(object: Object) -> Self {
        object.kind().read
    }

    /// The action that puts a value into an object.
    pub fn write_of(object: Object, value: Value) -> Self {
        match object {
            Object::Own(own) => own.change(value),
            _ => (object.kind().write)(value),
        }
    }
}
