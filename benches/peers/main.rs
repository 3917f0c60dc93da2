//! Compares the checker with Porcupine, if Go is installed: on registers in memory, and on key-value stores as whole
//! processes. Then measures how the time grows with the history, `quorate check` on files, also beside tools for queues
//! and transactions, and a corpus of other projects' histories, if there is one.
//!
//! `cargo bench --features bench --bench peers` runs all parts, and `... -- specialised` only that one. `QUORATE_HUGE=1`
//! adds a history of a hundred million operations. `QUORATE_BINARY` names another build of `quorate` for the parts `kv` and `own-model`.

#[path = "../../checker/benches/cliffs/foreign.rs"]
mod foreign;
#[path = "../../checker/tests/common/index.rs"]
mod index;
#[path = "../../checker/tests/common/kv.rs"]
mod lab;
#[path = "../../checker/tests/common/large.rs"]
mod large;
#[path = "../../checker/tests/transactions/made.rs"]
#[expect(dead_code, reason = "only the kind of transactions is needed")]
mod made;
#[path = "../../checker/tests/common/queues.rs"]
mod queues;
#[path = "../../checker/tests/common/spelled.rs"]
mod spelled;
#[path = "../../checker/tests/transactions/store.rs"]
mod store;

mod corpus;
mod end_to_end;
mod formats;
mod kv;
mod machine;
mod own_model;
mod specialised;

use std::fs::{self, File};
use std::io::{BufWriter, Write};
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Instant;

use large::Large;
use peak_alloc::PeakAlloc;
use quorate_checker::{
    Budget, Builder, Event, EventKind, History, RegisterOptions, Verdict, check, write_jsonl,
};
use quorate_harness::support::time::{Nanos, show_duration};

#[global_allocator]
static MEMORY: PeakAlloc = PeakAlloc;

/// The program that calls Porcupine.
const SOURCE: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/benches/peers/porcupine");
/// Limits for Porcupine.
const SECONDS_MAX: &str = "20";
const MEGABYTES_MAX: &str = "4000";
/// Runs per history, of which the median counts.
const TRIES: usize = 5;

struct Case {
    name: &'static str,
    shape: Large,
    /// Whether a late read returns an old value.
    damaged: bool,
}

fn cases() -> Vec<Case> {
    let (distinct, small) = (Large::DISTINCT, Large::SMALL_DOMAIN);
    let case = |name, shape| Case { name, shape, damaged: false };
    let damaged = |name, shape| Case { damaged: true, ..case(name, shape) };
    vec![
        case("distinct, 10 clients, 1k", Large { op_count: 1_000, ..distinct }),
        case("distinct, 10 clients, 10k", distinct),
        case("distinct, 10 clients, 100k", Large { op_count: 100_000, ..distinct }),
        case("distinct, 25 clients, 1k", Large { op_count: 1_000, clients: 25, ..distinct }),
        case("distinct, 50 clients, 1k", Large { op_count: 1_000, clients: 50, ..distinct }),
        case("five values and cas, 10 clients, 10k", small),
        case("five values and cas, 10 clients, 100k", Large { op_count: 100_000, ..small }),
        case(
            "five values and cas, 25 clients, 1k",
            Large { op_count: 1_000, clients: 25, ..small },
        ),
        case(
            "five values and cas, 50 clients, 1k",
            Large { op_count: 1_000, clients: 50, ..small },
        ),
        case(
            "distinct, 1 % info, 100k",
            Large { op_count: 100_000, info_per_mille: 10, ..distinct },
        ),
        case(
            "five values and cas, 1 % info, 100k",
            Large { op_count: 100_000, info_per_mille: 10, ..small },
        ),
        damaged("distinct, one violation, 10k", distinct),
        damaged("five values and cas, one violation, 10k", small),
    ]
}

fn events(case: &Case) -> Vec<Event> {
    let mut events = Vec::new();
    large::make(case.shape, 1, |event| events.push(event));
    if case.damaged {
        damage(&mut events);
    }
    events
}

/// Changes a read in the last tenth of the history to return the value of the first read: the first one for which that
/// is a violation.
fn damage(events: &mut [Event]) {
    let is_read = |event: &Event| event.f == "read" && event.kind == EventKind::Ok;
    let old = events.iter().find(|event| is_read(event)).map(|event| event.value.clone());
    let old = old.expect("the history has reads");
    for place in events.len() * 9 / 10..events.len() {
        if is_read(&events[place]) && events[place].value != old {
            let right = std::mem::replace(&mut events[place].value, old.clone());
            let history = History::from_events(&*events).expect("well-formed");
            let report = check(&history, &RegisterOptions::default(), Budget::GENEROUS);
            if report.verdict() == Verdict::Invalid {
                return;
            }
            events[place].value = right;
        }
    }
    panic!("no read can be changed into a violation");
}

/// A verdict, and its cost.
struct Cost {
    verdict: String,
    seconds: f64,
    megabytes: f64,
}

fn ours(history: &History) -> Cost {
    let before = MEMORY.current_usage_as_mb();
    MEMORY.reset_peak_usage();
    let begun = Instant::now();
    let report = check(history, &RegisterOptions::default(), Budget::GENEROUS);
    let seconds = begun.elapsed().as_secs_f64();
    let megabytes = f64::from(MEMORY.peak_usage_as_mb() - before);
    Cost { verdict: report.verdict().to_string(), seconds, megabytes }
}

/// The median by time.
fn median(mut costs: Vec<Cost>) -> Cost {
    costs.sort_by(|a, b| a.seconds.total_cmp(&b.seconds));
    costs.swap_remove(costs.len() / 2)
}

/// Prints how the time grows with the number of operations.
fn curve() {
    println!(
        "\n| distinct values, 10 clients | time | per operation | memory |\n|---|---|---|---|"
    );
    for op_count in [10_000, 30_000, 100_000, 300_000, 1_000_000, 3_000_000, 10_000_000] {
        let mut builder = Builder::default();
        large::make(Large { op_count, ..Large::DISTINCT }, 1, |event| {
            builder.push(&event).expect("generated histories are valid");
        });
        let history = builder.finish();
        let cost = median((0..TRIES).map(|_| ours(&history)).collect());
        println!(
            "| {op_count} | {} | {:.0} ns | {:.0} MB |",
            show_duration((cost.seconds * 1e9) as Nanos),
            cost.seconds * 1e9 / f64::from(op_count),
            cost.megabytes
        );
    }
}

/// Builds the Porcupine program; `None` without Go.
fn build_porcupine(dir: &Path) -> Option<PathBuf> {
    let binary = dir.join("porcupine");
    let built = Command::new("go").arg("build").arg("-o").arg(&binary).current_dir(SOURCE).status();
    built.is_ok_and(|status| status.success()).then_some(binary)
}

fn porcupine(binary: &Path, file: &Path) -> Cost {
    let mut command = Command::new(binary);
    let output = command.arg(file).args([SECONDS_MAX, MEGABYTES_MAX]).output().expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout).into_owned();
    let words: Vec<&str> = text.split_whitespace().collect();
    let [verdict, seconds, megabytes] = words[..] else {
        panic!("{}", String::from_utf8_lossy(&output.stderr))
    };
    let number = |text: &str| text.parse().expect("it prints numbers");
    Cost { verdict: verdict.to_owned(), seconds: number(seconds), megabytes: number(megabytes) }
}

fn main() {
    let dir = Path::new(env!("CARGO_TARGET_TMPDIR"));
    let parts: [(&str, &dyn Fn()); 7] = [
        ("porcupine", &|| beside_porcupine(dir)),
        ("kv", &|| {
            with_programs(dir, &|ours, theirs| kv::table(dir, ours, theirs, Path::new(SOURCE)));
        }),
        ("own-model", &|| with_programs(dir, &|ours, theirs| own_model::table(dir, ours, theirs))),
        ("curve", &curve),
        ("files", &|| end_to_end::table(dir)),
        ("specialised", &|| specialised::table(dir)),
        ("corpus", &corpus::row),
    ];
    // The options that Cargo passes are ignored.
    let chosen: Vec<String> =
        std::env::args().skip(1).filter(|arg| !arg.starts_with('-')).collect();
    let names = parts.map(|(name, _)| name);
    for name in &chosen {
        assert!(names.contains(&&**name), "found `{name}`; expected one of {}", names.join(", "));
    }
    println!("{}\n", machine::facts());
    for (name, print) in parts {
        if chosen.is_empty() || chosen.iter().any(|chosen| chosen == name) {
            print();
        }
    }
}

/// Calls `compare` with the paths of Quorate and Porcupine.
fn with_programs(dir: &Path, compare: &dyn Fn(&Path, &Path)) {
    let Some(porcupine) = build_porcupine(dir) else {
        return println!("skipped: needs go, to build Porcupine");
    };
    let quorate = std::env::var_os("QUORATE_BINARY");
    let quorate = quorate.unwrap_or_else(|| env!("CARGO_BIN_EXE_quorate").into());
    compare(Path::new(&quorate), &porcupine);
}

fn beside_porcupine(dir: &Path) {
    let peer = build_porcupine(dir);
    if peer.is_none() {
        println!("skipped: needs go, to build Porcupine");
    }
    println!(
        "| history | verdict | quorate | | Porcupine | | ratio |\n|---|---|---|---|---|---|---|"
    );
    for case in cases() {
        let events = events(&case);
        let history = History::from_events(&events).expect("generated histories are valid");
        let ours = median((0..TRIES).map(|_| ours(&history)).collect());
        let mut line = format!(
            "| {} | {} | {} | {:.0} MB |",
            case.name,
            ours.verdict,
            show_duration((ours.seconds * 1e9) as Nanos),
            ours.megabytes
        );
        match &peer {
            None => line += " | | |",
            Some(binary) => {
                let file = dir.join("history.jsonl");
                let mut out = BufWriter::new(File::create(&file).expect("the file can be made"));
                for event in &events {
                    write_jsonl(&mut out, event).expect("the disk is not full");
                }
                out.flush().expect("the disk is not full");
                let theirs = porcupine(binary, &file);
                fs::remove_file(&file).expect("it was made");
                let ratio = theirs.seconds / ours.seconds;
                let (answer, more) = match theirs.verdict.as_str() {
                    "memory" => (format!("out of {MEGABYTES_MAX} MB after "), "more than "),
                    "time" => ("no answer in ".to_owned(), "more than "),
                    verdict => {
                        assert_eq!(verdict, ours.verdict, "{}", case.name);
                        (String::new(), "")
                    }
                };
                line += &format!(
                    " {answer}{:.2} s | {:.0} MB | {more}{ratio:.0} |",
                    theirs.seconds, theirs.megabytes
                );
            }
        }
        println!("{line}");
    }
}
