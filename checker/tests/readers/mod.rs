//! The readers with invalid and truncated files: every mistake has one clear error, every truncation is reported, and
//! nothing panics.

mod formats;
mod jepsen;
mod keys;
mod logged;
mod operations;
mod random;
mod text;

use expect_test::{Expect, expect};
use quorate_checker::{
    Builder, Datum, Event, EventKind, Format, HistoryOptions, LoadedHistory, Process, Reader,
};

fn read(text: &[u8]) -> Result<(LoadedHistory, Format, Option<u64>), String> {
    let mut reader = Reader::new(text, None).map_err(|error| error.to_string())?;
    let recorded = LoadedHistory::read(&mut reader, &HistoryOptions::default())
        .map_err(|error| error.to_string())?;
    Ok((recorded, reader.format(), reader.truncated()))
}

#[track_caller]
fn error(text: impl AsRef<[u8]>, expected: &Expect) {
    match read(text.as_ref()) {
        Ok(_) => panic!("read without an error"),
        Err(error) => expected.assert_eq(&error),
    }
}

#[track_caller]
fn fine(text: impl AsRef<[u8]>) -> (LoadedHistory, Format, Option<u64>) {
    read(text.as_ref()).unwrap_or_else(|error| panic!("{error}"))
}

const INVOKE: &str = r#"{"process":0,"type":"invoke","f":"write","key":"x","value":1}"#;
const OK: &str = r#"{"process":0,"type":"ok","f":"write","key":"x","value":1}"#;

#[test]
fn files_that_are_not_histories() {
    error("", &expect!["the file is empty; expected at least one event"]);
    error(" \n\n ", &expect!["the file is empty; expected at least one event"]);
    error(
        "\x7fELF\x02\x01",
        &expect![
            "this is an executable; expected history.jsonl, JSON, CSV with a header, Jepsen's history.edn, history.txt or jepsen.log, or Plume's text format"
        ],
    );
    error(
        "from,to,rtt\na,b,2\n",
        &expect![[
            r#"line 1: not a history: begins with `from,to,rtt`; expected history.jsonl, JSON, CSV with a header, Jepsen's history.edn, history.txt or jepsen.log, or Plume's text format"#
        ]],
    );
    error(
        "# A title\n",
        &expect![[
            r#"line 1: not a history: begins with `# A title`; expected history.jsonl, JSON, CSV with a header, Jepsen's history.edn, history.txt or jepsen.log, or Plume's text format"#
        ]],
    );
    error(
        [INVOKE.as_bytes(), b"\n\xff\xfe\n"].concat(),
        &expect![[
            "line 2: not UTF-8 text: byte 0xff; expected UTF-8, or UTF-16 with a byte order mark: save the file as UTF-8"
        ]],
    );
}

#[test]
fn lines_that_are_not_events() {
    error(
        format!("{INVOKE}\n{{\"process\":0,\n"),
        &expect![
            "line 2: the line ends within a JSON object; expected one complete JSON object per line"
        ],
    );
    error(
        format!("{INVOKE}\n[1,2]\n"),
        &expect![[
            r#"line 2: column 1: invalid type: sequence, expected an event: a JSON object; expected one JSON object per line, such as {"process":3,"type":"invoke","f":"write","key":"x","value":7}"#
        ]],
    );
    error(
        format!("{INVOKE}\nhello\n"),
        &expect![[
            r#"line 2: column 1: expected value; expected one JSON object per line, such as {"process":3,"type":"invoke","f":"write","key":"x","value":7}"#
        ]],
    );
    error(
        format!("{INVOKE}\n{}", r#"{"type":"invoke","f":"read","value":null}"#),
        &expect![[
            r#"line 2: field `process`: missing; found `type`, `f`, `value`; expected a number or "nemesis", or --field process=NAME if it has another name"#
        ]],
    );
    error(
        r#"{"process":-4,"type":"invoke","f":"read"}"#,
        &expect![[
            r#"line 1: field `process`: found -4; expected a number from 0 to 268435455, or "nemesis""#
        ]],
    );
    error(
        r#"{"process":0,"type":"begin","f":"read"}"#,
        &expect![[r#"line 1: field `type`: found "begin"; expected invoke, ok, fail or info"#]],
    );
    error(
        r#"{"process":0,"type":"invoke","f":7}"#,
        &expect![[
            r#"line 1: field `f`: found 7; expected the name of a function, such as "read""#
        ]],
    );
    error(
        r#"{"process":0,"process":1,"type":"invoke","f":"read"}"#,
        &expect!["line 1: field `process`: duplicate; expected each field once"],
    );
    error(
        r#"{"process":0,"type":"invoke","f":"read","time":"noon"}"#,
        &expect![[
            r#"line 1: field `time`: found "noon"; expected nanoseconds, seconds with a fraction, or a date such as 2026-12-25T18:00:00.001Z"#
        ]],
    );
}

#[test]
fn edn_and_text_that_are_not_events() {
    error(
        "{:process 0, :type :invoke, :f :read, :value nil}\n7",
        &expect![
            "line 2: found `7` instead of an event; expected a map, such as {:process 3, :type :invoke, :f :write, :value 7}"
        ],
    );
    error(
        "[{:process 0, :type :invoke :f}]",
        &expect!["line 1: a key without a value; expected EDN as written by Jepsen"],
    );
    error(
        "[{:process 0, :process 1}]",
        &expect!["line 1: field `process`: duplicate; expected each field once"],
    );
    error(
        "[\n{:process 0, :type :invoke, :f :read, :value nil}\n] {}",
        &expect![
            "line 3: text after the end of the history; expected nothing after the closing bracket"
        ],
    );
    error(
        "INFO  jepsen.util - 0\t:invoke\t:read\n",
        &expect![
            "line 1: too few columns; expected process, type, function and value, such as 0<TAB>:invoke<TAB>:read<TAB>nil"
        ],
    );
    error(
        "0\t:invoke\t:read\tnil\nsomething else\n",
        &expect![[
            r#"line 2: found `something else`; expected process, type, function and value, such as 0<TAB>:invoke<TAB>:read<TAB>nil"#
        ]],
    );
    error(
        "INFO  jepsen.util - 0\t:invoke\t:write\t1 2\n",
        &expect!["line 1: found `1 2` in a column; expected one value per column, such as nil"],
    );
    error(
        "INFO  jepsen.util - 0\t:ok\t:read\t\n",
        &expect![
            "line 1: too few columns; expected process, type, function and value, such as 0<TAB>:invoke<TAB>:read<TAB>nil"
        ],
    );
}

#[test]
fn events_that_contradict_each_other() {
    error(
        format!("{INVOKE}\n{OK}\n{OK}"),
        &expect![
            "line 3: field `type`: `ok` of process 0 has no matching invoke; expected an earlier invoke of the same process"
        ],
    );
    error(
        format!("{INVOKE}\n{INVOKE}\n"),
        &expect![
            "line 2: field `process`: process 0 invokes `write` while its `write` of line 1 is still open; expected one open operation per process"
        ],
    );
    let info = OK.replace("ok", "info");
    error(
        format!("{INVOKE}\n{info}\n{OK}\n"),
        &expect![
            "line 3: field `process`: process 0 continues after its info of line 2; expected no further events of a process after an info"
        ],
    );
    error(
        format!("{INVOKE}\n{}\n", OK.replace("write", "read")),
        &expect!["line 2: field `f`: `read` completes the `write` of line 1; expected `write`"],
    );
    error(
        format!("{INVOKE}\n{}\n", OK.replace(":1}", ":2}")),
        &expect![[
            r#"line 2: field `value`: this ok `write` completes with 2; expected 1, as invoked, or null"#
        ]],
    );
    error(
        format!("{INVOKE}\n{}\n", OK.replace("\"x\"", "\"y\"")),
        &expect![[
            r#"line 2: field `key`: completes on key "y"; expected key "x", as in the invocation"#
        ]],
    );
    error(
        format!("{}\n{}\n", INVOKE.replace('{', "{\"index\":7,"), OK.replace('{', "{\"index\":7,")),
        &expect![
            "line 2: field `index`: duplicate index 7; expected each index once, in the order of the events"
        ],
    );
    error(
        format!("{}\n{}\n", INVOKE.replace('{', "{\"index\":7,"), OK.replace('{', "{\"index\":3,")),
        &expect![
            "line 2: field `index`: index 3 follows index 7; expected increasing indices: the order of the events is their real-time order"
        ],
    );
    error(
        format!("{INVOKE}\n{}", r#"{"process":1,"type":"invoke","f":"write","value":2}"#),
        &expect![[
            r#"line 2: field `key`: this operation has no key; expected a field `key`, as in line 1"#
        ]],
    );
    error(
        "{:process 0, :type :invoke, :f :read, :value [1 nil]}\n{:process 1, :type :invoke, :f :read, :value nil}",
        &expect![
            "line 2: field `value`: found null; expected a tuple [key value], as in earlier operations"
        ],
    );
}

#[test]
fn unknown_functions_and_invalid_values_of_registers() {
    error(
        INVOKE.replace("write", "incerment"),
        &expect![
            "line 1: field `f`: unknown function `incerment`; expected a function of a known model: read, write, cas, set, delete, txn, init, acquire, release, get, put, append, add, broadcast, remove, contains, increment, decrement, add-and-get, get-and-add, enqueue, dequeue, push, pop, insert, poll, drain, transfer, inc, send, assign, subscribe, crash, generate, echo, request; or --model-command"
        ],
    );
    error(
        format!(
            "{INVOKE}\n{}",
            r#"{"process":1,"type":"invoke","f":"append","key":"x","value":2}"#
        ),
        &expect![
            "line 2: field `f`: unknown function `append`; expected read, write or cas, or --model for another object"
        ],
    );
    error(
        INVOKE.replace(":1}", ":1e20}"),
        &expect![
            "line 1: field `value`: found a number that is not a 64-bit integer, 100000000000000000000; expected exact numbers: 64-bit integers, or larger ones as strings"
        ],
    );
    error(
        INVOKE.replace("write", "cas"),
        &expect!["line 1: field `value`: found an integer, 1; expected [expected, new]"],
    );
    error(
        "{:process 0, :type :invoke, :f :write, :value 1e20}",
        &expect![
            "line 1: field `value`: found a number that is not a 64-bit integer, 100000000000000000000; expected exact numbers: 64-bit integers, or larger ones as strings"
        ],
    );
}

#[test]
fn deep_nesting_is_rejected_without_recursion() {
    let deep = format!("{}1{}", "[".repeat(100_000), "]".repeat(100_000));
    error(
        INVOKE.replace(":1}", &format!(":{deep}}}")),
        &expect![[
            r#"line 1: column 186: recursion limit exceeded; expected one JSON object per line, such as {"process":3,"type":"invoke","f":"write","key":"x","value":7}"#
        ]],
    );
    error(
        format!("{{:process 0, :type :invoke, :f :write, :value {deep}}}"),
        &expect!["line 1: nested deeper than 64; expected flatter values"],
    );
    error(
        format!("INFO  jepsen.util - 0\t:invoke\t:write\t{deep}\n"),
        &expect!["line 1: nested deeper than 64; expected flatter values"],
    );
}

#[test]
fn truncated_files_are_read_up_to_the_cut() {
    let (recorded, format, truncated) = fine(format!("{INVOKE}\n{}", &OK[..20]));
    assert_eq!((recorded.event_count, format, truncated), (1, Format::Jsonl, Some(2)));
    // A last line without a line break is complete if its object is.
    let (recorded, _, truncated) = fine(format!("{INVOKE}\n{OK}"));
    assert_eq!((recorded.event_count, truncated), (2, None));
    let edn = "[{:process 0, :type :invoke, :f :read, :value nil}\n {:process 0, :ty";
    let (recorded, format, truncated) = fine(edn);
    assert_eq!((recorded.event_count, format, truncated), (1, Format::Edn, Some(2)));
    let (recorded, _, truncated) = fine("[{:process 0, :type :invoke, :f :read, :value nil}\n");
    assert_eq!((recorded.event_count, truncated), (1, Some(2)));
    let log = "INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.util - 0\t:ok\t:read\t";
    for (end, expected) in [("", (1, Some(2))), ("ni", (1, Some(2))), ("nil", (2, None))] {
        let (recorded, format, truncated) = fine(format!("{log}{end}"));
        assert_eq!((recorded.event_count, truncated), expected);
        assert_eq!(format, Format::JepsenLog);
    }
}

#[test]
fn every_edn_variant_of_jepsen_is_read() {
    let map = "{:process 0, :type :invoke, :f :read, :value nil, :time 5, :index 0}";
    let ok = "{:process 0, :type :ok, :f :read, :value 3, :time 6, :index 1}";
    for text in [
        format!("[{map} {ok}]"),
        format!("({map}\n{ok})\n"),
        format!("{map}\n{ok}"),
        format!("; a comment with {{ brackets\n[{map},\n; another ] one\n {ok}]"),
        format!("#jepsen.history.History [#jepsen.history.Op{map} #jepsen.history.Op {ok}]"),
        format!("[{map} #_{{:process 9}} {ok}]"),
        format!("\u{feff}[{map} {ok}]"),
        format!(
            "[{map} {}]",
            ok.replace('}', " :error [:timeout \"brace } in \\\" a string\" \\}]}")
        ),
        format!(
            "[{map} {}]",
            ok.replace('}', " :exception #error {:cause nil, :via [#inst \"2026-11-23\"]}}")
        ),
    ] {
        let (recorded, format, truncated) = fine(&text);
        let found = (recorded.event_count, recorded.op_count, format, truncated);
        assert_eq!(found, (2, 1, Format::Edn, None), "{text}");
    }
    let (recorded, ..) = fine("[]");
    assert_eq!(recorded.op_count, 0);
}

#[test]
fn a_discard_removes_exactly_the_next_form() {
    let map = "{:process 0, :type :invoke, :f :read, :value nil}";
    for text in [
        format!("#_7 {map}"),
        format!("#_7{map}"),
        format!("#_\"{{\"{map}"),
        format!("#_ #_ 7 {{:process 9}} {map}"),
        format!("#_ #tag {{:process 9}} {map}"),
        format!("#_[1 2] [{map}]"),
        format!("#_{{:process 9}}\n({map})"),
        format!("[{map} #_ :a #_b]"),
        format!("[#_ ; a comment }} \r 7 {map}]"),
        format!("; a comment {{\r{map}"),
        format!("#a #b [#c #_ #d 7 #e {map}]"),
    ] {
        let (recorded, format, truncated) = fine(&text);
        assert_eq!((recorded.event_count, format, truncated), (1, Format::Edn, None), "{text}");
    }
    let (recorded, _, truncated) = fine(format!("{map}\n#_ {{:process"));
    assert_eq!((recorded.event_count, truncated), (1, Some(2)));
    for (text, found) in [("#_7 8", "`8`"), ("#tag 7\n", "\"#tag 7\""), ("#tag ]", "`]`")] {
        let error = read(text.as_bytes()).err().expect("there is no event");
        assert!(error.starts_with(&format!("line 1: found {found} instead of an event")));
    }
    error(
        "#_{} # {}\n",
        &expect!["line 1: `#` without the name of a tag; expected EDN as written by Jepsen"],
    );
}

#[test]
fn events_from_code_are_checked_like_events_from_a_file() {
    let event = |kind| Event {
        line: 0,
        index: None,
        time: None,
        process: Process::Client(1),
        kind,
        f: "read".into(),
        key: None,
        value: Datum::Nil,
        observed: None,
        extra: Vec::new(),
    };
    let mut builder = Builder::default();
    assert!(builder.push(&event(EventKind::Ok)).is_err());
    assert!(builder.push(&event(EventKind::Invoke)).is_ok());
    assert!(builder.push(&event(EventKind::Ok)).is_ok());
}
