//! Scripts that log queues, locks, counters, sets and transactions in their own ways.

use std::fmt::Write;

use quorate_checker::{HistoryOptions, LoadedHistory, Object, ReadOptions, Verdict};
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::{Answer, check_with, entries};

const OK: &str = r#""status":"ok""#;
const VALID: Answer = (Verdict::Valid, None);
const INVALID: Answer = (Verdict::Invalid, None);

/// Operations of random clients, one after the other.
struct Log {
    object: Object,
    text: String,
    rng: Xoshiro256PlusPlus,
}

impl Log {
    fn new(object: Object, seed: u64) -> Self {
        Self { object, text: String::new(), rng: Xoshiro256PlusPlus::seed_from_u64(seed) }
    }

    /// `f` is empty for a transaction in Elle's format.
    fn row(&mut self, f: &str, value: &(impl ToString + ?Sized), rest: &str) {
        let (process, value, start) =
            (self.rng.random_range(0..3), value.to_string(), self.text.len());
        let f = if f.is_empty() { String::new() } else { format!(r#""f":"{f}","#) };
        let times = format!(r#""start":{start},"end":{}"#, start + 1);
        writeln!(self.text, r#"{{"process":{process},{f}"value":{value},{rest},{times}}}"#)
            .expect("memory");
    }

    fn check(&self, options: &ReadOptions) -> Answer {
        check_with(entries(&self.text, options), &self.reading())
    }

    fn reading(&self) -> HistoryOptions {
        HistoryOptions { object: Some(self.object), ..HistoryOptions::default() }
    }

    /// Why the log has no verdict. If a total queue is undecided, the gap is a note beside that.
    fn message(&self) -> String {
        let (verdict, gap) = self.check(&ReadOptions::default());
        assert_eq!(verdict, Verdict::Unknown, "{}", self.text);
        let entries = entries(&self.text, &ReadOptions::default()).into_iter().map(Ok);
        let gaps = LoadedHistory::read(entries, &self.reading()).expect("a history").gaps();
        gap.as_ref().or(gaps.first()).unwrap_or_else(|| panic!("{}", self.text)).to_string()
    }

    /// The answer with the option that begins like this in the message of the inconclusive result.
    fn check_as_advised(&self, option: &str) -> Answer {
        let mut options = ReadOptions::default();
        let why = self.message();
        let advice = &why[why.find(option).unwrap_or_else(|| panic!("{why}"))..];
        let (option, rest) = advice.split_once(' ').expect("an argument");
        let argument = rest.split(',').next().expect("an argument").trim_matches('\'').to_owned();
        match option {
            "--not-found" => options.not_found.push(argument),
            "--no-answer" => options.no_answer.push(argument),
            "--rejected" => options.rejected.push(argument),
            _ => options.fields.push(argument.parse().expect("a field")),
        }
        self.check(&options)
    }
}

const QUEUES: [(Object, &str, &str); 6] = [
    (Object::Queue, "enqueue", "dequeue"),
    (Object::UnorderedQueue, "enqueue", "dequeue"),
    (Object::TotalQueue, "enqueue", "dequeue"),
    (Object::TotalQueue, "enqueue", "drain"),
    (Object::Stack, "push", "pop"),
    (Object::PriorityQueue, "insert", "poll"),
];

/// A queue whose elements are taken at once, but for the last if it is lost. In the end, two takes find nothing.
fn queue_log(
    seed: u64,
    (object, put, take): (Object, &str, &str),
    is_lost: bool,
    empty: &str,
) -> Log {
    let mut log = Log::new(object, seed);
    for value in 0..log.rng.random_range(3..9) {
        log.row(put, &value, OK);
        log.row(take, &if take == "drain" { format!("[{value}]") } else { value.to_string() }, OK);
    }
    if is_lost {
        log.row(put, &99, OK);
    }
    log.row(take, "null", empty);
    log.row(take, "null", empty);
    log
}

#[test]
fn an_empty_queue_that_is_logged_as_an_error_hides_no_loss() {
    let styles = [
        r#""status":"error","error":"queue.Empty""#,
        r#""status":"fail","error":"no message""#,
        r#""status":"error","error":"Empty after timeout""#,
        r#""status":"fail""#,
        r#""status":410"#,
    ];
    for (seed, queue) in (0..).zip(QUEUES) {
        for (is_lost, truth) in [(false, VALID), (true, INVALID)] {
            for style in styles {
                let log = queue_log(seed, queue, is_lost, style);
                assert_eq!(log.check_as_advised("--not-found"), truth, "{}", log.text);
                assert_eq!(log.check_as_advised("--no-answer").1, None, "{}", log.text);
            }
            let mut options = ReadOptions::default();
            options.not_found.push("404".to_owned());
            assert_eq!(queue_log(seed, queue, is_lost, r#""status":404"#).check(&options), truth);
        }
    }
}

#[test]
fn a_dequeue_without_an_answer_is_no_gap() {
    for style in [
        r#""status":"timeout""#,
        r#""status":503"#,
        r#""status":"error","error":"connection refused""#,
    ] {
        for (seed, queue) in (0..).zip(QUEUES) {
            let log = queue_log(seed, queue, false, style);
            assert_eq!(log.check(&ReadOptions::default()), VALID, "{}", log.text);
        }
    }
}

/// The operations of a round on a correct object, each of which but a read is needed for what follows.
fn round(object: Object, n: u32) -> Vec<(&'static str, String)> {
    let list = || format!("{:?}", (1..=n).collect::<Vec<_>>());
    match object {
        Object::Counter => vec![("add", "1".into()), ("read", n.to_string())],
        Object::Set => vec![("add", n.to_string()), ("read", list())],
        Object::AppendList => vec![("append", n.to_string()), ("read", list())],
        Object::Queue => vec![("enqueue", n.to_string()), ("dequeue", n.to_string())],
        Object::Mutex => vec![("acquire", "null".into()), ("release", "null".into())],
        Object::ListAppend => {
            vec![("", format!(r#"[["append",0,{n}]]"#)), ("", format!(r#"[["r",0,{}]]"#, list()))]
        }
        _ => vec![("txn", format!(r#"[["w","x",{n}]]"#)), ("txn", format!(r#"[["r","x",{n}]]"#))],
    }
}

#[test]
fn a_change_that_failed_with_a_timeout_may_have_taken_effect() {
    use Object::{AppendList, Counter, ListAppend, MultiRegister, Mutex, Queue, Set};
    let objects = [Counter, Set, AppendList, Queue, Mutex, ListAppend, MultiRegister];
    for (seed, object) in (0..28).zip(objects.into_iter().cycle()) {
        for error in ["timeout", "connection reset by peer", "conflict"] {
            let mut log = Log::new(object, seed);
            let places = if matches!(object, Queue | Mutex) { 2 } else { 1 };
            let odd = (log.rng.random_range(1..6), log.rng.random_range(0..places));
            let failure = format!(r#""status":"fail","error":"{error}""#);
            for n in 1..8 {
                for (place, (f, value)) in round(object, n).into_iter().enumerate() {
                    let value = if (n, place) == odd && f == "dequeue" { "null" } else { &value };
                    log.row(f, value, if (n, place) == odd { &failure } else { OK });
                }
            }
            if error == "conflict" {
                assert_eq!(log.check(&ReadOptions::default()).0, Verdict::Invalid, "{}", log.text);
            } else {
                assert_eq!(log.check_as_advised("--no-answer"), VALID, "{}", log.text);
                assert_eq!(log.check_as_advised("--rejected"), INVALID, "{}", log.text);
            }
        }
    }
}

#[test]
fn objects_that_are_named_outside_the_key_are_not_accused_as_one() {
    let fields = ["lock", "lock_name", "lockId", "resource", "name", "queue", "counter"];
    for (seed, field) in (0..).zip(fields) {
        for object in [Object::Mutex, Object::Counter, Object::Queue] {
            let mut log = Log::new(object, seed);
            for n in 1..log.rng.random_range(3..9) {
                for ((f, value), names) in round(object, n).iter().zip([["a", "b"], ["b", "a"]]) {
                    for name in names {
                        // Equal elements would fit into one queue, too.
                        let value = if object == Object::Queue {
                            &format!(r#""{name}{n}""#)
                        } else {
                            value
                        };
                        log.row(f, value, &format!(r#"{OK},"{field}":"{name}""#));
                    }
                }
            }
            assert_eq!(log.check_as_advised("--field key="), VALID, "{}", log.text);
            assert_eq!(log.check_as_advised("--field ignore="), INVALID, "{}", log.text);
        }
    }
}

#[test]
fn locks_that_are_named_in_the_value_are_not_accused_as_one() {
    for (seed, names) in (0..12).zip([[r#""a""#, r#""b""#], ["17", "18"]].into_iter().cycle()) {
        let (mut log, mut held) = (Log::new(Object::Mutex, seed), [false; 2]);
        for _ in 0..40 {
            let lock = log.rng.random_range(0..2);
            log.row(if held[lock] { "release" } else { "acquire" }, names[lock], OK);
            held[lock] ^= true;
        }
        assert_eq!(log.check_as_advised("--field key="), VALID, "{}", log.text);
        assert_eq!(log.check_as_advised("--field ignore="), INVALID, "{}", log.text);
    }
}

#[test]
fn an_amount_in_a_field_of_its_own_is_not_taken_for_one() {
    for (seed, field) in (0..).zip(["amount", "delta", "by"]) {
        for (adds_one, if_amount, otherwise) in [(false, VALID, INVALID), (true, INVALID, VALID)] {
            let (mut log, mut count) = (Log::new(Object::Counter, seed), 0);
            for _ in 0..6 {
                let amount = log.rng.random_range(2..9);
                count += if adds_one { 1 } else { amount };
                log.row("increment", "null", &format!(r#"{OK},"{field}":{amount}"#));
                log.row("read", &count, OK);
            }
            assert_eq!(log.check_as_advised("--field argument="), if_amount, "{}", log.text);
            assert_eq!(log.check_as_advised("--field ignore="), otherwise, "{}", log.text);
        }
    }
}
