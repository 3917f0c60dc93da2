//! Runbooks and deletes on real databases.

use serde_json::Value;

use crate::attempts::{or_miss, until_shown};
use crate::runbooks::{LOSSES, draw};
use crate::shell::{Shell, read_json};
use crate::{is_there, release_for_guarantees};

/// Runs each workload once on Cassandra, and returns their rows. A campaign keeps its cluster from one to the next.
fn on_cassandra(shell: &Shell, workloads: &[String]) -> Vec<Value> {
    let (names, count) = (workloads.join(" "), workloads.len());
    let called = shell.quorate(&format!(
        "torture {names} --system cassandra --runs {count} --shrink-runs 0 --store real"
    ));
    assert!(!called.out.contains("BUG"), "{called:#?}");
    let text =
        std::fs::read_to_string(shell.path("real/rows.jsonl")).expect("the campaign has begun");
    let mut rows: Vec<Value> = text.lines().map(|line| read_json(line.as_bytes())).collect();
    assert_eq!(rows.len(), count, "{called:#?}");
    // A row leaves out the usual judgement.
    for row in rows.iter_mut().filter(|row| row["judgement"].is_null()) {
        row["judgement"] = "kept".into();
    }
    for row in rows.iter_mut().filter(|row| {
        row["judgement"] == "kept" && row["assessment"]["gaps"] != serde_json::json!([])
    }) {
        row["judgement"] = "inconclusive".into();
    }
    rows.sort_by_key(|row| row["trial"].as_u64());
    rows
}

/// Repeats the built-in runbooks that have not yet had this judgement.
fn until_judged<'n>(names: impl Iterator<Item = &'n str>, judgement: &str) {
    let mut left: Vec<String> = names.map(|name| format!("lifecycle/{name}")).collect();
    until_shown(|| {
        let mut rows = on_cassandra(&Shell::new(), &left).into_iter();
        left.retain(|_| rows.next().is_some_and(|row| row["judgement"] != judgement));
        or_miss(left.is_empty(), left.join(", "))
    });
}

#[test]
fn cassandra_shows_each_loss() {
    if is_there("cassandra") {
        until_judged(LOSSES.iter().map(|(loss, _)| *loss), "weaker by design");
    }
}

#[test]
fn cassandra_loses_nothing_with_each_remedy() {
    if is_there("cassandra") {
        until_judged(LOSSES.iter().map(|(_, remedy)| *remedy).chain(["members"]), "kept");
    }
}

#[test]
fn cassandra_keeps_its_data_with_the_commands_of_nodetool_that_explain_passes() {
    if !is_there("cassandra") {
        return;
    }
    for (steps, like) in [
        (
            "write; nodetool repair --full; wipe n1; nodetool repair --full; wipe n2; nodetool repair --full; read",
            "rf = 3",
        ),
        (
            "clients in eu; write; add data centre us; nodetool rebuild eu; clients in us; read",
            "rf = 'eu=3,us=3'\nsettings = { read = 'LOCAL_QUORUM', write = 'ALL' }",
        ),
    ] {
        let shell = Shell::new();
        shell.write(
            "w.toml",
            format!(
                "runbook = \"{}\"\n[like]\ndatabase = 'cassandra'\n{like}",
                steps.replace("; ", "\\n")
            ),
        );
        shell.quorate("explain w.toml").ends(0);
        shell.quorate("run w.toml --system cassandra --seed 1").ends(0);
    }
}

#[test]
fn cassandra_shows_no_anomaly_that_its_model_excludes() {
    if !is_there("cassandra") {
        return;
    }
    let shell = Shell::new();
    let simulate = |seed: u64| {
        let name = format!("drawn-{seed}.toml");
        shell.write(&name, draw(seed, 1));
        let run = shell.quorate(&format!("run {name} --seed {seed} --json")).json();
        // Where the model excludes nothing, a real run cannot refute it.
        (run["promise"]["condition"] != "nothing").then_some((name, run))
    };
    let (names, simulated): (Vec<String>, Vec<Value>) = (0..).filter_map(simulate).take(12).unzip();
    let rows = on_cassandra(&shell, &names);
    for ((name, model), real) in names.iter().zip(&simulated).zip(&rows) {
        let is_excluded = |anomaly: &Value| match model["promise"]["condition"].as_str() {
            Some("linearizable") => true,
            Some("eventual") => false,
            _ => ["stale-read", "lost-write"].iter().any(|name| anomaly == name),
        };
        println!(
            "{name}: {}; simulated: {}; real: {} {}",
            model["promise"]["condition"], model["judgement"], real["judgement"], real["found"]
        );
        assert!(model["judgement"] != "broken" && real["judgement"] != "broken", "{name}: {real}");
        assert!(!real["found"].as_array().into_iter().flatten().any(is_excluded), "{name}: {real}");
    }
    assert!(rows.iter().any(|row| row["judgement"] == "kept"), "{rows:#?}");
}

/// Without faults, reads find nothing after a delete.
fn deletes(system: &str) {
    if !is_there(system) {
        return;
    }
    let release = Some(release_for_guarantees(system)).filter(|it| !it.is_empty());
    // The usual reads of Galera are stale even without faults.
    let mode = if system == "galera" { " --read sync" } else { "" };
    let option = release.unwrap_or_else(|| format!("--system {system}{mode}"));
    until_shown(|| {
        let shell = Shell::new();
        let called = shell.quorate(&format!(
            "run {option} --delete-fraction 0.2 --nemesis none --ops 1000 --time-limit 40s --json"
        ));
        assert_ne!(called.json()["judgement"], "broken", "{called:#?}");
        let history =
            std::fs::read_to_string(shell.path(&format!("{}/history.jsonl", shell.only_run())));
        let events: Vec<Value> =
            history.expect("it is stored").lines().map(|line| read_json(line.as_bytes())).collect();
        let count = |f: &str| {
            events
                .iter()
                .filter(|it| it["f"] == f && it["type"] == "ok" && it["value"].is_null())
                .count()
        };
        or_miss(
            count("delete") >= 10 && count("read") >= 10 && called.json()["verdict"] == "valid",
            &called.out,
        )
    });
}

macro_rules! deletes_of {
    ($($system:ident),*) => {
        mod deletes {
            $(#[test] fn $system() { super::deletes(stringify!($system)); })*

            mod sample {
                #[test]
                fn etcd() {
                    super::super::deletes("etcd");
                }
            }
        }
    };
}

deletes_of!(ceph, consul, galera, hbase, hdfs, mongodb, nats, ovsdb, postgresql, redis, zookeeper);
