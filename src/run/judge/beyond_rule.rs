//! What a real store promises of an object beyond the rule of its model: queues without duplicates or in order, banks
//! that keep their transfers, and counters that apply an increment once.

use std::collections::BTreeMap;

use quorate_checker::{
    Budget, Consistency, Datum, Decision, Event, HistoryOptions, Isolation, LoadedHistory,
    Object as Model, Outcome,
};
use quorate_harness::client::{GROUP_SIZE, OPENING_BALANCE};
use quorate_harness::object::ObjectOp;
use quorate_harness::promise::Condition;
use quorate_harness::protocol::{Key, Object};
use quorate_harness::support::wording::counted;
use quorate_workload::Workload;

use super::defects::Defect;
use crate::ledgers::Ledger;
use crate::runner::Run;

/// The names of the findings.
pub(super) const DELIVERED_TWICE: &str = "delivered-twice";
pub(super) const OUT_OF_ORDER: &str = "out-of-order";
pub(super) const LOST_TRANSFER: &str = "lost-transfer";
pub(super) const STALE_BALANCES: &str = "stale-balances";
pub(super) const EXTRA_INCREMENT: &str = "extra-increment";

/// Why the promise does not hold, or was not shown to.
pub(super) enum Unkept {
    Violated(Defect),
    /// With a clause.
    Undecided(String),
}

/// The headline of a pass, if the promise of a queue is more than its rule.
pub(super) fn holds(workload: &Workload) -> Option<&'static str> {
    let object = workload.clients.registers.object;
    match workload.stated_promise().filter(|_| object == Object::Queue) {
        Some(Condition::Linearizable) => Some("delivered exactly once and in order"),
        Some(Condition::ExactlyOnce) => Some(Condition::ExactlyOnce.adjective()),
        _ => object.kind().words.holds,
    }
}

pub(super) fn check(
    workload: &Workload,
    run: &Run,
    operations: &[ObjectOp<'_>],
    budget: Budget,
) -> Result<(), Unkept> {
    let promised = workload.promise().condition;
    match (workload.clients.registers.object, workload.stated_promise()) {
        _ if !workload.is_real() || promised <= Condition::WrittenValues => Ok(()),
        (Object::Queue, Some(Condition::ExactlyOnce)) => delivers_once(operations),
        (Object::Queue, Some(Condition::Linearizable)) => {
            delivers_once(operations).and_then(|()| keeps_order(run, budget))
        }
        (Object::Monotonic, _) => increments_once(operations),
        (Object::Bank, stated) => {
            let banks = run.evidence.ledgers.iter().flat_map(|ledgers| &ledgers.banks);
            // A bank without a final read is a gap already.
            let banks = banks.filter(|(_, bank)| !bank.found.is_empty());
            let unkept =
                banks.filter_map(|(key, bank)| keeps_transfers(*key, bank, run, budget).err());
            unkept
                .min_by_key(|unkept| matches!(unkept, Unkept::Undecided(_)))
                .map_or(Ok(()), Err)?;
            if stated != Some(Condition::Isolated(Isolation::StrictSerializable)) {
                return Ok(());
            }
            let clause = "a bank showed balances that it did not have at that time";
            all_hold(
                linearizability(run.events.iter(), bank_model(), budget),
                STALE_BALANCES,
                clause,
            )
        }
        _ => Ok(()),
    }
}

fn delivers_once(operations: &[ObjectOp<'_>]) -> Result<(), Unkept> {
    let (mut firsts, mut repeated) = (BTreeMap::new(), Vec::new());
    let is_delivery = |op: &&ObjectOp<'_>| {
        (op.function, op.outcome) == ("dequeue", Outcome::Ok) && *op.answer != Datum::Nil
    };
    for op in operations.iter().filter(is_delivery) {
        repeated.extend(firsts.insert((op.key, op.answer), op).map(|first| (first, op)));
    }
    let Some((first, second)) = repeated.first() else { return Ok(()) };
    let story = format!(
        "Process {} dequeued {} from queue {} at {:.3}s, and process {} dequeued it again at {:.3}s.",
        first.process,
        first.answer,
        first.key,
        first.to as f64 / 1e9,
        second.process,
        second.to as f64 / 1e9
    );
    let count = counted(repeated.len() as u64, "dequeue");
    let clause = format!("elements were delivered twice, in {count}");
    Err(Unkept::Violated(Defect::new(DELIVERED_TWICE, clause, vec![story])))
}

/// The result of each object of these events for linearizability.
fn linearizability<'e>(
    events: impl Iterator<Item = &'e Event>,
    (model, initial): (Model, Option<Datum>),
    budget: Budget,
) -> Vec<Decision> {
    let reading = HistoryOptions { object: Some(model), initial, ..HistoryOptions::default() };
    let history = LoadedHistory::read(events.cloned().map(Ok), &reading);
    let history = history.expect("recorded histories are valid");
    let keys = history.examine_model(Consistency::Linearizable, budget, 1, &mut || ());
    keys.into_iter().map(|(_, decision)| decision).collect()
}

/// `clause` says what a violation means.
fn all_hold(decisions: Vec<Decision>, finding: &'static str, clause: &str) -> Result<(), Unkept> {
    let mut result = Ok(());
    for decision in decisions {
        match decision {
            Decision::Holds => {}
            Decision::Violated(explanation) => {
                let mut defect = Defect::new(finding, clause.to_owned(), explanation.story);
                defect.explanation.timeline = explanation.timeline;
                return Err(Unkept::Violated(defect));
            }
            Decision::Undecided(why) => {
                result = Err(Unkept::Undecided(format!(
                    "the order of the operations is undecided: {why}"
                )));
            }
        }
    }
    result
}

fn keeps_order(run: &Run, budget: Budget) -> Result<(), Unkept> {
    let clause = "a queue did not deliver its elements first in, first out";
    all_hold(linearizability(run.events.iter(), (Model::Queue, None), budget), OUT_OF_ORDER, clause)
}

/// A bank with its opening balances.
fn bank_model() -> (Model, Option<Datum>) {
    let account = |number: u8| (Datum::Int(number.into()), Datum::Int(OPENING_BALANCE));
    (Model::Bank, Some(Datum::Map((0..GROUP_SIZE).map(account).collect())))
}

fn keeps_transfers(key: Key, bank: &Ledger, run: &Run, budget: Budget) -> Result<(), Unkept> {
    let unknown = counted(bank.unknown.len() as u64, "transfer");
    match bank.is_explained() {
        Some(true) => Ok(()),
        Some(false) => {
            let found: Vec<String> = bank.found.iter().map(|found| format!("{found:?}")).collect();
            let acknowledged = counted(bank.acknowledged, "acknowledged transfer");
            let mut story = vec![
                format!("After its {acknowledged}, bank {key} must have {:?}.", bank.expected),
                format!("The final reads found {}.", found.join(" or ")),
            ];
            if !bank.unknown.is_empty() {
                story.push(format!("No choice among {unknown} of unknown outcome explains that."));
            }
            let clause = "the final balances of a bank do not follow from its transfers";
            Err(Unkept::Violated(Defect::new(LOST_TRANSFER, clause.to_owned(), story)))
        }
        // If its reads are never stale, they tell which of the unknown transfers took effect.
        None => {
            let name = Some(Datum::Int(key.into()));
            let events = run.events.iter().filter(|event| event.key == name);
            match linearizability(events, bank_model(), budget)[..] {
                [Decision::Holds] => Ok(()),
                _ => Err(Unkept::Undecided(format!(
                    "{unknown} of unknown outcome could hide a lost one in bank {key}"
                ))),
            }
        }
    }
}

/// A count above the number of increments shows that one was applied twice, although all counts are in order.
fn increments_once(operations: &[ObjectOp<'_>]) -> Result<(), Unkept> {
    let mut increments: BTreeMap<(i64, String), Vec<i64>> = BTreeMap::new();
    for op in operations.iter().filter(|op| op.function == "inc" && op.outcome != Outcome::Fail) {
        increments.entry((op.key, op.asked.to_string())).or_default().push(op.from);
    }
    for calls in increments.values_mut() {
        calls.sort_unstable();
    }
    for op in operations.iter().filter(|op| op.outcome == Outcome::Ok) {
        let Datum::Map(counts) = op.answer else { continue };
        for (row, count) in counts {
            let row = row.as_name().map_or_else(|| row.to_string(), str::to_owned);
            let calls = increments.get(&(op.key, row.clone()));
            let begun = calls.map_or(0, |calls| calls.partition_point(|from| *from <= op.to));
            if matches!(count, Datum::Int(count) if *count > begun as i64) {
                let story = format!(
                    "Process {} found {count} in counter {row} of group {} at {:.3}s, after only {}.",
                    op.process,
                    op.key,
                    op.to as f64 / 1e9,
                    counted(begun as u64, "increment")
                );
                let clause = "a counter is higher than its increments".to_owned();
                return Err(Unkept::Violated(Defect::new(EXTRA_INCREMENT, clause, vec![story])));
            }
        }
    }
    Ok(())
}
