//! Memory per operation, including the check and its proof, and the memory that one event can use. Allocations are
//! counted, so the figures are the same on every machine.

#[path = "common/large.rs"]
mod large;
#[path = "common/spelled.rs"]
mod spelled;

use large::Large;
use peak_alloc::PeakAlloc;
use quorate_checker::{
    Budget, Builder, HistoryOptions, LoadedHistory, Reader, RegisterOptions, Verdict, check,
};
use spelled::Spelling;

#[global_allocator]
static ALLOCATOR: PeakAlloc = PeakAlloc;

/// Bytes per operation: held by the history, and at the peak of its check.
fn cost(shape: Large) -> (f64, f64) {
    let mut builder = Builder::default();
    large::make(shape, 1, |event| builder.push(&event).expect("made histories are well-formed"));
    let history = builder.finish();
    ALLOCATOR.reset_peak_usage();
    let held = ALLOCATOR.current_usage();
    let report = check(&history, &RegisterOptions::default(), Budget::GENEROUS);
    assert_eq!(report.verdict(), Verdict::Valid);
    let per_op = |bytes: usize| bytes as f64 / f64::from(shape.op_count);
    (per_op(held), per_op(ALLOCATOR.peak_usage()))
}

/// Bytes per operation at the peak of reading a file. Times are in multiples of `tick` nanoseconds.
fn cost_of_file(spelling: Spelling, tick: i64) -> usize {
    // Just below a power of two, as a million is, so that tables have as much spare capacity.
    let (shape, mut file) = (Large { op_count: 62_500, ..Large::DISTINCT }, Vec::new());
    spelled::write(&mut file, shape, spelling, tick).expect("memory takes it");
    let before = ALLOCATOR.current_usage();
    ALLOCATOR.reset_peak_usage();
    let mut reader = Reader::new(&file[..], None).expect("it is a history");
    let history = LoadedHistory::read(reader.entries(), &HistoryOptions::default());
    assert_eq!(history.expect("it is well-formed").op_count, shape.op_count as usize);
    (ALLOCATOR.peak_usage() - before) / shape.op_count as usize
}

/// Peak memory in bytes while reading an event of the maximum length that repeats `part`.
fn cost_of_event(before: &str, part: &str, after: &str) -> usize {
    let file = [before, &part.repeat((4 << 20) / part.len() - 100), after].concat();
    let before = ALLOCATOR.current_usage();
    ALLOCATOR.reset_peak_usage();
    let read = Reader::new(file.as_bytes(), None).map(Iterator::count);
    assert!(read.is_ok());
    ALLOCATOR.peak_usage() - before
}

/// A single test, since all tests of a binary share the allocator.
#[test]
fn memory_per_operation_and_per_event_is_bounded() {
    let (held, peak) = cost(Large { op_count: 1_000_000, ..Large::DISTINCT });
    println!("distinct values: {held:.1} bytes held, {peak:.1} at the peak");
    assert!(held < 64.0, "{held:.1} bytes per operation");
    assert!(peak < 100.0, "{peak:.1} bytes per operation");
    let (held, peak) = cost(Large { op_count: 100_000, ..Large::SMALL_DOMAIN });
    println!("five values: {held:.1} bytes held, {peak:.1} at the peak");
    assert!(peak < 1000.0, "{peak:.1} bytes per operation");
    for (name, spelling) in Spelling::ALL {
        // By the coarse clock, each call is tied with a return.
        let peak = [1, 1000].map(|tick| cost_of_file(spelling, tick));
        println!("{name}: {peak:?} bytes at the peak");
        // This includes spare capacity, which is never resident. Rows as whole events would take over 700 bytes.
        let has_rows =
            matches!(spelling, Spelling::CsvRows | Spelling::JsonlRows | Spelling::Porcupine);
        let most = if has_rows { 340 } else { 130 };
        assert!(peak.iter().all(|peak| *peak < most), "{name}: {peak:?} bytes per operation");
    }
    let fields = "\"process\":0,\"type\":\"invoke\",\"f\":\"write\"";
    let json = format!("{{{fields},\"value\":[");
    let edn = "{:process 0, :type :invoke, :f :write, :value [";
    let deep = |depth: usize| format!("{}1{} ", "[".repeat(depth), "]".repeat(depth));
    let peak = [
        cost_of_event(edn, "[1]", "]}"),
        cost_of_event(edn, &deep(60), "]}"),
        cost_of_event(&edn.replace('[', "{"), "1 1 ", "}}"),
        cost_of_event(&json, &deep(100).replace(' ', ","), "1]}"),
        cost_of_event(&json.replace('[', "{"), "\"\":1,", "\"\":1}}"),
    ]
    .map(|bytes| bytes >> 20);
    println!("events of 4 MiB: {peak:?} MiB");
    assert!(peak.iter().all(|peak| *peak < 512), "{peak:?} MiB");
}
