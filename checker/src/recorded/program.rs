//! Checks objects whose model is a [`Program`].

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use super::keys::Keys;
use super::objects::{finding, verify};
use super::{Finding, KeyResult};
use crate::budget::{Budget, Cancel};
use crate::call::{Call, OPEN};
use crate::certificate::{CitedCall, KeyCertificate, KeyProof};
use crate::datum::Datum;
use crate::error::ReadError;
use crate::explain::explain_by_program;
use crate::gap::Gap;
use crate::model::{
    Asking, CallHistory, CallProof, CallReport, Memory, Model, OwnOp, Program, Typed, check,
    read_calls,
};
use crate::plain::Batches;
use crate::verdict::{Engine, GaveUp, OutOf};
use crate::verify::Rejection;

/// A history, and the program that is its model.
pub(super) struct OwnObjects {
    pub(super) history: CallHistory<OwnOp>,
    pub(super) notes: Vec<String>,
    /// There is one program, so keys take turns.
    memory: Mutex<Memory>,
    has_valid: AtomicBool,
    /// Whether the model would have rejected an operation in another state.
    is_tested: AtomicBool,
}

impl OwnObjects {
    pub(super) fn read(program: Arc<dyn Program>, batches: Batches) -> Result<Self, ReadError> {
        let mut memory = Memory::new(program);
        let (history, notes) = read_calls(&Asking::new(&mut memory, Cancel::NEVER), batches)?;
        let (has_valid, is_tested) = Default::default();
        Ok(Self { history, notes, memory: Mutex::new(memory), has_valid, is_tested })
    }

    fn memory(&self) -> MutexGuard<'_, Memory> {
        self.memory.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn check_key(&self, number: usize, budget: Budget) -> KeyResult {
        let ((key, calls), mut memory) = (&self.history.keys[number], self.memory());
        let model = Asking::new(&mut memory, budget.cancel);
        let part = Typed::new(&model, calls);
        let CallReport { engine, proof } = check(&part, budget);
        let found = match &proof {
            CallProof::Counterexample(counterexample) => model.asking_again(|| {
                let mut found = finding(&part, key.as_ref(), proof.clone(), budget, false);
                if let Finding::Invalid { explanation, .. } = &mut found {
                    explain_by_program(
                        &model,
                        calls,
                        key.as_ref(),
                        counterexample,
                        budget,
                        explanation,
                    );
                }
                found
            }),
            _ => finding(&part, key.as_ref(), proof, budget, false),
        };
        if let Finding::Valid { order } = &found {
            self.note_valid(&model, calls, order);
        }
        drop(part);
        drop(model);
        memory.conclude(budget.cancel);
        let (engine, why, finding) = match memory.failure {
            None => (engine, "its model is a program", found),
            // A question that was cut short is no fault of the program.
            Some(_) if budget.cancel.is_requested() => {
                memory.failure = None;
                (Engine::None, "the check was ended early", unchecked(OutOf::Time))
            }
            Some(_) => (Engine::None, "the model has failed", unchecked(OutOf::Steps)),
        };
        KeyResult { key: key.clone(), op_count: calls.len(), engine, why, finding }
    }

    /// Looks for an operation of a valid order that the model rejects in the first state, in the last one, or if it is
    /// repeated. Without one, a store that does nothing would pass.
    fn note_valid(&self, model: &Asking<'_>, calls: &[Call<OwnOp>], order: &[u32]) {
        self.has_valid.store(true, Ordering::Relaxed);
        if self.is_tested.load(Ordering::Relaxed) {
            return;
        }
        let called_at = |call: &u32| calls.binary_search_by_key(call, |one| one.call).ok();
        let (first, mut last, mut steps) = (model.initial(), model.initial(), Vec::new());
        for call in order.iter().filter_map(called_at).map(|number| &calls[number]) {
            let Ok(after) = model.step(&last, &call.op) else { return };
            steps.extend((call.ret != OPEN).then(|| (&call.op, after.clone())));
            last = after;
        }
        let is_tested = steps.iter().any(|(op, after)| {
            [&first, after, &last].into_iter().any(|state| model.step(state, op).is_err())
        });
        self.is_tested.fetch_or(is_tested, Ordering::Relaxed);
    }
}

fn unchecked(out_of: OutOf) -> Finding {
    let story = vec!["not checked: the model did not answer.".to_owned()];
    Finding::Unknown { gave_up: GaveUp { out_of, ..GaveUp::NOTHING }, story, helps: Vec::new() }
}

impl Keys for OwnObjects {
    fn name(&self, number: usize) -> Datum {
        self.history.keys[number].0.clone().unwrap_or(Datum::Nil)
    }

    fn op_count(&self, number: usize) -> usize {
        self.history.keys[number].1.len()
    }

    fn gap_of_check(&self) -> Option<Gap> {
        let is_idle =
            self.has_valid.load(Ordering::Relaxed) && !self.is_tested.load(Ordering::Relaxed);
        let idle = "no result depends on the state of your model, so no violation could have been observed";
        self.memory().gap().or_else(|| is_idle.then(|| Gap::Untested(idle.to_owned())))
    }

    fn check(&self, keys: Vec<usize>, budget: Budget) -> Box<dyn Iterator<Item = KeyResult> + '_> {
        Box::new(keys.into_iter().map(move |number| self.check_key(number, budget)))
    }

    fn verify(&self, number: usize, certificate: &KeyCertificate) -> Result<(), Rejection> {
        let (calls, mut memory) = (&self.history.keys[number].1, self.memory());
        let model = Asking::new(&mut memory, Cancel::NEVER);
        let mut proof = certificate.proof.clone();
        match &mut proof {
            KeyProof::Valid { order } => self.note_valid(&model, calls, order),
            // Only a search tells which operations change nothing, so none is left out.
            KeyProof::Invalid { operations, until, .. } => {
                let before = calls.iter().filter(|one| one.call < *until);
                *operations =
                    before.map(|one| CitedCall { call: one.call, as_write: false }).collect();
            }
            KeyProof::Unknown => {}
        }
        let verified = verify(&Typed::new(&model, calls), &proof);
        drop(model);
        memory.conclude(Cancel::NEVER);
        // The gap then says that nothing is proved.
        if memory.failure.is_some() { Ok(()) } else { verified }
    }
}
