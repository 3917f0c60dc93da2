//! Workloads on objects other than registers, from the generator through a world to the judgement.

use std::collections::{BTreeMap, VecDeque};
use std::path::Path;

use quorate_checker::{Anomaly, Budget, Datum, HistoryOptions, LoadedHistory, Verdict};
use quorate_harness::client::{Action, Operation, Response};
use quorate_harness::nemesis::FaultAction;
use quorate_harness::protocol::{Key, NodeId, Object, Value};
use quorate_harness::support::rng::Seed;
use quorate_harness::support::time::{MILLISECOND, Nanos};
use quorate_harness::world::{Completion, Traffic, World};
use quorate_run::judge::{Judged, Judgement, checked_as, judge, summarize};
use quorate_run::record::Recorder;
use quorate_run::runner::{Run, run_in};
use quorate_workload::{File, Symptom, Workload};

const BUDGET: Budget = Budget { steps: 500_000, bytes: 1 << 28, ..Budget::GENEROUS };

/// The bug of a store.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Bug {
    None,
    /// Acknowledges every hundredth update without applying it.
    Forgets,
    /// Every hundredth dequeue returns its value without removing it.
    Repeats,
    /// Every hundredth read, dequeue or poll returns a value that was never added.
    MakesUp,
    /// Every hundredth operation times out; half of them take effect.
    Silent,
    /// Only this many nodes serve clients.
    Few(NodeId),
}

/// A single copy of all objects; operations take a millisecond.
struct Store {
    object: Object,
    bug: Bug,
    now: Nanos,
    asked: u64,
    under_way: VecDeque<(Nanos, Completion)>,
    numbers: BTreeMap<Key, Value>,
    queues: BTreeMap<Key, VecDeque<Value>>,
    logs: BTreeMap<Key, Vec<Value>>,
    /// What transactions read and write.
    database: BTreeMap<Datum, Datum>,
}

impl Store {
    fn new(object: Object, bug: Bug) -> Self {
        Self {
            object,
            bug,
            now: 0,
            asked: 0,
            under_way: VecDeque::new(),
            numbers: BTreeMap::new(),
            queues: BTreeMap::new(),
            logs: BTreeMap::new(),
            database: BTreeMap::new(),
        }
    }

    /// Executes a transaction, a list of `[function, key, value]`. Returns it with the values that it read.
    fn transact(&mut self, transaction: Datum, forgets: bool, makes_up: bool) -> Datum {
        let Datum::List(accesses) = transaction else { panic!("{transaction}") };
        let access = |access| {
            let Datum::List(parts) = access else { panic!("{access}") };
            let [function, key, value] = <[Datum; 3]>::try_from(parts).expect("three parts");
            let stored = self.database.entry(key.clone()).or_insert(Datum::Nil);
            let value = match (function.to_string().trim_matches('"'), &mut *stored) {
                ("r", Datum::List(_)) if makes_up => Datum::List(vec![Datum::Int(1 << 40)]),
                ("r", _) if makes_up => Datum::Int(1 << 40),
                ("r", stored) => stored.clone(),
                _ if forgets => value,
                ("append", Datum::List(elements)) => {
                    elements.push(value.clone());
                    value
                }
                ("append", _) => {
                    *stored = Datum::List(vec![value.clone()]);
                    value
                }
                _ => {
                    *stored = value.clone();
                    value
                }
            };
            Datum::List(vec![function, key, value])
        };
        Datum::List(accesses.into_iter().map(access).collect())
    }

    fn act(&mut self, Operation { key, action }: Operation, is_odd: bool) -> Response {
        let odd = |bug| is_odd && self.bug == bug;
        let (forgets, repeats, makes_up) =
            (odd(Bug::Forgets), odd(Bug::Repeats), odd(Bug::MakesUp));
        if let Action::Transact(transaction) = action {
            let transaction = transaction.datum(self.object, key);
            return Response::Answer(Box::new(self.transact(transaction, forgets, makes_up)));
        }
        let number = self.numbers.entry(key).or_default();
        let queue = self.queues.entry(key).or_default();
        let log = self.logs.entry(key).or_default();
        match action {
            Action::Read | Action::Dequeue if makes_up => return Response::Value(Some(1 << 40)),
            Action::Poll(offset) => {
                let record =
                    if makes_up { Some(1 << 40) } else { log.get(offset as usize).copied() };
                return record.map_or(Response::Value(None), |record| {
                    Response::ValueAt(Some(record), offset)
                });
            }
            Action::Read => return Response::Value(Some(*number).filter(|number| *number != 0)),
            Action::Dequeue if repeats => return Response::Value(queue.front().copied()),
            Action::Dequeue => return Response::Value(queue.pop_front()),
            Action::Generate => {
                let id = if makes_up { 1 } else { self.asked as i64 };
                return Response::Answer(Box::new(Datum::Int(id)));
            }
            Action::Own { .. } | Action::Modelled(_) => {
                unreachable!("no workload here has a rule or a model")
            }
            Action::Echo(value) => {
                let value = if makes_up { 1 << 40 } else { value };
                return Response::Answer(Box::new(Datum::Int(value)));
            }
            Action::Send(record) => {
                log.extend((!forgets).then_some(record));
                return Response::WrittenAt(log.len() as i64 - i64::from(!forgets));
            }
            _ if forgets => {}
            Action::Add(amount) => *number += amount,
            Action::Insert(element) => *number |= 1 << element,
            Action::Enqueue(value) => queue.push_back(value),
            Action::Write(_)
            | Action::Delete
            | Action::Cas { .. }
            | Action::Transact(_)
            | Action::Lock(_)
            | Action::Call(_) => {
                return Response::Unavailable;
            }
        }
        Response::Written
    }
}

impl World for Store {
    fn now(&self) -> Nanos {
        self.now
    }

    fn invoke(&mut self, process: u32, node: NodeId, operation: Operation) {
        self.asked += 1;
        let is_odd = self.asked.is_multiple_of(100);
        let response = match self.bug {
            Bug::Silent if is_odd => {
                if self.asked.is_multiple_of(200) {
                    self.act(operation, false);
                }
                Response::TimedOut
            }
            Bug::Few(count) if node >= count => Response::Unavailable,
            _ => self.act(operation, is_odd),
        };
        self.under_way.push_back((self.now + MILLISECOND, Completion { process, response }));
    }

    fn apply(&mut self, _: &FaultAction) -> bool {
        false
    }

    fn next(&mut self, until: Nanos) -> Option<(Nanos, Completion)> {
        let at = self.under_way.front().map_or(Nanos::MAX, |(at, _)| *at);
        if at > until {
            self.now = until;
            return None;
        }
        self.now = self.now.max(at);
        self.under_way.pop_front()
    }

    fn traffic(&self) -> Traffic {
        Traffic::default()
    }
}

fn workload(object: Object) -> Workload {
    let text = "expect = \"promise\"\n[clients]\nops = 2000\nkeys = 3\nrecovery = \"1s\"\n";
    let file = File::parse(Path::new("objects.toml"), text).expect("it is TOML");
    let mut workload = file.resolve().expect("a valid workload");
    if matches!(object, Object::Counter | Object::Set) {
        // Checking linearizability takes a search.
        workload.clients.ops = 300;
    }
    workload.clients.registers.object = object;
    workload
}

fn record(workload: &Workload, bug: Bug, file: &mut Vec<u8>) -> Run {
    let recorder = Recorder::new(Some(file));
    let mut store = Store::new(workload.clients.registers.object, bug);
    let run = run_in(&mut store, recorder, workload, Seed(1), &mut |_| true);
    run.expect("writing to memory")
}

fn judged(object: Object, bug: Bug) -> Judged {
    let workload = workload(object);
    let (mut one, mut other) = (Vec::new(), Vec::new());
    let judged = judge(&workload, record(&workload, bug, &mut one), BUDGET, || {});
    let seen = summarize(&workload, record(&workload, bug, &mut other), BUDGET);
    assert_eq!((judged.verdict, judged.judgement), (seen.verdict, seen.judgement));
    assert_eq!(judged.headline.exit_code(), seen.headline.exit_code());
    assert_eq!(judged.symptoms, seen.symptoms);
    // The certificate is accepted for the recorded history.
    let reading = HistoryOptions { object: Some(checked_as(object)), ..HistoryOptions::default() };
    let events = quorate_checker::Reader::new(&one[..], None).expect("it is a history");
    let recorded = LoadedHistory::read(events, &reading).expect("it can be read");
    assert_eq!(recorded.verify(&judged.certificate).ok(), Some(judged.verdict));
    judged
}

fn anomalies(judged: &Judged) -> Vec<Anomaly> {
    judged.violations.iter().map(|violation| violation.anomaly).collect()
}

#[test]
fn objects_without_a_bug_keep_their_guarantees() {
    for object in [Object::Counter, Object::Set, Object::Queue, Object::Log] {
        for bug in [Bug::None, Bug::Silent] {
            let judged = judged(object, bug);
            if (object, bug) == (Object::Queue, Bug::Silent) {
                // A dequeue that removes its element and times out looks like a loss.
                assert_eq!((judged.verdict, judged.headline.exit_code()), (Verdict::Unknown, 2));
                assert!(judged.headline.text.contains("never dequeued"), "{}", judged.headline);
                continue;
            }
            assert_eq!(judged.verdict, Verdict::Valid, "{object:?} {bug:?}");
            assert_eq!(judged.judgement, Judgement::Kept, "{object:?} {bug:?}");
            assert_eq!(judged.headline.exit_code(), 0, "{}", judged.headline);
            assert_eq!(judged.evidence.vacuous, "");
            assert!(judged.evidence.keys >= 3);
            let info: u64 = judged.evidence.outcomes.values().map(|outcomes| outcomes.info).sum();
            assert_eq!(info > 0, bug == Bug::Silent, "{object:?}");
            assert!(judged.recovery.is_some_and(|recovery| recovery.took.is_some()));
        }
    }
}

#[test]
fn lost_updates_are_violations() {
    let queue = judged(Object::Queue, Bug::Forgets);
    assert_eq!(queue.judgement, Judgement::Broken);
    assert!(anomalies(&queue).iter().all(|anomaly| *anomaly == Anomaly::LostElement));
    assert!(!queue.violations.is_empty());
    let log = judged(Object::Log, Bug::Forgets);
    assert_eq!(log.judgement, Judgement::Broken);
    assert_eq!(anomalies(&log), [Anomaly::LostWrite; 3]);
    for object in [Object::Counter, Object::Set] {
        assert_eq!(judged(object, Bug::Forgets).judgement, Judgement::Broken, "{object:?}");
    }
}

#[test]
fn duplicate_deliveries_are_counted_but_no_violation() {
    let judged = judged(Object::Queue, Bug::Repeats);
    assert_eq!(judged.judgement, Judgement::Kept);
    assert!(judged.symptoms.count(Symptom::DuplicateDelivery) > 0);
}

#[test]
fn values_that_were_never_added_are_violations() {
    let queue = judged(Object::Queue, Bug::MakesUp);
    assert_eq!(queue.judgement, Judgement::Broken);
    assert!(anomalies(&queue).contains(&Anomaly::UnwrittenValue));
    assert!(anomalies(&judged(Object::Log, Bug::MakesUp)).contains(&Anomaly::UnwrittenValue));
    for object in [Object::Counter, Object::Set] {
        assert_eq!(judged(object, Bug::MakesUp).judgement, Judgement::Broken, "{object:?}");
    }
    // Long histories of counters are not searched to their end, but this is noticed without a search.
    assert!(judged(Object::Counter, Bug::MakesUp).symptoms.count(Symptom::UnwrittenValue) > 0);
}

#[test]
fn a_full_set_is_replaced_by_a_new_one() {
    let mut workload = workload(Object::Set);
    workload.clients.ops = 1000;
    let run = record(&workload, Bug::None, &mut Vec::new());
    // Half of the operations add, and a set takes 62 of them.
    assert!((8..=11).contains(&run.key_count()), "{}", run.key_count());
}

/// Runs a workload of Maelstrom in the store. Returns the headline and its exit code.
fn of_program(name: &str, clients: &str, bug: Bug) -> (String, u8) {
    let text = format!("[maelstrom]\nstart = \"x\"\nworkload = \"{name}\"\n[clients]\n{clients}");
    let resolve = |text: &str| {
        let file = File::parse(Path::new("program.toml"), text).expect("it is TOML");
        file.resolve_to_run().unwrap_or_else(|error| panic!("{error}\n{text}"))
    };
    let workload = resolve(&text);
    assert_eq!(resolve(&workload.to_toml()), workload);
    let run = record(&workload, bug, &mut Vec::new());
    let headline = judge(&workload, run, BUDGET, || {}).headline;
    (headline.text.clone(), headline.exit_code())
}

#[test]
fn workloads_of_maelstrom_are_checked_for_what_they_promise() {
    // Checking the linearizability of a counter takes a search. With few keys, lost writes are soon overwritten.
    let (few, many) = ("ops = 600", "ops = 1000\nkeys = 50");
    let forks = "ops = 600\nobject = \"long-fork\"";
    for (name, clients, holds, broken) in [
        ("g-counter", few, "Eventually consistent", "eventual consistency"),
        ("pn-counter", few, "Eventually consistent", "eventual consistency"),
        ("unique-ids", few, "Correct", "correctness"),
        ("echo", few, "Correct", "correctness"),
        ("txn-list-append", many, "Strict serializable", "strict serializability"),
        ("txn-rw-register", forks, "Strict serializable", "strict serializability"),
        ("txn-rw-register", many, "Strict serializable", "strict serializability"),
    ] {
        for bug in [Bug::None, Bug::Silent] {
            let (text, code) = of_program(name, clients, bug);
            assert!(text.starts_with(holds) && code == 0, "{name} {bug:?}: {text}");
        }
        // Generators and echoes have nothing to forget.
        let bugs: &[Bug] =
            if holds == "Correct" { &[Bug::MakesUp] } else { &[Bug::MakesUp, Bug::Forgets] };
        for bug in bugs {
            let (text, code) = of_program(name, clients, *bug);
            let bug_found = format!("BUG: {broken} is guaranteed but was violated: ");
            assert!(text.starts_with(&bug_found) && code == 1, "{name} {bug:?}: {text}");
        }
        let (text, code) = of_program(name, clients, Bug::Few(1));
        let alone = "only one node served clients: no operation succeeded through n2, n3";
        assert!(text.ends_with(alone) && code == 2, "{name}: {text}");
        // A transaction can be refused by some nodes, such as followers, but everything else is local to each node.
        let (text, code) = of_program(name, clients, Bug::Few(2));
        let is_refused = text.ends_with(" succeeded through n3 at the end") && code == 2;
        assert_eq!(is_refused, !name.starts_with("txn"), "{name}: {text}");
    }
}
