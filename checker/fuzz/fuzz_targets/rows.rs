//! Parses arbitrary bytes as operations with a start and an end. Their events must be well-formed and in order.
#![no_main]

use std::collections::BTreeSet;

use libfuzzer_sys::fuzz_target;
use quorate_checker::{Event, EventKind, Process, ReadOptions, Reader};
use quorate_checker_fuzz::read_any_object;

fuzz_target!(|bytes: &[u8]| {
    read_any_object(bytes, &ReadOptions::default());
    let Ok(mut reader) = Reader::new(bytes, None) else { return };
    let Ok(events) = reader.by_ref().collect::<Result<Vec<Event>, _>>() else { return };
    // Only operations are sorted, and have a note that says so.
    if reader.notes().is_empty() {
        return;
    }
    let clients = events.iter().filter(|event| event.process != Process::Nemesis);
    let mut open = BTreeSet::new();
    for event in clients.clone() {
        let is_call = event.kind == EventKind::Invoke;
        let fits = if is_call { open.insert(event.process) } else { open.remove(&event.process) };
        assert!(fits, "a process has one open operation at a time: {events:?}");
    }
    // A table with positions is ordered by these, whatever its times are.
    let text = quorate_checker::text::decode(bytes).unwrap_or_default().to_lowercase();
    let text = text.replace([' ', '_', '-', '"'], "");
    if text.contains("start") && !text.contains("index") && !text.contains('\\') {
        assert!(clients.filter_map(|event| event.time).is_sorted(), "{events:?}");
    }
});
