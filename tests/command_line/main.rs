//! The command line: exit codes, output, errors, and files left on disk.

// Clippy allows `use super::*` in tests, but only knows those of the standard harness.
#![allow(clippy::wildcard_imports)]

#[macro_use]
extern crate quorate_test_attribute;

mod advice;
mod after_verdict;
mod agreement;
mod applications;
#[cfg(unix)]
mod awkward_names;
mod bad_workloads;
mod campaigns;
#[cfg(target_os = "linux")]
mod capped;
mod caveats;
mod choices;
mod compare;
mod conditions;
#[cfg(unix)]
mod corpus;
mod damaged;
mod data_centres;
mod deployments;
mod durability;
#[cfg(unix)]
mod examples;
mod explain;
#[cfg(unix)]
mod fake_redis;
mod fields;
#[cfg(unix)]
#[path = "../common/five_nights.rs"]
mod five_nights;
mod gate;
mod hidden_characters;
mod histories;
#[cfg(target_os = "linux")]
mod install;
#[cfg(unix)]
mod interrupted;
mod letter_case;
mod lifecycle;
#[cfg(unix)]
mod limits;
#[cfg(target_os = "linux")]
mod memory;
#[cfg(not(any(feature = "object-storage", feature = "parquet", feature = "tls")))]
mod missing_features;
#[cfg(unix)]
#[path = "../common/needs.rs"]
mod needs;
#[cfg(unix)]
mod newcomers;
#[cfg(unix)]
mod next;
#[cfg(unix)]
mod night_ranks;
#[cfg(unix)]
mod night_recovery;
mod nightly;
#[cfg(unix)]
mod nights;
#[cfg(feature = "object-storage")]
mod object_storage;
mod objects;
mod options;
mod outages;
mod outputs;
mod own_logs;
mod own_models;
mod own_quorums;
#[cfg(feature = "parquet")]
mod parquet;
mod plans;
mod price;
mod procedures;
mod proofs;
#[cfg(unix)]
mod reach;
#[cfg(unix)]
mod recipes;
#[cfg(target_os = "linux")]
mod reference;
mod regressions;
#[cfg(unix)]
mod releases;
#[cfg(unix)]
mod renderers;
mod repositories;
#[cfg(unix)]
mod room;
#[path = "../common/runbooks.rs"]
mod runbooks;
mod runs;
#[cfg(unix)]
mod screen;
mod shards;
mod shell;
#[path = "../common/size.rs"]
mod size;
#[path = "../common/skip.rs"]
mod skip;
#[cfg(target_os = "linux")]
mod stated_limits;
mod stories;
mod sweep;
mod tables;
mod time_limit;
mod transactions;
mod untested;
mod usual_safe_settings;
#[cfg(unix)]
mod vendors;
mod versions;
#[cfg(unix)]
mod views;
mod vouching;
mod widths;
mod workloads;
mod worse_nights;

use shell::{Called, Shell, project};

/// A number of questions, which `QUORATE_QUESTIONS` multiplies up to a limit.
fn questions(usual: usize, most: usize) -> usize {
    let times = std::env::var("QUORATE_QUESTIONS").map_or(1, |times| times.parse().unwrap());
    (usual * times).min(most)
}

fn main() -> std::process::ExitCode {
    skip::run_tests(true)
}
