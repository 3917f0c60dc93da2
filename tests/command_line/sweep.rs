//! No database, shape of a cluster and command ends in an internal error, and what one command stores, the next one reads.

use std::env;

use quorate_databases::MODELLED_SYSTEMS;
use rand::rngs::ChaCha8Rng;
use rand::seq::IndexedRandom as _;
use rand::{RngExt as _, SeedableRng as _};

use super::{Shell, questions};
use crate::size::{all_or_each, full_or};

/// Each with its number of replicas.
const SHAPES: [(&str, u16); 11] = [
    ("--rf a=1,b=1,c=1", 3),
    ("--rf 1", 1),
    ("--rf a=2,b=1", 3),
    ("--rf 2", 2),
    ("--rf a=3", 3),
    ("--rf 4", 4),
    ("--rf a=1,b=4", 5),
    ("--rf 3 --nodes 6", 3),
    ("--rf a=2,b=2,c=1", 5),
    ("--rf 5", 5),
    ("--rf a=1,b=1", 2),
];
const FAULTS: [&str; 6] =
    ["partition", "partition,kill", "wipe", "pause,partition", "clock-skew,partition", "crash"];

/// Puts one cluster to every command. Returns the number of its runs that were shrunk.
fn try_cluster(
    cluster: &str,
    replicas: u16,
    rng: &mut ChaCha8Rng,
    failures: &mut Vec<String>,
) -> usize {
    let shell = Shell::new();
    let mut call = |arguments: &str, may_refuse: bool| {
        let called = shell.quorate(arguments);
        let has_answer = matches!(called.code, Some(0..=2));
        let has_failed_inside =
            called.err.contains("panicked") || called.err.contains("verdict is not affected");
        if has_failed_inside || !(has_answer || may_refuse && called.code == Some(254)) {
            failures.push(format!("{cluster}: {arguments}: {:?}\n{}", called.code, called.err));
        }
        called.code
    };
    let faults = FAULTS.choose(rng).expect("there are some");
    let load = format!(
        "--nemesis {faults} --ops 150 --keys 1 --seed {} --expect linearizable",
        rng.random_range(1..1000)
    );
    call(&format!("explain {cluster} --failures 1 --restart --details --html e.html"), true);
    call(&format!("init {cluster}"), true);
    call(&format!("prove {cluster} --states 200"), true);
    call(&format!("compare {cluster} --ops 30 --rounds 1 --nemesis node-down --html c.html"), true);
    // It simulates every combination of settings, which takes minutes with more replicas.
    if replicas <= 3 && rng.random_ratio(1, 4) {
        call(&format!("recommend {cluster} --rounds 1"), true);
    }
    if call(&format!("torture {cluster} {load} --runs 2 --archive nights"), true) == Some(1) {
        call("regress nights/findings", false);
    }
    if call(&format!("run {cluster} {load}"), true) != Some(1) {
        return 0;
    }
    let run = shell.only_run();
    call(&format!("replay {run}"), false);
    if call(&format!("shrink {run} --save small.toml"), false) != Some(0) {
        return 0;
    }
    call("run small.toml --seed 1", false);
    1
}

#[test]
fn a_cluster_with_data_centres_is_shrunk() {
    let called = Shell::new()
        .quorate("torture zookeeper --rf x=1,y=1,z=1 --runs 2 --ops 200 --expect linearizable")
        .ends(1);
    assert!(called.err.is_empty() && called.out.contains("-shrunk.toml"), "{called:#?}");
}

#[test]
fn no_database_shape_or_command_ends_in_an_internal_error() {
    let seed = env::var("QUORATE_SWEEP_SEED").map_or(1, |seed| seed.parse().unwrap());
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let shapes = questions(full_or(2, 1), SHAPES.len());
    let mut failures = Vec::new();
    let mut shrunk = 0;
    // The first is Cassandra, whose answers take longest.
    let systems = MODELLED_SYSTEMS.iter().enumerate().skip(full_or(0, 1));
    for (first, system) in all_or_each(systems, 3) {
        for (shape, replicas) in SHAPES.iter().cycle().skip(first).take(shapes) {
            let mut cluster = format!("{} {shape}", system.name);
            for setting in system.settings.sample(&mut rng, 2) {
                let values: Vec<_> = setting
                    .values(*replicas)
                    .filter(|value| !value.to_string().contains(' '))
                    .collect();
                cluster.extend(
                    values
                        .choose(&mut rng)
                        .map(|value| format!(" --set {}={value}", setting.option)),
                );
            }
            shrunk += try_cluster(&cluster, *replicas, &mut rng, &mut failures);
        }
    }
    assert!(failures.is_empty(), "seed {seed}:\n{}", failures.join("\n"));
    assert!(shrunk >= shapes, "only {shrunk} runs were shrunk");
}
