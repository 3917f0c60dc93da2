//! Success is reported only where a violation would have been observed.

use super::Shell;

/// One event a line, written as `process type function key value`; a key of `-` is left out.
fn history(events: &[&str]) -> String {
    let event = |event: &&str| {
        let [process, kind, function, key, value] =
            event.split(' ').collect::<Vec<_>>().try_into().expect("five words");
        let key = if key == "-" { String::new() } else { format!("\"key\":\"{key}\",") };
        format!(
            "{{\"process\":{process},\"type\":\"{kind}\",\"f\":\"{function}\",{key}\"value\":{value}}}\n"
        )
    };
    events.iter().map(event).collect()
}

/// Checks a history, and expects this exit code and headline.
#[track_caller]
fn checks(events: &[&str], arguments: &str, code: i32, headline: &str) {
    let shell = Shell::new();
    shell.write("history", history(events));
    let called = shell.quorate(&format!("check history {arguments}")).ends(code);
    assert!(called.out.starts_with(headline), "{}", called.out);
}

const CAUSALITY_ACROSS_KEYS: [&str; 8] = [
    "0 invoke write x 1",
    "0 ok write x 1",
    "0 invoke write y 1",
    "0 ok write y 1",
    "1 invoke read y null",
    "1 ok read y 1",
    "1 invoke read x null",
    "1 ok read x null",
];

#[test]
fn models_that_order_operations_across_keys_are_inconclusive_for_several_keys() {
    for condition in ["sequential", "causal", "pram", "writes-follow-reads"] {
        let arguments = format!("--consistency {condition}");
        checks(&CAUSALITY_ACROSS_KEYS, &arguments, 2, "? Inconclusive: ");
    }
    checks(&CAUSALITY_ACROSS_KEYS, "--consistency read-your-writes", 2, "? Inconclusive: ");
    checks(&CAUSALITY_ACROSS_KEYS, "", 1, "✗ Not linearizable");
}

#[test]
fn a_model_holds_only_if_some_operation_could_have_violated_it() {
    let unrelated =
        ["0 invoke write - 1", "0 ok write - 1", "1 invoke read - null", "1 ok read - null"];
    for condition in ["read-your-writes", "monotonic-reads", "monotonic-writes"] {
        checks(
            &unrelated,
            &format!("--consistency {condition}"),
            2,
            "? Inconclusive: no operation",
        );
    }
    let own = ["0 invoke write - 1", "0 ok write - 1", "0 invoke read - null", "0 ok read - 1"];
    checks(&own, "--consistency read-your-writes", 0, "✓ Read your writes holds");
    let pending =
        ["0 invoke write - 1", "0 info write - 1", "1 invoke read - null", "1 ok read - 1"];
    checks(&pending, "--consistency safe", 2, "? Inconclusive: no operation");
}

#[test]
fn convergence_on_the_initial_value_is_inconclusive_after_a_write() {
    let lost = [
        "0 invoke write - 1",
        "0 ok write - 1",
        "0 invoke read - null",
        "0 ok read - null",
        "1 invoke read - null",
        "1 ok read - null",
    ];
    checks(&lost, "--consistency convergence", 2, "? Inconclusive: all processes read the initial");
}

#[test]
fn completions_without_invocations_keep_the_order_of_each_process() {
    let own = ["0 ok write - 1", "0 ok write - 2", "0 ok read - 1"];
    checks(&own, "", 1, "✗ Not linearizable");
    checks(&own, "--consistency sequential", 1, "✗ Not sequential");
    let others = ["0 ok write - 1", "1 ok write - 2", "2 ok read - 1"];
    checks(&others, "", 2, "? Inconclusive: without invocations");
}

#[test]
fn a_truncated_history_is_inconclusive_unless_it_is_violated() {
    let shell = Shell::new();
    let whole = history(&["0 invoke write - 1", "0 ok write - 1", "1 invoke read - null"]);
    for (read, code) in [("1 ok read - 1", 2), ("1 ok read - null", 1)] {
        let text = whole.clone() + &history(&[read]) + "{\"process\":1,\"ty";
        shell.write("history", &text);
        shell.quorate("check history").ends(code);
        shell.quorate("check history --stream").ends(code);
    }
}

#[test]
fn logs_joined_out_of_order_are_inconclusive() {
    let events = [
        (1000, 0, "invoke", "write", "1"),
        (1100, 0, "ok", "write", "1"),
        (9000, 0, "invoke", "write", "2"),
        (9100, 0, "ok", "write", "2"),
        (6000, 1, "invoke", "read", "null"),
        (6100, 1, "ok", "read", "2"),
    ];
    let shell = Shell::new();
    for (unit, zeros) in [("ns", "000000"), ("us", "000"), ("ms", "")] {
        let event = |(time, process, kind, f, value): &(u64, u32, &str, &str, &str)| {
            format!(
                "{{\"process\":{process},\"time\":{time}{zeros},\"type\":\"{kind}\",\"f\":\"{f}\",\"value\":{value}}}\n"
            )
        };
        shell.write(unit, events.iter().map(event).collect::<String>());
        let called = shell.quorate(&format!("check {unit}")).ends(2);
        let expected = format!("time goes back from 9100{zeros} to 6000{zeros} in line 5");
        assert!(called.out.starts_with(&format!("? Inconclusive: {expected}")), "{}", called.out);
    }
}

#[test]
fn a_read_that_could_not_miss_a_write_tests_nothing() {
    const NOTHING: &str = "? Inconclusive: nothing was read after it was written";
    let read = ["1 invoke read - null", "1 ok read - null"];
    let write = ["0 invoke write - 1", "0 ok write - 1"];
    let written = ["0 invoke write 1 1", "0 ok write 1 1"];
    let other = ["1 invoke read 2 null", "1 ok read 2 null"];
    let refused = ["0 invoke write - 1", "0 fail write - 1"];
    let unknown = ["0 invoke write - 1", "0 info write - 1"];
    for (events, code, headline) in [
        ([read, write].concat(), 2, NOTHING),
        ([refused, read].concat(), 2, NOTHING),
        ([unknown, read].concat(), 2, NOTHING),
        ([written, other].concat(), 2, NOTHING),
        ([unknown, ["1 invoke read - null", "1 ok read - 1"]].concat(), 0, "✓ Linearizable"),
        ([write, ["1 invoke read - null", "1 ok read - 1"]].concat(), 0, "✓ Linearizable"),
    ] {
        checks(&events, "", code, headline);
        checks(&events, "--stream", code, headline);
    }
    let added = ["0 invoke add - 1", "0 ok add - 1"];
    let found = |set: &'static str| ["1 invoke read - null", set];
    checks(&[found("1 ok read - []"), added].concat(), "--model set", 2, NOTHING);
    checks(&[added, found("1 ok read - [1]")].concat(), "--model set", 0, "✓ Linearizable");
}

#[test]
fn a_transaction_that_could_not_miss_another_one_tests_nothing() {
    let shell = Shell::new();
    for (write, read) in [("append", "[]"), ("w", "null")] {
        let transactions = |key: &str, found: &str| {
            format!(
                "{{\"process\":0,\"type\":\"ok\",\"f\":\"txn\",\"value\":[[\"{write}\",1,5]]}}\n\
                 {{\"process\":0,\"type\":\"ok\",\"f\":\"txn\",\"value\":[[\"r\",{key},{found}]]}}\n"
            )
        };
        let found = if write == "w" { "5" } else { "[5]" };
        shell.write("other.jsonl", transactions("2", read));
        shell.write("same.jsonl", transactions("1", found));
        shell.quorate("check other.jsonl --consistency serializable").ends(2);
        shell.quorate("check same.jsonl --consistency serializable").ends(0);
    }
}

#[test]
fn a_run_that_is_checked_while_it_is_recorded_must_meet_its_faults() {
    let shell = Shell::new();
    for options in ["", " --record-only --until-violation"] {
        let run = format!("run --rate 1 --ops 10 --seed 1{options}");
        let called = shell.quorate(&run).ends(2);
        let expected = "? Inconclusive: no operation overlapped a fault of kind partition\n";
        assert!(called.out.starts_with(expected), "{}", called.out);
    }
}

#[test]
fn settings_that_mean_nothing_for_the_object_are_refused() {
    let shell = Shell::new();
    shell.write("history", history(&["0 invoke add - 1", "0 ok add - 1"]));
    for setting in ["--nil-read any", "--failed-cas mismatch", "--allow-internal-anomalies"] {
        let called = shell.quorate(&format!("check history --model set {setting}")).ends(254);
        assert!(called.err.contains("but the history is of a set"), "{}", called.err);
    }
}

#[test]
fn headlines_name_what_was_checked() {
    let bank = [
        "0 invoke read - null",
        "0 ok read - {\"a\":10,\"b\":10}",
        "0 invoke read - null",
        "0 ok read - {\"a\":5,\"b\":15}",
    ];
    checks(&bank, "--model bank", 0, "✓ Every read shows the same total");
}

#[test]
fn a_certificate_proves_no_more_than_its_check_and_shows_its_options() {
    let shell = Shell::new();
    shell.write("history", history(&["0 ok write - 1", "1 ok read - 1"]));
    shell.quorate("check history --nil-read any --certificate proof").ends(2);
    let out = shell.quorate("verify history proof").ends(2).out;
    assert!(out.ends_with("read with    --nil-read any\n"), "{out}");
}

#[test]
fn tokens_are_not_ignored_silently() {
    let events = ["0 invoke acquire - null", "0 ok acquire - 5"];
    checks(&events, "", 2, "? Inconclusive: acquires have numbers");
    checks(&events, "--model mutex", 0, "✓");
}

#[test]
fn clients_of_porcupine_whose_operations_touch_have_no_order() {
    let shell = Shell::new();
    for (last, code) in [(25, 2), (26, 1)] {
        let operations = [("write", 1, 0), ("write", 2, 10), ("read", 2, 20), ("read", 1, last)];
        let lines = operations.map(|(f, value, call)| {
            format!(r#"{{"Input":{{"Op":"{f}","Value":{value}}},"Call":{call},"Output":{value},"Return":{}}}"#, call + 5)
        });
        shell.write("history", lines.join("\n"));
        shell.quorate("check history --consistency sequential").ends(code);
    }
}

#[test]
fn a_crash_leaves_the_outcome_of_an_operation_unknown() {
    let crashes = ["2 info crash - null", "0 invoke write - 1", "0 info crash - null"];
    checks(&[&crashes[..], &["1 invoke read - null", "1 ok read - 1"]].concat(), "", 0, "✓");
}

#[test]
fn concatenated_logs_are_no_violation_whatever_their_times_are_called() {
    let shell = Shell::new();
    let units: [fn(u32) -> String; 3] = [
        |second| (second * 1000).to_string(),
        |second| format!("{second}.5"),
        |second| format!("\"2026-01-01T00:00:0{second}.5Z\""),
    ];
    for (field, time) in ["ts", "Timestamp", "at"].into_iter().zip(units) {
        let events =
            ["0 invoke write x 1", "0 ok write x 1", "1 invoke read x null", "1 ok read x null"];
        let write = |seconds: [u32; 4]| {
            let timed = |(line, second): (&str, u32)| {
                line.replace('}', &format!(",\"{field}\":{}}}\n", time(second)))
            };
            shell.write(
                "history",
                history(&events).lines().zip(seconds).map(timed).collect::<String>(),
            );
        };
        write([1, 9, 2, 3]);
        for arguments in ["", "--stream"] {
            let out = shell.quorate(&format!("check history {arguments}")).ends(2).out;
            assert!(out.contains(&format!("`{field}`")) && !out.contains("contradiction"), "{out}");
        }
        write([1, 2, 3, 4]);
        shell.quorate("check history").ends(1);
    }
}

#[test]
fn campaigns_and_comparisons_that_test_nothing_are_inconclusive() {
    let shell = Shell::new();
    shell.write("reads.toml", "[clients]\nmix = { read = 1 }\n");
    shell.write("weak.toml", "expect = \"promise\"\n[cluster]\nr = 1\nw = 1\n");
    for (command, why) in [
        ("torture reads.toml --runs 4", "no write in the mix of operations"),
        ("torture weak.toml --runs 4 --store weak", "nothing is guaranteed by weak"),
        ("compare --read-fraction 0 --n 3 --ops 100 --rounds 2", "no read succeeded"),
    ] {
        let out = shell.quorate(command).ends(2).out;
        assert!(out.starts_with("? Inconclusive: ") && out.contains(why), "{command}: {out}");
    }
    // Reads alone have a speed, but show nothing about a guarantee.
    let out = shell.quorate("compare reads.toml --n 3 --ops 100 --rounds 2").ends(0).out;
    assert!(out.starts_with("✓ Only speed was measured") && !out.contains("kept"), "{out}");
}

#[test]
fn exploring_without_the_faults_of_the_workload_is_inconclusive() {
    let shell = Shell::new();
    for (cluster, fault) in [
        ("protocol = \"abd\"", "wipe"),
        ("protocol = \"abd\"\ndurability = \"ack-before-sync\"", "power-failure"),
        ("protocol = \"lww\"\nwrite_back = true", "clock-skew"),
    ] {
        let text = format!("[cluster]\n{cluster}\n[[nemesis]]\nfault = \"{fault}\"\n");
        shell.write("workload.toml", text);
        let called = shell.quorate("prove workload.toml").ends(2);
        assert!(called.out.contains("without the faults of the workload"), "{}", called.out);
    }
}

#[test]
fn systems_guarantee_no_more_than_they_do_with_few_replicas_or_without_sessions() {
    let shell = Shell::new();
    for (system, guaranteed) in [
        ("kafka --rf 2 --write 1", "eventual consistency"),
        ("kafka --rf 2 --write 0", "eventual consistency"),
        ("postgresql --rf 2", "eventual consistency"),
        ("postgresql --rf 1 --write off", "nothing"),
        ("redis --rf 1 --set appendfsync=off", "nothing"),
        ("dynamodb --read eventual", "eventual consistency"),
        ("nats", "eventual consistency"),
        ("etcd --read serializable", "eventual consistency"),
        ("zookeeper", "sequential consistency"),
        ("cassandra --nemesis power-failure", "nothing"),
        ("cassandra --nemesis power-failure --set commitlog_sync=batch", "linearizability"),
        ("cassandra --set read_repair=NONE", "regularity"),
        ("riak --with allow-mult", "strong eventual consistency"),
    ] {
        let called = shell.quorate(&format!("explain {system}")).ends(0);
        let found = called.out.lines().find(|line| line.starts_with("guaranteed"));
        let found = found
            .unwrap_or_default()
            .to_lowercase()
            .replace("guaranteed ", "")
            .replace("only ", "");
        assert!(found.trim_start().starts_with(guaranteed), "{system}: {found}");
    }
    let queue = shell.quorate("explain rabbitmq --json").ends(0).json();
    assert!(queue["remarks"].to_string().contains("at-least-once delivery"), "{queue}");
    let error = shell.quorate("explain ovsdb").ends(254).err;
    assert!(error.contains("quorate run --system"), "{error}");
}

#[test]
fn part_of_a_history_neither_holds_nor_lacks_a_write() {
    let shell = Shell::new();
    let pair = |n| {
        format!("{{\"process\":0,\"type\":\"ok\",\"value\":[[\"r\",0,{n}],[\"w\",0,{}]]}}\n", n + 1)
    };
    shell.write("cut", pair(1) + "{\"process\":1,\"ty");
    shell.quorate("check cut --consistency serializable").ends(2);
    shell.write("long", (0..100_000).map(pair).collect::<String>());
    let check = "check long --consistency read-committed --initial {\"0\":0}";
    shell.quorate(check).ends(0);
    let called = shell.quorate(&format!("{check} --time-limit 50ms"));
    assert!(
        called.out.starts_with("? ") || called.out.contains("(100000 transactions"),
        "{}",
        called.out
    );
}
