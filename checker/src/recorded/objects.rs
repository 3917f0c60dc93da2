//! Checks objects by their models.

use std::collections::{BTreeSet, HashSet};

use super::keys::{Keys, NO_REGISTER, OWN_RULE, called_at, cite};
use super::{Decision, Finding, KeyResult};
use crate::anomaly::Anomaly;
use crate::certificate::{KeyCertificate, KeyProof};
use crate::datum::Datum;
use crate::explain::{explain_calls, explain_growing, explain_stop};
use crate::hierarchy::{Consistency, ModelResult};
use crate::model::{CallCounterexample, CallProof, CallReport, ModelHistory, Part, check};
use crate::value::Value;
use crate::verdict::{Budget, Verdict};
use crate::verify::{Rejection, verify_part};

pub(super) fn finding(
    part: &dyn Part,
    key: Option<&Datum>,
    proof: CallProof,
    budget: Budget,
    is_open: bool,
) -> Finding {
    let calls = part.calls();
    match proof {
        CallProof::Linearization(order) => {
            Finding::Valid { order: order.iter().map(|op| calls[*op as usize].call).collect() }
        }
        CallProof::Counterexample(found) => {
            let anomaly = match part.anomaly(budget) {
                Anomaly::LostWrite if is_open => Anomaly::StaleRead,
                anomaly => anomaly,
            };
            Finding::Invalid {
                anomaly,
                explanation: explain_calls(part, key, (anomaly, &found)),
                ops: cite(&calls, &found.ops),
                until: found.until,
                elements: found.elements.map(|e| e.iter().map(Value::to_datum).collect()),
                minimal: found.minimal,
            }
        }
        CallProof::GaveUp(gave_up) => {
            let (gave_up, story, helps) = explain_stop(gave_up, &calls, &|op| part.describe(op));
            Finding::Unknown { gave_up, story, helps }
        }
    }
}

/// Looks up the elements named in a certificate, where a keyword is a string with a colon.
fn elements(part: &dyn Part, named: &[Datum]) -> BTreeSet<Value> {
    let shown = |datum: &Datum| serde_json::to_string(datum).unwrap_or_default();
    let named: HashSet<String> = named.iter().map(shown).collect();
    let all = (0..part.calls().len() as u32).flat_map(|op| part.elements(op));
    all.filter(|element| named.contains(&shown(&element.to_datum()))).collect()
}

impl Keys for ModelHistory {
    fn forget_final_reads(&mut self) {
        self.is_open = true;
    }

    fn notes(&self) -> &[String] {
        &self.notes
    }

    fn name(&self, number: usize) -> Datum {
        self.keys[number].clone().unwrap_or(Datum::Nil)
    }

    fn op_count(&self, number: usize) -> usize {
        self.part(number).calls().len()
    }

    fn could_fail(&self) -> bool {
        (0..self.keys.len()).any(|key| {
            let part = self.part(key);
            (0..part.calls().len() as u32).any(|op| {
                let mut states = part.states();
                let twice = states.step(0, op).and_then(|state| states.step(state, op));
                part.is_read_only(op) || twice.is_err()
            })
        })
    }

    fn check(&self, keys: Vec<usize>, budget: Budget) -> Box<dyn Iterator<Item = KeyResult> + '_> {
        Box::new(keys.into_iter().map(move |number| {
            let (key, part) = (&self.keys[number], self.part(number));
            let CallReport { engine, proof } = check(&*part, budget);
            KeyResult {
                finding: finding(&*part, key.as_ref(), proof, budget, self.is_open),
                key: key.clone(),
                op_count: part.calls().len(),
                engine,
                why: match part.without_search() {
                    (other, why) if other == engine => why,
                    _ => NO_REGISTER,
                },
            }
        }))
    }

    fn hierarchy(
        &self,
        number: usize,
        _: &[Consistency],
        _: Verdict,
        budget: Budget,
    ) -> Vec<(Consistency, Decision)> {
        let (key, part) = (self.keys[number].as_ref(), self.part(number));
        let explained = |(consistency, result): (Consistency, ModelResult)| {
            (consistency, result.map(|v| explain_growing(&*part, key, consistency, &v)))
        };
        part.hierarchy(self.settled, budget).into_iter().map(explained).collect()
    }

    fn linearizability(&self, number: usize, budget: Budget) -> Decision {
        match self.exact.as_ref().unwrap_or(&Err(OWN_RULE)) {
            Ok(exact) => {
                let result = exact.check(vec![number], budget).next();
                result.as_ref().map_or(Decision::Undecided(OWN_RULE), KeyResult::linearizability)
            }
            Err(why) => Decision::Undecided(why),
        }
    }

    fn verify(&self, number: usize, certificate: &KeyCertificate) -> Result<(), Rejection> {
        verify(&*self.part(number), &certificate.proof)
    }
}

/// Verifies the proof for one object.
pub(super) fn verify(part: &dyn Part, proof: &KeyProof) -> Result<(), Rejection> {
    let calls = part.calls();
    let op = |call: u32| called_at(&calls, call, |op| op.call);
    let proof = match proof {
        KeyProof::Valid { order } => {
            CallProof::Linearization(order.iter().map(|call| op(*call)).collect::<Result<_, _>>()?)
        }
        KeyProof::Invalid { operations, until, elements: named, .. } => {
            let ops = operations.iter().map(|c| op(c.call)).collect::<Result<_, _>>()?;
            let elements = named.as_ref().map(|named| elements(part, named));
            let (until, minimal) = (*until, false);
            CallProof::Counterexample(CallCounterexample { ops, elements, until, minimal })
        }
        KeyProof::Unknown => return Ok(()),
    };
    verify_part(part, &proof)
}
