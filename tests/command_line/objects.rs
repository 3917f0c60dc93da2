//! `quorate check` of objects other than registers.

use expect_test::{Expect, expect};

use super::Shell;

/// Builds a history from events of the form "process type function value".
fn events(lines: &[&str]) -> String {
    let event = |line: &&str| {
        let words: Vec<&str> = line.splitn(4, ' ').collect();
        format!(
            "{{\"process\":{},\"type\":\"{}\",\"f\":\"{}\",\"value\":{}}}\n",
            words[0], words[1], words[2], words[3]
        )
    };
    lines.iter().map(event).collect()
}

#[test]
fn the_model_is_inferred_from_the_functions_or_requested() {
    let shell = Shell::new();
    let model = |lines: &[&str]| {
        shell.write("history.jsonl", events(lines));
        shell.quorate("check history.jsonl --json").json()[0]["model"].clone()
    };
    assert_eq!(model(&["0 invoke read null", "1 invoke write 1"]), "register");
    assert_eq!(model(&["0 invoke read null", "1 invoke add 1", "0 ok read []"]), "set");
    assert_eq!(model(&["0 invoke read null", "1 invoke add 1", "0 ok read 0"]), "counter");
    assert_eq!(model(&["0 invoke add 1", "1 invoke contains 1"]), "set");
    assert_eq!(model(&["0 invoke increment null"]), "counter");
    assert_eq!(model(&["0 invoke append 1"]), "append-only-list");
    assert_eq!(model(&["0 invoke append \"a\"", "1 invoke read null"]), "append-only-list");
    assert_eq!(model(&["0 invoke append \"a\"", "1 invoke get null"]), "kv");
    assert_eq!(model(&["0 invoke append \"a\""]), "kv");
    assert_eq!(model(&["0 invoke enqueue 1", "1 invoke drain null"]), "total-queue");
    assert_eq!(model(&["0 invoke push 1", "1 invoke pop null"]), "stack");
    assert_eq!(model(&["0 invoke insert 1", "1 invoke poll null"]), "priority-queue");
    assert_eq!(model(&["0 invoke read null", "1 invoke transfer {}"]), "bank");
    assert_eq!(model(&["0 invoke poll [[\"poll\"]]"]), "log");
    assert_eq!(model(&["0 invoke txn [[\"send\",1,2]]"]), "log");
    assert_eq!(model(&["0 invoke generate null"]), "unique-ids");
    assert_eq!(model(&["0 invoke broadcast 1"]), "set");
    let error = |lines: &[&str], expected: &Expect| {
        shell.write("history.jsonl", events(lines));
        expected.assert_eq(&shell.quorate("check history.jsonl").ends(254).err);
    };
    error(
        &["0 invoke add 1", "0 ok add 1"],
        &expect![[r#"
            quorate: history.jsonl: line 1: field `f`: the functions match set and counter; expected --model set or --model counter
        "#]],
    );
    error(
        &["0 invoke enqueue 1", "0 ok enqueue 1"],
        &expect![[r#"
            quorate: history.jsonl: line 1: field `f`: the functions match queue and unordered-queue and total-queue; expected --model queue or --model unordered-queue or --model total-queue
        "#]],
    );
    error(
        &["0 invoke add 1", "0 ok add 1", "0 invoke write 1"],
        &expect![[r#"
            quorate: history.jsonl: line 3: field `f`: unknown function `write`; expected a function of a known model: add, broadcast, remove, contains, read, increment, decrement, add-and-get, get-and-add; or --model-command
        "#]],
    );
}

#[test]
fn queues_are_ordered_or_unordered_by_model() {
    let shell = Shell::new();
    let enqueued = ["0 invoke enqueue 1", "0 ok enqueue 1", "0 invoke enqueue 2", "0 ok enqueue 2"];
    let dequeued = ["1 invoke dequeue null", "1 ok dequeue 2"];
    shell.write("queue.jsonl", events(&[&enqueued[..], &dequeued[..]].concat()));
    shell.quorate("check --model unordered-queue queue.jsonl").ends(0);
    let called = shell.quorate("check --model queue queue.jsonl --certificate proof.json").ends(1);
    expect![[r#"
        ✗ Not linearizable: contradiction

        queue.jsonl: invalid (3 operations on 1 key in 6 events, jsonl)

        contradiction: no order of these operations explains what they returned
          process 0  |- A enqueue of 1 -| |- B enqueue of 2 -|
          process 1                                            |- C dequeue of 2 -|

          Let A be process 0's enqueue of 1, from event 1 to event 2,
          and B be process 0's enqueue of 2, from event 3 to event 4,
          and C be process 1's dequeue of 2, from event 5 to event 6.
          Every attempt to order them fails:
            after A, B: C is due, but the first in the queue is 1;
          So no order explains these results. A contradiction.

        method       1 key checked by intervals, since each value was added once
        tested       3 operations succeeded, 0 failed, and 0 ended without an outcome.

        next         This draws the violation:
                     quorate report --model queue queue.jsonl --open
    "#]]
    .assert_eq(&called.out);
    shell.quorate("verify queue.jsonl proof.json").ends(0);
    // Without the overtaken element, the counterexample proves nothing.
    let mut proof = shell.json("proof.json");
    proof["keys"][0]["proof"]["elements"] = serde_json::json!([2]);
    shell.write("proof.json", proof.to_string());
    let rejected = shell.quorate("verify queue.jsonl proof.json").ends(1);
    expect![[r#"
        ✗ Rejected: key null: operation 0 has no effect and no result

        read with    --model queue
    "#]]
    .assert_eq(&rejected.out);
}

/// Asserts that a history is rejected with this message.
fn refused(model: &str, lines: &[&str], expected: &Expect) {
    let shell = Shell::new();
    shell.write("history", events(lines));
    let called = shell.quorate(&format!("check --model {model} history")).ends(254);
    expected.assert_eq(&called.err);
}

#[test]
fn invalid_operations_on_sets_and_counters_are_explained() {
    refused(
        "set",
        &["0 invoke add null", "0 ok add null"],
        &expect![[r#"
            quorate: history: line 1: field `value`: found null; expected an element other than null
        "#]],
    );
    refused(
        "set",
        &["0 invoke read null", "0 ok read 7"],
        &expect![[r#"
        quorate: history: line 2: field `value`: found an integer, 7; expected a list of all elements, such as [1, 2, 3]
    "#]],
    );
    refused(
        "set",
        &["0 invoke contains 1", "0 ok contains 1"],
        &expect![[r#"
        quorate: history: line 2: field `value`: found an integer, 1; expected true or false
    "#]],
    );
    refused(
        "set",
        &["0 invoke pop null", "0 ok pop 1"],
        &expect![[r#"
            quorate: history: line 1: field `f`: unknown function `pop`; expected add, broadcast, remove, contains or read; pop requires --model stack
        "#]],
    );
    refused(
        "set --initial 1",
        &["0 invoke read null", "0 ok read [1]"],
        &expect![[r#"
            quorate: history: the initial value 1 is an integer; expected none: model set always starts in the same state
        "#]],
    );
    refused(
        "counter",
        &["0 invoke add null", "0 ok add null"],
        &expect![[r#"
        quorate: history: line 1: field `value`: found null; expected a 64-bit integer
    "#]],
    );
    refused(
        "counter",
        &["0 invoke add 1", "0 ok add 7"],
        &expect![[r#"
        quorate: history: line 2: field `value`: found an integer, 7; expected 1 as invoked, or null; if it is the new count, the function is add-and-get
    "#]],
    );
    refused(
        "counter",
        &["0 invoke read null", "0 ok read \"7\""],
        &expect![[r#"
        quorate: history: line 2: field `value`: found a string, "7"; expected a 64-bit integer
    "#]],
    );
    refused(
        "counter --initial []",
        &["0 invoke read null", "0 ok read 1"],
        &expect![[r#"
        quorate: history: the initial value [] is a list; expected a 64-bit integer
    "#]],
    );
}

#[test]
fn invalid_operations_on_queues_lists_and_versions_are_explained() {
    refused(
        "queue",
        &["0 invoke enqueue null", "0 ok enqueue null"],
        &expect![[r#"
            quorate: history: line 1: field `value`: found null; expected an element other than null
        "#]],
    );
    refused(
        "queue",
        &["0 invoke dequeue null", "0 ok dequeue 1e20"],
        &expect![[r#"
            quorate: history: line 2: field `value`: found a number that is not a 64-bit integer, 100000000000000000000; expected exact numbers: 64-bit integers, or larger ones as strings
        "#]],
    );
    refused(
        "queue",
        &["0 invoke drain null", "0 ok drain [1]"],
        &expect![[r#"
            quorate: history: line 1: field `f`: unknown function `drain`; expected enqueue or dequeue; drain requires --model total-queue
        "#]],
    );
    refused(
        "priority-queue",
        &["0 invoke insert \"a\"", "0 ok insert \"a\""],
        &expect![[r#"
            quorate: history: line 1: field `value`: found a string, "a"; expected a 64-bit integer, the least of which is next
        "#]],
    );
    refused(
        "append-only-list",
        &["0 invoke read null", "0 ok read null"],
        &expect![[r#"
        quorate: history: line 2: field `value`: found null; expected a list of all elements, such as [1, 2, 3]
    "#]],
    );
    refused(
        "versioned-register",
        &["0 invoke write 1", "0 ok write 1"],
        &expect![[r#"
        quorate: history: line 1: field `value`: found an integer, 1; expected [expected version, or null, value], such as [null, "a"]
    "#]],
    );
    refused(
        "versioned-register",
        &["0 invoke read null", "0 ok read [null, 1]"],
        &expect![[r#"
        quorate: history: line 2: field `value`: found a list, [null, 1]; expected [version, value], such as [3, "a"]
    "#]],
    );
    refused(
        "revisioned-register",
        &["0 invoke write 1", "0 ok write 1"],
        &expect![[r#"
            quorate: history: line 2: field `value`: found an integer, 1; expected a separate field `version`, or [version, value], such as [3, "a"]
        "#]],
    );
    refused(
        "versioned-register",
        &["0 invoke write [null, 1]", "0 ok write [1, 2]"],
        &expect![[r#"
            quorate: history: line 2: field `value`: found a list, [1, 2]; expected [version, 1], as invoked
        "#]],
    );
}

#[test]
fn total_queues_must_not_lose_or_invent_elements() {
    let shell = Shell::new();
    let put = ["0 invoke enqueue 1", "0 ok enqueue 1", "0 invoke enqueue 2", "0 ok enqueue 2"];
    let taken =
        ["1 invoke dequeue null", "1 ok dequeue 2", "2 invoke dequeue null", "2 ok dequeue 2"];
    let empty = ["1 invoke dequeue null", "1 ok dequeue null"];
    let check = |parts: &[&[&str]], exit| {
        shell.write("queue.jsonl", events(&parts.concat()));
        let checked = "check --model total-queue queue.jsonl --certificate proof.json";
        let out = shell.quorate(checked).ends(exit).out;
        // Valid and invalid verdicts have a certificate.
        shell.quorate("verify queue.jsonl proof.json").ends(if exit == 2 { 2 } else { 0 });
        out
    };
    expect![[r#"
        ✗ Lost or unexpected elements: lost-element

        queue.jsonl: invalid (5 operations on 1 key in 10 events, jsonl)

        lost-element: acknowledged values were never dequeued, though the queue was
        emptied
          process 0  |- enqueue of 1 -|
          process 1                     |- dequeue of nothing -|

          Acknowledged: process 0's enqueue of 1, from event 1 to event 2.
          No dequeue returned it, and finally process 1's dequeue of nothing, from event
            9 to event 10 found the queue empty.

        method       1 key checked by counting, since only lost and unwritten values
                     matter
        tested       5 operations succeeded, 0 failed, and 0 ended without an outcome.

        next         This draws the violation:
                     quorate report --model total-queue queue.jsonl --open
    "#]]
    .assert_eq(&check(&[&put, &taken, &empty], 1));
    expect![[r#"
        ? Inconclusive: not everything was read in the end

        queue.jsonl: unknown (4 operations on 1 key in 8 events, jsonl)

        unknown: 1 value never came out, but the queue was not emptied afterwards, so it
        may still be in it. The first is from process 0's enqueue of 1, from event 1 to
        event 2. What helps: dequeues until the queue is empty.

        method       1 key checked by counting, since only lost and unwritten values
                     matter
        tested       4 operations succeeded, 0 failed, and 0 ended without an outcome.
    "#]]
    .assert_eq(&check(&[&put, &taken], 2));
    // A dequeue with an unknown outcome may have removed the missing element.
    let doubtful = ["3 invoke dequeue null", "3 info dequeue null"];
    let excused = check(&[&put, &taken, &doubtful, &empty], 2);
    let count = "unknown: 1 value never came out, although the queue was emptied.";
    assert!(excused.starts_with("? Inconclusive") && excused.contains(count), "{excused}");
    let rest = ["1 invoke dequeue null", "1 ok dequeue 1"];
    let delivered = check(&[&put, &taken, &doubtful, &rest, &empty], 0);
    assert!(delivered.starts_with("✓ No lost or unexpected elements"), "{delivered}");
    let phantom = ["1 invoke dequeue null", "1 ok dequeue 7"];
    expect![[r#"
        ✗ Lost or unexpected elements: unwritten-value

        queue.jsonl: invalid (3 operations on 1 key in 6 events, jsonl)

        unwritten-value: a value was dequeued that was never enqueued
          process 1  |- dequeue of 7 -|

          Let A be process 1's dequeue of 7, from event 5 to event 6.
          No client ever enqueued 7, or its enqueue definitely failed.

        method       1 key checked by counting, since only lost and unwritten values
                     matter
        tested       3 operations succeeded, 0 failed, and 0 ended without an outcome.

        next         This draws the violation:
                     quorate report --model total-queue queue.jsonl --open
    "#]]
    .assert_eq(&check(&[&put, &phantom], 1));
    let unused = ["0 invoke enqueue 1", "0 fail enqueue 1", "0 invoke drain null", "0 ok drain []"];
    let unused = check(&[&unused], 2);
    assert!(unused.starts_with("? Inconclusive: nothing was read after"), "{unused}");
}

const SET: &str = "expect = \"promise\"\n[cluster]\nprotocol = \"crdt\"\nanti_entropy = true\n\
                   [clients]\nobject = \"set\"\nops = 300\n[[nemesis]]\nfault = \"partition\"\n";

#[test]
fn runs_with_sets_report_elements_instead_of_registers() {
    let shell = Shell::new();
    shell.write("set.toml", SET);
    let output = shell.quorate("run set.toml --seed 1").ends(0).out;
    let output: Vec<&str> = output.lines().take_while(|line| !line.starts_with("run ")).collect();
    expect![[r#"
        ✓ Weakly regular and convergent under 1 partition

        set: simulated crdt with N = 3, R = 2, W = 2; seed 1

        contradiction on key 2: no order of these operations explains what they returned
          process 4  |- A read of {1} -------------|
          process 6    |- B add of 1 ----------|
          process 7      |- C add of 2 ----------|
          process 8        |- D read of {2} -|

          Consider only 1 and 2, and leave all other elements out of the results.
          Let A be process 4's read of {1}, from 0.000 ms to 2.466 ms,
          and B be process 6's add of 1, from 0.000 ms to 1.081 ms,
          and C be process 7's add of 2, from 0.000 ms to 2.375 ms,
          and D be process 8's read of {2}, from 0.000 ms to 1.056 ms.
          Every attempt to order them fails:
            after C, D, B: A is due, but the set is {1, 2};
            after B, A, C: D is due, but the set is {1, 2};
            after C, B: D is due, but the set is {1, 2};
          So no order explains these results. A contradiction.

        found        1 of 5 sets is not linearizable (contradiction). The guarantee
                     allows that.
        guaranteed   Strong eventual consistency and weak regularity, because R + W = 2
                     + 2 = 4 > N = 3, and anti-entropy repairs replicas.
                     The state of replicas only grows, so a read includes every update
                     that completed before it. Concurrent updates have no order: each of
                     two reads may include one that the other lacks.
        expected     promise
        tested       10 clients made 360 operations on 5 sets, and 99 % succeeded.
                     119 reads overlapped an add to the same set. Every set was read
                     after the faults.
        evidence     - 360 operations on 5 sets in 344.05ms: 357 succeeded, 3 failed, 0
                       had an unknown outcome; 3.7 messages per operation
                     - partition: 1 fault, which overlapped 156 operations
        assumes      A node that loses its disk is replaced, not restarted empty.
        violated     linearizable
        not violated weakly regular, read your writes, monotonic reads, convergence.
                     That is no guarantee: it only covers this run, each key by itself,
                     and clients that stay with one node."#]]
    .assert_eq(&output.join("\n"));
    let run = shell.quorate("run set.toml --seed 1 --json").ends(0).json();
    assert_eq!(run["object"], "set");
    assert!(run["staleness"].is_null());
    // Only conditions that apply to sets are listed.
    let conditions = run["conditions"].as_array().expect("there are some");
    assert!(conditions.iter().all(|row| row["why"] != "the object is not a register"), "{run}");
    shell.quorate("torture set.toml --runs 4 --ops 100 --store campaign").ends(0);
}

#[test]
fn commands_for_registers_reject_other_objects() {
    let shell = Shell::new();
    shell.write("set.toml", SET);
    let words = "supports only registers, but this workload uses a set; expected object =";
    let shrunk = shell.quorate("shrink set.toml --seed 1").ends(1);
    assert!(shrunk.out.contains(&format!("shrinking {words}")), "{}", shrunk.out);
    for (command, what) in [
        ("compare set.toml", "quorate compare"),
        ("prove set.toml", "quorate prove"),
        ("run set.toml --until-violation", "--until-violation"),
    ] {
        let refused = shell.quorate(command).ends(254);
        assert!(refused.err.contains(&format!("{what} {words}")), "{}", refused.err);
    }
}
