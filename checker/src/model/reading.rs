//! How to interpret a history.

use std::sync::Arc;

use serde::{Deserialize, Serialize};

use super::{Object, Program};
use crate::datum::Datum;
use crate::error::ReadError;
use crate::linear::{FailedCas, NilRead, RegisterOptions};
use crate::named::{converted_by_name, named};
use crate::value::{EXPECTED_VALUE, Value};

/// How to interpret a history.
#[derive(Debug, Clone, Default)]
pub struct HistoryOptions {
    /// The object; inferred from the first functions if absent.
    pub object: Option<Object>,
    /// The initial value of a register or counter, one or a map of them for a multi-register, the initial version
    /// and value of a versioned register, or the total of all accounts of a bank. Other objects start empty.
    pub initial: Option<Datum>,
    /// The meaning of a failed compare-and-set.
    pub failed_cas: FailedCas,
    /// The meaning of a read that returned null.
    pub nil_read: NilRead,
    /// Whether a transaction may miss its own writes, as in stores that apply writes only at commit.
    pub allow_internal_anomalies: bool,
    /// The field of committed transactions by which the store orders the writes to each key, such as a commit
    /// timestamp. Without it, any order that explains the reads is accepted.
    pub version_order: Option<String>,
    /// What is guaranteed for each register of a multi-register, in addition to the isolation level.
    pub key_order: Option<KeyOrder>,
    /// The model of an object of the user's own. With it, `object` is ignored.
    pub program: Option<Arc<dyn Program>>,
}

named! {
    /// What a store guarantees for each register on its own: once a transaction has read or written a version, later
    /// transactions neither read nor write an older one.
    #[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
    #[serde(into = "&'static str", try_from = "String")]
    pub enum KeyOrder {
        /// This holds within each process.
        Sequential = "sequential",
        /// This holds in real time.
        Linearizable = "linearizable",
    }
}

converted_by_name!(KeyOrder, "key order");

impl HistoryOptions {
    /// The rules for registers.
    ///
    /// # Errors
    /// If the initial value is not a valid register value.
    pub fn register_rules(&self) -> Result<RegisterOptions, ReadError> {
        let HistoryOptions { failed_cas, nil_read, .. } = *self;
        let initial = self.initial.as_ref().unwrap_or(&Datum::Nil);
        let initial =
            Value::from_datum(initial).ok_or_else(|| wrong_initial(initial, EXPECTED_VALUE))?;
        Ok(RegisterOptions { initial, failed_cas, nil_read })
    }

    /// The initial value of every register of a multi-register, unless there is a map of them.
    pub(crate) fn value_of_all(&self) -> Option<Value> {
        self.initial
            .as_ref()
            .filter(|initial| !matches!(initial, Datum::Map(_)))
            .and_then(Value::from_datum)
    }

    pub(crate) fn register_values(&self) -> Result<Vec<(Value, Value)>, ReadError> {
        let expected = "one value, or a map from register to value, such as {\"x\": 0, \"y\": 0}";
        let pair = |(name, value): &(Datum, Datum)| {
            Some((Value::from_datum(name)?, Value::from_datum(value)?))
        };
        let Some(initial) = &self.initial else { return Ok(Vec::new()) };
        let values = match initial {
            Datum::Map(entries) => entries.iter().map(pair).collect(),
            _ => self.value_of_all().map(|_| Vec::new()),
        };
        values.ok_or_else(|| wrong_initial(initial, expected))
    }

    pub(crate) fn count(&self) -> Result<i64, ReadError> {
        match &self.initial {
            None => Ok(0),
            Some(Datum::Int(count)) => Ok(*count),
            Some(other) => Err(wrong_initial(other, "a 64-bit integer")),
        }
    }

    /// The total of all accounts of a bank, given directly or by account.
    pub(crate) fn total(&self) -> Result<Option<i64>, ReadError> {
        let balance = |(_, balance): &(Datum, Datum)| match balance {
            Datum::Int(balance) => Some(*balance),
            _ => None,
        };
        match &self.initial {
            None => Ok(None),
            Some(Datum::Int(total)) => Ok(Some(*total)),
            Some(initial) => {
                let expected = "the total of all accounts, such as 100, or a map from account to \
                                balance";
                let Datum::Map(entries) = initial else {
                    return Err(wrong_initial(initial, expected));
                };
                let total =
                    entries.iter().try_fold(0_i64, |sum, one| sum.checked_add(balance(one)?));
                total.map(Some).ok_or_else(|| wrong_initial(initial, expected))
            }
        }
    }

    pub(crate) fn versioned_value(&self) -> Result<(i64, Value), ReadError> {
        let Some(initial) = &self.initial else { return Ok((0, Value::Nil)) };
        let versioned = match initial.as_pair() {
            Some((Datum::Int(version), value)) => Value::from_datum(value).map(|v| (*version, v)),
            _ => None,
        };
        versioned.ok_or_else(|| wrong_initial(initial, "[version, value], such as [1, \"a\"]"))
    }

    /// Rejects settings that mean nothing for an object.
    pub(crate) fn applies_to(&self, object: Object) -> Result<(), ReadError> {
        let problem = |what: &str, expected| {
            let problem = format!("{what}, but the history is of a {}", object.name());
            Err(ReadError::new(0, problem, expected))
        };
        let is_transactional = matches!(object, Object::ListAppend | Object::MultiRegister);
        if self.allow_internal_anomalies && !is_transactional {
            return problem("internal anomalies are allowed", "a history of transactions");
        }
        if self.version_order.is_some() && !is_transactional {
            let expected = "a history of transactions, or only --model revisioned-register";
            return problem("a field has the version order", expected);
        }
        if self.key_order.is_some() && object != Object::MultiRegister {
            return problem("a key order is given", "a history of transactions on registers");
        }
        if self.nil_read == NilRead::Any
            && !matches!(object, Object::Register | Object::MultiRegister)
        {
            return problem("a read of nil may stand for any value", "a history of registers");
        }
        if self.failed_cas == FailedCas::Mismatch && object != Object::Register {
            return problem("a failed cas implies another value", "a history of a register");
        }
        Ok(())
    }

    /// Rejects an initial value for an object that has a fixed initial state.
    pub(crate) fn no_initial(&self) -> Result<(), ReadError> {
        let Some(initial) = &self.initial else { return Ok(()) };
        let model = self.object.map_or("", Object::name);
        let mut expected = format!("none: model {model} always starts in the same state");
        if model == "kv" {
            expected += "; without appends, --model register takes one";
        }
        Err(wrong_initial(initial, expected))
    }
}

fn wrong_initial(initial: &Datum, expected: impl Into<String>) -> ReadError {
    let problem = format!("the initial value {} is {}", initial.brief(), initial.kind());
    ReadError::new(0, problem, expected)
}
