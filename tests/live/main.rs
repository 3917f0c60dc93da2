//! Runs with real processes: crashes, partitions, and cleanup.

// Clippy allows `use super::*` in tests, but only knows those of the standard harness.
#![allow(clippy::wildcard_imports)]

#[macro_use]
extern crate quorate_test_attribute;

mod as_said;
#[path = "../common/attempts.rs"]
mod attempts;
mod cluster;
mod data_loss;
mod declared;
mod episodes;
#[path = "../common/five_nights.rs"]
mod five_nights;
mod http;
mod left;
mod links;
mod maelstrom;
mod matrix;
mod netns;
mod nodes;
mod objects;
mod own_models;
mod own_quorums;
mod own_server;
mod parity;
mod probe;
mod remote;
mod retries;
#[path = "../command_line/shell.rs"]
mod shell;
#[path = "../common/size.rs"]
mod size;
#[path = "../common/skip.rs"]
mod skip;
mod suites;
mod supervised;
mod survival;
#[cfg(feature = "tls")]
mod tls;
mod witness;
mod world;

// Links the drivers.

fn main() -> std::process::ExitCode {
    skip::run_tests(cfg!(target_os = "linux"))
}
