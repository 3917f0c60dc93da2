//! Checks each log of records separately.

use super::keys::{Keys, cite, last_return};
use super::{Finding, KeyResult};
use crate::certificate::KeyCertificate;
use crate::datum::Datum;
use crate::explain::{explain_log, explain_unclear};
use crate::model::{KeyCalls, LogOp, Records};
use crate::verdict::{Budget, Engine, GaveUp};
use crate::verify::{Rejection, verify_log};

pub(super) struct Logs {
    pub(super) logs: Vec<KeyCalls<LogOp>>,
    /// Position of the `settled` event.
    pub(super) settled: Option<u32>,
}

impl Keys for Logs {
    fn forget_final_reads(&mut self) {
        self.settled = None;
    }

    fn name(&self, number: usize) -> Datum {
        self.logs[number].0.clone().unwrap_or(Datum::Nil)
    }

    fn op_count(&self, number: usize) -> usize {
        self.logs[number].1.iter().filter(|call| !matches!(call.op, LogOp::Seek(_))).count()
    }

    fn check(&self, keys: Vec<usize>, _: Budget) -> Box<dyn Iterator<Item = KeyResult> + '_> {
        Box::new(keys.into_iter().map(|number| KeyResult {
            op_count: self.op_count(number),
            ..result(&self.logs[number], self.settled)
        }))
    }

    fn verify(&self, number: usize, certificate: &KeyCertificate) -> Result<(), Rejection> {
        verify_log(&self.logs[number].1, self.settled, &certificate.proof)
    }
}

fn result((key, calls): &KeyCalls<LogOp>, settled: Option<u32>) -> KeyResult {
    let records = Records::of(calls, settled);
    let finding = match &records {
        Records::InOrder(order) => {
            Finding::Valid { order: order.iter().map(|op| calls[*op as usize].call).collect() }
        }
        Records::Faulty(fault) => Finding::Invalid {
            anomaly: fault.anomaly,
            ops: cite(calls, &fault.ops),
            until: last_return(calls, &fault.ops),
            elements: Some(vec![fault.record.to_datum()]),
            minimal: true,
            explanation: explain_log(key.as_ref(), calls, fault),
        },
        Records::Unseen(_) | Records::Repeated(_) => {
            let (why, helps) = explain_unclear(calls, &records);
            let helps = vec![helps.to_owned()];
            Finding::Unknown { gave_up: GaveUp::NOTHING, story: vec![why], helps }
        }
    };
    KeyResult {
        finding,
        key: key.clone(),
        op_count: calls.len(),
        engine: Engine::Counting,
        why: "offsets determine the order of the records",
    }
}
