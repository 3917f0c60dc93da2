//! Evidence and symptoms of runs on objects other than registers.

use std::collections::{BTreeMap, BTreeSet};

use std::sync::Arc;

use quorate_checker::model::first_failure;
use quorate_checker::{Cancel, Datum, HistoryOptions, LoadedHistory, Object as Checked, Outcome};
use quorate_harness::client::Action;
use quorate_harness::object::{ObjectOp, Span, Spans};
use quorate_harness::protocol::Object;
use quorate_workload::{Symptom, Symptoms};

use super::evidence::{Evidence, faults};
use quorate_workload::Workload;

use crate::own_model::ModelCommand;
use crate::runner::Run;

/// The checker model of an object.
pub fn checked_as(object: Object) -> Checked {
    object.kind().model
}

/// How to read the history of an object. This runs no model of the user's, so it is safe for any stored workload.
pub fn read_as(object: Object) -> HistoryOptions {
    object.kind().reading()
}

/// The program of the model, if clients use an object of the user's.
fn model(workload: &Workload) -> Option<Arc<ModelCommand>> {
    let Object::Own(own) = workload.clients.registers.object else { return None };
    let secrets = workload.real().map_or_default(|real| real.spec.secrets.clone());
    Some(ModelCommand::with_secrets(&own.model, secrets))
}

/// Fails if the model of an object cannot answer for each of its operations.
pub(crate) fn try_model(workload: &Workload, cancel: Cancel) -> anyhow::Result<()> {
    let (Object::Own(own), Some(model)) = (workload.clients.registers.object, model(workload))
    else {
        return Ok(());
    };
    let failure = first_failure(model, own.samples(), cancel);
    failure.map_or(Ok(()), |gap| anyhow::bail!("[server.objects.{}]: {gap}", own.name))
}

/// The history to check.
pub(super) fn recorded(workload: &Workload, run: &mut Run) -> LoadedHistory {
    let events = std::mem::take(&mut run.events).into_iter().map(Ok);
    let mut reading = read_as(workload.clients.registers.object);
    reading.program = model(workload).map(|model| model as _);
    LoadedHistory::read(events, &reading).expect("recorded histories are valid")
}

/// What a run tested, without `vacuous`, and when the last successful read, dequeue or poll began.
pub(super) fn evidence(
    object: Object,
    run: &Run,
    done: &[ObjectOp<'_>],
) -> (Evidence, Option<i64>) {
    let mut evidence = Evidence { keys: run.key_count() as u64, ..Evidence::default() };
    let (look, change) = (Action::read_of(object).name(), Action::write_of(object, 0).name());
    for name in done.iter().map(|done| done.function).chain([look, change]).collect::<BTreeSet<_>>()
    {
        let of_it = done.iter().filter(|done| done.function == name);
        let outcomes = evidence.outcomes.entry(name.to_owned().into()).or_default();
        for done in of_it {
            outcomes.count(done.outcome);
        }
    }
    if look != change {
        evidence.concurrent_reads = contended(done, look, change);
    }
    let spans: Vec<Span> = done
        .iter()
        .filter(|op| op.outcome != Outcome::Fail || op.is_rejected())
        .map(ObjectOp::span)
        .collect();
    evidence.faults = faults(&run.faults, &spans);
    let looks = done
        .iter()
        .filter(|one| one.function == look && (one.outcome == Outcome::Ok || one.is_rejected()));
    (evidence, looks.map(|one| one.from).max())
}

/// The number of successful reads, dequeues or polls concurrent with a change of the same object.
fn contended(done: &[ObjectOp<'_>], look: &str, change: &str) -> u64 {
    let mut changes: BTreeMap<i64, Vec<Span>> = BTreeMap::new();
    for done in done.iter().filter(|one| one.function == change && one.outcome != Outcome::Fail) {
        changes.entry(done.key).or_default().push(done.span());
    }
    let changes: BTreeMap<i64, Spans> =
        changes.into_iter().map(|(key, spans)| (key, Spans::new(spans))).collect();
    let looks = done.iter().filter(|one| one.function == look && one.outcome == Outcome::Ok);
    let is_contended =
        |one: &&ObjectOp<'_>| changes.get(&one.key).is_some_and(|changes| changes.meet(one.span()));
    looks.filter(is_contended).count() as u64
}

pub(super) fn symptoms(object: Object, done: &[ObjectOp<'_>]) -> Symptoms {
    let mut symptoms = Symptoms::default();
    match object {
        Object::Queue => symptoms.add(Symptom::DuplicateDelivery, duplicate_deliveries(done)),
        Object::Counter | Object::Set => symptoms.add(Symptom::MissedOwnAdd, missed_own(done)),
        _ => {}
    }
    if object == Object::Counter {
        symptoms.add(Symptom::UnwrittenValue, impossible_counts(done));
    }
    symptoms
}

/// The number of reads that miss an earlier addition by the same process. Counters with decrements are skipped, since
/// their reads are ambiguous.
fn missed_own(done: &[ObjectOp<'_>]) -> u64 {
    let takes_away = |one: &&ObjectOp<'_>| matches!(one.asked, Datum::Int(amount) if *amount < 0);
    let unclear: BTreeSet<i64> = done.iter().filter(takes_away).map(|one| one.key).collect();
    let mut own: BTreeMap<(i64, u32), Vec<i64>> = BTreeMap::new();
    let mut missed = 0;
    for one in done.iter().filter(|one| one.outcome == Outcome::Ok && !unclear.contains(&one.key)) {
        let own = own.entry((one.key, one.process)).or_default();
        match (one.asked, one.answer) {
            (Datum::Int(added), _) => own.push(*added),
            (_, Datum::Int(count)) => missed += u64::from(*count < own.iter().sum()),
            (_, Datum::List(found)) => {
                let misses = |element: &i64| !found.contains(&Datum::Int(*element));
                missed += u64::from(own.iter().any(misses));
            }
            _ => {}
        }
    }
    missed
}

/// The number of reads of a counter outside the range that the adds invoked before they ended allow. A search for a
/// valid order would find them too, but not within its budget if the history is long.
fn impossible_counts(done: &[ObjectOp<'_>]) -> u64 {
    let mut adds: BTreeMap<i64, Vec<(i64, i128)>> = BTreeMap::new();
    for one in done.iter().filter(|one| one.outcome != Outcome::Fail) {
        if let Datum::Int(amount) = *one.asked {
            adds.entry(one.key).or_default().push((one.from, amount.into()));
        }
    }
    let mut ranges: BTreeMap<i64, Vec<(i64, i128, i128)>> = BTreeMap::new();
    for (key, mut adds) in adds {
        adds.sort_unstable();
        let (mut least, mut most) = (0, 0);
        let range = |(from, amount): (i64, i128)| {
            least += amount.min(0);
            most += amount.max(0);
            (from, least, most)
        };
        ranges.insert(key, adds.into_iter().map(range).collect());
    }
    let is_impossible = |one: &&ObjectOp<'_>| {
        let (Outcome::Ok, Datum::Nil, Datum::Int(count)) = (one.outcome, one.asked, one.answer)
        else {
            return false;
        };
        let ranges = ranges.get(&one.key).map_or(&[][..], Vec::as_slice);
        let begun = ranges.partition_point(|(from, ..)| *from <= one.to);
        let (least, most) =
            begun.checked_sub(1).map_or((0, 0), |last| (ranges[last].1, ranges[last].2));
        !(least..=most).contains(&i128::from(*count))
    };
    done.iter().filter(is_impossible).count() as u64
}

fn duplicate_deliveries(done: &[ObjectOp<'_>]) -> u64 {
    let mut seen = BTreeSet::new();
    let (mut deliveries, take) = (0, Action::Dequeue.name());
    for done in done {
        if let (Outcome::Ok, true, Datum::Int(value)) =
            (done.outcome, done.function == take, done.answer)
        {
            deliveries += 1;
            seen.insert((done.key, *value));
        }
    }
    deliveries - seen.len() as u64
}
