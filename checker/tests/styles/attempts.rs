//! Scripts that log what an attempt returned, such as `false` from `try_lock`, under the status ok.

use std::fmt::Write;

use quorate_checker::{Gap, HistoryOptions, Object, ReadOptions, Verdict};
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::{Answer, check, check_with, entries};

/// What clients return for an attempt that succeeded, and for one that failed.
const RESULTS: [[&str; 2]; 4] =
    [["true", "false"], ["1", "0"], ["true", "null"], ["\"OK\"", "null"]];

fn row(text: &mut String, process: u32, f: &str, value: &str) {
    let start = text.len();
    let (end, fields) =
        (start + 1, format!(r#""process":{process},"f":"{f}","key":"k","value":{value}"#));
    writeln!(text, r#"{{{fields},"status":"ok","start":{start},"end":{end}}}"#).expect("memory");
}

/// Three clients try to take a lock and to give it back. A broken lock lets a second holder in.
fn lock_log(seed: u64, [yes, no]: [&str; 2], is_broken: bool) -> String {
    let rng = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
    let (mut text, mut holder) = (String::new(), None);
    for _ in 0..60 {
        let process = rng.random_range(0..3);
        if holder == Some(process) {
            holder = None;
            row(&mut text, process, "release", yes);
        } else if holder.is_none() || is_broken && rng.random_bool(0.3) {
            holder = Some(process);
            row(&mut text, process, "acquire", yes);
        } else {
            row(&mut text, process, "acquire", no);
        }
    }
    text
}

/// Names the model, since numbers may also be fencing tokens.
fn check_lock(log: &str, options: &ReadOptions) -> Answer {
    let mutex = HistoryOptions { object: Some(Object::Mutex), ..HistoryOptions::default() };
    check_with(entries(log, options), &mutex)
}

/// The mark that the gap of an answer suggests for an option.
fn suggestion(answer: &Answer, option: &str) -> String {
    let Some(Gap::Misread(why)) = &answer.1 else { panic!("{answer:?}") };
    let (_, rest) = why.split_once(option).unwrap_or_else(|| panic!("{why}"));
    rest.split([' ', ',']).nth(1).expect("a mark").to_owned()
}

#[test]
fn a_failed_attempt_to_lock_is_no_holder() {
    for (seed, results) in (0..20).zip(RESULTS.into_iter().cycle()) {
        for (is_broken, truth) in [(false, Verdict::Valid), (true, Verdict::Invalid)] {
            let (log, mut options) = (lock_log(seed, results, is_broken), ReadOptions::default());
            let first = check_lock(&log, &options);
            options.rejected.push(suggestion(&first, "--rejected"));
            assert_eq!(check_lock(&log, &options), (truth, None), "{log}");
        }
    }
}

#[test]
fn the_owner_of_a_lock_is_no_result() {
    for (second, truth) in [("release", Verdict::Valid), ("acquire", Verdict::Invalid)] {
        let mut log = String::new();
        row(&mut log, 0, "acquire", "0");
        row(&mut log, u32::from(truth == Verdict::Invalid), second, "1");
        if truth == Verdict::Valid {
            row(&mut log, 1, "acquire", "1");
        }
        assert_eq!(check_lock(&log, &ReadOptions::default()), (truth, None), "{log}");
    }
}

#[test]
fn a_delete_that_returned_false_accuses_only_if_it_found_no_key() {
    let mut log = String::new();
    for (f, value) in [("put", "1"), ("get", "1"), ("delete", "false"), ("get", "1")] {
        row(&mut log, 0, f, value);
    }
    let first = check(entries(&log, &ReadOptions::default()));
    let (mut rejected, mut not_found) = (ReadOptions::default(), ReadOptions::default());
    rejected.rejected.push(suggestion(&first, "--rejected"));
    not_found.not_found.push(suggestion(&first, "--not-found"));
    assert_eq!(check(entries(&log, &rejected)), (Verdict::Valid, None));
    assert_eq!(check(entries(&log, &not_found)), (Verdict::Invalid, None));
}
