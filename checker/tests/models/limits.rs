//! Histories made to be slow. Every check of them ends soon after its limits, with what it knows by then.

use std::fs;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Duration, Instant};

use quorate_checker::{
    Budget, Cancel, Datum, Event, EventKind, HistoryOptions, KeyResult, LoadedHistory,
    Object as Model, ReadError, Verdict,
};

use super::objects::{self, Object};
use super::random::{event, simulate};
use crate::common::rng;

/// How long a check may take besides its search steps. A few milliseconds are usual; without limits, most of these
/// histories would take minutes.
const SOON: Duration = Duration::from_secs(4);
/// Number of operations, most of which overlap hundreds of others.
const COUNT: u32 = 3_000;
const OPEN: u32 = 300;

/// An operation of its own process. Without an answer, its outcome is unknown.
struct Op {
    f: &'static str,
    argument: Datum,
    answer: Option<Datum>,
    /// When it ran.
    from: u32,
    to: u32,
}

fn op(f: &'static str, argument: Datum, answer: Datum, from: u32, to: u32) -> Op {
    Op { f, argument, answer: Some(answer), from, to }
}

fn events(ops: impl IntoIterator<Item = Op>) -> Vec<Event> {
    let mut timed = Vec::new();
    for (process, Op { f, argument, answer, from, to }) in ops.into_iter().enumerate() {
        let kind = if answer.is_some() { EventKind::Ok } else { EventKind::Info };
        let answer = answer.unwrap_or_else(|| argument.clone());
        timed.push((from, event(process, EventKind::Invoke, f, argument)));
        timed.push((to, event(process, kind, f, answer)));
    }
    timed.sort_by_key(|(at, _)| *at);
    timed.into_iter().map(|(_, event)| event).collect()
}

/// Operations that each overlap hundreds of others, given by function, argument and answer.
fn overlapping(each: impl Fn(u32) -> (&'static str, Datum, Option<Datum>)) -> Vec<Event> {
    events((0..COUNT).map(|number| {
        let (f, argument, answer) = each(number);
        Op { f, argument, answer, from: 2 * number, to: 2 * (number + OPEN) + 1 }
    }))
}

fn int(number: u32) -> Datum {
    Datum::Int(number.into())
}

fn list(items: impl IntoIterator<Item = Datum>) -> Datum {
    Datum::List(items.into_iter().collect())
}

/// A transaction of these steps: function, key and value.
fn txn(steps: impl IntoIterator<Item = (&'static str, u32, Datum)>) -> Datum {
    list(steps.into_iter().map(|(f, key, value)| list([Datum::text(f), int(key), value])))
}

/// A chain of values, each removed after the next one was added, and one removal that found nothing meanwhile.
fn never_empty(add: &'static str, remove: &'static str) -> Vec<Event> {
    let values = (0..COUNT).flat_map(|number| {
        let (value, at) = (int(number), 10 * number);
        [
            op(add, value.clone(), value.clone(), at, at + 1),
            op(remove, Datum::Nil, value, at + 15, at + 16),
        ]
    });
    events(values.chain([op(remove, Datum::Nil, Datum::Nil, 5, 10 * COUNT)]))
}

/// A valid history of this object with many clients and few values, and the same with a wrong answer near its end.
fn made(object: Object, model: Model) -> [(Model, Vec<Event>); 2] {
    let events = simulate(&mut rng(1), object, COUNT as usize / 4, OPEN as usize / 4);
    let mut wrong = events.clone();
    let last = wrong.iter_mut().rev().filter(|event| event.kind == EventKind::Ok).nth(10);
    let last = last.expect("some succeeded");
    last.value = (object.guess)(&mut rng(2), &last.f, &last.value.clone());
    [(model, events), (model, wrong)]
}

fn registers() -> Vec<(Model, Vec<Event>)> {
    let pair = |old: u32, new: u32| list([int(old), int(new)]);
    let few = |number: u32| match number % 3 {
        0 => ("write", int(number % 5), (!number.is_multiple_of(7)).then(|| int(number % 5))),
        1 => {
            ("cas", pair(number % 4, number % 5), (!number.is_multiple_of(2)).then_some(Datum::Nil))
        }
        _ => ("read", Datum::Nil, Some(int(number / 3 % 5))),
    };
    // Each is replaced by the next, and the last one by the first.
    let ring = |number: u32| {
        let (old, new) = (number + 1, (number + 1) % COUNT + 1);
        ("cas", pair(old, new), Some(pair(old, new)))
    };
    // Compare-and-sets of unknown outcome, each of which needs the one before, and a value that is written twice.
    let steps = (1..COUNT).map(|number| Op {
        f: "cas",
        argument: pair(number, number + 1),
        answer: None,
        from: number,
        to: number + 1,
    });
    let twice = [0, 1, 2, 3, 4, 5].map(|at| {
        let f = if at % 2 > 0 { "read" } else { "write" };
        op(f, if at % 2 > 0 { Datum::Nil } else { int(0) }, int(0), 10 * at, 10 * at + 15)
    });
    // Reads of an old value, during a write that never seems to end.
    let write = |value: u32, from: u32, to: u32| op("write", int(value), int(value), from, to);
    let writes = (0..COUNT).map(|number| write(number + 2, 2 * number + 10, 2 * number + 11));
    let reads = (0..COUNT).map(|number| {
        let at = 2 * (COUNT + number) + 20;
        op("read", Datum::Nil, int(1), at, at + 1)
    });
    let old = [write(1, 1, 2), write(0, 3, 10 * COUNT)];
    vec![
        (Model::Register, overlapping(few)),
        (Model::Register, overlapping(ring)),
        (Model::Register, events(steps.chain(twice))),
        (Model::Register, events(old.into_iter().chain(writes).chain(reads))),
    ]
}

fn transactions() -> Vec<(Model, Vec<Event>)> {
    let done = |txn: Datum| ("txn", txn.clone(), Some(txn));
    let few = |number: u32| {
        let (one, other) = (number % 3, (number + 1) % 3);
        done(txn([("r", one, int(number % 4)), ("w", other, int(number * 7 % 4))]))
    };
    let ring = |number: u32| {
        let before = (number + COUNT - 1) % COUNT;
        done(txn([("w", number, int(1)), ("r", before, int(1))]))
    };
    let huge = |f: &'static str| {
        let writes = txn((0..50_000).map(|key| (f, key, int(key))));
        events([op("txn", writes.clone(), writes, 0, 1)])
    };
    // Every list lacks the last elements.
    let lists = |number: u32| {
        let shown = list((0..number.saturating_sub(OPEN / 2)).map(int));
        let steps = [("append", 0, int(number)), ("r", 1, shown), ("append", 1, int(number))];
        done(txn(steps))
    };
    vec![
        (Model::MultiRegister, overlapping(few)),
        (Model::MultiRegister, overlapping(ring)),
        (Model::MultiRegister, huge("w")),
        (Model::ListAppend, huge("append")),
        (Model::ListAppend, overlapping(lists)),
    ]
}

fn others() -> Vec<(Model, Vec<Event>)> {
    let sent = |number: u32| list([Datum::text("send"), int(number), int(number)]);
    let sends = |number: u32| {
        if number.is_multiple_of(2) {
            let answer = list([int(number), int(number)]);
            let answer = list([list([Datum::text("send"), int(number), answer])]);
            ("send", list([sent(number)]), Some(answer))
        } else {
            ("assign", list([int(number / 2)]), Some(Datum::Nil))
        }
    };
    // Most subsets of these amounts have different sums.
    let sums = |number: u32| match number % 3 {
        0 => ("read", Datum::Nil, Some(int(number * 5_003))),
        _ => {
            ("add", int(number * 7_919 % 10_007), (!number.is_multiple_of(2)).then_some(Datum::Nil))
        }
    };
    // Every read lacks an element.
    let lacking = |number: u32| match number % 2 {
        0 => ("add", int(number), Some(Datum::Nil)),
        _ => (
            "read",
            Datum::Nil,
            Some(list((0..number / 2).filter(|n| n % 99 != 98).map(|n| int(2 * n)))),
        ),
    };
    let locks = |number: u32| {
        let f = if number.is_multiple_of(2) { "acquire" } else { "release" };
        (f, Datum::Nil, (!number.is_multiple_of(5)).then_some(Datum::Nil))
    };
    let strings = |number: u32| match number % 3 {
        0 => ("get", Datum::Nil, Some(Datum::text("a"))),
        1 => ("put", Datum::text("a"), Some(Datum::text("a"))),
        _ => ("append", Datum::text("a"), Some(Datum::text("a"))),
    };
    let balances = |number: u32| {
        ("read", Datum::Nil, Some(list([int(number), int(COUNT - number - number / 2_000)])))
    };
    let totals = |number: u32| match number % 3 {
        0 => ("dequeue", Datum::Nil, Some(int(number / 6))),
        _ => ("enqueue", int(number / 2), (!number.is_multiple_of(2)).then(|| int(number / 2))),
    };
    vec![
        (Model::Log, overlapping(sends)),
        (Model::Counter, overlapping(sums)),
        (Model::Set, overlapping(lacking)),
        (Model::Mutex, overlapping(locks)),
        (Model::Kv, overlapping(strings)),
        (Model::Bank, overlapping(balances)),
        (Model::TotalQueue, overlapping(totals)),
        (Model::UniqueIds, overlapping(|n| ("generate", Datum::Nil, Some(int(n % 2_999))))),
        (Model::Queue, never_empty("enqueue", "dequeue")),
        (Model::UnorderedQueue, never_empty("enqueue", "dequeue")),
        (Model::Stack, never_empty("push", "pop")),
        (Model::PriorityQueue, never_empty("insert", "poll")),
    ]
}

fn hard() -> Vec<(Model, Vec<Event>)> {
    let made = [
        made(objects::SET, Model::Set),
        made(objects::BROKEN_LOCK, Model::FencedMutex),
        made(objects::BROKEN_LOCK, Model::Lease),
        made(objects::MONOTONIC, Model::Monotonic),
        made(objects::COUNTER, Model::Counter),
        made(objects::QUEUE, Model::Queue),
        made(objects::UNORDERED_QUEUE, Model::UnorderedQueue),
        made(objects::STACK, Model::Stack),
        made(objects::PRIORITY_QUEUE, Model::PriorityQueue),
        made(objects::APPEND_LIST, Model::AppendList),
        made(objects::VERSIONED, Model::VersionedRegister),
        made(objects::REVISIONED, Model::RevisionedRegister),
    ];
    [registers(), transactions(), others(), made.into_iter().flatten().collect()].concat()
}

/// The processor time of this thread, which hardly depends on what else the machine does.
fn spent(since: Instant) -> Duration {
    let stat = fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
    let nanos = stat.split(' ').next().and_then(|nanos| nanos.parse().ok());
    nanos.map_or_else(|| since.elapsed(), Duration::from_nanos)
}

/// Does everything that `quorate check --condition all` does, and returns the verdict.
fn check_all(model: Model, events: &[Event], budget: Budget) -> Verdict {
    let reading = HistoryOptions { object: Some(model), ..HistoryOptions::default() };
    let events = events.iter().cloned().map(Ok::<_, ReadError>);
    let recorded = LoadedHistory::read(events, &reading).expect("it can be read");
    let results: Vec<KeyResult> = recorded.check(budget).collect();
    for (number, result) in results.iter().enumerate().take(100) {
        recorded.hierarchy(number, result, budget);
        let _ = recorded.staleness(number, budget);
    }
    recorded.isolation(budget);
    results.iter().map(KeyResult::verdict).max().unwrap_or(Verdict::Valid)
}

mod slow {
    use super::*;

    #[test]
    #[ignore = "it depends on real time"]
    fn every_check_ends_soon_after_its_limits() {
        static QUESTIONS: AtomicU64 = AtomicU64::new(0);
        let (cancel, begun) = (Cancel::after(&QUESTIONS), Instant::now());
        let mut slow = Vec::new();
        for (model, events) in hard() {
            let mut last = None;
            for (questions, steps) in [
                (0, u64::MAX),
                (100, u64::MAX),
                (10_000, u64::MAX),
                (u64::MAX, 1_000),
                (u64::MAX, 10_000),
            ] {
                QUESTIONS.store(questions, Ordering::Relaxed);
                let before = spent(begun);
                let verdict =
                    check_all(model, &events, Budget { steps, cancel, ..Budget::GENEROUS });
                let time = spent(begun).saturating_sub(before);
                println!(
                    "{:20} {questions:>20} {steps:>20} {} {time:?}",
                    model.name(),
                    verdict.name()
                );
                slow.extend((time > SOON).then(|| format!("{}: {time:?}", model.name())));
                // More effort never changes a verdict, except from unknown.
                let known =
                    [last, Some(verdict)].into_iter().flatten().filter(|v| *v != Verdict::Unknown);
                assert!(
                    known.clone().max() == known.min(),
                    "{}: {last:?}, {verdict:?}",
                    model.name()
                );
                last = Some(verdict).filter(|verdict| *verdict != Verdict::Unknown).or(last);
            }
        }
        assert!(slow.is_empty(), "{slow:#?}");
    }
}
