//! What the generator does not reach: tiny histories, wrong times, and histories that are longer than any window.

use std::fmt::Write;

use quorate_checker::{Gap, ReadOptions, Verdict};
use rand::rngs::Xoshiro256PlusPlus;
use rand::{RngExt, SeedableRng};

use super::{Answer, check, check_as_stream, entries, merged};

const VALID: Answer = (Verdict::Valid, None);
const INVALID: Answer = (Verdict::Invalid, None);

fn checked(text: &str) -> Answer {
    check(entries(text, &ReadOptions::default()))
}

/// Process 0 writes and process 1 reads, one after the other, with a round every 100 ms.
fn rounds(range: std::ops::Range<u64>) -> String {
    range.fold(String::new(), |mut text, round| {
        let at = |step: u64| round * 100_000_000 + step * 1_000_000;
        let (a, b, c, d) = (at(0), at(1), at(2), at(3));
        let events =
            format!("0,invoke,write,{round},{a}\n0,ok,write,{round},{b}\n1,invoke,read,,{c}");
        writeln!(text, "{events}\n1,ok,read,{round},{d}").expect("memory takes it");
        text
    })
}

fn events(lines: &str) -> String {
    format!("process,type,f,value,time\n{lines}")
}

#[test]
fn times_decide_wherever_time_first_goes_back() {
    for count in [3, 1500] {
        let late = |ok: u64, read: u64| {
            let at = |step: u64| count * 100_000_000 + step * 1_000_000;
            let write = format!("0,invoke,write,-1,{}\n", at(0));
            let written = format!("0,ok,write,-1,{}\n", at(ok));
            let call = format!("1,invoke,read,,{}\n", at(read));
            let (second, third) = if ok < read { (call, written) } else { (written, call) };
            let found = format!("1,ok,read,{},{}\n", count - 1, at(90));
            events(
                &[rounds(0..count), write, second, third, found, rounds(count + 1..count + 3)]
                    .concat(),
            )
        };
        for (text, expected) in [(late(60, 10), VALID), (late(10, 60), INVALID)] {
            let entries = entries(&text, &ReadOptions::default());
            assert_eq!(check_as_stream(entries.clone()), Some(expected.0));
            assert_eq!(check(entries), expected);
        }
    }
}

#[test]
fn an_impossible_time_only_voids_a_counterexample_that_rests_on_it() {
    let stale = "1,invoke,read,,950000000\n1,ok,read,2,951000000\n";
    let early = |text: String, time: &str| events(&text.replace(time, ",7\n"));
    for time in [",402000000\n", ",403000000\n"] {
        assert_eq!(checked(&early(rounds(0..9), time)), VALID);
        assert_eq!(checked(&early(rounds(0..9) + stale, time)), INVALID);
    }
    let (_, gap) = checked(&early(rounds(0..9) + stale, ",950000000\n"));
    assert!(matches!(gap, Some(Gap::Unordered { to: 7, .. })), "{gap:?}");
}

#[test]
fn concatenated_logs_are_only_sorted_on_request() {
    let of = |process| {
        rounds(0..9).split_inclusive('\n').filter(|it| it.starts_with(process)).collect::<String>()
    };
    let text = events(&(of('0') + &of('1')));
    assert!(matches!(checked(&text).1, Some(Gap::Unordered { is_joined: true, .. })));
    assert_eq!(check(merged(&[text], &ReadOptions::default())), VALID);
}

#[test]
fn times_in_an_ignored_field_keep_a_violation_from_contradicting_them() {
    for name in ["ts", "wall"] {
        let lines =
            "0,invoke,write,1,1.5\n0,ok,write,1,1.502\n1,invoke,read,,1.501\n1,ok,read,,1.503\n";
        let gap = Gap::IgnoredField { found: name.into(), expected: "time".into() };
        assert_eq!(checked(&format!("process,type,f,value,{name}\n{lines}")).1, Some(gap));
    }
}

/// Rows of `f,value,FIELD`, one after the other.
fn rows(field: &str, rows: &[&str]) -> Answer {
    let row =
        |(place, row): (usize, &&str)| format!("0,k,{},{},{row}\n", 10 * place, 10 * place + 5);
    let lines: Vec<String> = rows.iter().enumerate().map(row).collect();
    checked(&format!("process,key,start,end,f,value,{field}\n{}", lines.concat()))
}

#[test]
fn a_tiny_history_is_only_doubted_for_a_field_that_could_explain_it() {
    for [a, b, c, d] in
        [["7", "3", "9", "4"], ["a1", "b2", "c3", "d4"], ["true"; 4], ["false"; 4], ["x"; 4]]
    {
        let ops = [
            format!("set,1,{a}"),
            format!("get,1,{b}"),
            format!("set,2,{c}"),
            format!("get,1,{d}"),
        ];
        assert_eq!(rows("extra", &ops.each_ref().map(|op| &**op)), INVALID, "{ops:?}");
    }
    for ops in [
        &["set,1,true", "get,1,", "set,2,false", "get,1,"][..],
        &["set,1,OK", "get,1,", "set,2,", "get,1,"],
        &["set,1,", "get,1,", "cas,\"[7,2]\",nope", "get,1,"],
        &["set,1,a", "set,2,b", "get,1,a"],
        &["set,1,", "get,1,", "get,,broken"],
        // These would pass.
        &["set,1,", "get,1,", "cas,\"[1,2]\",false", "get,2,"],
    ] {
        let (_, gap) = rows("extra", ops);
        assert!(gap.is_some_and(|gap| gap.to_string().contains("`extra`")), "{ops:?}");
    }
    let mixed_up = ["set,1,a", "set,2,b", "get,2,a"];
    assert_eq!(rows("table", &mixed_up).1, Some(Gap::IgnoredKeyPart("table".into())));
    assert_eq!(rows("node", &mixed_up), VALID);
}

#[test]
fn a_failed_read_is_suspect_until_something_clears_it() {
    let with = |first: &str, error: &str| {
        rows("error", &[first, "set,1,", "get,1,", &format!("get,,{error}")])
    };
    let unclear = Gap::UnclearError { line: 5, error: "zonk".into() };
    for first in ["set,0,", "get,,zonk", "del,,zonk", "get,,", "set,0,zonk"] {
        assert_eq!(with(first, "zonk").1, Some(unclear.clone()), "{first}");
    }
    assert_eq!(with("set,0,", "i/o timeout"), VALID);
    assert_eq!(rows("error", &["get,,zonk", "set,1,", "get,1,"]), VALID);
}

#[test]
fn a_delete_that_found_no_key_does_not_explain_a_later_loss() {
    for error in ["KeyError", "404"] {
        let delete = format!("del,,{error}");
        assert_eq!(rows("error", &[&delete, "set,1,", "get,1,", "get,,"]), INVALID);
        assert_eq!(rows("error", &[&delete, "get,,", "set,1,", "get,1,"]), VALID);
    }
    let mut options = ReadOptions::default();
    options.not_found.push("zonk".to_owned());
    let log = "f,key,value,start,end,error\ndel,k,,1,2,zonk\nset,k,1,3,4,\nget,k,,5,6,zonk\n";
    assert_eq!(check(entries(log, &options)), INVALID);
}

#[test]
fn a_violation_is_doubted_if_a_value_may_have_expired_or_is_an_error() {
    for (field, ops, named) in [
        ("ttl", ["set,1,5", "get,1,", "get,,"], "ignore=ttl"),
        ("expire_ms", ["set,1,5", "get,1,", "get,,"], "ignore=expire_ms"),
        ("node", ["set,1,a", "get,1,a", "get,TIMEOUT,a"], "value=TIMEOUT"),
    ] {
        let (_, gap) = rows(field, &ops);
        assert!(gap.is_some_and(|gap| gap.to_string().contains(named)), "{ops:?}");
    }
    assert_eq!(rows("ttl", &["set,1,0", "get,1,", "get,,"]), INVALID);
    assert_eq!(rows("node", &["set,timeout,a", "set,1,a", "get,timeout,a"]), INVALID);
}

#[test]
fn the_expected_value_never_stands_in_for_a_result_of_null() {
    let mut options = ReadOptions::default();
    options.fields.push("value=got".parse().expect("a field"));
    let log = "f,key,value,got,start,end\nset,k,1,,1,2\nget,k,1,1,3,4\nget,k,1,,5,6\n";
    assert_eq!(check(entries(log, &options)), INVALID);
    let only_for_cas =
        "f,key,value,got,start,end\nset,k,1,,1,2\ncas,k,\"[1,2]\",true,3,4\nget,k,2,,5,6\n";
    assert_eq!(check(entries(only_for_cas, &options)), VALID);
}

#[test]
fn a_read_that_its_script_disowns_keeps_a_history_from_passing() {
    for (field, [yes, no]) in
        [("found", ["true", "false"]), ("is_match", ["1", "0"]), ("stale", ["false", "true"])]
    {
        let with = |last: &str| {
            rows(field, &["set,1,", &format!("get,1,{yes}"), "set,2,", &format!("get,2,{last}")])
        };
        assert_eq!(with(yes), VALID, "{field}");
        assert!(with(no).1.is_some_and(|gap| gap.to_string().contains(field)), "{field}");
    }
}

#[test]
fn an_error_is_suspect_without_times_too() {
    let log = "process,type,f,value,error\n0,invoke,read,,\n0,ok,read,,\n0,invoke,write,1,\n0,ok,write,1,\n\
               0,invoke,read,,\n0,ok,read,1,\n0,invoke,read,,\n0,fail,read,,";
    assert_eq!(checked(log), VALID);
    assert_eq!(
        checked(&format!("{log}zonk\n")).1,
        Some(Gap::UnclearError { line: 9, error: "zonk".into() })
    );
}

#[test]
fn a_failed_write_whose_value_is_read_accuses_only_if_the_store_refused_it() {
    let log = |error: &str, found: u8, end: u8| {
        checked(&format!(
            "process,f,value,start,end,status,error\n0,set,1,1,2,ok,\n0,get,1,3,4,ok,\n0,set,2,5,6,ok,\n\
             0,set,3,7,{end},fail,{error}\n1,get,{found},10,11,ok,\n"
        ))
    };
    // The write fails before the read, or after it.
    for end in [8, 12] {
        for error in ["zonk", "EOF", "leader changed", "HTTP 500"] {
            let (_, gap) = log(error, 3, end);
            assert!(gap.is_some_and(|gap| gap.to_string().contains(error)), "{error}");
            assert_eq!(log(error, 2, end), VALID, "{error}");
            assert_eq!(log(error, 1, end), INVALID, "{error}");
        }
        for error in ["", "conflict", "READONLY replica"] {
            assert_eq!(log(error, 3, end), INVALID, "{error}");
        }
    }
}

#[test]
fn a_reply_that_is_taken_for_the_written_value_accuses_nobody() {
    let (_, gap) = rows("sent", &["set,OK,a", "get,a,", "set,OK,b", "get,b,"]);
    assert!(gap.is_some_and(|gap| gap.to_string().contains("--field argument=sent")));
    assert_eq!(rows("sent", &["set,1,a", "get,1,", "set,2,b", "get,b,"]), INVALID);
}

#[test]
fn an_error_that_acts_like_a_missing_key_is_suspect_whatever_its_words() {
    for error in ["key unavailable", "500 zonk", "no reply on connection 3"] {
        let failed = format!("get,,{error}");
        let log = |last: &[&str]| {
            rows("error", &[&["set,1,", "get,1,", &failed, &failed, &failed], last].concat())
        };
        assert!(matches!(log(&[]).1, Some(Gap::UnclearError { .. })), "{error}");
        assert!(matches!(log(&["set,2,", "get,2,"]).1, Some(Gap::UnclearError { .. })), "{error}");
        assert_eq!(log(&["get,1,"]), VALID, "{error}");
        assert_eq!(log(&[&format!("set,2,{error}")]), VALID, "{error}");
    }
}

/// Operations one after the other, whose reads return any earlier write. `fields` gives further fields for an index.
fn with_stale_reads(seed: u64, fields: impl Fn(u64) -> String) -> String {
    let rng = &mut Xoshiro256PlusPlus::seed_from_u64(seed);
    let (mut text, mut latest) = (String::new(), 0);
    for op in 0..rng.random_range(3..40) {
        let is_write = op == 0 || rng.random();
        latest += u64::from(is_write);
        let (function, value) =
            if is_write { ("write", latest) } else { ("read", rng.random_range(1..=latest)) };
        for (index, kind) in [(2 * op, "invoke"), (2 * op + 1, "ok")] {
            let value =
                if is_write || kind == "ok" { value.to_string() } else { "null".to_owned() };
            let call = format!(r#""process":{},"type":"{kind}","f":"{function}""#, op % 3);
            let more = fields(index);
            writeln!(text, r#"{{"index":{index},"time":{index},{call},"value":{value}{more}}}"#)
                .expect("memory takes it");
        }
    }
    text
}

#[test]
fn the_fields_that_a_real_run_records_change_no_answer() {
    let recorded = |index: u64| {
        let origin = if index == 0 { r#","origin":"2026-01-02T03:04:05.678901Z""# } else { "" };
        let version = if index % 2 == 1 { format!(r#","version":{index}"#) } else { String::new() };
        format!(r#","node":"n{}"{version}{origin}"#, index / 2 % 3)
    };
    let mut violations = 0;
    for seed in 0..300 {
        let plain = checked(&with_stale_reads(seed, |_| String::new()));
        assert_eq!(checked(&with_stale_reads(seed, recorded)), plain, "seed {seed}");
        violations += u32::from(plain == INVALID);
    }
    assert!(violations > 100, "{violations}");
}
