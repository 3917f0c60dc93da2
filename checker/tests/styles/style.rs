//! The ways in which a script may log its operations. Errors and unknown fields have invented names, so that no list of
//! words can pass the test.

use std::collections::BTreeSet;

use quorate_checker::ReadOptions;
use rand::RngExt;
use rand::rngs::Xoshiro256PlusPlus;
use serde_json::{Value, json};

use super::store::{Action, Op, Workload};

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Lines {
    /// One for each operation.
    Rows,
    /// One before the call and one after it.
    Events,
    /// The same, but other threads may get their lines in first.
    Delayed,
    /// Both after the call.
    Pairs,
    /// One before the call and one after it, sorted afterwards by their times and then by client.
    Sorted,
}

/// What a script that knows which value a read should return does with that.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Expectation {
    Nothing,
    /// A read of another value is logged as a failure.
    Asserted,
    /// It is logged as the value, and the result in another field.
    Logged,
}

/// How a read that found no key is logged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Miss {
    Null,
    /// As a failure with an error of its own.
    Error,
    /// As a failure with the error that timeouts have, too. Another field has the details.
    Class,
    /// As a failure without an error.
    Failure,
    /// As a success with an error.
    OkWithError,
    /// As the value 0, with a field that is false.
    Zero,
}

/// How a rejected compare-and-set is logged.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Rejection {
    Status,
    /// As a success, with a field that has the first content. Applied ones have the second.
    Field(usize),
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Syntax {
    Jsonl,
    Csv,
    Edn,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Clock {
    Nanoseconds,
    Microseconds,
    Milliseconds,
    EpochSeconds,
    Dates,
}

#[derive(Debug, Clone)]
pub(crate) struct Style {
    pub(crate) lines: Lines,
    pub(crate) miss: Miss,
    pub(crate) rejection: Rejection,
    pub(crate) expectation: Expectation,
    /// The status of an operation that timed out.
    timeout_status: &'static str,
    /// Whether the second part of the key has a field of its own.
    pub(crate) splits_key: bool,
    /// If each client has a file of its own, whether all of them call themselves process 0.
    pub(crate) own_files: Option<bool>,
    syntax: Syntax,
    clock: Clock,
    /// The names of the process and the function, and the words for read and write.
    names: [&'static str; 2],
    functions: [&'static str; 2],
    has_harmless_fields: bool,
    /// Invented words.
    pub(crate) miss_word: String,
    pub(crate) outcome_field: String,
    pub(crate) key_field: String,
    pub(crate) timeout_word: String,
    other_words: [String; 7],
}

type Record = Vec<(String, Value)>;

fn pick<T: Copy>(rng: &mut Xoshiro256PlusPlus, all: &[T]) -> T {
    all[rng.random_range(0..all.len())]
}

fn word(rng: &mut Xoshiro256PlusPlus) -> String {
    (0..4).flat_map(|_| [pick(rng, b"bdgjkmvwz"), pick(rng, b"aiou")]).map(char::from).collect()
}

impl Style {
    /// About half of the styles have no field or error that needs an option.
    pub(crate) fn draw(rng: &mut Xoshiro256PlusPlus) -> Self {
        let misses = [Miss::Error, Miss::Class, Miss::Failure, Miss::OkWithError, Miss::Zero];
        let clocks = [
            Clock::Nanoseconds,
            Clock::Microseconds,
            Clock::Milliseconds,
            Clock::EpochSeconds,
            Clock::Dates,
        ];
        let timeout_status = if rng.random_bool(0.15) { "fail" } else { "info" };
        Self {
            lines: pick(
                rng,
                &[Lines::Rows, Lines::Events, Lines::Delayed, Lines::Pairs, Lines::Sorted],
            ),
            expectation: match rng.random_range(0..12) {
                0 => Expectation::Asserted,
                1 => Expectation::Logged,
                _ => Expectation::Nothing,
            },
            timeout_status,
            miss: if rng.random_bool(0.35) { pick(rng, &misses) } else { Miss::Null },
            rejection: match rng.random_range(0..12) {
                way @ 0..4 => Rejection::Field(way),
                _ => Rejection::Status,
            },
            splits_key: rng.random_bool(0.2),
            own_files: rng.random_bool(0.15).then(|| rng.random()),
            syntax: pick(rng, &[Syntax::Jsonl, Syntax::Csv, Syntax::Edn]),
            clock: pick(rng, &clocks),
            names: pick(rng, &[["process", "f"], ["Process", "F"], ["client", "op"]]),
            functions: pick(rng, &[["read", "write"], ["get", "set"], ["GET", "PUT"]]),
            has_harmless_fields: rng.random(),
            miss_word: word(rng),
            outcome_field: word(rng),
            key_field: word(rng),
            timeout_word: word(rng)
                + if timeout_status == "fail" && rng.random() { " timed out" } else { "" },
            other_words: [(); 7].map(|()| word(rng)),
        }
    }

    /// In microseconds.
    pub(crate) fn resolution(&self) -> u64 {
        if self.clock == Clock::Milliseconds { 1000 } else { 1 }
    }

    /// Whether a verdict needs no other options than the names of fields.
    pub(crate) fn is_plain(&self, workload: Workload) -> bool {
        self.miss == Miss::Null
            && (self.rejection == Rejection::Status || !workload.has_cas)
            && (!self.splits_key || workload.keys.1 == 1)
            && self.own_files.is_none()
            && self.expectation == Expectation::Nothing
            && (self.timeout_status == "info" || !workload.has_timeouts)
            && !self.has_sorted_ties()
    }

    /// Whether lines with the same time are in an order that means nothing.
    pub(crate) fn has_sorted_ties(&self) -> bool {
        self.lines == Lines::Sorted && self.clock == Clock::Milliseconds
    }

    /// The fields that every record has, and that mean nothing to the checker.
    pub(crate) fn unknown_fields(&self) -> impl Iterator<Item = &str> {
        let harmless = self.other_words[..3].iter().filter(|_| self.has_harmless_fields);
        harmless.chain(self.splits_key.then_some(&self.key_field)).map(String::as_str)
    }

    /// The options without which the files are refused.
    pub(crate) fn first_options(&self) -> ReadOptions {
        let mut options = ReadOptions::default();
        if self.names[0] == "client" {
            options.fields =
                ["process=client", "f=op"].map(|it| it.parse().expect("a field")).into();
        }
        options
    }

    /// The contents of the outcome field for a rejected and for an applied compare-and-set.
    fn outcomes(&self, way: usize) -> [Value; 2] {
        match way {
            0 => [json!(false), json!(true)],
            1 => [json!(true), json!(false)],
            2 => [json!(0), json!(1)],
            _ => [json!(self.other_words[3]), json!(self.other_words[4])],
        }
    }

    /// The options of a user who knows what the log means.
    pub(crate) fn all_options(&self) -> ReadOptions {
        let mut options = self.first_options();
        options.not_found.extend(match self.miss {
            Miss::Null => None,
            Miss::Error | Miss::Class | Miss::OkWithError => Some(self.miss_word.clone()),
            Miss::Failure => Some(String::new()),
            Miss::Zero => Some(format!("{}=false", self.miss_word)),
        });
        options.no_answer.push(self.timeout_word.clone());
        if let Rejection::Field(way) = self.rejection {
            let content = self.outcomes(way)[0].to_string().replace('"', "");
            options.rejected.push(format!("cas:{}={content}", self.outcome_field));
        }
        match self.expectation {
            Expectation::Nothing => {}
            Expectation::Asserted => options.answered.push(self.other_words[5].clone()),
            Expectation::Logged => {
                options.fields.extend(
                    ["argument=value", "value=actual"].map(|it| it.parse().expect("a field")),
                );
            }
        }
        if self.splits_key {
            options.fields.push(format!("key=key+{}", self.key_field).parse().expect("a field"));
        }
        options
    }

    fn time(&self, micros: u64) -> Value {
        let (seconds, part) = (micros / 1_000_000, micros % 1_000_000);
        match self.clock {
            Clock::Nanoseconds => json!(micros * 1000),
            Clock::Microseconds => json!(1_798_221_600_000_000 + micros),
            Clock::Milliseconds => json!(1_798_221_600_000 + micros / 1000),
            Clock::EpochSeconds => json!(format!("{}.{part:06}5", 1_798_221_600 + seconds)),
            Clock::Dates => json!(format!("2026-12-25T18:00:{seconds:02}.{part:06}Z")),
        }
    }

    /// The fields that are known before the call.
    fn request(&self, op: &Op, rng: &mut Xoshiro256PlusPlus) -> Record {
        let process = if self.own_files == Some(true) { 0 } else { op.client };
        let f = match op.action {
            Action::Read(_) => self.functions[0],
            Action::Write(_) => self.functions[1],
            Action::Cas { .. } => "cas",
        };
        let mut record: Record =
            vec![(self.names[0].into(), json!(process)), (self.names[1].into(), json!(f))];
        let (first, second) = op.key;
        if self.splits_key {
            record.push(("key".into(), json!(format!("k{first}"))));
            record.push((self.key_field.clone(), json!(format!("p{second}"))));
        } else {
            record.push(("key".into(), json!(format!("k{first}p{second}"))));
        }
        if self.has_harmless_fields {
            let [identifier, route, flag, ..] = self.other_words.clone();
            record.push(("node".into(), json!(format!("n{}", op.client))));
            record.push((identifier, json!(format!("r{}-{}", op.client, op.start))));
            record.push((route, json!(pick(rng, &["east", "west", "north"]))));
            record.push((flag, json!(rng.random::<bool>())));
        }
        record
    }

    /// The status, and the other fields that are known after the call.
    fn response(&self, op: &Op) -> (&'static str, Record) {
        let error = |text: String| ("error".to_owned(), json!(text));
        let missing = error(format!("{} k{}", self.miss_word, op.key.0));
        let flag = |is_found: bool| (self.miss_word.clone(), json!(is_found));
        let (status, value, field) = match (op.action, self.miss, self.rejection) {
            _ if op.has_timed_out => {
                (self.timeout_status, argument(op), Some(error(self.timeout_word.clone())))
            }
            (Action::Read(found), ..)
                if self.expectation == Expectation::Asserted && found != op.expected =>
            {
                ("fail", json!(found), Some(error(self.other_words[5].clone())))
            }
            (Action::Read(Some(found)), Miss::Zero, _) => ("ok", json!(found), Some(flag(true))),
            (Action::Read(None), Miss::Zero, _) => ("ok", json!(0), Some(flag(false))),
            (Action::Read(None), Miss::Error | Miss::Class, _) => {
                ("fail", Value::Null, Some(missing))
            }
            (Action::Read(None), Miss::OkWithError, _) => ("ok", Value::Null, Some(missing)),
            (Action::Read(None), Miss::Failure, _) => ("fail", Value::Null, None),
            (Action::Read(found), ..) => ("ok", json!(found), None),
            (Action::Cas { is_applied, .. }, _, Rejection::Field(way)) => {
                let content = self.outcomes(way)[usize::from(is_applied)].clone();
                ("ok", argument(op), Some((self.outcome_field.clone(), content)))
            }
            (Action::Cas { is_applied: false, .. }, ..) => ("fail", argument(op), None),
            _ => ("ok", argument(op), None),
        };
        let latency =
            self.has_harmless_fields.then(|| ("latency".into(), json!(op.end - op.start)));
        let mut record: Record =
            [("value".into(), value)].into_iter().chain(field).chain(latency).collect();
        if self.expectation == Expectation::Logged {
            record.push(("actual".into(), record[0].1.clone()));
            if matches!(op.action, Action::Read(_)) && status == "ok" {
                record[0].1 = json!(op.expected);
            }
        }
        let error = record.iter_mut().find(|(name, _)| name == "error");
        if let Some((name, _)) = error.filter(|_| self.miss == Miss::Class) {
            "detail".clone_into(name);
            record.push(("error".into(), json!(self.other_words[6])));
        }
        (status, record)
    }

    /// The records of an operation, each with the moment at which it is written.
    fn records(&self, op: &Op, rng: &mut Xoshiro256PlusPlus) -> Vec<(u64, Record)> {
        let (request, (status, response)) = (self.request(op, rng), self.response(op));
        let fields = |all: &[(&str, Value)]| -> Record {
            all.iter().map(|(name, value)| ((*name).to_owned(), value.clone())).collect()
        };
        let (start, end) = (self.time(op.start), self.time(op.end));
        if self.lines == Lines::Rows {
            let rest = fields(&[("start", start), ("end", end), ("status", json!(status))]);
            return vec![(op.end, [request, response, rest].concat())];
        }
        let call = fields(&[("type", json!("invoke")), ("value", argument(op)), ("time", start)]);
        let done = fields(&[("type", json!(status)), ("time", end)]);
        let delay = rng.random_range(0..200);
        let (called, returned) = match self.lines {
            Lines::Pairs => (op.end + delay, op.end + delay),
            Lines::Delayed => (op.start, op.end + delay),
            Lines::Events | Lines::Rows => (op.start, op.end),
            Lines::Sorted => {
                let place = |time: u64| time / self.resolution() * 100 + op.client as u64;
                (place(op.start), place(op.end))
            }
        };
        vec![
            (called, [request.clone(), call].concat()),
            (returned, [request, response, done].concat()),
        ]
    }

    /// The contents of the files.
    pub(crate) fn log(&self, ops: &[Op], rng: &mut Xoshiro256PlusPlus) -> Vec<String> {
        let file_of = |op: &Op| if self.own_files.is_some() { op.client } else { 0 };
        let files: BTreeSet<usize> = ops.iter().map(file_of).collect();
        let text = |file| {
            let own = ops.iter().filter(|op| file_of(op) == file);
            let mut records: Vec<_> = own.flat_map(|op| self.records(op, rng)).collect();
            records.sort_by_key(|(moment, _)| *moment);
            self.text(&records.into_iter().map(|(_, record)| record).collect::<Vec<_>>())
        };
        files.into_iter().map(text).collect()
    }

    fn text(&self, records: &[Record]) -> String {
        let columns: BTreeSet<&str> = records.iter().flatten().map(|(name, _)| &**name).collect();
        let line = |record: &Record| {
            let fields = |field: fn(&(String, Value)) -> String| {
                record.iter().map(field).collect::<Vec<_>>()
            };
            let cell = |column: &&str| match record.iter().find(|(name, _)| name == column) {
                None | Some((_, Value::Null)) => String::new(),
                Some((_, Value::String(text))) => text.clone(),
                Some((_, other)) => format!("\"{other}\""),
            };
            match self.syntax {
                Syntax::Jsonl => {
                    format!("{{{}}}\n", fields(|(name, it)| format!("\"{name}\":{it}")).join(","))
                }
                Syntax::Edn => {
                    format!("{{{}}}\n", fields(|(name, it)| format!(":{name} {it}")).join(" "))
                        .replace("null", "nil")
                }
                Syntax::Csv => columns.iter().map(cell).collect::<Vec<_>>().join(",") + "\n",
            }
        };
        let header =
            (self.syntax == Syntax::Csv).then(|| Vec::from_iter(columns.clone()).join(",") + "\n");
        header.into_iter().chain(records.iter().map(line)).collect()
    }
}

fn argument(op: &Op) -> Value {
    match op.action {
        Action::Read(_) => Value::Null,
        Action::Write(value) => json!(value),
        Action::Cas { expected, new, .. } => json!([expected, new]),
    }
}
