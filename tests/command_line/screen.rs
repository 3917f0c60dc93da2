//! An answer is short, leads with the worst, and suggests only commands that work.

use std::fs;

use super::Shell;
use super::next::{clusters, pasted};
use crate::size::all_or_each;

/// The answer as a user gets it.
fn on_screen(shell: &Shell, arguments: &str) -> String {
    let called = shell.short(arguments);
    assert!(matches!(called.code, Some(0..=2)), "{arguments}: {called:?}");
    let text = called.out;
    assert!(text.lines().count() <= 40, "{arguments}:\n{text}");
    text
}

#[test]
fn a_violation_names_a_setting_that_is_not_modelled_and_might_have_prevented_it() {
    let shell = Shell::new();
    let run = "run redis --min-replicas-to-write 1 --read any --ops 500 --nemesis partition";
    for seed in 1..=3 {
        let called = shell.short(&format!("{run} --seed {seed}")).ends(1);
        assert!(called.flat().contains("min-replicas-to-write=1 is not modelled"), "{called:?}");
    }
}

#[test]
fn a_short_answer_keeps_its_headline_its_kinds_of_caveats_and_its_next_command() {
    let shell = Shell::new();
    for cluster in clusters().iter().map(|cluster| cluster.replace('\'', "")) {
        // Such a setting would need quotes.
        if cluster.split(' ').count() % 2 == 0 {
            continue;
        }
        for call in [
            format!("run --like {cluster} --nemesis partition --ops 2000 --seed 1"),
            format!("explain {cluster} --consistency linearizable --failures 1"),
        ] {
            let (short, whole) = (on_screen(&shell, &call), shell.quorate(&call).out);
            assert_eq!(short.lines().next(), whole.lines().next());
            assert_eq!(short.split("\nnext ").nth(1), whole.split("\nnext ").nth(1));
            for label in ["\nassumes ", "\nnot tested "].iter().filter(|_| short.starts_with('✓'))
            {
                assert_eq!(short.contains(label), whole.contains(label), "{call}:\n{short}");
            }
        }
    }
}

#[test]
fn the_mark_of_a_requirement_is_its_answer_alone() {
    let shell = Shell::new();
    for (r, w) in (1..=3).flat_map(|r| (1..=3).map(move |w| (r, w))) {
        let explain = |wish: &str| {
            shell.quorate(&format!(
                "explain -n 3 -r {r} -w {w} --style atomic --may-lose-writes {wish}"
            ))
        };
        let both = explain("--consistency linearizable --failures 1").out;
        for (wish, words) in [
            ("--consistency linearizable", "linearizability"),
            ("--failures 1", "reads and writes survive 1 failed node"),
        ] {
            let sign = if explain(wish).code == Some(0) { '✓' } else { '✗' };
            assert!(both.contains(&format!("\n{sign} {words}")), "{both}");
        }
    }
}

#[test]
fn lost_writes_lead_although_stale_reads_are_expected() {
    let shell = Shell::new();
    for seed in 1..=4 {
        let text = on_screen(&shell, &format!("run lifecycle/power-failure --seed {seed}"));
        assert!(text.lines().next().unwrap().contains("lost write"), "{text}");
    }
}

#[test]
fn a_single_file_gets_its_line_and_fix_also_on_the_page() {
    let shell = Shell::new();
    shell.quorate("init --examples").ends(0);
    let call = "explain --from examples/repository/pull-request --html page.html";
    let text = shell.quorate(call).ends(1).out;
    for shown in [text, fs::read_to_string(shell.path("page.html")).unwrap()] {
        assert!(shown.contains("kafka/orders.yaml:11:"), "{shown}");
    }
}

#[test]
fn ordinary_histories_are_decided() {
    let shell = Shell::new();
    for (value, missing) in [(r#""a""#, r#""""#), (r#""a""#, "null"), ("7", "0"), ("7", "null")] {
        for (last, code) in [(missing, 0), (value, 1)] {
            let steps = [
                ("put", value, "null"),
                ("get", "null", value),
                ("delete", "null", "null"),
                ("get", "null", last),
            ];
            let operation = |(time, (op, input, output))| {
                format!(
                    r#"{{"ClientId":0,"Input":{{"Op":"{op}","Key":"k","Value":{input}}},"Call":{time}0,"Output":{{"Value":{output}}},"Return":{time}5}}"#
                )
            };
            shell.write(
                "h.json",
                format!("[{}]", (1..).zip(steps).map(operation).collect::<Vec<_>>().join(",\n")),
            );
            shell.quorate("check h.json").ends(code);
        }
    }
    let events = |f: &str, values: &[&str]| {
        let pair = |value| {
            ["invoke", "ok"]
                .map(|kind| format!("{{:process 0 :type :{kind} :f :{f} :value {value}}}\n"))
                .concat()
        };
        shell.write("h.edn", values.iter().map(pair).collect::<String>());
    };
    for (first, code) in [("5", 0), ("nil", 1), ("6", 1)] {
        events("txn", &["[[:r :x 5] [:w :y 1]]", &format!("[[:r :y 1] [:r :z {first}]]")]);
        shell.quorate("check h.edn --initial 5 --certificate proof.json").ends(code);
        assert!(shell.quorate("verify h.edn proof.json").code <= Some(code));
    }
    events("read", &["[]", "[]"]);
    shell.quorate("check h.edn").ends(2);
    shell.quorate("check h.edn --initial []").ends(2);
}

#[test]
fn a_worse_night_fits_and_names_its_changes() {
    let shell = Shell::new();
    let night = |w: u8| {
        on_screen(
            &shell,
            &format!("torture -n 3 -r 2 -w {w} --runs 3 --seed 7 --archive nights --fail-if-worse"),
        )
    };
    night(2);
    assert!(night(1).contains("the guarantee fell"));
}

#[test]
fn fail_fast_only_ends_a_campaign_that_fails() {
    let shell = Shell::new();
    let text = shell.quorate("torture -n 3 -r 1 -w 1 --runs 1M --fail-fast").ends(1).out;
    assert!(text.contains("--fail-fast has ended it") && text.contains("-shrunk.toml"), "{text}");
    let text = shell.quorate("torture mongodb --ops 50 --time-limit 1h --fail-fast").ends(1).out;
    assert!(
        text.contains("Misses a requirement") && text.contains("--fail-fast has ended it"),
        "{text}"
    );
    assert!(shell.quorate("torture --runs 3 --fail-fast").ends(0).out.contains("in 3 runs"));
}

#[test]
fn a_screen_says_its_reason_and_its_anomalies_once() {
    let shell = Shell::new();
    for seed in 1..=3 {
        let text = on_screen(&shell, &format!("run kafka --acks 1 --ops 3000 --seed {seed}"));
        assert!(text.matches("new-old-inversion").count() <= 2, "{text}");
        assert!(!text.contains("\nfound        new-old-inversion"), "{text}");
    }
    let text = on_screen(&shell, "explain -n 5 -r 2 -w 3 --consistency linearizable");
    assert_eq!(text.matches("R + W").count(), 1, "{text}");
}

#[test]
fn reads_from_a_secondary_are_blamed_on_its_lag() {
    let call = "explain mongodb --w majority --set readPreference=secondary";
    assert!(Shell::new().short(call).flat().contains("a replica that lags"));
}

#[test]
fn a_weak_compose_file_fails_a_gate_that_fits() {
    let shell = Shell::new();
    for (factor, minimum, unclean) in [(1, 1, true), (3, 1, false), (2, 2, true)] {
        let broker = |id: u8| {
            format!(
                "  k{id}:\n    image: apache/kafka:3.9.0\n    environment:\n      KAFKA_NODE_ID: {id}\n      \
                 KAFKA_PROCESS_ROLES: broker,controller\n      \
                 KAFKA_CONTROLLER_QUORUM_VOTERS: 1@k1:9093,2@k2:9093,3@k3:9093\n      \
                 KAFKA_DEFAULT_REPLICATION_FACTOR: 3\n      KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR: {factor}\n      \
                 KAFKA_MIN_INSYNC_REPLICAS: {minimum}\n      KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE: '{unclean}'\n"
            )
        };
        shell.write("compose.yaml", format!("services:\n{}", [1, 2, 3].map(broker).concat()));
        let gate = on_screen(&shell, "explain --from compose.yaml");
        assert!(gate.starts_with('✗') && gate.contains("compose.yaml:"), "{gate}");
        assert!(!gate.contains("dataset      :"), "{gate}");
    }
}

#[test]
fn no_requirement_is_ticked_without_a_cluster() {
    let shell = Shell::new();
    let resource = "apiVersion: mongodbcommunity.mongodb.com/v1\nkind: MongoDBCommunity\n\
                    metadata:\n  name: shop\nspec:\n  members: 2\n";
    shell.write("shop.yaml", resource);
    shell.quorate("explain --from . --accept-all later");
    let text = shell.quorate("explain --from .").ends(0).out;
    assert!(text.contains("? reads and writes survive 1 failed node"), "{text}");
}

#[test]
fn one_error_names_all_columns_to_rename() {
    let shell = Shell::new();
    for function in ["f", "op", "method"] {
        for (start, end) in [("start_ms", "end_ms"), ("begin", "finish"), ("t0", "t1")] {
            let rows = "a,write,1,0,10\nb,read,1,12,15\n";
            shell.write("h.csv", format!("client,{function},value,{start},{end}\n{rows}"));
            let error = shell.quorate("check h.csv").ends(254).err;
            let words: Vec<&str> = error.split_whitespace().collect();
            let options = words.windows(2).filter(|pair| pair[0] == "--field");
            let options: Vec<String> = options.map(|pair| pair.join(" ")).collect();
            shell.quorate(&format!("check h.csv {}", options.join(" "))).ends(0);
        }
    }
}

#[test]
fn a_time_stands_for_a_file_with_that_round_trip() {
    let shell = Shell::new();
    shell.write("rtt.csv", "rtt_ms\n40\n");
    let [of_time, of_file] = ["--latencies 40ms", "--latencies rtt.csv"].map(|option| {
        let call = format!("compare -n 3 -r 1,2 --nemesis healthy --rate 50 --json {option}");
        shell.quorate(&call).ends(0).json()["cells"].take()
    });
    assert!(of_time.is_array() && of_time == of_file);
}

#[test]
fn a_simulated_campaign_has_exactly_the_listed_faults() {
    let faults = |list: &str| {
        let out = Shell::new()
            .quorate(&format!("torture --nemesis {list} --runs 12 --ops 200 --seed 1"))
            .flat();
        ["partition", "crash", "pause", "clock-skew"]
            .map(|fault| out.contains(&format!("{fault} in ")))
    };
    assert_eq!(faults("partition"), [true, false, false, false]);
    assert_eq!(faults("all,-pause"), [true, true, false, true]);
}

#[test]
fn no_command_after_did_you_mean_is_refused() {
    let shell = Shell::new();
    let mut tips = std::collections::BTreeSet::new();
    for command in ["run", "explain", "torture", "compare", "recommend", "probe", "prove"] {
        for cluster in ["-n 3 -r 2 -w 2", "etcd", "-n 3 -r 1,2"] {
            for option in [
                "--max-latency 20ms",
                "--max-stale 1%",
                "--restart",
                "--change rf=5",
                "--ops 50",
                "--archive nights",
                "--percentile 50",
                "--until-violation",
                "--resilience 1",
                "--csv out.csv",
                "--tolerance 5%",
                "--max-downtime 1s",
                "--value-size 100",
                "--optimize latency",
                "--shrink-runs 1",
                "--preload 10",
            ] {
                // The stray option ends each of these calls before its work.
                let error = shell.quorate(&format!("{command} {cluster} {option} --help")).err;
                if error.contains("has no --") {
                    let error = shell.quorate(&format!("{command} {cluster} {option}")).err;
                    let tip = error
                        .split("did you mean `quorate ")
                        .nth(1)
                        .and_then(|rest| rest.split('`').next());
                    tips.extend(tip.map(str::to_owned));
                }
            }
        }
    }
    assert!(tips.len() > 5, "{tips:?}");
    for tip in all_or_each(tips, 47) {
        let after = pasted(&shell, &tip);
        assert!(matches!(after.code, Some(0..=2)), "{tip}: {}", after.err);
    }
}
