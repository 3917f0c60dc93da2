//! Malicious files that try to overflow the stack, to keep the reader busy forever or to flood the screen. Each is
//! rejected or read normally; a failure shows up as an abort or a hang.

use std::thread;

use expect_test::{Expect, expect};
use quorate_checker::{HistoryOptions, LoadedHistory, Reader};

/// Just below the maximum length of an event.
const LENGTH: usize = (4 << 20) - 4096;
/// The default stack size of threads.
const STACK: usize = 2 << 20;

fn many(text: &str) -> String {
    text.repeat(LENGTH / text.len())
}

fn edn(value: &str) -> String {
    format!("{{:process 0, :type :invoke, :f :write, :value {value}}}\n")
}

fn json(value: &str) -> String {
    format!("{{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":{value}}}\n")
}

fn log(value: &str) -> String {
    format!("INFO  jepsen.util - 0\t:invoke\t:write\t{value}\n")
}

/// Reads a file on a small stack. Returns the number of events, or the error.
fn read(text: String) -> Result<u32, String> {
    let work = move || {
        let mut reader = Reader::new(text.as_bytes(), None).map_err(|error| error.to_string())?;
        LoadedHistory::read(&mut reader, &HistoryOptions::default())
            .map(|recorded| recorded.event_count)
            .map_err(|error| error.to_string())
    };
    let thread = thread::Builder::new().stack_size(STACK).spawn(work).expect("a thread starts");
    thread.join().expect("reading does not panic")
}

#[track_caller]
fn error(text: String, expected: &Expect) {
    expected.assert_eq(&read(text).expect_err("read without an error"));
}

#[test]
fn nesting_without_brackets_counts_as_nesting() {
    let is_deep = |text: String| {
        let error = read(text).expect_err("read without an error");
        assert_eq!(error, "line 1: nested deeper than 64; expected flatter values");
    };
    for value in [
        many("#_") + "1",
        "#_".repeat(LENGTH / 4) + &"1 ".repeat(LENGTH / 4),
        many("^") + "1",
        many("#^") + "1",
        many("["),
        many("#{"),
        many("{1 "),
        // A backslash begins a character only where a token begins.
        "a\\[".repeat(LENGTH / 6) + "1" + &"]".repeat(LENGTH / 6),
    ] {
        is_deep(edn(&value));
    }
    // A carriage return ends a comment, also in a file whose lines end otherwise.
    let comments = edn(&(";\r[".repeat(LENGTH / 6) + "1" + &"]".repeat(LENGTH / 6)));
    let error = read(format!("\n{comments}")).expect_err("read without an error");
    assert_eq!(error, "line 2: nested deeper than 64; expected flatter values");
    is_deep(many("#_") + &edn("1"));
    is_deep(log(&many("[")));
    is_deep(log(&many("#_")));
}

#[test]
fn an_event_longer_than_4_mib_is_rejected() {
    let long = many("a") + &"a".repeat(4096);
    let expected =
        expect!["line 1: an event longer than 4 MiB; expected one event per line, map or object"];
    error(edn(&long), &expected);
    error(json(&format!("\"{long}\"")), &expected);
    error(log(&long), &expected);
}

#[test]
fn messages_do_not_repeat_a_long_value() {
    let long = format!("\"{}\"", many("é"));
    let completion = |text: &str| text.replace("invoke", "ok");
    for file in [
        json("1") + &long + "\n",
        json(&long) + &completion(&json("\"short\"")),
        edn(&long) + &completion(&edn("\"short\"")),
        json("1").replace("\"write\"", &long),
        json("1").replace("\"process\"", &format!("\"key\":{long},\"process\""))
            + &completion(&json("1").replace("\"process\"", "\"key\":1,\"process\"")),
        log(&format!("1 {long}")),
        "x".repeat(LENGTH),
    ] {
        let error = read(file).expect_err("read without an error");
        assert!(error.chars().count() < 1000, "{} characters", error.chars().count());
    }
}

#[test]
fn flat_values_may_be_as_long_as_an_event() {
    let links = ["'", "^m ", "@", "#_1 ", "#a ", "#a #_1 ", "#a \u{3000}", ";\n", "a", ","];
    let chains = links.map(|link| edn(&(many(link) + " 1")));
    let texts = ["\\\"", "\\\\", "x", "\u{3000}"].map(|text| edn(&format!("\"{}\"", many(text))));
    for file in chains.into_iter().chain(texts) {
        let begins: String = file.chars().skip(40).take(20).collect();
        match read(file) {
            // `'''' 1` is a symbol and a number, which leaves the map with an odd number of forms.
            Err(error) => assert!(error.contains("a key without a value"), "{begins}: {error}"),
            Ok(count) => assert_eq!(count, 1, "{begins}"),
        }
    }
    let number = many("1");
    assert_eq!(read(edn(&number)), Ok(1));
    error(
        json(&number),
        &expect![[
            r#"line 1: column 4190257: number out of range; expected one JSON object per line, such as {"process":3,"type":"invoke","f":"write","key":"x","value":7}"#
        ]],
    );
    let keys: Vec<String> = (0..200_000).map(|key| format!("{key} 1")).collect();
    assert_eq!(read(edn(&format!("{{{}}}", keys.join(" ")))), Ok(1));
}

#[test]
fn millions_of_blank_lines_and_comments_are_skipped() {
    for blank in ["\n", " \n", ";\n", "; {\"\n", ",\n"] {
        let blank = many(blank);
        assert_eq!(read(blank.clone() + &edn("1")), Ok(1));
        assert_eq!(read(format!("[{blank}{}]", edn("1"))), Ok(1));
        assert_eq!(read(format!("[{}{blank}]", edn("1"))), Ok(1));
    }
    assert_eq!(read(many("\n") + &json("1")), Ok(1));
    assert_eq!(read(many("\n") + &log("1")), Ok(1));
}
