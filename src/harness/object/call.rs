//! The operations of an object as a server outside Quorate gets them: a name, arguments in JSON, and a result in JSON. Client
//! programs and HTTP templates only carry these, and Maelstrom's messages have the same results.

use std::collections::BTreeSet;

use quorate_checker::Datum;
use serde_json::{Value as Json, json};

use crate::client::{
    Action, GROUP_SIZE, LockAction, OPENING_BALANCE, Operation, Procedure, Response, StoredValue,
};
use crate::object::SET_SIZE;
use crate::protocol::{Object, Value};

/// One function of an object.
#[derive(Debug, PartialEq, Eq)]
pub struct Call {
    /// The name of its template, and its `op` for a client program. Objects only share a name if a server treats them alike.
    pub name: &'static str,
    /// Its name in histories.
    pub(super) function: &'static str,
    /// The fields of a request. In a template, they are variables in capitals.
    pub arguments: &'static [&'static str],
    pub returns: Returns,
    /// Whether the state of the object may refuse it, as a lock that is held does.
    pub may_be_rejected: bool,
}

/// The form of a result.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Returns {
    Nothing,
    /// The value of a register or a counter, or an element of a queue.
    Value,
    Set,
    /// The elements of one list, which is read without a transaction.
    List,
    Accesses,
    Balances,
    Counters,
    /// The new value of one counter in a group.
    Count,
    Offset,
    Record,
    Token,
    /// An identifier, or an echo.
    Anything,
    /// Whatever a read of the user's own object returns. Its model judges that.
    OfOwnRead,
    /// The same for its other operations.
    OfOwnChange,
}

impl Call {
    pub(super) const fn new(
        name: &'static str,
        function: &'static str,
        arguments: &'static [&'static str],
        returns: Returns,
    ) -> Self {
        Self { name, function, arguments, returns, may_be_rejected: false }
    }

    pub(super) const fn rejectable(self) -> Self {
        Self { may_be_rejected: true, ..self }
    }

    /// The calls of a list on a server that has no transactions.
    pub const OF_SINGLE_LIST: &[Self] = &[
        Self::new("append", "append", &["key", "value"], Returns::Nothing),
        Self::new("read_list", "read", &["key"], Returns::List),
    ];

    /// The one among the calls of an object that carries out an action.
    pub fn find(calls: &'static [Self], action: Action) -> Option<&'static Self> {
        let function = match action {
            Action::Transact(transaction) if calls == Self::OF_SINGLE_LIST => {
                if transaction.first.is_some() { "append" } else { "read" }
            }
            _ => action.name(),
        };
        calls.iter().find(|call| call.function == function)
    }

    /// Its arguments for an operation on an object of this kind.
    pub fn arguments_of(
        &self,
        object: Object,
        Operation { key, action }: Operation,
    ) -> Vec<(&'static str, Json)> {
        if let Action::Modelled(action) = action {
            return [("key", json!(key))].into_iter().chain(action.arguments()).collect();
        }
        let argument = |name: &str| match (name, action) {
            ("key", _) => json!(key),
            ("txn", Action::Transact(transaction)) => json!(transaction.datum(object, key)),
            ("expected", Action::Cas { expected, .. }) => json!(expected),
            ("from", Action::Call(Procedure::Transfer { from, .. })) => json!(from),
            ("to", Action::Call(Procedure::Transfer { to, .. })) => json!(to),
            _ => json!(number_of(action)),
        };
        self.arguments.iter().map(|name| (*name, argument(name))).collect()
    }
}

/// The number that an action carries, such as a value, an amount, an offset or a token.
fn number_of(action: Action) -> Option<Value> {
    match action {
        Action::Read
        | Action::Delete
        | Action::Dequeue
        | Action::Generate
        | Action::Modelled(_)
        | Action::Lock(LockAction::Acquire) => None,
        Action::Write(number)
        | Action::Cas { new: number, .. }
        | Action::Add(number)
        | Action::Insert(number)
        | Action::Enqueue(number)
        | Action::Send(number)
        | Action::Poll(number)
        | Action::Echo(number)
        | Action::Own { value: number, .. }
        | Action::Lock(LockAction::Release(number) | LockAction::Write(number))
        | Action::Call(Procedure::Transfer { amount: number, .. }) => Some(number),
        Action::Transact(transaction) => transaction.first.map(|value| value.get().into()),
        Action::Call(
            Procedure::Increment(row) | Procedure::InsertIfNone(row) | Procedure::Insert(row),
        ) => Some(row.into()),
        Action::Call(Procedure::ReadBalances | Procedure::ReadCounters | Procedure::ReadRows) => {
            None
        }
    }
}

impl Returns {
    /// What an error says is expected.
    pub fn form(self) -> &'static str {
        match self {
            Self::Nothing => "nothing",
            Self::Value => "an integer, or null if there is none",
            Self::Set => "an array of distinct integers, such as [1, 2]",
            Self::List => "an array of integers, such as [1, 2]",
            Self::Accesses => {
                "the transaction as requested, with the result of each read in place of its null"
            }
            Self::Balances => {
                "an array with the balances of the 4 accounts, such as [25, 20, 30, 25]"
            }
            Self::Counters => "an array with the values of the 4 counters, such as [0, 2, 1, 0]",
            Self::Count => "the new value of the counter, as an integer",
            Self::Offset => "the offset of the record, as an integer",
            Self::Record => {
                "the first record from that offset on as [OFFSET, VALUE], or null at the end of the log"
            }
            Self::Token => "the fencing token, as an integer",
            Self::Anything => "any JSON but null, with integers beyond 64 bits as strings",
            Self::OfOwnRead | Self::OfOwnChange => "any JSON",
        }
    }

    /// Whether an object that does not exist has a result, too, which is that of null.
    pub fn may_be_missing(self) -> bool {
        matches!(
            self,
            Self::Value
                | Self::Set
                | Self::List
                | Self::Record
                | Self::Balances
                | Self::Counters
                | Self::OfOwnRead
        )
    }

    /// The response to an operation that has returned this; `None` if it has another form. The checker sees every element,
    /// also one that no client has written.
    pub fn response(
        self,
        object: Object,
        Operation { key, action }: Operation,
        result: &Json,
    ) -> Option<Response> {
        let answer = |datum| Response::Answer(Box::new(datum));
        let counter = |(row, count): (Value, Datum)| (Datum::text(&row.to_string()), count);
        Some(match (self, action) {
            (Self::Nothing, Action::Lock(LockAction::Acquire)) => Response::Value(None),
            (Self::Nothing, _) => Response::Written,
            (Self::Value, _) => Response::read(register_value(result)),
            (Self::Set, _) => {
                let elements = elements(result)?;
                let bit = |element: &StoredValue| -> Option<Value> {
                    element.integer().filter(|it| (0..=SET_SIZE).contains(it)).map(|it| 1 << it)
                };
                if elements.iter().collect::<BTreeSet<_>>().len() < elements.len() {
                    return None;
                }
                match elements.iter().try_fold(0, |bits: Value, element| Some(bits | bit(element)?))
                {
                    Some(bits) => Response::Value(Some(bits)),
                    None => Response::elements(elements, None),
                }
            }
            (Self::List, _) => Response::elements(elements(result)?, Some(key)),
            (Self::Accesses, Action::Transact(transaction)) => {
                completed(&transaction.datum(object, key), result, object == Object::List)?
            }
            (Self::Accesses, _) => return None,
            (Self::Balances, _) => answer(Datum::List(group(result, OPENING_BALANCE)?)),
            (Self::Counters, _) => {
                answer(Datum::Map((0..).zip(group(result, 0)?).map(counter).collect()))
            }
            (Self::Count, _) => answer(Datum::Map(vec![counter((
                number_of(action)?,
                Datum::Int(integer(result)?),
            ))])),
            (Self::Offset, _) => Response::WrittenAt(integer(result)?),
            (Self::Record, _) if register_value(result).is_none() => Response::Value(None),
            (Self::Record, _) => match &result.as_array()?[..] {
                [offset, value] if !value.is_array() => {
                    Response::read_at(Some(element(value)), integer(offset)?)
                }
                _ => return None,
            },
            (Self::Token, _) => Response::Value(Some(integer(result)?)),
            (Self::Anything, _) if is_rounded(result) => return None,
            (Self::Anything, _) => any(result)?,
            (Self::OfOwnRead | Self::OfOwnChange, _) => {
                answer(serde_json::from_value(result.clone()).ok()?)
            }
        })
    }
}

/// The value of a register: an integer, also as a string. Null and the empty string stand for a key that was never
/// written.
pub fn register_value(json: &Json) -> Option<StoredValue> {
    match json {
        Json::String(text) => (!text.is_empty()).then(|| StoredValue::parse(text)),
        other => StoredValue::of_json(other),
    }
}

fn integer(json: &Json) -> Option<Value> {
    json.as_i64().or_else(|| json.as_str()?.parse().ok())
}

fn element(json: &Json) -> StoredValue {
    register_value(json).unwrap_or_else(|| StoredValue::corrupt(json.to_string()))
}

fn elements(json: &Json) -> Option<Vec<StoredValue>> {
    match json {
        Json::Array(all) => Some(all.iter().map(element).collect()),
        _ => register_value(json).is_none().then(Vec::new),
    }
}

/// The values of a group of rows. One that is null has never been written.
fn group(json: &Json, initial: Value) -> Option<Vec<Datum>> {
    if json.is_null() {
        return Some(vec![Datum::Int(initial); GROUP_SIZE.into()]);
    }
    let rows = json.as_array().filter(|rows| rows.len() == usize::from(GROUP_SIZE))?;
    rows.iter()
        .map(|row| if row.is_null() { Some(initial) } else { integer(row) }.map(Datum::Int))
        .collect()
}

/// A result of any type; `None` if it is null.
pub(crate) fn any(result: &Json) -> Option<Response> {
    let result: Datum = serde_json::from_value(result.clone()).ok()?;
    (result != Datum::Nil).then(|| Response::Answer(Box::new(result)))
}

/// Whether a value has an integer beyond 64 bits. It was rounded when the message was parsed, so different ones may look
/// equal.
fn is_rounded(value: &Json) -> bool {
    const EXACT_MOST: f64 = 9_007_199_254_740_992.0;
    match value {
        Json::Number(number) => {
            number.is_f64() && number.as_f64().is_some_and(|number| number.abs() >= EXACT_MOST)
        }
        Json::Array(items) => items.iter().any(is_rounded),
        Json::Object(fields) => fields.values().any(is_rounded),
        _ => false,
    }
}

/// The transaction `asked` with the values that it read; `None` if they have the wrong type, or if anything else differs.
fn completed(asked: &Datum, answer: &Json, reads_lists: bool) -> Option<Response> {
    let answer: Datum = serde_json::from_value(answer.clone()).ok()?;
    let (Datum::List(accesses), Datum::List(results)) = (asked, &answer) else { return None };
    let is_int = |value: &Datum| matches!(value, Datum::Int(_));
    let is_value = |value: &Datum| match value {
        Datum::Nil => true,
        Datum::List(elements) => reads_lists && elements.iter().all(is_int),
        value => !reads_lists && is_int(value),
    };
    let is_result = |(access, result): (&Datum, &Datum)| match (access, result) {
        (Datum::List(access), Datum::List(result)) if access[2] == Datum::Nil => {
            result.len() == access.len() && result[..2] == access[..2] && is_value(&result[2])
        }
        _ => access == result,
    };
    let is_complete =
        accesses.len() == results.len() && accesses.iter().zip(results).all(is_result);
    is_complete.then(|| Response::Answer(Box::new(answer)))
}

#[cfg(test)]
mod tests;
