//! Real systems with known guarantees get the expected verdicts. One or two workloads of each are here;
//! `at_length` has the others.

use std::collections::BTreeSet;
use std::fs;

use quorate_nodes::machine::features;

use super::attempts::{Attempt, or_miss, until_shown};
use super::left::assert_nothing_runs_in;
use super::shell::{Called, Shell, project, read_json};
use super::{is_there, release_for_guarantees};
use crate::skip::skip;

/// What power failures need.
const POWER_FAILURES: &[&str] = &["root", "mkfs.ext4", "xfs_io"];

/// A run of a workload that has ended, and has left nothing behind.
struct Run {
    shell: Shell,
    /// The directory of the run.
    dir: String,
    verdict: serde_json::Value,
}

impl Run {
    /// Runs a workload with these options.
    #[track_caller]
    fn of(system: &str, workload: &str, options: &str) -> (Self, Called) {
        let shell = Shell::new();
        let path = project(&format!("workloads/systems/{workload}.toml"));
        // A run that expects an allowed anomaly also tests every guarantee.
        let release = release_for_guarantees(system);
        let called = shell.quorate(&format!("run {path} --seed 1 {release} {options}"));
        // Each caller asserts the exact code: with `ends`, or with `shows` if it needs an anomaly.
        assert!(matches!(called.code, Some(0..=2)), "{called:#?}");
        let dir = shell.only_run();
        let verdict = shell.json(&format!("{dir}/verdict.json"));
        assert_ne!(verdict["judgement"], "broken", "{verdict:#}");
        assert_eq!(verdict["system"]["name"], system);
        assert!(verdict["cluster"].is_null(), "a real system has no cluster settings: {verdict}");
        let logs = fs::read_dir(shell.path(&format!("{dir}/log")));
        assert!(logs.is_ok_and(|logs| logs.count() >= 3));
        assert!(!shell.path(&format!("{dir}/disks")).exists(), "disks are left");
        assert_nothing_runs_in(&shell.path(""));
        (Self { shell, dir, verdict }, called)
    }

    /// Whether the run has tested something, and each of its faults has met operations.
    fn has_evidence(&self) -> bool {
        let evidence = &self.verdict["evidence"];
        let faults = evidence["faults"].as_object().expect("there were faults");
        // A node that is down may refuse every operation.
        let met = |(kind, fault): (&String, &serde_json::Value)| {
            kind == "crash" || fault["ops"].as_u64() > Some(0)
        };
        evidence["vacuous"] == "" && !faults.is_empty() && faults.iter().all(met)
    }

    /// Misses unless the run has shown the anomaly that its workload expects.
    #[track_caller]
    fn shows_anomaly(&self, called: Called) -> Attempt {
        called.shows(0)?;
        assert_eq!(self.verdict["judgement"], "weaker-by-design", "{:#}", self.verdict);
        // Lag is no loss, and a workload for a loss must have evidence of it.
        let violations = self.verdict["violations"].as_array().expect("it is a list");
        let has_loss = violations.iter().any(|violation| violation["anomaly"] == "lost-write");
        match self.verdict["expected"].as_str() {
            Some("stale-read") => assert!(!has_loss, "{:#}", self.verdict),
            Some("lost-write") => or_miss(has_loss, "no write is shown to be lost")?,
            _ => {}
        }
        or_miss(self.has_evidence(), &self.verdict["evidence"])
    }

    fn history(&self) -> String {
        let path = self.shell.path(&format!("{}/history.jsonl", self.dir));
        fs::read_to_string(path).expect("it is there")
    }

    /// Misses unless the first node has acknowledged more than `least` updates while it was partitioned.
    fn acknowledges_when_cut_off(&self, count: u64, nodes: u64, least: usize) -> Attempt {
        let found = acknowledged_when_cut_off(&self.history(), count, nodes);
        or_miss(found > least, format!("only {found} updates are acknowledged in the partition"))
    }
}

/// Runs a workload once: its guarantee must hold, with this judgement. `None` if the system is not installed.
#[track_caller]
fn holds(system: &str, workload: &str, judgement: &str) -> Option<Run> {
    if !is_there(system) {
        return None;
    }
    let (run, called) = Run::of(system, workload, "");
    called.ends(0);
    assert_eq!(run.verdict["judgement"], judgement.replace(' ', "-"), "{:#}", run.verdict);
    assert!(run.has_evidence(), "{:#}", run.verdict);
    Some(run)
}

/// A workload must show the anomaly that it expects, and that the system allows.
#[track_caller]
fn is_weaker(system: &str, workload: &str) -> Option<Run> {
    is_weaker_and(system, workload, "", |_| Ok(()))
}

/// Runs a workload until it violates linearizability, which the system does not guarantee.
#[track_caller]
fn is_not_linearizable(system: &str, workload: &str) {
    is_weaker_and(system, workload, "--until-violation", |_| Ok(()));
}

/// Like [`is_weaker`], with more options, and with more that the run must show.
#[track_caller]
fn is_weaker_and(
    system: &str,
    workload: &str,
    options: &str,
    shows_more: impl Fn(&Run) -> Attempt,
) -> Option<Run> {
    is_there(system).then(|| {
        until_shown(|| {
            let (run, called) = Run::of(system, workload, options);
            run.shows_anomaly(called)?;
            shows_more(&run).map(|()| run)
        })
    })
}

#[test]
fn reads_of_cassandra_at_one_are_stale() {
    is_weaker("cassandra", "cassandra-one");
}

#[test]
fn local_quorums_of_cassandra_are_only_stale_across_data_centres() {
    let Some(run) = is_weaker("cassandra", "cassandra-local-quorum") else { return };
    let within = run.verdict["in_data_centres"].as_array().expect("there are data centres");
    assert!(within.iter().map(|one| &one["judgement"]).eq(["kept", "kept"]), "{within:?}");
}

#[test]
fn writes_of_cassandra_at_each_quorum_leave_no_stale_reads() {
    if is_there("cassandra") {
        let (run, called) = Run::of("cassandra", "cassandra-each-quorum", "");
        called.ends(0);
        let violations = run.verdict["violations"].as_array().expect("it is a list");
        assert!(violations.iter().all(|one| one["anomaly"] != "stale-read"), "{:#}", run.verdict);
    }
}

#[test]
fn mongodb_loses_writes_that_only_the_primary_has_acknowledged() {
    is_weaker("mongodb", "mongodb-w1");
}

#[test]
fn majority_reads_of_mongodb_are_stale() {
    is_weaker("mongodb", "mongodb-majority");
}

#[test]
fn linearizable_reads_of_mongodb_are_linearizable() {
    holds("mongodb", "mongodb-linearizable", "kept");
}

#[test]
fn etcd_loses_nothing_in_power_failures() {
    if has(POWER_FAILURES) {
        holds("etcd", "etcd-power", "kept");
    }
}

#[test]
fn replacing_wiped_members_of_etcd_loses_nothing() {
    holds("etcd", "etcd-wiped", "kept");
}

/// Runs etcd with these reads and values. Returns the result of a check by revisions.
fn checked_by_revisions(read: &str, values: &str, code: i32) -> Attempt<serde_json::Value> {
    let shell = Shell::new();
    let workload = format!(
        "[system]\nname = \"etcd\"\nread = \"{read}\"\n\
         [clients]\ncount = 6\nkeys = 3\nvalues = {values}\nmix = {{ read = 3, write = 2, cas = 0 }}\nrate = 300\n\
         ops = 100_000\ntime_limit = \"8s\"\ntimeout = \"1s\"\n\
         [[nemesis]]\nfault = \"partition\"\nshapes = [\"one\"]\ninterval = \"2s\"\nduration = \"3s\"\n"
    );
    shell.write("revisions.toml", &workload);
    let called = shell.quorate("run revisions.toml --seed 1").shows(code)?;
    assert!(!called.out.starts_with("✗ BUG"), "{}", called.out);
    let history = format!("{}/history.jsonl", shell.only_run());
    let text = fs::read_to_string(shell.path(&history)).expect("it is there");
    let events: Vec<_> = text.lines().map(|line| read_json(line.as_bytes())).collect();
    let is_ok = |event: &&serde_json::Value| event["type"] == "ok";
    assert!(events.iter().filter(is_ok).count() > 100);
    assert!(events.iter().filter(is_ok).all(|event| event["version"].is_u64()), "{text}");
    let plain = shell.quorate(&format!("check {history} --json")).ends(code).json();
    assert_eq!(plain[0]["model"], "register");
    let check = format!("check --model revisioned-register {history} --json");
    Ok(shell.quorate(&check).ends(code).json()[0].clone())
}

#[test]
fn linearizable_reads_of_etcd_agree_with_its_revisions() {
    if is_there("etcd") {
        let checked = checked_by_revisions("linearizable", "3", 0).expect("it is linearizable");
        assert_eq!(checked["verdict"], "valid");
    }
}

#[test]
fn serializable_reads_of_etcd_contradict_its_revisions() {
    if is_there("etcd") {
        let checked = until_shown(|| checked_by_revisions("serializable", "\"unique\"", 1));
        assert_eq!(checked["verdict"], "invalid");
    }
}

#[test]
fn kafka_loses_records_that_only_the_leader_has_acknowledged() {
    is_weaker_and("kafka", "kafka-leader-only", "", |run| run.acknowledges_when_cut_off(6, 3, 5));
}

#[test]
fn quorum_queues_of_rabbitmq_lose_nothing() {
    holds("rabbitmq", "rabbitmq-quorum", "kept");
}

#[test]
fn quorum_queues_of_rabbitmq_lose_nothing_under_clock_skew() {
    if !has(&["faketime"]) {
        return;
    }
    let Some(Run { shell, dir: run, .. }) = holds("rabbitmq", "rabbitmq-clocks", "kept") else {
        return;
    };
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
}

#[test]
fn zookeeper_tolerates_clock_skew() {
    if has(&["faketime"]) {
        holds("zookeeper", "zookeeper-clocks", "not shown");
    }
}

/// Whether this machine has these features; prints what is missing otherwise.
fn has(needed: &[&str]) -> bool {
    let mut missing = features();
    missing.retain(|feature| needed.contains(&feature.name) && !feature.is_there);
    for feature in &missing {
        skip(format!("{} ({})", feature.name, feature.about));
    }
    missing.is_empty()
}

#[test]
fn rabbitmq_loses_transient_messages_in_a_crash() {
    is_weaker("rabbitmq", "rabbitmq-transient");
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
fn glusterfs_without_a_quorum_has_a_split_brain() {
    is_weaker("glusterfs", "glusterfs-split-brain");
}

#[test]
fn ceph_loses_writes_with_the_disk_of_a_single_replica() {
    is_weaker("ceph", "ceph-min-size-1");
}

#[test]
fn ceph_recovers_from_repeated_kills_of_all_nodes() {
    if !is_there("ceph") {
        return;
    }
    let shell = Shell::new();
    // Nobody is left to mark an OSD down, so it comes back while the monitors still take it to be up.
    let workload = "[system]\nname = 'ceph'\n[cluster]\nstart_timeout = '3m'\n\
                    [clients]\nrate = 30\nops = 100_000\ntime_limit = '50s'\ntimeout = '2s'\nrecovery = '150s'\n\
                    [[nemesis]]\nfault = 'crash'\ntargets = ['all']\ninterval = '20s'\nduration = '100ms'\n";
    shell.write("kills.toml", workload);
    shell.quorate("run kills.toml --seed 1").ends(0);
}

#[test]
fn hbase_loses_writes_that_skip_the_log() {
    is_weaker("hbase", "hbase-skip-wal");
}

#[test]
fn an_isolated_namenode_of_hdfs_returns_old_files() {
    is_not_linearizable("hdfs", "hdfs-isolated");
}

#[test]
fn redis_loses_acknowledged_writes_on_failover() {
    is_weaker_and("redis", "redis-async", "", |run| run.acknowledges_when_cut_off(6, 3, 100));
}

#[test]
fn a_partitioned_redis_primary_acknowledges_nothing_with_wait() {
    if !is_there("redis") {
        return;
    }
    until_shown(|| {
        let (run, called) = Run::of("redis", "redis-wait-alone", "");
        assert_eq!(acknowledged_when_cut_off(&run.history(), 6, 3), 0);
        run.shows_anomaly(called)
    });
}

#[test]
fn redis_loses_acknowledged_writes_even_with_wait() {
    is_weaker_and("redis", "redis-wait", "", |run| run.acknowledges_when_cut_off(10, 5, 100));
}

#[test]
fn redis_cluster_loses_writes_of_a_partitioned_primary() {
    is_weaker_and("redis-cluster", "redis-cluster", "", |run| {
        run.acknowledges_when_cut_off(6, 3, 5)?;
        let history = run.history();
        or_miss(history.contains("\"cluster-down\""), "the primary has not noticed the partition")?;
        or_miss(history.contains("\"moved\""), "no client has stayed with its node")
    });
}

#[test]
fn reads_of_zookeeper_after_a_sync_are_not_stale() {
    holds("zookeeper", "zookeeper-sync", "not shown");
}

#[test]
fn a_replaced_leader_of_nats_answers_with_old_values() {
    is_weaker("nats", "nats-leader");
}

#[test]
fn plain_reads_of_ovsdb_are_stale() {
    is_weaker("ovsdb", "ovsdb-any");
}

#[test]
fn the_primary_of_postgresql_is_linearizable() {
    holds("postgresql", "postgresql-primary", "kept");
}

#[test]
fn serializable_transactions_of_postgresql_are_serializable() {
    holds("postgresql", "postgresql-serializable", "not shown");
}

#[test]
fn transactions_of_galera_lose_updates() {
    is_weaker("galera", "galera-repeatable-read");
}

#[test]
fn default_reads_of_galera_are_stale_at_an_isolated_node() {
    is_weaker("galera", "galera-local");
}

#[test]
fn stale_reads_of_consul_are_stale() {
    is_weaker("consul", "consul-stale");
}

#[test]
fn quorums_of_cassandra_are_linearizable_while_clocks_agree() {
    if is_there("cassandra") {
        until_shown(|| {
            Shell::new()
                .quorate("run --system cassandra --read QUORUM --write QUORUM --nemesis partition --seed 2")
                .shows(0)
        });
    }
}

#[test]
fn cassandra_is_not_accused_of_replicas_that_wait_for_a_repair() {
    if is_there("cassandra") {
        let called = Shell::new().quorate("run --system cassandra --read ONE --write ONE --seed 2");
        // Linearizability is expected, but not guaranteed: 1 if the timing shows an anomaly, and 2 if it does not.
        assert!(matches!(called.code, Some(1 | 2)) && !called.out.contains("BUG"), "{called:#?}");
    }
}

mod sample {
    use super::*;

    #[test]
    fn etcd_is_linearizable_under_partitions_and_crashes() {
        holds("etcd", "etcd-linearizable", "kept");
    }

    #[test]
    fn serializable_reads_of_etcd_are_stale_in_a_partition() {
        let Some(Run { shell, dir, .. }) = is_weaker("etcd", "etcd-serializable") else { return };
        let model = shell.quorate(&format!("shrink {dir} --save model.toml --json")).ends(0).json();
        assert_eq!(model["anomaly"], "stale-read");
        shell.quorate("run model.toml --store model").ends(0);
    }

    #[test]
    fn nats_loses_acknowledged_writes_in_power_failures() {
        if has(POWER_FAILURES) && is_there("nats") {
            until_shown(|| {
                let (run, called) = Run::of("nats", "nats-power", "--until-violation");
                // Servers that all lose unsynced data may not serve the stream again, and then no read can show the loss.
                or_miss(!called.out.starts_with("✗ Did not recover"), &called.out)?;
                run.shows_anomaly(called)
            });
        }
    }

    #[test]
    fn plain_reads_of_zookeeper_are_stale() {
        is_weaker("zookeeper", "zookeeper-plain");
    }
}
