//! The requests of clients and the replies to them, which all protocols share.

use serde::{Deserialize, Serialize};

use super::OwnObject;
use super::setting::names;
use super::{Key, Value};

/// The id of a client's request, unique in a cluster.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
pub struct RequestId(pub u64);

/// A client's request to a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct ClientRequest {
    /// The id, which the reply repeats.
    pub id: RequestId,
    /// The client process, which is the writer in versions.
    pub process: u32,
    /// The object to operate on.
    pub key: Key,
    /// The operation.
    pub request: Request,
}

/// An operation on an object.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Request {
    /// Return the value.
    Read,
    /// Replace the value.
    Write(Value),
    /// Replace the value if it equals the expected one.
    Cas {
        /// The expected value; `None` if the register must not have been written.
        expected: Option<Value>,
        /// The new value.
        new: Value,
    },
    /// Add this amount to a counter.
    Add(Value),
    /// Add this element, 0 to 62, to a set.
    Insert(Value),
    /// Append this element to a queue.
    Enqueue(Value),
    /// Remove an element from a queue.
    Dequeue,
    /// Append this record to a log.
    Send(Value),
    /// Return the first record of a log from this offset on.
    Poll(i64),
}

names! {
    /// The kind of object that clients operate on.
    #[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Hash)]
    Object => {
        /// Registers: read, write and compare-and-set.
        #[default]
        Register = "register",
        /// Counters: read and add.
        Counter = "counter",
        /// Sets: read and add.
        Set = "set",
        /// Queues: enqueue and dequeue.
        Queue = "queue",
        /// Logs: send a record to the end, and poll the record at an offset.
        Log = "log",
        /// Lists: append and read in transactions.
        List = "list",
        /// Registers: write and read in transactions.
        RwRegister = "rw-register",
        /// Generators of unique identifiers.
        IdGenerator = "id-generator",
        /// Services that return what they receive.
        Echo = "echo",
        /// Locks: acquire and release.
        Mutex = "mutex",
        /// Locks with fencing tokens, which clients build from registers with compare-and-set.
        FencedMutex = "fenced-mutex",
        /// Locks with fencing tokens that expire, each with a resource that its holders write to.
        Lease = "lease",
        /// Banks: transfer money between accounts, and read all balances.
        Bank = "bank",
        /// Predicates: insert a row unless one matches (Adya's G2).
        AdyaG2 = "adya-g2",
        /// Groups of counters: increment one, and read all.
        Monotonic = "monotonic",
        /// Sets with a row for each element: insert one, and read all.
        CausalReverse = "causal-reverse",
        /// Groups of registers: write each once, and read all in a transaction.
        LongFork = "long-fork",
    } or
    /// An object that a workload declares, with a program as its model.
    Own(&'static OwnObject)
}

/// A node's reply to a client. There is none if no quorum answers.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum ClientReply {
    /// The value; `None` if it was never written.
    Value(Option<Value>),
    /// The write is stored as durably as the protocol guarantees, or the compare-and-set has replaced the value.
    Written,
    /// A compare-and-set found this value instead of the expected one, and changed nothing.
    Differs(Option<Value>),
    /// The node has not started the request, so it has certainly failed.
    Unavailable,
}
