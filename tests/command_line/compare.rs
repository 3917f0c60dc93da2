//! `quorate compare` in the simulator: lists of settings, loads, exports and baselines.

use std::fs;
use std::thread::sleep;
use std::time::{Duration, Instant};

use base64::Engine as _;
use hdrhistogram::Histogram;
use hdrhistogram::serialization::Deserializer;
use hdrhistogram::serialization::interval_log::{IntervalLogIterator, LogEntry};
use serde_json::Value;

use super::Shell;
use super::interrupted::{finish, signal};

const SHORT: &str = "--nemesis healthy --rounds 3 --ops 400";

fn cells(shell: &Shell, options: &str) -> Vec<Value> {
    let called = shell.quorate(&format!("compare {options} --consistency none --may-lose-writes --failures 0 --save saved.json --quiet"));
    // Quorums of one node do not intersect. Nothing is guaranteed then, so nothing can pass.
    called.ends(if options.contains("--r 1 --w 1 ") && !options.ends_with("--ycsb c") {
        2
    } else {
        0
    });
    shell.json("saved.json")["cells"].as_array().expect("there are cells").clone()
}

fn names(cells: &[Value]) -> Vec<&str> {
    cells.iter().filter_map(|cell| cell["configuration"]["settings"].as_str()).collect()
}

fn millis(time: &Value) -> f64 {
    time.as_f64().expect("a time") / 1e6
}

#[test]
fn a_row_does_not_depend_on_the_others() {
    let shell = Shell::new();
    let row = |others: &str| {
        let options =
            format!("--protocol {others} --nemesis one-slow-node,node-down --rounds 2 --ops 300");
        let own = cells(&shell, &options)
            .into_iter()
            .filter(|cell| cell["name"] == "lww with N = 3, R = 1, W = 1");
        own.map(|cell| (cell["offered_rate"].clone(), cell["all"].clone())).collect::<Vec<_>>()
    };
    let alone = row("lww --r 1 --w 1");
    assert_eq!(alone.len(), 2);
    assert_eq!(alone, row("lww,abd --r 1,3 --w 1,3"));
}

#[test]
fn overload_is_flagged_and_shows_in_the_latencies() {
    let shell = Shell::new();
    let options = "compare --protocol lww --nemesis healthy --rounds 2 --ops 1000 --clients 10";
    let called = shell.quorate(&format!("{options} --rate 100k --save over.json")).ends(0);
    assert!(called.out.contains("could not keep up: "), "{}", called.out);
    let cell = &shell.json("over.json")["cells"][0];
    let achieved = cell["throughput"]["value"].as_f64().expect("a rate");
    // The last of 1,100 operations waits for all others.
    let (p99, expected) =
        (millis(&cell["all"]["read_ns"]["p99"]), 1100.0 * (1e3 / achieved - 0.01));
    assert!(achieved < 10_000.0 && (p99 / expected - 1.0).abs() < 0.1, "{p99} ms at {achieved}/s");
    let called = shell.quorate(&format!("{options} --rate 1k")).ends(0);
    assert!(!called.out.contains("keep up"), "{}", called.out);
}

#[test]
fn a_read_of_cassandra_takes_one_round_trip_unless_the_replicas_differ() {
    let shell = Shell::new();
    shell.write("rtt.csv", "rtt_ms\n30\n");
    let options = "--like cassandra --latencies rtt.csv --keys 1 --read-fraction 0.95 --rate 100";
    let reads = &cells(&shell, &format!("{options} {SHORT}"))[0]["all"]["read_ns"];
    assert!((30.0..31.0).contains(&millis(&reads["p50"])), "{reads}");
    assert!((90.0..91.0).contains(&millis(&reads["max"])), "{reads}");
}

#[test]
fn presets_set_the_mix_and_skew_raises_staleness() {
    let shell = Shell::new();
    let of = |load: &str| {
        cells(&shell, &format!("--protocol lww --r 1 --w 1 --rate 3k {SHORT} {load}")).remove(0)["all"].clone()
    };
    let count = |all: &Value, times: &str| all[times]["count"].as_u64().expect("a count");
    let [a, b, c, f] = ["a", "B", "c", "f"].map(|preset| of(&format!("--ycsb {preset}")));
    assert!(
        (540..660).contains(&count(&a, "write_ns")) && (35..90).contains(&count(&b, "write_ns"))
    );
    assert_eq!((count(&c, "read_ns"), count(&c, "write_ns")), (1200, 0));
    assert!(millis(&f["write_ns"]["p50"]) > millis(&a["write_ns"]["p50"]) + 0.3, "it reads first");
    let stale = |distribution: &str| {
        of(&format!("--keys 1k --distribution {distribution}"))["stale"]["value"].as_f64()
    };
    assert!(stale("uniform") < stale("zipfian") && stale("zipfian") < stale("latest"));
}

#[test]
fn a_setting_that_needs_the_node_that_is_down_is_unavailable() {
    let shell = Shell::new();
    let call = "compare --like cassandra --write QUORUM,ALL --nemesis healthy,node-down --rounds 1 --ops 200";
    let called = shell.quorate(&format!("{call} --save saved.json")).ends(0);
    let json = shell.json("saved.json");
    let verdicts: Vec<&Value> = (0..4).map(|place| &json["cells"][place]["verdict"]).collect();
    assert_eq!(verdicts, ["kept", "kept", "kept", "unavailable"]);
    assert!(called.out.contains("1 could not serve"), "{}", called.out);
}

#[test]
fn a_violation_leaves_its_history() {
    let shell = Shell::new();
    shell.write("bug.toml", "[cluster]\nmutant = \"reads-one-replica\"\n");
    let json = shell.quorate(&format!("compare bug.toml --keys 1 {SHORT} --json")).ends(1).json();
    let path = json["violating_history"].as_str().expect("it is saved");
    let checked = shell.quorate(&format!("check {path}")).ends(1);
    assert!(checked.out.starts_with("✗ Not linearizable"), "{}", checked.out);
}

#[test]
fn only_a_significant_regression_fails() {
    let shell = Shell::new();
    let call = format!("compare --protocol lww {SHORT}");
    shell.quorate(&format!("{call} --save base.json --quiet")).ends(0);
    let call = format!("{call} --baseline base.json");
    assert!(
        shell.quorate(&format!("{call} --seed 77")).ends(0).out.contains("no regression in 1 row")
    );
    let slower = shell.quorate(&format!("{call} --service-time 400us")).ends(1).out;
    assert!(slower.starts_with("✗ Regression: p50 of reads went from "), "{slower}");
    shell.quorate(&format!("{call} --service-time 0ms")).ends(0);
    shell.quorate(&call.replace("--rounds 3", "--rounds 1 --max-rounds 1")).ends(2);
    for (other, expected) in [("--ycsb b", "the same load"), ("--rate 7", "none of these settings")]
    {
        let called = shell.quorate(&format!("{call} {other}")).ends(254);
        assert!(called.err.contains(expected), "{}", called.err);
    }
}

#[test]
fn noise_is_neither_a_pass_nor_a_tie() {
    let shell = Shell::new();
    // Near saturation, two rounds differ a lot.
    let call = "compare --nemesis healthy --ops 400 --rounds 2 --service-time 1200us";
    let saved = shell.quorate(&format!("{call} --protocol lww --save base.json")).ends(0).out;
    assert!(saved.replace("\n            ", "").contains("may not pass"), "{saved}");
    let gated = format!("{call} --protocol lww --baseline base.json --seed 9 --json");
    let json = shell.quorate(&gated).ends(2).json();
    assert_eq!((&json["gate"]["outcome"], &json["rounds"]), (&"undecided".into(), &6.into()));
    let out = shell.quorate(&format!("{call} --like cassandra --read QUORUM,TWO")).ends(0).out;
    assert!(out.contains("Too noisy to tell apart") && !out.contains("measurable"), "{out}");
}

#[test]
fn a_baseline_of_the_last_release_still_gates() {
    let shell = Shell::new();
    let stored = fs::read(super::project("tests/stored/6f2761d/stored/baseline.json"));
    shell.write("old.json", stored.expect("it is there"));
    let call = "compare --protocol lww --n 3 --r 1,2 --w 2 --ops 50 --rounds 2 --baseline old.json";
    let figures = shell.quorate(&format!("{call} --json")).json()["gate"]["figures"].clone();
    assert_eq!(figures.as_array().map(Vec::len), Some(2 * 3 * 6));
    assert!((millis(&figures[0]["old"]) - 0.42).abs() < 0.005, "{figures}");
    shell.quorate(&format!("{call} --service-time 1ms")).ends(1);
}

#[test]
fn a_baseline_that_lacks_a_row_or_its_figures_gives_no_pass() {
    let shell = Shell::new();
    let call = format!("compare --protocol lww {SHORT}");
    shell.quorate(&format!("{call} --save base.json --quiet")).ends(0);
    shell.quorate(&format!("{call} --r 2,3 --baseline base.json")).ends(2);
    for field in [
        "/cells/0/all",
        "/cells/0/all/read_ns",
        "/cells/0/all/write_ns/p50_of_runs",
        "/cells/0/all/availability_of_runs",
    ] {
        for damage in [Value::Null, Value::Array(Vec::new())] {
            let mut base = shell.json("base.json");
            *base.pointer_mut(field).expect("it is there") = damage;
            shell.write("damaged.json", base.to_string());
            shell.quorate(&format!("{call} --baseline damaged.json")).ends(254);
        }
    }
}

#[test]
fn sweeps_of_different_reach_neither_pass_nor_replace_each_other() {
    let shell = Shell::new();
    let call = "compare --protocol lww --service-time 300us --rounds 2 --max-rounds 2 --ops 400";
    let (wide, narrow) = ("--rate 200..20k", "--rate 200..400");
    for (old, new) in [(wide, narrow), (narrow, wide)] {
        shell
            .quorate(&format!("{} {old} --save base.json", call.replace(" --max-rounds 2", "")))
            .ends(0);
        let before = shell.json("base.json");
        shell.quorate(&format!("{call} {old} --baseline base.json")).ends(0);
        shell.quorate(&format!("{call} {new} --baseline base.json --save base.json")).ends(2);
        assert_eq!(shell.json("base.json"), before);
    }
}

#[test]
fn the_log_of_histograms_has_every_measured_operation() {
    let shell = Shell::new();
    let reads =
        cells(&shell, &format!("--protocol lww {SHORT} --hdr l.hlog"))[0]["all"]["read_ns"].clone();
    let (log, mut all) = (
        fs::read(shell.path("l.hlog")).expect("it is written"),
        Histogram::<u64>::new(3).expect("digits"),
    );
    for entry in IntervalLogIterator::new(&log) {
        if let LogEntry::Interval(interval) = entry.expect("it is valid")
            && interval.tag().is_some_and(|tag| tag.as_str() == "R=2;W=2:healthy:400:read")
        {
            let bytes = base64::prelude::BASE64_STANDARD
                .decode(interval.encoded_histogram())
                .expect("Base64");
            let one: Histogram<u64> =
                Deserializer::new().deserialize(&mut &bytes[..]).expect("a histogram");
            all.add(one).expect("it grows");
        }
    }
    assert_eq!(
        (&reads["count"], &reads["p99"]),
        (&all.len().into(), &all.value_at_quantile(0.99).into())
    );
}

#[test]
fn a_running_cluster_is_not_loaded_unasked() {
    let shell = Shell::new();
    let redis = super::fake_redis::FakeRedis::start(1, &[]);
    let running = format!("compare --connect redis://{} --read primary,any", redis.address(0));
    let plan = shell.quorate(&format!("{running} --max-latency 5ms --dry-run")).ends(0).flat();
    assert!(plan.contains("primary") && plan.contains(" 100 operations"), "{plan}");
    let refusal = shell.quorate(&format!("{running} --lose-rack --dry-run")).ends(254).err;
    assert!(refusal.contains("expected them in `quorate explain`"), "{refusal}");
    let call = "compare --connect postgresql://127.0.0.1:1 --set synchronous_commit=on,off";
    for (options, expected) in [
        ("--sweep", "expected a limit"),
        ("--nemesis node-down", "needs commands"),
        ("--nemesis one-slow-node", "cannot be slowed"),
        ("--read nearest", "expected one of primary, any"),
        ("--rate 5..1", "a lower rate and a higher one"),
        ("--max-latency 5ms --percentile 0.99", "expected 50 to 100"),
        ("--read-fraction 0.9999", "too close to 0 or 1"),
        ("--like kafka", "does not apply to a real database"),
    ] {
        let called = shell.quorate(&format!("{call} {options}")).ends(254);
        assert!(called.err.contains(expected), "{options}: {}", called.err);
    }
}

#[test]
fn a_cluster_that_one_failure_stops_gets_no_figures_of_a_larger_one() {
    let shell = Shell::new();
    for (nodes, is_modelled) in [(2, false), (3, true)] {
        let arguments = format!(
            "compare cassandra --nodes {nodes} --rf 3 --nemesis node-down --rounds 1 --ops 200 --failures 0"
        );
        let out = shell.quorate(&arguments).ends(0).out;
        assert_eq!(out.contains("not modelled"), !is_modelled, "{out}");
        assert_eq!(out.contains(" 0%"), is_modelled, "{out}");
    }
}

#[test]
fn any_setting_takes_a_list_and_nothing_is_added() {
    let shell = Shell::new();
    let rows = |options: &str| cells(&shell, &format!("{options} {SHORT}"));
    let levels = rows("--like cassandra --read one,QUORUM --write ONE,ALL");
    assert_eq!(names(&levels), ["ONE/ONE", "ONE/ALL", "QUORUM/ONE", "QUORUM/ALL"]);
    assert_eq!(names(&rows("--like cassandra --read ALL")), ["ALL/QUORUM"]);
    assert_eq!(rows("--like cassandra --read every").len(), 10);
    assert_eq!(rows("--like cassandra --read every --rf 2").len(), 9, "THREE is impossible");
    assert_eq!(names(&rows("--like kafka --write all")), ["acks=all"]);
    assert_eq!(rows("--like kafka --set acks=every").len(), 3);
    assert_eq!(rows("--like kafka --min-insync 1,2 --rf 3,5").len(), 4);
    assert_eq!(rows("--like postgresql --set synchronous_standby_names=a,b").len(), 1);
    let text =
        shell.quorate(&format!("compare --like cassandra --read ONE,QUORUM {SHORT}")).ends(0).out;
    assert!(text.contains("\nCassandra, RF 3\n") && text.contains("\nsimulated "), "{text}");
    assert!(text.contains("Recommended: QUORUM/QUORUM\n") && !text.contains("lww"), "{text}");
}

#[test]
fn a_limit_on_latency_lowers_the_highest_rate() {
    let shell = Shell::new();
    let highest = |limit: &str| {
        cells(
            &shell,
            &format!("--protocol lww --service-time 300us --rounds 2 --ops 1500 {limit}"),
        );
        shell.json("saved.json")["highest_rates"][0]["rate"].as_f64()
    };
    let (saturated, limited) = (highest("--sweep"), highest("--max-latency 9ms"));
    // Each of three nodes has a third of the requests, and four thirds of a message for each, at 325 us on average.
    assert!(saturated.is_some_and(|rate| (1400.0..1950.0).contains(&rate)), "{saturated:?}");
    assert!(limited.is_some() && limited < saturated, "{limited:?}");
    let missed = "compare --protocol lww --service-time 300us --rounds 2 --ops 1500 --max-latency 1ms --json";
    assert!(shell.quorate(missed).ends(1).json()["highest_rates"][0]["rate"].is_null());
}

#[test]
fn reads_that_skip_their_write_back_are_linearizable_in_every_schedule() {
    let shell = Shell::new();
    let cluster =
        "[cluster]\nprotocol = \"lww\"\nwrite_back = true\nwrite_back_on = \"mismatch\"\n";
    shell.write(
        "w.toml",
        format!("{cluster}[[nemesis]]\nfault = \"crash\"\nlose_unsynced = true\n"),
    );
    shell.quorate("prove w.toml --writers 1 --readers 1 --crashes 1 --quiet").ends(0);
    shell.quorate("torture w.toml --runs 40 --ops 300 --quiet").ends(0);
}

#[test]
fn a_slow_tail_never_passes_however_few_operations_show_it() {
    let shell = Shell::new();
    let call =
        "compare --like etcd --ops 300 --rounds 4 --nemesis healthy --rate 300 --latencies rtt.csv";
    shell.write("rtt.csv", "rtt_ms\n2\n");
    shell.quorate(&format!("{call} --save base.json --quiet")).ends(0);
    for usual in [19, 79, 149] {
        shell.write("rtt.csv", format!("rtt_ms\n{}100\n", "2\n".repeat(usual)));
        let called = shell.quorate(&format!("{call} --baseline base.json --max-rounds 4"));
        assert!(matches!(called.code, Some(1 | 2)), "{}", called.out);
    }
}

#[test]
fn a_limit_on_stale_reads_needs_evidence() {
    let shell = Shell::new();
    let call =
        "compare --like cassandra --read ONE,QUORUM --consistency eventual --rounds 2 --ops 100";
    for more in [
        "--max-stale 0",
        "--max-stale 0.001% --keys 1k",
        "--max-stale 5% --ycsb c",
        "--max-stale 5% --nemesis node-down",
    ] {
        let json = shell.quorate(&format!("{call} {more} --json")).json();
        assert_eq!(json["recommendation"]["configuration"]["settings"], "QUORUM/QUORUM", "{more}");
    }
}

#[test]
fn stated_requirements_choose_the_row_or_fail() {
    let shell = Shell::new();
    let call = format!("compare --like kafka --write 0,1,all --min-insync 1,2 --rf 3 {SHORT}");
    let text =
        shell.short(&format!("{call} --consistency sequential --html p.html")).ends(0).flat();
    assert!(text.starts_with("✓ Recommended: acks=all min.insync.replicas=2 simulated"), "{text}");
    assert_eq!(
        [text.matches("not recommended: ").count(), text.matches("not modelled").count()],
        [5, 2],
        "{text}"
    );
    let page = fs::read_to_string(shell.path("p.html")).expect("it is written");
    for part in ["date", "version", "command", "machine"].map(|it| format!("<dt>{it}</dt>")) {
        assert!(page.contains(&part) && page.contains("Row 6 is recommended: "), "{part}");
    }
    let failed = shell.quorate(&format!("{call} --failures 2")).ends(1).out;
    assert!(failed.starts_with("✗ No settings meet the requirements"), "{failed}");
}

#[test]
fn a_run_without_successful_writes_neither_replaces_a_baseline_nor_serves_as_one() {
    let shell = Shell::new();
    let call = "compare --like cassandra --read ONE,QUORUM --nemesis healthy --rounds 3";
    shell.quorate(&format!("{call} --save base.json")).ends(0);
    let good = shell.json("base.json");
    for starved in ["--service-time 2ms", "--ops 3"] {
        shell.quorate(&format!("{call} {starved} --save base.json")).ends(2);
        assert_eq!(shell.json("base.json"), good, "{starved}");
    }
    shell.quorate(&format!("{call} --service-time 2ms --save starved.json")).ends(2);
    let gated = shell.quorate(&format!("{call} --baseline starved.json --max-rounds 3")).ends(2);
    assert!(gated.out.contains("the baseline has no p"), "{}", gated.out);
}

#[test]
fn limits_on_latency_and_stale_reads_mean_the_same_in_all_three_commands() {
    let shell = Shell::new();
    for (required, code) in [
        ("--max-stale 0", 1),
        ("--max-stale 0.5", 0),
        ("--max-latency 1us", 1),
        ("--max-latency 1s", 0),
    ] {
        let asked =
            format!("mongodb --read local --write majority --consistency eventual {required}");
        for command in ["explain", "recommend", &format!("compare {SHORT} --rate 500 --like")] {
            shell.quorate(&format!("{command} {asked}")).ends(code);
        }
    }
}

mod slow {
    use super::*;

    #[test]
    fn an_interrupted_comparison_does_not_replace_a_baseline() {
        let shell = Shell::new();
        shell.write("base.json", "complete");
        let call = "compare --protocol lww --rate 100k --ops 1000M --save base.json --hdr l.hlog";
        let (child, begun) = (shell.command(call).spawn().expect("it starts"), Instant::now());
        while !fs::read_to_string(shell.path("l.hlog")).is_ok_and(|log| log.contains("Tag=")) {
            assert!(begun.elapsed() < Duration::from_secs(300), "nothing is measured");
            sleep(Duration::from_millis(10));
        }
        signal(&child, "-INT");
        assert!(finish(child).ends(2).err.contains("base.json stays as it is"));
        assert_eq!(fs::read_to_string(shell.path("base.json")).expect("it is there"), "complete");
        assert!(shell.json("base.json.partial")["cells"].is_array());
    }
}

#[test]
fn plain_quorums_cover_both_stores_however_they_are_named() {
    let shell = Shell::new();
    shell.write("cluster.toml", "system = 'quorums'\nrf = 3\n");
    shell.write("workload.toml", "[like]\ndatabase = 'quorums'\nrf = 3\n");
    let rest = "-r 2 -w 2 --consistency linearizable --nemesis healthy --rounds 2 --ops 200";
    for cluster in
        ["-n 3", "quorums --rf 3", "--like quorums -n 3", "--from cluster.toml", "workload.toml"]
    {
        let called = shell.quorate(&format!("compare {cluster} {rest}")).ends(2);
        assert!(called.out.contains("that depends on your store"), "{cluster}: {}", called.out);
        shell.quorate(&format!("compare {cluster} {rest} --style atomic")).ends(0);
    }
}

#[test]
fn the_cluster_that_is_compared_decides_whether_the_store_is_open() {
    let shell = Shell::new();
    shell.write("quorums.toml", "system = 'quorums'\nrf = 3\n");
    shell.write("cassandra.toml", "system = 'cassandra'\nrf = 3\n");
    let workloads = [
        ("[clients]\nkeys = 2", true),
        ("[cluster]\nprotocol = 'abd'", false),
        ("[like]\ndatabase = 'quorums'\nrf = 3", true),
        ("[like]\ndatabase = 'quorums'\nrf = 3\nsettings = { style = 'atomic' }", false),
        ("[like]\ndatabase = 'cassandra'\nrf = 3", false),
    ];
    let options = [
        ("", None),
        ("--like quorums", Some(true)),
        ("--from quorums.toml", Some(true)),
        ("--like cassandra", Some(false)),
        ("--from cassandra.toml", Some(false)),
    ];
    let rest = "--read quorum --write quorum --consistency linearizable --nemesis healthy --rounds 2 --ops 200";
    for (workload, of_workload) in workloads {
        shell.write("workload.toml", workload);
        for (option, of_option) in options {
            let called = shell.quorate(&format!("compare workload.toml {option} {rest}"));
            assert_ne!(called.code, Some(254), "{workload}, {option}: {called:#?}");
            assert_eq!(
                called.out.contains("that depends on your store"),
                of_option.unwrap_or(of_workload),
                "{workload}, {option}: {called:#?}"
            );
        }
    }
}
