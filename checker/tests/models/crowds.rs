//! Counters, banks, and sets and lists that only grow, with simulated clients: small histories against every order, and
//! crowded ones against a budget of steps.

use std::collections::BTreeSet;

use quorate_checker::model::{AppendList, Counter, Set};
use quorate_checker::{
    Budget, Consistency, Datum, Engine, Event, EventKind, HistoryOptions, KeyResult, LoadedHistory,
    Object, ReadError, Verdict,
};
use rand::RngExt;
use rand::rngs::ChaCha8Rng;

use super::compare;
use super::random::event;
use crate::common::{rng, scaled, shown};
use crate::verdicts::Verdicts;

const ACCOUNTS: usize = 3;
const BALANCE: i64 = 4;

#[derive(Debug, Clone, Copy)]
struct Crowd {
    object: Object,
    clients: usize,
    ops: usize,
    /// Number of different values or amounts; 0 for unique values.
    values: i64,
    /// Whether a counter also has subtractions, and adds that return the count.
    is_varied: bool,
    reads: f64,
    unknown: f64,
    /// The share of reads that return an earlier or later state.
    wrong: f64,
}

impl Crowd {
    fn small(object: Object, rng: &mut ChaCha8Rng) -> Self {
        Self {
            object,
            clients: rng.random_range(1..=4),
            ops: rng.random_range(2..=8),
            values: if object == Object::Counter { 3 } else { [0, 3][rng.random_range(0..2)] },
            is_varied: rng.random(),
            reads: 0.5,
            unknown: 0.15,
            wrong: 0.35,
        }
    }

    fn large(object: Object, clients: usize, ops: usize, values: i64) -> Self {
        Self {
            object,
            clients,
            ops,
            values,
            is_varied: false,
            reads: 0.5,
            unknown: 0.05,
            wrong: 0.0,
        }
    }

    fn ask(&self, number: usize, rng: &mut ChaCha8Rng) -> (&'static str, Datum) {
        if rng.random_bool(self.reads) {
            return ("read", Datum::Nil);
        }
        let mut draw =
            || if self.values == 0 { number as i64 } else { rng.random_range(1..=self.values) };
        let (value, other) = (Datum::Int(draw()), Datum::Int(draw()));
        match self.object {
            Object::Counter if self.is_varied => (
                ["add", "add", "add-and-get", "add-and-get", "decrement"][rng.random_range(0..5)],
                value,
            ),
            Object::AppendList => ("append", value),
            Object::Register if rng.random() => ("cas", Datum::List(vec![other, value])),
            Object::Register => ("write", value),
            Object::Bank => {
                let from = rng.random_range(0..ACCOUNTS);
                let to = (from + rng.random_range(1..ACCOUNTS)) % ACCOUNTS;
                let fields = [("from", from), ("to", to), ("amount", rng.random_range(1..=3))];
                let field = |(name, number)| (Datum::text(name), Datum::Int(number as i64));
                ("transfer", Datum::Map(fields.map(field).to_vec()))
            }
            _ => ("add", value),
        }
    }

    fn initial(&self) -> Vec<i64> {
        if self.object == Object::Bank { vec![BALANCE; ACCOUNTS] } else { Vec::new() }
    }

    fn shown(&self, state: &[i64]) -> Datum {
        let list = |all: &mut dyn Iterator<Item = &i64>| {
            Datum::List(all.copied().map(Datum::Int).collect())
        };
        match self.object {
            Object::Counter => Datum::Int(state.iter().sum()),
            Object::Register => state.last().copied().map_or(Datum::Nil, Datum::Int),
            Object::Set => list(&mut BTreeSet::from_iter(state).into_iter()),
            _ => list(&mut state.iter()),
        }
    }

    /// The result of an operation; `None` if it fails.
    fn apply(&self, state: &mut Vec<i64>, f: &str, argument: &Datum) -> Option<Datum> {
        match (f, &numbers(argument)[..]) {
            ("read", _) => return Some(self.shown(state)),
            ("transfer", &[from, to, amount]) => {
                (state[from as usize] >= amount).then_some(())?;
                state[from as usize] -= amount;
                state[to as usize] += amount;
            }
            ("cas", &[old, new]) => (state.last() == Some(&old)).then(|| state.push(new))?,
            ("decrement", &[amount]) => state.push(-amount),
            (_, values) => state.extend(values),
        }
        Some(if f == "add-and-get" { self.shown(state) } else { argument.clone() })
    }

    /// Each client is always busy, for a random time. Of the operations of unknown outcome, half take effect.
    fn history(&self, rng: &mut ChaCha8Rng) -> Vec<Event> {
        let mut clients: Vec<(f64, usize)> =
            (0..self.clients).map(|it| (rng.random(), it)).collect();
        let (mut ops, mut events) = (Vec::new(), Vec::new());
        for number in 0..self.ops {
            let (free, process) =
                clients.iter_mut().min_by(|a, b| a.0.total_cmp(&b.0)).expect("there are clients");
            let (took, is_known) =
                (-rng.random_range(1e-9..1.0_f64).ln(), !rng.random_bool(self.unknown));
            let (f, argument) = self.ask(number, rng);
            events.push((*free, event(*process, EventKind::Invoke, f, argument.clone())));
            let done = event(*process, EventKind::Info, f, argument);
            ops.push((*free + took * rng.random::<f64>(), *free + took, is_known, done));
            *free += took + 1e-9;
            *process += if is_known { 0 } else { self.clients };
        }
        ops.sort_by(|a, b| a.0.total_cmp(&b.0));
        let (mut state, mut states, mut wrong) = (self.initial(), vec![self.initial()], Vec::new());
        for (_, end, is_known, mut done) in ops {
            let result =
                (is_known || rng.random()).then(|| self.apply(&mut state, &done.f, &done.value));
            if is_known {
                done.kind = if result == Some(None) { EventKind::Fail } else { EventKind::Ok };
                done.value = result.flatten().unwrap_or(done.value);
                wrong.extend(
                    (done.f == "read" && rng.random_bool(self.wrong)).then_some(events.len()),
                );
            }
            states.extend((self.wrong > 0.0).then(|| state.clone()));
            events.push((end, done));
        }
        for place in wrong {
            let mut other = states[rng.random_range(0..states.len())].clone();
            if self.object != Object::Bank && !other.is_empty() && rng.random_ratio(1, 3) {
                let moved = other.remove(rng.random_range(0..other.len()));
                other.extend(vec![moved; rng.random_range(0..3)]);
            }
            events[place].1.value = self.shown(&other);
        }
        events.sort_by(|a, b| a.0.total_cmp(&b.0));
        events.into_iter().map(|(_, event)| event).collect()
    }
}

fn numbers(datum: &Datum) -> Vec<i64> {
    match datum {
        Datum::Int(number) => vec![*number],
        Datum::List(all) => all.iter().flat_map(numbers).collect(),
        Datum::Map(all) => all.iter().flat_map(|(_, value)| numbers(value)).collect(),
        _ => Vec::new(),
    }
}

fn loaded(object: Object, initial: Option<Datum>, events: &[Event]) -> LoadedHistory {
    let reading = HistoryOptions { object: Some(object), initial, ..HistoryOptions::default() };
    LoadedHistory::read(events.iter().cloned().map(Ok::<_, ReadError>), &reading)
        .expect("it can be read")
}

/// The result for the only key, with its certificate verified.
fn decided(object: Object, events: &[Event], steps: u64) -> KeyResult {
    let recorded = loaded(object, None, events);
    let result =
        recorded.check(Budget { steps, ..Budget::GENEROUS }).next().expect("there is a key");
    let mut certificate = recorded.certificate();
    certificate.keys.push(result.certificate());
    assert_eq!(recorded.verify(&certificate).ok(), Some(result.verdict()));
    result
}

#[test]
fn counters_and_growing_collections_agree_with_the_oracle() {
    let mut verdicts = Verdicts::default();
    for seed in 0..scaled(100_000) {
        let mut rng = rng(seed);
        for object in [Object::Counter, Object::Set, Object::AppendList] {
            let events = Crowd::small(object, &mut rng).history(&mut rng);
            let verdict = match object {
                Object::Counter => compare(&Counter::default(), seed, &events),
                Object::Set => compare(&Set, seed, &events),
                _ => compare(&AppendList, seed, &events),
            };
            verdicts.add(object, verdict == Verdict::Valid);
        }
    }
    verdicts.are_mixed(3);
}

/// An operation of a bank: its call, its return if it is known, and the event with its result.
type Entry<'e> = (usize, Option<usize>, &'e Event);

/// Whether some order of the operations follows from these balances.
fn follows(bank: &Crowd, ops: &[Entry], balances: &[i64]) -> bool {
    let Some(due) = ops.iter().filter_map(|(_, ret, _)| *ret).min() else { return true };
    (0..ops.len()).filter(|op| ops[*op].0 < due).any(|op| {
        let (mut next, done) = (balances.to_vec(), ops[op].2);
        bank.apply(&mut next, &done.f, &done.value).as_ref() == Some(&done.value)
            && follows(bank, &[&ops[..op], &ops[op + 1..]].concat(), &next)
    })
}

#[test]
fn a_linearizable_bank_follows_from_its_transfers() {
    let mut verdicts = Verdicts::default();
    let total = BALANCE * ACCOUNTS as i64;
    for seed in 0..scaled(100_000) {
        let mut rng = rng(seed);
        let bank = Crowd { ops: rng.random_range(3..=7), ..Crowd::small(Object::Bank, &mut rng) };
        let events = bank.history(&mut rng);
        let entry = |(at, done): (usize, _)| {
            let done: &Event = done;
            let call = events[..at].iter().rposition(|event| event.process == done.process)?;
            let is_ok = done.kind == EventKind::Ok;
            (is_ok || done.kind == EventKind::Info).then_some((call, is_ok.then_some(at), done))
        };
        let ops: Vec<Entry> = events.iter().enumerate().filter_map(entry).collect();
        let is_stated = seed % 2 == 0;
        let mut any = (0..=total).flat_map(|a| (0..=total - a).map(move |b| [a, b, total - a - b]));
        let expected = if is_stated {
            follows(&bank, &ops, &bank.initial())
        } else {
            any.any(|balances| follows(&bank, &ops, &balances))
        };
        let account = |number| (Datum::Int(number as i64), Datum::Int(BALANCE));
        let initial = is_stated.then(|| Datum::Map((0..ACCOUNTS).map(account).collect()));
        let recorded = loaded(Object::Bank, initial, &events);
        let keys =
            recorded.examine_model(Consistency::Linearizable, Budget::GENEROUS, 1, &mut || ());
        // Without a read that could miss a transfer, there is no verdict.
        if let Some(verdict) = keys.first().map(|(_, decision)| decision.verdict())
            && verdict != Verdict::Unknown
        {
            assert_eq!(verdict == Verdict::Valid, expected, "{is_stated}\n{}", shown(&events));
            verdicts.add(is_stated, expected);
        }
    }
    verdicts.are_mixed(2);
}

#[test]
fn valid_histories_of_many_clients_take_few_steps() {
    for seed in 0..scaled(200) {
        let mut rng = rng(seed);
        for object in [Object::Register, Object::Counter] {
            let values = [5, 20][rng.random_range(0..2)];
            let crowd = Crowd::large(object, rng.random_range(20..=100), 1000, values);
            let result = decided(object, &crowd.history(&mut rng), 1_000_000);
            assert_eq!(result.verdict(), Verdict::Valid, "seed {seed}: {crowd:?}");
        }
    }
}

#[test]
fn a_wrong_read_among_many_clients_is_refuted_without_a_long_search() {
    for (object, values, engine) in [
        (Object::Counter, 5, Engine::Counting),
        (Object::Set, 0, Engine::Growth),
        (Object::AppendList, 0, Engine::Growth),
    ] {
        let crowd = Crowd { reads: 0.05, ..Crowd::large(object, 100, 1500, values) };
        let mut events = crowd.history(&mut rng(1));
        if object != Object::Counter {
            assert_eq!(decided(object, &events, 1).verdict(), Verdict::Valid);
        }
        let mut reads = events.iter_mut().filter(|it| it.f == "read" && it.kind == EventKind::Ok);
        let early = reads.next().unwrap().value.clone();
        reads.last().unwrap().value = early;
        let result = decided(object, &events, 10_000);
        assert_eq!((result.verdict(), result.engine), (Verdict::Invalid, engine));
    }
}

#[test]
fn a_bank_does_not_pass_if_all_transfers_precede_its_first_read() {
    let fields = [("from", 0), ("to", 1), ("amount", 1)];
    let transfer = Datum::Map(fields.map(|(name, n)| (Datum::text(name), Datum::Int(n))).to_vec());
    let balances = Datum::List(vec![Datum::Int(BALANCE); 2]);
    let ops = [("transfer", transfer), ("read", balances.clone()), ("read", balances)];
    let both = |(f, value): (&'static str, Datum)| {
        [EventKind::Invoke, EventKind::Ok].map(|kind| event(0, kind, f, value.clone()))
    };
    let recorded = loaded(Object::Bank, None, ops.map(both).as_flattened());
    let keys = recorded.examine_model(Consistency::Linearizable, Budget::GENEROUS, 1, &mut || ());
    assert_eq!(keys[0].1.verdict(), Verdict::Unknown);
}

#[test]
fn final_reads_of_a_crowded_register_that_differ_are_refuted_without_a_search() {
    for seed in 0..scaled(100) {
        let crowd = Crowd { unknown: 0.0, ..Crowd::large(Object::Register, 100, 1000, 3) };
        let mut events = crowd.history(&mut rng(seed));
        for value in [1, 2] {
            let read = |kind| event(0, kind, "read", Datum::Int(value));
            events.extend([EventKind::Invoke, EventKind::Ok].map(read));
        }
        assert_eq!(decided(Object::Register, &events, 1000).verdict(), Verdict::Invalid);
    }
}
