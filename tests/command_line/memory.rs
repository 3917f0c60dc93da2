//! Work that does not fit into memory is refused or stopped, and never aborts.

use super::{Called, Shell};

/// About 60 MiB, whatever the size of the program.
const LITTLE: &str = "-d 60000";

#[track_caller]
fn assert_says(text: &str, words: &[&str]) {
    assert!(words.iter().all(|word| text.contains(word)), "{text}");
}

#[test]
fn a_run_that_its_time_limit_ends_early_is_not_refused() {
    Shell::new().capped(LITTLE, "run --ops 1G --duration 2s --seed 1").ends(0);
    let cut = Shell::new().quorate("run --ops 1G --time-limit 1ms --seed 1").ends(2);
    assert!(cut.out.contains("the time limit was reached"), "{cut:#?}");
}

#[test]
fn more_jobs_than_fit_are_refused() {
    let called = Shell::new().capped("-v 1500000", "torture --runs 2000 --jobs 1024").ends(254);
    assert_says(&called.err, &["--jobs 1024", "ulimit -v"]);
}

#[test]
fn threads_leave_the_address_space_to_the_work() {
    let program = std::fs::metadata(env!("CARGO_BIN_EXE_quorate")).expect("it is built").len();
    let cap = format!("-v {}", (program >> 10) + 300_000);
    let called = Shell::new().capped(&cap, "torture --runs 8 --ops 300 --jobs 8").ends(0);
    assert!(!called.err.contains("memory"), "{called:#?}");
}

/// A zstd file of a few kilobytes with so many writes of 1 MiB each, and nothing else.
fn compressed(writes: usize) -> Vec<u8> {
    const BLOCK: u32 = 128 << 10;
    let header = |kind: u32, size: u32| (size << 3 | kind << 1).to_le_bytes().into_iter().take(3);
    let raw = |text: String| header(0, text.len() as u32).chain(text.into_bytes());
    let mut file = vec![0x28, 0xb5, 0x2f, 0xfd, 0, 0x38];
    for write in 0..writes {
        let event = |kind| format!(r#"{{"process":{write},"type":"{kind}","f":"write""#);
        file.extend(raw(format!(r#"{},"value":"{write}"#, event("invoke"))));
        for _ in 0..8 {
            file.extend(header(1, BLOCK).chain(*b"a"));
        }
        file.extend(raw(format!("\"}}\n{}}}\n", event("info"))));
    }
    // An empty last block.
    file.extend([1, 0, 0]);
    file
}

fn on_compressed(writes: usize, cap: &str, call: &str) -> Called {
    let shell = Shell::new();
    shell.write("h.zst", compressed(writes));
    shell.capped(cap, call)
}

#[test]
fn reading_stops_before_memory_runs_out() {
    for call in
        ["check h.zst", "check h.zst --stream", "report h.zst", "convert h.zst h.trace.json"]
    {
        let called = on_compressed(2000, LITTLE, call).ends(254);
        assert_says(&called.err, &["h.zst", "ulimit -d", "--stream"]);
    }
}

#[test]
fn a_run_that_cannot_fit_is_refused_before_it_begins() {
    for (cap, name) in [(LITTLE, "ulimit -d"), ("-v 1500000", "ulimit -v")] {
        let shell = Shell::new();
        let called = shell.capped(cap, "run --ops 20M --time-limit 100h --seed 1").ends(254);
        assert_says(&called.err, &["20000000 operations", name, "--record-only", "--stream"]);
        assert!(!shell.path("store").exists());
    }
}

#[test]
fn only_bytes_that_are_given_limit_reading() {
    const AMPLE: &str = "-d 2000000";
    for command in ["check", "report"] {
        let called =
            on_compressed(2000, AMPLE, &format!("{command} h.zst --budget 1M,40MiB")).ends(254);
        assert_says(&called.err, &["40 MiB of --budget", "--stream"]);
    }
    // Nothing is read in this history, so it is inconclusive.
    on_compressed(50, AMPLE, "check h.zst --budget 1M").ends(2);
}

mod slow {
    use super::*;

    #[test]
    fn a_run_of_unknown_length_stops_while_it_can_be_checked() {
        let shell = Shell::new();
        let call = "run --ops 1G --time-limit 100h --until-violation --seed 1";
        let called = shell.capped(LITTLE, call).ends(2);
        assert!(called.out.starts_with("? Inconclusive: memory ran short after "), "{called:#?}");
        assert_says(&called.out, &["--record-only"]);
        let run = shell.only_run();
        shell.capped(LITTLE, &format!("replay {run}")).ends(0);
        shell.quorate(&format!("check --stream {run}")).ends(2);
    }

    #[test]
    fn a_comparison_that_outgrows_memory_is_stopped() {
        let called = Shell::new().capped(LITTLE, "compare --n 9 --r all --w all --clients 5000");
        // It exits at once if it grows much further before it notices.
        assert!(matches!(called.code, Some(2 | 254)), "{called:#?}");
        assert_says(&called.err, &["stopping for lack of memory", "ulimit -d"]);
    }
}
