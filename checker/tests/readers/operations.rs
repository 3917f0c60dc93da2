//! One history in every form that people log, and the order of operations whose times are equal.

use std::fmt::Write;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_checker::{
    Budget, Datum, Event, HistoryOptions, LoadedHistory, Object, ReadOptions, Reader, Syntax,
    Verdict,
};

fn seeded(cases: u32) -> ProptestConfig {
    let rng_seed = RngSeed::Fixed(38);
    ProptestConfig { cases, rng_seed, failure_persistence: None, ..ProptestConfig::default() }
}

/// An operation on one register. The value 0 is null.
#[derive(Debug, Clone, Copy)]
struct Op {
    process: u8,
    is_write: bool,
    value: u8,
    start: u32,
    /// `None` if the outcome is unknown.
    end: Option<u32>,
}

/// The operations of processes that run one at a time, with pauses and durations of at least `least`.
fn ops(least: u32) -> impl Strategy<Value = Vec<Op>> {
    let op = (0..3_u8, any::<bool>(), 0..3_u8, least..3, least..3, 0..8);
    prop::collection::vec(op, 1..7).prop_map(|drawn| {
        let mut now = [0; 3];
        let op = |(place, (process, is_write, value, pause, length, luck))| {
            let start = now[usize::from(process)] + pause;
            now[usize::from(process)] = start + length;
            let end = (luck > 0 || place == 0).then_some(start + length);
            Op { process, is_write, value: value + u8::from(is_write), start, end }
        };
        drawn.into_iter().enumerate().map(op).collect()
    })
}

/// Tries all orders. With `by_process`, an operation also follows the earlier ones of its process that have ended.
fn is_linearizable(left: &[Op], holds: u8, by_process: bool) -> bool {
    left.iter().all(|op| op.end.is_none())
        || left.iter().enumerate().any(|(place, op)| {
            let precedes = |(at, other): (usize, &Op)| {
                let is_earlier = by_process && at < place && other.process == op.process;
                other.end.is_some_and(|end| end < op.start || is_earlier)
            };
            let rest = [&left[..place], &left[place + 1..]].concat();
            !left.iter().enumerate().any(precedes)
                && (op.is_write || op.value == holds)
                && is_linearizable(&rest, op.value, by_process)
        })
}

/// How a history is written.
#[derive(Debug, Clone, Copy)]
struct Form {
    syntax: usize,
    clock: usize,
    is_upper: bool,
    is_renamed: bool,
    is_redis: bool,
}

fn form() -> impl Strategy<Value = Form> {
    (0..6_usize, 0..5_usize, any::<[bool; 3]>()).prop_map(
        |(syntax, clock, [is_upper, is_renamed, is_redis])| Form {
            syntax,
            clock,
            is_upper,
            is_renamed,
            is_redis,
        },
    )
}

/// Fields with their values as JSON.
type Record = Vec<(&'static str, String)>;

impl Form {
    const PLAIN: Self =
        Self { syntax: 0, clock: 0, is_upper: false, is_renamed: false, is_redis: false };

    /// Times that differ by nanoseconds, which no float of that size tells apart.
    fn time(self, time: u32, process: u8) -> String {
        match self.clock {
            0 => time.to_string(),
            1 => format!("1798221600.{time:09}"),
            2 => format!("\"2026-12-25T18:00:00.{time:09}Z\""),
            3 => format!("\"2026-12-25 18:00:00,{time:09}\""),
            _ => {
                let (date, zone) = [
                    ("2026-12-31T23:30", "Z"),
                    ("2027-01-01T05:00", "+05:30"),
                    ("2026-12-31T15:30", "-0800"),
                ][usize::from(process)];
                format!("\"{date}:00.{time:09}{zone}\"")
            }
        }
    }

    fn record(self, op: &Op, value: u8) -> Record {
        let f = [["read", "write"], ["get", "set"]][usize::from(self.is_redis)]
            [usize::from(op.is_write)];
        let f = if self.is_upper { f.to_uppercase() } else { f.to_owned() };
        let value = if value == 0 { "null".to_owned() } else { value.to_string() };
        let [process, function] = if self.is_renamed { ["client", "op"] } else { ["process", "f"] };
        vec![
            (process, op.process.to_string()),
            (function, format!("\"{f}\"")),
            ("key", "\"k\"".into()),
            ("value", value),
        ]
    }

    fn rows(self, ops: &[Op]) -> Vec<Record> {
        let row = |op: &Op| {
            let end = op.end.map_or("null".to_owned(), |end| self.time(end, op.process));
            [
                self.record(op, op.value),
                vec![("start", self.time(op.start, op.process)), ("end", end)],
            ]
            .concat()
        };
        ops.iter().map(row).collect()
    }

    fn events(self, ops: &[Op]) -> Vec<Record> {
        let mut events = Vec::new();
        for op in ops {
            let argument = if op.is_write { op.value } else { 0 };
            events.push((op.start, 0, op, "invoke", argument));
            events.push(
                op.end.map_or((op.start, 1, op, "info", argument), |end| {
                    (end, 2, op, "ok", op.value)
                }),
            );
        }
        events.sort_by_key(|(time, rank, ..)| (*time, *rank));
        let event = |(time, _, op, kind, value): (u32, u8, &Op, &str, u8)| {
            [
                self.record(op, value),
                vec![("type", format!("\"{kind}\"")), ("time", self.time(time, op.process))],
            ]
            .concat()
        };
        events.into_iter().map(event).collect()
    }

    fn text(self, records: &[Record]) -> String {
        let name = |name: &str| if self.is_upper { name.to_uppercase() } else { name.to_owned() };
        let lines = |field: &dyn Fn(&str, &str) -> String, between: &str| -> Vec<String> {
            let fields = |record: &Record| {
                record.iter().map(|(n, v)| field(&name(n), v)).collect::<Vec<_>>()
            };
            records.iter().map(|record| fields(record).join(between)).collect()
        };
        let json = lines(&|name, value| format!("\"{name}\":{value}"), ",");
        let edn = lines(&|name, value| format!(":{name} {}", value.replace("null", "nil")), " ");
        let table = |title: &str, delimiter: &str, mark: &str, end: &str| {
            let header: Vec<String> = records[0].iter().map(|(it, _)| name(it)).collect();
            let rows = lines(&|_, value| value.replace("null", "").replace('.', mark), delimiter);
            format!("{title}{}{end}{}{end}", header.join(delimiter), rows.join(end))
        };
        match self.syntax {
            0 => format!("{{{}}}\n", json.join("}\n{")),
            1 => format!("[{{{}}}]", json.join("},\n{")),
            2 => format!("[{{{}}}]", edn.join("}\n{")),
            3 => table("", ",", ".", "\n"),
            4 => table("\u{feff}Übersicht;;;\r\n\r\n", ";", ",", "\r\n"),
            _ => table("# exported\n", "\t", ".", "\n"),
        }
    }

    fn read(self, records: &[Record]) -> Vec<Event> {
        let mut options = ReadOptions::default();
        if self.is_renamed {
            options.fields =
                ["process=client", "f=op"].map(|it| it.parse().expect("a field")).to_vec();
        }
        let text = self.text(records);
        let events = Reader::with_options(text.as_bytes(), &options).and_then(Iterator::collect);
        events.unwrap_or_else(|error| panic!("{error}\n{text}"))
    }
}

fn verdict(events: Vec<Event>) -> Verdict {
    let options = HistoryOptions { object: Some(Object::Register), ..HistoryOptions::default() };
    let loaded = LoadedHistory::read(events.into_iter().map(Ok), &options).expect("a history");
    loaded.check(Budget::GENEROUS).map(|key| key.verdict()).max().expect("a key")
}

/// What does not depend on the form.
fn meaning(events: &[Event]) -> String {
    let first = events[0].time.expect("a time");
    events.iter().fold(
        String::new(),
        |mut all, Event { process, kind, key, value, time, f, .. }| {
            let is_write = ["write", "set"].contains(&&*f.to_lowercase());
            let time = time.map(|time| time - first);
            writeln!(all, "{process} {kind:?} {is_write} {key:?} {value} {time:?}")
                .expect("memory takes it");
            all
        },
    )
}

proptest! {
    #![proptest_config(seeded(300))]

    #[test]
    fn every_form_gives_the_same_events(ops in ops(1), form in form()) {
        for records in [Form::events, Form::rows] {
            let (plain, other) = (Form::PLAIN.read(&records(Form::PLAIN, &ops)), form.read(&records(form, &ops)));
            prop_assert_eq!(meaning(&other), meaning(&plain));
            prop_assert_eq!(verdict(other) == Verdict::Valid, is_linearizable(&ops, 0, false));
        }
    }

    #[test]
    fn any_bytes_in_a_history_are_read_or_refused(
        ops in ops(0),
        form in form(),
        is_rows: bool,
        changes in prop::collection::vec((any::<prop::sample::Index>(), prop_oneof![any::<u8>(), prop::sample::select(b"\",;\n\t-.:e09[{".to_vec())]), 1..5),
    ) {
        let mut bytes = form.text(&if is_rows { form.rows(&ops) } else { form.events(&ops) }).into_bytes();
        for (place, byte) in changes {
            let place = place.index(bytes.len());
            bytes[place] = byte;
        }
        for syntax in [None, Some(Syntax::Csv)] {
            let mut options = ReadOptions::default();
            options.syntax = syntax;
            let read = Reader::with_options(&bytes[..], &options)
                .and_then(|reader| LoadedHistory::read(reader, &HistoryOptions::default()));
            match read {
                Ok(loaded) => prop_assert_eq!(loaded.check(Budget::GENEROUS).count(), loaded.key_count),
                Err(error) => prop_assert!(!error.expected.is_empty() || error.source.is_some(), "{error}"),
            }
        }
    }

    #[test]
    fn a_cell_is_a_number_only_if_it_is_printed_so(cell in "[-+]?[0-9]{1,20}([.e][0-9]{1,3})?") {
        match Datum::from_cell(&cell) {
            Datum::Text(text) => prop_assert_eq!(&*text, &cell),
            number => prop_assert_eq!(number.to_string(), cell.strip_suffix(".0").unwrap_or(&cell)),
        }
    }
}

proptest! {
    #![proptest_config(seeded(3000))]

    #[test]
    fn equal_times_never_accuse_and_hide_only_what_a_process_shows(
        (ops, shuffled) in ops(0).prop_flat_map(|ops| (Just(ops.clone()), Just(ops).prop_shuffle())),
    ) {
        if verdict(Form::PLAIN.read(&Form::PLAIN.rows(&shuffled))) == Verdict::Valid {
            prop_assert!(is_linearizable(&ops, 0, false));
        } else {
            prop_assert!(!is_linearizable(&ops, 0, true));
        }
    }

    #[test]
    fn rows_of_one_process_may_overlap(ops in ops(0)) {
        // With even starts and odd ends, only the times can order operations.
        let apart = |op: Op| Op { process: 0, start: 2 * op.start, end: op.end.map(|end| 2 * end + 1), ..op };
        let ops: Vec<Op> = ops.into_iter().map(apart).collect();
        let verdict = verdict(Form::PLAIN.read(&Form::PLAIN.rows(&ops)));
        prop_assert_eq!(verdict == Verdict::Valid, is_linearizable(&ops, 0, false));
    }
}
