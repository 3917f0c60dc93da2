//! Real systems with known guarantees get the expected verdicts. One or two workloads of each are short enough for CI;
//! `at_length` has the others.

use std::collections::BTreeSet;
use std::fs;

use quorate::world::machine::features;

use super::is_there;
use super::left::assert_nothing_runs_in;
use super::shell::{Shell, project, read_json};

/// What power failures need.
const POWER_FAILURES: &[&str] = &["root", "mkfs.ext4", "xfs_io"];

/// Runs a workload, which must end as it expects and with this judgement. Returns its history, or `None` if the system
/// is not installed.
#[track_caller]
fn run_as_expected(system: &str, workload: &str, judgement: &str) -> Option<String> {
    run_as_expected_and(system, workload, judgement, "", |_, _| ())
}

/// Runs a workload until it violates linearizability, which the system does not guarantee.
#[track_caller]
fn is_not_linearizable(system: &str, workload: &str) {
    run_as_expected_and(system, workload, "weaker by design", "--until-violation", |_, _| ());
}

/// Like [`run_as_expected`], with more options. Calls `look` with the directory of the run.
#[track_caller]
fn run_as_expected_and(
    system: &str,
    workload: &str,
    judgement: &str,
    options: &str,
    look: impl FnOnce(&Shell, &str),
) -> Option<String> {
    if !is_there(system) {
        return None;
    }
    let shell = Shell::new();
    let path = project(&format!("workloads/systems/{workload}.toml"));
    shell.quorate(&format!("run {path} --seed 1 {options}")).ends(0);
    let run = shell.only_run();
    let verdict = shell.json(&format!("{run}/verdict.json"));
    assert_eq!(verdict["judgement"], judgement.replace(' ', "-"), "{verdict:#}");
    assert_eq!(verdict["system"]["name"], system);
    assert!(verdict["cluster"].is_null(), "a real system has no cluster settings: {verdict}");
    assert_eq!(verdict["evidence"]["vacuous"], "", "{verdict:#}");
    let faults = verdict["evidence"]["faults"].as_object().expect("there were faults");
    let met = |fault: &serde_json::Value| fault["ops"].as_u64() > Some(0);
    assert!(!faults.is_empty() && faults.values().all(met), "{faults:#?}");
    assert!(fs::read_dir(shell.path(&format!("{run}/log"))).is_ok_and(|logs| logs.count() >= 3));
    assert!(!shell.path(&format!("{run}/disks")).exists(), "disks are left");
    assert_nothing_runs_in(&shell.path(""));
    look(&shell, &run);
    Some(fs::read_to_string(shell.path(&format!("{run}/history.jsonl"))).expect("it is there"))
}

#[test]
fn reads_of_cassandra_at_one_are_stale() {
    run_as_expected("cassandra", "cassandra-one", "weaker by design");
}

#[test]
fn etcd_is_linearizable_under_partitions_and_crashes() {
    run_as_expected("etcd", "etcd-linearizable", "kept");
}

#[test]
fn serializable_reads_of_etcd_are_stale_in_a_partition() {
    run_as_expected_and("etcd", "etcd-serializable", "weaker by design", "", |shell, run| {
        let model = shell.quorate(&format!("shrink {run} --save model.toml --json")).ends(0).json();
        assert_eq!(model["anomaly"], "stale-read");
        shell.quorate("run model.toml --store model").ends(0);
    });
}

#[test]
fn etcd_loses_nothing_in_power_failures() {
    if has(POWER_FAILURES) {
        run_as_expected("etcd", "etcd-power", "kept");
    }
}

#[test]
fn nats_loses_acknowledged_writes_in_power_failures() {
    if has(POWER_FAILURES) {
        is_not_linearizable("nats", "nats-power");
    }
}

#[test]
fn replacing_wiped_members_of_etcd_loses_nothing() {
    run_as_expected("etcd", "etcd-wiped", "kept");
}

/// Runs etcd with these reads and values. Returns the result of a check by revisions, or `None` if etcd is not
/// installed.
fn checked_by_revisions(read: &str, values: &str, code: i32) -> Option<serde_json::Value> {
    if !is_there("etcd") {
        return None;
    }
    let shell = Shell::new();
    let workload = format!(
        "[system]\nname = \"etcd\"\nread = \"{read}\"\n\
         [clients]\ncount = 6\nkeys = 3\nvalues = {values}\nmix = {{ read = 3, write = 2, cas = 0 }}\nrate = 300\n\
         ops = 100_000\ntime_limit = \"8s\"\ntimeout = \"1s\"\n\
         [[nemesis]]\nfault = \"partition\"\nshapes = [\"one\"]\ninterval = \"2s\"\nduration = \"3s\"\n"
    );
    shell.write("revisions.toml", &workload);
    shell.quorate("run revisions.toml --seed 1").ends(code);
    let history = format!("{}/history.jsonl", shell.only_run());
    let text = fs::read_to_string(shell.path(&history)).expect("it is there");
    let events: Vec<_> = text.lines().map(|line| read_json(line.as_bytes())).collect();
    let is_ok = |event: &&serde_json::Value| event["type"] == "ok";
    assert!(events.iter().filter(is_ok).count() > 100);
    assert!(events.iter().filter(is_ok).all(|event| event["version"].is_u64()), "{text}");
    let plain = shell.quorate(&format!("check {history} --json")).ends(code).json();
    assert_eq!(plain[0]["model"], "register");
    let check = format!("check --model revisioned-register {history} --json");
    Some(shell.quorate(&check).ends(code).json()[0].clone())
}

#[test]
fn linearizable_reads_of_etcd_agree_with_its_revisions() {
    let checked = checked_by_revisions("linearizable", "3", 0);
    assert!(checked.is_none_or(|checked| checked["verdict"] == "valid"));
}

#[test]
fn serializable_reads_of_etcd_contradict_its_revisions() {
    let checked = checked_by_revisions("serializable", "\"unique\"", 1);
    assert!(checked.is_none_or(|checked| checked["verdict"] == "invalid"));
}

#[test]
fn kafka_loses_records_that_only_the_leader_has_acknowledged() {
    let history = run_as_expected("kafka", "kafka-leader-only", "weaker by design");
    assert!(history.is_none_or(|history| acknowledged_when_cut_off(&history, 6, 3) > 5));
}

#[test]
fn quorum_queues_of_rabbitmq_lose_nothing() {
    run_as_expected("rabbitmq", "rabbitmq-quorum", "kept");
}

#[test]
fn quorum_queues_of_rabbitmq_lose_nothing_under_clock_skew() {
    if !has(&["faketime"]) {
        return;
    }
    run_as_expected_and("rabbitmq", "rabbitmq-clocks", "kept", "", |shell, run| {
        // The run takes at most two minutes, which touch three minutes of a correct clock.
        let minutes: BTreeSet<String> = ["n1", "n2", "n3"]
            .iter()
            .flat_map(|node| {
                let log = shell.path(&format!("{run}/log/{node}.log"));
                let log = fs::read_to_string(log).expect("it is there");
                let minute = |line: &str| Some(line.get(..16)?.to_owned());
                let dated = |minute: &String| minute.starts_with("20") && minute.contains(':');
                log.lines().filter_map(minute).filter(dated).collect::<Vec<_>>()
            })
            .collect();
        assert!(minutes.len() > 3, "{minutes:?}");
    });
}

#[test]
fn zookeeper_tolerates_clock_skew() {
    if has(&["faketime"]) {
        run_as_expected("zookeeper", "zookeeper-clocks", "not shown");
    }
}

/// Whether this machine has these features; prints what is missing otherwise.
fn has(needed: &[&str]) -> bool {
    let mut missing = features();
    missing.retain(|feature| needed.contains(&feature.name) && !feature.is_there);
    for feature in &missing {
        eprintln!("skipped: needs {} ({})", feature.name, feature.about);
    }
    missing.is_empty()
}

#[test]
fn rabbitmq_loses_transient_messages_in_a_crash() {
    run_as_expected("rabbitmq", "rabbitmq-transient", "weaker by design");
}

/// Number of updates that the first node acknowledged later than half a second after it was partitioned; earlier ones
/// may have been in flight. There are `count` clients.
fn acknowledged_when_cut_off(history: &str, count: u64, nodes: u64) -> usize {
    const UNDER_WAY: u64 = 500_000_000;
    let mut events = history.lines().map(|line| read_json(line.as_bytes()));
    let cut = events.find(|event| event["f"] == "partition").expect("there is a partition");
    let from = cut["time"].as_u64().expect("a time") + UNDER_WAY;
    let of_first = events.filter(|event| {
        event["time"].as_u64() >= Some(from)
            && event["process"]
                .as_u64()
                .is_some_and(|process| (process % count).is_multiple_of(nodes))
    });
    of_first
        .filter(|event| event["type"] == "ok" && event["f"] != "read" && event["f"] != "poll")
        .count()
}

#[test]
fn glusterfs_without_a_quorum_loses_acknowledged_writes() {
    run_as_expected("glusterfs", "glusterfs-split-brain", "weaker by design");
}

#[test]
fn ceph_loses_writes_with_the_disk_of_a_single_replica() {
    run_as_expected("ceph", "ceph-min-size-1", "weaker by design");
}

#[test]
fn hbase_loses_writes_that_skip_the_log() {
    run_as_expected("hbase", "hbase-skip-wal", "weaker by design");
}

#[test]
fn an_isolated_namenode_of_hdfs_returns_old_files() {
    is_not_linearizable("hdfs", "hdfs-isolated");
}

#[test]
fn redis_loses_acknowledged_writes_on_failover() {
    let history = run_as_expected("redis", "redis-async", "weaker by design");
    assert!(history.is_none_or(|history| acknowledged_when_cut_off(&history, 6, 3) > 100));
}

#[test]
fn a_partitioned_redis_primary_acknowledges_nothing_with_wait() {
    let history = run_as_expected("redis", "redis-wait-alone", "weaker by design");
    assert!(history.is_none_or(|history| acknowledged_when_cut_off(&history, 6, 3) == 0));
}

#[test]
fn redis_loses_acknowledged_writes_even_with_wait() {
    let history = run_as_expected("redis", "redis-wait", "weaker by design");
    assert!(history.is_none_or(|history| acknowledged_when_cut_off(&history, 10, 5) > 100));
}

#[test]
fn redis_cluster_loses_writes_of_a_partitioned_primary() {
    let history = run_as_expected("redis-cluster", "redis-cluster", "weaker by design");
    let Some(history) = history else { return };
    assert!(acknowledged_when_cut_off(&history, 6, 3) > 5);
    assert!(history.contains("\"cluster-down\""), "the primary has noticed the partition");
    assert!(history.contains("\"moved\""), "clients stay with their node");
}

#[test]
fn plain_reads_of_zookeeper_are_stale() {
    run_as_expected("zookeeper", "zookeeper-plain", "weaker by design");
}

#[test]
fn reads_of_zookeeper_after_a_sync_are_not_stale() {
    run_as_expected("zookeeper", "zookeeper-sync", "not shown");
}

#[test]
fn a_replaced_leader_of_nats_answers_with_old_values() {
    run_as_expected("nats", "nats-leader", "weaker by design");
}

#[test]
fn plain_reads_of_ovsdb_are_stale() {
    run_as_expected("ovsdb", "ovsdb-any", "weaker by design");
}

#[test]
fn the_primary_of_postgresql_is_linearizable() {
    run_as_expected("postgresql", "postgresql-primary", "kept");
}

#[test]
fn serializable_transactions_of_postgresql_are_serializable() {
    run_as_expected("postgresql", "postgresql-serializable", "not shown");
}

#[test]
fn transactions_of_galera_lose_updates() {
    run_as_expected("galera", "galera-repeatable-read", "weaker by design");
}

#[test]
fn default_reads_of_galera_are_stale_at_an_isolated_node() {
    run_as_expected("galera", "galera-local", "weaker by design");
}

#[test]
fn stale_reads_of_consul_are_stale() {
    run_as_expected("consul", "consul-stale", "weaker by design");
}
