//! Histories as CSV: `check` reads what `convert` writes, and spreadsheets find no formula in it.

use std::path::{Path, PathBuf};

use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use quorate_checker::{
    Budget, Datum, Event, EventKind, HistoryOptions, LoadedHistory, Process, Reader,
};
use quorate_output::export::OperationsTable;

use super::Shell;

fn csv(events: &[Event], is_raw: bool) -> Vec<u8> {
    let mut file = Vec::new();
    let table = OperationsTable::new(&mut file).expect("memory takes it");
    let mut table = if is_raw { table.raw() } else { table };
    for event in events {
        table.push(event).expect("the events pair up");
    }
    table.finish().expect("memory takes it");
    file
}

fn read(file: &[u8]) -> Vec<Event> {
    let events = Reader::new(file, None).and_then(Iterator::collect);
    events.unwrap_or_else(|error| panic!("{error}\n{}", String::from_utf8_lossy(file)))
}

/// Values that look like others, or like formulas.
fn value() -> impl Strategy<Value = Datum> {
    let words =
        vec!["", "2", "2.0", "-5", "+5", "null", "TRUE", "[1,2]", "\"a\"", "'=a", ":a", "0 :ok x"];
    let escapes =
        vec!["\u{1b}", "\u{85}", "\u{202e}", "\\u{1b}", "\\u{", "}", "1", "=", "[\"\u{9b}\"]"];
    let plain = prop_oneof![
        Just(Datum::Nil),
        any::<bool>().prop_map(Datum::Bool),
        any::<i64>().prop_map(Datum::Int),
        prop::sample::select(vec![-1.5, 1e-9, 2.0]).prop_map(|it: f64| Datum::Float(it.into())),
        prop::sample::select(words).prop_map(Datum::text),
        "[-=+@'\" ,;#\t\r\n1aé]{0,4}".prop_map(|text| Datum::text(&text)),
        prop::collection::vec(prop::sample::select(escapes), 1..4)
            .prop_map(|parts| Datum::text(&parts.concat())),
    ];
    prop_oneof![4 => plain.clone(), 1 => prop::collection::vec(plain, 0..3).prop_map(Datum::List)]
}

/// The invocation and the completion of an operation.
fn operation() -> impl Strategy<Value = [Event; 2]> {
    let f = prop::sample::select(vec!["read", "write", "cas", "echo", "=f"]);
    let kind = prop::sample::select(vec![EventKind::Ok, EventKind::Fail, EventKind::Info]);
    let others = [prop::option::of(value().boxed()), prop::option::of(value().boxed())];
    (f, kind, [value().boxed(), value().boxed(), value().boxed()], others).prop_map(
        |(f, kind, [key, one, other], [observed, extra])| {
            let (argument, result) = match f {
                "cas" => {
                    (Datum::List(vec![one.clone(), other.clone()]), Datum::List(vec![one, other]))
                }
                "write" => (one.clone(), one),
                _ if kind == EventKind::Ok => (one, other),
                _ => (one.clone(), Datum::List(vec![one])),
            };
            let (process, f, key) = (Process::Client(0), f.into(), Some(key));
            let call = Event {
                line: 0,
                index: None,
                time: None,
                process,
                kind: EventKind::Invoke,
                f,
                key,
                value: argument,
                observed: None,
                extra: Vec::new(),
            };
            let error =
                extra.iter().filter(|it| **it != Datum::Nil).map(|it| ("error".into(), it.clone()));
            let extra =
                error.chain(extra.iter().map(|it| ("version".into(), it.clone()))).collect();
            [call.clone(), Event { kind, value: result, observed, extra, ..call }]
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 500,
        rng_seed: RngSeed::Fixed(38),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]
}

fn samples(directory: &Path, found: &mut Vec<PathBuf>) {
    for path in
        directory.read_dir().expect("a directory").map(|entry| entry.expect("an entry").path())
    {
        if path.is_dir() {
            samples(&path, found);
        } else if path.extension().is_some_and(|it| it == "jsonl" || it == "edn") {
            found.push(path);
        }
    }
}

#[test]
fn the_sample_histories_keep_their_verdicts_as_tables() {
    let verdicts = |events: Vec<Event>| {
        let loaded =
            LoadedHistory::read(events.into_iter().map(Ok), &HistoryOptions::default()).unwrap();
        let budget = Budget { steps: 20_000, ..Budget::GENEROUS };
        let keys: Vec<_> = loaded.check(budget).map(|key| key.verdict()).collect();
        (loaded.object, loaded.op_count, loaded.gaps().len(), keys)
    };
    let mut paths = Vec::new();
    samples(&Path::new(env!("CARGO_MANIFEST_DIR")).join("histories"), &mut paths);
    assert!(!paths.is_empty());
    for path in paths {
        let events = read(&std::fs::read(&path).unwrap());
        assert_eq!(verdicts(read(&csv(&events, false))), verdicts(events), "{}", path.display());
    }
}

#[test]
fn converting_the_log_of_a_script_does_not_settle_what_it_leaves_open() {
    let shell = Shell::new();
    let begin =
        "process,f,key,value,start,end,status,error\n0,set,k,a,1,2,ok,\n0,get,k,a,3,4,ok,\n";
    for rest in [
        "0,set,k,b,5,6,ok,\n0,get,k,a,7,8,fail,timeout\n",
        "0,set,k,b,5,6,fail,EOF\n1,get,k,b,7,8,ok,\n",
    ] {
        shell.write("log.csv", format!("{begin}{rest}"));
        shell.quorate("check log.csv").ends(2);
        for suffix in ["csv", "jsonl", "edn"] {
            let file = format!("{}.{suffix}", rest.len());
            shell.quorate(&format!("convert log.csv {file}")).ends(0);
            shell.quorate(&format!("check {file}")).ends(2);
        }
    }
}

#[test]
fn commands_take_fields_of_other_names() {
    let shell = Shell::new();
    shell.write("ops.csv", "Client;Op;Value;Start;End\nb;GET;;2,5;3\na;SET;=1+1;1;2\n");
    assert!(shell.quorate("check ops.csv").ends(254).err.contains("--field f=Op"));
    let fields = "--field process=client --field f=op";
    let out =
        shell.quorate(&format!("check ops.csv {fields} --certificate proof.json")).ends(1).out;
    assert!(out.contains("stale-read") && out.contains("4 events, csv"), "{out}");
    assert!(
        shell.quorate(&format!("verify ops.csv proof.json {fields}")).ends(0).out.contains(fields)
    );
    let out = shell.quorate(&format!("check ops.csv {fields} --stream")).ends(1).out;
    assert!(out.contains("held in memory"), "{out}");
    shell.quorate(&format!("report ops.csv {fields} -o page.html"));
    assert!(shell.path("page.html").exists());
    for (name, option, cell) in [("safe.csv", "", ",'=1+1,"), ("raw.csv", "--raw", ",=1+1,")] {
        shell.quorate(&format!("convert ops.csv {name} {fields} {option}")).ends(0);
        let table = std::fs::read_to_string(shell.path(name)).unwrap();
        assert!(table.contains(cell), "{table}");
        assert!(shell.quorate(&format!("check {name}")).ends(1).out.contains("write of \"=1+1\""));
    }
    let edited = std::fs::read_to_string(shell.path("safe.csv")).unwrap().replace("'=1+1", "2");
    shell.write("edited.csv", edited);
    assert!(shell.quorate("check edited.csv").ends(254).err.contains("but `exact` has"));
}

proptest! {
    #![proptest_config(ProptestConfig {
        cases: 500,
        rng_seed: RngSeed::Fixed(38),
        failure_persistence: None,
        ..ProptestConfig::default()
    })]

    #[test]
    fn a_table_gives_back_its_events_and_has_no_formula(operations in prop::collection::vec(operation(), 1..4), is_indexed: bool) {
        let mut events = operations.concat();
        for (place, event) in (0_u64..).zip(&mut events) {
            (event.index, event.time) = (is_indexed.then_some(place), Some(place.cast_signed()));
        }
        for is_raw in [false, true] {
            let again = read(&csv(&events, is_raw)).into_iter().map(|event| Event { line: 0, ..event });
            prop_assert_eq!(&again.collect::<Vec<_>>(), &events);
        }
        for row in csv::Reader::from_reader(&csv(&events, false)[..]).records() {
            for cell in &row.unwrap() {
                prop_assert!(!cell.starts_with(['=', '+', '-', '@', '\t', '\r']) || cell.parse::<f64>().is_ok(), "{cell}");
                prop_assert!(!cell.contains(['\r', '\u{1b}', '\u{85}', '\u{9b}', '\u{202e}']), "{cell:?}");
            }
        }
    }
}
