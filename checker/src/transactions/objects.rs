//! Transactions whose events have a `key` belong to that object. Different objects share no data.
//!
//! So in a history with several objects, the step on key 0 in a transaction of the object 7 is a step on the key `[7, 0]`.

use rustc_hash::FxHashSet;

use crate::datum::Datum;
use crate::error::ReadError;
use crate::value::{EXPECTED_VALUE, Value, ValueId, Values};

/// The object of each transaction, while a history is being read.
#[derive(Debug, Default)]
pub(crate) struct Objects {
    /// The `key` of the event that is being read.
    current: Option<Value>,
    /// By transaction. It stays empty until an event has a key.
    of_transactions: Vec<Option<Value>>,
    /// The object of the first invocation.
    first: Option<Value>,
    has_several: bool,
}

fn parse(line: u64, key: Option<&Datum>) -> Result<Option<Value>, ReadError> {
    let Some(key) = key.filter(|key| **key != Datum::Nil) else { return Ok(None) };
    let value = Value::from_datum(key).ok_or_else(|| {
        ReadError::field(line, "key", format!("found {}", key.brief()), EXPECTED_VALUE)
    })?;
    Ok(Some(value))
}

impl Objects {
    /// Lets the following steps belong to the object that their event names.
    pub(super) fn enter(&mut self, line: u64, key: Option<&Datum>) -> Result<(), ReadError> {
        self.current = parse(line, key)?;
        Ok(())
    }

    /// The event invokes the transaction with this number.
    pub(super) fn invoke(&mut self, number: usize) {
        if number == 0 {
            self.first.clone_from(&self.current);
        }
        self.has_several |= self.current != self.first;
        if self.current.is_some() {
            self.of_transactions.resize(number, None);
            self.of_transactions.push(self.current.clone());
        }
    }

    /// The event completes the transaction with this number. It need not repeat the key.
    pub(super) fn complete(&mut self, number: usize, line: u64) -> Result<(), ReadError> {
        let invoked = self.of_transactions.get(number).cloned().flatten();
        if let Some(key) = self.current.as_ref().filter(|key| invoked.as_ref() != Some(*key)) {
            return Err(ReadError::field(
                line,
                "key",
                format!("found {key}"),
                "the key of the invocation",
            ));
        }
        self.current = invoked;
        Ok(())
    }

    pub(super) fn is_within_one(&self) -> bool {
        self.current.is_some()
    }

    pub(super) fn has_several(&self) -> bool {
        self.has_several
    }

    /// How the history was read, if it has several objects.
    pub(crate) fn note(&self) -> Option<String> {
        let note = "transactions with different values of `key` share no data; [7, 0] is the key 0 of those with 7";
        self.has_several.then(|| note.to_owned())
    }

    /// Why `key` may name something else than an object, among so many transactions. Keeping them apart may then make up a
    /// violation.
    pub(crate) fn doubt(&self, transactions: usize) -> Option<String> {
        if !self.has_several {
            return None;
        }
        let keys: Vec<&Value> = self.of_transactions.iter().flatten().collect();
        let problem = if keys.len() < transactions {
            "only some transactions have a `key`"
        } else if FxHashSet::from_iter(&keys).len() == transactions {
            "no two transactions have the same `key`"
        } else {
            return None;
        };
        Some(format!(
            "{problem}, and different keys share no data; if all use the same data, remove that field"
        ))
    }

    /// The name that the key of a step has in the whole history.
    pub(super) fn qualify(&self, key: Value) -> Value {
        match &self.current {
            Some(object) => {
                Value::Document(Box::new(Datum::List(vec![object.to_datum(), key.to_datum()])))
            }
            None => key,
        }
    }

    /// If all transactions have the same object, gives their keys back the names that the steps have.
    pub(super) fn simplify(&self, keys: &mut Values) {
        if self.has_several || self.first.is_none() {
            return;
        }
        let qualified = std::mem::take(keys);
        for key in (0..qualified.len() as u32).map(|key| qualified.get(ValueId(key))) {
            keys.intern(&name_in_object(key).unwrap_or_else(|| key.clone()));
        }
    }
}

/// The name of a key within its object; `None` if it belongs to no object.
pub(super) fn name_in_object(key: &Value) -> Option<Value> {
    let Value::Document(document) = key else { return None };
    let Datum::List(parts) = &**document else { return None };
    let [_object, name] = &parts[..] else { return None };
    Value::from_datum(name)
}
