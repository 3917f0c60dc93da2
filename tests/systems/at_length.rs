//! Every workload of a system, several times: what is guaranteed must hold in each run. How often a run ends as
//! expected is a measurement, which `.ci/weekly` records.

use std::fs;
use std::process::Command;
use std::time::Duration;

use super::shell::{Shell, project, read_json};
use super::{is_there, release_for_guarantees};
use crate::skip::skip;

/// The number of runs of each workload; without it, these tests are skipped.
const RUNS: &str = "QUORATE_RUNS";

/// A workload whose system breaks its guarantee of fresh reads in rare runs, as its page in the manual says.
const RARELY_STALE: &str = "glusterfs-quorum.toml";

/// How long after a partition has healed a read of that workload may be stale.
const STALE_FOR: Duration = Duration::from_secs(3);

/// Whether a run has lost a write, or has left replicas that differ.
fn has_lasting_damage(shell: &Shell) -> bool {
    let verdict = shell.json(&format!("{}/verdict.json", shell.only_run()));
    let violations = verdict["violations"].as_array().expect("it is a list");
    let headline = verdict["headline"]["text"].as_str().expect("there is a headline");
    violations.iter().any(|it| it["anomaly"] == "lost-write") || headline.contains("no convergence")
}

/// Whether the history of a run is regular without the reads that ended just after a partition had healed.
fn is_only_stale_after_heals(shell: &Shell) -> bool {
    let history = fs::read_to_string(shell.path(&format!("{}/history.jsonl", shell.only_run())));
    let mut excused_until = Duration::ZERO;
    let mut rest = String::new();
    for line in history.expect("it is readable").lines() {
        let mut event = read_json(line.as_bytes());
        let time = Duration::from_nanos(event["time"].as_u64().expect("an event has a time"));
        if event["f"] == "heal" {
            excused_until = time + STALE_FOR;
        } else if event["f"] == "read" && event["type"] == "ok" && time < excused_until {
            event["type"] = "fail".into();
        }
        rest += &format!("{event}\n");
    }
    shell.write("rest.jsonl", rest);
    shell.quorate("check rest.jsonl --consistency regular").code == Some(0)
}

/// Copies the store of a run that was not as expected, since a real run cannot be replayed. Returns the folder.
fn keep(shell: &Shell, name: &str, seed: u32) -> String {
    let folder = format!("{}/{name}-{seed}", env!("CARGO_TARGET_TMPDIR"));
    let _ = fs::remove_dir_all(&folder);
    let copied = Command::new("cp").arg("-r").arg(shell.path("")).arg(&folder).status();
    assert!(copied.is_ok_and(|status| status.success()), "{folder}");
    folder
}

fn run_all(system: &str) {
    let Some(runs) = std::env::var(RUNS).ok().and_then(|runs| runs.parse::<u32>().ok()) else {
        return skip(format!("{RUNS}, the number of runs of each workload, such as 10"));
    };
    if !is_there(system) {
        return;
    }
    let files = fs::read_dir(project("workloads/systems")).expect("there are workloads");
    let names = files.map(|file| file.expect("it is readable").file_name().into_string());
    let names = names.map(|name| name.expect("a name in UTF-8"));
    let release = release_for_guarantees(system);
    let mut failures = Vec::new();
    for name in names.filter(|name| name.starts_with(&format!("{system}-"))) {
        // Each shows a bug of the tested version, in some of its runs.
        if ["etcd-slow-paused.toml", "etcd-snapshot-power.toml", "zookeeper-overwrite.toml"]
            .contains(&name.as_str())
        {
            continue;
        }
        let path = project(&format!("workloads/systems/{name}"));
        let mut shown = 0;
        for seed in 1..=runs {
            let shell = Shell::new();
            let called = shell.quorate(&format!("run {path} --seed {seed} {release}"));
            // Even a workload that looks for an anomaly must keep the guarantee that it has.
            let is_bug = called.code == Some(1) && called.out.starts_with("✗ BUG");
            let is_known = is_bug
                && name == RARELY_STALE
                && !has_lasting_damage(&shell)
                && is_only_stale_after_heals(&shell);
            let has_verdict = matches!(called.code, Some(0..=2));
            if is_bug && !is_known || !has_verdict {
                failures.push(format!("{name}, seed {seed}"));
            }
            shown += u32::from(called.code == Some(0));
            let headline = called.out.lines().chain(called.err.lines()).next().unwrap_or_default();
            println!("{name}, seed {seed}: {headline}");
            if called.code != Some(0) {
                println!("{}{}kept in {}", called.out, called.err, keep(&shell, &name, seed));
            }
        }
        println!("measured: {name}: {shown} of {runs}");
    }
    assert!(failures.is_empty(), "{failures:?}");
}

macro_rules! systems {
    ($($system:ident)*) => {
        $(#[test]
        fn $system() {
            run_all(stringify!($system));
        })*
    };
}

systems!(cassandra ceph consul etcd galera glusterfs hbase hdfs kafka mongodb nats ovsdb postgresql rabbitmq redis zookeeper);
