//! Objects other than registers: one sequential specification per object, and a common search.
//!
//! A [`Model`] only needs to be deterministic, so the search uses only what holds for every object: operations are
//! linearized as late as possible, equal ones are interchangeable, and those that never change the state are
//! linearized as soon as possible.
//!
//! If a model names the [elements](Model::elements) of its operations, such as the members of a set, independent
//! elements are checked separately, and counterexamples are restricted to a few elements.

mod amounts;
mod append_list;
mod bank;
mod calls;
mod chain;
mod check;
mod counter;
mod echo;
mod erased;
mod etcd;
mod events;
mod fenced_lock;
mod growing;
mod kv;
mod log;
mod monotonic;
mod multi_register;
mod mutex;
mod object;
mod predicate;
mod program;
mod queue;
mod reading;
mod sequence;
mod set;
mod specification;
mod system;
mod total_queue;
mod unique_ids;
mod versioned_register;

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};

pub use amounts::Amount;
pub use append_list::AppendList;
pub use bank::Bank;
pub use calls::{CallBuilder, CallHistory, KeyCalls};
pub(crate) use check::check;
pub use counter::Counter;
pub(crate) use erased::{ModelHistory, Part, States, Typed, read_calls};
pub use etcd::Etcd;
pub use fenced_lock::FencedLock;
pub use kv::Kv;
pub(crate) use log::{Fault, Log, LogOp, Records, by_log};
pub use monotonic::Monotonic;
pub use multi_register::{MicroOp, MultiRegister};
pub use mutex::Mutex;
pub(crate) use object::Kind;
pub use predicate::AdyaG2;
pub(crate) use program::{Asking, Memory, OwnOp, either};
pub use program::{Program, first_failure};
pub use queue::{Next, PriorityQueue, Queue, QueueOf, QueueOp, Stack, Storage, UnorderedQueue};
pub use reading::{HistoryOptions, KeyOrder};
pub use sequence::{Bag, List};
pub use set::Set;
pub use specification::{Hints, Model, Operation, VersionOrder};
pub(crate) use total_queue::{Lost, Total};
pub use unique_ids::UniqueIds;
pub use versioned_register::VersionedRegister;

pub use crate::call::Call;
use crate::datum::Datum;
use crate::named::named;
use crate::value::Value;
use crate::verdict::{Budget, Engine, Proof, Verdict};

use object::{accesses, objects, read_empty, reads};

// A model is a file, a `mod` line above and a row here: names, description, functions, which events to expect if several
// objects share a function, and how to read a history. Help texts and messages follow this order.
objects! {
    Register: "register" | "cas-register", "Registers", ["read", "write", "cas"] => Kind::Registers;
    ListAppend: "list-append", "Transactions that append to lists and read them", ["txn"]
        if |event| accesses(event, Object::ListAppend) => Kind::Lists;
    MultiRegister: "multi-register" | "rw-register" | "long-fork", "Transactions that write and read several registers", ["txn", "init"]
        if |event| accesses(event, Object::MultiRegister) => Kind::MultiRegister;
    Mutex: "mutex", "A lock", ["acquire", "release"]
        => Kind::Model(|reading, batches| read_empty(Mutex, reading, batches));
    FencedMutex: "fenced-mutex", "A lock with fencing tokens", ["acquire", "release", "write"]
        if |_| false => Kind::Model(|reading, batches| read_empty(FencedLock::MUTEX, reading, batches));
    Lease: "lease", "A lock with fencing tokens that may expire", ["acquire", "release", "write"]
        if |_| false => Kind::Model(|reading, batches| read_empty(FencedLock::LEASE, reading, batches));
    Kv: "kv", "Strings by key", ["get", "put", "append"]
        if |event| event.f != "append" || matches!(event.value, Datum::Text(_))
        => Kind::Model(kv::read);
    Set: "set" | "set-full" | "causal-reverse", "A set", ["add", "broadcast", "remove", "contains", "read"]
        if |event| reads(event, |value| matches!(value, Datum::List(_) | Datum::Nil))
        => Kind::Model(set::read);
    Counter: "counter", "A counter", ["add", "increment", "decrement", "add-and-get", "get-and-add", "read"]
        if |event| reads(event, |value| matches!(value, Datum::Int(_) | Datum::Nil))
        => Kind::Model(|reading, batches| ModelHistory::read(Counter { initial: reading.count()? }, batches));
    Queue: "queue" | "fifo-queue", "A FIFO queue", ["enqueue", "dequeue"]
        => Kind::Model(|reading, batches| read_empty(Queue::default(), reading, batches));
    UnorderedQueue: "unordered-queue", "An unordered queue", ["enqueue", "dequeue"]
        => Kind::Model(|reading, batches| read_empty(UnorderedQueue::default(), reading, batches));
    Stack: "stack", "A stack", ["push", "pop"]
        => Kind::Model(|reading, batches| read_empty(Stack::default(), reading, batches));
    PriorityQueue: "priority-queue", "A priority queue of integers, the least first", ["insert", "poll"]
        if |event| !matches!(event.value, Datum::List(_) | Datum::Map(_)) => Kind::Model(|reading, batches| read_empty(PriorityQueue::default(), reading, batches));
    TotalQueue: "total-queue", "A queue that loses nothing but may reorder and repeat", ["enqueue", "dequeue", "drain"]
        => Kind::TotalQueues;
    Bank: "bank", "Bank accounts with a constant total, none negative", ["transfer", "read"]
        if |event| reads(event, |value| matches!(value, Datum::Map(_) | Datum::List(_)))
        => Kind::Model(bank::read);
    Monotonic: "monotonic", "Keys whose values only increase", ["inc", "read"]
        if |event| reads(event, |value| matches!(value, Datum::Map(_)))
        => Kind::Model(|reading, batches| read_empty(Monotonic, reading, batches));
    AdyaG2: "adya-g2", "Transactions that insert a row if none matches a predicate", ["insert"]
        if |event| event.value.as_pair().is_some_and(|(a, b)| (*a == Datum::Nil) != (*b == Datum::Nil))
        => Kind::Model(|reading, batches| read_empty(AdyaG2, reading, batches));
    Log: "log" | "kafka", "Kafka-style logs of records, by key", ["send", "poll", "txn", "assign", "subscribe", "crash"]
        if |event| accesses(event, Object::Log) => Kind::Logs;
    UniqueIds: "unique-ids", "A generator of unique identifiers", ["generate"]
        => Kind::Model(|reading, batches| read_empty(UniqueIds, reading, batches));
    Echo: "echo", "A service that returns what it receives", ["echo"]
        => Kind::Model(|reading, batches| read_empty(echo::Echo, reading, batches));
    AppendList: "append-only-list", "An append-only list", ["append", "read"]
        if |event| reads(event, |value| matches!(value, Datum::List(_)))
        => Kind::Model(|reading, batches| read_empty(AppendList, reading, batches));
    VersionedRegister: "versioned-register", "A register whose version counts its writes", ["read", "write"]
        if |_| false => Kind::Model(|reading, batches| versioned_register::read(true, reading, batches));
    RevisionedRegister: "revisioned-register", "A register whose version increases with each write", ["read", "write"]
        if |_| false => Kind::Model(|reading, batches| versioned_register::read(false, reading, batches));
    Etcd: "etcd", "The keys, revisions and leases of etcd, as its robustness tests record them", ["request"]
        => Kind::Model(etcd::read);
    Own: "own", "Any object, with a program as its model", [] => Kind::Program;
}

/// The evidence for a verdict on one key.
pub type CallProof = Proof<CallCounterexample>;

/// The shortest prefix of a history that is invalid when restricted to some elements.
///
/// It contains all operations that may change these elements, and as few read-only operations as possible.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CallCounterexample {
    /// The operations, in the order of their calls.
    pub ops: Vec<u32>,
    /// The elements to which the operations are restricted; `None` for the whole object.
    pub elements: Option<BTreeSet<Value>>,
    /// The position at which the prefix ends, a return of one of the operations. Operations that return later count
    /// as open.
    pub until: u32,
    /// Whether every element and every read-only operation is necessary for the contradiction.
    pub minimal: bool,
}

/// The result for one key.
#[derive(Debug, Clone)]
pub struct CallReport {
    /// The algorithm that decided.
    pub engine: Engine,
    /// The evidence for the verdict.
    pub proof: CallProof,
}

impl CallReport {
    /// The verdict on this key.
    pub fn verdict(&self) -> Verdict {
        self.proof.verdict()
    }
}

/// Lazily checks some keys of a history of `model` objects, given by their indices in the history.
///
/// The time may be exponential in the number of concurrent operations, up to the budget for each key.
pub fn check_calls<'h, M: Model>(
    model: &'h M,
    history: &'h CallHistory<M::Op>,
    keys: impl IntoIterator<Item = usize> + 'h,
    budget: Budget,
) -> impl Iterator<Item = CallReport> + 'h {
    keys.into_iter().map(move |key| check(&Typed::new(model, &history.keys[key].1), budget))
}
