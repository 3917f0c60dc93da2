//! Client operations, responses, and the only code that decides whether a response means ok, fail or info.

mod error;
mod lock;
mod own;
mod procedure;
mod stored_value;
mod transaction;

pub use error::{KnownError, StoreError};
pub use lock::LockAction;
pub use own::{ONLY_ARGUMENT, OwnAction};
pub use procedure::{GROUP_SIZE, OPENING_BALANCE, Procedure};
pub use stored_value::{Corrupt, StoredValue};
pub(crate) use transaction::ACCESSES_MAX;
pub use transaction::Transaction;

use quorate_checker::{Datum, EventKind};

use crate::protocol::{self, ClientReply, Key, NodeId, Value};

/// A client of a system. It contacts only the node named in the request and never falls back to another.
pub trait Client: Send + 'static {
    /// Sends an operation and waits for its response. If this future is dropped early, a late response must not be
    /// mistaken for the response to a later request.
    fn invoke(&mut self, request: Request) -> impl Future<Output = Response> + Send;

    /// Completes when the connection breaks while no request is pending.
    fn idle(&mut self) -> impl Future<Output = ()> + Send {
        std::future::pending()
    }

    /// Drops the connection and any response still in flight.
    fn disconnect(&mut self) {}
}

/// A request from a client process to one node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Request {
    /// The client process.
    pub process: u32,
    /// The node to contact.
    pub node: NodeId,
    /// The operation to perform.
    pub operation: Operation,
}

/// One operation on one object, such as a register or a queue.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Operation {
    /// The object.
    pub key: Key,
    /// The operation to apply to it.
    pub action: Action,
}

/// What an operation does to its object.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Action {
    /// Read a register's value, a counter's count or a set's elements.
    Read,
    /// Write a value to a register.
    Write(Value),
    /// Delete a register.
    Delete,
    /// Compare-and-set a register.
    Cas {
        /// The value that the register must hold; `None` if it must never have been written.
        expected: Option<Value>,
        /// The value to write if it matches.
        new: Value,
    },
    /// Add an amount to a counter.
    Add(Value),
    /// Insert an element, 0 to 62, into a set.
    Insert(Value),
    /// Append a value to a queue.
    Enqueue(Value),
    /// Remove the head of a queue.
    Dequeue,
    /// Append a record to a log, which assigns it an offset.
    Send(Value),
    /// Read the first record of a log from this offset on.
    Poll(Version),
    /// Read and write lists or registers in a transaction.
    Transact(Transaction),
    /// Generate an identifier.
    Generate,
    /// Send a number that the node must return.
    Echo(Value),
    /// Acquire, use or release a lock.
    Lock(LockAction),
    /// Read or change a group of rows, such as the accounts of a bank.
    Call(Procedure),
    /// An operation of an object that the user has a model of.
    Modelled(OwnAction),
    /// An operation that a rule of the user defines.
    Own {
        /// Its place among the operations of that rule.
        operation: usize,
        /// What it may write, from 0 on.
        value: Value,
    },
}

impl Action {
    /// The most operations that a rule of the user can name.
    pub const OWN_MAX: usize = 64;

    /// The name used in histories.
    pub fn name(self) -> &'static str {
        match self {
            Self::Read => "read",
            Self::Delete => "delete",
            Self::Write(_) => "write",
            Self::Cas { .. } => "cas",
            Self::Add(_) | Self::Insert(_) => "add",
            Self::Enqueue(_) => "enqueue",
            Self::Dequeue => "dequeue",
            Self::Send(_) => "send",
            Self::Poll(_) => "poll",
            Self::Transact(_) => "txn",
            Self::Generate => "generate",
            Self::Echo(_) => "echo",
            Self::Own { .. } => "own",
            Self::Modelled(action) => action.function.name,
            Self::Lock(action) => action.name(),
            Self::Call(procedure) => procedure.name(),
        }
    }

    /// What a register holds once this has taken effect; `None` unless it changes a register.
    pub fn leaves(self) -> Option<Option<Value>> {
        match self {
            Self::Write(value) | Self::Cas { new: value, .. } => Some(Some(value)),
            Self::Delete => Some(None),
            _ => None,
        }
    }

    /// Whether its result shows the state of an object, and whether it changes that.
    pub fn reads_and_writes(self) -> (bool, bool) {
        match self {
            Self::Read | Self::Dequeue | Self::Poll(_) => (true, false),
            Self::Write(_)
            | Self::Delete
            | Self::Add(_)
            | Self::Insert(_)
            | Self::Enqueue(_)
            | Self::Send(_) => (false, true),
            Self::Cas { .. }
            | Self::Generate
            | Self::Echo(_)
            | Self::Lock(_)
            | Self::Own { .. } => (true, true),
            Self::Modelled(action) => (true, !action.function.reads),
            Self::Call(procedure) if procedure.is_read() => (true, false),
            Self::Call(procedure) => (matches!(procedure, Procedure::InsertIfNone(_)), true),
            Self::Transact(Transaction { first, others }) => {
                let values = || others.into_iter().flatten().map(|(_, value)| value).chain([first]);
                (values().any(|value| value.is_none()), values().any(|value| value.is_some()))
            }
        }
    }
}

/// The version that a system assigns to a written value, such as the offset of a record; later writes have higher
/// versions.
pub type Version = i64;

/// The outcome of a request as the client sees it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Response {
    /// The value read or dequeued; `None` if never written, if the queue was empty, or at the end of a log. A set is a
    /// bit mask, with element 0 in the lowest bit.
    Value(Option<Value>),
    /// The value read, and its version.
    ValueAt(Option<Value>, Version),
    /// Any other result: a transaction with the values that it read, an identifier, or an echo.
    Answer(Box<Datum>),
    /// A write, add, insert, enqueue or send was stored, or a compare-and-set succeeded.
    Written,
    /// Like `Written`, with the version of the new value.
    WrittenAt(Version),
    /// A compare-and-set failed because the register held this value.
    Differs(Option<Value>),
    /// The node cannot perform the operation and has not started it.
    Unavailable,
    /// The connection was refused, so nothing was sent.
    Refused,
    /// The connection broke after the request was sent.
    ConnectionLost,
    /// No response arrived in time.
    TimedOut,
    /// The system returned an error.
    Error(StoreError),
    /// The system returned something that no client has written.
    Corrupt(Box<Corrupt>),
}

impl Response {
    /// See [`KnownError::REJECTED`].
    pub const REJECTED: Self = Self::Error(StoreError::new(&KnownError::REJECTED));

    /// An error of the system: a [`KnownError`], perhaps [with its text](KnownError::with_text).
    pub fn error(error: impl Into<StoreError>) -> Self {
        Self::Error(error.into())
    }

    /// Whether it is this error, with any text.
    pub fn is_error(&self, known: &KnownError) -> bool {
        matches!(self, Self::Error(error) if error.known() == known)
    }

    /// The response to a read whose result the client cannot understand.
    pub fn malformed(text: &str) -> Self {
        static NO_INTEGER: KnownError =
            KnownError::fail("", KnownError::MALFORMED, "the value is not an integer");
        Self::Error(NO_INTEGER.with_text(&format!("{text} (no integer)")))
    }

    /// The value that a read or a rejected compare-and-set has found, if there was one.
    pub fn found(&self) -> Option<Value> {
        match self {
            Self::Value(value) | Self::ValueAt(value, _) | Self::Differs(value) => *value,
            _ => None,
        }
    }

    /// What the store has said, if this is an error that keeps its text.
    pub fn error_text(&self) -> Option<&str> {
        if let Self::Error(error) = self { error.text() } else { None }
    }

    /// Whether the response came from a node.
    pub fn is_of_node(&self) -> bool {
        match self {
            Self::Value(_)
            | Self::ValueAt(..)
            | Self::Answer(_)
            | Self::Written
            | Self::WrittenAt(_)
            | Self::Differs(_)
            | Self::Unavailable
            | Self::Error(_)
            | Self::Corrupt(_) => true,
            Self::Refused | Self::ConnectionLost | Self::TimedOut => false,
        }
    }

    /// Whether the node says that another shard has the key.
    pub fn is_of_another_shard(&self) -> bool {
        matches!(self, Self::Error(error) if error.name() == KnownError::OF_ANOTHER_SHARD)
    }

    /// The name of the error, if the node says that the table or stream with the test data does not exist.
    pub fn missing_container(&self) -> Option<&'static str> {
        let Self::Error(error) = self else { return None };
        [KnownError::NO_TABLE, KnownError::NO_STREAM].into_iter().find(|name| *name == error.name())
    }

    /// Whether the node reports a failure of its own, rather than refusing the operation.
    pub fn is_breakdown(&self) -> bool {
        let failures = [KnownError::INTERNAL, KnownError::UNKNOWN.name];
        matches!(self, Self::Error(error) if failures.contains(&error.name()))
    }
}

impl From<Action> for protocol::Request {
    fn from(action: Action) -> Self {
        match action {
            Action::Read => Self::Read,
            Action::Write(value) => Self::Write(value),
            Action::Delete => Self::Write(protocol::TOMBSTONE),
            Action::Cas { expected, new } => Self::Cas { expected, new },
            Action::Add(amount) => Self::Add(amount),
            Action::Insert(element) => Self::Insert(element),
            Action::Enqueue(value) => Self::Enqueue(value),
            Action::Dequeue => Self::Dequeue,
            Action::Send(value) => Self::Send(value),
            Action::Poll(offset) => Self::Poll(offset),
            Action::Lock(_) => unreachable!("clients build locks from reads and compare-and-sets"),
            Action::Transact(_)
            | Action::Generate
            | Action::Echo(_)
            | Action::Call(_)
            | Action::Modelled(_)
            | Action::Own { .. } => {
                unreachable!("no protocol has these objects, so workloads with both are rejected")
            }
        }
    }
}

impl From<ClientReply> for Response {
    fn from(reply: ClientReply) -> Self {
        match reply {
            ClientReply::Value(Some(protocol::TOMBSTONE)) => Self::Value(None),
            ClientReply::Value(value) => Self::Value(value),
            ClientReply::Written => Self::Written,
            ClientReply::Differs(found) => Self::Differs(found),
            ClientReply::Unavailable => Self::Unavailable,
        }
    }
}

/// The outcome of an operation.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Classified<'r> {
    /// Ok, fail or info.
    pub kind: EventKind,
    /// The value returned by an ok read, dequeue or poll.
    pub read: Option<Value>,
    /// Any other result.
    pub answer: Option<Box<Datum>>,
    /// The value found by a compare-and-set that did not match.
    pub observed: Option<Option<Value>>,
    /// The version of the value read or written, if the system reports versions.
    pub version: Option<Version>,
    /// The reason, if the outcome is not ok.
    pub error: Option<&'r str>,
}

/// Decides what a response means. Outcomes in doubt are info: a write that reached a single replica can surface at any
/// later time, so it has certainly failed only if it was never sent. A read changes nothing, so one without a response
/// has failed. A dequeue without a response may have removed an element.
pub fn classify<'r>(operation: &Operation, response: &'r Response) -> Classified<'r> {
    let done = Classified {
        kind: EventKind::Ok,
        read: None,
        answer: None,
        observed: None,
        version: None,
        error: None,
    };
    let not_ok = |kind, error| Classified { kind, error: Some(error), ..done.clone() };
    let unanswered = |error| match operation.action {
        Action::Read | Action::Poll(_) | Action::Echo(_) => not_ok(EventKind::Fail, error),
        Action::Call(procedure) if procedure.is_read() => not_ok(EventKind::Fail, error),
        Action::Modelled(action) if action.function.reads => not_ok(EventKind::Fail, error),
        Action::Write(_)
        | Action::Modelled(_)
        | Action::Delete
        | Action::Cas { .. }
        | Action::Add(_)
        | Action::Insert(_)
        | Action::Enqueue(_)
        | Action::Dequeue
        | Action::Send(_)
        | Action::Transact(_)
        | Action::Lock(_)
        | Action::Call(_)
        | Action::Own { .. }
        | Action::Generate => not_ok(EventKind::Info, error),
    };
    match *response {
        Response::Value(read) => Classified { read, ..done },
        Response::Answer(ref answer) => Classified { answer: Some(answer.clone()), ..done },
        Response::ValueAt(read, version) => Classified { read, version: Some(version), ..done },
        Response::Written => done,
        Response::WrittenAt(version) => Classified { version: Some(version), ..done },
        Response::Differs(found) => {
            Classified { observed: Some(found), ..not_ok(EventKind::Fail, "differs") }
        }
        Response::Unavailable => not_ok(EventKind::Fail, "unavailable"),
        Response::Refused => not_ok(EventKind::Fail, "refused"),
        Response::ConnectionLost => unanswered("connection-lost"),
        Response::TimedOut => unanswered("timed-out"),
        Response::Error(ref error) if error.is_definite() => not_ok(EventKind::Fail, error.name()),
        Response::Error(ref error) => unanswered(error.name()),
        Response::Corrupt(ref corrupt) => match corrupt.answer() {
            Some(answer) => Classified { answer: Some(Box::new(answer)), ..done },
            None => not_ok(EventKind::Fail, "differs"),
        },
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::protocol::Object;

    #[test]
    fn an_error_that_is_not_known_is_no_answer() {
        const TABLE: &[KnownError] =
            &[KnownError::fail("no leader", "no-leader", "it was never proposed")];
        let of = |action, said| {
            let response = Response::error(KnownError::find(TABLE, said));
            let completion = classify(&Operation { key: 0, action }, &response);
            (completion.kind, completion.error.unwrap().to_owned())
        };
        let write = Action::Write(1);
        assert_eq!(of(write, "server: no leader"), (EventKind::Fail, "no-leader".to_owned()));
        assert_eq!(of(write, "disk on fire"), (EventKind::Info, "unknown-error".to_owned()));
        assert_eq!(of(Action::Read, "disk on fire"), (EventKind::Fail, "unknown-error".to_owned()));
    }

    #[test]
    fn only_what_was_never_sent_has_failed_for_certain() {
        let kind = |action, response| classify(&Operation { key: 0, action }, &response).kind;
        let objects = Object::ALL.map(|object| Action::write_of(object, 1));
        let others = [Action::Cas { expected: Some(1), new: 2 }, Action::Delete, Action::Dequeue];
        let looks = [Action::Read, Action::Poll(3), Action::Echo(1)];
        for action in objects.into_iter().chain(others).filter(|action| !looks.contains(action)) {
            assert_eq!(kind(action, Response::Written), EventKind::Ok);
            assert_eq!(kind(action, Response::Refused), EventKind::Fail);
            assert_eq!(kind(action, Response::Differs(Some(2))), EventKind::Fail);
            assert_eq!(kind(action, Response::Unavailable), EventKind::Fail);
            assert_eq!(kind(action, Response::ConnectionLost), EventKind::Info);
            assert_eq!(kind(action, Response::TimedOut), EventKind::Info);
        }
        assert_eq!(kind(Action::Read, Response::Value(None)), EventKind::Ok);
        for look in looks {
            assert_eq!(kind(look, Response::TimedOut), EventKind::Fail);
        }
    }
}
