//! Classic anomalies in the notation of Jepsen: their names, the isolation levels that still hold, and the
//! explanations.

use expect_test::{Expect, expect};
use quorate_checker::{
    Budget, Decision, Finding, HistoryOptions, Isolation, KeyOrder, LoadedHistory, Reader,
};

use super::{check, verified};

/// Parses a history, given as process, type and operations in EDN.
fn recorded(lines: &[(u32, &str, &str)]) -> LoadedHistory {
    let line = |(process, kind, steps): &(u32, &str, &str)| {
        format!("{{:process {process}, :type :{kind}, :f :txn, :value {steps}}}\n")
    };
    let text: String = lines.iter().map(line).collect();
    let reader = Reader::new(text.as_bytes(), None).expect("it is EDN");
    LoadedHistory::read(reader, &HistoryOptions::default()).expect("it is well-formed")
}

/// Compares the anomaly, its explanation and the result for every isolation level.
fn assert_story(lines: &[(u32, &str, &str)], expected: &Expect) {
    let recorded = recorded(lines);
    let result = check(&recorded);
    verified(&recorded, &result);
    let mut out = String::new();
    if let Finding::Invalid { explanation, .. } = &result.finding {
        out += &format!("{}\n", explanation.title);
        for line in &explanation.story {
            out += &format!("  {line}\n");
        }
        out += &format!("\n{}\n", explanation.timeline);
    }
    for (level, decision) in recorded.isolation(Budget::GENEROUS) {
        let standing = match decision {
            Decision::Holds => "holds",
            Decision::Violated(_) => "violated",
            Decision::Undecided(why) => why,
        };
        out += &format!("{level}: {standing}\n");
    }
    expected.assert_eq(&out);
}

/// The name of the anomaly, and the strongest level that holds.
fn named(lines: &[(u32, &str, &str)]) -> (String, Option<Isolation>) {
    let recorded = recorded(lines);
    let result = check(&recorded);
    verified(&recorded, &result);
    let name = match &result.finding {
        Finding::Invalid { anomaly, .. } => anomaly.name().to_owned(),
        Finding::Valid { .. } => "valid".to_owned(),
        Finding::Unknown { .. } => "unknown".to_owned(),
    };
    let levels = recorded.isolation(Budget::GENEROUS);
    let holds = levels.iter().find(|(_, decision)| matches!(decision, Decision::Holds));
    (name, holds.map(|(level, _)| *level))
}

#[test]
fn write_skew() {
    assert_story(
        &[
            (0, "invoke", "[[:r :x nil] [:append :y 1]]"),
            (1, "invoke", "[[:r :y nil] [:append :x 1]]"),
            (0, "ok", "[[:r :x []] [:append :y 1]]"),
            (1, "ok", "[[:r :y []] [:append :x 1]]"),
            (2, "invoke", "[[:r :x nil] [:r :y nil]]"),
            (2, "ok", "[[:r :x [1]] [:r :y [1]]]"),
        ],
        &expect![[r#"
            G2-item: transactions missed each other's writes in a cycle
              Let T1 be process 0's read of [] in key :x, append of 1 to key :y, from event 1 to event 3,
              and T2 be process 1's read of [] in key :y, append of 1 to key :x, from event 2 to event 4.
              Then T2 came before T1: T2 did not find 1 in key :y.
              However, T1 came before T2: T1 did not find 1 in key :x. A contradiction.

            process 0  |- T1 -|
            process 1    |- T2 -|

            strict serializable: violated
            strong session serializable: violated
            serializable: violated
            repeatable read: violated
            strong snapshot isolation: holds
            strong session snapshot isolation: holds
            snapshot isolation: holds
            consistent view: holds
            causal: holds
            update atomic: holds
            read atomic: holds
            monotonic atomic view: holds
            cursor stability: holds
            strong session read committed: holds
            read committed: holds
            read uncommitted: holds
        "#]],
    );
}

#[test]
fn long_fork() {
    assert_story(
        &[
            (0, "invoke", "[[:append :x 1]]"),
            (1, "invoke", "[[:append :y 1]]"),
            (2, "invoke", "[[:r :x nil] [:r :y nil]]"),
            (3, "invoke", "[[:r :x nil] [:r :y nil]]"),
            (0, "ok", "[[:append :x 1]]"),
            (1, "ok", "[[:append :y 1]]"),
            (2, "ok", "[[:r :x [1]] [:r :y nil]]"),
            (3, "ok", "[[:r :x nil] [:r :y [1]]]"),
        ],
        &expect![[r#"
            long-fork: two transactions saw two writes in opposite orders
              Let T1 be process 0's append of 1 to key :x, from event 1 to event 5,
              and T2 be process 1's append of 1 to key :y, from event 2 to event 6,
              and T3 be process 2's read of [1] in key :x, read of [] in key :y, from event 3 to event 7,
              and T4 be process 3's read of [] in key :x, read of [1] in key :y, from event 4 to event 8.
              Then T2 came before T4: T4 found 1 in key :y, which T2 wrote.
              Then T4 came before T1: T4 did not find 1 in key :x.
              Then T1 came before T3: T3 found 1 in key :x, which T1 wrote.
              However, T3 came before T2: T3 did not find 1 in key :y. A contradiction.

            process 0  |- T1 --|
            process 1    |- T2 --|
            process 2      |- T3 --|
            process 3        |- T4 --|

            strict serializable: violated
            strong session serializable: violated
            serializable: violated
            repeatable read: violated
            strong snapshot isolation: violated
            strong session snapshot isolation: violated
            snapshot isolation: violated
            consistent view: holds
            causal: holds
            update atomic: holds
            read atomic: holds
            monotonic atomic view: holds
            cursor stability: holds
            strong session read committed: holds
            read committed: holds
            read uncommitted: holds
        "#]],
    );
}

#[test]
fn lost_update() {
    assert_story(
        &[
            (0, "invoke", "[[:r :x nil] [:append :x 1]]"),
            (1, "invoke", "[[:r :x nil] [:append :x 2]]"),
            (0, "ok", "[[:r :x []] [:append :x 1]]"),
            (1, "ok", "[[:r :x []] [:append :x 2]]"),
        ],
        &expect![[r#"
            lost-update: two transactions overwrote the same version
              Let T1 be process 0's read of [] in key :x, append of 1 to key :x, from event 1 to event 3,
              and T2 be process 1's read of [] in key :x, append of 2 to key :x, from event 2 to event 4.
              However, T1 and T2 found the same version of key :x and both overwrote it: neither can have come first.

            process 0  |- T1 -|
            process 1    |- T2 -|

            strict serializable: violated
            strong session serializable: violated
            serializable: violated
            repeatable read: violated
            strong snapshot isolation: violated
            strong session snapshot isolation: violated
            snapshot isolation: violated
            consistent view: violated
            causal: holds
            update atomic: violated
            read atomic: holds
            monotonic atomic view: holds
            cursor stability: violated
            strong session read committed: holds
            read committed: holds
            read uncommitted: holds
        "#]],
    );
}

#[test]
fn stale_read() {
    assert_story(
        &[
            (0, "invoke", "[[:w :x 1] [:w :y 1]]"),
            (0, "ok", "[[:w :x 1] [:w :y 1]]"),
            (1, "invoke", "[[:r :x nil]]"),
            (1, "ok", "[[:r :x nil]]"),
        ],
        &expect![[r#"
            G-single-realtime: a transaction saw some of the writes before it and missed others
              Let T1 be process 0's write of 1 to key :x, write of 1 to key :y, from event 1 to event 2,
              and T2 be process 1's read of null in key :x, from event 3 to event 4.
              Then T1 came before T2: T1 had completed before T2 was invoked.
              However, T2 came before T1: T2 did not find 1 in key :x. A contradiction.

            process 0  |- T1 -|
            process 1           |- T2 -|

            strict serializable: violated
            strong session serializable: holds
            serializable: holds
            repeatable read: holds
            strong snapshot isolation: violated
            strong session snapshot isolation: holds
            snapshot isolation: holds
            consistent view: holds
            causal: holds
            update atomic: holds
            read atomic: holds
            monotonic atomic view: holds
            cursor stability: holds
            strong session read committed: holds
            read committed: holds
            read uncommitted: holds
        "#]],
    );
}

#[test]
fn fractured_read() {
    assert_story(
        &[
            (0, "invoke", "[[:append :x 1] [:append :y 1]]"),
            (1, "invoke", "[[:r :x nil] [:r :y nil]]"),
            (0, "ok", "[[:append :x 1] [:append :y 1]]"),
            (1, "ok", "[[:r :x [1]] [:r :y []]]"),
        ],
        &expect![[r#"
            G-single: a transaction saw some of the writes before it and missed others
              Let T1 be process 0's append of 1 to key :x, append of 1 to key :y, from event 1 to event 3,
              and T2 be process 1's read of [1] in key :x, read of [] in key :y, from event 2 to event 4.
              Then T1 came before T2: T2 found 1 in key :x, which T1 wrote.
              However, T2 came before T1: T2 did not find 1 in key :y. A contradiction.

            process 0  |- T1 -|
            process 1    |- T2 -|

            strict serializable: violated
            strong session serializable: violated
            serializable: violated
            repeatable read: violated
            strong snapshot isolation: violated
            strong session snapshot isolation: violated
            snapshot isolation: violated
            consistent view: violated
            causal: violated
            update atomic: violated
            read atomic: violated
            monotonic atomic view: violated
            cursor stability: holds
            strong session read committed: holds
            read committed: holds
            read uncommitted: holds
        "#]],
    );
}

#[test]
fn a_read_of_an_unknown_write_is_strictly_serializable() {
    let lines = [
        (0, "invoke", "[[:append :x 1]]"),
        (0, "info", "[[:append :x 1]]"),
        (1, "invoke", "[[:r :x nil] [:append :x 2]]"),
        (1, "ok", "[[:r :x [1]] [:append :x 2]]"),
    ];
    assert_eq!(named(&lines), ("valid".to_owned(), Some(Isolation::StrictSerializable)));
}

#[test]
fn anomalies_have_the_names_of_adya() {
    let overwritten = [
        (0, "invoke", "[[:append :x 1] [:append :y 1]]"),
        (1, "invoke", "[[:append :x 2] [:append :y 2]]"),
        (0, "ok", "[[:append :x 1] [:append :y 1]]"),
        (1, "ok", "[[:append :x 2] [:append :y 2]]"),
        (0, "invoke", "[[:r :x nil] [:r :y nil]]"),
        (0, "ok", "[[:r :x [1 2]] [:r :y [2 1]]]"),
    ];
    assert_eq!(named(&overwritten), ("G0".to_owned(), None));
    let circular = [
        (0, "invoke", "[[:append :x 1] [:r :y nil]]"),
        (1, "invoke", "[[:append :y 1] [:r :x nil]]"),
        (0, "ok", "[[:append :x 1] [:r :y [1]]]"),
        (1, "ok", "[[:append :y 1] [:r :x [1]]]"),
    ];
    assert_eq!(named(&circular), ("G1c".to_owned(), Some(Isolation::ReadUncommitted)));
    let aborted = [
        (0, "invoke", "[[:append :x 1]]"),
        (0, "fail", "[[:append :x 1]]"),
        (1, "invoke", "[[:r :x nil]]"),
        (1, "ok", "[[:r :x [1]]]"),
    ];
    assert_eq!(named(&aborted), ("dirty-read".to_owned(), Some(Isolation::ReadUncommitted)));
    let intermediate = [
        (0, "invoke", "[[:append :x 1] [:append :x 2]]"),
        (1, "invoke", "[[:r :x nil]]"),
        (0, "ok", "[[:append :x 1] [:append :x 2]]"),
        (1, "ok", "[[:r :x [1]]]"),
    ];
    let expected = ("intermediate-read".to_owned(), Some(Isolation::ReadUncommitted));
    assert_eq!(named(&intermediate), expected);
    let sessions = [
        (0, "invoke", "[[:append :x 1]]"),
        (0, "ok", "[[:append :x 1]]"),
        (0, "invoke", "[[:r :x nil]]"),
        (0, "ok", "[[:r :x nil]]"),
    ];
    let expected = ("G-single-process".to_owned(), Some(Isolation::Serializable));
    assert_eq!(named(&sessions), expected);
}

#[test]
fn a_completed_read_without_a_result_found_nothing() {
    for write in ["append", "w"] {
        let (one, other) = (format!("[[:r 1] [:{write} 2 5]]"), format!("[[:r 2] [:{write} 1 6]]"));
        assert_eq!(named(&[(0, "ok", &one), (1, "ok", &other)]).0, "G2-item");
    }
}

#[test]
fn an_append_between_two_of_another_transaction_is_a_dirty_write() {
    let (outer, inner) = ("[[:append 0 7] [:append 0 9]]", "[[:append 0 8] [:r 0 [7 8 9]]]");
    assert_eq!(named(&[(0, "ok", outer), (1, "ok", inner)]), ("G0".to_owned(), None));
}

#[test]
fn an_exposed_version_order_must_be_complete_and_explain_the_reads() {
    let with = |field: &str| {
        let text = format!(
            "{{:type :ok, :value [[:w 0 5]], :at 20}}\n{{:type :ok, :value [[:r 0 5] [:w 0 6]] {field}}}\n"
        );
        let reading =
            HistoryOptions { version_order: Some("at".into()), ..HistoryOptions::default() };
        let reader = Reader::new(text.as_bytes(), None).expect("it is EDN");
        match LoadedHistory::read(reader, &reading).map(|recorded| check(&recorded).decision()) {
            Ok(Decision::Violated(explanation)) => explanation.story.join("\n"),
            Ok(other) => format!("{other:?}"),
            Err(error) => error.to_string(),
        }
    };
    expect![[r#"
        Holds
        Let T1 be process 0's write of 5 to key 0, as version 20, from event 1 to event 3,
        and T2 be process 1's read of 5 in key 0, write of 6 to key 0, as version 19, from event 2 to event 4.
        Then T1 came before T2: T2 found 5 in key 0, which T1 wrote.
        However, T2 came before T1: its 6 in key 0 was replaced by 5. A contradiction.
        line 2: field `at`: found 20 as in line 1, and both write key 0; expected a different number for each version of a key
        line 2: field `at`: found 1.5; expected an integer in the `ok` of every transaction that writes, for the version order
        line 2: field `at`: missing; expected an integer in the `ok` of every transaction that writes, for the version order"#]].assert_eq(&[":at 21", ":at 19", ":at 20", ":at 1.5", ""].map(with).join("\n"));
}

#[test]
fn a_transaction_with_incompatible_reads_does_not_overwrite_itself() {
    let text = "{:type :ok, :value [[:append 0 1] [:append 0 2]], :at 1}
                {:type :ok, :value [[:r 0 [1 2]] [:r 0 [2 1]] [:append 1 3]], :at 2}";
    let reading = HistoryOptions { version_order: Some("at".into()), ..HistoryOptions::default() };
    let reader = Reader::new(text.as_bytes(), None).expect("it is EDN");
    let recorded = LoadedHistory::read(reader, &reading).expect("it is well-formed");
    let weakest = recorded.isolation(Budget::GENEROUS).pop();
    assert!(matches!(weakest, Some((_, Decision::Holds))), "{weakest:?}");
}

/// The result at a level, or the error, for events in EDN without braces.
fn told(events: &[&str], level: Isolation, key_order: Option<KeyOrder>) -> String {
    let text = format!("{{{}}}", events.join("}\n{"));
    let reader = Reader::new(text.as_bytes(), None).expect("it is EDN");
    let recorded = match LoadedHistory::read(
        reader,
        &HistoryOptions { key_order, ..HistoryOptions::default() },
    ) {
        Ok(recorded) => recorded,
        Err(error) => return error.to_string(),
    };
    let levels = recorded.isolation(Budget::GENEROUS);
    match &levels.iter().find(|(other, _)| *other == level).expect("all are checked").1 {
        Decision::Violated(explanation) => {
            format!("{}\n{}", explanation.title, explanation.story.join("\n"))
        }
        Decision::Undecided(why) => {
            recorded.caveat.map_or((*why).to_owned(), |caveat| caveat.to_string())
        }
        Decision::Holds => "holds".to_owned(),
    }
}

#[test]
fn a_phantom_violates_serializability_but_not_repeatable_read() {
    let events = [
        ":type :ok, :value [[:rp [:mod 3 0] {}] [:insert :a 30]]",
        ":type :ok, :value [[:rp [:mod 3 0] {}] [:insert :b 42]]",
    ];
    assert_eq!(told(&events, Isolation::RepeatableRead, None), "holds");
    expect![[r#"
        G2: transactions missed each other's writes in predicate reads
        Let T1 be process 0's predicate read [:mod, 3, 0] without key :b (so it was null), write of 30 to key :a, from event 1 to event 3,
        and T2 be process 1's predicate read [:mod, 3, 0] without key :a (so it was null), write of 42 to key :b, from event 2 to event 4.
        Then T2 came before T1: T2 did not find 30 in key :a.
        However, T1 came before T2: T1 did not find 42 in key :b. A contradiction."#]].assert_eq(&told(&events, Isolation::Serializable, None));
}

#[test]
fn predicate_reads_that_cannot_be_judged_say_why() {
    let last = [
        ":value [[:rp :true {}]]",
        ":value [[:rp [:mod 0 0] {}]]",
        ":value [[:rp [:= 2] {:a 1}]]",
        ":value [[:rp :true nil]]",
        ":value [[:rp [:= 1] {}]]",
        ":f :init, :value {:a 0}",
    ];
    let told = last.map(|last| {
        let last = format!(":type :ok, {last}");
        told(
            &[":type :ok, :value [[:w :a 1]]", ":type :ok, :value [[:w :a 2]]", &last],
            Isolation::Serializable,
            None,
        )
    });
    expect![[r#"
        holds
        line 3: field `value`: found [:mod, 0, 0]; expected a predicate: true, ["=", value] or ["mod", positive divisor, remainder]
        line 3: field `value`: a read of [:=, 2] returned 1 for key :a; expected only values that match the predicate
        line 3: field `value`: found null; expected a map from key to value
        predicate reads do not show which version of key :a they observed: change each key only once
        line 3: field `f`: `init` is not the first operation; expected one `init` that succeeds before all transactions"#]].assert_eq(&told.join("\n"));
}

#[test]
fn a_key_order_applies_at_every_level() {
    let events = [
        ":process 0, :type :ok, :value [[:w :a 5]]",
        ":process 1, :type :ok, :value [[:r :a 5] [:w :a 6]]",
        ":process 2, :type :ok, :value [[:r :a 6]]",
        ":process 2, :type :ok, :value [[:r :a 5]]",
    ];
    assert_eq!(told(&events, Isolation::Serializable, None), "holds");
    expect![[r#"
        G1c: transactions read or overwrote each other's writes in a cycle
        Let T1 be process 0's write of 5 to key :a, from event 1 to event 4,
        and T2 be process 1's read of 5 in key :a, write of 6 to key :a, from event 2 to event 5,
        and T3 be process 2's read of 6 in key :a, from event 3 to event 6,
        and T4 be process 2's read of 5 in key :a, from event 7 to event 8.
        By --key-order, T2 wrote key :a before T1: T3 read 6, T4 read 5, and T3 came before T4 in the same process.
        Then T1 came before T2: T2 found 5 in key :a, which T1 wrote.
        However, T2 came before T1: its 6 in key :a was replaced by 5. A contradiction."#]].assert_eq(&told(&events, Isolation::ReadCommitted, Some(KeyOrder::Sequential)));
}

#[test]
fn overlapping_transactions_of_a_process_can_only_show_violations() {
    let mut events = [
        ":process 7, :type :invoke, :value [[:r :a nil] [:w :b 1]]",
        ":process 7, :type :invoke, :value [[:r :b nil] [:w :a 1]]",
        ":process 7, :type :ok, :value [[:r :a nil] [:w :b 1]]",
        ":process 7, :type :ok, :value [[:r :b nil] [:w :a 1]]",
    ];
    assert!(told(&events, Isolation::Serializable, None).starts_with("G2-item"));
    expect!["process 7 has several open transactions in line 2, so its order is unknown"]
        .assert_eq(&told(&events, Isolation::SnapshotIsolation, None));
    events[1] = events[0];
    expect!["line 3: field `process`: cannot tell which of the open transactions of process 7 this completes; expected one open operation per process"].assert_eq(&told(&events, Isolation::SnapshotIsolation, None));
}

#[test]
fn an_invocation_that_was_recorded_late_counts_at_its_time() {
    for outcome in ["fail", "ok", "info"] {
        let events = [
            ":process 0, :type :invoke, :time 10000000, :value [[:w :a 1]]",
            ":process 0, :type :ok, :time 50000000, :value [[:w :a 1]]",
            ":process 1, :type :invoke, :time 20000000, :value [[:r :a nil]]",
            &format!(":process 1, :type :{outcome}, :time 60000000, :value [[:r :a nil]]"),
        ];
        let told = told(&events, Isolation::StrictSerializable, None);
        let on_time = [events[0], events[2], events[1], events[3]];
        assert_eq!(told, self::told(&on_time, Isolation::StrictSerializable, None));
    }
}
