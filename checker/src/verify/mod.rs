//! The independent verifier, which accepts or rejects proofs regardless of how they were found.
//!
//! It shares no code with the engines and is short enough to be read in one sitting. A linearization is verified in
//! one pass. A counterexample is verified in two steps: it must be closed, so that it applies to the whole
//! register, and trying every order must show that none explains it.

mod calls;
mod key_order;
mod log;
mod rejection;
mod replay;
mod total_queue;
mod transactions;

use std::collections::{BTreeMap, HashSet};

use crate::call::{OPEN, Outcome};
use crate::function::Function;
use crate::history::{KeyHistory, Op};
use crate::linear::{FailedCas, NilRead, RegisterOptions};
use crate::value::{Value, ValueId, Values};
use crate::verdict::{Cited, Proof};

pub use calls::verify_calls;
pub(crate) use calls::verify_part;
pub(crate) use log::verify_log;
pub use rejection::Rejection;
pub(crate) use total_queue::verify_total_queue;
pub(crate) use transactions::TransactionVerifier;

/// Maximum number of states tried for a counterexample, which takes seconds.
const STATES_MAX: usize = 5_000_000;

/// Verifies the proof for one register. `Proof::GaveUp` proves nothing and is always accepted.
pub fn verify(
    key: &KeyHistory,
    values: &Values,
    rules: &RegisterOptions,
    proof: &Proof,
) -> Result<(), Rejection> {
    let register = Register::new(key, values, rules);
    match proof {
        Proof::Linearization(order) => register.follow(order),
        Proof::Counterexample(counterexample) => {
            register.refute(&counterexample.ops, counterexample.until)
        }
        Proof::GaveUp(_) => Ok(()),
    }
}

/// The requirements and effect of an operation.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
struct Effect {
    /// The value that it must find.
    finds: Option<ValueId>,
    /// A value that it must not find.
    avoids: Option<ValueId>,
    /// The value that it sets.
    leaves: Option<ValueId>,
    certain: bool,
}

struct Register<'a> {
    ops: &'a [Op],
    values: &'a Values,
    effects: Vec<Option<Effect>>,
    initial: ValueId,
}

impl<'a> Register<'a> {
    fn new(key: &'a KeyHistory, values: &'a Values, rules: &RegisterOptions) -> Self {
        let initial = values.find(&rules.initial).unwrap_or(ValueId::NONE);
        let effects = key.ops.iter().map(|op| effect(op, values, rules)).collect();
        Self { ops: &key.ops, values, effects, initial }
    }

    fn effect(&self, op: u32) -> Result<Effect, Rejection> {
        match self.effects.get(op as usize) {
            None => Err(Rejection::NoSuchOperation(op)),
            Some(None) => Err(Rejection::UnknownOperation(op)),
            Some(Some(effect)) => Ok(*effect),
        }
    }

    fn show(&self, value: ValueId) -> String {
        if value == ValueId::NONE {
            return "its initial value".to_owned();
        }
        self.values.get(value).to_string()
    }

    /// Verifies a linearization in one pass.
    fn follow(&self, order: &[u32]) -> Result<(), Rejection> {
        let mut placed = vec![false; self.ops.len()];
        let mut latest_call = 0;
        let mut holds = self.initial;
        for number in order {
            let effect = self.effect(*number)?;
            let op = &self.ops[*number as usize];
            if std::mem::replace(&mut placed[*number as usize], true) {
                return Err(Rejection::Twice(*number));
            }
            if op.ret < latest_call {
                return Err(Rejection::OutOfOrder(*number));
            }
            latest_call = latest_call.max(op.call);
            let wrong = |observed: String| {
                let holds = self.show(holds);
                Err(Rejection::WrongValue { op: *number, observed, holds })
            };
            if let Some(found) = effect.finds.filter(|found| *found != holds) {
                return wrong(self.show(found));
            }
            if effect.avoids == Some(holds) {
                return wrong(format!("a value other than {}", self.show(holds)));
            }
            holds = effect.leaves.unwrap_or(holds);
        }
        for (number, effect) in self.effects.iter().enumerate() {
            if effect.is_some_and(|effect| effect.certain) && !placed[number] {
                return Err(Rejection::Missing(number as u32));
            }
        }
        Ok(())
    }

    /// Verifies that some operations are illegal and prove the whole register illegal.
    fn refute(&self, cited: &[Cited], until: u32) -> Result<(), Rejection> {
        let mut part: BTreeMap<u32, Effect> = BTreeMap::new();
        for cited in cited {
            let mut effect = self.effect(cited.op)?;
            if cited.as_write && effect.leaves.is_some() {
                effect.finds = None;
            }
            // Operations that return later count as open.
            effect.certain &= self.ops[cited.op as usize].ret <= until;
            if part.insert(cited.op, effect).is_some() {
                return Err(Rejection::Twice(cited.op));
            }
        }
        for (number, effect) in &part {
            // An operation that must find a value, and must not find it, contradicts itself.
            if let Some(value) = effect.finds.filter(|_| effect.finds != effect.avoids) {
                self.check_closed(*number, value, until, &part)?;
            }
        }
        self.try_every_order(&part)
    }

    /// Checks that the part contains every write that `reader` may have observed before `until`.
    fn check_closed(
        &self,
        reader: u32,
        value: ValueId,
        until: u32,
        part: &BTreeMap<u32, Effect>,
    ) -> Result<(), Rejection> {
        let read = &self.ops[reader as usize];
        for (writer, effect) in self.effects.iter().enumerate() {
            let writer = writer as u32;
            let write = &self.ops[writer as usize];
            let may_be = effect.is_some_and(|effect| effect.leaves == Some(value))
                && !part.contains_key(&writer)
                && write.call < read.ret.min(until);
            // A write is ruled out if an acknowledged write lies entirely between the two.
            let between = |(op, effect): (&u32, &Effect)| {
                let op = &self.ops[*op as usize];
                effect.certain
                    && effect.leaves.is_some()
                    && write.ret < op.call
                    && op.ret < read.call
            };
            if may_be && !part.iter().any(between) {
                return Err(Rejection::NotClosed { reader, writer });
            }
        }
        Ok(())
    }

    /// Tries every order of the part. Omitted writes may set some other value at any time after the first of them
    /// began.
    fn try_every_order(&self, part: &BTreeMap<u32, Effect>) -> Result<(), Rejection> {
        let ops: Vec<(u32, Effect)> = part.iter().map(|(op, effect)| (*op, *effect)).collect();
        let left_out = self.effects.iter().enumerate().filter(|(number, effect)| {
            effect.is_some_and(|e| e.leaves.is_some()) && !part.contains_key(&(*number as u32))
        });
        let others_from = left_out.map(|(number, _)| self.ops[number].call).min();
        let mut tried: HashSet<(Vec<bool>, Option<ValueId>)> = HashSet::new();
        let mut work: Vec<(Vec<u32>, Option<ValueId>)> = vec![(Vec::new(), Some(self.initial))];
        while let Some((order, holds)) = work.pop() {
            let placed: Vec<bool> = ops.iter().map(|(op, _)| order.contains(op)).collect();
            if !tried.insert((placed.clone(), holds)) {
                continue;
            }
            if tried.len() > STATES_MAX {
                return Err(Rejection::TooHard);
            }
            let waiting =
                || ops.iter().zip(&placed).filter(|(_, placed)| !**placed).map(|(op, _)| op);
            if !waiting().any(|(_, effect)| effect.certain) {
                return Err(Rejection::Explicable(order));
            }
            let certain = waiting().filter(|(_, effect)| effect.certain);
            let first_return =
                certain.map(|(op, _)| self.ops[*op as usize].ret).min().unwrap_or(OPEN);
            if others_from.is_some_and(|call| call < first_return) && holds.is_some() {
                work.push((order.clone(), None));
            }
            let callable =
                || waiting().filter(|(op, _)| self.ops[*op as usize].call < first_return);
            let due = |op: &u32| (self.ops[*op as usize].ret, *op);
            for (op, effect) in callable() {
                // Two that do the same can swap places, so the one that returns first goes first.
                let possible = !callable()
                    .any(|(other, same)| same == effect && due(other) < due(op))
                    && effect.finds.is_none_or(|found| holds == Some(found))
                    && effect.avoids.is_none_or(|avoided| holds != Some(avoided));
                if possible {
                    let order = order.iter().copied().chain([*op]).collect();
                    work.push((order, effect.leaves.or(holds)));
                }
            }
        }
        Ok(())
    }
}

/// The requirements and effect of an operation under these rules; `None` if it has no bearing on the verdict.
fn effect(op: &Op, values: &Values, rules: &RegisterOptions) -> Option<Effect> {
    let nothing = Effect { finds: None, avoids: None, leaves: None, certain: true };
    let certain = op.outcome() == Outcome::Ok;
    match op.function() {
        Function::Read => {
            let silent =
                rules.nil_read == NilRead::Any && certain && *values.get(op.a) == Value::Nil;
            (certain && !silent).then_some(Effect { finds: Some(op.a), ..nothing })
        }
        Function::Write => (op.outcome() != Outcome::Fail).then_some(Effect {
            leaves: Some(op.a),
            certain,
            ..nothing
        }),
        // Replacing a value with itself is a read.
        Function::Cas if op.outcome() != Outcome::Fail && op.a == op.b => {
            certain.then_some(Effect { finds: Some(op.a), ..nothing })
        }
        Function::Cas if op.outcome() != Outcome::Fail => {
            Some(Effect { finds: Some(op.a), leaves: Some(op.b), certain, ..nothing })
        }
        Function::Cas if op.observed != ValueId::NONE => {
            Some(Effect { finds: Some(op.observed), avoids: Some(op.a), ..nothing })
        }
        Function::Cas => (rules.failed_cas == FailedCas::Mismatch)
            .then_some(Effect { avoids: Some(op.a), ..nothing }),
    }
}
