//! The tests' own rule for another attempt: only a missed anomaly gets one.

use std::panic::catch_unwind;

use super::attempts::{or_miss, until_shown};
use super::shell::Called;

fn called(code: i32, out: &str) -> Called {
    Called { code: Some(code), out: out.to_owned(), err: String::new() }
}

#[test]
fn an_anomaly_has_three_attempts() {
    let shown_in = |wanted: u32| {
        let mut count = 0;
        until_shown(|| {
            count += 1;
            or_miss(count == wanted, count).map(|()| count)
        })
    };
    assert_eq!([1, 3].map(shown_in), [1, 3]);
    assert!(catch_unwind(|| shown_in(4)).is_err());
}

#[test]
fn only_a_harmless_run_is_a_miss() {
    for (code, out, wanted) in [
        (1, "✗ Expected, but not observed: stale read", 0),
        (1, "✗ Not linearizable: lost write.", 0),
        (2, "? Inconclusive: no read succeeded", 0),
        (0, "✓ Linearizable", 1),
        (0, r#"{"headline": {"mark": "holds", "text": "Linearizable"}}"#, 1),
    ] {
        assert!(called(code, out).shows(wanted).is_err(), "{out}");
        assert!(called(code, out).shows(code).is_ok(), "{out}");
    }
    for (code, out) in [
        (1, "✗ BUG: regularity is guaranteed but was violated: stale read"),
        (2, "? Inconclusive: no valid response from n1 within 60s after the\n  last fault"),
        (2, "? Inconclusive: 1 of 5 registers could not be read at the end"),
        (1, r#"{"headline": {"mark": "violated", "text": "BUG: regularity is guaranteed"}}"#),
        (1, "✗ Did not recover: n1"),
        (254, ""),
    ] {
        assert!(catch_unwind(|| called(code, out).shows(0)).is_err(), "{out}");
    }
}
