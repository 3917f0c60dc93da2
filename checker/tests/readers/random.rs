//! Random bytes, damaged files, and round trips of random events.

use proptest::prelude::*;
use quorate_checker::{
    Datum, Event, EventKind, Format, HistoryOptions, LoadedHistory, Process, Reader, write_edn,
    write_jsonl,
};

/// Any value that a file can hold.
fn any_datum() -> impl Strategy<Value = Datum> {
    let leaf = prop_oneof![
        Just(Datum::Nil),
        any::<bool>().prop_map(Datum::Bool),
        any::<i64>().prop_map(Datum::Int),
        (-1e9..1e9).prop_map(|number: f64| Datum::Float(number.into())),
        any::<String>().prop_map(|text| Datum::text(&text)),
    ];
    leaf.prop_recursive(3, 16, 4, |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Datum::List),
            prop::collection::btree_map("[a-z]{1,5}", inner, 0..4).prop_map(|map| {
                Datum::Map(map.into_iter().map(|(k, v)| (Datum::text(&k), v)).collect())
            }),
        ]
    })
}

fn any_event() -> impl Strategy<Value = Event> {
    let process = prop_oneof![(0..5_u32).prop_map(Process::Client), Just(Process::Nemesis)];
    let kind = prop_oneof![
        Just(EventKind::Invoke),
        Just(EventKind::Ok),
        Just(EventKind::Fail),
        Just(EventKind::Info)
    ];
    let f = prop_oneof![Just("read"), Just("write"), Just("cas"), Just("start-partition")];
    let options =
        (any::<Option<i64>>(), prop::option::of(any_datum()), prop::option::of(any_datum()));
    let extra = prop::collection::btree_map("x[a-z]{1,5}", any_datum(), 0..3);
    (process, kind, f, any_datum(), options, extra).prop_map(
        |(process, kind, f, value, (time, key, observed), extra)| Event {
            line: 0,
            index: None,
            time,
            process,
            kind,
            f: f.into(),
            key,
            value,
            observed,
            extra: extra.into_iter().map(|(name, datum)| (name.into(), datum)).collect(),
        },
    )
}

/// Random events after a first one without a key, so that pairs are values.
fn some_events() -> impl Strategy<Value = Vec<Event>> {
    prop::collection::vec(any_event(), 1..8).prop_map(|mut events| {
        let (process, kind) = (Process::Client(9), EventKind::Invoke);
        let first = Event { process, kind, value: Datum::Nil, key: None, ..events[0].clone() };
        events.insert(0, first);
        events
    })
}

/// Random events as JSON lines or EDN.
fn some_file() -> impl Strategy<Value = Vec<u8>> {
    (prop::collection::vec(any_event(), 1..8), any::<bool>()).prop_map(|(events, edn)| {
        let mut file = Vec::new();
        for event in &events {
            let written =
                if edn { write_edn(&mut file, event) } else { write_jsonl(&mut file, event) };
            written.expect("writing to memory");
        }
        file
    })
}

/// Reads and checks the bytes in every format, which must not panic, hang or use unbounded memory.
fn do_everything(bytes: &[u8]) {
    let formats = [Format::Jsonl, Format::Edn, Format::JepsenLog, Format::Plume];
    for format in [None].into_iter().chain(formats.map(Some)) {
        let Ok(mut reader) = Reader::new(bytes, format) else { continue };
        let recorded = LoadedHistory::read(&mut reader, &HistoryOptions::default());
        let Ok(recorded) = recorded else { continue };
        assert!(
            recorded
                .check(quorate_checker::Budget {
                    steps: 1000,
                    bytes: 1 << 20,
                    ..quorate_checker::Budget::GENEROUS
                })
                .count()
                <= 100
        );
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn random_bytes_are_handled(bytes in prop::collection::vec(any::<u8>(), 0..300)) {
        do_everything(&bytes);
    }

    #[test]
    fn random_brackets_are_handled(text in "[\\[\\](){}#;:,\"\\\\ \n0-9a-z\t_]{0,120}") {
        do_everything(text.as_bytes());
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2000, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn damaged_files_are_handled(
        mut file in some_file(),
        damage in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 0..4),
        cut in prop::option::of(any::<prop::sample::Index>()),
    ) {
        for (place, byte) in damage {
            let place = place.index(file.len());
            file[place] = byte;
        }
        if let Some(cut) = cut {
            file.truncate(cut.index(file.len() + 1));
        }
        do_everything(&file);
    }

    #[test]
    fn events_survive_a_round_trip_through_json_lines(events in some_events()) {
        let mut file = Vec::new();
        for event in &events {
            write_jsonl(&mut file, event).unwrap();
        }
        let read: Vec<Event> = Reader::new(&file[..], Some(Format::Jsonl))
            .unwrap()
            .map(|event| event.map(|event| Event { line: 0, ..event }).unwrap())
            .collect();
        let mut events = events;
        for event in &mut events {
            event.extra.sort_by(|a, b| a.0.cmp(&b.0));
        }
        prop_assert_eq!(read, events);
    }

    #[test]
    fn events_survive_a_round_trip_through_edn(events in some_events()) {
        let mut file = Vec::new();
        for event in &events {
            write_edn(&mut file, event).unwrap();
        }
        let read: Result<Vec<Event>, _> = Reader::new(&file[..], Some(Format::Edn)).unwrap().collect();
        let read = read.unwrap_or_else(|e| panic!("{e}\n{}", String::from_utf8_lossy(&file)));
        prop_assert_eq!(read.len(), events.len());
        for (read, event) in read.iter().zip(&events) {
            prop_assert_eq!((read.process, read.kind, &read.f), (event.process, event.kind, &event.f));
            if event.key.is_none() {
                prop_assert_eq!(read.value.to_string(), event.value.to_string());
            }
        }
    }
}
