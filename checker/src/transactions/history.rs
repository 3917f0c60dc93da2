//! Histories of transactions with their reads and writes.

use rustc_hash::{FxHashMap, FxHashSet};

use super::objects::Objects;
use super::predicate::PredicateRead;
use crate::call::{Call, OPEN, Outcome};
use crate::model::KeyOrder;
use crate::value::{Value, ValueId, Values};

/// One step of a transaction.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct Step {
    /// Index of the key.
    pub(crate) key: u32,
    pub(crate) act: Act,
}

/// The effect of a step.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Act {
    /// Appends an element to a list.
    Append(ValueId),
    /// Replaces the value of a register.
    Write(ValueId),
    /// Read this value from a register.
    Read(ValueId),
    /// Read this list, a range of the history's elements.
    List { from: u32, len: u32 },
    /// A predicate read did not return the register, so it observed this value.
    Unmatched { value: ValueId, predicate: ValueId },
    /// A read of unknown result.
    Unknown,
}

impl Act {
    /// The value that the step writes.
    pub(crate) fn leaves(self) -> Option<ValueId> {
        match self {
            Self::Append(value) | Self::Write(value) => Some(value),
            _ => None,
        }
    }
}

/// The type of the keys' values.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Kind {
    Lists,
    Registers,
}

/// What a transaction did.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Transaction {
    pub(crate) outcome: Outcome,
    /// The range of its steps in the history.
    pub(super) steps: (u32, u32),
}

/// All transactions, in the order of their invocations.
#[derive(Debug, Default)]
pub(crate) struct TransactionHistory {
    pub(crate) keys: Values,
    pub(crate) values: Values,
    pub(crate) transactions: Vec<Call<Transaction>>,
    pub(crate) event_count: u32,
    /// Whether the order of transactions of different processes is known.
    pub(crate) has_real_time: bool,
    /// The commit timestamps or revisions by which the store orders writes, by transaction, if it exposes them.
    pub(crate) timestamps: FxHashMap<u32, i64>,
    pub(crate) key_order: Option<KeyOrder>,
    /// Why a violation may go unnoticed.
    pub(crate) incomplete: Option<String>,
    pub(super) steps: Vec<Step>,
    pub(super) elements: Vec<ValueId>,
    /// The predicate reads of each committed transaction, while the history is being read.
    pub(super) predicate_reads: FxHashMap<u32, Vec<PredicateRead>>,
    pub(crate) objects: Objects,
}

impl TransactionHistory {
    /// The steps of a transaction, given by its index.
    pub(crate) fn steps(&self, number: u32) -> &[Step] {
        let (from, to) = self.of(number).op.steps;
        &self.steps[from as usize..to as usize]
    }

    /// The elements of a list that was read.
    pub(crate) fn list(&self, from: u32, len: u32) -> &[ValueId] {
        &self.elements[from as usize..(from + len) as usize]
    }

    /// Indices of all transactions.
    pub(crate) fn numbers(&self) -> impl Iterator<Item = u32> + use<> {
        0..self.transactions.len() as u32
    }

    /// Whether a committed transaction could have missed what another one wrote to the same key.
    pub(crate) fn is_tested(&self) -> bool {
        let nil = self.values.find(&Value::Nil).unwrap_or(ValueId::NONE);
        let committed = || {
            let numbers =
                self.numbers().filter(|number| self.of(*number).op.outcome == Outcome::Ok);
            numbers.map(|number| (self.of(number).call, self.of(number).ret, self.steps(number)))
        };
        // By key, the calls of the first two transactions that write it; one of them is not the reader.
        let mut writes = vec![[OPEN; 2]; self.keys.len()];
        for (call, _, steps) in committed() {
            for step in steps.iter().filter(|step| step.act.leaves().is_some()) {
                let first = &mut writes[step.key as usize];
                if !first.contains(&call) && call < first[1] {
                    first[1] = call;
                    first.sort_unstable();
                }
            }
        }
        committed().any(|(call, ret, steps)| {
            let mut own = FxHashSet::default();
            steps.iter().any(|step| {
                let is_own = own.contains(&step.key);
                own.extend(step.act.leaves().map(|_| step.key));
                let follows = || {
                    let mut writes = writes[step.key as usize].iter();
                    writes.any(|write| *write != call && *write < ret)
                };
                match step.act {
                    // A value that another transaction wrote, or that was set up.
                    Act::Read(value) | Act::Unmatched { value, .. } => {
                        !is_own && (value != nil || follows())
                    }
                    Act::List { len, .. } => !is_own && len > 0 || follows(),
                    _ => false,
                }
            })
        })
    }

    pub(crate) fn of(&self, number: u32) -> &Call<Transaction> {
        &self.transactions[number as usize]
    }

    /// The transaction invoked at this position.
    pub(crate) fn called_at(&self, call: u32) -> Option<u32> {
        let found = self.transactions.binary_search_by_key(&call, |t| t.call);
        found.ok().map(|number| number as u32)
    }
}
