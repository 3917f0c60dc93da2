//! A correct cluster is never accused. A dozen runs would miss a false alarm that strikes one run in fifty.

use quorate::workload::SYSTEMS;
use serde_json::Value;

use crate::program::quorate;
use crate::size::{all_or_each, full_or};

/// The options for the settings that `recommend` puts first. It requires linearizability and durability, and otherwise
/// prefers what comes nearest.
fn strongest_settings(cluster: &str) -> String {
    let (_, answer) = quorate(&format!("recommend {cluster} --failures 0 --rounds 1"));
    let best = &answer["settings"][0];
    let words = best["arguments"].as_array().unwrap_or_else(|| panic!("{cluster}: {answer}"));
    let mut words: Vec<&str> = words.iter().filter_map(Value::as_str).collect();
    // Any requirement includes durability, which the campaign then tests, too.
    let unmet = best["unmet"].as_array().expect("a list");
    if unmet.iter().all(|requirement| requirement == "consistency") {
        words.push("--failures 0");
    }
    words.join(" ")
}

fn every_database_passes(replicas: &str, first: usize) {
    let asked = std::env::var("QUORATE_SEEDS").ok().map(|count| count.parse().expect("a number"));
    let runs: u32 = asked.unwrap_or(full_or(200, 6));
    let mut names: Vec<&str> = SYSTEMS.iter().map(|system| system.name).collect();
    // The two samples have different databases.
    names.rotate_left(first);
    let mut failures = Vec::new();
    for name in all_or_each(names, 7) {
        let settings = strongest_settings(&format!("{name} --rf {replicas}"));
        let command = format!("torture {name} {settings} --runs {runs} --seed 1 --jobs 1");
        let (code, result) = quorate(&command);
        let line = format!("quorate {command}: {}", result["headline"]["text"]);
        println!("{line}");
        if code != 0 {
            failures.push(line);
        }
    }
    assert!(failures.is_empty(), "{failures:#?}");
}

#[test]
fn every_database_passes_in_one_data_centre() {
    every_database_passes("3", 0);
}

#[test]
fn every_database_passes_in_three_data_centres() {
    every_database_passes("a=1,b=1,c=1", 3);
}
