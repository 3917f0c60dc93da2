//! Checks registers.

use std::borrow::Cow;
use std::collections::HashSet;

use super::keys::{Keys, called_at};
use super::{Decision, Finding, KeyResult};
use crate::call::Call;
use crate::certificate::{CitedCall, KeyCertificate, KeyProof};
use crate::datum::Datum;
use crate::explain::{describe_op, explain, explain_stop, explain_violation};
use crate::hierarchy::{
    Consistency, ModelResult, could_violate, hierarchy_among, needs_reordered_writes,
};
use crate::history::{History, KeyHistory, Op};
use crate::linear::{Action, InternedRules, RegisterOptions, check_each};
use crate::staleness::{Staleness, staleness};
use crate::value::Value;
use crate::verdict::{Budget, Cited, Counterexample, GaveUp, KeyReport, Proof, Verdict};
use crate::verify::{Rejection, verify};

pub(super) struct Registers {
    pub(super) history: History,
    pub(super) rules: RegisterOptions,
    /// The initial value of each register, if it is not that of the rules.
    pub(super) initials: Option<Vec<Value>>,
}

impl Registers {
    fn rules(&self, number: usize) -> Cow<'_, RegisterOptions> {
        let Some(initials) = &self.initials else { return Cow::Borrowed(&self.rules) };
        let RegisterOptions { failed_cas, nil_read, .. } = self.rules;
        Cow::Owned(RegisterOptions { initial: initials[number].clone(), failed_cas, nil_read })
    }

    pub(super) fn interned(&self, number: usize) -> InternedRules {
        InternedRules::new(&self.rules(number), &self.history.values)
    }

    fn result(&self, number: usize, report: KeyReport) -> KeyResult {
        let key = &self.history.keys[number];
        let call = |op: u32| key.ops[op as usize].call;
        let finding = match report.proof {
            Proof::Linearization(order) => {
                Finding::Valid { order: order.into_iter().map(call).collect() }
            }
            Proof::Counterexample(counterexample) => {
                let explanation =
                    explain(key, &self.history.values, &self.rules(number), &counterexample);
                let cited = |c: &Cited| CitedCall { call: call(c.op), as_write: c.as_write };
                Finding::Invalid {
                    anomaly: counterexample.anomaly,
                    ops: counterexample.ops.iter().map(cited).collect(),
                    until: counterexample.until,
                    elements: None,
                    minimal: counterexample.minimal,
                    explanation,
                }
            }
            Proof::GaveUp(gave_up) => self.stopped(key, gave_up),
        };
        KeyResult {
            key: report.key.map(|key| key.to_datum()),
            op_count: report.op_count,
            engine: report.engine,
            why: report.why,
            finding,
        }
    }

    fn stopped(&self, key: &KeyHistory, gave_up: GaveUp) -> Finding {
        let calls: Vec<Call> = key.ops.iter().map(Op::span).collect();
        let describe = |op: u32| describe_op(&key.ops[op as usize], &self.history.values);
        let (gave_up, story, mut helps) = explain_stop(gave_up, &calls, &describe);
        let items = || InternedRules::new(&self.rules, &self.history.values).items(&key.ops);
        let mut written = HashSet::new();
        if items().filter_map(|item| item.action.leaves()).any(|value| !written.insert(value)) {
            helps.push("distinct values".to_owned());
        }
        if items().any(|item| matches!(item.action, Action::Differs(_))) {
            helps.push("failed compare-and-sets that report the value they found".to_owned());
        }
        Finding::Unknown { gave_up, story, helps }
    }
}

impl Keys for Registers {
    fn forget_final_reads(&mut self) {
        self.history.settled = None;
    }

    fn name(&self, number: usize) -> Datum {
        self.history.keys[number].key.as_ref().map_or(Datum::Nil, Value::to_datum)
    }

    fn op_count(&self, number: usize) -> usize {
        self.history.keys[number].ops.len()
    }

    fn could_fail(&self) -> bool {
        let interned = InternedRules::new(&self.rules, &self.history.values);
        let mut items = self.history.keys.iter().flat_map(|key| interned.items(&key.ops));
        items.any(|item| !matches!(item.action, Action::Write(_)))
    }

    fn could_violate(&self, consistency: Consistency) -> bool {
        let mut keys = self.history.keys.iter().enumerate();
        keys.any(|(number, key)| could_violate(consistency, &key.ops, self.interned(number)))
    }

    fn needs_reordered_writes(&self, consistency: Consistency) -> bool {
        let mut keys = self.history.keys.iter().enumerate();
        keys.any(|(number, key)| {
            needs_reordered_writes(consistency, &key.ops, self.interned(number))
        })
    }

    fn is_zombie_read(&self, number: usize, finding: &Finding) -> bool {
        let Finding::Invalid { anomaly, ref ops, until, minimal, .. } = *finding else {
            return false;
        };
        let key = &self.history.keys[number];
        let by_index = |cited: &CitedCall| {
            let op = key.ops.binary_search_by_key(&cited.call, |op| op.call).ok()?;
            Some(Cited { op: op as u32, as_write: cited.as_write })
        };
        let ops = ops.iter().filter_map(by_index).collect();
        Counterexample { anomaly, ops, until, minimal }.is_zombie_read(
            key,
            &self.history.values,
            &self.rules(number),
        )
    }

    fn check(&self, keys: Vec<usize>, budget: Budget) -> Box<dyn Iterator<Item = KeyResult> + '_> {
        let by_key = keys.clone().into_iter().map(|number| (number, self.interned(number)));
        let reports = check_each(&self.history, &self.rules, by_key, budget);
        Box::new(keys.into_iter().zip(reports).map(|(number, report)| self.result(number, report)))
    }

    fn hierarchy(
        &self,
        number: usize,
        wanted: &[Consistency],
        linearizable: Verdict,
        budget: Budget,
    ) -> Vec<(Consistency, Decision)> {
        let (key, values) = (&self.history.keys[number], &self.history.values);
        let rules = &*self.rules(number);
        let explained = |(consistency, result): (Consistency, ModelResult)| {
            let explain = |v| explain_violation(key, values, rules, consistency, &v);
            (consistency, result.map(explain))
        };
        let settled = self.history.settled;
        let results = hierarchy_among(wanted, key, (values, rules), settled, linearizable, budget);
        results.into_iter().map(explained).collect()
    }

    fn staleness(&self, number: usize, budget: Budget) -> Result<Staleness, &'static str> {
        staleness(&self.history.keys[number], &self.history.values, &self.rules(number), budget)
    }

    fn verify(&self, number: usize, certificate: &KeyCertificate) -> Result<(), Rejection> {
        let key = &self.history.keys[number];
        let op = |call: u32| called_at(&key.ops, call, |op| op.call);
        let proof = match &certificate.proof {
            KeyProof::Valid { order } => {
                Proof::Linearization(order.iter().map(|call| op(*call)).collect::<Result<_, _>>()?)
            }
            KeyProof::Invalid { anomaly, operations, until, elements: None } => {
                let cited = |c: &CitedCall| Ok(Cited { op: op(c.call)?, as_write: c.as_write });
                Proof::Counterexample(Counterexample {
                    anomaly: *anomaly,
                    ops: operations.iter().map(cited).collect::<Result<_, _>>()?,
                    until: *until,
                    minimal: false,
                })
            }
            KeyProof::Invalid { elements: Some(_), .. } => return Err(Rejection::NoElements),
            KeyProof::Unknown => return Ok(()),
        };
        verify(key, &self.history.values, &self.rules(number), &proof)
    }
}
