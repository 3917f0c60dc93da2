//! Sets, counters, queues, lists and versioned registers: the search against a brute-force oracle, and checking by
//! element against checking the whole.

use std::collections::BTreeMap;
use std::sync::atomic::AtomicU64;

use quorate_checker::model::{
    AppendList, Counter, FencedLock, Kv, Model, Monotonic, MultiRegister, Operation, PriorityQueue,
    Queue, Set, Stack, UnorderedQueue, VersionedRegister, check_calls,
};
use quorate_checker::verify::verify_calls;
use quorate_checker::{
    Budget, Datum, Engine, Event, EventKind, NilRead, Process, ReadError, Value, Verdict,
};
use rand::RngExt;

use super::objects::{self, Object};
use super::oracle::oracle;
use super::proofs::{recorded, verdict};
use super::random::history;
use crate::common::{rng, scaled, shown};
use crate::queues::{self, Queues};
use crate::verdicts::Verdicts;

/// A model that is not split by element.
struct Whole<M>(M);

impl<M: Model> Model for Whole<M> {
    type Op = M::Op;
    type State = M::State;

    fn initial(&self) -> M::State {
        self.0.initial()
    }

    fn op(&self, operation: &Operation) -> Result<Option<M::Op>, ReadError> {
        self.0.op(operation)
    }

    fn step(&self, state: &M::State, op: &M::Op) -> Result<M::State, String> {
        self.0.step(state, op)
    }

    fn is_read_only(&self, op: &M::Op) -> bool {
        self.0.is_read_only(op)
    }

    fn describe(&self, op: &M::Op) -> String {
        self.0.describe(op)
    }
}

#[track_caller]
fn compare<M: Model>(model: fn() -> M, made_as: Object, judged_as: Object) {
    compare_all(model, judged_as, |seed| history(seed, made_as));
}

#[track_caller]
fn compare_all<M: Model>(model: fn() -> M, judged_as: Object, made: impl Fn(u64) -> Vec<Event>) {
    let mut verdicts = Verdicts::default();
    for seed in 0..scaled(100_000).max(5000) {
        let events = made(seed);
        let found = verdict(&model(), &events, seed);
        let expected = oracle(judged_as, &events);
        assert_eq!(found == Verdict::Valid, expected, "seed {seed}\n{}", shown(&events));
        if seed % 10 == 0 {
            let whole = verdict(&Whole(model()), &events, seed);
            assert_eq!(found, whole, "seed {seed}\n{}", shown(&events));
        }
        verdicts.add(std::any::type_name::<M>(), found == Verdict::Valid);
    }
    verdicts.are_mixed(1);
}

#[test]
fn sets_agree_with_the_oracle() {
    compare(|| Set, objects::SET, objects::SET);
}

#[test]
fn sets_without_reads_agree_with_the_oracle() {
    compare(|| Set, objects::ELEMENTS, objects::ELEMENTS);
}

#[test]
fn multi_registers_agree_with_the_oracle() {
    let model = || MultiRegister { initial: Vec::new(), nil_read: NilRead::Value };
    compare(model, objects::MULTI_REGISTER, objects::MULTI_REGISTER);
}

#[test]
fn strings_agree_with_the_oracle() {
    compare(|| Kv, objects::KV, objects::KV);
}

#[test]
fn fenced_mutexes_agree_with_the_oracle() {
    compare(|| FencedLock::MUTEX, objects::BROKEN_LOCK, objects::FENCED_MUTEX);
}

#[test]
fn leases_agree_with_the_oracle() {
    compare(|| FencedLock::LEASE, objects::BROKEN_LOCK, objects::LEASE);
}

#[test]
fn monotonic_keys_agree_with_the_oracle() {
    compare(|| Monotonic, objects::MONOTONIC, objects::MONOTONIC);
}

#[test]
fn counters_agree_with_the_oracle() {
    compare(Counter::default, objects::COUNTER, objects::COUNTER);
}

/// Renames values so that each is enqueued once, and dequeues return any of those that replace the former value.
fn with_distinct_values(seed: u64, mut events: Vec<Event>) -> Vec<Event> {
    const APART: i64 = 10;
    let is_enqueue = |event: &Event| event.kind == EventKind::Invoke && event.value != Datum::Nil;
    let mut rng = rng(seed);
    let mut counts: BTreeMap<i64, i64> = BTreeMap::new();
    for event in events.iter().filter(|event| is_enqueue(event)) {
        if let Datum::Int(value) = event.value {
            *counts.entry(value).or_default() += 1;
        }
    }
    let mut next = counts.clone();
    let mut enqueued: BTreeMap<Process, i64> = BTreeMap::new();
    for event in &mut events {
        let is_new = is_enqueue(event);
        let Datum::Int(value) = &mut event.value else { continue };
        if is_new {
            let left = next.get_mut(value).expect("it was counted");
            *left -= 1;
            *value = *value * APART + *left;
            enqueued.insert(event.process, *value);
        } else if ["enqueue", "push", "insert"].contains(&&*event.f) {
            *value = enqueued[&event.process];
        } else if let Some(count) = counts.get(value) {
            *value = *value * APART + rng.random_range(0..*count);
        }
    }
    events
}

#[test]
fn unordered_queues_of_distinct_values_agree_with_the_oracle() {
    let made = |seed| with_distinct_values(seed, history(seed, objects::UNORDERED_QUEUE));
    compare_all(UnorderedQueue::default, objects::UNORDERED_QUEUE, made);
}

/// Histories of distinct values that are too large to try every order: decisions without a search against the search.
fn compare_with_search<M: Model>(model: fn() -> M, object: quorate_checker::Object) {
    let count = scaled(500).max(500);
    let (mut invalid, mut searched) = (0, 0);
    // With seed 1321, the breadth-first search needs the dead ends of the depth-first one to be right.
    for seed in 1000..1000 + count {
        let finds_empty = seed % 2 == 0;
        let shape = Queues {
            object,
            op_count: 16,
            clients: 4,
            finds_empty,
            info_per_mille: 70,
            ..Queues::PLAIN
        };
        let mut events = queues::history(seed, shape);
        if seed % 4 > 0 {
            exchange_results(seed, &mut events);
        }
        let history = recorded(&model(), &events);
        let whole = Whole(model());
        let found = check_calls(&model(), &history, [0], Budget::GENEROUS).next().expect("one key");
        let expected =
            check_calls(&whole, &history, [0], Budget::GENEROUS).next().expect("one key");
        assert_eq!(found.verdict(), expected.verdict(), "seed {seed}\n{}", shown(&events));
        let verified = verify_calls(&model(), &history.keys[0].1, &found.proof);
        assert_eq!(verified, Ok(()), "seed {seed}\n{}", shown(&events));
        invalid += u64::from(found.verdict() == Verdict::Invalid);
        searched += u64::from(found.engine != Engine::Intervals);
    }
    assert!((count / 10..count * 9 / 10).contains(&invalid), "{invalid} of {count} invalid");
    assert!(searched < count / 50, "{searched} of {count} needed a search");
}

/// Exchanges what two removals returned.
fn exchange_results(seed: u64, events: &mut [Event]) {
    let is_removal = |event: &Event| {
        event.kind == EventKind::Ok && ["dequeue", "pop", "poll"].contains(&&*event.f)
    };
    let removals: Vec<usize> = (0..events.len()).filter(|i| is_removal(&events[*i])).collect();
    if let (Some(first), Some(last)) = (removals.first(), removals.last()) {
        let other = removals[rng(seed).random_range(0..removals.len())];
        let end = if seed.is_multiple_of(2) { *first } else { *last };
        let values = [end, other].map(|i| events[i].value.clone());
        [events[other].value, events[end].value] = values;
    }
}

fn check_large<M: Model>(model: &M, object: quorate_checker::Object) {
    let plain = Queues { object, op_count: 20_000, ..Queues::PLAIN };
    let shapes = [
        plain,
        Queues { clients: 50, finds_empty: true, ..plain },
        Queues { clients: 50, info_per_mille: 10, finds_empty: true, ..plain },
        Queues { is_damaged: true, ..plain },
        Queues { is_damaged: true, info_per_mille: 10, ..plain },
    ];
    for (seed, shape) in (1..).zip(shapes) {
        let expected = if shape.is_damaged { Verdict::Invalid } else { Verdict::Valid };
        let history = recorded(model, &queues::history(seed, shape));
        let no_search = Budget { steps: 1_000, ..Budget::GENEROUS };
        for report in check_calls(model, &history, [0], no_search) {
            let found = (report.engine, report.verdict());
            assert_eq!(found, (Engine::Intervals, expected), "{shape:?}");
            let verified = verify_calls(model, &history.keys[0].1, &report.proof);
            assert_eq!(verified, Ok(()), "{shape:?}");
        }
    }
}

#[test]
fn large_queues_need_no_search() {
    check_large(&Queue::default(), quorate_checker::Object::Queue);
}

/// Folds the values of a history onto five, which keeps it valid.
fn with_repeated_values(mut events: Vec<Event>) -> Vec<Event> {
    for event in &mut events {
        if let Datum::Int(value) = &mut event.value {
            *value = rng(*value as u64).random_range(0..5);
        }
    }
    events
}

#[test]
fn large_queues_of_repeated_values_are_ordered_by_a_beam() {
    for (seed, (clients, info_per_mille)) in (0..).zip([(5, 0), (5, 50), (50, 0), (50, 50)]) {
        for finds_empty in [false, true] {
            let shape =
                Queues { op_count: 2_000, clients, info_per_mille, finds_empty, ..Queues::PLAIN };
            let model = Queue::default();
            let history = recorded(&model, &with_repeated_values(queues::history(seed, shape)));
            let budget = Budget { steps: 100_000, ..Budget::GENEROUS };
            let report = check_calls(&model, &history, [0], budget).next().expect("one key");
            assert_eq!(
                (report.engine, report.verdict()),
                (Engine::Beam, Verdict::Valid),
                "{shape:?}"
            );
            assert_eq!(
                verify_calls(&model, &history.keys[0].1, &report.proof),
                Ok(()),
                "{shape:?}"
            );
        }
    }
}

#[test]
fn large_stacks_need_no_search() {
    check_large(&Stack::default(), quorate_checker::Object::Stack);
}

#[test]
fn large_priority_queues_need_no_search() {
    check_large(&PriorityQueue::default(), quorate_checker::Object::PriorityQueue);
}

#[test]
fn append_lists_agree_with_the_oracle() {
    compare(|| AppendList, objects::APPEND_LIST, objects::APPEND_LIST);
}

/// Like [`compare`]; many histories are decided by their versions.
fn compare_versions(is_counted: bool, made_as: Object, judged_as: Object) {
    let model = versions(is_counted);
    compare(if is_counted { || versions(true) } else { || versions(false) }, made_as, judged_as);
    let count = scaled(10_000).max(10_000);
    let mut verdicts = [0; 2];
    for seed in 0..count {
        let recorded = recorded(&model, &history(seed, made_as));
        for report in check_calls(&model, &recorded, 0..recorded.keys.len(), Budget::GENEROUS) {
            if report.engine == Engine::VersionOrder {
                verdicts[usize::from(report.verdict() == Verdict::Invalid)] += 1;
            }
        }
    }
    assert!(verdicts.iter().all(|decided| *decided > count / 10), "{verdicts:?} of {count}");
}

fn versions(is_counted: bool) -> VersionedRegister {
    VersionedRegister { initial: (0, Value::Int(0)), is_counted }
}

#[test]
fn versioned_registers_agree_with_the_oracle() {
    compare_versions(true, objects::VERSIONED, objects::VERSIONED);
}

#[test]
fn revisioned_registers_agree_with_the_oracle() {
    compare_versions(false, objects::REVISIONED, objects::REVISIONED_BY_ANY);
}

#[test]
fn queues_agree_with_the_oracle() {
    compare(Queue::default, objects::QUEUE, objects::QUEUE);
}

#[test]
fn unordered_queues_agree_with_the_oracle() {
    compare(UnorderedQueue::default, objects::UNORDERED_QUEUE, objects::UNORDERED_QUEUE);
}

#[test]
fn queues_of_distinct_values_agree_with_the_oracle() {
    let made = |seed| with_distinct_values(seed, history(seed, objects::QUEUE));
    compare_all(Queue::default, objects::QUEUE, made);
}

#[test]
fn stacks_agree_with_the_oracle() {
    compare(Stack::default, objects::STACK, objects::STACK);
}

#[test]
fn stacks_of_distinct_values_agree_with_the_oracle() {
    let made = |seed| with_distinct_values(seed, history(seed, objects::STACK));
    compare_all(Stack::default, objects::STACK, made);
}

#[test]
fn priority_queues_agree_with_the_oracle() {
    compare(PriorityQueue::default, objects::PRIORITY_QUEUE, objects::PRIORITY_QUEUE);
}

#[test]
fn priority_queues_of_distinct_values_agree_with_the_oracle() {
    let made = |seed| with_distinct_values(seed, history(seed, objects::PRIORITY_QUEUE));
    compare_all(PriorityQueue::default, objects::PRIORITY_QUEUE, made);
}

#[test]
fn queues_of_distinct_values_agree_with_the_search() {
    compare_with_search(Queue::default, quorate_checker::Object::Queue);
}

#[test]
fn stacks_of_distinct_values_agree_with_the_search() {
    compare_with_search(Stack::default, quorate_checker::Object::Stack);
}

#[test]
fn priority_queues_of_distinct_values_agree_with_the_search() {
    compare_with_search(PriorityQueue::default, quorate_checker::Object::PriorityQueue);
}

mod slow {
    use super::*;

    /// Here, hundreds of values must have been popped, by one pop of unknown outcome too few. No search can confirm that.
    #[test]
    #[ignore = "it depends on real time"]
    fn a_settled_verdict_does_not_wait_for_the_budget() {
        static QUESTIONS: AtomicU64 = AtomicU64::new(2_000_000);
        let object = quorate_checker::Object::Stack;
        let shape = Queues {
            object,
            op_count: 100_000,
            is_damaged: true,
            info_per_mille: 10,
            ..Queues::PLAIN
        };
        let (model, events) = (Stack::default(), queues::history(3, shape));
        let cancel = quorate_checker::Cancel::after(&QUESTIONS);
        let budget = Budget { cancel, ..Budget::GENEROUS };
        let report = check_calls(&model, &recorded(&model, &events), [0], budget).next();
        assert_eq!(report.map(|report| report.verdict()), Some(Verdict::Invalid));
        assert!(!cancel.is_requested());
    }
}
