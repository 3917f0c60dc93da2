//! Valid and invalid histories of Jepsen's workloads, with the explanations of the latter.

use expect_test::expect;
use quorate_checker::Object;

use super::stories::{invalid, recorded, valid};

#[test]
fn a_log_that_loses_or_changes_a_record() {
    let polled = |records: &str| {
        format!(
            r#"0 invoke send [["send","k",7]]
               0 ok send [["send","k",[0,7]]]
               0 invoke send [["send","k",8]]
               0 ok send [["send","k",[1,8]]]
               1 invoke poll [["poll"]]
               1 ok poll [["poll",{{"k":{records}}}]]"#
        )
    };
    valid(Object::Log, &polled("[[0,7],[1,8]]"));
    invalid(
        Object::Log,
        &polled("[[1,8]]"),
        &expect![[r#"
            lost-write on key "k": an acknowledged write disappeared without being overwritten
              Let A be process 0's send of 7, which got offset 0, from event 1 to event 2,
              and B be process 1's poll of 8 at offset 1, from event 5 to event 6.
              7 was acknowledged at offset 0, and B polled a later record; but no client ever polled 7.

            process 0  |- A send of 7, which got offset 0 -|
            process 1                                        |- B poll of 8 at offset 1 -|
        "#]],
    );
    invalid(
        Object::Log,
        &polled("[[0,7],[1,9]]"),
        &expect![[r#"
            unwritten-value on key "k": a read returned a value that was never written
              Let A be process 1's poll of 7 at offset 0 to 9 at offset 1, from event 5 to event 6.
              A shows 9 at offset 1, but no client ever sent it to this log.

            process 1  |- A poll of 7 at offset 0 to 9 at offset 1 -|
        "#]],
    );
    invalid(
        Object::Log,
        &polled("[[1,8],[0,7]]"),
        &expect![[r#"
            nonmonotonic-poll on key "k": a process's polls went backwards
              Let A be process 1's poll of 8 at offset 1 to 7 at offset 0, from event 5 to event 6.
              The process polled 7 at offset 0, but had already polled that offset or a later one.

            process 1  |- A poll of 8 at offset 1 to 7 at offset 0 -|
        "#]],
    );
    invalid(
        Object::Log,
        &polled("[[0,7],[1,7]]"),
        &expect![[r#"
            inconsistent-offsets on key "k": two records have the same offset
              Let A be process 0's send of 8, which got offset 1, from event 3 to event 4,
              and B be process 1's poll of 7 at offset 0 to 7 at offset 1, from event 5 to event 6.
              B shows 7 at offset 1, where A shows another record.

            process 0  |- A send of 8, which got offset 1 -|
            process 1                                        |- B poll of 7 at offset 0 to 7 at offset 1 -|
        "#]],
    );
    let again = r#"2 invoke poll [["poll"]]
                   2 ok poll [["poll",{"k":[[0,7]]}]]
                   2 invoke poll [["poll"]]
                   2 ok poll [["poll",{"k":[[2,9]]}]]"#;
    let sent = r#"0 invoke send [["send","k",9]]
                  0 ok send [["send","k",[2,9]]]"#;
    let skipped = [&polled("[[0,7],[1,8]]"), sent, again].join("\n");
    invalid(
        Object::Log,
        &skipped,
        &expect![[r#"
            poll-skip on key "k": a process's polls skipped a record
              Let A be process 0's send of 8, which got offset 1, from event 3 to event 4,
              and B be process 2's poll of 7 at offset 0, from event 9 to event 10,
              and C be process 2's poll of 9 at offset 2, from event 11 to event 12.
              8 is at offset 1, as A shows, but C skipped it: its process had not polled that far before.

            process 0  |- A send of 8, which got offset 1 -|
            process 2                                        |- B poll of 7 at offset 0 -| |- C poll of 9 at offset 2 -|
        "#]],
    );
}

#[test]
fn a_log_whose_last_record_is_gone() {
    let read_again = |last: &str| {
        format!(
            r#"0 invoke send 7
               0 ok send 7,"version":0
               1 invoke send 8
               1 ok send 8,"version":1
               "nemesis" info settled null
               0 invoke poll 0
               0 ok poll 7,"version":0
               0 invoke poll 1
               0 ok poll {last}
               0 invoke poll 2
               0 ok poll null"#
        )
    };
    valid(Object::Log, &read_again(r#"8,"version":1"#));
    invalid(
        Object::Log,
        &read_again("null"),
        &expect![[r#"
            lost-write: an acknowledged write disappeared without being overwritten
              Let A be process 1's send of 8, which got offset 1, from event 3 to event 4,
              and B be process 0's poll at offset 1, which found the end, from event 8 to event 9.
              8 was in the log at offset 1, as A shows. After all faults, B's process read the whole log, but no client found 8 again.

            process 1  |- A send of 8, which got offset 1 -|
            process 0                                        |- B poll at offset 1, which found the end -|
        "#]],
    );
}

#[test]
fn a_bank_that_loses_money() {
    let read = |last: &str| {
        format!(
            r#"0 invoke transfer {{"from":1,"to":0,"amount":5}}
               1 invoke read null
               1 ok read {{"0":25,"1":10}}
               0 ok transfer {{"from":1,"to":0,"amount":5}}
               1 invoke read null
               1 ok read {last}"#
        )
    };
    valid(Object::Bank, &read(r#"{"0":30,"1":5}"#));
    valid(Object::Bank, &read("[30,5]"));
    invalid(
        Object::Bank,
        &read(r#"{"0":25,"1":5}"#),
        &expect![[r#"
            wrong-total: the balances of a read do not add up to the total
              Let A be process 1's read of {"0": 25, "1": 5}, from event 5 to event 6.
              However, the accounts must add up to 35, but add up to 30. A contradiction.

            process 1  |- A read of {"0": 25, "1": 5} -|
        "#]],
    );
    invalid(
        Object::Bank,
        &read(r#"{"0":36,"1":-1}"#),
        &expect![[r#"
            negative-value: an account had a negative balance
              Let A be process 1's read of {"0": 36, "1": -1}, from event 5 to event 6.
              However, account "1" must not have a negative balance. A contradiction.

            process 1  |- A read of {"0": 36, "1": -1} -|
        "#]],
    );
    invalid(
        Object::Bank,
        &read(r#"{"0":35}"#),
        &expect![[r#"
            nil-balance: an account had no balance
              Let A be process 1's read of {"0": 35, "1": null}, from event 5 to event 6.
              However, account "1" must have a balance. A contradiction.

            process 1  |- A read of {"0": 35, "1": null} -|
        "#]],
    );
}

#[test]
fn an_identifier_that_is_generated_twice() {
    let generated = |last: &str| {
        format!(
            "0 invoke generate null\n1 invoke generate null\n0 ok generate 3\n1 ok generate 4\n\
             0 invoke generate null\n0 ok generate {last}"
        )
    };
    valid(Object::UniqueIds, &generated("5"));
    invalid(
        Object::UniqueIds,
        &generated("4"),
        &expect![[r#"
            duplicate-id: an identifier was generated twice
              Consider only 4, and leave all other elements out of the results.
              Let A be process 1's generate of 4, from event 2 to event 4,
              and B be process 0's generate of 4, from event 5 to event 6.
              Every attempt to order them fails:
                after A: B is due, but 4 was generated before;
              So no order explains these results. A contradiction.

            process 1  |- A generate of 4 -|
            process 0                        |- B generate of 4 -|
        "#]],
    );
}

/// A history of operations that succeed one after the other, each given as function, argument and result.
fn in_turn(ops: &[(&str, &str, &str)]) -> String {
    let events = ops
        .iter()
        .map(|(f, argument, result)| format!("0 invoke {f} {argument}\n0 ok {f} {result}"));
    events.collect::<Vec<_>>().join("\n")
}

#[test]
fn a_write_with_an_old_fencing_token() {
    let written = |first, then| {
        let acquired = [("acquire", "null", "4"), ("acquire", "null", r#"{"fence":6}"#)];
        in_turn(&[acquired, [("write", first, first), ("write", then, then)]].concat())
    };
    valid(Object::Lease, &written("4", "6"));
    invalid(
        Object::Lease,
        &written("6", "4"),
        &expect![[r#"
        contradiction: no order of these operations explains what they returned
          Let A be process 0's acquire of token 4, from event 1 to event 2,
          and B be process 0's acquire of token 6, from event 3 to event 4,
          and C be process 0's write with token 6, from event 5 to event 6,
          and D be process 0's write with token 4, from event 7 to event 8.
          Every attempt to order them fails:
            after A, B, C: D is due, but token 6 was already accepted;
          So no order explains these results. A contradiction.

        process 0  |- A acquire of token 4 -| |- B acquire of token 6 -| |- C write with token 6 -| |- D write with token 4 -|
    "#]],
    );
    assert!(recorded(Object::Lease, &in_turn(&[("acquire", "null", "4")])).caveat.is_some());
}

#[test]
fn a_key_that_decreases() {
    let inc = ("inc", r#""a""#, r#"{"a":1}"#);
    let read = |found| in_turn(&[inc, ("read", "null", found)]);
    valid(Object::Monotonic, &read(r#"{"a":1,"b":null}"#));
    invalid(
        Object::Monotonic,
        &read(r#"{"a":null,"b":2}"#),
        &expect![[r#"
            contradiction: no order of these operations explains what they returned
              Consider only {"a": null} and {"a": 1}, and leave all other elements out of the results.
              Let A be process 0's inc to {"a": 1}, from event 1 to event 2,
              and B be process 0's read of {"a": null}, from event 3 to event 4.
              Every attempt to order them fails:
                after A: B is due, but "a" is already 1;
              So no order explains these results. A contradiction.

            process 0  |- A inc to {"a": 1} -| |- B read of {"a": null} -|
        "#]],
    );
    let is_tested = |found| recorded(Object::Monotonic, &read(found)).caveat.is_none();
    assert_eq!([r#"{"a":1}"#, r#"{"b":1}"#].map(is_tested), [true, false]);
}

#[test]
fn two_inserts_that_miss_each_other() {
    let both =
        |other| in_turn(&[("insert", "[3,[8,null]]", "[3,[8,null]]"), ("insert", other, other)]);
    invalid(
        Object::AdyaG2,
        &both("[3,[null,9]]"),
        &expect![[r#"
        G2 on key 3: transactions missed each other's writes in predicate reads
          Let A be process 0's insert, from event 1 to event 2,
          and B be process 0's insert, from event 3 to event 4.
          Every attempt to order them fails:
            after A: B is due, but a row already matches its predicate;
          So no order explains these results. A contradiction.

        process 0  |- A insert -| |- B insert -|
    "#]],
    );
    let on_two_keys = both("[4,[null,9]]");
    valid(Object::AdyaG2, &on_two_keys);
    assert!(recorded(Object::AdyaG2, &on_two_keys).caveat.is_some());
}

#[test]
fn a_write_that_is_visible_without_an_earlier_one() {
    let read = |found| {
        let writes = in_turn(&[("write", "5", "5"), ("write", "6", "6")]);
        format!("1 invoke read null\n{writes}\n1 ok read {found}")
    };
    valid(Object::Set, &read("[5]"));
    invalid(
        Object::Set,
        &read("[6]"),
        &expect![[r#"
        contradiction: no order of these operations explains what they returned
          Let A be process 1's read of {6}, from event 1 to event 6,
          and B be process 0's add of 5, from event 2 to event 3,
          and C be process 0's add of 6, from event 4 to event 5.
          Every attempt to order them fails:
            after B, C: A is due, but the set is {5, 6};
          So no order explains these results. A contradiction.

        process 1  |- A read of {6} -------------------|
        process 0    |- B add of 5 -| |- C add of 6 -|
    "#]],
    );
}

#[test]
fn lost_stale_and_unread_elements_are_counted() {
    let (add, read) = (|element| ("add", element, element), |found| ("read", "null", found));
    let ops = [add("1"), add("2"), add("3"), add("4"), read("[1,2]"), read("[1,3]"), add("5")];
    let notes = recorded(Object::Set, &in_turn(&ops)).notes;
    assert_eq!(notes, ["elements: 5 added, 2 lost, 1 stale, 1 never read"]);
}
