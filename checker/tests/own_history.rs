//! A test that records and checks its own history. `docs/histories.md` quotes this file.

use std::sync::Mutex;
use std::thread;

use quorate_checker::{
    Assessment, Budget, Conclusion, Finding, HistoryOptions, LoadedHistory, Property, Reader,
};

#[test]
fn the_store_is_linearizable() {
    let store = &Mutex::new(None); // Replace this register with your store.
    let events = Mutex::new(Vec::new());
    let record = |process: u32, kind: &str, f: &str, value: Option<u32>| {
        let value = value.map_or_else(|| "null".to_owned(), |value| value.to_string());
        let event = format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#);
        events.lock().unwrap().push(event);
    };
    thread::scope(|scope| {
        for process in 0..4 {
            scope.spawn(move || {
                for round in 0..1000 {
                    let unique = Some(process * 1000 + round);
                    record(process, "invoke", "write", unique);
                    *store.lock().unwrap() = unique;
                    record(process, "ok", "write", unique);

                    record(process, "invoke", "read", None);
                    let seen = *store.lock().unwrap();
                    record(process, "ok", "read", seen);
                }
            });
        }
    });

    let lines = events.into_inner().unwrap().join("\n");
    let reader = Reader::new(lines.as_bytes(), None).unwrap();
    let history = LoadedHistory::read(reader, &HistoryOptions::default()).unwrap();
    let results: Vec<_> = history.check(Budget::GENEROUS).collect();
    for result in &results {
        if let Finding::Invalid { explanation, .. } = &result.finding {
            println!("{}\n{}", explanation.story.join("\n"), explanation.timeline);
        }
    }
    let assessment = Assessment::of_results(&results).on(&history, Property::Specification);
    let conclusion = assessment.conclusion();
    assert!(matches!(conclusion, Conclusion::Pass(_)), "{conclusion:?}");
}
